//! The smoke test of a test suite: it must reach a member, and pass twice in a row, because a run repeats it on the same data.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::thread;
use std::time::{Duration, Instant};

use wrack_history::SmolStr;
use wrack_history::event::{Note, TestFailure};
use wrack_isolated_hosts::{Incident, IncidentKind};
use wrack_plain_text::note::sentence;
use wrack_plain_text::text::{counted, list, short_duration};
use wrack_scenario::system::TestSuite;
use wrack_sim::driver::Refusal;

use super::{PATIENCE, SHORT_PATIENCE, SmokeTest};
use crate::log_errors;
use crate::observe::test_suite::{Baseline, CommandRun, distinct_titles, run_once};

/// The time limit if the system file has none.
const TIMEOUT: Duration = Duration::from_secs(600);
const IN_PROCESS: &str = "code inside the test process is never crashed or paused; only its connections to members can fail";

impl SmokeTest<'_> {
    pub(super) fn test_suite(&mut self) -> Result<(), Refusal> {
        let context = self.context;
        let Some(suite) = &context.system.tests else { return Ok(()) };
        let began = Instant::now();
        let log_lengths = || Vec::from_iter(context.names.iter().map(|it| context.logs.length(it)));
        let mut lengths = log_lengths();
        let mut first = self.run_suite(suite)?;
        while !has_succeeded(&first) && began.elapsed() < PATIENCE && self.may_be_starting(&first) {
            thread::sleep(SHORT_PATIENCE.max(2 * began.elapsed()));
            lengths = log_lengths();
            first = self.run_suite(suite)?;
        }
        let heading = format!(
            "tests\n  {:<10}{}\n",
            "ran",
            context.command_line(context.system.client.to[0], &suite.command)
        );
        if !has_passed(&first) {
            return Err(unfit(heading, &first, "without any fault", &self.advice(&first)));
        }
        if !has_succeeded(&first) {
            let why =
                "the tests passed without reaching any member, so no fault could make them fail";
            let advice = format!(
                "{}. If the tests call the application in their own process, let them send real requests instead",
                self.advice(&first)
            );
            let text = format!("{heading}  {:<10}{why}\n  {:<10}{advice}", "but", "to do");
            return Err(Refusal::Unfit(text));
        }
        let second = self.run_suite(suite)?;
        if !has_passed(&second) {
            let advice = "Wrack repeats the tests on the same data: let them use fresh names, or clean up before \
                          they start. If they already do, this test is flaky";
            return Err(unfit(heading, &second, "in the second run, without any fault", advice));
        }
        if !has_succeeded(&second) {
            let why = "the second run reached no member, so it has probably reused the results of the first";
            let advice = "turn off the test tool's cache, as `go test -count=1` or `gradle test --rerun` does";
            let text = format!("{heading}  {:<10}{why}\n  {:<10}{advice}", "but", "to do");
            return Err(Refusal::Unfit(text));
        }
        let what =
            second.passed.map_or("the command".into(), |count| counted(count.into(), "tests"));
        let skipped = second.skipped.len() as u64;
        self.progress.tests = Baseline {
            duration: first.duration.max(second.duration),
            passed: first.passed.min(second.passed),
            skipped: second.skipped,
            order: second.tests.into_iter().map(|test| test.name).collect(),
            traffic: first.traffic.into_iter().chain(second.traffic).collect(),
            members: context.system.first_members().len(),
            errors: self.errors_after(&lengths),
        };
        let duration = short_duration(self.progress.tests.duration.as_nanos() as u64);
        let reach = self.reached_members();
        let _ = writeln!(
            self.progress.told,
            "{heading}  {:<10}{what} passed in {duration}\n  {:<10}{reach}\n  {:<10}{IN_PROCESS}",
            "means", "reached", "note",
        );
        self.progress.notes.push(format!("the tests reached {reach}; {IN_PROCESS}").into());
        if skipped > 0 {
            let note = Note::TestsSkipped { count: skipped };
            let _ = writeln!(self.progress.told, "  {:<10}{}", "note", sentence(&note));
            self.progress.notes.push(note);
        }
        Ok(())
    }

    fn run_suite(&mut self, suite: &TestSuite) -> Result<CommandRun, Refusal> {
        let until = Instant::now() + suite.timeout_ns.map_or(TIMEOUT, Duration::from_nanos);
        let net = &self.members.net;
        let run = net.on(self.host, || run_once((net, self.host), self.context, suite, until))?;
        self.members.are_running()?;
        run.map_err(|why| {
            Refusal::Unfit(format!("{why}; correct `command` or `folder` in `[system.tests]`"))
        })
    }

    /// Whether a member without `ready` may be the reason for a failure, because it has not started yet.
    fn may_be_starting(&self, run: &CommandRun) -> bool {
        let system = &self.context.system;
        let is_unchecked = |member: &usize| {
            let kind = system.kind_of(*member);
            kind.ready.is_none() && kind.provider.is_none() && !system.is_spare(*member)
        };
        let mut unchecked = (0..system.nodes.len()).filter(is_unchecked).peekable();
        let Some(traffic) = &run.traffic else { return unchecked.peek().is_some() };
        let has_trouble = traffic.incidents.iter().any(|it| it.kind != IncidentKind::Closed);
        // A member that has not listened yet is not on `localhost` either.
        unchecked.any(|member| has_trouble || traffic.servers.iter().all(|it| it.index() != member))
    }

    fn advice(&self, run: &CommandRun) -> String {
        const CORRECT: &str =
            "correct `command` or `environment` in `[system.tests]`, or give slow services `ready`";
        let Some(traffic) = &run.traffic else { return CORRECT.into() };
        let localhost = if self.context.system.is_supervised {
            "`localhost` reaches a member only on a port that exactly one service has open on 0.0.0.0"
        } else {
            "`localhost` reaches members only with --time virtual"
        };
        for Incident { member, kind, .. } in &traffic.incidents {
            let name = &self.context.names[member.index()];
            match kind {
                IncidentKind::Refused => {
                    return format!(
                        "{name} refused a connection: check the port in the tests, let {name} listen on 0.0.0.0 instead of \
                         127.0.0.1, or give it `ready` if it starts slowly"
                    );
                }
                IncidentKind::ServerError(code) => {
                    return format!(
                        "{name} answered with the error {code}: read its log, or {CORRECT}"
                    );
                }
                _ => {}
            }
        }
        if !traffic.reached.is_empty() || !traffic.incidents.is_empty() {
            return format!("{CORRECT}; {localhost}");
        }
        let first_step = if run.failures.is_empty() {
            "check `command`, and"
        } else {
            "check that `command` and its packages are installed. If the output shows a failed connection,"
        };
        format!(
            "the tests sent nothing to a member: {first_step} point them at {} through `environment` in \
             `[system.tests]`; {localhost}",
            self.names(|_| true)
        )
    }

    /// Which members got requests from the tests or from other members, and which members got none.
    fn reached_members(&self) -> String {
        let traffic = &self.progress.tests.traffic;
        if traffic.is_empty() {
            return "unknown members: without isolated hosts, Wrack cannot see their requests, or tell an outage \
                    from a wrong answer"
                .into();
        }
        let direct = BTreeSet::from_iter(traffic.iter().flat_map(|it| &it.reached));
        let is_direct = |member| direct.iter().any(|it| it.index() == member);
        let active = BTreeSet::from_iter(traffic.iter().flat_map(|it| &it.servers | &it.senders));
        let is_active = |member| active.iter().any(|it| it.index() == member);
        let others = [
            (self.names(|it| !is_direct(it) && is_active(it)), "talked only to other members"),
            (self.names(|it| !is_direct(it) && !is_active(it)), "had no traffic"),
        ];
        let mut text = self.names(is_direct);
        for (names, what) in others.into_iter().filter(|(names, _)| !names.is_empty()) {
            let _ = write!(text, "; {names} {what}");
        }
        text
    }

    fn names(&self, is_wanted: impl Fn(usize) -> bool) -> String {
        let members = self.context.names.iter().enumerate();
        let wanted = members.filter(|(it, _)| is_wanted(*it) && !self.context.system.is_spare(*it));
        list(&Vec::from_iter(wanted.map(|(_, name)| name.to_string())))
    }

    /// The distinct errors that members have logged since their logs had these lengths.
    fn errors_after(&self, lengths: &[usize]) -> Vec<SmolStr> {
        let members = self.context.names.iter().zip(lengths);
        let errors = members.flat_map(|(name, length)| {
            log_errors::find(&self.context.logs.lines_after(name, *length))
        });
        distinct_titles(self.context, errors)
    }
}

/// Whether the tests have passed, and have reached a member as far as Wrack can see.
fn has_succeeded(run: &CommandRun) -> bool {
    has_passed(run) && run.traffic.as_ref().is_none_or(|traffic| !traffic.reached.is_empty())
}

fn has_passed(run: &CommandRun) -> bool {
    run.failures.is_empty() && run.passed != Some(0) && !run.lacks_report
}

fn unfit(mut text: String, run: &CommandRun, when: &str, advice: &str) -> Refusal {
    let why = match run.failures.first() {
        Some(TestFailure { name, message, lines }) => {
            text.extend(lines.iter().map(|line| format!("  | {line}\n")));
            format!("{name} failed {when}: {message}")
        }
        None if run.lacks_report => format!("the command wrote no complete JUnit report {when}"),
        None => format!("no test passed {when}: all were skipped, or none was found"),
    };
    Refusal::Unfit(format!("{text}  {:<10}{why}\n  {:<10}{advice}", "but", "to do"))
}
