//! How the operations of a scenario arrive.

use wrack_history::load::Pace;
use wrack_history::load_shape::{Arrivals, RateCurve};

use crate::Scenario;

/// The last revision of the engine in which arrivals were even and clients had no home.
const SIMPLE_CLIENTS_REVISION: u32 = 21;
/// The last revision in which all sessions of a client shared one link, and clients shared no connection pools.
const SHARED_LINK_REVISION: u32 = 23;
/// The last revision in which all connections between two real servers shared one link.
const SHARED_PEER_LINK_REVISION: u32 = 25;

impl Scenario {
    /// The arrival process of an open load. The default is Poisson, but a client with one session cannot send bursts.
    pub fn arrivals(&self) -> Arrivals {
        if let Some(stated) = self.load_shape.arrivals {
            return stated;
        }
        if self.sessions_max() == 1 || self.was_kept_with_simple_clients() {
            return Arrivals::Even;
        }
        Arrivals::Poisson
    }

    /// Whether the seed picks the phase of an even load. Real programs get one only if the file asks for even arrivals, so
    /// that their expensive findings still repeat.
    pub fn has_load_phase(&self) -> bool {
        (self.subject.is_none() || self.load_shape.arrivals.is_some())
            && !self.was_kept_with_simple_clients()
    }

    /// Whether its pinned seed showed a bug with even arrivals and clients without a home. It keeps both, to show it again.
    pub fn was_kept_with_simple_clients(&self) -> bool {
        self.seed.is_some()
            && self.revision.is_some_and(|revision| revision <= SIMPLE_CLIENTS_REVISION)
            && self.regions.is_empty()
    }

    /// Whether each session has its own connection. A regression that was kept before they had is repeated as it was.
    pub fn has_separate_sessions(&self) -> bool {
        let is_older = self.revision.is_some_and(|revision| revision <= SHARED_LINK_REVISION);
        self.sessions_max() > 1 && !(self.seed.is_some() && is_older)
    }

    /// Whether each connection between two real servers keeps its own order. An older regression is repeated as it was.
    pub fn has_separate_peer_connections(&self) -> bool {
        self.seed.is_none()
            || self.revision.is_none_or(|revision| revision > SHARED_PEER_LINK_REVISION)
    }

    /// Whether clients only stand for independent users, so that it does not matter which client sends a request.
    pub fn has_interchangeable_clients(&self) -> bool {
        // `wrack shrink` states the sessions when it turns a generated load into explicit operations.
        let is_scripted = self.operations.is_some() && self.sessions.is_none();
        self.has_separate_sessions()
            && self.sessions_max() >= self.sessions_for_figures()
            && self.patience.clients == 0
            && !is_scripted
    }

    /// How the rate changes during a run.
    pub fn rate_curve(&self) -> RateCurve {
        if self.workload.pace == Pace::Closed || self.operations.is_some() {
            return RateCurve::default();
        }
        RateCurve::new(self.workload.rate_per_kilosecond, &self.load_shape.rate_changes)
    }
}
