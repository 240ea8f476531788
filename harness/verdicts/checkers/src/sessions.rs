//! Session guarantees: the versions that a session has observed before each of its operations.
//!
//! All four guarantees consist of the same kind of obligation: *this operation must not be older
//! than that version*.
//!
//! | guarantee | a session learns versions from | operations that must not be older |
//! |---|---|---|
//! | RYW | its own ok writes | its reads |
//! | MR | its own reads | its reads |
//! | MW | its own ok writes | its ok writes, and the reads of sessions that have read one of these |
//! | WFR | its own reads | its writes, and the reads of sessions that have read one of these |
//!
//! [`timeline`] finds the obligations from the order within each session. If the order of versions is
//! recorded, the checker compares each obligation with it ([`known`]). Otherwise, as in a history
//! recorded elsewhere, the guarantee is violated iff no order of the versions of a key satisfies
//! all obligations ([`some`]). This finds fewer violations, but no false ones. Guarantees that are
//! checked together need one common order that satisfies the obligations of all of them.
//!
//! A successful cas proves that the version it found is older than the version it wrote.
//! Acknowledgements prove nothing, because a store may order a later write before an earlier one.
//! For a store that never does this, set `order`.
//!
//! A read of a value that had not been written violates all four. [`merged`] judges objects that
//! have changes instead of versions.

mod cycle;
mod known;
mod merged;
pub(crate) mod monotonic_reads;
pub(crate) mod monotonic_writes;
pub(crate) mod read_your_writes;
mod some;
mod timeline;
pub(crate) mod writes_follow_reads;

use rustc_hash::FxHashSet;
use wrack_history::catalogue::ParameterInfo;
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Settings, Verdict, duration};

use crate::consistency::timing::Clocks;
use crate::explanation::Wording;
use crate::phrase::{call, is_read};
use crate::support::anomaly::anomaly_of;
use crate::support::changes::{Kind, Objects, Seen, Sight};
use crate::support::register::is_ok_read;
use crate::support::tally::{KeepFirst, Tally, some_ids};
use crate::support::versions::versions;
use crate::support::words::list;
use crate::{Code, Evidence, Names};
use known::Known;
use merged::Merged;
use some::{AnyOrder, Cycle};
use timeline::Timeline;

/// The assumption about the order of versions, for a history without a recorded order.
pub(crate) const ORDER: ParameterInfo = ParameterInfo::choice(
    "order",
    &["any", ACKNOWLEDGED],
    "any",
    "Evidence for the order of versions: with `any` only a successful cas, with `acknowledged` \
     also a write that was acknowledged before another one began.",
);

const ACKNOWLEDGED: &str = "acknowledged";

/// A session guarantee, and the texts for its explanations.
#[derive(Clone, Copy)]
pub(crate) struct Rule {
    pub code: &'static str,
    /// The operations from which a session learns versions.
    pub knows: Knows,
    /// The operations that must not be older than the learned versions.
    pub owed_by: OwedBy,
    /// The noun phrase after the count of violations.
    pub broken: &'static str,
    /// Describes the learned version and its source, as the rest of a sentence about the operation.
    pub known: fn(Knowledge<'_>) -> String,
}

/// The kind that starts the headline of an anomaly of the session guarantee with this code.
pub(crate) fn kind(code: &str) -> &'static str {
    match Code::of(code) {
        Code::Mr => "Read went backwards",
        Code::Mw => "Writes out of order",
        Code::Ryw => "Own write not seen",
        _ => "Causality violation",
    }
}

/// The source of the version that an operation violates.
#[derive(Clone, Copy)]
pub(crate) struct Knowledge<'a> {
    pub names: Names<'a>,
    /// The operation that provided the version.
    pub origin: &'a Operation,
    /// If another session wrote the version: the read that returned it, and the write.
    pub followed: Option<(&'a Operation, &'a Operation)>,
}

/// The operations from which a session learns versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Knows {
    /// Its own ok writes.
    Writes,
    Reads,
}

/// The operations that must not be older than the versions that a session has learned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OwedBy {
    Reads,
    /// Its own writes, and all later reads of sessions that have read one of them.
    Followers,
}

/// The rule of the session guarantee with this code.
fn rule(code: &str) -> Option<Rule> {
    let rules = [
        read_your_writes::RULE,
        monotonic_reads::RULE,
        monotonic_writes::RULE,
        writes_follow_reads::RULE,
    ];
    rules.into_iter().find(|rule| rule.code == code)
}

/// Whether this is the code of a session guarantee.
pub fn is_one(code: &str) -> bool {
    rule(code).is_some()
}

pub(crate) fn judge(evidence: &Evidence<'_>, settings: &Settings, code: &str) -> Judgement {
    judge_together(evidence, &[(code, settings)]).pop().expect("one code, one judgement")
}

/// Judges several session guarantees together, by their codes. Returns one judgement for each.
pub(crate) fn judge_together(
    evidence: &Evidence<'_>,
    asked: &[(&str, &Settings)],
) -> Vec<Judgement> {
    judge_apart(evidence, asked, None)
}

/// The same if the clocks of two sessions can differ by `gap_ns`.
pub(crate) fn judge_apart(
    evidence: &Evidence<'_>,
    asked: &[(&str, &Settings)],
    gap_ns: Option<u64>,
) -> Vec<Judgement> {
    let is_acknowledged =
        |settings: &Settings| settings.choice(ORDER.name).as_deref() == Some(ACKNOWLEDGED);
    let acknowledged = asked.iter().any(|(_, settings)| is_acknowledged(settings));
    let rules = asked.iter().map(|(code, _)| rule(code).expect("it is a session guarantee"));
    let mut all: Vec<(Rule, Judgement)> =
        rules.map(|rule| (rule, Judgement::new(rule.code))).collect();
    let clocks = Clocks { gap_ns };
    let judged = match (versions(evidence), Kind::of(evidence)) {
        (Ok(keys), _) => {
            let timeline = Timeline::known(&keys, evidence);
            all.iter_mut()
                .for_each(|(rule, one)| judge_known(evidence.names(), one, &timeline, *rule));
            Ok(())
        }
        (Err(_), Some(kind)) => {
            let seen = if acknowledged { Seen::Acknowledged } else { Seen::InItsSession };
            Objects::of(evidence, kind).by_key(Sight::new(clocks, seen)).map(|keys| {
                let merged = Merged::of(evidence.names(), &keys);
                for (rule, judgement) in &mut all {
                    judgement.algorithm = Some(kind.algorithm());
                    merged.judge(judgement, *rule);
                }
            })
        }
        (Err(_), None) => Timeline::unknown(evidence, clocks).map(|timeline| {
            let open = Open { timeline: &timeline, acknowledged, evidence };
            all.iter_mut().for_each(|(rule, one)| open.judge(one, *rule));
            open.judge_common(&mut all);
        }),
    };
    if let Err(reason) = judged {
        all.iter_mut().for_each(|(_, one)| one.doubt(reason.clone()));
    }
    all.into_iter().map(|(_, judgement)| judgement).collect()
}

/// Compares every obligation with the recorded order of versions.
fn judge_known(names: Names<'_>, judgement: &mut Judgement, timeline: &Timeline<'_>, rule: Rule) {
    let mut order = Known::new(timeline);
    timeline.sweep(rule, &mut order);
    examine(judgement, timeline, rule);
    let mut tally = Tally::default();
    for (access, broken) in timeline.judged().zip(&order.broken) {
        tally.look(access.operation, broken.is_some());
        match broken {
            Some(_) if is_ok_read(access.operation) => {
                judgement.census.note_stale_read(access.operation)
            }
            Some(_) => judgement.census.note_operation(access.operation.id),
            None => (),
        }
    }
    let broken = || timeline.judged().zip(&order.broken).filter_map(|(a, b)| Some((a, (*b)?)));
    let (mut in_time, mut told) = (broken().collect::<Vec<_>>(), FxHashSet::default());
    in_time.order_by(|(access, _)| access.operation.complete);
    for (access, newest) in in_time.into_iter().filter(|(access, _)| told.insert(access.key)) {
        let knowledge = Knowledge {
            names,
            origin: timeline.operation(newest.origin),
            followed: newest.read.and_then(|read| timeline.followed(read)),
        };
        let conflict = Conflict::between(access.operation, knowledge.origin);
        judgement.keep_first(older(access.operation, knowledge, rule), conflict);
    }
    judgement.algorithm = Some("the recorded order of versions".to_owned());
    judgement.observed = Some(format!("{} {}", broken().count(), rule.broken));
    tally.tell(judgement);
}

/// A history without a recorded order of versions: some order must satisfy every obligation.
struct Open<'t, 'a> {
    timeline: &'t Timeline<'a>,
    acknowledged: bool,
    evidence: &'t Evidence<'a>,
}

impl Open<'_, '_> {
    /// The contradictions between the obligations of these guarantees.
    fn cycles(&self, rules: &[Rule]) -> Result<Vec<Cycle>, String> {
        let mut order = AnyOrder::new(self.timeline, self.acknowledged);
        for (number, rule) in (0..).zip(rules) {
            order.rule = number;
            self.timeline.sweep(*rule, &mut order);
        }
        order.cycles()
    }

    fn judge(&self, judgement: &mut Judgement, rule: Rule) {
        examine(judgement, self.timeline, rule);
        judgement.algorithm = Some(match self.acknowledged {
            true => "any order of versions that respects the order of acknowledgements".to_owned(),
            false => "any order of versions".to_owned(),
        });
        let cycles = match self.cycles(&[rule]) {
            Ok(cycles) => cycles,
            Err(reason) => return judgement.doubt(reason),
        };
        let mut tally = Tally::default();
        for access in self.timeline.judged() {
            tally.look(access.operation, false);
        }
        for cycle in &cycles {
            self.culprits(cycle).into_iter().for_each(|operation| tally.look(operation, true));
            self.contradict(judgement, cycle, &[rule]);
        }
        for (operation, later) in &self.timeline.unplaced {
            tally.look(operation, true);
            judgement.keep_first(
                unwritten(self.evidence.names(), operation, *later),
                Conflict::new(*operation, *later),
            );
        }
        let unwritten = match self.timeline.unplaced.len() {
            0 => String::new(),
            count => format!(", {count} unwritten values"),
        };
        judgement.observed = Some(format!("{} contradictory versions{unwritten}", cycles.len()));
        tally.tell(judgement);
    }

    /// Guarantees that have an order of versions one by one may have no common order. The first
    /// guarantee of a contradiction gets the anomaly, and the others refer to it.
    fn judge_common(&self, all: &mut [(Rule, Judgement)]) {
        let kept: Vec<usize> =
            (0..all.len()).filter(|place| all[*place].1.verdict != Verdict::Invalid).collect();
        if kept.len() < 2 {
            return;
        }
        let rules: Vec<Rule> = kept.iter().map(|place| all[*place].0).collect();
        let cycles = match self.cycles(&rules) {
            Ok(cycles) => cycles,
            Err(reason) => return all[kept[0]].1.doubt(reason),
        };
        for cycle in &cycles {
            let codes: Vec<&str> =
                cycle.rules.iter().map(|number| rules[usize::from(*number)].code).collect();
            let Some((first, others)) = cycle.rules.split_first() else {
                continue;
            };
            let judgement = &mut all[kept[usize::from(*first)]].1;
            let involved =
                Vec::from_iter(cycle.rules.iter().map(|number| rules[usize::from(*number)]));
            self.contradict(judgement, cycle, &involved);
            judgement.observed = Some(format!("no order of versions satisfies {}", list(&codes)));
            for other in others {
                let judgement = &mut all[kept[usize::from(*other)]].1;
                judgement.verdict = Verdict::Invalid;
                let reason =
                    || format!("no order of versions satisfies it together with {}", codes[0]);
                judgement.reason.get_or_insert_with(reason);
            }
        }
    }

    fn culprits(&self, cycle: &Cycle) -> Vec<&Operation> {
        cycle.accesses.iter().map(|access| self.timeline.operation(*access)).collect()
    }
}

fn older(operation: &Operation, knowledge: Knowledge<'_>, rule: Rule) -> Anomaly {
    let names = knowledge.names;
    let what = names.sentence(operation);
    let why = (rule.known)(knowledge);
    let followed = knowledge.followed.map(|(read, write)| [write.id, read.id]);
    let mut operations = vec![knowledge.origin.id, operation.id];
    operations.extend(followed.into_iter().flatten());
    operations.sort_unstable();
    operations.dedup();
    let explanation = Wording::new(kind(rule.code), format!("{what}{why}")).with_proof(format!(
        "{}, and {}",
        names.told(knowledge.origin),
        names.told(operation)
    ));
    Anomaly { operations, ..anomaly_of(operation, explanation) }
}

/// The anomaly of a read or cas that found a value before any write of it.
fn unwritten(names: Names<'_>, operation: &Operation, later: Option<&Operation>) -> Anomaly {
    let why = later.map_or("no earlier write of that value took effect".to_owned(), |write| {
        format!("{} did not begin until {}", call(write), duration::seconds(write.invoke.ns))
    });
    let explanation =
        Wording::new("Unwritten value", format!("{}, but {why}", names.told(operation)));
    Anomaly {
        operations: some_ids(later.into_iter().chain([operation])),
        ..anomaly_of(operation, explanation)
    }
}

/// The anomaly of an operation that has no place among the changes of its key.
fn unplaced(names: Names<'_>, operation: &Operation, why: &str) -> Anomaly {
    anomaly_of(
        operation,
        Wording::new("Impossible read", format!("{}, {why}", names.told(operation))),
    )
}

/// How a session made a version: `wrote`.
pub(crate) fn made_by(write: &Operation) -> &'static str {
    if write.function == "cas" { "set by cas" } else { "wrote" }
}

fn examine(judgement: &mut Judgement, timeline: &Timeline<'_>, rule: Rule) {
    judgement.examine("keys", timeline.keys as u64);
    let reads = timeline.accesses.iter().filter(|access| access.is_read).count();
    let unplaced = timeline.unplaced.iter().filter(|(operation, _)| is_read(operation)).count();
    judgement.examine("reads", (reads + unplaced) as u64);
    if reads + unplaced == 0 {
        judgement.doubt("no read succeeded");
    }
    if rule.owed_by == OwedBy::Followers {
        judgement.examine("writes", (timeline.accesses.len() - reads) as u64);
    }
}

#[cfg(test)]
pub(crate) mod testing;
