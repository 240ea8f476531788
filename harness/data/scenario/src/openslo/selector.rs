//! The conditions by which a query selects requests, such as `method="PUT"`.
//!
//! OpenSLO does not define a query language, so this module looks for comparisons in any text. It recognises
//! PromQL, Datadog, SQL and Lucene comparisons, and dimension lists. A label's name shows what the label selects.

use serde_json::Value;

use super::outcomes::Outcomes;
use super::query::says;

/// The longer ones come first.
const OPERATORS: &[&str] =
    &["=~", "!~", "!=", "<>", "==", "=", ":", "not in", "not like", "in", "like"];
/// These select requests only after a status code. Elsewhere, they compare a measurement with its threshold.
const ORDERINGS: &[&str] = &["<=", "<", ">=", ">"];
const QUOTES: [char; 3] = ['"', '\'', '`'];
/// The keys under which a source lists labels with their values, instead of writing them into a query.
const LABEL_LISTS: &[&str] = &["dimensions", "filters", "labels", "tags"];

/// Labels that name the service or the metric, although their words suggest something else.
const SERVICE_LABELS: &str = "__name__ app_kubernetes_io_instance functionname grpc_type index metric.type \
                              resource.type source sourcetype span_kind url_map_name";
/// The words in the names of labels. The first subject that matches applies.
const WORDS: &[(Subject, &str)] = &[
    (Subject::Region, "az continent country datacenter dc geo location region site zone"),
    (Subject::Other, "caller client customer plan priority source tenant user"),
    (
        Subject::Operation,
        "action cmd command controller endpoint handler method op operation path procedure route transaction uri url \
         verb view",
    ),
    (
        Subject::Outcome(Outcomes::Other),
        "code err error errors exception failed le ok outcome quantile result status success successful up",
    ),
    (Subject::Instance, "instance pod"),
    (
        Subject::Service,
        "account api app application backend balancer cluster component container deployment domain entity env \
         environment host hostname ingress job namespace project protocol reporter scheme server service \
         stage svc system team workload",
    ),
];
/// Words in the name of a metric that counts only one kind of operation.
const OPERATIONS: &[&str] =
    &["delete", "deletes", "get", "gets", "put", "puts", "read", "reads", "write", "writes"];
/// Requests that come from monitoring or from browsers, and are no part of a workload.
const PROBES: &str = "actuator favicon head health healthcheck healthz live liveness livez metrics options ping \
                      probe readiness ready readyz status";

/// What a selector tells requests apart by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    /// It names the service, or admits every request of a workload.
    Service,
    /// It separates good requests from bad ones.
    Outcome(Outcomes),
    /// It names some of the processes that run the service.
    Instance,
    Operation,
    Region,
    Other,
}

#[derive(Clone, Debug)]
pub(super) struct Selector {
    pub label: String,
    /// The condition as the query spells it.
    pub text: String,
    pub subject: Subject,
    /// Whether it stands after a division sign.
    pub is_in_divisor: bool,
}

/// The selectors in all texts of a metric source.
pub(super) fn selectors(source: &Value) -> Vec<Selector> {
    let of_entry = |(key, value): (&String, &Value)| {
        if LABEL_LISTS.contains(&key.as_str()) { listed(value) } else { selectors(value) }
    };
    match source {
        Value::String(text) => in_text(text),
        Value::Array(items) => items.iter().flat_map(selectors).collect(),
        Value::Object(entries) => entries.iter().flat_map(of_entry).collect(),
        _ => Vec::new(),
    }
}

/// The selectors in `{ method: PUT }` or `[{ name: method, value: PUT }]`.
fn listed(labels: &Value) -> Vec<Selector> {
    let equals = |label: &str, value: &Value| in_text(&format!("{}={value}", Value::from(label)));
    match (labels, labels["name"].as_str().zip(labels.get("value"))) {
        (_, Some((label, value))) => equals(label, value),
        (Value::Array(items), _) => items.iter().flat_map(listed).collect(),
        (Value::Object(entries), _) => {
            entries.iter().flat_map(|(label, value)| equals(label, value)).collect()
        }
        (Value::String(text), _) => in_text(&format!("{{{text}}}")),
        _ => Vec::new(),
    }
}

fn in_text(text: &str) -> Vec<Selector> {
    let mut found = Vec::new();
    let mut rest = text;
    let mut is_in_braces = false;
    let mut is_in_divisor = false;
    while let Some(first) = rest.chars().next() {
        let Some((word, after)) = name(rest) else {
            is_in_braces = first == '{' || is_in_braces && first != '}';
            is_in_divisor |= first == '/' && !is_in_braces;
            rest = &rest[first.len_utf8()..];
            continue;
        };
        let label = word.trim_start_matches('!').trim_matches(QUOTES);
        let comparison =
            Comparison::at(label, after).filter(|one| is_in_braces || !one.joins_name(label));
        let end = comparison.as_ref().map_or(after, |comparison| comparison.rest);
        let subject = match comparison {
            Some(comparison) => Some(comparison.subject(label, word.starts_with('!'))),
            None => is_metric_of_operation(word).then_some(Subject::Operation),
        };
        let words = rest[..rest.len() - end.len()].split_whitespace();
        let text = Vec::from_iter(words).join(" ");
        found.extend(subject.map(|subject| Selector {
            label: label.into(),
            text,
            subject,
            is_in_divisor,
        }));
        rest = end;
    }
    found
}

/// Splits off a name or a quoted text.
fn name(text: &str) -> Option<(&str, &str)> {
    let bare = text.strip_prefix('!').unwrap_or(text);
    if !bare.starts_with(|first: char| first.is_alphabetic() || "_@".contains(first)) {
        return quoted(text);
    }
    let rest =
        bare.trim_start_matches(|letter: char| letter.is_alphanumeric() || "_.@-".contains(letter));
    Some(text.split_at(text.len() - rest.len()))
}

fn quoted(text: &str) -> Option<(&str, &str)> {
    let quote = text.chars().next().filter(|first| QUOTES.contains(first))?;
    Some(text.split_at(text[1..].find(quote)? + 2))
}

fn is_metric_of_operation(word: &str) -> bool {
    !word.starts_with(QUOTES) && word.contains(['_', '.']) && says(word, OPERATIONS)
}

fn subject_of(label: &str) -> Subject {
    let lower = label.to_lowercase();
    let last = lower.rsplit('.').next().unwrap_or_default();
    if SERVICE_LABELS.split(' ').any(|known| known == lower || known == last) {
        return Subject::Service;
    }
    if matches!(last, "resource_name" | "span_name") {
        return Subject::Operation;
    }
    let known = WORDS.iter().find(|(_, words)| says_any(label, words));
    known.map_or(Subject::Other, |(subject, _)| *subject)
}

fn says_any(text: &str, words: &str) -> bool {
    says(text, &Vec::from_iter(words.split(' ')))
}

/// What follows the label of a selector.
struct Comparison<'a> {
    operator: &'static str,
    value: &'a str,
    /// The text after the value.
    rest: &'a str,
}

impl<'a> Comparison<'a> {
    fn at(label: &str, text: &'a str) -> Option<Self> {
        let orderings = if says_any(label, "code status") { ORDERINGS } else { &[] };
        let text = text.trim_start();
        let (operator, after) = OPERATORS.iter().chain(orderings).find_map(|operator| {
            let (start, after) = text.split_at_checked(operator.len())?;
            let is_whole =
                !operator.ends_with(char::is_alphabetic) || after.starts_with([' ', '(']);
            (start.eq_ignore_ascii_case(operator) && is_whole)
                .then_some((*operator, after.trim_start()))
        })?;
        let end = if after.starts_with('(') {
            after.find(')').map(|at| at + 1)
        } else {
            after.find(|letter: char| letter.is_whitespace() || ",(){}[".contains(letter))
        };
        let (value, rest) =
            quoted(after).unwrap_or_else(|| after.split_at(end.unwrap_or(after.len())));
        Some(Self { operator, value, rest })
    }

    /// Whether its colon is part of a metric's name, as in `job:errors:ratio` and `sum:requests`.
    fn joins_name(&self, label: &str) -> bool {
        let is_label = matches!(subject_of(label), Subject::Operation | Subject::Region);
        self.operator == ":" && (!is_label || self.value.contains(':'))
    }

    /// `is_inverted` says that an exclamation mark precedes the label.
    fn subject(&self, label: &str, is_inverted: bool) -> Subject {
        let is_negative =
            is_inverted || matches!(self.operator, "!~" | "!=" | "<>" | "not in" | "not like");
        match subject_of(label) {
            _ if self.admits_all(is_negative) => Subject::Service,
            Subject::Outcome(_) if ORDERINGS.contains(&self.operator) => {
                Subject::Outcome(Outcomes::of_status_range(self.operator, self.value))
            }
            Subject::Outcome(_) => Subject::Outcome(Outcomes::of(label, self.value, is_negative)),
            subject => subject,
        }
    }

    /// Whether it is a wildcard, or excludes only requests that no workload sends.
    fn admits_all(&self, is_negative: bool) -> bool {
        let value = self.value.trim_matches(QUOTES);
        if !is_negative {
            return matches!(value, "*" | ".*" | ".+" | "%");
        }
        value.split(['|', ',']).all(|excluded| excluded.is_empty() || says_any(excluded, PROBES))
    }
}

/// The selectors that limit a ratio to some requests. `counted` holds the selectors for its good or bad events.
pub(super) fn narrowing(counted: &[Selector], total: &[Selector]) -> Vec<Selector> {
    let separates = |selector: &Selector| {
        let differs =
            |other: &Selector| other.label == selector.label && other.text != selector.text;
        total.iter().all(|other| other.text != selector.text) || counted.iter().any(differs)
    };
    let narrows = |selector: &&Selector| match selector.subject {
        Subject::Service | Subject::Outcome(Outcomes::All) => false,
        Subject::Instance | Subject::Operation | Subject::Region => true,
        Subject::Other | Subject::Outcome(_) => !separates(selector),
    };
    total.iter().chain(counted).filter(narrows).cloned().collect()
}

/// The texts of these selectors, each once.
pub(super) fn texts<'a>(selectors: impl IntoIterator<Item = &'a Selector>) -> Vec<String> {
    let texts = selectors.into_iter().map(|selector| selector.text.clone());
    std::collections::BTreeSet::from_iter(texts).into_iter().collect()
}
