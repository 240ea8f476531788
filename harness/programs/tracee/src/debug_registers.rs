//! The debug registers of a thread. Its children and its next program do not inherit them. Source: Intel's manual,
//! volume 3, "Debug Registers".

use std::io;

use crate::{BREAKPOINTS, Tid};

const STATUS: usize = 6;
const CONTROL: usize = 7;

/// What makes a thread get `SIGTRAP`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Watch {
    /// It is about to execute the instruction at this address.
    Execution(u64),
    /// It has written to the byte at this address.
    Store(u64),
    /// It has read or written one of these bytes.
    Access {
        /// A multiple of the length.
        address: u64,
        /// 1, 2, 4 or 8.
        length: u8,
    },
}

impl Watch {
    fn address(self) -> u64 {
        let (Self::Execution(address) | Self::Store(address) | Self::Access { address, .. }) = self;
        address
    }

    /// Its fields `LEN` and `R/W`.
    fn condition(self) -> u64 {
        match self {
            Self::Execution(_) => 0b0000,
            Self::Store(_) => 0b0001,
            Self::Access { length: 2, .. } => 0b0111,
            Self::Access { length: 4, .. } => 0b1111,
            Self::Access { length: 8, .. } => 0b1011,
            Self::Access { .. } => 0b0011,
        }
    }
}

fn control(watches: [Option<Watch>; BREAKPOINTS]) -> u64 {
    let bits = |(register, watch): (usize, Option<Watch>)| {
        Some(1 << (2 * register) | watch?.condition() << (16 + 4 * register))
    };
    watches.into_iter().enumerate().filter_map(bits).sum()
}

fn place(register: usize) -> u64 {
    (std::mem::offset_of!(libc::user, u_debugreg) + 8 * register) as u64
}

impl Tid {
    /// Makes a stopped thread get `SIGTRAP` before it executes the instructions at these addresses.
    pub fn set_breakpoints(self, addresses: [Option<u64>; BREAKPOINTS]) -> io::Result<()> {
        self.put_debug_register(CONTROL, 0)?;
        self.replace_watches([None; BREAKPOINTS], addresses.map(|it| it.map(Watch::Execution)))
    }

    /// Changes the watches of a stopped thread. A new address must also be a multiple of the last length of its register.
    pub fn replace_watches(
        self,
        old: [Option<Watch>; BREAKPOINTS],
        new: [Option<Watch>; BREAKPOINTS],
    ) -> io::Result<()> {
        for register in (0..BREAKPOINTS).filter(|it| old[*it] != new[*it]) {
            new[register].map(|it| self.put_debug_register(register, it.address())).transpose()?;
        }
        if control(old) == control(new) {
            Ok(())
        } else {
            self.put_debug_register(CONTROL, control(new))
        }
    }

    /// For each register, whether it has caused the last `SIGTRAP`.
    pub fn take_watch_hits(self) -> io::Result<[bool; BREAKPOINTS]> {
        let hits = self.watch_hits()?;
        self.put_debug_register(STATUS, 0).and(Ok(hits))
    }

    /// The same, which stays for the next look.
    pub fn watch_hits(self) -> io::Result<[bool; BREAKPOINTS]> {
        let mut status = 0_u64;
        // SAFETY: the request writes one word.
        unsafe { self.request(libc::PTRACE_PEEKUSER, place(STATUS), &raw mut status as usize) }?;
        Ok(std::array::from_fn(|register| status >> register & 1 != 0))
    }

    fn put_debug_register(self, register: usize, word: u64) -> io::Result<()> {
        // SAFETY: the request takes a number, and changes only the other thread.
        unsafe { self.request(libc::PTRACE_POKEUSER, place(register), word as usize) }
    }
}
