//! Why a read of a running system missed an acknowledged change.

use wrack_history::fault_detail::{FaultDetail, PartitionSides};
use wrack_history::{FaultKind, Operation};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};

use super::super::Explanation;
use super::super::members::FaultHit;
use super::split;
use crate::narrator::Role;
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::observed::Answer;
use crate::narrator::step::is_active;

/// The two operations, and the members that served them.
pub struct MissedChange<'a> {
    pub change: &'a Operation,
    pub read: &'a Operation,
    pub(super) writer: Answer,
    pub(super) reader: Answer,
}

impl<'a> MissedChange<'a> {
    pub fn find(context: &'a AnomalyContext<'_>) -> Option<Self> {
        if context.is_outage() {
            return None;
        }
        let read = context.read?;
        let change = context.acknowledged().find(|change| context.misses(read, change))?;
        let writer = context.timeline.served(change)?;
        let reader = context.timeline.served(read)?;
        Some(Self { change, read, writer, reader })
    }

    /// One of the two members was promoted while the other one was the leader.
    pub fn failover(&self, context: &AnomalyContext<'_>) -> Option<Explanation> {
        let timeline = context.timeline;
        let writer = leadership(context, self.writer)?;
        let reader = leadership(context, self.reader).filter(|role| role.node != writer.node)?;
        let [old, new] =
            if writer.since_ns < reader.since_ns { [writer, reader] } else { [reader, writer] };
        // Members that have led from the start are shards, or all accept writes.
        timeline.role(new.node, new.since_ns.checked_sub(1)?)?;
        let [old_name, new_name] = [old, new].map(|role| context.name(role.node));
        let role = text::label(new.name);
        let what = request(self.change);
        let mut heard = timeline.heard(new.node, self.writer.asked_ns..=new.since_ns);
        let is_unreplicated = timeline.has_messages() && !heard.any(|event| event.peer == old.node);
        let summary = if new.node == writer.node {
            format!(
                "{old_name} kept answering reads after {new_name} had been promoted to {role}, so it missed {what}"
            )
        } else if new.since_ns <= self.writer.sent_ns {
            format!(
                "{old_name} still acknowledged {what} after {new_name} had been promoted to {role}, and {new_name} did not have that write"
            )
        } else if is_unreplicated {
            format!(
                "{old_name} acknowledged {what} before replicating it to {new_name}, and {new_name} was then promoted to {role} without it"
            )
        } else {
            format!(
                "{old_name} acknowledged {what}, but the write was missing after {new_name} was promoted to {role}"
            )
        };
        let words = format!("{new_name} was promoted to {role} by {}", moment(new.since_ns));
        let promotion =
            Sentence::at(new.since_ns, words).state(new.node, format!("promoted to {role}"));
        let is_stopped = context.stop(old.node, 0..=new.since_ns).is_some();
        let cut = if is_stopped { None } else { absence(context, old, new.since_ns) };
        let split = split::two_leaders(context, [old.node, new.node], new.since_ns);
        Some(Explanation::new(summary, [cut, Some(promotion), split].into_iter().flatten()))
    }

    /// A crash or a partition between the two operations, or a member that answered alone.
    pub fn summary(&self, context: &AnomalyContext<'_>, hits: &[FaultHit<'_>]) -> Option<String> {
        let timeline = context.timeline;
        let [writer, reader] = [self.writer, self.reader].map(|answer| context.name(answer.node));
        let what = request(self.change);
        let between = self.writer.sent_ns..=self.reader.sent_ns;
        let mut stops = hits.iter().map(|hit| hit.stop);
        if let Some(crash) = stops.find(|stop| stop.is_crash() && between.contains(&stop.ns)) {
            let crashed = context.names(context.together(crash));
            return Some(format!(
                "{writer} acknowledged {what}, but it was missing after {crashed} {}",
                crash.verb()
            ));
        }
        if self.were_partitioned(context) {
            return Some(format!(
                "{reader} kept answering reads while a partition separated it from {writer}, which had acknowledged {what}"
            ));
        }
        (timeline.answered_alone(&self.reader) && writer != reader).then(|| {
            format!("{reader} answered from its own copy, which lacked the {what} that {writer} had acknowledged")
        })
    }

    /// Whether one of the two members was isolated from the other, from the change until the read.
    fn were_partitioned(&self, context: &AnomalyContext<'_>) -> bool {
        let run = context.timeline.run;
        let needed = Vec::from_iter(context.needed().map(|(at, _)| at));
        run.faults.iter().enumerate().any(|(at, fault)| {
            let FaultDetail::Partition(partition) = &fault.detail else { return false };
            let PartitionSides::Isolated(side) = &partition.sides else { return false };
            let is_inside =
                |answer: Answer| side.servers.contains(&run.nodes[usize::from(answer.node)]);
            (!context.is_tested || needed.contains(&at))
                && is_inside(self.writer) != is_inside(self.reader)
                && is_active(fault, self.writer.asked_ns)
                && is_active(fault, self.reader.sent_ns)
        })
    }
}

/// The exclusive role in which a member answered, dated by its first report of it.
fn leadership<'a>(context: &AnomalyContext<'a>, answer: Answer) -> Option<Role<'a>> {
    let role_at = |ns| context.timeline.role(answer.node, ns).filter(Role::is_exclusive);
    std::iter::successors(role_at(answer.sent_ns), |role| role_at(role.since_ns.checked_sub(1)?))
        .last()
}

/// When and why a node missed that it was replaced: `n1 was cut off at 1.000 s`.
fn absence(context: &AnomalyContext<'_>, role: Role<'_>, replaced_ns: u64) -> Option<Sentence> {
    let name = &context.timeline.run.nodes[usize::from(role.node)];
    let cuts = context.needed().filter(|(_, fault)| {
        fault.kind == FaultKind::Partition
            && fault.nodes.contains(name)
            && is_active(fault, replaced_ns)
    });
    if let Some(ns) = cuts.filter_map(|(_, fault)| fault.injected_ns).max() {
        let words = format!("{name} was cut off at {}", moment(ns));
        return Some(Sentence { fault_ns: Some(ns), ..Sentence::at(ns, words) });
    }
    let stop = context.stop(role.node, role.since_ns..=replaced_ns)?;
    Some(context.stopped(stop))
}
