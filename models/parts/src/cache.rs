//! A cache node such as Redis or Memcached, or the cache in a replica's memory. Its entries and its faults are those of the
//! kit's cache. It stores whichever value arrives last, unless a write has a condition.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::task::Poll;

use wrack_architecture::{Cache, DataId, Part, PartId, Shape};
use wrack_design_kit::cache::{EVICT, evict, make_room};
use wrack_design_kit::rows::{Edit, RowWrite};
use wrack_design_kit::{DONE, ExpiringMap};
use wrack_history::answer::Decline;
use wrack_history::{Fact, FaultKind, SmolStr, Target, Value};
use wrack_sim::client::jittered_ns;
use wrack_sim::{NodeId, Reply, Request};

use crate::caller::shard_weight;
use crate::changes::outcome;
use crate::message::{Call, Command, is_of_user};
use crate::process::Process;

/// A key, and the namespace that tells the sources of values apart.
type EntryKey = (SmolStr, u64);

/// The namespace of the entries that a warm cache starts with. Such an entry has the initial value of every source.
const WARM: u64 = u64::MAX;

/// The control that makes a cache confirm deletes without carrying them out.
const LOST_INVALIDATION: &str = FaultKind::LostInvalidation.name();

/// What that control does to one delete.
enum Invalidation {
    Lost,
    Late { by_ns: u64 },
}

/// The namespace of the entries that hold this data.
pub fn namespace_of(data: DataId) -> u64 {
    (data.index as u64) << 32 | data.part.0 as u64
}

pub struct CacheNode<'a> {
    process: &'a Process<'a>,
    settings: &'a Cache,
    entries: RefCell<ExpiringMap<EntryKey, Value>>,
    /// The namespaces that have been filled.
    namespaces: RefCell<BTreeSet<u64>>,
    /// The number of hits and fills so far. An entry's rank is that of its last use.
    uses: Cell<u64>,
    /// For each key, the highest version that has invalidated it.
    invalidated: RefCell<BTreeMap<SmolStr, i64>>,
    /// The highest token that each fence has seen.
    fences: RefCell<BTreeMap<SmolStr, i64>>,
}

pub async fn run(process: &Process<'_>, settings: &Cache, is_first_boot: bool) {
    let cache = CacheNode::new(process, settings);
    if settings.is_warm && is_first_boot {
        cache.warm_up();
    }
    let serve = async |call: Call| {
        if process.admit(&call, &process.part.cost).await.is_none() {
            return;
        }
        let Some(invalidation) = cache.spoil_invalidation(&call) else {
            return process.answer(&call, cache.execute(&call.request, &call.command));
        };
        process.answer(&call, DONE);
        let request = call.request.clone();
        let command = call.command.clone();
        // The connection must not outlive the answer.
        drop(call);
        if let Invalidation::Late { by_ns } = invalidation {
            process.sleep(by_ns).await;
            cache.execute(&request, &command);
        }
    };
    process.run(vec![Box::pin(cache.evict_under_faults())], serve, || 0).await;
}

impl<'a> CacheNode<'a> {
    pub fn new(process: &'a Process<'a>, settings: &'a Cache) -> Self {
        let (entries, namespaces, uses, invalidated, fences) = Default::default();
        Self { process, settings, entries, namespaces, uses, invalidated, fences }
    }

    /// Stores the keys of this node, as if each had been filled at a random time within the last `ttl`.
    fn warm_up(&self) {
        let Process { deployment, part, .. } = self.process;
        let id = self.process.id();
        let neighbours =
            part.nodes.clone().map(NodeId).filter(|node| deployment.is_same_region(id, *node));
        let is_own = |key: &&SmolStr| {
            neighbours.clone().max_by_key(|node| shard_weight(key, *node)) == Some(id)
        };
        let keys = deployment
            .site
            .keys
            .iter()
            .filter(is_own)
            .take(self.settings.size.unwrap_or(usize::MAX));
        let ttl_ns = self.shortest_ttl_ns();
        let mut entries = self.entries.borrow_mut();
        // The first keys are the most popular ones, so they get the latest ranks.
        for key in Vec::from_iter(keys).into_iter().rev() {
            let until_ns =
                self.process.now() + self.process.random(|stream| stream.between(0, ttl_ns));
            entries.insert((key.clone(), WARM), Value::Nil, until_ns, self.next_use());
        }
    }

    /// A warm entry serves every step, so it must not outlive the `ttl` of any.
    fn shortest_ttl_ns(&self) -> u64 {
        let mut ttl_ns = self.settings.ttl_ns;
        for service in self.process.architecture().parts.iter().filter_map(Part::service) {
            service.for_each_call(&mut |call| {
                if service.links[call.link].to.contains(&self.process.part_id) {
                    ttl_ns = ttl_ns.min(call.ttl_ns.unwrap_or(u64::MAX));
                }
            });
        }
        ttl_ns
    }

    /// The value that a source has before the first write.
    fn initial_value(&self, namespace: u64) -> Value {
        let part = PartId(namespace as u32 as usize);
        let index = (namespace >> 32) as usize;
        let store = self.process.architecture().parts.get(part.0).and_then(Part::store);
        let table = store.filter(|store| store.is_plain).and_then(|store| store.tables.get(index));
        if table.is_some_and(|table| table.shape == Shape::Set) {
            Value::list([])
        } else {
            Value::Nil
        }
    }

    pub fn execute(&self, request: &Request, command: &Command) -> Reply {
        match command {
            Command::Lookup { namespace } => {
                return Reply::Ok(Value::list(self.look_up(request, *namespace)));
            }
            Command::Fill { namespace, ttl_ns, write: None } => {
                self.fill(&request.key, *namespace, request.argument.clone(), *ttl_ns);
            }
            Command::Fill { namespace, ttl_ns, write: Some(write) } => {
                let result = self.write(&request.key, *namespace, write, *ttl_ns);
                return Reply::Ok(result.unwrap_or_else(Value::from));
            }
            Command::Invalidate { version } => self.invalidate(&request.key, *version),
            Command::Serve => {}
            _ => unreachable!("the reader allows no other calls to a cache"),
        }
        DONE
    }

    /// Applies a write with conditions. Returns a pair of the entry and its version, as a store does.
    fn write(
        &self,
        key: &SmolStr,
        namespace: u64,
        write: &RowWrite,
        ttl_ns: Option<u64>,
    ) -> Result<Value, Decline> {
        let process = self.process;
        if let Some((fence, token)) = &write.fence {
            let mut fences = self.fences.borrow_mut();
            let highest = fences.entry(fence.clone()).or_default();
            *highest = *token.max(highest);
            if token < highest {
                return Err(Decline::Conflict);
            }
        }
        let now_ns = process.deployment.true_ns.get();
        let entry = self.entries.borrow().get(&(key.clone(), namespace), || process.now()).cloned();
        let before = entry.unwrap_or_default();
        let is_outdated = matches!(write.edit, Edit::PutIfNewer(_, version)
            if self.invalidated.borrow().get(key).is_some_and(|latest| version < *latest));
        let after = write.apply(&before, now_ns)?.filter(|_| !is_outdated);
        let written = write.written(&before, after.as_ref(), now_ns);
        if let Some(value) = after {
            self.fill(key, namespace, value, ttl_ns);
        }
        if let Some(outcome) = outcome(process.architecture(), &written, self.next_use()) {
            process.note(Fact::Changed(Box::new(outcome.change)));
        }
        Ok(Value::pair(written.after, written.version.into()))
    }

    fn look_up(&self, request: &Request, namespace: u64) -> Option<Value> {
        let mut key = (request.key.clone(), namespace);
        let mut entries = self.entries.borrow_mut();
        let mut value = entries.get(&key, || self.process.now()).cloned();
        if value.is_none() && self.settings.is_warm {
            key.1 = WARM;
            value = entries.get(&key, || self.process.now()).map(|_| self.initial_value(namespace));
        }
        if value.is_some() {
            entries.raise_rank(&key, self.next_use());
        }
        let operation = request.tag.operation();
        if is_of_user(operation) {
            self.process.note(Fact::CacheRead { operation, hit: value.is_some() });
        }
        value
    }

    fn fill(&self, key: &SmolStr, namespace: u64, value: Value, ttl_ns: Option<u64>) {
        self.namespaces.borrow_mut().insert(namespace);
        let key = (key.clone(), namespace);
        let mut entries = self.entries.borrow_mut();
        if self.settings.is_warm {
            entries.remove(&(key.0.clone(), WARM));
        }
        if let Some(size) = self.settings.size {
            entries.make_room(&key, size);
        }
        make_room(self.process, &mut entries, &key);
        let usual_ns = ttl_ns.unwrap_or(self.settings.ttl_ns);
        let pick = |most| self.process.random(|stream| stream.between(0, most));
        let ttl_ns = jittered_ns(usual_ns, self.settings.jitter_per_million, pick);
        let until_ns = self.process.now().saturating_add(ttl_ns);
        entries.insert(key, value, until_ns, self.next_use());
    }

    /// What a fault does to this call, if it is a delete. Its caller notices nothing.
    fn spoil_invalidation(&self, call: &Call) -> Option<Invalidation> {
        let process = self.process;
        if !matches!(call.command, Command::Invalidate { .. }) {
            return None;
        }
        let fault = process.control(LOST_INVALIDATION)?;
        let caller = &process.architecture().nodes[call.request.client.index()];
        let is_spared = matches!(fault.target("senders"), Some(Target::Nodes(names)) if !names.contains(caller));
        if is_spared || !process.chance(fault.per_million("share")?) {
            return None;
        }
        process.touched(LOST_INVALIDATION, 1);
        let Some(delay) = fault.delay("delay") else { return Some(Invalidation::Lost) };
        Some(Invalidation::Late { by_ns: process.random(|stream| stream.delay(&delay)) })
    }

    fn invalidate(&self, key: &SmolStr, version: Option<i64>) {
        if let Some(version) = version {
            let mut invalidated = self.invalidated.borrow_mut();
            let latest = invalidated.entry(key.clone()).or_default();
            *latest = version.max(*latest);
        }
        let mut entries = self.entries.borrow_mut();
        for namespace in self.namespaces.borrow().iter().chain([&WARM]) {
            entries.remove(&(key.clone(), *namespace));
        }
    }

    fn next_use(&self) -> u64 {
        self.uses.replace(self.uses.get() + 1)
    }

    async fn evict_under_faults(&self) {
        let is_active = || self.process.control(EVICT.name).is_some();
        loop {
            // This wait stores no waker, so it is polled after every event, including the start of a control.
            poll_fn(|_| if is_active() { Poll::Ready(()) } else { Poll::Pending }).await;
            evict(self.process, &self.entries).await;
        }
    }
}
