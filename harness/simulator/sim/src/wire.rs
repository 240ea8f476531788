//! The protocol between clients and servers, which is the same for every design.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_history::term::Serialised;
use wrack_history::trace::MessageContent;
use wrack_history::{SmolStr, TracedMessage, Value};

use crate::disk::{self, DiskError};
use crate::flow::FlowContext;
use crate::node::{Context, NodeId, Tag};

/// The reason of a [`Reply::Fail`] by which a server sheds load, like HTTP 503. The request had no effect, and the client
/// retries it after a back-off.
pub const OVERLOADED: &str = "overloaded";
/// The reason of a [`Reply::Fail`] for a refused connection. The request had no effect, and the client tries another server
/// at once.
pub const REFUSED: &str = "connection refused";
/// The reason of a [`Reply::Unknown`] for a connection that broke while a request was open.
pub const RESET: &str = "connection reset";

/// Lets the engine answer clients on behalf of a server, although it does not know the type of the messages.
pub struct ClientProtocol<M> {
    pub(crate) request: fn(&M) -> Option<&Request>,
    pub(crate) response: fn(&M) -> Option<&Response>,
    pub(crate) message: fn(Response) -> M,
}

impl<P> Default for ClientProtocol<Wire<P>> {
    fn default() -> Self {
        Self {
            request: |message| match message {
                Wire::Request(request) => Some(request),
                _ => None,
            },
            response: |message| match message {
                Wire::Response(response) => Some(response),
                _ => None,
            },
            message: Wire::Response,
        }
    }
}

impl<M> ClientProtocol<M> {
    /// The same protocol, with another way to find the request in a message.
    #[must_use]
    pub fn with_requests(self, request: fn(&M) -> Option<&Request>) -> Self {
        Self { request, ..self }
    }
}

/// A message of a design: from a client, to a client, or between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Wire<P> {
    /// A request from a client.
    Request(Arc<Request>),
    /// A response from a server.
    Response(Response),
    /// A message between nodes.
    Peer(P),
}

impl<P> Wire<P> {
    /// Its kind and its operations, for the trace. `of_peer` gives those of a message between nodes.
    pub fn describe(&self, of_peer: fn(&P) -> TracedMessage) -> TracedMessage {
        match self {
            Self::Request(request) => {
                TracedMessage { kind: "Request".into(), operations: vec![request.tag.operation()] }
            }
            Self::Response(_) => TracedMessage { kind: "Response".into(), operations: Vec::new() },
            Self::Peer(message) => of_peer(message),
        }
    }

    /// Its content, for the trace. `of_peer` gives that of a message between nodes.
    pub fn content(&self, of_peer: fn(&P) -> MessageContent) -> MessageContent {
        match self {
            Self::Request(request) => request.content(),
            Self::Response(response) => response.content(),
            Self::Peer(message) => of_peer(message),
        }
    }
}

/// One attempt at an operation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Request {
    /// Identifies the operation for the harness; a design only passes it on in facts.
    pub tag: Tag,
    /// The client, which also receives the response.
    pub client: NodeId,
    /// Returned in the response, so that the client can match it to its operation.
    pub number: u64,
    /// Lets the design recognise retries; absent if the client provides no idempotency key.
    pub idempotency: Option<Idempotency>,
    /// The object that the operation addresses.
    pub key: SmolStr,
    /// The function to call: `read`, `write`, `cas` …
    pub function: SmolStr,
    /// The argument of the function.
    pub argument: Value,
}

/// Initial buffer size, enough for most requests.
const ENCODED_BYTES: usize = 64;

impl Request {
    /// Its content, for the trace.
    pub fn content(&self) -> MessageContent {
        let term = Serialised::from_value(self).term.pack();
        MessageContent::Request { number: self.number, function: self.function.clone(), term }
    }

    /// Serialises the request, for designs that store or forward it.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(ENCODED_BYTES);
        disk::encode(self, &mut bytes);
        bytes
    }

    /// Deserialises the bytes from [`Request::encode`].
    ///
    /// Errors: the bytes are not a valid request.
    pub fn decode(bytes: &[u8]) -> Result<Self, DiskError> {
        postcard::from_bytes(bytes).map_err(|_| DiskError::Corrupt)
    }
}

impl<P, T> Context<'_, Wire<P>, T> {
    /// Sends the response to a request.
    #[inline]
    pub fn respond(&mut self, request: &Request, reply: Reply) {
        let number = request.number;
        self.send(request.client, Wire::Response(Response { number, reply }));
    }
}

impl<P> FlowContext<Wire<P>> {
    /// Sends the response to a request.
    pub fn respond(&self, request: &Request, reply: Reply) {
        let number = request.number;
        self.send(request.client, Wire::Response(Response { number, reply }));
    }
}

/// Lets a design recognise retries: it is the same for every attempt at an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Idempotency {
    /// The client's session, which continues when the client gets a new process.
    pub session: u64,
    /// Increases with each operation of the session.
    pub sequence: u64,
}

/// A server's response to a request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Response {
    /// The number of the request.
    pub number: u64,
    /// The result.
    pub reply: Reply,
}

impl Response {
    fn content(&self) -> MessageContent {
        let is_ok = matches!(self.reply, Reply::Ok(_));
        let reply = Serialised::from_value(&self.reply).term;
        MessageContent::Response {
            number: self.number,
            kind: reply.name().into(),
            is_ok,
            reply: reply.pack(),
        }
    }
}

/// The result that a server reports.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Reply {
    /// The operation was executed. A cas that did not match has the result `false`.
    Ok(Value),
    /// The operation certainly had no effect, and a retry would fail, too. The reasons [`OVERLOADED`] and [`REFUSED`] are
    /// exceptions: clients retry them.
    Fail(SmolStr),
    /// This server certainly did nothing. The client should try the given node, or another one.
    Redirect(Option<NodeId>),
    /// The outcome is unknown.
    Unknown(SmolStr),
}

impl Reply {
    /// Whether the network reports it, and not a server.
    pub(crate) fn is_connection_error(&self) -> bool {
        match self {
            Self::Fail(why) => why == REFUSED,
            Self::Unknown(why) => why == RESET,
            Self::Ok(_) | Self::Redirect(_) => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::term::{Shape, Term};

    use super::*;

    /// Terms know these three types by their names.
    #[test]
    fn a_term_recognises_requests_tags_and_nodes() {
        let request = Request {
            tag: Tag::of(7),
            client: NodeId(3),
            number: 1,
            idempotency: None,
            key: "k".into(),
            function: "read".into(),
            argument: Value::Nil,
        };
        for term in [request.content().term(), Term::from_debug(&format!("{request:?}"))] {
            let Term::Compound(compound) = term else { panic!("{term}") };
            assert_eq!(compound.shape, Shape::Request);
            assert_eq!(compound.fields[0].value, Term::Operation(7));
            assert_eq!(compound.fields[1].value, Term::Node(3));
        }
    }
}
