//! No value that an architecture's file leaves to Wrack decides its result.

use crate::architecture_parts::{measured, run};
use crate::program::{run_in, write};

wrack_cases::tests!("architecture_defaults.cases");

/// Payments take one of the workers that products need, too.
fn shop(policy: &str, fault: &str) -> String {
    format!(
        "workload = {{ rate = '40/s', mix = {{ product = 3, order = 1 }} }}
        client.timeout = '1s'
        phases = {{ faults = '16s', quiet = '8s' }}
        external.payments.time = '20ms'
        fault = [{{ {fault}, at = '1s', for = '15s' }}]
        slo = [
            {{ metric = 'availability', endpoint = 'product', during = '11s..15s', at_least = '99%' }},
            {{ metric = 'availability', after = '20s', at_least = '100%' }},
        ]
        [service.api]
        workers = 70
        max_wait = '1s'
        endpoint = {{ product = {{}}, order.calls = ['payments'] }}
        {policy}"
    )
}

/// By Little's law, ten orders a second hold 30 workers with a timeout of 3 s. Without one, they hold all 70 after about 7 s.
#[test]
#[ignore = "slow"]
fn a_call_without_a_timeout_waits_until_the_fault_is_over() {
    for fault in [
        "kind = 'pause', target = 'payments'",
        "kind = 'crash', target = 'payments'",
        "kind = 'slow-worker', target = 'payments', stopped = true",
        "kind = 'external-api', target = 'payments', timeout = '100%'",
        "kind = 'loss', call = 'api -> payments', messages = 'responses', share = '100%'",
    ] {
        run(&shop("timeout = '3s'", fault)).exits(0);
        for policy in ["", "timeout = '3s'\nto.payments.timeout = 'none'"] {
            let ran = run(&shop(policy, fault));
            assert!(measured(&ran, 0) < 700_000.0 && measured(&ran, 1) == 1_000_000.0, "{ran}");
        }
    }
}

/// About every second seed loses a response, and each lost response is a duplicate, whatever the back-off is.
#[test]
#[ignore = "slow"]
fn a_rare_violation_is_not_blamed_on_a_guess() {
    let verdicts = |backoff: &str| {
        let folder = tempfile::tempdir().unwrap();
        let text = format!(
            "workload.rate = '30/s'
            phases = {{ faults = '3s', quiet = '2s' }}
            service.api = {{ calls = ['payments'], timeout = '200ms', attempts = 4, promises.no-duplicate-effects = true, {backoff} }}
            external.payments = {{ errors = '30%', effects = true }}
            fault = [{{ kind = 'loss', call = 'api -> payments', messages = 'responses', share = '1%', at = '0s', for = '3s', min_effect = 0 }}]"
        );
        write(&folder, "a.toml", text);
        let ran = run_in(
            &folder,
            &["run", "a.toml", "--seeds", "0..16", "--keep", "none", "--format", "json"],
        );
        let json = ran.json();
        Vec::from_iter(
            json["runs"].as_array().unwrap().iter().map(|run| run["verdict"] == "invalid"),
        )
    };
    let with_guess = verdicts("");
    assert!(with_guess.contains(&true) && with_guess.contains(&false), "{with_guess:?}");
    assert_eq!(with_guess, verdicts("backoff = '50ms'"));
}
