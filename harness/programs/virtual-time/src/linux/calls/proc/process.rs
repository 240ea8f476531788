//! The files of `/proc` that describe a process or a thread. They are the kernel's, with virtual
//! states and times, and without counters of the real machine.

use std::fmt::{Display, Write};

use rustix::io::Errno;
use wrack_tracee::Tid;

use super::{Text, host, real_text};
use crate::linux::calls::usage::{RESIDENT_KIB, TICK_NS};
use crate::linux::calls::{Caller, bit};
use crate::linux::thread::{State, Thread};

const PAGE_KIB: u64 = 4;
/// Counters of the real machine, which a kernel can be built without.
const ABSENT: &str = "io ksm_stat mountstats numa_maps pagemap sched schedstat smaps smaps_rollup \
                      stack syscall timers";
/// The lines of `status` that are the kernel's, unless [`status`] changes them.
const STATUS_LINES: &str = "Name Umask State Tgid Ngid Pid PPid TracerPid Uid Gid FDSize Groups \
                            NStgid NSpid NSpgid NSsid VmPeak VmSize VmLck VmHWM VmRSS RssAnon \
                            RssFile RssShmem VmData VmStk VmExe VmLib VmSwap Threads SigPnd ShdPnd \
                            SigBlk SigIgn SigCgt CapInh CapPrm CapEff CapAmb NoNewPrivs";
const STATUS_END: &str = "Mems_allowed:\t1\nMems_allowed_list:\t0\nvoluntary_ctxt_switches:\t0\n\
                          nonvoluntary_ctxt_switches:\t0\n";
/// The command line of the first process of a host, whose own names the user's folders.
const FIRST_PROCESS: &str = "wrack-host\0";

/// A folder `/proc/PID` or `/proc/PID/task/TID`.
struct Subject {
    tid: Tid,
    is_process: bool,
    /// Its path after `/proc`.
    folder: String,
}

/// `rest` has the parts of the path after the id.
pub fn text_of(caller: &mut Caller<'_>, id: &str, rest: &[&str]) -> Text {
    let (folder, own_id, name) = match *rest {
        ["task", thread, ref name @ ..] => (format!("{id}/task/{thread}"), thread, name),
        ref name => (id.to_owned(), id, name),
    };
    let known = own_id.parse().ok().and_then(|id| caller.machine.threads.known_to(caller.tid, id));
    let Some(tid) = known else { return Ok(None) };
    let is_wrack = caller.machine.threads[tid].is_wrack;
    let subject = Subject { tid, is_process: name.len() == rest.len(), folder };
    let real = |caller: &Caller<'_>, name| real_text(caller, &format!("{}/{name}", subject.folder));
    // Only the kernel knows whether a process that has ended is still a zombie.
    let if_there = |caller: &Caller<'_>, text: String| real(caller, "comm").and(Ok(Some(text)));
    let text = match *name {
        ["stat"] => stat(caller, &subject, &real(caller, "stat")?).ok_or(Errno::SRCH)?,
        ["status"] => status(caller, &subject, &real(caller, "status")?),
        ["statm"] => match real(caller, "statm")?.split(' ').next().unwrap_or_default() {
            "0" => "0 0 0 0 0 0 0\n".into(),
            _ if is_wrack => format!("{0} {0} 0 0 0 0 0\n", RESIDENT_KIB / PAGE_KIB),
            pages => {
                let resident = pages.parse().unwrap_or(0).min(RESIDENT_KIB / PAGE_KIB);
                format!("{pages} {resident} 0 0 0 0 0\n")
            }
        },
        ["cmdline"] if is_wrack => FIRST_PROCESS.into(),
        ["environ" | "maps"] if is_wrack => String::new(),
        ["maps"] => real(caller, "maps")?.lines().filter_map(|it| mapping(caller, it)).collect(),
        ["fdinfo", fd] => {
            let real = real_text(caller, &format!("{}/fdinfo/{fd}", subject.folder))?;
            real.split_inclusive('\n').take(2).chain(["mnt_id:\t1\n"]).collect()
        }
        ["cgroup"] => return if_there(caller, "0::/\n".into()),
        ["cpuset"] => return if_there(caller, "/\n".into()),
        ["oom_score" | "wchan"] => return if_there(caller, "0\n".into()),
        ["mounts"] => real(caller, "comm").map(|_| host::mounts(caller))?,
        ["mountinfo"] => real(caller, "comm").map(|_| host::mount_info(caller))?,
        ["net", table] => return host::network_table(caller, table),
        ["net", _, ..] => return Err(Errno::NOENT),
        [name] if ABSENT.split(' ').any(|absent| absent == name) => return Err(Errno::NOENT),
        _ => return Ok(None),
    };
    Ok(Some(text))
}

/// To the kernel, each thread is stopped by its tracer.
fn state(thread: &Thread) -> &'static str {
    match thread.state {
        State::Ended => "Z (zombie)",
        State::Waiting(_) if thread.has_called_exit() => "Z (zombie)",
        _ if thread.is_stopped => "T (stopped)",
        State::Waiting(_) => "S (sleeping)",
        _ if thread.is_wrack => "S (sleeping)",
        State::Lending => "D (disk sleep)",
        State::Ready | State::Calling => "R (running)",
    }
}

fn stat(caller: &Caller<'_>, subject: &Subject, real: &str) -> Option<String> {
    let threads = &caller.machine.threads;
    let (thread, (start, rest)) = (&threads[subject.tid], real.trim_end().rsplit_once(") ")?);
    let (own, process) = (thread.usage, threads[thread.pid].usage);
    let used_ns = if subject.is_process { process.process_ns } else { own.thread_ns };
    let size: u64 = rest.split(' ').nth(20)?.parse().ok()?;
    let size = if thread.is_wrack { RESIDENT_KIB << 10 } else { size };
    // The numbers are those of proc_pid_stat(5).
    let mut text = format!("{start})");
    for (number, real) in (3..).zip(rest.split(' ')) {
        let field: &dyn Display = match number {
            3 => &&state(thread)[..1],
            4..=8 | 18..=20 | 25 | 32..=34 | 38 | 40 | 41 => &real,
            14 => &(used_ns / TICK_NS),
            16 => &(process.children_ns / TICK_NS),
            22 => &(own.started_ns / TICK_NS),
            23 => &size,
            24 => &((size >> 10).min(RESIDENT_KIB) / PAGE_KIB),
            26..=28 | 45..=51 if !thread.is_wrack => &real,
            52 if thread.state == State::Ended => &real,
            _ => &"0",
        };
        write!(text, " {field}").ok()?;
    }
    Some(text + "\n")
}

fn status(caller: &Caller<'_>, subject: &Subject, real: &str) -> String {
    let thread = &caller.machine.threads[subject.tid];
    // The kernel has written the ids as the supervisor knows them.
    let map = |name| std::fs::read_to_string(format!("/proc/{}/{name}", caller.tid.0));
    let [users, groups] = ["uid_map", "gid_map"].map(|name| map(name).unwrap_or_default());
    let line = |line: &str| {
        let (name, real) = line.split_once(":\t")?;
        STATUS_LINES.split(' ').find(|known| *known == name)?;
        let value = match name {
            "State" => state(thread).into(),
            "TracerPid" => "0".into(),
            "Uid" => inner_ids(real, &users),
            "Gid" => inner_ids(real, &groups),
            "Groups" => String::new(),
            "RssFile" | "RssShmem" | "VmSwap" => format!("{:8} kB", 0),
            "VmHWM" | "VmRSS" | "RssAnon" => format!("{RESIDENT_KIB:8} kB"),
            _ if thread.is_wrack && name.starts_with("Vm") => format!("{RESIDENT_KIB:8} kB"),
            // This signal can be the supervisor's.
            "SigPnd" => {
                format!("{:016x}", u64::from_str_radix(real, 16).ok()? & !bit(libc::SIGSTOP))
            }
            _ => real.into(),
        };
        Some(format!("{name}:\t{value}\n"))
    };
    let end = format!(
        "Seccomp:\t0\nCpus_allowed:\t{:x}\nCpus_allowed_list:\t{}\n{STATUS_END}",
        caller.processor_mask(),
        caller.processor_list()
    );
    real.lines().filter_map(line).chain([end]).collect()
}

/// Translates ids by the text of a `uid_map` or a `gid_map`.
fn inner_ids(outer: &str, map: &str) -> String {
    let numbers: Vec<u64> = map.split_whitespace().filter_map(|word| word.parse().ok()).collect();
    let inner = |id: &str| {
        let id: u64 = id.parse().ok()?;
        numbers.as_chunks().0.iter().find_map(|[inside, outside, count]| {
            (*outside..outside + count).contains(&id).then(|| (id - outside + inside).to_string())
        })
    };
    outer.split('\t').map(|id| inner(id).unwrap_or(id.into())).collect::<Vec<_>>().join("\t")
}

/// A line of `maps`.
fn mapping(caller: &mut Caller<'_>, real: &str) -> Option<String> {
    let [range, access, offset, device, inode, name] = real.splitn(6, ' ').collect::<Vec<_>>()[..]
    else {
        return None;
    };
    let (device, inode) = host::shown_file(caller, device, inode)?;
    let start = format!("{range} {access} {offset} {device} {inode}");
    Some(match name.trim_start() {
        "" => format!("{start} \n"),
        name => format!("{start:72} {name}\n"),
    })
}
