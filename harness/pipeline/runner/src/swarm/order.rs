//! Gives each seed of a system's search its theme. Only the number of the seed decides, so seeds and shards are independent.
//!
//! Seeds go through a cycle of themes for ever. The steps of the outage plan are interleaved with the first seeds.

use wrack_history::Swarm;
use wrack_nemesis::swarm::Theme;
use wrack_scenario::{Scenario, System};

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
        let Some(offset) = seed.checked_sub(FIRST_OUTAGE_SEED) else { return Self::Cycle(seed) };
        if offset.is_multiple_of(plan.every) && offset / plan.every < plan.steps {
            return Self::Planned(offset / plan.every);
        }
        Self::Cycle(seed - offset.div_ceil(plan.every).min(plan.steps))
    }

    pub fn planned_step(self) -> Option<u64> {
        if let Self::Planned(step) = self { Some(step) } else { None }
    }
}

impl<'a> ThemeOrder<'a> {
    pub fn new(scenario: &Scenario, system: &'a System, swarm: &Swarm) -> Self {
        let plan = OutagePlan::new(system, swarm);
        let mut cycle =
            Theme::cycle(swarm, system.first_members().len(), objects(scenario).is_some());
        cycle.retain(|theme| *theme != Theme::Outage || plan.seeds() > 0);
        super::operators::insert(&mut cycle, scenario, swarm);
        // An outage costs as much as several other seeds. In a cluster without dependencies, most themes already stop a member.
        let every = if system.kinds.len() > 1 { 2 } else { 4 };
        Self { spacing: Spacing { steps: plan.seeds(), every }, cycle, plan }
    }

    pub fn theme(&self, seed: u64) -> SeedTheme {
        SeedTheme::new(Turn::of(seed, self.spacing), &self.cycle)
    }

    /// The number of seeds, counted from 0, that cover the plan and one cycle.
    pub fn first_round(&self) -> u64 {
        let Spacing { steps, every } = self.spacing;
        (self.cycle.len() as u64 + steps)
            .max(FIRST_OUTAGE_SEED + every * steps.saturating_sub(1) + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::{Spacing, Turn};

    #[test]
    fn seeds_take_each_step_and_each_position_once_and_in_order() {
        for (planned, every) in (0..24).flat_map(|steps| [(steps, 2), (steps, 4)]) {
            let (steps, positions): (Vec<_>, Vec<_>) = (0..100)
                .map(|seed| Turn::of(seed, Spacing { steps: planned, every }))
                .partition(|turn| turn.planned_step().is_some());
            assert_eq!(steps, Vec::from_iter((0..planned).map(Turn::Planned)));
            assert_eq!(positions, Vec::from_iter((0..100 - planned).map(Turn::Cycle)));
        }
    }
}
