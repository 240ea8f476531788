//! The faults that an anomaly needs, found by running its seed without single occurrences.
//!
//! The run is repeated without each fault that touched the anomaly's slice. Without a slice, bisection first finds the faults up
//! to the harm: the fewest first ones with which the anomaly still happens. All anomalies of a run share these repetitions.

use std::collections::BTreeMap;

use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Run, ScheduledFault};
use wrack_runner::judge::needs_no_end;
use wrack_runner::{Case, parallel};

use super::identity::{Identity, Trail};
use super::rerun::{Judged, Reruns, Seen, Trial};
use super::trials::Shown;
use crate::narrator::{Timeline, time_of};
use crate::rerun::{Limit, occurrences, rerun, stop_after};

/// Bounds of the number of repetitions. Between them, all repetitions together send about `MESSAGES_MAX` messages.
const REPEATS_MIN: u64 = 8;
const REPEATS_MAX: u64 = 96;
const MESSAGES_MAX: u64 = 4_000_000;
/// If a guarantee breaks without faults, and an anomaly needs more than so many, they only set its timing.
const SPECIFIC_MAX: usize = 2;

/// What the repetitions say about an anomaly. Faults are places in [`Run::faults`], in order of injection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Blame {
    /// It also happens without faults, or another one of its guarantee does.
    None { is_same: bool },
    /// It is gone without any one of these. Not all earlier faults may have been tested.
    Each { faults: Vec<usize>, is_complete: bool, breaks_anyway: bool },
    /// It needs faults, but no single one. This one is enough.
    Several { enough: Option<usize> },
    /// It needs faults, but no single one of those that touched its slice.
    Remote,
    /// What a few repetitions of a costly run have shown.
    Tried(Shown),
    /// No repetition was left for it. The record suggests this fault.
    Suspected(usize),
    /// No fault had begun before it.
    EarlierStart,
    /// The repetitions were used up.
    Untested,
    /// There were no repetitions. These faults were active.
    NotRepeated { active: Vec<usize> },
}

impl Blame {
    /// Takes these faults out of the needed ones and returns them, unless no other fault is needed.
    pub fn set_aside(&mut self, side_faults: &[usize]) -> Vec<usize> {
        match self {
            Self::Each { faults, .. } if faults.iter().any(|it| !side_faults.contains(it)) => {
                faults.extract_if(.., |fault| side_faults.contains(fault)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// The faults that a cause can name.
    pub fn faults(&self) -> &[usize] {
        if let Self::NotRepeated { active } = self { active } else { self.needed() }
    }

    /// The faults that were shown to lead to the anomaly, or else the suspected one.
    pub fn needed(&self) -> &[usize] {
        match self {
            Self::Each { faults, .. } => faults,
            Self::Several { enough } => enough.as_slice(),
            Self::Tried(shown) => &shown.needed,
            Self::Suspected(fault) => std::slice::from_ref(fault),
            Self::None { .. }
            | Self::Remote
            | Self::EarlierStart
            | Self::Untested
            | Self::NotRepeated { .. } => &[],
        }
    }
}

pub(super) struct Needed<'a> {
    case: Case<'a>,
    run: &'a Run,
    /// Each occurrence that was injected, in order of time, with its place in the run.
    injected: Vec<(usize, ScheduledFault)>,
    shown: BTreeMap<Trial, Judged>,
    repeats_max: usize,
    limit: Limit<'a>,
    /// When the reruns for the current anomaly stop, unless they are whole.
    until_ns: Option<u64>,
}

impl Reruns for Needed<'_> {
    fn blame(&mut self, anomaly: &Anomaly, touched: Option<&[usize]>) -> Blame {
        let this = Identity::from_anomaly(anomaly, self.run);
        let at_ns = time_of(self.run, anomaly);
        // The anomalies of a run share their reruns, so these reach the last one that they can show.
        let is_early = |other: &&Anomaly| needs_no_end(&other.code);
        let last_ns =
            self.run.anomalies().filter(is_early).map(|other| time_of(self.run, other)).max();
        self.until_ns = match last_ns {
            Some(ns) if is_early(&anomaly) => stop_after(self.run, ns),
            _ => None,
        };
        self.tested(&this, at_ns, touched).unwrap_or(Blame::Untested)
    }

    fn seen(&mut self, trial: &Trial, this: &Identity<'_>) -> Option<Seen> {
        let judged = self.judged(trial)?;
        let seen = judged.seen(this);
        // A member was not needed only if the very same operations go wrong without it.
        let is_other = !trial.spared.is_empty() && !this.is_exactly_among(&judged.anomalies);
        Some(if is_other { seen.min(Seen::Like) } else { seen })
    }
}

impl<'a> Needed<'a> {
    pub fn new(case: Case<'a>, timeline: &'a Timeline<'a>, limit: Limit<'a>) -> Self {
        let run = timeline.run;
        let injected = |(at, one): (Option<usize>, _)| Some((at?, one));
        let mut injected = Vec::from_iter(occurrences(case, run).filter_map(injected));
        injected.order_by(|(at, _)| run.faults[*at].injected_ns);
        let shown = BTreeMap::from([(Trial::whole(run), Judged::from_run(run))]);
        let repeats_max =
            (MESSAGES_MAX / run.messages.max(1)).clamp(REPEATS_MIN, REPEATS_MAX) as usize;
        Self { case, run, injected, shown, repeats_max, limit, until_ns: None }
    }

    fn tested(
        &mut self,
        this: &Identity<'_>,
        at_ns: u64,
        touched: Option<&[usize]>,
    ) -> Option<Blame> {
        let all = self.injected.len();
        let calm = self.without(0, all)?;
        if this.is_among(calm) {
            return Some(Blame::None { is_same: true });
        }
        let (is_usual, breaks_anyway) = (this.has_like_among(calm), this.has_code_among(calm));
        let count = if touched.is_some() { all } else { self.up_to_harm(this, at_ns)? };
        let (mut needed, mut shifting, mut is_complete) = (Vec::new(), None, true);
        let has_touched =
            |place: &usize| touched.is_none_or(|all| all.contains(&self.injected[*place].0));
        let suspects = Vec::from_iter((0..count).rev().filter(has_touched));
        let without_each = suspects.iter().map(|place| self.trial(|other| other != *place));
        self.run_all(&Vec::from_iter(without_each));
        for &place in &suspects {
            match self.without(place, place + 1) {
                None => is_complete = false,
                Some(shown) if this.is_among(shown) => {}
                // Such a fault only decides which operations the anomaly hits.
                Some(shown) if this.has_like_among(shown) => shifting = shifting.or(Some(place)),
                Some(_) => needed.push(place),
            }
        }
        // Without a slice, the last fault that decides this instance is likelier its cause than one that only led up to it.
        if let Some(place) = shifting.filter(|place| {
            touched.is_none() && needed.first().is_some_and(|latest| place > latest)
        }) {
            needed.insert(0, place);
        }
        // The faults before one that suffices for a like anomaly only decide which operations it hits, too.
        let mut can_begin =
            |place: &usize| self.without(0, *place).is_some_and(|shown| this.has_like_among(shown));
        if let Some(last) = needed[..needed.len().saturating_sub(1)].iter().position(&mut can_begin)
        {
            needed.truncate(last + 1);
        }
        let is_remote =
            |place: &usize| this.is_long_after(&self.run.faults[self.injected[*place].0]);
        let is_timing =
            needed.len() > SPECIFIC_MAX || needed.iter().chain(&shifting).all(is_remote);
        if is_usual && needed.is_empty() || breaks_anyway && is_timing {
            return Some(Blame::None { is_same: false });
        }
        if needed.is_empty() {
            needed.extend(shifting);
        }
        let faults = Vec::from_iter(needed.iter().rev().map(|place| self.injected[*place].0));
        if !faults.is_empty() {
            return Some(Blame::Each { faults, is_complete, breaks_anyway });
        }
        if !is_complete {
            return None;
        }
        if suspects.is_empty() {
            return Some(if breaks_anyway {
                Blame::None { is_same: false }
            } else {
                Blame::Remote
            });
        }
        let suffices = |place: &usize| {
            self.with(|other| other == *place).is_some_and(|shown| this.is_among(shown))
        };
        if let Some(place) = suspects.iter().copied().take(SPECIFIC_MAX).find(suffices) {
            return Some(Blame::Several { enough: Some(self.injected[place].0) });
        }
        // To say that no single fault is needed, the other faults must be tested too.
        for place in (0..count).filter(|place| !suspects.contains(place)) {
            if !this.is_among(self.without(place, place + 1)?) {
                return Some(Blame::Remote);
            }
        }
        Some(Blame::Several { enough: None })
    }

    /// The number of first faults with which the anomaly happens, while it does not with one less.
    fn up_to_harm(&mut self, this: &Identity<'_>, at_ns: u64) -> Option<usize> {
        let is_before = |(at, _): &(usize, _)| self.run.faults[*at].injected_ns <= Some(at_ns);
        let (before, all) = (self.injected.partition_point(is_before), self.injected.len());
        // What is left undone is dated by the operation, and its fault may come later.
        let is_enough = this.is_among(self.without(before, all)?);
        let (mut too_few, mut enough) = if is_enough { (0, before) } else { (before, all) };
        while too_few + 1 < enough {
            let count = too_few.midpoint(enough);
            if this.is_among(self.without(count, all)?) {
                enough = count;
            } else {
                too_few = count;
            }
        }
        Some(enough)
    }

    /// The anomalies of the run without the faults in `from..to`; `None` if no repetition is left.
    fn without(&mut self, from: usize, to: usize) -> Option<&[Trail]> {
        self.with(|place| !(from..to).contains(&place))
    }

    /// The anomalies of the run with only the faults that stay.
    fn with(&mut self, stays: impl Fn(usize) -> bool) -> Option<&[Trail]> {
        let trial = self.trial(stays);
        Some(&self.judged(&trial)?.anomalies)
    }

    fn trial(&self, stays: impl Fn(usize) -> bool) -> Trial {
        let kept = (0..self.injected.len()).filter(|place| stays(*place));
        let whole = Trial::with(kept.map(|place| self.injected[place].0));
        // The run without faults is whole, because it also shows whether the guarantee breaks anyway.
        if whole == Trial::with([]) || self.shown.contains_key(&whole) {
            return whole;
        }
        Trial { until_ns: self.until_ns, ..whole }
    }

    fn judged(&mut self, trial: &Trial) -> Option<&Judged> {
        self.run_all(std::slice::from_ref(trial));
        self.shown.get(trial)
    }

    /// Runs the trials that are new on all cores, as far as repetitions are left.
    fn run_all(&mut self, trials: &[Trial]) {
        let Self { case, run, .. } = *self;
        let left = (self.repeats_max + 1).saturating_sub(self.shown.len());
        let new =
            Vec::from_iter(trials.iter().filter(|it| !self.shown.contains_key(it)).take(left));
        for batch in new.chunks(self.limit.parallel_max(run)) {
            let granted =
                Vec::from_iter(batch.iter().copied().take_while(|_| !self.limit.is_over()));
            let judged =
                parallel::map(&granted, |trial| Judged::from_run(&rerun(case, run, trial)));
            self.shown.extend(granted.into_iter().cloned().zip(judged));
        }
    }
}
