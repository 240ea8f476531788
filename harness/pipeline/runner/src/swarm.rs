//! Swarms: the scenario that a seed draws, and what the runs of many seeds reached.

pub(crate) mod limits;
mod load;
mod operators;
mod order;
mod outages;
mod stalls;
mod systems;
mod vary;

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wrack_history::catalogue::DesignInfo;
use wrack_history::fault::ResolvedFault;
use wrack_history::outage_matrix::OutageCase;
use wrack_history::{
    Branch, Fact, FaultKind, Run, ScenarioKind, ScheduledFault, SmolStr, Swarm, When,
};
use wrack_nemesis::swarm::{Conditions, Theme, stream};
use wrack_scenario::{Load, Scenario, System};

use crate::catalogue::DesignEntry;
use crate::judge::applies;

use load::SeedTheme;
use order::{ThemeOrder, Turn};
use outages::OutagePlan;
pub use outages::tried_outages;
pub use vary::limits_exceeded;

/// The number of occurrences of a fault that are reserved for each branch of a run.
const OCCURRENCES: u32 = 1_000;

/// The scenario for this seed: the draws of a swarm replace the swarm. Where the run branches, the
/// seed of the branch draws new faults for the time that is left. A regression becomes the variation that it names.
pub fn draw<'a>(scenario: &'a Scenario, entry: &DesignEntry, seed: u64) -> Cow<'a, Scenario> {
    let design = entry.info;
    let Some(swarm) = &scenario.swarm else {
        let (mut drawn, share) =
            (crate::variation::apply(scenario), stalls::share(scenario, None, seed));
        if drawn.stalls_per_million != share {
            drawn.to_mut().stalls_per_million = share;
        }
        return drawn;
    };
    let mut drawn = Scenario {
        swarm: None,
        loads: Vec::new(),
        vary_per_million: 0,
        is_drawn: true,
        ..scenario.clone()
    };
    let one_of = |name: &str, kind: &str| stream(seed, &format!("{kind} {name}"), 0);
    for (name, settings) in &swarm.parameters {
        if let Some(setting) = one_of(name, "parameter").pick(settings) {
            drawn.parameters.0.insert(name.clone(), setting.clone());
        }
    }
    // The first choice is the scenario's own load.
    let loads: Vec<Option<&Load>> =
        std::iter::once(None).chain(scenario.loads.iter().map(Some)).collect();
    if let Some(Some(load)) = one_of("", "load").pick(&loads) {
        drawn.parameters.0.extend(load.parameters.0.clone());
        drawn.workload = load.workload.clone();
        drawn.load_shape = load.load_shape.clone();
        drawn.final_reads = load.final_reads;
        drawn.sessions = load.sessions;
        drawn.client = load.client.clone();
        drawn.patience = load.patience;
        drawn.hedge_after_ns = load.hedge_after_ns;
    }
    // Without its swarm, the scenario would not look like a search.
    if !drawn.needs_sessions() {
        drawn.sessions.get_or_insert(1);
    }
    if !scenario.loads.is_empty() {
        // Not every workload concerns all guarantees of the design that have settings here.
        let is_idle = |code: &str| {
            design.guarantees.contains(&code)
                && entry.own.guarantee(code).is_some_and(|one| !applies(one, &drawn, entry))
        };
        drawn.guarantees =
            scenario.guarantees.iter().filter(|one| !is_idle(&one.code)).cloned().collect();
    }
    if !entry.abilities.is_black_box && scenario.architecture.is_none() {
        drawn.nodes = (design.nodes)(&drawn.parameters);
    }
    for (function, weights) in &swarm.mix {
        let weight = one_of(function, "mix").pick(weights).copied();
        let place = drawn.workload.mix.iter_mut().find(|(name, _)| name == function);
        if let (Some(weight), Some((_, place))) = (weight, place) {
            *place = weight;
        }
    }
    let system = scenario.system().filter(|system| system.programs.is_none());
    let (mut swarm, mut theme) = (Cow::Borrowed(swarm), None);
    let order = system.map(|system| ThemeOrder::new(&drawn, system, &swarm));
    let mut outage = None;
    if one_of("", "vary").chance(scenario.vary_per_million) {
        drawn.vary_per_million = 1_000_000;
        if let Some((system, order)) = system.zip(order.as_ref()) {
            let seed_theme = order.theme(seed);
            if seed_theme.theme == Theme::Outage {
                outage = Some(order.plan.outage(seed_theme.turn.planned_step(), seed));
            }
            theme = Some(seed_theme);
            swarm = Cow::Owned(load::draw(&mut drawn, (&swarm, system), entry, (seed, seed_theme)));
        } else {
            vary::vary(&mut drawn, entry, seed);
        }
    }
    if !scenario.regions.is_empty() {
        // The regions have placed exactly these clients, so `vary` leaves their number alone. The reader has checked the loads.
        drawn.workload.clients = scenario.workload.clients;
    }
    let (actions, turn) = match (system.zip(order), theme) {
        (
            Some((system, order)),
            Some(SeedTheme { theme: Theme::Operators, turn: Turn::Cycle(position), .. }),
        ) => operators::draw(&mut drawn, (&swarm, system), &order.cycle, position, seed),
        _ => (Vec::new(), theme.map_or(0, |one| one.cycles)),
    };
    if actions.first().is_some_and(|action| action.has_many_restarts(turn)) {
        operators::stretch(&mut drawn, scenario.phases.faults_ns);
    }
    let nodes = system.map_or_else(|| drawn.nodes.clone(), |system| system.first_members());
    drawn.stalls_per_million = stalls::share(scenario, theme.map(|one| one.theme), seed);
    let mut begins = vec![Branch { at_ns: 0, seed }];
    begins.extend(&scenario.branches);
    for (number, branch) in (0..).zip(begins) {
        // What was to begin later is replaced. A fault that waits for a fact may have begun.
        let own = scenario.faults.len();
        let faults = std::mem::take(&mut drawn.faults).into_iter().enumerate();
        let stays = |(place, fault): &(usize, ScheduledFault)| {
            *place < own || !matches!(fault.when, When::At(ns) if ns >= branch.at_ns)
        };
        drawn.faults = faults.filter(stays).map(|(_, fault)| fault).collect();
        let conditions = Conditions {
            design,
            parameters: &drawn.parameters,
            workload: &drawn.workload,
            client: &drawn.client,
            fixed: &drawn.faults,
            nodes: &nodes,
            has_programs: system.is_some(),
            theme: theme.map(|one| (one.theme, turn)),
            actions: &actions,
            outage: outage.as_ref(),
            from_ns: branch.at_ns,
            faults_ns: drawn.phases.faults_ns,
            seed: branch.seed,
        };
        let mut faults = wrack_nemesis::swarm::draw(&swarm, &conditions);
        faults.iter_mut().for_each(|fault| fault.occurrence = number * OCCURRENCES);
        if let Some(system) = system {
            systems::aim(&mut faults, system, seed);
        }
        drawn.faults.extend(faults);
    }
    if let Some((system, theme)) = system.zip(theme)
        && scenario.faults.is_empty()
        && scenario.operations.is_none()
    {
        let mut last =
            Vec::from_iter(load::last_restart(&mut drawn, &swarm, design, (seed, theme)));
        systems::aim(&mut last, system, seed);
        drawn.faults.extend(last);
    }
    Cow::Owned(drawn)
}

/// The system and the swarm of a scenario whose seeds have themes.
fn themed_system(scenario: &Scenario) -> Option<(&System, &Swarm)> {
    let system = scenario.system().filter(|system| system.programs.is_none());
    system.zip(scenario.swarm.as_ref()).filter(|_| scenario.vary_per_million > 0)
}

/// The themes of the first seeds, until every theme and every planned outage has had its turn. Empty unless the scenario
/// varies the runs of a system.
pub fn themes(scenario: &Scenario) -> Vec<&'static str> {
    let Some((system, swarm)) = themed_system(scenario) else { return Vec::new() };
    let order = ThemeOrder::new(scenario, system, swarm);
    (0..order.first_round())
        .map(|seed| order.theme(seed).theme.name(system.tells_leader()))
        .collect()
}

/// Whether this seed of a search is meant to inject faults. Some seeds of a system look for races instead.
pub fn intends_faults(scenario: &Scenario, seed: u64) -> bool {
    if scenario.architecture.is_some() {
        return scenario.swarm.as_ref().is_some_and(|swarm| !swarm.faults.is_empty());
    }
    let Some((system, swarm)) = themed_system(scenario) else { return false };
    let mut kinds = swarm.faults.iter().chain(system.search.faults.iter().flatten());
    let theme = ThemeOrder::new(scenario, system, swarm).theme(seed).theme;
    kinds.any(|kind| *kind != FaultKind::Failpoint && system.search.allows(kind))
        && !theme.looks_for_races()
}

/// What the runs of a group can reach, and what they must reach.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// Situations that the design declares.
    pub situations: BTreeSet<SmolStr>,
    /// Cells: each kind of fault on a node of each role, alone and combined with others.
    pub cells: BTreeSet<SmolStr>,
    /// Situations that at least one seed must reach.
    pub situations_required: BTreeSet<SmolStr>,
    /// Kinds of faults that must have an effect in at least one seed.
    pub faults_required: BTreeSet<SmolStr>,
    /// The outages that the search of a system plans to try.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outages: Vec<OutageCase>,
}

impl Coverage {
    pub fn new(scenario: &Scenario, design: &DesignInfo) -> Self {
        let situations = design.situations.iter().map(|one| SmolStr::new_static(one.name));
        let drawn = scenario.swarm.as_ref();
        // A general search also draws kinds that a design tolerates because it never notices them.
        let is_general = scenario.kind == ScenarioKind::Search
            || scenario.architecture.is_some() && scenario.is_default("swarm.faults");
        let faults = drawn.map(|swarm| swarm.faults.as_slice()).unwrap_or_default();
        let cells = faults.iter().flat_map(|kind| {
            let roles = design.roles.iter().flat_map(|role| [(*role, false), (*role, true)]);
            roles.map(move |(role, beside)| cell(kind, role, beside))
        });
        let plan = themed_system(scenario).map(|(system, swarm)| OutagePlan::new(system, swarm));
        Self {
            outages: plan.map(|plan| plan.cases()).unwrap_or_default(),
            situations: situations.collect(),
            cells: cells.collect(),
            situations_required: drawn.iter().flat_map(|swarm| swarm.reach.clone()).collect(),
            faults_required: if is_general {
                BTreeSet::new()
            } else {
                faults.iter().cloned().collect()
            },
        }
    }
}

fn cell(kind: &str, role: &str, beside: bool) -> SmolStr {
    let where_to = if beside { "beside other faults" } else { "alone" };
    format!("{kind} on {role} {where_to}").into()
}

/// The kind of fault of a cell, whose name is a key in stored sweeps. The name of a user's fault can contain spaces.
pub fn kind_of(cell: &str) -> &str {
    cell.rsplit_once(" on ").map_or(cell, |(kind, _)| kind)
}

/// The cells that a run reached: faults with an effect, the role of each affected node at the
/// injection, and whether another fault was active.
pub fn cells(run: &Run) -> BTreeSet<SmolStr> {
    let effective = run.faults.iter().filter(|fault| fault.effect > 0);
    effective
        .flat_map(|fault| {
            let beside = run.faults.iter().any(|other| is_beside(fault, other));
            let mut roles: Vec<&str> =
                fault.nodes.iter().map(|name| role(run, name, fault.injected_ns)).collect();
            if roles.is_empty() {
                roles.push("all nodes");
            }
            roles.into_iter().map(move |role| cell(&fault.kind, role, beside))
        })
        .collect()
}

/// Whether the other fault is active when the first one is injected.
fn is_beside(fault: &ResolvedFault, other: &ResolvedFault) -> bool {
    let (Some(at), Some(began)) = (fault.injected_ns, other.injected_ns) else {
        return false;
    };
    let same = (fault.id, fault.occurrence) == (other.id, other.occurrence);
    !same && began <= at && other.healed_ns.is_none_or(|healed| at < healed)
}

/// The last role that a node reported; `node` if it reported none, `client` for a client.
fn role<'a>(run: &'a Run, name: &str, at_ns: Option<u64>) -> &'a str {
    let Some(node) = run.nodes.iter().position(|other| other == name) else {
        return "node";
    };
    if node >= run.nodes.len() - run.clients as usize {
        return "client";
    }
    let before = run.facts.iter().take_while(|record| Some(record.ns) <= at_ns);
    let roles = before.filter(|record| usize::from(record.node) == node);
    let role = roles.filter_map(|record| match &record.fact {
        Fact::Role { role, .. } => Some(role.as_str()),
        _ => None,
    });
    role.last().unwrap_or("node")
}
