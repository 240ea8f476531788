//! The names of objectives. Results, baselines, policies and playlists tell objectives apart by them.

use std::collections::BTreeMap;

use toml::de::DeTable;
use wrack_history::MetricId;
use wrack_history::duration::format as duration;
use wrack_history::setting::percent;

use crate::findings::Findings;
use crate::imports::shared::Shared;
use crate::scenario::Scenario;
use crate::sections::slo::{METRIC, SECTION, has_quantile};
use crate::slo::{Bound, Objective, PERIOD_DAYS, Slices};

/// The name of the objective that `[alert]` sets.
pub(crate) const ERROR_BUDGET: &str = "error-budget";

/// Metrics that always have their quantile in the name.
const WITH_QUANTILE: [MetricId; 9] = [
    MetricId::Convergence,
    MetricId::FailoverTime,
    MetricId::Latency,
    MetricId::Propagation,
    MetricId::Recovery,
    MetricId::ReplicaLag,
    MetricId::ReplicaLagPositions,
    MetricId::ServiceTime,
    MetricId::Staleness,
];

impl Objective {
    /// Its name, unless another objective of the scenario has the same: `latency p99 of read`.
    pub fn short_name(&self) -> String {
        let mut name = self.metric.to_string();
        if WITH_QUANTILE.contains(&self.metric) {
            name += &format!(" {}", self.quantile());
        }
        let all = matches!(self.metric, MetricId::Latency | MetricId::ServiceTime).then_some("all");
        let all = all.filter(|_| self.selection.place.is_none());
        name.extend(self.function.as_deref().or(all).map(|function| format!(" of {function}")));
        if let Some(Slices { length_ns, good_per_million }) = self.slices {
            name += &format!(" in slices of {}", duration(length_ns));
            name.extend(good_per_million.map(|share| format!(" with {}", percent(share))));
        }
        if self.metric == MetricId::BudgetSpent {
            let days = self.budget.and_then(|budget| budget.period_days);
            name += &format!(" per {}d", days.unwrap_or(PERIOD_DAYS));
        }
        name + &self.selection.to_string()
    }

    /// What determines its figure and is not in the short name: `within 1s`, `for 99.9%` or `p50`.
    pub fn terms(&self) -> Option<String> {
        let relation = if self.metric == MetricId::SlowRequests { "beyond" } else { "within" };
        let deadline = self.deadline_ns.map(|ns| format!("{relation} {}", duration(ns)));
        let target =
            self.budget.map(|budget| format!("for {}", percent(budget.objective_per_million)));
        deadline.or(target).or_else(|| self.unnamed_quantile())
    }

    /// Its quantile, if the short name lacks it.
    pub fn unnamed_quantile(&self) -> Option<String> {
        let is_quantile = matches!(self.bound, Bound::AtMost(_)) && has_quantile(self.metric);
        (is_quantile && !WITH_QUANTILE.contains(&self.metric)).then(|| self.quantile())
    }

    fn quantile(&self) -> String {
        format!("p{}", f64::from(self.quantile_per_million) / 10_000.0)
    }
}

impl std::fmt::Display for Bound {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match *self {
            Self::AtLeast(share) => write!(f, "at least {}", percent(share)),
            Self::AtMost(ns) => write!(f, "at most {}", duration(ns)),
            Self::AtMostShare(share) => write!(f, "at most {}", percent(share)),
            Self::AtMostCount(count) => write!(f, "at most {count}"),
            Self::AtLeastRate(rate) => write!(f, "at least {rate}/s"),
        }
    }
}

impl Scenario {
    /// A different name for each of `slos`, in their order, and then that of the error budget.
    pub fn objective_names(&self) -> Vec<String> {
        names(&self.slos, self.alert.is_some())
    }

    /// A title such as `checkout (availability)` for each imported SLO whose name ends in a number. Policies and baselines
    /// keep using the name.
    pub fn objective_titles(&self) -> BTreeMap<String, String> {
        let title = |slo: &Objective| {
            Some(format!("{} ({})", slo.imported.as_ref()?.name, slo.short_name()))
        };
        let mut titles = BTreeMap::new();
        for (index, (name, slo)) in self.objective_names().into_iter().zip(&self.slos).enumerate() {
            let Some(own) = title(slo) else { continue };
            let is_unique =
                self.slos.iter().filter_map(title).filter(|one| *one == own).count() == 1;
            if is_unique && name.ends_with(&number(index)) {
                titles.insert(name, own);
            }
        }
        titles
    }

    /// The names of the objectives that the text of the scenario's file has, each with its line. `source` cannot tell these:
    /// it also has the objectives of an OpenSLO file, and `--set` can replace sections.
    pub fn objective_lines(&self, file: &str) -> Vec<(String, usize)> {
        let Ok(document) = DeTable::parse(file) else { return Vec::new() };
        let starts = self.objective_starts(document.get_ref()).into_iter();
        starts.map(|(name, start)| (name, line_at(file, start))).collect()
    }

    /// The same for the SLOs that this file inherits, with their lines in the file on which it builds.
    pub fn inherited_objective_lines(&self, file: &str) -> Vec<(String, usize)> {
        let findings = Findings::default();
        let Ok(source) = DeTable::parse(&self.source) else { return Vec::new() };
        let Some(shared) = Shared::of(source.get_ref(), file.len(), &findings) else {
            return Vec::new();
        };
        let Ok(mut document) = DeTable::parse(file) else { return Vec::new() };
        shared.merge_into(document.get_mut(), &findings);
        let starts = self.objective_starts(document.get_ref()).into_iter();
        let inherited = starts.filter(|(_, start)| *start >= shared.start);
        inherited
            .map(|(name, start)| (name, line_at(shared.text(), start - shared.start)))
            .collect()
    }

    /// The names of the SLOs that a parsed file has, each with the position of its section.
    fn objective_starts(&self, root: &DeTable<'_>) -> Vec<(String, usize)> {
        let slo = |(index, objective): (usize, &Objective)| {
            let written = root.get(SECTION.name)?.get_ref().get(index)?;
            let metric = written.get_ref().get(METRIC.name)?.get_ref().as_str()?;
            (metric == objective.metric.name()).then_some(written)
        };
        let sections = self.slos.iter().enumerate().map(slo).chain([root.get("alert")]);
        let named = self.objective_names().into_iter().zip(sections);
        named.filter_map(|(name, section)| Some((name, section?.span().start))).collect()
    }
}

fn line_at(text: &str, position: usize) -> usize {
    text[..position].matches('\n').count() + 1
}

/// A different name for each SLO, followed by the name of the error budget if there is one.
pub fn names(slos: &[Objective], has_budget: bool) -> Vec<String> {
    let names = Vec::from_iter(slos.iter().map(Objective::short_name));
    let names = tell_apart(&names, |index| slos[index].terms());
    let names = tell_apart(&names, |index| Some(format!("({})", slos[index].bound)));
    let mut names = tell_apart(&names, |index| Some(number(index)));
    names.extend(has_budget.then(|| ERROR_BUDGET.into()));
    names
}

fn number(index: usize) -> String {
    format!("#{}", index + 1)
}

/// Appends a detail to each name that occurs more than once.
fn tell_apart(names: &[String], detail: impl Fn(usize) -> Option<String>) -> Vec<String> {
    let is_shared = |name: &String| names.iter().filter(|other| *other == name).count() > 1;
    let longer = |(index, name)| match detail(index).filter(|_| is_shared(name)) {
        Some(detail) => format!("{name} {detail}"),
        None => name.clone(),
    };
    names.iter().enumerate().map(longer).collect()
}

/// The metric of an objective with this name: `staleness` for `staleness p99`.
pub fn metric_of(name: &str) -> &str {
    name.split(' ').next().unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use wrack_history::MetricId;

    use crate::slo::{Bound, Objective};

    fn objective(metric: MetricId, quantile_per_million: u32, bound: Bound) -> Objective {
        Objective { quantile_per_million, ..Objective::new(metric, bound) }
    }

    fn check(slos: &[Objective], expected: &[&str]) {
        assert_eq!(super::names(slos, false), expected);
    }

    #[test]
    fn a_name_is_as_long_as_it_must_be_to_differ_from_the_others() {
        let lag = |quantile, ns| objective(MetricId::EventLag, quantile, Bound::AtMost(ns));
        let within = |ns| Objective {
            deadline_ns: Some(ns),
            ..objective(MetricId::Reconciliation, 990_000, Bound::AtLeast(500_000))
        };
        check(&[lag(500_000, 1), within(1)], &["event-lag", "reconciliation"]);
        check(&[within(1), within(2)], &["reconciliation within 1ns", "reconciliation within 2ns"]);
        check(
            &[lag(500_000, 1), lag(999_000, 1), lag(999_000, 2)],
            &["event-lag p50", "event-lag p99.9 (at most 1ns)", "event-lag p99.9 (at most 2ns)"],
        );
        let latency = || objective(MetricId::Latency, 990_000, Bound::AtMost(1));
        check(
            &[latency(), latency()],
            &["latency p99 of all (at most 1ns) #1", "latency p99 of all (at most 1ns) #2"],
        );
    }
}
