//! The end of a run: final reads start when no work is pending.
//!
//! Clients stop at the end of the quiet phase. A message on which an acknowledged write depends may
//! still be in flight then. If the run were judged then, the write would seem lost.

use std::cell::Cell;
use std::ops::Range;
use std::rc::Rc;

use wrack_history::FactRecord;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_nemesis::Nemesis;
use wrack_scenario::system::Time;
use wrack_scenario::{Route, Scenario};
use wrack_sim::network::FaultHandle;
use wrack_sim::{Controller, NodeId, Watched, World};

use crate::clients::keys;
use crate::execute::phases;
use crate::{routes, timing};

const CHECK_EVERY_NS: u64 = 100 * MILLISECOND;
/// The run does not wait longer than this for pending work after the clients stop.
const SETTLES_WITHIN_NS: u64 = 30 * SECOND;
/// The same if latencies may exceed the timeouts inside of a design. Work without progress then
/// proves no bug, so the run gives up before the engine considers it stuck.
const SLOW_SETTLES_WITHIN_NS: u64 = 9 * SECOND;

/// The least time between the quiet phase and the final reads.
const FINAL_READS_AFTER_NS: u64 = SECOND;
/// The same for programs that run in real time, and may exchange their state every few seconds.
const RECOVERY_NS: u64 = 10 * SECOND;
/// The least time limit of the final reads.
const FINAL_READS_WITHIN_NS: u64 = 30 * SECOND;

/// The time between the quiet phase and the final reads.
///
/// The engine cannot tell that a poll or gossip carries an operation, so such work is not known to
/// be pending. It gets this time, which grows with the latencies of links and disks.
pub(crate) fn final_reads_after_ns(scenario: &Scenario) -> u64 {
    let Some(subject) = &scenario.subject else {
        return FINAL_READS_AFTER_NS.max(timing::repair_ns(&scenario.environment));
    };
    match subject.system.programs.as_ref().map(|programs| programs.time) {
        Some(Time::Real) => RECOVERY_NS,
        _ => FINAL_READS_AFTER_NS,
    }
}

/// The time limit of the final reads. A reader reads one key after the other.
pub(crate) fn final_reads_within_ns(scenario: &Scenario) -> u64 {
    let read_ns = timing::operation_ns(&scenario.environment);
    let keys = u64::from(scenario.workload.keys) * u64::from(keys::generations(scenario).count());
    FINAL_READS_WITHIN_NS.max(keys.saturating_mul(read_ns))
}

/// The time at which the final reads time out, once they have started.
pub(crate) type Settled = Rc<Cell<Option<u64>>>;

/// The nemesis, and the end of the run after it.
pub(crate) struct Ending {
    pub nemesis: Nemesis,
    /// Work that was still pending at the timeout, in words.
    pub unsettled: Vec<String>,
    /// The routes, until they are laid at the beginning of the run.
    routes: Vec<Route>,
    settled: Settled,
    /// The time of the next check.
    check_ns: u64,
    /// The time of the last check.
    deadline_ns: u64,
    readers: Range<u16>,
    /// The time limit of their reads.
    reads_within_ns: u64,
    /// The pause that delays the final readers.
    held: Option<FaultHandle>,
}

impl Ending {
    /// The end of a run of the scenario, in which `readers` make the final reads.
    pub fn new(nemesis: Nemesis, scenario: &Scenario, readers: Range<u16>) -> Self {
        let from_ns = phases(scenario).quiet_end_ns + final_reads_after_ns(scenario);
        let is_slow = timing::is_slow(&scenario.environment);
        Self {
            nemesis,
            unsettled: Vec::new(),
            routes: scenario.routes.clone(),
            settled: Settled::default(),
            // Shortly before the final reads are due.
            check_ns: from_ns - 1,
            deadline_ns: from_ns + if is_slow { SLOW_SETTLES_WITHIN_NS } else { SETTLES_WITHIN_NS },
            readers,
            reads_within_ns: final_reads_within_ns(scenario),
            held: None,
        }
    }

    /// A shared cell that contains the time at which the final reads time out, once they have started.
    pub fn settled(&self) -> Settled {
        Rc::clone(&self.settled)
    }

    /// Whether the final reads started, with no work pending.
    pub fn is_settled(&self) -> bool {
        self.settled.get().is_some() && self.unsettled.is_empty()
    }

    fn check(&mut self, world: &mut dyn World) {
        let under_way = world.under_way();
        let now_ns = world.now_ns();
        if under_way.is_empty() || now_ns >= self.deadline_ns {
            self.unsettled = under_way;
            self.settled.set(Some(now_ns + self.reads_within_ns));
            self.check_ns = u64::MAX;
            if let Some(held) = self.held.take() {
                self.readers.clone().for_each(|reader| world.release(held, NodeId(reader)));
            }
            return;
        }
        self.check_ns = now_ns + CHECK_EVERY_NS;
        if self.held.is_none() {
            let fault = world.open_fault();
            self.readers.clone().for_each(|reader| world.pause(fault, NodeId(reader), false));
            self.held = Some(fault);
        }
    }
}

impl Controller for Ending {
    fn next_ns(&self) -> Option<u64> {
        let check_ns = Some(self.check_ns).filter(|ns| *ns != u64::MAX);
        let routes_ns = (!self.routes.is_empty()).then_some(0);
        self.nemesis.next_ns().into_iter().chain(check_ns).chain(routes_ns).min()
    }

    fn act(&mut self, world: &mut dyn World) {
        if !self.routes.is_empty() {
            routes::lay(&std::mem::take(&mut self.routes), world);
        }
        self.nemesis.act(world);
        if world.now_ns() >= self.check_ns {
            self.check(world);
        }
    }

    fn watched(&self) -> Watched {
        self.nemesis.watched()
    }

    fn on_fact(&mut self, record: &FactRecord, world: &mut dyn World) {
        self.nemesis.on_fact(record, world);
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Verdict;

    use crate::{Case, Catalogue};

    const ORDERS: &str = r#"
title = "t"
story = "s"
hypothesis = "h"
[design]
name = "outbox"
[variants.reference]
expect = "valid"
[workload]
name = "append-set"
rate = "300/s"
[phases]
faults = "10s"
quiet = "5s"
[budget]
events = 9000
"#;

    #[test]
    fn work_that_is_pending_at_the_budget_limit_is_not_reported_as_lost() {
        let catalogue = Catalogue::builtin();
        let scenario = wrack_scenario::read("t.toml", ORDERS, &catalogue.names()).unwrap();
        let (design, variant) = (catalogue.of(&scenario), &scenario.variants[0]);
        let run = Case { scenario: &scenario, design, variant }.run(0);
        assert_eq!(run.verdict, Verdict::Unknown, "{:?}", run.doubts);
        assert!(
            run.doubts[0].starts_with("the run reached its event limit at "),
            "{:?}",
            run.doubts
        );
    }
}
