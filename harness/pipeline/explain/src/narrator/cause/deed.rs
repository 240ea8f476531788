//! What a node did, in a few plain words and without the content of messages.

use wrack_history::fact::Reported;
use wrack_history::typed_trace::MessageContent;
use wrack_history::{Fact, TraceKind};
use wrack_plain_text::operation::request;
use wrack_plain_text::text;

use super::context::AnomalyContext;
use super::steps::Act;

/// An action for a sentence (`sent Mark to orders`), and for a label (`sends Mark to orders`).
pub(super) struct Deed {
    pub past: String,
    pub present: String,
}

impl Deed {
    fn new([present, past]: [&str; 2], object: &str) -> Self {
        Self { past: format!("{past} {object}"), present: format!("{present} {object}") }
    }

    /// `None` for bookkeeping, which would tell a reader nothing.
    pub fn of(context: &AnomalyContext<'_>, act: &Act<'_>) -> Option<Self> {
        let operation = act.operation(context);
        let what = operation.map_or("a request".into(), request);
        if let Some(record) = act.fact {
            return Self::of_fact(context, &record.fact, &what);
        }
        if let Some(MessageContent::Response { is_ok, .. }) = act.content.message() {
            let verb = if !is_ok {
                ["rejects", "rejected"]
            } else if operation.is_none_or(|operation| context.only_reads(operation)) {
                ["answers", "answered"]
            } else {
                ["acknowledges", "acknowledged"]
            };
            return Some(Self::new(verb, &what));
        }
        let object = format!("{} to {}", act.title(context), context.name(act.event.peer));
        (act.event.kind == TraceKind::Send).then(|| Self::new(["sends", "sent"], &object))
    }

    fn of_fact(context: &AnomalyContext<'_>, fact: &Fact, what: &str) -> Option<Self> {
        let (verb, object) = match fact {
            Fact::Effect { .. } => (["applies", "applied"], what.into()),
            Fact::Derived { key, value, .. } => (["sets", "set"], format!("{key} to {value}")),
            Fact::Durable { resource, version } => {
                (["stores", "stored"], format!("version {version} of {resource}"))
            }
            Fact::Truncated { from } => {
                (["truncates", "truncated"], format!("its log at entry {from}"))
            }
            Fact::Installed { index, .. } => {
                (["resets", "reset"], format!("its log to a snapshot at entry {index}"))
            }
            Fact::Committed { index, .. } => (["commits", "committed"], format!("entry {index}")),
            Fact::Voted { candidate, .. } => {
                (["votes", "voted"], format!("for {}", context.name(*candidate)))
            }
            Fact::Role { role, .. } => (["becomes", "became"], role.to_string()),
            Fact::Taken { queue, .. } => (["removes", "removed"], format!("{what} from {queue}")),
            Fact::Settled { committed: true, .. } => {
                (["commits", "committed"], format!("its part of {what}"))
            }
            Fact::Settled { .. } => (["aborts", "aborted"], format!("its part of {what}")),
            Fact::AssertionFailed { name, .. } => {
                (["fails", "failed"], format!("the check `{name}`"))
            }
            _ => match Reported::of(fact)? {
                Reported::Purged(entry) => {
                    (["deletes", "deleted"], format!("its entries up to {entry}"))
                }
                _ => return None,
            },
        };
        Some(Self::new(verb, &text::label(&object)))
    }
}
