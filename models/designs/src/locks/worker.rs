//! A worker: it moves money between two accounts while it holds the locks of both. It has one job at a time.

use std::cell::Cell;
use std::sync::Arc;

use wrack_design_kit::{DONE, Node, is_read, join};
use wrack_history::{SmolStr, Value};
use wrack_sim::{Reply, Request};

use super::service::{Lock, Renew, Unlock};
use super::store::{Change, Late, Load, Save, Tokens};
use super::{Rules, SERVICE, STORE, Variant};

pub(super) async fn run(node: &Node, Rules { variant, ttl, .. }: Rules) {
    let (busy, current) = (wrack_design_kit::Lock::default(), Cell::new(None));
    let transfer = async |transfer: Transfer| loop {
        let job = node.random(|stream| stream.word());
        current.set(Some(job));
        let tokens = lock(node, job, transfer.order(variant)).await;
        let saved = transfer.execute(node, tokens).await;
        current.set(None);
        node.tell(SERVICE, &Unlock { job });
        if let Ok(reply) = saved {
            return reply;
        }
    };
    join!(
        node.every(ttl / 10, async || current.get().map(|job| node.tell(SERVICE, &Renew { job }))),
        node.serve(async |request| {
            let _busy = busy.take_or_shed(node, 0).await?;
            let reply = match (request.argument.as_list(), is_read(&request.function)) {
                (Some(accounts), true) => read(node, &request, accounts).await?,
                (Some([from, to, Value::Integer(amount @ 1..)]), false) if from != to => {
                    let (accounts, amount) = ([from, to].map(|one| name(&request, one)), *amount);
                    transfer(Transfer { request, accounts, amount }).await
                }
                _ => Reply::Fail("a transfer takes [from, to, amount], a read its accounts".into()),
            };
            Some(reply)
        }),
    );
}

/// The name of an account and its lock. Each key is a bank of its own.
fn name(request: &Request, account: &Value) -> SmolStr {
    format!("{}/{account}", request.key).into()
}

async fn read(node: &Node, request: &Request, accounts: &[Value]) -> Option<Reply> {
    let names = accounts.iter().map(|account| name(request, account)).collect();
    let balances =
        node.insist(STORE, Load { accounts: names, tokens: Tokens::new() }).await.ok()?;
    let pairs = accounts.iter().cloned().zip(balances);
    Some(Reply::Ok(Value::list(pairs.map(|(one, balance)| Value::pair(one, balance.into())))))
}

async fn lock(node: &Node, job: u64, [first, second]: [SmolStr; 2]) -> Tokens {
    let first_token = node.insist(SERVICE, Lock { job, name: first.clone() }).await;
    node.failpoint("worker.locked_one");
    let second_token = node.insist(SERVICE, Lock { job, name: second.clone() }).await;
    node.failpoint("worker.locked");
    vec![(first, first_token), (second, second_token)]
}

struct Transfer {
    request: Arc<Request>,
    /// The payer and the payee.
    accounts: [SmolStr; 2],
    amount: i64,
}

impl Transfer {
    fn order(&self, variant: Variant) -> [SmolStr; 2] {
        let mut order = self.accounts.clone();
        if variant != Variant::Unordered {
            order.sort_unstable();
        }
        order
    }

    /// Reads both balances, and replaces them.
    async fn execute(&self, node: &Node, tokens: Tokens) -> Result<Reply, Late> {
        let load = Load { accounts: self.accounts.to_vec(), tokens: tokens.clone() };
        let old = node.insist(STORE, load).await?;
        let new = [old[0] - self.amount, old[1] + self.amount];
        let (balances, reply) = match new[0] < 0 {
            true => (Default::default(), Reply::Ok(false.into())),
            false => (self.accounts.iter().cloned().zip(new).collect(), DONE),
        };
        let change = Change { request: Arc::clone(&self.request), balances, reply };
        // The locks can run out between their last renewal and this write. Only the tokens close that gap.
        node.failpoint("worker.before_save");
        node.insist(STORE, Save { change, tokens }).await
    }
}
