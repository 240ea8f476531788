//! Nodes with a capacity: a first-in, first-out queue in front of a fixed number of workers.
//!
//! A message reaches its node only when a worker has spent the service time on it. The node itself does not know about the
//! queue, so this works for every design. Timers and disk syncs cost no work.
//!
//! A message is one job for each operation that it carries. Otherwise batching would give a slow consumer unlimited throughput.

mod meter;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use wrack_history::SmolStr;
use wrack_history::capacity::{Capacity, NodeUsage, SLOW_WORKER, WhenFull};
use wrack_history::duration::SECOND;

use super::NodeId;
use super::driver::AnyDriver;
use super::state::{Held, Member, State, Timed};
use crate::chance::{NoisePurpose, delay_of};
use crate::node::Place;
use crate::queue::Due;
use crate::wire::{OVERLOADED, Reply};
pub use meter::{Meter, WorkerReading};

/// The workers of one node, and their queue.
pub(super) struct Workers {
    capacity: Capacity,
    waiting: VecDeque<Place>,
    /// The message that left the queue last, while some of its jobs still wait for a worker, and the number of those jobs.
    batch: Option<(Place, usize)>,
    /// The messages that have left the queue, each with the number of its unfinished jobs.
    unfinished: BTreeMap<Place, usize>,
    /// The messages that occupy a worker, by job number.
    jobs: BTreeMap<u32, Place>,
    next_job: u32,
    /// When the latest job of each sender ends, if the order of messages must be kept.
    last_done_ns: BTreeMap<NodeId, u64>,
    /// Since when the queue has not been empty.
    behind_since_ns: Option<u64>,
    meter: Meter,
}

impl Workers {
    /// Idle workers, whose usage is measured until `load_ends_ns`.
    pub fn new(capacity: Capacity, load_ends_ns: u64) -> Self {
        Self {
            meter: Meter::new(capacity.workers, load_ends_ns),
            capacity,
            waiting: VecDeque::new(),
            batch: None,
            unfinished: BTreeMap::new(),
            jobs: BTreeMap::new(),
            next_job: 0,
            behind_since_ns: None,
            last_done_ns: BTreeMap::new(),
        }
    }

    /// Whether messages have been waiting for so long that gossip and polls may not get through in their usual time.
    fn is_behind(&self, now_ns: u64) -> bool {
        self.behind_since_ns.is_some_and(|since_ns| now_ns - since_ns >= SECOND)
    }

    fn has_idle_worker(&self) -> bool {
        self.jobs.len() < self.capacity.workers as usize
    }

    fn measure(&mut self, now_ns: u64) {
        if self.waiting.is_empty() && self.batch.is_none() {
            self.behind_since_ns = None;
        } else {
            self.behind_since_ns.get_or_insert(now_ns);
        }
        self.meter.set(now_ns, self.jobs.len(), self.waiting.len());
    }
}

impl AnyDriver<'_> {
    /// Gives an arriving message to an idle worker, queues it, or sheds load.
    #[inline(never)]
    pub fn admit(&mut self, node: NodeId, place: Place) {
        let now_ns = self.state.now;
        let workers = self.state.workers(node);
        let has_room =
            workers.capacity.queue.is_none_or(|limit| workers.waiting.len() < limit as usize);
        if has_room || workers.has_idle_worker() {
            workers.waiting.push_back(place);
            return self.assign_jobs(node);
        }
        workers.meter.count_shed(now_ns);
        match workers.capacity.when_full {
            WhenFull::Reject => {
                let place = self.state.make_room(node, place);
                if !self.answer_request(place, Reply::Fail(OVERLOADED.into())) {
                    self.state.drop_message(place, self.nodes.effects());
                }
            }
            WhenFull::Drop => self.state.drop_message(place, self.nodes.effects()),
            WhenFull::DropOldest => {
                workers.waiting.push_back(place);
                let oldest = workers.waiting.pop_front().expect("a message has just been queued");
                self.state.drop_message(oldest, self.nodes.effects());
            }
        }
    }

    /// Ends a job whose service time is over, and delivers its message if no other job of it is left.
    #[inline(never)]
    pub(crate) fn finish_job(&mut self, node: NodeId, job: u32) {
        let now_ns = self.state.now;
        if let Some(pause) = &mut self.state.member(node).pause {
            pause.held.push_back(Held::JobDone(job));
            let workers = self.state.workers(node);
            // Paused workers hold on to their jobs, but they are not busy.
            return workers.meter.set(now_ns, 0, workers.waiting.len());
        }
        let workers = self.state.workers(node);
        // A crash has discarded the job if it is missing.
        let Some(place) = workers.jobs.remove(&job) else { return };
        let left = workers.unfinished.remove(&place).expect("a job belongs to a message") - 1;
        if left > 0 {
            workers.unfinished.insert(place, left);
        }
        self.assign_jobs(node);
        if left == 0 {
            self.deliver(self.state.flights[place as usize], place);
        }
    }

    /// Adds workers to a node, and returns whether the node has a capacity.
    pub fn add_workers(&mut self, node: NodeId, count: u32) -> bool {
        let now_ns = self.state.now;
        let member = self.state.member(node);
        let is_paused = member.pause.is_some();
        let Some(workers) = &mut member.workers else { return false };
        workers.capacity.workers = workers.capacity.workers.saturating_add(count);
        workers.meter.resize(now_ns, workers.capacity.workers);
        if !is_paused {
            self.assign_jobs(node);
        }
        true
    }

    /// The usage of a node's workers so far, if it has a capacity.
    pub fn read_workers(&mut self, node: NodeId) -> Option<WorkerReading> {
        let now_ns = self.state.now;
        Some(self.state.member(node).workers.as_mut()?.meter.read(now_ns))
    }

    /// Starts jobs until all workers are busy or nothing waits.
    fn assign_jobs(&mut self, node: NodeId) {
        while self.state.workers(node).has_idle_worker() {
            let batch = self.state.workers(node).batch.take();
            let Some((place, jobs)) = batch.or_else(|| self.dequeue(node)) else { break };
            self.state.workers(node).batch = (jobs > 1).then_some((place, jobs - 1));
            self.state.start_job(node, place);
        }
        let now_ns = self.state.now;
        self.state.workers(node).measure(now_ns);
    }

    /// Takes the oldest message from the queue, and returns it with the number of its jobs.
    fn dequeue(&mut self, node: NodeId) -> Option<(Place, usize)> {
        let workers = self.state.workers(node);
        let place = workers.waiting.pop_front()?;
        let operations = self.nodes.effects().messages.describe(place).operations;
        let jobs = BTreeSet::from_iter(operations).len().max(1);
        workers.unfinished.insert(place, jobs);
        Some((place, jobs))
    }

    /// Discards the queue and the jobs of a node that has crashed, and returns the number of lost messages.
    pub(crate) fn discard_jobs(&mut self, node: NodeId) -> usize {
        let now_ns = self.state.now;
        let Some(workers) = &mut self.state.member(node).workers else { return 0 };
        workers.jobs.clear();
        workers.batch = None;
        let unfinished = std::mem::take(&mut workers.unfinished);
        let waiting = std::mem::take(&mut workers.waiting);
        workers.last_done_ns.clear();
        workers.measure(now_ns);
        let lost = unfinished.len() + waiting.len();
        for place in unfinished.into_keys().chain(waiting) {
            self.state.drop_message(place, self.nodes.effects());
        }
        lost
    }
}

impl State {
    fn workers(&mut self, node: NodeId) -> &mut Workers {
        self.member(node).workers.as_mut().expect("the node has a capacity")
    }

    fn start_job(&mut self, node: NodeId, place: Place) {
        let now_ns = self.now;
        let noise = self.network.noise;
        let sender = self.flights[place as usize].from;
        let is_from_peer = sender.index() < self.servers;
        let slowdown_ns = self.slowdown_ns(node);
        let workers = self.workers(node);
        let job = workers.next_job;
        workers.next_job = job.wrapping_add(1);
        let Capacity { service_time, peer_service_time, keeps_order, .. } = &workers.capacity;
        let delay = if is_from_peer { peer_service_time } else { service_time };
        // No member has the index `u16::MAX`, so no link uses the same random numbers.
        let word = noise.word(u16::MAX, node.0, NoisePurpose::Latency, job.into(), 0);
        let mut done_ns = now_ns.saturating_add(delay_of(delay, word)).saturating_add(slowdown_ns);
        if *keeps_order && is_from_peer {
            let last_ns = workers.last_done_ns.entry(sender).or_default();
            done_ns = done_ns.max(*last_ns);
            *last_ns = done_ns;
        }
        workers.jobs.insert(job, place);
        let due = Due::new(done_ns, 0, self.next_sequence());
        self.timed.push(due, Timed::JobDone(node, job));
    }

    /// The time that faults add to a job that starts now. It counts as their effect.
    fn slowdown_ns(&mut self, node: NodeId) -> u64 {
        if !self.workers(node).capacity.can_be_slowed {
            return 0;
        }
        let mut total_ns = 0u64;
        for (fault, control) in &self.members[node.index()].controls {
            if control.name == SLOW_WORKER {
                total_ns = total_ns.saturating_add(control.settings.duration("delay").unwrap_or(0));
                self.record.touch(*fault, 1, self.now);
            }
        }
        total_ns
    }

    /// The name of a node that is behind with its queue.
    pub(crate) fn overloaded_node(&self) -> Option<&SmolStr> {
        let is_behind = |member: &Member| {
            member.workers.as_ref().is_some_and(|workers| workers.is_behind(self.now))
        };
        Some(&self.names[self.members[..self.servers].iter().position(is_behind)?])
    }

    /// Returns the message that a full queue turns away when this one arrives. A peer's message displaces the newest request,
    /// because it usually completes a request that the node has already worked on.
    fn make_room(&mut self, node: NodeId, place: Place) -> Place {
        let Self { members, flights, servers, .. } = self;
        let is_request = |place: &Place| flights[*place as usize].from.index() >= *servers;
        let waiting =
            &mut members[node.index()].workers.as_mut().expect("the node has a capacity").waiting;
        waiting.push_back(place);
        let index = waiting.iter().rposition(is_request).unwrap_or(waiting.len() - 1);
        waiting.remove(index).expect("the index is in the queue")
    }

    /// Ends the measurement, and returns how busy each node with a capacity was.
    pub(crate) fn take_usage(&mut self) -> Vec<NodeUsage> {
        let mut usage = Vec::new();
        for (member, node) in self.members.iter_mut().zip(0..) {
            usage.extend(member.workers.take().map(|workers| workers.meter.finish(node, self.now)));
        }
        usage
    }
}
