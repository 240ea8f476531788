//! Generates a day from an architecture: it searches for faults that make good exercises, and tries actions against each.

mod candidates;

use candidates::Candidate;
use toml::{Table, Value};
use wrack_history::Run;
use wrack_history::duration::{SECOND, format};
use wrack_plain_text::text;
use wrack_reports::play::clock;
use wrack_review::{correct_variant, is_part_of_system};
use wrack_runner::Catalogue;
use wrack_scenario::{Remarks, Scenario, Step, read, read_playlist, section_of, write};

use super::effect::ActionEffect;
use super::step::LiveStep;
use super::{check, incident};
use crate::Refusal;
use crate::moves::{Kind, Move, TimedMove};
use crate::score::{Baseline, Score};
use crate::stage::{Outcome, Stage};

const STEPS_MAX: usize = 3;
/// The name of a scenario while it is tried.
const DRAFT_FILE: &str = "incident.toml";
/// The search gives up after this many faults.
const CANDIDATES_MAX: usize = 20;
const LENGTH_NS: u64 = 80 * SECOND;
const QUIET_NS: u64 = 15 * SECOND;
/// The time that the runbook needs for its diagnosis.
const DIAGNOSIS_NS: u64 = 10 * SECOND;

/// The files of a generated day.
pub struct GeneratedDay {
    /// The game day.
    pub playlist: String,
    /// The file name and the scenario of each step.
    pub incidents: Vec<(String, String)>,
}

struct Search<'a> {
    /// The architecture without faults.
    healthy: Scenario,
    designs: &'a Catalogue,
    seed: u64,
    /// All candidates share it.
    baseline: Option<Baseline>,
}

/// The day of this seed. Its steps have different kinds of faults in different parts. Each passes the same check as a
/// written step, and has an action that does harm.
pub fn generate(
    scenario: &Scenario,
    designs: &Catalogue,
    seed: u64,
) -> Result<GeneratedDay, Refusal> {
    if scenario.architecture.is_none() || !scenario.has_endless_load() {
        return Err("a day can be generated only from an architecture with a request rate, such as architectures/shop".into());
    }
    let mut search = Search { healthy: healthy(scenario), designs, seed, baseline: None };
    let mut candidates = candidates::faults(scenario, seed);
    let mut steps = Vec::new();
    let mut incidents = Vec::new();
    let mut tried = 0;
    while steps.len() < STEPS_MAX && tried < CANDIDATES_MAX && !candidates.is_empty() {
        let candidate = candidates.remove(0);
        tried += 1;
        let Some((mut step, incident)) = search.try_fault(&candidate)? else { continue };
        let file = format!("incident-{}.toml", steps.len() + 1);
        step.insert("scenario".into(), file.as_str().into());
        steps.push(step);
        incidents.push((file, incident));
        candidates.retain(|other| !other.is_like(&candidate));
    }
    if steps.is_empty() {
        return Err(format!(
            "none of {} broke an SLO or a guarantee in a way that a team can find and mitigate: try another --seed",
            text::counted(tried as u64, "faults")
        ));
    }
    Ok(GeneratedDay { playlist: search.playlist(steps), incidents })
}

fn healthy(scenario: &Scenario) -> Scenario {
    let mut healthy = scenario.clone();
    healthy.faults.retain(is_part_of_system);
    healthy.title = "A generated incident".into();
    healthy.variants = vec![correct_variant(scenario)];
    healthy.swarm = None;
    healthy.seed = None;
    healthy.stays_down.clear();
    healthy.beyond_model = true;
    healthy.phases.faults_ns = LENGTH_NS;
    healthy.phases.quiet_ns = QUIET_NS;
    healthy
}

impl Search<'_> {
    /// The step and its scenario; `None` if the fault makes a poor exercise.
    fn try_fault(&mut self, candidate: &Candidate) -> Result<Option<(Table, String)>, Refusal> {
        let names = self.designs.names();
        let incident = write(&self.healthy, &names, &Remarks::default())
            + &section_of("fault", candidate.keys.clone());
        // Not every node can have every fault.
        let Ok(scenario) = read(DRAFT_FILE, &incident, &names) else { return Ok(None) };
        let mut actions = Vec::from(candidates::shortcuts(&scenario));
        let draft = self.playlist(vec![with_actions(Table::new(), &actions)]);
        let mut live = self.open(&self.step(&scenario, &draft)?)?;
        let flaws = check::of_incident(&mut live)?;
        if flaws.contains(&check::Flaw::Unhealthy) {
            return Err(check::Flaw::Unhealthy.to_string());
        }
        let broken = broken_promises(&live.outcome.observation.run);
        if !flaws.is_empty() || broken.is_empty() {
            return Ok(None);
        }
        let at_ns = live.call.at_ns + DIAGNOSIS_NS;
        let idle = live.trials.score(&live.stage, &[])?;
        let mut effects = Vec::new();
        let mut best = None::<(TimedMove, Score)>;
        for what in candidate.remedies(&scenario) {
            let moves = [TimedMove::new(at_ns, what)];
            let Ok(score) = live.trials.score(&live.stage, &moves) else { continue };
            effects.push(live.trials.effect(&live.stage, &moves, 0)?);
            if score.mitigates(&idle) && best.as_ref().is_none_or(|(_, best)| score.beats(best)) {
                best = Some((moves[0].clone(), score));
            }
        }
        let Some((response, _)) = best else { return Ok(None) };
        // During a full outage nothing can make things worse, so a shortcut is tried together with the response.
        for index in 0..actions.len() {
            let moves = [response.clone(), TimedMove::new(at_ns, Move::Offered { index })];
            let mut effect = live.trials.effect(&live.stage, &moves, 1)?;
            effect.title += ", in addition to the runbook's response";
            effects.push(effect);
        }
        if !effects.iter().any(ActionEffect::is_harmful) {
            return Ok(None);
        }
        actions.extend(runbook_action(&response.what));
        let step = texts(candidate, &live, &idle, &broken, &effects);
        Ok(Some((with_actions(step, &actions), incident)))
    }

    fn step(&self, scenario: &Scenario, playlist: &str) -> Result<Step, Refusal> {
        let read =
            read_playlist("day.toml", playlist, &self.designs.names(), |_, _| Ok(scenario.clone()));
        Ok(read.map_err(|mistakes| mistakes.render(false))?.steps.remove(0))
    }

    fn open(&mut self, step: &Step) -> Result<LiveStep, Refusal> {
        let (stage, changes) = incident::stage(step, self.designs, None)?;
        let baseline = match &self.baseline {
            Some(baseline) => baseline.clone(),
            None => self.baseline.insert(sound_baseline(&stage)?).clone(),
        };
        LiveStep::with_baseline(step, stage, changes, baseline)
    }

    /// The text of the day.
    fn playlist(&self, steps: Vec<Table>) -> String {
        let mut day = toml::toml! {
            objective = "Can we find the failing component of our own system, and limit the damage?"
        };
        day.insert("title".into(), format!("Game day {}", self.seed).into());
        day.insert("step".into(), steps.into());
        format!("# Wrack generated this day. The file contains the answers.\n{day}")
    }
}

/// Refuses a system whose data goes wrong by itself. Its day would page the team for that, and then blame an unrelated fault.
fn sound_baseline(stage: &Stage) -> Result<Baseline, Refusal> {
    let Outcome { observation, charts, .. } = incident::without_incident(stage)?;
    let mut anomalies = observation.run.anomalies();
    if let Some(anomaly) = anomalies.find(|one| !wrack_guarantees::profile(&one.code).is_liveness) {
        return Err(format!(
            "the system violates {} even without a fault: fix that first (`wrack run` shows the cause), or remove the promise",
            text::name_of(&anomaly.code)
        ));
    }
    Ok(Baseline::new(&observation, &charts, LENGTH_NS))
}

/// Completes the keys that describe a step's incident.
fn with_actions(mut step: Table, actions: &[Table]) -> Table {
    step.insert("scenario".into(), DRAFT_FILE.into());
    step.insert("length".into(), format(LENGTH_NS).into());
    step.insert("hidden".into(), true.into());
    step.insert("action".into(), actions.to_vec().into());
    step
}

/// The SLOs and guarantees that a run breaks.
fn broken_promises(run: &Run) -> Vec<String> {
    let missed = run.slos.iter().filter(|slo| slo.met == Some(false));
    let violated = run.judgements.iter().filter(|judgement| !judgement.anomalies.is_empty());
    let missed = missed.map(|slo| format!("the SLO {}", slo.name));
    missed
        .chain(violated.map(|one| format!("the guarantee {}", text::name_of(&one.code))))
        .collect()
}

/// The runbook takes an action that the team also has, so a button of its own would only give the answer away.
fn runbook_action(what: &Move) -> Option<Table> {
    let (Kind::Action(kind), mut keys) = what.section()? else { return None };
    keys.insert("title".into(), what.title().into());
    keys.insert("kind".into(), kind.name().into());
    keys.insert("takes".into(), format(what.effort_ns()).into());
    keys.insert("after".into(), format(DIAGNOSIS_NS).into());
    keys.insert("button".into(), false.into());
    Some(keys)
}

/// The step's title, page, hints and answer.
fn texts(
    candidate: &Candidate,
    live: &LiveStep,
    idle: &Score,
    broken: &[String],
    effects: &[ActionEffect],
) -> Table {
    let Candidate { node, predicate, .. } = candidate;
    let mut answer = format!(
        "From {} on, {node} {predicate}. Doing nothing breaks {}. Wrack tried each of these actions {} after the call.",
        clock(idle.began_ns.unwrap_or(0)),
        text::list(broken),
        text::short_duration(DIAGNOSIS_NS),
    );
    for effect in effects {
        answer += &format!(" {}. {}.", effect.title, effect.effect());
    }
    let hints = vec![
        "Follow a request through the diagram. Which calls fail or take longer than before?"
            .to_owned(),
        format!("Read the log of {node}, and the logs of the nodes that call it."),
    ];
    let texts = [
        ("title", Value::from(format!("{node} {predicate}"))),
        (
            "question",
            format!("{} What is wrong?", live.outcome.charts.page(live.call.at_ns)).into(),
        ),
        ("answer", answer.into()),
        ("hints", hints.into()),
    ];
    texts.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
}
