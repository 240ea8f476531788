//! The fault `dns-failure`. The names of its targets leave `/etc/hosts`, and the name servers fail the queries for them.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, PoisonError};

use wrack_sim::NodeId;
use wrack_sim::network::FaultHandle;

use crate::cluster::name_server;
use crate::cluster::server::Server;
use crate::testbed::Testbed;

/// The name server in the `/etc/resolv.conf` of members without an image.
const ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 53);

/// The name servers of those members. They run only while such a fault is active, to count its effects.
pub(crate) type Outages = Vec<Server>;

impl Testbed {
    pub(crate) fn hide_names(
        &mut self,
        fault: FaultHandle,
        member: usize,
        is_hidden: bool,
    ) -> io::Result<()> {
        let names = self.members.names.as_ref().ok_or(io::ErrorKind::Unsupported)?;
        let mut zone = names.zone.lock().unwrap_or_else(PoisonError::into_inner);
        zone.run = Some(Arc::clone(&self.shared));
        match is_hidden {
            true => zone.hidden.insert((fault, member)),
            false => zone.hidden.remove(&(fault, member)),
        };
        let members = Vec::from_iter(zone.hidden.iter().map(|(_, member)| *member));
        drop(zone);
        if members.is_empty() {
            self.outages.clear();
        } else if self.outages.is_empty() {
            let kinds = self.context.system.kinds.iter().filter(|kind| kind.container.is_none());
            let hosts = kinds.flat_map(|kind| kind.members.clone()).map(|it| NodeId(it as u16));
            // This fails where a member is the name server of its host.
            let start =
                |host| name_server::start(&self.net, host, ADDRESS, Arc::clone(&names.zone)).ok();
            self.outages.extend(hosts.filter_map(start));
        }
        names.hide(&members)
    }
}
