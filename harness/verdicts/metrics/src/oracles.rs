//! Compares every metric with a plain second computation from history and facts.
//!
//! The oracles follow the definitions in the catalogue, and share no code with metrics or checkers.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::answer::{DECLINED_ON_RETRY, TIMEOUT};
use wrack_history::duration::MILLISECOND;
use wrack_history::{
    Fact, FactRecord, MetricId, NodeIndex, Operation, Outcome, Run, SmolStr, Value,
};
use wrack_sim::client::ClientPlan;

/// The default `timeout` of clients.
const TIMEOUT_NS: u64 = 500 * MILLISECOND;
const DEADLINE_NS: u64 = 60 * MILLISECOND;

/// A run with all of its facts, and the quantile to compute, in millionths.
struct Oracle<'a> {
    run: &'a Run,
    facts: &'a [FactRecord],
    quantile: u32,
    /// The plans of the workload's clients.
    plans: &'a [ClientPlan],
}

/// The facts that match a pattern, each as a value.
macro_rules! facts {
    ($oracle:expr, $record:ident @ $pattern:pat => $value:expr) => {
        Vec::from_iter($oracle.facts.iter().filter_map(|$record| match &$record.fact {
            $pattern => Some($value),
            _ => None,
        }))
    };
}

mod progress;
mod reported;
mod runs;

fn share(part: usize, whole: usize) -> Option<u64> {
    (whole > 0).then(|| (part * 1_000_000 / whole) as u64)
}

fn per_hundred(part: u64, whole: usize) -> Option<u64> {
    (whole > 0).then(|| (100 * part).div_ceil(whole as u64))
}

fn changes(operation: &Operation) -> bool {
    match operation.function.as_str() {
        "txn" => operation
            .argument
            .as_list()
            .unwrap()
            .iter()
            .any(|one| one.as_list().unwrap()[0] != "r".into()),
        function => !["contains", "poll", "read"].contains(&function),
    }
}

fn is_refused(operation: &Operation) -> bool {
    operation.result == Value::Bool(false) || has_error(operation, DECLINED_ON_RETRY)
}

fn is_answered(operation: &Operation) -> bool {
    operation.is_ok() || is_refused(operation)
}

fn has_error(operation: &Operation, code: &str) -> bool {
    operation.error() == Some(code)
}

fn is_before(one: &Operation, other: &Operation) -> bool {
    one.is_ok() && one.complete.index < other.invoke.index
}

impl Oracle<'_> {
    /// The number that the metric must have; `None` if the run has no data for it.
    fn number(&self, metric: MetricId) -> Option<u64> {
        let all = &self.run.history.operations;
        let ok = || all.iter().filter(|one| one.is_ok());
        let reads = facts!(self, _one @ Fact::CacheRead { hit, .. } => *hit);
        let hits = reads.iter().filter(|hit| **hit).count();
        match metric {
            MetricId::Availability => self.served(|_| true, 0),
            MetricId::Backlog => self.backlog(),
            MetricId::PeakBacklog => self.peak_backlog(),
            MetricId::BacklogAge => {
                self.waited(self.queued().into_iter().map(|(_, ns, done)| (ns, done)))
            }
            MetricId::CacheHits => share(hits, reads.len()),
            MetricId::Conflicts => self.conflicts(),
            MetricId::Convergence => self.convergence(),
            MetricId::DbReads => per_hundred((reads.len() - hits) as u64, reads.len()),
            MetricId::DualBelief => self.time_with_leaders(|count| count > 1),
            MetricId::DuplicateEffects => self.duplicates(),
            MetricId::EventLag => self.waited(self.events()),
            MetricId::EventLagAsSeen => self.event_lag_as_seen(),
            MetricId::Latency => self.latency(),
            MetricId::ServiceTime => {
                let ok = self.planned().filter(|(.., one)| one.is_ok());
                self.at(ok.map(|(.., one)| one.complete.ns - one.invoke.ns))
            }
            MetricId::LeaderChurn => (self.terms().len() as u64).checked_sub(1),
            MetricId::Leaderless => self.time_with_leaders(|count| count == 0),
            MetricId::ReconcilerBacklog => self.reconciler_backlog(),
            MetricId::Reconciliation => self.reconciliation(),
            MetricId::ReplicaLag => self.replica_lag(),
            MetricId::ReplicaLagPositions => self.replica_lag_positions(),
            MetricId::RetryAmplification => {
                let attempts = |one: &Operation| {
                    one.details.as_ref().and_then(|one| one.attempts).unwrap_or(1)
                };
                let started =
                    || all.iter().filter(|one| one.invoke.ns <= self.run.phases.quiet_end_ns);
                per_hundred(started().map(attempts).sum::<u32>().into(), started().count())
            }
            MetricId::Siblings => self.siblings(),
            MetricId::SilentDrops => {
                self.is_causal().then(|| (self.lost(false).len() - self.lost(true).len()) as u64)
            }
            MetricId::StaleHits => share(self.stale_hits(), hits),
            MetricId::Staleness => self.staleness(),
            MetricId::WriteAmplification => {
                per_hundred(self.run.writes, ok().filter(|one| changes(one)).count())
                    .filter(|_| self.run.writes > 0)
            }
            MetricId::WriteSuccess => self.write_success(),
            MetricId::AuditCompleteness => self.audit_completeness(),
            MetricId::DeadLetters => {
                Some(self.dead_letters().len() as u64).filter(|count| *count > 0)
            }
            MetricId::ColdStarts | MetricId::FailedMigrations | MetricId::RegionConflicts => {
                self.incidents(metric)
            }
            MetricId::LostWrites => self.is_decided("LOST").then(|| self.lost_writes() as u64),
            MetricId::Orphans => self.orphans(),
            MetricId::Propagation => self.propagation(),
            MetricId::UnauthorisedAccess => self.unauthorised(),
            // Only running systems have it.
            MetricId::SettlingTime => None,
            other => panic!("the metric {other} has no oracle"),
        }
    }

    /// The smallest value that at least the quantile of all values do not exceed.
    fn at(&self, values: impl IntoIterator<Item = u64>) -> Option<u64> {
        let mut values = Vec::from_iter(values);
        values.sort_unstable();
        let is_enough = |count: usize| count * 1_000_000 >= values.len() * self.quantile as usize;
        (1..=values.len()).find(|count| is_enough(*count)).map(|count| values[count - 1])
    }

    /// The quantile of waits from a time to another, of which those without an end are the longest.
    fn waited(&self, waits: impl IntoIterator<Item = (u64, Option<u64>)>) -> Option<u64> {
        let waits = Vec::from_iter(waits);
        let ended =
            waits.iter().map(|(from, to)| to.map_or(u64::MAX, |to| to.saturating_sub(*from)));
        let least = waits.iter().map(|(from, to)| self.or_end(*to).saturating_sub(*from));
        self.at(ended).filter(|ns| *ns < u64::MAX).or(self.at(least))
    }

    /// Each planned operation after the first ok or the first fault: its plan, when it was due, and what became of it.
    fn planned(&self) -> impl Iterator<Item = (&ClientPlan, u64, &Operation)> {
        let ok = self.run.history.operations.iter().filter(|one| one.is_ok());
        let faults = self.run.faults.iter().filter_map(|fault| fault.injected_ns);
        let first_ns = ok.map(|one| one.complete.ns).min();
        let first_ns = first_ns.filter(|ns| ns * 5 <= self.run.phases.quiet_end_ns).unwrap_or(0);
        let from_ns = faults.chain([first_ns]).min();
        self.plans
            .iter()
            .flat_map(move |plan| {
                let mut started = self
                    .run
                    .history
                    .operations
                    .iter()
                    .filter(|one| one.client(self.run.clients) == plan.client);
                plan.operations
                    .iter()
                    .map(move |one| (plan, one.due_ns, started.next().expect("it starts")))
            })
            .filter(move |(_, due_ns, _)| Some(*due_ns) >= from_ns)
    }

    /// The share of the wanted operations that ended ok in time, less some that are lost.
    fn served(&self, wanted: impl Fn(&Operation) -> bool, lost: usize) -> Option<u64> {
        let (mut part, mut whole) = (0usize, 0);
        for (plan, due_ns, operation) in self.planned() {
            // Three attempts have pauses of 50 and 100 ms, each a fifth longer at most.
            let deadline_ns = due_ns
                + if plan.policy.attempts_max == 1 {
                    TIMEOUT_NS
                } else {
                    3 * TIMEOUT_NS + 180 * MILLISECOND
                };
            if wanted(operation) {
                whole += 1;
                part += usize::from(is_answered(operation) && operation.complete.ns <= deadline_ns);
            }
        }
        share(part.saturating_sub(lost), whole)
    }

    fn latency(&self) -> Option<u64> {
        let waits = self.planned().map(|(_, due_ns, one)| (one.complete.ns - due_ns, one));
        let waits = waits.filter(|(ns, one)| is_answered(one) || *ns >= 100 * MILLISECOND);
        let waits = Vec::from_iter(waits.map(|(ns, one)| (ns, !has_error(one, TIMEOUT))));
        let ended = waits.iter().map(|(ns, has_ended)| if *has_ended { *ns } else { u64::MAX });
        self.at(ended).filter(|ns| *ns < u64::MAX).or(self.at(waits.iter().map(|(ns, _)| *ns)))
    }

    fn or_end(&self, ns: Option<u64>) -> u64 {
        ns.unwrap_or(self.run.phases.end_ns)
    }

    fn promises(&self, code: &str) -> bool {
        self.run.judgements.iter().any(|judgement| judgement.code == code)
    }

    fn is_causal(&self) -> bool {
        self.run.scenario_source.contains("causal")
    }

    fn of_key<'a>(&'a self, key: &'a SmolStr) -> impl Iterator<Item = &'a Operation> {
        self.run.history.operations.iter().filter(move |one| one.key == *key)
    }

    fn final_reads(&self) -> impl Iterator<Item = &Operation> {
        let clients = &self.run.nodes[self.run.nodes.len() - self.run.clients as usize..];
        let is_final =
            |one: &&Operation| clients[one.client(self.run.clients) as usize].starts_with("final");
        self.run.history.operations.iter().filter(is_final).filter(|one| one.is_ok())
    }

    /// The acknowledged writes of registers and sets that a final read lacks.
    fn lost(&self, causally: bool) -> BTreeSet<u64> {
        let mut lost = BTreeSet::new();
        for read in self.final_reads() {
            let kept = self
                .of_key(&read.key)
                .find(|one| one.function == "write" && one.argument == read.result);
            let is_lost = |write: &&Operation| match (write.function.as_str(), kept) {
                ("add", _) => !read.result.as_list().unwrap_or_default().contains(&write.argument),
                ("write", Some(kept)) if causally => self.knew(write, kept),
                ("write", Some(kept)) => is_before(kept, write),
                ("write", None) => read.result.is_nil(),
                _ => false,
            };
            lost.extend(
                self.of_key(&read.key).filter(|one| one.is_ok()).filter(is_lost).map(|one| one.id),
            );
        }
        lost
    }

    /// Whether each replica that accepted the write had the other one before.
    fn knew(&self, write: &Operation, other: &Operation) -> bool {
        let all = facts!(self, one @ Fact::Delivered { updates, .. } => updates.iter().map(|update| (one.node, *update)));
        let all = Vec::from_iter(all.into_iter().flatten());
        let mut accepted = all.iter().filter(|(_, one)| one.operation == write.id);
        let first = |node, id| all.iter().position(|(at, one)| *at == node && one.operation == id);
        accepted.all(|(_, one)| {
            first(one.origin, other.id).is_some_and(|had| Some(had) < first(one.origin, write.id))
        })
    }

    fn lost_writes(&self) -> usize {
        // Each increment adds 1.
        let lacking = self.final_reads().map(|read| {
            let added =
                self.of_key(&read.key).filter(|one| one.function == "increment" && one.is_ok());
            added.count().saturating_sub(read.result.as_integer().unwrap_or(0) as usize)
        });
        self.lost(self.is_causal()).len() + lacking.sum::<usize>()
    }

    fn write_success(&self) -> Option<u64> {
        let is_write = |one: &Operation| changes(one) && !is_refused(one);
        self.served(is_write, if self.promises("LOST") { self.lost_writes() } else { 0 })
    }

    fn siblings(&self) -> Option<u64> {
        let is_register = self.run.history.operations.iter().any(|one| one.function == "write");
        let values =
            self.final_reads().filter_map(|read| Some(read.result.as_list()?.len() as u64));
        values.max().filter(|_| is_register && self.promises("CRDT"))
    }

    fn convergence(&self) -> Option<u64> {
        let all =
            facts!(self, one @ Fact::Delivered { updates, .. } => (one.node, one.ns, updates));
        let names = BTreeSet::from_iter(all.iter().flat_map(|(.., updates)| updates.iter()));
        let spread = names.into_iter().map(|name| {
            let first =
                |node| all.iter().find(|(at, _, updates)| *at == node && updates.contains(name));
            let times = Vec::from_iter(
                (0..self.run.nodes.len() as NodeIndex).filter_map(first).map(|one| one.1),
            );
            let is_everywhere = times.len() == self.run.nodes.len() - self.run.clients as usize;
            (*times.iter().min().unwrap(), times.iter().max().copied().filter(|_| is_everywhere))
        });
        self.waited(spread)
    }

    fn staleness(&self) -> Option<u64> {
        let effects = facts!(self, _one @ Fact::Effect { key, value, position, .. } => ((key, value), *position));
        let effects = BTreeMap::from_iter(effects);
        let version = |key, value| effects.get(&(key, value)).copied().unwrap_or(0);
        let writes = self
            .run
            .history
            .operations
            .iter()
            .filter(|one| one.is_ok() && matches!(one.function.as_str(), "write" | "add"));
        let times = writes.filter_map(|write| {
            let reads = Vec::from_iter(
                self.of_key(&write.key).filter(|one| one.is_ok() && one.function == "read"),
            );
            let last = reads.last().filter(|last| is_before(write, last))?;
            let older = reads.iter().rfind(|read| {
                let lacks = |add: &Operation| {
                    add.function == "add"
                        && is_before(add, read)
                        && add.complete.ns <= write.complete.ns
                        && !read.result.as_list().unwrap_or_default().contains(&add.argument)
                };
                match write.function.as_str() {
                    "add" => self.of_key(&write.key).any(lacks),
                    _ => version(&read.key, &read.result) < version(&write.key, &write.argument),
                }
            });
            let until_ns = older.map_or(0, |read| {
                if read.id == last.id { self.run.phases.end_ns } else { read.invoke.ns }
            });
            Some(until_ns.saturating_sub(write.complete.ns))
        });
        self.at(times).filter(|_| self.promises("STALE"))
    }

    fn stale_hits(&self) -> usize {
        let is_stale = |(place, record): &(usize, &FactRecord)| {
            let Fact::CacheRead { operation, hit: true } = record.fact else { return false };
            let read = self.run.history.operations.iter().find(|one| one.id == operation).unwrap();
            let before = Oracle { facts: &self.facts[..*place], ..*self };
            let effects = facts!(before, _one @ Fact::Effect { key, value, position, .. } => (key, position, value));
            let newest = effects.into_iter().filter(|(key, ..)| **key == read.key).max();
            read.outcome == Outcome::Ok
                && newest.is_some_and(|(.., value)| {
                    !read
                        .result
                        .as_list()
                        .unwrap_or(std::slice::from_ref(&read.result))
                        .contains(value)
                })
        };
        self.facts.iter().enumerate().filter(is_stale).count()
    }

    fn conflicts(&self) -> Option<u64> {
        let all = facts!(self, _one @ Fact::Compared { base, found, accepted, .. } => (base != found, *accepted));
        let conflicting = Vec::from_iter(all.into_iter().filter(|(is_old, _)| *is_old));
        share(conflicting.iter().filter(|(_, accepted)| !accepted).count(), conflicting.len())
    }

    fn duplicates(&self) -> Option<u64> {
        let effects = BTreeSet::from_iter(
            facts!(self, _one @ Fact::Effect { operation, position, .. } => (operation, position)),
        );
        let operations = BTreeSet::from_iter(effects.iter().map(|(operation, _)| operation));
        share(effects.len() - operations.len(), effects.len())
    }
}
