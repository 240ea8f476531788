//! What Wrack says about the origin of an imported SLO. These scenarios state the sections that an import writes.

use crate::program::{run_in, write_scenario};

const LOSSY: &str = "design = { name = 'raft', nodes = 1 }
workload = { name = 'register', rate = '100/s' }
client = { timeout = '1s', attempts = 1 }
fault = [{ kind = 'loss', share = '20%', at = '1s' }]
phases = { faults = '3s', quiet = '3s' }
minimum = { overlapping_pairs = 0 }
";

#[test]
fn the_gate_shows_the_openslo_names_of_slos_that_differ_only_by_a_number() {
    let folder = tempfile::tempdir().unwrap();
    let slos = ["checkout", "search"].map(|name| {
        format!("[[slo]]\nmetric = 'availability'\nat_least = '99%'\nimported.name = '{name}'\n")
    });
    write_scenario(&folder, "case.toml", &format!("{LOSSY}{}", slos.concat()));
    let words = ["gate", "case.toml", "--seeds", "0..1"];
    run_in(&folder, &words)
        .exits(1)
        .prints("FAIL case: checkout (availability) ")
        .prints("FAIL case: search (availability) ");
    // Policies and baselines refer to the name of the finding.
    let gate = run_in(&folder, &[&words[..], &["--format", "json"]].concat()).json();
    assert_eq!(gate["cases"][0]["findings"][0]["name"], "slo availability (at least 99%) #1");
}

#[test]
fn an_annotation_that_contradicts_its_selector_makes_the_slo_unknown() {
    let folder = tempfile::tempdir().unwrap();
    for (key, selector, is_contradicted) in [
        ("function = 'read'", r#"method="PUT""#, true),
        ("function = 'read'", r#"method!="GET""#, true),
        ("function = 'read'", "store_writes_total", true),
        ("function = 'write'", r#"verb IN ("GET", "HEAD")"#, true),
        ("function = 'read'", r#"method=~"GET|PUT""#, false),
        ("function = 'read'", r#"route="/post/7""#, false),
        ("function = 'write'", r#"method="PUT""#, false),
        ("function = 'write'", r#"method!="DELETE""#, false),
        ("region = 'us'", r#"zone="eu-west-1a""#, true),
        ("region = 'us'", r#"region!="us""#, true),
        ("region = 'us'", r#"region=~"eu|us""#, false),
        ("region = 'us'", r#"region="virginia""#, false),
    ] {
        let sections = format!(
            "design = {{ name = 'raft', nodes = 3 }}\nworkload = {{ name = 'register', rate = '200/s' }}\n\
             phases = {{ faults = '2s', quiet = '2s' }}\nminimum.overlapping_pairs = 0\n\
             regions = {{ eu.nodes = ['n1', 'n2'], us.nodes = ['n3'] }}\n\
             route = [{{ between = 'eu', and = 'us', latency = '5ms' }}]\n\
             [[slo]]\nmetric = 'availability'\nat_least = '1%'\n{key}\n\
             imported = {{ name = 'checkout', annotated_selectors = ['{selector}'] }}\n"
        );
        write_scenario(&folder, "case.toml", &sections);
        let ran = run_in(&folder, &["run", "case.toml", "--keep", "none"]);
        if is_contradicted {
            ran.exits(2).prints("`checkout` counts only");
        } else {
            ran.exits(0);
        }
    }
}
