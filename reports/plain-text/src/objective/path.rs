//! Where requests and changes spent their time, in words: the sentence for a cause, and the rows of a waterfall.

use wrack_history::call_graph::CallError;
use wrack_history::mechanism::{Absence, PathSummary, TimeSpent};
use wrack_history::waterfall::{Span, Subject, Wait, WaitKind, Waterfall};
use wrack_history::{NodeIndex, Run};

use crate::document::{Line, Tone};
use crate::text::{self, short_duration as duration};

/// The width of the bars in a terminal.
const BAR_COLUMNS: u64 = 20;
/// A terminal shows at most this many rows, and none that take less than a fiftieth of the time.
const ROWS_MAX: usize = 12;
/// A request that waits for this many syncs is queueing behind other requests.
const MANY_SYNCS: u32 = 5;

/// `A typical slow write spent 152 ms of its 163 ms waiting for the disk at n3 (normally 1 ms).`
pub(super) fn sentence(run: &Run, path: &PathSummary, is_first: bool) -> String {
    let (noun, plural) = nouns(&path.subject);
    let refusal = path.refusal.as_ref().map(|refusal| failure(run, refusal));
    let Some(longest) = path.waits.first() else {
        let refusal = match &path.refusal {
            Some(Wait { kind: WaitKind::Rejected(reason), node, .. })
                if path.has_other_refusers =>
            {
                let who = match run.service_map {
                    Some(_) => format!("a replica of {}", part(run, *node)),
                    None => format!("{} or another node", text::node(run, *node)),
                };
                format!("{who} answered \"{}\"", text::label(reason))
            }
            _ => refusal.unwrap_or_default(),
        };
        return match (is_first, path.is_majority) {
            (true, true) => format!("For most {plural}, {refusal}."),
            (true, false) => format!("For many {plural}, {refusal}."),
            (false, _) => format!("For others, {refusal}."),
        };
    };
    let subject = match (is_first, path.is_majority) {
        (true, true) => format!("A typical {noun}"),
        (true, false) => format!("The {plural} took several paths. One {noun}"),
        (false, _) => format!("Another {noun}"),
    };
    let whole = duration(path.length_ns);
    let share = if longest.ns >= path.length_ns - path.length_ns / 50 {
        format!("its {whole}")
    } else {
        format!("{} of its {whole}", duration(longest.ns))
    };
    let mut sentence = format!("{subject} spent {share} {}", activity_beside_usual(run, longest));
    if let Some(second) = path.waits.get(1) {
        sentence +=
            &format!(", and {} {}", duration(second.ns), activity_beside_usual(run, second));
    }
    match refusal {
        Some(refusal) => format!("{sentence}. In the end, {refusal}."),
        None => sentence + ".",
    }
}

/// What became of calls, after "The calls before that".
pub(super) fn fate(run: &Run, wait: &Wait) -> String {
    use CallError::{Connection, Error, Overloaded, Timeout};
    if let WaitKind::Failed(error @ (Connection | Error | Overloaded | Timeout)) = wait.kind {
        return format!("had failed ({})", error.words());
    }
    if wait.kind.is_failure() {
        return format!("had failed because {}", failure(run, wait));
    }
    format!("had spent their time {}", activity(run, wait))
}

/// `A slow write from 12.301 s that took 163 ms`.
pub fn title(waterfall: &Waterfall) -> String {
    let (noun, _) = nouns(&waterfall.subject);
    let start = text::moment(waterfall.from_ns);
    format!("A {noun} that began at {start} and took {}", duration(waterfall.length_ns()))
}

/// The name of a row: `n3: disk sync`.
pub fn label(run: &Run, span: &Span) -> String {
    let node = text::node(run, span.wait.node);
    let peer = text::node(run, span.wait.peer);
    let callee = part(run, span.wait.peer);
    let label = match &span.wait.kind {
        WaitKind::Call(function) => format!("{node} -> {peer}: {}", text::label(function)),
        WaitKind::Network => format!("network from {node} to {peer}"),
        WaitKind::Lost => format!("lost between {node} and {peer}"),
        WaitKind::Unreachable(Absence::CutOff) => format!("{node} cannot reach {peer}"),
        WaitKind::Unreachable(absence) => {
            format!("{node} waits for {peer}, which is {}", state(*absence))
        }
        WaitKind::Stopped(absence) => format!("{node} is {}", state(*absence)),
        WaitKind::Queue => format!("{node}: queued for a worker"),
        WaitKind::Work => format!("{node}: processing"),
        WaitKind::Disk => format!("{node}: disk sync"),
        WaitKind::Timer => format!("{node}: timer"),
        WaitKind::Resending => format!("{node}: resending to {peer}"),
        WaitKind::Backoff => format!("{node}: back-off"),
        WaitKind::Blocked => format!("{node}: behind an earlier event"),
        WaitKind::Redelivery => format!("{node}: waits to redeliver"),
        WaitKind::Pool => format!("{node}: waits for a connection to {callee}"),
        WaitKind::Throttled => format!("{node}: throttled by its CPU limit"),
        WaitKind::RowLock => format!("{node}: waits for a row lock"),
        WaitKind::Held => format!("inside {node}"),
        WaitKind::Failed(CallError::Shed) => CallError::Shed.words().into(),
        WaitKind::Failed(error) => format!("{node} -> {callee}: {}", error.words()),
        WaitKind::Rejected(reason) => format!("{node} answers \"{}\"", text::label(reason)),
        WaitKind::Redirected => format!("{node} redirects"),
    };
    if span.count == 1 {
        label
    } else {
        format!("{label} ({} times)", text::count(span.count.into()))
    }
}

/// The title and the longest rows of a waterfall, for a terminal.
pub fn lines(run: &Run, waterfall: &Waterfall) -> Vec<Line> {
    let length_ns = waterfall.length_ns().max(1);
    let mut spans = Vec::from_iter(&waterfall.spans);
    spans.retain(|span| span.wait.kind.is_failure() || span.spent_ns >= length_ns / 50);
    let hidden = waterfall.spans.len() - spans.len().min(ROWS_MAX);
    let column = |ns: u64| {
        let offset_ns = ns.saturating_sub(waterfall.from_ns).min(length_ns);
        (u128::from(offset_ns) * u128::from(BAR_COLUMNS) / u128::from(length_ns)) as usize
    };
    let mut lines = vec![Line::from(title(waterfall))];
    for span in spans.into_iter().take(ROWS_MAX) {
        let start = column(span.from_ns).min(BAR_COLUMNS as usize - 1);
        let (bar, time) = match &span.wait.kind {
            kind if kind.is_failure() => ("x".into(), String::new()),
            kind => {
                let mark = match kind {
                    WaitKind::Call(_) => "-",
                    _ if span.count > 1 => ":",
                    _ => "#",
                };
                (
                    mark.repeat(column(span.to_ns).saturating_sub(start).max(1)),
                    duration(span.spent_ns),
                )
            }
        };
        let bar = format!("{}{bar}", ".".repeat(start));
        let indent = "  ".repeat(span.depth.min(8).into());
        let line = Line::default().verbatim(format!("{bar:.<20} {time:>8}  {indent}"));
        lines.push(line.hang().text(label(run, span)));
    }
    let rest = format!("and {}, in the report", text::counted(hidden as u64, "spans"));
    lines.extend((hidden > 0).then(|| Line::styled(Tone::Faint, rest)));
    lines
}

pub(super) fn state(absence: Absence) -> &'static str {
    match absence {
        Absence::Down => "down",
        Absence::Paused => "paused",
        Absence::CutOff => "cut off",
    }
}

/// The part of an architecture that a node belongs to, or else the node.
pub(super) fn part(run: &Run, node: NodeIndex) -> String {
    let map = run.service_map.as_ref();
    let part = map.and_then(|map| map.parts.get(map.part_of(node)?));
    part.map_or_else(|| text::node(run, node), |part| text::label(&part.summary.name))
}

fn nouns(subject: &Subject) -> (String, String) {
    let adjective = |is_served: &bool| if *is_served { "slow" } else { "failed" };
    match subject {
        Subject::Request { function, is_served } => {
            let adjective = adjective(is_served);
            (
                format!("{adjective} `{}` request", text::label(function)),
                format!("{adjective} requests"),
            )
        }
        Subject::Call { is_served } => {
            (format!("{} call", adjective(is_served)), format!("{} calls", adjective(is_served)))
        }
        Subject::Change => ("late change".into(), "late changes".into()),
    }
}

fn activity_beside_usual(run: &Run, spent: &TimeSpent) -> String {
    let mut activity = activity(run, &spent.wait);
    if spent.wait.kind == WaitKind::Disk && spent.count >= MANY_SYNCS {
        activity += &format!(", through {} syncs in a row", text::count(spent.count.into()));
    }
    match spent.usual_ns {
        Some(usual_ns) if usual_ns > 0 && usual_ns < spent.ns / 2 => {
            format!("{activity} (normally {})", duration(usual_ns))
        }
        _ => activity,
    }
}

/// What completes "spent 5 s".
fn activity(run: &Run, wait: &Wait) -> String {
    let node = text::node(run, wait.node);
    let peer = text::node(run, wait.peer);
    match wait.kind {
        WaitKind::Network => {
            let regions = run.regions.by_member();
            let region = |node: NodeIndex| regions.get(run.nodes.get(usize::from(node))?.as_str());
            match region(wait.node).zip(region(wait.peer)) {
                Some((one, other)) if one.name != other.name => format!(
                    "crossing regions, between {node} in {} and {peer} in {}",
                    text::label(&one.name),
                    text::label(&other.name)
                ),
                _ => format!("on the network between {node} and {peer}"),
            }
        }
        WaitKind::Lost => format!("waiting for messages from {node} to {peer} that were lost"),
        WaitKind::Unreachable(Absence::CutOff) => {
            format!("waiting because {node} could not reach {peer}")
        }
        WaitKind::Unreachable(absence)
            if usize::from(wait.node) + run.clients as usize >= run.nodes.len() =>
        {
            format!("waiting for {peer}, which was {}", state(absence))
        }
        WaitKind::Unreachable(absence) => {
            format!("at {node}, waiting for {peer}, which was {}", state(absence))
        }
        WaitKind::Stopped(absence) => format!("waiting for {node}, which was {}", state(absence)),
        WaitKind::Queue => format!("queued for a worker at {node}"),
        WaitKind::RowLock => {
            format!("at {node}, waiting for a row that another transaction had locked")
        }
        WaitKind::Throttled => format!("waiting at {node}, which had used up its CPU limit"),
        WaitKind::Work => format!("waiting for {node} to finish processing"),
        WaitKind::Disk => format!("waiting for the disk at {node}"),
        WaitKind::Timer => format!("waiting for a timer at {node}"),
        WaitKind::Resending => format!("at {node}, which kept resending it to {peer}"),
        WaitKind::Backoff => format!("backing off between retries at {node}"),
        WaitKind::Blocked => {
            format!(
                "in {node}, behind an earlier event of its key or partition that was not confirmed yet"
            )
        }
        WaitKind::Redelivery => {
            format!("in {node}, waiting to be delivered again because {peer} had not confirmed it")
        }
        WaitKind::Pool => {
            format!("at {node}, waiting for a free connection to {}", part(run, wait.peer))
        }
        _ => format!("inside {node}"),
    }
}

/// A clause without a full stop.
fn failure(run: &Run, wait: &Wait) -> String {
    let caller = part(run, wait.node);
    let callee = part(run, wait.peer);
    let node = text::node(run, wait.node);
    match &wait.kind {
        WaitKind::Rejected(reason) => format!("{node} answered \"{}\"", text::label(reason)),
        WaitKind::Redirected => format!("{node} only redirected to another node"),
        WaitKind::Failed(CallError::BreakerOpen) => {
            format!("{caller} did not call {callee} because its circuit breaker was open")
        }
        WaitKind::Failed(CallError::Limit) => {
            format!("{caller} had reached its limit of concurrent calls to {callee}")
        }
        WaitKind::Failed(CallError::NoReplica) => {
            format!("{caller} had no replica of {callee} left in rotation")
        }
        WaitKind::Failed(CallError::Timeout) => {
            format!("the call from {caller} to {callee} timed out")
        }
        WaitKind::Failed(CallError::Deadline) => {
            format!("the deadline passed before {caller} could call {callee}")
        }
        WaitKind::Failed(CallError::Shed) => "the operator's load shedding rejected them".into(),
        _ => format!("the call from {caller} to {callee} failed"),
    }
}
