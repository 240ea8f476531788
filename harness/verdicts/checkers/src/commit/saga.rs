//! SAGA: of an operation with several steps, all steps are done in the end, or none.
//!
//! Valid: the car is not available, so the other steps are undone.
//! ```text
//! flight   +2 ─────────────────────── −2
//! hotel         +2 ─────────── −2
//! car                refused
//! ```
//! Invalid, because the orchestrator has forgotten the flight:
//! ```text
//! flight   +2 ──────────────────────────────────▶
//! hotel         +2 ─────────── −2
//! ```
//! Each service keeps a book, and the books have an account in common. An operation is half done while they disagree on
//! it. That is normal while it runs. After the heal it may last for `within`.
//!
//! Source: Garcia-Molina and Salem, "Sagas", SIGMOD 1987.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::duration::{SECOND, beside, format, seconds};
use wrack_history::gate::Unit;
use wrack_history::{
    Anomaly, Conflict, Fact, FactRecord, Judgement, Operation, Settings, SmolStr, Value,
};

use crate::application::conservation::books::Books;
use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::anomaly::anomaly_of;
use crate::support::tally::KeepFirst;
use crate::support::words::list;
use crate::{Evidence, Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "SAGA",
        name: "all steps or none",
        doc: "An operation that takes effect at several services takes effect at all of them, or is \
              undone at all of them, and its client is told which.\n\n\
              Each service records in a book what it does and what it undoes. While the books \
              disagree on an operation, it is half done. That is normal for a moment. Once the \
              faults are healed it may last no longer than `within`. At the end of the run, an \
              operation that was confirmed is done, and one that was refused is undone.\n\n\
              Typical causes of a violation: the steps to undo are only in memory when the process \
              crashes; a compensation arrives before the step that it undoes; a step without an \
              answer is taken for one that has not happened.",
        parameters: &[ParameterInfo::duration(
            "within",
            3 * SECOND,
            "Longest time that an operation may be half done after the faults end.",
        )],
    },
    judge: Judge::Evidence(judge),
};

/// What the services have done for one operation.
#[derive(Default)]
struct Steps<'a> {
    /// The amounts in the common account, by book.
    amounts: BTreeMap<&'a SmolStr, i64>,
    /// The time since which the books disagree.
    half_ns: Option<u64>,
    /// The start and the end of the longest disagreement after the heal.
    longest: (u64, u64),
    /// The entries, in order of time.
    entries: Vec<&'a FactRecord>,
}

impl Steps<'_> {
    /// Ends the current disagreement, if there is one.
    fn agree(&mut self, ns: u64, heal_ns: u64) {
        let length = |(from, until): (u64, u64)| until.saturating_sub(from.max(heal_ns));
        let current = self.half_ns.take().map(|from| (from, ns));
        if let Some(current) = current.filter(|current| length(*current) > length(self.longest)) {
            self.longest = current;
        }
    }
}

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let within_ns = settings.duration("within").expect("it has a default");
    judgement.bound = Some(format(within_ns));
    let (heal_ns, end_ns) = (evidence.phases.heal_ns, evidence.phases.end_ns);
    let mut longest_ns = 0;
    for (id, mut steps) in steps(evidence) {
        let Some(operation) = evidence.history.operation(id) else { continue };
        judgement.examine("operations", 1);
        let is_done = steps.half_ns.is_none() && steps.amounts.values().any(|amount| *amount != 0);
        let is_open = steps.half_ns.is_some();
        steps.agree(end_ns, heal_ns);
        let (from, until) = steps.longest;
        let lasted_ns = until.saturating_sub(from.max(heal_ns));
        longest_ns = longest_ns.max(lasted_ns);
        let told = operation.is_ok().then_some(operation.result != Value::Bool(false));
        let why = if lasted_ns > within_ns {
            let end = if is_open { "the end of the run".to_owned() } else { seconds(until) };
            let start =
                steps.entries.iter().find(|entry| entry.ns == from).unwrap_or(&steps.entries[0]);
            Some((
                format!("was half done from {} to {end}", seconds(from)),
                Conflict::unmet(*start),
            ))
        } else {
            match told {
                Some(true) if !is_open && !is_done => {
                    let conflict =
                        Conflict::between(steps.entries[steps.entries.len() - 1], operation);
                    Some(("was confirmed but then rolled back".to_owned(), conflict))
                }
                Some(false) if is_done => Some((
                    "was refused but never rolled back".to_owned(),
                    Conflict::unmet(steps.entries[0]),
                )),
                _ => None,
            }
        };
        if is_open && why.is_none() {
            judgement.doubt("the run ended before the time limit was up");
        }
        if let Some((why, conflict)) = why {
            judgement.keep_first(anomaly(operation, &steps, &why), conflict);
        }
    }
    judgement.observed = Some(format!("half done for {} at most", beside(longest_ns, within_ns)));
    judgement.compare(within_ns, longest_ns, Unit::Ns);
    if judgement.examined.is_empty() {
        judgement.doubt("no two services recorded steps of the same operations");
    }
    judgement
}

/// The steps of all operations that several services take part in.
fn steps<'a>(evidence: &Evidence<'a>) -> BTreeMap<u64, Steps<'a>> {
    let keepers = Books::of(evidence.facts).keepers();
    let (mut entries, mut operations) = (BTreeSet::new(), BTreeMap::<u64, Steps<'_>>::new());
    for record in evidence.facts {
        let Fact::Posted { book, entry, operation, amounts } = &record.fact else { continue };
        // A node that restarts records its entries again.
        if !entries.insert((book, *entry)) {
            continue;
        }
        for (account, amount) in amounts {
            let Some(books) = keepers.get(account) else { continue };
            let steps = operations.entry(*operation).or_default();
            steps.entries.push(record);
            books.iter().for_each(|book| _ = steps.amounts.entry(book).or_default());
            *steps.amounts.entry(book).or_default() += amount;
            let first = steps.amounts.values().next();
            if steps.amounts.values().all(|amount| Some(amount) == first) {
                steps.agree(record.ns, evidence.phases.heal_ns);
            } else {
                steps.half_ns.get_or_insert(record.ns);
            }
        }
    }
    operations
}

fn anomaly(operation: &Operation, steps: &Steps<'_>, why: &str) -> Anomaly {
    let amounts = steps.amounts.iter().map(|(book, amount)| format!("{amount} in the {book}"));
    let amounts = list(&amounts.collect::<Vec<_>>());
    let explanation = Wording::new(
        "Inconsistent saga",
        format!("{} {why}, leaving {amounts}", request(operation)),
    );
    Anomaly {
        at_ns: Some(steps.longest.1).filter(|ns| *ns > 0),
        ..anomaly_of(operation, explanation)
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Fact;

    use super::GUARANTEE;
    use crate::support::story::{Case, facts};

    /// Each entry: time in milliseconds, book, number of the entry, operation and amount.
    fn case<'a>(history: &'a str, entries: &[(u64, &str, u64, u64, i64)]) -> Case<'a> {
        let posted = |&(ms, book, entry, operation, amount): &(u64, &str, u64, u64, i64)| {
            let amounts = vec![("booked k".into(), amount), (book.into(), -amount)];
            (0, ms, Fact::Posted { book: book.into(), entry, operation, amounts })
        };
        GUARANTEE
            .on("stock", history)
            .facts(facts(entries.iter().map(posted)))
            .phases(1_000, 9_000, 9_000)
    }

    const DONE: [(u64, &str, u64, u64, i64); 2] = [(10, "flight", 1, 0, 2), (15, "hotel", 1, 0, 2)];
    const HISTORY: &str = "p1 buy k 2 1..20 true
                           p2 buy k 1 30..50 false";

    #[test]
    fn steps_that_are_all_done_or_all_undone_are_valid() {
        case(HISTORY, &DONE).accepts();
        let undone = [(40, "flight", 2, 1, 1), (3_900, "flight", 3, 1, -1)];
        case(HISTORY, &[&DONE[..], &undone].concat()).accepts();
        // A restarted service records its entries again.
        case(HISTORY, &[DONE, DONE].concat()).accepts();
    }

    #[test]
    fn a_step_that_is_never_undone_is_an_anomaly() {
        let left = [(40, "flight", 2, 1, 1)];
        case(HISTORY, &[&DONE[..], &left].concat()).rejects(
            "Inconsistent saga: buy(1) on k was half done from 0.040 s to the end of the run, \
             leaving 1 in the flight and 0 in the hotel",
        );
    }

    #[test]
    fn a_step_that_is_undone_after_the_bound_is_an_anomaly() {
        let late = [(40, "flight", 2, 1, 1), (4_001, "flight", 3, 1, -1)];
        case(HISTORY, &[&DONE[..], &late].concat()).rejects(
            "Inconsistent saga: buy(1) on k was half done from 0.040 s to 4.001 s, leaving 0 in \
             the flight and 0 in the hotel",
        );
    }

    #[test]
    fn the_client_is_told_what_happened() {
        case(&HISTORY.replace("20 true", "20 false"), &DONE).rejects(
            "Inconsistent saga: buy(2) on k was refused but never rolled back, leaving 2 in the \
             flight and 2 in the hotel",
        );
        let undone = [(60, "flight", 2, 0, -2), (61, "hotel", 2, 0, -2)];
        case(HISTORY, &[&DONE[..], &undone].concat()).rejects(
            "Inconsistent saga: buy(2) on k was confirmed but then rolled back, leaving 0 in the \
             flight and 0 in the hotel",
        );
    }

    #[test]
    fn a_single_service_is_unknown() {
        case(HISTORY, &DONE[..1]).doubts("no two services recorded steps of the same operations");
    }
}
