//! Compares the verdicts on small histories with searches that are written from the definitions.

use std::cell::Cell;

use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use wrack_history::duration::MILLISECOND;
use wrack_history::{History, Judgement, Setting, Settings, Verdict};

use super::Timing;
use crate::support::story;
use crate::{Evidence, by_code};

/// A read or a write; times are milliseconds, and the value 0 is nil.
#[derive(Clone, Copy, Debug)]
struct Act {
    client: usize,
    key: usize,
    writes: bool,
    value: u8,
    begin: i64,
    end: i64,
    is_ok: bool,
}

/// The acts of each client stand in its order.
#[derive(Clone, Debug)]
struct Case {
    acts: Vec<Act>,
    error: i64,
}

fn cases(unique: bool) -> impl Strategy<Value = Case> {
    let short = || prop::sample::select(vec![0, 0, 0, 1, 1, 3_i64]);
    let (key, is_ok) = (prop::bool::weighted(0.3), prop::bool::weighted(0.85));
    let raw = (0..3_usize, key, any::<bool>(), any::<u8>(), short(), short(), is_ok);
    (prop::collection::vec(raw, 3..9), short()).prop_map(move |(raws, error)| {
        let (mut acts, mut now, mut written) = (Vec::new(), [0; 3], [0; 2]);
        for (client, key, writes, mut value, pause, length, is_ok) in raws {
            let (key, begin) = (usize::from(key), now[client] + pause);
            let writes = writes && written[key] < 4;
            if writes {
                written[key] += 1;
                value = if unique { written[key] } else { value % 2 + 1 };
            }
            now[client] = begin + length;
            let is_ok = is_ok || !writes;
            acts.push(Act { client, key, writes, value, begin, end: begin + length, is_ok });
        }
        for read in acts.iter_mut().filter(|act| !act.writes) {
            read.value %= written[read.key].min(if unique { 4 } else { 2 }) + 1;
        }
        Case { acts, error }
    })
}

impl Case {
    /// The history as an importer leaves it, of registers or of transactions.
    fn history(&self, model: &str) -> History {
        let (mut text, mut processes) = (String::new(), [0, 1, 2]);
        for Act { client, key, writes, value, begin, end, is_ok } in self.acts.iter().copied() {
            let value = if value == 0 { "-".to_owned() } else { value.to_string() };
            let (asked, found) = match (model, writes) {
                ("register", true) => (format!("write k{key} {value}"), String::new()),
                ("register", false) => (format!("read k{key} -"), value),
                (_, true) => (format!("txn - [[w,{key},{value}]]"), format!("[[w,{key},{value}]]")),
                (_, false) => (format!("txn - [[r,{key},-]]"), format!("[[r,{key},{value}]]")),
            };
            let found = if is_ok { found.as_str() } else { "info" };
            text += &format!("p{}@{client} {asked} {begin}..{end} {found}\n", processes[client]);
            processes[client] += if is_ok { 0 } else { 3 };
        }
        story::history(&text)
    }

    fn judged(&self, model: &str, codes: &[&str], settings: &Settings) -> Verdict {
        let error_ns = (self.error > 0).then_some(self.error as u64 * MILLISECOND);
        let judgements = judged(&self.history(model), model, (codes, settings), error_ns);
        judgements.iter().map(|judgement| judgement.verdict).max().unwrap()
    }

    fn is_in_client(&self, one: usize, other: usize) -> bool {
        self.acts[one].is_ok && self.acts[one].client == self.acts[other].client && one < other
    }

    fn is_certain(&self, one: usize, other: usize) -> bool {
        let is_apart = self.acts[one].end + 2 * self.error < self.acts[other].begin;
        self.is_in_client(one, other) || self.acts[one].is_ok && is_apart
    }

    /// The certain order if reads begin earlier by `bound`.
    fn is_certain_within(&self, bound: i64, one: usize, other: usize) -> bool {
        let (first, second) = (self.acts[one], self.acts[other]);
        let gap = if first.client == second.client { 0 } else { 2 * self.error };
        self.is_certain(one, other) && (second.writes || first.end + gap < second.begin - bound)
    }

    /// Whether the acts that are not `done` have a legal order that respects `precedes`.
    fn has_order(&self, precedes: &dyn Fn(usize, usize) -> bool, done: u32, held: [u8; 2]) -> bool {
        let open = || (0..self.acts.len()).filter(move |at| done & 1 << at == 0);
        open().all(|at| !self.acts[at].is_ok)
            || open().filter(|at| open().all(|other| !precedes(other, *at))).any(|at| {
                let (act, mut next) = (self.acts[at], held);
                next[act.key] = act.value;
                (act.writes || next == held) && self.has_order(precedes, done | 1 << at, next)
            })
    }

    /// The write that a read returned, unless it certainly began later.
    fn maker(&self, read: usize) -> Option<usize> {
        let Act { key, value, .. } = self.acts[read];
        let makes = |act: &Act| act.writes && (act.key, act.value) == (key, value);
        self.acts.iter().position(makes).filter(|write| !self.is_certain(read, *write))
    }

    fn is_possible(&self, at: usize) -> bool {
        self.acts[at].writes || self.acts[at].value == 0 || self.maker(at).is_some()
    }

    /// Whether some order of versions meets all obligations of these session guarantees.
    fn keeps(&self, codes: &[&str], acknowledged: bool) -> bool {
        let all = || 0..self.acts.len();
        if !all().all(|at| self.is_possible(at)) {
            return false;
        }
        let writes = |at: usize| self.acts[at].writes;
        let later = |first: usize| all().filter(move |at| self.is_in_client(first, *at));
        let mut not_newer = Vec::new();
        for (first, second) in all().flat_map(|first| later(first).map(move |at| (first, at))) {
            let code = match (writes(first), writes(second)) {
                (true, false) => "RYW",
                (false, false) => "MR",
                (true, true) if self.acts[second].is_ok => "MW",
                (true, true) => continue,
                (false, true) => "WFR",
            };
            if codes.contains(&code) {
                let readers = all().filter(|at| !writes(*at) && self.maker(*at) == Some(second));
                let followers = readers.flat_map(later).filter(|at| !writes(*at));
                not_newer.extend(followers.chain([second]).map(|owing| (first, owing)));
            }
        }
        for first in all().filter(|at| acknowledged && writes(*at)) {
            let newer = all().filter(|at| writes(*at) && self.is_certain(first, *at));
            not_newer.extend(newer.map(|second| (first, second)));
        }
        // An order exists iff some version can be the oldest of those that are left, again and again.
        (0..2).all(|key| {
            let pairs = not_newer.iter().map(|(one, other)| (self.acts[*one], self.acts[*other]));
            let pairs = pairs.filter(|(one, other)| one.key == key && other.key == key);
            let mut pairs: Vec<_> = pairs.map(|(one, other)| (one.value, other.value)).collect();
            pairs.retain(|(one, other)| one != other);
            let is_nil_oldest = pairs.iter().all(|(_, other)| *other != 0);
            for value in (0..5).cycle().take(25) {
                if pairs.iter().all(|(_, other)| *other != value) {
                    pairs.retain(|(one, _)| *one != value);
                }
            }
            is_nil_oldest && pairs.is_empty()
        })
    }

    /// Without a read, guarantees about reads are unknown.
    fn has_reads(&self) -> bool {
        self.acts.iter().any(|act| !act.writes)
    }

    /// The same acts of each client, at times at which no two of them touch.
    fn apart(&self) -> Self {
        let timed = |(act, at): (&Act, i64)| Act { begin: 2 * at, end: 2 * at + 1, ..*act };
        Self { acts: self.acts.iter().zip(0..).map(timed).collect(), error: 0 }
    }
}

fn judged(
    history: &History,
    model: &str,
    (codes, settings): (&[&str], &Settings),
    error_ns: Option<u64>,
) -> Vec<Judgement> {
    let asked: Vec<_> =
        codes.iter().map(|code| (by_code(code).unwrap(), settings.clone())).collect();
    let evidence = Evidence::of_history(history, model);
    Timing::of(&evidence, error_ns).judge_together(&asked).collect()
}

/// Asserts that the two verdicts of each case agree, and that both verdicts are frequent.
fn agree(count: u32, unique: bool, verdicts: impl Fn(&Case) -> (Verdict, bool)) {
    let (config, invalid) = (crate::cases(count), Cell::new(0));
    let all = config.cases;
    let same = TestRunner::new(config).run(&cases(unique), |case| {
        let (verdict, holds) = verdicts(&case);
        invalid.set(invalid.get() + u32::from(!holds));
        prop_assert_eq!(verdict, if holds { Verdict::Valid } else { Verdict::Invalid });
        Ok(())
    });
    same.unwrap_or_else(|error| panic!("{error}"));
    assert!((all / 50..all - all / 10).contains(&invalid.get()), "{} of {all}", invalid.get());
}

#[test]
fn linearizability_is_that_of_trying_every_order() {
    for (model, code, unique) in
        [("register", "LIN", true), ("register", "LIN", false), ("rw-register", "SSER", true)]
    {
        agree(6_000, unique, |case| {
            let holds = case.has_order(&|one, other| case.is_certain(one, other), 0, [0; 2]);
            (case.judged(model, &[code], &Settings::default()), holds)
        });
    }
}

#[test]
fn bounded_staleness_is_that_of_trying_every_order() {
    let settings = Settings::default().with("bound", Setting::Duration(MILLISECOND));
    agree(6_000, true, |case| {
        let precedes = |one, other| case.is_certain_within(1, one, other);
        let verdict = match case.judged("register", &["DELTA"], &settings) {
            Verdict::Unknown if !case.has_reads() => Verdict::Valid,
            verdict => verdict,
        };
        (verdict, case.has_order(&precedes, 0, [0; 2]))
    });
}

#[test]
fn sequential_consistency_is_that_of_trying_every_order() {
    for unique in [true, false] {
        agree(2_500, unique, |case| {
            let holds = case.has_order(&|one, other| case.is_in_client(one, other), 0, [0; 2]);
            (case.judged("register", &["SEQ"], &Settings::default()), holds)
        });
    }
}

#[test]
fn session_guarantees_are_those_of_all_pairs() {
    let asked: [(&[&str], bool); 3] =
        [(&["RYW"], false), (&["RYW", "MR", "MW", "WFR"], false), (&["MR", "MW", "WFR"], true)];
    for (codes, acknowledged) in asked {
        let order = Setting::Choice(if acknowledged { "acknowledged" } else { "any" }.into());
        let settings = Settings::default().with("order", order);
        agree(4_000, true, |case| {
            let verdict = match case.judged("register", codes, &settings) {
                Verdict::Unknown if !case.has_reads() => Verdict::Valid,
                verdict => verdict,
            };
            (verdict, case.keeps(codes, acknowledged))
        });
    }
}

#[test]
fn guarantees_without_real_time_do_not_depend_on_the_times() {
    for (model, code) in [("register", "CAUS"), ("rw-register", "CC"), ("rw-register", "SSSER")] {
        agree(2_000, true, |case| {
            let verdict = |case: &Case| case.judged(model, &[code], &Settings::default());
            (verdict(case), verdict(&case.apart()) == Verdict::Valid)
        });
    }
}

#[test]
fn a_value_is_a_phantom_iff_it_was_certainly_written_later() {
    agree(4_000, true, |case| {
        let holds = (0..case.acts.len()).all(|at| case.is_possible(at));
        (case.judged("register", &["PHANTOM"], &Settings::default()), holds)
    });
}

fn judge(model: &str, code: &str, text: &str) -> Judgement {
    let asked = (&[code][..], &Settings::default());
    judged(&story::history(text), model, asked, Some(5 * MILLISECOND)).remove(0)
}

#[test]
fn keys_that_have_an_order_one_by_one_may_have_none_together() {
    let text = "p1@1 write x 1 10..11
                p1@1 read  y - 12..13
                p2@2 write y 1 10..11
                p2@2 read  x - 12..13";
    let judgement = judge("register", "LIN", text);
    assert_eq!(judgement.verdict, Verdict::Invalid);
    let why = judgement.anomalies[0].to_string();
    assert!(why.contains("their timestamps and each client's own order"), "{why}");
}

#[test]
fn a_proof_says_how_its_times_differ_from_the_recorded_ones() {
    let proof = |text| judge("register", "LIN", text).anomalies.remove(0).to_string();
    let far_apart = "p1@1 write x 1 10..11\n p2@2 read x - 40..41";
    let loose = proof(far_apart);
    assert!(loose.contains("0.016 s"), "{loose}");
    assert!(loose.ends_with("each operation extended by 5ms at both ends"), "{loose}");
    assert_eq!(judge("register", "LIN", far_apart).anomalies[0].at_ns, Some(41 * MILLISECOND));

    let seen = proof("p1@1 write x 1 10..11\n p1@1 read x - 12..13");
    assert!(seen.contains("0.011 s"), "{seen}");
    let clock = "clock";
    assert!(
        seen.contains(&format!("{clock} of process 1")) && seen.contains("extended by 10ms"),
        "{seen}"
    );

    let asked = (&["LIN"][..], &Settings::default());
    let exact = judged(&story::history(far_apart), "register", asked, Some(0));
    assert!(!exact[0].anomalies[0].to_string().contains(clock));
}

#[test]
fn the_staleness_bound_that_is_said_to_hold_does_hold() {
    for reader in ["p1@1", "p2@2"] {
        let history = story::history(&format!(
            "p1@1 write x 1 100..110\n p1@1 write x 2 200..210\n {reader} read x - 310..320 1"
        ));
        for error_ms in [1, 7, 20, 40] {
            let with_bound = |bound_ms: u64| {
                let bound = Setting::Duration(bound_ms * MILLISECOND);
                let asked = (&["STALE"][..], &Settings::default().with("bound", bound));
                judged(&history, "register", asked, Some(error_ms * MILLISECOND)).remove(0)
            };
            let observed = with_bound(50).observed.unwrap();
            let said_ms = observed.split(' ').find_map(|word| word.parse().ok()).unwrap();
            assert!(said_ms <= 100, "{observed}");
            assert_eq!(with_bound(said_ms).verdict, Verdict::Valid, "{reader}: {observed}");
        }
    }
}

#[test]
fn the_order_of_a_client_counts_for_other_models() {
    let queue = "p1@1 enqueue q 1 10..11\n p1@1 enqueue q 2 12..13\n p2@2 dequeue q - 30..31 2";
    let counter = "p1@1 add c 1 10..11\n p1@1 read c - 12..13 0";
    for (model, code, text) in
        [("queue", "LIN", queue), ("counter", "LIN", counter), ("counter", "SUM", counter)]
    {
        assert_eq!(judge(model, code, text).verdict, Verdict::Invalid, "{model} {code}");
        let of_two = text.replacen("p1@1", "p3@3", 1);
        assert_eq!(judge(model, code, &of_two).verdict, Verdict::Valid, "{model} {code}");
    }
}

#[test]
fn a_search_that_ends_at_its_bound_is_unknown_with_the_reason() {
    let text = "p1@1 add  x 1 10..11
                p1@1 read y - 12..13 0
                p2@2 add  y 1 10..11
                p2@2 read x - 12..13 0
                p3@3 add  z 1 10..11";
    let history = story::history(text);
    let evidence = Evidence { states_max: 1, ..Evidence::of_history(&history, "counter") };
    let asked = [(by_code("LIN").unwrap(), Settings::default())];
    let timing = Timing::of(&evidence, Some(5 * MILLISECOND));
    let judgement = timing.judge_together(&asked).next().unwrap();
    assert_eq!(judgement.verdict, Verdict::Unknown);
    let reason = judgement.reason.unwrap();
    assert!(
        reason.starts_with("a clock error of 5ms leaves the order between clients"),
        "{reason}"
    );
}
