//! The sentences of a review.

use std::collections::BTreeSet;
use std::fmt::{self, Display};

use wrack_history::SmolStr;
use wrack_history::duration::SECOND;

use super::{
    Change, Failure, Finding, Flaw, Gap, Harm, LoadLimit, Note, Origin, Promise, Remainder,
    Requests, Resource, SideEffect, Symptom, Weakness,
};
use crate::text::{self, counted, percent, short_duration};

/// A list names this many things, and counts the others.
const NAMED_MAX: usize = 4;

pub(super) fn list(items: impl IntoIterator<Item = impl Display>) -> String {
    let items = Vec::from_iter(items.into_iter().map(|item| item.to_string()));
    // "1 more" would be no shorter than the name.
    let most = if items.len() > NAMED_MAX + 1 { NAMED_MAX } else { items.len() };
    text::list(&text::first_few(items, most))
}

pub(super) fn rate(per_kilosecond: u64) -> String {
    match per_kilosecond {
        ..10_000 => format!("{}/s", per_kilosecond as f64 / 1e3),
        _ => format!("{}/s", text::count((per_kilosecond + 500) / 1_000)),
    }
}

/// A share without decimals, because an experiment has too few requests for any. Only none and all are 0% and 100%.
pub(super) fn share(per_million: u64) -> String {
    let whole = (per_million + 5_000) / 10_000;
    match per_million {
        0 | 1_000_000 => percent(per_million),
        _ if whole == 0 => "<1%".into(),
        _ => format!("{}%", whole.min(99)),
    }
}

impl Finding {
    /// The kind of harm, in a word or two.
    pub fn category(&self) -> &'static str {
        match self.weakness {
            Weakness::Unhealthy => "UNHEALTHY",
            Weakness::WrongData { .. } => "DATA",
            Weakness::Outlasts { .. } if self.is_endless() => "STAYS DOWN",
            Weakness::Outlasts { .. } => "LINGERS",
            Weakness::Spreads { .. } | Weakness::RequiredCache { .. } => "SPREADS",
            Weakness::RetryStorm | Weakness::RepeatedCalls { .. } => "MULTIPLIES",
            _ => "REDUNDANCY",
        }
    }

    /// What is weak, in one sentence.
    pub fn title(&self) -> String {
        title(&self.weakness, &self.symptoms)
    }
}

fn title(weakness: &Weakness, symptoms: &[Symptom]) -> String {
    let endpoints = list(BTreeSet::from_iter(symptoms.iter().flat_map(|one| one.endpoints.keys())));
    let data = list(BTreeSet::from_iter(symptoms.iter().flat_map(|symptom| &symptom.data)));
    let parts = BTreeSet::from_iter(symptoms.iter().filter_map(|symptom| symptom.failure.part()));
    let parts = match weakness {
        Weakness::Spreads { .. } if parts.len() > NAMED_MAX => {
            format!("any of {} parts", parts.len())
        }
        _ => list(parts),
    };
    match weakness {
        Weakness::Unhealthy => "The system falls short even without a fault".into(),
        Weakness::WrongData { flaw, place } => match flaw {
            Flaw::LostWrites => format!("Acknowledged writes to {data} get lost"),
            Flaw::LostUpdates => format!("Updates of {data} overwrite each other"),
            Flaw::Duplicates => format!("Requests to {endpoints} take effect twice at {data}"),
            Flaw::DuplicateEvents => format!("Events of {place} take effect twice at {data}"),
            Flaw::Oversold => format!("Requests to {endpoints} take {data} past its limit"),
            Flaw::HalfDone => {
                format!("Requests to {endpoints} can stop halfway through their changes to {data}")
            }
            Flaw::MissingEffects => format!("Some requests to {endpoints} never reach {data}"),
            Flaw::Blocked => format!("One bad event in {place} keeps others from reaching {data}"),
            Flaw::TwoWriters => format!("A former leader still writes to {data}"),
            Flaw::Drift => format!("Copies in {data} end up with the wrong value"),
            Flaw::StaleReads => format!("Reads of {endpoints} are older than promised"),
            Flaw::Invariant => format!("The store {place} breaks an invariant of its design"),
        },
        Weakness::Outlasts { resource } => match resource {
            Resource::Workers { part } | Resource::Cpu { part } => {
                format!("The backlog at {part} outlasts its cause")
            }
            _ if resource.is_capacity() => {
                format!("An outage outlasts its cause, and exhausts {resource}")
            }
            _ => format!("An outage of {endpoints} outlasts its cause"),
        },
        Weakness::Spreads { resource } => match resource {
            _ if resource.is_capacity() => format!("Trouble at {parts} uses up {resource}"),
            Resource::Breaker { .. } => {
                format!("Trouble at {parts} opens {resource} for all calls")
            }
            Resource::Rotation { part } => {
                format!("Trouble at {parts} takes every replica of {part} out of rotation")
            }
            Resource::OptionalCall { callee } => {
                format!("The call to {callee} is optional, but it can hold up {endpoints}")
            }
            _ => format!("Trouble at {parts} spreads to {endpoints}"),
        },
        Weakness::RequiredCache { cache } => {
            format!("Requests to {endpoints} fail or stall without the cache {cache}")
        }
        Weakness::RegionLoss { region } => {
            format!("Requests to {endpoints} do not survive the loss of {region}")
        }
        Weakness::NoFailover { store } => {
            format!("Requests to {endpoints} do not recover when {store} loses its primary")
        }
        Weakness::NeedsReplica { store } => {
            format!("Requests to {endpoints} fail while a replica of {store} is down")
        }
        Weakness::NoHeadroom { part } => {
            format!("The other replicas of {part} cannot take the load of a lost one")
        }
        Weakness::DeadReplicaKept => format!("Callers keep using a dead replica of {parts}"),
        Weakness::DeadReplicaNoticedLate => {
            format!("Many requests fail before callers notice a dead replica of {parts}")
        }
        Weakness::RetryStorm => format!("Retries multiply the load on {parts} during a failure"),
        Weakness::Rollout { part } => {
            format!("Requests to {endpoints} suffer during a rollout of {part}")
        }
        Weakness::RepeatedCalls { part } => {
            format!("Repeated calls multiply a small slowdown of {part}")
        }
        Weakness::SingleReplica => format!("There is only one replica of {parts}"),
    }
}

impl Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cpu { part } => write!(f, "the CPU limit of {part}"),
            Self::Workers { part } => write!(f, "the workers of {part}"),
            Self::RateLimit { part } => write!(f, "the rate limit of {part}"),
            Self::Pool { caller, callee } => write!(f, "the pool of {caller} for {callee}"),
            Self::Breaker { caller, callee } => write!(f, "the breaker of {caller} for {callee}"),
            Self::Rotation { part } => write!(f, "the health checks of {part}"),
            Self::Consumers { queue } => write!(f, "the consumers of {queue}"),
            Self::OptionalCall { callee: part } | Self::Unknown { part } => f.write_str(part),
        }
    }
}

impl Display for Harm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Requests(requests) => write!(f, "{} bad", share(requests.bad_per_million())),
            Self::Outage { ns: 0, .. } => write!(f, "recovers at once"),
            Self::Outage { ns, is_endless } => {
                let time = short_duration(ns.next_multiple_of(SECOND));
                match is_endless {
                    true => write!(f, "still bad when the run ends {time} later"),
                    false => write!(f, "bad for another {time}"),
                }
            }
            Self::Violations(0) => write!(f, "no violations"),
            Self::Violations(count) => f.write_str(&counted(count, "violations")),
            Self::Backlog(0) => write!(f, "no backlog"),
            Self::Backlog(count) => {
                write!(f, "a growing backlog of {}", counted(count, "requests"))
            }
            Self::Attempts(per_hundred) => {
                write!(f, "{:.1} attempts for each call", per_hundred as f64 / 100.0)
            }
        }
    }
}

/// `db hangs: login and search 91% bad`.
impl Display for Symptom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { failure, endpoints, harm, .. } = self;
        match harm {
            // Only an SLO was missed.
            Harm::Requests(requests) if requests.bad() == 0 => write!(f, "{failure}"),
            Harm::Requests(_) | Harm::Outage { .. } => {
                write!(f, "{failure}: {} {harm}", list(endpoints.keys()))
            }
            _ => write!(f, "{failure}: {harm}"),
        }
    }
}

impl Display for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        if !self.endpoints.is_empty() {
            write!(f, " of {}", list(&self.endpoints))?;
        }
        write!(f, " at {}", list(&self.data))
    }
}

impl Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, value, origin } = self;
        match origin {
            Some(Origin::Configuration { file, key, value }) => {
                write!(f, "{file}: {key} = {value}")
            }
            Some(Origin::Scenario { file, line }) => write!(f, "{file}:{line}: {key} = {value}"),
            None => write!(f, "{key} = {value}"),
        }
    }
}

impl Display for SideEffect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Weakness { weakness, symptom } => {
                let title = title(weakness, std::slice::from_ref(symptom));
                write!(f, "{}: {} ({})", symptom.failure, uncapitalised(&title), symptom.harm)
            }
            Self::Requests { failure, endpoint, before, after } => {
                let rise = |of: fn(Requests) -> u64| of(*after).saturating_sub(of(*before));
                let (of, word): (fn(Requests) -> u64, _) =
                    if rise(Requests::failed_per_million) > rise(Requests::bad_per_million) {
                        (Requests::failed_per_million, "errors")
                    } else {
                        (Requests::bad_per_million, "bad")
                    };
                let [before, after] = [*before, *after].map(of).map(share);
                write!(f, "{failure}: {endpoint} {before} → {after} {word}")
            }
        }
    }
}

impl Display for Remainder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Weakness { weakness, symptom } => {
                let title = title(weakness, std::slice::from_ref(symptom));
                write!(f, "{} ({})", uncapitalised(&title), symptom.harm)
            }
            Self::UserFailover { part } => write!(
                f,
                "users still call the dead replica of {part}, because no balancer is in front of it"
            ),
        }
    }
}

/// No title begins with a name.
fn uncapitalised(title: &str) -> String {
    title[..1].to_lowercase() + &title[1..]
}

impl Display for LoadLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rate = rate(self.rate_per_kilosecond);
        match (self.rate_per_kilosecond, self.is_reached) {
            (0, _) => write!(f, "none of the loads that were tried")?,
            (_, false) => write!(f, "at least {rate}, the highest load that was tried")?,
            (_, true) => f.write_str(&rate)?,
        }
        match (&self.bottleneck, &self.missed_slo) {
            (Some(resource), _) => write!(f, ", limited by {resource}"),
            (None, Some(slo)) => write!(f, ", limited by the SLO {slo}"),
            (None, None) => Ok(()),
        }
    }
}

impl Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SingleNodes { parts } => {
                let parts = text::list(&Vec::from_iter(parts.iter().map(SmolStr::to_string)));
                write!(f, "Stores and caches with only one node: {parts}.")
            }
            Self::NoTimeout { calls } => {
                let calls =
                    list(calls.iter().map(|[caller, callee]| format!("{caller} → {callee}")));
                write!(f, "Calls without a timeout: {calls}.")
            }
            Self::OptionalChange { endpoint, parts } => write!(
                f,
                "A request to {endpoint} succeeds even if it cannot change {}, and nothing makes up for that.",
                list(parts)
            ),
            Self::OutlastingCall { caller, patience_ns, service, callee, timeout_ns } => {
                let who =
                    caller.as_ref().map_or("users give".into(), |part| format!("{part} gives"));
                let waits = timeout_ns.map_or("for ever".into(), short_duration);
                write!(
                    f,
                    "A change can happen after an error: {who} up after {}, but {service} waits {waits} for {callee}.",
                    short_duration(*patience_ns)
                )
            }
            Self::ErrorAfterChange { endpoint, parts } => write!(
                f,
                "A request to {endpoint} can fail after it has made its changes, because it still needs {}.",
                list(parts)
            ),
            Self::BusyReplicasRemoved { service } => write!(
                f,
                "When all workers of {service} are busy, its callers take every replica out of rotation."
            ),
            Self::SlowReturn { failure, ns, is_endless } => write!(
                f,
                "After {failure}, breakers or health checks keep requests failing for {}another {}.",
                if *is_endless { "at least " } else { "" },
                short_duration(ns.next_multiple_of(SECOND))
            ),
            Self::Unconfirmed { weakness, failure } => {
                write!(f, "Only one seed showed `{}`, when {failure}.", weakness.name())
            }
        }
    }
}

impl Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Experiments { failures } => write!(
                f,
                "{}, because the budget ran out: {}. Continue with `--resume`.",
                counted(failures.len() as u64, "experiments"),
                list(failures.iter().map(Failure::to_string))
            ),
            Self::FollowUp => write!(
                f,
                "Some confirmations, capacity runs or fixes, because the budget ran out. Continue with `--resume`."
            ),
            Self::Overloaded => {
                write!(f, "All failures, because the system is overloaded without any.")
            }
            Self::Refused { failure, reason } => write!(f, "What happens if {failure}: {reason}."),
            Self::Endpoint { name } => write!(
                f,
                "The endpoint {name}, which gets too few requests during a failure. Raise its weight in `workload.mix`."
            ),
            Self::Promise { promise } => {
                write!(f, "The promise {promise}, on which no run had a verdict.")
            }
            Self::UserFailover { part } => write!(
                f,
                "How users find another replica of {part}, which they call directly. A balancer in front of it would show that."
            ),
            Self::Regions => {
                write!(f, "The loss of a zone or region, because the file has no regions.")
            }
            Self::OwnFaults => {
                write!(
                    f,
                    "The file's own faults, timed actions and rate changes. `wrack run` tests those."
                )
            }
        }
    }
}
