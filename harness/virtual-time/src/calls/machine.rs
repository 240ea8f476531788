//! What programs learn about their machine: it has one processor, 8 GiB of memory, and no load. Its randomness comes from the seed.

use std::io;
use std::path::Path;

use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::chance::Stream;
use wrack_tracee::Tid;

use super::children::USAGE_WORDS;
use super::{Call, DONE, Outcome, Step};
use crate::host::Clock;
use crate::life::READ_NS;
use crate::machine::Machine;
use crate::memory::{Memory, bytes_of};

const MEMORY_KIB: u64 = 8 << 20;
/// The most random bytes of one call.
const NOISE_MAX: usize = 32 << 20;

/// Calls that older kernels lack, and that programs can do without.
#[rustfmt::skip]
const ABSENT: &[Sysno] = {
    use Sysno::*;
    &[
        rseq, io_uring_setup, io_setup, epoll_pwait2, openat2, preadv2, pwritev2, copy_file_range, futex_waitv, perf_event_open, bpf,
        userfaultfd, seccomp, landlock_create_ruleset, pkey_alloc, keyctl, name_to_handle_at, cachestat, map_shadow_stack, mseal,
        adjtimex, clock_adjtime, move_pages, process_madvise, statmount, listmount,
    ]
};

impl Machine {
    /// Answers all calls of no other family.
    pub(super) fn describe_machine(&mut self, call: Call) -> Outcome {
        let Call { tid, arguments: [first, second, third, ..], .. } = call;
        let up_ns = self.clock_of(tid, Clock::Monotonic);
        match call.number {
            Sysno::getrandom => {
                let length = (second as usize).min(NOISE_MAX);
                self.fill_with_noise(tid, first, length).map(|()| Step::Return(length as i64))
            }
            Sysno::getrusage => tid.put_words(second, &[0; USAGE_WORDS]).and(DONE),
            Sysno::times => tid
                .put_words(first, &[0; 4])
                .map(|()| Step::Return((up_ns / (10 * MILLISECOND)) as i64)),
            Sysno::sysinfo => {
                let (all, free) = (MEMORY_KIB << 10, MEMORY_KIB << 9);
                tid.put_words(first, &[up_ns / SECOND, 0, 0, 0, all, free, 0, 0, 0, 0, 1, 0, 0, 1])
                    .and(DONE)
            }
            Sysno::getcpu => tid.put(first, &[0; 4]).and(tid.put(second, &[0; 4])).and(DONE),
            Sysno::sched_getaffinity => tid.put_words(third, &[1]).map(|()| Step::Return(8)),
            Sysno::sched_setaffinity => DONE,
            Sysno::settimeofday | Sysno::clock_settime => Err(Errno::PERM),
            number => {
                if !ABSENT.contains(&number) {
                    self.is_unmodelled(tid, &format!("calls {}", number.name()));
                }
                Err(Errno::NOSYS)
            }
        }
    }

    fn entropy(&mut self, tid: Tid) -> &mut Stream {
        let thread = &self.threads[tid];
        if thread.is_wrack { &mut self.entropy } else { &mut self.hosts[thread.host].entropy }
    }

    pub fn fill_with_noise(&mut self, tid: Tid, address: u64, length: usize) -> Result<()> {
        let (length, entropy) = (length.min(NOISE_MAX), self.entropy(tid));
        let words: Vec<u64> = (0..length.div_ceil(8)).map(|_| entropy.word()).collect();
        tid.put(address, &bytes_of(&words)[..length])
    }

    /// What stands in for a file below `/proc` or `/sys` whose text would differ between two runs.
    pub(super) fn text_about_machine(&mut self, tid: Tid, path: &Path) -> Option<Result<String>> {
        let path = path.to_str()?;
        if let Some(rest) = path.strip_prefix("/sys/") {
            return match rest.strip_prefix("devices/system/cpu/") {
                Some("online" | "possible" | "present") => Some(Ok("0\n".into())),
                _ => Some(Err(Errno::NOENT)),
            };
        }
        let rest = path.strip_prefix("/proc/")?;
        let (owner, name) = rest
            .split_once('/')
            .map_or(("", rest), |(owner, name)| (owner, name.rsplit('/').next().unwrap_or(name)));
        let is_process = matches!(owner, "self" | "thread-self") || owner.parse::<u32>().is_ok();
        let seconds = self.clock_of(tid, Clock::Monotonic) / SECOND;
        let booted = (self.clock_of(tid, Clock::Wall) / SECOND).saturating_sub(seconds);
        let (pid, program) = (self.own_id(self.threads[tid].pid), self.program_of(tid).to_owned());
        let idle = "0 0 0 1 0 0 0 0 0 0";
        Some(Ok(match (owner, name) {
            ("", "stat") => {
                format!("cpu  {idle}\ncpu0 {idle}\nctxt 0\nbtime {booted}\nprocesses 1\n")
            }
            ("", "loadavg") => "0.00 0.00 0.00 1/1 1\n".into(),
            ("", "uptime") => format!("{seconds}.00 {seconds}.00\n"),
            ("", "cpuinfo") => {
                "processor\t: 0\nmodel name\t: Wrack\ncpu MHz\t\t: 1000.000\n\n".into()
            }
            ("", "meminfo") => {
                let free = MEMORY_KIB / 2;
                format!(
                    "MemTotal: {MEMORY_KIB} kB\nMemFree: {free} kB\nMemAvailable: {free} kB\nBuffers: 0 kB\nCached: 0 kB\n"
                )
            }
            ("sys", "uuid" | "boot_id") => {
                let [high, low] = [(); 2].map(|()| self.entropy(tid).word());
                format!("{:08x}-{:04x}-4000-8000-{:012x}\n", high >> 32, high as u16, low >> 16)
            }
            (_, "stat") if is_process => {
                format!("{pid} ({program}) R 1 {pid} {pid}{}\n", " 0".repeat(46))
            }
            (_, "statm") if is_process => "4096 4096 0 0 0 0 0\n".into(),
            (_, "status") if is_process => format!(
                "Name:\t{program}\nState:\tR (running)\nPid:\t{pid}\nTracerPid:\t0\nVmRSS:\t16384 kB\n"
            ),
            ("", "vmstat" | "diskstats" | "interrupts") | ("net" | "pressure", _) => {
                return Some(Err(Errno::NOENT));
            }
            (
                _,
                "smaps" | "smaps_rollup" | "io" | "sched" | "schedstat" | "cgroup" | "mountinfo"
                | "mounts" | "dev",
            ) if is_process => {
                return Some(Err(Errno::NOENT));
            }
            _ => return None,
        }))
    }

    /// Executes `cpuid`, `rdtsc` or `rdtscp` for a thread that has faulted; returns `false` if it is at another instruction.
    pub(super) fn emulate_instruction(&mut self, tid: Tid) -> io::Result<bool> {
        let mut registers = tid.registers()?;
        let length = match tid.bytes(registers.rip, 3).as_deref() {
            Ok([0x0f, 0xa2, _]) => {
                let leaves = (registers.rax as u32, registers.rcx as u32);
                let answer = self.answers_of_cpuid.entry(leaves).or_insert_with(|| cpuid(leaves));
                [registers.rax, registers.rbx, registers.rcx, registers.rdx] =
                    answer.map(u64::from);
                2
            }
            Ok(code @ ([0x0f, 0x31, _] | [0x0f, 0x01, 0xf9])) => {
                self.now += if self.threads[tid].is_wrack { 0 } else { READ_NS };
                let ns = self.clock_of(tid, Clock::Monotonic);
                (registers.rax, registers.rdx) = (ns & 0xffff_ffff, ns >> 32);
                let has_core = code[1] == 0x01;
                registers.rcx = if has_core { 0 } else { registers.rcx };
                2 + u64::from(has_core)
            }
            _ => return Ok(false),
        };
        registers.rip += length;
        tid.set_registers(&registers).map(|()| true)
    }
}

/// The answer of this processor, without `rdrand`, `rdseed`, `rdpid` and the number of the core.
fn cpuid((leaf, subleaf): (u32, u32)) -> [u32; 4] {
    let [a, b, c, d] = wrack_tracee::cpuid(leaf, subleaf);
    match (leaf, subleaf) {
        (1, _) => [a, b & 0x00ff_ffff, c & !(1 << 30), d],
        (7, 0) => [a, b & !(1 << 18), c & !(1 << 22), d],
        (0xb | 0x1f | 0x8000_0026, _) => [a, b, c, 0],
        (0x8000_001e, _) => [0, b & !0xff, c & !0xff, d],
        _ => [a, b, c, d],
    }
}
