//! Finds data that a service keeps outside of its hosts, as in a `static`. No crash or partition reaches such data.
//!
//! After a run, all hosts start again with empty disks. If a read then returns what a client had written, the data was elsewhere.
//! Hosts that now stay silent, although they answered after their first start, have also kept something.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use wrack_history::duration::{MILLISECOND, SECOND, short};
use wrack_history::{History, Outcome, SmolStr, Value};
use wrack_sim::driver::{Doubt, Refusal};
use wrack_sim::{NodeId, Reply, Request};

use crate::engine::Job;
use crate::run::Hosts;

/// The hosts get twice as long to answer as they needed in the run, and this much more for a lost election.
const SLACK_NS: u64 = 2 * SECOND;
/// Likewise for one call.
const CALL_SLACK_NS: u64 = 200 * MILLISECOND;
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
    /// When the hosts must have answered, and how long one call may take.
    deadline_ns: u64,
    timeout_ns: u64,
}

impl Reads {
    pub fn add(&mut self, server: NodeId, request: &Arc<Request>) {
        if request.function == "read" {
            self.servers.insert(server);
            self.by_key.entry(request.key.clone()).or_insert_with(|| Arc::clone(request));
        }
    }

    /// The probe for the key that was written last; `None` if no key has both reads and writes, or no read succeeded.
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
        let first_read =
            history.operations.iter().find(|one| one.function == "read" && one.is_ok())?;
        Some(Probe {
            read: self.by_key.remove(&last.key)?,
            servers: self.servers,
            written,
            deadline_ns: 2 * first_read.complete.ns + SLACK_NS,
            timeout_ns: 2 * (first_read.complete.ns - first_read.invoke.ns) + CALL_SLACK_NS,
        })
    }
}

impl Probe {
    /// Reads from hosts that have just been created, and returns why the run that ended at `end_ns` cannot be valid.
    pub fn find_leftover(&self, hosts: &mut Hosts, end_ns: u64) -> Option<Doubt> {
        let result = self.first_result(hosts);
        let is_silent = hosts.state.member(self.read.client).heard_ns.is_empty();
        // A service may answer the read of a missing key with an error.
        let Some(result) = result else {
            return is_silent.then(|| Doubt::Untested(self.describe_silence()));
        };
        // An adapter may keep the cache of its client library in a `static`.
        if is_silent {
            return None;
        }
        let elements = result.as_list().unwrap_or(std::slice::from_ref(&result));
        let value = self.written.iter().find(|value| elements.contains(value))?;
        let why = format!(
            "the service keeps data outside of its hosts, probably in a `static`: after all hosts had started again with empty \
             disks, a read of {} still found {value}. No crash or partition reaches such data, and later runs inherit it. \
             Create the state in `start`, or test the unmodified binary in virtual time",
            self.read.key
        );
        Some(Refusal::GivenUp { at_ns: end_ns, why }.into())
    }

    fn describe_silence(&self) -> String {
        format!(
            "the service may keep state in a `static`, which no crash reaches: after all hosts had started again with empty \
             disks, none answered a read of {} within {}. Create the state in `start`, or test the unmodified binary in \
             virtual time",
            self.read.key,
            short(self.deadline_ns)
        )
    }

    fn first_result(&self, hosts: &mut Hosts) -> Option<Value> {
        for server in self.servers.iter().cycle() {
            let call = (hosts.software.call)(
                hosts.state.names[server.index()].clone(),
                Arc::clone(&self.read),
            );
            let mut job = Job::start(&mut *hosts.engine, self.read.client, call);
            let mut until_ns = hosts.state.now_ns + self.timeout_ns;
            while hosts.state.now_ns < until_ns {
                hosts.state.now_ns = hosts.tick().ok().filter(|ns| *ns < self.deadline_ns)?;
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
