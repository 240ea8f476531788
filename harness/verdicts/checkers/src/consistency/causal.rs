//! CAUS: a client that observes an effect also observes the effects that caused it.
//!
//! Valid: two concurrent writes may be read in either order.
//! ```text
//! session 1  write 1
//! session 2  write 2
//! session 3  read 1   read 2
//! session 4  read 2   read 1
//! ```
//! Invalid, because session 3 reads 2, whose writer had read 1, and then reads the older 1:
//! ```text
//! session 1  write 1
//! session 2           read 1   write 2
//! session 3                              read 2   read 1
//! ```
//! The definition. The *causal order* (CO) is the transitive closure of two relations: the order of
//! operations in each session, and the order from each write to the reads that return it. A history
//! of registers whose values are unique is
//! * causally consistent (CC) iff CO has no cycle (CyclicCO), no read returns a value that was
//!   never written (ThinAirRead), no read returns the initial value although a write of its key
//!   precedes it in CO (WriteCOInitRead), and no read returns a write that another write, between
//!   the two in CO, overwrote (WriteCORead);
//! * causally convergent (CCv) iff also CO has no cycle with the *conflict* edges: of two writes of
//!   a key, a write that precedes a read of the other write in CO comes first (CyclicCF);
//! * causal memory (CM) iff also, for each session, CO has no cycle with the conflict edges that
//!   the session's own reads imply and all edges that follow from these (CyclicHB), and no read of
//!   the session returns the initial value although a write of its key precedes it in that order
//!   (WriteHBInitRead).
//!
//! Each level is CC plus its own patterns; CCv and CM do not imply each other. A session is ordered
//! by its ok operations. A write with unknown outcome that some client read follows the earlier
//! operations of its session, and precedes no later operation of that session.
//!
//! Source: Bouajjani, Enea, Guerraoui and Hamza, "On verifying causal consistency", POPL 2017
//! (definitions 8 to 11, tables 1 and 2); Ahamad et al., "Causal memory", 1995.

pub(crate) mod graph;
mod patterns;

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::{Anomaly, Conflict, Judgement, Settings};

use crate::explanation::Wording;
use crate::phrase::call;
use crate::support::anomaly::{anomaly_among, conflict_among, named_key};
use crate::support::tally::{KeepFirst, Tally};
use crate::support::unique::Unique;
use crate::support::words::{brief_list, list};
use crate::{Evidence, Guarantee, Judge, Names, doubted};
use graph::{Graph, Unit};
pub(crate) use patterns::{Pattern, contradiction};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "CAUS",
        name: "causal consistency",
        doc: "A client that observes an effect also observes its causes: the earlier reads and \
              writes of the session that produced it.\n\n\
              Operations of one session are ordered, a write precedes the reads that return it, \
              and this order is transitive. No read returns a version that was overwritten by a \
              write that causally precedes the read. That is level `cc`. With `ccv`, all replicas \
              also converge to one order of concurrent writes; with `cm` (causal memory), each \
              session may observe its own order, but must keep to it. The values of a key must be \
              unique. The report names the pattern that no causally consistent store can \
              produce.\n\n\
              Typical causes of a violation: an effect is replicated before its cause; a session \
              moves to a replica that lags behind; a cache stands in front of only one of several \
              replicas.\n\n\
              Source: Bouajjani et al., On Verifying Causal Consistency, POPL 2017.",
        parameters: &[ParameterInfo::choice(
            "level",
            &["cc", "ccv", "cm"],
            "cc",
            "Causal consistency (cc), causal convergence (ccv) or causal memory (cm).",
        )],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let level = settings.choice("level").expect("it has a default");
    judgement.bound = Some(level.to_string());
    let unique = match Unique::with_deletes(evidence) {
        Ok(unique) => unique,
        Err(reason) => return doubted(judgement, reason),
    };
    let reads = unique.accesses.iter().filter(|access| access.is_read).count();
    judgement.examine("reads", reads as u64);
    judgement.examine("keys", unique.keys as u64);
    let found = Graph::new(&unique, Unit::Session).and_then(|graph| patterns::find(&graph, &level));
    let patterns = match found {
        Ok(patterns) => patterns,
        Err(reason) => return doubted(judgement, reason),
    };
    let mut tally = Tally::default();
    for access in &unique.accesses {
        tally.look(access.operation, false);
    }
    for pattern in &patterns {
        if let Some(last) = pattern.accesses.last() {
            tally.look(unique.accesses[*last as usize].operation, true);
        }
        let (anomaly, conflict) = anomaly(evidence.names(), &unique, pattern);
        judgement.keep_first(anomaly, conflict);
    }
    judgement.observed = Some(format!("{} bad patterns", patterns.len()));
    judgement.algorithm = Some("bad patterns".to_owned());
    tally.tell(&mut judgement);
    judgement
}

/// Describes a bad pattern with its operations.
pub(crate) fn anomaly(
    names: Names<'_>,
    unique: &Unique<'_>,
    pattern: &Pattern,
) -> (Anomaly, Conflict) {
    let operation = |access: &u32| unique.accesses[*access as usize].operation;
    let operations: Vec<_> = pattern.accesses.iter().map(operation).collect();
    let told: Vec<String> = operations.iter().map(|one| names.told(one)).collect();
    let mut conflict = conflict_among(&operations);
    let headline = match (pattern.name, operations.as_slice()) {
        ("ThinAirRead", [read]) => Wording::new(
            "Unwritten value",
            format!("{}, but no client wrote that value", names.sentence(read)),
        ),
        ("WriteCOInitRead" | "WriteHBInitRead" | "WriteCORead", [.., write, read]) => {
            conflict = Conflict::between(*read, *write);
            Wording::new(
                "Causality violation",
                format!(
                    "{} and missed {}, which causally preceded it",
                    names.sentence(read),
                    call(write)
                ),
            )
        }
        _ => {
            let nouns: Vec<String> = operations.iter().map(|one| names.keyed(one)).collect();
            Wording::new("Ordering cycle", format!("no single order fits {}", brief_list(&nouns)))
        }
    };
    let explanation =
        headline.with_proof(format!("{}: {}: {}", pattern.name, pattern.meaning(), list(&told)));
    let key = operations.first().and_then(|first| named_key(&first.key));
    (Anomaly { key, ..anomaly_among(&operations, explanation) }, conflict)
}

#[cfg(test)]
mod tests;
