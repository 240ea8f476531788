use proptest::prelude::*;
use proptest::sample::select;
use wrack_history::duration::MILLISECOND;
use wrack_history::event::{TestOutcome, TestRun};
use wrack_sim::chance::{Purpose, Stream};

use super::*;

const RECOVERY: Recovery = Recovery { since_ns: 0, deadline_ns: 300 * SECOND };

/// A service whose pool holds only broken connections, and its suite.
#[derive(Clone, Debug)]
struct Service {
    pool_size: usize,
    /// The pool picks connections at random with this seed, or else in turn.
    seed: Option<u64>,
    /// Whether the connections were reset, so that their first use sends no packet.
    is_reset: bool,
    /// Whether the first request on a closed connection fails without the pool noticing.
    needs_two_failures: bool,
    /// Whether the pool opens a replacement only when it next picks that place.
    is_lazy: bool,
    /// Whether Wrack sees when a program learns of a reset, as it does in virtual time.
    sees_errors: bool,
    /// After the first run, another server closes this many idle connections, which no test uses.
    idle: u64,
    /// The number of connections that it never replaces.
    dead: usize,
    /// After a failure, a circuit breaker rejects all requests for this long.
    breaker_ns: u64,
    /// All requests fail until then, without reaching the pool.
    warm_ns: u64,
    /// The requests of one run, and its duration.
    requests: u64,
    run_ns: u64,
}

#[derive(Clone, Copy, PartialEq)]
enum Connection {
    Unused,
    Reset,
    Dead,
    Evicted,
    Open,
}

#[derive(Debug, PartialEq)]
enum Outcome {
    Recovered,
    Unknown,
    Broken,
}

/// A running [`Service`].
struct Pool<'a> {
    service: &'a Service,
    connections: Vec<Connection>,
    random: Option<Stream>,
    picks: usize,
    rejects_until_ns: u64,
}

impl<'a> Pool<'a> {
    fn new(service: &'a Service) -> Self {
        let connection = if service.is_reset { Connection::Reset } else { Connection::Unused };
        Self {
            service,
            connections: vec![connection; service.pool_size],
            random: service.seed.map(|seed| Stream::new(seed, Purpose::Fault, 0, 0)),
            picks: 0,
            rejects_until_ns: service.warm_ns,
        }
    }

    /// Returns whether the request succeeds.
    fn serve(&mut self, ns: u64) -> bool {
        if ns < self.rejects_until_ns {
            return false;
        }
        let service = self.service;
        let index = match &mut self.random {
            Some(random) => random.below(service.pool_size as u64) as usize,
            None => self.picks % service.pool_size,
        };
        self.picks += 1;
        let connection = self.connections[index];
        let succeeds = matches!(connection, Connection::Evicted | Connection::Open);
        self.connections[index] = match connection {
            _ if succeeds => Connection::Open,
            _ if index < service.dead => Connection::Dead,
            Connection::Unused if service.needs_two_failures => Connection::Reset,
            _ if service.is_lazy => Connection::Evicted,
            _ => Connection::Open,
        };
        if !succeeds {
            self.rejects_until_ns = ns + service.breaker_ns;
        }
        succeeds
    }

    fn run_suite(&mut self, began_ns: u64) -> Ended {
        let requests = self.service.requests;
        let has_passed = (0..requests).filter(|_| !self.serve(began_ns)).count() == 0;
        let count = |state| self.connections.iter().filter(|it| **it == state).count() as u64;
        let idle = if began_ns > 0 { self.service.idle } else { 0 };
        let unused = count(Connection::Unused) + idle;
        let reset = if self.service.sees_errors {
            count(Connection::Reset)
        } else {
            count(Connection::Reset) + count(Connection::Dead) + count(Connection::Evicted)
        };
        let broken = BrokenConnections { count: unused + reset, unused };
        let run = TestRun {
            began_ns,
            is_after_faults: true,
            outcome: if has_passed { TestOutcome::Passed } else { TestOutcome::Failed },
            passed: None,
            failures: Vec::new(),
            usual_errors: Vec::new(),
            silent_members: Vec::new(),
        };
        Ended {
            ended_ns: began_ns + self.service.run_ns,
            run,
            excuse: None,
            overlaps_fault: false,
            silent_workers: Vec::new(),
            requests,
            broken,
            may_need_requests: false,
        }
    }
}

/// Wrack's verdict, and its number of runs.
fn judge(service: &Service) -> (Outcome, usize) {
    let mut pool = Pool::new(service);
    let mut runs = Vec::new();
    let mut next_ns = Some(0);
    while let Some(began_ns) = next_ns.filter(|_| !has_recovered(&runs)) {
        runs.push(pool.run_suite(began_ns));
        next_ns = RECOVERY.plan_next_run(&mut runs).map(|ns| ns.max(began_ns + service.run_ns));
        assert!(runs.len() < 50_000, "the suite repeats for ever");
    }
    let outcome = match runs.iter().rfind(|ended| ended.has_failed()) {
        Some(failed) if failed.may_need_requests => Outcome::Unknown,
        _ if has_recovered(&runs) => Outcome::Recovered,
        _ => Outcome::Broken,
    };
    (outcome, runs.len())
}

/// The naive judge: whether the pool is whole at the deadline, if it gets a hundred requests each second.
fn recovers_under_load(service: &Service) -> bool {
    let mut pool = Pool::new(service);
    for ns in (0..RECOVERY.deadline_ns).step_by(10 * MILLISECOND as usize) {
        pool.serve(ns);
    }
    let is_whole = pool.connections.iter().all(|connection| *connection == Connection::Open);
    is_whole && pool.serve(RECOVERY.deadline_ns)
}

prop_compose! {
    /// Services that replace their connections, with pools of up to this size.
    fn services(size_max: usize)(
        pool_size in prop_oneof![1..=4_usize, 1..=size_max],
        seed: Option<u64>,
        [is_reset, needs_two_failures, is_lazy, sees_errors]: [bool; 4],
        breaker_percent in prop_oneof![Just(0), 0..100_u64],
        warm_s in prop_oneof![Just(0), 0..300_u64],
        requests in select(vec![1, 2, 5, 23, 150]),
        run_ms in select(vec![20, 700, 12_000]),
    ) -> Service {
        Service {
            pool_size,
            seed,
            is_reset,
            needs_two_failures,
            is_lazy,
            sees_errors,
            idle: 0,
            dead: 0,
            breaker_ns: RECOVERY.deadline_ns / pool_size as u64 * breaker_percent / 100,
            warm_ns: warm_s * SECOND,
            requests,
            run_ns: run_ms * MILLISECOND,
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_service_that_recovers_in_time_under_load_is_never_called_broken(service in services(200)) {
        prop_assume!(recovers_under_load(&service));
        prop_assert_ne!(judge(&service).0, Outcome::Broken);
    }

    #[test]
    fn idle_connections_of_another_pool_hide_no_progress(service in services(60), idle in 1..60_u64) {
        let service = Service { idle, breaker_ns: 0, ..service };
        prop_assume!(recovers_under_load(&service));
        prop_assert_ne!(judge(&service).0, Outcome::Broken);
    }

    #[test]
    fn a_pool_recovers_if_a_quick_suite_can_use_it(service in services(40)) {
        let service = Service { warm_ns: 0, breaker_ns: 0, run_ns: MILLISECOND, needs_two_failures: false, ..service };
        prop_assert_eq!(judge(&service).0, Outcome::Recovered);
    }

    #[test]
    fn a_pool_that_replaces_nothing_is_broken_after_a_few_runs_for_each_connection(service in services(40)) {
        let service = Service { dead: service.pool_size, seed: None, breaker_ns: 0, ..service };
        let (outcome, runs) = judge(&service);
        prop_assert_eq!(outcome, Outcome::Broken);
        prop_assert!(runs <= 3 * service.pool_size + 40, "{runs} runs");
    }

    #[test]
    fn connections_that_no_test_reaches_cost_few_runs(service in services(200)) {
        let service = Service { warm_ns: u64::MAX, is_reset: false, requests: 23, ..service };
        let (outcome, runs) = judge(&service);
        prop_assert!(outcome == Outcome::Broken && runs <= 12, "{outcome:?} after {runs} runs");
    }

    #[test]
    fn one_stuck_worker_in_32_is_found_although_no_run_has_failed_yet(service in services(32), first in 0..32_usize) {
        let service = Service { dead: 1, seed: None, warm_ns: 0, ..service };
        let mut pool = Pool::new(&service);
        pool.connections[1..].fill(Connection::Open);
        pool.picks = first;
        let mut runs = vec![pool.run_suite(0)];
        while runs.iter().all(Ended::has_passed) {
            prop_assert!(!has_recovered(&runs));
            runs.push(pool.run_suite(0));
        }
    }

    #[test]
    fn a_pool_that_uses_a_dead_connection_in_turn_has_not_recovered(service in services(120)) {
        let service = Service { dead: 1, seed: None, ..service };
        prop_assert_ne!(judge(&service).0, Outcome::Recovered);
    }
}
