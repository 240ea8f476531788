//! What a scenario means for runs and figures, however its file is written.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::Catalogue;
use wrack_history::setting::percent;
use wrack_scenario::scenario::Budget;
use wrack_scenario::{Expectation, Minimum, Remarks, Scenario, metric_of};

/// The parts of a scenario on which the figures of one variant depend.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Meaning {
    /// A digest of what determines the runs, 16 hexadecimal digits.
    pub runs: String,
    /// By objective or metric, the settings with which it is measured: a deadline, a quantile, a bound, or the objective of alerts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub terms: BTreeMap<String, String>,
}

impl Meaning {
    pub(crate) fn of(scenario: &Scenario, variant: &Expectation, catalogue: &Catalogue) -> Self {
        let mut text =
            wrack_scenario::write(&bare(scenario, variant), catalogue, &Remarks::default());
        // A system with a file of its own is what the gate tests, like the code of a design.
        let system = scenario.system().filter(|system| system.source.is_empty());
        text.extend(system.map(|system| system.normalised(&scenario.source)));
        let runs = blake3::hash(text.as_bytes()).to_hex()[..16].into();
        Self { runs, terms: terms(scenario) }
    }

    /// The settings of the figure with this name.
    pub(crate) fn terms_of(&self, name: &str) -> Option<&str> {
        let terms = self.terms.get(name).or_else(|| self.terms.get(metric_of(name)));
        // Without an SLO, event lag is measured at a quantile that its name does not show.
        terms.map(String::as_str).or((name == "event-lag").then_some("p99"))
    }
}

/// The scenario without its texts, and without what only judges a run.
fn bare(scenario: &Scenario, variant: &Expectation) -> Scenario {
    let mut bare = Scenario {
        title: String::new(),
        story: String::new(),
        hypothesis: String::new(),
        owner: String::new(),
        tier: None,
        revision: None,
        regression: Default::default(),
        subject: None,
        variants: Vec::new(),
        beyond_model: false,
        guarantees: Vec::new(),
        slos: Vec::new(),
        alert: None,
        minimum: Minimum::default(),
        budget: Budget::default(),
        ..scenario.clone()
    };
    bare.parameters.0.extend(variant.parameters.0.clone());
    bare.faults.iter_mut().for_each(|fault| fault.min_effect = 1);
    bare.stays_down.sort();
    if scenario.subject.is_some() {
        // A system can have the name of its file.
        bare.design = "".into();
    }
    bare
}

fn terms(scenario: &Scenario) -> BTreeMap<String, String> {
    let objectives = scenario.objective_names().into_iter().zip(&scenario.slos);
    let mut terms =
        BTreeMap::from_iter(objectives.filter_map(|(name, slo)| Some((name, slo.terms()?))));
    for (code, metric) in [("AUTHZ", "unauthorised-access"), ("ORPH", "orphans")] {
        let promises = scenario.guarantees.iter().filter(|promise| promise.code == code);
        let bounds = promises.flat_map(|promise| promise.settings.0.iter());
        let bounds: Vec<String> = bounds.map(|(name, bound)| format!("{name} {bound}")).collect();
        terms.extend((!bounds.is_empty()).then(|| (metric.into(), bounds.join(", "))));
    }
    if let Some(alert) = scenario.alert {
        let shares = [alert.objective_per_million, alert.baseline_errors_per_million];
        let [objective, errors] = shares.map(percent);
        let words = format!("objective {objective}, baseline errors {errors}");
        terms.extend(["error-budget", "pages"].map(|metric| (metric.into(), words.clone())));
    }
    terms
}
