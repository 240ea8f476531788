//! Matches each failed test of a run to an outage in its own traffic.
//!
//! A JUnit report has the order and the durations of tests, but not the gaps between them. So each test has an earliest and
//! a latest start, and the failures are plausible if some choice of gaps gives each failed test an outage of its own.
//!
//! ```text
//! tests      ├ adds ✗ ┤ ├──── pays ✓ ────┤├─── ships ✗ ───┤
//! outages          ×       ×                                  nothing excuses `ships`
//! ```

use wrack_history::duration::MILLISECOND;

use super::junit::ReportedTest;

/// Reports round durations to milliseconds.
const ROUNDING_NS: u64 = MILLISECOND / 2;
/// A test that only repeats the error of a shared setup takes less time than this.
const INSTANT_NS: u64 = 5 * MILLISECOND;
/// A test that takes this much longer than its start is uncertain must not share an outage with the test before it.
const LONG_NS: u64 = 200 * MILLISECOND;

/// Requests that met an outage. All times in this module are nanoseconds since the command started.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outage {
    pub span_ns: (u64, u64),
    /// The number of tests that it can excuse.
    pub count: u32,
    /// It excuses only tests that took at least this long.
    pub wait_ns_min: u64,
    /// When the tests were next served. A test that was still running then may have failed on a wrong answer.
    pub served_ns: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Attribution {
    /// Each failed test met an outage and was not served afterwards, or followed one and got no answer at all.
    Certain,
    /// That may be so, but the report does not show it.
    Plausible,
    /// Nothing excuses the failure with this index, whose test had ended by that time.
    Missing { failure: usize, ended_ns: u64 },
}

#[derive(Debug)]
pub(super) struct Timeline<'a> {
    pub tests: &'a [ReportedTest],
    /// When the tests had ended; `None` unless they are listed in the order in which they ran.
    pub end_ns: Option<u64>,
    /// The last answer that was not a server error.
    pub last_answer_ns: Option<u64>,
}

impl Timeline<'_> {
    pub fn attribute(&self, outages: &[Outage]) -> Attribution {
        let slack_ns = self.slack_ns();
        let mut unclaimed = Vec::from_iter(outages.iter().map(|outage| outage.count));
        let mut messages = Vec::new();
        let mut attribution = Attribution::Certain;
        let mut earliest_ns = 0;
        // The gaps that the failed tests so far have needed to reach their outages.
        let mut gaps_ns = 0;
        for test in self.tests {
            let length_ns = slack_ns.and(least_ns(test)).unwrap_or(0);
            let latest_ns = slack_ns.map_or(u64::MAX, |slack_ns| earliest_ns + slack_ns);
            let ended_ns = latest_ns.saturating_add(length_ns);
            let has_waited =
                |outage: &Outage| test.duration_ns.is_none_or(|ns| ns >= outage.wait_ns_min);
            let past = || {
                let has_begun =
                    |outage: &Outage| outage.span_ns.0 <= ended_ns && has_waited(outage);
                outages.iter().enumerate().filter(move |(_, outage)| has_begun(outage))
            };
            let surely_running = latest_ns..=earliest_ns + length_ns;
            let is_only_test = self.tests.len() == 1 && !test.is_command;
            let is_final = |outage: &Outage| outage.served_ns.is_none_or(|ns| ns > ended_ns);
            let mut has_met_outage = is_only_test && past().next().is_some();
            let mut is_certain = is_only_test && past().any(|(_, outage)| is_final(outage));
            for (index, outage @ Outage { span_ns, .. }) in past() {
                if surely_running.contains(&span_ns.0) || surely_running.contains(&span_ns.1) {
                    unclaimed[index] = unclaimed[index].saturating_sub(1);
                    has_met_outage = true;
                    is_certain |= is_final(outage);
                }
            }
            if let Some(message) = &test.message {
                let from_ns = earliest_ns + gaps_ns;
                let is_long = slack_ns.is_some_and(|slack_ns| length_ns > slack_ns + LONG_NS);
                let reachable = past().filter(|(index, Outage { span_ns, count, .. })| {
                    let is_shared = unclaimed[*index] < *count && span_ns.1 < latest_ns;
                    unclaimed[*index] > 0 && span_ns.1 >= from_ns && !(is_long && is_shared)
                });
                let start_ns =
                    |outage: &Outage| outage.span_ns.0.saturating_sub(length_ns).max(from_ns);
                let nearest =
                    reachable.min_by_key(|(_, outage)| (start_ns(outage), outage.span_ns.1));
                let repeats_error = !message.is_empty()
                    && messages.contains(&message)
                    && test.duration_ns.is_none_or(|ns| ns < INSTANT_NS);
                let is_silent_after =
                    |ns: u64| self.last_answer_ns.is_none_or(|last_ns| last_ns <= ns);
                is_certain |= past().next().is_some() && is_silent_after(earliest_ns);
                match nearest {
                    _ if is_certain || has_met_outage || repeats_error => {}
                    Some((index, outage)) => {
                        unclaimed[index] -= 1;
                        gaps_ns = start_ns(outage) - earliest_ns;
                    }
                    // It may have used a connection that the outage had broken.
                    None if past()
                        .any(|(_, outage)| is_silent_after(outage.span_ns.1.min(latest_ns))) => {}
                    None => return Attribution::Missing { failure: messages.len(), ended_ns },
                }
                if !is_certain {
                    attribution = Attribution::Plausible;
                }
                messages.push(message);
            }
            earliest_ns += length_ns;
        }
        attribution
    }

    /// The time between and around the tests; `None` if their order or durations are unknown, or if they ran in parallel.
    fn slack_ns(&self) -> Option<u64> {
        self.tests
            .iter()
            .try_fold(self.end_ns?, |left_ns, test| left_ns.checked_sub(least_ns(test)?))
    }
}

fn least_ns(test: &ReportedTest) -> Option<u64> {
    Some(test.duration_ns?.saturating_sub(ROUNDING_NS))
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::{prop_assert, prop_assert_eq, prop_assert_ne, proptest};

    use super::*;

    /// What a test does with its only request.
    #[derive(Clone, Copy, Debug, PartialEq)]
    enum Fate {
        Passes,
        PassesAfterOutage,
        FailsInOutage,
        GetsWrongAnswer,
        GetsWrongAnswerAfterOutage,
    }
    const CORRECT: [Fate; 3] = [Fate::Passes, Fate::PassesAfterOutage, Fate::FailsInOutage];

    /// A fate, the gap before the test and its duration in microseconds, and the percentage of it before the request.
    type Test = (Fate, u64, u64, u64);

    fn tests(
        duration_us_min: u64,
        percent: std::ops::Range<u64>,
    ) -> impl proptest::strategy::Strategy<Value = Vec<Test>> {
        vec(
            (
                proptest::sample::select(&CORRECT[..]),
                0..3_000u64,
                duration_us_min..900_000,
                percent,
            ),
            1..8,
        )
    }

    fn outage_at(ns: u64) -> Outage {
        Outage { span_ns: (ns, ns), count: 1, wait_ns_min: 0, served_ns: None }
    }

    fn attribute(tests: &[Test], is_in_order: bool) -> Attribution {
        let mut now_ns = 0;
        let mut last_answer_ns = None;
        let mut outages = Vec::new();
        let mut reported = Vec::new();
        for (index, &(fate, gap_us, duration_us, percent)) in tests.iter().enumerate() {
            let asked_ns = now_ns + gap_us * 1_000 + duration_us * 10 * percent;
            now_ns += (gap_us + duration_us) * 1_000;
            if !matches!(fate, Fate::Passes | Fate::GetsWrongAnswer) {
                outages.push(outage_at(asked_ns));
            }
            if fate != Fate::FailsInOutage {
                last_answer_ns = Some(asked_ns + 1);
                for outage in &mut outages {
                    outage.served_ns = outage.served_ns.or(last_answer_ns);
                }
            }
            let has_failed = !matches!(fate, Fate::Passes | Fate::PassesAfterOutage);
            reported.push(ReportedTest {
                name: String::new(),
                duration_ns: Some((duration_us + 500) / 1_000 * MILLISECOND),
                message: has_failed.then(|| index.to_string()),
                is_command: false,
            });
        }
        if !is_in_order {
            reported.reverse();
        }
        Timeline { tests: &reported, end_ns: is_in_order.then_some(now_ns), last_answer_ns }
            .attribute(&outages)
    }

    // The law: a failure is excused if its test met an outage, and another test's outage never excuses it silently.
    proptest! {
        #[test]
        fn tests_that_met_an_outage_are_excused(tests in tests(1, 0..100), is_in_order: bool) {
            let found = attribute(&tests, is_in_order);
            prop_assert!(!matches!(found, Attribution::Missing { .. }), "{found:?}");
        }

        #[test]
        fn a_wrong_answer_is_never_excused_with_certainty(mut tests in tests(1, 0..100), wrong in 0..8usize, is_in_order: bool) {
            let wrong = wrong % tests.len();
            tests[wrong].0 = Fate::GetsWrongAnswer;
            prop_assert_ne!(attribute(&tests, is_in_order), Attribution::Certain);
        }

        #[test]
        fn a_wrong_answer_after_a_retry_is_excused_without_certainty(mut tests in tests(1, 0..100), wrong in 0..8usize, is_in_order: bool) {
            let wrong = wrong % tests.len();
            tests[wrong].0 = Fate::GetsWrongAnswerAfterOutage;
            prop_assert_eq!(attribute(&tests, is_in_order), Attribution::Plausible);
        }

        #[test]
        fn only_the_wrong_answer_lacks_an_excuse_if_no_request_is_near_another_test(mut tests in tests(100_000, 35..65), wrong in 0..8usize) {
            prop_assert_eq!(attribute(&tests, true), Attribution::Certain);
            let wrong = wrong % tests.len();
            tests[wrong].0 = Fate::GetsWrongAnswer;
            let earlier = tests[..wrong].iter().filter(|test| test.0 == Fate::FailsInOutage).count();
            let found = attribute(&tests, true);
            prop_assert!(matches!(found, Attribution::Missing { failure, .. } if failure == earlier), "{found:?}");
        }
    }

    #[test]
    fn one_request_excuses_further_tests_only_if_they_repeat_its_error_or_get_no_answer() {
        let outage = outage_at(MILLISECOND);
        let is_excused = |messages: [&str; 2], last_answer_ns| {
            let tests = messages.map(|message| ReportedTest {
                name: String::new(),
                duration_ns: None,
                message: Some(message.into()),
                is_command: false,
            });
            let timeline = Timeline { tests: &tests, end_ns: None, last_answer_ns };
            timeline.attribute(&[outage]) == Attribution::Plausible
        };
        assert!(is_excused(["no setup", "no setup"], Some(2 * MILLISECOND)));
        assert!(is_excused(["reset", "already closed"], Some(1)));
        assert!(!is_excused(["reset", "not found"], Some(2 * MILLISECOND)));
    }
}
