//! Finds data that a service keeps outside of its hosts, as in a `static`. No crash or partition reaches such data.
//!
//! After a run, all hosts start again with empty disks. If a read then returns what a client had written, the data was elsewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::{History, Outcome, SmolStr, Value};
use wrack_sim::{NodeId, Reply, Request};

use crate::engine::Job;
use crate::run::Hosts;

/// How long the hosts get to answer, which is enough for an election, and how long one call may take.
const TIME_NS_MAX: u64 = 2 * SECOND;
const CALL_NS_MAX: u64 = 200 * MILLISECOND;
const PAUSE_NS: u64 = 10 * MILLISECOND;
/// Only the latest writes count, so that a service's own initial data is not mistaken for one.
const WRITES_MAX: usize = 5;

/// The reads that clients have sent.
#[derive(Default)]
pub(crate) struct Reads {
    by_key: BTreeMap<SmolStr, Arc<Request>>,
    servers: BTreeSet<NodeId>,
}

/// A read to repeat, and the values that it must not return.
pub(crate) struct Probe {
    read: Arc<Request>,
    servers: BTreeSet<NodeId>,
    written: Vec<Value>,
}

/// What a probe has found out.
pub(crate) enum Leftover {
    /// The new hosts knew nothing of the run.
    None,
    /// They knew a written value. This is the reason to give up.
    Found(String),
    /// The probe could not run, or got no answer.
    Unknown,
}

impl Reads {
    pub fn add(&mut self, server: NodeId, request: &Arc<Request>) {
        if request.function == "read" {
            self.servers.insert(server);
            self.by_key.entry(request.key.clone()).or_insert_with(|| Arc::clone(request));
        }
    }

    /// The probe for the key that was written last; `None` if no key has both reads and writes.
    pub fn into_probe(mut self, history: &History) -> Option<Probe> {
        let mut writes = history.operations.iter().rev().filter(|operation| {
            matches!(operation.function.as_str(), "write" | "add" | "append")
                && operation.outcome != Outcome::Fail
                && !operation.argument.is_nil()
        });
        let last = writes.find(|write| write.is_ok() && self.by_key.contains_key(&write.key))?;
        let earlier = writes.filter(|write| write.key == last.key);
        let latest = [last].into_iter().chain(earlier).take(WRITES_MAX);
        let written = latest.map(|write| write.argument.clone()).collect();
        Some(Probe { read: self.by_key.remove(&last.key)?, servers: self.servers, written })
    }
}

impl Probe {
    /// Reads from hosts that have just been created.
    pub fn find_leftover(&self, hosts: &mut Hosts) -> Leftover {
        let Some(result) = self.first_result(hosts) else { return Leftover::Unknown };
        let elements = result.as_list().unwrap_or(std::slice::from_ref(&result));
        let Some(value) = self.written.iter().find(|value| elements.contains(value)) else {
            return Leftover::None;
        };
        // An adapter may keep the cache of its client library in a `static`.
        if hosts.state.member(self.read.client).heard_ns.is_empty() {
            return Leftover::Unknown;
        }
        Leftover::Found(format!(
            "the service keeps data outside of its hosts, probably in a `static`: after all hosts had started again with empty \
             disks, a read of {} still found {value}. No crash or partition reaches such data, and later runs inherit it. \
             Create the state in `start`, or test the unmodified binary in virtual time",
            self.read.key
        ))
    }

    fn first_result(&self, hosts: &mut Hosts) -> Option<Value> {
        for server in self.servers.iter().cycle() {
            let call = (hosts.software.call)(
                hosts.state.names[server.index()].clone(),
                Arc::clone(&self.read),
            );
            let mut job = Job::start(&mut *hosts.engine, self.read.client, call);
            let mut until_ns = hosts.state.now_ns + CALL_NS_MAX;
            while hosts.state.now_ns < until_ns {
                hosts.state.now_ns = hosts.tick().ok().filter(|ns| *ns < TIME_NS_MAX)?;
                match job.take_result() {
                    Some(Ok(Ok(Reply::Ok(result)))) => return Some(result),
                    Some(_) => until_ns = until_ns.min(hosts.state.now_ns + PAUSE_NS),
                    None => {}
                }
            }
        }
        None
    }
}
