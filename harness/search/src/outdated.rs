//! The rule for regressions that another revision has kept. Their seed may now give another run, which misses the bug.

use wrack_history::Verdict;
use wrack_history::seed::SEED_END;
use wrack_plain_text::text::name_of;
use wrack_runner::catalogue::DesignEntry;
use wrack_runner::{Case, determinism, parallel};
use wrack_scenario::Scenario;

/// The number of seeds that are tried after the one in the file.
const FURTHER_SEEDS: u64 = 20;

/// If the seed of an outdated regression does not show its anomaly, pins the first further seed that does. Whether there
/// is one or not, the scenario gets a notice.
///
/// Its anomaly is the one that a variant expects. If all variants must be valid, the bug was fixed, and any anomaly counts.
pub fn renew(scenario: &mut Scenario, design: &DesignEntry) {
    let Some(kept) = scenario.seed.filter(|_| is_outdated(scenario) && design.abilities.repeats)
    else {
        return;
    };
    let broken = scenario.variants.iter().find(|variant| variant.anomaly.is_some());
    let case = Case { scenario, design, variant: broken.unwrap_or(&scenario.variants[0]) };
    let shows_anomaly = |seed: &u64| match broken {
        Some(_) => case.until_found(*seed).found(),
        None => case.until_found(*seed).verdict == Verdict::Invalid,
    };
    if shows_anomaly(&kept) {
        return;
    }
    let further: Vec<u64> = (kept + 1..SEED_END).take(FURTHER_SEEDS as usize).collect();
    let found = parallel::map(&further, shows_anomaly).iter().position(|shows| *shows);
    let found = found.map(|place| further[place]);
    scenario.notice = Some(notice(case, kept, found));
    scenario.seed = found.or(Some(kept));
}

/// Files without a revision are from releases that did not write it, if they list their operations as kept files do.
fn is_outdated(scenario: &Scenario) -> bool {
    match scenario.revision {
        Some(revision) => revision != determinism::revision(),
        None => scenario.operations.is_some(),
    }
}

fn notice(Case { scenario, variant, .. }: Case<'_>, kept: u64, found: Option<u64>) -> String {
    let now = determinism::revision();
    let then =
        scenario.revision.map_or("an earlier revision".into(), |it| format!("revision {it}"));
    let anomaly = match &variant.anomaly {
        Some(code) => format!("the violation of {}", name_of(code)),
        None => "an anomaly".into(),
    };
    let further = match found {
        Some(seed) => format!("seed {} does, and runs in its place", scenario.whole_seed(seed)),
        None => {
            format!("nor do the next {FURTHER_SEEDS} seeds, so the file may no longer test its bug")
        }
    };
    format!(
        "{} was kept with {then} of the engine, and seed {} does not show {anomaly} with revision {now}; \
         {further}: write a `seed` that fails with the bug, and `revision = {now}`",
        scenario.path,
        scenario.whole_seed(kept)
    )
}
