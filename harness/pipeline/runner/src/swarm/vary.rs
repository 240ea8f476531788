//! Draws the settings of `[client]`, `[workload]`, `[network]` and `[disk]`, for `vary` of a swarm.
//!
//! A run changes about a quarter of the settings, each with a stream of its own. The values are
//! unusual, but let a correct design serve its clients: a timeout below the time of a response
//! would test nothing. A test fails if the format of scenarios has a setting that is not drawn.

use std::collections::BTreeSet;

use wrack_history::FaultKind;
use wrack_history::catalogue::{DesignInfo, WorkloadInfo};
use wrack_history::duration::{MICROSECOND, MILLISECOND as MS, SECOND};
use wrack_history::limit::{Circumstances, late_copies, of_clients, of_workload};
use wrack_history::setting::Delay;
use wrack_nemesis::swarm::stream;
use wrack_scenario::{KeyDistribution, Pace, RetryKey, Scenario, settings_to_draw};
use wrack_sim::Stream;

use crate::catalogue::DesignEntry;

/// The probability that a run changes a setting, in millionths.
const CHANGED: u32 = 250_000;
/// The probability that a varied run omits its final reads.
const WITHOUT_FINAL_READS: u32 = 15 * PERCENT;
const PERCENT: u32 = 10_000;

/// Settings that leave more operations without an answer. Transfers keep theirs: many with an
/// unknown outcome take seconds to judge, because each of them changes two accounts.
const NOT_FOR_BANKS: [&str; 6] = ["timeout", "attempts", "budget", "key", "clients", "rate"];

/// The name of a setting, and how a run changes it.
type Draw = (&'static str, fn(&mut Scenario, &mut Stream));

const CLIENT: &[Draw] = &[
    ("timeout", |to, s| {
        to.client.timeout_ns = one_of(s, [100 * MS, 250 * MS, SECOND]);
        to.hedge_after_ns = to.hedge_after_ns.filter(|ns| *ns < to.client.timeout_ns);
    }),
    ("patient", |to, s| to.patience.clients = one_of(s, [0, 1, 3])),
    ("patience", |to, s| to.patience.timeout_ns = one_of(s, [300 * MS, 1_500 * MS])),
    ("attempts", |to, s| to.client.attempts_max = one_of(s, [1, 2, 8])),
    ("backoff", |to, s| {
        to.client.backoff_ns = one_of(s, [MS, 10 * MS, 200 * MS]).min(to.client.backoff_max_ns);
    }),
    ("backoff_max", |to, s| to.client.backoff_max_ns = to.client.backoff_ns * one_of(s, [1, 4])),
    ("jitter", |to, s| to.client.jitter_per_million = one_of(s, [0, 100]) * PERCENT),
    ("budget", |to, s| to.client.budget_per_million = Some(one_of(s, [10, 50]) * PERCENT)),
    ("late_after", |to, s| {
        to.client.late_duplicate_after_ns = one_of(s, [5 * MS, 300 * MS, 5 * SECOND])
    }),
];

const LATE_DUPLICATES: Draw = ("late_duplicates", |to, s| {
    to.client.late_duplicate_per_million = one_of(s, [5, 30]) * PERCENT
});

/// A design cannot recognise the retries of such clients, so they make none.
const KEY: Draw = ("key", |to, s| {
    (to.client.key, to.client.attempts_max) = (one_of(s, [RetryKey::None, RetryKey::Colliding]), 1);
});

const WORKLOAD: &[Draw] = &[
    ("clients", |to, s| {
        // A fault of the file may name a client.
        let least = if to.faults.is_empty() { 1 } else { to.workload.clients };
        to.workload.clients = one_of(s, [1, 2, 12, 30]).max(least);
    }),
    ("keys", |to, s| to.workload.keys = one_of(s, [1, 2, 30])),
    ("pace", |to, _| {
        to.workload.pace = if to.workload.pace == Pace::Open { Pace::Closed } else { Pace::Open };
    }),
    ("operations", |to, s| to.workload.operations_max = Some(one_of(s, [150, 400]))),
    // Without final reads, most runs are inconclusive.
    ("final_reads", |to, s| to.final_reads &= !s.chance(WITHOUT_FINAL_READS)),
    ("rate", |to, s| {
        let thirds = to.workload.rate_per_kilosecond.saturating_mul(one_of(s, [1, 9]));
        to.workload.rate_per_kilosecond = thirds.div_ceil(3);
    }),
    ("distribution", |to, s| {
        to.load_shape.hot_per_million = None;
        to.workload.distribution =
            KeyDistribution::Zipf { exponent_milli: one_of(s, [800, 2_000]) };
    }),
    ("mix", |to, s| {
        let called = to.workload.mix.iter_mut().filter(|(_, weight)| *weight > 0);
        called.for_each(|(_, weight)| *weight = one_of(s, [1, 3, 9]));
    }),
];

const ENVIRONMENT: &[Draw] = &[
    ("peer_latency", |to, s| to.environment.peer_latency = delay(s)),
    ("client_latency", |to, s| to.environment.client_latency = delay(s)),
    ("sync_latency", |to, s| to.environment.sync_latency = delay(s)),
];

pub(super) fn one_of<T: Clone, const N: usize>(stream: &mut Stream, values: [T; N]) -> T {
    values[stream.below(N as u64) as usize].clone()
}

fn delay(stream: &mut Stream) -> Delay {
    let delays = [
        Delay::constant(50 * MICROSECOND),
        Delay::constant(10 * MS),
        Delay::uniform(0, 25 * MS),
        Delay::Exponential { min_ns: MS, mean_ns: 8 * MS },
        Delay::LogNormal { median_ns: 5 * MS, sigma_milli: 1_200 },
    ];
    one_of(stream, delays)
}

/// Changes some settings of the scenario, within the limits that the design declares.
pub(super) fn vary(scenario: &mut Scenario, entry: &DesignEntry, seed: u64) {
    let design = entry.info;
    let is_generated = scenario.operations.is_none();
    let mut limits = design.tolerates.iter().filter_map(|one| one.limit()).flatten();
    // A design that is silent about keys or duplicates may rely on ordinary clients.
    let knows_keys = limits.any(|part| matches!(part.key, Some(("key", _))));
    let knows_duplicates =
        design.tolerates.iter().any(|one| one.fault == FaultKind::Duplicate.name());
    let draws = (CLIENT.iter().chain(ENVIRONMENT))
        .chain(WORKLOAD.iter().filter(|_| is_generated))
        .chain(knows_duplicates.then_some(&LATE_DUPLICATES))
        .chain(knows_keys.then_some(&KEY));
    // Designs draw differently, so that a few seeds of all designs cover many combinations.
    let seed = stream(seed, design.name, 0).word();
    let exceeded = exceeded_limits(scenario, design);
    let usual_clients = scenario.workload.clients;
    let workload = entry.own.workload(&scenario.workload.name).expect("the reader knows it").info;
    let is_drawn = |(name, _): &&Draw| workload.model != "bank" || !NOT_FOR_BANKS.contains(name);
    for (name, change) in draws.filter(is_drawn) {
        let Some(mut stream) = changed(seed, name) else { continue };
        let client = scenario.client.clone();
        change(scenario, &mut stream);
        // Of these settings, limits name only those of the clients.
        if !exceeded_limits(scenario, design).is_subset(&exceeded) {
            scenario.client = client;
        }
    }
    if let Some(hosts_max) = entry.engine.nodes_max.filter(|_| entry.is_service) {
        // The final reads have a client of their own.
        let room = hosts_max.saturating_sub(scenario.nodes.len() as u32 + 1);
        scenario.workload.clients = scenario.workload.clients.min(room.max(usual_clients));
    }
    if is_generated {
        vary_parameters(scenario, workload, seed);
    }
}

/// The stream for the new value of a setting, if the run changes it.
fn changed(seed: u64, name: &str) -> Option<Stream> {
    let mut stream = stream(seed, &format!("setting {name}"), 0);
    stream.chance(CHANGED).then_some(stream)
}

/// Draws the workload's own parameters. If the design has one of the same name, such as the stock
/// of an item, both get the same value.
fn vary_parameters(scenario: &mut Scenario, workload: &WorkloadInfo, seed: u64) {
    for info in workload.parameters {
        let settings = settings_to_draw(info).unwrap_or_default();
        let stream = changed(seed, info.name);
        let Some(setting) = stream.and_then(|mut stream| stream.pick(&settings)) else { continue };
        let before = scenario.workload.settings.0.insert(info.name.into(), setting.clone());
        let of_design = scenario.parameters.0.get_mut(info.name);
        if let Some(of_design) = of_design.filter(|one| Some(&**one) == before.as_ref()) {
            *of_design = setting.clone();
        }
    }
}

/// The number of limits of the design that the clients, settings and faults of a scenario exceed.
pub fn limits_exceeded(scenario: &Scenario, design: &DesignInfo) -> usize {
    exceeded_limits(scenario, design).len()
}

/// The positions of those limits among all limits of the design.
fn exceeded_limits(scenario: &Scenario, design: &DesignInfo) -> BTreeSet<usize> {
    let copies = late_copies(&scenario.client);
    let circumstances = Circumstances {
        design: &scenario.parameters,
        client: of_clients(&scenario.client),
        workload: of_workload(&scenario.workload.name),
        faults: scenario.faults.iter().map(|scheduled| &scheduled.fault).chain(&copies).collect(),
    };
    let limits = design.tolerates.iter().filter_map(|tolerance| tolerance.limit());
    let exceeded = limits.enumerate().filter(|(_, limit)| circumstances.are_beyond(limit));
    exceeded.map(|(position, _)| position).collect()
}

#[cfg(all(test, feature = "designs"))]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::Value;
    use wrack_history::Catalogue as Names;
    use wrack_scenario::{Remarks, Scenario, read, schema, search, write};

    use crate::Catalogue;
    use crate::swarm::draw;

    const SECTIONS: [&str; 4] = ["client", "workload", "network", "disk"];

    /// The lines that the file of a scenario has in these sections, each with the name of its key.
    fn lines(scenario: &Scenario, names: &Names) -> BTreeSet<(String, String)> {
        let text = write(scenario, names, &Remarks::default());
        let mut lines = BTreeSet::new();
        for section in SECTIONS {
            let Some((_, rest)) = text.split_once(&format!("\n[{section}]\n")) else { continue };
            for (key, value) in rest.lines().map_while(|line| line.split_once(" = ")) {
                lines.insert((format!("{section}.{key}"), value.to_owned()));
            }
        }
        lines
    }

    /// The keys of a section in the JSON Schema, in all of its alternatives.
    fn keys(schema: &Value) -> Vec<String> {
        let own =
            schema["properties"].as_object().into_iter().flat_map(|keys| keys.keys().cloned());
        let others =
            ["oneOf", "anyOf", "allOf"].into_iter().filter_map(|all| schema[all].as_array());
        own.chain(others.flatten().flat_map(keys)).collect()
    }

    #[test]
    fn a_draw_does_not_swap_one_exceeded_limit_for_another() {
        let catalogue = Catalogue::builtin();
        let names = catalogue.names();
        let design = names.design("crdt").unwrap();
        let mut scenario = read("one", &search(design, &names).unwrap(), &names).unwrap();
        scenario.vary_per_million = 0;
        let entry = catalogue.of(&scenario);
        let mut beyond = 0;
        for seed in 0..300 {
            let mut drawn = draw(&scenario, entry, seed).into_owned();
            drawn.client.attempts_max = 3;
            let before = super::exceeded_limits(&drawn, design);
            beyond += before.len();
            super::vary(&mut drawn, entry, seed);
            assert!(super::exceeded_limits(&drawn, design).is_subset(&before), "seed {seed}");
        }
        assert!(beyond > 0);
    }

    #[test]
    fn every_setting_of_the_format_is_drawn() {
        let catalogue = Catalogue::builtin();
        let names = catalogue.names();
        let mut drawn = BTreeSet::new();
        for (first, design) in (0..).step_by(12).zip(&names.designs) {
            let usual = read("search/one", &search(design, &names).unwrap(), &names).unwrap();
            assert!(usual.vary_per_million > 0);
            let entry = catalogue.of(&usual);
            let [never, always] = [0, 1_000_000]
                .map(|vary_per_million| Scenario { vary_per_million, ..usual.clone() });
            for seed in first..first + 12 {
                let [before, after] = [&never, &always].map(|one| draw(one, entry, seed));
                let changed = &lines(&after, &names) - &lines(&before, &names);
                drawn.extend(changed.into_iter().map(|(key, _)| key));
                if after.workload.name != usual.workload.name {
                    drawn.insert("workload.name".to_owned());
                }
                if seed < first + 2 {
                    let text = write(&after, &names, &Remarks::default());
                    read("a/draw", &text, &names).unwrap_or_else(|error| panic!("{error}"));
                }
            }
        }
        // Only running systems serve this workload.
        let queue = names.workloads.iter().find(|workload| workload.name == "queue").unwrap();
        drawn.extend(queue.parameters.iter().map(|one| format!("workload.{}", one.name)));
        // Searches are too short to retire keys.
        drawn.insert("workload.writes_per_key".into());
        // Searches keep the cheaper pace of one session for each client.
        drawn.insert("workload.sessions".into());
        drawn.insert("workload.arrivals".into());
        // To a design, a hedge is a retry after a short timeout, which searches do cover.
        drawn.insert("client.hedge".into());
        // What a disk promises is the user's assumption, and only running systems have it.
        drawn.insert("disk.model".into());
        let format = schema(&names);
        for section in SECTIONS {
            let keys = keys(&format["properties"][section]);
            assert!(!keys.is_empty(), "{section}");
            for key in keys {
                assert!(
                    drawn.contains(&format!("{section}.{key}")),
                    "{section}.{key} is not drawn"
                );
            }
        }
    }
}
