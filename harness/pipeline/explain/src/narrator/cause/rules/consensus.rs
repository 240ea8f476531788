//! Rules for a replicated log whose nodes report their votes, entries and commits.

use std::collections::BTreeSet;

use wrack_history::{Fact, FactRecord, NodeIndex, TraceKind};
use wrack_plain_text::text::moment;

use super::{Explanation, explanation, leaders};
use crate::narrator::Role;
use crate::narrator::cause::context::{AnomalyContext, Sentence};

/// A vote or a commit that made the log unsafe.
pub fn unsafe_step(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let node = *context.anomaly.nodes.first().filter(|_| context.anomaly.code == "RAFT")?;
    forgotten_vote(context, node)
        .or_else(|| commit_of_old_term(context, node))
        .or_else(|| lost_commit(context))
}

/// Nodes disagree after a crash of one that had stored nothing.
pub fn amnesia(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let crash = context.stops(0..=context.at_ns).rfind(|stop| stop.is_crash())?;
    let timeline = context.timeline;
    if context.anomaly.code != "AGREE"
        || timeline.first(TraceKind::Synced, crash.node, 0..=crash.ns).is_some()
    {
        return None;
    }
    let boot_ns = timeline.first(TraceKind::Boot, crash.node, crash.ns..=context.at_ns)?;
    let name = context.name(crash.node);
    let summary = format!(
        "{name} had synced nothing to disk, so after its crash it rejoined without knowing what it had agreed to"
    );
    let restart = Sentence::at(boot_ns, format!("{name} restarted at {}", moment(boot_ns)));
    Some(Explanation::new(
        summary,
        [context.stopped(crash), restart.mistake(crash.node, "restarts without its state")],
    ))
}

fn forgotten_vote(context: &AnomalyContext<'_>, node: NodeIndex) -> Option<Explanation> {
    let mut votes =
        context.facts_of(node, 0..=context.at_ns).filter_map(|record| match record.fact {
            Fact::Voted { term, candidate } => Some((record.ns, term, candidate)),
            _ => None,
        });
    let (second_ns, term, second) = votes.next_back().filter(|(ns, ..)| *ns == context.at_ns)?;
    let (first_ns, _, first) =
        votes.find(|(_, of, candidate)| *of == term && *candidate != second)?;
    // A crash at the instant of the second vote comes after that vote.
    let crash = context.last_crash(node, first_ns..=second_ns.checked_sub(1)?)?;
    let [name, first, second] = [node, first, second].map(|node| context.name(node));
    let voted = |ns, candidate| {
        Sentence::at(ns, format!("{name} voted for {candidate} in term {term} at {}", moment(ns)))
    };
    let summary = format!(
        "{name} forgot its vote for {first} when it crashed, so it voted again in the same term"
    );
    let steps = [
        voted(first_ns, &first).state(node, format!("votes for {first} in term {term}")),
        crash,
        voted(second_ns, &second).mistake(node, format!("votes again, for {second}")),
    ];
    Some(Explanation::new(summary, steps))
}

/// A leader's commit, with the entry that it committed.
struct Commit<'a> {
    leader: Role<'a>,
    ns: u64,
    index: u64,
    entry: &'a FactRecord,
    entry_term: u64,
}

/// The last commit that a node made as leader, up to a time.
fn last_commit<'a>(
    context: &AnomalyContext<'a>,
    node: NodeIndex,
    until_ns: u64,
) -> Option<Commit<'a>> {
    context.facts_of(node, 0..=until_ns).rev().find_map(|record| {
        let Fact::Committed { index, .. } = record.fact else { return None };
        let leader = context.timeline.role(node, record.ns).filter(Role::is_exclusive)?;
        context.facts_of(node, 0..=record.ns).rev().find_map(|entry| match entry.fact {
            Fact::Appended { index: at, term, .. } if at == index => {
                Some(Commit { leader, ns: record.ns, index, entry, entry_term: term })
            }
            _ => None,
        })
    })
}

/// Whether a leader of a replicated log had not yet committed an entry of its own term.
pub fn lacks_own_commit(context: &AnomalyContext<'_>, leader: Role<'_>, ns: u64) -> bool {
    let mut facts = context.facts_of(leader.node, 0..=ns);
    facts.any(|record| matches!(record.fact, Fact::Appended { .. }))
        && last_commit(context, leader.node, ns)
            .is_none_or(|commit| commit.entry_term < leader.epoch)
}

fn commit_of_old_term(context: &AnomalyContext<'_>, node: NodeIndex) -> Option<Explanation> {
    let Commit { leader, ns, index, entry, entry_term } =
        last_commit(context, node, context.at_ns)?;
    if ns != context.at_ns || entry_term >= leader.epoch {
        return None;
    }
    let name = context.name(node);
    let term = leader.epoch;
    let summary = format!(
        "{name} treated an entry from an earlier term as committed, although another leader \
         can overwrite such an entry until one from the current term is committed"
    );
    let appended =
        format!("{name} appended entry {index} from term {entry_term} at {}", moment(entry.ns));
    let committed = format!("{name} committed that entry at {}, in term {term}", moment(ns));
    let steps = [
        Sentence::at(entry.ns, appended)
            .state(node, format!("appends entry {index} (term {entry_term})")),
        context.became(leader),
        Sentence::at(ns, committed).mistake(node, format!("commits entry {index} in term {term}")),
    ];
    Some(Explanation::new(summary, steps))
}

/// A new leader lacks an entry that an earlier leader committed.
fn lost_commit(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let &[new, old] = &context.anomaly.nodes[..] else { return None };
    let successor = context.timeline.takeovers(0..=context.at_ns).rfind(|role| role.node == new)?;
    let commit = last_commit(context, old, context.at_ns)?;
    let copies =
        context.facts(0..=commit.ns).iter().filter(|record| record.fact == commit.entry.fact);
    let holders = BTreeSet::from_iter(copies.map(|record| record.node));
    if holders.contains(&new) || successor.epoch <= commit.leader.epoch {
        return None;
    }
    let [old_name, new_name] = [old, new].map(|node| context.name(node));
    let index = commit.index;
    let words = format!(
        "{old_name} committed entry {index} at {}, when only {} had it",
        moment(commit.ns),
        context.names(holders.iter().copied())
    );
    let committed = Sentence::at(commit.ns, words);
    let elected = Some(context.became(successor));
    let (_, old_members) = members(context, old, commit.ns);
    if 2 * holders.len() <= old_members.len() {
        let share = format!("{} of {} nodes", holders.len(), old_members.len());
        let summary = format!(
            "{old_name} committed entry {index} when only {share} had it, without waiting for a majority"
        );
        let committed = committed.mistake(old, format!("commits entry {index} on {share}"));
        let absence = leaders::absence(context, commit.leader, successor.since_ns);
        return explanation(summary, [absence, Some(committed), elected]);
    }
    let (known_ns, new_members) = members(context, new, successor.since_ns);
    if new_members == old_members
        || 2 * new_members.difference(&holders).count() <= new_members.len()
    {
        return None;
    }
    let mut reign = context.facts_of(old, commit.leader.since_ns + 1..=commit.ns);
    let first_change = reign.find(|record| record.fact.is_named("members"));
    let hasty = first_change.filter(|change| lacks_own_commit(context, commit.leader, change.ns));
    let (changed_ns, old_members) =
        members(context, old, hasty.map_or(commit.ns, |change| change.ns));
    let summary = if hasty.is_some() {
        format!(
            "{old_name} changed the cluster's membership before it had committed an entry in its own term, \
             and its new majority did not overlap with the one that elected {new_name}"
        )
    } else {
        format!(
            "{old_name} and {new_name} used different cluster memberships, so their majorities did not overlap"
        )
    };
    let counted = |node, ns, members: BTreeSet<NodeIndex>| {
        let members = context.names(members);
        let words =
            format!("{} counted {members} as the members from {}", context.name(node), moment(ns));
        Some(Sentence::at(ns, words).state(node, format!("members: {members}")))
    };
    let committed = Some(committed.state(old, format!("commits entry {index}")));
    explanation(
        summary,
        [
            counted(old, changed_ns, old_members),
            committed,
            counted(new, known_ns, new_members),
            elected,
        ],
    )
}

/// Since when a node has counted which nodes as members. Unless it reports them, they are all nodes with a log.
fn members(context: &AnomalyContext<'_>, node: NodeIndex, ns: u64) -> (u64, BTreeSet<NodeIndex>) {
    let reported = context.facts_of(node, 0..=ns).rev().find_map(|record| {
        let Fact::Custom { name, value } = &record.fact else { return None };
        let members = value.as_list().filter(|_| name == "members")?.iter();
        Some((
            record.ns,
            members.filter_map(|member| NodeIndex::try_from(member.as_integer()?).ok()).collect(),
        ))
    });
    reported.unwrap_or_else(|| {
        let entries = context
            .timeline
            .facts
            .iter()
            .filter(|record| matches!(record.fact, Fact::Appended { .. }));
        (0, entries.map(|record| record.node).collect())
    })
}
