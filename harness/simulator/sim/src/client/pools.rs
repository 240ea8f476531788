//! Connection pools: what clients have learnt about their servers.
//!
//! Clients in the same place share one pool for each of their nearest servers, like users behind a load balancer. Each pool
//! gets an equal share of the requests and fails over by itself, so neither the load of a server nor the cost of an outage
//! depends on the number of clients.
//!
//! ```text
//! clients  |    1    |    2    |    3    |    4    |    5    |
//! pools    |       n1       |       n2      |       n3       |
//! ```
//!
//! A request gets a position in its client's part of this line, and goes to the pool below it. Each client therefore uses
//! as few pools as possible, and its sessions stay long enough to test session guarantees.
//!
//! A client that shares nothing has a single pool of its own.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use wrack_history::load_shape::Arrivals;

use super::{ClientPlan, Home};
use crate::chance::{finish, scale};

/// 2^64 divided by the golden ratio. Its multiples cover the range of a word evenly.
const GOLDEN_STEP: u64 = 0x9e37_79b9_7f4a_7c15;

/// What the requests of one pool have learnt. Servers are positions in the plan's `entries`.
#[derive(Debug)]
pub(super) struct Pool {
    /// The server that receives the next operation.
    pub target: usize,
    /// The number of the latest attempt that has chosen `target`. Earlier attempts know less.
    pub target_attempt: u64,
    /// The number of attempts so far.
    pub attempts: u64,
    pub home: Option<Home>,
    /// The latest attempt that each server has served, for writes and for reads. Empty unless the pool is shared.
    served: Vec<[u64; 2]>,
}

impl Pool {
    fn new(target: usize, home: Option<Home>, served: Vec<[u64; 2]>) -> Mutex<Self> {
        Mutex::new(Self { target, target_attempt: 0, attempts: 0, home, served })
    }

    /// Notes that a server has served the attempt with this number.
    pub(crate) fn note_served(&mut self, server: usize, is_read: bool, attempt: u64) {
        if let Some(served) = self.served.get_mut(server) {
            let latest = &mut served[usize::from(is_read)];
            *latest = attempt.max(*latest);
        }
    }

    /// Whether a server has served a later attempt than this one. One lost message then says nothing about its health.
    pub fn has_served_since(&self, server: usize, is_read: bool, attempt: u64) -> bool {
        self.served.get(server).is_some_and(|served| served[usize::from(is_read)] > attempt)
    }
}

/// The pools of one client.
#[derive(Clone, Debug)]
pub struct Pools {
    pools: Arc<[Mutex<Pool>]>,
    /// Absent if the client shares nothing.
    part: Option<Part>,
}

/// A client's part of the requests that go to shared pools.
#[derive(Clone, Copy, Debug)]
struct Part {
    index: usize,
    clients: usize,
    arrivals: Arrivals,
}

/// Where a request goes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Placement {
    pub pool: usize,
    /// Its position within a shared pool, as a fraction of 2^64. It picks among servers that are equally near.
    pub position: Option<u64>,
}

impl Placement {
    /// One of `count` equivalent choices; `None` unless the pool is shared.
    pub fn pick(self, count: usize) -> Option<usize> {
        self.position.map(|position| scale(position, count as u64) as usize)
    }
}

impl Pools {
    /// The pools of each of `clients` clients that share them. `tier_ends` divides their entries into servers that are
    /// equally near. Each pool returns to its own server after a failure.
    pub fn shared(
        clients: usize,
        tier_ends: &[usize],
        arrivals: Arrivals,
    ) -> impl Iterator<Item = Self> + use<> {
        let servers = tier_ends[tier_ends.len() - 1];
        let pool = |server| {
            Pool::new(server, Some(Home::in_tiers(server, tier_ends)), vec![[0; 2]; servers])
        };
        let pools: Arc<[_]> = (0..tier_ends[0]).map(pool).collect();
        (0..clients).map(move |index| Self {
            pools: Arc::clone(&pools),
            part: Some(Part { index, clients, arrivals }),
        })
    }

    /// The shared pools that a plan names, or else a new pool that starts with the server at the client's own index.
    pub(super) fn from_plan(plan: &ClientPlan) -> Self {
        if let Some(shared) = &plan.operations.options().pools {
            return shared.clone();
        }
        let target = plan.client as usize % plan.entries.len();
        Self { pools: Arc::new([Pool::new(target, Home::from_plan(plan), Vec::new())]), part: None }
    }

    /// Places the operation with this number.
    pub(super) fn place(&self, seed: u64, client: u32, number: u32) -> Placement {
        let Some(Part { index, clients, arrivals }) = self.part else {
            return Placement::default();
        };
        // A random split keeps Poisson arrivals Poisson at each server, but it would add bursts to even arrivals.
        let fraction = match arrivals {
            Arrivals::Even => u64::from(number).wrapping_mul(GOLDEN_STEP),
            Arrivals::Poisson => {
                finish(finish(seed) ^ finish(u64::from(client) << 32 | u64::from(number)))
            }
        };
        let among_clients = (index as u128) << 64 | u128::from(fraction);
        let among_pools = among_clients * self.pools.len() as u128 / clients as u128;
        Placement { pool: (among_pools >> 64) as usize, position: Some(among_pools as u64) }
    }

    pub(super) fn lock(&self, placement: Placement) -> MutexGuard<'_, Pool> {
        self.pools[placement.pool].lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pool_gets_an_equal_share_from_any_number_of_clients() {
        for (clients, servers) in [(1, 3), (2, 5), (5, 3), (7, 2), (100, 3)] {
            for arrivals in [Arrivals::Even, Arrivals::Poisson] {
                let mut requests = vec![0u32; servers];
                for (pools, client) in Pools::shared(clients, &[servers], arrivals).zip(0..) {
                    for number in 0..42_000 / clients as u32 {
                        requests[pools.place(7, client, number).pool] += 1;
                    }
                }
                let share = 42_000 / servers as u32;
                let is_even = requests.iter().all(|count| count.abs_diff(share) < share / 30);
                assert!(is_even, "{clients} clients: {requests:?}");
            }
        }
    }

    #[test]
    fn a_client_keeps_to_one_pool_if_the_numbers_allow_it() {
        for (pools, client) in Pools::shared(6, &[3], Arrivals::Poisson).zip(0..) {
            let expected = client as usize / 2;
            assert!((0..100).all(|number| pools.place(7, client, number).pool == expected));
        }
    }
}
