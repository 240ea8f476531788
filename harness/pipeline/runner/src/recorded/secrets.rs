//! Masks the secrets in a recorded history, before anything quotes it.

use std::collections::BTreeMap;

use wrack_history::certificate::Linearization;
use wrack_history::check::{Check, Recording};
use wrack_history::operation::Details;
use wrack_history::rewrite::Rewrite;
use wrack_history::{Anomaly, History, Judgement, Operation, SmolStr, Value, Verdict};
use wrack_redaction::{
    Aliases, HIDDEN, Redactor, is_secret_variable, recognise, secrets_of_variable,
};

/// A secret from an error is also hidden where nothing announces it. Each one makes masking slower.
const LEARNED_MAX: usize = 16;
/// Shorter texts are not searched, which keeps large histories fast.
const SECRET_BYTES_MIN: usize = 6;
const WITHHELD: &str = "the details are not shown, because the values contain secrets";

/// Masks the operations of one history. Keys and values that differ still do afterwards.
#[derive(Default)]
struct Masker {
    redactor: Redactor,
    learned: Vec<String>,
    aliases: Aliases,
    has_changed_data: bool,
}

impl Masker {
    /// Masks the key, the values and the error of an operation.
    fn operation(&mut self, operation: &mut Operation) {
        let Operation { key, argument, result, details, .. } = operation;
        self.value(key, argument);
        self.value(key, result);
        self.text("", key);
        self.details(details);
    }

    /// Masks a value that is stored under this name.
    fn value(&mut self, name: &str, value: &mut Value) {
        match value {
            Value::Text(text) => self.text(name, text),
            // Long lists of numbers are shared, and not copied.
            Value::List(values) if values.iter().any(|value| value.as_integer().is_none()) => {
                let mut masked = values.to_vec();
                for (index, element) in masked.iter_mut().enumerate() {
                    // A map is a list of pairs, and a step of a transaction ends in a key and a value.
                    let name = match (&values[..], index) {
                        ([Value::Text(own), _], 1) | ([_, Value::Text(own), _], 2)
                            if announces_secret(own) =>
                        {
                            own.as_str()
                        }
                        _ => name,
                    };
                    self.value(name, element);
                }
                if masked[..] != values[..] {
                    *value = Value::list(masked);
                }
            }
            _ => {}
        }
    }

    /// Masks the error of an operation.
    fn details(&mut self, details: &mut Option<Box<Details>>) {
        if let Some(error) = details.as_mut().and_then(|details| details.error.as_mut()) {
            *error = self.redactor.mask(error).into();
        }
    }

    /// The alias depends only on the text and on whether its name announces a secret, so a read still matches its write.
    fn text(&mut self, name: &str, text: &mut SmolStr) {
        if announces_secret(name) && secrets_of_variable(name, text).first() == Some(&text.as_str())
        {
            *text = self.aliases.get(&format!("{HIDDEN}\0{text}"), |_| HIDDEN.into()).into();
            self.has_changed_data = true;
            return;
        }
        if text.len() < SECRET_BYTES_MIN {
            return;
        }
        let masked = self.redactor.mask(text);
        if masked.contains(HIDDEN) {
            *text = self.aliases.get(text, |_| masked).into();
            self.has_changed_data = true;
        }
    }

    fn learn(&mut self, error: &str) {
        for secret in recognise(error) {
            if self.learned.len() < LEARNED_MAX && !self.learned.iter().any(|old| old == secret) {
                self.learned.push(secret.into());
                self.redactor.hide(secret, HIDDEN);
            }
        }
    }
}

/// In a history, `key` names a stored object, and is not a credential.
fn announces_secret(name: &str) -> bool {
    name.len() >= 3 && !name.to_ascii_lowercase().starts_with("key") && is_secret_variable(name)
}

/// Masks a history. If that changed keys or values, returns the history with the true ones.
pub fn mask(recording: &mut Recording) -> Option<Recording> {
    let mut masker = Masker::default();
    let operations = &mut recording.history.operations;
    let errors = operations.iter().filter_map(|one| one.details.as_ref()?.error.as_ref());
    errors.for_each(|error| masker.learn(error));
    let mut originals = Vec::new();
    for (index, operation) in operations.iter_mut().enumerate() {
        let original = operation.clone();
        masker.has_changed_data = false;
        masker.operation(operation);
        if masker.has_changed_data {
            originals.push((index, original));
        }
    }
    let original = (!originals.is_empty()).then(|| {
        let mut original = recording.clone();
        for (index, operation) in originals {
            original.history.operations[index] = operation;
        }
        original
    });
    if original.is_some() {
        masker.value("", &mut recording.initial);
        // It quotes the first operation.
        recording.assumed.retain(|said| said.name != "example");
    }
    let mask = |text: &str| masker.redactor.mask(text);
    recording.history.nemesis.iter_mut().for_each(|event| event.detail.rewrite(&mask));
    for said in &mut recording.assumed {
        said.value.rewrite(&mask);
        said.words = mask(&said.words);
    }
    original
}

/// Gives the check of a masked history the verdicts and proofs of the true one. They differ only if a model looks inside
/// texts, as `kv` does for an append.
pub(super) fn adopt_verdicts(masked: &mut Check, truth: Check) {
    let keys = keys_between(&truth.run.history, &masked.run.history);
    let shown = std::mem::take(&mut masked.run.judgements);
    for judgement in &truth.run.judgements {
        let Judgement { code, verdict, anomalies, .. } = judgement;
        let same = shown.iter().find(|one| one.code == *code && one.verdict == *verdict);
        masked.run.judgements.push(same.cloned().unwrap_or_else(|| {
            masked.run.picture.extents.retain(|extent| extent.code != *code);
            let mut plain = Judgement::new(code);
            for Anomaly { operations, at_ns, .. } in anomalies {
                plain.contradict(Anomaly {
                    explanation: WITHHELD.into(),
                    operations: operations.clone(),
                    at_ns: *at_ns,
                    ..Anomaly::default()
                });
            }
            if *verdict == Verdict::Unknown {
                plain.doubt(WITHHELD);
            }
            plain
        }));
    }
    masked.run.verdict = truth.run.verdict;
    masked.levels = truth.levels;
    masked.orders = truth.orders;
    masked.linearizations = truth.linearizations;
    rename(&mut masked.linearizations, &keys);
}

/// Replaces the masked keys in a certificate with the real keys from its history.
pub fn reveal_keys(linearizations: &mut [Linearization], recording: &Recording) {
    if linearizations.iter().any(|one| one.key.contains(HIDDEN)) {
        let mut masked = recording.clone();
        mask(&mut masked);
        rename(linearizations, &keys_between(&masked.history, &recording.history));
    }
}

/// For each key of a history, the key of the same operations in another form of that history.
fn keys_between(from: &History, to: &History) -> BTreeMap<SmolStr, SmolStr> {
    let pairs = from.operations.iter().zip(&to.operations);
    pairs.map(|(from, to)| (from.key.clone(), to.key.clone())).collect()
}

fn rename(linearizations: &mut [Linearization], keys: &BTreeMap<SmolStr, SmolStr>) {
    for Linearization { key, .. } in linearizations {
        if let Some(new) = keys.get(key) {
            key.clone_from(new);
        }
    }
}

/// A sentence about a history, unless it could quote a secret of that history.
pub fn mask_reason(reason: &str, mut recording: Recording) -> &str {
    if mask(&mut recording).is_some() { WITHHELD } else { reason }
}
