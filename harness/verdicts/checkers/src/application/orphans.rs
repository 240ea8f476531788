//! ORPH: each external resource has an owner, and no owner has two.
//!
//! Valid: the machine is destroyed soon after its object was deleted.
//! ```text
//! object   ████████ deleted
//! machine    ███████████ destroyed
//! ```
//! Invalid, because the first of two machines stays:
//! ```text
//! object     ████████ deleted
//! machine 1    ██████████████████████████
//! machine 2       ████████ destroyed
//! ```

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::duration::{self, seconds};
use wrack_history::fact::Reported;
use wrack_history::gate::Unit;
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, Judgement, NodeIndex, Settings, SmolStr};

use crate::explanation::Wording;
use crate::support::tally::KeepFirst;
use crate::{Evidence, Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "ORPH",
        name: "no orphaned resources",
        doc: "An external resource does not outlive the object that owns it, and no object has two.\n\n\
              The design reports when a resource is created and destroyed, and when an object is \
              deleted. A resource is an orphan while its object is deleted, or has an older resource. \
              It must stop being one at most `within` later; the time counts from the heal at the \
              earliest.\n\n\
              Typical causes of a violation: a controller restarts between creating a resource and \
              storing its name; it decides from a stale cache; an object is deleted before it has a \
              finalizer; two controllers are active.",
        parameters: &[ParameterInfo::duration(
            "within",
            3 * duration::SECOND,
            "Time for which a resource may be an orphan.",
        )],
    },
    judge: Judge::Evidence(judge),
};

/// The number in `examined` of the resources that were orphans for too long.
pub const ORPHANS: &str = "orphans";

struct Resource {
    owner: SmolStr,
    by: NodeIndex,
    created_ns: u64,
    destroyed_ns: u64,
    /// The fact that reported its creation.
    record: FactRecord,
}

/// A time in which a resource had no owner.
pub struct Orphan {
    /// When it began.
    pub from_ns: u64,
    /// When it ended; `u64::MAX` if it never did.
    pub until_ns: u64,
    /// The name of the resource. It can be an orphan twice: as a duplicate, and after its owner was deleted.
    pub resource: SmolStr,
    /// The older resource of the same object, if that is the reason.
    beside: Option<SmolStr>,
}

/// All resources by their names, and when objects were deleted. Of repeated reports the first counts.
fn read(facts: &[FactRecord]) -> (BTreeMap<SmolStr, Resource>, BTreeMap<SmolStr, u64>) {
    let (mut resources, mut released) = (BTreeMap::new(), BTreeMap::new());
    for record @ FactRecord { ns, fact, .. } in facts {
        match fact {
            Fact::Reported(Reported::Created { resource, owner, by }) => {
                let created = Resource {
                    owner: owner.clone(),
                    by: *by,
                    created_ns: *ns,
                    destroyed_ns: u64::MAX,
                    record: record.clone(),
                };
                resources.entry(resource.clone()).or_insert(created);
            }
            Fact::Reported(Reported::Destroyed(name)) => {
                resources
                    .entry(name.clone())
                    .and_modify(|one| one.destroyed_ns = one.destroyed_ns.min(*ns));
            }
            Fact::Reported(Reported::Released(owner)) => {
                _ = released.entry(owner.clone()).or_insert(*ns)
            }
            _ => {}
        }
    }
    (resources, released)
}

/// The times in which resources had no owner, in the order of their creation.
pub fn orphans(facts: &[FactRecord]) -> Vec<Orphan> {
    let (resources, released) = read(facts);
    let mut created: Vec<_> = resources.iter().collect();
    created.order_by(|(_, resource)| resource.created_ns);
    let mut longest_lived = BTreeMap::<&SmolStr, (u64, &SmolStr)>::new();
    let mut orphans = Vec::new();
    for (name, Resource { owner, created_ns, destroyed_ns, .. }) in created {
        let released_ns = released.get(owner).map_or(u64::MAX, |ns| *ns.max(created_ns));
        let mut add = |from_ns, until_ns, beside| {
            let resource = name.clone();
            orphans.extend((from_ns < until_ns).then_some(Orphan {
                from_ns,
                until_ns,
                resource,
                beside,
            }));
        };
        let older = longest_lived.entry(owner).or_insert((0, name));
        add(*created_ns, older.0.min(*destroyed_ns).min(released_ns), Some(older.1.clone()));
        add(released_ns, *destroyed_ns, None);
        *older = (*destroyed_ns, name).max(*older);
    }
    orphans
}

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let within_ns = settings.duration("within").expect("it has a default");
    let (heal_ns, end_ns) = (evidence.phases.heal_ns, evidence.phases.end_ns);
    let (resources, _) = read(evidence.facts);
    judgement.examine("resources", resources.len() as u64);
    let mut longest_ns = 0;
    let mut counted = BTreeSet::new();
    for orphan in orphans(evidence.facts) {
        let since_ns = orphan.from_ns.max(heal_ns);
        let lasted_ns = orphan.until_ns.min(end_ns).saturating_sub(since_ns);
        longest_ns = longest_ns.max(lasted_ns);
        if lasted_ns > within_ns && counted.insert(orphan.resource.clone()) {
            judgement.examine(ORPHANS, 1);
            let resource = &resources[&orphan.resource];
            let conflict = match &orphan.beside {
                Some(older) => Conflict::between(&resource.record, &resources[older].record),
                None => Conflict::unmet(&resource.record),
            };
            judgement.keep_first(anomaly(orphan, resource, since_ns + within_ns), conflict);
        }
    }
    if resources.is_empty() {
        judgement.doubt("no resource was created");
    } else if end_ns <= heal_ns.saturating_add(within_ns) {
        judgement.doubt("the run ended before the time limit was up");
    }
    judgement.bound = Some(duration::format(within_ns));
    judgement.observed = Some(format!("{} at most", duration::beside(longest_ns, within_ns)));
    judgement.compare(within_ns, longest_ns, Unit::Ns);
    judgement
}

fn anomaly(orphan: Orphan, Resource { owner, by, .. }: &Resource, due_ns: u64) -> Anomaly {
    let Orphan { resource, from_ns, beside, .. } = orphan;
    let (from, due) = (seconds(from_ns), seconds(due_ns));
    let explanation = match beside {
        Some(older) => Wording::new(
            "Duplicate resource",
            format!("{resource} was created for {owner}, which already had {older}"),
        )
        .with_proof(format!("it was created at {from}, and both still existed at {due}")),
        None => Wording::new(
            "Orphaned resource",
            format!(
                "{resource} still existed at {due}, although its owner {owner} had been \
                     deleted"
            ),
        )
        .with_proof(format!("it had had no owner since {from}")),
    };
    Anomaly {
        key: Some(owner.clone()),
        at_ns: Some(due_ns),
        nodes: vec![*by],
        ..explanation.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::story::{Case, facts};

    fn created(name: &str) -> Reported {
        Reported::Created { resource: name.into(), owner: "web".into(), by: 0 }
    }

    fn case(reports: Vec<(u64, Reported)>) -> Case<'static> {
        let reports = reports.into_iter().map(|(ms, reported)| (0, ms, reported.into()));
        GUARANTEE.on("cart", "").facts(facts(reports)).phases(1_000, 9_000, 10_000)
    }

    #[test]
    fn a_resource_must_go_soon_after_its_owner() {
        let until = |ms| {
            let (released, destroyed) =
                (Reported::Released("web".into()), Reported::Destroyed("m1".into()));
            case(vec![(10, created("m1")), (20, released), (ms, destroyed)])
        };
        until(4_000).accepts();
        until(4_001).rejects(
            "Orphaned resource: m1 still existed at 4.000 s, although its owner web had been \
             deleted. Proof: it had had no owner since 0.020 s",
        );
    }

    #[test]
    fn an_object_may_replace_its_resource_but_not_have_two() {
        let destroyed = Reported::Destroyed("m1".into());
        case(vec![(10, created("m1")), (20, created("m2")), (30, destroyed)]).accepts();
        case(vec![(10, created("m1")), (20, created("m1"))]).accepts();
        case(vec![(10, created("m1")), (20, created("m2"))]).rejects(
            "Duplicate resource: m2 was created for web, which already had m1. Proof: it was \
             created at 0.020 s, and both still existed at 4.000 s",
        );
    }

    #[test]
    fn a_duplicate_that_outlives_its_owner_counts_once() {
        let reports =
            [(10, created("m1")), (20, created("m2")), (5_000, Reported::Released("web".into()))];
        let judgement = case(reports.into()).judge();
        assert_eq!(judgement.examined[ORPHANS], 2);
    }

    #[test]
    fn a_run_without_resources_shows_nothing() {
        case(Vec::new()).doubts("no resource was created");
    }
}
