//! The pages of the manual: the references are current and complete, and all links lead somewhere.

pub mod commands;
mod keys;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use wrack_history::catalogue::{Catalogue, DesignInfo, MetricInfo, ParameterInfo, ParameterKind};
use wrack_history::setting::Setting;
use wrack_plain_text::text::name_of;
use wrack_scenario::Scenario;

use crate::program::root;

/// All files with this extension below a folder of the repository, without links.
fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let (path, kind) = (entry.path(), entry.file_type().unwrap());
        if kind.is_dir() {
            found.extend(files(&path, extension));
        } else if kind.is_file() && path.extension().is_some_and(|one| one == extension) {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// A description as Markdown. Diagrams become blocks of code.
fn prose(doc: &str) -> String {
    let paragraph =
        |text: &str| match text.lines().any(|line| line.starts_with("  ") || line.contains("──"))
        {
            true => format!("```text\n{text}\n```\n\n"),
            false => format!("{text}\n\n"),
        };
    doc.split("\n\n").map(paragraph).collect()
}

pub fn cell(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ").replace('|', "\\|")
}

/// A page with a link to each section.
fn gallery(title: &str, sections: impl Iterator<Item = (impl ToString, String)>) -> String {
    let sections = Vec::from_iter(sections.map(|(name, text)| (name.to_string(), text)));
    let links: Vec<String> =
        sections.iter().map(|(name, _)| format!("[{name}](#{})", anchor(name))).collect();
    let mut page = format!(
        "# {title}\n\n`wrack explain NAME` prints each entry with more details.\n\n{}\n\n",
        links.join(" · ")
    );
    sections.iter().for_each(|(name, text)| write!(page, "## {name}\n\n{text}").unwrap());
    page.trim_end().to_owned() + "\n"
}

fn with_parameters(doc: &str, parameters: &[ParameterInfo]) -> String {
    prose(doc) + &parameter_table(parameters)
}

/// A table of parameters, or nothing if there are none.
fn parameter_table(parameters: &[ParameterInfo]) -> String {
    if parameters.is_empty() {
        return String::new();
    }
    let mut table = "| parameter | default | meaning |\n|---|---|---|\n".to_owned();
    for parameter in parameters {
        let default = match parameter.default {
            Some(default) => format!("`{}`", Setting::from(default)),
            None if parameter.optional => "not set".into(),
            None => "required".into(),
        };
        let values = match parameter.kind {
            ParameterKind::Integer { min, max } => format!(" ({min} to {max})"),
            ParameterKind::Choice(names) => format!(" (`{}`)", names.join("`, `")),
            _ => String::new(),
        };
        let meaning = cell(parameter.doc);
        writeln!(table, "| `{}` | {default} | {meaning}{values} |", parameter.name).unwrap();
    }
    table + "\n"
}

fn design(info: &DesignInfo, scenarios: &[Scenario]) -> String {
    let mut text = format!("**{}**\n\n{}", info.title, prose(info.doc));
    let nodes = (info.nodes)(&wrack_history::catalogue::defaults(info.parameters));
    writeln!(text, "Default nodes: `{}`\n", nodes.join("`, `")).unwrap();
    text += &parameter_table(info.parameters);
    text += "| variant | change | incident that shows it |\n|---|---|---|\n";
    for variant in info.variants {
        let of_design =
            scenarios.iter().filter(|one| one.design == info.name && one.swarm.is_none());
        let mut runs = of_design.flat_map(|one| one.variants.iter().map(move |run| (one, run)));
        let shown = runs.find(|(_, run)| run.variant == variant.name).map(|(scenario, run)| {
            let Scenario { title, name, .. } = scenario;
            format!(
                "{}: `wrack run {name} --variant {}` {}",
                cell(title),
                run.variant,
                match run.expected() {
                    "valid" => "is valid".to_owned(),
                    code => format!("violates {}", name_of(code)),
                }
            )
        });
        writeln!(
            text,
            "| `{}` | {} | {} |",
            variant.name,
            cell(variant.doc),
            shown.unwrap_or_default()
        )
        .unwrap();
    }
    let sources: Vec<String> = info.sources.iter().map(|source| cell(source)).collect();
    match sources.is_empty() {
        true => text + "\n",
        false => format!("{text}\nSources: {}\n\n", sources.join("; ")),
    }
}

pub fn scenarios(names: &Catalogue) -> Vec<Scenario> {
    read_scenarios(names).into_iter().map(Result::unwrap).collect()
}

/// Like [`scenarios`]. A build without some designs cannot read their scenarios.
pub fn read_scenarios(names: &Catalogue) -> Vec<Result<Scenario, wrack_scenario::Diagnostics>> {
    let all = files(&root().join("scenarios"), "toml");
    let read = |path: &PathBuf| {
        let name = path.strip_prefix(root()).unwrap().to_str().unwrap();
        let text = fs::read_to_string(path).unwrap();
        let complete = wrack_scenario::bring_in_files(name, &text, |file, _| {
            fs::read_to_string(path.with_file_name(file)).map_err(|error| error.to_string())
        });
        wrack_scenario::read(name, &complete.unwrap().text, names)
    };
    all.iter().filter(|path| !path.parent().unwrap().ends_with("gamedays")).map(read).collect()
}

#[test]
#[ignore = "slow"]
fn the_galleries_are_those_of_the_catalogue() {
    let names = wrack_runner::Catalogue::builtin().names();
    let scenarios = scenarios(&names);
    let designs = names.designs.iter().map(|info| (info.name, design(info, &scenarios)));
    let faults =
        names.faults.iter().map(|info| (info.name, with_parameters(info.doc, info.parameters)));
    let guarantees = names.guarantees.iter().map(|info| {
        let text = with_parameters(info.doc, info.parameters);
        (name_of(info.code), format!("Code in JSON: `{}`\n\n{text}", info.code))
    });
    let guarantees = BTreeMap::from_iter(guarantees).into_iter();
    for (file, page) in [
        ("designs.md", gallery("Designs", designs)),
        ("faults.md", gallery("Faults", faults)),
        ("definitions.md", gallery("Definitions of the guarantees", guarantees)),
    ] {
        is_current(file, &page);
    }
}

const METRICS: &str = "\
# Metrics

An [`[[slo]]`](../slos.md) sets a limit on one of these metrics. That page explains [how
requests are counted](../slos.md#which-requests-count), and [Recovery](../../concepts/recovery.md) how faults are. The gate also compares [a few more](../gate.md#policy).

| metric | limit | definition |
|---|---|---|
";

fn metric(info: &MetricInfo) -> String {
    let key = if info.higher_is_better { "at_least" } else { "at_most" };
    let unit = match info.kind {
        ParameterKind::PerMillion => "share",
        ParameterKind::Integer { .. } => "count",
        _ => "duration",
    };
    format!("| `{}` | `{key}` a {unit} | {} |\n", info.name, cell(info.doc))
}

#[test]
#[ignore = "slow"]
fn the_metrics_are_those_of_the_catalogue() {
    let mut metrics = wrack_runner::Catalogue::builtin().names().metrics;
    metrics.sort_by_key(|info| info.name);
    let rows: String = metrics.into_iter().map(metric).collect();
    is_current("metrics.md", &format!("{METRICS}{rows}"));
}

const BLESS: &str =
    "WRACK_BLESS=1 cargo test -p wrack --test suite -- --include-ignored manual:: causes::";

/// Compares a generated page with the manual, or writes it.
fn is_current(file: &str, page: &str) {
    matches_file(&format!("docs/reference/generated/{file}"), page);
}

/// Compares a page with a file of the repository, or writes it. The file begins with its command.
pub fn matches_file(file: &str, page: &str) {
    let path = root().join(file);
    let page = format!("> Generated by `{BLESS}`. Do not edit.\n\n{page}");
    if std::env::var_os("WRACK_BLESS").is_some() {
        fs::write(&path, &page).unwrap();
    }
    assert!(fs::read_to_string(path).unwrap() == page, "{file} is old: write it with {BLESS}");
}

/// The anchor of a heading, as GitHub makes it.
fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

/// The text of a page outside of its blocks of code.
fn without_code(page: &Path) -> String {
    fs::read_to_string(page).unwrap().split("```").step_by(2).collect()
}

fn leads_somewhere(page: &Path, link: &str) -> bool {
    let (path, wanted) = link.split_once('#').unwrap_or((link, ""));
    let target = if path.is_empty() { page.to_owned() } else { page.with_file_name(path) };
    let is_wanted =
        |line: &str| line.starts_with('#') && anchor(line.trim_start_matches(['#', ' '])) == wanted;
    target.exists() && (wanted.is_empty() || without_code(&target).lines().any(is_wanted))
}

#[test]
#[ignore = "slow"]
fn each_link_leads_to_a_file_and_a_heading_and_the_index_has_each_page() {
    let manual = files(&root().join("docs"), "md");
    let mut pages =
        ["README.md", "CHANGELOG.md", "CONTRIBUTING.md"].map(|name| root().join(name)).to_vec();
    let folders = ["ci", "harness", "models", "scenarios"];
    pages.extend(folders.iter().flat_map(|folder| files(&root().join(folder), "md")));
    let (mut count, mut broken) = (0, Vec::new());
    for page in pages.iter().chain(&manual) {
        let text = without_code(page);
        let links = text.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
        for link in links.filter(|link| !link.contains("://")) {
            count += 1;
            broken.extend(
                (!leads_somewhere(page, link)).then(|| format!("{}: {link}", page.display())),
            );
        }
    }
    assert!(count > 100 && broken.is_empty(), "of {count} links: {broken:#?}");
    let index = without_code(&root().join("docs/README.md"));
    for page in manual.iter().map(|page| page.strip_prefix(root().join("docs")).unwrap().display())
    {
        let page = page.to_string();
        assert!(
            page == "README.md" || index.contains(&format!("]({page})")),
            "the index lacks {page}"
        );
    }
}
