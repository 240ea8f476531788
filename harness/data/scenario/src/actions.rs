//! What the actions of a scenario change, for the parts of Wrack that plan a run or wait for it.

use wrack_history::action::{ActionKind, RATE, changes_in, is_action};
use wrack_history::catalogue::{DesignInfo, ParameterInfo};
use wrack_history::load::Pace;
use wrack_history::setting::Delay;
use wrack_history::{ScheduledFault, Setting, Settings};

use crate::Scenario;
use crate::sections::action::settings::{OF_CLIENTS, is_settable};

/// Why an action cannot set the request rate of such a load, if it cannot.
pub(crate) fn fixed_rate(
    has_operations: bool,
    has_rate_changes: bool,
    pace: Pace,
) -> Option<&'static str> {
    if has_operations {
        return Some("the scenario lists its operations");
    }
    if has_rate_changes {
        return Some("the rate already has steps or ramps: add another one to `workload.rate`");
    }
    (pace == Pace::Closed).then_some("clients with a closed pace wait for each response")
}

impl Scenario {
    /// Its actions. `faults` contains them, too.
    pub fn actions(&self) -> impl Iterator<Item = &ScheduledFault> {
        self.faults.iter().filter(|entry| is_action(&entry.fault.kind))
    }

    /// What each `set` action changes in a section, such as `client`.
    pub fn changes(&self, section: &str) -> impl Iterator<Item = Settings> {
        let is_set =
            |entry: &&ScheduledFault| ActionKind::of(&entry.fault.kind) == Some(ActionKind::Set);
        self.faults
            .iter()
            .filter(is_set)
            .map(move |entry| changes_in(section, &entry.fault.settings))
    }

    /// The highest request rate that an action sets, per 1,000 seconds.
    pub fn highest_set_rate(&self) -> Option<u64> {
        self.actions()
            .filter_map(|entry| entry.fault.settings.integer(RATE))
            .max()
            .map(i64::unsigned_abs)
    }

    /// Whether an action can set its request rate.
    pub fn can_set_rate(&self) -> bool {
        let has_rate_changes = !self.load_shape.rate_changes.is_empty();
        fixed_rate(self.operations.is_some(), has_rate_changes, self.workload.pace).is_none()
    }

    /// Whether its clients send requests for as long as its phases last, so that longer phases make a longer run.
    pub fn has_endless_load(&self) -> bool {
        self.operations.is_none() && self.workload.operations_max.is_none()
    }

    /// The values at the start of a run of the client settings that an action can set.
    pub fn settable_client_settings(&self) -> Settings {
        let mut settings = crate::writer::client_settings(&self.client);
        settings.0.retain(|name, _| OF_CLIENTS.iter().any(|info| info.name == name));
        settings
    }

    /// These parameters of the design, with the longest value that any action gives to each timer.
    pub fn with_longest_timers(&self, mut parameters: Settings) -> Settings {
        let length_ns = |setting: &Setting| match setting {
            Setting::Duration(ns) | Setting::Delay(Delay::Uniform { max_ns: ns, .. }) => Some(*ns),
            Setting::Delay(delay) => Some(crate::typical_ns(delay)),
            _ => None,
        };
        for (name, setting) in self.changes("design").flat_map(|changes| changes.0) {
            if length_ns(&setting) > parameters.0.get(&name).and_then(length_ns) {
                parameters.0.insert(name, setting);
            }
        }
        parameters
    }
}

/// The keys of `[client]` that an action can set.
pub fn settable_client_keys() -> impl Iterator<Item = &'static ParameterInfo> {
    OF_CLIENTS.iter()
}

/// The parameters of a design that an action can set.
pub fn settable_parameters(design: &DesignInfo) -> impl Iterator<Item = &'static ParameterInfo> {
    design.parameters.iter().filter(|info| is_settable(design, info))
}
