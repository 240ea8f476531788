//! The post-mortem of an exercise as Markdown, for a wiki or a ticket.

use super::{PlayedStep, Postmortem, clock};
use crate::plain::markdown;

pub(super) fn document(postmortem: &Postmortem) -> String {
    let mut parts = vec![
        format!("# Post-mortem: {}", markdown(&postmortem.title)),
        markdown(&postmortem.objective),
        postmortem.summary(),
        "## Action items".into(),
    ];
    let items = postmortem.all_items().into_iter().map(|item| {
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
    for (index, step) in postmortem.steps.iter().enumerate() {
        match step {
            Some(step) => parts.extend(of_step(step)),
            None => parts.extend([format!("## Step {}", index + 1), "Not played.".into()]),
        }
    }
    parts.join("\n\n") + "\n"
}

fn of_step(step: &PlayedStep) -> Vec<String> {
    let diagnosis = step.diagnosis.as_ref().map_or("None was recorded.", |moment| &moment.text);
    let mut parts = vec![
        format!("## Step {}: {}", step.number, markdown(&step.title)),
        format!("**Reported:** {}", markdown(&step.question)),
        format!("**The team's diagnosis:** {}", markdown(diagnosis)),
        format!("**Root cause:** {}", markdown(&step.answer)),
    ];
    let header = ["Metric"].into_iter().chain(step.columns().into_iter().map(|(name, _)| name));
    let rows =
        step.rows().into_iter().map(|(name, values)| [name].into_iter().chain(values).collect());
    parts.extend([
        table(&Vec::from_iter(header), rows),
        markdown(&step.method()),
        "### Actions".into(),
    ]);
    let actions = step
        .actions
        .iter()
        .map(|action| vec![clock(action.at_ns), action.title.clone(), action.result()]);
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
