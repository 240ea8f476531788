//! The ending, on a driver that says what it is told.

use std::cell::RefCell;
use std::collections::VecDeque;

use wrack_history::Verdict;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_scenario::Scenario;
use wrack_sim::driver::{Doubt, Driver, Pending, Refusal, Stopped};
use wrack_sim::{Recorder, World};

use super::drive;
use crate::clients::ClientSet;
use crate::record::Record;
use crate::request::RunRequest;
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
/// A second after the quiet phase of this scenario.
const READS_DUE_MS: u64 = 16_000;

fn with_case<T>(work: impl FnOnce(Case<'_>) -> T) -> T {
    let catalogue = Catalogue::builtin();
    let scenario: Scenario = wrack_scenario::read("t.toml", ORDERS, &catalogue.names()).unwrap();
    let (design, variant) = (catalogue.of(&scenario), &scenario.variants[0]);
    work(Case { scenario: &scenario, design, variant })
}

#[derive(Default)]
struct Scripted {
    now_ns: u64,
    /// The answers to the questions for pending work; then none is pending.
    pending: VecDeque<Pending>,
    /// The time from which it cannot go on, and why.
    fails: Option<(u64, Doubt)>,
    late_ns: u64,
}

thread_local! {
    static SCRIPTED: RefCell<Scripted> = RefCell::default();
}

impl Driver for Scripted {
    fn now_ns(&self) -> u64 {
        self.now_ns
    }

    fn advance(&mut self, until_ns: u64) -> Result<(), Doubt> {
        self.now_ns = until_ns;
        self.fails.take_if(|(ns, _)| *ns <= until_ns).map_or(Ok(()), |(_, doubt)| Err(doubt))
    }

    fn apply(&mut self, _: &mut dyn FnMut(&mut dyn World)) {}

    fn pending(&mut self) -> Pending {
        self.pending.pop_front().unwrap_or(Pending::Nothing)
    }

    fn has_finished(&self) -> bool {
        true
    }

    fn stop(self: Box<Self>) -> Stopped {
        Stopped {
            late_ns: self.late_ns,
            ..Stopped::new(Recorder::default().finish(0), self.now_ns)
        }
    }
}

fn driven(scripted: Scripted) -> Record {
    SCRIPTED.set(scripted);
    with_case(|case| {
        let request = &RunRequest::new(case, 0);
        drive(request, ClientSet::new(request, &[]), |_, _| Ok(Box::new(SCRIPTED.take())))
    })
}

fn disagreement() -> Doubt {
    Doubt::Unconverged("n1 has 1, and n2 has 2".into())
}

/// The milliseconds by which work that is bounded, and then open, for so many questions delays the
/// final reads; and the doubts about the run.
fn waited(bounded: usize, open: usize) -> (u64, Vec<Doubt>) {
    let bounded = (0..bounded).map(|_| Pending::Bounded);
    let pending = bounded.chain((0..open).map(|_| Pending::Open(disagreement()))).collect();
    let record = driven(Scripted { pending, ..Scripted::default() });
    assert_eq!(record.is_settled, record.doubts.is_empty());
    (record.phases.end_ns / MILLISECOND - READS_DUE_MS, record.doubts)
}

#[test]
fn final_reads_wait_for_open_work_at_most_30_seconds() {
    assert_eq!(waited(0, 0), (0, vec![]));
    assert_eq!(waited(0, 7), (700, vec![]));
    assert_eq!(waited(0, 1_000), (30_100, vec![disagreement()]));
}

#[test]
fn bounded_work_does_not_use_up_that_time() {
    assert_eq!(waited(500, 200), (70_000, vec![]));
    assert_eq!(waited(500, 1_000), (80_000, vec![disagreement()]));
}

#[test]
fn a_run_that_cannot_go_on_is_not_settled_and_one_that_is_refused_is_void() {
    let failing = |doubt| driven(Scripted { fails: Some((SECOND, doubt)), ..Scripted::default() });
    let long = failing(Doubt::TooLong("too many events".into()));
    assert_eq!((long.is_settled, long.is_void(), long.doubts.len()), (false, false, 1));
    let refusal = Refusal::NeedsTimers("n1 has a timer".into());
    let refused = failing(refusal.clone().into());
    assert!(refused.is_void());
    let judged = crate::judge::JudgedRecord {
        record: refused,
        judgements: Vec::new(),
        extended_bounds: Vec::new(),
    };
    let run = with_case(|case| crate::result::describe(&RunRequest::new(case, 0), judged));
    assert_eq!((run.verdict, run.refusal), (Verdict::Unknown, Some(refusal)));
}

#[test]
fn a_machine_that_is_late_by_more_than_half_a_second_spoils_the_times() {
    let doubts = |ms| driven(Scripted { late_ns: ms * MILLISECOND, ..Scripted::default() }).doubts;
    assert_eq!((doubts(500), doubts(501)), (vec![], vec![Doubt::Stalled(501 * MILLISECOND)]));
}

#[test]
fn work_that_is_pending_at_the_budget_limit_is_not_reported_as_lost() {
    let run = with_case(|case| case.run(0));
    assert_eq!(run.verdict, Verdict::Unknown, "{:?}", run.doubts);
    assert!(run.doubts[0].starts_with("the run reached its event limit at "), "{:?}", run.doubts);
}
