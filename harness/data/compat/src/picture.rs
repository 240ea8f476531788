//! Pictures in their released form, which has log lines and syncs as marks with a text.

use wrack_history::event::{LogEntry, LogLine, Stall, StallPoint};
use wrack_history::picture::{Cause, DiskSync, Mark, Message};
use wrack_history::sort::OrderBy;
use wrack_history::{Picture, duration};
use wrack_plain_text::{cause, log};

use crate::{objectives, released};

const SYNCED: &str = "syncs its disk";
const SYNC_FAILED: &str = "fails to sync its disk";
/// The beginning of the log lines that Wrack wrote.
const OF_WRACK: &str = "wrack: ";

impl From<Picture> for released::Picture {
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

impl From<released::Picture> for Picture {
    fn from(mut picture: released::Picture) -> Self {
        picture.complete();
        let mut syncs = Vec::new();
        if let Some(space_time) = &mut picture.space_time {
            let marks = space_time.marks.extract_if(.., |mark| sync_of_mark(mark).is_some());
            syncs.extend(marks.filter_map(|mark| sync_of_mark(&mark)));
            space_time.messages.iter_mut().for_each(unwrap_message);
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

impl From<Cause> for released::Cause {
    fn from(Cause { anomalies, account, faults, .. }: Cause) -> Self {
        Self { anomalies, text: cause::paragraph(&account), faults }
    }
}

impl From<released::Cause> for Cause {
    fn from(released::Cause { anomalies, text, faults }: released::Cause) -> Self {
        Self { anomalies, account: text.into(), faults, ..Self::default() }
    }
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

/// Earlier releases wrote the variants around a message: `Peer(Append(Append { term: 2 }))`.
fn unwrap_message(message: &mut Message) {
    let is_wrapper = |text: &str| text.starts_with("Peer(") || text.starts_with("Response(");
    let Some(start) = message.text.find(&format!("{} {{", message.kind)) else { return };
    let outer = &message.text[..start];
    if is_wrapper(outer) && outer.chars().all(|it| it.is_alphanumeric() || it == '(') {
        message.text = message.text[start..].trim_end_matches(')').into();
    }
}
