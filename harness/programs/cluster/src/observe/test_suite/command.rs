//! One run of the test command.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};
use std::{fs, thread};

use wrack_history::event::TestFailure;
use wrack_history::run::TEST_RUNNER;
use wrack_isolated_hosts::Traffic;
use wrack_plain_text::text::short_duration;
use wrack_scenario::system::{JUNIT, TestSuite};
use wrack_sim::NodeId;

use super::junit::{self, ReportedTest};
use crate::clients::output::Excerpt;
use crate::clients::protocol::command::{Ended, Running};
use crate::cluster::log;
use crate::cluster::net::Net;
use crate::context::SystemContext;
use crate::observe::assertions;

const PAUSE_MIN: Duration = Duration::from_millis(2);
const PAUSE_MAX: Duration = Duration::from_millis(250);
/// The wait for a command that has been killed.
const KILLED_WITHIN: Duration = Duration::from_secs(5);
/// The modification time of a file can lag behind the clock by this much.
const FILE_TIME_LAG: Duration = Duration::from_millis(4);
const COMMAND: &str = "the test command";

/// What a run of the command has shown. Its failures have no secrets.
pub(crate) struct CommandRun {
    pub duration: Duration,
    /// `None` without a JUnit report.
    pub passed: Option<u32>,
    /// Whether a report was expected, and is missing or cannot be read.
    pub lacks_report: bool,
    pub failures: Vec<TestFailure>,
    /// The names of the tests that skipped themselves.
    pub skipped: Vec<String>,
    /// The tests of the report, and the command itself if it is among the failures.
    pub tests: Vec<ReportedTest>,
    /// When the report was complete; `None` unless it has a single suite, because suites can run in any order.
    pub reported_after: Option<Duration>,
    /// `None` if Wrack does not carry the traffic.
    pub traffic: Option<Traffic>,
}

/// Where the tests write their JUnit report.
struct ReportPaths {
    /// The value of `{junit}`.
    requested: PathBuf,
    /// The file that pytest, jest-junit and gotestsum get through their variables. A suite that uses `{junit}` may make that
    /// path a folder, which those tools would reject, so they then get another path.
    automatic: PathBuf,
}

impl ReportPaths {
    fn new(suite: &TestSuite, scratch: &Path) -> Self {
        let placeholder = format!("{{{JUNIT}}}");
        let mut texts = suite.environment.values().chain([&suite.command]);
        let is_requested = texts.any(|text| text.contains(&placeholder));
        let requested = scratch.join("junit.xml");
        let automatic = if is_requested { scratch.join("tools.xml") } else { requested.clone() };
        Self { requested, automatic }
    }

    /// The path to read when the command has ended.
    fn written(&self) -> &Path {
        if self.automatic.exists() && junit::reports_at(&self.requested).is_empty() {
            return &self.automatic;
        }
        &self.requested
    }
}

/// Runs the command on the host of this thread, and kills it at that time.
///
/// Errors: it cannot be started.
pub(crate) fn run_once(
    (net, host): (&Net, NodeId),
    context: &SystemContext,
    suite: &TestSuite,
    until: Instant,
) -> Result<CommandRun, String> {
    let scratch = context.work.join("wrack.tests");
    let _ = fs::remove_dir_all(&scratch);
    fs::create_dir_all(&scratch)
        .map_err(|error| format!("cannot create a folder for the tests: {error}"))?;
    let reports = ReportPaths::new(suite, &scratch);
    let began = Instant::now();
    let began_at = SystemTime::now();
    net.monitor(Some(host));
    let mut running = start(context, suite, &scratch, &reports)
        .map_err(|error| format!("cannot start the tests: {error}"))?;
    while running.exit_status().is_none() && Instant::now() < until {
        thread::sleep((began.elapsed() / 20).clamp(PAUSE_MIN, PAUSE_MAX));
    }
    let has_timed_out = running.exit_status().is_none();
    let duration = began.elapsed();
    running.kill_group();
    let Ended { status, out, err, .. } = running
        .wait(Instant::now() + KILLED_WITHIN)
        .map_err(|error| format!("cannot stop the tests: {error}"))?;
    let traffic = net.monitor(None);
    let output = format!("{out}\n{err}");
    log::append(TEST_RUNNER, output.trim(), context);

    let report = reports.written();
    let results = junit::read_all(report);
    let is_announced = suite.command.contains(&format!("{{{JUNIT}}}"));
    let lacks_report = results.is_none() && (report.exists() || is_announced);
    let passed = results.as_ref().map(|results| results.passed);
    let junit::Results { failed, skipped, mut tests, suites, .. } = results.unwrap_or_default();
    let skipped = skipped.iter().map(|name| context.mask(name)).collect();
    let written_at = fs::metadata(report)
        .ok()
        .filter(fs::Metadata::is_file)
        .and_then(|file| file.modified().ok());
    let written_after =
        written_at.and_then(|at| (at + FILE_TIME_LAG).duration_since(began_at).ok());
    let reported_after = (suites <= 1).then(|| written_after.unwrap_or(duration).min(duration));
    let mut failures = Vec::from_iter(failed.into_iter().map(|test| {
        let Excerpt { summary, lines } = Excerpt::of(&test.output, context);
        let message = Excerpt::first_line(&test.message, context).unwrap_or(summary);
        TestFailure { name: context.mask(&test.name).into(), message, lines }
    }));
    if has_timed_out || (failures.is_empty() && !status.success()) {
        let Excerpt { summary, lines } = Excerpt::of(&output, context);
        let message = if has_timed_out {
            format!("it did not finish within {}", short_duration(duration.as_nanos() as u64))
        } else if summary.is_empty() {
            status.to_string()
        } else {
            format!("{summary} ({status})")
        };
        tests.push(ReportedTest {
            name: COMMAND.into(),
            duration_ns: None,
            message: Some(String::new()),
            is_command: true,
        });
        failures.push(TestFailure { name: COMMAND.into(), message: message.into(), lines });
    }
    Ok(CommandRun {
        duration,
        passed,
        lacks_report,
        failures,
        skipped,
        tests,
        reported_after,
        traffic,
    })
}

/// pytest writes only one report, so its own option would override the one in `PYTEST_ADDOPTS`.
fn redirect_report(words: &mut [String], report: &str) {
    const OPTIONS: [&str; 2] = ["--junitxml", "--junit-xml"];
    let mut follows_option = false;
    for word in words {
        if follows_option {
            report.clone_into(word);
        } else if let Some((option, _)) = word.split_once('=').filter(|it| OPTIONS.contains(&it.0))
        {
            *word = format!("{option}={report}");
        }
        follows_option = OPTIONS.contains(&word.as_str());
    }
}

fn start(
    context: &SystemContext,
    suite: &TestSuite,
    scratch: &Path,
    reports: &ReportPaths,
) -> std::io::Result<Running> {
    let member = context.system.client.to[0];
    let report = reports.requested.display().to_string();
    let automatic = reports.automatic.display().to_string();
    let placeholder = format!("{{{JUNIT}}}");
    let fill = |text: &str| context.fill(member, &text.replace(&placeholder, &report));
    let mut words = context.argv(member, &suite.command.replace(&placeholder, &report));
    redirect_report(&mut words, &report);
    let folder = context.here().join(suite.folder.as_deref().map(fill).unwrap_or_default());
    if !folder.is_dir() {
        return Err(std::io::Error::other(format!("there is no folder {}", folder.display())));
    }
    let own_options = suite.environment.get("PYTEST_ADDOPTS").map(|options| fill(options));
    // Files in the project's folder or in /tmp would make a run depend on the runs before it.
    let pytest_options =
        format!("-p no:cacheprovider {} --junitxml={automatic}", own_options.unwrap_or_default());
    Running::start_group_with(&words, |command| {
        command.current_dir(folder).env("TMPDIR", scratch);
        command.envs([assertions::variable_of_client(context)]);
        command.envs([("NO_COLOR", "1"), ("PYTHONDONTWRITEBYTECODE", "1")]);
        command.envs([("GOTESTSUM_JUNITFILE", &automatic), ("JEST_JUNIT_OUTPUT_FILE", &automatic)]);
        command.envs(suite.environment.iter().map(|(name, value)| (name, fill(value))));
        command.env("PYTEST_ADDOPTS", pytest_options);
    })
}
