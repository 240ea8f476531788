//! Reads and changes the keys of a scenario as TOML. Experiments and fixes are such changes, so the ordinary reader checks them.

use toml::{Table, Value};

/// The keys by which a step names the part that it uses.
const VERBS: [&str; 6] = ["call", "read", "write", "revert", "invalidate", "publish"];
/// The keys under which a step or an endpoint has further steps.
const NESTING: [&str; 6] = ["calls", "parallel", "sequence", "transaction", "fallback", "undo"];

/// The names that lead to a value. A position in a list is its number as text.
pub type Path = Vec<String>;

/// A new value for one key.
#[derive(Clone, Debug, PartialEq)]
pub struct Setting {
    pub path: Path,
    pub value: Value,
}

impl Setting {
    /// Sets a dotted key of the table at `owner`.
    pub fn at(owner: &[String], key: &str, value: impl Into<Value>) -> Self {
        Self { path: below(owner, key.split('.')), value: value.into() }
    }

    /// Sets a dotted key at the top of the file.
    pub fn new(key: &str, value: impl Into<Value>) -> Self {
        Self::at(&[], key, value)
    }

    /// Creates the tables that lead to the key, and replaces anything else that is in their place.
    pub fn apply(&self, root: &mut Table) {
        let (first, rest) = self.path.split_first().expect("a key has a name");
        let mut place = root.entry(first).or_insert(Table::new().into());
        for name in rest {
            let position = name.parse::<usize>().ok().filter(|_| place.is_array());
            if position.is_none() && !place.is_table() {
                *place = Table::new().into();
            }
            place = match (place, position) {
                (Value::Table(table), _) => table.entry(name).or_insert(Table::new().into()),
                (list, position) => &mut list[position.expect("it is a list")],
            };
        }
        *place = self.value.clone();
    }
}

pub fn below<'a>(path: &[String], names: impl IntoIterator<Item = &'a str>) -> Path {
    path.iter().cloned().chain(names.into_iter().map(String::from)).collect()
}

pub fn get<'t>(root: &'t Table, path: &[String]) -> Option<&'t Value> {
    let (first, rest) = path.split_first()?;
    rest.iter().try_fold(root.get(first)?, |value, name| match value {
        Value::Array(list) => list.get(name.parse::<usize>().ok()?),
        _ => value.get(name),
    })
}

pub fn table<const N: usize>(entries: [(&str, Value); N]) -> Table {
    entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
}

/// The table with an endpoint's keys. A service without `endpoint` sections has them itself.
pub fn of_endpoint(root: &Table, service: &str, endpoint: &str) -> Path {
    let own = below(&[], ["service", service, "endpoint", endpoint]);
    if get(root, &own).is_some() { own } else { own[..2].to_vec() }
}

/// A step that uses another part, as the file writes it.
pub struct WrittenStep<'t> {
    /// The table of its endpoint.
    pub endpoint: Path,
    pub path: Path,
    pub value: &'t Value,
    /// `call`, `read`, `write` and so on.
    pub verb: &'static str,
    /// The part, with any endpoint, table or topic after a dot.
    pub target: &'t str,
}

impl WrittenStep<'_> {
    pub fn service(&self) -> &str {
        &self.path[1]
    }

    pub fn part(&self) -> &str {
        self.target.split('.').next().unwrap_or(self.target)
    }

    pub fn has(&self, key: &str) -> bool {
        self.value.get(key).is_some()
    }

    /// Sets one of its keys. A step that is only a name becomes a table.
    pub fn set(&self, key: &str, value: impl Into<Value>) -> Setting {
        if self.value.is_table() {
            return Setting::at(&self.path, key, value);
        }
        let step = table([(self.verb, self.value.clone()), (key, value.into())]);
        Setting { path: self.path.clone(), value: step.into() }
    }
}

/// The tables that can have an endpoint's keys: each endpoint, and each service.
pub fn endpoints(root: &Table) -> Vec<(Path, &Value)> {
    let mut all = Vec::new();
    for (name, service) in root.get("service").and_then(Value::as_table).into_iter().flatten() {
        let path = below(&[], ["service", name]);
        let own = service.get("endpoint").and_then(Value::as_table).into_iter().flatten();
        all.extend(own.map(|(name, keys)| (below(&path, ["endpoint", name]), keys)));
        all.push((path, service));
    }
    all
}

/// The steps of all services, in the order of the file.
pub fn steps(root: &Table) -> Vec<WrittenStep<'_>> {
    let mut steps = Vec::new();
    for (endpoint, keys) in endpoints(root) {
        collect(&endpoint, endpoint.clone(), keys, &mut steps);
    }
    steps
}

fn collect<'t>(endpoint: &Path, path: Path, value: &'t Value, steps: &mut Vec<WrittenStep<'t>>) {
    let named = |verb| Some((verb, value.get(verb)?.as_str()?));
    let used = value.as_str().map(|target| ("call", target));
    if let Some((verb, target)) = used.or_else(|| VERBS.into_iter().find_map(named)) {
        steps.push(WrittenStep {
            endpoint: endpoint.clone(),
            path: path.clone(),
            value,
            verb,
            target,
        });
    }
    for (position, step) in value.as_array().into_iter().flatten().enumerate() {
        collect(endpoint, below(&path, [position.to_string().as_str()]), step, steps);
    }
    for key in NESTING {
        if let Some(inner) = value.get(key) {
            collect(endpoint, below(&path, [key]), inner, steps);
        }
    }
}
