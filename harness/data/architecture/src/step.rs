//! The steps that an endpoint takes, and the calls that they make.

use wrack_history::SmolStr;

use crate::{CallPolicy, DataId, Isolation, Latency, RowRules};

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
    /// How many more times it runs after a conflict.
    pub conflict_retries: u32,
    /// What runs if it fails.
    pub fallback: Option<Box<Step>>,
    /// What runs if it may have taken effect, and the request then stops.
    pub undo: Option<Box<Step>>,
    /// Whether the request goes on if the step and its fallback fail.
    pub is_optional: bool,
    /// Whether it runs after the response.
    pub is_background: bool,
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
    /// It takes one of these steps, each with its own share of the requests.
    OneOf(Vec<Step>),
    /// It takes these steps in sequence. Their calls to one store take effect together, or not at all.
    Transaction(Vec<Step>, Box<Transaction>),
}

#[derive(Clone, Debug)]
pub struct Transaction {
    /// The call that begins and commits it.
    pub store: Call,
    pub isolation: Isolation,
}

/// A call to another part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// The position of its link in [`Service::links`](crate::Service::links). The link to a local cache leads to the caller.
    pub link: usize,
    /// What it asks for.
    pub verb: Verb,
    /// Its timeout and retries.
    pub policy: CallPolicy,
    /// Replaces the usual time of a store.
    pub time: Option<Latency>,
    /// Replaces the usual time to live of a cache.
    pub ttl_ns: Option<u64>,
    /// The table or topic that it names, or else the data whose value it returns or writes to a cache.
    pub data: Option<DataId>,
    pub rules: RowRules,
    /// Whether it can change a store, a queue or an external dependency.
    pub has_effects: bool,
    /// Whether a later write can depend on the value that it returns.
    pub is_remembered: bool,
    /// The failpoint just before it, if it follows another change.
    pub failpoint: Option<&'static str>,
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
    /// The opposite of what the same request has done to a store or an external dependency.
    Revert,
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

impl Call {
    /// A call whose data and effects are not known yet.
    pub fn new(link: usize, verb: Verb, policy: CallPolicy) -> Self {
        Self {
            link,
            verb,
            policy,
            time: None,
            ttl_ns: None,
            data: None,
            rules: RowRules::default(),
            has_effects: false,
            is_remembered: false,
            failpoint: None,
        }
    }

    /// How long all its attempts can take after a fault has ended.
    pub(crate) fn longest_ns(&self) -> u64 {
        let retries = &self.policy.retries;
        let waits = (1..retries.attempts_max).map(|attempts| retries.backoff_after(attempts));
        // A check of the connection may have just been lost, and the next one follows after a pause.
        let attempt_ns = self.policy.timeout_ns().unwrap_or(2 * CallPolicy::KEEP_ALIVE_NS);
        let timeouts_ns = attempt_ns.saturating_mul(retries.attempts_max.into());
        waits
            .fold(timeouts_ns, u64::saturating_add)
            .min(self.policy.total_timeout_ns.unwrap_or(u64::MAX))
    }
}

impl Action {
    /// The calls that it makes itself, and not through inner steps.
    pub fn calls(&self) -> impl Iterator<Item = &Call> {
        let calls = match self {
            Self::Call(call) => [Some(call), None],
            Self::Cached(call, cache) => [Some(&cache.call), Some(call)],
            Self::Transaction(_, transaction) => [Some(&transaction.store), None],
            Self::Sequence(_) | Self::Parallel(_) | Self::OneOf(_) => [None, None],
        };
        calls.into_iter().flatten()
    }

    /// The same calls, to change them.
    pub fn calls_mut(&mut self) -> impl Iterator<Item = &mut Call> {
        let calls = match self {
            Self::Call(call) => [Some(call), None],
            Self::Cached(call, cache) => [Some(call), Some(&mut cache.call)],
            Self::Transaction(_, transaction) => [Some(&mut transaction.store), None],
            Self::Sequence(_) | Self::Parallel(_) | Self::OneOf(_) => [None, None],
        };
        calls.into_iter().flatten()
    }

    /// The steps that it consists of.
    pub fn steps(&self) -> &[Step] {
        match self {
            Self::Sequence(steps)
            | Self::Parallel(steps)
            | Self::OneOf(steps)
            | Self::Transaction(steps, _) => steps,
            Self::Call(_) | Self::Cached(..) => &[],
        }
    }

    /// The same steps, to change them.
    pub fn steps_mut(&mut self) -> &mut [Step] {
        match self {
            Self::Sequence(steps)
            | Self::Parallel(steps)
            | Self::OneOf(steps)
            | Self::Transaction(steps, _) => steps,
            Self::Call(_) | Self::Cached(..) => &mut [],
        }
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
            conflict_retries: 0,
            fallback: None,
            undo: None,
            is_optional: false,
            is_background: false,
        }
    }

    /// Visits every call that the step can make, including the calls to caches, of its fallback and of its undo step.
    pub fn for_each_call<'a>(&'a self, visit: &mut dyn FnMut(&'a Call)) {
        self.action.calls().for_each(&mut *visit);
        self.inner_steps().for_each(|step| step.for_each_call(visit));
    }

    /// The steps directly inside it, including its fallback and its undo step.
    pub fn inner_steps(&self) -> impl Iterator<Item = &Self> {
        self.action.steps().iter().chain(self.fallback.as_deref()).chain(self.undo.as_deref())
    }

    /// The step with this id, if that is this step or a step inside it.
    pub fn find(&self, id: u32) -> Option<&Self> {
        if self.id == id { Some(self) } else { self.inner_steps().find_map(|step| step.find(id)) }
    }

    /// Visits this step and every step inside it, the inner steps first.
    pub fn for_each_step_mut(&mut self, visit: &mut dyn FnMut(&mut Self)) {
        let others = self.fallback.as_deref_mut().into_iter().chain(self.undo.as_deref_mut());
        for step in self.action.steps_mut().iter_mut().chain(others) {
            step.for_each_step_mut(visit);
        }
        visit(self);
    }
}
