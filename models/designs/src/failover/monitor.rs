//! The monitor: it watches the primary, and promotes a replica when the primary is gone.
//!
//! ```text
//! new epoch ─▶ fence a majority ─▶ the most advanced one leads ─▶ watch it until it is silent for `patience` ─┐
//!     ▲                                                                                                      │
//!     └──────────────────────────────────────────────────────────────────────────────────────────────────────┘
//! ```
//! It cannot know whether a silent primary has failed, is slow, or is cut off from the monitor alone. So safety does
//! not depend on it: a majority has joined the new epoch before another node leads, and an acknowledged write is on
//! the disk of at least one of them.

use std::collections::BTreeMap;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::{FlowContext, NodeId, Wire};

use super::message::{Message, Peer};
use super::{Rules, Variant};
use crate::ask::ask;

/// The cell that holds the last epoch.
const EPOCH: &str = "epoch";
/// How long the monitor waits for a majority, in nanoseconds.
const FENCE_NS: u64 = 500 * MILLISECOND;
/// Time between two checks of the primary, in nanoseconds.
const CHECK_NS: u64 = 100 * MILLISECOND;
/// Time between two reports, in nanoseconds.
const REPORTS_NS: u64 = 5 * SECOND;

struct Monitor {
    cx: FlowContext<Message>,
    rules: Rules,
    epoch: u64,
    /// When the next report is due.
    report_due_ns: u64,
}

/// The monitor as a flow.
pub async fn monitor(cx: FlowContext<Message>, rules: Rules) {
    let epoch = cx.cell(EPOCH).expect("the disk of the monitor is sound").unwrap_or(0);
    let report_due_ns = cx.now() + REPORTS_NS;
    let mut monitor = Monitor { cx, rules, epoch, report_due_ns };
    loop {
        monitor.epoch += 1;
        monitor.cx.put(EPOCH, &monitor.epoch);
        if monitor.cx.sync().await.is_ok()
            && let Some(primary) = monitor.fence().await
        {
            monitor.watch(primary).await;
            monitor.cx.sometimes("the primary is gone");
        }
    }
}

impl Monitor {
    /// Makes a majority join the new epoch, and returns the most advanced of these nodes.
    async fn fence(&self) -> Option<NodeId> {
        for database in self.rules.database_ids() {
            self.cx.send(database, Wire::Peer(Peer::Fence { epoch: self.epoch }));
        }
        let majority = async {
            let mut joined = BTreeMap::new();
            while joined.len() <= self.rules.databases / 2 {
                if let (from, Wire::Peer(Peer::Joined { epoch, history })) = self.cx.recv().await
                    && epoch == self.epoch
                {
                    joined.insert(from, history.first().copied());
                }
            }
            joined
        };
        let joined = self.cx.within(FENCE_NS, majority).await?;
        joined.into_iter().max_by_key(|(_, end)| *end).map(|(database, _)| database)
    }

    /// Returns once the primary has not answered for the time `patience`.
    async fn watch(&mut self, primary: NodeId) {
        let epoch = self.epoch;
        let mut answered_ns = self.cx.now();
        while self.cx.now() < answered_ns + self.rules.patience {
            if self.asks(primary, |check| Peer::Lead { epoch, check }).await {
                answered_ns = self.cx.now();
            }
            self.report(primary).await;
            self.cx.sleep(CHECK_NS).await;
        }
    }

    /// Requests a report when it is due, and again until it is complete.
    async fn report(&mut self, primary: NodeId) {
        let (epoch, due_ns) = (self.epoch, self.report_due_ns);
        if self.rules.report == 0 || self.cx.now() < due_ns {
            return;
        }
        let replica = NodeId((primary.0 + 1) % self.rules.databases as u16);
        let reader =
            if self.rules.variant == Variant::AnalyticsOnPrimary { primary } else { replica };
        if self.asks(reader, |check| Peer::Report { epoch, due_ns, check }).await {
            self.report_due_ns = self.cx.now() + REPORTS_NS;
        }
    }

    /// Whether the database answers in time.
    async fn asks(&self, database: NodeId, question: impl FnOnce(u64) -> Peer) -> bool {
        let is_done =
            |asked, peer| matches!(peer, Peer::Done { check } if check == asked).then_some(());
        ask(&self.cx, database, question, is_done).await.is_some()
    }
}
