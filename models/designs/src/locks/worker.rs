//! A worker: it moves money between two accounts while it holds the locks of both.
//!
//! ```text
//! Lock a ─▶ Lock b ─▶ Load ─▶ compute ─▶ Save ─▶ Unlock ─▶ answer
//!    ▲                  └── late ──┴───────┘
//!    └──────────────────────┘
//! ```
//! It carries out one request after the other. Requests that arrive meanwhile wait.

use std::collections::VecDeque;
use std::sync::Arc;

use wrack_design_kit::{is_read, keyed, own_key};
use wrack_history::{SmolStr, Value};
use wrack_sim::{FlowContext, NodeId, Reply, Request, Wire};

use super::message::{Answer, Change, Held, Message, Peer, Question};
use super::{Rules, SERVICE, STORE, Variant};

struct Worker {
    cx: FlowContext<Message>,
    /// Interval at which it renews its locks, and repeats a question without an answer.
    renew_ns: u64,
    waiting: VecDeque<Arc<Request>>,
}

/// A worker as a flow.
pub async fn worker(cx: FlowContext<Message>, rules: Rules) {
    let mut this = Worker { cx, renew_ns: rules.ttl / 10, waiting: VecDeque::new() };
    loop {
        let request = this.next().await;
        let Some(accounts) = accounts(&request) else {
            let why = "a transfer takes [from, to, amount], a read its accounts";
            this.cx.respond(&request, Reply::Fail(why.into()));
            continue;
        };
        let reply = match is_read(&request.function) {
            true => this.read(&request, accounts).await,
            false => {
                let mut order = accounts.clone();
                if rules.variant != Variant::Unordered {
                    order.sort_unstable();
                }
                this.transfer(&request, &accounts, &order).await
            }
        };
        this.cx.respond(&request, reply);
    }
}

/// The accounts of a request. Each key is a bank of its own.
fn accounts(request: &Request) -> Option<Vec<SmolStr>> {
    let accounts = match request.argument.as_list()? {
        accounts if is_read(&request.function) => accounts,
        [from, to, Value::Integer(1..)] if from != to => &request.argument.as_list()?[..2],
        _ => return None,
    };
    Some(accounts.iter().map(|account| format!("{}/{account}", request.key).into()).collect())
}

impl Worker {
    async fn next(&mut self) -> Arc<Request> {
        loop {
            if let Some(request) = self.waiting.pop_front() {
                return keyed(request, || own_key(self.cx.random(|stream| stream.word()), 0));
            }
            if let (_, Wire::Request(request)) = self.cx.recv().await {
                self.waiting.push_back(request);
            }
        }
    }

    async fn read(&mut self, request: &Request, accounts: Vec<SmolStr>) -> Reply {
        let Answer::Loaded(balances) =
            self.ask(STORE, 0, Question::Load(accounts, Vec::new())).await
        else {
            unreachable!("a read holds no lock that it could lose");
        };
        let named = request.argument.as_list().unwrap_or_default().iter().cloned().zip(balances);
        Reply::Ok(Value::list(named.map(|(account, balance)| Value::pair(account, balance.into()))))
    }

    /// Tries until it has kept its locks to the end.
    async fn transfer(
        &mut self,
        request: &Arc<Request>,
        accounts: &[SmolStr],
        order: &[SmolStr],
    ) -> Reply {
        loop {
            let job = self.cx.random(|stream| stream.word());
            let held = self.lock(job, order).await;
            let reply = self.change(job, request, accounts, held).await;
            self.cx.send(SERVICE, Wire::Peer(Peer::Unlock { job }));
            if let Some(reply) = reply {
                return reply;
            }
        }
    }

    async fn lock(&mut self, job: u64, order: &[SmolStr]) -> Vec<Held> {
        let mut held = Vec::new();
        for name in order {
            if !held.is_empty() {
                self.cx.failpoint("worker.locked_one");
            }
            if let Answer::Locked(token) =
                self.ask(SERVICE, job, Question::Lock(name.clone())).await
            {
                held.push((name.clone(), token));
            }
        }
        self.cx.failpoint("worker.locked");
        held
    }

    /// Reads both balances and replaces them; `None` if another job has the locks by now.
    async fn change(
        &mut self,
        job: u64,
        request: &Arc<Request>,
        accounts: &[SmolStr],
        held: Vec<Held>,
    ) -> Option<Reply> {
        let load = Question::Load(accounts.to_vec(), held.clone());
        let Answer::Loaded(balances) = self.ask(STORE, job, load).await else { return None };
        let change = Arc::new(compute(request, accounts, &balances));
        // The locks can run out between their last renewal and this write. Only the tokens close that gap.
        self.cx.failpoint("worker.before_save");
        match self.ask(STORE, job, Question::Save(change, held)).await {
            Answer::Saved(reply) => Some(reply),
            _ => None,
        }
    }

    /// Repeats a question until it is answered, and renews the locks of the job meanwhile.
    async fn ask(&mut self, to: NodeId, job: u64, question: Question) -> Answer {
        let id = self.cx.random(|stream| stream.word());
        loop {
            self.cx.send(SERVICE, Wire::Peer(Peer::Renew { job }));
            self.cx.send(to, Wire::Peer(Peer::Ask { id, job, question: question.clone() }));
            let cx = self.cx.clone();
            if let Some(answer) = cx.within(self.renew_ns, self.answer(id)).await {
                return answer;
            }
        }
    }

    async fn answer(&mut self, asked: u64) -> Answer {
        loop {
            match self.cx.recv().await.1 {
                Wire::Peer(Peer::Answer { id, answer }) if id == asked => return answer,
                Wire::Request(request) => self.waiting.push_back(request),
                _ => {}
            }
        }
    }
}

fn compute(request: &Arc<Request>, accounts: &[SmolStr], balances: &[i64]) -> Change {
    let amount = request.argument.as_list().and_then(|list| list[2].as_integer()).unwrap_or(0);
    let (from, to) = (balances[0] - amount, balances[1] + amount);
    let request = Arc::clone(request);
    match from < 0 {
        true => Change { request, balances: Vec::new(), reply: Reply::Ok(false.into()) },
        false => {
            let balances = accounts.iter().cloned().zip([from, to]).collect();
            Change { request, balances, reply: Reply::Ok(Value::Nil) }
        }
    }
}
