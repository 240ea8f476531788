//! Asks each server for its role, from a host that no fault reaches.

use wrack_history::Fact;
use wrack_history::duration::MILLISECOND;
use wrack_sim::NodeId;

use crate::engine::{Engine, Job};
use crate::state::State;
use crate::{Role, Software};

pub(crate) const OBSERVER: &str = "wrack-observer";
/// The time between two rounds of questions, and the timeout of each.
const EVERY_NS: u64 = 50 * MILLISECOND;

pub(crate) struct Observer {
    host: NodeId,
    next_ns: u64,
    questions: Vec<(NodeId, Job<Role>)>,
}

impl Observer {
    pub fn new(host: NodeId) -> Self {
        Self { host, next_ns: 0, questions: Vec::new() }
    }

    /// Records the answers that have arrived, and asks again if it is time.
    pub fn act(&mut self, software: Software, engine: &mut dyn Engine, state: &mut State) {
        let is_due = state.now_ns >= self.next_ns;
        self.questions.retain_mut(|(server, job)| {
            let answer = job.take_result();
            let has_ended = answer.is_some() || is_due;
            if has_ended {
                record(*server, answer.and_then(Result::ok).flatten(), state);
            }
            !has_ended
        });
        if !is_due {
            return;
        }
        self.next_ns = state.now_ns + EVERY_NS;
        for (server, name) in (0..).map(NodeId).zip(&state.names[..state.servers]) {
            self.questions
                .push((server, Job::start(engine, self.host, (software.role)(name.clone()))));
        }
    }
}

fn record(server: NodeId, role: Role, state: &mut State) {
    let member = state.member(server);
    // A paused leader does not answer, but still believes that it leads.
    if member.role == role || !member.is_up() || member.is_paused() {
        return;
    }
    member.role.clone_from(&role);
    if let Some((role, epoch)) = role {
        state.note(server, Fact::Role { role, epoch });
    }
}
