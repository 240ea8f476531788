//! Finds the Python code that a process executes.
//!
//! For a few system calls, a thread stops whenever its current frame changes. That happens less often while it shows
//! nothing new, and whenever a thread makes two calls in a row that none has made before, as after a failure.

use rustc_hash::FxHashSet;
use wrack_history::duration::MILLISECOND;
use wrack_tracee::Watch;

use super::budget::{Task, WATCH_US};
use super::sites::{Class, Site};
use super::{RARE_AFTER_NS, Visit};
use crate::linux::stacks::{Origin, Python};

/// A thread is traced for so many system calls, or changes of its frame.
const TRACED_CALLS: u32 = 6;
const TRACED_FRAMES: u32 = 2_000;
/// The time between two traced threads doubles within these bounds.
const INTERVAL_NS_MIN: u64 = 4 * MILLISECOND;
const INTERVAL_NS_MAX: u64 = 512 * MILLISECOND;

#[derive(Clone)]
pub struct PythonSurvey {
    python: Python,
    bias: u64,
    began_ns: u64,
    traced_ns: u64,
    interval_ns: u64,
    /// The addresses of the code objects that have run.
    known: FxHashSet<u64>,
    /// Two system calls in a row.
    pairs: FxHashSet<[u16; 2]>,
}

impl PythonSurvey {
    pub fn new(python: Python, bias: u64, now: u64) -> Self {
        let (known, pairs) = Default::default();
        Self { python, bias, began_ns: now, traced_ns: 0, interval_ns: 0, known, pairs }
    }
}

pub struct Tracing {
    /// The address of its `PyThreadState`.
    state: u64,
    /// Those of the pointers that lead from there to its frame.
    pointers: Vec<u64>,
    calls_left: u32,
    frames_left: u32,
    /// The site that was armed when it entered a rare function.
    rare: Option<Watch>,
}

impl Tracing {
    pub fn watches(&self) -> impl Iterator<Item = Watch> {
        self.pointers.iter().copied().map(Watch::Store)
    }

    pub fn is_rare(&self, watch: Watch) -> bool {
        self.rare == Some(watch)
    }
}

impl Visit<'_> {
    /// Begins or ends the tracing of the thread.
    pub(super) fn survey_python(&mut self) {
        let Some(survey) = &mut self.process.python else { return };
        let (thread, now) = (&mut self.machine.threads[self.tid], self.machine.now);
        let previous = std::mem::replace(&mut thread.races.last_call, thread.last_call);
        let is_new = survey.pairs.insert([previous, thread.last_call]);
        let has_time = self.machine.races.work.allows(Task::Runtime);
        if let Some(tracing) = &mut thread.races.tracing {
            tracing.calls_left -= 1;
            thread.races.tracing.take_if(|tracing| tracing.calls_left == 0 || !has_time);
        } else if has_time && (is_new || now >= survey.traced_ns + survey.interval_ns) {
            survey.traced_ns = now;
            survey.interval_ns = (2 * survey.interval_ns).clamp(INTERVAL_NS_MIN, INTERVAL_NS_MAX);
            let reader = self.machine.unwinder.reader(self.tid);
            let state = survey.python.state_of(reader, survey.bias, thread.registers.fs_base);
            thread.races.tracing = state.map(|state| Tracing {
                state,
                pointers: Vec::new(),
                calls_left: TRACED_CALLS,
                frames_left: TRACED_FRAMES,
                rare: None,
            });
            self.follow_frame();
        }
    }

    /// Looks at the current frame of a traced thread.
    pub(super) fn follow_frame(&mut self) {
        let state = &mut self.machine.threads[self.tid].races;
        let Some((survey, tracing)) = self.process.python.as_mut().zip(state.tracing.as_mut())
        else {
            return;
        };
        self.machine.races.work.spend(Task::Runtime, WATCH_US);
        let reader = self.machine.unwinder.reader(self.tid);
        tracing.pointers = survey.python.frame_pointers(reader, tracing.state);
        tracing.frames_left -= 1;
        let code = survey.python.current_code(reader, tracing.state);
        state.tracing.take_if(|tracing| tracing.frames_left == 0);
        if let Some(code) = code.filter(|code| survey.known.insert(*code)) {
            self.add_code(code);
        }
    }

    fn add_code(&mut self, code: u64) -> Option<()> {
        let survey = self.process.python.as_mut()?;
        let (origin, parts) =
            survey.python.bytecode(self.machine.unwinder.reader(self.tid), code)?;
        (origin > Origin::Runtime).then_some(())?;
        survey.interval_ns = INTERVAL_NS_MIN;
        for part in &parts {
            self.process.sites.add(Site::Bytecode(*part), Class::Script, origin == Origin::Own);
        }
        if self.machine.now - survey.began_ns >= RARE_AFTER_NS {
            let part = *self.chance().pick(&parts)?;
            self.process.watches.add(part);
            self.thread().races.tracing.as_mut()?.rare = Some(part);
        }
        Some(())
    }
}
