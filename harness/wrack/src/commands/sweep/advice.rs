//! What a general search tried, what it never reached, and what would make it stronger.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use wrack_history::catalogue::{DesignInfo, ParameterKind};
use wrack_history::setting::percent;
use wrack_history::words::short_list;
use wrack_runner::Case;
use wrack_runner::swarm::themes;
use wrack_runs::tally::GroupReport;
use wrack_store::sweep::SweptSystem;

/// Names in a list are cut off after this number.
const NAMES_MAX: usize = 8;

/// Describes a general search in a few lines, unless it was stopped before its first result.
pub fn advice(case: Case<'_>, group: &GroupReport) -> String {
    let (scenario, design) = (case.scenario, case.design.info);
    let has_run = group.summary.seeds > 0;
    let Some(swarm) = scenario.swarm.as_ref().filter(|_| has_run) else { return String::new() };
    let loads = || scenario.loads.iter().map(|load| &load.workload).chain([&scenario.workload]);
    let workloads: BTreeSet<&str> = loads().map(|workload| workload.name.as_str()).collect();
    let clients: BTreeSet<u32> = loads().map(|workload| workload.clients).collect();
    let clients: Vec<String> = clients.iter().map(u32::to_string).collect();
    let parameters = swarm.parameters.iter().map(|(name, _)| name.as_str());
    let faults = list("faults", group.effective.iter().map(|kind| kind.as_str()));
    let themes = themes(scenario);
    let mut text = if themes.is_empty() {
        let parameters = list("parameters", parameters);
        let (workloads, clients) = (named(workloads), clients.join(", "));
        format!("  tried: {workloads} with {clients} clients; {faults}; {parameters}\n")
    } else {
        let load = if scenario.system().is_some_and(|system| system.has_only_tests()) {
            "the system's tests".into()
        } else {
            format!("{} with randomised loads", named(workloads))
        };
        format!("  tried: {load}; {faults}\n")
    };
    if let Some(system) = SweptSystem::of(scenario) {
        if !themes.is_empty() && system.too_few_seeds(group.summary.seeds).is_none() {
            let _ = writeln!(text, "  themes: {}", distinct(&themes).join(", "));
        }
        text.extend(system.caveats(group.summary.seeds));
    }
    if scenario.vary_per_million > 0 && themes.is_empty() {
        let share = percent(scenario.vary_per_million);
        let _ = writeln!(
            text,
            "  varied the client, workload, network and disk settings in {share} of the seeds"
        );
    }
    let situations = group.sometimes.iter().filter(|(_, seeds)| **seeds == 0);
    let missed: Vec<String> = situations.map(|(name, _)| format!("\"{name}\"")).collect();
    let never_injected = swarm.faults.iter().filter(|kind| !group.has_injected(kind));
    let useless = group.ineffective.iter().chain(never_injected).map(|kind| kind.as_str());
    let missed = missed.iter().map(String::as_str).chain(useless);
    let _ = writeln!(text, "  never reached or without effect: {}", named(missed));
    let hints = if case.design.is_service {
        let roles = "roles such as leader: `Service::role`, with `roles` in its `INFO`";
        let may_have_leader = design.roles.is_empty() && scenario.nodes.len() > 1;
        let hints = [(design.tolerates.is_empty(), TOLERATES), (may_have_leader, roles)];
        hints.into_iter().filter(|(applies, _)| *applies).map(|(_, hint)| hint.into()).collect()
    } else {
        hints(design, swarm.parameters.iter().map(|(name, _)| name.as_str()).collect())
    };
    if !hints.is_empty() && !case.design.abilities.is_black_box {
        text += "  the search becomes stronger if the design declares more:\n";
        hints.iter().for_each(|hint| text += &format!("    {hint}\n"));
    }
    text
}

fn distinct<'a>(names: &[&'a str]) -> Vec<&'a str> {
    let mut seen = BTreeSet::new();
    names.iter().copied().filter(|name| seen.insert(*name)).collect()
}

const TOLERATES: &str = "faults that it tolerates: `tolerates`; others are not injected";

/// What the design could declare.
fn hints(design: &DesignInfo, drawn: BTreeSet<&str>) -> Vec<String> {
    let has_range = |kind| matches!(kind, ParameterKind::Integer { .. } | ParameterKind::Duration);
    let fixed = design.parameters.iter().filter(|info| has_range(info.kind));
    let fixed: Vec<&str> =
        fixed.map(|info| info.name).filter(|name| !drawn.contains(name)).collect();
    let ranges = format!("ranges for {}: `drawn_from(min, max)`", named(fixed.iter().copied()));
    [
        (!fixed.is_empty(), ranges.as_str()),
        (design.tolerates.is_empty(), TOLERATES),
        (design.failpoints.is_empty(), "failpoints between two steps: `cx.failpoint(\"name\")`"),
        (design.roles.is_empty(), "roles such as leader: `cx.note(Fact::Role { … })`"),
        (design.situations.is_empty(), "situations worth reaching: `cx.sometimes(\"name\")`"),
    ]
    .into_iter()
    .filter(|(applies, _)| *applies)
    .map(|(_, hint)| hint.to_owned())
    .collect()
}

/// `the faults crash, loss`, or `no faults`.
fn list<'a>(what: &str, names: impl IntoIterator<Item = &'a str>) -> String {
    let names: Vec<&str> = names.into_iter().collect();
    match names.is_empty() {
        true => format!("no {what}"),
        false => format!("the {what} {}", named(names)),
    }
}

fn named<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let names: Vec<&str> = names.into_iter().collect();
    if names.is_empty() { "nothing".into() } else { short_list(names, NAMES_MAX) }
}
