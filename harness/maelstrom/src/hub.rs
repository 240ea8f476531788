//! What all members of a cluster share: their names, and the requests that clients have sent.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use rustc_hash::FxHashMap;
use serde_json::{Map, Value as Json};
use wrack_history::{FactRecord, SmolStr, Value};
use wrack_scenario::system::{Programs, Requests, Time};
use wrack_sim::{NodeId, Reply, Request, Response};

use crate::SERVICES;
use crate::answer::{Answer, answer};
use crate::journal::Journal;
use crate::request::{Step, body};
use crate::topology::neighbours;

/// The sender of `init` and `topology`.
const WRACK: &str = "c0";
/// The numbers of these two requests.
const INIT: u64 = 1;
const TOPOLOGY: u64 = 2;
/// How many earlier requests of a client can still be delivered a second time.
const REMEMBERED_MAX: usize = 64;

/// Shared by the members of a cluster, which run on one thread.
pub(crate) struct Hub {
    requests: Requests,
    has_topology: bool,
    topology: Json,
    /// The name of each member in messages.
    names: Vec<SmolStr>,
    ids: FxHashMap<SmolStr, NodeId>,
    servers: usize,
    clients: RefCell<Vec<Client>>,
    is_ready: RefCell<Vec<bool>>,
    trouble: RefCell<Option<String>>,
    /// The first violation of the protocol by each program.
    objections: RefCell<BTreeMap<NodeId, String>>,
    /// The first finding of each kind that breaks no guarantee.
    pub remarks: RefCell<BTreeMap<&'static str, FactRecord>>,
    /// Whether all programs were ready once.
    pub has_begun: Cell<bool>,
    /// Whether time is that of the machine.
    pub is_real: bool,
    /// A digest of everything that programs wrote.
    pub digest: Cell<u64>,
    /// Number of messages between programs, and between them and services.
    pub peer_messages: Cell<u64>,
    /// Whether a program has sent a message to another one.
    pub is_connected: Cell<bool>,
    pub journal: Journal,
}

#[derive(Default)]
struct Client {
    last_id: u64,
    open: Option<Open>,
    /// Numbers of earlier operations, with the numbers of their first messages.
    earlier: VecDeque<(u64, u64)>,
    /// The next offset of each log.
    positions: FxHashMap<SmolStr, i64>,
}

struct Open {
    request: Arc<Request>,
    id: u64,
    step: Step,
    entries: Vec<Value>,
    is_answered: bool,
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
            requests,
            has_topology: requests == Requests::Broadcast,
            topology: neighbours(programs.topology, &names[..servers]),
            ids: names.iter().cloned().zip((0..).map(NodeId)).collect(),
            names,
            servers,
            clients: RefCell::new((0..clients).map(|_| Client::default()).collect()),
            is_ready: RefCell::new(vec![false; servers]),
            trouble: RefCell::default(),
            objections: RefCell::default(),
            remarks: RefCell::default(),
            has_begun: Cell::default(),
            is_real: programs.time == Time::Real,
            digest: Cell::default(),
            peer_messages: Cell::default(),
            is_connected: Cell::default(),
            journal,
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
    pub fn give_up(&self, why: String) {
        self.trouble.borrow_mut().get_or_insert(why);
    }

    /// Records a violation of the protocol. The first one of each program counts.
    pub fn object(&self, from: NodeId, why: &str) {
        self.objections.borrow_mut().entry(from).or_insert_with(|| why.to_owned());
    }

    /// Records that the run cannot begin, because a program has not answered its first messages.
    pub fn give_up_on(&self, id: NodeId) {
        let objections = self.objections.borrow();
        let wrote = objections.get(&id).map(|why| format!("; it wrote {why}")).unwrap_or_default();
        self.give_up(format!("{} did not answer its first messages{wrote}", self.name(id)));
    }

    /// Why the run cannot go on.
    pub fn trouble(&self) -> Option<String> {
        self.trouble.borrow().clone()
    }

    /// Whether a program has answered its first messages.
    pub fn is_ready(&self, id: NodeId) -> bool {
        self.is_ready.borrow()[id.index()]
    }

    /// The first program that is not ready.
    pub fn unready(&self) -> Option<NodeId> {
        let place = self.is_ready.borrow().iter().position(|is_ready| !is_ready)?;
        Some(NodeId(place as u16))
    }

    /// The first message to a program.
    pub fn init(&self, to: NodeId) -> Arc<str> {
        self.is_ready.borrow_mut()[to.index()] = false;
        let names: Vec<&str> = self.names[..self.servers].iter().map(SmolStr::as_str).collect();
        let body = serde_json::json!({
            "type": "init", "node_id": self.name(to).as_str(), "node_ids": names,
        });
        self.line(WRACK, to, INIT, body)
    }

    fn line(&self, from: &str, to: NodeId, id: u64, mut body: Json) -> Arc<str> {
        body["msg_id"] = id.into();
        format!("{{\"src\":\"{from}\",\"dest\":\"{}\",\"body\":{body}}}", self.name(to)).into()
    }

    /// The message by which a client sends a request to a program. `None` for the copy of an old one.
    pub fn ask(&self, to: NodeId, request: &Arc<Request>) -> Option<Arc<str>> {
        let place = request.client.index() - self.servers;
        let client = &mut self.clients.borrow_mut()[place];
        let step = client.first_step(self.requests, request);
        let open = client.open.as_ref().map(|open| (open.request.number, open.id));
        let id = match open {
            Some((number, id)) if number == request.number && step == Step::Main => id,
            Some((number, _)) if number > request.number => {
                let earlier = client.earlier.iter().find(|(number, _)| *number == request.number);
                earlier?.1
            }
            _ => client.begin(request, step),
        };
        Some(self.line(self.name(request.client), to, id, body(self.requests, request, step)))
    }

    /// Handles a message from a program to Wrack itself.
    ///
    /// Errors: it is not the reply that the program owes.
    pub fn take_first(
        &self,
        from: NodeId,
        message: &Map<String, Json>,
    ) -> Result<Reaction, String> {
        let (kind, id) = (message.get("type"), message.get("in_reply_to").and_then(Json::as_u64));
        match (kind.and_then(Json::as_str).unwrap_or_default(), id) {
            ("init_ok", Some(INIT)) if self.has_topology => {
                let topology = serde_json::json!({ "type": "topology", "topology": self.topology });
                Ok(Reaction::Ask(self.line(WRACK, from, TOPOLOGY, topology)))
            }
            ("init_ok", Some(INIT)) | ("topology_ok", Some(TOPOLOGY)) => {
                self.is_ready.borrow_mut()[from.index()] = true;
                Ok(Reaction::Ready)
            }
            (_, Some(TOPOLOGY)) => Err("the answer to `topology` is `topology_ok`".into()),
            _ => {
                Err("the answer to `init` is `init_ok`, with the `msg_id` as `in_reply_to`".into())
            }
        }
    }

    /// Handles a message from a program to a client.
    ///
    /// Errors: the client never sent such a request, or the message is no answer to it.
    pub fn take(
        &self,
        (from, to): (NodeId, NodeId),
        message: &Map<String, Json>,
    ) -> Result<Reaction, String> {
        let client = &mut self.clients.borrow_mut()[to.index() - self.servers];
        let id = message.get("in_reply_to").and_then(Json::as_u64);
        let id =
            id.ok_or("a message to a client has the `msg_id` of its request as `in_reply_to`")?;
        if id == 0 || id > client.last_id {
            return Err(format!("the client sent no message with the number {id}"));
        }
        let Some(open) = client.open.as_mut().filter(|open| open.id == id) else {
            return Ok(Reaction::Late);
        };
        let request = Arc::clone(&open.request);
        let reply = match answer(self.requests, (&request, open.step), message) {
            Ok(Answer::Done(reply)) => reply,
            Ok(next) => match client.go_on(&request, next) {
                Ok(step) => {
                    let body = body(self.requests, &request, step);
                    let id = client.last_id;
                    return Ok(Reaction::Ask(self.line(self.name(to), from, id, body)));
                }
                Err(reply) => reply,
            },
            Err(why) => return Err(why),
        };
        let response = Response { number: request.number, reply };
        let open = client.open.as_mut().expect("the answer belongs to it");
        Ok(match std::mem::replace(&mut open.is_answered, true) {
            true => Reaction::RespondAgain(to, response),
            false => Reaction::Respond(to, response),
        })
    }
}

impl Client {
    /// The first request of an operation.
    fn first_step(&self, requests: Requests, request: &Request) -> Step {
        match (requests, request.function.as_str(), &request.argument) {
            (Requests::Kafka, "poll", Value::Integer(from)) => Step::Poll(*from),
            (Requests::Kafka, "poll", _) => {
                self.positions.get(&request.key).map_or(Step::Committed, |next| Step::Poll(*next))
            }
            _ => Step::Main,
        }
    }

    /// Begins an operation, and returns the number of its first message.
    fn begin(&mut self, request: &Arc<Request>, step: Step) -> u64 {
        self.last_id += 1;
        if let Some(Open { request, id, .. }) = self.open.take() {
            self.earlier.push_back((request.number, id));
            if self.earlier.len() > REMEMBERED_MAX {
                self.earlier.pop_front();
            }
        }
        let (request, id) = (Arc::clone(request), self.last_id);
        self.open = Some(Open { request, id, step, entries: Vec::new(), is_answered: false });
        id
    }

    /// The next request of the open operation, or the response if there is none.
    fn go_on(&mut self, request: &Request, answer: Answer) -> Result<Step, Reply> {
        let open = self.open.as_mut().expect("the answer belongs to it");
        let last = |entries: &[Value]| entries.last()?.as_pair()?.0.as_integer();
        let is_whole = !request.argument.is_nil();
        let step = match answer {
            Answer::From(offset) => Step::Poll(offset),
            Answer::Entries(entries) => {
                let reached = last(&entries);
                open.entries.extend(entries);
                match reached {
                    Some(reached) if is_whole => Step::Poll(reached.saturating_add(1)),
                    Some(reached) => {
                        self.positions.insert(request.key.clone(), reached.saturating_add(1));
                        Step::Commit(reached)
                    }
                    None => return Err(Reply::Ok(Value::list(std::mem::take(&mut open.entries)))),
                }
            }
            Answer::Committed | Answer::Done(_) => {
                return Err(Reply::Ok(Value::list(std::mem::take(&mut open.entries))));
            }
        };
        self.last_id += 1;
        (open.id, open.step) = (self.last_id, step);
        Ok(step)
    }
}
