//! `misses` of `[variants.…]`: the objectives that a variant must miss. It is read after the objectives.

use std::collections::BTreeSet;

use wrack_history::metric;

use crate::fields::{Fields, Item};
use crate::objective::{self, metric_of};
use crate::parse_error::ParseError;
use crate::scenario::Expectation;
use crate::sections::{alert, slo, variants};
use crate::slo::Objective;
use crate::suggestion::unknown;
use crate::value;

/// The value of the key for this variant.
pub(crate) fn item<'a>(root: &mut Fields<'a>, variant: &str) -> Option<&'a Item<'a>> {
    let variant = root.get(variants::SECTION.name)?.get_ref().as_table()?.get(variant)?;
    variant.get_ref().as_table()?.get(variants::MISSES.name)
}

pub(crate) fn read(root: &mut Fields, variants: &mut [Expectation], slos: &[Objective]) {
    let written = root.get(slo::SECTION.name).and_then(|item| item.get_ref().as_array());
    // An objective with a mistake has no name.
    if written.is_some_and(|written| written.len() > slos.len()) {
        return;
    }
    let names = objective::names(slos, root.get(alert::SECTION.name).is_some());
    for variant in variants {
        if let Some(item) = item(root, &variant.variant) {
            variant.misses = root.accept(misses(item, &names)).unwrap_or_default();
        }
    }
}

fn misses(item: &Item, names: &[String]) -> Result<BTreeSet<String>, ParseError> {
    let expected = "a list of objectives, such as [\"availability\"]";
    Ok(value::list(item, expected, |one| named(one, names))?.into_iter().flatten().collect())
}

/// The objective of this name, or else all objectives of this metric.
fn named(item: &Item, names: &[String]) -> Result<Vec<String>, ParseError> {
    let word = metric::by_name(value::text(item)?);
    if names.contains(&word) {
        return Ok(vec![word]);
    }
    if names.is_empty() {
        let title = "the scenario has no objective";
        return Err(ParseError::new(item.span(), title, "add an `[[slo]]` for it"));
    }
    let of_metric = Vec::from_iter(names.iter().filter(|name| metric_of(name) == word).cloned());
    if of_metric.is_empty() {
        let mut known = Vec::from_iter(names.iter().flat_map(|name| [metric_of(name), name]));
        known.sort_unstable();
        known.dedup();
        return Err(unknown("objective", &word, item.span(), &known));
    }
    Ok(of_metric)
}

#[cfg(test)]
mod tests {
    use crate::testing::{catalogue, check, read_good};
    use crate::{Remarks, read, write};

    fn valid(misses: &str) -> String {
        let latency = "[[slo]]\nmetric = \"latency\"\nat_most = \"1s\"\n";
        let variant = format!("[variants.reference]\nexpect = \"valid\"\nmisses = {misses}\n");
        format!("{variant}{latency}{latency}quantile = \"p50\"\n")
    }

    #[test]
    fn a_name_stands_for_one_objective_and_a_metric_for_all_of_its_objectives() {
        let misses = |list| Vec::from_iter(read_good(&valid(list)).variants.remove(0).misses);
        assert_eq!(misses("[\"latency p50 of all\"]"), ["latency p50 of all"]);
        assert_eq!(misses("[\"latency\"]"), ["latency p50 of all", "latency p99 of all"]);
    }

    #[test]
    fn a_written_scenario_expects_the_same() {
        let scenario = read_good(&valid("[\"latency\"]"));
        let text = write(&scenario, &catalogue(), &Remarks::default());
        assert_eq!(read("a.toml", &text, &catalogue()).unwrap().variants, scenario.variants);
    }

    #[test]
    fn a_variant_misses_only_objectives_of_its_scenario() {
        check(&valid("[«\"latancy\"»]"), "unknown objective `latancy`\ndid you mean `latency`?");
        check(
            "[variants.reference]\nexpect = \"valid\"\nmisses = [«\"latency\"»]",
            "the scenario has no objective",
        );
        check(
            "[variants.reference]\nexpect = «\"latency\"»",
            "`latency` is a metric, not a guarantee\nmisses = [\"latency\"]",
        );
    }
}
