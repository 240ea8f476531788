//! The scenarios that `sweep` and `gate` add to an architecture without written faults. The file as written tests the SLOs.
//! Random faults, a failover of each store and a long pause of each lease's holder test the promises.

use std::collections::BTreeSet;

use toml::de::DeTable;
use wrack_history::Catalogue as Names;
use wrack_history::duration::{self, SECOND};
use wrack_scenario::{Axis, Given, Override, Scenario};

use super::files;
use crate::exit::Failure;
use crate::source::Source;

/// Random faults can leave a seed with too little to judge, so only this share of seeds needs a verdict.
const VERDICTS_PER_MILLION: u32 = 500_000;
/// A violation that the file expects may need its own conditions, which random faults disturb.
const EXPECTED_PER_MILLION: u32 = 10_000;
/// The time that a system gets to recover from random faults.
const QUIET_NS: u64 = 40 * SECOND;
/// The time before a primary crashes, and the time that it stays down after its store should have failed over.
const FAILOVER_MARGIN_NS: u64 = 5 * SECOND;

/// Adds `NAME/random-faults`, `NAME/failover-of-STORE` and `NAME/pause-of-SERVICE` for each such architecture. The scenarios were read from `sources` with
/// `overrides`.
pub(super) fn add(
    scenarios: &mut Vec<Scenario>,
    sources: &[Source],
    overrides: &[Override],
    names: &Names,
) -> Result<(), Failure> {
    let mut added = Vec::new();
    for scenario in scenarios.iter().filter(|scenario| lacks_faults(scenario, overrides)) {
        let is_its_source = |source: &&Source| source.path().display().to_string() == scenario.path;
        let own_source = Vec::from_iter(sources.iter().find(is_its_source).cloned());
        let read = |name: &str, settings: Vec<String>| {
            let settings = [settings, without_slos(scenario)].concat();
            let all = Vec::from_iter(
                overrides.iter().cloned().chain(settings.iter().flat_map(|one| parse(one))),
            );
            let read = files::read_for(own_source.clone(), names, Given::default(), &all)?;
            let name = format!("{}/{name}", scenario.name);
            let rename = move |one| Scenario { name: name.clone(), alert: None, ..one };
            Ok::<_, Failure>(read.into_iter().map(rename))
        };
        for mut search in read("random-faults", random_faults(scenario))? {
            for variant in &mut search.variants {
                let share = match variant.anomaly {
                    None => VERDICTS_PER_MILLION,
                    Some(_) => EXPECTED_PER_MILLION,
                };
                variant.share_per_million = variant.share_per_million.min(share);
            }
            added.push(search);
        }
        for (name, settings) in failovers(scenario).into_iter().chain(pauses(scenario)) {
            added.extend(read(&name, settings)?);
        }
    }
    scenarios.extend(added);
    Ok(())
}

/// `fault = []` says that the file is meant to run without faults.
fn lacks_faults(scenario: &Scenario, overrides: &[Override]) -> bool {
    scenario.architecture.is_some()
        && scenario.seed.is_none()
        && scenario.faults.is_empty()
        && scenario.swarm.is_none()
        && DeTable::parse_recoverable(&scenario.source).0.get_ref().get("fault").is_none()
        && overrides.iter().all(|one| one.section() != "fault")
}

/// Nobody expects SLOs to hold under faults that the file does not state.
fn without_slos(scenario: &Scenario) -> Vec<String> {
    let mut settings = Vec::new();
    if !scenario.slos.is_empty() {
        settings.push("slo=[]".into());
    }
    for variant in scenario.variants.iter().filter(|variant| !variant.misses.is_empty()) {
        settings.push(format!("variants.{}.misses=[]", variant.variant));
    }
    settings
}

fn random_faults(scenario: &Scenario) -> Vec<String> {
    let mut settings = vec!["swarm.absent=70%".to_owned()];
    // Requests must often meet on one key to break a promise.
    for (key, value) in [("workload.keys", "20"), ("phases.faults", "20s")] {
        if scenario.is_default(key) {
            settings.push(format!("{key}={value}"));
        }
    }
    // A run that ends before a replica can be ready again says nothing about liveness.
    let is_default = scenario.is_default("phases.quiet");
    let quiet_ns = if is_default { QUIET_NS } else { scenario.phases.quiet_ns };
    let parts = scenario.architecture.iter().flat_map(|architecture| &architecture.parts);
    let ready_ns = parts.filter_map(|part| Some(part.service()?.ready_ns())).max().unwrap_or(0);
    if ready_ns > quiet_ns / 2 {
        settings
            .push(format!("phases.quiet={}", duration::format(ready_ns + QUIET_NS.max(quiet_ns))));
    } else if is_default {
        settings.push(format!("phases.quiet={}", duration::format(QUIET_NS)));
    }
    settings
}

/// The name and the settings of a scenario for each store that fails over. Random faults may all end before a store's patience does.
/// A file that expects a violation needs none, because it fails in its own way.
fn failovers(scenario: &Scenario) -> Vec<(String, Vec<String>)> {
    let Some(architecture) = &scenario.architecture else { return Vec::new() };
    let has_promises = architecture.endpoints.iter().any(|endpoint| !endpoint.promises.is_empty());
    if !has_promises || scenario.variants.iter().any(|variant| variant.anomaly.is_some()) {
        return Vec::new();
    }
    let mut failovers = Vec::new();
    for (part, store) in architecture.stores() {
        let Some(after_ns) = store.failover_after_ns() else { continue };
        let primary = &architecture.nodes_of(part)[0];
        let down_ns = after_ns + FAILOVER_MARGIN_NS;
        let [at, down, phase] =
            [FAILOVER_MARGIN_NS, down_ns, down_ns + 2 * FAILOVER_MARGIN_NS].map(duration::format);
        let settings = vec![
            format!(
                "fault=[{{ kind = 'crash', target = '{primary}', at = '{at}', for = '{down}' }}]"
            ),
            format!("phases.faults={phase}"),
        ];
        failovers.push((format!("failover-of-{}", part.name), settings));
    }
    failovers
}

/// The same for each service that promises `fencing`. Its holder pauses just before a change, for longer than its lease lasts.
fn pauses(scenario: &Scenario) -> Vec<(String, Vec<String>)> {
    let Some(architecture) = &scenario.architecture else { return Vec::new() };
    let services = BTreeSet::from_iter(architecture.lease_promises.iter().map(|one| one.service));
    let pause = |id| {
        let part = architecture.part(id);
        let service = part.service()?;
        let mut point = None;
        service.for_each_call(&mut |call| point = point.or(call.failpoint));
        let down_ns = 2 * service.lease.as_ref()?.duration_ns + FAILOVER_MARGIN_NS;
        let [at, down, lasts, phase] =
            [0, down_ns, down_ns + 2 * FAILOVER_MARGIN_NS, down_ns + 3 * FAILOVER_MARGIN_NS]
                .map(duration::format);
        let fault = format!(
            "fault=[{{ kind = 'failpoint', point = '{}', action = 'pause', nth = 2, at = '{at}', down = '{down}', for = '{lasts}' }}]",
            point?
        );
        Some((format!("pause-of-{}", part.name), vec![fault, format!("phases.faults={phase}")]))
    };
    let expects_violation = scenario.variants.iter().any(|variant| variant.anomaly.is_some());
    services.into_iter().filter(|_| !expects_violation).filter_map(pause).collect()
}

fn parse(setting: &str) -> Vec<Override> {
    let axis: Axis = setting.parse().expect("it has a key and a value");
    axis.values().to_vec()
}
