//! The replacements on systems without glibc: only the wall clock on Linux, and nothing elsewhere.

use std::sync::atomic::AtomicU32;

/// Links the replacements into the calling program.
#[inline]
pub fn link() {}

/// Finds a library's private counter. This platform cannot.
pub fn find_counter(_increment: fn()) -> Option<&'static AtomicU32> {
    None
}

/// Replaces the function by which the C library reads the time.
///
/// # Safety
/// As of `clock_gettime(2)`: `at` is null or points to a `timespec` that may be written.
#[cfg(all(target_os = "linux", not(madsim)))]
#[unsafe(no_mangle)]
pub unsafe extern "C" fn clock_gettime(
    clock: libc::clockid_t,
    at: *mut libc::timespec,
) -> libc::c_int {
    const SECOND_NS: u64 = 1_000_000_000;
    let is_wall = matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE);
    let Some(ns) = (is_wall && !at.is_null()).then(crate::wall_ns).flatten() else {
        // SAFETY: the call that the C library would make, with the caller's own pointer.
        return unsafe { libc::syscall(libc::SYS_clock_gettime, clock, at) } as libc::c_int;
    };
    let time = libc::timespec { tv_sec: (ns / SECOND_NS) as _, tv_nsec: (ns % SECOND_NS) as _ };
    // SAFETY: it is not null, and the caller promises that it may be written.
    unsafe { at.write(time) };
    0
}
