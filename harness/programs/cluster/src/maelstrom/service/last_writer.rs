//! `lww-kv`: replicas that accept changes alone, and keep the value with the latest timestamp.

use std::collections::BTreeMap;

use wrack_history::duration::MILLISECOND;
use wrack_sim::Stream;

use super::store::{Reply, Request, decide};

const REPLICAS: usize = 3;
/// The clocks of the replicas differ by at most this time.
const CLOCKS_DIFFER_NS: u64 = 20 * MILLISECOND;

/// A value with its timestamp. Of two equal timestamps, that of the replica with the higher number is later.
type Stamped = ((u64, usize), String);

#[derive(Default)]
pub(super) struct LastWriter([BTreeMap<String, Stamped>; REPLICAS]);

impl LastWriter {
    /// Executes a request on some replica.
    pub fn execute(&mut self, request: &Request, now_ns: u64, stream: &mut Stream) -> Reply {
        let place = stream.below(REPLICAS as u64) as usize;
        let replica = &mut self.0[place];
        let (reply, written) = decide(request, replica.get(&request.key).map(|(_, value)| value));
        if let Some(value) = written {
            let clock_ns = now_ns + CLOCKS_DIFFER_NS * place as u64 / (REPLICAS as u64 - 1);
            // A replica never gives its own value an older timestamp than the one that it replaces.
            let known = replica.get(&request.key).map_or(0, |((at, _), _)| at + 1);
            replica.insert(request.key.clone(), ((clock_ns.max(known), place), value));
        }
        reply
    }

    /// Whether all replicas have the same values.
    pub fn agree(&self) -> bool {
        self.0.iter().all(|replica| *replica == self.0[0])
    }

    /// One replica gets the values of another one.
    pub fn exchange(&mut self, stream: &mut Stream) {
        let from = stream.below(REPLICAS as u64) as usize;
        let to = (from + 1 + stream.below(REPLICAS as u64 - 1) as usize) % REPLICAS;
        for (key, stamped) in self.0[from].clone() {
            let known = self.0[to].entry(key).or_insert_with(|| stamped.clone());
            if known.0 < stamped.0 {
                *known = stamped;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wrack_history::duration::MILLISECOND;
    use wrack_sim::Stream;
    use wrack_sim::chance::Purpose;

    use super::super::store::tests::{number, request};
    use super::LastWriter;

    #[test]
    fn replicas_disagree_for_a_time_and_then_agree() {
        let (mut disagreed, mut lost) = (0, 0);
        for seed in 0..200 {
            let mut stream = Stream::new(seed, Purpose::Node, 0, 0);
            let mut replicas = LastWriter::default();
            for value in 1..=2 {
                let write = json!({"type":"write","key":1,"value":value});
                replicas.execute(&request(&write), value * MILLISECOND, &mut stream);
            }
            let mut reads = || {
                let read = json!({"type":"read","key":1});
                let read = request(&read);
                let mut found: Vec<_> =
                    (0..20).map(|_| number(&replicas.execute(&read, 9, &mut stream))).collect();
                (0..40).for_each(|_| replicas.exchange(&mut stream));
                found.sort_unstable();
                found.dedup();
                found
            };
            disagreed += u64::from(reads().len() > 1);
            let last = reads();
            assert_eq!(last.len(), 1);
            lost += u64::from(last[0] == Some(1));
        }
        assert!(disagreed > 100 && lost > 20, "{disagreed} disagreed, {lost} lost");
    }
}
