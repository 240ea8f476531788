//! What the result of an SLO from an OpenSLO file says about its origin.

use wrack_history::run::Slo;
use wrack_scenario::{Objective, Scenario};

use crate::clients::remark;

/// Adds the SLO's own name. If Wrack measured other requests than its queries select, the SLO is neither met nor missed.
pub(super) fn qualified(slo: Slo, objective: &Objective, scenario: &Scenario) -> Slo {
    let Some(imported) = &objective.imported else { return slo };
    let name = &imported.name;
    let of_regions = imported.region_selectors.iter().filter(|_| !scenario.regions.is_empty());
    let unapplied = Vec::from_iter(imported.selectors.iter().chain(of_regions).map(String::as_str));
    if unapplied.is_empty() {
        return remark(slo, &format!("this is the SLO `{name}`"));
    }
    let annotation = if imported.selectors.is_empty() { "wrack-region" } else { "wrack-function" };
    let observed = format!(
        "the SLO `{name}` counts only {}, and Wrack cannot tell which requests those are: add the annotation \
         `{annotation}`, or `wrack-ignore-labels` if they are the whole workload",
        unapplied.join(", ")
    );
    Slo { met: None, measured: None, pooled: None, observed, ..slo }
}
