//! The parts of a page that show the system at a time: its map, its alerts, and what the inspector looks up.

use std::collections::BTreeMap;

use wrack_explain::picture::observation::replicas;
use wrack_history::NodeIndex;
use wrack_history::action::{RATE, VARIANT};
use wrack_history::duration::MILLISECOND;
use wrack_plain_text::fault::action_setting;
use wrack_plain_text::text;
use wrack_reports::play::{self, LogQuery, Role, SettingRow, Sight};
use wrack_scenario::{Change, settable_client_keys};

use crate::moves::CLIENTS;
use crate::moves::TimedMove;
use crate::protocol::{ClockView, Response, Tab, View};
use crate::settings;
use crate::stage::{Outcome, Rules, Stage};

/// A run as somebody sees it at a time.
pub(crate) struct Inspector<'a> {
    pub stage: &'a Stage,
    pub outcome: &'a Outcome,
    pub moves: &'a [TimedMove],
    /// The changes that belong to the story.
    pub changes: &'a [Change],
    pub now_ns: u64,
    pub view: &'a View,
    pub role: Role,
}

impl Inspector<'_> {
    /// A response with the parts that all pages share.
    pub fn response(&self, clock: ClockView) -> Response {
        let Outcome { observation, charts, .. } = self.outcome;
        let firing = charts.firing(self.now_ns);
        let watched = charts.watched();
        let alerts = if !firing.is_empty() {
            format!("Firing: {}", firing.join(" · "))
        } else if watched.is_empty() {
            "There are no alerts, because the run has too few requests.".into()
        } else {
            format!("No alert is firing. Evaluated: {watched}")
        };
        let sight = if self.role == Role::Sandbox { Sight::Network } else { Sight::Monitoring };
        let parts = BTreeMap::from([
            ("map", play::map(observation, self.now_ns, sight, self.node())),
            (
                "controls",
                self.stage.controls(
                    &self.view.node,
                    self.role,
                    observation,
                    self.moves,
                    self.now_ns,
                ),
            ),
            ("inspector", self.looked_up()),
        ]);
        let nodes =
            self.stage.scenario.nodes.iter().map(ToString::to_string).chain([CLIENTS.into()]);
        Response {
            clock,
            nodes: nodes.collect(),
            alerts,
            is_firing: !firing.is_empty(),
            parts,
            problem: None,
            download: None,
        }
    }

    /// What the view shows, for the team's timeline.
    pub fn described(&self) -> String {
        let subject = self.node().map_or("all nodes".into(), |_| text::label(&self.view.node));
        let quoted = |words: &str| format!("“{}”", text::clip(words, 60));
        match self.view.tab {
            Tab::Log if self.view.search.is_empty() => format!("the log of {subject}"),
            Tab::Log => {
                format!("the log of {subject}, searching for {}", quoted(&self.view.search))
            }
            Tab::Charts => format!("the charts of {subject}"),
            Tab::Settings => format!("the settings of {subject}"),
            Tab::Changes => format!("the deploys and changes of {subject}"),
            Tab::Query if self.view.key.is_empty() => "the list of keys".into(),
            Tab::Query => format!("the key {}", quoted(&self.view.key)),
        }
    }

    fn node(&self) -> Option<NodeIndex> {
        let names = self.stage.scenario.nodes.iter().map(|name| name.as_str()).chain([CLIENTS]);
        names.into_iter().position(|name| name == self.view.node).map(|index| index as NodeIndex)
    }

    /// The name of the selected node, unless it stands for the clients.
    fn server(&self) -> Option<&str> {
        self.stage
            .scenario
            .nodes
            .iter()
            .map(|name| name.as_str())
            .find(|name| *name == self.view.node)
    }

    fn looked_up(&self) -> String {
        let Outcome { observation, charts, .. } = self.outcome;
        let View { tab, level, search, key, before_ms, .. } = self.view;
        match (tab, self.node()) {
            (Tab::Log, node) => {
                let until_ns = before_ms.map_or(self.now_ns, |ms| ms.saturating_mul(MILLISECOND).min(self.now_ns));
                play::log(observation, &LogQuery { node, until_ns, level: (*level).into(), search })
            }
            (Tab::Charts, Some(node)) => charts.of_node(observation, node, self.now_ns),
            (Tab::Charts, None) => "<p class=\"note\">Select a node to see its messages, disk latency, clock offset and queue.</p>".into(),
            (Tab::Settings, _) => self.settings(),
            (Tab::Changes, _) => play::changes(observation, self.changes, self.server(), self.now_ns),
            (Tab::Query, _) => play::query(observation, key.trim(), &replicas(observation, key.trim(), self.now_ns), self.now_ns),
        }
    }

    fn settings(&self) -> String {
        let Stage { scenario, design, rules, .. } = self.stage;
        let current =
            settings::at(scenario, &self.outcome.observation.run, self.server(), self.now_ns);
        let row = |key: String, doc: &str| {
            let value = current
                .0
                .get(key.as_str())
                .map_or("not set".into(), |value| action_setting(&key, value));
            SettingRow { key, value, doc: doc.into() }
        };
        let is_shown = |name: &str| !matches!(rules, Rules::Exercise { concealed, .. } if concealed.iter().any(|one| one == name));
        let parameters = design.info.parameters.iter().filter(|info| is_shown(info.name));
        let mut of_nodes =
            Vec::from_iter(parameters.map(|info| row(format!("design.{}", info.name), info.doc)));
        let mut of_clients = Vec::from_iter(
            settable_client_keys().map(|info| row(format!("client.{}", info.name), info.doc)),
        );
        if let Some(capacity) = self.server().and_then(|node| scenario.capacity_of(node)) {
            let fixed = |key: &str, value: String, doc: &str| SettingRow {
                key: format!("capacity.{key}"),
                value,
                doc: doc.into(),
            };
            of_nodes.extend([
                fixed(
                    "workers",
                    capacity.workers.to_string(),
                    "The workers with which the node started.",
                ),
                fixed(
                    "service_time",
                    capacity.service_time.to_string(),
                    "How long a request occupies a worker.",
                ),
                fixed(
                    "queue",
                    capacity.queue.map_or("unlimited".into(), |length| length.to_string()),
                    "How many requests can wait.",
                ),
            ]);
        }
        let of_part =
            self.server().map(|node| settings::of_part(scenario, node)).unwrap_or_default();
        of_nodes.extend(of_part.into_iter().map(|(key, value)| SettingRow {
            key,
            value,
            doc: String::new(),
        }));
        if matches!(rules, Rules::Sandbox) {
            of_nodes.insert(0, row(VARIANT.into(), "The variant of the design."));
            of_clients.extend(
                scenario
                    .can_set_rate()
                    .then(|| row(RATE.into(), "The requests per second of all clients together.")),
            );
        }
        let nodes = play::settings(&self.server().map_or("Nodes".into(), text::label), of_nodes);
        let clients = play::settings("Clients", of_clients);
        match (self.server(), self.node()) {
            (Some(_), _) => nodes,
            (None, Some(_)) => clients,
            (None, None) => nodes + &clients,
        }
    }
}
