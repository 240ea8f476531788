//! One connection through a relay.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use hyper::StatusCode;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader, copy_buf, sink};
use tokio::net::TcpStream;

use super::Inner;
use super::faults::Action;
use super::request::{self, Head};
use crate::cluster::provider;
use wrack_history::event::HttpFault;

/// The bytes that are under way between a relay and its provider.
const PIPE_BYTES: usize = 64 << 10;

#[derive(Clone, Copy)]
pub(super) enum Callee {
    Member(SocketAddr),
    Provider,
}

pub(super) struct Connection {
    caller: End,
    callee: End,
    to: Callee,
    relay: Arc<Inner>,
}

struct End {
    from: Reader,
    to: Writer,
}

type Reader = BufReader<Box<dyn AsyncRead + Send + Unpin>>;
type Writer = Box<dyn AsyncWrite + Send + Unpin>;

/// A request that a fault affects. Only its head has been read.
struct Hit {
    head: Head,
    bytes: Vec<u8>,
    action: Action,
}

impl End {
    fn new(stream: impl AsyncRead + AsyncWrite + Send + 'static) -> Self {
        let (from, to) = tokio::io::split(stream);
        Self { from: BufReader::new(Box::new(from)), to: Box::new(to) }
    }

    async fn connect(callee: Callee, relay: &Arc<Inner>) -> io::Result<Self> {
        match callee {
            Callee::Member(address) => {
                let stream = TcpStream::connect(address).await?;
                stream.set_nodelay(true).map(|()| Self::new(stream))
            }
            Callee::Provider => {
                let (own, other) = tokio::io::duplex(PIPE_BYTES);
                tokio::spawn(provider::serve(other, Arc::clone(relay)));
                Ok(Self::new(own))
            }
        }
    }

    /// Sends a request, and waits until its answer begins.
    async fn execute(&mut self, request: &[u8]) -> io::Result<()> {
        self.to.write_all(request).await?;
        self.from.fill_buf().await.map(drop)
    }

    /// Reads the answer to its end, so that the callee notices nothing.
    async fn discard(mut self) -> io::Result<u64> {
        self.to.shutdown().await?;
        copy_buf(&mut self.from, &mut sink()).await
    }
}

impl Connection {
    pub async fn open(caller: TcpStream, to: Callee, relay: Arc<Inner>) -> io::Result<Self> {
        caller.set_nodelay(true)?;
        Ok(Self { caller: End::new(caller), callee: End::connect(to, &relay).await?, to, relay })
    }

    /// Carries requests and answers until one side closes the connection.
    pub async fn carry(mut self) -> io::Result<()> {
        while let Some(Hit { head, bytes, action }) = self.pass().await? {
            self.relay.log_fault(HttpFault {
                method: head.method.as_str().into(),
                path: head.path.as_str().into(),
                action: action.kind(),
            });
            if head.is_expecting {
                self.caller.to.write_all(b"HTTP/1.1 100 Continue\r\n\r\n").await?;
            }
            let mut request = request::without_expectation(&bytes);
            head.copy_body(&mut self.caller.from, &mut request).await?;
            match action {
                Action::Status(status) => {
                    return self.caller.to.write_all(&answer(status, &head)).await;
                }
                Action::Lose(mut healed) => {
                    self.callee.execute(&request).await?;
                    tokio::spawn(self.callee.discard());
                    let mut nowhere = sink();
                    tokio::select! {
                        biased;
                        _ = healed.changed() => return Ok(()),
                        _ = copy_buf(&mut self.caller.from, &mut nowhere) => return Ok(()),
                    }
                }
                Action::Delay(delay) => {
                    self.callee.execute(&request).await?;
                    tokio::time::sleep(delay).await;
                }
                Action::Duplicate => {
                    self.callee.execute(&request).await?;
                    // The callee may close a connection after one request.
                    let second = End::connect(self.to, &self.relay).await?;
                    tokio::spawn(std::mem::replace(&mut self.callee, second).discard());
                    self.callee.to.write_all(&request).await?;
                }
            }
        }
        Ok(())
    }

    /// Lets bytes pass in both directions, until a fault affects a request or the connection ends.
    async fn pass(&mut self) -> io::Result<Option<Hit>> {
        let Self { caller, callee, relay, .. } = self;
        let mut answers = std::pin::pin!(copy_buf(&mut callee.from, &mut caller.to));
        tokio::select! {
            biased;
            ended = &mut answers => ended.map(|_| None),
            hit = pass_requests(&mut caller.from, &mut callee.to, relay) => match hit {
                Ok(Some(hit)) => Ok(Some(hit)),
                // The callee may have answered without reading all of the request.
                _ => {
                    let _ = callee.to.shutdown().await;
                    answers.await.map(|_| None)
                }
            },
        }
    }
}

async fn pass_requests(
    from: &mut Reader,
    to: &mut Writer,
    relay: &Inner,
) -> io::Result<Option<Hit>> {
    loop {
        let mut bytes = Vec::new();
        let Some(head) = request::head(from, &mut bytes).await? else {
            to.write_all(&bytes).await?;
            break;
        };
        let is_query = relay.provider.is_some() && head.path.starts_with(provider::OWN);
        if !is_query && let Some(action) = relay.faults.choose(&head) {
            return Ok(Some(Hit { head, bytes, action }));
        }
        to.write_all(&bytes).await?;
        head.copy_body(from, to).await?;
        // The caller does not wait for answers, so a fault could not tell which one belongs to its request.
        if !from.buffer().is_empty() {
            break;
        }
    }
    copy_buf(from, to).await.map(|_| None)
}

fn answer(status: u16, request: &Head) -> Vec<u8> {
    let reason = StatusCode::from_u16(status).ok().and_then(|code| code.canonical_reason());
    let reason = reason.unwrap_or("Unknown");
    let has_body = request.method != "HEAD" && !matches!(status, 204 | 304);
    let body =
        if has_body { format!(r#"{{"error": {{"message": "{reason}"}}}}"#) } else { "".into() };
    let fields = format!("Content-Type: application/json\r\nContent-Length: {}", body.len());
    format!("HTTP/1.1 {status} {reason}\r\n{fields}\r\nConnection: close\r\n\r\n{body}").into()
}
