//! SPLIT: only the newest owner of a fenced resource can change it.
//!
//! Valid: n1 owned epoch 1, n2 took over with epoch 2, and a delayed write of n1 is refused.
//! ```text
//! n1  ─ write(1) ✓ ──── pause ─────────── write(1) refused
//! n2  ─────────────── write(2) ✓ ─ write(2) ✓
//! ```
//! Invalid, because the resource accepted the delayed write of epoch 1 after a write of epoch 2:
//! ```text
//! n1  ─ write(1) ✓ ──── pause ─────────── write(1) ✓
//! n2  ─────────────── write(2) ✓
//! ```
//! Source: Kleppmann, "How to do distributed locking", 2016; Burrows, Chubby, 2006 (sequencers).

use std::collections::BTreeMap;

use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::extent::Census;
use wrack_history::fact::place;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, Judgement, NodeIndex, SmolStr, duration};

use crate::explanation::Wording;
use crate::support::tally::KeepFirst;
use crate::support::words::node;
use crate::{ANOMALIES_MAX, Guarantee, Invariant, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "SPLIT",
        name: "fencing: one writer per epoch",
        doc: "If two nodes consider themselves owners of a resource, only the newer owner can \
              change it.\n\n\
              Each write carries the epoch (term, fencing token) of the lease or election that \
              made its writer the owner. The epochs of the writes that the resource accepted never \
              decrease, and no two writers use the same epoch. Epoch 2.17 is number 17 since the \
              second start of the service that grants them.\n\n\
              Typical cause of a violation: an owner pauses (garbage collection, a frozen machine) \
              for longer than its lease, another node takes over and writes, and the old owner \
              resumes and completes its write.",
        parameters: &[],
    },
    judge: Judge::Facts(|| Box::<Fencing>::default()),
};

#[derive(Clone, Copy)]
struct Accepted {
    epoch: u64,
    writer: NodeIndex,
    node: NodeIndex,
    ns: u64,
}

#[derive(Default)]
struct Resource {
    /// The first accepted write of each epoch.
    writers: BTreeMap<u64, Accepted>,
    accepted: u64,
    broken: bool,
}

/// A write that the resource should have refused, and the accepted write that it conflicts with.
struct Violation {
    resource: SmolStr,
    earlier: Accepted,
    later: Accepted,
}

#[derive(Default)]
struct Fencing {
    resources: BTreeMap<SmolStr, Resource>,
    violations: Vec<Violation>,
    /// All violations, including those that repeat an earlier one.
    census: Census,
}

impl Invariant for Fencing {
    fn observe(&mut self, record: &FactRecord) {
        let Fact::Accepted { resource, epoch, writer } = &record.fact else {
            return;
        };
        let later = Accepted { epoch: *epoch, writer: *writer, node: record.node, ns: record.ns };
        let known = self.resources.entry(resource.clone()).or_default();
        known.accepted += 1;
        let newest = known.writers.last_key_value().map(|(_, accepted)| *accepted);
        let same = *known.writers.entry(*epoch).or_insert(later);
        let earlier = match newest {
            Some(newest) if newest.epoch > *epoch => Some(newest),
            _ => (same.writer != *writer).then_some(same),
        };
        let Some(earlier) = earlier else { return };
        self.census.note_at(record.ns);
        if !std::mem::replace(&mut known.broken, true) {
            self.violations.push(Violation { resource: resource.clone(), earlier, later });
        }
    }

    fn judgement(&mut self, nodes: &[SmolStr]) -> Judgement {
        let mut judgement = Judgement::new(GUARANTEE.info.code);
        let accepted = self.resources.values().map(|resource| resource.accepted);
        judgement.examine("accepted writes", accepted.sum());
        judgement.examine("resources", self.resources.len() as u64);
        if self.resources.is_empty() {
            judgement.doubt("no fenced resource accepted a write");
        }
        judgement.census = self.census.clone();
        judgement.count_violations(self.census.violations.len() as u64);
        for violation in self.violations.iter().take(ANOMALIES_MAX) {
            judgement.contradict_with(violation.anomaly(nodes), violation.conflict());
        }
        judgement
    }
}

impl Violation {
    fn conflict(&self) -> Conflict {
        let record = |Accepted { epoch, writer, node, ns }| FactRecord {
            ns,
            node,
            fact: Fact::Accepted { resource: self.resource.clone(), epoch, writer },
        };
        Conflict::between(record(self.later), record(self.earlier))
    }

    fn anomaly(&self, nodes: &[SmolStr]) -> Anomaly {
        let Self { resource, earlier, later } = self;
        let describe = |accepted: &Accepted| {
            format!("{} (epoch {})", node(nodes, accepted.writer), place(accepted.epoch))
        };
        let explanation = Wording::new(
            "Split brain",
            format!(
                "{resource} accepted a write from {} after it had already accepted one from \
                     {}",
                describe(later),
                describe(earlier)
            ),
        )
        .with_proof(format!(
            "the writes were accepted at {} and {}",
            duration::seconds(earlier.ns),
            duration::seconds(later.ns)
        ));
        Anomaly {
            key: Some(resource.clone()),
            at_ns: Some(later.ns),
            nodes: vec![earlier.writer, later.writer],
            ..explanation.into()
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, NodeIndex};

    use super::GUARANTEE;
    use crate::support::story::facts;

    fn accepted(epoch: u64, writer: NodeIndex) -> Fact {
        Fact::Accepted { resource: "disk".into(), epoch, writer }
    }

    #[test]
    fn epochs_that_rise_with_one_writer_each_are_valid() {
        let writes = [(2, 1, accepted(1, 0)), (2, 2, accepted(2, 1)), (2, 3, accepted(2, 1))];
        GUARANTEE.on("register", "").facts(facts(writes)).accepts();
    }

    #[test]
    fn a_late_write_of_an_old_epoch_is_an_anomaly() {
        let writes = [(2, 1, accepted(1, 0)), (2, 2, accepted(2, 1)), (2, 3, accepted(1, 0))];
        GUARANTEE.on("register", "").facts(facts(writes)).rejects(
            "Split brain: disk accepted a write from n1 (epoch 1) after it had already accepted \
             one from n2 (epoch 2). Proof: the writes were accepted at 0.002 s and 0.003 s",
        );
    }

    /// The upper half is the number of boots of the service that grants epochs.
    #[test]
    fn an_epoch_of_two_numbers_is_readable() {
        let epoch = |counter: u64| (1 << 32) + counter;
        let writes = [(2, 1, accepted(epoch(17), 0)), (2, 2, accepted(epoch(9), 1))];
        GUARANTEE.on("register", "").facts(facts(writes)).rejects(
            "Split brain: disk accepted a write from n2 (epoch 1.9) after it had already accepted \
             one from n1 (epoch 1.17). Proof: the writes were accepted at 0.001 s and 0.002 s",
        );
    }

    #[test]
    fn an_epoch_of_two_writers_is_an_anomaly() {
        let writes = [(2, 1, accepted(1, 0)), (2, 2, accepted(1, 1))];
        GUARANTEE.on("register", "").facts(facts(writes)).rejects(
            "Split brain: disk accepted a write from n2 (epoch 1) after it had already accepted \
             one from n1 (epoch 1). Proof: the writes were accepted at 0.001 s and 0.002 s",
        );
    }

    #[test]
    fn no_accepted_write_is_unknown() {
        GUARANTEE.on("register", "").doubts("no fenced resource accepted a write");
    }
}
