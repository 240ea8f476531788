//! A register that keeps concurrent values: a read returns those of its writes that no other has seen.
//!
//! A write that a read does not return needs a returned write that may have seen it. The list of
//! a register that was never written has the initial value, or is empty.

use rustc_hash::FxHashMap;
use wrack_history::Value;

use super::{Behind, Object, Read, Rules, Session, Sight, Unplaced, best_so_far, by_time};
use crate::support::words::short;

pub(super) struct Siblings<'o, 'a> {
    object: &'o Object<'a>,
    /// The writes of each value, in order of invocation.
    writes: FxHashMap<&'a Value, Vec<usize>>,
}

impl<'o, 'a> Siblings<'o, 'a> {
    pub fn new(object: &'o Object<'a>) -> Self {
        let mut writes = FxHashMap::<&Value, Vec<usize>>::default();
        for (position, change) in object.changes.iter().enumerate() {
            writes.entry(&change.operation.argument).or_default().push(position);
        }
        Self { object, writes }
    }

    /// The writes of a value that can explain a read, the last one first.
    fn sources<'s>(
        &'s self,
        value: &Value,
        read: &'s Read<'_>,
    ) -> impl Iterator<Item = usize> + use<'s> {
        let writes = self.writes.get(value).map_or(&[][..], Vec::as_slice);
        self.object.possible(writes, read).copied()
    }

    /// Whether a read returned a write, or one that may have seen it.
    fn has(&self, read: &Read<'_>, write: usize) -> bool {
        let changes = &self.object.changes;
        let replaces =
            |one| one == write || self.object.sight.may_have_seen(&changes[one], &changes[write]);
        read.found.values().iter().any(|value| self.sources(value, read).any(replaces))
    }

    /// The writes that are the only source of a returned value.
    ///
    /// Errors: why no writes explain the read.
    fn sole_sources(&self, read: &Read<'_>) -> Result<Vec<usize>, String> {
        let (values, initial) = (read.found.values(), self.object.initial.values());
        if values.is_empty() && !initial.is_empty() {
            return Err("but the register had an initial value".to_owned());
        }
        let mut sole = Vec::new();
        for value in values.iter().filter(|value| !initial.contains(value)) {
            let mut sources = self.sources(value, read);
            let unwritten = || format!("but no write of {} took effect before then", short(value));
            let source = sources.next().ok_or_else(unwritten)?;
            sole.extend(sources.next().is_none().then_some(source));
        }
        let writes = || sole.iter().map(|write| &self.object.changes[*write]);
        let mut pairs = writes().flat_map(|later| writes().map(move |earlier| (later, earlier)));
        let sight = self.object.sight;
        match pairs
            .find(|(one, other)| Sight::is_recorded(one, other) && sight.has_seen(one, other))
        {
            Some((later, earlier)) => Err(format!(
                "but {} had replaced {}",
                self.object.names.noun(later.operation),
                self.object.names.noun(earlier.operation)
            )),
            None => Ok(sole),
        }
    }
}

impl Rules for Siblings<'_, '_> {
    fn behind(&self, known_ns: &[Option<u64>]) -> Vec<Behind> {
        let (object, changes) = (self.object, &self.object.changes);
        let known = by_time(0..changes.len(), known_ns);
        let owed: Vec<usize> = known.iter().map(|(_, write)| *write).collect();
        let last_begun = best_so_far(&owed, |write| write);
        let behind = |read: &Read<'_>| {
            if let Err(why) = self.sole_sources(read) {
                return Behind::impossible(why);
            }
            // By their times alone, the returned writes may have seen all that began before them.
            let returned =
                read.found.values().iter().filter_map(|one| self.sources(one, read).next());
            let latest = returned.max().filter(|_| object.sight.recorded.is_none());
            let seen = last_begun.partition_point(|write| Some(*write) <= latest);
            let began_ns = read.operation.invoke.ns;
            let mut owed = known[seen..].iter().take_while(|(ns, _)| *ns < began_ns);
            let mut behind = Behind::default();
            if let Some((ns, write)) = owed.find(|(_, write)| !self.has(read, *write)) {
                behind.miss(*write, began_ns - ns);
            }
            behind
        };
        object.reads.iter().map(behind).collect()
    }

    fn proven(&self, read: &Read<'_>) -> Result<Vec<&[usize]>, Unplaced> {
        let alone = |write: usize| {
            let writes = &self.writes[&self.object.changes[write].operation.argument];
            let place = writes.partition_point(|one| *one < write);
            &writes[place..=place]
        };
        Ok(self.sole_sources(read).map_err(Unplaced::Impossible)?.into_iter().map(alone).collect())
    }

    fn session(&self) -> Box<dyn Session + '_> {
        let (owed, appearances) = Default::default();
        let there = self.object.initial.values().to_vec();
        Box::new(RegisterSession { all: self, owed, there, appearances })
    }
}

struct RegisterSession<'s, 'o, 'a> {
    all: &'s Siblings<'o, 'a>,
    /// The owed writes, without those that a read has if it has another of them.
    owed: Vec<usize>,
    /// The values of the last read, and how often each value has appeared.
    there: Vec<Value>,
    appearances: FxHashMap<Value, usize>,
}

impl Session for RegisterSession<'_, '_, '_> {
    fn owe(&mut self, change: usize) {
        let (changes, sight) = (&self.all.object.changes, self.all.object.sight);
        let implies = |later: usize, earlier: usize| match Sight::is_recorded(
            &changes[later],
            &changes[earlier],
        ) {
            true => sight.has_seen(&changes[later], &changes[earlier]),
            false => sight.clocks.precedes(changes[earlier].operation, changes[later].operation),
        };
        self.owed.retain(|earlier| !implies(change, *earlier));
        self.owed.push(change);
    }

    fn lacked(&mut self, read: &Read<'_>) -> Result<Option<usize>, Unplaced> {
        Ok(self.owed.iter().copied().find(|write| !self.all.has(read, *write)))
    }

    /// A value appears by a write that no earlier read had, and the list never becomes empty.
    fn goes_back(&mut self, read: &Read<'_>) -> bool {
        let values = read.found.values();
        let appeared: Vec<&Value> = values.iter().filter(|one| !self.there.contains(one)).collect();
        let lacks_a_write = |value: &&Value| {
            let used = self.appearances.get(*value).copied().unwrap_or(0);
            self.all.sources(value, read).nth(used).is_none()
        };
        if appeared.iter().any(lacks_a_write) || values.is_empty() && !self.there.is_empty() {
            return true;
        }
        for value in appeared {
            *self.appearances.entry(value.clone()).or_default() += 1;
        }
        self.there = values.to_vec();
        false
    }
}
