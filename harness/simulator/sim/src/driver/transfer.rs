//! Bytes that hosts have sent to each other over TCP.

use serde::{Deserialize, Serialize};

use crate::NodeId;

/// An end of a connection: a host and its port.
pub type End = (NodeId, u16);

/// A segment with data that has arrived. TCP may have sent it more than once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfer {
    /// Nanoseconds since the run began.
    pub ns: u64,
    /// The sender.
    pub from: End,
    /// The receiver.
    pub to: End,
    /// The sequence number of its first byte.
    pub number: u32,
    /// Its first bytes.
    pub bytes: Vec<u8>,
}

impl Transfer {
    /// The transfer in a packet of IPv4 between these hosts, if it is one. Source: RFC 791 and RFC 9293, section 3.1.
    pub fn in_packet(ns: u64, [from, to]: [NodeId; 2], packet: &[u8]) -> Option<Self> {
        const TCP: u8 = 6;
        let segment = packet.get(usize::from(packet.first()? & 15) * 4..)?;
        let bytes = segment.get(usize::from(segment.get(12)? >> 4) * 4..)?.to_vec();
        let port = |at: usize| u16::from_be_bytes([segment[at], segment[at + 1]]);
        let number = u32::from_be_bytes(segment[4..8].try_into().ok()?);
        let (from, to) = ((from, port(0)), (to, port(2)));
        (packet[9] == TCP && !bytes.is_empty()).then_some(Self { ns, from, to, number, bytes })
    }
}
