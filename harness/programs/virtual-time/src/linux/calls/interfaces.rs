//! What programs learn about their network. Interfaces are those of the kernel, in the namespace of
//! the host; sockets are those of the supervisor. Sources: netdevice(7), sock_diag(7).

use std::fs;
use std::os::fd::OwnedFd;

use rustix::fs::fstat;
use rustix::io::Errno;
use rustix::net::SendFlags;
use syscalls::Sysno;

use super::arguments::Fd;
use super::sockets::find;
use super::table::{CreateSocket, Device, Transfer};
use super::{Caller, DONE, Outcome, Step};
use crate::linux::machine::Machine;

const UNREAD: i32 = libc::FIONREAD as i32;
const UNACKNOWLEDGED: i32 = libc::TIOCOUTQ as i32;
const UNSENT: i32 = libc::SIOCOUTQNSD as i32;
const AT_MARK: i32 = 0x8905;
/// The requests of `ioctl` that a Unix socket answers differently.
pub const REQUESTS: &[i32] = &[
    UNREAD,
    UNACKNOWLEDGED,
    UNSENT,
    AT_MARK,
    libc::SIOCGIFADDR as i32,
    libc::SIOCGIFDSTADDR as i32,
    libc::SIOCGIFBRDADDR as i32,
    libc::SIOCGIFNETMASK as i32,
];
/// The length of a `nlmsghdr`.
const HEADER_BYTES: usize = 16;

pub fn control(caller: &mut Caller<'_>, call: Device) -> Outcome {
    let Some(handle) = find(caller, call.fd)? else { return Ok(Step::Kernel) };
    let socket = &caller.net()[handle.id];
    let count = match (call.request, &socket.connection) {
        (UNREAD | UNACKNOWLEDGED | UNSENT, _) if socket.backlog.is_some() => {
            return Err(Errno::INVAL);
        }
        (UNREAD, Some(connection)) => connection.incoming.unread(),
        (UNREAD, None) => socket.mailbox.arrived.front().map_or(0, |first| first.bytes.len()),
        (UNACKNOWLEDGED, Some(connection)) => connection.outgoing.queued(),
        (UNSENT, Some(connection)) => connection.outgoing.unsent(),
        (UNACKNOWLEDGED | UNSENT | AT_MARK, _) => 0,
        _ => return ask_kernel(caller, call),
    };
    call.argument.put_int(count as u32).and(DONE)
}

/// Makes a request about an interface of a real socket, which exists for nothing else.
fn ask_kernel(caller: &mut Caller<'_>, call: Device) -> Outcome {
    let kind = [libc::AF_INET as u64, libc::SOCK_DGRAM as u64, 0];
    let real = caller.execute_or_fail(Sysno::socket, &kind)?;
    let result = caller.execute(Device { fd: Fd(real as i32), ..call });
    caller.execute_raw(Sysno::close, &[real]).and(result).map(Step::Return)
}

/// The kernel knows none of the sockets that `NETLINK_SOCK_DIAG` would list. Programs get a socket
/// that refuses each request, as without that part of the kernel, and then read `/proc/net`.
pub(crate) fn create_netlink(caller: &mut Caller<'_>, call: CreateSocket) -> Outcome {
    if call.protocol != libc::NETLINK_SOCK_DIAG {
        return Ok(Step::Kernel);
    }
    let result = caller.execute(CreateSocket { protocol: libc::NETLINK_ROUTE, ..call })?;
    if let Ok(stat) = caller.stat(Fd(result as i32)) {
        caller.net().diagnosing.insert(stat.st_ino);
    }
    Ok(Step::Return(result))
}

/// Sends the request of such a socket with a type that does not exist.
pub(crate) fn refuse_diagnosis(call: Transfer, file: &OwnedFd) -> Outcome {
    let buffers = call.message()?.buffers;
    let mut header = buffers.gather(0, HEADER_BYTES)?;
    header.get_mut(..6).ok_or(Errno::INVAL)?.copy_from_slice(&[
        HEADER_BYTES as u8,
        0,
        0,
        0,
        0,
        127,
    ]);
    rustix::net::send(file, &header, SendFlags::DONTWAIT)?;
    call.finish(buffers.length())
}

/// The text of a file below `/proc/net`.
pub fn text_of(caller: &mut Caller<'_>, name: &str) -> Option<String> {
    if name == "unix" {
        return unix_sockets(caller);
    }
    let host = caller.thread().host;
    let Machine { net, file_status, now, .. } = caller.machine;
    net.table(host, name, *now, &mut |device, inode| file_status.shown(device, inode).1)
}

/// The kernel's list without the sockets that stand for others, in the order of their creation.
fn unix_sockets(caller: &mut Caller<'_>) -> Option<String> {
    let text = fs::read_to_string(format!("/proc/{}/net/unix", caller.tid.0)).ok()?;
    let device = fstat(std::os::unix::net::UnixDatagram::unbound().ok()?).ok()?.st_dev;
    let (head, lines) = text.split_once('\n')?;
    let Machine { net, file_status, .. } = caller.machine;
    let mut sockets: Vec<(u64, Vec<&str>)> = Vec::new();
    for fields in lines.lines().map(|line| line.split_whitespace().collect::<Vec<_>>()) {
        let inode = fields.get(6)?.parse().ok()?;
        if inode != 0 && !net.has_inode(inode) && !net.has_path(fields.get(7).unwrap_or(&"")) {
            sockets.push((inode, fields));
        }
    }
    sockets.sort_unstable();
    let line = |(inode, fields): (u64, Vec<&str>)| {
        let (middle, inode) = (fields[2..6].join(" "), file_status.shown(device, inode).1);
        let line =
            format!("0000000000000000: 00000002 {middle} {inode:5} {}", fields[7..].join(" "));
        format!("{}\n", line.trim_end())
    };
    Some(format!("{head}\n{}", sockets.into_iter().map(line).collect::<String>()))
}
