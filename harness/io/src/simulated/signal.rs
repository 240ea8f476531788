//! Signals, which never arrive at a simulated host.

use std::future::pending;
use std::io;

/// Waits forever.
pub async fn ctrl_c() -> io::Result<()> {
    pending().await
}

/// The signals of Unix.
#[cfg(unix)]
pub mod unix {
    pub use tokio::signal::unix::SignalKind;

    /// A simulated [`tokio::signal::unix::Signal`].
    #[derive(Debug)]
    #[non_exhaustive]
    pub struct Signal;

    impl Signal {
        /// Waits forever.
        pub async fn recv(&mut self) -> Option<()> {
            super::pending().await
        }
    }

    /// Listens for a signal that never arrives.
    pub fn signal(_kind: SignalKind) -> std::io::Result<Signal> {
        Ok(Signal)
    }
}
