//! The types of the arguments of system calls, and how the log shows each.

use std::os::fd::AsRawFd;
use std::{fmt, fs};

use rustix::fs::fstat;
use rustix::io::Result;
use syscalls::Sysno;
use wrack_history::duration::{MICROSECOND, SECOND};

use super::Caller;
use super::addresses::read_address;
use super::declare::RawCall;
use crate::linux::memory::Pointer;

/// What a register of a call holds.
pub trait Register {
    fn decode(&mut self, call: &RawCall, register: u64);
    fn encode(&self) -> u64;
}

pub trait Argument: Register {
    fn show(&self, caller: &Caller<'_>) -> String;
}

impl<T: Register + fmt::Display> Argument for T {
    fn show(&self, _: &Caller<'_>) -> String {
        self.to_string()
    }
}

macro_rules! numbers {
    ($($Type:ty),*) => {$(
        impl Register for $Type {
            fn decode(&mut self, _: &RawCall, register: u64) {
                *self = register as Self;
            }

            fn encode(&self) -> u64 {
                *self as u64
            }
        }
    )*};
}

/// For types that are encoded as their only field is.
macro_rules! wrappers {
    ($($Type:ty),*) => {$(
        impl Register for $Type {
            fn decode(&mut self, call: &RawCall, register: u64) {
                self.0.decode(call, register);
            }

            fn encode(&self) -> u64 {
                self.0.encode()
            }
        }
    )*};
}

numbers!(i32, u32, u64);
wrappers!(Mode, Fd, Path, Address);

/// The permissions of a file.
#[derive(Clone, Copy, Default)]
pub struct Mode(u32);

impl fmt::Display for Mode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04o}", self.0)
    }
}

/// A descriptor. The default stands for the working folder.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Fd(pub i32);

impl Default for Fd {
    fn default() -> Self {
        Self(libc::AT_FDCWD)
    }
}

impl Argument for Fd {
    fn show(&self, caller: &Caller<'_>) -> String {
        let (Ok(file), net) = (caller.file(*self), &caller.machine.net) else {
            return if *self == Self::default() { "AT_FDCWD".into() } else { self.0.to_string() };
        };
        if let Some(socket) = fstat(&file).ok().and_then(|stat| net.socket_of(&stat)) {
            return format!("{}<{}>", self.0, net[socket]);
        }
        let link = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).unwrap_or_default();
        // The number in `pipe:[1234]` differs from run to run.
        match link.to_string_lossy().split_once(":[") {
            Some((kind @ ("pipe" | "socket"), _)) => format!("{}<{kind}>", self.0),
            _ => format!("{}<{}>", self.0, link.display()),
        }
    }
}

impl Register for Pointer {
    fn decode(&mut self, call: &RawCall, register: u64) {
        *self = Self::new(call.tid, register);
    }

    fn encode(&self) -> u64 {
        self.address
    }
}

impl Argument for Pointer {
    fn show(&self, _: &Caller<'_>) -> String {
        if self.is_null() { "NULL".into() } else { format!("{:#x}", self.address) }
    }
}

/// Points to a path.
#[derive(Clone, Copy, Default)]
pub struct Path(pub Pointer);

impl Argument for Path {
    fn show(&self, caller: &Caller<'_>) -> String {
        // Without escapes, so that a secret in it can be masked.
        self.0.path().map_or(self.0.show(caller), |path| format!("\"{}\"", path.display()))
    }
}

/// Points to a `sockaddr`.
#[derive(Clone, Copy, Default)]
pub struct Address(pub Pointer);

impl Argument for Address {
    fn show(&self, caller: &Caller<'_>) -> String {
        if self.0.int().is_ok_and(|start| i32::from(start as u16) == libc::AF_UNIX) {
            return Path(self.0 + 2).show(caller);
        }
        read_address(self.0, u32::MAX).map_or(self.0.show(caller), |address| address.to_string())
    }
}

/// Points to a `timespec`, or for `select` to a `timeval`.
#[derive(Clone, Copy, Default)]
pub struct Span {
    pub at: Pointer,
    /// That of the fraction of a second.
    pub unit_ns: u64,
}

impl Span {
    /// `None` for a null pointer.
    pub fn ns(self) -> Result<Option<u64>> {
        self.at.span_ns(self.unit_ns)
    }
}

impl Register for Span {
    fn decode(&mut self, call: &RawCall, register: u64) {
        self.at.decode(call, register);
        self.unit_ns = if call.number == Sysno::select { MICROSECOND } else { 1 };
    }

    fn encode(&self) -> u64 {
        self.at.address
    }
}

impl Argument for Span {
    fn show(&self, caller: &Caller<'_>) -> String {
        let seconds = |ns: u64| format!("{}.{:09}s", ns / SECOND, ns % SECOND);
        self.ns().ok().flatten().map_or(self.at.show(caller), seconds)
    }
}

/// Declares types for numbers that consist of one of some values and any of some flags, which
/// have their names from `libc`.
macro_rules! symbols {
    ($($Type:ident: one of [$($value:ident)*] with [$($flag:ident)*])*) => {$(
        #[derive(Clone, Copy, Default)]
        pub struct $Type(pub i32);

        wrappers!($Type);

        impl fmt::Display for $Type {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                let values = [$((stringify!($value), libc::$value)),*];
                f.write_str(&spell(self.0, &values, &[$((stringify!($flag), libc::$flag)),*]))
            }
        }
    )*};
}

symbols! {
    ClockId: one of [
        CLOCK_REALTIME CLOCK_MONOTONIC CLOCK_PROCESS_CPUTIME_ID CLOCK_THREAD_CPUTIME_ID
        CLOCK_MONOTONIC_RAW CLOCK_REALTIME_COARSE CLOCK_MONOTONIC_COARSE CLOCK_BOOTTIME CLOCK_TAI
    ] with []
    Family: one of [AF_UNIX AF_INET AF_INET6 AF_NETLINK] with []
    FutexOperation: one of [
        FUTEX_WAIT FUTEX_WAKE FUTEX_REQUEUE FUTEX_CMP_REQUEUE FUTEX_WAIT_BITSET FUTEX_WAKE_BITSET
    ] with [FUTEX_PRIVATE_FLAG FUTEX_CLOCK_REALTIME]
    Level: one of [SOL_SOCKET IPPROTO_IP IPPROTO_IPV6 IPPROTO_TCP IPPROTO_UDP] with []
    LockCommand: one of [F_SETLKW F_OFD_SETLKW] with []
    LockFlags: one of [LOCK_SH LOCK_EX LOCK_UN] with [LOCK_NB]
    MapFlags: one of [MAP_SHARED MAP_SHARED_VALIDATE] with [MAP_FIXED MAP_ANONYMOUS MAP_POPULATE]
    MessageFlags: one of [] with [MSG_PEEK MSG_TRUNC MSG_DONTWAIT MSG_WAITALL MSG_NOSIGNAL MSG_MORE]
    OpenFlags: one of [O_RDONLY O_WRONLY O_RDWR] with [
        O_CREAT O_EXCL O_NOCTTY O_TRUNC O_APPEND O_NONBLOCK O_SYNC O_DSYNC O_DIRECT O_TMPFILE
        O_DIRECTORY O_NOFOLLOW O_NOATIME O_CLOEXEC O_PATH
    ]
    PathFlags: one of [] with [AT_SYMLINK_NOFOLLOW AT_REMOVEDIR AT_NO_AUTOMOUNT AT_EMPTY_PATH]
    Protection: one of [] with [PROT_READ PROT_WRITE PROT_EXEC]
    Signal: one of [
        SIGHUP SIGINT SIGQUIT SIGILL SIGABRT SIGBUS SIGFPE SIGKILL SIGUSR1 SIGSEGV SIGUSR2 SIGPIPE
        SIGALRM SIGTERM SIGCHLD SIGCONT SIGSTOP SIGURG SIGPROF
    ] with []
    SocketKind: one of [SOCK_STREAM SOCK_DGRAM SOCK_RAW] with [SOCK_NONBLOCK SOCK_CLOEXEC]
    TimerFlags: one of [] with [TIMER_ABSTIME]
    WaitFlags: one of [] with [WNOHANG WUNTRACED WEXITED WCONTINUED WNOWAIT __WALL]
}

/// Writes a number as `O_RDWR|O_CREAT`. What has no name stays a number.
fn spell(mut number: i32, values: &[(&str, i32)], flags: &[(&str, i32)]) -> String {
    let mut names = Vec::new();
    for (name, bits) in flags {
        if number & bits == *bits {
            names.push(name.to_string());
            number &= !bits;
        }
    }
    match values.iter().find(|(_, value)| *value == number) {
        Some((name, _)) => names.insert(0, name.to_string()),
        None if number == 0 && !names.is_empty() => {}
        None => names.insert(0, number.to_string()),
    }
    names.join("|")
}
