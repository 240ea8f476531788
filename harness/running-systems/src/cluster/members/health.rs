//! Waits until the health check of a member succeeds, at the times at which Docker would run it.
//!
//! An earlier check could succeed too soon: entry scripts of databases run a temporary server. As in Docker, nothing depends on
//! the check after the start.

use std::thread;
use std::time::{Duration, Instant};

use wrack_scenario::placeholder::literal;
use wrack_scenario::system::Kind;

use super::{Members, Task, lines};
use crate::cluster::ready::PAUSE;

/// Docker's defaults.
const INTERVAL: Duration = Duration::from_secs(30);
const TIMEOUT: Duration = Duration::from_secs(30);
const START_INTERVAL: Duration = Duration::from_secs(5);
const RETRIES: u32 = 3;
/// The time between two looks for members that have exited.
const LOOK: Duration = Duration::from_millis(200);

struct Check {
    command: String,
    interval: Duration,
    timeout: Duration,
    start_period: Duration,
    start_interval: Duration,
    retries: u32,
}

impl Check {
    /// That of the service over that of the image. A URL `ready` takes its place.
    fn from_kind(kind: &Kind) -> Option<Self> {
        let image = kind.container.as_ref()?.image.as_ref().filter(|_| kind.ready.is_none())?;
        let health = kind.start.health.over(&image.health);
        let words = health.test.filter(|words| !words.is_empty())?;
        let or = |ns: Option<u64>, usual| ns.map_or(usual, Duration::from_nanos);
        Some(Self {
            command: literal(&shlex::try_join(words.iter().map(String::as_str)).ok()?),
            interval: or(health.interval_ns, INTERVAL),
            timeout: or(health.timeout_ns, TIMEOUT),
            start_period: or(health.start_period_ns, Duration::ZERO),
            start_interval: or(health.start_interval_ns, START_INTERVAL),
            retries: health.retries.unwrap_or(RETRIES),
        })
    }
}

impl Members {
    /// Errors: a member exited, or this one is unhealthy or late.
    pub fn await_health(&mut self, member: usize, until: Instant) -> Result<(), String> {
        let context = self.context.clone();
        let (kind, name) = (context.system.kind_of(member), &context.names[member]);
        let Some(check) = Check::from_kind(kind) else { return Ok(()) };
        let (mut failures, mut why) = (Vec::<Instant>::new(), "no check was due".to_owned());
        while let Some(began) = self.starts.get(&member).filter(|it| !it.is_healthy).map(|it| it.at)
        {
            // A restart begins the count again.
            failures.retain(|at| *at > began);
            let counted = failures.iter().filter(|at| **at - began > check.start_period).count();
            let (last, now) = (failures.last().copied().unwrap_or(began), Instant::now());
            let due = last
                + if last - began < check.start_period {
                    check.start_interval
                } else {
                    check.interval
                };
            if counted >= check.retries as usize || now > until {
                let how = if now > until {
                    "was not healthy within `starts_within`"
                } else {
                    "is unhealthy"
                };
                let instead = format!(
                    "a URL `ready` in `[system.kinds.{}]` takes the place of its check",
                    kind.name
                );
                return Err(format!("{name} {how}: {why}\n{instead}"));
            }
            if now < due {
                thread::sleep(LOOK.min(due - now));
            } else if let Err(failure) = self.check(member, &check, until) {
                why = failure;
                failures.push(Instant::now());
            } else {
                self.starts.entry(member).and_modify(|started| started.is_healthy = true);
            }
            self.are_running()?;
        }
        Ok(())
    }

    /// Runs the check once. Its output has a log of its own.
    ///
    /// Errors: how it failed, and its last lines.
    fn check(&self, member: usize, check: &Check, until: Instant) -> Result<(), String> {
        let (kind, command) = (self.context.system.kind_of(member), &check.command);
        let name = &format!("{}.health", self.context.names[member]);
        let failed = |error| format!("cannot run its health check: {error}");
        let until = until.min(Instant::now() + check.timeout);
        let mut process = self.process(Task { kind, member, command, name }).map_err(failed)?;
        let how = loop {
            match process.exit_status().map_err(failed)? {
                Some(status) if status.success() => return Ok(()),
                Some(status) => break format!("failed with {status}"),
                None if Instant::now() > until => break "did not end in time".to_owned(),
                None => thread::sleep(PAUSE),
            }
        };
        drop(process.running);
        Err(format!("its health check {how}{}", lines(&process.log.log_tail().shown())))
    }
}
