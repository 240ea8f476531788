//! The store: it keeps the balances, and refuses holders that have lost their locks.
//!
//! It keeps the highest token of each account on its disk, also that of a job that has only read. Otherwise a former holder
//! could still write between the read and the write of the next one.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Durable, Node, Recall, Sessions, State, calls, join};
use wrack_history::{Fact, SmolStr};
use wrack_sim::{Reply, Request};

use super::{Rules, Variant};

/// The token of each account that a job has locked.
pub type Tokens = Vec<(SmolStr, u64)>;

calls! {
    /// Returns balances. The read of a client has no tokens.
    pub Load { accounts: Vec<SmolStr>, tokens: Tokens } -> Result<Vec<i64>, Late>;
    /// Replaces balances. A retry gets the reply of the first attempt.
    pub Save { change: Change, tokens: Tokens } -> Result<Reply, Late>;
}

/// The job has lost a lock, and another one has used it since.
#[derive(Debug, Serialize, Deserialize)]
pub struct Late;

/// The result of a transfer, as its worker computed it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Change {
    pub request: Arc<Request>,
    /// The new balances; none if the payer has too little.
    pub balances: BTreeMap<SmolStr, i64>,
    pub reply: Reply,
}

#[derive(Default)]
struct Bank {
    balances: BTreeMap<SmolStr, i64>,
    highest: BTreeMap<SmolStr, u64>,
    sessions: Sessions,
    version: u64,
}

impl State for Bank {
    type Record = (Tokens, Option<Change>);
    type Outcome = ();

    fn apply(&mut self, (tokens, change): Self::Record, node: &Node) {
        self.highest.extend(tokens);
        let Some(Change { request, balances, reply }) = change else { return };
        self.sessions.remember(request.idempotency, &reply);
        if !balances.is_empty() {
            self.balances.extend(balances);
            self.version += 1;
            node.effect(request.tag, &request.key, &request.argument, self.version);
        }
    }
}

pub(super) async fn run(node: &Node, Rules { variant, balance, .. }: Rules) {
    let bank = Durable::recover(node, Bank::default());
    // This comparison is the fence.
    let are_outdated = |tokens: &Tokens| {
        tokens.iter().any(|(name, token)| bank.get().highest.get(name) > Some(token))
    };
    let is_late = |tokens: &Tokens| {
        let is_late = variant != Variant::NoToken && are_outdated(tokens);
        if is_late {
            node.sometimes("a late holder is refused");
        }
        is_late
    };
    join!(
        node.on(async |Load { accounts, tokens }, _| {
            if !tokens.is_empty() {
                let turn = bank.turn().await;
                if is_late(&tokens) {
                    return Some(Err(Late));
                }
                turn.write((tokens, None)).await?;
            }
            let of = |name| bank.get().balances.get(name).copied().unwrap_or(balance);
            Some(Ok(accounts.iter().map(of).collect()))
        }),
        node.on(async |Save { change, tokens }, worker| {
            let turn = bank.turn().await;
            if is_late(&tokens) {
                return Some(Err(Late));
            }
            if let Some(reply) = earlier_reply(&bank.get().sessions, &change.request) {
                node.sometimes("a retried transfer is recognised");
                return Some(Ok(reply));
            }
            turn.write((tokens.clone(), Some(change.clone()))).await?;
            node.failpoint("store.saved");
            for (resource, epoch) in tokens.into_iter().filter(|_| !change.balances.is_empty()) {
                node.note(Fact::Accepted { resource, epoch, writer: worker.0 });
            }
            Some(Ok(change.reply))
        }),
    );
}

fn earlier_reply(sessions: &Sessions, request: &Request) -> Option<Reply> {
    match sessions.recall(request.idempotency) {
        Recall::New => None,
        Recall::Answered(reply) => Some(reply.clone()),
        Recall::Superseded => Some(Reply::Unknown("the client has gone on".into())),
    }
}
