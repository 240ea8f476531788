//! What the laws about actions, timers and queues share: a design with its nodes, and the results of one run.

use std::path::Path;

use serde_json::Value;
use wrack_runner::Catalogue;
use wrack_sim::chance::{Purpose, Stream};

use crate::program::{Ran, inside, read_json, run, write_scenario};

/// Each design that reports a queue, with a workload that it serves.
pub const WITH_QUEUES: &[(&str, &str)] = &[
    ("audit", "register"),
    ("cdc", "register"),
    ("event-sourcing", "counter"),
    ("inventory", "orders"),
    ("outbox", "append-set"),
    ("partitioned-log", "append-set"),
    ("payments", "payments"),
    ("reconciler", "register"),
    ("saga", "orders"),
];

/// Lets a short run be valid.
pub const NO_MINIMUMS: &str =
    "[minimum]\nok_operations = 0\nreads = 0\noverlapping_pairs = 0\nopen_in_fault = 0\n";

/// The random choices of one case.
pub struct Choices(Stream);

impl Choices {
    pub fn new(number: u64) -> Self {
        Self(Stream::new(number, Purpose::Swarm, 0, 2))
    }

    pub fn one_of<T: Clone>(&mut self, all: &[T]) -> T {
        crate::generate::one_of(&mut self.0, all)
    }
}

/// The first sections of a scenario without minimums, and the names of its nodes.
pub fn design_and_load(
    design: &str,
    keys: &str,
    workload: &str,
    rate: u64,
) -> (String, Vec<String>) {
    let text = format!(
        "[design]\nname = '{design}'\n{keys}\n[workload]\nname = '{workload}'\nrate = '{rate}/s'\n{NO_MINIMUMS}"
    );
    let file = format!("title = 't'\nstory = 's'\nhypothesis = 'h'\n{text}");
    let scenario = wrack_scenario::read("case.toml", &file, &Catalogue::builtin().names())
        .unwrap_or_else(|mistakes| panic!("{mistakes}"));
    (text, scenario.nodes.iter().map(ToString::to_string).collect())
}

/// What `wrack run` printed and stored.
pub struct Results {
    pub ran: Ran,
    pub result: Value,
    pub picture: Value,
    pub report: String,
}

impl Results {
    /// `None` if Wrack refuses the scenario, for example because the design does not tolerate its faults.
    pub fn of(folder: &Path, name: &str, sections: &str, seed: u64) -> Option<Self> {
        let path = write_scenario(folder, &format!("laws/{name}.toml"), sections);
        let out = inside(folder, "out");
        let ran = run(&["run", &path, "--seed", &seed.to_string(), "--jobs", "1", "--out", &out]);
        if ran.code == 65 {
            println!("case {seed} is refused: {}", ran.err.lines().next().unwrap_or_default());
            return None;
        }
        let stored = folder.join(format!("out/laws/{name}/reference/{seed}"));
        Some(Self {
            ran,
            result: read_json(stored.join("result.json")),
            picture: read_json(stored.join("picture.json")),
            report: std::fs::read_to_string(stored.join("report.html")).unwrap(),
        })
    }

    /// The points of each series with this name, and the name of its node if it has one.
    pub fn series(&self, name: &str) -> impl Iterator<Item = (&Value, Vec<(u64, u64)>)> {
        let all = self.picture["series"].as_array().unwrap().iter();
        all.filter(move |series| series["name"] == name).map(|series| {
            let node = series["node"].as_u64().map_or(&Value::Null, |node| self.node(node));
            (node, serde_json::from_value(series["points"].clone()).unwrap())
        })
    }

    /// The name of the node with this index.
    pub fn node(&self, index: u64) -> &Value {
        &self.result["nodes"][index as usize]
    }

    /// The measured value of the SLO at this position, if it has one.
    pub fn measured(&self, slo: usize) -> Option<u64> {
        self.result["slos"][slo]["measured"]["number"].as_u64()
    }
}
