//! Finds a counter that a library keeps in a private static variable.
//!
//! tokio mixes such a counter into the seed of each runtime, which decides the order of `select!`. Its only other way to
//! set that seed is `--cfg tokio_unstable`, under which turmoil ends a host at every panic.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use libc::{c_int, c_void, dl_phdr_info};

/// Only the counter grows by each of these numbers in turn.
const STEPS: [u32; 5] = [3, 1, 7, 2, 5];
/// Another thread can increment the counter during an attempt.
const ATTEMPTS_MAX: usize = 20;

/// The static variable that grows by exactly one with each call of `increment`, if there is exactly one.
pub fn find_counter(increment: fn()) -> Option<&'static AtomicU32> {
    let words = initialised_statics();
    (0..ATTEMPTS_MAX).find_map(|_| {
        let mut candidates = Vec::from_iter(words.iter().flat_map(|segment| segment.iter()));
        for step in STEPS {
            let before = Vec::from_iter(candidates.iter().map(|word| word.load(Relaxed)));
            (0..step).for_each(|_| increment());
            let mut before = before.into_iter();
            candidates.retain(|word| {
                before.next().map(|old| old.wrapping_add(step)) == Some(word.load(Relaxed))
            });
        }
        match candidates[..] {
            [counter] => Some(counter),
            _ => None,
        }
    })
}

/// The writable data of the program that does not start as zeros.
fn initialised_statics() -> Vec<&'static [AtomicU32]> {
    unsafe extern "C" fn collect(object: *mut dl_phdr_info, _: usize, all: *mut c_void) -> c_int {
        // SAFETY: the C library passes a valid description, and the pointer is the one given below.
        let (object, all) = unsafe { (&*object, &mut *all.cast::<Vec<&[AtomicU32]>>()) };
        // SAFETY: the description has this many headers.
        let headers =
            unsafe { std::slice::from_raw_parts(object.dlpi_phdr, object.dlpi_phnum.into()) };
        let read_only = headers.iter().find(|header| header.p_type == libc::PT_GNU_RELRO);
        let read_only_end = read_only.map_or(0, |header| header.p_vaddr + header.p_memsz);
        for header in headers {
            let start = header.p_vaddr.max(read_only_end).next_multiple_of(4);
            let end = header.p_vaddr + header.p_filesz;
            if header.p_type == libc::PT_LOAD && header.p_flags & libc::PF_W != 0 && start < end {
                let first = (object.dlpi_addr + start) as *const AtomicU32;
                // SAFETY: the segment stays mapped while the program runs, and is only read until the counter is known.
                all.push(unsafe { std::slice::from_raw_parts(first, (end - start) as usize / 4) });
            }
        }
        // The first object is the program itself.
        1
    }
    let mut all = Vec::new();
    // SAFETY: the callback expects this pointer.
    unsafe { libc::dl_iterate_phdr(Some(collect), (&raw mut all).cast()) };
    all
}
