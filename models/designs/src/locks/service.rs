//! The lock service: a queue for each lock, whose first job holds it.
//!
//! ```text
//! a   job 5, token 7 │ job 9 │ job 6        job 5 is silent for `ttl`:   job 9, token 8 │ job 6
//! ```
//! Holders and waiting jobs are treated alike: each must be heard of in time, or it leaves all queues. Queues are only in
//! memory. A token begins with the number of the boot, which is durable before it is used, so tokens rise across restarts.

use std::cell::RefCell;
use std::collections::BTreeMap;

use wrack_design_kit::{Node, calls, join};
use wrack_history::SmolStr;

use super::{Rules, Variant};

// A job is one attempt to carry out a transfer.
calls! {
    /// Adds the job to the queue of a lock, and returns its token once it holds the lock.
    pub Lock { job: u64, name: SmolStr } -> u64;
    /// A notice that the job still works, or waits.
    pub Renew { job: u64 } -> ();
    /// A notice that the job is over.
    pub Unlock { job: u64 } -> ();
}

/// A job in a queue. Its token is drawn when it enters, so tokens rise along each queue.
struct Claim {
    job: u64,
    token: u64,
}

#[derive(Default)]
struct Queues {
    claims: BTreeMap<SmolStr, Vec<Claim>>,
    /// When each job was last heard of.
    heard: BTreeMap<u64, u64>,
    token: u64,
}

impl Queues {
    /// Adds a job to a queue unless it is there, and returns its token.
    fn enter(&mut self, Lock { job, name }: &Lock, node: &Node) -> u64 {
        self.heard.insert(*job, node.now());
        let queue = self.claims.entry(name.clone()).or_default();
        if let Some(claim) = queue.iter().find(|claim| claim.job == *job) {
            return claim.token;
        }
        if !queue.is_empty() {
            node.sometimes("a lock has a queue");
        }
        self.token += 1;
        queue.push(Claim { job: *job, token: self.token });
        self.token
    }

    fn end(&mut self, job: u64) {
        self.heard.remove(&job);
        self.claims.values_mut().for_each(|queue| queue.retain(|claim| claim.job != job));
    }

    fn silent_jobs(&self, node: &Node, ttl_ns: u64) -> Vec<u64> {
        let silent = self.heard.iter().filter(|(_, heard_ns)| node.now() >= **heard_ns + ttl_ns);
        silent.map(|(job, _)| *job).collect()
    }

    fn end_silent_jobs(&mut self, node: &Node, ttl_ns: u64) {
        for job in self.silent_jobs(node, ttl_ns) {
            node.sometimes("a lock runs out");
            self.end(job);
        }
    }
}

pub(super) async fn run(node: &Node, Rules { variant, ttl, .. }: Rules) {
    let boot = next_boot(node, ttl / 10).await;
    if boot > 1 {
        // Jobs may still hold locks from before, until they have run out.
        node.sleep(ttl).await;
    }
    let queues = RefCell::new(Queues { token: boot << 32, ..Queues::default() });
    join!(
        node.every(ttl / 10, async || if variant != Variant::NoTtl {
            queues.borrow_mut().end_silent_jobs(node, ttl);
        }),
        node.on(async |lock: Lock, _| {
            let token = queues.borrow_mut().enter(&lock, node);
            let first = || queues.borrow().claims[&lock.name].first().map(|claim| claim.token);
            // The worker repeats its call, so this one need not wait for ever.
            node.within(ttl, node.until(|| first().is_none_or(|first| first >= token))).await;
            first().filter(|first| *first == token)
        }),
        node.on(async |Renew { job }, _| {
            *queues.borrow_mut().heard.get_mut(&job)? = node.now();
            None
        }),
        node.on(async |Unlock { job }, _| {
            queues.borrow_mut().end(job);
            None
        }),
    );
}

async fn next_boot(node: &Node, pause_ns: u64) -> u64 {
    let last: Option<u64> = node.cell("boot").expect("the disk of the lock service is sound");
    let boot = last.unwrap_or(0) + 1;
    loop {
        node.put("boot", &boot);
        if node.sync().await.is_ok() {
            return boot;
        }
        node.sleep(pause_ns).await;
    }
}
