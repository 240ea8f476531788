//! Key-value stores: most of them reduce to registers.
//!
//! # Without appends
//! A key with only writes, reads, deletes and cas is a register: a delete writes the missing value.
//!
//! # With appends
//! Let a *piece* be a text that is written or appended. Let no piece be empty, none be a prefix of
//! another or of the initial text, and no two writes write the same. Then every text that a legal
//! order can leave has one decomposition: a written piece or the initial text, and the pieces
//! appended since. If no piece is used twice, each one identifies its operation. So an ok read
//! shows the order of all changes since the last write, and the history is that of a cas register:
//!
//! * A write leaves a state of its own, its piece alone.
//! * An append that some read shows is a cas. It leads from the state that the text before it
//!   identifies to the state that the text up to it identifies.
//! * An append that no read shows is a write of a value that no operation observes. Until the next
//!   write only appends of this kind follow, because a read of a later piece would show this one
//!   too. If it is indeterminate, it is left out.
//! * A read observes the state that its text identifies.
//!
//! Legal orders are the same. Of two reads that begin with the same write, one must continue the
//! other, and an append stands in one place only. Otherwise the reads contradict each other. Each
//! state is left by at most one operation, so the zones of [`super::register`] decide.
//!
//! # Pieces that are appended more than once
//! The texts still show where such a piece stands, but not which of its appends put it there. In a
//! legal order a different append takes each of these places, and no read observes the rest. So the
//! history is linearizable iff it is linearizable for some assignment of appends to places. An
//! append can take a place only under two conditions. It was invoked before the completion of every
//! read that shows the place. And it had not completed before the invocation of the write, or of a
//! read that shows less of the same write. That leaves few assignments, which are tried one by one.
//!
//! If the initial text is empty, a text may begin with a piece that is both written and appended.
//! As an append, the piece is the first change of all, so no other change had completed before its
//! invocation, and a read that shows it was invoked before any write had completed. As a write, it
//! was invoked before the read completed. If both fit a read, the general search decides.
//!
//! The general search also decides keys with both appends and cas, with pieces that have no unique
//! decomposition, and with too many assignments.
//!
//! Source: the key-value stores that Porcupine checks; the reduction is ours.

use pieces::{Kind, Pieces};
use texts::Texts;
use wrack_guarantees::sequential::cas_register::{self, CasRegister};
use wrack_guarantees::sequential::kv::{KeyValue, Step};
use wrack_guarantees::sequential::{Model, ModelError, Values};
use wrack_history::Value;

use super::call::{Call, Decision, Task};
use super::register;
use super::search::by_search;

pub(super) mod pieces;
mod texts;

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let (model, calls) = task.compile::<KeyValue>()?;
    let has = |of: fn(&Step) -> bool| calls.iter().any(|call| of(&call.step));
    if !has(|step| matches!(step, Step::Append(_))) {
        return Ok(as_register(&model, &calls, task.states_max));
    }
    let compares = has(|step| matches!(step, Step::Cas { .. } | Step::Differs(_)));
    let initial = model.initial();
    let pieces = if compares { None } else { Pieces::new(&initial, written(&calls)) };
    let texts = pieces.map(|pieces| Texts { calls: &calls, pieces });
    let mut states_left = task.states_max;
    let decided =
        texts.filter(Texts::are_told_apart).and_then(|texts| texts.decide(&mut states_left));
    Ok(match decided {
        Some(answer) => (answer, "zones of recovered texts"),
        None => by_search(&model, &calls, states_left),
    })
}

/// Decides a key without appends.
fn as_register(model: &KeyValue, calls: &[Call<Step>], mut states_max: u64) -> Decision {
    let mut values = Values::default();
    values.start_at(&model.initial());
    let mut number = |value: &Value| values.number(value);
    let mut step = |step: &Step| match step {
        Step::Read(found) => cas_register::Step::Read(found.as_ref().map(&mut number)),
        Step::Write(value) => cas_register::Step::Write(number(value)),
        Step::Cas { expected, new } => {
            cas_register::Step::Cas { expected: number(expected), new: number(new) }
        }
        Step::Differs(value) => cas_register::Step::Differs(number(value)),
        Step::Append(_) => unreachable!("nothing is appended"),
    };
    let calls: Vec<Call<cas_register::Step>> =
        calls.iter().map(|call| call.with(step(&call.step), call.effect)).collect();
    register::decide_calls(&CasRegister { values }, calls, &mut states_max)
}

/// The written and appended texts, and their calls.
fn written(calls: &[Call<Step>]) -> impl Iterator<Item = (&Value, Kind, u32)> {
    calls.iter().enumerate().filter_map(|(index, call)| match &call.step {
        Step::Write(text) => Some((text, Kind::Write, index as u32)),
        Step::Append(text) => Some((text, Kind::Append, index as u32)),
        _ => None,
    })
}
