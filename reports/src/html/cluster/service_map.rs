//! The diagram of an architecture at one moment of a run. It takes the place of the cluster view, and shares its script.

mod calls;
mod drawing;
mod layers;
pub(crate) mod marked;
mod parts;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use askama::Template;
use wrack_history::Run;
use wrack_history::service_map::{CallHealth, SLOW_FACTOR, ServiceMap};
use wrack_plain_text::calls::{is_notable, outcome};
use wrack_plain_text::objective;

use super::track::{Binding, Bindings, Track};
use super::{active_faults, fault_list, moment};
use crate::html::context::RunContext;
use crate::{cause, summary, text};
use calls::CallView;
use drawing::{Drawing, LABEL_WIDTH};
use parts::PartView;

/// An architecture with more calls first shows an excerpt with this many.
const EXCERPT_CALLS: usize = 12;
const UNABRIDGED_CALLS_MAX: usize = 40;
/// The page omits the calls beyond this number that had the least trouble.
const CALLS_MAX: usize = 1_000;

#[derive(Template)]
#[template(path = "service-map.html")]
pub(crate) struct ServiceMapView {
    /// The name of the view's time in a URL fragment.
    parameter: String,
    at_ns: u64,
    end_ns: u64,
    /// Which calls the numbers are about.
    interval: Binding,
    faults: Binding,
    drawing: Drawing,
    /// The whole architecture, if the first drawing is an excerpt.
    whole: Option<Drawing>,
    /// Those with the most trouble come first.
    calls: Vec<CallView>,
    omitted: usize,
    /// The endpoints whose requests were declined, met conflicts, or failed and still took effect, each with its counts.
    outcomes: Vec<(String, String)>,
    tracks: String,
}

/// The view; `None` unless the run is of an architecture and had some load.
pub(crate) fn view(context: &RunContext<'_>) -> Option<ServiceMapView> {
    let run = context.run;
    let map = run.service_map.as_deref().filter(|map| map.length_ns() > 0)?;
    let faults = active_faults(run);
    let at_ns = blamed_time(run)
        .and_then(|time| worst_moment(map, time))
        .or_else(|| worst_moment(map, 0..=u64::MAX))
        .unwrap_or_else(|| calm_moment(run, map));
    let mut bindings = Bindings::new(at_ns);
    let parts = map.parts.iter().map(|part| PartView::new(run, map, part, &faults, &mut bindings));
    let parts = Vec::from_iter(parts);
    let worst_first = map.worst_first().into_iter().take(CALLS_MAX);
    let calls = Vec::from_iter(worst_first.map(|call| CallView::new(map, call, &mut bindings)));
    let mut drawing = Drawing::new(map, &parts, &Vec::from_iter(&calls), true, LABEL_WIDTH);
    let mut whole = None;
    if calls.len() > UNABRIDGED_CALLS_MAX {
        let excerpt = Drawing::new(map, &parts, &excerpt(map, &calls), false, LABEL_WIDTH);
        whole = Some(std::mem::replace(&mut drawing, excerpt));
    }
    let notable = map.outcomes.iter().filter(|one| is_notable(one));
    Some(ServiceMapView {
        parameter: context.id("t"),
        at_ns,
        end_ns: context.axis.end_ns,
        interval: bindings.bind(interval_words(map)),
        faults: bindings.bind(fault_list(run, &faults)),
        drawing,
        whole,
        omitted: map.calls.len() - calls.len(),
        calls,
        outcomes: notable.map(|one| (text::label(&one.endpoint), outcome(one))).collect(),
        tracks: bindings.packed(),
    })
}

/// The time of the fault that the headline blames.
fn blamed_time(run: &Run) -> Option<RangeInclusive<u64>> {
    let position = match summary::first_anomaly(run) {
        Some(anomaly) => {
            usize::try_from(*cause::of(run, anomaly)?.faults.last()?).ok()?.checked_sub(1)?
        }
        None => run.picture.blame(objective::leading_miss(run)?)?.fault()?,
    };
    let fault = run.faults.get(position)?;
    Some(fault.injected_ns?..=fault.healed_ns.unwrap_or(u64::MAX))
}

/// The middle of the interval with the most trouble in a time; `None` if no call was failing or slow then.
fn worst_moment(map: &ServiceMap, time: RangeInclusive<u64>) -> Option<u64> {
    let trouble = |index: usize| -> u64 {
        let all = map.calls.iter().map(|call| &call.intervals[index]);
        let troubled = all.filter(|stats| stats.health() != CallHealth::Healthy);
        troubled.map(|stats| stats.per_million(2 * stats.failed + stats.slow)).sum()
    };
    let moments = map.intervals().map(|(from_ns, length_ns)| from_ns + length_ns / 2);
    let scored = moments
        .enumerate()
        .filter(|(_, ns)| time.contains(ns))
        .map(|(index, ns)| (trouble(index), ns));
    let (worst, ns) = scored.max()?;
    (worst > 0).then_some(ns)
}

/// The moment of the anomaly or the fault, as in a cluster view, if it is during the load.
fn calm_moment(run: &Run, map: &ServiceMap) -> u64 {
    let has_event = summary::first_anomaly(run).is_some() || run.first_fault_ns().is_some();
    let telling_ns = moment::most_telling(run);
    if has_event && (map.start_ns..map.end_ns).contains(&telling_ns) {
        return telling_ns;
    }
    map.start_ns.midpoint(map.end_ns)
}

fn interval_words(map: &ServiceMap) -> Track {
    let words = map.intervals().map(|(from_ns, length_ns)| {
        (from_ns, format!("Calls that started from {}", text::span(from_ns, from_ns + length_ns)))
    });
    let start = [(0, "The system is starting".into())];
    start.into_iter().chain(words).chain([(map.end_ns, "The load has ended".into())]).collect()
}

/// The calls with the most trouble, each with a path that leads to it. Without any trouble, the first calls.
fn excerpt<'a>(map: &ServiceMap, worst_first: &'a [CallView]) -> Vec<&'a CallView> {
    let mut chosen = Vec::new();
    let mut reached = BTreeSet::new();
    let mut known = BTreeSet::new();
    let had_trouble = |view: &CallView| map.calls[view.position].had_trouble();
    let has_any_trouble = worst_first.iter().any(had_trouble);
    for worst in worst_first {
        if chosen.len() >= EXCERPT_CALLS || has_any_trouble && !had_trouble(worst) {
            break;
        }
        let mut next = Some(worst);
        while let Some(view) = next.filter(|view| known.insert(view.position)) {
            let call = &map.calls[view.position];
            chosen.push(view);
            reached.extend(call.to.iter().copied());
            let caller = call.from.filter(|caller| !reached.contains(caller));
            next = caller.and_then(|caller| {
                worst_first.iter().find(|view| map.calls[view.position].to.contains(&caller))
            });
        }
    }
    chosen
}
