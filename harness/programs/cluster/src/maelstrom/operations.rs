//! Gives the operations of Wrack's workloads the traits of Maelstrom's that decide which defects show.

use rustc_hash::FxHashSet;
use wrack_history::duration::SECOND;
use wrack_history::load::RetryKey;
use wrack_history::{SmolStr, Value};
use wrack_scenario::Scenario;
use wrack_scenario::system::Programs;
use wrack_sim::PlannedOperation;
use wrack_sim::client::{Argument, ClientPlan, Operations};

/// One of so many operations on a counter adds 0, if it adds.
const ZERO_EVERY: u32 = 5;

/// The plan of a client as `like_maelstrom` and `keys_at_once` ask for it. Explicit operations stay as they are.
pub fn adapted(mut plan: ClientPlan, scenario: &Scenario, programs: &Programs) -> ClientPlan {
    // Programs never see the key. It tells the hub the session of a request.
    plan.policy.key = RetryKey::Unique;
    let length = scenario.workload.settings.integer("length").map(|length| length as usize);
    if plan.client >= scenario.workload.clients {
        if let Some(length) = length.filter(|_| programs.like_maelstrom) {
            plan.operations = in_parts(&plan.operations, length);
        }
        return plan;
    }
    if scenario.operations.is_some() {
        return plan;
    }
    let window = programs.keys_at_once.map(|count| Window::of(scenario, count));
    let (is_alike, is_first) = (programs.like_maelstrom, plan.client == 0);
    let drawn = plan.operations;
    let options = drawn.options().clone();
    plan.operations = Operations::new(move || {
        let mut have_zero = FxHashSet::default();
        drawn.iter().map(move |mut operation| {
            if let Some(window) = window {
                window.move_keys(&mut operation);
            }
            if is_alike && let Argument::Value(argument) = &mut operation.argument {
                // Programs mistake 0 for an absent value. It is written once to each key, so values stay unique.
                match operation.function.as_str() {
                    "add" | "write" if is_first && have_zero.insert(operation.key.clone()) => {
                        *argument = 0.into();
                    }
                    "increment" if operation.number % ZERO_EVERY == 0 => *argument = 0.into(),
                    "txn" => *argument = shortened(argument, length.unwrap_or(usize::MAX)),
                    _ => {}
                }
            }
            operation
        })
    })
    .in_sessions(scenario.sessions_max())
    .with_options(options);
    plan
}

/// The keys in use, which move from the first key to the last one during the run.
#[derive(Clone, Copy)]
struct Window {
    width: u64,
    /// The number of its positions.
    positions: u64,
    /// The number of operations of each client.
    operations: u64,
}

impl Window {
    fn of(scenario: &Scenario, width: u32) -> Self {
        let Scenario { workload, phases, .. } = scenario;
        let keys = workload.settings.integer("objects").map_or(workload.keys, |count| count as u32);
        let width = width.min(keys);
        let duration_ns =
            u128::from(scenario.rate_curve().load_ns(phases.faults_ns + phases.quiet_ns));
        let all = u128::from(workload.rate_per_kilosecond) * duration_ns;
        let all = (all / u128::from(1_000 * SECOND)) as u64;
        let all = all.min(workload.operations_max.unwrap_or(u64::MAX));
        let operations = all.div_ceil(workload.clients.into()).max(1);
        Self { width: width.into(), positions: u64::from(keys - width + 1), operations }
    }

    fn move_keys(self, operation: &mut PlannedOperation) {
        let position = u64::from(operation.number) * self.positions / self.operations;
        let moved = |key: u64| position.min(self.positions - 1) + key % self.width;
        if let Some(key) = crate::maelstrom::request::number(&operation.key) {
            operation.key = SmolStr::from(format!("k{}", moved(key)));
        } else if let Argument::Value(txn) = &mut operation.argument {
            let part = |part: &Value| match part.as_list() {
                Some([function, Value::Integer(key), value]) => {
                    let key = moved(key.cast_unsigned()).cast_signed();
                    Value::list([function.clone(), key.into(), value.clone()])
                }
                _ => unreachable!("a transaction has parts of a function, a key and a value"),
            };
            *txn = Value::list(txn.as_list().unwrap_or_default().iter().map(part));
        }
    }
}

/// A transaction of at most `length` parts. The workload puts a read before each write of a register, beyond this
/// length. Without these reads, some writes are blind.
fn shortened(txn: &Value, length: usize) -> Value {
    let parts = txn.as_list().unwrap_or_default();
    let is_write = |part: &Value| part.as_list().is_some_and(|part| part[0] == Value::from("w"));
    let before_writes = (1..parts.len()).filter(|next| is_write(&parts[*next]));
    let left_out: Vec<usize> = before_writes.take(parts.len().saturating_sub(length)).collect();
    let kept = parts.iter().enumerate().filter(|(place, _)| !left_out.contains(&(place + 1)));
    Value::list(kept.map(|(_, part)| part.clone()))
}

/// The final read of all keys, as transactions of at most `length` parts.
fn in_parts(reads: &Operations, length: usize) -> Operations {
    let mut all = Vec::new();
    for read in reads.iter() {
        let Argument::Value(txn) = &read.argument else { unreachable!("a final read is no cas") };
        for parts in txn.as_list().unwrap_or_default().chunks(length) {
            let argument = Argument::Value(Value::list(parts.iter().cloned()));
            all.push(PlannedOperation { number: all.len() as u32, argument, ..read.clone() });
        }
    }
    all.into_iter().collect()
}
