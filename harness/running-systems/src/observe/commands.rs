//! Looks at the output of the commands that clients run.

use wrack_history::Fact;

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
    output: &Output,
    (member, function): (usize, &str),
    answer: &Answer,
    context: &SystemContext,
    shared: &Shared,
) {
    if answer.is_unknown() && !output.status.success() {
        let Excerpt { summary, lines } = Excerpt::of(&output.text, context);
        let title = format!("{} {summary}", output.status);
        shared.errors().count_command(shared.now_ns(), (member, function), title.trim_end(), lines);
    }
    if !context.system.client.is_own(function) {
        return;
    }
    for text in
        context.system.forbidden.iter().filter(|text| *text != wrack_scenario::system::ANY_ERROR)
    {
        let text = context.system.secrets.reveal(text);
        if let Some(line) = output.text.lines().find(|line| line.contains(&text)) {
            let name = format!("{} never occurs", context.mask(&text)).into();
            let line = Excerpt::first_line(line, context).unwrap_or_default();
            shared.note(
                member,
                Fact::AssertionFailed {
                    name,
                    message: format!("`{function}` printed: {line}").into(),
                },
            );
        }
    }
}
