//! Recognises the `cas` mismatches of a client program that reports them as `fail`.
//!
//! The smoke test provokes a mismatch and learns its message. That is enough to count the same message as a served request,
//! but not to conclude anything about the register. The outcome therefore stays `fail` for the consistency checkers.

use std::collections::BTreeSet;

use wrack_history::answer::{MISMATCH, MISMATCH_OR_ERROR, was_tried};
use wrack_history::event::Note;
use wrack_history::{History, SmolStr, Value};

use crate::clients::ask::{Answer, Question};

/// The smoke test's values are larger than this, and status codes are smaller.
const VALUE_MIN: u64 = 1_000_000;

/// The words of a `fail` answer, without the key of its operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Message(Vec<SmolStr>);

impl Message {
    fn new(text: &str, key: &str) -> Self {
        let text = text.replace(key, "");
        let words = text.split(|letter: char| !letter.is_alphanumeric());
        Self(words.filter(|word| !word.is_empty()).map(SmolStr::from).collect())
    }

    /// Whether another message differs from this one only in the values that it quotes.
    fn matches(&self, other: &Self) -> bool {
        self.equals_except(other, |word| word.parse().is_ok_and(|number: u64| number >= VALUE_MIN))
    }

    /// Whether they differ only in numbers, which may be revisions or status codes.
    fn resembles(&self, other: &Self) -> bool {
        self.equals_except(other, |word| word.contains(|letter: char| letter.is_ascii_digit()))
    }

    fn equals_except(&self, other: &Self, may_differ: impl Fn(&str) -> bool) -> bool {
        self.0.len() == other.0.len()
            && self.0.iter().zip(&other.0).all(|(own, other)| own == other || may_differ(own))
    }
}

/// The errors that the program has reported since the smoke test's mismatch.
#[derive(Default)]
struct Errors {
    refusals: BTreeSet<Message>,
    has_unknown_outcome: bool,
}

/// What the answers of a client program show about how it reports a mismatch.
#[derive(Default)]
pub(crate) struct Mismatches {
    /// The answer to the smoke test's mismatch, if that was `fail`.
    learned: Option<Message>,
    has_recurred: bool,
    /// Whether the program also uses that message for errors.
    is_also_error: bool,
    cas: Errors,
    others: Errors,
}

impl Mismatches {
    /// Stores the message with which the program failed a cas that could not match.
    pub fn learn(&mut self, text: &str, key: &str) {
        let learned = Message::new(text, key);
        let is_also_error = self.others.refusals.iter().any(|error| learned.matches(error));
        *self = Self { learned: Some(learned), is_also_error, ..Self::default() };
    }

    /// Records an answer of the program. `question` has the key as the program received it.
    pub fn observe(&mut self, question: Question<'_>, answer: &Answer) {
        let is_cas = question.function == "cas";
        let errors = if is_cas { &mut self.cas } else { &mut self.others };
        match answer {
            Answer::Refused(text) => {
                let message = Message::new(text, question.key);
                if !self.learned.as_ref().is_some_and(|learned| learned.matches(&message)) {
                    errors.refusals.insert(message);
                } else if is_cas {
                    self.has_recurred = true;
                } else {
                    self.is_also_error = true;
                }
            }
            Answer::Doubt(_) => errors.has_unknown_outcome = true,
            // The program does report mismatches as results, so the smoke test ran into an error.
            Answer::Ok(Value::Bool(false), _) if is_cas => self.learned = None,
            _ => {}
        }
    }

    /// Whether a cas that failed with this message was a mismatch, as far as the answers so far show.
    pub fn recognises(&self, text: &str, key: &str) -> bool {
        !self.is_also_error
            && self
                .learned
                .as_ref()
                .is_some_and(|learned| learned.matches(&Message::new(text, key)))
    }

    /// Whether errors may pass for mismatches, or mismatches for errors.
    fn is_ambiguous(&self, learned: &Message) -> bool {
        let Self { cas, others, .. } = self;
        // If only other functions report errors, the program may use one message for every failed cas.
        let may_hide_errors = cas.refusals.is_empty()
            && (!others.refusals.is_empty()
                || others.has_unknown_outcome && !cas.has_unknown_outcome);
        let mut only_of_cas = cas.refusals.difference(&others.refusals);
        let may_vary = only_of_cas.any(|message| !self.has_recurred || learned.resembles(message));
        self.is_also_error || may_vary || may_hide_errors && self.has_recurred
    }

    /// Adds the error codes by which metrics classify each failed cas. Returns the note for the run.
    pub fn mark(&self, history: &mut History, sent_key: impl Fn(&str) -> String) -> Option<Note> {
        let is_ambiguous = self.is_ambiguous(self.learned.as_ref()?);
        let mut are_excluded = false;
        let operations = history.operations.iter_mut();
        for cas in operations.filter(|one| one.function == "cas" && !one.is_ok() && was_tried(one))
        {
            let is_info = cas.is_info();
            let Some(error) = cas.details.as_mut().and_then(|details| details.error.as_mut())
            else {
                continue;
            };
            if is_ambiguous && !is_info {
                *error = format!("{MISMATCH_OR_ERROR}{error}").into();
                are_excluded = true;
            } else if self.recognises(error, &sent_key(&cas.key)) {
                *error = format!("{MISMATCH}{error}").into();
            }
        }
        if are_excluded {
            return Some(Note::CasNotMeasured);
        }
        Some(Note::from(
            "the client program reports a mismatch of `cas` as `fail`; Wrack counts these requests as served, but cannot check \
             that the value really differed: answer `{\"ok\": false}` instead",
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `answers` are the `fail` answers of a run, each as `function: message`.
    fn is_ambiguous(learned: &str, answers: &[&str]) -> bool {
        let mut mismatches = Mismatches::default();
        mismatches.learn(learned, "wrack-ready");
        for answer in answers {
            let (function, text) = answer.split_once(": ").unwrap();
            let question = Question {
                function,
                key: "k1",
                argument: &Value::Nil,
                id: "",
                offset: 0,
                within: Default::default(),
            };
            mismatches.observe(question, &Answer::Refused(text.into()));
        }
        mismatches.is_ambiguous(mismatches.learned.as_ref().unwrap())
    }

    #[test]
    fn a_mismatch_is_recognised_with_other_keys_and_values() {
        assert!(!is_ambiguous("wrack-ready is 100000001", &["cas: k1 is 7", "cas: k1 is None"]));
        assert!(!is_ambiguous("mismatch", &["cas: mismatch", "cas: overloaded"]));
        assert!(!is_ambiguous(
            "status 412",
            &["cas: status 412", "cas: status 503", "write: status 503"]
        ));
    }

    #[test]
    fn a_message_that_varies_or_may_be_an_error_is_ambiguous() {
        assert!(is_ambiguous("failed", &["cas: failed", "write: failed"]));
        assert!(is_ambiguous("cas failed", &["cas: cas failed", "write: write failed"]));
        assert!(is_ambiguous("revision is 3", &["cas: revision is 3", "cas: revision is 4"]));
        assert!(is_ambiguous("conflict in abc", &["cas: conflict in def"]));
    }
}
