//! Sends operations as HTTP requests.
//!
//! A connection is reused while it works. No request is sent twice: if the connection breaks while a request is in
//! flight, the outcome of the request is unknown.

use std::collections::BTreeMap;
use std::time::Duration;

use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Request, Uri};
use hyper_util::rt::TokioIo;
use serde_json::Value as Json;
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio::time::timeout;
use wrack_scenario::system::Call;

use crate::requests::Trouble;

/// The number of characters of a response body that an error message shows.
const SHOWN_MAX: usize = 120;

/// HTTP connections, by address.
#[derive(Default)]
pub(crate) struct Http(BTreeMap<String, SendRequest<Full<Bytes>>>);

impl Http {
    /// Sends a request once, and waits for the complete response. Returns its body if the call has a result.
    pub fn send(
        &mut self,
        runtime: &Runtime,
        call: &Call,
        fill: &dyn Fn(&str) -> String,
        within: Duration,
    ) -> Result<Json, Trouble> {
        let (method, path) = call.request.split_once(' ').unwrap_or(("GET", &call.request));
        let url = fill(&call.url) + &fill(path);
        let not_sent = |error: &dyn std::fmt::Display| Trouble::NotSent(format!("{url}: {error}"));
        let uri: Uri = url.parse().map_err(|error| not_sent(&error))?;
        let host = uri.authority().ok_or_else(|| not_sent(&"the URL has no host"))?.to_string();
        let path = uri.path_and_query().map_or("/", |path| path.as_str());
        let mut request = Request::builder().method(method).uri(path).header("host", &host);
        if call.body.is_some() {
            request = request.header("content-type", "application/json");
        }
        let body = Full::new(Bytes::from(call.body.as_deref().map(fill).unwrap_or_default()));
        let request = request.body(body).map_err(|error| not_sent(&error))?;
        let mut sender = self.0.remove(&host);
        let mut is_sent = false;
        let exchange = exchange(&mut sender, &host, request, &mut is_sent);
        let answered = runtime.block_on(async { timeout(within, exchange).await });
        let answer = match answered {
            Ok(answer) => answer,
            Err(_) if is_sent => Err(Trouble::Doubt("timeout".into())),
            Err(_) => Err(Trouble::NotSent("the connection timed out".into())),
        };
        // A connection is not reused after a failure, because a late response could still arrive on it.
        if answer.is_ok() {
            self.0.extend(sender.map(|sender| (host, sender)));
        }
        answer.and_then(|(status, body)| result(call, status, &body))
    }
}

/// The body of a response if the call has a result. A status that is not a success, or that the call names, is
/// returned as a code.
fn result(call: &Call, status: u16, body: &[u8]) -> Result<Json, Trouble> {
    let code = status.to_string();
    let is_named = [&call.absent, &call.mismatch].into_iter().flatten().any(|named| *named == code);
    if is_named || !(200..300).contains(&status) {
        let text = String::from_utf8_lossy(body);
        let shown: String = text.trim().chars().take(SHOWN_MAX).collect();
        let why = format!("status {status} {shown}").trim_end().to_owned();
        return Err(Trouble::Code(code.into(), why));
    }
    if call.value.is_none() {
        return Ok(Json::Null);
    }
    serde_json::from_slice(body)
        .map_err(|error| Trouble::Doubt(format!("the answer is not valid JSON: {error}")))
}

async fn exchange(
    sender: &mut Option<SendRequest<Full<Bytes>>>,
    host: &str,
    mut request: Request<Full<Bytes>>,
    is_sent: &mut bool,
) -> Result<(u16, Bytes), Trouble> {
    // Lets the connection's task detect that the server has closed the connection.
    tokio::task::yield_now().await;
    loop {
        let is_old = match sender {
            Some(open) => !open.is_closed() && open.ready().await.is_ok(),
            None => false,
        };
        if !is_old {
            *sender = Some(connect(host).await?);
        }
        let open = sender.as_mut().expect("it was connected above");
        *is_sent = true;
        match open.try_send_request(request).await {
            Ok(response) => {
                let status = response.status().as_u16();
                let body = response.into_body().collect().await;
                let body = body.map_err(|error| Trouble::Doubt(error.to_string()))?;
                return Ok((status, body.to_bytes()));
            }
            Err(mut error) => match error.take_message() {
                // The request was returned unsent, because the server had already closed the reused connection.
                Some(unsent) if is_old => {
                    (request, *sender, *is_sent) = (unsent, None, false);
                }
                Some(_) => return Err(Trouble::NotSent(error.error().to_string())),
                None => return Err(Trouble::Doubt(error.error().to_string())),
            },
        }
    }
}

async fn connect(host: &str) -> Result<SendRequest<Full<Bytes>>, Trouble> {
    let not_sent = |error: &dyn std::fmt::Display| Trouble::NotSent(error.to_string());
    let address = if host.contains(':') { host.to_owned() } else { format!("{host}:80") };
    let stream = TcpStream::connect(address).await.map_err(|error| not_sent(&error))?;
    stream.set_nodelay(true).map_err(|error| not_sent(&error))?;
    let (sender, connection) =
        handshake(TokioIo::new(stream)).await.map_err(|error| not_sent(&error))?;
    tokio::spawn(connection);
    Ok(sender)
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wrack_scenario::system::Call;

    use super::result;
    use crate::requests::Trouble;

    #[test]
    fn a_response_is_a_result_or_a_code() {
        let call =
            Call { value: Some("value".into()), absent: Some("204".into()), ..Call::default() };
        assert_eq!(result(&call, 200, b"[3]").unwrap(), json!([3]));
        assert!(matches!(result(&call, 200, b"<html>"), Err(Trouble::Doubt(_))));
        let code = |status, body: &str| match result(&call, status, body.as_bytes()) {
            Err(Trouble::Code(code, why)) => (code, why),
            other => panic!("{other:?}"),
        };
        assert_eq!(code(204, ""), ("204".into(), "status 204".into()));
        assert_eq!(code(421, "ask n2"), ("421".into(), "status 421 ask n2".into()));
        assert_eq!(result(&Call::default(), 200, b"<html>").unwrap(), json!(null));
    }
}
