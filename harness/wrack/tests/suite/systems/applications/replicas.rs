//! Lasting damage: replicas that stay apart, and sums that are too low or too high. The system is `replica.py`.

use super::{RUN, Shop};

const SET: &str = "add.request = 'GET /add/{key}/{value}'\nread.request = 'GET /all/{key}'";
const COUNTER: &str =
    "increment.request = 'GET /add/{key}/{value}'\nread.request = 'GET /sum/{key}'";
const PARTITION: &str = "[[fault]]\nkind = 'partition'\ntarget = 'n1'\nmessages = 'peers'\nmode = 'refuse'\nat = '300ms'\nfor = '1s'";

fn replicas(workload: &str, requests: &str, rest: &str) -> Option<Shop> {
    let system = format!(
        "nodes = 2\ncommand = 'python3 -S {{here}}/replica.py {{peers}}'\nsettles_within = '4s'\n\
         promises = ['convergence']\n[system.client]\nurl = 'http://{{address}}:8080'\n{requests}\n{rest}"
    );
    Shop::new(workload, &system)
        .inspect(|shop| shop.write("replica.py", include_str!("replica.py")))
}

#[test]
fn changes_with_an_unknown_outcome_must_reach_all_replicas_or_none() {
    let Some(shop) = replicas("counter", COUNTER, PARTITION) else { return };
    shop.expect(RUN, 1, &["Replicas diverged"]);
    shop.edit("{peers}", "{peers} repairs");
    // The last repair comes about 4.25 s after the partition, and 3.6 s after the load.
    shop.expect(
        "run ./case.toml -v",
        0,
        &["converged after 4.", "the last change arrived after 3."],
    );
}

#[test]
fn a_system_that_promises_linearizability_can_also_diverge() {
    let Some(shop) = replicas("append-set", SET, PARTITION) else { return };
    shop.edit("'convergence'", "'convergence', 'linearizable'");
    shop.expect("run ./case.toml -v", 1, &["Replicas diverged"]);
}

#[test]
fn a_sum_that_is_too_low_and_then_too_high_is_two_findings() {
    let invariant = "[[system.invariant]]\nname = 'balanced'\nrequest = 'GET /drift/all'\nis = 0\nevery = '100ms'";
    let Some(shop) = replicas("append-set", SET, invariant) else { return };
    let findings = ["finding 2", "balanced (too many)"];
    shop.expect("sweep ./case.toml --seeds 0..1", 1, &findings);
}
