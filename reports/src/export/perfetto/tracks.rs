//! Places slices on tracks, and encodes both.
//!
//! Slices of one track must nest, so one that overlaps another goes to a further track. Perfetto shows sibling tracks of one
//! name as one. Source: `trace_packet.proto`, `track_descriptor.proto` and `track_event.proto` of Perfetto.

use std::collections::BTreeMap;

use wrack_history::sort::OrderBy;
use wrack_history::{NodeIndex, Run};

use super::protobuf::Fields;
use crate::text;

/// The kinds of slices in the order of their tracks, each with the name of these.
const TRACKS: [(&str, &str); 13] = [
    ("about", "about"),
    ("anomaly", "anomalies"),
    ("fault", "faults"),
    ("signal", "signals"),
    ("operation", "operations"),
    ("state", "state"),
    ("received", "received"),
    ("sent", "sent"),
    ("sync", "syncs"),
    ("fact", "facts"),
    ("stack", "stacks"),
    ("log", "log"),
    ("stall", "stalls"),
];
/// The id of the track that contains all others.
const ROOT: u64 = 1;

/// The numbers of fields, and values of enums.
mod packet {
    pub(crate) const IN_TRACE: u64 = 1;
    pub(crate) const TIMESTAMP: u64 = 8;
    pub const SEQUENCE: u64 = 10;
    pub(crate) const EVENT: u64 = 11;
    pub(crate) const TRACK: u64 = 60;
}

mod track {
    pub const ID: u64 = 1;
    pub const NAME: u64 = 2;
    pub(crate) const PARENT: u64 = 5;
    pub(crate) const ORDER_OF_CHILDREN: u64 = 11;
    pub(crate) const RANK: u64 = 12;
    pub(crate) const BY_RANK: u64 = 3;
}

mod event {
    pub const ARGUMENT: u64 = 4;
    pub const TYPE: u64 = 9;
    pub(crate) const TRACK: u64 = 11;
    pub(crate) const CATEGORY: u64 = 22;
    pub const NAME: u64 = 23;
    pub(crate) const BEGINS_FLOW: u64 = 47;
    pub(crate) const ENDS_FLOW: u64 = 48;
    pub const BEGIN: u64 = 1;
    pub const END: u64 = 2;
    pub(crate) const INSTANT: u64 = 3;
}

mod argument {
    pub const TEXT: u64 = 6;
    pub const NAME: u64 = 10;
}

pub(super) struct Slice {
    pub kind: &'static str,
    /// Absent for a slice of the whole run.
    pub node: Option<NodeIndex>,
    pub ns: u64,
    /// Absent for an instant.
    pub end_ns: Option<u64>,
    /// All of its first event but type and track.
    pub fields: Fields,
}

impl Slice {
    pub fn new(kind: &'static str, name: String, ns: u64) -> Self {
        let fields = Fields::default().text(event::CATEGORY, kind).text(event::NAME, &name);
        Self { kind, node: None, ns, end_ns: None, fields }
    }

    /// Adds an argument, unless it is empty.
    pub fn with(self, name: &str, value: impl ToString) -> Self {
        let value = value.to_string();
        if value.is_empty() {
            return self;
        }
        let argument = Fields::default().text(argument::NAME, name).text(argument::TEXT, &value);
        Self { fields: self.fields.message(event::ARGUMENT, &argument), ..self }
    }
}

pub(super) struct Tracks<'a> {
    run: &'a Run,
    slices: Vec<Slice>,
    flows: u64,
}

impl<'a> Tracks<'a> {
    pub fn new(run: &'a Run) -> Self {
        Self { run, slices: Vec::new(), flows: 0 }
    }

    pub fn name(&self, node: Option<NodeIndex>) -> String {
        node.map(|node| text::node(self.run, node)).unwrap_or_default()
    }

    pub fn add(&mut self, slice: Slice) {
        self.slices.push(slice);
    }

    /// Adds slices, and a flow from the first to each other.
    pub(crate) fn add_flows(&mut self, mut source: Slice, targets: impl Iterator<Item = Slice>) {
        let mut ends = Vec::new();
        for target in targets {
            self.flows += 1;
            source.fields = source.fields.fixed(event::BEGINS_FLOW, self.flows);
            let fields = target.fields.fixed(event::ENDS_FLOW, self.flows);
            ends.push(Slice { fields, ..target });
        }
        self.slices.push(source);
        self.slices.extend(ends);
    }

    /// Both sorts are stable: at one time, a slice ends before the next of its track, and a flow begins before it ends.
    pub fn encode(mut self) -> Vec<u8> {
        self.slices.order_by(|slice| slice.ns);
        let (mut layout, mut events) = (Layout::new(self.run), Vec::new());
        for slice in self.slices {
            let (track, ns) = (layout.place(&slice), slice.ns);
            let of_type =
                |fields: Fields, kind| fields.number(event::TYPE, kind).number(event::TRACK, track);
            match slice.end_ns {
                Some(end_ns) => events.extend([
                    (ns, of_type(slice.fields, event::BEGIN)),
                    (end_ns.max(ns), of_type(Fields::default(), event::END)),
                ]),
                None => events.push((ns, of_type(slice.fields, event::INSTANT))),
            }
        }
        events.order_by(|(ns, _)| *ns);
        let timed = events.iter().map(|(ns, event)| {
            Fields::default().number(packet::TIMESTAMP, *ns).message(packet::EVENT, event)
        });
        let packets = layout.packets.into_iter().chain(timed);
        let add = |trace: Fields, packet: Fields| {
            trace.message(packet::IN_TRACE, &packet.number(packet::SEQUENCE, 1))
        };
        packets.fold(Fields::default(), add).into_bytes()
    }
}

/// The tracks so far.
struct Layout<'a> {
    run: &'a Run,
    /// One for each track. Its id is its position, from [`ROOT`].
    packets: Vec<Fields>,
    groups: BTreeMap<NodeIndex, u64>,
    /// By parent and kind of slices.
    lanes: BTreeMap<(u64, &'static str), Vec<Lane>>,
}

struct Lane {
    track: u64,
    free_from_ns: u64,
}

impl<'a> Layout<'a> {
    fn new(run: &'a Run) -> Self {
        let (packets, groups, lanes) = Default::default();
        let mut layout = Self { run, packets, groups, lanes };
        layout.add_track(&crate::html::name(run), None, 0);
        for node in (0..=NodeIndex::MAX).take(run.nodes.len()) {
            layout.group(node);
        }
        layout
    }

    fn group(&mut self, node: NodeIndex) -> u64 {
        let known = self.groups.get(&node).copied();
        let rank = TRACKS.len() + usize::from(node);
        let id =
            known.unwrap_or_else(|| self.add_track(&text::node(self.run, node), Some(ROOT), rank));
        *self.groups.entry(node).or_insert(id)
    }

    /// The first track of its kind that is free. Slices must come in the order of their beginnings.
    fn place(&mut self, slice: &Slice) -> u64 {
        let parent = slice.node.map_or(ROOT, |node| self.group(node));
        let mut lanes = self.lanes.remove(&(parent, slice.kind)).unwrap_or_default();
        let free = lanes.iter().position(|lane| lane.free_from_ns <= slice.ns);
        let index = free.unwrap_or_else(|| {
            let rank = TRACKS.iter().position(|(kind, _)| *kind == slice.kind);
            let rank = rank.expect("each kind has a track");
            let track = self.add_track(TRACKS[rank].1, Some(parent), rank);
            lanes.push(Lane { track, free_from_ns: 0 });
            lanes.len() - 1
        });
        lanes[index].free_from_ns = slice.end_ns.unwrap_or(slice.ns);
        self.lanes.entry((parent, slice.kind)).or_insert(lanes)[index].track
    }

    fn add_track(&mut self, name: &str, parent: Option<u64>, rank: usize) -> u64 {
        let id = ROOT + self.packets.len() as u64;
        let mut fields = Fields::default()
            .number(track::ID, id)
            .text(track::NAME, name)
            .number(track::ORDER_OF_CHILDREN, track::BY_RANK)
            .number(track::RANK, rank as u64);
        if let Some(parent) = parent {
            fields = fields.number(track::PARENT, parent);
        }
        self.packets.push(Fields::default().message(packet::TRACK, &fields));
        id
    }
}
