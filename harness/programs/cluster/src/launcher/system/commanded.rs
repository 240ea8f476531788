//! The effect of the faults that commands of the system file inject.

use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{FaultDetail, Obstacle};
use wrack_history::{Fact, FactRecord, FaultKind};
use wrack_scenario::System;
use wrack_scenario::system::BACKGROUND;

/// Whether the nemesis ran an `inject` command for this fault and waited for it.
pub(super) fn is_commanded(fault: &ResolvedFault, system: &System) -> bool {
    let is_live = !system.addresses.is_empty();
    let uses_commands = match FaultKind::from_name(&fault.kind) {
        Some(FaultKind::Crash | FaultKind::Pause) => is_live,
        Some(FaultKind::Partition) => is_live && !system.is_proxied(),
        _ => fault.settings.flag(BACKGROUND) != Some(true),
    };
    uses_commands && system.faults.contains_key(&fault.kind) && fault.injected_ns.is_some()
}

/// Marks the fault as never injected if its command succeeded nowhere.
pub(super) fn settle_effect(fault: &mut ResolvedFault, system: &System, facts: &[FactRecord]) {
    if fault.kind == FaultKind::Pause {
        // A pause counts milliseconds with operations in flight, which can be 0 after a successful command.
        // No command runs for a member that is down.
        let mut paused =
            facts.iter().filter(|record| matches!(record.fact, Fact::Paused | Fact::Crashed));
        if paused.any(|record| fault.nodes.contains(&system.nodes[usize::from(record.node)])) {
            return;
        }
    } else {
        fault.unit = "members".into();
    }
    if fault.effect == 0 {
        fault.detail = FaultDetail::NotInjected(Obstacle::InjectFailed);
        fault.injected_ns = None;
        fault.healed_ns = None;
    }
}
