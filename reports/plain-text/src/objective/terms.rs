//! How SLOs count for the result of a variant, in words. Single runs and groups of seeds use the same sentences.

use wrack_history::run::Slo;
use wrack_history::setting::percent;
use wrack_history::slo_terms::{LOST, LossRemedy, SloExemption, SloTerms};
use wrack_history::{Run, SmolStr, Verdict};

use crate::text;

/// The reason why a run has no value for any SLO.
pub const NOT_MEASURED: &str = "the run did not complete";

/// What limits a valid verdict if the scenario only asks about SLOs.
pub const BARELY_TESTED: &str =
    "consistency was barely tested: too few reads and writes overlapped each other or the faults";

/// Why the SLOs of a variant do not decide its result.
pub fn exemption(exemption: SloExemption, variant: &str) -> String {
    match exemption {
        SloExemption::Control => format!(
            "SLOs not judged, as this variant is meant to fail; `--set variant={variant}` judges them"
        ),
        SloExemption::Incident => format!(
            "SLOs only warn, because the expected violation contradicts them; to enforce the others, \
             list the expected misses under `misses` in [variants.{variant}]"
        ),
        SloExemption::KnownBug => "SLOs only warn, because a known bug is expected".into(),
        SloExemption::EarlierRelease => {
            "SLOs only warn, because an earlier release ran these seeds".into()
        }
    }
}

/// How to declare missed SLOs as a part of the expected anomaly.
pub fn how_to_expect_misses<'a>(variant: &str, names: impl Iterator<Item = &'a String>) -> String {
    let names = Vec::from_iter(names.map(|name| format!("{name:?}"))).join(", ");
    format!(
        "if that is part of the expected failure, set `misses = [{names}]` in [variants.{variant}]"
    )
}

/// What to write if a variant that must be valid has lost writes that an SLO allows. `foreign` are all unexpected anomalies.
pub fn how_to_accept_loss<'a>(
    terms: &SloTerms,
    variant: &str,
    foreign: impl Iterator<Item = &'a SmolStr>,
) -> Option<String> {
    let remedy = terms.loss_remedy?;
    let (lost, others): (Vec<_>, Vec<_>) = foreign.partition(|code| *code == LOST);
    if lost.is_empty() {
        return None;
    }
    let mut keys = format!("`expect = \"{}\"`", text::name_of(LOST));
    if !others.is_empty() && remedy != LossRemedy::System {
        let follow = |code: &&SmolStr| {
            format!("{{ code = \"{}\", because = \"writes are lost\" }}", text::name_of(code))
        };
        let follows = Vec::from_iter(others.iter().map(follow)).join(", ");
        keys += &format!(" and `follows = [{follows}]`");
    }
    let place = match remedy {
        LossRemedy::Variant => format!("[variants.{variant}]"),
        LossRemedy::VariantBeyondModel => {
            format!("[variants.{variant}], and `beyond_model = true` in [phases]")
        }
        LossRemedy::System => "the description of the system".into(),
    };
    Some(format!(
        "the lost-writes SLO allows some loss, but the scenario expects none; to let the SLO decide, \
         set {keys} in {place}"
    ))
}

/// All of these sentences that apply to one run.
pub(super) fn notes(run: &Run) -> Vec<String> {
    let terms = &run.slo_terms;
    let mut notes = Vec::new();
    let is_missed = |slo: &&Slo| slo.met == Some(false);
    let has_surprise = super::unmet(run).any(|(_, slo)| !run.expects_miss(slo));
    match terms.exemption {
        // Game days and comparisons measure them anyway.
        Some(SloExemption::Control) if !run.slos.is_empty() => {}
        Some(SloExemption::Control) => notes.push(exemption(SloExemption::Control, &run.variant)),
        _ if run.slos.is_empty() && !terms.targets.is_empty() => {
            notes.push(format!("SLOs not judged: {NOT_MEASURED}"));
        }
        Some(reason) if has_surprise => notes.push(exemption(reason, &run.variant)),
        _ => {}
    }
    for slo in run.slos.iter().filter(is_missed) {
        if let Some(share) = terms.share_of(&slo.name) {
            notes.push(format!(
                "only {} of seeds must meet the {} SLO, so this run alone does not decide it",
                percent(share),
                slo.name
            ));
        }
    }
    notes.extend(how_to_accept_loss(terms, &run.variant, run.foreign.iter()));
    if run.is_barely_tested && run.verdict == Verdict::Valid {
        notes.push(BARELY_TESTED.into());
    }
    notes
}
