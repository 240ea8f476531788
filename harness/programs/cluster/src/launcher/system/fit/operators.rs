//! Names what a description offers and a search does not draw.

use wrack_history::{ScenarioKind, SmolStr};
use wrack_scenario::system::{UPGRADE, WITHHOLD};

use super::Fitting;

impl Fitting<'_> {
    pub(super) fn name_undrawn_actions(&mut self) {
        if self.scenario.swarm.is_none() {
            return;
        }
        for name in self.system.own_faults() {
            if let Some(line) = self.undrawn(&name) {
                self.left_out.add(line);
            }
        }
        let called = self.called_own();
        for name in self.system.client.own.keys().filter(|name| !called.contains(name)) {
            self.left_out.add(format!("the operation {name}: its weight is 0"));
        }
    }

    fn undrawn(&self, name: &SmolStr) -> Option<String> {
        let (scenario, system) = (&self.scenario, self.system);
        let is_listed =
            scenario.swarm.as_ref()?.faults.contains(name) && system.search.allows(name);
        let why = match is_listed {
            true if scenario.vary_per_million == 0 => "only a swarm with `vary` draws it",
            true if name == UPGRADE => {
                return Some(
                    "the rollback of `upgrade`: only a `[[fault]]` returns to the old version"
                        .into(),
                );
            }
            true => return None,
            false if scenario.faults.iter().any(|one| one.fault.kind == *name) => return None,
            false if name == WITHHOLD && scenario.kind != ScenarioKind::Search => return None,
            false => system.why_not_drawn(name).unwrap_or("`faults` of the swarm does not list it"),
        };
        Some(match name == WITHHOLD && !system.faults.contains_key(name) {
            true => {
                format!("the fault {name}, which aims failures into your own operations: {why}")
            }
            false => format!("the fault {name}: {why}"),
        })
    }
}
