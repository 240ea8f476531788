//! Faults that wait for a moment which a random time would rarely hit.

use wrack_history::duration::MILLISECOND as MS;
use wrack_history::fault::failpoints::KNOWN_PLACE;
use wrack_history::{Setting, Target};

use super::{Failure, SLOW_DISK, Script, Span};
use crate::failpoint::{POWER_FAILURE, STALL};
use crate::swarm::SHORTEST_NS;
use crate::swarm::theme::{CONNECTION_RESET, FAILPOINT};

/// Rare resets let long handshakes and transactions finish. Frequent resets reach quiet connections, and retries.
const RESETS_PER_MILLION: [u32; 2] = [30_000, 150_000];
/// The number of failures during a stall in a run.
const STALL_EPISODES: u64 = 6;

impl Script<'_> {
    pub(super) fn lost_responses(&mut self) {
        let mut at_ns = self.share(self.phase_ns, 3..=8);
        let lasts_ns = self.phase_ns * 45 / 100 / MS * MS;
        for share in RESETS_PER_MILLION {
            let settings = [("share", Setting::PerMillion(share))];
            self.add(CONNECTION_RESET, Span { at_ns, lasts_ns }, settings);
            at_ns += lasts_ns;
        }
    }

    /// Other threads act on work that a stall has left unfinished, and the failure ensures that it is never finished.
    pub(super) fn during_stalls(&mut self, turn: u64) {
        let can_stall_disk = self.has(SLOW_DISK) && self.has(POWER_FAILURE);
        let thread_stalls = if can_stall_disk { STALL_EPISODES / 2 } else { STALL_EPISODES };
        let mut number = turn.wrapping_mul(thread_stalls);
        let first_ns = self.phase_ns / 4;
        let length_ns = (self.phase_ns - first_ns) / STALL_EPISODES / MS * MS;
        for episode in 0..STALL_EPISODES {
            let stall = Span { at_ns: first_ns + episode * length_ns, lasts_ns: length_ns / 2 };
            let failure = if can_stall_disk && episode.is_multiple_of(2) {
                // Each sync takes at least half of this delay, so none finishes before the failure.
                self.slow_syncs(stall, length_ns);
                Failure { kind: POWER_FAILURE, victims: self.victims() }
            } else {
                let victims = self.stall_a_thread(stall, number);
                number = number.wrapping_add(1);
                Failure { kind: self.failure_kind(), victims }
            };
            self.fail(Span { at_ns: stall.at_ns + stall.lasts_ns, lasts_ns: SHORTEST_NS }, failure);
        }
    }

    /// Stalls a thread until after the span, and returns its member. Each `number` selects other places.
    fn stall_a_thread(&mut self, span: Span, number: u64) -> Target {
        let nodes = self.conditions.nodes;
        let member = Target::Node(self.stream.pick(nodes).expect("there are members").clone());
        // Known places are numbered across all members, so about one of this many belongs to the victim.
        let places = (nodes.len() as u64).min(4);
        for offset in 0..places {
            let place = number.wrapping_mul(places).wrapping_add(offset);
            let settings = [
                ("point", Setting::Choice(format!("{KNOWN_PLACE}{place}").into())),
                ("action", Setting::Choice(STALL.into())),
                ("down", Setting::Duration(2 * span.lasts_ns)),
                ("target", Setting::Target(member.clone())),
            ];
            self.add(FAILPOINT, span, settings);
        }
        member
    }
}
