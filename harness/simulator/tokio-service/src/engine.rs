//! What a run needs of turmoil or madsim: hosts that run tasks, and links between them.

use tokio::sync::oneshot::{self, error::TryRecvError};
use wrack_history::duration::MILLISECOND;
use wrack_sim::NodeId;
use wrack_sim::driver::Doubt;
use wrack_sim::network::{FaultHandle, LinkRule, RuleId};

use crate::Task;
use crate::state::State;

/// In each tick, every host runs until it waits.
pub(crate) const TICK_NS: u64 = MILLISECOND;

/// The simulation for which a service was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Runtime {
    /// tokio, with the sockets of turmoil.
    Turmoil,
    /// madsim, or its replacement of tokio.
    Madsim,
}

pub(crate) trait Engine {
    /// Runs a task on a host, from the next step on.
    fn spawn(&mut self, host: NodeId, task: Task);
    /// Drops all tasks of a host. It can then run new ones.
    fn kill(&mut self, host: NodeId, state: &mut State);
    /// Called before a host that loses its power is killed, and when its power is back.
    fn set_power(&mut self, _host: NodeId, _is_on: bool) {}
    /// Called when a host boots again.
    fn booted(&mut self, _state: &mut State) {}
    /// Errors: the kind of fault that the engine does not support.
    fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> Result<RuleId, &'static str>;
    fn remove_rule(&mut self, rule: RuleId, state: &mut State);
    /// Whether it can pause a host, with or without its clock.
    fn can_pause(&self, clock_stops: bool) -> bool;
    /// Whether each host has its own monotonic clock.
    fn can_drift(&self) -> bool;
    /// Called when a client sends a request.
    fn request_sent(&mut self, _state: &mut State) {}
    /// Runs one tick, and returns the time after it.
    ///
    /// Errors: why the run cannot go on.
    fn step(&mut self, state: &mut State) -> Result<u64, Doubt>;
    /// Whether a host has used TCP sockets that deliver each write as one read.
    fn has_kept_writes(&self) -> bool {
        false
    }
    fn stop(self: Box<Self>);
}

/// A task on a host, with its result. Dropping this cancels the task.
pub(crate) struct Job<T>(oneshot::Receiver<T>);

/// The task has panicked.
pub(crate) struct Panicked;

impl<T: 'static> Job<T> {
    pub fn start(engine: &mut dyn Engine, host: NodeId, task: Task<T>) -> Self {
        let (mut sender, result) = oneshot::channel();
        let run = async move {
            let value = tokio::select! {
                biased;
                () = sender.closed() => return,
                value = task => value,
            };
            let _ = sender.send(value);
        };
        engine.spawn(host, Box::pin(run));
        Self(result)
    }

    /// `None` while the task runs.
    pub fn take_result(&mut self) -> Option<Result<T, Panicked>> {
        match self.0.try_recv() {
            Err(TryRecvError::Empty) => None,
            result => Some(result.map_err(|_| Panicked)),
        }
    }
}
