//! Connects a relay to its member or provider.

use std::io;
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::net::TcpSocket;

use super::Inner;
use super::end::End;
use crate::cluster::provider;

/// The size of each buffer between a relay and its callee. Small ones keep the back pressure.
const BUFFER_BYTES: u32 = 32 << 10;
/// Ports that Linux does not choose for callers.
const SPARE_PORTS: Range<u16> = 61_000..u16::MAX;

#[derive(Clone, Copy)]
pub(super) enum Callee {
    Member { address: SocketAddr, caller: SocketAddr },
    Provider,
}

impl Callee {
    pub async fn connect(self, relay: &Arc<Inner>) -> io::Result<End> {
        let Self::Member { address, caller } = self else {
            let (own, other) = tokio::io::duplex(BUFFER_BYTES as usize);
            tokio::spawn(provider::serve(other, Arc::clone(relay)));
            return Ok(End::Stream(Box::new(own)));
        };
        let socket = TcpSocket::new_v4()?;
        socket.set_send_buffer_size(BUFFER_BYTES)?;
        socket.set_recv_buffer_size(BUFFER_BYTES)?;
        let to = relay.net.bind_as_caller(&socket, [caller, address])?;
        End::of(socket.connect(to).await?)
    }

    /// The same one, for a further connection of the caller.
    pub(crate) fn with_spare_port(mut self, relay: &Inner) -> Self {
        if let Self::Member { caller, .. } = &mut self {
            let count = relay.spare_ports_used.fetch_add(1, Ordering::Relaxed);
            caller.set_port(SPARE_PORTS.start + (count % SPARE_PORTS.len()) as u16);
        }
        self
    }
}
