//! Finds the requests that ask a member for the same change, with a new idempotency key, the same key or none.
//!
//! A retry that a mock recognised by its idempotency key is never the cause of an anomaly.

use wrack_history::event::{Mention, MentionedRequest};
use wrack_scenario::system::{KeyPlace, Provider};
use wrack_wire::Message;

use crate::http_call::{self, HttpCall};

/// A message that may change something at its receiver.
pub struct Request<'a> {
    message: &'a Message,
    /// The method and the path; empty in other protocols than HTTP.
    endpoint: &'a str,
    key: Option<String>,
    is_key_in_header: bool,
    is_to_mock: bool,
    /// The value of the field by which the invariant recognises duplicates.
    pub subject: Option<String>,
}

impl<'a> Request<'a> {
    pub fn new(
        message: &'a Message,
        mock: Option<&Provider>,
        repeated_field: Option<&str>,
    ) -> Self {
        let (endpoint, query) = message.start.split_once('?').unwrap_or((&message.start, ""));
        let headers = message.fields.iter().filter_map(|field| field.split_once(':'));
        let headers = headers.map(|(name, value)| (name.to_lowercase(), value.trim().to_owned()));
        let call = HttpCall::new(query, headers.collect(), message.body.as_bytes());
        let place = match mock {
            Some(mock) => mock.idempotency_key.clone(),
            None => call.guess_key_place(),
        };
        Self {
            message,
            endpoint,
            key: call.key(place.as_ref()),
            is_key_in_header: matches!(place, None | Some(KeyPlace::Header(_))),
            is_to_mock: mock.is_some(),
            subject: repeated_field.and_then(|field| http_call::field(&call.body, field)),
        }
    }

    /// A mention that says only how this request relates to the earlier ones.
    pub fn mention(&self, earlier: &[Self]) -> Mention {
        let has_same_key = |other: &Self| self.duplicates(other) && self.key == other.key;
        let first = earlier.iter().position(|other| self.duplicates(other));
        let request = MentionedRequest {
            group: first.unwrap_or(earlier.len()) as u32,
            is_http: !self.endpoint.is_empty(),
            idempotency_key: self.key.as_ref().map(Into::into),
            is_deduplicated: self.is_to_mock
                && self.key.is_some()
                && earlier.iter().any(has_same_key),
        };
        let is_repeated = earlier.iter().any(|other| self.repeats(other));
        Mention { is_repeated, request: Some(request), ..Mention::default() }
    }

    /// Whether both ask for the same change, even if a detail such as a timestamp differs.
    fn duplicates(&self, other: &Self) -> bool {
        let has_same_subject = self.subject.is_some() && self.subject == other.subject;
        has_same_subject && self.endpoint == other.endpoint || self.repeats(other)
    }

    /// Whether both are equal apart from their headers and idempotency keys.
    pub fn repeats(&self, other: &Self) -> bool {
        if self.message.to != other.message.to {
            return false;
        }
        let [text, other_text] = [self, other]
            .map(|request| format!("{} {}", request.message.start, request.message.body));
        if text == other_text {
            return true;
        }
        let (Some(key), Some(other_key)) = (&self.key, &other.key) else { return false };
        let with_other_key = |at: usize| [&text[..at], other_key, &text[at + key.len()..]].concat();
        !self.is_key_in_header
            && text.match_indices(key).any(|(at, _)| with_other_key(at) == other_text)
    }
}

#[cfg(test)]
mod tests {
    use super::{Message, Provider, Request};

    /// Each request is `target|key header|body`.
    fn message(request: &str) -> Message {
        let parts = Vec::from_iter(request.split('|'));
        Message {
            start: format!("POST {}", parts[0]),
            fields: vec![format!("Idempotency-Key: {}", parts[1])],
            body: parts[2].into(),
            ..Message::default()
        }
    }

    #[test]
    fn a_repeated_request_differs_only_in_its_key() {
        for (first, second, expected) in [
            ("/a||7", "/a||7", true),
            ("/a|x|7", "/a|y|7", true),
            ("/a?idempotency_key=x||7", "/a?idempotency_key=yz||7", true),
            (r#"/a||{"n":1,"idempotencyKey":1}"#, r#"/a||{"n":1,"idempotencyKey":2}"#, true),
            (r#"/a||{"n":1,"idempotencyKey":1}"#, r#"/a||{"n":2,"idempotencyKey":2}"#, false),
            ("/a|1|1", "/a|2|2", false),
            ("/a|x|7", "/b|x|7", false),
        ] {
            let messages = [first, second].map(message);
            let [early, late] =
                messages.each_ref().map(|message| Request::new(message, None, None));
            assert_eq!(late.repeats(&early), expected, "{first} {second}");
        }
    }

    #[test]
    fn only_a_mock_is_known_to_execute_a_key_once() {
        let mock = Provider::default();
        for (text, mock, expected) in
            [("/a|x|7", Some(&mock), true), ("/a||7", Some(&mock), false), ("/a|x|7", None, false)]
        {
            let message = message(text);
            let request = || Request::new(&message, mock, None);
            assert_eq!(request().mention(&[request()]).request.unwrap().is_deduplicated, expected);
        }
    }
}
