//! Curves and blame in runs whose scenarios give the answer.

use wrack_history::Run;
use wrack_history::duration::SECOND;
use wrack_history::objective_chart::Blame;
use wrack_runner::{Case, Catalogue, RunRequest, Sampling, result};
use wrack_sim::TraceLevel;

use super::{Sampled, sampled, suspects};
use crate::picture;

const OUTBOX: &str = "[design]\nname = 'outbox'\n[workload]\nname = 'append-set'\nrate = '20/s'\nmix = { add = 4, read = 1 }\n";
const RAFT: &str =
    "[design]\nname = 'raft'\nnodes = 3\n[workload]\nname = 'register'\nrate = '20/s'\n";
const LAG: &str = "[[slo]]\nmetric = 'event-lag'\nat_most = '1s'\n";
/// It lasts longest and affects most messages.
const HARMLESS: &str = "[[fault]]\nkind = 'latency'\ndelay = '1ms'\nat = '1s'\nfor = '14s'\n";

fn fault(kind: &str, target: &str, from: u32, to: u32) -> String {
    format!(
        "[[fault]]\nkind = '{kind}'\ntarget = '{target}'\nat = '{from}s'\nfor = '{}s'\n",
        to - from
    )
}

fn cut(from: u32, to: u32) -> String {
    fault("partition", "consumer", from, to)
}

fn on<T>(sections: &[&str], look: impl Fn(Case<'_>, Run) -> T) -> T {
    let (catalogue, sections) = (Catalogue::builtin(), sections.concat());
    let text = format!(
        "title = 't'\nstory = 's'\nhypothesis = 'h'\n{sections}[phases]\nfaults = '16s'\nquiet = '4s'\nbeyond_model = true\n"
    );
    let scenario = wrack_scenario::read("case", &text, &catalogue.names());
    let scenario = &scenario.unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let case = Case { scenario, design: catalogue.of(scenario), variant: &scenario.variants[0] };
    let run = case.run(0);
    look(case, Run { picture: picture::draw(case, &run), ..run })
}

/// The samples of the objectives. They need all facts, which only a traced run keeps.
fn repeated(case: Case<'_>) -> Vec<Sampled> {
    let run = case.traced(0, TraceLevel::Texts);
    sampled(&run, case, &run.facts)
}

/// The blame for the first objective: by repetitions, and by the times alone.
fn blames(sections: &[&str]) -> [Blame; 2] {
    on(sections, |case, run| {
        let untested = suspects::blame(&run, &repeated(case)[0]);
        [run.picture.blame(0), untested].map(|blame| blame.expect(&run.slos[0].observed))
    })
}

#[test]
fn the_longest_outage_costs_most_and_not_the_longest_fault() {
    let found = blames(&[OUTBOX, LAG, HARMLESS, &cut(2, 4), &cut(6, 11), &cut(13, 15)]);
    assert_eq!(found, [Blame::Tested(2, Some(false)), Blame::Suspected(2)]);
    let found = blames(&[OUTBOX, LAG, HARMLESS, &cut(6, 9)]);
    assert_eq!(found, [Blame::Tested(1, Some(true)), Blame::Suspected(1)]);
}

#[test]
fn a_fault_that_another_one_covers_can_cost_most() {
    let found =
        blames(&[OUTBOX, LAG, &cut(1, 4), &cut(6, 15), &fault("partition", "relay-1", 7, 15)]);
    assert_eq!(found, [Blame::Tested(1, Some(false)), Blame::Suspected(1)]);
}

#[test]
fn a_fault_that_harms_only_beside_another_one_can_cost_most() {
    let [first, second] = [fault("crash", "n1", 4, 14), fault("crash", "n2", 6, 13)];
    let objective = "[[slo]]\nmetric = 'availability'\nat_least = '90%'\n";
    let found = blames(&[RAFT, objective, HARMLESS, &first, &second]);
    assert!(
        matches!(found, [Blame::Tested(1 | 2, Some(true)), Blame::Suspected(1 | 2)]),
        "{found:?}"
    );
}

#[test]
fn a_miss_that_needs_no_fault_names_one_only_if_it_made_the_miss_worse() {
    let found = blames(&[OUTBOX, &LAG.replace("1s", "1ms"), &cut(6, 9)]);
    assert_eq!(found, [Blame::Worsened(0), Blame::OutsideFaults]);
    let brief = HARMLESS.replace("14s", "50ms");
    assert_eq!(blames(&[OUTBOX, &LAG.replace("1s", "1ms"), &brief])[0], Blame::NoFault);
}

#[test]
fn event_lag_is_the_time_since_an_outage_began() {
    on(&[OUTBOX, LAG, "[[slo]]\nmetric = 'peak-backlog'\nat_most = 9\n", &cut(4, 12)], |_, run| {
        let points = |place| run.picture.curve(place).unwrap().points.clone();
        for (ns, lag) in points(0).into_iter().filter(|(ns, _)| (4..12).contains(&(ns / SECOND))) {
            assert!(
                (lag.unwrap() as u64).abs_diff(ns - 4 * SECOND) < 2 * SECOND,
                "{lag:?} at {ns}"
            );
        }
        assert_eq!(points(0).last().unwrap().1, Some(0), "no event is queued after the load");
        let backlog = run.picture.series.iter().find(|series| series.name == "backlog").unwrap();
        let peaks = [
            points(1).iter().filter_map(|it| it.1).max(),
            backlog.points.iter().map(|it| it.1).max(),
        ];
        assert_eq!(peaks, [run.slos[1].measured.map(|it| it.number as i64); 2]);
    });
}

/// The twins of the metrics do the same for all others.
#[test]
fn the_samples_of_staleness_slices_and_the_budget_give_their_figures() {
    let stale = "[[guarantee]]\ncode = 'STALE'\nbound = '20s'\n[[slo]]\nmetric = 'staleness'\nquantile = 'p90'\nat_most = '20s'\n";
    let crdt = OUTBOX
        .replace("'outbox'", "'crdt'\nobjects = 'counter'")
        .replace("append-set", "counter")
        .replace("add", "increment");
    let shares = "[[slo]]\nmetric = 'availability'\nslice = '2s'\nat_least = '10%'\n[alert]\nobjective = '10%'\n";
    let outage = fault("crash", "n1", 4, 12) + &fault("crash", "n2", 4, 12);
    for sections in [
        [OUTBOX, stale, &cut(4, 12)],
        [&crdt, stale, &(fault("partition", "region-1", 4, 12) + "clients_with_target = 2\n")],
        [RAFT, shares, &outage],
    ] {
        for one in on(&sections, |case, _| repeated(case)) {
            let (samples, figure) = (one.samples.unwrap(), one.slo.measured.unwrap().number);
            let folded = samples.figure_of(&samples.values).unwrap();
            // Slices are sampled at the random times of a few hundred requests.
            let parts = if one.slo.name.contains("slices") { 20 } else { 50 };
            assert!(folded.abs_diff(figure) < figure / parts, "{folded} for {:?}", one.slo);
        }
    }
}

const AVAILABILITY: &str = "[[slo]]\nmetric = 'availability'\nat_least = '99%'\n";

#[test]
fn a_run_that_measures_for_its_charts_has_the_charts_of_a_second_run() {
    let step = "[[fault]]\nkind = 'clock-step'\ntarget = 'n3'\noffset = '1s'\nat = '2s'\nfor = '5s'\nmin_effect = 0\n";
    on(&[RAFT, AVAILABILITY, step, &fault("crash", "n1", 1, 4)], |case, run| {
        let sampling = Some(&Sampling::over(run.phases.end_ns));
        let request = RunRequest { sampling, keeps_chart_data: true, ..RunRequest::new(case, 0) };
        let measured = result::describe(&request, request.execute_and_judge());
        assert!(measured.chart_data.is_some() && run.chart_data.is_none());
        assert_eq!(measured.facts, run.facts);
        assert_eq!(picture::draw(case, &measured), run.picture);
    });
}

#[test]
fn a_link_between_regions_is_not_compared_with_a_local_link() {
    let design =
        RAFT.replace("nodes = 3", "nodes = 3\nfirst_leader = 'n1'").replace("20/s", "100/s");
    let regions = "[regions.eu]\nnodes = ['n1']\nclients = 5\n[regions.us]\nnodes = ['n2', 'n3']\nclients = 0\n\
        [[route]]\nbetween = 'eu'\nand = 'us'\nlatency = '30ms..35ms'\n";
    let latency = "[[slo]]\nmetric = 'latency'\nquantile = 'p50'\nat_most = '75ms'\n";
    let cause = on(&[&design, regions, latency, &fault("crash", "n1", 4, 6)], |_, run| {
        wrack_plain_text::objective::why(&run, 0).expect("the SLO is missed")
    });
    assert!(cause.contains("crossing regions, between client-"), "{cause}");
    assert!(!cause.contains("normally"), "{cause}");
}

#[test]
fn a_change_waits_for_its_crashed_consumer_and_not_for_the_retries_of_a_relay() {
    for (rate, batch) in [(20, 10), (200, 100), (200, 500)] {
        let outbox = OUTBOX
            .replace("20/s", &format!("{rate}/s"))
            .replace("[workload]", &format!("batch = {batch}\n[workload]\nkeys = 500"));
        let cause = on(&[&outbox, LAG, &fault("crash", "consumer", 10, 13)], |_, run| {
            wrack_plain_text::objective::why(&run, 0).expect("the SLO is missed")
        });
        assert!(cause.contains("consumer") && !cause.contains("timer"), "{rate} {batch}: {cause}");
    }
}
