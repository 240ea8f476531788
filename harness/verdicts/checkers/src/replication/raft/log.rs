//! The log of one node, reconstructed from its facts.

use std::num::NonZeroU64;

/// A digest of a log up to an entry: equal chains mean equal logs.
pub(super) type Chain = NonZeroU64;

/// An entry. Its chain identifies it and all entries before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub term: u64,
    /// `None` if an earlier entry is unknown.
    pub chain: Option<Chain>,
}

/// An entry whose content is unknown.
const UNKNOWN: Entry = Entry { term: 0, chain: None };

/// The entries after a base: index 0, or the last entry that a snapshot includes.
#[derive(Clone, Debug)]
struct Entries {
    base: u64,
    at_base: Entry,
    behind: Vec<Entry>,
}

impl Default for Entries {
    fn default() -> Self {
        Self { base: 0, at_base: UNKNOWN, behind: Vec::new() }
    }
}

impl Entries {
    fn len(&self) -> u64 {
        self.base + self.behind.len() as u64
    }

    fn get(&self, index: u64) -> Option<&Entry> {
        match index.checked_sub(self.base)? {
            0 => (self.base > 0).then_some(&self.at_base),
            place => self.behind.get(usize::try_from(place - 1).ok()?),
        }
    }

    /// Removes the entries from `from` on, and returns them.
    fn split_off(&mut self, from: u64) -> Vec<Entry> {
        let place = from.saturating_sub(self.base + 1).min(self.behind.len() as u64);
        self.behind.split_off(place as usize)
    }

    /// The entries after `base` up to `length`, if all of them are known.
    fn between(&self, base: u64, length: u64) -> Option<Vec<Entry>> {
        let from = base.checked_sub(self.base)?;
        let to = length.checked_sub(self.base)?;
        self.behind.get(from as usize..to as usize).map(<[Entry]>::to_vec)
    }
}

/// Entries that a node removed from its log, and that a crash can restore.
#[derive(Debug)]
enum Cut {
    /// The end of the log, from this index on.
    End(u64, Vec<Entry>),
    /// The whole log, replaced by the snapshot of another node.
    All(Entries),
}

/// The entries after the last snapshot, and the entries removed since the last restart.
///
/// A removed entry disappears from the disk only when its replacement is durable, so a crash can
/// restore it. If several logs are possible after a crash, the entries in which they differ count
/// as unknown, and the checker concludes nothing from them.
#[derive(Debug, Default)]
pub(super) struct Log {
    entries: Entries,
    /// Removals since the last restart.
    cut: Vec<Cut>,
}

fn mix(digest: u64, word: u64) -> u64 {
    let mixed = (digest ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    (mixed ^ (mixed >> 29)).wrapping_mul(0xBF58_476D_1CE4_E5B9) ^ (mixed >> 32)
}

impl Log {
    /// Index of the last entry; 0 if there is none.
    pub fn len(&self) -> u64 {
        self.entries.len()
    }

    /// Index of the last entry that the snapshot of the log includes; 0 if there is none.
    pub fn base(&self) -> u64 {
        self.entries.base
    }

    /// The entry at an index, from the base on.
    pub fn entry(&self, index: u64) -> Option<&Entry> {
        self.entries.get(index)
    }

    /// The chain of an entry if it were appended at `index`.
    pub(crate) fn chain_after(&self, index: u64, term: u64, digest: u64) -> Option<Chain> {
        let before = match index {
            0 | 1 => 0,
            _ => self.entry(index - 1)?.chain?.get(),
        };
        let chain = mix(mix(before.rotate_left(17), term), digest);
        Some(Chain::new(chain).unwrap_or(Chain::MIN))
    }

    /// Puts an entry at `index`. Entries between the previous end and `index` become unknown.
    pub fn push(&mut self, index: u64, entry: Entry) {
        if let Some(place) = index.checked_sub(self.entries.base + 1) {
            self.entries.behind.resize(place as usize, UNKNOWN);
            self.entries.behind.push(entry);
        }
    }

    /// Removes the entries from `from` on.
    pub fn truncate(&mut self, from: u64) {
        let gone = self.entries.split_off(from);
        if !gone.is_empty() {
            self.cut.push(Cut::End(self.entries.len() + 1, gone));
        }
    }

    /// Replaces all entries up to `index` by a snapshot.
    pub fn compact(&mut self, index: u64) {
        if index > self.entries.base {
            let behind = self.entries.split_off(index + 1);
            let at_base = self.entries.get(index).copied().unwrap_or(UNKNOWN);
            self.entries = Entries { base: index, at_base, behind };
        }
    }

    /// Replaces the whole log by the snapshot of another node, which ends with this entry.
    pub fn install(&mut self, index: u64, entry: Entry) {
        let fresh = Entries { base: index, at_base: entry, behind: Vec::new() };
        self.cut.push(Cut::All(std::mem::replace(&mut self.entries, fresh)));
    }

    /// Restores the log after a restart: it ends at `length`, and begins with a snapshot up to the
    /// given entry, if there is one.
    pub fn restore(&mut self, snapshot: Option<(u64, Entry)>, length: u64) {
        let (base, at_base) = snapshot.unwrap_or((0, UNKNOWN));
        let length = length.max(base);
        let mut older = std::mem::take(&mut self.entries);
        let mut restored = older.between(base, length);
        for cut in std::mem::take(&mut self.cut).into_iter().rev() {
            match cut {
                Cut::All(entries) => older = entries,
                Cut::End(from, gone) => {
                    older.split_off(from);
                    let known = (older.len() + 1).saturating_sub(from) as usize;
                    older.behind.extend(gone.into_iter().skip(known));
                }
            }
            if let Some(candidate) = older.between(base, length) {
                restored = Some(match restored {
                    None => candidate,
                    Some(known) => agreed(known, &candidate),
                });
            }
        }
        // The log is longer than all recorded ones: the remaining entries are unknown.
        let mut behind = restored.or_else(|| older.between(base, older.len())).unwrap_or_default();
        behind.resize((length - base) as usize, UNKNOWN);
        self.entries = Entries { base, at_base, behind };
    }
}

/// The entries on which two candidates agree; from the first difference on they are unknown.
fn agreed(mut one: Vec<Entry>, other: &[Entry]) -> Vec<Entry> {
    let differ = one.iter().zip(other).position(|(a, b)| a != b);
    one[differ.unwrap_or(other.len())..].fill(UNKNOWN);
    one
}

#[cfg(test)]
mod tests {
    use super::{Entry, Log};

    fn log(terms: &[u64]) -> Log {
        let mut log = Log::default();
        terms.iter().for_each(|term| push(&mut log, *term));
        log
    }

    fn push(log: &mut Log, term: u64) {
        let index = log.len() + 1;
        let chain = log.chain_after(index, term, term);
        let entry = Entry { term, chain };
        log.push(index, entry);
    }

    fn terms(log: &Log) -> Vec<u64> {
        log.entries.behind.iter().map(|entry| entry.term).collect()
    }

    #[test]
    fn equal_chains_mean_equal_prefixes() {
        let (a, b, c) = (log(&[1, 1, 2]), log(&[1, 1, 2]), log(&[1, 2, 2]));
        assert_eq!(a.entry(3), b.entry(3));
        assert_ne!(a.entry(3), c.entry(3));
    }

    #[test]
    fn a_crash_loses_the_end_of_the_log() {
        let mut log = log(&[1, 1, 2]);
        log.restore(None, 2);
        assert_eq!(terms(&log), [1, 1]);
    }

    #[test]
    fn a_crash_can_restore_truncated_entries() {
        let mut log = log(&[1, 1, 1]);
        log.truncate(2);
        push(&mut log, 2);
        log.restore(None, 3);
        assert_eq!(terms(&log), [1, 1, 1]);
    }

    #[test]
    fn entries_are_unknown_where_two_restored_logs_are_possible() {
        let mut log = log(&[1, 1]);
        log.truncate(2);
        push(&mut log, 2);
        log.restore(None, 2);
        assert_eq!(terms(&log), [1, 0]);
        assert!(log.entry(2).unwrap().chain.is_none());
        assert!(log.chain_after(3, 2, 2).is_none());
    }

    #[test]
    fn a_snapshot_replaces_the_entries_before_it() {
        let mut log = log(&[1, 1, 2, 2]);
        let (third, fourth) = (*log.entry(3).unwrap(), *log.entry(4).unwrap());
        log.compact(3);
        assert_eq!((log.base(), log.len()), (3, 4));
        assert_eq!(log.entry(2), None);
        assert_eq!(log.entry(4), Some(&fourth));
        log.restore(Some((3, third)), 4);
        assert_eq!(log.entry(4), Some(&fourth));
    }

    #[test]
    fn a_crash_can_restore_entries_replaced_by_the_snapshot_of_another_node() {
        let mut log = log(&[1, 1]);
        log.install(5, Entry { term: 2, chain: None });
        push(&mut log, 2);
        assert_eq!((log.base(), log.len()), (5, 6));
        log.restore(None, 2);
        assert_eq!(terms(&log), [1, 1]);
        log.install(5, Entry { term: 2, chain: None });
        log.restore(Some((5, Entry { term: 2, chain: None })), 5);
        assert_eq!((log.base(), log.len()), (5, 5));
    }
}
