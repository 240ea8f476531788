//! Samples the invariants of a description.
//!
//! One without a bound must hold in each sample. One with a bound may be false while work is under way, so it is sampled
//! only after the clients have stopped, until it holds.

use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value as Json;
use wrack_history::duration::format;
use wrack_history::{Fact, FactRecord};
use wrack_scenario::system::{Call, Invariant};

use crate::ask::Transcript;
use crate::places::Places;
use crate::protocol::{Class, Connections, Sending, Trouble};
use crate::requests::{found, holds};
use crate::shared::Shared;
use crate::values::Values;

const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// The longest time between two checks whether the clients have stopped.
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// The number of rows that a message shows.
const ROWS_MAX: usize = 5;
/// The exit code of a command that reports a violation.
const VIOLATED: &str = "1";

/// What a look at the data showed.
pub(crate) enum Sample {
    Holds,
    /// What was found instead, and the member that answered.
    Broken(String, usize),
    /// Why there is no result.
    Failed(String),
}

pub(crate) struct Sampler<'a> {
    places: &'a Places,
    invariant: &'a Invariant,
    connections: Connections,
    pub transcript: Transcript,
    /// The member that answered last.
    by: usize,
}

impl<'a> Sampler<'a> {
    pub fn new(places: &'a Places, invariant: &'a Invariant) -> Self {
        let (connections, transcript) = Default::default();
        Self { places, invariant, connections, transcript, by: places.system.client.to[0] }
    }

    /// Samples until the clients have stopped, and once more; or from then on, until the invariant holds.
    ///
    /// Errors: the last sample has no result.
    pub fn watch(mut self, shared: &Shared) -> Result<(), String> {
        let Invariant { name, within_ns, every_ns, .. } = self.invariant;
        let mut stopped_ns = None;
        loop {
            let due_ns = shared.now_ns() + every_ns;
            stopped_ns = stopped_ns.or_else(|| shared.is_quiet().then(|| shared.now_ns()));
            let is_late =
                stopped_ns.is_some_and(|ns| shared.now_ns() - ns >= within_ns.unwrap_or(0));
            match (within_ns.is_none() || stopped_ns.is_some()).then(|| self.sample()) {
                Some(Sample::Holds) if stopped_ns.is_some() => return Ok(()),
                Some(Sample::Broken(found, member)) if within_ns.is_none() || is_late => {
                    let late = within_ns
                        .map(|ns| format!(", {} after the clients had stopped", format(ns)));
                    let message = self.places.mask(&(found + &late.unwrap_or_default())).into();
                    let fact = Fact::AssertionFailed { name: name.clone(), message };
                    shared.record(|recorder, ns| {
                        recorder.fact(FactRecord { ns, node: member as u16, fact })
                    });
                    return Ok(());
                }
                Some(Sample::Failed(why)) if is_late => {
                    return Err(format!(
                        "the invariant \"{name}\" could not be sampled at the end: {why}"
                    ));
                }
                _ => {}
            }
            while shared.now_ns() < due_ns && shared.is_quiet() == stopped_ns.is_some() {
                thread::sleep(LOOK_EVERY.min(Duration::from_nanos(*every_ns)));
            }
        }
    }

    pub fn sample(&mut self) -> Sample {
        match self.violation() {
            Ok(None) => Sample::Holds,
            Ok(Some(found)) => Sample::Broken(found, self.by),
            Err(Trouble::Code(code, why, Class::Unexplained))
                if self.invariant.query.is_program && code == VIOLATED =>
            {
                Sample::Broken(format!("the command ended with {why}"), self.by)
            }
            Err(trouble) => Sample::Failed(trouble.text()),
        }
    }

    /// What contradicts the invariant now, if anything does.
    fn violation(&mut self) -> Result<Option<String>, Trouble> {
        let Invariant { query, equals, .. } = self.invariant;
        let first = self.query(query)?;
        if let Some(second) = equals {
            return Ok(difference(first, self.query(second)?));
        }
        let only = match first.as_array().map(Vec::as_slice) {
            Some([only]) => only,
            _ => &first,
        };
        let is_kept = match (&query.condition, &first) {
            (Some(condition), _) => {
                let values =
                    Values { places: self.places, member: self.by, data: &Default::default() };
                let [whole, only] = [&first, only].map(|json| holds(condition, json, values));
                whole
                    .max(only)
                    .ok_or_else(|| Trouble::Doubt(format!("{} is no number", shown(&first))))?
            }
            _ if matches!(only, Json::Bool(_)) || only == "t" || only == "f" => {
                return Err(Trouble::Doubt(
                    "a truth value needs `is = true` or `is = false`".into(),
                ));
            }
            // A count of zero finds nothing, but a row with the number 0 may be a finding.
            (None, Json::Array(_)) if *only == 0 => query.request.to_lowercase().contains("count("),
            (None, Json::Array(rows)) => rows.is_empty(),
            (None, Json::Object(fields)) => fields.is_empty(),
            (None, found) => found.is_null() || *found == 0,
        };
        Ok((!is_kept).then(|| format!("the query found {}", shown(only))))
    }

    fn query(&mut self, call: &Call) -> Result<Json, Trouble> {
        let member = self.places.system.client.to[0];
        let values = Values { places: self.places, member, data: &Default::default() };
        let (until, transcript) = (Instant::now() + ANSWER_WITHIN, &mut self.transcript);
        let response = self.connections.send(Sending { call, values, until, transcript })?;
        self.by =
            response.host.as_ref().and_then(|host| self.places.member_at(host)).unwrap_or(member);
        match found(call, &response, values, true) {
            None if !call.value.is_empty() => {
                Err(Trouble::Doubt(format!("the response has no `{}`", call.value[0])))
            }
            found => Ok(found.unwrap_or_default()),
        }
    }
}

/// How the results of two queries differ. The order of rows does not count, nor the notation of numbers.
fn difference(first: Json, second: Json) -> Option<String> {
    fn plain(json: Json) -> Json {
        match json {
            Json::Array(items) => items.into_iter().map(plain).collect(),
            json => crate::shapes::whole(&json).map_or(json, Json::from),
        }
    }
    let rows = |json| match plain(json) {
        Json::Array(rows) => rows,
        Json::Null => Vec::new(),
        one => vec![one],
    };
    let mut counts = std::collections::BTreeMap::<String, (Json, i64)>::new();
    for (rows, step) in [(rows(first), 1), (rows(second), -1)] {
        rows.into_iter()
            .for_each(|row| counts.entry(row.to_string()).or_insert((row, 0)).1 += step);
    }
    let only = |(which, sign): (&str, i64)| {
        let rows = counts.values().filter(|(_, count)| count.signum() == sign);
        let rows: Vec<Json> = rows.map(|(row, _)| row.clone()).collect();
        (!rows.is_empty()).then(|| format!("only the {which} query found {}", shown(&rows.into())))
    };
    let told: Vec<String> = [("first", 1), ("second", -1)].into_iter().filter_map(only).collect();
    (!told.is_empty()).then(|| told.join("; "))
}

/// A value, or the first rows of a list.
fn shown(json: &Json) -> String {
    match json.as_array().and_then(|rows| rows.split_at_checked(ROWS_MAX)) {
        Some((first, more)) if !more.is_empty() => {
            format!("{} and {} more", Json::from(first), more.len())
        }
        _ => json.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::difference;

    #[test]
    fn two_results_are_compared_as_bags_of_rows() {
        assert_eq!(difference(json!([[1, 2], [3, 4]]), json!([["3", 4.0], [1, 2]])), None);
        assert_eq!(difference(json!([7]), json!("7")), None);
        assert_eq!(difference(json!([]), json!(null)), None);
        assert_eq!(
            difference(json!([1, 1, 2]), json!([1, 2, 3])).unwrap(),
            "only the first query found [1]; only the second query found [3]"
        );
    }
}
