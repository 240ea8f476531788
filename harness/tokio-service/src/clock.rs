//! The wall clock of the host that currently runs.
//!
//! The replacement of the system's clock calls [`wall_ns`], possibly in the middle of an allocation
//! or with a lock held. So nothing here allocates, locks or borrows.

use std::cell::Cell;

use wrack_sim::clock::WALL_EPOCH_NS;

use crate::HOSTS_MAX;

/// Stands for "no host runs".
const NO_HOST: usize = usize::MAX;

thread_local! {
    static NOW_NS: Cell<u64> = const { Cell::new(0) };
    static CURRENT: Cell<usize> = const { Cell::new(NO_HOST) };
    static OFFSETS: [Cell<i64>; HOSTS_MAX] = const { [const { Cell::new(0) }; HOSTS_MAX] };
    static READS: [Cell<u64>; HOSTS_MAX] = const { [const { Cell::new(0) }; HOSTS_MAX] };
}

/// The wall clock of the simulated host that runs on this thread, in nanoseconds since 1970; `None`
/// if no host runs. It advances once per tick.
pub fn wall_ns() -> Option<u64> {
    let current = CURRENT.with(Cell::get);
    if current == NO_HOST {
        return None;
    }
    READS.with(|reads| reads[current].set(reads[current].get() + 1));
    let offset = OFFSETS.with(|offsets| offsets[current].get());
    Some((WALL_EPOCH_NS + NOW_NS.with(Cell::get)).saturating_add_signed(offset))
}

pub(crate) fn reset() {
    OFFSETS.with(|offsets| offsets.iter().for_each(|offset| offset.set(0)));
    READS.with(|reads| reads.iter().for_each(|read| read.set(0)));
    set_now(0);
}

pub(crate) fn set_current(host: Option<usize>) {
    CURRENT.with(|current| current.set(host.unwrap_or(NO_HOST)));
}

pub(crate) fn current() -> Option<usize> {
    Some(CURRENT.with(Cell::get)).filter(|current| *current != NO_HOST)
}

pub(crate) fn set_now(ns: u64) {
    NOW_NS.with(|now| now.set(ns));
}

pub(crate) fn step(host: usize, offset_ns: i64) {
    OFFSETS.with(|offsets| offsets[host].set(offsets[host].get() + offset_ns));
}

/// Number of reads of a host's clock since the last call.
pub(crate) fn take_reads(host: usize) -> u64 {
    READS.with(|reads| reads[host].take())
}

/// Whether `SystemTime::now` returns the host's time, because a replacement clock is installed.
#[expect(clippy::disallowed_methods, reason = "it tests the result of the system call")]
pub(crate) fn is_installed() -> bool {
    use std::time::{SystemTime, UNIX_EPOCH};
    let before = current();
    set_current(Some(0));
    let told = SystemTime::now().duration_since(UNIX_EPOCH);
    let expected = wall_ns();
    take_reads(0);
    set_current(before);
    told.ok().map(|told| told.as_nanos() as u64) == expected
}
