//! Measures the checks of linearizable histories of queues, stacks, priority queues and sets.
//!
//! `cargo bench -p wrack-benchmarks --bench judging -- containers`

use std::collections::{BTreeSet, VecDeque};
use std::hint::black_box;

use criterion::{BenchmarkId, Criterion, criterion_group};
use rand_chacha::ChaCha8Rng;
use wrack_checkers::{Evidence, by_code};
use wrack_history::{Settings, Value, Verdict};

use super::objects::{Effect, Load, below, history};

/// The model, the number of clients and operations, and the percentage of operations without a response.
const CASES: [(&str, u32, u64, u64); 10] = [
    ("queue", 8, 100_000, 0),
    ("queue", 64, 100_000, 0),
    ("stack", 8, 100_000, 0),
    ("stack", 64, 100_000, 0),
    ("priority-queue", 8, 100_000, 0),
    ("priority-queue", 64, 100_000, 0),
    ("set", 32, 10_000, 0),
    ("queue", 16, 10_000, 2),
    ("stack", 16, 10_000, 2),
    ("priority-queue", 16, 10_000, 2),
];

/// Inserts a new value, or removes the next one. The smallest value of a priority queue is the last.
fn insert_or_remove(model: &str, inside: &mut VecDeque<Value>, rng: &mut ChaCha8Rng) -> Effect {
    let (insert, remove) = match model {
        "queue" => ("enqueue", "dequeue"),
        "stack" => ("push", "pop"),
        _ => ("insert", "delete-min"),
    };
    if below(rng, 2) == 0 {
        let next = if model == "queue" { inside.pop_front() } else { inside.pop_back() };
        return Effect { function: remove, argument: Value::Nil, result: next.unwrap_or_default() };
    }
    let value = Value::from(below(rng, 1 << 50) as i64);
    let place = match model {
        "priority-queue" => inside.partition_point(|other| *other > value),
        _ => inside.len(),
    };
    inside.insert(place, value.clone());
    Effect { function: insert, argument: value, result: Value::Nil }
}

/// Uses one of 20 elements of a set.
fn use_element(inside: &mut BTreeSet<u64>, rng: &mut ChaCha8Rng) -> Effect {
    let element = below(rng, 20);
    let (function, result) = match below(rng, 3) {
        0 => ("add", inside.insert(element)),
        1 => ("remove", inside.remove(&element)),
        _ => ("contains", inside.contains(&element)),
    };
    Effect { function, argument: (element as i64).into(), result: result.into() }
}

fn containers(criterion: &mut Criterion) {
    let guarantee = by_code("LIN").expect("linearizability is a guarantee");
    let mut group = criterion.benchmark_group("containers");
    group.sample_size(10);
    for (model, clients, operations, info) in CASES {
        let load = Load { clients, operations, keys: 1, info };
        let history = match model {
            "set" => history(load, use_element),
            _ => history(load, |inside, rng| insert_or_remove(model, inside, rng)),
        };
        let evidence = Evidence::of_history(&history, model);
        let judge = || guarantee.judge(black_box(&evidence), &Settings::default());
        assert_eq!(judge().verdict, Verdict::Valid);
        let name = format!("{clients} clients, {operations} operations, {info} % in doubt");
        group.bench_function(BenchmarkId::new(model, name), |bencher| bencher.iter(judge));
    }
    group.finish();
}

criterion_group!(benches, containers);
