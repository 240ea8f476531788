//! Converts what a system returned into the result that the model of the workload needs.

use serde_json::Value as Json;
use wrack_history::Value;
use wrack_scenario::system::Shape;

use crate::clients::malformed::is_broken;

/// What is known about an operation beside its answer.
#[derive(Clone, Copy)]
pub(crate) struct Reading<'a> {
    pub argument: &'a Value,
    /// The offset of the first entry that a poll asks for.
    pub offset: i64,
    /// Whether the workload writes other values than whole numbers, so that "7" need not be 7.
    pub has_texts: bool,
}

impl Reading<'_> {
    /// The result; `None` if the answer has another shape.
    pub fn result(self, shape: Shape, json: &Json) -> Option<Value> {
        match shape {
            Shape::Nothing | Shape::Any => Some(value(json)),
            Shape::Success => self.success(json).map(Value::Bool),
            Shape::Value => self.element(json),
            Shape::Number | Shape::NumberIfGiven if json.is_null() => Some(Value::Nil),
            Shape::Number | Shape::NumberIfGiven => whole(json).map(Value::Integer),
            Shape::Identifier => (!json.is_null()).then(|| value(json)),
            Shape::Elements => list(items(json)?.iter().map(|one| self.element(one))),
            Shape::Balances => {
                let mut pairs = numbered(json, 0, |balance| whole(balance).map(Value::Integer))?;
                pairs.sort();
                (!pairs.is_empty()).then(|| Value::list(pairs))
            }
            Shape::Entries => {
                numbered(json, self.offset, |entry| self.element(entry)).map(Value::list)
            }
            Shape::Transaction => self.transaction(json),
        }
    }

    /// A value that a client wrote. An object can only be a wrapping around it.
    fn element(self, json: &Json) -> Option<Value> {
        match json {
            Json::Object(_) => None,
            _ if self.has_texts => Some(value(json)),
            Json::Array(_) => None,
            Json::String(text) if is_broken(text) => None,
            _ => Some(whole(json).map_or_else(|| value(json), Value::Integer)),
        }
    }

    fn success(self, json: &Json) -> Option<bool> {
        let new = self.argument.as_pair().map(|(_, new)| new);
        match (json, whole(json)) {
            (Json::Null, _) | (_, Some(0)) => Some(false),
            (_, Some(1)) => Some(true),
            (Json::Bool(truth), _) => Some(*truth),
            (Json::String(text), None) => match text.to_lowercase().as_str() {
                "ok" | "t" | "true" => Some(true),
                "f" | "false" => Some(false),
                _ => None,
            },
            // The replies to the commands of a transaction of Redis.
            (Json::Array(replies), _) => replies.iter().all(|one| one == "OK").then_some(true),
            _ => (self.element(json).as_ref() == new).then_some(true),
        }
    }

    /// The same micro-operations as in the argument.
    fn transaction(self, json: &Json) -> Option<Value> {
        let (asked, answered) = (self.argument.as_list()?, json.as_array()?);
        let micro = |(asked, answered): (&Value, &Json)| {
            let ([kind, object, _], [_, same, found]) =
                (asked.as_list()?, &answered.as_array()?[..])
            else {
                return None;
            };
            let shape = if found.is_array() { Shape::Elements } else { Shape::Value };
            let found = self.result(shape, found).filter(|_| whole(same) == object.as_integer())?;
            Some(Value::list([kind.clone(), object.clone(), found]))
        };
        list(asked.iter().zip(answered).map(micro)).filter(|_| asked.len() == answered.len())
    }
}

fn list(values: impl Iterator<Item = Option<Value>>) -> Option<Value> {
    values.collect::<Option<Vec<_>>>().map(Value::list)
}

/// The elements of a list. Null is the empty list, as Go writes it.
pub(crate) fn items(json: &Json) -> Option<&[Json]> {
    if json.is_null() { Some(&[]) } else { json.as_array().map(Vec::as_slice) }
}

/// Pairs of a number and a value: from pairs, from an object, or from values that are numbered from `first`.
fn numbered(json: &Json, first: i64, read: impl Fn(&Json) -> Option<Value>) -> Option<Vec<Value>> {
    let pair = |number: Option<i64>, json: &Json| Some(Value::pair(number?.into(), read(json)?));
    if let Json::Object(fields) = json {
        let mut pairs = fields.iter().map(|(name, json)| pair(name.parse().ok(), json));
        return pairs.by_ref().collect::<Option<Vec<_>>>().map(|mut pairs| {
            pairs.sort();
            pairs
        });
    }
    let one = |(place, item): (i64, &Json)| match item.as_array().map(Vec::as_slice) {
        Some([number, json]) => pair(whole(number), json),
        _ => pair(Some(place), item),
    };
    (first..).zip(items(json)?).map(one).collect()
}

/// A whole number in any notation: `11`, `11.0` or `"11"`.
pub(crate) fn whole(json: &Json) -> Option<i64> {
    /// Up to this, a floating-point number tells all whole numbers apart.
    const EXACT_MAX: f64 = (1_u64 << 53) as f64;
    match json {
        Json::String(text) => whole(&Json::Number(text.parse().ok()?)),
        json => json.as_i64().or_else(|| {
            let number =
                json.as_f64().filter(|one| one.fract() == 0.0 && one.abs() <= EXACT_MAX)?;
            Some(number as i64)
        }),
    }
}

/// JSON as a value of a history. An object has no equivalent and becomes its JSON text.
pub(crate) fn value(json: &Json) -> Value {
    match json {
        Json::Null => Value::Nil,
        Json::Bool(truth) => Value::Bool(*truth),
        Json::Number(number) => {
            whole(json).map_or_else(|| number.to_string().as_str().into(), Value::Integer)
        }
        Json::String(text) => text.as_str().into(),
        Json::Array(items) => Value::list(items.iter().map(value)),
        Json::Object(_) => json.to_string().as_str().into(),
    }
}

pub(crate) fn json(value: &Value) -> Json {
    serde_json::to_value(value).expect("a value is plain data")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};
    use wrack_scenario::system::Shape;

    use super::{Reading, value};

    fn check(shape: Shape, argument: Json, cases: &[(Json, Option<Json>)]) {
        let reading = Reading { argument: &value(&argument), offset: 5, has_texts: false };
        for (answer, expected) in cases {
            assert_eq!(reading.result(shape, answer), expected.as_ref().map(value), "{answer}");
        }
    }

    #[test]
    fn a_number_is_the_same_in_each_notation_and_a_wrapping_is_no_value() {
        let eleven = [json!(11), json!(11.0), json!("11"), json!("1.1e1")];
        check(Shape::Value, json!(null), &eleven.map(|answer| (answer, Some(json!(11)))));
        let others =
            [(json!("x"), Some(json!("x"))), (json!({ "v": 1 }), None), (json!([1]), None)];
        check(Shape::Value, json!(null), &others);
        check(Shape::Number, json!(null), &[(json!("x"), None), (json!(1.5), None)]);
    }

    #[test]
    fn only_a_clear_answer_is_a_success_or_a_mismatch() {
        let all = |answers: &[Json], expected: Option<Json>| {
            let cases: Vec<_> = answers.iter().map(|one| (one.clone(), expected.clone())).collect();
            check(Shape::Success, json!([3, 7]), &cases);
        };
        all(
            &[json!(true), json!(1), json!("OK"), json!("t"), json!(7), json!(["OK"])],
            Some(json!(true)),
        );
        all(&[json!(false), json!(0), json!("f"), json!(null)], Some(json!(false)));
        all(&[json!(2), json!("pending"), json!({})], None);
    }

    #[test]
    fn lists_get_their_numbers() {
        let balances = Some(json!([[0, 8], [1, 2]]));
        let answers = [json!([8, "2"]), json!([[1, 2], [0, 8]]), json!({ "1": 2, "0": 8 })];
        check(Shape::Balances, json!(null), &answers.map(|answer| (answer, balances.clone())));
        let entries = [
            (json!([8, 9]), Some(json!([[5, 8], [6, 9]]))),
            (json!([[7, 8]]), Some(json!([[7, 8]]))),
            (json!(null), Some(json!([]))),
            (json!(8), None),
        ];
        check(Shape::Entries, json!(null), &entries);
        let micros = [(json!([["r", 1, ["4"]]]), Some(json!([["r", 1, [4]]]))), (json!([]), None)];
        check(Shape::Transaction, json!([["r", 1, null]]), &micros);
    }
}
