//! The plan: which operations each client runs, and when.
//!
//! ```text
//! Poisson      --××-----------×-×--×-----×-      exponentially distributed gaps
//! even         |--×-----|-----×--|×-------|      one operation in each slot, anywhere in it
//! closed pace  ×~~~×~×~~~~~~×                    a think time ~ after each completion
//! ```
//! A slot is the average time between two operations of one client at the workload's rate. The sum
//! of Poisson processes is a Poisson process, so that load is the same for any number of clients.
//! All random draws for an operation come from the stream of its client and number, so
//! that no operation depends on another. The stream of the plan has attempt number 0; the clients
//! use attempt numbers from 1.

use std::sync::Arc;

use wrack_history::load::{ExplicitOperation, Pace, Workload};
use wrack_history::load_shape::{Arrivals, RateCurve};
use wrack_history::setting::Delay;
use wrack_history::{SmolStr, Value};

use crate::chance::{Periodic, Purpose};
use crate::client::{Argument, Operations};
use crate::workloads::generations::{Generations, later_element, read_from};
use crate::workloads::keys::Keys;
use crate::workloads::{Entry, Question, append_set, entry, transactions};
use crate::{NodeId, PlannedOperation, Stream};

const NS_PER_KILOSECOND: u128 = 1_000_000_000_000;

/// Largest number of planned operations per client.
pub const OPERATIONS_PER_CLIENT_MAX: u32 = 10_000_000;

/// The operations of each client, in order.
///
/// Units: virtual nanoseconds. With an open pace, each operation is scheduled before `duration_ns`.
/// With a closed pace, the sum of the think times is at most `duration_ns`, and the time of the
/// operations is additional.
///
/// # Panics
/// If [`Planner::new`] panics, if the workload is not a built-in one, or if a client has more than
/// [`OPERATIONS_PER_CLIENT_MAX`] operations.
pub fn plan(workload: &Workload, seed: u64, duration_ns: u64) -> Vec<Operations> {
    let entry = entry(&workload.name).expect("the workload is built in");
    Planner::new(entry, workload, seed).plan(duration_ns)
}

/// Expected number of operations in a plan with a constant rate, over all clients.
pub fn expected_operations(workload: &Workload, duration_ns: u64) -> usize {
    let of_rate = u128::from(workload.rate_per_kilosecond) * u128::from(duration_ns);
    let planned = of_rate / NS_PER_KILOSECOND + u128::from(workload.clients);
    planned.min(u128::from(workload.operations_max.unwrap_or(u64::MAX))) as usize
}

/// Final reads with this function, each of a key and with an argument, one after the other from `due_ns` on.
pub fn final_reads(
    function: &'static str,
    reads: Vec<(SmolStr, Value)>,
    due_ns: u64,
) -> Operations {
    let reads = Arc::new(reads);
    Operations::new(move || {
        let reads = Arc::clone(&reads);
        (0..reads.len()).map(move |number| PlannedOperation {
            number: number as u32,
            due_ns,
            key: reads[number].0.clone(),
            function: SmolStr::new_static(function),
            argument: Argument::Value(reads[number].1.clone()),
            to: None,
        })
    })
}

/// The operations of each client that a scenario specifies explicitly, in order of time. `nodes`
/// are the names that the operations can refer to.
pub fn explicit(
    operations: &[ExplicitOperation],
    clients: u32,
    nodes: &[SmolStr],
) -> Vec<Operations> {
    let planned = |operation: &ExplicitOperation| PlannedOperation {
        number: operation.number,
        due_ns: operation.at_ns,
        key: operation.key.clone(),
        function: operation.function.clone(),
        argument: Argument::Value(operation.argument.clone()),
        to: operation.to.as_ref().and_then(|name| {
            let place = nodes.iter().position(|node| node == name);
            place.map(|place| NodeId(place as u16))
        }),
    };
    let of_client = |client| {
        let own = operations.iter().filter(|operation| operation.client == client);
        own.map(planned).collect()
    };
    (0..clients).map(of_client).collect()
}

/// Plans single operations as a pure function of client and number.
pub struct Planner {
    workload: Workload,
    entry: &'static Entry,
    seed: u64,
    keys: Keys,
    generations: Generations,
    arrivals: Arrivals,
    rate_curve: RateCurve,
    has_phase: bool,
    mix_total: u64,
    others: Box<Others>,
}

/// Draws the argument of a function that the workload does not have; `None` for those that it has.
type Others = dyn Fn(&Question<'_>, &mut Stream) -> Option<Value> + Send + Sync;

impl Planner {
    /// Creates a planner for a workload that `entry` describes.
    ///
    /// # Panics
    /// If `entry` describes another workload, or if the workload has no clients, keys or rate, or
    /// only weights of 0. The reader of scenarios refuses all of these.
    pub fn new(entry: &'static Entry, workload: &Workload, seed: u64) -> Self {
        assert_eq!(entry.info.name, workload.name, "the entry describes the workload");
        let mix_total = workload.mix.iter().map(|(_, weight)| u64::from(*weight));
        let mix_total = mix_total.sum();
        assert!(mix_total > 0, "some function of the mix has a weight");
        assert!(workload.clients > 0, "a workload has a client");
        assert!(workload.rate_per_kilosecond > 0, "a workload has a rate");
        Self {
            workload: workload.clone(),
            entry,
            seed,
            keys: Keys::new(workload.keys, workload.distribution),
            generations: Generations::ONE,
            arrivals: Arrivals::Even,
            rate_curve: RateCurve::default(),
            has_phase: false,
            mix_total,
            others: Box::new(|_, _| None),
        }
    }

    /// The same, with keys that are retired.
    #[must_use]
    pub fn with(self, generations: Generations) -> Self {
        Self { generations, ..self }
    }

    /// Sets how the operations of an open load arrive. The default is evenly, at a constant rate.
    #[must_use]
    pub fn with_arrivals(self, arrivals: Arrivals, rate_curve: RateCurve) -> Self {
        Self { arrivals, rate_curve, ..self }
    }

    /// Lets the seed pick where the slots of an even load begin.
    #[must_use]
    pub fn with_phase(self, has_phase: bool) -> Self {
        Self { has_phase, ..self }
    }

    /// Sends a share of the operations, in millionths and above zero, to the first key.
    #[must_use]
    pub fn with_hot_key(mut self, per_million: Option<u32>) -> Self {
        if let Some(per_million) = per_million {
            self.keys.set_hot_share(per_million);
        }
        self
    }

    /// The same, for a mix that also has functions whose arguments `others` draws.
    #[must_use]
    pub fn beside(self, others: Box<Others>) -> Self {
        Self { others, ..self }
    }

    /// The operations of each client, as [`plan`] describes them.
    pub fn plan(self, duration_ns: u64) -> Vec<Operations> {
        let planner = Arc::new(self);
        let of_client = |client| {
            let planner = Arc::clone(&planner);
            Operations::new(move || planner.client(client, duration_ns))
        };
        (0..planner.workload.clients).map(of_client).collect()
    }

    /// The keys of all generations. Transactions have the empty key.
    pub fn keys(&self) -> Vec<SmolStr> {
        match transactions::is_model(self.entry.info.model) {
            true => vec![SmolStr::default()],
            false => self.keys.names(self.generations.count()),
        }
    }

    /// The final reads of all that the plan can write: one for each key, or a transaction for each generation.
    pub fn final_reads(&self, due_ns: u64) -> Operations {
        let settings = &self.workload.settings;
        let (function, argument) = (self.entry.last_read)(settings);
        let of_generation = |generation| {
            (SmolStr::default(), transactions::moved(&argument, settings, |_| generation))
        };
        let reads = match self.generations.count() {
            count @ 2.. if transactions::is_model(self.entry.info.model) => {
                (0..count).map(of_generation).collect()
            }
            _ => self.keys().into_iter().map(|key| (key, argument.clone())).collect(),
        };
        final_reads(function, reads, due_ns)
    }

    /// All operations of one client.
    pub fn client(
        self: &Arc<Self>,
        client: u32,
        duration_ns: u64,
    ) -> impl Iterator<Item = PlannedOperation> + Send + use<> {
        let planner = Arc::clone(self);
        let mut load_ns = 0u64;
        let shift_ns = self.shift_ns(client);
        let plan_next = move |number| {
            assert!(
                number < OPERATIONS_PER_CLIENT_MAX,
                "a client has at most ten million operations"
            );
            let mut operation = planner.operation(client, number);
            load_ns = if planner.has_slots() {
                operation.due_ns.saturating_add_signed(shift_ns)
            } else {
                load_ns.saturating_add(operation.due_ns.max(1))
            };
            let due_ns = planner.rate_curve.run_ns(load_ns);
            if planner.workload.pace == Pace::Open {
                operation.due_ns = due_ns;
            }
            (due_ns < duration_ns).then_some(operation)
        };
        (0..self.operations_max(client)).map_while(plan_next).fuse()
    }

    /// One operation of one client. Unless arrivals are even, its time is the gap after the previous operation.
    pub fn operation(&self, client: u32, number: u32) -> PlannedOperation {
        let stream = &mut self.stream(client, number);
        let due_ns = self.due_ns(number, stream);
        let place = self.keys.draw(stream);
        let function = self.function(stream).clone();
        let (settings, clients) = (&self.workload.settings, i64::from(self.workload.clients));
        let unique = i64::from(number) * clients + i64::from(client) + 1;
        let question = Question { function: &function, unique, settings };
        let other = (self.others)(&question, stream);
        let mut draw = |unique| (self.entry.argument)(&Question { unique, ..question }, stream);
        let (current, first) = self.generations.of_operation(number);
        let (key, argument) = if let Some(argument) = other {
            (self.keys.name(current, place), Argument::Value(argument))
        } else if function == "delete" && self.entry.info.name == append_set::ENTRY.info.name {
            let unadded = (self.keys.name(current, place), Argument::Value(unique.into()));
            self.earlier_add(client, number, stream).map_or(unadded, |add| (add.key, add.argument))
        } else if transactions::is_model(self.entry.info.model) {
            // The argument of a transaction contains its objects.
            let argument = match draw(unique) {
                Argument::Value(txn) if current > 0 => {
                    let generation =
                        |is_read| if is_read { read_from(current, stream) } else { current };
                    Argument::Value(transactions::moved(&txn, settings, generation))
                }
                argument => argument,
            };
            (SmolStr::default(), argument)
        } else {
            // A removal draws from the elements of its own generation.
            let earlier = i64::from(first) * clients;
            let argument = match draw(unique - earlier) {
                Argument::Value(element) if current > 0 => {
                    Argument::Value(later_element(&element, earlier))
                }
                Argument::FromSeen(new) => Argument::FromSeen(later_element(&new, earlier)),
                argument => argument,
            };
            let generation = if function == "read" { read_from(current, stream) } else { current };
            (self.keys.name(generation, place), argument)
        };
        PlannedOperation { number, due_ns, key, function, argument, to: None }
    }

    fn stream(&self, client: u32, number: u32) -> Stream {
        Stream::new(self.seed, Purpose::Operation, client.into(), u64::from(number) << 16)
    }

    /// An earlier add of the client, mostly a recent one. Those with odd numbers are never deleted, so that losses still show.
    fn earlier_add(
        &self,
        client: u32,
        number: u32,
        stream: &mut Stream,
    ) -> Option<PlannedOperation> {
        const LOOKS_MAX: usize = 32;
        let is_add = |earlier: &u32| {
            let stream = &mut self.stream(client, *earlier);
            let _ = (self.due_ns(*earlier, stream), self.keys.draw(stream));
            self.function(stream) == "add"
        };
        let reach = 1 << stream.below(u64::from(number.checked_ilog2()?) + 1);
        let earlier = (0..number - stream.below(reach) as u32).rev().filter(|one| one % 2 == 0);
        earlier.take(LOOKS_MAX).find(is_add).map(|add| self.operation(client, add))
    }

    /// Divides the limit of the workload evenly. The first clients get the remainder.
    fn operations_max(&self, client: u32) -> u32 {
        let Some(limit) = self.workload.operations_max else {
            return u32::MAX;
        };
        let (clients, client) = (u64::from(self.workload.clients), u64::from(client));
        let share = limit / clients + u64::from(client < limit % clients);
        share.min(u64::from(OPERATIONS_PER_CLIENT_MAX)) as u32
    }

    fn has_slots(&self) -> bool {
        self.workload.pace == Pace::Open && self.arrivals == Arrivals::Even
    }

    /// How far the phase moves the slots of a client. The run begins within a slot, whose operation is left out if it
    /// would have been due earlier. So the load has its full rate from the start.
    fn shift_ns(&self, client: u32) -> i64 {
        if !self.has_phase || !self.has_slots() {
            return 0;
        }
        let slot_ns = self.slot_ns(1);
        let phase_ns = Periodic::Load.phase_ns(self.seed, slot_ns);
        let first_ns = self.due_ns(0, &mut self.stream(client, 0));
        if first_ns + phase_ns < slot_ns {
            return phase_ns.cast_signed();
        }
        phase_ns.cast_signed() - slot_ns.cast_signed()
    }

    /// A time in the operation's slot, or else the gap or think time before the operation.
    fn due_ns(&self, number: u32, stream: &mut Stream) -> u64 {
        if !self.has_slots() {
            return stream.delay(&Delay::Exponential { min_ns: 0, mean_ns: self.slot_ns(1) });
        }
        let begin = self.slot_ns(number);
        stream.between(begin, self.slot_ns(number + 1).max(begin + 1) - 1)
    }

    fn slot_ns(&self, number: u32) -> u64 {
        let operations = u128::from(number) * u128::from(self.workload.clients);
        let ns = operations * NS_PER_KILOSECOND / u128::from(self.workload.rate_per_kilosecond);
        u64::try_from(ns).unwrap_or(u64::MAX)
    }

    /// Draws a function of the mix according to its weight.
    fn function(&self, stream: &mut Stream) -> &SmolStr {
        let mut drawn = stream.below(self.mix_total);
        for (function, weight) in &self.workload.mix {
            match drawn.checked_sub(u64::from(*weight)) {
                Some(rest) => drawn = rest,
                None => return function,
            }
        }
        unreachable!("a draw is below the sum of the weights")
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::collections::BTreeSet;

    use wrack_history::Settings;
    use wrack_history::load::KeyDistribution;

    use super::*;

    const SECOND: u64 = 1_000_000_000;

    /// The argument of the operation with the unique number 7.
    pub(crate) fn argument_of(entry: &Entry, function: &str) -> Argument {
        arguments_with(entry, function, &Settings::default()).remove(0)
    }

    /// The different arguments of 100 draws, which are all integers.
    pub(crate) fn integers(entry: &Entry, function: &str, settings: &Settings) -> BTreeSet<i64> {
        let integer = |argument: &Argument| match argument {
            Argument::Value(value) => value.as_integer().unwrap(),
            Argument::FromSeen(_) => panic!("nothing depends on what was seen"),
        };
        arguments_with(entry, function, settings).iter().map(integer).collect()
    }

    /// The arguments of 100 draws.
    pub(crate) fn arguments_with(
        entry: &Entry,
        function: &str,
        settings: &Settings,
    ) -> Vec<Argument> {
        let question = Question { function, unique: 7, settings };
        let draw = |number| {
            let stream = &mut Stream::new(1, Purpose::Operation, 0, number);
            (entry.argument)(&question, stream)
        };
        (0..100).map(draw).collect()
    }

    /// 5 clients, 100 operations a second in all.
    fn workload(pace: Pace) -> Workload {
        Workload {
            name: "register".into(),
            clients: 5,
            keys: 3,
            distribution: KeyDistribution::Uniform,
            rate_per_kilosecond: 100_000,
            pace,
            mix: vec![("read".into(), 2), ("write".into(), 1), ("cas".into(), 1)],
            operations_max: None,
            settings: Settings::default(),
        }
    }

    fn plan(workload: &Workload, seed: u64, duration_ns: u64) -> Vec<Vec<PlannedOperation>> {
        let plan = super::plan(workload, seed, duration_ns);
        plan.iter().map(|operations| operations.iter().collect()).collect()
    }

    #[test]
    fn an_open_plan_has_the_requested_rate() {
        let plan = plan(&workload(Pace::Open), 1, 60 * SECOND);
        assert_eq!(plan.len(), 5);
        for operations in &plan {
            assert_eq!(operations.len(), 1_200);
            assert_eq!(expected_operations(&workload(Pace::Open), 60 * SECOND), 6_005);
            assert!(operations.is_sorted_by_key(|operation| operation.due_ns));
            assert!(operations.last().unwrap().due_ns < 60 * SECOND);
        }
    }

    #[test]
    fn a_slow_client_may_have_no_operation_in_a_short_time() {
        let slow = Workload { rate_per_kilosecond: 250, ..workload(Pace::Open) };
        let planned = (0..200).map(|seed| plan(&slow, seed, 4 * SECOND).concat().len());
        // One operation is expected in four seconds, because that is a fifth of each client's slot.
        assert!((150..=250).contains(&planned.sum::<usize>()));
    }

    #[test]
    fn think_times_of_a_closed_plan_add_up_to_the_duration() {
        let plan = plan(&workload(Pace::Closed), 1, 600 * SECOND);
        for operations in &plan {
            let thought = operations.iter().map(|operation| operation.due_ns);
            assert!((599 * SECOND..600 * SECOND).contains(&thought.sum::<u64>()));
            assert!((11_000..=13_000).contains(&operations.len()));
        }
    }

    #[test]
    fn functions_come_as_often_as_the_mix_says() {
        let operations = plan(&workload(Pace::Open), 1, 600 * SECOND).concat();
        let count = |function| {
            let same = |operation: &&PlannedOperation| operation.function == function;
            operations.iter().filter(same).count()
        };
        assert!((29_000..=31_000).contains(&count("read")));
        assert!((14_500..=15_500).contains(&count("write")));
        assert_eq!(count("read") + count("write") + count("cas"), 60_000);
    }

    #[test]
    fn an_operation_depends_on_its_client_and_number_alone() {
        for pace in [Pace::Open, Pace::Closed] {
            let workload = workload(pace);
            let short = plan(&workload, 1, 10 * SECOND);
            let long = plan(&workload, 1, 20 * SECOND);
            let planner = Planner::new(&crate::workloads::register::ENTRY, &workload, 1);
            for (client, operations) in short.iter().enumerate() {
                assert_eq!(operations[..], long[client][..operations.len()]);
                // The planner gives the same operation without planning any other one.
                for operation in operations {
                    let alone = planner.operation(client as u32, operation.number);
                    assert_eq!(alone, *operation);
                }
            }
        }
    }

    #[test]
    fn another_seed_gives_another_plan() {
        let planned = |seed| plan(&workload(Pace::Open), seed, SECOND);
        assert_eq!(planned(1), planned(1));
        assert_ne!(planned(1), planned(2));
    }

    #[test]
    fn no_two_operations_write_the_same_value() {
        let operations = plan(&workload(Pace::Open), 1, 60 * SECOND).concat();
        let written = operations.iter().filter_map(|operation| {
            let (Argument::Value(value) | Argument::FromSeen(value)) = &operation.argument;
            (operation.function != "read").then(|| value.as_integer().unwrap())
        });
        let written: Vec<_> = written.collect();
        assert!(written.iter().all(|value| *value > 0));
        assert_eq!(written.iter().collect::<BTreeSet<_>>().len(), written.len());
    }

    #[test]
    fn a_limit_is_shared_by_the_clients() {
        let limited = Workload { operations_max: Some(13), ..workload(Pace::Open) };
        let lengths = plan(&limited, 1, 60 * SECOND);
        let lengths: Vec<_> = lengths.iter().map(Vec::len).collect();
        assert_eq!(lengths, [3, 3, 3, 2, 2]);
    }

    #[test]
    fn every_key_is_read_at_the_end() {
        let reads = Planner::new(&crate::workloads::register::ENTRY, &workload(Pace::Open), 1)
            .final_reads(7);
        let keys: Vec<_> = reads.iter().map(|read| read.key).collect();
        assert_eq!(keys, ["k0", "k1", "k2"]);
        assert!(reads.iter().all(|read| read.due_ns == 7));
    }
}
