//! Actions that end faults: a repair, a restart and a rollback.

use wrack_history::action::{ActionEffect, ActionKind, Part};
use wrack_history::fault_detail::{FaultDetail, MemberSet, NodeEffect};
use wrack_history::sort::OrderBy;
use wrack_history::{FaultKind, Setting, SmolStr, Target};
use wrack_sim::World;

use super::occurrence::Occurrence;
use super::{Name, Nemesis};
use crate::crash::KILLS;

impl Nemesis {
    /// Ends the faults that the action with this name mends. The action has just begun.
    pub(super) fn mend(&mut self, name: Name, world: &mut dyn World) {
        let action = &self.occurrences[&name];
        let nodes = action.nodes.clone();
        match action.action {
            Some(ActionKind::Repair) => self.repair(name, &nodes, world),
            Some(ActionKind::Restart) => drop(self.end_faults(stops_a_process, &nodes, world)),
            Some(ActionKind::RollBack) => self.roll_back(name, world),
            _ => {}
        }
    }

    fn repair(&mut self, name: Name, nodes: &[SmolStr], world: &mut dyn World) {
        let part = self.occurrences[&name].settings.choice("part");
        let is_broken = |fault: &Occurrence| {
            let broken = Part::broken_by(fault.kind());
            broken.is_some_and(|broken| part.as_deref().is_none_or(|part| part == broken.name()))
        };
        let kinds = self.end_faults(is_broken, nodes, world);
        let action = self.occurrences.get_mut(&name).expect("every occurrence is kept");
        if let FaultDetail::Nodes { effect, .. } = &mut action.detail
            && let NodeEffect::Action(ActionEffect::Repair { ended, .. }) = effect
        {
            *ended = kinds;
        }
    }

    /// Ends the selected active faults at these nodes, or everywhere if there are none. Returns their kinds.
    fn end_faults(
        &mut self,
        is_selected: impl Fn(&Occurrence) -> bool,
        nodes: &[SmolStr],
        world: &mut dyn World,
    ) -> Vec<SmolStr> {
        let mut kinds = Vec::new();
        for fault in self.occurrences.values_mut() {
            if !fault.is_active() || !is_selected(fault) {
                continue;
            }
            let has_ended = if nodes.is_empty() || fault.nodes.is_empty() {
                fault.heal(&self.terms, world);
                true
            } else if fault.holds_nodes() {
                fault.release(nodes, &self.terms, world)
            } else if nodes.iter().any(|node| involves(fault, node)) {
                fault.heal(&self.terms, world);
                true
            } else {
                false
            };
            if has_ended {
                kinds.push(fault.kind().into());
            }
        }
        kinds
    }

    fn roll_back(&mut self, name: Name, world: &mut dyn World) {
        let deploys = self.occurrences.values_mut();
        let mut deploys =
            Vec::from_iter(deploys.filter(|fault| fault.kind() == FaultKind::Deploy.name()));
        deploys.order_by(|deploy| std::cmp::Reverse(deploy.injected_ns));
        let halted = deploys.into_iter().find_map(|deploy| deploy.halt(&self.terms, world));
        let Some(deployed) = halted else { return };
        let names = deployed.nodes.iter().map(|node| world.names()[node.index()].clone());
        let names = Vec::from_iter(names);
        let action = self.occurrences.get_mut(&name).expect("every occurrence is kept");
        action.roll_back(deployed, &self.terms, world);
        action.nodes.clone_from(&names);
        let members = MemberSet { servers: names, ..MemberSet::default() };
        action.detail =
            FaultDetail::Nodes { effect: NodeEffect::Action(ActionEffect::RollBack), members };
    }
}

/// Whether a fault stops a process on a host that still works, so that a restart ends it.
fn stops_a_process(fault: &Occurrence) -> bool {
    match FaultKind::from_name(fault.kind()) {
        Some(FaultKind::GracefulStop | FaultKind::Pause | FaultKind::RelayDown) => true,
        Some(FaultKind::Crash) => fault.settings.choice(KILLS).as_deref() == Some("process"),
        _ => fault.action == Some(ActionKind::Stop),
    }
}

/// Whether a fault acts on this node, or on a link at whose other end the fault names it.
fn involves(fault: &Occurrence, node: &SmolStr) -> bool {
    let names = |target: &Target| match target {
        Target::Node(name) => name == node,
        Target::Nodes(names) => names.contains(node),
        _ => false,
    };
    fault.nodes.contains(node)
        || fault.settings.0.values().any(|setting| match setting {
            Setting::Target(target) => names(target),
            Setting::Groups(groups) => groups.iter().flatten().any(names),
            _ => false,
        })
}
