//! Tracks for how long the members have disagreed on each key without any answer changing.
//!
//! A change with an unknown outcome can take effect at any time, so replicas get their time to converge from the last change
//! that a read has shown.

use wrack_history::Value;

use crate::observe::settling::Round;

#[derive(Default)]
pub(crate) struct Divergence {
    keys: Vec<Answers>,
}

#[derive(Default)]
struct Answers {
    /// `None` for a member that did not answer.
    by_member: Vec<Option<Value>>,
    first_ns: u64,
    last_ns: u64,
}

impl Divergence {
    pub fn add(&mut self, round: &Round, now_ns: u64) {
        self.keys.resize_with(round.first().map_or(0, Vec::len), Answers::default);
        for (index, known) in self.keys.iter_mut().enumerate() {
            let by_member = Vec::from_iter(round.iter().map(|answers| answers[index].clone().ok()));
            if by_member != known.by_member {
                known.by_member = by_member;
                known.first_ns = now_ns;
            }
            known.last_ns = now_ns;
        }
    }

    /// The index of each key on which members disagree, and how long its answers have stayed the same.
    pub(crate) fn ages_ns(&self) -> impl Iterator<Item = (usize, u64)> {
        self.keys.iter().enumerate().filter_map(|(index, known)| {
            let mut values = known.by_member.iter().flatten();
            let first = values.next()?;
            values.any(|value| value != first).then_some((index, known.last_ns - known.first_ns))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::Divergence;

    #[test]
    fn a_changed_answer_restarts_the_time_of_its_key_only() {
        let mut divergence = Divergence::default();
        for (ns, second) in [(10, [1_i64, 2, 1]), (50, [1, 2, 2])] {
            let round =
                [[1; 3], second].map(|values| values.map(|value| Ok(value.into())).to_vec());
            divergence.add(&round.to_vec(), ns);
        }
        assert_eq!(Vec::from_iter(divergence.ages_ns()), [(1, 40), (2, 0)]);
    }
}
