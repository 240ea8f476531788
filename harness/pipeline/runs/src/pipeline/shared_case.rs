//! A case that tasks can take to other threads.

use std::sync::Arc;

use wrack_runner::Case;
use wrack_runner::catalogue::DesignEntry;
use wrack_scenario::{Expectation, Scenario};

use super::Task;

/// A copy of a case that tasks share.
#[derive(Clone)]
pub struct SharedCase(Arc<(Scenario, DesignEntry, Expectation)>);

impl SharedCase {
    pub fn of(Case { scenario, design, variant }: Case<'_>) -> Self {
        Self(Arc::new((scenario.clone(), design.clone(), variant.clone())))
    }

    pub fn get(&self) -> Case<'_> {
        let (scenario, design, variant) = &*self.0;
        Case { scenario, design, variant }
    }

    /// The task of doing something with the case.
    pub fn task<Done>(&self, work: impl FnOnce(Case<'_>) -> Done + Send + 'static) -> Task<Done> {
        let shared = self.clone();
        Box::new(move || work(shared.get()))
    }
}
