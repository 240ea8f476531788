//! The keys that a broken variant handles differently from the correct design. Only its [marks](wrack_sim::flaw) use this.

use wrack_history::SmolStr;

use super::Store;
use crate::crdt::message::{Change, Shipment, Update};
use crate::crdt::object::{Kind, Object};

impl Store {
    /// The keys that get a wrong value if this shipment is integrated next.
    pub fn mishandled_keys(&self, shipment: &Shipment) -> Vec<SmolStr> {
        let is_own = shipment.updates.iter().all(|update| update.stamp.dot.replica == self.id);
        let states = shipment
            .states
            .iter()
            .filter(|(key, state)| !is_own && self.merges_wrongly(key, state));
        let updates =
            shipment.updates.iter().filter(|update| self.applies_wrongly(update, shipment));
        states.map(|(key, _)| key).chain(updates.map(|update| &update.key)).cloned().collect()
    }

    /// The keys whose states this outgoing shipment carries without tombstones that a peer may still need.
    pub fn keys_stripped_early(&self, shipment: &Shipment) -> Vec<SmolStr> {
        let is_stripped = |(key, state): &&(SmolStr, Object)| {
            self.expires_early() && *state != self.objects[key].object
        };
        shipment.states.iter().filter(is_stripped).map(|(key, _)| key.clone()).collect()
    }

    fn expires_early(&self) -> bool {
        self.behaviour.expiry.is_some_and(|expiry| !expiry.waits_for_peers)
    }

    fn merges_wrongly(&self, key: &str, theirs: &Object) -> bool {
        let Some(entry) = self.objects.get(key) else { return false };
        let mut correct = entry.object.clone();
        correct.merge(theirs);
        let mut actual = entry.object.clone();
        (self.behaviour.merge)(&mut actual, theirs);
        if self.expires_early() {
            self.tombstones.admit(key, &mut actual, theirs);
        }
        actual.read() != correct.read()
    }

    fn applies_wrongly(&self, update: &Update, shipment: &Shipment) -> bool {
        let is_known = self.vector.contains(update.stamp.dot);
        if is_known && !self.behaviour.no_dedupe {
            return false;
        }
        let is_own = update.stamp.dot.replica == self.id;
        let before =
            shipment.updates.iter().take_while(|other| other.stamp.dot != update.stamp.dot);
        let mut earlier = self.log.iter().chain(before).filter(|other| other.key == update.key);
        if self.behaviour.wall_clock {
            return is_own && earlier.any(|other| other.stamp.time > update.stamp.time);
        }
        // These two types go wrong when they meet an update that the writer had not seen.
        if matches!(self.behaviour.kind, Kind::Placed | Kind::Scalar) {
            return earlier.any(|other| !update.past.contains(other.stamp.dot));
        }
        match &update.change {
            Change::Operation(_) => is_known,
            Change::Delta(delta) => !is_own && self.merges_wrongly(&update.key, delta),
            Change::InState => false,
        }
    }
}
