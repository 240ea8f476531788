//! The second scenario of an architecture without written faults. `sweep` and `gate` run the file as written, with its SLOs,
//! and under random faults, with its promises.

use toml::de::DeTable;
use wrack_history::Catalogue as Names;
use wrack_scenario::{Axis, Given, Override, Scenario};

use super::files;
use crate::exit::Failure;
use crate::source::Source;

/// Random faults can leave a seed with too little to judge, so only this share of seeds needs a verdict.
const VERDICTS_PER_MILLION: u32 = 500_000;
/// A violation that the file expects may need its own conditions, which random faults disturb.
const EXPECTED_PER_MILLION: u32 = 10_000;

/// Adds the scenario `NAME/random-faults` for each such architecture. The scenarios were read from `sources` with `overrides`.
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
        let settings = [overrides, &settings(scenario)].concat();
        for mut search in files::read_for(own_source, names, Given::default(), &settings)? {
            search.name = format!("{}/random-faults", scenario.name);
            search.alert = None;
            for variant in &mut search.variants {
                let share = match variant.anomaly {
                    None => VERDICTS_PER_MILLION,
                    Some(_) => EXPECTED_PER_MILLION,
                };
                variant.share_per_million = variant.share_per_million.min(share);
            }
            added.push(search);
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

/// Nobody expects SLOs to hold under arbitrary faults, so these settings remove them.
fn settings(scenario: &Scenario) -> Vec<Override> {
    let mut settings = vec!["swarm.absent=70%".to_owned()];
    if !scenario.slos.is_empty() {
        settings.push("slo=[]".into());
    }
    for variant in scenario.variants.iter().filter(|variant| !variant.misses.is_empty()) {
        settings.push(format!("variants.{}.misses=[]", variant.variant));
    }
    // Requests must often meet on one key to break a promise.
    for (key, value) in [("workload.keys", "20"), ("phases.faults", "20s"), ("phases.quiet", "40s")]
    {
        if scenario.is_default(key) {
            settings.push(format!("{key}={value}"));
        }
    }
    let parse = |setting: &String| {
        let axis: Axis = setting.parse().expect("it has a key and a value");
        axis.values().to_vec()
    };
    settings.iter().flat_map(parse).collect()
}
