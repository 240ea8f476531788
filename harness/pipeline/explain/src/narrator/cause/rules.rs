//! What happened, in sentences: the slice of an anomaly, or else what the record of a real program shows.
//!
//! The messages of real programs do not name their operations, so no slice can follow a value through them. A few rules read
//! their logs, disks and stacks instead. A rule states only what the record shows, and only of faults that the anomaly needs.

mod clients;
mod disks;
mod failed_test;
mod hang;
mod members;
mod nodes;
mod served;
mod stall;
mod trails;
mod wire;

use wrack_history::Fact;
use wrack_history::slice::{Act, Slice};
use wrack_plain_text::slice::Words;

pub(super) use self::served::has_untested_overlaps;
use super::context::{AnomalyContext, Sentence};

#[derive(Default)]
pub(super) struct Explanation {
    /// The mechanism in one sentence, if it is known.
    pub summary: Option<String>,
    /// What is true of the anomaly, but may not be its cause.
    pub known: Option<String>,
    pub sentences: Vec<Sentence>,
    /// What is no step: what was tested, or is not known.
    pub remarks: Vec<String>,
    /// Whether the summary says only where things went wrong, so that a known wrong step says more.
    pub is_symptom: bool,
    /// Whether they tell of the stall that the anomaly needs.
    pub has_stall: bool,
}

impl Explanation {
    pub fn new(summary: String, sentences: impl IntoIterator<Item = Sentence>) -> Self {
        Self { summary: Some(summary), ..Self::from_steps(sentences) }
    }

    /// Steps that explain nothing by themselves.
    fn from_steps(sentences: impl IntoIterator<Item = Sentence>) -> Self {
        Self { sentences: sentences.into_iter().collect(), ..Self::default() }
    }

    /// Both together. The summary of this one has priority.
    pub fn and(mut self, other: Self) -> Self {
        self.sentences.extend(other.sentences);
        self.remarks.extend(other.remarks);
        Self { summary: self.summary.or(other.summary), known: self.known.or(other.known), ..self }
    }
}

type Rule = fn(&AnomalyContext<'_>) -> Option<Explanation>;

const OF_SYSTEMS: &[Rule] = &[
    nodes::exit,
    trails::repeated_request,
    stall::race,
    failed_test::logged_error,
    failed_test::silent_member,
    wire::error_response,
    served::failover,
    served::unshared_add,
    wire::late_write,
    trails::last_trace,
    served::operations,
];

/// The rules that also apply to programs on the simulator, where a slice has found no cause.
const OF_PROGRAMS: &[Rule] = &[nodes::exit, trails::repeated_request, trails::last_trace];

/// The explanation, with the number of the rule that gave it unless the slice did.
pub(super) fn explain(
    context: &AnomalyContext<'_>,
    slice: Option<&Slice>,
) -> (Option<usize>, Explanation) {
    let rules = match slice {
        Some(slice) if slice.is_cause => &[],
        Some(_) => OF_PROGRAMS,
        None => OF_SYSTEMS,
    };
    let found =
        rules.iter().enumerate().find_map(|(number, rule)| Some((Some(number), rule(context)?)));
    let found = found.or_else(|| Some((None, from_slice(context, slice?))));
    match found.unwrap_or_default() {
        (number, told) if told.has_stall => (number, told),
        (number, told) => (number, stall::add_needed(context, told)),
    }
}

fn from_slice(context: &AnomalyContext<'_>, slice: &Slice) -> Explanation {
    let words = Words(context.timeline.run);
    let sentences = slice.events.iter().zip(words.steps(slice)).map(|(event, step)| {
        let is_stop = matches!(event.act, Act::Reported { fact: Fact::Crashed | Fact::Paused, .. });
        Sentence {
            fault_ns: is_stop.then_some(event.ns),
            anchors: step.anchors,
            ..Sentence::at(event.ns, step.text)
        }
    });
    let mut explanation = Explanation::from_steps(sentences);
    if slice.is_cause {
        explanation.summary = words.summary(slice);
    } else {
        explanation.known = words.summary(slice);
    }
    explanation
}
