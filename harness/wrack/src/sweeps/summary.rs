//! The result of a sweep, as files and as text.

use std::cmp::Reverse;
use std::path::Path;

use wrack_history::gameday::Standing;
use wrack_plain_text::human::document;
use wrack_plain_text::text::counted;
use wrack_runner::GroupSummary;
use wrack_runner::sweep::{self, GroupReport, Report, SignatureReport, Tally};

use super::Plan;
use crate::exit::{Exit, Failure, shortfalls};
use crate::output::{print, write_file};
use crate::results::write_json;

/// Writes the summary and the report, and prints the summary. `advice` replaces the coverage of a group, if it returns
/// something.
pub fn finish(
    folder: &Path,
    plan: &Plan,
    tallies: &[Tally],
    json: bool,
    advice: &dyn Fn(&GroupReport) -> Option<String>,
) -> Result<Exit, Failure> {
    let (functions, entered) = super::functions::finish(folder, &sweep::functions(tallies))?;
    let report = Report { functions, ..sweep::report(tallies) };
    write_json(&folder.join("summary.json"), &report)?;
    let html = wrack_reports::sweep_html(&report_data(plan, &report));
    write_file(&folder.join("report.html"), |to| to.write_all(html.as_bytes()))?;
    let text = match json {
        true => serde_json::to_string_pretty(&report).expect("a report is plain data") + "\n",
        false => entered + &human(&report, advice),
    };
    print(text)?;
    Ok(report.standing.into())
}

fn report_data(plan: &Plan, report: &Report) -> wrack_reports::Sweep {
    let group = |group: &sweep::GroupReport| wrack_reports::SweepGroup {
        scenario: group.summary.scenario.clone(),
        variant: group.summary.variant.clone(),
        expected: group.summary.expected.clone(),
        as_expected: (group.standing != Standing::Unknown)
            .then_some(group.standing == Standing::AsExpected),
        seeds: group.summary.seeds,
        found: group.summary.found,
        failures: group.failures.clone(),
        unknown: group.unknown.clone(),
        at_most_per_million: group.at_most.map(|share| (share * 1_000_000.0).ceil() as u64),
        coverage: group
            .sometimes
            .iter()
            .chain(&group.cells)
            .map(|(k, v)| (k.clone(), *v))
            .collect(),
        missing: group.missing.clone(),
        errors: group.errors.lines(),
        places: group.places.lines(),
    };
    let cluster = |one: &sweep::SignatureReport| wrack_reports::SweepCluster {
        scenario: one.scenario.clone(),
        variant: one.variant.clone(),
        code: one.code.clone(),
        shape: one.shape.clone(),
        expected: one.expected,
        seeds: one.seeds.clone(),
        example: one.example.clone(),
    };
    wrack_reports::Sweep {
        seeds: plan.seeds.clone(),
        functions: report.functions.tables(),
        groups: report.groups.iter().map(group).collect(),
        clusters: report.signatures.iter().map(cluster).collect(),
    }
}

fn human(report: &Report, advice: &dyn Fn(&GroupReport) -> Option<String>) -> String {
    let mut text = String::new();
    let mut last_advice = None;
    for group in &report.groups {
        let GroupSummary { scenario, variant, expected, found, seeds, .. } = &group.summary;
        let standing = group.standing;
        let found = match group.at_most {
            Some(at_most) => format!(
                "anomalies in 0 of {found} seeds; at most {:.2} % of all seeds fail (95 % confidence)",
                100.0 * at_most
            ),
            None => {
                format!("{} in {found} of {seeds} seeds", wrack_plain_text::text::shown(expected))
            }
        };
        let case = wrack_plain_text::text::case(scenario, variant);
        text += &format!("{standing}: {case}: {found}\n");
        if let Some(first) = group.failures.first() {
            text += &format!(
                "  {} not as expected, the first with seed {first}\n",
                group.failures.len()
            );
        }
        text += &shortfalls(&group.summary);
        if let Some(pooled) = &group.summary.pooled {
            text += &format!("  {pooled}\n");
        }
        for missing in &group.missing {
            text += &format!("  {missing}\n");
        }
        text += &group.errors.text();
        text += &group.places.text();
        if let Some(advice) = advice(group) {
            if variant != "reference" && group.failures.is_empty() {
                text += "  the bug of this variant was not found\n";
            }
            // Variants of a design usually get the same advice.
            if last_advice.as_ref() != Some(&advice) {
                text += &advice;
            }
            last_advice = Some(advice);
            continue;
        }
        for (name, reached) in &group.sometimes {
            text += &format!("  reached in {reached} seeds: {name}\n");
        }
        if !group.cells.is_empty() {
            let reached = group.cells.values().filter(|seeds| **seeds > 0).count();
            let all = group.cells.len();
            text += &format!("  {reached} of {all} combinations of fault and role occurred\n");
        }
        for (cell, _) in group.cells.iter().filter(|(_, seeds)| **seeds == 0) {
            text += &format!("  did not occur: {cell}\n");
        }
    }
    text + &kinds(&report.signatures)
}

/// A line for each kind of failure. A kind that only accompanies another one stands below that, because one bug often
/// breaks several guarantees.
fn kinds(all: &[SignatureReport]) -> String {
    let mut by_seeds = Vec::from_iter(all.iter().enumerate());
    by_seeds.sort_by_key(|(_, kind)| Reverse(kind.seeds.len()));
    let mut blocks: Vec<(usize, &SignatureReport, Vec<String>)> = Vec::new();
    for (place, kind) in by_seeds {
        match blocks.iter_mut().find(|(_, other, _)| accompanies(kind, other)) {
            Some((.., with)) => with.push(format!("{} in {}", name(kind), seeds(kind))),
            None => blocks.push((place, kind, Vec::new())),
        }
    }
    blocks.sort_by_key(|(place, ..)| *place);
    let lines = |(_, kind, with): (usize, &SignatureReport, Vec<String>)| {
        let SignatureReport { scenario, variant, example, .. } = kind;
        let (name, seeds) = (name(kind), seeds(kind));
        let expected = if kind.expected { "" } else { " (NOT EXPECTED)" };
        let with = (!with.is_empty()).then(|| format!("  with it: {}", with.join("; ")));
        let case = wrack_plain_text::text::case(scenario, variant);
        let line = format!("{case} {name}{expected} in {seeds}, such as {example}");
        [line].into_iter().chain(with)
    };
    document(blocks.into_iter().flat_map(lines).collect())
}

/// Whether a kind first showed together with the other, and never without it.
fn accompanies(kind: &SignatureReport, other: &SignatureReport) -> bool {
    (&kind.example, kind.expected) == (&other.example, other.expected)
        && kind.seeds.iter().all(|seed| other.seeds.binary_search(seed).is_ok())
}

fn name(SignatureReport { code, shape, .. }: &SignatureReport) -> String {
    let colon = if shape.is_empty() { "" } else { ": " };
    format!("{}{colon}{shape}", wrack_plain_text::text::name_of(code))
}

fn seeds(kind: &SignatureReport) -> String {
    counted(kind.seeds.len() as u64, "seeds")
}

#[cfg(test)]
mod tests {
    use super::{SignatureReport, kinds};

    #[test]
    fn a_kind_that_never_shows_alone_has_no_line_of_its_own() {
        let kind = |code: &str, seeds: &[u64]| SignatureReport {
            scenario: "s".into(),
            variant: "v".into(),
            code: code.into(),
            shape: Default::default(),
            expected: true,
            seeds: seeds.iter().map(|seed| (*seed).into()).collect(),
            example: seeds[0].to_string(),
        };
        let all = [kind("A", &[1]), kind("B", &[1, 2, 3]), kind("C", &[1, 4]), kind("D", &[2])];
        let lines = "s v B in 3 seeds, such as 1\n  with it: A in 1 seed\n\
                     s v C in 2 seeds, such as 1\ns v D in 1 seed, such as 2\n";
        assert_eq!(kinds(&all), lines);
    }
}
