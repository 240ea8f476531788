//! MR: a session never reads an older version than before.
//!
//! Valid: the session reads 1, then 2; it may lag behind.
//! ```text
//! p1  |- write 1 -||- write 2 -|
//! p2                             |- read 1 -|  |- read 2 -|
//! ```
//! Invalid, because it reads an older version after a newer one:
//! ```text
//! p1  |- write 1 -||- write 2 -|
//! p2                             |- read 2 -|  |- read 1 -|
//! ```

use wrack_history::catalogue::GuaranteeInfo;

use crate::sessions::{self, Knowledge, Knows, OwedBy, Rule};
use crate::support::words::short;
use crate::{Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "MR",
        name: "monotonic reads",
        doc: "After a session has read a version, it never reads an older one.\n\n\
              The guarantee applies to a session, which may continue on another connection, on \
              another node, and after an operation with unknown outcome. A read of a set, a counter \
              or a register with concurrent values has all changes that earlier reads of its \
              session had.\n\n\
              Typical causes of a violation: reads from any replica, some of which lag behind; a \
              cache fill that restores a replaced value; a client that follows a watch without \
              comparing versions.\n\n\
              Source: Terry et al., Session Guarantees for Weakly Consistent Replicated Data, \
              1994.",
        parameters: &[sessions::ORDER],
    },
    judge: Judge::Evidence(|evidence, settings| sessions::judge(evidence, settings, RULE.code)),
};

pub(crate) const RULE: Rule = Rule {
    code: "MR",
    knows: Knows::Reads,
    owed_by: OwedBy::Reads,
    broken: "reads older than an earlier read",
    known,
};

fn known(knowledge: Knowledge<'_>) -> String {
    format!(" after it had already read the newer value {}", short(&knowledge.origin.result))
}

#[cfg(test)]
mod tests {
    use super::GUARANTEE;
    use crate::support::story::{Case, effects};

    const WRITES: [(u64, i64, u64); 2] = [(0, 1, 3), (1, 2, 4)];

    fn case(history: &'static str) -> Case<'static> {
        GUARANTEE.on("register", history).facts(effects("k", &WRITES))
    }

    #[test]
    fn a_session_that_reads_ever_newer_versions_may_lag_behind() {
        let history = "p1@1 write k 1 10..20
                       p1@1 write k 2 30..40
                       p2@2 read  k - 50..60
                       p2@2 read  k - 61..62 1
                       p3@3 read  k - 65..66 2
                       p2@2 read  k - 70..75 1";
        case(history).accepts();
    }

    #[test]
    fn a_session_that_reads_an_older_version_than_before_is_an_anomaly() {
        let history = "p1@1 write k 1 10..20
                       p1@1 write k 2 30..40
                       p2@2 read  k - 50..60 2
                       p4@2 read  k - 61..62 1";
        case(history).rejects(
            "Read went backwards: process 4 read k = 1 after it had already read the newer value \
             2. Proof: process 2 read k = 2 at 0.060 s, and process 4 read k = 1 at 0.062 s",
        );
    }
}
