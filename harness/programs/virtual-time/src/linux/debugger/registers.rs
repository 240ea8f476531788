//! The registers of x86-64 Linux, in the order that gdb assumes for it (`maintenance print remote-registers`).

use std::io;

use gdbstub::arch::{Arch, Registers};
use wrack_tracee::Tid;

pub enum Amd64 {}

impl Arch for Amd64 {
    type Usize = u64;
    type Registers = Packet;
    type BreakpointKind = usize;
    type RegId = ();

    fn target_description_xml() -> Option<&'static str> {
        Some("<target><architecture>i386:x86-64</architecture><osabi>GNU/Linux</osabi></target>")
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Packet {
    rip: u64,
    /// `None` for what is not available.
    bytes: Vec<Option<u8>>,
}

impl Packet {
    pub fn of(tid: Tid) -> io::Result<Self> {
        // The extended state begins with the area of `fxsave`.
        let (own, saved) = (tid.registers()?, tid.extended_state()?);
        let mut packet = Self { rip: own.rip, bytes: Vec::new() };
        packet.add_numbers(
            &[own.rax, own.rbx, own.rcx, own.rdx, own.rsi, own.rdi, own.rbp, own.rsp],
            8,
        );
        packet.add_numbers(
            &[own.r8, own.r9, own.r10, own.r11, own.r12, own.r13, own.r14, own.r15, own.rip],
            8,
        );
        packet.add_numbers(&[own.eflags, own.cs, own.ss, own.ds, own.es, own.fs, own.gs], 4);
        let (mxcsr, x87, xmm) = (&saved[24..28], &saved[32..160], &saved[160..416]);
        x87.chunks(16).for_each(|register| packet.add(&register[..10]));
        // The eight control registers of the x87.
        packet.bytes.extend([None; 8 * 4]);
        packet.add(xmm);
        packet.add(mxcsr);
        packet.add_numbers(&[own.orig_rax, own.fs_base, own.gs_base], 8);
        Ok(packet)
    }

    fn add_numbers(&mut self, numbers: &[u64], size: usize) {
        numbers.iter().for_each(|number| self.add(&number.to_le_bytes()[..size]));
    }

    fn add(&mut self, bytes: &[u8]) {
        self.bytes.extend(bytes.iter().copied().map(Some));
    }
}

impl Registers for Packet {
    type ProgramCounter = u64;

    fn pc(&self) -> u64 {
        self.rip
    }

    fn gdb_serialize(&self, write: impl FnMut(Option<u8>)) {
        self.bytes.iter().copied().for_each(write);
    }

    /// An error would end the session. The target refuses the write instead.
    fn gdb_deserialize(&mut self, _: &[u8]) -> Result<(), ()> {
        Ok(())
    }
}
