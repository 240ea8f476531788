//! Writes a run as a scenario with explicit operations and faults, and its anomaly. Variations of that run find the bug
//! again after the program or the engine has changed.

mod answers;
mod bug;
mod count;
mod renew;
mod sites;
mod variations;

pub use count::needed;
pub use renew::renew;
use sites::Sites;
pub use variations::measure;
use wrack_explain::narrator::story;
use wrack_explain::resolve;
use wrack_history::fault::ResolvedFault;
use wrack_history::{Catalogue, Run, SmolStr, shell};
use wrack_plain_text::operation::outcome;
use wrack_plain_text::{asserted, text};
use wrack_runner::catalogue::DesignEntry;
use wrack_runner::{Case, determinism};
use wrack_scenario::regression::{Rate, Regression};
use wrack_scenario::{Expectation, Follow, Remarks, Scenario};

use crate::search::shrink::Goal;

/// A scenario that shows an anomaly with its seed, and the run.
pub struct Story<'a> {
    /// The scenario, with explicit operations.
    pub scenario: &'a Scenario,
    pub run: &'a Run,
    pub code: &'a SmolStr,
}

pub struct Origin<'a> {
    /// The scenario that found the anomaly.
    pub scenario: &'a Scenario,
    /// The path of the new file.
    pub path: String,
    /// The anomaly that was found.
    pub goal: &'a Goal,
    /// What the file is, as the beginning of a sentence.
    pub what: &'a str,
    /// How often variations of the story fail, if that was measured.
    pub rate: Option<Rate>,
    /// Whether the file gets a copy of the system, even if it could name the original.
    pub copies_system: bool,
}

impl Story<'_> {
    /// The story in words.
    pub fn tell(&self) -> String {
        let shown = self.run.anomalies().find(|anomaly| anomaly.code == *self.code);
        story::whole(self.run, shown.expect("a story shows its anomaly"))
    }

    /// The command that runs the file at `path` so that it shows the anomaly.
    pub fn command(&self, path: impl std::fmt::Display) -> String {
        self.command_of(shell::program(), path)
    }

    fn command_of(&self, program: &str, path: impl std::fmt::Display) -> String {
        format!("{program} run {} --variant {}", shell::word(path), self.run.variant)
    }
}

/// The text of a file with the story. It expects the anomaly of the variant, and a valid run of the
/// reference design if that is the case.
pub fn file(
    story: &Story<'_>,
    design: &DesignEntry,
    catalogue: &Catalogue,
    origin: &Origin<'_>,
) -> String {
    let goal = origin.goal;
    let mut variants = vec![expectation(story, design, goal)];
    if let Some(reference) = reference(story, design) {
        variants.insert(0, reference);
    }
    let subject = text::case(&story.scenario.design, &goal.variant);
    let finding = format!("{} in {subject}", text::shown(&goal.code));
    let scenario = Scenario {
        title: match origin.scenario.regression.anomaly.as_ref() == Some(&goal.code) {
            true => origin.scenario.title.clone(),
            false => format!("{finding}: {}", origin.scenario.title),
        },
        story: story.tell(),
        variants,
        revision: Some(determinism::revision()),
        regression: Regression { rate: origin.rate, ..needs(story, catalogue) },
        ..story.scenario.clone()
    };
    let mut remarks = remarks(&scenario, story.run);
    remarks.file = Some(origin.path.clone().into());
    remarks.system = origin.scenario.original_of_system().filter(|_| !origin.copies_system);
    remarks.architecture =
        origin.scenario.original_of_architecture().filter(|_| !origin.copies_system);
    remarks.head = vec![
        format!("{}: {finding}.", origin.what),
        format!("Found with {}, seed {}.", origin.scenario.name, goal.seed),
        format!("Run it: {}", story.command_of(shell::program_elsewhere(), &origin.path)),
    ];
    wrack_scenario::write(&scenario, catalogue, &remarks)
}

/// What tells the bug of a story in other runs.
fn needs(Story { scenario, run, code }: &Story<'_>, catalogue: &Catalogue) -> Regression {
    let anomaly = run.anomalies().find(|anomaly| anomaly.code == **code);
    let mut sites = Sites::default();
    sites.add(run);
    Regression {
        anomaly: catalogue.guarantee(code).map(|info| info.code.into()),
        assertion: anomaly.and_then(|anomaly| asserted::name(run, anomaly)).cloned(),
        stretches: scenario.regression.stretches && !scenario.faults.is_empty(),
        processors: scenario.regression.processors,
        sites: sites.of(scenario),
        ..Regression::default()
    }
}

/// Comments for the operations and faults of an explicit scenario: their results in a run.
fn remarks(scenario: &Scenario, run: &Run) -> Remarks {
    let learned = |one: &wrack_scenario::ExplicitOperation| {
        let mut operations = run.history.operations.iter();
        let found = operations.find(|operation| resolve::is_of(operation, one, run));
        found.map_or_else(|| "never invoked".into(), outcome)
    };
    let touched = |fault: &ResolvedFault| {
        let effect = wrack_plain_text::text::effect(fault.effect, &fault.unit);
        format!("{}: {effect}", wrack_plain_text::fault::detail(fault))
    };
    let faults = scenario.faults.iter().map(|entry| {
        resolve::result_of(entry, run).map_or_else(|| "never injected".into(), touched)
    });
    Remarks {
        operations: scenario.operations.iter().flatten().map(learned).collect(),
        faults: faults.collect(),
        ..Remarks::default()
    }
}

/// The expected result of the variant: this anomaly. A variant that is not broken can only be
/// expected to be valid, unless the scenario permits faults beyond the failure model.
fn expectation(story: &Story<'_>, design: &DesignEntry, goal: &Goal) -> Expectation {
    let given = &story.scenario.variants[0];
    let broken = design.info.variant(&goal.variant).is_some_and(|variant| variant.broken);
    if !broken && !story.scenario.beyond_model {
        return given.clone();
    }
    let mut follows = given.follows.clone();
    follows.retain(|follow| follow.code != goal.code);
    if let Some(code) = given.anomaly.clone().filter(|code| *code != goal.code) {
        follows.push(Follow {
            code,
            because: "this is the anomaly that the original scenario expects".into(),
        });
    }
    // The file pins a seed that shows the anomaly, so every run must find it.
    let share_per_million = 1_000_000;
    Expectation {
        anomaly: Some(goal.code.clone()),
        misses: Default::default(),
        share_per_million,
        follows,
        ..given.clone()
    }
}

/// The reference design for comparison with a broken variant; `None` if the variant is not broken.
pub(crate) fn reference_of(design: &DesignEntry, variant: &Expectation) -> Option<Expectation> {
    let broken = design.info.variant(&variant.variant).is_some_and(|variant| variant.broken);
    let good = design.info.variants.first().filter(|first| broken && !first.broken)?;
    Some(Expectation {
        variant: good.name.into(),
        anomaly: None,
        misses: Default::default(),
        share_per_million: 1_000_000,
        follows: Vec::new(),
        parameters: variant.parameters.clone(),
    })
}

/// The reference design with the same operations and faults, if its run is valid.
fn reference(story: &Story<'_>, design: &DesignEntry) -> Option<Expectation> {
    let reference = reference_of(design, &story.scenario.variants[0])?;
    let case = Case { scenario: story.scenario, design, variant: &reference };
    case.run(story.run.seed).as_expected.then_some(reference)
}
