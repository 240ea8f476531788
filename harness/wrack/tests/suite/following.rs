//! One history gets one verdict: in each format, and with or without `--follow`.

use std::fmt::Write as _;
use std::io::Write as _;
use std::process::Stdio;

use serde_json::{Value as Json, json};
use wrack_history::Verdict;

use crate::program::{Ran, ran, run, wrack, write};

const HEADER: &str = "{\"format\":\"wrack-history\",\"version\":1}\n";
const MILLISECOND: u64 = 1_000_000;
const REGISTER: [&str; 2] = ["--model", "register"];

/// A read or a write; times are milliseconds, and the value 0 is nil.
#[derive(Clone, Copy, Debug)]
struct Act {
    client: u64,
    key: u64,
    f: &'static str,
    value: u64,
    begin: u64,
    end: u64,
    is_ok: bool,
}

/// Acts that take a millisecond each, one after the other: client, function and value.
fn acts(all: &[(u64, &'static str, u64)]) -> Vec<Act> {
    let act = |(&(client, f, value), at): (&(u64, &'static str, u64), u64)| Act {
        client,
        key: 0,
        f,
        value,
        begin: 2 * at,
        end: 2 * at + 1,
        is_ok: true,
    };
    all.iter().zip(1..).map(act).collect()
}

/// Acts of three clients, client by client. Their times touch, and some writes time out.
fn random(seed: u64) -> Vec<Act> {
    let mut state = seed;
    let mut below = |bound: u64| {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % bound
    };
    let (mut acts, mut written) = (Vec::new(), [0; 2]);
    for client in 0..3 {
        // The first client begins last, so that the lines of no format are in the order of time.
        let mut end = 2 - client;
        for _ in 0..2 + below(2) {
            let (key, begin, writes) = (below(4) / 3, end + below(4) / 3, below(2) == 0);
            end = begin + below(3);
            written[key as usize] += u64::from(writes);
            let (f, value) = if writes { ("write", written[key as usize]) } else { ("read", 0) };
            acts.push(Act { client, key, f, value, begin, end, is_ok: !writes || below(6) > 0 });
        }
    }
    for read in acts.iter_mut().filter(|act| act.f == "read") {
        read.value = below(written[read.key as usize] + 1);
    }
    acts
}

/// Whether the acts that are not `done` have a legal order that keeps all certain orders.
fn is_linearizable(acts: &[Act], error: u64, done: u32, held: [u64; 2]) -> bool {
    let open = || (0..acts.len()).filter(move |at| done & 1 << at == 0);
    let precedes = |one: usize, other: usize| {
        let in_client = acts[one].client == acts[other].client && one < other;
        acts[one].is_ok && (in_client || acts[one].end + 2 * error < acts[other].begin)
    };
    open().all(|at| !acts[at].is_ok)
        || open().filter(|at| open().all(|other| !precedes(other, *at))).any(|at| {
            let mut next = held;
            next[acts[at].key as usize] = acts[at].value;
            (acts[at].f == "write" || next == held)
                && is_linearizable(acts, error, done | 1 << at, next)
        })
}

impl Act {
    fn value(&self) -> Json {
        if self.value == 0 { Json::Null } else { self.value.into() }
    }

    fn argument(&self) -> Json {
        if self.f == "write" { self.value() } else { Json::Null }
    }

    fn outcome(&self) -> &'static str {
        if self.is_ok { "ok" } else { "info" }
    }
}

fn table(acts: &[Act]) -> String {
    let mut text = "process,f,key,value,start_ms,end_ms,status\n".to_owned();
    for act @ Act { client, key, f, begin, end, .. } in acts {
        let (value, outcome) = (act.value().to_string().replace("null", ""), act.outcome());
        writeln!(text, "{client},{f},k{key},{value},{begin},{end},{outcome}").unwrap();
    }
    text
}

/// The lines that the page on recording teaches, with a unit, because such small times could have any.
fn recorded(acts: &[Act]) -> String {
    let line = |act: &Act, kind: &str, value: Json, time: u64| {
        let (Act { client, key, f, .. }, time) = (act, time * MILLISECOND);
        let fields =
            format!("\"process\":{client},\"f\":\"{f}\",\"key\":\"k{key}\",\"value\":{value}");
        format!("{{\"type\":\"{kind}\",{fields},\"time_ns\":{time}}}\n")
    };
    let lines = |act| {
        line(act, "invoke", Act::argument(act), act.begin)
            + &line(act, act.outcome(), act.value(), act.end)
    };
    acts.iter().map(lines).collect()
}

/// Wrack's own format, without sessions and without its end.
fn events(acts: &[Act]) -> String {
    let mut text = HEADER.to_owned();
    for (id, act) in acts.iter().enumerate() {
        let (begin, end, key) =
            (act.begin * MILLISECOND, act.end * MILLISECOND, format!("k{}", act.key));
        let invoke = json!({
            "event": "invoke", "ns": begin, "id": id, "process": act.client, "key": key,
            "function": act.f, "argument": act.argument(),
        });
        let result = if act.f == "read" { act.value() } else { Json::Null };
        let complete = json!({"event": act.outcome(), "ns": end, "id": id, "result": result});
        writeln!(text, "{invoke}\n{complete}").unwrap();
    }
    text
}

fn own(acts: &[Act]) -> String {
    format!("{}{}\n", events(acts), json!({"event": "end", "operations": acts.len()}))
}

/// Checks each text, all in one run.
fn verdicts(texts: &[String], words: &[&str]) -> Vec<Verdict> {
    let folder = tempfile::tempdir().unwrap();
    let file = |(number, text): (usize, &String)| write(&folder, &number.to_string(), text);
    let paths: Vec<String> = texts.iter().enumerate().map(file).collect();
    let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
    let ran = run(&[&["check", "--format", "json"], &REGISTER[..], words, &paths].concat());
    assert!(matches!(ran.code, 0..=2), "{}", ran.err);
    let document = ran.json();
    let verdict = |history: &Json| serde_json::from_value(history["verdict"].clone()).unwrap();
    document["histories"].as_array().unwrap().iter().map(verdict).collect()
}

/// Follows a text in a pipe, which stays open unless `ends`.
fn piped(text: &str, ends: bool, words: &[&str]) -> Ran {
    let mut command = wrack();
    command.args(["check", "-", "--follow"]).args(words);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let mut pipe = child.stdin.take();
    // The program may have its verdict before it has read everything.
    let _ = pipe.as_mut().unwrap().write_all(text.as_bytes());
    let _open = pipe.filter(|_| !ends);
    ran(child.wait_with_output().unwrap())
}

fn follow(text: &str, words: &[&str]) -> Ran {
    piped(text, true, &[&REGISTER, words].concat())
}

const FORMATS: [fn(&[Act]) -> String; 3] = [table, recorded, own];

#[test]
#[ignore = "slow"]
fn each_format_gets_the_verdict_of_trying_every_order() {
    let all: Vec<Vec<Act>> = (0..60).map(random).collect();
    // Lines in the order of time would also order the equal times of different clients.
    let goes_back = |acts: &&Vec<Act>| acts.windows(2).any(|pair| pair[1].begin < pair[0].end);
    let all: Vec<&Vec<Act>> = all.iter().filter(goes_back).collect();
    for (error, words) in [(0, &[][..]), (1, &["--clock-error", "1ms"])] {
        let holds: Vec<bool> =
            all.iter().map(|acts| is_linearizable(acts, error, 0, [0; 2])).collect();
        assert!((6..54).contains(&holds.iter().filter(|holds| **holds).count()));
        let newest_first = |acts: &[Act]| table(&acts.iter().rev().copied().collect::<Vec<_>>());
        for write in FORMATS.into_iter().chain([newest_first as fn(&[Act]) -> String]) {
            let texts: Vec<String> = all.iter().map(|acts| write(acts)).collect();
            for (case, verdict) in verdicts(&texts, words).into_iter().enumerate() {
                let expected = if all[case].iter().all(|act| act.f == "write") {
                    Verdict::Unknown
                } else if holds[case] {
                    Verdict::Valid
                } else {
                    Verdict::Invalid
                };
                assert_eq!(verdict, expected, "{words:?}\n{}", texts[case]);
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_client_can_give_up_and_go_on_at_the_same_time() {
    let (gives_up, reads, later) = ("0,write,1,5,\n", "0,read,1,5,5\n", "0,read,1,5,9\n");
    // Another client goes on at that time, too.
    let (before, other) = ("0,write,2,1,2\n", "1,read,2,5,5\n1,read,1,5,5\n");
    let orders: [&[&str]; 4] = [
        &[before, other, gives_up, reads],
        &[before, other, gives_up, reads, later],
        &[later, reads, gives_up, "1,read,1,5,5\n1,read,2,5,5\n", before],
        &[reads, before, later, gives_up, other],
    ];
    let texts = orders.map(|rows| format!("process,f,value,start_ms,end_ms\n{}", rows.concat()));
    assert_eq!(verdicts(&texts, &[]), [Verdict::Valid; 4]);
}

#[test]
#[ignore = "slow"]
fn following_gives_the_verdict_of_the_whole_check() {
    let sessions = ["--guarantee", "RYW", "--guarantee", "MW"];
    for (seeds, words) in [(0..3, &[][..]), (3..6, &sessions[..2]), (6..9, &sessions)] {
        let texts = seeds.flat_map(|seed| FORMATS.map(|write| write(&random(seed))));
        let texts: Vec<String> = texts.collect();
        for (text, verdict) in texts.iter().zip(verdicts(&texts, words)) {
            let code = [Verdict::Valid, Verdict::Invalid, Verdict::Unknown]
                .iter()
                .position(|one| *one == verdict);
            follow(text, words).exits(code.unwrap() as i32).prints("-: ");
        }
    }
}

#[test]
#[ignore = "slow"]
fn operations_of_one_instant_are_concurrent_in_a_table_without_an_order() {
    let rows = "process,f,value,start_ms,end_ms\n0,write,3,7,8\n0,read,,5,5\n0,write,1,5,5\n0,read,3,9,9\n";
    follow(rows, &[]).exits(0).prints("each gets a new process");
}

#[test]
#[ignore = "slow"]
fn session_guarantees_share_one_order_of_versions() {
    let text = own(&acts(&[(4, "write", 7), (4, "write", 8), (4, "read", 7)]));
    follow(&text, &["--guarantee", "RYW"]).exits(0).prints("valid");
    piped(&text, false, &["--guarantee", "RYW", "--guarantee", "MW"])
        .exits(1)
        .prints("read-your-writes and monotonic-writes together");
}

#[test]
#[ignore = "slow"]
fn a_pipe_that_stays_open_is_followed_to_its_first_anomaly() {
    let stale = acts(&[(0, "write", 1), (0, "write", 2), (1, "read", 1)]);
    for text in [recorded(&stale), events(&stale)] {
        piped(&text, false, &REGISTER)
            .exits(1)
            .prints("INVALID: Stale read: process 1 read k0 = 1")
            .prints("later lines are not judged");
    }
}

#[test]
#[ignore = "slow"]
fn a_line_that_is_still_written_makes_a_valid_history_unknown() {
    let fresh = acts(&[(0, "write", 1), (1, "read", 1), (1, "read", 1)]);
    for text in [recorded(&fresh), events(&fresh)] {
        follow(&text[..text.len() - 9], &[]).exits(2).prints("the last line is incomplete");
    }
}

#[test]
#[ignore = "slow"]
fn a_client_may_continue_after_a_timeout_in_the_own_format() {
    let mut history = acts(&[(0, "write", 1), (0, "write", 2), (0, "read", 2)]);
    history[1].is_ok = false;
    follow(&own(&history), &[]).exits(0).prints("a new process in the same session");
    history[2].value = 0;
    follow(&own(&history), &["--guarantee", "SEQ"]).exits(1).prints("INVALID: Ordering cycle");
}

#[test]
#[ignore = "slow"]
fn a_mistake_does_not_wait_for_the_end_of_a_pipe() {
    let text = events(&acts(&[(0, "write", 1)])) + "{\"event\":\"ok\",\"ns\":9,\"id\":7}\n";
    piped(&text, false, &REGISTER).exits(65).eprints("-:4:");
    piped("", false, &["--model", "nothing"]).exits(64);
}

#[test]
#[ignore = "slow"]
fn a_long_history_gets_the_verdict_of_the_whole_check() {
    // With long keys, the text arrives in many chunks.
    let long = |acts: &[Act]| own(acts).replace("k0", &"k".repeat(1 << 16));
    let pairs = (1..40).flat_map(|value| [(0, "write", value), (1, "read", value)]);
    let mut history = acts(&pairs.collect::<Vec<_>>());
    follow(&long(&history), &[]).exits(0);
    history[75].value = 1;
    follow(&long(&history), &[]).exits(1).prints("INVALID: Stale read");
    // The last lines go back in time, to a read that overlapped the first write.
    history[75].value = 38;
    (history[77].value, history[77].begin, history[77].end) = (1, 2, 3);
    follow(&long(&history), &[]).exits(0);
}
