//! Services and their endpoints.

use wrack_history::SmolStr;

use crate::{Action, Cache, Call, Cost, DataId, Lifecycle, Link, PartId, Replicas, Step};

/// A stateless service or a balancer.
#[derive(Clone, Debug, Default)]
pub struct Service {
    pub endpoints: Vec<Endpoint>,
    /// The links that its calls use.
    pub links: Vec<Link>,
    /// How long a replica refuses connections after a restart.
    pub start_ns: u64,
    /// The lease that a replica needs to run jobs and consume events.
    pub lease: Option<Lease>,
    pub replicas: Replicas,
    pub lifecycle: Lifecycle,
    /// The cache in the memory of each replica.
    pub local_cache: Option<Cache>,
}

/// One kind of work that a service does.
#[derive(Clone, Debug)]
pub struct Endpoint {
    pub name: SmolStr,
    pub trigger: Trigger,
    /// Its own work, which comes before its steps.
    pub cost: Cost,
    /// What it does afterwards, in sequence.
    pub steps: Vec<Step>,
    /// The data whose value it returns.
    pub returns: Option<DataId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// A call, or the request of a user.
    Request,
    /// An event of a queue.
    Event {
        /// The call that fetches and acknowledges events.
        queue: Call,
        /// How many events each replica processes at once.
        concurrency: u32,
        /// Whether every replica gets every event.
        is_broadcast: bool,
        /// The first event from this time on fails at every delivery.
        poison_ns: Option<u64>,
    },
    /// A row that a request has written to a table, and that is not marked as done.
    Row {
        /// The call that fetches and marks rows.
        table: Call,
        /// The pause between two polls.
        pause_ns: u64,
        /// Whether a poll locks its rows, and skips the rows that another poll has locked.
        skips_locked: bool,
    },
    /// A timer.
    Timer {
        /// The pause between two runs.
        pause_ns: u64,
    },
}

/// A lease in a store, for which the replicas of a service compete.
#[derive(Clone, Debug)]
pub struct Lease {
    /// The call that reads and renews it.
    pub store: Call,
    /// How long another replica must see no renewal before it takes over.
    pub duration_ns: u64,
    /// How long the holder goes on without a successful renewal.
    pub renew_within_ns: u64,
    /// The pause between two attempts to take or renew it.
    pub every_ns: u64,
}

impl Lease {
    /// The role of the replica that holds the lease.
    pub const HOLDER: &str = "holder";
    /// The role of the other replicas.
    pub const STANDBY: &str = "standby";
    pub(crate) const ROLES: [&str; 2] = [Self::HOLDER, Self::STANDBY];
}

impl Service {
    /// The position of the endpoint with this name.
    pub fn endpoint(&self, name: &str) -> Option<usize> {
        self.endpoints.iter().position(|endpoint| endpoint.name == name)
    }

    /// Visits every call that the steps of its endpoints can make.
    pub fn for_each_call<'a>(&'a self, visit: &mut dyn FnMut(&'a Call)) {
        for step in self.endpoints.iter().flat_map(|endpoint| &endpoint.steps) {
            step.for_each_call(visit);
        }
    }

    /// Whether its steps call `callee` inside a transaction on `store`, and nowhere else.
    pub fn calls_only_in_transactions(&self, callee: PartId, store: PartId) -> bool {
        let goes_to = |call: &Call, part| self.links[call.link].to.contains(&part);
        let mut steps = Vec::from_iter(self.endpoints.iter().flat_map(|endpoint| &endpoint.steps));
        let mut is_called = false;
        while let Some(step) = steps.pop() {
            match &step.action {
                Action::Transaction(inner, transaction) if goes_to(&transaction.store, store) => {
                    for step in inner {
                        step.for_each_call(&mut |call| is_called |= goes_to(call, callee));
                    }
                }
                action if action.calls().any(|call| goes_to(call, callee)) => return false,
                action => steps.extend(action.steps()),
            }
            steps.extend(step.fallback.as_deref().into_iter().chain(step.undo.as_deref()));
        }
        is_called
    }

    /// The longest time from the start of a replica's process until callers use it.
    pub fn ready_ns(&self) -> u64 {
        self.start_ns.saturating_add(self.lifecycle.recovery_ns())
    }

    /// The longest time that it needs to return to normal by itself after a fault.
    pub(crate) fn recovery_ns(&self) -> u64 {
        let mut calls_ns = 0;
        self.for_each_call(&mut |call| calls_ns = calls_ns.max(call.longest_ns()));
        for endpoint in &self.endpoints {
            if let Trigger::Row { pause_ns, .. } = endpoint.trigger {
                calls_ns = calls_ns.max(pause_ns);
            }
        }
        let links_ns = self.links.iter().map(Link::recovery_ns).max().unwrap_or(0);
        let lease_ns = self.lease.as_ref().map_or(0, |lease| lease.duration_ns + lease.every_ns);
        [calls_ns, links_ns, lease_ns, self.lifecycle.recovery_ns()]
            .into_iter()
            .fold(self.start_ns, u64::saturating_add)
    }
}
