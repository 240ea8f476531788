//! The library measures time in ticks, which come from the node's monotonic clock.

use ::raft::{Config, ProgressState, RawNode, ReadOnlyOption, SnapshotStatus};
use slog::{Discard, Logger, o};
use wrack_history::setting::Delay;
use wrack_sim::{Cluster, Cx, NodeId};

use super::info::{Rules, Variant};
use super::store::Store;
use super::{Server, Timer, library_id};

/// Timeouts, in ticks.
#[derive(Clone, Copy, Debug)]
pub struct Ticks {
    id: u64,
    pub tick_ns: u64,
    heartbeat: u64,
    /// The shortest election timeout.
    pub shortest: u64,
    pub longest: u64,
}

impl Ticks {
    pub fn new(cluster: &Cluster, rules: &Rules, id: NodeId) -> Self {
        let tick_ns = rules.tick.max(1);
        let delay = cluster.settings.delay("election_timeout").expect("the parameter is declared");
        let (shortest_ns, longest_ns) = match delay {
            Delay::Uniform { min_ns, max_ns } => (min_ns, max_ns),
            Delay::Exponential { min_ns, mean_ns } => (min_ns, min_ns + 2 * mean_ns),
            Delay::LogNormal { median_ns, .. } => (median_ns, 2 * median_ns),
        };
        let heartbeat = (rules.heartbeat / tick_ns).max(1);
        // The library requires elections to take longer than heartbeats.
        let shortest = (shortest_ns / tick_ns).max(heartbeat + 1);
        Self {
            id: library_id(id),
            tick_ns,
            heartbeat,
            shortest,
            longest: (longest_ns / tick_ns).max(shortest),
        }
    }

    /// The library, with its log in `store`.
    pub fn library(&self, store: Store, rules: &Rules) -> RawNode<Store> {
        let config = Config {
            id: self.id,
            election_tick: self.shortest as usize,
            heartbeat_tick: self.heartbeat as usize,
            min_election_tick: self.shortest as usize,
            max_election_tick: self.longest as usize + 1,
            applied: store.base(),
            max_size_per_msg: rules.message_bytes as u64,
            // The library accepts lease-based reads only with check-quorum.
            check_quorum: rules.check_quorum || rules.variant == Variant::LeaseReads,
            pre_vote: rules.pre_vote,
            read_only_option: match rules.variant {
                Variant::LeaseReads => ReadOnlyOption::LeaseBased,
                _ => ReadOnlyOption::Safe,
            },
            ..Config::default()
        };
        let silent = Logger::root(Discard, o!());
        RawNode::new(&config, store, &silent).expect("the scenario's settings fit the library")
    }
}

impl Server {
    pub(super) fn tick(&mut self, cx: &mut Cx<'_, Self>) {
        // In an election the library would read entries from before the snapshot, and panic.
        if !self.durable.is_installing() {
            self.library.tick();
        }
        self.draw_timeout(cx);
        self.report_lost_snapshots();
        cx.arm(Timer::Tick, self.settings.tick_ns);
    }

    /// Gives the heartbeats and the quorum checks of the first leader their phases, which the library counts in ticks.
    pub(super) fn pick_phases(&mut self, cx: &mut Cx<'_, Self>) {
        let Ticks { heartbeat, shortest, .. } = self.settings;
        for _ in 1..cx.phase(heartbeat) {
            self.library.tick();
        }
        self.library.raft.election_elapsed = (cx.phase(shortest) - 1) as usize;
        // The first check may come before the followers can answer.
        for (_, progress) in self.library.raft.mut_prs().iter_mut() {
            progress.recent_active = true;
        }
    }

    /// Each time that the library starts an election timeout, it draws its length from the thread's random numbers.
    /// Before it counts, this method replaces it by one from the node's stream.
    pub(super) fn draw_timeout(&mut self, cx: &mut Cx<'_, Self>) {
        if self.library.raft.election_elapsed == 0 {
            let Ticks { shortest, longest, .. } = self.settings;
            let timeout = cx.random().between(shortest, longest) as usize;
            self.library.raft.set_randomized_election_timeout(timeout);
        }
    }

    /// While a snapshot is in flight to a follower, the library sends it nothing else until it gets a report of the
    /// outcome. The network gives no such report, so a snapshot counts as lost after an election timeout.
    fn report_lost_snapshots(&mut self) {
        if !self.is_leader() {
            self.snapshot_ticks.clear();
            return;
        }
        let mut lost = Vec::new();
        for (peer, progress) in self.library.raft.prs().iter() {
            if progress.state != ProgressState::Snapshot {
                self.snapshot_ticks.remove(peer);
                continue;
            }
            let ticks = self.snapshot_ticks.entry(*peer).or_default();
            *ticks += 1;
            if *ticks > self.settings.longest {
                *ticks = 0;
                lost.push(*peer);
            }
        }
        for peer in lost {
            self.library.report_snapshot(peer, SnapshotStatus::Failure);
        }
    }
}
