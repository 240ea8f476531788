//! Asks whether a member is ready, and waits until each client can send its first operation.

use std::net::{TcpStream, ToSocketAddrs};
use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use wrack_scenario::system::UrlParts;
use wrack_sim::NodeId;
use wrack_sim::client::ClientPlan;

use crate::clients::ask::{Line, Question};
use crate::clients::protocol::Connections;
use crate::clients::smoke_test::KEYS;
use crate::clients::spares::Spares;
use crate::clients::values::Values;
use crate::cluster::net::Net;
use crate::context::SystemContext;

pub(crate) const PAUSE: Duration = Duration::from_millis(20);
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
const CONNECTED_WITHIN: Duration = Duration::from_secs(10);

/// Like [`reach`], from the host of a client. `localhost` means the member itself, as in a health check.
pub(crate) fn probe(net: &Net, context: &SystemContext, member: usize) -> Result<(), String> {
    let Some(url) = &context.system.kind_of(member).ready else { return Ok(()) };
    let host = UrlParts::new(url).address.split(':').next();
    let is_local = matches!(host, Some("localhost" | "127.0.0.1" | "0.0.0.0"));
    let from = if is_local { member } else { context.names.len() };
    net.on(NodeId(from as u16), || reach(context, member, ANSWER_WITHIN))?
}

/// Errors: the member has a URL `ready`, and does not serve it.
pub(crate) fn reach(
    context: &SystemContext,
    member: usize,
    within: Duration,
) -> Result<(), String> {
    let Some(url) = &context.system.kind_of(member).ready else { return Ok(()) };
    let values = Values { context, member, data: &Default::default() };
    let reached = match UrlParts::new(&context.fill(member, url)) {
        UrlParts { protocol: "tcp", address, .. } => {
            accepts(address, within).map_err(|why| why.to_string())
        }
        _ => Connections::default().reach(url, values, within),
    };
    reached.map_err(|why| format!("{url}: {why}"))
}

/// Errors: no server accepts a TCP connection at this host and port.
fn accepts(address: &str, within: Duration) -> std::io::Result<()> {
    let mut result = Err(std::io::ErrorKind::NotFound.into());
    for address in address.to_socket_addrs()? {
        result = result.or_else(|_| TcpStream::connect_timeout(&address, within).map(drop));
    }
    result
}

/// Creates the line of each of these clients, and connects it to the client's member. One that can have further
/// sessions gets spares.
///
/// Errors: a thread cannot enter the host of a client.
pub(crate) fn connect(
    net: &Net,
    clients: Range<u16>,
    plans: &[ClientPlan],
    context: &SystemContext,
) -> Result<Vec<(Line, Option<Spares>)>, String> {
    let workload = &context.workload;
    let generates = workload.changes.iter().find(|(function, _)| function == "generate");
    // No message is under the key of the smoke test, but requests without a key would take one of the workload.
    let harmless = workload.read.as_ref().or(generates);
    let harmless = harmless
        .filter(|(function, _)| function != "receive" || context.system.client.has_keys(function));
    let connect = |(place, client): (usize, u16)| {
        net.on(NodeId(client), || {
            let mut line = Line::new(context.seen_by(&**net, NodeId(client)));
            let operations = &plans[place].operations;
            let began = (operations.sessions_max() > 1).then(Instant::now);
            if let Some((function, argument)) = harmless {
                let (to, id) = (context.callable(), &context.id(client.into(), u32::MAX.into()));
                let question = Question {
                    function,
                    key: KEYS[0],
                    argument,
                    id,
                    offset: 0,
                    within: CONNECTED_WITHIN,
                };
                // The answer does not matter. It shows that a client program has started, which takes long in some
                // languages.
                let entries = &plans[place].entries;
                let home = entries[place % entries.len()].index();
                line.ask(if to.contains(&home) { home } else { to[place % to.len()] }, question);
            }
            let spares =
                began.map(|began| Spares::new(line.context.clone(), began.elapsed(), operations));
            (line, spares)
        })
    };
    thread::scope(|scope| {
        let threads = clients.enumerate().map(|client| scope.spawn(move || connect(client)));
        let threads: Vec<_> = threads.collect();
        let joined = threads.into_iter().map(|thread| thread.join().expect("it does not panic"));
        joined.collect()
    })
}
