//! Programs that speak Maelstrom's protocol: which requests they serve, and how time passes for them.

use serde::{Deserialize, Serialize};
use wrack_history::catalogue::{DesignInfo, NamedDoc, Tolerance, VariantInfo};
use wrack_history::duration::SECOND;
use wrack_history::load::Workload;
use wrack_history::{FaultKind, Setting, Settings, SmolStr};

use crate::scenario::Promise;

const HALF: u32 = 500_000;

/// How programs are run that read and write Maelstrom's messages as lines of JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Programs {
    /// The requests that clients send. If absent, the workload of the scenario determines them.
    pub requests: Option<Requests>,
    /// How time passes.
    pub time: Time,
    /// The neighbours that the request `topology` names: one of [`TOPOLOGIES`].
    pub topology: SmolStr,
    /// The number in the name of the first node: 0 or 1.
    pub numbered_from: usize,
    /// Whether clients and services behave as those of Maelstrom, where Wrack's own differ.
    pub like_maelstrom: bool,
    /// Whether messages between two programs, or a program and a service, arrive in the order in which they were sent.
    pub in_order: bool,
    /// The number of keys that clients use at a time; all of them if absent.
    pub keys_at_once: Option<u32>,
}

/// How time passes for programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Time {
    /// A message is delivered, and the clock stands still until its receiver waits for the next one. Only for programs
    /// without timers.
    Virtual,
    /// Wall-clock time.
    Real,
}

impl Time {
    /// The names in a file.
    pub const NAMES: &[&str] = &["virtual", "real"];

    /// The name in a file.
    pub fn name(self) -> &'static str {
        match self {
            Self::Virtual => "virtual",
            Self::Real => "real",
        }
    }
}

/// The shapes of the graph of neighbours. The first one is the default.
pub const TOPOLOGIES: &[&str] = &["grid", "line", "total", "tree2", "tree3", "tree4"];

/// The situation that a program has sent a message to another one.
pub const CONNECTED: &str = "nodes send each other messages";

/// How long a client waits for an answer, unless the scenario sets it: as long as Maelstrom's clients.
pub(crate) const ANSWERS_WITHIN_NS: u64 = 5 * SECOND;

/// How long programs with timers may take to serve again after a fault: as long as Maelstrom waits for them.
pub const RECOVERS_WITHIN_NS: u64 = 10 * SECOND;

/// A set of requests, with the name that Maelstrom gives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Requests {
    /// `broadcast`, `read`, `topology`.
    Broadcast,
    /// `echo`.
    Echo,
    /// `add` with a positive number, `read`.
    GCounter,
    /// `add` with an element, `read`.
    GSet,
    /// `send`, `poll`, `commit_offsets`, `list_committed_offsets`.
    Kafka,
    /// `read`, `write`, `cas`.
    LinKv,
    /// `add` with any number, `read`.
    PnCounter,
    /// `txn` of `append` and `r`.
    TxnListAppend,
    /// `txn` of `w` and `r`.
    TxnRwRegister,
    /// `generate`.
    UniqueIds,
}

struct Info {
    requests: Requests,
    name: &'static str,
    workload: &'static str,
    functions: &'static [&'static str],
    guarantees: &'static [&'static str],
}

const ADDS: &[&str] = &["add", "read"];
const SUMS: &[&str] = &["increment", "read"];
const OF_SETS: &[&str] = &["ASSERT", "CONV", "LIVE", "LOST", "PHANTOM", "SETFULL"];
const OF_SUMS: &[&str] = &["ASSERT", "CONV", "LIVE", "SUM"];
const OF_TRANSACTIONS: &[&str] = &["ASSERT", "LIVE", "SSER"];

/// Sorted by name. Of two with the same workload, the first one is the default.
const ALL: &[Info] = &[
    info(Requests::Broadcast, "broadcast", "append-set", (ADDS, OF_SETS)),
    info(Requests::Echo, "echo", "echo", (&["echo"], &["ASSERT", "LIVE"])),
    info(Requests::GCounter, "g-counter", "counter", (SUMS, OF_SUMS)),
    info(Requests::GSet, "g-set", "append-set", (ADDS, OF_SETS)),
    info(
        Requests::Kafka,
        "kafka",
        "log",
        (&["append", "poll"], &["ASSERT", "CONV", "LIVE", "LOG"]),
    ),
    info(
        Requests::LinKv,
        "lin-kv",
        "register",
        (&["read", "write", "cas"], &["ASSERT", "LIN", "LIVE", "PHANTOM"]),
    ),
    info(Requests::PnCounter, "pn-counter", "counter", (SUMS, OF_SUMS)),
    info(
        Requests::TxnListAppend,
        "txn-list-append",
        "transactions-lists",
        (&["txn"], OF_TRANSACTIONS),
    ),
    info(
        Requests::TxnRwRegister,
        "txn-rw-register",
        "transactions-registers",
        (&["txn"], OF_TRANSACTIONS),
    ),
    info(
        Requests::UniqueIds,
        "unique-ids",
        "unique-ids",
        (&["generate"], &["ASSERT", "LIVE", "UNIQ"]),
    ),
];

const fn info(
    requests: Requests,
    name: &'static str,
    workload: &'static str,
    (functions, guarantees): (&'static [&'static str], &'static [&'static str]),
) -> Info {
    Info { requests, name, workload, functions, guarantees }
}

impl Requests {
    /// Maelstrom's names, sorted.
    pub const NAMES: &[&str] = &{
        let mut names = [""; ALL.len()];
        let mut place = 0;
        while place < names.len() {
            names[place] = ALL[place].name;
            place += 1;
        }
        names
    };

    /// The requests that Maelstrom calls by this name.
    pub fn named(name: &str) -> Option<Self> {
        ALL.iter().find(|info| info.name == name).map(|info| info.requests)
    }

    /// The requests for a workload of Wrack.
    pub fn of_workload(workload: &str) -> Option<Self> {
        ALL.iter().find(|info| info.workload == workload).map(|info| info.requests)
    }

    fn info(self) -> &'static Info {
        ALL.iter().find(|info| info.requests == self).expect("the table is complete")
    }

    /// Maelstrom's name.
    pub fn name(self) -> &'static str {
        self.info().name
    }

    /// The workload of Wrack that generates the operations.
    pub fn workload(self) -> &'static str {
        self.info().workload
    }

    /// Whether requests name one of several objects.
    pub fn has_keys(self) -> bool {
        matches!(self, Self::Kafka | Self::LinKv)
    }
}

/// Faults that can be injected into programs and their links.
const TOLERATES: &[Tolerance] = &Tolerance::any([
    FaultKind::Crash.name(),
    FaultKind::Duplicate.name(),
    FaultKind::GreyLink.name(),
    FaultKind::Latency.name(),
    FaultKind::LoadSurge.name(),
    FaultKind::Loss.name(),
    FaultKind::Partition.name(),
    FaultKind::Pause.name(),
    FaultKind::Reorder.name(),
    // A request contains nothing by which a program could recognise a retry.
    "not client.attempts>1",
]);

impl Programs {
    /// Adapts a workload and its promises to the requests: most of them concern a single object, and a counter without
    /// coordination converges only at the end.
    pub fn adapt(&self, workload: &mut Workload, promises: &mut Vec<Promise>) {
        let Some(requests) = self.requests.or_else(|| Requests::of_workload(&workload.name)) else {
            return;
        };
        if !requests.has_keys() {
            workload.keys = 1;
            // Transactions name their objects themselves.
            if workload.settings.integer("objects").is_none() {
                workload.settings.0.remove("writes_per_key");
            }
        }
        if requests == Requests::PnCounter {
            let settings = std::mem::take(&mut workload.settings);
            workload.settings = settings.with("decrements", Setting::PerMillion(HALF));
        }
        let mut promise = |code: &str, name, setting| {
            if !promises.iter().any(|promise| promise.code == code) {
                let settings = Settings::default().with(name, setting);
                promises.push(Promise {
                    code: code.into(),
                    settings,
                    defaults: Default::default(),
                });
            }
        };
        if matches!(requests, Requests::GCounter | Requests::PnCounter) {
            promise("SUM", "reads", Setting::Choice("settled".into()));
        }
        if self.time == Time::Real {
            promise("LIVE", "within", Setting::Duration(RECOVERS_WITHIN_NS));
        }
    }

    /// The description of these programs as a design, without their name.
    pub(super) fn info(&self) -> DesignInfo {
        const SITUATIONS: &[NamedDoc] =
            &[NamedDoc::new(CONNECTED, "Otherwise no fault between nodes can have an effect.")];
        const REFERENCE: &[VariantInfo] =
            &[VariantInfo { name: "reference", doc: "The programs as they are.", broken: false }];
        let Info { functions, guarantees, .. } =
            self.requests.unwrap_or(Requests::Broadcast).info();
        DesignInfo {
            functions,
            guarantees,
            tolerates: TOLERATES,
            variants: REFERENCE,
            situations: SITUATIONS,
            ..DesignInfo::BLANK
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ALL, Requests};

    #[test]
    fn requests_are_sorted_and_found_by_name() {
        assert!(ALL.is_sorted_by_key(|info| info.name));
        for name in Requests::NAMES {
            assert_eq!(Requests::named(name).unwrap().name(), *name);
        }
        assert_eq!(Requests::of_workload("append-set"), Some(Requests::Broadcast));
    }
}
