//! The state of a run, shared by its hosts, clients and the nemesis.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

use wrack_driver::Doubt;
use wrack_history::typed_trace::EventContent;
use wrack_history::{Fact, FactRecord, SmolStr, TraceKind};
use wrack_sim::network::{FaultHandle, LinkRule};
use wrack_sim::record::digest_of_fact;
use wrack_sim::record::traced;
use wrack_sim::{NodeId, Recorder};

pub(crate) type Shared = Rc<RefCell<RunState>>;

pub(crate) struct RunState {
    pub recorder: Recorder,
    /// Time of the last recorded event. Within a tick, the times of hosts may go back.
    last_ns: u64,
    /// Names of the servers, then of the clients.
    pub names: Vec<SmolStr>,
    pub servers: usize,
    /// Rules on links, by their number.
    pub rules: BTreeMap<u32, (FaultHandle, LinkRule)>,
    pub next_rule: u32,
    /// The faults that keep each host down.
    pub down: Vec<BTreeSet<FaultHandle>>,
    /// Hosts that boot after the current action of the nemesis.
    pub boots: Vec<NodeId>,
    pub booted: Vec<u32>,
    pub roles: Vec<Option<(SmolStr, u64)>>,
    /// Number of open calls at each host.
    pub calls: Vec<u64>,
    /// The faults that count reads of each host's wall clock.
    pub clocks: Vec<BTreeSet<FaultHandle>>,
    /// Facts that the nemesis has not received yet.
    pub fresh: VecDeque<FactRecord>,
    /// Reasons why the run cannot be valid.
    pub doubts: BTreeSet<Doubt>,
    /// Timers of clients wait from this time on, which a tick can pass, and while they are paused.
    pub until_ns: u64,
    pub paused: BTreeSet<NodeId>,
    /// Number of clients that have completed all their operations.
    pub done: usize,
}

impl RunState {
    pub fn new(recorder: Recorder, names: Vec<SmolStr>, servers: usize) -> Self {
        let members = names.len();
        Self {
            recorder,
            last_ns: 0,
            names,
            servers,
            rules: BTreeMap::new(),
            next_rule: 0,
            down: vec![BTreeSet::new(); members],
            boots: Vec::new(),
            booted: vec![0; members],
            roles: vec![None; members],
            calls: vec![0; members],
            clocks: vec![BTreeSet::new(); members],
            fresh: VecDeque::new(),
            doubts: BTreeSet::new(),
            until_ns: 0,
            paused: BTreeSet::new(),
            done: 0,
        }
    }

    /// The time to record for an event at `ns`: never before the last recorded event.
    pub fn at(&mut self, ns: u64) -> u64 {
        self.last_ns = self.last_ns.max(ns);
        self.last_ns
    }

    /// Whether the timers of a client wait at this time.
    pub fn holds(&self, client: NodeId, ns: u64) -> bool {
        ns >= self.until_ns || self.paused.contains(&client)
    }

    /// The index of the member with this name.
    pub fn place(&self, name: &str) -> Option<usize> {
        self.names.iter().position(|other| other == name)
    }

    pub fn note(&mut self, ns: u64, node: NodeId, fact: Fact) {
        let ns = self.at(ns);
        let digest = digest_of_fact(&fact);
        let content = || EventContent::Fact(Box::new(fact.clone()));
        self.recorder.trace_content(traced(TraceKind::Note, ns, (node, node), digest), content);
        let record = FactRecord { ns, node: node.0, fact };
        self.fresh.push_back(record.clone());
        self.recorder.fact(record);
    }

    /// Records that the software of a host failed an assertion.
    pub fn fail(&mut self, ns: u64, host: u16, name: &str, message: &str) {
        let fact = Fact::AssertionFailed { name: name.into(), message: message.into() };
        self.note(ns, NodeId(host), fact);
    }

    pub fn touch(&mut self, faults: impl IntoIterator<Item = FaultHandle>, count: u64, ns: u64) {
        let ns = self.at(ns);
        for fault in faults {
            self.recorder.touch(fault, count, ns);
        }
    }

    /// Whether a message may currently be lost because of a fault.
    pub fn loses(&self) -> bool {
        !self.rules.is_empty() || self.down.iter().any(|faults| !faults.is_empty())
    }

    /// Counts a message to a member for the faults that keep it down.
    pub fn sent(&mut self, to: NodeId) {
        let ns = self.last_ns;
        let keep_down: Vec<_> = self.down[to.index()].iter().copied().collect();
        self.touch(keep_down, 1, ns);
    }

    /// Counts a message that was lost or held for the faults with rules on its link.
    pub fn stopped(&mut self, from: NodeId, to: NodeId) {
        let on_link =
            |rule: &&(FaultHandle, LinkRule)| rule.1.from.contains(from) && rule.1.to.contains(to);
        let faults: BTreeSet<_> = self.rules.values().filter(on_link).map(|rule| rule.0).collect();
        let ns = self.last_ns;
        self.touch(faults, 1, ns);
    }
}
