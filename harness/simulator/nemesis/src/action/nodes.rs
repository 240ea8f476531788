//! Actions on nodes: restart, stop, fail over, repair, purge and add capacity.

use wrack_history::action::{ActionEffect, ActionKind, PROMOTE, Part, is_in_charge};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{Setting, Settings, Target};
use wrack_sim::platform::PURGE;
use wrack_sim::world::TailChance;
use wrack_sim::{Control, NodeId};

use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};
use crate::crash::Down;

pub(super) fn kill(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Kill {
        target: settings.target("target").expect("`target` is required"),
        down_ns: settings.duration("down"),
        down: Down::default(),
    })
}

/// Kills processes, whose hosts stay up.
struct Kill {
    target: Target,
    /// When a restart starts them again. A stop has no such time.
    down_ns: Option<u64>,
    down: Down,
}

impl FaultBehaviour for Kill {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let nodes = context.resolve_servers(&self.target)?;
        for node in &nodes {
            close_port(*node, context);
        }
        Ok(self.down.crash(nodes, TailChance::default(), context))
    }

    fn length_ns(&self) -> u64 {
        self.down_ns.unwrap_or(0)
    }

    fn stays(&self, context: &FaultContext<'_>) -> bool {
        self.down.stays(context)
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        self.down.boot(context);
    }
}

/// Makes a host refuse connections while its process is down. A dead host cannot do that.
pub(crate) fn close_port(node: NodeId, context: &mut FaultContext<'_>) {
    if context.world.is_up(node) {
        context.refuse_connections(node);
    }
}

/// An action that is over as soon as its function has returned.
struct Once {
    settings: Settings,
    act: fn(&Settings, &mut FaultContext<'_>) -> Acted,
}

/// What an action did, and to which nodes.
type Acted = Result<(ActionEffect, Vec<NodeId>), NoTarget>;

impl FaultBehaviour for Once {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let (effect, nodes) = (self.act)(&self.settings, context)?;
        Ok(context.injected(NodeEffect::Action(effect), &nodes))
    }

    fn heal(&mut self, _: &mut FaultContext<'_>) {}
}

pub(super) fn add_capacity(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let act = |settings: &Settings, context: &mut FaultContext<'_>| {
        let workers = settings.integer("workers").expect("`workers` is required");
        let target = settings.target("target").expect("`target` has a default");
        let mut nodes = context.resolve_servers(&target)?;
        nodes.retain(|node| add_workers(*node, workers as u32, context));
        Ok((ActionEffect::AddCapacity { workers }, nodes))
    };
    Box::new(Once { settings: settings.clone(), act })
}

/// Returns whether the node has a limited number of workers.
fn add_workers(node: NodeId, workers: u32, context: &mut FaultContext<'_>) -> bool {
    let Some(platform) = context.platform else { return context.world.add_workers(node, workers) };
    if !platform.add_workers(node, workers, context.world.now_ns()) {
        return false;
    }
    // The control only wakes the node, so that the new workers start at once.
    pulse(ActionKind::AddCapacity.name(), Settings::default(), node, context);
    true
}

/// Sends a control that is over at once.
fn pulse(name: &'static str, settings: Settings, node: NodeId, context: &mut FaultContext<'_>) {
    context.world.control(context.handle, node, Control { name, settings, is_over: false });
    context.world.end_control(context.handle, node);
}

pub(super) fn purge(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let act = |settings: &Settings, context: &mut FaultContext<'_>| {
        let nodes =
            context.resolve_servers(&settings.target("target").expect("`target` is required"))?;
        nodes.iter().for_each(|node| pulse(PURGE, Settings::default(), *node, context));
        Ok((ActionEffect::Purge, nodes))
    };
    Box::new(Once { settings: settings.clone(), act })
}

pub(super) fn fail_over(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let act = |settings: &Settings, context: &mut FaultContext<'_>| {
        let named = settings.target("to").map(|to| context.resolve_servers(&to)).transpose()?;
        let successor = match &named {
            Some(nodes) => nodes.iter().copied().find(|node| can_take_over(*node, context)),
            None => first_standby(context),
        };
        let Some(successor) = successor else {
            let names = context.world.names();
            let named = named.iter().flatten().map(|node| names[node.index()].clone()).collect();
            return Err(NoTarget { role: "standby or follower".into(), named });
        };
        let settings = Settings::default().with("node", Setting::Integer(successor.0.into()));
        for server in context.servers() {
            pulse(PROMOTE, settings.clone(), server, context);
        }
        Ok((ActionEffect::FailOver, vec![successor]))
    };
    Box::new(Once { settings: settings.clone(), act })
}

/// Whether a node is up, and has a role if standbys report one. A database or a proxy beside them has none.
fn can_take_over(node: NodeId, context: &FaultContext<'_>) -> bool {
    context.world.is_up(node)
        && (context.world.role(node).is_some() || first_standby(context).is_none())
}

/// The first node that is up, and has a role that several nodes can have.
fn first_standby(context: &FaultContext<'_>) -> Option<NodeId> {
    let mut servers = context.servers().into_iter();
    servers.find(|node| context.world.role(*node).is_some_and(|(role, _)| !is_in_charge(&role)))
}

/// Only resolves its target. The schedule knows the faults, and ends them.
pub(super) fn repair(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let act = |settings: &Settings, context: &mut FaultContext<'_>| {
        let nodes = settings.target("target").map(|target| context.resolve(&target)).transpose()?;
        let part = settings.choice("part").and_then(|name| Part::from_name(&name));
        Ok((ActionEffect::Repair { part, ended: Vec::new() }, nodes.unwrap_or_default()))
    };
    Box::new(Once { settings: settings.clone(), act })
}
