//! The diagram of a system as a service map shows it: who talks to whom, and whether the messages arrive.
//!
//! It uses only what monitoring has seen before its time. The cluster view of a report differs: it draws the faults.

mod layout;

use std::collections::BTreeMap;

use askama::Template;
use wrack_history::duration::SECOND;
use wrack_history::fact::is_exclusive;
use wrack_history::monitoring::Observation;
use wrack_history::{Fact, NodeIndex};

use super::{changes, logs};
use crate::text;
use layout::{BOX_HEIGHT, BOX_WIDTH, Layout};

/// A larger system shows only its first nodes.
const NODES_MAX: NodeIndex = 24;
/// The colour of a link shows its messages in this time.
const RECENT_NS: u64 = 2 * SECOND;

#[derive(Template)]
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
}

impl SystemMap {
    /// The nodes and links with their state just before this time.
    pub fn live(observation: &Observation, until_ns: u64, selected: Option<NodeIndex>) -> Self {
        Self::new(observation, until_ns, true, selected)
    }

    /// Only the nodes and links of a whole run, for a page whose charts show the states.
    pub fn plain(observation: &Observation) -> Self {
        Self::new(observation, observation.run.phases.quiet_end_ns, false, None)
    }

    fn new(
        observation: &Observation,
        until_ns: u64,
        is_live: bool,
        selected: Option<NodeIndex>,
    ) -> Self {
        let clients = logs::clients(observation);
        let shown = Vec::from_iter((0..clients.min(NODES_MAX)).chain([clients]));
        let mut links = links(observation, until_ns);
        links.retain(|ends, _| ends.iter().all(|node| shown.contains(node)));
        let layout = Layout::new(clients, &shown, links.keys().copied());
        let states = if is_live { states(observation, until_ns) } else { BTreeMap::new() };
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
            let (class, traffic) =
                if is_live { recent.described() } else { ("is-flowing", String::new()) };
            let words = format!("{} – {}{traffic}", names[0], names[1]);
            Link { path: layout.path(*ends), class, words, ends: names }
        };
        Self {
            width: layout.width,
            height: layout.height,
            links: links.iter().map(link).collect(),
            nodes,
            omitted: usize::from(clients.saturating_sub(NODES_MAX)),
            is_live,
        }
    }
}

impl Recent {
    fn described(self) -> (&'static str, String) {
        let class = match (self.delivered, self.lost) {
            (0, 0) => "is-idle",
            (_, 0) => "is-flowing",
            (0, _) => "is-dead",
            _ => "is-lossy",
        };
        let arrived = text::counted(self.delivered, "messages");
        (
            class,
            format!(": in the last 2 s, {arrived} arrived and {} did not", text::count(self.lost)),
        )
    }
}

/// The pairs of nodes that have exchanged messages, the lower index first.
fn links(observation: &Observation, until_ns: u64) -> BTreeMap<[NodeIndex; 2], Recent> {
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
            recent.lost += u64::from(traffic.lost);
        }
    }
    links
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
            Fact::Role { role, .. } => roles[node] = Some(role.as_str()),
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
