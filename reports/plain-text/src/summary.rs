//! Short summaries of a run: evidence, verdict, confidence.

use std::collections::BTreeSet;

use wrack_guarantees::{EXCESSES, LOST_WRITES, UNLISTED_ANOMALIES, VIOLATIONS};
use wrack_history::history::Counts;
use wrack_history::run::{FINAL_READER, TEST_RUNNER};
use wrack_history::sort::OrderBy;
use wrack_history::verdict::Counterexample;
use wrack_history::{Anomaly, Judgement, Run, Verdict, shell};

use crate::text;

const BROKEN_KEYS: &str = "broken keys";

/// The evidence in one line: operations by outcome, what was examined, and how many faults had an effect.
pub fn evidence(run: &Run) -> String {
    let has_only_tests = has_test_runner(run) && clients(run).0 == 0;
    let mut parts = Vec::from_iter((!has_only_tests).then(|| operations(&run.counts)));
    parts.extend(leading(run).map(examined));
    parts.push(faults(run));
    parts.extend(unmet_slos(run));
    parts.join("; ")
}

/// `3,012 operations (2,941 ok, 60 failed, 11 with unknown outcome)`.
fn operations(counts: &Counts) -> String {
    format!(
        "{} ({} ok, {} failed, {} with unknown outcome)",
        text::counted(counts.total(), "operations"),
        text::count(counts.ok),
        text::count(counts.fail),
        text::count(counts.info),
    )
}

/// The judgement to show first: that of the first or the expected anomaly, else the first one that examined reads, else
/// the first one that examined anything.
fn leading(run: &Run) -> Option<&Judgement> {
    let looked = || run.judgements.iter().filter(|j| !j.examined.is_empty());
    looked()
        .find(|judgement| {
            judgement.code == first_anomaly(run).map_or(run.expected.as_str(), |one| &one.code)
        })
        .or_else(|| looked().find(|judgement| judgement.examined.contains_key("reads")))
        .or_else(|| looked().next())
}

/// The evidence of an imported history, which has no objectives.
pub fn examined_of(run: &Run) -> String {
    let parts = [Some(operations(&run.counts)), leading(run).map(examined)];
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

/// The operations of the legal order, by their numbers in the list of the counterexample.
pub fn legal(found: &Counterexample) -> Vec<String> {
    let number = |id: &u64| found.operations.iter().position(|step| step.id == *id);
    found.legal.iter().filter_map(number).map(|place| format!("({})", place + 1)).collect()
}

/// The operations that cannot come next, with their numbers in the list of the counterexample.
pub fn blocked(found: &Counterexample) -> Vec<String> {
    let steps = found.operations.iter().enumerate();
    let blocked = steps.filter(|(_, step)| found.blocked.contains(&step.id));
    blocked.map(|(place, step)| format!("({}) {}", place + 1, step.text)).collect()
}

/// `linearizable checked 1,480 reads on 5 keys`.
fn examined(judgement: &Judgement) -> String {
    let counts = match (judgement.examined.get("reads"), judgement.examined.get("keys")) {
        (Some(reads), Some(keys)) => {
            let (reads, keys) = (text::counted(*reads, "reads"), text::counted(*keys, "keys"));
            format!("{reads} on {keys}{}", summed_over(judgement))
        }
        _ => examined_counts(judgement),
    };
    format!("{} checked {counts}", text::name_of(&judgement.code))
}

/// `1,480 reads on 5 keys`. Keys always come last.
pub fn examined_counts(judgement: &Judgement) -> String {
    let things = judgement.examined.iter().filter(|(what, _)| {
        !["keys", BROKEN_KEYS, EXCESSES, LOST_WRITES, UNLISTED_ANOMALIES, VIOLATIONS]
            .contains(&what.as_str())
    });
    let things: Vec<String> = things.map(|(what, number)| text::counted(*number, what)).collect();
    let counts = match judgement.examined.get("keys") {
        Some(keys) if things.is_empty() => text::counted(*keys, "keys"),
        Some(keys) => format!("{} on {}", text::list(&things), text::counted(*keys, "keys")),
        None => text::list(&things),
    };
    counts + &summed_over(judgement)
}

/// `, summed over db and search`, if an operation or a key can count more than once.
fn summed_over(judgement: &Judgement) -> String {
    const NAMES_MAX: usize = 3;
    if judgement.summed_over.is_empty() {
        return String::new();
    }
    let names = judgement.summed_over.iter().map(|name| text::label(name));
    format!(", summed over {}", text::list(&text::first_few(names, NAMES_MAX)))
}

/// `4 of 5 keys violate it`, if the checker has counted them among several.
pub(crate) fn violating_keys(judgement: &Judgement) -> Option<String> {
    let broken = *judgement.examined.get(BROKEN_KEYS).filter(|broken| **broken > 0)?;
    let all = *judgement.examined.get("keys").filter(|all| **all > 1)?;
    let verb = if broken == 1 { "violates" } else { "violate" };
    let (broken, all) = (text::count(broken), text::count(all));
    Some(format!("{broken} of {all} keys {verb} it{}", summed_over(judgement)))
}

/// `3 of 3 faults had an effect`, followed by how the actions ended.
pub fn faults(run: &Run) -> String {
    match crate::fault::outcome::counts(run) {
        Some(actions) => format!("{}; {actions}", fault_effects(run)),
        None => fault_effects(run),
    }
}

fn fault_effects(run: &Run) -> String {
    let faults = Vec::from_iter(run.faults.iter().filter(|fault| run.outcome_of(fault).is_none()));
    let effective = faults.iter().filter(|fault| fault.effect > 0).count();
    // The others can still have caused an anomaly, such as by a failover before the first operation.
    let scope = if effective < faults.len() && !has_test_runner(run) {
        " on in-flight requests"
    } else {
        ""
    };
    let (effective, all) = (text::count(effective as u64), faults.len() as u64);
    match all {
        0 => "no faults".into(),
        all => format!("{effective} of {} had an effect{scope}", text::counted(all, "faults")),
    }
}

/// `1 of 3 SLOs missed`, and how many are unknown.
fn unmet_slos(run: &Run) -> impl Iterator<Item = String> {
    let missed = run.slos.iter().filter(|slo| slo.met == Some(false)).count();
    let unknown = run.slos.iter().filter(|slo| slo.met.is_none()).count();
    let all = text::counted(run.slos.len() as u64, "SLOs");
    let unmet = [(missed, "missed"), (unknown, "unknown")].into_iter();
    unmet
        .filter(|(count, _)| *count > 0)
        .map(move |(count, word)| format!("{count} of {all} {word}"))
}

/// The first anomaly in time, of any guarantee.
pub fn first_anomaly(run: &Run) -> Option<&Anomaly> {
    run.anomalies().min_by_key(|anomaly| rank(run, anomaly))
}

/// The anomaly that `replay`, `shrink` and `keep` are about: the first unexpected one, else the first expected one, else the first.
pub fn pursued(run: &Run) -> Option<&Anomaly> {
    run.anomalies().min_by_key(|anomaly| {
        let (ns, is_listed, is_other) = rank(run, anomaly);
        (is_listed, is_other, ns)
    })
}

/// The order of anomalies: by time, those without a time last. At one time, unexpected ones come first, then the expected one.
fn rank(run: &Run, anomaly: &Anomaly) -> (u64, bool, bool) {
    let Anomaly { at_ns, code, .. } = anomaly;
    (at_ns.unwrap_or(u64::MAX), !run.foreign.contains(code), *code != run.expected)
}

/// What went wrong, in one sentence: `Stale read: client-3 read k1 = 249 after …`.
///
/// Explanations from earlier releases and from users' checkers get their guarantee as the kind.
pub fn finding(anomaly: &Anomaly) -> String {
    let headline = text::paragraph(&anomaly.headline());
    if anomaly.kind.is_some() {
        return headline;
    }
    format!("{}: {headline}", violation(&anomaly.code))
}

/// The words that [`finding`] starts with: `Stale read`.
pub fn kind(anomaly: &Anomaly) -> &str {
    anomaly.kind.as_deref().unwrap_or_else(|| violation(&anomaly.code))
}

/// The details that [`finding`] omits, such as times or a cycle of transactions.
pub fn proof(anomaly: &Anomaly) -> Option<String> {
    anomaly.proof.as_deref().map(text::paragraph)
}

/// An anomaly of a guarantee in a few words: `not linearizable`.
pub(crate) fn violation(code: &str) -> &str {
    match wrack_guarantees::profile(code).broken {
        "" => code,
        words => words,
    }
}

/// Number of clients of the workload and of final readers, which only read the remaining state at the end.
pub fn clients(run: &Run) -> (u32, u32) {
    let last = run.nodes.iter().rev().take(run.clients as usize);
    let readers = last.take_while(|name| name.starts_with(FINAL_READER)).count() as u32;
    (run.clients - readers - u32::from(has_test_runner(run)), readers)
}

pub(crate) fn has_test_runner(run: &Run) -> bool {
    run.nodes.iter().rev().take(run.clients as usize).any(|name| name == TEST_RUNNER)
}

/// All anomalies in order of time, beginning with [`first_anomaly`].
pub fn anomalies(run: &Run) -> Vec<&Anomaly> {
    let mut all: Vec<&Anomaly> = run.anomalies().collect();
    all.order_by(|anomaly| rank(run, anomaly));
    all
}

/// The keys of these anomalies of one guarantee, each once and sorted: `key k0`, `keys k0, k1 and k4`.
pub fn keys(run: &Run, anomalies: &[&Anomaly]) -> Option<String> {
    let judgement = run.judgements.iter().find(|one| one.code == anomalies[0].code)?;
    let more = if may_omit_keys(judgement) { ", and possibly others" } else { "" };
    let keys: BTreeSet<_> = anomalies.iter().filter_map(|one| one.key.as_ref()).collect();
    let keys: Vec<String> = keys.into_iter().map(|key| text::label(key)).collect();
    let noun = if keys.len() == 1 { "key" } else { "keys" };
    (!keys.is_empty()).then(|| format!("{noun} {}{more}", text::list(&keys)))
}

/// Whether keys may have anomalies that the checker did not keep.
fn may_omit_keys(judgement: &Judgement) -> bool {
    let kept: BTreeSet<_> = judgement.anomalies.iter().map(|one| &one.key).collect();
    let broken = judgement.shares.iter().find(|share| share.of == "keys").map(|share| share.broken);
    let most = broken.or(judgement.examined.get(BROKEN_KEYS).copied());
    judgement.anomalies.len() >= ANOMALIES_KEPT && most.is_none_or(|most| most > kept.len() as u64)
}

/// A checker keeps only the first anomalies, up to this number, so it may have found more.
const ANOMALIES_KEPT: usize = 10;

/// Why the verdict is unknown.
pub fn doubts(run: &Run) -> Vec<String> {
    if !run.doubts.is_empty() {
        return run.doubts.clone();
    }
    run.judgements
        .iter()
        .filter_map(|judgement| {
            let reason = judgement.reason.as_ref()?;
            Some(format!("{}: {reason}", text::name_of(&judgement.code)))
        })
        .collect()
}

/// Lists unexpected anomalies of the variant `of`. If the expected anomaly was `found`, the text adds how
/// to declare the others as its consequences in the scenario file.
pub fn not_listed(
    foreign: &[(String, String)],
    of: &str,
    expected: &str,
    found: bool,
) -> Vec<String> {
    if foreign.is_empty() {
        return Vec::new();
    }
    let named: Vec<String> =
        foreign.iter().map(|(code, more)| text::name_of(code) + more).collect();
    let mut lines =
        vec![format!("unexpected anomalies of {}: {}", subject(of), text::list(&named))];
    if found && expected != "valid" {
        let follows = foreign
            .iter()
            .map(|(code, _)| format!("{{ code = \"{}\", because = \"…\" }}", text::name_of(code)));
        let follows = follows.collect::<Vec<_>>().join(", ");
        lines.push(format!(
            "if they follow from {}, add to [variants.{of}]:",
            text::name_of(expected)
        ));
        lines.push(format!("  follows = [{follows}]"));
    }
    lines
}

/// As [`not_listed`], for one run.
pub fn not_listed_of(run: &Run) -> Vec<String> {
    let foreign: Vec<_> =
        run.foreign.iter().map(|code| (code.to_string(), String::new())).collect();
    not_listed(&foreign, &run.variant, &run.expected, run.found())
}

/// Whether the run is of a design or system as it is meant to be, so that no variant needs to be named.
pub fn is_plain(run: &Run) -> bool {
    run.variant == text::REFERENCE && run.expected == "valid"
}

/// What a sentence calls the tested variant.
pub fn subject(variant: &str) -> &str {
    if variant == text::REFERENCE { "the system" } else { variant }
}

/// Whether the scenario expects an anomaly of the variant and this seed did not show it.
pub fn expected_not_found(run: &Run) -> bool {
    run.expected != "valid" && !run.expected.is_empty() && !run.found()
}

/// How reliable the verdict is, and why.
pub fn confidence(run: &Run) -> String {
    let examined = match run.judgements.len() as u64 {
        0 => return "none. No checker ran.".into(),
        all => text::counted(all, "checkers"),
    };
    match run.verdict {
        Verdict::Invalid => "certain. The anomalies below prove the violation.".into(),
        Verdict::Unknown => {
            "none. The run produced too little data or hit a limit; see the reason above.".into()
        }
        Verdict::Valid if run.is_barely_tested => {
            "low for the guarantees. To test them, raise the `rate` or use fewer `keys`.".into()
        }
        Verdict::Valid => format!(
            "high, but only for this seed. {examined} found no anomaly in the whole run. Use `{} \
             sweep` to test more seeds.",
            shell::program()
        ),
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Anomaly, Judgement, Run};

    use super::{anomalies, first_anomaly, keys};

    #[test]
    fn anomalies_are_in_order_of_time_whatever_is_expected() {
        let judgement = |code, found: &[(Option<u64>, &str)]| {
            let mut judgement = Judgement::new(code);
            for &(at_ns, key) in found {
                judgement.contradict(Anomaly {
                    at_ns,
                    key: Some(key.into()),
                    ..Anomaly::default()
                });
            }
            judgement
        };
        let judgements = vec![
            judgement("LIN", &[(None, "a"), (Some(9), "b"), (Some(5), "c")]),
            judgement("STALE", &[(Some(7), "a"), (Some(2), "d")]),
        ];
        let run = Run { judgements, expected: "LIN".into(), ..Run::default() };
        let times: Vec<_> = anomalies(&run).iter().map(|one| one.at_ns).collect();
        assert_eq!(times, [Some(2), Some(5), Some(7), Some(9), None]);
        assert_eq!(first_anomaly(&run).unwrap().code, "STALE");
        assert_eq!(keys(&run, &anomalies(&run)).unwrap(), "keys a, b, c and d");
        let many = [judgement("LIN", &[(Some(1), "a"); 10]), judgement("STALE", &[(Some(2), "b")])];
        let run = Run { judgements: many.into(), ..Run::default() };
        assert_eq!(keys(&run, &anomalies(&run)[..10]).unwrap(), "key a, and possibly others");
        let others = crate::human::anomalies(&run);
        assert!(others[9].starts_with(super::violation("STALE")), "{others:?}");
    }
}
