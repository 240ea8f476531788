//! Finds the faults that an anomaly of a real program needs, with few runs.
//!
//! An anomaly that stays without some faults does not need them. One that is gone may have lost only its timing, for in a
//! real program each fault changes all that follows. So a fault counts as needed only if the anomaly is gone without it,
//! and is there with it under a second timing; or if it took data from a disk, or failed a call, on the path of the anomaly.
//!
//! | step | runs | with |
//! |---|---|---|
//! | 1 | 1 | no faults |
//! | 2 | up to 1 | for lasting damage, only the faults before the likeliest one; if that is enough, step 3 is skipped |
//! | 3 | up to 3 | only the likeliest one, only those that failed a call, and both; if that is enough, the bisection is skipped |
//! | 4 | 1 or 2, and a bisection if the guess is wrong | the first few faults, to find the last one that is needed |
//! | 5 | up to 3 | that one, and fewer of the earlier ones |
//! | 6 | up to 1 | other random draws after it, unless the timing has already changed |
//! | 7 | the rest | without single earlier ones |

use wrack_history::sort::OrderBy;

use super::super::needed::Blame;
use super::super::rerun::{Runner, Seen, Trial};
use super::super::suspects::{self, Suspect};

/// So many earlier faults are tested one by one, or named.
const NEAR_MAX: usize = 2;

/// What the trials have shown. Faults are places in the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in super::super) struct Shown {
    /// It is gone without any one of these.
    pub needed: Vec<usize>,
    /// Why that may be chance. There is then only one of them.
    pub doubt: Option<Doubt>,
    pub breaks_anyway: bool,
    /// The earlier faults that were shown neither to be needed nor not to be, and the likeliest of them.
    pub others: Vec<usize>,
    pub near: Vec<usize>,
    /// Whether it is gone without them.
    pub are_others_tested: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) enum Doubt {
    /// With the fault and another timing, it is gone as well.
    Timing,
    /// No run was left to try that.
    Untested,
}

/// If the anomaly is that the system never recovered, `worked_ns` is when the system last worked.
pub(super) fn blame(suspects: &[Suspect], worked_ns: Option<u64>, run: Runner<'_>) -> Blame {
    let Some(guess) = suspects::likeliest(suspects) else { return Blame::EarlierStart };
    let may_have_broken = |suspect: &Suspect| {
        suspect.likelihood.has_effect && worked_ns.is_some_and(|ns| ns <= suspect.harm_ns)
    };
    let rival = suspects[..guess].iter().position(may_have_broken);
    let Suspect { fault, likelihood, .. } = suspects[guess];
    let is_likely = likelihood.has_effect && likelihood.is_near && rival.is_none();
    let untested = if is_likely { Blame::Suspected(fault) } else { Blame::Untested };
    Search { suspects, run, rival, least: Seen::Like }.blame(guess).unwrap_or(untested)
}

/// Its faults are indices of `suspects`.
struct Search<'a> {
    suspects: &'a [Suspect],
    run: Runner<'a>,
    /// The first fault since the system last worked, if it came before the likeliest one.
    rival: Option<usize>,
    /// What a trial must show to count as the anomaly.
    least: Seen,
}

impl Search<'_> {
    fn blame(&mut self, guess: usize) -> Option<Blame> {
        let (calm, signs) = (self.seen(&[], None)?, self.suspects[guess].likelihood);
        let breaks_anyway = calm == Seen::Elsewhere;
        if calm >= Seen::Like || breaks_anyway && !(signs.is_near && signs.is_lossy) {
            return Some(Blame::None { is_same: calm == Seen::Same });
        }
        let kept = self.enough(guess, breaks_anyway)?;
        let last = kept[kept.len() - 1];
        let signs = self.suspects[last].likelihood;
        let is_direct = !breaks_anyway && signs.is_near;
        if is_direct && (signs.is_stop || signs.is_lossy || signs.has_failed_call) {
            // Under another timing, such a fault hits other operations.
            self.least = Seen::Elsewhere;
        }
        let kept = self.fewer(kept);
        let has_shifted = |at| !kept.contains(&at) && self.suspects[at].likelihood.has_effect;
        let is_sure = is_direct && (signs.is_lossy && signs.is_aimed || signs.has_failed_call)
            || !breaks_anyway && (0..last).any(has_shifted);
        let doubt = match is_sure.then_some(true).or_else(|| self.stays_retimed(&kept, last)) {
            Some(true) => None,
            _ if breaks_anyway => return Some(Blame::None { is_same: false }),
            _ if !signs.has_effect => return Some(Blame::Untested),
            Some(false) => Some(Doubt::Timing),
            None => Some(Doubt::Untested),
        };
        Some(Blame::Tried(Shown { breaks_anyway, ..self.one_by_one(kept, doubt) }))
    }

    /// Some faults that are enough: the likeliest ones, or else all up to the last one that is needed.
    fn enough(&mut self, guess: usize, breaks_anyway: bool) -> Option<Vec<usize>> {
        // A fault that would be enough by itself is not the trigger if the system was already broken.
        if let Some(rival) = self.rival
            && self.are_first_enough(guess, breaks_anyway)?
        {
            return Some(Vec::from_iter(0..=self.last(rival, guess, breaks_anyway)?));
        }
        let all = 0..self.suspects.len();
        let failing = Vec::from_iter(all.clone().filter(|at| self.has_failed_call(*at)));
        let both = all.clone().filter(|at| *at == guess || failing.contains(at)).collect();
        for likely in [vec![guess], failing, both] {
            if (1..all.len()).contains(&likely.len()) && self.stays(&likely)? {
                return Some(likely);
            }
        }
        Some(Vec::from_iter(0..=self.last(guess, all.len(), breaks_anyway)?))
    }

    fn has_failed_call(&self, fault: usize) -> bool {
        self.suspects[fault].likelihood.has_failed_call
    }

    /// The fault with which the first ones are enough, while they are not without it. It is among the first `enough`.
    fn last(&mut self, guess: usize, mut enough: usize, breaks_anyway: bool) -> Option<usize> {
        let mut too_few = 0;
        while too_few + 1 < enough {
            let likely = [guess, guess + 1].into_iter().find(|it| too_few < *it && *it < enough);
            let count = likely.unwrap_or(too_few.midpoint(enough));
            if self.are_first_enough(count, breaks_anyway)? {
                enough = count;
            } else {
                too_few = count;
            }
        }
        Some(too_few)
    }

    /// If a fault near the anomaly breaks the guarantee without the later ones, these have only moved the violation.
    fn are_first_enough(&mut self, count: usize, breaks_anyway: bool) -> Option<bool> {
        let may_move = !breaks_anyway && self.suspects[count - 1].likelihood.is_near;
        let seen = self.seen(&Vec::from_iter(0..count), None)?;
        if seen == Seen::Elsewhere && may_move {
            self.least = Seen::Elsewhere;
            return Some(true);
        }
        Some(seen >= Seen::Like)
    }

    /// A part of these faults that is enough, too. It has the last one.
    fn fewer(&mut self, kept: Vec<usize>) -> Vec<usize> {
        let (count, last) = (kept.len(), kept[kept.len() - 1]);
        let near = self.near(&kept[..count - 1]).into_iter().chain([last]).collect();
        let mut parts = [vec![last], near, kept[count / 2..].to_vec()].into_iter();
        parts.find(|part| part.len() < count && self.stays(part) == Some(true)).unwrap_or(kept)
    }

    /// Tests the likeliest of these faults, which are enough. `doubt` concerns the last one.
    fn one_by_one(&mut self, mut kept: Vec<usize>, doubt: Option<Doubt>) -> Shown {
        let last = kept[kept.len() - 1];
        let mut needed = vec![last];
        let singles = if doubt.is_none() { self.near(&kept[..kept.len() - 1]) } else { Vec::new() };
        for one in singles.into_iter().rev() {
            let without = Vec::from_iter(kept.iter().copied().filter(|other| *other != one));
            match self.stays(&without) {
                Some(true) => kept = without,
                Some(false)
                    if self.has_failed_call(one)
                        || self.stays_retimed(&kept, one) == Some(true) =>
                {
                    needed.insert(0, one)
                }
                _ => {}
            }
        }
        let others = Vec::from_iter(kept.into_iter().filter(|one| !needed.contains(one)));
        let is_enough = if others.is_empty() { Some(true) } else { self.stays(&needed) };
        let others = if is_enough == Some(true) { Vec::new() } else { others };
        Shown {
            needed: self.places(&needed),
            doubt,
            breaks_anyway: false,
            others: self.places(&others),
            near: self.places(&self.near(&others)),
            are_others_tested: is_enough.is_some(),
        }
    }

    /// The likeliest of these faults, if they had an effect near the anomaly; in their order.
    fn near(&self, faults: &[usize]) -> Vec<usize> {
        let signs = |at: &usize| self.suspects[*at].likelihood;
        let mut near = faults.to_vec();
        near.retain(|at| signs(at).has_effect && signs(at).is_near);
        near.order_by(|at| (self.has_failed_call(*at), signs(at)));
        near.drain(..near.len().saturating_sub(NEAR_MAX));
        near.sort_unstable();
        near
    }

    fn stays(&mut self, faults: &[usize]) -> Option<bool> {
        Some(self.seen(faults, None)? >= self.least)
    }

    /// Whether the anomaly stays with another timing right after one of the faults has acted.
    fn stays_retimed(&mut self, faults: &[usize], after: usize) -> Option<bool> {
        Some(self.seen(faults, Some(self.suspects[after].harm_ns + 1))? >= self.least)
    }

    fn seen(&mut self, faults: &[usize], retimed_ns: Option<u64>) -> Option<Seen> {
        let trial = Trial { retimed_ns, ..Trial::with(self.places(faults)) };
        (self.run)(&trial)
    }

    fn places(&self, faults: &[usize]) -> Vec<usize> {
        faults.iter().map(|at| self.suspects[*at].fault).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::super::super::suspects::Likelihood;
    use super::*;

    /// Fault number `n` acts at time `10 * n`. Returns the blame and the number of runs.
    fn search(count: usize, guess: usize, shows: impl Fn(&Trial) -> bool) -> (Blame, usize) {
        let suspect = |fault| Suspect {
            fault,
            harm_ns: 10 * fault as u64,
            likelihood: Likelihood {
                has_effect: true,
                is_near: fault + 2 >= guess,
                is_lossy: fault == guess,
                ..Likelihood::default()
            },
        };
        let mut tried = BTreeSet::new();
        let blame = blame(&Vec::from_iter((0..count).map(suspect)), None, &mut |trial| {
            tried.insert(trial.clone());
            Some(if shows(trial) { Seen::Same } else { Seen::Nothing })
        });
        (blame, tried.len())
    }

    fn shown(blame: Blame) -> Shown {
        if let Blame::Tried(shown) = blame { shown } else { panic!("{blame:?}") }
    }

    #[test]
    fn a_right_guess_takes_two_runs() {
        let (blame, runs) = search(15, 9, |trial| trial.faults.contains(&9));
        let Shown { needed, doubt, others, .. } = shown(blame);
        assert_eq!((needed, doubt, others.len(), runs), (vec![9], None, 0, 2));
        assert_eq!(search(15, 9, |_| true), (Blame::None { is_same: true }, 1));
        assert_eq!(search(0, 0, |_| true), (Blame::EarlierStart, 0));
    }

    #[test]
    fn an_anomaly_of_other_operations_counts_only_for_a_fault_that_stops_or_loses_data() {
        let blame = |likelihood: Likelihood, retimed: Option<Seen>| {
            let likelihood = Likelihood { has_effect: true, is_near: true, ..likelihood };
            let only = [Suspect { fault: 0, harm_ns: 0, likelihood }];
            blame(&only, None, &mut |trial| {
                trial.retimed_ns.map_or(Some(Seen::Nothing), |_| retimed)
            })
        };
        let doubt = |likelihood, retimed| shown(blame(likelihood, retimed)).doubt;
        let (mild, elsewhere) = (Likelihood::default(), Some(Seen::Elsewhere));
        assert_eq!(doubt(mild, elsewhere), Some(Doubt::Timing));
        assert_eq!(doubt(Likelihood { is_stop: true, ..mild }, elsewhere), None);
        assert_eq!(doubt(Likelihood { is_stop: true, ..mild }, None), Some(Doubt::Untested));
        assert_eq!(doubt(Likelihood { is_lossy: true, is_aimed: true, ..mild }, None), None);
    }

    #[test]
    fn a_fault_that_only_moves_the_violation_is_not_needed() {
        let likelihood = Likelihood { has_effect: true, is_near: true, ..Likelihood::default() };
        let suspects = [0, 1].map(|fault| Suspect { fault, harm_ns: fault as u64, likelihood });
        let blame = blame(&suspects, None, &mut |trial| {
            Some(if trial.faults.contains(&0) { Seen::Elsewhere } else { Seen::Nothing })
        });
        assert_eq!(shown(blame).needed, [0]);
    }

    #[test]
    fn a_fault_that_failed_a_call_is_needed_although_another_timing_hides_the_anomaly() {
        let suspects = Vec::from_iter((0..15).map(|fault| {
            let likelihood = Likelihood {
                has_effect: true,
                is_near: true,
                is_aimed: true,
                is_lossy: fault == 9,
                has_failed_call: fault == 4,
                ..Likelihood::default()
            };
            Suspect { fault, harm_ns: fault as u64, likelihood }
        }));
        for real in [vec![4], vec![4, 9]] {
            let blame = blame(&suspects, None, &mut |trial| {
                let has_all = real.iter().all(|fault| trial.faults.contains(fault));
                Some(if has_all && trial.retimed_ns.is_none() { Seen::Same } else { Seen::Nothing })
            });
            let Shown { needed, doubt, others, .. } = shown(blame);
            assert_eq!((needed, doubt, others.len()), (real, None, 0));
        }
    }

    proptest! {
        /// Each fault breaks the system, repairs it, or only interrupts it. The likeliest fault is the last one.
        #[test]
        fn lasting_damage_is_blamed_on_the_fault_that_began_it(
            is_broken_by in prop::collection::vec(prop::option::of(any::<bool>()), 1..12),
            interruptions in 0usize..4,
        ) {
            let is_broken = |faults: &[usize]| {
                faults.iter().rev().find_map(|at| is_broken_by[*at]).unwrap_or(false)
            };
            let all = Vec::from_iter(0..is_broken_by.len());
            if !is_broken(&all) {
                return Ok(());
            }
            let culprit = (0..all.len()).rfind(|at| !is_broken(&all[..*at])).unwrap();
            // The system may have had no chance to work during the harmless faults before the culprit.
            let harmless = is_broken_by[..culprit].iter().rev().take_while(|it| it.is_none());
            let worked_ns = 10 * (culprit - harmless.count().min(interruptions)) as u64;
            let likelihood = Likelihood { has_effect: true, is_near: true, ..Likelihood::default() };
            let suspect = |fault: &usize| Suspect { fault: *fault, harm_ns: 10 * *fault as u64, likelihood };
            let blame = blame(&Vec::from_iter(all.iter().map(suspect)), Some(worked_ns), &mut |trial| {
                Some(if is_broken(&Vec::from_iter(trial.faults.iter().copied())) { Seen::Same } else { Seen::Nothing })
            });
            prop_assert_eq!(shown(blame).needed, [culprit]);
        }

        /// The program has a race that shows only if nothing changes up to some time, and needs some faults or none.
        #[test]
        fn a_fault_that_only_sets_the_timing_is_never_called_needed(
            (count, guess, fragile, real) in (1usize..16).prop_flat_map(|count| {
                (Just(count), 0..count, 0..=count, prop::collection::btree_set(0..count, 0..3))
            }),
        ) {
            let (blame, _) = search(count, guess, |trial| {
                let is_unchanged = (0..fragile).all(|at| trial.faults.contains(&at))
                    && trial.retimed_ns.is_none_or(|ns| ns + 5 > 10 * fragile as u64);
                is_unchanged && real.iter().all(|at| trial.faults.contains(at))
            });
            if fragile == 0 && real.is_empty() {
                prop_assert_eq!(blame, Blame::None { is_same: true });
                return Ok(());
            }
            let Shown { needed, doubt, others, .. } = shown(blame);
            match real.last().filter(|last| **last >= fragile) {
                Some(last) => prop_assert!(doubt.is_none() && needed.last() == Some(last)),
                None => prop_assert_eq!(doubt, Some(Doubt::Timing)),
            }
            prop_assert!(doubt.is_some() || needed.iter().all(|one| real.contains(one)));
            prop_assert!(!others.is_empty() || real.iter().all(|one| needed.contains(one)));
        }
    }
}
