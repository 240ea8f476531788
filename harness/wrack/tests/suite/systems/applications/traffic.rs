//! A test suite is judged by its traffic. The system is `traffic.py`.

use super::super::needs::{Need, lacks};
use super::{RUN, Shop, program, run};

wrack_cases::tests!("traffic.cases");

const SERVER: &str = "[system.kinds.web]\nnodes = 1\ncommand = 'python3 -S {here}/traffic.py serve'\nready = 'tcp://web:8000'\n";
const CRASH: &str =
    "[[fault]]\nkind = 'crash'\ntarget = 'web'\nat = '500ms'\nfor = '200ms'\nmin_effect = 0\n";

/// `variables` are those of the whole system.
fn shop(test: &str, variables: &str) -> Option<Shop> {
    let tests = format!("[system.tests]\ncommand = 'python3 -S traffic.py {test}'\n");
    let rest =
        format!("settles_within = '6s'\nenvironment = {{ {variables} }}\n{SERVER}{tests}{CRASH}");
    let shop = Shop::new("own", &rest)?;
    shop.write("traffic.py", include_str!("traffic.py"));
    shop.edit("workload = { name = 'own', clients = 3, keys = 2, rate = '20/s' }\n", "");
    Some(shop)
}

#[test]
#[ignore = "slow"]
fn tests_that_reach_no_member_are_a_setup_error_that_is_shown_at_once() {
    let Some(shop) = shop("nothing", "") else { return };
    shop.expect(RUN, 65, &["passed without reaching any member"]);
    shop.write(
        "traffic.py",
        &include_str!("traffic.py").replace("\"job\":", "\"job\":\n    1 / 0"),
    );
    shop.edit("nothing", "job").expect(RUN, 65, &["ZeroDivisionError"]);
    assert_eq!(shop.log("test-runner").matches("ZeroDivisionError").count(), 1);
}

#[test]
#[ignore = "slow"]
fn a_fault_that_only_moved_the_test_runs_is_no_trigger() {
    let mut found = 0;
    for crash_ms in (7_000..8_500).step_by(300) {
        let Some(shop) = shop("reread", "STORE = 'web'") else { return };
        let first = CRASH.replace("500ms", "1100ms").replace("200ms", "2300ms");
        let second = CRASH.replace("500ms", &format!("{crash_ms}ms")).replace("200ms", "10ms");
        shop.edit("1500ms", "16s").edit(CRASH, &(first + &second));
        let output = run(program(shop.0.path(), true), &Vec::from_iter(RUN.split(' '))).out;
        assert!(!output.contains("(F1) and the crash"), "{output}");
        found += usize::from(output.contains("by the crash of web (F2)"));
    }
    assert!(found > 0);
}

#[test]
#[ignore = "slow"]
fn ready_made_services_keep_their_data_in_a_power_failure() {
    let Some(shop) = shop("", "").filter(|_| !lacks(&[Need::PostgreSql, Need::Redis])) else {
        return;
    };
    let services = "[system.kinds]\ncache.service = 'redis'\ndb.service = 'postgresql'\n";
    shop.write(
        "test.sh",
        "set -e\npsql -h localhost -U postgres -c 'create table if not exists t (k text)' -c \"insert into t values ('$$')\"\n\
         redis-cli -e set $$ milk\nsleep 4\nredis-cli get $$ | grep milk\npsql -h db -U postgres -Atc 'select k from t' | grep -x $$\n",
    );
    shop.edit(SERVER, services).edit("python3 -S traffic.py ", "sh test.sh");
    shop.edit("'crash'\ntarget = 'web'", "'power-failure'\nlucky = '0%'\ntarget = ['cache', 'db']");
    shop.edit("for = '200ms'", "for = '10ms'");
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'must-pass'");
    shop.expect(RUN, 0, &["valid"]);
    shop.edit("'redis'", "'redis'\ncache.nodes = 2").expect(RUN, 65, &["one ready-made server"]);
}

#[test]
#[ignore = "slow"]
fn the_ready_made_redis_starts_after_a_torn_write() {
    let rest = "[system.kinds]\ncache.service = 'redis'\n\
        [system.client]\nurl = 'redis://{address}'\n\
        read.request = 'GET {key}'\nwrite.request = 'SET {key} {value}'\n\
        [[fault]]\nkind = 'slow-disk'\ntarget = 'cache'\nat = '100ms'\nfor = '1300ms'\n\
        [[fault]]\nkind = 'power-failure'\ntarget = 'cache'\nlucky = '100%'\ntorn = '100%'\n\
        at = '300ms'\nfor = '20ms'\nevery = '250ms'\ntimes = 4\nmin_effect = 0\n";
    let Some(shop) = Shop::new("register", rest).filter(|_| !lacks(&[Need::Redis])) else { return };
    shop.edit("rate = '20/s'", "rate = '100/s'");
    let repaired = (0..4).filter(|seed| {
        shop.expect(&format!("{RUN} --seed {seed}"), 0, &["valid"]);
        let log = shop.read(&format!("wrack-out/case/reference/{seed}/members/cache.log"));
        log.contains("Successfully truncated")
    });
    assert!(repaired.count() > 0);
}
