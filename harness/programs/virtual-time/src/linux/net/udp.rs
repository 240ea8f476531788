//! UDP. Datagrams wait in the supervisor until a program receives them. Sources: udp(7); `udp.c` of
//! Linux.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_UDP, SOL_SOCKET};
use rustix::event::PollFlags;
use rustix::io::{Errno, Result};
use rustix::net::{Shutdown, SocketAddrUnix, SocketType, sockopt};

use super::ports::{Addresses, Port};
use super::readiness_proxy::ReadinessProxy;
use super::socket::own_socket;
use super::{Handle, Net, Packet, Payload, Socket, SocketId};

/// What a datagram takes of a receive buffer, beyond its bytes.
const OVERHEAD_BYTES: usize = 832;
/// The longest packet of IP, and the longest that `eth0` carries in one piece.
pub const PACKET_MAX: usize = 65_535;
pub const MTU: usize = 1_500;

#[derive(Clone)]
pub struct Datagram {
    pub addresses: Addresses,
    pub bytes: Vec<u8>,
    /// The time to live, and the type of service.
    pub hops: i32,
    pub class: i32,
    pub arrived_ns: u64,
}

/// What a call says about a datagram. The options of the socket decide the rest.
#[derive(Default)]
pub struct Envelope {
    pub to: Option<SocketAddr>,
    pub from: Option<IpAddr>,
    pub hops: Option<i32>,
    pub class: Option<i32>,
    /// It is sent in datagrams of this length.
    pub part_bytes: Option<i32>,
    /// Whether the next call continues it.
    pub has_more: bool,
}

#[derive(Default)]
pub struct Mailbox {
    pub arrived: VecDeque<Datagram>,
    /// What they take of the buffer, and the number of those that have found no room.
    pub(super) used_bytes: usize,
    pub drops: u32,
    /// The queue of errors: its own datagrams that have found no receiver.
    pub returned: VecDeque<Datagram>,
    /// The beginning of the next datagram that it sends.
    corked: Option<Datagram>,
    pub is_shut_for_reading: bool,
    is_shut_for_writing: bool,
}

impl Socket {
    /// One of two options, by the family of an address.
    fn option_for(&self, address: SocketAddr, [four, six]: [i32; 2]) -> i32 {
        self.options.number(if address.is_ipv4() {
            (IPPROTO_IP, four)
        } else {
            (IPPROTO_IPV6, six)
        })
    }
}

impl Net {
    /// Connects the Unix socket of a program to one of the supervisor, in both directions.
    pub(super) fn attach_proxy(&mut self, Handle { id, file }: &Handle) -> Result<()> {
        let (own, path) = (own_socket(SocketType::DGRAM)?, self.path(*id));
        let own_path = path.with_extension("bell");
        rustix::net::bind(&own, &SocketAddrUnix::new(&own_path)?)?;
        rustix::net::connect(&own, &SocketAddrUnix::new(path)?)?;
        rustix::net::connect(file, &SocketAddrUnix::new(&own_path)?)?;
        self[*id].proxy = Some(ReadinessProxy::new(own));
        let _ = ReadinessProxy::arm_error(file);
        rustix::fs::unlink(own_path)
    }

    /// With `None`, the socket forgets its peer.
    pub(crate) fn associate(
        &mut self,
        handle: &Handle,
        to: Option<SocketAddr>,
        now: u64,
    ) -> Result<()> {
        let id = handle.id;
        self[id].return_to_bound_address();
        if let Some(to) = to {
            self.addresses(id, to)?;
            self.bind_anywhere(handle, now)?;
            let Addresses { from, to } = self.addresses(id, to)?;
            (self[id].local, self[id].peer) = (Some(from), Some(to));
        }
        Ok(())
    }

    pub(crate) fn shut_mailbox(
        &mut self,
        Handle { id, file }: &Handle,
        how: Shutdown,
    ) -> Result<()> {
        self[*id].mailbox.is_shut_for_reading |= how != Shutdown::Write;
        self[*id].mailbox.is_shut_for_writing |= how != Shutdown::Read;
        rustix::net::shutdown(file, how)?;
        self[*id].peer.map(drop).ok_or(Errno::NOTCONN)
    }

    pub fn post(
        &mut self,
        handle: &Handle,
        envelope: Envelope,
        bytes: Vec<u8>,
        now: u64,
    ) -> Result<()> {
        let id = handle.id;
        self.bind_anywhere(handle, now)?;
        let mut datagram = match self[id].mailbox.corked.take() {
            Some(begun) => begun,
            None => self.begin_datagram(id, &envelope)?,
        };
        datagram.bytes.extend(bytes);
        let part_bytes = envelope
            .part_bytes
            .unwrap_or(self[id].options.number((IPPROTO_UDP, libc::UDP_SEGMENT)));
        self.check_length(id, &datagram, part_bytes > 0)?;
        self.take_error(handle)?;
        if self[id].mailbox.is_shut_for_writing {
            return Err(Errno::PIPE);
        }
        if envelope.has_more || self[id].options.is_on((IPPROTO_UDP, libc::UDP_CORK)) {
            self[id].mailbox.corked = Some(datagram);
        } else {
            self.send_parts(id, datagram, part_bytes, now);
        }
        Ok(())
    }

    fn begin_datagram(&self, id: SocketId, envelope: &Envelope) -> Result<Datagram> {
        let socket = &self[id];
        let to = envelope.to.or(socket.peer).ok_or(Errno::DESTADDRREQ)?;
        let mut addresses = self.addresses(id, to)?;
        if let Some(ip) = envelope.from.filter(|ip| !ip.is_unspecified()) {
            let is_own = self.host_at(socket.host, ip) == Ok(socket.host);
            addresses.from.set_ip(is_own.then_some(ip).ok_or(Errno::NETUNREACH)?);
        }
        let hops = socket.option_for(to, [libc::IP_TTL, libc::IPV6_UNICAST_HOPS]);
        let class = socket.option_for(to, [libc::IP_TOS, libc::IPV6_TCLASS]);
        let (hops, class) = (envelope.hops.unwrap_or(hops), envelope.class.unwrap_or(class));
        Ok(Datagram { addresses, bytes: Vec::new(), hops, class, arrived_ns: 0 })
    }

    fn check_length(&self, id: SocketId, datagram: &Datagram, has_parts: bool) -> Result<()> {
        let (socket, to) = (&self[id], datagram.addresses.to);
        let discovery = socket.options.number((IPPROTO_IP, libc::IP_MTU_DISCOVER));
        let stays_whole = matches!(discovery, libc::IP_PMTUDISC_DO | libc::IP_PMTUDISC_PROBE);
        let is_far = self.host_at(socket.host, to.ip()) != Ok(socket.host);
        let most = if is_far && stays_whole && !has_parts { MTU } else { PACKET_MAX };
        let headers = if to.is_ipv4() { 28 } else { 8 };
        if datagram.bytes.len() + headers > most { Err(Errno::MSGSIZE) } else { Ok(()) }
    }

    pub(super) fn uncork(&mut self, id: SocketId, now: u64) {
        if !self[id].options.is_on((IPPROTO_UDP, libc::UDP_CORK))
            && let Some(datagram) = self[id].mailbox.corked.take()
        {
            self.send_parts(id, datagram, 0, now);
        }
    }

    /// With parts of 0 bytes, it stays whole. Within a host, it arrives at once.
    fn send_parts(&mut self, id: SocketId, mut datagram: Datagram, part_bytes: i32, now: u64) {
        let (addresses, all) = (datagram.addresses, std::mem::take(&mut datagram.bytes));
        let Ok(link) = self.link(self[id].host, addresses.to.ip()) else { return };
        let parts = match part_bytes {
            1.. if !all.is_empty() => all.chunks(part_bytes as usize).map(Vec::from).collect(),
            _ => vec![all],
        };
        for bytes in parts {
            let payload = Payload::Datagram(Datagram { bytes, ..datagram.clone() });
            self.send(Packet { link, addresses, port: addresses.to.port(), payload }, now);
        }
        if link.from == link.to {
            self.deliver(now);
        }
    }

    /// A datagram has reached a host. Returns it if no socket takes it.
    pub(super) fn arrive_datagram(&mut self, host: usize, datagram: Datagram) -> Option<Datagram> {
        let port = Port {
            host,
            is_datagram: true,
            is_of_relay: false,
            number: datagram.addresses.to.port(),
        };
        let Some(id) = self.receiver(port, datagram.addresses) else { return Some(datagram) };
        let Socket { mailbox, options, proxy, .. } = &mut self[id];
        let used_bytes = mailbox.used_bytes + OVERHEAD_BYTES + datagram.bytes.len();
        let capacity = options.number((SOL_SOCKET, libc::SO_RCVBUF)) as usize;
        if used_bytes > capacity && !mailbox.arrived.is_empty() {
            mailbox.drops += 1;
            return None;
        }
        mailbox.used_bytes = used_bytes;
        mailbox.arrived.push_back(datagram);
        proxy.iter_mut().for_each(ReadinessProxy::signal_readable);
        None
    }

    /// ICMP has told a host that no socket took its datagram. Source: `__udp4_lib_err`.
    pub(super) fn arrive_unreachable(&mut self, host: usize, datagram: Datagram) {
        let Addresses { from, to } = datagram.addresses;
        let port = Port { host, is_datagram: true, is_of_relay: false, number: from.port() };
        let Some(id) = self.receiver(port, datagram.addresses.reversed()) else { return };
        let (path, socket) = (self.path(id), &mut self[id]);
        let keeps_errors = socket.option_for(to, [libc::IP_RECVERR, libc::IPV6_RECVERR]) != 0;
        let capacity = socket.options.number((SOL_SOCKET, libc::SO_RCVBUF)) as usize;
        if keeps_errors && socket.mailbox.returned.len() < capacity / OVERHEAD_BYTES {
            socket.mailbox.returned.push_back(datagram);
        }
        if keeps_errors || socket.peer.is_some() {
            socket.error = Some(Errno::CONNREFUSED);
            socket.proxy.as_ref().map(|proxy| proxy.raise_error(&path));
        }
    }

    pub(crate) fn take_datagram(&mut self, Handle { id, file }: &Handle) {
        let Socket { mailbox, proxy, .. } = &mut self[*id];
        let taken = mailbox.arrived.pop_front();
        mailbox.used_bytes -= taken.map_or(0, |taken| OVERHEAD_BYTES + taken.bytes.len());
        let readable = if mailbox.arrived.is_empty() { PollFlags::empty() } else { PollFlags::IN };
        proxy.iter_mut().for_each(|proxy| proxy.show(readable | PollFlags::OUT, Some(file)));
    }

    /// Takes the first entry of the queue of errors.
    pub(crate) fn take_returned(&mut self, handle: &Handle) -> Option<Datagram> {
        let socket = &mut self[handle.id];
        let first = socket.mailbox.returned.pop_front()?;
        socket.error = socket.mailbox.returned.front().and(Some(Errno::CONNREFUSED));
        self.renew_fuse(handle);
        Some(first)
    }

    /// A program has taken an error. Its socket shows one as long as the queue has more.
    pub(super) fn renew_fuse(&mut self, Handle { id, file }: &Handle) {
        let _ = (sockopt::socket_error(file), ReadinessProxy::arm_error(file));
        if let Some(proxy) =
            self[*id].proxy.as_ref().filter(|_| !self[*id].mailbox.returned.is_empty())
        {
            let _ = proxy.raise_error(&self.path(*id));
        }
    }
}
