//! What an operator can do to a system according to its description: own faults, upgrades, joins and leaves.

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;

use super::{Kind, System, UPGRADE, WITHHOLD};
use crate::fault_support::FaultLayer;

/// The fault that adds a member to the running system.
pub const JOIN: &str = "join";
/// The fault that removes one.
pub const LEAVE: &str = "leave";
/// The parameter of [`WITHHOLD`] with the name of the operation.
pub const OPERATION: &str = "operation";
/// The parameter of an own fault that lets other faults go on while its commands run.
pub const BACKGROUND: &str = "background";
/// The parameter of [`UPGRADE`] that says whether the heal returns to the old version.
pub const ROLLBACK: &str = "rollback";
/// The placeholder for one other member, in the commands of joins and leaves.
pub const PEER: &str = "peer";

/// How a member joins the running system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Join {
    /// The number of members, the last ones of their kind, that do not run until they join.
    pub spares: usize,
    /// Runs before the member starts.
    pub before: Option<String>,
    /// Starts the member; the command of its kind if absent.
    pub command: Option<String>,
    /// Runs when the member is ready.
    pub after: Option<String>,
}

impl Kind {
    /// The commands of joins and leaves that run outside of the members.
    pub fn operator_commands(&self) -> impl Iterator<Item = &String> {
        self.join.iter().flat_map(|join| [&join.before, &join.after]).chain([&self.leave]).flatten()
    }

    /// The command that starts a member which joins, if that is not the usual one.
    pub fn join_command(&self) -> Option<&String> {
        self.join.as_ref()?.command.as_ref()
    }
}

impl System {
    /// The faults that only its description defines.
    pub fn own_faults(&self) -> Vec<SmolStr> {
        let own = self.faults.keys().filter(|name| !FaultLayer::Process.includes(name)).cloned();
        let offered = [
            (UPGRADE, self.kinds.iter().any(|kind| kind.upgrade.is_some())),
            (JOIN, self.kinds.iter().any(|kind| kind.join.is_some())),
            (LEAVE, self.kinds.iter().any(|kind| kind.leave.is_some())),
            (WITHHOLD, !self.client.own.is_empty() && !self.faults.contains_key(WITHHOLD)),
        ];
        own.chain(
            offered.into_iter().filter(|(_, is_offered)| *is_offered).map(|(name, _)| name.into()),
        )
        .collect()
    }

    /// Whether one of these has a duration.
    pub fn own_fault_lasts(&self, name: &str) -> bool {
        self.faults
            .get(name)
            .map_or(!matches!(name, JOIN | LEAVE), |commands| commands.heal.is_some())
    }

    /// Why the general search does not draw one of these, if it does not.
    pub fn why_not_drawn(&self, name: &str) -> Option<&'static str> {
        if !self.search.allows(name) {
            Some("`[system.search]` excludes it")
        } else if !self.can_draw(name) {
            Some("it has the name of a fault of Wrack")
        } else if !self.starts_members() && self.search.faults.is_none() {
            Some("for members that already run, `faults` in `[system.search]` must list it")
        } else if name == WITHHOLD && !self.is_supervised && !self.faults.contains_key(name) {
            Some("it needs `--time virtual`")
        } else if name == LEAVE
            && !self.faults.contains_key(name)
            && !(0..self.nodes.len()).any(|member| self.can_leave(member))
        {
            Some("the last member of a service does not leave")
        } else {
            None
        }
    }

    /// Whether a member does not run until it joins.
    pub fn is_spare(&self, member: usize) -> bool {
        let mut kinds = self.kinds.iter().filter(|kind| kind.members.contains(&member));
        kinds.any(|kind| {
            kind.join.as_ref().is_some_and(|join| member + join.spares >= kind.members.end)
        })
    }

    /// The names of the members with which a run begins.
    pub fn first_members(&self) -> Vec<SmolStr> {
        let members = (0..self.nodes.len()).filter(|member| !self.is_spare(*member));
        members.map(|member| self.nodes[member].clone()).collect()
    }

    /// Whether a member has a command to leave, and the description works without it.
    pub fn can_leave(&self, member: usize) -> bool {
        let kind = self.kind_of(member);
        kind.leave.is_some()
            && kind.members.len() > 1
            && !(member == kind.members.start && self.names_first(kind))
    }

    fn names_first(&self, kind: &Kind) -> bool {
        let starts = [
            Some(&kind.command),
            kind.restart.as_ref(),
            kind.upgrade.as_ref(),
            kind.join_command(),
        ];
        let (urls, settings) = (self.urls(), kind.environment.values().chain(kind.files.values()));
        let requests = self.client.calls().map(|call| &call.request).chain(&urls);
        let commands = starts.into_iter().flatten().chain(kind.operator_commands());
        commands.chain(settings).chain(requests).any(|text| text.contains("{first}"))
    }
}
