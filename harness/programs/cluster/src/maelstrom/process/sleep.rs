//! The system calls in which a thread waits, and their timeouts.

use std::fmt;
use std::io::IoSliceMut;
use std::time::Duration;

use nix::sys::uio::{RemoteIoVec, process_vm_readv};
use nix::time::ClockId;
use nix::unistd::Pid;

/// How a thread waits.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Sleep {
    /// For standard input.
    Input,
    /// For another thread, another process or another file.
    Other,
    /// At most until a moment.
    Until(Timeout),
}

/// A system call that ends at some moment.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Timeout {
    pub call: &'static str,
    /// How long it waits. With a moment as argument, this is the rest of the time. Absent if the argument is unreadable.
    pub seconds: Option<f64>,
}

impl fmt::Display for Timeout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.seconds {
            Some(seconds) => write!(f, "{} for {seconds:.3} s", self.call),
            None => write!(f, "{} for some time", self.call),
        }
    }
}

/// Longer timeouts are those of runtimes that look after themselves, not timers of a program.
pub(super) const LONG_SECONDS: f64 = 50.0;

/// A flag of `futex`.
const FUTEX_CLOCK_REALTIME: u64 = 256;

/// The numbers of system calls on this processor.
#[cfg(target_arch = "x86_64")]
mod number {
    pub const READ: u64 = 0;
    pub const POLL: u64 = 7;
    pub const SELECT: u64 = 23;
    pub(crate) const NANOSLEEP: u64 = 35;
    pub(crate) const FUTEX: u64 = 202;
    pub(crate) const CLOCK_NANOSLEEP: u64 = 230;
    pub(crate) const EPOLL_WAIT: u64 = 232;
    pub(crate) const PSELECT6: u64 = 270;
    pub(crate) const PPOLL: u64 = 271;
    pub(crate) const EPOLL_PWAIT: u64 = 281;
    pub(crate) const EPOLL_PWAIT2: u64 = 441;
}

/// The numbers that newer processors share. Older calls do not exist there.
#[cfg(not(target_arch = "x86_64"))]
mod number {
    pub const READ: u64 = 63;
    pub const POLL: u64 = u64::MAX;
    pub const SELECT: u64 = u64::MAX - 1;
    pub(crate) const NANOSLEEP: u64 = 101;
    pub(crate) const FUTEX: u64 = 98;
    pub(crate) const CLOCK_NANOSLEEP: u64 = 115;
    pub(crate) const EPOLL_WAIT: u64 = u64::MAX - 2;
    pub(crate) const PSELECT6: u64 = 72;
    pub(crate) const PPOLL: u64 = 73;
    pub(crate) const EPOLL_PWAIT: u64 = 22;
    pub(crate) const EPOLL_PWAIT2: u64 = 441;
}

/// Interprets the content of `/proc/PID/task/TID/syscall`. `None` if the thread runs, or if the call is not one for
/// waiting.
pub(super) fn sleep(text: &str, process: Pid) -> Option<Sleep> {
    let mut words = text.split_ascii_whitespace();
    let call: u64 = words.next()?.parse().ok()?;
    let arguments: Vec<u64> =
        words.map_while(|word| u64::from_str_radix(word.strip_prefix("0x")?, 16).ok()).collect();
    let argument = |place: usize| arguments.get(place).copied().unwrap_or(0);
    let at = |name, address: u64| match address {
        0 => Sleep::Other,
        _ => until(name, seconds_at(process, address)),
    };
    let at_moment = |name, clock: ClockId, address| match address {
        0 => Sleep::Other,
        _ => {
            let now = clock.now().map_or(0.0, |now| Duration::from(now).as_secs_f64());
            until(name, seconds_at(process, address).map(|moment| moment - now))
        }
    };
    let within = |name, milliseconds: u64| match milliseconds as u32 as i32 {
        ..0 => Sleep::Other,
        milliseconds => until(name, Some(f64::from(milliseconds) / 1_000.0)),
    };
    Some(match call {
        number::READ if argument(0) == 0 => Sleep::Input,
        number::NANOSLEEP => at("nanosleep", argument(0)),
        number::CLOCK_NANOSLEEP => match argument(1) {
            0 => at("nanosleep", argument(2)),
            _ => at_moment("nanosleep", ClockId::from_raw(argument(0) as _), argument(2)),
        },
        // Only a wait has a timeout, and only that of the plain one is a duration.
        number::FUTEX => match argument(1) & 0x7f {
            0 => at("futex", argument(3)),
            9 | 11 | 13 => {
                let is_real = argument(1) & FUTEX_CLOCK_REALTIME != 0;
                let clock =
                    if is_real { ClockId::CLOCK_REALTIME } else { ClockId::CLOCK_MONOTONIC };
                at_moment("futex", clock, argument(3))
            }
            _ => Sleep::Other,
        },
        number::EPOLL_WAIT | number::EPOLL_PWAIT => within("epoll_wait", argument(3)),
        number::EPOLL_PWAIT2 => at("epoll_wait", argument(3)),
        number::POLL => within("poll", argument(2)),
        number::PPOLL => at("poll", argument(2)),
        number::SELECT | number::PSELECT6 => at("select", argument(4)),
        _ => return None,
    })
}

fn until(call: &'static str, seconds: Option<f64>) -> Sleep {
    match seconds {
        Some(seconds) if seconds >= LONG_SECONDS => Sleep::Other,
        _ => Sleep::Until(Timeout { call, seconds }),
    }
}

/// The duration at an address of the process, in seconds.
fn seconds_at(process: Pid, address: u64) -> Option<f64> {
    let mut bytes = [0; 16];
    let there = RemoteIoVec { base: address as usize, len: bytes.len() };
    process_vm_readv(process, &mut [IoSliceMut::new(&mut bytes)], &[there]).ok()?;
    let part = |place: usize| i64::from_ne_bytes(bytes[place..place + 8].try_into().expect("8"));
    Some(part(0) as f64 + part(8) as f64 / 1e9)
}

#[cfg(all(test, target_arch = "x86_64"))]
mod tests {
    use super::{ClockId, Pid, Sleep, Timeout, sleep};

    #[test]
    fn timeouts_are_told_from_waits_without_end() {
        let check = |text: &str, expected: Option<Sleep>| {
            assert_eq!(sleep(text, Pid::this()), expected, "{text}");
        };
        check("running", None);
        check("0 0x0 0x7ff0 0x1000", Some(Sleep::Input));
        check("0 0x3 0x7ff0 0x1000", None);
        check("232 0x4 0x7f 0x400 0xffffffff 0x0", Some(Sleep::Other));
        let until = |call, seconds| Some(Sleep::Until(Timeout { call, seconds }));
        check("232 0x4 0x7f 0x400 0x64 0x0", until("epoll_wait", Some(0.1)));
        check("202 0x7f 0x80 0x0 0x0 0x0", Some(Sleep::Other));
        check("202 0x7f 0x89 0x0 0x7ffe 0x0", until("futex", None));
    }

    #[test]
    fn a_moment_becomes_the_time_until_it() {
        let now = ClockId::CLOCK_MONOTONIC.now().unwrap();
        let moment = [now.tv_sec() + 20, 0];
        let call = format!("202 0x7f 0x89 0x0 {:p} 0x0", &raw const moment);
        let Some(Sleep::Until(timeout)) = sleep(&call, Pid::this()) else { panic!("{call}") };
        assert!((18.0..=20.0).contains(&timeout.seconds.unwrap()), "{timeout}");
    }
}
