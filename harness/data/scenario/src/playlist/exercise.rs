//! The keys of a step that make it an exercise: its answer, its hints, and what the team can see and do.

use toml::Table;
use wrack_history::SmolStr;
use wrack_history::action::ActionKind;
use wrack_history::catalogue::Catalogue;
use wrack_history::duration::{SECOND, format};

use super::{Cause, Plan, cause, limited};
use crate::fields::{Fields, Item};
use crate::overrides::owned;
use crate::parse_error::ParseError;
use crate::suggestion::position;
use crate::{Remarks, Scenario, value};

const LENGTH_NS_MIN: u64 = 20 * SECOND;
const LENGTH_NS_MAX: u64 = 3_600 * SECOND;

/// How a step is played.
#[derive(Clone, Debug, Default)]
pub struct Exercise {
    /// The root cause in plain words. By default, it is the scenario's story and the documented bug of its variant.
    pub answer: String,
    /// Whether the step has written its answer.
    pub has_own_answer: bool,
    /// The diagnoses that count as correct. If there are none, Wrack derives them from the faults.
    pub causes: Vec<Cause>,
    /// What the facilitator can tell a team that is stuck, in order.
    pub hints: Vec<String>,
    /// The simulated time that the team has, in nanoseconds.
    pub length_ns: Option<u64>,
    /// The kinds of faults that end when the scenario says so. Other faults last until the team repairs them.
    pub heals: Vec<SmolStr>,
    /// Parameters of the design that the team neither sees nor changes, because they describe the bug.
    pub conceal: Vec<SmolStr>,
    /// Actions that the step offers in addition to the general ones.
    pub actions: Vec<OfferedAction>,
    /// Entries of the change log that the team reads.
    pub changes: Vec<Change>,
}

/// An action with a title.
#[derive(Clone, Debug)]
pub struct OfferedAction {
    /// What the team sees.
    pub title: String,
    /// The keys of its `[[action]]`, without `at`.
    pub keys: Table,
    /// If it is part of the runbook's response: the time from the page or complaint until the runbook takes it.
    pub after_ns: Option<u64>,
    /// Whether the team gets a button for it. Otherwise only the runbook takes it.
    pub has_button: bool,
}

impl OfferedAction {
    /// Its kind, unless it runs a command of a system file.
    pub fn kind(&self) -> Option<ActionKind> {
        ActionKind::from_name(self.keys.get("kind")?.as_str()?)
    }
}

/// A deploy or another change that belongs to the story.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// When it was made, in the time of the scenario file.
    pub at_ns: u64,
    /// The node that it concerns; `None` for the whole system.
    pub node: Option<SmolStr>,
    pub text: String,
}

pub(super) fn read(fields: &mut Fields, plan: Option<&Plan>, catalogue: &Catalogue) -> Exercise {
    let scenario = plan.map(|plan| &plan.scenario);
    let actions =
        limited(fields.list("action")).filter_map(|action| offered(action, scenario, catalogue));
    let answer = fields.read("answer", value::words);
    Exercise {
        actions: actions.collect(),
        causes: limited(fields.list("cause"))
            .filter_map(|one| cause::read(one, scenario))
            .collect(),
        changes: limited(fields.list("change")).filter_map(|one| change(one, scenario)).collect(),
        has_own_answer: answer.is_some(),
        answer: answer.or_else(|| Some(documented_answer(plan?, catalogue))).unwrap_or_default(),
        hints: fields
            .read("hints", |item| value::list(item, "a list of texts", value::words))
            .unwrap_or_default(),
        length_ns: fields.read("length", length),
        conceal: fields.read("conceal", |item| parameters(item, scenario)).unwrap_or_default(),
        heals: fields.read("heals", |item| healing_faults(item, scenario)).unwrap_or_default(),
    }
}

fn length(item: &Item) -> Result<u64, ParseError> {
    let length_ns = value::duration(item)?;
    if (LENGTH_NS_MIN..=LENGTH_NS_MAX).contains(&length_ns) {
        return Ok(length_ns);
    }
    let label = format!("must be from {} to {}", format(LENGTH_NS_MIN), format(LENGTH_NS_MAX));
    Err(ParseError::new(item.span(), "an exercise cannot have this length", label))
}

fn healing_faults(item: &Item, scenario: Option<&Scenario>) -> Result<Vec<SmolStr>, ParseError> {
    value::list(item, "a list of faults of the scenario, such as [\"pause\"]", |item| {
        let kind = value::name(item)?;
        if let Some(scenario) = scenario {
            let kinds =
                Vec::from_iter(scenario.faults.iter().map(|entry| entry.fault.kind.as_str()));
            position(&format!("fault of `{}`", scenario.name), &kind, item.span(), &kinds)?;
        }
        Ok(kind)
    })
}

fn parameters(item: &Item, scenario: Option<&Scenario>) -> Result<Vec<SmolStr>, ParseError> {
    value::list(item, "a list of parameters of the design, such as [\"errors\"]", |item| {
        let name = value::name(item)?;
        if let Some(scenario) = scenario {
            let names = Vec::from_iter(scenario.parameters.0.keys().map(SmolStr::as_str));
            position(&format!("parameter of `{}`", scenario.design), &name, item.span(), &names)?;
        }
        Ok(name)
    })
}

fn change(mut fields: Fields, scenario: Option<&Scenario>) -> Option<Change> {
    let at_ns = fields.read("at", value::duration).unwrap_or(0);
    let text = fields.read_required("text", value::words);
    let node = fields.read("node", |item| {
        let name = value::name(item)?;
        if let Some(scenario) = scenario {
            let nodes = Vec::from_iter(scenario.nodes.iter().map(SmolStr::as_str));
            position("node", &name, item.span(), &nodes)?;
        }
        Ok(name)
    });
    fields.finish();
    Some(Change { at_ns, node, text: text? })
}

/// The reader of scenarios checks the action, as part of the step's scenario.
fn offered(
    mut fields: Fields,
    scenario: Option<&Scenario>,
    catalogue: &Catalogue,
) -> Option<OfferedAction> {
    let title = fields.read_required("title", value::title);
    let after_ns = fields.read("after", value::duration);
    let has_button = fields.read("button", value::flag).unwrap_or(true);
    for key in ["at", "on"] {
        fields.refuse(key, "does not apply, because the team chooses the moment: use `after` for the runbook's response");
    }
    let entries = fields
        .entries()
        .into_iter()
        .filter(|(key, ..)| !["title", "after", "button", "at", "on"].contains(key));
    let keys =
        Table::from_iter(entries.filter_map(|(key, _, item)| Some((key.to_owned(), owned(item)?))));
    if let Some(scenario) = scenario.filter(|scenario| scenario.subject.is_none()) {
        let mut lenient = Scenario { beyond_model: true, ..scenario.clone() };
        lenient.phases.faults_ns = lenient.phases.faults_ns.max(LENGTH_NS_MIN * 6);
        let mut timed = keys.clone();
        timed.insert("at".into(), "0s".into());
        let text = crate::write(&lenient, catalogue, &Remarks::default())
            + &crate::section_of("action", timed);
        for mistake in crate::read("", &text, catalogue).err().iter().flat_map(|all| all.list()) {
            let located = ParseError::new(fields.span.clone(), &mistake.title, "in this action");
            fields.report(mistake.help.iter().fold(located, ParseError::help));
        }
    }
    Some(OfferedAction { title: title?, keys, after_ns, has_button })
}

/// The answer of a step that gives none: the scenario's story, and the documented bug of its variant.
fn documented_answer(plan: &Plan, catalogue: &Catalogue) -> String {
    let story = plan.scenario.story.trim();
    let design = catalogue.design(&plan.scenario.design);
    match design
        .and_then(|design| design.variant(&plan.variant.variant))
        .filter(|variant| variant.broken)
    {
        Some(variant) => {
            format!("{story} The bug is that of the variant `{}`. {}", variant.name, variant.doc)
        }
        None => story.into(),
    }
}
