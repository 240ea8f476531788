//! Decides when the final reads can begin: late work is not lost work.
//!
//! A queue may still hold an acknowledged change when the clients stop, and a replica may lag behind. So the readers look
//! again and again, until all members answer, no change is missing, and all members agree. Each of these has its bound.

use wrack_checkers::{Derived, Evidence, by_code};
use wrack_history::duration::{MILLISECOND, seconds};
use wrack_history::event::{EventKind, Settling};
use wrack_history::{History, Moment, Operation, Outcome, Settings, SmolStr, Value, Verdict};
use wrack_sim::driver::{Doubt, Pending};

use crate::Workload;
use crate::observe::final_reads::{Readers, operation};
use crate::shared::{Quiet, Shared};

/// The shortest time between two looks.
const PAUSE_NS_MIN: u64 = 100 * MILLISECOND;

/// The time between two looks after such a wait. A long wait needs few looks, and is still measured to a twentieth.
pub(crate) fn pause_ns(waited_ns: u64) -> u64 {
    PAUSE_NS_MIN.max(waited_ns / 20)
}

/// The wait for the final reads.
#[derive(Default)]
pub(crate) struct Wait {
    /// Whether missing changes are looked for after each quarter of the wait. A look can cost as much as a second of load.
    is_coarse: bool,
    settling: Settling,
    /// How long after the end of the clients a look last found that replicas had yet to converge.
    unconverged_ns: Option<u64>,
    /// When the next look is due.
    due_ns: u64,
    /// When a look last found a member that had yet to recover. Bounds count from there.
    unserved_ns: u64,
    /// Since when all looks have had a key that no member returned.
    pub unreadable_since_ns: Option<u64>,
    /// Why the wait has ended without a final state.
    doubt: Option<Doubt>,
}

impl Wait {
    pub fn new(is_coarse: bool) -> Self {
        Self { is_coarse, ..Self::default() }
    }

    /// The work that is pending now. `is_held` says that the final reads cannot begin anyway. Members that do not
    /// answer get `recovery_ns` from the end of the clients.
    pub fn pending(&mut self, readers: &mut Readers, is_held: bool, recovery_ns: u64) -> Pending {
        let (shared, bound_ns) = (readers.shared.clone(), readers.bound_ns());
        let (began_ns, Quiet { stopped_ns, since_ns }) = (shared.now_ns(), shared.quieten());
        let is_awaited = bound_ns.is_some() && self.settling.finished_ns.is_none();
        if began_ns < self.due_ns || is_held && !is_awaited {
            return Pending::Bounded;
        }
        let look = match readers.look() {
            Ok(look) => look,
            Err(doubt) => return Pending::Open(doubt),
        };
        self.note(&look, began_ns, readers);
        let may_recover = look.is_unserved && began_ns - stopped_ns < recovery_ns;
        if may_recover {
            self.unserved_ns = began_ns;
        }
        let served_ns = since_ns.max(self.unserved_ns);
        let until_ns = served_ns.saturating_add(bound_ns.unwrap_or(0));
        let due_ns = shared.now_ns() + pause_ns(began_ns - since_ns);
        let coarse_ns =
            if self.is_coarse { began_ns + began_ns.saturating_sub(served_ns) / 4 } else { 0 };
        self.due_ns = match look.is_complete {
            Some(false) if began_ns < until_ns => due_ns.max(coarse_ns).min(until_ns),
            // A client program may send its last batch only when it ends.
            Some(false) if readers.close_programs() => due_ns,
            _ if is_held || may_recover => due_ns,
            _ => match self.compare(readers, &look, began_ns - served_ns) {
                Pending::Bounded => {
                    self.unconverged_ns = Some(began_ns - stopped_ns);
                    due_ns
                }
                other => return other,
            },
        };
        Pending::Bounded
    }

    /// Whether members agree, after they have had this time for it.
    fn compare(&mut self, readers: &mut Readers, look: &Look, waited_ns: u64) -> Pending {
        let looked_ns = readers.shared.now_ns() - readers.shared.quieten().stopped_ns;
        let Err(doubt) = readers.compare(look) else {
            if self.unconverged_ns.is_some() && !self.lacks_change() {
                self.settling =
                    Settling { unfinished_ns: self.unconverged_ns, finished_ns: Some(looked_ns) };
            }
            return Pending::Nothing;
        };
        if look.is_unserved {
            self.doubt = Some(doubt);
            return Pending::Nothing;
        }
        match readers.convergence_ns().filter(|_| look.round.iter().flatten().all(Result::is_ok)) {
            Some(bound_ns) if waited_ns < bound_ns => Pending::Bounded,
            Some(bound_ns)
                if waited_ns / 2 < bound_ns
                    && !self.lacks_change()
                    && readers.may_be_replicating(bound_ns) =>
            {
                Pending::Bounded
            }
            // Replicas that stay apart are the final state, and break their promise.
            Some(_) if readers.look().is_ok_and(|again| again.round == look.round) => {
                Pending::Nothing
            }
            _ => Pending::Open(doubt),
        }
    }

    /// Whether an acknowledged change was still missing at the last look.
    fn lacks_change(&self) -> bool {
        self.settling.unfinished_ns.is_some() && self.settling.finished_ns.is_none()
    }

    /// After the final reads, records which of them come from replicas that are stuck.
    pub(crate) fn record_stuck(&self, readers: &Readers) {
        let Some(bound_ns) = readers.convergence_ns().filter(|_| readers.can_look()) else {
            return;
        };
        // The wait is not extended for a system that has already missed a deadline.
        let is_overdue = self.lacks_change() || readers.is_unserved();
        readers.record_stuck(if is_overdue { bound_ns / 2 } else { bound_ns });
    }

    fn note(&mut self, look: &Look, began_ns: u64, readers: &mut Readers) {
        let (now_ns, stopped_ns) = (readers.shared.now_ns(), readers.shared.quieten().stopped_ns);
        let is_unreadable = |key: usize| look.round.iter().all(|answers| answers[key].is_err());
        let has_unreadable = (0..look.round[0].len()).any(is_unreadable);
        self.unreadable_since_ns =
            self.unreadable_since_ns.or(Some(began_ns)).filter(|_| has_unreadable);
        match look.is_complete {
            Some(true) => _ = self.settling.finished_ns.get_or_insert(now_ns - stopped_ns),
            Some(false) => {
                // The wait must not hide a read that a guarantee such as LIN forbids.
                if self.settling.unfinished_ns.is_none() {
                    readers.read_early();
                }
                let unfinished_ns = Some(began_ns - stopped_ns);
                self.settling = Settling { unfinished_ns, finished_ns: None };
            }
            None => {}
        }
    }

    /// Records how long it took, if changes were awaited.
    ///
    /// Errors: a member has not recovered.
    pub fn finish(&mut self, shared: &Shared) -> Result<(), Doubt> {
        record(self.settling, shared);
        if self.unserved_ns > 0 && self.doubt.is_none() {
            let note = format!(
                "the final reads waited until {} for a member to recover",
                seconds(shared.now_ns())
            );
            shared.observe(0, EventKind::Note(note.into()));
        }
        self.doubt.take().map_or(Ok(()), Err)
    }
}

/// Records a wait, if any look had a result.
pub(crate) fn record(settling: Settling, shared: &Shared) {
    if settling != Settling::default() {
        shared.observe(0, EventKind::Settling(settling));
    }
}

/// The answers of one round of reads, by member and then by key.
pub(crate) type Round = Vec<Vec<Result<Value, SmolStr>>>;

/// A round of reads that is not recorded.
pub(crate) struct Look {
    pub round: Round,
    /// Whether a read has failed, other than with malformed data.
    pub is_unserved: bool,
    /// Whether it shows every acknowledged change; `None` if that is not asked, or not known because a read failed.
    pub is_complete: Option<bool>,
}

/// Whether these answers, as final reads, would show every change that was acknowledged among the operations.
pub(crate) fn is_complete(
    mut operations: Vec<Operation>,
    (parts, round): (&[(SmolStr, Value)], &Round),
    workload: &Workload,
) -> Option<bool> {
    let (function, _) = workload.read.clone()?;
    let first = operations.iter().map(|one| one.id + 1).max()?;
    let moments = operations.iter().flat_map(|one| [one.invoke, one.complete]);
    let mut last = moments.filter(|at| *at != Moment::NEVER).max()?;
    let mut next = || {
        last.index += 1;
        last
    };
    operations.retain(|one| !matches!(one.function.as_str(), "read" | "poll"));
    // To LOST, only increments change a sum.
    for charge in operations.iter_mut().filter(|one| one.function == "charge") {
        charge.function = "increment".into();
    }
    let answers = round.iter().flat_map(|answers| parts.iter().zip(answers));
    for (id, ((key, argument), answer)) in (first..).zip(answers) {
        let Ok(result) = answer else { continue };
        // A whole log is a list of its entries.
        let entry = |pair: &Value| Some(pair.as_pair()?.1.clone());
        let entries = || Value::list(result.as_list().into_iter().flatten().filter_map(entry));
        let (call, result) = match function.as_str() {
            "poll" => (("read".into(), Value::Nil), entries()),
            _ => ((function.clone(), argument.clone()), result.clone()),
        };
        let (key, outcome, invoke, complete) = (key.clone(), Outcome::Ok, next(), next());
        let blank = operation(id, SESSION + (id - first) as u32, call);
        operations.push(Operation { key, result, outcome, invoke, complete, ..blank });
    }
    let trial = History { operations, nemesis: Vec::new() };
    let evidence = Evidence {
        initial: &workload.initial,
        derived: Derived::with_final_sessions(SESSION..u32::MAX),
        ..Evidence::of_history(&trial, &workload.model)
    };
    // Money that has left one account and not reached the other is under way, too.
    let code = if workload.model == "bank" { "CONS" } else { "LOST" };
    match by_code(code)?.judge(&evidence, &Settings::default()).verdict {
        Verdict::Invalid => Some(false),
        _ => round.iter().flatten().all(Result::is_ok).then_some(true),
    }
}

/// The first session of the reads that are only tried. No client has such a number.
const SESSION: u32 = 1 << 24;

#[cfg(test)]
mod tests {
    use wrack_history::{Moment, Operation, Outcome, Value};

    use super::is_complete;
    use crate::Workload;
    use crate::observe::final_reads::operation;

    /// Two changes with the arguments 1 and 2 have ended ok, and one with 4 has an unknown outcome.
    fn check(model: &str, [change, read]: [&str; 2], answer: Value, expected: bool) {
        let one = |(id, (argument, outcome)): (u64, (i64, Outcome))| Operation {
            key: "k".into(),
            outcome,
            invoke: Moment { index: 2 * id, ns: 2 * id },
            complete: Moment { index: 2 * id + 1, ns: 2 * id + 1 },
            ..operation(id, id as u32, (change.into(), argument.into()))
        };
        let changes = [(1, Outcome::Ok), (2, Outcome::Ok), (4, Outcome::Info)];
        let operations = Vec::from_iter((0..).zip(changes).map(one));
        let (parts, read) = (&[("k".into(), Value::Nil)], Some((read.into(), Value::Nil)));
        let workload = Workload { model: model.into(), read, ..Workload::default() };
        let mut round = vec![vec![Ok(answer)]];
        assert_eq!(
            is_complete(operations.clone(), (parts, &round), &workload),
            Some(expected),
            "{round:?}"
        );
        round.push(vec![Err("timeout".into())]);
        assert_eq!(
            is_complete(operations, (parts, &round), &workload),
            (!expected).then_some(false)
        );
    }

    #[test]
    fn only_acknowledged_changes_are_awaited() {
        let list = |all: &[i64]| Value::list(all.iter().map(|one| Value::from(*one)));
        check("set", ["add", "read"], list(&[1, 2]), true);
        check("set", ["add", "read"], list(&[1, 4]), false);
        check("cas-register", ["write", "read"], 2.into(), true);
        check("cas-register", ["write", "read"], 1.into(), false);
        check("counter", ["charge", "read"], 99.into(), true);
        check("counter", ["charge", "read"], 2.into(), false);
        check("counter", ["increment", "read"], 2.into(), false);
        check("log", ["append", "poll"], Value::list([list(&[0, 1]), list(&[1, 2])]), true);
        check("log", ["append", "poll"], Value::list([list(&[2, 1])]), false);
    }
}
