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
//! [`crate::consistency::staleness`] decides it.
//!
//! Source: Golab, Li and Shah, "Analyzing consistency properties for fun and profit", PODC 2011.

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::duration;

use crate::consistency::staleness::{REMOVES, StalenessSeries, judge_by};
use crate::{Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "DELTA",
        name: "Δ-atomicity",
        doc: "Reads return values that are at most `bound` old: if every read had begun earlier by \
              the bound, the history would be linearizable.\n\n\
              Any order of versions that explains all reads is sufficient. Operations are read, \
              write, delete and cas, and values may repeat. Only reads may be old: a cas compares \
              the newest version. This is stricter than `bounded-staleness`: a version is old as \
              soon as a client has read a newer one, even if that one was never acknowledged.\n\n\
              The report states the smallest bound that would hold, or a lower and an upper limit \
              of it if the search reaches its budget.\n\n\
              Sets, counters and registers with concurrent values are judged as by \
              `bounded-staleness`. In addition, a change counts from the end of the first read \
              that nothing explains without it.\n\n\
              Typical causes of a violation: a lost invalidation, a lagging replica, a time to \
              live longer than the bound.\n\n\
              Source: Golab, Li and Shah, Analyzing Consistency Properties for Fun and Profit, \
              2011.",
        parameters: &[
            ParameterInfo::duration(
                "bound",
                5 * duration::SECOND,
                "Largest allowed age of a read.",
            ),
            REMOVES,
        ],
    },
    judge: Judge::Evidence(|evidence, settings| {
        judge_by(GUARANTEE.info.code, evidence, settings, &mut StalenessSeries::default())
    }),
};
