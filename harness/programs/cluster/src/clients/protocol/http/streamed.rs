//! A response that is read while it arrives.

use std::time::{Duration, Instant};

use http_body_util::{BodyExt, Full, Limited};
use hyper::Request;
use hyper::body::Bytes;
use hyper::header::CONTENT_TYPE;
use tokio::sync::mpsc::{Sender, channel};
use tokio::time::{timeout, timeout_at};
use wrack_history::answer::CONNECT_TIMEOUT;

use super::{Server, connect, not_sent};
use crate::clients::protocol::{ErrorCategory, RequestError, runtime};
use crate::clients::watch::stream::{Piece, Source};

const CONNECTED_WITHIN: Duration = Duration::from_secs(2);
const ERROR_BYTES_MAX: usize = 1 << 16;

/// The request proceeds only while the source is waited for. A server may hold back its status until the first event.
pub(super) fn open(server: Server, request: Request<Full<Bytes>>) -> Source {
    let (runtime, (sender, mut pieces)) = (runtime(), channel(16));
    runtime.spawn(async move {
        let error = forward(&server, request, &sender).await.err();
        let why = error.unwrap_or_else(|| RequestError::broken("the response has ended"));
        let _ = sender.send(Piece::End(why)).await;
    });
    Box::new(move |until: Instant| {
        runtime.block_on(async { timeout_at(until.into(), pieces.recv()).await.ok().flatten() })
    })
}

async fn forward(
    server: &Server,
    request: Request<Full<Bytes>>,
    pieces: &Sender<Piece>,
) -> Result<(), RequestError> {
    let connected = timeout(CONNECTED_WITHIN, connect(server)).await;
    let mut sender = connected.map_err(|_| not_sent(CONNECT_TIMEOUT))??;
    let response = sender.send_request(request).await.map_err(RequestError::broken)?;
    let (head, mut body) = response.into_parts();
    if !head.status.is_success() {
        let body = timeout(CONNECTED_WITHIN, Limited::new(body, ERROR_BYTES_MAX).collect()).await;
        let body = body.ok().and_then(Result::ok).unwrap_or_default().to_bytes();
        let code = head.status.as_str();
        let why = format!("status {code} {}", String::from_utf8_lossy(&body));
        return Err(RequestError::Code(code.into(), why, ErrorCategory::Unexplained));
    }
    let kind = head.headers.get(CONTENT_TYPE).map(|it| it.as_bytes().to_ascii_lowercase());
    if kind.is_some_and(|kind| kind.starts_with(b"text/event-stream")) {
        let _ = pieces.send(Piece::EventStream).await;
    }
    while let Some(frame) = body.frame().await {
        if let Ok(bytes) = frame.map_err(RequestError::broken)?.into_data() {
            let _ = pieces.send(Piece::Bytes(bytes.into())).await;
        }
    }
    Ok(())
}
