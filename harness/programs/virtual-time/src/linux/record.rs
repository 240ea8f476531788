//! The record of what programs do, from which the report is made.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use rustc_hash::FxHashMap;
use wrack_history::duration::SECOND;
use wrack_history::event::Note;

use super::calls::name_of;
use super::thread::Thread;
use crate::{
    Call, FailedSync, Input, LINKS, Loop, PowerFailure, Report, ShortWrite, Stall, Validity,
};

/// A run is given up if programs make this many system calls in each of several virtual seconds,
/// or Wrack itself at one instant.
const BUSY_CALLS: usize = 500_000;
const BUSY_SECONDS: u64 = 4;
/// The number of short writes that a report lists, and the number of failed syncs.
const FAILED_CALLS_MAX: usize = 1_000;

#[derive(Default)]
pub struct Record {
    report: Report,
    unmodelled: BTreeSet<String>,
    /// The positions of the names of system calls in the report, by their numbers.
    call_names: FxHashMap<u64, u16>,
    /// A time, and the number of system calls that Wrack itself has made at it.
    instant: (u64, usize),
}

impl Record {
    /// Adds a name to the report unless it is there, and returns its position.
    pub(crate) fn intern(&mut self, name: String) -> u16 {
        let names = &mut self.report.names;
        let place = names.iter().position(|known| *known == name);
        place.unwrap_or_else(|| {
            names.push(name);
            names.len() - 1
        }) as u16
    }

    pub(crate) fn note_short_write(&mut self, write: ShortWrite) {
        if self.report.short_writes.len() < FAILED_CALLS_MAX {
            self.report.short_writes.push(write);
        }
    }

    pub(crate) fn note_failed_sync(&mut self, sync: FailedSync) {
        if self.report.failed_syncs.len() < FAILED_CALLS_MAX {
            self.report.failed_syncs.push(sync);
        }
    }

    pub fn names(&self) -> &[String] {
        &self.report.names
    }

    pub(crate) fn program_of(&self, thread: &Thread) -> &str {
        &self.report.names[usize::from(thread.program)]
    }

    /// Notes the call before which a program has stopped. `sent` is the digest of its host.
    ///
    /// Errors: programs have been busy for so long that the run would not end.
    pub(crate) fn note_call(&mut self, thread: &Thread, now: u64, sent: u16) -> io::Result<Call> {
        let number = thread.registers.orig_rax;
        let name = self.call_names.get(&number).copied().unwrap_or_else(|| {
            let name = self.intern(name_of(number));
            *self.call_names.entry(number).or_insert(name)
        });
        let call = Call { ns: now, host: thread.host as u16, program: thread.program, name, sent };
        self.report.calls.push(call);
        let earlier = self.report.calls.iter().nth_back(BUSY_CALLS * BUSY_SECONDS as usize - 1);
        if earlier.is_some_and(|earlier| now - earlier.ns < BUSY_SECONDS * SECOND) {
            let (program, call) = (self.program_of(thread), name_of(number));
            return Err(io::Error::other(format!(
                "{program} does not wait: it has called {call} and others for {BUSY_SECONDS} s \
                 without a break"
            )));
        }
        Ok(call)
    }

    /// Errors: Wrack has made so many calls at this time that the run would not end.
    pub(crate) fn note_call_of_wrack(&mut self, now: u64) -> io::Result<()> {
        self.instant = (now, if self.instant.0 == now { self.instant.1 + 1 } else { 0 });
        if self.instant.1 > BUSY_CALLS {
            return Err(io::Error::other("Wrack itself does not wait, so no time passes"));
        }
        Ok(())
    }

    /// Errors: the path of a new program is one of the [`LINKS`].
    pub(crate) fn note_executed(&mut self, path: &Path) -> io::Result<()> {
        let Ok(name) = path.strip_prefix(LINKS) else { return Ok(()) };
        self.report.linked = Some(name.display().to_string());
        Err(io::Error::other(format!("{} must be started by its own path", name.display())))
    }

    pub(crate) fn note_loop(&mut self, found: Loop) {
        self.report.found_loop = Some(found);
    }

    pub(crate) fn note_first(&mut self, run_ns: u64, id: u32) {
        self.report.firsts.push((run_ns, id));
    }

    pub(crate) fn note_stall(&mut self, stall: Stall) {
        self.report.stalls.push(stall);
    }

    pub fn stalls(&mut self) -> &mut [Stall] {
        &mut self.report.stalls
    }

    pub(crate) fn note_caveat(&mut self, note: Note) {
        if !self.report.caveats.contains(&note) {
            self.report.caveats.push(note);
        }
    }

    pub(crate) fn note_sync(&mut self, now: u64, host: usize) {
        self.report.syncs.push((now, host as u16));
    }

    pub(crate) fn note_temporary_sync(&mut self, run_ns: u64, node: u16, path: &Path) {
        self.report.temporary_syncs.entry(node).or_insert((run_ns, path.display().to_string()));
    }

    pub(crate) fn note_power_failure(&mut self, failure: PowerFailure) {
        self.report.power_failures.push(failure);
    }

    pub fn power_failures(&mut self) -> &mut [PowerFailure] {
        &mut self.report.power_failures
    }

    pub(crate) fn note_invalid_certificate(&mut self, path: PathBuf, validity: Validity) {
        let (all, entry) = (&mut self.report.invalid_certificates, (path, validity));
        if !all.contains(&entry) {
            all.push(entry);
        }
    }

    pub(crate) fn note_input(&mut self, input: Input) {
        if !self.report.inputs.contains(&input) {
            self.report.inputs.push(input);
        }
    }

    /// Notes something that a program does, and for which there is no model.
    pub(crate) fn note_unmodelled(&mut self, sentence: String) {
        self.unmodelled.insert(sentence);
    }

    pub(crate) fn into_report(self) -> Report {
        Report { unmodelled: self.unmodelled.into_iter().collect(), ..self.report }
    }
}
