//! `text`: many clients edit one text, word by word.

use wrack_history::Value;
use wrack_history::catalogue::WorkloadInfo;

use crate::Stream;
use crate::client::Argument;
use crate::workloads::generations::WRITES_PER_KEY;
use crate::workloads::{Entry, Question};

/// The workload `text`.
pub const ENTRY: Entry = Entry::new(
    &WorkloadInfo {
        name: "text",
        doc: "A text under each key that many clients edit concurrently. `add` inserts a word that no other \
              operation of the run inserts; the design defines its position. `remove` deletes a word \
              that an earlier operation was planned to insert, whether it exists or not, and `read` \
              returns all words in order. The model `set` checks which words exist, each once. \
              `convergence` and `strong-eventual-consistency` check that all replicas have the \
              same order. If a client retries at another replica, a word can occur twice, so use \
              clients without retries.",
        functions: &["add", "remove", "read"],
        model: "set",
        parameters: &[WRITES_PER_KEY],
    },
    argument,
);

fn argument(question: &Question<'_>, stream: &mut Stream) -> Argument {
    Argument::Value(match question.function {
        "add" => Value::Integer(question.unique),
        "remove" => Value::Integer(1 + stream.below(question.unique as u64) as i64),
        _ => Value::Nil,
    })
}

#[cfg(test)]
mod tests {
    use wrack_history::{Settings, Value};

    use super::ENTRY;
    use crate::client::Argument;
    use crate::workloads::plan::tests::{argument_of, arguments_with};

    #[test]
    fn words_are_unique_and_an_earlier_one_is_removed() {
        assert_eq!(argument_of(&ENTRY, "add"), Argument::Value(7.into()));
        assert_eq!(argument_of(&ENTRY, "read"), Argument::Value(Value::Nil));
        let removed = arguments_with(&ENTRY, "remove", &Settings::default());
        for word in 1..=7 {
            assert!(removed.contains(&Argument::Value(word.into())), "{removed:?}");
        }
        assert!(!removed.contains(&Argument::Value(8.into())));
    }
}
