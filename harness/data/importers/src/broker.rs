//! How clients of a message broker record their operations, beyond those of a plain queue.

use wrack_history::operation::Operation;
use wrack_history::value::Value;

use super::records::is_success;
use super::vocabulary::{Function, PUBLISH, Vocabulary};
use super::{Assumption, assume};

/// The argument of a receive whose consumer does not keep the message.
const ABANDON: &str = "abandon";

/// Whether only the clients of a broker call a function like this.
pub fn has(name: &str) -> bool {
    let function = Vocabulary::of("queue").and_then(|queue| queue.function(name));
    function.is_some_and(is_of_broker)
}

fn is_of_broker(function: &Function) -> bool {
    function.foreign == PUBLISH || matches!(function.name, "acknowledge" | "reject")
}

/// Whether a dequeue says that it abandons its message.
pub(crate) fn abandons(Operation { function, argument, result, .. }: &Operation) -> bool {
    function == "dequeue" && *argument == ABANDON.into() && argument != result
}

/// Says what counts as a delivery, if the operations are those of a broker.
pub fn deliveries(functions: &[&Function]) -> Option<Assumption> {
    let (value, words) = match functions.iter().any(|function| function.name == "acknowledge") {
        true => ("acknowledged", "a message is delivered when a consumer acknowledges it"),
        false => (
            "received",
            "the history has no acknowledge, so a message is delivered when a consumer receives it",
        ),
    };
    let said = assume(wrack_history::check::DELIVERIES, value, words);
    functions.iter().any(|function| is_of_broker(function)).then_some(said)
}

/// Reads results such as `false` and `"empty"` as nil, unless a client has enqueued them.
pub fn empties(operations: &mut [Operation]) -> Option<Assumption> {
    let mut blanks = vec![false.into(), "".into(), "empty".into(), Value::list([])];
    blanks.retain(|blank| {
        !operations.iter().any(|one| one.function == "enqueue" && one.argument == *blank)
    });
    let mut first = None;
    for one in operations
        .iter_mut()
        .filter(|one| one.function == "dequeue" && blanks.contains(&one.result))
    {
        // A single field for the value makes the result the argument, too.
        if one.argument == one.result {
            one.argument = Value::Nil;
        }
        first.get_or_insert(std::mem::take(&mut one.result));
    }
    let words = format!("a result of {} means that the queue was empty", first.as_ref()?);
    Some(Assumption { name: "empty", value: first?, words })
}

/// Reads the results of acknowledgements and rejections: 1 and 0 say whether they succeeded, if no other number occurs. Any
/// other result names the message, unless the argument does.
pub fn answers(operations: &mut [Operation]) -> Option<Assumption> {
    let has_result = |one: &&mut Operation| {
        matches!(one.function.as_str(), "acknowledge" | "reject")
            && !matches!(one.result, Value::Nil | Value::Bool(_))
            && !matches!(&one.result, Value::Text(text) if is_success(text))
    };
    let answers: Vec<_> = operations.iter_mut().filter(has_result).collect();
    let are_counts = answers.iter().all(|one| matches!(one.result, Value::Integer(0 | 1)))
        && answers.iter().any(|one| one.result != one.argument);
    for one in answers {
        if are_counts {
            one.result = (one.result == 1.into()).into();
        } else if one.argument.is_nil() {
            one.argument = one.result.clone();
        }
    }
    let words = "the results 1 and 0 say whether an acknowledge or a reject succeeded".into();
    are_counts.then(|| Assumption { name: "truths", value: "numbers".into(), words })
}

#[cfg(test)]
mod tests {
    use super::super::tests::check;

    #[test]
    fn the_completion_of_an_acknowledgement_has_a_count_or_the_message() {
        let ack = |argument, result, expected| {
            let text = format!(
                "{{:type :invoke :process 0 :f :ack :value {argument}}}
                 {{:type :ok :process 0 :f :ack :value {result}}}"
            );
            check("queue", &text, &[&format!("0 acknowledge{expected} [0, 1]")]);
        };
        ack("7", "1", "(7) ok true");
        ack("7", "0", "(7) ok false");
        ack("0", "0", "(0) ok nil");
        ack("nil", "7", "(7) ok nil");
    }
}
