//! Whether a history contains what a guarantee needs. If not, the guarantee is not judged.

use wrack_checkers::blind_writes::has_only_blind_writes;
use wrack_checkers::{is_of_sessions, learns_nothing, level_names};
use wrack_history::catalogue::ParameterKind;
use wrack_history::check::Recording;
use wrack_history::{History, Judgement, Value, Verdict};
use wrack_sequential::Specification;

use super::Asked;

/// Whether objects of this model with this initial value depend on time.
pub(super) fn measures(model: &str, initial: &Value) -> bool {
    let settings = initial.as_list().unwrap_or_default().iter().filter_map(Value::as_pair);
    model == "lock" && { settings }.any(|(name, _)| *name == "ttl".into())
}

/// Whether a guarantee has a bound in time.
pub(super) fn has_duration((guarantee, settings): &Asked) -> bool {
    let mut durations =
        guarantee.info.parameters.iter().filter(|one| matches!(one.kind, ParameterKind::Duration));
    // Other guarantees measure a duration even if it has no bound.
    durations.any(|one| guarantee.info.code != "QUEUE" || settings.duration(one.name).is_some())
}

/// The properties of a history on which guarantees depend.
pub(super) struct Properties<'a> {
    pub model: &'a str,
    /// The functions of its operations, each once.
    pub functions: Vec<&'a str>,
    /// Why durations cannot be measured, if they cannot.
    pub no_times: Option<String>,
    /// Whether the model itself measures time, as a lock with a time to live does.
    pub model_measures: bool,
}

/// Why durations cannot be measured in a history; `None` if they can.
pub(super) fn no_times(recording: &Recording) -> Option<String> {
    let times = recording.assumed.iter().find(|one| one.name == "times")?;
    Some(match times.value == Value::from("partial") {
        true => format!("this guarantee measures durations, but {}", times.words),
        false => "this guarantee measures durations, but the history has no times".to_owned(),
    })
}

impl Properties<'_> {
    /// Why a guarantee cannot be judged in this history; `None` if it can.
    pub fn missing(&self, asked @ (guarantee, _): &Asked) -> Option<String> {
        if !guarantee.applies(self.model, &self.functions) {
            return Some(format!(
                "it does not apply to these functions of the model {}: {}",
                self.model,
                self.functions.join(", ")
            ));
        }
        let measures = has_duration(asked) || self.model_measures && guarantee.info.code == "LIN";
        self.no_times.clone().filter(|_| measures)
    }
}

/// Marks valid verdicts as unknown if nothing in the history could have contradicted them.
pub(super) fn doubt_vacuous(
    judgements: &mut [Judgement],
    history: &History,
    specification: Specification<'_>,
) {
    let completed = || history.operations.iter().filter(|one| one.is_ok());
    let is_blind = has_only_blind_writes(&history.operations, specification);
    let has_no_results = completed().all(learns_nothing);
    for judgement in judgements.iter_mut().filter(|one| one.verdict == Verdict::Valid) {
        if completed().next().is_none() {
            judgement.doubt("no operation ended ok");
        } else if is_blind && (has_no_results || needs_reads(&judgement.code)) {
            judgement.doubt(
                "no operation returned a result that could contradict it: the history needs a successful read",
            );
        } else if let Some(reason) = too_few_operations(judgement, history, specification.model) {
            judgement.doubt(reason);
        } else if judgement.examined.values().all(|count| *count == 0) {
            judgement.doubt("the history contains nothing that this guarantee examines");
        }
    }
}

/// Why a history has too few operations of some kind to violate a guarantee, if it does.
fn too_few_operations(
    judgement: &Judgement,
    history: &History,
    model: &str,
) -> Option<&'static str> {
    let examined = |what: &str| judgement.examined.get(what).copied();
    match judgement.code.as_str() {
        "LOST" if examined("acknowledged writes") == Some(0) => {
            Some("no write was acknowledged, so none could be lost")
        }
        "UNIQ" if examined("identifiers") == Some(1) => {
            Some("only one identifier was generated, so none could repeat")
        }
        "LIN" if matches!(model, "mutex" | "lock") && history.counts().ok == 1 => {
            Some("only one operation ended ok, so the lock could not have had two holders")
        }
        _ => None,
    }
}

/// Whether only an observation can violate a guarantee. Other guarantees may use a result that the
/// model ignores.
fn needs_reads(code: &str) -> bool {
    matches!(code, "LIN" | "DELTA" | "SEQ" | "CAUS" | "PHANTOM")
        || is_of_sessions(code)
        || level_names().any(|(_, level)| level == code)
}
