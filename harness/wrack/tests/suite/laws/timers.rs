//! Laws about the timers that Wrack derives.

use std::cell::LazyCell;
use std::path::Path;

use wrack_history::catalogue::{DesignInfo, defaults};
use wrack_history::duration::{self, MILLISECOND, SECOND};
use wrack_history::{Catalogue as Names, Settings};
use wrack_runner::Catalogue;
use wrack_scenario::Scenario;

use super::generated_architecture::Generated;
use super::operated::{Choices, Results, WITH_QUEUES, design_and_load};
use super::{Coverage, check_partial_law};
use crate::program::{inside, run};

/// Every parameter and every bound of a guarantee whose value is neither stated nor the usual default is named in the
/// default output and in the report. The output of a sweep names the parameters, too.
///
/// This does not apply to the values that a swarm picks at random, or to the timers of real programs.
#[test]
fn every_derived_timer_is_named() {
    const DESIGNS: &[(&str, &str)] = &[
        ("crdt", "cart"),
        ("failover", "register"),
        ("inventory", "orders"),
        ("outbox", "append-set"),
        ("outbox", "append-set"),
        ("projection", "register"),
        ("raft", "register"),
        ("retries", "register"),
        ("saga", "orders"),
        ("single-writer", "register"),
    ];
    check_partial_law(0..10, |number, folder| {
        let choices = &mut Choices::new(number);
        let (design, workload) = DESIGNS[number as usize % DESIGNS.len()];
        let (mut text, nodes) = design_and_load(design, "", workload, 10);
        text += &slow_links_and_crash(choices, &nodes);
        let service_time = choices.one_of(&["100us", "10ms"]);
        text +=
            &format!("[client]\ntimeout = '5s'\n[[capacity]]\nservice_time = '{service_time}'\n");
        check_timers(folder, &text, number)
    });
}

/// The timers of an architecture are those of its stores.
#[test]
fn every_derived_timer_of_an_architecture_is_named() {
    check_partial_law(0..8, |number, folder| {
        let (text, nodes) = Generated::new(number).text_and_nodes();
        check_timers(
            folder,
            &(text + &slow_links_and_crash(&mut Choices::new(number), &nodes)),
            number,
        )
    });
}

/// A run waits longer for the backlog of a queue that redelivers late.
#[test]
fn the_wait_for_the_backlog_of_an_architecture_is_named() {
    let text = "phases = { faults = '1s', quiet = '1s' }
        queue.events.redeliver_after = '15s'
        service.api = { calls = [{ publish = 'events' }], promises.no-missing-effects = true }
        service.indexer = { consumes = 'events', errors = '100%', calls = [{ write = 'search' }] }
        store.search = {}";
    let folder = tempfile::tempdir().unwrap();
    let results = Results::of(folder.path(), "case", text, 0).unwrap();
    results.ran.says("the wait for pending work to 45 s instead of 30 s");
}

fn slow_links_and_crash(choices: &mut Choices, nodes: &[String]) -> String {
    let latency = choices.one_of(&["2ms", "90ms", "300ms"]);
    let node = choices.one_of(nodes);
    format!(
        "[network]\npeer_latency = '{latency}'\n[phases]\nfaults = '8s'\nquiet = '4s'\n\
         [[fault]]\nkind = 'crash'\ntarget = '{node}'\nat = '1s'\nmin_effect = 0\n"
    )
}

fn check_timers(folder: &Path, text: &str, number: u64) -> Result<Coverage, String> {
    let names = Catalogue::builtin().names();
    let Some(results) = Results::of(folder, "case", text, number) else {
        return Ok(Coverage::Skipped);
    };
    let path = inside(folder, "laws/case.toml");
    let used =
        wrack_scenario::read(&path, &std::fs::read_to_string(&path).unwrap(), &names).unwrap();
    let out = inside(folder, "sweep");
    let swept =
        LazyCell::new(|| run(&["sweep", &path, "--seeds", "0..1", "--jobs", "1", "--out", &out]));
    let printed = results.ran.out.split_whitespace().collect::<Vec<_>>().join(" ");
    let report = results.report.replace("<code>", "`").replace("</code>", "`");
    let is_shown = |name: &str| printed.contains(name) && report.contains(name);

    for timer in changed_parameters(&used, text, &names) {
        let named = format!("{timer} to ");
        if !is_shown(&named) || !swept.err.contains(&named) {
            return Err(format!("{}: {timer} has changed, and is not named", used.design));
        }
    }
    for judgement in results.result["judgements"].as_array().unwrap() {
        let code = judgement["code"].as_str().unwrap();
        let usual = defaults(names.guarantee(code).unwrap().parameters);
        let default_ns = ["within", "bound"].into_iter().find_map(|key| usual.duration(key));
        let bound_ns = judgement["bound"].as_str().and_then(|text| duration::parse(text).ok());
        let name = wrack_plain_text::text::name_of(code);
        let is_stated = text.contains(&format!("{name} = "));
        let is_derived = !is_stated && default_ns.is_some() && bound_ns > default_ns;
        if is_derived && !is_shown(&format!("the {name} bound to ")) {
            return Err(format!("{}: the bound of {code} is {}", used.design, judgement["bound"]));
        }
    }
    Ok(Coverage::Tested)
}

/// What the output calls each parameter that the text does not state, and whose value is not its default.
fn changed_parameters(used: &Scenario, text: &str, names: &Names) -> Vec<String> {
    /// The design `failover` waits this long for a call, or for three round trips.
    const CALL_TIMEOUT_NS: u64 = 300 * MILLISECOND;
    let changed = |prefix: &str, design: &DesignInfo, values: &Settings| {
        let mut usual = defaults(design.parameters).0;
        usual.retain(|name, default| {
            values.0[name] != *default && !text.contains(&format!("\n{name} = "))
        });
        // A store chooses the data type of its CRDT, which is no timer.
        usual.remove("objects");
        Vec::from_iter(usual.keys().map(|name| format!("`{prefix}{name}`")))
    };
    let Some(architecture) = &used.architecture else {
        return changed("", names.design(&used.design).unwrap(), &used.parameters);
    };
    let mut timers = Vec::new();
    for (part, store) in architecture.stores() {
        timers.extend(changed(&format!("store.{}.", part.name), store.design, &store.settings));
        let runs_failover = store.can_undo_effects() && store.entries.len() > 1;
        if runs_failover && 3 * store.round_trip_ns > CALL_TIMEOUT_NS {
            timers.push("the timeout of calls between nodes".into());
        }
    }
    timers
}

/// A short outage of a node that is half busy delays events by about its length, and by the time to catch up.
///
/// This does not apply if the scenario states a timer, such as `redelivery`, which then decides the delay. Nor does it
/// apply to a partition of the outbox's broker, whose relays then wait for the raised timers that the output names.
#[test]
fn a_short_restart_costs_about_its_length() {
    check_partial_law(0..10, |number, folder| {
        let choices = &mut Choices::new(number);
        let is_outbox = number.is_multiple_of(2);
        let (design, workload) =
            if is_outbox { ("outbox", "append-set") } else { choices.one_of(WITH_QUEUES) };
        let (mut text, nodes) = design_and_load(design, "", workload, 10);
        let nodes = if is_outbox { &nodes[..4] } else { &nodes[..] };
        let busy = if is_outbox { choices.one_of(&nodes[1..3]) } else { choices.one_of(nodes) };
        let other = choices.one_of(nodes);
        let node = choices.one_of(&[&busy, &busy, &other]);
        // The other designs also spend work on their polls.
        let service_ms = if is_outbox { choices.one_of(&[20, 50]) } else { 5 };
        text += &format!("[[capacity]]\ntarget = '{busy}'\nservice_time = '{service_ms}ms'\n");
        let seconds = choices.one_of(&[1, 3]);
        let may_cut = design == "outbox" && *node == "consumer";
        let kind = choices.one_of(&["crash", "pause", if may_cut { "partition" } else { "crash" }]);
        check_lag(folder, &text, "", &Outage { kind, node, seconds }, number)
    });
}

/// The queues of the generated architectures state a `redeliver_after` that is as short as the timers of the designs.
#[test]
fn a_short_restart_in_an_architecture_costs_about_its_length() {
    check_partial_law(0..8, |number, folder| {
        let choices = &mut Choices::new(number);
        let case = Generated::such_that(number, |case| !case.queues.is_empty());
        let (text, nodes) = case.text_and_nodes();
        let queue = choices.one_of(&case.queues);
        let parts: &[&str] = if queue == "db" { &["db"] } else { &["events", "indexer", "search"] };
        let mut candidates = nodes;
        candidates.retain(|node| parts.iter().any(|part| node.starts_with(part)));
        let outage = Outage {
            kind: choices.one_of(&["crash", "pause", "partition"]),
            node: &choices.one_of(&candidates),
            seconds: choices.one_of(&[1, 3]),
        };
        check_lag(folder, &text, &format!("service = '{queue}'"), &outage, number)
    });
}

#[derive(Debug)]
struct Outage<'a> {
    kind: &'a str,
    node: &'a str,
    seconds: u64,
}

/// `queue` has the keys by which an SLO selects the queue.
fn check_lag(
    folder: &Path,
    text: &str,
    queue: &str,
    outage: &Outage<'_>,
    number: u64,
) -> Result<Coverage, String> {
    /// The longest default timer of these designs is a lease of two seconds.
    const TIMERS_NS: u64 = 3 * SECOND;
    let Outage { kind, node, seconds } = outage;
    let text = format!(
        "{text}[phases]\nfaults = '12s'\nquiet = '2s'\n\
         [[slo]]\nmetric = 'event-lag'\nquantile = 'p100'\nat_most = '1h'\n{queue}\n"
    );
    let fault = format!(
        "[[fault]]\nkind = '{kind}'\ntarget = '{node}'\nat = '3s'\nfor = '{seconds}s'\nmin_effect = 0\n"
    );
    let lag_ns = |name, text: &str| Results::of(folder, name, text, number)?.measured(0);
    let Some(calm_ns) = lag_ns("calm", &text) else { return Ok(Coverage::Skipped) };
    match lag_ns("case", &(text + &fault)) {
        Some(ns) if ns <= calm_ns + seconds * SECOND + TIMERS_NS => Ok(Coverage::Tested),
        ns => Err(format!("{outage:?} causes a lag of {ns:?} ns")),
    }
}
