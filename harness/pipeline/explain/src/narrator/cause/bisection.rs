//! Finds the stall that an anomaly needs among the many of a run with stalls in memory.
//!
//! A trial has the stalls up to some time, and is the same as the run until then. A bisection ends at a stall with which
//! the guarantee is violated, and without which it holds.

use wrack_history::NodeIndex;
use wrack_history::event::{Stall, StallPoint};

use super::context::AnomalyContext;
use super::rerun::{Runner, Seen, Trial};
use super::stalled;

/// A contended stall counts if it is among so many before the last one that is needed.
const EARLIER_MAX: usize = 12;

#[derive(Clone, Copy)]
pub(super) struct Logged<'a> {
    pub node: NodeIndex,
    pub ns: u64,
    pub stall: &'a Stall,
}

#[derive(Clone, Copy)]
pub(super) struct NeededStall<'a> {
    pub logged: Logged<'a>,
    /// The time of the last stall that is needed, if that is a later one.
    pub last_ns: Option<u64>,
}

impl Logged<'_> {
    pub(crate) fn is_in_memory(&self) -> bool {
        matches!(self.stall.point, StallPoint::InMemory { .. })
    }

    pub fn is_contended(&self) -> bool {
        self.stall.point == StallPoint::InMemory { is_contended: true }
    }
}

/// The stalls up to the end of the anomaly, if some are in memory.
pub(super) fn stalls<'a>(context: &AnomalyContext<'a>) -> Option<Vec<Logged<'a>>> {
    let until_ns = context.named.iter().map(|one| one.complete.ns).fold(context.at_ns, u64::max);
    let lines = context.timeline.trace.logs.iter().filter(|line| line.ns <= until_ns);
    let all = lines.filter_map(|it| Some(Logged { node: it.node, ns: it.ns, stall: it.stall()? }));
    Some(Vec::from_iter(all)).filter(|all| all.iter().any(Logged::is_in_memory))
}

pub(super) fn find<'a>(
    context: &AnomalyContext<'a>,
    stalls: &[Logged<'a>],
    run: Runner<'_>,
) -> Option<NeededStall<'a>> {
    // Any stall changes what a later fault hits, so one beside needed faults must show more than that.
    let is_suspect = |it: &Logged<'a>| it.is_contended() || stalled::is_suspect(context, *it);
    if !context.is_of_timing() && !stalls.iter().any(is_suspect) {
        return None;
    }
    let mut holds_without = |position: usize| {
        let stalls_until_ns = Some(stalls[position].ns);
        match run(&Trial { stalls_until_ns, ..Trial::whole(context.timeline.run) })? {
            Seen::Unknown => None,
            seen => Some(seen == Seen::Nothing),
        }
    };
    let last = last_needed(stalls.len(), &mut holds_without)?;
    // Later stalls can decide whether the damage of a data race shows.
    let contended = (0..last).rev().take(EARLIER_MAX).find(|it| stalls[*it].is_contended());
    match contended.filter(|it| !is_suspect(&stalls[last]) && holds_without(*it) == Some(true)) {
        Some(first) => Some(NeededStall { logged: stalls[first], last_ns: Some(stalls[last].ns) }),
        None => (context.is_of_timing() || is_suspect(&stalls[last]))
            .then_some(NeededStall { logged: stalls[last], last_ns: None }),
    }
}

/// A position for which the guarantee holds without the stalls from there on, but not without those after it.
fn last_needed(
    count: usize,
    holds_without: &mut impl FnMut(usize) -> Option<bool>,
) -> Option<usize> {
    if !holds_without(0)? {
        return None;
    }
    let (mut holding, mut violating) = (0, count);
    while holding + 1 < violating {
        let middle = usize::midpoint(holding, violating);
        if holds_without(middle)? { holding = middle } else { violating = middle }
    }
    Some(holding)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_bisection_ends_where_one_more_stall_violates_the_guarantee() {
        for outcomes in 0..1_u32 << 8 {
            let holds = |position: usize| outcomes >> position & 1 == 1;
            match super::last_needed(8, &mut |position| Some(holds(position))) {
                Some(last) => assert!(holds(last) && !holds(last + 1)),
                None => assert!(!holds(0)),
            }
        }
    }
}
