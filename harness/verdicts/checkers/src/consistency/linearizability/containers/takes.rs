//! Removals with an unknown result: a check under two opposite assumptions, and then a guess.
//!
//! * *The takes removed nothing.* Then the stays have a legal order as they are.
//! * *The takes may have removed every value.* Assume that each value without a known removal was
//!   removed at any time after the invocation of the first take. Each possible outcome of the takes
//!   is one of these orders, so if there is none, there is no legal order.
//! * *One guess.* Each conflict implies that some open stay, one without a known removal, must end
//!   before some time: its deadline. The takes are assigned to the stays with deadlines, the first
//!   take to the earliest deadline and so on. This meets the deadlines if any assignment does. Then
//!   the stays are checked again, until there is no conflict. In that case there is a legal order,
//!   because a guess is one possible outcome. If the deadlines cannot be met, they may have been a
//!   bad choice, and the result is open.
//!
//! *Which deadline.* In a queue, known operations imply it. Where a gap must be uncovered, the
//! choice is among the gaps that no known presence covers. It is the first one at which no more
//! open stays must have ended than takes had been invoked by then. For empty removals this loses
//! nothing: all open stays that began before the gap must have ended, so an earlier gap requires
//! fewer takes.
//!
//! Bounds: each guess costs one check of all stays. The guesses end at the bound of the search,
//! where one configuration counts as [`STAYS_PER_STATE`] stays; then the result is open.

use super::Order;
use super::stay::{Conflict, Fix, NONE, Stays, Take};

/// Checking this many stays takes as long as visiting one configuration.
const STAYS_PER_STATE: u64 = 50;

/// The result for a history with indeterminate removals.
pub(super) enum Taken {
    Legal(Stays),
    Conflict(Stays, Conflict),
    /// Undecided.
    Open,
}

/// Checks the stays under both assumptions, then with guesses.
pub(super) fn decide<O: Order>(order: &O, stays: Stays, states_max: u64) -> Taken {
    let check = |stays: &Stays| stays.check_empties().and_then(|()| order.check(stays));
    let Err(conflict) = check(&stays) else {
        return Taken::Legal(stays);
    };
    let Some(first) = stays.takes.first() else {
        return Taken::Conflict(stays, conflict);
    };
    let anyone = Take { call: NONE, ..*first };
    let mut freest = stays.clone();
    for stay in stays.all() {
        if stays.is_open(stay) {
            freest.end_by(stay, anyone);
        }
    }
    if let Err(conflict) = check(&freest) {
        return Taken::Conflict(freest, conflict);
    }
    let mut guess = Guess { deadlines: order.deadlines(&stays), stays };
    let all: Vec<u32> = guess.stays.all().collect();
    let windows: Vec<(u32, u32)> = guess.stays.empties.iter().map(|empty| empty.open).collect();
    if !guess.uncover(&all, &windows) {
        return Taken::Open;
    }
    let stays = guess.stays.list.len().max(1) as u64;
    for _ in 0..states_max.saturating_mul(STAYS_PER_STATE) / stays {
        let Some(guessed) = guess.assign() else {
            return Taken::Open;
        };
        let Err(conflict) = check(&guessed) else {
            return Taken::Legal(guessed);
        };
        if !guess.fix(&conflict) {
            return Taken::Open;
        }
    }
    Taken::Open
}

/// A guess which open stays the takes ended, and when.
struct Guess {
    stays: Stays,
    /// The time before which each stay must end; `u32::MAX` if there is none.
    deadlines: Vec<u32>,
}

impl Guess {
    /// The stays with a take assigned to each deadline; `None` if the takes do not suffice.
    fn assign(&self) -> Option<Stays> {
        let mut urgent: Vec<(u32, u32)> = self
            .stays
            .all()
            .map(|stay| (self.deadlines[stay as usize], stay))
            .filter(|(deadline, _)| *deadline < u32::MAX)
            .collect();
        urgent.sort_unstable();
        let mut guessed = self.stays.clone();
        let mut takes = self.stays.takes.iter();
        for (deadline, stay) in urgent {
            let take = takes.next().filter(|take| take.from < deadline)?;
            guessed.end_by(stay, *take);
        }
        Some(guessed)
    }

    /// Sets deadlines that exclude this conflict, and returns whether that is possible.
    fn fix(&mut self, conflict: &Conflict) -> bool {
        match &conflict.fix {
            Fix::Ends(stay, deadline) => {
                let known = &mut self.deadlines[*stay as usize];
                let new = self.stays.is_open(*stay) && *deadline < *known;
                *known = (*known).min(*deadline);
                new
            }
            Fix::Uncovered(stays, window) => self.uncover(stays, &[*window]),
        }
    }

    /// Sets deadlines so that each of these windows has a gap that none of the stays covers.
    /// Returns whether that is possible and changed a deadline.
    fn uncover(&mut self, stays: &[u32], windows: &[(u32, u32)]) -> bool {
        let gaps = self.stays.end as usize + 1;
        let known = stays.iter().copied().filter(|stay| !self.stays.is_open(*stay));
        let coverage = self.stays.coverage(known);
        // By gap: the number of open stays that must have ended, minus the takes invoked by then.
        let mut lacking = vec![0; gaps + 1];
        let mut needs: Vec<u32> = self.deadlines.clone();
        for &stay in stays {
            let from = self.stays.list[stay as usize].presence().start + 1;
            needs[stay as usize] = needs[stay as usize].min(from);
        }
        for stay in self.stays.all().filter(|stay| self.stays.is_open(*stay)) {
            let needed = needs[stay as usize].saturating_sub(1) as usize;
            lacking[needed.min(gaps)] += 1;
        }
        self.stays.takes.iter().for_each(|take| lacking[take.from as usize] -= 1);
        let mut next = vec![u32::MAX; gaps + 1];
        let mut sum = 0;
        let fits: Vec<bool> = (0..gaps)
            .map(|gap| {
                sum += lacking[gap];
                coverage[gap] == 0 && sum <= 0
            })
            .collect();
        for gap in (0..gaps).rev() {
            next[gap] = if fits[gap] { gap as u32 } else { next[gap + 1] };
        }
        let mut chosen: Vec<u32> = windows.iter().map(|window| next[window.0 as usize]).collect();
        if windows.iter().zip(&chosen).any(|(window, gap)| *gap >= window.1) {
            return false;
        }
        chosen.sort_unstable();
        let mut progress = windows.len() != 1;
        for &stay in stays.iter().filter(|stay| self.stays.is_open(**stay)) {
            let start = self.stays.list[stay as usize].presence().start;
            let Some(gap) = chosen.get(chosen.partition_point(|gap| *gap < start)) else {
                continue;
            };
            let deadline = &mut self.deadlines[stay as usize];
            progress |= gap + 1 < *deadline;
            *deadline = (*deadline).min(gap + 1);
        }
        progress
    }
}
