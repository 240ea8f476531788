//! The first screen of a report: what broke and why, a diagram or the chart of a missed SLO, the cluster, and the whole run.

use askama::Template;
use wrack_history::check::Check;
use wrack_history::event::{Event, Note};
use wrack_history::picture::CauseAccount;
use wrack_history::{Run, Verdict};
use wrack_plain_text::fault::outcome;
use wrack_plain_text::{human, objective, timers};

use super::cluster::service_map;
use super::context::RunContext;
use super::mark::Mark;
use super::overview::Overview;
use super::panel::{Audience, Panel};
use super::proof::Proof;
use super::{about, cluster, diagram, objectives};
use crate::headline::{self, Headline};
use crate::{cause, summary, text, under};

const ACTIONS_MAX: usize = 10;
const DOUBTS_MAX: usize = 20;
/// The statement names further objectives, and their panel has the figures.
const OBJECTIVES_MAX: usize = 2;

#[derive(Template)]
#[template(path = "banner.html")]
struct Banner<'a> {
    title: String,
    subtitle: String,
    /// The name of the real system that was tested.
    system: Option<String>,
    /// Whether the title is that of the page.
    is_alone: bool,
    headline: Mark,
    expectation: Option<Mark>,
    /// What broke, or else what held.
    statement: String,
    cause: Option<CauseAccount>,
    /// The extent, the guarantees and the trigger, in one line.
    scope: String,
    /// The doubts, and further SLOs that are not met.
    findings: Vec<String>,
    remarks: Vec<String>,
    diagram: Option<diagram::Figure>,
    cluster: Option<cluster::ClusterView>,
    service_map: Option<service_map::ServiceMapView>,
    proof: Option<Proof<'a>>,
    /// The name and the chart of a missed objective.
    missed: Option<(&'a str, String)>,
    evidence: String,
    overview: Overview,
    command_name: &'static str,
    command: &'a str,
}

pub(crate) fn of_run(context: &RunContext<'_>) -> Panel {
    context.panel("verdict", "", Audience::Executive, Banner::of(context))
}

/// An imported history has no scenario that expects something, and no cause.
pub(crate) fn of_check(context: &RunContext<'_>, check: &Check) -> Panel {
    let run = context.run;
    let first = summary::first_anomaly(run).filter(|_| context.timed);
    let under = first.and_then(|first| under::sentence(run, first));
    let banner = Banner {
        title: check.path.clone(),
        subtitle: "recorded history".into(),
        expectation: None,
        remarks: Vec::new(),
        cause: under.map(|under| format!("The anomaly occurred {under}.").into()),
        scope: scope(run, None),
        evidence: summary::examined_of(run),
        ..Banner::of(context)
    };
    context.panel("verdict", "", Audience::Executive, banner)
}

impl<'a> Banner<'a> {
    fn of(context: &RunContext<'a>) -> Self {
        let run = context.run;
        let title = if run.title.is_empty() { &run.scenario } else { &run.title };
        let miss = objective::leading_miss(run);
        let first = summary::first_anomaly(run);
        let cause = cause::leading(run);
        let mut findings = findings(run);
        let has_failure = first.is_some() || miss.is_some();
        Self {
            system: about::is_of_system(run).then(|| text::label(&run.design)),
            title: text::clip(title, 200),
            subtitle: super::name(run),
            is_alone: context.prefix.is_empty(),
            headline: mark(Headline::of(run)),
            expectation: expectation(run),
            statement: if has_failure && !findings.is_empty() {
                findings.remove(0)
            } else {
                headline::statement(run)
            },
            scope: scope(run, cause.as_ref()),
            cause,
            findings,
            remarks: remarks(run),
            diagram: first.map(|first| diagram::figure(context, first)),
            cluster: cluster::view(context),
            service_map: service_map::view(context),
            proof: first.map(|first| Proof::of(context, first, 1)),
            missed: miss.and_then(|place| {
                Some((&*run.slos[place].name, objectives::chart(context, place)?.to_string()))
            }),
            evidence: summary::evidence(run),
            overview: Overview::of(context),
            command_name: if run.not_deterministic { "Rerun (may differ)" } else { "Repeat" },
            command: &run.replay,
        }
    }
}

fn mark(headline: Headline) -> Mark {
    match headline {
        Headline::Valid => Mark::good("VALID"),
        Headline::Unknown => Mark::doubt("UNKNOWN"),
        Headline::Missed => Mark::bad("MISSED"),
        Headline::Invalid => Mark::bad("INVALID"),
    }
}

/// `None` if the headline says it all.
fn expectation(run: &Run) -> Option<Mark> {
    let is_miss_expected =
        objective::leading_miss(run).is_some_and(|place| run.expects_miss(&run.slos[place]));
    match run.as_expected {
        true if run.expected == "valid" && !is_miss_expected => None,
        true => Some(Mark::good("as expected")),
        false if summary::is_plain(run) && Headline::of(run) != Headline::Valid => None,
        false => Some(Mark::bad("not as expected")),
    }
}

/// The same line as in the terminal. For a missed SLO, it also sums up the other SLOs and the guarantees.
fn scope(run: &Run, cause: Option<&CauseAccount>) -> String {
    let line = human::scope(run, cause.and_then(|cause| cause.trigger.clone()));
    let mut parts = Vec::from_iter(line.map(|line| line.to_string()));
    // The line about the checks says the same, but results of earlier releases lack it.
    let has_checks = wrack_plain_text::account::summary(&run.account).is_some();
    parts.extend(
        (Headline::of(run) == Headline::Missed && !has_checks).then(|| headline::statement(run)),
    );
    parts.join(" ")
}

fn findings(run: &Run) -> Vec<String> {
    let findings = match run.verdict {
        Verdict::Valid => Vec::new(),
        Verdict::Unknown => text::first_few(summary::doubts(run), DOUBTS_MAX),
        Verdict::Invalid => Vec::from_iter(summary::first_anomaly(run).map(summary::finding)),
    };
    let findings = findings.iter().map(|finding| text::full_sentence(finding));
    let unmet = worst_objectives(run);
    match Headline::of(run) {
        Headline::Missed => unmet.chain(findings).collect(),
        _ => findings.chain(unmet).collect(),
    }
}

/// The missed objectives, or else the unknown ones. Beside an anomaly, which takes the place of the cause, they tell theirs.
fn worst_objectives(run: &Run) -> impl Iterator<Item = String> {
    let worst = objective::unmet(run).next().map(|(_, slo)| slo.met);
    let alike = objective::unmet(run).filter(move |(_, slo)| Some(slo.met) == worst);
    alike.take(OBJECTIVES_MAX).map(|(place, slo)| {
        let cause = objective::cause(run, place).filter(|_| run.verdict == Verdict::Invalid);
        text::paragraph(&format!("{}. {}", objective::finding(slo), cause.unwrap_or_default()))
    })
}

/// What limits the verdict, and how it differs from what the scenario expects.
fn remarks(run: &Run) -> Vec<String> {
    let mut remarks = Vec::from_iter(surprise(run));
    remarks.extend(wrack_plain_text::capacity::note(run).map(text::full_sentence));
    remarks.extend(objective::notes(run).iter().map(|note| text::full_sentence(note)));
    let notes = run.events.iter().filter_map(Event::note);
    let limits = notes.filter(|note| {
        matches!(
            note,
            Note::UnevenLoad { .. } | Note::DefaultTimeout { .. } | Note::PromisesNotChecked { .. }
        )
    });
    remarks.extend(limits.map(|note| text::full_sentence(&wrack_plain_text::note::sentence(note))));
    remarks.extend(timers::notes(&run.derived_timers).iter().map(|note| text::full_sentence(note)));
    remarks.extend(actions(run));
    let checks = wrack_plain_text::account::summary(&run.account);
    remarks.extend(checks.map(|summary| format!("Checks: {summary}.")));
    if Headline::of(run) == Headline::Valid {
        remarks.push(format!("Confidence: {}", summary::confidence(run)));
    }
    if !run.left_out.is_empty() {
        let parts = text::counted(run.left_out.len() as u64, "parts");
        remarks.push(format!("Not tested: {parts} of the scenario, listed below."));
    }
    remarks
}

/// How the first actions ended. The panel of the faults has all of them.
fn actions(run: &Run) -> impl Iterator<Item = String> {
    outcome::all(run).take(ACTIONS_MAX).map(|(action, ending)| {
        let word = outcome::word(ending.status);
        text::full_sentence(&format!("Action {word}: {}", outcome::line(action, ending)))
    })
}

fn surprise(run: &Run) -> Option<String> {
    let subject = match run.variant.as_str() {
        text::REFERENCE => "the system".to_owned(),
        variant => format!("the variant {}", text::label(variant)),
    };
    if summary::expected_not_found(run) {
        let wanted = text::name_of(&run.expected);
        return Some(format!(
            "The scenario expects {subject} to violate {wanted}, but this seed did not show it. \
             A sweep judges whether enough seeds do."
        ));
    }
    if run.as_expected || summary::is_plain(run) || run.verdict == Verdict::Valid {
        return None;
    }
    if run.found() && run.foreign.is_empty() {
        let violation = text::name_of(&run.expected);
        return Some(format!(
            "The scenario allows {subject} to violate {violation}, but it must still meet its SLOs."
        ));
    }
    let expects = format!("Expected of {subject}: {}", text::shown(&run.expected));
    let lines: Vec<_> = [expects].into_iter().chain(summary::not_listed_of(run)).collect();
    Some(lines.join("; ") + ".")
}
