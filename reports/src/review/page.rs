//! A review as one HTML page.

use std::collections::BTreeMap;

use askama::Template;
use wrack_history::SmolStr;

use super::outline::{self, Field};
use super::{Failure, Finding, MatrixRow, Review, Weakness};
use crate::html::cluster::service_map::marked;
use crate::html::frame::{self, Group};
use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};

#[derive(Template)]
#[template(path = "review-head.html")]
struct Head<'a> {
    review: &'a Review,
    mark: Mark,
}

#[derive(Template)]
#[template(path = "review-findings.html")]
struct Findings<'a> {
    findings: Vec<(&'a Finding, Vec<Field>)>,
}

#[derive(Template)]
#[template(path = "review-diagram.html")]
struct Diagram {
    drawing: String,
}

#[derive(Template)]
#[template(path = "review-matrix.html")]
struct Matrix<'a> {
    review: &'a Review,
    rows: Vec<&'a MatrixRow>,
    /// The failures that no request noticed.
    harmless: Vec<&'a Failure>,
}

#[derive(Template)]
#[template(path = "review-lines.html")]
struct Lines {
    lines: Vec<String>,
}

/// Shape and policy: as `html`.
pub fn page(review: &Review) -> String {
    let word = outline::result_word(review);
    let mark = match outline::has_passed(review) {
        Some(true) => Mark::good(word),
        Some(false) => Mark::bad(word),
        None => Mark::doubt(word),
    };
    let mut panels = vec![Panel::new("verdict", "", Audience::Debug, Head { review, mark })];
    if let Some(map) = &review.map {
        let drawing = marked::drawing(map, &marks(review));
        panels.push(Panel::new(
            "diagram",
            "The architecture",
            Audience::Debug,
            Diagram { drawing },
        ));
    }
    if !review.findings.is_empty() {
        let findings = review.findings.iter().map(|one| (one, outline::of_finding(one))).collect();
        panels.push(Panel::new("findings", "Findings", Audience::Debug, Findings { findings }));
    }
    let lines = outline::capacity(review);
    if !lines.is_empty() {
        panels.push(Panel::new("capacity", "Capacity", Audience::Debug, Lines { lines }));
    }
    let is_harmful = |row: &&MatrixRow| row.cells.iter().any(|cell| cell.requests.bad() > 0);
    let (rows, harmless): (Vec<_>, Vec<_>) = review.matrix.iter().partition(is_harmful);
    let harmless = harmless.into_iter().map(|row| &row.failure).collect();
    let matrix = Matrix { review, rows, harmless };
    panels.push(Panel::new("matrix", "Failures against endpoints", Audience::Debug, matrix));
    for ((title, lines), number) in outline::remarks(review).into_iter().zip(1..) {
        panels.push(Panel::new(
            format!("remarks-{number}"),
            title,
            Audience::Debug,
            Lines { lines },
        ));
    }
    let title = format!("{word}: review of {}", review.title);
    frame::page(&title, "review", vec![Group::apart(panels)])
}

/// The numbers of the findings at each part.
fn marks(review: &Review) -> BTreeMap<&str, Vec<usize>> {
    let mut marks = BTreeMap::<_, Vec<_>>::new();
    for (finding, number) in review.findings.iter().zip(1..) {
        for name in weak_parts(finding) {
            // The name of a table begins with the name of its store.
            let part = name.split('.').next().unwrap_or(name);
            let numbers = marks.entry(part).or_default();
            if !numbers.contains(&number) {
                numbers.push(number);
            }
        }
    }
    marks
}

fn weak_parts(finding: &Finding) -> Vec<&SmolStr> {
    match &finding.weakness {
        Weakness::WrongData { .. } => finding.data().into_iter().collect(),
        Weakness::Outlasts { resource } | Weakness::Spreads { resource } => vec![resource.owner()],
        _ => finding.failing_parts().into_iter().collect(),
    }
}
