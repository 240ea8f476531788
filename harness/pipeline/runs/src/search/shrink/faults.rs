//! Fewer and simpler faults.

use wrack_explain::resolve;
use wrack_history::catalogue::defaults;
use wrack_history::{ScheduledFault, Setting};
use wrack_scenario::Scenario;

use super::{Shrinker, minimize};

impl Shrinker<'_> {
    pub(super) fn fewer_faults(&mut self) {
        let base = self.best.clone();
        let with = |part: &Vec<usize>| Scenario {
            faults: part.iter().map(|place| base.faults[*place].clone()).collect(),
            ..base.clone()
        };
        minimize(base.faults.len(), usize::MAX, |round| {
            self.first(round.iter().map(with).collect::<Vec<_>>())
        });
    }

    /// Replaces roles and random targets with names, and triggers with times.
    pub(super) fn named_targets(&mut self) {
        let resolved = resolve::faults(&self.best, &self.run);
        let all = Scenario { faults: resolved.clone(), ..self.best.clone() };
        if self.first([all]).is_none() {
            for fault in resolved {
                let candidate = self.with_fault(fault);
                self.first([candidate]);
            }
        }
    }

    /// Resets parameters to their defaults and ids to positions, and removes durations that reach
    /// the end of the phase.
    pub(super) fn simplify_faults(&mut self) {
        for place in 0..self.best.faults.len() {
            self.reset_settings(place);
            let mut candidate = self.best.clone();
            candidate.faults[place].lasts_ns = None;
            let heal_ns = self.run.phases.heal_ns;
            let healed = resolve::result_of(&self.best.faults[place], &self.run)
                .is_some_and(|fault| fault.healed_ns == Some(heal_ns));
            if healed && candidate.faults != self.best.faults {
                self.first([candidate]);
            }
        }
        let mut numbered = self.best.clone();
        for (place, fault) in (0..).zip(&mut numbered.faults) {
            (fault.id, fault.occurrence) = (place, 0);
        }
        self.first([numbered]);
    }

    /// `best` with this fault instead of the one with the same id and occurrence.
    fn with_fault(&self, fault: ScheduledFault) -> Scenario {
        let mut candidate = self.best.clone();
        let is_it = |other: &&mut ScheduledFault| {
            (other.id, other.occurrence) == (fault.id, fault.occurrence)
        };
        let place = candidate.faults.iter_mut().find(is_it);
        *place.expect("best contains the fault") = fault;
        candidate
    }

    /// Resets each parameter of a fault to its default, if the anomaly still appears.
    fn reset_settings(&mut self, place: usize) {
        let fault = &self.best.faults[place].fault;
        // Without its settings, a fault that a system describes would be another one.
        let Some(info) = self.catalogue.fault(&fault.kind) else { return };
        let usual = defaults(info.parameters);
        for (name, setting) in fault.settings.0.clone() {
            let default = usual.0.get(&name);
            if is_where(&setting) || default == Some(&setting) {
                continue;
            }
            let mut candidate = self.best.clone();
            let settings = &mut candidate.faults[place].fault.settings.0;
            match default {
                Some(default) => drop(settings.insert(name, default.clone())),
                None => drop(settings.remove(&name)),
            }
            self.first([candidate]);
        }
    }
}

/// Whether the setting is essential: the target or the type of a fault.
fn is_where(setting: &Setting) -> bool {
    matches!(setting, Setting::Target(_) | Setting::Groups(_) | Setting::Choice(_))
}
