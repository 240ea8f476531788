//! The decision: compares results with policy and baseline.

mod account;
mod growth;
mod metrics;
mod moved;
#[cfg(test)]
pub(crate) mod tests;

use std::cmp::Reverse;

use wrack_history::account::Account;
use wrack_history::gate::{Case, Class, Finding, GATE_FORMAT, Gate, Level, Problem};
use wrack_history::sort::OrderBy;
use wrack_plain_text::text;
use wrack_scenario::regression::Notice;
use wrack_scenario::{Allowance, Date, Policy};

use self::growth::Recurrence;
use self::metrics::Comparison;
use crate::gate::baseline::{Baseline, BaselineGroup};
use crate::gate::observed::{Gap, Observed, Seen};
use crate::gate::worse;
use crate::tally::Breach;

/// A finding that is absent with a smaller probability than this counts as resolved.
const CHANCE: f64 = 0.05;

/// The name of the findings about runs and SLOs without a verdict.
const UNKNOWN: &str = "unknown";

/// The name of the notes on SLOs.
const SLO_NOTE: &str = "SLOs";

/// Why something that is worse than in the baseline is unknown.
const UPGRADED: &str =
    "an earlier Wrack wrote the baseline, so the cause can be the upgrade or a regression";

/// The inputs of the decision besides the results.
#[derive(Clone, Copy, Debug)]
pub struct Known<'a> {
    /// Limits, tolerances and allowed findings.
    pub policy: &'a Policy,
    /// Findings and metrics of an earlier run.
    pub baseline: Option<&'a Baseline>,
    /// The first seed that ran, and the end of the range, which is excluded.
    pub seeds: (u64, u64),
    /// The current date, for the end dates of allowed findings.
    pub today: Date,
    /// The revision of the engine.
    pub revision: u32,
}

impl<'a> Known<'a> {
    /// The same group in the baseline.
    pub(crate) fn before(&self, group: &Observed) -> Option<&'a BaselineGroup> {
        self.baseline?.group(&group.scenario, &group.variant)
    }

    /// Whether the baseline has other runs or metric definitions, so that an upgrade of Wrack can explain a difference.
    fn is_upgraded(&self) -> bool {
        self.baseline.is_some_and(|baseline| !baseline.is_current(self.revision))
    }
}

/// Compares the results of all groups with policy and baseline.
///
/// | observed | in the baseline | policy | class | level |
/// |---|---|---|---|---|
/// | unexpected anomaly, missed anomaly, missed objective | no | any | new | failure |
/// | | yes | not allowed, or no longer allowed | ongoing | failure |
/// | | yes | allowed | ongoing | warning |
/// | | yes, but with fewer seeds or violations than chance explains | allowed | ongoing | regression |
/// | not found, although this many seeds would show it with 95 % probability | yes | any | resolved | note |
/// | not found, but the seeds are too few to show it | yes | allowed | rare | warning |
/// | | yes | not allowed | rare | unknown |
/// | two different runs of one seed | any | any | nondeterminism | failure |
/// | metric worse beyond its tolerance, or without one beyond the spread of its seeds | yes | any | metric | regression |
/// | the number of messages has changed | yes | no tolerance | metric | note |
/// | metric missing or measured differently, or too few seeds to compare it | yes | any | metric, baseline | unknown |
/// | a regression, or an allowed finding that is new, after an upgrade of Wrack | any | any | as without | unknown |
/// | a group, guarantee, promise, SLO or fault is gone | yes | any | baseline | unknown |
/// | unknown run, objective without enough data, too few seeds, no seed run twice, no group | any | any | unknown | unknown |
/// | there is no baseline | | has tolerances | baseline | unknown |
/// | a [`Gap`] | any | not allowed | untested | unknown |
/// | | any | allowed | untested | warning |
/// | missed or unknown SLO of a variant that reproduces an incident or a known bug | any | any | as above | warning |
///
/// The level of a group comes from its account, which has these findings and every entry of its runs. A warning is
/// always something that the policy or the scenario accepts.
pub fn decide(known: &Known<'_>, observed: &[Observed]) -> Gate {
    let (policy, baseline, mut findings) = moved::follow(known, observed);
    let known = &Known { policy: &policy, baseline: baseline.as_ref(), ..*known };
    let mut cases: Vec<Case> = observed.iter().map(|group| case(known, group)).collect();
    findings.extend(whole(known, observed));
    let mut account = Account::default();
    account::reconcile(&mut account, &mut findings);
    findings.order_by(|finding| Reverse(finding.level));
    let level =
        cases.iter().map(|case| case.level).fold(account::level(&account, &findings), Level::max);
    // A baseline that locks in an improvement would also accept whatever fails now.
    for (case, group) in cases.iter_mut().zip(observed).filter(|_| level.passes()) {
        let comparison = known.before(group).map(|baseline| Comparison { known, group, baseline });
        case.findings.extend(comparison.and_then(|comparison| comparison.improvement()));
    }
    Gate {
        format: GATE_FORMAT,
        wrack_version: env!("CARGO_PKG_VERSION").into(),
        level,
        account,
        findings,
        cases,
    }
}

fn case(known: &Known<'_>, group: &Observed) -> Case {
    let baseline = known.before(group);
    let mut findings = below_minimum(known, group);
    findings.extend(doubts(group));
    findings.extend(undecided(group));
    findings.extend(group.notices.iter().filter_map(of_variations));
    findings.extend(group.gaps.iter().map(|(gap, seen)| untested(known, group, *gap, seen)));
    findings.extend(
        group.slo_notes.iter().map(|note| plain(Level::Note, Class::Policy, SLO_NOTE, note)),
    );
    if let Some(limits) = &group.limits {
        let text = format!("`[system.search]` has narrowed the search: {limits}");
        findings.push(plain(Level::Note, Class::Policy, "search", &text));
    }
    if group.is_too_fast {
        let text = "availability and latency were not measured, because the load generator ran out of connections: raise `workload.sessions`";
        findings.push(plain(Level::Note, Class::Metric, "ok-share", text));
    }
    findings.extend(group.different.as_ref().map(|seen| Finding {
        result: None,
        ..finding(Level::Failure, Class::Nondeterminism, "nondeterminism", seen, group)
    }));
    findings.extend(problems(known, group, baseline));
    let note = |(name, seen): (&String, _)| finding(Level::Note, Class::Policy, name, seen, group);
    findings.extend(group.notes.iter().map(note));
    match baseline {
        Some(baseline) => {
            findings.extend(unseen(known, group, baseline));
            findings.extend(removed_checks(group, baseline));
            findings.extend(Comparison { known, group, baseline }.findings(&findings));
        }
        None if known.baseline.is_some() => {
            let text = "not in the baseline yet, so only its guarantees and SLOs were checked";
            findings.push(about_baseline(Level::Note, text));
        }
        None => (),
    }
    for finding in findings.iter_mut().filter(|_| group.excuses_objectives) {
        if let Problem::Objective(_) = Problem::named(&finding.name) {
            finding.level = finding.level.min(Level::Warning);
        }
    }
    let mut account = account::with_policy(group, &findings);
    if let Some(baseline) = baseline {
        account.entries.extend(Comparison { known, group, baseline }.entries());
    }
    account::reconcile(&mut account, &mut findings);
    for finding in &mut findings {
        // In reverse order, `#10` comes before `#1`.
        for (name, title) in group.titles.iter().rev() {
            finding.text = finding.text.replace(name, title);
        }
    }
    findings.order_by(|finding| Reverse(finding.level));
    Case {
        scenario: group.scenario.clone(),
        variant: group.variant.clone(),
        path: group.path.clone(),
        line: group.line,
        changes: baseline.map(|before| worse::changes(before, group)).unwrap_or_default(),
        expected: group.expected.clone(),
        found: group.found,
        seeds: group.seeds,
        level: account::level(&account, &findings),
        account,
        findings,
        metrics: group.metrics.clone(),
    }
}

/// These only explain the run: a variation with an anomaly replaces the exact run, and a doubt makes the run unknown.
fn of_variations(notice: &Notice) -> Option<Finding> {
    let (class, name) = match notice {
        Notice::Found(_) => (Class::Ongoing, "regression"),
        Notice::Fixed(_) => (Class::Resolved, "regression"),
        Notice::Warning(_) => (Class::Policy, "revision"),
        Notice::Doubt(_) => return None,
    };
    Some(plain(Level::Note, class, name, notice.text()))
}

/// A gap is unknown unless the policy allows it. It need not be in the baseline.
fn untested(known: &Known<'_>, group: &Observed, gap: Gap, seen: &Seen) -> Finding {
    let name = gap.name();
    let (level, more) = match allowance(known.policy, group, name).filter(|one| one.finding == name)
    {
        None => {
            (Level::Unknown, format!("to accept this, add an [[allow]] with finding = {name:?}"))
        }
        Some(one) if one.until < known.today => {
            (Level::Unknown, format!("was allowed until {}", one.until))
        }
        Some(one) => (Level::Warning, format!("allowed until {}: {}", one.until, one.because)),
    };
    let finding = finding(level, Class::Untested, name, seen, group);
    Finding { text: format!("{} ({more})", finding.text), ..finding }
}

/// What the scenario tested when the baseline was written, and does not test now.
fn removed_checks(group: &Observed, baseline: &BaselineGroup) -> Option<Finding> {
    let Some((before, now)) = baseline.checks.as_ref().zip(group.checks.as_ref()) else {
        // Wrack itself writes the other scenarios, so an upgrade changes their text.
        let is_of_user = !group.is_built_in && !group.is_search;
        let text = "the scenario has changed since the baseline, and an earlier Wrack did not record what it \
                    tested, so a guarantee, an SLO or a fault may be gone";
        return (is_of_user && baseline.scenario_hash != group.scenario_hash)
            .then(|| about_baseline(Level::Unknown, text));
    };
    let missing = before.missing_from(now);
    let text = format!("in the baseline, but no longer tested: {}", missing.join("; "));
    (!missing.is_empty()).then(|| about_baseline(Level::Unknown, &text))
}

/// Where a group has less data than the policy requires.
fn below_minimum(known: &Known<'_>, group: &Observed) -> Vec<Finding> {
    let policy = known.policy;
    let Observed { seeds, ok_operations, twice, .. } = group;
    let must_be_valid = group.expected == "valid";
    let mut texts = Vec::new();
    if *seeds < if group.pins_seed { 1 } else { policy.seeds_min.max(1) } {
        let (least, key) = (policy.seeds_min.max(1), "`minimum.seeds` of the policy");
        texts.push(format!("{seeds} seeds ran: at least {least} are needed ({key})"));
    }
    let is_drawn = !group.names_operations;
    if must_be_valid && is_drawn && *ok_operations < policy.ok_operations_min {
        let (least, key) = (policy.ok_operations_min, "`minimum.ok_operations` of the policy");
        texts.push(format!(
            "{ok_operations} operations succeeded: at least {least} are needed ({key})"
        ));
    }
    if !group.may_differ && !group.is_stored && *twice < policy.twice.min(*seeds).max(1) {
        texts.push(format!("{twice} seeds ran twice: that is too few to check determinism"));
    }
    texts.iter().map(|text| plain(Level::Unknown, Class::Unknown, "minimum", text)).collect()
}

/// The seeds that are missing, and the runs without a verdict.
fn doubts(group: &Observed) -> Vec<Finding> {
    let mut texts = group.missing.clone();
    if group.share == Level::Unknown {
        let seeds = group.seeds;
        texts.push(format!("{seeds} seeds are too few to expect the anomaly, and none showed it"));
    }
    let unknown = |text: String| plain(Level::Unknown, Class::Unknown, UNKNOWN, &text);
    let runs = group.unknown.as_ref();
    let runs = runs.map(|seen| finding(Level::Unknown, Class::Unknown, UNKNOWN, seen, group));
    texts.into_iter().map(unknown).chain(runs).collect()
}

/// Objectives that cannot be judged.
fn undecided(group: &Observed) -> impl Iterator<Item = Finding> {
    let level = if group.excuses_objectives { Level::Warning } else { Level::Unknown };
    group.undecided.values().map(move |why| plain(level, Class::Unknown, UNKNOWN, why))
}

/// Unexpected findings of a group, in the order of their first seeds, and of time within a seed.
fn problems(known: &Known<'_>, group: &Observed, baseline: Option<&BaselineGroup>) -> Vec<Finding> {
    let problem = |(name, count): (String, u64)| {
        let allowance = allowance(known.policy, group, &name);
        let is_it = |old: &String| {
            let is_same_direction =
                old.ends_with(Breach::TOO_MANY) == name.ends_with(Breach::TOO_MANY);
            *old == name || is_same_direction && allowance.is_some_and(|one| covers(one, old))
        };
        let names = baseline.iter().flat_map(|baseline| baseline.findings.keys());
        let former_names = &Vec::from_iter(names.filter(|old| is_it(old)));
        let is_known = !former_names.is_empty();
        let growth = baseline.and_then(|baseline| {
            Recurrence { group, name: &name, seeds: count, baseline, former_names }.growth(known)
        });
        let has_grown = growth.as_ref().is_some_and(|growth| growth.is_real);
        let (level, class, more) = match (is_known, allowance) {
            (false, None) => (Level::Failure, Class::New, consequence(group, &name)),
            (false, Some(_)) if !known.is_upgraded() => {
                let more = "the policy allows only findings that are in the baseline";
                (Level::Failure, Class::New, format!(" ({more})"))
            }
            (true, None) if group.is_search => {
                (Level::Failure, Class::Ongoing, format!(" (no [[allow]] has finding = {name:?})"))
            }
            (true, None) => (Level::Failure, Class::Ongoing, " (not allowed)".into()),
            (_, Some(one)) if one.until < known.today => {
                (Level::Failure, Class::Ongoing, format!(" (was allowed until {})", one.until))
            }
            (false, Some(_)) => (
                Level::Unknown,
                Class::New,
                format!(" (allowed, but not in the baseline; {UPGRADED})"),
            ),
            (_, Some(_)) if has_grown && known.is_upgraded() => {
                (Level::Unknown, Class::Ongoing, format!(" ({UPGRADED})"))
            }
            (_, Some(_)) if has_grown => {
                let more = "the policy allows only as much as the baseline has";
                (Level::Regression, Class::Ongoing, format!(" ({more})"))
            }
            (_, Some(one)) => {
                let more = format!(" (allowed until {}: {})", one.until, one.because);
                (Level::Warning, Class::Ongoing, more)
            }
        };
        let missed = Seen {
            text: format!(
                "the anomaly is expected, but only {} of {} seeds showed it",
                group.found, group.seeds
            ),
            ..Seen::default()
        };
        let seen = group.seen.get(&name).unwrap_or(&missed);
        let finding = finding(level, class, &name, seen, group);
        let change = growth.map(|growth| growth.text + ": ").unwrap_or_default();
        let headline =
            matches!(Problem::named(&name), Problem::Anomaly(_)).then(|| seen.text.clone());
        Finding {
            text: format!("{change}{}{more}", finding.text),
            headline,
            seeds: count,
            ..finding
        }
    };
    let mut findings = Vec::from_iter(group.findings());
    findings.order_by(|(name, _)| {
        let seen = group.seen.get(name);
        let first =
            [seen.and_then(|seen| seen.seeds.first().copied()), seen.and_then(|seen| seen.at_ns)];
        first.map(|number| number.unwrap_or(u64::MAX))
    });
    findings.into_iter().map(problem).collect()
}

/// How to declare an anomaly as a consequence of the expected one, if that one was found.
fn consequence(group: &Observed, name: &str) -> String {
    let Observed { variant, expected, found, .. } = group;
    let is_anomaly = matches!(Problem::named(name), Problem::Anomaly(_));
    match is_anomaly && !group.is_search && *found > 0 && expected != "valid" {
        true => format!(
            " (if it follows from the expected one, name it in `follows` of [variants.{variant}])"
        ),
        false => String::new(),
    }
}

/// Findings of the baseline that no seed showed.
fn unseen(known: &Known<'_>, group: &Observed, baseline: &BaselineGroup) -> Vec<Finding> {
    let seen = group.findings();
    let unseen = baseline.findings.iter().filter(|(name, _)| !seen.contains_key(*name));
    unseen
        .map(|(name, count)| {
            if *name == group.expected {
                let now = "the scenario now expects it";
                let text = format!("was found in {count} of {} seeds of the baseline, and {now}", baseline.seeds);
                return plain(Level::Note, Class::Resolved, name, &text);
            }
            let was = format!(
                "was found in {count} of {} seeds of the baseline, and in none of {} now",
                baseline.seeds, group.seeds
            );
            if !is_rare(known, group, *count, baseline.seeds) {
                return plain(Level::Note, Class::Resolved, name, &was);
            }
            let allowed = allowance(known.policy, group, name);
            let is_allowed = allowed.is_some_and(|one| one.until >= known.today);
            let level = if is_allowed { Level::Warning } else { Level::Unknown };
            let text = format!(
                "{was}: this may be chance; if the bug is fixed, write a new baseline without --baseline to \
                 remove the finding"
            );
            plain(level, Class::Rare, name, &text)
        })
        .collect()
}

/// Whether a finding of `count` in `of` seeds of the baseline may be absent from a group by chance.
///
/// Unless those seeds ran again, their share is only an estimate, and Fisher's exact test must agree.
fn is_rare(known: &Known<'_>, group: &Observed, count: u64, of: u64) -> bool {
    let unseen = 1.0 - count as f64 / of.max(1) as f64;
    let skipped = known.baseline.and_then(|baseline| baseline.seeds.0.checked_sub(known.seeds.0));
    let ran_again =
        group.pins_seed || skipped.is_some_and(|skipped| skipped.saturating_add(of) <= group.seeds);
    let chance = |index: u64| {
        let left = of.saturating_sub(index) as f64;
        left / (left + group.seeds as f64)
    };
    libm::pow(unseen, group.seeds as f64) > CHANCE
        || !ran_again && (0..count).map(chance).product::<f64>() > CHANCE
}

fn whole(known: &Known<'_>, observed: &[Observed]) -> Vec<Finding> {
    let is_there = |scenario: &str, variant: &str| {
        observed.iter().any(|group| group.scenario == scenario && group.variant == variant)
    };
    let mut findings = Vec::new();
    if observed.is_empty() {
        let text = "no scenario ran";
        findings.push(plain(Level::Unknown, Class::Unknown, UNKNOWN, text));
    }
    if known.is_upgraded() {
        let text =
            "an earlier Wrack wrote the baseline; until you renew it, a worse metric is unknown";
        findings.push(about_baseline(Level::Note, text));
    }
    if known.baseline.is_none() && !known.policy.tolerances.is_empty() {
        let text = "the policy has tolerances for metrics, but there is no baseline to compare with: pass --baseline, \
                    or create one with --write-baseline";
        findings.push(about_baseline(Level::Unknown, text));
    }
    findings.extend(skipped_slos(observed));
    for group in known.baseline.iter().flat_map(|baseline| &baseline.groups) {
        if !is_there(&group.scenario, &group.variant) {
            let BaselineGroup { scenario, variant, .. } = group;
            let text = format!("{scenario} {variant} is in the baseline, but did not run");
            findings.push(about_baseline(Level::Unknown, &text));
        }
    }
    findings.extend(known.policy.allowed.iter().filter_map(|one| unused(known, observed, one)));
    findings
}

/// A note on an allowance that accepts nothing.
fn unused(known: &Known<'_>, observed: &[Observed], one: &Allowance) -> Option<Finding> {
    let Allowance { scenario, variant, finding, .. } = one;
    let mut before = known.baseline.iter().flat_map(|baseline| &baseline.groups);
    let is_known = before.any(|group| {
        is_for(one, &group.scenario, &group.variant)
            && group.findings.keys().any(|name| covers(one, name))
    });
    let mut own = observed.iter().filter(|group| is_for(one, &group.scenario, &group.variant));
    let is_seen = own.any(|group| {
        group.findings().keys().any(|name| covers(one, name))
            || group.gaps.keys().any(|gap| gap.name() == finding)
    });
    let text = format!("{finding} of {scenario} {variant} is allowed, but was not found");
    (!is_known && !is_seen).then(|| plain(Level::Note, Class::Policy, "allowance", &text))
}

/// One note for all variants whose SLOs are not judged. A gate can have hundreds of them.
fn skipped_slos(observed: &[Observed]) -> Option<Finding> {
    const NAMED_MAX: usize = 3;
    let skipping = observed.iter().filter(|group| group.skips_slos);
    let names = text::first_few(
        skipping.map(|group| text::case(&group.scenario, &group.variant)),
        NAMED_MAX,
    );
    if names.is_empty() {
        return None;
    }
    let text =
        format!("SLOs not judged, as these variants are meant to fail: {}", text::list(&names));
    Some(plain(Level::Note, Class::Policy, SLO_NOTE, &text))
}

fn allowance<'a>(policy: &'a Policy, group: &Observed, name: &str) -> Option<&'a Allowance> {
    let own = policy.allowed.iter().filter(|one| is_for(one, &group.scenario, &group.variant));
    let fitting = own.filter(|one| covers(one, name));
    fitting.max_by_key(|one| (one.finding == name, one.finding.len(), one.scenario.len()))
}

fn is_for(allowance: &Allowance, scenario: &str, variant: &str) -> bool {
    fits(&allowance.scenario, scenario) && allowance.variant == variant
}

fn covers(allowance: &Allowance, name: &str) -> bool {
    fits(&allowance.finding, name)
}

/// A `*` at the end of a pattern stands for any rest.
fn fits(pattern: &str, name: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == name, |start| name.starts_with(start))
}

/// A finding that a new baseline resolves.
fn about_baseline(level: Level, text: &str) -> Finding {
    plain(level, Class::Baseline, "baseline", text)
}

/// A finding without seeds.
fn plain(level: Level, class: Class, name: &str, text: &str) -> Finding {
    Finding {
        level,
        class,
        name: name.into(),
        text: text.into(),
        headline: None,
        seeds: 0,
        first_seed: None,
        replay: None,
        result: None,
    }
}

/// A finding with its seeds, the first of which can be replayed.
fn finding(level: Level, class: Class, name: &str, seen: &Seen, group: &Observed) -> Finding {
    let first = seen.seeds.first().copied();
    let folder = seen.folder.clone().or(first.map(|seed| seed.to_string()));
    Finding {
        seeds: seen.seeds.len() as u64,
        first_seed: first,
        replay: seen.replay.clone(),
        result: folder.map(|seed| format!("{}/{}/{seed}", group.scenario, group.variant)),
        ..plain(level, class, name, &seen.text)
    }
}

impl Baseline {
    /// The baseline for the next run: these results, and earlier findings that may be absent by chance.
    pub fn after(known: &Known<'_>, observed: &[Observed]) -> Self {
        let (_, baseline, _) = moved::follow(known, observed);
        let known = &Known { baseline: baseline.as_ref(), ..*known };
        let rare = |group: &Observed, name: &str| {
            known.before(group).is_some_and(|before| {
                let count = before.findings.get(name).copied().unwrap_or(0);
                is_rare(known, group, count, before.seeds)
            })
        };
        Self::new(known, observed, rare)
    }
}
