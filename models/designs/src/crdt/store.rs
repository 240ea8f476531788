//! One replica's objects and the updates that it has. This module uses no messages, timers or disk.
//!
//! ```text
//! accept  ─▶ shipment of one ─┐
//! peers   ─▶ shipment ────────┼─▶ integrate ─▶ objects, log, vector, sessions
//! disk    ─▶ shipment ────────┘
//! ```
//! All changes of a replica are shipments, and its disk holds the list of those that it integrated.
//! Commands of clients, updates of peers and records read after a crash take the same path.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rustc_hash::FxHashMap;
use wrack_history::fact::{Fact, UpdateName};
use wrack_history::{SmolStr, Value};
use wrack_sim::chance::Digest;
use wrack_sim::{Idempotency, Request};

use super::message::{Change, Form, Shipment, Update};
use super::object::{Command, Kind, Object};
use super::tombstones::{Expiry, Snapshot, Tombstones};
use super::types::{Dot, HybridClock, ReplicaId, Stamp, Timestamp, VersionVector};

/// The settings of a cluster and the differences of a variant.
#[derive(Clone, Copy, Debug)]
pub struct Behaviour {
    pub kind: Kind,
    /// The form in which updates travel.
    pub form: Form,
    /// Apply an operation each time that it arrives (variant `op_no_dedupe`).
    pub no_dedupe: bool,
    /// How states from other replicas are merged.
    pub merge: fn(&mut Object, &Object),
    /// Timestamps ignore received ones (variant `wall_clock_lww`).
    pub wall_clock: bool,
    /// Whether digests carry marks. They delay a repair by up to one round, so only replicas with queues use them.
    pub marks_digests: bool,
    /// When tombstones expire; `None` if they never do.
    pub expiry: Option<Expiry>,
}

/// An object, and the number of updates of each replica in it.
struct Entry {
    object: Object,
    updates: VersionVector,
}

/// One replica's objects, log and sessions.
pub struct Store {
    behaviour: Behaviour,
    id: ReplicaId,
    clock: HybridClock,
    objects: FxHashMap<SmolStr, Entry>,
    /// All updates that the replica has, in causal order.
    log: Vec<Arc<Update>>,
    vector: VersionVector,
    checksum: u64,
    /// The sequence number of the last command of each session.
    sessions: FxHashMap<u64, u64>,
    tombstones: Tombstones,
}

impl Store {
    pub fn new(behaviour: Behaviour, id: ReplicaId) -> Self {
        Self {
            behaviour,
            id,
            clock: HybridClock::default(),
            objects: FxHashMap::default(),
            log: Vec::new(),
            vector: VersionVector::default(),
            checksum: 0,
            sessions: FxHashMap::default(),
            tombstones: Tombstones::default(),
        }
    }

    /// A version vector that covers all updates of the replica.
    pub fn vector(&self) -> &VersionVector {
        &self.vector
    }

    /// A checksum of the replica's updates, which does not depend on their order.
    pub fn checksum(&self) -> u64 {
        self.checksum
    }

    /// The updates that the replica has, in causal order.
    pub fn log(&self) -> &[Arc<Update>] {
        &self.log
    }

    pub fn read(&self, key: &str) -> Value {
        match self.objects.get(key) {
            Some(entry) => entry.object.read(),
            None => Object::new(self.behaviour.kind).read(),
        }
    }

    /// Compares a command with the last one of its session that this replica knows to be accepted.
    pub fn place(&self, identity: Idempotency) -> Ordering {
        let last = self.sessions.get(&identity.session);
        last.map_or(Ordering::Greater, |last| identity.sequence.cmp(last))
    }

    /// Turns a client's command into an update, ready to be integrated.
    ///
    /// Errors: why the object rejects the command. The client receives this text.
    pub fn accept(&mut self, request: &Request, wall_ns: u64) -> Result<Shipment, SmolStr> {
        let kind = self.behaviour.kind;
        let command = Command::of(kind, &request.function, &request.argument)?;
        let entry = self.objects.entry(request.key.clone()).or_insert_with(|| Entry::new(kind));
        let time = match self.behaviour.wall_clock {
            true => Timestamp { wall_ns, count: 0, replica: self.id },
            false => self.clock.tick(wall_ns, self.id),
        };
        let within = Stamp { dot: entry.updates.next(self.id), time };
        let operation = entry.object.prepare(&command, &within);
        let (change, states) = match self.behaviour.form {
            Form::Operations => (Change::Operation(operation), Vec::new()),
            Form::Deltas => (Change::Delta(entry.object.delta(&operation)), Vec::new()),
            Form::States => {
                let delta = entry.object.delta(&operation);
                (Change::InState, vec![(request.key.clone(), delta)])
            }
        };
        let update = Update {
            stamp: Stamp { dot: self.vector.next(self.id), time },
            past: self.vector.clone(),
            key: request.key.clone(),
            tag: request.tag,
            identity: request.idempotency,
            change,
        };
        Ok(Shipment { updates: vec![Arc::new(update)], states })
    }

    /// Whether the shipment leaves no gap after the updates that the replica has.
    pub fn fits(&self, shipment: &Shipment) -> bool {
        let mut vector = self.vector.clone();
        shipment.updates.iter().all(|update| {
            let (dot, known) = (update.stamp.dot, vector.contains(update.stamp.dot));
            let next = vector.is_next(dot) && vector.covers(&update.past);
            vector.advance(dot);
            known || next
        })
    }

    /// Whether the shipment contains an update that the replica lacks, or only states.
    pub fn is_news(&self, shipment: &Shipment) -> bool {
        let unknown = |update: &Arc<Update>| !self.vector.contains(update.stamp.dot);
        self.behaviour.no_dedupe
            || shipment.updates.is_empty()
            || shipment.updates.iter().any(unknown)
    }

    /// Integrates a shipment that [fits](Self::fits). Returns one fact for each changed object.
    pub fn integrate(&mut self, shipment: &Shipment) -> Vec<Fact> {
        let mut touched = BTreeMap::<&SmolStr, Vec<UpdateName>>::new();
        self.absorb(shipment, |update| touched.entry(&update.key).or_default().push(name(update)));
        let delivered = |(key, updates): (&SmolStr, Vec<UpdateName>)| Fact::Delivered {
            key: key.clone(),
            updates,
            digest: Digest::of(&self.read(key)),
        };
        touched.into_iter().map(delivered).collect()
    }

    /// Integrates a shipment whose facts were already reported.
    pub fn restore(&mut self, shipment: &Shipment) {
        self.absorb(shipment, |_| {});
    }

    fn absorb<'a>(&mut self, shipment: &'a Shipment, mut on_applied: impl FnMut(&'a Update)) {
        let own = |update: &Arc<Update>| update.stamp.dot.replica == self.id;
        let merge =
            if shipment.updates.iter().all(own) { Object::merge } else { self.behaviour.merge };
        for (key, state) in &shipment.states {
            let kind = self.behaviour.kind;
            let entry = self.objects.entry(key.clone()).or_insert_with(|| Entry::new(kind));
            merge(&mut entry.object, state);
            self.tombstones.admit(key, &mut entry.object, state);
        }
        for update in &shipment.updates {
            let known = self.vector.contains(update.stamp.dot);
            if known && !self.behaviour.no_dedupe {
                continue;
            }
            self.apply(update, merge);
            if !known {
                self.learn(update);
            }
            on_applied(update);
        }
    }

    fn apply(&mut self, update: &Update, merge: fn(&mut Object, &Object)) {
        let entry = self.entry(&update.key);
        match &update.change {
            Change::Operation(operation) => entry.object.apply(operation),
            Change::Delta(delta) => merge(&mut entry.object, delta),
            Change::InState => {}
        }
    }

    fn learn(&mut self, update: &Arc<Update>) {
        let Stamp { dot, time } = update.stamp;
        self.vector.advance(dot);
        self.checksum ^= Digest::of(&(dot, time));
        self.clock.observe(time);
        self.entry(&update.key).count(dot.replica);
        if let Some(identity) = update.identity {
            let last = self.sessions.entry(identity.session).or_default();
            *last = identity.sequence.max(*last);
        }
        self.log.push(Arc::clone(update));
    }

    /// The updates from this index on that are not in `known`, as they travel.
    pub(crate) fn ship(&self, from: usize, known: &VersionVector) -> Option<Shipment> {
        let lacks = |update: &&Arc<Update>| !known.contains(update.stamp.dot);
        let updates: Vec<Arc<Update>> = self.log[from..].iter().filter(lacks).cloned().collect();
        let keys = updates.iter().map(|update| &update.key);
        let states = match self.behaviour.form {
            Form::States => self.states(keys.collect()),
            Form::Operations | Form::Deltas => Vec::new(),
        };
        (!updates.is_empty()).then_some(Shipment { updates, states })
    }

    /// The states of all objects, without updates.
    pub(crate) fn ship_states(&self) -> Shipment {
        Shipment { updates: Vec::new(), states: self.states(self.objects.keys().collect()) }
    }

    fn states(&self, keys: BTreeSet<&SmolStr>) -> Vec<(SmolStr, Object)> {
        let state = |key| self.tombstones.strip(key, self.objects[key].object.clone());
        keys.into_iter().map(|key| (key.clone(), state(key))).collect()
    }

    /// Expires the tombstones that are due. `peers_have` says whether all other replicas have these updates.
    pub(crate) fn expire_tombstones(
        &mut self,
        now_ns: u64,
        peers_have: impl Fn(&VersionVector) -> bool,
    ) {
        let Some(expiry) = self.behaviour.expiry else { return };
        let sets = self
            .objects
            .iter()
            .filter_map(|(key, entry)| Some((key.clone(), entry.object.set()?.clone())))
            .collect();
        let latest = Snapshot { taken_ns: now_ns, vector: self.vector.clone(), sets };
        self.tombstones.age(latest, expiry, peers_have);
    }

    fn entry(&mut self, key: &SmolStr) -> &mut Entry {
        let kind = self.behaviour.kind;
        self.objects.entry(key.clone()).or_insert_with(|| Entry::new(kind))
    }
}

impl Entry {
    fn new(kind: Kind) -> Self {
        Self { object: Object::new(kind), updates: VersionVector::default() }
    }

    /// Counts one more update of this replica in the object.
    fn count(&mut self, replica: ReplicaId) {
        self.updates.advance(self.updates.next(replica));
    }
}

fn name(update: &Update) -> UpdateName {
    let Dot { replica, sequence } = update.stamp.dot;
    UpdateName { operation: update.tag.operation(), origin: replica, sequence }
}
