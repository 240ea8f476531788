//! `seq-kv`: one order of changes, which each program may see with a delay.

use std::collections::{BTreeMap, VecDeque};

use wrack_history::SmolStr;
use wrack_history::duration::MILLISECOND;
use wrack_sim::Stream;

use super::store::{Reply, Request, Store, decide};

/// A program sees each change after this time at the latest, unless the service is like Maelstrom's.
const LAG_MAX_NS: u64 = 500 * MILLISECOND;
/// Then it lags by at most this number of changes, however old they are.
const LAG_MAX: usize = 1_000;

/// The current state, and the changes that some program may not have seen yet.
#[derive(Default)]
pub(super) struct Sequential {
    like_maelstrom: bool,
    now: Store,
    /// For each recent change: its time, its key, and the value that it replaced.
    changes: VecDeque<(u64, String, Option<String>)>,
    /// The number of changes that have been forgotten.
    forgotten: u64,
    /// The number of changes that each program has seen.
    seen: BTreeMap<SmolStr, u64>,
}

impl Sequential {
    pub fn new(like_maelstrom: bool) -> Self {
        Self { like_maelstrom, ..Self::default() }
    }

    /// Executes a request. Reads and refused changes may be based on an older state. As under Maelstrom, so may a
    /// write of the value that the key had then.
    pub fn execute(
        &mut self,
        from: &str,
        request: &Request,
        now_ns: u64,
        stream: &mut Stream,
    ) -> Reply {
        self.forget(now_ns);
        let from = SmolStr::from(from);
        let newest = self.forgotten + self.changes.len() as u64;
        let oldest = self.seen.get(&from).copied().unwrap_or(0).max(self.forgotten);
        let at = stream.between(oldest, newest);
        let found = self.at(&request.key, at);
        let (reply, written) = decide(request, found);
        if written.is_none() || self.like_maelstrom && written.as_ref() == found {
            self.seen.insert(from, at);
            return reply;
        }
        // A change is based on the newest state, because it follows all earlier ones.
        let (reply, written) = decide(request, self.now.get(&request.key));
        let Some(value) = written else {
            self.seen.insert(from, newest);
            return reply;
        };
        let before = self.now.get(&request.key).cloned();
        self.changes.push_back((now_ns, request.key.clone(), before));
        self.now.put(&request.key, value);
        self.seen.insert(from, newest + 1);
        reply
    }

    /// The value of a key after this number of changes.
    fn at(&self, key: &str, changes: u64) -> Option<&String> {
        let later = self.changes.range((changes - self.forgotten) as usize..);
        let mut of_key = later.filter(|(_, changed, _)| changed == key);
        of_key.next().map_or_else(|| self.now.get(key), |(.., before)| before.as_ref())
    }

    fn forget(&mut self, now_ns: u64) {
        while match self.like_maelstrom {
            true => self.changes.len() > LAG_MAX,
            false => self.changes.front().is_some_and(|(at, ..)| at + LAG_MAX_NS < now_ns),
        } {
            self.changes.pop_front();
            self.forgotten += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};
    use wrack_history::duration::{MILLISECOND, SECOND};
    use wrack_sim::Stream;
    use wrack_sim::chance::Purpose;

    use super::super::store::tests::{number, request};
    use super::Sequential;

    fn write(key: &str, value: u64) -> Json {
        json!({"type":"write","key":key,"value":value})
    }

    /// A new service, as a function of sender, request and time. It returns the value that was read, or 0.
    fn service(like_maelstrom: bool, seed: u64) -> impl FnMut(&str, Json, u64) -> u64 {
        let mut states = Sequential::new(like_maelstrom);
        let mut stream = Stream::new(seed, Purpose::Node, 0, 0);
        move |from, body, now_ns| {
            number(&states.execute(from, &request(&body), now_ns, &mut stream)).unwrap_or(0)
        }
    }

    #[test]
    fn a_program_reads_old_states_but_never_goes_back() {
        let mut stale = 0;
        for seed in 0..200 {
            let (mut ask, mut last) = (service(seed % 2 == 0, seed), 0);
            let read = || json!({"type":"read","key":"a"});
            for step in 1..=20 {
                let now_ns = step * MILLISECOND;
                ask("n0", write("a", step), now_ns);
                assert_eq!(ask("n0", read(), now_ns), step, "it reads its own write");
                let found = ask("n1", read(), now_ns);
                assert!(found >= last);
                stale += u64::from(found < step);
                last = found;
            }
        }
        assert!(stale > 1_000, "{stale} stale reads");
    }

    /// In how many of 100 seeds a program misses the change of another one an hour later, after this request.
    fn misses(like_maelstrom: bool, before: &Json) -> usize {
        let misses = |seed: &u64| {
            let mut ask = service(like_maelstrom, *seed);
            ask("n1", write("b", 1), 0);
            ask("n0", write("a", 1), 0);
            ask("n1", before.clone(), 3_600 * SECOND);
            ask("n1", json!({"type":"read","key":"a"}), 3_600 * SECOND) == 0
        };
        (0..100).filter(misses).count()
    }

    #[test]
    fn only_a_change_brings_a_program_up_to_date() {
        let read = json!({"type":"read","key":"b"});
        for no_change in [read, write("b", 1), json!({"type":"cas","key":"b","from":1,"to":1})] {
            assert!(misses(true, &no_change) > 10, "{no_change}");
            assert_eq!(misses(false, &no_change), 0, "{no_change}");
        }
        assert_eq!(misses(true, &write("b", 2)), 0);
    }
}
