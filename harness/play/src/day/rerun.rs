//! Runs real programs again in the background. That takes seconds, which pass while the move waits for its effect.

use std::thread::{Builder, JoinHandle};

use crate::Refusal;
use crate::moves::TimedMove;
use crate::stage::{Outcome, RunError, Stage};

/// The same as that of a main thread.
const STACK_BYTES: usize = 8 << 20;

pub(super) struct Rerun {
    moves: Vec<TimedMove>,
    thread: JoinHandle<Result<Outcome, RunError>>,
}

impl Rerun {
    pub fn start(stage: &Stage, moves: Vec<TimedMove>) -> Result<Self, Refusal> {
        let composed = stage.prepare(&moves)?;
        let design = stage.design.clone();
        let seed = stage.seed;
        let thread =
            Builder::new().stack_size(STACK_BYTES).spawn(move || composed.execute(&design, seed));
        Ok(Self { moves, thread: thread.map_err(|error| format!("No thread starts: {error}."))? })
    }

    pub fn is_finished(&self) -> bool {
        self.thread.is_finished()
    }

    /// Waits for the run, and returns it with its moves.
    pub fn finish(self) -> Result<(Vec<TimedMove>, Outcome), Refusal> {
        let outcome = self.thread.join().map_err(|_| "This is a bug in Wrack: a run panicked.")?;
        Ok((self.moves, outcome?))
    }
}
