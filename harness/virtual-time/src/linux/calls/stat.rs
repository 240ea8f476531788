//! The status of files. The kernel gives them real times, and numbers that differ from run to run;
//! programs see others.

use std::collections::BTreeSet;
use std::{fs, io};

use rustc_hash::FxHashMap;
use rustix::fs::{FileType, Stat, major, makedev, minor};
use syscalls::Sysno;
use wrack_tracee::Tid;

use super::table::GetStatus;
use super::times::{Time, Times, time_of};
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
    times: FxHashMap<FileId, Times>,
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
            times: FxHashMap::default(),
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

    /// The times of a file, which a call is about to change.
    pub fn times_of(&mut self, stat: &Stat, now: Time) -> &mut Times {
        let modified = [stat.st_mtime as u64, stat.st_mtime_nsec];
        let first = self.first_times(self.is_of_this_run(stat), stat.st_mode, modified, now);
        self.times.entry((stat.st_dev, stat.st_ino)).or_insert(first)
    }

    /// The times of a file that no call of a program has created or changed.
    fn first_times(&self, is_new: bool, mode: u32, modified: Time, now: Time) -> Times {
        Times::all(match mode & libc::S_IFMT {
            libc::S_IFREG if !is_new || (1..self.start.0).contains(&modified[0]) => modified,
            kind if is_new && kind != libc::S_IFDIR => now,
            _ => time_of(EPOCH_NS),
        })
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
        let next = makedev(0, 1_000 + self.devices.len() as u32);
        (*self.devices.entry(device).or_insert(next), self.inode((device, inode)))
    }

    /// The same, where all files of the machine have one device: the number of mounts that show
    /// them differs between users.
    pub fn numbers(&mut self, id: FileId, is_new: bool) -> FileId {
        if is_new { self.shown(id.0, id.1) } else { (makedev(0, 999), self.inode(id)) }
    }

    fn inode(&mut self, id: FileId) -> u64 {
        let next = 2 + self.inodes.len() as u64;
        *self.inodes.entry(id).or_insert(next)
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
    let now = time_of(caller.read(Clock::Wall));
    let (pid, files) = (caller.thread().pid, &mut caller.machine.file_status);
    let id = (device, field(layout.inode));
    let is_new = files.is_new(device, (field(changed), u64::from(field(changed + 8) as u32)));
    let real_time = [field(modified), u64::from(field(modified + 8) as u32)];
    let first = files.first_times(is_new, field(layout.mode) as u32, real_time, now);
    let times = *files.times.entry(id).or_insert(first);

    let mut shown = real.clone();
    let mut put = |at: usize, words: &[u64]| {
        shown[at..at + 8 * words.len()].copy_from_slice(&bytes_of(words));
    };
    put(accessed, &times.accessed);
    put(modified, &times.modified);
    put(changed, &times.changed);
    let (device, inode) = files.numbers(id, is_new);
    let halves = u64::from(major(device)) | u64::from(minor(device)) << 32;
    put(layout.device, &[if is_extended { halves } else { device }]);
    put(layout.inode, &[inode]);
    // Whether a file of the machine belongs to the user depends on who that is.
    if !is_new {
        let user = u64::from(files.user_of(pid));
        put(layout.owner, &[user | user << 32]);
    }
    if is_extended {
        put(STATX_BIRTH, &times.born);
        put(STATX_MOUNT, &[0]);
    }
    call.status.put(&shown).and(DONE)
}
