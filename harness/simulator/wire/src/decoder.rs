//! Chooses the protocol of each port, and keeps the state of each connection.
//!
//! Connections are often older than the record, so each segment is read by itself. Many answers are
//! too short to show their protocol: only the requests to a port decide what it speaks.

use std::collections::{BTreeMap, BTreeSet};

use wrack_redaction::mentions_secret;
use wrack_sim::driver::End;

use crate::header_stream::HeaderStream;
use crate::protocol::{self, PROTOCOLS, Protocol, Reading};

/// A port speaks a protocol if at least one of this many segments to it is such a request. Other
/// bytes can look so by chance.
const ONE_OF: usize = 10;

/// Bytes that one end of a TCP connection has sent.
#[derive(Clone, Copy)]
pub struct Segment<'a> {
    pub from: End,
    pub to: End,
    /// Whether it goes to the end that listens.
    pub is_request: bool,
    /// The sequence number of its first byte.
    pub number: u32,
    /// Its first bytes.
    pub bytes: &'a [u8],
}

impl Segment<'_> {
    pub(crate) fn server(&self) -> End {
        if self.is_request { self.to } else { self.from }
    }
}

/// Identifies a connection in both of its directions.
pub(crate) fn connection(from: End, to: End) -> [End; 2] {
    [from.min(to), from.max(to)]
}

#[derive(Default)]
pub(crate) struct Decoded {
    /// `None` unless a message of a known protocol begins here.
    pub reading: Option<Reading>,
    /// Whether it continues or answers a message that has a secret, or asks for one.
    pub is_confidential: bool,
}

pub(crate) struct Decoder {
    /// The ports that speak any known protocol.
    spoken: BTreeMap<End, Vec<&'static Protocol>>,
    /// The connections that have mentioned a secret since their last request began.
    confidential: BTreeSet<[End; 2]>,
    /// The headers of HTTP/2, by sender and receiver.
    headers: BTreeMap<(End, End), HeaderStream>,
}

impl Decoder {
    pub fn new<'a>(segments: impl Iterator<Item = Segment<'a>>) -> Self {
        let mut requests = BTreeMap::<End, Vec<&[u8]>>::new();
        for segment in segments.filter(|segment| segment.is_request) {
            requests.entry(segment.to).or_default().push(segment.bytes);
        }
        let spoken = requests.into_iter().map(|(server, all)| (server, protocols_of(&all)));
        let spoken = spoken.filter(|(_, protocols)| !protocols.is_empty()).collect();
        Self { spoken, confidential: BTreeSet::new(), headers: BTreeMap::new() }
    }

    /// Takes the segments in the order in which they were sent.
    pub fn decode(&mut self, segment: &Segment<'_>) -> Decoded {
        let Some(protocols) = self.spoken.get(&segment.server()) else { return Decoded::default() };
        let headers = self.headers.entry((segment.from, segment.to)).or_default();
        let reading = match headers.label(segment.number, segment.bytes) {
            Some(label) => Some(Reading::new(label).with_unnamed_values()),
            None if segment.is_request => {
                protocols.iter().find_map(|it| (it.request)(segment.bytes))
            }
            None => protocols.iter().find_map(|it| (it.answer)(segment.bytes)),
        };
        let connection = connection(segment.from, segment.to);
        if segment.is_request && reading.is_some() {
            self.confidential.remove(&connection);
        }
        let is_confidential = self.confidential.contains(&connection);
        let is_secret = match &reading {
            Some(reading) => reading.is_secret || mentions_secret(&reading.text()),
            None => mentions_secret(&protocol::text(segment.bytes)),
        };
        if is_secret {
            self.confidential.insert(connection);
        }
        Decoded { reading, is_confidential }
    }
}

fn protocols_of(requests: &[&[u8]]) -> Vec<&'static Protocol> {
    let is_spoken = |protocol: &&Protocol| {
        let mut known = requests.iter().filter(|bytes| (protocol.request)(bytes).is_some());
        known.nth((requests.len() - 1) / ONE_OF).is_some()
    };
    PROTOCOLS.iter().filter(is_spoken).collect()
}
