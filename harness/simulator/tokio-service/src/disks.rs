//! The time that a host's syncs take, and the faults of its disk.

use std::collections::{BTreeMap, VecDeque};

use wrack_history::event::SyncOutcome;
use wrack_history::setting::Delay;
use wrack_history::trace::{EventContent, SyncError};
use wrack_history::{Trace, TraceKind};
use wrack_io::simulated::{Disk, Sync, Tail};
use wrack_sim::NodeId;
use wrack_sim::chance::{Purpose, Stream};
use wrack_sim::network::FaultHandle;
use wrack_sim::world::{DiskFault, DiskTrouble, TailChance};

use crate::engine::TICK_NS;
use crate::state::State;

/// The probability that a rename survives a crash which loses the contents of a file.
const KEEPS_NAMES_PER_MILLION: u32 = 500_000;

pub(crate) struct Drive {
    host: NodeId,
    pub disk: Disk,
    sync_latency: Delay,
    /// The syncs in progress, with the time and outcome of each. They end in order.
    syncs: VecDeque<(u64, SyncOutcome, Sync)>,
    faults: BTreeMap<FaultHandle, DiskFault>,
    /// The losses that the trace has.
    traced_losses: usize,
}

impl Drive {
    pub fn new(host: NodeId, disk: Disk, sync_latency: Delay) -> Self {
        Self {
            host,
            disk,
            sync_latency,
            syncs: VecDeque::new(),
            faults: BTreeMap::new(),
            traced_losses: 0,
        }
    }

    /// Ends the syncs that are due.
    pub fn begin_tick(&mut self, state: &mut State) {
        while let Some((_, outcome, sync)) =
            self.syncs.pop_front_if(|(ns, ..)| *ns <= state.now_ns + TICK_NS / 2)
        {
            self.disk.finish(sync, outcome);
            let result = if outcome == SyncOutcome::Failing { Err(SyncError::Io) } else { Ok(()) };
            state.trace(TraceKind::Synced, (self.host, self.host), 0, EventContent::Sync(result));
        }
        let now_ns = state.now_ns;
        self.disk.tick(now_ns, state.member(self.host).clock.wall(now_ns));
    }

    /// Plans the syncs that have begun.
    pub fn end_tick(&mut self, state: &mut State) {
        if !self.faults.is_empty() {
            let full = self.faults.iter().filter(|(_, what)| spare_bytes(what).is_some());
            state.touch(full.map(|(fault, _)| *fault), self.disk.take_refusals());
        }
        for (index, sync) in (0..).zip(self.disk.take_syncs()) {
            let mut stream = Stream::new(
                state.seed,
                Purpose::Disk,
                u64::from(self.host.0) << 32 | index,
                state.now_ns,
            );
            let mut took_ns = stream.delay(&self.sync_latency);
            let mut outcome = SyncOutcome::Honest;
            for (fault, what) in &self.faults {
                match &what.trouble {
                    DiskTrouble::Full { .. } => continue,
                    _ if !stream.chance(what.per_million) => continue,
                    DiskTrouble::Slow(delay) => took_ns += stream.delay(delay),
                    DiskTrouble::Lying if outcome == SyncOutcome::Failing => continue,
                    DiskTrouble::Lying => outcome = SyncOutcome::Lying,
                    DiskTrouble::Error => outcome = SyncOutcome::Failing,
                }
                state.touch([*fault], 1);
            }
            let earliest_ns = self.syncs.back().map_or(0, |(ns, ..)| *ns);
            self.syncs.push_back((earliest_ns.max(state.now_ns + took_ns), outcome, sync));
            state.recorder.write();
        }
    }

    pub fn set_fault(&mut self, fault: FaultHandle, what: Option<DiskFault>) {
        let spare = |faults: &BTreeMap<_, DiskFault>| faults.values().filter_map(spare_bytes).min();
        let spare_before = spare(&self.faults);
        match what {
            Some(what) => self.faults.insert(fault, what),
            None => self.faults.remove(&fault),
        };
        if spare(&self.faults) != spare_before {
            self.disk.set_spare_bytes(spare(&self.faults));
        }
    }

    /// Returns the number of changes that were lost.
    pub fn lose_power(&mut self, chance: TailChance, state: &mut State) -> usize {
        self.syncs.clear();
        drop(self.disk.take_syncs());
        let mut stream = Stream::new(state.seed, Purpose::Crash, self.host.0.into(), state.now_ns);
        let tail = chance.draw(&mut stream, self.disk.unsynced());
        let keeps_names = stream.chance(KEEPS_NAMES_PER_MILLION);
        let lost = self.disk.lose_power(Tail {
            changes: tail.lucky_records,
            torn_bytes: tail.torn_bytes,
            keeps_names,
        });
        for loss in self.disk.losses().into_iter().skip(self.traced_losses) {
            self.traced_losses += 1;
            state.trace(
                TraceKind::Crash,
                (self.host, self.host),
                self.traced_losses as u64,
                EventContent::LostChange(Box::new(loss)),
            );
        }
        lost
    }

    /// Adds to each loss in a trace whether the host came upon it later.
    pub fn describe_losses(&self, trace: &mut Trace) {
        let losses = self.disk.losses();
        for (event, content) in trace.events.iter().zip(&mut trace.contents) {
            if let EventContent::LostChange(loss) = content
                && event.node == self.host.0
            {
                loss.read = losses[event.detail as usize - 1].read;
            }
        }
    }
}

fn spare_bytes(fault: &DiskFault) -> Option<usize> {
    if let DiskTrouble::Full { spare_bytes } = fault.trouble { Some(spare_bytes) } else { None }
}
