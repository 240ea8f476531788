//! Mechanisms that take another run of the seed: with its messages, with a shorter timer, or without distances.
//!
//! Real programs are not repeated for this.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::gate::Unit;
use wrack_history::mechanism::{Absence, Mechanism};
use wrack_history::run::Slo;
use wrack_history::setting::Delay;
use wrack_history::sort::OrderBy;
use wrack_history::{NodeIndex, Setting, SmolStr, TraceEvent, TraceKind, TracedMessage};
use wrack_runner::{Case, RunRequest, Sampling};
use wrack_scenario::{Expectation, Scenario};
use wrack_sim::TraceLevel;

use super::Miss;
use super::harm::Span;
use super::reach::Reach;
use crate::picture::objectives::trials::repeated;

/// The number of parameters that are tried.
const TIMERS_MAX: usize = 2;
/// About this many messages are traced.
const MESSAGES_MAX: u64 = 100_000;

/// A duration parameter of the design, and the variant in which it has half its value.
struct Halved {
    name: SmolStr,
    value: Setting,
    variant: Expectation,
}

impl Miss<'_> {
    /// The parameter that determines the length of a time without a leader.
    pub(super) fn failover_timer(&self, gap: Span) -> Option<(SmolStr, Setting)> {
        let shortens_gap = |halved: &Halved| {
            let case = Case { variant: &halved.variant, ..self.case };
            let record = RunRequest::new(case, self.run.seed).execute();
            let gaps = Reach::new(self.run, &record.recording.facts, &record.faults).leaderless();
            let same = gaps.into_iter().find(|other| other.overlaps(gap));
            same.is_some_and(|other| 5 * other.length_ns() <= 4 * gap.length_ns())
        };
        let halved = self.timers_near(gap.length_ns()).into_iter().find(shortens_gap)?;
        Some((halved.name, halved.value))
    }

    /// The parameter that determines a duration which misses its SLO.
    pub(super) fn timer(&self) -> Option<Mechanism> {
        let measured = self.objective.slo.measured.filter(|measured| measured.unit == Unit::Ns)?;
        // A fault that adds to the delay would mask the timer's share of it.
        let calm =
            self.is_worsened.then(|| Scenario { faults: Vec::new(), ..self.case.scenario.clone() });
        let case = Case { scenario: calm.as_ref().unwrap_or(self.case.scenario), ..self.case };
        let duration = |case: Case<'_>| {
            Some(self.measure(case).filter(|slo| slo.met.is_some())?.measured?.number)
        };
        let whole = if self.is_worsened { duration(case)? } else { measured.number };
        self.timers_near(whole).into_iter().find_map(|Halved { name, value, variant }| {
            let mut halved = duration(Case { variant: &variant, ..case })?;
            if 3 * halved > 2 * whole {
                return None;
            }
            if self.is_worsened {
                halved = duration(Case { variant: &variant, ..self.case })?;
            }
            (halved < measured.number).then_some(Mechanism::Timer { name, value, halved })
        })
    }

    /// The parameters that could account for a duration, the closest first.
    fn timers_near(&self, ns: u64) -> Vec<Halved> {
        if !self.case.is_cheap_to_repeat() {
            return Vec::new();
        }
        let settings = RunRequest::new(self.case, self.run.seed).cluster().settings;
        // Without faults, results vary little by chance, and queueing can multiply a short service time.
        let shortest_ns = if self.run.faults.is_empty() { ns / 50 } else { ns / 3 };
        let mut timers = Vec::new();
        for (name, value) in &settings.0 {
            let (longest_ns, half) = match *value {
                Setting::Duration(ns) => (ns, Setting::Duration(ns / 2)),
                Setting::Delay(Delay::Uniform { min_ns, max_ns }) => {
                    (max_ns, Setting::Delay(Delay::uniform(min_ns / 2, max_ns / 2)))
                }
                _ => continue,
            };
            if shortest_ns < longest_ns && longest_ns / 3 < ns {
                let mut variant = self.case.variant.clone();
                variant.parameters.0.insert(name.clone(), half);
                timers.push((
                    longest_ns.abs_diff(ns),
                    Halved { name: name.clone(), value: value.clone(), variant },
                ));
            }
        }
        timers.order_by(|(distance, _)| *distance);
        timers.into_iter().take(TIMERS_MAX).map(|(_, halved)| halved).collect()
    }

    pub(super) fn cross_region(&self) -> Option<Mechanism> {
        let is_duration = self.objective.slo.measured?.unit == Unit::Ns;
        if !is_duration || self.case.scenario.routes.is_empty() || !self.case.is_cheap_to_repeat() {
            return None;
        }
        let scenario = &Scenario { routes: Vec::new(), ..self.case.scenario.clone() };
        if self.measure(Case { scenario, ..self.case })?.met != Some(true) {
            return None;
        }
        let regions = self.run.regions.by_member();
        let region = |node: NodeIndex| {
            regions.get(self.run.nodes[usize::from(node)].as_str()).map(|region| &region.name)
        };
        let mut distant = BTreeMap::<_, usize>::new();
        for request in self.harm.requests() {
            let Some(term) = self.reach.leader(request.at_ns) else { continue };
            if region(term.node) != region(self.reach.client(request.client)) {
                *distant.entry((term.role.clone(), term.node)).or_default() += 1;
            }
        }
        let leader = distant.into_iter().find(|(_, count)| self.harm.is_majority(*count));
        let leader = leader.map(|(leader, _)| leader);
        let has_moved = leader
            .as_ref()
            .is_some_and(|(_, node)| region(*node) != region(self.reach.terms[0].node));
        Some(Mechanism::CrossRegion { leader, has_moved })
    }

    /// Most bad requests were sent to one node that their client could not reach.
    pub(super) fn futile_attempts(&self) -> Option<Mechanism> {
        let bad = BTreeSet::from_iter(
            self.harm.requests().filter_map(|request| Some(request.operation?.id)),
        );
        let mut traced = BTreeSet::new();
        let mut futile = BTreeMap::<_, BTreeSet<u64>>::new();
        for (event, message) in self.messages_sent(self.harm.span()?)? {
            let [operation] = message.operations[..] else { continue };
            if self.reach.servers().contains(&event.node) || !bad.contains(&operation) {
                continue;
            }
            traced.insert(operation);
            let is_cut_off = !self.reach.are_linked(event.node, event.peer, event.ns);
            if let Some(absence) =
                self.reach.stop(event.peer, event.ns).or(is_cut_off.then_some(Absence::CutOff))
            {
                futile.entry((event.peer, absence)).or_default().insert(operation);
            }
        }
        futile.retain(|_, operations| 2 * operations.len() > traced.len());
        let [(node, absence)] = Vec::from_iter(futile.into_keys())[..] else { return None };
        // A refused connection costs no time, so it cannot be the reason.
        let timeout_ns = self.case.scenario.client.timeout_ns;
        (self.harm.median_ns() >= timeout_ns).then_some(Mechanism::FutileAttempts {
            node,
            absence,
            timeout_ns,
        })
    }

    /// The messages that were sent in a span, or in its first part if there are too many.
    pub(super) fn messages_sent(&self, span: Span) -> Option<Vec<(TraceEvent, TracedMessage)>> {
        if !self.case.is_cheap_to_repeat() {
            return None;
        }
        let end_ns = self.run.phases.end_ns.max(1);
        let affordable_ns = (end_ns / self.run.messages.max(1)).saturating_mul(MESSAGES_MAX);
        let window = (span.from_ns, span.from_ns + span.length_ns().min(affordable_ns));
        let sampling = Sampling { windows: vec![window], step_ns: end_ns, is_monitored: false };
        let request = RunRequest {
            trace: TraceLevel::Events,
            sampling: Some(&sampling),
            ..RunRequest::repeating(self.case, self.run)
        };
        let mut trace = request.execute().recording.trace;
        let sent = trace.events.iter().filter(|event| event.kind == TraceKind::Send);
        Some(
            sent.filter_map(|event| Some((*event, trace.messages.remove(&event.detail)?)))
                .collect(),
        )
    }

    fn measure(&self, case: Case<'_>) -> Option<Slo> {
        Some(repeated(case, self.run.seed).into_iter().nth(self.place)?.slo)
    }
}
