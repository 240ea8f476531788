//! Nothing irrelevant matters: over many seeds, a change that means nothing leaves the verdicts and metrics as they were.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;

use super::generated_architecture::Generated;
use super::operated::{Choices, design_and_load};
use super::{Coverage, check_law, check_partial_law};
use crate::program::{inside, run, write};

const SEEDS: usize = 12;
const HEADING: &str = "title = 't'\nstory = 's'\nhypothesis = 'h'\n";
/// When the fault of each case begins.
const AT: &str = "at = '3s'";

const FAULTS: &[&str] = &["'crash'", "'partition'\nmessages = 'peers'", "'partition'", "'pause'"];

/// A design, its parameters and further sections, its workload, and the targets of faults besides its nodes.
const DESIGNS: &[(&str, &str, &str, &[&str])] = &[
    ("single-writer", "lease = '2s'", "register", &["{ role = 'owner' }"]),
    ("raft", LOCAL_READS, "register", &["{ random = 'follower' }"]),
    ("crdt", "gossip = '1s'", "cart", &[]),
    ("outbox", "poll = '1s'", "append-set", &[]),
    ("failover", "", "register", &["{ role = 'leader' }"]),
    ("raft", SLOW_HEARTBEATS, "register", &["{ role = 'leader' }"]),
    ("projection", "reconcile = '1s'", "register", &[]),
    ("partitioned-log", "poll = '1s'", "append-set", &[]),
    ("cache", "", "register", &[]),
    ("quorum", "", "register", &[]),
    ("payments", "", "payments", &[]),
];
const LOCAL_READS: &str = "nodes = 3\nfollower_reads = 'local'\n\
    [[guarantee]]\ncode = 'bounded-staleness'\nbound = '1s'";
const SLOW_HEARTBEATS: &str =
    "nodes = 3\nfirst_leader = 'n1'\nheartbeat = '500ms'\nelection_timeout = '1s..1100ms'";

/// New names, which sort in another order than the old ones.
const NAMES: &[(&str, &str)] = &[
    ("api", "zone"),
    ("backend", "worker"),
    ("db", "archive"),
    ("events", "topic"),
    ("get", "view"),
    ("indexer", "builder"),
    ("lb", "front"),
    ("payments", "bank"),
    ("put", "change"),
    ("redis", "memo"),
    ("search", "catalog"),
];

#[test]
fn the_time_of_a_fault_and_a_tiny_capacity_do_not_matter_to_a_design() {
    check_cases(DESIGNS.len() as u64, |number| {
        let choices = &mut Choices::new(number);
        let (design, keys, workload, roles) = DESIGNS[number as usize % DESIGNS.len()];
        let (text, nodes) = design_and_load(design, keys, workload, 20);
        let node = format!("'{}'", choices.one_of(&nodes));
        let kind = FAULTS[number as usize % FAULTS.len()];
        let text = text + &fault(kind, roles.first().unwrap_or(&node.as_str()));
        let capacity = format!("{text}[[capacity]]\nservice_time = '1us'\n");
        let changes = vec![("shift", shifted(&text, choices)), ("capacity", capacity)];
        Case { text, changes }
    });
}

#[test]
fn the_time_of_a_fault_and_names_do_not_matter_to_an_architecture() {
    check_cases(8, |number| {
        let choices = &mut Choices::new(number);
        let (text, nodes) = Generated { rate: 15, ..Generated::new(number) }.text_and_nodes();
        let node = format!("'{}'", choices.one_of(&nodes));
        let text = text + &fault(choices.one_of(FAULTS), &node);
        let changes = vec![("shift", shifted(&text, choices)), ("names", renamed(&text))];
        Case { text, changes }
    });
}

/// Both spellings are the same TOML, so even the runs are the same. That includes the keys of an alternative.
#[test]
fn braces_mean_the_same_as_dotted_keys() {
    check_law(0..12, |number, folder| {
        let choices = &mut Choices::new(number);
        let (text, alternative) = if number.is_multiple_of(3) {
            let (design, keys, workload, _) = choices.one_of(DESIGNS);
            let alternative = choices.one_of(&["workload.keys = 2", "phases.quiet = '2s'"]);
            (design_and_load(design, keys, workload, 20).0, alternative)
        } else {
            let alternatives = [
                "store.db.time = '9ms'",
                "service.api.replicas = 4",
                "service.api.endpoint.get.time = '9ms'",
            ];
            (Generated::new(number).text_and_nodes().0, choices.one_of(&alternatives))
        };
        let phases = "[phases]\nfaults = '2s'\nquiet = '1s'";
        let table: toml::Table =
            format!("{HEADING}{text}{phases}\n[alternatives.other]\n{alternative}")
                .parse()
                .unwrap();
        let braces =
            String::from_iter(table.iter().map(|(key, value)| format!("{key} = {value}\n")));
        let [dotted, braces] =
            [("dotted", dotted("", &table)), ("braces", braces)].map(|(name, text)| {
                let path = write(folder, &format!("{name}.toml"), text);
                let words = ["--set", "alternative=other", "--keep", "none", "--format", "json"];
                let ran =
                    run(&[&["run", &path, "--out", &inside(folder, name)], &words[..]].concat());
                if ran.code > 2 {
                    return Err(ran.to_string());
                }
                Ok((ran.code, ran.json()["runs"][0]["trace_hash"].as_str().unwrap().to_owned()))
            });
        if dotted? != braces? {
            return Err(format!("the runs differ with the alternative `{alternative}`"));
        }
        Ok(())
    });
}

/// A scenario, and named changes of it that must not matter.
struct Case {
    text: String,
    changes: Vec<(&'static str, String)>,
}

fn check_cases(count: u64, generate: impl Fn(u64) -> Case) {
    check_partial_law(0..count, |number, folder| {
        let Case { text, changes } = generate(number);
        let before = Samples::from_sweep(folder, "before", &text)?;
        if before.mean_of("verdict unknown") > 0.5 {
            return Ok(Coverage::Skipped);
        }
        let mut differences = Vec::new();
        for (change, text) in changes {
            let after = Samples::from_sweep(folder, change, &text)?;
            differences.extend(before.differences(&after).map(|what| format!("{change}: {what}")));
        }
        if differences.is_empty() { Ok(Coverage::Tested) } else { Err(differences.join("; ")) }
    });
}

fn fault(kind: &str, target: &str) -> String {
    format!(
        "[phases]\nfaults = '8s'\nquiet = '4s'\n\
         [[fault]]\nkind = {kind}\ntarget = {target}\n{AT}\nfor = '3s'\nmin_effect = 0\n"
    )
}

fn shifted(text: &str, choices: &mut Choices) -> String {
    text.replace(AT, &format!("at = '{}ms'", 3_000 + choices.one_of(&[170, 330, 450, 770])))
}

/// Replaces the whole words that name a part or an endpoint.
fn renamed(text: &str) -> String {
    let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '_';
    let rename = |piece: &str| {
        let word = piece.trim_end_matches(is_separator);
        let new = NAMES.iter().find(|(old, _)| *old == word).map_or(word, |(_, new)| new);
        format!("{new}{}", &piece[word.len()..])
    };
    text.split_inclusive(is_separator).map(rename).collect()
}

/// One line for each value of a table, with its whole path.
fn dotted(prefix: &str, table: &toml::Table) -> String {
    let lines = table.iter().map(|(key, value)| match value {
        toml::Value::Table(inner) if !inner.is_empty() => dotted(&format!("{prefix}{key}."), inner),
        _ => format!("{prefix}{key} = {value}\n"),
    });
    lines.collect()
}

/// The values of one verdict or metric over the seeds. A verdict is 1 in the seeds that have it, and 0 in the others.
#[derive(Default)]
struct Sample {
    values: Vec<f64>,
    /// A difference of means that nobody would care about.
    negligible: f64,
}

impl Sample {
    fn mean(&self) -> f64 {
        self.values.iter().sum::<f64>() / self.values.len() as f64
    }

    fn variance_of_mean(&self) -> f64 {
        let mean = self.mean();
        let count = self.values.len() as f64;
        self.values.iter().map(|value| (value - mean).powi(2)).sum::<f64>() / (count - 1.0) / count
    }

    /// Five standard errors leave room for the thousands of comparisons that this law makes.
    fn differs_from(&self, other: &Self) -> bool {
        let error = (self.variance_of_mean() + other.variance_of_mean()).sqrt();
        (self.mean() - other.mean()).abs() > 5.0 * error + self.negligible
    }
}

/// The verdicts and metrics of a sweep, by their names after [`renamed`].
#[derive(Default)]
struct Samples(BTreeMap<String, Sample>);

impl Samples {
    fn from_sweep(folder: &Path, name: &str, sections: &str) -> Result<Self, String> {
        let path = write(folder, &format!("{name}.toml"), format!("{HEADING}{sections}"));
        let (out, seeds) = (inside(folder, name), format!("0..{SEEDS}"));
        let ran = run(&["sweep", &path, "--seeds", &seeds, "--jobs", "1", "--out", &out]);
        if ran.code > 2 {
            return Err(ran.to_string());
        }
        let mut samples = Self::default();
        for line in std::fs::read_to_string(inside(&out, "runs.jsonl")).unwrap().lines() {
            samples.add_run(&serde_json::from_str(line).unwrap());
        }
        Ok(samples)
    }

    fn add_run(&mut self, run: &Value) {
        let guarantees = run["guarantees"].as_object().into_iter().flatten();
        let guarantees = guarantees.map(|(code, verdict)| (code.as_str(), verdict));
        for (name, verdict) in guarantees.chain([("verdict", &run["verdict"])]) {
            for word in ["invalid", "unknown"] {
                self.add(&format!("{name} {word}"), f64::from(verdict == word), 0.25);
            }
        }
        for metric in run["figures"].as_array().into_iter().flatten() {
            let Some(value) = metric["amount"]["number"].as_f64() else { continue };
            let negligible = match metric["unit"].as_str().unwrap() {
                "ns" => 1e6 + value / 20.0,
                "per_million" => 5e3,
                _ => 1.0 + value / 20.0,
            };
            self.add(metric["name"].as_str().unwrap(), value, negligible);
        }
    }

    fn add(&mut self, name: &str, value: f64, negligible: f64) {
        let sample = self.0.entry(renamed(name)).or_default();
        sample.values.push(value);
        sample.negligible = sample.negligible.max(negligible);
    }

    fn mean_of(&self, name: &str) -> f64 {
        self.0[name].mean()
    }

    /// What differs after a change, or has disappeared. Metrics that only a few seeds have are not compared.
    fn differences(&self, after: &Self) -> impl Iterator<Item = String> {
        let common = self.0.iter().filter(|(_, before)| before.values.len() >= SEEDS * 3 / 4);
        common.filter_map(|(name, before)| {
            let Some(after) = after.0.get(name) else { return Some(format!("{name} is gone")) };
            let differs = after.values.len() >= SEEDS / 2 && before.differs_from(after);
            differs.then(|| format!("{name} was {:.2}, and is {:.2}", before.mean(), after.mean()))
        })
    }
}
