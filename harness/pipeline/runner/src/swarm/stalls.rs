//! Draws the share of a run for which threads stall in memory.

use wrack_history::FaultKind;
use wrack_nemesis::swarm::{Theme, stream};
use wrack_scenario::Scenario;

use super::vary::one_of;

/// In millionths.
const OFTEN: u32 = 500_000;
const SELDOM: u32 = 250_000;

/// What the scenario states, or else what the seed draws. `None` unless it tests a system in virtual time.
pub(super) fn share(scenario: &Scenario, theme: Option<Theme>, seed: u64) -> Option<u32> {
    let drawn = || {
        let system = scenario.system().filter(|it| it.is_supervised && it.programs.is_none())?;
        Some(match theme {
            _ if !scenario.draws_stalls() || !system.search.allows(FaultKind::Failpoint.name()) => {
                0
            }
            Some(Theme::Races | Theme::Restarts | Theme::AtPlaces("stall")) => OFTEN,
            Some(Theme::Burst | Theme::Outage) => 0,
            Some(_) => one_of(&mut stream(seed, "stalls", 0), [0, 0, SELDOM, OFTEN]),
            None => [0, OFTEN][(seed % 2) as usize],
        })
    };
    scenario.stalls_per_million.or_else(drawn)
}
