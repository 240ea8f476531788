//! Compares the step that a cause blames with the marks of its run.

use std::fmt::Write;

use wrack_explain::narrator::cause::{Origin, slice_of};
use wrack_history::slice::Slice;
use wrack_history::{Anomaly, NodeIndex, Run, SmolStr};
use wrack_plain_text::slice::Words;
use wrack_plain_text::summary;
use wrack_runner::{Case, RunRequest, swarm};
use wrack_sim::TraceLevel;
use wrack_sim::flaw::{self, Mark};

use crate::failures::Failure;
use crate::{Library, Search, Variant};

/// The number of marks that a line shows.
const MARKS_SHOWN: usize = 3;

/// The result for one failing run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Grade {
    /// The cause blames only marked steps on the path of the failing value. In a user's design, it names a node with such a step.
    Right,
    /// It blames another step, or names only other nodes.
    Wrong,
    /// It blames no step, or names no node.
    None,
    /// Not scored, because the correct design breaks the same guarantee with this seed.
    ReferenceFails,
    /// Not scored, because the faulty branch never ran.
    Unmarked,
}

impl Grade {
    fn word(self) -> &'static str {
        match self {
            Self::Right => "RIGHT",
            Self::Wrong => "WRONG",
            Self::None => "NONE",
            Self::ReferenceFails => "SKIPPED (the correct design fails too)",
            Self::Unmarked => "SKIPPED (no marks)",
        }
    }
}

/// A failing run with its grade.
#[derive(Clone, Debug)]
pub struct Scored {
    /// The variant.
    pub variant: Variant,
    /// The grade.
    pub grade: Grade,
    /// Whether the run is from the general search. Otherwise it is from the variant's own scenario.
    pub is_from_search: bool,
    /// Whether any mark is on the path of the failing value. Otherwise no cause can be right.
    pub has_mark_on_path: bool,
    /// Whether the cause blames a step of a node that has such a mark.
    pub is_on_faulty_node: bool,
    /// Whether one of the cause's numbered steps has such a mark, whichever step the cause blames.
    pub shows_mark: bool,
    /// The number of those steps.
    pub step_count: usize,
    /// The run, its grade, the steps, the summary of the cause and the command that repeats the run.
    pub line: String,
}

/// The marks of a run of this case.
///
/// # Panics
/// If collecting them changes the run.
#[expect(clippy::disallowed_methods, reason = "this is the score")]
pub fn marks(case: Case<'_>, run: &Run) -> Vec<Mark> {
    let scenario = &swarm::draw(case.scenario, case.design, run.seed);
    // A mutant learns from the trace which step it is in.
    let request = RunRequest {
        trace: TraceLevel::Events,
        ..RunRequest::repeating(Case { scenario, ..case }, run)
    };
    let (record, marks) = flaw::collect(|| request.execute());
    assert_eq!(
        format!("{:016x}", record.recording.trace_hash),
        run.trace_hash,
        "marks change no run"
    );
    marks
}

pub(crate) fn score(library: &Library, failure: &Failure<'_>, search: Search) -> Scored {
    library.with_case(failure.scenario, failure.variant, |case| score_case(case, failure, search))
}

fn score_case(case: Case<'_>, failure: &Failure<'_>, search: Search) -> Scored {
    let Failure { variant, scenario, seed, is_shared } = *failure;
    let run = case.run(seed);
    let anomaly = summary::first_anomaly(&run)
        .expect("the seed fails, unless the cache of seeds is outdated");
    let marks = marks(case, &run);
    let on_path = on_path(&marks, anomaly, &run);

    let drawn = swarm::draw(scenario, case.design, seed);
    let room_ns = search.traced_one_in.map(|parts| run.phases.end_ns / parts.max(1));
    let slice = slice_of(&run, Case { scenario: &drawn, ..case }, anomaly, room_ns, search.origin)
        .unwrap_or_default();
    let mistakes = slice.events.iter().filter(|event| event.is_mistake);
    let blamed = Vec::from_iter(mistakes.map(|event| (event.node, event.ns)));
    let grade = if is_shared {
        Grade::ReferenceFails
    } else if marks.is_empty() {
        Grade::Unmarked
    } else if search.origin == Origin::Unknown {
        grade_suspects(&slice.suspects, &on_path)
    } else {
        grade(&blamed, &on_path)
    };

    let is_from_search = scenario.swarm.is_some();
    let near_ns = blamed.first().map_or(visible_ns(anomaly, &run), |(_, ns)| *ns);
    let line = [
        format!(
            "{} {variant} seed {seed}{}",
            grade.word(),
            if is_from_search { "" } else { " (own scenario)" }
        ),
        describe_anomaly(anomaly),
        format!(
            "blamed: {}",
            list(blamed.iter().map(|(node, ns)| describe_step(&run, usize::from(*node), *ns)))
        ),
        format!(
            "marks ({} of {} on the path): {}",
            on_path.len(),
            marks.len(),
            nearest(&on_path, near_ns, &run)
        ),
        describe_finding(&slice, &run),
        Vec::from_iter(Words(&run).steps(&slice).into_iter().map(|step| step.text)).join(". "),
        command(failure),
    ];
    Scored {
        variant,
        grade,
        is_from_search,
        has_mark_on_path: !on_path.is_empty(),
        is_on_faulty_node: blamed
            .iter()
            .any(|(node, _)| on_path.iter().any(|it| it.node.0 == *node)),
        shows_mark: slice
            .events
            .iter()
            .any(|event| on_path.iter().any(|it| (it.node.0, it.ns) == (event.node, event.ns))),
        step_count: slice.events.len(),
        line: line.join(" | "),
    }
}

/// The command that repeats a run. Only the score can turn a mutant on.
fn command(&Failure { variant, scenario, seed, .. }: &Failure<'_>) -> String {
    match variant.mutant {
        Some(mutant) => format!("wrack-cause-score --mutants --first-seed {seed} {}", mutant.id),
        None => format!("wrack run {} --variant {} --seed {seed}", scenario.path, variant.name),
    }
}

fn grade(blamed: &[(NodeIndex, u64)], on_path: &[&Mark]) -> Grade {
    if blamed.is_empty() {
        return Grade::None;
    }
    let is_marked =
        |step: &(NodeIndex, u64)| on_path.iter().any(|mark| (mark.node.0, mark.ns) == *step);
    if blamed.iter().all(is_marked) { Grade::Right } else { Grade::Wrong }
}

/// A cause that blames no step is right if it sends the reader to a node with a mark.
fn grade_suspects(suspects: &[NodeIndex], on_path: &[&Mark]) -> Grade {
    if suspects.is_empty() {
        return Grade::None;
    }
    let is_found = on_path.iter().any(|mark| suspects.contains(&mark.node.0));
    if is_found { Grade::Right } else { Grade::Wrong }
}

/// The marks that can have led to the anomaly: they are not later, and not about another key.
fn on_path<'a>(marks: &'a [Mark], anomaly: &Anomaly, run: &Run) -> Vec<&'a Mark> {
    // Some anomalies name a resource of the design, such as a log, which no client key can be compared with.
    let is_client_key =
        |key: &SmolStr| run.history.operations.iter().any(|operation| operation.key == *key);
    let is_marked_key = |key: &SmolStr| marks.iter().any(|mark| mark.key.as_ref() == Some(key));
    let key = anomaly.key.as_ref().filter(|key| is_client_key(key) || is_marked_key(key));
    let is_about_key = |mark: &Mark| {
        if mark.operation.is_some_and(|operation| anomaly.operations.contains(&operation)) {
            return true;
        }
        let operation = mark.operation.and_then(|operation| run.history.operation(operation));
        let marked = mark.key.as_ref().or(operation.map(|operation| &operation.key));
        key.zip(marked).is_none_or(|(key, marked)| key == marked)
    };
    marks.iter().filter(|mark| mark.ns <= visible_ns(anomaly, run) && is_about_key(mark)).collect()
}

/// When the anomaly became certain. `u64::MAX` stands for the end of the run.
fn visible_ns(anomaly: &Anomaly, run: &Run) -> u64 {
    let Some(at_ns) = anomaly.at_ns else { return u64::MAX };
    let named = anomaly.operations.iter().filter_map(|id| run.history.operation(*id));
    let has_no_witness = anomaly.nodes.is_empty()
        && !named.clone().any(|operation| run.functions.only_reads(operation));
    match anomaly.code.as_str() {
        // These have the time of the acknowledgement, and any later step can have prevented or undone the effect.
        "MISS" | "AUD" => u64::MAX,
        "LOST" if has_no_witness => u64::MAX,
        // It has the time of the effect, which may become one too many only when the client is refused.
        "DUP" => named
            .filter(|operation| operation.is_ok())
            .map(|ok| ok.complete.ns)
            .fold(at_ns, u64::max),
        _ => at_ns,
    }
}

/// With the heading under which a user sees it.
fn describe_finding(slice: &Slice, run: &Run) -> String {
    let Some(summary) = Words(run).summary(slice) else { return "no finding".into() };
    let heading = if slice.is_cause { "cause" } else { "what is known" };
    format!("{heading}: {summary}")
}

fn describe_anomaly(anomaly: &Anomaly) -> String {
    let key = anomaly.key.as_ref().map(|key| format!(" on {key}")).unwrap_or_default();
    let time = anomaly.at_ns.map(|ns| format!(" at {}", seconds(ns))).unwrap_or_default();
    let operations = list(anomaly.operations.iter().take(MARKS_SHOWN).map(|id| format!("op {id}")));
    format!("{}{key}{time} ({operations})", anomaly.code)
}

/// The marks that are nearest to a time.
fn nearest(marks: &[&Mark], ns: u64, run: &Run) -> String {
    let mut nearest = marks.to_vec();
    nearest.sort_by_key(|mark| mark.ns.abs_diff(ns));
    nearest.dedup_by_key(|mark| (mark.node, mark.ns));
    list(nearest.iter().take(MARKS_SHOWN).map(|mark| {
        let mut text = describe_step(run, mark.node.index(), mark.ns);
        if let Some(operation) = mark.operation {
            write!(text, " (op {operation})").expect("a string takes any text");
        }
        text
    }))
}

fn describe_step(run: &Run, node: usize, ns: u64) -> String {
    format!("{} at {}", run.nodes[node], seconds(ns))
}

/// With all digits, because a step is identified by its exact time.
fn seconds(ns: u64) -> String {
    format!("{}.{:09} s", ns / 1_000_000_000, ns % 1_000_000_000)
}

fn list(items: impl Iterator<Item = String>) -> String {
    let text = Vec::from_iter(items).join(", ");
    if text.is_empty() { "none".into() } else { text }
}

#[cfg(test)]
mod tests {
    use wrack_history::Anomaly;
    use wrack_sim::NodeId;
    use wrack_sim::flaw::Mark;

    use super::{Grade, grade, on_path};
    use crate::Library;

    #[test]
    fn a_cause_is_right_only_if_each_blamed_step_is_marked_in_time_and_about_the_key() {
        let library = Library::load();
        let variant = library.variants()[0];
        let run = library.with_case(library.search(variant), variant, |case| case.run(0));
        let key = run.history.operations[0].key.clone();
        let anomaly = Anomaly {
            key: Some(key.clone()),
            at_ns: Some(50),
            operations: vec![7],
            ..Anomaly::default()
        };
        let mark = |ns, key: Option<&str>, operation| Mark {
            node: NodeId(1),
            ns,
            key: key.map(Into::into),
            operation,
        };
        let marks = [
            mark(10, Some(&key), None),
            mark(20, None, None),
            mark(30, Some("another key"), None),
            mark(40, Some("another key"), Some(7)),
            mark(60, Some(&key), None),
        ];
        let check = |steps: &[(u16, u64)], expected| {
            assert_eq!(grade(steps, &on_path(&marks, &anomaly, &run)), expected, "{steps:?}");
        };
        check(&[], Grade::None);
        check(&[(1, 10), (1, 20), (1, 40)], Grade::Right);
        check(&[(0, 10)], Grade::Wrong);
        check(&[(1, 11)], Grade::Wrong);
        check(&[(1, 30)], Grade::Wrong);
        check(&[(1, 60)], Grade::Wrong);
        check(&[(1, 10), (1, 30)], Grade::Wrong);
    }
}
