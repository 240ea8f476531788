//! Sites in the debug registers of the processor. They change no memory, so they suit code that a runtime interprets,
//! rewrites or frees.

use std::io;

use wrack_tracee::{BREAKPOINTS, Watch};

use super::stall::Point;
use super::{Reached, Visit};
use crate::linux::coverage::block_trap_again;
use crate::linux::machine::Machine;

/// What the registers of a thread contain.
pub type Loaded = [Option<Watch>; BREAKPOINTS];

/// The armed sites of a process.
#[derive(Clone, Default)]
pub struct Watches {
    armed: Loaded,
    replacements: u32,
}

impl Watches {
    /// Each register keeps a site four times as long as the one before it, so that rare code gets its stalls, too.
    pub fn add(&mut self, watch: Watch) {
        let position = self.armed.iter().position(Option::is_none).unwrap_or_else(|| {
            self.replacements += 1;
            (self.replacements.trailing_zeros() as usize / 2).min(BREAKPOINTS - 1)
        });
        self.armed[position] = Some(watch);
    }
}

impl Machine {
    /// A restore has made all threads anew.
    pub(crate) fn forget_watches(&mut self) {
        for tid in self.threads.matching(|_| true) {
            self.threads[tid].races.loaded = Loaded::default();
        }
    }
}

impl Visit<'_> {
    pub(super) fn load_watches(&mut self) {
        let mut wanted = self.process.watches.armed;
        let frames = self.thread().races.tracing.iter().flat_map(|tracing| tracing.watches());
        wanted.iter_mut().rev().zip(frames).for_each(|(register, watch)| *register = Some(watch));
        if !self.machine.has_memory_stalls() {
            wanted = Loaded::default();
        }
        let loaded = self.thread().races.loaded;
        if wanted == loaded {
            return;
        }
        if !self.machine.loops.is_empty() {
            self.note_unsupported("Python and Java while a loop needs the debug registers");
            return;
        }
        if self.tid.replace_watches(loaded, wanted).is_err() {
            self.note_unsupported("Python and Java, because this machine refuses debug registers");
        }
        self.thread().races.loaded = wanted;
    }

    pub(super) fn reach_watch(&mut self) -> io::Result<Option<Reached>> {
        let loaded = self.thread().races.loaded;
        if loaded == Loaded::default() {
            return Ok(None);
        }
        let mut hits = loaded.into_iter().zip(self.tid.take_watch_hits()?);
        let Some(watch) = hits.find_map(|(watch, is_hit)| watch.filter(|_| is_hit)) else {
            return Ok(None);
        };
        self.machine.races.watch_hits += 1;
        block_trap_again(self.tid)?;
        self.process.watches.armed.iter_mut().for_each(|it| _ = it.take_if(|it| *it == watch));
        let point = match watch {
            Watch::Store(_) => None,
            Watch::Execution(_) => Some(Point::CompiledJava),
            Watch::Access { .. } if self.process.python.is_some() => Some(Point::Python),
            Watch::Access { .. } => Some(Point::InterpretedJava),
        };
        let reached = match point {
            Some(point) => {
                let is_rare =
                    self.thread().races.tracing.as_ref().is_some_and(|it| it.is_rare(watch));
                self.stall(point, &self.tid.registers()?, is_rare)
            }
            None => {
                self.follow_frame();
                Reached::Passes
            }
        };
        self.load_watches();
        Ok(Some(reached))
    }
}
