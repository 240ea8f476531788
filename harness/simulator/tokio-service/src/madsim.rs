//! Runs hosts as nodes of madsim, with `--cfg madsim`.
//!
//! madsim has its own clock, random numbers and network, and does not show its messages. So a partition clogs its links, and
//! the effect of a fault on the network is the number of requests that clients sent meanwhile.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use ::madsim::net::NetSim;
use ::madsim::runtime::Runtime;
use ::madsim::task;
use ::madsim::time::{TimeHandle, sleep};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use wrack_history::SmolStr;
use wrack_history::setting::Delay;
use wrack_sim::chance::{Purpose, Stream};
use wrack_sim::driver::Doubt;
use wrack_sim::network::{FaultHandle, LinkAction, LinkRule, RuleId};
use wrack_sim::{EngineConfig, NodeId};

use crate::context::Context;
use crate::engine::{Engine, TICK_NS};
use crate::state::{State, class_of};
use crate::{Task, panics, seeds};

thread_local! {
    /// The tasks for each node that has not taken them yet. madsim starts a node from a function that must be `Send`.
    static INBOXES: RefCell<BTreeMap<usize, UnboundedReceiver<Task>>> = const { RefCell::new(BTreeMap::new()) };
}

pub(crate) struct Madsim {
    runtime: Runtime,
    network: Arc<NetSim>,
    time: TimeHandle,
    nodes: Vec<Node>,
    /// The number of servers, and of servers and clients.
    servers: usize,
    members: usize,
    rules: BTreeMap<u32, (FaultHandle, LinkRule)>,
    next_rule: u32,
    clogged: BTreeSet<(NodeId, NodeId)>,
    latency: Delay,
    latencies: Stream,
    context: Arc<Context>,
}

struct Node {
    id: task::NodeId,
    tasks: UnboundedSender<Task>,
    is_paused: bool,
}

impl Madsim {
    pub fn start(config: &EngineConfig, names: &[SmolStr], context: &Arc<Context>) -> Self {
        let mut runtime = Runtime::with_seed_and_config(config.seed, ::madsim::Config::default());
        // madsim would turn a new thread into a panic of the service. It is an escape instead.
        runtime.set_allow_system_thread(true);
        let (network, time) =
            runtime.block_on(async { (NetSim::current(), TimeHandle::current()) });
        // The first `select!` of a thread seeds all later ones.
        seeds::pinned(|| {
            runtime.block_on(async {
                tokio::select! { () = async {} => {}, () = async {} => {} }
            })
        });
        let mut nodes = Vec::new();
        for (index, name) in names.iter().enumerate() {
            let address = IpAddr::V4(Ipv4Addr::from_bits(
                Ipv4Addr::new(10, 0, 0, 1).to_bits() + index as u32,
            ));
            let tasks = open_inbox(index);
            let node = runtime
                .create_node()
                .name(name.as_str())
                .ip(address)
                .init(move || run_node(index))
                .build();
            network.add_dns_record(name, address);
            nodes.push(Node { id: node.id(), tasks, is_paused: false });
        }
        Self {
            runtime,
            network,
            time,
            nodes,
            servers: config.servers,
            members: config.names.len(),
            rules: BTreeMap::new(),
            next_rule: 0,
            clogged: BTreeSet::new(),
            latency: config.environment.peer_latency.clone(),
            latencies: Stream::new(config.seed, Purpose::Node, u64::MAX, 0),
            context: Arc::clone(context),
        }
    }

    /// Runs the tasks of all nodes until a future is ready. A panic that leaves a task ends only that task.
    fn run_until<F: Future<Output = ()> + 'static>(&self, future: impl Fn() -> F) {
        while let Err(payload) = catch_unwind(AssertUnwindSafe(|| self.runtime.block_on(future())))
        {
            panics::not_handled(&*payload);
        }
    }

    fn update_links(&mut self) {
        let members = || (0..self.members as u16).map(NodeId);
        let pairs = members().flat_map(|from| members().map(move |to| (from, to)));
        let is_cut = |(from, to): &(NodeId, NodeId)| {
            let class = class_of(self.servers, *from, *to);
            let mut rules = self.rules.values();
            from != to
                && rules.any(|(_, rule)| {
                    rule.from.contains(*from) && rule.to.contains(*to) && rule.messages.cover(class)
                })
        };
        let clogged = BTreeSet::from_iter(pairs.filter(is_cut));
        let id = |node: &NodeId| self.nodes[node.index()].id;
        for (from, to) in clogged.difference(&self.clogged) {
            self.network.clog_link(id(from), id(to));
        }
        for (from, to) in self.clogged.difference(&clogged) {
            self.network.unclog_link(id(from), id(to));
        }
        self.clogged = clogged;
    }

    fn drop_tasks(&mut self, index: usize) {
        let node = &mut self.nodes[index];
        node.is_paused = false;
        // A paused node keeps its tasks aside, and they can only be dropped inside the runtime.
        self.runtime.handle().resume(node.id);
        self.runtime.handle().kill(node.id);
        self.context.crashing(index, || self.run_until(|| async {}));
    }
}

fn open_inbox(index: usize) -> UnboundedSender<Task> {
    let (sender, receiver) = unbounded_channel();
    INBOXES.with_borrow_mut(|inboxes| inboxes.insert(index, receiver));
    sender
}

async fn run_node(index: usize) {
    let mut tasks = INBOXES
        .with_borrow_mut(|inboxes| inboxes.remove(&index))
        .expect("each start of a node has an inbox");
    while let Some(task) = tasks.recv().await {
        task::spawn_local(task);
    }
}

impl Engine for Madsim {
    fn spawn(&mut self, host: NodeId, task: Task) {
        let _ = self.nodes[host.index()].tasks.send(task);
    }

    fn kill(&mut self, host: NodeId, _: &mut State) {
        self.drop_tasks(host.index());
        let node = &mut self.nodes[host.index()];
        node.tasks = open_inbox(host.index());
        self.runtime.handle().restart(node.id);
    }

    fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> Result<RuleId, &'static str> {
        if !matches!(rule.action, LinkAction::Cut | LinkAction::Hold) {
            return Err("links with their own latency or loss");
        }
        self.next_rule += 1;
        self.rules.insert(self.next_rule, (fault, rule));
        self.update_links();
        Ok(RuleId::new(self.next_rule))
    }

    fn remove_rule(&mut self, rule: RuleId, _: &mut State) {
        self.rules.remove(&rule.number());
        self.update_links();
    }

    fn can_pause(&self, clock_stops: bool) -> bool {
        !clock_stops
    }

    fn can_drift(&self) -> bool {
        false
    }

    fn request_sent(&mut self, state: &mut State) {
        state.recorder.send();
        let of_links = self.rules.values().map(|(fault, _)| *fault);
        let of_hosts = state.members.iter().flat_map(|member| member.down.iter().copied());
        let faults = BTreeSet::from_iter(of_links.chain(of_hosts));
        state.touch(faults, 1);
    }

    fn step(&mut self, state: &mut State) -> Result<u64, Doubt> {
        for (node, member) in self.nodes.iter_mut().zip(&state.members).take(self.servers) {
            match (std::mem::replace(&mut node.is_paused, member.is_paused()), member.is_paused()) {
                (false, true) => self.runtime.handle().pause(node.id),
                (true, false) => self.runtime.handle().resume(node.id),
                _ => {}
            }
        }
        // madsim draws latencies only from a range, so each tick gets one from the scenario's distribution.
        let latency = Duration::from_nanos(self.latencies.delay(&self.latency));
        self.network.update_config(|config| {
            config.send_latency = latency..latency + Duration::from_nanos(1)
        });
        self.run_until(|| async { sleep(Duration::from_nanos(TICK_NS)).await });
        // madsim also adds a few nanoseconds for each task that it polls.
        Ok(self.time.elapsed().as_nanos() as u64 / TICK_NS * TICK_NS)
    }

    fn stop(mut self: Box<Self>) {
        (0..self.nodes.len()).for_each(|index| self.drop_tasks(index));
        INBOXES.take();
    }
}
