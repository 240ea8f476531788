//! The oracles of the metrics of resources, audit trails, access, incidents and propagation.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::duration::MILLISECOND;
use wrack_history::fact::Reported;
use wrack_history::{Fact, MetricId, Operation, Outcome, Verdict};

use super::{Oracle, is_before, share};

/// The bound of ORPH and AUTHZ in the runs.
const BOUND_NS: u64 = 100 * MILLISECOND;

impl Oracle<'_> {
    pub fn is_decided(&self, code: &str) -> bool {
        self.run.judgements.iter().any(|one| one.code == code && one.verdict != Verdict::Unknown)
    }

    fn reports(&self) -> impl Iterator<Item = (u64, Reported)> {
        self.facts.iter().filter_map(|one| match &one.fact {
            Fact::Reported(report) => Some((one.ns, report.clone())),
            _ => None,
        })
    }

    pub fn dead_letters(&self) -> BTreeSet<u64> {
        let operations = self.reports().filter_map(|(_, report)| match report {
            Reported::DeadLettered(operation) => Some(operation),
            _ => None,
        });
        operations.collect()
    }

    pub fn incidents(&self, metric: MetricId) -> Option<u64> {
        let is_one = |(_, report): &(u64, Reported)| matches!(report, Reported::Counted(one) if one.metric() == metric.name());
        let is_declared = matches!(
            (self.run.design.as_str(), metric),
            ("serverless", MetricId::ColdStarts)
                | ("schema-migration", MetricId::FailedMigrations)
                | ("regions", MetricId::RegionConflicts)
        );
        Some(self.reports().filter(is_one).count() as u64).filter(|count| *count > 0 || is_declared)
    }

    pub(crate) fn audit_completeness(&self) -> Option<u64> {
        let effects = self.facts.iter().filter(|one| matches!(one.fact, Fact::Effect { .. }));
        let effects: BTreeSet<_> = effects.filter_map(|one| one.fact.operation()).collect();
        let is_kept = |wanted: &&u64| {
            let is_purged = |entry| {
                self.reports()
                    .any(|(_, one)| matches!(one, Reported::Purged(last) if last >= entry))
            };
            self.reports().any(|(_, one)| matches!(one, Reported::Audited { operation, entry } if operation == **wanted && !is_purged(entry)))
        };
        share(effects.iter().filter(is_kept).count(), effects.len())
            .filter(|_| self.is_decided("AUD"))
    }

    /// It looks at each millisecond after the heal, and counts for how many in a row a resource had no owner.
    pub fn orphans(&self) -> Option<u64> {
        let mut since = BTreeMap::new();
        let mut orphans = BTreeSet::new();
        let (heal_ns, end_ns) = (self.run.phases.heal_ns, self.run.phases.end_ns);
        let changes = self.reports().flat_map(|(ns, _)| [ns.saturating_sub(1), ns]);
        for &now_ns in BTreeSet::from_iter(changes.chain([heal_ns, end_ns])).range(heal_ns..) {
            let (mut alive, mut released) = (Vec::new(), BTreeSet::new());
            for (_, report) in self.reports().take_while(|(ns, _)| *ns <= now_ns) {
                match report {
                    Reported::Created { resource, owner, .. } => alive.push((resource, owner)),
                    Reported::Destroyed(gone) => alive.retain(|(resource, _)| *resource != gone),
                    Reported::Released(owner) => _ = released.insert(owner),
                    _ => {}
                }
            }
            for (place, (resource, owner)) in alive.iter().enumerate() {
                let is_released = released.contains(owner);
                if is_released || alive[..place].iter().any(|(_, other)| other == owner) {
                    let spell = (resource.clone(), is_released);
                    let from_ns = *since.entry(spell.clone()).or_insert(now_ns);
                    orphans.extend((now_ns - from_ns > BOUND_NS).then_some(spell));
                }
            }
        }
        self.is_decided("ORPH").then_some(orphans.len() as u64)
    }

    pub fn unauthorised(&self) -> Option<u64> {
        let all = &self.run.history.operations;
        let is_unauthorised = |access: &&Operation| {
            let of = |function| {
                all.iter().filter(move |one| {
                    one.function == function
                        && (&one.key, &one.argument) == (&access.key, &access.argument)
                })
            };
            let mut revocations = of("remove")
                .filter(|one| one.is_ok() && one.complete.ns + BOUND_NS < access.invoke.ns);
            let is_idle = |grant: &Operation, revocation| {
                grant.outcome == Outcome::Fail
                    || is_before(grant, revocation)
                    || is_before(access, grant)
            };
            revocations.any(|revocation| of("add").all(|grant| is_idle(grant, revocation)))
        };
        let allowed =
            all.iter().filter(|one| one.function == "contains" && one.result == true.into());
        self.is_decided("AUTHZ").then(|| allowed.filter(is_unauthorised).count() as u64)
    }

    pub fn propagation(&self) -> Option<u64> {
        let progress = self.facts.iter().filter_map(|one| match one.fact {
            Fact::Replicated { position } | Fact::Derived { offset: position, .. } => {
                Some((one.node, position, one.ns))
            }
            _ => None,
        });
        let followers: BTreeSet<_> = progress.clone().map(|(node, ..)| node).collect();
        let mut changes = BTreeSet::new();
        let time = |(position, ns): (u64, u64)| {
            let reached =
                |node| progress.clone().find(|(other, had, _)| *other == node && *had >= position);
            let last_ns = followers
                .iter()
                .map(|node| self.or_end(reached(*node).map(|(.., ns)| ns)))
                .max()?;
            Some(last_ns.saturating_sub(ns))
        };
        let firsts = self.facts.iter().filter_map(|one| match one.fact {
            Fact::Effect { position, .. } => changes.insert(position).then_some((position, one.ns)),
            _ => None,
        });
        self.at(firsts.filter_map(time))
    }
}
