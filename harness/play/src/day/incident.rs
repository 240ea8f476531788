//! Turns the scenario of a step into an incident that waits for the team.

use wrack_explain::picture::observation::DEFAULT_ALERTING;
use wrack_history::action::{Part, is_action, is_action_id};
use wrack_history::catalogue::Lasting;
use wrack_history::duration::SECOND;
use wrack_history::{FaultKind, When};
use wrack_reports::play::{Charts, clock};
use wrack_review::correct_variant;
use wrack_runner::{Case, Catalogue};
use wrack_scenario::{Change, Exercise, Scenario, Step};

use crate::score::{Baseline, Score};
use crate::stage::{Fit, Outcome, Rules, Stage};
use crate::{Refusal, settings};

/// The charts show at least this much of the healthy system.
const CALM_NS: u64 = 10 * SECOND;
/// Unless the step says otherwise, an exercise lasts this long, or as long as the scenario if that is longer.
const LENGTH_NS: u64 = 90 * SECOND;
/// Each move runs real programs again, so their exercises are shorter.
const LENGTH_NS_OF_PROGRAMS: u64 = 30 * SECOND;
/// Without an alert or a complaint, somebody notices a symptom after this time, and an incident without one after twice as long.
const NOTICED_AFTER_NS: u64 = 5 * SECOND;
/// If an alert fires this soon after the first symptom, the exercise starts with it.
const ALERT_AWAITED_NS: u64 = 20 * SECOND;

/// How the team learns of an incident.
pub(super) struct Call {
    pub at_ns: u64,
    pub words: String,
}

/// The stage of a step, and its change log in the time of the exercise.
pub(super) fn stage(
    step: &Step,
    designs: &Catalogue,
    fit: Option<Fit>,
) -> Result<(Stage, Vec<Change>), Refusal> {
    let Step { plan, exercise, .. } = step;
    let case = Case {
        scenario: &plan.scenario,
        design: designs.of(&plan.scenario),
        variant: &plan.variant,
    };
    let rules =
        Rules::Exercise { offered: exercise.actions.clone(), concealed: exercise.conceal.clone() };
    let mut stage = Stage::new(case, designs.names(), plan.seeds.start, rules);
    let mut length_ns = LENGTH_NS;
    if !Stage::is_simulated(case) {
        let is_repeatable = plan.scenario.system().is_some_and(|system| system.abilities().repeats);
        let fit = fit.filter(|_| is_repeatable).ok_or(
            "each move runs the step again, which needs a design, an architecture, or real programs with `--time virtual`",
        )?;
        stage.programs = Some((fit, designs.clone()));
        length_ns = LENGTH_NS_OF_PROGRAMS;
        // Random stalls would differ between the runs that are compared.
        stage.scenario.stalls_per_million.get_or_insert(0);
    }
    let scenario = &mut stage.scenario;
    scenario.beyond_model = true;
    scenario.alert = scenario.alert.take().or(Some(DEFAULT_ALERTING));
    let mut delay_ns = 0;
    if scenario.has_endless_load() {
        delay_ns = delay(scenario);
        let usual_ns =
            length_ns.max(scenario.phases.faults_ns + scenario.phases.quiet_ns + delay_ns);
        scenario.phases.faults_ns =
            exercise.length_ns.unwrap_or(usual_ns).max(scenario.phases.faults_ns + delay_ns);
    }
    prolong_faults(scenario, exercise, &stage.names);
    if stage.programs.is_none() {
        stage.dials = settings::of_operators(&stage.scenario, stage.design.info);
    }
    stage
        .dials
        .retain(|dial| !exercise.conceal.iter().any(|name| dial.key == format!("design.{name}")));
    let changes = exercise
        .changes
        .iter()
        .map(|change| Change { at_ns: change.at_ns + delay_ns, ..change.clone() });
    Ok((stage, changes.collect()))
}

/// Moves all timed events later, so that the first one follows a calm. Returns by how much.
fn delay(scenario: &mut Scenario) -> u64 {
    let faults = scenario.faults.iter_mut().filter_map(|entry| match &mut entry.when {
        When::At(ns) => Some(ns),
        When::OnFact { .. } | When::OnCondition { .. } => None,
    });
    let rate_changes = scenario.load_shape.rate_changes.iter_mut().map(|change| &mut change.at_ns);
    let times = Vec::from_iter(faults.chain(rate_changes));
    let first_ns = times.iter().map(|ns| **ns).min().unwrap_or(CALM_NS);
    let delay_ns = CALM_NS.saturating_sub(first_ns).next_multiple_of(SECOND);
    for ns in times {
        *ns += delay_ns;
    }
    delay_ns
}

/// A surge, and a fault that the team can repair, last for the whole exercise unless the story says that the fault heals. A fault that recurs
/// then happens only once.
fn prolong_faults(scenario: &mut Scenario, exercise: &Exercise, names: &wrack_history::Catalogue) {
    for entry in scenario.faults.iter_mut().filter(|entry| !is_action(&entry.fault.kind)) {
        let kind = &entry.fault.kind;
        let is_lasting = names.fault(kind).is_some_and(|info| info.lasts == Lasting::For);
        let can_be_mitigated =
            Part::broken_by(kind).is_some() || kind == FaultKind::LoadSurge.name();
        if is_lasting && !is_scripted(kind) && can_be_mitigated && !exercise.heals.contains(kind) {
            entry.lasts_ns = None;
            entry.every_ns = None;
            entry.times = 1;
        }
    }
}

/// Whether a fault keeps the timing of its scenario. Its length is the time in which it can strike, or that of a restore.
fn is_scripted(kind: &str) -> bool {
    kind == FaultKind::Failpoint.name() || kind == FaultKind::Restore.name()
}

/// How a case behaves without its incident until its load ends, for the offline pages.
pub(super) fn baseline(
    case: Case<'_>,
    designs: &Catalogue,
    seed: u64,
) -> Result<Baseline, Refusal> {
    let mut stage = Stage::new(case, designs.names(), seed, Rules::Sandbox);
    stage.scenario.beyond_model = true;
    let Outcome { observation, charts, .. } = without_incident(&stage)?;
    Ok(Baseline::new(&observation, &charts, observation.run.phases.quiet_end_ns))
}

/// How a step behaves without its incident until the exercise ends.
pub(super) fn baseline_of(stage: &Stage) -> Result<Baseline, Refusal> {
    let Outcome { observation, charts, .. } = without_incident(stage)?;
    Ok(Baseline::new(&observation, &charts, stage.scenario.phases.faults_ns))
}

/// Runs the step without its incident: without faults, scripted actions and the variant's bug.
///
/// If the incident is a bug, the recurring crashes and restores that expose it stay, because no team can end them and the correct design
/// has to cope with them. If there is neither a bug nor a fault, the incident is the change of the load.
pub(super) fn without_incident(stage: &Stage) -> Result<Outcome, Refusal> {
    let mut healthy = stage.scenario.clone();
    if stage.has_bug() {
        healthy.variants = vec![correct_variant(&stage.scenario)];
    } else if healthy.faults.iter().all(|entry| matches!(entry.when, When::OnCondition { .. })) {
        healthy.load_shape.rate_changes.clear();
    }
    healthy.faults.retain(|entry| {
        let is_automatic = is_action_id(entry.id) && matches!(entry.when, When::OnCondition { .. });
        let is_recurring =
            entry.every_ns.is_some() || entry.fault.settings.integer("count") > Some(1);
        is_automatic || stage.has_bug() && is_scripted(&entry.fault.kind) && is_recurring
    });
    healthy.stays_down.clear();
    stage.run_instead(&healthy)
}

/// The first alert or complaint of the run without actions, or else the moment at which somebody notices a symptom.
pub(super) fn call(idle: &Outcome, score: &Score, end_ns: u64) -> Call {
    let symptom_ns = score.first_symptom_ns.map(|ns| ns.next_multiple_of(SECOND));
    let symptom_ns = symptom_ns.unwrap_or(score.began_ns.unwrap_or(0) + NOTICED_AFTER_NS);
    let alert = score.alert.as_ref().filter(|alert| alert.at_ns <= symptom_ns + ALERT_AWAITED_NS);
    let first = match alert {
        Some(alert) => (alert.at_ns, format!("The alert “{}” fired", alert.name)),
        None => (
            symptom_ns + NOTICED_AFTER_NS,
            "No alert had fired, but a colleague asked you to take a look".into(),
        ),
    };
    let complaint = idle.observation.complaints.first().filter(|mark| mark.ns < first.0);
    let (ns, what) =
        complaint.map_or(first, |mark| (mark.ns + 1, "Support escalated a complaint".into()));
    let at_ns = rounded_up(ns, &idle.charts).min(end_ns);
    Call { at_ns, words: format!("{what} at {}.", clock(at_ns)) }
}

/// The charts show complete intervals, and the clock whole tenths of a second.
fn rounded_up(ns: u64, charts: &Charts) -> u64 {
    ns.next_multiple_of(charts.interval_ns()).next_multiple_of(SECOND / 10)
}
