//! A program as a node: it gets each message as a line, and its lines become messages.

use std::rc::Rc;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use wrack_history::Fact;
use wrack_history::event::{Event, EventKind, LogLine};
use wrack_scenario::system::CONNECTED;
use wrack_sim::chance::Digest;
use wrack_sim::driver::Refusal;
use wrack_sim::{Cx, Node, NodeId, Wire};

use crate::maelstrom::answer::has_surplus;
use crate::maelstrom::hub::{Hub, Reaction};
use crate::maelstrom::line::{Body, Envelope, Line, Route, message, quoted};
use crate::maelstrom::process::{Process, Rest};

/// With virtual time, a program that works longer than this on one message has no place to stop.
const WORKS_MAX: Duration = Duration::from_secs(10);
/// With real time, other programs get their turn after this number of lines.
const LINES_AT_ONCE: u32 = 10_000;
/// A program that violates the protocol more often is stopped, because each violation is stored.
const OBJECTIONS_MAX: u32 = 1_000;
/// After so many looks in a row, the thread sleeps between them, so that the program has the processor.
const LOOKS_AT_ONCE: u32 = 8;
const BETWEEN_LOOKS: Duration = Duration::from_micros(10);

/// Rules of the protocol. Each violation is a finding with the line that shows it.
const MESSAGES: &str = "each line of standard output is a message";
const PLACES: &str = "each message names its sender and its receiver";
const REPLIES: &str = "each reply answers its request";
const RUNS: &str = "the program runs until it is stopped";

/// Findings that break no guarantee, but often show a mistake.
const LATE: &str = "replies after the client has sent its next request";
const REPEATED: &str = "replies to a request a second time";
const UNKNOWN_KEY: &str = "writes a key beside `src`, `dest` and `body`, which Maelstrom refuses";
const UNKNOWN_FIELD: &str = "writes a field that this reply does not have, which Maelstrom refuses";
const STRAY: &str = "sends a client a message that is no reply";

/// A program under test.
pub struct Program {
    hub: Rc<Hub>,
    id: NodeId,
    /// Absent if the program could not be started, or has ended by itself.
    process: Option<Process>,
    /// Messages that arrived before the program had answered its first ones.
    early: Vec<Arc<str>>,
    /// How often it has violated the protocol.
    objections: u32,
}

impl Program {
    pub(crate) fn new(hub: Rc<Hub>, id: NodeId, process: Option<Process>) -> Self {
        Self { hub, id, process, early: Vec::new(), objections: 0 }
    }

    pub(crate) fn process(&self) -> Option<&Process> {
        self.process.as_ref()
    }

    pub(crate) fn process_mut(&mut self) -> Option<&mut Process> {
        self.process.as_mut()
    }

    fn tell(&mut self, line: &str, cx: &Cx<'_, Self>) {
        let Some(process) = &mut self.process else { return };
        let id = self.hub.delivered.replace(self.hub.delivered.get() + 1);
        let is_numbered = self.hub.dialect.like_maelstrom;
        let numbered = is_numbered.then(|| format!(r#"{{"id":{id},{}"#, &line[1..]));
        let line = numbered.as_deref().unwrap_or(line);
        self.hub.journal.add(cx.now(), line);
        process.tell(line);
    }

    fn tell_when_ready(&mut self, line: Arc<str>, cx: &Cx<'_, Self>) {
        if self.hub.is_ready(self.id) { self.tell(&line, cx) } else { self.early.push(line) }
    }

    /// Handles the answer of a service, which a program may use before it is ready. If the program has passed on the
    /// request of another member with its `src`, the answer goes there.
    fn hear_service(&mut self, line: &str, cx: &mut Cx<'_, Self>) {
        self.hub.peer_messages.update(|count| count + 1);
        let envelope: Envelope<'_> = serde_json::from_str(line).expect("a service writes JSON");
        match envelope.dest.as_ref() == Some(self.hub.name(self.id)) {
            true => self.tell(line, cx),
            false => self.take(line, cx),
        }
    }

    /// Passes on what the program has written, until it waits for a message or, in real time, has written nothing else.
    fn go_on(&mut self, cx: &mut Cx<'_, Self>) {
        let (mut looks, mut lines) = (0, 0);
        let mut began = None;
        while let Some(process) = &mut self.process {
            process.flush();
            // What a program wrote before it began to wait is read after the look.
            let rest = if self.hub.is_real { Rest::Idle } else { process.rest() };
            while let Some(line) = self.process.as_mut().and_then(Process::line) {
                (looks, lines) = (0, lines + 1);
                self.take(&line, cx);
                if lines % LINES_AT_ONCE == 0
                    && (self.hub.is_real || self.works_too_long(&mut began))
                {
                    return;
                }
            }
            let Some(process) = &mut self.process else { return };
            while let Some(text) = process.logged() {
                let line = LogLine::from_output(cx.now(), self.id.0, text);
                self.hub.logs.borrow_mut().push(line);
            }
            if process.has_ended() {
                let end = process.end();
                self.process = None;
                self.end(&end, cx);
                return;
            }
            match rest {
                _ if self.hub.is_real => return,
                Rest::Idle if process.is_told() => return,
                Rest::Idle => {}
                Rest::Timer(what) => return self.refuse_timer(&what),
                Rest::Busy => {
                    looks += 1;
                    if looks < LOOKS_AT_ONCE {
                        thread::yield_now();
                        continue;
                    }
                    thread::sleep(BETWEEN_LOOKS);
                    if self.works_too_long(&mut began) {
                        return;
                    }
                }
            }
        }
    }

    /// Ends a run in virtual time if the kernel keeps a timer for the program.
    pub(crate) fn refuse_alarm(&self) {
        if let Some(what) = self.process().and_then(Process::alarm) {
            self.refuse_timer(what);
        }
    }

    fn refuse_timer(&self, what: &str) {
        let name = self.hub.name(self.id);
        self.hub.give_up(Refusal::NeedsTimers(format!("{name} has a timer: {what}")));
    }

    /// Whether the run cannot go on, because this program does not wait for its next message, or for another reason.
    fn works_too_long(&self, began: &mut Option<Instant>) -> bool {
        if began.get_or_insert_with(Instant::now).elapsed() > WORKS_MAX {
            let (name, limit) = (self.hub.name(self.id), WORKS_MAX.as_secs());
            self.hub.give_up(Refusal::NeedsTimers(format!(
                "{name} has been working for {limit} s on one message"
            )));
        }
        self.hub.trouble().is_some()
    }

    /// The program has ended although no fault stopped it.
    fn end(&mut self, how: &str, cx: &mut Cx<'_, Self>) {
        if !self.hub.has_begun.get() {
            let name = self.hub.name(self.id);
            self.hub.give_up(format!("{name} did not start: {how}"));
        }
        self.object(RUNS, how.to_owned(), cx);
    }

    /// Records a violation of the protocol.
    fn object(&mut self, rule: &'static str, message: String, cx: &mut Cx<'_, Self>) {
        let message = self.hub.redactor.mask(&message);
        self.hub.object(self.id, &message);
        self.objections += 1;
        if self.objections == OBJECTIONS_MAX {
            self.process = None;
            if !self.hub.has_begun.get() {
                self.hub.give_up_on(self.id);
            }
        }
        cx.note(Fact::assertion_failed(rule, message));
    }

    fn quoted(&self, line: &str) -> String {
        quoted(line, &self.hub.redactor)
    }

    /// Records the first finding of a kind, with the line that shows it.
    fn remark(&self, what: &'static str, line: &str, cx: &Cx<'_, Self>) {
        self.hub.remarks.borrow_mut().entry(what).or_insert_with(|| {
            let kind = EventKind::Remark(format!("{what}: {}", self.quoted(line)).into());
            Event { ns: cx.now(), node: self.id.0, kind }
        });
    }

    /// Handles a line that the program has written.
    fn take(&mut self, line: &str, cx: &mut Cx<'_, Self>) {
        self.hub.digest.set(Digest::mix([
            self.hub.digest.get(),
            u64::from(self.id.0),
            Digest::of(&line),
        ]));
        if line.trim().is_empty() {
            return;
        }
        let envelope = match serde_json::from_str::<Envelope<'_>>(line) {
            Ok(envelope) => envelope,
            Err(error) => {
                let line = self.quoted(line);
                let why = format!("{line}: {error}; a program writes its log to standard error");
                return self.object(MESSAGES, why, cx);
            }
        };
        if envelope.has_unknown_key() {
            self.remark(UNKNOWN_KEY, line, cx);
        }
        let src = envelope.src.as_deref().filter(|src| self.hub.find(src).is_some());
        let Some((src, dest)) = src.zip(envelope.dest.as_deref()) else {
            let why = "`src` is the name of the program, and `dest` that of the receiver";
            return self.object(PLACES, format!("{}: {why}", self.quoted(line)), cx);
        };
        match self.hub.find(dest) {
            Some(to) if self.hub.is_service(to) => {
                if !envelope.fields().get("type").is_some_and(|kind| kind.get().starts_with('"')) {
                    let why = format!("{}: a request to a service has a `type`", self.quoted(line));
                    return self.object(MESSAGES, why, cx);
                }
                self.hub.journal.add(cx.now(), line);
                self.send(to, Line { text: line.into(), route: Route::Request }, cx);
            }
            Some(to) if !self.hub.is_client(to) => {
                let is_alike = self.hub.dialect.like_maelstrom;
                if (to != self.id || !is_alike) && !self.hub.is_connected.replace(true) {
                    cx.sometimes(CONNECTED);
                }
                // Maelstrom passes on only these three parts, and gives the message a new `id`.
                let body = envelope.body.map_or("{}", |body| body.get());
                let text = if is_alike { message(src, dest, body) } else { line.into() };
                self.send(to, Line { text, route: Route::Peers }, cx);
            }
            // Programs for Maelstrom's `--node-count` can rely on this name.
            None if dest == "n0" => {
                let name = self.hub.name(self.id);
                self.hub.give_up(Refusal::NeedsN0(format!(
                    "{name} writes to n0, but the first node is n1"
                )));
            }
            None if !self.hub.is_wrack(dest) => {
                self.object(PLACES, format!("{}: there is no {dest}", self.quoted(line)), cx);
            }
            client => self.reply(client, line, cx),
        }
    }

    fn send(&self, to: NodeId, line: Line, cx: &mut Cx<'_, Self>) {
        self.hub.peer_messages.update(|count| count + 1);
        cx.send(to, Wire::Peer(line));
    }

    /// Handles a message to a client or to Wrack itself.
    fn reply(&mut self, client: Option<NodeId>, line: &str, cx: &mut Cx<'_, Self>) {
        self.hub.journal.add(cx.now(), line);
        let body = &match Body::of(line) {
            Ok(body) => body,
            Err(error) => {
                return self.object(MESSAGES, format!("{}: {error}", self.quoted(line)), cx);
            }
        };
        let reaction = match client {
            Some(client) => self.hub.take((self.id, client), body, cx.now()),
            None => self.hub.take_first(self.id, body),
        };
        if matches!(reaction, Ok(Reaction::Respond(..) | Reaction::Ask(_) | Reaction::Ready))
            && has_surplus(body)
        {
            self.remark(UNKNOWN_FIELD, line, cx);
        }
        match reaction {
            Ok(Reaction::Respond(to, response)) => cx.send(to, Wire::Response(response)),
            Ok(Reaction::RespondAgain(to, response)) => {
                self.remark(REPEATED, line, cx);
                cx.send(to, Wire::Response(response));
            }
            Ok(Reaction::Ask(line)) => self.tell(&line, cx),
            Ok(Reaction::Late) => self.remark(LATE, line, cx),
            Ok(Reaction::Stray) => self.remark(STRAY, line, cx),
            Ok(Reaction::Wait) => {}
            Ok(Reaction::Ready) => {
                let early = std::mem::take(&mut self.early);
                early.iter().for_each(|line| self.tell(line, cx));
            }
            Err(why) => self.object(REPLIES, format!("{}: {why}", self.quoted(line)), cx),
        }
    }
}

impl Node for Program {
    type Message = Wire<Line>;
    /// There is one: the program may have written something, or its `topology` is due.
    type Timer = u64;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        let init = self.hub.init(self.id);
        self.tell(&init, cx);
        self.go_on(cx);
    }

    fn on_message(&mut self, _: NodeId, message: Wire<Line>, cx: &mut Cx<'_, Self>) {
        match message {
            Wire::Request(request) => {
                let Some(line) = self.hub.ask(self.id, &request) else { return };
                self.tell_when_ready(line, cx);
            }
            Wire::Peer(Line { text, route: Route::Response }) => self.hear_service(&text, cx),
            Wire::Peer(line) if self.hub.starts_together() => self.tell(&line.text, cx),
            Wire::Peer(line) => self.tell_when_ready(line.text, cx),
            Wire::Response(_) => return,
        }
        // In real time, all lines of a moment are passed on together.
        if !self.hub.is_real {
            self.go_on(cx);
        }
    }

    fn on_timer(&mut self, _: u64, cx: &mut Cx<'_, Self>) {
        if self.hub.is_topology_due(self.id) {
            let topology = self.hub.topology(self.id);
            self.tell(&topology, cx);
        }
        self.go_on(cx);
    }
}
