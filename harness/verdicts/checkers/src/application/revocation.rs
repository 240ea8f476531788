//! AUTHZ: a principal whose access was revoked is refused, at the latest after the bound.
//!
//! Valid for a bound of 2 s: the access comes 1 s after the revocation.
//! ```text
//! p1  |- add ann -|  |- remove ann -|
//! p2                                  . 1 s .  |- contains ann = true -|
//! ```
//! Invalid for a bound of 500 ms: the same history.
//!
//! A refusal is never an anomaly: that is a matter of availability.

use std::collections::BTreeMap;

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::duration;
use wrack_history::gate::Unit;
use wrack_history::value::short;
use wrack_history::{Anomaly, Conflict, History, Judgement, Operation, Outcome, Settings, Value};

use crate::explanation::Wording;
use crate::phrase::place;
use crate::support::anomaly::anomaly_of;
use crate::support::shapes::doubt_misfits;
use crate::support::tally::KeepFirst;
use crate::support::words::done_at;
use crate::{Evidence, Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "AUTHZ",
        name: "no access after revocation",
        doc: "No access is allowed that begins more than `bound` after a revocation was \
              acknowledged, unless the principal may have been granted access again.\n\n\
              The principals of a resource are a set: `add` (`grant`) grants access, `remove` \
              (`revoke`) revokes it, and `contains` (`access`) returns whether an access was allowed. \
              A grant excuses an access if it began before the access ended, and did not end before \
              the revocation began. A rotated secret is a principal that is revoked.\n\n\
              Typical causes of a violation: a signed token is accepted until it expires; a cached \
              list is used while its source cannot be reached; the previous secret stays valid.",
        parameters: &[ParameterInfo::duration(
            "bound",
            2 * duration::SECOND,
            "Time for which a revoked principal may still have access.",
        )],
    },
    judge: Judge::Evidence(judge),
};

/// The number in `examined` of the accesses that were allowed later than the bound.
pub const UNAUTHORISED: &str = "unauthorised accesses";

/// An access after a revocation that no later grant excuses.
pub struct Attempt<'a> {
    pub access: &'a Operation,
    /// Of the revocations that were in force, the one that was acknowledged first.
    revocation: &'a Operation,
}

impl Attempt<'_> {
    /// The time from the revocation to the access, if that was allowed.
    pub fn allowed_after_ns(&self) -> Option<u64> {
        let after_ns = self.access.invoke.ns.saturating_sub(self.revocation.complete.ns);
        (self.access.result == Value::Bool(true)).then_some(after_ns)
    }
}

/// The accesses with a result by principals that were certainly revoked, in order of invocation.
pub fn attempts<'a>(history: &'a History) -> Vec<Attempt<'a>> {
    let mut changes = BTreeMap::<_, (Vec<&Operation>, Vec<&Operation>)>::new();
    for one in &history.operations {
        let (grants, revocations) = changes.entry((&one.key, &one.argument)).or_default();
        match one.function.as_str() {
            "add" if one.outcome != Outcome::Fail => grants.push(one),
            "remove" if one.is_ok() => revocations.push(one),
            _ => {}
        }
    }
    // From here on, each grant stands for the one that ends last among it and those before it.
    let mut ends = BTreeMap::new();
    for (principal, (grants, _)) in &changes {
        let latest = grants.iter().scan(0, |latest, grant| {
            *latest = grant.effect_by().index.max(*latest);
            Some(*latest)
        });
        ends.insert(*principal, latest.collect::<Vec<u64>>());
    }
    let attempt = |access: &'a Operation| {
        let Operation { key, argument, complete, invoke, .. } = access;
        let (grants, revocations) = &changes[&(key, argument)];
        let begun = grants.partition_point(|grant| grant.invoke.index < complete.index);
        let granted_by = begun.checked_sub(1).map(|last| ends[&(key, argument)][last]);
        let first = revocations.partition_point(|one| Some(one.invoke.index) < granted_by);
        let later = revocations[first..].iter().take_while(|one| one.invoke.index < invoke.index);
        let revocation = later.filter(|one| one.precedes(access)).min_by_key(|one| one.complete)?;
        Some(Attempt { access, revocation })
    };
    let has_result =
        |one: &&Operation| one.function == "contains" && matches!(one.result, Value::Bool(_));
    history.operations.iter().filter(has_result).filter_map(attempt).collect()
}

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let bound_ns = settings.duration("bound").expect("it has a default");
    let attempts = attempts(evidence.history);
    let is_late = |one: &&Attempt<'_>| {
        one.access.invoke.ns > one.revocation.complete.ns.saturating_add(bound_ns)
    };
    let late: Vec<_> = attempts.iter().filter(is_late).collect();
    judgement.examine("accesses after a revocation", late.len() as u64);
    doubt_misfits(&mut judgement, evidence);
    if late.is_empty() {
        judgement.doubt("no revoked user attempted access after the time limit");
    }
    for attempt in late {
        let Some(after_ns) = attempt.allowed_after_ns() else { continue };
        judgement.examine(UNAUTHORISED, 1);
        let conflict = Conflict::between(attempt.access, attempt.revocation);
        judgement.keep_first(anomaly(attempt, &duration::beside(after_ns, bound_ns)), conflict);
    }
    let longest_ns = attempts.iter().filter_map(Attempt::allowed_after_ns).max().unwrap_or(0);
    judgement.bound = Some(duration::format(bound_ns));
    judgement.observed = Some(format!("{} at most", duration::beside(longest_ns, bound_ns)));
    judgement.compare(bound_ns, longest_ns, Unit::Ns);
    judgement
}

fn anomaly(Attempt { access, revocation }: &Attempt<'_>, after: &str) -> Anomaly {
    let explanation = Wording::new(
        "Access after revocation",
        format!(
            "user {} was granted access{} {after} after it had been revoked",
            short(&access.argument),
            place("to", &access.key)
        ),
    )
    .with_proof(format!(
        "access was granted at {}, and the revocation was acknowledged at {}",
        done_at(access),
        done_at(revocation)
    ));
    Anomaly { operations: vec![revocation.id, access.id], ..anomaly_of(access, explanation) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::support::story::history;

    const REVOKED: &str =
        "p1 add k 5 0..10\np1 remove k 5 20..30\np3 contains k 5 4000..4010 false\n";

    #[test]
    fn access_is_allowed_only_within_the_bound_or_after_another_grant() {
        let accepted = |rest: &str| GUARANTEE.on("set", &format!("{REVOKED}{rest}")).accepts();
        accepted("p2 contains k 5 2030..2040 true");
        accepted("p2 contains k 6 3000..3010 true");
        accepted(
            "p4 add k 5 5..?\np2 contains k 5 3000..3010 true\np1 remove k 6 40..50\np3 contains k 6 5000..5001 false",
        );
        accepted("p1 add k 5 5005..5020\np2 contains k 5 5000..5010 true");
        GUARANTEE
            .on(
                "set",
                &format!("{REVOKED}p4 add k 5 100..110 fail\np2 contains k 5 3000..3010 true"),
            )
            .rejects(
                "Access after revocation: user 5 was granted access to k 2.97 s after it had been \
                 revoked. Proof: access was granted at 3.010 s, and the revocation was \
                 acknowledged at 0.030 s",
            );
    }

    #[test]
    fn a_revocation_that_no_client_tests_shows_nothing() {
        let why = "no revoked user attempted access after the time limit";
        GUARANTEE.on("set", "p1 remove k 5 20..30\np2 contains k 5 40..50 false").doubts(why);
    }

    proptest! {
        #![proptest_config(crate::cases(3_000))]
        #[test]
        fn attempts_are_those_of_the_definition(drawn in prop::collection::vec((0..5_usize, 0..60, 1..15), 1..10)) {
            let line = |(process, (kind, from, length)): (usize, &(usize, i32, i32))| {
                let (function, end) = [("add", ""), ("add", "info"), ("remove", ""), ("remove", "info"), ("contains", "true")][*kind];
                format!("p{process} {function} k 1 {from}..{} {end}\n", from + length)
            };
            let history = history(&drawn.iter().enumerate().map(line).collect::<String>());
            let of = |function: &'static str| history.operations.iter().filter(move |one| one.function == function);
            let expected = of("contains").filter_map(|access| {
                let holds = |revocation: &&Operation| {
                    revocation.precedes(access) && of("add").all(|grant| grant.precedes(revocation) || access.precedes(grant))
                };
                Some((access.id, of("remove").filter(holds).min_by_key(|one| one.complete)?.id))
            });
            let found = attempts(&history).into_iter().map(|one| (one.access.id, one.revocation.id));
            prop_assert_eq!(found.collect::<Vec<_>>(), expected.collect::<Vec<_>>());
        }
    }
}
