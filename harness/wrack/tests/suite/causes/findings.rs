//! Runs a variant, and checks the typed slices of its failures.

use wrack::kit::Node;
use wrack_explain::narrator::cause::{Origin, slice_of};
use wrack_history::slice::{Act, Event, Finding, Slice};
use wrack_history::{History, Run, SmolStr};
use wrack_plain_text::slice::Words;
use wrack_plain_text::summary;
use wrack_runner::{Case, Catalogue, swarm};
use wrack_scenario::{Expectation, Scenario};

/// The number of seeds with which a law is checked.
const SEEDS: u64 = 20;

/// A predicate that is true if the finding of a [`Failure`] matches a pattern.
macro_rules! finds {
    ($finding:pat) => {
        |failure: &$crate::causes::findings::Failure| {
            matches!(failure.slice.finding, Some($finding))
        }
    };
}
pub(super) use finds;

/// The explanation of the first anomaly of a run.
pub struct Failure {
    pub slice: Slice,
    /// The slice as the author of the design would get it.
    pub own: Slice,
    /// The name of the node whose step the slice blames.
    pub blamed: Option<SmolStr>,
    /// The nodes that the cause tells the author of the design to look at.
    pub suspects: Vec<SmolStr>,
    pub history: History,
    /// For the message of a failed assertion.
    pub description: String,
}

impl Failure {
    /// `None` if the run has no anomaly.
    pub fn of(catalogue: &Catalogue, scenario: &Scenario, name: &str, seed: u64) -> Option<Self> {
        let variant = Expectation { variant: name.into(), ..scenario.variants[0].clone() };
        let case = Case { scenario, design: catalogue.of(scenario), variant: &variant };
        let run = case.run(seed);
        Self::in_run(case, &run, None).inspect(|failure| check_own(&failure.own, &run))
    }

    /// With `traced_ns`, the slices see only that much of the run, as if it were too large to trace whole.
    pub fn in_run(case: Case<'_>, run: &Run, traced_ns: Option<u64>) -> Option<Self> {
        let anomaly = summary::first_anomaly(run)?;
        let scenario = &swarm::draw(case.scenario, case.design, run.seed);
        let slice_as =
            |origin| slice_of(run, Case { scenario, ..case }, anomaly, traced_ns, origin).unwrap();
        let slice = slice_as(Origin::BuiltIn);
        let own = slice_as(Origin::Unknown);
        let name_of = |node: &u16| run.nodes[usize::from(*node)].clone();
        let suspects = Vec::from_iter(own.suspects.iter().map(name_of));
        let blamed = mistake(&slice).map(|event| run.nodes[usize::from(event.node)].clone());
        let steps = Vec::from_iter(Words(run).steps(&slice).into_iter().map(|step| step.text));
        let description = format!(
            "{}/{}, seed {}: {}, {:?}, blames {blamed:?}, suspects {suspects:?}: {}",
            scenario.design,
            case.variant.variant,
            run.seed,
            anomaly.code,
            slice.finding,
            steps.join(". ")
        );
        Some(Self { slice, own, blamed, suspects, history: run.history.clone(), description })
    }
}

/// The laws of every slice in a user's design. It blames no step, a cause names suspects, and no step contradicts the finding.
fn check_own(slice: &Slice, run: &Run) {
    assert_eq!(mistake(slice), None);
    assert_eq!(slice.is_cause, !slice.suspects.is_empty(), "{slice:?}");
    let (unreached, change) = match slice.finding {
        Some(Finding::Behind { node, change, had_received: false, arrived_ns: None, .. }) => {
            (node, change)
        }
        Some(Finding::Stopped { next, change, .. }) => (next, change),
        _ => return,
    };
    let is_delivery = |event: &&Event| {
        let Act::Received { transfer, .. } = &event.act else { return false };
        let is_from_client = run.nodes[usize::from(transfer.from)].starts_with("client");
        transfer.operation == Some(change) && !transfer.is_reply && !is_from_client
    };
    let mut deliveries = slice.events.iter().filter(is_delivery);
    assert!(deliveries.all(|event| event.node != unreached), "{slice:?}");
}

/// Whether this is the first node, which is the only one with the bug in a design of equal members.
pub fn is_first(node: &Node) -> bool {
    node.id().index() == 0
}

/// The event that a slice blames.
pub fn mistake(slice: &Slice) -> Option<&Event> {
    slice.events.iter().find(|event| event.is_mistake)
}

/// The scenario with these sections.
pub fn read(catalogue: &Catalogue, sections: &str) -> Scenario {
    let text = format!("title = 't'\nstory = 's'\nhypothesis = 'h'\n{sections}");
    let scenario = wrack_scenario::read("law.toml", &text, &catalogue.names());
    scenario.unwrap_or_else(|diagnostics| panic!("{diagnostics}"))
}

/// Checks the law of a planted bug, and returns all failures.
///
/// Whenever the variant fails, the slice blames either no step or the `faulty` node, and at least one failure is of the
/// expected kind. If the cause names suspects, the faulty node is among them. The correct design passes with the seeds that fail, so the bug is the only reason for each failure.
#[track_caller]
pub fn check<D: wrack::Design>(
    sections: &str,
    variant: &str,
    faulty: &str,
    expected: fn(&Failure) -> bool,
) -> Vec<Failure> {
    let catalogue = Catalogue::builtin().design::<D>();
    let scenario = read(&catalogue, sections);
    let mut failures = Vec::new();
    for seed in 0..SEEDS {
        let Some(failure) = Failure::of(&catalogue, &scenario, variant, seed) else { continue };
        let is_right = failure.blamed.as_ref().is_none_or(|node| node == faulty);
        assert!(is_right, "the bug is in {faulty}: {}", failure.description);
        let is_suspected = failure.suspects.iter().any(|node| node == faulty);
        assert!(is_suspected || failure.suspects.is_empty(), "{faulty}: {}", failure.description);
        let correct = Failure::of(&catalogue, &scenario, "reference", seed);
        assert_eq!(correct.map(|failure| failure.description), None);
        failures.push(failure);
    }
    let all = Vec::from_iter(failures.iter().map(|failure| &failure.description));
    assert!(failures.iter().any(expected), "no failure is as expected: {all:#?}");
    failures
}
