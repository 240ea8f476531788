//! MW: all clients observe the writes of a session in their order.
//!
//! Valid: session 1 wrote a, then b. Session 2 reads b, and then a with the earlier write.
//! ```text
//! session 1  |- write a 1 -|  |- write b 2 -|
//! session 2                                   |- read b 2 -|  |- read a 1 -|
//! ```
//! Invalid, because session 2 reads the second write of session 1, but not the first:
//! ```text
//! session 1  |- write a 1 -|  |- write b 2 -|
//! session 2                                   |- read b 2 -|  |- read a nil -|
//! ```
//! [`crate::sessions`] describes the check of histories without a recorded order of versions.

use wrack_history::catalogue::GuaranteeInfo;

use crate::phrase::request;
use crate::sessions::{self, Knowledge, Knows, OwedBy, Rule};
use crate::support::words::reading;
use crate::{Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "MW",
        name: "monotonic writes",
        doc: "The writes of one session take effect in their order, and no client observes a later \
              write without the earlier ones.\n\n\
              The order of versions of a key follows the order of the ok writes of each session. A \
              session that has read the later of two writes, of the same key or of two keys, does \
              not afterwards read a version older than the earlier write. For sets, counters and \
              registers with concurrent values, a read that nothing explains without the later \
              change has the earlier one, and so have the later reads of its session.\n\n\
              Typical causes of a violation: last-writer-wins with clocks that disagree; writes of \
              one client that go to different leaders; replicas that apply updates in the order of \
              their arrival.\n\n\
              Source: Terry et al., Session Guarantees for Weakly Consistent Replicated Data, \
              1994.",
        parameters: &[sessions::ORDER],
    },
    judge: Judge::Evidence(|evidence, settings| sessions::judge(evidence, settings, RULE.code)),
};

pub(crate) const RULE: Rule = Rule {
    code: "MW",
    knows: Knows::Writes,
    owed_by: OwedBy::Followers,
    broken: "operations older than an earlier write of their session or of a session that it has \
             read from",
    known,
};

fn known(Knowledge { names, origin, followed }: Knowledge<'_>) -> String {
    let what = request(origin);
    match followed {
        None => format!(", but that write was ordered before its own earlier {what}"),
        Some((read, write)) => format!(
            " although it had seen {}, which {} {} after {what}",
            reading(read),
            names.client(write),
            sessions::made_by(write),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::GUARANTEE;
    use crate::support::story::effects_of;

    const WRITES: &str = "p1@1 write a 1 10..20
                          p1@1 write b 2 30..40";

    #[test]
    fn a_session_that_read_the_later_write_reads_the_earlier_one() {
        let history = format!(
            "{WRITES}
             p2@2 read a - 41..42
             p2@2 read b - 50..60 2
             p2@2 read a - 61..70 1
             p3@3 read a - 61..70"
        );
        let recorded = effects_of(&[(0, "a", 1, 1), (1, "b", 2, 2)]);
        GUARANTEE.on("register", &history).facts(recorded).accepts();
        GUARANTEE.on("register", &history).accepts();
    }

    #[test]
    fn reading_the_later_write_without_the_earlier_one_is_an_anomaly() {
        let history = format!(
            "{WRITES}
             p2@2 read b - 50..60 2
             p2@2 read a - 61..70"
        );
        let recorded = effects_of(&[(0, "a", 1, 1), (1, "b", 2, 2)]);
        GUARANTEE.on("register", &history).facts(recorded).rejects(
            "Writes out of order: process 2 read a = nil although it had seen b = 2, which \
             process 1 wrote after write(1) on a. Proof: process 1 wrote a = 1 at 0.020 s, and \
             process 2 read a = nil at 0.070 s",
        );
        GUARANTEE.on("register", &history).rejects(
            "Writes out of order: process 2 read a = nil although it had seen b = 2, which \
             process 1 wrote after write(1) on a. \
             Proof: no order of versions explains these operations: process 1 wrote a = 1 at \
             0.020 s, process 2 read b = 2 at 0.060 s and process 2 read a = nil at 0.070 s",
        );
    }

    #[test]
    fn writes_that_took_effect_in_the_other_order_are_an_anomaly() {
        let history = "p1@1 write a 1 10..20
                       p2@1 write a 2 30..40
                       p3@2 write a 3 30..40";
        let recorded = effects_of(&[(1, "a", 2, 1), (2, "a", 3, 2), (0, "a", 1, 3)]);
        GUARANTEE.on("register", history).facts(recorded).rejects(
            "Writes out of order: process 2 wrote a = 2, but that write was ordered before its \
             own earlier write(1) on a. Proof: process 1 wrote a = 1 at 0.020 s, and process 2 \
             wrote a = 2 at 0.040 s",
        );
    }
}
