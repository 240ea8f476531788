//! The general search of a design: a scenario that draws everything from what the design declares.

use std::collections::BTreeSet;

use wrack_guarantees::Code;
use wrack_history::catalogue::{
    Catalogue, DesignInfo, ParameterInfo, ParameterKind, WorkloadInfo, defaults,
};
use wrack_history::duration::{self, MILLISECOND};
use wrack_history::limit::{Circumstances, Part, of_clients, of_workload};
use wrack_history::load::{RetryPolicy, Workload};
use wrack_history::{Setting, Settings, SmolStr};

use crate::System;
use crate::checks::limit::limits;
use crate::fault_support::Searched;
use crate::scenario::{Load, Minimum, Patience, Scenario};
use crate::system::EXTERNAL_API;
use crate::system::own::OWN;
use crate::writer::{Remarks, write};

/// The family of general searches: that of `my-design` is the scenario `search/my-design`.
pub const SEARCH: &str = "search";

/// Clients of a load, and the number of keys that they share.
struct Clients {
    number: u32,
    timeout_ns: u64,
    /// Clients that wait longer.
    patient: u32,
    attempts: u32,
    keys: u32,
}

/// A few clients that try for long reach the states of retries. Many clients that soon ask another
/// node observe the answers of a node that the others have left behind, and patient ones beside them
/// still wait for that node. With many keys, some keep their value for long enough to become stale.
const CLIENTS: [Clients; 3] = [
    Clients { number: 5, timeout_ns: 500 * MILLISECOND, patient: 0, attempts: 5, keys: 3 },
    Clients { number: 20, timeout_ns: 200 * MILLISECOND, patient: 4, attempts: 3, keys: 3 },
    Clients { number: 10, timeout_ns: 500 * MILLISECOND, patient: 0, attempts: 3, keys: 20 },
];

/// The model of transfers between accounts. Many transfers with an unknown outcome are hard to
/// judge, because each of them changes two accounts.
const BANK: &str = "bank";

/// With what a seed draws, a guarantee may have nothing to judge.
const EXPECTED: &str = "expect = \"valid\"\nshare = \"90%\"\n";

/// The number of values of which all are drawn.
const FEW: i64 = 4;

/// The parameter of a guarantee that also judges what breaks long before clients notice.
const EARLY: &str = "early";

/// The weights from which the number of calls of a function is drawn.
const WEIGHTS: [u32; 2] = [1, 4];
const WEIGHTS_OF_READS: [u32; 3] = [1, 4, 16];

/// The general search of a design, as the text of a scenario file.
///
/// Errors: no workload fits the design, or one of its parameters has no default. In words.
pub fn search(design: &DesignInfo, catalogue: &Catalogue) -> Result<String, String> {
    // Clients of a register can do without cas.
    let is_served = |function: &&str| *function == "cas" || design.functions.contains(function);
    let fits = |info: &&&WorkloadInfo| info.functions.iter().all(is_served);
    let mut loads = Vec::new();
    for info in catalogue.workloads.iter().filter(fits) {
        let Some(parameters) = parameters_for(design, info.name) else { continue };
        let path = format!("{SEARCH}/{}", design.name);
        let read = crate::read(&path, &base(design, info.name, catalogue), catalogue);
        loads.push((read.map_err(|diagnostics| diagnostics.to_string())?, parameters));
    }
    let none = || format!("no workload calls only functions that `{}` serves", design.name);
    let mut scenario = loads.first().ok_or_else(none)?.0.clone();
    let with_clients = loads.iter().flat_map(|(scenario, parameters)| {
        let workload = catalogue.workload(&scenario.workload.name);
        let is_hard = workload.is_some_and(|info| info.model == BANK);
        let clients = if is_hard { &CLIENTS[..1] } else { &CLIENTS };
        clients.iter().map(move |clients| load(design, scenario, parameters, clients))
    });
    let mut drawn: Vec<Load> = with_clients.collect();
    let fixed = drawn.iter().flat_map(|load| load.parameters.0.keys().cloned());
    let fixed: Vec<SmolStr> = fixed.collect();
    let own = drawn.remove(0);
    scenario.parameters.0.extend(own.parameters.0);
    (scenario.workload, scenario.client, scenario.patience) =
        (own.workload, own.client, own.patience);
    scenario.beyond_model = false;
    let swarm = scenario.swarm.as_mut().expect("the text has a swarm");
    let parameters =
        design.parameters.iter().filter(|info| !fixed.iter().any(|one| one == info.name));
    swarm.parameters = parameters
        .filter_map(|info| Some((SmolStr::new_static(info.name), settings_to_draw(info)?)))
        .collect();
    swarm.mix = mix(loads.iter().flat_map(|(scenario, _)| &scenario.workload.mix));
    scenario.loads = drawn;
    // One run may show little, but a sweep makes thousands of them.
    scenario.minimum =
        Minimum { ok_operations: 20, reads: 0, overlapping_pairs: 0, ..scenario.minimum };
    Ok(write(&scenario, catalogue, &Remarks::default()))
}

/// The general search of a running system, as the text of a scenario file without it.
///
/// Errors: no workload fits its clients.
pub fn search_of_system(system: &System, catalogue: &Catalogue) -> Result<String, String> {
    let (name, functions) = (&system.name, system.functions());
    let served = |info: &WorkloadInfo| {
        info.functions
            .iter()
            .filter(|function| functions.iter().any(|one| one == *function))
            .count()
    };
    let fits = |info: &&&WorkloadInfo| {
        served(info) + usize::from(info.functions.contains(&"cas") && !system.has("cas"))
            == info.functions.len()
    };
    let workload =
        catalogue.workloads.iter().filter(fits).min_by_key(|info| std::cmp::Reverse(served(info)));
    let workload = workload
        .copied()
        .or_else(|| catalogue.workload(system.client.watched()?.1))
        .or((!system.client.own.is_empty() || system.has_only_tests()).then_some(&OWN))
        .ok_or_else(|| format!("no workload calls only functions that `{name}` serves"))?
        .name;
    let is_wanted =
        |fault: &&str| !Searched::IfTolerated.includes(fault) || system.tolerates(fault);
    // Among the actions of `http-failure` is that of this fault.
    let can_act = |fault: &&str| system.can_draw(fault) && *fault != EXTERNAL_API;
    let drawn = system.injected().into_iter().filter(is_wanted).filter(can_act);
    let drawn = drawn.filter(|fault| system.search.allows(fault));
    let tolerated = system.info().tolerates;
    let own = system.own_faults();
    let drawn = drawn
        .map(SmolStr::new_static)
        .chain(own.into_iter().filter(|name| system.why_not_drawn(name).is_none()));
    let drawn: Vec<_> =
        drawn.filter(|fault| tolerated.iter().any(|one| one.fault == *fault)).collect();
    let (draws, course) = match system.programs {
        Some(_) => ("faults", "[phases]\nfaults = \"8s\"\nquiet = \"16s\"\n[swarm]"),
        None => (
            "a theme with its faults, a length, a load",
            "[client]\ntimeout = \"1s\"\n[phases]\nfaults = \"32s\"\nquiet = \"16s\"\nfollow_recovery = true\n\
             [swarm]\nvary = \"100%\"",
        ),
    };
    let bounds =
        String::from_iter(system.search.guarantee_bounds_ns.iter().map(|(code, (key, ns))| {
            format!("[[guarantee]]\ncode = \"{code}\"\n{key} = \"{}\"\n", duration::format(*ns))
        }));
    Ok(format!(
        "title = \"General search of {name}\"\n\
         story = \"Each seed draws {draws}, and an order of the threads.\"\n\
         hypothesis = \"The system keeps its guarantees under all of these faults.\"\n\
         [workload]\nname = \"{workload}\"\nclients = {}\nrate = \"50/s\"\n\
         {course}\nfaults = {drawn:?}\nabsent = \"60%\"\ntimes = 2\n\
         [minimum]\nok_operations = 20\nreads = 0\noverlapping_pairs = 0\n{bounds}",
        (2 * system.client.to.len()).max(6),
    ))
}

/// The weights to draw from for each function that a workload calls.
fn mix<'a>(called: impl Iterator<Item = &'a (SmolStr, u32)>) -> Vec<(SmolStr, Vec<u32>)> {
    let called = called.filter(|(_, weight)| *weight > 0).map(|(function, _)| function);
    let weights = |function: &SmolStr| match function.as_str() {
        "read" => WEIGHTS_OF_READS.to_vec(),
        _ => WEIGHTS.to_vec(),
    };
    called.collect::<BTreeSet<_>>().into_iter().map(|one| (one.clone(), weights(one))).collect()
}

/// A scenario with this workload and defaults. No variant may show an anomaly. Limits of the design
/// are respected later, when the settings are known.
fn base(design: &DesignInfo, workload: &str, catalogue: &Catalogue) -> String {
    let name = design.name;
    let promises = |wanted: Code| design.guarantees.iter().any(|code| *code == wanted);
    let (faults, quiet) = match () {
        // A copy that is cut off for longer than the bound, by default 5 s, cannot keep it.
        () if promises(Code::Stale) => (4, 6),
        // Such a copy must refuse to answer, which shows only in a longer fault.
        () if promises(Code::Tier) || promises(Code::Authz) => (15, 4),
        () => (6, 4),
    };
    let variants = design.variants.iter();
    let variants = variants.map(|variant| format!("[variants.{}]\n{EXPECTED}", variant.name));
    let guarantees = design.guarantees.iter().filter_map(|code| catalogue.guarantee(code));
    let early = guarantees
        .filter(|info| info.parameters.iter().any(|parameter| parameter.name == EARLY))
        .map(|info| format!("[[guarantee]]\ncode = \"{}\"\n{EARLY} = true\n", info.code));
    format!(
        "title = \"General search of {name}\"\n\
         story = \"Each seed draws a workload with its clients, parameters of the design, and faults.\"\n\
         hypothesis = \"The design keeps its guarantees under all faults that it tolerates.\"\n\
         [design]\nname = \"{name}\"\n{}[workload]\nname = \"{workload}\"\nrate = \"60/s\"\n\
         [phases]\nfaults = \"{faults}s\"\nquiet = \"{quiet}s\"\nbeyond_model = true\n[swarm]\nabsent = \"30%\"\ntimes = 8\n\
         vary = \"20%\"\n{}",
        variants.collect::<String>(),
        early.collect::<String>()
    )
}

fn load(
    design: &DesignInfo,
    scenario: &Scenario,
    parameters: &Settings,
    clients: &Clients,
) -> Load {
    let (workload, client) = (scenario.workload.clone(), scenario.client.clone());
    let client =
        RetryPolicy { timeout_ns: clients.timeout_ns, attempts_max: clients.attempts, ..client };
    let circumstances = Circumstances {
        design: parameters,
        client: of_clients(&client),
        workload: of_workload(&workload.name),
        faults: Vec::new(),
    };
    let retries = |limit: &Vec<Part>| {
        limit.iter().any(|part| part.section == "client") && circumstances.are_beyond(limit)
    };
    let attempts_max =
        if limits(design).any(|limit| retries(&limit)) { 1 } else { clients.attempts };
    Load {
        sessions: None,
        load_shape: scenario.load_shape.clone(),
        hedge_after_ns: scenario.hedge_after_ns,
        parameters: parameters.clone(),
        workload: Workload { clients: clients.number, keys: clients.keys, ..workload },
        final_reads: scenario.final_reads,
        client: RetryPolicy { attempts_max, ..client },
        patience: Patience { clients: clients.patient, ..scenario.patience },
    }
}

/// The settings that the design needs for this workload, according to its limits; `None` if it does
/// not support the workload.
fn parameters_for(design: &DesignInfo, workload: &str) -> Option<Settings> {
    let is_about_both = |limit: &Vec<Part>| {
        limit.iter().all(|part| matches!(part.section, "design" | "workload"))
            && limit.iter().any(|part| part.section == "workload")
    };
    let limits: Vec<Vec<Part>> = limits(design).filter(is_about_both).collect();
    let is_named = |info: &&ParameterInfo| {
        let keys = limits.iter().flatten().filter(|part| part.section == "design");
        keys.filter_map(|part| part.key).any(|(key, _)| key == info.name)
    };
    let named: Vec<&ParameterInfo> = design.parameters.iter().filter(is_named).collect();
    let usual = defaults(design.parameters);
    let others = named.iter().flat_map(|info| {
        let choices = settings_to_draw(info).unwrap_or_default().into_iter();
        choices.map(|setting| usual.clone().with(info.name, setting))
    });
    let fits = |settings: &Settings| {
        let (workload, faults) = (of_workload(&workload.into()), Vec::new());
        let circumstances =
            Circumstances { design: settings, client: Settings::default(), workload, faults };
        !limits.iter().any(|limit| circumstances.are_beyond(limit))
    };
    let mut settings = std::iter::once(usual.clone()).chain(others).find(fits)?;
    settings.0.retain(|name, _| named.iter().any(|info| info.name == name));
    Some(settings)
}

/// The settings to draw for a parameter of a design or a workload: all choices or numbers if they are
/// few, or else the bounds and the middle of its range. `None` if it declares no range.
pub fn settings_to_draw(info: &ParameterInfo) -> Option<Vec<Setting>> {
    let steps = |(min, max): (i64, i64)| {
        if (0..FEW).contains(&(max - min)) {
            return (min..=max).collect();
        }
        // The middle between orders of magnitude; after 0, which often means never, a small one.
        let middle = if min == 0 { max / 8 } else { min.saturating_mul(max).isqrt() };
        let mut steps = vec![min, middle, max];
        steps.dedup();
        steps
    };
    let drawn = info.drawn.map(steps);
    Some(match info.kind {
        ParameterKind::Flag => vec![Setting::Flag(true), Setting::Flag(false)],
        ParameterKind::Choice(names) => {
            // The range of a choice is that of the positions in its list.
            let names = info
                .drawn
                .and_then(|(first, last)| names.get(first as usize..=last as usize))
                .unwrap_or(names);
            names.iter().map(|name| Setting::Choice(SmolStr::new_static(name))).collect()
        }
        ParameterKind::Integer { .. } => drawn?.into_iter().map(Setting::Integer).collect(),
        ParameterKind::Duration => {
            drawn?.into_iter().map(|ns| Setting::Duration(ns.unsigned_abs())).collect()
        }
        ParameterKind::PerMillion => {
            drawn?.into_iter().map(|share| Setting::PerMillion(share as u32)).collect()
        }
        _ => return None,
    })
}
