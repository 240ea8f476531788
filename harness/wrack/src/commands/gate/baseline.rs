//! Reads and writes the baseline file, and says how to renew it.

use std::ffi::OsString;
use std::path::Path;

use wrack_history::gate::{Class, Finding, Gate, Level};
use wrack_history::shell;
use wrack_runs::gate::Baseline;

use crate::cli;
use crate::exit::Failure;
use crate::output::{self, Kind, read_text};

pub fn read(path: &Path) -> Result<Baseline, Failure> {
    let text = read_text(path)?;
    wrack_store::baseline::read(&text)
        .map_err(|error| Failure::input(format!("{}:{error}", path.display())))
}

/// Writes the baseline, unless that would hide the reason why the gate has not passed. It was compared with the file `compared`.
pub fn write(
    path: &Path,
    compared: Option<&Path>,
    gate: &Gate,
    baseline: &Baseline,
) -> Result<(), Failure> {
    let shown = path.display();
    let mut findings = Vec::from_iter(gate.all().into_iter().map(|(_, finding)| finding));
    findings.retain(|finding| !finding.level.passes());
    if findings
        .iter()
        .any(|finding| matches!(finding.class, Class::Unknown | Class::Nondeterminism))
    {
        errln!("{shown} was not written: a baseline needs conclusive results");
        return Ok(());
    }
    // Otherwise a retry of the same job would pass.
    let is_same_file =
        compared.is_some_and(|old| old.canonicalize().ok() == path.canonicalize().ok());
    if is_same_file && findings.iter().any(|finding| finding.level == Level::Regression) {
        errln!("{shown} was not written: to accept the regression, write it without --baseline");
        return Ok(());
    }
    output::write(path, Kind::Baseline, wrack_store::baseline::write(baseline))?;
    errln!("wrote the baseline {shown}");
    Ok(())
}

/// Adds the command that renews the baseline, if a finding asks for a new one.
pub fn offer_renewal(gate: &mut Gate, options: &cli::Gate, baseline: Option<&Baseline>) {
    let Some((path, baseline)) = options.baseline.as_deref().zip(baseline) else { return };
    let is_needed = gate.all().iter().any(|(_, finding)| finding.class == Class::Baseline);
    if !is_needed || options.write_baseline.is_some() {
        return;
    }
    gate.findings.push(Finding {
        level: Level::Note,
        class: Class::Baseline,
        name: "baseline".into(),
        text: "if the changes are intended, renew the baseline and commit it".into(),
        headline: None,
        seeds: 0,
        first_seed: None,
        replay: Some(renewal(path, baseline)),
        result: None,
    });
}

/// This process's command line, changed so that it writes the baseline.
fn renewal(path: &Path, baseline: &Baseline) -> String {
    let mut words = Vec::from_iter(std::env::args_os().skip(1));
    let end_of_flags = words.iter().position(|word| word == "--").unwrap_or(words.len());
    words.splice(end_of_flags..end_of_flags, [OsString::from("--write-baseline"), path.into()]);
    // Only the old baseline knows the findings that these seeds miss by chance.
    if baseline.groups.iter().all(|group| group.findings.is_empty()) {
        if let Some(position) = words.iter().position(|word| word == "--baseline") {
            words.drain(position..position + 2);
        }
        words.retain(|word| !word.to_string_lossy().starts_with("--baseline="));
    }
    let words = Vec::from_iter(words.iter().map(|word| shell::word(word.display())));
    format!("{} {}", shell::program(), words.join(" "))
}
