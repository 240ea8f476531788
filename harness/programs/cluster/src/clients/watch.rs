//! A watcher: it follows a stream of changes over one connection after the other, and records its subscriptions.

mod events;
pub(crate) mod process;
pub(crate) mod stream;

use std::mem;
use std::time::{Duration, Instant};

use serde_json::Value as Json;
use wrack_history::event::{Notice, Reported, Subscription};
use wrack_history::{SmolStr, Value};
use wrack_scenario::system::watch::{Pattern, WATCH, Watch};

use self::events::{Event, matches};
use self::stream::Stream;
use crate::clients::ask::{Line, Question, Transcript};
use crate::clients::protocol::RequestError;
use crate::clients::response::Response;
use crate::clients::shapes::whole;
use crate::clients::values::text;
use crate::context::SystemContext;

const LOGIN_WITHIN: Duration = Duration::from_secs(5);

pub(crate) struct Watcher {
    context: SystemContext,
    pub subscription: Subscription,
    pub ended: Vec<Subscription>,
    /// That of the last event, if the subscription can resume there.
    pub position: Option<Json>,
    resumed: u32,
    pub connection: Option<Connection>,
    /// The number of its connections so far.
    connections: u64,
    /// Why the last one ended.
    pub error: String,
    pub transcript: Transcript,
}

pub(crate) struct Connection {
    pub stream: Stream,
    pub member: usize,
    pub opened_ns: u64,
    is_ready: bool,
}

fn described(context: &SystemContext) -> &Watch {
    context.system.client.watch.as_ref().expect("only a system with a watch has watchers")
}

impl Watcher {
    /// Without a key, it records all keys of the workload.
    pub fn new(context: SystemContext, watcher: u32, key: Option<SmolStr>) -> Self {
        let promise = described(&context).promise;
        let subscription = Subscription { watcher, promise, key, ..Subscription::default() };
        let (ended, position, resumed, connection, connections, error, transcript) =
            Default::default();
        Self {
            context,
            subscription,
            ended,
            position,
            resumed,
            connection,
            connections,
            error,
            transcript,
        }
    }

    fn now_ns(&self) -> u64 {
        self.context.began.get().map_or(0, |began| began.elapsed().as_nanos() as u64)
    }

    /// Opens a stream from the host of this thread.
    pub fn connect(&mut self, member: usize) {
        self.connections += 1;
        self.resumed += u32::from(self.position.is_some());
        let id = &self.context.id(u32::MAX - 1 - self.subscription.watcher, self.connections);
        let (key, within) = (self.subscription.key.as_deref().unwrap_or_default(), LOGIN_WITHIN);
        let question =
            Question { function: WATCH, key, argument: &Value::Nil, id, offset: 0, within };
        let mut line = Line::new(self.context.clone());
        line.transcript = mem::take(&mut self.transcript);
        let opened = line.subscribe(member, question, self.position.as_ref());
        self.transcript = line.transcript;
        match opened {
            Ok(stream) => {
                let (member, opened_ns) = (stream.peer.unwrap_or(member), self.now_ns());
                self.connection = Some(Connection { stream, member, opened_ns, is_ready: false });
            }
            Err(why) => self.fail(&why),
        }
    }

    /// Closes the connection. That ends a subscription which cannot resume.
    pub fn disconnect(&mut self) {
        self.connection = None;
        if self.position.is_none() {
            let Subscription { watcher, promise, ref key, .. } = self.subscription;
            let next =
                Subscription { watcher, promise, key: key.clone(), ..Subscription::default() };
            let last = mem::replace(&mut self.subscription, next);
            self.ended
                .extend(Some(last).filter(|it| it.since_ns.is_some() || !it.notices.is_empty()));
            self.resumed = 0;
        }
    }

    pub(crate) fn unsubscribe(&mut self) {
        self.position = None;
        self.disconnect();
    }

    fn fail(&mut self, why: &str) {
        self.error = self.context.shown(why.trim());
        self.transcript.note("ended", || why.into());
        self.disconnect();
    }

    /// Records events for this time, or until the connection ends.
    pub fn follow(&mut self, time: Duration) {
        let until = Instant::now() + time;
        while let Some(connection) = self.connection.as_mut().filter(|_| Instant::now() < until) {
            let (messages, end) = connection.stream.receive(until);
            messages.iter().for_each(|message| self.read(message));
            if let Some(RequestError::Code(code, ..)) = &end
                && described(&self.context).compacted == Some(Pattern::Status(code.clone()))
            {
                self.position = None;
            }
            if let Some(why) = end {
                self.fail(&why.text());
            }
        }
    }

    fn read(&mut self, message: &Response) {
        let (context, ns) = (self.context.clone(), self.now_ns());
        let (watch, is_program) = (described(&context), context.system.client.is_program());
        let Some(connection) = &mut self.connection else { return };
        self.transcript.note("received", || told(message));
        if matches(watch.compacted.as_ref(), message) {
            return self.unsubscribe();
        }
        if is_program && let Some(why) = message.at("fail").or_else(|| message.at("info")) {
            return self.fail(&text(&why));
        }
        let (member, mut events) = (connection.member as u16, events::of(message, watch, &context));
        if matches(watch.ready.as_ref(), message) && !mem::replace(&mut connection.is_ready, true) {
            // A confirmation can have something else where events have their value.
            events.retain(|event| event.position.is_some());
            self.subscription.since_ns.take_if(|_| self.resumed == 0);
            self.subscription.since_ns.get_or_insert(ns);
        }
        for event in events {
            if let Some(key) = self.key_of(&event) {
                if watch.ready.is_none() || is_program {
                    self.subscription.since_ns.get_or_insert(ns);
                }
                let change = event.change;
                let is_inherited =
                    message.has_earlier_id && watch.position.as_deref() == Some("sse:id");
                let position = event.position.as_ref().and_then(whole).filter(|_| !is_inherited);
                let notice = Notice { ns, member, resumed: self.resumed, key, change, position };
                self.subscription.notices.push(notice);
            }
            // Within the initial state, a position says nothing about what has arrived.
            self.position = event.position.filter(|_| self.subscription.since_ns.is_some());
        }
    }

    /// The key of an event, if it is one of the subscription.
    fn key_of(&self, event: &Event) -> Option<SmolStr> {
        let (context, own) = (&self.context, &self.subscription.key);
        let client = &context.system.client;
        if described(context).key.is_none() || !client.has_keys(client.watched()?.0) {
            return own.clone();
        }
        let name = event.key.as_ref()?;
        if let (Some(own), Reported::Value(_)) = (own, &event.change)
            && let Some((before, after)) = name.split_once(&context.key(own))
        {
            context.around_keys.get_or_init(|| [before.into(), after.into()]);
        }
        let [before, after] = context.around_keys.get()?;
        let name = name.strip_prefix(before)?.strip_suffix(after)?;
        let keys = if own.is_some() { own.as_slice() } else { &context.workload.keys };
        keys.iter().find(|key| name.starts_with(key.as_str()) && context.key(key) == name).cloned()
    }
}

fn told(message: &Response) -> String {
    let fields = message.named.iter().map(|(name, value)| format!("{name} = {value}"));
    Vec::from_iter(fields.chain(message.body.as_ref().map(Json::to_string))).join(", ")
}
