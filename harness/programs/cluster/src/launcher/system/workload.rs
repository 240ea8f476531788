//! Describes the workload of a scenario to the clients of a running system.

use wrack_guarantees::Code;
use wrack_history::{SmolStr, Value};
use wrack_runner::RunRequest;
use wrack_runner::clients::keys;
use wrack_scenario::System;
use wrack_scenario::system::watch::MODELS_WITH_VALUES;
use wrack_sim::chance::{Purpose, Stream};
use wrack_sim::client::Argument;
use wrack_sim::workloads::{Question, transactions};

use crate::{Padding, Workload};

/// The unique numbers of the smoke test begin here. No run has this many operations, and the values that workloads derive
/// from them still fit into 32 bits.
const UNIQUE: i64 = 100_000_000;
/// The number of transactions from which the smoke test takes the longest one, so that it contains a change.
const DRAWS: i64 = 16;

pub(super) fn from_request(request: &RunRequest<'_>, system: &System) -> Workload {
    if system.has_only_tests() {
        return Workload {
            keys: vec![SmolStr::default()],
            timeout_ns: request.scenario.client.timeout_ns,
            ..Workload::default()
        };
    }
    let (scenario, entry) = (request.scenario, request.workload());
    let settings = &scenario.workload.settings;
    // The smoke test shows that the objects of the last generation work.
    let last = keys::generations(scenario).count() - 1;
    let in_last = |txn: Value| match transactions::is_model(entry.info.model) {
        true => transactions::moved(&txn, settings, |_| last),
        false => txn,
    };
    let (function, argument) = (entry.last_read)(settings);
    // A `generate` shows no data.
    let read = (system.has(function) && function != "generate")
        .then(|| (SmolStr::from(function), in_last(argument)));
    let draw = |function: &str, unique: i64| {
        let mut stream = Stream::new(0, Purpose::Workload, unique as u64, 0);
        in_last(value((entry.argument)(&Question { function, unique, settings }, &mut stream)))
    };
    let mut changes: Vec<(SmolStr, Value)> = Vec::new();
    let used = scenario.workload.mix.iter().filter(|(_, weight)| *weight > 0);
    let used = used.filter(|(function, _)| !system.client.is_own(function));
    for (function, _) in used.filter(|(function, _)| {
        !matches!(function.as_str(), "delete" | "poll" | "read" | "receive")
    }) {
        let unique = UNIQUE + DRAWS * changes.len() as i64;
        let drawn = (unique..unique + DRAWS).map(|unique| draw(function, unique));
        let argument = drawn
            .max_by_key(|value| value.as_list().map_or(0, <[_]>::len))
            .expect("there are draws");
        let written = changes
            .iter()
            .find(|(function, _)| function == "write")
            .map(|(_, value)| value.clone());
        let arguments = match (function.as_str(), written) {
            ("cas", Some(written)) => {
                [written, (UNIQUE - 1).into()].map(|old| Value::pair(old, argument.clone())).into()
            }
            ("cas", None) => Vec::new(),
            _ => vec![argument],
        };
        changes.extend(arguments.into_iter().map(|argument| (function.clone(), argument)));
    }
    let is_number = |value: &Value| matches!(value, Value::Nil | Value::Integer(_));
    let has_numbers = |value: &Value| {
        value.as_pair().map_or(is_number(value), |(old, new)| is_number(old) && is_number(new))
    };
    let bounds =
        scenario.guarantees.iter().filter_map(|promise| promise.settings.duration("bound"));
    let named = scenario.guarantees.iter().map(|promise| &promise.code);
    let mut codes = system.promises.iter().flatten().chain(named);
    let converges_within_ns = super::settling::convergence_ns(request);
    Workload {
        model: entry.info.model.into(),
        settings: settings.clone(),
        keys: keys::all(request),
        initial: (entry.initial)(settings),
        read,
        parts: keys::final_reads(request, 0)
            .iter()
            .map(|read| (read.key, value(read.argument)))
            .collect(),
        changes,
        deletes: system.client.deletes_in(entry.info.name),
        is_watched: system.client.watched().is_some_and(|(_, name)| name == entry.info.name),
        padding: (system.client.largest_value)
            .filter(|_| MODELS_WITH_VALUES.contains(&entry.info.model))
            .map(|largest| Padding {
                largest,
                seed: request.seed,
                is_of_sets: entry.info.model == "set",
            }),
        judges_values: codes.any(|code| {
            !matches!(Code::of(code), Code::Assert | Code::Exit | Code::Live | Code::Watch)
        }),
        has_texts: scenario
            .operations
            .iter()
            .flatten()
            .filter(|one| !system.client.is_own(&one.function))
            .any(|one| one.function != "txn" && !has_numbers(&one.argument)),
        timeout_ns: scenario.client.timeout_ns,
        staleness_ns: bounds.max().unwrap_or(0),
        settles_within_ns: super::settling::bound_ns(request),
        converges_within_ns,
        has_replicas_in_clients: super::settling::is_eventually_consistent(request)
            && system.client.is_program(),
    }
}

fn value(argument: Argument) -> Value {
    let (Argument::Value(value) | Argument::FromSeen(value)) = argument;
    value
}
