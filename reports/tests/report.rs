//! Properties of all reports: escaping, size, structure, texts.

mod export;
mod gameday;
mod objectives;
mod sample;
mod timeline;

use wrack_history::check::Check;
use wrack_history::check::{Assumption, SESSIONS_ONLY};
use wrack_history::event::LogLine;
use wrack_history::fault_detail::FaultDetail;
use wrack_history::gate::Unit;
use wrack_history::picture::{
    Budget, Burn, Causes, Continued, Decisive, Mark, Meaning, Message, Metric, Series, SpaceTime,
    Step, StepKind, Story, series,
};
use wrack_history::verdict::Counterexample;
use wrack_history::{Anomaly, Fact, FactRecord, Judgement, Moment, Outcome, Picture, Run, Verdict};
use wrack_reports::{
    Links, Sweep, SweepExample, SweepFinding, SweepGroup, check_html, html, html_against, human,
    sweep_html,
};

const HOSTILE: &str = "<script>alert('1')</script>\"'&\u{1b}[31m";

/// A run in which every text contains markup and control characters.
fn hostile() -> Run {
    let mut run = objectives::with_lag(sample::invalid(200), Some(false));
    run.scenario_path = HOSTILE.into();
    run.scenario_source = HOSTILE.into();
    run.scenario_hash = HOSTILE.into();
    for text in [
        &mut run.scenario,
        &mut run.title,
        &mut run.story,
        &mut run.hypothesis,
        &mut run.design,
        &mut run.engine,
        &mut run.trace_hash,
        &mut run.wrack_version,
        &mut run.replay,
    ] {
        text.insert_str(0, HOSTILE);
    }
    run.variant = HOSTILE.into();
    run.doubts = vec![HOSTILE.into()];
    for name in &mut run.nodes {
        *name = HOSTILE.into();
    }
    for fault in &mut run.faults {
        fault.kind = HOSTILE.into();
        fault.detail = FaultDetail::Stored(HOSTILE.into());
        fault.unit = HOSTILE.into();
        fault.nodes = vec![HOSTILE.into()];
    }
    for slo in &mut run.slos {
        slo.name = HOSTILE.into();
        slo.objective = HOSTILE.into();
        slo.observed = HOSTILE.into();
    }
    for operation in &mut run.history.operations {
        operation.key = format!("{HOSTILE}{}", operation.id % 3).into();
        operation.function = HOSTILE.into();
        operation.argument = HOSTILE.into();
        operation.details_mut().error = Some(HOSTILE.into());
    }
    for record in &mut run.facts {
        if let Fact::Role { role, .. } = &mut record.fact {
            *role = HOSTILE.into();
        }
    }
    for judgement in &mut run.judgements {
        attack(judgement);
    }
    run.sometimes = [(HOSTILE.into(), 1)].into();
    run.picture = hostile_picture();
    objectives::draw(&mut run);
    run.left_out = vec![HOSTILE.into()];
    run
}

fn continued(seconds: u64, found: u64) -> Continued {
    Continued { ns: seconds * 1_000_000_000, found, of: 20 }
}

/// A picture in which every text contains markup and control characters.
fn hostile_picture() -> Picture {
    let message = |from, to, lost| Message {
        from,
        to,
        sent_ns: 12_012_000_000,
        ended_ns: Some(12_020_000_000),
        lost,
        text: HOSTILE.into(),
        kind: HOSTILE.into(),
    };
    let step = |kind| Step {
        meaning: Some(Meaning::Response { outdated: false, fault: Some(1) }),
        ..Step::new(12_000_000_000, kind, HOSTILE.into())
    };
    let burn = |severity: &str| Burn {
        windows: HOSTILE.into(),
        severity: severity.into(),
        threshold_tenths: 144,
        points: vec![(0, 3), (1_000_000_000, 200)],
        fired_ns: Some(1_000_000_000),
        detected_after_ns: None,
        recovered_after_ns: Some(5),
    };
    let line = |name: &str, node| Series {
        name: name.into(),
        unit: Unit::Ns,
        node,
        points: vec![(0, -5_000_000), (9_000_000_000, 7_000_000)],
    };
    Picture {
        cluster: None,
        extents: Vec::new(),
        series: vec![
            line(series::CLOCK_OFFSET, Some(0)),
            line(series::REPLICA_LAG, Some(9_999)),
            line(series::EVENT_LAG_AS_SEEN, None),
            line(series::BACKLOG, None),
        ],
        metrics: vec![Metric { name: HOSTILE.into(), observed: HOSTILE.into() }],
        budget: Some(Budget {
            objective_per_million: 999_000,
            declared: false,
            remaining: vec![(0, 1_000_000), (5_000_000_000, -400_000)],
            burns: vec![burn("page"), burn(HOSTILE)],
        }),
        space_time: Some(SpaceTime {
            windows: vec![(12_000_000_000, 12_040_000_000)],
            messages: vec![message(0, 9, false), message(0, 1, true), message(60_000, 1, false)],
            marks: vec![Mark { ns: 12_010_000_000, node: 0, text: HOSTILE.into() }],
            left_out: 3,
        }),
        stories: vec![Story {
            anomaly: 0,
            steps: [StepKind::Fault, StepKind::Node, StepKind::Client, StepKind::Effect]
                .map(step)
                .into(),
            left_out: 2,
        }],
        logs: vec![LogLine::from_output(12_010_000_000, 60_000, HOSTILE)],
        syncs: Vec::new(),
        objectives: Vec::new(),
        why: vec![wrack_history::picture::Cause {
            anomalies: vec![0],
            account: hostile_cause(),
            ..Default::default()
        }],
        causes: Some(Causes {
            code: HOSTILE.into(),
            curve: vec![continued(1, 1), continued(2, 20)],
            decisive: vec![Decisive {
                ns: 1_500_000_000,
                what: HOSTILE.into(),
                before: continued(1, 1),
                after: continued(2, 20),
            }],
        }),
    }
}

fn attack(judgement: &mut Judgement) {
    judgement.code = HOSTILE.into();
    judgement.bound = Some(HOSTILE.into());
    judgement.observed = Some(HOSTILE.into());
    judgement.reason = Some(HOSTILE.into());
    judgement.algorithm = Some(HOSTILE.into());
    judgement.examined = [(HOSTILE.into(), 2)].into();
    for anomaly in &mut judgement.anomalies {
        anomaly.code = HOSTILE.into();
        anomaly.explanation = HOSTILE.into();
        anomaly.key = Some(HOSTILE.into());
    }
}

/// All attributes of all tags with their values.
fn attributes(page: &str) -> Vec<(&str, &str)> {
    let tags = page.split('<').skip(1).filter_map(|rest| rest.split_once('>'));
    let mut attributes = Vec::new();
    for (tag, _) in tags {
        let mut rest = tag;
        while let Some((name, after)) = rest.split_once("=\"") {
            let (value, after) = after.split_once('"').expect("an attribute value is closed");
            attributes.push((name.rsplit(' ').next().unwrap(), value));
            rest = after;
        }
    }
    attributes
}

/// The page without the content of scripts.
fn without_scripts(page: &str) -> String {
    let mut parts = page.split("<script");
    let first = parts.next().unwrap_or("").to_owned();
    parts.fold(first, |page, part| page + part.split_once("</script>").expect("it is closed").1)
}

#[test]
fn every_text_of_a_run_is_escaped() {
    let page = html(&hostile());
    assert!(page.matches("<script").count() <= 3, "a text became a tag");
    assert!(!page.contains("<script>alert"), "a text became a tag");
    assert!(!page.contains("alert('1')"), "a text kept its quotes");
    assert!(page.contains("&#60;script&#62;"), "the texts are in the page at all");
}

#[test]
fn measurements_have_charts_with_values() {
    let run = Run { picture: hostile_picture(), ..sample::invalid(500) };
    let page = without_scripts(&html(&run));
    for id in ["clocks", "replica-lag", "event-lag", "backlog", "budget-left", "burn"] {
        assert!(page.contains(&format!("id=\"{id}-numbers\"")), "{id}");
    }
    for words in ["would have paged", "Clock offset", "3 messages omitted"] {
        assert!(page.contains(words), "{words}");
    }
}

#[test]
fn five_hundred_nodes_and_long_names_have_a_page() {
    let mut run = sample::invalid(300);
    run.nodes = (0..500).map(|node| format!("{node}-{}", "x".repeat(200)).into()).collect();
    run.clients = 8;
    run.facts = (0..500).map(|node| flapping(node, 500)).collect();
    let message = |number: u16| Message {
        from: number % 500,
        to: (number * 7 + 1) % 500,
        sent_ns: 12_000_000_000 + u64::from(number) * 10_000,
        ended_ns: None,
        lost: false,
        text: "x".repeat(200).into(),
        kind: "x".repeat(200).into(),
    };
    run.picture.space_time = Some(SpaceTime {
        windows: vec![(12_000_000_000, 12_040_000_000)],
        messages: (0..1_500).map(message).collect(),
        ..SpaceTime::default()
    });
    let page = html(&run);
    assert!(page.len() < 2_000_000, "{} bytes", page.len());
    assert!(page.contains("more nodes are not drawn"));
    assert!(page.matches("<td>message</td>").count() == 1_500, "every message is on the timeline");
}

#[test]
fn a_run_of_operations_with_unknown_outcome_has_a_page() {
    let mut run = sample::valid(200);
    for operation in &mut run.history.operations {
        operation.outcome = Outcome::Info;
        operation.complete = Moment::NEVER;
    }
    run.counts = run.history.counts();
    let page = html(&run);
    let tile = "Unsuccessful requests";
    assert!(page.contains(tile) && page.contains("200 of 200 requests (200 with unknown outcome)"));
    run.history.operations.clear();
    run.counts = run.history.counts();
    assert!(!html(&run).contains(tile), "no operations have no share");
}

#[test]
fn a_sweep_has_findings_gaps_a_seed_map_and_coverage() {
    let group = SweepGroup {
        scenario: HOSTILE.into(),
        variant: "reference".into(),
        expected: "valid".into(),
        as_expected: Some(false),
        seeds: 1_000,
        found: 998,
        failures: vec![3.into(), 700.into()],
        unknown: vec![5.into()],
        coverage: [(HOSTILE.into(), 0), ("a leader falls".into(), 7)].into(),
        reasons: vec![HOSTILE.into()],
        ineffective: vec!["drift".into()],
        ..SweepGroup::default()
    };
    let finding = |result: &str| SweepFinding {
        scenario: HOSTILE.into(),
        variant: "reference".into(),
        title: HOSTILE.into(),
        seeds: vec![3.into(), 700.into()],
        seeds_run: 1_000,
        command: Some(HOSTILE.into()),
        example: Some(SweepExample {
            cause: Some(hostile_cause()),
            result: result.into(),
            ..SweepExample::default()
        }),
        ..SweepFinding::default()
    };
    let sweep = Sweep {
        seeds: 0..1_000,
        groups: vec![group],
        findings: vec![finding("a/reference/3"), finding("a #b/reference/3")],
        is_beside_results: true,
        ..Sweep::default()
    };
    let page = sweep_html(&sweep);
    assert_eq!(page, sweep_html(&sweep.clone()));
    for words in [
        "FAIL",
        "<title>seed 3</title>",
        "1 of 2 situations never reached",
        "2 of 1,000 seeds (0.2%)",
        "<dt>Faults without effect</dt><dd>drift</dd>",
        "href=\"./a%20%23b/reference/3/report.html\"",
        "<code>wrack replay a/reference/3</code>",
    ] {
        assert!(page.contains(words), "{words}");
    }
    assert!(!without_scripts(&page).contains("<script>alert"));
    assert!(sweep_html(&Sweep::default()).contains("UNKNOWN"));
}

#[test]
fn texts_of_a_run_cannot_control_the_terminal() {
    let run = hostile();
    let links = Links { report: Some("a\rb"), replay: Some(&run.replay) };
    let text = human(&run, &links);
    let steers = |c: char| c.is_control() && c != '\n';
    assert!(!text.contains(steers), "{text:?}");
}

#[test]
fn the_overview_draws_every_one_of_many_overlapping_faults() {
    let mut run = sample::invalid(300);
    run.faults = vec![run.faults[0].clone(); 8];
    let page = html(&run);
    let (_, overview) = page.split_once("The whole run</h2>").unwrap();
    let (lanes, _) = overview.split_once("class=\"area\"").unwrap();
    assert_eq!(lanes.matches("<rect class=\"is-fault\"").count(), 8);
}

#[test]
fn a_page_loads_nothing_else() {
    for run in [sample::crowded(500), sample::invalid(500), hostile()] {
        let page = without_scripts(&html(&run));
        for (name, value) in attributes(&page) {
            assert!(!value.contains("//"), "{name}={value}");
            assert!(!["src", "style", "srcset", "action"].contains(&name), "{name}={value}");
            assert!(name != "href" || value.starts_with('#'), "{name}={value}");
            assert!(!name.starts_with("on"), "{name}={value}");
        }
        assert!(page.contains("content=\"default-src 'none'; style-src 'sha256-"));
        assert!(page.contains("; script-src 'sha256-") && !page.contains("'unsafe-"));
        assert!(!page.contains("url(http") && !page.contains("@import"));
    }
}

#[test]
fn the_same_run_gives_the_same_bytes() {
    let run = sample::invalid(700);
    assert_eq!(html(&run), html(&run.clone()));
    let links = Links::default();
    assert_eq!(human(&run, &links), human(&run.clone(), &links));
}

#[test]
fn the_size_of_a_page_is_bounded() {
    const BYTES_MAX: usize = 2_000_000;
    let mut run = sample::invalid(100_000);
    let long = "words and more words ".repeat(10_000);
    run.story.clone_from(&long);
    run.scenario_source.clone_from(&long);
    run.faults = (0..5_000).map(|index| run.faults[index % 3].clone()).collect();
    let nodes = run.nodes.len() as u64;
    run.nodes = (0..60).map(|index| format!("n{index}").into()).collect();
    run.clients = 8;
    run.facts = (0..50_000).map(|index| flapping(index, nodes)).collect();
    let everything: Vec<u64> = (0..100_000).collect();
    let anomaly = Anomaly {
        code: "LIN".into(),
        explanation: long,
        operations: everything,
        ..Anomaly::default()
    };
    run.judgements[0].anomalies = vec![anomaly; 1_000];
    let page = html(&run);
    assert!(page.len() < BYTES_MAX, "{} bytes", page.len());
    assert!(page.contains("4800 more faults are not shown here"), "omitted faults are counted");
}

fn flapping(index: u64, nodes: u64) -> FactRecord {
    let role = if index.is_multiple_of(2) { "leader" } else { "follower" };
    FactRecord {
        ns: index * 1_200_000,
        node: (index / 2 % nodes) as u16,
        fact: Fact::Role { role: role.into(), epoch: index },
    }
}

#[test]
fn every_fault_and_promise_and_objective_is_in_both_reports() {
    let run = sample::unknown(500);
    let (page, text) = (html(&run), human(&run, &Links::default()));
    let plain = page
        .replace("&#38;", "&")
        .replace("&#39;", "'")
        .replace("&#60;", "<")
        .replace("&#62;", ">");
    for (position, fault) in run.faults.iter().enumerate() {
        assert!(page.contains(&format!("<b>F{}</b> {}", position + 1, fault.kind)));
        for report in [&plain, &text] {
            let detail = wrack_plain_text::fault::detail(fault);
            assert!(report.contains(&detail), "{detail}");
        }
    }
    for report in [&plain, &text] {
        assert!(report.contains("no effect"));
        for judgement in &run.judgements {
            let name = wrack_plain_text::text::name_of(&judgement.code);
            assert!(report.contains(&name));
        }
        for slo in &run.slos {
            assert!(report.contains(&slo.objective) && report.contains(&slo.observed));
        }
    }
}

#[test]
fn panels_are_in_order_and_each_chart_has_a_name_and_values() {
    let page = html(&sample::invalid(500));
    let ids = [
        "verdict",
        "timeline",
        "slos",
        "impact",
        "promises",
        "anomalies",
        "faults",
        "blast-radius",
        "over-time",
        "functions",
        "coverage",
        "about",
        "source",
        "origin",
        "notes",
    ];
    let places = ids.map(|id| page.find(&format!("id=\"{id}\"")).expect(id));
    assert!(places.is_sorted(), "{places:?}");
    for name in ["Blast radius", "Latency", "Throughput", "Node roles"] {
        assert!(page.contains(&format!("role=\"img\" aria-label=\"{name} over time\"")), "{name}");
    }
    for id in ["blast", "latency", "by-function", "nodes-over-time"] {
        assert!(page.contains(&format!("<details class=\"numbers-of\" id=\"{id}-numbers\">")));
    }
    assert_eq!(page.matches("class=\"graph over-time\"").count(), 6);
}

#[test]
fn a_page_states_the_limits_of_its_verdict() {
    let nothing = "No anomaly was found with seed";
    assert!(html(&sample::valid(100)).contains(nothing));
    let passed = "This history passed every check";
    assert!(check_html(&Check { run: sample::valid(100), ..Check::default() }).contains(passed));
    for (run, title) in [
        (sample::invalid(100), "Limits of an invalid verdict"),
        (sample::unknown(100), "Limits of an unknown verdict"),
    ] {
        let page = html(&run);
        assert!(page.contains(title) && !page.contains(nothing), "{title}");
        let page = check_html(&Check { run, ..Check::default() });
        assert!(page.contains(title) && !page.contains(passed), "{title}");
    }
}

#[test]
fn a_baseline_is_compared_by_settings_and_results() {
    let before = sample::valid(500);
    let now = Run { trace_hash: "c0ffee".into(), ..sample::invalid(500) };
    let page = html_against(&now, &before);
    assert_eq!(page, html_against(&now, &before));
    for cells in [
        "<th scope=\"row\">Violations</th><td>0</td><td>at least ",
        "<th scope=\"row\">Variant</th><td>reference</td><td>stale_local_read</td>",
        "<th scope=\"row\">Verdict</th><td>valid</td><td>invalid</td>",
    ] {
        assert!(page.contains(cells), "{cells}");
    }
    assert!(page.contains("the different settings below cause all other differences"));
    let panel = "id=\"baseline\"";
    assert!(page.contains(panel) && !html(&now).contains(panel));
    let same = html_against(&before, &before);
    assert!(same.contains("0 worse, 0 better") && same.contains("event for event"));
    let other = Run { seed: 7, ..sample::valid(500) };
    assert!(html_against(&now, &other).contains("differences may be chance"));
    let empty = html_against(&Run::default(), &hostile());
    assert!(!empty.contains("<script>alert") && !empty.contains("alert('1')"));
}

#[test]
fn operations_are_counted_by_function_and_outcome() {
    let run = sample::valid(500);
    let page = html(&run);
    for function in ["read", "write"] {
        let of = run.history.operations.iter().filter(|one| one.function == function);
        let ended = |outcome| of.clone().filter(|one| one.outcome == outcome).count();
        let [ok, fail, info] = [Outcome::Ok, Outcome::Fail, Outcome::Info].map(ended);
        let all = ok + fail + info;
        let cells = format!(
            "<th scope=\"row\">{function}</th><td>{all}</td><td>{ok}</td><td>{fail}</td><td>{info}</td>"
        );
        assert!(page.contains(&cells), "{cells}");
    }
    let mut run = sample::valid(500);
    for operation in &mut run.history.operations {
        operation.function = format!("f{}", operation.id % 100).into();
    }
    let page = html(&run);
    assert!(page.contains(">25 functions<") && page.contains("<th scope=\"row\">others</th>"));
}

#[test]
fn ids_are_unique_and_tags_are_closed() {
    let compared = html_against(&sample::crowded(500), &hostile());
    let drawn = Run { picture: hostile_picture(), ..sample::invalid(500) };
    let runs = [sample::valid(500), sample::invalid(500), sample::unknown(50), hostile(), drawn];
    for page in runs.iter().map(html).chain([compared]) {
        let page = without_scripts(&page);
        let attributes = attributes(&page);
        let mut ids: Vec<&str> =
            attributes.iter().filter(|(name, _)| *name == "id").map(|(_, id)| *id).collect();
        ids.sort_unstable();
        assert!(ids.windows(2).all(|pair| pair[0] != pair[1]), "{ids:?}");
        // Browsers silently ignore references to undefined markers and patterns.
        for drawn in page.split("url(#").skip(1) {
            let id = drawn.split(')').next().unwrap();
            assert!(ids.binary_search(&id).is_ok(), "url(#{id}) leads nowhere");
        }
        for tag in [
            "svg", "g", "table", "tr", "td", "section", "details", "div", "ul", "figure", "span",
            "p",
        ] {
            let opened = page.matches(&format!("<{tag}>")).count()
                + page.matches(&format!("<{tag} ")).count();
            assert_eq!(opened, page.matches(&format!("</{tag}>")).count(), "{tag}");
        }
    }
}

#[test]
fn an_anomaly_is_drawn_with_its_operations_and_faults() {
    let page = html(&sample::invalid(500));
    for label in
        ["write(4) → ok", "write(5) → ok", "write(6) → info", "write(9) → fail", "read → 4"]
    {
        assert!(page.contains(&format!(">{label}</text>")), "{label}");
        assert!(page.contains(&format!("<code>{label}</code>")), "{label}");
    }
    assert!(page.contains("process 6: write(6) → info, invoked 11.990 s, never completed"));
    assert!(page.contains("<title>F1 partition: n1 from the others</title>"));
    let mut run = sample::invalid(500);
    run.nodes[8] = "final-reader-12".into();
    assert!(html(&run).contains(">final-reader-12</text>"), "a client's name is whole");
}

#[test]
fn a_signal_comes_after_its_cause() {
    let mut run = sample::valid(3_000);
    // The partition begins within a bin of time, and only operations during it fail.
    let cut_ns = 10_130_000_000;
    run.faults.truncate(1);
    run.faults[0].injected_ns = Some(cut_ns);
    for operation in &mut run.history.operations {
        let fails = (cut_ns..cut_ns + 4_000_000_000).contains(&operation.invoke.ns);
        operation.outcome = if fails { Outcome::Fail } else { Outcome::Ok };
        operation.complete.ns = operation.invoke.ns + 5_000_000;
    }
    let page = html(&run);
    let signals = signals(&page);
    let (at, words) = signals[0];
    assert!(words.starts_with("the error rate exceeds 1% until 14.1"), "{signals:?}");
    assert!((10.13..10.2).contains(&at), "{signals:?}");
}

/// The same run, except that every operation succeeds after 5 ms.
fn without_symptoms(mut run: Run) -> Run {
    for operation in &mut run.history.operations {
        operation.outcome = Outcome::Ok;
        operation.complete.ns = operation.invoke.ns + 5_000_000;
        operation.complete.index = operation.invoke.index + 1;
    }
    run
}

#[test]
fn an_outage_is_visible_although_every_operation_ends_ok() {
    let mut run = sample::invalid(3_000);
    // The fault is active from the start, so there is no latency baseline before it.
    run.faults[0].injected_ns = Some(0);
    let paused = 20_000_000_000..29_000_000_000;
    run.history.operations.retain(|operation| !paused.contains(&operation.invoke.ns));
    let before = run.history.operations.iter().filter(|one| one.invoke.ns < paused.start);
    let last_ns = before.map(|one| one.invoke.ns).max().unwrap();
    for operation in &mut run.history.operations {
        let waits = operation.invoke.ns == last_ns;
        operation.outcome = Outcome::Ok;
        operation.complete.ns = operation.invoke.ns + 5_000_000;
        operation.complete.index = operation.invoke.index + 1;
        if waits {
            operation.complete.ns = paused.end;
        }
    }
    let page = html(&run);
    let unnoticed = "would have looked normal";
    assert!(!page.contains(unnoticed));
    assert!(html(&without_symptoms(sample::invalid(3_000))).contains(unnoticed));
    assert!(page.contains("<dt>Downtime</dt><dd><b>9.0"));
    let signals = signals(&page);
    let shows = |words: &str| signals.iter().any(|(_, seen)| seen.contains(words));
    assert!(shows("no client gets a response from 19.9"), "{signals:?}");
    assert!(shows("more than 1% of requests take longer than 50 ms"), "{signals:?}");
    let bins = page.split("id=\"blast-numbers\"").nth(1).unwrap();
    assert!(bins.contains("<th scope=\"row\">25 s</th><td>1</td><td>0</td><td>1</td>"));
}

#[test]
fn a_history_without_times_has_no_charts_over_time() {
    let measured = [
        "id=\"latency-numbers\"",
        "Throughput over time",
        "id=\"by-function-numbers\"",
        "visible at ",
    ];
    let mut check = Check { run: sample::invalid(300), ..Check::default() };
    let page = check_html(&check);
    assert!(measured.iter().all(|words| page.contains(words)));
    for value in ["none", SESSIONS_ONLY] {
        let words = "the file has no times".into();
        check.assumed = vec![Assumption { name: "times", value: value.into(), words }];
        let page = check_html(&check);
        assert_eq!(measured.iter().find(|words| page.contains(**words)), None);
        assert!(page.contains("<th scope=\"row\">read</th>") && page.contains("explorer untimed"));
    }
}

#[test]
fn headlines_agree_with_tables() {
    let mut run = sample::invalid(300);
    let anomaly = run.judgements[0].anomalies[0].clone();
    run.judgements[0].anomalies = vec![anomaly; 10];
    // A stronger guarantee is violated together with a weaker one, without an anomaly of its own.
    run.judgements[3].verdict = Verdict::Invalid;
    run.nodes[12] = "final-reader".into();
    let page = html(&run);
    assert!(page.contains("<dt>Violations</dt><dd><b>at least 10</b>"));
    assert!(page.contains("Violates linearizable, raft-safety"));
    assert!(page.contains("3 of 4 guarantees violated") && page.contains("1 of 4 passed"));
    assert!(page.contains("5 nodes, 7 clients, 1 final reader"));
    let (_, legend) = page.split_once("clients affected <b").unwrap();
    assert!(legend.split_once("</b>").unwrap().0.ends_with(">7 of 7"));
}

#[test]
fn a_story_of_steps_keeps_its_lines() {
    let story = "0.200 s  partition: n3 from the others.\n0.790 s  client-1: read: ok nil.";
    let page = html(&Run { story: story.into(), ..sample::invalid(50) });
    assert!(page.contains(&format!("<p class=\"lines\">{story}</p>")));
    let prose = "Two clients write\nand one reads.  Then n1 is cut off.";
    let page = html(&Run { story: prose.into(), ..sample::invalid(50) });
    assert!(page.contains(&format!("<p>{prose}</p>")));
}

#[test]
fn the_diagram_marks_the_operation_without_a_legal_place() {
    let marked = |run: &Run| {
        html(run).lines().find(|line| line.contains(" violation\">")).unwrap().to_owned()
    };
    let mut run = sample::invalid(50);
    assert!(marked(&run).contains("read(k3)"));
    let anomaly = &mut run.judgements[0].anomalies[0];
    let found =
        Counterexample { blocked: vec![anomaly.operations[0]], ..Counterexample::default() };
    anomaly.counterexample = Some(found);
    assert!(marked(&run).contains("write("));
}

/// Signals of the timeline with their times in seconds.
fn signals(page: &str) -> Vec<(f64, &str)> {
    let rows = timeline::rows(page, "signal").into_iter();
    rows.map(|row| {
        let (ns, rest) = row.split_once('"').unwrap();
        let seen = rest.split_once("<span>").unwrap().1;
        (ns.parse::<f64>().unwrap() / 1e9, seen.split_once('<').unwrap().0)
    })
    .collect()
}

#[test]
fn the_requests_to_a_running_system_are_not_called_its_messages() {
    let has_requests = |engine: &str, peer_messages| {
        let run = Run { engine: engine.into(), messages: 9, peer_messages, ..sample::valid(50) };
        html(&run).contains("Client requests")
    };
    assert!(has_requests("virtual", None) && has_requests("external", None));
    // The messages of designs and of Maelstrom's nodes all pass through Wrack.
    assert!(!has_requests("sim", None) && !has_requests("external", Some(3)));
}

#[test]
fn the_first_line_is_the_verdict() {
    let first = |run: &Run| human(run, &Links::default()).lines().next().unwrap().to_owned();
    assert_eq!(
        first(&sample::valid(3_012)),
        "valid: 1 seed, 3,012 operations (2,844 ok, 117 failed, 51 with unknown outcome); linearizable \
         checked 1,506 reads on 5 keys; 3 of 3 faults had an effect"
    );
    let mut idle = sample::valid(3_012);
    idle.faults[0].effect = 0;
    assert!(first(&idle).contains("2 of 3 faults had an effect on in-flight requests"));
    let invalid = sample::invalid(500);
    let start = "INVALID: not linearizable: process 3 read 4 at 12.031 s, but ";
    assert!(first(&invalid).starts_with(start), "{}", first(&invalid));
    let mut foreign = Run { as_expected: false, foreign: vec!["RAFT".into()], ..invalid };
    assert!(first(&foreign).starts_with(start), "{}", first(&foreign));
    foreign.judgements[1].anomalies[0].at_ns = Some(1);
    let start = "INVALID: Raft is unsafe: n1 and n3 both acted";
    assert!(first(&foreign).starts_with(start), "{}", first(&foreign));
    let text = human(&foreign, &Links::default());
    let follows = "\n  unexpected anomalies of stale_local_read: raft-safety\n  if they follow from linearizable, add to \
                   [variants.stale_local_read]:\n    follows = [{ code = \"raft-safety\", because = \"…\" }]\n";
    assert!(text.contains(follows), "{text}");
    let start = "unknown: fault F3 (clock_step) touched nothing";
    assert!(first(&Run { slos: Vec::new(), ..sample::unknown(500) }).starts_with(start));
}

#[test]
fn a_fault_without_an_effect_says_why() {
    let mut run = sample::valid(500);
    for fault in &mut run.faults {
        fault.effect = 0;
    }
    run.faults[0].injected_ns = None;
    run.faults[1].operations_open = 0;
    run.faults[2].operations_open = 3;
    let text = human(&run, &Links::default());
    for end in [
        ", never injected\n",
        ": had no effect, and overlapped no request\n",
        ": had no effect, but overlapped 3 requests\n",
    ] {
        assert_eq!(text.matches(end).count(), 1, "{end}in {text}");
    }
    *run.nodes.last_mut().unwrap() = wrack_history::run::TEST_RUNNER.into();
    let text = human(&run, &Links::default());
    assert!(text.contains(": had no effect\n") && !text.contains("no request"), "{text}");
}

#[test]
fn a_valid_run_without_the_expected_anomaly_is_explained() {
    let run =
        Run { variant: "stale_local_read".into(), expected: "LIN".into(), ..sample::valid(500) };
    assert!(
        html(&run)
            .contains("stale_local_read to violate linearizable, but this seed did not show it")
    );
    assert!(human(&run, &Links::default()).contains(
        "stale_local_read is expected to violate linearizable, but this seed did not show it"
    ));
}

#[test]
fn the_text_ends_with_the_next_commands() {
    let run = sample::valid(100);
    let links = Links {
        report: Some("wrack-out/a/report.html"),
        replay: Some("wrack run a.toml --seed 42"),
    };
    let end = "\nnext\n  report  wrack-out/a/report.html\n  replay  wrack run a.toml --seed 42\n";
    assert!(human(&run, &links).ends_with(end));
    let (heading, _) = end.split_once("  ").unwrap();
    assert!(!human(&run, &Links::default()).contains(heading));
}

#[test]
fn an_empty_run_has_reports() {
    let run = Run { expected: "valid".into(), as_expected: true, ..Run::default() };
    assert!(html(&run).contains("The scenario declares no guarantee"));
    let text = human(&run, &Links::default());
    assert_eq!(
        text,
        "valid: 1 seed, 0 operations (0 ok, 0 failed, 0 with unknown outcome); no faults\n"
    );
    let invalid = Run { verdict: Verdict::Invalid, ..run };
    assert!(
        html(&invalid).contains("INVALID")
            && human(&invalid, &Links::default()).starts_with("INVALID")
    );
}

fn hostile_cause() -> wrack_history::picture::CauseAccount {
    use wrack_history::picture::{CauseAccount, CauseStep};
    let steps =
        vec![CauseStep { text: HOSTILE.into(), frames: vec![HOSTILE.into()], anchors: vec![] }];
    CauseAccount {
        summary: HOSTILE.into(),
        is_unexplained: false,
        steps,
        remarks: vec![HOSTILE.into()],
        documented_bug: Some(HOSTILE.into()),
        trigger: Some(HOSTILE.into()),
        comparison: Some(HOSTILE.into()),
    }
}
