//! The settings of a played system: their values at a time, and the values that a slider offers.

use std::collections::BTreeSet;

use toml::{Table, Value};
use wrack_architecture::PartKind;
use wrack_history::action::{ActionKind, RATE, VARIANT};
use wrack_history::catalogue::{DesignInfo, ParameterInfo, ParameterKind};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::setting::Delay;
use wrack_history::sort::OrderBy;
use wrack_history::{Run, Setting, Settings, SmolStr};
use wrack_plain_text::fault::action_setting;
use wrack_scenario::{Scenario, settable_client_keys, settable_parameters};

/// A slider reaches from a twentieth of a setting's first value to twenty times that value.
const FACTOR_MAX: u64 = 20;
const RATE_PERCENTS: [u64; 11] = [10, 25, 50, 75, 100, 150, 200, 300, 500, 1_000, 2_000];
const DELAY_PERCENTS: [u64; 7] = [10, 20, 50, 100, 200, 500, 1_000];
const SHARE_PERCENTS: [u32; 7] = [0, 1, 5, 10, 20, 50, 100];
const INTEGERS: [i64; 9] = [0, 1, 2, 3, 4, 5, 6, 10, 20];

/// A setting that an action can change, with the values that a player can choose.
pub(crate) struct Dial {
    /// Its key in an action: `client.attempts`.
    pub key: String,
    pub doc: &'static str,
    pub stops: Vec<Setting>,
    /// Present if it belongs to a service of an architecture. A rolling restart then deploys the change.
    pub call: Option<CallSetting>,
}

/// A setting of the calls that a service makes to another part.
pub(crate) struct CallSetting {
    pub service: SmolStr,
    pub callee: SmolStr,
    pub name: &'static str,
}

impl Dial {
    /// The stop that the page shows with this text.
    pub fn stop(&self, label: &str) -> Option<&Setting> {
        self.stops.iter().find(|stop| action_setting(&self.key, stop) == label)
    }

    /// A stop as a scenario file has it.
    pub fn toml(&self, stop: &Setting) -> Value {
        match stop {
            Setting::Integer(integer) if self.key != RATE => Value::Integer(*integer),
            Setting::Flag(flag) => Value::Boolean(*flag),
            other => Value::String(action_setting(&self.key, other)),
        }
    }
}

/// The settings at the start of a run, by their keys in an action. The scenario has one variant.
pub(crate) fn initial(scenario: &Scenario) -> Settings {
    let variant = &scenario.variants[0];
    let mut all = Settings::default()
        .with(VARIANT, Setting::Choice(variant.variant.clone()))
        .with(RATE, Setting::Integer(scenario.workload.rate_per_kilosecond.cast_signed()));
    let client = scenario.settable_client_settings();
    for (section, settings) in
        [("client", &client), ("design", &scenario.parameters), ("design", &variant.parameters)]
    {
        all.0.extend(
            settings
                .0
                .iter()
                .map(|(name, value)| (format!("{section}.{name}").into(), value.clone())),
        );
    }
    all
}

/// The settings at this time, of one node or else with the changes to any node.
pub(crate) fn at(scenario: &Scenario, run: &Run, node: Option<&str>, ns: u64) -> Settings {
    let mut all = initial(scenario);
    let is_set = |kind: &str| ActionKind::of(kind) == Some(ActionKind::Set);
    let mut changes = Vec::from_iter(run.faults.iter().filter(|action| {
        is_set(&action.kind) && action.injected_ns.is_some_and(|at_ns| at_ns <= ns)
    }));
    changes.order_by(|action| action.injected_ns);
    for action in changes {
        let has_node =
            node.is_none_or(|node| action.nodes.iter().any(|restarted| restarted == node));
        let applies = |key: &str| has_node || !(key.starts_with("design.") || key == VARIANT);
        let own = action
            .settings
            .0
            .iter()
            .filter(|(key, _)| (key.contains('.') || *key == VARIANT) && applies(key));
        all.0.extend(own.map(|(key, value)| (key.clone(), value.clone())));
    }
    all
}

/// The dotted keys and the values that an architecture's file has for the part of this node.
pub(crate) fn of_part(scenario: &Scenario, node: &str) -> Vec<(String, String)> {
    let Some(architecture) = &scenario.architecture else { return Vec::new() };
    let mut parts = architecture.parts.iter();
    let part = parts.find(|part| architecture.nodes_of(part).iter().any(|name| name == node));
    let sections: Table = architecture.source.parse().unwrap_or_default();
    let mut rows = Vec::new();
    for (kind, section) in &sections {
        if let Some((name, keys)) =
            part.and_then(|part| Some((&part.name, section.get(part.name.as_str())?)))
        {
            flatten(format!("{kind}.{name}"), keys, &mut rows);
        }
    }
    rows
}

fn flatten(key: String, value: &Value, rows: &mut Vec<(String, String)>) {
    match value {
        Value::Table(table) => {
            table.iter().for_each(|(name, value)| flatten(format!("{key}.{name}"), value, rows));
        }
        // A store's variant can name its bug.
        _ if key.ends_with(".variant") => {}
        Value::String(text) => rows.push((key, text.clone())),
        other => rows.push((key, other.to_string())),
    }
}

/// The dials of the clients, and of the design or the services.
pub(crate) fn of_operators(scenario: &Scenario, design: &DesignInfo) -> Vec<Dial> {
    let initial = initial(scenario);
    let of_clients = settable_client_keys().map(|info| ("client", info));
    let all = of_clients.chain(settable_parameters(design).map(|info| ("design", info)));
    let dials = all.map(|(section, info)| {
        let key = format!("{section}.{}", info.name);
        Dial { stops: stops(info, initial.0.get(key.as_str())), doc: info.doc, key, call: None }
    });
    dials.filter(|dial| dial.stops.len() > 1).chain(of_calls(scenario)).collect()
}

/// The timeout, the attempts and the limit of each call between the parts of an architecture.
fn of_calls(scenario: &Scenario) -> Vec<Dial> {
    let Some(architecture) = &scenario.architecture else { return Vec::new() };
    let integers = |values: &[i64]| Vec::from_iter(values.iter().copied().map(Setting::Integer));
    let settings = [
        (
            "timeout",
            "How long an attempt waits for its answer.",
            with(durations(0), None, Setting::Duration),
        ),
        ("attempts", "How often a call is tried.", integers(&[1, 2, 3, 5])),
        (
            "limit",
            "How many calls a replica can have in flight.",
            integers(&[1, 2, 5, 10, 20, 50, 100]),
        ),
    ];
    let mut dials = Vec::new();
    for part in &architecture.parts {
        let PartKind::Service(service) = &part.kind else { continue };
        let callees = service.links.iter().map(|link| &architecture.part(link.to[0]).name);
        for callee in BTreeSet::from_iter(callees.filter(|callee| **callee != part.name)) {
            dials.extend(settings.iter().map(|(name, doc, stops)| Dial {
                key: format!("service.{}.to.{callee}.{name}", part.name),
                doc,
                stops: stops.clone(),
                call: Some(CallSetting {
                    service: part.name.clone(),
                    callee: callee.clone(),
                    name,
                }),
            }));
        }
    }
    dials
}

/// The dials that only a sandbox has: the request rate, and the variant.
pub(crate) fn of_sandbox(scenario: &Scenario, design: &DesignInfo) -> Vec<Dial> {
    let rates = RATE_PERCENTS.map(|percent| {
        (scenario.workload.rate_per_kilosecond.saturating_mul(percent) / 100).max(1)
    });
    let mut rates = Vec::from_iter(rates.map(|rate| Setting::Integer(rate.cast_signed())));
    rates.dedup();
    let rate = Dial {
        key: RATE.into(),
        doc: "The requests per second of all clients together.",
        stops: rates,
        call: None,
    };
    let variants = design.variants.iter().map(|variant| Setting::Choice(variant.name.into()));
    let variant = Dial {
        key: VARIANT.into(),
        doc: "Restarts the nodes with another variant of the design.",
        stops: variants.collect(),
        call: None,
    };
    let rate = scenario.can_set_rate().then_some(rate);
    rate.into_iter().chain([variant]).filter(|dial| dial.stops.len() > 1).collect()
}

fn stops(info: &ParameterInfo, initial: Option<&Setting>) -> Vec<Setting> {
    match (info.kind, initial) {
        (ParameterKind::Duration, Some(Setting::Duration(ns))) => {
            with(durations(*ns), Some(*ns), Setting::Duration)
        }
        (ParameterKind::Duration, None) => with(durations(0), None, Setting::Duration),
        (ParameterKind::Delay, Some(Setting::Delay(Delay::Uniform { min_ns, max_ns }))) => {
            let scaled = |percent: u64| {
                Delay::uniform(
                    min_ns.saturating_mul(percent) / 100,
                    max_ns.saturating_mul(percent) / 100,
                )
            };
            let mut all =
                Vec::from_iter(DELAY_PERCENTS.map(|percent| Setting::Delay(scaled(percent))));
            all.dedup();
            all
        }
        (ParameterKind::PerMillion, _) => {
            let initial =
                if let Some(Setting::PerMillion(share)) = initial { Some(*share) } else { None };
            with(
                SHARE_PERCENTS.map(|percent| percent * 10_000).into(),
                initial,
                Setting::PerMillion,
            )
        }
        (ParameterKind::Integer { min, max }, Some(Setting::Integer(initial))) => {
            let allowed = INTEGERS.into_iter().filter(|value| (min..=max).contains(value));
            with(allowed.collect(), Some(*initial), Setting::Integer)
        }
        (ParameterKind::Flag, _) => vec![Setting::Flag(false), Setting::Flag(true)],
        (ParameterKind::Choice(names), _) => {
            names.iter().map(|name| Setting::Choice((*name).into())).collect()
        }
        _ => Vec::new(),
    }
}

/// 1, 2 and 5 times the powers of ten around a duration, or around half a second if it is zero.
fn durations(ns: u64) -> Vec<u64> {
    let middle_ns = if ns == 0 { SECOND / 2 } else { ns };
    let round =
        (0..7).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power) * MILLISECOND));
    round
        .filter(|stop_ns| {
            (middle_ns / FACTOR_MAX..=middle_ns.saturating_mul(FACTOR_MAX)).contains(stop_ns)
        })
        .collect()
}

/// These values and the initial one, in ascending order.
fn with<T: Ord>(mut values: Vec<T>, initial: Option<T>, setting: fn(T) -> Setting) -> Vec<Setting> {
    values.extend(initial);
    values.sort();
    values.dedup();
    values.into_iter().map(setting).collect()
}
