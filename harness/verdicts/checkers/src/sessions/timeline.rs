//! Finds the obligations of each operation from the order within each session.

use rustc_hash::FxHashMap;
use wrack_history::{Operation, Outcome, Value};

use super::{Knows, OwedBy, Rule};
use crate::Evidence;
use crate::consistency::timing::Clocks;
use crate::phrase::is_read;
use crate::support::deletes::{first_delete, is_delete};
use crate::support::register::{found, is_plain, left};
use crate::support::versions::{Version, Versioned, twice};

/// A read or a write, and the version that it returned or created.
pub(super) struct Access<'a> {
    pub operation: &'a Operation,
    pub key: u32,
    pub is_read: bool,
    /// The version that a session learns from this operation.
    pub learned: Version,
    /// The version that must not be too old: the last one if the operation created several.
    pub owing: Version,
    /// The write that created the version that a read returned, if the history contains it.
    pub maker: Option<u32>,
    /// The version that a cas replaced, if the order of versions is not recorded.
    pub replaced: Option<u32>,
}

/// The reads and writes of a history, in order of their invocation.
///
/// Shape: with a recorded order, versions are positions in the order of their key. Otherwise they
/// are numbers: the initial value of key `k` is `k`, and the writes follow after the last key.
pub(super) struct Timeline<'a> {
    pub keys: usize,
    pub accesses: Vec<Access<'a>>,
    /// The number of versions after the initial ones; 0 if the order is recorded.
    written: usize,
    pub clocks: Clocks,
    /// The operations that found a value that had not been written, each with its later write.
    pub unplaced: Vec<(&'a Operation, Option<&'a Operation>)>,
}

impl<'a> Access<'a> {
    /// An access whose versions are not set yet.
    fn of(operation: &'a Operation, key: u32, is_read: bool) -> Self {
        let (learned, owing, maker, replaced) = (0, 0, None, None);
        Self { operation, key, is_read, learned, owing, maker, replaced }
    }
}

/// Sorts accesses and links each read to the access that created its version.
fn linked<'a>(mut accesses: Vec<(Option<&Operation>, Access<'a>)>) -> Vec<Access<'a>> {
    accesses.sort_unstable_by_key(|(_, access)| access.operation.invoke.index);
    let numbers =
        (0u32..).zip(&accesses).map(|(number, (_, access))| (access.operation.id, number));
    let numbers: FxHashMap<u64, u32> = numbers.collect();
    let link = |(maker, access): (Option<&Operation>, Access<'a>)| Access {
        maker: maker.and_then(|maker| numbers.get(&maker.id).copied()),
        ..access
    };
    accesses.into_iter().map(link).collect()
}

/// Receives the obligations.
pub(super) trait Order {
    /// A lower bound for the version of a key.
    type Floor: Copy;
    /// Combines the floor with the version of an access.
    fn raise(&mut self, floor: Option<Self::Floor>, access: u32) -> Self::Floor;
    /// Combines two floors; the session learned `other` through a read.
    fn join(&mut self, floor: Option<Self::Floor>, other: Self::Floor, read: u32) -> Self::Floor;
    /// Requires that the access is not older than the floor.
    fn oblige(&mut self, floor: Self::Floor, access: u32);
}

impl<'a> Timeline<'a> {
    /// The timeline of a history with a recorded order of versions.
    pub fn known(keys: &[Versioned<'a>], evidence: &Evidence<'a>) -> Self {
        let mut accesses = Vec::new();
        let operations = evidence.history.operations.iter();
        let by_id: FxHashMap<u64, &Operation> = operations.map(|one| (one.id, one)).collect();
        for (key, versioned) in (0..).zip(keys) {
            for &operation in &versioned.operations {
                let (is_read, (learned, owing)) = match versioned.read_version(operation) {
                    Some(version) => (true, (version, version)),
                    None => match versioned.made(operation) {
                        Some(made) => (false, made),
                        None => continue,
                    },
                };
                let maker = is_read.then(|| versioned.maker(learned)).flatten();
                let maker = maker.and_then(|id| by_id.get(&id).copied());
                let access = Access { learned, owing, ..Access::of(operation, key, is_read) };
                accesses.push((maker, access));
            }
        }
        Self {
            keys: keys.len(),
            accesses: linked(accesses),
            written: 0,
            clocks: Clocks::default(),
            unplaced: Vec::new(),
        }
    }

    /// The timeline of a history that identifies versions only by their values.
    ///
    /// Errors: a value with several possible writes, or an operation that no register has.
    pub fn unknown(evidence: &Evidence<'a>, clocks: Clocks) -> Result<Self, String> {
        let by_key = evidence.by_key();
        let keys = by_key.len();
        let mut accesses = Vec::new();
        let mut written = 0;
        let mut unplaced = Vec::new();
        let mut makers = FxHashMap::<(u32, &Value), (Version, &Operation)>::default();
        for (key, (name, operations)) in (0u32..).zip(by_key) {
            for operation in operations.iter().copied().filter(|one| one.outcome != Outcome::Fail) {
                if !(is_plain(operation)
                    || is_delete(operation) && evidence.model == "cas-register")
                {
                    let function = &operation.function;
                    return Err(format!("{function} is not an operation of a register"));
                }
                let Some(value) = left(operation) else {
                    continue;
                };
                let version = (keys + written) as Version;
                let mut is_known = || makers.insert((key, value), (version, operation)).is_some();
                if !is_delete(operation) && (is_known() || value == evidence.initial) {
                    return Err(twice(name, value));
                }
                written += 1;
                let access = Access::of(operation, key, false);
                accesses.push((None, Access { learned: version, owing: version, ..access }));
            }
            let delete = first_delete(operations);
            for operation in operations.iter().copied() {
                let Some(value) = found(operation) else { continue };
                let (version, maker) = match makers.get(&(key, value)).copied() {
                    // Nothing shows which delete it has found, only that this differs from all values.
                    _ if value.is_nil()
                        && delete.is_some_and(|it| !clocks.precedes(operation, it)) =>
                    {
                        written += 1;
                        ((keys + written - 1) as Version, None)
                    }
                    None if value == evidence.initial => (Version::from(key), None),
                    Some((version, maker)) if !clocks.precedes(operation, maker) => {
                        (version, Some(maker))
                    }
                    later => {
                        unplaced.push((operation, later.map(|(_, maker)| maker)));
                        continue;
                    }
                };
                if is_read(operation) {
                    let access = Access::of(operation, key, true);
                    accesses.push((maker, Access { learned: version, owing: version, ..access }));
                }
            }
        }
        for (_, access) in accesses.iter_mut().filter(|(_, access)| !access.is_read) {
            let made = found(access.operation).and_then(|value| makers.get(&(access.key, value)));
            let made = made.filter(|(_, maker)| !clocks.precedes(access.operation, maker));
            access.replaced = made.map(|(version, _)| *version as u32);
        }
        Ok(Self { keys, accesses: linked(accesses), written, clocks, unplaced })
    }

    pub fn operation(&self, access: u32) -> &'a Operation {
        self.accesses[access as usize].operation
    }

    /// A read, and the write whose version it returned.
    pub fn followed(&self, read: u32) -> Option<(&'a Operation, &'a Operation)> {
        let maker = self.accesses[read as usize].maker?;
        Some((self.operation(read), self.operation(maker)))
    }

    /// The write that created the version of an access, if the history contains it.
    pub fn writer(&self, access: u32) -> Option<&'a Operation> {
        let access = &self.accesses[access as usize];
        if access.is_read {
            access.maker.map(|maker| self.operation(maker))
        } else {
            Some(access.operation)
        }
    }

    /// Whether an access found the initial value, if the order is not recorded.
    pub fn is_initial(&self, access: u32) -> bool {
        self.accesses[access as usize].learned < self.keys as Version
    }

    /// The operations that the guarantees judge, in order of their invocation.
    pub fn judged(&self) -> impl Iterator<Item = &Access<'a>> {
        self.accesses.iter()
    }

    /// The number of versions, if the order is not recorded.
    pub fn versions(&self) -> usize {
        self.keys + self.written
    }

    /// Finds all obligations.
    ///
    /// A session learns a version when an operation completes, and an operation is bound by the
    /// versions that its session had learned at its invocation. A session may continue in a new
    /// process while an earlier operation is still open; such overlapping operations do not
    /// constrain each other. A session that reads a write learns the versions that the writing
    /// session had learned when it invoked the write. That needs a second pass, because with wrong
    /// clocks the read can stand before the write.
    pub fn sweep<O: Order>(&self, rule: Rule, order: &mut O) {
        let mut events: Vec<(u64, bool, u32)> = Vec::with_capacity(2 * self.accesses.len());
        for (number, access) in (0..).zip(&self.accesses) {
            events.push((access.operation.invoke.index, false, number));
            if access.operation.is_ok() {
                events.push((access.operation.complete.index, true, number));
            }
        }
        events.sort_unstable();
        let (own, of_session) = (Vec::new(), FxHashMap::default());
        let mut sessions = Sessions { timeline: self, rule, own, of_session };
        let mut carried = vec![0; self.accesses.len()];
        for &(_, completes, number) in &events {
            match completes {
                false => carried[number as usize] = sessions.invoke(order, number),
                true => sessions.complete(order, number),
            }
        }
        if rule.owed_by == OwedBy::Reads {
            return;
        }
        for (_, completes, number) in events {
            match completes {
                false => sessions.invoke_follower(order, number),
                true => sessions.complete_follower(order, number, &carried),
            }
        }
    }
}

impl Rule {
    /// Whether an access must not be older than the versions that its session has learned.
    fn is_bound(self, access: &Access<'_>) -> bool {
        match (self.owed_by, self.knows) {
            (OwedBy::Reads, _) => access.is_read,
            (OwedBy::Followers, Knows::Writes) => !access.is_read && access.operation.is_ok(),
            (OwedBy::Followers, Knows::Reads) => !access.is_read,
        }
    }

    /// Whether a session learns a version from an access.
    fn is_learned_from(self, access: &Access<'_>) -> bool {
        access.operation.is_ok() && access.is_read == (self.knows == Knows::Reads)
    }
}

/// The versions that one session has learned.
struct SessionState<F> {
    /// The floors from its own operations, by key.
    floors: FxHashMap<u32, F>,
    /// The keys of its learned versions, in order.
    learned_keys: Vec<u32>,
    /// By key: each floor, with the number of versions that the session had learned by then.
    steps: FxHashMap<u32, Vec<(u32, F)>>,
    /// The floors learned from writes of other sessions, by key.
    followed: FxHashMap<u32, F>,
    /// By session: how many of its learned versions this session has taken over.
    taken: FxHashMap<u32, u32>,
}

struct Sessions<'t, 'a, F> {
    timeline: &'t Timeline<'a>,
    rule: Rule,
    own: Vec<SessionState<F>>,
    of_session: FxHashMap<u32, u32>,
}

impl<F: Copy> Sessions<'_, '_, F> {
    fn index_of(&mut self, session: u32) -> u32 {
        let next = self.own.len() as u32;
        *self.of_session.entry(session).or_insert_with(|| {
            self.own.push(SessionState {
                floors: FxHashMap::default(),
                learned_keys: Vec::new(),
                steps: FxHashMap::default(),
                followed: FxHashMap::default(),
                taken: FxHashMap::default(),
            });
            next
        })
    }

    /// Adds the obligations of an access. Returns how many versions its session has learned.
    fn invoke<O: Order<Floor = F>>(&mut self, order: &mut O, number: u32) -> u32 {
        let access = &self.timeline.accesses[number as usize];
        let state = self.index_of(access.operation.session) as usize;
        let state = &self.own[state];
        if self.rule.is_bound(access)
            && let Some(floor) = state.floors.get(&access.key)
        {
            order.oblige(*floor, number);
        }
        state.learned_keys.len() as u32
    }

    fn complete<O: Order<Floor = F>>(&mut self, order: &mut O, number: u32) {
        let access = &self.timeline.accesses[number as usize];
        let state = self.index_of(access.operation.session);
        if self.rule.is_learned_from(access) {
            let state = &mut self.own[state as usize];
            let floor = order.raise(state.floors.get(&access.key).copied(), number);
            state.floors.insert(access.key, floor);
            state.learned_keys.push(access.key);
            state
                .steps
                .entry(access.key)
                .or_default()
                .push((state.learned_keys.len() as u32, floor));
        }
    }

    /// Adds the obligations of a read to the versions that its session has taken over.
    fn invoke_follower<O: Order<Floor = F>>(&mut self, order: &mut O, number: u32) {
        let access = &self.timeline.accesses[number as usize];
        let state = self.index_of(access.operation.session) as usize;
        if access.is_read
            && let Some(floor) = self.own[state].followed.get(&access.key)
        {
            order.oblige(*floor, number);
        }
    }

    fn complete_follower<O: Order<Floor = F>>(
        &mut self,
        order: &mut O,
        number: u32,
        carried: &[u32],
    ) {
        let access = &self.timeline.accesses[number as usize];
        if let Some(maker) = access.maker
            && self.rule.is_bound(&self.timeline.accesses[maker as usize])
        {
            let state = self.index_of(access.operation.session);
            self.follow(order, state, (number, maker), carried[maker as usize]);
        }
    }

    /// A session has read a write: it takes over the versions that the writing session had learned.
    fn follow<O: Order<Floor = F>>(
        &mut self,
        order: &mut O,
        reader: u32,
        (read, maker): (u32, u32),
        carried: u32,
    ) {
        let session = self.timeline.accesses[maker as usize].operation.session;
        let writer = self.index_of(session);
        let taken = self.own[reader as usize].taken.get(&writer).copied().unwrap_or(0);
        if carried <= taken {
            return;
        }
        let mut keys =
            self.own[writer as usize].learned_keys[taken as usize..carried as usize].to_vec();
        keys.sort_unstable();
        keys.dedup();
        for key in keys {
            let steps = &self.own[writer as usize].steps[&key];
            let step = steps.partition_point(|(count, _)| *count <= carried) - 1;
            let floor = steps[step].1;
            let reader = &mut self.own[reader as usize];
            let joined = order.join(reader.followed.get(&key).copied(), floor, read);
            reader.followed.insert(key, joined);
        }
        self.own[reader as usize].taken.insert(writer, carried);
    }
}
