//! Offline devices: a share of a fleet can neither send nor receive.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::fault_detail::FaultDetail;
use wrack_history::{FaultKind, Settings};
use wrack_sim::NodeId;
use wrack_sim::network::{LinkAction, LinkRule, Messages, NodeSet, RuleId};

use crate::context::{FaultContext, Injected, NoTarget, claimants};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

const ROLE: &str = "device";

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Offline.name(),
    code: "X39",
    doc: "\
A random `share` of the devices, and at least one, lose their connection. They go on running with \
what they know, and all messages to and from them are lost. Unlike the sides of a partition, they \
do not reach each other either.

The fault needs a design whose nodes report the role `device`. After healing, the devices are \
connected again, and have missed all that was sent meanwhile.",
    parameters: &[ParameterInfo::share("share", 100_000, "Share of the devices that are offline.")],
    effect: "messages dropped",
    lasts: Lasting::For,
    needs: Needs::Role(ROLE),
};

const PROFILE: FaultProfile =
    FaultProfile { loses_messages: true, is_transient: true, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let per_million = settings.per_million("share").expect("`share` has a default");
    Box::new(Offline { per_million, rules: Vec::new() })
}

struct Offline {
    per_million: u32,
    rules: Vec<RuleId>,
}

impl FaultBehaviour for Offline {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let mut nodes: Vec<NodeId> = claimants(context.world, ROLE).map(|(node, _)| node).collect();
        let devices = nodes.len();
        if devices == 0 {
            return Err(NoTarget::with_role(ROLE));
        }
        context.stream.shuffle(&mut nodes);
        nodes.truncate((devices * self.per_million as usize / 1_000_000).max(1));
        nodes.sort_unstable();
        let offline: NodeSet = nodes.iter().copied().collect();
        let all: NodeSet = context.members().into_iter().collect();
        for (from, to) in [(offline.clone(), all.clone()), (all, offline)] {
            let (id, messages, action) = (context.key, Messages::All, LinkAction::Cut);
            self.rules.push(context.add_rule(LinkRule { id, from, to, messages, action }));
        }
        Ok(Injected { detail: FaultDetail::Offline { offline: nodes.len(), devices }, nodes })
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        self.rules.drain(..).for_each(|rule| context.world.remove_rule(rule));
    }
}
