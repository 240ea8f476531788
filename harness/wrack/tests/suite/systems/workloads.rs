//! Each workload against a correct and a broken system, with the guarantees that Wrack chooses for it.

use wrack_plain_text::text::name_of;

use super::described::{CHANGE, Case, together};
use super::needs::{Need, lacks};
use super::time::{PREFERRED, retry_in_real_time};
use super::{program, run};

#[test]
#[ignore = "slow"]
fn each_workload_tells_a_correct_service_from_one_that_forgets_changes() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let read = |function: &str, path: &str, value: &str| {
        format!("{function} = {{ request = 'GET /{path}', value = '{value}', absent = 404 }}")
    };
    let both = |change: &str, read: String| format!("{change} = {CHANGE}\n{read}");
    let txn = r#"txn = { request = "POST /txn/", body = '{"value": {value}}', value = "value" }"#;
    let cases = [
        ("register", both("write", read("read", "last/{key}", "value")), "LIN"),
        ("append-set", both("add", read("read", "all/{key}", "items.*.value")), "LOST"),
        ("counter", both("increment", read("read", "sum/{key}", "value")), "LIN"),
        ("log", both("append", read("poll", "page/{key}?{offset}", "value")), "LOG"),
        ("queue", both("publish", read("receive", "next/{key}", "value")), "QUEUE"),
        ("unique-ids", read("generate", "id/{key}", "value"), "UNIQ"),
        ("transactions-registers", txn.to_owned(), "SER"),
    ];
    together(&cases, |(workload, client, code)| {
        let more = if *workload == "queue" {
            "redelivery = '200ms'\n[[guarantee]]\ncode = 'QUEUE'\ndelivery = 'exactly-once'\norder = 'key'"
        } else {
            ""
        };
        let case = |mode| Case { mode, workload, client, more, ..Case::default() };
        case("correct").run().expect(0, &["valid: 1 seed"]);
        case("broken").run().expect(1, &[&format!("  INVALID  {}", name_of(code))]);
    });
}

#[test]
#[ignore = "slow"]
fn the_bound_of_a_stale_replica_is_judged() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let cases = [("STALE", "200ms", 1), ("STALE", "5s", 0), ("DELTA", "200ms", 1), ("RYW", "", 1)];
    together(&cases, |(code, bound, exit)| {
        let bound = if bound.is_empty() { String::new() } else { format!("bound = '{bound}'") };
        let more = &format!("[[guarantee]]\ncode = '{code}'\n{bound}");
        let verdict = if *exit == 0 { "valid" } else { "INVALID" };
        let ran = Case { mode: "stale", more, ..Case::default() }.run();
        ran.expect(*exit, &[&format!("  {verdict:<9}{}", name_of(code))]);
    });
}

/// Runs systems that come with Wrack in their scenarios, as an ordinary user. Each must show its text.
fn check_built_in(cases: &[(&str, &str, &str)]) {
    together(cases, |(scenario, system, expected)| {
        let folder = tempfile::tempdir().unwrap();
        let scenario = format!("systems/{scenario}");
        let options = ["--time", PREFERRED, "--out", "two words", "-v"];
        let words = [&["run", &scenario, "--system", system][..], &options].concat();
        let ran = retry_in_real_time(&words, 0, || run(program(folder.path(), true), &words));
        assert!(ran.code == 0 && ran.out.contains(expected), "{system}: {ran}");
    });
}

#[test]
#[ignore = "slow"]
fn tier_all_the_planted_bugs_of_the_shop_are_found() {
    if !lacks(&[Need::Namespaces]) {
        check_built_in(&[
            ("charges", "shop-charges", "changes were sent again with the same id"),
            ("charges", "shop-double-charge", "Counter too high: "),
            ("orders", "shop-orders", "valid    no-oversell"),
            ("orders", "shop-oversell", "Oversold: "),
            ("transfers", "shop-transfers", "valid    conservation"),
            ("transfers", "shop-overdraft", "Wrong balances: "),
        ]);
    }
}

#[test]
#[ignore = "slow"]
fn tier_all_databases_keep_their_isolation_level_and_no_higher_one() {
    let broken = "\n  serializable                       violated";
    if !lacks(&[Need::Namespaces, Need::PostgreSql, Need::MariaDb]) {
        check_built_in(&[
            ("lists", "postgresql-serializable", "valid    serializable"),
            ("lists", "postgresql-read-committed", broken),
            ("lists", "mariadb-serializable", "valid    serializable"),
            ("lists", "mariadb-read-committed", broken),
        ]);
    }
}

#[test]
#[ignore = "slow"]
fn tier_all_redis_streams_deliver_each_message() {
    if !lacks(&[Need::Namespaces, Need::Redis]) {
        check_built_in(&[("queue", "redis-streams", "valid    queue-delivery")]);
    }
}
