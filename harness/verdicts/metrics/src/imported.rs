//! What the result of an SLO from an OpenSLO file says about its origin.

use wrack_history::run::Slo;
use wrack_scenario::{Objective, Scenario};

use crate::clients::remark;

/// Adds the SLO's own name. If Wrack measured other requests than its queries select, the SLO is neither met nor missed.
pub(super) fn qualified(slo: Slo, objective: &Objective, scenario: &Scenario) -> Slo {
    let Some(imported) = &objective.imported else { return slo };
    if let Some(observed) = scenario.contradicted_selector(objective) {
        return Slo { met: None, measured: None, pooled: None, observed, ..slo };
    }
    let name = &imported.name;
    let of_regions = imported.region_selectors.iter().filter(|_| !scenario.regions.is_empty());
    let unapplied =
        imported.selectors.iter().chain(of_regions).chain(&imported.unsupported_selectors);
    let unapplied = Vec::from_iter(unapplied.map(String::as_str));
    if unapplied.is_empty() {
        let scope = if counts_only_successes(objective) {
            ", which counts only successful requests"
        } else {
            ""
        };
        return remark(slo, &format!("this is the SLO `{name}`{scope}"));
    }
    let alternative = if !imported.unsupported_selectors.is_empty() {
        ""
    } else if imported.selectors.is_empty() {
        "`wrack-region`, or "
    } else {
        "`wrack-function`, or "
    };
    let observed = format!(
        "the SLO `{name}` counts only {}, and Wrack cannot tell which requests those are: add the annotation \
         {alternative}`wrack-ignore-labels` if they are the whole workload",
        unapplied.join(", ")
    );
    Slo { met: None, measured: None, pooled: None, observed, ..slo }
}

/// Whether the query of a latency SLO excludes the requests that failed.
pub(super) fn counts_only_successes(objective: &Objective) -> bool {
    objective.imported.as_ref().is_some_and(|imported| !imported.success_selectors.is_empty())
}
