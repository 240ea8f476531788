//! `[[slo]]`: service level objectives.

pub(crate) mod place;
pub(crate) mod selection;

use wrack_history::catalogue::{Catalogue, MetricInfo, ParameterKind};
use wrack_history::run::Pooled;
use wrack_history::{MetricId, ScheduledFault, SmolStr};

use self::selection::Schedule;
use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::schema::catalogued;
use crate::scope::Scope;
use crate::sections::{alert, fault, swarm};
use crate::slo::selection::{Selection, keys_of};
use crate::slo::{
    Alerting, Bound, Imported, Objective, PERIODS, Slices, accepts_deadline, days_in, has_deadline,
};
use crate::suggestion::{position, unknown};
use crate::value;

/// The quantile of a duration if the file does not set one.
pub(crate) const P99: u32 = 990_000;

pub(crate) const NAME: Key =
    Key::required("name", Form::Text, "The name of the SLO in the OpenSLO file.");
pub(crate) const SELECTORS: Key =
    Key::optional("selectors", Form::List(&Form::Text), "The label selectors of its queries.");
pub(crate) const REGION_SELECTORS: Key = Key::optional(
    "region_selectors",
    Form::List(&Form::Text),
    "The label selectors that name a region.",
);
pub(crate) const UNSUPPORTED_SELECTORS: Key = Key::optional(
    "unsupported_selectors",
    Form::List(&Form::Text),
    "The label selectors that name instances or particular errors.",
);
pub(crate) const SUCCESS_SELECTORS: Key = Key::optional(
    "success_selectors",
    Form::List(&Form::Text),
    "The label selectors that restrict a latency SLO to successful requests.",
);
pub(crate) const ANNOTATED_SELECTORS: Key = Key::optional(
    "annotated_selectors",
    Form::List(&Form::Text),
    "The label selectors that the SLO's function or region stands for.",
);

pub(crate) const METRIC: Key =
    Key::required("metric", Form::Text, "The name or code of the metric.");
pub(crate) const AT_LEAST: Key =
    Key::optional("at_least", Form::Any, "The target of a metric for which higher is better.");
pub(crate) const AT_MOST: Key =
    Key::optional("at_most", Form::Any, "The target of a metric for which lower is better.");
pub(crate) const QUANTILE: Key = Key::optional(
    "quantile",
    form::QUANTILE,
    "The quantile that must meet the target. Default: p99.",
);
pub(crate) const DEADLINE: Key =
    Key::optional("deadline", form::DURATION, "The time allowed for a change or a request.");
const REQUIRED_DEADLINE: Key = Key { is_required: true, ..DEADLINE };
pub(crate) const SLICE: Key =
    Key::optional("slice", form::DURATION, "Measures availability in time slices of this length.");
pub(crate) const GOOD_SLICE: Key =
    Key::optional("good_slice", form::SHARE, "The availability at which a slice counts as good.");
pub(crate) const PERIOD: Key =
    Key::optional("period", Form::Choice(PERIODS), "The period of the error budget.");
pub(crate) const OBJECTIVE: Key = Key::optional(
    "objective",
    form::SHARE,
    "The availability target that defines the error budget.",
);
pub(crate) const SHARE: Key = Key::optional(
    "share",
    form::SHARE,
    "The share of seeds that must meet the SLO. Default: 100%.",
);
pub(crate) const IMPORTED: Key = Key::optional(
    "imported",
    Form::Table(&Table::of(&[
        NAME,
        SELECTORS,
        REGION_SELECTORS,
        UNSUPPORTED_SELECTORS,
        SUCCESS_SELECTORS,
        ANNOTATED_SELECTORS,
    ])),
    "The origin of an SLO that was imported from an OpenSLO file.",
);
const TABLE: Table = Table::of(&[
    METRIC, AT_LEAST, AT_MOST, QUANTILE, DEADLINE, SLICE, GOOD_SLICE, PERIOD, OBJECTIVE, SHARE,
    IMPORTED,
])
.including(&[selection::TABLE, place::TABLE]);

pub(crate) const SECTION: Key = Key::optional(
    "slo",
    Form::List(&Form::Catalogued(&TABLE, catalogued::slos)),
    "A service level objective.",
);

pub(crate) const OPENSLO: Key = Key::optional(
    "openslo",
    form::WORDS,
    "An OpenSLO file beside the scenario, with further objectives.",
);

/// The keys that an SLO on this metric can have.
pub(crate) fn keys_for(info: &MetricInfo) -> Vec<Key> {
    let mut excluded = selection::TABLE.names();
    excluded.retain(|name| !keys_of(info.id()).contains(name));
    let places = place::TABLE.names().into_iter();
    excluded.extend(places.filter(|name| !place::keys_of(info.id()).contains(name)));
    excluded.extend([AT_LEAST.name, AT_MOST.name]);
    let conditions = [
        (QUANTILE, info.kind == ParameterKind::Duration && has_quantile(info.id())),
        (DEADLINE, accepts_deadline(info.id()) && !has_deadline(info.id())),
        (SLICE, info.id() == MetricId::Availability),
        (GOOD_SLICE, info.id() == MetricId::Availability),
        (PERIOD, has_period(info.id())),
        (OBJECTIVE, matches!(info.id(), MetricId::BudgetSpent | MetricId::TimeToAlert)),
        (SHARE, info.id() != Pooled::METRIC),
    ];
    for (key, applies) in conditions {
        if !applies {
            excluded.push(key.name);
        }
    }
    let mut keys = TABLE.all_keys();
    keys.retain(|key| !excluded.contains(&key.name));
    keys.extend(has_deadline(info.id()).then_some(REQUIRED_DEADLINE));
    keys.push(target_key(info));
    keys
}

/// `at_least` or `at_most`, with the form that the values of this metric have.
fn target_key(info: &MetricInfo) -> Key {
    let form = match info.kind {
        _ if info.id() == MetricId::Throughput => form::RATE,
        ParameterKind::PerMillion => form::SHARE,
        ParameterKind::Integer { .. } => Form::Whole(0, i64::MAX),
        _ => form::DURATION,
    };
    let key = if info.higher_is_better { AT_LEAST } else { AT_MOST };
    Key::required(key.name, form, key.doc)
}

pub(crate) fn read(
    root: &mut Fields,
    scope: &Scope,
    faults: &[ScheduledFault],
    alert: Option<Alerting>,
) -> Vec<Objective> {
    let written = root.get(fault::SECTION.name).and_then(|item| item.get_ref().as_array());
    let is_complete = root.get(swarm::SECTION.name).is_none()
        && written.is_none_or(|all| all.len() == faults.len());
    let schedule = Schedule { faults, is_complete };
    let mut slos = Vec::new();
    let mut places = Vec::new();
    for fields in root.list(SECTION.name) {
        let place = fields.place_of(METRIC.name);
        if let Some(slo) = objective(fields, scope, &schedule) {
            slos.push(slo);
            places.push(place);
        }
    }
    for (index, place) in places.into_iter().enumerate() {
        if !matches!(slos[index].metric, MetricId::BudgetSpent | MetricId::TimeToAlert) {
            continue;
        }
        slos[index].budget = budget(&slos[index], &slos, alert);
        if slos[index].budget.is_none() && root.get(alert::SECTION.name).is_none() {
            let title = format!("`{}` needs an availability target", slos[index].metric);
            let help = "add `objective = \"99.9%\"` to this SLO";
            root.report(ParseError::new(place, title, "no error budget").help(help));
        }
    }
    slos
}

/// The error budget that an SLO refers to. What the SLO does not state comes from the most specific source that does.
fn budget(slo: &Objective, all: &[Objective], alert: Option<Alerting>) -> Option<Alerting> {
    let has_same_requests = |other: &&Objective| {
        !other.selects_everything()
            && other.function == slo.function
            && other.selection.place == slo.selection.place
            && other.selection.region == slo.selection.region
            && other.selection.clients == slo.selection.clients
    };
    let specific = all.iter().filter(has_same_requests).find_map(Objective::implied_budget);
    let general =
        all.iter().filter(|other| other.selects_everything()).find_map(Objective::implied_budget);
    let sources = || [slo.budget, specific, alert, general].into_iter().flatten();
    let first = sources().next()?;
    Some(Alerting {
        objective_per_million: first.objective_per_million,
        period_days: slo.period_days.or_else(|| sources().find_map(|source| source.period_days)),
        ..alert.unwrap_or(first)
    })
}

/// Reads `objective`, the availability target that defines the SLO's own error budget.
fn own_budget(fields: &mut Fields, info: &MetricInfo) -> Option<Alerting> {
    if !matches!(info.id(), MetricId::BudgetSpent | MetricId::TimeToAlert) {
        fields.refuse(OBJECTIVE.name, "is only valid for `budget-spent` and `time-to-alert`");
        return None;
    }
    let target = fields.parse(OBJECTIVE, value::share)?;
    if target == 1_000_000 {
        let title = "an objective of 100% leaves no error budget";
        fields.report(ParseError::new(
            fields.place_of(OBJECTIVE.name),
            title,
            "must be below 100%",
        ));
    }
    Some(Alerting::new(target))
}

fn objective(mut fields: Fields, scope: &Scope, schedule: &Schedule) -> Option<Objective> {
    let info = fields.look_up(METRIC.name, |name, span| metric(&name, span, scope.catalogue))?;
    let function = function(&mut fields, scope);
    let selection = selection::read(&mut fields, info.id(), scope, schedule);
    let selected = place::read(&mut fields, info.id(), scope);
    let period_days = period(&mut fields, info);
    let deadline = deadline(&mut fields, info);
    let quantile_per_million = quantile(&mut fields, info);
    let slices = slices(&mut fields, info);
    let bound = bound(&mut fields, info);
    let budget = own_budget(&mut fields, info);
    let imported = fields.get(IMPORTED.name).map(|_| imported(fields.section(IMPORTED.name)));
    let share_per_million = share_of_seeds(&mut fields, info);
    fields.finish();
    Some(Objective {
        metric: info.id(),
        function: function.or(selected.endpoint),
        deadline_ns: deadline?,
        quantile_per_million,
        bound: bound?,
        slices: slices?,
        selection: Selection { place: selected.place, ..selection },
        period_days,
        budget,
        imported,
        share_per_million,
    })
}

/// Reads `share`; `None` if every seed must meet the SLO.
fn share_of_seeds(fields: &mut Fields, info: &MetricInfo) -> Option<u32> {
    if info.id() == Pooled::METRIC {
        fields.refuse(
            SHARE.name,
            "does not apply to a metric that combines the effects of all seeds",
        );
        return None;
    }
    let share = fields.parse(SHARE, value::share)?;
    if share == 0 {
        let title = "a share of 0% demands nothing";
        let help = "`share` is the share of seeds that must meet the SLO, such as \"90%\"";
        let mistake = ParseError::new(fields.place_of(SHARE.name), title, "must be above 0%");
        fields.report(mistake.help(help));
    }
    (share < 1_000_000).then_some(share)
}

/// Reads the table that the import of an OpenSLO file writes.
fn imported(mut fields: Fields) -> Imported {
    let name = fields.parse(NAME, value::title).unwrap_or_default();
    let texts = |item: &Item| value::list(item, "a list of strings", value::title);
    let mut list = |key| fields.read(key, texts).unwrap_or_default();
    let imported = Imported {
        name,
        selectors: list(SELECTORS.name),
        region_selectors: list(REGION_SELECTORS.name),
        unsupported_selectors: list(UNSUPPORTED_SELECTORS.name),
        success_selectors: list(SUCCESS_SELECTORS.name),
        annotated_selectors: list(ANNOTATED_SELECTORS.name),
    };
    fields.finish();
    imported
}

/// The metric with this name or code.
pub(crate) fn metric(
    name: &str,
    span: Span,
    catalogue: &Catalogue,
) -> Result<&'static MetricInfo, ParseError> {
    let known: Vec<_> = catalogue.metrics.iter().map(|info| info.name).collect();
    catalogue.metric(name).ok_or_else(|| unknown("metric", name, span, &known))
}

/// Reads the slices of time, which only availability has; `None` if they are wrong.
fn slices(fields: &mut Fields, info: &MetricInfo) -> Option<Option<Slices>> {
    let (slice, good) = (fields.get(SLICE.name), fields.get(GOOD_SLICE.name));
    let Some(slice) = slice else {
        fields.refuse(GOOD_SLICE.name, "needs a `slice`");
        return Some(None);
    };
    if info.id() != MetricId::Availability {
        fields.refuse(SLICE.name, "is only valid for `availability`");
    }
    let length_ns =
        fields.keep(SLICE.name, value::duration(slice).and_then(|ns| not_zero(slice, ns)))?;
    let good_per_million = match good {
        Some(item) => Some(fields.keep(GOOD_SLICE.name, value::share(item))?),
        None => None,
    };
    Some(Some(Slices { length_ns, good_per_million }))
}

fn not_zero(item: &Item, ns: u64) -> Result<u64, ParseError> {
    match ns {
        0 => Err(ParseError::new(item.span(), "a slice needs a length", "such as `1m`")),
        ns => Ok(ns),
    }
}

/// Reads the deadline, which only some metrics have; `None` if it is missing or wrong.
fn deadline(fields: &mut Fields, info: &MetricInfo) -> Option<Option<u64>> {
    if has_deadline(info.id()) {
        return fields.parse(REQUIRED_DEADLINE, value::duration).map(Some);
    }
    if accepts_deadline(info.id()) {
        return Some(fields.parse(DEADLINE, value::duration));
    }
    fields.refuse(
        DEADLINE.name,
        "is only valid for `reconciliation`, `recovery` and `slow-requests`",
    );
    Some(None)
}

fn bound(fields: &mut Fields, info: &MetricInfo) -> Option<Bound> {
    let (key, item) = fields.one_of(&[AT_LEAST.name, AT_MOST.name])?;
    let (wanted, better) = match info.higher_is_better {
        true => (AT_LEAST.name, "higher"),
        false => (AT_MOST.name, "lower"),
    };
    if key != wanted {
        let title = format!("`{key}` does not fit `{}`: {better} is better", info.name);
        let label = format!("use `{wanted}`");
        fields.report(ParseError::new(item.span(), title, label));
        return None;
    }
    fields.keep(key, amount(item, info))
}

fn amount(item: &Item, info: &MetricInfo) -> Result<Bound, ParseError> {
    if info.id() == MetricId::Throughput {
        let per_kilosecond = value::rate(item)?;
        if per_kilosecond % 1_000 > 0 {
            let title = "a throughput target is a whole number of requests per second";
            let label = format!("use \"{}/s\"", per_kilosecond.div_ceil(1_000));
            return Err(ParseError::new(item.span(), title, label));
        }
        return Ok(Bound::AtLeastRate(per_kilosecond / 1_000));
    }
    Ok(match (info.kind, info.higher_is_better) {
        (ParameterKind::PerMillion, true) => Bound::AtLeast(value::share(item)?),
        (ParameterKind::PerMillion, false) => Bound::AtMostShare(value::share(item)?),
        (ParameterKind::Integer { min, max }, _) => {
            Bound::AtMostCount(value::whole(item, min.max(0), max)? as u64)
        }
        _ => Bound::AtMost(value::duration(item)?),
    })
}

fn function(fields: &mut Fields, scope: &Scope) -> Option<SmolStr> {
    let function = fields.parse(selection::FUNCTION, value::name)?;
    if let Some(workload) = scope.workload {
        let what = scope.function_noun(workload);
        fields.accept(position(
            &what,
            &function,
            fields.place_of(selection::FUNCTION.name),
            workload.functions,
        ))?;
    }
    Some(function)
}

/// Whether an SLO on this metric can state the period of its error budget.
fn has_period(metric: MetricId) -> bool {
    matches!(metric, MetricId::Availability | MetricId::BudgetSpent)
}

fn period(fields: &mut Fields, info: &MetricInfo) -> Option<u32> {
    if !has_period(info.id()) {
        fields.refuse(PERIOD.name, "is only valid for `availability` and `budget-spent`");
        return None;
    }
    let timed = [SLICE.name, selection::DURING.name, selection::AFTER.name, selection::WINDOW.name]
        .into_iter()
        .find(|key| fields.get(key).is_some());
    if let Some(key) = timed.filter(|_| info.id() != MetricId::BudgetSpent) {
        fields.refuse(PERIOD.name, &format!("cannot be combined with `{key}`"));
        return None;
    }
    days_in(&fields.choice(PERIOD)?)
}

/// Metrics that are a duration with one value per run.
const SUMS: &[MetricId] = &[
    MetricId::DualBelief,
    MetricId::Leaderless,
    MetricId::SettlingTime,
    MetricId::DrainTime,
    MetricId::TimeToAlert,
];

/// Whether a metric that is a duration has a quantile, because a run measures it many times.
pub(crate) fn has_quantile(metric: MetricId) -> bool {
    !SUMS.contains(&metric)
}

fn quantile(fields: &mut Fields, info: &MetricInfo) -> u32 {
    if info.kind != ParameterKind::Duration || !has_quantile(info.id()) {
        fields.refuse(QUANTILE.name, "is only valid for durations that a run measures many times");
        return P99;
    }
    if fields.get(QUANTILE.name).is_none() {
        fields.default(QUANTILE.name, "p99");
    }
    fields.parse(QUANTILE, value::quantile).unwrap_or(P99)
}

#[cfg(test)]
mod tests {
    use crate::slo::Bound;
    use crate::testing::{check, read_good};

    fn slo(lines: &str, expected: &str) {
        check(&format!("[[slo]]\n{lines}"), expected);
    }

    #[test]
    fn an_objective_has_one_bound_in_the_direction_that_is_better() {
        check("«[[slo]]»\nmetric = \"availability\"", "`slo` needs one of `at_least`, `at_most`");
        slo(
            "metric = \"availability\"\nat_least = \"99%\"\nat_most = «\"1s\"»",
            "`at_least` and `at_most` cannot be combined",
        );
        slo(
            "metric = \"availability\"\nat_most = «\"1%\"»",
            "`at_most` does not fit `availability`: higher is better\nuse `at_least`",
        );
        slo(
            "metric = \"latency\"\nat_least = «\"1s\"»",
            "`at_least` does not fit `latency`: lower is better",
        );
    }

    #[test]
    fn a_bound_is_of_the_kind_of_its_metric() {
        slo(
            "metric = \"availability\"\nat_least = «\"1s\"»",
            "`slo.at_least`: \"1s\" is not a share: a share ends with `%`",
        );
        slo(
            "metric = \"latency\"\nat_most = «\"1%\"»",
            "`slo.at_most`: unknown unit \"%\": use ns, us, ms, s, m or h",
        );
        slo(
            "metric = \"siblings\"\nat_most = «\"none\"»",
            "`slo.at_most`: expected a whole number, found a string",
        );
        let bound = |text: &str| read_good(text).slos[0].bound;
        assert_eq!(
            bound("[[slo]]\nmetric = \"duplicate-effects\"\nat_most = \"0.01%\""),
            Bound::AtMostShare(100)
        );
        assert_eq!(bound("[[slo]]\nmetric = \"siblings\"\nat_most = 0"), Bound::AtMostCount(0));
    }

    #[test]
    fn a_share_of_seeds_is_above_zero_and_not_for_a_pooled_metric() {
        let latency = "metric = \"latency\"\nat_most = \"2s\"";
        let share = |text: &str| {
            read_good(&format!("[[slo]]\n{latency}\nshare = \"{text}\"")).slos[0].share_per_million
        };
        assert_eq!([share("90%"), share("100%")], [Some(900_000), None]);
        slo(&format!("{latency}\nshare = «\"0%\"»"), "a share of 0% demands nothing");
        slo(
            "metric = \"duplicate-effects\"\nat_most = \"1%\"\nshare = «\"90%\"»",
            "`share` does not apply to a metric that combines the effects of all seeds",
        );
    }

    #[test]
    fn some_keys_are_only_valid_for_certain_metrics() {
        slo(
            "metric = «\"latencies\"»\nat_most = \"1s\"",
            "unknown metric `latencies`\ndid you mean `latency`?",
        );
        slo(
            "metric = \"latency\"\nfunction = «\"reed\"»\nat_most = \"1s\"",
            "unknown function `reed` of `register`\ndid you mean `read`?",
        );
        slo(
            "metric = \"latency\"\nquantile = «\"99\"»\nat_most = \"1s\"",
            "`slo.quantile`: \"99\" is not a quantile above p0 and up to p100",
        );
        slo(
            "metric = \"duplicate-effects\"\nfunction = «\"read\"»\nat_most = \"1%\"",
            "`function` does not apply to `duplicate-effects`",
        );
        check(
            "«[[slo]]»\nmetric = \"reconciliation\"\nat_least = \"95%\"",
            "missing key `deadline` in `slo`",
        );
        slo(
            "metric = \"duplicate-effects\"\ndeadline = «\"1s\"»\nat_most = \"1%\"",
            "`deadline` is only valid for `reconciliation`, `recovery` and `slow-requests`",
        );
        slo(
            "metric = \"duplicate-effects\"\nslice = «\"1m\"»\nat_most = \"1%\"",
            "`slice` is only valid for `availability`",
        );
        slo(
            "metric = \"availability\"\ngood_slice = «\"50%\"»\nat_least = \"99%\"",
            "`good_slice` needs a `slice`",
        );
        slo(
            "metric = \"availability\"\nslice = «\"0s\"»\nat_least = \"99%\"",
            "`slo.slice`: a slice needs a length",
        );
        slo(
            "metric = \"duplicate-effects\"\nquantile = «\"p99\"»\nat_most = \"1%\"",
            "`quantile` is only valid for durations that a run measures many times",
        );
    }
}
