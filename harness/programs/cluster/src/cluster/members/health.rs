//! Runs the health check of each member in its container, at the times at which Docker would, until it succeeds.
//!
//! An earlier check could succeed too soon: entry scripts of databases run a temporary server. As in Docker, nothing depends on
//! the check after the start.

use std::time::{Duration, Instant};

use wrack_history::SmolStr;
use wrack_isolated_hosts::{Checked, Process};
use wrack_scenario::system::{Health, Kind};

use super::{Members, lines};
use crate::cluster::log;
use crate::cluster::log_tail::LogTail;
use crate::cluster::process::Running;
use crate::context::SystemContext;

/// Docker's defaults.
const INTERVAL: Duration = Duration::from_secs(30);
const TIMEOUT: Duration = Duration::from_secs(30);
const START_INTERVAL: Duration = Duration::from_secs(5);
const RETRIES: u32 = 3;

/// The check of the service over that of the image. A URL `ready` takes its place.
pub(super) fn check_of(kind: &Kind) -> Option<Health> {
    let image = kind.container.as_ref()?.image.as_ref().filter(|_| kind.ready.is_none())?;
    Some(kind.start.health.over(&image.health))
        .filter(|it| it.test.as_ref().is_some_and(|words| !words.is_empty()))
}

/// The health of one process of a member.
pub(super) struct Monitor {
    check: Health,
    /// The end of `start_period`.
    counts_from: Instant,
    /// When the next check begins.
    pub due: Instant,
    running_since: Option<Instant>,
    failures: u32,
    /// How the last check failed, and its last lines.
    failure: Option<(String, Vec<SmolStr>)>,
    pub is_healthy: bool,
}

impl Monitor {
    pub fn new(kind: &Kind) -> Option<Self> {
        let (check, due) = (check_of(kind)?, Instant::now());
        let counts_from = due + Duration::from_nanos(check.start_period_ns.unwrap_or(0));
        let (running_since, failures, failure, is_healthy) = Default::default();
        let mut monitor =
            Self { check, counts_from, due, running_since, failures, failure, is_healthy };
        monitor.plan();
        Some(monitor)
    }

    pub(crate) fn is_unhealthy(&self) -> bool {
        !self.is_healthy && self.failures >= self.check.retries.unwrap_or(RETRIES)
    }

    pub(crate) fn is_checking(&self) -> bool {
        self.running_since.is_some()
    }

    pub fn last_failure(&self) -> String {
        let output = self.failure.as_ref().map(|(_, output)| lines(output));
        self.summary() + &output.unwrap_or_default()
    }

    fn summary(&self) -> String {
        match &self.failure {
            Some((how, _)) => format!("its health check {how}"),
            None if self.is_checking() => "its first check still ran".into(),
            None => "no check was due in that time; lower its `interval`, or raise `starts_within`"
                .into(),
        }
    }

    fn plan(&mut self) {
        let now = Instant::now();
        let (ns, usual) = match now < self.counts_from {
            true => (self.check.start_interval_ns, START_INTERVAL),
            false => (self.check.interval_ns, INTERVAL),
        };
        (self.due, self.running_since) = (now + ns.map_or(usual, Duration::from_nanos), None);
    }

    /// Starts the check if it is due, or looks for its end. Its output has a log of its own.
    fn attend(&mut self, process: &mut Process, name: &str, context: &SystemContext) {
        if self.is_healthy || Instant::now() < self.due {
            return;
        }
        let since = *self.running_since.get_or_insert_with(Instant::now);
        let timeout = self.check.timeout_ns.map_or(TIMEOUT, Duration::from_nanos);
        self.failure = match process.check() {
            Ok(Some(Checked { code, output })) => {
                log::append(&format!("{name}.health"), &output, context);
                let lines = context.mask(&output).lines().map(String::from).collect();
                (code != 0).then(|| {
                    (format!("failed with code {code}"), LogTail { lines, recent: 0 }.shown())
                })
            }
            Ok(None) if since.elapsed() > timeout => {
                let _ = process.cancel_check();
                Some(("failed with a timeout".into(), Vec::new()))
            }
            // After an error, the member has exited.
            Ok(None) | Err(_) => return,
        };
        self.is_healthy = self.failure.is_none();
        self.failures += u32::from(since >= self.counts_from);
        self.plan();
    }
}

impl Members {
    /// The members that run and have a check.
    fn monitored(&mut self) -> impl Iterator<Item = (usize, &mut Monitor, &mut Process)> {
        let members = self.start.units.iter_mut().zip(&mut self.processes).enumerate();
        members.filter_map(|(member, (unit, process))| match &mut process.as_mut()?.running {
            Running::Isolated(process) => Some((member, unit.health.as_mut()?, process)),
            Running::Plain(_) => None,
        })
    }

    pub(super) fn attend_health(&mut self) {
        let context = &self.context.clone();
        for (member, monitor, process) in self.monitored() {
            monitor.attend(process, &context.names[member], context);
        }
    }

    /// Notes which members are not healthy when clients begin.
    pub(super) fn end_health_checks(&mut self) {
        let (context, mut notes) = (self.context.clone(), Vec::new());
        for (member, monitor, process) in self.monitored().filter(|(_, it, _)| !it.is_healthy) {
            let _ = process.cancel_check();
            let (name, why) = (&context.names[member], monitor.summary());
            notes.push((member, format!("{name} was not healthy when clients began: {why}")));
        }
        self.start.notes.extend(notes);
    }
}
