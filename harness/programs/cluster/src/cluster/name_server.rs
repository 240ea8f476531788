//! The name server of a host. Like that of Docker without a way out, it knows the members and fails all other names.
//!
//! Sources: RFC 1035; the behaviour of `libnetwork/resolver.go` in Moby.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};

use simple_dns::rdata::{PTR, RData};
use simple_dns::{CLASS, Name, Packet, PacketFlag, QTYPE, RCODE, ResourceRecord, TYPE};
use socket2::{Domain, Socket, Type};
use tokio::net::UdpSocket;
use wrack_sim::NodeId;
use wrack_sim::network::FaultHandle;

use crate::cluster::net::Net;
use crate::cluster::server::Server;
use crate::shared::Shared;

const TTL_SECONDS: u32 = 600;
const QUERY_BYTES_MAX: usize = 1_500;

/// What all name servers of a run know.
#[derive(Default)]
pub(crate) struct Zone {
    /// The first entry of an address has its own name.
    pub entries: Vec<Entry>,
    /// Each name can be followed by one of these.
    pub networks: Vec<String>,
    /// The members that faults hide from other hosts.
    pub hidden: BTreeSet<(FaultHandle, usize)>,
    /// Counts the queries that they fail.
    pub run: Option<Arc<Shared>>,
}

pub(crate) struct Entry {
    pub name: String,
    pub address: Ipv4Addr,
    pub member: Option<usize>,
}

/// Serves a zone at an address of a host.
pub(crate) fn start(
    net: &Net,
    host: NodeId,
    address: SocketAddr,
    zone: Arc<Mutex<Zone>>,
) -> io::Result<Server> {
    let socket = net.on(host, || bind(address)).map_err(io::Error::other)??;
    Ok(Server::start(net, host, async move {
        let (socket, mut query) = (UdpSocket::from_std(socket)?, [0; QUERY_BYTES_MAX]);
        loop {
            let (length, resolver) = socket.recv_from(&mut query).await?;
            let reply =
                zone.lock().unwrap_or_else(PoisonError::into_inner).reply(&query[..length], host);
            if let Some(reply) = reply {
                let _ = socket.send_to(&reply, resolver).await;
            }
        }
    }))
}

/// The options leave the port to a member that is a name server itself.
fn bind(address: SocketAddr) -> io::Result<std::net::UdpSocket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, None)?;
    socket.set_reuse_address(true)?;
    #[cfg(target_os = "linux")]
    socket.set_reuse_port(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into()).and(Ok(socket.into()))
}

impl Zone {
    /// `None` if these bytes are no query.
    fn reply(&self, query: &[u8], asker: NodeId) -> Option<Vec<u8>> {
        let query = Packet::parse(query).ok().filter(|it| !it.has_flags(PacketFlag::RESPONSE))?;
        let question = query.questions.first()?;
        let mut reply = Packet::new_reply(query.id());
        reply.questions.push(question.clone());
        reply.set_flags(PacketFlag::RECURSION_AVAILABLE);
        if query.has_flags(PacketFlag::RECURSION_DESIRED) {
            reply.set_flags(PacketFlag::RECURSION_DESIRED);
        }
        let mut found = self.look_up(&question.qname.to_string().to_lowercase(), asker);
        match usize::from(query.id()).checked_rem(found.len()) {
            // Replicas come in changing order. The id is random, and repeats with the seed.
            Some(first) => found.rotate_left(first),
            None => *reply.rcode_mut() = RCODE::ServerFailure,
        }
        let record = |entry: &&'_ Entry| {
            let data = match question.qtype {
                QTYPE::TYPE(TYPE::A) => RData::A(entry.address.into()),
                QTYPE::TYPE(TYPE::PTR) => {
                    RData::PTR(PTR(Name::new_unchecked(&entry.name).into_owned()))
                }
                _ => return None,
            };
            Some(ResourceRecord::new(question.qname.clone(), CLASS::IN, TTL_SECONDS, data))
        };
        reply.answers.extend(found.iter().filter_map(record));
        reply.build_bytes_vec_compressed().ok()
    }

    /// One entry for each address of a name that no fault hides. If faults hide all, that counts as their effect.
    fn look_up(&self, name: &str, asker: NodeId) -> Vec<&Entry> {
        let mut addresses = BTreeSet::new();
        let named = self
            .entries
            .iter()
            .filter(|it| self.is_named(it, name) && addresses.insert(it.address));
        let (shown, hidden): (Vec<_>, Vec<_>) =
            named.partition(|entry| self.hiding(entry, asker).next().is_none());
        if let Some(run) = self.run.as_ref().filter(|_| shown.is_empty()) {
            for fault in BTreeSet::from_iter(hidden.iter().flat_map(|it| self.hiding(it, asker))) {
                run.record(|recorder, now| recorder.touch(fault, 1, now));
            }
        }
        shown
    }

    fn hiding(&self, entry: &Entry, asker: NodeId) -> impl Iterator<Item = FaultHandle> {
        let other = entry.member.filter(|member| *member != asker.index());
        self.hidden
            .iter()
            .filter(move |(_, member)| other == Some(*member))
            .map(|(fault, _)| *fault)
    }

    fn is_named(&self, entry: &Entry, name: &str) -> bool {
        if let Some(reversed) = name.strip_suffix(".in-addr.arpa") {
            return reversed.parse() == Ok(Ipv4Addr::from(entry.address.to_bits().swap_bytes()));
        }
        name.strip_prefix(&entry.name).is_some_and(|rest| {
            rest.is_empty() || self.networks.iter().any(|it| rest.strip_prefix('.') == Some(it))
        })
    }
}
