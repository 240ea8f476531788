//! The order of the start: what members, jobs and clients wait for.
//!
//! A service of a compose file waits only for its dependencies. Any other kind also waits for the earlier steps.

use std::thread;
use std::time::{Duration, Instant};

use wrack_history::SmolStr;
use wrack_plain_text::text::counted;
use wrack_scenario::system::{Kind, Step};

use super::health::Monitor;
use super::start::{Stage, task};
use super::{Members, Task};
use crate::cluster::ready::{self, PAUSE};

/// The time between two looks while only the next health check is awaited.
const IDLE_PAUSE: Duration = Duration::from_millis(100);
/// A start that takes longer is looked at as seldom.
const EAGER_FOR: Duration = Duration::from_secs(15);

/// A member or job that keeps the start from going on.
struct Obstacle {
    unit: usize,
    reason: Reason,
}

enum Reason {
    NotStarted,
    NotEnded,
    Restarts,
    /// With the error of its URL.
    NotReady(String),
    NotHealthy,
    Unhealthy,
    /// It has exited before a health check succeeded.
    Exited,
}

impl Reason {
    fn is_final(&self) -> bool {
        matches!(self, Self::Unhealthy | Self::Exited)
    }
}

/// The ends of the waits.
#[derive(Clone, Copy)]
struct Deadlines {
    required: Instant,
    /// For health that nothing requires. It leaves time for the rest of the start.
    optional: Instant,
}

impl Members {
    /// Starts each member and job when it is due, and waits until clients can begin.
    pub(super) fn start_in_order(&mut self, until: Instant) -> Result<(), String> {
        let context = self.context.clone();
        let reserve = Duration::from_nanos(context.system.starts_within_ns / 4);
        let (steps, deadlines) =
            (context.system.steps(), Deadlines { required: until, optional: until - reserve });
        let began = Instant::now();
        while let Some(obstacle) = self.advance(&steps, deadlines)? {
            if Instant::now() > deadlines.required {
                self.attend_units()?;
                return Err(self.give_up(&obstacle));
            }
            let is_checking =
                self.start.units.iter().flat_map(|unit| &unit.health).any(Monitor::is_checking);
            let is_idle = matches!(obstacle.reason, Reason::NotHealthy) && !is_checking;
            thread::sleep(if is_idle || began.elapsed() > EAGER_FOR { IDLE_PAUSE } else { PAUSE });
            self.attend_units()?;
            self.attend_health();
        }
        self.end_health_checks();
        for (unit, state) in
            self.start.units.iter().enumerate().filter(|(_, state)| state.restarts > 0)
        {
            let Task { member, name, .. } = task(&context, unit);
            self.start.notes.push((
                member,
                format!(
                    "{name} needed {} during the start",
                    counted(state.restarts.into(), "restarts")
                ),
            ));
        }
        Ok(())
    }

    /// Takes the steps that are due. Returns the first thing that is still awaited.
    fn advance(
        &mut self,
        steps: &[Step<'_>],
        deadlines: Deadlines,
    ) -> Result<Option<Obstacle>, String> {
        let mut first = None;
        for (position, kind) in steps.iter().map(|step| step.kind()).enumerate() {
            let units = self.units_of(&kind.name);
            if self.start.units[units[0]].stage != Stage::Waiting {
                continue;
            }
            let earlier = if kind.start.lifecycle.is_some() { &[] } else { &steps[..position] };
            match self.unfinished(earlier).or_else(|| self.unmet_dependency(kind, deadlines)) {
                Some(obstacle) if obstacle.reason.is_final() => return Err(self.give_up(&obstacle)),
                Some(obstacle) => first = first.or(Some(obstacle)),
                None => units.into_iter().try_for_each(|unit| self.launch(unit))?,
            }
        }
        let first = first.or_else(|| self.unfinished(steps));
        Ok(first
            .or_else(|| (0..self.count()).find_map(|unit| self.optional_obstacle(unit, deadlines))))
    }

    /// The members of a kind without its spares, or a job.
    fn units_of(&self, name: &SmolStr) -> Vec<usize> {
        (0..self.start.units.len())
            .filter(|unit| task(&self.context, *unit).kind.name == *name)
            .filter(|unit| self.start.units[*unit].stage != Stage::Spare)
            .collect()
    }

    /// Of these steps, a member that has not started or a job that has not ended.
    fn unfinished(&mut self, steps: &[Step<'_>]) -> Option<Obstacle> {
        steps.iter().find_map(|step| match step {
            Step::Members(kind) => self.unstarted(&kind.name),
            Step::Job(job) => self.obstacle(self.units_of(&job.name)[0]),
        })
    }

    fn unstarted(&self, name: &SmolStr) -> Option<Obstacle> {
        let unit = self
            .units_of(name)
            .into_iter()
            .find(|unit| self.start.units[*unit].stage == Stage::Waiting)?;
        Some(Obstacle { unit, reason: Reason::NotStarted })
    }

    /// As in Compose, conditions count only when all dependencies have started.
    fn unmet_dependency(
        &mut self,
        Kind { start, .. }: &Kind,
        deadlines: Deadlines,
    ) -> Option<Obstacle> {
        start.awaited().find_map(|name| self.unstarted(name)).or_else(|| {
            start.after.iter().find_map(|name| {
                self.units_of(name).into_iter().find_map(|unit| match start.requires(name) {
                    true => self.obstacle(unit),
                    false => self.optional_obstacle(unit, deadlines),
                })
            })
        })
    }

    /// For one that can do without the health of a member: it waits only while that is undecided.
    fn optional_obstacle(&mut self, unit: usize, deadlines: Deadlines) -> Option<Obstacle> {
        let obstacle = self.obstacle(unit).filter(|it| !it.reason.is_final())?;
        let health = self.start.units[unit].health.as_ref();
        let is_late = health.is_some_and(|it| it.due.max(Instant::now()) > deadlines.optional);
        (!(is_late && matches!(obstacle.reason, Reason::NotHealthy))).then_some(obstacle)
    }

    /// Why a job is not complete, or a member is not ready.
    fn obstacle(&mut self, unit: usize) -> Option<Obstacle> {
        let is_job = unit >= self.count();
        let state = &mut self.start.units[unit];
        let reason = match (state.stage, &state.health) {
            (Stage::Spare, _) => return None,
            (Stage::Waiting, _) => Reason::NotStarted,
            (Stage::Restarting { .. }, _) => Reason::Restarts,
            (_, Some(health)) if health.is_healthy => return None,
            (Stage::Finished | Stage::Failed, Some(_)) => Reason::Exited,
            (Stage::Finished | Stage::Failed, None) => return None,
            _ if is_job => Reason::NotEnded,
            (Stage::Running { since }, _) if since.elapsed() < state.trial => Reason::Restarts,
            (_, Some(health)) if health.is_unhealthy() => Reason::Unhealthy,
            (_, Some(_)) => Reason::NotHealthy,
            _ if state.is_ready => return None,
            _ => {
                let probed = ready::probe(&self.net, &self.context, unit);
                state.is_ready = probed.is_ok();
                Reason::NotReady(probed.err()?)
            }
        };
        Some(Obstacle { unit, reason })
    }

    /// The message with which the start fails.
    fn give_up(&mut self, Obstacle { unit, reason }: &Obstacle) -> String {
        const IN_TIME: &str = "within `starts_within`";
        self.suspect(*unit);
        let (Task { kind, name, .. }, state) =
            (task(&self.context, *unit), &self.start.units[*unit]);
        let check = state.health.as_ref().map(Monitor::last_failure).unwrap_or_default();
        let check = format!(
            "{check}\na URL `ready` in `[system.kinds.{}]` takes the place of its check",
            kind.name
        );
        let what = match reason {
            Reason::NotStarted => format!("{name} was not started {IN_TIME}"),
            Reason::NotEnded => format!("`{name}` did not end {IN_TIME}"),
            Reason::Restarts => {
                format!("{name} kept exiting {IN_TIME} (exits: {})", state.restarts)
            }
            Reason::NotReady(why) => format!("{name} was not ready {IN_TIME}: {why}"),
            Reason::NotHealthy => format!("{name} was not healthy {IN_TIME}: {check}"),
            Reason::Unhealthy => format!("{name} is unhealthy: {check}"),
            Reason::Exited => format!("{name} exited with code 0 before it was healthy"),
        };
        what + &self.waiting()
    }

    /// A line for each kind that has not started, at the end of a message.
    pub(super) fn waiting(&self) -> String {
        let kinds = self.context.system.steps().into_iter().map(Step::kind);
        let line = |Kind { name, start, .. }: &Kind| {
            let awaited = Vec::from_iter(start.awaited().map(SmolStr::as_str));
            self.unstarted(name).filter(|_| !awaited.is_empty())?;
            Some(format!("\n{name} has not started: it waits for {}", awaited.join(", ")))
        };
        kinds.filter_map(line).collect()
    }
}
