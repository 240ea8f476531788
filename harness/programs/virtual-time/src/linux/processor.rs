//! Instructions whose results would differ between two runs. They fault, and are emulated.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::sync::LazyLock;

use wrack_history::event::Note;

use super::host::{Clock, Hosts};
use super::life::READ_NS;
use super::memory::Pointer;
use super::thread::Thread;

/// Whether programs find `rdrand`, because the processor has it and cannot trap `cpuid`.
static SHOWS_CHANCE: LazyLock<bool> = LazyLock::new(|| {
    let lines =
        File::open("/proc/cpuinfo").into_iter().flat_map(|file| BufReader::new(file).lines());
    shows_chance(
        &lines.map_while(Result::ok).find(|line| line.starts_with("flags")).unwrap_or_default(),
    )
});

fn shows_chance(flags: &str) -> bool {
    let has = |wanted: &str| flags.split_whitespace().any(|flag| flag == wanted);
    has("rdrand") && !has("cpuid_fault")
}

/// The variables that hide `rdrand` and `rdseed` from libraries, if the supervisor cannot. Source: OPENSSL_ia32cap(3).
pub fn without_processor_chance() -> Option<(&'static str, &'static str)> {
    SHOWS_CHANCE.then_some(("OPENSSL_ia32cap", "~0x4000000000000000:~0x40000"))
}

/// What a result says about that.
pub fn caveat() -> Option<Note> {
    SHOWS_CHANCE.then_some(Note::CpuidNotTrapped)
}

#[derive(Default)]
pub struct Processor {
    /// By their leaves and subleaves. The instruction is slow in a virtual machine.
    answers_of_cpuid: BTreeMap<(u32, u32), [u32; 4]>,
}

impl Processor {
    /// Executes `cpuid`, `rdtsc` or `rdtscp` for a thread that has faulted; returns `false` if it
    /// is at another instruction.
    pub(crate) fn emulate(
        &mut self,
        thread: &Thread,
        hosts: &Hosts,
        now: &mut u64,
    ) -> io::Result<bool> {
        let mut registers = thread.tid.registers()?;
        let length = match Pointer::new(thread.tid, registers.rip).bytes(3).as_deref() {
            Ok([0x0f, 0xa2, _]) => {
                let (leaf, subleaf) = (registers.rax as u32, registers.rcx as u32);
                let known = self.answers_of_cpuid.entry((leaf, subleaf));
                let answer = known.or_insert_with(|| cpuid(leaf, subleaf)).map(u64::from);
                [registers.rax, registers.rbx, registers.rcx, registers.rdx] = answer;
                2
            }
            Ok(code @ ([0x0f, 0x31, _] | [0x0f, 0x01, 0xf9])) => {
                *now += if thread.is_wrack { 0 } else { READ_NS };
                let ns = hosts[thread.clock_host()].read(Clock::Monotonic, *now);
                (registers.rax, registers.rdx) = (ns & 0xffff_ffff, ns >> 32);
                let has_core = code[1] == 0x01;
                registers.rcx = if has_core { 0 } else { registers.rcx };
                2 + u64::from(has_core)
            }
            _ => return Ok(false),
        };
        registers.rip += length;
        thread.tid.set_registers(&registers).map(|()| true)
    }
}

/// The answer of this processor, without `rdrand`, `rdseed`, `rdpid` and the number of the core.
fn cpuid(leaf: u32, subleaf: u32) -> [u32; 4] {
    let [a, b, c, d] = wrack_tracee::cpuid(leaf, subleaf);
    match (leaf, subleaf) {
        (1, _) => [a, b & 0x00ff_ffff, c & !(1 << 30), d],
        (7, 0) => [a, b & !(1 << 18), c & !(1 << 22), d],
        (0xb | 0x1f | 0x8000_0026, _) => [a, b, c, 0],
        (0x8000_001e, _) => [0, b & !0xff, c & !0xff, d],
        _ => [a, b, c, d],
    }
}
