//! RAFT: the five properties of Figure 3 of the Raft paper, checked at every step.
//!
//! Valid: the entry that n1 committed in term 1 is in the log of n2 when it becomes leader of term 2.
//! ```text
//! n1  leader 1 ─ append a ─ commit a ─ ✗
//! n2  ───────────── append a ─────────── leader 2 ─ append b
//! ```
//! Invalid, because the leader of term 2 lacks an entry that was committed in term 1:
//! ```text
//! n1  leader 1 ─ append a ─ commit a ─ ✗
//! n2  ────────────────────────────────── leader 2 ─ append b
//! ```
//! Two more rules break earlier than the properties that they protect, so they are found in fewer
//! runs: no node removes a committed entry from its log, and a leader commits by counting only
//! entries of its own term. A node that has not noticed the term of the commit can still follow an
//! older leader and remove the entry, because the commit did not count its copy. A node can restore
//! the entry, or commit one of its term, in the same step, so both are judged when virtual time has
//! advanced.
//!
//! With the parameter `early`, two rules about possible harm are judged, too: no two nodes can be
//! elected by majorities that share no node, and no node is elected while another one answers reads
//! by its lease. Scenarios that expect the harm itself do not list these violations.
//!
//! # Recorded facts
//! Nodes record `Appended` once per entry, and `Truncated` when they truncate their log and after
//! each restart, with the length of the log that the disk returned. They record `Voted` when the
//! vote *counts*. A vote that a crash undoes before it was on disk and sent must not be recorded,
//! because a legal second vote would then look like a violation.
//!
//! Nodes record `Compacted` once their own snapshot replaces the beginning of their log. They
//! record `Installed` when the snapshot of another node does, and after a restart, before
//! `Truncated`, if their disk contained a snapshot. Snapshots of the same index must have the same
//! digest, because the same entries lead to the same state.
//!
//! If the members can change, each node records `members` with a list of node numbers when its
//! membership changes. If reads rely on leases, a leader records `leased` for each such read. Both
//! are custom facts.
//!
//! # Cost
//! One step per fact, O(1) amortised. The checker compares prefixes of logs by a chained digest at
//! one index, because equal chains mean equal prefixes (two different prefixes have the same chain
//! with probability 2^-64). Memory does not grow with the number of facts, but with the entries
//! after the oldest of the last snapshots of all nodes: 16 bytes per entry and node, and about 110 bytes
//! per entry.

mod conflict;
mod elections;
mod entries;
mod log;
mod members;
mod violation;
mod window;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::{Conflict, Fact, FactRecord, Judgement, NodeIndex, Settings, SmolStr};

use crate::support::tally::KeepFirst;
use crate::{Guarantee, Invariant, Judge};
use elections::{Elections, Leader};
use entries::{Entries, Known};
use log::{Chain, Entry, Log};
use members::Candidate;
use violation::{Property, Violation};
use window::Window;

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "RAFT",
        name: "Raft's five properties",
        doc: "The five properties that the Raft paper guarantees at all times (Figure 3), checked \
              on each fact that the nodes record:\n\n\
              Election safety: a term has at most one leader, and each node votes at most once per \
              term (§5.2).\n\
              Leader append-only: a leader never overwrites or deletes entries of its log (§5.3).\n\
              Log matching: if two logs contain an entry with the same index and term, they are \
              equal up to that entry (§5.3).\n\
              Leader completeness: an entry committed in a term is in the logs of the leaders of \
              all later terms (§5.4).\n\
              State machine safety: no two nodes apply different entries at the same index \
              (§5.4.3).\n\n\
              Two rules that protect them are checked as well: no node removes a committed entry from \
              its log, and a leader commits by counting replicas only entries of its own term \
              (§5.4.2).\n\n\
              These properties break long before a client observes an effect, so this check finds \
              violations in fewer runs than checks of client histories.\n\n\
              Source: Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm, \
              2014.",
        parameters: &[ParameterInfo::flag(
            "early",
            false,
            "Whether two more rules are judged, which can break without harm: majorities that could \
             elect a leader share a node, and no node is elected while another one answers reads by \
             its lease. The search without a scenario judges them.",
        )],
    },
    judge: Judge::Facts(|| Box::<Raft>::default()),
};

const ANOMALIES_OF_PROPERTY_MAX: usize = 3;

/// The state of the cluster, reconstructed from the facts.
#[derive(Default)]
struct Raft {
    nodes: Vec<Member>,
    elections: Elections,
    entries: Entries,
    committed: Window<Committed>,
    /// The first entry that any node applied at each index.
    applied: Window<Option<Digested>>,
    /// The digest and the fact of the first snapshot of each index.
    snapshots: BTreeMap<u64, (u64, FactRecord)>,
    /// The highest index that any node recorded as committed.
    highest_commit: u64,
    /// Violations of the current instant that the same step can still refute.
    tentative: Vec<Violation>,
    /// The first violations of each property.
    violations: Vec<Violation>,
    harmful_count: u64,
    /// The number of violations that can be without harm.
    early_count: u64,
    /// Whether violations that can be without harm count.
    early: bool,
    counts: Counts,
}

#[derive(Default)]
struct Member {
    log: Log,
    /// The highest term that it recorded with a role or an entry.
    term: u64,
    /// The term in which the node is leader.
    leads: Option<u64>,
    /// The node has restarted, and has not yet reported the length of its log.
    boots: bool,
    /// The last entry that the snapshot on its disk includes.
    recovered: Option<(u64, Entry)>,
    /// The node has recorded facts about its log.
    has_log: bool,
    /// The members of the cluster that it knows, if it recorded them.
    members: Option<Vec<NodeIndex>>,
    /// The fact that listed them.
    membership: Option<FactRecord>,
}

/// A committed entry, and the first node that knew of the commit.
#[derive(Clone, Copy)]
struct Committed {
    chain: Chain,
    node: NodeIndex,
    /// The term of that node.
    term: u64,
    /// The index up to which that node committed, and when.
    up_to: u64,
    ns: u64,
}

/// A digest on which all nodes must agree, and the first node that recorded it.
#[derive(Clone, Copy)]
struct Digested {
    digest: u64,
    node: NodeIndex,
    ns: u64,
}

#[derive(Default)]
struct Counts {
    appended: u64,
    committed: u64,
    applied: u64,
    snapshots: u64,
    votes: u64,
}

impl Invariant for Raft {
    fn observe(&mut self, record: &FactRecord) {
        let node = record.node;
        if self.tentative.first().is_some_and(|violation| violation.record.ns < record.ns) {
            self.confirm();
        }
        match &record.fact {
            Fact::Booted { .. } => {
                let member = self.member(node);
                member.leads = None;
                member.boots = true;
                member.recovered = None;
            }
            Fact::Crashed => self.member(node).leads = None,
            Fact::Role { role, epoch } => self.role(node, record, role == "leader", *epoch),
            Fact::Voted { term, candidate } => {
                self.counts.votes += 1;
                let violation = self.elections.vote(node, *term, *candidate, record.ns);
                self.report(violation, record);
            }
            Fact::Appended { index, term, digest } => {
                self.append(node, record, *index, (*term, *digest))
            }
            Fact::Truncated { from } => self.truncate(node, record, *from),
            Fact::Compacted { index, digest, .. } => self.compact(node, record, *index, *digest),
            Fact::Installed { index, term, digest } => {
                self.install(node, record, (*index, *term), *digest)
            }
            Fact::Committed { index, term } => self.commit(node, record, *index, *term),
            Fact::Applied { index, digest } => self.apply(node, record, *index, *digest),
            Fact::Custom { name, value } if name == "members" => {
                self.member(node).members = members::read(value);
                self.member(node).membership = Some(record.clone());
                let rival = self.rival(node);
                self.report(rival, record);
            }
            Fact::Custom { name, .. } if name == "leased" => {
                let outlived = self.outlived(node);
                self.report(outlived, record);
            }
            _ => (),
        }
    }

    fn configure(&mut self, settings: &Settings) {
        self.early = settings.flag("early").unwrap_or(false);
    }

    fn judgement(&mut self, nodes: &[SmolStr]) -> Judgement {
        self.confirm();
        let mut judgement = Judgement::new(GUARANTEE.info.code);
        judgement.examine("entries appended", self.counts.appended);
        judgement.examine("commits", self.counts.committed);
        judgement.examine("entries applied", self.counts.applied);
        judgement.examine("snapshots", self.counts.snapshots);
        judgement.examine("votes", self.counts.votes);
        judgement.examine("elections", self.elections.count());
        if self.elections.count() == 0 && self.counts.appended == 0 {
            judgement.doubt("no node recorded an election or an entry");
        }
        judgement
            .count_violations(self.harmful_count + if self.early { self.early_count } else { 0 });
        let counts = |one: &&Violation| self.early || !one.property.can_be_harmless();
        for violation in self.violations.iter().filter(counts) {
            let conflict = Conflict::new(&violation.record, violation.contradicted.as_ref());
            judgement.contradict_with(violation.anomaly(nodes), conflict);
        }
        judgement
    }
}

impl Raft {
    fn member(&mut self, node: NodeIndex) -> &mut Member {
        let place = usize::from(node);
        if self.nodes.len() <= place {
            self.nodes.resize_with(place + 1, Member::default);
        }
        &mut self.nodes[place]
    }

    #[inline]
    fn report(&mut self, found: Option<Property>, record: &FactRecord) {
        if let Some(property) = found {
            self.violate(self.violation(property, record));
        }
    }

    #[cold]
    fn violate(&mut self, violation: Violation) {
        if violation.property.can_be_harmless() {
            self.early_count += 1;
        } else {
            self.harmful_count += 1;
        }
        let same = |known: &&Violation| known.property.section() == violation.property.section();
        if self.violations.iter().filter(same).count() < ANOMALIES_OF_PROPERTY_MAX {
            self.violations.push(violation);
        }
    }

    /// Reports the tentative violations that still hold.
    #[cold]
    fn confirm(&mut self) {
        for violation in std::mem::take(&mut self.tentative) {
            let refuted = match violation.property {
                Property::CommittedRemoved { node, index, .. } => self.has(node, index),
                _ => false,
            };
            if !refuted {
                self.violate(violation);
            }
        }
    }

    /// Notes that a node is about to remove the entries from `from` on.
    fn remove(&mut self, node: NodeIndex, record: &FactRecord, from: u64) {
        let member = &self.nodes[usize::from(node)];
        let removed = member.log.entry(from).and_then(|entry| entry.chain);
        let Some((chain, committed)) = removed.zip(self.committed.get(from)) else { return };
        if chain == committed.chain && member.term >= committed.term {
            let committer = committed.node;
            let property = Property::CommittedRemoved { node, index: from, committer };
            self.tentative.push(self.violation(property, record));
        }
    }

    fn role(&mut self, node: NodeIndex, record: &FactRecord, leads: bool, term: u64) {
        let member = self.member(node);
        member.term = member.term.max(term);
        let led = std::mem::replace(&mut member.leads, leads.then_some(term));
        if !leads || led == Some(term) {
            return;
        }
        let log = &member.log;
        let (last_index, last_term) = (log.len(), log.entry(log.len()).map_or(0, |last| last.term));
        let rival =
            self.elections.elect(term, Leader { node, last_index, last_term, ns: record.ns });
        self.report(rival, record);
        let needed = self.elections.committed_before(term);
        let incomplete = needed.and_then(|(committed_in, index)| {
            let committed = self.committed.get(index)?;
            (!self.has(node, index)).then_some(Property::LeaderCompleteness {
                leader: node,
                term,
                index,
                committed_in,
                committer: committed.node,
            })
        });
        self.report(incomplete, record);
    }

    /// Another node that could be elected at the same time as this one.
    fn rival(&self, node: NodeIndex) -> Option<Property> {
        // A node without a fact about its log has an empty one. An entry of term 0 is unknown.
        let last = |node: NodeIndex| match self.nodes.get(usize::from(node)).map(|one| &one.log) {
            Some(log) if log.len() > 0 => {
                let term = log.entry(log.len()).map(|last| last.term).filter(|term| *term > 0);
                term.map(|term| (term, log.len()))
            }
            _ => Some((0, 0)),
        };
        let is_voter = |voter, candidate| {
            last(voter).zip(last(candidate)).is_some_and(|(ours, theirs)| ours <= theirs)
        };
        let candidate = |node: NodeIndex| {
            let members = self.nodes[usize::from(node)].members.as_deref()?;
            Some(Candidate { node, members })
        };
        let one = candidate(node)?;
        let others = (0..self.nodes.len() as NodeIndex).filter(|other| *other != node);
        let mut others = others.filter_map(candidate).filter(|other| other.members != one.members);
        let rival = others.find(|other| members::are_split(&one, other, is_voter))?;
        Some(Property::TwoMajorities { nodes: [node, rival.node] })
    }

    /// A later leader than this one, which relies on its lease.
    fn outlived(&self, node: NodeIndex) -> Option<Property> {
        let term = self.nodes[usize::from(node)].leads?;
        let (later, successor) = self.elections.leaders_after(term).next()?;
        let leaders = [node, successor.node];
        Some(Property::LeaseOutlived { leaders, terms: [term, later] })
    }

    /// Whether the log of a node, or its snapshot, contains the committed entry of an index.
    /// Returns true if this is unknown.
    fn has(&self, node: NodeIndex, index: u64) -> bool {
        let log = &self.nodes[usize::from(node)].log;
        let at = index.max(log.base());
        let chain = |entry: &Entry| entry.chain.zip(self.committed.get(at));
        log.entry(at).is_some_and(|entry| {
            chain(entry).is_none_or(|(chain, committed)| chain == committed.chain)
        })
    }

    fn append(
        &mut self,
        node: NodeIndex,
        record: &FactRecord,
        index: u64,
        (term, digest): (u64, u64),
    ) {
        self.counts.appended += 1;
        let member = self.member(node);
        let overwritten = member.log.entry(index).is_some();
        if overwritten {
            let led = member.leads;
            self.remove(node, record, index);
            self.member(node).log.truncate(index);
            let property = led.map(|term| Property::LeaderAppendOnly { node, term, index });
            self.report(property, record);
        }
        let member = &mut self.nodes[usize::from(node)];
        member.term = member.term.max(term);
        let log = &mut member.log;
        let known = self.entries.get(index, term).copied();
        let previous_term = log.entry(index.saturating_sub(1)).map_or(0, |entry| entry.term);
        let adopted = known.filter(|known| known.digest == digest).and_then(|known| known.chain);
        let chain = log.chain_after(index, term, digest).or(adopted);
        log.push(index, Entry { term, chain });
        match known {
            None => {
                let known = Known { digest, chain, previous_term, node, ns: record.ns };
                self.entries.insert(index, term, known);
            }
            Some(known) => {
                let differs = known.digest != digest
                    || matches!((known.chain, chain), (Some(a), Some(b)) if a != b);
                let property = Property::LogMatching {
                    nodes: [known.node, node],
                    index,
                    term,
                    entry_itself: known.digest != digest,
                };
                self.report(differs.then_some(property), record);
            }
        }
    }

    fn truncate(&mut self, node: NodeIndex, record: &FactRecord, from: u64) {
        let member = self.member(node);
        member.has_log = true;
        if std::mem::take(&mut member.boots) {
            member.log.restore(member.recovered.take(), from.saturating_sub(1));
            return;
        }
        let cuts = member.log.entry(from).is_some();
        let led = member.leads.filter(|_| cuts);
        self.remove(node, record, from);
        self.member(node).log.truncate(from);
        let property = led.map(|term| Property::LeaderAppendOnly { node, term, index: from });
        self.report(property, record);
    }

    fn commit(&mut self, node: NodeIndex, record: &FactRecord, index: u64, term: u64) {
        self.counts.committed += 1;
        let leads = self.member(node).leads == Some(term);
        let highest = self.highest_commit;
        self.highest_commit = highest.max(index);
        let log = &self.nodes[usize::from(node)].log;
        match log.entry(index).filter(|entry| leads && entry.chain.is_some()) {
            Some(entry) if entry.term == term => self.tentative.retain(|violation| {
                !matches!(violation.property, Property::OldTermCommitted { leader, .. } if leader == node)
            }),
            Some(entry) if index > highest => {
                let property =
                    Property::OldTermCommitted { leader: node, term, index, of_term: entry.term };
                self.tentative.push(self.violation(property, record));
            }
            _ => (),
        }
        while self.committed.next() <= index {
            let Some(chain) = log.entry(self.committed.next()).and_then(|entry| entry.chain) else {
                break;
            };
            self.committed.push(Committed { chain, node, term, up_to: index, ns: record.ns });
        }
        let known = self.committed.get(index).copied();
        let other = known.filter(|known| {
            let own = log.entry(index).and_then(|entry| entry.chain);
            own.is_some_and(|chain| chain != known.chain)
        });
        let property =
            other.map(|known| Property::CommittedTwice { nodes: [known.node, node], index });
        self.report(property, record);
        if known.is_some() && self.elections.commit(term, index) {
            self.check_later_leaders(record, index, term);
        }
    }

    /// A node replaces the beginning of its log by its own snapshot.
    fn compact(&mut self, node: NodeIndex, record: &FactRecord, index: u64, digest: u64) {
        self.member(node).log.compact(index);
        self.snapshot(node, record, index, digest);
        self.forget();
    }

    /// A node replaces its whole log by the snapshot of another node, or finds a snapshot on its
    /// disk after a restart.
    fn install(
        &mut self,
        node: NodeIndex,
        record: &FactRecord,
        (index, term): (u64, u64),
        digest: u64,
    ) {
        let chain = self.entries.get(index, term).and_then(|known| known.chain);
        let entry = Entry { term, chain };
        let member = self.member(node);
        member.has_log = true;
        if member.boots {
            member.recovered = Some((index, entry));
        } else {
            let led = member.leads;
            // The node may have replaced the entries after `index` by a later snapshot of its own.
            let from = member.log.base().max(index + 1);
            self.remove(node, record, from);
            self.member(node).log.install(index, entry);
            let property = led.map(|term| Property::LeaderAppendOnly { node, term, index });
            self.report(property, record);
        }
        self.snapshot(node, record, index, digest);
    }

    fn snapshot(&mut self, node: NodeIndex, record: &FactRecord, index: u64, digest: u64) {
        self.counts.snapshots += 1;
        let (first_digest, first) =
            self.snapshots.entry(index).or_insert_with(|| (digest, record.clone()));
        let differs = *first_digest != digest;
        let nodes = [first.node, node];
        let property = Property::StateMachineSafety { nodes, index, states: true };
        self.report(differs.then_some(property), record);
    }

    /// Removes the data that the snapshots of all nodes include, because no node needs them again.
    fn forget(&mut self) {
        let logs = self.nodes.iter().filter(|member| member.has_log);
        let oldest = logs.map(|member| member.log.base()).min().unwrap_or(0);
        self.entries.forget_before(oldest);
        self.committed.forget_before(oldest);
        self.applied.forget_before(oldest);
        self.snapshots = self.snapshots.split_off(&oldest);
    }

    /// Checks a commit that is recorded late: later leaders must have had the entry when elected.
    fn check_later_leaders(&mut self, record: &FactRecord, index: u64, term: u64) {
        let Some(committed) = self.committed.get(index).copied() else { return };
        let incomplete = self.elections.leaders_after(term).find_map(|(later, leader)| {
            let had = leader.last_index >= index
                && self
                    .chain_at(index, (leader.last_index, leader.last_term))
                    .is_none_or(|chain| chain == committed.chain);
            (!had).then_some(Property::LeaderCompleteness {
                leader: leader.node,
                term: later,
                index,
                committed_in: term,
                committer: committed.node,
            })
        });
        self.report(incomplete, record);
    }

    /// The chain at `index` of the log that ends with this entry, if it is known.
    fn chain_at(&self, index: u64, (mut at, mut term): (u64, u64)) -> Option<Chain> {
        while at > index {
            term = self.entries.get(at, term)?.previous_term;
            at -= 1;
        }
        self.entries.get(at, term)?.chain
    }

    fn apply(&mut self, node: NodeIndex, record: &FactRecord, index: u64, digest: u64) {
        self.counts.applied += 1;
        let seen = Digested { digest, node, ns: record.ns };
        while self.applied.next() <= index {
            self.applied.push(None);
        }
        let Some(first) = self.applied.get_mut(index) else { return };
        let first = *first.get_or_insert(seen);
        let nodes = [first.node, node];
        let property = Property::StateMachineSafety { nodes, index, states: false };
        self.report((first.digest != digest).then_some(property), record);
    }
}
