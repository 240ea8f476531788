//! Mechanisms of quorums, elections and failovers.

use wrack_checkers::Code;
use wrack_history::mechanism::{Absence, Mechanism};
use wrack_history::waterfall::WaitKind;
use wrack_history::{Fact, NodeIndex};

use super::Miss;
use crate::picture::extents;
use crate::picture::objectives::harm::Period;
use crate::picture::objectives::reach::Reach;

/// Fewer changes of the leader are an ordinary failover and its reversal.
const CHURN_MIN: usize = 3;

impl Miss<'_> {
    /// A time without a quorum, followed by the voters that were down throughout if they alone explain it.
    pub(super) fn no_quorum(&self, reach: &Reach) -> Option<Vec<Mechanism>> {
        let voters = reach.voters.len();
        let connected = |ns| reach.voters.iter().map(|voter| reach.votes(*voter, ns)).max();
        let is_minority = |ns| connected(ns).is_some_and(|count| 2 * count <= voters);
        let span = self.harm.main_span(reach.spans(is_minority))?;
        let length_ns = span.length_ns();
        let connected = reach.changes_in(span).filter_map(connected).max()? as u32;
        let mut found = vec![Mechanism::NoQuorum { connected, voters: voters as u32, length_ns }];
        let absence = Absence::Down;
        let is_down = |voter: &NodeIndex| {
            reach.changes_in(span).all(|ns| reach.stop(*voter, ns) == Some(absence))
        };
        let nodes = Vec::from_iter(reach.voters.iter().copied().filter(is_down));
        if nodes.len() >= 2 && 2 * nodes.len() >= voters {
            found.push(Mechanism::Unavailable { nodes, absence, length_ns, is_total: false });
        }
        Some(found)
    }

    /// The node at which requests were stuck stayed in charge, although another node had a role as well.
    pub(super) fn no_failover(&self, node: NodeIndex) -> Option<Mechanism> {
        let term = self.reach.terms.iter().rfind(|term| term.node == node)?;
        let span = self.harm.span()?;
        let is_unchanged = self
            .reach
            .terms
            .iter()
            .all(|other| other.span == term.span || !other.span.overlaps(span));
        let has_standby = self.facts.iter().any(|record| {
            matches!(record.fact, Fact::Role { .. })
                && record.node != node
                && self.reach.group().contains(&record.node)
                && self.reach.stop(record.node, span.from_ns.midpoint(span.to_ns)).is_none()
        });
        let is_in_charge = term.span.from_ns <= span.from_ns && span.to_ns <= term.span.to_ns;
        (is_in_charge && is_unchanged && has_standby)
            .then(|| Mechanism::NoFailover { role: term.role.clone(), node })
    }

    pub(super) fn no_leader(&self) -> Option<Mechanism> {
        self.main_gap(|gap| self.proven_part(gap))
    }

    /// The changes waited for a consumer of an architecture that did not have its lease yet.
    pub(super) fn no_consumer(&self) -> Option<Mechanism> {
        let wait = self.suspects().next().filter(|wait| wait.kind == WaitKind::Held)?;
        let architecture = self.case.scenario.architecture.as_ref()?;
        architecture.part(architecture.part_of(wait.node)?).service()?.lease.as_ref()?;
        self.main_gap(|gap| gap)
    }

    /// The time without a leader in whose proven part most of the harm was done.
    fn main_gap(&self, proven_part: impl Fn(Period) -> Period) -> Option<Mechanism> {
        let gaps = self.reach.leaderless();
        let proven = self.harm.main_span(gaps.iter().map(|gap| proven_part(*gap)))?;
        let gap = *gaps.iter().find(|gap| gap.from_ns == proven.from_ns)?;
        let former = self.reach.leader(gap.from_ns - 1)?;
        let successor = self.reach.leader(gap.to_ns);
        let is_new_term = successor.is_some_and(|term| term.span.from_ns == gap.to_ns);
        Some(Mechanism::NoLeader {
            role: former.role.clone(),
            length_ns: proven.length_ns(),
            former: former.node,
            absence: self.reach.obstacle(former.node, gap.from_ns),
            successor: successor.map(|term| term.node),
            was_elected: is_new_term && !self.reach.voters.is_empty(),
            timer: is_new_term.then(|| self.failover_timer(gap)).flatten(),
        })
    }

    /// A gap ends when a write succeeds. Wrack learns the roles of real programs late, and an isolated leader may go on serving.
    fn proven_part(&self, gap: Period) -> Period {
        let operations = self.run.history.operations.iter();
        let served =
            operations.filter(|operation| operation.is_ok() && gap.contains(operation.invoke.ns));
        let writes = served.filter(|operation| !self.run.functions.only_reads(operation));
        Period { to_ns: writes.map(|write| write.complete.ns).fold(gap.to_ns, u64::min), ..gap }
    }

    pub(super) fn churn(&self) -> Option<Mechanism> {
        let span = self.harm.span()?;
        let later = self.reach.terms.iter().skip(1);
        let terms = Vec::from_iter(
            later.filter(|term| (span.from_ns..=span.to_ns).contains(&term.span.from_ns)),
        );
        if terms.len() < CHURN_MIN {
            return None;
        }
        let elections =
            Period { from_ns: terms[0].span.from_ns, to_ns: terms.last()?.span.from_ns };
        self.harm.is_mostly_in(elections).then(|| Mechanism::LeaderChurn {
            role: terms[0].role.clone(),
            changes: terms.len() as u64,
            length_ns: elections.length_ns(),
        })
    }

    pub(super) fn two_leaders(&self) -> Option<Mechanism> {
        let terms_at = |ns| self.reach.terms.iter().filter(move |term| term.span.contains(ns));
        let span = self.harm.main_span(self.reach.spans(|ns| terms_at(ns).count() > 1))?;
        let former = terms_at(span.from_ns).next()?;
        Some(Mechanism::TwoLeaders {
            role: former.role.clone(),
            former: former.node,
            successor: terms_at(span.from_ns).next_back()?.node,
            length_ns: former.span.to_ns.min(span.to_ns) - span.from_ns,
        })
    }

    /// A leader acknowledged a lost write, and the next leader never applied it.
    pub(super) fn lossy_failover(&self) -> Option<Mechanism> {
        let extents = extents::count(self.run, self.case, self.facts);
        let lost = extents.iter().find(|extent| extent.code == Code::Lost)?;
        let write = self.run.history.operation(lost.marks.get(lost.marks.len() / 2)?.operation?)?;
        let effects = self.facts.iter().filter(
            |record| matches!(record.fact, Fact::Effect { operation, .. } if operation == write.id),
        );
        let effects = Vec::from_iter(effects);
        let first = effects.first()?;
        let terms = self.reach.terms.iter();
        let mut terms =
            terms.skip_while(|term| term.node != first.node || !term.span.contains(first.ns));
        let former = terms.next()?;
        let successor = terms.next()?.node;
        let is_missing = effects.iter().all(|effect| effect.node != successor);
        is_missing.then(|| Mechanism::LossyFailover {
            role: former.role.clone(),
            former: former.node,
            successor,
        })
    }
}
