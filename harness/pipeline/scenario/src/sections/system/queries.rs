//! Reads the queries that watch a system: for its leader, and for its invariants.

use wrack_history::duration::SECOND;

use super::call;
use crate::fields::Fields;
use crate::parse_error::ParseError;
use crate::system::{Call, Invariant, Leader};
use crate::value;

const EVERY_NS: u64 = SECOND / 2;
/// The time after the faults by which two queries must agree, unless the file says it.
const AGREE_WITHIN_NS: u64 = 30 * SECOND;

/// Reads how to find out whether a member is the leader.
pub(super) fn leader(fields: &mut Fields, names: &[&str]) -> Option<Leader> {
    let item = fields.get("leader")?;
    let mut leader = Fields::of(item, fields.path_of("leader"), fields.findings);
    let call = query(&mut leader, &Call::default(), names);
    let is = leader.read("is", value::words);
    let epoch = leader.read("epoch", value::words);
    leader.finish();
    Some(Leader { call: call?, is, epoch })
}

/// Reads `[[system.invariant]]`. A query without a URL of its own is sent like those of `client`.
pub(super) fn invariants(fields: &mut Fields, client: &Call, names: &[&str]) -> Vec<Invariant> {
    let read = |mut fields: Fields| {
        let name = fields.read_required("name", value::words);
        let first = query(&mut fields, client, names);
        let condition = call::condition(&mut fields, names);
        let equals = fields.get("equals").and_then(|item| {
            if condition.is_some() {
                let title = "`equals` cannot be combined with `is` or `at_least`";
                fields.report(ParseError::new(item.span(), title, "set only one of them"));
            }
            let mut second = Fields::of(item, fields.path_of("equals"), fields.findings);
            let call = query(&mut second, client, names);
            second.finish();
            call
        });
        let within_ns = fields.read("within", value::duration);
        let within_ns = within_ns.or(equals.as_ref().map(|_| AGREE_WITHIN_NS));
        let every_ns = fields.read("every", value::duration).unwrap_or(EVERY_NS);
        fields.finish();
        let query = Call { condition, ..first? };
        Some(Invariant { name: name?.into(), query, equals, within_ns, every_ns })
    };
    fields.list("invariant").into_iter().filter_map(read).collect()
}

fn query(fields: &mut Fields, client: &Call, names: &[&str]) -> Option<Call> {
    // The header fields of clients are not for another server.
    let outer = if fields.get("url").is_some() { &Call::default() } else { client };
    let base = call::inherited(fields, outer, names);
    call::query(fields, base, names)
}
