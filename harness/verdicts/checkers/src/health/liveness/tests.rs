use wrack_history::run::Phases;
use wrack_history::{Judgement, Moment, NemesisEvent, Setting, Settings, Verdict};

use super::{GUARANTEE, reasons};
use crate::Evidence;
use crate::support::story::{Case, history};

fn case(history: &str) -> Case<'_> {
    GUARANTEE
        .on("register", history)
        .phases(1_000, 2_000, 2_100)
        .settings(Settings::default().with("within", Setting::Duration(200_000_000)))
}

#[test]
fn operations_that_complete_soon_and_to_the_end_are_progress() {
    let history = "p1 write k 1 500..?
                   p2 write k 1 1100..1199
                   p2 write k 1 1900..1910
                   p3 write k 1 1910..?";
    case(history).accepts();
}

#[test]
fn a_first_completion_after_the_bound_is_an_anomaly() {
    let history = "p1 write k 1 500..1001
                   p2 write k 1 1100..1301
                   p2 write k 1 1900..1910";
    case(history).rejects(
        "No progress: no request sent from 1.100 s on was answered within 200ms. Proof: 1 request \
         sent",
    );
}

#[test]
fn refusals_alone_are_no_progress() {
    let history = "p1 write k 1 1100..1101 fail
                   p2 write k 1 1200..1201 fail
                   p2 write k 1 1320..1330";
    case(history).rejects(
        "No progress: no request sent from 1.100 s on succeeded within 200ms. Proof: 2 requests \
         sent",
    );
}

#[test]
fn the_bound_starts_at_the_first_invocation() {
    let history = "p1 write k 1 1500..1699
                   p1 write k 1 1900..1910";
    case(history).accepts();
}

#[test]
fn each_key_needs_a_response() {
    let history = "p1 write k 1 1100..1110
                   p2 write j 1 1120..1170 info
                   p2 write j 1 1180..1230 info
                   p1 write k 2 1900..1910";
    case(history).rejects(
        "No progress: no request for j sent from 1.120 s on was answered within 200ms. Proof: 2 \
         requests sent",
    );
}

#[test]
fn a_failure_is_a_response_to_a_client() {
    let served = "p1@1 write k 1 1100..1110
                  p1@1 write k 2 1900..1910
                  p2@2 cas k [7,8] 1120..1170 fail
                  p2@2 write k 1 1171..1172 info
                  p2@2 write k 1 1173..1174 info
                  p2@2 write k 1 1180..?";
    case(served).accepts();
    case(&served.replace("1170 fail", "1170 info")).rejects(
        "No progress: no request from process 2 sent from 1.120 s on was answered within 200ms. \
         Proof: 4 requests sent",
    );
}

#[test]
fn a_session_with_few_operations_may_be_unlucky() {
    let history = "p1@1 write k 1 1100..1110
                   p2@2 write k 1 1120..?
                   p3@3 write k 1 1120..1130 info
                   p4@3 write k 1 1290..1300 info
                   p5@3 write k 1 1500..1510
                   p1@1 write k 2 1900..1910";
    case(history).accepts();
}

#[test]
fn the_most_frequent_reasons_of_clients_are_named() {
    let mut operations = history(&"p1 write k 1 1..2 info\n".repeat(5)).operations;
    assert_eq!(reasons(&operations.iter().collect::<Vec<_>>()), "");
    for (operation, error) in operations.iter_mut().zip(["a", "timeout", "b", "timeout", "c"]) {
        operation.details_mut().error = Some(error.into());
    }
    let named = reasons(&operations.iter().collect::<Vec<_>>());
    assert_eq!(named, ": timeout (2), a (1), b (1)");
}

#[test]
fn a_client_that_stops_early_is_not_judged() {
    let history = "p1@1 write k 1 1100..1110
                   p2@2 write k 1 1120..1130 info
                   p1@1 write k 2 1900..1910";
    case(history).accepts();
}

#[test]
fn a_design_that_stalls_again_is_an_anomaly() {
    let history = "p2 write k 1 1100..1101
                   p2 write k 1 1800..?
                   p3 write k 1 1900..1910 fail";
    case(history).rejects(
        "No progress: no request succeeded from 1.750 s on, although no fault was active. Proof: \
         2 requests sent in the last quarter of the quiet phase",
    );
}

fn nemesis(ms: u64, injected: bool) -> NemesisEvent {
    NemesisEvent {
        at: Moment { index: ms, ns: ms * 1_000_000 },
        fault: 0,
        occurrence: 0,
        name: "partition".into(),
        injected,
        detail: "".into(),
    }
}

/// A history recorded elsewhere, with a fault from 500 to 1,000 ms.
fn recorded(text: &str, healed: bool) -> Judgement {
    let mut history = history(text);
    history.nemesis = vec![nemesis(500, true)];
    history.nemesis.extend(healed.then(|| nemesis(1_000, false)));
    let evidence = Evidence::of_history(&history, "queue");
    GUARANTEE.judge(&evidence, &case("").settings)
}

#[test]
fn a_brief_earlier_fault_does_not_excuse_a_quiet_phase_without_progress() {
    let mut history = history(
        "p1 write k 1 100..110
         p1 write k 2 600..610
         p1 write k 3 1000..1150 info
         p1 write k 4 1160..1300 info",
    );
    let phases =
        Phases { heal_ns: 1_000_000_000, quiet_end_ns: 1_180_000_000, end_ns: 1_300_000_000 };
    for healed_ms in [None, Some(210), Some(500), Some(990)] {
        let events = healed_ms.map(|ms| [nemesis(200, true), nemesis(ms, false)]);
        history.nemesis = events.into_iter().flatten().collect();
        let evidence = Evidence { phases, ..Evidence::of_history(&history, "register") };
        let judgement = GUARANTEE.judge(&evidence, &case("").settings);
        assert_eq!(judgement.verdict, Verdict::Invalid, "{healed_ms:?}");
    }
}

#[test]
fn a_recorded_history_contains_its_heals() {
    let served = "p1 enqueue k 1 100..110
                  p1 enqueue k 2 1100..1110
                  p2 dequeue k - 1900..1910 fail
                  p2 dequeue k - 2000..2010 fail";
    assert_eq!(recorded(served, true).verdict, Verdict::Valid);
    let unknown = recorded(served, false);
    assert_eq!(unknown.verdict, Verdict::Unknown);
    assert_eq!(unknown.reason.as_deref(), Some("the history does not show when the faults ended"));
    let stuck = "p1 enqueue k 1 100..110
                 p1 enqueue k 2 1100..1300 info
                 p2 enqueue k 3 1900..2000 info";
    let stuck = recorded(stuck, true);
    assert_eq!(stuck.verdict, Verdict::Invalid);
    let why = "No progress: no request sent from 1.100 s on was answered within 200ms, although \
        the faults had ended at 1.000 s. Proof: 2 requests sent";
    assert_eq!(stuck.anomalies[0].to_string(), why);
    assert_eq!(recorded("p1 enqueue k 1 1050..1060", true).verdict, Verdict::Unknown);
    let seldom = "p1 enqueue k 1 100..110
                  p1 enqueue k 2 1050..1060 fail
                  p1 enqueue k 3 1900..1910 fail";
    assert_eq!(recorded(seldom, true).verdict, Verdict::Invalid);
}

#[test]
fn final_reads_do_not_show_that_a_short_load_has_recovered() {
    let load = |outcome: &str| {
        let line = |ms: u64| format!("p1 write k 1 {ms}..{} {outcome}\n", ms + 1);
        (1_000..2_000).step_by(20).map(line).collect::<String>() + "p2 read k - 2050..2051 1"
    };
    let bound = Settings::default().with("within", Setting::Duration(5_000_000_000));
    case(&load("")).settings(bound.clone()).accepts();
    let judgement = case(&load("fail")).settings(bound).judge();
    assert_eq!(judgement.verdict, Verdict::Unknown);
    assert_eq!(judgement.algorithm.as_deref(), Some(super::COLLAPSE_RULE));
}

#[test]
fn runs_without_operations_or_with_too_little_time_are_unknown() {
    case("p1 write k 1 500..?").doubts("no operation was invoked after the faults ended");
    case("p1 write k 1 1050..?")
        .phases(1_000, 1_100, 1_150)
        .doubts("the run ended before the time limit was up");
}

#[test]
fn writes_that_hang_are_an_anomaly_although_reads_of_the_same_key_and_client_work() {
    let writes_hang_from = |from_ms: u64| {
        let pair = |ms: u64| {
            let end = if ms < from_ms { (ms + 5).to_string() } else { "?".into() };
            format!("p{ms}@1 write k 1 {ms}..{end}\np1@1 read k - {}..{} 1\n", ms + 6, ms + 9)
        };
        String::from_iter((1_000..2_000).step_by(20).map(pair))
    };
    let judgement = case(&writes_hang_from(1_700)).judge();
    assert!(
        judgement.anomalies[0].to_string().contains("no request to write sent from 1.700 s on")
    );
    case(&writes_hang_from(1_900)).accepts();
    let long_bound = Settings::default().with("within", Setting::Duration(5_000_000_000));
    assert_eq!(case(&writes_hang_from(0)).settings(long_bound).judge().verdict, Verdict::Unknown);
}

#[test]
fn writes_that_hang_on_one_key_are_an_anomaly() {
    let round = |ms: u64| {
        format!(
            "p{ms}@1 write k 1 {ms}..?\np1@1 read k - {}..{} 1\np1@1 write j 1 {}..{}\n",
            ms + 6,
            ms + 9,
            ms + 11,
            ms + 15
        )
    };
    let judgement = case(&String::from_iter((1_000..2_000).step_by(20).map(round))).judge();
    let explanation = judgement.anomalies[0].to_string();
    assert!(explanation.contains("no request to write on k sent"), "{explanation}");
}
