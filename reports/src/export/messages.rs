//! Reconstructs the causes of messages from a trace.
//!
//! A node sends messages within callbacks, so the cause of a message is what the callback was for: an
//! invoked operation or a received message. Timers and syncs have no cause in a trace, so messages that
//! they send have none either. Clients are an exception: a message belongs to the open operation
//! whose tag it carries, or else to the only open one.

use std::collections::BTreeMap;

use wrack_history::sort::OrderBy;
use wrack_history::trace::{EventContent, MessageContent};
use wrack_history::{
    NodeIndex, Operation, Run, SmolStr, Trace, TraceEvent, TraceKind, TracedMessage,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// An operation, by its index in the history.
    Operation(usize),
    /// A received message, by its index in [`Messages::list`].
    Message(usize),
    /// A timer, a sync or a boot, whose cause the trace does not contain.
    Unknown,
}

#[derive(Clone, Debug)]
pub(crate) struct Message {
    /// Unique among the messages of the run.
    pub number: u64,
    pub from: NodeIndex,
    pub to: NodeIndex,
    pub sent_ns: u64,
    /// Times of delivery; several if the message was duplicated.
    pub delivered_ns: Vec<u64>,
    /// When the message was lost.
    pub lost_ns: Option<u64>,
    pub cause: Cause,
    /// The operation that caused it, directly or through other messages, by its index in the history.
    pub operation: Option<usize>,
    /// The content as a text; empty if the trace has no contents.
    pub words: String,
    /// The kind; empty if the trace does not have it.
    pub kind: SmolStr,
}

/// The messages of a run, and the responses among them.
#[derive(Default)]
pub(crate) struct Messages {
    pub list: Vec<Message>,
    /// Maps the index of an operation to the index of the message that completed it.
    pub answers: BTreeMap<usize, usize>,
}

impl Messages {
    /// Reads the trace of a run. Empty without a trace that matches the history.
    pub fn of(run: &Run) -> Self {
        let Some(trace) = &run.trace else { return Self::default() };
        let invoked = trace.events.iter().filter(|event| event.kind == TraceKind::Invoke).count();
        match invoked == run.history.operations.len() {
            true => TraceReader::over(trace, run),
            false => Self::default(),
        }
    }

    /// The same for any trace, such as that of a running system. Their causes and operations may then be missing.
    pub fn all(run: &Run) -> Vec<Message> {
        let read = |trace| TraceReader::over(trace, run).list;
        run.trace.as_ref().map(read).unwrap_or_default()
    }
}

struct TraceReader<'a> {
    operations: &'a [Operation],
    messages: Messages,
    /// Indices of messages by their numbers.
    places: BTreeMap<u64, usize>,
    /// The cause of each node's current callback.
    causes: Vec<Cause>,
    /// The indices of the open operations of each node, by their ids; only clients have some.
    open: Vec<BTreeMap<u64, usize>>,
    invoked: usize,
    /// The operations that have yet to complete, the next one last.
    completing: Vec<&'a Operation>,
}

impl<'a> TraceReader<'a> {
    fn over(trace: &Trace, run: &'a Run) -> Messages {
        let (messages, places) = Default::default();
        let (operations, nodes) = (&run.history.operations, run.nodes.len());
        let (causes, open) = (vec![Cause::Unknown; nodes], vec![BTreeMap::new(); nodes]);
        let mut completing = Vec::from_iter(operations);
        completing.order_by(|operation| std::cmp::Reverse(operation.complete));
        let mut reader =
            Self { operations, messages, places, causes, open, invoked: 0, completing };
        for (place, event) in trace.events.iter().enumerate() {
            let content = trace.contents.get(place).and_then(EventContent::message);
            reader.take(event, content, trace.message(event).cloned().unwrap_or_default());
        }
        reader.messages
    }

    fn take(&mut self, event: &TraceEvent, content: Option<&MessageContent>, about: TracedMessage) {
        let node = event.node as usize;
        match event.kind {
            TraceKind::Invoke => {
                let invoked = self.operations.get(self.invoked);
                self.open[node].extend(invoked.map(|operation| (operation.id, self.invoked)));
                self.causes[node] = Cause::Operation(self.invoked);
                self.invoked += 1;
            }
            TraceKind::Complete => {
                let done = self.completing.pop().and_then(|one| self.open[node].remove(&one.id));
                if let (Some(done), Cause::Message(answer)) = (done, self.causes[node]) {
                    self.messages.answers.insert(done, answer);
                }
            }
            TraceKind::Send => self.send(event, content, about),
            TraceKind::Deliver => {
                self.causes[node] = Cause::Unknown;
                if let Some(place) = self.places.get(&event.detail) {
                    self.messages.list[*place].delivered_ns.push(event.ns);
                    self.causes[node] = Cause::Message(*place);
                }
            }
            TraceKind::Drop => {
                if let Some(place) = self.places.get(&event.detail) {
                    self.messages.list[*place].lost_ns = Some(event.ns);
                }
            }
            TraceKind::Timer => {
                let only = self.open[node].values().next().filter(|_| self.open[node].len() == 1);
                self.causes[node] = only.copied().map_or(Cause::Unknown, Cause::Operation);
            }
            TraceKind::Synced | TraceKind::Boot | TraceKind::Resume | TraceKind::Control => {
                self.causes[node] = Cause::Unknown;
            }
            TraceKind::Crash | TraceKind::Pause | TraceKind::Note | TraceKind::Nemesis => (),
        }
    }

    fn send(&mut self, event: &TraceEvent, content: Option<&MessageContent>, about: TracedMessage) {
        let node = event.node as usize;
        let carried = about.operations.iter().find_map(|id| self.open[node].get(id).copied());
        let cause = match (self.causes[node], carried) {
            (Cause::Unknown, Some(operation)) => Cause::Operation(operation),
            (cause, _) => cause,
        };
        let operation = match cause {
            Cause::Operation(operation) => Some(operation),
            Cause::Message(place) => self.messages.list[place].operation,
            Cause::Unknown => None,
        };
        self.places.insert(event.detail, self.messages.list.len());
        self.messages.list.push(Message {
            number: event.detail,
            from: event.node,
            to: event.peer,
            sent_ns: event.ns,
            delivered_ns: Vec::new(),
            lost_ns: None,
            cause,
            operation: carried.or(operation),
            words: content.map(ToString::to_string).unwrap_or_default(),
            kind: about.kind,
        });
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Operation, Outcome, Run, Trace, TraceEvent, TraceKind};

    use super::{Cause, Messages, TracedMessage};

    /// The number of a message with the tag of the first operation.
    const RETRY: u64 = 9;

    fn event(kind: TraceKind, node: u16, peer: u16, detail: u64) -> TraceEvent {
        TraceEvent { ns: 0, detail, kind, node, peer }
    }

    fn operation(id: u64) -> Operation {
        let moment = wrack_history::Moment { index: id, ns: 0 };
        Operation {
            id,
            key: "k".into(),
            function: "read".into(),
            outcome: Outcome::Ok,
            invoke: moment,
            complete: moment,
            ..Operation::default()
        }
    }

    fn read(events: &[TraceEvent], operations: u64) -> Messages {
        let mut run = Run { nodes: vec!["n1".into(), "client-1".into()], ..Run::default() };
        run.history.operations = (0..operations).map(operation).collect();
        let retry = TracedMessage { kind: "Request".into(), operations: vec![0] };
        run.trace = Some(Trace {
            events: events.to_vec(),
            messages: [(RETRY, retry)].into(),
            ..Trace::default()
        });
        Messages::of(&run)
    }

    /// Client 1 sends a request to node 0, which responds. Then a timer of the node sends another message.
    fn request_and_response() -> Vec<TraceEvent> {
        vec![
            event(TraceKind::Invoke, 1, 1, 7),
            event(TraceKind::Send, 1, 0, 1),
            event(TraceKind::Deliver, 0, 1, 1),
            event(TraceKind::Send, 0, 1, 2),
            event(TraceKind::Timer, 0, 0, 3),
            event(TraceKind::Send, 0, 1, 3),
            event(TraceKind::Deliver, 1, 0, 2),
            event(TraceKind::Complete, 1, 1, 7),
        ]
    }

    #[test]
    fn the_cause_of_a_message_is_what_its_sender_handled() {
        let messages = read(&request_and_response(), 1);
        let causes: Vec<Cause> = messages.list.iter().map(|one| one.cause).collect();
        assert_eq!(causes, [Cause::Operation(0), Cause::Message(0), Cause::Unknown]);
        let of: Vec<_> = messages.list.iter().map(|one| one.operation).collect();
        assert_eq!(of, [Some(0), Some(0), None]);
        assert_eq!(messages.answers, [(0, 1)].into());
    }

    #[test]
    fn a_retry_and_an_answer_belong_to_their_own_operation_of_several_open_ones() {
        let mut events = request_and_response();
        let meanwhile = [(TraceKind::Invoke, 8), (TraceKind::Timer, 4), (TraceKind::Send, RETRY)];
        events.splice(2..2, meanwhile.map(|(kind, detail)| event(kind, 1, 0, detail)));
        let messages = read(&events, 2);
        assert_eq!(messages.list[1].cause, Cause::Operation(0));
        assert_eq!(messages.answers, [(0, 2)].into());
    }

    #[test]
    fn a_trace_that_does_not_match_the_history_is_ignored() {
        assert!(read(&request_and_response(), 2).list.is_empty());
        assert!(Messages::of(&Run::default()).list.is_empty());
    }
}
