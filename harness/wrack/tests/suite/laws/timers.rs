//! Laws about the timers that Wrack derives.

use wrack::Catalogue;
use wrack::history::catalogue::defaults;
use wrack::history::duration::{self, SECOND};

use super::check_law;
use super::operated::{Choices, Results, WITH_QUEUES, design_and_load};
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
    let names = Catalogue::builtin().names();
    check_law(0..10, |number, folder| {
        let choices = &mut Choices::new(number);
        let (design, workload) = DESIGNS[number as usize % DESIGNS.len()];
        let (mut text, nodes) = design_and_load(design, "", workload, 10);
        let latency = choices.one_of(&["2ms", "90ms", "300ms"]);
        let service_time = choices.one_of(&["100us", "10ms"]);
        let node = choices.one_of(&nodes);
        text += &format!(
            "[network]\npeer_latency = '{latency}'\n[client]\ntimeout = '5s'\n\
             [[capacity]]\nservice_time = '{service_time}'\n[phases]\nfaults = '8s'\nquiet = '4s'\n\
             [[fault]]\nkind = 'crash'\ntarget = '{node}'\nat = '1s'\nmin_effect = 0\n"
        );
        let Some(results) = Results::of(folder, "case", &text, number) else { return Ok(()) };
        let path = inside(folder, "laws/case.toml");
        let used = wrack_scenario::read(&path, &std::fs::read_to_string(&path).unwrap(), &names);
        let out = inside(folder, "sweep");
        let swept = run(&["sweep", &path, "--seeds", "0..1", "--jobs", "1", "--out", &out]);
        let printed = results.ran.out.split_whitespace().collect::<Vec<_>>().join(" ");
        let report = results.report.replace("<code>", "`").replace("</code>", "`");
        let is_shown = |name: &str| printed.contains(name) && report.contains(name);

        let parameters = used.unwrap().parameters;
        for (name, default) in defaults(names.design(design).unwrap().parameters).0 {
            let named = format!("`{name}` to ");
            if parameters.0[&name] != default && !(is_shown(&named) && swept.err.contains(&named)) {
                return Err(format!("{design}: {name} is {}, and not named", parameters.0[&name]));
            }
        }
        for judgement in results.result["judgements"].as_array().unwrap() {
            let code = judgement["code"].as_str().unwrap();
            let usual = defaults(names.guarantee(code).unwrap().parameters);
            let default_ns = ["within", "bound"].into_iter().find_map(|key| usual.duration(key));
            let bound_ns = judgement["bound"].as_str().and_then(|text| duration::parse(text).ok());
            let named = format!("the {} bound to ", wrack_plain_text::text::name_of(code));
            if default_ns.is_some() && bound_ns > default_ns && !is_shown(&named) {
                return Err(format!("{design}: the bound of {code} is {}", judgement["bound"]));
            }
        }
        Ok(())
    });
}

/// A short outage of a node that is half busy delays events by about its length, and by the time to catch up.
///
/// This does not apply if the scenario states a timer, such as `redelivery`, which then decides the delay. Nor does it
/// apply to a partition of the outbox's broker, whose relays then wait for the raised timers that the output names.
#[test]
fn a_short_restart_costs_about_its_length() {
    /// The longest default timer of these designs is a lease of two seconds.
    const TIMERS_NS: u64 = 3 * SECOND;
    check_law(0..10, |number, folder| {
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
        text += &format!(
            "[[capacity]]\ntarget = '{busy}'\nservice_time = '{service_ms}ms'\n[phases]\nfaults = '12s'\nquiet = '2s'\n\
             [[slo]]\nmetric = 'event-lag'\nquantile = 'p100'\nat_most = '1h'\n"
        );
        let seconds = choices.one_of(&[1, 3]);
        let may_cut = design == "outbox" && *node == "consumer";
        let kind = choices.one_of(&["crash", "pause", if may_cut { "partition" } else { "crash" }]);
        let fault = format!(
            "[[fault]]\nkind = '{kind}'\ntarget = '{node}'\nat = '3s'\nfor = '{seconds}s'\nmin_effect = 0\n"
        );
        let lag_ns = |name, text: &str| Results::of(folder, name, text, number)?.measured(0);
        let Some(calm_ns) = lag_ns("calm", &text) else { return Ok(()) };
        match lag_ns("case", &(text + &fault)) {
            Some(ns) if ns <= calm_ns + seconds * SECOND + TIMERS_NS => Ok(()),
            ns => Err(format!(
                "{design}: a {kind} of {node} for {seconds} s causes a lag of {ns:?} ns"
            )),
        }
    });
}
