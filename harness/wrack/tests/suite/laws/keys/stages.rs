//! Reads `stages.toml`, and collects the scenarios in which the law tries keys.

use serde_json::{Map, Value, json};

use crate::program::root;

pub struct Stages {
    settings: Value,
    /// The scenarios of `stages.toml`, a short version of a built-in scenario for each design and workload, and the built-in scenarios.
    pub files: Vec<Value>,
    /// The positions of those that the reader must accept: the first of each stage. Its variables can combine into a file that it refuses.
    pub valid: Vec<usize>,
    /// The positions of those to which the law may add a fault, an action, a guarantee or an SLO.
    pub hosts: Vec<usize>,
}

impl Stages {
    pub fn read() -> Self {
        let path = root().join("harness/wrack/tests/suite/laws/keys/stages.toml");
        let settings: Value = toml::from_str(&std::fs::read_to_string(path).unwrap()).unwrap();
        let mut files = Vec::new();
        let mut hosts = Vec::new();
        let mut valid = Vec::new();
        for stage in settings["stage"].as_array().unwrap() {
            valid.push(files.len());
            for text in expand(stage) {
                hosts.extend((stage["host"] == true).then_some(files.len()));
                let file = toml::from_str(&text).unwrap_or_else(|error| panic!("{error}\n{text}"));
                files.push(overlaid(&settings["every_stage"], &file));
            }
        }
        let built_in = built_in();
        let mut kinds = Vec::new();
        for file in &built_in {
            let kind = (&file["design"]["name"], &file["workload"]["name"]);
            if !kinds.contains(&kind) && kind.0.is_string() && file.get("operation").is_none() {
                kinds.push(kind);
                hosts.push(files.len());
                let short = json!({ "design": file["design"], "workload": file["workload"] });
                files.push(overlaid(&settings["every_stage"], &short));
            }
        }
        files.extend(built_in);
        Self { settings, files, valid, hosts }
    }

    pub fn number(&self, key: &str) -> usize {
        self.settings[key].as_u64().unwrap() as usize
    }

    /// The places that CI checks.
    pub fn sample(&self) -> Vec<&str> {
        self.settings["sample"].as_array().unwrap().iter().filter_map(Value::as_str).collect()
    }

    /// The values to try for a key or a form with this name.
    pub fn values(&self, name: &str) -> Option<&Vec<Value>> {
        self.settings["values"][name].as_array()
    }

    /// Whether a key is exempt in a place.
    pub fn is_exempt(&self, name: &str) -> bool {
        let groups = self.settings["exempt"].as_array().unwrap().iter();
        let mut patterns = groups.flat_map(|group| group["keys"].as_array().unwrap());
        patterns.any(|pattern| matches(pattern.as_str().unwrap(), name))
    }
}

/// A `*` in the pattern stands for any text.
pub fn matches(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    name.strip_prefix(start)
        .is_some_and(|name| (0..=name.len()).any(|at| matches(rest, &name[at..])))
}

/// A file, and then a copy that runs each of its other variants. Many keys matter only in a design with a flaw.
pub fn variants_of(file: &Value) -> impl Iterator<Item = Value> {
    let names = file["variants"].as_object().into_iter().flat_map(Map::keys);
    let flawed = names.filter(|name| *name != "reference");
    std::iter::once(file.clone())
        .chain(flawed.map(|name| overlaid(file, &json!({ "variant": name }))))
}

/// The text of a stage for each combination of its variables.
fn expand(stage: &Value) -> Vec<String> {
    let mut texts = vec![stage["text"].as_str().unwrap().to_owned()];
    for (name, values) in stage["with"].as_object().into_iter().flatten() {
        let fill = |text: &String| {
            let values = values.as_array().unwrap().iter();
            Vec::from_iter(
                values.map(|one| text.replace(&format!("${name}"), one.as_str().unwrap())),
            )
        };
        texts = texts.iter().flat_map(fill).collect();
        // A text without this variable stays one text.
        texts.dedup();
    }
    texts
}

fn overlaid(base: &Value, file: &Value) -> Value {
    let mut sections = base.as_object().unwrap().clone();
    sections.extend(file.as_object().unwrap().clone());
    sections.into()
}

/// The built-in scenarios that need no other file.
fn built_in() -> Vec<Value> {
    let entries = |folder| std::fs::read_dir(folder).into_iter().flatten();
    let families = entries(root().join("scenarios")).map(|entry| entry.unwrap().path());
    let mut paths = Vec::from_iter(families.flat_map(entries).map(|entry| entry.unwrap().path()));
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "toml"));
    paths.sort();
    let read = |path| toml::from_str::<Value>(&std::fs::read_to_string(path).unwrap()).unwrap();
    let mut files = Vec::from_iter(paths.iter().map(read));
    files.retain(|file| {
        let has = |key: &str| file.get(key).is_some();
        has("workload") && !["architecture", "openslo", "system", "regression"].into_iter().any(has)
    });
    for file in files.iter_mut().filter_map(Value::as_object_mut) {
        file.retain(|key, _| key != "alternatives" && key != "compare");
    }
    files
}
