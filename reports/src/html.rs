//! HTML pages. A page is a frame with a list of panels; each panel has its own file.

mod about;
mod anomalies;
mod banner;
mod baseline;
mod budget;
mod capacity;
mod causes;
mod charts;
mod checked;
pub(crate) mod cluster;
pub(crate) mod context;
mod copies;
mod coverage;
mod diagram;
mod executive;
mod faults;
pub(crate) mod frame;
mod functions;
mod impact;
mod keys;
pub(crate) mod mark;
pub(crate) mod notes;
pub(crate) mod objectives;
mod origin;
mod overview;
mod packing;
pub(crate) mod panel;
mod promises;
mod proof;
mod running;
pub(crate) mod signals;
mod source;
mod stacks;
pub(crate) mod sweep;
pub(crate) mod timeline;
mod waterfall;

use wrack_history::Run;
use wrack_history::check::Check;

use crate::headline::Headline;
use crate::plot::{blast, latency};
use crate::{summary, text};
use charts::Charts;
use context::RunContext;
use frame::Group;
use panel::{Audience, Panel};

pub(crate) fn page(run: &Run, baseline: Option<&Run>) -> String {
    let title = format!("{}: {}", Headline::of(run).word(), name(run));
    frame::page(&title, "run", vec![group(run, baseline, "")])
}

/// The panels of a run, with a comparison if there is a baseline. All ids begin with `prefix`, so several
/// runs can share a page.
pub(crate) fn group(run: &Run, baseline: Option<&Run>, prefix: &str) -> Group {
    let context = RunContext::of(run, prefix);
    // Without an anomaly, the timeline shows little more than that the nodes were up.
    let (open_timeline, folded_timeline) = match run.anomalies().next() {
        Some(_) => (timeline::panel(&context), None),
        None => (None, timeline::panel(&context)),
    };
    let open = [
        Some(banner::of_run(&context)),
        baseline::panel(&context, baseline).map(Panel::folded),
        open_timeline,
        objectives::panel(&context),
        Some(impact::panel(&context)),
        capacity::panel(&context),
        Some(promises::panel(&context)),
    ];
    let folded = [
        folded_timeline,
        anomalies::panel(&context),
        causes::panel(&context),
        running::trail(&context),
        running::tests(&context),
        running::invariants(&context),
        running::assertions(&context),
        running::errors(&context),
        running::exits_and_damage(&context),
        running::left_out(&context),
        running::answers(&context),
        Some(faults::panel(&context)),
        blast_radius(&context),
        latency_over_time(&context),
        functions::panel(&context),
        copies::of_nodes(&context),
        copies::panel(&context),
        budget::panel(&context),
        objectives::other_metrics(&context),
        Some(coverage::panel(&context)),
        Some(about::panel(&context)),
        source::panel(&context),
        Some(origin::panel(&context)),
        Some(notes::panel(prefix)),
    ];
    grouped(&context, open, folded)
}

/// The report of an imported history as one HTML file.
///
/// Shape and bounds: as `html`. At most 1,000 keys are listed, those with violations first.
pub fn check_page(check: &Check) -> String {
    let numbers_sessions =
        check.assumed.iter().any(|said| said.name == "processes" && said.value == "go-on".into());
    let context =
        RunContext { timed: check.has_times(), numbers_sessions, ..RunContext::of(&check.run, "") };
    let open = [
        Some(banner::of_check(&context, check)),
        timeline::panel(&context),
        Some(checked::assumptions(check)),
        Some(promises::panel(&context)),
    ];
    let folded = [
        anomalies::panel(&context),
        checked::faults(check),
        latency_over_time(&context).filter(|_| context.timed),
        functions::panel(&context),
        keys::panel(&context),
        Some(keys::meaning(check)),
    ];
    let title = format!("{}: {}", check.run.verdict, text::label(&check.path));
    frame::page(&title, "check", vec![grouped(&context, open, folded)])
}

fn grouped(
    context: &RunContext<'_>,
    open: impl IntoIterator<Item = Option<Panel>>,
    folded: impl IntoIterator<Item = Option<Panel>>,
) -> Group {
    let folded = folded.into_iter().flatten().map(Panel::folded);
    let panels = open.into_iter().flatten().chain(folded).map(Panel::for_engineers);
    let panels = panels.chain([executive::panel(context)]).collect();
    Group { end_ns: context.axis.end_ns, ..Group::apart(panels) }
}

fn blast_radius(context: &RunContext<'_>) -> Option<Panel> {
    if context.blast.whole.affected() == 0 && context.blast.whole.operations > 0 {
        let lead = match context.blast.slow_ns {
            Some(_) => "No operation was affected: all ended ok, and none was slow.",
            None => {
                "No request was unsuccessful. There were too few operations to define a slow one."
            }
        };
        let nothing = Charts { lead, charts: Vec::new() };
        return Some(context.panel("blast-radius", "Blast radius", Audience::Executive, nothing));
    }
    let chart = blast::chart(&context.canvas(), &context.bins, &context.blast);
    let lead = "The share of operations, clients and keys that were affected, over time. Faults are shaded.";
    context.charts("blast-radius", "Blast radius", Audience::Executive, lead, [chart])
}

/// The first screen has the requests per second.
fn latency_over_time(context: &RunContext<'_>) -> Option<Panel> {
    let chart = latency::chart(&context.canvas(), &context.bins);
    context.charts("over-time", "Latency", Audience::OnCall, "", [chart])
}

/// `raft/leader-isolated, stale_local_read, seed 0`.
pub(crate) fn name(run: &Run) -> String {
    let mut parts = vec![text::label(&run.scenario)];
    parts.extend((!summary::is_plain(run)).then(|| text::label(&run.variant)));
    parts.push(format!("seed {}", run.whole_seed()));
    parts.join(", ")
}
