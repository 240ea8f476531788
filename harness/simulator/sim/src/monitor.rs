//! Collects the [`Monitoring`] of a run.

use rustc_hash::FxHashMap;
use wrack_history::event::LogLine;
use wrack_history::monitoring::{INTERVAL_NS, Monitoring, SyncTime, Traffic};
use wrack_history::trace::ControlContent;
use wrack_history::{NodeIndex, TraceEvent, TraceKind};

use crate::node::{Control, NodeId};

/// A node that logs in a loop must not use up the memory.
const LOG_LINES_MAX: usize = 1_000_000;

#[derive(Debug)]
pub(crate) struct Monitor {
    servers: NodeIndex,
    collected: Monitoring,
    /// The counts by the end of the interval, the sender and the receiver.
    traffic: FxHashMap<(u64, NodeIndex, NodeIndex), Traffic>,
    last_delivery: Option<TraceEvent>,
}

impl Monitor {
    pub fn new(servers: usize) -> Self {
        Self {
            servers: servers as NodeIndex,
            collected: Monitoring::default(),
            traffic: FxHashMap::default(),
            last_delivery: None,
        }
    }

    /// Counts a message that was delivered or dropped.
    pub(crate) fn see_message(&mut self, event: TraceEvent) {
        match event.kind {
            TraceKind::Deliver => {
                self.last_delivery = Some(event);
                self.link(event.ns, event.peer, event.node).delivered += 1;
            }
            TraceKind::Drop => self.link(event.ns, event.node, event.peer).lost += 1,
            _ => {}
        }
    }

    fn link(&mut self, ns: u64, from: NodeIndex, to: NodeIndex) -> &mut Traffic {
        let ns = (ns / INTERVAL_NS + 1) * INTERVAL_NS;
        let from = from.min(self.servers);
        let to = to.min(self.servers);
        self.traffic.entry((ns, from, to)).or_insert(Traffic {
            ns,
            from,
            to,
            delivered: 0,
            lost: 0,
        })
    }

    /// Notes which node answered, if a response has just made this client complete the operation.
    pub(crate) fn see_completion(&mut self, client: NodeId, operation: u64, ns: u64) {
        let response = self.last_delivery.filter(|event| event.ns == ns && event.node == client.0);
        if let Some(response) = response {
            self.collected.responders.insert(operation, response.peer);
        }
    }

    pub(crate) fn see_sync(&mut self, sync: SyncTime) {
        self.collected.syncs.push(sync);
    }

    pub(crate) fn see_control(&mut self, node: NodeId, control: &Control, ns: u64) {
        if node.0 < self.servers {
            let Control { name, settings, is_over } = control.clone();
            self.collected.controls.push((
                ns,
                node.0,
                ControlContent { name: name.into(), settings, is_over },
            ));
        }
    }

    pub fn log(&mut self, node: NodeId, line: String, ns: u64) {
        if self.collected.logs.len() < LOG_LINES_MAX {
            self.collected.logs.push(LogLine::from_output(ns, node.0, line));
        }
    }

    pub fn finish(self) -> Monitoring {
        let mut traffic = Vec::from_iter(self.traffic.into_values());
        traffic.sort_unstable_by_key(|link| (link.ns, link.from, link.to));
        Monitoring { traffic, ..self.collected }
    }
}
