//! Reads and writes the memory of a thread.

use std::ffi::OsString;
use std::ops::Add;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;

use rustix::io::{Errno, Result};
use wrack_history::duration::SECOND;
use wrack_tracee::Tid;

/// The most buffers of one call, as in the kernel.
const BUFFERS_MAX: u64 = 1_024;

/// An address in the memory of a thread. The default is the null pointer.
#[derive(Clone, Copy, Default)]
pub struct Pointer {
    tid: Tid,
    pub address: u64,
}

impl Add<u64> for Pointer {
    type Output = Self;

    fn add(self, bytes: u64) -> Self {
        self.to(self.address.wrapping_add(bytes))
    }
}

impl Pointer {
    pub fn new(tid: Tid, address: u64) -> Self {
        Self { tid, address }
    }

    /// Another address of the same thread.
    pub fn to(self, address: u64) -> Self {
        Self { address, ..self }
    }

    pub fn is_null(self) -> bool {
        self.address == 0
    }

    pub fn bytes(self, length: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.read_exact(&mut bytes).and(Ok(bytes))
    }

    fn read_exact(self, bytes: &mut [u8]) -> Result<()> {
        let is_whole =
            bytes.is_empty() || self.tid.read(self.address, bytes).ok() == Some(bytes.len());
        if is_whole { Ok(()) } else { Err(Errno::FAULT) }
    }

    pub fn words<const N: usize>(self) -> Result<[u64; N]> {
        let mut words = [[0; 8]; N];
        self.read_exact(words.as_flattened_mut())?;
        Ok(words.map(u64::from_ne_bytes))
    }

    pub fn word(self) -> Result<u64> {
        self.words().map(|[word]| word)
    }

    pub fn int(self) -> Result<u32> {
        let mut bytes = [0; 4];
        self.read_exact(&mut bytes)?;
        Ok(u32::from_ne_bytes(bytes))
    }

    pub fn path(self) -> Result<PathBuf> {
        for length in [256, libc::PATH_MAX as usize] {
            let mut bytes = vec![0; length];
            let count = self.tid.read(self.address, &mut bytes).map_err(|_| Errno::FAULT)?;
            if let Some(end) = bytes[..count].iter().position(|byte| *byte == 0) {
                bytes.truncate(end);
                return Ok(OsString::from_vec(bytes).into());
            }
        }
        Err(Errno::NAMETOOLONG)
    }

    /// Reads seconds and a fraction in this unit: a `timespec` or a `timeval`. `None` for a null
    /// pointer.
    pub fn span_ns(self, unit_ns: u64) -> Result<Option<u64>> {
        if self.is_null() {
            return Ok(None);
        }
        let [seconds, fraction] = self.words()?;
        if seconds.cast_signed() < 0 || fraction > SECOND {
            return Err(Errno::INVAL);
        }
        Ok(Some(seconds.saturating_mul(SECOND).saturating_add(fraction * unit_ns)))
    }

    /// Reads an array of `iovec`.
    pub fn buffers(self, count: u64) -> Result<Buffers> {
        if count > BUFFERS_MAX {
            return Err(Errno::INVAL);
        }
        let buffer = |pair: &[u8]| (self.to(word(pair)), word(&pair[8..]) as usize);
        Ok(Buffers(self.bytes(16 * count as usize)?.chunks(16).map(buffer).collect()))
    }

    /// Does nothing for a null pointer.
    pub fn put(self, bytes: &[u8]) -> Result<()> {
        if self.is_null() || bytes.is_empty() {
            return Ok(());
        }
        self.tid.write(self.address, bytes).map_err(|_| Errno::FAULT)
    }

    pub(crate) fn put_words(self, words: &[u64]) -> Result<()> {
        self.put(&bytes_of(words))
    }

    pub(crate) fn put_int(self, number: u32) -> Result<()> {
        self.put(&number.to_ne_bytes())
    }

    pub(crate) fn put_span(self, ns: u64, unit_ns: u64) -> Result<()> {
        self.put_words(&[ns / SECOND, ns % SECOND / unit_ns])
    }
}

/// The number that up to eight bytes begin with.
pub fn word(bytes: &[u8]) -> u64 {
    let mut word = [0; 8];
    let length = bytes.len().min(8);
    word[..length].copy_from_slice(&bytes[..length]);
    u64::from_ne_bytes(word)
}

pub(crate) fn bytes_of(words: &[u64]) -> Vec<u8> {
    Vec::from_iter(words.iter().map(|word| word.to_ne_bytes())).into_flattened()
}

/// Places in a thread's memory that count as one, with their lengths.
pub struct Buffers(pub Vec<(Pointer, usize)>);

impl Buffers {
    pub fn length(&self) -> usize {
        self.0.iter().fold(0, |sum, (_, length)| sum.saturating_add(*length))
    }

    /// Up to `length` bytes, after the first `skipped` ones.
    pub fn gather(&self, mut skipped: usize, length: usize) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        for &(start, size) in &self.0 {
            let from = skipped.min(size);
            skipped -= from;
            let done = bytes.len();
            bytes.resize(done + (size - from).min(length - done), 0);
            (start + from as u64).read_exact(&mut bytes[done..])?;
        }
        Ok(bytes)
    }

    /// What follows the first `skipped` bytes.
    pub fn after(&self, mut skipped: usize) -> Self {
        let rest = |&(start, size): &(Pointer, usize)| {
            let from = skipped.min(size);
            skipped -= from;
            (start + from as u64, size - from)
        };
        Self(self.0.iter().map(rest).collect())
    }

    /// Writes as many of the bytes as fit, and returns their number.
    pub fn scatter(&self, bytes: &[u8]) -> Result<usize> {
        self.0.iter().try_fold(0, |done, &(start, size)| {
            let end = bytes.len().min(done + size);
            start.put(&bytes[done..end]).map(|()| end)
        })
    }
}
