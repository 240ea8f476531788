//! Facts that nodes reported, as clauses: `n1 restarts`.

use wrack_history::fact::{Reported, place};
use wrack_history::{Fact, FactRecord, Operation, Run, Value};

use crate::{operation, text};

/// A fact with its node.
pub fn clause(record: &FactRecord, run: &Run) -> String {
    format!("{} {}", text::node(run, record.node), predicate(record, run))
}

/// Whether a fact changes what a node can do: a crash, a pause, an exclusive role.
pub fn is_change(fact: &Fact) -> bool {
    match fact {
        Fact::Crashed | Fact::Paused | Fact::Resumed | Fact::AssertionFailed { .. } => true,
        Fact::Booted { boot } => *boot > 0,
        Fact::Role { role, .. } => wrack_history::fact::is_exclusive(role),
        _ => false,
    }
}

/// What the design calls the number of a leadership: `term` in Raft, and otherwise `epoch`.
pub fn epoch_noun(run: &Run) -> &'static str {
    if run.judgements.iter().any(|judgement| judgement.code == "RAFT") { "term" } else { "epoch" }
}

/// A fact without its node: `restarts`.
pub fn predicate(record: &FactRecord, run: &Run) -> String {
    predicate_with(record, run, |one| operation::invocation(one, run))
}

/// Like [`predicate`], with other words for the operation that the fact is about.
pub fn predicate_with(
    record: &FactRecord,
    run: &Run,
    words: impl Fn(&Operation) -> String,
) -> String {
    let node = |node: &u16| text::node(run, *node);
    let name =
        |id: &u64| run.history.operation(*id).map_or_else(|| format!("operation {id}"), &words);
    match Reported::of(&record.fact) {
        Some(Reported::Created { resource, owner, by }) => {
            return format!("creates {resource} for {owner} at the request of {}", node(&by));
        }
        Some(Reported::Destroyed(resource)) => return format!("destroys {resource}"),
        Some(Reported::Released(owner)) => return format!("deletes {owner}"),
        Some(Reported::Reset) => return "rebuilds its state from the start of its log".into(),
        Some(Reported::Audited { operation, entry }) => {
            return format!("records {} as entry {entry}", name(&operation));
        }
        Some(Reported::Purged(entry)) => return format!("deletes the entries up to {entry}"),
        Some(Reported::DeadLettered(operation)) => {
            return format!("moves the event of {} to the dead-letter queue", name(&operation));
        }
        Some(Reported::Exited) => return "finishes its shutdown and exits".into(),
        Some(Reported::Counted(incident)) => {
            return format!("increments the metric {}", incident.metric());
        }
        _ => {}
    }
    match &record.fact {
        Fact::Booted { boot: 0 } => "boots".into(),
        Fact::Booted { .. } => "restarts".into(),
        Fact::Crashed => "crashes".into(),
        Fact::Paused => "is paused".into(),
        Fact::Resumed => "resumes".into(),
        Fact::Role { role, epoch } => {
            format!("considers itself {} in {} {epoch}", text::label(role), epoch_noun(run))
        }
        Fact::Voted { term, candidate } => format!("votes for {} in term {term}", node(candidate)),
        Fact::Truncated { from } => format!("truncates its log at index {from}"),
        Fact::Effect { key, value, position, operation } => {
            format!("sets {key} to {value} at position {} ({})", place(*position), name(operation))
        }
        Fact::Derived { key, value, offset } => format!("has {key} = {value} at offset {offset}"),
        Fact::Delivered { key, updates, .. } => {
            let updates = updates.iter();
            let updates = updates.map(|one| format!("{} #{}", node(&one.origin), one.sequence));
            format!("has applied updates {} to {key}", updates.collect::<Vec<_>>().join(", "))
        }
        Fact::Durable { resource, version } => {
            format!("has version {version} of {resource} on its disk")
        }
        Fact::Accepted { resource, epoch, writer } => {
            let (writer, epoch) = (node(writer), place(*epoch));
            format!("accepts a write to {resource} by {writer} in epoch {epoch}")
        }
        Fact::Acknowledged { operation } => format!("acknowledges {}", name(operation)),
        Fact::Queued { queue, operation } => format!("adds {} to {queue}", name(operation)),
        Fact::Taken { queue, operation } => format!("removes {} from {queue}", name(operation)),
        Fact::Posted { book, entry, operation, .. } => {
            format!("posts {} to {book} as entry {entry}", name(operation))
        }
        Fact::Processed { operation, .. } => format!("marks {} as processed", name(operation)),
        Fact::Compared { operation, base, found, accepted } => {
            let verb = if *accepted { "accepts" } else { "rejects" };
            format!("{verb} {}: based on version {base}, found {found}", name(operation))
        }
        Fact::CacheRead { operation, hit } => {
            format!("has a cache {} for {}", if *hit { "hit" } else { "miss" }, name(operation))
        }
        Fact::Prepared { operation, .. } => format!("prepares its part of {}", name(operation)),
        Fact::Settled { operation, committed, .. } => {
            let verb = if *committed { "commits" } else { "aborts" };
            format!("{verb} its part of {}", name(operation))
        }
        Fact::Recovered { operations } => {
            format!(
                "recovers {} from its disk",
                text::counted(operations.len() as u64, "operations")
            )
        }
        Fact::AssertionFailed { name, message } if crate::test_suite::has_failed(run, name) => {
            format!("fails the test {}: {}", text::label(name), text::clip(message, 200))
        }
        Fact::AssertionFailed { name, message } => {
            format!("violates {}: {}", text::label(name), text::clip(message, 200))
        }
        Fact::Appended { index, term, .. } => {
            format!("appends the entry at index {index} of term {term}")
        }
        Fact::Compacted { index, .. } => {
            format!("replaces its log up to index {index} with a snapshot")
        }
        Fact::Installed { index, .. } => format!("starts from a snapshot up to index {index}"),
        Fact::Committed { index, .. } => format!("learns that index {index} is committed"),
        Fact::Applied { index, .. } => format!("applies the entry at index {index}"),
        Fact::Replicated { position } => format!("catches up to position {}", place(*position)),
        Fact::Custom { name, value: Value::Nil } => name.to_string(),
        Fact::Custom { name, value } => match members(name, value, run) {
            Some(members) => format!("counts {members} as members"),
            None => format!("{name} {value}"),
        },
        Fact::Sometimes { name } => format!("reaches {name}"),
    }
}

/// Whether a design defines the fact, so that its [`predicate`] is no clause, but its name and its value.
pub fn is_foreign(fact: &Fact, run: &Run) -> bool {
    let Fact::Custom { name, value } = fact else { return false };
    Reported::of(fact).is_none() && members(name, value, run).is_none()
}

/// The names of the members of a group, which a node of Raft notes as a list of numbers.
fn members(name: &str, value: &Value, run: &Run) -> Option<String> {
    let members = value.as_list().filter(|_| name == "members")?.iter();
    let name = |member: &Value| Some(text::node(run, member.as_integer()?.try_into().ok()?));
    Some(text::list(&members.map(name).collect::<Option<Vec<_>>>()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_have_names_and_other_values_stay_as_they_are() {
        let run = Run { nodes: vec!["n1".into(), "n2".into()], ..Run::default() };
        let said = |name: &str, value| {
            let fact = Fact::Custom { name: name.into(), value };
            clause(&FactRecord { ns: 0, node: 1, fact }, &run)
        };
        let both = || Value::list([0, 1].map(Value::Integer));
        assert_eq!(said("members", both()), "n2 counts n1 and n2 as members");
        assert_eq!(said("seen", both()), "n2 seen [0, 1]");
        assert_eq!(said("members", Value::Integer(2)), "n2 members 2");
    }
}
