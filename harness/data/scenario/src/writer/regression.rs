//! Writes `[regression]`.

use super::values::quoted;
use super::{Lines, paragraphs};
use crate::regression::{CallSite, Regression};
use crate::sections::regression;

/// Empty if nothing is known. A variation belongs to a command line, and is left out.
pub(super) fn section(regression: &Regression) -> String {
    let Regression { anomaly, assertion, rate, stretches, processors, sites, variation: _ } =
        regression;
    let Lines(keys) = Lines::default()
        .optional(regression::ANOMALY.name, anomaly.as_deref().map(quoted))
        .optional(regression::ASSERTION.name, assertion.as_deref().map(quoted))
        .optional(regression::FAILED.name, rate.map(|rate| rate.failed))
        .optional(regression::VARIATIONS.name, rate.map(|rate| rate.variations))
        .optional(regression::PROCESSORS.name, *processors)
        .optional(regression::STRETCH.name, stretches.then_some(true));
    let head = (!keys.is_empty()).then(|| Lines::table(&[regression::SECTION.name]).0 + &keys);
    paragraphs(head.into_iter().chain(sites.iter().map(site)).collect())
}

fn site(CallSite { point, program, act, functions }: &CallSite) -> String {
    let functions = Vec::from_iter(functions.iter().map(|name| quoted(name))).join(", ");
    Lines::array_table(&[regression::SECTION.name, regression::SITE.name])
        .key(regression::POINT.name, quoted(point))
        .key(regression::PROGRAM.name, quoted(program))
        .key(regression::ACTION.name, quoted(act.name()))
        .key(regression::FUNCTIONS.name, format!("[{functions}]"))
        .0
}
