//! The services that programs can use: key-value stores with different guarantees, and a source of timestamps.
//!
//! * `lin-kv` is linearizable: each request takes effect at one moment.
//! * `seq-kv` is sequentially consistent: all changes are in one order, but a program may read an older state. It never
//!   reads an older state than before, and sees its own changes.
//! * `lww-kv` is eventually consistent: replicas accept changes without coordination, and exchange them from time to
//!   time. Of two values of a key, the one with the later timestamp wins, so changes can be lost.
//! * `lin-tso` is linearizable: each timestamp is greater than all earlier ones.

mod last_writer;
mod sequential;
mod store;

use last_writer::LastWriter;
use sequential::Sequential;
use store::{Reply, Request, Store, field};
use wrack_history::duration::MILLISECOND;
use wrack_sim::{Cx, Node, NodeId, Wire};

use crate::maelstrom::json::{Fields, object, string};
use crate::maelstrom::line::{Envelope, Line, Route};
use crate::maelstrom::request::Dialect;

/// How often the replicas of `lww-kv` exchange their values, as long as these differ.
const EXCHANGE_EVERY_NS: u64 = 50 * MILLISECOND;

/// A service, as a member of the cluster.
pub struct Service {
    name: &'static str,
    state: State,
    /// Whether the replicas of `lww-kv` will exchange their values.
    is_armed: bool,
}

enum State {
    Linearizable(Store),
    Sequential(Sequential),
    LastWriter(LastWriter),
    Timestamps(u64),
}

impl Service {
    pub(crate) fn new(name: &'static str, dialect: Dialect) -> Self {
        let state = match name {
            "lin-kv" => State::Linearizable(Store::default()),
            "seq-kv" => State::Sequential(Sequential::new(dialect.like_maelstrom)),
            "lww-kv" => State::LastWriter(LastWriter::default()),
            _ => State::Timestamps(0),
        };
        Self { name, state, is_armed: false }
    }

    fn answer(&mut self, from: &str, body: &Fields<'_>, cx: &mut Cx<'_, Self>) -> Reply {
        if let State::Timestamps(next) = &mut self.state {
            if field(body, "type") != r#""ts""# {
                return Reply::Error(10, "this service knows only the request `ts`".into());
            }
            *next += 1;
            return Reply::Timestamp(*next - 1);
        }
        let Some(request) = Request::of(body) else {
            let text = "this service knows the requests `read`, `write` and `cas`";
            return Reply::Error(10, text.into());
        };
        match &mut self.state {
            State::Linearizable(store) => store.execute(&request),
            State::Sequential(states) => states.execute(from, &request, cx.now(), cx.random()),
            State::LastWriter(replicas) => replicas.execute(&request, cx.now(), cx.random()),
            State::Timestamps(_) => unreachable!("it is handled above"),
        }
    }

    fn plan_exchange(&mut self, cx: &mut Cx<'_, Self>) {
        if let State::LastWriter(replicas) = &self.state
            && !self.is_armed
            && !replicas.agree()
        {
            self.is_armed = true;
            cx.arm(0, EXCHANGE_EVERY_NS);
        }
    }
}

impl Node for Service {
    type Message = Wire<Line>;
    type Timer = u64;

    fn on_message(&mut self, from: NodeId, message: Wire<Line>, cx: &mut Cx<'_, Self>) {
        let Wire::Peer(line) = message else { return };
        let envelope: Envelope<'_> =
            serde_json::from_str(&line.text).expect("its sender has read it");
        let (src, request) = (envelope.src.as_deref().unwrap_or_default(), envelope.fields());
        let mut reply = self.answer(src, &request, cx).fields();
        reply.insert("in_reply_to", field(&request, "msg_id"));
        let reply = [("body", object(reply)), ("dest", string(src)), ("src", string(self.name))];
        let line = Line { text: object(reply).into(), route: Route::Response };
        cx.send(from, Wire::Peer(line));
        self.plan_exchange(cx);
    }

    fn on_timer(&mut self, _: u64, cx: &mut Cx<'_, Self>) {
        if let State::LastWriter(replicas) = &mut self.state {
            replicas.exchange(cx.random());
        }
        self.is_armed = false;
        self.plan_exchange(cx);
    }
}
