//! The documented keys of `picture.json`, which store log lines and syncs as marks with a text.

use serde::{Deserialize, Serialize};
use wrack_history::event::{LogEntry, LogLine, Stall, StallPoint};
use wrack_history::picture::{
    Budget, Cause, Causes, DiskSync, Mark, Message, Metric, Series, SpaceTime, Story,
};
use wrack_history::sort::OrderBy;
use wrack_history::{Picture, TracedMessage, duration};
use wrack_plain_text::{cause, log};

use crate::objectives;

const SYNCED: &str = "syncs its disk";
const SYNC_FAILED: &str = "fails to sync its disk";
/// The beginning of the log lines that Wrack wrote.
const OF_WRACK: &str = "wrack: ";

/// The keys, in the order of the file.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct PictureKeys {
    series: Vec<Series>,
    metrics: Vec<Metric>,
    budget: Option<Budget>,
    space_time: Option<SpaceTime>,
    stories: Vec<Story>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    logs: Vec<Mark>,
    #[serde(skip_serializing_if = "Option::is_none")]
    causes: Option<Causes>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    why: Vec<CauseKeys>,
}

/// An entry of the key `why`: a cause in words.
#[derive(Serialize, Deserialize)]
struct CauseKeys {
    anomalies: Vec<u32>,
    text: String,
    faults: Vec<u32>,
}

impl From<Picture> for PictureKeys {
    fn from(mut picture: Picture) -> Self {
        if let Some(space_time) = &mut picture.space_time {
            // What a node reports at the time of a sync follows from it.
            space_time.marks.splice(..0, picture.syncs.iter().map(mark_of_sync));
            space_time.marks.order_by(|mark| mark.ns);
        }
        Self {
            logs: picture.logs.iter().map(mark_of_line).collect(),
            space_time: picture.space_time,
            series: picture.series,
            metrics: picture.metrics,
            budget: picture.budget,
            stories: picture.stories,
            causes: picture.causes,
            why: picture.why.into_iter().map(Into::into).collect(),
        }
    }
}

impl From<PictureKeys> for Picture {
    fn from(mut picture: PictureKeys) -> Self {
        let mut syncs = Vec::new();
        if let Some(space_time) = &mut picture.space_time {
            let marks = space_time.marks.extract_if(.., |mark| sync_of_mark(mark).is_some());
            syncs.extend(marks.filter_map(|mark| sync_of_mark(&mark)));
            for message in &mut space_time.messages {
                add_missing_kind(message);
                unwrap_message(message);
            }
        }
        Self {
            logs: picture.logs.into_iter().map(line_of_mark).collect(),
            syncs,
            objectives: objectives::take_charts(&mut picture.series),
            space_time: picture.space_time,
            series: picture.series,
            metrics: picture.metrics,
            budget: picture.budget,
            stories: picture.stories,
            causes: picture.causes,
            why: picture.why.into_iter().map(Into::into).collect(),
            ..Self::default()
        }
    }
}

impl From<Cause> for CauseKeys {
    fn from(Cause { anomalies, account, faults, .. }: Cause) -> Self {
        Self { anomalies, text: cause::paragraph(&account), faults }
    }
}

impl From<CauseKeys> for Cause {
    fn from(CauseKeys { anomalies, text, faults }: CauseKeys) -> Self {
        mark_unexplained(Self { anomalies, account: text.into(), faults, ..Self::default() })
    }
}

/// Earlier releases said only in the summary that they had found no mechanism.
pub(crate) fn mark_unexplained(mut cause: Cause) -> Cause {
    let starts = ["Cause not found", "Wrack could not find the cause"];
    cause.account.is_unexplained |=
        starts.iter().any(|start| cause.account.summary.starts_with(start));
    cause
}

fn mark_of_sync(&DiskSync { ns, node, has_failed }: &DiskSync) -> Mark {
    Mark { ns, node, text: if has_failed { SYNC_FAILED } else { SYNCED }.into() }
}

fn sync_of_mark(Mark { ns, node, text }: &Mark) -> Option<DiskSync> {
    let has_failed = text == SYNC_FAILED;
    (has_failed || text == SYNCED).then_some(DiskSync { ns: *ns, node: *node, has_failed })
}

fn mark_of_line(LogLine { ns, node, entry }: &LogLine) -> Mark {
    Mark { ns: *ns, node: *node, text: log::line(entry).into() }
}

fn line_of_mark(Mark { ns, node, text }: Mark) -> LogLine {
    let entry = match text.strip_prefix(OF_WRACK) {
        Some(note) if let Some(stall) = stall(note) => LogEntry::Stall(Box::new(stall)),
        Some(_) => LogEntry::Stored(text),
        None => LogEntry::Output(text),
    };
    LogLine { ns, node, entry }
}

/// Reads `db stalls for 1ms between read and write, in flush (log.c:12)`.
fn stall(note: &str) -> Option<Stall> {
    let (program, rest) = note.split_once(" stalls for ")?;
    let (length, rest) = rest.split_once(' ')?;
    let (point, call_site) = match rest.split_once(", ") {
        Some((point, call_site)) => (point, Some(call_site.into())),
        None => (rest, None),
    };
    let point = match point {
        "in memory" => StallPoint::InMemory { is_contended: false },
        "in contended memory" => StallPoint::InMemory { is_contended: true },
        _ => {
            let (previous, next) = point.strip_prefix("between ")?.split_once(" and ")?;
            StallPoint::BeforeCall { previous_call: previous.into(), next_call: next.into() }
        }
    };
    Some(Stall {
        program: program.into(),
        length_ns: duration::parse(length).ok()?,
        point,
        call_site,
        stack: None,
    })
}

/// Earlier releases stored the kind of a message only in its text.
fn add_missing_kind(message: &mut Message) {
    if message.kind.is_empty() {
        message.kind = TracedMessage::in_text(&message.text).kind;
    }
}

/// Earlier releases wrote the variants around a message: `Peer(Append(Append { term: 2 }))`.
fn unwrap_message(message: &mut Message) {
    let is_wrapper = |text: &str| text.starts_with("Peer(") || text.starts_with("Response(");
    let Some(start) = message.text.find(&format!("{} {{", message.kind)) else { return };
    let outer = &message.text[..start];
    if is_wrapper(outer) && outer.chars().all(|it| it.is_alphanumeric() || it == '(') {
        message.text = message.text[start..].trim_end_matches(')').into();
    }
}
