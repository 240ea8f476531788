//! Collects and prints the outcomes of the checked histories, as text or JSON.

use serde_json::{Value as Json, json};
use wrack_history::Verdict;
use wrack_history::certificate::{Certificate, FORMAT};
use wrack_history::check::Check;

use super::document::document;
use crate::cli::{self, Format};
use crate::exit::{Exit, Failure};
use crate::output::{self, Kind, print};

/// The outcomes of all histories so far.
#[derive(Default)]
pub struct Outcome {
    verdict: Verdict,
    refused: Option<Exit>,
    documents: Vec<Json>,
}

impl Outcome {
    /// Prints the outcome of a history, and writes report and certificate if requested.
    pub fn add(&mut self, check: &Check, options: &cli::Check) -> Result<(), Failure> {
        self.verdict = self.verdict.max(check.run.verdict);
        if let Some(path) = &options.report {
            let html = wrack_reports::check_html(check);
            output::write(path, Kind::Page, html)?;
        }
        if let Some(path) = &options.certificate {
            let certificate = Certificate {
                format: FORMAT.into(),
                model: super::model(options)?.0.into(),
                orders: check.orders.clone(),
                linearizations: check.linearizations.clone(),
            };
            output::write_with(path, Kind::Certificate, |to| {
                Ok(serde_json::to_writer(to, &certificate)?)
            })?;
            for missing in &check.uncertified {
                notice!("unknown: the certificate does not cover {missing}");
                self.verdict = self.verdict.max(Verdict::Unknown);
            }
        }
        match options.format {
            Format::Json => self.documents.push(document(check)),
            Format::Human => output::show(wrack_reports::check_human(check, options.explain))?,
        }
        Ok(())
    }

    /// Prints the error of an unreadable history. The command continues with the other ones.
    pub fn refuse(&mut self, failure: Failure) {
        failure.print();
        self.verdict = self.verdict.max(Verdict::Unknown);
        self.refused =
            self.refused.into_iter().chain([failure.exit]).max_by_key(|exit| *exit as u8);
    }

    /// Prints the JSON document if requested, and returns the exit code for all histories.
    pub fn tell(&mut self, options: &cli::Check, histories: usize) -> Result<Exit, Failure> {
        if options.format == Format::Json && !self.documents.is_empty() {
            let document = match histories {
                1 => self.documents.remove(0),
                _ => json!({"verdict": self.verdict, "histories": &self.documents}),
            };
            print(format!("{document:#}\n"))?;
        }
        Ok(self.refused.unwrap_or(match self.verdict {
            Verdict::Valid => Exit::AsExpected,
            Verdict::Unknown => Exit::Unknown,
            Verdict::Invalid => Exit::NotAsExpected,
        }))
    }
}
