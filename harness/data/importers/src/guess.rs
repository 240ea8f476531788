//! Derives the model of a history from its functions.

use std::collections::BTreeSet;

use wrack_history::operation::Operation;
use wrack_history::value::Value;

use super::broker;
use super::vocabulary::{Vocabulary, token};

/// The model that supports the recorded functions of these operations.
pub fn model(operations: &[Operation]) -> Option<&'static str> {
    let names: BTreeSet<String> =
        operations.iter().map(|one| one.function.to_lowercase()).collect();
    let has = |any: &[&str]| any.iter().any(|name| names.contains(*name));
    let micros = operations
        .iter()
        .filter(|one| one.function == "txn")
        .filter_map(|one| one.argument.as_list());
    let micros: BTreeSet<&str> = micros.flatten().filter_map(first_word).collect();
    let does = |any: &[&str]| any.iter().any(|name| micros.contains(name));
    Some(match () {
        () if names.iter().any(|name| broker::has(name)) && fits("queue", operations) => {
            "unordered-queue"
        }
        () if has(&["send", "poll"]) || does(&["send", "poll"]) => "log",
        () if has(&["range"]) => "etcd",
        () if does(&["append", "a"]) => "list-append",
        () if does(&["w", "write", "r", "read"]) => "rw-register",
        () if has(&["transfer"]) => "bank",
        () if names.iter().any(|name| of_lock(name) == Some("acquire")) => {
            let renews = names.iter().any(|name| of_lock(name) == Some("extend"));
            if renews || operations.iter().any(has_token) { "lock" } else { "mutex" }
        }
        () if has(&["generate"]) => "unique-ids",
        () if has(&["enqueue", "dequeue", "drain"]) => "queue",
        () if has(&["push"]) => "stack",
        () if has(&["cas"]) && has(&["delete"]) => "kv",
        () if has(&["cas"]) => "cas-register",
        () if has(&["contains", "remove"]) || has(&["add"]) && has(&["delete"]) => "set",
        () if has(&["increment", "inc", "decrement"]) => "counter",
        () if has(&["broadcast", "add"]) => {
            if reads_lists(operations) {
                "g-set"
            } else {
                "counter"
            }
        }
        () if has(&["append", "put", "delete"]) => "kv",
        () if has(&["write"]) => "register",
        () => return None,
    })
}

/// Whether reads return lists. With independent keys, every value is a pair `[key value]`, and only the inner value counts.
fn reads_lists(operations: &[Operation]) -> bool {
    let has_keys = operations.iter().all(|operation| operation.argument.as_pair().is_some());
    let mut results = operations
        .iter()
        .filter(|operation| operation.function.eq_ignore_ascii_case("read") && operation.is_ok())
        .map(|read| match read.result.as_pair() {
            Some((key, inner)) if has_keys && key.as_list().is_none() => inner,
            _ => &read.result,
        })
        .filter(|result| !result.is_nil())
        .peekable();
    results.peek().is_some() && results.all(|result| result.as_list().is_some())
}

/// Whether a built-in model has the functions of all operations.
pub fn fits(model: &str, operations: &[Operation]) -> bool {
    let names: BTreeSet<&str> = operations.iter().map(|one| one.function.as_str()).collect();
    let has = |vocabulary: &Vocabulary, name: &str| {
        vocabulary.function(name).is_some() || name == "drain" && model.contains("queue")
    };
    Vocabulary::of(model).is_some_and(|vocabulary| names.iter().all(|name| has(vocabulary, name)))
}

/// The function of a lock that has this name.
fn of_lock(name: &str) -> Option<&'static str> {
    Some(Vocabulary::of("lock")?.function(name)?.name)
}

/// Whether an acquire returned a number that neither repeats its argument nor can mean true or false.
fn has_token(operation: &Operation) -> bool {
    let Operation { argument, result, .. } = operation;
    let of_key = result.as_pair().zip(argument.as_pair()).filter(|(one, other)| one.0 == other.0);
    let inner = of_key.map_or(result, |((_, inner), _)| inner);
    let is_token =
        |value: &Value| token(value).is_some() && !matches!(value, Value::Integer(0 | 1));
    let repeats = result == argument && inner.as_integer().is_some();
    !repeats
        && (is_token(result) || is_token(inner))
        && of_lock(&operation.function) == Some("acquire")
}

/// The function of a micro-operation.
fn first_word(micro: &Value) -> Option<&str> {
    match micro.as_list()?.first()? {
        Value::Text(name) => Some(name),
        _ => None,
    }
}

/// The guarantee that Jepsen or Maelstrom checked, as `--guarantee` names it, if that is weaker than linearizability.
///
/// `results` is the text of `results.edn`, in which each checker has keys of its own.
pub fn guarantee_of_results(results: &str, model: &str) -> Option<&'static str> {
    let has = |key: &str| results.contains(key);
    match model {
        // A stale read is a failure only with the option `:linearizable?`.
        "g-set" if has(":stable-count") && has(":valid? false") && has(":lost-count 0") => None,
        "g-set" if has(":stable-count") || has(":recovered-count") => Some("SETFULL"),
        "counter" if has(":acceptable") => Some("SUM:reads=settled"),
        "counter" if has(":reads") && has(":errors") => Some("SUM"),
        "queue" if has(":recovered-count") => Some("QUEUE"),
        _ => None,
    }
}

/// Models of Knossos, and the equivalent models of Wrack.
const KNOSSOS: [(&str, &str); 7] = [
    ("CASRegister", "cas-register"),
    ("FIFOQueue", "queue"),
    ("MultiRegister", "multi-register"),
    ("Mutex", "mutex"),
    ("Register", "register"),
    ("Set", "g-set"),
    ("UnorderedQueue", "unordered-queue"),
];

/// The model that Jepsen used. Its `results.edn` contains the model if Knossos checked the history.
///
/// ```
/// use wrack_importers::model_of_results;
///
/// let results = "{:valid? true, :configs ({:model #knossos.model.CASRegister{:value 3}})}";
/// assert_eq!(model_of_results(results), Some("cas-register"));
/// assert_eq!(model_of_results("{:valid? true}"), None);
/// ```
pub fn model_of_results(results: &str) -> Option<&'static str> {
    let names = results.split("#knossos.model.").skip(1);
    let names = names.map(|rest| rest.split(|c: char| !c.is_alphanumeric()).next());
    let mut models =
        names.filter_map(|name| KNOSSOS.iter().find(|(known, _)| Some(*known) == name));
    models.next().map(|(_, model)| *model)
}

#[cfg(test)]
mod tests {
    use super::super::{Reading, Recorded};

    #[test]
    fn the_model_is_derived_from_the_functions() {
        let check = |events: &[(&str, &str)], expected: &str| {
            let event = |(process, (function, value)): (usize, &(&str, &str))| {
                let event = |kind| {
                    format!("{{:type :{kind} :process {process} :f :{function} :value {value}}}\n")
                };
                event("invoke") + &event("ok")
            };
            let text = events.iter().enumerate().map(event).collect::<String>();
            let recorded = Recorded::of_file("f", text.as_bytes(), &Reading::default());
            let model =
                recorded.and_then(|recorded| recorded.model()).map_err(|error| error.to_string());
            assert_eq!(model.unwrap_or_else(|error| panic!("{error}")), expected, "{events:?}");
        };
        check(&[("write", "1"), ("read", "1")], "register");
        check(&[("write", "[0 1]"), ("cas", "[0 [1 2]]")], "cas-register");
        check(&[("txn", "[[:r 1 nil] [:append 1 2]]")], "list-append");
        check(&[("txn", "[[:r 1 nil] [:w 1 2]]")], "rw-register");
        check(&[("add", "1"), ("read", "[1]")], "g-set");
        check(&[("add", "1"), ("read", "1")], "counter");
        check(&[("enqueue", "1"), ("dequeue", "1")], "queue");
        check(&[("publish", "1"), ("receive", "1")], "unordered-queue");
        check(&[("send", "1"), ("poll", "1"), ("ack", "1")], "unordered-queue");
        check(&[("tryLock", "false"), ("lock", "7"), ("unlock", "7")], "mutex");
        check(&[("lock", "{:fence 1}"), ("unlock", "nil")], "lock");
        check(&[("acquire", "nil"), ("keep_alive", "nil")], "lock");
        let unknown = "{:type :invoke :process 0 :f :juggle}";
        let unknown = Recorded::of_file("f", unknown.as_bytes(), &Reading::default()).unwrap();
        assert_eq!(
            unknown.model().unwrap_err().to_string(),
            "f:1:1: cannot derive the model of this history from its functions: set it with --model"
        );
    }
}
