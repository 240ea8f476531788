//! The rules for the deletes of a feed.
//!
//! If a delete succeeds after a value was stored, then it or another delete has taken that value or a newer one away. So an event
//! of a delete must follow that of the value, and precede those of all changes that begin after the delete.

use rustc_hash::FxHashMap;
use wrack_history::Operation;
use wrack_history::event::{Delivery, DeliveryOrder, Reported};

use super::feed::{Arrival, Feed};
use super::flaw::Flaw;

impl<'a> Feed<'a> {
    pub(crate) fn flaw_of_deletes(&self) -> Option<Flaw<'a>> {
        let promise = self.subscription.promise;
        let is_ordered = promise.order == DeliveryOrder::Key;
        let is_once = matches!(promise.delivery, Delivery::ExactlyOnce | Delivery::AtMostOnce);
        let may_replay = promise.delivery == Delivery::AtLeastOnce;
        (self.repeated_delete().filter(|_| is_once))
            .or_else(|| self.skipped_delete().filter(|_| is_ordered && self.is_reliable()))
            .or_else(|| self.unfounded_delete().filter(|_| is_ordered && !may_replay))
    }

    /// Only its position tells the event of one delete from that of another.
    fn repeated_delete(&self) -> Option<Flaw<'a>> {
        let mut seen = FxHashMap::default();
        self.notices[self.arrivals.first()?.index..].iter().find_map(|&again| {
            let Reported::Delete(element) = again.change else { return None };
            let first = seen.insert((element, again.position?), again)?;
            Some(Flaw::Repeated { first, again, change: None })
        })
    }

    /// Each value with the index of the next event that deletes it, if there is one.
    fn lifetimes(&self) -> impl Iterator<Item = (Arrival<'a>, Option<usize>)> {
        let mut events = FxHashMap::<Option<i64>, Vec<usize>>::default();
        for (index, notice) in self.notices.iter().enumerate() {
            if let Reported::Delete(element) = notice.change {
                events.entry(element).or_default().push(index);
            }
        }
        let promise = self.subscription.promise;
        self.arrivals.iter().filter(move |_| promise.has_deletes).map(move |value| {
            let is_before = |index: &usize| match promise.order {
                DeliveryOrder::Key => *index < value.index,
                _ => self.notices[*index].ns < value.change.invoke.ns,
            };
            let all = events.get(&element(value.change));
            (*value, all.and_then(|all| all.get(all.partition_point(is_before)).copied()))
        })
    }

    /// Of the deletes that began after a value was stored, the one that was acknowledged first.
    fn delete_after(&self, store: &Operation) -> Option<&'a Operation> {
        let all = self.changes.deletes_of(element(store));
        let later = &all[all.partition_point(|delete| !store.precedes(delete))..];
        let acknowledged = later.iter().copied().filter(|delete| delete.is_ok());
        let first = acknowledged.clone().next()?;
        acknowledged.take_while(|one| !first.precedes(one)).min_by_key(|one| one.complete)
    }

    fn skipped_delete(&self) -> Option<Flaw<'a>> {
        let newest = Vec::from_iter(self.arrivals.iter().scan(0, |newest, one| {
            *newest = one.change.invoke.index.max(*newest);
            Some(*newest)
        }));
        self.lifetimes().find_map(|(value, end)| {
            let change = self.delete_after(value.change)?;
            let before = newest.partition_point(|invoke| *invoke < change.complete.index);
            let later = *self.arrivals.get(before)?;
            end.is_none_or(|end| later.index < end).then_some(Flaw::Skipped { change, later })
        })
    }

    fn unfounded_delete(&self) -> Option<Flaw<'a>> {
        self.lifetimes().find_map(|(value, end)| {
            let (notice, all) =
                (self.notices[end?], self.changes.deletes_of(element(value.change)));
            let begun = &all[..all.partition_point(|delete| delete.invoke.ns <= notice.ns)];
            let is_unfounded = begun.iter().rev().all(|delete| delete.precedes(value.change));
            is_unfounded.then_some(Flaw::Undeleted { value, notice })
        })
    }

    /// The deletes whose events are still owed.
    pub(crate) fn absent_deletes(&self) -> impl Iterator<Item = &'a Operation> {
        let lasting = self.lifetimes().filter(|(_, end)| end.is_none());
        lasting.filter_map(|(value, _)| self.delete_after(value.change))
    }
}

/// The argument of a delete that undoes this change.
fn element(store: &Operation) -> Option<i64> {
    store.argument.as_integer().filter(|_| store.function != "write")
}
