//! Reference designs with long timers, slow links and long outages.

use wrack_history::derived_timer::{DerivedTimer, TimerName, TimerReason};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::event::{Event, EventKind};
use wrack_history::served::Pacing;
use wrack_history::{Run, Setting, Target, Verdict};
use wrack_scenario::{Remarks, Scenario, read, search, write};

use crate::request::RunRequest;
use crate::{Case, Catalogue, demand};

const ORDERS: &str = "[workload]\nname = 'append-set'\n[design]\nname = 'outbox'\n";
const OWNER: &str = "[workload]\nname = 'counter'\n[design]\nname = 'single-writer'\n";
const RAFT: &str = "[workload]\nname = 'register'\n[design]\nname = 'raft'\n";
const REGIONS: &str =
    "[workload]\nname = 'counter'\n[design]\nname = 'crdt'\nobjects = 'counter'\n";
const FAR: &str = "[network]\npeer_latency = '150ms'\n";
const SHORT: &str = "[phases]\nfaults = '3s'\nquiet = '2s'\n";

fn scenario(sections: &[&str]) -> Scenario {
    let head = "title = 't'\nstory = 's'\nhypothesis = 'h'\n\
                [minimum]\noverlapping_pairs = 0\nopen_in_fault = 0\nreads = 0\nok_operations = 1\n";
    let text = format!("{head}{}", sections.join("\n"));
    read("t.toml", &text, &Catalogue::builtin().names()).unwrap_or_else(|error| panic!("{error}"))
}

/// Checks the verdict, and that a report can repeat the run.
#[track_caller]
fn check(sections: &[&str], verdict: Verdict) -> Run {
    let (scenario, catalogue) = (&scenario(sections), Catalogue::builtin());
    let case = Case {
        scenario,
        design: catalogue.of(scenario),
        variant: scenario.variants.last().unwrap(),
    };
    let run = case.run(0);
    assert_eq!(run.verdict, verdict, "{:?} {:?}", run.doubts, run.anomalies().next());
    assert_eq!(RunRequest::repeating(case, &run).execute().phases.end_ns, run.phases.end_ns);
    run
}

fn crash(target: &str) -> String {
    format!("[[fault]]\nkind = 'crash'\ntarget = '{target}'\nat = '1s'\nmin_effect = 0\n")
}

#[test]
fn final_reads_wait_for_redelivery_polls_and_gossip() {
    let run = check(&[ORDERS, "redelivery = '45s'", &crash("consumer"), SHORT], Verdict::Valid);
    assert!(run.phases.end_ns > 46 * SECOND);
    check(&[ORDERS, "poll = '15s'", SHORT], Verdict::Valid);
    check(&[REGIONS, "gossip = '20s'", &crash("region-2"), SHORT], Verdict::Valid);
}

#[test]
fn what_no_timer_brings_back_is_lost() {
    let broken = "redelivery = '45s'\n[variants.dual_write]\nexpect = 'MISS'\nshare = '100%'";
    let run = check(&[ORDERS, broken, &crash("broker"), SHORT], Verdict::Invalid);
    assert!(run.phases.end_ns < 10 * SECOND, "the shorter run shows the same");
}

#[test]
fn only_a_stated_bound_of_liveness_can_be_shorter_than_the_lease() {
    let lost = crash("owner-1") + "[phases]\nfaults = '2s'\nstays_down = ['owner-1']";
    for (rest, verdict) in [
        // The outage outlasts the load, and final reads do not show that the service stays up.
        ("quiet = '2s'", Verdict::Unknown),
        ("quiet = '8s'\n[[guarantee]]\ncode = 'liveness'", Verdict::Unknown),
        ("quiet = '45s'\n[[guarantee]]\ncode = 'liveness'", Verdict::Valid),
        ("quiet = '8s'\n[[guarantee]]\ncode = 'liveness'\nwithin = '5s'", Verdict::Invalid),
    ] {
        check(&[OWNER, "lease = '40s'", &lost, rest], verdict);
    }
}

#[test]
fn the_central_designs_carry_the_default_rate_between_continents() {
    for design in [RAFT, OWNER, ORDERS, REGIONS] {
        let design = design.replace("[design]", "clients = 100\n[design]");
        let run = check(&[&design, FAR, "[phases]\nfaults = '6s'\nquiet = '4s'"], Verdict::Valid);
        let quiet = run.history.operations.iter().filter(|one| one.invoke.ns >= 6 * SECOND);
        assert!(quiet.clone().all(|one| one.is_ok()) && quiet.count() > 180, "{design}");
        assert!(run.phases.end_ns < 16 * SECOND, "{design} has a backlog");
    }
}

#[test]
fn a_stated_timeout_stays_on_slow_links_and_is_named_if_it_is_too_short() {
    let names = Catalogue::builtin().names();
    for (stated, ns) in [("", 800_000_000), ("timeout = '200ms'", 200_000_000)] {
        let text = write(&scenario(&[ORDERS, stated, FAR, SHORT]), &names, &Remarks::default());
        assert_eq!(read("t.toml", &text, &names).unwrap().parameters.duration("timeout"), Some(ns));
    }
    let hasty = "election_timeout = '100ms..200ms'\n[client]\ntimeout = '1s'\n[phases]\nfaults = '1s'\nquiet = '8s'";
    let run = check(&[RAFT, hasty, FAR], Verdict::Unknown);
    assert!(run.doubts.concat().contains("raise `election_timeout`"), "{:?}", run.doubts);
}

#[test]
fn a_lease_that_cannot_be_renewed_in_time_is_named() {
    let rest = "[client]\ntimeout = '3s'\n[phases]\nfaults = '1s'\nquiet = '20s'";
    let run = check(&[OWNER, "lease = '1s'", FAR, rest], Verdict::Unknown);
    assert!(run.doubts.concat().contains("raise `lease`"), "{:?}", run.doubts);
    check(&[OWNER, "lease = '1500ms'\nguard = '250ms'", FAR, rest], Verdict::Valid);
}

#[test]
fn a_late_start_leaves_a_run_without_figures() {
    let sections = [RAFT, SHORT];
    let pacing = |run: &Run| demand::from_run(&scenario(&sections), run).pacing;
    let mut run = check(&sections, Verdict::Valid);
    assert_eq!(pacing(&run), Pacing::Open);
    run.events.push(Event { ns: SECOND, node: 0, kind: EventKind::LateStart });
    assert_eq!(pacing(&run), Pacing::TooFast);
}

/// With a storm of retries, three times the outage would have nine times the messages.
#[test]
fn no_design_sends_ever_more_messages_during_an_outage() {
    let catalogue = Catalogue::builtin();
    let names = catalogue.names();
    let fault = scenario(&[RAFT, &crash("n1"), SHORT]).faults.remove(0);
    // Designs around libraries do not use the kit, and are slow.
    for design in
        names.designs.iter().filter(|one| !["crdts", "raft-tikv", "yrs"].contains(&one.name))
    {
        let usual = read("search/one", &search(design, &names).unwrap(), &names).unwrap();
        let mut nodes = usual.nodes.clone();
        nodes.dedup_by_key(|name| name.trim_end_matches(char::is_numeric).to_owned());
        for node in nodes {
            let [short, long] = [8, 24].map(|seconds| {
                let scenario = &mut Scenario {
                    swarm: None,
                    faults: vec![fault.clone()],
                    final_reads: false,
                    ..usual.clone()
                };
                scenario.faults[0]
                    .fault
                    .settings
                    .0
                    .insert("target".into(), Setting::Target(Target::Node(node.clone())));
                (scenario.phases.faults_ns, scenario.phases.quiet_ns) = ((1 + seconds) * SECOND, 0);
                scenario.client.attempts_max = 1;
                (scenario.workload.clients, scenario.workload.rate_per_kilosecond) = (20, 10_000);
                let case = Case {
                    scenario,
                    design: catalogue.of(scenario),
                    variant: &scenario.variants[0],
                };
                RunRequest::new(case, 0).execute().recording.messages
            });
            assert!(long < 5 * short, "{} without {node}: {short} and {long}", design.name);
        }
    }
}

#[test]
fn a_raised_call_timeout_starts_from_the_timeout_that_the_design_uses() {
    let designs = Catalogue::builtin();
    for (design, default_ms) in [
        ("cache", Some(300)),
        ("paxos", Some(150)),
        ("pbft", Some(400)),
        ("quorum", None),
        ("raft", None),
    ] {
        let far = scenario(&[&RAFT.replace("raft", design), FAR]);
        let timers = super::derived::of_scenario(&far, designs.of(&far));
        let ns = far.round_trip_ns();
        let expected = default_ms.map(|ms| {
            DerivedTimer::duration(
                TimerName::CallTimeout,
                ms * MILLISECOND,
                3 * ns,
                TimerReason::RoundTrip { ns },
            )
        });
        let found = timers.into_iter().find(|timer| timer.name == TimerName::CallTimeout);
        assert_eq!(found, expected, "{design}");
    }
}
