//! Calls to several nodes at once, as for a vote or a quorum.

use std::future::poll_fn;
use std::marker::PhantomData;
use std::task::Poll;

use wrack_sim::{NodeId, Wire};

use crate::message::Purpose;
use crate::node::poll_again;
use crate::{Call, Message, Node};

/// The answers to [`Node::call_each`], in the order of their arrival. Each counts once.
///
/// An answer that arrives while the task waits for something else is lost. There is no timeout but that of `within`.
#[non_exhaustive]
pub struct Answers<'a, C> {
    node: &'a Node,
    missing: Vec<Purpose>,
    call: PhantomData<C>,
}

impl Node {
    /// Sends each call to its node, once and at once.
    pub fn call_each<C: Call>(
        &self,
        calls: impl IntoIterator<Item = (NodeId, C)>,
    ) -> Answers<'_, C> {
        let send = |(to, call)| {
            let (number, message) = self.numbered::<C>(&call);
            self.send(to, Wire::Peer(message));
            Purpose::Answer(number)
        };
        Answers { node: self, missing: calls.into_iter().map(send).collect(), call: PhantomData }
    }
}

impl<C: Call> Answers<'_, C> {
    /// Waits for the next answer. `None` if all have arrived.
    pub async fn next(&mut self) -> Option<C::Answer> {
        self.missing.first()?;
        let is_missing = |message: &Message| self.missing.contains(&message.purpose);
        let arrival = poll_fn(|task| {
            poll_again(task.waker());
            self.node.take_latest(is_missing).map_or(Poll::Pending, Poll::Ready)
        });
        let (_, answer) = arrival.await;
        self.missing.retain(|purpose| *purpose != answer.purpose);
        Some(answer.content())
    }

    /// Waits for so many answers, or for all if there are fewer.
    pub async fn take(&mut self, count: usize) -> Vec<C::Answer> {
        let mut answers = Vec::new();
        while answers.len() < count
            && let Some(answer) = self.next().await
        {
            answers.push(answer);
        }
        answers
    }
}
