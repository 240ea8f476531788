//! The breakpoints of gdb. Where another part of the supervisor has one, that is hit first, and this one when the thread
//! goes on with the original instruction.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use wrack_isolated_hosts::Mapping;
use wrack_tracee::{Status, Tid};

use super::files;

const INT3: u8 = 0xcc;

/// By their addresses, the aligned word of code around each. Another process can have another library there.
#[derive(Default)]
pub struct Breakpoints(BTreeMap<u64, [u8; 8]>);

/// Those that are in a memory, with the bytes that they replace.
pub struct Planted {
    /// It outlasts the thread, and stays that of the old program after `execve`.
    memory: File,
    originals: Vec<(u64, u8)>,
}

fn memory_of(tid: Tid) -> io::Result<File> {
    File::options().read(true).write(true).open(format!("/proc/{}/mem", tid.0))
}

fn word_at(memory: &File, address: u64) -> Option<[u8; 8]> {
    let mut word = [0; 8];
    memory.read_exact_at(&mut word, address & !7).ok().and(Some(word))
}

/// Replaces the supervisor's own breakpoints in what was read at an address by the bytes of their files. gdb would take
/// them for instructions of the program.
pub(crate) fn hide_others(tid: Tid, start: u64, bytes: &mut [u8]) {
    if !bytes.contains(&INT3) {
        return;
    }
    let mut code = Mapping::all_of(tid.0).unwrap_or_default();
    code.retain(|mapping| mapping.is_code && mapping.inode != 0);
    for (address, byte) in (start..).zip(bytes).filter(|(_, byte)| **byte == INT3) {
        if let Some(mapping) = code.iter().find(|mapping| mapping.addresses.contains(&address))
            && let Ok(file) = files::open(tid, mapping.path.as_bytes())
        {
            let offset = mapping.offset + (address - mapping.addresses.start);
            let _ = file.read_at(std::slice::from_mut(byte), offset);
        }
    }
}

impl Breakpoints {
    /// Returns whether the thread has memory there.
    pub fn add(&mut self, tid: Tid, address: u64) -> bool {
        let word = memory_of(tid).ok().and_then(|memory| word_at(&memory, address));
        word.map(|word| self.0.insert(address, word)).is_some()
    }

    pub fn remove(&mut self, address: u64) {
        self.0.remove(&address);
    }

    /// Writes all but one into the memory of a thread.
    pub(crate) fn plant(&self, tid: Tid, except: Option<u64>) -> io::Result<Planted> {
        let memory = memory_of(tid)?;
        let plant = |(&address, known): (&u64, &[u8; 8])| {
            let word = word_at(&memory, address).filter(|_| Some(address) != except)?;
            let is_same = word.iter().zip(known).all(|(a, b)| a == b || [a, b].contains(&&INT3));
            let original = Some(word[address as usize % 8]).filter(|it| is_same && *it != INT3)?;
            memory.write_all_at(&[INT3], address).ok().and(Some((address, original)))
        };
        Ok(Planted { originals: self.0.iter().filter_map(plant).collect(), memory })
    }
}

impl Planted {
    /// Removes them after a stop of the thread, also from a new child. Returns their addresses.
    pub fn remove(self, tid: Tid, status: Status) -> io::Result<Vec<u64>> {
        self.remove_from(&self.memory);
        if let Status::Cloned { .. } = status {
            self.remove_from(&memory_of(tid.event()?)?);
        }
        Ok(self.originals.into_iter().map(|(address, _)| address).collect())
    }

    fn remove_from(&self, memory: &File) {
        for &(address, original) in &self.originals {
            // The program can have ended, or replaced that code.
            if word_at(memory, address).is_some_and(|word| word[address as usize % 8] == INT3) {
                let _ = memory.write_all_at(&[original], address);
            }
        }
    }
}
