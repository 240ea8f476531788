//! The post-mortem of an exercise as Markdown, for a wiki or a ticket.

use super::{Comparison, PostmortemPage, PostmortemStep, clock};
use crate::plain::markdown;
use crate::{ChartFile, Illustrated};

pub(super) fn document(postmortem: PostmortemPage<'_>) -> Illustrated {
    let mut charts = Vec::new();
    let mut parts = vec![
        format!("# Post-mortem: {}", markdown(postmortem.title)),
        markdown(postmortem.objective),
        postmortem.summary.clone(),
        "## Action items".into(),
    ];
    let items = postmortem.items.iter().map(|item| {
        let owner = if item.owner.is_empty() {
            String::new()
        } else {
            format!(" (owner: {})", markdown(&item.owner))
        };
        format!("- [ ] {}{owner}", markdown(&item.text))
    });
    let items = Vec::from_iter(items);
    parts.push(if items.is_empty() {
        "There are no action items yet.".into()
    } else {
        items.join("\n")
    });
    for (index, step) in postmortem.steps.into_iter().enumerate() {
        match step {
            Some(step) => parts.extend(of_step(step, &mut charts)),
            None => parts.extend([format!("## Step {}", index + 1), "Not played.".into()]),
        }
    }
    Illustrated { text: parts.join("\n\n") + "\n", charts }
}

fn of_step(mut step: PostmortemStep<'_>, charts: &mut Vec<ChartFile>) -> Vec<String> {
    let diagnosis = step.diagnosis.unwrap_or("None was recorded.");
    let mut parts = vec![
        format!("## Step {}: {}", step.number, markdown(step.title)),
        format!("**Reported:** {}", markdown(step.question)),
        format!("**The team's diagnosis:** {}", markdown(diagnosis)),
        format!("**Root cause:** {}", markdown(step.answer)),
    ];
    let plots = std::mem::take(&mut step.comparison.plots.plots);
    let own = Vec::from_iter(
        plots
            .into_iter()
            .zip(1..)
            .map(|(plot, number)| plot.into_file(format!("step-{}-chart-{number}", step.number))),
    );
    let Comparison { headings, rows, note, .. } = &step.comparison;
    let header = ["Metric"].into_iter().chain(headings.iter().copied());
    let rows = rows.iter().map(|(name, figures)| {
        [name.clone()].into_iter().chain(figures.iter().map(ToString::to_string)).collect()
    });
    parts.extend([table(&Vec::from_iter(header), rows), markdown(note)]);
    parts.extend(own.iter().map(ChartFile::markdown));
    charts.extend(own);
    parts.push("### Actions".into());
    let actions = step
        .actions
        .iter()
        .map(|(ns, title, result)| vec![clock(*ns), (*title).into(), result.clone()]);
    parts.push(if step.actions.is_empty() {
        "The team took no action.".into()
    } else {
        table(&["Time", "Action", "Result"], actions)
    });
    if !step.runbook_actions.is_empty() {
        let actions = step
            .runbook_actions
            .iter()
            .map(|(ns, title)| format!("{} at {}", markdown(title), clock(*ns)));
        parts.push(format!("The runbook's response: {}.", Vec::from_iter(actions).join("; ")));
    }
    let timeline = step.timeline.iter().map(|moment| {
        vec![
            clock(moment.at_ns),
            moment.real_time(),
            moment.player.clone(),
            moment.kind.into(),
            moment.text.clone(),
        ]
    });
    parts.extend([
        "### Timeline".into(),
        table(&["Time", "Real time", "Who", "What", "Details"], timeline),
    ]);
    parts
}

fn table(header: &[&str], rows: impl Iterator<Item = Vec<String>>) -> String {
    let mut lines =
        vec![format!("| {} |", header.join(" | ")), format!("|{}", "---|".repeat(header.len()))];
    lines.extend(rows.map(|cells| {
        format!("| {} |", Vec::from_iter(cells.iter().map(|cell| markdown(cell))).join(" | "))
    }));
    lines.join("\n")
}
