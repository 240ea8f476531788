//! Changes bytes in the code of a process, with few system calls.

use std::cell::LazyCell;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use wrack_tracee::Tid;

use crate::linux::memory::{Pointer, word};

const PAGE: u64 = 4_096;
/// Up to so many words of a page are written one by one, which needs no file.
const SINGLE_WORDS_MAX: usize = 2;

/// Each change has an address, the byte that must be there, and the new one.
pub fn replace(tid: Tid, changes: impl IntoIterator<Item = (u64, u8, u8)>) -> io::Result<()> {
    let mut changes = Vec::from_iter(changes);
    changes.sort_unstable();
    let memory = LazyCell::new(|| File::options().write(true).open(format!("/proc/{}/mem", tid.0)));
    for of_page in changes.chunk_by(|one, next| one.0 / PAGE == next.0 / PAGE) {
        let (start, last) = (of_page[0].0 & !7, of_page[of_page.len() - 1].0 | 7);
        let mut bytes = Pointer::new(tid, start).bytes((last - start) as usize + 1)?;
        let words = apply(of_page, start, &mut bytes);
        // A kernel can forbid writes to that file.
        let is_written = words.len() > SINGLE_WORDS_MAX
            && (*memory).as_ref().is_ok_and(|file| file.write_all_at(&bytes, start).is_ok());
        if !is_written {
            words
                .into_iter()
                .try_for_each(|at| tid.patch(start + at as u64, word(&bytes[at..])))?;
        }
    }
    Ok(())
}

/// Changes a copy of the memory at `start`, and returns the offsets of the changed words.
fn apply(changes: &[(u64, u8, u8)], start: u64, bytes: &mut [u8]) -> Vec<usize> {
    let mut words = Vec::new();
    for &(address, old, new) in changes {
        let at = (address - start) as usize;
        if bytes[at] == old {
            bytes[at] = new;
            words.push(at & !7);
        }
    }
    words
}
