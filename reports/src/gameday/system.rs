//! The diagram of a system as a service map shows it: who talks to whom, and whether the messages arrive.
//!
//! It uses only what monitoring has seen before its time. The cluster view of a report differs: it draws the faults.

mod layout;

use std::collections::BTreeMap;

use askama::Template;
use wrack_history::action::own_role;
use wrack_history::call_graph::CallGraph;
use wrack_history::duration::SECOND;
use wrack_history::fact::is_exclusive;
use wrack_history::monitoring::Observation;
use wrack_history::served::{availability, due};
use wrack_history::{Fact, NodeIndex, Operation};

use super::{changes, logs};
use crate::text;
use layout::{BOX_HEIGHT, BOX_WIDTH, Layout};

/// A larger system shows only its first nodes.
const NODES_MAX: NodeIndex = 24;
/// The colour of a link shows its messages in this time.
const RECENT_NS: u64 = 2 * SECOND;

/// What a diagram knows about the links.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Sight {
    /// The messages that arrived, and the errors that callers saw.
    Monitoring,
    /// Also the messages that the network lost, which give a fault away.
    Network,
}

#[derive(PartialEq, Template)]
#[template(path = "gameday-system.html")]
pub(super) struct SystemMap {
    width: usize,
    height: usize,
    nodes: Vec<NodeBox>,
    links: Vec<Link>,
    omitted: usize,
    /// Whether a click selects a node or a link.
    is_live: bool,
}

#[derive(PartialEq)]
struct NodeBox {
    name: String,
    /// The name as it fits into the box.
    label: String,
    state: String,
    class: &'static str,
    is_selected: bool,
    x: usize,
    y: usize,
}

#[derive(PartialEq)]
struct Link {
    ends: [String; 2],
    path: String,
    class: &'static str,
    words: String,
}

/// The recent messages between two nodes, in both directions.
#[derive(Clone, Copy, Default)]
struct Recent {
    delivered: u64,
    lost: u64,
    /// The calls between the two nodes, in an architecture.
    calls: u64,
    failed_calls: u64,
    /// The requests that a real program answered, whose messages Wrack does not count.
    answers: Option<u64>,
}

impl SystemMap {
    /// The nodes and links with their state just before this time.
    pub fn new(
        observation: &Observation,
        until_ns: u64,
        sight: Sight,
        selected: Option<NodeIndex>,
    ) -> Self {
        let clients = logs::clients(observation);
        let shown = Vec::from_iter((0..clients.min(NODES_MAX)).chain([clients]));
        let mut links = links(observation, until_ns, sight);
        links.retain(|ends, _| ends.iter().all(|node| shown.contains(node)));
        let layout = Layout::new(clients, &shown, links.keys().copied());
        let states = states(observation, until_ns);
        let node_box = |node: &NodeIndex| {
            let (class, state) = states.get(node).cloned().unwrap_or(("is-up", String::new()));
            let name = if *node == clients {
                "clients".into()
            } else {
                observation.run.nodes[usize::from(*node)].to_string()
            };
            let (x, y) = layout.corner(*node);
            NodeBox {
                label: text::clip(&name, 14),
                name,
                state,
                class,
                is_selected: selected == Some(*node),
                x,
                y,
            }
        };
        let nodes = Vec::from_iter(shown.iter().map(node_box));
        let link = |(ends, recent): (&[NodeIndex; 2], &Recent)| {
            let names = ends.map(|end| {
                nodes[shown.binary_search(&end).expect("the node is shown")].name.clone()
            });
            let (class, traffic) = recent.described();
            let words = format!("{} – {}{traffic}", names[0], names[1]);
            Link { path: layout.path(*ends), class, words, ends: names }
        };
        Self {
            width: layout.width,
            height: layout.height,
            links: links.iter().map(link).collect(),
            nodes,
            omitted: usize::from(clients.saturating_sub(NODES_MAX)),
            is_live: true,
        }
    }

    /// For a page on which nothing can be selected.
    pub fn recorded(observation: &Observation, until_ns: u64) -> Self {
        let mut map = Self::new(observation, until_ns, Sight::Monitoring, None);
        map.is_live = false;
        // With the numbers of messages, a page would need another diagram for each interval.
        for link in &mut map.links {
            link.words = link.ends.join(" – ");
        }
        map
    }
}

impl Recent {
    fn described(self) -> (&'static str, String) {
        if let Some(count) = self.answers {
            let class = if count == 0 { "is-idle" } else { "is-flowing" };
            return (
                class,
                format!(": {} answered in the last 2 s", text::counted(count, "requests")),
            );
        }
        let class = match (self.delivered, self.lost) {
            (0, 1..) => "is-dead",
            (_, 1..) => "is-lossy",
            _ if self.failed_calls > 0 && self.failed_calls == self.calls => "is-dead",
            _ if self.failed_calls * 100 > self.calls => "is-lossy",
            (0, 0) => "is-idle",
            _ => "is-flowing",
        };
        let mut words =
            format!(": in the last 2 s, {} arrived", text::counted(self.delivered, "messages"));
        if self.lost > 0 {
            words += &format!(" and {} did not", text::count(self.lost));
        }
        if self.failed_calls > 0 {
            let calls = text::counted(self.calls, "calls");
            words += &format!("; {} of {calls} failed", text::count(self.failed_calls));
        }
        (class, words)
    }
}

/// The pairs of nodes that have exchanged messages, the lower index first.
fn links(
    observation: &Observation,
    until_ns: u64,
    sight: Sight,
) -> BTreeMap<[NodeIndex; 2], Recent> {
    let mut links = BTreeMap::<_, Recent>::new();
    for traffic in
        observation.monitoring.traffic.iter().take_while(|traffic| traffic.ns <= until_ns)
    {
        if traffic.from == traffic.to {
            continue;
        }
        let recent =
            links.entry([traffic.from.min(traffic.to), traffic.from.max(traffic.to)]).or_default();
        if traffic.ns + RECENT_NS > until_ns {
            recent.delivered += u64::from(traffic.delivered);
            recent.lost += if sight == Sight::Network { traffic.lost.into() } else { 0 };
        }
    }
    for (member, request) in answers(observation).filter(|(_, it)| it.complete.ns < until_ns) {
        let recent = links.entry([member, logs::clients(observation)]).or_default();
        *recent.answers.get_or_insert(0) += u64::from(request.complete.ns + RECENT_NS >= until_ns);
    }
    if let Some(graph) = &observation.run.call_graph {
        add_calls(&mut links, graph, until_ns);
        add_requests(&mut links, observation, until_ns);
    }
    links
}

/// The requests that real programs have answered, each with its member.
pub(super) fn answers(
    Observation { run, .. }: &Observation,
) -> impl Iterator<Item = (NodeIndex, &Operation)> {
    let members = run.events.iter().filter_map(|event| Some((event.answered()?, event.node)));
    let members = BTreeMap::from_iter(members);
    let requests = run.history.operations.iter().filter(|request| request.is_ok());
    requests.filter_map(move |request| Some((*members.get(&request.id)?, request)))
}

fn add_calls(links: &mut BTreeMap<[NodeIndex; 2], Recent>, graph: &CallGraph, until_ns: u64) {
    for log in &graph.calls {
        let before = |ns: u64| log.samples.partition_point(|call| call.end_ns < ns);
        let calls = &log.samples[before(until_ns.saturating_sub(RECENT_NS))..before(until_ns)];
        for call in calls {
            let Some([from, to]) = call.link else { continue };
            if let Some(recent) = links.get_mut(&[from.min(to), from.max(to)]) {
                recent.calls += 1;
                recent.failed_calls += u64::from(call.error.is_some());
            }
        }
    }
}

/// Adds the users' requests. It is not known which node failed one, so several links share them only if all have failed.
fn add_requests(
    links: &mut BTreeMap<[NodeIndex; 2], Recent>,
    observation: &Observation,
    until_ns: u64,
) {
    let period = until_ns.saturating_sub(RECENT_NS)..until_ns;
    let ended = due(&observation.run).filter(|request| period.contains(&request.until_ns));
    let (served, all) = availability(ended);
    let clients = logs::clients(observation);
    let own = Vec::from_iter(links.iter_mut().filter(|(ends, _)| ends[1] == clients));
    if own.len() > 1 && served > 0 {
        return;
    }
    for (_, recent) in own {
        recent.calls = all;
        recent.failed_calls = all - served;
    }
}

/// The class and the words for the state of each server.
fn states(observation: &Observation, until_ns: u64) -> BTreeMap<NodeIndex, (&'static str, String)> {
    let servers = logs::clients(observation);
    let mut roles = vec![None; servers.into()];
    let mut are_down = vec![false; servers.into()];
    for record in observation.run.facts.iter().take_while(|record| record.ns < until_ns) {
        let node = usize::from(record.node);
        match &record.fact {
            _ if record.node >= servers => {}
            Fact::Crashed | Fact::Paused => are_down[node] = true,
            Fact::Resumed => are_down[node] = false,
            Fact::Booted { .. } => {
                are_down[node] = false;
                roles[node] = None;
            }
            Fact::Role { role, .. } => roles[node] = Some(own_role(role)),
            _ => {}
        }
    }
    let state = |node: NodeIndex| {
        let (class, words) = match roles[usize::from(node)] {
            _ if are_down[usize::from(node)] => ("is-down", "down"),
            Some(role) if is_exclusive(role) => ("is-leading", role),
            role => ("is-up", role.unwrap_or("up")),
        };
        let version =
            if changes::has_new_version(observation, node, until_ns) { " · v2" } else { "" };
        (node, (class, format!("{}{version}", text::clip(words, 12))))
    };
    (0..servers).map(state).collect()
}
