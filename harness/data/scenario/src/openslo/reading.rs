//! Turns one objective of an SLO into one of a scenario.

use serde_json::Value;
use serde_saphyr::Spanned;
use wrack_history::catalogue::{MetricInfo, ParameterKind};
use wrack_history::{Catalogue, MetricId, duration};

use super::documents::{Document, Spec, Target, V1ALPHA, Window, span};
use super::indicator::{Indicator, Unclear};
use super::outcomes::Outcomes;
use super::selector::{Selector, Subject, texts};
use crate::decimal;
use crate::diagnostic::Span;
use crate::parse_error::ParseError;
use crate::sections::slo::{P99, metric};
use crate::slo::place::Place;
use crate::slo::selection::{Selection, TimeSpan, keys_of};
use crate::slo::{
    Alerting, Bound, Imported, Objective, PERIODS, Slices, accepts_deadline, days_in, has_deadline,
};
use crate::suggestion::unknown;

/// The indicator of an objective, its name, and its place in the file.
struct Found {
    indicator: Indicator,
    name: String,
    place: Span,
}

pub(super) struct Reading<'a> {
    pub document: &'a Document,
    /// All documents of the file.
    pub documents: &'a [Document],
    pub text: &'a str,
    pub catalogue: &'a Catalogue,
}

impl Reading<'_> {
    pub fn objective(&self, target: &Spanned<Target>) -> Result<Objective, ParseError> {
        let found = self.indicator(&target.value)?;
        let found = found.as_ref();
        let info = self.metric(&target.value, found)?;
        let function = self.annotation("wrack-function").map(|one| one.value.as_str().into());
        let share = self.share(&target.value)?;
        let (bound, quantile) = match (info.kind, info.higher_is_better) {
            _ if info.id() == MetricId::Throughput => {
                (Bound::AtLeastRate(self.rate(target)?), None)
            }
            (ParameterKind::PerMillion, true) => {
                let has_share = share.is_some() && found.is_some_and(|one| one.indicator.is_ratio);
                let least = target
                    .value
                    .value
                    .as_ref()
                    .filter(|_| !has_share)
                    .map(|given| self.per_million(given, 1.0));
                let share = least.transpose()?.or(share);
                let share = share.ok_or_else(|| self.lacks(target, "target"))?;
                (Bound::AtLeast(share), None)
            }
            (ParameterKind::PerMillion, false) => {
                (Bound::AtMostShare(self.at_most(target, 1e6)? as u32), None)
            }
            (ParameterKind::Integer { .. }, _) => {
                (Bound::AtMostCount(self.at_most(target, 1.0)?), None)
            }
            _ => {
                let quantile = found.and_then(|one| one.indicator.query.quantile());
                let quantile = quantile.map(|quantile| (quantile * 1e6).round() as u32).or(share);
                if quantile.is_none() && self.annotation("wrack-metric").is_none() {
                    return Err(self.lacks(target, "target"));
                }
                (Bound::AtMost(self.limit_ns(target, found)?), quantile)
            }
        };
        let mut objective = Objective {
            metric: info.id(),
            function,
            deadline_ns: self.deadline(info, target)?,
            quantile_per_million: quantile.unwrap_or(P99),
            bound,
            slices: self.slices(info, target)?,
            selection: self.selection()?,
            period_days: None,
            budget: self.parsed("wrack-objective", "99.9%", decimal::share)?.map(Alerting::new),
            share_per_million: self.parsed("wrack-share", "90%", decimal::share)?,
            imported: None,
        };
        objective.imported = self.imported(&objective, found);
        if objective.implied_budget().is_some() || info.id() == MetricId::BudgetSpent {
            objective.period_days = self.period_days();
        }
        Ok(objective)
    }

    /// The SLO's name, and the selectors of its queries that narrow its requests.
    fn imported(&self, objective: &Objective, found: Option<&Found>) -> Option<Imported> {
        if found.is_some_and(|found| found.indicator.is_exported()) {
            return None;
        }
        let ignored = self.annotation("wrack-ignore-labels").map_or("", |labels| &labels.value);
        let is_of_requests = keys_of(objective.metric).contains(&"function");
        let has_function =
            objective.function.is_some() || objective.metric == MetricId::WriteSuccess;
        let has_clients =
            objective.selection.region.is_some() || !objective.selection.clients.is_empty();
        let is_ignored =
            |selector: &Selector| ignored.split(',').any(|label| label.trim() == selector.label);
        let is_annotated = |selector: &&Selector| match selector.subject {
            _ if is_ignored(selector) => false,
            Subject::Operation => objective.function.is_some(),
            Subject::Region => objective.selection.region.is_some(),
            _ => false,
        };
        let is_unapplied = |selector: &&Selector| match selector.subject {
            _ if is_ignored(selector) => false,
            Subject::Region => !has_clients,
            Subject::Instance => true,
            Subject::Outcome(_) => objective.metric == MetricId::Latency,
            Subject::Operation => is_of_requests && !has_function,
            _ => is_of_requests && !has_function && !has_clients,
        };
        let narrowing = found.map_or(&[][..], |found| &found.indicator.narrowing[..]);
        let unapplied = Vec::from_iter(narrowing.iter().filter(is_unapplied));
        let about = |subjects: &[Subject]| {
            texts(unapplied.iter().copied().filter(|selector| subjects.contains(&selector.subject)))
        };
        Some(Imported {
            name: self.document.metadata.name.value.clone(),
            selectors: about(&[Subject::Operation, Subject::Other]),
            region_selectors: about(&[Subject::Region]),
            unsupported_selectors: about(&[Subject::Instance, Subject::Outcome(Outcomes::Other)]),
            success_selectors: about(&[Subject::Outcome(Outcomes::Successes)]),
            annotated_selectors: texts(narrowing.iter().filter(is_annotated)),
        })
    }

    /// The scenario's reader checks that the regions, clients and faults exist.
    fn selection(&self) -> Result<Selection, ParseError> {
        let during = self.parsed("wrack-during", "10s..20s", TimeSpan::during)?;
        let after = self.parsed("wrack-after", "partition + 5s", TimeSpan::after)?;
        if let Some(second) = self.annotation("wrack-after").filter(|_| during.is_some()) {
            let title = "`wrack-after` cannot be combined with `wrack-during`";
            return Err(self.wrong(second, title, "remove it"));
        }
        let clients =
            self.annotation("wrack-clients").into_iter().flat_map(|all| all.value.split(','));
        let part =
            self.annotation("wrack-service").map(|name| Place::Part(name.value.as_str().into()));
        let call = self.parsed("wrack-call", "api -> db", Place::call)?;
        if let Some(second) = self.annotation("wrack-call").filter(|_| part.is_some()) {
            let title = "`wrack-call` cannot be combined with `wrack-service`";
            return Err(self.wrong(second, title, "remove it"));
        }
        Ok(Selection {
            place: part.or(call),
            region: self.annotation("wrack-region").map(|name| name.value.as_str().into()),
            clients: clients.map(|name| name.trim().into()).collect(),
            span: during.or(after),
            window_ns: self.parsed("wrack-window", "5s", duration::parse)?,
        })
    }

    fn parsed<T>(
        &self,
        name: &str,
        example: &str,
        parse: fn(&str) -> Result<T, String>,
    ) -> Result<Option<T>, ParseError> {
        let Some(given) = self.annotation(name) else { return Ok(None) };
        parse(&given.value)
            .map(Some)
            .map_err(|why| self.wrong(given, why, format!("such as `{example}`")))
    }

    /// The time window, if an error budget can have that period. Any other window is reported as unused.
    fn period_days(&self) -> Option<u32> {
        let window = &self.document.spec.time_window[0];
        let text = match window["duration"].as_str() {
            Some(text) => text.to_owned(),
            None => format!("{}{}", window["count"], window["unit"].as_str()?),
        };
        let unit = text.trim_start_matches(|letter: char| letter.is_ascii_digit());
        let count: u32 = text.strip_suffix(unit)?.parse().ok()?;
        let hours = count.checked_mul(match unit {
            "h" | "Hour" => 1,
            "d" | "Day" => 24,
            "w" | "Week" => 7 * 24,
            "M" | "Month" => 30 * 24,
            "Q" | "Quarter" => 90 * 24,
            _ => return None,
        })?;
        PERIODS.iter().filter_map(|period| days_in(period)).find(|days| days * 24 == hours)
    }

    /// The minimum number of requests per second.
    fn rate(&self, target: &Spanned<Target>) -> Result<u64, ParseError> {
        if let Some(op) = target.value.op.as_ref().filter(|_| is_upper_limit(&target.value)) {
            let title = format!("`op: {}` does not fit this metric: higher is better", op.value);
            return Err(self.wrong(op, title, "use `gte`"));
        }
        let rate = target.value.value.as_ref().ok_or_else(|| self.lacks(target, "value"))?;
        if !(1.0..1e12).contains(&rate.value) || rate.value.fract() > 0.0 {
            let title = "a throughput target is a whole number of requests per second";
            return Err(self.wrong(rate, title, "such as `100`"));
        }
        Ok(rate.value as u64)
    }

    /// The slices of time, if the document budgets by them.
    fn slices(
        &self,
        info: &MetricInfo,
        target: &Spanned<Target>,
    ) -> Result<Option<Slices>, ParseError> {
        let Some(method) = &self.document.spec.budgeting_method else { return Ok(None) };
        let place = span(self.text, &method.referenced);
        let has_target = match method.value.as_str() {
            "Occurrences" => return Ok(None),
            "Timeslices" => true,
            "RatioTimeslices" => false,
            other => {
                let known = ["Occurrences", "Timeslices", "RatioTimeslices"];
                return Err(unknown("budgeting method", other, place, &known));
            }
        };
        if info.id() != MetricId::Availability {
            let title = format!("`{}` cannot be judged by slices of time", info.name);
            return Err(ParseError::new(place, title, "use `Occurrences`"));
        }
        let length_ns = self.slice_ns(target)?;
        let good_per_million = match &target.value.time_slice_target {
            _ if !has_target => None,
            Some(given) => Some(self.per_million(given, 1.0)?),
            None => return Err(self.lacks(target, "timeSliceTarget")),
        };
        Ok(Some(Slices { length_ns, good_per_million }))
    }

    fn slice_ns(&self, target: &Spanned<Target>) -> Result<u64, ParseError> {
        let window = target.value.time_slice_window.as_ref();
        // That version has no key for it.
        if window.is_none() && self.is_alpha() {
            return Ok(duration::MINUTE);
        }
        let window = window.ok_or_else(|| self.lacks(target, "timeSliceWindow"))?;
        let length = match &window.value {
            Window::Minutes(minutes) => Ok(u64::from(*minutes) * duration::MINUTE),
            Window::Text(text) => duration::parse(text),
        };
        let length = length
            .and_then(|ns| if ns > 0 { Ok(ns) } else { Err("a slice needs a length".into()) });
        length.map_err(|reason| self.wrong(window, reason, "such as `1m`"))
    }

    fn is_alpha(&self) -> bool {
        self.document.api_version.value == V1ALPHA
    }

    /// The deadline, which only some metrics have.
    fn deadline(
        &self,
        info: &MetricInfo,
        target: &Spanned<Target>,
    ) -> Result<Option<u64>, ParseError> {
        let deadline = self.annotation("wrack-deadline").filter(|_| accepts_deadline(info.id()));
        if deadline.is_none() && !has_deadline(info.id()) {
            return Ok(None);
        }
        let deadline = deadline.ok_or_else(|| self.lacks(target, "wrack-deadline"))?;
        let deadline_ns = duration::parse(&deadline.value);
        deadline_ns.map(Some).map_err(|reason| self.wrong(deadline, reason, "such as `5s`"))
    }

    fn annotation(&self, name: &str) -> Option<&Spanned<String>> {
        self.document.metadata.annotations.get(name)
    }

    /// The indicator of the objective, or else that of its SLO.
    fn indicator(&self, target: &Target) -> Result<Option<Found>, ParseError> {
        let spec = &self.document.spec;
        let (inline, reference) = match (&target.indicator, &target.indicator_ref) {
            (None, None) => (spec.indicator.as_deref(), &spec.indicator_ref),
            (inline, reference) => (inline.as_ref(), reference),
        };
        let found = |source: &Option<Spanned<Value>>, read: fn(&Value) -> Indicator, name: &str| {
            let source = source.as_ref()?;
            let place = span(self.text, &source.referenced);
            Some(Found { indicator: read(&source.value), name: name.into(), place })
        };
        let of_sli = |spec: &Spec, name: &str| {
            found(&spec.ratio_metric, Indicator::ratio, name)
                .or_else(|| found(&spec.threshold_metric, Indicator::threshold, name))
        };
        Ok(match (inline, reference) {
            _ if target.ratio_metrics.is_some() => {
                found(&target.ratio_metrics, Indicator::ratio, "")
            }
            (Some(inline), _) => {
                of_sli(&inline.spec, inline.metadata["name"].as_str().unwrap_or(""))
                    .or_else(|| found(&inline.threshold_metric, Indicator::threshold, ""))
            }
            (None, Some(name)) => self.sli(name)?.and_then(|spec| of_sli(spec, &name.value)),
            (None, None) => None,
        })
    }

    /// The SLI with this name. It may be in another file if an annotation names the metric.
    fn sli(&self, name: &Spanned<String>) -> Result<Option<&Spec>, ParseError> {
        let all = self.documents.iter().filter(|one| one.kind.value == "SLI");
        let found = all.clone().find(|one| one.metadata.name.value == name.value);
        if found.is_some() || self.annotation("wrack-metric").is_some() {
            return Ok(found.map(|sli| &sli.spec));
        }
        let known = Vec::from_iter(all.map(|one| one.metadata.name.value.as_str()));
        Err(unknown("SLI", &name.value, span(self.text, &name.referenced), &known).help(
            "add the SLI to this file, or name the metric with the annotation `wrack-metric`",
        ))
    }

    fn metric(
        &self,
        target: &Target,
        found: Option<&Found>,
    ) -> Result<&'static MetricInfo, ParseError> {
        if let Some(said) = self.annotation("wrack-metric") {
            return metric(&said.value, span(self.text, &said.referenced), self.catalogue);
        }
        let (name, title) = (&self.document.metadata.name, &self.document.metadata.display_name);
        let place =
            found.map_or_else(|| span(self.text, &name.referenced), |one| one.place.clone());
        let measured =
            found.map(|one| one.indicator.metric(&format!("{} {title} {}", name.value, one.name)));
        let Unclear { why, metric: likely } = match measured {
            Some(Ok("availability")) if is_upper_limit(target) && !self.is_alpha() => {
                Unclear { why: "a ratio with an upper limit", metric: "availability" }
            }
            Some(Ok(measured)) => return metric(measured, place, self.catalogue),
            Some(Err(unclear)) => unclear,
            None => Unclear { why: "this SLO has no indicator", metric: "latency" },
        };
        let help = format!(
            "add `annotations: {{ wrack-metric: {likely} }}`, or another metric, to the `metadata` of the SLO; \
             without a bucket, a duration also needs the annotation `wrack-unit`, and a `value` in its objective"
        );
        Err(ParseError::new(place, format!("`{}` does not name its metric", name.value), why)
            .help(help))
    }

    /// The limit of a duration: that of the bucket, or the `value` of the objective.
    fn limit_ns(&self, target: &Spanned<Target>, found: Option<&Found>) -> Result<u64, ParseError> {
        let is_named = self.annotation("wrack-metric").is_some();
        // In v1alpha every objective has a `value`, also where it means nothing.
        let is_stated = is_named && target.value.value.is_some() && !self.is_alpha();
        let bucket = found.and_then(|one| one.indicator.bucket()).filter(|_| !is_stated);
        let unit_ns = match (self.unit_ns()?, found) {
            (Some(ns), _) => ns,
            (None, None) => duration::SECOND,
            (None, Some(Found { indicator, place, .. })) => {
                let default_ns = (is_named && bucket.is_none()).then_some(duration::SECOND);
                let is_kept = indicator.is_ratio || !indicator.query.is_scaled();
                indicator.query.unit_ns().or(default_ns).filter(|_| is_kept).ok_or_else(|| {
                    ParseError::new(
                        place.clone(),
                        "the unit of this indicator is not clear",
                        "its query",
                    )
                    .help("add an annotation such as `wrack-unit: ms` to the `metadata` of the SLO")
                })?
            }
        };
        match bucket {
            Some(limit) => Ok((limit * unit_ns as f64).round() as u64),
            None => self.at_most(target, unit_ns as f64),
        }
    }

    /// The target in millionths, if there is one.
    fn share(&self, target: &Target) -> Result<Option<u32>, ParseError> {
        // OpenSLO allows only targets below 100 %.
        match self.annotation("wrack-target") {
            Some(all) if all.value == "100%" => return Ok(Some(1_000_000)),
            Some(other) => {
                let title = "`wrack-target` can only be `100%`";
                return Err(self.wrong(other, title, "write other shares as `target`"));
            }
            None => (),
        }
        let (given, whole) = match (&target.target, &target.target_percent) {
            (Some(given), _) => (given, 1.0),
            (None, Some(given)) => (given, 100.0),
            (None, None) => return Ok(None),
        };
        self.per_million(given, whole).map(Some)
    }

    /// A share of `whole`, in millionths.
    fn per_million(&self, given: &Spanned<f64>, whole: f64) -> Result<u32, ParseError> {
        let share = given.value / whole;
        let per_million = (share * 1e6).round();
        if !(0.0..=1.0).contains(&share) || (share * 1e6 - per_million).abs() > 1e-3 {
            let title = format!("{} is not a valid target", given.value);
            let label = format!("from 0 to {whole}, in steps of a millionth");
            return Err(self.wrong(given, title, label));
        }
        Ok(per_million as u32)
    }

    /// The upper limit, multiplied by `scale`.
    fn at_most(&self, target: &Spanned<Target>, scale: f64) -> Result<u64, ParseError> {
        let op = target.value.op.as_ref();
        if let Some(op) = op.filter(|op| !matches!(op.value.as_str(), "lte" | "lt")) {
            let title = format!("`op: {}` does not fit this metric: lower is better", op.value);
            return Err(self.wrong(op, title, "use `lte`"));
        }
        let value = target.value.value.as_ref().ok_or_else(|| self.lacks(target, "value"))?;
        let scaled = (value.value * scale).round();
        if !(0.0..9e18).contains(&scaled) {
            let title = format!("{} is out of bounds", value.value);
            return Err(self.wrong(value, title, "must be at least 0"));
        }
        Ok(scaled as u64)
    }

    /// The unit that an annotation gives the values.
    fn unit_ns(&self) -> Result<Option<u64>, ParseError> {
        let Some(unit) = self.annotation("wrack-unit") else { return Ok(None) };
        let ns = duration::parse(&format!("1{}", unit.value));
        ns.map(Some).map_err(|reason| self.wrong(unit, reason, "such as `ms`"))
    }

    fn lacks(&self, target: &Spanned<Target>, key: &str) -> ParseError {
        let title = format!("missing key `{key}` in an objective");
        self.wrong(target, title, format!("`{key}` is required"))
    }

    fn wrong<T>(
        &self,
        value: &Spanned<T>,
        title: impl Into<String>,
        label: impl Into<String>,
    ) -> ParseError {
        ParseError::new(span(self.text, &value.referenced), title, label)
    }
}

fn is_upper_limit(target: &Target) -> bool {
    target.op.as_ref().is_some_and(|op| matches!(op.value.as_str(), "lt" | "lte"))
}
