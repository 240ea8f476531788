//! The baseline file: one JSON document, indented by two spaces, with keys in a fixed order and a line feed at the end.
//! Reading and writing it again gives the same bytes.

use wrack_history::metric;
use wrack_runs::gate::{Baseline, BaselineGroup};

/// Reads a baseline.
///
/// Errors: the text has another version, or is not a valid baseline.
pub fn read(text: &str) -> Result<Baseline, BaselineError> {
    // The version is checked first, because other versions may have other fields.
    let any: serde_json::Value = serde_json::from_str(text)?;
    if let Some(format) =
        any["format"].as_u64().filter(|format| *format != u64::from(Baseline::FORMAT))
    {
        return Err(BaselineError::Format(format));
    }
    let mut baseline: Baseline = serde_json::from_str(text)?;
    if baseline.definitions > Baseline::DEFINITIONS {
        return Err(BaselineError::Newer);
    }
    baseline.groups.iter_mut().for_each(name_metrics);
    for (index, group) in baseline.groups.iter().enumerate() {
        let BaselineGroup { scenario, variant, seeds, .. } = group;
        let same =
            |one: &&BaselineGroup| one.scenario == group.scenario && one.variant == group.variant;
        if baseline.groups[..index].iter().find(same).is_some() {
            return Err(BaselineError::Group(format!("{scenario} {variant} is listed twice")));
        }
        if group.findings.values().any(|count| count > seeds || *count == 0) {
            let message =
                format!("{scenario} {variant} has a finding with an impossible number of seeds");
            return Err(BaselineError::Group(message));
        }
    }
    Ok(baseline)
}

/// The baseline as JSON.
pub fn write(baseline: &Baseline) -> String {
    serde_json::to_string_pretty(baseline).expect("a baseline is plain data") + "\n"
}

#[derive(Debug, thiserror::Error)]
pub enum BaselineError {
    /// The text is not JSON, or has wrong fields.
    #[error("{line}:{column}: not a baseline: {message}")]
    Json {
        /// The line, from 1.
        line: usize,
        /// The column, from 1.
        column: usize,
        /// The message of the JSON parser.
        message: String,
    },
    /// The file has another version.
    #[error("1:1: format {0} is not known: this version reads {known}", known = Baseline::FORMAT)]
    Format(u64),
    /// The metrics have definitions that this version does not know.
    #[error(
        "1:1: a newer version of Wrack wrote this baseline: use that version, or write it again"
    )]
    Newer,
    /// A group is listed twice, or counts do not match its seeds.
    #[error("1:1: {0}")]
    Group(String),
}

impl From<serde_json::Error> for BaselineError {
    fn from(error: serde_json::Error) -> Self {
        let line = error.line();
        let column = error.column();
        Self::Json { line, column, message: error.to_string() }
    }
}

/// Replaces codes of metrics, which earlier releases wrote, by names.
fn name_metrics(group: &mut BaselineGroup) {
    let metrics = std::mem::take(&mut group.metrics).into_iter();
    group.metrics = metrics.map(|(name, measured)| (metric::by_name(&name), measured)).collect();
    let findings = std::mem::take(&mut group.findings).into_iter();
    group.findings = findings.map(|(name, count)| (metric::finding(&name), count)).collect();
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wrack_history::gate::{Measured, Unit};

    use super::{read, write};

    /// A baseline with a group for each of these variants.
    fn baseline(variants: &[&str]) -> String {
        let latency =
            Measured { number: 5, unit: Unit::Ns, higher_is_better: false, events: 1_000 };
        let group = |variant| {
            json!({
                "scenario": "raft/a",
                "scenario_hash": "0123",
                "variant": variant,
                "seeds": 20,
                "findings": { "LIN": 2 },
                "metrics": { "latency-p99": latency },
            })
        };
        let groups = Vec::from_iter(variants.iter().map(group));
        let file = json!({ "format": 1, "definitions": 27, "seeds": [0, 20], "groups": groups });
        write(&serde_json::from_value(file).unwrap())
    }

    #[test]
    fn reading_and_writing_keeps_the_bytes() {
        let text = baseline(&["another", "reference"]);
        assert_eq!(write(&read(&text).unwrap()), text);
        assert!(text.ends_with("}\n"));
    }

    #[test]
    fn a_baseline_of_an_earlier_release_names_metrics_by_code() {
        let text = baseline(&["reference"]);
        let old = text.replace("latency-p99", "M2 p99").replace("\"LIN\"", "\"slo M5\"");
        let group = &read(&old).unwrap().groups[0];
        assert!(group.metrics.contains_key("staleness p99"));
        assert_eq!(group.findings["slo duplicate-effects"], 2);
    }

    #[test]
    fn other_versions_and_invalid_files_are_rejected() {
        let check = |text: &str, contains: &str| {
            let error = read(text).unwrap_err().to_string();
            assert!(error.contains(contains), "{error}");
        };
        let text = baseline(&["reference"]);
        check(&text.replace("\"format\": 1", "\"format\": 2"), "format 2 is not known");
        check("{\"format\": 2, \"what\": true}", "format 2 is not known");
        check(&text.replace("\"seeds\": 20", "\"seeds\": 1"), "impossible number of seeds");
        check(&text.replace("metrics", "metric"), "unknown field `metric`");
        check(&text.replace("\"definitions\": ", "\"definitions\": 9"), "a newer version");
        check("{", "1:1: not a baseline");
        check("[]", "not a baseline");
        check(&baseline(&["reference", "reference"]), "is listed twice");
    }
}
