//! Generations of keys, for workloads whose objects grow.
//!
//! A read of a set, a text or a list returns all of it. On the same keys, ten times the operations would therefore return a
//! hundred times the elements. So keys are retired after some writes, as in Jepsen, and the next numbers take their place:
//!
//! ```text
//! keys = 2    k0 k1 ──────────────┤ k2 k3 ───────┤ k4 k5 ───────┤  final reads of k0 to k5
//! ```
//! Retired keys are not written any more. Some reads still go to them, so that a copy that is behind or has lost old data
//! shows during the run. The generation of an operation follows from its number alone.

use wrack_history::Value;
use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::load::Workload;

use crate::Stream;
use crate::workloads::{Entry, append_set, register, text, transactions};

/// The parameter of the workloads whose keys can be retired.
pub const WRITES_PER_KEY: ParameterInfo = ParameterInfo::optional(
    "writes_per_key",
    ParameterKind::Integer { min: 1, max: 1_000_000_000 },
    "average number of changes after which new keys or objects replace those in use; for sets, texts and lists \
     by default 200, and up to 2,500 in the first minute; registers stay by default",
);

/// The default number of writes per key.
const WRITES: u128 = 200;
/// By default the first keys stay for this time, so that a short run has only those that its scenario names.
const FIRST_SECONDS: u128 = 60;
/// They go earlier after this number of writes per key.
const FIRST_WRITES_MAX: u128 = 2_500;
/// The share of reads that go to retired keys, in millionths.
const LOOKS_BACK: u32 = 125_000;

/// When the keys of a plan change. All lengths count the operations of one client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Generations {
    first: u32,
    later: u32,
    /// The last generation, which has all remaining operations.
    last: u32,
}

impl Generations {
    /// The keys never change.
    pub const ONE: Self = Self { first: u32::MAX, later: u32::MAX, last: 0 };

    /// The generations for about this number of operations of all clients.
    pub fn of(workload: &Workload, operations: u64) -> Self {
        let Some((writes, per_operations)) = writes_per_key(workload) else {
            return Self::ONE;
        };
        let clients = u128::from(workload.clients);
        let length = |count: u128| (count * per_operations).div_ceil(writes * clients);
        let (first, later) = match workload.settings.integer(WRITES_PER_KEY.name) {
            Some(count) => (length(count as u128), length(count as u128)),
            None => {
                let rate = u128::from(workload.rate_per_kilosecond);
                let first = (FIRST_SECONDS * rate).div_ceil(1_000 * clients);
                (first.clamp(length(WRITES), length(FIRST_WRITES_MAX)), length(WRITES))
            }
        };
        let last = (u128::from(operations) / clients).saturating_sub(first).div_ceil(later);
        let [first, later, last] =
            [first, later, last].map(|number| u32::try_from(number).unwrap_or(u32::MAX));
        Self { first, later, last }
    }

    /// Their number.
    pub fn count(self) -> u32 {
        self.last.saturating_add(1)
    }

    /// The generation of a client's operation, and the number of the first operation in it.
    pub(crate) fn of_operation(self, number: u32) -> (u32, u32) {
        match number.checked_sub(self.first).map(|after| (1 + after / self.later).min(self.last)) {
            None | Some(0) => (0, 0),
            Some(generation) => (generation, self.first + (generation - 1) * self.later),
        }
    }
}

/// The generation that a read goes to. Of the retired ones, each order of magnitude of age is equally likely.
pub(crate) fn read_from(current: u32, stream: &mut Stream) -> u32 {
    if current == 0 || !stream.chance(LOOKS_BACK) {
        return current;
    }
    let least = 1 << stream.between(0, current.ilog2().into());
    current - stream.between(least, (2 * least - 1).min(current.into())) as u32
}

/// The changes that one key gets from a number of operations, and that number. `None` if its keys are never retired.
pub fn writes_per_key(workload: &Workload) -> Option<(u128, u128)> {
    let weights = workload.mix.iter().map(|(function, weight)| (function, u128::from(*weight)));
    let is_asked = workload.settings.integer(WRITES_PER_KEY.name).is_some();
    let of = |changes: &[&str]| {
        let changes = weights.clone().filter(|(function, _)| changes.contains(&function.as_str()));
        let all = weights.clone().map(|(_, weight)| weight).sum::<u128>();
        (changes.map(|(_, weight)| weight).sum(), all * u128::from(workload.keys))
    };
    let is = |entry: &Entry| workload.name == entry.info.name;
    let (writes, operations) = match () {
        () if is(&append_set::ENTRY) || is(&text::ENTRY) => of(&["add"]),
        () if is(&register::ENTRY) && is_asked => of(&["write", "cas"]),
        () if is(&transactions::LISTS) || is(&transactions::REGISTERS) && is_asked => {
            transactions::writes_per_object(&workload.settings)
        }
        () => return None,
    };
    (writes > 0).then_some((writes, operations))
}

/// An element that was drawn as if its generation were the first, after this number of earlier ones.
pub(crate) fn later_element(element: &Value, earlier: i64) -> Value {
    element.as_integer().map_or_else(|| element.clone(), |element| (element + earlier).into())
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use wrack_history::catalogue::defaults;
    use wrack_history::duration::SECOND;
    use wrack_history::load::{KeyDistribution, Pace, Workload};
    use wrack_history::{Setting, Value};

    use super::Generations;
    use crate::PlannedOperation;
    use crate::client::Argument;
    use crate::workloads::{Entry, Planner, append_set, register, text, transactions};

    /// 50 operations a second on 5 keys, with all functions equally often.
    fn workload(entry: &Entry) -> Workload {
        Workload {
            name: entry.info.name.into(),
            clients: 5,
            keys: 5,
            distribution: KeyDistribution::Uniform,
            rate_per_kilosecond: 50_000,
            pace: Pace::Open,
            mix: entry.info.functions.iter().map(|function| ((*function).into(), 1)).collect(),
            operations_max: None,
            settings: defaults(entry.info.parameters),
        }
    }

    /// What a plan does to each key or object: that, the function and the argument. First the final reads, then the others.
    fn steps(workload: &Workload, seconds: u64) -> [Vec<(String, String, Value)>; 2] {
        let planner = Planner::new(crate::workloads::entry(&workload.name).unwrap(), workload, 1)
            .with(Generations::of(workload, 50 * seconds));
        let of_operation = |operation: PlannedOperation| {
            let (Argument::Value(argument) | Argument::FromSeen(argument)) = operation.argument;
            let Some(micros) = argument.as_list() else {
                return vec![(operation.key.into(), operation.function.into(), argument)];
            };
            let of_micro = |micro: &Value| match micro.as_list().unwrap() {
                [Value::Text(name), object, value] => {
                    (object.to_string(), name.to_string(), value.clone())
                }
                _ => panic!("{micro}"),
            };
            micros.iter().map(of_micro).collect()
        };
        [vec![planner.final_reads(0)], planner.plan(seconds * SECOND)]
            .map(|all| all.iter().flat_map(|one| one.iter()).flat_map(of_operation).collect())
    }

    fn additions(steps: &[(String, String, Value)]) -> BTreeMap<&str, BTreeSet<&Value>> {
        let mut added = BTreeMap::<_, BTreeSet<_>>::new();
        for (key, _, value) in steps.iter().filter(|step| ["add", "append"].contains(&&*step.1)) {
            assert!(added.entry(key.as_str()).or_default().insert(value));
        }
        added
    }

    #[test]
    fn objects_stay_small_and_all_are_read_at_the_end() {
        for entry in [&append_set::ENTRY, &text::ENTRY, &transactions::LISTS] {
            for pace in [Pace::Open, Pace::Closed] {
                let [last, run] = steps(&Workload { pace, ..workload(entry) }, 400);
                let added = additions(&run);
                assert!(added.values().all(|elements| elements.len() < 550), "{}", entry.info.name);
                let read: BTreeSet<&str> = last.iter().map(|(key, ..)| key.as_str()).collect();
                assert_eq!(read.len(), last.len());
                assert!(run.iter().all(|(key, ..)| read.contains(key.as_str())));
                let all: BTreeSet<_> = added.values().flatten().collect();
                assert_eq!(
                    all.len(),
                    added.values().map(BTreeSet::len).sum::<usize>(),
                    "each is unique"
                );
            }
        }
    }

    #[test]
    fn a_minute_and_a_workload_that_does_not_grow_keep_their_keys() {
        assert_eq!(Generations::of(&workload(&append_set::ENTRY), 3_000).count(), 1);
        assert_eq!(Generations::of(&workload(&register::ENTRY), 1 << 30).count(), 1);
        let reads = Workload { mix: vec![("read".into(), 1)], ..workload(&append_set::ENTRY) };
        assert_eq!(Generations::of(&reads, 1 << 30).count(), 1);
    }

    #[test]
    fn the_parameter_sets_the_writes_and_old_keys_are_still_read() {
        let mut workload = workload(&append_set::ENTRY);
        workload.settings = workload.settings.with("writes_per_key", Setting::Integer(50));
        // 2,500 additions are 50 for each of 50 keys.
        let [last, run] = steps(&workload, 100);
        assert_eq!(last.len(), 50);
        let of_first_client = run[..1_000].iter().enumerate();
        let late = of_first_client.filter(|(number, (key, ..))| *number >= 100 && key == "k0");
        let functions: BTreeSet<_> = late.map(|(_, (_, function, _))| function.as_str()).collect();
        assert_eq!(functions, BTreeSet::from(["read"]));
    }

    #[test]
    fn late_removals_of_words_find_them_as_often_as_early_ones() {
        let [_, run] = steps(&Workload { keys: 1, ..workload(&text::ENTRY) }, 400);
        let added = additions(&run);
        let late = run.iter().filter(|(key, function, _)| key != "k0" && function == "remove");
        let found = late.clone().filter(|(key, _, word)| added[key.as_str()].contains(word));
        // A third of all operations add a word.
        assert!((28..38).contains(&(100 * found.count() / late.count())));
    }
}
