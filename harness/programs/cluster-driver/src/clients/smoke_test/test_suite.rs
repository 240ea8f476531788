//! The smoke test of a test suite: it must pass twice in a row, because a run repeats it on the same data.

use std::fmt::Write;
use std::thread;
use std::time::{Duration, Instant};

use wrack_driver::Refusal;
use wrack_history::event::TestFailure;
use wrack_plain_text::text::{counted, short_duration};
use wrack_scenario::system::TestSuite;

use super::{PATIENCE, SHORT_PATIENCE, SmokeTest};
use crate::observe::test_suite::{Baseline, CommandRun, run_once};

/// The time limit if the system file has none.
const TIMEOUT: Duration = Duration::from_secs(600);

impl SmokeTest<'_> {
    pub(super) fn test_suite(&mut self) -> Result<(), Refusal> {
        let context = self.context;
        let Some(suite) = &context.system.tests else { return Ok(()) };
        let began = Instant::now();
        let mut first = self.run_suite(suite)?;
        // Members without `ready` may still be starting.
        while !has_passed(&first) && began.elapsed() < PATIENCE {
            thread::sleep(SHORT_PATIENCE.max(began.elapsed()));
            first = self.run_suite(suite)?;
        }
        let heading = format!(
            "tests\n  {:<10}{}\n",
            "ran",
            context.command_line(context.system.client.to[0], &suite.command)
        );
        if !has_passed(&first) {
            let advice = "correct `command` or `environment` in `[system.tests]`, or give slow services `ready`";
            return Err(unfit(heading, &first, "without any fault", advice));
        }
        let second = self.run_suite(suite)?;
        if !has_passed(&second) {
            let advice = "Wrack repeats the tests on the same data: let them use fresh names, or clean up before they start";
            return Err(unfit(heading, &second, "in the second run, without any fault", advice));
        }
        let duration = first.duration.max(second.duration);
        let what =
            second.passed.map_or("the command".into(), |count| counted(count.into(), "tests"));
        let _ = writeln!(
            self.progress.told,
            "{heading}  {:<10}{what} passed in {}",
            "means",
            short_duration(duration.as_nanos() as u64)
        );
        self.progress.tests = Baseline { duration, passed: first.passed.min(second.passed) };
        Ok(())
    }

    fn run_suite(&mut self, suite: &TestSuite) -> Result<CommandRun, Refusal> {
        let until = Instant::now() + suite.timeout_ns.map_or(TIMEOUT, Duration::from_nanos);
        let run = self.members.net.on(self.host, || run_once(self.context, suite, until))?;
        self.members.are_running()?;
        run.map_err(|why| {
            Refusal::Unfit(format!("{why}; correct `command` or `folder` in `[system.tests]`"))
        })
    }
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
