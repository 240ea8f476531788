//! What a watcher of a running system was promised, and what it received.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;

/// How often a stream reports each change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Delivery {
    /// No change is missing or repeated.
    #[default]
    ExactlyOnce,
    /// Changes may be repeated.
    AtLeastOnce,
    /// Changes may be missing.
    AtMostOnce,
    /// A newer change of a register may stand for older ones, and the newest may be repeated.
    Latest,
}

/// Which changes of a key a stream reports in their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DeliveryOrder {
    /// All.
    #[default]
    Key,
    /// Those of one client.
    Client,
    /// None.
    None,
}

/// What a description promises about a stream.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchPromise {
    /// How often a change arrives.
    pub delivery: Delivery,
    /// In which order.
    pub order: DeliveryOrder,
    /// Whether deletes arrive, too.
    pub has_deletes: bool,
}

/// A stream of changes, over all connections that resume it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscription {
    /// The number of its watcher, from 1.
    pub watcher: u32,
    /// What it must deliver.
    pub promise: WatchPromise,
    /// Its key; `None` if it has all.
    pub key: Option<SmolStr>,
    /// It owes the changes that begin after this time; `None` if it never became ready.
    pub since_ns: Option<u64>,
    /// What it delivered.
    pub notices: Vec<Notice>,
    /// When the watcher gave up waiting on an open connection to this member, at the end of the run.
    pub given_up: Option<(u64, NodeIndex)>,
}

/// An event of a stream.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// When it arrived.
    pub ns: u64,
    /// The member that sent it.
    pub member: NodeIndex,
    /// The number of times that the subscription had resumed.
    pub resumed: u32,
    /// The key of the change.
    pub key: SmolStr,
    /// The change.
    pub change: Reported,
    /// Its position, if that is a number.
    pub position: Option<i64>,
}

/// The change that an event reports.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reported {
    /// A new value or element.
    Value(i64),
    /// The delete of a register, or of this element.
    Delete(Option<i64>),
    /// Something that no client writes, as a message shows it.
    Damaged(SmolStr),
}
