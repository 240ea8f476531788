//! Contradictions in a replicated log: it follows them back to the vote or the commit that allowed them.

use std::collections::BTreeSet;

use wrack_history::slice::Finding;
use wrack_history::{Fact, FactRecord, NodeIndex};

use super::conclusion::{Conclude, Conclusion};
use super::flow::{Flow, StepId, Trigger};
use super::tracer::Tracer;
use crate::narrator::Role;

pub(super) fn follow(
    tracer: &Tracer<'_>,
    record: &FactRecord,
    step: StepId,
    earlier: Option<(&FactRecord, StepId)>,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    if matches!(record.fact, Fact::Committed { .. })
        && let Some(conclusion) = unsafe_commit(tracer, step)
    {
        return Some(conclusion);
    }
    let (earlier, earlier_step) = earlier?;
    match (&record.fact, &earlier.fact) {
        (Fact::Role { .. }, Fact::Role { .. }) => {
            return [step, earlier_step].into_iter().find_map(|it| elected_by_too_few(tracer, it));
        }
        (Fact::Appended { index, .. }, Fact::Appended { .. }) => {
            return appended_to_other_log(tracer, step, earlier.node, *index);
        }
        _ => {}
    }
    let Fact::Committed { index, .. } = earlier.fact else { return None };
    let commit = first_commit(flow, index).unwrap_or(earlier_step);
    let mut steps = tracer.blank();
    if let Some(conclusion) = unsafe_commit(tracer, commit) {
        if let Some(successor) = flow.timeline.exclusive_role(record.node, record.ns) {
            steps.show_takeover(successor, flow[commit].node);
        }
        return Some(conclusion.showing(steps));
    }
    if !matches!(record.fact, Fact::Role { .. }) {
        return None;
    }
    let successor = flow.timeline.exclusive_role(record.node, record.ns)?;
    steps.show_takeover(successor, flow[commit].node);
    // A restart reports again what the log still has.
    let has_entry = |vote: StepId| {
        let facts = flow.facts_of(flow[vote].node, ..vote).rev().map(|(_, fact)| fact);
        let mut since_boot = facts.take_while(|fact| !matches!(fact, Fact::Booted { .. }));
        since_boot.any(|fact| matches!(fact, Fact::Appended { index: own, .. } if *own >= index))
    };
    let [old, new] = [commit, step].map(|step| members(flow, step));
    if old.1 != new.1 && first_vote(flow, step, successor, has_entry).is_none() {
        for (step, fact) in [old.0, new.0].into_iter().flatten() {
            steps.show_fact(step, fact);
        }
        let finding = Finding::DisjointMajorities { node: flow[commit].node, rival: record.node };
        return Some(finding.without_step().showing(steps));
    }
    Some(elected_behind(tracer, step, successor, has_entry).showing(steps))
}

/// A node took its role in this step, although no majority had reported a vote for it.
fn elected_by_too_few(tracer: &Tracer<'_>, elected: StepId) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (node, ns) = (flow[elected].node, flow[elected].ns);
    let role = flow.timeline.exclusive_role(node, ns)?;
    let vote = Fact::Voted { term: role.epoch, candidate: node };
    let facts = flow.timeline.facts.iter().take_while(|record| record.ns <= ns);
    if !facts.clone().any(|record| matches!(record.fact, Fact::Voted { .. })) {
        return None;
    }
    let voters = facts.filter(|record| record.fact == vote).map(|record| record.node);
    let votes = BTreeSet::from_iter(voters.chain([node])).len();
    let (_, members) = members(flow, elected);
    if 2 * votes > members.len() {
        return None;
    }
    let mut steps = tracer.blank();
    steps.show_arrival(flow.begun_by(elected), None);
    let finding = Finding::ElectedByTooFew {
        node,
        role: role.name.clone(),
        votes: votes as u32,
        members: members.len() as u32,
    };
    Some(finding.blaming(elected).showing(steps))
}

/// A follower reported in this step that its log differs from the `leader`'s log, just after it accepted the leader's message.
fn appended_to_other_log(
    tracer: &Tracer<'_>,
    step: StepId,
    leader: NodeIndex,
    index: u64,
) -> Option<Conclusion> {
    let flow = tracer.flow;
    let node = flow[step].node;
    let message = flow[step].message()?;
    // A leader that has restarted may have lost entries, and written others in their place.
    let role = flow.timeline.exclusive_role(leader, flow.sent_ns(message))?;
    let has_restarted =
        flow.first(Trigger::Boot, leader, flow.between(role.since_ns, flow[step].ns)).is_some();
    if flow[message].from != leader || node == leader || has_restarted {
        return None;
    }
    let mut steps = tracer.blank();
    steps.show_arrival(step, None);
    Some(Finding::LogsDiffer { node, leader, index }.blaming(step).showing(steps))
}

/// The first vote of another node for the winner of an election, among those that are wanted.
fn first_vote(
    flow: &Flow<'_>,
    elected: StepId,
    role: Role<'_>,
    is_wanted: impl Fn(StepId) -> bool,
) -> Option<StepId> {
    let vote = Fact::Voted { term: role.epoch, candidate: role.node };
    let votes = flow.timeline.facts.iter().filter(|it| it.fact == vote && it.node != role.node);
    votes.filter_map(|record| flow.step_of(record)).find(|step| *step < elected && is_wanted(*step))
}

/// A node won an election although it lacked what a majority had. A voter that had it should have refused.
pub(super) fn elected_behind(
    tracer: &Tracer<'_>,
    elected: StepId,
    role: Role<'_>,
    has_it: impl Fn(StepId) -> bool,
) -> Conclusion {
    let flow = tracer.flow;
    let finding = Finding::ElectedBehind { node: role.node, role: role.name.clone() };
    let Some(vote) = first_vote(flow, elected, role, has_it) else {
        return finding.unverified();
    };
    let (asked, _) = flow.prompted_by(vote).unzip();
    let mut steps = tracer.blank();
    if let Some(asked) = asked {
        steps.show_arrival(asked, None);
    }
    steps.show_fact(vote, &Fact::Voted { term: role.epoch, candidate: role.node });
    finding.blaming(asked.unwrap_or(vote)).showing(steps)
}

/// The step in which the first node considered the entry at this index committed.
fn first_commit(flow: &Flow<'_>, wanted: u64) -> Option<StepId> {
    let is_it = |record: &&FactRecord| matches!(record.fact, Fact::Committed { index, .. } if index >= wanted);
    flow.step_of(flow.timeline.facts.iter().find(is_it)?)
}

/// Checks the commit that a leader made in a step against the rules of Raft.
fn unsafe_commit(tracer: &Tracer<'_>, step: StepId) -> Option<Conclusion> {
    let flow = tracer.flow;
    let (node, ns) = (flow[step].node, flow[step].ns);
    let leader = flow.timeline.exclusive_role(node, ns)?;
    let (commit, index) = flow[step].facts.iter().find_map(|fact| {
        let Fact::Committed { index, .. } = fact else { return None };
        Some((*fact, *index))
    })?;
    let facts = flow.timeline.facts;
    let before = &facts[..facts.partition_point(|record| record.ns <= ns)];
    let (entry, term) = before.iter().rev().find_map(|record| match record.fact {
        Fact::Appended { index: at, term, .. } if at == index && record.node == node => {
            Some((record, term))
        }
        _ => None,
    })?;
    let holders =
        BTreeSet::from_iter(before.iter().filter(|it| it.fact == entry.fact).map(|it| it.node));
    let (_, members) = members(flow, step);
    let mut steps = tracer.blank();
    let finding = if 2 * holders.len() <= members.len() {
        Finding::CommittedAlone {
            node,
            index,
            holders: holders.len() as u32,
            members: members.len() as u32,
        }
    } else if term < leader.epoch {
        steps.show_record(&flow.timeline.role_record(leader));
        Finding::CommittedOldTerm { node, index }
    } else {
        return None;
    };
    steps.show_record(entry);
    steps.show_fact(step, commit);
    Some(finding.blaming(step).showing(steps))
}

/// The nodes that a node counted as members in a step, with its report. Without one, they are all nodes like it.
fn members<'a>(flow: &Flow<'a>, step: StepId) -> (Option<(StepId, &'a Fact)>, BTreeSet<NodeIndex>) {
    let node = flow[step].node;
    let reported = flow.facts_of(node, ..=step).rev().find_map(|(step, fact)| {
        let Fact::Custom { name, value } = fact else { return None };
        if name != "members" {
            return None;
        }
        let members = value.as_list()?.iter();
        let members = members.filter_map(|member| NodeIndex::try_from(member.as_integer()?).ok());
        Some((Some((step, fact)), members.collect()))
    });
    reported.unwrap_or_else(|| (None, flow.peers(node).collect()))
}
