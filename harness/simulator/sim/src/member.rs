//! A member of a cluster: a server of the design, or a client that sends it requests.

use wrack_history::TracedMessage;
use wrack_history::trace::MessageContent;

use crate::client::Client;
use crate::design::Design;
use crate::disk::DiskError;
use crate::node::{Control, Cx, MessageClass, Node, NodeId, TimerCode};
use crate::wire::{ClientProtocol, Wire};

/// A server or a client, as one type that an engine can run.
#[expect(clippy::large_enum_variant, reason = "a box would cost an indirection at every event")]
pub enum Member<D: Design> {
    /// A node of the design.
    Server(D::Node),
    /// A client.
    Client(Client<D::Peer>),
}

impl<D: Design> Node for Member<D> {
    type Message = Wire<D::Peer>;
    /// The code of a timer, which the server or client decodes to its own type.
    type Timer = u64;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        match self {
            Self::Server(server) => server.start(&mut cx.for_inner()),
            Self::Client(client) => client.start(&mut cx.for_inner()),
        }
    }

    #[inline(always)]
    fn on_message(&mut self, from: NodeId, message: Wire<D::Peer>, cx: &mut Cx<'_, Self>) {
        match self {
            Self::Server(server) => server.on_message(from, message, &mut cx.for_inner()),
            Self::Client(client) => client.on_message(from, message, &mut cx.for_inner()),
        }
    }

    #[inline(always)]
    fn on_timer(&mut self, timer: u64, cx: &mut Cx<'_, Self>) {
        match self {
            Self::Server(server) => {
                server.on_timer(TimerCode::from_code(timer), &mut cx.for_inner());
            }
            Self::Client(client) => {
                client.on_timer(TimerCode::from_code(timer), &mut cx.for_inner());
            }
        }
    }

    #[inline(always)]
    fn on_synced(&mut self, tag: u64, result: Result<(), DiskError>, cx: &mut Cx<'_, Self>) {
        if let Self::Server(server) = self {
            server.on_synced(tag, result, &mut cx.for_inner());
        }
    }

    fn on_control(&mut self, control: &Control, cx: &mut Cx<'_, Self>) {
        match self {
            Self::Server(server) => server.on_control(control, &mut cx.for_inner()),
            Self::Client(client) => client.on_control(control, &mut cx.for_inner()),
        }
    }

    fn class(message: &Wire<D::Peer>) -> MessageClass {
        match message {
            Wire::Request(_) => MessageClass::Request,
            Wire::Response(_) => MessageClass::Response,
            Wire::Peer(message) => MessageClass::Peer(D::kind(message)),
        }
    }

    fn describe(message: &Wire<D::Peer>) -> TracedMessage {
        message.describe(D::describe)
    }

    fn message_content(message: &Wire<D::Peer>) -> MessageContent {
        message.content(D::message_content)
    }

    fn client_protocol() -> Option<ClientProtocol<Self::Message>> {
        Some(ClientProtocol::default())
    }

    fn awaited_from(&self, server: NodeId) -> Vec<u64> {
        match self {
            Self::Client(client) => client.awaited_from(server),
            Self::Server(_) => Vec::new(),
        }
    }

    fn timer_text(&self, code: u64) -> String {
        match self {
            Self::Server(server) => server.timer_text(code),
            Self::Client(client) => client.timer_text(code),
        }
    }
}
