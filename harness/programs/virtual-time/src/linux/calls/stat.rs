//! The status of files. The kernel gives them real times, and numbers that differ from run to run;
//! programs see others.

use std::collections::BTreeSet;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::path::PathBuf;
use std::{fs, io};

use rustc_hash::{FxHashMap, FxHashSet};
use rustix::fs::{
    AtFlags, FileType, Mode, OFlags, ResolveFlags, Stat, Statx, StatxFlags, fstat, major, makedev,
    minor, open, openat2, statx,
};
use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_isolated_hosts::MountInfo;
use wrack_tracee::Tid;

use super::table::GetStatus;
use super::times::{Time, Times, time_of};
use super::{Caller, DONE, Outcome, Step, proc};
use crate::linux::host::Clock;
use crate::linux::memory::{bytes_of, word};
use crate::linux::snapshot::{FileId, Renumbered};

/// The times and numbers that programs see of files.
pub struct FileStatus {
    /// The wall clock at the start.
    date_ns: u64,
    /// The real time at which the run created its folders, in seconds and nanoseconds.
    start: (u64, u64),
    /// The devices that were mounted then.
    old_devices: BTreeSet<u64>,
    times: FxHashMap<FileId, Times>,
    /// The files and folders with a name that programs have changed since the last restore.
    pub changed: FxHashSet<FileId>,
    /// For each device, the path of the first of them that was written, created or removed.
    pub first_changed: FxHashMap<u64, PathBuf>,
    /// The numbers of all devices, and of their files.
    devices: FxHashMap<u64, u64>,
    inodes: FxHashMap<FileId, u64>,
    /// How many of each kind it has forgotten.
    forgotten: (usize, usize),
    /// The user and the group of each process.
    owners: FxHashMap<i32, [OnlyId; 2]>,
}

/// The only user, or the only group, of a namespace. Source: user_namespaces(7).
#[derive(Clone, Copy)]
struct OnlyId {
    inside: u32,
    outside: u32,
}

impl OnlyId {
    /// What programs see of all others.
    const OVERFLOW: u32 = 65_534;

    fn of(Tid(pid): Tid, map: &str) -> Self {
        let map = fs::read_to_string(format!("/proc/{pid}/{map}")).unwrap_or_default();
        let mut ids = map.split_whitespace().map(|id| id.parse().unwrap_or(0));
        Self { inside: ids.next().unwrap_or(0), outside: ids.next().unwrap_or(0) }
    }

    fn seen(self, outside: u32) -> u32 {
        if outside == self.outside { self.inside } else { Self::OVERFLOW }
    }
}

impl FileStatus {
    pub fn new(date_ns: u64) -> io::Result<Self> {
        let is_old = |it: &MountInfo| {
            ["/dev/shm", "/proc"].iter().all(|new| it.mount_point != Path::new(new))
        };
        let old = MountInfo::all_of("self")?.into_iter().filter(is_old);
        let created = rustix::fs::stat("/dev/shm")?;
        Ok(Self {
            date_ns,
            start: (created.st_ctime as u64, created.st_ctime_nsec),
            old_devices: old.map(|mount| mount.device).collect(),
            times: FxHashMap::default(),
            changed: FxHashSet::default(),
            first_changed: FxHashMap::default(),
            devices: FxHashMap::default(),
            inodes: FxHashMap::default(),
            forgotten: (0, 0),
            owners: FxHashMap::default(),
        })
    }

    /// A new file system has this device. Whether the kernel has taken it from an earlier one depends on the whole machine.
    pub fn forget(&mut self, device: u64) {
        self.times.retain(|id, _| id.0 != device);
        self.forgotten.0 += usize::from(self.devices.remove(&device).is_some());
        self.forgotten.1 += self.inodes.extract_if(|id, _| id.0 == device).count();
    }

    pub fn renumber(&mut self, renumbered: &Renumbered) {
        self.times = self.times.drain().map(|(id, times)| (renumbered.of(id), times)).collect();
        self.inodes = self.inodes.drain().map(|(id, shown)| (renumbered.of(id), shown)).collect();
    }

    /// Whether a file with this device and this real time of its last change was created by the
    /// run. Pipes and sockets have the time 0, and files of some file systems have devices that
    /// are not mounted.
    fn is_new(&self, device: u64, changed: (u64, u64)) -> bool {
        !self.old_devices.contains(&device) && (changed.0 == 0 || changed >= self.start)
    }

    pub(crate) fn is_of_this_run(&self, stat: &Stat) -> bool {
        self.is_new(stat.st_dev, (stat.st_ctime as u64, stat.st_ctime_nsec))
    }

    /// Remembers the path of a changed file, if it is the first on its device.
    pub(crate) fn note_path(&mut self, stat: &Stat, path: impl FnOnce() -> PathBuf) {
        self.first_changed.entry(stat.st_dev).or_insert_with(path);
    }

    /// The times of a file, which a call is about to change.
    pub fn times_of(&mut self, stat: &Stat, now: Time) -> &mut Times {
        if stat.st_nlink > 0 && matches!(kind(stat), FileType::RegularFile | FileType::Directory) {
            self.changed.insert((stat.st_dev, stat.st_ino));
        }
        let modified = [stat.st_mtime as u64, stat.st_mtime_nsec];
        let first = self.first_times(self.is_of_this_run(stat), stat.st_mode, modified, now);
        self.times.entry((stat.st_dev, stat.st_ino)).or_insert(first)
    }

    /// The times of a file that no call of a program has created or changed.
    fn first_times(&self, is_new: bool, mode: u32, modified: Time, now: Time) -> Times {
        Times::all(match mode & libc::S_IFMT {
            libc::S_IFREG if !is_new || (1..self.start.0).contains(&modified[0]) => modified,
            kind if is_new && kind != libc::S_IFDIR => now,
            _ => time_of(self.date_ns),
        })
    }

    fn owner_of(&mut self, pid: Tid) -> [OnlyId; 2] {
        let read = || ["uid_map", "gid_map"].map(|map| OnlyId::of(pid, map));
        *self.owners.entry(pid.0).or_insert_with(read)
    }

    /// The numbers that programs see of a file: they count up as programs see devices and files.
    pub fn shown(&mut self, device: u64, inode: u64) -> FileId {
        let next = makedev(0, 1_000 + (self.forgotten.0 + self.devices.len()) as u32);
        (*self.devices.entry(device).or_insert(next), self.inode((device, inode)))
    }

    /// The numbers of a file, where all files of the machine have one device: the number of mounts
    /// that show them differs between users.
    pub fn numbers(&mut self, id: FileId, is_new: bool) -> FileId {
        if is_new { self.shown(id.0, id.1) } else { (makedev(0, 999), self.inode(id)) }
    }

    fn inode(&mut self, id: FileId) -> u64 {
        let next = 2 + (self.forgotten.1 + self.inodes.len()) as u64;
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
    let layout = if call.number == Sysno::statx { STATX } else { STAT };
    let follows = call.number != Sysno::lstat && call.flags.0 & libc::AT_SYMLINK_NOFOLLOW == 0;
    let real = match look_from_outside(caller, call)? {
        Some(real) => real,
        None => {
            caller.note_lookup(call.fd, call.path);
            proc::verify_shown(caller, call.fd, call.path, follows)?;
            match caller.execute(call)? {
                0 => call.status.bytes(layout.length)?,
                error => return Ok(Step::Return(error)),
            }
        }
    };
    disguise(caller, call, &layout, real)
}

/// The kernel's answer, where the supervisor finds the same as the thread would. That saves a stop in one of the most frequent calls.
fn look_from_outside(caller: &mut Caller<'_>, call: GetStatus) -> Result<Option<Vec<u8>>> {
    let Some(file) = open_from_outside(caller, call)? else { return Ok(None) };
    if call.number != Sysno::statx {
        return Ok(fstat(file).ok().map(|found| encode(caller, &found)));
    }
    let wanted = StatxFlags::from_bits_retain(call.mask);
    if !(StatxFlags::BASIC_STATS | StatxFlags::BTIME).contains(wanted) {
        return Ok(None);
    }
    Ok(statx(file, "", AtFlags::EMPTY_PATH, wanted)
        .ok()
        .map(|found| encode_extended(caller, &found)))
}

fn open_from_outside(caller: &mut Caller<'_>, call: GetStatus) -> Result<Option<OwnedFd>> {
    if call.number == Sysno::fstat {
        return caller.file(call.fd).map(Some);
    }
    match (call.path.0.path().ok(), call.flags.0) {
        (Some(path), libc::AT_EMPTY_PATH) if path.as_os_str().is_empty() && call.fd.0 >= 0 => {
            caller.file(call.fd).map(Some)
        }
        (Some(path), 0 | libc::AT_SYMLINK_NOFOLLOW) if proc::is_in_library(&path) => {
            caller.note_lookup(call.fd, call.path);
            open_in_library(caller.tid, &path)
        }
        _ => Ok(None),
    }
}

/// Interpreters look for thousands of files there. Links are left to the thread, for which they can lead elsewhere.
fn open_in_library(Tid(tid): Tid, path: &Path) -> Result<Option<OwnedFd>> {
    let flags = OFlags::PATH | OFlags::CLOEXEC;
    let Ok(root) = open(format!("/proc/{tid}/root"), flags, Mode::empty()) else { return Ok(None) };
    let resolve = ResolveFlags::IN_ROOT | ResolveFlags::NO_SYMLINKS;
    match openat2(root, path, flags, Mode::empty(), resolve) {
        Err(Errno::NOENT) => Err(Errno::NOENT),
        found => Ok(found.ok()),
    }
}

/// The bytes with which the kernel would answer the thread's `statx`. Source: statx(2).
fn encode_extended(caller: &mut Caller<'_>, it: &Statx) -> Vec<u8> {
    let pid = caller.thread().pid;
    let [user, group] = caller.machine.file_status.owner_of(pid);
    let pair = |low: u32, high: u32| u64::from(low) | u64::from(high) << 32;
    let mut words = vec![
        pair(it.stx_mask, it.stx_blksize),
        it.stx_attributes.bits(),
        pair(it.stx_nlink, user.seen(it.stx_uid)),
        pair(group.seen(it.stx_gid), it.stx_mode.into()),
        it.stx_ino,
        it.stx_size,
        it.stx_blocks,
        it.stx_attributes_mask.bits(),
    ];
    for time in [it.stx_atime, it.stx_btime, it.stx_ctime, it.stx_mtime] {
        words.extend([time.tv_sec.cast_unsigned(), time.tv_nsec.into()]);
    }
    words.push(pair(it.stx_rdev_major, it.stx_rdev_minor));
    words.push(pair(it.stx_dev_major, it.stx_dev_minor));
    words.resize(size_of::<Statx>() / 8, 0);
    bytes_of(&words)
}

/// The same for its `stat`.
fn encode(caller: &mut Caller<'_>, it: &Stat) -> Vec<u8> {
    let pid = caller.thread().pid;
    let [user, group] = caller.machine.file_status.owner_of(pid);
    let (user, group) = (u64::from(user.seen(it.st_uid)), u64::from(group.seen(it.st_gid)));
    let start = [it.st_dev, it.st_ino, it.st_nlink, u64::from(it.st_mode) | user << 32, group];
    let sizes = [it.st_rdev, it.st_size as u64, it.st_blksize as u64, it.st_blocks as u64];
    let times = [it.st_atime as u64, it.st_atime_nsec, it.st_mtime as u64, it.st_mtime_nsec];
    let rest = [it.st_ctime as u64, it.st_ctime_nsec, 0, 0, 0];
    bytes_of(&[&start[..], &sizes, &times, &rest].concat())
}

/// Answers with other times, numbers and owners than the kernel has.
fn disguise(caller: &mut Caller<'_>, call: GetStatus, layout: &Layout, real: Vec<u8>) -> Outcome {
    let is_extended = call.number == Sysno::statx;
    let [accessed, modified, changed] = layout.times;
    let field = |at: usize| word(&real[at..]);
    let device = match field(layout.device) {
        halves if is_extended => makedev(halves as u32, (halves >> 32) as u32),
        device => device,
    };
    let now = time_of(caller.read(Clock::Wall));
    let seeming = caller.thread().identity().map(|identity| identity.owner());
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
    let own = || (!is_new).then(|| files.owner_of(pid).map(|id| id.inside));
    if let Some([user, group]) = seeming.or_else(own) {
        put(layout.owner, &[u64::from(user) | u64::from(group) << 32]);
    }
    if is_extended {
        put(STATX_BIRTH, &times.born);
        put(STATX_MOUNT, &[0]);
    }
    call.status.put(&shown).and(DONE)
}
