//! The order in which a client with a home tries the members. All its sessions share what they learn.

use std::sync::{Mutex, MutexGuard, PoisonError};

use wrack_history::sort::OrderBy;
use wrack_sim::client::{ClientPlan, Home};

pub(crate) struct SharedHome {
    /// The members, at the positions by which `home` knows them.
    members: Vec<usize>,
    home: Mutex<Home>,
}

impl SharedHome {
    /// `None` if all members are equally near to the client.
    pub fn from_plan(plan: &ClientPlan) -> Option<Self> {
        let home = Mutex::new(Home::from_plan(plan)?);
        Some(Self { members: plan.entries.iter().map(|entry| entry.index()).collect(), home })
    }

    fn lock(&self) -> MutexGuard<'_, Home> {
        self.home.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_nearest(&self, member: usize) -> bool {
        self.lock().by_distance().next().is_some_and(|nearest| self.members[nearest] == member)
    }

    /// Sorts members by distance. Those that have timed out come last, except for an occasional trial.
    pub fn sort(&self, members: &mut [usize], is_read: bool, now_ns: u64) {
        let mut home = self.lock();
        let first = home.pick(is_read, now_ns, |_| true);
        let mut order = Vec::from_iter(home.by_distance());
        order.order_by(|server| (*server != first, home.is_avoided(*server)));
        members.order_by(|member| order.iter().position(|server| self.members[*server] == *member));
    }

    /// Notes whether a member has answered an attempt.
    pub fn note(&self, member: usize, has_answered: bool, now_ns: u64) {
        let Some(server) = self.members.iter().position(|other| *other == member) else { return };
        let mut home = self.lock();
        if has_answered {
            return home.trust(server);
        }
        home.avoid(server, now_ns);
        // If all members have failed, the others get another chance. Otherwise every attempt would go to the nearest one.
        if home.alternative(server, false).is_none() {
            let next = (server + 1) % self.members.len();
            home.trust(next);
        }
    }
}
