//! The fault `connection-reset`: picks the responses that a reset replaces.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use wrack_history::duration::SECOND;
use wrack_sim::chance::{Purpose, Stream};
use wrack_sim::network::FaultHandle;

use super::{DeliveryOutcome, Link, Net, Packet, Payload};

#[derive(Default)]
pub(super) struct Resets(BTreeMap<FaultHandle, ActiveFault>);

struct ActiveFault {
    targets: BTreeSet<usize>,
    per_million: u32,
    chance: Stream,
    /// The hosts that have lost a connection to a server, and have not opened another one yet.
    reconnecting: BTreeSet<(usize, SocketAddr)>,
}

impl Net {
    /// Adds a host to the targets of a fault. Without a share, ends the fault.
    pub(crate) fn set_resets(
        &mut self,
        fault: FaultHandle,
        host: usize,
        share: Option<u32>,
        now: u64,
    ) {
        let Some(per_million) = share else {
            self.resets.0.remove(&fault);
            return;
        };
        let active = self.resets.0.entry(fault).or_insert_with(|| ActiveFault {
            targets: BTreeSet::new(),
            per_million,
            // The handle would change when the shrinker removes other faults.
            chance: Stream::new(self.seed, Purpose::Fault, now / SECOND, host as u64),
            reconnecting: BTreeSet::new(),
        });
        active.targets.insert(host);
    }

    /// Looks at a packet that leaves its host. Returns `None` unless a reset replaces it.
    pub(super) fn reset_response(&mut self, packet: &Packet) -> Option<DeliveryOutcome> {
        let Payload::Segment(segment) = &packet.payload else { return None };
        let Link { from, to } = packet.link;
        let can_reset = |host| self.is_member(host) || self.servers == 1 && self.runs_tests(host);
        if !can_reset(from) || !can_reset(to) {
            return None;
        }
        let is_response = segment.data().is_some() && packet.addresses.from.port() == packet.port;
        for (fault, active) in &mut self.resets.0 {
            if segment.is_request() {
                active.reconnecting.remove(&(from, packet.addresses.to));
            }
            let is_targeted = active.targets.contains(&from) || active.targets.contains(&to);
            if is_response
                && is_targeted
                && active.chance.chance(active.per_million)
                && active.reconnecting.insert((to, packet.addresses.from))
            {
                *self.touched.entry(*fault).or_default() += 1;
                return Some(DeliveryOutcome::Reset);
            }
        }
        None
    }
}
