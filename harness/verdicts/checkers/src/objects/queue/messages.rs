//! Collects what happened to each message of a queue.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;

use wrack_history::{Operation, Outcome, Value};

use crate::Evidence;
use crate::support::words::short;

/// What an operation does to a queue.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Publish,
    Receive,
    Acknowledge,
    Reject,
}

fn role(operation: &Operation) -> Role {
    match operation.function.as_str() {
        "publish" | "enqueue" => Role::Publish,
        "acknowledge" => Role::Acknowledge,
        "reject" => Role::Reject,
        _ => Role::Receive,
    }
}

/// How the clients of a whole history write down what they do.
#[derive(Clone, Copy)]
pub(super) struct Conventions<'a> {
    has_acknowledgements: bool,
    /// Whether receives return lists of messages.
    pub has_batches: bool,
    /// The messages that each queue contains at first.
    initial: &'a [Value],
}

impl<'a> Conventions<'a> {
    /// Errors: publishes and receives write their messages so differently that none could match.
    pub fn of(evidence: &Evidence<'a>) -> Result<Self, String> {
        let all =
            |wanted| evidence.history.operations.iter().filter(move |one| role(one) == wanted);
        let initial = evidence.initial.as_list().unwrap_or_default();
        let published = || all(Role::Publish).map(|one| &one.argument).chain(initial);
        let is_list = |value: &Value| value.as_list().is_some();
        let conventions = Self {
            has_acknowledgements: all(Role::Acknowledge).next().is_some(),
            has_batches: !published().any(is_list)
                && all(Role::Receive).any(|one| is_list(&one.result)),
            initial,
        };
        if published().any(Value::is_nil) {
            return Err("a publish has no message".into());
        }
        let mut forms: Vec<_> = Vec::new();
        for form in published().map(discriminant) {
            forms.extend((!forms.contains(&form)).then_some(form));
        }
        let received = || all(Role::Receive).flat_map(|one| conventions.messages(&one.result));
        let lists: BTreeSet<&Value> = published().filter(|value| is_list(value)).collect();
        let elements: BTreeSet<&Value> =
            lists.iter().filter_map(|list| list.as_list()).flatten().collect();
        let is_regrouped = |value: &&Value| {
            let list = value.as_list().filter(|_| !lists.contains(value));
            list.is_some_and(|list| list.iter().all(|element| elements.contains(element)))
        };
        if let Some(batch) = received().find(is_regrouped) {
            return Err(format!(
                "{} contains parts of published lists: record a publish for each message",
                short(batch)
            ));
        }
        match published().next().zip(received().next()) {
            Some((one, other)) if !received().any(|value| forms.contains(&discriminant(value))) => {
                let (one, other) = (short(one), short(other));
                Err(format!(
                    "receives return {other}, but publishes have {one}: record messages in one form"
                ))
            }
            _ => Ok(conventions),
        }
    }

    /// The messages in the result of a receive, or in the argument of an acknowledgement.
    fn messages(self, value: &'a Value) -> &'a [Value] {
        match value {
            Value::Nil => &[],
            Value::List(batch) if self.has_batches => batch,
            one => std::slice::from_ref(one),
        }
    }
}

/// What a consumer did with a message that it received. Of several answers, the greatest outcome counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DeliveryOutcome {
    /// Nothing that the queue has confirmed.
    Held,
    /// It gave the message up.
    Abandoned,
    /// Its acknowledgement has an unknown outcome.
    PerhapsKept,
    Kept,
}

/// One message in the result of a receive.
pub(super) struct Receipt<'a> {
    pub receive: &'a Operation,
    pub outcome: DeliveryOutcome,
    /// The first acknowledgement or rejection that decided the outcome.
    pub answer: Option<&'a Operation>,
}

/// The operations with one value, in the order of their invocation.
#[derive(Default)]
pub(super) struct Message<'a> {
    /// How often the queue contains it at first.
    pub initial: usize,
    /// Those that did not fail.
    pub publishes: Vec<&'a Operation>,
    pub receipts: Vec<Receipt<'a>>,
}

impl<'a> Message<'a> {
    pub fn confirmed(&self) -> impl Iterator<Item = &'a Operation> {
        self.publishes.iter().copied().filter(|publish| publish.is_ok())
    }

    pub fn count(&self, least: DeliveryOutcome) -> usize {
        self.receipts.iter().filter(|receipt| receipt.outcome >= least).count()
    }

    /// The receipt that an answer refers to: the last one of its session before it, else the last one of any session.
    fn receipt_of(&mut self, answer: &Operation) -> Option<&mut Receipt<'a>> {
        let receives = || self.receipts.iter().map(|receipt| receipt.receive);
        let own =
            receives().rposition(|one| one.session == answer.session && one.invoke < answer.invoke);
        let at = own.or_else(|| receives().rposition(|one| one.invoke < answer.complete))?;
        Some(&mut self.receipts[at])
    }
}

/// The operations on one key.
pub(super) struct Queue<'a> {
    pub conventions: Conventions<'a>,
    pub messages: BTreeMap<&'a Value, Message<'a>>,
    /// The receives with an unknown outcome.
    pub unknown: Vec<&'a Operation>,
    /// The first acknowledgement or rejection that refers to no receive.
    pub stray: Option<&'a Operation>,
    /// The last receive, if it found nothing after all that could add or remove a message.
    pub drain: Option<&'a Operation>,
}

impl<'a> Queue<'a> {
    pub fn of(operations: &[&'a Operation], conventions: Conventions<'a>) -> Self {
        let (messages, unknown, stray) = Default::default();
        let mut queue =
            Self { conventions, messages, unknown, stray, drain: drain(operations, conventions) };
        conventions.initial.iter().for_each(|value| queue.message(value).initial += 1);
        // An answer without a message refers to what its session has received last.
        let (mut last, mut answers) = (BTreeMap::new(), Vec::new());
        for &one in operations.iter().filter(|one| one.outcome != Outcome::Fail) {
            match role(one) {
                Role::Publish => queue.message(&one.argument).publishes.push(one),
                Role::Receive if one.is_info() => queue.unknown.push(one),
                Role::Receive if conventions.messages(&one.result).is_empty() => {}
                Role::Receive => {
                    last.insert(one.session, &one.result);
                    queue.receive(one);
                }
                _ if one.result == false.into() => {}
                _ if one.argument.is_nil() => answers.push((one, last.get(&one.session).copied())),
                _ => answers.push((one, Some(&one.argument))),
            }
        }
        answers.into_iter().for_each(|(answer, named)| queue.answer(answer, named));
        queue
    }

    fn message(&mut self, value: &'a Value) -> &mut Message<'a> {
        self.messages.entry(value).or_default()
    }

    fn receive(&mut self, receive: &'a Operation) {
        let outcome = match (receive.argument.is_nil(), self.conventions.has_acknowledgements) {
            (false, _) => DeliveryOutcome::Abandoned,
            (true, true) => DeliveryOutcome::Held,
            (true, false) => DeliveryOutcome::Kept,
        };
        for value in self.conventions.messages(&receive.result) {
            self.message(value).receipts.push(Receipt { receive, outcome, answer: None });
        }
    }

    fn answer(&mut self, answer: &'a Operation, named: Option<&'a Value>) {
        let outcome = match (role(answer), answer.is_ok()) {
            (Role::Acknowledge, true) => DeliveryOutcome::Kept,
            (Role::Acknowledge, false) => DeliveryOutcome::PerhapsKept,
            (_, true) => DeliveryOutcome::Abandoned,
            (_, false) => DeliveryOutcome::Held,
        };
        let conventions = self.conventions;
        // No message is nil, so an answer without any is stray.
        for value in named.map_or(&[Value::Nil][..], |named| conventions.messages(named)) {
            match self.messages.get_mut(value).and_then(|message| message.receipt_of(answer)) {
                Some(receipt)
                    if receipt.answer.is_none_or(|known| {
                        (outcome, known.complete) > (receipt.outcome, answer.complete)
                    }) =>
                {
                    (receipt.outcome, receipt.answer) = (outcome, Some(answer));
                }
                Some(_) => {}
                None => _ = self.stray.get_or_insert(answer),
            }
        }
    }
}

fn drain<'a>(operations: &[&'a Operation], conventions: Conventions<'a>) -> Option<&'a Operation> {
    let is_empty = |one: &'a Operation| one.is_ok() && conventions.messages(&one.result).is_empty();
    let last = *operations.iter().rfind(|one| role(one) == Role::Receive)?;
    let is_before = |&one: &&'a Operation| match role(one) {
        Role::Acknowledge => true,
        Role::Publish | Role::Reject => !one.is_ok() || one.precedes(last),
        Role::Receive => is_empty(one) || one.is_info() || one.complete < last.invoke,
    };
    (is_empty(last) && operations.iter().all(is_before)).then_some(last)
}
