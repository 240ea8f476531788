//! The status of files. The kernel gives them real times, and numbers that differ from run to run;
//! programs see others.

use std::collections::BTreeSet;
use std::{fs, io};

use rustc_hash::FxHashMap;
use rustix::fs::{FileType, Stat, major, makedev, minor};
use syscalls::Sysno;
use wrack_history::duration::SECOND;
use wrack_tracee::Tid;

use super::table::GetStatus;
use super::{Caller, DONE, Outcome, Step};
use crate::linux::host::{Clock, EPOCH_NS};
use crate::linux::memory::{bytes_of, word};

/// A device and an inode.
type FileId = (u64, u64);

/// The times and numbers that programs see of files.
pub struct FileStatus {
    /// The real time at which the run created its folders, in seconds and nanoseconds.
    start: (u64, u64),
    /// The devices that were mounted then.
    old_devices: BTreeSet<u64>,
    /// The wall clock at the last change of each file.
    changed_ns: FxHashMap<FileId, u64>,
    /// The numbers of all devices, and of their files.
    devices: FxHashMap<u64, u64>,
    inodes: FxHashMap<FileId, u64>,
    /// The user of each process, as it sees itself.
    users: FxHashMap<i32, u32>,
}

impl FileStatus {
    pub fn new() -> io::Result<Self> {
        let device = |line: &str| {
            let mut fields = line.split(' ');
            let ((high, low), place) = (fields.nth(2)?.split_once(':')?, fields.nth(1)?);
            let is_old = place != "/dev/shm" && place != "/proc";
            is_old.then_some(makedev(high.parse().ok()?, low.parse().ok()?))
        };
        let mounts = fs::read_to_string("/proc/self/mountinfo")?;
        let created = rustix::fs::stat("/dev/shm")?;
        Ok(Self {
            start: (created.st_ctime as u64, created.st_ctime_nsec),
            old_devices: mounts.lines().filter_map(device).collect(),
            changed_ns: FxHashMap::default(),
            devices: FxHashMap::default(),
            inodes: FxHashMap::default(),
            users: FxHashMap::default(),
        })
    }

    /// Whether a file with this device and this real time of its last change was created by the
    /// run. Pipes and sockets have the time 0, and files of some file systems have devices that
    /// are not mounted.
    fn is_new(&self, device: u64, changed: (u64, u64)) -> bool {
        !self.old_devices.contains(&device) && (changed.0 == 0 || changed >= self.start)
    }

    pub fn is_of_this_run(&self, stat: &Stat) -> bool {
        self.is_new(stat.st_dev, (stat.st_ctime as u64, stat.st_ctime_nsec))
    }

    /// The user of a process, whose namespace has only one.
    fn user_of(&mut self, Tid(pid): Tid) -> u32 {
        *self.users.entry(pid).or_insert_with(|| {
            let map = fs::read_to_string(format!("/proc/{pid}/uid_map")).unwrap_or_default();
            map.split_whitespace().next().and_then(|id| id.parse().ok()).unwrap_or(0)
        })
    }

    /// The numbers that programs see of a file: they count up as programs see devices and files.
    pub fn shown(&mut self, device: u64, inode: u64) -> FileId {
        let id = (device, inode);
        let (devices, inodes) = (self.devices.len() as u32, self.inodes.len() as u64);
        let device = *self.devices.entry(id.0).or_insert(makedev(0, 1_000 + devices));
        (device, *self.inodes.entry(id).or_insert(2 + inodes))
    }
}

/// The positions of fields in a `stat` or a `statx`.
struct Layout {
    length: usize,
    device: usize,
    inode: usize,
    mode: usize,
    /// The user, which the group follows.
    owner: usize,
    /// The times of the last access, change of the contents, and change of the status.
    times: [usize; 3],
}

const STAT: Layout =
    Layout { length: 144, device: 0, inode: 8, mode: 24, owner: 28, times: [72, 88, 104] };
const STATX: Layout =
    Layout { length: 152, device: 136, inode: 32, mode: 28, owner: 20, times: [64, 112, 96] };
const STATX_BIRTH: usize = 80;
const STATX_MOUNT: usize = 144;

pub fn kind(stat: &Stat) -> FileType {
    FileType::from_raw_mode(stat.st_mode)
}

pub fn note_change(caller: &mut Caller<'_>, stat: &Stat) {
    let now_ns = caller.read(Clock::Wall);
    caller.machine.file_status.changed_ns.insert((stat.st_dev, stat.st_ino), now_ns);
}

pub fn stat(caller: &mut Caller<'_>, call: GetStatus) -> Outcome {
    if caller.is_wrack() {
        return Ok(Step::Kernel);
    }
    match caller.execute(call)? {
        0 => disguise(caller, call),
        error => Ok(Step::Return(error)),
    }
}

/// Replaces the times, numbers and owners in the answer of the kernel.
fn disguise(caller: &mut Caller<'_>, call: GetStatus) -> Outcome {
    let is_extended = call.number == Sysno::statx;
    let layout = if is_extended { STATX } else { STAT };
    let [accessed, modified, changed] = layout.times;
    let real = call.status.bytes(layout.length)?;
    let field = |at: usize| word(&real[at..]);
    let device = match field(layout.device) {
        halves if is_extended => makedev(halves as u32, (halves >> 32) as u32),
        device => device,
    };
    let (now_ns, names_changed_ns) = (caller.read(Clock::Wall), caller.host().names_changed_ns);
    let (pid, files) = (caller.thread().pid, &mut caller.machine.file_status);
    let id = (device, field(layout.inode));
    let is_new = files.is_new(device, (field(changed), u64::from(field(changed + 8) as u32)));
    let fraction_ns = u64::from(field(modified + 8) as u32);
    let real_ns = field(modified).saturating_mul(SECOND).saturating_add(fraction_ns);
    let changed_ns = match field(layout.mode) as u32 & libc::S_IFMT {
        libc::S_IFDIR if is_new => names_changed_ns,
        _ if is_new => *files.changed_ns.entry(id).or_insert(now_ns),
        libc::S_IFREG => files.changed_ns.get(&id).copied().unwrap_or(real_ns),
        _ => EPOCH_NS,
    };
    // An earlier time was set by a program.
    let is_set = is_new && (1..files.start.0).contains(&field(modified));
    let modified_ns = if is_set { real_ns } else { changed_ns };

    let mut shown = real.clone();
    let mut put = |at: usize, words: &[u64]| {
        shown[at..at + 8 * words.len()].copy_from_slice(&bytes_of(words));
    };
    for (at, ns) in [(accessed, modified_ns), (modified, modified_ns), (changed, changed_ns)] {
        put(at, &[ns / SECOND, ns % SECOND]);
    }
    let (device, inode) = files.shown(id.0, id.1);
    let halves = u64::from(major(device)) | u64::from(minor(device)) << 32;
    put(layout.device, &[if is_extended { halves } else { device }]);
    put(layout.inode, &[inode]);
    // Whether a file of the machine belongs to the user depends on who that is.
    if !is_new {
        let user = u64::from(files.user_of(pid));
        put(layout.owner, &[user | user << 32]);
    }
    if is_extended {
        put(STATX_BIRTH, &[EPOCH_NS / SECOND, 0]);
        put(STATX_MOUNT, &[0]);
    }
    call.status.put(&shown).and(DONE)
}
