//! What the members of a running system sent in plain text: the body of an error, or a write that came too late.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use wrack_history::stack::Hit;
use wrack_history::trace::MessageContent;
use wrack_history::{TraceEvent, TraceKind};
use wrack_plain_text::text::{clip, moment};

use super::{Explanation, failed_test, members, served};
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::cause::test_runs;

const QUOTE_CHARS_MAX: usize = 160;
/// The length of `500 Internal Server Error`.
const STATUS_WORDS_MAX: usize = 4;
/// The commands of Redis, memcached, SQL and HTTP that replace a value.
const WRITES: [&str; 8] = ["set", "hset", "mset", "update", "insert", "replace", "put", "patch"];

/// The server error with a body that a member sent most often while the tests failed. Some members log nothing else.
pub fn error_response(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let failed = test_runs::of_anomaly(context.timeline.run, context.anomaly)?;
    let runner = *context.anomaly.nodes.first()?;
    let mut errors = BTreeMap::<_, (usize, &TraceEvent)>::new();
    for (event, text) in sent(context, failed.began_ns..=context.at_ns) {
        if event.peer == runner && is_server_error_with_body(text) {
            errors.entry((event.node, text)).or_insert((0, event)).0 += 1;
        }
    }
    let ((node, text), (_, first)) = errors.into_iter().max_by_key(|(_, (count, _))| *count)?;
    let (name, quote) = (context.name(node), clip(text, QUOTE_CHARS_MAX));
    let mut hits = members::hits(context);
    hits.retain(|hit| hit.stop.ns <= first.ns);
    let mut summary = format!("{name} answered the failing tests with: {quote}");
    if !context.happens_without_faults && context.needed().next().is_some() {
        summary = format!("{}, {summary}", failed_test::after(context, &hits, first.ns));
    }
    let words = format!("{name} sent that response at {}", moment(first.ns));
    let step = Sentence::at(first.ns, words).mistake(node, format!("answers {quote}"));
    Some(Explanation::new(summary, [step]).and(members::harm(context, &hits)))
}

/// A paused member resumed and wrote the anomaly's key before it heard from the store again, after another member had written it.
pub fn late_write(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let key = context.anomaly.key.as_deref().filter(|_| !context.is_outage())?;
    let timeline = context.timeline;
    let hits = members::hits(context);
    let pause = hits.iter().map(|hit| hit.stop).rfind(|stop| stop.hit == Hit::Pause)?;
    let since = sent(context, pause.ns + 1..=context.at_ns);
    let about_key = Vec::from_iter(since.filter(|(event, text)| {
        timeline.is_server(event.node)
            && timeline.is_server(event.peer)
            && words(text).any(|word| word == key)
    }));
    // A member that reads the key first acts on what it has just learned.
    let position = about_key.iter().position(|(event, _)| event.node == pause.node)?;
    let (late, text) = about_key[position];
    let is_earlier_write =
        |(event, text): &&(&TraceEvent, &str)| event.peer == late.peer && is_write(text);
    let (earlier, earlier_text) = about_key[..position].iter().rfind(is_earlier_write)?;
    if !is_write(text) {
        return None;
    }
    let [name, other, store] = [late.node, earlier.node, late.peer].map(|node| context.name(node));
    let [quote, earlier_quote] =
        [text, earlier_text].map(|text| clip(command(text), QUOTE_CHARS_MAX));
    let summary = format!(
        "After its pause, {name} wrote {key} without reading it again, although {other} had written it in the meantime"
    );
    let steps = [
        Sentence::at(
            earlier.ns,
            format!("{other} sent `{earlier_quote}` to {store} at {}", moment(earlier.ns)),
        )
        .state(earlier.node, format!("sends {earlier_quote}")),
        Sentence::at(late.ns, format!("{name} sent `{quote}` to {store} at {}", moment(late.ns)))
            .mistake(late.node, format!("sends {quote}")),
    ];
    Some(Explanation::new(summary, steps).and(served::operations(context)?))
}

/// The messages that were sent in a period, with their texts.
fn sent<'a>(
    context: &AnomalyContext<'a>,
    time: RangeInclusive<u64>,
) -> impl Iterator<Item = (&'a TraceEvent, &'a str)> + use<'a> {
    context.timeline.trace.with_contents().filter_map(move |(event, content)| {
        let MessageContent::Text(text) = content.message()? else { return None };
        (event.kind == TraceKind::Send && time.contains(&event.ns))
            .then_some((event, text.as_str()))
    })
}

/// The text of an HTTP response is its status, its reason and its body.
fn is_server_error_with_body(text: &str) -> bool {
    let status = words(text).next().and_then(|word| word.parse::<u16>().ok());
    status.is_some_and(|status| (500..600).contains(&status))
        && words(text).count() > STATUS_WORDS_MAX
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_in_word = |letter: char| letter.is_alphanumeric() || "-_:.".contains(letter);
    text.split(move |letter| !is_in_word(letter)).filter(|word| !word.is_empty())
}

fn is_write(text: &str) -> bool {
    words(command(text)).next().is_some_and(|verb| WRITES.contains(&verb.to_lowercase().as_str()))
}

/// A message of a protocol that Wrack has not recognised begins with its port.
fn command(text: &str) -> &str {
    let after_port = text.strip_prefix("port ").and_then(|rest| rest.split_once(' '));
    after_port.map_or(text, |(_, command)| command)
}
