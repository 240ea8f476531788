//! A team's own operations: functions that belong to no workload, and that no model judges.
//!
//! The argument of such an operation is a list of pairs, each with the name of a placeholder and its value.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::catalogue::WorkloadInfo;
use wrack_history::{SmolStr, Value};

use super::{Access, Carrier, LOGIN, Procedure};

/// The workload without functions, for a scenario that has only the operations of its system.
pub const OWN: WorkloadInfo = WorkloadInfo {
    name: "own",
    doc: "Only the operations that a system file defines. Its invariants and assertions judge them.",
    functions: &[],
    model: "",
    parameters: &[],
};

/// The placeholder for a number that no other operation has.
const UNIQUE: &str = "value";

/// How clients call a function of the description.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnOperation {
    /// How often it is called, compared with an average function of the workload.
    pub weight: u32,
    /// The placeholders whose values are drawn.
    pub draws: BTreeMap<String, Draw>,
}

/// What a value is drawn from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Draw {
    /// The whole numbers from the first to the second.
    Range(i64, i64),
    /// At least one value.
    List(Vec<Value>),
}

impl Access {
    pub fn is_own(&self, function: &str) -> bool {
        self.own.contains_key(function)
    }

    /// Draws the argument of an own operation. `below` draws a number that is less than its argument.
    pub fn draw(
        &self,
        function: &str,
        unique: i64,
        mut below: impl FnMut(u64) -> u64,
    ) -> Option<Value> {
        let drawn = self.own.get(function)?.draws.iter().map(|(name, draw)| {
            let value = match draw {
                Draw::Range(first, last) => {
                    (first + below(last.abs_diff(*first) + 1) as i64).into()
                }
                Draw::List(values) => values[below(values.len() as u64) as usize].clone(),
            };
            (name.as_str(), value)
        });
        let is_program = matches!(self.by, Carrier::Command { .. });
        let has_unique = is_program || self.procedure(function).is_some_and(|one| one.uses(UNIQUE));
        Some(named(has_unique.then(|| (UNIQUE, unique.into())).into_iter().chain(drawn)))
    }

    /// The placeholders of an own operation whose values earlier operations must have kept.
    pub fn needs(&self, function: &str) -> Vec<&str> {
        let (Some(own), Some(procedure)) = (self.own.get(function), self.procedure(function))
        else {
            return Vec::new();
        };
        let is_needed = |name: &&str| {
            let mut steps = procedure.steps.iter();
            let first = steps.find(|step| step.mentions(name) || step.keep.contains_key(*name));
            first.is_some_and(|step| step.mentions(name)) && !own.draws.contains_key(*name)
        };
        let others = self.procedures().filter(|(name, _)| *name != LOGIN);
        let mut needs = Vec::from_iter(others.flat_map(|(_, one)| one.kept()).filter(is_needed));
        needs.sort_unstable();
        needs.dedup();
        needs
    }

    /// The argument of an operation as it was planned: without the values that others have kept.
    pub fn planned(&self, function: &str, argument: &Value) -> Value {
        match self.needs(function) {
            needs if needs.is_empty() => argument.clone(),
            needs => named(names(argument).filter(|(name, _)| !needs.contains(name))),
        }
    }
}

impl Procedure {
    /// The placeholders that its steps keep.
    pub fn kept(&self) -> impl Iterator<Item = &str> {
        self.steps.iter().flat_map(|step| step.keep.keys()).map(String::as_str)
    }

    pub(super) fn uses(&self, name: &str) -> bool {
        self.steps.iter().any(|step| step.mentions(name))
    }
}

/// An argument with these placeholders; nil if there are none.
pub fn named<'a>(values: impl IntoIterator<Item = (&'a str, Value)>) -> Value {
    let pairs = values.into_iter().map(|(name, value)| Value::pair(name.into(), value));
    Some(Vec::from_iter(pairs)).filter(|pairs| !pairs.is_empty()).map_or(Value::Nil, Value::list)
}

/// The placeholders in such an argument.
pub fn names(argument: &Value) -> impl Iterator<Item = (&str, Value)> {
    argument.as_list().unwrap_or_default().iter().filter_map(|pair| match pair.as_pair()? {
        (Value::Text(name), value) => Some((name.as_str(), value.clone())),
        _ => None,
    })
}

pub(super) type OwnOperations = BTreeMap<SmolStr, OwnOperation>;
