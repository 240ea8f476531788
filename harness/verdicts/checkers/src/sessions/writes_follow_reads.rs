//! WFR: a write takes effect after the versions that its session had read, for all clients.
//!
//! Valid: session 2 read 1 and then wrote 2; session 3 reads 2, and then the 1 that caused it.
//! ```text
//! session 1  |- write a 1 -|
//! session 2                   |- read a 1 -|  |- write b 2 -|
//! session 3                                                    |- read b 2 -|  |- read a 1 -|
//! ```
//! Invalid, because session 3 reads 2, but not the 1 that caused it:
//! ```text
//! session 1  |- write a 1 -|
//! session 2                   |- read a 1 -|  |- write b 2 -|
//! session 3                                                    |- read b 2 -|  |- read a nil -|
//! ```
//! A write with unknown outcome counts if it took effect. [`crate::sessions`] describes the check
//! of histories without a recorded order of versions.

use wrack_history::catalogue::GuaranteeInfo;

use crate::sessions::{self, Knowledge, Knows, OwedBy, Rule};
use crate::support::words::reading;
use crate::{Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "WFR",
        name: "writes follow reads",
        doc: "A write takes effect after the versions that its session had read, and no client \
              observes the write without them.\n\n\
              A write that follows a read of the same key is newer than the version that was read. \
              A session that has read the write does not afterwards read a version, of any key, \
              older than those that the writer had read. For sets, counters and registers with \
              concurrent values, a session has read the changes without which nothing explains one \
              of its reads.\n\n\
              Typical causes of a violation: replicas that apply updates in the order of their \
              arrival, so that an effect arrives before its cause; last-writer-wins with clocks \
              that disagree.\n\n\
              Source: Terry et al., Session Guarantees for Weakly Consistent Replicated Data, \
              1994.",
        parameters: &[sessions::ORDER],
    },
    judge: Judge::Evidence(|evidence, settings| sessions::judge(evidence, settings, RULE.code)),
};

pub(crate) const RULE: Rule = Rule {
    code: "WFR",
    knows: Knows::Reads,
    owed_by: OwedBy::Followers,
    broken: "operations older than a version that their session, or a session that it has read \
             from, had read before writing",
    known,
};

fn known(Knowledge { names, origin, followed }: Knowledge<'_>) -> String {
    let what = reading(origin);
    match followed {
        None => format!(", but that write was ordered before {what}, which it had already read"),
        Some((read, write)) => format!(
            " although it had seen {}, which {} {} after reading {what}",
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
                          p2@2 read  a - 21..22 1
                          p2@2 write b 2 30..?";

    #[test]
    fn a_session_that_read_the_effect_reads_its_cause() {
        let history = format!(
            "{WRITES}
             p3@3 read b - 50..60 2
             p3@3 read a - 61..70 1
             p4@4 read a - 61..70"
        );
        let recorded = effects_of(&[(0, "a", 1, 1), (2, "b", 2, 2)]);
        GUARANTEE.on("register", &history).facts(recorded).accepts();
        GUARANTEE.on("register", &history).accepts();
    }

    #[test]
    fn reading_the_effect_without_its_cause_is_an_anomaly() {
        let history = format!(
            "{WRITES}
             p3@3 read b - 50..60 2
             p3@3 read a - 61..70"
        );
        let recorded = effects_of(&[(0, "a", 1, 1), (2, "b", 2, 2)]);
        GUARANTEE.on("register", &history).facts(recorded).rejects(
            "Causality violation: process 3 read a = nil although it had seen b = 2, which \
             process 2 wrote after reading a = 1. Proof: process 2 read a = 1 at 0.022 s, and \
             process 3 read a = nil at 0.070 s",
        );
        GUARANTEE.on("register", &history).rejects(
            "Causality violation: process 3 read a = nil although it had seen b = 2, which \
             process 2 wrote after reading a = 1. \
             Proof: no order of versions explains these operations: process 2 read a = 1 at \
             0.022 s, process 3 read b = 2 at 0.060 s and process 3 read a = nil at 0.070 s",
        );
    }

    #[test]
    fn a_write_that_is_older_than_what_was_read_before_it_is_an_anomaly() {
        let history = "p1@1 write a 1 10..20
                       p2@2 read  a - 21..22 1
                       p2@2 write a 2 30..40";
        GUARANTEE
            .on("register", history)
            .facts(effects_of(&[(2, "a", 2, 1), (0, "a", 1, 3)]))
            .rejects(
                "Causality violation: process 2 wrote a = 2, but that write was ordered before a \
                 = 1, which it had already read. Proof: process 2 read a = 1 at 0.022 s, and \
                 process 2 wrote a = 2 at 0.040 s",
            );
    }
}
