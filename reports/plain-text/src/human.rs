//! The report of one run as text for a terminal.
//!
//! Lines are not wrapped or coloured; the caller does that.

use wrack_history::alert::Alert;
use wrack_history::event::{EventKind, Severity};
use wrack_history::fault::ResolvedFault;
use wrack_history::{Anomaly, Judgement, Run, Verdict};

use crate::document::printable;
use crate::headline::{self, Headline};
use crate::members::{self, Summary};
use crate::{
    asserted, capacity, cause, errors, objective, running, story, summary, text, traffic, trail,
};

const ANOMALIES_MAX: usize = 10;
const ERRORS_MAX: usize = 5;
const FAULTS_MAX: usize = 40;
const FEW_FAULTS: usize = 5;
/// After more lines than these, the end of a report repeats the verdict.
const GLANCE_LINES: usize = 10;

/// What the reader can do next. Only the caller knows these paths and commands.
#[derive(Clone, Copy, Debug, Default)]
pub struct Links<'a> {
    /// The path of the HTML report.
    pub report: Option<&'a str>,
    /// The command that replays the run.
    pub replay: Option<&'a str>,
}

/// The whole report, ending with a line feed. The first line is the worst of its guarantees and objectives.
///
/// Bounds: at most 10 anomalies, 5 groups of errors and 40 faults are listed; the others are counted.
pub fn text(run: &Run, links: &Links<'_>) -> String {
    report(run, links, true)
}

/// The same without the story of an anomaly, and without details that do not bear on the result.
pub fn brief(run: &Run, links: &Links<'_>) -> String {
    report(run, links, false)
}

/// One run of several, below the line of its group: its first anomaly or miss with the cause, and what to do next.
pub fn of_group(run: &Run, links: &Links<'_>) -> String {
    let is_foreign = |anomaly: &&Anomaly| run.foreign.contains(&anomaly.code);
    let mut lines = vec![format!("seed {}: {}", run.whole_seed(), first_line(run))];
    lines.extend(cause::leading(run).iter().flat_map(cause::lines));
    if !summary::first_anomaly(run).is_some_and(|first| is_foreign(&first)) {
        let foreign = summary::anomalies(run).into_iter().find(is_foreign);
        lines.extend(foreign.map(|one| format!("first unexpected: {}", summary::finding(one))));
    }
    lines.extend(next(links));
    document(lines.iter().map(|line| format!("  {line}")).collect())
}

fn report(run: &Run, links: &Links<'_>, is_verbose: bool) -> String {
    let mut lines = vec![first_line(run)];
    lines.extend(notes(run, is_verbose));
    if !is_verbose {
        lines.extend(held(run));
    }
    lines.extend(observations(run, is_verbose));
    if is_verbose || run.verdict != Verdict::Valid {
        // The cause of an anomaly names the faults that matter.
        let is_short = !is_verbose && run.verdict == Verdict::Invalid;
        lines
            .extend(section("faults", faults(run, if is_short { FEW_FAULTS } else { FAULTS_MAX })));
    }
    let judgements =
        run.judgements.iter().filter(|one| is_verbose || one.verdict != Verdict::Valid);
    lines.extend(section("guarantees", judgements.map(promise)));
    lines.extend(section("levels", running::levels(run)));
    let alerts = run.alerts.iter().filter(|alert| is_verbose || alert.fired_ns.is_some());
    lines.extend(section("alerts", alerts.map(alert)));
    lines.extend(section("left out", run.left_out.iter().cloned()));
    if lines.len() > GLANCE_LINES {
        lines.extend(section("verdict", [verdict(run)]));
    }
    lines.extend(section("objectives", slo_lines(run)));
    document(lines) + &ending(links)
}

/// The last section of a report, with what to do next.
pub fn ending(links: &Links<'_>) -> String {
    document(section("next", next(links)))
}

/// The names of the guarantees that held, and the figures of those about staleness.
fn held(run: &Run) -> Vec<String> {
    let valid = || run.judgements.iter().filter(|one| one.verdict == Verdict::Valid);
    let names = Vec::from_iter(valid().map(|one| text::name_of(&one.code))).join(", ");
    let held = if Headline::of(run) == Headline::Valid { "held" } else { "guarantees that held" };
    let line = (!names.is_empty()).then(|| format!("  {held}: {names} (-v has the details)"));
    let stale = valid().filter(|one| matches!(one.code.as_str(), "STALE" | "DELTA" | "TIER"));
    line.into_iter().chain(section("staleness", stale.map(promise))).collect()
}

fn observations(run: &Run, is_verbose: bool) -> Vec<String> {
    let mut lines = section("set", run.overrides.iter().cloned());
    lines.extend(section("operations", traffic::lines(run)));
    lines.extend(section("capacity", capacity::lines(run)));
    lines.extend(section("other anomalies", anomalies(run)));
    lines.extend(section(
        "messages with the value",
        with_lines(trail::of_loss(run).into_iter().collect()),
    ));
    lines.extend(section("invariants", with_lines(asserted::invariants(run))));
    lines.extend(section("assertions", asserted::lines(run, is_verbose)));
    lines.extend(section("errors", first_errors(run)));
    lines.extend(section("members", with_lines(members::events(run))));
    if is_verbose {
        lines.extend(story::sections(run));
        lines.extend(section("answers", running::answers(run)));
    }
    lines.extend(section("protocol", remarks(run)));
    lines
}

/// The result again, in one line: `INVALID, as expected. A guarantee was violated: linearizable (LIN).`
fn verdict(run: &Run) -> String {
    let headline = Headline::of(run);
    let expected =
        if run.as_expected && headline == Headline::Invalid { ", as expected" } else { "" };
    let exits = match members::reported_exits(run).len() as u64 {
        0 => String::new(),
        count => format!(" Also found: {}.", text::counted(count, "unexpected exits")),
    };
    format!("{}{expected}. {}{exits}", headline.label(), headline::statement(run))
}

fn first_errors(run: &Run) -> impl Iterator<Item = String> {
    let mut events = errors::events(run);
    let more = left_out(events.len(), ERRORS_MAX);
    events.truncate(ERRORS_MAX);
    with_lines(events).chain(more)
}

fn with_lines(events: Vec<Summary>) -> impl Iterator<Item = String> {
    events.into_iter().flat_map(|Summary { words, lines }| {
        std::iter::once(words).chain(lines.into_iter().map(|line| format!("  | {line}")))
    })
}

fn remarks(run: &Run) -> impl Iterator<Item = String> {
    run.events.iter().filter_map(|event| {
        let EventKind::Remark(remark) = &event.kind else { return None };
        Some(format!(
            "first at {}: {} {remark}",
            text::moment(event.ns),
            text::node(run, event.node)
        ))
    })
}

/// Joins lines and replaces control characters by spaces.
pub fn document(lines: Vec<String>) -> String {
    lines.iter().map(|line| printable(line.trim_end()) + "\n").collect()
}

/// The verdict with its evidence or reason.
fn first_line(run: &Run) -> String {
    headline::line(run, &format!("1 seed, {}", summary::evidence(run)))
}

/// Below the first line: the cause, evidence, further reasons for doubt, and the expected result.
fn notes(run: &Run, is_verbose: bool) -> Vec<String> {
    let mut notes = Vec::new();
    if run.not_deterministic {
        notes.push(format!("  engine {} is not deterministic: another run may differ", run.engine));
    }
    notes.extend(cause::leading(run).iter().flat_map(cause::lines).map(|line| format!("  {line}")));
    if Headline::of(run) != Headline::Valid {
        notes.push(format!("  {}", summary::evidence(run)));
    }
    if run.verdict == Verdict::Unknown {
        let doubts = summary::doubts(run);
        let told = usize::from(Headline::of(run) == Headline::Unknown);
        notes.extend(doubts.iter().skip(told).map(|doubt| format!("  also: {doubt}")));
    }
    let (subject, expected) = (summary::subject(&run.variant), text::name_of(&run.expected));
    if !run.as_expected && !summary::is_plain(run) {
        let wanted = match run.expected.as_str() {
            "valid" if run.verdict == Verdict::Valid => "to meet its objectives".to_owned(),
            "valid" => "to be valid".to_owned(),
            _ => format!("to violate {expected}"),
        };
        notes.push(format!("  not as expected: the scenario expects {subject} {wanted}"));
        notes.extend(summary::not_listed_of(run).iter().map(|line| format!("  {line}")));
    } else if summary::expected_not_found(run) {
        notes.push(format!(
            "  {subject} is expected to violate {expected}, but this seed did not show it"
        ));
    } else if run.as_expected && run.verdict == Verdict::Invalid {
        notes.push(format!("  as expected: the scenario says that {subject} violates {expected}"));
    }
    let lowest = if is_verbose { Severity::Detail } else { Severity::Info };
    notes.extend(
        objective::notes(run)
            .into_iter()
            .chain(running::notes_from(run, lowest))
            .map(|note| format!("  {note}")),
    );
    notes
}

/// A heading with indented lines; empty without lines.
pub fn section(heading: &str, lines: impl IntoIterator<Item = String>) -> Vec<String> {
    let lines: Vec<String> = lines.into_iter().collect();
    if lines.is_empty() {
        return lines;
    }
    let heading = [String::new(), heading.to_owned()];
    let indented = lines.into_iter().map(|line| format!("  {line}"));
    heading.into_iter().chain(indented).collect()
}

/// The anomalies besides that of the first line: one for each cause, with the number of the others.
pub fn anomalies(run: &Run) -> Vec<String> {
    let mut groups: Vec<Vec<&Anomaly>> = match run.picture.why.is_empty() {
        true => summary::anomalies(run).into_iter().map(|anomaly| vec![anomaly]).collect(),
        false => cause::grouped(run),
    };
    if groups.is_empty() {
        return Vec::new();
    }
    let first = groups.remove(0);
    let like_first = others(run, &first, "the same cause as the first", "like the first");
    let line = |group: &Vec<&Anomaly>| {
        let finding = match group[0].explanation == first[0].explanation {
            true => format!("{}: as above", summary::violation(&group[0].code)),
            false => summary::finding(group[0]),
        };
        match others(run, group, "this cause", "like it") {
            Some(others) => format!("{finding} (and {others})"),
            None => finding,
        }
    };
    // Many early anomalies of one guarantee must not hide another guarantee.
    let is_repeated = |place: usize| {
        groups[..place].iter().chain([&first]).any(|other| other[0].code == groups[place][0].code)
    };
    let mut shown: Vec<usize> = (0..groups.len()).collect();
    shown.sort_by_cached_key(|place| is_repeated(*place));
    shown.truncate(ANOMALIES_MAX);
    shown.sort_unstable();
    let lines = shown.into_iter().map(|place| line(&groups[place]));
    like_first.into_iter().chain(lines).chain(left_out(groups.len(), ANOMALIES_MAX)).collect()
}

/// How many anomalies follow the first of a group: `2 more with this cause; keys k0 and k1`.
fn others(run: &Run, group: &[&Anomaly], same_cause: &str, alike: &str) -> Option<String> {
    let others = group.get(1..).filter(|others| !others.is_empty())?;
    let keys = summary::keys(run, group).map(|keys| format!("; {keys}")).unwrap_or_default();
    let why =
        cause::of(run, group[0]).filter(|why| !why.account.summary.starts_with(cause::NOT_FOUND));
    let how = if why.is_some() { format!("with {same_cause}") } else { alike.into() };
    Some(format!("{} more {how}{keys}", others.len()))
}

fn faults(run: &Run, shown_max: usize) -> Vec<String> {
    let mut lines: Vec<String> = run.faults.iter().take(shown_max).map(fault).collect();
    lines.extend(left_out(run.faults.len(), shown_max));
    lines
}

/// `partition: n3 from the others, 5.000 s to 12.000 s: 123 messages dropped, 22 operations open`.
fn fault(fault: &ResolvedFault) -> String {
    let open = fault.operations_open;
    let touched = match (fault.effect, open) {
        _ if fault.injected_ns.is_none() => String::new(),
        (0, 0) => ": had no effect, and no operation was open".into(),
        (0, _) => format!(": had no effect on {}", text::counted(open, "open operations")),
        (effect, _) => {
            let open = text::counted(open, "operations");
            format!(": {}, {open} open", text::effect(effect, &fault.unit))
        }
    };
    let detail = match crate::fault::detail(fault).as_str() {
        "" => String::new(),
        detail => format!(": {detail}"),
    };
    format!("{}{detail}, {}{touched}", fault.kind, crate::fault::span(fault))
}

/// `valid    bounded-staleness: bound 5s; observed 112 ms at most; examined 1,480 reads`.
pub fn promise(judgement: &Judgement) -> String {
    let mut parts = Vec::new();
    parts.extend(judgement.bound.as_ref().map(|bound| format!("bound {bound}")));
    let observed = if parts.is_empty() { "" } else { "observed " };
    parts.extend(judgement.observed.as_ref().map(|seen| format!("{observed}{seen}")));
    parts.extend(summary::violating_keys(judgement));
    if !judgement.examined.is_empty() {
        parts.push(format!("examined {}", summary::examined_counts(judgement)));
    }
    parts.extend(judgement.reason.clone());
    let details = if parts.is_empty() { String::new() } else { format!(": {}", parts.join("; ")) };
    format!("{:<9}{}{details}", judgement.verdict.to_string(), text::name_of(&judgement.code))
}

/// `page    1h/5m at 14.4: would have fired at 51.850 s, resolved 303 s later`.
fn alert(alert: &Alert) -> String {
    let Alert { windows, severity, burn_rate_tenths, .. } = alert;
    let rate = format!("{}.{}", burn_rate_tenths / 10, burn_rate_tenths % 10);
    let answer = match (alert.fired_ns, alert.detected_after_ns, alert.recovered_after_ns) {
        (None, ..) => "would not have fired".to_owned(),
        (Some(at), after, over) => {
            let after =
                after.map(|ns| format!(", {} after the first fault", text::short_duration(ns)));
            let over = over.map(|ns| format!(", resolved {} later", text::short_duration(ns)));
            let (after, over) = (after.unwrap_or_default(), over.unwrap_or_default());
            format!("would have fired at {}{after}{over}", text::moment(at))
        }
    };
    format!("{severity:<8}{windows} at {rate}: {answer}")
}

fn next(links: &Links<'_>) -> Vec<String> {
    let report = links.report.map(|path| format!("report  {path}"));
    let replay = links.replay.map(|command| format!("replay  {command}"));
    report.into_iter().chain(replay).collect()
}

fn left_out(total: usize, shown_max: usize) -> Option<String> {
    let left_out = total.saturating_sub(shown_max) as u64;
    (left_out > 0).then(|| format!("and {} more, in the report", text::count(left_out)))
}

/// `met     availability at least 99.9%: 99.95% (3010 of 3012)`, and below a miss its cause, unless a report begins with that.
fn slo_lines(run: &Run) -> impl Iterator<Item = String> {
    objective::worst_first(run).into_iter().flat_map(|(place, slo)| {
        let word = match slo.met {
            Some(true) => "met",
            Some(false) => "MISSED",
            None => "unknown",
        };
        let line = format!("{word:<8}{} {}: {}", slo.name, slo.objective, objective::observed(slo));
        let cause =
            objective::cause(run, place).filter(|_| objective::leading_miss(run) != Some(place));
        [line].into_iter().chain(cause.map(|cause| format!("{:8}cause: {cause}", "")))
    })
}
