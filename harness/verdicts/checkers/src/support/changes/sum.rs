//! A counter: a read returns the sum of the increments that it has.
//!
//! The increments that a read may have or lack lie between a least and a greatest sum. If they
//! differ in size, [`subset`] decides whether the sum in between can be reached.

use std::collections::BTreeMap;
use std::ops::{Add, Sub};

use rustc_hash::FxHashSet;

use super::subset::{self, Sizes};
use super::{Behind, Found, Object, Read, Rules, Session, Unplaced, by_time};
use crate::consistency::staleness::common_divisor;

/// With more different amounts than this, it stays undecided which changes a read proves.
const AMOUNTS_MAX: usize = 64;

pub(super) struct Sum<'o, 'a> {
    object: &'o Object<'a>,
    /// The positions of all changes.
    all: Vec<usize>,
    /// The amounts of the first changes, by their number.
    before: Vec<Amounts>,
    by_amount: BTreeMap<i64, Vec<usize>>,
    /// Every amount is a multiple of this.
    unit: u128,
    largest: u128,
}

/// The sizes of the positive and of the negative amounts of some changes.
#[derive(Clone, Copy, Default)]
struct Amounts {
    up: u128,
    down: u128,
}

impl Amounts {
    fn of(amount: i128) -> Self {
        Self { up: amount.max(0).unsigned_abs(), down: amount.min(0).unsigned_abs() }
    }

    /// The sums of the first amounts, by their number.
    fn running(amounts: impl Iterator<Item = Self>) -> Vec<Self> {
        let sums = amounts.scan(Self::default(), |sum, amount| {
            *sum = *sum + amount;
            Some(*sum)
        });
        std::iter::once(Self::default()).chain(sums).collect()
    }
}

impl Add for Amounts {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { up: self.up + other.up, down: self.down + other.down }
    }
}

impl Sub for Amounts {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self { up: self.up.saturating_sub(other.up), down: self.down.saturating_sub(other.down) }
    }
}

/// The changes that a read has for certain, and those that it may have or lack.
#[derive(Clone, Copy)]
struct Split {
    owed: Amounts,
    free: Amounts,
}

pub(super) fn sum(found: Found<'_>) -> i128 {
    match found {
        Found::Sum(sum) => sum.into(),
        _ => unreachable!("a counter has sums"),
    }
}

fn undecided() -> Unplaced {
    Unplaced::Undecided(
        "and the changes have too many different amounts to determine which ones it includes"
            .into(),
    )
}

impl<'o, 'a> Sum<'o, 'a> {
    pub fn new(object: &'o Object<'a>) -> Self {
        let amounts = object.changes.iter().filter_map(|one| one.operation.argument.as_integer());
        let mut by_amount = BTreeMap::<i64, Vec<usize>>::new();
        for (position, amount) in amounts.clone().enumerate() {
            by_amount.entry(amount).or_default().push(position);
        }
        let sizes = || by_amount.keys().map(|amount| amount.unsigned_abs());
        let unit = sizes().fold(0, common_divisor).max(1);
        Self {
            object,
            all: (0..object.changes.len()).collect(),
            before: Amounts::running(amounts.map(|amount| Amounts::of(amount.into()))),
            unit: unit.into(),
            largest: (sizes().max().unwrap_or(0) / unit).into(),
            by_amount,
        }
    }

    fn amount(&self, change: usize) -> Amounts {
        self.before[change + 1] - self.before[change]
    }

    /// The amounts of the changes that can explain a read.
    fn possible(&self, read: &Read<'_>) -> Amounts {
        let (object, begun) = (self.object, self.object.begun(&self.all, read));
        let operation = |change: &usize| object.changes[*change].operation;
        let later = (0..begun).rev().take_while(|one| read.operation.precedes(operation(one)));
        let own = later.filter(|one| operation(one).session == read.operation.session);
        own.fold(self.before[begun], |sum, change| sum - self.amount(change))
    }

    /// How much the read returned more than the least sum; `None` if it is outside of the sums.
    fn surplus(&self, read: &Read<'_>, Split { owed, free }: Split) -> Option<u128> {
        let least = sum(self.object.initial) + owed.up as i128 - (owed.down + free.down) as i128;
        let surplus = u128::try_from(sum(read.found) - least).ok()?;
        (surplus <= free.up + free.down && surplus % self.unit == 0).then_some(surplus)
    }

    /// Whether the owed changes and some of the `free` ones explain the read.
    fn explains(
        &self,
        read: &Read<'_>,
        split: Split,
        free: impl Iterator<Item = usize>,
    ) -> Result<bool, Unplaced> {
        let Some(surplus) = self.surplus(read, split) else { return Ok(false) };
        let size = |Amounts { up, down }| (up + down) / self.unit;
        let sizes = Sizes { total: size(split.free), largest: self.largest };
        let free = free.map(|change| size(self.amount(change)));
        subset::reaches(free, sizes, surplus / self.unit).ok_or_else(undecided)
    }

    fn impossible(&self, read: &Read<'_>) -> String {
        let (Amounts { up, down }, initial) = (self.possible(read), sum(self.object.initial));
        let (least, most) = (initial - down as i128, initial + up as i128);
        format!(
            "but no combination of the changes so far adds up to that (possible sums range from \
             {least} to {most})"
        )
    }
}

/// The changes of a counter in the order in which they are owed.
struct Owed<'s, 'o, 'a> {
    sum: &'s Sum<'o, 'a>,
    known: Vec<(u64, usize)>,
    /// The amounts of the first known changes, by their number.
    before: Vec<Amounts>,
    /// The changes that are never owed.
    others: Vec<usize>,
}

impl Owed<'_, '_, '_> {
    /// Finds the largest number of first changes that a read can have. Fewer are easier to explain.
    fn behind(&self, read: &Read<'_>) -> Behind {
        let (object, possible) = (self.sum.object, self.sum.possible(read));
        let split =
            |count: usize| Split { owed: self.before[count], free: possible - self.before[count] };
        let begun = object.begun(&self.sum.all, read);
        let explains = |count: usize| {
            let others = self.others.iter().copied().take_while(|one| *one < begun);
            let later = self.known[count..].iter().map(|(_, one)| *one).filter(|one| *one < begun);
            self.sum.explains(read, split(count), others.chain(later))
        };
        let earlier = self.known.partition_point(|(ns, _)| *ns < read.operation.invoke.ns);
        let mut fails = self.sum.all[..earlier]
            .partition_point(|count| self.sum.surplus(read, split(*count)).is_some());
        fails += usize::from(self.sum.surplus(read, split(fails)).is_some());
        let unplaced = narrow(&mut fails, explains).err();
        if fails == 0 {
            return Behind::impossible(self.sum.impossible(read));
        }
        let mut behind = Behind { missed: None, unplaced };
        if let Some((ns, change)) = self.known[..earlier].get(fails - 1) {
            behind.miss(*change, read.operation.invoke.ns - ns);
        }
        behind
    }
}

/// Lowers `fails` to the smallest count that does not hold. Its steps double, because the counts
/// near `fails` are the cheapest to decide.
fn narrow(
    fails: &mut usize,
    holds: impl Fn(usize) -> Result<bool, Unplaced>,
) -> Result<(), Unplaced> {
    let (mut first_open, mut step) = (0, 1);
    while first_open < *fails {
        let count = fails.saturating_sub(step).max((first_open + *fails) / 2);
        match holds(count)? {
            true => first_open = count + 1,
            false => (*fails, step) = (count, 2 * step),
        }
    }
    Ok(())
}

impl Rules for Sum<'_, '_> {
    fn behind(&self, known_ns: &[Option<u64>]) -> Vec<Behind> {
        let known = by_time(self.all.iter().copied(), known_ns);
        let before = Amounts::running(known.iter().map(|(_, change)| self.amount(*change)));
        let others = self.all.iter().copied().filter(|one| known_ns[*one].is_none()).collect();
        let owed = Owed { sum: self, known, before, others };
        self.object.reads.iter().map(|read| owed.behind(read)).collect()
    }

    /// Changes of the same amount can replace each other, so a read proves all of them or none.
    fn proven(&self, read: &Read<'_>) -> Result<Vec<&[usize]>, Unplaced> {
        let (object, possible) = (self.object, self.possible(read));
        let explains_without = |without: Option<usize>| {
            let free = possible - without.map(|one| self.amount(one)).unwrap_or_default();
            let others = object.possible(&self.all, read).copied();
            let split = Split { owed: Amounts::default(), free };
            self.explains(read, split, others.filter(|one| Some(*one) != without))
        };
        let all = Split { owed: Amounts::default(), free: possible };
        if self.by_amount.len() > AMOUNTS_MAX && self.surplus(read, all).is_some() {
            return Err(undecided());
        }
        if !explains_without(None)? {
            return Err(Unplaced::Impossible(self.impossible(read)));
        }
        let mut proven = Vec::new();
        for changes in self.by_amount.values() {
            let Some(last) = object.possible(changes, read).next() else { continue };
            if !explains_without(Some(*last))? {
                proven.push(&changes[..changes.partition_point(|one| one <= last)]);
            }
        }
        Ok(proven)
    }

    fn session(&self) -> Box<dyn Session + '_> {
        let (owed, amounts, moved) = Default::default();
        let found = sum(self.object.initial);
        Box::new(SumSession { sum: self, owed, amounts, last: None, found, moved })
    }
}

struct SumSession<'s, 'o, 'a> {
    sum: &'s Sum<'o, 'a>,
    owed: FxHashSet<usize>,
    amounts: Amounts,
    /// The change that was added last.
    last: Option<usize>,
    /// The sum of the last read, and how far the reads rose and fell on the way to it.
    found: i128,
    moved: Amounts,
}

impl Session for SumSession<'_, '_, '_> {
    fn owe(&mut self, change: usize) {
        self.owed.insert(change);
        self.amounts = self.amounts + self.sum.amount(change);
        self.last = self.last.max(Some(change));
    }

    fn lacked(&mut self, read: &Read<'_>) -> Result<Option<usize>, Unplaced> {
        let Some(last) = self.last else { return Ok(None) };
        let split = Split { owed: self.amounts, free: self.sum.possible(read) - self.amounts };
        let free = self.sum.object.possible(&self.sum.all, read).copied();
        let free = free.filter(|change| !self.owed.contains(change));
        Ok((!self.sum.explains(read, split, free)?).then_some(last))
    }

    /// Each rise needs increments that no earlier read had, and each fall decrements.
    fn goes_back(&mut self, read: &Read<'_>) -> bool {
        let (found, possible) = (sum(read.found), self.sum.possible(read));
        let moved = self.moved + Amounts::of(found - self.found);
        let goes_back = moved.up > possible.up || moved.down > possible.down;
        if !goes_back {
            (self.found, self.moved) = (found, moved);
        }
        goes_back
    }
}
