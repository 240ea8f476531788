//! Every design with every workload and guarantee, without faults: the pair is refused, or judged.

use wrack_history::catalogue::{DesignInfo, ParameterKind, WorkloadInfo};
use wrack_history::{Judgement, Verdict};
use wrack_runner::{Case, Catalogue};

use crate::program::{check_text, run, write};

/// The designs whose reads lag, and the guarantees that they violate even without faults.
const WEAKER: &[(&[&str], &[&str])] = &[
    (
        &[
            "crdt",
            "crdts",
            "last-writer-wins",
            "yrs",
            "cache",
            "flags",
            "inventory",
            "partitioned-log",
            "projection",
            "reconciler",
            "replicas",
            "saga",
            "tiers",
            "write-through",
        ],
        &["CAUS", "KST", "LIN", "MR", "MW", "RYW", "SEQ", "SUM", "WFR"],
    ),
    // Its cached reads may be a minute behind.
    (&["tiers"], &["DELTA", "STALE"]),
    // Its relays may reorder events.
    (&["outbox"], &["ORD"]),
];

/// Settings with which a short run can decide a guarantee.
fn settings(code: &str) -> &'static str {
    match code {
        "AUTHZ" => "bound = \"500ms\"\n",
        "RETRY" => "within = \"500ms\"\noperations = 20\n",
        _ => "",
    }
}

/// A scenario for each kind of `objects` of the design, with those functions of the workload that it serves.
fn scenarios(design: &DesignInfo, workload: &WorkloadInfo) -> Vec<String> {
    let objects = design.parameters.iter().find(|parameter| parameter.name == "objects");
    let parameters = match objects.map(|parameter| parameter.kind) {
        Some(ParameterKind::Choice(kinds)) => {
            kinds.iter().map(|kind| format!("objects = \"{kind}\"")).collect()
        }
        _ => vec![String::new()],
    };
    let mix =
        workload.functions.iter().filter(|one| **one != "cas" || design.functions.contains(one));
    let mix = mix.map(|function| format!("{function} = 1")).collect::<Vec<_>>().join(", ");
    // `tiers` breaks the default staleness bound of 5 s, which a shorter load leaves undecided.
    let quiet = if design.name == "tiers" { "10s" } else { "3s" };
    let text = |parameters| {
        format!(
            "title = \"t\"\nstory = \"s\"\nhypothesis = \"h\"\n[design]\nname = \"{}\"\n{parameters}\n\
             [workload]\nname = \"{}\"\nrate = \"40/s\"\nkeys = 2\nmix = {{ {mix} }}\n\
             [phases]\nfaults = \"1s\"\nquiet = \"{quiet}\"\n",
            design.name, workload.name
        )
    };
    parameters.into_iter().map(text).collect()
}

fn named(code: &str) -> String {
    format!("[[guarantee]]\ncode = \"{code}\"\n{}", settings(code))
}

/// The phrases of an anomaly that claims that a value came from nowhere.
const MISREAD: [&str; 3] = ["no client", "took effect", "Unwritten value"];

#[test]
#[ignore = "slow"]
fn a_value_from_nowhere_is_reported_with_the_phrases_of_a_misread() {
    let history = "process,f,call_ms,return_ms,value\n0,write,1,2,1\n1,read,3,4,9\n";
    let outputs = ["LIN", "DELTA:bound=1ms"].map(|guarantee| {
        check_text("a.csv", history, &["--model", "register", "--guarantee", guarantee]).out
    });
    for phrase in MISREAD {
        assert!(outputs.iter().any(|output| output.contains(phrase)), "{phrase}: {outputs:?}");
    }
}

/// What is wrong with the judgement of a reference design.
fn flaw(design: &DesignInfo, judgement: &Judgement) -> Option<String> {
    let code = judgement.code.as_str();
    let may_break = !design.guarantees.contains(&code)
        && WEAKER
            .iter()
            .any(|(designs, codes)| designs.contains(&design.name) && codes.contains(&code));
    let reads = judgement.examined.iter().filter(|(what, _)| what.ends_with("reads"));
    let is_of_reads = wrack_checkers::profile(code).is_relaxed;
    match (judgement.verdict, judgement.anomalies.first()) {
        (Verdict::Unknown, _) => judgement.reason.clone(),
        (_, Some(anomaly)) => {
            let is_misread = MISREAD.iter().any(|words| anomaly.to_string().contains(words));
            (!may_break || is_misread && !anomaly.to_string().contains("no client removed"))
                .then(|| anomaly.to_string())
        }
        _ if judgement.examined.values().all(|count| *count == 0) => {
            Some("nothing was examined".into())
        }
        _ => (is_of_reads && reads.map(|(_, count)| count).sum::<u64>() == 0)
            .then(|| "no read was examined".into()),
    }
}

#[test]
#[ignore = "slow"]
fn every_guarantee_is_refused_or_judged_and_misreads_no_reference() {
    let catalogue = Catalogue::builtin();
    let names = catalogue.names();
    let seeds = if std::env::var_os("WRACK_ALL_CASES").is_some() { 0..10 } else { 0..1 };
    let (mut flaws, mut judged, mut refused) = (Vec::new(), 0, 0);
    let pairs = names
        .designs
        .iter()
        .flat_map(|design| names.workloads.iter().map(move |one| (design, one)));
    for (design, workload) in pairs {
        for text in scenarios(design, workload) {
            let read = |guarantees: &str| {
                wrack_scenario::read("t.toml", &format!("{text}{guarantees}"), &names)
            };
            if read("").is_err() {
                continue;
            }
            let all: String =
                names.guarantees.iter().map(|guarantee| named(guarantee.code)).collect();
            let (source, mistakes) = (format!("{text}{all}"), read(&all).unwrap_err());
            assert!(
                mistakes.list().iter().all(|one| one.help[0].contains("you can add")),
                "{mistakes}"
            );
            let is_refused = |code: &str| {
                mistakes.list().iter().any(|one| source[one.span.clone()].trim_matches('"') == code)
            };
            let codes = names
                .guarantees
                .iter()
                .map(|guarantee| guarantee.code)
                .filter(|code| !is_refused(code));
            let scenario = read(&codes.clone().map(named).collect::<String>()).unwrap();
            let case = Case {
                scenario: &scenario,
                design: catalogue.of(&scenario),
                variant: &scenario.variants[0],
            };
            for run in seeds.clone().map(|seed| case.run(seed)) {
                for code in codes.clone() {
                    let judgement = run.judgements.iter().find(|one| one.code == code).unwrap();
                    let place =
                        format!("{} {} {code}, seed {}", design.name, workload.name, run.seed);
                    flaws.extend(flaw(design, judgement).map(|flaw| format!("{place}: {flaw}")));
                }
            }
            (judged, refused) = (judged + codes.count(), refused + mistakes.len());
        }
    }
    assert!(flaws.is_empty(), "{}", flaws.join("\n"));
    assert!(judged > 1_000 && refused > 1_000, "{judged} judged, {refused} refused");
}

#[test]
#[ignore = "slow"]
fn a_guarantee_or_workload_that_cannot_be_judged_is_a_located_error() {
    let folder = tempfile::tempdir().unwrap();

    let cases = [
        ("register", "KST", "t.toml:11:8", "you can add `delta-atomicity`"),
        ("register", "LIN", "t.toml:11:8", "return all concurrent values"),
        ("register", "CAUS", "t.toml:11:8", "`bounded-staleness`"),
        ("counter", "STALE", "t.toml:7:1", "set `objects = \"register\"`"),
    ];
    for (objects, code, place, words) in cases {
        let text = format!(
            "title = \"t\"\nstory = \"s\"\nhypothesis = \"h\"\n[design]\nname = \"crdt\"\nobjects = \"{objects}\"\n\
             [workload]\nname = \"register\"\nmix = {{ read = 1, write = 1 }}\n{}",
            named(code)
        );
        let path = write(&folder, "t.toml", text);
        run(&["run", &path, "--keep", "none"]).exits(65).eprints(place).eprints(words);
    }
}
