//! How long the final reads of a running system wait for acknowledged changes.

use wrack_guarantees::Code;
use wrack_history::Judgement;
use wrack_history::duration::{SECOND, format};
use wrack_history::event::{Event, EventKind, Settling};
use wrack_plain_text::text::short_duration;
use wrack_runner::RunRequest;
use wrack_runner::judge::promises;

/// The bound for a system that promises that each change is visible at once. Its verdict does not depend on the wait.
const IF_LINEARIZABLE_NS: u64 = 10 * SECOND;

/// The guarantees that a change breaks if it never arrives.
const AWAITING: [Code; 6] = [Code::Cons, Code::Log, Code::Lost, Code::Miss, Code::Queue, Code::Sum];

/// The bound; `None` if nothing depends on whether all changes arrive.
pub(super) fn bound_ns(request: &RunRequest<'_>) -> Option<u64> {
    let (system, promised) =
        (&super::subject(request).system, promises(request.scenario, request.design));
    let is_awaited = promised.iter().any(|(code, settings)| {
        AWAITING.contains(&Code::of(code))
            && settings.choice("delivery").as_deref() != Some("at-most-once")
    });
    let usual_ns = match promised.iter().any(|(code, _)| code == Code::Lin) {
        true => IF_LINEARIZABLE_NS,
        false => super::patience::cheap_wait_ns(system),
    };
    system.settles_within_ns.or(is_awaited.then_some(usual_ns))
}

/// The time in which replicas must agree; `None` if they need not.
pub(super) fn convergence_ns(request: &RunRequest<'_>) -> Option<u64> {
    let system = &super::subject(request).system;
    let bound_ns = system.settles_within_ns.unwrap_or(super::patience::cheap_wait_ns(system));
    is_promised(request, "CONV").then_some(bound_ns)
}

/// Whether replicas must agree in the end, but not at once.
pub(super) fn is_eventually_consistent(request: &RunRequest<'_>) -> bool {
    is_promised(request, "CONV") && !is_promised(request, "LIN")
}

fn is_promised(request: &RunRequest<'_>, wanted: &str) -> bool {
    promises(request.scenario, request.design).iter().any(|(code, _)| code == wanted)
}

/// Adds the time waited to the anomalies that a longer wait might have avoided.
pub(crate) fn tell_wait(request: &RunRequest<'_>, events: &[Event], judgements: &mut [Judgement]) {
    let in_vain = events.iter().find_map(|event| match event.kind {
        EventKind::Settling(Settling { unfinished_ns, finished_ns: None }) => {
            Some((event.ns, unfinished_ns?))
        }
        _ => None,
    });
    let Some((ended_ns, waited_ns)) = in_vain else { return };
    let (waited, bound) = (short_duration(waited_ns), format(bound_ns(request).unwrap_or(0)));
    let awaiting = judgements.iter_mut().filter(|one| AWAITING.contains(&Code::of(&one.code)));
    for anomaly in awaiting.flat_map(|judgement| &mut judgement.anomalies) {
        if anomaly.at_ns.is_some_and(|ns| ns >= ended_ns) {
            let wait = format!(", after a wait of {waited} (`settles_within` is {bound})");
            anomaly.explanation += &wait;
        }
    }
}
