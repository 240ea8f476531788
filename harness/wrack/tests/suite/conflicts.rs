//! Checkers hand over the events that conflict in each anomaly, and those events agree with the run.

use std::collections::BTreeSet;

use wrack_checkers::{Evidence, by_code};
use wrack_history::{
    Anomaly, Conflict, Exhibit, Fact, FactRecord, History, Operation, Outcome, Run, Settings,
    SmolStr, Value, Verdict,
};
use wrack_runner::{Case, Catalogue, parallel};
use wrack_scenario::Scenario;
use wrack_sim::TraceLevel;

use crate::laws::cases;
use crate::manual::read_scenarios;

/// The guarantees whose conflicts can span several keys.
const ACROSS_KEYS: [&str; 3] = ["CAUS", "MW", "WFR"];
/// The guarantees whose headlines say that a register's value was older than another one.
const ABOUT_VERSIONS: [&str; 6] = ["KST", "LIN", "MR", "RYW", "STALE", "TIER"];

fn require(holds: bool, otherwise: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(otherwise.to_owned()) }
}

fn operation<'a>(run: &'a Run, exhibit: Option<&Exhibit>) -> Option<&'a Operation> {
    let Exhibit::Operation(id) = exhibit? else { return None };
    run.history.operation(*id)
}

fn exhibits_exist(run: &Run, conflict: &Conflict) -> Result<(), String> {
    require(conflict.offending != conflict.contradicted, "it needs distinct exhibits")?;
    conflict.exhibits().try_for_each(|exhibit| match exhibit {
        Exhibit::Operation(id) => {
            require(run.history.operation(*id).is_some(), "no such operation")
        }
        Exhibit::Fact(record) => {
            require(run.facts.iter().any(|noted| states(noted, record)), "no such fact")
        }
    })
}

/// Whether a fact of the run says what an exhibit does. The store of an architecture notes the epoch with the change.
fn states(noted: &FactRecord, exhibit: &FactRecord) -> bool {
    match (&noted.fact, &exhibit.fact) {
        (Fact::Changed(change), Fact::Accepted { writer, epoch, .. }) => {
            (noted.ns, noted.node) == (exhibit.ns, exhibit.node)
                && change.holder == Some((*writer, *epoch))
        }
        _ => noted == exhibit,
    }
}

fn agrees_with(run: &Run, anomaly: &Anomaly, conflict: &Conflict) -> Result<(), String> {
    for exhibit in conflict.exhibits() {
        let Some(operation) = operation(run, Some(exhibit)) else { continue };
        let has_own_key = !operation.key.is_empty() && !ACROSS_KEYS.contains(&&*anomaly.code);
        let is_other_key = anomaly.key.as_ref().is_some_and(|key| *key != operation.key);
        require(!(has_own_key && is_other_key), "an operation has another key")?;
    }
    let ns = match &conflict.offending {
        Some(Exhibit::Operation(id)) => {
            require(anomaly.operations.contains(id), "the anomaly does not list the operation")?;
            run.history.operation(*id).filter(|one| one.is_ok()).map(|one| one.complete.ns)
        }
        // A dead letter follows the acknowledgement by which its anomaly is dated, and so does a rollback.
        Some(Exhibit::Fact(_)) if matches!(&*anomaly.code, "MISS" | "SAGA") => None,
        Some(Exhibit::Fact(record)) => Some(record.ns),
        None => None,
    };
    require(
        anomaly.at_ns.is_none() || ns <= anomaly.at_ns,
        "the offending event is after the anomaly",
    )
}

/// The only operation that wrote this value of a key.
fn writer<'a>(run: &'a Run, key: &SmolStr, value: &Value) -> Option<&'a Operation> {
    let writes = |one: &&Operation| {
        let written = one.argument.as_pair().map_or(&one.argument, |(_, new)| new);
        one.key == *key && !value.is_nil() && written == value
    };
    let mut writers = run.history.operations.iter().filter(writes);
    writers.next().filter(|_| writers.next().is_none())
}

/// A value that counts as newer was written after the other one had completed, or applied after it.
fn newer_is_later(run: &Run, anomaly: &Anomaly, conflict: &Conflict) -> Result<(), String> {
    let read = operation(run, conflict.offending.as_ref()).filter(|one| one.argument.is_nil());
    let missed = operation(run, conflict.contradicted.as_ref());
    let Some((read, missed)) = read.zip(missed) else { return Ok(()) };
    let is_counter = run.history.operations.iter().any(|one| one.function == "increment");
    if conflict.is_mutual || is_counter || !ABOUT_VERSIONS.contains(&&*anomaly.code) {
        return Ok(());
    }
    let newer = if missed.argument.is_nil() {
        writer(run, &read.key, &missed.result)
    } else {
        Some(missed)
    };
    let Some((older, newer)) = writer(run, &read.key, &read.result).zip(newer) else {
        return Ok(());
    };
    // The read returned the value of a write that failed or began too late.
    if older.id == newer.id {
        return Ok(());
    }
    let position = |write: &Operation| {
        run.facts.iter().find_map(|record| match record.fact {
            Fact::Effect { operation, position, .. } if operation == write.id => Some(position),
            _ => None,
        })
    };
    let is_applied_later = position(older).zip(position(newer)).is_some_and(|(old, new)| old < new);
    let has_replaced = newer.argument.as_pair().is_some_and(|(found, _)| *found == read.result);
    require(
        older.precedes(newer) || is_applied_later || has_replaced,
        "the newer value is not newer",
    )
}

/// The key of a conflict is not linearizable by itself.
fn key_still_fails(case: Case<'_>, run: &Run, conflict: &Conflict) -> Result<(), String> {
    let offending = operation(run, conflict.offending.as_ref()).ok_or("no operation offends")?;
    let operations = run.history.operations.iter().filter(|one| one.key == offending.key);
    let history = History { operations: operations.cloned().collect(), nemesis: Vec::new() };
    let workload = case.design.own.workload(&case.scenario.workload.name).unwrap();
    let initial = (workload.initial)(&case.scenario.workload.settings);
    let evidence =
        Evidence { initial: &initial, ..Evidence::of_history(&history, workload.info.model) };
    let judgement = by_code("LIN").unwrap().judge(&evidence, &Settings::default());
    require(judgement.verdict == Verdict::Invalid, "its key is linearizable")
}

fn check(case: Case<'_>, run: &Run, anomaly: &Anomaly) -> Result<(), String> {
    let conflict = anomaly.conflict.as_deref().ok_or("it has no conflict")?;
    let laws = || {
        exhibits_exist(run, conflict)?;
        agrees_with(run, anomaly, conflict)?;
        newer_is_later(run, anomaly, conflict)?;
        if anomaly.code == "LIN"
            && case.scenario.architecture.is_none()
            && case.scenario.swarm.is_none()
        {
            key_still_fails(case, run, conflict)?;
        }
        Ok(())
    };
    laws().map_err(|why: String| format!("{why}: {conflict:?}"))
}

/// Checks all anomalies of each variant that is broken or expects one, and returns their codes.
fn check_all(
    catalogue: &Catalogue,
    scenarios: &[Scenario],
    seeds: std::ops::Range<u64>,
) -> BTreeSet<SmolStr> {
    let mut runs = Vec::new();
    for scenario in scenarios {
        let known = catalogue.of(scenario).info.variants;
        let is_broken =
            |name: &str| known.iter().any(|variant| variant.name == name && variant.broken);
        for variant in
            scenario.variants.iter().filter(|one| one.anomaly.is_some() || is_broken(&one.variant))
        {
            runs.extend(scenario.seeds(seeds.clone()).map(|seed| (scenario, variant, seed)));
        }
    }
    let results = parallel::map(&runs, |&(scenario, variant, seed)| {
        let case = Case { scenario, design: catalogue.of(scenario), variant };
        if case.run(seed).anomalies().next().is_none() {
            return Vec::new();
        }
        let run = case.traced(seed, TraceLevel::Texts);
        let checked = run.anomalies().map(|anomaly| {
            let place = |why| format!("{}\n  {anomaly}\n  {why}", run.replay);
            check(case, &run, anomaly).map(|()| anomaly.code.clone()).map_err(place)
        });
        Vec::from_iter(checked)
    });
    let results = Vec::from_iter(results.into_iter().flatten());
    let broken = Vec::from_iter(results.iter().filter_map(|result| result.as_ref().err().cloned()));
    assert!(broken.is_empty(), "{} anomalies break a law:\n{}", broken.len(), broken.join("\n"));
    results.into_iter().flatten().collect()
}

#[test]
#[ignore = "slow"]
fn tier_all_each_anomaly_of_a_scenario_has_a_conflict_that_agrees_with_its_run() {
    let catalogue = Catalogue::builtin();
    let scenarios = Vec::from_iter(read_scenarios(&catalogue.names()).into_iter().flatten());
    let codes = check_all(&catalogue, &scenarios, cases(0..1));
    assert!(codes.len() >= 25, "{codes:?}");
}

#[test]
#[ignore = "slow"]
fn each_anomaly_of_a_search_has_a_conflict_that_agrees_with_its_run() {
    let catalogue = Catalogue::builtin();
    let names = catalogue.names();
    let searches = names.designs.iter().filter_map(|design| {
        let text = wrack_scenario::search(design, &names).ok()?;
        Some(wrack_scenario::read(&format!("search/{}", design.name), &text, &names).unwrap())
    });
    let codes = check_all(&catalogue, &Vec::from_iter(searches), cases(0..2));
    assert!(codes.len() >= 12, "{codes:?}");
}

/// Two writes overlap, and the store applies 31 last. web-2 then serves 12 from its copy, before a correct read of 31.
const OVERLAPPING_WRITES: &str = r#"
title = "Two servers each keep their own copy"
story = "Two writes overlap."
hypothesis = "Reads are linearizable."

operation = [
    { at = "75.259463ms", client = "client-11", function = "read", key = "k0", to = "balancer", number = 2 },
    { at = "306.642705ms", client = "client-12", function = "write", key = "k2", value = 12, to = "balancer" },
    { at = "347.664262ms", client = "client-11", function = "write", key = "k2", value = 31, to = "balancer" },
    { at = "597.664262ms", client = "client-2", function = "read", key = "k2", to = "balancer", number = 2 },
    { at = "628.98628ms", client = "client-2", function = "read", key = "k2", to = "balancer", number = 3 },
]

[design]
name = "sessions"
servers = 2

[variants.sticky_only]
expect = "LIN"

[workload]
name = "register"
clients = 12
final_reads = false

[client]
patient = 4
timeout = "200ms"

[[fault]]
kind = "deploy"
at = "712.792163ms"
for = "81.634369ms"
id = 598564001

[[fault]]
kind = "grey-link"
direction = "out"
messages = "peers"
share = "50%"
target = { count = 2 }
towards = { count = 4 }
at = "16.097259ms"
for = "143.062482ms"
id = 775313300

[[fault]]
kind = "latency"
towards = { count = 4 }
at = "627.98628ms"
for = "83.805883ms"
id = 369837601

[phases]
faults = "713.542404ms"
quiet = "7.706342ms"

[minimum]
ok_operations = 0
open_in_fault = 0
overlapping_pairs = 0
reads = 0
"#;

#[test]
#[ignore = "slow"]
fn the_diagram_and_the_count_mark_the_stale_read_and_not_the_correct_one() {
    let catalogue = Catalogue::builtin();
    let scenario = wrack_scenario::read("overlap", OVERLAPPING_WRITES, &catalogue.names()).unwrap();
    let case = Case {
        scenario: &scenario,
        design: catalogue.of(&scenario),
        variant: &scenario.variants[0],
    };
    let mut run = case.run(5001);
    run.picture = wrack_explain::picture::draw(case, &run);
    let anomaly = run.anomalies().next().unwrap();
    let stale = wrack_plain_text::diagram::operations::violating(&run, anomaly).unwrap();
    assert_eq!((&stale.result, anomaly.at_ns), (&12.into(), Some(stale.complete.ns)));
    let rows = wrack_plain_text::diagram::rows(&run, anomaly);
    assert_eq!(
        Vec::from_iter(rows.iter().filter_map(|row| row.expected.as_deref())),
        ["expected 31"]
    );
    let marks = run.picture.extents.iter().flat_map(|extent| &extent.marks);
    assert_eq!(Vec::from_iter(marks.map(|mark| mark.operation)), [Some(stale.id)]);
}

/// Overlapping transactions on two keys, some of whose reads return an older state.
fn transactions(model: &str, seed: u64) -> History {
    let mut state = seed;
    let mut below = |bound: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) % bound
    };
    let is_list = model == "list-append";
    let mut versions = [Vec::<Value>::new(), Vec::new()];
    let mut history = History::default();
    for id in 0..10 {
        let mut steps = Vec::new();
        for (key, written) in (0_i64..).zip(&mut versions) {
            if below(2) == 0 {
                let seen = &written[..written.len().saturating_sub(usize::from(below(5) == 0))];
                let last = seen.last().cloned().unwrap_or_default();
                let found = if is_list { Value::list(seen.to_vec()) } else { last };
                steps.push(Value::list(["r".into(), key.into(), found]));
            }
            if below(3) == 0 {
                let value = Value::from(id as i64 + 1);
                written.push(value.clone());
                let function = if is_list { "append" } else { "w" };
                steps.push(Value::list([function.into(), key.into(), value]));
            }
        }
        let moment = |index| wrack_history::Moment { index, ns: index };
        history.operations.push(Operation {
            id,
            process: id as u32,
            session: id as u32,
            key: SmolStr::default(),
            function: "txn".into(),
            argument: Value::list(steps.clone()),
            result: Value::list(steps),
            outcome: Outcome::Ok,
            invoke: moment(10 * id),
            complete: moment(10 * id + 1 + 11 * below(3)),
            details: None,
        });
    }
    history
}

#[test]
#[ignore = "slow"]
fn transactions_cut_off_at_the_time_of_an_anomaly_still_violate_the_level() {
    let mut blamed_reads = 0;
    for (model, seed) in (0..1_000).flat_map(|seed| [("rw-register", seed), ("list-append", seed)])
    {
        let history = transactions(model, seed);
        for (_, code) in wrack_checkers::level_names() {
            let judge = |history: &History| {
                by_code(code)
                    .unwrap()
                    .judge(&Evidence::of_history(history, model), &Settings::default())
            };
            let judgement = judge(&history);
            for anomaly in &judgement.anomalies {
                let Some(at_ns) = anomaly.at_ns else { continue };
                let mut cut = history.clone();
                cut.operations.retain(|operation| operation.invoke.ns <= at_ns);
                for open in cut.operations.iter_mut().filter(|one| one.complete.ns > at_ns) {
                    open.outcome = Outcome::Info;
                    open.result = Value::Nil;
                    open.complete = wrack_history::Moment::NEVER;
                }
                assert_eq!(judge(&cut).verdict, Verdict::Invalid, "{model} {seed}: {anomaly:?}");
                if anomaly.to_string().contains("had overwritten it") {
                    let reader = history.operations.iter().find(|one| one.complete.ns == at_ns);
                    let conflict = anomaly.conflict.as_deref().unwrap();
                    assert_eq!(conflict.offending, reader.map(Exhibit::from));
                    blamed_reads += 1;
                }
            }
        }
    }
    assert!(blamed_reads > 0);
}
