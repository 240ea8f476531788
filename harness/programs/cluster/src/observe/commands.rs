//! Looks at the output of the commands that clients run.

use wrack_history::Fact;
use wrack_scenario::system::{ANY_ERROR, forbidden_assertion};

use crate::clients::ask::Answer;
use crate::clients::output::Excerpt;
use crate::clients::protocol::command::Output;
use crate::context::SystemContext;
use crate::shared::Shared;

/// Counts an unexplained failure among the errors of the member, and reports forbidden texts.
///
/// `forbidden` covers only own operations. The command of a workload's function is a driver, and may print anything
/// while its member is down.
pub(crate) fn inspect(
    outputs: &[Output],
    (member, function): (usize, &str),
    answer: &Answer,
    context: &SystemContext,
    shared: &Shared,
) {
    if let Some(output) = outputs.last().filter(|output| !output.status.success())
        && answer.is_unknown()
    {
        let Excerpt { summary, lines } = Excerpt::of(&output.text, context);
        let title = format!("{} {summary}", output.status);
        shared.errors().count_command(shared.now_ns(), (member, function), title.trim_end(), lines);
    }
    if !context.system.client.is_own(function) {
        return;
    }
    for text in context.system.forbidden.iter().filter(|text| *text != ANY_ERROR) {
        let text = context.system.secrets.reveal(text);
        let mut lines = outputs.iter().flat_map(|output| output.text.lines());
        if let Some(line) = lines.find(|line| line.contains(&text)) {
            let name = forbidden_assertion(&context.mask(&text));
            let line = Excerpt::first_line(line, context).unwrap_or_default();
            shared.note(
                member,
                Fact::assertion_failed(name, format!("`{function}` printed: {line}")),
            );
        }
    }
}
