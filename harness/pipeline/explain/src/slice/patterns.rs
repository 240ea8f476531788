//! The patterns that explain a missing change, in the order in which they are tried.

use super::missed::Miss;
use super::tracer::{Conclusion, Tracer};
use super::{queues, storage, unfinished};

type Pattern = for<'a> fn(&mut Tracer<'a>, &Miss<'a>) -> Option<Conclusion>;

/// A read lacks a change, and the way in which it was served explains that, whatever its copy contained.
pub(super) const WRONGLY_SERVED: &[Pattern] = &[
    |tracer, miss| miss.deposed(tracer),
    |tracer, miss| miss.follow_lost_update(tracer),
    |tracer, miss| miss.fell_back(tracer),
];

/// A read lacks a change, and the history of its own copy has shown no cause.
pub(super) const LOST_ELSEWHERE: &[Pattern] = &[
    |tracer, miss| storage::follow(tracer, miss.change).filter(Conclusion::is_broken_promise),
    |tracer, miss| miss.loaded_without(tracer),
];

/// A change never had an effect that it should have had.
pub(super) const NEVER_FINISHED: &[Pattern] = &[
    |tracer, miss| queues::dead_letter(tracer, miss.change),
    |tracer, miss| miss.deposed(tracer),
    |tracer, miss| miss.lost_in_takeover(tracer, u64::MAX),
    |tracer, miss| miss.acknowledged_in_vain(tracer),
    |tracer, miss| storage::follow(tracer, miss.change),
    |tracer, miss| queues::still_queued(tracer, miss.change),
    unfinished::unconfirmed,
];

/// The conclusion of the first pattern that matches. A pattern that does not match leaves the tracer untouched.
pub(super) fn first_match<'a>(
    patterns: &[Pattern],
    tracer: &mut Tracer<'a>,
    miss: &Miss<'a>,
) -> Option<Conclusion> {
    patterns.iter().find_map(|pattern| tracer.attempt(|tracer| pattern(tracer, miss)))
}
