//! `wrack new --architecture`: writes an example, or drafts an architecture from traces and manifests.
//!
//! `formats` and `spans` read the exports, and `requests` turns their `tree` into requests and calls. Without traces,
//! `manifests` guesses those. `graph` and `ways` summarise them for each endpoint, `draft` and `steps` write the file, and
//! `check` compares a run of it with the traces. Text from the traces gets into the file only through `names`.

mod check;
mod draft;
mod formats;
mod graph;
mod manifests;
mod names;
mod requests;
mod spans;
mod steps;
mod tree;
mod ways;

use std::path::{Path, PathBuf};

use wrack_plain_text::text::counted;
use wrack_runner::{Case, Catalogue};
use wrack_scenario::{Scenario, bring_in_files};

use self::draft::{Draft, Names};
use self::graph::Graph;
use self::manifests::Manifests;
use self::spans::Span;
use super::{file, is_other_file, require_free, write_new, wrote};
use crate::cli::New;
use crate::exit::{Exit, Failure};
use crate::output::{self, Kind, print};
use crate::source::{self, Source};

const DEFAULT_NAME: &str = "architecture";
/// The largest text of one file with traces.
const TRACES_MEBIBYTES_MAX: u64 = 256;
const NO_SPANS: &str = "no spans: expected the JSON of OTLP, Jaeger or Zipkin";

pub fn write(options: &New, designs: &Catalogue) -> Result<Exit, Failure> {
    let mut traces = options.traces.clone();
    let mut name = options.name.as_deref().unwrap_or(DEFAULT_NAME);
    if is_other_file(name.as_ref()) || name.ends_with(".jsonl") {
        traces.push(name.into());
        name = DEFAULT_NAME;
    }
    let path = file(name);
    if traces.is_empty() && options.manifests.is_empty() {
        write_new(&path, include_str!("architecture.toml.in"), &designs.names())?;
    } else {
        require_free(&path)?;
        write_draft(
            &path,
            &traces,
            &Manifests::read(&options.manifests, &path, !traces.is_empty())?,
            designs,
        )?;
    }
    wrote(&path, "run")
}

fn write_draft(
    path: &Path,
    traces: &[PathBuf],
    manifests: &Manifests,
    designs: &Catalogue,
) -> Result<(), Failure> {
    let tree = tree::Tree::new(
        traces
            .iter()
            .map(|path| spans_in(path))
            .collect::<Result<Vec<_>, _>>()?
            .into_iter()
            .flatten()
            .collect(),
    );
    let graph =
        &Graph::of(&if traces.is_empty() { manifests.requests() } else { requests::of(&tree) });
    if graph.traces() == 0 {
        return Err(Failure::input(match traces {
            [] => "the manifests have no Service that users could call: add the file that has it",
            _ => {
                "the traces contain no request from a user: export whole traces, with their root spans"
            }
        }));
    }
    let names = &Names::new(graph);
    let draft = Draft { graph, names, manifests, spans: tree.spans.len() };
    let phases = format!("\n[phases]\nfaults = \"{}s\"\n", check::seconds(graph));
    let scenario = &read(path, &(draft.text(&[]) + &phases), designs)?;
    let mut rows = Vec::new();
    if let Some(architecture) = scenario.architecture.as_ref().filter(|_| !traces.is_empty()) {
        let run =
            Case { scenario, design: designs.of(scenario), variant: &scenario.variants[0] }.run(0);
        rows = check::rows(graph, names, &run, architecture);
        output::show(check::table(&rows))?;
    }
    let differences = Vec::from_iter(rows.iter().filter(|row| row.differs));
    let text = draft.text(&differences);
    let guesses = text.matches(draft::GUESS).count();
    output::write(path, Kind::New, text)?;
    match differences.len() {
        _ if rows.is_empty() => {}
        0 => print("a run of the draft matches the traces within a fifth\n")?,
        count => print(format!(
            "more than a fifth off: {} of {}, each marked with `{}`\n",
            count,
            counted(rows.len() as u64, "values"),
            draft::DIFFERS
        ))?,
    }
    print(format!("check the {guesses} lines that are marked as a guess\n"))
}

fn read(path: &Path, text: &str, designs: &Catalogue) -> Result<Scenario, Failure> {
    let shown = path.display().to_string();
    // The folder of the draft may not exist yet, and paths lead through it.
    path.parent().into_iter().for_each(|folder| _ = std::fs::create_dir_all(folder));
    let complete =
        bring_in_files(&shown, text, |file, _| Source::File(path.into()).beside(file).imported());
    complete
        .and_then(|complete| wrack_scenario::read(&shown, &complete.text, &designs.names()))
        .map_err(|mistakes| {
            let first = &mistakes.list()[0];
            Failure::input(format!(
                "cannot draft an architecture: {}",
                [&first.title]
                    .into_iter()
                    .chain(&first.help)
                    .cloned()
                    .collect::<Vec<_>>()
                    .join("; ")
            ))
        })
}

/// The spans in a file, or in the JSON files of a folder and of the folders inside it.
fn spans_in(path: &Path) -> Result<Vec<Span>, Failure> {
    let mut spans = Vec::new();
    let mut pending = vec![path.to_owned()];
    while let Some(next) = pending.pop() {
        let failed = |error| Failure::file(next.display(), error);
        if !next.is_dir() {
            let wrong = |why: String| Failure::input(format!("{}: {why}", next.display()));
            if next.metadata().is_ok_and(|data| data.len() > TRACES_MEBIBYTES_MAX << 20) {
                return Err(wrong(format!(
                    "the file is larger than {TRACES_MEBIBYTES_MAX} MiB: export fewer traces"
                )));
            }
            let text = wrack_importers::unpacked_text(
                &mut *source::open(&next).map_err(failed)?,
                TRACES_MEBIBYTES_MAX,
            )
            .map_err(wrong)?;
            spans.extend(formats::read(&text).map_err(wrong)?);
            continue;
        }
        for entry in std::fs::read_dir(&next).map_err(failed)? {
            let entry = entry.map_err(failed)?;
            let name = entry.file_name().to_string_lossy().to_lowercase();
            let is_json = name
                .split('.')
                .skip(1)
                .any(|extension| ["json", "jsonl", "ndjson"].contains(&extension));
            let is_folder = entry.file_type().is_ok_and(|it| it.is_dir());
            pending.extend(
                (!name.starts_with('.') && (is_folder || is_json && entry.path().is_file()))
                    .then(|| entry.path()),
            );
        }
    }
    if spans.is_empty() {
        return Err(Failure::input(format!("{}: {NO_SPANS}", path.display())));
    }
    Ok(spans)
}
