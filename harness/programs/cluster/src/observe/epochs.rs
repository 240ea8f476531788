//! Finds leaders whose epoch is lower than that of an earlier one, as after a loss of the file that stores it.
//!
//! A leader that was cut off or paused keeps its epoch for a while, which is not told. Members that lead side by side from the
//! start have shards of their own, so each is compared only with itself.

use std::collections::BTreeMap;

use wrack_history::event::{Event, EventKind, Leadership, Note};
use wrack_history::fact::is_exclusive;
use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr};

/// A member says that it leads.
#[derive(Clone, Copy)]
struct LeaderClaim {
    member: NodeIndex,
    epoch: u64,
    ns: u64,
}

/// A note on the first epoch that goes back, among facts in the order of their times.
pub(crate) fn note(facts: &[FactRecord], names: &[SmolStr]) -> Option<Event> {
    let (all, has_shards) = (claims(facts), has_shards(facts));
    let mut regressions = all.iter().enumerate().filter_map(|(place, claim)| {
        let earlier = all[..place].iter().filter(|one| !has_shards || one.member == claim.member);
        let highest = earlier.max_by_key(|one| one.epoch)?;
        (highest.epoch > claim.epoch).then_some((highest, claim))
    });
    let (before, after) = regressions.next()?;
    let named = |claim: &LeaderClaim| Leadership {
        member: names[usize::from(claim.member)].clone(),
        epoch: claim.epoch,
        ns: claim.ns,
    };
    let times = 1 + regressions.count() as u64;
    let note = Note::EpochWentBack { times, before: named(before), after: named(after) };
    Some(Event { ns: after.ns, node: after.member, kind: EventKind::Note(note) })
}

/// The claims to lead that are new for their process. The epoch 0 stands for none.
fn claims(facts: &[FactRecord]) -> Vec<LeaderClaim> {
    let (mut all, mut last) = (Vec::new(), BTreeMap::new());
    for FactRecord { ns, node, fact } in facts {
        match fact {
            Fact::Booted { .. } => _ = last.remove(node),
            Fact::Role { role, epoch } if is_exclusive(role) && *epoch > 0 => {
                let is_new = last.insert(*node, *epoch) != Some(*epoch);
                all.extend(is_new.then_some(LeaderClaim { member: *node, epoch: *epoch, ns: *ns }));
            }
            _ => {}
        }
    }
    all
}

fn has_shards(facts: &[FactRecord]) -> bool {
    let mut led_first = BTreeMap::new();
    for record in facts {
        if let Fact::Role { role, .. } = &record.fact {
            led_first.entry(record.node).or_insert(is_exclusive(role));
        }
    }
    led_first.values().filter(|has_led| **has_led).count() > 1
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, FactRecord};

    /// Each word is a second: `a+5` says that a leads with epoch 5, `a-5` that it follows, and `a!0` that it has restarted.
    fn check(words: &str, expected: Option<&str>) {
        let record = |(second, word): (u64, &str)| {
            let role =
                |role: &str| Fact::Role { role: role.into(), epoch: word[2..].parse().unwrap() };
            let fact = match &word[1..2] {
                "+" => role("leader"),
                "-" => role("follower"),
                _ => Fact::Booted { boot: 1 },
            };
            FactRecord { ns: second * 1_000_000_000, node: word.starts_with('b').into(), fact }
        };
        let facts = Vec::from_iter((0..).zip(words.split(' ')).map(record));
        let note = super::note(&facts, &["a".into(), "b".into()]);
        let expected = expected.map(|end| format!("the leader's epoch went back: {end}"));
        assert_eq!(
            note.and_then(|event| event.note().map(wrack_plain_text::note::sentence)),
            expected
        );
    }

    #[test]
    fn only_a_new_leader_with_a_lower_epoch_is_told() {
        check("a+2 b-2 b+3 a+2 a-3 a!0 a-1", None);
        check("a+2 b+1 b!0 b+1", None);
        check(
            "a+2 a!0 a+1",
            Some("a led with epoch 2 at 0.000 s, and a led with epoch 1 at 2.000 s"),
        );
        check(
            "a+4 b-4 b+2",
            Some("a led with epoch 4 at 0.000 s, and b led with epoch 2 at 2.000 s"),
        );
    }
}
