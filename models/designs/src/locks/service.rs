//! The lock service: a queue for each lock, whose first job holds it.
//!
//! ```text
//! a   job 5, token 7 │ job 9 │ job 6        job 5 is silent for `ttl`:   job 9, token 8 │ job 6
//! ```
//! Holders and waiting jobs are treated alike: each must be heard of in time, or it leaves all queues. Queues are only in
//! memory. A token begins with the number of the boot, which is durable before it is used, so tokens rise across restarts.

use std::collections::{BTreeMap, VecDeque};

use wrack_history::SmolStr;
use wrack_sim::{FlowContext, NodeId, Wire};

use super::message::{Answer, Message, Peer, Question};
use super::{Rules, Variant};

/// The cell that holds the number of the last boot.
const BOOT: &str = "boot";

/// A job in the queue of a lock.
struct Claim {
    job: u64,
    /// The worker, and the number of its last question.
    asked: (NodeId, u64),
    /// Present once the job holds the lock.
    token: Option<u64>,
}

struct Service {
    cx: FlowContext<Message>,
    queues: BTreeMap<SmolStr, VecDeque<Claim>>,
    /// When each job was last heard of.
    heard: BTreeMap<u64, u64>,
    token: u64,
}

/// The lock service as a flow.
pub async fn service(cx: FlowContext<Message>, rules: Rules) {
    let ttl_ns = rules.ttl;
    let boot = next_boot(&cx, ttl_ns / 10).await;
    if boot > 1 {
        // Jobs may still hold locks from before, until they have run out.
        cx.sleep(ttl_ns).await;
    }
    let (queues, heard) = (BTreeMap::new(), BTreeMap::new());
    let mut this = Service { cx, queues, heard, token: boot << 32 };
    loop {
        if let Some((from, Wire::Peer(peer))) = this.cx.within(ttl_ns / 10, this.cx.recv()).await {
            this.receive(from, peer);
        }
        if rules.variant != Variant::NoTtl {
            this.end_silent_jobs(ttl_ns);
        }
    }
}

async fn next_boot(cx: &FlowContext<Message>, pause_ns: u64) -> u64 {
    let last: Option<u64> = cx.cell(BOOT).expect("the disk of the lock service is sound");
    let boot = last.unwrap_or(0) + 1;
    loop {
        cx.put(BOOT, &boot);
        if cx.sync().await.is_ok() {
            return boot;
        }
        cx.sleep(pause_ns).await;
    }
}

impl Service {
    fn receive(&mut self, from: NodeId, peer: Peer) {
        match peer {
            Peer::Ask { id, job, question: Question::Lock(name) } => {
                self.heard.insert(job, self.cx.now());
                let queue = self.queues.entry(name.clone()).or_default();
                match queue.iter_mut().find(|claim| claim.job == job) {
                    Some(claim) => claim.asked = (from, id),
                    None => queue.push_back(Claim { job, asked: (from, id), token: None }),
                }
                if queue.len() > 1 {
                    self.cx.sometimes("a lock has a queue");
                }
                self.grant(&name);
            }
            Peer::Renew { job } => {
                let now_ns = self.cx.now();
                self.heard.entry(job).and_modify(|heard_ns| *heard_ns = now_ns);
            }
            Peer::Unlock { job } => self.end(job),
            _ => {}
        }
    }

    /// Tells the first job in the queue that it holds the lock. It may be told several times.
    fn grant(&mut self, name: &SmolStr) {
        let Some(claim) = self.queues.get_mut(name).and_then(VecDeque::front_mut) else {
            return;
        };
        if claim.token.is_none() {
            self.token += 1;
        }
        let answer = Answer::Locked(*claim.token.get_or_insert(self.token));
        let (worker, id) = claim.asked;
        self.cx.send(worker, Wire::Peer(Peer::Answer { id, answer }));
    }

    /// Removes a job from all queues.
    fn end(&mut self, job: u64) {
        self.heard.remove(&job);
        let mut left = Vec::new();
        for (name, queue) in &mut self.queues {
            let before = queue.len();
            queue.retain(|claim| claim.job != job);
            if queue.len() < before {
                left.push(name.clone());
            }
        }
        left.iter().for_each(|name| self.grant(name));
    }

    fn end_silent_jobs(&mut self, ttl_ns: u64) {
        let now_ns = self.cx.now();
        let silent = self.heard.iter().filter(|(_, heard_ns)| now_ns >= **heard_ns + ttl_ns);
        for job in silent.map(|(job, _)| *job).collect::<Vec<_>>() {
            self.cx.sometimes("a lock runs out");
            self.end(job);
        }
    }
}
