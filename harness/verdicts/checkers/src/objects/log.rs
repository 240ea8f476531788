//! LOG: a log keeps each entry once, in one order, and consumers receive all of them.
//!
//! Valid: two entries at two offsets, and a consumer that receives both in order.
//! ```text
//! p1  append a = 0   append b = 1
//! p2                     poll = [[0, a]]     poll = [[1, b]]
//! ```
//! Invalid, because no consumer receives a:
//! ```text
//! p1  append a = 0   append b = 1
//! p2                                         poll = [[1, b]]
//! ```
//! An *entry* is a value at an offset, as an ok append or a read returned it. Violations, per key:
//! * **conflict**: one offset has two values;
//! * **duplicated**: a value that was appended once has two offsets;
//! * **phantom**: a read returns a value that no client appended, or whose append failed;
//! * **lost**: no read returns the entry of an ok append, although a consumer received entries
//!   before and after it, or a read whose range includes it returns a later entry. If the append
//!   returned no offset: although a read of the whole log began after the append had completed;
//! * **reordered**: a poll returns an entry that does not follow the previous one, in the same poll
//!   or in the last poll of that process;
//! * **skipped**: a poll omits an entry between two that it returns, or between its first entry and
//!   the last entry of the previous poll of that process.
//!
//! Offsets may have gaps, and need not begin at 0. After an assignment or a crash a process may
//! begin at any offset. A process that subscribes may continue at any offset in each poll, because
//! a rebalance may have happened before it. An entry that all subscribers together skipped is still
//! lost. [`terms`] contains the optional guarantees of a log: consumers begin at the first entry,
//! retention, compaction, at-least-once delivery.
//!
//! An entry is **unseen** if its append was ok and no read returns it, but it is not lost, because
//! no read got that far. This is no anomaly, but the verdict does not cover these entries, so the
//! checker counts them. An empty poll proves nothing about later entries.
//!
//! Shape: `append` (or `send`) with a value returns its offset or nil. `poll` returns a list of
//! `[offset, value]`, or of `[key, [[offset, value], …]]` if one poll covers many keys. `read` from
//! an offset, with `[offset, limit]` or with nil for all entries, returns the values. `poll` from
//! offset 0 returns all entries, too.
//!
//! Source: Jepsen's `kafka` checker.

pub(crate) mod polls;
mod terms;

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Outcome, Settings, Value};

use crate::explanation::Wording;
use crate::phrase::call;
use crate::support::anomaly::{anomaly_among, conflict_among, last_completion, named_key};
use crate::support::shapes::doubt_misfits;
use crate::support::tally::Tally;
use crate::support::words::{done_at, short};
use crate::{Evidence, Guarantee, Judge, Names};
use polls::{Entry, Followed, Handed, entries};
use terms::Terms;

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "LOG",
        name: "append-only log",
        doc: "A log keeps each appended entry once and in one order, and consumers receive the \
              entries in that order without gaps.\n\n\
              No offset has two values. No value that was appended once has two offsets. No \
              consumer receives an entry that no client appended. An acknowledged entry is \
              readable if a later entry is. The polls of a process move forward and skip no \
              existing entry.\n\n\
              Typical causes of a violation: an acknowledgement before the entry is replicated; a \
              leader that assigns an offset again after a failover; a retried append without an \
              idempotency key; a consumer that commits its offset before it has processed the \
              entries; a batch of which only the last entry is returned.\n\n\
              A consumer may begin at any offset, and a subscriber may continue at any offset \
              after a rebalance. Offsets may have gaps.",
        parameters: terms::PARAMETERS,
    },
    judge: Judge::Evidence(judge),
};

const ANOMALIES_MAX: usize = 20;
/// The bound for each kind of anomaly.
const ANOMALIES_OF_KIND_MAX: usize = 4;

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let initial = evidence.initial.as_list().unwrap_or_default();
    let log = Log::of(&evidence.history.operations, initial);
    judgement.examine("appends", log.appends.len() as u64);
    judgement.examine("entries handed out", log.handed.len() as u64);
    let terms = Terms::of(settings, &log.handed);
    let names = evidence.names();
    let followed = polls::follow(names, &evidence.history.operations, &terms, |key, offset| {
        log.at.get(&(key, offset)).map(|entry| entry.value)
    });
    let mut findings = log.conflicts(names);
    findings.retain(|finding| !terms.at_least_once || finding.kind != "duplicated");
    findings.extend(log.phantoms(names));
    let lost = log.lost(names, &followed, &terms);
    let unseen = log.missing().count() - lost.len();
    judgement.examine("entries unseen", unseen as u64);
    findings.extend(lost);
    findings.extend(followed.findings);
    let mut tally = Tally::default();
    for operation in log.appends.iter().chain(log.handed.iter().map(|handed| &handed.read)) {
        tally.look(operation, false);
    }
    let kinds = ["conflict", "duplicated", "phantom", "lost", "reordered", "skipped"];
    let mut counts = FxHashMap::<&str, usize>::default();
    findings.sort_by_cached_key(|finding| last_completion(&finding.operations).unwrap_or(u64::MAX));
    for finding in findings {
        finding.operations.iter().for_each(|operation| tally.look(operation, true));
        if let Some(ns) = last_completion(&finding.operations) {
            judgement.census.note_at(ns);
        }
        let count = counts.entry(finding.kind).or_default();
        *count += 1;
        if *count <= ANOMALIES_OF_KIND_MAX && judgement.anomalies.len() < ANOMALIES_MAX {
            let conflict = finding.conflict();
            judgement.contradict_with(finding.anomaly(), conflict);
        }
    }
    doubt_misfits(&mut judgement, evidence);
    // Appends that return offsets may contradict each other, even without a read.
    if log.at.is_empty() {
        judgement.doubt("no read returned an entry, and no append returned an offset");
    }
    let mut told: Vec<String> =
        kinds.iter().map(|kind| format!("{} {kind}", counts.get(kind).unwrap_or(&0))).collect();
    told.push(format!("{unseen} unseen"));
    judgement.observed = Some(told.join(", "));
    tally.tell(&mut judgement);
    judgement
}

pub(super) struct Finding<'a> {
    pub kind: &'static str,
    pub key: &'a str,
    pub operations: Vec<&'a Operation>,
    pub explanation: Wording,
}

impl Finding<'_> {
    fn conflict(&self) -> Conflict {
        match (self.kind, &self.operations[..]) {
            ("lost", &[append, read]) => Conflict::between(read, append),
            _ => conflict_among(&self.operations),
        }
    }

    fn anomaly(self) -> Anomaly {
        Anomaly {
            key: named_key(&self.key.into()),
            ..anomaly_among(&self.operations, self.explanation)
        }
    }
}

struct Log<'a> {
    initial: &'a [Value],
    /// Appends that may have taken effect.
    appends: Vec<&'a Operation>,
    /// Entries that reads and polls returned, in order.
    handed: Vec<Handed<'a>>,
    /// Reads of a whole log.
    whole: Vec<&'a Operation>,
    failed: FxHashSet<(&'a str, &'a Value)>,
    /// The value at each offset, with the first operation that returned it.
    at: FxHashMap<(&'a str, i64), Observed<'a>>,
    /// Contradictions: another value at the same offset, or the same value at another offset.
    others: Vec<(&'static str, Entry<'a>, Observed<'a>, Observed<'a>)>,
    values: FxHashMap<(&'a str, &'a Value), Appended>,
}

/// The number of appends of a value, and whether a read returned it.
#[derive(Clone, Copy, Default)]
struct Appended {
    times: u32,
    /// The invocation of the first of these appends, as an index.
    begun: u64,
    found: bool,
}

/// The operation that returned an entry.
#[derive(Clone, Copy)]
struct Observed<'a> {
    value: &'a Value,
    by: &'a Operation,
    offset: i64,
}

fn is_append(operation: &Operation) -> bool {
    matches!(operation.function.as_str(), "append" | "send")
}

impl<'a> Log<'a> {
    fn of(operations: &'a [Operation], initial: &'a [Value]) -> Self {
        let mut this = Self {
            initial,
            appends: Vec::new(),
            handed: Vec::new(),
            whole: Vec::new(),
            failed: FxHashSet::default(),
            at: FxHashMap::default(),
            others: Vec::new(),
            values: FxHashMap::default(),
        };
        for operation in operations {
            let entry = (operation.key.as_str(), &operation.argument);
            match (is_append(operation), operation.outcome) {
                (true, Outcome::Fail) => _ = this.failed.insert(entry),
                (true, _) => {
                    let appended = this.values.entry(entry).or_default();
                    if appended.times == 0 {
                        appended.begun = operation.invoke.index;
                    }
                    appended.times += 1;
                    this.appends.push(operation);
                }
                (false, Outcome::Ok) => {
                    if is_whole(operation) {
                        this.whole.push(operation);
                    }
                    this.handed.extend(entries(operation));
                }
                (false, _) => (),
            }
        }
        let told = this.appends.iter().filter(|append| append.is_ok());
        let told = told.filter_map(|append| {
            let offset = append.result.as_integer()?;
            let entry = Entry { key: append.key.as_str(), offset, value: &append.argument };
            Some((entry, *append))
        });
        let told: Vec<(Entry<'a>, &Operation)> = told.collect();
        let found: Vec<(Entry<'a>, &Operation)> =
            this.handed.iter().map(|handed| (handed.entry, handed.read)).collect();
        for (entry, _) in &found {
            this.values.entry((entry.key, entry.value)).or_default().found = true;
        }
        let mut places = FxHashMap::default();
        for (entry, by) in told.into_iter().chain(found) {
            this.learn(entry, by, &mut places);
        }
        this
    }

    fn learn(
        &mut self,
        entry: Entry<'a>,
        by: &'a Operation,
        places: &mut FxHashMap<(&'a str, &'a Value), Observed<'a>>,
    ) {
        let told = Observed { value: entry.value, by, offset: entry.offset };
        let known = *self.at.entry((entry.key, entry.offset)).or_insert(told);
        if known.value != entry.value {
            self.others.push(("conflict", entry, known, told));
            return;
        }
        let place = *places.entry((entry.key, entry.value)).or_insert(told);
        let is_once = || {
            let times = self.values.get(&(entry.key, entry.value)).map_or(0, |value| value.times);
            let there = self.initial.iter().filter(|value| *value == entry.value).count();
            times as usize + there <= 1
        };
        if place.offset != entry.offset && is_once() {
            self.others.push(("duplicated", entry, place, told));
        }
    }

    /// Conflicts and duplicates; each is reported once.
    fn conflicts(&self, names: Names<'_>) -> Vec<Finding<'a>> {
        let mut seen = FxHashSet::default();
        let new = self.others.iter().filter(|(kind, entry, ..)| {
            let value = (*kind == "duplicated").then_some(entry.value);
            let offset = (*kind == "conflict").then_some(entry.offset);
            seen.insert((*kind, entry.key, value, offset))
        });
        new.map(|(kind, entry, known, told)| {
            let (value, other) = (short(told.value), short(known.value));
            let by = names.client(told.by);
            let at = done_at(told.by);
            let first = names.client(known.by);
            let before = done_at(known.by);
            let name = name(entry.key);
            let explanation = match *kind {
                "conflict" => Wording::new(
                    "Conflicting entries",
                    format!(
                        "offset {} of {name} held {other} for {first} at {before}, but \
                         {value} for {by} at {at}",
                        entry.offset
                    ),
                ),
                _ => Wording::new(
                    "Duplicate entry",
                    format!(
                        "{value} was appended to {name} once but appears at offsets {} and {}",
                        known.offset, told.offset
                    ),
                )
                .with_proof(format!(
                    "{first} saw the first at {before}, and {by} the second at {at}"
                )),
            };
            Finding { kind, key: entry.key, operations: vec![known.by, told.by], explanation }
        })
        .collect()
    }

    /// Entries that a read returned before any append of them was invoked; each is reported once.
    fn phantoms(&self, names: Names<'_>) -> Vec<Finding<'a>> {
        let mut seen = FxHashSet::default();
        let phantoms = self.handed.iter().filter(|handed| {
            let Entry { key, value, .. } = handed.entry;
            let appended = &self.values[&(key, value)];
            (appended.times == 0 || handed.read.complete.index < appended.begun)
                && !self.initial.contains(value)
                && seen.insert((key, value))
        });
        phantoms
            .map(|handed| {
                let Entry { key, value, offset } = handed.entry;
                let why = match self.failed.contains(&(key, value)) {
                    _ if self.values[&(key, value)].times > 0 => "before any client appended it",
                    true => "but its append had failed",
                    false => "but no client appended it",
                };
                let (client, at, value) =
                    (names.client(handed.read), done_at(handed.read), short(value));
                let name = name(key);
                Finding {
                    kind: "phantom",
                    key,
                    operations: vec![handed.read],
                    explanation: Wording::new(
                        "Phantom entry",
                        format!(
                            "{client} received {value} at offset {offset} of {name} at {at}, {why}"
                        ),
                    ),
                }
            })
            .collect()
    }

    /// Acknowledged appends whose entries no read returns.
    fn missing(&self) -> impl Iterator<Item = &'a Operation> {
        let acknowledged = self.appends.iter().copied().filter(|append| append.is_ok());
        acknowledged.filter(|append| !self.values[&(append.key.as_str(), &append.argument)].found)
    }

    /// Acknowledged entries that no read returns, although a read covered their offset.
    fn lost(
        &self,
        names: Names<'_>,
        followed: &Followed<'a>,
        terms: &Terms<'a>,
    ) -> Vec<Finding<'a>> {
        let mut whole = FxHashMap::<&str, &Operation>::default();
        for &read in &self.whole {
            whole.insert(read.key.as_str(), read);
        }
        self.missing()
            .filter_map(|append| {
                let key = append.key.as_str();
                let offset = append.result.as_integer();
                let behind = offset.and_then(|offset| {
                    let read = *followed.furthest.get(key)?.behind(offset)?;
                    (!terms.may_be_gone(key, offset, read)).then_some((read, "later entries"))
                });
                let all = whole.get(key).filter(|read| append.precedes(read));
                let all = all.filter(|read| !terms.may_be_gone(key, offset.unwrap_or(0), read));
                let (read, what) = behind.or_else(|| all.map(|read| (*read, "the whole log")))?;
                Some(Finding {
                    kind: "lost",
                    key,
                    operations: vec![append, read],
                    explanation: Wording::new(
                        "Lost entry",
                        format!(
                            "{} to {} was acknowledged at {}, but no read returned it",
                            call(append),
                            name(key),
                            done_at(append)
                        ),
                    )
                    .with_proof(format!(
                        "{} read {what} at {}",
                        names.client(read),
                        done_at(read)
                    )),
                })
            })
            .collect()
    }
}

/// Whether the operation reads a log from its first entry to its last one.
fn is_whole(operation: &Operation) -> bool {
    match operation.function.as_str() {
        "read" => operation.argument.is_nil(),
        "poll" => operation.argument == Value::Integer(0),
        _ => false,
    }
}

fn name(key: &str) -> &str {
    if key.is_empty() { "the log" } else { key }
}

#[cfg(test)]
mod tests;
