//! The links that a fault affects, and the faults that apply one rule to some links.

use std::collections::BTreeMap;

use wrack_history::catalogue::{DefaultSetting, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::{Direction, FaultDetail, LinkEffect, LinkSet, MessageFilter};
use wrack_history::sort::OrderBy;
use wrack_history::{Setting, Settings, Target};
use wrack_sim::network::{LinkAction, LinkRule, Messages, NodeSet, RuleId};
use wrack_sim::{Control, NodeId};

use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};

pub(crate) const TARGET: ParameterInfo = ParameterInfo::new(
    "target",
    ParameterKind::Target,
    DefaultSetting::All,
    "Affects only links of these nodes or clients.",
);

pub(crate) const TOWARDS: ParameterInfo = ParameterInfo::optional(
    "towards",
    ParameterKind::Target,
    "Affects only links between the target and these; if absent, all links of the target.",
);

pub(crate) const DIRECTION: ParameterInfo = ParameterInfo::choice(
    "direction",
    DIRECTIONS,
    "both",
    "Messages to the target (`in`), from it (`out`), or `both`.",
);

pub(crate) const MESSAGES: ParameterInfo = ParameterInfo::new(
    "messages",
    ParameterKind::Messages,
    DefaultSetting::Choice("all"),
    "Which messages: `all`, `requests`, `responses`, `peers`, or a kind that the design defines.",
);

pub(crate) const PORT: ParameterInfo = ParameterInfo::optional(
    "port",
    ParameterKind::Integer { min: 1, max: u16::MAX as i64 },
    "For a running system: affects only packets from or to this TCP or UDP port.",
);

pub(crate) fn port(settings: &Settings) -> Option<u16> {
    settings.integer(PORT.name).map(|port| port as u16)
}

pub(crate) fn messages(settings: &Settings) -> Messages {
    match settings.choice("messages").as_deref() {
        None | Some("all") => Messages::All,
        Some("requests") => Messages::Requests,
        Some("responses") => Messages::Responses,
        Some("peers") => Messages::Peers,
        Some(kind) => Messages::Kind(kind.into()),
    }
}

/// The messages that a fault selects, as results store them.
fn filter(messages: &Messages) -> MessageFilter {
    match messages {
        Messages::All => MessageFilter::All,
        Messages::Requests => MessageFilter::Requests,
        Messages::Responses => MessageFilter::Responses,
        Messages::Peers => MessageFilter::Peers,
        Messages::Kind(kind) => MessageFilter::Kind(kind.clone()),
    }
}

/// The values of the parameter `direction`.
pub(crate) const DIRECTIONS: &[&str] = &["both", "in", "out"];

pub(crate) fn direction(settings: &Settings) -> Direction {
    match settings.choice("direction").as_deref() {
        Some("in") => Direction::In,
        Some("out") => Direction::Out,
        _ => Direction::Both,
    }
}

/// Ordered pairs of members, without duplicates.
#[derive(Clone, Debug, Default)]
pub(crate) struct Links(Vec<(NodeSet, NodeSet)>);

impl Links {
    /// All pairs `(from, to)` of members for which `is_meant` returns true. Receivers with the same
    /// senders share one rule, because the network evaluates all rules for each message.
    ///
    /// `is_meant` sees only the class of a member, such as its side of a partition. Thousands of
    /// clients fall into a few classes, so the time is linear in their number.
    pub fn among<Class: Ord>(
        members: &[NodeId],
        class_of: impl Fn(NodeId) -> Class,
        is_meant: impl Fn(&Class, &Class) -> bool,
    ) -> Self {
        let mut classes = BTreeMap::<Class, Vec<NodeId>>::new();
        for member in members {
            classes.entry(class_of(*member)).or_default().push(*member);
        }
        let mut classes = Vec::from_iter(classes);
        // Held messages are released rule by rule, so rules follow the order of the members.
        classes.order_by(|(_, members)| members[0]);
        let mut links = Vec::<(NodeSet, NodeSet)>::new();
        for (to, receivers) in &classes {
            let senders = classes.iter().filter(|(from, _)| is_meant(from, to));
            let senders: NodeSet = senders.flat_map(|(_, members)| members).copied().collect();
            match links.iter_mut().find(|(from, _)| *from == senders) {
                Some((_, known)) => receivers.iter().for_each(|receiver| known.insert(*receiver)),
                None => links.push((senders, receivers.iter().copied().collect())),
            }
        }
        links.retain(|(senders, _)| *senders != NodeSet::default());
        Self(links)
    }

    /// Sends a control to the receiving servers of these links, and returns them. Its `senders` are the other ends.
    fn control_receivers(&self, control: &Control, context: &mut FaultContext<'_>) -> Vec<NodeId> {
        let servers = context.servers();
        let mut receivers = Vec::new();
        for (from, to) in &self.0 {
            let mut control = control.clone();
            if !servers.iter().all(|server| from.contains(*server)) {
                let senders = servers.iter().filter(|server| from.contains(**server));
                let names = senders.map(|sender| context.world.names()[sender.index()].clone());
                let senders = Setting::Target(Target::Nodes(names.collect()));
                control.settings = control.settings.with("senders", senders);
            }
            for receiver in servers.iter().copied().filter(|server| to.contains(*server)) {
                context.world.control(context.handle, receiver, control.clone());
                receivers.push(receiver);
            }
        }
        receivers
    }

    /// Adds a rule to these links.
    pub fn add_rule(
        &self,
        messages: &Messages,
        port: Option<u16>,
        action: &LinkAction,
        context: &mut FaultContext<'_>,
    ) -> Vec<RuleId> {
        let rule = |(from, to): &(NodeSet, NodeSet)| LinkRule {
            id: context.key,
            from: from.clone(),
            to: to.clone(),
            messages: messages.clone(),
            action: action.clone(),
        };
        let rules = self.0.iter().map(rule).collect::<Vec<_>>();
        rules
            .into_iter()
            .map(|rule| context.world.add_port_rule(context.handle, rule, port))
            .collect()
    }
}

/// A fault that affects messages on some links.
pub(crate) struct OnLinks {
    target: Target,
    towards: Option<Target>,
    direction: Direction,
    messages: Messages,
    port: Option<u16>,
    actions: Vec<LinkAction>,
    effect: LinkEffect,
    rules: Vec<RuleId>,
    /// What the receivers get instead of the rules, if they are parts of an architecture.
    control: Option<Control>,
    controlled: Vec<NodeId>,
}

impl OnLinks {
    /// Takes the links from the settings.
    pub fn new(settings: &Settings, action: LinkAction, effect: LinkEffect) -> Self {
        Self {
            target: settings.target("target").expect("`target` has a default"),
            towards: settings.target("towards"),
            direction: direction(settings),
            messages: messages(settings),
            port: port(settings),
            actions: vec![action],
            effect,
            rules: Vec::new(),
            control: None,
            controlled: Vec::new(),
        }
    }

    /// Adds another effect on the same messages.
    pub fn and(mut self, action: LinkAction) -> Self {
        self.actions.push(action);
        self
    }

    /// In an architecture, the receivers of the links carry out the fault themselves, as this control tells them.
    pub(crate) fn in_architectures(mut self, control: Control) -> Self {
        self.control = Some(control);
        self
    }

    /// Restricts the fault to these messages.
    pub fn only(mut self, messages: Messages) -> Self {
        self.messages = messages;
        self
    }
}

/// The ends of the affected links to which a member belongs.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Ends {
    is_target: bool,
    is_other: bool,
}

impl FaultBehaviour for OnLinks {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let target = context.resolve(&self.target)?;
        let towards = self.towards.as_ref().map(|towards| context.resolve(towards));
        let towards = towards.transpose()?;
        let members = context.members();
        let targets: NodeSet = target.iter().copied().collect();
        let others: NodeSet = towards.as_ref().unwrap_or(&members).iter().copied().collect();
        let ends_of =
            |node| Ends { is_target: targets.contains(node), is_other: others.contains(node) };
        let links = Links::among(&members, ends_of, |from, to| {
            self.direction.allows(to.is_target && from.is_other, from.is_target && to.is_other)
        });
        if let (Some(control), Some(_)) = (&self.control, context.platform) {
            self.controlled = links.control_receivers(control, context);
        } else {
            for action in &self.actions {
                self.rules.extend(links.add_rule(&self.messages, self.port, action, context));
            }
        }
        let links = LinkSet {
            target: (self.target != Target::All).then(|| context.member_set(&target)),
            towards: towards.map(|others| context.member_set(&others)),
            direction: self.direction,
        };
        let mut messages = filter(&self.messages);
        if let Some(port) = self.port {
            messages = MessageFilter::OnPort(port, Box::new(messages));
        }
        let detail = FaultDetail::Links { effect: self.effect.clone(), messages, links };
        Ok(Injected { detail, nodes: target })
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        for rule in self.rules.drain(..) {
            context.world.remove_rule(rule);
        }
        for node in self.controlled.drain(..) {
            context.world.end_control(context.handle, node);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::{Links, NodeId};

    #[test]
    fn every_relation_of_three_classes_gives_each_of_its_pairs_exactly_one_rule() {
        let members = [0, 1, 2, 3, 64, 65, 200].map(NodeId);
        let class_of = |node: NodeId| node.0 % 3;
        for relation in 0..1 << 9 {
            let is_meant = |from: &u16, to: &u16| relation >> (3 * from + to) & 1 == 1;
            let Links(links) = Links::among(&members, class_of, is_meant);
            for (from, to) in members.iter().flat_map(|from| members.map(|to| (*from, to))) {
                let rules =
                    links.iter().filter(|link| link.0.contains(from) && link.1.contains(to));
                assert_eq!(rules.count(), usize::from(is_meant(&class_of(from), &class_of(to))));
            }
        }
    }

    #[test]
    fn the_number_of_comparisons_does_not_depend_on_the_number_of_members() {
        let members = Vec::from_iter((0..10_000).map(NodeId));
        let comparisons = Cell::new(0);
        let differ = |from: &u16, to: &u16| {
            comparisons.set(comparisons.get() + 1);
            from != to
        };
        Links::among(&members, |node| node.0 % 2, differ);
        assert_eq!(comparisons.get(), 4);
    }
}
