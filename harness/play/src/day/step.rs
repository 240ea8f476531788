//! One step while it is played: its incident, its clock, and the team's actions.

use serde::{Deserialize, Serialize};
use wrack_history::duration::SECOND;
use wrack_plain_text::text;
use wrack_reports::play::{Role, clock};
use wrack_runner::Catalogue;
use wrack_scenario::{Cause, Change, Step};

use super::diagnosis::{self, Diagnosis};
use super::incident::{self, Call};
use super::journal::{EntryKind, Journal};
use super::rerun::Rerun;
use super::trials::Trials;
use super::{Mode, Sender, written};
use crate::Refusal;
use crate::clock::Clock;
use crate::inspector::Inspector;
use crate::moves::{CLIENTS, Move, TimedMove};
use crate::protocol::{Command, TimeCommand, View};
use crate::score::Baseline;
use crate::stage::{Fit, Outcome, Stage};

pub(super) struct LiveStep {
    pub stage: Stage,
    pub changes: Vec<Change>,
    pub call: Call,
    /// The diagnoses that count as correct.
    pub causes: Vec<Cause>,
    pub record: StepRecord,
    /// The run with the team's actions. On real programs, it can lack those that have not taken effect yet.
    pub outcome: Outcome,
    /// The moves of that run.
    outcome_moves: Vec<TimedMove>,
    rerun: Option<Rerun>,
    pub trials: Trials,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StepRecord {
    /// In the order in which they were made. An action that waits for a responder has a time after the current one.
    pub moves: Vec<TimedMove>,
    pub clock: Clock,
    pub journal: Journal,
    /// Empty until the run with these moves has ended.
    pub trace_hash: String,
    /// Whether the facilitator has paused an exercise.
    #[serde(default)]
    pub is_held: bool,
    /// The attempt at the time of the reveal, which the debrief cannot change.
    #[serde(default)]
    scored: Option<Attempt>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Attempt {
    pub moves: Vec<TimedMove>,
    pub reached_ns: u64,
}

impl LiveStep {
    pub fn new(step: &Step, designs: &Catalogue, fit: Option<Fit>) -> Result<Self, Refusal> {
        let (stage, changes) = incident::stage(step, designs, fit)?;
        let baseline = incident::baseline_of(&stage)?;
        Self::with_baseline(step, stage, changes, baseline)
    }

    pub(crate) fn with_baseline(
        step: &Step,
        stage: Stage,
        changes: Vec<Change>,
        baseline: Baseline,
    ) -> Result<Self, Refusal> {
        let end_ns = stage.scenario.phases.faults_ns;
        let outcome = stage.run(&[])?;
        let mut trials = Trials::new(baseline);
        let idle = trials.add(&stage, &[], &outcome).score;
        let call = incident::call(&outcome, &idle, end_ns);
        let causes = diagnosis::causes(&step.exercise.causes, &stage, &outcome.observation.run);
        let record = StepRecord {
            moves: Vec::new(),
            clock: Clock::new(call.at_ns, end_ns),
            journal: Journal::default(),
            trace_hash: outcome.observation.run.trace_hash.clone(),
            is_held: false,
            scored: None,
        };
        let outcome_moves = Vec::new();
        Ok(Self {
            stage,
            changes,
            call,
            causes,
            record,
            outcome,
            outcome_moves,
            rerun: None,
            trials,
        })
    }

    pub fn restore(&mut self, stored: &StepRecord) -> Result<(), Refusal> {
        // A move names an offered action by its position, and another release can have other actions.
        let is_logged =
            |title: String| stored.journal.of(EntryKind::Acted).any(|it| it.text == title);
        let mut offered = stored.moves.iter().filter(|it| matches!(it.what, Move::Offered { .. }));
        if !offered.all(|timed| is_logged(self.stage.title(&timed.what))) {
            return Err("the day's actions have changed".into());
        }
        self.replay(stored.moves.clone())?;
        self.catch_up(u64::MAX)?;
        self.record.clock.restore(&stored.clock);
        self.record.journal = stored.journal.clone();
        self.record.is_held = stored.is_held;
        self.record.scored.clone_from(&stored.scored);
        Ok(())
    }

    pub fn end_ns(&self) -> u64 {
        self.stage.scenario.phases.faults_ns
    }

    pub fn now_ns(&self) -> u64 {
        self.record.clock.now_ns()
    }

    /// Whether the team plays against the clock. The debrief after the reveal has the rules of practice.
    pub fn is_timed(&self, mode: Mode) -> bool {
        mode == Mode::Exercise && !self.is_revealed()
    }

    /// Lets the time pass. The clock of an exercise runs as soon as the team has seen the step.
    pub fn advance(&mut self, sender: Sender<'_>) {
        let is_timed = self.is_timed(sender.mode);
        let StepRecord { clock, journal, is_held, .. } = &mut self.record;
        clock.set_timed(is_timed);
        clock.advance(sender.real_ms);
        if is_timed && sender.role == Role::Team && !*is_held {
            clock.apply(TimeCommand::Play, sender.real_ms);
            journal.begin(sender.real_ms);
        }
    }

    /// What a page shows: the present, or the past that its reader has chosen.
    pub fn inspector<'a>(&'a self, view: &'a View, role: Role) -> Inspector<'a> {
        Inspector {
            stage: &self.stage,
            outcome: &self.outcome,
            moves: &self.record.moves,
            changes: &self.changes,
            now_ns: view.shown_ns(self.now_ns()),
            view,
            role,
        }
    }

    /// The attempt that the post-mortem judges.
    pub(crate) fn scored_attempt(&self) -> Attempt {
        let current = || Attempt { moves: self.record.moves.clone(), reached_ns: self.now_ns() };
        self.record.scored.clone().unwrap_or_else(current)
    }

    /// `hints` is the number of hints that the step has.
    pub fn apply(
        &mut self,
        sender: Sender<'_>,
        command: Command,
        view: &View,
        hints: usize,
    ) -> Result<(), Refusal> {
        let is_facilitator = sender.role == Role::Facilitator;
        let is_always_allowed = matches!(command, Command::Look | Command::Reveal | Command::Share);
        if self.record.journal.is_full() && !is_always_allowed {
            return Err("The timeline of this step is full.".into());
        }
        let (kind, text) = match command {
            Command::Look if is_facilitator => return Ok(()),
            Command::Look => (EntryKind::Looked, self.inspector(view, sender.role).described()),
            Command::Time(command) => return self.move_clock(command, sender),
            Command::Act(what) => return self.act(what, sender),
            Command::End { index } => return self.end(index, sender),
            Command::Undo { index } => return self.cancel(index, sender),
            Command::Diagnose { text, component, kind } => {
                return self.diagnose(
                    &text,
                    kind.map(|kind| Diagnosis { component, kind }),
                    sender,
                );
            }
            Command::Acknowledge => (EntryKind::Acknowledged, "the incident".into()),
            Command::Note { text } => (EntryKind::Noted, written(&text)?),
            Command::Message { text } if is_facilitator => (EntryKind::Messaged, written(&text)?),
            Command::Hint if is_facilitator && self.hints_given() < hints => {
                (EntryKind::Hinted, format!("hint {}", self.hints_given() + 1))
            }
            Command::Reveal if is_facilitator && !self.is_revealed() => {
                self.record.clock.pause();
                self.record.scored = Some(self.scored_attempt());
                (EntryKind::Revealed, "on the facilitator's page".into())
            }
            Command::Share if is_facilitator && self.is_revealed() => {
                (EntryKind::Shared, "with the team".into())
            }
            _ => return Err("That command is not available here.".into()),
        };
        self.log(kind, text, sender);
        Ok(())
    }

    pub(crate) fn hints_given(&self) -> usize {
        self.record.journal.of(EntryKind::Hinted).count()
    }

    pub fn is_revealed(&self) -> bool {
        self.record.journal.of(EntryKind::Revealed).next().is_some()
    }

    pub fn is_shared(&self) -> bool {
        self.record.journal.of(EntryKind::Shared).next().is_some()
    }

    pub fn log(&mut self, kind: EntryKind, text: String, sender: Sender<'_>) {
        let now_ns = self.now_ns();
        self.record.journal.add(kind, text, None, now_ns, sender);
    }

    fn act(&mut self, what: Move, sender: Sender<'_>) -> Result<(), Refusal> {
        let has_button = self.stage.offered(&what).is_none_or(|action| action.has_button);
        if !has_button || what.is_fault() && sender.role != Role::Facilitator {
            return Err("That action is not available here.".into());
        }
        let now_ns = self.now_ns();
        let moves = &self.record.moves;
        // A second click, or a second player with the same idea, does not repeat an action that is under way.
        let is_under_way = |timed: &TimedMove| {
            timed.what == what && now_ns < self.stage.effect_ns(timed).max(timed.at_ns + SECOND)
        };
        if moves.iter().any(is_under_way) {
            return Ok(());
        }
        let title = self.stage.title(&what);
        let (kind, at_ns) = if what.is_fault() {
            (EntryKind::Injected, now_ns)
        } else {
            (EntryKind::Acted, self.stage.next_free_ns(moves, now_ns))
        };
        let timed = TimedMove { player: sender.name.into(), ..TimedMove::new(at_ns, what) };
        self.replay([&moves[..], &[timed]].concat())?;
        self.log(kind, title, sender);
        Ok(())
    }

    fn end(&mut self, index: usize, sender: Sender<'_>) -> Result<(), Refusal> {
        let is_fault = self.record.moves.get(index).is_some_and(|timed| timed.what.is_fault());
        if is_fault && sender.role != Role::Facilitator {
            return Err("That has already ended.".into());
        }
        self.replay(self.stage.with_end(&self.record.moves, index, self.now_ns())?)?;
        let title = self.stage.title(&self.record.moves[index].what);
        let kind = if is_fault { EntryKind::Injected } else { EntryKind::Acted };
        self.log(kind, format!("Undo “{title}”"), sender);
        Ok(())
    }

    /// Whether an action can still be called off. A rerun of real programs cannot take one out again.
    pub fn can_cancel(&self, timed: &TimedMove) -> bool {
        self.stage.programs.is_none() && self.now_ns() < self.stage.effect_ns(timed)
    }

    fn cancel(&mut self, index: usize, sender: Sender<'_>) -> Result<(), Refusal> {
        let mut moves = self.record.moves.clone();
        if !moves.get(index).is_some_and(|timed| self.can_cancel(timed)) {
            return Err("It is too late to cancel that.".into());
        }
        let title = self.stage.title(&moves.remove(index).what);
        self.replay(moves)?;
        self.log(EntryKind::Acted, format!("Cancel “{title}”"), sender);
        Ok(())
    }

    fn diagnose(
        &mut self,
        details: &str,
        diagnosis: Option<Diagnosis>,
        sender: Sender<'_>,
    ) -> Result<(), Refusal> {
        let text = match &diagnosis {
            None => written(details)?,
            Some(Diagnosis { component, kind }) => {
                if component != CLIENTS
                    && !self.stage.scenario.nodes.iter().any(|node| node == component)
                {
                    return Err("Choose one of the system's components.".into());
                }
                let words = format!("{}: {}.", text::label(component), kind.words());
                if details.trim().is_empty() {
                    words
                } else {
                    format!("{words} {}", written(details)?)
                }
            }
        };
        let now_ns = self.now_ns();
        self.record.journal.add(EntryKind::Diagnosed, text, diagnosis, now_ns, sender);
        Ok(())
    }

    /// Whether the clock can go back. Each run of a real program takes seconds, so its steps never rewind.
    pub fn can_rewind(&self, mode: Mode) -> bool {
        !self.is_timed(mode) && self.stage.scenario.subject.is_none()
    }

    /// A rewind takes back what the team did from then on.
    fn move_clock(&mut self, command: TimeCommand, sender: Sender<'_>) -> Result<(), Refusal> {
        let is_timed = self.is_timed(sender.mode);
        if is_timed && sender.role != Role::Facilitator {
            return Err("In an exercise, only the facilitator controls the clock.".into());
        }
        let before_ns = self.now_ns();
        let mut moved = self.record.clock.clone();
        moved.apply(command, sender.real_ms);
        let now_ns = moved.now_ns();
        let is_rewind = match command {
            TimeCommand::Skip { by_ms } => by_ms < 0,
            _ => now_ns < before_ns,
        };
        if is_rewind && !self.can_rewind(sender.mode) {
            return Err("This clock cannot go back. Move the slider to look at the past.".into());
        }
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
                let text = format!("to {}, which took back {actions}", clock(now_ns));
                self.log(EntryKind::Rewound, text, sender);
            }
        }
        match command {
            TimeCommand::Pause if is_timed && !self.record.is_held => {
                self.record.is_held = true;
                self.log(EntryKind::Paused, "the clock".into(), sender);
            }
            TimeCommand::Play => self.record.is_held = false,
            _ => {}
        }
        self.record.journal.begin(sender.real_ms);
        self.record.clock = moved;
        Ok(())
    }

    fn replay(&mut self, moves: Vec<TimedMove>) -> Result<(), Refusal> {
        if moves == self.record.moves {
            return Ok(());
        }
        if self.stage.programs.is_some() {
            self.stage.prepare(&moves)?;
            self.record.trace_hash.clear();
            self.record.moves = moves;
            return Ok(());
        }
        let outcome = self.stage.run(&moves)?;
        self.record.moves.clone_from(&moves);
        self.adopt(moves, outcome);
        Ok(())
    }

    /// Runs the latest moves on real programs, and waits for that only if they take effect before this time. If the run
    /// fails, they are taken back.
    pub fn catch_up(&mut self, until_ns: u64) -> Result<(), Refusal> {
        self.await_rerun(until_ns).inspect_err(|_| self.record.moves = self.outcome_moves.clone())
    }

    fn await_rerun(&mut self, until_ns: u64) -> Result<(), Refusal> {
        while let Some(outdated_ns) = self.outdated_ns() {
            let rerun = match self.rerun.take() {
                Some(rerun) => rerun,
                None => Rerun::start(&self.stage, self.record.moves.clone())?,
            };
            if until_ns <= outdated_ns && !rerun.is_finished() {
                self.rerun = Some(rerun);
                break;
            }
            let (moves, outcome) = rerun.finish()?;
            self.adopt(moves, outcome);
        }
        Ok(())
    }

    /// When the first move takes effect, or is undone, that the outcome lacks.
    fn outdated_ns(&self) -> Option<u64> {
        let moves = self.record.moves.iter().enumerate();
        let changes_ns = moves.filter_map(|(index, timed)| match self.outcome_moves.get(index) {
            Some(known) => timed.until_ns.filter(|_| known != timed),
            None => Some(self.stage.effect_ns(timed)),
        });
        changes_ns.min()
    }

    fn adopt(&mut self, moves: Vec<TimedMove>, outcome: Outcome) {
        self.trials.add(&self.stage, &moves, &outcome);
        if moves == self.record.moves {
            self.record.trace_hash.clone_from(&outcome.observation.run.trace_hash);
        }
        self.outcome = outcome;
        self.outcome_moves = moves;
    }
}
