//! The times of files and folders. The kernel gives them real ones; programs see those of their host.

use rustix::fs::{Stat, fstat};
use rustix::io::Result;
use syscalls::Sysno;
use wrack_history::duration::{MICROSECOND, SECOND};

use super::names::file_of;
use super::table::Touch;
use super::{Caller, Outcome, Step};
use crate::linux::host::Clock;

/// Seconds and nanoseconds, as in a `timespec`.
pub type Time = [u64; 2];

pub fn time_of(ns: u64) -> Time {
    [ns / SECOND, ns % SECOND]
}

#[derive(Clone, Copy)]
pub struct Times {
    pub accessed: Time,
    pub modified: Time,
    /// The last change of the status.
    pub changed: Time,
    pub born: Time,
}

impl Times {
    pub fn all(time: Time) -> Self {
        Self { accessed: time, modified: time, changed: time, born: time }
    }
}

/// The times of a file whose status changes now.
fn changing<'a>(caller: &'a mut Caller<'_>, stat: &Stat) -> &'a mut Times {
    let now = time_of(caller.read(Clock::Wall));
    let times = caller.machine.file_status.times_of(stat, now);
    times.changed = now;
    times
}

pub(crate) fn note_status(caller: &mut Caller<'_>, stat: &Stat) {
    changing(caller, stat);
}

/// Notes a change of the bytes of a file, or of the names in a folder.
pub(crate) fn note_change(caller: &mut Caller<'_>, stat: &Stat) {
    let times = changing(caller, stat);
    times.modified = times.changed;
}

pub(crate) fn note_creation(caller: &mut Caller<'_>, stat: &Stat) {
    let times = changing(caller, stat);
    *times = Times::all(times.changed);
}

/// Executes a call, and returns the status that its file had if it has succeeded.
fn execute(caller: &mut Caller<'_>, call: Touch) -> Result<(i64, Option<Stat>)> {
    let before = file_of(caller, call).and_then(fstat).ok();
    caller.execute(call).map(|result| (result, before.filter(|_| result == 0)))
}

pub(crate) fn change_status(caller: &mut Caller<'_>, call: Touch) -> Outcome {
    let (result, stat) = execute(caller, call)?;
    stat.inspect(|stat| note_status(caller, stat));
    Ok(Step::Return(result))
}

pub fn set(caller: &mut Caller<'_>, call: Touch) -> Outcome {
    let (now, omit) = (libc::UTIME_NOW as u64, libc::UTIME_OMIT as u64);
    let (result, stat) = execute(caller, call)?;
    let Some(stat) = stat else { return Ok(Step::Return(result)) };
    let wanted = match call.number {
        _ if call.times.is_null() => [[0, now]; 2],
        Sysno::utime => call.times.words()?.map(|seconds| [seconds, 0]),
        number => {
            let unit_ns = if number == Sysno::utimensat { 1 } else { MICROSECOND };
            let [accessed, first, modified, second] = call.times.words()?;
            [[accessed, first * unit_ns], [modified, second * unit_ns]]
        }
    };
    if wanted.iter().any(|[_, fraction]| *fraction != omit) {
        let Times { accessed, modified, changed, .. } = changing(caller, &stat);
        for (time, wanted) in [accessed, modified].into_iter().zip(wanted) {
            if wanted[1] != omit {
                *time = if wanted[1] == now { *changed } else { wanted };
            }
        }
    }
    Ok(Step::Return(result))
}
