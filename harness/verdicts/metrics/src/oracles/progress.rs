//! The oracles of the metrics of leaders, queues and copies, which come from facts alone.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::{Fact, NodeIndex};

use super::{DEADLINE_NS, Oracle, share};

impl Oracle<'_> {
    /// From when until when a node considered itself leader, for each of its terms.
    pub(super) fn terms(&self) -> Vec<(u64, u64)> {
        let end_ns = self.run.phases.quiet_end_ns;
        let mut terms = Vec::new();
        for node in 0..self.run.nodes.len() as NodeIndex {
            let own = self.facts.iter().filter(|one| one.node == node && one.ns <= end_ns);
            let mut beliefs = Vec::from_iter(own.filter_map(|one| {
                match &one.fact {
                    Fact::Role { role, epoch } => Some((
                        one.ns,
                        ["holder", "leader", "operator", "owner"]
                            .contains(&role.as_str())
                            .then_some(*epoch),
                    )),
                    Fact::Crashed | Fact::Booted { .. } => Some((one.ns, None)),
                    _ => None,
                }
            }));
            beliefs.dedup_by_key(|(_, epoch)| *epoch);
            beliefs.push((end_ns, None));
            terms.extend(
                beliefs
                    .windows(2)
                    .filter(|pair| pair[0].1.is_some())
                    .map(|pair| (pair[0].0, pair[1].0)),
            );
        }
        terms
    }

    pub(super) fn time_with_leaders(&self, counts: fn(usize) -> bool) -> Option<u64> {
        let terms = self.terms();
        let times =
            terms.iter().flat_map(|(from, to)| [*from, *to]).chain([self.run.phases.quiet_end_ns]);
        let times = Vec::from_iter(BTreeSet::from_iter(times));
        let leaders =
            |ns: u64| terms.iter().filter(|(from, to)| (*from..*to).contains(&ns)).count();
        let spans = times.windows(2).filter(|span| counts(leaders(span[0])));
        (!terms.is_empty()).then(|| spans.map(|span| span[1] - span[0]).sum())
    }

    /// Each event of a queue: its operation, when it was queued, and when it was taken and applied.
    pub(super) fn queued(&self) -> Vec<(u64, u64, Option<u64>)> {
        let queued =
            facts!(self, one @ Fact::Queued { queue, operation } => ((queue, *operation), one.ns));
        let taken =
            facts!(self, one @ Fact::Taken { queue, operation } => ((queue, *operation), one.ns));
        let taken = BTreeMap::from_iter(taken.into_iter().rev());
        let first = BTreeMap::from_iter(queued.into_iter().rev());
        let has_consumers = first.keys().any(|(_, operation)| self.applied(*operation).is_some());
        let dead = self.dead_letters();
        let done = |event: &(_, u64)| match taken.get(event) {
            Some(ns) if dead.contains(&event.1) && self.applied(event.1).is_none() => Some(*ns),
            Some(ns) if has_consumers => self.applied(event.1).map(|applied| applied.max(*ns)),
            taken => taken.copied(),
        };
        first.iter().map(|(event, ns)| (event.1, *ns, done(event))).collect()
    }

    /// When a queued operation first took effect at another node.
    fn applied(&self, id: u64) -> Option<u64> {
        let mut own = self.facts.iter().filter(|one| one.fact.operation() == Some(id));
        let queued = own.find(|one| matches!(one.fact, Fact::Queued { .. }))?;
        own.find(|one| matches!(one.fact, Fact::Effect { .. }) && one.node != queued.node)
            .map(|one| one.ns)
    }

    pub(super) fn backlog(&self) -> Option<u64> {
        let events = self.queued();
        let left = events.iter().filter(|(_, ns, done)| {
            let end_ns = self.run.phases.quiet_end_ns;
            *ns <= end_ns && done.is_none_or(|at| at > end_ns.max(ns + 1_000_000_000))
        });
        (!events.is_empty()).then(|| left.count() as u64)
    }

    pub(super) fn peak_backlog(&self) -> Option<u64> {
        let events = self.queued();
        let waiting = |now| {
            events.iter().filter(move |(_, ns, done)| *ns <= now && done.is_none_or(|at| at > now))
        };
        events.iter().map(|(_, ns, _)| waiting(*ns).count() as u64).max()
    }

    /// When each position of the base first took effect.
    fn base(&self) -> BTreeMap<u64, u64> {
        facts!(self, one @ Fact::Effect { position, .. } => (*position, one.ns))
            .into_iter()
            .rev()
            .collect()
    }

    /// For each copy, and each change of the base in order: when it was made, and when it was applied.
    fn copies(&self) -> Vec<Vec<(u64, Option<u64>)>> {
        self.arrivals(
            &facts!(self, one @ Fact::Derived { offset, .. } => (one.node, *offset, one.ns)),
        )
    }

    /// The waits of read replicas.
    fn replicas(&self) -> Vec<Vec<(u64, Option<u64>)>> {
        self.arrivals(
            &facts!(self, one @ Fact::Replicated { position } => (one.node, *position, one.ns)),
        )
    }

    fn arrivals(&self, reports: &[(NodeIndex, u64, u64)]) -> Vec<Vec<(u64, Option<u64>)>> {
        let (base, nodes) =
            (self.base(), BTreeSet::from_iter(reports.iter().map(|(node, ..)| *node)));
        let applied = |node, position| {
            reports.iter().find(|one| one.0 == node && one.1 >= position).map(|one| one.2)
        };
        let of_node =
            |node| base.iter().map(|(position, ns)| (*ns, applied(node, *position))).collect();
        nodes.into_iter().map(of_node).collect()
    }

    pub(super) fn event_lag_as_seen(&self) -> Option<u64> {
        let mut all = facts!(self, _one @ Fact::Processed { lag_ns, .. } => (0, Some((*lag_ns).max(0) as u64)));
        all.first()?;
        all.extend(self.events().into_iter().filter(|(_, at)| at.is_none()));
        self.waited(all)
    }

    /// When each event began, and when it arrived.
    pub(super) fn events(&self) -> Vec<(u64, Option<u64>)> {
        let copies = self.copies().concat();
        if !copies.is_empty() {
            return copies;
        }
        let events = self.queued();
        let has_consumers = events.iter().any(|(id, ..)| self.applied(*id).is_some());
        Vec::from_iter(
            events.iter().map(|(id, ns, taken)| {
                (*ns, if has_consumers { self.applied(*id) } else { *taken })
            }),
        )
    }

    pub(super) fn reconciliation(&self) -> Option<u64> {
        let mut events = self.copies().concat();
        if events.is_empty() {
            events.extend(self.queued().into_iter().map(|(_, ns, taken)| (ns, taken)));
        }
        events.retain(|(ns, _)| ns + DEADLINE_NS <= self.run.phases.end_ns);
        share(
            events
                .iter()
                .filter(|(ns, done)| done.is_some_and(|at| at <= ns + DEADLINE_NS))
                .count(),
            events.len(),
        )
    }

    pub(super) fn reconciler_backlog(&self) -> Option<u64> {
        let (end_ns, changes) = (self.run.phases.quiet_end_ns, self.copies().concat());
        let pending =
            changes.iter().filter(|(ns, at)| *ns <= end_ns && at.is_none_or(|at| at > end_ns));
        (!changes.is_empty()).then(|| pending.count() as u64)
    }

    /// At each change and for each of these copies: its time, and the times of the earlier changes that it lacks.
    fn lacking(copies: &[Vec<(u64, Option<u64>)>]) -> Vec<(u64, Vec<u64>)> {
        let at_change = |changes: &[(u64, Option<u64>)], place: usize| {
            let now_ns = changes[place].0;
            let lacking = changes[..place].iter().filter(|(_, at)| at.is_none_or(|at| at > now_ns));
            (now_ns, lacking.map(|(ns, _)| *ns).collect())
        };
        copies
            .iter()
            .flat_map(|changes| (0..changes.len()).map(move |place| at_change(changes, place)))
            .collect()
    }

    pub(super) fn replica_lag(&self) -> Option<u64> {
        let copies = self.copies();
        let samples = Self::lacking(&copies).into_iter().zip(copies.concat());
        let ages = samples.map(|((ns, lacking), (_, arrived))| match arrived {
            Some(_) => (lacking.first().copied().unwrap_or(ns), Some(ns)),
            None => (ns, None),
        });
        self.waited(ages).or(self.waited(self.replicas().concat()))
    }

    pub(super) fn replica_lag_positions(&self) -> Option<u64> {
        let of = |copies: Vec<_>| {
            self.at(Self::lacking(&copies).into_iter().map(|(_, lacking)| lacking.len() as u64))
        };
        of(self.copies()).or(of(self.replicas()))
    }
}
