//! What programs learn about their machine: it has one processor, 8 GiB of memory, and no load.
//! Its randomness comes from the seed.

use std::mem::offset_of;
use std::path::Path;

use libc::sysinfo;
use rustix::io::{Errno, Result};
use wrack_history::duration::{MILLISECOND, SECOND};

use super::table::Describe;
use super::{Caller, DONE, Outcome, Step};
use crate::linux::host::Clock;
use crate::linux::memory::{Pointer, word};

const MEMORY_KIB: u64 = 8 << 20;
const FREE_KIB: u64 = MEMORY_KIB / 2;
/// The length of a `rusage`.
const USAGE_BYTES: usize = 144;
/// The unit of `times`.
const TICK_NS: u64 = 10 * MILLISECOND;

/// Answers a call that has nothing to do on this machine.
pub fn succeed<A>(_: &mut Caller<'_>, _: A) -> Outcome {
    DONE
}

pub fn random_bytes(caller: &mut Caller<'_>, call: Describe) -> Outcome {
    let noise = caller.noise(call.length as usize);
    call.answer.put(&noise).map(|()| Step::Return(noise.len() as i64))
}

pub fn put_no_usage(usage: Pointer) -> Result<()> {
    usage.put(&[0; USAGE_BYTES])
}

pub fn usage(_: &mut Caller<'_>, call: Describe) -> Outcome {
    put_no_usage(call.answer).and(DONE)
}

pub fn times(caller: &mut Caller<'_>, call: Describe) -> Outcome {
    call.answer.put(&[0; size_of::<libc::tms>()])?;
    Ok(Step::Return((caller.read(Clock::Monotonic) / TICK_NS) as i64))
}

pub fn memory_and_load(caller: &mut Caller<'_>, call: Describe) -> Outcome {
    let mut words = [0; (offset_of!(sysinfo, mem_unit) + 8) / 8];
    words[offset_of!(sysinfo, uptime) / 8] = caller.read(Clock::Monotonic) / SECOND;
    words[offset_of!(sysinfo, totalram) / 8] = MEMORY_KIB << 10;
    words[offset_of!(sysinfo, freeram) / 8] = FREE_KIB << 10;
    words[offset_of!(sysinfo, procs) / 8] = 1;
    words[offset_of!(sysinfo, mem_unit) / 8] = 1;
    call.answer.put_words(&words).and(DONE)
}

pub fn core(_: &mut Caller<'_>, call: Describe) -> Outcome {
    call.answer.put_int(0).and(call.node.put_int(0)).and(DONE)
}

pub fn affinity(_: &mut Caller<'_>, call: Describe) -> Outcome {
    let first_core = 1_u64.to_ne_bytes();
    call.answer.put(&first_core).map(|()| Step::Return(first_core.len() as i64))
}

/// What stands in for a file below `/proc` or `/sys` whose text would differ between two runs.
pub fn text_of(caller: &mut Caller<'_>, path: &Path) -> Option<Result<String>> {
    let path = path.to_str()?;
    if let Some(rest) = path.strip_prefix("/sys/") {
        return match rest.strip_prefix("devices/system/cpu/") {
            Some("online" | "possible" | "present") => Some(Ok("0\n".into())),
            _ => Some(Err(Errno::NOENT)),
        };
    }
    let rest = path.strip_prefix("/proc/")?;
    let owner = rest.split_once('/').map_or("", |(owner, _)| owner);
    let name = rest.rsplit('/').next()?;
    if matches!(owner, "self" | "thread-self") || owner.parse::<u32>().is_ok() {
        return text_about_process(caller, name);
    }
    let seconds = caller.read(Clock::Monotonic) / SECOND;
    Some(Ok(match (owner, name) {
        ("", "stat") => {
            let booted = (caller.read(Clock::Wall) / SECOND).saturating_sub(seconds);
            let idle = "0 0 0 1 0 0 0 0 0 0";
            format!("cpu  {idle}\ncpu0 {idle}\nctxt 0\nbtime {booted}\nprocesses 1\n")
        }
        ("", "loadavg") => "0.00 0.00 0.00 1/1 1\n".into(),
        ("", "uptime") => format!("{seconds}.00 {seconds}.00\n"),
        ("", "cpuinfo") => "processor\t: 0\nmodel name\t: Wrack\ncpu MHz\t\t: 1000.000\n\n".into(),
        ("", "meminfo") => format!(
            "MemTotal: {MEMORY_KIB} kB\nMemFree: {FREE_KIB} kB\nMemAvailable: {FREE_KIB} kB\n\
             Buffers: 0 kB\nCached: 0 kB\n"
        ),
        ("sys", "uuid" | "boot_id") => {
            let [high, low] = [(); 2].map(|()| word(&caller.noise(8)));
            format!("{:08x}-{:04x}-4000-8000-{:012x}\n", high >> 32, high as u16, low >> 16)
        }
        ("", "vmstat" | "diskstats" | "interrupts") | ("net" | "pressure", _) => {
            return Some(Err(Errno::NOENT));
        }
        _ => return None,
    }))
}

/// The same for the files of any process, which all describe the caller.
fn text_about_process(caller: &mut Caller<'_>, name: &str) -> Option<Result<String>> {
    let leader = caller.thread().pid;
    let (pid, program) = (caller.machine.threads[leader].own_id(), caller.program());
    Some(match name {
        "stat" => Ok(format!("{pid} ({program}) R 1 {pid} {pid}{}\n", " 0".repeat(46))),
        "statm" => Ok("4096 4096 0 0 0 0 0\n".into()),
        "status" => Ok(format!(
            "Name:\t{program}\nState:\tR (running)\nPid:\t{pid}\nTracerPid:\t0\nVmRSS:\t16384 kB\n"
        )),
        "smaps" | "smaps_rollup" | "io" | "sched" | "schedstat" | "cgroup" | "mountinfo"
        | "mounts" | "dev" => Err(Errno::NOENT),
        _ => return None,
    })
}
