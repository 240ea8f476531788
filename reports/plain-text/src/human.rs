//! The report of one run as text for a terminal.

mod others;
mod screen;
mod sections;

use wrack_guarantees::UNVERIFIED_WRITES;
use wrack_history::event::Severity;
use wrack_history::picture::CauseAccount;
use wrack_history::{Anomaly, Run, Verdict};

use crate::document::{Document, Line, Tone, printable};
use crate::headline::{self, Headline};
use crate::{cause, extent, members, objective, running, story, summary, text, traffic};
pub use others::anomalies;
pub use sections::guarantee;

/// One anomaly can violate a dozen isolation levels, so only this many guarantees are named.
const VIOLATED_MAX: usize = 4;

/// What the reader can do next. Only the caller knows these paths and commands.
#[derive(Clone, Copy, Debug, Default)]
pub struct Links<'a> {
    /// The path of the HTML report.
    pub report: Option<&'a str>,
    /// The command that replays the run.
    pub replay: Option<&'a str>,
}

/// The [`verbose`] report and its [`ending`], without colour or wrapping.
pub fn text(run: &Run, links: &Links<'_>) -> String {
    format!("{}{}", verbose(run), ending(links))
}

/// The [`standard`] report and its [`ending`], without colour or wrapping.
pub fn brief(run: &Run, links: &Links<'_>) -> String {
    format!("{}{}", standard(run), ending(links))
}

/// What `wrack run` prints by default. The first line is the worst result of the guarantees and SLOs.
pub fn standard(run: &Run) -> Document {
    if Headline::of(run) >= Headline::Missed {
        return screen::of_failure(run);
    }
    let mut report = opening(run, Severity::Info);
    report.extend(evidence(run));
    report.extend(passed(run));
    report.extend(checks(run));
    report.section("staleness", sections::staleness(run));
    for (heading, lines) in sections::observations(run, false) {
        report.section(heading, lines);
    }
    report.append(story::last_log_lines(run, story::LAST_MAX / 2));
    report.section("actions", sections::actions(run));
    if run.verdict != Verdict::Valid {
        report.section("faults", sections::faults(run));
    }
    report.section("guarantees", sections::guarantees(run, Verdict::Unknown));
    report.section("SLOs", sections::slos(run, objective::worst_first(run)));
    report
}

/// What `wrack run -v` prints.
///
/// Bounds: at most 10 anomalies, 5 groups of errors and 40 faults are listed; the others are counted.
pub fn verbose(run: &Run) -> Document {
    let mut report = opening(run, Severity::Detail);
    report.extend(evidence(run));
    report.extend(passed(run));
    report.extend(checks(run));
    report.section("proof", proof(run));
    let comparison = cause::leading(run).and_then(|account| account.comparison);
    report.section("compared with the correct design", comparison);
    report.section("where the time went", objective::waterfall(run));
    for (heading, lines) in sections::observations(run, true) {
        report.section(heading, lines);
    }
    report.append(story::sections(run));
    report.append(story::last_log_lines(run, story::LAST_MAX));
    report.section("successful requests", running::answers(run));
    report.section("actions", sections::actions(run));
    report.section("faults", sections::faults(run));
    let judgements = run.judgements.iter().filter(|it| !crate::test_suite::undermines(run, it));
    report.section("guarantees", judgements.map(|judgement| guarantee(run, judgement)));
    report.section("SLOs", sections::slos(run, objective::worst_first(run)));
    if !screen::fits(&report) {
        report.section("verdict", [verdict(run)]);
    }
    report
}

/// One run of several, below the line of its group: its first anomaly or miss with the cause, and what to do next.
pub fn of_group(run: &Run, links: &Links<'_>) -> Document {
    let is_foreign = |anomaly: &&Anomaly| run.foreign.contains(&anomaly.code);
    let first = Line::from(format!("seed {}: ", run.whole_seed())).join(first_line(run));
    let mut report = Document::from(first.hang_at(2));
    report.append(explanation(run));
    if !summary::first_anomaly(run).is_some_and(|first| is_foreign(&first)) {
        let foreign = summary::anomalies(run).into_iter().find(is_foreign);
        report.extend(foreign.map(|one| format!("first unexpected: {}", summary::finding(one))));
    }
    report.extend(next(links));
    report.indented()
}

/// The last section of a report, with what to do next.
pub fn ending(links: &Links<'_>) -> Document {
    let mut ending = Document::default();
    ending.section("next", next(links));
    ending
}

/// A path or a command after its label: `report  wrack-out/report.html`.
pub fn link(label: &str, target: impl std::fmt::Display) -> Line {
    Line::from(label).pad_to(8).verbatim(target)
}

fn next(links: &Links<'_>) -> Vec<Line> {
    let report = links.report.map(|path| link("report", path));
    report.into_iter().chain(links.replay.map(|command| link("replay", command))).collect()
}

/// What every report begins with: the verdict, its cause, and everything that limits it.
fn opening(run: &Run, lowest: Severity) -> Document {
    let mut opening = Document::from(first_line(run));
    opening.append(explanation(run).indented());
    opening.extend(notes(run, lowest).into_iter().map(note));
    opening
}

/// The verdict with its evidence or reason.
fn first_line(run: &Run) -> Line {
    headline::styled(run, &format!("1 seed, {}", summary::evidence(run)))
}

fn note(line: impl Into<Line>) -> Line {
    line.into().indented().hang_at(4)
}

/// The cause of a failure and its scope.
fn explanation(run: &Run) -> Document {
    let Some(account) = cause::leading(run) else { return Document::from_iter(scope(run, None)) };
    let trigger = scope(run, account.trigger).map(|line| line.to_string());
    cause(&CauseAccount { trigger, ..account })
}

/// A cause with the documented bug, the numbered steps, the trigger and the remarks.
pub fn cause(account: &CauseAccount) -> Document {
    let summary = Line::styled(Tone::Strong, "cause:").text(" ").hang().text(&account.summary);
    let mut lines = Document::from(summary);
    lines.extend(cause::documented_bug(account).map(note));
    for (number, step) in (1..).zip(&account.steps) {
        lines.push(Line::from(format!("  {number}. ")).hang().text(&step.text));
        lines.extend(step.frames.iter().map(|frame| format!("       {frame}")));
    }
    lines
        .extend(account.trigger.iter().chain(&account.remarks).map(|remark| note(remark.as_str())));
    lines
}

/// `121 stale reads · Violates linearizable · Triggered by …`.
pub fn scope(run: &Run, trigger: Option<String>) -> Option<Line> {
    let violated =
        names(run, Verdict::Invalid, VIOLATED_MAX).map(|names| format!("Violates {names}"));
    let parts = Vec::from_iter([extent::sentence(run), violated, trigger].into_iter().flatten());
    (!parts.is_empty()).then(|| Line::from(parts.join(" · ")).hang_at(2))
}

/// Why the first anomaly violates its guarantee, if its headline does not say it all.
pub fn proof(run: &Run) -> Option<String> {
    summary::proof(summary::first_anomaly(run)?)
}

/// The evidence, unless the first line has it.
fn evidence(run: &Run) -> Option<Line> {
    // A run that was given up has lost its history.
    let is_void =
        run.verdict == Verdict::Unknown && run.judgements.is_empty() && run.counts.total() == 0;
    (Headline::of(run) != Headline::Valid && !is_void).then(|| note(summary::evidence(run)))
}

fn passed(run: &Run) -> Option<Line> {
    if crate::test_suite::is_in_doubt(run) {
        return None;
    }
    let mut names = names(run, Verdict::Valid, usize::MAX)?;
    let mut valid = run.judgements.iter().filter(|judgement| judgement.verdict == Verdict::Valid);
    let may_hide_a_loss = valid.any(|judgement| judgement.examined.contains_key(UNVERIFIED_WRITES));
    if run.verdict == Verdict::Invalid && may_hide_a_loss {
        names += " (later writes can hide a lost write)";
    }
    Some(note(Line::from("guarantees ").toned(Tone::Good, "passed").text(": ").text(names)))
}

fn checks(run: &Run) -> Option<Line> {
    crate::account::line(&run.account).map(note)
}

/// The names of the guarantees with this verdict, if there are any.
fn names(run: &Run, verdict: Verdict, shown_max: usize) -> Option<String> {
    let judgements = run.judgements.iter().filter(|judgement| judgement.verdict == verdict);
    let names = text::first_few(judgements.map(|one| text::name_of(&one.code)), shown_max);
    (!names.is_empty()).then(|| text::list(&names))
}

/// The result again, in one line: `INVALID, as expected. A guarantee was violated: linearizable (LIN).`
fn verdict(run: &Run) -> Line {
    let headline = Headline::of(run);
    let expected =
        if run.as_expected && headline == Headline::Invalid { ", as expected" } else { "" };
    let exits = match members::reported_exits(run).len() as u64 {
        0 => String::new(),
        count => format!(" Also found: {}.", text::counted(count, "unexpected exits")),
    };
    Line::from(headline).text(format!("{expected}. {}{exits}", headline::statement(run)))
}

/// Further reasons for doubt, the expected result, and notes of at least this severity.
fn notes(run: &Run, lowest: Severity) -> Vec<String> {
    let mut notes = Vec::new();
    if run.not_deterministic {
        notes.push(format!("engine {} is not deterministic: another run may differ", run.engine));
    }
    if run.verdict == Verdict::Unknown {
        let doubts = summary::doubts(run);
        let told = usize::from(Headline::of(run) == Headline::Unknown);
        notes.extend(doubts.iter().skip(told).map(|doubt| format!("also: {doubt}")));
    }
    let (subject, expected) = (summary::subject(&run.variant), text::name_of(&run.expected));
    if !run.as_expected && !summary::is_plain(run) {
        let wanted = match run.expected.as_str() {
            "valid" if run.verdict == Verdict::Valid => "to meet its SLOs".to_owned(),
            "valid" => "to be valid".to_owned(),
            _ if run.foreign.is_empty() => {
                format!("to meet its SLOs, even if it violates {expected}")
            }
            _ => format!("to violate {expected}"),
        };
        notes.push(format!("not as expected: the scenario expects {subject} {wanted}"));
        notes.extend(summary::not_listed_of(run));
    } else if summary::expected_not_found(run) {
        notes.push(format!(
            "{subject} is expected to violate {expected}, but this seed did not show it"
        ));
    } else if run.as_expected && run.verdict == Verdict::Invalid {
        notes.push(format!("as expected: the scenario says that {subject} violates {expected}"));
    }
    // The pace limits only metrics, and the brief report of a violation has none unless there are SLOs.
    if run.verdict != Verdict::Invalid || lowest == Severity::Detail || !run.slos.is_empty() {
        notes.extend(traffic::pace(run).map(|(_, limitation)| limitation));
    }
    notes.extend(objective::notes(run));
    notes.extend(crate::timers::notes(&run.derived_timers));
    notes.extend(running::notes_from(run, lowest));
    notes
}

/// Joins lines and replaces control characters by spaces.
pub fn document(lines: Vec<String>) -> String {
    lines.iter().map(|line| printable(line.trim_end()) + "\n").collect()
}
