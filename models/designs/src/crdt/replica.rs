//! A replica: it answers its clients locally, and sends its updates to the other replicas.
//!
//! ```text
//! batch ─▶ integrate, append ─▶ one sync for all ─▶ answer ─▶ send peers the updates that they may lack
//! periodically: send one peer a digest of all updates here; the peer responds with the missing ones
//! ```
//! - *Durable before visible.* An accepted or received update is answered, read or forwarded only
//!   after the disk has synced it. So no peer ever has more of a replica's updates than the replica
//!   itself, and no number is assigned twice.
//! - *No gaps.* A shipment that leaves a gap is dropped as a whole. The next digest leads to a new
//!   shipment with the missing updates.
//! - *Lost disks* are outside the model: such a replica gets all updates again, but may meanwhile reuse
//!   the numbers of its own. Whole states still converge then, because a digest has a checksum of the log.
//!
//! Source: Demers et al.: Epidemic Algorithms for Replicated Database Maintenance, 1987; van Renesse et
//! al.: Efficient Reconciliation and Flow Control for Anti-Entropy Protocols, 2008.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::recover;
use wrack_history::{Fact, Value};
use wrack_sim::{FlowContext, NodeId, Reply, Request, Wire};

use super::message::{Form, Mark, Peer, Shipment};
use super::object::Kind;
use super::store::{Behaviour, Store};
use super::types::VersionVector;

/// A message of the design.
pub type Message = Wire<Peer>;

/// What a replica knows about another one.
#[derive(Default)]
struct Neighbour {
    /// The updates that it reported.
    has: VersionVector,
    /// The part of `has` that came in digests without news. No state that it sent before those is merged any more.
    settled: VersionVector,
    /// It has all updates of the log before this index.
    has_until: usize,
    /// All updates before this index were sent to it since its last digest.
    sent_until: usize,
    /// How often a marked digest has set `sent_until` back.
    rewinds: u64,
    /// The last mark that it sent.
    heard: Mark,
}

struct Replica {
    cx: FlowContext<Message>,
    behaviour: Behaviour,
    store: Store,
    /// The shipments that the disk has synced.
    durable: Vec<Arc<Shipment>>,
    neighbours: BTreeMap<NodeId, Neighbour>,
}

/// The results of a batch, which become visible once it is durable.
#[derive(Default)]
struct Outcome {
    appended: Vec<Arc<Shipment>>,
    facts: Vec<Fact>,
    answers: Vec<(Arc<Request>, Reply)>,
    digests: Vec<NodeId>,
    accepted: bool,
}

/// The flow of a replica: processes batches of messages, and sends digests.
pub async fn replica(
    cx: FlowContext<Message>,
    behaviour: Behaviour,
    peers: Vec<NodeId>,
    every_ns: u64,
) {
    let store = Store::new(behaviour, cx.id().0);
    let neighbours = peers.iter().map(|peer| (*peer, Neighbour::default())).collect();
    let mut replica = Replica { cx, behaviour, store, durable: Vec::new(), neighbours };
    replica.recover();
    // The cycle of a replica includes a digest to each peer, so its phase also picks the first peer.
    let first_peer = replica.cx.phase(peers.len() as u64) as usize;
    let mut wait_ns = replica.cx.phase(every_ns);
    for peer in peers.iter().cycle().skip(first_peer) {
        let until = replica.cx.now() + wait_ns;
        wait_ns = replica.cx.random(|stream| stream.between(every_ns / 2, every_ns * 3 / 2));
        while let Some(left_ns) = until.checked_sub(replica.cx.now()).filter(|left| *left > 0) {
            let batch = replica.cx.within(left_ns, replica.cx.recv_all());
            let Some(batch) = batch.await else { break };
            replica.serve(batch).await;
        }
        replica.store.expire_tombstones(until, |updates| {
            replica.neighbours.values().all(|neighbour| neighbour.settled.covers(updates))
        });
        replica.cx.send(*peer, Wire::Peer(replica.digest_for(*peer)));
    }
}

impl Replica {
    /// Integrates the shipments on the disk, in their original order.
    fn recover(&mut self) {
        self.durable = recover(&self.cx);
        for fact in self.durable.iter().flat_map(|shipment| self.store.integrate(shipment)) {
            self.cx.note(fact);
        }
        let updates = self.store.log().iter();
        let operations = updates.map(|update| update.tag.operation()).collect();
        self.cx.note(Fact::Recovered { operations });
    }

    /// Rebuilds the store from the durable shipments.
    fn rebuild(&mut self) {
        self.store = Store::new(self.behaviour, self.cx.id().0);
        for shipment in &self.durable {
            self.store.restore(shipment);
        }
        let updates = self.store.log().len();
        for neighbour in self.neighbours.values_mut() {
            neighbour.settled = VersionVector::default();
            neighbour.has_until = neighbour.has_until.min(updates);
            neighbour.sent_until = neighbour.sent_until.min(updates);
        }
    }

    async fn serve(&mut self, batch: Vec<(NodeId, Message)>) {
        let mut outcome = Outcome::default();
        for (from, message) in batch {
            match message {
                Wire::Request(request) => self.on_request(request, &mut outcome),
                Wire::Peer(Peer::Shipment(shipment)) => self.on_shipment(shipment, &mut outcome),
                Wire::Peer(Peer::Digest(digest, checksum)) => {
                    self.repair_fork(from, &digest, checksum);
                    self.on_digest(from, &digest, None);
                    outcome.digests.push(from);
                }
                Wire::Peer(Peer::MarkedDigest { vector, checksum, sent, heard }) => {
                    self.repair_fork(from, &vector, checksum);
                    self.neighbours.entry(from).and_modify(|neighbour| neighbour.heard = sent);
                    self.on_digest(from, &vector, Some(heard));
                    outcome.digests.push(from);
                }
                Wire::Response(_) => {}
            }
        }
        if !outcome.appended.is_empty() {
            self.cx.failpoint("replica.appended");
            if self.cx.sync().await.is_err() {
                // The disk has dropped the appended records, so the whole batch is discarded.
                self.rebuild();
                return;
            }
            self.durable.append(&mut outcome.appended);
        }
        self.publish(outcome);
    }

    /// Handles a request. A delayed duplicate of an earlier command gets no response: the client
    /// has moved on, and the replica cannot tell whether the command was accepted.
    fn on_request(&mut self, request: Arc<Request>, outcome: &mut Outcome) {
        let place =
            request.idempotency.map_or(Ordering::Greater, |identity| self.store.place(identity));
        let reply = match (request.function.as_str(), place) {
            ("read", _) => Reply::Ok(self.store.read(&request.key)),
            (_, Ordering::Less) => return,
            (_, Ordering::Equal) => Reply::Ok(Value::Nil),
            (_, Ordering::Greater) => match self.store.accept(&request, self.cx.wall()) {
                Ok(shipment) => {
                    outcome.accepted = true;
                    self.integrate(Arc::new(shipment), outcome);
                    Reply::Ok(Value::Nil)
                }
                Err(why) => Reply::Fail(why),
            },
        };
        outcome.answers.push((request, reply));
    }

    fn on_shipment(&mut self, shipment: Arc<Shipment>, outcome: &mut Outcome) {
        if !self.store.fits(&shipment) {
            self.cx.sometimes("a shipment leaves a gap");
        } else if self.store.is_news(&shipment) {
            self.integrate(shipment, outcome);
        }
    }

    fn integrate(&mut self, shipment: Arc<Shipment>, outcome: &mut Outcome) {
        self.cx.append(&shipment);
        outcome.facts.append(&mut self.store.integrate(&shipment));
        outcome.appended.push(shipment);
    }

    fn digest_for(&self, peer: NodeId) -> Peer {
        let vector = Arc::new(self.store.vector().clone());
        let checksum = self.store.checksum();
        if !self.behaviour.marks_digests {
            return Peer::Digest(vector, checksum);
        }
        let neighbour = &self.neighbours[&peer];
        let sent = Mark { rewinds: neighbour.rewinds, until: neighbour.sent_until };
        Peer::MarkedDigest { vector, checksum, sent, heard: neighbour.heard }
    }

    /// Sends all states to a peer that has other updates under the same numbers.
    fn repair_fork(&self, peer: NodeId, digest: &VersionVector, checksum: u64) {
        let is_forked = digest == self.store.vector() && checksum != self.store.checksum();
        // A state must not contain updates that the disk has not synced yet.
        if is_forked && self.behaviour.form == Form::States && self.cx.is_durable() {
            self.cx.send(peer, Wire::Peer(Peer::Shipment(Arc::new(self.store.ship_states()))));
        }
    }

    /// `reached` is the last of this replica's marks that the peer has received.
    fn on_digest(&mut self, from: NodeId, digest: &VersionVector, reached: Option<Mark>) {
        let Some(neighbour) = self.neighbours.get_mut(&from) else { return };
        if !digest.covers(&neighbour.has) {
            // The peer has lost updates, or the digest is an old one. Sending them again is safe in both cases.
            (neighbour.has_until, neighbour.sent_until) = (0, 0);
        }
        neighbour.has = digest.clone();
        if self.behaviour.expiry.is_some() && self.store.vector().covers(digest) {
            neighbour.settled.merge(digest);
        }
        let log = &self.store.log()[neighbour.has_until..];
        neighbour.has_until +=
            log.iter().take_while(|update| neighbour.has.contains(update.stamp.dot)).count();
        if let Some(mark) = reached {
            // Shipments after the mark may still be in the peer's queue. Sending them again would swamp it.
            let has_lost_some =
                mark.rewinds == neighbour.rewinds && neighbour.has_until < mark.until;
            if !has_lost_some {
                return;
            }
            neighbour.rewinds += 1;
        }
        neighbour.sent_until = neighbour.has_until;
    }

    /// Publishes the results of a batch that is durable.
    fn publish(&mut self, outcome: Outcome) {
        for fact in outcome.facts {
            self.cx.note(fact);
        }
        self.cx.failpoint("replica.durable");
        // A sum does not show which replica it came from, so its staleness needs this fact for reads, too.
        let has_sums = matches!(self.behaviour.kind, Kind::Cart | Kind::CratesCart | Kind::Counter);
        for (request, reply) in outcome.answers {
            if matches!(&reply, Reply::Ok(value) if has_sums || value.is_nil()) {
                self.cx.note(Fact::Acknowledged { operation: request.tag.operation() });
            }
            self.cx.respond(&request, reply);
        }
        self.cx.failpoint("replica.answered");
        let to = if outcome.accepted {
            self.neighbours.keys().copied().collect()
        } else {
            outcome.digests
        };
        for peer in to {
            // A state also contains the updates of earlier shipments. If one of those was lost, only the
            // past of a new update of this replica would show the peer the gap.
            let has_all_sent = |neighbour: &Neighbour| neighbour.sent_until <= neighbour.has_until;
            if outcome.accepted || self.neighbours.get(&peer).is_some_and(has_all_sent) {
                self.push(peer);
            }
        }
    }

    /// Sends a peer the updates that it may lack and that were not sent yet.
    fn push(&mut self, to: NodeId) {
        let Some(neighbour) = self.neighbours.get_mut(&to) else { return };
        let shipment = self.store.ship(neighbour.sent_until, &neighbour.has);
        neighbour.sent_until = self.store.log().len();
        if let Some(shipment) = shipment {
            self.cx.send(to, Wire::Peer(Peer::Shipment(Arc::new(shipment))));
        }
    }
}
