//! Reads `join` and `leave`, and tells scenarios the parameters of a system's own faults.

use wrack_history::catalogue::{
    DefaultSetting, FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind,
};

use super::filled;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::system::{
    BACKGROUND, JOIN, Join, Kind, LEAVE, NODES_MAX, OPERATION, PEER, ROLLBACK, System, UPGRADE,
    WITHHOLD,
};
use crate::value;

const SPARES: Key = Key::optional(
    "spares",
    Form::Whole(0, NODES_MAX - 1),
    "The number of further members that do not run until they join; 1 if absent.",
);
const BEFORE: Key = Key::optional(
    "before",
    form::PLAIN_WORDS,
    "An idempotent command that announces the member, before it starts with an empty data folder.",
);
const COMMAND: Key = Key::optional(
    "command",
    form::PLAIN_WORDS,
    "The command that starts the member; that of its service if absent.",
);
const AFTER: Key = Key::optional(
    "after",
    form::PLAIN_WORDS,
    "An idempotent command that completes the join, once the member is ready.",
);
const JOIN_FORM: Form = Form::Named {
    name: "join",
    doc: "How a member joins the running system. In its commands, {peer} is another member.",
    form: &Form::Table(&Table::of(&[SPARES, BEFORE, COMMAND, AFTER])),
};

pub(crate) const JOIN_KEY: Key =
    Key::optional(JOIN, JOIN_FORM, "How a member joins the running system.");
pub(crate) const LEAVE_KEY: Key = Key::optional(
    LEAVE,
    form::PLAIN_WORDS,
    "An idempotent command that removes a member from the running system. {peer} is another \
     member.",
);
pub(crate) const TABLE: Table = Table::of(&[JOIN_KEY, LEAVE_KEY]);

/// Adds both keys and the spares to a kind.
pub(super) fn membership(fields: &mut Fields, kind: Kind, names: &[&str]) -> Kind {
    let names = &[names, &[PEER]].concat();
    let leave = fields.parse(LEAVE_KEY, |item| filled(item, names));
    let Some(item) = fields.get(JOIN_KEY.name) else { return Kind { leave, ..kind } };
    let join = join(fields.section(JOIN_KEY.name), names);
    let count = kind.members.len() + join.spares;
    if join.spares == 0 && fields.get(LEAVE_KEY.name).is_none() {
        let mistake = ParseError::new(item.span(), "no member can ever join", "has no spares");
        fields.report(mistake.help("raise `spares`, or add `leave`"));
    } else if count > NODES_MAX as usize {
        let title = format!("`nodes` and `spares` are more than {NODES_MAX} members");
        fields.report(ParseError::new(item.span(), title, "lower one of them"));
    }
    Kind { members: 0..count, join: Some(join), leave, ..kind }
}

fn join(mut fields: Fields, names: &[&str]) -> Join {
    // One spare too many is reported by the caller, which can name the total.
    let spares = fields.read(SPARES.name, |item| value::whole(item, 0, NODES_MAX)).unwrap_or(1);
    let [before, command, after] = [BEFORE.name, COMMAND.name, AFTER.name]
        .map(|key| fields.read(key, |item: &Item| filled(item, names)));
    fields.finish();
    Join { spares: spares as usize, before, command, after }
}

/// Whether a key of these kinds defines the fault with this name.
pub(super) fn defines(kinds: &[Kind], name: &str) -> bool {
    kinds
        .iter()
        .any(|kind| name == JOIN && kind.join.is_some() || name == LEAVE && kind.leave.is_some())
}

/// A fault that only this system has, as scenarios see it. Its memory is never freed.
pub(super) fn own_fault(name: &str, system: &System) -> &'static FaultInfo {
    Box::leak(Box::new(FaultInfo {
        name: name.to_owned().leak(),
        code: "",
        doc: "",
        parameters: parameters(name, system).leak(),
        effect: "",
        lasts: if system.own_fault_lasts(name) { Lasting::For } else { Lasting::Instant },
        needs: Needs::Nothing,
    }))
}

fn parameters(name: &str, system: &System) -> Vec<ParameterInfo> {
    const TARGET: &str = "Members that it affects.";
    let flag = |name, doc| ParameterInfo::optional(name, ParameterKind::Flag, doc);
    let further = match name {
        _ if system.faults.contains_key(name) => {
            flag(BACKGROUND, "Whether other faults go on while its commands run.")
        }
        UPGRADE => flag(ROLLBACK, "Whether the heal returns to the old version."),
        WITHHOLD => {
            let names =
                Vec::from_iter(system.client.own.keys().map(|name| &*name.to_string().leak()));
            ParameterInfo::required(
                OPERATION,
                ParameterKind::Choice(names.leak()),
                "The operation that clients do not send.",
            )
        }
        _ => return vec![ParameterInfo::required("target", ParameterKind::Target, TARGET)],
    };
    vec![ParameterInfo::new("target", ParameterKind::Target, DefaultSetting::All, TARGET), further]
}
