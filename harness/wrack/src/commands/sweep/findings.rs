//! An unexpected finding at the moment when a sweep finds it, and what that has taken.

use std::fs::OpenOptions;
use std::io::Write;
use std::path::Path;

use serde::Serialize;
use wrack_history::{Anomaly, Run, Seed, SmolStr};
use wrack_plain_text::document::{Document, Line, Tone};
use wrack_plain_text::{summary, text};
use wrack_runs::tally::exits::ExitTally;

use crate::commands::work::Spent;
use crate::exit::Failure;

/// One line for each finding. Unlike the other files of a sweep, it depends on the machine.
const FILE: &str = "findings.jsonl";
/// The summary of the sweep has the others.
const SHOWN_MAX: usize = 4;

#[derive(Serialize)]
pub struct Finding<'a> {
    scenario: &'a str,
    variant: &'a str,
    seed: Seed,
    /// These two have an entry for each finding that no earlier run has shown.
    codes: Vec<&'a SmolStr>,
    anomalies: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    exits: Vec<String>,
    command: &'a str,
    #[serde(flatten)]
    spent: Spent,
}

impl<'a> Finding<'a> {
    pub fn new(run: &'a Run, new: &[&'a Anomaly], command: &'a str, spent: Spent) -> Self {
        Self {
            scenario: &run.scenario,
            variant: &run.variant,
            seed: run.whole_seed(),
            codes: new.iter().map(|anomaly| &anomaly.code).collect(),
            anomalies: new.iter().map(|anomaly| summary::finding(anomaly)).collect(),
            exits: Vec::new(),
            command,
            spent,
        }
    }

    /// For exits that break no guarantee, so that they have no codes.
    pub fn of_exits(run: &'a Run, new: &[&ExitTally], command: &'a str, spent: Spent) -> Self {
        Self {
            exits: new.iter().map(|exit| exit.first.clone()).collect(),
            ..Self::new(run, &[], command, spent)
        }
    }

    /// The lines for people, about the run with this name.
    pub fn text(&self, name: &str) -> Document {
        let found =
            Line::styled(Tone::Bad, "found").text(format!(": {name}, after {}", self.spent));
        let mut document = Document::from(found);
        let shown = text::first_few(self.anomalies.iter().chain(&self.exits).cloned(), SHOWN_MAX);
        document.extend(shown.iter().map(|found| format!("  {found}")));
        document.push(Line::from("  run it: ").verbatim(self.command));
        document
    }

    /// Adds it to the findings of the sweep in this folder.
    pub fn append_in(&self, folder: &Path) -> Result<(), Failure> {
        let (path, line) = (folder.join(FILE), serde_json::to_string(self));
        let line = line.expect("a finding is plain data") + "\n";
        let file = OpenOptions::new().create(true).append(true).open(&path);
        let written = file.and_then(|mut file| file.write_all(line.as_bytes()));
        written.map_err(|error| Failure::file(path.display(), error))
    }
}
