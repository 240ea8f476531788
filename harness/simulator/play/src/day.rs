//! A game day as an exercise: a team investigates each step's incident, and acts while its time runs.

mod incident;
mod journal;
mod page;
mod review;
mod step;

use serde::{Deserialize, Serialize};
use wrack_reports::play::{ActionItem, Postmortem, Role};
use wrack_runner::Catalogue;
use wrack_scenario::Playlist;

use crate::Refusal;
use crate::protocol::{Command, Request, Response};
use step::{LiveStep, StepRecord};

const ITEMS_MAX: usize = 200;
const TEXT_CHARS_MAX: usize = 2_000;

/// A game day, and what its team has done.
pub struct Day {
    playlist: Playlist,
    designs: Catalogue,
    /// A step runs when the team first reaches it.
    steps: Vec<Option<LiveStep>>,
    current: usize,
    items: Vec<Item>,
}

/// What has to be stored to continue a [`Day`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DayRecord {
    steps: Vec<Option<StepRecord>>,
    current: usize,
    items: Vec<Item>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Item {
    text: String,
    owner: String,
}

impl Day {
    /// Runs the first step.
    pub fn new(playlist: Playlist, designs: Catalogue) -> Result<Self, Refusal> {
        for (index, step) in playlist.steps.iter().enumerate() {
            incident::stage(step, &designs).map_err(|why| format!("step {}: {why}", index + 1))?;
        }
        let steps = playlist.steps.iter().map(|_| None).collect();
        let mut day = Self { playlist, designs, steps, current: 0, items: Vec::new() };
        day.open(0)?;
        Ok(day)
    }

    /// What the team has done.
    pub fn record(&self) -> DayRecord {
        let steps = self.steps.iter().map(|step| step.as_ref().map(|step| step.record.clone()));
        DayRecord { steps: steps.collect(), current: self.current, items: self.items.clone() }
    }

    /// Continues where a record of the same day ended. Returns the numbers of the steps that now run differently.
    pub fn restore(&mut self, record: DayRecord) -> Result<Vec<usize>, Refusal> {
        let mut changed = Vec::new();
        for (index, stored) in record.steps.into_iter().enumerate() {
            let Some(stored) = stored else { continue };
            let step = self.open(index)?;
            step.restore(&stored)?;
            if step.record.trace_hash != stored.trace_hash {
                changed.push(index + 1);
            }
        }
        self.items = record.items;
        self.open(record.current)?;
        Ok(changed)
    }

    /// Carries out a request of the team or the facilitator at this real time, in milliseconds since 1970.
    pub fn answer(&mut self, role: Role, request: Request, real_ms: u64) -> Response {
        self.step().advance(real_ms);
        let problem = self.apply(role, &request, real_ms).err();
        let step = self.steps[self.current].as_mut().expect("the current step is open");
        Response {
            problem,
            ..page::response(&self.playlist, self.current, step, role, &request.view)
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
            steps,
            items: items.collect(),
        })
    }

    fn apply(&mut self, role: Role, request: &Request, real_ms: u64) -> Result<(), Refusal> {
        match &request.command {
            None => Ok(()),
            Some(Command::Step { index }) => self.open(*index).map(drop),
            Some(Command::Item { .. }) if self.items.len() >= ITEMS_MAX => {
                Err(format!("A day can have at most {ITEMS_MAX} action items."))
            }
            Some(Command::Item { text, owner }) => {
                let owner = if owner.trim().is_empty() { String::new() } else { written(owner)? };
                self.items.push(Item { text: written(text)?, owner });
                self.step().note_item(text, real_ms);
                Ok(())
            }
            Some(command) => {
                let hints = self.playlist.steps[self.current].exercise.hints.len();
                self.step().apply(role, command.clone(), &request.view, hints, real_ms)
            }
        }
    }

    fn step(&mut self) -> &mut LiveStep {
        self.steps[self.current].as_mut().expect("the current step is open")
    }

    /// Makes a step the current one, and pauses the step before.
    fn open(&mut self, index: usize) -> Result<&mut LiveStep, Refusal> {
        let step = self.playlist.steps.get(index).ok_or("The day has no such step.")?;
        if self.steps[index].is_none() {
            self.steps[index] = Some(LiveStep::new(step, &self.designs)?);
        }
        if let Some(left) = &mut self.steps[self.current] {
            left.record.clock.pause();
        }
        self.current = index;
        Ok(self.step())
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
