//! The store: it keeps the balances, and refuses holders that have lost their locks.
//!
//! ```text
//! compare the tokens ─▶ append ─▶ sync ─▶ apply ─▶ answer
//! ```
//! It keeps the highest token of each account on its disk, also that of a job that has only read. Otherwise a former holder
//! could still write between the read and the write of the next one.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Recall, Sessions};
use wrack_history::{Fact, SmolStr};
use wrack_sim::{FlowContext, NodeId, Reply, Wire};

use super::message::{Answer, Change, Held, Message, Peer, Question};
use super::{Rules, Variant};
use crate::recover;

/// One record of the log; the state is a fold over them.
#[derive(Serialize, Deserialize)]
struct Record {
    /// Lower tokens are refused from here on.
    held: Vec<Held>,
    change: Option<Arc<Change>>,
}

struct Store {
    cx: FlowContext<Message>,
    /// The initial balance of every account.
    balance: i64,
    balances: BTreeMap<SmolStr, i64>,
    /// The highest token of each account.
    tokens: BTreeMap<SmolStr, u64>,
    sessions: Sessions,
    version: u64,
}

/// The store as a flow.
pub async fn store(cx: FlowContext<Message>, rules: Rules) {
    let fenced = rules.variant != Variant::NoToken;
    let mut this = Store {
        cx,
        balance: rules.balance,
        balances: BTreeMap::new(),
        tokens: BTreeMap::new(),
        sessions: Sessions::default(),
        version: 0,
    };
    recover(&this.cx).iter().for_each(|record| this.apply(record));
    loop {
        let (from, message) = this.cx.recv().await;
        let Wire::Peer(Peer::Ask { id, question, .. }) = message else {
            continue;
        };
        let answer = match question {
            Question::Load(_, held) | Question::Save(_, held) if fenced && this.is_late(&held) => {
                this.cx.sometimes("a late holder is refused");
                Some(Answer::Late)
            }
            Question::Load(names, held) => this.load(&names, held).await,
            Question::Save(change, held) => this.save(from, change, held).await,
            Question::Lock(_) => None,
        };
        if let Some(answer) = answer {
            this.cx.send(from, Wire::Peer(Peer::Answer { id, answer }));
        }
    }
}

impl Store {
    /// Whether a later holder has used one of these locks. This comparison is the fence.
    fn is_late(&self, held: &[Held]) -> bool {
        held.iter().any(|(name, token)| self.tokens.get(name).is_some_and(|last| token < last))
    }

    /// The balances; none if the disk fails.
    async fn load(&mut self, names: &[SmolStr], held: Vec<Held>) -> Option<Answer> {
        if !held.is_empty() {
            self.write(Record { held, change: None }).await?;
        }
        let balance = |name| self.balances.get(name).copied().unwrap_or(self.balance);
        Some(Answer::Loaded(names.iter().map(balance).collect()))
    }

    /// Replaces balances, unless the transfer is a retry. There is no answer if the disk fails.
    async fn save(&mut self, from: NodeId, change: Arc<Change>, held: Vec<Held>) -> Option<Answer> {
        let known = match self.sessions.recall(change.request.idempotency) {
            Recall::New => None,
            Recall::Answered(reply) => Some(reply.clone()),
            Recall::Superseded => Some(Reply::Unknown("the client has gone on".into())),
        };
        if let Some(reply) = known {
            self.cx.sometimes("a retried transfer is recognised");
            return Some(Answer::Saved(reply));
        }
        self.write(Record { held: held.clone(), change: Some(Arc::clone(&change)) }).await?;
        self.cx.failpoint("store.saved");
        for (resource, epoch) in held.into_iter().filter(|_| !change.balances.is_empty()) {
            self.cx.note(Fact::Accepted { resource, epoch, writer: from.0 });
        }
        Some(Answer::Saved(change.reply.clone()))
    }

    /// Makes a record durable, and then applies it. `None` if the disk fails.
    async fn write(&mut self, record: Record) -> Option<()> {
        self.cx.append(&record);
        self.cx.sync().await.ok()?;
        self.apply(&record);
        Some(())
    }

    fn apply(&mut self, record: &Record) {
        self.tokens.extend(record.held.iter().cloned());
        let Some(change) = &record.change else { return };
        self.sessions.remember(change.request.idempotency, &change.reply);
        self.balances.extend(change.balances.iter().cloned());
        if !change.balances.is_empty() {
            self.version += 1;
            let request = &change.request;
            self.cx.effect(request.tag, &request.key, &request.argument, self.version);
        }
    }
}
