//! What the anomalies of a real program need, as data. The gate tells bugs apart by it.
//!
//! A cause tests only the first anomaly of each guarantee. Here, so does the first of each assertion, and the first near
//! each kind of fault: a frequent bug would otherwise hide a later one in the same run.

use std::collections::BTreeSet;

use wrack_checkers::explanation::is_excess;
use wrack_history::picture::Cause;
use wrack_history::stack::{Act, Hit, Stack};
use wrack_history::{Anomaly, FaultKind, Run, SmolStr};
use wrack_plain_text::asserted;
use wrack_runner::Case;

use super::context::AnomalyContext;
use super::identity::Identity;
use super::needed::Blame;
use super::rerun::{Reruns, Seen, Trial};
use super::stalled::Stalled;
use super::stop::{Stop, hit_of};
use super::suspects;
use super::trials::Trials;
use crate::narrator::Timeline;

/// What one anomaly needs.
#[derive(Clone, Debug, Default)]
pub struct Conditions {
    /// The kinds of its faults, or the actions of failpoints, without stalls; `None` if the runs did not tell.
    pub faults: Option<BTreeSet<SmolStr>>,
    /// Where a member stood when the last of them, or a stall, hit it.
    pub stack: Option<Stack>,
    /// Whether the fault probably has to hit there, and not just at any time.
    pub needs_call_site: bool,
}

/// The causes of a traced run, and for each of its anomalies in order of time its conditions, if it was tested.
pub fn find_all(run: &Run, case: Case<'_>) -> (Vec<Cause>, Vec<Option<Conditions>>) {
    let timeline = &Timeline::from_run(run);

    let trials = Trials::new(case, timeline, &|| false);
    let mut collector = Collector {
        trials,
        timeline,
        tested: BTreeSet::new(),
        is_tested: false,
        found: Vec::new(),
    };
    (super::causes(timeline, &mut collector), collector.found)
}

struct Collector<'a> {
    trials: Trials<'a>,
    timeline: &'a Timeline<'a>,
    /// The guarantee, the direction, the assertion and the kind of the nearest fault of each anomaly that got runs.
    tested: BTreeSet<(SmolStr, bool, Option<SmolStr>, Option<SmolStr>)>,
    /// Whether the current anomaly is one of them.
    is_tested: bool,
    found: Vec<Option<Conditions>>,
}

impl Reruns for Collector<'_> {
    fn has_client_program(&self) -> bool {
        self.trials.has_client_program()
    }

    fn blame(&mut self, anomaly: &Anomaly, touched: Option<&[usize]>) -> Blame {
        let (run, all) = (self.timeline.run, suspects::find_all(self.timeline, anomaly));
        let near = suspects::likeliest(&all).map(|at| all[at]).filter(|it| it.likelihood.is_near);
        let assertion = asserted::name(run, anomaly).cloned();
        let key = (
            anomaly.code.clone(),
            is_excess(anomaly),
            assertion,
            near.map(|it| kind(run, it.fault)),
        );
        self.is_tested = self.tested.insert(key);
        if self.is_tested {
            self.trials.renew(&anomaly.code);
        }
        self.trials.blame(anomaly, touched)
    }

    fn seen(&mut self, trial: &Trial, this: &Identity<'_>) -> Option<Seen> {
        self.trials.seen(trial, this)
    }

    fn conclude(&mut self, context: &AnomalyContext<'_>, blame: &Blame) {
        let is_known = !matches!(blame, Blame::Untested | Blame::Suspected(_));
        let conditions = || if is_known { conditions(context) } else { Conditions::default() };
        self.found.push(self.is_tested.then(conditions));
    }
}

fn kind(run: &Run, fault: usize) -> SmolStr {
    let fault = &run.faults[fault];
    if fault.kind != FaultKind::Failpoint {
        return fault.kind.clone();
    }
    fault.settings.choice("action").unwrap_or_else(|| FaultKind::Crash.into())
}

fn conditions(context: &AnomalyContext<'_>) -> Conditions {
    if let Some(race) = context.race {
        let stack = match race.stall {
            Stalled::Scheduler(stall) => stall.stack.clone(),
            Stalled::Failpoint(stop) => stop.stack.map(|stood| stood.stack.clone()),
        };
        return Conditions { faults: Some(BTreeSet::new()), stack, needs_call_site: true };
    }
    let faults = context.needed().filter_map(|(at, fault)| match hit_of(fault) {
        Some(Hit::Stall) => None,
        Some(Hit::PowerFailure) if context.confirmed.is_crash_enough => {
            Some(FaultKind::Crash.into())
        }
        _ => Some(kind(context.timeline.run, at)),
    });
    if let Some(needed) = context.stall {
        let stack = needed.logged.stall.stack.clone();
        return Conditions { faults: Some(faults.collect()), stack, needs_call_site: true };
    }
    let stop = context.needed().filter_map(|(at, _)| context.decisive(at)).max_by_key(|it| it.ns);
    Conditions {
        faults: Some(faults.collect()),
        stack: stop.and_then(|stop| Some(stop.stack?.stack.clone())),
        needs_call_site: stop.is_some_and(|stop| needs_call_site(context, stop)),
    }
}

/// Data that is not synced is lost wherever the power fails, and data that is only in memory wherever a member crashes.
fn needs_call_site(context: &AnomalyContext<'_>, stop: Stop<'_>) -> bool {
    let place = stop.stack.filter(|stood| stood.passed_ns.is_none()).and_then(|stood| stood.place);
    let Some((_, act)) = place else { return false };
    let is_loss = context.acknowledged().any(|change| change.invoke.ns < stop.ns);
    match stop.hit {
        Hit::PowerFailure if !context.confirmed.is_crash_enough => false,
        Hit::Crash | Hit::PowerFailure => act != Act::Send || !is_loss,
        Hit::Stall => !context.is_past_stall(stop),
        Hit::Pause => false,
    }
}
