//! A start that has to be repeated with another input. All runs of its group would end in the same way, so one attempt is enough.

use std::io;

use wrack_virtual_time::{Loop, Report};

use super::supervisor::{Version, is_current, version};
use super::{Start, start_of};
use crate::launcher::supervised::director::Input;

pub(super) struct FalseStart {
    found_loop: Option<Loop>,
    linked: Option<String>,
    /// The files of this machine on which the start depended.
    files: Vec<Version>,
}

impl FalseStart {
    /// The hash of an input, without the settings that change no run.
    pub fn key(input: &mut Input) -> io::Result<Start> {
        let takes_snapshot = std::mem::take(&mut input.setup.takes_snapshot);
        let measures_functions = std::mem::take(&mut input.setup.measures_functions);
        let key = start_of(input);
        input.setup.takes_snapshot = takes_snapshot;
        input.setup.measures_functions = measures_functions;
        key
    }

    /// Takes the report of a run that was given up during its start. Returns `None` if another attempt would not help.
    pub fn of(report: &Report, files: impl Iterator<Item = String>) -> Option<Self> {
        (report.found_loop.is_some() || report.linked.is_some()).then(|| Self {
            found_loop: report.found_loop.clone(),
            linked: report.linked.clone(),
            files: files.map(|path| version(path.into())).collect(),
        })
    }

    /// What the attempt would report, unless a file has changed since.
    pub fn report(&self) -> Option<Report> {
        is_current(&self.files).then(|| Report {
            found_loop: self.found_loop.clone(),
            linked: self.linked.clone(),
            ..Report::default()
        })
    }
}
