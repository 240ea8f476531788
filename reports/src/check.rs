//! The result of `wrack check` as text for a terminal.

use wrack_history::check::{Assumption, Check, UNUSED};
use wrack_history::verdict::Counterexample;
use wrack_history::{Anomaly, Judgement, Verdict};
use wrack_plain_text::document::{Document, Line};
use wrack_plain_text::headline::Headline;
use wrack_plain_text::human::{anomalies, guarantee, proof, scope};
use wrack_plain_text::running;

use crate::{headline, summary, text, under};

const KEYS_MAX: usize = 20;

/// The report of an imported history as plain text for a terminal.
///
/// Shape: the first line is the file and its verdict. What was not used, anomalies, keys with
/// violations, guarantees and assumptions follow; `explain` adds a minimal counterexample for each anomaly.
pub fn text(check: &Check, explain: bool) -> Document {
    let run = &check.run;
    let verdict = headline::styled(run, &summary::examined_of(run));
    let mut lines =
        Document::from(Line::default().verbatim(&check.path).text(": ").join(verdict).hang_at(4));
    lines.extend(proof(run).map(|proof| Line::from("  proof: ").hang().text(proof)));
    lines.extend(scope(run, None).map(Line::indented));
    let (caveats, assumed): (Vec<_>, Vec<_>) = check.assumed.iter().partition(|one| is_caveat(one));
    lines.extend(caveats.iter().map(|one| format!("  {}", one.words)));
    if run.verdict != Verdict::Valid {
        lines.push(format!("  {}", summary::examined_of(run)));
    }
    if check.has_times() {
        let first = summary::first_anomaly(run);
        let under = first.and_then(|anomaly| under::sentence(run, anomaly));
        lines.extend(under.map(|under| format!("  {under}")));
    }
    lines.section(
        "more examples",
        anomalies(run).into_iter().map(|anomaly| Line::from(anomaly).hang_at(2)),
    );
    if explain {
        let found = summary::anomalies(run)
            .into_iter()
            .filter_map(|one| Some((one, one.counterexample.as_ref()?)));
        for (anomaly, found) in found {
            lines.section(&heading(anomaly), counterexample(found));
        }
    }
    if check.has_times() {
        lines.section(
            "faults",
            under::faults(run).into_iter().map(|fault| Line::from(fault).hang_at(3)),
        );
    }
    lines.section("keys", keys(check));
    let levels = check.levels.iter().map(|(name, holds)| running::level(name, *holds));
    lines.section("isolation levels", levels);
    let has_bound = run.judgements.iter().any(|judgement| judgement.bound.is_some());
    if (run.judgements.len() > 1 || has_bound) && check.levels.is_empty() {
        lines.section(
            "guarantees",
            run.judgements.iter().map(|judgement| guarantee(run, judgement)),
        );
    }
    let assumed = assumed.iter();
    lines.section(
        "assumptions",
        assumed.map(|one| Line::from(format!("{:<11} ", one.name)).hang().text(&one.words)),
    );
    lines
}

/// Whether an assumption names a part of the input that was not judged, or a guess that decides the verdict.
fn is_caveat(Assumption { name, value, .. }: &Assumption) -> bool {
    matches!(*name, UNUSED | "guess") || *name == "answers" && *value == "ignored".into()
}

fn heading(anomaly: &Anomaly) -> String {
    let key = anomaly.key.as_ref().map(|key| format!(" of key {}", text::label(key)));
    format!("counterexample: {}{}", text::name_of(&anomaly.code), key.unwrap_or_default())
}

/// A minimal counterexample: its operations, and why no order of them is legal.
fn counterexample(found: &Counterexample) -> Vec<String> {
    let steps = found.operations.iter().enumerate();
    let mut lines: Vec<String> =
        steps.map(|(place, step)| format!("({}) {}", place + 1, step.text)).collect();
    let links = found.cycle.iter();
    lines.extend(
        links.map(|link| format!("T{} → T{}  {:<8} {}", link.from, link.to, link.kind, link.text)),
    );
    if !found.cycle.is_empty() || found.legal.is_empty() && found.blocked.is_empty() {
        return lines;
    }
    let legal = summary::legal(found);
    lines.push(match legal.is_empty() {
        true => format!("no operation can come first: the initial value is {}", found.state),
        false => {
            format!("the legal order {} leaves the value {}", legal.join(" "), found.state)
        }
    });
    let blocked = summary::blocked(found).into_iter();
    lines.extend(blocked.map(|step| format!("this operation cannot come next: {step}")));
    lines
}

/// Keys with a violation and keys without a verdict, if the history has several keys.
fn keys(check: &Check) -> Vec<Line> {
    let keys: Vec<_> = check.run.judgements.iter().flat_map(Judgement::keys).collect();
    if keys.len() < 2 {
        return Vec::new();
    }
    let line = |verdict: Verdict| {
        let of: Vec<&str> =
            keys.iter().filter(|(_, other)| *other == verdict).map(|(key, _)| *key).collect();
        let more = of.len().saturating_sub(KEYS_MAX);
        let more = if more > 0 {
            format!(", and {} more", text::count(more as u64))
        } else {
            String::new()
        };
        let shown: Vec<String> = of.iter().take(KEYS_MAX).map(|key| text::label(key)).collect();
        let words = format!("{} of {}: {}{more}", of.len(), keys.len(), shown.join(", "));
        (!of.is_empty()).then(|| Line::from(Headline::from(verdict)).pad_to(8).text(words))
    };
    [Verdict::Invalid, Verdict::Unknown].into_iter().filter_map(line).collect()
}
