//! The reference designs that can be stores, behind one interface and with one type of message.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_architecture::Store;
use wrack_designs::crdt::Crdt;
use wrack_designs::failover::Failover;
use wrack_designs::failover::primary_replica::PrimaryReplica;
use wrack_designs::outbox::Outbox;
use wrack_designs::raft::RaftDesign;
use wrack_designs::single_writer::SingleWriter;
use wrack_history::TracedMessage;
use wrack_history::trace::MessageContent;
use wrack_sim::node::TimerCode;
use wrack_sim::node::guest::{Guest, Output};
use wrack_sim::{Cluster, Conditions, Control, Design, DiskError, Node, NodeId, Request, Wire};

use super::Cx;

/// An event for a design's node, with ids in the design's numbering.
pub enum Input<'a> {
    Start,
    Request(Arc<Request>),
    Message(NodeId, DesignMessage),
    Timer(u64),
    Synced(u64, Result<(), DiskError>),
    Control(&'a Control),
}

/// Receives the messages and facts of a design's node.
pub type Translate<'a> = dyn FnMut(Output<Wire<DesignMessage>>, &mut Cx<'_>) + 'a;

/// A node of any of these designs.
pub trait DesignNode {
    fn call(&mut self, input: Input<'_>, cx: &mut Cx<'_>, translate: &mut Translate<'_>);

    fn timer_text(&self, timer: u64) -> String;
}

/// Declares the message that carries those of the listed designs, and the functions that depend on the design.
macro_rules! designs {
    ($($design:ident),+) => {
        /// A message between the nodes of a design.
        #[derive(Clone, Debug, Serialize, Deserialize)]
        pub enum DesignMessage {
            $($design(<$design as Design>::Peer)),+
        }

        impl DesignMessage {
            pub fn kind(&self) -> &'static str {
                match self { $(Self::$design(message) => $design::kind(message)),+ }
            }

            pub fn describe(&self) -> TracedMessage {
                match self { $(Self::$design(message) => $design::describe(message)),+ }
            }

            pub fn content(&self) -> MessageContent {
                match self { $(Self::$design(message) => $design::message_content(message)),+ }
            }
        }

        $(impl StoreDesign for $design {
            fn wrap(message: Self::Peer) -> DesignMessage {
                DesignMessage::$design(message)
            }

            fn unwrap(message: DesignMessage) -> Option<Self::Peer> {
                if let DesignMessage::$design(message) = message { Some(message) } else { None }
            }
        })+

        fn boot_design(name: &str, cluster: &Cluster, id: NodeId) -> Box<dyn DesignNode> {
            $(if name == $design::INFO.name {
                return Hosted::<$design>::boxed($design::boot(cluster, id), id);
            })+
            unreachable!("the reader knows the designs that can be stores")
        }
    };
}

designs!(Crdt, Failover, Outbox, RaftDesign, SingleWriter);

trait StoreDesign: Design {
    fn wrap(message: Self::Peer) -> DesignMessage;

    fn unwrap(message: DesignMessage) -> Option<Self::Peer>;
}

/// Boots the node of a store that has this id in its design.
pub fn boot(store: &Store, id: NodeId, is_first_boot: bool) -> Box<dyn DesignNode> {
    let conditions = Conditions { round_trip_ns: store.round_trip_ns, ..Conditions::default() };
    let settings = store.settings.clone();
    let names = (store.design.nodes)(&settings);
    let cluster = Cluster { names, settings, variant: store.variant.clone(), conditions };
    if !store.is_primary_replica() {
        return boot_design(store.design.name, &cluster, id);
    }
    let design = PrimaryReplica {
        databases: store.entries.len(),
        is_synchronous: store.is_synchronous(),
        patience_ns: store.failover_after_ns(),
        send_lag_ns: store.send_lag_ns(),
        replay_lag_ns: store.replay_lag_ns(),
        is_first_boot,
    };
    Hosted::<Failover>::boxed(design.boot(&cluster, id), id)
}

struct Hosted<D: Design>(Guest<D::Node>);

impl<D: StoreDesign> Hosted<D> {
    fn boxed(node: D::Node, id: NodeId) -> Box<dyn DesignNode> {
        Box::new(Self(Guest::new(node, id)))
    }
}

impl<D: StoreDesign> DesignNode for Hosted<D> {
    fn call(&mut self, input: Input<'_>, cx: &mut Cx<'_>, translate: &mut Translate<'_>) {
        let deliver = |node: &mut D::Node, cx: &mut wrack_sim::Cx<'_, D::Node>| match input {
            Input::Start => node.start(cx),
            Input::Request(request) => node.on_message(request.client, Wire::Request(request), cx),
            Input::Message(from, message) => {
                let message = D::unwrap(message).expect("a store has one design");
                node.on_message(from, Wire::Peer(message), cx);
            }
            Input::Timer(timer) => node.on_timer(TimerCode::from_code(timer), cx),
            Input::Synced(tag, result) => node.on_synced(tag, result, cx),
            Input::Control(control) => node.on_control(control, cx),
        };
        self.0.call(cx, deliver, |output, cx| {
            let output = match output {
                Output::Note(fact) => Output::Note(fact),
                Output::Send(to, Wire::Peer(message)) => {
                    Output::Send(to, Wire::Peer(D::wrap(message)))
                }
                Output::Send(to, Wire::Request(request)) => {
                    Output::Send(to, Wire::Request(request))
                }
                Output::Send(to, Wire::Response(response)) => {
                    Output::Send(to, Wire::Response(response))
                }
            };
            translate(output, cx);
        });
    }

    fn timer_text(&self, timer: u64) -> String {
        self.0.node.timer_text(timer)
    }
}
