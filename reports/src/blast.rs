//! The blast radius: the share of operations, clients and keys that were affected, over time.
//!
//! An operation is affected if it was not served in time, or slowly. Under an open load it counts in the bin of time
//! in which it was due. Where a client that waits sends nothing, it counts in each bin until it ended.
//! Source: the fault-isolation boundaries of the AWS Builders' Library; the threshold for slow operations
//! is ours.

use std::hash::Hash;

use fixedbitset::FixedBitSet;
use rustc_hash::FxHashMap;
use wrack_history::served::{Backlog, Demand, Due, Outage, Pacing, due, outages};
use wrack_history::{Run, SmolStr};

use crate::plot::bins::Bins;
use crate::summary;

/// Minimum number of operations for a latency baseline.
const USUAL_MIN: usize = 100;
/// An operation is slow above this multiple of the 99th percentile before the first fault.
const SLOW_FACTOR: u64 = 3;
/// Threshold if there are too few operations before the first fault: this multiple of the median of the
/// whole run, which faults hardly change.
const SLOW_FACTOR_OF_HALF: u64 = 10;

/// What a run's faults affected, in the same bins of time as its plots.
#[derive(Clone, Debug, Default)]
pub(crate) struct Blast {
    /// The latency above which an operation is slow; absent without a baseline.
    pub(crate) slow_ns: Option<u64>,
    /// How the threshold was chosen, in words.
    pub(crate) slow_is: &'static str,
    pub(crate) bins: Vec<Affected>,
    pub(crate) whole: Affected,
    /// Stretches of time without a response to any client.
    pub(crate) outages: Vec<Outage>,
}

/// Counts of affected operations, clients and keys, each with its total.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Affected {
    /// Operations that did not end ok in time.
    pub(crate) failed: u64,
    /// Operations that ended ok but were slow.
    pub(crate) slow: u64,
    pub(crate) operations: u64,
    /// Clients with at least one affected operation.
    pub(crate) clients: u64,
    /// All clients with operations, without the final readers.
    pub(crate) clients_all: u64,
    /// Keys with at least one affected operation.
    pub(crate) keys: u64,
    pub(crate) keys_all: u64,
}

/// Distinct clients and keys: all of them, and those with an affected operation.
#[derive(Default)]
struct Seen {
    clients: [FixedBitSet; 2],
    keys: [FixedBitSet; 2],
}

impl Blast {
    pub(crate) fn measure(run: &Run, bins: &Bins) -> Self {
        let (slow_ns, slow_is) = slow(run).unzip();
        let mut affected = vec![Affected::default(); bins.bins.len()];
        let mut whole = Affected::default();
        let mut seen: Vec<Seen> = Vec::new();
        seen.resize_with(affected.len() + 1, Seen::default);
        let last = affected.len();
        let (workload_clients, readers) = summary::clients(run);
        let in_workload = |client: u32| readers == 0 || client < workload_clients;
        let is_open = Demand::pacing_of(run) == Some(Pacing::Open) && Backlog::of(run).is_none();
        let mut key_numbers = FxHashMap::<&SmolStr, usize>::default();
        let mut client_numbers = FxHashMap::<u32, usize>::default();
        for one in due(run).filter(|one| one.is_counted) {
            let until_ns = if is_open { one.at_ns } else { one.until_ns };
            let kind = Kind::of(&one, slow_ns);
            let place = |ns: u64| (ns / bins.width_ns) as usize;
            for affected in affected.iter_mut().take(place(until_ns) + 1).skip(place(one.at_ns)) {
                affected.count(kind, one.count);
            }
            whole.count(kind, one.count);
            // While an operation waits to start, the one before it shows that its client is affected.
            let Some(operation) = one.operation else { continue };
            let open = place(operation.invoke.ns)..last.min(place(until_ns) + 1);
            let key = number(&mut key_numbers, &operation.key);
            let client = in_workload(one.client).then(|| number(&mut client_numbers, one.client));
            for place in open.chain([last]) {
                seen[place].count(client, key, kind);
            }
        }
        for (affected, seen) in affected.iter_mut().chain([&mut whole]).zip(&seen) {
            [affected.clients_all, affected.clients] =
                [0, 1].map(|i| seen.clients[i].count_ones(..) as u64);
            [affected.keys_all, affected.keys] = [0, 1].map(|i| seen.keys[i].count_ones(..) as u64);
        }
        let slow_is = slow_is.unwrap_or_default();
        Self { slow_ns, slow_is, bins: affected, whole, outages: outages(run, slow_ns) }
    }

    /// The bin with the largest share of affected operations; the first one if several are equal.
    pub(crate) fn worst(&self) -> Option<(usize, &Affected)> {
        let some = self.bins.iter().enumerate().filter(|(_, affected)| affected.affected() > 0);
        some.rev().max_by_key(|(_, affected)| affected.share_per_mille())
    }
}

impl Affected {
    /// Affected operations: failed or slow.
    pub(crate) fn affected(&self) -> u64 {
        self.failed + self.slow
    }

    pub(crate) fn share_per_mille(&self) -> u64 {
        self.affected() * 1_000 / self.operations.max(1)
    }

    fn count(&mut self, kind: Kind, count: u64) {
        self.operations += count;
        match kind {
            Kind::Fine => {}
            Kind::Slow => self.slow += count,
            Kind::Failed => self.failed += count,
        }
    }
}

/// Numbers distinct things from 0, in the order in which they appear.
fn number<T: Eq + Hash>(numbers: &mut FxHashMap<T, usize>, thing: T) -> usize {
    let next = numbers.len();
    *numbers.entry(thing).or_insert(next)
}

impl Seen {
    fn count(&mut self, client: Option<usize>, key: usize, kind: Kind) {
        for set in 0..=usize::from(kind != Kind::Fine) {
            self.clients[set].extend(client);
            self.keys[set].grow_and_insert(key);
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Fine,
    Slow,
    Failed,
}

impl Kind {
    fn of(due: &Due<'_>, slow_ns: Option<u64>) -> Self {
        match due.is_served {
            true if slow_ns.is_some() && due.latency_ns > slow_ns => Self::Slow,
            true => Self::Fine,
            false => Self::Failed,
        }
    }
}

/// The latency threshold, and how it was chosen in words.
fn slow(run: &Run) -> Option<(u64, &'static str)> {
    let first = run.faults.iter().filter_map(|fault| fault.injected_ns).min().unwrap_or(u64::MAX);
    let before = quantile(run, first, 99).map(|ns| {
        (ns.saturating_mul(SLOW_FACTOR), "three times the 99th percentile before the first fault")
    });
    before.or_else(|| {
        let half_ns = quantile(run, u64::MAX, 50)?;
        let words = "ten times the median of the run, because too few operations ended before the first fault";
        Some((half_ns.saturating_mul(SLOW_FACTOR_OF_HALF), words))
    })
}

/// A percentile of the latency of operations that were served before a moment; `None` if there are too few.
fn quantile(run: &Run, before_ns: u64, percent: usize) -> Option<u64> {
    let ended = due(run).filter(|one| one.is_served && one.until_ns < before_ns);
    let mut took: Vec<u64> = ended.filter_map(|one| one.latency_ns).collect();
    let rank = took.len() * percent / 100;
    (took.len() >= USUAL_MIN).then(|| *took.select_nth_unstable(rank).1)
}
