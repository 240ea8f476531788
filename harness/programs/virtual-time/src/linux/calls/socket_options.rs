//! `setsockopt` and `getsockopt`. The table of options is in [`crate::linux::net`].

use std::mem::offset_of;

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, IPPROTO_UDP, SOL_SOCKET, tcp_info};
use rustix::io::{Errno, Result};
use wrack_history::duration::{MICROSECOND, MILLISECOND};

use super::sockets::find;
use super::table::SocketOption;
use super::{Caller, DONE, Outcome, Step, linger};
use crate::linux::net::{
    Handle, Kind, MTU, PACKET_MAX, RECEIVE_BYTES, SEND_BYTES, Setting, Socket, State, Treatment,
    treatment,
};

/// The longest value of an option.
const OPTION_MAX: usize = 256;
/// The bytes of a segment in a frame of Ethernet.
const SEGMENT_BYTES: i32 = 1_448;
/// The length of `tcp_info` in Linux 5.9.
const INFO_BYTES: usize = 232;

impl SocketOption {
    /// Whether the Unix socket itself keeps it.
    fn is_of_kernel(self) -> bool {
        self.level.0 == SOL_SOCKET && matches!(self.name, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)
    }

    /// Whether sockets of this kind have its level.
    fn exists_for(self, kind: Kind) -> bool {
        match self.level.0 {
            SOL_SOCKET | IPPROTO_IP => true,
            IPPROTO_IPV6 => kind.is_v6,
            IPPROTO_TCP => !kind.is_datagram,
            IPPROTO_UDP => kind.is_datagram,
            _ => false,
        }
    }

    fn name_as_unmodelled(self, caller: &mut Caller<'_>) -> Errno {
        caller.note_unmodelled(&format!("uses the socket option {} of {}", self.name, self.level));
        Errno::NOPROTOOPT
    }
}

pub fn set(caller: &mut Caller<'_>, call: SocketOption) -> Outcome {
    let found = find(caller, call.fd)?.filter(|_| !call.is_of_kernel());
    let Some(handle) = found else { return Ok(Step::Kernel) };
    let (name, now) = ((call.level.0, call.name), caller.machine.now);
    let shape = match treatment(name) {
        _ if !call.exists_for(caller.net()[handle.id].kind) => return Err(Errno::NOPROTOOPT),
        Treatment::Kept(shape) => shape,
        Treatment::Refused(error) => return Err(error),
        // Of these, Linux lets a program set a device and options of IP.
        Treatment::Reported if call.length == 0 => return DONE,
        Treatment::Reported | Treatment::Unmodelled => return Err(call.name_as_unmodelled(caller)),
    };
    let bytes = call.value.bytes((call.length as usize).min(OPTION_MAX))?;
    caller.net().set_option(&handle, Setting { name, shape, bytes: &bytes }, now)?;
    if name == (SOL_SOCKET, libc::SO_LINGER)
        && caller.net()[handle.id].options.linger_seconds() > Some(0)
    {
        linger::stop_at_close(caller);
    }
    DONE
}

pub fn get(caller: &mut Caller<'_>, call: SocketOption) -> Outcome {
    let found = find(caller, call.fd)?.filter(|_| !call.is_of_kernel());
    let Some(handle) = found else { return Ok(Step::Kernel) };
    let mut bytes = match treatment((call.level.0, call.name)) {
        _ if !call.exists_for(caller.net()[handle.id].kind) => return Err(Errno::OPNOTSUPP),
        // Nobody had the privilege to set it.
        Treatment::Kept(_) | Treatment::Reported | Treatment::Refused(Errno::PERM) => {
            value(caller, &handle, call)?
        }
        Treatment::Refused(_) => return Err(Errno::NOPROTOOPT),
        Treatment::Unmodelled => return Err(call.name_as_unmodelled(caller)),
    };
    bytes.truncate(call.room.int()? as usize);
    call.value.put(&bytes)?;
    call.room.put_int(bytes.len() as u32).and(DONE)
}

fn value(caller: &mut Caller<'_>, handle: &Handle, call: SocketOption) -> Result<Vec<u8>> {
    let (name, now, net) = ((call.level.0, call.name), caller.machine.now, caller.net());
    let socket = &net[handle.id];
    let Kind { is_datagram, is_v6 } = socket.kind;
    let is_tuned = !is_datagram && socket.options.chosen(name).is_none();
    let number = match name {
        (SOL_SOCKET, libc::SO_ERROR) => net.take_error(handle).err().map_or(0, Errno::raw_os_error),
        (SOL_SOCKET, libc::SO_ACCEPTCONN) => socket.backlog.is_some().into(),
        (SOL_SOCKET, libc::SO_TYPE) if is_datagram => libc::SOCK_DGRAM,
        (SOL_SOCKET, libc::SO_TYPE) => libc::SOCK_STREAM,
        (SOL_SOCKET, libc::SO_DOMAIN) if is_v6 => libc::AF_INET6,
        (SOL_SOCKET, libc::SO_DOMAIN) => libc::AF_INET,
        (SOL_SOCKET, libc::SO_PROTOCOL) if is_datagram => IPPROTO_UDP,
        (SOL_SOCKET, libc::SO_PROTOCOL) => IPPROTO_TCP,
        (SOL_SOCKET, libc::SO_SNDLOWAT) => 1,
        (SOL_SOCKET, libc::SO_SNDBUF) if is_tuned => SEND_BYTES as i32,
        (SOL_SOCKET, libc::SO_RCVBUF) if is_tuned => RECEIVE_BYTES[0] as i32,
        (SOL_SOCKET, libc::SO_PEERCRED) => return Ok([0, -1, -1].map(i32::to_ne_bytes).concat()),
        (SOL_SOCKET, libc::SO_BINDTODEVICE) | (IPPROTO_IP, libc::IP_OPTIONS) => return Ok(vec![]),
        (IPPROTO_TCP, libc::TCP_MAXSEG) if is_tuned && socket.peer.is_some() => SEGMENT_BYTES,
        (IPPROTO_TCP, libc::TCP_INFO) => return Ok(information(socket, now)),
        (IPPROTO_IP, libc::IP_MTU) | (IPPROTO_IPV6, libc::IPV6_MTU) => {
            socket.peer.ok_or(Errno::NOTCONN)?;
            (if net.is_local(handle.id) { PACKET_MAX } else { MTU }) as i32
        }
        _ => return Ok(socket.options.value(name)),
    };
    Ok(number.to_ne_bytes().into())
}

/// A `tcp_info`. Its counters are 0.
fn information(socket: &Socket, now: u64) -> Vec<u8> {
    let mut bytes = vec![0; INFO_BYTES];
    let state = Some(socket.state()).filter(|state| *state != State::TimeWait);
    bytes[offset_of!(tcp_info, tcpi_state)] = state.unwrap_or(State::Closed) as u8;
    let mut fields = vec![
        (offset_of!(tcp_info, tcpi_snd_mss), SEGMENT_BYTES as u64),
        (offset_of!(tcp_info, tcpi_snd_cwnd), 10),
    ];
    if let Some(backlog) = &socket.backlog {
        fields.push((offset_of!(tcp_info, tcpi_unacked), backlog.waiting.len() as u64));
        fields.push((offset_of!(tcp_info, tcpi_sacked), backlog.length as u64));
    }
    if let Some(connection) = &socket.connection {
        let (timers, outgoing) = (&connection.timers, &connection.outgoing);
        let in_flight = (outgoing.queued() - outgoing.unsent()).div_ceil(SEGMENT_BYTES as usize);
        bytes[offset_of!(tcp_info, tcpi_retransmits)] = timers.retries as u8;
        bytes[offset_of!(tcp_info, tcpi_probes)] = timers.probes as u8;
        fields.extend([
            (offset_of!(tcp_info, tcpi_rto), timers.timeout_ns() / MICROSECOND),
            (offset_of!(tcp_info, tcpi_rtt), timers.round_trip_ns.unwrap_or(0) / MICROSECOND),
            (offset_of!(tcp_info, tcpi_rttvar), timers.variation_ns / MICROSECOND),
            (offset_of!(tcp_info, tcpi_unacked), in_flight as u64),
            (offset_of!(tcp_info, tcpi_last_ack_recv), (now - timers.heard_ns) / MILLISECOND),
        ]);
    }
    for (at, number) in fields {
        bytes[at..at + 4].copy_from_slice(&(number as u32).to_ne_bytes());
    }
    bytes
}
