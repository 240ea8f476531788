//! A cache node, such as Redis or Memcached. Its entries and its faults are those of the kit's cache.
//!
//! It knows no versions, so it stores whichever value arrives last.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::task::Poll;

use wrack_architecture::{Cache, Part};
use wrack_design_kit::cache::{EVICT, evict, make_room};
use wrack_design_kit::{DONE, ExpiringMap};
use wrack_history::{Fact, FaultKind, SmolStr, Target, Value};
use wrack_sim::client::jittered_ns;
use wrack_sim::{NodeId, Reply, Request};

use crate::caller::shard_weight;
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

struct CacheNode<'a> {
    process: &'a Process<'a>,
    settings: &'a Cache,
    entries: RefCell<ExpiringMap<EntryKey, Value>>,
    /// The number of hits and fills so far. An entry's rank is that of its last use.
    uses: Cell<u64>,
}

pub async fn run(process: &Process<'_>, settings: &Cache, is_first_boot: bool) {
    let cache = CacheNode { process, settings, entries: RefCell::default(), uses: Cell::new(0) };
    if settings.is_warm && is_first_boot {
        cache.warm_up();
    }
    let serve = async |call: Call| {
        if process.admit(&call, &process.part.cost).await.is_none() {
            return;
        }
        let Some(invalidation) = cache.spoil_invalidation(&call) else {
            return process.answer(&call, cache.execute(&call));
        };
        process.answer(&call, DONE);
        let key = call.request.key.clone();
        // The connection must not outlive the answer.
        drop(call);
        if let Invalidation::Late { by_ns } = invalidation {
            process.sleep(by_ns).await;
            cache.invalidate(&key);
        }
    };
    process.run(vec![Box::pin(cache.evict_under_faults())], serve, || 0).await;
}

impl CacheNode<'_> {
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
            for step in service.endpoints.iter().flat_map(|endpoint| &endpoint.steps) {
                step.for_each_call(&mut |call| {
                    if service.links[call.link].to.contains(&self.process.part_id) {
                        ttl_ns = ttl_ns.min(call.ttl_ns.unwrap_or(u64::MAX));
                    }
                });
            }
        }
        ttl_ns
    }

    /// The value that a source has before the first write.
    fn initial_value(&self, namespace: u64) -> Value {
        let source = usize::try_from(namespace)
            .ok()
            .and_then(|id| self.process.architecture().parts.get(id));
        let has_sets = source.and_then(Part::store).is_some_and(|store| store.has_sets);
        if has_sets { Value::list([]) } else { Value::Nil }
    }

    fn execute(&self, Call { request, command, .. }: &Call) -> Reply {
        match *command {
            Command::Lookup { namespace } => {
                return Reply::Ok(Value::list(self.look_up(request, namespace)));
            }
            Command::Fill { namespace, ttl_ns } => self.fill(request, namespace, ttl_ns),
            Command::Invalidate => self.invalidate(&request.key),
            Command::Serve => {}
            _ => unreachable!("the reader allows no other calls to a cache"),
        }
        DONE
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
            entries.set_rank(&key, self.next_use());
        }
        let operation = request.tag.operation();
        if is_of_user(operation) {
            self.process.note(Fact::CacheRead { operation, hit: value.is_some() });
        }
        value
    }

    fn fill(&self, request: &Request, namespace: u64, ttl_ns: Option<u64>) {
        let key = (request.key.clone(), namespace);
        let mut entries = self.entries.borrow_mut();
        if self.settings.is_warm {
            entries.remove(&(request.key.clone(), WARM));
        }
        if let Some(size) = self.settings.size {
            entries.make_room(&key, size);
        }
        make_room(self.process, &mut entries, &key);
        let usual_ns = ttl_ns.unwrap_or(self.settings.ttl_ns);
        let pick = |most| self.process.random(|stream| stream.between(0, most));
        let ttl_ns = jittered_ns(usual_ns, self.settings.jitter_per_million, pick);
        let until_ns = self.process.now().saturating_add(ttl_ns);
        entries.insert(key, request.argument.clone(), until_ns, self.next_use());
    }

    /// What a fault does to this call, if it is a delete. Its caller notices nothing.
    fn spoil_invalidation(&self, call: &Call) -> Option<Invalidation> {
        let process = self.process;
        if !matches!(call.command, Command::Invalidate) {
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

    fn invalidate(&self, key: &SmolStr) {
        let mut entries = self.entries.borrow_mut();
        let of_key = entries.keys_from((key.clone(), 0)).take_while(|(other, _)| other == key);
        for entry in Vec::from_iter(of_key.cloned()) {
            entries.remove(&entry);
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
