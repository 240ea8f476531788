//! The fault `dns-failure`. The names of its targets leave `/etc/hosts`, so resolvers ask the name server of their host.
//! While such a fault is active, Wrack is that server: it counts the queries, and fails them.
//!
//! Source: RFC 1035, section 4.1.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::net::UdpSocket;
use wrack_sim::NodeId;
use wrack_sim::network::FaultHandle;

use crate::cluster::server::Server;
use crate::shared::Shared;
use crate::testbed::Testbed;

/// The name server in the `/etc/resolv.conf` of members.
const ADDRESS: &str = "127.0.0.1:53";
const HEADER_BYTES: usize = 12;
/// The flags of a response with `SERVFAIL`, from a server that offers recursion.
const FAILURE: [u8; 2] = [0x80, 0x82];

#[derive(Default)]
pub(crate) struct Outages {
    hidden: Arc<Hidden>,
    servers: Vec<Server>,
}

/// The names of each member that a fault hides.
type Hidden = Mutex<BTreeMap<(FaultHandle, usize), Vec<String>>>;

impl Testbed {
    pub fn hide_names(
        &mut self,
        fault: FaultHandle,
        member: usize,
        is_hidden: bool,
    ) -> io::Result<()> {
        let names = self.members.names.as_ref().ok_or(io::ErrorKind::Unsupported)?;
        let Outages { hidden: all, servers } = &mut self.outages;
        let mut hidden = all.lock().unwrap_or_else(PoisonError::into_inner);
        match is_hidden {
            true => hidden.insert((fault, member), names.of(member)),
            false => hidden.remove(&(fault, member)),
        };
        let members = Vec::from_iter(hidden.keys().map(|(_, member)| *member));
        drop(hidden);
        if members.is_empty() {
            servers.clear();
        } else if servers.is_empty() {
            let hosts = (0..self.members.count() as u16).map(NodeId);
            let serve = || serve(Arc::clone(all), Arc::clone(&self.shared));
            servers.extend(hosts.map(|host| Server::start(&self.net, host, serve())));
        }
        names.hide(&members)
    }
}

async fn serve(hidden: Arc<Hidden>, shared: Arc<Shared>) -> io::Result<()> {
    let (socket, mut buffer) = (UdpSocket::bind(ADDRESS).await?, [0; 512]);
    loop {
        let (length, resolver) = socket.recv_from(&mut buffer).await?;
        let Some(name) = name_in(&buffer[..length]) else { continue };
        for ((fault, _), names) in hidden.lock().unwrap_or_else(PoisonError::into_inner).iter() {
            let count = names.contains(&name).into();
            shared.record(|recorder, now| recorder.touch_span(*fault, count, (now, now)));
        }
        (buffer[2], buffer[3]) = (buffer[2] | FAILURE[0], FAILURE[1]);
        socket.send_to(&buffer[..length], resolver).await?;
    }
}

/// The name that a query asks for.
fn name_in(query: &[u8]) -> Option<String> {
    let (mut rest, mut labels) = (query.get(HEADER_BYTES..)?, Vec::new());
    while let (length @ 1.., behind) = rest.split_first().map(|(length, rest)| (*length, rest))? {
        let (label, behind) = behind.split_at_checked(length.into())?;
        labels.push(String::from_utf8_lossy(label).to_lowercase());
        rest = behind;
    }
    Some(labels.join("."))
}
