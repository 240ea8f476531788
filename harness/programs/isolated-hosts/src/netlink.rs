//! The rtnetlink(7) messages that create a veth pair and assign an address.

use std::io;
use std::os::fd::{AsRawFd, OwnedFd};

use nix::libc;
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, recv, send, socket,
};

/// A message under construction: a header, followed by attributes, which can be nested.
pub(crate) struct Message(Vec<u8>);

impl Message {
    /// Creates a message of this kind. `flags` are added to the flags of every request. `header` is the part before the
    /// attributes.
    pub fn new(kind: u16, flags: i32, header: &[u8]) -> Self {
        let flags = (flags | libc::NLM_F_REQUEST | libc::NLM_F_ACK) as u16;
        // `ask` fills in the length. The sequence number and the port stay 0.
        let mut bytes = vec![0; 4];
        bytes.extend(kind.to_ne_bytes());
        bytes.extend(flags.to_ne_bytes());
        bytes.extend([0; 8]);
        bytes.extend(header);
        Self(bytes)
    }

    /// Adds an attribute.
    pub fn with(self, kind: u16, value: &[u8]) -> Self {
        self.holding(kind, |mut message| {
            message.0.extend(value);
            message
        })
    }

    /// Adds an attribute that contains what `inside` adds.
    pub fn holding(mut self, kind: u16, inside: impl FnOnce(Self) -> Self) -> Self {
        let start = self.0.len();
        self.0.extend([0; 2]);
        self.0.extend(kind.to_ne_bytes());
        let mut message = inside(self);
        let length = (message.0.len() - start) as u16;
        message.0[start..start + 2].copy_from_slice(&length.to_ne_bytes());
        message.0.resize(message.0.len().next_multiple_of(4), 0);
        message
    }

    /// Adds bytes without an attribute header, such as the header of a nested message.
    pub fn raw(mut self, bytes: &[u8]) -> Self {
        self.0.extend(bytes);
        self
    }
}

/// A connection to the kernel for the network namespace in which it was opened.
pub(crate) struct Netlink(OwnedFd);

impl Netlink {
    pub fn open() -> io::Result<Self> {
        let flags = SockFlag::SOCK_CLOEXEC;
        let protocol = SockProtocol::NetlinkRoute;
        Ok(Self(socket(AddressFamily::Netlink, SockType::Raw, flags, protocol)?))
    }

    /// Sends a message, and waits until the kernel has executed it.
    pub fn ask(&self, Message(mut bytes): Message) -> io::Result<()> {
        let length = bytes.len() as u32;
        bytes[..4].copy_from_slice(&length.to_ne_bytes());
        send(self.0.as_raw_fd(), &bytes, MsgFlags::empty())?;
        let mut answer = [0; 4096];
        let length = recv(self.0.as_raw_fd(), &mut answer, MsgFlags::empty())?;
        // The answer has a header of 16 bytes, followed by the negative error number, or 0 for success.
        match answer[..length].get(16..20).and_then(|code| code.try_into().ok()) {
            Some(code) => match i32::from_ne_bytes(code) {
                0 => Ok(()),
                code => Err(io::Error::from_raw_os_error(-code)),
            },
            None => Err(io::Error::other("the kernel's answer is too short")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Message;

    #[test]
    fn attributes_say_how_long_they_are_and_begin_at_multiples_of_four() {
        let Message(bytes) =
            Message::new(16, 0, &[]).holding(18, |message| message.with(1, b"veth\0"));
        let attributes = &bytes[16..];
        assert_eq!(attributes[..4], [16, 0, 18, 0].map(u8::to_le));
        assert_eq!(attributes[4..], *b"\x09\0\x01\0veth\0\0\0\0");
    }
}
