//! Reruns of a seed with fewer faults or with another setting. All SLOs of a run share them.
//!
//! These reruns are whole, even in a long run. A shorter lease can cause failovers hours later, and a fault can hide a later
//! overload, so the time up to the recovery does not show whether an SLO is met.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use wrack_history::action::is_action;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::mechanism::{ChangedSetting, TcpBehaviour};
use wrack_history::objective_chart::{Blame, ObjectiveChart};
use wrack_history::run::Slo;
use wrack_history::{MetricId, Run};
use wrack_metrics::{Profile, Spans};
use wrack_runner::tuning::Knob;
use wrack_runner::{Case, Purpose, RunRequest, result};
use wrack_scenario::Objective;
use wrack_scenario::slo::selection::TimeSpan;

use super::harm::Harm;
use super::{Sampled, suspects};
use crate::rerun::{self, Limit, Trial};
use crate::tcp::TcpReruns;

/// The reruns for one question send about this many messages, within the bounds that the question has.
const MESSAGES_MAX: u64 = 2_000_000;
/// This many faults are tried alone.
const SINGLES_MAX: usize = 3;
/// An outage was already running if it had begun this long before an action, and had not been over for longer than the next.
const RUNNING_NS: u64 = 200 * MILLISECOND;
const OVER_NS: u64 = 2 * SECOND;

pub(crate) struct Trials<'a> {
    /// Its scenario contains what its swarm drew.
    pub case: Case<'a>,
    pub run: &'a Run,
    limit: Limit<'a>,
    /// Whether the limit has refused a rerun.
    was_denied: Cell<bool>,
    with_faults: RefCell<BTreeMap<Trial, Vec<Slo>>>,
    with_settings: RefCell<Vec<(ChangedSetting, Rc<Run>)>>,
}

impl<'a> Trials<'a> {
    pub fn new(case: Case<'a>, run: &'a Run, limit: Limit<'a>) -> Self {
        let with_faults = BTreeMap::from([(Trial::whole(run), run.slos.clone())]).into();
        Self {
            case,
            run,
            limit,
            was_denied: Cell::new(false),
            with_faults,
            with_settings: RefCell::default(),
        }
    }

    /// The same trials, for a copy of the run that has more details.
    pub(crate) fn with_run(self, run: &'a Run) -> Self {
        Self { run, ..self }
    }

    /// Runs the trial without faults now, if an SLO will need it.
    pub(crate) fn run_calm(&self) {
        if self.run.slos.iter().any(|slo| slo.met == Some(false)) {
            self.with(0, &[]);
        }
    }

    /// The behaviours of TCP without which a service meets the SLO at this place.
    pub(super) fn needed_tcp(&self, place: usize) -> Option<&'static [TcpBehaviour]> {
        let is_met = |rerun: &Run| rerun.slos.get(place).is_some_and(|slo| slo.met == Some(true));
        TcpReruns::new(self.case, self.run, self.limit)?.needed(is_met)
    }

    /// The number of reruns that one question may take.
    pub fn affordable(&self, least: usize, most: usize) -> usize {
        ((MESSAGES_MAX / self.run.messages.max(1)) as usize).clamp(least, most)
    }

    /// The part that faults and actions played in the miss of the SLO at this place, as the fields of its chart.
    pub(super) fn blame(
        &self,
        place: usize,
        objective: &Sampled,
        harm: &Harm<'_>,
    ) -> ObjectiveChart {
        let mut chart = ObjectiveChart::default();
        let ranked = suspects::ranked(self.run, objective).into_iter().map(|(fault, _)| fault);
        let (remedies, causes): (Vec<_>, Vec<_>) =
            ranked.partition(|fault| self.is_remedy(*fault, harm));
        if !self.case.is_cheap_to_repeat() {
            let blame = suspects::blame(self.run, objective);
            chart.blame =
                blame.filter(|blame| blame.fault().is_none_or(|one| causes.contains(&one)));
            return chart;
        }
        let excess =
            |faults: &[usize]| Some(objective.excess(self.with(place, faults)?.measured?.number));
        let met = |faults: &[usize]| self.with(place, faults)?.met;
        if met(&[]) == Some(false) {
            // Reruns differ a little by chance, so a fault must add a quarter to the miss.
            let is_worse = |faults: &[usize]| {
                excess(faults).zip(excess(&[])).is_some_and(|(with, calm)| 4 * with > 5 * calm)
            };
            let worst = causes
                .iter()
                .copied()
                .take(SINGLES_MAX)
                .find(|fault| is_worse(&causes) && is_worse(&[*fault]));
            chart.blame = Some(worst.map_or(Blame::NoFault, Blame::Worsened));
            return chart;
        }
        if met(&[]).is_none() && excess(&[]) > Some(0) {
            return chart;
        }
        if !remedies.is_empty() && met(&causes) == Some(true) {
            chart.harmful_actions.clone_from(&remedies);
        }
        let met = |faults: &[usize]| met(&[faults, &chart.harmful_actions].concat());
        let Some(&likeliest) = causes.first() else { return chart };
        let needed = self.smallest(&causes, &|faults| met(faults) == Some(false));
        let is_tested = met(&[]) != Some(false) && !self.was_denied.get();
        let (Some(needed), true) = (needed, is_tested) else {
            return ObjectiveChart { blame: Some(Blame::Suspected(likeliest)), ..chart };
        };
        let others = Vec::from_iter(causes.iter().copied().filter(|one| !needed.contains(one)));
        let blame = Some(Blame::Tested(needed[0], met(&others)));
        ObjectiveChart { blame, needed_faults: needed, ..chart }
    }

    /// A subset that misses the SLO and does not with one fault fewer, in the order of `faults`; `None` if it costs too much.
    fn smallest(&self, faults: &[usize], misses: &dyn Fn(&[usize]) -> bool) -> Option<Vec<usize>> {
        if let Some(single) = faults.iter().take(SINGLES_MAX).find(|fault| misses(&[**fault])) {
            return Some(vec![*single]);
        }
        let doubled =
            (1..usize::BITS).map(|power| 1 << power).take_while(|count| *count < faults.len());
        let counts =
            doubled.chain([faults.len()]).take_while(|count| *count <= self.affordable(4, 12));
        let mut needed = counts.map(|count| &faults[..count]).find(|some| misses(some))?.to_vec();
        for fault in needed.clone().into_iter().rev() {
            let fewer = Vec::from_iter(needed.iter().copied().filter(|other| *other != fault));
            if !fewer.is_empty() && misses(&fewer) {
                needed = fewer;
            }
        }
        Some(needed)
    }

    /// Whether this is an operator's response: to an alert, or to an outage that was already running.
    fn is_remedy(&self, fault: usize, harm: &Harm<'_>) -> bool {
        let action = &self.run.faults[fault];
        let mut entries = self.case.scenario.faults.iter().filter(|entry| entry.id == action.id);
        let at_ns = action.injected_ns.unwrap_or(0);
        let is_running = harm
            .periods
            .iter()
            .any(|period| period.from_ns + RUNNING_NS < at_ns && at_ns < period.to_ns + OVER_NS);
        let has_earlier_fault = self.run.first_fault_ns().is_some_and(|ns| ns < at_ns);
        is_action(&action.kind)
            && (is_running && has_earlier_fault
                || entries.any(|entry| entry.when.condition().is_some()))
    }

    /// The SLO at this place in a run with only these faults; `None` if that run was not measured.
    fn with(&self, place: usize, faults: &[usize]) -> Option<Slo> {
        let Self { case, run, .. } = *self;
        let mut known = self.with_faults.borrow_mut();
        let trial = Trial::with(faults.iter().copied());
        if !known.contains_key(&trial) && self.limit.is_over() {
            self.was_denied.set(true);
            return None;
        }
        let slos = known.entry(trial).or_insert_with_key(|trial| {
            let mut scenario = rerun::scenario(case, run, trial);
            scenario.slos.iter_mut().for_each(|slo| fix_times(slo, run));
            let request = RunRequest {
                observed: true,
                // The other SLOs may count what a checker finds.
                skips_guarantees: scenario.slos.iter().all(is_about_requests),
                ..RunRequest::new(Case { scenario: &scenario, ..case }, run.seed)
            };
            result::describe(&request, request.execute_and_judge()).slos
        });
        slos.get(place).cloned()
    }

    /// The run, without its history, with one setting changed; `None` if the scenario does not have that setting.
    pub fn turned(&self, knob: &Knob, factor: u32) -> Option<(ChangedSetting, Rc<Run>)> {
        let mut scenario = self.case.scenario.clone();
        let mut variant = self.case.variant.clone();
        let setting = knob.turn(factor, &mut scenario, &mut variant)?;
        let mut known = self.with_settings.borrow_mut();
        if known.iter().all(|(other, _)| *other != setting)
            && self.case.is_cheap_to_repeat()
            && !self.limit.is_over()
        {
            let case = Case { scenario: &scenario, variant: &variant, ..self.case };
            let (run, _) = case.execute(self.run.seed, Purpose::Observation);
            let run = Run { history: Default::default(), call_graph: None, ..run };
            known.push((setting.clone(), run.into()));
        }
        known.iter().find(|(other, _)| *other == setting).cloned()
    }
}

fn is_about_requests(slo: &Objective) -> bool {
    matches!(Profile::of(slo.metric), Profile::Requests(_))
}

/// Gives the SLO the times that it selected in this run, so that a rerun without its fault measures the same times.
fn fix_times(slo: &mut Objective, run: &Run) {
    if slo.metric != MetricId::DrainTime
        && let Some(span) = slo.selection.span.as_ref()
        && let Ok(Spans(ranges)) = Spans::of(run, Some(span))
    {
        slo.selection.span = Some(TimeSpan::Between(ranges));
    }
}
