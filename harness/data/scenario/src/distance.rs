//! How far apart the nodes of a scenario are, and the defaults of reference designs that follow from that.

use std::collections::BTreeSet;
use std::sync::Arc;

use wrack_architecture::PartKind;
use wrack_history::catalogue::DesignInfo;
use wrack_history::derived_timer::{DerivedTimer, TimerName, TimerReason};
use wrack_history::duration::MILLISECOND;
use wrack_history::setting::Delay;
use wrack_history::{Setting, Settings, SmolStr, Target};

use crate::scope::client_number;
use crate::target::includes;
use crate::{Route, Scenario, typical_ns};

/// Timeouts, by design and name, with the number of round trips that their defaults cover.
const TIMEOUTS: &[(&str, &str, u64)] = &[
    ("failover", "patience", 4),
    ("inventory", "hold", 2),
    ("outbox", "lease", 4),
    ("outbox", "redelivery", 2),
    ("outbox", "timeout", 2),
    ("raft", "election_timeout", 2),
    ("raft-tikv", "election_timeout", 2),
    ("retries", "timeout", 2),
    ("saga", "patience", 5),
    ("single-writer", "lease", 6),
    ("single-writer", "timeout", 2),
];
/// Sizes of batches whose sender waits for an answer. Their defaults are for round trips of up to [`NEAR_NS`].
const BATCHES: &[(&str, &str)] = &[("outbox", "batch"), ("outbox", "window")];
/// Timeouts of the outbox that must outlast the work on a whole batch: the timeout, the node that does the work, the
/// parameter with the number of events, and how many times the default covers that work.
const OUTBOX_WORK: &[(&str, &str, &str, u64)] = &[
    ("lease", "broker", "batch", 4),
    ("redelivery", "consumer", "window", 2),
    ("timeout", "broker", "batch", 2),
];
/// The outbox's heartbeat is at least this long, and covers this many service times of the consumer.
const HEARTBEAT_NS_MIN: u64 = 250 * MILLISECOND;
const HEARTBEAT_SERVICE_TIMES: u64 = 5;
const NEAR_NS: u64 = 50 * MILLISECOND;
/// A default grows by at most this factor, which keeps it within the bounds of its parameter.
const FACTOR_MAX: u64 = 1_000;

impl Scenario {
    /// The usual time of a call between the two most distant nodes, with one sync and without faults.
    pub fn round_trip_ns(&self) -> u64 {
        let usual_ns = |delay: &Delay| match *delay {
            Delay::Uniform { max_ns, .. } => max_ns,
            _ => typical_ns(delay).saturating_mul(2),
        };
        self.peer_ns(usual_ns)
            .saturating_mul(2)
            .saturating_add(usual_ns(&self.environment.sync_latency))
    }

    /// The latency of the slowest link between nodes, by this measure of a delay.
    pub fn peer_ns(&self, measure: fn(&Delay) -> u64) -> u64 {
        let routes = self.routes.iter().filter(|route| route.ends.iter().all(has_nodes));
        slowest_ns(&self.environment.peer_latency, routes, measure)
    }

    /// The same between a client and a node.
    pub fn client_ns(&self, measure: fn(&Delay) -> u64) -> u64 {
        let routes = self.routes.iter().filter(|route| route.ends.iter().any(has_clients));
        slowest_ns(&self.environment.client_latency, routes, measure)
    }

    /// The typical one-way latency that routes add between a node and each of these members.
    pub fn distances_ns(&self, node: &str, members: &[SmolStr]) -> Vec<u64> {
        let mut distances = vec![0_u64; members.len()];
        for route in &self.routes {
            let [one, other] = &route.ends;
            // A region can list thousands of clients, so its names go into a set.
            let mut listed = BTreeSet::new();
            let mut far_ends = Vec::new();
            for (near, far) in [(one, other), (other, one)] {
                if !includes(near, node) {
                    continue;
                }
                match far {
                    Target::Nodes(names) => listed.extend(names),
                    _ => far_ends.push(far),
                }
            }
            for (distance, member) in distances.iter_mut().zip(members) {
                if listed.contains(member) || far_ends.iter().any(|end| includes(end, member)) {
                    *distance = distance.saturating_add(typical_ns(&route.latency));
                }
            }
        }
        distances
    }

    /// The name of a timeout of the design that is too short for the links: less than half of what a default would cover.
    pub fn short_timeout(&self) -> Option<&'static str> {
        let mut own = TIMEOUTS.iter().filter(|(design, ..)| *design == self.design);
        let is_short =
            |name: &str| self.parameters.0.get(name).is_some_and(|one| self.factor(name, one) > 2);
        let short = own.find(|(_, name, _)| is_short(name)).map(|(_, name, _)| *name);
        short.or(self.lease_can_end_before_renewal().then_some("lease"))
    }

    /// The owner of `single-writer` gets its lease after a round trip, and asks again within two fifths of it. The answer
    /// must come before the guard begins.
    fn lease_can_end_before_renewal(&self) -> bool {
        let durations = ["lease", "guard"].map(|name| self.parameters.duration(name));
        let ("single-writer", [Some(lease_ns), Some(guard_ns)]) = (self.design.as_str(), durations)
        else {
            return false;
        };
        let spare_ns = (lease_ns / 5 * 3).saturating_sub(guard_ns.min(lease_ns / 2));
        spare_ns / 2 < self.round_trip_ns()
    }

    /// The defaults of the design on these links.
    pub(crate) fn stretched(&self, mut defaults: Settings) -> Settings {
        for (name, setting) in &mut defaults.0 {
            let factor = self.factor(name, setting);
            match setting {
                Setting::Duration(ns) => {
                    *ns = ns.saturating_mul(factor).max(self.work_ns(name).unwrap_or(0));
                }
                Setting::Delay(Delay::Uniform { min_ns, max_ns }) => {
                    (*min_ns, *max_ns) =
                        (min_ns.saturating_mul(factor), max_ns.saturating_mul(factor))
                }
                Setting::Integer(count) => *count *= factor.cast_signed(),
                _ => {}
            }
        }
        defaults
    }

    /// The time that this timeout must leave for the work of a node with a capacity.
    fn work_ns(&self, timeout: &str) -> Option<u64> {
        if self.design != "outbox" {
            return None;
        }
        let &(_, node, size, times) = OUTBOX_WORK.iter().find(|(name, ..)| *name == timeout)?;
        let capacity = self.capacity_of(node)?;
        let senders = if node == "broker" { self.parameters.integer("active")? } else { 1 };
        let events = (self.parameters.integer(size)? * senders).unsigned_abs();
        let turns = events.div_ceil(u64::from(capacity.workers));
        Some(typical_ns(&capacity.peer_service_time).saturating_mul(turns * times))
    }

    /// Adapts the parameters that the file does not set to its links.
    pub(crate) fn stretch_defaults(&mut self) {
        let usual = self.parameters.clone();
        self.replace_defaults(self.stretched(usual.clone()));
        // Timeouts also depend on the sizes of batches, which the first pass may have raised.
        self.replace_defaults(self.stretched(usual.clone()));
        self.replace_defaults(self.outbox_connections(&usual));
    }

    /// Adapts the parameters of each store of an architecture to the links between that store's own nodes.
    pub(crate) fn stretch_defaults_of_stores(&mut self) {
        let Some(mut architecture) = self.architecture.take().and_then(Arc::into_inner) else {
            return;
        };
        for part in &mut architecture.parts {
            let PartKind::Store(store) = &mut part.kind else { continue };
            let nodes = &architecture.nodes[part.nodes.start.into()..part.nodes.end.into()];
            let is_inside = |route: &&Route| {
                route.ends.iter().all(|end| nodes.iter().any(|node| includes(end, node)))
            };
            let prefix = format!("store.{}.", part.name);
            let defaults = self.defaults.iter().filter_map(|(path, text)| {
                Some((format!("design.{}", path.strip_prefix(&prefix)?), text.clone()))
            });
            let mut alone = Self {
                design: store.design.name.into(),
                parameters: store.settings.clone(),
                routes: self.routes.iter().filter(is_inside).cloned().collect(),
                defaults: defaults.collect(),
                operations: None,
                ..self.clone()
            };
            alone.stretch_defaults();
            store.round_trip_ns = alone.round_trip_ns();
            store.derived_timers = alone.derived_parameters(store.design, &alone.parameters);
            for timer in &mut store.derived_timers {
                let TimerName::Parameter(name) = &mut timer.name else { continue };
                *name = format!("{prefix}{name}").into();
                self.defaults.retain(|(path, _)| path != name);
            }
            store.settings = alone.parameters;
        }
        self.architecture = Some(Arc::new(architecture));
    }

    /// A timeout that covers the work of a busy node is too long to recover from a restart. Where Wrack has raised one, the
    /// nodes of the outbox notice a broken connection instead. A timeout that the file states keeps its meaning.
    fn outbox_connections(&self, usual: &Settings) -> Settings {
        let is_raised = |name: &str| {
            self.work_ns(name).is_some_and(|work_ns| {
                self.has_default(name, &Setting::Duration(work_ns))
                    && Some(work_ns) > usual.duration(name)
            })
        };
        let mut settings = Settings::default();
        if let Some(consumer) = self.capacity_of("consumer").filter(|_| is_raised("redelivery")) {
            let heartbeat_ns = HEARTBEAT_NS_MIN.max(self.round_trip_ns().saturating_mul(2)).max(
                typical_ns(&consumer.peer_service_time).saturating_mul(HEARTBEAT_SERVICE_TIMES),
            );
            settings = settings.with("heartbeat", Setting::Duration(heartbeat_ns));
        }
        if is_raised("lease")
            || (is_raised("timeout") && self.has_default("lease", &self.parameters.0["lease"]))
        {
            settings = settings.with("reconnect", Setting::Flag(true));
        }
        settings
    }

    /// Whether the file does not set this parameter, and Wrack has given it this value.
    fn has_default(&self, name: &str, value: &Setting) -> bool {
        let default =
            self.defaults.iter().find(|(path, _)| path.strip_prefix("design.") == Some(name));
        default.is_some_and(|(_, text)| *text == value.to_string())
    }

    /// The design's `parameters` whose values Wrack has derived for this run.
    pub fn derived_parameters(
        &self,
        design: &DesignInfo,
        parameters: &Settings,
    ) -> Vec<DerivedTimer> {
        let raised = design.parameters.iter().filter_map(|info| {
            let default = Setting::from(info.default?);
            let value = parameters.0.get(info.name)?;
            if *value == default || !self.has_default(info.name, value) {
                return None;
            }
            Some(DerivedTimer {
                name: TimerName::Parameter(info.name.into()),
                reason: self.reason_for(info.name, value)?,
                default: Some(default),
                value: value.clone(),
            })
        });
        raised.chain(self.dependent_parameter(parameters)).collect()
    }

    fn reason_for(&self, name: &str, value: &Setting) -> Option<TimerReason> {
        let key = (self.design.as_str(), name);
        let node = match key {
            ("outbox", "heartbeat") => Some("consumer"),
            ("outbox", "reconnect") => Some("broker"),
            _ if self.work_ns(name).is_some_and(|ns| *value == Setting::Duration(ns)) => {
                OUTBOX_WORK.iter().find(|(timeout, ..)| *timeout == name).map(|(_, node, ..)| *node)
            }
            _ => None,
        };
        if let Some(node) = node {
            return Some(TimerReason::Capacity { node: node.into() });
        }
        let follows_links = BATCHES.contains(&key)
            || TIMEOUTS.iter().any(|(design, name, _)| (*design, *name) == key);
        follows_links.then(|| TimerReason::RoundTrip { ns: self.round_trip_ns() })
    }

    /// A timer that a reference design derives from another of its parameters.
    fn dependent_parameter(&self, parameters: &Settings) -> Option<DerivedTimer> {
        let timer = |name: &str, value_ns, source: &str| DerivedTimer {
            name: TimerName::Parameter(name.into()),
            default: parameters.0.get(name).cloned(),
            value: Setting::Duration(value_ns),
            reason: TimerReason::Parameter { name: source.into() },
        };
        match self.design.as_str() {
            "outbox" if parameters.duration("backoff_max").is_none() => {
                let backoff_ns = parameters.duration("backoff")?;
                let lease_ns = parameters.duration("lease")?;
                let source = if lease_ns < backoff_ns { "backoff" } else { "lease" };
                Some(timer("backoff_max", lease_ns.max(backoff_ns), source))
            }
            "single-writer" => {
                let longest_ns = parameters.duration("lease")? / 2;
                (parameters.duration("guard")? > longest_ns)
                    .then(|| timer("guard", longest_ns, "lease"))
            }
            _ => None,
        }
    }

    fn replace_defaults(&mut self, settings: Settings) {
        for (name, setting) in settings.0 {
            let is_it = |path: &str| path.strip_prefix("design.") == Some(&name);
            let default = self.defaults.iter_mut().find(|(path, _)| is_it(path));
            if let Some((_, text)) = default.filter(|_| self.parameters.0[&name] != setting) {
                *text = setting.to_string();
                self.parameters.0.insert(name, setting);
            }
        }
    }

    /// The multiple of a setting that suits the links.
    fn factor(&self, name: &str, setting: &Setting) -> u64 {
        let key = (self.design.as_str(), name);
        let timeout = TIMEOUTS.iter().find(|(design, name, _)| (*design, *name) == key);
        let covered_ns = match (timeout, setting) {
            (
                Some((.., round_trips)),
                Setting::Duration(ns) | Setting::Delay(Delay::Uniform { min_ns: ns, .. }),
            ) => ns / round_trips,
            _ if BATCHES.contains(&key) => NEAR_NS,
            _ => return 1,
        };
        self.round_trip_ns().div_ceil(covered_ns.max(1)).clamp(1, FACTOR_MAX)
    }
}

impl Route {
    /// Whether messages between these two members take this route.
    pub fn connects(&self, from: &str, to: &str) -> bool {
        let [one, other] = &self.ends;
        includes(one, from) && includes(other, to) || includes(one, to) && includes(other, from)
    }
}

fn has_nodes(end: &Target) -> bool {
    match end {
        Target::Node(name) => client_number(name).is_none(),
        Target::Nodes(names) => names.iter().any(|name| client_number(name).is_none()),
        other => *other != Target::Clients,
    }
}

pub(crate) fn has_clients(end: &Target) -> bool {
    match end {
        Target::Node(name) => client_number(name).is_some(),
        Target::Nodes(names) => names.iter().any(|name| client_number(name).is_some()),
        other => *other == Target::Clients,
    }
}

fn slowest_ns<'a>(
    link: &Delay,
    routes: impl Iterator<Item = &'a Route>,
    measure: fn(&Delay) -> u64,
) -> u64 {
    measure(link).saturating_add(routes.map(|route| measure(&route.latency)).max().unwrap_or(0))
}
