//! Input that Wrack saw and did not use is named, and a result that could depend on it is unknown.

mod histories;

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};
use wrack_sim::chance::{Purpose, Stream};

use super::check_law;
use crate::generate::one_of;
use crate::program::{Ran, run_in, write, write_scenario};

/// A valid scenario of about 150 requests.
const SMALL: &str = "
design = { name = 'single-writer', owners = 1 }
workload = { name = 'register', rate = '75/s', mix = { read = 1, write = 1 } }
phases = { faults = '1s', quiet = '1s' }
minimum = { overlapping_pairs = 0, reads = 1 }
";

fn stream(number: u64) -> Stream {
    Stream::new(number, Purpose::Swarm, 0, 0)
}

fn wrack(folder: &Path, command: &str) -> Ran {
    run_in(folder, &Vec::from_iter(command.split_whitespace()))
}

fn require(holds: bool, what: &str, ran: &Ran) -> Result<(), String> {
    if holds { Ok(()) } else { Err(format!("{what}: {ran}")) }
}

/// A metric source that selects these labels, in one of four query languages.
fn source(language: u64, labels: &[(&str, &str)]) -> Value {
    let joined = |equals: &str, quote: &str, and: &str| {
        let each =
            labels.iter().map(|(label, value)| format!("{label}{equals}{quote}{value}{quote}"));
        Vec::from_iter(each).join(and)
    };
    let dimensions = labels.iter().map(|(label, value)| json!({ "name": label, "value": value }));
    let spec = match language {
        0 => {
            json!({ "query": format!("sum(rate(calls_total{{{}}}[5m]))", joined("=", "\"", ", ")) })
        }
        1 => json!({ "query": format!("sum:shop.calls{{{}}}.as_count()", joined(":", "", ",")) }),
        2 => {
            json!({ "query": format!("SELECT count(*) FROM calls WHERE {}", joined(" = ", "'", " AND ")) })
        }
        _ => json!({ "metricName": "Calls", "dimensions": Vec::from_iter(dimensions) }),
    };
    json!({ "metricSource": { "spec": spec } })
}

/// An imported SLO has a result exactly if its queries select all requests of the service, or its annotations account
/// for their selectors. It has its name in the result, and the layout of the file does not matter.
///
/// The law does not apply to region labels, which matter only in a scenario with regions.
#[test]
#[ignore = "slow"]
#[cfg_attr(not(feature = "openslo"), ignore = "it needs the feature openslo")]
fn an_slo_on_some_requests_is_never_judged_on_all() {
    let of_service = [("job", "shop"), ("env", "prod"), ("namespace", "web"), ("route", "*")];
    let narrowing =
        [("method", "PUT"), ("http_route", "/pay"), ("tenant", "acme"), ("flavour", "sweet")];
    check_law(0..24, |number, folder| {
        let stream = &mut stream(number);
        let (label, value) = one_of(stream, &narrowing);
        let is_narrow = stream.below(3) > 0;
        let mut labels = vec![one_of(stream, &of_service)];
        labels.extend(is_narrow.then_some((label, value)));
        let total = source(number % 4, &labels);
        labels.push(one_of(stream, &[("code", "200"), ("served", "yes")]));
        let ratio = json!({ "good": source(number % 4, &labels), "total": total });
        let annotations = match stream.below(5) {
            0 => json!({ "wrack-function": "write" }),
            1 => json!({ "wrack-ignore-labels": label }),
            _ => json!({}),
        };
        let is_unknown = is_narrow && annotations == json!({});
        let slo = json!({
            "apiVersion": "openslo/v1",
            "kind": "SLO",
            "metadata": { "name": "shop-is-up", "annotations": annotations },
            "spec": { "indicator": { "spec": { "ratioMetric": ratio } }, "objectives": [{ "target": 0.5 }] },
        });
        write(folder, "slos.yaml", format!("{}{slo}\n", one_of(stream, &["", "- ", "---\n"])));
        let scenario = SMALL.replace("75/s", "150/s");
        write_scenario(folder, "case.toml", &format!("openslo = 'slos.yaml'\n{scenario}"));
        let ran = wrack(folder, "run case.toml --format json --keep none --jobs 1");
        require(ran.code == if is_unknown { 2 } else { 0 }, "wrong exit code", &ran)?;
        let observed = ran.json()["runs"][0]["slos"][0]["observed"].to_string();
        require(observed.contains("shop-is-up"), "the SLO has no name", &ran)?;
        require(observed.contains(value) == is_unknown, "the wrong selectors are blamed", &ran)?;
        require(ran.err.contains(value) == is_narrow, "the selector is not named as unused", &ran)
    });
}

/// However shards are merged, `merge` and `gate` pass exactly if all are there, and otherwise name the missing ones.
///
/// The law does not apply to scenarios that specify their seed, which every shard runs.
#[test]
fn a_sweep_with_a_missing_shard_never_passes() {
    check_law(0..6, |number, folder| {
        let stream = &mut stream(number);
        write_scenario(folder, "case.toml", SMALL);
        let count = stream.between(2, 4);
        let limit = ["--cpu-limit 100ms", "--time-limit 1s --cpu-limit 100ms", "--seeds 0..5"]
            [number as usize % 3];
        let mut missing = BTreeSet::from_iter(1..=count);
        let mut merged = String::new();
        while let Some(shard) = stream.pick(&Vec::from_iter(missing.clone())).copied() {
            missing.remove(&shard);
            wrack(
                folder,
                &format!("sweep case.toml {limit} --shard {shard}/{count} --jobs 1 --out {shard}"),
            );
            let parts = format!("{merged} {shard}");
            merged = format!("with-{shard}");
            let gated = one_of(stream, &[&parts, &merged]);
            for command in [
                format!("merge {parts} --out {merged}"),
                format!("gate {gated} --out gate-{shard}"),
            ] {
                let ran = wrack(folder, &command);
                require(
                    ran.code == if missing.is_empty() { 0 } else { 2 },
                    "wrong exit code",
                    &ran,
                )?;
                let named =
                    (1..=count).filter(|shard| ran.out.contains(&format!(" {shard}/{count}")));
                require(named.eq(missing.iter().copied()), "the wrong shards are named", &ran)?;
            }
        }
        Ok(())
    });
}

/// Each scenario that can be reached from a folder runs once, whatever links lead to it. A hidden one is named.
///
/// The law does not apply to links to a parent of the folder, which are named and not followed.
#[cfg(unix)]
#[test]
fn every_scenario_below_a_folder_runs_once_or_is_named() {
    let folders = ["top", "top/inner", "shared", "shared/deep", "other"];
    check_law(0..10, |number, folder| {
        let stream = &mut stream(number);
        for (index, name) in folders.iter().enumerate() {
            write_scenario(folder, &format!("{name}/case-{index}.toml"), SMALL);
        }
        write_scenario(folder, "top/.draft.toml", SMALL);
        let mut edges = vec![(0, 1), (2, 3)];
        for link in 0..4 {
            let from = stream.below(link + 2) as usize;
            let to = stream.below(5) as usize;
            let place = folder.join(folders[from]).join(format!("link-{link}"));
            std::os::unix::fs::symlink(folder.join(folders[to]), place).unwrap();
            edges.push((from, to));
        }
        let mut reached = BTreeSet::from([0]);
        for _ in folders {
            let next = Vec::from_iter(edges.iter().filter(|(from, _)| reached.contains(from)));
            reached.extend(next.into_iter().map(|(_, to)| *to));
        }
        let ran = wrack(folder, "run top --format json --keep none --jobs 1");
        require(ran.code == 0, "the run fails", &ran)?;
        let result = ran.json();
        let names =
            result["runs"].as_array().unwrap().iter().map(|run| run["scenario"].as_str().unwrap());
        let mut indexes =
            Vec::from_iter(names.map(|name| name.rsplit('-').next().unwrap().parse().unwrap()));
        indexes.sort_unstable();
        require(reached.into_iter().eq::<Vec<usize>>(indexes), "other scenarios ran", &ran)?;
        require(ran.err.contains(".draft.toml"), "the hidden file is not named", &ran)
    });
}

#[cfg(unix)]
#[test]
fn a_broken_link_is_refused_and_a_link_to_a_parent_is_named() {
    let folder = tempfile::tempdir().unwrap();
    write_scenario(&folder, "top/case.toml", SMALL);
    write(&folder, "Cargo.toml", "[package]");
    std::os::unix::fs::symlink("..", folder.path().join("top/up")).unwrap();
    wrack(folder.path(), "run top --keep none").exits(0).eprints("skipped: top/up");
    std::os::unix::fs::symlink("../gone", folder.path().join("top/team")).unwrap();
    wrack(folder.path(), "run top --keep none").exits(65).eprints("top/team is a link");
}

/// A run that sends less than half of its load says so, and does not pass if it sends less than a tenth.
///
/// The law does not apply to searches and regressions, whose rate is an upper limit, nor to a closed pace without SLOs.
#[test]
fn a_load_that_was_not_sent_never_passes() {
    check_law(0..12, |number, folder| {
        let stream = &mut stream(number);
        let (rate, clients) = [
            (50_000, ""),
            (one_of(stream, &[100, 2_000]), ", sessions = 1"),
            (one_of(stream, &[100, 2_000]), ", sessions = 4"),
            (50_000, ", pace = 'closed'"),
        ][number as usize % 4];
        let is_closed = clients.contains("closed");
        let slo = if is_closed { "slo = [{ metric = 'lost-writes', at_most = 0 }]" } else { "" };
        let latency = stream.between(10, 30);
        let scenario = SMALL.replace("'75/s'", &format!("'{rate}/s'{clients}"));
        write_scenario(
            folder,
            "case.toml",
            &format!("{scenario}network.client_latency = '{latency}ms'\n{slo}"),
        );
        let ran = wrack(folder, "run case.toml --format json --keep none");
        let final_reads = 5;
        let sent = ran.json()["runs"][0]["operations"]["ok"].as_u64().unwrap() - final_reads;
        let offered = 2 * rate;
        require(ran.code == if sent * 10 < offered { 2 } else { 0 }, "wrong exit code", &ran)?;
        let ran = wrack(folder, "run case.toml --keep none");
        require(
            ran.out.contains("that `rate` asks for") == (sent * 2 < offered),
            "the load is not named",
            &ran,
        )
    });
}

#[test]
fn an_slo_is_unknown_if_a_limit_ends_the_load_before_a_fault() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = SMALL.replace("'75/s'", "'1000/s', operations = 300")
        + "fault = [{ kind = 'pause', target = 'owner-1', at = '700ms', for = '200ms', min_effect = 0 }]
           slo = [{ metric = 'availability', at_least = '50%' }]";
    write_scenario(&folder, "case.toml", &scenario);
    wrack(folder.path(), "run case.toml --keep none")
        .exits(2)
        .prints("`operations = 300` ended the load");
}
