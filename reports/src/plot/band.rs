//! Faults as shaded bands over time.

use wrack_history::Run;
use wrack_history::fault::ResolvedFault;

use super::time::TimeAxis;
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

/// The time spans in which any fault is active. Overlapping faults are merged into one area.
pub(super) fn covered(bands: &[Band], axis: &TimeAxis) -> Vec<(u64, u64)> {
    super::merged(bands.iter().map(|band| axis.visible(band.from_ns, band.to_ns)).collect(), 0)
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

#[cfg(test)]
mod tests {
    use wrack_history::Run;
    use wrack_history::run::Phases;

    use super::*;

    #[test]
    fn overlapping_faults_are_one_area() {
        let band = |(from_ns, to_ns)| Band { from_ns, to_ns, ..Band::default() };
        let phases = Phases { end_ns: 1_000, ..Phases::default() };
        let axis = TimeAxis::of(&Run { phases, ..Run::default() });
        let bands = [(500, 600), (100, 300), (200, 250), (300, 400)].map(band);
        assert_eq!(covered(&bands, &axis), [(100, 400), (500, 600)]);
        assert!(covered(&[], &axis).is_empty());
    }
}
