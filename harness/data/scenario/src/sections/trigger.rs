//! `at` and `on`: when the first occurrence of a fault starts.

use wrack_history::catalogue::ParameterInfo;
use wrack_history::{Target, When};

use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::target;
use crate::value;

pub(crate) const NTH: ParameterInfo = ParameterInfo::integer(
    "nth",
    (1, u32::MAX as i64),
    1,
    "Which of these facts triggers the fault. Default: 1.",
);
pub(crate) const AFTER: ParameterInfo =
    ParameterInfo::duration("after", 0, "The delay after the fact. Default: 0s.");
/// Keys of `on`, beside `fact` and `by`.
const KEYS: &[ParameterInfo] = &[NTH, AFTER];

const FACT_FORM: Form = Form::Named {
    name: "fact",
    doc: "`role.ROLE`, a fact of the design, or one of every node.",
    form: &Form::Text,
};

pub(crate) const FACT: Key = Key::required("fact", FACT_FORM, "The name of the fact.");
pub(crate) const BY: Key = Key::optional(
    "by",
    target::FORM,
    "The node that reports the fact, by name or role. Default: any node.",
);
const TRIGGER_FORM: Form = Form::Named {
    name: "trigger",
    doc: "The fact that triggers a fault.",
    form: &Form::Table(&Table::of(&[FACT, BY]).with_parameters(KEYS)),
};

pub(crate) const AT: Key =
    Key::optional("at", form::DURATION, "The start, as a time since the run began.");
pub(crate) const ON: Key =
    Key::optional("on", TRIGGER_FORM, "The fact to wait for, instead of a fixed time.");
pub(crate) const TABLE: Table = Table::of(&[AT, ON]);

/// Reads `at` or `on`; exactly one of them is required.
pub(crate) fn when(fields: &mut Fields, scope: &Scope) -> Option<When> {
    match fields.one_of(&[AT.name, ON.name])? {
        (key, item) if key == AT.name => fields.keep(AT.name, value::duration(item)).map(When::At),
        (_, item) => on_fact(Fields::of(item, fields.path_of(ON.name), fields.findings), scope),
    }
}

fn on_fact(mut fields: Fields, scope: &Scope) -> Option<When> {
    let fact = fields.look_up(FACT.name, |name, span| scope.fact(&name, span).map(|()| name));
    let by = fields.get(BY.name).map(|item| by(item, &fields, scope));
    let given = parameters::read(&mut fields, KEYS, scope);
    fields.finish();
    let by = match by {
        Some(by) => Some(by?),
        None => None,
    };
    let (nth, delay_ns) = (given.integer(NTH.name) as u32, given.duration(AFTER.name));
    given.sound.then_some(When::OnFact { fact: fact?, by, nth, delay_ns })
}

/// Reads the node that reports the fact: by name, or by role.
fn by<'a>(item: &'a Item<'a>, fields: &Fields<'a>, scope: &Scope) -> Option<Target> {
    let target = target::target(item, &fields.path_of(BY.name), fields.findings, scope)?;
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
