//! Turns the text of a file into a [`Scenario`], or reports everything that is wrong with it.

use std::sync::Arc;

use toml::de::DeTable;
use wrack_history::condition::Condition;
use wrack_history::{Catalogue, ScenarioKind, ScheduledFault};

use crate::checks;
use crate::checks::limit::{Declared, DeclaredLoad};
use crate::checks::topology::Topology;
use crate::diagnostic::Diagnostics;
use crate::fields::Fields;
use crate::findings::Findings;
use crate::imports::shared::Shared;
use crate::imports::{self, reference};
use crate::overrides::{self, Override, with_overrides};
use crate::parse_error::ParseError;
use crate::scenario::{Load, Scenario};
use crate::scope::Scope;
use crate::secret::{Redacted, Secrets, copies, redact};
use crate::sections::fault::Draft;
use crate::sections::{
    action, alert, architecture, capacity, client, comparison, design, environment, fault,
    guarantee, heading, misses, phases, region, regression, route, slo, swarm, system, variants,
    workload,
};
use crate::slo::Alerting;
use crate::system::{System, Time};
use crate::{actions, openslo, syntax};

/// Reads the scenario file `text` at `path`, and checks it against `catalogue`.
///
/// Errors: all mistakes of the file. Checks that depend on a wrong value are skipped.
pub fn read(path: &str, text: &str, catalogue: &Catalogue) -> Result<Scenario, Diagnostics> {
    read_for(path, text, catalogue, Given::default())
}

/// What a command line or a result says about the system of a scenario.
#[derive(Clone, Copy, Debug, Default)]
pub struct Given<'a> {
    /// The system in the place of the design.
    pub system: Option<&'a System>,
    /// The time of a `[system]` inside the scenario, in the place of its own.
    pub time: Option<Time>,
    /// Whether the text comes from a result.
    pub is_stored: bool,
}

/// Reads a scenario that will be run on the given system. One that does not fit its design, or has none, is checked against
/// the system.
///
/// Errors: all mistakes of the file.
pub fn read_for(
    path: &str,
    text: &str,
    catalogue: &Catalogue,
    given: Given<'_>,
) -> Result<Scenario, Diagnostics> {
    let scenario = read_chosen(path, text, catalogue, given)?;
    // Overrides and a given system need to fit only the alternative that runs.
    if scenario.overrides.is_empty() && given.system.is_none() {
        for alternative in &scenario.alternatives {
            let text = with_overrides(text, &[Override::alternative(&alternative.name)]);
            // The command reads the system file of an alternative only when it runs that alternative.
            if overrides::overrides_of_system(&text).iter().any(|one| one.system_file().is_some()) {
                continue;
            }
            let help = format!("this concerns the alternative `{}`", alternative.name);
            read_chosen(path, &text, catalogue, given).map_err(|all| all.with_help(&help))?;
        }
    }
    Ok(scenario)
}

/// Reads a scenario without checking the alternatives that it does not choose.
fn read_chosen(
    path: &str,
    text: &str,
    catalogue: &Catalogue,
    given: Given<'_>,
) -> Result<Scenario, Diagnostics> {
    let read_with = |system| {
        let read =
            |root: Fields| sections(root, Scope::new(catalogue), path, Given { system, ..given });
        read_overridden(path, text, given.system.is_some(), read)
    };
    let File { content: mut scenario, source, secrets, defaults } = match read_with(None) {
        Err(_) if given.system.is_some() => read_with(given.system)?,
        Ok(file) if given.system.is_some() && needs_the_simulator(&file.content) => {
            read_with(given.system)?
        }
        alone => alone?,
    };
    if let Some(subject) = scenario.subject.as_mut().and_then(Arc::get_mut) {
        subject.system.secrets = secrets.with_names_of(&subject.system.secrets);
    }
    scenario.defaults = defaults;
    if source.contains("[[set]]") {
        scenario.overrides = overrides::listed(&copies::omit(&source));
    }
    scenario.stretch_defaults();
    scenario.stretch_defaults_of_stores();
    if scenario.pins_a_bug() {
        scenario.kind = ScenarioKind::Regression;
    }
    let hash = hash_of(&source);
    Ok(Scenario { name: name_of(path), path: path.into(), hash, source, ..scenario })
}

/// Whether a scenario has parts that no system can take over, so that reading it for one reports them.
fn needs_the_simulator(scenario: &Scenario) -> bool {
    scenario.architecture.is_some()
        || scenario.faults.iter().any(|entry| entry.when.condition().is_some())
}

/// The hash of a scenario's text. It omits the names of imported SLOs, as the hashes in stored baselines and results do.
pub(crate) fn hash_of(source: &str) -> String {
    let lines =
        source.split_inclusive('\n').filter(|line| !line.starts_with("imported = { name = "));
    blake3::hash(String::from_iter(lines).as_bytes()).to_hex()[..16].into()
}

/// A file without mistakes.
pub(crate) struct File<T> {
    pub content: T,
    /// Its text, with placeholders for its secrets.
    pub source: String,
    pub secrets: Secrets,
    /// Defaults that were filled in: the path of the key, and the value as text.
    pub defaults: Vec<(String, String)>,
}

/// Reads a file that can contain secrets. `read` gets its top level.
///
/// Errors: all mistakes of the file.
pub(crate) fn read_file<T>(
    path: &str,
    text: &str,
    read: impl FnOnce(Fields) -> Option<T>,
) -> Result<File<T>, Diagnostics> {
    read_changed(path, text, |_, _| (), read)
}

/// Like [`read_file`], after the [overrides](overrides::apply::all) of the file.
pub(crate) fn read_overridden<T>(
    path: &str,
    text: &str,
    is_system_given: bool,
    read: impl FnOnce(Fields) -> Option<T>,
) -> Result<File<T>, Diagnostics> {
    read_changed(
        path,
        text,
        |root, findings| overrides::apply::all(root, is_system_given, findings),
        read,
    )
}

fn read_changed<T>(
    path: &str,
    text: &str,
    change: impl FnOnce(&mut DeTable<'_>, &Findings),
    read: impl FnOnce(Fields) -> Option<T>,
) -> Result<File<T>, Diagnostics> {
    let restored = copies::restore(path.as_ref(), text);
    let Redacted { text: source, secrets, mistakes } = redact(restored.as_deref().unwrap_or(text));
    let findings = Findings::default();
    findings.report_all(mistakes);
    let (document, mut syntax) = syntax::parse(&source);
    let shared = Shared::of(document.get_ref(), source.len(), &findings);
    // From here on, the document also borrows from the shared file.
    let mut document = document;
    if let Some(shared) = &shared {
        syntax.extend(shared.merge_into(document.get_mut(), &findings));
    }
    change(document.get_mut(), &findings);
    let replaced = reference::replace_all(document.get_mut(), shared.as_ref(), &findings);
    let content = read(Fields::root(&findings, &document));
    let others = findings.of_others.take();
    let (meaning, defaults) = findings.into_parts();
    let mut mistakes = syntax.join(meaning);
    match content {
        Some(content) if mistakes.is_empty() => Ok(File { content, source, secrets, defaults }),
        _ => {
            let redactor = secrets.redactor();
            for mistake in &mut mistakes {
                let origins = replaced.iter().filter(|value| value.span == mistake.span);
                mistake.help.extend(origins.map(|value| value.help.clone()));
                for text in mistake.help.iter_mut().chain([&mut mistake.title, &mut mistake.label])
                {
                    *text = redactor.mask_known(text);
                }
            }
            let masked = redactor.mask_in_place(&source);
            Err(Diagnostics::with_shared(path, &masked, shared.as_ref(), mistakes).behind(others))
        }
    }
}

/// Reads every section; `None` if the workload is missing or wrong.
///
/// Sections are read in the order of their dependencies: `phases` sets whether faults may exceed
/// the failure model, guarantees determine which anomalies a variant can expect, and the workload
/// sets how many clients a fault can name.
fn sections(mut root: Fields, mut scope: Scope, path: &str, given: Given<'_>) -> Option<Scenario> {
    // The shared file has been merged into the document by now.
    root.get(imports::ARCHITECTURE.name);
    scope.has_architecture = architecture::is_present(&mut root);
    let heading = heading::read(&mut root, scope.has_architecture.then(|| name_of(path)));
    // Only the files that Wrack writes state a revision.
    let has_revision = root.get(heading::REVISION.name).is_some();
    root.findings.is_stored.set(given.is_stored || has_revision);
    scope.regions = region::outline(&mut root);
    let (design, system) = match (root.get(system::SECTION.name), given.system) {
        _ if scope.has_architecture => {
            if given.system.is_some() {
                let title = "a scenario with an architecture cannot run on a system";
                let span = root.place_of(architecture::SERVICE.name);
                root.report(ParseError::new(span, title, "is simulated").help("omit --system"));
            }
            (architecture::read(&mut root, &mut scope), None)
        }
        (_, Some(given)) => {
            let is_for_systems = root.get(design::SECTION.name).is_none()
                && misses::item(&mut root, "reference").is_some();
            if !is_for_systems {
                root.forget(&[design::SECTION.name, variants::SECTION.name]);
            }
            system::enter(given.clone(), &mut root, &mut scope)
        }
        (Some(_), None) => system::in_place(&mut root, &mut scope, path, given.time),
        (None, None) => (design::read(&mut root, &mut scope), None),
    };
    let phases = phases::read(&mut root, &mut scope);
    let (mut guarantees, codes) = guarantee::read(&mut root, &mut scope);
    let mut variants = variants::read(&mut root, &design.parameters, &mut scope);
    let (environment, disk_model) = environment::read(&mut root, &scope);
    let load = workload::read(&mut root, &mut scope);
    let regions_sharing_clients = region::read(&mut root, &mut scope);
    let routes = route::read(&mut root, &scope);
    let capacities = capacity::read(&mut root, &mut scope);
    let client = client::read(&mut root, &scope);
    let mut drafts = fault::read(&mut root, &scope);
    let faults: Vec<ScheduledFault> = drafts.iter().map(|draft| draft.scheduled.clone()).collect();
    let baseline = action::settings::Baseline {
        parameters: &design.parameters,
        client: &client.policy,
        faults: faults.iter().map(|entry| &entry.fault).collect(),
        fixed_rate: load.as_ref().and_then(|load| {
            let has_rate_changes = !load.load_shape.rate_changes.is_empty();
            actions::fixed_rate(load.operations.is_some(), has_rate_changes, load.workload.pace)
        }),
    };
    let has_alerts = root.get(alert::SECTION.name).is_some();
    let context =
        action::Context { baseline, capacities: &capacities, faults: &drafts, has_alerts };
    let actions = action::read(&mut root, &context, &scope);
    let stops = Vec::from_iter(actions.iter().filter_map(|draft| action::as_fault(draft, &scope)));
    judge_faults(&drafts, &stops, &root, &scope);
    drafts.extend(stops);
    let topology = Topology { parameters: &design.parameters, capacities: &capacities };
    let swarm::SwarmSection { swarm, loads, vary_per_million } =
        swarm::read(&mut root, &faults, &topology, &scope);
    let own = DeclaredLoad { client: &client, parameters: None };
    let others = loads.iter();
    let others = others
        .map(|load| DeclaredLoad { client: &load.client, parameters: Some(&load.parameters) });
    let declared = Declared {
        design: &design,
        loads: std::iter::once(own).chain(others).collect(),
        faults: &drafts,
        swarm: swarm.as_ref(),
    };
    checks::limit::judge(&declared, &scope, root.findings);
    let waits_for_alert = actions
        .iter()
        .any(|draft| matches!(draft.scheduled.when.condition(), Some(Condition::Alert(_))));
    let rate_before =
        load.as_ref().filter(|_| waits_for_alert).map(|load| load.workload.rate_per_kilosecond);
    let alert = alert::read(&mut root, &scope).map(|alert| Alerting { rate_before, ..alert });
    let slos = slo::read(&mut root, &scope, &faults, alert);
    misses::read(&mut root, &mut variants, &slos);
    let chosen_variant = variants::choose(&mut root, &mut variants, &scope);
    let alternatives = comparison::read(&mut root);
    openslo::report_not_imported(&mut root);
    let regression = regression::read(&mut root, &scope);
    let minimum = environment::read_minimum(&mut root, &scope);
    let budget = environment::read_budget(&mut root, &scope);
    let (findings, size_span) =
        (root.findings, phases.longer.unwrap_or_else(|| root.place_of(workload::SECTION.name)));
    let workload_span = root.place_of(workload::SECTION.name);
    root.finish();
    let mut load = load?;
    findings.report_all(checks::clients::hedge(&client, &load.workload, &scope));
    for drawn in &loads {
        findings.report_all(checks::clients::hedge(&drawn.client, &drawn.section.workload, &scope));
    }
    findings
        .report_all(drafts.iter().filter_map(|draft| checks::clients::dead_host(draft, &scope)));
    if let Some(programs) = system.as_ref().and_then(|subject| subject.system.programs.as_ref()) {
        programs.adapt(&mut load.workload, &mut guarantees);
    }
    let mut scenario = Scenario {
        name: String::new(),
        path: String::new(),
        kind: ScenarioKind::File,
        hash: String::new(),
        source: String::new(),
        imported_values: Vec::new(),
        defaults: Vec::new(),
        title: heading.title,
        story: heading.story,
        hypothesis: heading.hypothesis,
        owner: heading.owner,
        tier: heading.tier,
        seed: heading.seed.as_ref().map(|seed| seed.first),
        revision: heading.revision,
        regression,
        notices: Vec::new(),
        branches: heading.seed.map(|seed| seed.branches).unwrap_or_default(),
        design: design.name,
        subject: system.map(Arc::new),
        architecture: scope.architecture.clone(),
        parameters: design.parameters,
        nodes: scope.nodes.clone().unwrap_or_default(),
        variants,
        chosen_variant,
        alternatives,
        overrides: Vec::new(),
        environment,
        disk_model,
        regions: scope.regions.clone(),
        routes,
        regions_sharing_clients,
        capacities,
        workload: load.workload,
        load_shape: load.load_shape,
        operations: load.operations,
        final_reads: load.final_reads,
        sessions: load.sessions,
        client: client.policy,
        patience: client.patience,
        hedge_after_ns: client.hedge_after_ns,
        faults: faults
            .into_iter()
            .chain(actions.into_iter().map(|draft| draft.scheduled))
            .collect(),
        swarm,
        is_drawn: false,
        loads: loads.into_iter().map(Load::from).collect(),
        vary_per_million,
        phases: phases.lengths,
        follows_recovery: phases.follows_recovery,
        stalls_per_million: phases.stalls_per_million,
        stays_down: phases.stays_down,
        beyond_model: scope.beyond_model,
        guarantees,
        slos,
        alert,
        minimum,
        budget,
    };
    if let Some(revision) = scenario.revision {
        scenario.migrate_from(revision);
    }
    findings.report_all(checks::size::judge(&scenario, size_span));
    findings.report_all(checks::guarantee::judge(&scenario, &scope, &codes, workload_span));
    Some(scenario)
}

/// `of_actions` are the crashes and partitions that actions amount to. An operator may act on a node that has a fault.
fn judge_faults(drafts: &[Draft], of_actions: &[Draft], root: &Fields, scope: &Scope) {
    let faults_ns = scope.faults_ns.unwrap_or(0);
    let mut agreeing = checks::contradiction::judge(drafts, faults_ns, root.findings);
    agreeing.extend(of_actions);
    checks::tolerance::judge(&agreeing, scope, root.findings);
}

/// The name of the design that the scenario `text` names, if it names one.
pub fn design_of(text: &str) -> Option<String> {
    let (document, _) = DeTable::parse_recoverable(text);
    let name = document.get_ref().get(design::SECTION.name)?.get_ref().get(design::NAME.name)?;
    Some(name.get_ref().as_str()?.to_owned())
}

/// `<family>/<event>`: the last two parts of `path`, without `.toml`.
pub(crate) fn name_of(path: &str) -> String {
    let parts = path.split(['/', '\\']).filter(|part| !matches!(*part, "" | "." | ".."));
    let parts = parts.collect::<Vec<_>>();
    let name = parts[parts.len().saturating_sub(2)..].join("/");
    name.strip_suffix(".toml").unwrap_or(&name).into()
}

#[cfg(test)]
mod tests {
    use super::name_of;

    #[test]
    fn a_scenario_is_named_by_the_last_two_parts_of_its_path() {
        assert_eq!(name_of("scenarios/raft/leader-isolated.toml"), "raft/leader-isolated");
        assert_eq!(name_of("./raft/leader-isolated.toml"), "raft/leader-isolated");
        assert_eq!(name_of("first.toml"), "first");
        assert_eq!(name_of("../first.toml"), "first");
        assert_eq!(name_of(""), "");
    }
}
