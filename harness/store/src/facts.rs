//! Events, and the data of a whole run, as custom facts whose names begin with `wrack.`.
//!
//! The value of each is a list of its fields.

mod field;

use field::Field;
use wrack_history::event::{Event, EventKind, MemberEvent};
use wrack_history::{Fact, FactRecord, Run, SmolStr, Value};
use wrack_plain_text::note::sentence;
use wrack_plain_text::order::{self, Entry};

const PREFIX: &str = "wrack.";
/// Starts the stored message of a failed assertion that is an excess.
const EXCESS: &str = "too many: ";

/// The facts of a run, with its events between them, and the data of the whole run at their end.
pub(crate) fn to_stored(run: &Run) -> Vec<FactRecord> {
    let record = |entry| match entry {
        Entry::Fact(record) => record.clone(),
        Entry::Event(event) => {
            FactRecord { ns: event.ns, node: event.node, fact: fact(&event.kind) }
        }
    };
    let mut facts = Vec::from_iter(order::merge(&run.facts, &run.events).into_iter().map(record));
    for record in &mut facts {
        if let Fact::AssertionFailed { message, is_excess, .. } = &mut record.fact
            && std::mem::take(is_excess)
        {
            *message = format!("{EXCESS}{message}").into();
        }
    }
    let at_end = |fact| FactRecord { ns: run.phases.end_ns, node: 0, fact };
    facts.extend(run.had_overtime.then(|| at_end(custom("overtime", Value::Nil))));
    facts.extend(run.demand.iter().map(|demand| at_end(custom("demand", demand.write()))));
    let misses = run.expected_misses.iter();
    facts.extend(misses.map(|name| at_end(custom("expected-miss", name.as_str().into()))));
    let refusal = run.refusal.iter().filter_map(|refusal| serde_json::to_string(refusal).ok());
    facts.extend(refusal.map(|json| at_end(custom("refusal", Value::Text(json.into())))));
    facts
}

/// Gives a run these facts, and what those of Wrack among them stand for.
pub(crate) fn read_stored(facts: Vec<FactRecord>, run: &mut Run) {
    for mut record in facts {
        if let Fact::AssertionFailed { message, is_excess, .. } = &mut record.fact
            && let Some(rest) = message.strip_prefix(EXCESS)
        {
            (*message, *is_excess) = (rest.into(), true);
        }
        if read_record(&record, run).is_none() {
            run.facts.push(record);
        }
    }
}

/// `None` if it is a fact of a node.
fn read_record(FactRecord { ns, node, fact }: &FactRecord, run: &mut Run) -> Option<()> {
    let Fact::Custom { name, value } = fact else { return None };
    let event = |kind| Event { ns: *ns, node: *node, kind };
    match name.strip_prefix(PREFIX) {
        Some("overtime") => run.had_overtime = true,
        Some("demand") => run.demand = Some(Field::read(value)?),
        Some("expected-miss") => run.expected_misses.push(SmolStr::read(value)?.into()),
        Some("refusal") => run.refusal = serde_json::from_str(&SmolStr::read(value)?).ok(),
        Some(name) => run.events.push(event(event_kind(name, value)?)),
        // Only runs of programs for Maelstrom count the messages between nodes, and programs define no facts.
        None if run.peer_messages.is_some() => {
            run.events.push(event(EventKind::Remark(name.clone())))
        }
        None => return None,
    }
    Some(())
}

fn custom(name: &str, value: Value) -> Fact {
    Fact::Custom { name: format!("{PREFIX}{name}").into(), value }
}

fn fact(kind: &EventKind) -> Fact {
    let (name, value) = match kind {
        EventKind::Member(MemberEvent::Exited(exit)) => ("exited", exit.write()),
        EventKind::Member(MemberEvent::Damaged(damage)) => ("damaged", damage.write()),
        EventKind::Member(MemberEvent::GivenUp) => ("given-up", Value::Nil),
        EventKind::Member(MemberEvent::NotRestarted) => ("not-restarted", Value::Nil),
        EventKind::Stack(backtrace) => ("stack", backtrace.write()),
        EventKind::Place(passed) => ("place", passed.write()),
        EventKind::Answer { operation } => ("answer", operation.write()),
        EventKind::Results { function, count } => {
            ("results", Value::pair(function.write(), count.write()))
        }
        EventKind::Level { name, holds } => ("level", Value::pair(name.write(), holds.write())),
        EventKind::Program { path, hash } => ("program", Value::pair(path.write(), hash.write())),
        EventKind::Settling(settling) => ("settling", settling.write()),
        EventKind::Stuck { operation } => ("stuck", operation.write()),
        EventKind::ExitPolicy(policy) => ("exit-policy", policy.write()),
        EventKind::Outage(outage) => ("outage", outage.write()),
        EventKind::Unanswered(attempt) => ("unanswered", attempt.write()),
        EventKind::Errors(errors) => ("errors", errors.write()),
        EventKind::Subscription(subscription) => {
            let json = serde_json::to_string(subscription).expect("it is plain data");
            ("subscription", Value::Text(json.into()))
        }
        EventKind::TestRun(run) => {
            let json = serde_json::to_string(run).expect("it is plain data");
            ("test-run", Value::Text(json.into()))
        }
        EventKind::Sampled(sampled) => ("sampled", sampled.write()),
        EventKind::Row(row) => ("row", row.write()),
        EventKind::Mention(mention) => ("mention", mention.write()),
        EventKind::Assertion(assertion) => ("assertion", assertion.write()),
        EventKind::ActionFailed { action, error } => {
            ("action-failed", Value::pair(action.write(), error.write()))
        }
        EventKind::Finished => ("finished", Value::Nil),
        EventKind::LateStart => ("late-start", Value::Nil),
        EventKind::Note(note) => ("note", SmolStr::from(sentence(note)).write()),
        EventKind::Remark(remark) => {
            return Fact::Custom { name: remark.clone(), value: Value::Nil };
        }
    };
    custom(name, value)
}

fn event_kind(name: &str, value: &Value) -> Option<EventKind> {
    Some(match name {
        "exited" => EventKind::Member(MemberEvent::Exited(Field::read(value)?)),
        "damaged" => EventKind::Member(MemberEvent::Damaged(Field::read(value)?)),
        "given-up" => EventKind::Member(MemberEvent::GivenUp),
        "not-restarted" => EventKind::Member(MemberEvent::NotRestarted),
        "stack" => EventKind::Stack(Field::read(value)?),
        "place" => EventKind::Place(Field::read(value)?),
        "answer" => EventKind::Answer { operation: Field::read(value)? },
        "results" => {
            Field::read(value).map(|(function, count)| EventKind::Results { function, count })?
        }
        "level" => Field::read(value).map(|(name, holds)| EventKind::Level { name, holds })?,
        "program" => Field::read(value).map(|(path, hash)| EventKind::Program { path, hash })?,
        "settling" => EventKind::Settling(Field::read(value)?),
        "stuck" => EventKind::Stuck { operation: Field::read(value)? },
        "exit-policy" => EventKind::ExitPolicy(Field::read(value)?),
        "outage" => EventKind::Outage(Field::read(value)?),
        "unanswered" => EventKind::Unanswered(Field::read(value)?),
        "errors" => EventKind::Errors(Field::read(value)?),
        "subscription" => {
            EventKind::Subscription(serde_json::from_str(&SmolStr::read(value)?).ok()?)
        }
        "test-run" => EventKind::TestRun(serde_json::from_str(&SmolStr::read(value)?).ok()?),
        "sampled" => EventKind::Sampled(Field::read(value)?),
        "row" => EventKind::Row(Field::read(value)?),
        "mention" => EventKind::Mention(Field::read(value)?),
        "assertion" => EventKind::Assertion(Field::read(value)?),
        "action-failed" => {
            Field::read(value).map(|(action, error)| EventKind::ActionFailed { action, error })?
        }
        "finished" => EventKind::Finished,
        "late-start" => EventKind::LateStart,
        "note" => EventKind::Note(crate::notes::from_sentence(Field::read(value)?)),
        _ => return None,
    })
}
