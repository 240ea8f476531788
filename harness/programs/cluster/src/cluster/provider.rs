//! A provider: a server in the place of an outside API, such as that of payments. It records what it executes.
//!
//! Source: draft-ietf-httpapi-idempotency-key-header, for repeated keys.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::header::CONTENT_TYPE;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde::Serialize;
use serde_json::{Value as Json, json};
use tokio::io::DuplexStream;
use tokio::sync::watch;
use wrack_history::event::Note;
use wrack_scenario::system::{self, KeyPlace, matches};
use wrack_sim::driver::Doubt;

use crate::faults::relay::Inner;
use crate::http_call::{self, HttpCall};

/// The paths at which a provider tells what it has recorded begin with this.
pub(crate) const OWN: &str = "/wrack/";
const BODY_BYTES_MAX: usize = 16 << 20;

pub(crate) struct Provider {
    name: String,
    described: system::Provider,
    /// They survive all faults, as the books of a real provider do.
    calls: Mutex<Vec<Call>>,
    /// Whether its calls were asked for.
    was_asked: AtomicBool,
    pub has_failed_handshake: AtomicBool,
    pub is_paused: watch::Sender<bool>,
}

/// A request that was executed.
#[derive(Serialize)]
struct Call {
    id: String,
    method: String,
    path: String,
    key: Option<String>,
    /// JSON, the fields of a form, or else text.
    body: Json,
    /// How often it has arrived with its key.
    attempts: u64,
    #[serde(skip)]
    answer: String,
}

struct Answer {
    status: StatusCode,
    body: String,
    /// What the log says about it.
    remark: String,
}

/// Serves one connection of the provider behind this relay.
pub(crate) async fn serve(stream: DuplexStream, relay: Arc<Inner>) {
    let provider = relay.provider.as_ref().expect("the relay has one");
    let answer = |request: Request<Incoming>| async {
        let (head, body) = request.into_parts();
        let body = Limited::new(body, BODY_BYTES_MAX)
            .collect()
            .await
            .map_err(io::Error::other)?
            .to_bytes();
        provider.resumed().await;
        let request = Request::from_parts(head, body);
        let Answer { status, body, remark } = provider.answer(&request);
        if !remark.is_empty() {
            relay.log(&format!("{} {} {remark}", request.method(), request.uri().path()));
        }
        let response = Response::builder().status(status).header(CONTENT_TYPE, "application/json");
        response.body(Full::<Bytes>::from(body)).map_err(io::Error::other)
    };
    let _ = http1::Builder::new()
        .half_close(true)
        .serve_connection(TokioIo::new(stream), service_fn(answer))
        .await;
}

impl Provider {
    pub fn new(name: &str, described: system::Provider) -> Self {
        let (calls, was_asked, has_failed_handshake, is_paused) = Default::default();
        Self { name: name.to_owned(), described, calls, was_asked, has_failed_handshake, is_paused }
    }

    /// Waits while it is paused.
    pub async fn resumed(&self) {
        let _ = self.is_paused.subscribe().wait_for(|is_paused| !is_paused).await.map(drop);
    }

    pub fn port(&self) -> u16 {
        self.described.port
    }

    /// An invariant about its calls proves nothing if there are none.
    pub fn doubt(&self) -> Option<Doubt> {
        let is_idle = self.calls.lock().unwrap_or_else(PoisonError::into_inner).is_empty();
        let system::Provider { host, port, has_tls, .. } = &self.described;
        let scheme = if *has_tls { "https" } else { "http" };
        let mut why = format!("no member has called {} at {scheme}://{host}:{port}", self.name);
        if self.has_failed_handshake.load(Ordering::Relaxed) {
            why += "; a TLS handshake has failed: an SDK with its own bundle of authorities needs the file $WRACK_CA_FILE";
        }
        (is_idle && self.was_asked.load(Ordering::Relaxed)).then_some(Doubt::Untested(why))
    }

    /// Says if no call had a key where the description expects it. Either of them can be wrong.
    pub(crate) fn note_on_keys(&self) -> Option<Note> {
        let calls = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        let (KeyPlace::Header(place) | KeyPlace::Query(place) | KeyPlace::Body(place)) =
            self.described.idempotency_key.as_ref()?;
        (!calls.is_empty() && calls.iter().all(|call| call.key.is_none())).then(|| {
            Note::NoIdempotencyKey { mock: self.name.as_str().into(), field: place.as_str().into() }
        })
    }

    fn answer(&self, request: &Request<Bytes>) -> Answer {
        let calls = &mut *self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        if request.uri().path().starts_with(OWN) {
            self.was_asked.store(true, Ordering::Relaxed);
            return recorded(calls, request)
                .unwrap_or_else(|why| refusal(StatusCode::BAD_REQUEST, &why));
        }
        let id = format!("{}_{}", self.name, calls.len() + 1);
        let mut call = Call::from_request(request, id, self.described.idempotency_key.as_ref());
        if let Some(first) = calls.iter_mut().find(|first| call.repeats(first)) {
            if first.body != call.body {
                return refusal(
                    StatusCode::UNPROCESSABLE_ENTITY,
                    "its key was used with another body",
                );
            }
            first.attempts += 1;
            return success(
                first.answer.clone(),
                format!("repeats {}, and is not executed", first.id),
            );
        }
        let Some(body) = self.body_for(&call, calls) else {
            return refusal(StatusCode::NOT_FOUND, "`answers` does not describe it");
        };
        let key =
            call.key.as_ref().map_or("no idempotency key".into(), |key| format!("the key {key}"));
        let remark = format!("is executed as {}, with {key}: {}", call.id, call.body);
        call.answer.clone_from(&body);
        calls.push(call);
        success(body, remark)
    }

    /// The most specific of `answers`. Otherwise a change gets its own fields with its id, and a `GET` of an id that answer again.
    fn body_for(&self, call: &Call, earlier: &[Call]) -> Option<String> {
        let Call { id, method, path, body, .. } = call;
        let described = self.described.answers.iter().filter(|(one, _)| matches(one, method, path));
        if let Some((_, body)) = described.max_by_key(|(pattern, _)| pattern.len()) {
            return Some(body.replace("{id}", id));
        }
        if method == "GET" || method == "HEAD" {
            let named = earlier.iter().find(|first| path.rsplit('/').next() == Some(&first.id));
            return named.map(|first| first.answer.clone());
        }
        let mut fields = body.as_object().cloned().unwrap_or_default();
        fields.insert("id".into(), id.as_str().into());
        Some(Json::from(fields).to_string())
    }
}

impl Call {
    fn from_request(request: &Request<Bytes>, id: String, key_place: Option<&KeyPlace>) -> Self {
        let headers = request.headers().iter().map(|(name, value)| {
            (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into())
        });
        let query = request.uri().query().unwrap_or_default();
        let call = HttpCall::new(query, headers.collect(), request.body());
        Self {
            id,
            method: request.method().to_string(),
            path: request.uri().path().to_owned(),
            key: call.key(key_place),
            body: call.body,
            attempts: 1,
            answer: String::new(),
        }
    }

    fn repeats(&self, first: &Self) -> bool {
        self.key.is_some()
            && (&self.key, &self.method, &self.path) == (&first.key, &first.method, &first.path)
    }
}

/// The calls that `GET /wrack/calls` asks for.
///
/// Errors: the question is wrong, so that an empty list would mislead.
fn recorded(calls: &[Call], request: &Request<Bytes>) -> Result<Answer, String> {
    let query = form_urlencoded::parse(request.uri().query().unwrap_or_default().as_bytes());
    let mut query = BTreeMap::from_iter(query);
    let [method, path, repeated] = ["method", "path", "repeated"].map(|name| query.remove(name));
    if request.uri().path() != format!("{OWN}calls") || !query.is_empty() {
        return Err(format!("ask for {OWN}calls, with `method`, `path` or `repeated`"));
    }
    let pattern = format!("{} {}", method.unwrap_or_default(), path.unwrap_or_default());
    let mut calls =
        Vec::from_iter(calls.iter().filter(|call| matches(&pattern, &call.method, &call.path)));
    if let Some(field) = repeated {
        let mut counts = BTreeMap::<_, u64>::new();
        let subject = |call: &Call| {
            Some((call.method.clone(), call.path.clone(), http_call::field(&call.body, &field)?))
        };
        calls
            .iter()
            .filter_map(|call| subject(call))
            .for_each(|one| *counts.entry(one).or_default() += 1);
        if counts.is_empty() && !calls.is_empty() {
            return Err(format!("no call has `{field}` in its body"));
        }
        calls.retain(|call| subject(call).is_some_and(|one| counts[&one] > 1));
    }
    Ok(success(json!(calls).to_string(), String::new()))
}

fn success(body: String, remark: String) -> Answer {
    Answer { status: StatusCode::OK, body, remark }
}

fn refusal(status: StatusCode, why: &str) -> Answer {
    let body = json!({ "error": { "message": why } }).to_string();
    Answer { status, body, remark: format!("gets {}: {why}", status.as_u16()) }
}

#[cfg(test)]
mod tests {
    use super::{Json, Provider, Request, json, system};
    use crate::clients::values::parsed;

    #[test]
    fn a_key_makes_a_call_happen_once_and_questions_find_the_others() {
        let answers = [("POST /mail*".to_owned(), r#"{"sent": "{id}"}"#.to_owned())].into();
        let provider = Provider::new("pay", system::Provider { answers, ..Default::default() });
        let call = |line: &str, key: &str, body: &'static str| -> (u16, Json) {
            let (method, uri) = line.split_once(' ').unwrap();
            let request = Request::builder().method(method).uri(uri);
            let request = request.header("Content-Type", "application/x-www-form-urlencoded");
            let request =
                if key.is_empty() { request } else { request.header("X-Idempotency-Key", key) };
            let answer = provider.answer(&request.body(body.into()).unwrap());
            (answer.status.as_u16(), parsed(&answer.body))
        };
        let first = (200, json!({ "id": "pay_1", "order": 7 }));
        assert_eq!(call("POST /charges", "a", "order=7"), first);
        assert_eq!(call("POST /charges", "a", "order=7"), first);
        assert_eq!(call("POST /charges", "a", "order=8").0, 422);
        assert_eq!(call("POST /mail", "a", "order=7").1, json!({ "sent": "pay_2" }));
        assert_eq!(call("GET /wrack/calls?repeated=order", "", "").1, json!([]));
        call("POST /charges", "", r#"{"order": "7"}"#);
        let twice = call("GET /wrack/calls?path=/charges&repeated=order", "", "").1;
        assert_eq!([&twice[0]["attempts"], &twice[1]["id"]], [&json!(2), &json!("pay_3")]);
        assert_eq!(
            [call("GET /charges/pay_1", "", ""), call("GET /charges/pay_1", "", "")],
            [first.clone(), first]
        );
        assert_eq!(call("GET /charges/pay_9", "", "").0, 404);
        for wrong in ["GET /wrack/calls?repeated=ordr", "GET /wrack/calls?twice", "GET /wrack/call"]
        {
            assert_eq!(call(wrong, "", "").0, 400, "{wrong}");
        }
    }
}
