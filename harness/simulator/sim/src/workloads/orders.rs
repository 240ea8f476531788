//! `orders`: customers buy items of which there is a limited stock.

use wrack_history::catalogue::{ParameterInfo, WorkloadInfo};
use wrack_history::{Settings, Value};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::{Entry, Question, read_key};

/// Upper bound of the stock and of an order.
const PIECES_MAX: i64 = 1_000_000;

/// The workload `orders`.
pub const ENTRY: Entry = Entry {
    info: &WorkloadInfo {
        name: "orders",
        doc: "Each key is an item with `stock` pieces: goods, seats, rooms. `buy` orders from 1 to \
              `quantity_max` pieces and returns true, or `false` if the order is refused. `read` returns \
              how many are left. Clients continue to order when an item is sold out.",
        functions: &["buy", "read"],
        model: "stock",
        parameters: &[
            ParameterInfo::integer(
                "stock",
                (0, PIECES_MAX),
                10,
                "pieces of each item; the design must use the same value",
            )
            .drawn_from(1, 20),
            ParameterInfo::integer(
                "quantity_max",
                (1, PIECES_MAX),
                3,
                "largest number of pieces in one order",
            )
            .drawn_from(1, 10),
        ],
    },
    argument,
    initial,
    last_read: read_key,
};

fn argument(question: &Question<'_>, stream: &mut Stream) -> Argument {
    let quantity_max = question.settings.integer("quantity_max").unwrap_or(3);
    Argument::Value(match question.function {
        "buy" => Value::Integer(1 + stream.below(quantity_max as u64) as i64),
        _ => Value::Nil,
    })
}

fn initial(settings: &Settings) -> Value {
    settings.integer("stock").unwrap_or(10).into()
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings, Value};

    use super::ENTRY;
    use crate::client::Argument;
    use crate::workloads::plan::tests::{argument_of, integers};

    #[test]
    fn orders_take_every_quantity_up_to_the_largest() {
        assert_eq!(argument_of(&ENTRY, "read"), Argument::Value(Value::Nil));
        let settings = Settings::default()
            .with("stock", Setting::Integer(7))
            .with("quantity_max", Setting::Integer(2));
        assert_eq!(integers(&ENTRY, "buy", &settings), [1, 2].into());
        assert_eq!((ENTRY.initial)(&settings), 7.into());
    }
}
