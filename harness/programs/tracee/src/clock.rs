//! The clock that traced programs read.
//!
//! Programs read the time through functions of the kernel's vDSO, without a system call. Those are
//! patched to jump into a file that the supervisor shares with all programs. Only one thread runs
//! at a time, so one clock serves all hosts: the supervisor sets it before it resumes a thread.
//!
//! | page | contents |
//! |---|---|
//! | 0 | the code of `clock.s` |
//! | 1 | a [`Reading`] |
//! | 2 | arguments that the supervisor puts into system calls |

use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::mem::offset_of;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::ptr::null_mut;

use crate::Tid;

const PAGE: usize = 4_096;
const READING: usize = Clock::ADDRESS as usize + PAGE;

std::arch::global_asm!(
    include_str!("clock.s"),
    monotonic_ns = const READING + offset_of!(Reading, monotonic_ns),
    offset_ns = const READING + offset_of!(Reading, offset_ns),
    step_ns = const READING + offset_of!(Reading, step_ns),
    short_steps_left = const READING + offset_of!(Reading, short_steps_left),
    long_step_ns = const READING + offset_of!(Reading, long_step_ns),
    reads_left = const READING + offset_of!(Reading, reads_left),
    clock_gettime = const libc::SYS_clock_gettime,
    enosys = const libc::ENOSYS,
);

unsafe extern "C" {
    safe static wrack_clock: u8;
    safe static wrack_clock_gettimeofday: u8;
    safe static wrack_clock_time: u8;
    safe static wrack_clock_getcpu: u8;
    safe static wrack_clock_absent: u8;
    safe static wrack_clock_end: u8;
}

fn place_of(label: *const u8) -> usize {
    label.addr() - (&raw const wrack_clock).addr()
}

/// The state of the clock. Each read adds the step, so that a loop that waits for a time ends.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct Reading {
    /// The monotonic clock, in nanoseconds.
    pub monotonic_ns: u64,
    /// What the wall clock has more.
    pub offset_ns: i64,
    /// The step.
    pub step_ns: u64,
    /// The number of reads that add it.
    pub short_steps_left: i64,
    /// What later reads add.
    pub long_step_ns: u64,
    /// The number of reads until one makes a system call, so that other threads get a turn.
    pub reads_left: i64,
}

/// The shared file, as the supervisor has mapped it.
pub struct Clock {
    memory: *mut u8,
    /// The offsets of the functions in the vDSO, and the addresses of their replacements.
    jumps: Vec<(u64, u64)>,
}

impl Clock {
    /// Where programs must map the file.
    pub const ADDRESS: u64 = 0x10_0000;
    /// The length of the file.
    pub const LENGTH: usize = 3 * PAGE;

    /// Writes the clock into an empty file.
    pub fn create(file: &File) -> io::Result<Self> {
        file.set_len(Self::LENGTH as u64)?;
        let (access, fd) = (libc::PROT_READ | libc::PROT_WRITE, file.as_raw_fd());
        // SAFETY: it creates a new mapping, which is never removed.
        let memory =
            unsafe { libc::mmap(null_mut(), Self::LENGTH, access, libc::MAP_SHARED, fd, 0) };
        if memory == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        let memory = memory.cast::<u8>();
        // SAFETY: the code is shorter than a page.
        unsafe { memory.copy_from(&raw const wrack_clock, place_of(&raw const wrack_clock_end)) };
        let functions = [
            (c"__vdso_clock_gettime", &raw const wrack_clock),
            (c"__vdso_gettimeofday", &raw const wrack_clock_gettimeofday),
            (c"__vdso_time", &raw const wrack_clock_time),
            (c"__vdso_getcpu", &raw const wrack_clock_getcpu),
            (c"__vdso_getrandom", &raw const wrack_clock_absent),
        ];
        let jump = |(name, label)| Some((in_vdso(name)?, Self::ADDRESS + place_of(label) as u64));
        let jumps: Vec<_> = functions.into_iter().filter_map(jump).collect();
        if jumps.is_empty() {
            return Err(io::Error::other("the C library does not find the clock of the kernel"));
        }
        Ok(Self { memory, jumps })
    }

    /// Makes a process that has mapped the file read this clock. `vdso` is the address of its vDSO.
    pub fn install(&self, process: Tid, vdso: u64) -> io::Result<()> {
        // mov eax, target; jmp rax; nop
        self.jumps.iter().try_for_each(|(offset, target)| {
            process.patch(vdso + offset, 0x90e0_ff00_0000_00b8 | target << 8)
        })
    }

    pub fn set(&self, reading: Reading) {
        // SAFETY: the page is mapped and aligned.
        unsafe { self.memory.add(PAGE).cast::<Reading>().write_volatile(reading) }
    }

    /// Its state.
    pub fn get(&self) -> Reading {
        // SAFETY: the page is mapped and aligned, and any bits are valid.
        unsafe { self.memory.add(PAGE).cast::<Reading>().read_volatile() }
    }

    /// Shows these bytes to all programs until the next call, and returns their address there.
    ///
    /// # Panics
    /// If they are longer than a page.
    pub fn lend(&self, bytes: &[u8]) -> u64 {
        assert!(bytes.len() <= PAGE);
        // SAFETY: the page is mapped, and no reference points into it.
        unsafe { self.memory.add(2 * PAGE).copy_from(bytes.as_ptr(), bytes.len()) };
        Self::ADDRESS + 2 * PAGE as u64
    }
}

/// Forbids this thread the time stamp counter, as it is forbidden to traced ones. Otherwise each
/// switch between them would write a register of the processor, which in a virtual machine takes
/// longer than all the rest. Its own clocks then make system calls.
pub(crate) fn forgo_counter() {
    let replace = |(name, number): (&CStr, libc::c_long)| {
        // mov eax, number; syscall; ret
        let code = 0xc305_0f00_0000_00b8_u64 | number.cast_unsigned() << 8;
        let memory = File::options().write(true).open("/proc/self/mem").ok()?;
        memory.write_all_at(&code.to_ne_bytes(), own_vdso() + in_vdso(name)?).ok()
    };
    let functions = [
        (c"__vdso_clock_gettime", libc::SYS_clock_gettime),
        (c"__vdso_gettimeofday", libc::SYS_gettimeofday),
    ];
    if functions.into_iter().try_for_each(replace).is_some() {
        // SAFETY: the call takes numbers, and nothing else in this process reads the counter.
        unsafe { libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV) };
    }
}

fn own_vdso() -> u64 {
    // SAFETY: the call takes a number.
    unsafe { libc::getauxval(libc::AT_SYSINFO_EHDR) }
}

/// The offset of a function in the vDSO, which is the same in all processes.
fn in_vdso(name: &CStr) -> Option<u64> {
    // SAFETY: the names end with zero, and the library is loaded already.
    unsafe {
        let library =
            libc::dlopen(c"linux-vdso.so.1".as_ptr(), libc::RTLD_LAZY | libc::RTLD_NOLOAD);
        let function = libc::dlsym(library, name.as_ptr());
        (!library.is_null() && !function.is_null()).then(|| function.addr() as u64 - own_vdso())
    }
}
