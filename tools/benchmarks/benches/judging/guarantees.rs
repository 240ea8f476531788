//! Measures all guarantees of recorded histories, on 100,000 operations of 16 clients.
//!
//! `cargo bench -p wrack-benchmarks --bench judging -- guarantees`; `-- --quick` for a first result.
//! The variable `WRACK_BENCH_OPERATIONS` sets another size of the histories.

use std::hint::black_box;

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group};
use wrack_checkers::{Evidence, by_code};
use wrack_history::{
    Fact, FactRecord, History, Moment, Operation, Outcome, Settings, Value, Verdict,
};

const CLIENTS: u64 = 16;
const KEYS: u64 = 5;

/// Function, argument and result of an operation, by its id, its key, and whether it should be a read.
type Act = Box<dyn FnMut(u64, usize, bool) -> (&'static str, Value, Value)>;

/// An atomic object per key.
fn object(model: &str) -> Act {
    let keys = KEYS as usize;
    let mut numbers = vec![0i64; keys];
    let mut lists = vec![Vec::<Value>::new(); keys];
    match model {
        // Written values are the ids of the writes, from 1.
        "register" => Box::new(move |id, key, read| {
            let held = &mut numbers[key];
            if read {
                return ("read", Value::Nil, if *held == 0 { Value::Nil } else { (*held).into() });
            }
            *held = id as i64 + 1;
            ("write", (*held).into(), Value::Nil)
        }),
        "counter" => Box::new(move |_, key, read| {
            if read {
                return ("read", Value::Nil, numbers[key].into());
            }
            numbers[key] += 1;
            ("add", 1.into(), Value::Nil)
        }),
        // One read per thousand operations, because each read returns everything.
        "set" => Box::new(move |id, key, _| {
            if id % 1_000 == 999 {
                return ("read", Value::Nil, Value::list(lists[key].iter().cloned()));
            }
            lists[key].push((id as i64).into());
            ("add", (id as i64).into(), Value::Nil)
        }),
        "bank" => Box::new(|id, _, read| {
            if !read {
                return ("transfer", Value::list([0.into(), 1.into(), 1.into()]), Value::Nil);
            }
            let shift = (id / CLIENTS % 7) as i64;
            let balances = [10 - shift, 10 + shift, 10, 10, 10, 10, 10, 10];
            let pair = |(account, balance): (i64, i64)| Value::pair(account.into(), balance.into());
            ("read", Value::Nil, Value::list((0..).zip(balances).map(pair)))
        }),
        "unique-ids" => Box::new(|id, _, _| ("generate", Value::Nil, (id as i64).into())),
        // Each client polls from its last position.
        _ => {
            let mut polled = vec![vec![0; keys]; CLIENTS as usize];
            Box::new(move |id, key, read| {
                let log = &mut lists[key];
                if read {
                    let polled = &mut polled[(id % CLIENTS) as usize][key];
                    let from = std::mem::replace(polled, log.len());
                    let entry = |at: usize| Value::pair((at as i64).into(), log[at].clone());
                    return ("poll", Value::Nil, Value::list((from..log.len()).map(entry)));
                }
                log.push((id as i64).into());
                ("append", (id as i64).into(), (log.len() as i64 - 1).into())
            })
        }
    }
}

/// Rounds in which all clients invoke, take effect in turn, and complete. Half of the operations
/// are reads, and the last hundred rounds contain only reads.
fn history(count: u64, mut act: Act) -> History {
    let operation = |id: u64| {
        let (round, client) = (id / CLIENTS, id % CLIENTS);
        let at = |half: u64| {
            let index = (2 * round + half) * CLIENTS + client;
            Moment { index, ns: index * 1_000 }
        };
        let key = (id.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32) % KEYS;
        let read = (round + id).is_multiple_of(2) || id + 100 * CLIENTS >= count;
        let (function, argument, result) = act(id, key as usize, read);
        Operation {
            id,
            process: client as u32,
            session: client as u32,
            key: format!("k{key}").into(),
            function: function.into(),
            argument,
            result,
            outcome: Outcome::Ok,
            invoke: at(0),
            complete: at(1),
            details: None,
        }
    };
    History { operations: (0..count).map(operation).collect(), nemesis: Vec::new() }
}

/// Facts that state that every write took effect, in order.
fn effects(history: &History) -> Vec<FactRecord> {
    let writes = history.operations.iter().filter(|one| one.function == "write");
    let effect = |write: &Operation| FactRecord {
        ns: write.invoke.ns,
        node: 0,
        fact: Fact::Effect {
            operation: write.id,
            key: write.key.clone(),
            value: write.argument.clone(),
            position: write.id,
        },
    };
    writes.map(effect).collect()
}

/// The guarantees that apply to a model, and whether the check needs facts.
const CASES: [(&str, bool, &[&str]); 7] = [
    ("register", false, &["CAUS", "CONV", "DELTA", "MR", "MW", "PHANTOM", "RYW", "SEQ", "WFR"]),
    ("register", true, &["KST", "MR", "MW", "RYW", "STALE", "WFR"]),
    ("counter", false, &["SUM"]),
    ("set", false, &["SETFULL"]),
    ("bank", false, &["CONS"]),
    ("unique-ids", false, &["UNIQ"]),
    ("log", false, &["LOG"]),
];

#[allow(clippy::disallowed_methods, reason = "the environment sets the size of a benchmark")]
fn count() -> u64 {
    let told = std::env::var("WRACK_BENCH_OPERATIONS").ok();
    told.and_then(|count| count.parse().ok()).unwrap_or(100_000)
}

fn guarantees(criterion: &mut Criterion) {
    let count = count();
    let mut group = criterion.benchmark_group("guarantees");
    group.sample_size(10).throughput(Throughput::Elements(count));
    for (model, noted, codes) in CASES {
        let history = history(count, object(model));
        let facts = if noted { effects(&history) } else { Vec::new() };
        let evidence = Evidence { facts: &facts, ..Evidence::of_history(&history, model) };
        for code in codes {
            let guarantee = by_code(code).expect("it is in the catalogue");
            let judge = || guarantee.judge(black_box(&evidence), &Settings::default());
            let judgement = judge();
            assert_ne!(judgement.verdict, Verdict::Unknown, "{code}: {:?}", judgement.reason);
            let name = if noted { "versions noted" } else { model };
            group.bench_function(BenchmarkId::new(*code, name), |bencher| bencher.iter(judge));
        }
    }
    group.finish();
}

criterion_group!(benches, guarantees);
