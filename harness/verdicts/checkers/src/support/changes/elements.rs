//! A set: a read returns the elements with an add that none of its removes has seen.
//!
//! Each element is explained by itself. An element that is there needs one add that no owed remove
//! has seen. An element that is missing needs, for each owed add, a remove that may have seen it.
//! Every remove has seen the initial elements.
//!
//! Bounds: without recorded updates, n log n steps for a history of n operations and returned elements.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::Value;

use super::{Behind, Found, Object, Read, Rules, Seen, Session, Sight, Unplaced};
use crate::support::words::short;

mod behind;

pub(super) struct Elements<'o, 'a> {
    object: &'o Object<'a>,
    numbers: FxHashMap<&'a Value, usize>,
    /// The initial elements come first.
    elements: Vec<Element<'a>>,
    /// By add and session: the completion of the first read that proved the add.
    read_at: FxHashMap<(usize, u32), u64>,
}

/// The changes of one element, in order of invocation.
struct Element<'a> {
    value: &'a Value,
    is_initial: bool,
    adds: Vec<usize>,
    removes: Vec<usize>,
}

impl<'o, 'a> Elements<'o, 'a> {
    pub fn new(object: &'o Object<'a>) -> Self {
        let (numbers, elements, read_at) = Default::default();
        let mut all = Self { object, numbers, elements, read_at };
        for value in object.initial.values() {
            all.entry(value).is_initial = true;
        }
        for (position, change) in object.changes.iter().enumerate() {
            let element = all.entry(&change.operation.argument);
            match change.operation.function.as_str() {
                "add" => element.adds.push(position),
                _ => element.removes.push(position),
            }
        }
        let has_removes = all.elements.iter().any(|element| !element.removes.is_empty());
        if has_removes && object.sight.seen == Seen::InItsSession {
            all.read_at = all.first_reads();
        }
        all
    }

    fn entry(&mut self, value: &'a Value) -> &mut Element<'a> {
        let number = *self.numbers.entry(value).or_insert(self.elements.len());
        if number == self.elements.len() {
            let (adds, removes) = Default::default();
            self.elements.push(Element { value, is_initial: false, adds, removes });
        }
        &mut self.elements[number]
    }

    fn first_reads(&self) -> FxHashMap<(usize, u32), u64> {
        let mut read_at = FxHashMap::default();
        for read in &self.object.reads {
            for add in self.proven(read).into_iter().flatten().flatten() {
                let operation = read.operation;
                read_at.entry((*add, operation.session)).or_insert(operation.complete.index);
            }
        }
        read_at
    }

    fn number_of(&self, change: usize) -> usize {
        self.numbers[&self.object.changes[change].operation.argument]
    }

    fn has_seen(&self, remove: usize, add: usize) -> bool {
        let (later, earlier) = (&self.object.changes[remove], &self.object.changes[add]);
        let read_at = || self.read_at.get(&(add, later.operation.session));
        self.object.sight.has_seen(later, earlier)
            || !Sight::is_recorded(later, earlier)
                && read_at().is_some_and(|index| *index < later.operation.invoke.index)
    }

    fn may_have_seen(&self, remove: usize, add: usize) -> bool {
        self.object.sight.may_have_seen(&self.object.changes[remove], &self.object.changes[add])
    }

    /// The numbers of the elements that a read returned.
    ///
    /// Errors: why no changes explain the read.
    fn returned(&self, read: &Read<'_>) -> Result<Returned, String> {
        let mut times = FxHashMap::<usize, usize>::default();
        times.reserve(read.found.values().len());
        for value in read.found.values() {
            let unwritten = || format!("but no add of {} took effect before then", short(value));
            let number = *self.numbers.get(value).ok_or_else(unwritten)?;
            let (element, times) = (&self.elements[number], times.entry(number).or_default());
            *times += 1;
            let adds = self.object.possible(&element.adds, read).take(*times).count();
            match (adds + usize::from(element.is_initial), *times) {
                (0, _) => return Err(unwritten()),
                (adds, times) if adds < times => {
                    return Err(format!(
                        "which contains {} more often than it was added",
                        short(value)
                    ));
                }
                _ => (),
            }
        }
        let asked = match read.found {
            Found::Element(value, _) => Some(self.numbers.get(value).copied()),
            _ => None,
        };
        let returned = Returned { times, asked };
        let initial = self.elements.iter().take_while(|element| element.is_initial).enumerate();
        let mut missing = initial.filter(|(number, _)| returned.lacks(*number));
        match missing.find(|(_, one)| self.object.possible(&one.removes, read).next().is_none()) {
            Some((_, element)) => Err(format!(
                "but no remove of the initial element {} had begun",
                short(element.value)
            )),
            None => Ok(returned),
        }
    }
}

/// What a read says about the elements.
struct Returned {
    /// How often it returned each element.
    times: FxHashMap<usize, usize>,
    /// If it asks for one element only: its number, if any change names it.
    asked: Option<Option<usize>>,
}

impl Returned {
    fn lacks(&self, number: usize) -> bool {
        self.asked.is_none_or(|asked| asked == Some(number)) && !self.times.contains_key(&number)
    }
}

impl Rules for Elements<'_, '_> {
    fn behind(&self, known_ns: &[Option<u64>]) -> Vec<Behind> {
        let mut sweep = behind::Sweep::new(self, known_ns);
        self.object.reads.iter().map(|read| sweep.behind(read)).collect()
    }

    /// A read proves the add of an element that has no other one.
    fn proven(&self, read: &Read<'_>) -> Result<Vec<&[usize]>, Unplaced> {
        self.returned(read).map_err(Unplaced::Impossible)?;
        let sole = |value: &Value| {
            let element = &self.elements[self.numbers[value]];
            let mut adds = self.object.possible(&element.adds, read);
            let (add, other) = (*adds.next()?, adds.next());
            let place = element.adds.partition_point(|one| *one < add);
            (other.is_none() && !element.is_initial).then(|| &element.adds[place..=place])
        };
        Ok(read.found.values().iter().filter_map(sole).collect())
    }

    fn session(&self) -> Box<dyn Session + '_> {
        let initial = self.elements.iter().take_while(|element| element.is_initial);
        let (adds, removes, turns) = Default::default();
        let there = (0..initial.count()).collect();
        Box::new(SetSession { all: self, adds, removes, there, turns })
    }
}

/// Each field has the numbers of elements as its keys.
struct SetSession<'e, 'o, 'a> {
    all: &'e Elements<'o, 'a>,
    /// The owed adds, until a remove can explain their absence.
    adds: FxHashMap<usize, Vec<usize>>,
    removes: FxHashMap<usize, Vec<usize>>,
    /// The elements that were there when the session last looked.
    there: FxHashSet<usize>,
    /// How often each element appeared or vanished.
    turns: FxHashMap<usize, usize>,
}

impl SetSession<'_, '_, '_> {
    /// The first owed add whose element is missing without a remove.
    fn lacked_add(&mut self, read: &Read<'_>, returned: &Returned) -> Option<usize> {
        let (all, mut lacked) = (self.all, Vec::new());
        self.adds.retain(|number, adds| {
            if returned.lacks(*number) {
                let removes = || all.object.possible(&all.elements[*number].removes, read);
                adds.retain(|add| !removes().any(|remove| all.may_have_seen(*remove, *add)));
                lacked.extend(adds.first());
            }
            !adds.is_empty()
        });
        lacked.into_iter().min()
    }

    /// An owed remove, if the owed removes have seen all adds of an element that is there.
    fn lacked_remove(&self, read: &Read<'_>, number: usize) -> Option<usize> {
        let (all, removes) = (self.all, self.removes.get(&number)?);
        let is_removed = |add: &usize| removes.iter().rev().any(|one| all.has_seen(*one, *add));
        let mut adds = all.object.possible(&all.elements[number].adds, read);
        removes.last().copied().filter(|_| adds.all(is_removed))
    }
}

impl Session for SetSession<'_, '_, '_> {
    fn owe(&mut self, change: usize) {
        let is_add = self.all.object.changes[change].operation.function == "add";
        let owed = if is_add { &mut self.adds } else { &mut self.removes };
        owed.entry(self.all.number_of(change)).or_default().push(change);
    }

    fn lacked(&mut self, read: &Read<'_>) -> Result<Option<usize>, Unplaced> {
        let returned = self.all.returned(read).map_err(Unplaced::Impossible)?;
        let removes = returned.times.keys().filter_map(|number| self.lacked_remove(read, *number));
        Ok(removes.min().into_iter().chain(self.lacked_add(read, &returned)).min())
    }

    /// An element appears by an add that no earlier read had, and vanishes by such a remove.
    fn goes_back(&mut self, read: &Read<'_>) -> bool {
        let Ok(returned) = self.all.returned(read) else { return false };
        let appeared = returned.times.keys().filter(|number| !self.there.contains(number));
        let vanished = self.there.iter().filter(|number| returned.lacks(**number));
        let turned: Vec<usize> = appeared.chain(vanished).copied().collect();
        let lacks_a_change = |number: &usize| {
            let element = &self.all.elements[*number];
            let changes = if returned.lacks(*number) { &element.removes } else { &element.adds };
            let used = self.turns.get(number).copied().unwrap_or(0) / 2;
            self.all.object.possible(changes, read).nth(used).is_none()
        };
        if turned.iter().any(lacks_a_change) {
            return true;
        }
        for number in turned {
            *self.turns.entry(number).or_default() += 1;
            _ = self.there.remove(&number) || self.there.insert(number);
        }
        false
    }
}
