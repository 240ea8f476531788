//! The isolation levels with their definitions and sources. Different authors define the same names
//! differently.

/// An isolation level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    ReadUncommitted,
    ReadCommitted,
    ReadCommittedAxiomatic,
    ReadAtomic,
    Causal,
    Prefix,
    ParallelSnapshotIsolation,
    SnapshotIsolation,
    RepeatableRead,
    Serializable,
    StrongSessionSnapshotIsolation,
    StrongSessionSerializable,
    StrongSnapshotIsolation,
    StrictSerializable,
}

pub struct LevelInfo {
    pub level: Level,
    /// The code of the guarantee.
    pub code: &'static str,
    /// Its name on the command line.
    pub name: &'static str,
    pub doc: &'static str,
    /// Levels that this one implies directly.
    pub implies: &'static [Level],
}

impl Level {
    pub fn info(self) -> &'static LevelInfo {
        &ALL[self as usize]
    }

    /// All levels that this one implies, including itself.
    pub fn implied(self) -> Vec<Level> {
        let mut implied = vec![self];
        let mut next = 0;
        while next < implied.len() {
            let more = implied[next].info().implies.iter().copied();
            let more: Vec<_> = more.filter(|level| !implied.contains(level)).collect();
            implied.extend(more);
            next += 1;
        }
        implied
    }

    /// Whether the level respects the order of each session.
    pub fn has_sessions(self) -> bool {
        matches!(
            self,
            Self::ReadCommittedAxiomatic
                | Self::ReadAtomic
                | Self::Causal
                | Self::Prefix
                | Self::StrongSessionSnapshotIsolation
                | Self::StrongSessionSerializable
                | Self::StrongSnapshotIsolation
                | Self::StrictSerializable
        )
    }

    /// Whether the level respects real time.
    pub(crate) fn has_real_time(self) -> bool {
        matches!(self, Self::StrongSnapshotIsolation | Self::StrictSerializable)
    }
}

/// Appends the rules that apply to all levels to a definition.
macro_rules! with_preamble {
    ($($text:literal)*) => {
        concat!(
            $($text,)*
            "\n\nNo transaction may read from one that is known to have failed. An indeterminate \
             transaction counts if another one read from it. At every level, reads return versions that \
             were written, a transaction reads its own last write, and the elements of a list have one \
             order.\n\nAn anomaly is reported as the shortest cycle of transactions in which each must \
             precede the next. Each step has a reason: wr (the next one read from this one), ww (the next \
             one overwrote this one), rw (the next one overwrote a version that this one read), process, \
             real time."
        )
    };
}

/// All levels, from weak to strong.
pub const ALL: &[LevelInfo] = &[
    LevelInfo {
        level: Level::ReadUncommitted,
        code: "RU",
        name: "read-uncommitted",
        doc: with_preamble!(
            "Writes of transactions do not interleave: there is an order of the versions of each key in \
             which write dependencies have no cycle (G0). Reads can return uncommitted data. Two lists of \
             which neither is a prefix of the other do not violate the level if one of them contains an \
             element of a failed or indeterminate transaction, which may have been rolled back since. A \
             register whose order of versions is unknown cannot violate the level.\n\nSource: PL-1 in \
             Adya, Weak Consistency: A Generalized Theory and Optimistic Implementations for Distributed \
             Transactions, 1999."
        ),
        implies: &[],
    },
    LevelInfo {
        level: Level::ReadCommitted,
        code: "RC",
        name: "read-committed",
        doc: with_preamble!(
            "Reads return no version that was never committed (G1a) and none that its writer overwrote \
             before the commit (G1b). There is an order of versions in which no cycle has only write and \
             read dependencies (G1c). Two reads of one transaction can observe different states.\n\n\
             Source: PL-2 in Adya 1999. It differs from the axiom of the same name, RCA."
        ),
        implies: &[Level::ReadUncommitted],
    },
    LevelInfo {
        level: Level::ReadCommittedAxiomatic,
        code: "RCA",
        name: "read-committed-axiomatic",
        doc: with_preamble!(
            "There is an order of commits that respects sessions and read dependencies, and in which a \
             transaction that has read from T never reads a version afterwards that T or a predecessor of \
             T overwrote. Formally: if t3 reads x from t1 after it read any key from t2, and t2 also writes \
             x, then t2 precedes t1.\n\nSource: Read Committed (wr;po) in Biswas and Enea, On the \
             Complexity of Checking Transactional Consistency, OOPSLA 2019. Stronger than Adya's PL-2, RC."
        ),
        implies: &[Level::ReadCommitted],
    },
    LevelInfo {
        level: Level::ReadAtomic,
        code: "RA",
        name: "read-atomic",
        doc: with_preamble!(
            "A transaction observes another one completely or not at all. There is an order of commits \
             with this property: if t3 reads x from t1, then t1 comes after every other writer of x that t3 \
             reads from or that precedes t3 in its session. Fractured and non-repeatable reads violate \
             it.\n\nSource: Read Atomic (wr ∪ so) in Biswas and Enea 2019; Bailis et al., Scalable Atomic \
             Visibility with RAMP Transactions, 2014."
        ),
        implies: &[Level::ReadCommittedAxiomatic],
    },
    LevelInfo {
        level: Level::Causal,
        code: "CC",
        name: "causal",
        doc: with_preamble!(
            "A transaction that observes another one also observes everything that this one had observed \
             or that its session had done before. There is an order of commits with this property: if t3 \
             reads x from t1, then t1 comes after every other writer of x in the causal past of t3.\n\n\
             Source: Causal Consistency (wr ∪ so)+ in Biswas and Enea 2019. If a session guarantee is \
             violated, the anomaly has its name."
        ),
        implies: &[Level::ReadAtomic],
    },
    LevelInfo {
        level: Level::Prefix,
        code: "PC",
        name: "prefix",
        doc: with_preamble!(
            "Each transaction reads a prefix of one order of commits. The prefix contains everything that \
             the transaction had observed, and the earlier transactions of its session. Lost updates are \
             allowed, but long forks are not.\n\nSource: Prefix Consistency in Biswas and Enea 2019; \
             Burckhardt et al., Global Sequence Protocol, 2015."
        ),
        implies: &[Level::Causal],
    },
    LevelInfo {
        level: Level::ParallelSnapshotIsolation,
        code: "PSI",
        name: "parallel-snapshot-isolation",
        doc: with_preamble!(
            "There is an order of versions in which each cycle of dependencies has at least two read-write \
             steps (no G1, no G-single). Transactions read from causally closed snapshots, and of two \
             writers of a key, one observes the other. Long forks are allowed. The order of sessions is \
             ignored.\n\nSource: PL-2+ in Adya 1999; Sovran et al., Transactional Storage for \
             Geo-Replicated Systems, 2011; Cerone, Bernardi and Gotsman, A Framework for Transactional \
             Consistency Models with Atomic Visibility, 2015."
        ),
        implies: &[Level::ReadCommitted],
    },
    LevelInfo {
        level: Level::SnapshotIsolation,
        code: "SI",
        name: "snapshot-isolation",
        doc: with_preamble!(
            "Each transaction reads from a snapshot of the committed state. It commits only if no other \
             transaction has written its keys since that snapshot. Formally: there is an order of versions \
             in which each cycle of dependencies has two adjacent read-write steps (no G1, G-single, \
             G-nonadjacent). Write skew is allowed. The order of sessions is ignored.\n\nSource: Adya 1999 \
             without start timestamps, which clients cannot observe; Cerone and Gotsman, Analysing \
             Snapshot Isolation, 2016."
        ),
        implies: &[Level::ParallelSnapshotIsolation],
    },
    LevelInfo {
        level: Level::RepeatableRead,
        code: "RR",
        name: "repeatable-read",
        doc: with_preamble!(
            "Serializable except for phantoms of predicates: no G1, and no cycle with read-write steps on \
             items (G2-item). The models of Wrack have no predicates, so a history satisfies this level if \
             and only if it is serializable.\n\nSource: PL-2.99 in Adya 1999."
        ),
        implies: &[Level::Serializable],
    },
    LevelInfo {
        level: Level::Serializable,
        code: "SER",
        name: "serializable",
        doc: with_preamble!(
            "There is a serial order of all transactions that explains each read. Formally: there is an \
             order of versions in which dependencies have no cycle (no G1, no G2). The serial order can \
             contradict sessions and real time.\n\nSource: PL-3 in Adya 1999, as in Elle (Kingsbury and \
             Alvaro, VLDB 2020)."
        ),
        implies: &[Level::RepeatableRead, Level::SnapshotIsolation],
    },
    LevelInfo {
        level: Level::StrongSessionSnapshotIsolation,
        code: "SSSI",
        name: "strong-session-snapshot-isolation",
        doc: with_preamble!(
            "Snapshot isolation in which the snapshot of a transaction contains the earlier transactions \
             of its session.\n\nSource: Daudjee and Salem, Lazy Database Replication with Snapshot \
             Isolation, 2006; Snapshot Isolation in Biswas and Enea 2019."
        ),
        implies: &[Level::SnapshotIsolation, Level::Prefix],
    },
    LevelInfo {
        level: Level::StrongSessionSerializable,
        code: "SSSER",
        name: "strong-session-serializable",
        doc: with_preamble!(
            "Serializable in a serial order that respects the order of each session.\n\nSource: Daudjee \
             and Salem, Lazy Database Replication with Ordering Guarantees, 2004; Serializability in Biswas \
             and Enea 2019."
        ),
        implies: &[Level::Serializable, Level::StrongSessionSnapshotIsolation],
    },
    LevelInfo {
        level: Level::StrongSnapshotIsolation,
        code: "STSI",
        name: "strong-snapshot-isolation",
        doc: with_preamble!(
            "Snapshot isolation in which the snapshot of a transaction contains every transaction that \
             completed before it was invoked. Write skew is allowed, stale reads are not. The result is \
             unknown if a history has no real-time order between sessions. `wrack check` judges this \
             level only if it is named.\n\nSource: Daudjee and Salem, Lazy Database Replication with \
             Snapshot Isolation, 2006."
        ),
        implies: &[Level::StrongSessionSnapshotIsolation],
    },
    LevelInfo {
        level: Level::StrictSerializable,
        code: "SSER",
        name: "strict-serializable",
        doc: with_preamble!(
            "Serializable in a serial order that respects real time: a transaction that completed before \
             another one was invoked precedes it. The system behaves like a single copy that runs one \
             transaction at a time. The result is unknown if a history has no real-time order between \
             sessions.\n\nSource: Papadimitriou 1979; Herlihy and Wing 1990, section 3.2."
        ),
        implies: &[Level::StrongSessionSerializable, Level::StrongSnapshotIsolation],
    },
];

#[cfg(test)]
mod tests {
    use super::{ALL, Level};

    #[test]
    fn levels_are_in_the_order_of_the_enum() {
        for (place, info) in ALL.iter().enumerate() {
            assert_eq!(info.level as usize, place);
        }
    }

    #[test]
    fn the_strongest_level_implies_all() {
        assert_eq!(Level::StrictSerializable.implied().len(), ALL.len());
        assert_eq!(Level::Causal.implied().len(), 5);
    }
}
