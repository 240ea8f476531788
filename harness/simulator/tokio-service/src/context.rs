//! What the code of a host can reach of its run, also from the threads of `spawn_blocking`.

use std::any::Any;
use std::cell::RefCell;
use std::io::Write;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use tracing::Dispatch;
use tracing::dispatcher::{DefaultGuard, set_default};
use wrack_clock::{Attached, Machine, Owner};
use wrack_history::duration::seconds;
use wrack_io::simulated::{self, Disk};

use crate::logs::{Filter, Logger, Logs};
use crate::panics::{self, Panic};
use crate::{Pulse, Runtime};

/// The exit code of Wrack for an unknown verdict.
const EXIT_UNKNOWN: i32 = 2;

thread_local! {
    static CONTEXT: RefCell<Option<Arc<Context>>> = const { RefCell::new(None) };
    /// Keeps the logger of a thread of `spawn_blocking`.
    static LOGGING: RefCell<Option<DefaultGuard>> = const { RefCell::new(None) };
}

pub(crate) struct Context {
    pub runtime: Runtime,
    pub now_ns: AtomicU64,
    /// One for each host.
    pub disks: Vec<Disk>,
    pub logs: Mutex<Logs>,
    pub panics: Mutex<Vec<Panic>>,
    /// Whether the tasks of a host are being dropped. A real crash runs no destructor, so their logs and panics are ignored.
    pub is_crashing: AtomicBool,
    /// Whether a host has used the engine's file system instead of `wrack_io::fs`.
    pub uses_engine_files: AtomicBool,
    /// The first host that needed a feature which its runtime lacks, with what to tell the user.
    pub missing_feature: OnceLock<(usize, String)>,
    pub pulse: Pulse,
}

/// Keeps the current thread inside a run.
pub(crate) struct Entered {
    _logging: DefaultGuard,
    _attached: Attached,
}

struct MachineOwner {
    context: Arc<Context>,
    logger: Dispatch,
    hosts: Vec<wrack_history::SmolStr>,
}

impl Context {
    pub fn new(runtime: Runtime, hosts: usize, pulse: Pulse) -> Arc<Self> {
        Arc::new(Self {
            runtime,
            now_ns: AtomicU64::new(0),
            disks: (0..hosts).map(|_| Disk::default()).collect(),
            logs: Mutex::default(),
            panics: Mutex::default(),
            is_crashing: AtomicBool::new(false),
            uses_engine_files: AtomicBool::new(false),
            missing_feature: OnceLock::new(),
            pulse,
        })
    }

    /// Makes the current thread, which must be a new one, the thread of this run.
    pub fn enter(
        self: &Arc<Self>,
        hosts: &[wrack_history::SmolStr],
        filter: Filter,
        seed: u64,
    ) -> (Arc<Machine>, Entered) {
        panics::install_hook();
        let logger =
            Dispatch::new(Logger { context: Arc::clone(self), hosts: hosts.into(), filter });
        let logging = set_default(&logger);
        let machine = Machine::new(
            hosts.len(),
            seed,
            Box::new(MachineOwner { context: Arc::clone(self), logger, hosts: hosts.into() }),
        );
        CONTEXT.set(Some(Arc::clone(self)));
        let attached = machine.attach();
        (machine, Entered { _logging: logging, _attached: attached })
    }

    /// The context of this thread, if it belongs to a run.
    pub fn current() -> Option<Arc<Self>> {
        CONTEXT.try_with(|context| context.borrow().clone()).ok().flatten()
    }

    /// Says which host runs on this thread from now on.
    pub fn switch_to(&self, host: Option<usize>) {
        wrack_clock::set_current_host(host);
        simulated::set_current(host.map(|host| self.disks[host].clone()));
        self.pulse.enter(host);
    }

    /// Runs `work`, which drops the tasks of a host.
    pub fn crashing(&self, host: usize, work: impl FnOnce()) {
        self.is_crashing.store(true, Relaxed);
        self.switch_to(Some(host));
        work();
        self.switch_to(None);
        self.is_crashing.store(false, Relaxed);
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Drop for Entered {
    fn drop(&mut self) {
        CONTEXT.set(None);
        simulated::set_current(None);
        simulated::connections::set_current(None);
    }
}

impl Owner for MachineOwner {
    fn thread_started(&self, host: usize) {
        CONTEXT.set(Some(Arc::clone(&self.context)));
        LOGGING.set(Some(set_default(&self.logger)));
        simulated::set_current(Some(self.context.disks[host].clone()));
    }

    fn has_file(&self, host: usize, path: &Path) -> bool {
        self.context.disks[host].has(path)
    }

    fn panic_raised(&self, payload: Box<dyn Any + Send>) -> Box<dyn Any + Send> {
        panics::follow(&self.context, payload)
    }

    fn exit_called(&self, host: usize, status: i32) -> i32 {
        // `eprintln!` would go to the capture of a test, which nobody prints any more.
        let _ = writeln!(
            std::io::stderr(),
            "unknown: {} called `exit({status})` at {}, which also ends Wrack, so this and all remaining runs have no verdict. \
             Return from `start` instead, or test the unmodified binary in virtual time",
            self.hosts[host],
            seconds(self.context.now_ns.load(Relaxed))
        );
        EXIT_UNKNOWN
    }
}
