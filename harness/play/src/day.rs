//! A game day as an exercise: a team investigates each step's incident, and acts while its time runs.

mod check;
mod diagnosis;
mod effect;
mod generate;
mod incident;
mod journal;
mod offline;
mod page;
mod postmortem;
mod rerun;
mod review;
mod step;
mod trials;

pub use check::Flaw;
pub use diagnosis::Finding;
pub use effect::ActionEffect;
pub use generate::{GeneratedDay, generate};
use journal::EntryKind;
pub use offline::{export_step, try_actions};
pub use postmortem::{PlayedStep, Postmortem};
use serde::{Deserialize, Serialize};
use step::{LiveStep, StepRecord};
use wrack_plain_text::text;
use wrack_reports::play::{ActionItem, Role};
use wrack_runner::Catalogue;
use wrack_scenario::{Playlist, Step};

use crate::Refusal;
use crate::protocol::{Command, Request, Response};
use crate::stage::Fit;

/// The name with which the facilitator signs entries.
const FACILITATOR: &str = "facilitator";
const ITEMS_MAX: usize = 200;
const TEXT_CHARS_MAX: usize = 2_000;
const NAME_CHARS_MAX: usize = 40;

/// A game day, and what its team has done.
pub struct Day {
    playlist: Playlist,
    designs: Catalogue,
    fit: Option<Fit>,
    mode: Mode,
    /// What the check has found, with the number of each step.
    flaws: Vec<(usize, Flaw)>,
    /// A step runs when it is checked, or when the team first reaches it.
    steps: Vec<Option<LiveStep>>,
    current: usize,
    items: Vec<Item>,
}

/// What has to be stored to continue a [`Day`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DayRecord {
    #[serde(default)]
    mode: Mode,
    steps: Vec<Option<StepRecord>>,
    current: usize,
    items: Vec<Item>,
}

/// The rules of a day's clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// The clock keeps going, and only the facilitator can pause it.
    Exercise,
    /// Everybody can pause and rewind. Sessions that name no mode were played like this.
    #[default]
    Practice,
}

/// Who sends a request, when, and under which rules.
#[derive(Clone, Copy)]
struct Sender<'a> {
    role: Role,
    name: &'a str,
    /// In milliseconds since 1970.
    real_ms: u64,
    mode: Mode,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Item {
    text: String,
    owner: String,
}

impl Day {
    /// Runs the first step. Steps with real programs need `fit`.
    pub fn new(
        playlist: Playlist,
        designs: Catalogue,
        mode: Mode,
        fit: Option<Fit>,
    ) -> Result<Self, Refusal> {
        for (index, step) in playlist.steps.iter().enumerate() {
            incident::stage(step, &designs, fit)
                .map_err(|why| format!("step {}: {why}", index + 1))?;
        }
        let steps = playlist.steps.iter().map(|_| None).collect();
        let mut day = Self {
            playlist,
            designs,
            fit,
            mode,
            flaws: Vec::new(),
            steps,
            current: 0,
            items: Vec::new(),
        };
        day.open(0)?;
        Ok(day)
    }

    /// Checks that each step makes a good exercise, before anybody plays. Returns the flaws with the numbers of their steps.
    pub fn check(&mut self) -> Result<&[(usize, Flaw)], Refusal> {
        for index in 0..self.steps.len() {
            let flaws = self.prepare(index).and_then(|(step, live)| check::flaws(step, live));
            let flaws = flaws.map_err(|why| format!("step {}: {why}", index + 1))?;
            self.flaws.extend(flaws.into_iter().map(|flaw| (index + 1, flaw)));
        }
        Ok(&self.flaws)
    }

    /// The rules of its clock. A continued day keeps those with which it began.
    pub fn mode(&self) -> Mode {
        self.mode
    }

    /// What the team has done.
    pub fn record(&self) -> DayRecord {
        let records = self.steps.iter().map(|step| step.as_ref().map(|step| &step.record));
        let steps = records.map(|record| record.filter(|it| it.journal.has_begun()).cloned());
        DayRecord {
            mode: self.mode,
            steps: steps.collect(),
            current: self.current,
            items: self.items.clone(),
        }
    }

    /// Continues where a record of the same day ended. Returns the numbers of the steps that now run differently.
    pub fn restore(&mut self, record: DayRecord) -> Result<Vec<usize>, Refusal> {
        let mut changed = Vec::new();
        for (index, stored) in record.steps.into_iter().enumerate() {
            let Some(stored) = stored else { continue };
            let step = self.open(index)?;
            step.restore(&stored)?;
            if !stored.trace_hash.is_empty() && step.record.trace_hash != stored.trace_hash {
                changed.push(index + 1);
            }
        }
        self.mode = record.mode;
        self.items = record.items;
        self.open(record.current)?;
        Ok(changed)
    }

    /// Carries out a request of the team or the facilitator at this real time, in milliseconds since 1970.
    pub fn answer(&mut self, role: Role, request: Request, real_ms: u64) -> Response {
        let name = match role {
            Role::Facilitator => FACILITATOR.into(),
            _ => text::clip(request.player.as_deref().unwrap_or_default().trim(), NAME_CHARS_MAX),
        };
        let sender = Sender { role, name: &name, real_ms, mode: self.mode };
        self.step().advance(sender);
        let problem = self.apply(sender, &request).err();
        // The command may have opened another step, or begun the debrief.
        self.step().advance(sender);
        let now_ns = self.step().now_ns();
        if let Err(why) = self.step().catch_up(now_ns) {
            let text = format!("Wrack took back the last move. {why}");
            self.step().log(EntryKind::Noted, text, Sender { name: "", ..sender });
        }
        let flaws = self.flaws.iter().filter(|(number, _)| *number == self.current + 1);
        let warnings =
            Vec::from_iter(flaws.map(|(_, flaw)| text::full_sentence(&flaw.to_string())));
        let step = self.steps[self.current].as_mut().expect("the current step is open");
        Response {
            problem,
            ..page::response(&self.playlist, self.current, step, sender, &request.view, &warnings)
        }
    }

    /// The post-mortem of the steps that the team has played. It contains the answers.
    pub fn postmortem(&mut self) -> Result<Postmortem, Refusal> {
        let mut steps = Vec::new();
        for (index, live) in self.steps.iter_mut().enumerate() {
            let played = live.as_mut().filter(|live| live.record.journal.has_begun());
            steps.push(
                played
                    .map(|live| review::played(&self.playlist.steps[index], index, live))
                    .transpose()?,
            );
        }
        let items = self
            .items
            .iter()
            .map(|item| ActionItem { text: item.text.clone(), owner: item.owner.clone() });
        Ok(Postmortem {
            title: self.playlist.title.clone(),
            objective: self.playlist.objective.clone(),
            mode: self.mode,
            steps,
            items: items.collect(),
        })
    }

    fn apply(&mut self, sender: Sender<'_>, request: &Request) -> Result<(), Refusal> {
        match &request.command {
            None => Ok(()),
            Some(Command::Step { .. }) if !sender.can_change_step() => {
                Err("In an exercise, only the facilitator changes the step.".into())
            }
            Some(Command::Step { index }) => self.open(*index).map(drop),
            Some(Command::Item { .. }) if self.items.len() >= ITEMS_MAX => {
                Err(format!("A day can have at most {ITEMS_MAX} action items."))
            }
            Some(Command::Item { text, owner }) => {
                let owner = if owner.trim().is_empty() { String::new() } else { written(owner)? };
                let item = Item { text: written(text)?, owner };
                if !self.items.contains(&item) {
                    self.step().log(
                        EntryKind::Noted,
                        format!("Action item: {}", item.text),
                        sender,
                    );
                    self.items.push(item);
                }
                Ok(())
            }
            Some(command) => {
                let hints = self.playlist.steps[self.current].exercise.hints.len();
                self.step().apply(sender, command.clone(), &request.view, hints)
            }
        }
    }

    fn step(&mut self) -> &mut LiveStep {
        self.steps[self.current].as_mut().expect("the current step is open")
    }

    /// Runs a step, unless it has run already.
    fn prepare(&mut self, index: usize) -> Result<(&Step, &mut LiveStep), Refusal> {
        let step = self.playlist.steps.get(index).ok_or("The day has no such step.")?;
        let live = match &mut self.steps[index] {
            Some(live) => live,
            empty => empty.insert(LiveStep::new(step, &self.designs, self.fit)?),
        };
        Ok((step, live))
    }

    /// Makes a step the current one, and pauses the step before.
    fn open(&mut self, index: usize) -> Result<&mut LiveStep, Refusal> {
        self.prepare(index)?;
        if let Some(left) = &mut self.steps[self.current] {
            left.record.clock.pause();
        }
        self.current = index;
        Ok(self.step())
    }
}

impl Sender<'_> {
    fn can_change_step(self) -> bool {
        self.mode == Mode::Practice || self.role == Role::Facilitator
    }
}

/// A text that somebody has typed.
fn written(text: &str) -> Result<String, Refusal> {
    let text = text.trim();
    if text.is_empty() || text.chars().count() > TEXT_CHARS_MAX {
        return Err(format!("A text must have from 1 to {TEXT_CHARS_MAX} characters."));
    }
    Ok(text.into())
}
