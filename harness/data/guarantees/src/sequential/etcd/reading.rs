//! Converts arguments and results to steps. Each function returns `None` for a wrong shape.

use wrack_history::{Operation, Value};

use super::state::NO_LEASE;
use super::watch::{Event, Response, Watch};
use super::{Answer, Ask, Condition, Etcd, Found, Range, Small, Step, Told};
use crate::sequential::learned;

impl Etcd {
    fn key(&mut self, name: &Value) -> Option<u32> {
        let Value::Text(name) = name else {
            return None;
        };
        if let Some(number) = self.numbers.get(name) {
            return Some(*number);
        }
        let number = self.names.len() as u32;
        self.names.push(name.clone());
        self.numbers.insert(name.clone(), number);
        Some(number)
    }

    pub(super) fn read_range(&mut self, operation: &Operation) -> Option<Step> {
        let [start, end, limit, revision] = operation.argument.as_list()? else {
            return None;
        };
        let ask = Ask::Range(range([start, end, limit])?, revision.as_integer()?);
        let answer = match learned(operation) {
            None => None,
            Some(result) => {
                let [revision, count, keys] = result.as_list()? else {
                    return None;
                };
                let results = vec![self.found(count, keys)?];
                Some(Answer::of(revision.as_integer()?, results))
            }
        };
        Some(Step { ask, answer })
    }

    pub(super) fn read_transaction(&mut self, operation: &Operation) -> Option<Step> {
        let [conditions, on_success, on_failure] = operation.argument.as_list()? else {
            return None;
        };
        let condition = |condition: &Value| {
            let (key, revision, version) = match condition.as_list()? {
                [key, revision] => (key, revision, 0),
                [key, revision, version] => (key, revision, version.as_integer()?),
                _ => return None,
            };
            Some(Condition { key: self.key(key)?, revision: revision.as_integer()?, version })
        };
        let conditions = conditions.as_list()?.iter().map(condition).collect::<Option<_>>()?;
        let on_success = self.smalls(on_success)?;
        let on_failure = self.smalls(on_failure)?;
        let answer = match learned(operation) {
            None => None,
            Some(result) => Some(self.answered(result, [&on_success, &on_failure])?),
        };
        Some(Step { ask: Ask::Transaction { conditions, on_success, on_failure }, answer })
    }

    pub(super) fn read_watch(&mut self, operation: &Operation) -> Option<Step> {
        let [Value::Text(key), Value::Bool(is_prefix), Value::Integer(since)] =
            operation.argument.as_list()?
        else {
            return None;
        };
        let mut event = |event: &Value| {
            let (key, value, revision) = self.told_key(event)?;
            Some(Event { revision, key, value })
        };
        let response = |response: &Value| match response {
            Value::Integer(revision) => Some(Response::Progress(*revision)),
            _ => response
                .as_list()?
                .iter()
                .map(&mut event)
                .collect::<Option<_>>()
                .map(Response::Events),
        };
        let responses = learned(operation).map_or(Some(&[][..]), Value::as_list)?;
        let responses = responses.iter().map(response).collect::<Option<_>>()?;
        let watch = Watch { key: key.clone(), is_prefix: *is_prefix, since: *since, responses };
        Some(Step { ask: Ask::Watch(watch), answer: None })
    }

    fn answered(&mut self, result: &Value, smalls: [&Vec<Small>; 2]) -> Option<Answer> {
        let [revision, Value::Bool(succeeded), results] = result.as_list()? else {
            return None;
        };
        let (results, asked) = (results.as_list()?, smalls[usize::from(!succeeded)]);
        if results.len() != asked.len() {
            return None;
        }
        let found = |result: &Value| match result.as_list()? {
            [count, keys] => self.found(count, keys),
            _ => None,
        };
        let results = results.iter().map(found).collect::<Option<_>>()?;
        Some(Answer { revision: revision.as_integer()?, succeeded: *succeeded, results })
    }

    fn smalls(&mut self, list: &Value) -> Option<Vec<Small>> {
        let small = |small: &Value| match small.as_list()? {
            [Value::Text(name), key, value, lease @ ..] if name == "put" && lease.len() <= 1 => {
                let lease = lease.first().map_or(Some(NO_LEASE), Value::as_integer)?;
                Some(Small::Put { key: self.key(key)?, value: self.values.number(value), lease })
            }
            [Value::Text(name), key] if name == "delete" => Some(Small::Delete(self.key(key)?)),
            [Value::Text(name), start, end, limit] if name == "range" => {
                Some(Small::Range(range([start, end, limit])?))
            }
            _ => None,
        };
        list.as_list()?.iter().map(small).collect()
    }

    fn found(&mut self, count: &Value, keys: &Value) -> Option<Found> {
        let keys = keys.as_list()?.iter().map(|key| self.told_key(key)).collect::<Option<_>>()?;
        Some(Found { count: count.as_integer()?, keys })
    }

    fn told_key(&mut self, told: &Value) -> Option<Told> {
        let [name, value, revision] = told.as_list()? else {
            return None;
        };
        let value = (!value.is_nil()).then(|| self.values.number(value));
        Some((self.key(name)?, value, revision.as_integer()?))
    }
}

pub(super) fn read_lease(operation: &Operation, ask: fn(i64) -> Ask) -> Option<Step> {
    let answer = match learned(operation) {
        None => None,
        Some(revision) => Some(Answer::of(revision.as_integer()?, Vec::new())),
    };
    Some(Step { ask: ask(operation.argument.as_integer()?), answer })
}

fn range([start, end, limit]: [&Value; 3]) -> Option<Range> {
    let (Value::Text(start), Value::Text(end)) = (start, end) else {
        return None;
    };
    let limit = usize::try_from(limit.as_integer()?).ok()?;
    Some(Range { start: start.clone(), end: end.clone(), limit })
}
