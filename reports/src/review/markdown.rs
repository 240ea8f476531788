//! A review as Markdown, for a pull request or a design document.

use wrack_history::duration::SECOND;

use super::words::share;
use super::{Finding, Harm, Review, outline};
use crate::graph::axis::Axis;
use crate::graph::scale::{Quantity, Scale};
use crate::graph::series::Series;
use crate::graph::{ChartFile, Graph};
use crate::plain::{markdown, markdown_code, markdown_prose as prose};
use crate::plot::band::Band;
use crate::{Illustrated, text_table};

pub fn page(review: &Review) -> Illustrated {
    let mut charts = Vec::new();
    let mut page = format!(
        "## wrack review: {}\n\n**{}**: {} ({}). {}\n",
        markdown(&review.title),
        outline::result_word(review),
        outline::statement(review),
        outline::size(review),
        prose(&outline::method(review)),
    );
    for (finding, number) in review.findings.iter().zip(1..) {
        page += &format!("\n### {number}. {}: {}\n\n", finding.category(), prose(&finding.title()));
        for field in outline::of_finding(finding) {
            let show = if field.is_code { markdown_code } else { prose };
            let lines = Vec::from_iter(field.lines.iter().map(|line| show(line)));
            page += &match &lines[..] {
                [only] => format!("- **{}:** {only}\n", field.label),
                _ => format!("- **{}:**\n  - {}\n", field.label, lines.join("\n  - ")),
            };
        }
        if let Some(chart) = chart(review, finding, number) {
            page += &format!("\n{}\n", chart.markdown());
            charts.push(chart);
        }
    }
    let sections = [("Capacity", outline::capacity(review))].into_iter();
    for (title, lines) in sections.chain(outline::remarks(review)) {
        if !lines.is_empty() {
            let items = lines.iter().map(|line| format!("- {}\n", prose(line)));
            page += &format!("\n### {title}\n\n{}", String::from_iter(items));
        }
    }
    Illustrated { text: page + &matrix(review), charts }
}

/// The share of bad requests over time, in the first experiment that showed a finding.
fn chart(review: &Review, finding: &Finding, number: usize) -> Option<ChartFile> {
    let symptom = finding
        .symptoms
        .first()
        .filter(|it| matches!(it.harm, Harm::Requests(_) | Harm::Outage { .. }))?;
    let course = &review.matrix.iter().find(|row| row.failure == symptom.failure)?.course;
    let band = Band {
        label: "F1".into(),
        kind: symptom.failure.to_string(),
        from_ns: course.failure_ns.start,
        to_ns: course.failure_ns.end,
        ..Band::default()
    };
    let axis = Axis::time(course.bad_per_million.len() as u64 * SECOND).with_faults(&[band], None);
    let title = format!("Failed or slow requests when {}", symptom.failure);
    let mut graph = Graph::new(&title, axis, Scale::halves(1_000_000, Quantity::PerMillion));
    let points = (0..)
        .zip(&course.bad_per_million)
        .map(|(second, share)| (second * SECOND, share.map(i64::from)));
    graph.line(
        0,
        Series {
            name: "all endpoints, per second".into(),
            summary: String::new(),
            points: points.collect(),
        },
    );
    Some(ChartFile { name: format!("finding-{number}"), title, graph })
}

fn matrix(review: &Review) -> String {
    let heading = review.endpoints.iter().map(|endpoint| markdown(&endpoint.name));
    let mut table = vec![Vec::from_iter(["failure".to_owned()].into_iter().chain(heading))];
    for row in &review.matrix {
        let cells = row.cells.iter().map(|cell| {
            let share = markdown(&share(cell.requests.bad_per_million()));
            match cell.finding {
                Some(position) => format!("**{share}** ({})", position + 1),
                None if cell.requests.all == 0 => "–".into(),
                None => share,
            }
        });
        table.push([prose(&row.failure.to_string())].into_iter().chain(cells).collect());
    }
    format!(
        "\n<details><summary>Bad requests in each experiment, with the numbers of findings</summary>\n\n{}\n</details>\n",
        text_table::markdown(&table)
    )
}
