//! The catalogue that users extend. It wraps that of the runner, which cannot start real programs by itself.

use wrack_checkers::Guarantee;
use wrack_guarantees::sequential::Model;
use wrack_sim::Design;
use wrack_sim::workloads::Entry;

/// Everything that can be run and judged: what Wrack contains, and what you add.
///
/// Start with [`Catalogue::builtin`], and pass the result to `wrack::main` or [`Trial::catalogue`](crate::Trial::catalogue).
#[derive(Clone, Default)]
pub struct Catalogue {
    pub(crate) inner: wrack_runner::Catalogue,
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
}
