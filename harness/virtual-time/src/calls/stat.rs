//! The status of files. The kernel gives them real times, and numbers that differ from run to run; programs see others.

use std::collections::BTreeSet;
use std::time::SystemTime;
use std::{fs, io};

use rustc_hash::FxHashMap;
use rustix::fs::{Stat, major, makedev, minor};
use syscalls::Sysno;
use wrack_history::duration::SECOND;
use wrack_tracee::Tid;

use super::{Call, Outcome, Step};
use crate::host::{Clock, EPOCH_NS};
use crate::machine::Machine;
use crate::memory::{Memory, bytes_of, word};

/// A device and an inode.
type FileId = (u64, u64);

pub struct FileTimes {
    /// A real time shortly before the run, in seconds.
    start: u64,
    /// The devices that were mounted then.
    old_devices: BTreeSet<u64>,
    /// The wall clock at the last change of each file.
    changed_ns: FxHashMap<FileId, u64>,
    /// The numbers that programs see of the other devices, and of their files.
    devices: FxHashMap<u64, u64>,
    inodes: FxHashMap<FileId, u64>,
}

impl FileTimes {
    pub fn new() -> io::Result<Self> {
        let device = |line: &str| {
            let mut fields = line.split(' ');
            let ((high, low), place) = (fields.nth(2)?.split_once(':')?, fields.nth(1)?);
            let is_old = place != "/dev/shm" && place != "/proc";
            is_old.then_some(makedev(high.parse().ok()?, low.parse().ok()?))
        };
        Ok(Self {
            start: SystemTime::UNIX_EPOCH.elapsed().map_err(io::Error::other)?.as_secs() - 2,
            old_devices: fs::read_to_string("/proc/self/mountinfo")?
                .lines()
                .filter_map(device)
                .collect(),
            changed_ns: FxHashMap::default(),
            devices: FxHashMap::default(),
            inodes: FxHashMap::default(),
        })
    }

    /// Whether a file with this device and this real time of its last change was created by the run. Pipes and sockets have the
    /// time 0, and files of some file systems have devices that are not mounted.
    fn is_new(&self, device: u64, changed: u64) -> bool {
        !self.old_devices.contains(&device) && (changed == 0 || changed >= self.start)
    }

    pub fn is_of_this_run(&self, stat: &Stat) -> bool {
        self.is_new(stat.st_dev, stat.st_ctime as u64)
    }
}

/// The positions of fields in a `stat` or a `statx`.
struct Layout {
    length: usize,
    mode: usize,
    inode: usize,
    /// The times of the last access, the last change of the contents, and the last change of the status.
    times: [usize; 3],
}

const STAT: Layout = Layout { length: 144, mode: 24, inode: 8, times: [72, 88, 104] };
const STATX: Layout = Layout { length: 152, mode: 28, inode: 32, times: [64, 112, 96] };
const STATX_BIRTH: usize = 80;
const STATX_DEVICE: usize = 136;
const STATX_MOUNT: usize = 144;

impl Machine {
    pub(super) fn note_change(&mut self, tid: Tid, stat: &Stat) {
        let now_ns = self.clock_of(tid, Clock::Wall);
        self.file_times.changed_ns.insert((stat.st_dev, stat.st_ino), now_ns);
    }

    pub(super) fn stat(&mut self, call: Call) -> Outcome {
        let (tid, is_extended) = (call.tid, call.number == Sysno::statx);
        let (layout, address) = match call.number {
            _ if self.threads[tid].is_wrack => return Ok(Step::Kernel),
            Sysno::statx => (STATX, call.arguments[4]),
            Sysno::newfstatat => (STAT, call.arguments[2]),
            _ => (STAT, call.arguments[1]),
        };
        let result = self.execute(call)?;
        if result != 0 {
            return Ok(Step::Return(result));
        }
        let real = tid.bytes(address, layout.length)?;
        let field = |at: usize| word(&real[at..]);
        let device = if is_extended {
            makedev(field(STATX_DEVICE) as u32, (field(STATX_DEVICE) >> 32) as u32)
        } else {
            field(0)
        };
        let (id, kind) = ((device, field(layout.inode)), field(layout.mode) as u32 & libc::S_IFMT);
        let [_, modified, changed] = layout.times;
        let (now_ns, renamed_ns) =
            (self.clock_of(tid, Clock::Wall), self.hosts[self.threads[tid].host].renamed_ns);
        let times = &mut self.file_times;
        let is_new = times.is_new(device, field(changed));
        let real_ns = |at: usize| {
            field(at).saturating_mul(SECOND).saturating_add(u64::from(field(at + 8) as u32))
        };
        let changed_ns = match kind {
            libc::S_IFDIR if is_new => renamed_ns,
            _ if is_new => *times.changed_ns.entry(id).or_insert(now_ns),
            libc::S_IFREG => times.changed_ns.get(&id).copied().unwrap_or(real_ns(modified)),
            _ => EPOCH_NS,
        };
        // An earlier time was set by a program.
        let is_set = is_new && (1..times.start).contains(&field(modified));
        let modified_ns = if is_set { real_ns(modified) } else { changed_ns };
        let mut shown = real.clone();
        let mut put = |at: usize, words: &[u64]| {
            shown[at..at + 8 * words.len()].copy_from_slice(&bytes_of(words))
        };
        let birth = is_extended.then_some((STATX_BIRTH, EPOCH_NS));
        for (at, ns) in
            layout.times.into_iter().zip([modified_ns, modified_ns, changed_ns]).chain(birth)
        {
            put(at, &[ns / SECOND, ns % SECOND]);
        }
        if is_new {
            let (devices, inodes) = (times.devices.len() as u32, times.inodes.len() as u64);
            let device = *times.devices.entry(device).or_insert(makedev(0, 1_000 + devices));
            put(layout.inode, &[*times.inodes.entry(id).or_insert(2 + inodes)]);
            match is_extended {
                true => {
                    put(STATX_DEVICE, &[u64::from(major(device)) | u64::from(minor(device)) << 32])
                }
                false => put(0, &[device]),
            }
        }
        if is_extended {
            put(STATX_MOUNT, &[0]);
        }
        tid.put(address, &shown).map(|()| Step::Return(0))
    }
}
