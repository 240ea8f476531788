//! The catalogue that users extend. It wraps that of the runner, which cannot start real programs by itself.

use wrack_checkers::Guarantee;
use wrack_history::catalogue::EngineInfo;
use wrack_runner::catalogue::{DesignEntry, Own};
use wrack_scenario::Scenario;
use wrack_sequential::Model;
use wrack_sim::{Design, Registry};
use wrack_workloads::Entry;

/// Everything that can be run and judged: what Wrack contains, and what you add.
///
/// ```
/// use wrack::Catalogue;
///
/// let catalogue = Catalogue::builtin();
/// assert!(catalogue.names().design("raft").is_some());
/// ```
#[derive(Clone, Default)]
pub struct Catalogue {
    pub(crate) inner: wrack_runner::Catalogue,
}

impl Registry for Catalogue {
    fn add<D: Design>(&mut self) {
        self.inner = std::mem::take(&mut self.inner).design::<D>();
    }
}

impl Catalogue {
    /// The built-in catalogue: the reference designs, and everything to test them with.
    pub fn builtin() -> Self {
        Self { inner: wrack_runner::Catalogue::builtin() }
    }

    /// Adds a design; it replaces one of the same name.
    #[must_use]
    pub fn design<D: Design>(self) -> Self {
        Self { inner: self.inner.design::<D>() }
    }

    /// Adds a tokio service, whose hosts run on turmoil. Scenarios name it like a design.
    #[cfg(feature = "service")]
    #[must_use]
    pub fn service<S: wrack_tokio_service::Service>(self) -> Self {
        Self { inner: self.inner.service::<S>() }
    }

    /// Adds a service that is written against madsim. It runs only in a program that was built with `--cfg madsim`.
    #[cfg(feature = "service")]
    #[must_use]
    pub fn madsim_service<S: wrack_tokio_service::Service>(self) -> Self {
        Self { inner: self.inner.madsim_service::<S>() }
    }

    /// Adds a running system, which scenarios were fitted to.
    #[cfg(feature = "systems")]
    #[must_use]
    pub fn system(self, system: &wrack_scenario::System) -> Self {
        Self { inner: wrack_system_launcher::register(self.inner, system) }
    }

    /// Adds a workload; scenarios name it in `[workload]`.
    ///
    /// # Panics
    /// If a workload of this name exists.
    #[must_use]
    pub fn workload(self, workload: &'static Entry) -> Self {
        Self { inner: self.inner.workload(workload) }
    }

    /// Adds a sequential model; workloads name the model that judges them.
    ///
    /// # Panics
    /// If a model of this name exists.
    #[must_use]
    pub fn model<M: Model + Default + 'static>(self) -> Self {
        Self { inner: self.inner.model::<M>() }
    }

    /// Adds a guarantee; designs promise it by its code, and scenarios can set its bounds.
    ///
    /// # Panics
    /// If a guarantee of this code exists.
    #[must_use]
    pub fn guarantee(self, guarantee: &'static Guarantee) -> Self {
        Self { inner: self.inner.guarantee(guarantee) }
    }

    /// The same designs on another engine. Services keep theirs.
    #[must_use]
    pub fn carried_by(self, engine: &'static EngineInfo) -> Self {
        Self { inner: self.inner.carried_by(engine) }
    }

    /// The design of this name.
    pub fn get(&self, name: &str) -> Option<&DesignEntry> {
        self.inner.get(name)
    }

    /// The design of a scenario.
    ///
    /// # Panics
    /// If the scenario was read with other [names](Self::names).
    pub fn of(&self, scenario: &Scenario) -> &DesignEntry {
        self.inner.of(scenario)
    }

    /// The added workloads, guarantees and models.
    pub fn own(&self) -> &Own {
        self.inner.own()
    }

    /// The names that a scenario file can use.
    pub fn names(&self) -> wrack_history::Catalogue {
        self.inner.names()
    }
}
