//! Faults that wait for a moment which a random time would rarely hit.

use wrack_history::duration::MILLISECOND as MS;
use wrack_history::fault::failpoints::KNOWN_PLACE;
use wrack_history::{Setting, Target};

use super::{Failure, Script, Span};
use crate::failpoint::STALL;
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

    /// Other threads act on the unfinished work of the stalled thread, and the failure ensures that it is never finished.
    pub(super) fn during_stalls(&mut self, turn: u64) {
        let nodes = self.conditions.nodes;
        // Known places are numbered across all members, so about one of this many belongs to the victim.
        let places = (nodes.len() as u64).min(4);
        let first_ns = self.phase_ns / 4;
        let length_ns = (self.phase_ns - first_ns) / STALL_EPISODES / MS * MS;
        for episode in 0..STALL_EPISODES {
            let at_ns = first_ns + episode * length_ns;
            let member = Target::Node(self.stream.pick(nodes).expect("there are members").clone());
            let number = turn.wrapping_mul(STALL_EPISODES).wrapping_add(episode);
            for offset in 0..places {
                let place = number.wrapping_mul(places).wrapping_add(offset);
                let settings = [
                    ("point", Setting::Choice(format!("{KNOWN_PLACE}{place}").into())),
                    ("action", Setting::Choice(STALL.into())),
                    ("down", Setting::Duration(length_ns)),
                    ("target", Setting::Target(member.clone())),
                ];
                self.add(FAILPOINT, Span { at_ns, lasts_ns: length_ns / 2 }, settings);
            }
            let span = Span { at_ns: at_ns + length_ns / 2, lasts_ns: SHORTEST_NS };
            let kind = self.failure_kind();
            self.fail(span, Failure { kind, victims: member });
        }
    }
}
