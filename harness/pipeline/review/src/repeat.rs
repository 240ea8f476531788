//! Writes the scenario that repeats a finding, and that fails for as long as the finding is there.

use toml::{Table, Value};
use wrack_architecture::PartKind;
use wrack_history::duration::{SECOND, format};
use wrack_history::setting::percent;
use wrack_reports::review::{Finding, Harm, Symptom, Weakness};

use crate::Reviewer;
use crate::experiment::{self, Timing};
use crate::keys::{self, Setting, table};
use crate::observation::{SATURATED_PER_MILLION, Yardstick};
use crate::rules::{self, Rules, STORM_PER_HUNDRED};
use crate::subject::changed;

const LOST_WRITES: &str = "no-lost-writes";
const LOST_UPDATES: &str = "no-lost-updates";
const ALL_OR_NOTHING: &str = "all-or-nothing";
/// The load goes on until an SLO has about this many samples, within the next limit for all requests.
const SAMPLES: u64 = wrack_metrics::EVENTS_MIN * 7 / 5;
const REQUESTS_MAX: u64 = 30_000;

impl Reviewer<'_> {
    pub(crate) fn scenario_of(&self, finding: &Finding) -> Table {
        let failure = &finding.symptoms[0].failure;
        let heading = [
            Setting::new("title", finding.title()),
            Setting::new("story", format!("A design review found this weak point when {failure}.")),
        ];
        changed(&self.subject.keys, &[&heading[..], &self.settings_of(finding)].concat())
    }

    /// It has only the promises that the finding breaks, so that other findings do not make it fail.
    pub(crate) fn settings_of(&self, finding: &Finding) -> Vec<Setting> {
        let symptom = &finding.symptoms[0];
        let is_broken = |name: &str| finding.promises.iter().any(|promise| promise.name == name);
        // `no-lost-writes` includes `no-lost-updates`, unless that is turned off.
        let is_wanted =
            |name: &str| is_broken(name) || name == LOST_WRITES && is_broken(LOST_UPDATES);
        let is_other_promise = |setting: &&Setting| match &setting.path[..] {
            [.., section, name] => section == "promises" && !is_wanted(name),
            _ => false,
        };
        let additions = self.subject.additions.iter().filter(|one| !is_other_promise(one));
        let mut settings = Vec::from_iter(additions.filter_map(|one| self.narrowed(one, finding)));
        for (owner, keys) in keys::endpoints(&changed(&self.subject.keys, &settings)) {
            let promises = keys.get("promises").and_then(Value::as_table).into_iter().flatten();
            let names = promises.map(|(name, _)| match name.as_str() {
                LOST_WRITES if is_broken(LOST_WRITES) => LOST_UPDATES,
                name => name,
            });
            let others = names.filter(|name| !is_wanted(name));
            settings
                .extend(others.map(|name| Setting::at(&owner, &format!("promises.{name}"), false)));
        }
        let slo = slo(self.rules(), &finding.weakness, symptom);
        let timing = slo.as_ref().map_or(self.timing, |(_, timing)| *timing);
        settings.extend(experiment::settings(&self.subject, &symptom.failure, timing));
        let mut slos = Vec::from_iter(slo.map(|(keys, _)| Value::from(keys)));
        if finding.weakness == Weakness::Unhealthy {
            slos.extend(self.subject.slos.clone());
        }
        settings.extend((!slos.is_empty()).then(|| Setting::new("slo", slos)));
        settings
    }

    /// An implied promise without the data that other findings are about.
    fn narrowed(&self, addition: &Setting, finding: &Finding) -> Option<Setting> {
        let mut addition = addition.clone();
        let is_group = addition.path.last().is_some_and(|name| name == ALL_OR_NOTHING);
        let Some(names) = addition.value.as_array_mut().filter(|_| !is_group) else {
            return Some(addition);
        };
        let written = keys::get(&self.subject.keys, &addition.path).and_then(Value::as_array);
        let is_wrong = |name: &str| finding.promises.iter().any(|promise| promise.data[0] == name);
        names.retain(|name| {
            name.as_str().is_some_and(is_wrong) || written.is_some_and(|list| list.contains(name))
        });
        (!names.is_empty()).then_some(addition)
    }
}

/// The SLO that a symptom misses, and a timing that gives it enough samples.
fn slo(rules: Rules<'_>, weakness: &Weakness, symptom: &Symptom) -> Option<(Table, Timing)> {
    let seen = &rules.results[&symptom.failure];
    let mut timing = rules.timing;
    let (metric, place, time, limit) = match symptom.harm {
        Harm::Violations(_) => return None,
        Harm::Requests(_) | Harm::Outage { .. } => return of_requests(rules, weakness, symptom),
        Harm::Attempts(_) => {
            let part = symptom.failure.part()?;
            let rate = seen.distinct_calls(part) * 1_000 * SECOND / timing.failure_ns();
            timing =
                Timing::new(sampling_ns(rules, rate).max(timing.failure_ns()), timing.failure_ns());
            // An SLO cannot measure a queue as a whole, because consumers call it too.
            let place = match rules.subject.part(part).kind {
                PartKind::Queue(_) => ("call", format!("{} -> {part}", seen.most_retrying(part)?)),
                _ => ("service", part.to_string()),
            };
            ("retry-amplification", place, timing.whole(), (STORM_PER_HUNDRED as i64).into())
        }
        Harm::Backlog(longest) => {
            let (part, _) = seen.backlogs.iter().find(|(_, backlog)| **backlog == longest)?;
            (
                "utilisation",
                ("service", part.to_string()),
                timing.late(),
                percent(SATURATED_PER_MILLION).into(),
            )
        }
    };
    let keys = [
        ("metric", metric.into()),
        (place.0, place.1.into()),
        ("during", format!("{}..{}", format(time.start), format(time.end)).into()),
        ("at_most", limit),
    ];
    Some((table(keys), timing))
}

/// How long it takes to collect enough samples at a rate.
fn sampling_ns(rules: Rules<'_>, per_kilosecond: u64) -> u64 {
    let time_for =
        |count: u64, per_kilosecond: u64| (count * 1_000).div_ceil(per_kilosecond) * SECOND;
    time_for(SAMPLES, per_kilosecond)
        .min(time_for(REQUESTS_MAX, rules.subject.rate_per_kilosecond()))
}

/// It allows half of the bad requests that the worst endpoint had, and none after an outage should have ended.
fn of_requests(
    rules: Rules<'_>,
    weakness: &Weakness,
    symptom: &Symptom,
) -> Option<(Table, Timing)> {
    let seen = &rules.results[&symptom.failure];
    let timing = rules.timing.for_failure(rules.subject, &symptom.failure);
    let is_outage = matches!(symptom.harm, Harm::Outage { .. });
    let bad =
        |name: &str| if is_outage { 0 } else { rules::span_of(weakness)(&seen.served(name)).bad() };
    let endpoint =
        symptom.endpoints.keys().max_by_key(|name| (bad(name), seen.served(name).outage_ns))?;
    if !is_outage && bad(endpoint) == 0 {
        return None;
    }
    let time = match weakness {
        Weakness::Outlasts { .. } => {
            timing.to_ns + rules.allowed_outage_ns(&symptom.failure)..timing.end_ns
        }
        _ if rules::is_about_reaction(weakness) => timing.during(),
        _ if rules::is_about_lost_node(weakness) => timing.late(),
        _ => timing.whole(),
    };
    let (_, rate) = rules.subject.endpoint_rates().find(|(name, _)| *name == endpoint)?;
    let end_ns = time.end.max(time.start + sampling_ns(rules, rate));
    let requests = (rate * ((end_ns - time.start) / SECOND) / 1_000).max(1);
    // An overloaded system has no yardsticks.
    let usual = rules
        .yardsticks
        .get(endpoint)
        .unwrap_or(&Yardstick { slow_ns: crate::SLOW_NS, failed_per_million: 0 });
    let share = match weakness {
        Weakness::Unhealthy => rules::LINGERING / 2,
        _ => bad(endpoint) * 1_000_000 / 2 / requests + 2 * usual.failed_per_million,
    };
    let keys = [
        ("metric", "slow-requests".into()),
        ("endpoint", endpoint.as_str().into()),
        ("deadline", format(usual.slow_ns).into()),
        ("during", format!("{}..{}", format(time.start), format(end_ns)).into()),
        ("at_most", percent((share / 1_000 * 1_000).min(990_000) as u32).into()),
    ];
    Some((table(keys), Timing { end_ns: end_ns.max(timing.end_ns), ..timing }))
}
