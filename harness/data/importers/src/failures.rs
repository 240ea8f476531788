//! What a failed operation reveals about the object.

use wrack_history::operation::{Operation, Outcome};
use wrack_history::value::Value;

use super::vocabulary::{Function, Gives, Takes};
use super::{Assumption, FailedCas};

/// What an error reveals about the object.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Said {
    Nothing,
    Mismatch,
    Absent,
    Otherwise,
}

fn said(operation: &Operation) -> Said {
    let Some(error) = operation.error() else {
        return Said::Nothing;
    };
    // The error can start with white space, brackets or a quote.
    let word =
        error.trim_start_matches(|mark: char| mark.is_whitespace() || "[(:\"".contains(mark));
    let end = word.find(|mark: char| mark.is_whitespace() || matches!(mark, ',' | '"' | ']' | ')'));
    match &word[..end.unwrap_or(word.len())] {
        "22" | "precondition-failed" => Said::Mismatch,
        "20" | "key-does-not-exist" => Said::Absent,
        _ => Said::Otherwise,
    }
}

/// Counts how the failed operations of one history were interpreted.
#[derive(Default)]
pub struct Failures {
    observed: u64,
    ignored: u64,
    absent: u64,
}

impl Failures {
    /// Interprets a failed operation: as an observation of the object, or as an operation without
    /// effect.
    pub fn decide(
        &mut self,
        operation: &mut Operation,
        function: &Function,
        rule: Option<FailedCas>,
    ) {
        if operation.outcome != Outcome::Fail {
            return;
        }
        let said = said(operation);
        let told = matches!(said, Said::Mismatch | Said::Absent);
        let result = match function.takes {
            Takes::Cas => {
                // A cas that expects nil matches an absent key, so it observed no other value.
                let nil =
                    operation.argument.as_pair().is_some_and(|(expected, _)| expected.is_nil());
                let observed = match rule {
                    Some(FailedCas::Observed) => said != Said::Otherwise,
                    Some(FailedCas::Ignored) => false,
                    None => told,
                } && !(nil && said == Said::Absent);
                self.observed += u64::from(observed);
                self.ignored += u64::from(!observed);
                observed.then_some(Value::Bool(false))
            }
            _ => {
                let observed = function.gives == Gives::Read
                    && said == Said::Absent
                    && rule != Some(FailedCas::Ignored);
                self.absent += u64::from(observed);
                observed.then_some(Value::Nil)
            }
        };
        if let Some(result) = result {
            operation.outcome = Outcome::Ok;
            operation.result = result;
            operation.details = None;
        }
    }

    pub fn assumption(&self, rule: Option<FailedCas>) -> Option<Assumption> {
        let Self { observed, ignored, absent } = *self;
        if observed + ignored + absent == 0 {
            return None;
        }
        let value = rule.map_or("by-error", FailedCas::name).into();
        let mut words = format!(
            "of the failed cas, {observed} observed another value and {ignored} only had no effect"
        );
        if rule.is_none() {
            words += ", according to their errors (--failed-cas overrides this)";
        }
        if absent > 0 {
            words += &format!("; reads that failed because the key did not exist: {absent}");
        }
        Some(Assumption { name: "failed_cas", value, words })
    }
}
