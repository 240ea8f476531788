//! A value with write, read, delete, compare-and-set, and append of text.
//!
//! ```text
//! ""  append ab → ab   append c → abc   read = abc   write x → x   delete → ""   read = nil
//! ```
//! Values other than texts (an integer, a list) can be written, but not appended to.
//! Source: the key-value store of the MIT 6.824 labs, which Porcupine checks.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::cas_register::cas_values;
use crate::sequential::{Effect, Model, ModelError, is_refused, learned};

/// `read`, `write`, `append`, `delete`, and `cas` with `[expected, new]`. The initial value is
/// missing, or the one given to [`Model::start_at`].
#[derive(Clone, Debug)]
pub struct KeyValue {
    initial: Value,
    /// Whether an operation of the history replaces the whole value.
    replaces: bool,
}

/// The effect of an operation on a value; a missing value is the empty text.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// It returned this value; `None` if the result is unknown.
    Read(Option<Value>),
    /// It sets this value.
    Write(Value),
    /// It appends this text.
    Append(Value),
    /// It found the expected value and set the new one.
    Cas {
        /// The value that it found.
        expected: Value,
        /// The value that it set.
        new: Value,
    },
    /// A refused cas: it found a value other than this one.
    Differs(Value),
}

impl Default for KeyValue {
    fn default() -> Self {
        Self { initial: "".into(), replaces: false }
    }
}

impl Model for KeyValue {
    type State = Value;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "kv",
        doc: "One value per key, initially missing. `write` replaces it, `delete` removes it, \
              `append` appends a text to a text, and `read` returns it. `cas` with `[expected, new]` \
              replaces it if it is the expected one, and returns `true`, else `false`. A missing \
              value is the empty text: a read returns it as nil or as \"\".",
    };

    fn initial(&self) -> Value {
        self.initial.clone()
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        self.initial = plain(initial);
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let function = operation.function.as_str();
        self.replaces |= matches!(function, "write" | "delete" | "cas");
        let argument = &operation.argument;
        match function {
            "read" => Ok(Step::Read(learned(operation).map(plain))),
            "write" => Ok(Step::Write(plain(argument))),
            "delete" => Ok(Step::Write("".into())),
            "append" => match argument {
                Value::Text(_) => Ok(Step::Append(argument.clone())),
                _ => Err(ModelError::wrong_value(operation, "a text", argument)),
            },
            "cas" => Ok(match cas_values(operation)? {
                (expected, _) if is_refused(operation) => Step::Differs(plain(expected)),
                (expected, new) => Step::Cas { expected: plain(expected), new: plain(new) },
            }),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, state: &Value, step: &Step) -> Option<Value> {
        match step {
            Step::Read(found) => {
                found.as_ref().is_none_or(|found| found == state).then(|| state.clone())
            }
            Step::Write(value) => Some(value.clone()),
            Step::Append(text) => concatenated(state, text),
            Step::Cas { expected, new } => (expected == state).then(|| new.clone()),
            Step::Differs(value) => (value != state).then(|| state.clone()),
        }
    }

    fn show(&self, state: &Value) -> String {
        state.to_string()
    }

    fn effect(&self, step: &Step) -> Effect {
        match step {
            Step::Read(_) | Step::Differs(_) => Effect::None,
            Step::Write(_) => Effect::Overwrite,
            Step::Cas { expected, new } if expected == new => Effect::None,
            Step::Append(_) | Step::Cas { .. } => Effect::Any,
        }
    }

    /// A text that no operation replaces only grows at its end.
    fn out_of_reach(&self, state: &Value, goal: &Step) -> bool {
        match (state, goal) {
            (Value::Text(text), Step::Read(Some(Value::Text(found)))) => {
                !self.replaces && !found.starts_with(text.as_str())
            }
            _ => false,
        }
    }

    /// A step that needs a value is legal only after a step that sets it or appends its end.
    fn leads_to(&self, step: &Step, goal: &Step) -> bool {
        let (Step::Read(Some(needed)) | Step::Cas { expected: needed, .. }) = goal else {
            return true;
        };
        match (step, needed) {
            (Step::Write(left) | Step::Cas { new: left, .. }, _) => left == needed,
            (Step::Append(Value::Text(end)), Value::Text(needed)) => needed.ends_with(end.as_str()),
            _ => false,
        }
    }
}

/// A value in the form in which it is compared: a missing one is the empty text.
pub fn plain(value: &Value) -> Value {
    if value.is_nil() { "".into() } else { value.clone() }
}

fn concatenated(state: &Value, end: &Value) -> Option<Value> {
    match (state, end) {
        (Value::Text(text), Value::Text(end)) => Some(format!("{text}{end}").as_str().into()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::KeyValue;
    use crate::sequential::testing::{check, check_from, check_refused};

    #[test]
    fn a_text_grows_at_its_end_and_is_replaced_as_a_whole() {
        check::<KeyValue>("append ab; append c; read = abc; write x; read = x", true);
        check::<KeyValue>("append ab; delete; read = nil; append c; read = c", true);
        check::<KeyValue>("append ab; append c; read = cab", false);
        check::<KeyValue>("append a = ?; append b; read = ab", true);
    }

    #[test]
    fn a_missing_value_reads_as_nil_or_as_the_empty_text() {
        check::<KeyValue>("read = nil; read = \"\"", true);
        check::<KeyValue>("read = 0", false);
        check_from::<KeyValue>("7", "read = 7", true);
    }

    #[test]
    fn a_cas_compares_the_whole_value() {
        check::<KeyValue>("append a; cas [a, b] = true; read = b", true);
        check::<KeyValue>("append a; cas [\"\", b] = false; read = a", true);
        check::<KeyValue>("append a; cas [a, b] = false", false);
    }

    #[test]
    fn only_texts_can_be_appended_to() {
        check::<KeyValue>("write 7; append a", false);
        check_refused::<KeyValue>("append 7", "append needs a text, not 7");
        check_refused::<KeyValue>("pop 7", "the model kv has no function \"pop\"");
    }
}
