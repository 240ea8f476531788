//! Where in their code members were: the places of a sweep.

use askama::Template;

use super::panel::{Audience, Panel};
use crate::sweep::Sweep;
use crate::text;

const PLACES_MAX: usize = 1_000;

#[derive(Template)]
#[template(path = "stacks.html")]
struct Folded {
    lead: &'static str,
    /// A summary, and the lines below it.
    entries: Vec<(String, Vec<String>)>,
}

/// The places of each scenario.
pub(crate) fn of_sweep(sweep: &Sweep) -> Option<Panel> {
    let lead = "The distinct stacks at which members synced, changed files or sent, first those at which no \
                fault hit them. A failpoint can name each by its id.";
    let groups = sweep.groups.iter().filter_map(|group| {
        let (numbers, places) = group.places.split_first()?;
        let summary = format!("{}: {numbers}", text::label(&group.scenario));
        Some((summary, text::first_few(places.iter().cloned(), PLACES_MAX)))
    });
    let body = Folded { lead, entries: groups.collect() };
    (!body.entries.is_empty()).then(|| Panel::new("places", "Call sites", Audience::OnCall, body))
}
