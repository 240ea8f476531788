//! `counter`: sums that clients add to, so that lost updates are visible in the sum.

use wrack_history::Value;
use wrack_history::catalogue::{ParameterInfo, WorkloadInfo};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::{Entry, Question};

/// Upper bound of the parameter `delta_max`.
const DELTA_MAX: i64 = 1_000_000;

/// The workload `counter`.
pub const ENTRY: Entry = Entry::new(
    &WorkloadInfo {
        name: "counter",
        doc: "A sum under each key. `increment` adds a whole number from 1 to `delta_max` and \
              returns the new sum; `read` returns the sum. The final sum shows how many increments took \
              effect: if it is too low, one was lost, and if it is too high, one took effect twice. \
              Increments of 1 are interchangeable, which keeps the search for a linearization short.",
        functions: &["increment", "read"],
        model: "counter",
        parameters: &[
            ParameterInfo::integer(
                "delta_max",
                (1, DELTA_MAX),
                1,
                "largest amount of one increment",
            )
            .drawn_from(1, 2),
            ParameterInfo::share("decrements", 0, "share of increments by a negative number")
                .drawn_from(0, 500_000),
        ],
    },
    argument,
);

fn argument(question: &Question<'_>, stream: &mut Stream) -> Argument {
    let delta_max = question.settings.integer("delta_max").unwrap_or(1);
    if question.function != "increment" {
        return Argument::Value(Value::Nil);
    }
    let delta = 1 + stream.below(delta_max as u64) as i64;
    let decrements = question.settings.per_million("decrements").unwrap_or(0);
    let falls = decrements > 0 && stream.chance(decrements);
    Argument::Value(Value::Integer(if falls { -delta } else { delta }))
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings, Value};

    use super::ENTRY;
    use crate::client::Argument;
    use crate::workloads::plan::tests::{argument_of, integers};

    #[test]
    fn increments_add_one_unless_the_scenario_allows_more() {
        assert_eq!(argument_of(&ENTRY, "increment"), Argument::Value(1.into()));
        assert_eq!(argument_of(&ENTRY, "read"), Argument::Value(Value::Nil));
        let settings = Settings::default().with("delta_max", Setting::Integer(3));
        assert_eq!(integers(&ENTRY, "increment", &settings), [1, 2, 3].into());
        let settings = Settings::default().with("decrements", Setting::PerMillion(500_000));
        assert_eq!(integers(&ENTRY, "increment", &settings), [-1, 1].into());
    }
}
