//! `remedies` of a step: alternatives of its scenario, among which the team chooses.

use wrack_history::SmolStr;

use super::Plan;
use crate::fields::Item;
use crate::parse_error::ParseError;
use crate::scenario::Scenario;
use crate::suggestion::position;
use crate::value;

/// An alternative of a step's scenario, which runs with the seed of the step.
#[derive(Clone, Debug)]
pub struct Remedy {
    /// The name of the alternative.
    pub name: SmolStr,
    /// The choice that the team sees.
    pub title: String,
    /// The scenario as that alternative.
    pub plan: Plan,
}

/// `open` returns the scenario of the step as the alternative of a name.
pub(super) fn read(
    item: &Item,
    played: &Plan,
    open: impl Fn(&str) -> Result<Scenario, String>,
) -> Result<Vec<Remedy>, ParseError> {
    let alternatives = &played.scenario.alternatives;
    let names = Vec::from_iter(alternatives.iter().map(|one| one.name.as_str()));
    let what = format!("alternative of `{}`", played.scenario.name);
    let expected = "a list of alternatives of the scenario, such as [\"shorter-lease\"]";
    let mut remedies = Vec::<Remedy>::new();
    for (name, span) in value::list(item, expected, |one| Ok((value::name(one)?, one.span())))? {
        let add = |mistake: ParseError| {
            mistake.help(format!("a remedy needs `[alternatives.{name}]` in the scenario"))
        };
        let alternative =
            &alternatives[position(&what, &name, span.clone(), &names).map_err(add)?];
        if remedies.iter().any(|earlier| earlier.name == name) {
            return Err(ParseError::new(span, format!("`{name}` is listed twice"), "remove it"));
        }
        let scenario = open(&name).map_err(|why| ParseError::new(span, why, "cannot be run"))?;
        let title = alternative.title.clone();
        remedies.push(Remedy { name, title, plan: plan(scenario, played) });
    }
    Ok(remedies)
}

/// A remedy keeps the variant of the step, unless it names another one or its design lacks that variant.
fn plan(scenario: Scenario, played: &Plan) -> Plan {
    let name = scenario.chosen_variant.as_ref().unwrap_or(&played.variant.variant);
    let named = |name: &str| scenario.variants.iter().find(|one| one.variant == name);
    let variant = named(name).or(named("reference")).unwrap_or(&scenario.variants[0]).clone();
    Plan { scenario, variant, seeds: played.seeds.clone() }
}
