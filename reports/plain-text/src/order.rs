//! The facts of nodes and the events that Wrack observed, in one order.

use std::collections::BTreeMap;

use wrack_history::event::{Event, MemberEvent};
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord};

/// A fact or an event.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Entry<'a> {
    /// What a node reported.
    Fact(&'a FactRecord),
    /// What Wrack observed.
    Event(&'a Event),
}

/// Both in order of time. At one time, events come first, but for what follows from a crash: a member exits, crashes, gets
/// its damage or stays down, and only then boots.
pub fn merge<'a>(
    facts: impl IntoIterator<Item = &'a FactRecord>,
    events: impl IntoIterator<Item = &'a Event>,
) -> Vec<Entry<'a>> {
    let mut entries = Vec::new();
    let mut crashes = BTreeMap::new();
    for (rank, record) in (1_usize..).zip(facts) {
        entries.push(((record.ns, rank), Entry::Fact(record)));
        if record.fact == Fact::Crashed {
            crashes.insert((record.ns, record.node), rank);
        }
    }
    for event in events {
        let rank = match event.member_event() {
            None | Some(MemberEvent::Exited(_)) => 0,
            Some(_) => crashes.get(&(event.ns, event.node)).copied().unwrap_or(0),
        };
        entries.push(((event.ns, rank), Entry::Event(event)));
    }
    entries.order_by(|(key, _)| *key);
    entries.into_iter().map(|(_, entry)| entry).collect()
}

#[cfg(test)]
mod tests {
    use wrack_history::event::EventKind;

    use super::{Entry, Event, Fact, FactRecord, MemberEvent, merge};

    #[test]
    fn what_follows_from_a_crash_stands_between_it_and_the_next_boot() {
        let facts = [Fact::Crashed, Fact::Booted { boot: 1 }];
        let facts = facts.map(|fact| FactRecord { ns: 5, node: 1, fact });
        let events = [EventKind::Member(MemberEvent::GivenUp), EventKind::LateStart];
        let events = events.map(|kind| Event { ns: 5, node: 1, kind });
        let expected = [
            Entry::Event(&events[1]),
            Entry::Fact(&facts[0]),
            Entry::Event(&events[0]),
            Entry::Fact(&facts[1]),
        ];
        assert_eq!(merge(&facts, &events), expected);
    }
}
