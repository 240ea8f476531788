//! RYW: a session reads its own last acknowledged write or a newer version.
//!
//! Valid: session 1 wrote 1 and reads 2, which another session wrote later.
//! ```text
//! session 1  |- write 1 -|                 |- read 2 -|
//! session 2                |- write 2 -|
//! ```
//! Invalid, because session 1 reads a version older than its own write:
//! ```text
//! session 1  |- write 1 -|   |- read nil -|
//! ```

use wrack_history::catalogue::GuaranteeInfo;

use crate::phrase::call;
use crate::sessions::{self, Knowledge, Knows, OwedBy, Rule};
use crate::{Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "RYW",
        name: "read your writes",
        doc: "A session reads its own last acknowledged write or a newer version.\n\n\
              The guarantee applies to a session, which may continue on another connection, on \
              another node, and after an operation with unknown outcome. The session may read \
              writes of other sessions late. A read of a set, a counter or a register with \
              concurrent values has all acknowledged changes of its session.\n\n\
              Typical causes of a violation: reads from any replica; a session that reads from one \
              replica while its writes go to the leader; a failover to a node that lags \
              behind.\n\n\
              Source: Terry et al., Session Guarantees for Weakly Consistent Replicated Data, \
              1994.",
        parameters: &[sessions::ORDER],
    },
    judge: Judge::Evidence(|evidence, settings| sessions::judge(evidence, settings, RULE.code)),
};

pub(crate) const RULE: Rule = Rule {
    code: "RYW",
    knows: Knows::Writes,
    owed_by: OwedBy::Reads,
    broken: "reads older than the session's own write",
    known,
};

fn known(knowledge: Knowledge<'_>) -> String {
    format!(", an older value, after its own {} had been acknowledged", call(knowledge.origin))
}

#[cfg(test)]
mod tests {
    use super::GUARANTEE;
    use crate::support::story::{Case, effects};

    fn case(history: &'static str) -> Case<'static> {
        GUARANTEE.on("register", history).facts(effects("k", &[(0, 1, 3), (1, 2, 4)]))
    }

    #[test]
    fn a_session_reads_its_write_or_a_newer_one() {
        let history = "p1@1 write k 1 10..20
                       p2@2 write k 2 12..22
                       p1@1 read  k - 30..40 2
                       p3@1 read  k - 50..60 1
                       p4@3 read  k - 61..62";
        case(history).accepts();
    }

    #[test]
    fn a_read_older_than_the_own_write_is_an_anomaly_also_in_another_process() {
        let history = "p2@2 write k 1 12..22
                       p1@1 write k 2 15..25
                       p9@1 read  k - 30..40 1";
        case(history).rejects(
            "Own write not seen: process 9 read k = 1, an older value, after its own write(2) had \
             been acknowledged. Proof: process 1 wrote k = 2 at 0.025 s, and process 9 read k = 1 \
             at 0.040 s",
        );
    }

    #[test]
    fn without_an_order_of_the_writes_neither_read_is_blamed() {
        let history = "p1 write k 1 10..20
                       p2 write k 2 12..22
                       p1 read  k - 30..40 2
                       p2 read  k - 31..41 1";
        GUARANTEE.on("register", history).rejects(
            "Own write not seen: process 1 read k = 2 after its own write(1) and process 2 read k = 1 \
             after its own write(2), but no order of the writes to k allows both. Proof: no order of \
             versions explains these operations: process 1 wrote k = 1 at 0.020 s, process 2 wrote \
             k = 2 at 0.022 s, process 1 read k = 2 at 0.040 s and process 2 read k = 1 at 0.041 s",
);
    }

    #[test]
    fn a_read_that_overlaps_the_write_may_miss_it() {
        let history = "p1@1 write k 1 10..20
                       p2@2 write k 2 15..35
                       p9@2 read  k - 30..40 1";
        case(history).accepts();
    }
}
