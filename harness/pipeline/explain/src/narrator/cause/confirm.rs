//! Tests what a cause is about to say of the faults that it blames: which of their members the anomaly needs, whether
//! it needs lost data, and what remains of the violation in the whole run without each of them.

use wrack_history::stack::Hit;
use wrack_history::{Anomaly, NodeIndex};
use wrack_plain_text::cause::NAMED_MAX;

use super::needed::Blame;
use super::rerun::{Runner, Seen, Trial};
use super::stop::hit_of;
use super::suspects::Reach;
use super::targets;
use crate::narrator::Timeline;

/// Of a fault that hit more members, none is tested.
const MEMBERS_MAX: usize = 7;

#[derive(Default)]
pub(super) struct Confirmed {
    /// The places of faults, each with a member that it need not hit.
    pub spared: Vec<(usize, NodeIndex)>,
    /// The faults that may need fewer members still.
    pub untested: Vec<usize>,
    /// Whether it stays with crashes in the place of power failures.
    pub is_crash_enough: bool,
    /// The most that remains without one of the faults; `None` if not all were tested.
    pub without: Option<Seen>,
}

pub(super) fn confirm(
    timeline: &Timeline<'_>,
    anomaly: &Anomaly,
    blame: &Blame,
    run: Runner<'_>,
) -> Confirmed {
    let least = match blame {
        Blame::Each { .. } => Seen::Same,
        Blame::Tried(shown) if shown.breaks_anyway => Seen::Like,
        // In a real program, a member that stays up changes which operations are hit.
        Blame::Tried(_) => Seen::Elsewhere,
        _ => return Confirmed::default(),
    };
    let (needed, reach) = (blame.needed(), Reach::new(timeline, anomaly));
    let (mut trial, mut untested) = (up_to(timeline, needed), Vec::new());
    for (number, &at) in needed.iter().rev().enumerate() {
        let mut members = targets::members(timeline, at);
        members.sort_by_cached_key(|node| reach.involvement(timeline, at, *node));
        let mut stays = |trial: &Trial| {
            if number >= NAMED_MAX || members.len() > MEMBERS_MAX {
                return None;
            }
            run(trial).filter(|seen| *seen != Seen::Unknown).map(|seen| seen >= least)
        };
        if spare(&mut trial, at, &members, &mut stays).is_none() {
            untested.push(at);
        }
    }
    let each = needed.iter().map(|at| run(&without(timeline, *at, &trial.spared)));
    let without = each.collect::<Option<Vec<_>>>().and_then(|all| all.into_iter().max());
    let is_power = |at: &usize| hit_of(&timeline.run.faults[*at]) == Some(Hit::PowerFailure);
    let is_crash_enough = matches!(blame, Blame::Tried(_))
        && needed.iter().any(is_power)
        && run(&Trial { keeps_data: true, ..up_to(timeline, needed) }) >= Some(Seen::Like);
    Confirmed { spared: trial.spared, untested, is_crash_enough, without }
}

/// The run without the faults that began after all of these had acted.
fn up_to(timeline: &Timeline<'_>, needed: &[usize]) -> Trial {
    let faults = &timeline.run.faults;
    let acted = |at: &usize| faults[*at].effect_span_ns.map(|it| it.0).max(faults[*at].injected_ns);
    let last_ns = needed.iter().filter_map(acted).max();
    let mut trial = Trial::whole(timeline.run);
    trial.faults.retain(|at| faults[*at].injected_ns <= last_ns);
    trial
}

/// Spares one member of a fault after the other, if the anomaly stays. `None` if a trial had no result.
fn spare(
    trial: &mut Trial,
    at: usize,
    members: &[NodeIndex],
    stays: &mut dyn FnMut(&Trial) -> Option<bool>,
) -> Option<()> {
    let mut count = members.len();
    for node in members {
        let mut fewer = trial.clone();
        fewer.spared.push((at, *node));
        fewer.spared.sort_unstable();
        if count > 1 && stays(&fewer)? {
            (*trial, count) = (fewer, count - 1);
        }
    }
    Some(())
}

/// The whole run, in which a fault hits only the members that the anomaly does not need.
fn without(timeline: &Timeline<'_>, at: usize, spared: &[(usize, NodeIndex)]) -> Trial {
    let mut trial = Trial::whole(timeline.run);
    if spared.iter().any(|(fault, _)| *fault == at) {
        let members = targets::members(timeline, at).into_iter().map(|node| (at, node));
        trial.spared = members.filter(|member| !spared.contains(member)).collect();
        trial.spared.sort_unstable();
    } else {
        trial.faults.retain(|other| *other != at);
    }
    trial
}
