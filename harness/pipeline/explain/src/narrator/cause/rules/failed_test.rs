//! A test of the system's own suite has failed. What a member logged during that run of the suite often says why.

use wrack_history::event::Event;
use wrack_history::run::TEST_RUNNER;
use wrack_plain_text::text::{clip, moment};

use super::{Explanation, members};
use crate::narrator::cause::context::{AnomalyContext, Sentence};

const TITLE_CHARS_MAX: usize = 160;

/// An error that began after the needed faults did, and that went on while the test failed.
pub fn logged_error(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let run = context.timeline.run;
    let host = *context.anomaly.nodes.first()?;
    if run.nodes.get(usize::from(host))? != TEST_RUNNER {
        return None;
    }
    let failed = run
        .events
        .iter()
        .filter(|event| event.ns <= context.at_ns)
        .rev()
        .find_map(Event::test_run)?;
    // In real time, no rerun says which faults are needed.
    let fault_ns = if context.is_tested {
        context.needed().filter_map(|(_, fault)| fault.injected_ns).min()?
    } else {
        run.faults.iter().filter_map(|fault| fault.injected_ns).min()?
    };
    let errors = run.events.iter().filter_map(|event| Some((event, event.errors()?)));
    let fitting = errors.filter(|(event, errors)| {
        errors.class.is_logged()
            && (fault_ns..=context.at_ns).contains(&event.ns)
            && errors.last_ns >= failed.began_ns
    });
    let (first, errors) = fitting.max_by_key(|(_, errors)| errors.count)?;
    let name = context.name(first.node);
    let title = clip(errors.title.trim_end_matches('.'), TITLE_CHARS_MAX);
    let hits = members::hits(context);
    let after = match hits.last() {
        Some(hit) => format!("After {} {}", context.name(hit.stop.node), hit.stop.verb()),
        None => "After the faults began".into(),
    };
    let summary = format!("{after}, {name} logged this error while the test failed: {title}");
    let sentence =
        Sentence::at(first.ns, format!("{name} first logged it at {}", moment(first.ns)))
            .mistake(first.node, format!("logs {title}"));
    Some(Explanation::new(summary, [sentence]).and(members::harm(context, &hits)))
}
