//! The documents of an OpenSLO file with the fields that Wrack uses, and their objectives.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_saphyr::{Location, Spanned};
use wrack_history::Catalogue;
use wrack_history::catalogue::{MetricInfo, ParameterKind};
use wrack_history::duration;

use crate::diagnostic::{Diagnostics, Span};
use crate::mistake::Mistake;
use crate::scenario::{BY_DEADLINE, Bound, Objective, Slices};
use crate::sections::slo::{P99, metric};
use crate::suggestion::unknown;

/// The kinds of OpenSLO v1. Only the first one contains objectives.
const KINDS: &[&str] = &[
    "SLO",
    "AlertCondition",
    "AlertNotificationTarget",
    "AlertPolicy",
    "DataSource",
    "SLI",
    "Service",
];

/// The annotations of an SLO that Wrack reads.
const ANNOTATIONS: &[&str] =
    &["wrack-deadline", "wrack-function", "wrack-metric", "wrack-target", "wrack-unit"];

/// A document with the fields that Wrack uses; other kinds are skipped.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Document {
    api_version: Spanned<String>,
    kind: Spanned<String>,
    metadata: Metadata,
    #[serde(default)]
    spec: Spec,
}

#[derive(Deserialize)]
struct Metadata {
    name: Spanned<String>,
    #[serde(default)]
    annotations: BTreeMap<String, Spanned<String>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Spec {
    indicator: Option<Indicator>,
    budgeting_method: Option<Spanned<String>>,
    objectives: Vec<Spanned<Target>>,
}

#[derive(Deserialize)]
struct Indicator {
    #[serde(default)]
    spec: IndicatorSpec,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct IndicatorSpec {
    ratio_metric: Option<serde_json::Value>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Target {
    op: Option<Spanned<String>>,
    value: Option<Spanned<f64>>,
    target: Option<Spanned<f64>>,
    target_percent: Option<Spanned<f64>>,
    time_slice_target: Option<Spanned<f64>>,
    time_slice_window: Option<Spanned<Window>>,
}

/// A number is in minutes.
#[derive(Deserialize)]
#[serde(untagged)]
enum Window {
    Minutes(u32),
    Text(String),
}

/// Reads the objectives of the OpenSLO file `text` at `path`.
///
/// Returns one objective for each objective of each SLO, in the order of the file. A ratio is
/// `availability` unless an annotation names another metric; for a threshold the annotation is
/// required. The budgeting methods `Timeslices` and `RatioTimeslices` judge slices of time.
/// Errors: the first YAML error, or every SLO that Wrack cannot judge, each with its position.
pub fn read(path: &str, text: &str, catalogue: &Catalogue) -> Result<Vec<Objective>, Diagnostics> {
    let failed = |mistakes| Diagnostics::new(path, text, mistakes);
    let documents = serde_saphyr::from_multiple::<Document>(text);
    let documents = documents.map_err(|error| failed(vec![not_readable(&error, text)]))?;
    let (mut objectives, mut mistakes) = (Vec::new(), Vec::new());
    for document in &documents {
        if let Some(mistake) = version(document, text).or_else(|| kind(document, text)) {
            mistakes.push(mistake);
            continue;
        }
        let misspelt = misspelt(document, text);
        if !misspelt.is_empty() {
            mistakes.extend(misspelt);
            continue;
        }
        let targets = document.spec.objectives.iter().filter(|_| document.kind.value == "SLO");
        for target in targets {
            let reading = Reading { document, text, catalogue };
            match reading.objective(target) {
                Ok(objective) => objectives.push(objective),
                Err(mistake) => mistakes.push(mistake),
            }
        }
    }
    match (mistakes.is_empty(), objectives.is_empty()) {
        (false, _) => Err(failed(mistakes)),
        (true, true) => {
            let mistake = Mistake::new(0..0, "this file contains no SLO", "no objectives");
            Err(failed(vec![mistake.help("write a document with `kind: SLO` and `objectives`")]))
        }
        (true, false) => Ok(objectives),
    }
}

struct Reading<'a> {
    document: &'a Document,
    text: &'a str,
    catalogue: &'a Catalogue,
}

impl Reading<'_> {
    fn objective(&self, target: &Spanned<Target>) -> Result<Objective, Mistake> {
        let info = self.metric(target)?;
        let function = self.annotation("wrack-function").map(|one| one.value.as_str().into());
        let share = self.share(&target.value)?;
        let (bound, quantile) = match (info.kind, info.higher_is_better) {
            (ParameterKind::PerMillion, true) => {
                let least = target.value.value.as_ref().map(|given| self.per_million(given, 1.0));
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
            _ => (Bound::AtMost(self.at_most(target, self.unit()?)?), share),
        };
        Ok(Objective {
            metric: info.name.into(),
            function,
            deadline_ns: self.deadline(info, target)?,
            quantile_per_million: quantile.unwrap_or(P99),
            bound,
            slices: self.slices(info, target)?,
        })
    }

    /// The slices of time, if the document budgets by them.
    fn slices(
        &self,
        info: &MetricInfo,
        target: &Spanned<Target>,
    ) -> Result<Option<Slices>, Mistake> {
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
        if info.name != "availability" {
            let title = format!("`{}` cannot be judged by slices of time", info.name);
            return Err(Mistake::new(place, title, "use `Occurrences`"));
        }
        let window = target.value.time_slice_window.as_ref();
        let window = window.ok_or_else(|| self.lacks(target, "timeSliceWindow"))?;
        let length = match &window.value {
            Window::Minutes(minutes) => Ok(u64::from(*minutes) * duration::MINUTE),
            Window::Text(text) => duration::parse(text),
        };
        let length = length
            .and_then(|ns| if ns > 0 { Ok(ns) } else { Err("a slice needs a length".into()) });
        let length_ns = length.map_err(|reason| self.wrong(window, reason, "such as `1m`"))?;
        let good_per_million = match &target.value.time_slice_target {
            _ if !has_target => None,
            Some(given) => Some(self.per_million(given, 1.0)?),
            None => return Err(self.lacks(target, "timeSliceTarget")),
        };
        Ok(Some(Slices { length_ns, good_per_million }))
    }

    /// The deadline, which only the reconciliation metric has.
    fn deadline(
        &self,
        info: &MetricInfo,
        target: &Spanned<Target>,
    ) -> Result<Option<u64>, Mistake> {
        if info.name != BY_DEADLINE {
            return Ok(None);
        }
        let deadline = self.annotation("wrack-deadline");
        let deadline = deadline.ok_or_else(|| self.lacks(target, "wrack-deadline"))?;
        let deadline_ns = duration::parse(&deadline.value);
        deadline_ns.map(Some).map_err(|reason| self.wrong(deadline, reason, "such as `5s`"))
    }

    fn annotation(&self, name: &str) -> Option<&Spanned<String>> {
        self.document.metadata.annotations.get(name)
    }

    fn metric(&self, target: &Spanned<Target>) -> Result<&'static MetricInfo, Mistake> {
        let indicator = self.document.spec.indicator.as_ref();
        let is_ratio = indicator.is_some_and(|one| one.spec.ratio_metric.is_some());
        let (name, span) = match self.annotation("wrack-metric") {
            Some(said) => (said.value.as_str(), span(self.text, &said.referenced)),
            None if is_ratio && !is_upper_limit(&target.value) => ("availability", 0..0),
            None => {
                let name = &self.document.metadata.name;
                let title = format!("`{}` does not name its metric", name.value);
                return Err(self.wrong(name, title, "this SLO").help(
                    "add `annotations: { wrack-metric: latency, wrack-unit: ms }` to its `metadata`",
                ));
            }
        };
        metric(name, span, self.catalogue)
    }

    /// The target in millionths, if there is one.
    fn share(&self, target: &Target) -> Result<Option<u32>, Mistake> {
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
    fn per_million(&self, given: &Spanned<f64>, whole: f64) -> Result<u32, Mistake> {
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
    fn at_most(&self, target: &Spanned<Target>, scale: f64) -> Result<u64, Mistake> {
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

    /// The unit of the values, in nanoseconds.
    fn unit(&self) -> Result<f64, Mistake> {
        let Some(unit) = self.annotation("wrack-unit") else { return Ok(duration::SECOND as f64) };
        let ns = duration::parse(&format!("1{}", unit.value));
        ns.map(|ns| ns as f64).map_err(|reason| self.wrong(unit, reason, "such as `ms`"))
    }

    fn lacks(&self, target: &Spanned<Target>, key: &str) -> Mistake {
        let title = format!("missing key `{key}` in an objective");
        self.wrong(target, title, format!("`{key}` is required"))
    }

    fn wrong<T>(
        &self,
        value: &Spanned<T>,
        title: impl Into<String>,
        label: impl Into<String>,
    ) -> Mistake {
        Mistake::new(span(self.text, &value.referenced), title, label)
    }
}

fn is_upper_limit(target: &Target) -> bool {
    target.op.as_ref().is_some_and(|op| matches!(op.value.as_str(), "lt" | "lte"))
}

fn version(document: &Document, text: &str) -> Option<Mistake> {
    let version = &document.api_version;
    (version.value != "openslo/v1").then(|| {
        let title = format!("unsupported version `{}`", version.value);
        Mistake::new(span(text, &version.referenced), title, "expected `openslo/v1`")
    })
}

fn kind(document: &Document, text: &str) -> Option<Mistake> {
    let kind = &document.kind;
    let is_known = KINDS.contains(&kind.value.as_str());
    (!is_known).then(|| unknown("kind", &kind.value, span(text, &kind.referenced), KINDS))
}

/// The annotations that are meant for Wrack, and that it does not know.
fn misspelt(document: &Document, text: &str) -> Vec<Mistake> {
    let annotations = document.metadata.annotations.iter();
    let own = annotations.filter(|(name, _)| name.to_lowercase().starts_with("wrack"));
    let mistake = |(name, value): (&String, &Spanned<String>)| {
        let value = span(text, &value.referenced);
        let key = text[..value.start].rfind(name.as_str());
        unknown("annotation", name, key.map_or(value, |at| at..at + name.len()), ANNOTATIONS)
    };
    own.filter(|(name, _)| !ANNOTATIONS.contains(&name.as_str())).map(mistake).collect()
}

/// Converts an error of the YAML parser.
fn not_readable(error: &serde_saphyr::Error, text: &str) -> Mistake {
    let place = error.location().map_or(0..0, |location| span(text, &location));
    let message = error.without_snippet().to_string();
    let message = message.lines().next().unwrap_or_default().trim_start_matches("error: ");
    let message = message.split(" at line ").next().unwrap_or_default();
    Mistake::new(place, format!("not an OpenSLO file: {message}"), "here")
}

/// The range of bytes from this position to the end of the word.
fn span(text: &str, location: &Location) -> Span {
    let (line, column) = (location.line() as usize, location.column() as usize);
    let before: usize = text.split_inclusive('\n').take(line.saturating_sub(1)).map(str::len).sum();
    let line = text[before..].lines().next().unwrap_or_default();
    let start = line.char_indices().nth(column.saturating_sub(1)).map_or(line.len(), |(at, _)| at);
    let word = line[start..].find(char::is_whitespace).unwrap_or(line.len() - start);
    before + start..before + start + word.max(1).min(line.len() - start)
}

#[cfg(test)]
mod tests {
    use super::read;
    use crate::openslo::import;
    use crate::scenario::{Bound, Objective};
    use crate::testing::{catalogue, whole};

    const RATIO: &str = "\
apiVersion: openslo/v1
kind: SLO
metadata:
  name: checkout-availability
spec:
  service: checkout
  indicator:
    spec:
      ratioMetric:
        counter: true
        good: { metricSource: { type: Prometheus, spec: { query: good } } }
        total: { metricSource: { type: Prometheus, spec: { query: all } } }
  timeWindow: [{ duration: 4w, isRolling: true }]
  budgetingMethod: Occurrences
  objectives:
    - displayName: Good
      target: 0.999
";

    const THRESHOLD: &str = "\
apiVersion: openslo/v1
kind: SLO
metadata:
  name: checkout-latency
  annotations: { wrack-metric: latency, wrack-function: read, wrack-unit: ms }
spec:
  service: checkout
  indicatorRef: latency
  objectives:
    - op: lte
      value: 250
      target: 0.95
";

    #[track_caller]
    fn check(text: &str, place: (usize, usize), words: &str) {
        let diagnostics = read("slos.yaml", text, &catalogue()).unwrap_err();
        let [one] = diagnostics.list() else { panic!("not one mistake:\n{diagnostics}") };
        assert!(diagnostics.to_string().contains(words), "{diagnostics}");
        assert_eq!((one.line, one.column), place, "{diagnostics}");
    }

    #[test]
    fn a_ratio_is_availability_and_annotations_name_the_metric_of_a_threshold() {
        let text = format!(
            "{RATIO}---\n{THRESHOLD}---\napiVersion: openslo/v1\nkind: Service\nmetadata: {{ name: checkout }}\nspec: {{}}\n"
        );
        let availability = Objective {
            metric: "availability".into(),
            function: None,
            deadline_ns: None,
            quantile_per_million: 990_000,
            bound: Bound::AtLeast(999_000),
            slices: None,
        };
        let latency = Objective {
            metric: "latency".into(),
            function: Some("read".into()),
            deadline_ns: None,
            quantile_per_million: 950_000,
            bound: Bound::AtMost(250_000_000),
            slices: None,
        };
        assert_eq!(read("slos.yaml", &text, &catalogue()).unwrap(), [availability, latency]);
    }

    /// As in the examples of the specification, which also give ratios an operator.
    #[test]
    fn time_slices_are_read_with_their_window_and_target() {
        let slices = |method: &str, more: &str| {
            let text = RATIO.replace("Occurrences", method);
            let text = text.replace("target: 0.999", &format!("target: 0.999\n      op: gt{more}"));
            read("slos.yaml", &text, &catalogue()).map(|read| read[0].slices)
        };
        let minute = |good_per_million| {
            Some(crate::scenario::Slices { length_ns: 60_000_000_000, good_per_million })
        };
        let both = "\n      timeSliceTarget: 0.5\n      timeSliceWindow: 1m";
        assert_eq!(slices("Timeslices", both), Ok(minute(Some(500_000))));
        assert_eq!(slices("RatioTimeslices", "\n      timeSliceWindow: 1"), Ok(minute(None)));
        assert_eq!(slices("Occurrences", ""), Ok(None));
        for (method, more, words) in [
            ("Timeslices", "\n      timeSliceWindow: 1m", "missing key `timeSliceTarget`"),
            ("RatioTimeslices", "", "missing key `timeSliceWindow`"),
            ("Timeslice", both, "did you mean `Timeslices`"),
        ] {
            let diagnostics = slices(method, more).unwrap_err().to_string();
            assert!(diagnostics.contains(words), "{diagnostics}");
        }
    }

    #[test]
    fn an_unsupported_objective_is_reported_with_its_position() {
        check(&RATIO.replace("openslo/v1", "openslo/v2"), (1, 13), "expected `openslo/v1`");
        check(&RATIO.replace("0.999", "99.9"), (17, 15), "not a valid target");
        check(
            &THRESHOLD.replace("wrack-metric: latency, ", ""),
            (4, 9),
            "does not name its metric",
        );
        check(
            &THRESHOLD.replace("wrack-metric: latency", "wrack-metric: latencie"),
            (5, 32),
            "did you mean `latency`",
        );
        check(&THRESHOLD.replace("op: lte", "op: gte"), (10, 11), "lower is better");
        check(&THRESHOLD.replace("wrack-unit: ms", "wrack-unit: parsec"), (5, 75), "unknown unit");
        check(&RATIO.replace("kind: SLO", "kind: Service"), (1, 1), "contains no SLO");
        check(&RATIO.replace("kind: SLO", "kind: slo"), (2, 7), "did you mean `SLO`");
        check("apiVersion: [", (1, 13), "not an OpenSLO file");
    }

    #[test]
    fn an_unknown_annotation_for_wrack_is_refused() {
        let with = |from, to| THRESHOLD.replace(from, to);
        check(&with("wrack-unit", "Wrack.Unit"), (5, 63), "did you mean `wrack-unit`");
        check(&with("wrack-function", "wrack-func"), (5, 41), "did you mean `wrack-function`");
        check(&with("wrack-metric", "wrack/metric"), (5, 18), "did you mean `wrack-metric`");
        check(&with("wrack-unit: ms", "wrack-target: 99%"), (5, 77), "can only be `100%`");
        assert!(read("slos.yaml", &with("wrack-function", "team"), &catalogue()).is_ok());
    }

    #[test]
    fn a_scenario_with_imported_objectives_needs_no_other_file() {
        let objectives = read("slos.yaml", RATIO, &catalogue()).unwrap();
        let text = whole("openslo = \"slos.yaml\"");
        let open = |path: &str| {
            assert_eq!(path, "slos.yaml");
            Ok::<_, String>(objectives.clone())
        };
        let imported = import(&text, open).unwrap();
        let scenario = crate::read("a.toml", &imported, &catalogue()).unwrap();
        assert_eq!(scenario.slos, objectives);
        assert_eq!(import(&imported, |_| Err("opened twice")).unwrap(), imported);
        assert_eq!(import(&text, |_| Err("not there")), Err("not there"));
        let alone = crate::read("a.toml", &text, &catalogue()).unwrap_err();
        assert!(alone.to_string().contains("were not imported"), "{alone}");
    }
}
