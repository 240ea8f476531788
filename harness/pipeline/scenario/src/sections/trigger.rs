//! `at` and `on`: when the first occurrence of a fault starts.

use wrack_history::catalogue::ParameterInfo;
use wrack_history::{Target, When};

use crate::fields::{Fields, Item};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::target;
use crate::value;

/// Keys of `on`, beside `fact` and `by`.
pub(crate) const KEYS: &[ParameterInfo] = &[
    ParameterInfo::integer(
        "nth",
        (1, u32::MAX as i64),
        1,
        "Which of these facts triggers the fault, counted from 1.",
    ),
    ParameterInfo::duration("after", 0, "The delay after the fact."),
];

/// Reads `at` or `on`; exactly one of them is required.
pub(crate) fn when(fields: &mut Fields, scope: &Scope) -> Option<When> {
    match fields.one_of(&["at", "on"])? {
        ("at", item) => fields.keep("at", value::duration(item)).map(When::At),
        (_, item) => on_fact(Fields::of(item, fields.path_of("on"), fields.findings), scope),
    }
}

fn on_fact(mut fields: Fields, scope: &Scope) -> Option<When> {
    let fact = fields.look_up("fact", |name, span| scope.fact(&name, span).map(|()| name));
    let by = fields.get("by").map(|item| by(item, &fields, scope));
    let given = parameters::read(&mut fields, KEYS, scope);
    fields.finish();
    let by = match by {
        Some(by) => Some(by?),
        None => None,
    };
    let (nth, delay_ns) = (given.integer("nth") as u32, given.duration("after"));
    given.sound.then_some(When::OnFact { fact: fact?, by, nth, delay_ns })
}

/// Reads the node that reports the fact: by name, or by role.
fn by<'a>(item: &'a Item<'a>, fields: &Fields<'a>, scope: &Scope) -> Option<Target> {
    let target = target::target(item, &fields.path_of("by"), fields.findings, scope)?;
    let is_node = match &target {
        Target::Node(name) => !name.starts_with("client-"),
        other => matches!(other, Target::Role(_)),
    };
    if !is_node {
        let title = format!("`by` cannot be {target}");
        let label = "must be one node or { role = … }";
        fields.report(ParseError::new(item.span(), title, label));
        return None;
    }
    Some(target)
}

#[cfg(test)]
mod tests {
    use crate::testing::check;

    fn crash(lines: &str, expected: &str) {
        check(&format!("[[fault]]\nkind = \"crash\"\ntarget = \"n1\"\n{lines}"), expected);
    }

    #[test]
    fn a_fault_starts_at_a_time_or_on_a_fact() {
        check("«[[fault]]»\nkind = \"crash\"\ntarget = \"n1\"", "`fault` needs one of `at`, `on`");
        crash("at = \"5s\"\non = «{ fact = \"booted\" }»", "`at` and `on` cannot be combined");
        crash(
            "at = «5»",
            "`fault.at`: expected a duration such as \"150ms\", found a whole number",
        );
        crash("on = «\"booted\"»", "`fault.on`: expected a table, found a string");
    }

    #[test]
    fn a_fact_is_one_that_nodes_can_report() {
        crash(
            "on = { fact = «\"role.leadr\"» }",
            "unknown fact `role.leadr`\ndid you mean `role.leader`?\nthere are: `raft.snapshot`",
        );
        crash("on = «{ nth = 2 }»", "missing key `fact` in `fault.on`");
        crash("on = { fact = \"booted\", nth = «0» }", "`fault.on.nth`: 0 is out of bounds");
        crash("on = { fact = \"booted\", «delay» = \"1s\" }", "unknown key `delay` in `fault.on`");
    }

    #[test]
    fn a_fact_is_reported_by_one_node() {
        crash("on = { fact = \"booted\", by = «\"n9\"» }", "unknown node `n9`");
        crash("on = { fact = \"booted\", by = «{ some = \"all\" }» }", "`by` cannot be all nodes");
        crash("on = { fact = \"booted\", by = «\"client-1\"» }", "`by` cannot be client-1");
    }
}
