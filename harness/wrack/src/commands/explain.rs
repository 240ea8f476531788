//! `wrack explain`: describes an entry of the catalogue, a scenario, or the exit codes.

use std::fmt::Write as _;
use std::path::Path;

use wrack_history::catalogue::{
    DesignInfo, Extent, FaultInfo, ParameterInfo, ParameterKind, SENT_UNSYNCED, Tolerance,
    VariantInfo, defaults,
};
use wrack_history::setting::Setting;
use wrack_history::{Catalogue as Names, shell};
use wrack_runner::Catalogue;
use wrack_scenario::Scenario;
use wrack_scenario::system::{JOIN, LEAVE, UPGRADE, WITHHOLD};

use wrack_plain_text::text;

use super::{files, symptoms};
use crate::exit::{self, Exit, Failure};
use crate::output::print;
use crate::source::{self, Source};

/// The name of the page about recording histories.
const HISTORY: &str = "history";

/// The faults that a system file enables, which the catalogue does not list.
const OPERATOR_FAULTS: [(&str, &str); 4] = [
    (
        UPGRADE,
        "A rolling upgrade: restarts the members in `target` one by one with the system file's \
         `upgrade` command. With `rollback`, they return to the old version when the fault ends.",
    ),
    (JOIN, "Adds the members in `target` to the cluster, as `join` in the system file describes."),
    (
        LEAVE,
        "Removes the members in `target` from the cluster with the system file's `leave` command.",
    ),
    (
        WITHHOLD,
        "While this fault lasts, clients do not send `operation`, one of your own operations, to \
         the members in `target`. A search uses it to hold back an operation until later in the \
         run. The operation's call sites then stand out as new, so other faults can target them.",
    ),
];

/// Prints the description of the entry with this name or code.
pub fn explain(designs: &Catalogue, name: &str) -> Result<Exit, Failure> {
    let catalogue = designs.names();
    let page = match page(&catalogue, name) {
        Some(page) => page.replace("`wrack ", &format!("`{} ", shell::program())),
        None if is_scenario(&catalogue, Path::new(name)) => scenarios(&catalogue, name)?,
        None => match wrack_checkers::level_named(name) {
            Some(level) => return explain(designs, level.map_err(Failure::usage)?),
            None => {
                // A misspelt name is no symptom.
                let is_words = !name.contains(['_', '-', '/']) || name.contains(' ');
                symptoms::page(name)
                    .filter(|_| is_words)
                    .ok_or_else(|| unknown(&catalogue, name))?
            }
        },
    };
    print(page).map(|()| Exit::AsExpected)
}

fn is_scenario(catalogue: &Names, word: &Path) -> bool {
    source::exists(word)
        || matches!(source::find_or_alias(word, catalogue)[..], [Source::Search { .. }])
}

/// The descriptions of the scenarios with this path or name.
fn scenarios(catalogue: &Names, name: &str) -> Result<String, Failure> {
    let scenarios = files::scenarios(&[name.into()], catalogue)?;
    Ok(scenarios.iter().map(scenario).collect::<Vec<_>>().join("\n"))
}

fn scenario(scenario: &Scenario) -> String {
    let Scenario { path, title, story, hypothesis, design, .. } = scenario;
    let (story, hypothesis) = (wrap(story), wrap(hypothesis));
    let mut page = format!("{path}: {title}\n\n{story}\n\n{hypothesis}\n\nVariants of {design}\n");
    for variant in &scenario.variants {
        let misses: String = variant.misses.iter().map(|name| format!(", misses {name}")).collect();
        writeln!(page, "  {}: {}{misses}", variant.variant, text::expectation(variant.expected()))
            .expect("writing to a string");
    }
    let (program, word) = (shell::program(), shell::word(path));
    page + &format!("\nRun it\n  {program} run {word}\nCopy it\n  {program} new --copy {word}\n")
}

fn page(catalogue: &Names, name: &str) -> Option<String> {
    let exactly = |candidate: &str| candidate == name;
    let roughly = |candidate: &str| candidate.eq_ignore_ascii_case(name);
    // `drift` is a fault and `DRIFT` a guarantee.
    page_of(catalogue, &exactly).or_else(|| page_of(catalogue, &roughly))
}

/// The description of the first entry whose name or code satisfies `is`.
fn page_of(catalogue: &Names, is: &dyn Fn(&str) -> bool) -> Option<String> {
    if is("exit-codes") {
        let line = |(code, meaning): &(u8, &str)| format!("{code:>3}  {meaning}\n");
        return Some(exit::TABLE.iter().map(line).collect());
    }
    if is(HISTORY) {
        return Some(wrack_importers::RECORDING.to_owned());
    }
    let designs = catalogue.designs.iter();
    if let Some(info) = designs.clone().find(|d| is(d.name) || d.codes.iter().any(|c| is(c))) {
        return Some(design(info));
    }
    if let Some(info) = catalogue.faults.iter().find(|f| is(f.name) || is(f.code)) {
        return Some(fault(info));
    }
    let is_named = |code| wrack_checkers::names().any(|(name, of)| of == code && is(name));
    if let Some(info) =
        catalogue.guarantees.iter().find(|g| is(g.code) || is(g.name) || is_named(g.code))
    {
        let title = format!("{}: {}", text::code_and_name(info.code), info.name);
        return Some(with_parameters(&title, info.doc, info.parameters));
    }
    let workload = catalogue.workloads.iter().find(|workload| is(workload.name)).map(|info| {
        let title = format!("{} (workload; judged by the model {})", info.name, info.model);
        with_parameters(&title, info.doc, info.parameters)
    });
    let model = catalogue.models.iter().find(|model| is(model.name));
    let model =
        model.map(|info| format!("{} (sequential model)\n\n{}\n", info.name, wrap(info.doc)));
    // Some workloads have the name of their model.
    if let Some(page) = workload.into_iter().chain(model).reduce(|one, other| one + "\n" + &other) {
        return Some(page);
    }
    if let Some(info) = catalogue
        .metrics
        .iter()
        .find(|metric| is(metric.name) || wrack_history::metric::code(metric.name).is_some_and(is))
    {
        return Some(format!("{} (metric)\n\n{}\n", info.name, wrap(info.doc)));
    }
    if let Some(info) = catalogue.anomalies.iter().find(|anomaly| is(anomaly.name)) {
        return Some(format!("{} (anomaly of transactions)\n\n{}\n", info.name, wrap(info.doc)));
    }
    if let Some(format) = wrack_importers::ALL.iter().find(|format| is(format.name)) {
        return Some(format!("{} (format of histories)\n\n{}\n", format.name, wrap(format.doc)));
    }
    if let Some((name, doc)) = OPERATOR_FAULTS.into_iter().find(|&(name, _)| is(name)) {
        return Some(format!("{name} (fault for running systems)\n\n{}\n", wrap(doc)));
    }
    let variants = designs.flat_map(|info| info.variants.iter().map(move |one| (info.name, one)));
    let mut pages: Vec<(&VariantInfo, Vec<&str>)> = Vec::new();
    for (design, variant) in variants.filter(|(_, variant)| is(variant.name)) {
        match pages.iter_mut().find(|(other, _)| other.doc == variant.doc) {
            Some((_, designs)) => designs.push(design),
            None => pages.push((variant, vec![design])),
        }
    }
    let page = |(variant, designs): &(&VariantInfo, Vec<&str>)| {
        format!("{} (variant of {})\n\n{}\n", variant.name, designs.join(", "), wrap(variant.doc))
    };
    let pages: Vec<String> = pages.iter().map(page).collect();
    (!pages.is_empty()).then(|| pages.join("\n"))
}

fn unknown(catalogue: &Names, name: &str) -> Failure {
    if let Some(why) = catalogue.missing(name) {
        return Failure::usage(format!("the design \"{name}\" is missing: {why}"));
    }
    let scenarios = source::names();
    let mut names: Vec<&str> = vec!["exit-codes", HISTORY];
    names.extend(wrack_importers::ALL.iter().map(|format| format.name));
    names.extend(scenarios.iter().map(String::as_str));
    names.extend(catalogue.designs.iter().flat_map(|design| {
        let variants = design.variants.iter().map(|variant| variant.name);
        variants.chain(design.codes.iter().copied()).chain([design.name])
    }));
    names.extend(catalogue.faults.iter().flat_map(|fault| [fault.name, fault.code]));
    names.extend(OPERATOR_FAULTS.map(|(name, _)| name));
    names.extend(catalogue.guarantees.iter().map(|guarantee| guarantee.code));
    names.extend(wrack_checkers::names().map(|(name, _)| name));
    names.extend(catalogue.workloads.iter().map(|workload| workload.name));
    names.extend(catalogue.models.iter().map(|model| model.name));
    names.extend(catalogue.metrics.iter().map(|metric| metric.name));
    names.extend(catalogue.anomalies.iter().map(|anomaly| anomaly.name));
    let near = names.iter().max_by(|a, b| {
        let likeness =
            |other: &str| strsim::jaro_winkler(&other.to_lowercase(), &name.to_lowercase());
        likeness(a).total_cmp(&likeness(b))
    });
    let near = near.expect("there is at least one name");
    Failure::usage(format!(
        "unknown name \"{name}\": did you mean \"{near}\"? `{} list --help` shows the lists of names",
        shell::program()
    ))
}

fn design(info: &DesignInfo) -> String {
    let mut page = format!("{}: {}\n\n{}\n", info.name, info.title, wrap(info.doc));
    let mut section = |title: &str, rows: Vec<(String, String)>| {
        if rows.is_empty() {
            return;
        }
        writeln!(page, "\n{title}").expect("writing to a string succeeds");
        for (name, doc) in rows {
            page.push_str(&entry(&name, &doc));
        }
    };
    // A design may need its required parameters to name its nodes.
    if info.parameters.iter().all(|one| one.optional || one.default.is_some()) {
        let nodes = (info.nodes)(&defaults(info.parameters));
        let rows = nodes.iter().map(|name| (name.to_string(), String::new()));
        section("Nodes, with the default parameters", rows.collect());
    }
    let variant = |v: &VariantInfo| (v.name.into(), v.doc.into());
    section("Variants", info.variants.iter().map(variant).collect());
    let guarantees = info.guarantees.iter().map(|code| ((*code).into(), String::new()));
    section("Guarantees", guarantees.collect());
    let (limits, faults): (Vec<&Tolerance>, _) =
        info.tolerates.iter().partition(|tolerance| tolerance.limit().is_some());
    let tolerated = faults.into_iter().map(|t| (t.name().into(), extent(t)));
    section("Tolerated faults, and on how many nodes at once", tolerated.collect());
    let limits = limits.into_iter().filter_map(|limit| limit.fault.strip_prefix("not "));
    section("Does not survive", limits.map(|limit| (limit.into(), String::new())).collect());
    section("Parameters", info.parameters.iter().map(parameter).collect());
    let roles = info.roles.iter().map(|role| ((*role).into(), String::new()));
    section("Roles that its nodes report", roles.collect());
    let named = |n: &wrack_history::catalogue::NamedDoc| (n.name.into(), n.doc.into());
    section("Failpoints", info.failpoints.iter().chain([&SENT_UNSYNCED]).map(named).collect());
    section("Kinds of messages", info.messages.iter().map(named).collect());
    section("Controls", info.controls.iter().map(named).collect());
    section("Facts that a fault can wait for", info.facts.iter().map(named).collect());
    section("Rare situations that runs should reach", info.situations.iter().map(named).collect());
    section("Sources", info.sources.iter().map(|s| ((*s).into(), String::new())).collect());
    page
}

fn extent(tolerance: &Tolerance) -> String {
    match tolerance.nodes {
        Extent::Any => tolerance.share().unwrap_or("any number").into(),
        Extent::Minority => "less than half".into(),
        Extent::AtMost(most) => format!("at most {most}"),
    }
}

fn fault(info: &FaultInfo) -> String {
    let title = format!("{} (fault; its effect is the number of: {})", info.name, info.effect);
    with_parameters(&title, info.doc, info.parameters)
}

fn with_parameters(title: &str, doc: &str, parameters: &[ParameterInfo]) -> String {
    let mut page = format!("{title}\n\n{}\n", wrap(doc));
    if !parameters.is_empty() {
        page.push_str("\nParameters\n");
        for (name, doc) in parameters.iter().map(parameter) {
            page.push_str(&entry(&name, &doc));
        }
    }
    page
}

fn parameter(info: &ParameterInfo) -> (String, String) {
    let default = match info.default {
        Some(default) => format!("default {}", Setting::from(default)),
        None if info.optional => "optional".into(),
        None => "required".into(),
    };
    let kind = match info.kind {
        ParameterKind::Duration => "duration".into(),
        ParameterKind::Offset => "duration with a sign".into(),
        ParameterKind::Integer { min, max } => format!("{min} to {max}"),
        ParameterKind::PerMillion => "share".into(),
        ParameterKind::Flag => "true or false".into(),
        ParameterKind::Choice(names) => names.join(" | "),
        ParameterKind::Delay => "delay".into(),
        ParameterKind::Target => "target".into(),
        ParameterKind::Groups => "groups of targets".into(),
        ParameterKind::Value { .. } => "value of an operation".into(),
        ParameterKind::Function => "endpoint or function".into(),
        ParameterKind::Name => "name".into(),
        ParameterKind::Failpoint => "failpoint of the design".into(),
        ParameterKind::Messages => "all | requests | responses | peers | kind of the design".into(),
    };
    (info.name.into(), format!("{} ({kind}; {default})", info.doc))
}

/// A name, with its description indented below it.
fn entry(name: &str, doc: &str) -> String {
    if doc.is_empty() {
        return format!("  {name}\n");
    }
    let doc = wrap(doc).replace('\n', "\n      ");
    format!("  {name}\n      {doc}\n")
}

/// Breaks a text into lines of at most 88 characters. Paragraphs stay separate, and diagrams stay as they are.
fn wrap(text: &str) -> String {
    let paragraphs = text.split("\n\n").map(|paragraph| {
        let drawn = paragraph.lines().any(|line| line.starts_with("  ") || line.contains("──"));
        if drawn { paragraph.to_owned() } else { fill(paragraph) }
    });
    paragraphs.collect::<Vec<_>>().join("\n\n")
}

fn fill(paragraph: &str) -> String {
    let mut lines = vec![String::new()];
    for word in paragraph.split_whitespace() {
        let line = lines.last_mut().expect("there is a line");
        if !line.is_empty() && line.chars().count() + 1 + word.chars().count() > 88 {
            lines.push(word.to_owned());
            continue;
        }
        if !line.is_empty() {
            line.push(' ');
        }
        line.push_str(word);
    }
    lines.join("\n")
}
