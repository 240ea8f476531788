//! A burst of changes, which passes the thresholds of snapshots, compactions and buffers.

use wrack_history::duration::{MILLISECOND as MS, SECOND};
use wrack_history::{Setting, Target};
use wrack_sim::client::SURGE;

use super::{Script, Span};
use crate::failpoint::STALL;
use crate::swarm::SHORTEST_NS;
use crate::swarm::theme::{CRASH, PAUSE};

/// The operations of a burst in each turn. Most are small, because they are most of the cost of their run.
const OPERATIONS: [u64; 8] = [1_500, 9_000, 1_500, 3_000, 1_500, 16_000, 1_500, 3_000];
/// Larger bursts are for systems with a leader, whose members keep long logs for each other.
const WITHOUT_LEADER_MAX: u64 = 3_000;
/// The number of new places at which the member fails or stalls.
const FAILURES: u64 = 16;

impl Script<'_> {
    /// A first restart makes the places of a start known, so that the later failures meet only what the volume brings about.
    pub(super) fn burst(&mut self, turn: u64) {
        let part_ns = self.phase_ns / 16 / MS * MS;
        let burst = Span { at_ns: 2 * part_ns, lasts_ns: 9 * part_ns };
        self.surge(burst, turn);
        if !self.has(CRASH) {
            return;
        }
        let nodes = self.conditions.nodes;
        let member = Target::Node(self.stream.pick(nodes).expect("there are members").clone());
        let target = || [("target", Setting::Target(member.clone()))];
        self.add(CRASH, Span { at_ns: part_ns / 2, lasts_ns: SHORTEST_NS }, target());
        let mut at_ns = burst.at_ns;
        // Without a leader, the others may need the member.
        if nodes.len() > 1 && (!self.conditions.design.roles.is_empty() || turn % 4 < 2) {
            // A paused member keeps its connections, so the buffers of the others fill.
            let kind = if turn % 3 == 2 && self.has(PAUSE) { PAUSE } else { CRASH };
            self.add(kind, burst, target());
            at_ns += burst.lasts_ns;
        }
        let failure = match turn % 4 {
            2 => (STALL, self.duration(10 * MS, SECOND / 2)),
            // After a power failure, a peer may wait for the rest of the run before it sends its state again.
            0 | 1 if nodes.len() > 1 => (CRASH, SHORTEST_NS),
            _ => (self.failure_kind(), SHORTEST_NS),
        };
        self.at_new_places(Span { at_ns, lasts_ns: self.phase_ns }, FAILURES, failure, member);
    }

    fn surge(&mut self, span: Span, turn: u64) {
        let mut operations = OPERATIONS[(turn % OPERATIONS.len() as u64) as usize];
        if self.conditions.design.roles.is_empty() {
            operations = operations.min(WITHOUT_LEADER_MAX);
        }
        let per_kilosecond = operations * 1_000 * SECOND / span.lasts_ns;
        let multiplier = per_kilosecond.div_ceil(self.conditions.workload.rate_per_kilosecond);
        self.add(SURGE, span, [("multiplier", Setting::Integer(multiplier.min(1_000) as i64))]);
    }
}
