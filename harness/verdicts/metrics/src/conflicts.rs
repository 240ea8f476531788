//! The metric `conflicts`: how many writes based on an outdated version were rejected.

use wrack_history::{Fact, FactRecord};

use super::Observed;

/// The share of rejected writes among those that found a newer version than their base.
pub(super) fn rejected(facts: &[FactRecord]) -> Observed {
    match all(facts).next() {
        None => Observed::Nothing("no write found a newer version"),
        Some(_) => Observed::of_events(all(facts)),
    }
}

/// The time of each such write, and whether it was rejected.
pub(super) fn all(facts: &[FactRecord]) -> impl Iterator<Item = (u64, bool)> {
    facts.iter().filter_map(|record| match &record.fact {
        Fact::Compared { base, found, accepted, .. } if !accepted || base != found => {
            Some((record.ns, !accepted))
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, FactRecord};

    use super::{Observed, rejected};

    #[test]
    fn a_write_that_overwrote_a_newer_version_is_lost() {
        let compared = |(base, found, accepted)| {
            let fact = Fact::Compared { operation: 0, base, found, accepted };
            FactRecord { ns: 0, node: 0, fact }
        };
        let facts = [(1, 1, true), (1, 2, false), (1, 2, true), (2, 3, false)].map(compared);
        assert!(matches!(rejected(&facts), Observed::Share { part: 2, whole: 3 }));
        assert!(matches!(rejected(&facts[..1]), Observed::Nothing(_)));
    }
}
