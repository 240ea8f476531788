//! The outages that the search of a system works through, and how often a sweep has tried each one.

use serde::{Deserialize, Serialize};

use crate::SmolStr;
use crate::duration::SECOND;

/// An outage counts as long from this duration on. Few clients have a longer default timeout.
pub const LONG_NS: u64 = 30 * SECOND;
/// A crash counts as late once an outage has lasted this long.
pub const LATE_NS: u64 = 20 * SECOND;

/// How an outage looks to the callers of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OutageKind {
    /// Connections are reset and refused, as after a crash.
    Refusing,
    /// Packets get no reply, as in a partition.
    Silent,
    /// The host accepts connections and data, but the program does not run.
    Paused,
}

impl OutageKind {
    /// All kinds, in the order in which a search tries them.
    pub const ALL: [Self; 3] = [Self::Refusing, Self::Silent, Self::Paused];
}

/// A row of the matrix: what is out of service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OutageScope {
    /// The name of the service.
    pub service: SmolStr,
    /// How many of its members the outage affects.
    pub members: Affected,
}

/// The part of a service that an outage affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Affected {
    /// Its only member.
    Only,
    /// One of several members.
    One,
    /// More than half of several members.
    Majority,
}

/// A column of the matrix: what happens.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outage {
    /// An outage that is shorter than [`LONG_NS`].
    Short(OutageKind),
    /// A longer outage.
    Long(OutageKind),
    /// A member of this service crashes late in an outage of any kind.
    LateCrashOf(SmolStr),
}

/// A cell of the matrix.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OutageCase {
    /// Its row.
    #[serde(flatten)]
    pub scope: OutageScope,
    /// Its column.
    pub outage: Outage,
}

/// A cell with the results of a sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct OutageCount {
    /// The cell.
    #[serde(flatten)]
    pub case: OutageCase,
    /// The number of seeds that had this outage and were valid or invalid.
    pub seeds: u64,
    /// The number of seeds that had it and ended as unknown.
    pub unknown: u64,
}
