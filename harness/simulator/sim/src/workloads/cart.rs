//! `cart`: a counter and a set under each key, for replicas that change both concurrently.

use wrack_history::Value;
use wrack_history::catalogue::{ParameterInfo, WorkloadInfo};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::{Entry, Question};

/// The workload `cart`.
pub const ENTRY: Entry = Entry::new(
    &WorkloadInfo {
        name: "cart",
        doc: "A sum and a set of elements under each key. `increment` adds a whole number from -2 to 3, \
              but not 0. `add` and `remove` change one of a few elements, so that clients access the \
              same ones. `read` returns the sum and the elements as a pair. Two clients can \
              concurrently add and remove the same element and change the sum at different replicas. \
              The design defines the result and must be consistent with it.",
        functions: &["increment", "add", "remove", "read"],
        model: "cart",
        parameters: &[ParameterInfo::integer(
            "elements",
            (1, 1_000),
            10,
            "number of different elements",
        )
        .drawn_from(1, 100)],
    },
    argument,
);

fn argument(question: &Question<'_>, stream: &mut Stream) -> Argument {
    const DELTAS: [i64; 5] = [-2, -1, 1, 2, 3];
    let elements = question.settings.integer("elements").unwrap_or(10);
    Argument::Value(match question.function {
        "increment" => Value::Integer(DELTAS[stream.below(DELTAS.len() as u64) as usize]),
        "add" | "remove" => Value::Integer(1 + stream.below(elements as u64) as i64),
        _ => Value::Nil,
    })
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings, Value};

    use super::ENTRY;
    use crate::client::Argument;
    use crate::workloads::plan::tests::{argument_of, integers};

    #[test]
    fn a_few_elements_and_small_steps_are_drawn() {
        let settings = Settings::default().with("elements", Setting::Integer(3));
        let drawn = |function| integers(&ENTRY, function, &settings);
        assert_eq!(drawn("add"), [1, 2, 3].into());
        assert_eq!(drawn("remove"), [1, 2, 3].into());
        assert_eq!(drawn("increment"), [-2, -1, 1, 2, 3].into());
        assert_eq!(argument_of(&ENTRY, "read"), Argument::Value(Value::Nil));
    }
}
