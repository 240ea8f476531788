//! Asks the kernel about the Unix sockets of this network namespace. Source: sock_diag(7).

use std::collections::BTreeMap;
use std::io;

use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with,
};

use crate::linux::memory::word;
use crate::linux::snapshot::refuse;

const BY_FAMILY: u32 = 20;
/// `UDIAG_SHOW_VFS`, `UDIAG_SHOW_PEER` and `UDIAG_SHOW_RQLEN`.
const SHOWN: u32 = 0x02 | 0x04 | 0x10;
/// The lengths of `nlmsghdr` and of `unix_diag_msg`.
const HEAD: usize = 16;
const BODY: usize = 16;
const LISTENING: u8 = 10;

#[derive(Clone, Copy, Default)]
pub struct Diagnosis {
    /// The inode of the file at its path.
    pub file: Option<u64>,
    /// The inode of its peer, which is 0 if that is closed.
    pub peer: Option<u64>,
    /// For a listener: the connections that wait, and the most that may.
    pub backlog: Option<(u32, u32)>,
    pub is_shut_for_reading: bool,
    pub is_shut_for_writing: bool,
}

/// By their inodes.
pub fn of_all() -> io::Result<BTreeMap<u64, Diagnosis>> {
    let (family, protocol) = (AddressFamily::NETLINK, Some(netlink::SOCK_DIAG));
    let kernel = socket_with(family, SocketType::RAW, SocketFlags::CLOEXEC, protocol)?;
    let kind = BY_FAMILY | ((libc::NLM_F_REQUEST | libc::NLM_F_DUMP) as u32) << 16;
    let request = [40, kind, 0, 0, libc::AF_UNIX as u32, u32::MAX, 0, SHOWN, 0, 0];
    send(&kernel, request.map(u32::to_ne_bytes).as_flattened(), SendFlags::empty())?;
    let (mut all, mut buffer) = (BTreeMap::new(), vec![0; 1 << 15]);
    loop {
        let (length, _) = recv(&kernel, &mut buffer[..], RecvFlags::empty())?;
        for message in parts(&buffer[..length], 4) {
            match word(&message[4..6]) as i32 {
                libc::NLMSG_DONE => return Ok(all),
                libc::NLMSG_ERROR => return refuse("this kernel does not describe Unix sockets"),
                _ => _ = all.insert(word(&message[HEAD + 4..HEAD + 8]), parse(&message[HEAD..])),
            }
        }
    }
}

/// Messages or attributes, each of which begins with its length in this many bytes.
fn parts(mut bytes: &[u8], width: usize) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let length = (word(bytes.get(..width)?) as usize).max(width);
        let part = bytes.get(..length)?;
        bytes = bytes.get(length.next_multiple_of(4)..).unwrap_or_default();
        Some(part)
    })
}

fn parse(body: &[u8]) -> Diagnosis {
    let mut it = Diagnosis::default();
    for attribute in parts(&body[BODY..], 2) {
        let value = word(&attribute[4..]);
        let (first, second) = (value as u32, (value >> 32) as u32);
        match word(&attribute[2..4]) {
            1 => it.file = Some(first.into()),
            2 => it.peer = Some(value),
            4 if body[2] == LISTENING => it.backlog = Some((first, second)),
            6 => {
                (it.is_shut_for_reading, it.is_shut_for_writing) = (value & 1 != 0, value & 2 != 0)
            }
            _ => {}
        }
    }
    it
}
