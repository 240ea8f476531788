//! The database: it applies each event once, however often the event arrives.
//!
//! The offset of each partition is in the same record as the effects. With a separate record for
//! the offset, or with the committed offset of the log alone, a crash between the two would lose
//! effects or repeat them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_design_kit::Table;
use wrack_sim::{FlowContext, NodeId, Reply, Wire};

use super::message::{Batch, Message, Peer};
use super::{Rules, Variant};
use crate::recover;

/// One record of the log: a transaction, with the offsets by which duplicates are recognised.
#[derive(Serialize, Deserialize)]
struct Record(Batch);

struct Database {
    cx: FlowContext<Message>,
    rules: Rules,
    table: Table,
    /// The offset of the last applied event of each partition.
    done: BTreeMap<u16, u64>,
    /// The number of effects, which is also the position of the last one.
    effects: u64,
}

/// The flow of the database: it processes one batch of messages at a time.
pub async fn database(cx: FlowContext<Message>, rules: Rules) {
    let (table, done) = (Table::default(), BTreeMap::new());
    let mut database = Database { cx, rules, table, done, effects: 0 };
    database.recover();
    loop {
        let messages = database.cx.recv_all().await;
        database.serve(messages).await;
    }
}

impl Database {
    fn recover(&mut self) {
        for record in recover::<Record>(&self.cx) {
            self.apply(&record);
        }
    }

    async fn serve(&mut self, messages: Vec<(NodeId, Message)>) {
        let (mut records, mut answers, mut reads) = (Vec::new(), Vec::new(), Vec::new());
        for (from, message) in messages {
            match message {
                Wire::Peer(Peer::Apply { number, batch }) => {
                    answers.push((from, number));
                    if !self.is_done(batch.partition, batch.last()) {
                        records.push(Record(batch));
                    }
                }
                Wire::Peer(Peer::Read(request)) => reads.push(request),
                _ => {}
            }
        }
        if !records.is_empty() {
            for record in &records {
                self.cx.append(record);
            }
            self.cx.failpoint("database.appended");
            if self.cx.sync().await.is_err() {
                // The events are neither applied nor confirmed, so a consumer sends them again.
                return;
            }
            for record in &records {
                self.apply(record);
            }
            self.cx.failpoint("database.synced");
        }
        for (consumer, number) in answers {
            self.cx.send(consumer, Wire::Peer(Peer::Applied { number }));
        }
        for request in reads {
            self.cx.respond(&request, Reply::Ok(self.table.read(&request.key)));
        }
    }

    /// Applies the events of a durable record, except those that an earlier record contains.
    fn apply(&mut self, Record(batch): &Record) {
        for (offset, event) in (batch.first..).zip(&batch.events) {
            if self.is_done(batch.partition, offset) {
                self.cx.sometimes("an event comes again and is recognised");
                continue;
            }
            self.done.insert(batch.partition, offset);
            self.table.apply(&event.function, &event.key, &event.argument);
            self.effects += 1;
            self.cx.effect(event.tag, &event.key, &event.argument, self.effects);
        }
    }

    fn is_done(&self, partition: u16, offset: u64) -> bool {
        self.rules.variant != Variant::NoDedupe
            && self.done.get(&partition).is_some_and(|done| offset <= *done)
    }
}
