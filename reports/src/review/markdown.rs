//! A review as Markdown, for a pull request or a design document.

use super::words::share;
use super::{Review, outline};
use crate::plain::{markdown, markdown_code};
use crate::text_table;

pub fn page(review: &Review) -> String {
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
    }
    let sections = [("Capacity", outline::capacity(review))].into_iter();
    for (title, lines) in sections.chain(outline::remarks(review)) {
        if !lines.is_empty() {
            let items = lines.iter().map(|line| format!("- {}\n", prose(line)));
            page += &format!("\n### {title}\n\n{}", String::from_iter(items));
        }
    }
    page + &matrix(review)
}

/// Text in which a pair of backticks encloses code.
fn prose(text: &str) -> String {
    let pieces = text.split('`').zip([markdown, markdown_code].into_iter().cycle());
    pieces.map(|(piece, escape)| escape(piece)).collect()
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
