//! Translates the faults of an outbox design into faults of the services that do the same jobs in a real system.

use wrack_history::catalogue::defaults;
use wrack_history::{Fault, FaultKind, Setting, Target};

use super::Fitting;

/// The services whose names begin with this are the relays.
const RELAY: &str = "relay";

impl Fitting<'_> {
    /// Faults that cannot be translated stay as they are, and are refused later.
    pub(super) fn translate_outbox_faults(&mut self) {
        let relays = self.system.first_members().into_iter();
        let relays = Vec::from_iter(relays.filter(|name| name.starts_with(RELAY)));
        for entry in &mut self.scenario.faults {
            let settings = &entry.fault.settings;
            let (kind, target, how) = match FaultKind::from_name(&entry.fault.kind) {
                Some(FaultKind::RelayDown) if relays.is_empty() => {
                    self.refused.add("relay-down crashes the relays: name their service `relay`");
                    continue;
                }
                Some(FaultKind::RelayDown) => {
                    (FaultKind::Crash, Target::Nodes(relays.clone()), "the relays crash")
                }
                Some(FaultKind::BusOutage) if settings.integer("retained").is_none() => {
                    let Some(target) = settings.target("target") else { continue };
                    (FaultKind::Pause, target, "its target is paused")
                }
                _ => continue,
            };
            self.left_out.add(format!("the fault {}: {how} instead", entry.fault.kind));
            let usual = defaults(wrack_nemesis::entry(kind).info.parameters);
            let settings = usual.with("target", Setting::Target(target));
            entry.fault = Fault { kind: kind.into(), settings };
        }
    }
}
