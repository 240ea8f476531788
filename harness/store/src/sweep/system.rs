//! What a sweep stores about a system, for a gate that judges it later.

use std::path::Path;

use serde::{Deserialize, Serialize};
use wrack_history::{ScenarioKind, SmolStr, duration};
use wrack_runner::swarm::themes;
use wrack_scenario::system::SearchLimits;
use wrack_scenario::{Scenario, System};
use wrack_sim::chance::Digest;

/// The keys that Wrack adds to its copy of a description.
const ADDED: [&str; 4] = ["copy_of", "here", "secrets_from", "time"];

/// The system of a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweptSystem {
    pub name: String,
    /// A digest of its description, which is the same in every folder.
    pub digest: String,
    /// The file that describes it, from the working folder if it is below that.
    pub file: Option<String>,
    /// The number of seeds, counted from 0, that try all themes and planned outages.
    pub round: u64,
    /// What `[system.search]` has kept from a general search.
    pub limits: Option<String>,
    /// The kinds of faults that the search can inject.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<SmolStr>,
}

impl SweptSystem {
    /// `None` if the scenario tests a design.
    pub fn of(scenario: &Scenario) -> Option<Self> {
        let system = scenario.system()?;
        Some(Self {
            name: system.name.to_string(),
            digest: digest(system),
            file: file(scenario),
            round: themes(scenario).len() as u64,
            limits: limits(&system.search).filter(|_| scenario.kind == ScenarioKind::Search),
            faults: scenario.swarm.iter().flat_map(|swarm| swarm.faults.clone()).collect(),
        })
    }

    /// The advice if this many seeds do not try all themes.
    pub fn too_few_seeds(&self, seeds: u64) -> Option<String> {
        (seeds < self.round)
            .then(|| format!("too few seeds: run at least {} seeds to try all themes", self.round))
    }

    /// What a search of this many seeds has left out, indented for a terminal.
    pub fn caveats(&self, seeds: u64) -> Option<String> {
        let text = String::from_iter(self.gaps(seeds).iter().map(|gap| format!("  {gap}\n")));
        Some(text).filter(|text| !text.is_empty())
    }

    /// What a search of this many seeds has left out, one line each.
    pub fn gaps(&self, seeds: u64) -> Vec<String> {
        let narrowed = self.limits.iter().map(|limits| format!("narrowed: {limits}"));
        self.too_few_seeds(seeds).into_iter().chain(narrowed).collect()
    }
}

pub(super) fn digest(system: &System) -> String {
    let mut file = system.source.parse::<toml::Table>().unwrap_or_default();
    if let Some(toml::Value::Table(section)) = file.get_mut("system") {
        section.retain(|key, _| !ADDED.contains(&key));
    }
    let mut file = serde_json::to_value(file).unwrap_or_default();
    file.sort_all_objects();
    format!("{:016x}", Digest::of(&file.to_string()))
}

fn file(scenario: &Scenario) -> Option<String> {
    let given = Some(scenario.system()?.path.clone()).filter(|path| path.is_file());
    let path =
        std::path::absolute(given.or_else(|| Some(scenario.original_of_system()?.0))?).ok()?;
    let working = Path::new(".").canonicalize().ok()?;
    Some(path.strip_prefix(working).unwrap_or(&path).display().to_string())
}

/// What `[system.search]` has kept from the search, if anything.
fn limits(limits: &SearchLimits) -> Option<String> {
    let spared = Vec::from_iter(limits.spared.iter().cloned());
    let lists = [
        ("only", limits.faults.as_ref()),
        ("without", Some(&limits.without).filter(|kinds| !kinds.is_empty())),
        ("no fault on", Some(&spared).filter(|members| !members.is_empty())),
    ];
    let lists = lists.into_iter().filter_map(|(words, names)| match &names?[..] {
        [] => Some("no faults".to_owned()),
        names => Some(format!("{words} {}", names.join(", "))),
    });
    let bounds = (limits.fault_bounds_ns.iter())
        .map(|(kind, ns)| format!("{kind} up to {}", duration::format(*ns)));
    Some(Vec::from_iter(lists.chain(bounds)).join("; ")).filter(|text| !text.is_empty())
}
