//! Samples the invariants of a description.
//!
//! One without a bound must hold in each sample, up to the end of the final reads. One with a bound may be false while work
//! is under way, so it is sampled only after the clients have stopped, until it holds.

mod direction;

use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value as Json;
use wrack_history::duration::format;
use wrack_history::event::{EventKind, Row, Sampled, Settling};
use wrack_history::{Fact, SmolStr};
use wrack_scenario::system::{Call, Condition, Invariant};

use self::direction::Direction;
use crate::clients::ask::Transcript;
use crate::clients::protocol::{Connections, ErrorCategory, RequestError, Sending};
use crate::clients::requests::{found, holds};
use crate::clients::response::HEADER;
use crate::clients::values::Values;
use crate::context::SystemContext;
use crate::http_call::{repeated_field, value_at};
use crate::observe::rows;
use crate::observe::settling::pause_ns;
use crate::shared::{Quiet, Shared};

const ANSWER_WITHIN: Duration = Duration::from_secs(10);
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
    context: &'a SystemContext,
    invariant: &'a Invariant,
    connections: Connections,
    pub transcript: Transcript,
    /// The member that answered last.
    by: usize,
    /// The first row that the last sample has found, and the names of its columns.
    row: Option<Row>,
    columns: Vec<SmolStr>,
    /// How the last sample differed from the expected result, if they can be compared.
    directions: BTreeSet<Direction>,
}

impl<'a> Sampler<'a> {
    pub fn new(context: &'a SystemContext, invariant: &'a Invariant) -> Self {
        let (connections, transcript, row, columns) = Default::default();
        let by = context.system.client.to[0];
        Self {
            context,
            invariant,
            connections,
            transcript,
            by,
            row,
            columns,
            directions: BTreeSet::new(),
        }
    }

    /// Takes all samples of a run, and records what they showed.
    ///
    /// Errors: the last sample has no result.
    pub fn watch(mut self, shared: &Shared) -> Result<(), String> {
        let Invariant { name, within_ns, .. } = self.invariant;
        let mut sampled = Sampled { name: name.clone(), ..Sampled::default() };
        let last = match *within_ns {
            Some(within_ns) => self.until_it_holds(within_ns, shared, &mut sampled),
            None => self.throughout(shared, &mut sampled, |_| true),
        };
        shared.observe(self.by, EventKind::Sampled(sampled));
        match last {
            Sample::Holds => Ok(()),
            Sample::Broken(..) if within_ns.is_some() && shared.unfinished.get().is_some() => {
                Err(format!(
                    "the invariant \"{name}\" does not hold, which an unfinished action may explain"
                ))
            }
            Sample::Broken(found, member) => {
                self.report(&found, member, shared);
                if within_ns.is_none() {
                    self.watch_other_direction(shared);
                }
                Ok(())
            }
            Sample::Failed(why) => {
                Err(format!("the invariant \"{name}\" could not be sampled at the end: {why}"))
            }
        }
    }

    /// Records the violation that the last sample found, once for each direction.
    fn report(&mut self, found: &str, member: usize, shared: &Shared) {
        let Invariant { name, within_ns, .. } = self.invariant;
        let late = within_ns.map(|ns| format!(", {} after the clients had stopped", format(ns)));
        let masked = self.context.mask(found);
        let message = format!("{masked}{}", late.unwrap_or_default());
        let fail = |is_excess| {
            let name = name.clone();
            let message = message.as_str().into();
            shared.note(member, Fact::AssertionFailed { name, message, is_excess });
        };
        if self.directions != [Direction::TooMany].into() {
            fail(false);
        }
        if self.directions.contains(&Direction::TooMany) {
            fail(true);
        }
        if let Some(mut row) = self.row.take() {
            // A trail shows the value that it follows.
            row.values.retain(|value| {
                let is_hidden = found.contains(&**value) && !masked.contains(&**value);
                !is_hidden && self.context.mask(value) == *value
            });
            row.names.append(&mut self.columns);
            shared.observe(member, EventKind::Row(row));
        }
    }

    /// A sum that is too low must not hide that it is too high later, or the reverse.
    fn watch_other_direction(&mut self, shared: &Shared) {
        let Some(known) = self.directions.first().copied() else { return };
        let is_new =
            |sampler: &Self| sampler.directions.iter().any(|direction| *direction != known);
        if let Sample::Broken(found, member) =
            self.throughout(shared, &mut Sampled::default(), is_new)
            && is_new(self)
        {
            self.report(&found, member, shared);
        }
    }

    /// Returns the first sample that breaks it in a new way, or else the one after the final reads.
    fn throughout(
        &mut self,
        shared: &Shared,
        sampled: &mut Sampled,
        is_new: impl Fn(&Self) -> bool,
    ) -> Sample {
        loop {
            let (is_last, due_ns) = (shared.is_read(), self.next_ns(shared));
            let sample = self.count(sampled);
            if is_last || matches!(sample, Sample::Broken(..)) && is_new(self) {
                return sample;
            }
            let sampled_ns = shared.now_ns();
            shared.activity.sleep_until(|activity| match shared.is_read() {
                true => 0,
                false => due_ns.max(sampled_ns + activity.idle_pause_ns(sampled_ns)),
            });
        }
    }

    /// Returns the first sample that holds after the clients have stopped, or else the one at the bound.
    fn until_it_holds(&mut self, within_ns: u64, shared: &Shared, sampled: &mut Sampled) -> Sample {
        shared.activity.sleep_until(|_| if shared.quiet().is_some() { 0 } else { u64::MAX });
        let Quiet { stopped_ns, since_ns } = shared.quieten();
        let (until_ns, mut settling) = (since_ns.saturating_add(within_ns), Settling::default());
        loop {
            let (began_ns, due_ns) = (shared.now_ns(), self.next_ns(shared).min(until_ns));
            let sample = self.count(sampled);
            match sample {
                Sample::Holds => settling.finished_ns = Some(shared.now_ns() - stopped_ns),
                Sample::Broken(..) => settling.unfinished_ns = Some(began_ns - stopped_ns),
                Sample::Failed(_) => {}
            }
            if sampled.holds || began_ns >= until_ns {
                sampled.settling = Some(settling);
                return sample;
            }
            thread::sleep(Duration::from_nanos(due_ns.saturating_sub(shared.now_ns())));
        }
    }

    /// When the sample is due that follows one which begins now.
    fn next_ns(&self, shared: &Shared) -> u64 {
        let now_ns = shared.now_ns();
        let late_ns = shared.quiet().map(|quiet| pause_ns(now_ns.saturating_sub(quiet.since_ns)));
        now_ns + self.invariant.every_ns.max(late_ns.unwrap_or(0))
    }

    /// Takes a sample, and counts it.
    fn count(&mut self, sampled: &mut Sampled) -> Sample {
        let sample = self.sample();
        match sample {
            Sample::Failed(_) => sampled.unanswered += 1,
            _ => sampled.samples += 1,
        }
        sampled.holds = matches!(sample, Sample::Holds);
        sample
    }

    pub fn sample(&mut self) -> Sample {
        self.row = None;
        self.directions.clear();
        match self.violation() {
            Ok(None) => Sample::Holds,
            Ok(Some(found)) => Sample::Broken(found, self.by),
            Err(RequestError::Code(code, why, ErrorCategory::Unexplained))
                if self.invariant.query.is_program && code == VIOLATED =>
            {
                let output = why.split_once(VIOLATED).map_or("", |(_status, output)| output);
                self.row = Some(rows::of_output(&self.invariant.name, output));
                Sample::Broken(format!("the command ended with {why}"), self.by)
            }
            Err(error) => Sample::Failed(error.text()),
        }
    }

    /// What contradicts the invariant now, if anything does.
    fn violation(&mut self) -> Result<Option<String>, RequestError> {
        let Invariant { name, query, equals, .. } = self.invariant;
        let first = self.query(query)?;
        if let Some(second) = equals {
            let (first, second) = (table(first), table(self.query(second)?));
            let are_counts = first.len() == 1 && second.len() == 1;
            let only = unmatched(first, second);
            let row = only.iter().flatten().next().filter(|_| !are_counts);
            self.row = row.map(|row| rows::of_json(name, row));
            self.directions = direction::of_rows(&only, are_counts);
            return Ok(difference(only));
        }
        let only = match first.as_array().map(Vec::as_slice) {
            Some([only]) => only,
            _ => &first,
        };
        let is_kept = match (&query.condition, &first) {
            (Some(condition), _) => {
                let values =
                    Values { context: self.context, member: self.by, data: &Default::default() };
                if let Condition::Is(expected) = condition {
                    self.directions
                        .extend(direction::of_number(only, &values.plain(expected).into()));
                }
                let [whole, only] = [&first, only].map(|json| holds(condition, json, values));
                whole
                    .max(only)
                    .ok_or_else(|| RequestError::Doubt(format!("{} is no number", shown(&first))))?
            }
            _ if matches!(only, Json::Bool(_)) || only == "t" || only == "f" => {
                return Err(RequestError::Doubt(
                    "a truth value needs `is = true` or `is = false`".into(),
                ));
            }
            // A count of zero finds nothing, but a row with the number 0 may be a finding.
            (None, Json::Array(_)) if *only == 0 => counts(query),
            (None, Json::Array(rows)) => rows.is_empty(),
            (None, Json::Object(fields)) => fields.is_empty(),
            (None, found) => found.is_null() || *found == 0,
        };
        let is_count = first.is_number() || only.is_number() && counts(query);
        let row = first.get(0).unwrap_or(&first);
        // The id and the key of a duplicate call lead to only one of the calls.
        let shared =
            repeated_field(&query.request).and_then(|field| value_at(&row["body"], &field));
        let row = shared.as_ref().unwrap_or(row);
        self.row = (query.condition.is_none() && !is_count).then(|| rows::of_json(name, row));
        Ok((!is_kept).then(|| format!("the query found {}", shown(only))))
    }

    /// Asks the first member. In a system with standbys, a refusal passes the query on.
    fn query(&mut self, call: &Call) -> Result<Json, RequestError> {
        let members = self.context.callable();
        let has_standbys = self.context.standbys().exist();
        let mut result = self.query_member(call, members[0]);
        for member in members[1..].iter().filter(|_| has_standbys) {
            if !result.as_ref().is_err_and(|error| self.is_refusal(error)) {
                break;
            }
            result = self.query_member(call, *member);
        }
        result
    }

    fn is_refusal(&self, error: &RequestError) -> bool {
        match error {
            RequestError::NotSent(_) | RequestError::Code(_, _, ErrorCategory::Undone) => true,
            RequestError::Code(code, ..) => self.context.system.client.refuses_with(code),
            _ => false,
        }
    }

    fn query_member(&mut self, call: &Call, member: usize) -> Result<Json, RequestError> {
        let values = Values { context: self.context, member, data: &Default::default() };
        let (until, transcript) = (Instant::now() + ANSWER_WITHIN, &mut self.transcript);
        let response =
            self.connections.send(Sending { call, values, until, transcript, cookies: None })?;
        self.by =
            response.host.as_ref().and_then(|host| self.context.member_at(host)).unwrap_or(member);
        let columns = response.named.keys().filter(|name| !name.starts_with(HEADER));
        self.columns = columns.map(SmolStr::from).collect();
        match found(call, &response, values, true) {
            None if !call.value.is_empty() => {
                Err(RequestError::Doubt(format!("the response has no `{}`", call.value[0])))
            }
            found => Ok(found.unwrap_or_default()),
        }
    }
}

fn counts(query: &Call) -> bool {
    query.request.to_lowercase().contains("count(")
}

/// The rows of a result, with one notation of numbers.
fn table(result: Json) -> Vec<Json> {
    fn plain(json: Json) -> Json {
        match json {
            Json::Array(items) => items.into_iter().map(plain).collect(),
            json => crate::clients::shapes::whole(&json).map_or(json, Json::from),
        }
    }
    match plain(result) {
        Json::Array(rows) => rows,
        Json::Null => Vec::new(),
        one => vec![one],
    }
}

/// The rows that only the first table has, and those that only the second one has. Their order does not count.
fn unmatched(first: Vec<Json>, second: Vec<Json>) -> [Vec<Json>; 2] {
    let mut counts = std::collections::BTreeMap::<String, (Json, i64)>::new();
    for (rows, step) in [(first, 1), (second, -1)] {
        rows.into_iter()
            .for_each(|row| counts.entry(row.to_string()).or_insert((row, 0)).1 += step);
    }
    [1, -1].map(|sign| {
        let rows = counts.values().filter(|(_, count)| count.signum() == sign);
        rows.map(|(row, _)| row.clone()).collect()
    })
}

/// Such rows in words, if there are any.
fn difference(unmatched: [Vec<Json>; 2]) -> Option<String> {
    let only = |(which, rows): (&str, Vec<Json>)| {
        (!rows.is_empty()).then(|| format!("only the {which} query found {}", shown(&rows.into())))
    };
    let told = Vec::from_iter(["first", "second"].into_iter().zip(unmatched).filter_map(only));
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

    fn difference(first: super::Json, second: super::Json) -> Option<String> {
        super::difference(super::unmatched(super::table(first), super::table(second)))
    }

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
