//! The driver of a running system: its clients and observers, each in a thread, and the nemesis.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use wrack_history::duration::MILLISECOND;
use wrack_history::event::{Event, EventKind};
use wrack_history::sort::OrderBy;
use wrack_history::{History, Moment, Operation, SmolStr, Value};
use wrack_isolated_hosts::Health;
use wrack_sim::driver::{Doubt, Driver, Pending, Refusal, Start, Stopped};
use wrack_sim::{Controller, NodeId, Observer, Recorder, TraceLevel, Watched, World};
use wrack_virtual_time::Request;

use crate::clients::client::{Host, Running};
use crate::clients::recovery::Recovery;
use crate::clients::smoke_test::{Progress, SmokeOperation};
use crate::cluster::net::Net;
use crate::cluster::{log, ready};
use crate::faults::damage::Damages;
use crate::observe::assertions::{self, Assertions};
use crate::observe::damaged_reads::{self, Circumstances};
use crate::observe::epochs;
use crate::observe::final_reads::{self, Readers};
use crate::observe::hangs::Hangs;
use crate::observe::invariants::Sampler;
use crate::observe::leaders::{Claim, watch};
use crate::observe::outages::Prober;
use crate::observe::settling::Wait;
use crate::observe::test_suite;
use crate::observe::watchers::Watchers;
use crate::setup::Setup;
use crate::shared::Shared;
use crate::testbed::Testbed;
use crate::{NewPlan, Plan, Started};

/// The time between two looks whether a wait is over.
const LOOK_EVERY_NS: u64 = 100 * MILLISECOND;

/// The time in which what a member has sent before a trap can arrive, before the member is killed.
const REACTION_TIME: Duration = Duration::from_millis(4);

/// What wakes the nemesis before its time.
pub(crate) enum Change {
    /// The member with this index reports another role.
    Claim(usize, Claim),
    /// A member has reached a trap, or has ended.
    TrapOrExit,
}

/// A system with its clients.
pub struct RunningSystem {
    testbed: Testbed,
    start: Start,
    new_plan: NewPlan,
    smoke_operations: Vec<SmokeOperation>,
    /// The functions and results of the smoke test.
    results: Vec<(SmolStr, Value)>,
    /// The host from which the system is looked at. No fault cuts that of a final reader off.
    observer: NodeId,
    readers: Option<Readers>,
    wait: Wait,
    prober: Prober,
    subscribers: Watchers,

    clients: Vec<JoinHandle<()>>,
    /// The threads that ask the members for their roles, and the changes that they find.
    watchers: Vec<JoinHandle<()>>,
    claims: Receiver<Change>,
    /// The threads that sample the invariants.
    samplers: Vec<JoinHandle<Result<(), String>>>,
    /// The host that runs the test suite, and its thread.
    tests: Option<(NodeId, TestThread)>,
    /// What the suite did in the smoke test.
    baseline: test_suite::Baseline,
}

type TestThread = JoinHandle<Result<test_suite::SuiteRuns, String>>;

/// What came of a command that looked into a run.
#[derive(Debug, Serialize, Deserialize)]
pub struct Visited {
    /// Why it did not end by itself, if so. What it writes goes to the console.
    pub output: String,
    pub is_ok: bool,
}

impl RunningSystem {
    /// Starts the members unless they have started, runs the smoke test, and starts the clients. For isolated hosts, this program must
    /// be inside [`wrack_isolated_hosts::contain`].
    ///
    /// Errors: why the run did not begin.
    pub fn start(
        setup: &Setup,
        mut start: Start,
        started: Option<Started>,
    ) -> Result<Self, Refusal> {
        let new_plan = started.as_ref().map_or((|| None) as NewPlan, |started| started.new_plan);
        let (members, Progress { recorded: smoke_operations, results, notes, tests: baseline, .. }) =
            setup.start(started)?;
        let (net, context) = (members.net.clone(), members.context.clone());
        let (plans, seed) = (std::mem::take(&mut start.clients), start.config.seed);
        let hosts = context.names.len() as u16..(context.names.len() + plans.len()) as u16;
        let lines = ready::connect(&net, hosts.clone(), &plans, &context)
            .map_err(|why| context.mask(&why))?;
        let damages =
            if setup.has_rot { Damages::with_rot(&members) } else { Ok(Damages::default()) };
        let damages =
            damages.map_err(|error| format!("cannot read the data of a member: {error}"))?;
        let recorder = Recorder::new(TraceLevel::Hash, true);
        let shared = Arc::new(Shared::new(recorder, setup.has_generated_operations));
        let scale = context.workload.padding.and_then(crate::Padding::scale);
        for note in notes
            .into_iter()
            .chain(scale.map(|bytes| format!("values have up to about {bytes} bytes").into()))
        {
            shared.observe_at(0, 0, EventKind::Note(note));
        }
        for note in context.standbys().notes(&context) {
            shared.observe_at(0, 0, EventKind::Note(note));
        }
        if setup.follows_recovery {
            *shared.recovery() =
                Recovery::new(&context.workload, plans.len(), setup.patience.heal_ns);
        }
        *shared.hangs() = Hangs::new(setup.patience, &context.system);
        let prober = Prober::new((start.config.names.len() - context.names.len()) as u32);
        let _ = context.began.set(shared.began);
        net.intervene(&Request::Begin);
        if !context.system.invariants.is_empty() {
            net.tap();
        }
        let first_reader = hosts.end + u16::from(context.system.tests.is_some());
        let readers =
            Readers::new(&members, &shared, first_reader..start.config.names.len() as u16);
        let observer =
            NodeId(if start.config.names.len() > first_reader.into() { first_reader } else { 0 });
        let parts = || (net.clone(), context.clone(), Arc::clone(&shared));
        let (mut controls, mut clients) = (Vec::new(), Vec::new());
        for ((id, plan), line) in hosts.clone().map(NodeId).zip(plans).zip(lines) {
            let ((control, inbox), (net, _, shared)) = (channel(), parts());
            controls.push(control.clone());
            let host = Host { net, id, inbox: control };
            clients.push(thread::spawn(move || {
                Running::run(plan, (&host, seed), line, &shared, &inbox)
            }));
        }
        let (changes, claims) = channel();
        let watchers = Vec::from_iter((0..context.names.len()).map(|member| {
            let (changes, (net, context, shared)) = (changes.clone(), parts());
            thread::spawn(move || watch(&net, member, (&context, &shared), &changes))
        }));
        if context.system.is_supervised {
            let net = net.clone();
            thread::spawn(move || forward_changes(&net, &changes));
        }
        let samplers = Vec::from_iter((0..context.system.invariants.len()).map(|invariant| {
            let (net, context, shared) = parts();
            thread::spawn(move || {
                net.enter(observer).expect("the hosts exist until the run ends");
                assertions::start_on(observer);
                Sampler::new(&context, &context.system.invariants[invariant]).watch(&shared)
            })
        }));
        let tests = context.system.tests.clone().map(|suite| {
            let host = NodeId(hosts.end);
            let patience = setup.patience;
            let baseline = baseline.clone();
            let (net, context, shared) = parts();
            let thread = thread::spawn(move || {
                net.enter(host).expect("the hosts exist until the run ends");
                assertions::start_on(host);
                test_suite::Runner {
                    net: &net,
                    host,
                    context: &context,
                    shared: &shared,
                    suite: &suite,
                    baseline,
                    patience,
                }
                .run()
            });
            (host, thread)
        });
        let mut testbed = Testbed { damages, ..Testbed::new(setup, members, shared, controls) };
        testbed.record_start();
        if context.system.is_supervised {
            testbed.shared.activity.allow_backoff();
        }
        Ok(Self {
            subscribers: Watchers::start(&testbed, hosts),
            testbed,
            start,
            new_plan,
            smoke_operations,
            results,
            observer,
            readers,
            wait: Wait::new(setup.follows_recovery),
            prober,

            clients,
            watchers,
            claims,
            samplers,
            tests,
            baseline,
        })
    }

    /// Lets the system run while it is probed.
    fn probe(&mut self) {
        while !self.prober.is_done() {
            let pause_ns = self.prober.step(&self.testbed);
            self.run_until(self.now_ns() + pause_ns);
        }
    }

    /// After the final reads, waits for what has not been served yet, and for attempts that have timed out.
    fn await_progress(&mut self) {
        // A server may take one connection at a time.
        self.readers = None;
        self.prober.begin(
            &self.testbed,
            |_| true,
            self.wait.unreadable_since_ns.unwrap_or(u64::MAX),
        );
        if self.prober.is_done() && !self.testbed.shared.hangs().is_undecided() {
            return;
        }
        // Invariants must not see what probes change.
        self.testbed.shared.finish_reads();
        self.run_while(|system| !system.samplers.iter().all(JoinHandle::is_finished));
        self.probe();
        self.run_while(|system| system.testbed.shared.hangs().is_undecided());
    }

    fn run_while(&mut self, goes_on: impl Fn(&Self) -> bool) {
        while goes_on(self) {
            self.run_until(self.now_ns() + LOOK_EVERY_NS);
        }
    }

    fn run_until(&mut self, ns: u64) {
        self.advance(ns).expect("only a simulator has limits");
    }

    /// Runs a command in a shell, with the addresses of members in the place of `{n1}`.
    pub fn visit(&self, command: &str) -> Visited {
        let Testbed { net, context, .. } = &self.testbed;
        let members = context.names.iter().zip(&context.addresses);
        let with_addresses = |text: &str| {
            members.clone().fold(text.to_owned(), |text, (name, address)| {
                text.replace(&format!("{{{name}}}"), address)
            })
        };
        let command = context.fill(0, &with_addresses(command));
        let run = || crate::visit::run(&command, with_addresses, |text| context.mask(text));
        match net.on(self.observer, || run().map_err(|error| error.to_string())).flatten() {
            Ok(is_ok) => Visited { output: String::new(), is_ok },
            Err(output) => Visited { output, is_ok: false },
        }
    }
}

impl Driver for RunningSystem {
    fn now_ns(&self) -> u64 {
        self.testbed.now_ns()
    }

    fn advance(&mut self, until_ns: u64) -> Result<(), Doubt> {
        let (testbed, nemesis) = (&mut self.testbed, &mut self.start.nemesis);
        while let now_ns = testbed.now_ns()
            && now_ns < until_ns
        {
            let next_ns = nemesis.next_ns().map_or(until_ns, |due_ns| due_ns.min(until_ns));
            let wait =
                testbed.look_every().min(Duration::from_nanos(next_ns.saturating_sub(now_ns)));
            match self.claims.recv_timeout(wait) {
                Ok(Change::Claim(member, claim)) => testbed.claim(member, claim),
                Ok(Change::TrapOrExit) => testbed.restarts.knows_exits = false,
                Err(RecvTimeoutError::Disconnected) => thread::sleep(wait),
                Err(RecvTimeoutError::Timeout) => {}
            }
            if let Some(Plan { faults, operations }) = (self.new_plan)() {
                nemesis.reschedule(&faults);
                testbed.shared.replan(&operations);
            }
            testbed.look_after();
            testbed.count();
            while !testbed.fresh.is_empty() {
                for fact in std::mem::take(&mut testbed.fresh) {
                    if nemesis.watched() != Watched::Nothing {
                        nemesis.on_fact(&fact, testbed);
                    }
                }
            }
            if nemesis.next_ns().is_some_and(|due_ns| due_ns <= testbed.now_ns()) {
                nemesis.act(testbed);
                // It also acts at the end of a fault phase without faults.
                if !testbed.shared.lock().history().nemesis.is_empty() {
                    testbed.shared.activity.note_disturbance();
                }
                testbed.attend_rot();
            }
        }
        Ok(())
    }

    fn apply(&mut self, fault: &mut dyn FnMut(&mut dyn World)) {
        fault(&mut self.testbed);
    }

    fn pending(&mut self) -> Pending {
        let testbed = &self.testbed;
        if !self.has_finished() || testbed.has_open_actions() {
            return Pending::Bounded;
        }
        if testbed.shared.waits_since.set(Instant::now()).is_ok() {
            self.prober.begin(testbed, |one| testbed.context.workload.only_reads(one), u64::MAX);
            if !self.prober.is_done() {
                self.probe();
                return Pending::Bounded;
            }
        }
        let testbed = &self.testbed;
        if testbed.awaits_restarts() {
            return Pending::Bounded;
        }
        testbed.shared.quieten();
        let mut samplers = testbed.context.system.invariants.iter().zip(&self.samplers);
        let is_held = samplers
            .any(|(one, thread)| one.within_ns.is_some() && !thread.is_finished())
            || self.tests.as_ref().is_some_and(|(_, thread)| !thread.is_finished());
        if let Some(readers) = &mut self.readers {
            readers.leave_out_unused();
            // `stays_down` of a scenario keeps a fault active.
            readers.leave_out(|member| {
                testbed.restarts.stays_down(member) || !testbed.is_free(member)
            });
        }
        match self.readers.as_mut().filter(|readers| readers.can_look()) {
            Some(readers) => {
                let may_recover = !self.prober.has_given_up && !testbed.cannot_recover();
                let recovery_ns =
                    if may_recover { testbed.restarts.patience.recovery_ns } else { 0 };
                self.wait.pending(readers, is_held, recovery_ns)
            }
            None if is_held => Pending::Bounded,
            None => Pending::Nothing,
        }
    }

    fn read_finally(&mut self) -> Result<(), Doubt> {
        // What a member serves to the final readers does not count.
        let unserved = self
            .testbed
            .shared
            .tally()
            .doubts(&self.testbed.names, &self.testbed.context.standbys());
        self.testbed.doubts.extend(unserved);
        let waited = self.wait.finish(&self.testbed.shared);
        let read = self.readers.as_mut().map_or(Ok(()), Readers::read);
        // Replicas may need a member that the scenario keeps down.
        let is_healed = self.testbed.shared.unfinished.get().is_none()
            && (0..self.testbed.context.names.len()).all(|member| self.testbed.is_free(member));
        if let Some(readers) = self.readers.as_ref().filter(|_| is_healed && read.is_ok()) {
            self.wait.record_stuck(readers);
        }
        self.subscribers.finish(&self.testbed);
        self.run_while(|system| !system.subscribers.have_finished());
        if self.testbed.restarts.patience.liveness_ns.is_some() {
            self.await_progress();
        }
        let unfinished = self.testbed.shared.unfinished.get().cloned();
        unfinished.map_or(waited.and(read), |what| Err(Doubt::Unfinished(what)))
    }

    fn has_finished(&self) -> bool {
        self.clients.iter().all(JoinHandle::is_finished)
    }

    fn stop(self: Box<Self>) -> Stopped {
        let Self {
            mut testbed,
            mut start,
            smoke_operations,
            results,
            readers,
            clients,
            watchers,
            subscribers,
            samplers,
            tests,
            baseline,
            ..
        } = *self;
        let (net, context, shared) =
            (testbed.net.clone(), testbed.context.clone(), testbed.shared.clone());
        net.intervene(&Request::End);
        drop(readers);
        let quiet_ns = shared.quieten().since_ns;
        shared.finish_reads();
        let unsampled = samplers.into_iter().filter_map(|sampler| joined(sampler).err());
        testbed.doubts.extend(unsampled.map(Doubt::Unsampled));
        testbed.restarts.knows_exits = false;
        testbed.look_after();
        testbed.report_background();
        if let Some((host, thread)) = tests {
            match joined(thread) {
                Ok(runs) => test_suite::record(runs, baseline, host.index(), &mut testbed),
                Err(why) => _ = testbed.doubts.insert(Doubt::Mishap(why)),
            }
        }
        let providers = testbed.members.relays.values().flat_map(|relay| &relay.inner.provider);
        for provider in providers {
            testbed.doubts.extend(provider.doubt());
            if let Some(note) = provider.note_on_keys() {
                shared.observe(0, EventKind::Note(note));
            }
        }
        shared.end();
        testbed.doubts.extend(subscribers.join(&context, &shared));
        let mut doubts = Vec::from_iter(std::mem::take(&mut testbed.doubts));
        let asserted = testbed.members.assertions.as_mut().map(Assertions::finish);
        let asserted = asserted.unwrap_or_default();
        doubts.extend(asserted.doubts);
        let decrypted =
            testbed.members.relays.values().flat_map(|it| it.take_decrypted()).collect();
        drop(testbed);
        clients.into_iter().chain(watchers).for_each(joined);
        shared.programs().clear();
        shared.hangs().finish();
        let end_ns = shared.now_ns();
        let mut recording = std::mem::take(&mut *shared.lock()).finish(end_ns);
        recording.facts.extend(asserted.facts);
        let mut events = std::mem::take(&mut *shared.events());
        events.extend(shared.errors().events().chain(asserted.events));
        if recording.history.nemesis.is_empty() {
            doubts.extend(shared.errors().doubts());
        }
        recording.facts.order_by(|record| record.ns);
        events.order_by(|event| event.ns);
        events.extend(epochs::note(&recording.facts, &context.names));
        prepend(&mut recording.history, smoke_operations);
        let known =
            Circumstances { workload: &context.workload, smoke_results: &results, quiet_ns };
        damaged_reads::mark(&mut recording, &mut shared.tally(), &known);
        let mismatches = context.mismatches().mark(&mut recording.history, |key| context.key(key));
        events.extend(mismatches.map(|note| Event {
            ns: end_ns,
            node: 0,
            kind: EventKind::Note(note),
        }));
        events.extend(shared.tally().events(end_ns));
        events.extend(net.note().map(|kind| Event { ns: end_ns, node: 0, kind }));
        log::mask_received_secrets(&context);
        start.observer.facts(&recording.facts);
        let Health { lost, frames, stall_ns_max: late_ns, .. } = net.health();
        if lost > 0 {
            doubts.push(Doubt::Mishap(format!(
                "{lost} of {frames} frames were lost without a fault"
            )));
        }
        Stopped {
            recording,
            events,
            logs: context.logs.lines(&context.names),
            redactor: context.redactor().clone(),
            transfers: [net.tap(), decrypted].concat(),
            doubts,
            late_ns,
            end_ns,
        }
    }
}

/// Passes on what the supervisor reports. The thread ends with the director.
fn forward_changes(net: &Net, changes: &Sender<Change>) {
    while net.intervene(&Request::AwaitChange) {
        thread::sleep(REACTION_TIME);
        if changes.send(Change::TrapOrExit).is_err() {
            return;
        }
    }
}

fn joined<T>(thread: JoinHandle<T>) -> T {
    thread.join().expect("it does not panic")
}

/// Puts the operations of the smoke test at the time 0, into the session of the first client, each with a new process.
fn prepend(history: &mut History, smoke_operations: Vec<SmokeOperation>) {
    let ends = history.operations.iter_mut().flat_map(|one| [&mut one.invoke, &mut one.complete]);
    let moments = ends.chain(history.nemesis.iter_mut().map(|event| &mut event.at));
    moments
        .filter(|at| **at != Moment::NEVER)
        .for_each(|at| at.index += 2 * smoke_operations.len() as u64);
    let id = history.operations.iter().map(|one| one.id + 1).max().unwrap_or(0);
    let process = history.operations.iter().map(|one| one.process + 1).max().unwrap_or(1);
    let first = (0..).zip(smoke_operations).map(|(nth, one): (u32, SmokeOperation)| {
        let [invoke, complete] =
            [0, 1].map(|end| Moment { index: u64::from(2 * nth + end), ns: 0 });
        let SmokeOperation { key, function, argument, outcome, result } = one;
        let blank = final_reads::operation(id + u64::from(nth), 0, (function, argument));
        Operation { process: process + nth, key, outcome, result, invoke, complete, ..blank }
    });
    history.operations.splice(..0, first);
}
