//! Tables with aligned columns, as Markdown and as plain text. The first row is the heading.

use wrack_plain_text::document::{Document, Line};

pub(crate) fn markdown(table: &[Vec<String>]) -> String {
    let widths = widths(table);
    let rule = widths.iter().map(|width| "-".repeat(*width)).collect();
    let line = |cells: &Vec<String>| format!("| {} |\n", padded(cells, &widths).join(" | "));
    let (head, rows) = table.split_first().expect("a table has a heading");
    line(head) + &line(&rule) + &rows.iter().map(line).collect::<String>()
}

/// The table for a terminal, followed by these lines.
pub(crate) fn document(table: &[Vec<String>], footer: &str) -> Document {
    let cells = |row: &Vec<String>| Vec::from_iter(row.iter().cloned().map(Line::from));
    let mut rows = table.iter().map(cells);
    let mut document = Document::default();
    document.table(rows.next().unwrap_or_default(), rows.collect());
    if !footer.is_empty() {
        document.blank();
        document.append(footer);
    }
    document
}

fn padded(cells: &[String], widths: &[usize]) -> Vec<String> {
    cells.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}")).collect()
}

fn widths(table: &[Vec<String>]) -> Vec<usize> {
    let columns = table.first().map_or(0, Vec::len);
    let width = |row: &Vec<String>, column: usize| row[column].chars().count();
    let widest = |column| table.iter().map(|row| width(row, column)).max().unwrap_or(0);
    (0..columns).map(widest).collect()
}
