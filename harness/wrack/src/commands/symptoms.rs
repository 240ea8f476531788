//! Finds scenarios by the words of a symptom. The table is that of the manual's page.

use std::collections::BTreeSet;

use wrack_history::shell;

const PAGE: &str = include!(concat!(env!("OUT_DIR"), "/symptoms.rs"));

/// A row of the table.
pub struct Symptom {
    words: &'static str,
    scenario: &'static str,
    variant: &'static str,
    fix: &'static str,
}

fn all() -> impl Iterator<Item = Symptom> {
    PAGE.lines().filter_map(|line| {
        let [_, words, scenario, variant, fix, _] =
            line.split('|').map(str::trim).collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let name = |cell: &'static str| cell.split('`').nth(1);
        Some(Symptom { words, scenario: name(scenario)?, variant: name(variant)?, fix })
    })
}

/// The beginnings of the words that carry meaning, so that `charge` finds `charged`.
fn stems(text: &str) -> BTreeSet<String> {
    const COMMON: [&str; 12] =
        ["after", "and", "are", "for", "has", "not", "our", "that", "the", "was", "were", "with"];
    let text = text.to_lowercase();
    let words = text
        .split(|c: char| !c.is_alphanumeric())
        .filter(|word| word.len() > 2 && !COMMON.contains(word));
    words.map(|word| word.trim_end_matches('s').chars().take(5).collect()).collect()
}

/// The entries whose text has the most words of the query, if that is at least half of them.
pub fn best<T>(
    query: &str,
    entries: impl IntoIterator<Item = T>,
    text: impl Fn(&T) -> String,
) -> Vec<T> {
    let wanted = stems(query);
    let scored = entries
        .into_iter()
        .map(|entry| (stems(&text(&entry)).intersection(&wanted).count(), entry));
    let scored: Vec<_> =
        scored.filter(|(score, _)| *score > 0 && score * 2 >= wanted.len()).collect();
    let most = scored.iter().map(|(score, _)| *score).max();
    scored.into_iter().filter(|(score, _)| Some(*score) == most).map(|(_, entry)| entry).collect()
}

/// The symptoms that the scenario of this name shows.
pub fn of(scenario: &str) -> String {
    let own =
        all().filter(|symptom| scenario.trim_end_matches(".toml").ends_with(symptom.scenario));
    own.map(|symptom| symptom.words).collect::<Vec<_>>().join(" ")
}

/// The symptoms that fit the query, each with its command and its fix.
pub fn page(query: &str) -> Option<String> {
    let entry = |Symptom { words, scenario, variant, fix }| {
        format!(
            "{words}\n  see it  {} run {scenario} --variant {variant}\n  fix     {fix}\n",
            shell::program()
        )
    };
    let found: Vec<_> =
        best(query, all(), |symptom| symptom.words.into()).into_iter().map(entry).collect();
    (!found.is_empty()).then(|| found.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_row_names_a_variant_of_a_scenario() {
        assert_eq!(all().count(), PAGE.lines().filter(|line| line.starts_with("| ")).count() - 1);
        for Symptom { scenario, variant, .. } in all() {
            let text = crate::source::one(scenario.as_ref()).unwrap().text().unwrap();
            assert!(text.contains(&format!("[variants.{variant}]")), "{scenario} {variant}");
        }
    }

    #[test]
    fn a_symptom_is_found_by_other_forms_of_its_words() {
        for (query, family) in [
            ("we charge a customer twice", "ledger/"),
            ("users see old data after a deploy", "schema-migration/"),
            ("machines that nobody owns", "operator/"),
            ("Logged out", "sessions/"),
        ] {
            assert!(
                page(query).is_some_and(|page| page.contains(family)),
                "{query}: {:?}",
                page(query)
            );
        }
        assert_eq!(page("the xylophone"), None);
    }
}
