//! What replaces tokio on turmoil.

use std::io;
use std::net::SocketAddr;

pub use openraft::TokioRuntime as Runtime;

pub use crate::io::fs::{self, sync_dir};
pub use crate::io::net::{TcpListener, TcpStream};

struct Listener(TcpListener);

impl axum::serve::Listener for Listener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        self.0.accept().await.expect("a simulated listener does not fail")
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

pub async fn serve(router: axum::Router) -> io::Result<()> {
    axum::serve(Listener(TcpListener::bind(("0.0.0.0", crate::store::PORT)).await?), router).await
}
