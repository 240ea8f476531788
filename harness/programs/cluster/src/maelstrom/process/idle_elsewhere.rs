//! Only Linux shows what the threads of a process do.

use std::process::ChildStdin;
use std::sync::atomic::AtomicUsize;

use rustix::process::Pid;

/// What a program does.
pub(crate) enum Rest {
    Busy,
    Idle,
    Timer(String),
}

pub(super) static THREADS_MAX: AtomicUsize = AtomicUsize::new(0);

pub(super) struct Watched;

impl Watched {
    pub fn new(_: Pid) -> Self {
        Self
    }

    pub fn alarm(&self) -> Option<&'static str> {
        None
    }

    pub fn look(&mut self, _: &ChildStdin) -> Rest {
        Rest::Timer(
            "this system does not show whether a program waits: virtual time needs Linux".into(),
        )
    }
}
