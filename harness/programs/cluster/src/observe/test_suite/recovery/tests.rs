use proptest::prelude::*;
use proptest::sample::select;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::event::{TestOutcome, TestRun};
use wrack_isolated_hosts::BrokenConnections;
use wrack_sim::chance::{Purpose, Stream};

use super::*;

const DEADLINE_NS: u64 = 300 * SECOND;

/// A service whose pool holds only broken connections, and its suite.
#[derive(Clone, Debug)]
struct Service {
    pool_size: usize,
    /// The pool picks connections at random with this seed, or else in turn.
    seed: Option<u64>,
    /// Whether the connections were reset, so that their first use sends no packet.
    is_reset: bool,
    /// The pool keeps a connection until it has failed this often.
    errors: u64,
    /// Whether the first error already closes the socket, although the pool keeps the connection.
    closes_early: bool,
    /// Whether the pool finds a connection broken without reading or writing.
    only_polls: bool,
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
    /// The service remembers a failure until no request has arrived for this long.
    cache_ns: u64,
    /// The requests of one run, and its duration.
    requests: u64,
    run_ns: u64,
}

#[derive(Clone, Copy, PartialEq)]
enum Connection {
    /// It has failed this often.
    Broken(u64),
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
    cached_until_ns: u64,
}

impl<'a> Pool<'a> {
    fn new(service: &'a Service) -> Self {
        Self {
            service,
            connections: vec![Connection::Broken(0); service.pool_size],
            random: service.seed.map(|seed| Stream::new(seed, Purpose::Fault, 0, 0)),
            picks: 0,
            rejects_until_ns: service.warm_ns,
            cached_until_ns: 0,
        }
    }

    /// Returns whether the request succeeds.
    fn serve(&mut self, ns: u64) -> bool {
        let succeeds = ns >= self.cached_until_ns && self.use_connection(ns);
        if !succeeds {
            self.cached_until_ns = ns + self.service.cache_ns;
        }
        succeeds
    }

    fn use_connection(&mut self, ns: u64) -> bool {
        if ns < self.rejects_until_ns {
            return false;
        }
        let service = self.service;
        let index = match &mut self.random {
            Some(random) => random.below(service.pool_size as u64) as usize,
            None => self.picks % service.pool_size,
        };
        self.picks += 1;
        let Connection::Broken(errors) = self.connections[index] else {
            self.connections[index] = Connection::Open;
            return true;
        };
        self.connections[index] = if index < service.dead || errors + 1 < service.errors {
            Connection::Broken(errors + 1)
        } else if service.is_lazy {
            Connection::Evicted
        } else {
            Connection::Open
        };
        self.rejects_until_ns = ns + service.breaker_ns;
        false
    }

    /// What Wrack sees of the connections.
    fn broken(&self, idle: u64) -> BrokenConnections {
        let Service { is_reset, sees_errors, closes_early, only_polls, .. } = *self.service;
        let mut broken = BrokenConnections { count: idle, unused: idle, kept: 0 };
        for &connection in &self.connections {
            let seems_unused = only_polls && matches!(connection, Connection::Broken(_));
            let connection = if seems_unused { Connection::Broken(0) } else { connection };
            let is_counted = match connection {
                Connection::Broken(0) => true,
                // The first write to a closed connection succeeds, and provokes the reset.
                Connection::Broken(1) if !is_reset && !closes_early => true,
                Connection::Broken(_) | Connection::Evicted => !sees_errors,
                Connection::Open => false,
            };
            broken.count += u64::from(is_counted);
            broken.unused += u64::from(connection == Connection::Broken(0) && !is_reset);
            let is_used = matches!(connection, Connection::Broken(1..) | Connection::Evicted);
            broken.kept += u64::from(is_used && (sees_errors || !is_reset));
        }
        broken
    }

    fn run_suite(&mut self, began_ns: u64) -> Ended {
        let requests = self.service.requests;
        let has_passed = (0..requests).filter(|_| !self.serve(began_ns)).count() == 0;
        let broken = self.broken(if began_ns > 0 { self.service.idle } else { 0 });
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
            ended_in_fault: false,
            participants: None,
            requests: Some(requests),
            broken,
        }
    }
}

fn recovery(service: &Service, steady_load: Option<SteadyLoad>) -> Recovery {
    Recovery {
        since_ns: 0,
        deadline_ns: DEADLINE_NS,
        sees_errors: service.sees_errors,
        steady_load,
    }
}

fn run_after_faults(service: &Service, recovery: &Recovery) -> Vec<Ended> {
    let mut pool = Pool::new(service);
    let mut runs = vec![pool.run_suite(0)];
    while let Some(began_ns) = recovery.next_run_ns(&runs) {
        runs.push(pool.run_suite(began_ns.max(runs[runs.len() - 1].ended_ns)));
        assert!(runs.len() < 50_000, "the suite repeats for ever");
    }
    runs
}

/// Wrack's verdict, and its number of runs without those of the control run.
fn judge(service: &Service) -> (Outcome, usize) {
    let original = recovery(service, None);
    let runs = run_after_faults(service, &original);
    if original.may_need_requests(&runs) {
        return (Outcome::Unknown, runs.len());
    }
    if !has_recovered(&runs) {
        return (Outcome::Broken, runs.len());
    }
    let passes_control = || {
        let first_pass = last_passes(&runs).pop().expect("the service has recovered");
        let load = SteadyLoad::for_recovery(first_pass.run.began_ns);
        let control = run_after_faults(service, &recovery(service, Some(load)));
        control.last().is_some_and(Ended::has_passed)
    };
    let is_confirmed = longest_pause_ns(&runs).is_none() || passes_control();
    (if is_confirmed { Outcome::Recovered } else { Outcome::Unknown }, runs.len())
}

/// The naive judge: whether the pool is whole at the deadline, if it gets a hundred requests each second.
fn recovers_under_load(service: &Service) -> bool {
    let mut pool = Pool::new(service);
    for ns in (0..DEADLINE_NS).step_by(10 * MILLISECOND as usize) {
        pool.serve(ns);
    }
    let is_whole = pool.connections.iter().all(|connection| *connection == Connection::Open);
    is_whole && pool.serve(DEADLINE_NS)
}

prop_compose! {
    /// Services that replace their connections, with pools of up to this size.
    fn services(size_max: usize)(
        pool_size in prop_oneof![1..=4_usize, 1..=size_max],
        seed: Option<u64>,
        errors in prop_oneof![Just(1), 1..=pools::ERRORS_MAX],
        [is_reset, closes_early, is_lazy, sees_errors]: [bool; 4],
        breaker_percent in prop_oneof![Just(0), 0..100_u64],
        warm_s in prop_oneof![Just(0), 0..300_u64],
        requests in select(vec![1, 2, 5, 23, 150]),
        run_ms in select(vec![20, 700, 12_000]),
    ) -> Service {
        Service {
            pool_size,
            seed,
            is_reset,
            errors,
            closes_early,
            only_polls: false,
            is_lazy,
            sees_errors,
            idle: 0,
            dead: 0,
            breaker_ns: DEADLINE_NS / pool_size as u64 / errors * breaker_percent / 100,
            warm_ns: warm_s * SECOND,
            cache_ns: 0,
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
    fn a_failure_that_each_request_renews_has_never_recovered(
        service in services(8),
        cache_ms in prop_oneof![1..5_000_u64, 1..200_000_u64],
    ) {
        let cache_ns = service.run_ns + SteadyLoad::PAUSE_NS * 11 / 10 + cache_ms * MILLISECOND;
        let service = Service { cache_ns, ..service };
        prop_assert!(!recovers_under_load(&service));
        prop_assert_ne!(judge(&service).0, Outcome::Recovered);
    }

    #[test]
    fn a_service_that_only_needs_time_has_recovered(service in services(1), warm_s in 0..200_u64) {
        let service = Service { warm_ns: warm_s * SECOND, breaker_ns: 0, errors: 1, run_ns: MILLISECOND, requests: 23, ..service };
        prop_assert_eq!(judge(&service).0, Outcome::Recovered);
    }

    #[test]
    fn a_small_pool_that_waits_for_several_errors_has_recovered(service in services(20), errors in 2..=4_u64) {
        let service = Service { errors, warm_ns: 0, breaker_ns: 0, run_ns: MILLISECOND, ..service };
        prop_assert_eq!(judge(&service).0, Outcome::Recovered);
    }

    #[test]
    fn a_pool_that_only_polls_its_connections_is_never_called_broken(service in services(100)) {
        let service = Service { only_polls: true, is_lazy: false, warm_ns: 0, breaker_ns: 0, ..service };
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
        let service = Service { warm_ns: 0, breaker_ns: 0, run_ns: MILLISECOND, errors: 1, ..service };
        prop_assert_eq!(judge(&service).0, Outcome::Recovered);
    }

    #[test]
    fn a_pool_that_replaces_nothing_is_broken_after_a_few_runs_for_each_connection(service in services(10)) {
        let service = Service { dead: service.pool_size, seed: None, breaker_ns: 0, ..service };
        let (outcome, runs) = judge(&service);
        prop_assert_eq!(outcome, Outcome::Broken);
        prop_assert!(runs <= 12 * service.pool_size + 50, "{runs} runs");
    }

    #[test]
    fn connections_that_no_test_reaches_cost_few_runs(service in services(200)) {
        let service = Service { warm_ns: u64::MAX, is_reset: false, requests: 23, ..service };
        let (outcome, runs) = judge(&service);
        prop_assert!(outcome == Outcome::Broken && runs <= 25 + service.pool_size / 4, "{outcome:?} after {runs} runs");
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
