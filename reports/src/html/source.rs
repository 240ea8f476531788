//! The scenario file, with notes at the lines that matter for this run.

use askama::Template;
use wrack_history::run::Slo;
use wrack_history::{Run, Verdict};

use super::context::RunContext;
use super::panel::{Audience, Panel};
use crate::plot::band;
use crate::text;

/// Maximum number of lines; the others are counted.
const LINES_MAX: usize = 3_000;
const LINE_CHARS_MAX: usize = 400;

#[derive(Template)]
#[template(path = "source.html")]
struct Source {
    lines: Vec<Line>,
    left_out: usize,
}

struct Line {
    number: usize,
    text: String,
    /// Why the line matters for this run; may be empty.
    why: String,
}

/// The panel; `None` if the run does not contain its scenario file.
pub(crate) fn panel(context: &RunContext<'_>) -> Option<Panel> {
    let source = &context.run.scenario_source;
    if source.is_empty() {
        return None;
    }
    let reasons = reasons(context.run, source);
    let lines: Vec<Line> = (1..)
        .zip(source.lines())
        .take(LINES_MAX)
        .zip(reasons)
        .map(|((number, text), why)| Line { number, text: text::clip(text, LINE_CHARS_MAX), why })
        .collect();
    let marked = lines.iter().filter(|line| !line.why.is_empty()).count() as u64;
    let left_out = source.lines().count() - lines.len();
    let panel =
        context.panel("source", "Scenario file", Audience::Debug, Source { lines, left_out });
    Some(panel.counted(format!("{} marked", text::counted(marked, "lines"))))
}

/// A note for each line that is shown. The keys below a header share its note and show `″`.
fn reasons(run: &Run, source: &str) -> Vec<String> {
    let (mut faults, mut slos, mut open) = (0.., run.slos.iter(), None);
    let reason = |line: &str| {
        let bare = line.split('#').next().unwrap_or("").trim();
        let Some(header) = in_brackets(bare) else {
            return if open.is_some() && !bare.is_empty() { "″".into() } else { String::new() };
        };
        open = match in_brackets(header).map(str::trim) {
            Some("fault") => faults.next().and_then(|number| fault(run, number)),
            Some("slo") => slos.next().and_then(objective),
            Some(_) => None,
            None => table(run, header),
        };
        open.clone().unwrap_or_default()
    };
    source.lines().take(LINES_MAX).map(reason).collect()
}

fn in_brackets(text: &str) -> Option<&str> {
    text.strip_prefix('[')?.strip_suffix(']')
}

fn objective(slo: &Slo) -> Option<String> {
    let said = if slo.met.is_some() { "missed" } else { "unknown" };
    (slo.met != Some(true)).then(|| format!("{}: {said}", text::label(&slo.name)))
}

/// The note for the table of the run's variant, or of a guarantee that did not hold.
fn table(run: &Run, header: &str) -> Option<String> {
    let named = |kind: &str| header.strip_prefix(kind).map(|rest| rest.trim_matches('"'));
    if named("variants.") == Some(&run.variant) {
        return Some(format!("this run: expected {}", text::shown(&run.expected)));
    }
    let code = named("guarantees.")?;
    let mut judgements = run.judgements.iter();
    let broken = judgements.find(|one| one.code == code && one.verdict != Verdict::Valid)?;
    Some(format!("{}: {}", text::name_of(code), broken.verdict))
}

/// The faults that a `[[fault]]` entry injected. Entries are numbered in the order of the file.
fn fault(run: &Run, number: usize) -> Option<String> {
    let of =
        |(_, fault): &(usize, &wrack_history::fault::ResolvedFault)| fault.id as usize == number;
    let all = run.faults.iter().enumerate().filter(of);
    let labels: Vec<String> = all.clone().map(|(place, _)| band::label(place)).collect();
    let effective = all.filter(|(_, fault)| fault.effect > 0).count();
    match labels.as_slice() {
        [] => None,
        [only] => {
            Some(format!("{only}: {}", if effective > 0 { "had an effect" } else { "no effect" }))
        }
        [first, .., last] => {
            Some(format!("{first} to {last}: {effective} of {} had an effect", labels.len()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::reasons;
    use wrack_history::Run;
    use wrack_history::run::Slo;

    #[test]
    fn lines_of_the_variant_and_of_a_missed_objective_are_marked() {
        let source = "title = \"x\"\n\n[variants.reference]\nexpect = \"valid\"\n\n[[slo]]\nmetric = \"write-success\"\n";
        let missed = Slo { name: "write-success".into(), met: Some(false), ..Slo::default() };
        let run = Run {
            variant: "reference".into(),
            expected: "valid".into(),
            slos: vec![missed],
            ..Run::default()
        };
        let expected = ["", "", "this run: expected valid", "″", "", "write-success: missed", "″"];
        assert_eq!(reasons(&run, source), expected);
    }
}
