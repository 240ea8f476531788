//! Finds out how a run came to miss an SLO. The profile of the metric decides what is looked at.
//!
//! For requests and changes, their paths come first. A state of the cluster, such as a time without a leader, gives a path its
//! familiar name if most of the bad samples fall into that state. No rule knows a particular design.

mod callers;
mod fan_out;
mod leadership;
mod load;
mod settings;

use std::collections::BTreeSet;
use std::ops::Range;

use wrack_history::call_graph::{CallError, NO_REQUEST};
use wrack_history::duration::SECOND;
use wrack_history::mechanism::{Absence, Mechanism};
use wrack_history::objective_chart::Blame;
use wrack_history::waterfall::{Subject, Wait, WaitKind};
use wrack_history::{Fact, FactRecord, MetricId, NodeIndex, Run};
use wrack_metrics::{BadRequest, Flow, LateChange, MetricSources, Profile};
use wrack_runner::Case;
use wrack_scenario::Objective;
use wrack_sim::wire::OVERLOADED;

use super::Sampled;
use super::harm::{Harm, Period};
use super::path::Paths;
use super::reach::Reach;
use super::trials::Trials;

/// A missed SLO, with what is known about its run.
pub(super) struct Miss<'a> {
    pub run: &'a Run,
    pub case: Case<'a>,
    pub facts: &'a [FactRecord],
    /// The position of the SLO.
    pub place: usize,
    /// `None` for the error budget of `[alert]`.
    pub slo: Option<&'a Objective>,
    pub profile: Profile,
    pub objective: &'a Sampled,
    pub blame: Option<Blame>,
    pub harm: &'a Harm<'a>,
    pub paths: Option<&'a Paths<'a>>,
    pub reach: Reach,
    pub trials: &'a Trials<'a>,
}

/// The nodes whose roles matter: all nodes of a design; in an architecture, the part that is selected or on the path.
pub(super) fn group(
    run: &Run,
    slo: Option<&Objective>,
    paths: Option<&Paths<'_>>,
) -> Range<NodeIndex> {
    let Some(graph) = &run.call_graph else {
        return 0..(run.nodes.len() - run.clients as usize) as NodeIndex;
    };
    let roles = run.facts.iter().filter(|record| matches!(record.fact, Fact::Role { .. }));
    let with_roles = BTreeSet::from_iter(roles.map(|record| record.node));
    let place = slo.and_then(|slo| slo.selection.place.as_ref()).map(ToString::to_string);
    let part = graph.parts.iter().find(|part| match (paths, &place) {
        (Some(paths), _) => {
            let mut nodes = paths.suspects().flat_map(|wait| [wait.node, wait.peer]);
            nodes.any(|node| part.nodes.contains(&node) && with_roles.contains(&node))
        }
        (None, Some(name)) => part.name == *name,
        (None, None) => with_roles.iter().any(|node| part.nodes.contains(node)),
    });
    part.map_or(0..0, |part| part.nodes.clone())
}

impl Miss<'_> {
    /// The main reason, followed by what made it worse and what would help. Without a reason, it starts with what is known.
    pub fn mechanisms(&self) -> Vec<Mechanism> {
        let mut found = self.reasons();
        if found.is_empty() {
            found.extend(self.harm.symptoms().or_else(|| self.occurrences()));
        }
        if !matches!(found.first(), Some(Mechanism::ClientsCutOff { .. })) {
            found.extend(self.harm.clients());
        }
        found.extend(self.killed());
        found.extend(self.failed_action());
        found.extend(self.deciding_setting(&found));
        found
    }

    /// The replicas that the platform killed before the harm ended, in a part that requests waited for.
    fn killed(&self) -> Option<Mechanism> {
        let until_ns = self.harm.span()?.to_ns;
        let parts = &self.run.call_graph.as_ref()?.parts;
        let nodes = Vec::from_iter(self.suspects().flat_map(|wait| [wait.node, wait.peer]));
        let is_suspect = |name: &str| {
            parts
                .iter()
                .any(|part| part.name == name && nodes.iter().any(|node| part.nodes.contains(node)))
        };
        let mut services =
            self.run.usage.services.iter().filter(|service| is_suspect(&service.name));
        services.find_map(|service| {
            let first = *service.kills.first().filter(|kill| kill.ns <= until_ns)?;
            let count =
                service.kills.iter().filter(|kill| kill.reason == first.reason).count() as u64;
            Some(Mechanism::Killed { first, count })
        })
    }

    fn reasons(&self) -> Vec<Mechanism> {
        let main = match self.profile {
            Profile::Requests(bad) if !self.harm.bad.is_empty() => return self.of_requests(bad),
            Profile::Requests(BadRequest::FailedWrite) | Profile::LostWrites => {
                self.lossy_failover().or_else(|| self.violation("LOST"))
            }
            Profile::Requests(_)
                if self.slo.is_some_and(|slo| slo.metric == MetricId::Throughput) =>
            {
                // Under steady overload, all requests are equally slow, so none stands out.
                if self.has_backlog_of_requests() {
                    return self.busy_workers();
                }
                Some(Mechanism::LowLoad)
            }
            Profile::Requests(_) => None,
            Profile::StaleHits => self.stale_hits(),
            Profile::Changes(Flow::Any, LateChange::OverLimit) if self.paths.is_none() => {
                self.stale_hits()
            }
            Profile::Changes(..) => {
                let mut found = self.no_consumer().map_or_else(|| self.of_paths(), |gap| vec![gap]);
                found.extend(self.backlog());
                return found;
            }
            Profile::Leaderless => return self.of_leaderless_time(),
            Profile::LeaderChanges => self.churn().or_else(|| self.no_leader()),
            Profile::TwoLeaders => self.two_leaders(),
            Profile::Workers => return self.busy_workers(),
            Profile::CacheMisses => {
                let sources = MetricSources::new(self.run, self.facts);
                let misses = self.slo.map(|slo| sources.cache_misses(slo));
                misses.filter(|misses| *misses != Default::default()).map(Mechanism::CacheMisses)
            }
            Profile::Violations(code) => {
                let is_of_duplicates =
                    self.slo.is_some_and(|slo| slo.metric == MetricId::DuplicateEffects);
                let violation = self.violation(code);
                if violation.is_none() && is_of_duplicates {
                    return self.repeated_calls().unwrap_or_default();
                }
                violation
            }
            Profile::Incidents => None,
            Profile::Siblings => Some(Mechanism::ConcurrentWrites),
            Profile::DroppedWrites => Some(Mechanism::OlderWriteWon),
            Profile::DiskWrites => {
                Some(Mechanism::DiskWrites { nodes: self.reach.group().len() as u32 })
            }
            Profile::Alerting => {
                let length_ns = self.harm.span().map_or(0, Period::length_ns);
                Some(Mechanism::SlowBurn { failed: self.harm.bad.len() as u64, length_ns })
            }
        };
        Vec::from_iter(main)
    }

    fn of_requests(&self, bad: BadRequest) -> Vec<Mechanism> {
        // Requests that waited for a resource were not held up by an election.
        let has_waited_for_resource = self.suspects().next().is_some_and(|wait| {
            use WaitKind::{Disk, Network, Pool, Queue, Throttled, Work};
            matches!(wait.kind, Disk | Network | Pool | Queue | Throttled | Work)
        });
        if !has_waited_for_resource {
            if let Some(found) = self.no_quorum(&self.reach) {
                return found;
            }
            let state =
                self.no_leader().or_else(|| self.clients_cut_off()).or_else(|| self.churn());
            if let Some(state) = state {
                return vec![state];
            }
        }
        let mut found = self.of_paths();
        if found.is_empty() {
            found.extend(self.total_outage().or_else(|| self.harm.symptoms()));
        }
        if bad == BadRequest::Retried || self.suspects().any(is_overload) {
            found.extend(self.retries());
        }
        found
    }

    /// The paths, each followed by what was behind its longest wait or its error.
    fn of_paths(&self) -> Vec<Mechanism> {
        let Some(paths) = self.paths else { return Vec::new() };
        let mut found = vec![Mechanism::Path(paths.summaries[0].clone())];
        let behind = |wait: &Wait| match wait.kind {
            _ if is_overload(wait) => {
                let period = Period { from_ns: paths.typical.from_ns, to_ns: paths.typical.to_ns };
                let held =
                    load::workers_held(paths.tracer.run, paths.tracer.tasks, wait.node, period);
                let held = held.or_else(|| load::workers_taken(paths, wait.node));
                let out = self.out_of_rotation(wait.node);
                Vec::from_iter(self.overload(wait.node).into_iter().chain(out).chain(held))
            }
            WaitKind::Pool | WaitKind::Failed(CallError::Limit) => self
                .transaction_held(paths, wait.peer)
                .map_or_else(|| earlier_calls(paths, wait, false), |held| vec![held]),
            WaitKind::Redelivery => Vec::from_iter(self.failed_in_consumer(wait.peer)),
            WaitKind::Timer | WaitKind::Held if paths.typical.subject == Subject::Change => {
                Vec::from_iter(self.replica_lag(wait.node, paths.typical.length_ns()))
            }
            WaitKind::RowLock => Vec::from_iter(
                self.deadlocks(paths, wait.node)
                    .or_else(|| self.transaction_held(paths, wait.node)),
            ),
            WaitKind::Failed(CallError::BreakerOpen | CallError::NoReplica) => {
                let mut found = earlier_calls(paths, wait, true);
                if found.is_empty() {
                    found.extend(self.out_of_rotation(wait.peer));
                    found.extend(self.overload(wait.peer));
                }
                found
            }
            WaitKind::Unreachable(Absence::CutOff) | WaitKind::Lost
                if matches!(self.profile, Profile::Requests(_)) =>
            {
                Vec::from_iter(self.no_failover(wait.node))
            }
            _ => Vec::new(),
        };
        found
            .extend(paths.suspects().map(behind).find(|some| !some.is_empty()).unwrap_or_default());
        if let Some(
            Mechanism::WorkersHeld(wait)
            | Mechanism::TransactionHeld(wait)
            | Mechanism::EarlierCalls(wait)
            | Mechanism::HealthChecks(wait),
        ) = found.last()
        {
            found.extend(self.no_quorum_in_part(wait.peer));
        }
        found.extend(self.suspects().find_map(|wait| self.no_retry_budget(wait.peer)));
        found.extend(fan_out::find(paths));
        found.extend(paths.summaries[1..].iter().cloned().map(Mechanism::Path));
        found
    }

    /// The holder of a lease also loses it if the store of that lease has no quorum.
    fn of_leaderless_time(&self) -> Vec<Mechanism> {
        if let Some(found) = self.no_quorum(&self.reach) {
            return found;
        }
        let mut found = Vec::from_iter(self.churn().or_else(|| self.no_leader()));
        if let Some(architecture) = &self.case.scenario.architecture
            && let Some(part) = architecture.part_of(self.reach.group().start)
            && let Some(service) = architecture.part(part).service()
            && let Some(lease) = &service.lease
        {
            let store = architecture.part(service.links[lease.store.link].to[0]);
            found.extend(self.no_quorum_in_part(store.nodes.start));
        }
        found
    }

    fn no_quorum_in_part(&self, node: NodeIndex) -> Vec<Mechanism> {
        let mut parts = self.run.call_graph.iter().flat_map(|graph| &graph.parts);
        let Some(part) = parts.find(|part| part.nodes.contains(&node)) else { return Vec::new() };
        let reach = Reach::new(self.run, self.facts, &self.run.faults, part.nodes.clone());
        self.no_quorum(&reach).unwrap_or_default()
    }

    /// The caches of an architecture hold data of several stores, which its facts do not tell apart.
    fn stale_hits(&self) -> Option<Mechanism> {
        let count = MetricSources::new(self.run, self.facts).stale_hits();
        (count > 0 && self.run.call_graph.is_none()).then_some(Mechanism::StaleHits { count })
    }

    fn suspects(&self) -> impl Iterator<Item = &Wait> {
        self.paths.into_iter().flat_map(Paths::suspects)
    }

    /// No request succeeded while the nodes of the blamed fault were stopped. Real programs have no paths that could say more.
    fn total_outage(&self) -> Option<Mechanism> {
        let span = Period::of_fault(&self.run.faults[self.blame?.fault()?], self.run)?;
        let stop = |node| self.reach.stop(node, span.from_ns.midpoint(span.to_ns));
        let absence = self.reach.group().find_map(stop)?;
        let is_absent = |node: &NodeIndex| {
            self.reach.changes_in(span).all(|ns| self.reach.stop(*node, ns) == Some(absence))
        };
        let nodes = Vec::from_iter(self.reach.group().filter(is_absent));
        let mut served = self.run.history.operations.iter().filter(|operation| operation.is_ok());
        let is_total =
            !served.any(|ok| span.contains(ok.invoke.ns) && span.contains(ok.complete.ns));
        (is_total && !nodes.is_empty() && self.harm.is_mostly_in(span)).then_some(
            Mechanism::Unavailable { nodes, absence, length_ns: span.length_ns(), is_total },
        )
    }

    fn clients_cut_off(&self) -> Option<Mechanism> {
        if self.run.call_graph.is_some() {
            return None;
        }
        let fault = self.blame?.fault()?;
        let span = Period::of_fault(&self.run.faults[fault], self.run)?;
        let mut clients = BTreeSet::new();
        let mut requests = 0;
        let mut leader = None;
        for request in self.harm.bad.iter().filter(|request| span.contains(request.from_ns)) {
            let client = self.harm.client(request)?;
            let can_reach = |node| self.reach.are_linked(client, node, request.from_ns);
            if self.reach.group().any(can_reach) {
                let term = self.reach.leader(request.from_ns);
                let Some(term) = term.filter(|term| !can_reach(term.node)) else { continue };
                leader = Some((term.role.clone(), term.node));
            }
            clients.insert(client);
            requests += 1;
        }
        self.harm.is_majority(requests).then_some(Mechanism::ClientsCutOff {
            clients: clients.len() as u32,
            leader,
            length_ns: span.length_ns(),
        })
    }

    /// The deadlocks at a store, if it ended one during the typical bad request.
    fn deadlocks(&self, paths: &Paths<'_>, node: NodeIndex) -> Option<Mechanism> {
        let all = self.run.call_graph.as_ref()?.deadlocks.iter().filter(|(_, at)| *at == node);
        let request = paths.typical.from_ns..=paths.typical.to_ns;
        let count = all.clone().count() as u64;
        all.map(|(ns, _)| ns)
            .any(|ns| request.contains(ns))
            .then_some(Mechanism::Deadlocks { node, count })
    }

    /// A call to another part that kept a transaction on this store open for most of the typical bad request.
    fn transaction_held(&self, paths: &Paths<'_>, store: NodeIndex) -> Option<Mechanism> {
        let architecture = self.case.scenario.architecture.as_ref()?;
        let store = architecture.part_of(store)?;
        let period = Period { from_ns: paths.typical.from_ns, to_ns: paths.typical.to_ns };
        let is_in_transaction = |call: &Wait| {
            let service = architecture.part(architecture.part_of(call.node)?).service()?;
            let callee = architecture.part_of(call.peer)?;
            Some(callee != store && service.calls_only_in_transactions(callee, store))
        };
        let task = paths.tracer.tasks.iter().find(|task| {
            matches!(task.wait.kind, WaitKind::Call(_))
                && task.served != NO_REQUEST
                && 2 * period.clip(task.from_ns, task.to_ns).length_ns() > period.length_ns()
                && is_in_transaction(&task.wait) == Some(true)
        })?;
        Some(Mechanism::TransactionHeld(task.wait.clone()))
    }

    fn violation(&self, code: &str) -> Option<Mechanism> {
        let anomaly = self.run.anomalies().find(|anomaly| anomaly.code == code)?;
        Some(Mechanism::Violation { code: anomaly.code.clone() })
    }

    /// When the bad samples were taken. An incident also has the node that reported it.
    fn occurrences(&self) -> Option<Mechanism> {
        let Period { from_ns, to_ns } = self.harm.span()?;
        let reporter = |period: &Period| {
            let position = self.facts.partition_point(|record| record.ns < period.from_ns);
            Some(self.facts.get(position).filter(|record| record.ns == period.from_ns)?.node)
        };
        let mut nodes = BTreeSet::new();
        if matches!(self.profile, Profile::Incidents | Profile::Violations(_)) {
            nodes.extend(self.harm.periods.iter().filter_map(reporter));
        }
        Some(Mechanism::Occurrences { from_ns, to_ns, nodes: Vec::from_iter(nodes) })
    }

    fn failed_action(&self) -> Option<Mechanism> {
        let span = self.harm.span()?;
        let fault = self.run.faults.iter().position(|action| {
            action.injected_ns.is_some_and(|ns| span.contains(ns))
                && self.run.outcome_of(action).is_some_and(|outcome| outcome.is_unfinished())
        })?;
        Some(Mechanism::FailedAction { fault })
    }
}

/// What became of the calls or health checks that made a node hold back further calls.
fn earlier_calls(paths: &Paths<'_>, wait: &Wait, must_have_failed: bool) -> Vec<Mechanism> {
    // A breaker may have opened long before the traced time, and older calls in the trace had nothing to do with that.
    let is_breaker = wait.kind == WaitKind::Failed(CallError::BreakerOpen);
    let opened_by = if is_breaker { paths.last_failed_call(wait) } else { None };
    let traced = paths
        .earlier_call(wait, must_have_failed)
        .filter(|(call, _)| opened_by.is_none_or(|failed| failed.start_ns <= call.to_ns + SECOND));
    let Some((call, fate)) = traced else {
        let error = opened_by.and_then(|failed| failed.error);
        let fate = error.map(|error| WaitKind::Failed(error).between(wait.node, wait.peer));
        return Vec::from_iter(fate.map(Mechanism::EarlierCalls));
    };
    let period = Period { from_ns: call.from_ns, to_ns: call.to_ns };
    let held = if is_overload(&fate) {
        load::workers_held(paths.tracer.run, paths.tracer.tasks, fate.node, period)
    } else {
        None
    };
    let is_check = call.served == NO_REQUEST && wait.kind == WaitKind::Failed(CallError::NoReplica);
    let first =
        if is_check { Mechanism::HealthChecks(fate) } else { Mechanism::EarlierCalls(fate) };
    [first].into_iter().chain(held).collect()
}

/// Whether a request queued for a worker, or was turned away for lack of one.
fn is_overload(wait: &Wait) -> bool {
    wait.kind == WaitKind::Queue || wait.kind == WaitKind::Rejected(OVERLOADED.into())
}
