//! The architecture under review, as a scenario without faults.

use std::sync::Arc;

use toml::{Table, Value};
use wrack_architecture::{Architecture, Part, PartKind};
use wrack_history::action::is_action;
use wrack_history::{Catalogue as Names, ScheduledFault, When};
use wrack_runner::Catalogue;
use wrack_scenario::slo::selection::TimeSpan;
use wrack_scenario::{Expectation, Pace, Remarks, Scenario};

use crate::keys::{self, Path, Setting};
use crate::promises;
use crate::routes::{self, Routes};

#[derive(Clone)]
pub struct Subject {
    reader: Reader,
    /// The scenario without faults and SLOs.
    pub(crate) keys: Table,
    /// Those of its SLOs that do not refer to a fault.
    pub(crate) slos: Vec<Value>,
    /// What the review adds to every experiment: warm caches, and the implied promises.
    pub(crate) additions: Vec<Setting>,
    /// The scenario with those additions.
    pub(crate) scenario: Arc<Scenario>,
    pub(crate) routes: Arc<Routes>,
}

/// Reads the scenarios of a review.
#[derive(Clone)]
pub(crate) struct Reader {
    pub designs: Arc<Catalogue>,
    names: Arc<Names>,
}

impl Reader {
    /// Errors: the first mistake.
    pub fn read(&self, text: &str) -> Result<Scenario, String> {
        let read = wrack_scenario::read("experiment.toml", text, &self.names);
        read.map_err(|mistakes| mistakes.list()[0].title.clone())
    }
}

impl Subject {
    /// Errors: the scenario has no architecture, or no steady load.
    pub fn new(written: &Scenario, designs: &Catalogue) -> Result<Self, String> {
        if written.architecture.is_none() {
            return Err("a review needs an architecture, with sections such as `[service.api]`: try architectures/shop".into());
        }
        if written.operations.is_some() {
            return Err(
                "a review needs a request rate: replace `[[operation]]` with `workload.rate`"
                    .into(),
            );
        }
        let reader =
            Reader { designs: Arc::new(designs.clone()), names: Arc::new(designs.names()) };
        let text =
            wrack_scenario::write(&without_faults(written), &reader.names, &Remarks::default());
        let mut keys: Table = text.parse().expect("the writer writes TOML");
        let slos = keys.remove("slo").and_then(|slos| slos.try_into().ok()).unwrap_or_default();
        let mut subject = Self::of(reader, keys, Vec::new())?;
        subject.slos = slos;
        let warm = subject.parts().filter(|part| matches!(part.kind, PartKind::Cache(_)));
        let warm = Vec::from_iter(warm.map(|part| vec![Setting::at(&section(part), "warm", true)]));
        subject.additions = subject.accepted(&warm);
        let additions = [subject.additions.clone(), promises::implied(&subject)].concat();
        Ok(Self { slos: subject.slos, ..Self::of(subject.reader, subject.keys, additions)? })
    }

    fn of(reader: Reader, keys: Table, additions: Vec<Setting>) -> Result<Self, String> {
        let scenario = Arc::new(reader.read(&changed(&keys, &additions).to_string())?);
        let routes = routes::of(scenario.architecture.as_ref().expect("it had one before"));
        Ok(Self { reader, keys, slos: Vec::new(), additions, scenario, routes: Arc::new(routes) })
    }

    /// The same architecture with other settings.
    ///
    /// Errors: the reader refuses them.
    pub(crate) fn with(&self, settings: &[Setting]) -> Result<Self, String> {
        let keys = changed(&self.keys, settings);
        let subject = Self::of(self.reader.clone(), keys, self.additions.clone())?;
        Ok(Self { slos: self.slos.clone(), ..subject })
    }

    /// The settings of as many groups as the reader accepts together. It takes few attempts if it refuses few.
    pub(crate) fn accepted(&self, groups: &[Vec<Setting>]) -> Vec<Setting> {
        let mut accepted = Vec::new();
        let mut pending = vec![groups];
        while let Some(next) = pending.pop().filter(|next| !next.is_empty()) {
            let settings = [accepted.clone(), next.concat()].concat();
            if self.reader.read(&changed(&self.keys, &settings).to_string()).is_ok() {
                accepted = settings;
            } else if next.len() > 1 {
                let (first, second) = next.split_at(next.len() / 2);
                pending.extend([second, first]);
            }
        }
        accepted
    }

    pub(crate) fn reader(&self) -> &Reader {
        &self.reader
    }

    pub(crate) fn architecture(&self) -> &Architecture {
        self.scenario.architecture.as_ref().expect("a subject has one")
    }

    pub(crate) fn parts(&self) -> impl Iterator<Item = &Part> {
        self.architecture().parts.iter()
    }

    pub(crate) fn part(&self, name: &str) -> &Part {
        self.parts().find(|part| part.name == name).expect("no fix removes a part")
    }

    /// The part that has a table, a topic or an endpoint, such as `db.orders`.
    pub(crate) fn owner_of(&self, name: &str) -> &Part {
        self.part(name.split_once('.').map_or(name, |(part, _)| part))
    }

    pub(crate) fn rate_per_kilosecond(&self) -> u64 {
        self.scenario.workload.rate_per_kilosecond
    }

    /// The endpoints that get requests, each with its requests in 1,000 seconds.
    pub(crate) fn endpoint_rates(&self) -> impl Iterator<Item = (&wrack_history::SmolStr, u64)> {
        let mix = self.scenario.workload.mix.iter().filter(|(_, weight)| *weight > 0);
        let total: u64 = mix.clone().map(|(_, weight)| u64::from(*weight)).sum();
        let rate = self.rate_per_kilosecond();
        mix.map(move |(name, weight)| (name, (rate * u64::from(*weight) / total).max(1)))
    }

    pub(crate) fn has(&self, path: &[String]) -> bool {
        keys::get(&self.keys, path).is_some()
    }
}

pub(crate) fn changed(keys: &Table, settings: &[Setting]) -> Table {
    let mut keys = keys.clone();
    settings.iter().for_each(|setting| setting.apply(&mut keys));
    keys
}

/// The table of a part in the file. The keys of a relay belong to its store.
pub(crate) fn section(part: &Part) -> Path {
    let section = match part.kind {
        PartKind::Balancer(_) => "balancer",
        PartKind::Service(_) => "service",
        PartKind::Cache(_) => "cache",
        PartKind::Queue(_) => "queue",
        PartKind::External { .. } => "external",
        PartKind::Store(_) | PartKind::Relay(_) => "store",
    };
    keys::below(&[], [section, part.name.as_str()])
}

/// Actions that a metric starts, such as autoscalers, are part of the system.
pub fn is_part_of_system(entry: &ScheduledFault) -> bool {
    is_action(&entry.fault.kind) && matches!(entry.when, When::OnCondition { .. })
}

/// Whether a scenario has faults, timed actions or rate changes, which a review leaves out.
pub fn has_own_faults(scenario: &Scenario) -> bool {
    !scenario.faults.iter().all(is_part_of_system)
        || scenario.swarm.is_some()
        || !scenario.load_shape.rate_changes.is_empty()
}

/// The system as it normally runs, under a steady load.
fn without_faults(scenario: &Scenario) -> Scenario {
    let mut healthy = scenario.clone();
    healthy.faults.retain(is_part_of_system);
    healthy.slos.retain(|slo| matches!(slo.selection.span, None | Some(TimeSpan::From(_))));
    healthy.variants = vec![correct_variant(scenario)];
    healthy.swarm = None;
    healthy.loads.clear();
    healthy.seed = None;
    healthy.alert = None;
    healthy.stays_down.clear();
    healthy.load_shape.rate_changes.clear();
    healthy.workload.pace = Pace::Open;
    healthy.workload.operations_max = None;
    healthy
}

/// The reference variant with the scenario's own parameters, which must be valid.
pub fn correct_variant(scenario: &Scenario) -> Expectation {
    Expectation {
        variant: "reference".into(),
        anomaly: None,
        misses: Default::default(),
        share_per_million: 1_000_000,
        follows: Vec::new(),
        parameters: scenario.variants[0].parameters.clone(),
    }
}
