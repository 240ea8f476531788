//! A partition: some members cannot reach the others.

mod sides;

use sides::Sides;
use wrack_history::catalogue::{
    Contradiction, FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind,
};
use wrack_history::fault_detail::{self, Direction, FaultDetail, PartitionMode};
use wrack_history::{FaultKind, Settings, Target};
use wrack_sim::network::{LinkAction, Messages, RuleId};

use crate::context::{FaultContext, Injected, NoTarget};
use crate::links::{self, Links, MESSAGES, PORT};
use crate::profile::{FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Partition.name(),
    code: "X01",
    doc: "\
The network splits: messages from one side to the other are lost, including those in flight. With \
`mode = \"hold\"` they are held instead, and arrive in order when the partition is healed, as on a \
connection that survives it. With `mode = \"refuse\"`, members and clients of a running system \
learn of the cut: their connections are reset and refused, as by a firewall that rejects packets. \
In a simulation, clients are refused and fail over at once, while messages between nodes are lost.

`shape` selects which members are separated:
isolate: the `target` from all others; without a target, one random node.
halves: two random halves, the smaller one first; a `target` belongs to the first.
bridge: two halves that can reach only one common node, the `target` or a random one.
majorities-ring: each node receives messages from a majority, and no two nodes from the same one.
groups: the `groups`, no two of which can reach each other. A node in two groups reaches both; a \
node in none reaches all.
The default is groups if there are `groups`, isolate if there is a `target`, and otherwise halves.

Clients are separated, too. They are on the side of the other nodes; with groups, on that of the \
largest group. `clients_with_target` of them are on the target's side instead (halves and bridge: \
the first half; groups: the first group), beginning with clients that normally use the target. In \
a ring every client reaches every node.

With `messages = \"peers\"`, clients reach every node, as if each client were beside its node.

`direction` makes the partition one-way. With `in`, the target's side receives nothing from the \
others, but they receive its messages; `out` is the opposite. A ring has no direction. With \
`flap`, the partition is on for the given duration, then off for the same duration, and so on.

After healing, all further messages arrive.",
    parameters: &[
        ParameterInfo::optional(
            "shape",
            ParameterKind::Choice(Shape::NAMES),
            "How the members are separated.",
        )
        .contradicted_by(contradiction),
        ParameterInfo::optional(
            "target",
            ParameterKind::Target,
            "Nodes or clients on the separated side.",
        ),
        ParameterInfo::optional(
            "groups",
            ParameterKind::Groups,
            "Groups that cannot reach each other.",
        ),
        ParameterInfo::choice(
            "direction",
            links::DIRECTIONS,
            "both",
            "Stops messages to the target's side (`in`), from it (`out`), or `both`.",
        ),
        ParameterInfo::choice(
            "mode",
            &["drop", "hold", REFUSE],
            "drop",
            "Whether messages are lost (`drop`), held until the partition ends (`hold`) or refused (`refuse`).",
        ),
        ParameterInfo::optional(
            "flap",
            ParameterKind::Duration,
            "Duration of each phase in which the partition is on, and of each in which it is off.",
        ),
        ParameterInfo::integer(
            "clients_with_target",
            (0, u16::MAX as i64),
            0,
            "Number of clients on the side of the target.",
        ),
        MESSAGES,
        PORT,
    ],
    effect: "messages dropped or held",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

/// The mode in which connections are refused. Only the searches of running systems use it.
pub(crate) const REFUSE: &str = "refuse";

const PROFILE: FaultProfile = FaultProfile {
    finding: FindingName::Family,
    loses_messages: true,
    is_transient: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    Halves,
    Isolate,
    Bridge,
    Ring,
    Groups,
}

impl Shape {
    const NAMES: &[&str] = &["halves", "isolate", "bridge", "majorities-ring", "groups"];

    fn of(settings: &Settings) -> Self {
        match settings.choice("shape").as_deref() {
            Some("halves") => Self::Halves,
            Some("isolate") => Self::Isolate,
            Some("bridge") => Self::Bridge,
            Some("majorities-ring") => Self::Ring,
            Some(_) => Self::Groups,
            None if settings.0.contains_key("groups") => Self::Groups,
            None if settings.0.contains_key("target") => Self::Isolate,
            None => Self::Halves,
        }
    }
}

/// A partition that ignored its `groups` or its `target` would mislead the author of the scenario.
fn contradiction(settings: &Settings) -> Option<Contradiction> {
    let has = |name| settings.0.contains_key(name);
    let (parameter, reason) = match Shape::of(settings) {
        Shape::Groups if !has("groups") => ("shape", "`shape = \"groups\"` needs `groups`"),
        Shape::Groups if has("target") => ("target", "a partition into `groups` has no `target`"),
        Shape::Groups => return None,
        _ if has("groups") => ("groups", "only `shape = \"groups\"` has `groups`"),
        _ => return None,
    };
    Some(Contradiction { parameter, reason })
}

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let clients = settings.integer("clients_with_target");
    Box::new(Partition {
        shape: Shape::of(settings),
        target: settings.target("target"),
        groups: settings.groups("groups").unwrap_or_default(),
        direction: links::direction(settings),
        clients_with_target: clients.expect("it has a default") as usize,
        mode: match settings.choice("mode").as_deref() {
            Some("hold") => PartitionMode::Hold,
            Some(REFUSE) => PartitionMode::Refuse,
            _ => PartitionMode::Drop,
        },
        flap_ns: settings.duration("flap"),
        messages: links::messages(settings),
        port: links::port(settings),
        links: Links::default(),
        rules: Vec::new(),
    })
}

struct Partition {
    shape: Shape,
    target: Option<Target>,
    groups: Vec<Vec<Target>>,
    direction: Direction,
    clients_with_target: usize,
    mode: PartitionMode,
    flap_ns: Option<u64>,
    messages: Messages,
    port: Option<u16>,
    links: Links,
    /// The rules that currently apply; none while a flapping partition is off.
    rules: Vec<RuleId>,
}

impl Partition {
    fn sides(&self, context: &mut FaultContext<'_>) -> Result<Sides, NoTarget> {
        let target = self.target.as_ref();
        let target = target.map(|target| context.resolve(target)).transpose()?;
        let sides = match self.shape {
            Shape::Halves => Sides::halves(target.unwrap_or_default(), context),
            Shape::Bridge => Sides::bridge(target.unwrap_or_default(), context),
            Shape::Ring => return Ok(Sides::ring(context)),
            Shape::Isolate => match target {
                Some(target) => Sides::isolate(target, context),
                None => Sides::isolate(context.resolve(&Target::Count(1))?, context),
            },
            Shape::Groups => {
                let groups = self.groups.iter().map(|group| context.resolve_all(group));
                Sides::groups(groups.collect::<Result<_, _>>()?, context)
            }
        };
        if matches!(self.messages, Messages::Peers | Messages::Kind(_)) {
            return Ok(sides.without_clients(context));
        }
        Ok(sides.with_clients(self.clients_with_target, context))
    }

    /// Separates the sides.
    fn cut(&mut self, context: &mut FaultContext<'_>) {
        let action =
            if self.mode == PartitionMode::Hold { LinkAction::Hold } else { LinkAction::Cut };
        self.rules = self.links.add_rule(&self.messages, self.port, &action, context);
        if self.mode == PartitionMode::Refuse {
            self.rules.iter().for_each(|rule| context.world.refuse(*rule));
        }
    }
}

impl FaultBehaviour for Partition {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let sides = self.sides(context)?;
        self.links = sides.cut_links(&context.members(), self.direction);
        self.cut(context);
        let detail = FaultDetail::Partition(fault_detail::Partition {
            sides: sides.by_names(context),
            direction: self.direction,
            mode: self.mode,
            flap_ns: self.flap_ns,
            port: self.port,
        });
        Ok(Injected { detail, nodes: sides.cut_off() })
    }

    fn period_ns(&self) -> Option<u64> {
        self.flap_ns
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        if self.rules.is_empty() {
            self.cut(context);
        } else {
            self.heal(context);
        }
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        for rule in self.rules.drain(..) {
            context.world.remove_rule(rule);
        }
    }
}

#[cfg(test)]
mod tests;
