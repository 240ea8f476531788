//! Explains an obligation that no order of versions can meet.

use wrack_history::duration::seconds;
use wrack_history::{Anomaly, Operation, Value};

use super::order::{Due, Order};
use crate::explanation::PROOF;
use crate::online::{Note, anomaly};
use crate::support::words::{done_at, sentence, short};

/// An operation needed this version or a newer one, but found or left an older one.
pub(super) fn cycle(
    code: &str,
    order: &Order,
    due: Due,
    (version, initial): (Option<u64>, &Value),
    by: &Operation,
    path: &[(Due, u64, Note)],
) -> Anomaly {
    let value =
        |version: u64| order.version(version).map_or(String::new(), |one| short(&one.value));
    let owed = value(due.version);
    let had = version.map_or_else(|| short(initial), value);
    let at = seconds(due.taught.ns);
    let mut why = format!(
        "{}: {}, although its session already depended on the newer value {owed}{PROOF}at {}, the \
         session knew {owed} from {} at {at}",
        crate::sessions::kind(code),
        sentence(by),
        done_at(by),
        due.taught.noun(order.version(due.version).map_or(initial, |one| &one.value)),
    );
    let mut operations = vec![due.taught.id];
    operations.extend(due.followed.map(|read| read.id));
    match version {
        None => why += &format!(", and {had} is only the initial value"),
        Some(_) => why += &format!(", and earlier operations show that {had} is older than {owed}"),
    }
    tell(&mut why, &mut operations, order, path);
    anomaly(code, by, why, operations)
}

/// A cas replaced a version that is newer than the one that it left.
pub(super) fn back(
    code: &str,
    order: &Order,
    due: Due,
    cas: &Operation,
    path: &[(Due, u64, Note)],
) -> Anomaly {
    let found = order.version(due.version).map_or(String::new(), |one| short(&one.value));
    let mut why = format!(
        "Impossible order: {} at {}, but other operations put its new value before \
         {found}{PROOF}the cas makes {found} the older version",
        sentence(cas),
        done_at(cas),
    );
    let mut operations = Vec::new();
    tell(&mut why, &mut operations, order, path);
    anomaly(code, cas, why, operations)
}

/// Adds the operations that prove the order of the versions.
fn tell(why: &mut String, operations: &mut Vec<u64>, order: &Order, path: &[(Due, u64, Note)]) {
    let value = |version: u64| order.version(version).map_or(&Value::Nil, |one| &one.value);
    for (due, to, owes) in path {
        *why += &format!(
            "; {} at {} after {}",
            owes.noun(value(*to)),
            seconds(owes.ns),
            short(value(due.version)),
        );
        operations.extend([due.taught.id, owes.id]);
        operations.extend(due.followed.map(|read| read.id));
    }
}
