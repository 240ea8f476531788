//! Recognises a recorded history that could not have violated a guarantee. `wrack check` and the crate `wrack-check` share this rule.

use wrack_guarantees::sequential::{Specification, is_refused};
use wrack_history::{History, Judgement, Operation};

use crate::blind_writes::has_only_blind_writes;
use crate::{Code, learns_nothing};

/// Why a valid judgement proves nothing; `None` if it does. `needs_reads` says that only an observation can violate its guarantee.
pub fn reason(
    judgement: &Judgement,
    needs_reads: bool,
    history: &History,
    specification: Specification<'_>,
) -> Option<&'static str> {
    let completed = || history.operations.iter().filter(|one| one.is_ok());
    if completed().next().is_none() {
        return Some("no operation ended ok");
    }
    if (needs_reads || completed().all(learns_nothing))
        && has_only_blind_writes(&history.operations, specification)
    {
        return Some(
            "no operation returned a result that could contradict it: the history needs a successful read",
        );
    }
    let has_examined_nothing = judgement.examined.values().all(|count| *count == 0);
    too_few_operations(judgement, history, specification.model).or_else(|| {
        has_examined_nothing.then_some("the history contains nothing that this guarantee examines")
    })
}

/// Why a history has too few operations of some kind to violate a guarantee, if it does.
fn too_few_operations(
    judgement: &Judgement,
    history: &History,
    model: &str,
) -> Option<&'static str> {
    let examined = |what: &str| judgement.examined.get(what).copied();
    let is_lock = matches!(model, "mutex" | "lock");
    let is_granted = |one: &Operation| one.is_ok() && !is_refused(one);
    match Code::of(&judgement.code) {
        Code::Lost if examined("acknowledged writes") == Some(0) => {
            Some("no write was acknowledged, so none could be lost")
        }
        Code::Uniq if examined("identifiers") == Some(1) => {
            Some("only one identifier was generated, so none could repeat")
        }
        Code::Lin if is_lock && history.counts().ok == 1 => {
            Some("only one operation ended ok, so the lock could not have had two holders")
        }
        Code::Lin if is_lock && !history.operations.iter().any(is_granted) => {
            Some("the lock refused every request, so it could not have had two holders")
        }
        _ => None,
    }
}
