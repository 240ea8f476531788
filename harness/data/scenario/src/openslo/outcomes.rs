//! Which requests a condition on their outcome admits, such as `code!~"5.."`.

use super::query::says;

const SUCCESS: &[&str] = &["ok", "succeeded", "success", "successful", "up"];
const FAILURE: &[&str] = &["err", "error", "errors", "exception", "fail", "failed", "failure"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcomes {
    /// It selects a bucket or a quantile, or excludes only redirects and the mistakes of clients.
    All,
    Successes,
    /// It selects some or all errors, or its meaning is not known.
    Other,
}

/// The requests that one value of a label stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Success,
    RedirectOrClientError,
    AllServerErrors,
    Unknown,
}

impl Outcomes {
    /// The requests that a condition such as `status < 500` admits.
    pub(crate) fn of_status_range(operator: &str, bound: &str) -> Self {
        match (operator, bound.trim_matches(['"', '\'']).parse::<u16>()) {
            ("<", Ok(201..=500)) | ("<=", Ok(200..500)) => Self::Successes,
            (">=", Ok(100..=200)) | (">", Ok(99..200)) => Self::All,
            _ => Self::Other,
        }
    }

    /// `is_negative` says that the condition excludes the value, which can list alternatives.
    pub fn of(label: &str, value: &str, is_negative: bool) -> Self {
        if matches!(label, "le" | "quantile") {
            return Self::All;
        }
        let mut classes = Vec::from_iter(value.split(['|', ',']).map(|value| class(label, value)));
        classes.retain(|class| *class != Class::RedirectOrClientError);
        classes.dedup();
        match (&classes[..], is_negative) {
            ([], true) => Self::All,
            ([Class::AllServerErrors], true) | ([Class::Success], false) => Self::Successes,
            _ => Self::Other,
        }
    }
}

fn class(label: &str, value: &str) -> Class {
    let value = value.trim_matches(['"', '\'', '(', ')', '^', '$', ' ']).to_lowercase();
    let is_true = matches!(value.as_str(), "true" | "1" | "yes");
    let is_false = matches!(value.as_str(), "false" | "0" | "no" | "none" | "");
    let means_success = says(label, SUCCESS);
    let means_failure = says(label, FAILURE);
    if means_success && is_true || means_failure && is_false || SUCCESS.contains(&value.as_str()) {
        return Class::Success;
    }
    if means_success && is_false || means_failure && is_true || FAILURE.contains(&value.as_str()) {
        return Class::AllServerErrors;
    }
    http_class(&value)
}

/// The class of a status code such as `200`, or of a pattern such as `5..`, `5xx` or `[45]..`.
fn http_class(status: &str) -> Class {
    let bracketed = status.strip_prefix('[').and_then(|rest| rest.split_once(']'));
    let Some((first, rest)) = bracketed.or(status.split_at_checked(1)) else {
        return Class::Unknown;
    };
    // A single digit is a gRPC code.
    let Some(second) = rest.chars().next() else { return Class::Unknown };
    match first {
        "2" | "23" | "2-3" => Class::Success,
        "3" | "4" => Class::RedirectOrClientError,
        "5" | "45" | "4-5" if !second.is_ascii_digit() => Class::AllServerErrors,
        _ => Class::Unknown,
    }
}
