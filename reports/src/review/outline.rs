//! What a review says, in the order in which all its forms say it.

use super::words::{list, rate};
use super::{Failure, Finding, Fix, Harm, Review};
use crate::text::{self, counted, short_duration};

/// A field shows this many experiments or side effects.
const LINES_MAX: usize = 3;

/// A label with its lines.
pub(super) struct Field {
    pub label: &'static str,
    pub lines: Vec<String>,
    /// Whether people copy the lines.
    pub is_code: bool,
}

impl Field {
    fn new(label: &'static str, lines: impl IntoIterator<Item = impl ToString>) -> Self {
        let lines = lines.into_iter().map(|line| line.to_string()).collect();
        Self { label, lines, is_code: false }
    }

    fn code(label: &'static str, lines: impl IntoIterator<Item = impl ToString>) -> Self {
        Self { is_code: true, ..Self::new(label, lines) }
    }

    /// The first few lines, and the number of the others.
    fn excerpt(label: &'static str, lines: &[impl ToString], plural: &str) -> Self {
        let mut field = Self::new(label, lines.iter().take(LINES_MAX).map(ToString::to_string));
        if lines.len() > LINES_MAX {
            let rest = counted((lines.len() - LINES_MAX) as u64, &format!("more {plural}"));
            field.lines.push(format!("and {rest}"));
        }
        field
    }
}

/// Whether the review has passed, if that is known.
pub(super) fn has_passed(review: &Review) -> Option<bool> {
    if review.findings.is_empty() { review.is_complete().then_some(true) } else { Some(false) }
}

pub(super) fn result_word(review: &Review) -> &'static str {
    match has_passed(review) {
        Some(true) => "PASS",
        Some(false) => "FAIL",
        None => "UNKNOWN",
    }
}

pub(super) fn statement(review: &Review) -> String {
    let fixes = review.findings.iter().filter_map(|finding| finding.fix.as_ref());
    let trade_offs = fixes.clone().filter(|fix| !fix.side_effects.is_empty()).count() as u64;
    let fixes = fixes.count() as u64 - trade_offs;
    let mut statement = match review.findings.len() as u64 {
        0 if review.is_complete() => return "no weak points found".into(),
        0 => return "no weak points so far, but the review is incomplete".into(),
        count => counted(count, "weak points"),
    };
    if fixes > 0 {
        statement += &format!(", {fixes} with a fix");
    }
    if trade_offs > 0 {
        statement += &format!(", {trade_offs} with a trade-off");
    }
    statement
}

pub(super) fn size(review: &Review) -> String {
    let parts = counted(review.parts as u64, "parts");
    format!("{parts} at {}, {}", rate(review.rate_per_kilosecond), counted(review.runs, "runs"))
}

/// What was tried, and what `bad` means.
pub(super) fn method(review: &Review) -> String {
    let least_ns = review.endpoints.iter().map(|one| one.slow_ns).min().unwrap_or(0);
    let others = review.endpoints.iter().filter(|one| one.slow_ns > least_ns);
    let others =
        list(others.map(|one| format!("{} for {}", short_duration(one.slow_ns), one.name)));
    let others = if others.is_empty() { others } else { format!(" ({others})") };
    let bad =
        format!("A request is bad if it fails or takes over {}{others}.", short_duration(least_ns));
    // The first row of the matrix has no failure.
    let [of_load, of_data] = [review.matrix.len().saturating_sub(1), review.data_experiments.len()];
    if of_load + of_data == 0 {
        return bad;
    }
    format!(
        "Wrack tried {} for {} each, {of_data} of them aimed at the data. {bad}",
        counted((of_load + of_data) as u64, "failures"),
        short_duration(review.failure_ns)
    )
}

pub(super) fn of_finding(finding: &Finding) -> Vec<Field> {
    let promises = finding.promises.iter().map(|promise| match promise.is_implied {
        true => format!("{promise} (implied by the structure)"),
        false => promise.to_string(),
    });
    let mut fields = vec![
        Field::excerpt("when", &finding.symptoms, "experiments"),
        Field::new("breaks", promises),
        Field::new("example", &finding.example),
        Field::new("cause", &finding.cause),
        Field::new("guess", &finding.guess),
        Field::new("seeds", seeds(finding)),
    ];
    match (&finding.fix, finding.fixes_tried) {
        (Some(fix), _) => fields.extend(of_fix(finding, fix)),
        (None, Some(0)) => fields.push(Field::new("fix", ["Wrack knows no setting for this"])),
        (None, Some(count)) => {
            let tried = counted(count as u64, "changes");
            fields.push(Field::new("fix", [format!("none found; Wrack tried {tried}")]));
        }
        (None, None) => {}
    }
    fields.push(Field::code("repeat", [&finding.command]));
    fields.retain(|field| !field.lines.is_empty());
    fields
}

/// How the other seeds differed, if they did.
fn seeds(finding: &Finding) -> Option<String> {
    let [shown, tried] = finding.seeds;
    let first = finding.symptoms[0].harm;
    let differs = |other: &Harm| {
        matches!(other, Harm::Requests(_))
            && other.size().max(first.size()) > 2 * other.size().min(first.size())
    };
    if finding.further_harms.iter().any(differs) {
        return Some(format!(
            "{shown} of {tried} showed it; the others had {}",
            list(&finding.further_harms)
        ));
    }
    (shown < tried || tried == 1).then(|| format!("{shown} of {tried} showed it"))
}

fn of_fix(finding: &Finding, fix: &Fix) -> [Field; 4] {
    let mut pairs = finding.symptoms.iter().zip(&fix.after);
    let halved = pairs.find(|(symptom, after)| 2 * after.size() <= symptom.harm.size());
    let (shown, after) = halved.unwrap_or((&finding.symptoms[0], &fix.after[0]));
    let mut effects = vec![format!("{}: {} → {after}", shown.failure, shown.harm)];
    match (finding.symptoms.len(), fix.remaining) {
        (1, 0) => {}
        (1, _) if fix.remainder.is_some() => {}
        (1, _) => effects.push("it is smaller, but remains".into()),
        (2, 0) => effects.push("gone in both experiments".into()),
        (all, 0) => effects.push(format!("gone in all {all} experiments")),
        (all, remaining) => effects.push(format!("remains in {remaining} of {all} experiments")),
    }
    let mut label = "trade-off";
    if fix.side_effects.is_empty() {
        label = "fix";
        let replayed = counted(fix.replayed as u64, "replayed experiments");
        effects.push(format!("nothing got worse in {replayed}"));
    }
    [
        Field::code(label, &fix.changes),
        Field::new("effect", effects),
        Field::new("left", &fix.remainder),
        Field::excerpt("worse", &fix.side_effects, "results"),
    ]
}

/// Each condition with the load that the system can take in it, followed by the criterion.
pub(super) fn capacity(review: &Review) -> Vec<String> {
    let Some(capacity) = &review.capacity else { return Vec::new() };
    let mut lines = vec![format!("With everything up: {}.", capacity.all_up)];
    lines.extend(capacity.degraded.iter().map(|(failure, limit)| match failure {
        Failure::RegionLost { region } => format!("Without the region {region}: {limit}."),
        failure => format!("After {failure}: {limit}."),
    }));
    lines.extend(capacity.recovery.iter().map(|recovery| {
        let loads = match (recovery.limit.is_reached, recovery.limit.rate_per_kilosecond) {
            (false, _) => "at any load up to the capacity".into(),
            (true, 0) => "at none of the loads that were tried".into(),
            (true, highest) => format!("only up to {}", rate(highest)),
        };
        let [stall, within] = [recovery.stall_ns, recovery.within_ns].map(short_duration);
        format!(
            "After {} stalls for {stall}, the system recovers within {within} {loads}.",
            recovery.part
        )
    }));
    let slos = match capacity.slos.len() as u64 {
        0 => String::new(),
        count => format!(". It must also meet the file's {}", counted(count, "SLOs")),
    };
    lines.push(format!(
        "A load counts if at most 1% of the requests are bad (5% of any endpoint's), no part is 95% busy, and consumers keep up{slos}. The file's load is {}.",
        rate(review.rate_per_kilosecond)
    ));
    lines
}

/// The titles and the lines of the sections that follow the capacity.
pub(super) fn remarks(review: &Review) -> Vec<(&'static str, Vec<String>)> {
    let implied = review.implied_promises.iter().map(|promise| text::label(&promise.name));
    let implied = std::collections::BTreeSet::from_iter(implied).into_iter().map(|name| {
        let all = review.implied_promises.iter().filter(|promise| promise.name == name);
        let data = std::collections::BTreeSet::from_iter(all.flat_map(|promise| &promise.data));
        format!("{name} at {}", list(data))
    });
    let mut sections = vec![
        ("Also worth knowing", Vec::from_iter(review.notes.iter().map(ToString::to_string))),
        ("Promises that Wrack added", implied.collect()),
        ("Not tried", review.gaps.iter().map(ToString::to_string).collect()),
    ];
    sections.retain(|(_, lines)| !lines.is_empty());
    sections
}
