//! DELTA: the history is linearizable if reads may be older by the bound.
//!
//! Valid for a bound of 5 s: moved back by 3 s, the read begins before write 2 is acknowledged.
//! ```text
//! p1  |- write 1 -|  |- write 2 -|
//! p2                               . . . 3 s . . .  |- read 1 -|
//! ```
//! Invalid for a bound of 2 s: the same history.
//!
//! This is Δ-atomicity. A moved read that begins when another operation completes overlaps it.
//! [`unordered`] decides it.
//!
//! Source: Golab, Li and Shah, "Analyzing consistency properties for fun and profit", PODC 2011.

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::{Judgement, Settings, duration};

use crate::profile::Profile;
use crate::staleness::unordered::{self, Age};
use crate::{Evidence, Guarantee, Judge};

pub const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "DELTA",
        name: "Δ-atomicity",
        doc: "Reads return values that are at most `bound` old: if every read had begun earlier by \
              the bound, the history would be linearizable.\n\n\
              Any order of versions that explains all reads is sufficient. Operations are read, \
              write, delete and cas, and values may repeat. Only reads may be old: a cas compares \
              the newest version. DELTA is stricter than STALE: a version is old as soon as a \
              client has read a newer one, even if that one was never acknowledged.\n\n\
              The report states the smallest bound that would hold, or a lower and an upper limit \
              of it if the search reaches its budget.\n\n\
              Typical causes of a violation are those of STALE: a lost invalidation, a lagging \
              replica, a time to live longer than the bound.\n\n\
              Source: Golab, Li and Shah, Analyzing Consistency Properties for Fun and Profit, \
              2011.",
        parameters: &[ParameterInfo::duration(
            "bound",
            5 * duration::SECOND,
            "Largest allowed age of a read.",
        )],
    },
    judge: Judge::Evidence(judge),
};

pub const PROFILE: Profile = Profile {
    name: "delta-atomicity",
    synonyms: &["delta-atomic"],
    broken: "a read is too stale",
    applies: |all| all.are_of_registers() || all.model == "kv" && !all.append_texts(),
    is_final: true,
    is_relaxed: true,
    ..Profile::USUAL
};

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let bound = settings.duration("bound").expect("it has a default");
    judgement.bound = Some(duration::format(bound));
    unordered::judge(judgement, evidence, Age::SinceReplaced, bound)
}
