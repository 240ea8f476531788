//! A scenario that people play with: it turns their moves into a scenario file, and runs that file.

mod offers;
mod versions;

use toml::{Table, Value};
use wrack_explain::picture::observation::observe;
use wrack_history::action::{ActionKind, FIRST_ID, RATE, TAKES, is_action};
use wrack_history::catalogue::{Catalogue, Lasting};
use wrack_history::duration::{self, format};
use wrack_history::fault::ResolvedFault;
use wrack_history::monitoring::Observation;
use wrack_history::{Setting, SmolStr};
use wrack_plain_text::text;
use wrack_reports::play::Charts;
use wrack_runner::catalogue::DesignEntry;
use wrack_runner::{Case, swarm};
use wrack_scenario::{OfferedAction, Remarks, Scenario, Subject, read, section_of, write};

use crate::Refusal;
use crate::moves::{Kind, Move, TimedMove};
use crate::settings::Dial;

const MOVES_MAX: usize = 200;
/// A page waits for each run, and a server keeps several runs in memory.
const REQUESTS_MAX: u64 = 200_000;
/// The cost of some designs grows faster than their load, so moves can only triple the requests, or raise them to this number.
const RAISED_REQUESTS_MAX: u64 = 30_000;
const EVENTS_MAX: u64 = 10_000_000;
/// The number of actions that a team can carry out at the same time.
const RESPONDERS: usize = 2;
/// The exercises of real programs are short, so their general actions are quick.
const EFFORT_NS_MAX_OF_PROGRAMS: u64 = 3 * duration::SECOND;

/// Puts real programs in the place of a scenario's design. Only a program that can start them has such a function.
pub type Fit = fn(&Scenario, Subject, &wrack_runner::Catalogue) -> Result<Scenario, Refusal>;

pub(crate) struct Stage {
    /// Has one variant, and no swarm.
    pub scenario: Scenario,
    pub design: DesignEntry,
    pub names: Catalogue,
    pub seed: u64,
    pub dials: Vec<Dial>,
    pub rules: Rules,
    /// Present if the scenario has real programs.
    pub programs: Option<(Fit, wrack_runner::Catalogue)>,
}

pub(crate) enum Rules {
    /// Moves take no time, and include faults.
    Sandbox,
    /// Moves take time.
    Exercise {
        offered: Vec<OfferedAction>,
        /// The parameters of the design that the team must not see.
        concealed: Vec<SmolStr>,
    },
}

/// The scenario with some moves.
pub(crate) struct Composed {
    text: String,
    scenario: Scenario,
    beyond_model: Option<String>,
}

/// The run with some moves.
pub(crate) struct Outcome {
    /// The scenario file that repeats it.
    pub text: String,
    pub observation: Observation,
    pub charts: Charts,
    /// Why the moves exceed the failure model of the design, if they do.
    pub beyond_model: Option<String>,
}

/// Why there is no run with some moves.
pub(crate) enum RunError {
    /// These moves are not possible, or their run would be too long. Other moves may work.
    Refused(Refusal),
    /// The real programs did not start, which says nothing about the moves.
    NotStarted(String),
}

impl From<RunError> for Refusal {
    fn from(error: RunError) -> Self {
        match error {
            RunError::Refused(why) => why,
            RunError::NotStarted(why) => format!("The system did not start: {why}"),
        }
    }
}

impl Composed {
    pub fn execute(self, design: &DesignEntry, seed: u64) -> Result<Outcome, RunError> {
        let Self { text, scenario, beyond_model } = self;
        let case = Case { scenario: &scenario, design, variant: &scenario.variants[0] };
        let observation = observe(case, seed);
        if let Some(refusal) = &observation.run.refusal {
            return Err(RunError::NotStarted(refusal.to_string()));
        }
        if observation.is_cut_short {
            return Err(RunError::Refused(too_long(&text::counted(
                scenario.budget.events,
                "events",
            ))));
        }
        Ok(Outcome { text, charts: Charts::new(&observation), observation, beyond_model })
    }
}

impl Stage {
    /// A stage for what this seed draws from a case. It has no dials yet.
    pub fn new(case: Case<'_>, names: Catalogue, seed: u64, rules: Rules) -> Self {
        let mut scenario = swarm::draw(case.scenario, case.design, seed)
            .into_owned()
            .with_sessions(case.scenario.sessions_max());
        scenario.variants = vec![case.variant.clone()];
        scenario.seed = Some(seed).filter(|seed| *seed != 0 || !scenario.branches.is_empty());
        scenario.revision = None;
        scenario.regression = Default::default();
        scenario.budget.events = scenario.budget.events.min(EVENTS_MAX);
        let design = case.design.clone();
        Self { scenario, design, names, seed, dials: Vec::new(), rules, programs: None }
    }

    /// Whether each move can run the case again on the simulator.
    pub fn is_simulated(case: Case<'_>) -> bool {
        case.scenario.subject.is_none() && !case.design.is_service && case.is_cheap_to_repeat()
    }

    /// Whether the variant is a broken one.
    pub fn has_bug(&self) -> bool {
        self.design
            .info
            .variant(&self.scenario.variants[0].variant)
            .is_some_and(|variant| variant.broken)
    }

    /// Adds moves to the scenario's file. The reader of scenarios checks them.
    pub fn compose(&self, moves: &[TimedMove]) -> Result<Composed, Refusal> {
        if moves.len() > MOVES_MAX {
            return Err(format!("A run can have at most {MOVES_MAX} moves."));
        }
        let sections = moves.iter().enumerate().map(|(index, timed)| self.section(index, timed));
        let sections = sections.collect::<Result<String, _>>()? + &self.versions(moves);
        let why = match self.read(&self.scenario, &sections) {
            Ok((text, scenario)) => return Ok(Composed { text, scenario, beyond_model: None }),
            Err(why) => why,
        };
        let lenient = Scenario { beyond_model: true, ..self.scenario.clone() };
        let (text, scenario) = self
            .read(&lenient, &sections)
            .map_err(|why| format!("That is not possible: {why}."))?;
        Ok(Composed { text, scenario, beyond_model: Some(why) })
    }

    pub fn run(&self, moves: &[TimedMove]) -> Result<Outcome, RunError> {
        self.prepare(moves).map_err(RunError::Refused)?.execute(&self.design, self.seed)
    }

    /// The scenario with these moves, unless its run would be too long.
    pub fn prepare(&self, moves: &[TimedMove]) -> Result<Composed, Refusal> {
        let requests_max =
            self.requests_expected(&[]).saturating_mul(3).clamp(RAISED_REQUESTS_MAX, REQUESTS_MAX);
        let composed = self.compose(moves)?;
        if self.requests_expected(moves) > requests_max {
            return Err(too_long(&text::counted(requests_max, "requests")));
        }
        Ok(composed)
    }

    /// Runs another scenario of the same system, with the same seed.
    pub(crate) fn run_instead(&self, scenario: &Scenario) -> Result<Outcome, Refusal> {
        if self.requests_expected(&[]) > REQUESTS_MAX {
            return Err(too_long(&text::counted(REQUESTS_MAX, "requests")));
        }
        let (text, scenario) = self.read(scenario, "")?;
        Ok(Composed { text, scenario, beyond_model: None }.execute(&self.design, self.seed)?)
    }

    /// What became of the move with this index.
    pub fn resolved<'a>(
        &self,
        outcome: &'a Outcome,
        index: usize,
        what: &Move,
    ) -> Option<&'a ResolvedFault> {
        let id =
            if what.is_fault() { self.id(false, index) } else { FIRST_ID + self.id(true, index) };
        outcome.observation.run.faults.iter().find(|fault| fault.id == id)
    }

    /// How the move with this index ends in the whole run, if it is an action: `failed: n1 did not come back up`.
    pub fn result(&self, outcome: &Outcome, index: usize, what: &Move) -> Option<String> {
        let action = self.resolved(outcome, index, what)?;
        let ending = outcome.observation.run.outcome_of(action)?;
        Some(wrack_plain_text::fault::outcome::result(action, ending))
    }

    pub fn title(&self, what: &Move) -> String {
        self.offered(what).map_or_else(|| what.title(), |offered| offered.title.clone())
    }

    /// The time from a move until its effect.
    pub fn takes_ns(&self, what: &Move) -> u64 {
        if let Some(offered) = self.offered(what) {
            return offered
                .keys
                .get(TAKES)
                .and_then(Value::as_str)
                .and_then(|text| duration::parse(text).ok())
                .unwrap_or(0);
        }
        match self.rules {
            Rules::Sandbox => 0,
            _ if self.programs.is_some() => what.effort_ns().min(EFFORT_NS_MAX_OF_PROGRAMS),
            _ => what.effort_ns(),
        }
    }

    /// When a move takes effect.
    pub fn effect_ns(&self, timed: &TimedMove) -> u64 {
        timed.at_ns.saturating_add(self.takes_ns(&timed.what))
    }

    /// The first time from this one on at which a responder is free for another action.
    pub(crate) fn next_free_ns(&self, moves: &[TimedMove], now_ns: u64) -> u64 {
        let mut busy_until_ns = Vec::from_iter(moves.iter().map(|timed| self.effect_ns(timed)));
        busy_until_ns.sort_unstable();
        busy_until_ns.into_iter().nth_back(RESPONDERS - 1).map_or(now_ns, |ns| ns.max(now_ns))
    }

    pub(crate) fn action_kind(&self, what: &Move) -> Option<ActionKind> {
        match what.section() {
            Some((Kind::Action(kind), _)) => Some(kind),
            _ => self.offered(what)?.kind(),
        }
    }

    /// Whether a move lasts until the player ends it.
    pub fn is_lasting(&self, what: &Move) -> bool {
        let is_undone =
            self.action_kind(what).is_some_and(|kind| kind.info().lasts == Lasting::For);
        let has_end = self.offered(what).is_some_and(|offered| offered.keys.contains_key("for"));
        what.is_fault() || is_undone && !has_end
    }

    /// The moves with this one ended at this time.
    pub(crate) fn with_end(
        &self,
        moves: &[TimedMove],
        index: usize,
        now_ns: u64,
    ) -> Result<Vec<TimedMove>, Refusal> {
        let timed = moves
            .get(index)
            .filter(|timed| self.is_lasting(&timed.what) && timed.stands_at(now_ns));
        let timed = timed.ok_or("That has already ended.")?;
        if now_ns <= self.effect_ns(timed) {
            return Err("That has not taken effect yet. Let some time pass first.".into());
        }
        let mut moves = moves.to_vec();
        moves[index].until_ns = Some(now_ns);
        Ok(moves)
    }

    pub fn offered(&self, what: &Move) -> Option<&OfferedAction> {
        match (what, &self.rules) {
            (Move::Offered { index }, Rules::Exercise { offered, .. }) => offered.get(*index),
            _ => None,
        }
    }

    fn read(&self, scenario: &Scenario, sections: &str) -> Result<(String, Scenario), String> {
        let mut text = String::from(
            "# Saved from `wrack play`. Repeat the session with `wrack run` and this file.\n",
        );
        let variant = &scenario.variants[0].variant;
        if variant != "reference" {
            text += &format!("variant = {}\n", Value::from(variant.as_str()));
        }
        text += &write(scenario, &self.names, &Remarks::default());
        text += sections;
        let read = read(&scenario.path, &text, &self.names).map_err(|mistakes| {
            mistakes.list().first().map(|mistake| mistake.title.clone()).unwrap_or_default()
        })?;
        match (&self.programs, &scenario.subject) {
            (Some((fit, designs)), Some(subject)) => {
                Ok((text, fit(&read, Subject::clone(subject), designs)?))
            }
            _ => Ok((text, read)),
        }
    }

    fn section(&self, index: usize, timed: &TimedMove) -> Result<String, Refusal> {
        let unavailable = || "That action is not available here.".to_owned();
        if !self.allows(&timed.what) {
            return Err(unavailable());
        }
        let takes_ns = self.takes_ns(&timed.what);
        if timed.at_ns.saturating_add(takes_ns) >= self.scenario.phases.faults_ns {
            return Err(format!(
                "It is too late for that: nothing can take effect after {}.",
                text::short_duration(self.scenario.phases.faults_ns)
            ));
        }
        let mut keys = Table::new();
        let mut is_fault = false;
        if let Some((kind, own)) = timed.what.section() {
            is_fault = matches!(kind, Kind::Fault(_));
            let name = match kind {
                Kind::Fault(kind) => kind.name(),
                Kind::Action(kind) => kind.name(),
            };
            keys.insert("kind".into(), name.into());
            keys.extend(own);
            keys.extend((takes_ns > 0).then(|| (TAKES.into(), format(takes_ns).into())));
        }
        keys.extend(self.offered(&timed.what).into_iter().flat_map(|offered| offered.keys.clone()));
        if let Move::Set { key, value } = &timed.what {
            let dial = self.dials.iter().find(|dial| dial.key == *key).ok_or_else(unavailable)?;
            let value = dial.toml(dial.stop(value).ok_or_else(unavailable)?);
            match (&dial.call, key.split_once('.')) {
                (Some(call), _) => keys.extend(versions::rollout(call, index)),
                (None, Some((section, name))) => {
                    keys.insert(
                        section.into(),
                        Table::from_iter([(name.to_owned(), value)]).into(),
                    );
                }
                (None, None) => drop(keys.insert(key.clone(), value)),
            }
        }
        keys.insert("at".into(), format(timed.at_ns).into());
        if let Some(until_ns) = timed.until_ns {
            keys.insert(
                "for".into(),
                format(until_ns.saturating_sub(timed.at_ns + takes_ns)).into(),
            );
        }
        // A move without an effect is the player's business, and must not make the verdict unknown.
        if is_fault {
            keys.insert("min_effect".into(), 0.into());
        } else {
            keys.insert("optional".into(), true.into());
        }
        keys.insert("id".into(), self.id(!is_fault, index).into());
        Ok(section_of(if is_fault { "fault" } else { "action" }, keys))
    }

    /// The `id` of a move in its file, which no fault or action of the scenario has.
    fn id(&self, of_action: bool, index: usize) -> u32 {
        let same =
            self.scenario.faults.iter().filter(|entry| is_action(&entry.fault.kind) == of_action);
        let ids =
            same.map(|entry| if of_action { entry.id.saturating_sub(FIRST_ID) } else { entry.id });
        ids.filter(|id| *id < FIRST_ID).max().map_or(0, |id| id + 1) + index as u32
    }

    /// About how many requests the clients send, given the player's changes to the load.
    fn requests_expected(&self, moves: &[TimedMove]) -> u64 {
        const SAMPLES: u64 = 100;
        let length_ns = self.scenario.phases.faults_ns + self.scenario.phases.quiet_ns;
        let usual_rate = self.scenario.workload.rate_per_kilosecond.max(1);
        let rate_at = |ns: u64| {
            let standing = || moves.iter().filter(|timed| timed.stands_at(ns));
            let set_rates =
                standing().filter_map(|timed| Some((timed.at_ns, self.rate_of(&timed.what)?)));
            let rate =
                set_rates.max_by_key(|(at_ns, _)| *at_ns).map_or(usual_rate, |(_, rate)| rate);
            standing().fold(rate, |rate, timed| match timed.what {
                Move::Surge { multiplier } if ns < self.scenario.phases.faults_ns => {
                    rate.saturating_mul(multiplier.into())
                }
                _ => rate,
            })
        };
        let rates = (0..SAMPLES).map(|sample| u128::from(rate_at(length_ns / SAMPLES * sample)));
        let requests =
            rates.sum::<u128>().saturating_mul(self.scenario.operations_expected().into())
                / u128::from(SAMPLES)
                / u128::from(usual_rate);
        requests.try_into().unwrap_or(u64::MAX)
    }

    fn rate_of(&self, what: &Move) -> Option<u64> {
        let Move::Set { key, value } = what else { return None };
        let dial = self.dials.iter().find(|dial| dial.key == *key && key == RATE)?;
        match dial.stop(value)? {
            Setting::Integer(rate) => Some(rate.unsigned_abs()),
            _ => None,
        }
    }
}

fn too_long(amount: &str) -> Refusal {
    format!(
        "The run would have more than {amount}, which is too long to play. Lower the load, or shorten `phases.faults`."
    )
}
