//! `payments`: customers are charged, and each charge must take effect exactly once.

use wrack_history::Value;
use wrack_history::catalogue::{ParameterInfo, WorkloadInfo};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::{Entry, Question};

/// Upper bound of the parameter `amount_max`.
const AMOUNT_MAX: i64 = 1_000_000;

/// The workload `payments`.
pub const ENTRY: Entry = Entry::new(
    &WorkloadInfo {
        name: "payments",
        doc: "Each key is a customer. `charge` adds an amount from 1 to `amount_max`, and `read` \
              returns the sum that the customer has paid. Amounts repeat, as in real purchases, so two \
              charges of the same amount to the same customer are still two charges.",
        functions: &["charge", "read"],
        model: "counter",
        parameters: &[ParameterInfo::integer(
            "amount_max",
            (1, AMOUNT_MAX),
            20,
            "largest amount of one charge",
        )
        .drawn_from(1, 100)],
    },
    argument,
);

fn argument(question: &Question<'_>, stream: &mut Stream) -> Argument {
    let amount_max = question.settings.integer("amount_max").unwrap_or(20);
    Argument::Value(match question.function {
        "charge" => Value::Integer(1 + stream.below(amount_max as u64) as i64),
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
    fn charges_take_every_amount_up_to_the_most() {
        assert_eq!(argument_of(&ENTRY, "read"), Argument::Value(Value::Nil));
        let settings = Settings::default().with("amount_max", Setting::Integer(3));
        assert_eq!(integers(&ENTRY, "charge", &settings), [1, 2, 3].into());
    }
}
