//! The state that the threads of a run share: the clock, the recorder, and the tally of answers.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Instant;

use wrack_history::event::{Event, EventKind};
use wrack_history::{Fact, FactRecord, Moment};
use wrack_sim::Recorder;
use wrack_sim::client::{Operations, PlannedOperation};

use crate::activity::Activity;
use crate::clients::ask::Line;
use crate::clients::recovery::Recovery;
use crate::observe::hangs::Hangs;
use crate::observe::server_errors::ServerErrors;
use crate::observe::tally::Tally;

pub(crate) struct Shared {
    pub began: Instant,
    pub activity: Activity,
    /// Whether clients may replace an operation that they cannot send. Those that a scenario lists stay as they are.
    pub has_generated_operations: bool,
    /// When the run began to wait for its end, because all clients had finished.
    pub waits_since: OnceLock<Instant>,
    /// The first action of an operator that was given up, in words.
    pub unfinished: OnceLock<String>,
    recorder: Mutex<Recorder>,
    events: Mutex<Vec<Event>>,
    tally: Mutex<Tally>,
    errors: Mutex<ServerErrors>,
    recovery: Mutex<Recovery>,
    hangs: Mutex<Hangs>,
    programs: Mutex<BTreeMap<(u32, usize), Line>>,
    /// The operations of each client, if others have replaced those with which it began.
    replanned: Mutex<Vec<Vec<PlannedOperation>>>,
    quiet: OnceLock<Quiet>,
    is_read: AtomicBool,
    is_over: AtomicBool,
}

/// The end of the work of the clients.
#[derive(Clone, Copy)]
pub(crate) struct Quiet {
    /// When their last operation ended.
    pub stopped_ns: u64,
    /// When the members, too, had come to rest. Bounds count from here.
    pub since_ns: u64,
}

impl Shared {
    /// Starts the clock of the run.
    pub fn new(recorder: Recorder, has_generated_operations: bool) -> Self {
        let began = Instant::now();
        Self {
            began,
            activity: Activity::new(began),
            has_generated_operations,
            waits_since: OnceLock::new(),
            unfinished: OnceLock::new(),
            recorder: Mutex::new(recorder),
            events: Mutex::default(),
            tally: Mutex::default(),
            errors: Mutex::default(),
            recovery: Mutex::default(),
            hangs: Mutex::default(),
            programs: Mutex::default(),
            replanned: Mutex::default(),
            quiet: OnceLock::new(),
            is_read: AtomicBool::new(false),
            is_over: AtomicBool::new(false),
        }
    }

    /// Nanoseconds since the run began.
    pub fn now_ns(&self) -> u64 {
        self.began.elapsed().as_nanos() as u64
    }

    /// Calls `record` with the current time. The recorder is locked before the clock is read, so events are recorded in
    /// the order of their times.
    pub fn record<T>(&self, record: impl FnOnce(&mut Recorder, u64) -> T) -> T {
        let mut recorder = self.lock();
        let now_ns = self.now_ns();
        record(&mut recorder, now_ns)
    }

    /// Records a fact of a member at the current time.
    pub fn note(&self, member: usize, fact: Fact) {
        self.record(|recorder, ns| recorder.fact(FactRecord { ns, node: member as u16, fact }));
    }

    /// Records an event of a member at the current time.
    pub fn observe(&self, member: usize, kind: EventKind) {
        self.observe_at(self.now_ns(), member, kind);
    }

    /// Records an event that can lie in the past.
    pub(crate) fn observe_at(&self, ns: u64, member: usize, kind: EventKind) {
        self.events().push(Event { ns, node: member as u16, kind });
    }

    pub fn events(&self) -> MutexGuard<'_, Vec<Event>> {
        self.events.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn lock(&self) -> MutexGuard<'_, Recorder> {
        self.recorder.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn errors(&self) -> MutexGuard<'_, ServerErrors> {
        self.errors.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn recovery(&self) -> MutexGuard<'_, Recovery> {
        self.recovery.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn hangs(&self) -> MutexGuard<'_, Hangs> {
        self.hangs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The client programs that have completed their operations, by their clients and the indices of their sessions.
    pub fn programs(&self) -> MutexGuard<'_, BTreeMap<(u32, usize), Line>> {
        self.programs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ends these programs in an orderly way. Returns whether there were any.
    pub(crate) fn close_programs(&self) -> bool {
        let programs = std::mem::take(&mut *self.programs());
        let has_any = !programs.is_empty();
        std::thread::scope(|scope| {
            programs.into_values().for_each(|line| _ = scope.spawn(|| line.close()))
        });
        has_any
    }

    pub(crate) fn replanned(&self) -> MutexGuard<'_, Vec<Vec<PlannedOperation>>> {
        self.replanned.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Gives the clients other operations. Each finds its own when it invokes the next one.
    pub(crate) fn replan(&self, operations: &[Operations]) {
        *self.replanned() = operations.iter().map(|own| own.iter().collect()).collect();
    }

    /// Signals that all faults are healed and all clients have stopped. Returns when that was first signalled.
    pub(crate) fn quieten(&self) -> Quiet {
        if let Some(quiet) = self.quiet() {
            return quiet;
        }
        let quiet = *self.quiet.get_or_init(|| {
            self.record(|recorder, since_ns| {
                let ends = recorder.history().operations.iter().map(|one| one.complete);
                let last = ends.filter(|end| *end != Moment::NEVER).max();
                Quiet { stopped_ns: last.map_or(since_ns, |end| end.ns), since_ns }
            })
        });
        self.activity.wake_all();
        quiet
    }

    pub fn quiet(&self) -> Option<Quiet> {
        self.quiet.get().copied()
    }

    /// Signals that the final reads are over.
    pub(crate) fn finish_reads(&self) {
        self.is_read.store(true, Ordering::Relaxed);
        self.activity.wake_all();
    }

    pub fn is_read(&self) -> bool {
        self.is_read.load(Ordering::Relaxed)
    }

    /// Signals all threads of the run to stop.
    pub fn end(&self) {
        self.is_over.store(true, Ordering::Relaxed);
        self.activity.wake_all();
    }

    pub fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Relaxed)
    }
}
