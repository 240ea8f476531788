//! Tells attempts that hang from those that are slow. A timeout and a retry would hide both.
//!
//! The connection of an attempt that times out while nothing fails stays open, and a thread waits for its answer. Any
//! fault, exit or new leader can cost a correct system a request, so it ends all these waits.

use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use wrack_history::History;
use wrack_history::duration::SECOND;
use wrack_history::event::{EventKind, UnansweredAttempt};
use wrack_scenario::System;

use crate::Patience;
use crate::clients::protocol::late::LateAnswer;
use crate::shared::Shared;

/// Each open connection may hold a worker of the server.
const WATCHED_MAX: usize = 4;
/// Even beside a short bound of LIVE, an attempt is only slow for this long.
const WAIT_NS_MIN: u64 = 15 * SECOND;
/// For this long after a disturbance, that may still cost a single request.
const AFTERMATH_NS: u64 = 5 * SECOND;
/// The time after which a thread notices that its wait has ended.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// By default, no attempt is watched.
#[derive(Default)]
pub(crate) struct Hangs {
    heal_ns: u64,
    wait_ns: Option<u64>,
    /// Whether the system is a single member, which cannot have lost a request on its way to another one.
    is_alone: bool,
    /// The time of the last fault, heal, exit, restart or change of the leader.
    disturbed_ns: Option<u64>,
    watched: Vec<Watched>,
}

struct Watched {
    attempt: UnansweredAttempt,
    member: usize,
    timed_out_ns: u64,
    /// It ends with the answer.
    thread: JoinHandle<()>,
    /// The thread waits only while this exists.
    _interest: Arc<()>,
}

/// Waits for the answer to an attempt that has just timed out, unless a fault may explain that.
pub(crate) fn watch(
    shared: &Shared,
    (member, function): (usize, &str),
    attempt: UnansweredAttempt,
    mut late: LateAnswer,
) {
    let mut hangs = shared.hangs();
    hangs.attend(shared);
    // These functions may wait for a message.
    let may_block = matches!(function, "poll" | "receive");
    if may_block
        || hangs.wait_ns.is_none()
        || hangs.watched.len() >= WATCHED_MAX
        || !hangs.was_calm(shared.lock().history(), function, attempt.sent_ns)
    {
        return;
    }
    let _interest = Arc::new(());
    let interest = Arc::downgrade(&_interest);
    let thread =
        thread::spawn(
            move || while interest.strong_count() > 0 && !late.arrives_within(LOOK_EVERY) {},
        );
    hangs.watched.push(Watched {
        attempt,
        member,
        timed_out_ns: shared.now_ns(),
        thread,
        _interest,
    });
}

impl Hangs {
    pub fn new(Patience { heal_ns, liveness_ns, .. }: Patience, system: &System) -> Self {
        let is_alone = system.starts_members() && system.nodes.len() == 1;
        Self {
            heal_ns,
            is_alone,
            wait_ns: liveness_ns.map(|ns| ns.max(WAIT_NS_MIN)),
            ..Self::default()
        }
    }

    /// Something has happened that may cost requests.
    pub fn disturb(&mut self, ns: u64) {
        if Some(ns) > self.disturbed_ns {
            self.disturbed_ns = Some(ns);
            self.watched.clear();
        }
    }

    /// Ends the waits that have an answer or an explanation. Records the others, once they have lasted long enough.
    pub fn attend(&mut self, shared: &Shared) {
        if let Some(last) = shared.lock().history().nemesis.last() {
            self.disturb(last.at.ns);
        }
        self.watched.retain(|one| !one.thread.is_finished());
        let Some((last, wait_ns)) = self.watched.last().zip(self.wait_ns) else { return };
        if self.is_suspicious() && shared.now_ns() >= last.timed_out_ns.saturating_add(wait_ns) {
            self.watched
                .iter()
                .for_each(|one| shared.observe(one.member, EventKind::Unanswered(one.attempt)));
            // The connections stay open, so that the threads of the members still wait where they hang.
            self.wait_ns = None;
        }
    }

    /// Whether the run must go on, to show if attempts hang.
    pub fn is_undecided(&self) -> bool {
        self.wait_ns.is_some() && self.is_suspicious()
    }

    /// Closes all connections, and ends all commands.
    pub fn finish(&mut self) {
        let threads = Vec::from_iter(self.watched.drain(..).map(|one| one.thread));
        threads.into_iter().for_each(|thread| thread.join().expect("it does not panic"));
    }

    /// Whether the last disturbance cannot explain all waits: it is long past, or requests were lost at different times.
    fn is_suspicious(&self) -> bool {
        self.watched.iter().any(|Watched { attempt, .. }| {
            self.is_alone
                || self.disturbed_ns.is_none_or(|ns| attempt.sent_ns >= ns + AFTERMATH_NS)
                || attempt.sent_ns >= self.watched[0].timed_out_ns
        })
    }

    /// Whether no fault was active at this time, and the system had served the function since the last disturbance.
    fn was_calm(&self, history: &History, function: &str, ns: u64) -> bool {
        let Some(disturbed_ns) = self.disturbed_ns else { return true };
        let injected = history.nemesis.iter().filter(|event| event.injected).count();
        let mut since =
            history.operations.iter().rev().take_while(|one| one.invoke.ns > disturbed_ns);
        (ns >= self.heal_ns || 2 * injected == history.nemesis.len())
            && ns > disturbed_ns
            && (self.is_alone
                || since
                    .any(|one| one.is_ok() && one.function == function && one.complete.ns <= ns))
    }
}
