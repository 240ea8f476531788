//! Takes the data of a packet for a trace.

use super::{Packet, Payload};
use crate::Data;

const BYTES_MAX: usize = 4_096;

impl Packet {
    pub(super) fn data(&self) -> Option<Data> {
        let Payload::Segment(segment) = &self.payload else { return None };
        let bytes = segment.data()?;
        // The upper half tells sockets apart that have used the same ports.
        let first = ((segment.number >> 32) as u32).wrapping_mul(0x9e37_79b1);
        Some(Data {
            ports: [self.addresses.from.port(), self.addresses.to.port()],
            number: first.wrapping_add(segment.number as u32),
            bytes: bytes[..bytes.len().min(BYTES_MAX)].into(),
        })
    }
}
