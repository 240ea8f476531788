//! The fault `graceful-stop`: SIGTERM, and SIGKILL after a bound. The member then stays down as after a crash.

use std::collections::BTreeMap;

use wrack_history::duration::{format, seconds, short};
use wrack_history::event::EventKind;
use wrack_scenario::system::STOP_SIGNAL;
use wrack_sim::NodeId;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::{TailChance, World};

use crate::testbed::Testbed;

/// The members that have been asked to stop, and still run.
pub(crate) type Stops = BTreeMap<(FaultHandle, usize), Stop>;

pub(crate) struct Stop {
    asked_ns: u64,
    grace_ns: u64,
    is_healed: bool,
}

impl Testbed {
    pub fn begin_stop(&mut self, fault: FaultHandle, member: usize, grace_ns: u64) {
        self.members.terminate(member);
        self.stops
            .insert((fault, member), Stop { asked_ns: self.now_ns(), grace_ns, is_healed: false });
        self.attend_stops();
    }

    pub(crate) fn heal_stop(&mut self, fault: FaultHandle, member: usize) {
        match self.stops.get_mut(&(fault, member)) {
            Some(stop) => stop.is_healed = true,
            None => self.release(fault, NodeId(member as u16)),
        }
    }

    pub fn is_stopping(&self, member: usize) -> bool {
        self.stops.keys().any(|(_, other)| *other == member)
    }

    /// Completes the stops of members that have exited, or whose time is up.
    pub(crate) fn attend_stops(&mut self) {
        let mut healed = Vec::new();
        for ((fault, member), stop) in std::mem::take(&mut self.stops) {
            if !self.has_stopped(member, &stop) {
                self.stops.insert((fault, member), stop);
                continue;
            }
            let node = NodeId(member as u16);
            self.crash(fault, node, TailChance::default());
            healed.extend(stop.is_healed.then_some((fault, node)));
        }
        healed.into_iter().for_each(|(fault, node)| self.release(fault, node));
    }

    /// Also says in the result how it has stopped.
    fn has_stopped(&mut self, member: usize, &Stop { asked_ns, grace_ns, .. }: &Stop) -> bool {
        let (now_ns, name) = (self.now_ns(), self.names[member].clone());
        let container = self.context.system.kind_of(member).container.as_ref();
        let signal = container.map_or(STOP_SIGNAL, |container| container.signal());
        let asked = format!("the {signal} at {}", seconds(asked_ns));
        let note = match self.members.take_ended(member) {
            Some(ended) => {
                let taken = short(ended.ns.unwrap_or(now_ns).saturating_sub(asked_ns));
                format!("{name} exited with {}, {taken} after {asked}", ended.exit.status)
            }
            None if !self.members.runs(member) => return true,
            None if now_ns < asked_ns + grace_ns => return false,
            None => format!("{name} was killed: it still ran {} after {asked}", format(grace_ns)),
        };
        self.shared.observe(member, EventKind::Note(note.into()));
        true
    }
}
