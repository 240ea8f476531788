//! The simulated hosts of one run, as the C library sees them.
//!
//! An allocator can read the clock or ask for random bytes in the middle of an allocation, so those paths neither allocate
//! nor lock.

use std::any::Any;
use std::cell::Cell;
use std::marker::PhantomData;
use std::path::Path;
use std::ptr;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, AtomicU64};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crate::threads::Threads;

/// What the monotonic clock of the C library shows when a host's clock shows 0.
pub const MONOTONIC_EPOCH_NS: u64 = 10_000_000_000;
/// A host that reads its monotonic clock this often without waiting has used a millisecond. Busy loops end that way.
const READS_PER_MILLISECOND: u32 = 2_000;
const MILLISECOND_NS: u64 = 1_000_000;
/// Longer requests for random bytes share one sequence.
const RANDOM_LENGTHS: usize = 65;

thread_local! {
    static MACHINE: Cell<*const Machine> = const { Cell::new(ptr::null()) };
    static HOST: Cell<Option<usize>> = const { Cell::new(None) };
}

/// What the simulation does for its machine.
pub trait Owner: Send + Sync {
    /// Called on a new thread of `spawn_blocking`, before it runs anything for this host.
    fn thread_started(&self, host: usize);
    /// Whether the host's simulated disk has this file or folder.
    fn has_file(&self, host: usize, path: &Path) -> bool;
    /// Returns the payload with which a panic of the host goes on to unwind.
    fn panic_raised(&self, payload: Box<dyn Any + Send>) -> Box<dyn Any + Send>;
    /// Called when a host calls `exit`, which cannot return. Returns the status with which the program exits instead.
    fn exit_called(&self, host: usize, status: i32) -> i32;
}

/// The clocks, random numbers and threads of the hosts of one run.
pub struct Machine {
    seed: u64,
    clocks: Vec<HostClock>,
    /// The requests for random bytes so far, by length. A library that seeds itself once per process then shifts no other's bytes.
    random_requests: [AtomicU64; RANDOM_LENGTHS],
    controls_time: AtomicBool,
    escape: OnceLock<Escape>,
    pub(crate) threads: Threads,
    pub(crate) owner: Box<dyn Owner>,
}

/// A call by which a host has left the simulation.
#[derive(Debug)]
pub struct Escape {
    /// The index of the host.
    pub host: usize,
    /// The function of the C library.
    pub call: &'static str,
    /// What it would have reached.
    pub target: Target,
}

/// What lies outside a simulation.
#[derive(Debug, PartialEq, Eq)]
pub enum Target {
    /// The real file with this path.
    File(String),
    /// The real network.
    Network,
    /// A thread of the operating system.
    Thread,
    /// Another process.
    Process,
}

/// The two clocks of a host.
#[derive(Default)]
pub struct HostClock {
    monotonic_ns: AtomicU64,
    /// The wall clock, in nanoseconds since 1970, minus the monotonic clock.
    wall_offset_ns: AtomicI64,
    wall_reads: AtomicU64,
    busy_reads: AtomicU32,
    was_busy: AtomicBool,
}

/// Keeps a thread attached to its machine.
pub struct Attached {
    _machine: Arc<Machine>,
    _of_one_thread: PhantomData<*const ()>,
}

impl Machine {
    pub fn new(hosts: usize, seed: u64, owner: Box<dyn Owner>) -> Arc<Self> {
        Arc::new(Self {
            seed,
            clocks: (0..hosts).map(|_| HostClock::default()).collect(),
            random_requests: [const { AtomicU64::new(0) }; RANDOM_LENGTHS],
            controls_time: AtomicBool::new(false),
            escape: OnceLock::new(),
            threads: Threads::default(),
            owner,
        })
    }

    /// Attaches the current thread. It must be a new one, because the keys of `HashMap` are drawn once per thread.
    pub fn attach(self: &Arc<Self>) -> Attached {
        MACHINE.set(Arc::as_ptr(self));
        Attached { _machine: Arc::clone(self), _of_one_thread: PhantomData }
    }

    /// Whether `SystemTime::now` returns the host's clock on this attached thread.
    #[expect(clippy::disallowed_methods, reason = "it tests the result of the call")]
    pub fn has_wall_clock(&self) -> bool {
        let before = HOST.replace(Some(0));
        let told = SystemTime::now().duration_since(UNIX_EPOCH).ok();
        let expected = wall_ns().map(Duration::from_nanos);
        HOST.set(before);
        self.clocks[0].take_wall_reads();
        told == expected
    }

    /// Makes `Instant`, sleeps and timeouts follow the clocks of the hosts, and returns whether they do.
    #[expect(clippy::disallowed_methods, reason = "it tests the result of the call")]
    pub fn take_control_of_time(&self) -> bool {
        let wait = Duration::from_nanos(1);
        let before = HOST.replace(Some(0));
        self.controls_time.store(true, Relaxed);
        let began = Instant::now();
        std::thread::park_timeout(wait);
        let has_control = began.elapsed() == wait && self.clocks[0].monotonic_ns() == 1;
        self.controls_time.store(has_control, Relaxed);
        self.clocks[0].set_monotonic(0);
        HOST.set(before);
        has_control
    }

    /// Whether [`Self::take_control_of_time`] has succeeded.
    pub fn controls_time(&self) -> bool {
        self.controls_time.load(Relaxed)
    }

    pub fn clock(&self, host: usize) -> &HostClock {
        &self.clocks[host]
    }

    /// The first call by which a host has left the simulation.
    pub fn escape(&self) -> Option<&Escape> {
        self.escape.get()
    }

    /// Whether the thread of the run waits for something that none of its hosts can provide.
    pub fn is_blocked(&self) -> bool {
        self.threads.is_blocked.load(Relaxed)
    }

    /// Whether a thread of `spawn_blocking` sleeps. A runtime that shuts down would wait for it, possibly forever.
    pub fn has_sleeping_thread(&self) -> bool {
        outside(|| self.threads.has_sleeper())
    }

    pub(crate) fn note_escape(&self, host: usize, call: &'static str, target: Target) {
        let _ = self.escape.set(Escape { host, call, target });
    }

    pub(crate) fn fill_random(&self, bytes: &mut [u8]) {
        let request =
            self.random_requests[bytes.len().min(RANDOM_LENGTHS - 1)].fetch_add(1, Relaxed);
        let mut word = mix(mix(mix(self.seed) ^ request) ^ bytes.len() as u64);
        for chunk in bytes.chunks_mut(8) {
            word = mix(word);
            chunk.copy_from_slice(&word.to_le_bytes()[..chunk.len()]);
        }
    }
}

/// One step of SplitMix64.
fn mix(word: u64) -> u64 {
    let word = word.wrapping_add(0x9E37_79B9_7F4A_7C15);
    let word = (word ^ word >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let word = (word ^ word >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
    word ^ word >> 31
}

impl HostClock {
    /// The monotonic clock, from [`MONOTONIC_EPOCH_NS`].
    pub fn monotonic_ns(&self) -> u64 {
        self.monotonic_ns.load(Relaxed)
    }

    /// Sets the monotonic clock, also backwards.
    pub fn set_monotonic(&self, ns: u64) {
        self.monotonic_ns.store(ns, Relaxed);
        self.busy_reads.store(0, Relaxed);
    }

    /// Sets how far the wall clock, since 1970, is ahead of the monotonic clock.
    pub fn set_wall_offset(&self, ns: i64) {
        self.wall_offset_ns.store(ns, Relaxed);
    }

    /// The number of reads of the wall clock since the last call.
    pub fn take_wall_reads(&self) -> u64 {
        self.wall_reads.swap(0, Relaxed)
    }

    /// Whether a busy loop has advanced the clock since the last call.
    pub fn take_busy(&self) -> bool {
        self.was_busy.swap(false, Relaxed)
    }

    pub(crate) fn advance_to(&self, ns: u64) {
        self.set_monotonic(ns.max(self.monotonic_ns()));
    }

    pub(crate) fn read_monotonic(&self) -> u64 {
        if self.busy_reads.fetch_add(1, Relaxed) >= READS_PER_MILLISECOND {
            self.set_monotonic(self.monotonic_ns() + MILLISECOND_NS);
            self.was_busy.store(true, Relaxed);
        }
        self.monotonic_ns()
    }
}

impl Drop for Attached {
    fn drop(&mut self) {
        MACHINE.set(ptr::null());
        HOST.set(None);
    }
}

/// Says which host runs on this thread from now on.
pub fn set_current_host(host: Option<usize>) {
    HOST.set(host);
}

/// The host that runs on this thread.
pub fn current_host() -> Option<usize> {
    HOST.get()
}

/// The wall clock of the simulated host that runs on this thread, in nanoseconds since 1970; `None` if no host runs.
pub fn wall_ns() -> Option<u64> {
    with_host(|machine, host| {
        let clock = machine.clock(host);
        clock.wall_reads.fetch_add(1, Relaxed);
        let ns =
            if machine.controls_time() { clock.read_monotonic() } else { clock.monotonic_ns() };
        ns.saturating_add_signed(clock.wall_offset_ns.load(Relaxed))
    })
}

/// Runs `work` with the functions of the C library.
pub fn outside<R>(work: impl FnOnce() -> R) -> R {
    struct Restore(*const Machine);
    impl Drop for Restore {
        fn drop(&mut self) {
            MACHINE.set(self.0);
        }
    }
    let _restore = Restore(MACHINE.replace(ptr::null()));
    work()
}

/// Calls `work` with the machine of this thread, if it is attached. Meanwhile, it gets the functions of the C library.
pub(crate) fn with_machine<R>(work: impl FnOnce(&Machine) -> R) -> Option<R> {
    // SAFETY: the pointer is null unless an `Attached` of this thread keeps the machine alive.
    let machine = unsafe { MACHINE.get().as_ref() }?;
    Some(outside(|| work(machine)))
}

/// Like [`with_machine`], if a host runs.
pub(crate) fn with_host<R>(work: impl FnOnce(&Machine, usize) -> R) -> Option<R> {
    let host = HOST.get()?;
    with_machine(|machine| work(machine, host))
}

/// Another reference to the machine of this thread.
pub(crate) fn current_machine() -> Option<Arc<Machine>> {
    let machine = MACHINE.get();
    // SAFETY: a pointer that is not null comes from the `Arc` that an `Attached` of this thread holds.
    (!machine.is_null()).then(|| unsafe {
        Arc::increment_strong_count(machine);
        Arc::from_raw(machine)
    })
}
