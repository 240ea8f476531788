//! One step while it is played: its incident, its clock, and the team's actions.

use serde::{Deserialize, Serialize};
use wrack_plain_text::text;
use wrack_reports::play::{Role, Score, clock};
use wrack_runner::Catalogue;
use wrack_scenario::{Change, Step};

use super::incident::{self, Call};
use super::journal::{EntryKind, Journal};
use super::written;
use crate::Refusal;
use crate::clock::Clock;
use crate::inspector::Inspector;
use crate::moves::TimedMove;
use crate::protocol::{Command, TimeCommand, View};
use crate::stage::{Outcome, Stage};

/// The scores of older attempts are measured again if somebody needs them.
const SCORES_MAX: usize = 256;

pub(super) struct LiveStep {
    pub stage: Stage,
    pub changes: Vec<Change>,
    pub call: Call,
    pub record: StepRecord,
    /// The run with the team's actions.
    pub outcome: Outcome,
    scores: Vec<(Vec<TimedMove>, Score)>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StepRecord {
    /// In order of time, and none after the current time.
    pub moves: Vec<TimedMove>,
    pub clock: Clock,
    pub journal: Journal,
    pub trace_hash: String,
}

impl LiveStep {
    pub fn new(step: &Step, designs: &Catalogue) -> Result<Self, Refusal> {
        let (stage, changes) = incident::stage(step, designs)?;
        let end_ns = stage.scenario.phases.faults_ns;
        let outcome = stage.run(&[])?;
        let score = Score::new(&stage.scenario, &outcome.observation, &outcome.charts, end_ns);
        let call = incident::call(&outcome, &score, end_ns);
        let record = StepRecord {
            moves: Vec::new(),
            clock: Clock::new(call.at_ns, end_ns),
            journal: Journal::default(),
            trace_hash: outcome.observation.run.trace_hash.clone(),
        };
        Ok(Self { stage, changes, call, record, outcome, scores: vec![(Vec::new(), score)] })
    }

    pub fn restore(&mut self, stored: &StepRecord) -> Result<(), Refusal> {
        self.replay(stored.moves.clone())?;
        self.record.clock.restore(&stored.clock);
        self.record.journal = stored.journal.clone();
        Ok(())
    }

    pub fn end_ns(&self) -> u64 {
        self.stage.scenario.phases.faults_ns
    }

    pub fn now_ns(&self) -> u64 {
        self.record.clock.now_ns()
    }

    pub fn advance(&mut self, real_ms: u64) {
        self.record.clock.advance(real_ms);
    }

    pub fn inspector<'a>(&'a self, view: &'a View) -> Inspector<'a> {
        Inspector {
            stage: &self.stage,
            outcome: &self.outcome,
            changes: &self.changes,
            now_ns: self.now_ns(),
            view,
        }
    }

    /// The cost of the incident with these moves.
    pub fn score(&mut self, moves: &[TimedMove]) -> Result<Score, Refusal> {
        if let Some((_, score)) = self.scores.iter().find(|(scored, _)| scored == moves) {
            return Ok(score.clone());
        }
        let outcome =
            if moves == self.record.moves { &self.outcome } else { &self.stage.run(moves)? };
        let score =
            Score::new(&self.stage.scenario, &outcome.observation, &outcome.charts, self.end_ns());
        if self.scores.len() == SCORES_MAX {
            self.scores.remove(1);
        }
        self.scores.push((moves.to_vec(), score.clone()));
        Ok(score)
    }

    pub fn note_item(&mut self, text: &str, real_ms: u64) {
        self.log(EntryKind::Noted, format!("Action item: {}", text.trim()), real_ms);
    }

    /// `hints` is the number of hints that the step has.
    pub fn apply(
        &mut self,
        role: Role,
        command: Command,
        view: &View,
        hints: usize,
        real_ms: u64,
    ) -> Result<(), Refusal> {
        let is_facilitator = role == Role::Facilitator;
        let now_ns = self.now_ns();
        let by = if is_facilitator { " (by the facilitator)" } else { "" };
        if self.record.journal.is_full() && !matches!(command, Command::Look | Command::Reveal) {
            return Err("The timeline of this step is full.".into());
        }
        match command {
            Command::Look if is_facilitator => {}
            Command::Look => self.log(EntryKind::Looked, self.inspector(view).described(), real_ms),
            Command::Time(command) => self.move_clock(command, real_ms)?,
            Command::Acknowledge => {
                self.log(EntryKind::Acknowledged, "the incident".into(), real_ms)
            }
            Command::Diagnose { text } => self.log(EntryKind::Diagnosed, written(&text)?, real_ms),
            Command::Note { text } => self.log(EntryKind::Noted, written(&text)?, real_ms),
            Command::Act(what) => {
                let title = self.stage.title(&what);
                self.replay([&self.record.moves[..], &[TimedMove::new(now_ns, what)]].concat())?;
                self.log(EntryKind::Acted, title + by, real_ms);
            }
            Command::End { index } => {
                self.replay(self.stage.with_end(&self.record.moves, index, now_ns)?)?;
                let title = self.stage.title(&self.record.moves[index].what);
                self.log(EntryKind::Acted, format!("Undo “{title}”{by}"), real_ms);
            }
            Command::Hint if is_facilitator && self.hints_given() < hints => {
                self.log(EntryKind::Hinted, format!("hint {}", self.hints_given() + 1), real_ms);
            }
            Command::Reveal if is_facilitator && !self.is_revealed() => {
                self.record.clock.pause();
                self.log(EntryKind::Revealed, "on the facilitator's page".into(), real_ms);
            }
            _ => return Err("That command is not available here.".into()),
        }
        Ok(())
    }

    pub fn hints_given(&self) -> usize {
        self.record.journal.of(EntryKind::Hinted).count()
    }

    pub fn is_revealed(&self) -> bool {
        self.record.journal.of(EntryKind::Revealed).next().is_some()
    }

    /// Going back in time takes back what the team did from then on.
    fn move_clock(&mut self, command: TimeCommand, real_ms: u64) -> Result<(), Refusal> {
        let before_ns = self.now_ns();
        let mut moved = self.record.clock.clone();
        moved.apply(command, real_ms);
        let now_ns = moved.now_ns();
        let is_rewind = match command {
            TimeCommand::Skip { by_ms } => by_ms < 0,
            _ => now_ns < before_ns,
        };
        self.record.journal.begin(real_ms);
        if is_rewind {
            let mut kept = self.record.moves.clone();
            kept.retain(|timed| timed.at_ns < now_ns);
            for timed in &mut kept {
                timed.until_ns = timed.until_ns.filter(|until_ns| *until_ns < now_ns);
            }
            let taken_back = self.record.moves.len() - kept.len();
            self.replay(kept)?;
            if taken_back > 0 || now_ns < before_ns {
                let actions = text::counted(taken_back as u64, "actions");
                self.log(
                    EntryKind::Rewound,
                    format!("to {}, which took back {actions}", clock(now_ns)),
                    real_ms,
                );
            }
        }
        self.record.clock = moved;
        Ok(())
    }

    fn replay(&mut self, moves: Vec<TimedMove>) -> Result<(), Refusal> {
        if moves != self.record.moves {
            self.outcome = self.stage.run(&moves)?;
            self.record.moves.clone_from(&moves);
            self.record.trace_hash.clone_from(&self.outcome.observation.run.trace_hash);
            self.score(&moves)?;
        }
        Ok(())
    }

    fn log(&mut self, kind: EntryKind, text: String, real_ms: u64) {
        let now_ns = self.now_ns();
        self.record.journal.add(kind, text, now_ns, real_ms);
    }
}
