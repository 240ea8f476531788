//! Decides which weaknesses an experiment has shown. Harm alone is none: an endpoint is expected to fail with a part that it needs.

mod data;
mod spread;

use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::PartKind;
use wrack_history::SmolStr;
use wrack_history::duration::SECOND;
use wrack_reports::review::{Failure, Harm, Requests, Resource, Symptom, Weakness};

use crate::experiment::Timing;
use crate::observation::{
    BAD_REQUESTS_MIN, Observation, SATURATED_PER_MILLION, Served, Yardsticks,
};
use crate::plan::{self, REPEATS_MIN, SMALL_SLOWDOWN_NS};
use crate::subject::Subject;
pub(crate) use data::weakness_of;
pub(crate) use spread::deepest_of;

/// An endpoint suffers if its share of bad requests is this much above the usual share, in millionths.
pub(crate) const SUFFERS: u64 = 100_000;
/// The same for a share that a lost replica or a rollout still costs after callers have had time to react.
pub(crate) const LINGERING: u64 = 50_000;
/// Callers notice a dead replica late if it costs the requests of this time.
const LOST_TRAFFIC_NS: u64 = SECOND;
/// Three attempts in one place are usual. More than that take retries at several levels.
pub(crate) const STORM_PER_HUNDRED: u64 = 350;

/// The results of experiments.
pub(crate) type Results = BTreeMap<Failure, Observation>;

/// What the rules know beside the experiment that they judge.
#[derive(Clone, Copy)]
pub(crate) struct Rules<'a> {
    pub subject: &'a Subject,
    pub timing: Timing,
    pub yardsticks: &'a Yardsticks,
    /// The other experiments on the same architecture.
    pub results: &'a Results,
}

/// Selects the requests of some time.
pub(crate) type Span = fn(&Served) -> Requests;

/// The requests by which a weakness is measured.
pub(crate) fn span_of(weakness: &Weakness) -> Span {
    match weakness {
        _ if is_about_reaction(weakness) => |served| served.during,
        _ if is_about_lost_node(weakness) => |served| served.late,
        _ => |served| served.whole,
    }
}

/// Whether a weakness lies in how callers react to a part that is still there.
pub(crate) fn is_about_reaction(weakness: &Weakness) -> bool {
    matches!(
        weakness,
        Weakness::Spreads { .. } | Weakness::RequiredCache { .. } | Weakness::RepeatedCalls { .. }
    )
}

/// Whether a system has not adapted to a lost node by the end of the failure.
pub(crate) fn is_about_lost_node(weakness: &Weakness) -> bool {
    matches!(
        weakness,
        Weakness::RegionLoss { .. }
            | Weakness::NoFailover { .. }
            | Weakness::NeedsReplica { .. }
            | Weakness::NoHeadroom { .. }
            | Weakness::DeadReplicaKept
    )
}

impl Rules<'_> {
    pub fn symptoms(&self, failure: &Failure, seen: &Observation) -> BTreeMap<Weakness, Symptom> {
        let mut victims = BTreeMap::<Weakness, BTreeSet<SmolStr>>::new();
        for (weakness, endpoint) in self.victims(failure, seen) {
            victims.entry(weakness).or_default().insert(endpoint);
        }
        let symptom = |(weakness, endpoints): (Weakness, BTreeSet<SmolStr>)| {
            let share = |name: SmolStr| {
                let share = match weakness {
                    // Which endpoints an outage reaches is partly chance.
                    Weakness::Outlasts { .. } | Weakness::RetryStorm => 0,
                    _ => span_of(&weakness)(&seen.served(&name)).bad_per_million(),
                };
                (name, share)
            };
            let endpoints = endpoints.into_iter().map(share).collect();
            let mut symptom = Symptom {
                failure: failure.clone(),
                endpoints,
                data: BTreeSet::new(),
                harm: Harm::Violations(0),
            };
            symptom.harm = self.harm(&weakness, &symptom, seen);
            (weakness, symptom)
        };
        let mut symptoms = BTreeMap::from_iter(victims.into_iter().map(symptom));
        for (weakness, part) in self.overloads(failure, seen) {
            let routes =
                self.subject.routes.iter().filter(|(_, route)| route.parts().contains(&part));
            let symptom = Symptom {
                failure: failure.clone(),
                endpoints: routes.map(|(name, _)| (name.clone(), 0)).collect(),
                data: BTreeSet::new(),
                harm: Harm::Backlog(seen.backlogs[&part]),
            };
            // Bad requests say more than a queue.
            if symptoms.get(&weakness).is_none_or(|known| known.harm.size() == 0) {
                symptoms.insert(weakness, symptom);
            }
        }
        symptoms.extend(data::symptoms(self.subject, failure, seen));
        symptoms
    }

    /// The harm that a symptom's endpoints suffer in another run of its experiment.
    pub fn harm(&self, weakness: &Weakness, symptom: &Symptom, seen: &Observation) -> Harm {
        let served = || symptom.endpoints.keys().map(|name| seen.served(name));
        match weakness {
            _ if matches!(symptom.harm, Harm::Backlog(_)) => {
                Harm::Backlog(seen.backlogs.values().max().copied().unwrap_or(0))
            }
            Weakness::WrongData { .. } => {
                let broken = seen.promises.iter().filter(|promise| {
                    weakness_of(self.subject, &symptom.failure, promise).as_ref() == Some(weakness)
                });
                Harm::Violations(broken.map(|promise| promise.violations).sum())
            }
            Weakness::Outlasts { .. } => Harm::Outage {
                ns: served().map(|served| served.outage_ns).max().unwrap_or(0),
                is_endless: served().any(|served| served.is_endless),
            },
            Weakness::RetryStorm => Harm::Attempts(
                symptom.failure.part().map_or(0, |part| seen.attempts_per_hundred(part)),
            ),
            _ => Harm::Requests(served().map(|served| span_of(weakness)(&served)).sum()),
        }
    }

    /// The weaknesses other than wrong data, each with an endpoint that suffered from it.
    fn victims(&self, failure: &Failure, seen: &Observation) -> Vec<(Weakness, SmolStr)> {
        let all_of = |weakness: Weakness, threshold: u64| {
            let endpoints = self.suffering(seen, span_of(&weakness), threshold);
            Vec::from_iter(endpoints.map(|endpoint| (weakness.clone(), endpoint.clone())))
        };
        let mut victims = match failure {
            Failure::None => self.unhealthy(seen),
            Failure::Slow { part, delay_ns: SMALL_SLOWDOWN_NS } => {
                let mut victims = all_of(Weakness::RepeatedCalls { part: part.clone() }, SUFFERS);
                victims.retain(|(_, endpoint)| {
                    self.subject.routes[endpoint].repeats(part) >= REPEATS_MIN
                });
                victims
            }
            Failure::Rollout { part } => {
                // The time in which a slow rollout only waits must not dilute its errors.
                let lasts_ns = self.timing.for_failure(self.subject, failure).failure_ns();
                let threshold = LINGERING * self.timing.failure_ns() / lasts_ns;
                all_of(Weakness::Rollout { part: part.clone() }, threshold)
            }
            Failure::Hang { part } | Failure::Slow { part, .. } => {
                spread::victims(self, failure, part, seen)
            }
            Failure::Errors { part } => {
                [spread::victims(self, failure, part, seen), self.retry_storm(part, seen)].concat()
            }
            Failure::ReplicaLost { part } => {
                let lasting = all_of(self.lost_replica(part, seen), LINGERING);
                match (self.depends_on_users(part), lasting.is_empty()) {
                    (true, _) => Vec::new(),
                    (false, true) => {
                        let threshold = LOST_TRAFFIC_NS * 1_000_000 / self.timing.failure_ns();
                        all_of(Weakness::DeadReplicaNoticedLate, threshold)
                    }
                    (false, false) => lasting,
                }
            }
            Failure::PrimaryLost { part } => {
                all_of(Weakness::NoFailover { store: part.clone() }, LINGERING)
            }
            Failure::RegionLost { region } => {
                all_of(Weakness::RegionLoss { region: region.clone() }, LINGERING)
            }
            _ => Vec::new(),
        };
        victims.extend(self.outlasting(failure, seen));
        victims
    }

    /// The endpoints with more bad requests than usual.
    fn suffering<'s>(
        &'s self,
        seen: &'s Observation,
        span: Span,
        threshold: u64,
    ) -> impl Iterator<Item = &'s SmolStr> {
        let suffers = move |(name, served): &(&SmolStr, &Served)| {
            let usual = self.yardsticks.get(*name).map_or(0, |usual| usual.failed_per_million);
            let requests = span(served);
            // A share of random errors varies, so it must at least double.
            requests.bad() >= BAD_REQUESTS_MIN
                && requests.bad_per_million() >= usual + threshold.max(usual)
        };
        seen.endpoints.iter().filter(suffers).map(|(name, _)| name)
    }

    fn unhealthy(&self, seen: &Observation) -> Vec<(Weakness, SmolStr)> {
        let fails = |served: &Served| {
            served.whole.bad() >= BAD_REQUESTS_MIN && served.whole.bad_per_million() >= LINGERING
        };
        let concerns_all = seen.slos.iter().any(|slo| slo.met == Some(false));
        let has_failing = seen.endpoints.values().any(fails);
        let endpoints = seen
            .endpoints
            .iter()
            .filter(|(_, served)| fails(served) || concerns_all && !has_failing);
        endpoints.map(|(name, _)| (Weakness::Unhealthy, name.clone())).collect()
    }

    /// The parts whose queues would grow without end, although no request may have been slow yet. After a loss, the work that the
    /// lost nodes did must exceed what the others had to spare.
    fn overloads(&self, failure: &Failure, seen: &Observation) -> Vec<(Weakness, SmolStr)> {
        let architecture = self.subject.architecture();
        let overload = |name: &SmolStr| {
            let part = self.subject.part(name);
            let (weakness, lost) = match failure {
                Failure::None => return is_overloaded(seen).then_some(Weakness::Unhealthy),
                Failure::ReplicaLost { part } if part == name => {
                    (Weakness::NoHeadroom { part: part.clone() }, 1)
                }
                Failure::RegionLost { region } => {
                    let nodes = &self.subject.scenario.regions.named(region)?.nodes;
                    let lost =
                        architecture.nodes_of(part).iter().filter(|node| nodes.contains(node));
                    (Weakness::RegionLoss { region: region.clone() }, lost.count())
                }
                _ => return None,
            };
            let healthy = self.results.get(&Failure::None)?;
            let usual = *healthy.utilisation.get(name).max(healthy.cpu.get(name))? as usize;
            let all = plan::replicas(part);
            (usual * all >= SATURATED_PER_MILLION as usize * all.saturating_sub(lost))
                .then_some(weakness)
        };
        let queued = seen.backlogs.iter().filter(|(_, backlog)| **backlog >= BAD_REQUESTS_MIN);
        queued.filter_map(|(part, _)| Some((overload(part)?, part.clone()))).collect()
    }

    fn lost_replica(&self, name: &SmolStr, seen: &Observation) -> Weakness {
        let part = self.subject.part(name);
        if plan::replicas(part) == 1 {
            Weakness::SingleReplica
        } else if [Resource::Workers { part: name.clone() }, Resource::Cpu { part: name.clone() }]
            .iter()
            .any(|it| seen.exhausted.contains(it))
        {
            Weakness::NoHeadroom { part: name.clone() }
        } else if part.store().is_some_and(|store| store.is_primary_replica()) {
            Weakness::NeedsReplica { store: name.clone() }
        } else {
            Weakness::DeadReplicaKept
        }
    }

    /// A consumer's redeliveries are no storm, so the retries must be those of requests.
    fn retry_storm(&self, part: &SmolStr, seen: &Observation) -> Vec<(Weakness, SmolStr)> {
        if seen.attempts_per_hundred(part) < STORM_PER_HUNDRED {
            return Vec::new();
        }
        let of_users = u64::from(self.subject.scenario.client.attempts_max);
        let routes = self.subject.routes.iter().filter(|(_, route)| {
            route.hops_to(part).any(|hop| {
                let attempts =
                    route.chain(hop).map(|hop| u64::from(hop.call.policy.retries.attempts_max));
                attempts.fold(100 * of_users, u64::saturating_mul) > STORM_PER_HUNDRED
            })
        });
        routes.map(|(name, _)| (Weakness::RetryStorm, name.clone())).collect()
    }

    /// All endpoints of one outage are blamed on one resource: the deepest that any of them meets.
    fn outlasting(&self, failure: &Failure, seen: &Observation) -> Vec<(Weakness, SmolStr)> {
        let endpoints = Vec::from_iter(self.late_endpoints(failure, seen));
        let Some(first) = endpoints.first() else { return Vec::new() };
        let routes = endpoints.iter().map(|name| &self.subject.routes[*name]);
        let resource = match deepest_of(routes, &seen.exhausted_after) {
            Some(resource) if resource.is_capacity() => resource,
            // Breakers and health checks wait for as long as the file says, which makes a note and not a finding.
            Some(_) => return Vec::new(),
            None => Resource::Unknown { part: failure.part().unwrap_or(first).clone() },
        };
        let weakness = Weakness::Outlasts { resource };
        endpoints.into_iter().map(|endpoint| (weakness.clone(), endpoint.clone())).collect()
    }

    /// The endpoints that were still bad when they should have recovered.
    pub fn late_endpoints<'s>(
        &self,
        failure: &Failure,
        seen: &'s Observation,
    ) -> impl Iterator<Item = &'s SmolStr> + use<'s> {
        let allowed_ns = self.allowed_outage_ns(failure);
        // These go on for the whole run.
        let has_end = !matches!(
            failure,
            Failure::None | Failure::Rollout { .. } | Failure::HotKey | Failure::Poison { .. }
        );
        let late = seen
            .endpoints
            .iter()
            .filter(move |(_, served)| has_end && served.outage_ns > allowed_ns);
        late.map(|(name, _)| name)
    }

    /// A service that has crashed also needs the time to start.
    pub fn allowed_outage_ns(&self, failure: &Failure) -> u64 {
        let has_crashed = |name: &SmolStr| match failure {
            Failure::ReplicaLost { part } | Failure::Crash { part, .. } => part == name,
            failure => matches!(failure, Failure::RegionLost { .. }),
        };
        let crashed = self.subject.parts().filter(|part| has_crashed(&part.name));
        let starts_ns = crashed.filter_map(|part| Some(part.service()?.start_ns));
        self.timing.grace_ns() + starts_ns.max().unwrap_or(0)
    }

    /// Whether users call the replicas of a part directly. How they find another replica is outside the architecture.
    pub fn depends_on_users(&self, part: &str) -> bool {
        self.subject.routes.values().any(|route| route.is_entry(part))
            && plan::replicas(self.subject.part(part)) > 1
    }

    fn is_cache(&self, part: &str) -> bool {
        matches!(self.subject.part(part).kind, PartKind::Cache(_))
    }
}

/// Whether a part cannot keep up in a run without faults. Failures would then show nothing new.
pub(crate) fn is_overloaded(seen: &Observation) -> bool {
    let is_saturated = |resource: &Resource| matches!(resource, Resource::Workers { part } if seen.utilisation.get(part) >= Some(&990_000));
    seen.exhausted.iter().any(is_saturated)
}
