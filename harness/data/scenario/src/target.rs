//! Targets: the nodes and clients that a fault affects.
//!
//! `"n1"`, `"client-2"`, `["n1", "n2"]`, `{ role = "leader" }`, `{ random = "follower" }`,
//! `{ count = 2 }`, `{ some = "minority" }` (or `majority`, `all`, `clients`), `{ source = true }`.

use serde_json::json;
use toml::de::DeValue;
use wrack_history::{SmolStr, Target};

use crate::diagnostic::Span;
use crate::fields::{Fields, Item, key_path};
use crate::findings::Findings;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::scope::{Scope, client_number};
use crate::value;

pub(crate) const FORMS: &[&str] = &[ROLE.name, RANDOM.name, COUNT.name, SOME.name, SOURCE.name];

/// The values of `some`.
pub(crate) const GROUPS: &[&str] = &[MINORITY, MAJORITY, ALL, CLIENTS];
const MINORITY: &str = "minority";
const MAJORITY: &str = "majority";
const ALL: &str = "all";
const CLIENTS: &str = "clients";

const ROLE_FORM: Form =
    Form::Named { name: "role", doc: "A role that nodes report.", form: &Form::Text };

const GROUP_FORM: Form = Form::Named {
    name: "group",
    doc: "A group of nodes or clients.",
    form: &Form::AnyOf(&[
        Form::Described(
            "The largest number of nodes that is less than half.",
            &Form::Choice(&[MINORITY]),
        ),
        Form::Described(
            "The smallest number of nodes that is more than half.",
            &Form::Choice(&[MAJORITY]),
        ),
        Form::Described("Every node.", &Form::Choice(&[ALL])),
        Form::Described("Every client.", &Form::Choice(&[CLIENTS])),
    ]),
};

pub(crate) const ROLE: Key = Key::required("role", ROLE_FORM, "The role of the node.");
pub(crate) const RANDOM: Key = Key::required("random", ROLE_FORM, "The role to pick a node from.");
pub(crate) const COUNT: Key =
    Key::required("count", Form::Whole(1, u32::MAX as i64), "The number of nodes.");
pub(crate) const SOME: Key = Key::required("some", GROUP_FORM, "The name of the group.");
pub(crate) const SOURCE: Key = Key::required(
    "source",
    Form::Custom(|_| json!({ "type": "boolean", "const": true })),
    "Selects the node that reported the fact.",
);
pub(crate) const FORM: Form = Form::Named {
    name: "target",
    doc: "The target of a fault.",
    form: &Form::AnyOf(&[
        Form::Described(
            "The node or client of this name; clients are named `client-1`, `client-2` and so on.",
            &Form::Text,
        ),
        Form::Described("All nodes and clients of these names.", &Form::NonEmptyList(&Form::Text)),
        Form::Described(
            "The node that has this role when the fault starts.",
            &Form::Table(&Table::of(&[ROLE])),
        ),
        Form::Described(
            "One node of this role, drawn at random.",
            &Form::Table(&Table::of(&[RANDOM])),
        ),
        Form::Described(
            "This number of nodes, drawn at random.",
            &Form::Table(&Table::of(&[COUNT])),
        ),
        Form::Described("A group.", &Form::Table(&Table::of(&[SOME]))),
        Form::Described(
            "The node whose fact triggered the fault; only with `on`.",
            &Form::Table(&Table::of(&[SOURCE])),
        ),
    ]),
};

const SIDE_FORM: Form =
    Form::Named { name: "side", doc: "One side of a partition.", form: &Form::NonEmptyList(&FORM) };

pub(crate) const GROUPS_FORM: Form = Form::Named {
    name: "groups",
    doc: "The sides of a partition.",
    form: &Form::NonEmptyList(&SIDE_FORM),
};

/// Reads a target, and reports one that can never match.
pub(crate) fn target<'a>(
    item: &'a Item<'a>,
    path: &str,
    findings: &'a Findings,
    scope: &Scope,
) -> Option<Target> {
    match item.get_ref() {
        DeValue::String(_) => match &named(item, path, findings, scope)?[..] {
            [one] => Some(Target::Node(one.clone())),
            all => Some(Target::Nodes(all.to_vec())),
        },
        DeValue::Array(_) => {
            let members = list(item, path, findings)?.iter();
            let names = members.map(|member| named(member, path, findings, scope));
            names.collect::<Option<Vec<_>>>().map(|names| Target::Nodes(names.concat()))
        }
        DeValue::Table(_) => table(Fields::of(item, path.into(), findings), scope),
        _ => {
            let expected = "a target such as \"n1\" or { role = \"leader\" }";
            findings.report(value::mismatch(item, expected).of_key(&key_path(path)));
            None
        }
    }
}

/// The node or client with this name, or all members of the region or service with this name.
pub(crate) fn named<'a>(
    item: &'a Item<'a>,
    path: &str,
    findings: &'a Findings,
    scope: &Scope,
) -> Option<Vec<SmolStr>> {
    let name = value::name(item).map_err(|mistake| mistake.of_key(&key_path(path)));
    if let Some(region) = name.as_ref().ok().and_then(|name| scope.regions.named(name)) {
        let members: Vec<SmolStr> = region.members().cloned().collect();
        if members.is_empty() && scope.are_regions_incomplete {
            return None;
        }
        if members.is_empty() {
            let title =
                format!("`{}` applies to nothing in the region `{}`", key_path(path), region.name);
            let mistake = ParseError::new(item.span(), title, "can never match");
            findings.report(mistake.help("check the `nodes` and `clients` of that region"));
            return None;
        }
        return Some(members);
    }
    let judged =
        name.and_then(|name| match scope.nodes_of(&name).or_else(|| only_node(&name, scope)) {
            Some(members) => Ok(members),
            None => scope.member(&name, item.span()).map(|()| vec![name]),
        });
    judged.map_err(|mistake| findings.report(mistake)).ok()
}

/// `api-1` also names the only node of `api`, so that a fault hits one node however many replicas there are.
fn only_node(name: &str, scope: &Scope) -> Option<Vec<SmolStr>> {
    let part = name.strip_suffix("-1")?;
    scope.nodes_of(part).filter(|nodes| scope.has_architecture && *nodes == [part])
}

fn table(mut fields: Fields, scope: &Scope) -> Option<Target> {
    let chosen = fields.form(FORMS);
    let target = chosen.and_then(|(form, item)| {
        let target = fields.keep(form, read_form(form, item, scope))?;
        fields.accept(can_match(&target, item.span(), scope)).map(|()| target)
    });
    fields.finish();
    target
}

fn read_form(form: &str, item: &Item, scope: &Scope) -> Result<Target, ParseError> {
    Ok(match form {
        _ if form == ROLE.name => Target::Role(scope.reported_role(value::name(item)?)),
        _ if form == RANDOM.name => Target::Random(scope.reported_role(value::name(item)?)),
        _ if form == COUNT.name => Target::Count(COUNT.whole(item)? as u32),
        _ if form == SOME.name => match value::choice(item, GROUPS)?.as_str() {
            MINORITY => Target::Minority,
            MAJORITY => Target::Majority,
            ALL => Target::All,
            _ => Target::Clients,
        },
        _ if value::flag(item)? => Target::Source,
        _ => {
            let title = "`source = false` selects no node";
            return Err(ParseError::new(item.span(), title, "write `true`"));
        }
    })
}

fn can_match(target: &Target, span: Span, scope: &Scope) -> Result<(), ParseError> {
    let nodes = scope.nodes.as_ref().map(|nodes| nodes.len() as u32);
    match (target, nodes) {
        (Target::Role(role) | Target::Random(role), _) => scope.role(role, span),
        (Target::Count(count), Some(nodes)) if *count > nodes => {
            let title = format!("there are fewer than {count} nodes");
            Err(ParseError::new(span, title, format!("the design has {nodes}")))
        }
        (Target::Minority, Some(nodes)) if nodes < 3 => {
            let title = format!("a design with {nodes} nodes has no minority");
            Err(ParseError::new(span, title, "can never match"))
        }
        _ => Ok(()),
    }
}

/// Reads groups of targets: the sides of a partition.
pub(crate) fn groups<'a>(
    item: &'a Item<'a>,
    path: &str,
    findings: &'a Findings,
    scope: &Scope,
) -> Option<Vec<Vec<Target>>> {
    let sides = list(item, path, findings)?;
    let side = |side: &'a Item<'a>| {
        let members = list(side, path, findings)?;
        let one = |member| target(member, path, findings, scope);
        // Reads all members before it returns, so that every mistake is reported.
        let read = members.iter().map(one).collect::<Vec<_>>();
        read.into_iter().collect::<Option<Vec<_>>>()
    };
    let read = sides.iter().map(side).collect::<Vec<_>>();
    read.into_iter().collect()
}

/// The items of an array that must not be empty.
fn list<'a>(item: &'a Item<'a>, path: &str, findings: &Findings) -> Option<&'a [Item<'a>]> {
    let array = item.get_ref().as_array();
    let mistake = match array {
        Some(array) if !array.is_empty() => return Some(array),
        Some(_) => ParseError::new(item.span(), "an empty group", "name at least one"),
        None => value::mismatch(item, "groups such as [[\"n1\", \"n2\"], [\"n3\"]]"),
    };
    findings.report(mistake.of_key(&key_path(path)));
    None
}

/// The number of nodes that the target selects, not counting clients.
pub(crate) fn extent(target: &Target, nodes: &[SmolStr]) -> usize {
    match target {
        Target::Node(name) => usize::from(nodes.contains(name)),
        Target::Nodes(names) => names.iter().filter(|name| nodes.contains(name)).count(),
        Target::Role(_) | Target::Random(_) | Target::Source => 1,
        Target::Count(count) => *count as usize,
        Target::Minority => nodes.len().saturating_sub(1) / 2,
        Target::Majority => nodes.len() / 2 + 1,
        Target::All => nodes.len(),
        Target::Clients => 0,
    }
}

/// Whether a [fixed](is_fixed) target includes this node or client.
pub(crate) fn includes(target: &Target, member: &str) -> bool {
    match target {
        Target::Node(name) => name == member,
        Target::Nodes(names) => names.iter().any(|name| name == member),
        Target::Clients => client_number(member).is_some(),
        Target::All => client_number(member).is_none(),
        _ => false,
    }
}

/// Whether the target selects the same nodes each time it is resolved.
pub(crate) fn is_fixed(target: &Target) -> bool {
    matches!(target, Target::Node(_) | Target::Nodes(_) | Target::All | Target::Clients)
}

#[cfg(test)]
mod tests {
    use crate::testing::check;

    fn crash(target: &str, expected: &str) {
        let fault = "[[fault]]\nkind = \"crash\"\nat = \"5s\"\nfor = \"1s\"";
        check(&format!("{fault}\ntarget = {target}"), expected);
    }

    #[test]
    fn a_target_that_does_not_exist_is_rejected() {
        crash("«\"n6\"»", "unknown node `n6`\nthere are: `n1`, `n2`, `n3`, `n4`, `n5`");
        crash(
            "«\"client-6\"»",
            "there is no client `client-6`\nthe clients are `client-1` to `client-5`",
        );
        crash("«\"client-0\"»", "there is no client `client-0`");
        crash("{ count = «6» }", "there are fewer than 6 nodes\nthe design has 5");
        crash("{ count = «0» }", "`fault.target.count`: 0 is out of bounds");
    }

    #[test]
    fn a_role_or_a_group_in_place_of_a_node_is_recognised() {
        crash("«\"leader\"»", "unknown node `leader`\nfor a role write { role = \"leader\" }");
        crash(
            "«\"minority\"»",
            "unknown node `minority`\nfor a group write { some = \"minority\" }",
        );
    }

    #[test]
    fn a_role_that_the_design_does_not_report_is_refused() {
        crash(
            "{ role = «\"primary\"» }",
            "unknown role `primary` of `raft`\nthere are: `leader`, `follower`, `candidate`",
        );
        crash(
            "{ random = «\"folower\"» }",
            "unknown role `folower` of `raft`\ndid you mean `follower`?",
        );
    }

    #[test]
    fn a_target_has_one_form() {
        crash("{ role = \"leader\", count = «2» }", "`role` and `count` cannot be combined");
        crash("«{}»", "`fault.target` needs one of `role`, `random`, `count`, `some`, `source`");
        crash(
            "{ some = «\"few\"» }",
            "`fault.target.some`: unknown value `few`\nthere are: `minority`",
        );
        crash("{ source = «false» }", "`fault.target.source`: `source = false` selects no node");
        crash(
            "«5»",
            "`fault.target`: expected a target such as \"n1\" or { role = \"leader\" }, found a whole number",
        );
    }

    #[test]
    fn the_source_of_a_fact_needs_a_fact() {
        crash(
            "«{ source = true }»",
            "`source` is the node that reported a fact, but this fault starts at a fixed time\nstart it with `on",
        );
    }

    #[test]
    fn a_design_with_two_nodes_has_no_minority() {
        check(
            "[design]\nname = \"raft\"\nnodes = 2\n[[fault]]\nkind = \"partition\"\nat = \"1s\"\ntarget = { some = «\"minority\"» }",
            "a design with 2 nodes has no minority",
        );
    }

    #[test]
    fn groups_hold_targets_that_exist() {
        let groups = |value: &str, expected: &str| {
            let fault = "[[fault]]\nkind = \"partition\"\nshape = \"groups\"\nat = \"5s\"";
            check(&format!("{fault}\ngroups = {value}"), expected);
        };
        groups("[[\"n1\", «\"n9\"»], [\"n3\"]]", "unknown node `n9`");
        groups("«[]»", "`fault.groups`: an empty group");
        groups(
            "[«\"n1\"»]",
            "`fault.groups`: expected groups such as [[\"n1\", \"n2\"], [\"n3\"]], found a string",
        );
    }
}
