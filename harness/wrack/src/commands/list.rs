//! `wrack list`: lists the entries of the catalogue.

use serde_json::{Value, json};
use wrack_history::catalogue::EngineInfo;
use wrack_history::shell;
use wrack_plain_text::document::{Document, Line, Tone};
use wrack_plain_text::text;
use wrack_runner::{Catalogue, engines};
use wrack_scenario::Scenario;

use super::{files, gameday, symptoms};
use crate::cli::{Format, Kind};
use crate::exit::{Exit, Failure};
use crate::output::{print, show};

/// One row of a list: a name and its description.
struct Row {
    name: String,
    about: String,
}

impl Row {
    fn new(name: impl Into<String>, about: impl Into<String>) -> Self {
        Self { name: name.into(), about: about.into() }
    }
}

/// Prints all entries of one kind, or those that fit the words.
pub fn list(designs: &Catalogue, kind: Kind, words: &str, format: Format) -> Result<Exit, Failure> {
    let mut rows = rows(designs, kind)?;
    if !words.is_empty() {
        rows = symptoms::best(words, rows, |row| {
            format!("{} {} {}", row.name, row.about, symptoms::of(&row.name))
        });
    }
    if rows.is_empty() && !words.is_empty() && format == Format::Human {
        return Err(Failure::usage(format!(
            "nothing matches \"{words}\": try fewer or different words"
        )));
    }
    match format {
        Format::Json => {
            let row = |row: &Row| json!({"name": row.name, "about": row.about});
            print(format!("{:#}\n", Value::from(rows.iter().map(row).collect::<Vec<_>>())))?;
        }
        Format::Human => show(table(rows))?,
    }
    Ok(Exit::AsExpected)
}

fn table(rows: Vec<Row>) -> Document {
    let cells = |row: Row| vec![Line::styled(Tone::Strong, row.name), row.about.into()];
    let mut table = Document::default();
    table.table(Vec::new(), rows.into_iter().map(cells).collect());
    table
}

fn rows(designs: &Catalogue, kind: Kind) -> Result<Vec<Row>, Failure> {
    let catalogue = designs.names();
    Ok(match kind {
        Kind::Designs => {
            let row = |info: &&_| {
                let info: &wrack_history::catalogue::DesignInfo = info;
                Row::new(info.name, info.title)
            };
            let missing = catalogue.services.iter().filter_map(|(name, engine)| {
                engine.missing.map(|why| Row::new(*name, format!("Missing: {why}.")))
            });
            catalogue.designs.iter().map(row).chain(missing).collect()
        }
        Kind::Variants => {
            let variants = |info: &&'static wrack_history::catalogue::DesignInfo| {
                let name = info.name;
                info.variants.iter().map(move |v| Row::new(format!("{name} {}", v.name), v.doc))
            };
            catalogue.designs.iter().flat_map(variants).collect()
        }
        Kind::Faults => {
            let row = |info: &&'static wrack_history::catalogue::FaultInfo| {
                Row::new(info.name, first_sentence(info.doc))
            };
            catalogue.faults.iter().map(row).collect()
        }
        Kind::Guarantees => {
            let row = |info: &&'static wrack_history::catalogue::GuaranteeInfo| {
                let (name, about) = (text::name_of(info.code), first_sentence(info.doc));
                Row::new(info.code, format!("{name}: {about}"))
            };
            catalogue.guarantees.iter().map(row).collect()
        }
        Kind::Workloads => {
            let row = |info: &&'static wrack_history::catalogue::WorkloadInfo| {
                let functions = info.functions.join(", ");
                Row::new(info.name, format!("{functions}: {}", first_sentence(info.doc)))
            };
            catalogue.workloads.iter().map(row).collect()
        }
        Kind::Models => {
            let rows = catalogue.models.iter();
            rows.map(|info| Row::new(info.name, first_sentence(info.doc))).collect()
        }
        Kind::Metrics => {
            let rows = catalogue.metrics.iter();
            rows.map(|info| Row::new(info.name, first_sentence(info.doc))).collect()
        }
        Kind::Scenarios => scenarios(designs)?,
        Kind::Gamedays => gamedays(designs)?,
        Kind::Systems => systems(designs),
        Kind::Engines => engines::ALL.into_iter().map(engine).collect(),
        Kind::Formats => {
            let row = |format: &&wrack_importers::Format| {
                Row::new(format.name, first_sentence(format.doc))
            };
            wrack_importers::ALL.iter().map(row).collect()
        }
    })
}

/// An engine: whether it is deterministic, how many nodes it supports, and which faults.
fn engine(info: &EngineInfo) -> Row {
    let repeats = if info.deterministic { "deterministic" } else { "not deterministic" };
    let nodes = match info.nodes_max {
        Some(most) => format!("at most {most} nodes"),
        None => "any number of nodes".into(),
    };
    let faults = match info.faults_refused {
        [] => shell::named("all faults of `wrack list faults`"),
        refused => format!("all faults except {}", refused.join(", ")),
    };
    let missing = info.missing.map(|why| format!(" Missing: {why}.")).unwrap_or_default();
    Row::new(info.name, format!("{repeats}; {nodes}; {faults}. {}{missing}", info.doc))
}

/// All scenarios that can be named, with the expected verdicts of their variants.
fn scenarios(designs: &Catalogue) -> Result<Vec<Row>, Failure> {
    let row = |scenario: Scenario| {
        let expected = |variant: &wrack_scenario::Expectation| {
            format!("{} → {}", variant.variant, text::name_of(variant.expected()))
        };
        let variants: Vec<_> = scenario.variants.iter().map(expected).collect();
        Row::new(scenario.path, format!("{} ({})", scenario.title, variants.join(", ")))
    };
    Ok(files::all_scenarios(&designs.names())?.into_iter().map(row).collect())
}

/// Every running system that comes with the program.
fn systems(designs: &Catalogue) -> Vec<Row> {
    if cfg!(not(feature = "systems")) {
        let missing = concat!("Missing: ", wrack_history::built_without!("systems"), ".");
        return vec![Row::new("…", missing)];
    }
    let row = |system: wrack_scenario::System| {
        let expect = text::expectation(system.expect.as_deref().unwrap_or("valid"));
        let package = system.package.map(|name| format!("; Debian package {name}"));
        let package = package.unwrap_or_default();
        Row::new(system.name.as_str(), format!("{} ({expect}{package})", system.title))
    };
    super::system::all(designs).into_iter().map(row).collect()
}

fn gamedays(designs: &Catalogue) -> Result<Vec<Row>, Failure> {
    let mut rows = Vec::new();
    for source in files::all_sources()? {
        if files::is_gameday(&source)? {
            let day = gameday::read(designs, &source)?;
            rows.push(Row::new(day.path, format!("{} ({} steps)", day.title, day.steps.len())));
        }
    }
    Ok(rows)
}

/// The first sentence of a text, on one line.
pub fn first_sentence(text: &str) -> String {
    let end = text.find(". ").or_else(|| text.find(".\n")).map_or(text.len(), |end| end + 1);
    text[..end].split_whitespace().collect::<Vec<_>>().join(" ")
}
