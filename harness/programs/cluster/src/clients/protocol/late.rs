//! A request that has timed out, and whose answer can still come.

use std::fmt;
use std::time::Duration;

use tokio::runtime::Runtime;

/// Keeps the connection of such a request open until it is dropped.
pub(crate) struct LateAnswer(Box<dyn FnMut(Duration) -> bool + Send>);

impl LateAnswer {
    /// See [`Self::arrives_within`].
    pub fn new(wait: impl FnMut(Duration) -> bool + Send + 'static) -> Self {
        Self(Box::new(wait))
    }

    /// For a request that is complete with this future.
    pub(crate) fn of_future(answer: impl Future + Send + 'static, runtime: Runtime) -> Self {
        // The future is dropped before its runtime.
        let mut both = (Box::pin(answer), runtime);
        Self::new(move |time| {
            let (answer, runtime) = &mut both;
            runtime.block_on(async { tokio::time::timeout(time, answer).await }).is_ok()
        })
    }

    /// Waits for at most this time. The end of the connection counts as an answer.
    pub fn arrives_within(&mut self, time: Duration) -> bool {
        (self.0)(time)
    }
}

impl fmt::Debug for LateAnswer {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("LateAnswer")
    }
}
