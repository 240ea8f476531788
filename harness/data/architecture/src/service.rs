//! Services: their endpoints, and the steps that an endpoint takes.

use wrack_history::SmolStr;

use crate::{CallPolicy, Cost, Latency, Link, PartId};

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
    /// Present if actions can change the number of replicas. The part then has a node for the largest number.
    pub scaling: Option<Scaling>,
}

/// How many replicas of a service run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scaling {
    /// The number at the start of a run.
    pub initial: usize,
    /// The smallest number.
    pub min: usize,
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
    /// The part whose value it returns.
    pub returns: Option<PartId>,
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
    },
    /// A timer.
    Timer {
        /// The pause between two runs.
        pause_ns: u64,
    },
}

#[derive(Clone, Debug)]
pub struct Step {
    /// A number that no other step of the architecture has.
    pub id: u32,
    pub action: Action,
    /// The share of requests that take it, in millionths.
    pub share_per_million: u32,
    /// How many copies of it run at the same time.
    pub fan_out: u32,
    /// How many times it runs in sequence.
    pub repeat: u32,
    /// What runs if it fails.
    pub fallback: Option<Box<Step>>,
    /// Whether the request goes on if the step and its fallback fail.
    pub is_optional: bool,
}

#[derive(Clone, Debug)]
pub enum Action {
    /// It calls another part.
    Call(Call),
    /// It asks a cache, and makes the call only after a miss.
    Cached(Call, Box<CacheUse>),
    /// It takes these steps one after the other.
    Sequence(Vec<Step>),
    /// It takes these steps at the same time.
    Parallel(Vec<Step>),
}

/// A call to another part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// The position of its link in [`Service::links`].
    pub link: usize,
    /// What it asks for.
    pub verb: Verb,
    /// Its timeout and retries.
    pub policy: CallPolicy,
    /// Replaces the usual time of a store.
    pub time: Option<Latency>,
    /// Replaces the usual time to live of a cache.
    pub ttl_ns: Option<u64>,
    /// The part whose value it returns, or whose value it writes to a cache.
    pub data: Option<PartId>,
    /// Whether it can change a store, a queue or an external dependency.
    pub has_effects: bool,
}

/// What a call asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verb {
    /// The endpoint of a service or balancer with this name.
    Endpoint(SmolStr),
    /// The work of an external dependency.
    External,
    /// The value of the key, from a cache or from the leader of a store.
    Read,
    /// The value of the key, from a replica of a store.
    ReadReplica,
    /// A new value for the key, in a store or a cache.
    Write,
    /// The removal of the key from a cache.
    Invalidate,
    /// A new event in a queue.
    Publish,
}

/// The cache in front of a call.
#[derive(Clone, Debug)]
pub struct CacheUse {
    /// The call that looks the key up, and fills it after a miss.
    pub call: Call,
    /// Whether concurrent misses of one key on one replica share a call.
    pub coalesces: bool,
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

    /// The longest time that it needs to return to normal by itself after a fault.
    pub(crate) fn recovery_ns(&self) -> u64 {
        let mut calls_ns = 0;
        for step in self.endpoints.iter().flat_map(|endpoint| &endpoint.steps) {
            step.for_each_call(&mut |call| calls_ns = calls_ns.max(call.longest_ns()));
        }
        let links_ns = self.links.iter().map(Link::recovery_ns).max().unwrap_or(0);
        let lease_ns = self.lease.as_ref().map_or(0, |lease| lease.duration_ns + lease.every_ns);
        [calls_ns, links_ns, lease_ns].into_iter().fold(self.start_ns, u64::saturating_add)
    }
}

impl Call {
    /// How long all its attempts can take after a fault has ended.
    fn longest_ns(&self) -> u64 {
        let retries = &self.policy.retries;
        let waits = (1..retries.attempts_max).map(|attempts| retries.backoff_after(attempts));
        // A check of the connection may have just been lost, and the next one follows after a pause.
        let attempt_ns = self.policy.timeout_ns().unwrap_or(2 * CallPolicy::KEEP_ALIVE_NS);
        let timeouts_ns = attempt_ns.saturating_mul(retries.attempts_max.into());
        waits.fold(timeouts_ns, u64::saturating_add)
    }
}

impl Step {
    /// A step that every request takes once, and that must succeed.
    pub fn new(id: u32, action: Action) -> Self {
        Self {
            id,
            action,
            share_per_million: 1_000_000,
            fan_out: 1,
            repeat: 1,
            fallback: None,
            is_optional: false,
        }
    }

    /// Visits every call that the step can make, including those to caches and those of its fallback.
    pub fn for_each_call<'a>(&'a self, visit: &mut dyn FnMut(&'a Call)) {
        match &self.action {
            Action::Call(call) => visit(call),
            Action::Cached(call, cache) => {
                visit(&cache.call);
                visit(call);
            }
            Action::Sequence(steps) | Action::Parallel(steps) => {
                steps.iter().for_each(|step| step.for_each_call(visit));
            }
        }
        if let Some(fallback) = &self.fallback {
            fallback.for_each_call(visit);
        }
    }

    /// The steps directly inside it, including its fallback.
    pub fn inner_steps(&self) -> impl Iterator<Item = &Self> {
        let steps = match &self.action {
            Action::Sequence(steps) | Action::Parallel(steps) => &steps[..],
            Action::Call(_) | Action::Cached(..) => &[],
        };
        steps.iter().chain(self.fallback.as_deref())
    }

    /// Visits this step and every step inside it, the inner steps first.
    pub fn for_each_step_mut(&mut self, visit: &mut dyn FnMut(&mut Self)) {
        if let Action::Sequence(steps) | Action::Parallel(steps) = &mut self.action {
            steps.iter_mut().for_each(|step| step.for_each_step_mut(visit));
        }
        if let Some(fallback) = &mut self.fallback {
            fallback.for_each_step_mut(visit);
        }
        visit(self);
    }
}
