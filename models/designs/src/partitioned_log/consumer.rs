//! A consumer: it fetches events, sends them to the database, and commits its offset to the log.
//!
//! ```text
//! fetch ─▶ apply, and wait for the database ─▶ commit the offset
//! ```
//! The consumer commits the offset after the work. If it is interrupted in between, the next owner
//! of the partition fetches the events again. In the reverse order they would never be processed.

use wrack_sim::FlowContext;

use super::message::{Batch, Message, Peer};
use super::{DATABASE, LOG, Rules, Variant};
use crate::ask::ask;

pub async fn consumer(cx: FlowContext<Message>, rules: Rules) {
    loop {
        let batches = fetch(&cx).await;
        if batches.is_empty() {
            cx.sleep(rules.poll).await;
        }
        for batch in batches {
            cx.failpoint("consumer.fetched");
            if rules.variant == Variant::CommitFirst {
                commit(&cx, &batch).await;
                cx.failpoint("consumer.halfway");
                apply(&cx, batch).await;
            } else if apply(&cx, batch.clone()).await {
                cx.failpoint("consumer.halfway");
                commit(&cx, &batch).await;
            }
        }
    }
}

/// Fetches events; none if there are none or the log does not respond.
async fn fetch(cx: &FlowContext<Message>) -> Vec<Batch> {
    let batches = ask(
        cx,
        LOG,
        |number| Peer::Fetch { number },
        |asked, peer| match peer {
            Peer::Fetched { number, batches } if number == asked => Some(batches),
            _ => None,
        },
    );
    batches.await.unwrap_or_default()
}

/// Sends events to the database. Returns whether it has confirmed them.
async fn apply(cx: &FlowContext<Message>, batch: Batch) -> bool {
    let applied = ask(
        cx,
        DATABASE,
        |number| Peer::Apply { number, batch },
        |asked, peer| matches!(peer, Peer::Applied { number } if number == asked).then_some(()),
    );
    applied.await.is_some()
}

/// Commits the offset of a batch. If the message is lost, the events are fetched again.
async fn commit(cx: &FlowContext<Message>, batch: &Batch) {
    let (partition, offset) = (batch.partition, batch.last());
    let committed = ask(
        cx,
        LOG,
        |number| Peer::Commit { number, partition, offset },
        |asked, peer| matches!(peer, Peer::Committed { number } if number == asked).then_some(()),
    );
    committed.await;
}
