//! The service: it turns commands into events, and chooses the partition of each.
//!
//! One consumer at a time reads a partition, in order. So events that must stay in order belong in
//! one partition, and the key identifies them.

use wrack_design_kit::{is_read, keyed, own_key};
use wrack_history::SmolStr;
use wrack_sim::chance::Digest;
use wrack_sim::{FlowContext, Wire};

use super::message::{Message, Peer};
use super::{DATABASE, LOG, Rules, Variant};

/// The flow of the service. It is stateless: the log and the database answer its clients.
pub async fn service(cx: FlowContext<Message>, rules: Rules) {
    loop {
        let (_, Wire::Request(request)) = cx.recv().await else {
            continue;
        };
        if is_read(&request.function) {
            cx.send(DATABASE, Wire::Peer(Peer::Read(request)));
            continue;
        }
        let partition = if rules.variant == Variant::RandomPartition {
            cx.random(|stream| stream.below(rules.partitions as u64)) as u16
        } else {
            partition_of(&request.key, rules.partitions as u16)
        };
        let request = keyed(request, || own_key(cx.random(|stream| stream.word()), 0));
        cx.send(LOG, Wire::Peer(Peer::Append(partition, request)));
    }
}

fn partition_of(key: &SmolStr, partitions: u16) -> u16 {
    (Digest::of(key) % u64::from(partitions)) as u16
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::partition_of;

    #[test]
    fn keys_are_spread_and_each_has_one_partition() {
        let partition = |key: u32| partition_of(&format!("k{key}").into(), 4);
        let all: BTreeSet<u16> = (0..100).map(partition).collect();
        assert_eq!(all, (0..4).collect());
        assert_eq!(partition(7), partition(7));
    }
}
