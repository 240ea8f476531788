//! The HTTP server. It has four paths below each token, and none of them names a file or a command.

use std::convert::Infallible;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, LOCATION};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use wrack_play::Role;

use super::guard::{Denial, Guard};
use super::session::Session;

const BODY_BYTES_MAX: usize = 32 * 1024;
const HEAD_BYTES_MAX: usize = 32 * 1024;
const CONNECTIONS_MAX: usize = 256;
/// The time that a client has for the head of a request, and again for its body.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// The same as that of the main thread, on which designs otherwise run.
const STACK_BYTES: usize = 8 << 20;

const HTML: &str = "text/html; charset=utf-8";
const JSON: &str = "application/json";
const TEXT: &str = "text/plain; charset=utf-8";

struct Server {
    guard: Guard,
    session: Mutex<Session>,
}

/// A status and a message.
type Rejection = (StatusCode, String);

/// Answers requests until the process ends.
pub fn serve(listener: std::net::TcpListener, guard: Guard, session: Session) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let server = Arc::new(Server { guard, session: Mutex::new(session) });
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().max_blocking_threads(1).thread_stack_size(STACK_BYTES).build()?.block_on(
        async {
            let listener = TcpListener::from_std(listener)?;
            let connections = Arc::new(Semaphore::new(CONNECTIONS_MAX));
            while let Ok(permit) = Arc::clone(&connections).acquire_owned().await {
                let Ok((stream, _)) = listener.accept().await else {
                    // The client has gone, or the process has run out of file descriptors.
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    continue;
                };
                let server = Arc::clone(&server);
                let service = service_fn(move |request| respond(Arc::clone(&server), request));
                let mut http = http1::Builder::new();
                http.timer(TokioTimer::new())
                    .header_read_timeout(READ_TIMEOUT)
                    .max_buf_size(HEAD_BYTES_MAX);
                let connection = http.serve_connection(TokioIo::new(stream), service);
                tokio::spawn(async move {
                    // A broken connection concerns only its client.
                    let _ = connection.await;
                    drop(permit);
                });
            }
            Ok(())
        },
    )
}

async fn respond(
    server: Arc<Server>,
    request: Request<Incoming>,
) -> Result<Response<String>, Infallible> {
    let routed = route(server, request).await;
    Ok(routed.unwrap_or_else(|(status, message)| response(status, TEXT, message + "\n")))
}

async fn route(
    server: Arc<Server>,
    request: Request<Incoming>,
) -> Result<Response<String>, Rejection> {
    let path = request.uri().path().trim_start_matches('/').to_owned();
    let (token, rest) =
        path.split_once('/').map_or((path.as_str(), None), |(token, rest)| (token, Some(rest)));
    let role = server.guard.admit(request.headers(), token).map_err(denied)?;
    let ok = |kind, body| Ok(response(StatusCode::OK, kind, body));
    match (request.method(), rest, role) {
        // The page uses relative URLs, so its own must end with a slash.
        (&Method::GET, None, _) => {
            let mut moved = response(StatusCode::TEMPORARY_REDIRECT, TEXT, String::new());
            moved
                .headers_mut()
                .insert(LOCATION, format!("{token}/").parse().expect("a token is hexadecimal"));
            Ok(moved)
        }
        (&Method::GET, Some(""), _) => ok(HTML, wrack_play::page(role)),
        (&Method::POST, Some("api"), _) => {
            let asked = read(request).await?;
            ok(JSON, with_session(server, move |session| Ok(session.answer(role, asked))).await?)
        }
        (&Method::GET, Some("postmortem.html"), Role::Facilitator) => {
            ok(HTML, with_session(server, |session| Ok(session.postmortem()?.to_string())).await?)
        }
        (&Method::GET, Some("postmortem.md"), Role::Facilitator) => ok(
            "text/markdown; charset=utf-8",
            with_session(server, |session| session.postmortem_as_markdown()).await?,
        ),
        _ => Err((StatusCode::NOT_FOUND, "There is no such page.".into())),
    }
}

fn denied(denial: Denial) -> Rejection {
    let message = match denial {
        Denial::Host => {
            "This server does not answer to that host name. Start it with `--allow-host NAME`."
        }
        Denial::Origin => "This server does not answer requests from other sites.",
        Denial::Token => {
            "This URL has no valid token. Use the whole URL that `wrack play` printed."
        }
    };
    (StatusCode::FORBIDDEN, message.into())
}

async fn read(request: Request<Incoming>) -> Result<wrack_play::Request, Rejection> {
    // A form of another site cannot send this type.
    let is_json = request
        .headers()
        .get(CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(JSON.as_bytes()));
    if !is_json {
        return Err((
            StatusCode::UNSUPPORTED_MEDIA_TYPE,
            format!("A request must have the type {JSON}."),
        ));
    }
    let body = tokio::time::timeout(
        READ_TIMEOUT,
        Limited::new(request.into_body(), BODY_BYTES_MAX).collect(),
    )
    .await;
    let body =
        body.map_err(|_| (StatusCode::REQUEST_TIMEOUT, "The request took too long.".to_owned()))?;
    let body = body.map_err(|_| {
        (
            StatusCode::PAYLOAD_TOO_LARGE,
            format!("A request must be complete, and have at most {BODY_BYTES_MAX} bytes."),
        )
    })?;
    serde_json::from_slice(&body.to_bytes()).map_err(|error| {
        (StatusCode::BAD_REQUEST, format!("This is no request of the page: {error}"))
    })
}

/// Runs work on the one thread that may block, so that pages still load during a run.
async fn with_session(
    server: Arc<Server>,
    work: impl FnOnce(&mut Session) -> Result<String, String> + Send + 'static,
) -> Result<String, Rejection> {
    // A move changes the session only after its run, so a panic in the run leaves the session intact.
    let done = tokio::task::spawn_blocking(move || {
        work(&mut server.session.lock().unwrap_or_else(PoisonError::into_inner))
    })
    .await;
    let done = done.unwrap_or_else(|panic| Err(format!("This is a bug in Wrack: {panic}")));
    done.map_err(|message| (StatusCode::INTERNAL_SERVER_ERROR, message))
}

fn response(status: StatusCode, kind: &str, body: String) -> Response<String> {
    Response::builder()
        .status(status)
        .header(CONTENT_TYPE, kind)
        .header("Cache-Control", "no-store")
        .header("Referrer-Policy", "same-origin")
        .header("X-Content-Type-Options", "nosniff")
        .header("X-Frame-Options", "DENY")
        .body(body)
        .expect("the headers are constant")
}
