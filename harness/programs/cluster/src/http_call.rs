//! Reads the idempotency key and the fields of an HTTP request. Mocks and causes share this, so that they agree on what a duplicate is.

use serde_json::Value as Json;
use wrack_scenario::system::KeyPlace;

use crate::clients::response::Response;
use crate::clients::values::{parsed, text};
use crate::cluster::provider::OWN;

/// Substrings that identify an idempotency key header, as named by the IETF draft, PayPal and OASIS.
const KEY_FIELDS: [&str; 3] = ["idempotency", "paypal-request-id", "repeatability-request-id"];

/// The parts of a request that can contain its idempotency key.
pub struct HttpCall {
    query: Vec<(String, String)>,
    headers: Vec<(String, String)>,
    /// JSON, the fields of a form, or else text.
    pub body: Json,
}

impl HttpCall {
    /// Decodes the query and the body. The names of the headers must be in lower case.
    pub fn new(query: &str, headers: Vec<(String, String)>, body: &[u8]) -> Self {
        let is_form = headers.iter().any(|(name, value)| {
            name == "content-type" && value.starts_with("application/x-www-form-urlencoded")
        });
        // Several clients call any body a form.
        let body = match parsed(&String::from_utf8_lossy(body)) {
            Json::String(_) if is_form => {
                form_urlencoded::parse(body).map(|(name, value)| (name, parsed(&value))).collect()
            }
            body => body,
        };
        let query = form_urlencoded::parse(query.as_bytes()).into_owned().collect();
        Self { query, headers, body }
    }

    /// The key at this place, or by default in one of the usual headers.
    pub fn key(&self, place: Option<&KeyPlace>) -> Option<String> {
        let key = match place {
            Some(KeyPlace::Body(path)) => field(&self.body, path),
            Some(KeyPlace::Query(wanted)) => find(&self.query, |name| name == wanted),
            Some(KeyPlace::Header(wanted)) => {
                find(&self.headers, |name| name.eq_ignore_ascii_case(wanted))
            }
            None => find(&self.headers, names_key),
        };
        key.filter(|key| !key.is_empty())
    }

    /// A query parameter or a field of the body with a name such as `idempotencyKey`.
    pub(crate) fn guess_key_place(&self) -> Option<KeyPlace> {
        if let Some((name, _)) = self.query.iter().find(|(name, _)| names_key(name)) {
            return Some(KeyPlace::Query(name.clone()));
        }
        self.body.as_object()?.keys().find(|name| names_key(name)).cloned().map(KeyPlace::Body)
    }
}

/// The value at a path in a body, as text.
pub fn field(body: &Json, path: &str) -> Option<String> {
    value_at(body, path).map(|value| text(&value))
}

pub(crate) fn value_at(body: &Json, path: &str) -> Option<Json> {
    let response = Response { body: Some(body.clone()), ..Response::default() };
    response.at(path).filter(|value| !value.is_null())
}

/// The field by which an invariant asks a mock for duplicates: `order` in `GET /wrack/calls?repeated=order`.
pub(crate) fn repeated_field(request: &str) -> Option<String> {
    let (_, query) = request.split_once(&format!("{OWN}calls?"))?;
    let mut parameters = form_urlencoded::parse(query.as_bytes());
    parameters.find(|(name, _)| name == "repeated").map(|(_, field)| field.into())
}

fn names_key(name: &str) -> bool {
    KEY_FIELDS.iter().any(|part| name.to_lowercase().contains(part))
}

fn find(pairs: &[(String, String)], is_wanted: impl Fn(&str) -> bool) -> Option<String> {
    pairs.iter().find(|(name, _)| is_wanted(name)).map(|(_, value)| value.clone())
}
