//! Compares the levels with a naive implementation, and checks examples of papers and named
//! anomalies.

mod figures;
mod naive;
mod random;

use proptest::prelude::{ProptestConfig, any, proptest};
use wrack_guarantees::profile::Needs;
use wrack_history::{Operation, Value, Verdict};

use super::answer::Answer;
use super::decide::Order;
use super::execute::execute;
use super::graph::NONE;
use super::level::{ALL, Level};
use super::observed::observe;
use super::relations::View;
use super::transactions::{Style, Transactions};
use crate::Names;

/// The decision for one level alone.
fn decided(operations: &[Operation], style: Style, level: Level) -> Result<bool, String> {
    let observed = observe(operations, style, &Value::Nil, true, Names::Processes)
        .expect("transactions of the model");
    let mut answer = Answer::of(&observed, &[level], &[]);
    if level >= Level::Prefix && level != Level::ParallelSnapshotIsolation {
        let orders = answer.orders.iter().map(|(_, order)| order);
        orders.for_each(|order| assert_explains(&observed.transactions, level, order));
    }
    answer.verdicts.remove(&level).expect("it was asked for")
}

/// Executes all transactions in an order, and compares their reads. At snapshot levels, no other
/// transaction may write the keys of a transaction between its start and its commit.
fn assert_explains(history: &Transactions<'_>, level: Level, order: &Order) {
    let mut current = vec![NONE; history.keys.len()];
    let mut overwritten = vec![Vec::new(); history.len()];
    let mut count = 0;
    for event in &order.events {
        let transaction = if order.split { event / 2 } else { *event };
        let writes = history.writes.row(transaction);
        if !order.split || event % 2 == 0 {
            for read in history.reads.row(transaction) {
                assert_eq!(read.version, current[read.key as usize], "read of {transaction}");
            }
            overwritten[transaction as usize] =
                writes.iter().map(|write| current[write.key as usize]).collect();
        }
        if !order.split || event % 2 == 1 {
            for (write, before) in writes.iter().zip(&overwritten[transaction as usize]) {
                let now = std::mem::replace(&mut current[write.key as usize], write.version);
                assert!(level == Level::Prefix || now == *before, "conflict of {transaction}");
            }
            count += 1;
        }
    }
    assert_eq!(count, history.len());
}

/// The decisions for all levels together.
fn all_decided(operations: &[Operation], style: Style) -> Vec<Result<bool, String>> {
    let observed = observe(operations, style, &Value::Nil, true, Names::Processes)
        .expect("transactions of the model");
    let levels: Vec<Level> = ALL.iter().map(|info| info.level).collect();
    Answer::of(&observed, &levels, &[]).verdicts.into_values().collect()
}

fn compare(seed: u64, style: Style) {
    let operations = random::history(seed, style);
    let together = all_decided(&operations, style);
    for info in ALL {
        let expected = naive::keeps(&operations, style == Style::ListAppend, info.level);
        let context = || format!("{} of seed {seed}:\n{}", info.name, random::shown(&operations));
        assert_eq!(decided(&operations, style, info.level), Ok(expected), "{}", context());
        assert_eq!(together[info.level as usize], Ok(expected), "together: {}", context());
    }
}

/// The weakest level that an anomaly of this name violates, as the catalogue describes it.
fn violated_by(name: &str) -> Option<Level> {
    let class = name.trim_end_matches("-process");
    let anomaly = super::anomalies::ANOMALIES.iter().find(|anomaly| anomaly.name == class)?;
    let (_, level) = anomaly.doc.split_once("Violates ")?;
    let level = level.split([' ', '.', ',']).next()?;
    let level = ALL.iter().find(|info| info.name == level)?.level;
    Some(match level {
        _ if class == name => level,
        Level::RepeatableRead => Level::StrongSessionSerializable,
        _ => Level::StrongSessionSnapshotIsolation,
    })
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn every_level_of_lists_is_decided_as_by_trying_all_orders(seed in any::<u64>()) {
        compare(seed, Style::ListAppend);
    }

    #[test]
    fn every_level_of_registers_is_decided_as_by_trying_all_orders(seed in any::<u64>()) {
        compare(seed, Style::Register);
    }

    #[test]
    fn the_name_of_an_anomaly_claims_only_levels_that_are_broken(seed in any::<u64>()) {
        for style in [Style::ListAppend, Style::Register] {
            let operations = random::history(seed, style);
            let observed = observe(&operations, style, &Value::Nil, true, Names::Processes).unwrap();
            let judge = |level| Answer::of(&observed, &[level], &[]).judgements(&observed.transactions, &[level], &|_, _| None).remove(0);
            let judgements: Vec<_> = ALL.iter().map(|info| judge(info.level)).collect();
            for anomaly in judgements.iter().flat_map(|judgement| &judgement.anomalies) {
                let level = violated_by(&super::anomalies::name_in(anomaly));
                let verdict = level.map_or(Verdict::Invalid, |level| judgements[level as usize].verdict);
                assert_eq!(verdict, Verdict::Invalid, "{anomaly:?}\n{}", random::shown(&operations));
            }
        }
    }

    #[test]
    fn transactions_can_be_executed_if_and_only_if_a_level_holds(seed in any::<u64>()) {
        for style in [Style::ListAppend, Style::Register] {
            let operations = random::history(seed, style);
            let observed = observe(&operations, style, &Value::Nil, true, Names::Processes).unwrap();
            let history = &observed.transactions;
            if !observed.findings.is_empty() || history.reads_choice() {
                continue;
            }
            for level in
                [Level::Serializable, Level::StrongSessionSerializable, Level::StrictSerializable]
            {
                let holds = naive::keeps(&operations, style == Style::ListAppend, level);
                let order = execute(history, View::of(level));
                let context = || format!("{level:?} of seed {seed}:\n{}", random::shown(&operations));
                assert_eq!(order.is_some(), holds, "{}", context());
            }
        }
    }

    #[test]
    fn what_has_an_explanation_is_not_refused_because_values_repeat(seed in any::<u64>()) {
        for style in [Style::ListAppend, Style::Register] {
            let unique = random::history(seed, style);
            let repeating = random::with_few_values(unique.clone(), style);
            for info in ALL {
                let holds = naive::keeps(&unique, style == Style::ListAppend, info.level);
                let found = decided(&repeating, style, info.level);
                let context = || format!("{} of seed {seed}:\n{}", info.name, random::shown(&repeating));
                assert!(!holds || found != Ok(false), "{}", context());
            }
        }
    }
}

/// The value that a transaction reads before it writes it can come from a failed transaction, which
/// read uncommitted allows.
#[test]
fn a_value_of_a_failed_transaction_is_not_read_from_the_future() {
    let read = "p1 txn - [[r,x,-],[w,x,3]] 3..4 [[r,x,3],[w,x,3]]";
    let judge = |failed: &str| {
        let history = crate::support::story::history(&format!("{failed}\n{read}"));
        let evidence = crate::Evidence::of_history(&history, "rw-register");
        let judged = ["read-uncommitted", "read-committed"]
            .map(|level| super::levels(&evidence, Some(level)).judgements.remove(0));
        judged.map(|judgement| judgement.verdict)
    };
    assert_eq!(judge("p0 txn - [[w,x,3]] 1..2 fail"), [Verdict::Valid, Verdict::Invalid]);
    assert_eq!(judge("p0 txn - [[w,x,4]] 1..2 fail"), [Verdict::Invalid, Verdict::Invalid]);
}

/// Generated histories are strict serializable. If the generator replaces one result, they provably
/// are not.
#[test]
fn generated_histories_get_their_known_verdict() {
    use wrack_sim::workloads::generated::{Kind, Shape, generate};
    for kind in [Kind::ListAppend, Kind::RwRegister] {
        // In a short history with a single key, few operations precede others in real time.
        let sizes = |seed| [(seed, 5, 300), (seed, 1, 60)];
        let sizes = (0..20).flat_map(sizes);
        for ((seed, keys, operations), mutated) in
            sizes.flat_map(|size| [(size, false), (size, true)])
        {
            let shape =
                Shape { kind, keys, clients: 6, operations, values: 0, doubtful: 3, mutated, seed };
            let made = generate(&shape).unwrap();
            let style = if kind == Kind::ListAppend { Style::ListAppend } else { Style::Register };
            let strict = Level::StrictSerializable;
            let found = decided(&made.history.operations, style, strict);
            assert_eq!(found, Ok(!mutated), "{kind:?} {seed}: {:?}", made.truth);
        }
    }
}

/// If a history violates real time in one place, the real-time order of the rest still decides
/// levels that do not depend on time.
#[test]
fn large_histories_with_one_violation_of_real_time_are_decided() {
    use wrack_sim::workloads::generated::{Kind, Shape, generate};
    let shape = Shape { keys: 100, mutated: true, ..Shape::plain(Kind::RwRegister, 11_000) };
    for (seed, serializable, snapshot_isolation) in [(2, false, true), (5, false, false)] {
        let made = generate(&Shape { seed, ..shape }).unwrap();
        let decided = |level| decided(&made.history.operations, Style::Register, level);
        assert_eq!(decided(Level::Serializable), Ok(serializable), "{seed}");
        assert_eq!(decided(Level::SnapshotIsolation), Ok(snapshot_isolation), "{seed}");
    }
}

/// Some databases ignore a transaction's own writes in its reads. They can be checked for all other
/// anomalies.
#[test]
fn ignored_anomalies_are_omitted_and_all_others_are_reported() {
    let judge = |text: &str, ignored: &[&str]| {
        let history = crate::support::story::history(text);
        let evidence = crate::Evidence::of_history(&history, "list-append");
        let judged = super::levels_beside(&evidence, Some("snapshot-isolation"), ignored);
        judged.judgements[0].verdict
    };
    let past = "p1 txn - [[append,1,1],[r,1,-]] 1..2 [[append,1,1],[r,1,-]]
                p1 txn - [[r,1,-]]              3..4 [[r,1,[1]]]";
    assert_eq!(judge(past, &[]), Verdict::Invalid);
    assert_eq!(judge(past, &["internal"]), Verdict::Valid);
    // The read counts as a read from other transactions. It observes another transaction only in
    // part.
    let skewed = "p2 txn - [[append,1,7],[append,2,8]] 1..2 [[append,1,7],[append,2,8]]
                  p1 txn - [[append,1,1],[r,1,-],[r,2,-]] 3..4 [[append,1,1],[r,1,-],[r,2,[8]]]
                  p3 txn - [[r,1,-]] 5..6 [[r,1,[7,1]]]";
    assert_eq!(judge(skewed, &["internal"]), Verdict::Invalid);
    let lost = "p1 txn - [[r,1,-],[append,1,1]] 1..9 [[r,1,-],[append,1,1]]
                p2 txn - [[r,1,-],[append,1,2]] 2..8 [[r,1,-],[append,1,2]]
                p3 txn - [[r,1,-]] 10..11 [[r,1,[1,2]]]";
    assert_eq!(judge(lost, &[]), Verdict::Invalid);
    assert_eq!(judge(lost, &["lost-update"]), Verdict::Unknown);
}

/// Read uncommitted allows reads of data that is rolled back later, which can explain two lists of
/// which neither is a prefix of the other.
#[test]
fn diverging_lists_violate_read_uncommitted_only_if_all_writers_committed() {
    let keeps = |first: &str, level: &str| {
        let text = format!(
            "p0 txn - [[append,x,1]] 1..4 {first}
             p1 txn - [[r,x,-]] 2..3 [[r,x,[1]]]
             p2 txn - [[append,x,2]] 5..6 [[append,x,2]]
             p1 txn - [[r,x,-]] 7..8 [[r,x,[2]]]"
        );
        let history = crate::support::story::history(&text);
        let evidence = crate::Evidence::of_history(&history, "list-append");
        super::levels(&evidence, Some(level)).judgements[0].verdict
    };
    for first in ["fail", "info"] {
        assert_eq!(keeps(first, "read-uncommitted"), Verdict::Valid, "{first}");
        assert_eq!(keeps(first, "read-committed"), Verdict::Invalid, "{first}");
    }
    assert_eq!(keeps("[[append,x,1]]", "read-uncommitted"), Verdict::Invalid);
}

/// The random histories must satisfy and violate each level often enough.
#[test]
fn random_histories_keep_and_break_every_level() {
    for style in [Style::ListAppend, Style::Register] {
        let mut kept = vec![0; ALL.len()];
        for seed in 0..400 {
            let operations = random::history(seed, style);
            let verdicts = all_decided(&operations, style);
            for (count, verdict) in kept.iter_mut().zip(verdicts) {
                *count += u32::from(verdict == Ok(true));
            }
        }
        for (info, kept) in ALL.iter().zip(&kept) {
            let free = style == Style::Register && info.level == Level::ReadUncommitted;
            assert!((20..=390).contains(kept) || free, "{style:?} {}: {kept} of 400", info.name);
        }
    }
}

#[test]
fn the_profiles_agree_with_the_levels_and_styles() {
    for info in ALL {
        let needs_times = matches!(crate::profile(info.code).needs, Needs::Times);
        assert_eq!(needs_times, info.level.has_real_time(), "{}", info.code);
    }
    for model in wrack_guarantees::sequential::ALL {
        let has_style = Style::of(model.name).is_some();
        assert_eq!(wrack_guarantees::is_transactional(model.name), has_style, "{}", model.name);
    }
}
