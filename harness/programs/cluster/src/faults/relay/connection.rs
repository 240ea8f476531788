//! One connection through a relay. Bytes, closes and resets pass as they come, in each direction by itself.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hyper::StatusCode;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};
use wrack_history::event::HttpFault;

use super::Inner;
use super::callee::Callee;
use super::end::{End, Reader, Writer};
use super::faults::Action;
use super::framing::{Beginning, Framing, Head, interim_length};
use super::tap::Tap;
use crate::cluster::provider;

/// How long a request at which a fault aims is held for the rest of its head.
const HEAD_WITHIN: Duration = Duration::from_millis(100);

struct Connection {
    relay: Arc<Inner>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    framing: Framing,
    taps: Option<[Tap; 2]>,
    /// What happens when the next final answer begins.
    action: Option<Action>,
    /// The request so far, if it is to be duplicated.
    copy: Vec<u8>,
    /// Whether the next answer is that to a copy. The caller has had the interim answers already.
    awaits_copy: bool,
    is_half_closed: bool,
}

/// Why bytes no longer pass.
enum Stop {
    Closed,
    Status(u16, Head),
    Lose(watch::Receiver<()>),
    Duplicate,
}

/// Carries a connection until both sides have closed it, or one has reset it.
pub(super) async fn carry(mut caller: End, from: SocketAddr, mut to: Callee, relay: Arc<Inner>) {
    let state = State { taps: Tap::both(&relay, from), ..State::default() };
    let connection = Connection { relay, state: state.into() };
    while let Ok(mut callee) = to.connect(&connection.relay).await {
        let Ok(stop) = connection.pass(&mut caller, &mut callee).await else {
            callee.reset();
            break;
        };
        if !matches!(stop, Stop::Closed) {
            tokio::spawn(callee.discard());
        }
        match stop {
            Stop::Closed => return,
            Stop::Status(status, head) => {
                return connection.refuse(caller, status, &head).await.unwrap_or_default();
            }
            Stop::Lose(mut healed) => tokio::select! {
                biased;
                _ = healed.changed() => return,
                () = caller.drain() => return,
            },
            // The callee may close a connection after one request.
            Stop::Duplicate => to = to.with_spare_port(&connection.relay),
        }
    }
    caller.reset();
}

impl Connection {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn pass(&self, caller: &mut End, callee: &mut End) -> io::Result<Stop> {
        let ((requests, to_caller), (answers, to_callee)) = (caller.split(), callee.split());
        self.state().is_half_closed = false;
        tokio::select! {
            biased;
            stop = self.pass_answers(answers, to_caller) => stop,
            stop = self.pass_requests(requests, to_callee) => stop,
        }
    }

    async fn pass_requests(&self, mut from: Reader<'_>, mut to: Writer<'_>) -> io::Result<Stop> {
        let copy = std::mem::take(&mut self.state().copy);
        to.write(&copy).await?;
        while let Some(mut bytes) = from.next().await? {
            let is_idle = self.state().framing.is_idle();
            let head = if is_idle { self.head(&mut from, &mut bytes).await? } else { None };
            if let Some(stop) = self.note_request(head, &bytes) {
                return Ok(stop);
            }
            to.write(&bytes).await?;
        }
        self.pass_close(from, to).await
    }

    /// The head with which these bytes begin. If a fault aims at it, its rest is added to them.
    async fn head(&self, from: &mut Reader<'_>, bytes: &mut Vec<u8>) -> io::Result<Option<Head>> {
        let deadline = Instant::now() + HEAD_WITHIN;
        loop {
            match Beginning::of(bytes) {
                Beginning::Head(head) => return Ok(Some(head)),
                Beginning::Partial { method, path } if self.relay.faults.aim_at(&method, &path) => {
                }
                _ => return Ok(None),
            }
            match timeout_at(deadline, from.next()).await.unwrap_or(Ok(None))? {
                Some(more) => bytes.extend(more),
                None => return Ok(None),
            }
        }
    }

    /// Lets the faults decide about a request that begins with these bytes.
    fn note_request(&self, head: Option<Head>, bytes: &[u8]) -> Option<Stop> {
        let mut state = self.state();
        state.framing.note_request(bytes);
        if let Some([requests, _]) = &mut state.taps {
            requests.note(&self.relay, bytes);
        }
        // A fault would affect the later requests of a pipeline, too.
        if let Some(head) = head.filter(|_| !state.framing.is_pipelined()) {
            state.action = self.choose(&head);
            if let Some(Action::Status(status)) = state.action {
                return Some(Stop::Status(status, head));
            }
        }
        if matches!(state.action, Some(Action::Duplicate)) {
            state.copy.extend(bytes);
        }
        None
    }

    fn choose(&self, head: &Head) -> Option<Action> {
        if self.relay.provider.is_some() && head.path.starts_with(provider::OWN) {
            return None;
        }
        let action = self.relay.faults.choose(head)?;
        let (method, path) = (head.method.as_str().into(), head.path.as_str().into());
        self.relay.log_fault(HttpFault { method, path, action: action.kind() });
        Some(action)
    }

    async fn pass_answers(&self, mut from: Reader<'_>, mut to: Writer<'_>) -> io::Result<Stop> {
        while let Some(mut bytes) = from.next().await? {
            while self.state().is_affected()
                && let Some(length) = interim_length(&bytes)
            {
                if !self.state().awaits_copy {
                    to.write(&bytes[..length]).await?;
                }
                bytes.drain(..length);
            }
            let action = if bytes.is_empty() { None } else { self.state().take_action() };
            match action {
                Some(Action::Delay(delay)) => sleep(delay).await,
                Some(Action::Lose(healed)) => return Ok(Stop::Lose(healed)),
                Some(Action::Duplicate) => return Ok(Stop::Duplicate),
                Some(Action::Status(_)) | None => {}
            }
            to.write(&bytes).await?;
            self.state().framing.note_answer(&bytes);
            self.tap_answer(&bytes);
        }
        self.pass_close(from, to).await
    }

    fn tap_answer(&self, bytes: &[u8]) {
        if let Some([_, answers]) = &mut self.state().taps {
            answers.note(&self.relay, bytes);
        }
    }

    async fn pass_close(&self, mut from: Reader<'_>, mut to: Writer<'_>) -> io::Result<Stop> {
        to.shut().await;
        let is_closed = std::mem::replace(&mut self.state().is_half_closed, true);
        if is_closed { Ok(Stop::Closed) } else { Err(from.failure().await) }
    }

    /// Reads the rest of a request, and answers it in the place of the callee.
    async fn refuse(&self, mut caller: End, status: u16, head: &Head) -> io::Result<()> {
        let (mut from, mut to) = caller.split();
        if head.is_expecting {
            to.write(b"HTTP/1.1 100 Continue\r\n\r\n").await?;
        }
        while self.state().framing.is_within_body() {
            let Some(bytes) = from.next().await? else { return Ok(()) };
            self.note_request(None, &bytes);
        }
        let answer = answer(status, head);
        self.tap_answer(&answer);
        to.write(&answer).await
    }
}

impl State {
    fn is_affected(&self) -> bool {
        self.action.is_some() || self.awaits_copy
    }

    /// A copy with further requests in it is dropped: no fault has chosen those.
    fn take_action(&mut self) -> Option<Action> {
        let is_duplicate = matches!(self.action, Some(Action::Duplicate));
        self.awaits_copy = is_duplicate && !self.framing.is_pipelined();
        if is_duplicate && !self.awaits_copy {
            (self.action, self.copy) = Default::default();
        }
        self.action.take()
    }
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
