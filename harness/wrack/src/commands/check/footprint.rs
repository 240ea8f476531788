//! Notices files that are the clients of one run. Checked one by one, each could be valid although the run is not.

use std::collections::BTreeSet;

use wrack_history::check::{CLIENTS, Check};
use wrack_history::{SmolStr, Value};

use crate::exit::Failure;

/// Who accessed what in a history, and when.
pub(super) struct Footprint {
    path: String,
    clients: BTreeSet<Value>,
    keys: BTreeSet<SmolStr>,
    /// The recorded times of its first and last event, in seconds.
    first: f64,
    last: f64,
    /// Whether these times count from long before the run, as a machine's clock does.
    has_origin: bool,
}

impl Footprint {
    /// `None` if the history has no times, without which files cannot be merged.
    pub fn of(check: &Check) -> Option<Self> {
        if !check.has_times() {
            return None;
        }
        let assumed = |name: &str| Some(&check.assumed.iter().find(|it| it.name == name)?.value);
        let operations = &check.run.history.operations;
        let clients = match assumed(CLIENTS).and_then(Value::as_list) {
            Some(names) => names.iter().filter_map(|it| Some(it.as_pair()?.1.clone())).collect(),
            None => operations.iter().map(|one| Value::Integer(one.session.into())).collect(),
        };
        let origin = match assumed("origin") {
            Some(Value::Text(seconds)) => seconds.parse::<f64>().ok(),
            _ => None,
        };
        let seconds = |ns: u64| origin.unwrap_or(0.0) + ns as f64 / 1e9;
        Some(Self {
            path: check.path.clone(),
            clients,
            keys: operations.iter().map(|one| one.key.clone()).collect(),
            first: seconds(operations.first()?.invoke.ns),
            last: seconds(check.run.phases.end_ns),
            has_origin: origin.is_some(),
        })
    }

    /// Separate runs of one test reuse their client numbers, and have several clients each.
    fn belongs_with(&self, other: &Self) -> bool {
        let overlaps = self.first <= other.last && other.first <= self.last;
        let are_single = self.clients.len() == 1 && other.clients.len() == 1;
        let fits = if self.clients.is_disjoint(&other.clients) {
            are_single || overlaps
        } else {
            are_single && overlaps && self.has_origin && other.has_origin
        };
        fits && !self.keys.is_disjoint(&other.keys)
    }
}

/// Errors: two of the histories look like parts of one.
pub(super) fn verify_separate(all: &[Footprint]) -> Result<(), Failure> {
    for (index, one) in all.iter().enumerate() {
        if let Some(other) = all[index + 1..].iter().find(|other| one.belongs_with(other)) {
            return Err(Failure::usage(format!(
                "{} and {} look like clients of one run that share a key, so checking them one by one proves \
                 nothing: add --parts to merge them, or --separate if they are from different runs",
                one.path, other.path
            )));
        }
    }
    Ok(())
}
