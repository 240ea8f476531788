//! Finds a message that a later one has overtaken.

use wrack_history::extent::Census;
use wrack_history::sort::OrderBy;
use wrack_history::{Conflict, Operation};

use super::messages::Queue;
use super::violations::Finding;
use crate::explanation::Wording;
use crate::support::words::{done_at, short, within};

/// The publish and the receive of one message.
type Way<'a> = (&'a Operation, &'a Operation);

impl<'a> Queue<'a> {
    pub(super) fn reordered(&self, census: &mut Census) -> Option<Finding> {
        let mut overtaken = self.overtaken();
        overtaken.order_by(|[_, (_, receive)]| receive.complete);
        // The earliest receives with an unknown outcome take the messages that were overtaken first.
        let is_taken = |at: usize, by: &Operation| {
            let taker = self.unknown.get(if self.conventions.has_batches { 0 } else { at });
            taker.is_some_and(|taker| !by.precedes(taker))
        };
        let proven = (0..overtaken.len()).filter(|at| !is_taken(*at, overtaken[*at][1].1));
        let proven = Vec::from_iter(proven.map(|at| overtaken[at]));
        proven.iter().for_each(|[(_, receive), _]| census.note_at(receive.complete.ns));
        let [(publish, receive), (later, earlier)] = *proven.first()?;
        let (first, second) = (short(&publish.argument), short(&later.argument));
        let explanation = Wording::new(
            "Reordered messages",
            format!(
                "{first}{} was published before {second} but delivered after it",
                within(receive)
            ),
        )
        .with_proof(format!(
            "{first} was first received at {}, and {second} at {}",
            done_at(receive),
            done_at(earlier)
        ));
        Some(Finding::anomaly(
            explanation,
            &[receive, earlier, publish, later],
            Conflict::between(earlier, publish),
        ))
    }

    /// Each message that was overtaken, with the later message that was received first.
    fn overtaken(&self) -> Vec<[Way<'a>; 2]> {
        let published = self.messages.values().filter(|message| message.initial == 0);
        let ways = published.filter_map(|message| {
            let receives = message.receipts.iter().map(|receipt| receipt.receive);
            Some((*message.publishes.first()?, receives.min_by_key(|receive| receive.complete)?))
        });
        // For each position, the way from there on whose message was received first.
        let mut earliest: Vec<Way<'a>> = ways.collect();
        earliest.order_by(|(publish, _)| publish.invoke);
        let begins: Vec<_> = earliest.iter().map(|(publish, _)| publish.invoke).collect();
        for at in (1..earliest.len()).rev() {
            if earliest[at].1.complete < earliest[at - 1].1.complete {
                earliest[at - 1] = earliest[at];
            }
        }
        let overtaken = self.messages.values().filter_map(|message| {
            let publish = message.confirmed().min_by_key(|publish| publish.complete)?;
            let receive = message.receipts.first()?.receive;
            let later = *earliest.get(begins.partition_point(|begin| *begin < publish.complete))?;
            later.1.precedes(receive).then_some([(publish, receive), later])
        });
        overtaken.collect()
    }
}
