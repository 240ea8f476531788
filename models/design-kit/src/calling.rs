//! Calls to other nodes, with their timeouts and repetitions.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Poll, Waker};

use serde::de::DeserializeOwned;
use wrack_sim::flow::needs_waking;
use wrack_sim::{NodeId, Wire};

use crate::message::Purpose;
use crate::node::unless;
use crate::{Address, Call, Lock, MILLISECOND, Message, Node};

/// How long a call waits for its answer, before it gives up or asks again.
pub const ANSWER_NS: u64 = 300 * MILLISECOND;
/// A timeout covers this many round trips, because the receiver may make calls itself.
const ROUND_TRIPS: u64 = 3;
/// The number of calls of one kind to one node that are repeated at a time.
const REPEATED_MAX: usize = 32;

/// The calls of a node that have no answer yet.
#[derive(Default)]
pub(crate) struct OpenCalls {
    /// By their numbers, those whose tasks must be woken.
    sleepers: RefCell<BTreeMap<u64, Waker>>,
    /// For each receiver and kind, the right to repeat a call.
    repeating: RefCell<BTreeMap<(NodeId, &'static str), Rc<Lock>>>,
}

impl OpenCalls {
    /// Wakes the task that waits for this message, if one does.
    pub fn wake(&self, message: &Message) {
        if let Purpose::Answer(number) = message.purpose
            && let Some(waker) = self.sleepers.borrow().get(&number)
        {
            waker.wake_by_ref();
        }
    }
}

/// Removes the waker of a call when the wait for its answer ends.
struct Listening<'a>(&'a OpenCalls, u64);

impl Drop for Listening<'_> {
    fn drop(&mut self) {
        self.0.sleepers.borrow_mut().remove(&self.1);
    }
}

impl Node {
    /// This timeout, or three round trips between the most distant nodes of the scenario if that is longer.
    pub fn timeout_ns(&self, least_ns: u64) -> u64 {
        least_ns.max(self.conditions.round_trip_ns.saturating_mul(ROUND_TRIPS))
    }

    /// Calls a node once. `None` after 300 ms without an answer: the call may have been executed, or may still be.
    ///
    /// If the links of a scenario are slow without any fault, it waits for three round trips.
    pub async fn call<C: Call>(&self, to: impl Address, call: C) -> Option<C::Answer> {
        self.call_within(self.timeout_ns(ANSWER_NS), to, call).await
    }

    /// As [`call`](Self::call), with another timeout.
    pub async fn call_within<C: Call>(
        &self,
        timeout_ns: u64,
        to: impl Address,
        call: C,
    ) -> Option<C::Answer> {
        let (number, message) = self.numbered(&call);
        self.within(timeout_ns, self.exchange(to.id(self), number, message)).await
    }

    /// As [`call_within`](Self::call_within), but a timeout returns the future of the late answer. That future misses
    /// the answer unless it is polled at each event from then on, so await it or spawn it in a
    /// [`Background`](crate::Background) at once.
    pub async fn call_or_late<C: Call>(
        &self,
        timeout_ns: u64,
        to: impl Address,
        call: C,
    ) -> Result<C::Answer, impl Future<Output = C::Answer>> {
        let (number, message) = self.numbered(&call);
        let answer = self.within(timeout_ns, self.exchange(to.id(self), number, message)).await;
        answer.ok_or_else(|| self.answer(number))
    }

    /// Calls a node until it answers, after each timeout of [`call`](Self::call). It may execute the call several times.
    ///
    /// Of the calls of one type to one node, only the oldest 32 are repeated. So a long outage causes no storm of retries.
    pub async fn insist<C: Call>(&self, to: impl Address, call: C) -> C::Answer {
        self.insist_every(self.timeout_ns(ANSWER_NS), to, call).await
    }

    /// As [`insist`](Self::insist), at another interval. A late answer to an earlier attempt counts.
    pub async fn insist_every<C: Call>(
        &self,
        interval_ns: u64,
        to: impl Address,
        call: C,
    ) -> C::Answer {
        let (number, message) = self.numbered(&call);
        let to = to.id(self);
        match self.within(interval_ns, self.exchange(to, number, message)).await {
            Some(answer) => answer,
            // Few calls get here, so the state for it stays out of every task.
            None => Box::pin(self.repeat(interval_ns, (to, number), call)).await,
        }
    }

    async fn repeat<C: Call>(
        &self,
        interval_ns: u64,
        (to, number): (NodeId, u64),
        call: C,
    ) -> C::Answer {
        let message = Message::new(C::KIND, Purpose::Call(number), &call);
        let repeating =
            Rc::clone(self.open.repeating.borrow_mut().entry((to, C::KIND)).or_default());
        let mut late = None;
        let listening = async { late = Some(self.answer(number).await) };
        let _turn = unless(pin!(listening), pin!(repeating.share(self, REPEATED_MAX))).await;
        loop {
            if let Some(answer) = late {
                return answer;
            }
            late = self.within(interval_ns, self.exchange(to, number, message.clone())).await;
        }
    }

    /// Sends a call, and wants no answer.
    pub fn tell<C: Call>(&self, to: impl Address, call: &C) {
        self.send(to.id(self), Wire::Peer(Message::new(C::KIND, Purpose::Notice, call)));
    }

    pub(crate) fn numbered<C: Call>(&self, call: &C) -> (u64, Message) {
        let number = self.random(|stream| stream.word());
        (number, Message::new(C::KIND, Purpose::Call(number), call))
    }

    async fn exchange<A: DeserializeOwned>(&self, to: NodeId, number: u64, message: Message) -> A {
        self.send(to, Wire::Peer(message));
        self.answer(number).await
    }

    fn answer<A: DeserializeOwned>(&self, number: u64) -> impl Future<Output = A> {
        let mut listening = None;
        poll_fn(move |task| {
            if needs_waking(task.waker()) {
                listening.get_or_insert_with(|| Listening(&self.open, number));
                self.open.sleepers.borrow_mut().insert(number, task.waker().clone());
            }
            let answer = self.take_latest(|message| message.purpose == Purpose::Answer(number));
            answer.map_or(Poll::Pending, |(_, answer)| Poll::Ready(answer.content()))
        })
    }
}
