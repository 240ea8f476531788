//! Explains why a clock fault had no effect on a design or a tokio service.
//!
//! If its targets never use that clock, more load would change nothing, and the run has answered
//! the question. If they use it only at other times, the fault missed them, and the run proves
//! nothing about it. To tell the two cases apart, clock uses are counted for the whole run.
//!
//! An architecture only describes its parts. The real ones may well use a clock that their models
//! ignore, so such a fault is not tested there.

use wrack_history::event::EventKind;
use wrack_history::fault::ResolvedFault;
use wrack_history::{ScheduledFault, SmolStr};
use wrack_nemesis::profile::FaultProfile;
use wrack_plain_text::text;
use wrack_scenario::Scenario;
use wrack_sim::driver::Doubt;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::ClockUse;
use wrack_sim::{NodeId, World};

use crate::record::Record;
use crate::vacuity;

const NAMES_MAX: usize = 5;

/// The clock that a fault changes, if this module explains its lack of effect. The clock reads of
/// real programs cannot be counted, and another `min_effect` than the default is taken literally.
pub(crate) fn changed_clock(scenario: &Scenario, entry: &ScheduledFault) -> Option<ClockUse> {
    if scenario.system().is_some() || entry.min_effect != 1 {
        return None;
    }
    FaultProfile::of_kind(&entry.fault.kind).clock
}

/// Counts how often each node uses one clock after its first boot.
pub(crate) struct ClockCounter {
    clock: ClockUse,
    /// One handle for each node and client.
    handles: Vec<FaultHandle>,
}

impl ClockCounter {
    /// A counter for each clock that the faults of a scenario change.
    pub(crate) fn for_scenario(scenario: &Scenario) -> Vec<Self> {
        let is_changed = |clock: &ClockUse| {
            scenario.faults.iter().any(|entry| changed_clock(scenario, entry) == Some(*clock))
        };
        let clocks = [ClockUse::Wall, ClockUse::Any].into_iter().filter(is_changed);
        clocks.map(|clock| Self { clock, handles: Vec::new() }).collect()
    }

    pub fn start(&mut self, world: &mut dyn World) {
        for node in 0..world.names().len() {
            let handle = world.open_fault();
            world.watch_clock(handle, NodeId(node as u16), self.clock);
            self.handles.push(handle);
        }
    }

    /// Adds a note or a doubt for each fault on this clock that had no effect.
    pub fn explain(&self, scenario: &Scenario, record: &mut Record) {
        let members = record.names.iter().zip(&self.handles);
        let users = members.filter(|(_, handle)| record.recording.effects[**handle].count > 0);
        let users = Vec::from_iter(users.map(|(name, _)| name.clone()));
        let mut notes = Vec::new();
        for (entry, fault) in vacuity::with_entries(scenario, &record.faults) {
            if !is_unread(fault) || changed_clock(scenario, entry) != Some(self.clock) {
                continue;
            }
            if fault.nodes.iter().any(|node| users.contains(node)) {
                record.doubts.push(Doubt::Untested(self.missed(fault, &users)));
                continue;
            }
            if scenario.architecture.is_some() {
                record.doubts.push(Doubt::Untested(self.not_modelled(fault)));
                continue;
            }
            let note = EventKind::Note(self.harmless(fault, &users).into());
            if !notes.contains(&note) {
                notes.push(note);
            }
        }
        record.note(notes);
    }

    fn activity(&self) -> &'static str {
        match self.clock {
            ClockUse::Wall => "read the wall clock",
            ClockUse::Any => "read a clock or set a timer",
        }
    }

    fn missed(&self, fault: &ResolvedFault, users: &[SmolStr]) -> String {
        let readers =
            Vec::from_iter(fault.nodes.iter().filter(|node| users.contains(node)).cloned());
        format!(
            "{} tested nothing: {} {} only before or after it. Move the fault, or make it last longer",
            wrack_plain_text::fault::in_time(fault),
            list(&readers),
            self.activity(),
        )
    }

    fn not_modelled(&self, fault: &ResolvedFault) -> String {
        format!(
            "{} tested nothing: in Wrack's model, {} never {}. Remove the fault, or set `min_effect = 0`",
            wrack_plain_text::fault::in_time(fault),
            list(&fault.nodes),
            self.activity(),
        )
    }

    fn harmless(&self, fault: &ResolvedFault, users: &[SmolStr]) -> String {
        let others = if users.is_empty() {
            "nor did any other node".to_owned()
        } else {
            format!("but {} did", list(users))
        };
        let reach = match self.clock {
            ClockUse::Wall => "could not affect this run",
            ClockUse::Any => "could only affect timers set at startup",
        };
        format!(
            "the {} fault {reach}: {} never {} after startup, {others}",
            fault.kind,
            list(&fault.nodes),
            self.activity(),
        )
    }
}

/// Whether a clock fault changed a clock that nobody used while it lasted.
pub(crate) fn is_unread(fault: &ResolvedFault) -> bool {
    fault.effect == 0 && !fault.nodes.is_empty()
}

fn list(names: &[SmolStr]) -> String {
    text::list(&text::first_few(names.iter().map(ToString::to_string), NAMES_MAX))
}
