//! Writes `[regression]`.

use super::values::quoted;
use super::{Lines, paragraphs};
use crate::regression::{CallSite, Regression};

/// Empty if nothing is known. A variation belongs to a command line, and is left out.
pub(super) fn section(regression: &Regression) -> String {
    let Regression { anomaly, assertion, rate, stretches, processors, sites, variation: _ } =
        regression;
    let Lines(keys) = Lines::default()
        .optional("anomaly", anomaly.as_deref().map(quoted))
        .optional("assertion", assertion.as_deref().map(quoted))
        .optional("failed", rate.map(|rate| rate.failed))
        .optional("variations", rate.map(|rate| rate.variations))
        .optional("processors", *processors)
        .optional("stretch", stretches.then_some(true));
    let head = (!keys.is_empty()).then(|| format!("[regression]\n{keys}"));
    paragraphs(head.into_iter().chain(sites.iter().map(site)).collect())
}

fn site(CallSite { point, program, act, functions }: &CallSite) -> String {
    let functions = Vec::from_iter(functions.iter().map(|name| quoted(name))).join(", ");
    Lines::of("[[regression.site]]")
        .key("point", quoted(point))
        .key("program", quoted(program))
        .key("action", quoted(act.name()))
        .key("functions", format!("[{functions}]"))
        .0
}
