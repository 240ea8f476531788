//! Finds the members that serve. The system must execute each function, but a standby may leave that to the leader.
//!
//! A member that is still starting can refuse requests too, so a refusal marks a standby only after some time.

use std::time::{Duration, Instant};

use wrack_history::Value;
use wrack_sim::driver::Refusal;

use super::{Accept, SmokeTest};
use crate::clients::ask::Answer;

/// For this long after the first request, the smoke test waits for a member that refuses; at most for half of the time that is left.
const GRACE: Duration = Duration::from_secs(5);
/// Followers that forward requests get this long to learn of a leader that has just begun to serve.
const CATCH_UP: Duration = Duration::from_secs(1);

impl SmokeTest<'_> {
    /// Whether this may be the answer of a standby. A closed port needs `leader` to tell it from a broken member. A client
    /// program also fails at a closed port, so it needs `leader` or `ready`.
    pub(super) fn may_be_standby(&self, answer: &Answer) -> bool {
        let system = &self.context.system;
        let are_checked =
            || system.client.to.iter().all(|member| system.kind_of(*member).ready.is_some());
        let is_refusal = match answer {
            Answer::Refused(_) => {
                !system.client.is_program() || system.tells_leader() || are_checked()
            }
            Answer::NotSent(_) => system.tells_leader(),
            _ => false,
        };
        self.context.callable().len() > 1
            && self
                .progress
                .began
                .is_some_and(|began| began.elapsed() > GRACE.min((self.until - began) / 2))
            && is_refusal
    }

    /// The member that has served most recently, or else the first one.
    pub(super) fn server(&self) -> usize {
        self.progress.server.unwrap_or(self.context.system.client.to[0])
    }

    /// Sends an operation to this member, or else to one that serves.
    pub(super) fn send_through(
        &mut self,
        member: Option<usize>,
        operation: (&str, &Value),
    ) -> (Answer, String) {
        match member {
            Some(member) => self.send(member, operation),
            None => self.send_to_server(operation),
        }
    }

    /// Sends an operation to the system, and moves on from members that turn it down.
    pub(super) fn send_to_server(&mut self, operation: (&str, &Value)) -> (Answer, String) {
        let first = self.server();
        let sent = self.send(first, operation);
        if !self.may_be_standby(&sent.0) {
            return sent;
        }
        for member in self.context.callable().into_iter().filter(|member| *member != first) {
            let other = self.send(member, operation);
            if !self.may_be_standby(&other.0) {
                self.progress.server = Some(member);
                return other;
            }
        }
        sent
    }

    /// Sends a function to each member until that executes it, or is known to be a standby. Returns the arguments and
    /// results of the executed operations.
    pub(super) fn through_each(
        &mut self,
        function: &str,
        mut waiting: Vec<(usize, Value)>,
        accept: Accept<'_>,
    ) -> Result<Vec<(Value, Value)>, Refusal> {
        let mut done = Vec::new();
        let mut served_since = None;
        loop {
            let is_last_round =
                served_since.is_some_and(|since: Instant| since.elapsed() >= CATCH_UP);
            let told = self.progress.told.len();
            let mut refusals = Vec::new();
            for (member, argument) in std::mem::take(&mut waiting) {
                match self.succeed_or_stand_by(member, (function, &argument), accept)? {
                    Ok(result) => done.push((argument, result)),
                    Err(refusal) => {
                        refusals.push((member, refusal));
                        waiting.push((member, argument));
                    }
                }
            }
            let are_known =
                waiting.iter().all(|(member, _)| self.context.standbys().contain(*member));
            if waiting.is_empty() || is_last_round || (are_known && !done.is_empty()) {
                for (member, refusal) in refusals {
                    self.context.standbys().add(function, member, refusal);
                }
                return Ok(done);
            }
            if !done.is_empty() {
                served_since.get_or_insert_with(Instant::now);
                std::thread::sleep(CATCH_UP);
                continue;
            }
            if Instant::now() > self.until {
                let why = refusals.swap_remove(0).1.reason();
                return Err(
                    format!("no member executed {function} within `starts_within`: {why}").into()
                );
            }
            self.progress.told.truncate(told);
            self.pause()?;
        }
    }

    /// The result of an operation, or the answer by which the member may be a standby.
    fn succeed_or_stand_by(
        &mut self,
        member: usize,
        operation: (&str, &Value),
        accept: Accept<'_>,
    ) -> Result<Result<Value, Answer>, Refusal> {
        loop {
            match self.attempt(Some(member), operation, accept)? {
                Err(answer) if !self.may_be_standby(&answer) => {
                    self.fail_if_late(Some(member), operation.0, answer)?
                }
                ended => return Ok(ended),
            }
        }
    }

    /// Errors: `starts_within` is over, and this is the last answer of a member, or of the system.
    pub(super) fn fail_if_late(
        &self,
        member: Option<usize>,
        function: &str,
        answer: Answer,
    ) -> Result<(), Refusal> {
        if Instant::now() <= self.until {
            return Ok(());
        }
        let advice = match answer {
            _ if self.context.callable().len() == 1 => "",
            Answer::Refused(_) if self.context.system.client.is_program() => {
                "\nif a standby answers like this, set `ready` or `leader`, so that Wrack can tell it from a broken member"
            }
            Answer::Doubt(_) if !self.context.system.client.is_program() => {
                "\nif a standby answers like this, add its status or error code to `refused` in `[system.client]`"
            }
            _ => "",
        };
        let name = &self.context.names[member.unwrap_or(self.server())];
        let why = answer.reason();
        Err(format!(
            "{name} was not ready within `starts_within`: {function} failed: {why}{advice}"
        )
        .into())
    }
}
