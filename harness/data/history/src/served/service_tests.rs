//! Recovery, failover time and collapses of synthetic services under Poisson arrivals.

use std::cell::Cell;
use std::ops::RangeInclusive;

use super::testing::history;
use super::{Ending, Service};
use crate::Outcome::{self, Fail, Info, Ok};
use crate::duration::MILLISECOND as MS;
use crate::{History, Moment, NemesisEvent};

const END_MS: u64 = 20_000;
const FAULT: &[(u64, u64)] = &[(4_000, 6_000)];
const SERVED: Fate = (Ok, 2);
const REFUSED: Fate = (Fail, 1);
const TIMED_OUT: Fate = (Info, 1_000);

/// An outcome, and the latency in milliseconds.
type Fate = (Outcome, u64);

struct Arrival {
    ms: u64,
    client: u32,
    is_write: bool,
    /// Uniform in 0..1.
    luck: f64,
}

fn load(seed: u64, rate: f64, faults: &[(u64, u64)], fate: impl Fn(&Arrival) -> Fate) -> History {
    let mut state = seed;
    let mut random = || {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((state >> 33) + 1) as f64 / (1u64 << 31) as f64
    };
    let mut rows = vec![(99, "read", END_MS + 1_000, END_MS + 1_002, Ok)];
    let mut now = 0.0;
    while (now as u64) < END_MS {
        let client = (random() * 40.0) as u32;
        let one = Arrival { ms: now as u64, client, is_write: random() < 0.03, luck: random() };
        let (outcome, took) = fate(&one);
        let function = if one.is_write { "write" } else { "read" };
        rows.push((client, function, one.ms, one.ms + took, outcome));
        now -= libm::log(random()) * 1_000.0 / rate;
    }
    let mut history = history(rows);
    for (fault, (from, to)) in (0..).zip(faults) {
        for (ms, injected) in [(from, true), (to, false)] {
            let at = Moment { index: 0, ns: ms * MS };
            history.nemesis.push(NemesisEvent {
                at,
                fault,
                occurrence: 0,
                name: "f".into(),
                injected,
                detail: "".into(),
            });
        }
    }
    history.nemesis.sort_by_key(|event| event.at);
    history
}

fn service(history: &History) -> Service<'_> {
    Service::new(history, 100, END_MS * MS, |_| true)
}

/// A service that refuses requests while the condition holds.
fn down(is_down: impl Fn(&Arrival) -> bool) -> impl Fn(&Arrival) -> Fate {
    move |one| if is_down(one) { REFUSED } else { SERVED }
}

#[track_caller]
fn check(
    faults: &[(u64, u64)],
    fate: impl Fn(&Arrival) -> Fate,
    expected: &[(Ending, RangeInclusive<u64>)],
) {
    for seed in 0..30 {
        let found = service(&load(seed, 100.0, faults, &fate)).recoveries();
        assert_eq!(found.len(), expected.len(), "seed {seed}: {found:?}");
        for (one, (ending, ms)) in found.iter().zip(expected) {
            assert!(
                one.ending == *ending && ms.contains(&(one.took_ns / MS)),
                "seed {seed}: {one:?}"
            );
        }
    }
}

#[test]
fn a_recovery_ends_with_the_last_relapse() {
    check(FAULT, |_| SERVED, &[(Ending::NotNeeded, 0..=0)]);
    check(FAULT, down(|one| matches!(one.ms, 4_000..7_000)), &[(Ending::Recovered, 900..=1_000)]);
    let relapse = down(|one| matches!(one.ms, 4_000..6_500 | 12_000..13_000));
    check(FAULT, relapse, &[(Ending::Recovered, 6_900..=7_000)]);
}

#[test]
fn an_outage_long_after_a_recovery_is_no_relapse() {
    for (outages_s, took_s) in [([100, 200], 196), ([100, 250], 96), ([130, 200], 1)] {
        let is_down = |ms: u64| {
            (4_000..7_000).contains(&ms)
                || outages_s.iter().any(|s| (*s..s + 2).contains(&(ms / 1_000)))
        };
        let request = |ms| (0, "read", ms, ms + 1, if is_down(ms) { Fail } else { Ok });
        let mut long = history((0..400_000).step_by(20).map(request));
        long.nemesis = load(0, 1.0, FAULT, |_| SERVED).nemesis;
        let recovery = Service::new(&long, 100, 400_000 * MS, |_| true).recoveries()[0];
        assert_eq!(recovery.ending, Ending::Recovered, "{outages_s:?}");
        assert_eq!(recovery.took_ns.div_ceil(1_000 * MS), took_s, "{outages_s:?}");
    }
}

/// A minute with an outage from 4 s to 7 s, and the fault [`FAULT`]. The load grows by a factor at one time.
fn growing_load(
    seed: u64,
    (growth, from_ms): (u64, u64),
    is_down: impl Fn(u64) -> bool,
) -> History {
    let is_sent = |ms: &u64| ms.is_multiple_of(if *ms < from_ms { 24 } else { 24 / growth });
    let outcome = |ms| if (4_000..7_000).contains(&ms) || is_down(ms) { Fail } else { Ok };
    let request = |ms: u64| (((ms / 24 + seed) % 5) as u32, "read", ms, ms + 1, outcome(ms));
    let mut history = history((0..60_000).filter(is_sent).map(request));
    history.nemesis = load(0, 1.0, FAULT, |_| SERVED).nemesis;
    history
}

#[test]
fn an_overload_after_a_calm_time_does_not_change_the_recovery() {
    for (seed, from_ms) in (0..).zip((8_000..50_000).step_by(2_300)) {
        for growth in [1, 3, 4, 8] {
            let history = growing_load(seed, (growth, from_ms), |ms| ms > from_ms + 3_000);
            let recovery = Service::new(&history, 100, 60_000 * MS, |_| true).recoveries()[0];
            let is_new_incident = growth > 1 && from_ms >= 17_000;
            let expected = if is_new_incident { Ending::Recovered } else { Ending::NotRecovered };
            assert_eq!(recovery.ending, expected, "{growth} times the load from {from_ms} ms");
            assert_eq!(recovery.took_ns < 1_100 * MS, is_new_incident);
        }
    }
}

#[test]
fn a_time_of_shedding_does_not_hide_the_collapse_that_follows_it() {
    for collapse_ms in (45_000..56_000).step_by(1_700) {
        for growth in [6, 8, 12] {
            let is_shed = |ms: u64| ms >= 20_000 && !ms.is_multiple_of(24);
            let history = growing_load(0, (growth, 20_000), |ms| is_shed(ms) || ms >= collapse_ms);
            let service = Service::new(&history, 100, 60_000 * MS, |_| true);
            let collapses = service.collapses(10_000 * MS..60_000 * MS);
            let [collapse] = &collapses[..] else { panic!("{} collapses", collapses.len()) };
            assert!(collapse.from_ns.abs_diff(collapse_ms * MS) < 100 * MS && !collapse.is_over);
        }
    }
}

#[test]
fn a_collapse_or_flapping_is_not_a_recovery() {
    let never = &[(Ending::NotRecovered, 10_000..=14_000)];
    check(FAULT, down(|one| one.ms > 6_500), never);
    for goodput in [0.2, 0.5, 0.85] {
        check(FAULT, down(|one| one.ms > 4_000 && one.luck > goodput), never);
    }
    check(FAULT, down(|one| one.ms > 4_000 && one.ms % 4_000 < 2_500), never);
    check(FAULT, down(|one| one.ms > 4_000 && one.ms % 2_000 < 300), never);
}

#[test]
fn other_requests_do_not_hide_a_function_or_a_client() {
    let never = &[(Ending::NotRecovered, 10_000..=14_000)];
    check(FAULT, down(|one| one.ms > 4_000 && one.is_write), never);
    check(FAULT, down(|one| one.ms > 4_000 && one.client == 7), never);
}

#[test]
fn background_errors_do_not_spoil_a_recovery() {
    for share in [0.002, 0.02, 0.1, 0.3] {
        for error in [REFUSED, TIMED_OUT] {
            let is_down = |one: &Arrival| matches!(one.ms, 4_000..7_000) || one.luck < share;
            let fate = |one: &Arrival| if is_down(one) { error } else { SERVED };
            check(FAULT, fate, &[(Ending::Recovered, 900..=1_300)]);
        }
    }
}

#[test]
fn a_short_burst_of_shed_requests_is_not_a_relapse() {
    let burst = down(|one| matches!(one.ms, 4_000..7_000 | 15_000..15_060));
    check(FAULT, burst, &[(Ending::Recovered, 900..=1_000)]);
}

#[test]
fn errors_in_bursts_are_weaker_evidence_of_a_relapse_than_steady_errors() {
    let relapses = |fails: fn(&Arrival) -> bool| {
        let fate = down(|one| {
            matches!(one.ms, 1_000..1_050 | 4_000..7_000) || one.ms > 8_000 && fails(one)
        });
        let has_relapsed = |seed: &u64| {
            service(&load(*seed, 100.0, FAULT, &fate)).recoveries()[0].took_ns > 1_000 * MS
        };
        (0..30).filter(has_relapsed).count()
    };
    // Both fail a tenth of the requests.
    let steady = relapses(|one| one.luck < 0.1);
    let bursts = relapses(|one| one.ms % 1_200 < 400 && one.luck < 0.3);
    assert!(steady > 20 && bursts + 5 <= steady, "{steady} and {bursts} of 30");
}

#[test]
fn a_full_queue_is_a_relapse_only_if_the_service_has_lost_capacity() {
    // One worker with a queue of eight, which takes 10 ms for a request until the fault.
    let recovery = |seed, later_service_ms: u64| {
        let idle_from_ms = Cell::new(0);
        let fate = |one: &Arrival| {
            let service_ms = if one.ms < 4_000 { 10 } else { later_service_ms };
            let done_ms = one.ms.max(idle_from_ms.get()) + service_ms;
            if matches!(one.ms, 4_000..6_000) || done_ms - one.ms > 9 * service_ms {
                return REFUSED;
            }
            idle_from_ms.set(done_ms);
            (Ok, done_ms - one.ms)
        };
        service(&load(seed, 100.0, FAULT, fate)).recoveries()[0]
    };
    for seed in 0..200 {
        assert!(recovery(seed, 10).took_ns < 1_000 * MS, "seed {seed}");
    }
    for seed in 0..30 {
        assert!(recovery(seed, 18).took_ns > 10_000 * MS, "seed {seed}");
    }
}

#[test]
fn a_burst_as_short_as_the_wait_in_a_full_queue_is_no_relapse() {
    let took_ns = |seed, burst_ms: u64| {
        let fate = |one: &Arrival| {
            let is_down =
                matches!(one.ms, 4_000..6_000) || (9_000..9_000 + burst_ms).contains(&one.ms);
            if is_down || one.luck < 0.05 { REFUSED } else { (Ok, 140) }
        };
        service(&load(seed, 100.0, FAULT, fate)).recoveries()[0].took_ns
    };
    for seed in 0..20 {
        assert!(took_ns(seed, 180) < 1_000 * MS, "seed {seed}");
        assert!(took_ns(seed, 900) > 3_000 * MS, "seed {seed}");
    }
}

#[test]
fn an_outage_can_begin_before_the_first_fault() {
    let since_ms = |from_ms: u64| {
        let history = load(0, 100.0, FAULT, down(|one| one.ms >= from_ms));
        service(&history).down_before_faults_ns().map(|ns| ns / MS)
    };
    assert!(matches!(since_ms(2_000), Some(2_000..2_100)));
    assert_eq!(since_ms(4_000), None);
}

#[test]
fn a_backlog_delays_a_recovery_but_a_slightly_more_distant_leader_does_not() {
    let backlog = |one: &Arrival| match one.ms {
        4_000..10_000 => (Ok, 2 + (10_000 - one.ms) / 3),
        _ => SERVED,
    };
    check(FAULT, backlog, &[(Ending::Recovered, 3_900..=4_100)]);
    let distant = |one: &Arrival| if one.ms > 4_000 { (Ok, 50) } else { SERVED };
    check(FAULT, distant, &[(Ending::Recovered, 0..=50)]);
}

#[test]
fn a_service_that_stays_much_slower_has_not_recovered() {
    for share in [0.3, 0.6, 1.0] {
        let cold_until = |end_ms: u64| {
            move |one: &Arrival| {
                if (4_000..end_ms).contains(&one.ms) && one.luck <= share {
                    (Ok, 300)
                } else {
                    SERVED
                }
            }
        };
        check(FAULT, cold_until(END_MS), &[(Ending::NotRecovered, 13_000..=14_300)]);
        check(FAULT, cold_until(12_000), &[(Ending::Recovered, 5_000..=6_300)]);
    }
}

#[test]
fn each_fault_has_its_own_recovery() {
    let apart = &[(4_000, 6_000), (9_000, 10_000)];
    let later = down(|one| matches!(one.ms, 4_000..6_500 | 9_000..));
    check(apart, later, &[(Ending::Recovered, 400..=500), (Ending::NotRecovered, 9_900..=10_000)]);
    let long = down(|one| matches!(one.ms, 4_000..11_000));
    check(apart, &long, &[(Ending::Interrupted, 2_900..=3_000), (Ending::Recovered, 900..=1_000)]);
    check(&[(4_000, 6_000), (5_000, 10_000)], &long, &[(Ending::Recovered, 900..=1_000)]);
    let in_harmless = &[(1_000, 10_000), (4_000, 6_000)];
    check(
        in_harmless,
        &long,
        &[(Ending::Recovered, 4_900..=5_000), (Ending::Recovered, 900..=1_000)],
    );
}

#[test]
fn gaps_between_arrivals_are_not_failover_time() {
    for seed in 0..30 {
        let failover = |rate, fate: &dyn Fn(&Arrival) -> Fate| {
            service(&load(seed, rate, FAULT, fate)).failovers()[0]
        };
        assert_eq!(failover(1.0, &|_| SERVED).took_ns, 0);
        let election = down(|one| matches!(one.ms, 4_000..4_400));
        assert!(failover(1.0, &election).took_ns <= 400 * MS);
        let busy = failover(100.0, &election);
        assert!((320..=400).contains(&(busy.took_ns / MS)) && busy.proven_ns >= Some(400 * MS));
        let trickle = failover(100.0, &down(|one| one.ms > 4_000 && one.luck > 0.1));
        assert!(trickle.took_ns > 15_000 * MS && trickle.proven_ns.is_none(), "{trickle:?}");
    }
}

#[test]
fn a_recovery_between_two_outages_ends_the_failover() {
    for seed in 0..30 {
        let twice = down(|one| matches!(one.ms, 4_000..7_000 | 8_000..11_000));
        let failover = service(&load(seed, 50.0, FAULT, twice)).failovers()[0];
        assert!((2_800..=3_000).contains(&(failover.took_ns / MS)), "{failover:?}");
    }
}

#[test]
fn a_fault_without_requests_proves_nothing() {
    let mut history = load(0, 100.0, FAULT, |_| SERVED);
    history.operations.retain(|one| !(3_000 * MS..9_000 * MS).contains(&one.invoke.ns));
    assert!(service(&history).failovers()[0].proven_ns >= Some(5_000 * MS));
    assert!(service(&history).recoveries()[0].proven_ns >= Some(3_000 * MS));
}

#[test]
fn a_collapse_is_measured_against_the_service_before_the_fault() {
    for seed in 0..30 {
        let longest_s = |from_ms: u64, goodput: f64| {
            let history =
                load(seed, 100.0, FAULT, down(|one| one.ms >= from_ms && one.luck > goodput));
            let all = service(&history).collapses(6_000 * MS..END_MS * MS);
            all.iter().map(|one| (one.to_ns - one.from_ns) / MS / 1_000).max().unwrap_or(0)
        };
        assert!(longest_s(4_000, 0.2) >= 12);
        assert_eq!([longest_s(4_000, 0.7), longest_s(0, 0.2)], [0, 0]);
    }
}

#[test]
fn a_short_fault_inside_an_outage_has_no_recovery_even_if_the_last_requests_wait_for_its_end() {
    for seed in 0..20 {
        let fate = |one: &Arrival| match one.ms {
            4_000..11_700 => (Info, 400),
            11_700..12_000 => (Ok, 12_050 - one.ms),
            _ => SERVED,
        };
        let history = load(seed, 100.0, &[(4_000, 12_000), (6_000, 7_000)], fate);
        let recovery = service(&history).longest_recovery().unwrap();
        assert!(recovery.healed_ns == 12_000 * MS && recovery.took_ns < 200 * MS, "{recovery}");
    }
}
