//! What a run knows about its hosts, and what it has recorded.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use wrack_history::event::{Event, EventKind};
use wrack_history::fact::digest_of_fact;
use wrack_history::trace::EventContent;
use wrack_history::{Fact, FactRecord, SmolStr, TraceKind};
use wrack_sim::clock::Clock;
use wrack_sim::driver::Doubt;
use wrack_sim::network::FaultHandle;
use wrack_sim::node::MessageClass;
use wrack_sim::record::traced;
use wrack_sim::world::ClockUse;
use wrack_sim::{EngineConfig, NodeId, Recorder};

use crate::Role;
use crate::leftovers::Reads;
use crate::messages::Messages;

pub(crate) struct State {
    pub now_ns: u64,
    pub seed: u64,
    /// Names of the servers, then of the clients.
    pub names: Vec<SmolStr>,
    pub servers: usize,
    /// The servers, the clients, and the observer of roles if there is one.
    pub members: Vec<Member>,
    pub recorder: Recorder,
    pub messages: Messages,
    pub events: Vec<Event>,
    /// Facts that the nemesis has not received yet.
    pub fresh_facts: VecDeque<FactRecord>,
    pub reads: Reads,
    /// Reasons why the run cannot be valid.
    pub doubts: BTreeSet<Doubt>,
}

#[derive(Default)]
pub(crate) struct Member {
    /// The faults that keep it down.
    pub down: BTreeSet<FaultHandle>,
    /// The faults that kill only its process.
    pub process_faults: BTreeSet<FaultHandle>,
    /// The faults that pause it, and whether they stop its clock.
    pub pauses: BTreeMap<FaultHandle, bool>,
    pub boots: u32,
    pub role: Role,
    pub clock: Clock,
    pub drifts: BTreeMap<FaultHandle, i32>,
    /// The faults that count the uses of its clocks.
    pub clock_faults: BTreeMap<FaultHandle, ClockUse>,
    /// When it last received data from each other member, if the engine shows that.
    pub heard_ns: BTreeMap<NodeId, u64>,
}

impl Member {
    pub fn is_up(&self) -> bool {
        self.down.is_empty()
    }

    /// Whether its whole host is down, so that nothing answers for it.
    pub fn is_silent(&self) -> bool {
        !self.down.is_subset(&self.process_faults)
    }

    pub fn is_paused(&self) -> bool {
        !self.pauses.is_empty()
    }

    /// The server that answered a call to `asked`, which has just ended. A client library may have chosen another one.
    pub fn responder(&self, asked: NodeId, sent_ns: u64, now_ns: u64) -> NodeId {
        let heard = self.heard_ns.iter().filter(|(_, ns)| **ns >= sent_ns);
        let likeliest = heard.max_by_key(|(server, ns)| (**ns == now_ns, **server == asked, **ns));
        likeliest.map_or(asked, |(server, _)| *server)
    }
}

impl State {
    pub fn new(config: &EngineConfig, hosts: usize, recorder: Recorder) -> Self {
        Self {
            now_ns: 0,
            seed: config.seed,
            names: config.names.clone(),
            servers: config.servers,
            members: (0..hosts).map(|_| Member::default()).collect(),
            recorder,
            messages: Messages::new(config.trace),
            events: Vec::new(),
            fresh_facts: VecDeque::new(),
            reads: Reads::default(),
            doubts: BTreeSet::new(),
        }
    }

    pub fn member(&mut self, node: NodeId) -> &mut Member {
        &mut self.members[node.index()]
    }

    pub fn trace(
        &mut self,
        kind: TraceKind,
        ends: (NodeId, NodeId),
        detail: u64,
        content: EventContent,
    ) {
        self.recorder.trace_content(traced(kind, self.now_ns, ends, detail), || content);
    }

    pub fn note(&mut self, node: NodeId, fact: Fact) {
        self.trace(
            TraceKind::Note,
            (node, node),
            digest_of_fact(&fact),
            EventContent::Fact(Box::new(fact.clone())),
        );
        let record = FactRecord { ns: self.now_ns, node: node.0, fact };
        self.fresh_facts.push_back(record.clone());
        self.recorder.fact(record);
    }

    pub fn observe(&mut self, node: NodeId, kind: EventKind) {
        self.events.push(Event { ns: self.now_ns, node: node.0, kind });
    }

    /// Counts effects of these faults.
    pub fn touch(&mut self, faults: impl IntoIterator<Item = FaultHandle>, count: u64) {
        for fault in faults {
            self.recorder.touch(fault, count, self.now_ns);
        }
    }
}

/// The class of the messages from one member to another.
pub(crate) fn class_of(servers: usize, from: NodeId, to: NodeId) -> MessageClass {
    match (from.index() < servers, to.index() < servers) {
        (true, true) => MessageClass::Peer(""),
        (true, false) => MessageClass::Response,
        (false, _) => MessageClass::Request,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_responder_is_the_server_whose_data_ended_the_call() {
        let [asked, other] = [NodeId(0), NodeId(1)];
        let responder = |heard: &[(NodeId, u64)]| {
            let client = Member { heard_ns: heard.iter().copied().collect(), ..Member::default() };
            client.responder(asked, 10, 20)
        };
        assert_eq!(responder(&[]), asked);
        assert_eq!(responder(&[(asked, 15), (other, 20)]), other);
        assert_eq!(responder(&[(asked, 20), (other, 20)]), asked);
        assert_eq!(responder(&[(asked, 15), (other, 18)]), asked);
        assert_eq!(responder(&[(asked, 5), (other, 18)]), other);
    }
}
