//! Lets hyper's client connect to simulated hosts.

use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::task::{Context, Poll};

use hyper::Uri;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::TokioIo;

use super::tcp::TcpStream;

const HTTP_PORT: u16 = 80;

/// A simulated `HttpConnector` of hyper-util.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct HttpConnector;

impl HttpConnector {
    /// A connector for `Client::builder(TokioExecutor::new()).build(connector)`.
    pub fn new() -> Self {
        Self
    }
}

impl tower_service::Service<Uri> for HttpConnector {
    type Response = TokioIo<TcpStream>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        Box::pin(async move {
            let no_host = || io::Error::new(ErrorKind::InvalidInput, format!("{uri} has no host"));
            let address = (uri.host().ok_or_else(no_host)?, uri.port_u16().unwrap_or(HTTP_PORT));
            TcpStream::connect(address).await.map(TokioIo::new)
        })
    }
}

impl Connection for TcpStream {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}
