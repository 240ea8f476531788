//! What only the report of an imported history has: assumptions, and the faults that it records.

use askama::Template;
use wrack_history::check::Check;

use super::panel::{Audience, Panel};
use super::running::List;
use crate::{text, under};

#[derive(Template)]
#[template(path = "checked.html")]
struct Assumptions<'a> {
    check: &'a Check,
}

pub(crate) fn assumptions(check: &Check) -> Panel {
    Panel::new("assumptions", "Assumptions", Audience::Executive, Assumptions { check })
}

pub(crate) fn faults(check: &Check) -> Option<Panel> {
    let count = check.run.faults.len() as u64;
    if count == 0 || !check.has_times() {
        return None;
    }
    let lead = "The faults that the history records.";
    let body = List { lead, lines: under::faults(&check.run) };
    Some(Panel::new("faults", "Faults", Audience::OnCall, body).counted(text::count(count)))
}
