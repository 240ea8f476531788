//! Reports of runs, checks, sweeps, gates and game days: HTML, terminal text, and files for other tools.
//!
//! Every function is pure. The same input gives the same bytes, because no date, host, path or random
//! number enters. Reports depend neither on engines nor on checkers: they show what a [`Run`] contains and
//! decide nothing.
//!
//! Sizes are bounded: plots are binned, labels are clipped, and lists count what they omit.

mod alerts;
mod bars;
mod blast;
mod check;
mod cycle;
mod error_budget;
mod export;
mod gameday;
mod gate;
mod graph;
mod html;
mod index;
mod margin;
mod matrix;
mod plain;
mod plot;
pub mod review;
mod scoreboard;
mod sides;
mod sweep;
mod text_table;
mod unaided;
mod under;
mod varint;

use wrack_history::Run;
use wrack_plain_text::{cause, fact, headline, summary, text};

pub use check::text as check_human;
pub use export::csv::table as csv;
pub use export::grafana::dashboard as grafana;
pub use export::markdown::{Illustrated, of_comparison as comparison_markdown, of_run as markdown};
pub use export::openmetrics::text as openmetrics;
#[cfg(feature = "openslo")]
pub use export::openslo::documents as openslo;
pub use export::otlp::lines as otlp;
pub use export::perfetto::trace as perfetto;
pub use gameday::brief::page as gameday_brief;
pub use gameday::play;
pub use gameday::postmortem::page as gameday_postmortem;
pub use gameday::report::page as gameday_report;
pub use gameday::step_page::{of_facilitator as gameday_facilitator, of_team as gameday_dashboard};
pub use gameday::{Reader as GamedayReader, StepRuns, is_of_another_day};
pub use gate::GateLocations;
pub use gate::annotations::lines as gate_annotations;
pub use gate::code_quality::json as gate_code_quality;
pub use gate::human::text as gate_human;
pub use gate::index::of as gate_index;
pub use gate::junit::xml as gate_junit;
pub use gate::markdown::page as gate_markdown;
pub use gate::sarif::json as gate_sarif;
pub use graph::ChartFile;
pub use html::check_page as check_html;
pub use html::frame::Stylesheet;
pub use html::sweep::page as sweep_html;
pub use index::{Index, IndexDetail, IndexRow, links_to as index_links_to, page as index_html};
pub use matrix::human as matrix_human;
pub use matrix::markdown as matrix_markdown;
pub use matrix::{MatrixCell, MatrixRow};
pub use scoreboard::Score;
pub use scoreboard::human as scoreboard_human;
pub use scoreboard::markdown as scoreboard_markdown;
pub use sides::Side;
pub use sides::human as sides_human;
pub use sides::markdown as sides_markdown;
pub use sweep::comparison::human::human as comparison_human;
pub use sweep::figures::{csv as sweep_csv, human as figures_human};
pub use sweep::human::findings as sweep_findings;
pub use sweep::outages::outages_human;
pub use sweep::{
    Sweep, SweepChange, SweepExample, SweepFinding, SweepGroup, SweepObjective, SweepStatus,
};
pub use unaided::Unaided;
pub use unaided::human as unaided_human;
pub use unaided::markdown as unaided_markdown;
pub use under::anomalies as anomalies_under;
pub use wrack_plain_text::Links;
pub use wrack_plain_text::human::{brief as human_brief, text as human};

/// The report of one run as one HTML file.
///
/// Shape: one file that loads nothing else. A strict Content-Security-Policy allows its style and its
/// script by hash. The same bytes serve light and dark mode, print and phones, and three views: executive,
/// on-call and everything. The page is readable without scripts. All texts of the run are escaped.
/// Units: virtual time since the run began.
/// Bounds: at most 2 MB for 100,000 operations. A plot has at most 120 bins, and a page shows at most 200
/// faults, 10 anomalies with drawings, 100 more as text, and 1,500 events of each kind on its timeline.
/// Omitted entries are counted. Most panels are folded, so with up to nine objectives it opens about 4,000 pixels long.
pub fn html(run: &Run) -> String {
    html::page(run, None)
}

/// The report of one run, compared with a baseline run: settings, guarantees, numbers, and charts of both.
///
/// Bounds: as [`html`]. The runs may differ in scenario, variant and seed.
pub fn html_against(run: &Run, baseline: &Run) -> String {
    html::page(run, Some(baseline))
}
