//! The retry budget: a token bucket that limits retries and hedges.
//!
//! As in Finagle's `RetryBudget`, each new request deposits a fraction of a token, each retry costs a whole one, and clients
//! can share a bucket. As in gRPC's retry throttling, the bucket has a fixed size.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// One token, in the millionths that the balance counts.
const TOKEN: u64 = 1_000_000;
const BALANCE_MAX: u64 = 10 * TOKEN;

/// A bucket of tokens. Its clones share the balance.
#[derive(Clone, Debug)]
pub struct RetryBudget {
    deposit: u64,
    balance: Arc<AtomicU64>,
}

impl RetryBudget {
    /// A budget of this many retries per million requests. It starts full, so that an early outage is like a late one.
    pub fn new(per_million: u32) -> Self {
        let balance = if per_million == 0 { 0 } else { BALANCE_MAX };
        Self { deposit: per_million.into(), balance: Arc::new(AtomicU64::new(balance)) }
    }

    /// Changes the number of retries per million requests. A share of 0 also empties the bucket.
    pub(super) fn set_share(&mut self, per_million: u32) {
        self.deposit = per_million.into();
        if per_million == 0 {
            self.balance.store(0, Ordering::Relaxed);
        }
    }

    /// Adds the share of a token that a new request earns.
    pub fn deposit(&self) {
        self.update(|balance| Some((balance + self.deposit).min(BALANCE_MAX)));
    }

    /// Pays for a retry. Returns `false` if there is no whole token.
    pub fn withdraw(&self) -> bool {
        self.update(|balance| balance.checked_sub(TOKEN))
    }

    fn update(&self, change: impl FnMut(u64) -> Option<u64>) -> bool {
        self.balance.try_update(Ordering::Relaxed, Ordering::Relaxed, change).is_ok()
    }
}
