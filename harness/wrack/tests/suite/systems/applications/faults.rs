//! Faults of HTTP and of names, the graceful stop, and providers.

use super::{RUN, Shop};

wrack_cases::tests!("faults.cases");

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
#[ignore = "slow"]
fn requests_between_members_get_errors_late_answers_and_duplicates() {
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
#[ignore = "slow"]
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
