//! The messages of a trace. They get their labels when the run has ended, because only then is each port's protocol known.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use wrack_history::trace::{EventContent, MessageContent};
use wrack_history::{Trace, TraceKind, TracedMessage};
use wrack_redaction::Redactor;
use wrack_sim::TraceLevel;
use wrack_sim::driver::End;
use wrack_wire::{Labelled, Labeller, Segment};

/// What one socket has sent to another.
#[derive(Clone)]
pub(crate) struct Packet {
    pub from: End,
    pub to: End,
    pub body: Body,
}

#[derive(Clone)]
pub(crate) enum Body {
    Connect,
    Data(Bytes),
    Close,
    Reset,
    Datagram(Bytes),
}

/// The packets of a run by the numbers of their messages, if it keeps a trace.
pub(crate) struct Messages(Option<BTreeMap<u64, Packet>>);

impl Messages {
    pub fn new(level: TraceLevel) -> Self {
        Self((level >= TraceLevel::Events).then(BTreeMap::new))
    }

    pub fn add(&mut self, number: u64, packet: &Packet) {
        if let Some(packets) = &mut self.0 {
            packets.insert(number, packet.clone());
        }
    }

    /// Fills in the kinds and contents of the messages in a trace.
    pub fn describe(&self, trace: &mut Trace) {
        let Some(packets) = &self.0 else { return };
        let labels = label_all(packets);
        let mut contents = BTreeMap::new();
        for (index, event) in trace.events.iter().enumerate() {
            if !matches!(event.kind, TraceKind::Send | TraceKind::Deliver | TraceKind::Drop) {
                continue;
            }
            let Labelled { label, text } = &labels[&event.detail];
            if event.kind == TraceKind::Send {
                trace.messages.insert(
                    event.detail,
                    TracedMessage { kind: label.into(), operations: Vec::new() },
                );
            }
            if let Some(content) = trace.contents.get_mut(index) {
                let shared = contents
                    .entry(event.detail)
                    .or_insert_with(|| Arc::new(MessageContent::Text(text.into())));
                *content = EventContent::Message(Arc::clone(shared));
            }
        }
    }
}

fn label_all(packets: &BTreeMap<u64, Packet>) -> BTreeMap<u64, Labelled> {
    let connects = packets.values().filter(|packet| matches!(packet.body, Body::Connect));
    let listeners = std::collections::BTreeSet::from_iter(connects.map(|packet| packet.to));
    let mut offsets = BTreeMap::<(End, End), u32>::new();
    let mut segments = BTreeMap::new();
    for (number, Packet { from, to, body }) in packets {
        let Body::Data(bytes) = body else { continue };
        let offset = offsets.entry((*from, *to)).or_default();
        segments.insert(
            *number,
            Segment {
                from: *from,
                to: *to,
                is_request: listeners.contains(to),
                number: *offset,
                bytes,
            },
        );
        *offset = offset.wrapping_add(bytes.len() as u32);
    }
    let redactor = Redactor::default();
    let mut labeller = Labeller::new(segments.values().copied(), &redactor);
    let plain = |words: String| Labelled { label: words.clone(), text: words };
    let label = |(number, packet): (&u64, &Packet)| {
        let (_, port) = packet.to;
        let labelled = match &packet.body {
            Body::Connect => plain(format!("connect to port {port}")),
            Body::Data(_) => labeller.label(&segments[number]),
            Body::Close => plain("connection closed".into()),
            Body::Reset => plain("connection reset".into()),
            Body::Datagram(bytes) => labeller.by_port(port, &String::from_utf8_lossy(bytes)),
        };
        (*number, labelled)
    };
    packets.iter().map(label).collect()
}
