use std::mem::discriminant;
use std::time::Duration;

use IncidentKind::{ClientError, Closed, Delayed, Refused, Reset, ServerError, Unreadable};

use super::*;

const STORE: NodeId = NodeId(0);
const OUTAGE_NS: Span = (400 * MILLISECOND, 600 * MILLISECOND);

/// The traffic of a run with these incidents, each at its millisecond.
fn traffic(incidents: &[(IncidentKind, u64)]) -> Traffic {
    let incidents = incidents.iter().map(|(kind, ms)| Incident {
        member: STORE,
        kind: kind.clone(),
        count: 1,
        span_ns: (ms * MILLISECOND, ms * MILLISECOND),
        served_ns: None,
    });
    Traffic {
        reached: [STORE].into(),
        incidents: incidents.collect(),
        has_given_up: true,
        ..Traffic::default()
    }
}

fn excuse(seen: &Traffic, usual: Traffic) -> Excuse {
    excuse_of(&[(1_000, true)], seen, usual)
}

/// The store is down for a part of a run that takes a second. Each test has its milliseconds, and whether it failed.
fn excuse_of(tests: &[(u64, bool)], seen: &Traffic, usual: Traffic) -> Excuse {
    excuse_with("the value is gone", tests, seen, usual)
}

fn excuse_with(message: &str, tests: &[(u64, bool)], seen: &Traffic, usual: Traffic) -> Excuse {
    let tests = Vec::from_iter(tests.iter().map(|(ms, has_failed)| ReportedTest {
        name: String::new(),
        duration_ns: Some(ms * MILLISECOND),
        message: has_failed.then(String::new),
        is_command: false,
    }));
    excuse_for(message, &tests, seen, usual)
}

fn excuse_for(message: &str, tests: &[ReportedTest], seen: &Traffic, usual: Traffic) -> Excuse {
    let failure = TestFailure { name: "".into(), message: message.into(), lines: vec![] };
    let failures = &vec![failure; tests.len()];
    let end_ns = Some(1_000 * MILLISECOND);
    let timeline = &Timeline { tests, end_ns, last_answer_ns: end_ns };
    let faults =
        FaultTimes { faults: vec![(OUTAGE_NS, false)], downtimes: vec![(STORE, OUTAGE_NS)] };
    let duration = Duration::from_secs(1);
    let baseline = Baseline { duration, traffic: vec![usual], members: 1, ..Baseline::default() };
    FailedRun {
        span_ns: (0, 1_000 * MILLISECOND),
        traffic: seen,
        timeline,
        failures,
        may_have_leftovers: false,
    }
    .excuse(&baseline, &faults)
}

#[test]
fn only_prompt_and_readable_answers_are_wrong_answers() {
    assert_eq!(excuse(&traffic(&[]), traffic(&[])), Excuse::WrongAnswer);
    let kinds =
        [Refused, Reset, Delayed, ServerError("503".into()), ClientError, Unreadable, Closed];
    for (kind, ms) in kinds.iter().flat_map(|kind| [100, 500, 900].map(|ms| (kind, ms))) {
        let seen = traffic(&[(kind.clone(), ms)]);
        for usual in [traffic(&[]), seen.clone()] {
            let is_usual = !usual.incidents.is_empty();
            let found = excuse(&seen, usual);
            let is_failure = matches!(kind, Refused | Reset | ServerError(_));
            let is_excused =
                ms == 500 && !matches!(kind, ClientError | Closed) || is_failure && !is_usual;
            assert_eq!(found == Excuse::Outage, is_excused, "{kind:?} at {ms}");
            let is_wrong = *kind == ClientError || *kind == Closed && ms != 500;
            assert_eq!(found == Excuse::WrongAnswer, is_wrong, "{kind:?} at {ms}");
        }
    }
}

#[test]
fn a_slightly_late_answer_is_no_excuse() {
    for (wait_ms, delays) in (50..400).step_by(30).flat_map(|ms| [(ms, 1), (ms, 2), (ms, 5)]) {
        let seen = Traffic {
            wait_ns_max: wait_ms * MILLISECOND,
            has_given_up: false,
            ..traffic(&vec![(Delayed, 500); delays])
        };
        let found = excuse(&seen, traffic(&[]));
        let is_unclear = matches!(found, Excuse::Unclear(..));
        assert_eq!(is_unclear, wait_ms * (delays as u64) < 200, "{delays} times {wait_ms} ms");
        assert_ne!(found, Excuse::WrongAnswer);
    }
}

#[test]
fn a_system_that_works_in_the_background_is_not_accused_of_a_late_result() {
    let usual = Traffic { has_background_work: true, ..traffic(&[]) };
    assert!(matches!(excuse(&traffic(&[]), usual), Excuse::Unclear(..)));
}

#[test]
fn a_404_during_a_fault_is_doubted_only_if_it_may_come_from_a_proxy() {
    let seen = traffic(&[(ClientError, 500)]);
    let proxied = Traffic { senders: [STORE].into(), ..traffic(&[]) };
    assert!(matches!(excuse(&seen, proxied), Excuse::Suspect(..)));
}

/// The law: a test that met no outage, and failed on an answer after a restart, gets no excuse that a setting accepts.
#[test]
fn an_answer_after_a_restart_is_never_acceptable() {
    let incidents = [(Closed, 500), (Unreadable, 900), (ClientError, 500), (Delayed, 500)];
    for choice in 0..1 << (incidents.len() + 2) {
        let is_chosen = |bit: usize| choice >> bit & 1 == 1;
        let chosen = incidents.iter().enumerate().filter(|(bit, _)| is_chosen(*bit));
        let seen = Traffic {
            has_given_up: false,
            has_gaps: is_chosen(incidents.len()),
            last_answer_ns: Some(900 * MILLISECOND),
            ..traffic(&Vec::from_iter(chosen.map(|(_, incident)| incident.clone())))
        };
        let usual = Traffic { has_background_work: is_chosen(incidents.len() + 1), ..traffic(&[]) };
        let found = excuse(&seen, usual);
        assert!(matches!(found, Excuse::MayHaveLostData(..) | Excuse::WrongAnswer), "{seen:?}");
    }
}

/// The law: whatever outages a suite met, no setting accepts a failure that mentions none of them and follows an answer from a
/// restarted member. That holds with and without a report.
#[test]
fn an_outage_never_excuses_a_silent_failure_after_a_restart() {
    let kinds = [Refused, Reset, Delayed, Closed, ClientError, ServerError("503".into())];
    for choice in 0..1 << (kinds.len() + 2) {
        let is_chosen = |bit: usize| choice >> bit & 1 == 1;
        let chosen = kinds.iter().enumerate().filter(|(bit, _)| is_chosen(*bit));
        let mut seen = Traffic {
            has_given_up: is_chosen(kinds.len()),
            wait_ns_max: 300 * MILLISECOND,
            last_answer_ns: Some(900 * MILLISECOND),
            ..traffic(&Vec::from_iter(chosen.map(|(_, kind)| (kind.clone(), 500))))
        };
        for incident in &mut seen.incidents {
            incident.served_ns = Some(900 * MILLISECOND);
        }
        let test = [ReportedTest {
            name: String::new(),
            duration_ns: Some(1_000 * MILLISECOND),
            message: Some(String::new()),
            is_command: is_chosen(kinds.len() + 1),
        }];
        let found = excuse_for("the value is gone", &test, &seen, traffic(&[]));
        let is_refused = matches!(found, Excuse::MayHaveLostData(..) | Excuse::WrongAnswer);
        assert!(is_refused, "{found:?} for {seen:?}");
        // Without a report, the last line may mention an outage while an earlier line shows the wrong answer.
        if test[0].is_command {
            assert_eq!(excuse_for("connection refused: 503", &test, &seen, traffic(&[])), found);
        }
    }
}

/// The law: a failure that follows a reset and an answer is excused only if its error mentions an outage that the tests met.
#[test]
fn a_reset_does_not_excuse_the_error_of_a_retry() {
    let kinds = [Refused, Delayed, Closed, ClientError, ServerError("503".into())];
    for choice in 0..1 << (kinds.len() + 1) {
        let is_chosen = |bit: usize| choice >> bit & 1 == 1;
        let chosen = kinds.iter().enumerate().filter(|(bit, _)| is_chosen(*bit));
        let incidents = chosen.map(|(_, kind)| kind.clone()).chain([Reset]);
        let mut seen = traffic(&Vec::from_iter(incidents.map(|kind| (kind, 450))));
        // The store has not restarted by then, so no data can be lost.
        seen.last_answer_ns = Some(500 * MILLISECOND);
        for incident in &mut seen.incidents {
            incident.served_ns = seen.last_answer_ns;
        }
        let test = [ReportedTest {
            name: String::new(),
            duration_ns: Some(1_000 * MILLISECOND),
            message: Some(String::new()),
            is_command: is_chosen(kinds.len()),
        }];
        let found = excuse_for("the row already exists", &test, &seen, traffic(&[]));
        assert!(matches!(found, Excuse::Unclear(..)), "{found:?} for {seen:?}");
        let found = excuse_for("connection reset by peer", &test, &seen, traffic(&[]));
        assert!(matches!(found, Excuse::Outage | Excuse::Unclear(..)), "{found:?} for {seen:?}");
    }
}

#[test]
fn a_command_without_a_report_is_excused_only_if_all_its_answers_came_before_the_fault() {
    let command = [ReportedTest {
        name: String::new(),
        duration_ns: None,
        message: Some(String::new()),
        is_command: true,
    }];
    for answered_ms in (10..1_000).step_by(50) {
        let mut seen = traffic(&[(Refused, 500)]);
        seen.last_answer_ns = Some(answered_ms * MILLISECOND);
        let found = excuse_for("exit status: 1", &command, &seen, traffic(&[]));
        assert_eq!(found == Excuse::Outage, answered_ms < 400, "{answered_ms} ms: {found:?}");
    }
}

#[test]
fn a_test_that_reports_its_outage_may_be_served_afterwards() {
    let excuse = |kind| {
        let mut seen = traffic(&[(kind, 500)]);
        seen.last_answer_ns = Some(800 * MILLISECOND);
        seen.incidents[0].served_ns = seen.last_answer_ns;
        excuse_with("ConnectionError", &[(1_000, true)], &seen, traffic(&[]))
    };
    assert_eq!(excuse(Refused), Excuse::Outage);
    assert!(matches!(excuse(Closed), Excuse::Unclear(..)));
}

#[test]
fn a_test_that_retries_and_then_objects_to_its_answer_is_not_excused() {
    let mut seen = traffic(&[(Reset, 900)]);
    seen.last_answer_ns = Some(950 * MILLISECOND);
    seen.incidents[0].served_ns = seen.last_answer_ns;
    let found = excuse_with("assert 404 == 200", &[(1_000, true)], &seen, traffic(&[]));
    assert!(matches!(found, Excuse::MayHaveLostData(..)), "{found:?}");
}

#[test]
fn a_test_that_gave_up_on_background_work_in_an_outage_is_not_accused() {
    let failure = TestFailure { name: "".into(), message: "assert done".into(), lines: vec![] };
    let tests = &[ReportedTest {
        name: String::new(),
        duration_ns: Some(500 * MILLISECOND),
        message: Some(String::new()),
        is_command: false,
    }];
    let end_ns = Some(500 * MILLISECOND);
    let usual = Traffic { has_background_work: true, ..traffic(&[]) };
    let run = FailedRun {
        span_ns: (0, 500 * MILLISECOND),
        traffic: &traffic(&[]),
        timeline: &Timeline { tests, end_ns, last_answer_ns: end_ns },
        failures: &[failure],
        may_have_leftovers: false,
    };
    let baseline = Baseline { traffic: vec![usual], members: 2, ..Baseline::default() };
    let faults = FaultTimes { faults: vec![(OUTAGE_NS, false)], downtimes: vec![] };
    assert!(matches!(run.excuse(&baseline, &faults), Excuse::Unclear(..)));
}

#[test]
fn the_outage_of_another_test_is_no_excuse() {
    let excuse = |tests: &[_], ms| excuse_of(tests, &traffic(&[(Refused, ms)]), traffic(&[]));
    assert_eq!(excuse(&[(700, false), (300, true)], 900), Excuse::Outage);
    assert!(matches!(excuse(&[(700, true), (300, true)], 900), Excuse::Suspect(0, _)));
    assert!(matches!(excuse(&[(300, true), (700, true)], 500), Excuse::Suspect(0, _)));
    assert!(matches!(excuse(&[(700, true), (300, true)], 500), Excuse::Unclear(1, _)));
}

#[test]
fn a_test_that_was_served_after_its_last_outage_is_not_excused_with_certainty() {
    for (kind, has_given_up, expected) in [
        (Refused, false, Excuse::Unclear(0, "")),
        (ServerError("503".into()), false, Excuse::Unclear(0, "")),
        (Delayed, true, Excuse::Unclear(0, "")),
        (Delayed, false, Excuse::OnlyDelayed),
        (Unreadable, false, Excuse::Outage),
    ] {
        let wait_ns_max = 300 * MILLISECOND;
        let mut seen = Traffic { has_given_up, wait_ns_max, ..traffic(&[(kind, 500)]) };
        seen.incidents[0].served_ns = Some(800 * MILLISECOND);
        assert_eq!(discriminant(&excuse(&seen, traffic(&[]))), discriminant(&expected), "{seen:?}");
    }
}

#[test]
fn a_worker_is_not_silent_if_the_tests_were_refused() {
    let worker = NodeId(1);
    let usual = Traffic { senders: [worker].into(), ..traffic(&[]) };
    let baseline = Baseline { traffic: vec![usual], ..Baseline::default() };
    assert_eq!(baseline.silent_workers(&traffic(&[])), [worker]);
    assert_eq!(baseline.silent_workers(&traffic(&[(Refused, 100)])), []);
}
