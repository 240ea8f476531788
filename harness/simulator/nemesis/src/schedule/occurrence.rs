//! One occurrence of a fault, from its schedule to its heal.

use std::rc::Rc;

use wrack_history::action::{ActionEffect, ActionKind, TAKES};
use wrack_history::catalogue::{FaultInfo, Lasting};
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{FaultDetail, NodeEffect, Obstacle};
use wrack_history::{FactRecord, Moment, NemesisEvent, Setting, Settings, SmolStr, Target};
use wrack_sim::chance::Purpose;
use wrack_sim::design::Reconfigurations;
use wrack_sim::network::FaultHandle;
use wrack_sim::platform::Platform;
use wrack_sim::record::FaultEffect;
use wrack_sim::{NodeId, Stream, World};

use super::Name;
use crate::context::{FaultContext, NoTarget};
use crate::deploy::Deployed;
use crate::profile::{FaultProfile, StopTime};
use crate::{FaultBehaviour, FaultEntry};

/// Settings that apply to all faults of a run.
pub(super) struct Terms {
    pub seed: u64,
    pub heal_ns: u64,
    /// A fault that needs time to end is healed by then at the latest.
    pub load_end_ns: u64,
    pub stays_down: Vec<SmolStr>,
    pub homes: Vec<NodeId>,
    pub reconfigurations: Reconfigurations,
    pub platform: Option<Rc<dyn Platform>>,
}

impl Terms {
    /// Moves a start by up to `jitter_ns` either way, by the first word of the occurrence's stream.
    pub fn jitter(&self, name: Name, start_ns: u64, jitter_ns: u64) -> u64 {
        let moved = self.stream(name).between(0, jitter_ns.saturating_mul(2));
        start_ns.saturating_add(moved).saturating_sub(jitter_ns)
    }

    fn stream(&self, name: Name) -> Stream {
        let (id, occurrence) = (u64::from(name.id), u64::from(name.occurrence));
        Stream::new(self.seed, Purpose::Fault, id, occurrence)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Planned,
    Active,
    Over,
}

pub(super) struct Occurrence {
    name: Name,
    info: &'static FaultInfo,
    behaviour: Box<dyn FaultBehaviour>,
    state: State,
    /// The node whose fact triggered it.
    pub source: Option<NodeId>,
    handle: Option<FaultHandle>,
    /// The number of running nodes that it has crashed.
    stopped: u64,
    /// Its parameters. After the injection, targets are replaced by the names of nodes.
    pub settings: Settings,
    pub nodes: Vec<SmolStr>,
    /// The nodes that an operator has brought back before the fault ended.
    released: Vec<SmolStr>,
    /// What an operator does, if this is an action.
    pub action: Option<ActionKind>,
    /// What the fault does; until the injection, the reason why it has not happened.
    pub detail: FaultDetail,
    pub injected_ns: Option<u64>,
    delay_ns: u64,
    healed_ns: Option<u64>,
}

impl Occurrence {
    pub fn new(name: Name, fault: &FaultEntry, settings: &Settings) -> Self {
        Self {
            name,
            info: fault.info,
            behaviour: (fault.build)(settings),
            state: State::Planned,
            source: None,
            handle: None,
            stopped: 0,
            settings: settings.clone(),
            nodes: Vec::new(),
            released: Vec::new(),
            action: ActionKind::of(fault.info.name),
            detail: FaultDetail::NotInjected(Obstacle::RunEnded),
            injected_ns: None,
            delay_ns: 0,
            healed_ns: None,
        }
    }

    /// Uses this implementation if the occurrence is of its kind, and returns whether it is.
    pub fn adopt(&mut self, fault: &FaultEntry) -> bool {
        if self.info.name != fault.info.name {
            return false;
        }
        self.info = fault.info;
        self.behaviour = (fault.build)(&self.settings);
        true
    }

    pub(crate) fn wants_turn_after(&mut self, record: &FactRecord) -> bool {
        self.state == State::Active && self.behaviour.wants_turn_after(record)
    }

    pub fn is_planned(&self) -> bool {
        self.state == State::Planned
    }

    pub fn is_active(&self) -> bool {
        self.state == State::Active && self.info.lasts == Lasting::For
    }

    pub fn kind(&self) -> &'static str {
        self.info.name
    }

    /// The time from an operator's decision until the action takes effect.
    pub fn takes_ns(&self) -> u64 {
        self.action.and_then(|_| self.settings.duration(TAKES)).unwrap_or(0)
    }

    /// The time from its injection to its heal, given its `for`; `None` if there is nothing to heal.
    pub fn length_ns(&self, lasts_ns: Option<u64>) -> Option<u64> {
        match self.info.lasts {
            Lasting::For => Some(lasts_ns.unwrap_or(u64::MAX)),
            Lasting::Instant => self.action.map(|_| self.behaviour.length_ns()),
        }
    }

    /// Whether the history shows it as a fault. An action that disturbs nothing must not cut short the measurement of an
    /// outage, or excuse one.
    fn is_disturbance(&self) -> bool {
        self.action.is_none()
            || self.info.lasts == Lasting::For
            || FaultProfile::of(self.kind(), &self.settings).stops.is_some()
    }

    /// Whether it keeps each of its nodes down or paused, so that they can return one by one.
    pub(crate) fn holds_nodes(&self) -> bool {
        FaultProfile::of_kind(self.kind()).stop_time() == Some(StopTime::AtInjection)
    }

    /// Brings back the given nodes if this fault holds them, and returns whether it held any. The fault ends with its last node.
    pub fn release(&mut self, nodes: &[SmolStr], terms: &Terms, world: &mut dyn World) -> bool {
        let is_held = |name: &&SmolStr| self.nodes.contains(name) && !self.released.contains(name);
        let held = Vec::from_iter(nodes.iter().filter(is_held).cloned());
        self.released.extend(held.iter().cloned());
        if self.released.len() == self.nodes.len() {
            self.heal(terms, world);
            return true;
        }
        for name in &held {
            let index = world.names().iter().position(|other| other == name);
            let node = NodeId(index.expect("a fault holds existing nodes") as u16);
            world.release(self.handle.expect("a fault that acts has a handle"), node);
        }
        !held.is_empty()
    }

    /// Ends a deploy, and returns the nodes that have its version, if there are any.
    pub fn halt(&mut self, terms: &Terms, world: &mut dyn World) -> Option<Deployed> {
        let fault = self.handle.filter(|_| self.injected_ns.is_some())?;
        let nodes = self.behaviour.halt();
        self.heal(terms, world);
        (!nodes.is_empty()).then_some(Deployed { fault, nodes })
    }

    /// Makes the action `roll-back` restart the nodes of a deploy.
    pub fn roll_back(&mut self, deployed: Deployed, terms: &Terms, world: &mut dyn World) {
        self.with_context(terms, world, |behaviour, context| {
            behaviour.roll_back(deployed, context)
        });
    }

    /// Injects the fault; returns `false` if no node matches its target yet.
    pub fn inject(&mut self, due_ns: u64, terms: &Terms, world: &mut dyn World) -> bool {
        self.handle.get_or_insert_with(|| world.open_fault());
        let inject = |behaviour: &mut dyn FaultBehaviour, context: &mut FaultContext<'_>| {
            let injected = behaviour.inject(context)?;
            Ok((injected, std::mem::take(&mut context.resolved)))
        };
        match self.with_context(terms, world, inject) {
            Err(NoTarget { role, named }) => {
                self.detail = FaultDetail::NotInjected(if named.is_empty() {
                    Obstacle::NoTarget { role, waited_ns: None }
                } else {
                    Obstacle::NoSuccessor { nodes: named }
                });
                false
            }
            Ok((injected, resolved)) => {
                let names = world.names();
                self.settings = named(&self.settings, resolved, names);
                self.settings.0.extend(self.behaviour.resolved().0);
                let names = injected.nodes.iter().map(|node| names[node.index()].clone());
                self.nodes = names.collect();
                self.detail = injected.detail;
                self.state = State::Active;
                let now = world.now_ns();
                (self.injected_ns, self.delay_ns) = (Some(now), now - due_ns + self.takes_ns());
                if self.is_disturbance() {
                    world.record(self.event(true));
                }
                true
            }
        }
    }

    /// Runs the periodic action, and returns the time of the next one.
    pub fn turn(&mut self, terms: &Terms, world: &mut dyn World) -> Option<u64> {
        if self.state != State::Active {
            return None;
        }
        self.with_context(terms, world, |behaviour, context| behaviour.turn(context));
        self.next_turn_ns(world.now_ns())
    }

    /// Time of the next periodic action, if the fault has any.
    pub(crate) fn next_turn_ns(&self, now: u64) -> Option<u64> {
        let period_ns = self.behaviour.period_ns().filter(|period| *period > 0)?;
        Some(now.saturating_add(period_ns))
    }

    /// Begins or continues to end the fault. Returns the time of the next step, or `None` if it can be healed now.
    pub(crate) fn wind_down(&mut self, terms: &Terms, world: &mut dyn World) -> Option<u64> {
        if self.state != State::Active || world.now_ns() >= terms.load_end_ns {
            return None;
        }
        let next_ns =
            self.with_context(terms, world, |behaviour, context| behaviour.wind_down(context))?;
        Some(next_ns.min(terms.load_end_ns))
    }

    /// Heals the fault, unless it persists to the end or an operator has already ended it.
    pub fn heal(&mut self, terms: &Terms, world: &mut dyn World) {
        if std::mem::replace(&mut self.state, State::Over) != State::Active {
            return;
        }
        let stays = |behaviour: &mut dyn FaultBehaviour, context: &mut FaultContext<'_>| {
            let stays = behaviour.stays(context);
            if !stays {
                behaviour.heal(context);
            }
            stays
        };
        if !self.with_context(terms, world, stays) {
            self.healed_ns = Some(world.now_ns());
            if self.is_disturbance() {
                world.record(self.event(false));
            }
        }
    }

    /// Marks the occurrence as one that never happens.
    pub fn give_up(&mut self, obstacle: Obstacle) {
        self.state = State::Over;
        self.detail = FaultDetail::NotInjected(obstacle);
    }

    /// Gives up because no node took the required role in time.
    pub(crate) fn time_out(&mut self, within_ns: u64) {
        self.state = State::Over;
        if let FaultDetail::NotInjected(Obstacle::NoTarget { waited_ns, .. }) = &mut self.detail {
            *waited_ns = Some(within_ns);
        }
    }

    /// The final state of the occurrence.
    pub fn resolved(self, effects: &[FaultEffect], is_of_design: bool) -> ResolvedFault {
        let effect = self.handle.map(|handle| effects[handle]).unwrap_or_default();
        let (count, unit) = match self.changes_of_action().unwrap_or(effect.count) {
            // A crash has an effect even if the node loses nothing and receives nothing, as a relay that only polls.
            // The command that crashes a real program can fail, so its driver counts the effect.
            0 if is_of_design && self.stopped > 0 => (self.stopped, "nodes stopped"),
            count => (count, self.info.effect),
        };
        ResolvedFault {
            id: self.name.id,
            occurrence: self.name.occurrence,
            kind: self.info.name.into(),
            detail: self.detail,
            nodes: self.nodes,
            injected_ns: self.injected_ns,
            delay_ns: self.delay_ns,
            healed_ns: self.healed_ns,
            effect: count,
            unit: unit.into(),
            operations_open: 0,
            effect_span_ns: effect.span_ns,
            settings: self.settings,
        }
    }

    /// How many things an action changed, if it is over at once. Unlike the effect of a fault, that does not depend on whether
    /// an operation was open at that moment.
    fn changes_of_action(&self) -> Option<u64> {
        let FaultDetail::Nodes { effect: NodeEffect::Action(effect), .. } = &self.detail else {
            return None;
        };
        let count = match effect {
            ActionEffect::Repair { ended, .. } => ended.len(),
            ActionEffect::AddCapacity { .. }
            | ActionEffect::FailOver
            | ActionEffect::RollBack
            | ActionEffect::RollingRestart
            | ActionEffect::Scale { .. } => self.nodes.len(),
            ActionEffect::Set { changes } => changes.len(),
            ActionEffect::Purge | ActionEffect::ShedLoad { .. } | ActionEffect::ShiftLoad => {
                return None;
            }
        };
        Some(count as u64)
    }

    fn event(&self, injected: bool) -> NemesisEvent {
        NemesisEvent {
            // The recorder sets the time.
            at: Moment::NEVER,
            fault: self.name.id,
            occurrence: self.name.occurrence,
            name: self.info.name.into(),
            injected,
            // The runner adds the words when the run is over.
            detail: SmolStr::default(),
        }
    }

    fn with_context<R>(
        &mut self,
        terms: &Terms,
        world: &mut dyn World,
        act: impl FnOnce(&mut dyn FaultBehaviour, &mut FaultContext<'_>) -> R,
    ) -> R {
        let at_the_end = world.now_ns() >= terms.heal_ns;
        let mut stream = terms.stream(self.name);
        // The first word was used for the jitter of the start.
        stream.word();
        let skips_spares = terms.platform.is_some()
            && FaultProfile::of(self.kind(), &self.settings).stops.is_some();
        let mut context = FaultContext {
            handle: self.handle.expect("a fault that acts has a handle"),
            key: u64::from(self.name.id) << 32 | u64::from(self.name.occurrence),
            stream,
            stopped: &mut self.stopped,
            source: self.source,
            resolved: Vec::new(),
            faults_end_ns: terms.heal_ns,
            stays_down: if at_the_end { &terms.stays_down } else { &[] },
            homes: &terms.homes,
            reconfigurations: &terms.reconfigurations,
            platform: terms.platform.as_deref(),
            skips_spares,
            world,
        };
        act(&mut *self.behaviour, &mut context)
    }
}

/// Replaces targets by the names of the nodes that they resolved to. If two settings have the same
/// target, they were resolved in the order of their names.
fn named(
    settings: &Settings,
    mut resolved: Vec<(Target, Vec<NodeId>)>,
    names: &[SmolStr],
) -> Settings {
    let mut name = |target: &Target| {
        let place = resolved.iter().position(|(other, _)| other == target);
        let Some((_, nodes)) = place.map(|place| resolved.remove(place)) else {
            return target.clone();
        };
        let mut nodes = nodes.into_iter().map(|node| names[node.index()].clone());
        match (target, nodes.len()) {
            (Target::All | Target::Clients, _) | (_, 0) => target.clone(),
            (_, 1) => Target::Node(nodes.next().expect("there is one")),
            _ => Target::Nodes(nodes.collect()),
        }
    };
    let mut settings = settings.clone();
    for setting in settings.0.values_mut() {
        match setting {
            Setting::Target(target) => *target = name(target),
            Setting::Groups(groups) => {
                groups.iter_mut().flatten().for_each(|target| *target = name(target));
            }
            _ => (),
        }
    }
    settings
}
