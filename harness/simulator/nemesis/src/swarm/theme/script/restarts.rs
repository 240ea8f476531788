//! Plain restarts: of each member under load, and of all at the end of a run.

use wrack_history::duration::{MILLISECOND as MS, SECOND};
use wrack_history::{ScheduledFault, Setting, Swarm, Target, When};

use super::{Script, Span};
use crate::failpoint::{POWER_FAILURE, STALL};
use crate::swarm::incident::ordinary;
use crate::swarm::theme::{CRASH, GRACEFUL_STOP, IDLE_PERIOD};
use crate::swarm::{IDS_PER_KIND, SHORTEST_NS, probability, stream};

/// The most members that restart in a run. The next turn continues with the others.
const MEMBERS_MAX: u64 = 4;
/// The number of new places at which the threads of each member stall after a restart of another.
const STALLS: u64 = 8;

impl Script<'_> {
    pub(super) fn restarts(&mut self, turn: u64) {
        let nodes = self.conditions.nodes;
        let episodes = (nodes.len() as u64).clamp(2, MEMBERS_MAX);
        let length_ns = self.phase_ns / episodes / MS * MS;
        for episode in 0..episodes {
            let mut others = nodes.to_vec();
            let position = turn.wrapping_mul(episodes).wrapping_add(episode) % nodes.len() as u64;
            let member = Target::Node(others.remove(position as usize));
            let at_ns = episode * length_ns + self.share(length_ns, 10..=20);
            let is_graceful = self.stream.chance(probability::GRACEFUL_RESTART) || !self.has(CRASH);
            let kind = if is_graceful && self.has(GRACEFUL_STOP) { GRACEFUL_STOP } else { CRASH };
            let lasts_ns = self.duration(SHORTEST_NS, length_ns / 4);
            self.add(kind, Span { at_ns, lasts_ns }, [("target", Setting::Target(member))]);
            if !others.is_empty() && self.stream.chance(probability::STALLS_AFTER_RESTART) {
                let stall = (STALL, self.duration(10 * MS, SECOND / 2));
                let span = Span { at_ns, lasts_ns: length_ns * 3 / 4 };
                self.at_new_places(span, STALLS, stall, Target::Nodes(others));
            }
            // Sessions and locks of the former process expire.
            if self.has(IDLE_PERIOD) && self.stream.chance(probability::IDLE_AFTER_RESTART) {
                let span = Span { at_ns: at_ns + length_ns / 2, lasts_ns: length_ns / 10 };
                self.idle_period(span, 2);
                // Then the periodic jobs of the new process run before its first request.
                if turn % 2 == 1 {
                    let span = Span { at_ns, lasts_ns: length_ns / 2 + MS };
                    self.add(IDLE_PERIOD, span, [("length", Setting::Duration(length_ns))]);
                }
            }
        }
    }
}

/// A restart of all members at the end of a fault phase, if the swarm has a fault for that. It shows damage that is only on
/// their disks.
pub fn last_restart(swarm: &Swarm, seed: u64, faults_ns: u64) -> Option<ScheduledFault> {
    let mut kinds = swarm.faults.clone();
    kinds.retain(|kind| [CRASH, GRACEFUL_STOP, POWER_FAILURE].contains(&kind.as_str()));
    let kind = stream(seed, "last restart", 0).pick(&kinds)?;
    let when = When::At(faults_ns.checked_sub(SHORTEST_NS)?);
    let restart = ordinary(kind, when, SHORTEST_NS, [("target", Setting::Target(Target::All))]);
    Some(ScheduledFault { id: restart.id + IDS_PER_KIND - 1, ..restart })
}
