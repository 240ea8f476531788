//! Sends an operation to a member, as a request or through a client program.

use std::time::Duration;

use wrack_history::{SmolStr, Value};
use wrack_scenario::system::Carrier;

use crate::members::Places;
use crate::program::Program;
use crate::requests::Requests;

/// An operation to send to a member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Question<'a> {
    pub function: &'a str,
    pub key: &'a str,
    pub argument: &'a Value,
}

/// The outcome of an operation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Answer {
    /// The operation was executed and returned this value.
    Ok(Value),
    /// The member guarantees that the operation had no effect and will have none.
    Refused(SmolStr),
    /// The operation was not sent, so it had no effect.
    NotSent(SmolStr),
    /// The outcome is unknown.
    Doubt(SmolStr),
}

/// Sends the operations of one client, from the host of that client.
pub(crate) trait Ask: Send {
    /// Sends an operation to a member once.
    fn ask(&mut self, member: usize, question: Question<'_>, within: Duration) -> Answer;
}

/// Creates the connection of a client to the system. The calling thread must have entered the client's host.
pub(crate) fn carrier(places: &Places) -> Box<dyn Ask> {
    match &places.system.client.by {
        Carrier::Requests { calls, refused } => {
            Box::new(Requests::new(places.clone(), calls.clone(), refused.clone()))
        }
        Carrier::Command { command, .. } => Box::new(Program::new(places.clone(), command)),
        Carrier::Messages => unreachable!("programs on a simulated network have clients there"),
    }
}
