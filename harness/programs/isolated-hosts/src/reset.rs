//! Builds the TCP reset with which a link refuses a connection, as a firewall does (RFC 9293, section 3.10.7.1).

use crate::port::PREAMBLE;

pub(crate) const ETHERNET: usize = 14;
/// The length of an IPv4 header without options, and of a TCP header without options.
pub(crate) const HEADER: usize = 20;
pub(crate) const TCP: u8 = 6;
pub(crate) const FIN: u8 = 1;
pub(crate) const SYN: u8 = 2;
pub(crate) const RST: u8 = 4;
pub(crate) const ACK: u8 = 16;

/// The reset that makes the sender of this frame close its connection. `None` if the frame is not TCP or is a reset
/// itself. The caller fills in the receiver's hardware address.
pub(crate) fn answer(frame: &[u8]) -> Option<Vec<u8>> {
    let packet = frame.get(PREAMBLE + ETHERNET..)?;
    let header = usize::from(packet.first()? & 15) * 4;
    let segment = packet.get(header..).filter(|segment| segment.len() >= HEADER)?;
    let flags = segment[13];
    if packet[9] != TCP || flags & RST != 0 {
        return None;
    }
    let (sequence, acknowledged, flags) = if flags & ACK != 0 {
        ([segment[8], segment[9], segment[10], segment[11]], [0; 4], RST)
    } else {
        let length = u16::from_be_bytes([packet[2], packet[3]]);
        let headers = header + usize::from(segment[12] >> 4) * 4;
        let data = usize::from(length).saturating_sub(headers);
        let marks = u32::from(flags & SYN != 0) + u32::from(flags & FIN != 0);
        let sequence = u32::from_be_bytes([segment[4], segment[5], segment[6], segment[7]]);
        ([0; 4], sequence.wrapping_add(data as u32 + marks).to_be_bytes(), RST | ACK)
    };
    let (from, to) = (&packet[16..20], &packet[12..16]);
    let mut reset = [&segment[2..4], &segment[..2], &sequence, &acknowledged].concat();
    reset.extend([5 << 4, flags, 0, 0, 0, 0, 0, 0]);
    let pseudo = [from, to, &[0, TCP, 0, HEADER as u8]].concat();
    let sum = checksum(&[pseudo, reset.clone()].concat());
    reset[16..18].copy_from_slice(&sum);

    let mut outer = vec![0x45, 0, 0, 2 * HEADER as u8, 0, 0, 0x40, 0, 64, TCP, 0, 0];
    outer.extend([from, to].concat());
    let sum = checksum(&outer);
    outer[10..12].copy_from_slice(&sum);

    let mut answer = vec![0; PREAMBLE + ETHERNET - 2];
    answer.extend([8, 0]);
    answer.extend(outer);
    answer.extend(reset);
    Some(answer)
}

/// The internet checksum (RFC 1071) of an even number of bytes.
pub(crate) fn checksum(bytes: &[u8]) -> [u8; 2] {
    let words = bytes.as_chunks().0.iter().map(|word| u32::from(u16::from_be_bytes(*word)));
    let mut sum: u32 = words.sum();
    while sum > 0xffff {
        sum = (sum >> 16) + (sum & 0xffff);
    }
    (!(sum as u16)).to_be_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A segment from port 7 of 10.77.1.1 to port 80 of 10.77.0.1, with 3 bytes of data.
    fn frame(protocol: u8, flags: u8) -> Vec<u8> {
        let mut frame = vec![0; PREAMBLE + ETHERNET];
        frame.extend([0x45, 0, 0, 43, 0, 0, 0, 0, 64, protocol, 0, 0, 10, 77, 1, 1, 10, 77, 0, 1]);
        frame.extend([0, 7, 0, 80, 0, 0, 0, 9, 0, 0, 0, 5, 5 << 4, flags, 0, 0, 0, 0, 0, 0]);
        frame.extend([1, 2, 3]);
        frame
    }

    #[test]
    fn a_reset_continues_what_the_sender_said() {
        let check = |flags, expected: &[u8]| {
            let answer = answer(&frame(TCP, flags)).unwrap();
            let packet = &answer[PREAMBLE + ETHERNET..];
            assert_eq!(packet[12..20], [10, 77, 0, 1, 10, 77, 1, 1]);
            assert_eq!(packet[20..34], *expected);
            assert_eq!(checksum(&packet[..20]), [0, 0]);
            let pseudo = [&packet[12..20], &[0, TCP, 0, 20], &packet[20..]].concat();
            assert_eq!(checksum(&pseudo), [0, 0]);
        };
        check(ACK, &[0, 80, 0, 7, 0, 0, 0, 5, 0, 0, 0, 0, 0x50, RST]);
        check(SYN, &[0, 80, 0, 7, 0, 0, 0, 0, 0, 0, 0, 13, 0x50, RST | ACK]);
    }

    #[test]
    fn neither_resets_nor_other_protocols_are_answered() {
        assert_eq!(answer(&frame(TCP, RST)), None);
        assert_eq!(answer(&frame(17, 0)), None);
        assert_eq!(answer(&[0; 30]), None);
    }
}
