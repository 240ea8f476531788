//! What all members of a cluster share: their names, and the requests that clients have sent.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use serde_json::{Value as Json, json};
use wrack_history::event::{Event, LogLine};
use wrack_history::{SmolStr, Value};
use wrack_redaction::Redactor;
use wrack_scenario::system::{Programs, Requests, Time};
use wrack_sim::driver::Refusal;
use wrack_sim::{NodeId, Reply, Request, Response};

use crate::maelstrom::SERVICES;
use crate::maelstrom::answer::{Answer, answer};
use crate::maelstrom::client::{Client, Progress};
use crate::maelstrom::journal::Journal;
use crate::maelstrom::line::{Body, message};
use crate::maelstrom::request::{Dialect, Step};
use crate::maelstrom::topology::neighbours;

/// The sender of `init` and `topology`.
const WRACK: &str = "c0";
/// The numbers of these two requests.
const INIT: u64 = 1;
const TOPOLOGY: u64 = 2;

/// Shared by the members of a cluster, which run on one thread.
pub(crate) struct Hub {
    pub dialect: Dialect,
    /// The neighbours of each program, if the requests include `topology`.
    topology: Option<Json>,
    /// The name of each member in messages.
    names: Vec<SmolStr>,
    ids: FxHashMap<SmolStr, NodeId>,
    servers: usize,
    clients: RefCell<Vec<Client>>,
    /// The highest offset that an append to each log has returned.
    acknowledged: RefCell<FxHashMap<SmolStr, i64>>,
    /// Each type of request that clients have sent, and whether one of them has succeeded.
    served: RefCell<BTreeMap<&'static str, bool>>,
    stages: RefCell<Vec<Stage>>,
    trouble: RefCell<Option<Refusal>>,
    /// The first violation of the protocol by each program.
    objections: RefCell<BTreeMap<NodeId, String>>,
    /// The first finding of each kind that breaks no guarantee.
    pub remarks: RefCell<BTreeMap<&'static str, Event>>,
    /// The lines that programs have logged.
    pub logs: RefCell<Vec<LogLine>>,
    /// Whether all programs were ready once.
    pub has_begun: Cell<bool>,
    /// Whether time is that of the machine.
    pub is_real: bool,
    /// A digest of everything that programs wrote.
    pub digest: Cell<u64>,
    /// Number of lines that programs have got.
    pub delivered: Cell<u64>,
    /// Number of messages between programs, and between them and services.
    pub peer_messages: Cell<u64>,
    /// Whether a program has sent a message to another one.
    pub is_connected: Cell<bool>,
    pub journal: Journal,
    pub redactor: Redactor,
}

/// How far a program has got with its first messages.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    OwesInit,
    /// It gets `topology` when all programs have answered `init`.
    Waits,
    OwesTopology,
    Ready,
}

/// What follows from a message to a client.
pub(crate) enum Reaction {
    /// The client gets this response.
    Respond(NodeId, Response),
    /// The same for a request that was answered before. The first response may have been lost.
    RespondAgain(NodeId, Response),
    /// The client sends another request.
    Ask(Arc<str>),
    /// The client does not wait for it any more.
    Late,
    /// It is no reply, and the client ignores it.
    Stray,
    /// The program waits for the other ones.
    Wait,
    /// The program has all that it needs to begin.
    Ready,
}

impl Hub {
    /// `names` contains the programs, then the clients, then the services.
    pub fn new(programs: &Programs, names: &[SmolStr], servers: usize, journal: Journal) -> Self {
        let requests = programs.requests.unwrap_or(Requests::Broadcast);
        let clients = names.len() - servers - SERVICES.len();
        let of_clients = (1..=clients).map(|number| SmolStr::from(format!("c{number}")));
        let services = SERVICES.map(SmolStr::new_static);
        let names: Vec<SmolStr> =
            names[..servers].iter().cloned().chain(of_clients).chain(services).collect();
        Self {
            dialect: Dialect { requests, like_maelstrom: programs.like_maelstrom },
            topology: (requests == Requests::Broadcast)
                .then(|| neighbours(&programs.topology, &names[..servers])),
            ids: names.iter().cloned().zip((0..).map(NodeId)).collect(),
            names,
            servers,
            clients: RefCell::new((0..clients).map(|_| Client::default()).collect()),
            acknowledged: RefCell::default(),
            served: RefCell::default(),
            stages: RefCell::new(vec![Stage::OwesInit; servers]),
            trouble: RefCell::default(),
            objections: RefCell::default(),
            remarks: RefCell::default(),
            logs: RefCell::default(),
            has_begun: Cell::default(),
            is_real: programs.time == Time::Real,
            digest: Cell::default(),
            delivered: Cell::default(),
            peer_messages: Cell::default(),
            is_connected: Cell::default(),
            journal,
            redactor: Redactor::default(),
        }
    }

    /// Number of programs, clients and services.
    pub fn members(&self) -> usize {
        self.names.len()
    }

    pub fn name(&self, id: NodeId) -> &SmolStr {
        &self.names[id.index()]
    }

    pub fn find(&self, name: &str) -> Option<NodeId> {
        self.ids.get(name).copied()
    }

    pub fn is_service(&self, id: NodeId) -> bool {
        id.index() >= self.names.len() - SERVICES.len()
    }

    pub fn is_client(&self, id: NodeId) -> bool {
        id.index() >= self.servers && !self.is_service(id)
    }

    /// Whether this is the name of Wrack itself, which sends the first requests.
    pub fn is_wrack(&self, name: &str) -> bool {
        name == WRACK
    }

    /// Records why the run cannot go on. The first reason counts.
    pub fn give_up(&self, why: impl Into<Refusal>) {
        self.trouble.borrow_mut().get_or_insert(why.into());
    }

    /// Records a violation of the protocol. The first one of each program counts.
    pub fn object(&self, from: NodeId, why: &str) {
        self.objections.borrow_mut().entry(from).or_insert_with(|| why.to_owned());
    }

    /// Records that the run cannot begin, because a program has not answered its first messages.
    pub(crate) fn give_up_on(&self, id: NodeId) {
        let objections = self.objections.borrow();
        let wrote = objections.get(&id).map(|why| format!("; it wrote {why}")).unwrap_or_default();
        self.give_up(format!("{} did not answer its first messages{wrote}", self.name(id)));
    }

    /// Why the run cannot go on.
    pub fn trouble(&self) -> Option<Refusal> {
        self.trouble.borrow().clone()
    }

    /// The types of requests that clients have sent, and of which none has succeeded.
    pub fn unserved(&self) -> Vec<&'static str> {
        let served = self.served.borrow();
        served.iter().filter(|(_, is_served)| !**is_served).map(|(kind, _)| *kind).collect()
    }

    /// Whether a program has answered its first messages.
    pub fn is_ready(&self, id: NodeId) -> bool {
        self.stages.borrow()[id.index()] == Stage::Ready
    }

    /// The first of the programs that are furthest from being ready.
    pub(crate) fn unready(&self) -> Option<NodeId> {
        let (stage, place) = self.stages.borrow().iter().copied().zip(0..).min()?;
        (stage != Stage::Ready).then_some(NodeId(place))
    }

    /// Whether the programs start as under Maelstrom: they hear each other at once, and get `topology` together.
    pub(crate) fn starts_together(&self) -> bool {
        self.dialect.like_maelstrom && !self.has_begun.get()
    }

    /// The first message to a program.
    pub fn init(&self, to: NodeId) -> Arc<str> {
        self.stages.borrow_mut()[to.index()] = Stage::OwesInit;
        let names: Vec<&str> = self.names[..self.servers].iter().map(SmolStr::as_str).collect();
        let body = json!({ "type": "init", "node_id": self.name(to).as_str(), "node_ids": names });
        self.line(WRACK, to, INIT, body)
    }

    /// Whether a program has waited for its `topology` long enough.
    pub(crate) fn is_topology_due(&self, id: NodeId) -> bool {
        let stages = self.stages.borrow();
        stages[id.index()] == Stage::Waits && !stages.contains(&Stage::OwesInit)
    }

    /// The second message to a program.
    pub fn topology(&self, to: NodeId) -> Arc<str> {
        self.stages.borrow_mut()[to.index()] = Stage::OwesTopology;
        self.line(WRACK, to, TOPOLOGY, json!({ "type": "topology", "topology": self.topology }))
    }

    fn line(&self, from: &str, to: NodeId, id: u64, mut body: Json) -> Arc<str> {
        body["msg_id"] = id.into();
        message(from, self.name(to), body)
    }

    /// The message by which a client sends a request to a program. `None` for a copy that is not sent again.
    pub fn ask(&self, to: NodeId, request: &Arc<Request>) -> Option<Arc<str>> {
        let client = &mut self.clients.borrow_mut()[request.client.index() - self.servers];
        let (id, step) = client.ask(self.dialect, request)?;
        Some(self.request(to, request, id, &step))
    }

    fn request(&self, to: NodeId, request: &Request, id: u64, step: &Step) -> Arc<str> {
        self.served.borrow_mut().entry(self.dialect.kind(request, step)).or_default();
        self.line(self.name(request.client), to, id, self.dialect.body(request, step))
    }

    /// Handles a message from a program to Wrack itself.
    ///
    /// Errors: it is not the reply that the program owes.
    pub fn take_first(&self, from: NodeId, body: &Body<'_>) -> Result<Reaction, String> {
        let (stage, reaction) = match (body.kind(), body.in_reply_to()) {
            ("init_ok", Some(INIT)) if self.topology.is_some() => match self.starts_together() {
                true => (Stage::Waits, Reaction::Wait),
                false => return Ok(Reaction::Ask(self.topology(from))),
            },
            ("init_ok", Some(INIT)) | ("topology_ok", Some(TOPOLOGY)) => {
                (Stage::Ready, Reaction::Ready)
            }
            (_, Some(TOPOLOGY)) => return Err("the answer to `topology` is `topology_ok`".into()),
            _ => {
                let why = "the answer to `init` is `init_ok`, with the `msg_id` as `in_reply_to`";
                return Err(why.into());
            }
        };
        self.stages.borrow_mut()[from.index()] = stage;
        Ok(reaction)
    }

    /// Handles a message from a program to a client.
    ///
    /// Errors: the client never sent such a request, or the message is no answer to it.
    pub fn take(
        &self,
        (from, to): (NodeId, NodeId),
        body: &Body<'_>,
        now_ns: u64,
    ) -> Result<Reaction, String> {
        let client = &mut self.clients.borrow_mut()[to.index() - self.servers];
        let Some(id) = body.in_reply_to() else { return self.take_unnumbered(client, body) };
        if !client.has_sent(id) {
            return Err(format!("the client sent no message with the number {id}"));
        }
        let Some(open) = client.open(id) else {
            return Ok(Reaction::Late);
        };
        let request = Arc::clone(&open.request);
        let answer = answer(self.dialect, (&request, &open.step), body)?;
        self.note(&request, &open.step, &answer);
        let acknowledged = self.acknowledged.borrow().get(&request.key).copied();
        let (session, next_id) = client.session_of(&request);
        let reply = session.go_on(self.dialect, answer, Progress { now_ns, acknowledged }, next_id);
        let open = session.open.as_mut().expect("the answer belongs to it");
        let Some(reply) = reply else {
            return Ok(Reaction::Ask(self.request(from, &request, open.id, &open.step)));
        };
        let response = Response { number: request.number, reply };
        Ok(match std::mem::replace(&mut open.is_answered, true) {
            true => Reaction::RespondAgain(to, response),
            false => Reaction::Respond(to, response),
        })
    }

    /// Handles a message to a client that names no request.
    ///
    /// Errors: it is meant as the reply that the client waits for.
    fn take_unnumbered(&self, client: &Client, body: &Body<'_>) -> Result<Reaction, String> {
        let mut asked =
            client.unanswered().map(|open| self.dialect.kind(&open.request, &open.step));
        match asked
            .any(|kind| body.kind().strip_suffix("_ok") == Some(kind) || body.kind() == "error")
        {
            true => Err("a reply has the `msg_id` of its request as `in_reply_to`".into()),
            false => Ok(Reaction::Stray),
        }
    }

    /// Records what has succeeded.
    fn note(&self, request: &Request, step: &Step, answer: &Answer) {
        let kind = self.dialect.kind(request, step);
        if !matches!(answer, Answer::Done(Reply::Fail(_) | Reply::Unknown(_))) {
            self.served.borrow_mut().insert(kind, true);
        }
        if let ("send", Answer::Done(Reply::Ok(Value::Integer(offset)))) = (kind, answer) {
            let mut acknowledged = self.acknowledged.borrow_mut();
            let highest = acknowledged.entry(request.key.clone()).or_insert(*offset);
            *highest = (*highest).max(*offset);
        }
    }
}
