//! Runs the variations of a regression, in an order that does not depend on the number of threads.

use std::collections::VecDeque;

use wrack_history::Run;
use wrack_history::seed::SEED_END;
use wrack_runner::{Case, parallel};
use wrack_scenario::Scenario;
use wrack_scenario::regression::{Rate, Variation};
use wrack_sim::Stream;
use wrack_sim::chance::Purpose;

use super::bug::Bug;
use super::sites::Sites;

/// This many are drawn together, from the sites that earlier ones have passed. Some sites need a fault before them.
const ROUND: u32 = 10;
/// This many seeds of a system share a start.
const SEEDS_PER_START: u64 = 16;
/// A measurement goes on in steps of this size, until it has [`FAILURES_MIN`].
const STEP: u32 = 20;
const FAILURES_MIN: u32 = 5;

/// The variations with their runs, without an end.
pub(super) struct Variations<'a> {
    case: Case<'a>,
    attempt: fn(Case<'_>, u64) -> Run,
    pub sites: Sites,
    pub bug: Bug<'a>,
    drawn_count: u32,
    waiting: VecDeque<Scenario>,
    done: VecDeque<(Scenario, Run)>,
}

impl<'a> Variations<'a> {
    pub fn new(case: Case<'a>, exact: &Run, attempt: fn(Case<'_>, u64) -> Run) -> Self {
        let mut sites = Sites::default();
        sites.add(exact);
        Self {
            case,
            attempt,
            sites,
            bug: Bug::new(case, exact),
            drawn_count: 0,
            waiting: VecDeque::new(),
            done: VecDeque::new(),
        }
    }

    fn draw(&self, number: u32) -> Scenario {
        let scenario = self.case.scenario;
        let stream = &mut Stream::new(number.into(), Purpose::Shrink, 0, 0);
        let points = self.sites.draw(scenario, stream);
        scenario.with_variation(Variation { number, points }, seed_of(scenario, number.into()))
    }
}

impl Iterator for Variations<'_> {
    type Item = (Scenario, Run);

    fn next(&mut self) -> Option<Self::Item> {
        if self.done.is_empty() {
            if self.waiting.is_empty() {
                let numbers = self.drawn_count + 1..=self.drawn_count + ROUND;
                self.waiting = numbers.map(|number| self.draw(number)).collect();
                self.drawn_count += ROUND;
            }
            let batch =
                Vec::from_iter(self.waiting.drain(..parallel::threads().min(self.waiting.len())));
            let Self { case, attempt, .. } = *self;
            let runs = parallel::map(&batch, |scenario| {
                attempt(Case { scenario, ..case }, scenario.seed.expect("a variation has a seed"))
            });
            self.done = batch.into_iter().zip(runs).collect();
        }
        self.done.pop_front().inspect(|(_, run)| {
            self.sites.add(run);
            self.bug.add(run);
        })
    }
}

/// No variation has the kept seed: its luck would raise the rate, and an edit can end it. The start of a cluster
/// chooses its leader, so few variations share one.
fn seed_of(scenario: &Scenario, number: u64) -> u64 {
    let kept = scenario.seed.unwrap_or(0);
    let Some(system) = scenario.system() else { return (kept + number) % SEED_END };
    let is_cluster = system.kinds.iter().any(|kind| kind.members.len() > 1);
    let sharing = if is_cluster { 2 } else { ROUND.into() };
    let start = kept / SEEDS_PER_START + 1 + (number - 1) / sharing;
    (start * SEEDS_PER_START + (number - 1) % sharing) % SEED_END
}

/// How often variations show the anomaly of the exact run. `goes_on` gets the rate so far, before each of them.
pub fn measure(case: Case<'_>, exact: &Run, mut goes_on: impl FnMut(Rate) -> bool) -> Rate {
    let mut variations = Variations::new(case, exact, |case, seed| case.tried(seed));
    let mut rate = Rate::default();
    while (rate.failed < FAILURES_MIN || rate.variations % STEP != 0) && goes_on(rate) {
        let (_, run) = variations.next().expect("they have no end");
        rate.failed += u32::from(variations.bug.is_in(&run));
        rate.variations += 1;
    }
    rate
}
