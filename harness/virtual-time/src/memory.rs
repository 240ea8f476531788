//! Reads and writes the arguments of system calls in the memory of a thread.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;

use rustix::io::{Errno, Result};
use wrack_history::duration::SECOND;
use wrack_tracee::Tid;

/// The most buffers of one call, as in the kernel.
const BUFFERS_MAX: u64 = 1_024;

pub trait Memory: Copy {
    fn bytes(self, address: u64, length: usize) -> Result<Vec<u8>>;

    /// Does nothing for a null pointer.
    fn put(self, address: u64, bytes: &[u8]) -> Result<()>;

    fn path(self, address: u64) -> Result<PathBuf>;

    fn words<const N: usize>(self, address: u64) -> Result<[u64; N]> {
        let bytes = self.bytes(address, 8 * N)?;
        Ok(std::array::from_fn(|place| word(&bytes[8 * place..])))
    }

    fn int(self, address: u64) -> Result<u32> {
        Ok(word(&self.bytes(address, 4)?) as u32)
    }

    fn put_words(self, address: u64, words: &[u64]) -> Result<()> {
        self.put(address, &bytes_of(words))
    }

    /// Reads seconds and a fraction in this unit: a `timespec` or a `timeval`. `None` for a null pointer.
    fn span_ns(self, address: u64, unit_ns: u64) -> Result<Option<u64>> {
        if address == 0 {
            return Ok(None);
        }
        match self.words(address)? {
            [seconds, fraction] if seconds.cast_signed() < 0 || fraction > SECOND => {
                Err(Errno::INVAL)
            }
            [seconds, fraction] => {
                Ok(Some(seconds.saturating_mul(SECOND).saturating_add(fraction * unit_ns)))
            }
        }
    }

    fn put_span(self, address: u64, ns: u64, unit_ns: u64) -> Result<()> {
        self.put_words(address, &[ns / SECOND, ns % SECOND / unit_ns])
    }

    /// Reads an array of `iovec`.
    fn buffers(self, address: u64, count: u64) -> Result<Buffers> {
        if count > BUFFERS_MAX {
            return Err(Errno::INVAL);
        }
        let bytes = self.bytes(address, 16 * count as usize)?;
        Ok(Buffers(bytes.chunks(16).map(|pair| (word(pair), word(&pair[8..]) as usize)).collect()))
    }
}

impl Memory for Tid {
    fn bytes(self, address: u64, length: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        let is_whole =
            length == 0 || self.read(address, &mut bytes).is_ok_and(|count| count == length);
        is_whole.then_some(bytes).ok_or(Errno::FAULT)
    }

    fn put(self, address: u64, bytes: &[u8]) -> Result<()> {
        if address == 0 || bytes.is_empty() {
            Ok(())
        } else {
            self.write(address, bytes).map_err(|_| Errno::FAULT)
        }
    }

    fn path(self, address: u64) -> Result<PathBuf> {
        for length in [256, libc::PATH_MAX as usize] {
            let mut bytes = vec![0; length];
            let count = self.read(address, &mut bytes).map_err(|_| Errno::FAULT)?;
            if let Some(end) = bytes[..count].iter().position(|byte| *byte == 0) {
                bytes.truncate(end);
                return Ok(OsString::from_vec(bytes).into());
            }
        }
        Err(Errno::NAMETOOLONG)
    }
}

/// The number that up to eight bytes begin with.
pub fn word(bytes: &[u8]) -> u64 {
    let mut word = [0; 8];
    let length = bytes.len().min(8);
    word[..length].copy_from_slice(&bytes[..length]);
    u64::from_ne_bytes(word)
}

pub fn bytes_of(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_ne_bytes()).collect()
}

/// Places in a thread's memory that count as one: addresses with lengths.
pub struct Buffers(pub Vec<(u64, usize)>);

impl Buffers {
    pub fn length(&self) -> usize {
        self.0.iter().fold(0, |sum, (_, length)| sum.saturating_add(*length))
    }

    /// Up to `length` bytes, after the first `skipped` ones.
    pub fn gather(&self, tid: Tid, mut skipped: usize, length: usize) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        for &(address, size) in &self.0 {
            let from = skipped.min(size);
            skipped -= from;
            bytes
                .extend(tid.bytes(address + from as u64, (size - from).min(length - bytes.len()))?);
        }
        Ok(bytes)
    }

    /// Writes as many of the bytes as fit, and returns their number.
    pub fn scatter(&self, tid: Tid, bytes: &[u8]) -> Result<usize> {
        self.0.iter().try_fold(0, |done, &(address, size)| {
            let end = bytes.len().min(done + size);
            tid.put(address, &bytes[done..end]).map(|()| end)
        })
    }
}
