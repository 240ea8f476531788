//! The relation "not newer than" between the versions of a key, with its transitive closure.
//!
//! The relation is a matrix of bits. A new pair updates only the rows that it changes, and a pair
//! that already follows from others costs one lookup. The pair that closes a cycle of versions is
//! detected when it is added. The initial value has no row, because it is older than all others.

use fixedbitset::FixedBitSet;
use rustc_hash::FxHashMap;
use wrack_history::Value;

use super::Note;

/// A version that some operation must not be older than, and the reason.
#[derive(Clone, Copy, Debug)]
pub(super) struct Due {
    pub version: u64,
    /// The operation by which a session learned it.
    pub taught: Note,
    /// The read by which another session took it over.
    pub followed: Option<Note>,
}

pub(super) struct Version {
    pub number: u64,
    pub value: Value,
    pub session: u32,
    /// The epoch of its session in which it was invoked.
    pub epoch: u64,
    pub note: Note,
    pub ok: bool,
    seen: bool,
    /// Its row, and its bit in all rows; reused once the version is forgotten.
    slot: usize,
}

pub(super) struct Order {
    versions: Vec<Version>,
    numbers: FxHashMap<Value, u64>,
    /// By slot: the versions that are not older than this one.
    newer: Vec<FixedBitSet>,
    /// By slot: the versions that are not newer than this one.
    older: Vec<FixedBitSet>,
    free: Vec<usize>,
    /// Pairs that did not follow from earlier ones, with their reasons.
    edges: Vec<(Due, u64, Note)>,
    next: u64,
    /// The number of versions at which some are forgotten.
    max: usize,
    /// Whether some were forgotten.
    pub forgot: bool,
}

impl Order {
    /// An empty order that forgets versions when it has more than `max`.
    pub fn new(max: usize) -> Self {
        Self {
            versions: Vec::new(),
            numbers: FxHashMap::default(),
            newer: Vec::new(),
            older: Vec::new(),
            free: Vec::new(),
            edges: Vec::new(),
            next: 0,
            max,
            forgot: false,
        }
    }

    pub fn versions(&self) -> &[Version] {
        &self.versions
    }

    pub fn find(&self, value: &Value) -> Option<u64> {
        self.numbers.get(value).copied()
    }

    pub fn version(&self, number: u64) -> Option<&Version> {
        self.place(number).map(|place| &self.versions[place])
    }

    fn place(&self, number: u64) -> Option<usize> {
        self.versions.binary_search_by_key(&number, |version| version.number).ok()
    }

    pub fn add(&mut self, value: &Value, session: u32, epoch: u64, note: Note) {
        let number = self.next;
        self.next += 1;
        self.numbers.insert(value.clone(), number);
        let slot = self.free.pop().unwrap_or_else(|| {
            self.newer.push(FixedBitSet::new());
            self.older.push(FixedBitSet::new());
            self.newer.len() - 1
        });
        let (value, ok, seen) = (value.clone(), false, false);
        self.versions.push(Version { number, value, session, epoch, note, ok, seen, slot });
    }

    /// Records that an operation has read the version.
    pub fn see(&mut self, number: Option<u64>) {
        if let Some(place) = number.and_then(|number| self.place(number)) {
            self.versions[place].seen = true;
        }
    }

    /// Records that the version certainly took effect.
    pub fn is_ok(&mut self, number: u64) {
        if let Some(place) = self.place(number) {
            self.versions[place].ok = true;
        }
    }

    /// Removes a version whose write had no effect, unless it was read; returns whether it was.
    pub fn remove(&mut self, number: u64) -> bool {
        let place = self.place(number).expect("what is in flight is held");
        let seen = self.versions[place].seen;
        if !seen {
            self.forget(|version| version.number == number);
        }
        seen
    }

    fn slot(&self, number: u64) -> Option<usize> {
        self.version(number).map(|version| version.slot)
    }

    /// Whether a version is known to be not newer than the other, or forgotten.
    pub fn is_older(&self, number: u64, other: u64) -> bool {
        match (self.slot(number), self.slot(other)) {
            (Some(one), Some(other)) => one == other || self.newer[one].contains(other),
            (one, _) => one.is_none(),
        }
    }

    /// Records that the version of `due` is not newer than `to`.
    ///
    /// Errors: it is known to be newer; the pairs that prove it, as far as they are in memory.
    pub fn connect(&mut self, due: Due, to: u64, by: Note) -> Result<(), Vec<(Due, u64, Note)>> {
        let [one, other] = [due.version, to].map(|number| self.slot(number));
        let (Some(one), Some(other)) = (one, other) else { return Ok(()) };
        if one == other || self.newer[one].contains(other) {
            return Ok(());
        }
        if self.newer[other].contains(one) {
            return Err(self.path(to, due.version));
        }
        self.edges.push((due, to, by));
        let (mut newer, mut older) = (self.newer[other].clone(), self.older[one].clone());
        newer.grow_and_insert(other);
        older.grow_and_insert(one);
        // Versions related to one end of the pair are now related to those beyond the other.
        let below = without(&older, &self.older[other]);
        let above = without(&newer, &self.newer[one]);
        below.ones().for_each(|slot| self.newer[slot].union_with(&newer));
        above.ones().for_each(|slot| self.older[slot].union_with(&older));
        Ok(())
    }

    /// A shortest path from one version to a newer one.
    fn path(&self, from: u64, to: u64) -> Vec<(Due, u64, Note)> {
        let mut came = FxHashMap::<u64, usize>::default();
        let mut queue = std::collections::VecDeque::from([from]);
        while let Some(version) = queue.pop_front() {
            for (place, (due, next, _)) in self.edges.iter().enumerate() {
                if due.version == version && *next != from && !came.contains_key(next) {
                    came.insert(*next, place);
                    queue.push_back(*next);
                }
            }
        }
        let mut path = Vec::new();
        let mut version = to;
        while let Some(edge) = came.get(&version).filter(|_| version != from) {
            path.push(self.edges[*edge]);
            version = self.edges[*edge].0.version;
        }
        path.reverse();
        path
    }

    pub fn is_full(&self) -> bool {
        self.versions.len() > self.max
    }

    /// Forgets the older half of the versions that are not in `roots`.
    pub fn sweep(&mut self, mut roots: Vec<u64>) {
        roots.sort_unstable();
        let needed = |version: &Version| roots.binary_search(&version.number).is_ok();
        let free = self.versions.iter().filter(|version| !needed(version));
        let numbers: Vec<u64> = free.map(|version| version.number).collect();
        let last = self.versions.last().map_or(0, |version| version.number);
        let upto = numbers.get(numbers.len() / 2).copied().unwrap_or(0).min(last);
        self.forget(|version| version.number < upto && !needed(version));
        self.forgot = true;
        self.max = self.max.max(2 * self.versions.len());
    }

    fn forget(&mut self, which: impl Fn(&Version) -> bool) {
        let (mut numbers, mut slots) = (Vec::new(), FixedBitSet::new());
        for version in self.versions.extract_if(.., |version| which(version)) {
            numbers.push(version.number);
            slots.grow_and_insert(version.slot);
            self.newer[version.slot].clear();
            self.older[version.slot].clear();
            self.free.push(version.slot);
            self.numbers.remove(&version.value);
        }
        self.newer.iter_mut().chain(&mut self.older).for_each(|row| row.difference_with(&slots));
        let is_held = |number: &u64| numbers.binary_search(number).is_err();
        self.edges.retain(|(due, to, _)| is_held(&due.version) && is_held(to));
    }

    pub fn held(&self) -> usize {
        self.versions.len() + self.edges.len()
    }
}

fn without(slots: &FixedBitSet, others: &FixedBitSet) -> FixedBitSet {
    let mut rest = slots.clone();
    rest.difference_with(others);
    rest
}
