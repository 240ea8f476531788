//! A part of a history as a history of its own.
//!
//! An order that explains a history also explains each part of it, so a part that violates a level
//! proves that the whole history does.

use std::cell::OnceCell;

use super::decide::Broken;
use super::finding::Step;
use super::graph::NONE;
use super::rows::Rows;
use super::transactions::{Access, Transactions, Version, sessions};

/// Some transactions of a history, restricted to some versions.
///
/// The numbers in the whole history are sorted, so the position of each is its number in the part.
pub struct Part<'a> {
    pub history: Transactions<'a>,
    transactions: Vec<u32>,
    keys: Vec<u32>,
}

/// Sorts numbers and removes duplicates.
pub fn sorted(numbers: impl Iterator<Item = u32>) -> Vec<u32> {
    let mut numbers: Vec<u32> = numbers.collect();
    numbers.sort_unstable();
    numbers.dedup();
    numbers
}

/// The position of a number; [`NONE`] if it is absent.
fn place(numbers: &[u32], number: u32) -> u32 {
    numbers.binary_search(&number).map_or(NONE, |place| place as u32)
}

impl<'a> Part<'a> {
    /// These transactions with the times that they have in the part. They must include the writers
    /// of all versions. Both lists are sorted. Other versions are unknown in the part.
    pub fn of(whole: &Transactions<'a>, chosen: Vec<(u32, (u64, u64))>, versions: &[u32]) -> Self {
        let (transactions, spans): (Vec<u32>, Vec<_>) = chosen.into_iter().unzip();
        let keys = sorted(versions.iter().map(|version| whole.versions[*version as usize].key));
        let access = |access: &Access| {
            let version = place(versions, access.version);
            let key = place(&keys, access.key);
            let is_known = key != NONE && (version != NONE || access.version == NONE);
            is_known.then_some(Access { key, version })
        };
        let rows = |all: &Rows<Access>| {
            let row = |(number, transaction): (u32, &u32)| {
                let known = all.row(*transaction).iter().filter_map(access);
                known.map(|access| (number, access)).collect::<Vec<_>>()
            };
            Rows::new(transactions.len(), (0..).zip(&transactions).flat_map(row).collect())
        };
        let (reads, writes) = (rows(&whole.reads), rows(&whole.writes));
        let chain = |key: &u32| {
            let chain = whole.chains[*key as usize].iter().map(|version| place(versions, *version));
            chain.filter(|version| *version != NONE).collect()
        };
        let chains: Vec<Vec<u32>> = keys.iter().map(chain).collect();
        let version = |number: &u32| {
            let version = whole.versions[*number as usize];
            let (key, writer) = (place(&keys, version.key), place(&transactions, version.writer));
            Version { key, writer, place: NONE, before: NONE, ..version }
        };
        let mut versions: Vec<Version<'a>> = versions.iter().map(version).collect();
        for (place, version) in chains.iter().flat_map(|chain| (0..).zip(chain)) {
            versions[*version as usize].place = place;
        }
        let mut loose = vec![Vec::new(); keys.len()];
        for (number, version) in (0..).zip(&versions) {
            if version.last && version.place == NONE {
                loose[version.key as usize].push(number);
            }
        }
        let members = transactions.iter().map(|one| whole.members[*one as usize]);
        let members: Vec<u32> = members.collect();
        let (previous, lanes, lane_count) = sessions(whole.operations, &members);
        let history = Transactions {
            style: whole.style,
            operations: whole.operations,
            names: whole.names,
            members,
            spans,
            keys: keys.iter().map(|key| whole.keys[*key as usize]).collect(),
            versions,
            read_count: reads.all().len() as u64,
            reads,
            writes,
            chains,
            loose,
            previous,
            lanes,
            lane_count,
            real_time: true,
            by_time: OnceCell::new(),
        };
        Self { history, transactions, keys }
    }

    /// The number of a transaction in the whole history.
    pub(crate) fn in_whole(&self, transaction: u32) -> u32 {
        self.transactions[transaction as usize]
    }

    /// A violation of the part with the numbers of the whole history.
    pub(crate) fn broken_in_whole(&self, broken: Broken) -> Broken {
        let transaction = |number: u32| self.in_whole(number);
        let key = |number: u32| self.keys[number as usize];
        let steps = |steps: Vec<Step>| {
            let step = |step: Step| Step {
                from: transaction(step.from),
                to: transaction(step.to),
                key: step.key.map(key),
                reader: step.reader.map(transaction),
                ..step
            };
            steps.into_iter().map(step).collect()
        };
        match broken {
            Broken::Cycle(cycle) => Broken::Cycle(steps(cycle)),
            Broken::Both { key: of, writers, cycles } => Broken::Both {
                key: key(of),
                writers: writers.map(transaction),
                cycles: cycles.map(steps),
            },
            Broken::LostUpdate { key: of, writers } => {
                Broken::LostUpdate { key: key(of), writers: writers.map(transaction) }
            }
            Broken::NoOrder => Broken::NoOrder,
        }
    }
}
