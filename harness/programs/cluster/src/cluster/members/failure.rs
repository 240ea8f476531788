//! Adds to the message of a failed start what the logs say, and where they are.

use std::net::Ipv4Addr;
use std::thread;
use std::time::Duration;

use wrack_history::SmolStr;
use wrack_history::event::{ErrorClass, LogLine};
use wrack_sim::NodeId;
use wrack_sim::driver::Refusal;

use super::start::task;
use super::{Members, lines};
use crate::cluster::log_tail::{LogTail, clipped};
use crate::cluster::{log, sockets};
use crate::log_errors::{self, Found};

/// A server can log its exception after it has answered.
const LOGS_WITHIN: Duration = Duration::from_millis(50);
/// The number of last lines that follow an error.
const LAST_LINES: usize = 2;
/// The number of other logs whose errors are shown.
const OTHERS_MAX: usize = 4;

/// The member or job at which the start has failed.
pub(super) struct Culprit {
    pub name: SmolStr,
    /// Whether the message has its last lines already.
    pub is_quoted: bool,
}

impl Members {
    /// If the start fails now, the log of this member or job is shown.
    pub fn suspect(&mut self, unit: usize) {
        self.start.culprit =
            Some(Culprit { name: task(&self.context, unit).name.into(), is_quoted: false });
    }

    /// A line with the ports of a member on an isolated host, if it has any. They may not be those of its description.
    fn listening(&self, name: &SmolStr) -> Option<String> {
        let member = self.context.names.iter().position(|known| known == name)?;
        let address: Ipv4Addr = self.context.addresses[member].parse().ok()?;
        let is_isolated = !self.context.is_given() && !address.is_loopback();
        let ports =
            is_isolated.then(|| self.net.on(NodeId(member as u16), sockets::listeners))?.ok()?;
        (!ports.is_empty()).then(|| format!("\n{name} listens only on {}", ports.join(", ")))
    }

    /// Ends the system, and completes the reason why it did not start.
    pub fn explain(mut self, refusal: Refusal) -> Refusal {
        thread::sleep(LOGS_WITHIN);
        let (context, count) = (self.context.clone(), self.start.units.len());
        let (culprit, notes) = (self.start.culprit.take(), std::mem::take(&mut self.start.notes));
        let listening = culprit
            .as_ref()
            .filter(|_| !matches!(refusal, Refusal::Unfit(_)))
            .and_then(|it| self.listening(&it.name));
        drop(self);
        log::mask_received_secrets(&context);
        let place =
            |name: &str| format!("\nlog of {name}: {}", log::path(name, &context).display());
        let own = culprit.iter().filter_map(|Culprit { name, is_quoted }| {
            let log = log::read(name, &context)?;
            Some(place(name) + &if *is_quoted { String::new() } else { excerpt(log) })
        });
        let names = (0..count).map(|unit| task(&context, unit).name);
        let others =
            names.filter(|name| culprit.iter().all(|it| it.name != *name)).filter_map(|name| {
                let error = last_error(&log::read(name, &context)?)?;
                Some(place(name) + &lines(&[clipped(&error.title)]))
            });
        let notes = notes.iter().map(|(_, note)| format!("\n{note}"));
        let added = String::from_iter(
            listening.into_iter().chain(notes).chain(own).chain(others.take(OTHERS_MAX)),
        );
        refusal.map(|why| context.mask(why) + &added)
    }
}

/// The last exception or fatal line, or else the last error.
fn last_error(log: &[String]) -> Option<Found> {
    let log = Vec::from_iter(log.iter().map(|text| LogLine::from_output(0, 0, text.as_str())));
    log_errors::find(&log).into_iter().max_by_key(|found| found.class != ErrorClass::Logged)
}

/// The last error of a log with its stack, and the last lines.
fn excerpt(log: Vec<String>) -> String {
    if log.is_empty() {
        return " (empty)".into();
    }
    let Some(Found { title, lines: stack, .. }) = last_error(&log) else {
        return lines(&LogTail { lines: log, recent: 0 }.shown());
    };
    let error = [vec![title], stack].concat();
    let is_new = |line: &&String| error.iter().all(|shown| shown.trim() != line.trim());
    let last = Vec::from_iter(log[log.len().saturating_sub(LAST_LINES)..].iter().filter(is_new));
    let gap = (!last.is_empty()).then(|| "…".to_owned());
    lines(&Vec::from_iter(error.iter().chain(&gap).chain(last).map(|line| clipped(line))))
}
