//! Takes whatever is tested through the phases of a run.
//!
//! 1. Clients run their operations, under faults and then in a quiet period.
//! 2. Pending work is completed. A message on which an acknowledged write depends may still be in
//!    flight when the clients stop. If the run were judged then, the write would seem lost.
//! 3. Final reads record the resulting state.

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;

use wrack_history::MetricId;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::event::{Event, EventKind};
use wrack_history::fault::ResolvedFault;
use wrack_history::run::Phases;
use wrack_nemesis::Nemesis;
use wrack_scenario::Scenario;
use wrack_sim::Recording;
use wrack_sim::chance::Digest;
use wrack_sim::driver::{Doubt, Driver, Pending, Refusal, Start, Stopped};
use wrack_sim::platform::Platform;
use wrack_sim::{EngineConfig, NodeId, TraceLevel};

use crate::budget::Budget;
use crate::clients::ClientSet;
use crate::early::{self, Early};
use crate::monitor::LiveMonitor;
use crate::progress::Reporter;
use crate::record::Record;
use crate::request::{RunRequest, phases};
use crate::timing::overtime::Overtime;
use crate::unread_clocks::ClockCounter;
use crate::watch::{Samples, Watch};
use crate::{routes, timing};

/// The time between two looks into a simulator, if nothing asks for more.
const STEP_NS: u64 = 10 * SECOND;
/// The time between two questions for pending work.
const PENDING_EVERY_NS: u64 = 100 * MILLISECOND;
/// The time between two questions whether the final reads are complete.
const FINISHED_EVERY_NS: u64 = 50 * MILLISECOND;
/// If this machine kept an event waiting for longer, times of the run prove nothing.
const LATE_NS_MAX: u64 = 500 * MILLISECOND;
/// The maximum number of operations for which memory is reserved in advance.
const OPERATIONS_EXPECTED_MAX: usize = 10_000_000;

/// Starts what is tested.
pub(crate) type Starter = fn(&RunRequest<'_>, Start) -> Result<Box<dyn Driver>, Refusal>;

/// Executes a request: starts its driver, takes it through all phases, and stops it.
pub fn drive(
    request: &RunRequest<'_>,
    client_set: ClientSet,
    starter: impl FnOnce(&RunRequest<'_>, Start) -> Result<Box<dyn Driver>, Refusal>,
) -> Record {
    drive_on(None, request, client_set, starter)
}

/// Like [`drive`], and lets actions change an architecture through its platform.
pub(crate) fn drive_on(
    platform: Option<Rc<dyn Platform>>,
    request: &RunRequest<'_>,
    client_set: ClientSet,
    starter: impl FnOnce(&RunRequest<'_>, Start) -> Result<Box<dyn Driver>, Refusal>,
) -> Record {
    let (names, readers) = (client_set.names.clone(), client_set.readers.clone());
    let settles_within_ns = client_set.settles_within_ns;
    let uneven_load = client_set.uneven_load.clone();
    let Prepared { start, nemesis, watch } = prepare(request, client_set);
    if let Some(platform) = platform {
        nemesis.borrow_mut().use_platform(platform);
    }
    let refused = |refusal| Record::refused(&request.scenario.nodes, refusal);
    let mut driver = match starter(request, start) {
        Ok(driver) => driver,
        Err(refusal) => return refused(refusal),
    };
    let mut clock_counters = ClockCounter::for_scenario(request.scenario);
    for counter in &mut clock_counters {
        driver.apply(&mut |world| counter.start(world));
    }
    let mut state = RunState {
        request,
        driver,
        nemesis: &nemesis,
        watch: &watch,
        budget: Budget::from_scenario(request.scenario),
        early: Early::from_request(request),
        progress: Reporter::new(request),
        unsettled: None,
        is_settled: false,
        phases: phases(request.scenario),
    };
    let early_end = state.load().and_then(|()| state.end(readers, settles_within_ns)).err();
    let RunState { driver, unsettled, is_settled, phases, .. } = state;
    let Stopped {
        mut recording,
        mut events,
        logs,
        transfers,
        mut doubts,
        late_ns,
        end_ns,
        redactor,
    } = driver.stop();
    events.extend(uneven_load.map(|note| Event {
        ns: end_ns,
        node: 0,
        kind: EventKind::Note(note),
    }));
    let is_complete = early_end.is_none();
    let ended_early = matches!(early_end, Some(EarlyEnd::Enough));
    match early_end {
        Some(EarlyEnd::Doubt(Doubt::Refused(refusal))) => return refused(refusal),
        Some(EarlyEnd::Doubt(doubt)) => doubts.insert(0, doubt),
        Some(EarlyEnd::Enough) | None => {}
    }
    doubts.extend(unsettled);
    doubts.extend((late_ns > LATE_NS_MAX).then_some(Doubt::Stalled(late_ns)));
    let (watched, samples) = taken_back(watch).finish(&names, &recording.history);
    let nemesis = taken_back(nemesis);
    let heal_ns = nemesis.heal_ns();
    let faults = nemesis.finish(&recording.effects);
    add_details(&mut recording, &faults);
    let mut record = Record {
        faults,
        recording,
        events,
        logs,
        redactor,
        phases: Phases { heal_ns, end_ns, ..phases },
        clients: (names.len() - request.scenario.nodes.len()) as u32,
        names,
        watched,
        doubts,
        is_settled,
        ended_early,
        had_overtime: request.has_overtime,
        demand: None,
        samples: Samples { transfers, ..samples },
        call_graph: None,
    };
    if is_complete {
        clock_counters.iter().for_each(|counter| counter.explain(request.scenario, &mut record));
    }
    record
}

/// Adds the routes of a scenario to the links of a driver that has just started.
pub fn add_routes(scenario: &Scenario, driver: &mut dyn Driver) {
    if !scenario.routes.is_empty() {
        driver.apply(&mut |world| routes::lay(&scenario.routes, world));
    }
}

/// Adds what the faults did: its values to the hash, and its words to the history.
fn add_details(recording: &mut Recording, faults: &[ResolvedFault]) {
    let injected = faults.iter().filter_map(|fault| Some((fault.injected_ns?, &fault.detail)));
    // A sum does not depend on the order of the faults in the scenario.
    let details = injected.map(|fault| Digest::of(&fault)).fold(0, u64::wrapping_add);
    recording.trace_hash = Digest::of(&(recording.trace_hash, details));
    wrack_plain_text::fault::stored::add_words(&mut recording.history, faults);
}

const LAG_METRICS: [MetricId; 4] = [
    MetricId::DrainTime,
    MetricId::Propagation,
    MetricId::ReplicaLag,
    MetricId::ReplicaLagPositions,
];
/// The report of a longer run shows the lag of followers only if an SLO asks for it.
pub(crate) const LAG_CHART_OPERATIONS_MAX: usize = 100_000;

/// What a driver starts from, and the two parts that it shares.
pub struct Prepared {
    /// The input of the driver.
    pub start: Start,
    nemesis: Rc<RefCell<Nemesis>>,
    watch: Rc<RefCell<Watch>>,
}

/// Creates the nemesis and the observer of a run, and what its driver starts from.
pub fn prepare(request: &RunRequest<'_>, ClientSet { names, clients, .. }: ClientSet) -> Prepared {
    let RunRequest { scenario, seed, trace, sampling, .. } = *request;
    let Phases { heal_ns, quiet_end_ns, .. } = phases(scenario);
    let homes = clients.iter().map_while(|plan| {
        Some(plan.entries[(plan.client as usize).checked_rem(plan.entries.len())?])
    });
    let nemesis = Nemesis::new(&scenario.faults, seed, heal_ns, &scenario.stays_down)
        .with_load_end(quiet_end_ns)
        .with_monitor(Box::new(LiveMonitor::new(scenario)))
        .with_homes(homes.collect());
    let (nemesis, watch) =
        (Rc::new(RefCell::new(nemesis)), Rc::new(RefCell::new(Watch::new(request))));
    let operations = match &scenario.operations {
        Some(operations) => operations.len(),
        None => wrack_sim::workloads::expected_operations(&scenario.workload, quiet_end_ns),
    };
    let capacities = (0..)
        .zip(&scenario.nodes)
        .filter_map(|(index, name)| Some((NodeId(index), scenario.capacity_of(name)?.clone())));
    if !request.design.abilities.is_black_box {
        nemesis.borrow_mut().adapt_to_design();
    }
    // The lag of followers comes from facts about their logs, which are too many to keep in every run.
    let measures_lag = scenario.slos.iter().any(|slo| LAG_METRICS.contains(&slo.metric))
        || (sampling.is_some() && operations <= LAG_CHART_OPERATIONS_MAX);
    let start = Start {
        config: EngineConfig {
            seed,
            names,
            servers: scenario.nodes.len(),
            environment: scenario.environment.clone(),
            trace,
            keep_all_facts: measures_lag || (trace == TraceLevel::Texts && sampling.is_none()),
        },
        clients,
        nemesis: nemesis.clone(),
        observer: watch.clone(),
        windows: sampling.map(|sampling| sampling.windows.clone()),
        events_max: scenario.budget.events,
        capacities: capacities.collect(),
        connections: crate::clients::connections(request),
        first_caller: None,
        load_ends_ns: quiet_end_ns,
        reconfigurations: nemesis.borrow().reconfigurations(),
        is_monitored: sampling.is_some_and(|sampling| sampling.is_monitored),
        // Random arrivals can exceed their expected number, and a history that outgrows its memory is copied.
        operations: (operations + operations / 100 + scenario.workload.keys as usize)
            .min(OPERATIONS_EXPECTED_MAX),
    };
    Prepared { start, nemesis, watch }
}

fn taken_back<T>(shared: Rc<RefCell<T>>) -> T {
    Rc::into_inner(shared).expect("the driver has stopped").into_inner()
}

/// Why a run does not go through all its phases.
enum EarlyEnd {
    /// It shows the anomaly that the request looks for, or has reached the time up to which it is wanted.
    Enough,
    Doubt(Doubt),
}

struct RunState<'a> {
    request: &'a RunRequest<'a>,
    driver: Box<dyn Driver>,
    nemesis: &'a RefCell<Nemesis>,
    watch: &'a RefCell<Watch>,
    budget: Budget,
    early: Option<Early>,
    progress: Option<Reporter>,
    /// Why the final reads do not show the final state.
    unsettled: Option<Doubt>,
    is_settled: bool,
    phases: Phases,
}

impl RunState<'_> {
    /// Runs clients and faults, up to the last instant before the final reads are due.
    fn load(&mut self) -> Result<(), EarlyEnd> {
        let scenario = self.request.scenario;
        add_routes(scenario, &mut *self.driver);
        if scenario.follows_recovery {
            return self.load_until_recovered();
        }
        let until_ns = timing::final_reads_ns(scenario) - 1;
        let step_ns = match self.request.sampling {
            Some(sampling) => sampling.step_ns.max(1),
            None if self.request.early => early::CHECK_EVERY_NS,
            None => STEP_NS,
        };
        let mut branches = scenario.branches.iter().peekable();
        while let now_ns = self.driver.now_ns()
            && now_ns < until_ns
        {
            let Some(simulator) = self.driver.simulator() else { return self.advance(until_ns) };
            if let Some(branch) = branches.next_if(|branch| branch.at_ns <= now_ns) {
                simulator.reseed(branch.seed);
                self.nemesis.borrow_mut().reseed(branch.seed);
            }
            let branches_ns = branches.peek().map_or(until_ns, |branch| branch.at_ns);
            self.advance((now_ns + step_ns).min(until_ns).min(branches_ns))?;
            self.sample_clocks();
        }
        Ok(())
    }

    /// Runs clients and faults until the clients stop by themselves, which ends the quiet period.
    fn load_until_recovered(&mut self) -> Result<(), EarlyEnd> {
        let Phases { heal_ns, quiet_end_ns, .. } = self.phases;
        self.advance(heal_ns + 1)?;
        while !self.driver.has_finished() && self.driver.now_ns() < quiet_end_ns {
            self.advance(self.driver.now_ns() + FINISHED_EVERY_NS)?;
        }
        self.phases.quiet_end_ns = quiet_end_ns.min(self.driver.now_ns());
        Ok(())
    }

    /// Waits for pending work, and then for the final reads.
    fn end(&mut self, readers: Range<u16>, settles_within_ns: u64) -> Result<(), EarlyEnd> {
        let mut deadline_ns = self.driver.now_ns() + settles_within_ns;
        let mut pause = None;
        let overtime = self.request.has_overtime.then(|| Overtime::new(self.request));
        let pending = loop {
            let pending = overtime
                .as_ref()
                .and_then(|one| self.awaited(one))
                .unwrap_or_else(|| self.driver.pending());
            let now_ns = self.driver.now_ns();
            match pending {
                Pending::Nothing => break None,
                Pending::Bounded => deadline_ns = now_ns + settles_within_ns,
                Pending::Open(doubt) if now_ns > deadline_ns => break Some(doubt),
                Pending::Open(_) => {}
            }
            if pause.is_none() {
                self.driver.apply(&mut |world| {
                    let fault = *pause.insert(world.open_fault());
                    readers.clone().for_each(|reader| world.pause(fault, NodeId(reader), false));
                });
            }
            self.advance(now_ns + PENDING_EVERY_NS)?;
        };
        if let Some(fault) = pause {
            self.driver.apply(&mut |world| {
                readers.clone().for_each(|reader| world.release(fault, NodeId(reader)));
            });
        }
        let unread = self.driver.read_finally().err();
        self.unsettled = pending.or(unread);
        self.is_settled = self.unsettled.is_none();
        let deadline_ns =
            self.driver.now_ns() + timing::final_reads_within_ns(self.request.scenario);
        self.advance(self.driver.now_ns() + 1)?;
        while !self.driver.has_finished() && self.driver.now_ns() < deadline_ns {
            self.advance(self.driver.now_ns() + FINISHED_EVERY_NS)?;
        }
        Ok(())
    }

    /// What keeps the overtime going, if anything does.
    fn awaited(&self, overtime: &Overtime) -> Option<Pending> {
        let (now_ns, progress_ns) = (self.driver.now_ns(), self.watch.borrow().progress_ns?);
        (now_ns < overtime.earliest_ns.max(progress_ns + overtime.idle_ns)).then(|| {
            match now_ns < overtime.latest_ns {
                true => Pending::Bounded,
                false => Pending::Open(Doubt::Pending(vec!["a backlog".into()])),
            }
        })
    }

    /// Advances the driver. A simulator is held to its budget, and can stop at an anomaly.
    fn advance(&mut self, until_ns: u64) -> Result<(), EarlyEnd> {
        let step_ns = self.driver.simulator().map_or(until_ns, |_| self.budget.step_ns);
        while self.driver.now_ns() < until_ns {
            let to_ns = until_ns.min(self.driver.now_ns() + step_ns);
            self.driver.advance(to_ns).map_err(EarlyEnd::Doubt)?;
            if let Some(simulator) = self.driver.simulator() {
                self.budget.check(simulator.messages_sent(), to_ns).map_err(EarlyEnd::Doubt)?;
            }
            if let Some(progress) = &self.progress {
                progress.report(to_ns);
            }
            if self.request.until_ns.is_some_and(|ns| ns < to_ns) {
                return Err(EarlyEnd::Enough);
            }
        }
        let looking = self.early.as_mut().zip(self.driver.simulator());
        match looking.is_some_and(|(early, simulator)| early.finds(simulator.history())) {
            true => Err(EarlyEnd::Enough),
            false => Ok(()),
        }
    }

    fn sample_clocks(&mut self) {
        let now_ns = self.driver.now_ns();
        let Some(simulator) = self.driver.simulator() else { return };
        for (points, node) in self.watch.borrow_mut().samples.clocks.iter_mut().zip(0..) {
            points.push((now_ns, simulator.clock_offset_ns(NodeId(node))));
        }
    }
}

#[cfg(test)]
mod tests;
