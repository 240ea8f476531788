//! Combines the decisions for all requested levels.

use std::collections::BTreeMap;

use rustc_hash::FxHashSet;
use wrack_history::sort::OrderBy;
use wrack_history::{Judgement, Operation, SmolStr, Verdict, certificate};

use super::dating::{later_proof, postpone};
use super::decide::{Decision, Order, cycle, decide};
use super::describe::{anomaly, completed_ns, conflict, describe};
use super::finding::Finding;
use super::level::Level;
use super::observed::Observed;
use super::transactions::Transactions;
use crate::support::tally::KeepFirst;

/// The result for each level: `Ok(holds)`, or why it is unknown.
pub(crate) struct Answer {
    pub verdicts: BTreeMap<Level, Result<bool, String>>,
    findings: Vec<Finding>,
    /// An order for the levels that hold.
    pub orders: Vec<(Vec<Level>, Order)>,
}

/// Converts an order to the form of a certificate.
pub fn shown(history: &Transactions<'_>, levels: &[Level], order: &Order) -> certificate::Order {
    let id = |transaction: u32| history.operation(transaction).id;
    let mut shown = certificate::Order {
        levels: levels.iter().map(|level| SmolStr::new_static(level.info().name)).collect(),
        ..certificate::Order::default()
    };
    let mut started = vec![0; if order.split { history.len() } else { 0 }];
    for event in &order.events {
        match (order.split, event % 2) {
            (false, _) => shown.commits.push(id(*event)),
            (true, 0) => started[(event / 2) as usize] = shown.commits.len() as u64,
            (true, _) => {
                shown.commits.push(id(event / 2));
                shown.snapshots.push(started[(event / 2) as usize]);
            }
        }
    }
    shown
}

impl Answer {
    /// Decides these levels.
    pub(crate) fn of(observed: &Observed<'_>, levels: &[Level], ignored: &[&str]) -> Self {
        let mut answer = Self {
            verdicts: BTreeMap::new(),
            findings: observed.findings.clone(),
            orders: Vec::new(),
        };
        for level in levels {
            if observed.findings.iter().any(|finding| finding.breaks.includes(*level)) {
                answer.verdicts.insert(*level, Ok(false));
            }
        }
        if let Some(doubt) = &observed.doubt {
            for level in levels {
                answer.verdicts.entry(*level).or_insert_with(|| Err(doubt.clone()));
            }
            return answer;
        }
        let history = &observed.transactions;
        let by_time = history.real_time && history.has_choice();
        let mut order = levels.to_vec();
        // If the strongest level holds, all others follow. Snapshot isolation is cheaper to decide
        // than parallel snapshot isolation, which it implies. If real time determines most of the
        // order, levels without separate starts and commits are the cheapest.
        order.order_by(|level| match level {
            Level::StrictSerializable => (0, *level),
            Level::Serializable if by_time => (1, Level::StrictSerializable),
            Level::ParallelSnapshotIsolation => (2, Level::SnapshotIsolation),
            Level::SnapshotIsolation => (2, Level::ParallelSnapshotIsolation),
            _ => (if *level < Level::ParallelSnapshotIsolation { 1 } else { 3 }, *level),
        });
        // Weaker levels are decided in less time than real time needs.
        let is_hard = levels.iter().any(|level| *level >= Level::Prefix);
        if by_time && is_hard && !levels.contains(&Level::StrictSerializable) {
            answer.decide_by_time(history, levels);
        }
        for level in order {
            answer.decide(history, level, (levels, ignored));
        }
        answer
    }

    /// If the order of versions is open, tries the real-time order first. If it explains the whole
    /// history, all levels hold.
    fn decide_by_time(&mut self, history: &Transactions<'_>, levels: &[Level]) {
        let open = levels.iter().copied().filter(|level| !self.verdicts.contains_key(level));
        let open: Vec<Level> = open.collect();
        if !open.is_empty()
            && let Decision::Holds(order) = decide(history, Level::StrictSerializable)
        {
            self.verdicts.extend(open.iter().map(|level| (*level, Ok(true))));
            self.orders.push((open, order));
        }
    }

    fn decide(
        &mut self,
        history: &Transactions<'_>,
        level: Level,
        (asked, ignored): (&[Level], &[&str]),
    ) {
        let is_ignored = |finding: &Finding| {
            let kind = finding.kind.trim_end_matches("-process").trim_end_matches("-realtime");
            ignored.contains(&kind) || ignored.contains(&finding.kind.as_str())
        };
        if level.has_real_time() && !history.real_time {
            let reason = "the history has no real-time order between sessions".to_owned();
            self.verdicts.entry(level).or_insert(Err(reason));
            return;
        }
        match self.verdicts.get(&level) {
            Some(Ok(true)) => return,
            Some(Ok(false)) => {
                let broken = cycle(history, level);
                let broken = broken.map(|broken| describe(history, level, broken));
                self.findings.extend(broken.filter(|finding| !is_ignored(finding)));
                return;
            }
            _ => (),
        }
        match decide(history, level) {
            Decision::Holds(order) => {
                let implied = level.implied().into_iter().filter(|implied| {
                    asked.contains(implied) && !self.verdicts.contains_key(implied)
                });
                let implied: Vec<Level> = implied.collect();
                self.verdicts.extend(implied.iter().map(|level| (*level, Ok(true))));
                self.orders.push((implied, order));
            }
            Decision::Broken(broken) => {
                let finding = describe(history, level, broken);
                if is_ignored(&finding) {
                    let reason = format!(
                        "{} violates it, but is ignored; other violations are unknown",
                        finding.kind
                    );
                    self.verdicts.entry(level).or_insert(Err(reason));
                    return;
                }
                self.findings.push(finding);
                for stronger in asked.iter().filter(|other| other.implied().contains(&level)) {
                    self.verdicts.insert(*stronger, Ok(false));
                }
            }
            Decision::Unknown(reason) => {
                self.verdicts.entry(level).or_insert(Err(reason));
            }
        }
    }

    /// One judgement per level. `violates` decides a level for an earlier state of the history.
    pub fn judgements(
        mut self,
        history: &Transactions<'_>,
        levels: &[Level],
        violates: &dyn Fn(&[Operation], Level) -> Option<bool>,
    ) -> Vec<Judgement> {
        self.findings.order_by(|finding| finding.breaks.weakest());
        let (mut circles, mut sentences) = (Vec::new(), FxHashSet::default());
        self.findings.retain(|finding| {
            let mut circle: Vec<_> =
                finding.steps.iter().map(|step| (step.from, step.to, step.kind)).collect();
            if circle.is_empty() {
                // A transaction can read the same value several times.
                return sentences.insert(finding.words.clone());
            }
            circle.sort_unstable();
            let new = !circles.contains(&circle);
            circles.push(circle);
            new
        });
        let mut reported = Vec::<usize>::new();
        let mut judgements = Vec::new();
        for level in levels {
            let mut judgement = Judgement::new(level.info().code);
            examine(&mut judgement, history);
            match &self.verdicts[level] {
                Ok(true) => (),
                Err(reason) => judgement.doubt(reason.clone()),
                Ok(false) => {
                    let breaking = self.findings.iter().enumerate();
                    let breaking: Vec<usize> = breaking
                        .filter(|(_, finding)| finding.breaks.includes(*level))
                        .map(|(place, _)| place)
                        .collect();
                    let new = breaking.iter().filter(|place| !reported.contains(place));
                    let new = Vec::from_iter(new.map(|place| &self.findings[*place]));
                    add_anomalies(&mut judgement, history, &new, |part| violates(part, *level));
                    if judgement.verdict != Verdict::Invalid {
                        judgement.verdict = Verdict::Invalid;
                        let first = breaking.first().map(|place| &self.findings[*place]);
                        judgement.reason = first.map(|finding| {
                            format!(
                                "{} violates {}",
                                finding.kind,
                                finding.breaks.weakest().info().name
                            )
                        });
                    }
                    reported.extend(breaking);
                }
            }
            judgements.push(judgement);
        }
        judgements
    }
}

fn add_anomalies(
    judgement: &mut Judgement,
    history: &Transactions<'_>,
    findings: &[&Finding],
    violates: impl Fn(&[Operation]) -> Option<bool>,
) {
    let first_ns = findings.iter().filter_map(|finding| completed_ns(history, finding)).min();
    let proof = first_ns.and_then(|at_ns| later_proof(history.operations, at_ns, violates));
    for finding in findings {
        let mut anomaly = anomaly(history, finding);
        let mut conflict = conflict(history, finding);
        if let Some(proof) = proof {
            postpone(history, finding, proof, &mut anomaly, &mut conflict);
        }
        judgement.keep_first(anomaly, conflict);
    }
}

fn examine(judgement: &mut Judgement, history: &Transactions<'_>) {
    judgement.examine("transactions", history.len() as u64);
    judgement.examine("reads", history.read_count);
    judgement.examine("keys", history.keys.len() as u64);
}
