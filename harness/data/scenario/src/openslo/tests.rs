//! OpenSLO files, and the objectives or mistakes that they give.

use wrack_history::MetricId;

use super::read;
use crate::openslo::import;
use crate::slo::{Bound, Imported, Objective};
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
    let named = |name: &str| Some(Imported { name: name.into(), ..Imported::default() });
    let availability = Objective {
        period_days: Some(28),
        imported: named("checkout-availability"),
        ..Objective::new(MetricId::Availability, Bound::AtLeast(999_000))
    };
    let latency = Objective {
        function: Some("read".into()),
        quantile_per_million: 950_000,
        imported: named("checkout-latency"),
        ..Objective::new(MetricId::Latency, Bound::AtMost(250_000_000))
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
    let minute =
        |good_per_million| Some(crate::slo::Slices { length_ns: 60_000_000_000, good_per_million });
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
    check(&THRESHOLD.replace("wrack-metric: latency, ", ""), (8, 17), "add the SLI to this file");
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

/// What an SLO with this indicator and a target of 90% is read as, inline, by reference and in v1alpha; or its mistake.
#[track_caller]
fn reads(queries: &[(&str, &str)], expected: &str) {
    let body = |source: fn(&str) -> String| match queries {
        [("threshold", query)] => format!("thresholdMetric: {}", source(query)),
        _ => {
            let parts = queries.iter().map(|(key, query)| match *key {
                "rawType" => format!("{key}: {query}"),
                _ => format!("{key}: {}", source(query)),
            });
            format!("ratioMetric: {{ {} }}", Vec::from_iter(parts).join(", "))
        }
    };
    let v1 = body(|query| format!("{{ metricSource: {{ spec: {{ query: '{query}' }} }} }}"));
    let alpha = body(|query| format!("{{ source: prometheus, query: '{query}' }}"));
    let document = |version: &str, kind: &str, spec: &str| {
        format!(
            "---\napiVersion: openslo/{version}\nkind: {kind}\nmetadata: {{ name: shop }}\nspec: {{ {spec} }}\n"
        )
    };
    let targets = "objectives: [{ target: 0.9, value: 2 }]";
    let alpha = match alpha.strip_prefix("ratioMetric") {
        Some(ratio) => targets.replace('2', &format!("2, ratioMetrics{ratio}")),
        None => format!("indicator: {{ {alpha} }}, {targets}"),
    };
    for text in [
        document("v1", "SLO", &format!("indicator: {{ spec: {{ {v1} }} }}, {targets}")),
        document("v1", "SLO", &format!("indicatorRef: shop, {targets}"))
            + &document("v1", "SLI", &v1),
        document("v1alpha", "SLO", &alpha),
    ] {
        let told = match read("slos.yaml", &text, &catalogue()).as_deref() {
            Ok([one]) => format!("{} {:?} {}", one.metric, one.bound, one.quantile_per_million),
            Ok(other) => panic!("not one objective: {other:?}"),
            Err(mistakes) => mistakes.to_string(),
        };
        assert!(told.contains(expected), "{text}{told}");
    }
}

const COUNT: &str = r#"sum(rate(pay_duration_seconds_count{job="fast-lane"}[{{.window}}]))"#;
const BUCKET: &str =
    r#"sum(rate(pay_duration_seconds_bucket{job="fast-lane", le = "0.25"}[{{.window}}]))"#;

#[test]
fn a_bucket_over_all_events_is_a_latency_at_the_target() {
    let latency = "latency AtMost(250000000) 900000";
    reads(&[("good", BUCKET), ("total", COUNT)], latency);
    reads(&[("good", BUCKET), ("total", &BUCKET.replace("0.25", "+Inf"))], latency);
    reads(&[("bad", &format!("{COUNT} - {BUCKET}")), ("total", COUNT)], latency);
    reads(&[("raw", &format!("1 - {BUCKET} / {COUNT}")), ("rawType", "failure")], latency);
    reads(&[("good", r#"rpc_milliseconds_bucket{le="250"}"#), ("total", "rpcs")], latency);
}

#[test]
fn a_ratio_of_outcomes_is_availability_also_in_the_count_of_a_histogram() {
    let availability = "availability AtLeast(900000)";
    reads(&[("bad", &COUNT.replace("job", r#"code=~"5..",job"#)), ("total", COUNT)], availability);
    reads(&[("good", r#"calls{role="web",level="2"}"#), ("total", "calls")], availability);
    reads(&[("raw", "pay:errors:ratio"), ("rawType", "failure")], availability);
}

#[test]
fn a_threshold_has_the_quantile_and_the_unit_of_its_query() {
    let query = "histogram_quantile(0.999, sum by (le) (rate(pay_latency_ms_bucket[1m])))";
    reads(&[("threshold", query)], "latency AtMost(2000000) 999000");
    reads(&[("threshold", r#"rpc_seconds{quantile="0.5"}"#)], "latency AtMost(2000000000) 500000");
    reads(&[("threshold", &format!("{query} / 1000"))], "`wrack-unit: ms`");
    reads(&[("threshold", "rpc_seconds_sum / rpc_seconds_count")], "no quantile");
}

#[test]
fn a_ratio_that_may_measure_something_else_is_refused() {
    let good = |query: &str, expected| reads(&[("good", query), ("total", COUNT)], expected);
    good(&BUCKET.replace("_seconds", ""), "`wrack-unit: ms`");
    good(&BUCKET.replace("duration_seconds", "size_bytes"), "not named like");
    good(&BUCKET.replace("duration", "lag"), "wrack-metric: event-lag");
    good(&BUCKET.replace("job", r#"code="200",job"#), "a further condition");
    good(&format!("({BUCKET} + {}) / 2", BUCKET.replace("0.25", "1")), "one bucket");
    good(r#"cache_lookups{result="hit"}"#, "wrack-metric: cache-hits");
    good("SELECT count(*) FROM calls WHERE durationMs < 80", "about speed");
    good("fast_calls_total", "about speed");
    reads(&[("bad", BUCKET), ("total", COUNT)], "one bucket");
    check(&RATIO.replace("availability", "latency"), (10, 9), "about speed");
}

/// The selectors that keep an availability SLO with this ratio from being judged.
#[track_caller]
fn narrows(ratio: &[(&str, &str)], expected: &[&str]) {
    let parts = ratio.iter().map(|(key, query)| format!("{key}: {{ query: '{query}' }}"));
    let text = format!(
        "- apiVersion: openslo/v1\n  kind: SLO\n  metadata: {{ name: up }}\n  spec:\n    objectives: [{{ target: 0.9 }}]\n    \
         indicator: {{ spec: {{ ratioMetric: {{ {} }} }} }}\n",
        Vec::from_iter(parts).join(", ")
    );
    let imported = read("slos.yaml", &text, &catalogue()).unwrap().remove(0).imported.unwrap();
    assert_eq!([imported.selectors, imported.region_selectors].concat(), expected);
}

#[test]
fn only_selectors_that_narrow_the_requests_are_kept() {
    let both = |query, expected| narrows(&[("good", query), ("total", query)], expected);
    both(r#"calls{job="a", code!~"4..", host="*", path!~"/healthz|/metrics"}[{{.window}}]"#, &[]);
    both("sum:calls{env:prod,!resource_name:get_/health} by {host}", &[]);
    both("method:calls:rate5m", &[]);
    both(
        r#"calls{"http.method" != "GET", zone=~"a|b"}"#,
        &[r#""http.method" != "GET""#, r#"zone=~"a|b""#],
    );
    both("sum:calls{service:a AND tier:gold}", &["tier:gold"]);
    both(r#"FROM calls WHERE verb IN ("PUT", "POST")"#, &[r#"verb IN ("PUT", "POST")"#]);
    both("sum(store_writes_total)", &["store_writes_total"]);
    narrows(&[("good", r#"calls{state="a"}"#), ("total", r#"calls{state=~"a|b"}"#)], &[]);
    narrows(&[("bad", r#"errors{route="/pay"}"#), ("total", "calls")], &[r#"route="/pay""#]);
    narrows(&[("raw", r#"calls{fine="1"} / calls"#)], &[]);
    narrows(&[("raw", r#"calls{fine="1",tier="a"} / calls{tier="a"}"#)], &[r#"tier="a""#]);
}

#[test]
fn a_mistake_in_a_list_has_its_position() {
    let list = format!("- {}", RATIO.trim_end().replace('\n', "\n  "));
    assert_eq!(read("slos.yaml", &list, &catalogue()), read("slos.yaml", RATIO, &catalogue()));
    check(&list.replace("0.999", "99.9"), (17, 17), "not a valid target");
}
