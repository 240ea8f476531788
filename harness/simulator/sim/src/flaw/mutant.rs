//! Switches for small, mechanical bugs in a design, such as a check that always passes.
//!
//! `wrack-cause-score --plant` wraps the conditions and statements of the reference designs in calls to this module. One build
//! then contains thousands of bugs, and [`with`] turns one of them on. A mutant marks each step in which it changes a result.
//! Nothing calls this module in an ordinary build.
//!
//! Source: mutant schemata, Untch, Offutt and Harrold 1993.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::panic::Location;

/// A run that passes this many switches and loop iterations is in an endless loop, or in a storm of messages.
const WORK_MAX: u64 = 5_000_000;

thread_local! {
    static ACTIVE: Cell<Option<u32>> = const { Cell::new(None) };
    static WORK_LEFT: Cell<u64> = const { Cell::new(u64::MAX) };
    static REACHED: RefCell<Option<BTreeMap<u32, Mutant>>> = const { RefCell::new(None) };
}

/// One bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mutant {
    /// Its number, which is unique in a build.
    pub id: u32,
    /// Where it is in the source.
    pub location: &'static Location<'static>,
    /// What it does there.
    pub change: &'static str,
}

/// Runs `work` with the mutant of this number, or with none. Other threads are not affected.
pub fn with<R>(id: Option<u32>, work: impl FnOnce() -> R) -> R {
    let outer_id = ACTIVE.replace(id);
    let outer_work = WORK_LEFT.replace(u64::MAX);
    let result = work();
    ACTIVE.set(outer_id);
    WORK_LEFT.set(outer_work);
    result
}

/// Makes the design panic if it does too much work in the rest of this call of [`with`].
pub fn limit_work() {
    WORK_LEFT.set(WORK_MAX);
}

/// The mutants that would have changed a result during `run`, which must not wait for a thread pool.
pub fn reached(run: impl FnOnce()) -> Vec<Mutant> {
    REACHED.set(Some(BTreeMap::new()));
    with(None, run);
    REACHED.take().unwrap_or_default().into_values().collect()
}

/// A condition. The mutant `id` makes it always false, and the mutant `id + 1` always true.
#[track_caller]
pub fn condition(id: u32, holds: bool) -> bool {
    if holds { !strikes(id, "is always false") } else { strikes(id + 1, "is always true") }
}

/// A comparison such as `<`, which the mutant turns into `<=`, or the other way round.
#[track_caller]
pub fn boundary<T: PartialOrd>(id: u32, left: &T, right: &T, compare: fn(&T, &T) -> bool) -> bool {
    compare(left, right) != (left == right && strikes(id, "has the wrong boundary"))
}

/// Whether the mutant leaves out a `+ 1` or a `- 1`.
#[track_caller]
pub fn is_off_by_one(id: u32) -> bool {
    strikes(id, "is off by one")
}

/// Whether the mutant leaves out a statement.
#[track_caller]
pub fn is_skipped(id: u32) -> bool {
    strikes(id, "is skipped")
}

/// Counts an iteration of a loop.
///
/// # Panics
/// After [`limit_work`], if the mutant hangs.
pub fn iterate() {
    WORK_LEFT.set(WORK_LEFT.get().checked_sub(1).expect("the mutant hangs"));
}

#[track_caller]
fn strikes(id: u32, change: &'static str) -> bool {
    iterate();
    let Some(active) = ACTIVE.get() else {
        let mutant = Mutant { id, location: Location::caller(), change };
        REACHED.with_borrow_mut(|reached| reached.as_mut().map(|all| all.insert(id, mutant)));
        return false;
    };
    if active == id {
        super::add_to_traced_step();
    }
    active == id
}

#[cfg(test)]
mod tests {
    use super::{boundary, condition, is_skipped, reached, with};

    fn results() -> [bool; 5] {
        let is_less = |left: u64, right: u64| boundary(2, &left, &right, PartialOrd::lt);
        [condition(0, true), condition(0, false), is_less(1, 1), is_less(2, 1), is_skipped(3)]
    }

    #[test]
    fn each_mutant_changes_only_its_own_result() {
        assert_eq!(with(None, results), [true, false, false, false, false]);
        assert_eq!(with(Some(0), results), [false, false, false, false, false]);
        assert_eq!(with(Some(1), results), [true, true, false, false, false]);
        assert_eq!(with(Some(2), results), [true, false, true, false, false]);
        assert_eq!(with(Some(3), results), [true, false, false, false, true]);
    }

    #[test]
    fn a_mutant_is_reached_only_where_it_would_change_a_result() {
        let mutants =
            reached(|| assert!(condition(0, true) && boundary(2, &1, &2, PartialOrd::lt)));
        assert_eq!(Vec::from_iter(mutants.iter().map(|mutant| mutant.id)), [0]);
    }
}
