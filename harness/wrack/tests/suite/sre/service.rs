//! Service over time: liveness, recovery, failover time and lost writes.

use crate::program::{Ran, inside, run, write_scenario};

wrack_cases::tests!("service.cases");

fn on(sections: &str, variant: &str, flags: &[&str]) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    let path = write_scenario(&folder, "case.toml", sections);
    let out = inside(&folder, "out");
    run(&[&["run", &path, "--variant", variant, "--keep", "none", "--out", &out], flags].concat())
}

/// A set never overwrites anything, so its final reads show every loss.
#[test]
#[ignore = "slow"]
fn a_register_loses_as_many_writes_as_a_set() {
    let lost = |workload: &str, function: &str| {
        let sections = format!(
            "
design = {{ name = 'failover', report = '0s' }}
variants.async_failover.expect = 'valid'
workload = {{ name = '{workload}', rate = '40/s', mix = {{ {function} = 1 }} }}
fault = [{{ kind = 'partition', target = {{ role = 'leader' }}, messages = 'peers', at = '1s', for = '3s' }}]
phases = {{ faults = '4s', quiet = '3s' }}
slo = [{{ metric = 'lost-writes', at_most = 0 }}]
"
        );
        let json = on(&sections, "async_failover", &["--format", "json"]).json();
        json["runs"][0]["slos"][0]["measured"]["number"].as_u64().unwrap()
    };
    let of_set = lost("append-set", "add");
    assert!(of_set > 80);
    assert_eq!(lost("register", "write"), of_set);
}
