//! WATCH: a stream of changes delivers what its description promises.
//!
//! ```text
//! clients   write 1   write 2   write 3
//! watcher        1         2         3      valid
//! watcher        1                   3      a gap, unless `at-most-once` or `latest`
//! watcher        1                   3 2    out of order
//! ```
//! A value identifies its change. A delete has no such mark, and one that finds nothing need not be reported, so deletes are
//! judged by the values around them.

mod changes;
mod deletes;
mod feed;
mod flaw;
#[cfg(test)]
mod tests;

use rustc_hash::FxHashMap;
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::event::{DeliveryOrder, EventKind, Notice, Subscription};
use wrack_history::{Judgement, Settings, SmolStr};

use self::changes::Changes;
use self::feed::Feed;
use crate::support::tally::KeepFirst;
use crate::support::words::count;
use crate::{Evidence, Guarantee, Judge, WATCH};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: WATCH,
        name: "watches deliver the changes",
        doc: "A watch or subscription of a running system reports the changes that begin after it \
              is ready, as often and in the order that `[system.client.watch]` promises, also \
              after it has resumed. It reports no value that no client wrote.\n\n\
              A change is missing if a later one of its key has arrived, or if an open stream \
              still lacks it after the final reads and a wait. Two changes are out of order if the \
              second was acknowledged before the first began, or if two watchers receive them in \
              different orders.\n\n\
              Typical causes of a violation: a change between the replay of old events and the \
              subscription to new ones; a position that is off by one, or begins anew after a \
              restart; an event that is published outside the lock or transaction of its change.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(WATCH);
    let subscriptions = evidence.derived.events.iter().filter_map(|event| match &event.kind {
        EventKind::Subscription(subscription) => Some(subscription),
        _ => None,
    });
    let (subscriptions, keys) = (Vec::from_iter(subscriptions), Changes::of_keys(evidence));
    let feeds = Vec::from_iter(subscriptions.iter().flat_map(|one| feeds(one, &keys)));
    for (nth, feed) in feeds.iter().enumerate() {
        let is_ordered = feed.subscription.promise.order == DeliveryOrder::Key;
        let mut others = feeds[..nth].iter().filter(|one| is_ordered && one.key == feed.key);
        if let Some(flaw) = feed.flaw().or_else(|| others.find_map(|one| feed.disagreement(one))) {
            judgement.keep_first(flaw.anomaly(feed, evidence.nodes), flaw.conflict());
        }
    }
    let events = feeds.iter().map(|feed| feed.arrivals.len()).sum::<usize>();
    let resumed = subscriptions.iter().filter_map(|one| Some(one.notices.last()?.resumed as usize));
    judgement.examine("events", events as u64);
    judgement.observed = Some(format!(
        "{}, resumed {}",
        count(subscriptions.len(), "subscription"),
        count(resumed.sum(), "time")
    ));
    if events == 0 && judgement.anomalies.is_empty() {
        judgement.doubt("no watcher received a change that began after it was ready");
    }
    judgement
}

/// Whether a subscription has delivered a change that its promise covers.
pub fn has_watched_change(evidence: &Evidence<'_>, subscription: &Subscription) -> bool {
    feeds(subscription, &Changes::of_keys(evidence)).iter().any(|feed| !feed.arrivals.is_empty())
}

/// Whether a subscription would lack a change if its watcher gave up now.
pub fn is_watch_behind(evidence: &Evidence<'_>, subscription: &Subscription) -> bool {
    let keys = Changes::of_keys(evidence);
    let feeds = feeds(subscription, &keys);
    // No wait mends a gap.
    feeds.iter().all(|feed| feed.gap().is_none())
        && feeds.iter().any(|feed| feed.lack(u64::MAX).is_some())
}

fn feeds<'a>(subscription: &'a Subscription, keys: &'a changes::ByKey<'a>) -> Vec<Feed<'a>> {
    let mut notices = FxHashMap::<&SmolStr, Vec<&Notice>>::default();
    for notice in &subscription.notices {
        notices.entry(&notice.key).or_default().push(notice);
    }
    keys.iter()
        .filter(|(key, _)| subscription.key.as_ref().is_none_or(|own| own == **key))
        .map(|(key, all)| {
            Feed::new(subscription, key, all, notices.remove(key).unwrap_or_default())
        })
        .collect()
}
