use proptest::prelude::*;
use wrack_history::duration::MILLISECOND;
use wrack_history::event::{TestFailure, TestOutcome, TestRun};
use wrack_sim::chance::{Purpose, Stream};

use super::*;

const RECOVERY: Recovery = Recovery { since_ns: 0, deadline_ns: 30 * SECOND };

/// A service whose pool has lost all of its connections, and its suite. Each test sends one request.
#[derive(Clone, Debug)]
struct Service {
    pool_size: usize,
    /// The pool picks connections at random with this seed, or else in turn.
    seed: Option<u64>,
    /// The pool replaces a connection after this many failed requests.
    failures_per_connection: u64,
    /// The number of connections that it never replaces.
    dead: usize,
    /// Whether a connection looks open until its first use, as after a power failure.
    is_loss_silent: bool,
    /// All requests fail until then, without reaching the pool.
    warm_ns: u64,
    tests: u64,
    run_ns: u64,
}

#[derive(Debug, PartialEq)]
enum Outcome {
    Recovered,
    Unknown,
    Broken,
}

fn ended(span_ns: (u64, u64), requests: u64, server_errors: u64) -> Ended {
    let failure = TestFailure { name: "".into(), message: "".into(), lines: Vec::new() };
    let run = TestRun {
        began_ns: span_ns.0,
        is_after_faults: true,
        outcome: if server_errors == 0 { TestOutcome::Passed } else { TestOutcome::Failed },
        passed: None,
        failures: vec![failure; server_errors as usize],
        usual_errors: Vec::new(),
        silent_members: Vec::new(),
    };
    Ended {
        ended_ns: span_ns.1,
        run,
        excuse: None,
        overlaps_fault: false,
        silent_workers: Vec::new(),
        requests,
        server_errors,
        lost_connections: None,
    }
}

fn outcome(service: &Service) -> Outcome {
    let mut random = service.seed.map(|seed| Stream::new(seed, Purpose::Fault, 0, 0));
    let mut turns = (0..service.pool_size).cycle();
    // For each connection, its failed requests and the time of its replacement.
    let mut pool = vec![(0, u64::MAX); service.pool_size];
    let mut runs = Vec::new();
    let mut next_ns = Some(0);
    while let Some(began_ns) = next_ns.filter(|_| !has_recovered(&runs)) {
        let mut fails = || {
            let index = match &mut random {
                Some(random) => random.below(service.pool_size as u64) as usize,
                None => turns.next().unwrap(),
            };
            let (failures, replaced_ns) = &mut pool[index];
            if *replaced_ns < u64::MAX {
                return false;
            }
            *failures += 1;
            if index >= service.dead && *failures == service.failures_per_connection {
                *replaced_ns = began_ns;
            }
            true
        };
        let errors = (0..service.tests).filter(|_| began_ns < service.warm_ns || fails()).count();
        runs.push(ended((began_ns, began_ns + service.run_ns), service.tests, errors as u64));
        let lost_before = |ns: u64| {
            let known =
                pool.iter().filter(|(failures, _)| !service.is_loss_silent || *failures > 0);
            known.filter(|(_, replaced_ns)| *replaced_ns >= ns).count() as u64
        };
        next_ns = RECOVERY.plan_next_run(&mut runs, lost_before);
        next_ns = next_ns.map(|ns| ns.max(began_ns + service.run_ns));
        assert!(runs.len() < 20_000, "the suite repeats for ever");
    }
    if runs.iter().rfind(|it| it.has_failed()).is_some_and(|it| it.lost_connections.is_some()) {
        return Outcome::Unknown;
    }
    if has_recovered(&runs) { Outcome::Recovered } else { Outcome::Broken }
}

/// Services that recover, with pools of up to this size.
fn services(pool_size: usize) -> impl Strategy<Value = Service> {
    let pools = (1..=pool_size, any::<Option<u64>>(), 1..=2_u64, any::<bool>());
    let suites = (
        prop::sample::select(vec![0, 3, 20]),
        prop::sample::select(vec![1, 2, 5, 23, 150]),
        prop::sample::select(vec![20, 700, 9_000]),
    );
    (pools, suites).prop_map(|(pool, (warm_s, tests, run_ms))| {
        let (pool_size, seed, failures_per_connection, is_loss_silent) = pool;
        Service {
            pool_size,
            seed,
            failures_per_connection,
            dead: 0,
            is_loss_silent,
            warm_ns: warm_s * SECOND,
            tests,
            run_ns: run_ms * MILLISECOND,
        }
    })
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_pool_that_replaces_its_connections_is_never_called_broken(service in services(300)) {
        prop_assert_ne!(outcome(&service), Outcome::Broken);
    }

    #[test]
    fn a_pool_recovers_if_a_quick_suite_uses_it_in_time(service in services(30)) {
        let service = Service { warm_ns: 0, run_ns: MILLISECOND, ..service };
        prop_assert_eq!(outcome(&service), Outcome::Recovered);
    }

    #[test]
    fn a_pool_of_the_usual_size_that_replaces_nothing_is_broken(service in services(30)) {
        let service = Service { dead: service.pool_size, ..service };
        prop_assert_eq!(outcome(&service), Outcome::Broken);
    }

    #[test]
    fn a_pool_that_uses_a_dead_connection_in_turn_has_not_recovered(service in services(120)) {
        let service = Service { dead: 1, seed: None, ..service };
        prop_assert_ne!(outcome(&service), Outcome::Recovered);
    }
}
