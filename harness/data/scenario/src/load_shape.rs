//! How the operations of a scenario arrive.

use wrack_history::load::Pace;
use wrack_history::load_shape::{Arrivals, RateCurve};

use crate::Scenario;

impl Scenario {
    /// The arrival process of an open load. The default is Poisson, but a client with one session cannot send bursts.
    pub fn arrivals(&self) -> Arrivals {
        if let Some(stated) = self.load_shape.arrivals {
            return stated;
        }
        if self.sessions_max() == 1 {
            return Arrivals::Even;
        }
        Arrivals::Poisson
    }

    /// Whether the seed picks the phase of an even load. Real programs get one only if the file asks for even arrivals, so
    /// that their expensive findings still repeat.
    pub fn has_load_phase(&self) -> bool {
        self.subject.is_none() || self.load_shape.arrivals.is_some()
    }

    /// Whether a client has several sessions, each with its own connection.
    pub fn has_separate_sessions(&self) -> bool {
        self.sessions_max() > 1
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
