//! Which nodes considered themselves leader, and when, in true time.
//!
//! ```text
//! n1  leads ────────────✗ crash                    leaderless   ·····
//! n2              leads ──────── steps down        two leaders  ≈≈≈≈
//! n3                                    leads ──
//!                 ≈≈≈≈≈≈                ·····
//! ```
//! A node considers itself leader from the time at which it reports the role until it reports another one or crashes.
//! A node that is paused or isolated still considers itself leader. Times are true times: by their own clocks, two holders
//! of a lease never overlap, and this metric is meant to detect exactly that error.

use std::collections::BTreeMap;

use wrack_history::fact::is_exclusive;
use wrack_history::run::Phases;
use wrack_history::{Fact, FactRecord, NodeIndex};

use super::Observed;

/// The changes of leaders, from the first leader to the end of the quiet phase.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Leaders {
    /// When a node became leader.
    pub elected_ns: Vec<u64>,
    /// The spans of time without a leader.
    pub leaderless: Vec<(u64, u64)>,
    /// The spans with several leaders.
    pub dual: Vec<(u64, u64)>,
}

impl Leaders {
    /// Evaluates the facts of a run, which are in order of time.
    pub fn from_facts(facts: &[FactRecord], phases: Phases) -> Self {
        let mut leaders = Self::default();
        let mut claimants = BTreeMap::<NodeIndex, u64>::new();
        let mut since_ns = None;
        for record in facts {
            let leads = match &record.fact {
                Fact::Role { role, epoch } => is_exclusive(role).then_some(*epoch),
                Fact::Crashed | Fact::Booted { .. } => None,
                _ => continue,
            };
            let until_ns = record.ns.min(phases.quiet_end_ns);
            leaders.pass(&mut since_ns, until_ns, claimants.len());
            let before = match leads {
                Some(epoch) => claimants.insert(record.node, epoch),
                None => claimants.remove(&record.node),
            };
            if leads.is_some() && leads != before && record.ns <= phases.quiet_end_ns {
                leaders.elected_ns.push(record.ns);
                since_ns.get_or_insert(record.ns);
            }
        }
        leaders.pass(&mut since_ns, phases.quiet_end_ns, claimants.len());
        leaders
    }

    /// Adds the time until now, during which `claimants` nodes considered themselves leader.
    fn pass(&mut self, since_ns: &mut Option<u64>, now_ns: u64, claimants: usize) {
        let Some(since) = since_ns else { return };
        let passed = (*since, now_ns.max(*since));
        match claimants {
            0 => self.leaderless.push(passed),
            1 => {}
            _ => self.dual.push(passed),
        }
        *since = now_ns.max(*since);
    }

    /// The number of changes of the leader.
    pub fn churn(&self) -> Observed {
        self.observed(|leaders| Observed::Number(leaders.elected_ns.len() as u64 - 1))
    }

    /// The time during which no node considered itself leader.
    pub fn leaderless(&self) -> Observed {
        self.observed(|leaders| leaders.span(&leaders.leaderless))
    }

    /// The time during which two or more nodes considered themselves leader.
    pub(crate) fn dual_belief(&self) -> Observed {
        self.observed(|leaders| leaders.span(&leaders.dual))
    }

    fn span(&self, spans: &[(u64, u64)]) -> Observed {
        let ns = spans.iter().map(|(from_ns, to_ns)| to_ns - from_ns).sum();
        let noun = if self.elected_ns.len() == 1 { "leader" } else { "leaders" };
        Observed::Span { ns, beside: format!("{} {noun}", self.elected_ns.len()) }
    }

    fn observed(&self, of: impl Fn(&Self) -> Observed) -> Observed {
        if self.elected_ns.is_empty() {
            Observed::Nothing("no node reported a leader role")
        } else {
            of(self)
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::SECOND;
    use wrack_history::run::Phases;
    use wrack_history::{Fact, FactRecord, NodeIndex};

    use super::Leaders;

    fn role(role: &str, epoch: u64) -> Fact {
        Fact::Role { role: role.into(), epoch }
    }

    /// Facts at these seconds; the quiet phase ends at 10 s.
    fn leaders(facts: &[(u64, NodeIndex, Fact)]) -> Leaders {
        let record = |(seconds, node, fact): &(u64, NodeIndex, Fact)| FactRecord {
            ns: seconds * SECOND,
            node: *node,
            fact: fact.clone(),
        };
        let facts: Vec<FactRecord> = facts.iter().map(record).collect();
        let phases = Phases { heal_ns: 5 * SECOND, quiet_end_ns: 10 * SECOND, end_ns: 12 * SECOND };
        Leaders::from_facts(&facts, phases)
    }

    fn check(facts: &[(u64, NodeIndex, Fact)], churn: &str, leaderless: &str, dual: &str) {
        let leaders = leaders(facts);
        let shown = [leaders.churn(), leaders.leaderless(), leaders.dual_belief()];
        assert_eq!(shown.map(|one| one.to_string()), [churn, leaderless, dual]);
    }

    #[test]
    fn a_leader_ends_with_a_crash_and_not_with_isolation() {
        let facts = [
            (1, 0, role("leader", 1)),
            (3, 1, role("leader", 2)),
            (4, 0, Fact::Crashed),
            (6, 1, role("follower", 2)),
            (7, 2, role("candidate", 3)),
            (8, 2, role("leader", 3)),
        ];
        check(&facts, "2", "2s (3 leaders)", "1s (3 leaders)");
    }

    #[test]
    fn only_a_new_epoch_of_the_same_leader_counts_as_a_change() {
        let facts = [(1, 0, role("owner", 1)), (2, 0, role("owner", 1)), (3, 0, role("owner", 2))];
        check(&facts, "1", "0s (2 leaders)", "0s (2 leaders)");
    }

    #[test]
    fn time_counts_from_the_first_leader_to_the_end_of_the_quiet_phase() {
        let facts = [(4, 0, role("leader", 1)), (9, 0, Fact::Crashed), (11, 1, role("leader", 2))];
        check(&facts, "0", "1s (1 leader)", "0s (1 leader)");
    }

    #[test]
    fn without_roles_nothing_is_observed() {
        let none = "no node reported a leader role";
        check(&[(1, 0, role("relay", 0))], none, none, none);
    }
}
