//! Finds annotations that select other requests than the queries of their SLO.
//!
//! The words in a selector are only a hint: a search can be a `POST`. So the SLO is unknown, and the file is not refused.

use super::query::says;
use crate::Scenario;
use crate::slo::Objective;

const READS: &[&str] = &["get", "gets", "read", "reads", "select"];
const WRITES: &[&str] = &[
    "add", "append", "cas", "delete", "deletes", "insert", "patch", "post", "put", "puts",
    "update", "write", "writes",
];
const NEGATIONS: &[&str] = &["!=", "!~", "<>", " not in", " not like"];

impl Scenario {
    /// Why an imported SLO cannot be judged, if an annotation contradicts one of its selectors.
    pub fn contradicted_selector(&self, slo: &Objective) -> Option<String> {
        let imported = slo.imported.as_ref()?;
        imported.annotated_selectors.iter().find_map(|selector| {
            Some(format!(
                "the SLO `{}` counts only {selector}, but its annotation is `{}`: correct the annotation, or name \
                 the label in `wrack-ignore-labels`",
                imported.name,
                self.contradicting(slo, selector)?
            ))
        })
    }

    /// The annotation that contradicts this selector, if one does.
    fn contradicting(&self, slo: &Objective, selector: &str) -> Option<String> {
        if let Some(function) = &slo.function
            && excludes_function(selector, function)
        {
            return Some(format!("wrack-function: {function}"));
        }
        let region = slo.selection.region.as_deref()?;
        let is_excluded = if is_negative(selector) {
            names_region(selector, region)
        } else {
            // The scenario may have other names for its regions than the monitoring system.
            let names_any = self.regions.iter().any(|other| names_region(selector, &other.name));
            names_any && !names_region(selector, region)
        };
        is_excluded.then(|| format!("wrack-region: {region}"))
    }
}

fn excludes_function(selector: &str, function: &str) -> bool {
    // The words in a path, as in `/post/7`, are rarely verbs.
    if selector.contains('/') {
        return false;
    }
    let is_read = says(function, READS);
    if is_negative(selector) {
        // Excluding one way to write, such as `DELETE`, leaves the others.
        return says(selector, if is_read { READS } else { std::slice::from_ref(&function) });
    }
    let selects_reads = says(selector, READS);
    let selects_writes = says(selector, WRITES);
    if is_read {
        return selects_writes && !selects_reads;
    }
    says(function, WRITES) && selects_reads && !selects_writes
}

fn is_negative(selector: &str) -> bool {
    let selector = selector.to_lowercase();
    selector.starts_with('!') || NEGATIONS.iter().any(|negation| selector.contains(negation))
}

/// Whether a selector names the region or a zone of it, such as `eu-west-1` for `eu`.
fn names_region(selector: &str, region: &str) -> bool {
    let mut words =
        selector.split(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter));
    words.any(|word| {
        word.strip_prefix(region).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
    })
}
