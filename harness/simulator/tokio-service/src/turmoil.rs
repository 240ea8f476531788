//! Runs hosts on turmoil, each with its own tokio runtime.
//!
//! turmoil runs a host until a sleep of one tick has ended, on tokio's paused clock. Here that clock is resumed, so that it
//! reads the host's clock from `wrack-clock`, as `std::time::Instant` does. That one number then gives every clock fault:
//!
//! | the clock is set | effect |
//! |---|---|
//! | ahead | the timers in between fire at once: a fast clock, or the end of a pause |
//! | back | the sleep has already ended, so turmoil runs no task: a pause, or a slow clock |

mod links;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{self, Poll};
use std::time::{Duration, UNIX_EPOCH};

use ::turmoil::{Builder, Sim};
use links::Links;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::LocalSet;
use wrack_clock::Machine;
use wrack_history::SmolStr;
use wrack_history::event::EventKind;
use wrack_history::mechanism::TcpBehaviour;
use wrack_io::simulated::connections::{self, Connections};
use wrack_sim::NodeId;
use wrack_sim::clock::WALL_EPOCH_NS;
use wrack_sim::driver::Doubt;
use wrack_sim::network::{FaultHandle, LinkRule, RuleId};

use crate::context::Context;
use crate::engine::{Engine, TICK_NS};
use crate::run::Wiring;
use crate::state::{Member, State};
use crate::{Task, seeds, tcp};

/// Maximum number of TCP segments, connections or datagrams that may wait at a socket.
const WAITING_MAX: usize = 1 << 12;
const NO_REPLACEMENTS: &str = "on this platform, Wrack cannot see real files, sockets or threads, and `HashMap`, `select!`, \
                               `rand` and `Instant` do not follow the seed";

thread_local! {
    /// The local tasks of each host.
    static LOCAL_TASKS: RefCell<BTreeMap<usize, Task>> = const { RefCell::new(BTreeMap::new()) };
}

pub(crate) struct Turmoil {
    sim: Sim<'static>,
    hosts: Vec<Host>,
    links: Links,
    connections: Connections,
    context: Arc<Context>,
    machine: Arc<Machine>,
}

struct Host {
    name: SmolStr,
    /// Reaches its current runtime. A client gets its host with its first task, because even an idle host costs time in each tick.
    tasks: Option<Rc<RefCell<UnboundedSender<Task>>>>,
    /// The tasks that wait for that host.
    first_tasks: Vec<Task>,
    /// What its clock showed when that runtime was created, and after its last tick.
    created_ns: u64,
    reached_ns: u64,
    is_skipped: bool,
}

impl Turmoil {
    pub fn start(
        wiring: &Wiring,
        omitted_tcp: &[TcpBehaviour],
        names: &[SmolStr],
        context: &Arc<Context>,
        machine: &Arc<Machine>,
        state: &mut State,
    ) -> Self {
        let config = &wiring.config;
        let controls_time = machine.controls_time() || machine.take_control_of_time();
        if !controls_time {
            state.observe(NodeId(0), EventKind::Note(NO_REPLACEMENTS.into()));
        }
        let mut builder = Builder::new();
        builder
            .rng_seed(config.seed)
            .epoch(UNIX_EPOCH + Duration::from_nanos(WALL_EPOCH_NS))
            .tick_duration(Duration::from_nanos(TICK_NS))
            .simulation_duration(Duration::MAX)
            .tcp_capacity(WAITING_MAX)
            .udp_capacity(WAITING_MAX);
        let sim = seeds::pinned(|| builder.build());
        let host = |name: &SmolStr| Host {
            name: name.clone(),
            tasks: None,
            first_tasks: Vec::new(),
            created_ns: 0,
            reached_ns: 0,
            is_skipped: false,
        };
        let has_half_open = !omitted_tcp.contains(&TcpBehaviour::HalfOpenConnections);
        let links = Links::new(&sim, wiring, has_half_open, names);
        let connections = Connections::new(tcp::habits(config.seed, omitted_tcp));
        connections::set_current(Some(connections.clone()));
        let mut this = Self {
            sim,
            hosts: names.iter().map(host).collect(),
            links,
            connections,
            context: Arc::clone(context),
            machine: Arc::clone(machine),
        };
        (0..config.servers).for_each(|index| this.create_host(index, state));
        this
    }

    fn create_host(&mut self, index: usize, state: &State) {
        let controls_time = self.machine.controls_time();
        let tasks = Rc::new(RefCell::new(unbounded_channel().0));
        let slot = Rc::clone(&tasks);
        let software = move || {
            let (sender, receiver) = unbounded_channel();
            slot.replace(sender);
            run_host(index, receiver, controls_time)
        };
        let host = &mut self.hosts[index];
        host.created_ns = clock_ns(&state.members[index], state.now_ns);
        host.reached_ns = host.created_ns;
        self.machine.clock(index).set_monotonic(host.created_ns - TICK_NS);
        self.context.switch_to(Some(index));
        seeds::pinned(|| self.sim.host(host.name.as_str(), software));
        self.context.switch_to(None);
        self.links.add_host(&self.sim, &host.name);
        host.tasks = Some(tasks);
        for task in std::mem::take(&mut host.first_tasks) {
            self.spawn(NodeId(index as u16), task);
        }
    }

    /// Sets the clocks of all hosts for the next tick.
    fn set_clocks(&mut self, state: &State) {
        for (index, (host, member)) in self.hosts.iter_mut().zip(&state.members).enumerate() {
            let due_ns = clock_ns(member, state.now_ns);
            let is_new = host.reached_ns == host.created_ns;
            // A paused client still receives the responses to its open calls.
            let is_paused = member.is_paused() && index < state.servers;
            host.is_skipped =
                self.machine.controls_time() && !is_new && (is_paused || host.reached_ns > due_ns);
            let is_at_start = self.machine.controls_time() && (is_new || host.is_skipped);
            let clock = self.machine.clock(index);
            clock.set_monotonic(if is_at_start { host.created_ns } else { due_ns });
            let offset_ns = member
                .clock
                .wall(state.now_ns)
                .wrapping_sub(member.clock.monotonic(state.now_ns) + TICK_NS);
            clock.set_wall_offset(offset_ns.cast_signed());
        }
    }
}

/// What the monotonic clock of a member shows, in whole ticks. It starts at one tick, which a new runtime uses up.
fn clock_ns(member: &Member, now_ns: u64) -> u64 {
    (member.clock.monotonic(now_ns) / TICK_NS + 1) * TICK_NS
}

/// The software of a host, as turmoil sees it. It runs the tasks that it receives.
async fn run_host(
    index: usize,
    mut tasks: UnboundedReceiver<Task>,
    controls_time: bool,
) -> ::turmoil::Result {
    if controls_time {
        tokio::time::resume();
    }
    let spawn_all = async move {
        while let Some(task) = tasks.recv().await {
            tokio::task::spawn_local(task);
        }
        std::future::pending::<()>().await;
    };
    LOCAL_TASKS.with_borrow_mut(|all| {
        all.insert(index, Box::pin(async { LocalSet::new().run_until(spawn_all).await }))
    });
    tokio::spawn(LocalTasks(index));
    std::future::pending().await
}

/// Runs the local tasks of a host as one ordinary task.
///
/// turmoil drops its own local tasks only after the runtime, which waits for every task of `spawn_blocking`. That would
/// never end if such a task waits for a channel that a local task holds.
struct LocalTasks(usize);

impl Future for LocalTasks {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<()> {
        let mut tasks = LOCAL_TASKS
            .with_borrow_mut(|all| all.remove(&self.0))
            .expect("`run_host` has added them");
        let result = tasks.as_mut().poll(cx);
        LOCAL_TASKS.with_borrow_mut(|all| all.insert(self.0, tasks));
        result
    }
}

impl Drop for LocalTasks {
    fn drop(&mut self) {
        drop(LOCAL_TASKS.with_borrow_mut(|all| all.remove(&self.0)));
        let has_files = || {
            ::turmoil::fs::shim::std::fs::read_dir("/")
                .is_ok_and(|mut files| files.next().is_some())
        };
        if let Some(context) =
            Context::current().filter(|_| ::turmoil::in_simulation() && has_files())
        {
            context.uses_engine_files.store(true, Relaxed);
        }
    }
}

impl Engine for Turmoil {
    fn spawn(&mut self, host: NodeId, task: Task) {
        let host = &mut self.hosts[host.index()];
        match &host.tasks {
            Some(tasks) => drop(tasks.borrow().send(task)),
            None => host.first_tasks.push(task),
        }
    }

    /// The host then runs without tasks, so that turmoil refuses its connections.
    fn kill(&mut self, node: NodeId, state: &mut State) {
        let host = &mut self.hosts[node.index()];
        let now_ns = clock_ns(&state.members[node.index()], state.now_ns);
        self.context.crashing(node.index(), || {
            seeds::pinned(|| self.sim.crash(host.name.as_str()));
            self.machine.clock(node.index()).set_monotonic(now_ns - TICK_NS);
            seeds::pinned(|| self.sim.bounce(host.name.as_str()));
        });
        host.created_ns = now_ns;
        host.reached_ns = now_ns;
        self.links.collect(&self.sim, state, true);
    }

    fn set_power(&mut self, node: NodeId, is_on: bool) {
        self.connections.set_power(self.sim.lookup(self.hosts[node.index()].name.as_str()), is_on);
        if !is_on {
            self.links.lose_unsent(node);
        }
    }

    fn has_kept_writes(&self) -> bool {
        self.links.data_bytes > self.connections.written_bytes()
    }

    fn booted(&mut self, state: &mut State) {
        self.links.release(state);
    }

    fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> Result<RuleId, &'static str> {
        self.links.add_rule(fault, rule)
    }

    fn remove_rule(&mut self, rule: RuleId, state: &mut State) {
        self.links.remove_rule(rule, state);
    }

    fn can_pause(&self, _: bool) -> bool {
        self.machine.controls_time()
    }

    fn can_drift(&self) -> bool {
        self.machine.controls_time()
    }

    fn step(&mut self, state: &mut State) -> Result<u64, Doubt> {
        while let Some(index) = self.hosts.iter().position(|host| !host.first_tasks.is_empty()) {
            self.create_host(index, state);
        }
        self.links.deliver(&self.sim, state);
        self.connections.tick();
        self.set_clocks(state);
        let failure = |words: String| Doubt::Unmodelled(vec![words]);
        let result = catch_unwind(AssertUnwindSafe(|| self.sim.step()))
            .map_err(|_| failure("turmoil could not go on".into()))?;
        result.map_err(|error| failure(format!("turmoil: {error}")))?;
        for (index, host) in self.hosts.iter_mut().enumerate().filter(|(_, host)| !host.is_skipped)
        {
            host.reached_ns = self.machine.clock(index).monotonic_ns();
        }
        self.links.collect(&self.sim, state, false);
        Ok(state.now_ns + TICK_NS)
    }

    fn stop(mut self: Box<Self>) {
        if self.machine.has_sleeping_thread() {
            LOCAL_TASKS.with_borrow_mut(|all| std::mem::forget(std::mem::take(all)));
            return std::mem::forget(self.sim);
        }
        for (index, host) in self.hosts.iter().enumerate().filter(|(_, host)| host.tasks.is_some())
        {
            self.context.crashing(index, || seeds::pinned(|| self.sim.crash(host.name.as_str())));
        }
    }
}
