//! Ends TLS in front of the relay of a provider, so that faults see its requests.

use std::io;
use std::sync::atomic::Ordering;

use tokio_rustls::TlsAcceptor;

use super::Inner;
use super::end::End;
use crate::context::SystemContext;

/// `None` unless the member is a provider that serves HTTPS.
pub(super) fn acceptor(context: &SystemContext, member: usize) -> io::Result<Option<TlsAcceptor>> {
    let kind = context.system.kind_of(member);
    let provider = kind.provider.as_ref().filter(|provider| provider.has_tls);
    let Some((provider, authority)) = provider.zip(context.authority.as_ref()) else {
        return Ok(None);
    };
    let names = [provider.host.clone(), kind.name.to_string(), context.addresses[member].clone()];
    authority
        .acceptor([&names[..], &kind.start.aliases].concat())
        .map(Some)
        .map_err(io::Error::other)
}

/// Makes the handshake, if the relay has one.
pub(super) async fn accept(caller: End, relay: &Inner) -> io::Result<End> {
    let Some((acceptor, provider)) = relay.tls.as_ref().zip(relay.provider.as_ref()) else {
        return Ok(caller);
    };
    let End::Socket(socket, _) = caller else { return Ok(caller) };
    provider.resumed().await;
    let stream = acceptor.accept(socket).await.inspect_err(|error| {
        if error.kind() == io::ErrorKind::InvalidData {
            provider.has_failed_handshake.store(true, Ordering::Relaxed);
            relay.log(&format!("a TLS handshake has failed: {error}"));
        }
    })?;
    Ok(End::Stream(Box::new(stream)))
}
