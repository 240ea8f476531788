//! The report of one run as text for a terminal.
//!
//! Lines are not wrapped or coloured; the caller does that.

use std::fmt::Write;

use wrack_history::alert::Alert;
use wrack_history::fault::ResolvedFault;
use wrack_history::run::Slo;
use wrack_history::{Judgement, Run, Verdict};

use crate::{cause, fact, running, summary, text, traffic};

const ANOMALIES_MAX: usize = 10;
const FAULTS_MAX: usize = 40;

/// What the reader can do next. Only the caller knows these paths and commands.
#[derive(Clone, Copy, Debug, Default)]
pub struct Links<'a> {
    /// The path of the HTML report.
    pub report: Option<&'a str>,
    /// The command that replays the run.
    pub replay: Option<&'a str>,
}

/// The whole report, ending with a line feed.
pub fn text(run: &Run, links: &Links<'_>) -> String {
    let mut lines = vec![first_line(run)];
    lines.extend(notes(run));
    lines.extend(section("operations", traffic::lines(run)));
    lines.extend(section("anomalies", anomalies(run)));
    lines.extend(section("protocol", remarks(run)));
    lines.extend(section("faults", faults(run)));
    lines.extend(section("guarantees", run.judgements.iter().map(promise)));
    lines.extend(section("levels", running::levels(run)));
    lines.extend(section("answers", running::answers(run)));
    lines.extend(section("left out", run.left_out.iter().cloned()));
    lines.extend(section("objectives", run.slos.iter().map(objective)));
    lines.extend(section("alerts", run.alerts.iter().map(alert)));
    lines.extend(section("next", next(links)));
    document(lines)
}

fn remarks(run: &Run) -> impl Iterator<Item = String> {
    let remarks = run.facts.iter().filter(|record| fact::is_remark(record, run));
    remarks.map(|record| {
        format!("first at {}: {}", text::moment(record.ns), fact::clause(record, run))
    })
}

/// Joins lines and replaces control characters by spaces.
pub fn document(lines: Vec<String>) -> String {
    let mut text = String::new();
    for line in lines {
        writeln!(text, "{}", plain(line.trim_end())).expect("a string takes every text");
    }
    text
}

/// The verdict with its evidence or reason.
fn first_line(run: &Run) -> String {
    match run.verdict {
        Verdict::Valid => format!("valid: 1 seed, {}", summary::evidence(run)),
        Verdict::Unknown => {
            let doubts = summary::doubts(run);
            let reason = doubts.first().map_or("no reason given", String::as_str);
            format!("unknown: {reason}")
        }
        Verdict::Invalid => {
            let found = summary::codes_found(run).join(", ");
            let explanation = summary::first_anomaly(run).map_or("", |a| a.explanation.as_str());
            let shown = if run.as_expected { &run.expected } else { &found };
            format!(
                "INVALID, {} ({} → {shown}): {}",
                summary::expectation(run),
                run.variant,
                text::paragraph(explanation)
            )
        }
    }
}

/// Below the first line: the cause, evidence, further reasons for doubt, and the expected result.
fn notes(run: &Run) -> Vec<String> {
    let mut notes = Vec::new();
    if run.not_deterministic {
        notes.push(format!("  engine {} is not deterministic: another run may differ", run.engine));
    }
    notes.extend(cause::cause(run).map(|cause| format!("  cause: {cause}")));
    if run.verdict != Verdict::Valid {
        notes.push(format!("  {}", summary::evidence(run)));
    }
    if run.verdict == Verdict::Unknown {
        let doubts = summary::doubts(run);
        notes.extend(doubts.iter().skip(1).map(|doubt| format!("  also: {doubt}")));
    }
    if !run.as_expected {
        notes.push(format!("  expected result of {}: {}", run.variant, run.expected));
        notes.extend(summary::not_listed_of(run).iter().map(|line| format!("  {line}")));
    } else if summary::expected_not_found(run) {
        notes.push(format!(
            "  {} is expected of {}, but this seed did not show it",
            run.expected, run.variant
        ));
    }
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

/// All anomalies; empty if there is only one, which the first line already shows.
pub fn anomalies(run: &Run) -> Vec<String> {
    let total = run.anomalies().count();
    if total < 2 {
        return Vec::new();
    }
    let mut lines: Vec<String> = run
        .anomalies()
        .take(ANOMALIES_MAX)
        .map(|anomaly| format!("{:<8}{}", anomaly.code, text::paragraph(&anomaly.explanation)))
        .collect();
    lines.extend(left_out(total, ANOMALIES_MAX));
    lines
}

fn faults(run: &Run) -> Vec<String> {
    let mut lines: Vec<String> = run.faults.iter().take(FAULTS_MAX).map(fault).collect();
    lines.extend(left_out(run.faults.len(), FAULTS_MAX));
    lines
}

/// `partition: n3 from the others, 5.000 s to 12.000 s: 123 messages dropped, 22 operations open`.
fn fault(fault: &ResolvedFault) -> String {
    let span = match (fault.injected_ns, fault.healed_ns) {
        (None, _) => "never injected".to_owned(),
        (Some(from), None) => format!("at {}", text::moment(from)),
        (Some(from), Some(to)) => format!("{} to {}", text::moment(from), text::moment(to)),
    };
    let open = fault.operations_open;
    let touched = match (fault.effect, open) {
        (0, 1..) => format!("had no effect on {}", text::counted(open, "open operations")),
        (effect, _) => {
            let open = text::counted(open, "operations");
            format!("{}, {open} open", text::effect(effect, &fault.unit))
        }
    };
    let detail = match fault.detail.as_str() {
        "" => String::new(),
        detail => format!(": {detail}"),
    };
    format!("{}{detail}, {span}: {touched}", fault.kind)
}

/// `STALE   valid    bounded staleness in time; bound 5s; observed 0.112 s at most; examined 1,480 reads`.
pub fn promise(judgement: &Judgement) -> String {
    let mut line = format!("{:<8}{:<9}", judgement.code, judgement.verdict.to_string());
    let mut parts = vec![text::guarantee(&judgement.code)];
    parts.extend(judgement.bound.as_ref().map(|bound| format!("bound {bound}")));
    parts.extend(judgement.observed.as_ref().map(|seen| format!("observed {seen}")));
    if !judgement.examined.is_empty() {
        parts.push(format!("examined {}", summary::examined_counts(judgement)));
    }
    parts.extend(judgement.reason.clone());
    parts.retain(|part| !part.is_empty());
    line.push_str(&parts.join("; "));
    line
}

/// `met     availability >= 99.9%: 99.95% (3,012 operations)`.
fn objective(slo: &Slo) -> String {
    let met = match slo.met {
        Some(true) => "met",
        Some(false) => "MISSED",
        None => "unknown",
    };
    format!("{met:<8}{} {}: {}", slo.name, slo.objective, slo.observed)
}

/// `page    1h/5m at 14.4: would have fired at 51.850 s, resolved 303 s later`.
fn alert(alert: &Alert) -> String {
    let Alert { windows, severity, burn_rate_tenths, .. } = alert;
    let rate = format!("{}.{}", burn_rate_tenths / 10, burn_rate_tenths % 10);
    let answer = match (alert.fired_ns, alert.detected_after_ns, alert.recovered_after_ns) {
        (None, ..) => "would not have fired".to_owned(),
        (Some(at), after, over) => {
            let after = after.map(|ns| format!(", {} after the first fault", text::moment(ns)));
            let over = over.map(|ns| format!(", resolved {} later", text::moment(ns)));
            let at = text::moment(at);
            format!(
                "would have fired at {at}{}{}",
                after.unwrap_or_default(),
                over.unwrap_or_default()
            )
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

/// Replaces control characters and bidirectional overrides, which could control the terminal.
fn plain(line: &str) -> String {
    let steers =
        |c: char| c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    line.replace(steers, " ")
}
