//! The documents of an OpenSLO file with the fields that Wrack uses.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{DeserializeOwned, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use serde_saphyr::{Location, Spanned};
use wrack_history::Catalogue;

use super::reading::Reading;
use crate::diagnostic::{Diagnostics, Span};
use crate::parse_error::ParseError;
use crate::slo::Objective;
use crate::suggestion::unknown;

pub(super) const V1ALPHA: &str = "openslo/v1alpha";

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
const ANNOTATIONS: &[&str] = &[
    "wrack-after",
    "wrack-call",
    "wrack-clients",
    "wrack-deadline",
    "wrack-during",
    "wrack-function",
    "wrack-ignore-labels",
    "wrack-metric",
    "wrack-objective",
    "wrack-service",
    "wrack-share",
    "wrack-region",
    "wrack-target",
    "wrack-unit",
    "wrack-window",
];

/// A document with the fields that Wrack uses; other kinds are skipped.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Document {
    pub api_version: Spanned<String>,
    pub kind: Spanned<String>,
    pub metadata: Metadata,
    #[serde(default)]
    pub spec: Spec,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Metadata {
    pub name: Spanned<String>,
    #[serde(default)]
    pub display_name: Value,
    #[serde(default)]
    pub annotations: BTreeMap<String, Spanned<String>>,
}

/// Of an SLO or an SLI.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Spec {
    pub indicator: Option<Box<Inline>>,
    pub indicator_ref: Option<Spanned<String>>,
    pub ratio_metric: Option<Spanned<Value>>,
    pub threshold_metric: Option<Spanned<Value>>,
    pub budgeting_method: Option<Spanned<String>>,
    #[serde(alias = "timeWindows")]
    pub time_window: Value,
    pub objectives: Vec<Spanned<Target>>,
}

/// An SLI inside of an SLO.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Inline {
    pub metadata: Value,
    pub spec: Spec,
    /// Where v1alpha has it.
    pub threshold_metric: Option<Spanned<Value>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Target {
    pub indicator: Option<Inline>,
    pub indicator_ref: Option<Spanned<String>>,
    /// The ratio in v1alpha.
    pub ratio_metrics: Option<Spanned<Value>>,
    pub op: Option<Spanned<String>>,
    pub value: Option<Spanned<f64>>,
    pub target: Option<Spanned<f64>>,
    pub target_percent: Option<Spanned<f64>>,
    pub time_slice_target: Option<Spanned<f64>>,
    pub time_slice_window: Option<Spanned<Window>>,
}

/// A number is in minutes.
#[derive(Deserialize)]
#[serde(untagged)]
pub(super) enum Window {
    Minutes(u32),
    Text(String),
}

/// A YAML document, which is one OpenSLO document or a list of them. An untagged enum would lose their positions.
struct OneOrList<T>(Vec<T>);

struct OneOrListVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for OneOrList<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(OneOrListVisitor(PhantomData)).map(Self)
    }
}

impl<'de, T: Deserialize<'de>> Visitor<'de> for OneOrListVisitor<T> {
    type Value = Vec<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a document with `apiVersion` and `kind`, or a list of such documents")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Vec<T>, A::Error> {
        Ok(vec![T::deserialize(MapAccessDeserializer::new(map))?])
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Vec<T>, A::Error> {
        Vec::deserialize(SeqAccessDeserializer::new(list))
    }
}

/// All OpenSLO documents of a file, in order.
pub(super) fn parse<T: DeserializeOwned>(text: &str) -> Result<Vec<T>, ParseError> {
    let documents = serde_saphyr::from_multiple::<OneOrList<T>>(text);
    let documents = documents.map_err(|error| not_readable(&error, text))?;
    Ok(documents.into_iter().flat_map(|list| list.0).collect())
}

/// Reads the objectives of the OpenSLO file `text` at `path`.
///
/// Returns one objective for each objective of each SLO, in the order of the file. Its metric is
/// the one that an annotation names, or else the one that its indicator clearly measures.
/// The budgeting methods `Timeslices` and `RatioTimeslices` judge slices of time.
/// Errors: the first YAML error, or every SLO that Wrack cannot judge, each with its position.
pub fn read(path: &str, text: &str, catalogue: &Catalogue) -> Result<Vec<Objective>, Diagnostics> {
    let failed = |mistakes| Diagnostics::new(path, text, mistakes);
    let documents = parse::<Document>(text).map_err(|mistake| failed(vec![mistake]))?;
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
            let reading = Reading { document, documents: &documents, text, catalogue };
            match reading.objective(target) {
                Ok(objective) => objectives.push(objective),
                Err(mistake) => mistakes.push(mistake),
            }
        }
    }
    if mistakes.is_empty() && !objectives.is_empty() {
        mistakes = super::unused::mistakes(text, &objectives);
    }
    match (mistakes.is_empty(), objectives.is_empty()) {
        (false, _) => Err(failed(mistakes)),
        (true, true) => {
            let mistake = ParseError::new(0..0, "this file contains no SLO", "no objectives");
            Err(failed(vec![mistake.help("write a document with `kind: SLO` and `objectives`")]))
        }
        (true, false) => Ok(objectives),
    }
}

fn version(document: &Document, text: &str) -> Option<ParseError> {
    let version = &document.api_version;
    (!["openslo/v1", V1ALPHA].contains(&version.value.as_str())).then(|| {
        let title = format!("unsupported version `{}`", version.value);
        ParseError::new(
            span(text, &version.referenced),
            title,
            "expected `openslo/v1` or `openslo/v1alpha`",
        )
    })
}

fn kind(document: &Document, text: &str) -> Option<ParseError> {
    let kind = &document.kind;
    let is_known = KINDS.contains(&kind.value.as_str());
    (!is_known).then(|| unknown("kind", &kind.value, span(text, &kind.referenced), KINDS))
}

/// The annotations that are meant for Wrack, and that it does not know.
fn misspelt(document: &Document, text: &str) -> Vec<ParseError> {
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
fn not_readable(error: &serde_saphyr::Error, text: &str) -> ParseError {
    let place = error.location().map_or(0..0, |location| span(text, &location));
    let message = error.without_snippet().to_string();
    let message = message.lines().next().unwrap_or_default().trim_start_matches("error: ");
    let message = message.split(" at line ").next().unwrap_or_default();
    ParseError::new(place, format!("not an OpenSLO file: {message}"), "here")
}

/// The range of bytes from this position to the end of the word.
pub(super) fn span(text: &str, location: &Location) -> Span {
    let (line, column) = (location.line() as usize, location.column() as usize);
    let before: usize = text.split_inclusive('\n').take(line.saturating_sub(1)).map(str::len).sum();
    let line = text[before..].lines().next().unwrap_or_default();
    let start = line.char_indices().nth(column.saturating_sub(1)).map_or(line.len(), |(at, _)| at);
    let word = line[start..].find(char::is_whitespace).unwrap_or(line.len() - start);
    before + start..before + start + word.max(1).min(line.len() - start)
}
