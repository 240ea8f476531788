//! Reads and writes of UDP, with their control messages. Sources: recvmsg(2), recvmmsg(2), cmsg(3),
//! ip(7), RFC 3542.

use std::mem::offset_of;
use std::net::{IpAddr, SocketAddr};

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_UDP, SOL_SOCKET, mmsghdr};
use rustix::event::PollFlags;
use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_history::duration::{MICROSECOND, SECOND};

use super::addresses::{address_bytes, read_address_for};
use super::arguments::MessageFlags;
use super::sockets::await_socket;
use super::table::Transfer;
use super::{Caller, Outcome, Step};
use crate::linux::host::Clock;
use crate::linux::memory::{bytes_of, word};
use crate::linux::net::{Datagram, Envelope, Handle, Kind, PACKET_MAX, Socket};

/// The length of a `cmsghdr`.
const HEADER_BYTES: usize = 16;
/// The most messages of one call, and the most bytes of its control messages.
const MESSAGES_MAX: usize = 1_024;
const CONTROL_MAX: usize = 20_480;

pub struct Control {
    level: i32,
    kind: i32,
    bytes: Vec<u8>,
}

impl Transfer {
    /// Writes the flags of a message, and its control messages as far as there is room. Source:
    /// `put_cmsg`.
    pub(crate) fn put_control(&self, controls: &[Control], mut flags: i32) -> Result<()> {
        if !matches!(self.number, Sysno::recvmsg | Sysno::recvmmsg) {
            return Ok(());
        }
        let at = self.data + offset_of!(libc::msghdr, msg_control) as u64;
        let [address, room] = if controls.is_empty() { [0; 2] } else { at.words()? };
        let (mut all, room) = (Vec::new(), if address == 0 { 0 } else { room as usize });
        for Control { level, kind, bytes } in controls {
            let length = (HEADER_BYTES + bytes.len()).min(room - all.len());
            if length < HEADER_BYTES + bytes.len() {
                flags |= libc::MSG_CTRUNC;
            }
            if length >= HEADER_BYTES {
                all.extend(bytes_of(&[length as u64, *level as u64 | (*kind as u64) << 32]));
                all.extend(&bytes[..length - HEADER_BYTES]);
                all.resize(all.len().next_multiple_of(8).min(room), 0);
            }
        }
        at.to(address).put(&all)?;
        (at + 8).put_words(&[all.len() as u64])?;
        (at + 16).put_int(flags as u32)
    }

    fn read_control(&self) -> Result<Vec<Control>> {
        if self.number != Sysno::sendmsg {
            return Ok(Vec::new());
        }
        let at = self.data + offset_of!(libc::msghdr, msg_control) as u64;
        let [address, length] = at.words()?;
        if length as usize > CONTROL_MAX {
            return Err(Errno::NOBUFS);
        }
        let (all, mut controls) = (at.to(address).bytes(length as usize)?, Vec::new());
        let mut rest = &all[..];
        while rest.len() >= HEADER_BYTES {
            let [length, level, kind] = [0, 8, 12].map(|at| word(&rest[at..]) as usize);
            let bytes = rest.get(HEADER_BYTES..length).ok_or(Errno::INVAL)?.into();
            controls.push(Control { level: level as i32, kind: kind as i32, bytes });
            rest = rest.get(length.next_multiple_of(8)..).unwrap_or_default();
        }
        Ok(controls)
    }
}

/// The control messages that a socket has asked for. `wall_ns` is the time of the arrival.
fn controls_of(socket: &Socket, datagram: &Datagram, wall_ns: u64) -> Vec<Control> {
    let (to, mut controls) = (datagram.addresses.to, Vec::new());
    let mut offer = |level, option, kind, bytes: &[u8]| {
        if socket.options.is_on((level, option)) {
            controls.push(Control { level, kind, bytes: bytes.into() });
        }
    };
    let time = |unit_ns| bytes_of(&[wall_ns / SECOND, wall_ns % SECOND / unit_ns]);
    offer(SOL_SOCKET, libc::SO_TIMESTAMP, libc::SO_TIMESTAMP, &time(MICROSECOND));
    offer(SOL_SOCKET, libc::SO_TIMESTAMPNS, libc::SO_TIMESTAMPNS, &time(1));
    if let drops @ 1.. = socket.mailbox.drops {
        offer(SOL_SOCKET, libc::SO_RXQ_OVFL, libc::SO_RXQ_OVFL, &drops.to_ne_bytes());
    }
    let interface = if to.ip().is_loopback() { 1_u32 } else { 2 }.to_ne_bytes();
    let (hops, class) = (datagram.hops.to_ne_bytes(), datagram.class.to_ne_bytes());
    let six = address_bytes(to, Kind { is_v6: true, ..socket.kind });
    let place = [&six[8..24], &interface].concat();
    offer(IPPROTO_IPV6, libc::IPV6_RECVPKTINFO, libc::IPV6_PKTINFO, &place);
    if let IpAddr::V4(ip) = to.ip() {
        let place = [interface, ip.octets(), ip.octets()].concat();
        offer(IPPROTO_IP, libc::IP_PKTINFO, libc::IP_PKTINFO, &place);
        offer(IPPROTO_IP, libc::IP_RECVTTL, libc::IP_TTL, &hops);
        offer(IPPROTO_IP, libc::IP_RECVTOS, libc::IP_TOS, &class[..1]);
        let four = address_bytes(to, Kind::default());
        offer(IPPROTO_IP, libc::IP_RECVORIGDSTADDR, libc::IP_ORIGDSTADDR, &four);
    } else {
        offer(IPPROTO_IPV6, libc::IPV6_RECVHOPLIMIT, libc::IPV6_HOPLIMIT, &hops);
        offer(IPPROTO_IPV6, libc::IPV6_RECVTCLASS, libc::IPV6_TCLASS, &class);
        offer(IPPROTO_IPV6, libc::IPV6_RECVORIGDSTADDR, libc::IPV6_ORIGDSTADDR, &six);
    }
    controls
}

/// A `sock_extended_err` for "port unreachable", and the address of the host that has said so.
fn control_of_error(kind: Kind, to: SocketAddr) -> Control {
    let origin_type_code = if to.is_ipv4() { [2, 3, 3, 0] } else { [3, 1, 4, 0] };
    let offender = address_bytes(SocketAddr::new(to.ip(), 0), kind);
    let error = libc::ECONNREFUSED.to_ne_bytes();
    let bytes = [&error[..], &origin_type_code, &[0; 8], &offender].concat();
    match kind.is_v6 {
        true => Control { level: IPPROTO_IPV6, kind: libc::IPV6_RECVERR, bytes },
        false => Control { level: IPPROTO_IP, kind: libc::IP_RECVERR, bytes },
    }
}

/// Treats `sendmmsg` and `recvmmsg` as one call for each message.
fn each_message(
    caller: &mut Caller<'_>,
    call: Transfer,
    handle: Handle,
    one: fn(&mut Caller<'_>, Transfer, &Handle) -> Result<Option<usize>>,
) -> Outcome {
    let number = match call.number {
        Sysno::sendmmsg => Sysno::sendmsg,
        Sysno::recvmmsg => Sysno::recvmsg,
        _ => {
            return match one(caller, call, &handle)? {
                Some(length) => call.finish(length),
                None => await_socket(caller, handle.file, PollFlags::IN),
            };
        }
    };
    let mut done = caller.wait().written;
    while done < (call.count as u32 as usize).min(MESSAGES_MAX) {
        let data = call.data + (done * size_of::<mmsghdr>()) as u64;
        let hurries = done > 0 && call.has(libc::MSG_WAITFORONE);
        let flags = MessageFlags(call.flags.0 | if hurries { libc::MSG_DONTWAIT } else { 0 });
        if done > 0 && (caller.net()[handle.id].error.is_some() || caller.is_interrupted(None)) {
            break;
        }
        let outcome = match one(caller, Transfer { number, data, flags, ..call }, &handle) {
            Ok(Some(length)) => {
                (data + offset_of!(mmsghdr, msg_len) as u64).put_int(length as u32)?;
                done += 1;
                continue;
            }
            Ok(None) => await_socket(caller, handle.file, PollFlags::IN),
            Err(error) => Err(error),
        };
        caller.wait().written = done;
        return if outcome.is_err() && done > 0 { Ok(Step::Return(done as i64)) } else { outcome };
    }
    Ok(Step::Return(done as i64))
}

pub fn receive(caller: &mut Caller<'_>, call: Transfer, handle: Handle) -> Outcome {
    let waits_for_more = call.count > 1 && !call.has(libc::MSG_WAITFORONE);
    if !call.timeout.at.is_null() && waits_for_more && call.blocks(&handle.file) {
        caller.note_unmodelled("calls recvmmsg with a timeout");
    }
    each_message(caller, call, handle, receive_one)
}

/// `None` if the call must wait.
fn receive_one(caller: &mut Caller<'_>, call: Transfer, handle: &Handle) -> Result<Option<usize>> {
    let (now, wall_ns) = (caller.machine.now, caller.read(Clock::Wall));
    let (message, net) = (call.message()?, caller.net());
    let kind = net[handle.id].kind;
    let put = |bytes: &[u8], from, controls: &[Control], flags| {
        let length = message.buffers.scatter(bytes)?;
        message.put_sender(&address_bytes(from, kind))?;
        call.put_control(controls, flags | if length < bytes.len() { libc::MSG_TRUNC } else { 0 })?;
        Ok(Some(if call.has(libc::MSG_TRUNC) { bytes.len() } else { length }))
    };
    if call.has(libc::MSG_ERRQUEUE) {
        let Datagram { addresses, bytes, .. } = net.take_returned(handle).ok_or(Errno::AGAIN)?;
        return put(
            &bytes,
            addresses.to,
            &[control_of_error(kind, addresses.to)],
            libc::MSG_ERRQUEUE,
        );
    }
    net.take_error(handle)?;
    let socket = &net[handle.id];
    let Some(datagram) = socket.mailbox.arrived.front() else {
        let is_shut = socket.mailbox.is_shut_for_reading;
        return if call.blocks(&handle.file) {
            Ok(is_shut.then_some(0))
        } else {
            Err(Errno::AGAIN)
        };
    };
    let controls = controls_of(socket, datagram, wall_ns.saturating_sub(now - datagram.arrived_ns));
    let result = put(&datagram.bytes, datagram.addresses.from, &controls, 0);
    if !call.has(libc::MSG_PEEK) {
        net.take_datagram(handle);
    }
    result
}

pub fn send(caller: &mut Caller<'_>, call: Transfer, handle: Handle) -> Outcome {
    if let Some(to) = destination(caller, call, &handle)?.or(caller.net()[handle.id].peer)
        && caller.stops_at_send(to.ip())
    {
        return Ok(Step::Retry);
    }
    each_message(caller, call, handle, send_one)
}

fn destination(
    caller: &mut Caller<'_>,
    call: Transfer,
    handle: &Handle,
) -> Result<Option<SocketAddr>> {
    let (message, kind) = (call.message()?, caller.net()[handle.id].kind);
    if message.address.is_null() || message.length == 0 {
        return Ok(None);
    }
    let to = read_address_for(kind, message.address, message.length)?;
    caller.check_single(to)?;
    if to.port() == 0 { Err(Errno::INVAL) } else { Ok(Some(to)) }
}

fn send_one(caller: &mut Caller<'_>, call: Transfer, handle: &Handle) -> Result<Option<usize>> {
    if call.has(libc::MSG_OOB) {
        return Err(Errno::OPNOTSUPP);
    }
    let (to, has_more) = (destination(caller, call, handle)?, call.has(libc::MSG_MORE));
    let mut envelope = Envelope { to, has_more, ..Envelope::default() };
    for control in call.read_control()? {
        apply(caller, control, &mut envelope)?;
    }
    let (bytes, now) = (call.message()?.buffers.gather(0, PACKET_MAX + 1)?, caller.machine.now);
    let length = bytes.len();
    caller.net().post(handle, envelope, bytes, now).and(Ok(Some(length)))
}

fn apply(caller: &mut Caller<'_>, control: Control, envelope: &mut Envelope) -> Result<()> {
    let (Control { level, kind, bytes }, number) = (&control, word(&control.bytes) as i32);
    let byte = || match number {
        -1 => Ok(None),
        0..=255 => Ok(Some(number)),
        _ => Err(Errno::INVAL),
    };
    match (*level, *kind, bytes.len()) {
        (IPPROTO_IP, libc::IP_PKTINFO, 12) => {
            envelope.from = bytes[4..].first_chunk::<4>().map(|ip| IpAddr::from(*ip));
        }
        (IPPROTO_IPV6, libc::IPV6_PKTINFO, 20..) => {
            envelope.from = bytes.first_chunk::<16>().map(|ip| IpAddr::from(*ip).to_canonical());
        }
        (IPPROTO_IP, libc::IP_TTL, 4) | (IPPROTO_IPV6, libc::IPV6_HOPLIMIT, 4) => {
            envelope.hops = byte()?;
        }
        (IPPROTO_IP, libc::IP_TOS, 1 | 4) | (IPPROTO_IPV6, libc::IPV6_TCLASS, 4) => {
            envelope.class = byte()?;
        }
        (IPPROTO_UDP, libc::UDP_SEGMENT, 2) => envelope.part_bytes = Some(number),
        (IPPROTO_IP, libc::IP_PKTINFO | libc::IP_TTL | libc::IP_TOS, _)
        | (IPPROTO_IPV6, libc::IPV6_PKTINFO | libc::IPV6_HOPLIMIT | libc::IPV6_TCLASS, _)
        | (IPPROTO_UDP, ..) => return Err(Errno::INVAL),
        (SOL_SOCKET, libc::SCM_RIGHTS | libc::SCM_CREDENTIALS, _) => {}
        (SOL_SOCKET | IPPROTO_IP | IPPROTO_IPV6, ..) => {
            caller.note_unmodelled(&format!("sends the control message {kind} of level {level}"));
            return Err(Errno::INVAL);
        }
        // Linux skips those of other levels.
        _ => {}
    }
    Ok(())
}
