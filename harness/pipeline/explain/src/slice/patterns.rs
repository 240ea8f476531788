//! The patterns for each situation, in the order in which they are tried.
//!
//! A pattern changes nothing. If it matches, it returns a finding with the steps that show it.

use wrack_history::{NodeIndex, Operation};

use super::conclusion::Conclusion;
use super::flow::{MessageId, StepId};
use super::missed::Miss;
use super::outage::Outage;
use super::tracer::Tracer;
use super::{conflicting, lineage, optional, overwritten, queues, repeated, storage, unfinished};

/// What the slice has established so far. `until` is the step in which the copy of the `node` lacked the change.
#[derive(Clone, Copy)]
pub(super) enum Situation<'s, 'a> {
    /// A client got an answer that contradicts the `other` operation.
    WrongAnswer { answer: &'a Operation, other: Option<&'a Operation> },
    /// A change is missing. The way in which it or the read was served may explain that, whatever the copy contained.
    Missed(&'s Miss<'a>),
    /// A copy lacked a change, which may not have taken effect anywhere.
    Absent(&'s Miss<'a>),
    /// The change had not reached the copy. A message with it may have been `lost`.
    NotArrived { miss: &'s Miss<'a>, node: NodeIndex, until: StepId, lost: Option<MessageId> },
    /// The change had reached the copy.
    Arrived { miss: &'s Miss<'a>, node: NodeIndex, until: StepId },
    /// The copy had the change since the step `first`, and no crash or takeover explains its loss.
    Undone { miss: &'s Miss<'a>, node: NodeIndex, first: StepId, until: StepId },
    /// The copy had the change since the step `first`, and nothing is known to have replaced it.
    Ignored { miss: &'s Miss<'a>, first: StepId },
    /// A cache was told of the change in these steps, and still had the old value.
    StillCached { miss: &'s Miss<'a>, first: StepId, last: StepId },
    /// A message brought the old value to a copy that `had` the change.
    Overwritten { miss: &'s Miss<'a>, had: StepId, message: MessageId },
    /// The history of the copy that served the read has shown no cause.
    LostElsewhere(&'s Miss<'a>),
    /// A change never had an effect that it should have had.
    NeverFinished(&'s Miss<'a>),
    /// An operation that did not succeed had an effect in this step.
    UnwantedEffect { operation: &'a Operation, effect: StepId },
    /// Clients waited in vain.
    Outage(&'s Outage<'a>),
}

/// The conclusion of the first pattern that matches.
#[rustfmt::skip]
pub(super) fn first_match<'a>(
    tracer: &Tracer<'a>,
    situation: Situation<'_, 'a>,
) -> Option<Conclusion> {
    match situation {
        Situation::WrongAnswer { answer, other } => first_of(&[
            &|| repeated::follow_excess(tracer, answer, other),
            &|| lineage::follow(tracer, answer),
        ]),
        Situation::Missed(miss) => first_of(&[
            &|| miss.deposed(tracer),
            &|| miss.follow_lost_update(tracer),
            &|| miss.fell_back(tracer),
        ]),
        Situation::Absent(miss) => first_of(&[
            &|| optional::ignored_failure(tracer, miss.change),
            &|| miss.never_applied(tracer),
            &|| miss.acknowledged_in_vain(tracer),
        ]),
        Situation::NotArrived { miss, node, until, lost } => first_of(&[
            &|| miss.held_up(tracer, node, until),
            &|| miss.lost_in_takeover(tracer, tracer.flow[until].ns),
            &|| miss.acknowledged_early(tracer, node, until),
            &|| storage::broken_promise(tracer, miss.change, until),
            &|| miss.skipped_gap(tracer, lost?, until),
            &|| miss.call_not_retried(tracer, lost?),
        ]),
        Situation::Arrived { miss, node, until } => first_of(&[
            &|| miss.lost_in_crash(tracer, node, until),
            &|| miss.lost_in_takeover(tracer, tracer.flow[until].ns),
        ]),
        Situation::Undone { miss, node, first, until } => first_of(&[
            &|| miss.reloading(tracer, node, until),
            &|| miss.jumped_over(tracer, first),
            &|| miss.lost_to_rival(tracer, node, until),
        ]),
        Situation::Ignored { miss, first } => first_of(&[
            &|| miss.wrong_clock(tracer),
            &|| miss.skipped_gap(tracer, tracer.flow[first].message()?, first),
        ]),
        Situation::StillCached { miss, first, last } => first_of(&[
            &|| miss.invalidation_dropped(tracer, last),
            &|| miss.announced_early(tracer, first),
        ]),
        Situation::Overwritten { miss, had, message } => first_of(&[
            &|| miss.announced_early(tracer, had),
            &|| miss.wrong_clock(tracer),
            &|| overwritten::blind_write(tracer, message, had, Some(miss.change.id)),
        ]),
        Situation::LostElsewhere(miss) => first_of(&[
            &|| storage::follow(tracer, miss.change).filter(Conclusion::is_broken_promise),
            &|| miss.loaded_without(tracer),
        ]),
        Situation::NeverFinished(miss) => first_of(&[
            &|| queues::dead_letter(tracer, miss.change),
            &|| optional::ignored_failure(tracer, miss.change),
            &|| miss.deposed(tracer),
            &|| miss.lost_in_takeover(tracer, u64::MAX),
            &|| miss.acknowledged_in_vain(tracer),
            &|| storage::follow(tracer, miss.change),
            &|| queues::still_queued(tracer, miss.change),
            &|| unfinished::unconfirmed(tracer, miss),
        ]),
        Situation::UnwantedEffect { operation, effect } => first_of(&[
            &|| conflicting::half_done(tracer, effect, operation),
            &|| conflicting::failed_too_soon(tracer, effect, operation),
        ]),
        Situation::Outage(outage) => first_of(&[
            &|| outage.no_leader(tracer),
            &|| outage.retried(tracer),
            &|| outage.overloaded(tracer),
            &|| outage.refused(tracer),
            &|| outage.backlogged(tracer),
            &|| outage.unanswered(tracer),
        ]),
    }
}

fn first_of(patterns: &[&dyn Fn() -> Option<Conclusion>]) -> Option<Conclusion> {
    patterns.iter().find_map(|pattern| pattern())
}
