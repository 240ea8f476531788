//! Replaces the machine's wall clock with that of a simulated host.
//!
//! A service that calls `SystemTime::now()` gets the machine's time, even in a simulation. A
//! program that links this crate and calls [`install`] supplies the wall clock itself: threads for
//! which the installed function returns a time get that time, all others still get the machine's.
//!
//! Linux only: the crate defines `clock_gettime`, which the standard library calls, and passes
//! every other request on to the kernel. On other systems [`install`] does nothing. The monotonic
//! clock stays the machine's: services on tokio use `tokio::time::Instant`, which the simulation
//! controls.

use std::sync::OnceLock;

/// The wall clock of the host that runs on the current thread, in nanoseconds since 1970; `None`
/// selects the machine's clock. The function must not read the system time itself.
pub type WallClock = fn() -> Option<u64>;

static INSTALLED: OnceLock<WallClock> = OnceLock::new();

/// Installs `clock` for the whole process. Only the first call has an effect.
pub fn install(clock: WallClock) {
    let _ = INSTALLED.set(clock);
}

#[cfg(target_os = "linux")]
mod linux {
    use std::ffi::c_int;

    use super::INSTALLED;

    const NS_PER_SECOND: u64 = 1_000_000_000;

    /// Replaces the function by which the C library reads the time.
    ///
    /// # Safety
    /// As of `clock_gettime(2)`: `at` is null or points to a `timespec` that may be written.
    #[unsafe(no_mangle)]
    pub unsafe extern "C" fn clock_gettime(
        clock: libc::clockid_t,
        at: *mut libc::timespec,
    ) -> c_int {
        let is_wall = matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE);
        let simulated = match INSTALLED.get() {
            Some(installed) if is_wall && !at.is_null() => installed(),
            _ => None,
        };
        let Some(ns) = simulated else {
            // SAFETY: the call that the C library would make, with the caller's own pointer.
            return unsafe { libc::syscall(libc::SYS_clock_gettime, clock, at) } as c_int;
        };
        let time = libc::timespec {
            tv_sec: (ns / NS_PER_SECOND) as libc::time_t,
            tv_nsec: (ns % NS_PER_SECOND) as libc::c_long,
        };
        // SAFETY: it is not null, and the caller promises that it may be written.
        unsafe { at.write(time) };
        0
    }
}

#[cfg(all(test, target_os = "linux"))]
#[expect(clippy::disallowed_methods, reason = "the system's clocks are what is tested")]
mod tests {
    use std::cell::Cell;
    use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

    thread_local! {
        static HERE: Cell<Option<u64>> = const { Cell::new(None) };
    }

    fn since_1970() -> Duration {
        SystemTime::now().duration_since(UNIX_EPOCH).unwrap()
    }

    #[test]
    fn only_a_thread_that_has_a_clock_of_its_own_sees_it() {
        super::install(|| HERE.with(Cell::get));
        let before = since_1970();
        HERE.with(|here| here.set(Some(1_500_000_000)));
        assert_eq!(since_1970(), Duration::from_millis(1_500));
        let elsewhere = std::thread::spawn(since_1970).join().unwrap();
        assert!(elsewhere >= before);
        HERE.with(|here| here.set(None));
        assert!(since_1970() >= before);
        assert!(Instant::now().elapsed() < Duration::from_secs(60));
    }
}
