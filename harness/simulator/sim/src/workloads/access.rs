//! `access`: principals are granted and refused access, and try to use it.

use wrack_history::Value;
use wrack_history::catalogue::{ParameterInfo, WorkloadInfo};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::{Entry, Question};

/// The workload `access`.
pub const ENTRY: Entry = Entry { last_read: |_| ("contains", Value::Integer(1)), ..PLAIN };

const PLAIN: Entry = Entry::new(
    &WorkloadInfo {
        name: "access",
        doc: "Each key is a resource with a set of principals that may use it. `add` grants access to a \
              principal, and `remove` revokes it. `contains` is an access by the principal, with the \
              credential that it has: it returns whether the access was allowed. With few principals, \
              each is granted access again so soon that a revocation is never put to the test.",
        functions: &["add", "remove", "contains"],
        model: "set",
        parameters: &[ParameterInfo::integer(
            "principals",
            (1, 1_000_000),
            10,
            "number of principals",
        )
        .drawn_from(2, 50)],
    },
    argument,
);

fn argument(question: &Question<'_>, stream: &mut Stream) -> Argument {
    let principals = question.settings.integer("principals").unwrap_or(10);
    Argument::Value(Value::Integer(1 + stream.below(principals as u64) as i64))
}
