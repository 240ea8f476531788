//! An HTTP client that keeps its connection.

use std::io;

use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::TokioIo;

use crate::platform::TcpStream;

/// Marks a request that must not be forwarded again.
pub const FORWARDED: &str = "x-forwarded";

pub struct Client {
    host: String,
    is_forwarding: bool,
    connection: Option<SendRequest<Full<Bytes>>>,
}

impl Client {
    pub fn new(host: &str) -> Self {
        Self { host: host.into(), is_forwarding: false, connection: None }
    }

    pub fn forwarding(self) -> Self {
        Self { is_forwarding: true, ..self }
    }

    /// An error or a cancelled call drops the connection.
    pub async fn send(
        &mut self,
        method: Method,
        path: &str,
        body: String,
    ) -> io::Result<(StatusCode, String)> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.connect().await?,
        };
        let mut request = Request::builder().method(method).uri(path).header("host", &self.host);
        if self.is_forwarding {
            request = request.header(FORWARDED, "yes");
        }
        let request = request.body(Full::from(body)).map_err(io::Error::other)?;
        connection.ready().await.map_err(io::Error::other)?;
        let response = connection.send_request(request).await.map_err(io::Error::other)?;
        let status = response.status();
        let body = response.collect().await.map_err(io::Error::other)?.to_bytes();
        self.connection = Some(connection);
        Ok((status, String::from_utf8_lossy(&body).into()))
    }

    async fn connect(&self) -> io::Result<SendRequest<Full<Bytes>>> {
        let stream = TcpStream::connect((self.host.as_str(), super::PORT)).await?;
        stream.set_nodelay(true)?;
        let (sender, connection) =
            handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
        tokio::spawn(connection);
        Ok(sender)
    }
}
