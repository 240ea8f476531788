//! The one way out for everything that a command prints, writes or deletes.
//!
//! Every output file has a [`Kind`], and only an earlier file of that kind is replaced or deleted. Outputs are checked before
//! a command starts its work, and the output folder is locked while it runs.

#[macro_use]
pub mod terminal;

pub mod browser;
mod checksum;
mod file;
pub mod gate;
pub mod index;
mod kind;
mod lock;
#[cfg_attr(windows, path = "output/platform_windows.rs")]
mod platform;
pub mod preflight;
mod target;

use std::io::ErrorKind;
use std::path::Path;

use wrack_reports::Stylesheet;

use crate::exit::Failure;
use crate::memory;
use crate::source;
pub use file::{
    announce, remove, verify_replaceable, write, write_json, write_new_file, write_with,
};
pub use gate::GateFolder;
pub use kind::Kind;
pub use lock::{claim_seeds, lock_folder};
pub use terminal::{print, print_with, show, show_diagnostic};

/// Writes a scenario that users may edit. It replaces an earlier one only if nobody has.
pub fn write_scenario(path: &Path, text: &str) -> Result<(), Failure> {
    write(path, Kind::Scenario, checksum::append(text))
}

/// Writes a page of an output folder, with its stylesheet beside it.
pub fn write_page(path: &Path, html: &str, stylesheet: Stylesheet) -> Result<(), Failure> {
    write(path, Kind::Page, stylesheet.link(html))?;
    write(&path.with_file_name(stylesheet.file_name()), Kind::Stylesheet, stylesheet.text())
}

/// Writes the report of the results in a folder. Unless it is that folder's own report, it is a single file.
pub fn write_report(
    path: &Path,
    folder: &Path,
    html: &str,
    stylesheet: Stylesheet,
) -> Result<(), Failure> {
    if path == folder.join("report.html") {
        return write_page(path, html, stylesheet);
    }
    write(path, Kind::Page, html)
}

/// Deletes what [`write_page`] has written.
fn remove_page(path: &Path, stylesheet: Stylesheet) -> Result<(), Failure> {
    remove(path, Kind::Page)?;
    remove(&path.with_file_name(stylesheet.file_name()), Kind::Stylesheet)
}

/// Reads a text file, or standard input for `-`.
pub fn read_text(path: &Path) -> Result<String, Failure> {
    source::read_text(path).map_err(|error| unreadable(path, &error))
}

/// The error for a text that cannot be read. If the file is not text, the error contains line and column.
pub fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    match error.kind() {
        ErrorKind::InvalidData => Failure::input(format!("{}:{error}", path.display())),
        ErrorKind::OutOfMemory if let Some(failure) = memory::too_large(path) => failure,
        _ => Failure::file(path.display(), error),
    }
}

/// Writes a Markdown page, and each of its charts beside it as SVG and PNG.
pub fn write_illustrated(
    path: &Path,
    kind: Kind,
    page: &wrack_reports::Illustrated,
) -> Result<(), Failure> {
    write(path, kind, &page.text)?;
    for chart in &page.charts {
        let file = |extension: &str| path.with_file_name(format!("{}.{extension}", chart.name));
        write(&file("svg"), Kind::Chart, chart.svg())?;
        write(&file("png"), Kind::Chart, chart.png())?;
    }
    Ok(())
}
