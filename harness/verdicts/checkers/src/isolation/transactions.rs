//! A history of transactions in consecutive numbers.
//!
//! The longest list that was read from a key defines the known order of its versions, the *chain*.
//! Versions outside of a chain are *loose*. In a list, they come after the chain. In a register,
//! their order is open.

use std::cell::OnceCell;

use rustc_hash::FxHashMap;
use wrack_history::{Operation, Value};

use super::graph::NONE;
use super::nearly::ByTime;
use super::rows::Rows;
use crate::Names;

/// The operations that transactions use on a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// Append one element, or read the whole list.
    ListAppend,
    /// Write a value, or read it.
    Register,
}

impl Style {
    /// The style of a model; `None` if its operations are not transactions.
    pub fn of(model: &str) -> Option<Self> {
        match model {
            "list-append" => Some(Self::ListAppend),
            "rw-register" => Some(Self::Register),
            _ => None,
        }
    }

    /// The name of the micro-operation that changes a key.
    pub fn writes(self) -> &'static str {
        match self {
            Self::ListAppend => "append",
            Self::Register => "w",
        }
    }
}

/// One version of a key.
#[derive(Clone, Copy, Debug)]
pub struct Version<'a> {
    pub key: u32,
    /// The operation that wrote it.
    pub operation: u32,
    /// The transaction that wrote it; [`NONE`] if it took no effect.
    pub writer: u32,
    /// The written value, or the appended element.
    pub value: &'a Value,
    /// Its position in the chain of its key, or [`NONE`].
    pub place: u32,
    /// Whether it is the last version of the key in its transaction.
    pub last: bool,
    /// The previous version of the key in the same transaction, or [`NONE`].
    pub before: u32,
    /// Whether the same value was written twice.
    pub twice: bool,
}

/// A read from another transaction. The version is [`NONE`] for the initial value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Access {
    pub key: u32,
    pub version: u32,
}

/// A history of transactions.
#[derive(Clone)]
pub struct Transactions<'a> {
    pub style: Style,
    pub operations: &'a [Operation],
    pub names: Names<'a>,
    /// The index of each transaction in `operations`.
    pub members: Vec<u32>,
    /// In a part of a history, the times of each transaction instead of those of its operation.
    pub spans: Vec<(u64, u64)>,
    pub keys: Vec<&'a Value>,
    pub versions: Vec<Version<'a>>,
    /// The reads of each transaction from others, in order.
    pub reads: Rows<Access>,
    /// Number of all reads.
    pub read_count: u64,
    /// The last version of each key that a transaction wrote.
    pub writes: Rows<Access>,
    /// The known order of versions of each key.
    pub chains: Vec<Vec<u32>>,
    /// For each key, the versions outside of its chain that are the last of their transaction.
    pub loose: Vec<Vec<u32>>,
    /// The previous transaction of the same session, or [`NONE`].
    pub previous: Vec<u32>,
    /// The lane of each transaction. The transactions of a lane belong to one session and follow
    /// each other.
    pub lanes: Vec<u32>,
    pub lane_count: usize,
    /// Whether the real-time order between sessions is known.
    pub real_time: bool,
    /// The order by real time, which several levels use.
    pub by_time: OnceCell<Option<ByTime>>,
}

/// The first transaction that overwrote a version, as far as it is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Overwriter {
    /// This transaction.
    Known(u32),
    /// One of the loose writers of the key. All of them overwrote the version at some time.
    Loose,
    /// Unknown: the version is loose, or its own writer overwrote it.
    Unknown,
}

impl<'a> Transactions<'a> {
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// The operation of a transaction.
    pub fn operation(&self, transaction: u32) -> &'a Operation {
        &self.operations[self.members[transaction as usize] as usize]
    }

    /// The indexes of a transaction's invocation and completion. An indeterminate one never
    /// completes.
    pub fn span(&self, transaction: u32) -> (u64, u64) {
        self.spans.get(transaction as usize).copied().unwrap_or_else(|| {
            let operation = self.operation(transaction);
            (operation.invoke.index, operation.effect_by().index)
        })
    }

    /// The last version of a key that a transaction wrote.
    pub fn written(&self, transaction: u32, key: u32) -> Option<u32> {
        let row = self.writes.row(transaction);
        row.iter().find(|write| write.key == key).map(|write| write.version)
    }

    /// The transaction that wrote a version; [`NONE`] for the initial one.
    pub fn writer(&self, version: u32) -> u32 {
        if version == NONE { NONE } else { self.versions[version as usize].writer }
    }

    /// The number of a version. The initial versions come after all others, sorted by key.
    pub fn number(&self, access: Access) -> u32 {
        match access.version {
            NONE => self.versions.len() as u32 + access.key,
            version => version,
        }
    }

    /// Whether one version of a key is known to be older than another one.
    pub(crate) fn is_older(&self, one: u32, other: u32) -> bool {
        if one == NONE || other == NONE {
            return one == NONE && other != NONE;
        }
        let place = |version: u32| self.versions[version as usize].place;
        place(one) != NONE && place(one) < place(other)
    }

    /// The first transaction that overwrote a version.
    pub(crate) fn overwriter(&self, key: u32, version: u32) -> Overwriter {
        let place = match version {
            NONE => 0,
            version => match self.versions[version as usize].place {
                NONE => return Overwriter::Unknown,
                place => place as usize + 1,
            },
        };
        match self.chains[key as usize].get(place) {
            None => Overwriter::Loose,
            Some(next) if self.writer(*next) == self.writer(version) => Overwriter::Unknown,
            Some(next) => Overwriter::Known(self.writer(*next)),
        }
    }

    /// Whether the order of versions is open for any key.
    pub fn has_choice(&self) -> bool {
        self.loose.iter().any(|loose| loose.len() > 1)
    }

    /// Whether a transaction read a version whose order is open. Other versions can have any order if
    /// transactions take effect at a single moment.
    pub(crate) fn reads_choice(&self) -> bool {
        let is_open = |read: &Access| {
            let order = self.versions.get(read.version as usize).map(|version| version.place);
            order == Some(NONE) && self.loose[read.key as usize].len() > 1
        };
        self.reads.all().iter().any(is_open)
    }
}

/// For each transaction, the previous one of its session and its lane; also the number of lanes.
///
/// An indeterminate transaction can take effect after the next ones of its session. It therefore
/// precedes no other transaction and has its own lane.
pub fn sessions(operations: &[Operation], members: &[u32]) -> (Vec<u32>, Vec<u32>, usize) {
    let mut last = FxHashMap::<u32, (u32, u32)>::default();
    let mut previous = Vec::with_capacity(members.len());
    let mut lanes = Vec::with_capacity(members.len());
    let mut lane_count = 0;
    for (number, place) in members.iter().enumerate() {
        let operation = &operations[*place as usize];
        let before = last.get(&operation.session).copied();
        previous.push(before.map_or(NONE, |(before, _)| before));
        let lane = before.map(|(_, lane)| lane).filter(|_| operation.is_ok());
        let lane = lane.unwrap_or_else(|| {
            lane_count += 1;
            lane_count - 1
        });
        lanes.push(lane);
        if operation.is_ok() {
            last.insert(operation.session, (number as u32, lane));
        }
    }
    (previous, lanes, lane_count as usize)
}
