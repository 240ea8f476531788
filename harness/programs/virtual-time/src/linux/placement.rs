//! Chooses the addresses of large mappings.
//!
//! The kernel aligns some of them for huge pages. Whether it does depends on its version, on the file system, and on whether the
//! file is behind an overlay, which in turn depends on the user. All later mappings move with them, and programs hash addresses.
//! So the supervisor applies one rule everywhere, the one that Linux 6.12 uses on a file system without huge pages.

use std::io;
use std::ops::Range;

use syscalls::Sysno;
use wrack_isolated_hosts::Mapping;
use wrack_tracee::{Registers, Resume, Rule, Status, Stops, Tid};

use super::machine::Machine;
use super::watchdog::Watchdog;

const PAGE: u64 = 4_096;
/// No kernel aligns a smaller mapping.
const HUGE_PAGE: u64 = 2 << 20;
/// The addresses that a program can map.
const USABLE: Range<u64> = 0x1_0000..0x7fff_ffff_f000;
/// The room for the vDSO and its data. Kernels before 6.13 need less.
const VDSO_BYTES: u64 = 8 * PAGE;
/// With one of these flags, the program or the kernel decides.
const PLACED_OTHERWISE: i32 =
    libc::MAP_FIXED | libc::MAP_FIXED_NOREPLACE | libc::MAP_32BIT | libc::MAP_HUGETLB;

/// The filter checks these rules before the rules in the table of calls.
pub const RULES: [Rule; 2] = [
    Rule { number: Sysno::mmap as u32, stops: Stops::AlsoIfAtLeast(1, HUGE_PAGE as u32) },
    Rule { number: Sysno::mremap as u32, stops: Stops::AlsoIfAtLeast(2, HUGE_PAGE as u32) },
];

impl Machine {
    /// Whether a thread has stopped only because of [`RULES`]. Such a call takes no virtual time, and is not recorded.
    pub(super) fn is_at_large_mapping(&self, tid: Tid) -> bool {
        let Registers { orig_rax, r10: flags, .. } = self.threads[tid].latest_stop;
        let is_private = flags & libc::MAP_SHARED as u64 == 0;
        orig_rax == Sysno::mremap as u64 || orig_rax == Sysno::mmap as u64 && is_private
    }

    /// Executes that call at the chosen address, and returns the stop that follows. Returns `None` if the call can stay as it is.
    pub(super) fn place_mapping(
        &mut self,
        tid: Tid,
        watchdog: &mut Watchdog,
    ) -> io::Result<Option<Status>> {
        let own = self.threads[tid].latest_stop;
        let Registers { orig_rax, rdi, rsi, rdx, r10, .. } = own;
        let placed = if orig_rax == Sysno::mmap as u64 {
            let flags = r10 | libc::MAP_FIXED_NOREPLACE as u64;
            address_of_new(tid, rdi, rsi, r10 as i32).map(|rdi| Registers {
                rdi,
                r10: flags,
                ..own
            })
        } else {
            let flags = r10 | libc::MREMAP_FIXED as u64;
            let target = address_of_grown(tid, rdi..rdi.saturating_add(rsi), rdx, r10 as i32);
            target.map(|r8| Registers { r8, r10: flags, ..own })
        };
        let Some(placed) = placed else { return Ok(None) };
        tid.set_registers(&placed)?;
        let status = self.run_once(tid, Resume::ToEdgeOfCall, watchdog)?;
        if status == Status::EdgeOfCall {
            // A system call preserves its arguments.
            tid.set_registers(&Registers { rax: tid.registers()?.rax, ..own })?;
        }
        Ok(Some(status))
    }
}

/// The address for a call of `mmap`, unless the kernel is to choose it.
pub(crate) fn address_of_new(tid: Tid, hint: u64, length: u64, flags: i32) -> Option<u64> {
    if length < HUGE_PAGE || flags & PLACED_OTHERWISE != 0 {
        return None;
    }
    let length = length.checked_next_multiple_of(PAGE)?;
    let mappings = Mapping::all_of(tid.0).ok()?;
    let hint = hint - hint % PAGE;
    if is_free(&mappings, hint..hint.saturating_add(length)) {
        return Some(hint);
    }
    let is_anonymous = flags & (libc::MAP_ANONYMOUS | libc::MAP_SHARED) == libc::MAP_ANONYMOUS;
    highest_free(&mappings, length, is_anonymous && hint == 0)
}

/// The address for a call of `mremap`, if the mapping has to move.
fn address_of_grown(tid: Tid, old: Range<u64>, length: u64, flags: i32) -> Option<u64> {
    let length = length.checked_next_multiple_of(PAGE)?;
    let old_end = old.end.checked_next_multiple_of(PAGE)?;
    let new_end = old.start.checked_add(length)?;
    if flags != libc::MREMAP_MAYMOVE || new_end <= old_end {
        return None;
    }
    let mappings = Mapping::all_of(tid.0).ok()?;
    if is_free(&mappings, old_end..new_end) {
        return None;
    }
    let moved = mappings.iter().find(|mapping| mapping.addresses.contains(&old.start))?;
    highest_free(&mappings, length, moved.inode == 0)
}

/// The addresses that a new program must reserve, so that its libraries are at the same place with every kernel.
pub(crate) fn padding_of_vdso(pid: Tid) -> Option<Range<u64>> {
    let vdso = vdso(&Mapping::all_of(pid.0).ok()?)?;
    Some(vdso.end - VDSO_BYTES..vdso.start).filter(|padding| !padding.is_empty())
}

fn vdso(mappings: &[Mapping]) -> Option<Range<u64>> {
    let parts = mappings.iter().filter(|mapping| mapping.is_of_vdso());
    parts.map(|part| part.addresses.clone()).reduce(|first, last| first.start..last.end)
}

fn is_free(mappings: &[Mapping], wanted: Range<u64>) -> bool {
    let overlaps =
        |it: &Mapping| it.addresses.start < wanted.end && wanted.start < it.addresses.end;
    USABLE.start <= wanted.start && wanted.end <= USABLE.end && !mappings.iter().any(overlaps)
}

/// The kernel fills the addresses downwards from the vDSO. It aligns anonymous memory that consists of whole huge pages.
fn highest_free(mappings: &[Mapping], length: u64, is_anonymous: bool) -> Option<u64> {
    let top = vdso(mappings)?.start;
    let is_aligned = is_anonymous && length.is_multiple_of(HUGE_PAGE);
    let (alignment, slack) = if is_aligned { (HUGE_PAGE, HUGE_PAGE) } else { (PAGE, 0) };
    let gaps = mappings.windows(2).map(|pair| pair[0].addresses.end..pair[1].addresses.start);
    let fits =
        |gap: &Range<u64>| gap.end <= top && gap.end - gap.start >= length.saturating_add(slack);
    let start = gaps.rev().find(fits)?.end - length;
    Some(start - start % alignment)
}
