//! Clients in a closed loop: the times at which operations are invoked, take effect and complete.
//!
//! Each client invokes an operation, waits for its completion and a think time, and invokes the
//! next one. An operation takes effect between its invocation and its completion. All random draws
//! for an operation come from its own stream.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use wrack_history::setting::Delay;
use wrack_history::{Moment, Operation, Outcome, SmolStr, Value};

use super::object::Object;
use super::transactions::Store;
use super::{Kind, Shape};
use crate::Stream;
use crate::chance::Purpose;

/// Time from invocation to effect, and from effect to completion.
const SERVICE: Delay = Delay::Exponential { min_ns: 1, mean_ns: 50_000 };
/// Time from completion to the next invocation.
const THINK: Delay = Delay::Exponential { min_ns: 1, mean_ns: 5_000 };
/// Number of entries that one read of a log requests.
const READ_ENTRIES: u64 = 8;
/// The id of the random stream that selects the indeterminate operations.
const DOUBT: u64 = u64::MAX;

/// The operations of a history, in order of invocation.
pub(super) fn operations(shape: &Shape) -> Vec<Operation> {
    let mut loops = Loops::new(shape);
    while let Some(Reverse((ns, _, step))) = loops.due.pop() {
        match step {
            Step::Invoke(client) => loops.invoke(client, ns),
            Step::TakeEffect(operation) => loops.take_effect(operation),
            Step::Complete(operation) => loops.complete(operation, ns),
        }
    }
    for doubtful in loops.operations.iter_mut().filter(|operation| operation.is_info()) {
        doubtful.result = Value::Nil;
    }
    loops.operations
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Invoke(u32),
    TakeEffect(u32),
    Complete(u32),
}

struct Client {
    process: u32,
    invoked: u64,
    holds: Option<u32>,
}

struct Loops<'a> {
    shape: &'a Shape,
    objects: Vec<Object>,
    store: Store,
    clients: Vec<Client>,
    operations: Vec<Operation>,
    /// The object of each operation.
    keys: Vec<u32>,
    /// Indexes of the remaining indeterminate operations, in descending order.
    doubtful: Vec<u32>,
    /// Scheduled events, ordered by time, then by the order in which they were scheduled.
    due: BinaryHeap<Reverse<(u64, u64, Step)>>,
    planned: u64,
    events: u64,
}

impl<'a> Loops<'a> {
    fn new(shape: &'a Shape) -> Self {
        let mut loops = Self {
            shape,
            objects: vec![Object::new(shape.kind); shape.keys as usize],
            store: Store::new(shape.kind, shape.keys),
            clients: (0..shape.clients)
                .map(|process| Client { process, invoked: 0, holds: None })
                .collect(),
            operations: Vec::with_capacity(shape.operations as usize),
            keys: Vec::with_capacity(shape.operations as usize),
            doubtful: doubtful(shape),
            due: BinaryHeap::new(),
            planned: 0,
            events: 0,
        };
        for client in 0..shape.clients {
            let think = loops.stream(client).delay(&THINK);
            loops.plan(think, Step::Invoke(client));
        }
        loops
    }

    /// The random stream of a client's next operation.
    fn stream(&self, client: u32) -> Stream {
        let number = self.clients[client as usize].invoked;
        Stream::new(self.shape.seed, Purpose::History, u64::from(client), number)
    }

    fn plan(&mut self, ns: u64, step: Step) {
        self.due.push(Reverse((ns, self.planned, step)));
        self.planned += 1;
    }

    fn moment(&mut self, ns: u64) -> Moment {
        self.events += 1;
        Moment { index: self.events - 1, ns }
    }

    fn invoke(&mut self, client: u32, ns: u64) {
        let id = self.operations.len() as u32;
        if id == self.shape.operations {
            return;
        }
        let doubtful = self.doubtful.pop_if(|next| *next == id).is_some();
        let stream = &mut self.stream(client);
        let (before, after, think) =
            (stream.delay(&SERVICE), stream.delay(&SERVICE), stream.delay(&THINK));
        let held = self.clients[client as usize].holds.take();
        let key = stream.below(self.shape.keys.into()) as u32;
        let key = held.unwrap_or(key);
        let function = match self.shape.kind {
            Kind::Mutex if held.is_some() => "release",
            kind => function(kind, stream, doubtful),
        };
        let transactional = self.shape.kind.is_transactional();
        let argument = match transactional {
            true => self.store.ask(stream, doubtful),
            false => self.argument(function, key, stream),
        };
        let invoke = self.moment(ns);
        self.operations.push(Operation {
            id: id.into(),
            process: self.clients[client as usize].process,
            session: client,
            key: match self.shape.keys {
                1 => SmolStr::default(),
                _ if transactional => SmolStr::default(),
                _ => format!("k{key}").into(),
            },
            function: SmolStr::new_static(function),
            argument,
            invoke,
            ..Operation::default()
        });
        self.keys.push(key);
        let returns = ns + before + after;
        if doubtful {
            match function {
                // The mutex would never be released: the client becomes another process.
                "acquire" => (),
                "release" => self.plan(ns + before, Step::TakeEffect(id)),
                _ => self.leave_in_doubt(id, ns + before, stream),
            }
            self.clients[client as usize].process += self.shape.clients;
        } else {
            self.plan(ns + before, Step::TakeEffect(id));
            self.plan(returns, Step::Complete(id));
        }
        self.clients[client as usize].invoked += 1;
        self.plan(returns + think, Step::Invoke(client));
    }

    /// Decides whether an indeterminate operation takes effect, and whether up to 5 ms late.
    fn leave_in_doubt(&mut self, operation: u32, ns: u64, stream: &mut Stream) {
        match stream.below(4) {
            0 | 1 => (),
            2 => self.plan(ns, Step::TakeEffect(operation)),
            _ => self.plan(ns + stream.below(5_000_000), Step::TakeEffect(operation)),
        }
    }

    fn take_effect(&mut self, operation: u32) {
        if self.shape.kind.is_transactional() {
            let operation = &mut self.operations[operation as usize];
            operation.result = self.store.apply(&operation.argument);
            return;
        }
        let object = &mut self.objects[self.keys[operation as usize] as usize];
        let operation = &mut self.operations[operation as usize];
        match object.apply(operation) {
            Some(answer) => operation.result = answer,
            None => operation.outcome = Outcome::Fail,
        }
    }

    fn complete(&mut self, operation: u32, ns: u64) {
        let complete = self.moment(ns);
        let operation = &mut self.operations[operation as usize];
        operation.complete = complete;
        if operation.outcome == Outcome::Info {
            operation.outcome = Outcome::Ok;
            if operation.function == "acquire" {
                self.clients[operation.session as usize].holds =
                    Some(self.keys[operation.id as usize]);
            }
        }
    }

    /// The argument of a function. A value is unique, or one of a few. A cas with unique values
    /// expects the value of the register at its invocation.
    fn argument(&self, function: &str, key: u32, stream: &mut Stream) -> Value {
        let unique = self.operations.len() as i64 + 1;
        let one_of = u64::from(self.shape.values);
        let few = |stream: &mut Stream| stream.below(one_of) as i64 + 1;
        match function {
            "read" if self.shape.kind == Kind::Log => {
                // Most reads request recent entries.
                let entries = self.objects[key as usize].entries();
                let back = stream.below(2 * READ_ENTRIES);
                Value::pair(
                    (entries.saturating_sub(back) as i64).into(),
                    (READ_ENTRIES as i64).into(),
                )
            }
            "read" | "dequeue" | "pop" | "acquire" | "release" => Value::Nil,
            "add" if self.shape.kind == Kind::Counter => 1.into(),
            "add" if self.shape.kind == Kind::GrowingSet => unique.into(),
            "add" | "remove" | "contains" => few(stream).into(),
            "write" if one_of > 0 => few(stream).into(),
            "cas" if one_of > 0 => {
                let expected = few(stream);
                Value::pair(expected.into(), few(stream).into())
            }
            "cas" => Value::pair(self.objects[key as usize].value(), unique.into()),
            _ => unique.into(),
        }
    }
}

/// Indexes of the indeterminate operations in descending order. The history is divided into equal
/// parts, and one operation is drawn from each.
fn doubtful(shape: &Shape) -> Vec<u32> {
    let stream = &mut Stream::new(shape.seed, Purpose::History, DOUBT, 0);
    let (operations, parts) = (u64::from(shape.operations), u64::from(shape.doubtful));
    let start = |part: u64| operations * part / parts.max(1);
    let draw = |part| start(part) + stream.below(start(part + 1) - start(part));
    let mut drawn: Vec<u32> = (0..parts).map(draw).map(|number| number as u32).collect();
    drawn.reverse();
    drawn
}

/// Draws a function of the kind. If `changes` is set, the function can change the object.
fn function(kind: Kind, stream: &mut Stream, changes: bool) -> &'static str {
    let share = stream.below(100);
    let is = |below: u64| share < below;
    match kind {
        Kind::Register if is(50) || changes => "write",
        Kind::CasRegister if is(33) => "cas",
        Kind::CasRegister if is(67) || changes => "write",
        Kind::List if is(50) || changes => "append",
        Kind::Register | Kind::CasRegister | Kind::List => "read",
        Kind::Queue if is(50) => "enqueue",
        Kind::Queue => "dequeue",
        Kind::Stack if is(50) => "push",
        Kind::Stack => "pop",
        Kind::Set if is(35) => "add",
        Kind::Set if is(70) || changes => "remove",
        Kind::Set => "contains",
        Kind::GrowingSet if is(95) || changes => "add",
        Kind::Counter if is(50) || changes => "add",
        Kind::Log if is(50) || changes => "append",
        Kind::GrowingSet | Kind::Counter | Kind::Log => "read",
        Kind::Mutex => "acquire",
        Kind::ListAppend | Kind::RwRegister => "txn",
    }
}
