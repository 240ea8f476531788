//! Starts a server again after its process has ended, as a process supervisor does for a real program.

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::event::{EventKind, Exit, ExitStatus, MemberEvent};
use wrack_history::{Fact, SmolStr};
use wrack_sim::NodeId;

use crate::state::State;

/// The wait before a restart. It doubles with each exit, up to the maximum.
const BACKOFF_NS_MIN: u64 = 100 * MILLISECOND;
const BACKOFF_NS_MAX: u64 = SECOND;
/// A server that exits this often after the fault phase cannot stay up.
const LATE_EXITS_MAX: u32 = 3;

pub(crate) struct Supervisor {
    /// The end of the fault phase.
    heal_ns: u64,
    /// Whether a fault has been injected.
    pub has_seen_fault: bool,
    processes: Vec<Process>,
}

#[derive(Default)]
struct Process {
    restart_ns: Option<u64>,
    backoff_ns: u64,
    late_exits: u32,
    /// Whether one of its exits has been an anomaly.
    has_failed: bool,
}

impl Supervisor {
    pub fn new(servers: usize, heal_ns: u64) -> Self {
        let processes = (0..servers).map(|_| Process::default()).collect();
        Self { heal_ns, has_seen_fault: false, processes }
    }

    /// Records that `start` has returned an error. That is an anomaly unless a fault explains it.
    pub fn record_error(&mut self, node: NodeId, error: SmolStr, state: &mut State) {
        let process = &mut self.processes[node.index()];
        process.late_exits += u32::from(state.now_ns > self.heal_ns);
        let message = if !self.has_seen_fault {
            error
        } else if process.late_exits >= LATE_EXITS_MAX {
            format!("it kept exiting after the faults had ended: {error}").into()
        } else {
            let exit = Exit {
                status: ExitStatus::from_code(1),
                reason: error.clone(),
                is_reason_recognised: true,
                lines: vec![error],
            };
            return state.observe(node, EventKind::Member(MemberEvent::Exited(exit)));
        };
        if !std::mem::replace(&mut process.has_failed, true) {
            state.note(node, Fact::assertion_failed("start", message));
        }
    }

    pub fn plan_restart(&mut self, node: NodeId, now_ns: u64) {
        let process = &mut self.processes[node.index()];
        process.backoff_ns = (2 * process.backoff_ns).clamp(BACKOFF_NS_MIN, BACKOFF_NS_MAX);
        process.restart_ns = Some(now_ns + process.backoff_ns);
    }

    /// A fault that takes a server down also boots it again.
    pub fn cancel_restart(&mut self, node: NodeId) {
        self.processes[node.index()].restart_ns = None;
    }

    /// The servers whose wait is over.
    pub fn take_due(&mut self, now_ns: u64) -> impl Iterator<Item = NodeId> {
        let processes = (0..).map(NodeId).zip(&mut self.processes);
        processes.filter_map(move |(node, process)| {
            process.restart_ns.take_if(|ns| *ns <= now_ns).map(|_| node)
        })
    }
}
