//! Hands out the runs of a sweep, group by group or in turns.

use std::collections::VecDeque;
use std::iter::from_fn;
use std::time::Duration;

use wrack_history::Seed;
use wrack_plain_text::text::{counted, first_few, list};
use wrack_runner::{Case, Purpose, swarm};
use wrack_runs::pipeline::{self, Executed, Sizing};
use wrack_runs::tally::RunRecord;
use wrack_store::sweep::{Plan, SeedOrder};

use crate::cli;
use crate::commands::system::thread_cpu_time;
use crate::commands::work::Task;

/// The runs of a sweep, in their order.
pub(super) struct Schedule<'a> {
    pub plan: &'a Plan,
    /// These four have one entry for each group.
    pub cases: &'a [Case<'a>],
    pub groups: Vec<pipeline::Plan>,
    pub orders: Vec<SeedOrder>,
    sizings: Vec<Sizing>,
    /// What is left of the time limit and of the CPU limit.
    pub budget_left: Option<Duration>,
    /// The groups that have seeds left, the next one first.
    pub turns: VecDeque<usize>,
    /// Whether there is a time limit. Then the groups take turns, seed by seed.
    is_limited: bool,
}

/// The result of a run in a sweep.
pub(super) struct Swept {
    pub record: RunRecord,
    /// The whole run if it has a finding or misses an SLO: it may be the first of its kind.
    pub run: Option<Box<Executed>>,
    /// Measured only for costly runs.
    pub cpu_time: Duration,
}

impl<'a> Schedule<'a> {
    pub fn new(
        cases: &'a [Case<'a>],
        plan: &'a Plan,
        options: &'a cli::Sweep,
        is_limited: bool,
    ) -> Self {
        let order =
            |(group, case): (_, &Case<'_>)| plan.order(group, case.scenario.phases.faults_ns);
        let orders = cases.iter().enumerate().map(order).collect();
        let purpose = if options.guided {
            Purpose::Search
        } else if options.stop_early {
            Purpose::EarlySweep
        } else if plan.grid.is_some() {
            Purpose::Comparison
        } else {
            Purpose::Sweep
        };
        let group = |(index, case): (usize, &Case<'_>)| pipeline::Plan {
            group: index as u32,
            known: plan.skipped_in(index).into(),
            purpose,
            // Guided seeds are not a random sample, so a baseline says nothing about their metrics.
            measures_traffic: !options.guided
                && plan.contexts.get(index).is_some_and(|context| !context.is_search),
            ..pipeline::Plan::new(*case, plan.seeds.clone())
        };
        let groups = cases.iter().enumerate().map(group).collect();
        let sizings = cases.iter().map(|_| Sizing::default()).collect();
        let turns = (0..cases.len()).collect();
        Self { plan, cases, groups, orders, sizings, budget_left: None, turns, is_limited }
    }

    /// Adds a completed run, which can influence the next seeds.
    pub fn learn(&mut self, record: &RunRecord, cpu_time: Duration) {
        let group = record.group as usize;
        self.orders[group].learn(record);
        self.sizings[group].learn(cpu_time, record.simulated_ns);
    }

    /// A line for each group that has skipped seeds.
    pub fn skipped_seeds(&self) -> impl Iterator<Item = String> {
        self.cases.iter().zip(&self.sizings).filter_map(|(case, sizing)| {
            let seeds = Vec::from_iter(sizing.skipped().map(Seed::to_string));
            let count = counted(seeds.len() as u64, "long seeds");
            let named = list(&first_few(seeds.iter().cloned(), 5));
            let name = &case.scenario.name;
            (!seeds.is_empty()).then(|| {
                format!("{name}: skipped {count} ({named}) that would not have ended within the budget; --resume runs skipped seeds first\n")
            })
        })
    }

    fn next_seed(&mut self, group: usize) -> Option<Seed> {
        let Case { scenario, design, .. } = self.cases[group];
        let order = &mut self.orders[group];
        // A guide waits for the result of every seed that it has handed out.
        let is_sized = design.abilities.is_costly && !self.plan.is_guided();
        let Some(left) = self.budget_left.filter(|_| is_sized) else { return order.next_seed() };
        let length_ns = |seed: &Seed| swarm::draw(scenario, design, seed.first).phases.faults_ns;
        self.sizings[group].next(from_fn(|| order.next_seed()), length_ns, left)
    }

    fn task(&self, group: usize, seed: Seed) -> Task<Swept> {
        let task = self.groups[group].task(seed, Swept::from);
        if !self.cases[group].design.abilities.is_costly {
            return task;
        }
        Box::new(|| {
            let before = thread_cpu_time();
            let swept = task();
            Swept { cpu_time: thread_cpu_time().saturating_sub(before), ..swept }
        })
    }
}

impl From<Executed> for Swept {
    fn from(executed: Executed) -> Self {
        let record = &executed.record;
        let misses_slo = record.slos.iter().any(|slo| slo.met == Some(false));
        if record.signatures.is_empty() && record.exits.is_empty() && !misses_slo {
            return Self { record: executed.record, run: None, cpu_time: Duration::ZERO };
        }
        Self {
            record: executed.record.clone(),
            run: Some(Box::new(executed)),
            cpu_time: Duration::ZERO,
        }
    }
}

impl Iterator for Schedule<'_> {
    type Item = Task<Swept>;

    fn next(&mut self) -> Option<Task<Swept>> {
        loop {
            let group = *self.turns.front()?;
            match self.next_seed(group) {
                Some(seed) => {
                    self.turns.rotate_left(usize::from(self.is_limited));
                    return Some(self.task(group, seed));
                }
                None if self.orders[group].is_waiting() => return None,
                None => self.turns.pop_front(),
            };
        }
    }
}
