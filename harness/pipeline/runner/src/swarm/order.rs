//! Gives each seed of a system's search its theme. Only the number of the seed decides, so seeds and shards are independent.
//!
//! Seeds form blocks. Each block takes the cycle of themes at least twice, and the steps of the outage plan are interleaved
//! with its first seeds. Any range of seeds that is as long as a block therefore tries everything.

use wrack_history::Swarm;
use wrack_nemesis::swarm::Theme;
use wrack_scenario::{Scenario, System};

use super::limits::may_aim;
use super::load::{SeedTheme, objects};
use super::outages::OutagePlan;

/// The first two themes are the cheapest, and find the most common bugs.
const FIRST_OUTAGE_SEED: u64 = 2;

pub(super) struct ThemeOrder<'a> {
    pub cycle: Vec<Theme>,
    pub plan: OutagePlan<'a>,
    spacing: Spacing,
}

/// How the steps of the plan are spread over the seeds.
#[derive(Clone, Copy)]
struct Spacing {
    steps: u64,
    every: u64,
    /// The number of themes in the cycle.
    themes: u64,
}

impl Spacing {
    /// The number of seeds, counted from the start of a block, that cover the plan and one cycle.
    fn first_round(self) -> u64 {
        let last_step = FIRST_OUTAGE_SEED + self.every * self.steps.saturating_sub(1);
        (self.themes + self.steps).max(last_step + 1)
    }

    /// The seeds of a block that follow the cycle. Cycles of short runs and of longer runs alternate.
    fn positions(self) -> u64 {
        (self.first_round() - self.steps).next_multiple_of(2 * self.themes)
    }
}

/// Where a seed is in the order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    /// This step of the outage plan.
    Planned(u64),
    /// This position in the endless repetition of the cycle.
    Cycle(u64),
}

impl Turn {
    fn of(seed: u64, plan: Spacing) -> Self {
        let block = plan.steps + plan.positions();
        match Self::in_block(seed % block, plan) {
            Self::Cycle(position) => Self::Cycle(seed / block * plan.positions() + position),
            planned => planned,
        }
    }

    fn in_block(seed: u64, plan: Spacing) -> Self {
        let Some(offset) = seed.checked_sub(FIRST_OUTAGE_SEED) else { return Self::Cycle(seed) };
        if offset.is_multiple_of(plan.every) && offset / plan.every < plan.steps {
            return Self::Planned(offset / plan.every);
        }
        Self::Cycle(seed - offset.div_ceil(plan.every).min(plan.steps))
    }

    pub(crate) fn planned_step(self) -> Option<u64> {
        if let Self::Planned(step) = self { Some(step) } else { None }
    }
}

impl<'a> ThemeOrder<'a> {
    pub fn new(scenario: &Scenario, system: &'a System, swarm: &Swarm) -> Self {
        let plan = OutagePlan::new(system, swarm);
        let mut cycle =
            Theme::cycle(swarm, system.first_members().len(), objects(scenario).is_some());
        cycle.retain(|theme| *theme != Theme::Outage || plan.seeds() > 0);
        cycle.retain(|theme| *theme != Theme::DiskErrorsAtPlaces || may_aim(&system.search));
        super::operators::insert(&mut cycle, scenario, swarm);
        // An outage costs as much as several other seeds. In a cluster without dependencies, most themes already stop a member.
        let every = if system.kinds.len() > 1 { 2 } else { 4 };
        let spacing = Spacing { steps: plan.seeds(), every, themes: cycle.len() as u64 };
        Self { spacing, cycle, plan }
    }

    pub fn theme(&self, seed: u64) -> SeedTheme {
        SeedTheme::new(Turn::of(seed, self.spacing), &self.cycle)
    }

    /// The number of seeds, counted from 0, that cover the plan and one cycle.
    pub(crate) fn first_round(&self) -> u64 {
        self.spacing.first_round()
    }
}

#[cfg(test)]
mod tests {
    use super::{Spacing, Turn};

    #[test]
    fn any_range_as_long_as_a_block_takes_each_step_once_and_continues_the_cycle() {
        for (planned, every) in (0..24).flat_map(|steps| [(steps, 2), (steps, 4)]) {
            for (themes, first) in [(2, 0), (22, 0), (22, 9_000), (13, 77), (5, u64::MAX - 999)] {
                let spacing = Spacing { steps: planned, every, themes };
                let seeds = first..first + planned + spacing.positions();
                let (steps, positions): (Vec<_>, Vec<_>) = seeds
                    .map(|seed| Turn::of(seed, spacing))
                    .partition(|turn| turn.planned_step().is_some());
                let mut steps = Vec::from_iter(steps.into_iter().filter_map(Turn::planned_step));
                steps.sort_unstable();
                assert_eq!(steps, Vec::from_iter(0..planned));
                let Turn::Cycle(start) = positions[0] else { panic!("it is not planned") };
                assert!(first > 0 || start == 0);
                let expected = (start..start + spacing.positions()).map(Turn::Cycle);
                assert_eq!(positions, Vec::from_iter(expected));
            }
        }
    }
}
