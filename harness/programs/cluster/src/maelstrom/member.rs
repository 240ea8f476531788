//! A member of the simulated cluster.

use wrack_history::trace::MessageContent;
use wrack_sim::node::MessageClass;
use wrack_sim::wire::ClientProtocol;
use wrack_sim::{Client, Control, Cx, Node, NodeId, Wire};

use crate::maelstrom::line::{Line, Route};
use crate::maelstrom::program::Program;
use crate::maelstrom::service::Service;

/// A program, a client that sends it requests, or a service that it uses.
#[expect(clippy::large_enum_variant, reason = "a cluster has few members, and they never move")]
pub enum Member {
    /// A program under test.
    Program(Program),
    Client(Client<Line>),
    Service(Service),
}

impl Node for Member {
    type Message = Wire<Line>;
    /// The code of a timer, which each member decodes to its own type.
    type Timer = u64;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        match self {
            Self::Program(program) => program.start(&mut cx.for_inner()),
            Self::Client(client) => client.start(&mut cx.for_inner()),
            Self::Service(service) => service.start(&mut cx.for_inner()),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Wire<Line>, cx: &mut Cx<'_, Self>) {
        match self {
            Self::Program(program) => program.on_message(from, message, &mut cx.for_inner()),
            Self::Client(client) => client.on_message(from, message, &mut cx.for_inner()),
            Self::Service(service) => service.on_message(from, message, &mut cx.for_inner()),
        }
    }

    fn on_timer(&mut self, timer: u64, cx: &mut Cx<'_, Self>) {
        use wrack_sim::node::TimerCode;
        match self {
            Self::Program(program) => program.on_timer(timer, &mut cx.for_inner()),
            Self::Client(client) => {
                client.on_timer(TimerCode::from_code(timer), &mut cx.for_inner());
            }
            Self::Service(service) => service.on_timer(timer, &mut cx.for_inner()),
        }
    }

    fn on_control(&mut self, control: &Control, cx: &mut Cx<'_, Self>) {
        if let Self::Client(client) = self {
            client.on_control(control, &mut cx.for_inner());
        }
    }

    fn class(message: &Wire<Line>) -> MessageClass {
        match message {
            Wire::Request(_) => MessageClass::Request,
            Wire::Response(_) => MessageClass::Response,
            Wire::Peer(line) => match line.route {
                Route::Peers => MessageClass::Peer(""),
                Route::Request => MessageClass::Request,
                Route::Response => MessageClass::Response,
            },
        }
    }

    fn message_content(message: &Wire<Line>) -> MessageContent {
        message.content(|line| MessageContent::Text(line.text.clone().into()))
    }

    fn client_protocol() -> Option<ClientProtocol<Self::Message>> {
        Some(ClientProtocol::default())
    }

    fn awaited_from(&self, server: NodeId) -> Vec<u64> {
        match self {
            Self::Client(client) => client.awaited_from(server),
            Self::Program(_) | Self::Service(_) => Vec::new(),
        }
    }

    fn timer_text(&self, code: u64) -> String {
        match self {
            Self::Client(client) => client.timer_text(code),
            Self::Program(_) | Self::Service(_) => "exchange".into(),
        }
    }
}
