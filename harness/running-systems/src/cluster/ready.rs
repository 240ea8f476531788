//! Waits until the members have started, and until each client can send its first operation.

use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use wrack_sim::NodeId;
use wrack_sim::client::ClientPlan;

use crate::clients::ask::{Line, Question};
use crate::clients::protocol::Connections;
use crate::clients::smoke_test::KEYS;
use crate::clients::spares::Spares;
use crate::clients::values::Values;
use crate::cluster::members::Members;
use crate::cluster::net::Net;
use crate::context::SystemContext;

pub(crate) const PAUSE: Duration = Duration::from_millis(20);
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
const CONNECTED_WITHIN: Duration = Duration::from_secs(10);

/// Waits until each of these members serves its URL `ready`, or else is healthy.
///
/// Errors: a member exited, or one was not ready in time.
pub(crate) fn wait(
    members: &mut Members,
    awaited: Range<usize>,
    until: Instant,
) -> Result<(), String> {
    let (net, context) = (members.net.clone(), &members.context.clone());
    let client = NodeId(context.names.len() as u16);
    for member in awaited {
        members.await_health(member, until)?;
        while let Err(why) = net.on(client, || reach(context, member, ANSWER_WITHIN))? {
            members.are_running()?;
            if Instant::now() > until {
                let name = &context.names[member];
                return Err(format!("{name} was not ready within `starts_within`: {why}"));
            }
            thread::sleep(PAUSE);
        }
    }
    Ok(())
}

/// Errors: the member has a URL `ready`, and does not serve it.
pub(crate) fn reach(
    context: &SystemContext,
    member: usize,
    within: Duration,
) -> Result<(), String> {
    let Some(url) = &context.system.kind_of(member).ready else { return Ok(()) };
    let values = Values { context, member, data: &Default::default() };
    Connections::default().reach(url, values, within).map_err(|why| format!("{url}: {why}"))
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
                let (to, id) =
                    (&context.system.client.to, &context.id(client.into(), u32::MAX.into()));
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
                line.ask(to[place % to.len()], question);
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
