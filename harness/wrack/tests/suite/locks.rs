//! `wrack check` on locks, queues without an order and banks, as their clients record them.

use std::fmt::Write;

use crate::program::{Ran, check_text};

wrack_cases::tests!("locks.cases");

/// Checks rows `process f key start_ms result`, separated by commas. Each operation lasts 2 ms, or
/// until the end that follows its start after a dash. The result `?` is a timeout, `-` none.
fn lock(rows: &str, model: &str) -> Ran {
    let mut text = "process,f,key,start_ms,end_ms,status,result\n".to_owned();
    for row in rows.split(',') {
        let cells: Vec<&str> = row.split_whitespace().collect();
        let [process, function, key, span, result] = cells[..] else { panic!("{row}") };
        let (start, end) = match span.split_once('-') {
            Some((start, end)) => (start, end.to_owned()),
            None => (span, (span.parse::<u64>().unwrap() + 2).to_string()),
        };
        let status = if result == "?" { "info" } else { "ok" };
        let result = if ["?", "-"].contains(&result) { "" } else { result };
        writeln!(text, "{process},{function},{key},{start},{end},{status},{result}").unwrap();
    }
    let words =
        if model.is_empty() { vec!["--explain"] } else { vec!["--explain", "--model", model] };
    check_text("locks.csv", &text, &words)
}

/// Asserts the exit code and a part of the output, whose lines may be wrapped.
#[track_caller]
fn says(ran: &Ran, code: i32, words: &str) {
    let all = format!("{}{}", ran.out, ran.err);
    ran.exits(code);
    assert!(all.split_whitespace().collect::<Vec<_>>().join(" ").contains(words), "{words}: {all}");
}

#[test]
fn a_client_that_timed_out_continues_as_at_most_one_later_client() {
    let heir = "1 acquire a 0 -, 1 acquire b 10 ?, 2 release a 20 -";
    says(&lock(heir, "lock"), 0, "may continue as one client that begins later");
    says(&lock(&format!("{heir}, 1 acquire c 30 -"), "lock"), 1, "INVALID");
    says(&lock(&format!("2 acquire c 5 -, {heir}"), "lock"), 1, "INVALID");
    let two =
        "1 acquire a 0 -, 1 acquire a 5 -, 1 acquire b 10 ?, 2 release a 20 -, 3 release a 30 -";
    says(&lock(two, "lock:reentrant=true"), 1, "INVALID");
    says(&lock(&two.replace("3 release", "2 release"), "lock:reentrant=true"), 0, "valid");
}

#[test]
fn the_time_to_live_counts_from_the_grant_or_the_renewal() {
    let waiter =
        |at: u64| format!("1 lock a 0 -, 2 lock a 10-905 -, 1 unlock a 900 ?, 3 lock a {at} -");
    says(&lock(&waiter(1_800), "lock:ttl=1s"), 1, "INVALID");
    says(&lock(&waiter(1_900), "lock:ttl=1s"), 0, "valid");
    let renewed = |result: &str| format!("1 lock a 0 -, 1 renew a 700 {result}, 2 lock a 1200 -");
    says(&lock(&renewed("true"), "lock:ttl=1s"), 1, "it did not expire before 1.700 s");
    says(&lock(&renewed("false"), "lock:ttl=1s"), 0, "valid");
    says(&lock(&renewed("?"), "lock:ttl=1s"), 0, "valid");
    says(&lock("1 lock a 0 -, 2 lock a 1200 -, 1 renew a 1300 -", "lock:ttl=1s"), 1, "INVALID");
    for ttl in ["lock:ttl=5", "lock:ttl=0.5"] {
        says(&lock("1 lock a 0 -", ttl), 64, "write ttl with a unit");
    }
}

#[test]
fn an_attempt_that_returns_false_has_no_effect() {
    for model in ["", "lock", "lock:ttl=1h", "mutex"] {
        for (yes, no) in [("true", "false"), ("TRUE", "FALSE"), ("1", "0")] {
            let rows = format!("1 tryLock a 0 {yes}, 2 tryLock a 10 {no}, 2 unlock a 20 {no}");
            says(&lock(&rows, model), 0, "returned false (2) had no effect");
            says(&lock(&format!("{rows}, 2 tryLock a 30 {yes}"), model), 1, "INVALID");
        }
    }
    says(&lock("1 acquire a 0 true, 2 tryAcquire a 10 false", "semaphore"), 0, "valid");
}

#[test]
fn fencing_tokens_are_judged_or_refused() {
    let rows = |second: i64| format!("1 lock a 0 8, 1 unlock a 10 -, 2 lock a 20 {second}");
    says(&lock(&rows(9), ""), 0, "the model is lock");
    for second in [8, 2, 0, -1] {
        says(&lock(&rows(second), ""), 1, &format!("received token {second}"));
    }
    lock(&rows(2), "mutex").exits(65).eprints("--field ignore=acquire.result");
}

/// 2,000 operations of 8 clients on a correct server, of which every 37th times out. `answer`
/// returns the function, the argument and the result for a client.
fn with_timeouts(renames: bool, mut answer: impl FnMut(u64, u64) -> [String; 3]) -> String {
    let mut text = "process,f,argument,result,status,start_ms,end_ms\n".to_owned();
    let mut names: Vec<u64> = (0..8).collect();
    for number in 0..2_000_u64 {
        let (client, start) = (number % 8, 10 * number);
        let [function, argument, result] = answer(client, number);
        let (name, end) = (&mut names[client as usize], start + 11 + number * number % 47);
        let (result, status) = if number % 37 == 36 { ("", "info") } else { (&*result, "ok") };
        writeln!(text, "{name},{function},{argument},{result},{status},{start},{end}").unwrap();
        *name += if renames && status == "info" { 8 } else { 0 };
    }
    text
}

#[test]
fn long_histories_of_a_lock_with_timeouts_are_decided() {
    for renames in [false, true] {
        let mut owner = None;
        let text = with_timeouts(renames, |client, number| {
            let (function, result) = match owner {
                Some(holder) if holder != client => ("acquire", "false".to_owned()),
                Some(_) if number % 3 == 0 => ("extend", String::new()),
                Some(_) => ("release", String::new()),
                None => ("acquire", (number + 2).to_string()),
            };
            if result != "false" {
                owner = (function != "release").then_some(client);
            }
            [function.to_owned(), String::new(), result]
        });
        for model in ["lock", "lock:ttl=30s", "lock:ttl=30s,reentrant=true"] {
            says(&check_text("h.csv", &text, &["--model", model]), 0, "valid");
        }
        if !renames {
            let twice = "90,acquire,,,ok,90000,90001\n91,acquire,,,ok,90002,90003\n";
            let ran = check_text("h.csv", &(text + twice), &["--model", "lock:ttl=30s"]);
            says(&ran, 1, "(90.002 s to 90.003 s)");
        }
    }
}

#[test]
fn long_histories_of_an_unordered_queue_with_timeouts_are_decided() {
    let history = |values: u64| {
        let mut inside = Vec::new();
        with_timeouts(true, |_, number| {
            if number * number % 11 < 4 {
                inside.push((number % values).to_string());
                return ["enqueue".to_owned(), (number % values).to_string(), String::new()];
            }
            ["dequeue".to_owned(), String::new(), inside.pop().unwrap_or_default()]
        })
    };
    let judge = |text: String| check_text("h.csv", &text, &["--model", "unordered-queue"]);
    says(&judge(history(u64::MAX)), 0, "valid");
    says(&judge(history(13)), 0, "valid");
    let stays = "9000,enqueue,-1,,ok,90000,90001\n\
                 9000,dequeue,,,ok,90002,90003\n\
                 9000,dequeue,,-1,ok,90004,90005\n";
    says(&judge(history(u64::MAX) + stays), 1, "returned nothing, but enqueue(-1)");
}
