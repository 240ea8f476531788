//! The payment service: it takes each charge through its steps, and logs each step.
//!
//! ```text
//! started ──── capture ───▶ captured ──── post ───▶ posted
//! { key, charge }           { result, outbox row }  { row is removed }        one record each
//! ```
//! A charge is logged with the client's idempotency key before the service requests any money. From
//! then on a retry of the client or the reconciler can repeat every step, because the gateway and
//! the ledger recognise the charge by its number.
//!
//! Source: Leach, "Implementing Stripe-like Idempotency Keys in Postgres", 2017 (recovery points).

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::is_read;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{FlowContext, Idempotency, NodeId, Reply, Request, Wire};

use super::message::{Charge, Message, Peer};
use super::{GATEWAY, LEDGER, Rules, Variant};
use crate::recover;

/// The queue in the facts `queued` and `taken`: the charges that the ledger has not confirmed.
const QUEUE: SmolStr = SmolStr::new_static("ledger");

/// One record of the log; the state is a fold over them.
#[derive(Serialize, Deserialize)]
enum Record {
    /// A new charge, and its time of arrival on the wall clock.
    Started {
        number: u64,
        request: Arc<Request>,
        at_ns: u64,
    },
    /// The gateway has captured the charge; the ledger does not have it yet.
    Captured {
        number: u64,
    },
    Posted {
        number: u64,
    },
    /// The key of a charge, in a record of its own (variant `key_elsewhere`).
    Key {
        number: u64,
    },
}

/// The last completed step of a charge.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Started,
    Captured,
    Posted,
}

struct Payment {
    request: Arc<Request>,
    at_ns: u64,
    step: Step,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Client(Idempotency),
    Content(SmolStr, Value),
}

struct Service {
    cx: FlowContext<Message>,
    rules: Rules,
    /// Every charge by its number, from 1.
    payments: BTreeMap<u64, Payment>,
    keys: BTreeMap<Key, u64>,
    /// The last number that was assigned to a charge.
    number: u64,
    /// The total that each customer has paid.
    paid: BTreeMap<SmolStr, i64>,
    /// The requests that wait for the capture of each charge.
    waiting: BTreeMap<u64, Vec<Arc<Request>>>,
}

/// The flow of the service: processes batches of messages, and runs the reconciler.
pub async fn service(cx: FlowContext<Message>, rules: Rules) {
    let mut service = Service {
        cx,
        rules,
        payments: BTreeMap::new(),
        keys: BTreeMap::new(),
        number: 0,
        paid: BTreeMap::new(),
        waiting: BTreeMap::new(),
    };
    service.recover();
    let mut next_ns = service.cx.now() + rules.reconcile;
    loop {
        let now_ns = service.cx.now();
        if now_ns >= next_ns {
            next_ns = now_ns + rules.reconcile;
            service.reconcile();
        }
        let batch = service.cx.within(next_ns - now_ns, service.cx.recv_all()).await;
        service.serve(batch.unwrap_or_default()).await;
    }
}

impl Service {
    fn recover(&mut self) {
        let log = recover::<Record>(&self.cx);
        for record in &log {
            self.apply(record);
        }
    }

    /// Repeats the next step of all unfinished charges.
    fn reconcile(&self) {
        if self.rules.variant == Variant::NoReconcile {
            return;
        }
        for (number, payment) in &self.payments {
            match payment.step {
                Step::Started => self.capture(*number),
                Step::Captured => self.post(*number),
                Step::Posted => continue,
            }
            self.cx.sometimes("a charge is found unfinished by the reconciler");
        }
    }

    async fn serve(&mut self, batch: Vec<(NodeId, Message)>) {
        let (mut records, mut reads) = (Vec::new(), Vec::new());
        for (_, message) in batch {
            match message {
                Wire::Request(request) if is_read(&request.function) => reads.push(request),
                Wire::Request(request) => records.extend(self.start(request)),
                Wire::Peer(Peer::Captured { number }) => {
                    records.extend(self.reached(number, Step::Captured));
                }
                Wire::Peer(Peer::Posted { number }) => {
                    records.extend(self.reached(number, Step::Posted));
                }
                // A throttled charge was not processed. A retry or the reconciler repeats the step.
                _ => {}
            }
        }
        if !self.write(&records).await {
            return;
        }
        if self.rules.variant == Variant::KeyElsewhere {
            self.cx.failpoint("payments.captured");
            if !self.write(&keys_of(&records)).await {
                return;
            }
        }
        for record in &records {
            self.follow_up(record);
        }
        for request in reads {
            let paid = self.paid.get(&request.key).copied().unwrap_or(0);
            self.cx.respond(&request, Reply::Ok(Value::Integer(paid)));
        }
    }

    /// Handles a charge request. Returns the record to log if the charge is new.
    fn start(&mut self, request: Arc<Request>) -> Option<Record> {
        let Some(number) = self.known(&request) else {
            self.cx.failpoint("payments.received");
            self.number += 1;
            let (number, at_ns) = (self.number, self.cx.wall());
            return Some(Record::Started { number, request, at_ns });
        };
        if self.payments[&number].step > Step::Started {
            self.cx.respond(&request, Reply::Ok(Value::Nil));
        } else {
            self.waiting.entry(number).or_default().push(request);
            self.capture(number);
        }
        None
    }

    /// Handles a confirmed step. Returns the record to log, unless the step was logged before.
    fn reached(&self, number: u64, step: Step) -> Option<Record> {
        let payment = self.payments.get(&number)?;
        match step {
            _ if payment.step >= step => None,
            Step::Captured => Some(Record::Captured { number }),
            _ => Some(Record::Posted { number }),
        }
    }

    /// Makes records durable and applies them, or discards them after a disk error. Returns which.
    async fn write(&mut self, records: &[Record]) -> bool {
        for record in records {
            self.cx.append(record);
        }
        if !records.is_empty() {
            self.cx.failpoint("payments.appended");
            if self.cx.sync().await.is_err() {
                return false;
            }
        }
        for record in records {
            self.apply(record);
        }
        true
    }

    fn apply(&mut self, record: &Record) {
        match record {
            // The request arrived twice in one batch.
            Record::Started { request, .. } if self.known(request).is_some() => {}
            Record::Started { number, request, at_ns } => {
                let (request, at_ns, step) = (Arc::clone(request), *at_ns, Step::Started);
                self.payments.insert(*number, Payment { request, at_ns, step });
                self.number = self.number.max(*number);
                if self.rules.variant != Variant::KeyElsewhere {
                    self.remember(*number);
                }
            }
            Record::Key { number } => self.remember(*number),
            Record::Captured { number } => {
                if self.take_step(*number, Step::Captured) {
                    let charge = self.charge(*number);
                    *self.paid.entry(charge.customer).or_default() += charge.amount;
                    let operation = charge.tag.operation();
                    self.cx.note(Fact::Queued { queue: QUEUE, operation });
                }
            }
            Record::Posted { number } => {
                if self.take_step(*number, Step::Posted) {
                    let operation = self.charge(*number).tag.operation();
                    self.cx.note(Fact::Taken { queue: QUEUE, operation });
                }
            }
        }
    }

    /// Advances a charge to this step. Returns whether it had not reached the step before.
    fn take_step(&mut self, number: u64, step: Step) -> bool {
        let payment = self
            .payments
            .get_mut(&number)
            .expect("a charge has a `Started` record before any other");
        let further = payment.step < step;
        payment.step = payment.step.max(step);
        further
    }

    /// Sends the messages that follow from a durable record.
    fn follow_up(&mut self, record: &Record) {
        match record {
            Record::Started { number, request, .. } if self.payments.contains_key(number) => {
                self.waiting.entry(*number).or_default().push(Arc::clone(request));
                self.cx.failpoint("payments.started_before_capture");
                self.capture(*number);
            }
            Record::Captured { number } => {
                if self.rules.variant != Variant::KeyElsewhere {
                    self.cx.failpoint("payments.captured");
                }
                for request in self.waiting.remove(number).unwrap_or_default() {
                    self.cx.respond(&request, Reply::Ok(Value::Nil));
                }
                self.cx.failpoint("payments.answered_before_post");
                self.post(*number);
            }
            _ => {}
        }
    }

    /// The number of the charge that this request repeats, if it is a retry.
    fn known(&self, request: &Request) -> Option<u64> {
        let number = *self.keys.get(&self.key(request)?)?;
        let age_ns = self.cx.wall().saturating_sub(self.payments[&number].at_ns);
        (self.rules.variant != Variant::ShortKeyTtl || age_ns < self.rules.key_ttl)
            .then_some(number)
    }

    fn key(&self, request: &Request) -> Option<Key> {
        match self.rules.variant {
            Variant::CollidingKey => {
                Some(Key::Content(request.key.clone(), request.argument.clone()))
            }
            Variant::NoKey => None,
            _ => request.idempotency.map(Key::Client),
        }
    }

    fn remember(&mut self, number: u64) {
        if let Some(key) = self.key(&self.payments[&number].request) {
            self.keys.insert(key, number);
        }
    }

    fn charge(&self, number: u64) -> Charge {
        let Request { key, argument, tag, .. } = &*self.payments[&number].request;
        let amount = argument.as_integer().unwrap_or(0);
        Charge { number, customer: key.clone(), amount, tag: *tag }
    }

    fn capture(&self, number: u64) {
        self.cx.send(GATEWAY, Wire::Peer(Peer::Capture(self.charge(number))));
    }

    fn post(&self, number: u64) {
        self.cx.send(LEDGER, Wire::Peer(Peer::Post(self.charge(number))));
    }
}

/// Separate records for the keys of the captured charges.
fn keys_of(records: &[Record]) -> Vec<Record> {
    let captured = records.iter().filter_map(|record| match record {
        Record::Captured { number } => Some(Record::Key { number: *number }),
        _ => None,
    });
    captured.collect()
}
