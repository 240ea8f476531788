//! Dates a promotion by the first operation that the new leader served.
//!
//! Wrack polls members for their roles, and the answer can itself lag: a failover manager may send clients to the new
//! primary well before it reports the failover as complete. If followers serve no operations in a run, then a member
//! that serves one has already been promoted.

use wrack_history::duration::SECOND;
use wrack_history::fact::is_exclusive;
use wrack_history::function::Functions;
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord, NodeIndex};
use wrack_runner::Record;

/// A member that serves clients for longer than this before it claims to lead is a follower that forwards requests.
const LAG_NS_MAX: u64 = 3 * SECOND;

/// A successful operation, and the member that answered it.
#[derive(Clone, Copy)]
struct Served {
    member: NodeIndex,
    invoke_ns: u64,
    complete_ns: u64,
    is_read: bool,
}

/// Moves late claims to lead back in time. It needs the answers to all operations.
pub(crate) fn date_promotions(record: &mut Record) {
    let functions = Functions::default();
    let served = record.events.iter().filter_map(|event| {
        let operation = record.recording.history.operation(event.answered()?)?;
        // Final reads go to every member on purpose.
        (operation.is_ok() && operation.invoke.ns < record.phases.quiet_end_ns).then(|| Served {
            member: event.node,
            invoke_ns: operation.invoke.ns,
            complete_ns: operation.complete.ns,
            is_read: functions.only_reads(operation),
        })
    });
    let served = Vec::from_iter(served);
    if let Some(fault_ns) = record.faults.iter().filter_map(|fault| fault.injected_ns).min() {
        backdate(&mut record.recording.facts, served, fault_ns);
    }
}

fn backdate(facts: &mut Vec<FactRecord>, mut served: Vec<Served>, first_fault_ns: u64) {
    let changes_role =
        |record: &&FactRecord| matches!(record.fact, Fact::Role { .. } | Fact::Crashed);
    let mut roles = Vec::from_iter(facts.iter().filter(changes_role).cloned());
    roles.order_by(|record| record.ns);
    served.order_by(|operation| operation.complete_ns);
    let late = late_claims(&roles, &served, first_fault_ns).or_else(|| {
        // Many systems let followers serve reads, but not writes.
        served.retain(|operation| !operation.is_read);
        late_claims(&roles, &served, first_fault_ns)
    });
    for (claim, ns) in late.unwrap_or_default() {
        facts.retain(|record| {
            let is_role = record.node == claim.node && matches!(record.fact, Fact::Role { .. });
            !(is_role && (ns..=claim.ns).contains(&record.ns))
        });
        let place = facts.iter().position(|record| record.ns > ns).unwrap_or(facts.len());
        facts.insert(place, FactRecord { ns, ..claim.clone() });
    }
}

fn leads(record: &FactRecord) -> bool {
    matches!(&record.fact, Fact::Role { role, .. } if is_exclusive(role))
}

/// Each late claim with the time from which its member served. `None` if followers serve such operations too.
fn late_claims<'a>(
    roles: &'a [FactRecord],
    served: &[Served],
    first_fault_ns: u64,
) -> Option<Vec<(&'a FactRecord, u64)>> {
    let mut latencies =
        Vec::from_iter(served.iter().map(|operation| operation.complete_ns - operation.invoke_ns));
    latencies.sort_unstable();
    let usual_ns = *latencies.get(latencies.len() / 2)?;
    let mut late = Vec::<(&FactRecord, u64)>::new();
    for operation in served {
        let is_own = |record: &&FactRecord| record.node == operation.member;
        let split = |ns| roles.split_at(roles.partition_point(|record| record.ns <= ns));
        let may_lead_at = |ns| split(ns).0.iter().rfind(is_own).is_none_or(leads);
        if may_lead_at(operation.invoke_ns) || may_lead_at(operation.complete_ns) {
            continue;
        }
        let (before, after) = split(operation.complete_ns);
        let claim = after
            .iter()
            .filter(is_own)
            .find(|record| leads(record) || record.fact == Fact::Crashed)?;
        if !leads(claim)
            || claim.ns - operation.complete_ns > LAG_NS_MAX
            || operation.complete_ns < first_fault_ns
        {
            return None;
        }
        // The member may have forwarded the request to a leader that took over at about the same time.
        let recent = operation.complete_ns.saturating_sub(LAG_NS_MAX).max(first_fault_ns)..claim.ns;
        let has_rival = roles.iter().any(|record| leads(record) && recent.contains(&record.ns));
        let has_restarted =
            before.iter().rfind(is_own).is_some_and(|record| record.fact == Fact::Crashed);
        if !has_rival && !has_restarted && late.iter().all(|(known, _)| *known != claim) {
            // A slow operation may have waited for the promotion, so only its last moments count.
            late.push((
                claim,
                operation.invoke_ns.max(operation.complete_ns.saturating_sub(usual_ns)),
            ));
        }
    }
    Some(late)
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::MILLISECOND;

    use super::{Fact, FactRecord, Served, backdate, leads};

    /// The first fault is at 1 s, and member 1 claims to lead at 5 s. It serves operations at these milliseconds.
    fn check(reads: &[u64], writes: &[u64], promoted_ms: u64) {
        let role = |(ms, node, role): (u64, u16, &str)| FactRecord {
            ns: ms * MILLISECOND,
            node,
            fact: Fact::Role { role: role.into(), epoch: ms },
        };
        let roles =
            [(0, 0, "leader"), (0, 1, "follower"), (4_500, 1, "follower"), (5_000, 1, "leader")];
        let mut facts = roles.map(role).to_vec();
        let served = |ms: &u64| Served {
            member: 1,
            invoke_ns: ms * MILLISECOND,
            complete_ns: (ms + 2) * MILLISECOND,
            is_read: reads.contains(ms),
        };
        backdate(&mut facts, reads.iter().chain(writes).map(served).collect(), 1_000 * MILLISECOND);
        let last = facts.last().unwrap();
        assert!(leads(last));
        assert_eq!(last.ns, promoted_ms * MILLISECOND);
    }

    #[test]
    fn a_member_leads_from_the_first_operation_that_only_leaders_serve() {
        check(&[4_000], &[4_100, 6_000], 4_000);
        check(&[500, 4_000], &[4_100], 4_100);
    }

    #[test]
    fn a_follower_that_forwards_writes_is_not_promoted_by_them() {
        check(&[], &[500, 4_100], 5_000);
        check(&[], &[1_500, 4_100], 5_000);
    }
}
