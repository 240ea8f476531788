//! The output folder of a gate: its reports for CI systems, its index, and what an earlier gate has left there.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Component, Path, PathBuf};

use wrack_history::Run;
use wrack_history::gate::Gate;
use wrack_reports::{GateLocations, IndexDetail, Stylesheet};

use super::{Kind, file, index, lock_folder, preflight, remove_page, write_page};
use crate::exit::Failure;
use crate::{cli, results};

type Writer = fn(&Gate, &GateLocations) -> String;

const REPORTS: [(&str, Kind, Writer); 6] = [
    ("gate.json", Kind::Gate, |gate, _| json(gate)),
    ("junit.xml", Kind::Junit, |gate, _| wrack_reports::gate_junit(gate)),
    ("wrack.sarif", Kind::Sarif, wrack_reports::gate_sarif),
    ("annotations.txt", Kind::Annotations, wrack_reports::gate_annotations),
    ("summary.md", Kind::JobSummary, |gate, _| wrack_reports::gate_markdown(gate)),
    ("gl-code-quality.json", Kind::CodeQuality, wrack_reports::gate_code_quality),
];

/// The text of `gate.json`.
pub fn json(gate: &Gate) -> String {
    serde_json::to_string_pretty(gate).expect("a gate is plain data") + "\n"
}

pub struct GateFolder<'a> {
    options: &'a cli::Gate,
    /// The results that [`Self::clear`] has deleted. Their logs stay until the end, because runs may be writing there.
    earlier_results: Option<Vec<PathBuf>>,
    /// One run of each group, by the path of its report.
    samples: BTreeMap<String, Sample>,
    /// A file without a name, in which the reports of the samples wait for the decision. An interrupted gate leaves none.
    spool: Option<File>,
}

/// The run that the index links to if its group has no stored finding.
struct Sample {
    title: String,
    shows_expected_anomaly: bool,
    offset: u64,
    size: usize,
}

impl<'a> GateFolder<'a> {
    /// Checks all outputs, and changes nothing. It takes no lock, because Wrack may still start itself again on an isolated network.
    pub fn open(options: &'a cli::Gate) -> Result<Self, Failure> {
        let out = &options.out;
        file::verify_folder(out)?;
        for (name, kind, _) in REPORTS {
            file::verify(&out.join(name), kind)?;
        }
        preflight::file(options.write_baseline.as_deref(), Kind::Baseline)?;
        Ok(Self { options, earlier_results: None, samples: BTreeMap::new(), spool: None })
    }

    /// Locks the folder, once the inputs are known to be valid.
    pub fn begin(&mut self) -> Result<(), Failure> {
        let out = &self.options.out;
        lock_folder(out)?;
        self.spool = Some(tempfile::tempfile_in(out).map_err(|error| self.failed(error))?);
        Ok(())
    }

    /// Whether the folder still has the reports of an earlier gate.
    pub fn has_earlier_gate(&self) -> bool {
        self.earlier_results.is_none() && self.options.out.join("gate.json").is_file()
    }

    /// Deletes what an earlier gate wrote, so that CI cannot read it if this one is aborted. Call this once the gate has
    /// really started. Further calls do nothing.
    pub fn clear(&mut self) -> Result<(), Failure> {
        if self.earlier_results.is_some() {
            return Ok(());
        }
        let out = &self.options.out;
        let earlier_results = self.earlier_results.insert(Vec::new());
        if let Some(earlier) = read_earlier(out) {
            *earlier_results = results_of(&earlier, out);
            earlier_results.retain(|folder| results::is_stored(folder));
            earlier_results.iter().try_for_each(|folder| results::remove(folder))?;
            remove_samples(&earlier, out)?;
        }
        remove_page(&index::path_in(out), Stylesheet::Index)?;
        REPORTS.iter().try_for_each(|(name, kind, _)| file::remove(&out.join(name), *kind))
    }

    /// Keeps the report of a group's first run, or of its first run with the expected anomaly.
    pub fn offer(&mut self, run: &Run) -> Result<(), Failure> {
        self.clear()?;
        let path = sample_path(&run.scenario, &run.variant);
        let shows_expected_anomaly = run.found();
        if self
            .samples
            .get(&path)
            .is_some_and(|kept| kept.shows_expected_anomaly || !shows_expected_anomaly)
        {
            return Ok(());
        }
        let html = wrack_reports::html(run);
        let offset = self.spool().seek(SeekFrom::End(0)).map_err(|error| self.failed(error))?;
        self.spool().write_all(html.as_bytes()).map_err(|error| self.failed(error))?;
        self.samples.insert(
            path,
            Sample { title: run.title.clone(), shows_expected_anomaly, offset, size: html.len() },
        );
        Ok(())
    }

    /// Writes the reports for CI systems, and the index.
    pub fn write(&mut self, gate: &Gate, locations: &GateLocations) -> Result<(), Failure> {
        self.clear()?;
        for folder in self.earlier_results.iter().flatten() {
            if !results::is_stored(folder) {
                results::remove_logs(folder)?;
                results::remove(folder)?;
            }
        }
        let out = &self.options.out;
        for (name, kind, report) in REPORTS {
            file::write(&out.join(name), kind, report(gate, locations))?;
        }
        let stored_run = |folder: &str| results::read(&out.join(folder)).ok();
        let mut index =
            wrack_reports::gate_index(gate, self.options.baseline.is_some(), &stored_run);
        for row in &mut index.rows {
            let path = sample_path(&row.scenario, &row.variant);
            let Some(sample) = self.samples.get(&path) else { continue };
            row.title.clone_from(&sample.title);
            if row.report.is_none() {
                let mut html = vec![0; sample.size];
                self.spool()
                    .seek(SeekFrom::Start(sample.offset))
                    .and_then(|_| self.spool().read_exact(&mut html))
                    .map_err(|error| self.failed(error))?;
                write_page(&out.join(&path), &String::from_utf8_lossy(&html), Stylesheet::Run)?;
                row.report = Some(path);
                if !row.level.passes() {
                    let text =
                        "The linked report is one sample run, which may look fine by itself."
                            .into();
                    // It follows the main finding, because later details are folded.
                    let position = row.details.len().min(1);
                    row.details.insert(position, IndexDetail { text, ..IndexDetail::default() });
                }
            }
        }
        index::write(out, &index)
    }

    /// Names the index, and opens it with `--open`.
    pub fn show_index(&self) {
        index::show(&self.options.out, self.options.open);
    }

    fn spool(&self) -> &File {
        self.spool.as_ref().expect("the gate has begun")
    }

    fn failed(&self, error: io::Error) -> Failure {
        Failure::file(self.options.out.display(), error)
    }
}

fn sample_path(scenario: &str, variant: &str) -> String {
    format!("samples/{scenario}/{variant}.html")
}

fn read_earlier(out: &Path) -> Option<Gate> {
    let path = out.join("gate.json");
    // Reading a pipe would wait for a writer.
    if !path.is_file() {
        return None;
    }
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}

/// The results that an earlier gate has stored. In the folder of a sweep, they belong to the sweep.
fn results_of(earlier: &Gate, out: &Path) -> Vec<PathBuf> {
    if out.join(wrack_store::sweep::PLAN).exists() {
        return Vec::new();
    }
    let findings = earlier.cases.iter().flat_map(|case| &case.findings);
    findings.filter_map(|finding| below(out, finding.result.as_ref()?)).collect()
}

fn remove_samples(earlier: &Gate, out: &Path) -> Result<(), Failure> {
    for case in &earlier.cases {
        let Some(path) = below(out, &sample_path(&case.scenario, &case.variant)) else { continue };
        remove_page(&path, Stylesheet::Run)?;
    }
    Ok(())
}

/// A path from a stored file, unless it leads out of the folder.
fn below(out: &Path, path: &str) -> Option<PathBuf> {
    let is_below = Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
    is_below.then(|| out.join(path))
}
