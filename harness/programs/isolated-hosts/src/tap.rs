//! Keeps the last packets that the switch has delivered.
#![cfg_attr(not(target_os = "linux"), expect(dead_code, reason = "only Linux has a switch"))]

use std::collections::VecDeque;

use wrack_sim::NodeId;

/// Of each packet, this many bytes are kept.
const PACKET_BYTES_MAX: usize = 4_096;
const BYTES_MAX: usize = 128 << 20;

/// A packet that a host has received.
#[derive(Debug)]
pub struct Tapped {
    /// When it arrived, in nanoseconds since the tap was opened.
    pub ns: u64,
    pub from: NodeId,
    pub to: NodeId,
    /// Its beginning, from the header of IP on.
    pub packet: Vec<u8>,
}

pub(crate) struct Tap {
    opened_ns: u64,
    bytes: usize,
    pub packets: VecDeque<Tapped>,
}

#[cfg(target_os = "linux")]
impl Tap {
    pub fn open(opened_ns: u64) -> Self {
        Self { opened_ns, bytes: 0, packets: VecDeque::new() }
    }

    pub fn keep(&mut self, (from, to): (NodeId, NodeId), frame: &[u8], now_ns: u64) {
        const ETHERNET: usize = 14;
        let packet = frame.get(crate::port::PREAMBLE + ETHERNET..).unwrap_or_default();
        let packet = packet[..packet.len().min(PACKET_BYTES_MAX)].to_vec();
        self.bytes += packet.len();
        self.packets.push_back(Tapped {
            ns: now_ns.saturating_sub(self.opened_ns),
            from,
            to,
            packet,
        });
        while self.bytes > BYTES_MAX {
            self.bytes -= self.packets.pop_front().map_or(0, |oldest| oldest.packet.len());
        }
    }
}
