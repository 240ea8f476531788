//! The steps in which a broken variant runs its faulty branch: the ground truth for the score of causes.
//!
//! A mark is not an effect. It changes neither the trace nor the result, so an explanation cannot see it. Only
//! `wrack-cause-score` calls [`collect`], and `clippy.toml` forbids the call elsewhere.

pub mod mutant;

use std::cell::{Cell, RefCell};
use std::sync::Arc;

use wrack_history::SmolStr;

use crate::{NodeId, Request, Tag};

thread_local! {
    static IS_COLLECTING: Cell<bool> = const { Cell::new(false) };
    static MARKS: RefCell<Vec<Mark>> = const { RefCell::new(Vec::new()) };
    /// The node and the time of the latest event in the trace.
    static TRACED_STEP: Cell<(NodeId, u64)> = const { Cell::new((NodeId(0), 0)) };
}

/// A callback in which a faulty branch ran.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mark {
    /// The node.
    pub node: NodeId,
    /// The true time of the callback.
    pub ns: u64,
    /// The key that the branch handled, if the design knows it.
    pub key: Option<SmolStr>,
    /// The operation that the branch handled, if the design knows it.
    pub operation: Option<u64>,
}

/// What a faulty branch handles: a request, the tag of an operation, a key, or `()` if the flaw can affect any key.
pub trait Subject {
    /// The key.
    fn key(&self) -> Option<SmolStr> {
        None
    }

    /// The operation.
    fn operation(&self) -> Option<u64> {
        None
    }
}

impl Subject for () {}

impl Subject for SmolStr {
    fn key(&self) -> Option<SmolStr> {
        Some(self.clone())
    }
}

impl Subject for Tag {
    fn operation(&self) -> Option<u64> {
        Some(self.0)
    }
}

impl Subject for Request {
    fn key(&self) -> Option<SmolStr> {
        Some(self.key.clone())
    }

    fn operation(&self) -> Option<u64> {
        Some(self.tag.0)
    }
}

impl<S: Subject> Subject for Option<S> {
    fn key(&self) -> Option<SmolStr> {
        self.as_ref()?.key()
    }

    fn operation(&self) -> Option<u64> {
        self.as_ref()?.operation()
    }
}

impl<S: Subject> Subject for &S {
    fn key(&self) -> Option<SmolStr> {
        S::key(self)
    }

    fn operation(&self) -> Option<u64> {
        S::operation(self)
    }
}

impl<S: Subject> Subject for Arc<S> {
    fn key(&self) -> Option<SmolStr> {
        S::key(self)
    }

    fn operation(&self) -> Option<u64> {
        S::operation(self)
    }
}

/// Whether this thread collects marks. The behaviour of a node must not depend on it.
#[inline]
pub fn is_collecting() -> bool {
    IS_COLLECTING.get()
}

/// Returns the marks that this thread makes during `run`, in order of time.
///
/// `run` must not wait for a thread pool, because this thread could execute another run in the meantime.
pub fn collect<R>(run: impl FnOnce() -> R) -> (R, Vec<Mark>) {
    MARKS.take();
    let result = with_collecting(true, run);
    (result, MARKS.take())
}

/// Drops the marks of `replay`. A node that replays its log repeats earlier steps, which have their marks already.
pub fn unmarked<R>(replay: impl FnOnce() -> R) -> R {
    with_collecting(false, replay)
}

fn with_collecting<R>(is_collecting: bool, work: impl FnOnce() -> R) -> R {
    let before = IS_COLLECTING.replace(is_collecting);
    let result = work();
    IS_COLLECTING.set(before);
    result
}

pub(crate) fn add(node: NodeId, ns: u64, subject: &dyn Subject) {
    let mark = Mark { node, ns, key: subject.key(), operation: subject.operation() };
    MARKS.with_borrow_mut(|marks| marks.push(mark));
}

/// Notes the latest event of a trace. A [`mutant`] has no context, so this is how it knows which step it is in.
pub(crate) fn see_event(node: NodeId, ns: u64) {
    TRACED_STEP.set((node, ns));
}

fn add_to_traced_step() {
    if is_collecting() {
        let (node, ns) = TRACED_STEP.get();
        add(node, ns, &());
    }
}
