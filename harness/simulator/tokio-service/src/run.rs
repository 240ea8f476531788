//! The run of a service, tick by tick.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use wrack_clock::{Escape, Machine, Target};
use wrack_history::event::ErrorClass;
use wrack_history::mechanism::TcpBehaviour;
use wrack_history::sort::OrderBy;
use wrack_history::trace::EventContent;
use wrack_history::{Fact, FactRecord, SmolStr, TraceKind};
use wrack_io::simulated::Disk;
use wrack_sim::chance::{Digest, Purpose, Stream};
use wrack_sim::driver::{Connections, Doubt, Driver, Refusal, Start, Stopped};
use wrack_sim::world::ClockUse;
use wrack_sim::{Cluster, Controller, EngineConfig, NodeId, Observer, Recorder, Recording, World};

use crate::clients::Client;
use crate::context::{Context, Entered, lock};
use crate::disks::Drive;
use crate::engine::{Engine, Job, Panicked, TICK_NS};
use crate::logs::Filter;
use crate::state::State;
use crate::supervisor::Supervisor;
use crate::turmoil::Turmoil;
use crate::{Host, Pulse, Runtime, Software, roles};

/// With more hosts, clients included, runs on turmoil become too slow.
pub const HOSTS_MAX: usize = 25;
/// A run gives up on a host that has not waited once in this many ticks.
const BUSY_TICKS_MAX: u32 = 300;
const ENGINE_SOCKETS: &str = "the TCP sockets of `turmoil::net` deliver each write as exactly one read, so message \
                              framing was not tested: use `wrack_io::net`";

/// The hosts of a run. The nemesis acts on them as its [`World`].
pub(crate) struct Hosts {
    pub engine: Box<dyn Engine>,
    pub state: State,
    pub clients: Vec<Client>,
    /// One for each host.
    pub drives: Vec<Drive>,
    /// The `start` of each server, while it runs.
    pub mains: Vec<Option<Job<Result<(), String>>>>,
    /// The servers that boot after the current action of the nemesis.
    pub booting: Vec<NodeId>,
    pub machine: Arc<Machine>,
    pub context: Arc<Context>,
    pub software: Software,
    pub supervisor: Supervisor,
    cluster: Cluster,
    observer: Option<roles::Observer>,
    busy_ticks: Vec<u32>,
}

/// What a run needs to know of its service and its scenario.
pub struct Setup {
    /// The service.
    pub software: Software,
    /// What it runs on.
    pub runtime: Runtime,
    /// What its hosts are told.
    pub cluster: Cluster,
    /// Whether the scenario has a setting for disks.
    pub needs_disk: bool,
    /// The end of the fault phase.
    pub heal_ns: u64,
    /// What its TCP connections do not do.
    pub omitted_tcp: &'static [TcpBehaviour],
}

/// The hosts and links of a run.
pub(crate) struct Wiring {
    pub config: EngineConfig,
    pub connections: Connections,
}

struct Run {
    hosts: Hosts,
    nemesis: Rc<RefCell<dyn Controller>>,
    observer: Rc<RefCell<dyn Observer>>,
    /// The names of all hosts.
    names: Vec<SmolStr>,
    setup: Setup,
    wiring: Wiring,
    _entered: Entered,
}

/// Starts a service on a thread of [`watch`](crate::watch).
///
/// Errors: there are more than [`HOSTS_MAX`] hosts, or the service's log filter is not valid.
pub fn start(setup: Setup, start: Start, pulse: Pulse) -> Result<Box<dyn Driver>, Refusal> {
    let Start { config, clients, nemesis, observer, windows, connections, .. } = start;
    if setup.runtime == Runtime::Turmoil && config.names.len() > HOSTS_MAX {
        let count = config.names.len();
        return Err(
            format!("turmoil supports at most {HOSTS_MAX} hosts and clients, not {count}").into()
        );
    }
    let filter = Filter::parse(setup.software.log).map_err(Refusal::Misnamed)?;
    let has_roles = !setup.software.info.roles.is_empty();
    let names = Vec::from_iter(
        config.names.iter().cloned().chain(has_roles.then(|| roles::OBSERVER.into())),
    );
    let context = Context::new(setup.runtime, names.len(), pulse);
    let (machine, entered) = context.enter(&names, filter, config.seed);
    context.pulse.observe(&machine);
    let mut recorder = Recorder::new(config.trace, true);
    recorder.keep_within(windows.unwrap_or_default());
    let wiring = Wiring { config, connections };
    let mut hosts = Hosts::start(&setup, &wiring, &names, (context, machine), recorder);
    let config = &wiring.config;
    let clients = (0..).map(NodeId).skip(config.servers).zip(clients);
    hosts.clients = clients.map(|(id, plan)| Client::new(plan, id, config.seed)).collect();
    hosts.observer = has_roles.then(|| roles::Observer::new(NodeId(config.names.len() as u16)));
    Ok(Box::new(Run { hosts, nemesis, observer, names, setup, wiring, _entered: entered }))
}

impl Hosts {
    /// Boots all servers, on a new engine and without clients.
    fn start(
        setup: &Setup,
        wiring: &Wiring,
        names: &[SmolStr],
        (context, machine): (Arc<Context>, Arc<Machine>),
        recorder: Recorder,
    ) -> Self {
        let config = &wiring.config;
        let mut state = State::new(config, names.len(), recorder);
        let engine: Box<dyn Engine> = match setup.runtime {
            Runtime::Turmoil => Box::new(Turmoil::start(
                wiring,
                setup.omitted_tcp,
                names,
                &context,
                &machine,
                &mut state,
            )),
            #[cfg(madsim)]
            Runtime::Madsim => Box::new(crate::madsim::Madsim::start(config, names, &context)),
            #[cfg(not(madsim))]
            Runtime::Madsim => {
                unreachable!("scenarios cannot name a service whose engine is missing")
            }
        };
        let ids = || (0..).map(NodeId);
        let drives = ids().zip(&context.disks).map(|(id, disk)| {
            Drive::new(id, disk.clone(), config.environment.sync_latency.clone())
        });
        let mut hosts = Self {
            engine,
            state,
            clients: Vec::new(),
            drives: drives.collect(),
            mains: (0..config.servers).map(|_| None).collect(),
            booting: ids().take(config.servers).collect(),
            machine,
            context,
            software: setup.software,
            supervisor: Supervisor::new(config.servers, setup.heal_ns),
            cluster: setup.cluster.clone(),
            observer: None,
            busy_ticks: vec![0; names.len()],
        };
        hosts.boot();
        hosts
    }

    /// Boots the servers that no fault keeps down any more.
    fn boot(&mut self) {
        for node in std::mem::take(&mut self.booting) {
            if !self.is_up(node) {
                continue;
            }
            let member = self.state.member(node);
            let boot = member.boots;
            member.boots += 1;
            let seed =
                Stream::new(self.state.seed, Purpose::Node, node.0.into(), boot.into()).word();
            let cluster = Arc::new(self.cluster.clone());
            let host = Host { name: self.state.names[node.index()].clone(), cluster, seed };
            self.mains[node.index()] =
                Some(Job::start(&mut *self.engine, node, (self.software.start)(host)));
            self.engine.booted(&mut self.state);
            self.state.note(node, Fact::Booted { boot });
        }
    }

    /// Drops the tasks of a server.
    pub fn kill(&mut self, node: NodeId) {
        self.engine.kill(node, &mut self.state);
        self.mains[node.index()] = None;
        self.supervisor.cancel_restart(node);
        self.state.member(node).role = None;
    }

    /// Runs everything in a tick after the nemesis, and returns the time of the next tick.
    pub fn tick(&mut self) -> Result<u64, Doubt> {
        self.booting.extend(self.supervisor.take_due(self.state.now_ns));
        self.boot();
        let Self { engine, state, software, .. } = self;
        self.drives.iter_mut().for_each(|drive| drive.begin_tick(state));
        self.clients.iter_mut().for_each(|client| client.act(*software, &mut **engine, state));
        if let Some(observer) = &mut self.observer {
            observer.act(*software, &mut **engine, state);
        }
        let next_ns = engine.step(state)?;
        // Whatever follows an escape says nothing about the service.
        if self.machine.escape().is_some() {
            return Ok(next_ns);
        }
        self.drives.iter_mut().for_each(|drive| drive.end_tick(state));
        self.clients.iter_mut().for_each(|client| client.receive(*software, &mut **engine, state));
        self.end_failed_processes();
        self.count_clock_uses();
        self.count_pauses();
        Ok(next_ns)
    }

    fn end_failed_processes(&mut self) {
        for node in (0..).map(NodeId).take(self.mains.len()) {
            let main = &mut self.mains[node.index()];
            let Some(result) = main.as_mut().and_then(Job::take_result) else { continue };
            *main = None;
            match result {
                Ok(Ok(())) => continue,
                Ok(Err(error)) => self.supervisor.record_error(node, error.into(), &mut self.state),
                Err(Panicked) => {}
            }
            self.state.note(node, Fact::Crashed);
            self.state.trace(TraceKind::Crash, (node, node), 0, EventContent::Plain);
            self.kill(node);
            self.supervisor.plan_restart(node, self.state.now_ns);
        }
    }

    fn count_clock_uses(&mut self) {
        let State { members, recorder, now_ns, .. } = &mut self.state;
        for (host, member) in
            members.iter().enumerate().filter(|(_, member)| !member.clock_faults.is_empty())
        {
            let wall_reads = self.machine.clock(host).take_wall_reads();
            for (fault, what) in &member.clock_faults {
                // The runtime of a host reads its clock in every tick.
                let uses = wall_reads + u64::from(*what == ClockUse::Any && member.is_up());
                recorder.touch(*fault, uses, *now_ns);
            }
        }
    }

    /// The effect of a pause is its length in milliseconds.
    fn count_pauses(&mut self) {
        let State { members, recorder, now_ns, .. } = &mut self.state;
        for fault in members.iter().flat_map(|member| member.pauses.keys()) {
            recorder.touch(*fault, 1, *now_ns);
        }
    }

    /// The first host that has been busy for too long.
    fn find_busy_host(&mut self) -> Option<usize> {
        for (host, ticks) in self.busy_ticks.iter_mut().enumerate() {
            *ticks = if self.machine.clock(host).take_busy() { *ticks + 1 } else { 0 };
        }
        self.busy_ticks.iter().position(|ticks| *ticks > BUSY_TICKS_MAX)
    }
}

impl Run {
    /// Lets the nemesis act, and passes it new facts.
    fn run_nemesis(&mut self) {
        let hosts = &mut self.hosts;
        let mut nemesis = self.nemesis.borrow_mut();
        loop {
            match hosts.state.fresh_facts.pop_front() {
                Some(record) if nemesis.watched().covers(&record.fact) => {
                    nemesis.on_fact(&record, hosts)
                }
                Some(_) => {}
                None if nemesis.next_ns().is_some_and(|due_ns| due_ns <= hosts.state.now_ns) => {
                    nemesis.act(hosts)
                }
                None => break,
            }
            hosts.boot();
        }
    }

    /// Why the run cannot go on: a host has left the simulation, or does not let its time pass.
    fn find_obstacle(&mut self) -> Option<String> {
        if let Some(escape) = self.hosts.machine.escape() {
            return Some(describe_escape(escape, &self.names[escape.host]));
        }
        if let Some((host, missing)) = self.hosts.context.missing_feature.get() {
            return Some(format!("{} {missing}", self.names[*host]));
        }
        let host = self.hosts.find_busy_host()?;
        Some(format!(
            "{} has not waited once in the last {BUSY_TICKS_MAX} ms, so simulated time hardly advances. \
             Look for a loop that polls or calls `yield_now`, and make it sleep",
            self.names[host]
        ))
    }
}

fn describe_escape(Escape { call, target, .. }: &Escape, host: &str) -> String {
    let (what, advice) = match target {
        Target::File(path) => (
            format!("used the real file {path}"),
            "No crash affects real files, so use `wrack_io::fs`",
        ),
        Target::Network => (
            "used the real network".into(),
            "No partition affects real sockets, so use the simulated ones",
        ),
        Target::Thread => {
            ("started a real thread".into(), "No crash or pause stops a thread, so use a task")
        }
        Target::Process => (
            "started a process".into(),
            "No fault affects other processes, so replace it in the simulation",
        ),
    };
    format!(
        "{host} {what} by calling `{call}`. {advice}, or test the unmodified binary in virtual time"
    )
}

impl Driver for Run {
    fn now_ns(&self) -> u64 {
        self.hosts.state.now_ns
    }

    fn advance(&mut self, until_ns: u64) -> Result<(), Doubt> {
        while self.now_ns() < until_ns {
            self.hosts.context.now_ns.store(self.now_ns(), Relaxed);
            self.hosts.context.pulse.tick(self.now_ns());
            self.run_nemesis();
            let next_ns = self.hosts.tick();
            if let Some(why) = self.find_obstacle() {
                return Err(Refusal::GivenUp { at_ns: self.now_ns() + TICK_NS, why }.into());
            }
            self.hosts.state.now_ns = next_ns?;
        }
        Ok(())
    }

    fn apply(&mut self, fault: &mut dyn FnMut(&mut dyn World)) {
        fault(&mut self.hosts);
    }

    fn has_finished(&self) -> bool {
        self.hosts.clients.iter().all(Client::is_done)
    }

    fn stop(self: Box<Self>) -> Stopped {
        let Self { hosts, observer, names, setup, wiring, _entered, .. } = *self;
        let has_finished = hosts.clients.iter().all(Client::is_done);
        let Hosts { engine, mut state, drives, context, machine, .. } = hosts;
        if engine.has_kept_writes() {
            state.doubts.insert(Doubt::Untested(ENGINE_SOCKETS.into()));
        }
        engine.stop();
        doubt_disks(&mut state, &context, setup.needs_disk);
        let mut recording = std::mem::take(&mut state.recorder).finish(state.now_ns);
        state.messages.describe(&mut recording.trace);
        drives.iter().for_each(|drive| drive.describe_losses(&mut recording.trace));
        add_panics(&mut recording, &mut state, &context, &names);
        observer.borrow_mut().facts(&recording.facts);
        let mut logs = std::mem::take(&mut *lock(&context.logs));
        state.events.extend(logs.error_events());
        // The observer of roles is no member of the run.
        let is_member = |node| usize::from(node) < state.names.len();
        state.events.retain(|event| is_member(event.node));
        state.events.order_by(|event| event.ns);
        let mut lines = Vec::from_iter(logs.lines.into_iter().filter(|line| is_member(line.node)));
        lines.order_by(|line| line.ns);
        // An engine with a sleeping thread could not stop its hosts.
        let can_probe =
            has_finished && setup.runtime == Runtime::Turmoil && !machine.has_sleeping_thread();
        if let Some(probe) = state.reads.into_probe(&recording.history).filter(|_| can_probe) {
            context.disks.iter().for_each(Disk::erase);
            let mut again =
                Hosts::start(&setup, &wiring, &names, (context, machine), Recorder::default());
            state.doubts.extend(probe.find_leftover(&mut again, state.now_ns));
            again.engine.stop();
        }
        Stopped {
            doubts: state.doubts.into_iter().collect(),
            events: state.events,
            logs: lines,
            ..Stopped::new(recording, state.now_ns)
        }
    }
}

/// Says where the settings and faults of disks did not reach the service.
fn doubt_disks(state: &mut State, context: &Context, needs_disk: bool) {
    let has_used_disk = context.disks.iter().any(|disk| disk.was_used());
    if needs_disk && !has_used_disk {
        let doubt = "`disk.sync_latency` had no effect, because no host wrote a file through `wrack_io::fs`";
        state.doubts.insert(Doubt::Untested(doubt.into()));
    }
    if !context.uses_engine_files.load(Relaxed) {
        return;
    }
    let has_crashed = state.recorder.facts().iter().any(|record| record.fact == Fact::Crashed);
    let doubt = match context.runtime {
        Runtime::Turmoil if has_used_disk => {
            "the service uses both `turmoil::fs` and `wrack_io::fs`, which do not see each other's files"
        }
        Runtime::Turmoil if has_crashed => {
            "the syncs of `turmoil::fs` take no time, so no crash could interrupt one, and durability was not tested: use `wrack_io::fs`"
        }
        Runtime::Madsim if has_crashed => {
            "`madsim::fs` loses nothing in a crash, so durability was not tested: use `wrack_io::fs`"
        }
        Runtime::Turmoil | Runtime::Madsim => return,
    };
    state.doubts.insert(Doubt::Untested(doubt.into()));
}

/// Adds the panics as failed assertions, or as errors in the log if the service has handled them.
fn add_panics(recording: &mut Recording, state: &mut State, context: &Context, names: &[SmolStr]) {
    let panics = std::mem::take(&mut *lock(&context.panics));
    for panic in panics {
        let Some(host) = panic.host.filter(|host| !panic.is_of_engine && *host < state.names.len())
        else {
            let place = panic.host.map(|host| format!(" on {}", names[host])).unwrap_or_default();
            state.doubts.insert(Doubt::Unmodelled(vec![format!(
                "the simulation failed{place}: {}",
                panic.message
            )]));
            continue;
        };
        if panic.is_handled.load(Relaxed) {
            let line = format!("a panic that the service handled: {}", panic.message);
            lock(&context.logs).add(panic.ns, host, &line, Some(ErrorClass::Exception));
            continue;
        }
        recording.trace_hash = Digest::of(&(recording.trace_hash, panic.ns, host as u64));
        let fact = Fact::assertion_failed("panic", panic.message);
        let index = recording.facts.partition_point(|earlier| earlier.ns <= panic.ns);
        recording.facts.insert(index, FactRecord { ns: panic.ns, node: host as u16, fact });
    }
}
