//! The files of `/proc` that describe a host.

use std::path::Path;

use rustix::fs::{major, makedev, minor, stat};
use rustix::io::Errno;
use wrack_history::duration::SECOND;
use wrack_isolated_hosts::MountInfo;
use wrack_sim::chance::Digest;

use super::{Text, real_text};
use crate::FOLDER;
use crate::linux::calls::about::{FREE_KIB, MEMORY_KIB};
use crate::linux::calls::arguments::Fd;
use crate::linux::calls::names::reached;
use crate::linux::calls::usage::TICK_NS;
use crate::linux::calls::{Caller, interfaces};
use crate::linux::host::Clock;
use crate::linux::memory::word;

/// The mounts that programs see besides their data folder, with their kinds. The others depend on
/// the user's folders.
const MOUNTS: [(&str, &str); 6] = [
    ("/", "overlay"),
    ("/proc", "proc"),
    ("/dev", "tmpfs"),
    ("/dev/shm", "tmpfs"),
    ("/run", "tmpfs"),
    ("/tmp", "tmpfs"),
];
/// Counters of the real machine, which a kernel can be built without.
const ABSENT: &str = "buddyinfo interrupts key-users keys pagetypeinfo pressure schedstat slabinfo \
                      softirqs timer_list vmallocinfo zoneinfo";
const UNUSED_MEMORY: &str = "Buffers Cached SwapCached Active Inactive SwapTotal SwapFree Dirty \
                             Writeback Mapped Shmem Slab SReclaimable";

/// `name` has the parts of the path after `/proc`.
pub fn text_of(caller: &mut Caller<'_>, name: &[&str]) -> Text {
    let (host, ticks) = (caller.thread().host, caller.read(Clock::Monotonic) / TICK_NS);
    Ok(Some(match *name {
        ["stat"] => {
            let booted = caller.read(Clock::Wall).saturating_sub(caller.read(Clock::Monotonic));
            let booted = booted / SECOND;
            let idle = |ticks: u64| format!("0 0 0 {ticks} 0 0 0 0 0 0\n");
            let total = idle(ticks * u64::from(caller.processors()));
            let each: String = (0..caller.processors())
                .map(|number| format!("cpu{number} {}", idle(ticks)))
                .collect();
            format!(
                "cpu  {total}{each}intr 0\nctxt 0\nbtime {booted}\nprocesses 1\n\
                 procs_running 1\nprocs_blocked 0\n"
            )
        }
        ["loadavg"] => "0.00 0.00 0.00 1/1 1\n".into(),
        ["uptime"] => format!("{0}.{1:02} {0}.{1:02}\n", ticks / 100, ticks % 100),
        ["cpuinfo"] => (0..caller.processors()).map(processor_info).collect(),
        ["meminfo"] => {
            let sizes =
                [("MemTotal", MEMORY_KIB), ("MemFree", FREE_KIB), ("MemAvailable", FREE_KIB)];
            let all = sizes.into_iter().chain(UNUSED_MEMORY.split(' ').map(|name| (name, 0)));
            all.map(|(name, kib)| format!("{name}: {kib} kB\n")).collect()
        }
        ["vmstat"] => "pgpgin 0\npgpgout 0\npswpin 0\npswpout 0\npgfault 0\npgmajfault 0\n".into(),
        ["diskstats"] => String::new(),
        ["swaps"] => "Filename\tType\tSize\tUsed\tPriority\n".into(),
        ["cgroups"] => "#subsys_name\thierarchy\tnum_cgroups\tenabled\n".into(),
        ["mounts"] => mounts(caller),
        ["locks"] => locks(caller)?,
        ["sys", "fs", "file-nr"] => format!("1024\t0\t{}\n", i64::MAX),
        ["sys", "kernel", "random", "uuid"] => uuid([(); 2].map(|()| word(&caller.noise(8)))),
        ["sys", "kernel", "random", "boot_id"] => {
            uuid([0, 1].map(|half| Digest::of(&(caller.machine.setup.seed, host, half))))
        }
        ["net", table] => return network_table(caller, table),
        ["net", _, ..] => return Err(Errno::NOENT),
        [first, ..] if ABSENT.split(' ').any(|name| name == first) => return Err(Errno::NOENT),
        _ => return Ok(None),
    }))
}

fn processor_info(number: u32) -> String {
    format!("processor\t: {number}\nmodel name\t: Wrack\ncpu MHz\t\t: 1000.000\n\n")
}

pub(crate) fn network_table(caller: &mut Caller<'_>, name: &str) -> Text {
    interfaces::text_of(caller, name).ok_or(Errno::NOENT).map(Some)
}

fn uuid([high, low]: [u64; 2]) -> String {
    format!("{:08x}-{:04x}-4000-8000-{:012x}\n", high >> 32, high as u16, low >> 16)
}

struct Mount {
    folder: String,
    kind: &'static str,
    /// As `stat` shows it.
    device: u64,
}

fn mounted(caller: &mut Caller<'_>) -> Vec<Mount> {
    let real = MountInfo::all_of(caller.tid.0).unwrap_or_default();
    let outputs = Path::new(FOLDER).join("out");
    let folders = real.iter().filter_map(|mount| mount.mount_point.to_str());
    let data = folders.rev().find(|folder| Path::new(folder).starts_with(&outputs));
    let mount = |(folder, kind): (&str, &'static str)| {
        let stat = stat(reached(caller.tid, Fd::default(), Path::new(folder))).ok()?;
        let files = &mut caller.machine.file_status;
        let (device, _) = files.numbers((stat.st_dev, stat.st_ino), files.is_of_this_run(&stat));
        Some(Mount { folder: folder.into(), kind, device })
    };
    MOUNTS.into_iter().chain(data.map(|folder| (folder, "tmpfs"))).filter_map(mount).collect()
}

pub fn mounts(caller: &mut Caller<'_>) -> String {
    let line = |Mount { folder, kind, .. }| format!("{kind} {folder} {kind} rw,relatime 0 0\n");
    mounted(caller).into_iter().map(line).collect()
}

pub(crate) fn mount_info(caller: &mut Caller<'_>) -> String {
    let line = |(id, Mount { folder, kind, device })| {
        let (high, low) = (major(device), minor(device));
        format!("{id} 1 {high}:{low} / {folder} rw,relatime - {kind} {kind} rw\n")
    };
    (1..).zip(mounted(caller)).map(line).collect()
}

/// The kernel lists only the locks of the host's processes, but counts those of all.
fn locks(caller: &mut Caller<'_>) -> rustix::io::Result<String> {
    let real = real_text(caller, "locks")?;
    let mut line = |(number, line): (u32, &str)| {
        let [_, kind, mode, access, owner, file, start, end] =
            line.split_whitespace().collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let (device, inode) = file.rsplit_once(':')?;
        let (device, inode) = shown_file(caller, device, inode)?;
        Some(format!("{number}: {kind} {mode} {access} {owner} {device}:{inode} {start} {end}\n"))
    };
    // Locks of open files have no owner, and the kernel lists those of the whole machine.
    let owned = real.lines().filter(|line| !line.contains(" -1 "));
    Ok((1..).zip(owned).filter_map(&mut line).collect())
}

/// A device such as `fe:01` and an inode, with the numbers that `stat` shows.
pub(crate) fn shown_file(
    caller: &mut Caller<'_>,
    device: &str,
    inode: &str,
) -> Option<(String, u64)> {
    let (high, low) = device.split_once(':')?;
    let device = makedev(u32::from_str_radix(high, 16).ok()?, u32::from_str_radix(low, 16).ok()?);
    let (device, inode) = match device {
        0 => (0, 0),
        _ => caller.machine.file_status.shown(device, inode.parse().ok()?),
    };
    Some((format!("{:02x}:{:02x}", major(device), minor(device)), inode))
}
