//! Writes a failure as an ordinary scenario.
//!
//! ```text
//! 0    5 s                      the failure ends                 the load ends
//! ├────┼────────┬───────┬────────┼────────────────────────────────┤
//!      │ onset  │     during     │ after
//!                       │  late  │
//! ```

use std::ops::Range;

use toml::{Table, Value};
use wrack_architecture::EndpointPromise;
use wrack_guarantees::Code;
use wrack_history::duration::{SECOND, format};
use wrack_reports::review::Failure;

use crate::keys::{self, Setting, table};
use crate::subject::{Subject, section};

const WARM_UP_NS: u64 = 5 * SECOND;
/// An experiment about data has at most this many requests in 1,000 seconds, apart from its additional writes.
const DATA_RATE_MAX: u64 = 100_000;
/// Each endpoint that changes something gets at least this many, or else ten times its own.
const WRITER_RATE: u64 = 3_000;
const HOT_WRITER_RATE: u64 = 10_000;
/// Requests must often meet on one key to break a promise.
const DATA_KEYS_MAX: u32 = 20;
const STOCK_MAX: i64 = 100;

/// When a failure begins and ends, and when the load ends.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    pub from_ns: u64,
    pub to_ns: u64,
    pub end_ns: u64,
}

impl Timing {
    pub fn new(failure_ns: u64, after_ns: u64) -> Self {
        let to_ns = WARM_UP_NS + failure_ns;
        Self { from_ns: WARM_UP_NS, to_ns, end_ns: to_ns + after_ns }
    }

    /// With a warm-up that is only long enough to fill the queues.
    pub fn quick(failure_ns: u64, after_ns: u64) -> Self {
        Self { from_ns: SECOND, to_ns: SECOND + failure_ns, end_ns: SECOND + failure_ns + after_ns }
    }

    /// The same, but long enough for a rollout to replace its first replicas.
    pub fn for_failure(self, subject: &Subject, failure: &Failure) -> Self {
        let Failure::Rollout { part } = failure else { return self };
        let Some(service) = subject.part(part).service() else { return self };
        let lifecycle = &service.lifecycle;
        let replaced_ns = service.ready_ns()
            + lifecycle.rollout.map_or(0, |rollout| rollout.min_ready_ns)
            + lifecycle.stop.map_or(0, |stop| stop.delay_ns)
            + WARM_UP_NS;
        Self::new(
            self.failure_ns().max(replaced_ns.next_multiple_of(SECOND)),
            self.end_ns - self.to_ns,
        )
    }

    pub fn failure_ns(self) -> u64 {
        self.to_ns - self.from_ns
    }

    pub fn whole(self) -> Range<u64> {
        self.from_ns..self.to_ns
    }

    /// The failure without its first third, in which the system may still be reacting.
    pub fn during(self) -> Range<u64> {
        self.from_ns + self.failure_ns() / 3..self.to_ns
    }

    /// Its last third.
    pub fn late(self) -> Range<u64> {
        self.to_ns - self.failure_ns() / 3..self.to_ns
    }

    /// The system should have recovered within this time after the failure.
    pub fn grace_ns(self) -> u64 {
        (self.end_ns - self.to_ns) / 2
    }
}

/// What turns the scenario without faults into an experiment.
pub fn settings(subject: &Subject, failure: &Failure, timing: Timing) -> Vec<Setting> {
    let mut settings = vec![
        Setting::new("phases.faults", format(timing.to_ns)),
        Setting::new("phases.quiet", format(timing.end_ns - timing.to_ns)),
        Setting::new("phases.beyond_model", true),
    ];
    if let Some(mut fault) = fault(subject, failure, timing) {
        // A small stock is sold out within the warm-up.
        let is_immediate = match failure {
            Failure::Split { part } => subject.part(part).roles().is_empty(),
            failure => *failure == Failure::HotKey,
        };
        let from_ns = if is_immediate { 0 } else { timing.from_ns };
        fault.insert("at".into(), format(from_ns).into());
        fault.insert("for".into(), format(timing.to_ns - from_ns).into());
        settings.push(Setting::new("fault", vec![fault]));
    }
    if failure.is_about_data() {
        settings.extend(load_for_data(subject, failure));
    }
    settings.extend(match failure {
        Failure::LostReplies { users_resubmit: true, .. } => {
            Some(Setting::new("client.attempts", subject.scenario.client.attempts_max.max(3)))
        }
        Failure::ManualFailover { part } => {
            let replica = &subject.architecture().nodes_of(subject.part(part))[1];
            let keys = [("kind", "fail-over".into()), ("to", replica.as_str().into())];
            Some(with_action(subject, table(keys), timing.during().start))
        }
        Failure::Rollout { part } => {
            let keys = [("kind", "rolling-restart".into()), ("target", part.as_str().into())];
            Some(with_action(subject, table(keys), timing.from_ns))
        }
        Failure::Poison { part, endpoint } => {
            let owner = keys::of_endpoint(&subject.keys, part, endpoint);
            Some(Setting::at(&owner, "poison_at", format(timing.from_ns)))
        }
        _ => None,
    });
    settings
}

/// Adds an action to those of the system. It need not be complete when the run ends.
pub fn with_action(subject: &Subject, mut action: Table, at_ns: u64) -> Setting {
    action.insert("at".into(), format(at_ns).into());
    action.insert("optional".into(), true.into());
    let own = subject.keys.get("action").and_then(Value::as_array).into_iter().flatten();
    Setting::new("action", Vec::from_iter(own.cloned().chain([action.into()])))
}

/// The keys of a failure's `[[fault]]`, without its time.
fn fault(subject: &Subject, failure: &Failure, timing: Timing) -> Option<Table> {
    let node = |part: &str, position: usize| {
        let part = subject.part(part);
        let first = part.store().map_or(part.nodes.start, |store| store.entries.start);
        Value::from(subject.architecture().nodes[usize::from(first) + position].as_str())
    };
    let leader = |name: &str| {
        let part = subject.part(name);
        let role = part.roles().first().map(|role| subject.architecture().role_name(part, role));
        role.map_or_else(|| node(name, 0), |role| table([("role", role.as_str().into())]).into())
    };
    let crash = |target: Value| {
        table([("kind", "crash".into()), ("target", target), ("kills", "host".into())])
    };
    let mut keys = match failure {
        Failure::None | Failure::Rollout { .. } | Failure::Poison { .. } => return None,
        Failure::Hang { .. } => toml::toml!(kind = "pause"),
        Failure::Errors { .. } => {
            table([("kind", "downstream-failure".into()), ("share", "100%".into())])
        }
        Failure::Slow { delay_ns, .. } => {
            table([("kind", "slow-worker".into()), ("delay", format(*delay_ns).into())])
        }
        // The scenario must still lose only one replica after the team has added more.
        Failure::ReplicaLost { part } if subject.part(part).nodes.len() == 1 => {
            crash(format!("{part}-1").into())
        }
        Failure::ReplicaLost { part } => {
            let has_primary =
                subject.part(part).store().is_some_and(|store| store.is_primary_replica());
            crash(node(part, has_primary.into()))
        }
        Failure::PrimaryLost { part } | Failure::ManualFailover { part } => crash(leader(part)),
        Failure::Split { part } => {
            let mut keys = toml::toml! { kind = "partition" shape = "isolate" messages = "peers" };
            keys.insert("target".into(), leader(part));
            keys
        }
        Failure::RegionLost { region } => {
            let nodes = &subject.scenario.regions.named(region)?.nodes;
            crash(Vec::from_iter(nodes.iter().map(|node| node.as_str())).into())
        }
        Failure::Surge { factor } => {
            table([("kind", "load-surge".into()), ("multiplier", (*factor).into())])
        }
        Failure::LostReplies { call, .. } => {
            let place = match call {
                Some([caller, callee]) => ("call", format!("{caller} -> {callee}").into()),
                None => ("target", toml::toml!(some = "clients").into()),
            };
            table([
                ("kind", "loss".into()),
                ("messages", "responses".into()),
                ("share", "30%".into()),
                place,
            ])
        }
        Failure::Crash { point, .. } => {
            let mut keys = toml::toml! { kind = "failpoint" chance = "30%" count = 10 };
            keys.insert("point".into(), point.as_str().into());
            keys
        }
        Failure::HolderPaused { part } => {
            let service = subject.part(part).service()?;
            let mut point = None;
            service.for_each_call(&mut |call| point = point.or(call.failpoint));
            let mut keys = toml::toml! { kind = "failpoint" action = "pause" };
            keys.insert("point".into(), point?.into());
            keys.insert("down".into(), format(timing.failure_ns()).into());
            keys
        }
        Failure::Skew { part, offset_ns } => {
            let offset = format!("-{}", format(*offset_ns));
            table([
                ("kind", "clock-step".into()),
                ("target", node(part, 0)),
                ("offset", offset.into()),
            ])
        }
        Failure::HotKey => toml::toml! { kind = "latency" delay = "0ms..10ms" },
    };
    if let Failure::Hang { part } | Failure::Errors { part } | Failure::Slow { part, .. } = failure
    {
        keys.insert("target".into(), part.as_str().into());
    }
    Some(keys)
}

/// Fewer reads and keys than the file has, and enough writes.
fn load_for_data(subject: &Subject, failure: &Failure) -> Vec<Setting> {
    let is_hot = *failure == Failure::HotKey;
    let least = if is_hot { HOT_WRITER_RATE } else { WRITER_RATE };
    let own_rate = subject.rate_per_kilosecond();
    let mut settings = Vec::new();
    let mut total = 0;
    for (name, own) in subject.endpoint_rates() {
        let mut rate = (own * own_rate.min(DATA_RATE_MAX) / own_rate).max(1);
        if subject.architecture().endpoint(name).is_some_and(|endpoint| !endpoint.only_reads()) {
            rate = rate.max(least.min(10 * own));
        }
        total += rate;
        let path = keys::below(&[], ["workload", "mix", name]);
        settings.push(Setting { path, value: (rate as i64).into() });
    }
    let keys = if is_hot { 1 } else { subject.scenario.workload.keys.min(DATA_KEYS_MAX) };
    settings.extend([rate(total), Setting::new("workload.keys", keys)]);
    if subject.has(&keys::below(&[], ["workload", "distribution"])) {
        settings.push(Setting::new("workload.distribution", "uniform"));
    }
    settings.extend(small_stocks(subject));
    settings
}

/// Only a stock that runs out can be oversold.
fn small_stocks(subject: &Subject) -> impl Iterator<Item = Setting> {
    let architecture = subject.architecture();
    let promises = architecture.endpoints.iter().flat_map(|endpoint| &endpoint.promises);
    let stocks = promises.filter(|promise| {
        promise.code == Code::Over && promise.settings.integer(EndpointPromise::LIMIT).is_none()
    });
    stocks.filter(|stock| architecture.table(stock.data).initial > STOCK_MAX).map(|stock| {
        let name = architecture.table(stock.data).name.as_deref();
        let store = section(architecture.part(stock.data.part));
        let owner = keys::below(&store, name.into_iter().flat_map(|name| ["table", name]));
        Setting::at(&owner, "initial", STOCK_MAX)
    })
}

pub fn rate(per_kilosecond: u64) -> Setting {
    Setting::new("workload.rate", format!("{}/s", per_kilosecond as f64 / 1e3))
}
