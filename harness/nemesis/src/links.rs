//! The links that a fault affects, and the faults that apply one rule to some links.

use wrack_history::catalogue::{DefaultSetting, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::{Direction, FaultDetail, LinkEffect, LinkSet, MessageFilter};
use wrack_history::{Settings, Target};
use wrack_sim::NodeId;
use wrack_sim::network::{LinkAction, LinkRule, Messages, NodeSet, RuleId};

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
pub(crate) struct Links(Vec<(Vec<NodeId>, Vec<NodeId>)>);

impl Links {
    /// All pairs `(from, to)` of members for which `is_meant` returns true. Receivers with the same
    /// senders share one rule, because the network evaluates all rules for each message.
    pub fn among(members: &[NodeId], is_meant: impl Fn(NodeId, NodeId) -> bool) -> Self {
        let mut links = Vec::<(Vec<NodeId>, Vec<NodeId>)>::new();
        for to in members {
            let senders = members.iter().copied();
            let senders = senders.filter(|from| is_meant(*from, *to)).collect::<Vec<_>>();
            match links.iter_mut().find(|(from, _)| *from == senders) {
                Some((_, receivers)) => receivers.push(*to),
                None => links.push((senders, vec![*to])),
            }
        }
        links.retain(|(senders, _)| !senders.is_empty());
        Self(links)
    }

    /// Adds a rule to these links.
    pub fn add_rule(
        &self,
        messages: &Messages,
        action: &LinkAction,
        context: &mut FaultContext<'_>,
    ) -> Vec<RuleId> {
        let set = |nodes: &[NodeId]| nodes.iter().copied().collect::<NodeSet>();
        let rule = |(from, to): &(Vec<NodeId>, Vec<NodeId>)| LinkRule {
            id: context.key,
            from: set(from),
            to: set(to),
            messages: messages.clone(),
            action: action.clone(),
        };
        let rules = self.0.iter().map(rule).collect::<Vec<_>>();
        rules.into_iter().map(|rule| context.add_rule(rule)).collect()
    }
}

/// A fault that affects messages on some links.
pub(crate) struct OnLinks {
    target: Target,
    towards: Option<Target>,
    direction: Direction,
    messages: Messages,
    actions: Vec<LinkAction>,
    effect: LinkEffect,
    rules: Vec<RuleId>,
}

impl OnLinks {
    /// Takes the links from the settings.
    pub fn new(settings: &Settings, action: LinkAction, effect: LinkEffect) -> Self {
        Self {
            target: settings.target("target").expect("`target` has a default"),
            towards: settings.target("towards"),
            direction: direction(settings),
            messages: messages(settings),
            actions: vec![action],
            effect,
            rules: Vec::new(),
        }
    }

    /// Adds another effect on the same messages.
    pub fn and(mut self, action: LinkAction) -> Self {
        self.actions.push(action);
        self
    }

    /// Restricts the fault to these messages.
    pub fn only(mut self, messages: Messages) -> Self {
        self.messages = messages;
        self
    }
}

impl FaultBehaviour for OnLinks {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let target = context.resolve(&self.target)?;
        let towards = self.towards.as_ref().map(|towards| context.resolve(towards));
        let towards = towards.transpose()?;
        let is_other = |node| towards.as_ref().is_none_or(|others| others.contains(&node));
        let is_meant = |from, to| {
            let into_target = target.contains(&to) && is_other(from);
            let out_of_target = target.contains(&from) && is_other(to);
            self.direction.allows(into_target, out_of_target)
        };
        let links = Links::among(&context.members(), is_meant);
        for action in &self.actions {
            self.rules.extend(links.add_rule(&self.messages, action, context));
        }
        let links = LinkSet {
            target: (self.target != Target::All).then(|| context.member_set(&target)),
            towards: towards.map(|others| context.member_set(&others)),
            direction: self.direction,
        };
        let messages = filter(&self.messages);
        let detail = FaultDetail::Links { effect: self.effect.clone(), messages, links };
        Ok(Injected { detail, nodes: target })
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        for rule in self.rules.drain(..) {
            context.world.remove_rule(rule);
        }
    }
}
