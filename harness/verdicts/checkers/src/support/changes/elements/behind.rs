//! How far each read of a set is behind, in one pass over the reads in order of their completion.

use std::collections::BTreeSet;

use super::{Element, Elements, Returned};
use crate::support::changes::{Behind, Read, Seen, Sight, best_so_far, by_time};

pub(super) struct Sweep<'e, 'o, 'a> {
    all: &'e Elements<'o, 'a>,
    /// By the number of the element.
    times: Vec<Times>,
    /// For each element, the time of the first of its owed adds, and its number.
    first_adds: BTreeSet<(u64, usize)>,
}

/// When the changes of one element are owed.
struct Times {
    /// The adds for whose absence no remove was found yet, the first owed one last.
    adds: Vec<(u64, usize)>,
    /// The removes, the first owed one first.
    removes: Vec<(u64, usize)>,
    /// For each number of first adds: the one that stays longest.
    lasting: Vec<usize>,
    /// For each number of first removes: the one that can take effect last.
    latest: Vec<usize>,
}

impl<'e, 'o, 'a> Sweep<'e, 'o, 'a> {
    pub fn new(all: &'e Elements<'o, 'a>, known_ns: &[Option<u64>]) -> Self {
        let times: Vec<_> = all.elements.iter().map(|one| Times::of(all, one, known_ns)).collect();
        let first = |(number, times): (usize, &Times)| Some((times.adds.last()?.0, number));
        Self { all, first_adds: times.iter().enumerate().filter_map(first).collect(), times }
    }

    pub fn behind(&mut self, read: &Read<'_>) -> Behind {
        let returned = match self.all.returned(read) {
            Ok(returned) => returned,
            Err(why) => return Behind::impossible(why),
        };
        let mut behind = Behind::default();
        if let Some((ns, add)) = self.missed_add(read, &returned) {
            behind.miss(add, read.operation.invoke.ns.saturating_sub(ns));
        }
        for value in read.found.values() {
            self.miss_removes(read, self.all.numbers[value], &mut behind);
        }
        behind
    }

    /// The first owed add whose element is missing without a remove. The search passes only
    /// elements that the read returned, and adds that no later read needs.
    fn missed_add(&mut self, read: &Read<'_>, returned: &Returned) -> Option<(u64, usize)> {
        if let Some(asked) = returned.asked {
            let number = asked.filter(|number| returned.lacks(*number))?;
            while self.drop_removed(read, number) {}
            return self.times[number].adds.last().copied();
        }
        let mut from = (0, 0);
        loop {
            let firsts = self.first_adds.range(from..);
            let mut owed = firsts.take_while(|(ns, _)| *ns < read.operation.invoke.ns);
            from = *owed.find(|(_, number)| returned.lacks(*number))?;
            if !self.drop_removed(read, from.1) {
                return self.times[from.1].adds.last().copied();
            }
        }
    }

    /// Drops the first owed add of an element if a remove can explain its absence. Returns whether it did.
    fn drop_removed(&mut self, read: &Read<'_>, number: usize) -> bool {
        let (all, times) = (self.all, &mut self.times[number]);
        let Some((ns, add)) = times.adds.last().copied() else { return false };
        let (removes, changes) = (&all.elements[number].removes, &all.object.changes);
        let is_over =
            |remove: &usize| changes[*remove].effect_by() < changes[add].operation.invoke.index;
        let begun = all.object.begun(removes, read);
        let later = &removes[times.latest[..begun].partition_point(is_over)..begun];
        if !later.iter().rev().any(|remove| all.may_have_seen(*remove, add)) {
            return false;
        }
        times.adds.pop();
        self.first_adds.remove(&(ns, number));
        self.first_adds.extend(times.adds.last().map(|(ns, _)| (*ns, number)));
        true
    }

    /// Notes the removes that have seen every add of an element that the read returned.
    fn miss_removes(&self, read: &Read<'_>, number: usize, behind: &mut Behind) {
        let (object, times) = (self.all.object, &self.times[number]);
        if times.removes.is_empty() {
            return;
        }
        let begun = object.begun(&self.all.elements[number].adds, read);
        let add = begun.checked_sub(1).map(|last| times.lasting[last]);
        let began_ns = read.operation.invoke.ns;
        for (ns, remove) in times.undoing(self.all, add, began_ns) {
            let (later, earlier) = (&object.changes[remove], add.map(|add| &object.changes[add]));
            let may_lag = |earlier| {
                object.sight.seen == Seen::BeyondTheBound && !Sight::is_recorded(later, earlier)
            };
            let Some(earlier) = earlier.filter(|earlier| may_lag(earlier)) else {
                return behind.miss(remove, began_ns - ns);
            };
            // A bound that lets the remove lack the add also explains the read.
            let apart_ns = later.operation.invoke.ns - earlier.operation.complete.ns;
            behind.miss(remove, apart_ns.min(began_ns - ns));
        }
    }
}

impl Times {
    fn of(all: &Elements<'_, '_>, element: &Element<'_>, known_ns: &[Option<u64>]) -> Self {
        let effect_by = |change: usize| all.object.changes[change].effect_by();
        let mut times = Self {
            adds: by_time(element.adds.iter().copied(), known_ns),
            removes: by_time(element.removes.iter().copied(), known_ns),
            lasting: Vec::new(),
            latest: best_so_far(&element.removes, effect_by),
        };
        times.adds.reverse();
        if !times.removes.is_empty() {
            let until =
                |add| times.undoing(all, Some(add), u64::MAX).next().map_or(u64::MAX, |(ns, _)| ns);
            times.lasting = best_so_far(&element.adds, |add| (until(add), effect_by(add)));
        }
        times
    }

    /// The removes that are owed before a time and have seen an add, or else the initial element.
    fn undoing<'t>(
        &'t self,
        all: &'t Elements<'_, '_>,
        add: Option<usize>,
        before_ns: u64,
    ) -> impl Iterator<Item = (u64, usize)> {
        let since_ns = add.map(|add| &all.object.changes[add]).map_or(0, |add| {
            let can_be_seen = add.is_acknowledged() || add.is_recorded();
            if can_be_seen { add.operation.invoke.ns } else { u64::MAX }
        });
        let later = &self.removes[self.removes.partition_point(|(ns, _)| *ns < since_ns)..];
        let owed = later.iter().copied().take_while(move |(ns, _)| *ns < before_ns);
        owed.filter(move |(_, remove)| add.is_none_or(|add| all.has_seen(*remove, add)))
    }
}
