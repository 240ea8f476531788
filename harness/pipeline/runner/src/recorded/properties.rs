//! Whether a history contains what a guarantee needs. If not, the guarantee is not judged.

use wrack_checkers::{is_of_sessions, level_names, vacuity};
use wrack_guarantees::Code;
use wrack_guarantees::sequential::Specification;
use wrack_history::catalogue::ParameterKind;
use wrack_history::check::Recording;
use wrack_history::{History, Judgement, Value, Verdict};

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
    durations.any(|one| guarantee.info.code != Code::Queue || settings.duration(one.name).is_some())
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
        let measures =
            has_duration(asked) || self.model_measures && guarantee.info.code == Code::Lin;
        self.no_times.clone().filter(|_| measures)
    }
}

/// Marks valid verdicts as unknown if nothing in the history could have contradicted them.
pub(super) fn doubt_vacuous(
    judgements: &mut [Judgement],
    history: &History,
    specification: Specification<'_>,
) {
    for judgement in judgements.iter_mut().filter(|one| one.verdict == Verdict::Valid) {
        let needs_reads = needs_reads(&judgement.code);
        if let Some(reason) = vacuity::reason(judgement, needs_reads, history, specification) {
            judgement.doubt(reason);
        }
    }
}

/// Whether only an observation can violate a guarantee. Other guarantees may use a result that the
/// model ignores.
fn needs_reads(code: &str) -> bool {
    matches!(Code::of(code), Code::Lin | Code::Delta | Code::Seq | Code::Caus | Code::Phantom)
        || is_of_sessions(code)
        || level_names().any(|(_, level)| level == code)
}
