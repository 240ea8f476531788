//! The calls of a node that wait for their answers.

use std::cell::RefCell;
use std::future::poll_fn;
use std::task::{Poll, Waker};

use rustc_hash::FxHashMap;
use wrack_history::Value;
use wrack_sim::{NodeId, Reply};

use crate::knowledge::Knowledge;
use crate::message::Event;

/// What a callee sends back.
pub enum Answer {
    Reply(Reply),
    /// The result of a service, with what the request has learned there.
    Informed(Value, Box<Knowledge>),
    /// Events, each with the position by which the caller acknowledges it.
    Events(Vec<(u64, Event)>),
}

/// The open calls, by their numbers. An answer to any other call has come too late, and is ignored.
#[derive(Default)]
pub struct OpenCalls(RefCell<FxHashMap<u64, OpenCall>>);

struct OpenCall {
    callee: NodeId,
    waker: Waker,
    answer: Option<Answer>,
}

/// Closes a call when its wait ends or is cancelled.
struct Waiting<'a>(&'a OpenCalls, u64);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.0.borrow_mut().remove(&self.1);
    }
}

impl OpenCalls {
    /// Waits for the answer to the call with this number.
    pub fn wait(&self, number: u64, callee: NodeId) -> impl Future<Output = Answer> {
        let waiting = Waiting(self, number);
        poll_fn(move |task| {
            let Waiting(calls, number) = &waiting;
            let mut calls = calls.0.borrow_mut();
            let open = || OpenCall { callee, waker: task.waker().clone(), answer: None };
            let call = calls.entry(*number).or_insert_with(open);
            call.answer.take().map_or(Poll::Pending, Poll::Ready)
        })
    }

    /// Wakes the task that waits for this answer, if one does.
    pub fn answer(&self, number: u64, answer: Answer) {
        if let Some(call) = self.0.borrow_mut().get_mut(&number) {
            call.answer = Some(answer);
            call.waker.wake_by_ref();
        }
    }

    /// The numbers of the calls that this node has yet to answer.
    pub fn awaited_from(&self, callee: NodeId) -> Vec<u64> {
        let calls = self.0.borrow();
        let open = calls.iter().filter(|(_, call)| call.callee == callee);
        let mut numbers = Vec::from_iter(open.map(|(number, _)| *number));
        numbers.sort_unstable();
        numbers
    }
}
