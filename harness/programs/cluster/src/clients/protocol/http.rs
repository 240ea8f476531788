//! HTTP/1.1, with or without TLS.
//!
//! A connection is reused while it works. No request is sent twice: if the connection breaks while a request is in
//! flight, the outcome of the request is unknown. A redirect to another member counts as a refusal, and others are not followed.
//! Source: RFC 9110, section 15, for the meaning of statuses.

mod streamed;

use std::fmt::Display;
use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{
    AUTHORIZATION, CONTENT_LENGTH, CONTENT_TYPE, HOST, LOCATION, SET_COOKIE, TRANSFER_ENCODING,
};
use hyper::http::response::Parts;
use hyper::{Request, Uri};
use hyper_util::rt::TokioIo;
use percent_encoding::percent_decode_str;
use serde_json::Value as Json;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio::time::timeout_at;
use wrack_history::answer::CONNECT_TIMEOUT;
use wrack_scenario::system::{Call, UrlParts};

use super::late::LateAnswer;
use super::{ErrorCategory, Protocol, RequestError, Sending, runtime};
use crate::clients::cookies::public_url;
use crate::clients::response::{Ending, HEADER, Response};
use crate::clients::values::{Values, parsed};
use crate::clients::watch::stream::Stream;

/// The limit of the crate `http`.
const URL_BYTES_MAX: usize = 65_534;
const BODY_BYTES_MAX: usize = 256 << 20;
/// Successes that are not complete: the request is only accepted, or the response is only a part or a list of statuses.
const INCOMPLETE: [u16; 3] = [202, 206, 207];
/// The code of a success whose body reports an error, as JSON-RPC and GraphQL do.
const ERROR: &str = "error";

type Sender = SendRequest<Full<Bytes>>;

pub(super) struct Http {
    /// The URL without user and password.
    url: String,
    /// User and password of the URL, as the header field of Basic authentication contains them.
    credentials: Option<String>,
    sender: Option<Sender>,
    runtime: Runtime,
}

impl Http {
    pub fn new(url: &str) -> Self {
        let UrlParts { protocol, user, address, path, .. } = UrlParts::new(url);
        let credentials = user.map(|user| percent_decode_str(user).collect::<Vec<u8>>());
        let url = format!("{protocol}://{address}{path}");
        let credentials = credentials.map(|text| BASE64_STANDARD.encode(text));
        Self { url, credentials, sender: None, runtime: runtime() }
    }

    /// The URL of a request, and the request.
    fn request(&self, call: &Call, values: Values<'_>) -> Result<(Uri, Request<String>), String> {
        let (method, path) = call.request.split_once(' ').unwrap_or(("GET", &call.request));
        let url = match path {
            _ if call.url.is_empty() => self.url.clone(),
            // An earlier response has named the place, on the same server.
            _ if path.starts_with('{') => {
                let place: Uri = values.plain(path).parse().map_err(|error| format!("{error}"))?;
                let UrlParts { protocol, address, .. } = UrlParts::new(&self.url);
                format!("{protocol}://{address}")
                    + place.path_and_query().map_or("/", |path| path.as_str())
            }
            _ => self.url.clone() + &values.in_url(path),
        };
        let uri: Uri = url.parse().map_err(|error| match url.len() > URL_BYTES_MAX {
            true => format!("Wrack sends no URL of more than {URL_BYTES_MAX} bytes; use `body`"),
            false => format!("{url}: {error}"),
        })?;
        let host = uri.authority().ok_or_else(|| format!("{url}: the URL has no host"))?;
        let basic = self.credentials.as_ref().map(|credentials| format!("Basic {credentials}"));
        let json = call.body.as_ref().map(|_| "application/json".to_owned());
        let usual = [(HOST, Some(host.to_string())), (AUTHORIZATION, basic), (CONTENT_TYPE, json)];
        let path = uri.path_and_query().map_or("/", |path| path.as_str());
        let mut request = Request::builder().method(method).uri(path);
        for (name, text) in usual {
            if let Some(text) = text.filter(|_| !call.headers.contains_key(name.as_str())) {
                request = request.header(name, text);
            }
        }
        for (name, text) in &call.headers {
            request = request.header(name, values.plain(text));
        }
        let body = call.body.as_ref().map(|body| match call.headers.get(CONTENT_TYPE.as_str()) {
            Some(kind) if kind.contains("x-www-form-urlencoded") => values.in_url(body),
            Some(kind) if !kind.contains("json") => values.plain(body),
            _ => values.in_json(body),
        });
        let request = request.body(body.unwrap_or_default()).map_err(|error| error.to_string())?;
        Ok((uri, request))
    }

    /// A request with its cookies, which the transcript then has.
    fn prepare(&self, sending: &mut Sending<'_>) -> Result<(Server, Request<Full<Bytes>>), String> {
        let Sending { call, values, .. } = *sending;
        let (uri, mut request) = self.request(call, values)?;
        if let Some(credentials) = self.credentials.as_ref().filter(|_| self.sender.is_none()) {
            values.context.hide(credentials, "credentials");
        }
        let method = request.method().clone();
        sending.transcript.note("sent", || format!("{method} {uri} {}", request.body()));
        for (name, text) in &call.headers {
            sending.transcript.note("", || format!("{name}: {}", values.plain(text)));
        }
        let url = public_url(&uri, request.headers());
        if let (Some(jar), Some(url)) = (&sending.cookies, &url) {
            jar.add_to(request.headers_mut(), url, sending.transcript);
        }
        let certificates = call.certificates.as_ref().map(|path| values.plain(path));
        let certificates =
            uri.host().and_then(|host| values.context.authority_of(host)).or(certificates);
        Ok((Server { uri, certificates }, request.map(|body| Full::new(body.into()))))
    }
}

impl Protocol for Http {
    fn send(&mut self, sending: &mut Sending<'_>) -> Result<Response, RequestError> {
        let Sending { call, values, until, .. } = *sending;
        let (server, request) = self.prepare(sending).map_err(RequestError::NotSent)?;
        let (uri, method, is_sent) = (server.uri.clone(), request.method().clone(), Arc::default());
        let url = public_url(&uri, request.headers());
        let mut exchange =
            Box::pin(exchange(self.sender.take(), server, request, Arc::clone(&is_sent)));
        let (sender, head, body) =
            match self.runtime.block_on(async { timeout_at(until.into(), &mut exchange).await }) {
                Ok(answer) => answer?,
                Err(_) if is_sent.load(Ordering::Relaxed) => {
                    let runtime = mem::replace(&mut self.runtime, runtime());
                    return Err(RequestError::timeout(LateAnswer::of_future(exchange, runtime)));
                }
                Err(_) => return Err(RequestError::NotSent(CONNECT_TIMEOUT.into())),
            };
        // A connection is not reused after a failure, because a late response could still arrive on it.
        self.sender = sender;
        if let (Some(jar), Some(url)) = (&mut sending.cookies, &url) {
            for remark in jar.store(&head.headers, url, values.context) {
                sending.transcript.note("", || remark);
            }
        }
        let text = String::from_utf8_lossy(&body);
        let host = uri.authority().map(ToString::to_string);
        let response = match response(call, &head, text.trim(), &|text| values.context.shown(text))
        {
            Err(RequestError::Code(code, why, _))
                if redirects_to_peer(&head, host.as_deref(), values) =>
            {
                return Err(RequestError::Code(code, why, ErrorCategory::Undone));
            }
            other => other?,
        };
        Ok(Response { host, has_effect: !method.is_safe(), ..response })
    }

    fn subscribe(&mut self, sending: &mut Sending<'_>) -> Result<Stream, String> {
        let (server, request) = self.prepare(sending)?;
        let peer =
            server.uri.authority().and_then(|it| sending.values.context.member_at(it.as_str()));
        Ok(Stream::new(streamed::open(server, request), peer))
    }

    fn probe(&self) -> &'static str {
        "GET "
    }
}

/// Whether the server asks the client to send the same request to another member. 302 and 303 can follow an executed request.
fn redirects_to_peer(head: &Parts, host: Option<&str>, Values { context, .. }: Values<'_>) -> bool {
    if !matches!(head.status.as_u16(), 301 | 307 | 308) {
        return false;
    }
    let location = head.headers.get(LOCATION).and_then(|it| it.to_str().ok()?.parse::<Uri>().ok());
    let target = location.and_then(|uri| context.member_at(uri.authority()?.as_str()));
    let sender = host.and_then(|host| context.member_at(host));
    target
        .is_some_and(|target| Some(target) != sender && context.system.client.to.contains(&target))
}

/// The response, if its status means that the request was executed. `shown` prepares a body for a message.
fn response(
    call: &Call,
    head: &Parts,
    text: &str,
    shown: &dyn Fn(&str) -> String,
) -> Result<Response, RequestError> {
    let (status, code) = (head.status.as_u16(), head.status.as_str());
    let is_named = [&call.absent, &call.mismatch].into_iter().flatten().any(|named| named == code);
    let is_executed = match &call.ok[..] {
        [] => head.status.is_success() && !INCOMPLETE.contains(&status),
        ok => ok.iter().any(|known| known == code),
    };
    let is_page =
        head.headers.get(CONTENT_TYPE).is_some_and(|it| it.as_bytes().starts_with(b"text/html"));
    let why = || {
        let body = if is_page { shown(&words_of_page(text)) } else { shown(text) };
        format!("status {status} {body}").trim_end().to_owned()
    };
    if is_named || !is_executed {
        let is_passing = head.status.is_server_error() || matches!(status, 408 | 421 | 425 | 429);
        let class = if is_passing { ErrorCategory::Passing } else { ErrorCategory::Unexplained };
        return Err(RequestError::Code(code.into(), why(), class));
    }
    let body = (!text.is_empty()).then(|| parsed(text));
    let is_read = |name: &str| call.value.iter().any(|path| path.starts_with(name));
    let reports = |name: &str| match body.as_ref().and_then(|body| body.get(name)) {
        Some(Json::String(text)) => !text.is_empty(),
        Some(Json::Array(items)) => !items.is_empty(),
        Some(Json::Object(fields)) => !fields.is_empty(),
        other => other == Some(&Json::Bool(true)),
    };
    if (reports("error") || reports("errors")) && !is_read(ERROR) {
        return Err(RequestError::Code(ERROR.into(), why(), ErrorCategory::Unexplained));
    }
    let field = |name: &hyper::header::HeaderName| {
        let texts = head.headers.get_all(name).iter().filter_map(|text| text.to_str().ok());
        // A client returns cookies without their attributes.
        let text = match name == SET_COOKIE {
            true => texts.filter_map(|text| text.split(';').next()).collect::<Vec<_>>().join("; "),
            false => texts.collect::<Vec<_>>().join(", "),
        };
        (format!("{HEADER}{name}"), text.into())
    };
    let named = head.headers.keys().map(field).collect();
    let has = |name| head.headers.contains_key(name);
    let ending = match status {
        200 if has(CONTENT_LENGTH) || has(TRANSFER_ENCODING) => Ending::Marked,
        200 => Ending::Closed,
        _ => Ending::Doubtful,
    };
    Ok(Response { body, named, status: Some(status), ending, ..Response::default() })
}

/// What a browser shows of an error page, whose markup would otherwise fill a message.
fn words_of_page(page: &str) -> String {
    let mut parts = page.split('<');
    let first = parts.next();
    let shown = parts.filter_map(|part| {
        let (tag, text) = part.split_once('>').unwrap_or(("", part));
        let name = tag.split_whitespace().next().unwrap_or_default().to_lowercase();
        (!["script", "style", "title"].contains(&name.as_str())).then_some(text)
    });
    Vec::from_iter(first.into_iter().chain(shown).flat_map(str::split_whitespace)).join(" ")
}

/// What is needed to connect.
struct Server {
    uri: Uri,
    #[cfg_attr(not(feature = "tls"), expect(dead_code, reason = "only HTTPS needs them"))]
    certificates: Option<String>,
}

async fn exchange(
    mut sender: Option<Sender>,
    server: Server,
    mut request: Request<Full<Bytes>>,
    is_sent: Arc<AtomicBool>,
) -> Result<(Option<Sender>, Parts, Bytes), RequestError> {
    // Lets the connection's task detect that the server has closed the connection.
    tokio::task::yield_now().await;
    loop {
        let is_old = match &mut sender {
            Some(open) => !open.is_closed() && open.ready().await.is_ok(),
            None => false,
        };
        if !is_old {
            sender = Some(connect(&server).await?);
        }
        let open = sender.as_mut().expect("it was connected above");
        is_sent.store(true, Ordering::Relaxed);
        match open.try_send_request(request).await {
            Ok(response) => {
                let (head, body) = response.into_parts();
                let body = Limited::new(body, BODY_BYTES_MAX).collect().await;
                let body = body.map_err(RequestError::broken)?;
                return Ok((sender, head, body.to_bytes()));
            }
            Err(mut error) => match error.take_message() {
                // The request was returned unsent, because the server had already closed the reused connection.
                Some(unsent) if is_old => {
                    (request, sender) = (unsent, None);
                    is_sent.store(false, Ordering::Relaxed);
                }
                Some(_) => return Err(not_sent(error.error())),
                None => return Err(RequestError::broken(error.error())),
            },
        }
    }
}

async fn connect(server: &Server) -> Result<Sender, RequestError> {
    let is_secure = server.uri.scheme_str() == Some("https");
    let host = server.uri.host().unwrap_or_default().trim_matches(['[', ']']);
    let port = server.uri.port_u16().unwrap_or(if is_secure { 443 } else { 80 });
    let stream = TcpStream::connect((host, port)).await.map_err(not_sent)?;
    stream.set_nodelay(true).map_err(not_sent)?;
    #[cfg(feature = "tls")]
    if is_secure {
        return begin(super::tls::connect(stream, host, server.certificates.as_deref()).await?)
            .await;
    }
    begin(stream).await
}

async fn begin(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
) -> Result<Sender, RequestError> {
    let (sender, connection) = handshake(TokioIo::new(stream)).await.map_err(not_sent)?;
    tokio::spawn(connection);
    Ok(sender)
}

fn not_sent(error: impl Display) -> RequestError {
    RequestError::NotSent(error.to_string())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wrack_scenario::system::Call;

    use super::{ErrorCategory, RequestError, Response, response, words_of_page};

    #[test]
    fn only_a_complete_success_has_a_result() {
        let call = Call { absent: Some("204".into()), ..Call::default() };
        let of = |call: &Call, status: u16, body: &str| -> Result<Response, RequestError> {
            let head = hyper::Response::builder().status(status);
            let head = head.header("set-cookie", "a=1; Path=/").header("set-cookie", "b=2");
            response(call, &head.body(()).unwrap().into_parts().0, body, &str::to_owned)
        };
        let found = of(&call, 200, r#"{"v": 3, "error": null}"#).unwrap();
        assert_eq!(found.at("v"), Some(json!(3)));
        assert_eq!(found.at("header:Set-Cookie"), Some(json!("a=1; b=2")));
        let code = |status, body: &str| match of(&call, status, body) {
            Err(RequestError::Code(code, _, class)) => (code, class),
            other => panic!("{other:?}"),
        };
        assert_eq!(code(204, ""), ("204".into(), ErrorCategory::Unexplained));
        assert_eq!(code(202, ""), ("202".into(), ErrorCategory::Unexplained));
        assert_eq!(code(503, "ask n2"), ("503".into(), ErrorCategory::Passing));
        assert_eq!(code(200, r#"{"errors": [{}]}"#), ("error".into(), ErrorCategory::Unexplained));
        assert!(of(&Call { ok: vec!["202".into()], ..call.clone() }, 202, "").is_ok());
    }

    #[test]
    fn an_error_page_is_told_by_its_words() {
        let page = "<!doctype html>\n<TITLE>500</TITLE><style media=all>a > b {}</style>\n\
                    <h1 id='a'>KeyError\n at /orders</h1><pre>'name'</pre>";
        assert_eq!(words_of_page(page), "KeyError at /orders 'name'");
        assert_eq!(words_of_page("no such order"), "no such order");
    }
}
