//! Executes one run: hosts, clients and the nemesis on turmoil, through all phases.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use turmoil::{Builder, Sim};
use wrack_history::load::Environment;
use wrack_history::setting::Delay;
use wrack_history::{Fact, SmolStr};
use wrack_sim::client::ClientPlan;
use wrack_sim::clock::WALL_EPOCH_NS;
use wrack_sim::{Cluster, Controller, NodeId, Recorder, Recording, TraceLevel};

use crate::state::{RunState, Shared};
use crate::watcher::{Watched, watch};
use crate::world::Hosts;
use crate::{Host, Service, client, clock, panics};

/// With more hosts, clients included, runs become too slow.
pub const HOSTS_MAX: usize = 25;
/// Duration of a tick, in which all hosts run one after the other.
const TICK: Duration = Duration::from_millis(1);
/// Maximum number of TCP segments that may wait at a host.
const SEGMENTS_WAITING_MAX: usize = 1 << 12;
/// Interval between queries for the roles of hosts.
const ROLES_EVERY: Duration = Duration::from_millis(50);
/// The host that sends these queries.
const OBSERVER: &str = "wrack-observer";

/// The configuration of a run.
pub struct Order {
    /// The seed of the run.
    pub seed: u64,
    /// Names of the servers, followed by those of the clients.
    pub names: Vec<SmolStr>,
    /// The cluster, as its hosts see it.
    pub cluster: Cluster,
    /// The behaviour of links without faults.
    pub environment: Environment,
    /// The operations of the clients, in the order of their names.
    pub clients: Vec<ClientPlan>,
    /// How much of the trace is recorded.
    pub trace: TraceLevel,
    /// The earliest and the latest end of the run, in virtual nanoseconds. Between them, it ends
    /// when all clients have finished.
    pub ends_ns: (u64, u64),
}

/// The results of a run.
pub struct Delivered {
    /// History, facts and trace.
    pub recording: Recording,
    /// When the run ended, in virtual nanoseconds.
    pub end_ns: u64,
    /// Reasons why the run cannot be valid.
    pub doubts: Vec<String>,
}

/// Runs a service on the current thread, which must be a new one.
///
/// Bounds: at most [`HOSTS_MAX`] hosts, clients included. With more, the run does not start, and
/// the result contains the reason.
pub fn simulate<S: Service>(order: &Order, controller: &mut dyn Controller) -> Delivered {
    let servers = order.cluster.names.len();
    let recorder = Recorder::new(order.trace, true);
    let state = Rc::new(RefCell::new(RunState::new(recorder, order.names.clone(), servers)));
    if order.names.len() > HOSTS_MAX {
        let hosts = order.names.len();
        let doubt = format!("turmoil supports at most {HOSTS_MAX} hosts and clients, not {hosts}");
        state.borrow_mut().doubts.insert(doubt);
        return deliver(state, 0);
    }
    panics::keep();
    clock::reset();
    let mut sim = builder(order).build();
    let addresses = order.names.iter().map(|name| sim.lookup(name.as_str())).collect();
    let end_ns = watch(Watched { state: state.clone(), addresses }, || {
        start::<S>(&mut sim, order, &state);
        let end_ns = steps(&mut sim, order, &state, controller);
        drop(sim);
        end_ns
    });
    deliver(state, end_ns)
}

fn deliver(state: Shared, end_ns: u64) -> Delivered {
    let mut state = state.borrow_mut();
    let end_ns = state.at(end_ns);
    let recording = std::mem::take(&mut state.recorder).finish(end_ns);
    Delivered { recording, end_ns, doubts: state.doubts.iter().cloned().collect() }
}

fn builder(order: &Order) -> Builder {
    let (min_ns, max_ns) = match order.environment.peer_latency {
        Delay::Uniform { min_ns, max_ns } => (min_ns, max_ns),
        Delay::Exponential { min_ns, mean_ns } => (min_ns, min_ns + 3 * mean_ns),
        Delay::LogNormal { median_ns, .. } => (median_ns / 2, median_ns * 2),
    };
    let mut builder = Builder::new();
    builder
        .rng_seed(order.seed)
        .epoch(UNIX_EPOCH + Duration::from_nanos(WALL_EPOCH_NS))
        .tick_duration(TICK)
        .simulation_duration(Duration::MAX)
        .tcp_capacity(SEGMENTS_WAITING_MAX)
        .min_message_latency(Duration::from_nanos(min_ns))
        .max_message_latency(Duration::from_nanos(max_ns));
    builder
}

/// Registers all hosts and clients.
fn start<S: Service>(sim: &mut Sim<'_>, order: &Order, state: &Shared) {
    let cluster = Arc::new(order.cluster.clone());
    let servers = cluster.names.len();
    for (place, name) in (0u16..).zip(&cluster.names) {
        let host = Host { name: name.clone(), cluster: Arc::clone(&cluster) };
        state.borrow_mut().note(0, NodeId(place), Fact::Booted { boot: 0 });
        let state = state.clone();
        sim.host(name.as_str(), move || {
            let (host, state) = (host.clone(), state.clone());
            async move {
                if let Err(error) = S::start(host).await {
                    state.borrow_mut().fail(client::now_ns(), place, "start", &error.to_string());
                }
                Ok(())
            }
        });
    }
    for (place, plan) in (servers..).zip(&order.clients) {
        let (id, seed) = (NodeId(place as u16), order.seed);
        let (plan, state) = (plan.clone(), state.clone());
        sim.host(order.names[place].as_str(), move || {
            let (plan, state) = (plan.clone(), state.clone());
            async move {
                client::run::<S>(plan, id, seed, state).await;
                // Calls that the client gave up may still be open.
                std::future::pending().await
            }
        });
    }
    if !S::INFO.roles.is_empty() {
        let (names, state) = (cluster.names.clone(), state.clone());
        sim.host(OBSERVER, move || observe::<S>(names.clone(), state.clone()));
    }
}

/// Queries the role of every host periodically.
async fn observe<S: Service>(
    names: Vec<SmolStr>,
    state: Shared,
) -> Result<(), Box<dyn std::error::Error>> {
    loop {
        for (place, name) in names.iter().enumerate() {
            let asked = tokio::time::timeout(ROLES_EVERY, S::role(name.clone())).await;
            let mut state = state.borrow_mut();
            let is_up = state.down[place].is_empty();
            let claim = asked.ok().flatten().filter(|_| is_up);
            if state.roles[place] == claim {
                continue;
            }
            state.roles[place].clone_from(&claim);
            if let Some((role, epoch)) = claim {
                let now = client::now_ns();
                state.note(now, NodeId(place as u16), Fact::Role { role, epoch });
            }
        }
        tokio::time::sleep(ROLES_EVERY).await;
    }
}

/// Steps the simulation until the run ends, and returns the time of its end.
fn steps(sim: &mut Sim<'_>, order: &Order, state: &Shared, controller: &mut dyn Controller) -> u64 {
    let (ends_from_ns, ends_by_ns) = order.ends_ns;
    loop {
        let now = sim.elapsed().as_nanos() as u64;
        clock::set_now(now);
        let is_done = state.borrow().done == order.clients.len();
        if now >= ends_by_ns || now >= ends_from_ns && is_done {
            return now;
        }
        act(sim, order, state, controller);
        let stepped = sim.step();
        look(state, now, stepped.err());
    }
}

/// Lets the nemesis act, and passes it new facts.
fn act(sim: &mut Sim<'_>, order: &Order, state: &Shared, controller: &mut dyn Controller) {
    let now = sim.elapsed().as_nanos() as u64;
    let mut hosts = Hosts { sim, state, names: &order.names, seed: order.seed };
    let watched = controller.watched();
    loop {
        let fresh = state.borrow_mut().fresh.pop_front();
        match fresh {
            Some(record) if watched.covers(&record.fact) => controller.on_fact(&record, &mut hosts),
            Some(_) => {}
            None if controller.next_ns().is_some_and(|due| due <= now) => {
                controller.act(&mut hosts)
            }
            None => break,
        }
        hosts.boot();
    }
}

/// Records the panics and clock reads of a step.
fn look(state: &Shared, now: u64, error: Option<Box<dyn std::error::Error>>) {
    let mut state = state.borrow_mut();
    let panicked = panics::take();
    // turmoil reports a panic in the main task of a host also as an error of the step.
    if let Some(error) = error.filter(|_| panicked.is_empty()) {
        state.doubts.insert(format!("turmoil: {error}"));
    }
    for (host, message) in panicked {
        match host {
            Some(host) => state.fail(now, host as u16, "panic", &message),
            None => drop(state.doubts.insert(format!("a panic outside the hosts: {message}"))),
        }
    }
    for host in 0..state.names.len() {
        let reads = clock::take_reads(host);
        let watching: Vec<_> = state.clocks[host].iter().copied().collect();
        if reads > 0 && !watching.is_empty() {
            state.touch(watching, reads, now);
        }
    }
}
