//! Finds the messages and the lines of logs that contain the value which has broken an invariant, or which was lost.
//!
//! A number such as 7 occurs everywhere. So those places come first where it follows a word of the invariant, as in
//! `"order": 7` or `/orders/7`.

mod requests;
mod resent;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use requests::Request;
use wrack_history::duration::MILLISECOND;
use wrack_history::event::{Event, EventKind, LogLine, Mention, Row};
use wrack_history::sort::OrderBy;
use wrack_history::{Judgement, NodeIndex, Operation, SmolStr};
use wrack_plain_text::text::{self, clip, counted};
use wrack_plain_text::trail::{self, SHOWN_MAX};
use wrack_runner::Record;
use wrack_runner::clients::final_sessions;
use wrack_scenario::System;
use wrack_scenario::system::Provider;
use wrack_wire::{Message, messages};

use super::log_errors;
use crate::http_call::repeated_field;

const LOSSES_MAX: usize = 32;
/// What happens within this time probably belongs together.
const NEAR_NS: u64 = 100 * MILLISECOND;
/// From this length on, a value with a digit is not found by chance.
const DISTINCT_CHARS: usize = 6;
/// The number of characters that are shown of the beginning of a long message, and on each side of the value.
const AROUND_CHARS: usize = 70;
/// Words that begin requests which change nothing.
const READS: [&str; 3] = ["get", "head", "select"];

/// A value whose mentions are wanted.
struct Wanted {
    subject: SmolStr,
    values: Vec<SmolStr>,
    labels: BTreeSet<String>,
    /// Whether nothing is better than mentions that may all be by chance.
    needs_label: bool,
    time: RangeInclusive<u64>,
    /// The member that was asked.
    asked: NodeIndex,
    /// The field by which that member, a mock, was asked for duplicates.
    repeated_field: Option<String>,
}

impl Wanted {
    /// `None` unless the message may change something.
    fn request<'a>(&self, system: &System, message: &'a Message) -> Option<Request<'a>> {
        let to = message.to.filter(|_| may_change(message))?;
        let field = self.repeated_field.as_deref().filter(|_| to == self.asked);
        Some(Request::new(message, mock(system, to), field))
    }

    /// Like [`is_labelled`]. In a call to a mock only the repeated field counts, however it is encoded.
    fn matches(&self, system: &System, message: &Message, value: &str) -> Option<bool> {
        if self.repeated_field.is_some()
            && message.to == Some(self.asked)
            && let Some(subject) = self.request(system, message).and_then(|request| request.subject)
        {
            return places(&subject, value).next().map(|_| true);
        }
        is_labelled(message, value, &self.labels)
    }

    /// Whether the member that was asked got one request with a labelled value several times, and no other.
    fn is_one_repeated_request(&self, system: &System, matches: &[(bool, &Message)]) -> bool {
        let received = matches
            .iter()
            .filter(|(is_labelled, message)| *is_labelled && message.to == Some(self.asked));
        let requests =
            Vec::from_iter(received.filter_map(|(_, message)| self.request(system, message)));
        requests.len() > 1 && requests.iter().all(|request| request.repeats(&requests[0]))
    }
}

fn mock(system: &System, node: NodeIndex) -> Option<&Provider> {
    system.kinds.iter().find(|kind| kind.members.contains(&node.into()))?.provider.as_ref()
}

/// Adds the mentions of each broken invariant, of the first lost elements and of retried changes to the events.
pub(crate) fn add_trails(system: &System, judgements: &[Judgement], record: &mut Record) {
    let all_wanted = [rows(system, record), losses(system, judgements, record)];
    let all_wanted = Vec::from_iter(all_wanted.into_iter().flatten());
    let excesses = resent::first_excesses(judgements, record);
    if all_wanted.is_empty() && excesses.is_empty() {
        return;
    }
    let all = candidates(system, record);
    for (subject, anomaly) in excesses {
        let mentions = resent::retry_mentions(system, record, &all, anomaly, &subject);
        record.events.extend(mentions.into_iter().flatten());
    }
    for wanted @ Wanted { subject, labels, .. } in &all_wanted {
        let Some(Chosen { value, messages, left_out }) = choose(system, &all, wanted) else {
            continue;
        };
        let mut requests = Vec::new();
        let mut add = |ns, node, mention| {
            let kind = EventKind::Mention(Mention { subject: subject.clone(), ..mention });
            record.events.push(Event { ns, node, kind });
        };
        for message @ Message { ns, from, to, .. } in messages.iter().copied() {
            let text = excerpt(&message.masked(&record.redactor, value), value, labels).into();
            let request = wanted.request(system, message);
            let mention = request.as_ref().map(|request| request.mention(&requests));
            add(*ns, *from, Mention { to: *to, text, ..mention.unwrap_or_default() });
            requests.extend(request);
        }
        if let Some((node, error)) = error_at_end(&messages, &record.logs) {
            let text = clip(&error.title, 2 * AROUND_CHARS).into();
            add(error.ns, node, Mention { text, is_error: true, ..Mention::default() });
        }
        let more = counted(left_out as u64, "further messages");
        let note = || format!("not shown for \"{subject}\": {more} with {value}");
        record.note((left_out > 0 && !wanted.needs_label).then(|| EventKind::Note(note().into())));
    }
}

/// The first row of each broken invariant.
fn rows(system: &System, record: &Record) -> Vec<Wanted> {
    let wanted = |event: &Event| {
        let EventKind::Row(row) = &event.kind else { return None };
        let invariant = system.invariants.iter().find(|invariant| invariant.name == row.invariant);
        Some(Wanted {
            labels: labels(system, row),
            subject: row.invariant.clone(),
            values: row.values.clone(),
            needs_label: false,
            time: 0..=event.ns,
            asked: event.node,
            repeated_field: invariant
                .and_then(|invariant| repeated_field(&invariant.query.request)),
        })
    };
    record.events.iter().filter_map(wanted).collect()
}

/// The first element that each anomaly has lost or doubled. Its labels are its key, and the word before `{value}` in its
/// request.
fn losses(system: &System, judgements: &[Judgement], record: &Record) -> Vec<Wanted> {
    let anomalies = judgements.iter().flat_map(|judgement| &judgement.anomalies);
    let adds = anomalies.filter_map(|anomaly| trail::followed(&record.recording.history, anomaly));
    let adds = BTreeMap::from_iter(adds.map(|add| (add.id, add)));
    let wanted = |add: &Operation| {
        let steps = system.client.procedures_of(&add.function).flat_map(|one| &one.steps);
        let texts = steps.flat_map(|step| step.body.iter().chain([&step.request]));
        let labels = texts.filter_map(|text| words(text.split_once("{value}")?.0).next_back());
        Wanted {
            subject: trail::subject(add),
            values: vec![add.argument.to_string().into()],
            labels: labels.chain(Some(add.key.to_string()).filter(|key| !key.is_empty())).collect(),
            needs_label: true,
            time: add.invoke.ns..=u64::MAX,
            asked: entry(system, record, add),
            repeated_field: None,
        }
    };
    adds.into_values().take(LOSSES_MAX).map(wanted).collect()
}

/// The first error that a member logged right after it sent or got one of the last of these messages, with that member.
fn error_at_end(messages: &[&Message], logs: &[LogLine]) -> Option<(NodeIndex, log_errors::Found)> {
    let end_ns = messages.last()?.ns;
    let last = messages.iter().filter(|one| one.ns + NEAR_NS >= end_ns);
    let ends = last.flat_map(|one| one.to.map(|to| [(one.from, one.ns), (to, one.ns)])).flatten();
    let error = |(node, ns): (NodeIndex, u64)| {
        let own = logs.iter().filter(|line| line.node == node);
        let found = log_errors::find(own.filter(|line| (ns..ns + NEAR_NS).contains(&line.ns)));
        Some((node, found.into_iter().next()?))
    };
    // Only the last message of a member counts.
    BTreeMap::from_iter(ends).into_iter().filter_map(error).min_by_key(|(_, error)| error.ns)
}

/// All messages and lines in order of time, but not those by which Wrack has looked at the system.
fn candidates(system: &System, record: &Record) -> Vec<Message> {
    let mut all = messages(&record.samples.transfers);
    // The relay of a provider has added the plain text of what is encrypted.
    let has_tls = |node| mock(system, node).is_some_and(|mock| mock.has_tls);
    all.retain(|one| !one.start.is_empty() || !(has_tls(one.from) || one.to.is_some_and(has_tls)));
    let first_client = system.nodes.len() as NodeIndex;
    if record.samples.transfers.is_empty() {
        let sent = |one: &Operation| Message {
            ns: one.invoke.ns,
            from: first_client + one.client(record.clients) as NodeIndex,
            to: Some(entry(system, record, one)),
            body: text::operation(one, true),
            ..Message::default()
        };
        all.extend(record.recording.history.operations.iter().map(sent));
    }
    let first_reader = first_client + final_sessions(record).start as NodeIndex;
    all.retain(|one| one.from.max(one.to.unwrap_or(0)) < first_reader);
    all.extend(record.logs.iter().filter_map(|line| {
        let body = line.output()?.trim().into();
        Some(Message { ns: line.ns, from: line.node, body, ..Message::default() })
    }));
    all.order_by(|message| message.ns);
    all
}

/// The member that answered an operation, or else that of its client.
fn entry(system: &System, record: &Record, operation: &Operation) -> NodeIndex {
    let to = &system.client.to;
    let answered =
        record.events.iter().find(|one| to.len() > 1 && one.answered() == Some(operation.id));
    answered.map_or(to[operation.client(record.clients) as usize % to.len()] as NodeIndex, |one| {
        one.node
    })
}

/// The words behind which a value of this row is likely to mean the same.
fn labels(system: &System, row: &Row) -> BTreeSet<String> {
    const OF_GRAMMAR: &str =
        "and are each every for from get has have limit not select the where with";
    let invariant = system.invariants.iter().filter(|one| one.name == row.invariant);
    let queries = invariant.flat_map(|one| one.query.value.iter().chain([&one.query.request]));
    let names = row.names.iter().chain([&row.invariant]).map(|name| name.as_str());
    let words = names.chain(queries.map(String::as_str)).flat_map(words);
    let is_label =
        |word: &String| word.len() > 2 && OF_GRAMMAR.split(' ').all(|other| other != word);
    words.filter(is_label).chain(["id".into()]).collect()
}

/// The words of a text in lower case and in the singular. `orderId` ends in `id`.
fn words(text: &str) -> impl DoubleEndedIterator<Item = String> {
    text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()).map(|word| {
        let word = if word.ends_with("Id") || word.ends_with("ID") { "id" } else { word };
        word.to_lowercase().trim_end_matches('s').into()
    })
}

struct Chosen<'a> {
    value: &'a str,
    messages: Vec<&'a Message>,
    left_out: usize,
}

/// The messages with the first value of the row that has a label somewhere, or else that occurs at all. Where the value
/// has a label, it counts without one only at about the same time. If there are many, those to the member that was asked
/// are preferred. A value that leads to a duplicate request beats all others.
fn choose<'a>(system: &System, all: &'a [Message], wanted: &'a Wanted) -> Option<Chosen<'a>> {
    let Wanted { values, labels, time, asked, needs_label, .. } = wanted;
    let matches = values.iter().map(|value| {
        let within = all.iter().filter(|one| time.contains(&one.ns));
        let with = within.filter_map(|one| Some((wanted.matches(system, one, value)?, one)));
        (value.as_str(), Vec::from_iter(with))
    });
    let matches = matches.filter(|(_, with)| !with.is_empty());
    let (value, mut with) = matches.min_by_key(|(_, with)| {
        (!wanted.is_one_repeated_request(system, with), with.iter().all(|(is_it, _)| !is_it))
    })?;
    let count = with.len();
    let sure = Vec::from_iter(with.iter().filter(|(is_it, _)| *is_it).map(|(_, one)| one.ns));
    let is_near = |ns: u64| sure.iter().any(|sure_ns| sure_ns.abs_diff(ns) <= NEAR_NS);
    with.retain(|(_, one)| if sure.is_empty() { !needs_label } else { is_near(one.ns) });
    // Each read of a list would show the row again.
    let mut said = BTreeSet::new();
    with.retain(|(_, one)| {
        one.is_request
            || one.to.is_none()
            || said.insert((one.from, &one.start, near(&one.body, value, labels)))
    });
    if with.len() > SHOWN_MAX && with.iter().any(|(is_labelled, _)| *is_labelled) {
        with.retain(|(is_labelled, _)| *is_labelled);
    }
    with.order_by(|(_, one)| (!may_change(one), one.to != Some(*asked)));
    let mut messages = Vec::from_iter(with.into_iter().take(SHOWN_MAX).map(|(_, one)| one));
    messages.order_by(|one| one.ns);
    (!messages.is_empty()).then(|| Chosen { value, left_out: count - messages.len(), messages })
}

/// What a text says of the value: the rest of its object.
fn near(text: &str, value: &str, labels: &BTreeSet<String>) -> Option<String> {
    text[best_place(text, value, labels)?..]
        .split(['}', ']'])
        .next()
        .map(|rest| clip(rest, AROUND_CHARS))
}

/// The first place of the value behind a label, or else the first one.
fn best_place(text: &str, value: &str, labels: &BTreeSet<String>) -> Option<usize> {
    places(text, value).min_by_key(|at| !ends_in_label(&text[..*at], labels))
}

/// The word that names a value behind this text. A number or a comma ends its reach.
fn last_word(text: &str) -> Option<String> {
    words(text.rsplit(|c: char| c.is_ascii_digit() || c == ',').next()?).next_back()
}

fn ends_in_label(text: &str, labels: &BTreeSet<String>) -> bool {
    // A key has digits, as in `k0_68`.
    let last = text.rsplit(|c: char| !c.is_alphanumeric()).find(|word| !word.is_empty());
    last_word(text).into_iter().chain(last.map(Into::into)).any(|it| labels.contains(&it))
}

/// Whether the value stands behind a label, or needs none; `None` if the message does not contain it.
fn is_labelled(message: &Message, value: &str, labels: &BTreeSet<String>) -> Option<bool> {
    let is_distinct = value.len() >= DISTINCT_CHARS && value.contains(|c: char| c.is_ascii_digit());
    let has_label = |before: &str| is_distinct || ends_in_label(before, labels);
    let parts = [&message.start, &message.body].into_iter().chain(&message.fields);
    let is_log = message.to.is_none();
    let is_about_another = || parts.clone().any(|part| has_labelled_number(part, labels));
    let found = parts
        .clone()
        .flat_map(|part| places(part, value).map(|at| (&part[..at], &part[at + value.len()..])));
    found
        .filter_map(|(before, after)| {
            let is_labelled = has_label(before);
            let is_noise = is_log && is_process_id(before, after, is_labelled)
                || !is_labelled && ends_in_prefix(before)
                || !is_labelled && last_word(before).is_some() && is_about_another();
            (!is_noise).then_some(is_labelled)
        })
        .max()
}

/// Whether a number behind this text is part of a name, as in `payment_7`.
fn ends_in_prefix(text: &str) -> bool {
    text.strip_suffix(['_', '-']).is_some_and(|rest| rest.ends_with(char::is_alphabetic))
}

/// Whether any number stands behind a word that is a label. The other fields of such a message are about that number.
fn has_labelled_number(text: &str, labels: &BTreeSet<String>) -> bool {
    let befores = text.match_indices(|c: char| c.is_ascii_digit()).map(|(at, _)| &text[..at]);
    befores
        .filter(|before| !before.ends_with(char::is_alphanumeric))
        .any(|before| last_word(before).is_some_and(|word| labels.contains(&word)))
}

/// Whether the number between these parts of a log line looks like a process id: `[7] FATAL`, `pid=7`, or Redis's `7:M`.
fn is_process_id(before: &str, after: &str, is_labelled: bool) -> bool {
    let is_bracketed =
        before.ends_with('[') && (after.starts_with("] ") || after.starts_with("]:"));
    let is_prefix = before.is_empty() && after.starts_with(':');
    let name =
        before.trim_end_matches([' ', '=', ':', '"']).rsplit(|c: char| !c.is_alphabetic()).next();
    // `PID` would pass for the label `id`.
    let is_named = name.is_some_and(|name| name.eq_ignore_ascii_case("pid"));
    is_named || !is_labelled && (is_bracketed || is_prefix)
}

/// The offsets at which a text has the value, and not a longer word or number.
fn places(text: &str, value: &str) -> impl Iterator<Item = usize> {
    let goes_on = |mut side: &mut dyn Iterator<Item = char>| match (&mut side).next() {
        Some('.' | ':') => side.next().is_some_and(|c| c.is_ascii_digit()),
        next => next.is_some_and(char::is_alphanumeric),
    };
    text.match_indices(value).map(|(at, _)| at).filter(move |at| {
        let (before, after) = (&text[..*at], &text[at + value.len()..]);
        // `$7` is a parameter of SQL.
        !before.ends_with('$')
            && !goes_on(&mut before.chars().rev())
            && !goes_on(&mut after.chars())
    })
}

fn may_change(Message { start, body, is_request, .. }: &Message) -> bool {
    let mut first = words(if start.is_empty() { body } else { start }).filter(|one| one.len() > 2);
    *is_request && first.next().is_none_or(|verb| !READS.contains(&verb.as_str()))
}

/// The first line, the header fields with the value, and the beginning of the body and its part with the value.
fn excerpt(message: &Message, value: &str, labels: &BTreeSet<String>) -> String {
    let body = &message.body;
    let at = best_place(body, value, labels).unwrap_or(0);
    let from = body[..at].char_indices().nth_back(AROUND_CHARS).map_or(0, |(from, _)| from);
    let body = match from > AROUND_CHARS {
        true => clip(body, AROUND_CHARS / 2) + &clip(&body[from..], 2 * AROUND_CHARS + value.len()),
        false => clip(body, at + 2 * AROUND_CHARS),
    };
    let fields = message.fields.iter().filter(|field| places(field, value).next().is_some());
    let fields = fields.map(|field| format!("[{}]", clip(field, 2 * AROUND_CHARS)));
    let parts = [clip(&message.start, 2 * AROUND_CHARS)].into_iter().chain(fields).chain([body]);
    Vec::from_iter(parts.filter(|part| !part.is_empty())).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_counts_as_a_whole_and_more_behind_a_label() {
        let labels = ["order".into(), "id".into(), "k0".into()].into();
        let check = |value, expected, bodies: &[&str]| {
            for body in bodies {
                let message = Message { body: (*body).into(), ..Message::default() };
                assert_eq!(is_labelled(&message, value, &labels), expected, "{body}");
            }
        };
        let labelled = ["{\"order\":7}", "GET /orders/7", "where id = 7.", "orderId=7", "order-7"];
        check("7", Some(true), &labelled);
        check("7", Some(false), &["{\"amount\": 7}", "(7,)", "order 3 7"]);
        check("7", None, &["{\"order\": 3, \"amount\": 7}", "executed as payments_7", "worker-7"]);
        check("7", None, &["order 17", "order 7.5", "10.77.0.7", "12:7", "$7 payload", "k7"]);
        check("7", Some(true), &["job:k0_7", "PUT /k0/7"]);
        check("7", Some(false), &["job:k10_7", "k0 3 7"]);
        check("7", None, &["UTC [7] FATAL: starting up", "app[7]: done", "7:M ready", "(PID 7)"]);
        check("7", Some(true), &["UTC [7] LOG: order 7", "orders [7] failed", "shopId=7"]);
        check("ch_91ab", Some(true), &["refund ch_91ab"]);
    }
}
