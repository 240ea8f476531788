//! Scores the causes that Wrack gives, without a reader.
//!
//! Each broken variant marks the steps in which its faulty branch runs ([`wrack_sim::flaw`]), and the explanation cannot
//! see these marks. A cause is right if it blames a marked step on the path of the failing value, and wrong if it blames
//! any other step. A third of the variants is held out, so that a score on them shows more than tuning.
//!
//! Causes have been tuned on all of those variants by now. [`plant`] makes thousands of new bugs, which mark their own steps.

mod failures;
mod grade;
mod plant;
mod totals;
mod variants;

pub use failures::{Search, SeedCache};
pub use grade::{Grade, Scored, marks};
pub use plant::plant;
pub use totals::Totals;
pub use variants::{Library, Variant};

use wrack_runner::parallel;

/// Finds failing runs of each variant, and scores their causes. Both happen on all cores. `report` gets each run as soon
/// as it is scored.
pub fn score(
    library: &Library,
    variants: &[Variant],
    search: Search,
    cache: &SeedCache,
    report: &(dyn Fn(&Scored) + Sync),
) -> Vec<Scored> {
    let failures = parallel::map(variants, |variant| search.failures(library, *variant, cache));
    let failures = Vec::from_iter(failures.into_iter().flatten());
    parallel::map(&failures, |failure| {
        let scored = grade::score(library, failure, search);
        report(&scored);
        scored
    })
}
