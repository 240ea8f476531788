//! The changes that follow from a finding's cause, the simplest first. Their values come from the run without faults.
//!
//! More workers are not among them: enough workers hide any of these weaknesses until the load grows.

use std::collections::BTreeSet;

use toml::Value;
use wrack_architecture::PartKind;
use wrack_history::SmolStr;
use wrack_history::duration::{MILLISECOND, SECOND, format};
use wrack_reports::review::{Failure, Finding, Resource, Weakness};

use super::data;
use crate::experiment::Timing;
use crate::keys::{self, Setting, WrittenStep, table};
use crate::observation::Observation;
use crate::plan;
use crate::routes::Hop;
use crate::subject::{Subject, section};

/// A timeout is this multiple of the longest call without faults, and at least the next time.
const TIMEOUT_FACTOR: u64 = 3;
const TIMEOUT_NS_MIN: u64 = 100 * MILLISECOND;
/// With regions, it must leave room for a call to the farthest replica.
const REGIONAL_TIMEOUT_NS_MIN: u64 = 500 * MILLISECOND;
/// A limit is this multiple of the calls that are usually in flight, plus a reserve for bursts.
const LIMIT_FACTOR: u64 = 3;
const LIMIT_RESERVE: u64 = 3;

/// A caller and its callee.
pub(super) type Link = [SmolStr; 2];
type Links = BTreeSet<Link>;

pub(super) struct Menu<'a> {
    pub subject: &'a Subject,
    pub finding: &'a Finding,
    healthy: &'a Observation,
    timing: Timing,
}

pub(super) fn of(
    subject: &Subject,
    finding: &Finding,
    healthy: &Observation,
    timing: Timing,
) -> Vec<Vec<Setting>> {
    let menu = Menu { subject, finding, healthy, timing };
    let mut distinct = Vec::new();
    for mut settings in menu.candidates() {
        settings.retain(|setting| keys::get(&subject.keys, &setting.path) != Some(&setting.value));
        if !settings.is_empty() && !distinct.contains(&settings) {
            distinct.push(settings);
        }
    }
    distinct
}

impl Menu<'_> {
    fn candidates(&self) -> Vec<Vec<Setting>> {
        let of_part = |part: &str, key: &str, value: Value| {
            vec![Setting::at(&section(self.subject.part(part)), key, value)]
        };
        match &self.finding.weakness {
            Weakness::Unhealthy => Vec::new(),
            Weakness::WrongData { flaw, place } => data::candidates(self, *flaw, place),
            Weakness::Spreads { resource: Resource::Rotation { part } } => {
                self.for_health_checks(part)
            }
            Weakness::Spreads { resource: Resource::Breaker { caller, callee } } => {
                let links = Links::from([[caller.clone(), callee.clone()]]);
                vec![self.set(&links, "breaker", false)]
            }
            Weakness::Spreads { resource } => self.for_held_calls(&self.holding(resource)),
            Weakness::Outlasts { resource } => self.for_backlog(resource),
            Weakness::RequiredCache { cache } => self.for_cache(cache),
            Weakness::NoFailover { store } => {
                let failover = of_part(store, "failover_after", "5s".into());
                let timeouts = self.timeouts(&self.links_to(store));
                vec![failover.clone(), timeouts.clone(), [failover, timeouts].concat()]
            }
            Weakness::NeedsReplica { store } => {
                let one_more = of_part(
                    store,
                    "replicas",
                    (plan::replicas(self.subject.part(store)) as i64).into(),
                );
                [vec![one_more], self.for_dead_replica(&self.links_to(store))].concat()
            }
            Weakness::NoHeadroom { part } => vec![self.one_more_replica(part)],
            Weakness::Rollout { part } => self.for_rollout(part),
            Weakness::SingleReplica => {
                let parts = self.finding.failing_parts();
                let second =
                    Vec::from_iter(parts.iter().flat_map(|part| self.one_more_replica(part)));
                let changes =
                    [Vec::new()].into_iter().chain(self.for_dead_replica(&self.links_to_failing()));
                changes.map(|change| [second.clone(), change].concat()).collect()
            }
            Weakness::DeadReplicaKept | Weakness::DeadReplicaNoticedLate => {
                self.for_dead_replica(&self.links_to_failing())
            }
            Weakness::RegionLoss { .. } => self.for_lost_region(),
            Weakness::RetryStorm => {
                let retrying = self.on_the_way(|hop| hop.call.policy.retries.attempts_max > 1);
                vec![self.set(&retrying, "budget", "10%")]
            }
            Weakness::RepeatedCalls { part } => {
                let repeated = self.steps().into_iter().filter(|step| step.part() == *part);
                let in_parallel = repeated.filter_map(|step| {
                    Some([
                        step.set("fan_out", step.value.get("repeat")?.clone()),
                        step.set("repeat", 1),
                    ])
                });
                vec![in_parallel.flatten().collect()]
            }
        }
    }

    /// Calls that wait for a failing part, and hold something meanwhile.
    fn for_held_calls(&self, links: &Links) -> Vec<Vec<Setting>> {
        let timeouts = self.timeouts(links);
        let limits = self.limits(links);
        let breakers = self.set(links, "breaker", breaker());
        vec![
            self.timeouts_of_optional_steps(links),
            timeouts.clone(),
            limits.clone(),
            [timeouts.clone(), breakers].concat(),
            [timeouts, limits].concat(),
        ]
    }

    fn for_backlog(&self, resource: &Resource) -> Vec<Vec<Setting>> {
        let retrying = self.on_the_way(|hop| hop.call.policy.retries.attempts_max > 1);
        let budgets = self.set(&retrying, "budget", "10%");
        let shedding = match resource {
            Resource::Workers { part } | Resource::Cpu { part } => {
                vec![Setting::at(&section(self.subject.part(part)), "max_wait", "1s")]
            }
            Resource::Pool { caller, callee } => {
                self.set(&[[caller.clone(), callee.clone()]].into(), "wait", "1s")
            }
            _ => Vec::new(),
        };
        let timeouts = self.timeouts(&self.holding(resource));
        vec![
            shedding.clone(),
            budgets.clone(),
            timeouts.clone(),
            [shedding.clone(), budgets].concat(),
            [shedding, timeouts].concat(),
        ]
    }

    fn for_health_checks(&self, part: &SmolStr) -> Vec<Vec<Setting>> {
        let links = self.links_to(part);
        let shallow = links.iter().filter_map(|link| {
            // Without its `endpoint`, a check no longer depends on other parts.
            let path = keys::below(&self.policy_path(link), ["health"]);
            let mut health =
                keys::get(&self.subject.keys, &path)?.as_table().cloned().unwrap_or_default();
            health.remove("endpoint");
            health.insert("needs_worker".into(), false.into());
            Some(Setting { path, value: health.into() })
        });
        let shallow = Vec::from_iter(shallow);
        let holding = self.holding(&Resource::Workers { part: part.clone() });
        let fail_open = self.set(&links, "health.fail_open", true);
        let mut candidates = vec![fail_open, shallow, self.set(&links, "eject", false)];
        candidates.extend(self.for_held_calls(&holding));
        candidates
    }

    fn for_cache(&self, cache: &SmolStr) -> Vec<Vec<Setting>> {
        let steps = self.steps();
        let direct = steps.iter().filter(|step| step.part() == cache);
        let optional = Vec::from_iter(direct.map(|step| step.set("optional", true)));
        let cached = steps
            .iter()
            .filter(|step| step.value.get("cache").and_then(Value::as_str) == Some(cache));
        let coalesced = Vec::from_iter(cached.map(|step| step.set("coalesce", true)));
        let timeouts = self.timeouts(&self.links_to(cache));
        let both = [optional.clone(), timeouts.clone()].concat();
        vec![optional, both.clone(), [both, coalesced].concat()]
    }

    /// A retry is safe only where a call changes nothing. The replay shows what it does elsewhere.
    fn for_dead_replica(&self, links: &Links) -> Vec<Vec<Setting>> {
        let timeouts = self.timeouts(links);
        let ejections = [timeouts.clone(), self.set(links, "eject", breaker())].concat();
        let retries = self.set(links, "attempts", 2);
        let checks = self.health_checks(links);
        vec![
            checks.clone(),
            ejections.clone(),
            [timeouts.clone(), retries.clone()].concat(),
            [checks, timeouts].concat(),
            [ejections, retries].concat(),
        ]
    }

    /// Quick checks, as a platform's readiness probes would be. One key covers all services that a caller calls.
    fn health_checks(&self, links: &Links) -> Vec<Setting> {
        let check = toml::toml! { every = "1s" timeout = "500ms" failures = 2 successes = 2 needs_worker = false };
        let mut settings = Vec::new();
        for link in links.iter().filter(|[_, callee]| self.subject.part(callee).service().is_some())
        {
            let own = self.policy_path(link);
            let has_own = self.subject.has(&keys::below(&own, ["health"]));
            let owner = if has_own { own } else { section(self.subject.part(&link[0])) };
            settings.push(Setting::at(&owner, "health", check.clone()));
        }
        settings.dedup();
        settings
    }

    fn for_lost_region(&self) -> Vec<Vec<Setting>> {
        let is_replicated = |[_, callee]: &Link| plan::replicas(self.subject.part(callee)) > 1;
        let links = Links::from_iter(self.links(|_| true).into_iter().filter(is_replicated));
        let manual = self.subject.parts().filter(|part| {
            let is_manual = |store: &wrack_architecture::Store| {
                store.is_primary_replica() && store.failover_after_ns().is_none()
            };
            plan::replicas(part) > 1 && part.store().is_some_and(is_manual)
        });
        let failovers = Vec::from_iter(
            manual.map(|store| Setting::at(&section(store), "failover_after", "5s")),
        );
        let changes = [Vec::new()].into_iter().chain(self.for_dead_replica(&links));
        changes.map(|change| [failovers.clone(), change].concat()).collect()
    }

    fn for_rollout(&self, name: &str) -> Vec<Vec<Setting>> {
        let part = self.subject.part(name);
        let Some(lifecycle) =
            part.service().map(|it| &it.lifecycle).filter(|it| it.rollout.is_some())
        else {
            return vec![self.one_more_replica(name)];
        };
        let set = |keys: [&str; 2], value: Value| {
            Setting::at(&keys::below(&section(part), [keys[0]]), keys[1], value)
        };
        // A replica has to serve until its callers know that it has left, and then to finish its requests.
        let seconds = lifecycle.discovery_ns.div_ceil(wrack_history::duration::SECOND) + 2;
        let mut sleep = vec![set(["stop", "delay"], format!("{seconds}s").into())];
        let grace_seconds =
            lifecycle.stop.map_or(0, |stop| stop.grace_ns / wrack_history::duration::SECOND);
        sleep.extend((grace_seconds < seconds + 2).then(|| set(["stop", "grace"], "30s".into())));
        let has_probe = lifecycle
            .readiness
            .as_ref()
            .is_none_or(|probe| probe.depth != wrack_architecture::ProbeDepth::Process);
        let probe = Vec::from_iter((!has_probe).then(|| set(["readiness", "every"], "2s".into())));
        let pace =
            vec![set(["rollout", "surge"], 1.into()), set(["rollout", "unavailable"], 0.into())];
        let safe = [sleep.clone(), probe.clone()].concat();
        vec![
            sleep,
            probe,
            pace.clone(),
            safe.clone(),
            [safe, pace].concat(),
            self.one_more_replica(name),
        ]
    }

    fn one_more_replica(&self, name: &str) -> Vec<Setting> {
        let part = self.subject.part(name);
        vec![Setting::at(&section(part), "replicas", plan::replicas(part) as i64 + 1)]
    }

    /// The calls that hold a resource while they wait for a failing part.
    fn holding(&self, resource: &Resource) -> Links {
        let is_store = |part: &str| self.subject.part(part).service().is_none();
        let links = match resource {
            Resource::OptionalCall { callee } => {
                self.on_the_way(|hop| hop.callee == *callee && !hop.is_needed)
            }
            Resource::Workers { part } if !is_store(part) => {
                self.on_the_way(|hop| hop.caller == *part)
            }
            Resource::Pool { callee, .. } if !is_store(callee) => {
                self.on_the_way(|hop| hop.caller == *callee)
            }
            _ => Links::new(),
        };
        if links.is_empty() { self.links_to_failing() } else { links }
    }

    /// Those of the calls on the way to a failing part that meet a condition.
    fn on_the_way(&self, is_meant: impl Fn(&Hop) -> bool) -> Links {
        let failing = self.finding.failing_parts();
        let has_surge =
            self.finding.symptoms.iter().any(|one| matches!(one.failure, Failure::Surge { .. }));
        let mut links = Links::new();
        for route in self.subject.routes.values() {
            let ends = route.hops.iter().filter(|hop| has_surge || failing.contains(&hop.callee));
            let hops = ends.flat_map(|end| route.chain(end)).filter(|hop| is_meant(hop));
            links.extend(hops.map(|hop| [hop.caller.clone(), hop.callee.clone()]));
        }
        links
    }

    fn links(&self, is_meant: impl Fn(&Hop) -> bool) -> Links {
        let hops =
            self.subject.routes.values().flat_map(|route| &route.hops).filter(|hop| is_meant(hop));
        hops.map(|hop| [hop.caller.clone(), hop.callee.clone()]).collect()
    }

    fn links_to(&self, part: &str) -> Links {
        self.links(|hop| hop.callee == part)
    }

    fn links_to_failing(&self) -> Links {
        self.finding.failing_parts().into_iter().flat_map(|part| self.links_to(part)).collect()
    }

    fn timeouts(&self, links: &Links) -> Vec<Setting> {
        let timeout =
            |link: &Link| Some(self.set(&[link.clone()].into(), "timeout", self.timeout(link)?));
        links.iter().filter_map(timeout).flatten().collect()
    }

    /// The steps that need the same callee keep their patience. Without such steps, `timeouts` says the same more briefly.
    fn timeouts_of_optional_steps(&self, links: &Links) -> Vec<Setting> {
        let shared = links & &self.links(|hop| hop.is_needed);
        let optional = self.steps().into_iter().filter(|step| step.has("optional"));
        let timeout = |step: WrittenStep<'_>| {
            let link = shared.get(&[step.service().into(), step.part().into()])?;
            Some(step.set("timeout", self.timeout(link)?))
        };
        optional.filter_map(timeout).collect()
    }

    /// A timeout for a call that has none, or a longer one.
    fn timeout(&self, [caller, callee]: &Link) -> Option<String> {
        let has_regions = !self.subject.scenario.regions.is_empty();
        let least_ns = if has_regions { REGIONAL_TIMEOUT_NS_MIN } else { TIMEOUT_NS_MIN };
        // A balancer has one timeout for all its targets.
        let is_balancer = matches!(self.subject.part(caller).kind, PartKind::Balancer(_));
        let calls = self
            .healthy
            .calls
            .iter()
            .filter(|one| one.caller == *caller && (is_balancer || one.callee == *callee));
        let longest_ns =
            calls.filter(|calls| calls.count > 0).map(|calls| calls.longest_ns).max()?;
        let timeout_ns = round_up((TIMEOUT_FACTOR * longest_ns).max(least_ns));
        let mut hops = self.subject.routes.values().flat_map(|route| route.hops_to(callee));
        let is_shorter = hops
            .any(|hop| hop.caller == *caller && hop.call.policy.retries.timeout_ns > timeout_ns);
        is_shorter.then(|| format(timeout_ns))
    }

    /// A bulkhead for each call. It leaves the caller at least one worker.
    fn limits(&self, links: &Links) -> Vec<Setting> {
        let limit = |link: &Link| {
            let [caller, callee] = link;
            let part = self.subject.part(caller);
            let time_ns = self.timing.failure_ns() * plan::replicas(part) as u64;
            let in_flight = (LIMIT_FACTOR * self.healthy.calls_between(caller, callee)?.total_ns)
                .div_ceil(time_ns);
            let most = part.admission.workers.map_or(u64::MAX, |workers| u64::from(workers) - 1);
            let limit = (in_flight + LIMIT_RESERVE).min(most);
            (limit > 0).then(|| self.set(&[link.clone()].into(), "limit", limit as i64))
        };
        links.iter().filter_map(limit).flatten().collect()
    }

    fn policy_path(&self, [caller, callee]: &Link) -> keys::Path {
        let part = self.subject.part(caller);
        match part.kind {
            PartKind::Balancer(_) => section(part),
            _ => keys::below(&section(part), ["to", callee]),
        }
    }

    /// Sets a key of a call policy, also on the steps whose own value would take precedence.
    pub fn set(&self, links: &Links, key: &str, value: impl Into<Value>) -> Vec<Setting> {
        let value = value.into();
        let steps = self.steps();
        let mut settings = Vec::new();
        for link in links {
            let own =
                Vec::from_iter(steps.iter().filter(|step| [step.service(), step.part()] == *link));
            if own.is_empty() || own.iter().any(|step| !step.has(key)) {
                settings.push(Setting::at(&self.policy_path(link), key, value.clone()));
            }
            settings.extend(
                own.iter().filter(|step| step.has(key)).map(|step| step.set(key, value.clone())),
            );
        }
        settings.dedup();
        settings
    }

    pub fn steps(&self) -> Vec<WrittenStep<'_>> {
        keys::steps(&self.subject.keys)
    }
}

/// It closes soon, so that it does not prolong the failure.
fn breaker() -> Value {
    table([("failures", 3.into()), ("for", format(3 * SECOND).into())]).into()
}

/// The next time that a person would write: 1, 2 or 5 times a power of ten.
fn round_up(ns: u64) -> u64 {
    let power = 10_u64.pow(ns.ilog10());
    [1, 2, 5, 10].map(|factor| factor * power).into_iter().find(|round| *round >= ns).unwrap_or(ns)
}
