//! The events of one key in one subscription, and the rules for their values.

use rustc_hash::FxHashMap;
use wrack_history::event::{Delivery, DeliveryOrder, Notice, Reported, Subscription};
use wrack_history::{Operation, SmolStr};

use super::changes::Changes;
use super::flaw::Flaw;

pub(super) struct Feed<'a> {
    pub subscription: &'a Subscription,
    pub key: &'a SmolStr,
    pub changes: &'a Changes<'a>,
    pub notices: Vec<&'a Notice>,
    /// The first event of each value that the promise covers.
    pub arrivals: Vec<Arrival<'a>>,
    /// The same, by the ids of their operations.
    firsts: FxHashMap<u64, Arrival<'a>>,
}

/// An event with the operation that it reports.
#[derive(Clone, Copy)]
pub(super) struct Arrival<'a> {
    /// Its place among the events of the feed.
    pub index: usize,
    pub notice: &'a Notice,
    pub change: &'a Operation,
}

impl<'a> Feed<'a> {
    pub fn new(
        subscription: &'a Subscription,
        key: &'a SmolStr,
        changes: &'a Changes<'a>,
        notices: Vec<&'a Notice>,
    ) -> Self {
        let (arrivals, firsts) = Default::default();
        let mut feed = Self { subscription, key, changes, notices, arrivals, firsts };
        for one in Vec::from_iter(feed.values().filter(|one| feed.covers(one.change))) {
            if feed.firsts.entry(one.change.id).or_insert(one).index == one.index {
                feed.arrivals.push(one);
            }
        }
        feed
    }

    fn value_at(&self, index: usize) -> Option<Arrival<'a>> {
        let notice = self.notices[index];
        let Reported::Value(value) = notice.change else { return None };
        Some(Arrival { index, notice, change: self.changes.store(value)? })
    }

    fn values(&self) -> impl Iterator<Item = Arrival<'a>> {
        (0..self.notices.len()).filter_map(|index| self.value_at(index))
    }

    fn covers(&self, change: &Operation) -> bool {
        self.subscription.since_ns.is_some_and(|since_ns| since_ns < change.invoke.ns)
    }

    /// Whether each change must arrive.
    pub(crate) fn is_reliable(&self) -> bool {
        matches!(self.subscription.promise.delivery, Delivery::ExactlyOnce | Delivery::AtLeastOnce)
    }

    /// Changes with the same number must arrive in their order.
    fn sequence(&self, change: &Operation) -> Option<u32> {
        match self.subscription.promise.order {
            DeliveryOrder::Key => Some(0),
            DeliveryOrder::Client => Some(change.session),
            DeliveryOrder::None => None,
        }
    }

    /// One way in which it breaks the promise. Others often follow from that one.
    pub fn flaw(&self) -> Option<Flaw<'a>> {
        self.unwritten()
            .or_else(|| self.repetition())
            .or_else(|| self.reordering())
            .or_else(|| self.gap())
            .or_else(|| self.flaw_of_deletes())
            .or_else(|| self.lack(self.subscription.given_up?.0))
    }

    fn unwritten(&self) -> Option<Flaw<'a>> {
        let is_unwritten = |notice: &&Notice| match &notice.change {
            Reported::Value(value) => {
                self.changes.stores.get(value).is_none_or(|all| notice.ns < all[0].invoke.ns)
            }
            Reported::Delete(_) => false,
            Reported::Damaged(_) => true,
        };
        self.notices.iter().copied().find(is_unwritten).map(Flaw::Unwritten)
    }

    fn repetition(&self) -> Option<Flaw<'a>> {
        self.values().find_map(|again| {
            let first = self.firsts.get(&again.change.id).filter(|it| it.index < again.index)?;
            let is_allowed = match self.subscription.promise.delivery {
                Delivery::AtLeastOnce => true,
                Delivery::Latest => self.notices[again.index - 1].change == again.notice.change,
                Delivery::ExactlyOnce | Delivery::AtMostOnce => false,
            };
            let (first, change) = (first.notice, Some(again.change));
            (!is_allowed).then_some(Flaw::Repeated { first, again: again.notice, change })
        })
    }

    fn reordering(&self) -> Option<Flaw<'a>> {
        // Not even the initial state may replace the latest value.
        let judged = match self.subscription.promise.delivery {
            Delivery::Latest => &Vec::from_iter(self.values()),
            _ => &self.arrivals,
        };
        let mut newest = FxHashMap::<u32, Arrival<'a>>::default();
        judged.iter().find_map(|&late| {
            let early = newest.entry(self.sequence(late.change)?).or_insert(late);
            if early.change.invoke < late.change.invoke {
                *early = late;
            }
            let is_wrong = self.covers(early.change) && late.change.precedes(early.change);
            is_wrong.then_some(Flaw::Reordered { early: *early, late })
        })
    }

    /// The covered values that were stored, and have not arrived.
    fn absent(&self) -> impl Iterator<Item = &'a Operation> {
        let certain = self.changes.certain.iter().copied();
        certain.filter(|one| self.covers(one) && !self.firsts.contains_key(&one.id))
    }

    pub fn gap(&self) -> Option<Flaw<'a>> {
        let mut oldest = FxHashMap::<u32, &Operation>::default();
        for change in self.absent().filter(|_| self.is_reliable()) {
            let known = oldest.entry(self.sequence(change)?).or_insert(change);
            if change.effect_by() < known.effect_by() {
                *known = change;
            }
        }
        self.arrivals.iter().find_map(|&later| {
            let change = *oldest.get(&self.sequence(later.change)?)?;
            change.precedes(later.change).then_some(Flaw::Skipped { change, later })
        })
    }

    /// What is wrong if nothing more arrives of the changes that began before this time.
    pub fn lack(&self, end_ns: u64) -> Option<Flaw<'a>> {
        let is_due = |change: &&Operation| change.invoke.ns < end_ns;
        let missing = match self.subscription.promise.delivery {
            Delivery::AtMostOnce => return None,
            Delivery::Latest => self.newer_than_last().filter(is_due),
            _ => self.absent().find(is_due).or_else(|| self.absent_deletes().find(is_due)),
        };
        missing.map(Flaw::Missing).or_else(|| self.wrong_end())
    }

    /// A change of a register after which the last event cannot be its state.
    fn newer_than_last(&self) -> Option<&'a Operation> {
        let deletes = self.changes.deletes_of(None);
        let deleted_by = deletes.iter().map(|delete| delete.effect_by()).max();
        let mut lasting = self.absent().filter(|one| deleted_by < Some(one.invoke));
        if self.notices.last().is_none_or(|last| last.change == Reported::Delete(None)) {
            return lasting.next();
        }
        let last = self.value_at(self.notices.len() - 1)?.change;
        let has_deletes = self.subscription.promise.has_deletes;
        let deletes = deletes.iter().copied().filter(|one| one.is_ok() && self.covers(one));
        let mut owed = lasting.chain(self.absent().chain(deletes).filter(|_| has_deletes));
        owed.find(|change| last.precedes(change))
    }

    /// The final reads show which of two concurrent writes came last.
    fn wrong_end(&self) -> Option<Flaw<'a>> {
        let (read, last) = (self.changes.last_read?, *self.arrivals.last()?);
        let kept = self.changes.store(read.result.as_integer()?)?;
        let is_wrong = self.subscription.promise.order == DeliveryOrder::Key
            && self.covers(kept)
            && kept.id != last.change.id
            && !kept.precedes(last.change)
            && last.change.precedes(read);
        is_wrong.then_some(Flaw::EndsWith { last, read })
    }

    /// Two values that another feed of the key has in the opposite order.
    pub fn disagreement(&self, other: &Self) -> Option<Flaw<'a>> {
        let with_place = |one: &Arrival<'a>| Some((*one, other.firsts.get(&one.change.id)?.index));
        let common = Vec::from_iter(self.arrivals.iter().filter_map(with_place));
        let pair = common.windows(2).find(|pair| pair[0].1 > pair[1].1)?;
        Some(Flaw::Disputed { early: pair[0].0, late: pair[1].0, by: other.subscription.watcher })
    }
}
