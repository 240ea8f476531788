//! Decides how each action ended, from what the nodes did afterwards.

mod programs;
#[cfg(all(test, feature = "designs"))]
mod tests;

use std::collections::BTreeMap;
use std::ops::Range;

use wrack_architecture::PartId;
use wrack_history::action::outcome::{ActionOutcome, ActionReason, ActionStatus};
use wrack_history::action::{
    ActionKind, NEW_VERSION_ROLE, RollingPace, is_action_id, is_in_charge,
};
use wrack_history::duration::SECOND;
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{FaultDetail, Obstacle};
use wrack_history::{Fact, FactRecord, ScheduledFault, SmolStr};
use wrack_plain_text::fault::outcome;
use wrack_scenario::Scenario;

use crate::record::Record;
use crate::vacuity::with_entries;

/// A node that takes over later than this was probably promoted by the design itself.
const PROMOTION_NS: u64 = 5 * SECOND;
/// On slow links, a promotion may take this many round trips.
const PROMOTION_ROUND_TRIPS: u64 = 10;
/// A program that exits by itself this soon after its start has not come back up.
const STAYS_UP_NS: u64 = 2 * SECOND;

/// What the file calls an entry, if it is an action. On real programs, most actions have become the fault that carries them out.
pub(crate) fn name<'a>(scenario: &Scenario, entry: &'a ScheduledFault) -> Option<&'a str> {
    if let Some(kind) = ActionKind::of(&entry.fault.kind) {
        return Some(kind.name());
    }
    if !is_action_id(entry.id) || scenario.system().is_none() {
        return None;
    }
    Some(programs::built_in_kind(entry).map_or(entry.fault.kind.as_str(), |kind| kind.name()))
}

/// Whether an entry scales a service by an alert or a metric.
pub(crate) fn is_autoscaler(entry: &ScheduledFault) -> bool {
    ActionKind::of(&entry.fault.kind) == Some(ActionKind::Scale) && entry.when.condition().is_some()
}

/// Returns how each action of a run ended. A failover that promoted nobody is no longer counted as a change.
pub(crate) fn outcomes(scenario: &Scenario, record: &mut Record) -> Vec<ActionOutcome> {
    if scenario.faults.iter().all(|entry| name(scenario, entry).is_none()) {
        return Vec::new();
    }
    let outcomes = with_entries(scenario, &record.faults).filter_map(|(entry, action)| {
        let kind = name(scenario, entry)?.into();
        let evidence = Evidence { scenario, record, entry, action };
        let Ending { status, at_ns, reason } = match ActionKind::of(&action.kind) {
            Some(kind) => evidence.ending(kind),
            None => evidence.ending_on_programs(),
        };
        Some(ActionOutcome {
            id: action.id,
            occurrence: action.occurrence,
            kind,
            status,
            at_ns,
            reason,
        })
    });
    let outcomes = Vec::from_iter(outcomes);
    for action in &mut record.faults {
        let has_changed_nothing = |outcome: &ActionOutcome| {
            use ActionReason::{NotPromoted, NothingToChange};
            outcome.id == action.id
                && outcome.occurrence == action.occurrence
                && matches!(
                    outcome.reason,
                    Some(NothingToChange | NotPromoted { instead: None, .. })
                )
        };
        let is_failover = ActionKind::of(&action.kind) == Some(ActionKind::FailOver);
        if is_failover && outcomes.iter().any(has_changed_nothing) {
            action.effect = 0;
        }
    }
    outcomes
}

/// A run does not pass if a step of its runbook did not work, unless that step is optional.
pub(crate) fn doubt(
    entry: &ScheduledFault,
    action: &ResolvedFault,
    ending: &ActionOutcome,
) -> Option<String> {
    let is_required = entry.min_effect > 0 && !is_autoscaler(entry);
    (is_required && ending.is_unfinished()).then(|| outcome::doubt(action, ending))
}

struct Ending {
    status: ActionStatus,
    at_ns: u64,
    reason: Option<ActionReason>,
}

impl Ending {
    fn done(at_ns: u64) -> Self {
        Self { status: ActionStatus::Done, at_ns, reason: None }
    }

    fn failed(at_ns: u64, reason: ActionReason) -> Self {
        Self { status: ActionStatus::Failed, at_ns, reason: Some(reason) }
    }

    fn skipped(at_ns: u64, reason: ActionReason) -> Self {
        Self { status: ActionStatus::Skipped, at_ns, reason: Some(reason) }
    }

    fn pending(at_ns: u64, reason: ActionReason) -> Self {
        Self { status: ActionStatus::Pending, at_ns, reason: Some(reason) }
    }
}

/// One action, and the run that it was part of.
struct Evidence<'a> {
    scenario: &'a Scenario,
    record: &'a Record,
    entry: &'a ScheduledFault,
    action: &'a ResolvedFault,
}

impl Evidence<'_> {
    fn ending(&self, kind: ActionKind) -> Ending {
        let heal_ns = self.faults_end_ns();
        let Some(began_ns) = self.action.injected_ns else {
            return self.never_began();
        };
        let ended_ns = self.action.healed_ns.unwrap_or(heal_ns);
        let is_idle = self.action.effect == 0;
        match kind {
            ActionKind::AddCapacity
            | ActionKind::Purge
            | ActionKind::Repair
            | ActionKind::RollBack
                if is_idle =>
            {
                Ending::failed(began_ns, ActionReason::NothingToChange)
            }
            ActionKind::ShedLoad | ActionKind::ShiftLoad if is_idle => {
                Ending::failed(ended_ns, ActionReason::NothingToChange)
            }
            ActionKind::AddCapacity
            | ActionKind::Isolate
            | ActionKind::Purge
            | ActionKind::Repair
            | ActionKind::ShedLoad => Ending::done(began_ns),
            ActionKind::FailOver => self.failover(began_ns),
            ActionKind::Restart => self.restart(began_ns, ended_ns),
            ActionKind::RollBack if self.scenario.architecture.is_some() => self.rollout(ended_ns),
            ActionKind::RollingRestart => self.rollout(ended_ns),
            ActionKind::RollBack => self.rollback(began_ns, ended_ns),
            ActionKind::Scale => self.scale(began_ns),
            ActionKind::Set => self.rolling_restart(began_ns, ended_ns),
            ActionKind::ShiftLoad => self.drain(began_ns),
            ActionKind::Stop => self.stop(began_ns),
        }
    }

    fn never_began(&self) -> Ending {
        let heal_ns = self.faults_end_ns();
        match self.action.detail {
            FaultDetail::NotInjected(Obstacle::AfterHeal | Obstacle::RunEnded) => {
                Ending::pending(heal_ns, ActionReason::NeverBegan)
            }
            FaultDetail::NotInjected(Obstacle::NotTriggered(_)) => {
                Ending::skipped(heal_ns, ActionReason::NeverBegan)
            }
            FaultDetail::NotInjected(Obstacle::InjectFailed) => {
                Ending::failed(heal_ns, ActionReason::Incomplete { finished: 0 })
            }
            _ => Ending::failed(heal_ns, ActionReason::NeverBegan),
        }
    }

    /// New replicas are done when they join the rotation.
    fn scale(&self, began_ns: u64) -> Ending {
        let nodes = &self.action.nodes;
        let Some(first) = nodes.first() else {
            let ending = if is_autoscaler(self.entry) { Ending::skipped } else { Ending::failed };
            return ending(began_ns, ActionReason::NothingToChange);
        };
        if self.action.settings.integer("by") < Some(0) {
            return Ending::done(began_ns);
        }
        let joins_ns = began_ns.saturating_add(self.start_ns(first));
        if joins_ns >= self.record.phases.quiet_end_ns {
            let reason = ActionReason::NotStarted { nodes: nodes.clone() };
            return Ending::pending(self.faults_end_ns(), reason);
        }
        Ending::done(joins_ns)
    }

    /// The part of the architecture that a node belongs to.
    fn part_of(&self, node: &SmolStr) -> Option<PartId> {
        let index = self.scenario.nodes.iter().position(|name| name == node)?;
        self.scenario.architecture.as_ref()?.part_of(index as u16)
    }

    /// How long a node of an architecture needs from its boot until it serves.
    fn start_ns(&self, node: &SmolStr) -> u64 {
        let part = self.scenario.architecture.as_ref().zip(self.part_of(node));
        let service = part.and_then(|(architecture, part)| architecture.part(part).service());
        service.map_or(0, |service| service.start_ns)
    }

    /// Whether a fact comes from the same store as the action's first node. A design is one store.
    fn is_of_same_part(&self, record: &FactRecord) -> bool {
        self.part_of(self.name(record))
            == self.action.nodes.first().and_then(|node| self.part_of(node))
    }

    fn failover(&self, began_ns: u64) -> Ending {
        let successor = &self.action.nodes[0];
        let within_ns = PROMOTION_NS
            .max(self.entry.within_ns)
            .max(PROMOTION_ROUND_TRIPS * self.scenario.round_trip_ns());
        let deadline_ns = began_ns.saturating_add(within_ns);
        let promotions = self.facts_from(began_ns).take_while(|record| record.ns <= deadline_ns);
        let promotions = Vec::from_iter(
            promotions
                .filter(|record| exclusive_role(record).is_some() && self.is_of_same_part(record)),
        );
        if self.in_charge(began_ns).is_some_and(|(node, _)| node == successor) {
            return Ending::failed(began_ns, ActionReason::NothingToChange);
        }
        if let Some(promotion) = promotions.iter().find(|record| self.name(record) == successor) {
            return Ending::done(promotion.ns);
        }
        let instead = promotions.last().map(|record| self.name(record).clone());
        let phases = self.record.phases;
        if instead.is_none() && deadline_ns > phases.end_ns {
            let within_ns = phases.end_ns.saturating_sub(began_ns);
            return Ending::pending(
                self.faults_end_ns(),
                ActionReason::NotPromoted { within_ns, instead },
            );
        }
        Ending::failed(deadline_ns, ActionReason::NotPromoted { within_ns, instead })
    }

    fn restart(&self, began_ns: u64, ended_ns: u64) -> Ending {
        // On real programs, a crash of that length carries out the restart.
        let down_ns = self.action.settings.duration("down").or(self.entry.lasts_ns).unwrap_or(0);
        if began_ns.saturating_add(down_ns) > self.faults_end_ns() {
            let nodes = self.action.nodes.clone();
            return Ending::pending(ended_ns, ActionReason::NotRestarted { nodes });
        }
        // A real program may need several starts. Wrack starts all members when the fault phase ends, which is no success
        // of the operator.
        let is_real = self.scenario.system().is_some();
        let is_in_time = |ns: u64| ns <= ended_ns || (is_real && ns < self.faults_end_ns());
        let mut done_ns = ended_ns;
        let mut down = Vec::new();
        for node in &self.action.nodes {
            match self.back_up_ns(node, began_ns) {
                Some(ns) if is_in_time(ns) => done_ns = done_ns.max(ns + self.start_ns(node)),
                _ => down.push(node.clone()),
            }
        }
        if down.is_empty() {
            return Ending::done(done_ns);
        }
        Ending::failed(ended_ns, ActionReason::StillDown { nodes: down })
    }

    /// The rollout of an architecture lasts until its new replicas are ready, or else until the fault phase ends.
    fn rollout(&self, ended_ns: u64) -> Ending {
        if ended_ns < self.faults_end_ns() {
            return Ending::done(ended_ns);
        }
        let target = self
            .action
            .nodes
            .first()
            .and_then(|name| self.scenario.nodes.iter().position(|node| node == name));
        let services = self.record.call_graph.iter().flat_map(|graph| {
            let is_target = move |name| {
                graph
                    .part(name)
                    .zip(target)
                    .is_some_and(|(part, node)| graph.parts[part].nodes.contains(&(node as u16)))
            };
            graph.services.iter().filter(move |service| is_target(&service.name))
        });
        let kills = services.flat_map(|service| &service.kills);
        let kills = Vec::from_iter(kills.filter(|kill| {
            kill.reason != wrack_history::capacity::KillReason::Grace
                && Some(kill.ns) >= self.action.injected_ns
        }));
        if let [first, _, ..] = kills[..] {
            return Ending::failed(
                ended_ns,
                ActionReason::Killed { reason: first.reason, count: kills.len() as u64 },
            );
        }
        Ending::pending(ended_ns, ActionReason::NotRestarted { nodes: self.action.nodes.clone() })
    }

    /// A node that a fault keeps down gets its new settings when it boots, so the action is done only then.
    fn rolling_restart(&self, began_ns: u64, ended_ns: u64) -> Ending {
        let mut done_ns = began_ns;
        let mut unfinished = Vec::new();
        let mut down = Vec::new();
        for (node, turn) in self.turns(began_ns) {
            let is_boot = |record: &&FactRecord| {
                matches!(record.fact, Fact::Booted { .. }) && self.name(record) == node
            };
            // Wrack starts all nodes when the fault phase ends, which is no success of the operator.
            let is_booted_by_wrack =
                |boot: &FactRecord| boot.ns >= self.faults_end_ns() && boot.ns > turn.end;
            match self.facts_from(turn.start).find(is_boot) {
                _ if turn.end > self.faults_end_ns() => unfinished.push(node.clone()),
                Some(boot) if !is_booted_by_wrack(boot) => done_ns = done_ns.max(boot.ns),
                _ => down.push(node.clone()),
            }
        }
        if !unfinished.is_empty() {
            return Ending::pending(ended_ns, ActionReason::NotRestarted { nodes: unfinished });
        }
        if !down.is_empty() {
            return Ending::failed(ended_ns, ActionReason::StillDown { nodes: down });
        }
        Ending::done(done_ns)
    }

    fn rollback(&self, began_ns: u64, ended_ns: u64) -> Ending {
        let ending = self.rolling_restart(began_ns, ended_ns);
        let refusing = self.turns(began_ns).filter(|(node, turn)| {
            self.role_after_boot(node, turn.start) == Some(NEW_VERSION_ROLE)
        });
        let nodes = Vec::from_iter(refusing.map(|(node, _)| node.clone()));
        if nodes.is_empty() || ending.status != ActionStatus::Done {
            return ending;
        }
        Ending::failed(ending.at_ns, ActionReason::RollbackRefused { nodes })
    }

    /// Each node of a rolling restart, with the time for which it is planned not to serve.
    fn turns(&self, began_ns: u64) -> impl Iterator<Item = (&SmolStr, Range<u64>)> {
        let pace = RollingPace::from_settings(&self.action.settings);
        self.action.nodes.iter().enumerate().map(move |(position, node)| {
            let stop_ns = began_ns.saturating_add(pace.stop_ns(position));
            (node, stop_ns..stop_ns.saturating_add(pace.down_ns))
        })
    }

    /// The first time from `from_ns` on at which a node started and then kept running.
    fn back_up_ns(&self, node: &SmolStr, from_ns: u64) -> Option<u64> {
        let exits_soon = |boot: &FactRecord| {
            let soon = boot.ns..boot.ns + STAYS_UP_NS;
            let mut exits = self.record.events.iter().filter(|event| event.exit().is_some());
            exits.any(|exit| exit.node == boot.node && soon.contains(&exit.ns))
        };
        let mut boots =
            self.facts_from(from_ns).filter(|record| matches!(record.fact, Fact::Booted { .. }));
        boots.find(|boot| self.name(boot) == node && !exits_soon(boot)).map(|boot| boot.ns)
    }

    /// All actions end by then, even if a deploy delays the quiet period.
    fn faults_end_ns(&self) -> u64 {
        self.scenario.phases.faults_ns
    }

    /// The first role that a node reports between its next boot and its next crash.
    fn role_after_boot(&self, node: &SmolStr, from_ns: u64) -> Option<&str> {
        self.facts_from(from_ns)
            .filter(|record| self.name(record) == node)
            .skip_while(|record| !matches!(record.fact, Fact::Booted { .. }))
            .take_while(|record| !matches!(record.fact, Fact::Crashed))
            .find_map(|record| match &record.fact {
                Fact::Role { role, .. } => Some(role.as_str()),
                _ => None,
            })
    }

    fn drain(&self, began_ns: u64) -> Ending {
        // In an architecture, only services and balancers are drained, and they redirect nothing.
        if self.scenario.architecture.is_some() {
            return Ending::done(began_ns);
        }
        let leader = self.in_charge(began_ns).filter(|(node, _)| self.action.nodes.contains(node));
        let reason = leader.map(|(node, role)| ActionReason::StillInCharge {
            node: node.clone(),
            role: role.clone(),
        });
        Ending { reason, ..Ending::done(began_ns) }
    }

    fn stop(&self, began_ns: u64) -> Ending {
        // Killing a real program takes a moment, so its crash can precede the recorded start of the action.
        let delay_ns = if self.scenario.system().is_some() { self.action.delay_ns } else { 0 };
        let facts = self.facts_from(began_ns.saturating_sub(delay_ns));
        let mut facts = facts.take_while(|record| record.ns <= began_ns);
        let is_stopped = |record: &FactRecord| {
            matches!(record.fact, Fact::Crashed) && self.action.nodes.contains(self.name(record))
        };
        if facts.any(is_stopped) {
            return Ending::done(began_ns);
        }
        Ending::failed(began_ns, ActionReason::NothingToChange)
    }

    /// The node that had an exclusive role just before this time, with that role. Of several, the highest epoch counts.
    fn in_charge(&self, ns: u64) -> Option<(&SmolStr, &SmolStr)> {
        let mut claims = BTreeMap::new();
        for record in self.record.recording.facts.iter().take_while(|record| record.ns < ns) {
            if matches!(record.fact, Fact::Role { .. } | Fact::Crashed)
                && self.is_of_same_part(record)
            {
                claims.insert(self.name(record), exclusive_role(record));
            }
        }
        let claims = claims.into_iter().filter_map(|(node, claim)| Some((node, claim?)));
        let (node, (role, _)) = claims.max_by_key(|(_, (_, epoch))| *epoch)?;
        Some((node, role))
    }

    fn facts_from(&self, ns: u64) -> impl Iterator<Item = &FactRecord> {
        let facts = &self.record.recording.facts;
        facts[facts.partition_point(|record| record.ns < ns)..].iter()
    }

    fn name(&self, record: &FactRecord) -> &SmolStr {
        &self.record.names[usize::from(record.node)]
    }
}

/// The role and the epoch of a fact by which a node takes charge.
fn exclusive_role(record: &FactRecord) -> Option<(&SmolStr, u64)> {
    match &record.fact {
        Fact::Role { role, epoch } if is_in_charge(role) => Some((role, *epoch)),
        _ => None,
    }
}
