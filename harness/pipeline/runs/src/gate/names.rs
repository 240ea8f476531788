//! The names of the findings in a general search: `LOST after a restart, in save from checkout`.
//!
//! A name has what broke, the faults that reruns show it to need, and the functions in which they must hit. It has no
//! seed, member, time or line, so it stays with other seeds and after most edits.

use std::collections::BTreeSet;

use wrack_explain::narrator::cause::conditions::Conditions;
use wrack_explain::picture;
use wrack_history::event::EventKind;
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Catalogue, Run, SmolStr};
use wrack_plain_text::{cause, stack, text};
use wrack_runner::Case;
use wrack_runner::fault_profile::{Family, FaultProfile, FindingName};

use super::sources::{self, Location};
use crate::tally::{Breach, KnownFinding, Sighting};

/// The innermost function is often a helper that many others call.
const FUNCTIONS_MAX: usize = 2;
const WITHOUT_FAULT: &str = "without a fault";

/// An unexpected anomaly of one run.
pub struct Named {
    /// The code of the violated guarantee.
    pub code: SmolStr,
    /// Its [`name`].
    pub name: String,
    /// What happened, and its cause if that is known.
    pub text: String,
    /// The line of the user's code that it concerns.
    pub location: Option<Location>,
}

/// Adds its picture to a run, and returns its findings. Each broken guarantee and assertion has at least one.
pub fn explain(case: Case<'_>, run: &mut Run) -> Vec<Named> {
    let (picture, conditions) = picture::draw_with_conditions(case, run);
    run.picture = picture;
    let conditions = conditions.into_iter().map(Option::unwrap_or_default);
    let conditions = conditions.chain(std::iter::repeat_with(Conditions::default));
    let mut all = Vec::from_iter(Sighting::all(run).into_iter().zip(conditions));
    all.retain(|((anomaly, _), _)| run.foreign.contains(&anomaly.code));
    all.order_by(|(_, conditions)| conditions.faults.is_none());
    let (mut breaches, mut named) = (BTreeSet::new(), Vec::<Named>::new());
    for ((anomaly, Sighting { breach, .. }), conditions) in all {
        let name = name(&breach, &conditions);
        let counts = breaches.insert(breach.clone()) || conditions.faults.is_some();
        if counts && named.iter().all(|other| other.name != name) {
            let location = location(case, run, &breach, &conditions);
            named.push(Named { code: breach.code, name, text: text(run, anomaly), location });
        }
    }
    named
}

/// The name of a breach under these conditions.
pub fn name(breach: &Breach, conditions: &Conditions) -> String {
    name_without_direction(breach, conditions) + breach.suffix()
}

fn name_without_direction(Breach { code, name, .. }: &Breach, conditions: &Conditions) -> String {
    let what = if name.is_empty() { code.to_string() } else { format!("{code} '{name}'") };
    let Some(faults) = &conditions.faults else { return format!("{what} with an unknown cause") };
    let faults = BTreeSet::from_iter(faults.iter().map(|kind| family(kind).to_owned()));
    let when = match faults.is_empty() {
        true => WITHOUT_FAULT.into(),
        false => format!("after {}", text::list(&Vec::from_iter(faults))),
    };
    let frames = conditions
        .stack
        .iter()
        .filter(|_| conditions.needs_call_site)
        .flat_map(sources::own_frames);
    let mut functions =
        Vec::from_iter(frames.filter(|it| !it.function.is_empty()).map(stack::function));
    functions.dedup();
    functions.truncate(FUNCTIONS_MAX);
    match functions.is_empty() {
        true => format!("{what} {when}"),
        false => format!("{what} {when}, in {}", functions.join(" from ")),
    }
}

/// The pattern for an anomaly in a baseline, whose format stores only the [`name`]. A sweep cannot tell functions apart
/// without reruns, so they are ignored. `None` if the cause was unknown.
pub fn pattern(name: &str, catalogue: &Catalogue) -> Option<KnownFinding> {
    if name == wrack_checkers::EXIT {
        return Some(KnownFinding::Guarantee(name.into()));
    }
    let too_many = Some(name.ends_with(Breach::TOO_MANY));
    let name = name.trim_end_matches(Breach::TOO_MANY);
    // A bare code matches after any faults.
    let (code, rest) = name.split_once(' ').unwrap_or((name, WITHOUT_FAULT));
    let (name, conditions) = match rest.strip_prefix('\'') {
        Some(quoted) => quoted.rsplit_once("' ")?,
        None => ("", rest),
    };
    let breach = Breach { code: code.into(), name: name.into(), too_many };
    let when = conditions.split(", in ").next()?;
    if when == WITHOUT_FAULT {
        return Some(KnownFinding::Anomaly { breach, after: BTreeSet::new() });
    }
    let family_of = |phrase: &str| {
        let fault = catalogue.faults.iter().find(|fault| family(fault.name) == phrase);
        FaultProfile::of_kind(fault.map_or(phrase, |fault| fault.name)).family
    };
    let phrases = when.strip_prefix("after ")?.split(", ").flat_map(|part| part.split(" and "));
    Some(KnownFinding::Anomaly { breach, after: phrases.map(family_of).collect() })
}

/// Faults that expose the same bugs have the same words.
fn family(kind: &str) -> &str {
    let profile = FaultProfile::of_kind(kind);
    match (profile.finding, profile.family) {
        (FindingName::Family, Family::Restart) => "a restart",
        (FindingName::Family, Family::Clock) => "a clock fault",
        (FindingName::Family, Family::Disruption) => "a delay or network fault",
        (FindingName::Phrase(phrase), _) => phrase,
        (FindingName::Own, _) => kind,
    }
}

fn text(run: &Run, anomaly: &Anomaly) -> String {
    let cause = cause::of(run, anomaly).map(|cause| format!("; cause: {}", cause.account.summary));
    anomaly.headline() + &cause.unwrap_or_default()
}

/// The line of an assertion in the program, or else that at which the fault hit.
fn location(
    case: Case<'_>,
    run: &Run,
    breach: &Breach,
    conditions: &Conditions,
) -> Option<Location> {
    let assertions = run.events.iter().filter_map(|event| match &event.kind {
        EventKind::Assertion(one) if one.name == breach.name => {
            let (file, line) = one.place.rsplit_once(':')?;
            Some((file, line.parse().ok()?))
        }
        _ => None,
    });
    let frames = conditions.stack.iter().flat_map(sources::own_frames);
    let lines = assertions.chain(frames.map(|frame| (frame.file.as_str(), frame.line as usize)));
    sources::first_in_project(&case.scenario.system()?.here(), lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_in_a_baseline_gives_back_its_breach_and_fault_families() {
        let catalogue = wrack_runner::Catalogue::builtin().names();
        let mut kinds = vec![vec![], vec!["drift", "loss", "power-failure"], vec!["my-own"]];
        kinds.extend(["crash", "disk-full", "pause", "clock-step"].map(|kind| vec![kind]));
        for assertion in ["", "users' carts are paid after a restart, in full"] {
            let breach =
                Breach { code: "ASSERT".into(), name: assertion.into(), too_many: Some(true) };
            assert_eq!(pattern(&name(&breach, &Conditions::default()), &catalogue), None);
            for kinds in &kinds {
                let faults = Some(kinds.iter().map(SmolStr::new).collect());
                let name = name(&breach, &Conditions { faults, ..Conditions::default() });
                let after = kinds.iter().map(|kind| FaultProfile::of_kind(kind).family).collect();
                let expected = Some(KnownFinding::Anomaly { breach: breach.clone(), after });
                assert_eq!(pattern(&name, &catalogue), expected);
                let located =
                    name.replace(Breach::TOO_MANY, ", in save from pay") + Breach::TOO_MANY;
                assert_eq!(pattern(&located, &catalogue), expected);
            }
        }
    }

    #[test]
    fn faults_keep_the_names_that_baselines_store() {
        for (kinds, name) in [
            ("crash graceful-stop", "a restart"),
            ("power-failure", "a power failure"),
            ("clock-step drift", "a clock fault"),
            ("duplicate grey-link latency loss", "a delay or network fault"),
            ("partition pause reorder slow-disk", "a delay or network fault"),
        ] {
            for kind in kinds.split(' ') {
                assert_eq!(family(kind), name);
            }
        }
        for kind in ["bit-rot", "disk-full", "disk-loss", "http-failure", "upgrade", "my-own"] {
            assert_eq!(family(kind), kind);
        }
    }
}
