//! Faults that apply one [`DiskTrouble`] to the disks of some nodes.

use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{Settings, Target};
use wrack_sim::NodeId;
use wrack_sim::world::{DiskFault, DiskTrouble};

use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};

pub(crate) const TARGET: ParameterInfo =
    ParameterInfo::required("target", ParameterKind::Target, "Nodes whose disk is affected.");

pub(crate) const SHARE: ParameterInfo =
    ParameterInfo::share("share", 1_000_000, "Share of syncs that are affected.");

/// A fault that affects the disks of some nodes in one way.
pub(crate) struct OnDisks {
    target: Target,
    per_million: u32,
    trouble: DiskTrouble,
    effect: NodeEffect,
    nodes: Vec<NodeId>,
}

impl OnDisks {
    /// Takes the nodes and the share of syncs from the settings.
    pub fn new(settings: &Settings, trouble: DiskTrouble, effect: NodeEffect) -> Self {
        Self {
            target: settings.target("target").expect("`target` is required"),
            per_million: settings.per_million("share").unwrap_or(1_000_000),
            trouble,
            effect,
            nodes: Vec::new(),
        }
    }
}

impl FaultBehaviour for OnDisks {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        self.nodes = context.resolve_servers(&self.target)?;
        for node in &self.nodes {
            let fault = DiskFault {
                id: context.key,
                per_million: self.per_million,
                trouble: self.trouble.clone(),
            };
            context.world.add_disk_fault(context.handle, *node, fault);
        }
        Ok(context.injected(self.effect.clone(), &self.nodes))
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        for node in self.nodes.drain(..) {
            context.world.remove_disk_fault(context.handle, node);
        }
    }
}
