//! Faults of HTTP and of names, the graceful stop, and providers.

use super::{RESULT, RUN, Shop};

const ORDERS: &str = r#"
[system.client]
to = 'web'
url = 'http://{address}:8080'
timeout = '5s'
order = { request = 'POST /orders', body = '{}' }
[system.kinds.web]
nodes = 1
command = 'SHOP serve'
"#;
const PROVIDER: &str = "environment = { PAY = 'api.pay.example/charges', KEYS = 'no' }
[system.kinds.pay]
provides = 'http://api.pay.example'
[[system.invariant]]
name = 'no order is charged twice'
url = 'http://api.pay.example'
request = 'GET /wrack/calls?repeated=order'
";
const MEMBER: &str = "environment = { PAY = 'pay:8080/orders', TIMEOUT = '30' }
after = 'pay'
[system.kinds.pay]
nodes = 1
command = 'SHOP serve'
ready = 'http://pay:8080/'
[[system.invariant]]
name = 'no order is charged twice'
url = 'http://pay:8080'
request = 'GET /ordered-twice'
";
const TWICE: [&str; 1] = ["\"no order is charged twice\" was false on pay"];
const TIMES: [&str; 2] = ["run ./case.toml -v --time virtual", "run ./case.toml -v --time real"];

fn shop(callee: &str, fault: &str) -> Option<Shop> {
    Shop::new("own", &format!("{ORDERS}{callee}[[fault]]\nat = '300ms'\nfor = '1s'\n{fault}\n"))
}

#[test]
fn a_lost_answer_of_a_provider_charges_twice_unless_the_call_has_a_key() {
    let fault = "kind = 'http-failure'\ntarget = 'pay'\nrequest = 'POST /charges'\naction = 'lose'\nshare = '100%'";
    let Some(shop) = shop(PROVIDER, fault) else { return };
    let (cause, fault) =
        ("cause: pay received the same request", "executed without an answer by pay");
    shop.expect(RUN, 1, &[TWICE[0], cause, "deterministic: a rerun matched", fault]);
    shop.expect(&format!("keep {RESULT} --out kept --max-runs 0"), 0, &[]);
    shop.expect("run kept/001-case.toml", 1, &TWICE);
    shop.edit("KEYS = 'no'", "KEYS = 'yes'");
    for run in TIMES {
        shop.expect(run, 0, &["valid"]);
        assert!(shop.log("pay").contains("and is not executed"), "{}", shop.log("pay"));
    }
    shop.edit("POST /charges", "POST /refunds").expect(RUN, 2, &["too little effect"]);
    shop.edit("PAY = ", "UNUSED = ").expect(RUN, 2, &["no member has called pay"]);
    shop.edit("POST /refunds", "post refunds").expect(RUN, 65, &["`request` needs a method"]);
}

#[test]
fn tier_ci_requests_between_members_get_errors_late_answers_and_duplicates() {
    let fault = "kind = 'http-failure'\ntarget = 'pay'\nshare = '100%'\nstatus = 502";
    let Some(shop) = shop(MEMBER, fault) else { return };
    for run in TIMES {
        shop.expect(run, 0, &["answered with 502 by pay"]);
        assert!(shop.log("web").contains("charge: 502"), "{}", shop.log("web"));
    }
    shop.edit("status = 502", "action = 'duplicate'");
    TIMES.iter().for_each(|run| _ = shop.expect(run, 1, &TWICE));
    shop.edit("TIMEOUT = '30'", "TIMEOUT = '0.3'");
    shop.edit("'duplicate'", "'delay'\ndelay = '400ms'").expect(RUN, 1, &TWICE);
    shop.edit("400ms", "50ms").expect(TIMES[0], 0, &["answered 50 ms late"]);
    let quota = "kind = 'external-api'\ntarget = 'pay'\ntimeout = '0%'\nquota = 2";
    shop.edit("action = 'delay'\ndelay = '50ms'", "status = 502").edit(fault, quota).expect(
        RUN,
        0,
        &[],
    );
    assert!(shop.log("web").contains("charge: 429"), "{}", shop.log("web"));
}

#[test]
fn a_name_does_not_resolve_until_the_heal() {
    let Some(shop) = shop(PROVIDER, "kind = 'dns-failure'\ntarget = 'pay'") else { return };
    for run in TIMES {
        shop.expect(run, 0, &["queries failed"]);
        let log = shop.log("web");
        assert!(log.contains("Temporary failure") && log.ends_with("charge: 200\n"), "{log}");
    }
}

#[test]
fn a_member_gets_sigterm_and_is_killed_only_if_it_stays() {
    let fault = "kind = 'graceful-stop'\ntarget = 'web'\ngrace = '30s'";
    let Some(shop) = shop("environment.STOPS = 'soon'\n", fault) else { return };
    shop.edit("quiet = '500ms'", "quiet = '1500ms'");
    for run in TIMES {
        shop.expect(run, 0, &["web exited with code 0, "]);
    }
    shop.edit("'30s'", "'1100ms'");
    shop.edit("'soon'", "'never'").expect(RUN, 0, &["web was killed: it still ran 1.1s after"]);
    assert_eq!(shop.log("web").matches("  web\n").count(), 2, "{}", shop.log("web"));
}

#[test]
fn a_swarm_aims_faults_of_http_at_the_provider() {
    let swarm = "[swarm]\nfaults = ['http-failure']\nabsent = '0%'\n";
    let Some(shop) = Shop::new("own", &format!("{ORDERS}{PROVIDER}{swarm}")) else { return };
    shop.expect("sweep ./case.toml --seeds 0..4 --jobs 1", 1, &["assertions in"]);
}

#[test]
fn a_duplicate_shows_both_requests_and_their_idempotency_keys() {
    let fault = "kind = 'http-failure'\ntarget = 'pay'\naction = 'lose'\nshare = '100%'";
    let Some(shop) = shop(PROVIDER, fault) else { return };
    shop.write("retries.py", include_str!("retries.py"));
    shop.edit("command = '", "command = 'python3 -S {here}/retries.py new-key ");
    shop.edit("repeated=order", "repeated=to");
    let cause = "cause: pay received the same request 2 times, with different idempotency keys";
    shop.expect(
        RUN,
        1,
        &[cause, "with the idempotency key first-", "with the idempotency key second-"],
    );
    shop.edit("new-key", "new-body");
    let cause = "cause: pay received 2 requests for the same change: ";
    shop.expect(RUN, 1, &[cause, "attempt=first", "attempt=second", "found no idempotency key"]);
}
