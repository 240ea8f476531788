//! Sockets and files that are tokio's in production, and simulated under Wrack.
//!
//! ```
//! use wrack_io::net::TcpListener;
//!
//! # #[cfg(not(feature = "turmoil"))]
//! async fn serve() -> std::io::Result<()> {
//!     let listener = TcpListener::bind("127.0.0.1:0").await?;
//!     // …
//!     # drop(listener);
//!     Ok(())
//! }
//! ```
//! Without the feature `turmoil`, these are the types of tokio, and nothing else is compiled. With
//! it, sockets and files are simulated, and the program runs only in a simulation. So only the crate
//! that contains the tests enables the feature (it depends on `wrack` with the feature `service`),
//! and a production build of the service must not include that crate.

#![warn(missing_docs)]

/// TCP sockets. In a simulation, they carry a stream of bytes as real sockets do: reads split and join what was written,
/// writes can be short, and buffers fill.
pub mod tcp {
    #[cfg(all(feature = "hyper", not(feature = "turmoil")))]
    pub use hyper_util::client::legacy::connect::HttpConnector;
    #[cfg(not(feature = "turmoil"))]
    pub use tokio::net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    };

    #[cfg(all(feature = "hyper", feature = "turmoil"))]
    pub use crate::simulated::connector::HttpConnector;
    #[cfg(feature = "turmoil")]
    pub use crate::simulated::tcp::{OwnedReadHalf, OwnedWriteHalf, TcpListener, TcpStream};
}

/// Signals. In a simulation, none ever arrives.
#[cfg(feature = "signal")]
pub mod signal {
    #[cfg(not(feature = "turmoil"))]
    pub use tokio::signal::ctrl_c;
    #[cfg(all(unix, not(feature = "turmoil")))]
    pub use tokio::signal::unix;

    #[cfg(feature = "turmoil")]
    pub use crate::simulated::signal::ctrl_c;
    #[cfg(all(unix, feature = "turmoil"))]
    pub use crate::simulated::signal::unix;
}

/// The common types of `tokio::net`. The TCP sockets come from [`tcp`].
pub mod net {
    #[cfg(not(feature = "turmoil"))]
    pub use tokio::net::{UdpSocket, lookup_host};
    #[cfg(feature = "turmoil")]
    pub use turmoil::net::{UdpSocket, lookup_host};

    pub use crate::tcp::{TcpListener, TcpStream};
}

/// Files. In a simulation, a crash discards what was not synced: contents are synced by
/// [`File::sync_all`](fs::File::sync_all), names by [`sync_dir`](fs::sync_dir).
pub mod fs {
    #[cfg(not(feature = "turmoil"))]
    pub use std::fs::{FileType, Metadata};

    #[cfg(not(feature = "turmoil"))]
    pub use tokio::fs::{
        DirEntry, File, OpenOptions, ReadDir, copy, create_dir, create_dir_all, hard_link,
        metadata, read, read_dir, read_to_string, remove_dir, remove_dir_all, remove_file, rename,
        try_exists, write,
    };

    #[cfg(feature = "turmoil")]
    pub use crate::simulated::{
        file::{File, OpenOptions},
        paths::{
            DirEntry, FileType, Metadata, ReadDir, copy, create_dir, create_dir_all, hard_link,
            metadata, read, read_dir, read_to_string, remove_dir, remove_dir_all, remove_file,
            rename, sync_dir, try_exists, write,
        },
    };

    /// Makes the names of created, renamed and removed files in a folder durable.
    #[cfg(not(feature = "turmoil"))]
    pub async fn sync_dir(path: impl AsRef<std::path::Path>) -> std::io::Result<()> {
        File::open(path).await?.sync_all().await
    }
}

// Public only because `wrack-tokio-service` applies faults to these sockets and disks.
#[cfg(feature = "turmoil")]
#[doc(hidden)]
pub mod simulated;
