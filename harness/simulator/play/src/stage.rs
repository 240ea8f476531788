//! A scenario that people play with: it turns their moves into a scenario file, and runs that file.

mod offers;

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
use wrack_scenario::{OfferedAction, Remarks, Scenario, read, section_of, write};

use crate::Refusal;
use crate::moves::{Kind, Move, TimedMove};
use crate::settings::Dial;

const MOVES_MAX: usize = 200;
/// A page waits for each run, and a server keeps several runs in memory.
const REQUESTS_MAX: u64 = 200_000;
/// The cost of some designs grows faster than their load, so moves can only triple the requests, or raise them to this number.
const RAISED_REQUESTS_MAX: u64 = 30_000;
const EVENTS_MAX: u64 = 10_000_000;

pub(crate) struct Stage {
    /// Has one variant, and no swarm.
    pub scenario: Scenario,
    pub design: DesignEntry,
    pub names: Catalogue,
    pub seed: u64,
    pub dials: Vec<Dial>,
    pub rules: Rules,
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

impl Stage {
    /// A stage for what this seed draws from a case. It has no dials yet.
    pub fn new(case: Case<'_>, names: Catalogue, seed: u64, rules: Rules) -> Result<Self, Refusal> {
        if case.scenario.subject.is_some() || case.design.is_service || !case.is_cheap_to_repeat() {
            return Err(crate::ONLY_DESIGNS.into());
        }
        let mut scenario = swarm::draw(case.scenario, case.design, seed)
            .into_owned()
            .with_sessions(case.scenario.sessions_max());
        scenario.variants = vec![case.variant.clone()];
        scenario.seed = Some(seed).filter(|seed| *seed != 0 || !scenario.branches.is_empty());
        scenario.revision = None;
        scenario.regression = Default::default();
        scenario.budget.events = scenario.budget.events.min(EVENTS_MAX);
        Ok(Self { scenario, design: case.design.clone(), names, seed, dials: Vec::new(), rules })
    }

    /// Adds moves to the scenario's file. The reader of scenarios checks them.
    pub fn compose(&self, moves: &[TimedMove]) -> Result<Composed, Refusal> {
        if moves.len() > MOVES_MAX {
            return Err(format!("A run can have at most {MOVES_MAX} moves."));
        }
        let sections = moves.iter().enumerate().map(|(index, timed)| self.section(index, timed));
        let sections = sections.collect::<Result<String, _>>()?;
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

    /// Runs the scenario with these moves.
    pub fn run(&self, moves: &[TimedMove]) -> Result<Outcome, Refusal> {
        let Composed { text, scenario, beyond_model } = self.compose(moves)?;
        let case =
            Case { scenario: &scenario, design: &self.design, variant: &scenario.variants[0] };
        let too_long = |amount: String| {
            format!(
                "The run would have more than {amount}, which is too long to play. Lower the load, or shorten `phases.faults`."
            )
        };
        let requests_max =
            self.requests_expected(&[]).saturating_mul(3).clamp(RAISED_REQUESTS_MAX, REQUESTS_MAX);
        if self.requests_expected(moves) > requests_max {
            return Err(too_long(text::counted(requests_max, "requests")));
        }
        let observation = observe(case, self.seed);
        if observation.is_cut_short {
            return Err(too_long(text::counted(scenario.budget.events, "events")));
        }
        Ok(Outcome { text, charts: Charts::new(&observation), observation, beyond_model })
    }

    /// What became of the move with this index.
    pub fn resolved<'a>(
        &self,
        outcome: &'a Outcome,
        index: usize,
        what: &Move,
    ) -> Option<&'a ResolvedFault> {
        let is_fault = matches!(what.section(), Some((Kind::Fault(_), _)));
        let id = if is_fault { self.id(false, index) } else { FIRST_ID + self.id(true, index) };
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
        if matches!(self.rules, Rules::Sandbox) { 0 } else { what.effort_ns() }
    }

    /// Whether a move lasts until the player ends it.
    pub fn is_lasting(&self, what: &Move) -> bool {
        let is_undone = |kind: ActionKind| kind.info().lasts == Lasting::For;
        match (what.section(), self.offered(what)) {
            (Some((Kind::Fault(_), _)), _) => true,
            (Some((Kind::Action(kind), _)), _) => is_undone(kind),
            (None, offered) => offered.is_some_and(|offered| {
                offered.kind().is_some_and(is_undone) && !offered.keys.contains_key("for")
            }),
        }
    }

    /// The moves with this one ended at this time.
    pub fn with_end(
        &self,
        moves: &[TimedMove],
        index: usize,
        now_ns: u64,
    ) -> Result<Vec<TimedMove>, Refusal> {
        let timed = moves
            .get(index)
            .filter(|timed| self.is_lasting(&timed.what) && timed.stands_at(now_ns));
        let timed = timed.ok_or("That has already ended.")?;
        if now_ns <= timed.at_ns + self.takes_ns(&timed.what) {
            return Err("That has not taken effect yet. Let some time pass first.".into());
        }
        let mut moves = moves.to_vec();
        moves[index].until_ns = Some(now_ns);
        Ok(moves)
    }

    fn offered(&self, what: &Move) -> Option<&OfferedAction> {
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
        match read(&scenario.path, &text, &self.names) {
            Ok(scenario) => Ok((text, scenario)),
            Err(mistakes) => Err(mistakes
                .list()
                .first()
                .map(|mistake| mistake.title.clone())
                .unwrap_or_default()),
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
            match key.split_once('.') {
                Some((section, name)) => {
                    keys.insert(section.into(), Table::from_iter([(name.to_owned(), value)]).into())
                }
                None => keys.insert(key.clone(), value),
            };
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
