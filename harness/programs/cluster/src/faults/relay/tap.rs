//! Keeps the plain text between members and a provider with TLS, in which the cause of a broken invariant is looked for.

use std::net::SocketAddr;
use std::sync::PoisonError;

use wrack_sim::NodeId;
use wrack_sim::driver::Transfer;

use super::Inner;

const TRANSFERS_MAX: usize = 50_000;
const BYTES_MAX: usize = 4 << 10;

/// One direction of a connection. The provider has the port 0, which tells this text from the encrypted one.
pub(super) struct Tap(Transfer);

impl Tap {
    /// Those of requests and of answers; `None` if the links show the text.
    pub fn both(relay: &Inner, caller: SocketAddr) -> Option<[Self; 2]> {
        relay
            .context
            .system
            .kind_of(relay.host.index())
            .provider
            .as_ref()
            .filter(|it| it.has_tls)?;
        let member = NodeId(relay.context.member_at(&caller.to_string())? as u16);
        let (caller, own) = ((member, caller.port()), (relay.host, 0));
        let tap = |(from, to)| Self(Transfer { ns: 0, from, to, number: 0, bytes: Vec::new() });
        Some([(caller, own), (own, caller)].map(tap))
    }

    pub fn note(&mut self, relay: &Inner, bytes: &[u8]) {
        let mut all = relay.decrypted.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(began) =
            relay.context.began.get().filter(|_| all.len() < TRANSFERS_MAX && !bytes.is_empty())
        {
            let (ns, first) = (began.elapsed().as_nanos() as u64, bytes.get(..BYTES_MAX));
            all.push(Transfer { ns, bytes: first.unwrap_or(bytes).into(), ..self.0 });
        }
        self.0.number = self.0.number.wrapping_add(bytes.len() as u32);
    }
}
