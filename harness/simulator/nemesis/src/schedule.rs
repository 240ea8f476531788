//! The schedule: when each fault is injected, and when it is healed.
//!
//! Random draws are keyed by entry and occurrence, never by the position in a list. So deleting one
//! entry leaves all draws of the others unchanged.

mod agenda;
mod condition;
mod mend;
mod occurrence;
mod trigger;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use agenda::{Agenda, Step};
pub use condition::Monitor;
use condition::Watch;
use occurrence::{Occurrence, Terms};
use trigger::Trigger;
use wrack_history::action::ActionKind;
use wrack_history::catalogue::Needs;
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{FaultDetail, Obstacle};
use wrack_history::{Fact, FactRecord, ScheduledFault, Setting, SmolStr, Target, When};
use wrack_sim::design::Reconfigurations;
use wrack_sim::platform::Platform;
use wrack_sim::record::FaultEffect;
use wrack_sim::{Controller, NodeId, Watched, World};

/// Identifies an occurrence of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Name {
    id: u32,
    occurrence: u32,
}

impl Name {
    /// The first occurrence of an entry, which also identifies the entry.
    fn first_of(entry: &ScheduledFault) -> Self {
        Self { id: entry.id, occurrence: entry.occurrence }
    }
}

/// When the occurrences of an entry begin.
struct Start {
    /// The first one, before its jitter.
    at_ns: u64,
    /// Limits the jitter.
    not_before_ns: u64,
}

/// Executes a schedule of faults.
///
/// Order: at the same instant, faults are healed first, then periodic actions run, then new faults
/// are injected. Within each step, the order is by id and occurrence.
pub struct Nemesis {
    terms: Terms,
    /// Keyed by the first occurrence of each entry.
    entries: BTreeMap<Name, ScheduledFault>,
    occurrences: BTreeMap<Name, Occurrence>,
    triggers: Vec<Trigger>,
    /// The entries that wait for an alert or a metric, by their first occurrence.
    watches: BTreeMap<Name, Watch>,
    monitor: Option<Box<dyn Monitor>>,
    /// Occurrences whose target matches no node yet.
    waiting: BTreeSet<Name>,
    agenda: Agenda,
    watched: Watched,
    /// Whether [`Self::adapt_to_design`] was called.
    is_for_design: bool,
    /// The latest time until which a fault needed to end.
    wound_down_ns: u64,
}

impl Nemesis {
    /// Creates the nemesis for a run.
    ///
    /// Everything is healed at `heal_ns`, except the crashes of the nodes in `stays_down`.
    ///
    /// # Panics
    /// If two entries share an occurrence of one id, or a fault is not in [`all`](crate::all). The
    /// reader of scenario files rejects both.
    pub fn new(
        schedule: &[ScheduledFault],
        seed: u64,
        heal_ns: u64,
        stays_down: &[SmolStr],
    ) -> Self {
        let terms = Terms {
            seed,
            heal_ns,
            load_end_ns: heal_ns,
            stays_down: stays_down.to_vec(),
            homes: Vec::new(),
            reconfigurations: Reconfigurations::default(),
            platform: None,
        };
        let entries = schedule.iter().map(|entry| (Name::first_of(entry), entry.clone()));
        let entries = entries.collect::<BTreeMap<_, _>>();
        let named = entries.values().flat_map(occurrences).collect::<BTreeMap<_, _>>();
        let count = schedule.iter().map(|entry| entry.times as usize).sum::<usize>();
        assert_eq!(named.len(), count, "every occurrence has its own name");
        let triggers = entries.values().filter_map(Trigger::of).collect::<Vec<_>>();
        let watched = match (triggers.is_empty(), entries.values().any(is_for_a_role)) {
            (false, _) => Watched::Everything,
            (true, true) => Watched::Roles,
            (true, false) => Watched::Nothing,
        };
        let mut nemesis = Self {
            terms,
            occurrences: named,
            entries,
            triggers,
            watches: BTreeMap::new(),
            monitor: None,
            waiting: BTreeSet::new(),
            agenda: Agenda::default(),
            watched,
            is_for_design: false,
            wound_down_ns: 0,
        };
        nemesis.plan_timed();
        nemesis
    }

    /// Sets the server that each client normally uses, which decides who stays with an isolated node.
    pub fn with_homes(mut self, homes: Vec<NodeId>) -> Self {
        self.terms.homes = homes;
        self
    }

    /// Lets a fault that needs time to end, such as a deploy, outlast the fault phase until the load ends.
    pub fn with_load_end(mut self, load_end_ns: u64) -> Self {
        self.terms.load_end_ns = load_end_ns.max(self.terms.heal_ns);
        self
    }

    /// Lets actions wait for the alerts and metrics that this monitor measures.
    pub fn with_monitor(mut self, monitor: Box<dyn Monitor>) -> Self {
        self.monitor = Some(monitor);
        self
    }

    /// Lets actions change the parts of an architecture.
    pub fn use_platform(&mut self, platform: Rc<dyn Platform>) {
        self.terms.platform = Some(platform);
    }

    /// When the quiet period begins: at the end of the fault phase, or when the last fault that outlasts it has ended.
    pub fn heal_ns(&self) -> u64 {
        self.terms.heal_ns.max(self.wound_down_ns)
    }

    /// The settings that its actions change, for the nodes to read when they boot.
    pub fn reconfigurations(&self) -> Reconfigurations {
        self.terms.reconfigurations.clone()
    }

    /// Adapts the faults to the nodes of a design, which are not processes.
    pub fn adapt_to_design(&mut self) {
        self.is_for_design = true;
        for occurrence in self.occurrences.values_mut() {
            if occurrence.adopt(&crate::graceful_stop::OF_DESIGNS) {
                self.watched = Watched::Everything;
            }
        }
    }

    /// From now on, this seed determines the random draws of faults.
    pub fn reseed(&mut self, seed: u64) {
        self.terms.seed = seed;
    }

    /// Returns what each occurrence did, by entry and occurrence.
    ///
    /// Shape: `effects` are those of the recording, by handle. `operations_open` is left at 0,
    /// because it is computed from the history.
    pub fn finish(self, effects: &[FaultEffect]) -> Vec<ResolvedFault> {
        let resolve = |occurrence: Occurrence| occurrence.resolved(effects, self.is_for_design);
        self.occurrences.into_values().map(resolve).collect()
    }

    fn plan_timed(&mut self) {
        let base = |entry: &ScheduledFault| match entry.when {
            When::At(ns) => Some((Name::first_of(entry), ns)),
            When::OnFact { .. } | When::OnCondition { .. } => None,
        };
        for (first, base_ns) in self.entries.values().filter_map(base).collect::<Vec<_>>() {
            self.plan(first, Start { at_ns: base_ns, not_before_ns: 0 }, None);
        }
        for first in Vec::from_iter(self.entries.keys().copied()) {
            self.plan_evaluation(first, 0);
        }
    }

    fn entry(&self, name: Name) -> &ScheduledFault {
        let up_to = self.entries.range(..=name).next_back();
        up_to.map(|(_, entry)| entry).expect("every occurrence belongs to an entry")
    }

    /// Schedules all occurrences of an entry.
    fn plan(&mut self, first: Name, start: Start, source: Option<NodeId>) {
        let ScheduledFault { times, every_ns, .. } = self.entries[&first];
        for number in 0..times {
            let name = Name { occurrence: first.occurrence + number, ..first };
            let later_ns = u64::from(number).saturating_mul(every_ns.unwrap_or(0));
            let start = Start { at_ns: start.at_ns.saturating_add(later_ns), ..start };
            self.plan_occurrence(name, &start, source);
        }
    }

    fn plan_occurrence(&mut self, name: Name, start: &Start, source: Option<NodeId>) {
        let jitter_ns = self.entry(name).jitter_ns;
        let start_ns = self.terms.jitter(name, start.at_ns, jitter_ns).max(start.not_before_ns);
        let occurrence = self.occurrences.get_mut(&name).expect("every occurrence is kept");
        let start_ns = start_ns.saturating_add(occurrence.takes_ns());
        if start_ns < self.terms.heal_ns {
            occurrence.source = source;
            self.agenda.push(start_ns, Step::Inject, name);
        } else {
            occurrence.give_up(Obstacle::AfterHeal);
        }
    }

    fn take(&mut self, due_ns: u64, step: Step, name: Name, world: &mut dyn World) {
        let within_ns = self.entry(name).within_ns;
        let occurrence = self.occurrences.get_mut(&name).expect("every occurrence is kept");
        match step {
            Step::Inject => self.inject(due_ns, name, world),
            Step::Evaluate => self.evaluate(name, world),
            Step::Turn => {
                if let Some(next_ns) = occurrence.turn(&self.terms, world) {
                    self.agenda.push(next_ns, Step::Turn, name);
                }
            }
            Step::Heal => match occurrence.wind_down(&self.terms, world) {
                Some(next_ns) => {
                    self.wound_down_ns = self.wound_down_ns.max(next_ns);
                    self.agenda.push(next_ns, Step::Heal, name);
                }
                None => occurrence.heal(&self.terms, world),
            },
            Step::GiveUp => {
                if self.waiting.remove(&name) {
                    occurrence.time_out(within_ns);
                }
            }
        }
    }

    fn inject(&mut self, due_ns: u64, name: Name, world: &mut dyn World) {
        let now = world.now_ns();
        let entry = self.entry(name);
        let (within_ns, lasts_ns) = (entry.within_ns, entry.lasts_ns);
        let occurrence = self.occurrences.get_mut(&name).expect("every occurrence is kept");
        if !occurrence.is_planned() {
            return;
        }
        if !occurrence.inject(due_ns, &self.terms, world) {
            if self.waiting.insert(name) {
                let until_ns = now.saturating_add(within_ns).min(self.terms.heal_ns);
                self.agenda.push(until_ns, Step::GiveUp, name);
            }
            return;
        }
        self.waiting.remove(&name);
        // The length of a rollback depends on the deploy that it finds.
        self.mend(name, world);
        let occurrence = &self.occurrences[&name];
        if let Some(turn_ns) = occurrence.next_turn_ns(now) {
            self.agenda.push(turn_ns, Step::Turn, name);
        }
        if let Some(length_ns) = occurrence.length_ns(lasts_ns) {
            let heal_ns = now.saturating_add(length_ns).min(self.terms.heal_ns);
            self.agenda.push(heal_ns, Step::Heal, name);
        }
    }
}

impl Controller for Nemesis {
    fn next_ns(&self) -> Option<u64> {
        let of_platform = self.terms.platform.as_ref().and_then(|platform| platform.next_ns());
        self.agenda.next_ns().into_iter().chain(of_platform).min()
    }

    fn act(&mut self, world: &mut dyn World) {
        if let Some(platform) = &self.terms.platform
            && platform.next_ns().is_some_and(|ns| ns <= world.now_ns())
        {
            platform.act(world);
        }
        while let Some((due_ns, step, name)) = self.agenda.pop(world.now_ns()) {
            self.take(due_ns, step, name, world);
        }
    }

    fn watched(&self) -> Watched {
        self.watched
    }

    fn on_fact(&mut self, record: &FactRecord, world: &mut dyn World) {
        if matches!(record.fact, Fact::Custom { .. } | Fact::Reported(_)) {
            for (name, occurrence) in &mut self.occurrences {
                if occurrence.wants_turn_after(record) {
                    self.agenda.push(world.now_ns(), Step::Turn, *name);
                }
            }
        }
        if self.triggers.is_empty() && self.waiting.is_empty() {
            return;
        }
        let now = world.now_ns();
        let triggered = |trigger: &mut Trigger| trigger.is_triggered_by(record, world);
        let triggered = self.triggers.extract_if(.., triggered).collect::<Vec<_>>();
        for trigger in triggered {
            let base_ns = now.saturating_add(trigger.delay_ns);
            let start = Start { at_ns: base_ns, not_before_ns: now };
            self.plan(trigger.first, start, Some(NodeId(record.node)));
        }
        if matches!(record.fact, Fact::Role { .. }) {
            for name in &self.waiting {
                self.agenda.push(now, Step::Inject, *name);
            }
        }
    }

    fn reschedule(&mut self, schedule: &[ScheduledFault]) {
        let Terms { seed, heal_ns, stays_down, .. } = &self.terms;
        // Only its faults are taken over. The terms, which include the clients' homes, stay.
        let mut new = Self::new(schedule, *seed, *heal_ns, stays_down);
        if self.is_for_design {
            new.adapt_to_design();
        }
        let shared = self.occurrences.keys().copied().filter(|name| {
            let entry = self.entry(*name);
            new.entries.get(&Name::first_of(entry)) == Some(entry)
        });
        let shared = BTreeSet::from_iter(shared);
        self.occurrences.retain(|name, _| shared.contains(name));
        self.occurrences.extend(new.occurrences.extract_if(.., |name, _| !shared.contains(name)));
        self.agenda.replace(new.agenda, |name| !shared.contains(name));
        self.entries = new.entries;
        self.watched = new.watched;
    }
}

fn occurrences(entry: &ScheduledFault) -> impl Iterator<Item = (Name, Occurrence)> + use<'_> {
    let missed = match &entry.when {
        When::At(_) => Obstacle::RunEnded,
        When::OnFact { fact, .. } => Obstacle::NoTrigger { fact: fact.clone() },
        When::OnCondition { condition, .. } => Obstacle::NotTriggered(condition.clone()),
    };
    (0..entry.times).map(move |number| {
        let name = Name { id: entry.id, occurrence: entry.occurrence + number };
        let mut occurrence = occurrence_of(entry, name);
        occurrence.detail = FaultDetail::NotInjected(missed.clone());
        (name, occurrence)
    })
}

fn occurrence_of(entry: &ScheduledFault, name: Name) -> Occurrence {
    let is_described = crate::profile::is_described(&entry.fault.settings);
    let action = ActionKind::of(&entry.fault.kind).map(crate::action::entry);
    let known = crate::find(&entry.fault.kind).copied().or(action).filter(|_| !is_described);
    let fault = known.unwrap_or_else(|| *crate::described::entry(entry));
    Occurrence::new(name, &fault, &entry.fault.settings)
}

/// Whether the fault may have to wait until a node has a role.
fn is_for_a_role(entry: &ScheduledFault) -> bool {
    let is_role = |target: &Target| matches!(target, Target::Role(_) | Target::Random(_));
    let kind = crate::find(&entry.fault.kind);
    let needs_role = kind.is_some_and(|kind| matches!(kind.info.needs, Needs::Role(_)));
    let mut settings = entry.fault.settings.0.values();
    needs_role
        || ActionKind::of(&entry.fault.kind) == Some(ActionKind::FailOver)
        || settings.any(|setting| match setting {
            Setting::Target(target) => is_role(target),
            Setting::Groups(groups) => groups.iter().flatten().any(is_role),
            _ => false,
        })
}

#[cfg(test)]
mod tests;
