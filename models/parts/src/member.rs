//! The members of a run, as one type that the engine can run.

use std::rc::Rc;

use wrack_architecture::PartKind;
use wrack_history::TracedMessage;
use wrack_history::trace::MessageContent;
use wrack_sim::client::ClientPlan;
use wrack_sim::node::TimerCode;
use wrack_sim::node::guest::GUEST_TIMER;
use wrack_sim::wire::ClientProtocol;
use wrack_sim::{Client, Control, Cx, DiskError, Flow, MessageClass, Node, NodeId, Wire};

use crate::message::{self, Message, Peer};
use crate::process::{OpenCalls, Process};
use crate::store::{Handover, StoreNode};
use crate::{Deployment, cache, external, outbox, queue, service, store};

/// A node of an architecture, or a client.
pub struct Member(Kind);

#[expect(clippy::large_enum_variant, reason = "a box would cost an indirection at every event")]
enum Kind {
    Part(PartNode),
    Client(Client<Peer>),
}

struct PartNode {
    deployment: Rc<Deployment>,
    id: NodeId,
    process: Flow<Message>,
    open_calls: Rc<OpenCalls>,
    store: Option<StoreNode>,
}

impl Member {
    /// Boots a node that has booted this many times before.
    pub fn boot(deployment: &Rc<Deployment>, id: NodeId, boots: u32) -> Self {
        let open_calls = Rc::new(OpenCalls::default());
        let handover = Rc::new(Handover::default());
        let store = StoreNode::boot(deployment, id, boots, &handover);
        let shared = (Rc::clone(deployment), Rc::clone(&open_calls));
        let process = Flow::new(async move |cx| {
            let (deployment, open_calls) = shared;
            let process = &Process::new(cx, &deployment, &open_calls, boots);
            match &process.part.kind {
                PartKind::Balancer(service) | PartKind::Service(service) => {
                    service::run(process, service).await;
                }
                PartKind::Cache(cache) => cache::run(process, cache, boots == 0).await,
                PartKind::Queue(queue) => queue::run(process, queue).await,
                PartKind::External { has_effects } => external::run(process, *has_effects).await,
                PartKind::Store(_) => store::run(process, &handover).await,
                PartKind::Relay(relay) => outbox::relay(process, relay).await,
            }
        });
        let deployment = Rc::clone(deployment);
        Self(Kind::Part(PartNode { deployment, id, process, open_calls, store }))
    }

    pub fn client(plan: ClientPlan) -> Self {
        Self(Kind::Client(Client::new(plan)))
    }

    /// Whether it is a client that has operations left.
    pub fn is_busy(&self) -> bool {
        matches!(&self.0, Kind::Client(client) if !client.is_done())
    }
}

impl PartNode {
    /// Runs a callback, and then passes requests and answers between a store's process and its design.
    fn step(
        &mut self,
        cx: &mut Cx<'_, Member>,
        callback: impl FnOnce(&mut Self, &mut Cx<'_, Member>),
    ) {
        self.deployment.true_ns.set(cx.true_ns());
        callback(self, cx);
        let Some(store) = &mut self.store else { return };
        loop {
            let Some(news) = store.take_over_requests(cx) else { return };
            self.process.on_message(self.id, news, cx);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_, Member>) {
        match (&mut self.store, message) {
            (Some(store), Wire::Peer(Peer::Design { message, .. })) => {
                store.on_message(from, message, cx);
            }
            // Only the final reads go to a store directly, and they cost it no work.
            (Some(store), Wire::Request(request)) => store.on_request(&request, cx),
            (_, message) => self.process.on_message(from, message, cx),
        }
    }
}

/// A node that crashes has no busy workers and no unfinished work.
impl Drop for PartNode {
    fn drop(&mut self) {
        self.deployment.forget_work(self.id);
    }
}

impl Node for Member {
    type Message = Message;
    type Timer = u64;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        match &mut self.0 {
            Kind::Client(client) => client.start(&mut cx.for_inner()),
            Kind::Part(node) => node.step(cx, |node, cx| {
                node.store.iter_mut().for_each(|store| store.start(cx));
                node.process.start(cx);
            }),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_, Self>) {
        match &mut self.0 {
            Kind::Client(client) => client.on_message(from, message, &mut cx.for_inner()),
            Kind::Part(node) => node.step(cx, |node, cx| node.on_message(from, message, cx)),
        }
    }

    fn on_timer(&mut self, timer: u64, cx: &mut Cx<'_, Self>) {
        match &mut self.0 {
            Kind::Client(client) => {
                client.on_timer(TimerCode::from_code(timer), &mut cx.for_inner())
            }
            Kind::Part(node) => node.step(cx, |node, cx| match &mut node.store {
                Some(store) if timer & GUEST_TIMER != 0 => store.on_timer(timer & !GUEST_TIMER, cx),
                _ => node.process.on_timer(timer, cx),
            }),
        }
    }

    fn on_synced(&mut self, tag: u64, result: Result<(), DiskError>, cx: &mut Cx<'_, Self>) {
        let Kind::Part(node) = &mut self.0 else { return };
        node.step(cx, |node, cx| match &mut node.store {
            Some(store) => store.on_synced(tag, result, cx),
            None => node.process.on_synced(tag, result, cx),
        });
    }

    fn on_control(&mut self, control: &Control, cx: &mut Cx<'_, Self>) {
        match &mut self.0 {
            Kind::Client(client) => client.on_control(control, &mut cx.for_inner()),
            Kind::Part(node) => node.step(cx, |node, cx| {
                let is_consumed =
                    node.store.as_mut().is_some_and(|store| store.on_control(control, cx));
                if !is_consumed {
                    node.process.on_control(control, cx);
                }
            }),
        }
    }

    fn class(message: &Message) -> MessageClass {
        message::class(message)
    }

    fn describe(message: &Message) -> TracedMessage {
        message.describe(Peer::describe)
    }

    fn message_content(message: &Message) -> MessageContent {
        message.content(Peer::content)
    }

    fn client_protocol() -> Option<ClientProtocol<Message>> {
        Some(ClientProtocol::default().with_requests(message::request_in))
    }

    fn awaited_from(&self, server: NodeId) -> Vec<u64> {
        match &self.0 {
            Kind::Client(client) => client.awaited_from(server),
            Kind::Part(node) => node.open_calls.awaited_from(server),
        }
    }

    fn timer_text(&self, code: u64) -> String {
        match &self.0 {
            Kind::Client(client) => client.timer_text(code),
            Kind::Part(PartNode { store: Some(store), .. }) if code & GUEST_TIMER != 0 => {
                store.timer_text(code & !GUEST_TIMER)
            }
            Kind::Part(node) => node.process.timer_text(code),
        }
    }
}
