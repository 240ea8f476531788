//! Waits until the system is ready: one operation, a write if possible, must succeed through every member.

use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use wrack_history::Value;
use wrack_sim::NodeId;

use crate::ask::{Answer, Ask, Question, carrier};
use crate::members::{Members, Places};
use crate::net::Net;
use crate::requests::Connections;

const PAUSE: Duration = Duration::from_millis(20);
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
const CONNECTED_WITHIN: Duration = Duration::from_secs(10);
/// The key of these operations. No workload uses it.
const KEY: &str = "wrack-ready";
/// The functions that can show readiness. The first one that the system supports is used.
const ASKED: [&str; 5] = ["write", "add", "append", "increment", "read"];

/// Waits until an operation succeeds through every member to which clients send requests.
///
/// Errors: a member exited, or the system was not ready within `starts_within`.
pub(crate) fn wait(
    net: &Net,
    client: NodeId,
    places: &Places,
    members: &mut Members<'_>,
) -> Result<(), String> {
    let until = Instant::now() + Duration::from_nanos(places.system.starts_within_ns);
    each(0..places.names.len(), (places, &mut *members), until, &mut |member| {
        let Some(url) = &places.system.kind_of(member).ready else { return Ok(()) };
        let url = places.fill(member, url, &|_| None);
        on(net, client, || Connections::new().reach(url, ANSWER_WITHIN))?
    })?;
    members.set_up()?;
    let functions = places.system.functions();
    let known = |name: &&str| functions.iter().any(|function| function == name);
    let Some(function) = ASKED.into_iter().find(known) else { return Ok(()) };
    let mut carrier = on(net, client, || carrier(places))?;
    let argument = if function == "read" { Value::Nil } else { Value::Integer(0) };
    let question = Question { function, key: KEY, argument: &argument };
    let entries = places.system.client.to.clone();
    each(entries, (places, members), until, &mut |member| match on(net, client, || {
        carrier.ask(member, question, ANSWER_WITHIN)
    })? {
        Answer::Ok(_) => Ok(()),
        Answer::Refused(why) | Answer::NotSent(why) | Answer::Doubt(why) => {
            Err(format!("{function} failed: {why}"))
        }
    })
}

/// Waits for each member in turn. All members continue to start meanwhile.
fn each(
    waited: Range<usize>,
    (places, members): (&Places, &mut Members<'_>),
    until: Instant,
    is_ready: &mut dyn FnMut(usize) -> Result<(), String>,
) -> Result<(), String> {
    for member in waited {
        while let Err(why) = is_ready(member) {
            if let Some((_, fallen)) = members.fallen() {
                return Err(fallen);
            }
            if Instant::now() > until {
                let name = &places.names[member];
                return Err(format!("{name} was not ready within `starts_within`: {why}"));
            }
            thread::sleep(PAUSE);
        }
    }
    Ok(())
}

/// Creates the connection of each client to the system, and connects it to the client's first member.
///
/// Errors: a thread cannot enter the host of a client.
pub(crate) fn connect(
    net: &Net,
    clients: Range<u16>,
    places: &Places,
) -> Result<Vec<Box<dyn Ask>>, String> {
    let question = Question { function: "read", key: KEY, argument: &Value::Nil };
    let reads = places.system.functions().iter().any(|function| function == "read");
    let connect = |(place, client)| {
        on(net, NodeId(client), || {
            let mut carrier = carrier(&places.seen_by(net, NodeId(client)));
            if reads {
                let entries = &places.system.client.to;
                let member = entries.start + place % entries.len();
                // The answer does not matter. The read makes sure that a client program has started, which takes long
                // in some languages.
                carrier.ask(member, question, CONNECTED_WITHIN);
            }
            carrier
        })
    };
    thread::scope(|scope| {
        let threads = clients.enumerate().map(|client| scope.spawn(move || connect(client)));
        let threads: Vec<_> = threads.collect();
        let joined = threads.into_iter().map(|thread| thread.join().expect("it does not panic"));
        joined.collect()
    })
}

/// Runs `work` on a host, in a new thread, so that the calling thread stays on its own host.
fn on<T: Send>(net: &Net, host: NodeId, work: impl FnOnce() -> T + Send) -> Result<T, String> {
    thread::scope(|scope| {
        let entered = scope.spawn(|| net.enter(host).map(|()| work()));
        entered.join().expect("the work does not panic").map_err(|error| error.to_string())
    })
}
