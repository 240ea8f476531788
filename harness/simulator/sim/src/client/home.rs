//! Picks servers for a client that is nearer to some of them than to others.
//!
//! Servers are positions in the plan's `entries`. For a client that shares nothing, the nearest one is at its own index, and
//! the others follow in order of distance, wrapping around. The entries of a shared pool are sorted into tiers of servers
//! that are equally near, and the requests that leave the pool's own server spread evenly over the best tier.

use wrack_history::duration::SECOND;

use super::ClientPlan;
use super::pools::Placement;

/// How long a server is avoided after it failed. The time doubles with each trial request.
const AVOID_NS: u64 = SECOND;
const AVOID_NS_MAX: u64 = 16 * SECOND;
/// How many requests follow a redirect before one tries the nearest server again. The number grows fourfold with each trial.
const DETOUR_REQUESTS: u32 = 32;
const DETOUR_REQUESTS_MAX: u32 = 512;

/// What a client has learnt about its servers.
#[derive(Debug)]
pub struct Home {
    nearest: usize,
    /// Where each tier ends.
    tier_ends: Vec<usize>,
    avoided: Vec<Option<Avoided>>,
    /// For writes and for reads, because a follower may serve reads and redirect writes.
    detours: [Option<Detour>; 2],
}

/// The server for a request.
pub(super) struct Choice {
    pub server: usize,
    /// Its position among the servers that were equally good.
    pub rank: usize,
}

#[derive(Clone, Copy, Debug)]
struct Avoided {
    until_ns: u64,
    for_ns: u64,
}

/// The server at which redirected requests ended up.
#[derive(Clone, Copy, Debug)]
struct Detour {
    server: usize,
    requests: u32,
    requests_left: u32,
}

impl Home {
    /// `None` if all servers are equally near to the client.
    pub fn from_plan(plan: &ClientPlan) -> Option<Self> {
        let servers = plan.entries.len();
        let has_home = plan.operations.options().has_home;
        has_home.then(|| Self::in_tiers(plan.client as usize % servers, &[servers]))
    }

    /// `nearest` is in the first tier.
    pub(super) fn in_tiers(nearest: usize, tier_ends: &[usize]) -> Self {
        let avoided = vec![None; tier_ends[tier_ends.len() - 1]];
        Self { nearest, tier_ends: tier_ends.to_vec(), avoided, detours: [None; 2] }
    }

    /// All servers, nearest first.
    pub fn by_distance(&self) -> impl Iterator<Item = usize> + use<> {
        let near_end = self.tier_ends[0];
        (self.nearest..near_end).chain(0..self.nearest).chain(near_end..self.avoided.len())
    }

    /// The server for a new request. An avoided server gets one trial request once its time is up and it accepts connections.
    pub fn pick(
        &mut self,
        is_read: bool,
        now_ns: u64,
        can_connect: impl Fn(usize) -> bool,
    ) -> usize {
        self.choose(Placement::default(), is_read, now_ns, can_connect).server
    }

    /// Like [`Self::pick`], for a request that may belong to a shared pool.
    pub(super) fn choose(
        &mut self,
        placement: Placement,
        is_read: bool,
        now_ns: u64,
        can_connect: impl Fn(usize) -> bool,
    ) -> Choice {
        if let Some(detour) = &mut self.detours[usize::from(is_read)] {
            if detour.requests_left > 0 {
                detour.requests_left -= 1;
                return Choice { server: detour.server, rank: 0 };
            }
            detour.requests = (4 * detour.requests).min(DETOUR_REQUESTS_MAX);
            detour.requests_left = detour.requests;
        }
        let is_usable = |server: usize| {
            self.avoided[server].is_none_or(|one| now_ns >= one.until_ns && can_connect(server))
        };
        let Some(choice) = self.best(placement, is_usable) else {
            return self
                .best(placement, can_connect)
                .unwrap_or(Choice { server: self.nearest, rank: 0 });
        };
        if let Some(avoided) = &mut self.avoided[choice.server] {
            avoided.for_ns = (2 * avoided.for_ns).min(AVOID_NS_MAX);
            avoided.until_ns = now_ns + avoided.for_ns;
        }
        choice
    }

    /// The nearest usable server. In a shared pool, the placement picks among those that are equally near.
    fn best(&self, placement: Placement, is_usable: impl Fn(usize) -> bool) -> Option<Choice> {
        let first = self.by_distance().find(|server| is_usable(*server))?;
        if first == self.nearest || placement.position.is_none() {
            return Some(Choice { server: first, rank: 0 });
        }
        let tier_end = *self.tier_ends.iter().find(|end| first < **end)?;
        let equals = || (0..tier_end).filter(|server| is_usable(*server));
        let rank = placement.pick(equals().count())?;
        Some(Choice { server: equals().nth(rank)?, rank })
    }

    /// The best server other than `server`, unless all of them are avoided.
    pub fn alternative(&self, server: usize, is_read: bool) -> Option<usize> {
        self.alternative_for(Placement::default(), server, is_read)
    }

    /// Like [`Self::alternative`], for a request that may belong to a shared pool.
    pub(super) fn alternative_for(
        &self,
        placement: Placement,
        server: usize,
        is_read: bool,
    ) -> Option<usize> {
        let is_usable = |other: usize| other != server && !self.is_avoided(other);
        let detour = self.detour(is_read).filter(|detour| is_usable(*detour));
        detour.or_else(|| Some(self.best(placement, is_usable)?.server))
    }

    /// Whether a server has failed, and has not served a request since.
    pub fn is_avoided(&self, server: usize) -> bool {
        self.avoided[server].is_some()
    }

    /// Where such requests go because of an earlier redirect.
    pub(super) fn detour(&self, is_read: bool) -> Option<usize> {
        self.detours[usize::from(is_read)].map(|detour| detour.server)
    }

    /// Notes that a server has failed.
    pub fn avoid(&mut self, server: usize, now_ns: u64) {
        self.avoided[server]
            .get_or_insert(Avoided { until_ns: now_ns + AVOID_NS, for_ns: AVOID_NS });
        for detour in &mut self.detours {
            detour.take_if(|detour| detour.server == server);
        }
    }

    /// Notes that a server works.
    pub fn trust(&mut self, server: usize) {
        self.avoided[server] = None;
    }

    /// Notes that a server has served a request that no other server had redirected.
    pub(super) fn end_detour(&mut self, server: usize, is_read: bool) {
        self.detours[usize::from(is_read)].take_if(|detour| detour.server != server);
    }

    /// Notes that a server has served a request after a redirect.
    pub(super) fn begin_detour(&mut self, server: usize, is_read: bool) {
        self.end_detour(server, is_read);
        let detour = Detour { server, requests: DETOUR_REQUESTS, requests_left: DETOUR_REQUESTS };
        self.detours[usize::from(is_read)].get_or_insert(detour);
    }
}
