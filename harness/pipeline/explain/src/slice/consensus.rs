//! Contradictions in a replicated log: it follows them back to the vote or the commit that allowed them.

use std::collections::BTreeSet;

use wrack_history::slice::Finding;
use wrack_history::{Fact, FactRecord, NodeIndex};

use super::flow::{Flow, StepId};
use super::tracer::{Conclude, Conclusion, Tracer};
use crate::narrator::Role;

pub(super) fn follow(
    tracer: &mut Tracer<'_>,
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
    let Fact::Committed { index, .. } = earlier.fact else { return None };
    let commit = first_commit(flow, index).unwrap_or(earlier_step);
    if let Some(conclusion) = unsafe_commit(tracer, commit) {
        if let Some(successor) = flow.timeline.exclusive_role(record.node, record.ns) {
            tracer.show_takeover(successor, flow[commit].node);
        }
        return Some(conclusion);
    }
    matches!(record.fact, Fact::Role { .. }).then_some(())?;
    let successor = flow.timeline.exclusive_role(record.node, record.ns)?;
    tracer.show_takeover(successor, flow[commit].node);
    let [old, new] = [commit, step].map(|step| members(flow, step));
    if old.1 != new.1 {
        for (step, fact) in [old.0, new.0].into_iter().flatten() {
            tracer.show_fact(step, fact);
        }
        let finding = Finding::DisjointMajorities { node: flow[commit].node, rival: record.node };
        return Some(finding.without_step());
    }
    let has_entry = |vote: StepId| {
        let mut facts = flow.facts_of(flow[vote].node, ..vote);
        facts.any(|(_, fact)| matches!(fact, Fact::Appended { index: own, .. } if *own >= index))
    };
    Some(elected_behind(tracer, step, successor, has_entry))
}

/// A node won an election although it lacked what a majority had. A voter that had it should have refused.
pub(super) fn elected_behind(
    tracer: &mut Tracer<'_>,
    elected: StepId,
    role: Role<'_>,
    has_it: impl Fn(StepId) -> bool,
) -> Conclusion {
    let flow = tracer.flow;
    let finding = Finding::ElectedBehind { node: role.node, role: role.name.clone() };
    let wanted = Fact::Voted { term: role.epoch, candidate: role.node };
    let votes = flow
        .timeline
        .facts
        .iter()
        .filter(|record| record.fact == wanted && record.node != role.node);
    let mut votes = votes.filter_map(|record| flow.step_of(record));
    let Some(vote) = votes.find(|step| *step < elected && has_it(*step)) else {
        return finding.unverified();
    };
    let (asked, _) = flow.prompted_by(vote).unzip();
    asked.iter().for_each(|asked| tracer.show_arrival(*asked, None));
    tracer.show_fact(vote, &wanted);
    finding.blaming(asked.unwrap_or(vote))
}

/// The step in which the first node considered the entry at this index committed.
fn first_commit(flow: &Flow<'_>, wanted: u64) -> Option<StepId> {
    let is_it = |record: &&FactRecord| matches!(record.fact, Fact::Committed { index, .. } if index >= wanted);
    flow.step_of(flow.timeline.facts.iter().find(is_it)?)
}

/// Checks the commit that a leader made in a step against the rules of Raft.
fn unsafe_commit(tracer: &mut Tracer<'_>, step: StepId) -> Option<Conclusion> {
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
    let finding = if 2 * holders.len() <= members.len() {
        Finding::CommittedAlone {
            node,
            index,
            holders: holders.len() as u32,
            members: members.len() as u32,
        }
    } else if term < leader.epoch {
        tracer.show_record(&flow.timeline.role_record(leader));
        Finding::CommittedOldTerm { node, index }
    } else {
        return None;
    };
    tracer.show_record(entry);
    tracer.show_fact(step, commit);
    Some(finding.blaming(step))
}

/// The nodes that a node counted as members in a step, with its report. Without one, they are all nodes like it.
fn members<'a>(flow: &Flow<'a>, step: StepId) -> (Option<(StepId, &'a Fact)>, BTreeSet<NodeIndex>) {
    let node = flow[step].node;
    let reported = flow.facts_of(node, ..=step).rev().find_map(|(step, fact)| {
        let Fact::Custom { name, value } = fact else { return None };
        let members = value.as_list().filter(|_| name == "members")?.iter();
        let members = members.filter_map(|member| NodeIndex::try_from(member.as_integer()?).ok());
        Some((Some((step, fact)), members.collect()))
    });
    let alike = (0..flow.timeline.servers()).filter(|other| flow.are_alike(*other, node));
    reported.unwrap_or_else(|| (None, alike.collect()))
}
