//! Reads the queries that watch a system: for its leader, and for its invariants.

use wrack_history::duration::SECOND;

use super::call;
use crate::fields::Fields;
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::system::{Call, Invariant, Leader};
use crate::value;

const EVERY_NS: u64 = SECOND / 2;
/// The time after the faults by which two queries must agree, unless the file says it.
const AGREE_WITHIN_NS: u64 = 30 * SECOND;

const IS: Key = Key::optional(
    "is",
    form::PLAIN_WORDS,
    "The value of a leader; `true` if absent. `{path}` stands for another value of the response.",
);
const EPOCH: Key =
    Key::optional("epoch", form::PLAIN_WORDS, "The path of the epoch in the response.");
const LEADER_FORM: Form = Form::Named {
    name: "leader",
    doc: "A request that is sent to every member from its own host, and the response of a leader.",
    form: &Form::Table(&Table::of(&[IS, EPOCH]).including(&[call::QUERY])),
};

const NAME: Key = Key::required("name", form::PLAIN_WORDS, "What it says, in words.");
const EQUALS: Key = Key::optional(
    "equals",
    call::QUERY_FORM,
    "A second query, which must have the same result after the clients have stopped.",
);
const WITHIN: Key = Key::optional(
    "within",
    form::DURATION,
    "The time after the clients have stopped by which it must hold. If absent, 30s with `equals`; \
     otherwise it must hold in each sample.",
);
const EVERY: Key =
    Key::optional("every", form::DURATION, "The time between two samples; 500ms if absent.");
const INVARIANT_FORM: Form = Form::Named {
    name: "invariant",
    doc: "A query that must find nothing, unless `is`, `at_least` or `equals` says what it must find.",
    form: &Form::Table(
        &Table::of(&[NAME, EQUALS, WITHIN, EVERY]).including(&[call::QUERY, call::CONDITION]),
    ),
};

pub(crate) const LEADER: Key =
    Key::optional("leader", LEADER_FORM, "How to find out whether a member is the leader.");
pub(crate) const INVARIANT: Key = Key::optional(
    "invariant",
    Form::List(&INVARIANT_FORM),
    "Queries that must hold in each sample, or within a bound after the faults.",
);

/// Reads how to find out whether a member is the leader.
pub(super) fn leader(fields: &mut Fields, names: &[&str]) -> Option<Leader> {
    let item = fields.get(LEADER.name)?;
    let mut leader = Fields::of(item, fields.path_of(LEADER.name), fields.findings);
    let call = query(&mut leader, &Call::default(), names);
    let is = leader.parse(IS, value::words);
    let epoch = leader.parse(EPOCH, value::words);
    leader.finish();
    Some(Leader { call: call?, is, epoch })
}

/// Reads `[[system.invariant]]`. A query without a URL of its own is sent like those of `client`.
pub(super) fn invariants(fields: &mut Fields, client: &Call, names: &[&str]) -> Vec<Invariant> {
    let read = |mut fields: Fields| {
        let name = fields.parse(NAME, value::words);
        let first = query(&mut fields, client, names);
        let condition = call::condition(&mut fields, names);
        let equals = fields.get(EQUALS.name).and_then(|item| {
            if condition.is_some() {
                let title = "`equals` cannot be combined with `is` or `at_least`";
                fields.report(ParseError::new(item.span(), title, "set only one of them"));
            }
            let mut second = Fields::of(item, fields.path_of(EQUALS.name), fields.findings);
            let call = query(&mut second, client, names);
            second.finish();
            call
        });
        let within_ns = fields.parse(WITHIN, value::duration);
        let within_ns = within_ns.or(equals.as_ref().map(|_| AGREE_WITHIN_NS));
        let every_ns = fields.parse(EVERY, value::duration).unwrap_or(EVERY_NS);
        fields.finish();
        let query = Call { condition, ..first? };
        Some(Invariant { name: name?.into(), query, equals, within_ns, every_ns })
    };
    fields.list(INVARIANT.name).into_iter().filter_map(read).collect()
}

fn query(fields: &mut Fields, client: &Call, names: &[&str]) -> Option<Call> {
    // The header fields of clients are not for another server.
    let outer = if fields.get(call::URL.name).is_some() { &Call::default() } else { client };
    let base = call::inherited(fields, outer, names);
    call::query(fields, base, names)
}
