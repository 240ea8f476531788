//! LOST: an acknowledged write survives until the end of the run and through every recovery.
//!
//! Valid: the two acknowledged writes overlap, so the final read may return either of them.
//! ```text
//! p1  |--- write 1 ok ---|                          final read = 2
//! p2       |--- write 2 ok ---|
//! ```
//! Invalid, because write 2 began after write 1 was acknowledged, so the final value cannot be 1:
//! ```text
//! p1  |- write 1 ok -|                              final read = 1
//! p2                   |- write 2 ok -|
//! ```
//! The definition. *Register:* let f be the write whose value the final read returned. An
//! acknowledged write w ≠ f is lost iff f completed before w was invoked. *Set, log:* an
//! acknowledged add or append is lost if the final read does not return its element, and no remove
//! that may follow the add explains this. *Counter:* an acknowledged add is lost if the final sum is
//! smaller than all acknowledged adds together. *Recovery:* after a restart, the disk of a node
//! contains every write that the node had acknowledged or, except for sets, a newer write of that
//! key. A write is exempt if another node had applied it before the acknowledgement, and it survived.
//!
//! *In causal order*, for designs whose replicas accept writes without coordination: w is lost iff
//! the replica that accepted w had applied f before. Replicas record the updates that they have in
//! the facts `delivered`. A retried write is lost only if this holds for every replica that
//! accepted it. A write that is lost in real time, but not in causal order, is no anomaly then: the
//! checker counts it as a silent drop.
//!
//! A final read does not judge writes that were acknowledged after it had begun. A history recorded
//! elsewhere has no final phase, so its last reads count as final reads, and such a write makes the
//! result unknown. If several writes wrote the returned value, f is the one that completed last.
//!
//! A later write can hide a loss from the final read; [`hidden`] finds it in the records of the nodes.
//!
//! For transactions on lists see [`appended`], and for carts and concurrent values [`merged`].

mod appended;
mod causally;
mod hidden;
mod lineage;
mod merged;
mod recovery;

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::is_acknowledged_change;
use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Outcome, Settings, SmolStr, Value};

use crate::effects::lost_update::Sum;
use crate::explanation::Wording;
use crate::phrase::{call, place, request};
use crate::support::anomaly::anomaly_of;
use crate::support::changes::Kind;
use crate::support::deletes::{is_delete, undone};
use crate::support::final_reads::final_reads;
use crate::support::register::left;
use crate::support::shapes::doubt_misfits;
use crate::support::tally::KeepFirst;
use crate::support::words::{brief_list, count, done_at, short};
use crate::{Evidence, Guarantee, Judge, LOST_WRITES, UNVERIFIED_WRITES};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "LOST",
        name: "no lost writes",
        doc: "An acknowledged write survives until the end of the run, unless a later write \
              replaced it, and it is on the disk of the acknowledging node after every crash.\n\n\
              For a register, an acknowledged write is lost if the final read returns the value of \
              a write that had completed before the lost one was invoked. For a set, it is lost if \
              the final read does not return the element and no remove can explain this; a \
              `delete` is lost if that read returns an element that was added before it. For a \
              counter, an add is lost if the final sum is too small. After each restart, the disk \
              of a node must contain every write that the node had acknowledged, or a newer write \
              of that key, unless another node had saved the write before the acknowledgement. \
              In a design, a write is also lost if the effects that the nodes recorded \
              show that they continued without it, even if a later write hides the loss from the \
              final read.\n\n\
              Typical causes of a violation: an acknowledgement before the data is on disk or on a \
              majority; a failover to a replica that lags behind; last-writer-wins with clocks \
              that disagree; a write that exists only in a cache.\n\n\
              With `order = \"causal\"`, for registers with several leaders, a write is lost only \
              if the replica that accepted it had already applied the write that the final read \
              returned. A write that is lost only in real time is counted as a silent drop.",
        parameters: &[ParameterInfo::choice(
            "order",
            &["real-time", "causal"],
            "real-time",
            "The order of writes of a register: real time, or causal order as recorded by the \
             replicas.",
        )],
    },
    judge: Judge::Evidence(judge),
};

/// The lost writes of a history, each once, however many reads and recoveries miss it.
#[derive(Default)]
struct Losses<'a>(BTreeMap<&'a SmolStr, KeyLosses>);

#[derive(Default)]
struct KeyLosses {
    /// Writes that ended ok.
    ok: FxHashSet<u64>,
    /// Writes whose acknowledgement did not reach the client.
    unanswered: FxHashSet<u64>,
    /// The sum of a counter does not show which adds it lacks, only how many at least.
    unnamed: usize,
}

impl<'a> Losses<'a> {
    fn add(&mut self, writes: &[&'a Operation]) {
        for write in writes {
            let KeyLosses { ok, unanswered, .. } = self.0.entry(&write.key).or_default();
            if write.is_ok() { ok } else { unanswered }.insert(write.id);
        }
    }

    fn contains(&self, write: &Operation) -> bool {
        self.0.get(&write.key).is_some_and(|losses| losses.ok.contains(&write.id))
    }

    fn add_unnamed(&mut self, key: &'a SmolStr, count: usize) {
        let losses = self.0.entry(key).or_default();
        losses.unnamed = losses.unnamed.max(count);
    }

    fn tell(&self, judgement: &mut Judgement) {
        for id in self.0.values().flat_map(|key| key.ok.iter().chain(&key.unanswered)) {
            judgement.census.note_operation(*id);
        }
        let ok: usize = self.0.values().map(|key| key.ok.len().max(key.unnamed)).sum();
        let unanswered: usize = self.0.values().map(|key| key.unanswered.len()).sum();
        if ok > 0 {
            judgement.examine(LOST_WRITES, ok as u64);
        }
        let lost = ok + unanswered;
        let is_bound = lost > 0 && judgement.examined.contains_key(UNVERIFIED_WRITES);
        judgement.observed =
            Some(format!("{}{lost} lost", if is_bound { "at least " } else { "" }));
    }
}

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    if evidence.model == "list-append" {
        appended::judge(evidence, &mut judgement);
        return judgement;
    }
    let mut losses = Losses::default();
    let is_causal = settings.choice("order").as_deref() == Some("causal");
    if let Some(kind @ (Kind::Cart | Kind::Siblings)) = Kind::of(evidence) {
        merged::judge(evidence, kind, &mut judgement, &mut losses);
    } else if is_causal && !evidence.is_set() {
        judgement.bound = Some("causal".to_owned());
        causally::judge(evidence, &mut judgement, &mut losses);
    } else {
        judge_final_reads(evidence, &mut judgement, &mut losses);
    }
    doubt_misfits(&mut judgement, evidence);
    doubt_unwritten(&mut judgement, evidence);
    recovery::judge(evidence, &mut judgement, &mut losses);
    if evidence.phases.quiet_end_ns > 0 {
        hidden::judge(evidence, is_causal, &mut judgement, &mut losses);
    }
    let looked_at = ["final reads", "recoveries"];
    if looked_at.iter().all(|what| judgement.examined.get(*what).is_none_or(|count| *count == 0)) {
        judgement.doubt("there was no final read or restart that could reveal a lost write");
    } else if evidence.phases.quiet_end_ns == 0 && evidence.facts.is_empty() {
        let unread = unread(evidence);
        if unread > 0 {
            judgement.doubt(format!(
                "{} no later successful read",
                count_of(unread, "acknowledged write has", "acknowledged writes have")
            ));
        }
    }
    losses.tell(&mut judgement);
    judgement
}

/// A final value of a register that no client wrote does not show which writes survived.
fn doubt_unwritten(judgement: &mut Judgement, evidence: &Evidence<'_>) {
    if Kind::of(evidence).is_some() || matches!(evidence.model, "log" | "list") {
        return;
    }
    for (key, reads) in final_reads(evidence) {
        let operations = &evidence.by_key()[key];
        if let Some(read) =
            reads.iter().find(|read| replaced(operations, read, evidence.initial).is_none())
        {
            let read = evidence.names().keyed(read);
            judgement.doubt(format!("the final {read} returned a value that no client wrote"));
        }
    }
}

/// Judges every key by its final reads.
fn judge_final_reads<'a>(
    evidence: &Evidence<'a>,
    judgement: &mut Judgement,
    losses: &mut Losses<'a>,
) {
    let by_key = evidence.by_key();
    let has_elements = evidence.is_set() || matches!(evidence.model, "log" | "list");
    for (key, reads) in final_reads(evidence) {
        let operations = &by_key[key];
        let acknowledged = operations.iter().filter(|operation| is_acknowledged_change(operation));
        judgement.examine("final reads", reads.len() as u64);
        judgement.examine("acknowledged writes", acknowledged.count() as u64);
        let anomalies = reads.iter().filter_map(|&read| {
            if evidence.model == "counter" {
                let sum = Sum::of(operations, read, evidence.initial);
                let anomaly = sum.too_small()?;
                losses.add_unnamed(key, sum.missing_adds(operations));
                return Some((anomaly, sum.shortfall(evidence, operations)));
            }
            let found = match has_elements {
                true => lost_elements(operations, read)?,
                false => lost_writes(operations, read, evidence.initial)?,
            };
            losses.add(&found.writes);
            Some((found.anomaly(), found.conflict()))
        });
        // Every read counts for the losses, and the first one is described.
        if let Some((anomaly, conflict)) = anomalies.min_by_key(|(anomaly, _)| anomaly.at_ns) {
            judgement.keep_first(anomaly, conflict);
        }
    }
}

/// The acknowledged writes that were too late for every final read, and that none returned.
fn unread(evidence: &Evidence<'_>) -> usize {
    let finals = final_reads(evidence);
    let found = |write: &Operation, read: &Operation| match read.result.as_list() {
        Some(elements) if adds(write) => elements.contains(&write.argument),
        _ => left(write) == Some(&read.result),
    };
    let is_read = |write: &Operation| {
        let mut reads = finals.get(&write.key).into_iter().flatten();
        reads.any(|read| write.precedes(read) || found(write, read))
    };
    let operations = evidence.history.operations.iter();
    let writes = operations.filter(|one| one.is_ok() && (adds(one) || left(one).is_some()));
    writes.filter(|write| !is_read(write)).count()
}

fn adds(operation: &Operation) -> bool {
    matches!(operation.function.as_str(), "add" | "append")
}

fn count_of(count: usize, one: &str, several: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { several })
}

struct Lost<'a> {
    writes: Vec<&'a Operation>,
    read: &'a Operation,
    /// The write whose value the read returned, if there is one.
    instead: Option<&'a Operation>,
    /// Whether the writes are ordered causally.
    causally: bool,
}

fn lost_writes<'a>(
    operations: &[&'a Operation],
    read: &'a Operation,
    initial: &Value,
) -> Option<Lost<'a>> {
    let mut found = replaced(operations, read, initial)?;
    if let Some(instead) = found.instead {
        found.writes.retain(|write| instead.precedes(write));
    }
    (!found.writes.is_empty()).then_some(found)
}

/// The acknowledged writes whose value the read does not return, and the write that it returns
/// instead; `None` if no write explains the returned value.
fn replaced<'a>(
    operations: &[&'a Operation],
    read: &'a Operation,
    initial: &Value,
) -> Option<Lost<'a>> {
    let value = &read.result;
    let instead = operations
        .iter()
        .filter(|writer| writer.outcome != Outcome::Fail && left(writer) == Some(value))
        .max_by_key(|writer| writer.effect_by());
    if instead.is_none() && value != initial {
        return None;
    }
    let others = operations.iter().filter(|write| {
        is_acknowledged_change(write)
            && write.precedes(read)
            && instead.is_none_or(|instead| instead.id != write.id)
    });
    Some(Lost {
        writes: others.copied().collect(),
        read,
        instead: instead.copied(),
        causally: false,
    })
}

fn lost_elements<'a>(operations: &[&'a Operation], read: &'a Operation) -> Option<Lost<'a>> {
    // A read of a log from an offset returns only a part of it.
    if !read.argument.is_nil() {
        return None;
    }
    let mut found: Vec<&Value> = read.result.as_list().unwrap_or_default().iter().collect();
    found.sort_unstable();
    let mut removes = FxHashMap::<&Value, Vec<&Operation>>::default();
    for &remove in operations {
        if wrack_guarantees::sequential::is_removal(remove)
            && remove.outcome != Outcome::Fail
            && !read.precedes(remove)
        {
            removes.entry(&remove.argument).or_default().push(remove);
        }
    }
    let is_removed = |add: &Operation| {
        let removes = removes.get(&add.argument);
        removes.into_iter().flatten().any(|remove| !remove.precedes(add))
    };
    let is_lost = |add: &&&Operation| {
        add.is_ok()
            && adds(add)
            && add.precedes(read)
            && found.binary_search(&&add.argument).is_err()
            && !is_removed(add)
    };
    let writes: Vec<&Operation> = operations.iter().filter(is_lost).copied().collect();
    let writes = if writes.is_empty() { undone(operations, read) } else { writes };
    (!writes.is_empty()).then_some(Lost { writes, read, instead: None, causally: false })
}

impl Lost<'_> {
    fn conflict(&self) -> Conflict {
        Conflict::between(self.read, self.writes[0])
    }

    fn anomaly(&self) -> Anomaly {
        let Self { writes, read, instead, causally } = self;
        let first = writes[0];
        let what = match writes.as_slice() {
            [only] => format!("{} was", request(only)),
            writes
                if writes.iter().any(|one| {
                    one.function == "cas"
                        || is_delete(one) && one.argument.is_nil()
                        || one.function != first.function
                }) =>
            {
                let nouns: Vec<String> = writes.iter().map(|write| call(write)).collect();
                format!(
                    "{}{} ({}) were",
                    count(writes.len(), "change"),
                    place("to", &first.key),
                    brief_list(&nouns)
                )
            }
            writes => {
                let values: Vec<String> =
                    writes.iter().map(|write| short(&write.argument)).collect();
                let kind = count(writes.len(), &first.function);
                format!("{kind}{} ({}) were", place("on", &first.key), brief_list(&values))
            }
        };
        let last = done_at(writes[writes.len() - 1]);
        let (found, at) = (short(&read.result), done_at(read));
        let why = match instead {
            Some(_) if *causally => {
                let replica = if writes.len() == 1 { "its replica" } else { "their replicas" };
                format!("returned the older value {found}, which {replica} had already applied")
            }
            Some(_) => format!("returned the older value {found}"),
            None if is_delete(first) && read.result.as_list().is_some() => {
                format!(
                    "returned the deleted {}",
                    if writes.len() == 1 { "element" } else { "elements" }
                )
            }
            None if first.function != "write" && read.result.as_list().is_some() => {
                format!("did not return {}", it(writes.len()))
            }
            None => format!("returned the initial value {found}"),
        };
        let operations = writes.iter().take(20).chain([read]).chain(instead);
        let mut operations: Vec<u64> = operations.map(|operation| operation.id).collect();
        operations.sort_unstable();
        let mut explanation =
            Wording::new("Lost write", format!("{what} acknowledged, but the final read {why}"))
                .with_proof(format!(
                    "the last acknowledgement was at {last}, and the final read at {at}"
                ));
        if let Some(instead) = instead.filter(|_| !causally) {
            explanation.proof +=
                &format!("; {} had completed earlier, at {}", call(instead), done_at(instead));
        }
        Anomaly { operations, ..anomaly_of(read, explanation) }
    }
}

fn it(count: usize) -> &'static str {
    if count == 1 { "it" } else { "them" }
}

#[cfg(test)]
mod tests {
    use super::GUARANTEE;

    #[test]
    fn overlapping_writes_may_take_effect_in_either_order() {
        let history = "p1 write k 1 10..20
                       p2 write k 2 15..25
                       p3 write k 3 30..?
                       p4 read  k - 100..110 1";
        GUARANTEE.on("register", history).phases(50, 90, 120).accepts();
    }

    #[test]
    fn a_write_that_began_after_the_returned_one_completed_is_lost() {
        let history = "p1 write k 1 10..20
                       p2 write k 2 25..35
                       p4 read  k - 40..50  2
                       p4 read  k - 100..110 1";
        GUARANTEE.on("register", history).phases(50, 90, 120).rejects(
            "Lost write: write(2) on k was acknowledged, but the final read returned the older \
             value 1. Proof: the last acknowledgement was at 0.035 s, and the final read at 0.110 \
             s; write(1) had completed earlier, at 0.020 s",
        );
    }

    #[test]
    fn a_final_initial_value_means_that_all_writes_are_lost() {
        let history = "p1 write k 1 10..20
                       p4 read  k - 100..110";
        GUARANTEE.on("register", history).phases(50, 90, 120).rejects(
            "Lost write: write(1) on k was acknowledged, but the final read returned the initial \
             value nil. Proof: the last acknowledgement was at 0.020 s, and the final read at \
             0.110 s",
        );
    }

    #[test]
    fn an_object_may_have_any_initial_value() {
        let case = |result: &'static str| {
            GUARANTEE.on("register", result).phases(50, 90, 120).initial(0.into())
        };
        let history = "p1 write k 1 10..20
                       p4 read  k - 100..110 0";
        case(history).rejects(
            "Lost write: write(1) on k was acknowledged, but the final read returned the initial \
             value 0. Proof: the last acknowledgement was at 0.020 s, and the final read at 0.110 \
             s",
        );
        let history = "p1 write k 1 10..20
                       p4 read  k - 100..110";
        case(history)
            .doubts("the final read of k = nil by process 4 returned a value that no client wrote");
    }

    #[test]
    fn an_acknowledged_element_is_found_at_the_end_unless_it_was_removed() {
        let history = "p1 add    k 1 10..20
                       p2 add    k 2 25..35
                       p3 add    k 3 30..?
                       p3 remove k 1 31..?
                       p4 read   k - 100..110 [2]";
        GUARANTEE.on("set", history).phases(50, 90, 120).accepts();
        let lost = format!("{history}\n p9 add k 4 11..12\n p9 add k 5 13..14");
        GUARANTEE.on("set", &lost).phases(50, 90, 120).rejects(
            "Lost write: 2 adds on k (4 and 5) were acknowledged, but the final read did not \
             return them. Proof: the last acknowledgement was at 0.014 s, and the final read at \
             0.110 s",
        );
    }

    #[test]
    fn a_remove_does_not_explain_a_missing_later_add() {
        let added_again = "p1 remove k 1 1..2
                           p1 add    k 1 10..20
                           p4 read   k - 100..110 []";
        GUARANTEE.on("set", added_again).phases(50, 90, 120).rejects(
            "Lost write: add(1) on k was acknowledged, but the final read did not return it. \
             Proof: the last acknowledgement was at 0.020 s, and the final read at 0.110 s",
        );
        let late = "p1 add    k 1 10..20
                    p4 read   k - 100..110 []
                    p1 remove k 1 111..112";
        GUARANTEE.on("set", late).phases(50, 90, 120).rejects(
            "Lost write: add(1) on k was acknowledged, but the final read did not return it. \
             Proof: the last acknowledgement was at 0.020 s, and the final read at 0.110 s",
        );
    }

    #[test]
    fn an_entry_missing_in_a_read_of_the_whole_log_is_lost() {
        let read = |range: &str| format!("p1 append k 1 10..20 0\n p4 read k {range} 100..110 []");
        GUARANTEE.on("log", &read("-")).phases(50, 90, 120).rejects(
            "Lost write: append(1) on k was acknowledged, but the final read did not return it. \
             Proof: the last acknowledgement was at 0.020 s, and the final read at 0.110 s",
        );
        GUARANTEE.on("log", &read("1")).phases(50, 90, 120).accepts();
    }

    #[test]
    fn an_add_that_is_missing_in_the_final_sum_is_lost() {
        let sum =
            |sum: u32| format!("p1 add k 1 1..2\n p2 add k 2 3..4\n p3 read k - 100..110 {sum}");
        GUARANTEE.on("counter", &sum(3)).phases(50, 90, 120).accepts();
        GUARANTEE.on("counter", &sum(2)).phases(50, 90, 120).rejects(
            "Counter too low: the final read returned k = 2, expected at least 3. Proof: 2 \
             increments acknowledged and 0 with unknown outcome before the read at 0.110 s",
        );
    }

    #[test]
    fn a_deleted_key_is_not_lost() {
        let history = "p1 write  k 1 10..20
                       p1 delete k - 21..22
                       p4 read   k - 100..110";
        GUARANTEE.on("kv", history).phases(50, 90, 120).accepts();
    }

    #[test]
    fn a_write_without_a_later_read_is_unknown() {
        let read = "p1 add  k 1 1..2
                    p1 read k - 3..4 [1]";
        GUARANTEE.on("g-set", read).accepts();
        GUARANTEE
            .on("g-set", &format!("{read}\n p1 add k 2 5..6\n p1 read k - 7..8 fail"))
            .doubts("1 acknowledged write has no later successful read");
        GUARANTEE
            .on("register", "p1 write a 1 1..2\n p1 write b 2 1..2\n p1 read a - 3..4 1")
            .doubts("1 acknowledged write has no later successful read");
        // A write that an overlapping read returned is not lost.
        GUARANTEE.on("register", "p1 write k 1 1..9\n p2 read k - 3..4 1").accepts();
    }

    #[test]
    fn a_run_without_final_reads_and_recoveries_is_unknown() {
        GUARANTEE
            .on("register", "p1 read k - 10..20")
            .phases(50, 90, 120)
            .doubts("there was no final read or restart that could reveal a lost write");
    }
}
