//! Finds out whether all systems of a gate start, before it deletes the results of an earlier gate.

use std::collections::BTreeSet;

use wrack_runner::Case;

use super::parts::{Placed, Search};
use crate::cli;
use crate::commands::causes::with_logs_in;
use crate::commands::run;
use crate::commands::system::smoke_test_for_sweep;
use crate::commands::work::{self, SharedCase};
use crate::exit::Failure;

/// Runs the smoke test of each system once.
///
/// Errors: a system does not start, or its description does not fit it.
pub(super) fn verify(
    placed: &[Placed],
    search: Option<&Search>,
    options: &cli::Gate,
) -> Result<(), Failure> {
    let mut cases = Vec::new();
    for (designs, scenarios) in placed {
        cases.extend(run::cases(designs, scenarios, "all")?);
    }
    // A search begins with its own smoke test.
    if !cases.is_empty() {
        cases.extend(search.filter(|search| search.runs).map(Search::case));
    }
    let mut systems = BTreeSet::new();
    cases.retain(|case| {
        case.design.abilities.has_smoke_test && systems.insert(case.scenario.design.clone())
    });
    let seed = options.seeds.as_ref().map_or(0, |seeds| seeds.start);
    for case in cases {
        // In the output folder, these logs would overwrite an earlier result's logs.
        let logs =
            tempfile::tempdir().map_err(|error| Failure::file("a temporary folder", error))?;
        let scenario = &with_logs_in(logs.path(), case.scenario);
        let case = SharedCase::of(Case { scenario, ..case });
        if let Err(failure) =
            work::wait_for(case.task(move |case| smoke_test_for_sweep(case, seed)))?
        {
            // The error refers to the logs.
            let _ = logs.keep();
            return Err(failure);
        }
    }
    Ok(())
}
