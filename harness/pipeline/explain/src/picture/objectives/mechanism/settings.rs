//! The setting that decides a miss. Only settings on the path of the bad requests are tried, and a rerun must confirm each.

use wrack_history::call_graph::{CallError, PartType};
use wrack_history::gate::Unit;
use wrack_history::mechanism::Mechanism;
use wrack_history::setting::Delay;
use wrack_history::sort::OrderBy;
use wrack_history::waterfall::{Wait, WaitKind};
use wrack_history::{NodeIndex, Run, Setting, SmolStr};
use wrack_metrics::{BadRequest, Profile};
use wrack_runner::RunRequest;
use wrack_runner::tuning::{CallKnob, Knob};

use super::{Miss, is_overload};
use crate::picture::objectives::harm::Period;
use crate::picture::objectives::reach::Reach;
use crate::rerun;

/// The number of duration parameters that are tried for one wait.
const TIMERS_MAX: usize = 2;

impl Miss<'_> {
    /// Each setting is changed by these factors, in this order. A long run begins with the change that most often suffices.
    fn factors(&self) -> [u32; 2] {
        if rerun::is_long(self.run) { [5, 2] } else { [2, 5] }
    }

    /// The first change that meets the SLO, or else the best one that halves the damage.
    pub(super) fn deciding_setting(&self, found: &[Mechanism]) -> Option<Mechanism> {
        let knobs = self.knobs(found);
        let changes = knobs.iter().flat_map(|knob| self.factors().map(|factor| (knob, factor)));
        let reruns = changes.filter_map(|(knob, factor)| self.trials.turned(knob, factor));
        let whole = self.damage(self.run)?;
        let mut best = None;
        let mut least = whole / 2;
        for (setting, rerun) in reruns.take(self.trials.affordable(2, 6)) {
            if self.has_side_effects(&rerun) {
                continue;
            }
            let Some(damage) = self.damage(&rerun) else { continue };
            let slo = &rerun.slos[self.place];
            let measured = slo.measured?.number;
            // Any change can tip a narrow miss by chance, so it must also remove a fifth of the damage.
            let is_met = slo.met == Some(true) && damage <= whole - whole / 5;
            if is_met {
                return Some(Mechanism::Setting { setting, measured, is_met });
            }
            if damage < least {
                least = damage;
                best = Some(Mechanism::Setting { setting, measured, is_met });
            }
        }
        best
    }

    /// The parameter that determines the length of a time without a leader.
    pub(super) fn failover_timer(&self, gap: Period) -> Option<(SmolStr, Setting)> {
        let group = self.reach.group();
        self.timers_near(gap.length_ns(), group.start).into_iter().find_map(|knob| {
            let (setting, rerun) = self.trials.turned(&knob, self.factors()[0])?;
            let gaps =
                Reach::new(self.run, &rerun.facts, &rerun.faults, group.clone()).leaderless();
            let same = gaps.into_iter().find(|other| other.overlaps(gap))?;
            (5 * same.length_ns() <= 4 * gap.length_ns()).then_some((setting.name, setting.value))
        })
    }

    /// How far the metric is from its ideal; `None` if that is not known.
    fn damage(&self, run: &Run) -> Option<u64> {
        let slo = run.slos.get(self.place).filter(|slo| slo.met.is_some())?;
        let measured = slo.measured?;
        Some(match (measured.higher_is_better, measured.unit) {
            (false, _) => measured.number,
            (true, Unit::PerMillion) => 1_000_000_u64.saturating_sub(measured.number),
            (true, _) => slo.limit?.saturating_sub(measured.number),
        })
    }

    /// Whether a rerun pays for its improvement: with failed requests, a new anomaly or another missed SLO.
    fn has_side_effects(&self, rerun: &Run) -> bool {
        let mut slos = self.run.slos.iter().zip(&rerun.slos);
        100 * rerun.counts.ok < 99 * self.run.counts.ok
            || rerun.anomalies().any(|new| self.run.anomalies().all(|old| old.code != new.code))
            || slos.any(|(before, after)| before.met == Some(true) && after.met == Some(false))
    }

    /// The settings that could matter, the likeliest first.
    fn knobs(&self, found: &[Mechanism]) -> Vec<Knob> {
        let store = self.run.call_graph.as_ref().map(|_| self.reach.group().start);
        match found.first() {
            Some(Mechanism::NoLeader { timer: Some((name, _)), .. }) => {
                return vec![Knob::Shorter(name.clone(), store)];
            }
            Some(Mechanism::Path(_)) => return self.knobs_on_path(found),
            Some(Mechanism::Overloaded { node, .. }) => return vec![Knob::Workers(*node)],
            _ => {}
        }
        let parts = self.run.call_graph.iter().flat_map(|graph| &graph.parts);
        let caches = parts.filter(|part| part.kind == PartType::Cache).map(|part| part.nodes.start);
        let durations = self.timers(None).into_iter().map(|(name, _)| name);
        match self.profile {
            Profile::CacheMisses => {
                caches.map(Knob::LongerTtl).chain(durations.map(Knob::Longer)).collect()
            }
            Profile::Changes(..) | Profile::StaleHits => caches
                .map(Knob::ShorterTtl)
                .chain(durations.map(|name| Knob::Shorter(name, None)))
                .collect(),
            _ => Vec::new(),
        }
    }

    fn knobs_on_path(&self, found: &[Mechanism]) -> Vec<Knob> {
        let Some(paths) = self.paths else { return Vec::new() };
        let is_request = matches!(self.profile, Profile::Requests(_));
        let mut knobs = Vec::new();
        let calls = paths.typical.spans.iter().map(|span| &span.wait);
        let calls = calls.filter(|wait| matches!(wait.kind, WaitKind::Call(_)));
        let call = |knob, wait: &Wait| match knob {
            _ if self.reach.is_server(wait.node) => Knob::Call(knob, wait.node, wait.peer),
            CallKnob::Attempts => Knob::ClientAttempts,
            _ => Knob::ClientTimeout,
        };
        let has_retries = |one: &Mechanism| {
            matches!(one, Mechanism::Retries { .. } | Mechanism::RetryLayers { .. })
        };
        if self.profile == Profile::Requests(BadRequest::Retried) || found.iter().any(has_retries) {
            knobs.extend(calls.clone().next().map(|wait| call(CallKnob::Attempts, wait)));
        }
        let earlier = found.iter().filter_map(|one| match one {
            Mechanism::EarlierCalls(wait) | Mechanism::HealthChecks(wait) => Some(wait),
            _ => None,
        });
        for wait in paths.suspects().chain(earlier) {
            match wait.kind {
                _ if is_overload(wait) => {
                    knobs.extend([Knob::Workers(wait.node), Knob::RateLimit(wait.node)]);
                }
                WaitKind::Blocked | WaitKind::Redelivery => knobs.push(Knob::Redelivery(wait.node)),
                WaitKind::Pool | WaitKind::Failed(CallError::Limit) => {
                    knobs.push(call(CallKnob::Limit, wait))
                }
                WaitKind::Failed(CallError::BreakerOpen) => {
                    knobs.push(call(CallKnob::BreakerTime, wait))
                }
                WaitKind::Lost | WaitKind::Unreachable(_) if is_request => {
                    knobs.extend(
                        [CallKnob::HealthInterval, CallKnob::Timeout].map(|knob| call(knob, wait)),
                    );
                }
                // A balancer goes on calling a replica that fails, until its health checks notice.
                WaitKind::Rejected(_) if is_request => {
                    let to_replica = calls.clone().find(|other| other.peer == wait.node);
                    let checked = to_replica.filter(|other| self.reach.is_server(other.node));
                    knobs.extend(checked.map(|other| call(CallKnob::HealthInterval, other)));
                }
                WaitKind::Work if !is_request && self.run.call_graph.is_some() => {
                    knobs.extend(
                        paths.typical.spans.iter().map(|span| Knob::Concurrency(span.wait.node)),
                    );
                }
                WaitKind::Timer
                | WaitKind::Work
                | WaitKind::Held
                | WaitKind::Resending
                | WaitKind::Lost => {
                    knobs.push(Knob::Poll(wait.node));
                    knobs.extend(self.timers_near(paths.typical.length_ns(), wait.node));
                }
                _ => {}
            }
        }
        let mut distinct = Vec::new();
        for knob in knobs {
            if !distinct.contains(&knob) {
                distinct.push(knob);
            }
        }
        distinct
    }

    /// The duration parameters that could account for a wait at a node, the closest first.
    fn timers_near(&self, ns: u64, node: NodeIndex) -> Vec<Knob> {
        let store = self.run.call_graph.as_ref().map(|_| node);
        // Queueing can multiply a short service time.
        let mut timers = self.timers(store);
        timers.retain(|(_, timer_ns)| ns / 50 < *timer_ns && timer_ns / 4 < ns);
        timers.order_by(|(_, timer_ns)| timer_ns.abs_diff(ns));
        timers.into_iter().take(TIMERS_MAX).map(|(name, _)| Knob::Shorter(name, store)).collect()
    }

    /// The duration parameters of the design, or of the store with this node, each with its longest value.
    fn timers(&self, store: Option<NodeIndex>) -> Vec<(SmolStr, u64)> {
        let architecture = self.case.scenario.architecture.as_ref();
        let store =
            architecture.zip(store).and_then(|(all, node)| all.part(all.part_of(node)?).store());
        let design = RunRequest::new(self.case, self.run.seed).cluster().settings;
        let settings = store.map_or(&design, |store| &store.settings);
        // The runner adds settings that describe the scenario, and that a user cannot change.
        let parameters = store.map_or(self.case.design.info, |store| store.design).parameters;
        let timer = |name: &'static str| match *settings.0.get(name)? {
            Setting::Duration(ns) | Setting::Delay(Delay::Uniform { max_ns: ns, .. }) => {
                Some((name.into(), ns))
            }
            _ => None,
        };
        parameters.iter().filter_map(|parameter| timer(parameter.name)).collect()
    }
}
