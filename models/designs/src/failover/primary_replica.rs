//! The store `primary-replica` of architectures: the nodes of this design, with rules that are closer to PostgreSQL's.
//!
//! | rule | why |
//! |---|---|
//! | the primary and the replicas answer reads from their own copies | a read does not go through the log |
//! | a failover waits briefly for every database | a switchover loses nothing, even with asynchronous replication |
//! | the primary sends an entry only after `send_lag` | a slow link would delay a switchover's messages too |
//! | a replica confirms an entry at once, and applies it after `replay_lag` | a synchronous commit waits for the flush, not for the replay |
//! | one database of a pair is enough to begin an epoch | a pair has no majority without both |
//! | without a monitor, a primary that restarts is the primary again | nothing else would promote it |

use wrack_design_kit::declare::{Declared, Task};
use wrack_design_kit::{Message, Node};
use wrack_history::{Setting, Settings, Target};
use wrack_sim::{Cluster, Flow, NodeId, Wire};

use super::{Mode, Rules, database, monitor_in};

/// The function that reads from a replica. The primary redirects it.
pub const READ_REPLICA: &str = "read-replica";

/// What a database or the monitor runs.
type Main = for<'a> fn(&'a Node, (Rules, Mode)) -> Task<'a>;

/// The settings of such a store.
#[derive(Clone, Copy, Debug)]
pub struct PrimaryReplica {
    /// The number of databases, including the primary.
    pub databases: usize,
    /// Whether a commit waits for a majority of them.
    pub is_synchronous: bool,
    /// How long the monitor waits for a silent primary; `None` if there is no monitor.
    pub patience_ns: Option<u64>,
    /// For how long the primary holds an entry back before it sends it to the replicas.
    pub send_lag_ns: u64,
    /// For how long a replica has an entry before its reads show it. A promotion ends that wait.
    pub replay_lag_ns: u64,
    /// Whether the node has never run before.
    pub is_first_boot: bool,
}

impl PrimaryReplica {
    /// Boots a database or, after the last one, the monitor.
    pub fn boot(self, cluster: &Cluster, id: NodeId) -> Flow<Wire<Message>> {
        let settings = Settings::default()
            .with("databases", Setting::Integer(self.databases as i64))
            .with("first_leader", Setting::Target(Target::Node("db-1".into())))
            .with("patience", Setting::Duration(self.patience_ns.unwrap_or(0)))
            .with("report", Setting::Duration(0));
        let variant = if self.is_synchronous { "reference" } else { "async_failover" };
        let rules = Rules::read(variant, &settings);
        let mode = Mode::PrimaryReplica {
            has_monitor: self.patience_ns.is_some(),
            is_first_boot: self.is_first_boot,
            send_lag_ns: self.send_lag_ns,
            replay_lag_ns: self.replay_lag_ns,
        };
        let mains: &[Main] = &[
            |node, (rules, mode)| Box::pin(database::run_in(mode, node, rules)),
            |node, (rules, mode)| Box::pin(monitor_in(mode, node, rules)),
        ];
        rules.layout().boot((cluster, id), mains, (rules, mode))
    }
}
