//! Registers with unique values and without cas: accepts valid histories in one pass.
//!
//! This is what [`super::register`] proves for blocks, with very little memory. A block is the
//! write of a value and its reads, and only its first completion and its last invocation are kept.
//! If this finds no legal order or does not apply, the result is open. The longer procedure finds
//! out which operations contradict each other.
//!
//! # When two blocks contradict each other
//! They do iff `first(X) < last(Y)` and `first(Y) < last(X)`. Call a block *long* if its first
//! completion stands before its last invocation, and *short* otherwise. Two short blocks never
//! contradict each other, because `first(X) < last(Y) < first(Y) < last(X) < first(X)` is
//! impossible. Two long ones do iff they overlap. A short one contradicts a long one iff it lies
//! within it: `first(long) < last(short) < first(short) < last(long)`.
//!
//! Source: Gibbons and Korach, "Testing shared memories", 1997: forward and backward zones.

use wrack_guarantees::sequential::{INITIAL, Values};
use wrack_history::{Operation, Outcome, Value};

/// Whether zones alone prove that the operations of a key, in order of invocation, are
/// linearizable. `false` means that the result is open.
pub(super) fn is_evident(operations: &[&Operation], initial: &Value) -> bool {
    blocks(operations, initial).is_some_and(are_in_order)
}

/// A value with its write and its reads. Events count from 1; 0 is the initial write.
#[derive(Clone, Copy)]
struct Block {
    /// Index of the first completion.
    first: u64,
    /// Index of the last invocation.
    last: u64,
    /// Index of the write's invocation.
    written: u64,
    read: bool,
}

impl Block {
    /// A value without a write or a read so far.
    const NEW: Self = Self { first: u64::MAX, last: 0, written: u64::MAX, read: false };
    const INITIAL: Self = Self { first: 0, last: 0, written: 0, read: false };
}

/// The blocks; `None` if they do not decide, or if one contradicts itself.
fn blocks(operations: &[&Operation], initial: &Value) -> Option<Vec<Block>> {
    let mut values = Values::default();
    values.start_at(initial);
    let mut blocks = vec![Block::INITIAL];
    // Repeated writes of a value are allowed if no operation reads it.
    let mut again = Vec::new();
    let mut several = Vec::new();
    for operation in operations {
        let (outcome, invoke) = (operation.outcome, operation.invoke.index + 1);
        let complete = operation.effect_by().index.saturating_add(1);
        let (value, writes) = match operation.function.as_str() {
            "read" => (&operation.result, false),
            "write" => (&operation.argument, true),
            _ => return None,
        };
        if outcome == Outcome::Fail || (outcome == Outcome::Info && !writes) {
            continue;
        }
        let number = values.number(value) as usize;
        if number == blocks.len() {
            blocks.push(Block::NEW);
        }
        let block = &mut blocks[number];
        if writes && block.written != u64::MAX {
            several.push(number);
            again.push(Block { first: complete, last: invoke, ..Block::NEW });
            continue;
        }
        block.first = block.first.min(complete);
        block.last = block.last.max(invoke);
        match writes {
            true => block.written = invoke,
            false => block.read = true,
        }
    }
    let in_order = |block: &Block| block.written <= block.first;
    let unread = |number: &usize| !blocks[*number].read;
    if !blocks.iter().all(in_order) || !several.iter().all(unread) {
        return None;
    }
    if !blocks[INITIAL as usize].read {
        blocks.swap_remove(INITIAL as usize);
    }
    blocks.append(&mut again);
    // An indeterminate write that no operation read is left out.
    blocks.retain(|block| block.first != u64::MAX);
    Some(blocks)
}

/// Whether no two blocks contradict each other.
fn are_in_order(blocks: Vec<Block>) -> bool {
    let long = blocks.iter().filter(|block| block.first < block.last);
    let mut long: Vec<(u64, u64)> = long.map(|block| (block.first, block.last)).collect();
    long.sort_unstable();
    if long.windows(2).any(|pair| pair[1].0 < pair[0].1) {
        return false;
    }
    let mut short = blocks.iter().filter(|block| block.last < block.first);
    short.all(|block| {
        let before = long.partition_point(|(first, _)| *first < block.last);
        before.checked_sub(1).is_none_or(|one| long[one].1 < block.first)
    })
}
