//! Faults as shaded bands over time.

use wrack_history::Run;
use wrack_history::fault::ResolvedFault;

use crate::text;

/// Maximum number of faults that are drawn and listed; the others are counted.
pub(crate) const FAULTS_MAX: usize = 200;

/// Maximum length of a fault's description.
const DETAIL_CHARS_MAX: usize = 160;

/// One fault, as all drawings show it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Band {
    /// The fault's number in the table of faults: `F1`.
    pub(crate) label: String,
    /// Its name in the catalogue.
    pub(crate) kind: String,
    /// The affected nodes and parameters.
    pub(crate) detail: String,
    /// The measured effect, with its unit.
    pub(crate) effect: String,
    /// The tooltip.
    pub(crate) words: String,
    /// When it was injected.
    pub(crate) from_ns: u64,
    /// When it was healed or had its last effect.
    pub(crate) to_ns: u64,
    /// Whether the effect is above 0.
    pub(crate) had_effect: bool,
}

impl Band {
    /// `F1 partition`.
    pub(crate) fn name(&self) -> String {
        format!("{} {}", self.label, self.kind)
    }
}

/// The label of a fault by its position in the run.
pub(crate) fn label(position: usize) -> String {
    format!("F{}", position + 1)
}

/// The faults that were injected.
pub(crate) fn bands(run: &Run) -> Vec<Band> {
    run.faults
        .iter()
        .enumerate()
        .take(FAULTS_MAX)
        .filter_map(|(position, fault)| band(position, fault))
        .collect()
}

/// A fault without a heal ends with its last effect, or immediately if it had none.
fn band(position: usize, fault: &ResolvedFault) -> Option<Band> {
    let from_ns = fault.injected_ns?;
    let last_effect = fault.effect_span_ns.map(|(_, last)| last);
    let to_ns = fault.healed_ns.or(last_effect).unwrap_or(from_ns);
    let (label, kind) = (label(position), text::label(&fault.kind));
    let detail = wrack_plain_text::fault::detail(fault);
    Some(Band {
        words: format!("{label} {kind}: {}", text::label(&detail)),
        effect: text::effect(fault.effect, &text::label(&fault.unit)),
        detail: text::clip(&detail, DETAIL_CHARS_MAX),
        label,
        kind,
        from_ns,
        to_ns: to_ns.max(from_ns),
        had_effect: fault.effect > 0,
    })
}
