//! A sandbox: one scenario, to which a player adds faults and actions, and whose whole run is visible.

use serde::{Deserialize, Serialize};
use wrack_history::action::{ActionKind, TAKES};
use wrack_history::catalogue::{Catalogue, Lasting};
use wrack_history::duration::SECOND;
use wrack_history::sort::OrderBy;
use wrack_history::{ScheduledFault, When};
use wrack_plain_text::text;
use wrack_reports::play::{self, Head, History, HistoryRow, Role};
use wrack_runner::Case;

use crate::clock::Clock;
use crate::inspector::Inspector;
use crate::moves::{Kind, Move, TimedMove};
use crate::protocol::{Command, Download, Request, Response, TimeCommand, View};
use crate::stage::{Outcome, Rules, Stage};
use crate::{Refusal, settings};

/// A player needs time to provoke an incident and to cure it.
const LENGTH_NS_MIN: u64 = 30 * SECOND;
/// The clock starts late enough for a leader to be elected and for the links to show.
const START_MS: u64 = 2_000;

/// A scenario, and what a player has done to it.
pub struct Sandbox {
    stage: Stage,
    record: SandboxRecord,
    outcome: Outcome,
    /// The charts of the whole run, which change only with a move.
    board: String,
}

/// What has to be stored to continue a [`Sandbox`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SandboxRecord {
    moves: Vec<TimedMove>,
    clock: Clock,
}

impl Sandbox {
    /// Runs a case with this seed. `names` is the catalogue with which its scenario was read.
    pub fn new(case: Case<'_>, names: Catalogue, seed: u64) -> Result<Self, Refusal> {
        if !Stage::is_simulated(case) {
            return Err(crate::ONLY_DESIGNS.into());
        }
        let mut stage = Stage::new(case, names, seed, Rules::Sandbox);
        lengthen(&mut stage)?;
        stage.dials = settings::of_sandbox(&stage.scenario, stage.design.info);
        stage.dials.extend(settings::of_operators(&stage.scenario, stage.design.info));
        let outcome = stage.run(&[])?;
        let mut clock =
            Clock::new(0, stage.scenario.phases.faults_ns + stage.scenario.phases.quiet_ns);
        clock.apply(TimeCommand::Seek { to_ms: START_MS }, 0);
        let board = outcome.charts.whole(&outcome.observation);
        Ok(Self { stage, record: SandboxRecord { moves: Vec::new(), clock }, outcome, board })
    }

    /// Its moves and its time.
    pub fn record(&self) -> SandboxRecord {
        self.record.clone()
    }

    /// Continues where a record of the same scenario ended.
    pub fn restore(&mut self, record: SandboxRecord) -> Result<(), Refusal> {
        self.replay(record.moves)?;
        self.record.clock.restore(&record.clock);
        Ok(())
    }

    /// Carries out a request at this real time, in milliseconds.
    pub fn answer(&mut self, request: Request, real_ms: u64) -> Response {
        self.record.clock.advance(real_ms);
        let is_save = matches!(request.command, Some(Command::Save));
        let problem = request.command.and_then(|command| self.apply(command, real_ms).err());
        Response {
            problem,
            download: is_save.then(|| self.download()),
            ..self.response(&request.view)
        }
    }

    fn apply(&mut self, command: Command, real_ms: u64) -> Result<(), Refusal> {
        let now_ns = self.record.clock.now_ns();
        let mut moves = self.record.moves.clone();
        match command {
            Command::Look | Command::Save => return Ok(()),
            Command::Time(command) => {
                self.record.clock.apply(command, real_ms);
                return Ok(());
            }
            Command::Act(what) => {
                // While the time stands still, a slider's new value replaces its last one, and a second click changes nothing.
                moves.retain(|timed| timed.at_ns != now_ns || !is_replaced_by(&timed.what, &what));
                return self.add(moves, TimedMove::new(now_ns, what));
            }
            Command::ToggleLink { mut ends } => {
                ends.sort();
                let what = Move::CutLink { ends };
                match moves.iter().position(|timed| timed.what == what && timed.stands_at(now_ns)) {
                    Some(index) if moves[index].at_ns == now_ns => drop(moves.remove(index)),
                    Some(index) => moves[index].until_ns = Some(now_ns),
                    None => return self.add(moves, TimedMove::new(now_ns, what)),
                }
            }
            Command::End { index } => moves = self.stage.with_end(&moves, index, now_ns)?,
            Command::Undo { index } if index < moves.len() => drop(moves.remove(index)),
            Command::Reset => moves.clear(),
            _ => return Err("A sandbox does not have that command.".into()),
        }
        self.replay(moves)
    }

    /// Two faults of one kind cannot overlap at one place. A fault that would last into a later one ends when that begins.
    fn add(&mut self, earlier: Vec<TimedMove>, timed: TimedMove) -> Result<(), Refusal> {
        let with_end =
            |until_ns| [&earlier[..], &[TimedMove { until_ns, ..timed.clone() }]].concat();
        let Err(refusal) = self.stage.compose(&with_end(None)) else {
            return self.replay(with_end(None));
        };
        let Some((Kind::Fault(kind), _)) = timed.what.section() else { return Err(refusal) };
        let alike = self.stage.scenario.faults.iter().filter(|entry| entry.fault.kind == kind);
        let of_scenario = alike.filter_map(|entry| match entry.when {
            When::At(ns) => Some(ns.saturating_sub(entry.jitter_ns)),
            When::OnFact { .. } | When::OnCondition { .. } => None,
        });
        let of_moves =
            earlier.iter().filter(|other| other.what == timed.what).map(|other| other.at_ns);
        match of_scenario.chain(of_moves).filter(|ns| *ns > timed.at_ns).min() {
            Some(next_ns) => self.replay(with_end(Some(next_ns))),
            None => Err(refusal),
        }
    }

    fn replay(&mut self, moves: Vec<TimedMove>) -> Result<(), Refusal> {
        self.outcome = self.stage.run(&moves)?;
        self.board = self.outcome.charts.whole(&self.outcome.observation);
        self.record.moves = moves;
        Ok(())
    }

    fn download(&self) -> Download {
        let name = self.stage.scenario.name.rsplit('/').next().unwrap_or_default();
        Download { name: format!("{name}-played.toml"), text: self.outcome.text.clone() }
    }

    fn response(&self, view: &View) -> Response {
        let Stage { scenario, seed, .. } = &self.stage;
        let clock = &self.record.clock;
        let inspector = Inspector {
            stage: &self.stage,
            outcome: &self.outcome,
            moves: &self.record.moves,
            changes: &[],
            now_ns: clock.now_ns(),
            view,
            role: Role::Sandbox,
        };
        let mut response = inspector.response(clock.view(self.outcome.charts.end_ns()));
        let head = Head {
            context: format!(
                "Sandbox · {} · {} · seed {seed}",
                text::label(&scenario.name),
                scenario.variants[0].variant
            ),
            title: scenario.title.clone(),
            lead: scenario.story.clone(),
            buttons: Vec::from_iter(
                (!self.record.moves.is_empty())
                    .then(|| Command::Reset.button("Undo all moves", "")),
            ),
        };
        response.parts.extend([
            ("head", head.to_string()),
            ("history", self.history().to_string()),
            ("summary", play::verdict(&self.outcome.observation.run, &self.notes())),
            ("board", self.board.clone()),
        ]);
        response
    }

    fn notes(&self) -> Vec<String> {
        let end = text::short_duration(self.stage.scenario.phases.faults_ns);
        let mut notes = vec![format!(
            "The verdict covers the whole run. You can act until {end}; then all faults end, and Wrack checks that the system recovers."
        )];
        if let Some(why) = &self.outcome.beyond_model {
            notes.push(format!("Your moves go beyond what the design promises to tolerate: {why}. A violation then need not be a bug."));
        }
        notes
    }

    fn history(&self) -> History {
        let now_ns = self.record.clock.now_ns();
        let mut moves = Vec::from_iter(self.record.moves.iter().enumerate());
        moves.order_by(|(_, timed)| timed.at_ns);
        let row = |(index, timed): (usize, &TimedMove)| {
            let can_end = self.stage.with_end(&self.record.moves, index, now_ns).is_ok();
            let end = can_end.then(|| Command::End { index }.button("End it now", ""));
            HistoryRow {
                time: play::clock(timed.at_ns),
                text: self.stage.title(&timed.what),
                result: timed
                    .until_ns
                    .map(|ns| format!("until {}", play::clock(ns)))
                    .or_else(|| self.stage.result(&self.outcome, index, &timed.what))
                    .unwrap_or_default(),
                buttons: end
                    .into_iter()
                    .chain([Command::Undo { index }.button("Undo", "")])
                    .collect(),
            }
        };
        History {
            title: "Your moves",
            rows: moves.into_iter().map(row).collect(),
            empty: "None yet. Choose a time, and then break something.",
        }
    }
}

fn is_replaced_by(earlier: &Move, later: &Move) -> bool {
    match (earlier, later) {
        (Move::Set { key: one, .. }, Move::Set { key: other, .. }) => one == other,
        (Move::AddWorkers { .. }, _) => false,
        _ => earlier == later,
    }
}

/// Makes the scenario's whole run the fault phase, because nothing can happen in a quiet period. The scenario's own faults
/// end when they did.
fn lengthen(stage: &mut Stage) -> Result<(), Refusal> {
    if !stage.scenario.has_endless_load() {
        return Ok(());
    }
    let heal_ns = stage.scenario.phases.faults_ns;
    let waits = |entry: &ScheduledFault| !matches!(entry.when, When::At(_));
    // Only a run shows when a fault begins that waits for an event.
    let mut injected = Vec::new();
    if stage.scenario.faults.iter().any(waits) {
        injected = stage.run(&[])?.observation.run.faults;
    }
    for entry in &mut stage.scenario.faults {
        let info = ActionKind::of(&entry.fault.kind)
            .map(ActionKind::info)
            .or_else(|| stage.names.fault(&entry.fault.kind));
        if info.is_none_or(|info| info.lasts != Lasting::For) {
            continue;
        }
        let start_ns = match entry.when {
            When::At(at_ns) => Some(at_ns + entry.fault.settings.duration(TAKES).unwrap_or(0)),
            When::OnFact { .. } | When::OnCondition { .. } => injected
                .iter()
                .filter(|fault| fault.id == entry.id)
                .find_map(|fault| fault.injected_ns),
        };
        let room_ns = heal_ns.saturating_sub(start_ns.unwrap_or(0)).max(1);
        entry.lasts_ns = Some(entry.lasts_ns.map_or(room_ns, |ns| ns.min(room_ns)));
    }
    let phases = &mut stage.scenario.phases;
    phases.faults_ns = (heal_ns + phases.quiet_ns).max(LENGTH_NS_MIN);
    Ok(())
}
