//! The disk of a host: the time and the failures of syncs, and what a power failure takes back.
//!
//! Programs write into a real file system. Before each write, the disk keeps what the write
//! replaces, until a sync of the file makes it durable. A power failure keeps the first of these
//! writes to each file, and undoes the others. So it never loses what POSIX promises to keep. It is
//! kinder than POSIX: names, lengths that a program sets, and stores through `mmap` stay.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::FileExt;

use rustix::fs::Stat;
use wrack_history::duration::SECOND;
use wrack_history::setting::Delay;
use wrack_sim::chance::Stream;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::{DiskFault, DiskTrouble, TailChance};

use super::net::Touched;

/// Linux writes data back by itself after this time.
const WRITTEN_BACK_AFTER_NS: u64 = 30 * SECOND;
/// A disk writes each sector whole or not at all.
const SECTOR: u64 = 512;

/// What a sync does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sync {
    Honest,
    /// It succeeds, and makes nothing durable.
    Lying,
    Failing,
}

pub struct Disk {
    /// The device of its file system, if it can lose power.
    device: Option<u64>,
    /// By their inodes.
    unsynced: BTreeMap<u64, Unsynced>,
    /// The files that programs can write through `mmap`, each with words for that: `mariadbd stores
    /// into tc.log`.
    mapped: BTreeMap<u64, String>,
    troubles: BTreeMap<FaultHandle, DiskFault>,
    pub chance: Stream,
}

struct Unsynced {
    file: File,
    writes: VecDeque<Write>,
}

struct Write {
    ns: u64,
    offset: u64,
    length: u64,
    /// The bytes at the offset before the write, and the length of the file.
    replaced: Vec<u8>,
    size: u64,
}

impl Write {
    /// Undoes it from this position in the file on.
    fn undo(&self, file: &File, from: u64) -> io::Result<()> {
        let kept = self.replaced.len().min((from - self.offset) as usize);
        file.write_all_at(&self.replaced[kept..], self.offset + kept as u64)?;
        file.set_len(if from > self.offset { self.size.max(from) } else { self.size })
    }
}

impl Disk {
    pub fn new(chance: Stream) -> Self {
        let (unsynced, mapped, troubles) = Default::default();
        Self { device: None, unsynced, mapped, troubles, chance }
    }

    pub fn mount(&mut self, device: u64) {
        self.device = Some(device);
    }

    /// Whether a power failure can take back writes to this file.
    pub fn holds(&self, stat: &Stat) -> bool {
        self.device == Some(stat.st_dev) && !self.mapped.contains_key(&stat.st_ino)
    }

    pub fn before_write(&mut self, file: &OwnedFd, stat: &Stat, bytes: Range<u64>, now: u64) {
        // The program's own descriptor may be unable to read, or may append.
        let path = || format!("/proc/self/fd/{}", file.as_raw_fd());
        if !self.unsynced.contains_key(&stat.st_ino)
            && let Ok(file) = File::options().read(true).write(true).open(path())
        {
            self.unsynced.insert(stat.st_ino, Unsynced { file, writes: VecDeque::new() });
        }
        let Some(Unsynced { file, writes }) = self.unsynced.get_mut(&stat.st_ino) else { return };
        let (offset, length, size) = (bytes.start, bytes.end - bytes.start, stat.st_size as u64);
        let mut replaced = vec![0; size.saturating_sub(offset).min(length) as usize];
        match file.read_exact_at(&mut replaced, offset) {
            Ok(()) => writes.push_back(Write { ns: now, offset, length, replaced, size }),
            Err(_) => writes.clear(),
        }
        write_back(writes, now);
    }

    pub fn sync(&mut self, stat: &Stat) {
        if self.holds(stat) {
            self.unsynced.remove(&stat.st_ino);
        }
    }

    pub fn sync_all(&mut self) {
        self.unsynced.clear();
    }

    /// From now on, all changes of this file stay.
    pub fn map(&mut self, stat: &Stat, stores: String) {
        if self.holds(stat) {
            self.sync(stat);
            self.mapped.insert(stat.st_ino, stores);
        }
    }

    pub fn mapped(&self) -> impl Iterator<Item = &String> {
        self.mapped.values()
    }

    pub fn set_trouble(&mut self, fault: FaultHandle, trouble: Option<DiskFault>) {
        self.troubles.remove(&fault);
        self.troubles.extend(trouble.map(|trouble| (fault, trouble)));
    }

    /// Draws how long a sync takes and what it does, and counts the faults that affect it.
    pub fn begin_sync(&mut self, latency: &Delay, touched: &mut Touched) -> (u64, Sync) {
        let (mut ns, mut sync) = (self.chance.delay(latency), Sync::Honest);
        for (fault, DiskFault { per_million, trouble, .. }) in &self.troubles {
            if self.chance.chance(*per_million) {
                *touched.entry(*fault).or_default() += 1;
                match trouble {
                    DiskTrouble::Slow(delay) => ns += self.chance.delay(delay),
                    DiskTrouble::Lying => sync = Sync::Lying,
                    DiskTrouble::Error => sync = Sync::Failing,
                    DiskTrouble::Full { .. } => {}
                }
            }
        }
        (ns, sync)
    }

    /// Takes back writes that are not durable, and returns their number.
    pub fn cut_power(&mut self, tail: TailChance, now: u64) -> io::Result<u64> {
        let mut lost = 0;
        for Unsynced { file, mut writes } in std::mem::take(&mut self.unsynced).into_values() {
            write_back(&mut writes, now);
            let kept = tail.draw(&mut self.chance, writes.len());
            for (place, write) in writes.iter().enumerate().skip(kept.lucky_records).rev() {
                let is_torn = place == kept.lucky_records && kept.torn_bytes > 0;
                let end =
                    write.offset + if is_torn { self.chance.below(write.length.max(1)) } else { 0 };
                write.undo(&file, (end - end % SECTOR).max(write.offset))?;
                lost += 1;
            }
        }
        Ok(lost)
    }
}

fn write_back(writes: &mut VecDeque<Write>, now: u64) {
    writes.drain(..writes.partition_point(|write| write.ns + WRITTEN_BACK_AFTER_NS <= now));
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use rustix::fs::{MemfdFlags, fstat, memfd_create};
    use wrack_sim::chance::Purpose;

    use super::*;

    /// The twin: the contents after a write.
    fn written(mut contents: Vec<u8>, offset: usize, bytes: &[u8]) -> Vec<u8> {
        contents.resize(contents.len().max(offset + bytes.len()), 0);
        contents[offset..offset + bytes.len()].copy_from_slice(bytes);
        contents
    }

    proptest! {
        #[test]
        fn a_power_failure_leaves_the_contents_of_some_moment_since_the_last_sync(
            steps in vec((0..3_000_usize, 1..2_000_usize, prop::bool::weighted(0.2)), 1..12),
            seed: u64,
        ) {
            let descriptor = memfd_create("file", MemfdFlags::empty()).unwrap();
            let file = File::from(descriptor.try_clone().unwrap());
            let mut disk = Disk::new(Stream::new(seed, Purpose::Disk, 0, 0));
            disk.mount(fstat(&file).unwrap().st_dev);
            let (mut contents, mut possible) = (Vec::new(), vec![Vec::new()]);
            for (number, (offset, length, is_synced)) in (1..).zip(steps) {
                let (bytes, stat) = (vec![number; length], fstat(&file).unwrap());
                disk.before_write(&descriptor, &stat, offset as u64..(offset + length) as u64, 0);
                file.write_all_at(&bytes, offset as u64).unwrap();
                let ends_sector = |part: &usize| (offset + part).is_multiple_of(SECTOR as usize);
                for part in (1..length).filter(ends_sector).chain([length]) {
                    possible.push(written(contents.clone(), offset, &bytes[..part]));
                }
                contents = written(contents, offset, &bytes);
                if is_synced {
                    disk.sync(&stat);
                    possible = vec![contents.clone()];
                }
            }
            let tail = TailChance { lucky_per_million: 700_000, torn_per_million: 500_000 };
            let lost = disk.cut_power(tail, 0).unwrap();
            let mut left = vec![0; file.metadata().unwrap().len() as usize];
            file.read_exact_at(&mut left, 0).unwrap();
            prop_assert!(possible.contains(&left));
            prop_assert_eq!(lost == 0, left == contents);
        }
    }
}
