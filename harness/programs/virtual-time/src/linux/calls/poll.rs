//! Waits for several descriptors. Sources: epoll_wait(2), poll(2), select(2).

use std::fs;
use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::io::{Errno, Result};
use wrack_history::duration::MILLISECOND;

use super::arguments::Fd;
use super::declare::Arguments;
use super::signals::read_set;
use super::table::{Epoll, Poll, Select};
use super::{Caller, DONE, Outcome, Step, is_ready};
use crate::linux::memory::word;
use crate::linux::thread::NEVER;

/// The most descriptors of one call.
const FILES_MAX: u64 = 1 << 16;
/// Results of the kernel that make it repeat a call after a signal without a handler: with the
/// rest of its timeout in real time, and from the beginning.
const RESTART_BLOCK: i64 = -516;
const RESTART_NO_HANDLER: i64 = -514;

/// What ends a wait.
struct Awaited {
    files: Vec<(Fd, PollFlags)>,
    left_ns: u64,
    /// The signals that the call blocks, if it has its own set.
    mask: Option<u64>,
}

fn milliseconds(timeout_ms: i32) -> Result<Option<u64>> {
    Ok(u64::try_from(timeout_ms).ok().map(|ms| ms * MILLISECOND))
}

pub fn epoll(caller: &mut Caller<'_>, call: Epoll) -> Outcome {
    caller.notice_closes();
    let left_ns = caller.time_left_of(|| milliseconds(call.timeout_ms))?;
    if caller.thread().is_alerted {
        if caller.is_interrupted(read_set(call.mask)?) {
            return Ok(Step::Kernel);
        }
        // A look from outside would miss a signal, and make `epoll` forget it.
        if caller.has_readable_signal() {
            match caller.execute(Epoll { timeout_ms: 0, ..call })? {
                0 => {}
                count => return Ok(Step::Return(count)),
            }
        }
    }
    if left_ns == 0 && caller.wait().has_no_events {
        return DONE;
    }
    let file = caller.file(call.fd)?;
    if is_ready(&file, PollFlags::IN) {
        return Ok(Step::Kernel);
    }
    if left_ns == 0 {
        return DONE;
    }
    caller.watch(file, PollFlags::IN);
    Ok(Step::Wait)
}

/// What an `epoll` of a process wants to know about a descriptor.
pub struct Interest {
    pub epoll: u64,
    pub events: u32,
    pub data: u64,
}

/// Source: the lines `tfd: 5 events: 19 data: 7f00 …` in proc_pid_fdinfo(5).
pub(crate) fn interests_in(caller: &Caller<'_>, fd: Fd) -> Vec<Interest> {
    let interest = |entry: fs::DirEntry| {
        let text = fs::read_to_string(entry.path()).ok()?;
        let mut lines = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        let words = lines.find(|words| words.starts_with(&["tfd:", &fd.0.to_string()]))?;
        let hex = |at: usize| u64::from_str_radix(words.get(at)?, 16).ok();
        let epoll = entry.file_name().to_str()?.parse().ok()?;
        Some(Interest { epoll, events: hex(3)? as u32, data: hex(5)? })
    };
    let entries = fs::read_dir(format!("/proc/{}/fdinfo", caller.tid.0));
    entries.into_iter().flatten().flatten().filter_map(interest).collect()
}

impl Poll {
    /// Reads its array of `pollfd`.
    fn files(self) -> Result<Vec<(Fd, PollFlags)>> {
        let entries = self.entries.bytes(8 * self.count.min(FILES_MAX) as usize)?;
        let entry = |bytes: &[u8]| {
            (Fd(word(bytes) as i32), PollFlags::from_bits_retain(word(&bytes[4..]) as u16))
        };
        Ok(entries.chunks(8).map(entry).filter(|(fd, _)| fd.0 >= 0).collect())
    }

    /// Sets each `revents` to 0, as the kernel does at the timeout.
    fn clear_results(self) -> Result<()> {
        let mut entries = self.entries.bytes(8 * self.count.min(FILES_MAX) as usize)?;
        entries.chunks_mut(8).for_each(|entry| entry[6..].fill(0));
        self.entries.put(&entries)
    }
}

pub fn poll(caller: &mut Caller<'_>, call: Poll) -> Outcome {
    let files = call.files()?;
    if call.timeout_ms == 0 {
        caller.notice_closes();
        return Ok(Step::Kernel);
    }
    let left_ns = caller.time_left_of(|| milliseconds(call.timeout_ms))?;
    caller.notice_closes();
    if !caller.thread().is_alerted {
        // The unchanged call needs no second stop, and returns at once if a file is ready.
        let Some(idle) = copies_if_idle(caller, &files) else { return Ok(Step::Kernel) };
        if left_ns > 0 {
            idle.into_iter().for_each(|(file, events)| caller.watch(file, events));
            return Ok(Step::Wait);
        }
        return call.clear_results().and(DONE);
    }
    await_any(caller, Awaited { files, left_ns, mask: None }, Poll { timeout_ms: 0, ..call })
}

pub fn ppoll(caller: &mut Caller<'_>, call: Poll) -> Outcome {
    let (files, left_ns) = (call.files()?, caller.time_left_of(|| call.timeout.ns())?);
    let at_once = Poll { timeout: caller.zero_timeout(), ..call };
    await_any(caller, Awaited { files, left_ns, mask: read_set(call.mask)? }, at_once)
}

pub fn select(caller: &mut Caller<'_>, call: Select) -> Outcome {
    let Select { readable, writable, urgent, timeout, mask_with_size: mask, .. } = call;
    let count = u64::try_from(call.count).map_err(|_| Errno::INVAL)?.min(FILES_MAX) as usize;
    let (mut files, mut sets) = (Vec::new(), Vec::new());
    let all = [(readable, PollFlags::IN), (writable, PollFlags::OUT), (urgent, PollFlags::PRI)];
    for (at, events) in all.into_iter().filter(|(at, _)| !at.is_null()) {
        let set = at.bytes(count.div_ceil(8))?;
        let members = (0..count).filter(|bit| set[bit / 8] & 1 << (bit % 8) != 0);
        files.extend(members.map(|bit| (Fd(bit as i32), events)));
        sets.push((at, set));
    }
    let mask = if mask.is_null() { None } else { read_set(mask.to(mask.word()?))? };
    let left_ns = caller.time_left_of(|| timeout.ns())?;
    let at_once = Select { timeout: caller.zero_timeout(), ..call };
    let step = await_any(caller, Awaited { files, left_ns, mask }, at_once)?;
    match step {
        Step::Return(_) if left_ns != NEVER => timeout.at.put_span(left_ns, timeout.unit_ns)?,
        // A try has cleared the sets.
        Step::Wait | Step::Retry if caller.thread().has_returned => {
            sets.iter().try_for_each(|(at, set)| at.put(set))?;
        }
        _ => {}
    }
    Ok(step)
}

/// `None` if one of the descriptors is ready, or not open.
fn copies_if_idle(
    caller: &Caller<'_>,
    files: &[(Fd, PollFlags)],
) -> Option<Vec<(OwnedFd, PollFlags)>> {
    let copy_if_idle = |&(fd, events)| {
        let file = caller.file(fd).ok()?;
        (!is_ready(&file, events)).then_some((file, events))
    };
    files.iter().map(copy_if_idle).collect()
}

/// Waits for a descriptor, the timeout or a signal. Then the kernel executes `at_once`.
fn await_any(caller: &mut Caller<'_>, awaited: Awaited, at_once: impl Arguments) -> Outcome {
    caller.notice_closes();
    let is_over = awaited.left_ns == 0 || caller.is_interrupted(awaited.mask);
    let idle = if is_over { None } else { copies_if_idle(caller, &awaited.files) };
    if idle.is_none() || caller.has_readable_signal() {
        match caller.execute(at_once)? {
            // `select` does not report every hang-up.
            0 if !is_over && idle.is_none() => return Ok(Step::Retry),
            0 if !is_over => {}
            RESTART_BLOCK => return Ok(Step::Return(RESTART_NO_HANDLER)),
            result => return Ok(Step::Return(result)),
        }
    }
    idle.into_iter().flatten().for_each(|(file, events)| caller.watch(file, events));
    Ok(Step::Wait)
}
