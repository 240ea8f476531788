//! A backup: the disk of a node is copied, for a later `restore`.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings, Target};

use crate::context::{FaultContext, Injected, NoTarget};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Backup.name(),
    code: "X42",
    doc: "\
Everything that is durable on the disk of a node is copied, as by a snapshot of its volume. The \
node does not notice that. The copy replaces the node's earlier backup, and the fault `restore` \
brings it back. With `every`, backups are regular, and their age at a restore varies.",
    parameters: &[ParameterInfo::required(
        "target",
        ParameterKind::Target,
        "Nodes whose disk is copied.",
    )],
    effect: "disks copied",
    lasts: Lasting::Instant,
    needs: Needs::Nothing,
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Backup(settings.target("target").expect("`target` is required")))
}

struct Backup(Target);

impl FaultBehaviour for Backup {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let nodes = context.resolve_servers(&self.0)?;
        nodes.iter().for_each(|node| context.world.back_up(context.handle, *node));
        Ok(context.injected(NodeEffect::Plain, &nodes))
    }

    fn heal(&mut self, _: &mut FaultContext<'_>) {}
}
