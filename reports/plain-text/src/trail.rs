//! The trail of a value through a running system: the messages and the lines of logs that contain it. Wrack follows the row
//! that broke an invariant, an element that was lost, and a message that a queue has lost or doubled.

use wrack_guarantees::Code;
use wrack_guarantees::explanation::is_excess;
use wrack_history::event::{Event, EventKind, Mention};
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, History, Operation, Run, SmolStr};

use crate::members::Summary;
use crate::{asserted, summary, text};

/// The most messages and lines of a trail. A longer one has gaps.
pub const SHOWN_MAX: usize = 16;

/// The first `add` that an anomaly calls lost. No other operation has its value.
fn lost_add<'a>(history: &'a History, anomaly: &Anomaly) -> Option<&'a Operation> {
    let named = anomaly.operations.iter().filter_map(|id| history.operation(*id));
    named
        .filter(|one| anomaly.code == Code::Lost && one.function == "add")
        .min_by_key(|one| one.invoke)
}

/// The first change with a value of its own that an anomaly calls lost or doubled.
pub fn followed<'a>(history: &'a History, anomaly: &Anomaly) -> Option<&'a Operation> {
    let named = anomaly.operations.iter().filter_map(|id| history.operation(*id));
    let published = named.filter(|one| anomaly.code == Code::Queue && one.function == "publish");
    lost_add(history, anomaly).or(published.min_by_key(|one| one.invoke))
}

/// The subject of its mentions: `add 68`.
pub fn subject(add: &Operation) -> SmolStr {
    format!("{} {}", add.function, add.argument).into()
}

/// The subject of the repeated requests that may explain why a read of a key shows too much.
pub fn retry_subject(anomaly: &Anomaly) -> Option<SmolStr> {
    let key = anomaly.key.as_ref()?;
    is_excess(anomaly).then(|| format!("a retried change to {key}").into())
}

/// The trail of what an anomaly is about, in order of time.
pub fn of<'a>(run: &'a Run, anomaly: &Anomaly) -> Vec<(&'a Event, &'a Mention)> {
    let change = || followed(&run.history, anomaly).map(subject);
    let subject =
        asserted::name(run, anomaly).cloned().or_else(change).or_else(|| retry_subject(anomaly));
    subject.map(|subject| mentions(run, &subject)).unwrap_or_default()
}

/// The trail of the first lost element that has one.
pub fn of_loss(run: &Run) -> Option<Summary> {
    summary::anomalies(run).into_iter().find_map(|anomaly| {
        let subject = subject(lost_add(&run.history, anomaly)?);
        let (words, lines) = (format!("{subject} was lost"), lines(run, &subject));
        (!lines.is_empty()).then_some(Summary { words, lines })
    })
}

/// `1.020 s worker ⇒ provider: POST /charges {"order": 7}`, for each mention.
pub(crate) fn lines(run: &Run, subject: &str) -> Vec<SmolStr> {
    let line = |(record, Mention { to, text, is_repeated, .. }): (&Event, &Mention)| {
        let to = to.map_or("logged".into(), |to| format!("⇒ {}", text::node(run, to)));
        let again = if *is_repeated { ", again" } else { "" };
        let (at, from) = (text::moment(record.ns), text::node(run, record.node));
        format!("{at} {from} {to}{again}: {text}").into()
    };
    mentions(run, subject).into_iter().map(line).collect()
}

fn mentions<'a>(run: &'a Run, subject: &str) -> Vec<(&'a Event, &'a Mention)> {
    let mention = |event: &'a Event| match &event.kind {
        EventKind::Mention(mention) if mention.subject == subject => Some((event, mention)),
        _ => None,
    };
    let mut all = Vec::from_iter(run.events.iter().filter_map(mention));
    all.order_by(|(record, _)| record.ns);
    all
}
