//! The smallest bound of a run, compared with what its scenario alone implies.

use std::ops::RangeInclusive;

use wrack_history::duration::MILLISECOND;
use wrack_history::picture::series;
use wrack_history::{Judgement, Run, Verdict};
use wrack_runner::{Case, Catalogue};

use crate::program::{root, run};

fn scenario(design: &str) -> String {
    std::fs::read_to_string(root().join(format!("scenarios/{design}/stale-in-a-partition.toml")))
        .unwrap()
}

fn run_of(text: &str, variant: &str) -> Run {
    let catalogue = Catalogue::builtin();
    let scenario = wrack_scenario::read("t.toml", text, &catalogue.names())
        .unwrap_or_else(|error| panic!("{error}"));
    let variant = scenario.variants.iter().find(|one| one.variant == variant).unwrap();
    Case { scenario: &scenario, design: catalogue.of(&scenario), variant }.run(1)
}

fn judged<'a>(run: &'a Run, code: &str) -> &'a Judgement {
    run.judgements.iter().find(|judgement| judgement.code == code).unwrap()
}

/// Asserts the smallest bound, and that the slowest change became visible after as long.
#[track_caller]
fn has_bound(run: &Run, ms: RangeInclusive<u64>) {
    let stale = judged(run, "STALE");
    assert!(ms.contains(&(stale.margin.unwrap().observed / MILLISECOND)), "{:?}", stale.observed);
    let visible_ms = stale.distribution("time to visibility").unwrap().max / MILLISECOND;
    assert!(ms.contains(&visible_ms), "visible after {visible_ms} ms");
}

#[test]
fn a_partition_of_ten_seconds_makes_replicas_and_consumers_ten_seconds_stale() {
    let expected = [
        ("crdt", 9_000..=11_000),
        ("outbox", 9_800..=11_000),
        ("raft", 0..=0),
        ("single-writer", 0..=0),
    ];
    for (design, ms) in expected {
        let run = run_of(&scenario(design), "reference");
        assert_eq!(run.verdict, Verdict::Valid, "{design}: {:?}", run.doubts);
        has_bound(&run, ms);
    }
    // The majority first needs an election, and clients that find its leader.
    has_bound(&run_of(&scenario("raft"), "stale_local_read"), 5_000..=10_000);
    for design in ["crdt", "outbox"] {
        has_bound(
            &run_of(&scenario(design).replace("\"10s\"", "\"4s\""), "reference"),
            3_000..=5_000,
        );
    }
}

#[test]
fn each_replicated_type_shows_the_partition() {
    let types = [
        ("register", "write = 1", 9_000..=11_000),
        ("text", "add = 2, remove = 1", 9_000..=11_000),
        ("cart", "increment = 1, add = 1, remove = 1", 9_000..=11_000),
        ("counter", "increment = 1", 9_000..=11_000),
    ];
    for (name, mix, ms) in types {
        let text =
            scenario("crdt").replace("\"set\"", &format!("\"{name}\"")).replace("append-set", name);
        let text = text
            .replace("add = 1", mix)
            .replace("[[fault]]", "[client]\ntimeout = \"100ms\"\nattempts = 1\n[[fault]]");
        let run = run_of(
            &format!("{text}[[guarantee]]\ncode = \"DELTA\"\nbound = \"2s\"\n"),
            "reference",
        );
        has_bound(&run, ms);
        assert_eq!(
            ["STALE", "DELTA"].map(|code| judged(&run, code).verdict),
            [Verdict::Valid, Verdict::Invalid]
        );
    }
}

#[test]
fn an_event_that_is_never_published_has_no_smallest_bound() {
    let text = scenario("outbox").replace("\"consumer\"", "\"broker\"");
    let text = text.replace("[workload]", "[variants.dual_write]\nexpect = \"STALE\"\n[workload]");
    let run = run_of(&text, "dual_write");
    // The first order in the partition comes at about 3 s, and the clients stop at 20 s.
    has_bound(&run, 16_500..=20_000);
    let observed = judged(&run, "STALE").observed.as_deref().unwrap();
    assert!(observed.starts_with("at least ") && observed.contains("never arrives"), "{observed}");
}

#[test]
fn the_terminal_and_the_report_show_the_smallest_bound() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().to_str().unwrap();
    let ran = run(&["run", "outbox/stale-in-a-partition", "--out", out]);
    ran.exits(0).prints("bounded-staleness: bound 12s; observed 10.");
    let report = ran.out.split_whitespace().find(|word| word.ends_with("report.html")).unwrap();
    assert!(std::fs::read_to_string(report).unwrap().contains("</svg>bound 12s"));
    let stored = |name| std::fs::read_to_string(report.replace("report.html", name)).unwrap();
    let result = wrack_store::stored::read_result(&stored("result.json")).unwrap();
    let picture = wrack_store::stored::read_picture(&stored("picture.json")).unwrap();
    let plotted = picture.series.iter().find(|one| one.name == series::STALENESS_OF_CONSUMER);
    let (at_ns, peak) = plotted.unwrap().points.iter().copied().max_by_key(|(_, ns)| *ns).unwrap();
    assert_eq!(peak as u64, judged(&result, "STALE").margin.unwrap().observed);
    assert!(
        (12_900..14_000).contains(&(at_ns / MILLISECOND)),
        "the partition ends at 13 s: {at_ns}"
    );
}
