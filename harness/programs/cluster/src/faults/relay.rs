//! Stands between a member and the other members that call it, and lets their HTTP requests go wrong.
//!
//! ```text
//! caller ── link, with its faults ──▶ relay on the member's host ──▶ the member, at the port that the caller meant
//! ```
//! The member sees the address and the port of the caller. What no fault affects passes unchanged, in any protocol.

mod callee;
mod connection;
mod end;
mod faults;
mod framing;
mod tap;
#[cfg(feature = "tls")]
mod tls;

use std::io::{self, PipeWriter, Write};
use std::net::SocketAddr;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use callee::Callee;
use end::End;
pub(crate) use faults::Faults;
use tokio::net::TcpListener;
use wrack_history::event::{HttpFault, LogEntry};
use wrack_sim::NodeId;
use wrack_sim::driver::Transfer;

use crate::cluster::log::{self, Log};
use crate::cluster::net::Net;
use crate::cluster::provider::Provider;
use crate::cluster::server::Server;
use crate::context::SystemContext;

/// The pause after a connection could not be accepted, for example for lack of descriptors.
const BETWEEN_ACCEPTS: Duration = Duration::from_millis(10);

/// The relay of a member, or a provider with its relay.
pub(crate) struct Relay {
    pub inner: Arc<Inner>,
    server: Option<Server>,
    // Dropped last: the log is complete when `inner` has closed its pipe.
    _log: Log,
}

pub(crate) struct Inner {
    pub faults: Faults,
    pub provider: Option<Provider>,
    #[cfg(feature = "tls")]
    tls: Option<tokio_rustls::TlsAcceptor>,
    net: Net,
    host: NodeId,
    address: String,
    spare_ports_used: AtomicUsize,
    decrypted: Mutex<Vec<Transfer>>,
    output: PipeWriter,
    context: SystemContext,
}

impl Relay {
    /// It does not listen yet.
    pub fn new(net: &Net, context: &SystemContext, member: usize) -> io::Result<Self> {
        let name = &context.names[member];
        let (log, output) = Log::open(name, context)?;
        let described = context.system.kind_of(member).provider.clone();
        let inner = Inner {
            faults: Faults::default(),
            decrypted: Mutex::default(),
            provider: described.map(|described| Provider::new(name, described)),
            #[cfg(feature = "tls")]
            tls: tls::acceptor(context, member)?,
            net: Net::clone(net),
            host: NodeId(member as u16),
            address: context.addresses[member].clone(),
            spare_ports_used: AtomicUsize::new(0),
            output,
            context: context.clone(),
        };
        Ok(Self { inner: Arc::new(inner), server: None, _log: log })
    }

    /// Listens at the port of the provider, or else takes the connections of the member.
    pub fn open(&mut self) -> io::Result<()> {
        let Inner { net, host, address, provider, .. } = &*self.inner;
        let port = provider.as_ref().map_or(0, Provider::port);
        let listener = net.on(*host, || std::net::TcpListener::bind((address.as_str(), port)));
        let listener = listener.map_err(io::Error::other)??;
        listener.set_nonblocking(true)?;
        if provider.is_none() {
            net.divert(*host, listener.local_addr()?.port())?;
        }
        self.server = Some(Server::start(net, *host, accept(listener, Arc::clone(&self.inner))));
        Ok(())
    }

    /// The plain text of its connections with TLS.
    pub(crate) fn take_decrypted(&self) -> Vec<Transfer> {
        std::mem::take(&mut self.inner.decrypted.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Stops to listen, and closes all connections.
    pub fn close(&mut self) {
        self.server = None;
        // As a process would, it starts without the pause that it may have had.
        self.inner.provider.iter().for_each(|provider| _ = provider.is_paused.send_replace(false));
    }
}

impl Inner {
    /// Notes in the log of the member that a fault has hit a request.
    fn log_fault(&self, fault: HttpFault) {
        let entry = LogEntry::HttpFault(Box::new(fault));
        log::note(&self.context.names[self.host.index()], entry, &self.context);
    }

    /// Writes a line into the log of the member, as its program would.
    pub fn log(&self, line: &str) {
        let _ = (&self.output).write_all(format!("{line}\n").as_bytes());
    }
}

async fn accept(listener: std::net::TcpListener, relay: Arc<Inner>) -> io::Result<()> {
    let listener = TcpListener::from_std(listener)?;
    loop {
        let Ok((caller, from)) = listener.accept().await else {
            tokio::time::sleep(BETWEEN_ACCEPTS).await;
            continue;
        };
        let relay = Arc::clone(&relay);
        tokio::spawn(async move {
            let own = caller.local_addr()?;
            let callee = match relay.provider {
                Some(_) => Callee::Provider,
                None => {
                    let port = relay.net.meant_port(relay.host, from).unwrap_or(own.port());
                    Callee::Member { address: SocketAddr::new(own.ip(), port), caller: from }
                }
            };
            let caller = End::of(caller)?;
            #[cfg(feature = "tls")]
            let caller = tls::accept(caller, &relay).await?;
            connection::carry(caller, from, callee, relay).await;
            io::Result::Ok(())
        });
    }
}
