//! Checks a command's outputs before it starts, so that no long run ends with nowhere to put its results.

use std::path::Path;

use wrack_reports::Stylesheet;

use super::Kind;
use super::file::{verify, verify_folder, verify_replaceable};
use crate::cli::{Command, Gameday, Maelstrom};
use crate::commands::REVIEW_FILES;
use crate::exit::Failure;
use crate::results;

/// Fails if the command could not write an output, or would overwrite a file of another kind. Changes nothing.
pub fn verify_outputs(command: &Command) -> Result<(), Failure> {
    match command {
        Command::Run(run) if run.rehearse => verify_folder(&run.out),
        Command::Run(run) => folder(&run.out, &[SUMMARY]),
        Command::Maelstrom(Maelstrom::Test(test)) => folder(&test.out, &[SUMMARY]),
        Command::Review(review) => folder(&review.out, &REVIEW_FILES),
        Command::Sweep(options) => sweep(&options.out),
        Command::Merge { out, .. } => sweep(out),
        Command::Gameday(Gameday::Run(run)) => {
            folder(&run.page.out, &[REPORT, ("gameday.json", Kind::GameDay)])
        }
        Command::Matrix(matrix) if matrix.running.system.is_some() => verify_folder(&matrix.out),
        Command::References(references) => verify_folder(&references.out),
        Command::Shrink(shrink) => verify_folder(&shrink.out),
        Command::Keep(keep) => verify_folder(&keep.out),
        Command::Replay(replay) if replay.causes && results::folder_at(&replay.path).is_dir() => {
            verify_folder(results::folder_at(&replay.path))
        }
        Command::Report { out, .. } => file(out.as_deref(), Kind::Page),
        Command::Export(export) => file(export.out.as_deref(), Kind::Export),
        // These two check their outputs themselves.
        Command::Gate(_) | Command::Check(_) => Ok(()),
        // These write at once, or not at all.
        Command::Gameday(_)
        | Command::New(_)
        | Command::Play(_)
        | Command::Init(_)
        | Command::Matrix(_)
        | Command::Replay(_)
        | Command::List { .. }
        | Command::Diff { .. }
        | Command::Scoreboard(_)
        | Command::Explain { .. }
        | Command::Schema { .. }
        | Command::VerifyCertificate(_)
        | Command::VerifyDeterminism(_)
        | Command::Completions { .. }
        | Command::Man { .. } => Ok(()),
    }
}

const SUMMARY: (&str, Kind) = ("summary.json", Kind::Summary);
const REPORT: (&str, Kind) = ("report.html", Kind::Page);

/// Checks the file that a flag names, if it is given.
pub fn file(path: Option<&Path>, kind: Kind) -> Result<(), Failure> {
    path.map_or(Ok(()), |path| verify(path, kind))
}

fn folder(out: &Path, files: &[(&str, Kind)]) -> Result<(), Failure> {
    verify_folder(out)?;
    files.iter().try_for_each(|(name, kind)| verify(&out.join(name), *kind))
}

fn sweep(out: &Path) -> Result<(), Failure> {
    let stylesheet = (Stylesheet::Sweep.file_name(), Kind::Stylesheet);
    folder(out, &[SUMMARY, REPORT, stylesheet, ("figures.csv", Kind::Figures)])?;
    if out.join(wrack_store::sweep::PLAN).exists() {
        return Ok(());
    }
    // Without a plan, these are not from a sweep. Their content would not tell: other tools write LCOV, too.
    let names = ["runs.jsonl", "findings.jsonl", "coverage.lcov", "explaining"];
    names.iter().try_for_each(|name| verify_replaceable(&out.join(name), Kind::New))
}
