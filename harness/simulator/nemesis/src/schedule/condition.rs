//! Actions that start when an alert fires, or when a metric crosses a threshold.
//!
//! Conditions are evaluated at their interval, as steps of the agenda. So the run does not depend on when the runner looks
//! into the engine. The seed picks the phase at which metrics are evaluated.

use wrack_history::When;
use wrack_history::action::ActionKind;
use wrack_history::condition::Condition;
use wrack_sim::World;
use wrack_sim::chance::Periodic;
use wrack_sim::platform::Platform;

use super::agenda::Step;
use super::{Name, Nemesis, Start, occurrence_of};

/// Measures a run while it happens.
pub trait Monitor {
    /// Whether the condition holds now. Each condition is evaluated once in every interval, until it is no longer needed.
    fn holds(
        &mut self,
        condition: &Condition,
        world: &mut dyn World,
        platform: Option<&dyn Platform>,
    ) -> bool;
}

/// What an entry has seen of its condition so far.
#[derive(Default)]
pub(super) struct Watch {
    /// Since when the condition has held at every evaluation.
    holds_since_ns: Option<u64>,
    /// How often it has started the action.
    fired: u32,
    /// When the cooldown ends.
    ready_ns: u64,
}

impl Nemesis {
    /// Evaluates the condition of an entry, and plans the action if it is due.
    pub(super) fn evaluate(&mut self, first: Name, world: &mut dyn World) {
        let entry = self.entries[&first].clone();
        let When::OnCondition { condition, delay_ns, cooldown_ns } = &entry.when else { return };
        let Some(monitor) = self.monitor.as_mut().filter(|_| world.history().is_some()) else {
            return world.cannot("an action that waits for an alert or a metric");
        };
        let now_ns = world.now_ns();
        let holds = monitor.holds(condition, world, self.terms.platform.as_deref())
            // The first evaluation may have seen only a few requests.
            && now_ns >= condition.interval_ns();
        let effect_ns =
            now_ns.saturating_add(*delay_ns).saturating_add(self.occurrences[&first].takes_ns());
        let can_repeat = effect_ns < self.terms.heal_ns && !self.is_at_its_limit(first, world);
        let watch = self.watches.entry(first).or_default();
        watch.holds_since_ns = holds.then(|| watch.holds_since_ns.unwrap_or(now_ns));
        let has_held = watch.holds_since_ns.is_some_and(|ns| now_ns - ns >= condition.for_ns());
        if has_held && now_ns >= watch.ready_ns && (watch.fired == 0 || can_repeat) {
            let name = Name { occurrence: first.occurrence + watch.fired, ..first };
            watch.fired += 1;
            watch.ready_ns = effect_ns.saturating_add(cooldown_ns.unwrap_or(0));
            self.occurrences.insert(name, occurrence_of(&entry, name));
            let start = Start { at_ns: now_ns.saturating_add(*delay_ns), not_before_ns: now_ns };
            self.plan_occurrence(name, &start, None);
            if cooldown_ns.is_none() {
                return;
            }
        }
        self.plan_evaluation(first, now_ns);
    }

    /// Plans the next evaluation after `now_ns`, unless the fault phase is over by then.
    pub(super) fn plan_evaluation(&mut self, first: Name, now_ns: u64) {
        let Some(condition) = self.entries[&first].when.condition() else { return };
        let interval_ns = condition.interval_ns();
        let phase_ns = match condition {
            // Alerts count as continuous, and must fire when the report says so.
            Condition::Alert(_) => interval_ns,
            Condition::Metric(_) => Periodic::Metrics.phase_ns(self.terms.seed, interval_ns),
        };
        let next_ns =
            phase_ns + (now_ns + 1).saturating_sub(phase_ns).next_multiple_of(interval_ns);
        if next_ns < self.terms.heal_ns {
            self.agenda.push(next_ns, Step::Evaluate, first);
        }
    }

    /// Whether the entry scales a service that has no room left in that direction.
    fn is_at_its_limit(&self, first: Name, world: &dyn World) -> bool {
        let fault = &self.entries[&first].fault;
        ActionKind::of(&fault.kind) == Some(ActionKind::Scale)
            && crate::action::scale::replicas(
                &fault.settings,
                world,
                self.terms.platform.as_deref(),
            )
            .is_empty()
    }
}
