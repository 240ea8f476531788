//! No result is built in: beyond what a reference design tolerates, it is refused, and breaks where the real one would.

use std::collections::BTreeSet;

use wrack::Tolerance;
use wrack_runner::Catalogue;

use crate::program::{Ran, inside, run, write_scenario};

/// A design and a workload, each with its settings, and faults as inline tables.
#[derive(Clone, Copy, Debug)]
struct Case<'a>(&'a str, &'a str, &'a str);

impl Case<'_> {
    fn run(self, phases: &str, seeds: &str) -> Ran {
        let Self(design, workload, faults) = self;
        let (design, parameters) = design.split_once(' ').unwrap_or((design, ""));
        let (workload, load) = workload.split_once(' ').unwrap_or((workload, ""));
        // A copy must be cut off for longer than the bound of its guarantee.
        let seconds = if faults.contains("'drift'") { 12 } else { 3 };
        let text = format!(
            "fault = [{faults}]\n\
             [design]\nname = '{design}'\n{parameters}\n[workload]\nname = '{workload}'\n{load}\n\
             [minimum]\nopen_in_fault = 0\noverlapping_pairs = 0\n\
             [phases]\nfaults = '{seconds}s'\nquiet = '4s'\n{phases}"
        );
        let folder = tempfile::tempdir().unwrap();
        let (path, out) = (write_scenario(&folder, "limit.toml", &text), inside(&folder, ""));
        run(&["run", &path, "--seeds", seeds, "--keep", "none", "--format", "json", "--out", &out])
    }

    fn holds(self) {
        self.run("", "0..2").exits(0);
    }

    fn is_refused(self, words: &str) {
        self.run("", "0..1").exits(65).eprints(words);
    }

    /// Asserts that one of the first seeds shows this anomaly.
    fn breaks(self, phases: &str, code: &str) {
        let shows = |seed: u32| {
            let ran = self.run(phases, &format!("{seed}..{}", seed + 1));
            let json = ran.json();
            json["runs"][0]["anomalies"].as_array().unwrap().iter().any(|one| one["code"] == code)
        };
        assert!((0..12).any(shows), "{self:?} never shows {code}");
    }

    fn breaks_beyond_its_model(self, code: &str) {
        self.is_refused("failure model");
        self.breaks("beyond_model = true", code);
    }
}

fn loses_disk(target: &str) -> String {
    format!("{{ kind = 'disk-loss', target = {target}, at = '2s', for = '100ms' }}")
}

fn lies(target: &str, at: &str) -> String {
    format!("{{ kind = 'byzantine', target = {target}, at = '{at}', for = '1400ms' }},")
}

#[test]
#[ignore = "slow"]
fn each_design_breaks_beyond_its_model() {
    let discards = "{ kind = 'pause', target = 'consumer', at = '1s', for = '2s' }, \
                    { kind = 'bus-outage', retained = 0, at = '2s', for = '1s' }";
    let breach = "{ kind = 'clock-uncertainty', target = 'gateway-1', breach = true, at = '1s' }";
    for (design, workload, faults, code) in [
        ("audit", "register", loses_disk("'store'"), "AUD"),
        ("backup pods = 1", "counter", loses_disk("['pod-1', 'archive']"), "LOST"),
        ("cdc", "register", discards.into(), "MISS"),
        ("event-sourcing", "counter", loses_disk("'store'"), "LIN"),
        ("event-sourcing", "counter", loses_disk("['view', 'mail']"), "DUP"),
        ("fleet", "register", loses_disk("'device-1'"), "MONO"),
        ("operator", "cart", loses_disk("'api'"), "ORPH"),
        ("reconciler", "register", loses_disk("'index'"), "MR"),
        ("regions", "counter", loses_disk("'region-1'"), "LOST"),
        ("schema-migration", "register", loses_disk("'database'"), "LIN"),
        ("serverless", "counter", loses_disk("'store'"), "LUPD"),
        ("sessions", "register", loses_disk("'store'"), "LIN"),
        ("truetime", "transactions-lists", breach.into(), "SSER"),
    ] {
        Case(design, workload, &faults).breaks_beyond_its_model(code);
    }
}

#[test]
#[ignore = "slow"]
fn a_copy_that_measures_its_age_needs_a_clock_that_is_not_too_slow() {
    for (design, workload, (node, messages), code) in [
        ("access", "access", ("api-1", "feed"), "AUTHZ"),
        (
            "flags",
            "register clients = 30\nkeys = 1\nmix = { read = 30, write = 1 }",
            ("app-1", "peers"),
            "STALE",
        ),
        ("tiers", "tiers", ("replica", "feed"), "TIER"),
    ] {
        let cut_off = |ppm: i32| {
            format!(
                "{{ kind = 'drift', target = '{node}', ppm = {ppm}, at = '1s' }}, \
                 {{ kind = 'loss', target = '{node}', messages = '{messages}', share = '100%', at = '2s' }}"
            )
        };
        Case(design, workload, &cut_off(-400_000)).holds();
        Case(design, workload, &cut_off(-950_000)).breaks_beyond_its_model(code);
    }
}

#[test]
#[ignore = "slow"]
fn pbft_tolerates_f_liars_and_no_more() {
    let pbft = |design, liars: &str| (design, lies(liars, "100ms"));
    for (design, faults) in
        [pbft("pbft", "'replica-1'"), pbft("pbft replicas = 7", "['replica-1', 'replica-4']")]
    {
        Case(design, "register", &faults).holds();
    }
    for (design, faults) in [
        pbft("pbft", "['replica-1', 'replica-3']"),
        pbft("pbft", "{ some = 'all' }"),
        pbft("pbft replicas = 7", "['replica-1', 'replica-2', 'replica-5']"),
    ] {
        Case(design, "register", &faults).breaks_beyond_its_model("AGREE");
    }
}

#[test]
#[ignore = "slow"]
fn liars_add_up_over_the_whole_run() {
    let (first, primary) = (lies("'replica-1'", "100ms"), "{ role = 'primary' }");
    let mute = lies("'replica-2'", "1s").replace("at =", "behaviour = 'mute', at =");
    let repeated = lies(primary, "100ms").replace("at =", "every = '1450ms', times = 2, at =");
    for (design, faults, words) in [
        ("pbft replicas = 6", lies("{ count = 2 }", "1s"), "on 2 of 6 nodes"),
        ("pbft", first.clone() + &mute, "on up to 2 of 4 nodes at 1.000 s"),
        ("pbft", first.clone() + &lies("'replica-2'", "1600ms"), "2 of 4 nodes in one run"),
        ("pbft", first.clone() + &lies(primary, "1600ms"), "2 of 4 nodes in one run"),
        ("pbft", repeated, "2 of 4 nodes in one run"),
    ] {
        Case(design, "register", &faults).is_refused(words);
    }
    Case("pbft", "register", &(first + &lies("'replica-1'", "1600ms"))).holds();
    assert!(run(&["explain", "pbft"]).out.contains("less than 1/3 of replica-*"));
}

#[test]
#[ignore = "slow"]
fn an_audit_trail_deletes_what_its_hold_does_not_cover() {
    let cut = "{ kind = 'retention-cut', at = '2s' }";
    Case("audit", "register", cut).holds();
    Case("audit hold = '1s'", "register", cut).breaks("", "AUD");
}

#[test]
#[ignore = "slow"]
fn two_errors_on_one_clock_exceed_the_stated_uncertainty() {
    let wrong = |target| format!("{{ kind = 'clock-uncertainty', target = {target}, at = '1s' }},");
    let both = |target| wrong("'gateway-1'") + &wrong(target);
    Case("truetime", "transactions-lists", &both("'gateway-2'")).holds();
    Case("truetime", "transactions-lists", &both("['gateway-1']")).breaks_beyond_its_model("SSER");
}

#[test]
#[ignore = "slow"]
fn each_tolerated_fault_has_the_control_that_it_needs() {
    let names = Catalogue::builtin().names();
    for design in &names.designs {
        let faults = design.tolerates.iter().filter(|one| one.limit().is_none());
        let controls: BTreeSet<_> = design.controls.iter().map(|control| control.name).collect();
        for fault in faults.map(Tolerance::name) {
            if let wrack_history::catalogue::Needs::Control(name) =
                names.fault(fault).unwrap().needs
            {
                assert!(controls.contains(name), "{} cannot get {fault}", design.name);
            }
        }
    }
}
