//! The driver of programs: their cluster on the simulator, in virtual or in real time.

use std::cell::RefCell;
use std::ops::Range;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::{Duration, Instant};
use std::{fs, io};

use tempfile::TempDir;
use wrack_history::FactRecord;
use wrack_history::sort::OrderBy;
use wrack_scenario::{Secrets, System};
use wrack_sim::chance::Digest;
use wrack_sim::driver::{Doubt, Driver, Refusal, Simulator, Start, Stopped, has_finished};
use wrack_sim::network::FaultHandle;
use wrack_sim::{Client, Controller, Engine, NodeId, Watched, World};

use crate::maelstrom::SERVICES;
use crate::maelstrom::command::{Command, Place};
use crate::maelstrom::hub::Hub;
use crate::maelstrom::journal::Journal;
use crate::maelstrom::links::Links;
use crate::maelstrom::member::Member;
use crate::maelstrom::process::{Process, sleep_exactly, wait};
use crate::maelstrom::program::Program;
use crate::maelstrom::service::Service;

/// The code of the only timer of a program.
const OUTPUT: u64 = 0;
/// The longest wait for events outside of the simulation.
const WAIT_MAX: Duration = Duration::from_millis(5);
/// The wait while messages are in flight before the run begins.
const SHORT: Duration = Duration::from_micros(100);
/// Maelstrom waits as long for the answer to `init`.
const STARTS_WITHIN: Duration = Duration::from_secs(10);

/// A running cluster.
pub struct Programs {
    engine: Engine<Member>,
    hub: Rc<Hub>,
    start: Start,
    secrets: Secrets,
    /// When the run began; only in real time.
    began: Option<Instant>,
    /// The longest time by which an event was late, in nanoseconds.
    late_ns_max: u64,
    /// Is deleted after the programs have ended.
    _temporary: Option<TempDir>,
}

/// Errors of `exec`: a file does not exist, it is no program, and it may not be executed.
const ENOENT: i32 = 2;
const ENOEXEC: i32 = 8;
const EACCES: i32 = 13;

/// Starts programs.
struct Starter {
    system: System,
    folder: PathBuf,
    hub: Rc<Hub>,
}

impl Starter {
    fn start(&self, id: NodeId) -> Option<Process> {
        let host = self.hub.name(id).as_str();
        let folder = self.folder.join(host);
        let command = Command::of(&self.system, &Place { host, data: &folder });
        let started = command.and_then(|command| {
            let log = self.folder.join(format!("{host}.log"));
            let process = Process::start(&command, &folder, log);
            process.map_err(|error| {
                let program = &command.words[0];
                let hint = match error.raw_os_error() {
                    Some(ENOENT) if program.is_file() => "; the interpreter in its first line does not exist",
                    Some(ENOENT) if program.components().count() == 1 => "; there is no such program in `PATH`",
                    Some(ENOEXEC) => "; does its first line name its interpreter, such as `#!/usr/bin/env python3`?",
                    Some(EACCES) => "; is it executable?",
                    _ => "",
                };
                format!("{}: {error}{hint}", program.display())
            })
        });
        started.map_err(|why| self.hub.give_up(format!("{host} did not start: {why}"))).ok()
    }
}

/// An empty folder for the programs. A temporary one is deleted when the second value is dropped.
fn room(folder: Option<PathBuf>) -> io::Result<(PathBuf, Option<TempDir>)> {
    let Some(folder) = folder else {
        let temporary = tempfile::Builder::new().prefix("wrack-").tempdir()?;
        return Ok((temporary.path().to_owned(), Some(temporary)));
    };
    match fs::remove_dir_all(&folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok((std::path::absolute(folder)?, None)),
    }
}

impl Programs {
    /// Starts all programs, and waits until they are ready. The names end with the [`SERVICES`].
    ///
    /// The programs keep their files and logs in `folder`, and what is there is deleted. Without
    /// one, they get a temporary folder until the run ends.
    ///
    /// Errors: a program did not start, or did not answer its first messages.
    pub fn start(
        mut start: Start,
        system: &System,
        folder: Option<PathBuf>,
    ) -> Result<Self, Refusal> {
        sleep_exactly();
        let (config, clients) = (start.config.clone(), std::mem::take(&mut start.clients));
        let servers = config.servers;
        let own = system.programs.as_ref().expect("its members are programs");
        let (folder, temporary) = room(folder).map_err(|error| error.to_string())?;
        let journal = match temporary {
            Some(_) => Journal::default(),
            None => Journal::create(&folder, system.secrets.redactor().clone())
                .map_err(|error| error.to_string())?,
        };
        let mut hub = Hub::new(own, &config.names, servers, journal);
        hub.redactor.merge(system.secrets.redactor());
        let hub = Rc::new(hub);
        let links = Links::of(own, &config);
        let starter = Starter { system: system.clone(), folder, hub: Rc::clone(&hub) };
        // All programs start at the same time, although the simulator boots one after the other.
        let ids = (0..servers as u16).map(NodeId);
        let first: Vec<_> = ids.map(|id| starter.start(id)).collect();
        if let Some(why) = hub.trouble() {
            return Err(why);
        }
        let first = RefCell::new(first);
        let (own, first_service) = (Rc::clone(&hub), config.names.len() - SERVICES.len());
        let boot = Box::new(move |id: NodeId, boots: u32| match id.index() {
            place if place >= first_service => {
                Member::Service(Service::new(SERVICES[place - first_service], own.dialect))
            }
            place if place >= servers => {
                Member::Client(Client::new(clients[place - servers].clone()))
            }
            place => {
                let process = match boots {
                    0 => first.borrow_mut()[place].take(),
                    _ => starter.start(id),
                };
                Member::Program(Program::new(Rc::clone(&own), id, process))
            }
        });
        let mut engine = Engine::new(config, boot, &mut start.observer);
        if let Some(mut links) = links {
            engine.run(1, &mut links, &mut start.observer).map_err(|error| error.to_string())?;
        }
        let (secrets, began) = (system.secrets.clone(), None);
        let mut cluster =
            Self { engine, hub, start, secrets, began, late_ns_max: 0, _temporary: temporary };
        cluster.wait_until_ready();
        cluster.hub.has_begun.set(true);
        cluster.can_go_on()?;
        cluster.start.configure(&mut cluster.engine);
        Ok(cluster)
    }

    /// Errors: a program does not keep to virtual time, or cannot be served.
    fn can_go_on(&self) -> Result<(), Refusal> {
        self.hub.trouble().map_or(Ok(()), |refusal| Err(refusal.map(|why| self.secrets.mask(why))))
    }

    /// Runs until the clock of the machine has reached `until_ns`.
    fn follow(&mut self, until_ns: u64, controller: &mut dyn Controller) -> Result<(), Doubt> {
        // Programs that use services before they are ready need some time of the simulation.
        let passed = Duration::from_nanos(self.engine.now_ns());
        let now = Instant::now();
        let began = *self.began.get_or_insert_with(|| now.checked_sub(passed).unwrap_or(now));
        loop {
            let now_ns = began.elapsed().as_nanos() as u64;
            let due_ns = self.engine.next_ns();
            self.late_ns_max = self.late_ns_max.max(now_ns.min(until_ns).saturating_sub(due_ns));
            self.engine.run(now_ns.min(until_ns), controller, &mut self.start.observer)?;
            self.read_all();
            self.can_go_on()?;
            if now_ns >= until_ns {
                return Ok(());
            }
            let next_ns =
                [self.engine.next_ns(), until_ns, controller.next_ns().unwrap_or(u64::MAX)];
            let next_ns = next_ns.into_iter().min().expect("there are three");
            // The engine executes what is due before a time.
            let left_ns =
                next_ns.saturating_add(1).saturating_sub(began.elapsed().as_nanos() as u64);
            if left_ns > 0 {
                wait(self.processes(), Duration::from_nanos(left_ns).min(WAIT_MAX));
            }
        }
    }

    fn servers(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.start.config.servers as u16).map(NodeId)
    }

    fn processes(&self) -> impl Iterator<Item = &Process> {
        self.programs().filter_map(Program::process)
    }

    /// The programs that are neither paused nor crashed.
    fn programs(&self) -> impl Iterator<Item = &Program> {
        let ids = self.servers();
        ids.filter(|id| !self.engine.is_paused(*id)).filter_map(|id| {
            match self.engine.member(id)? {
                Member::Program(program) => Some(program),
                _ => None,
            }
        })
    }

    /// Pauses and resumes programs as the simulator does, and passes on what they have written.
    fn read_all(&mut self) {
        for id in self.servers() {
            let is_paused = self.engine.is_paused(id);
            if let Some(Member::Program(program)) = self.engine.member_mut(id)
                && let Some(process) = program.process_mut()
            {
                process.pause(is_paused);
                self.engine.interrupt(id, OUTPUT);
            }
        }
    }

    /// Waits until every program has answered its first messages. Programs can use services before that, so the
    /// simulation goes on, but clients wait.
    fn wait_until_ready(&mut self) {
        let began = Instant::now();
        let clients =
            self.start.config.servers as u16..(self.hub.members() - SERVICES.len()) as u16;
        let mut gate = Gate { clients, at_ns: None, held: None };
        while let Some(id) = self.hub.unready().filter(|_| self.hub.trouble().is_none()) {
            if self.hub.is_topology_due(id) {
                self.engine.interrupt(id, OUTPUT);
                continue;
            }
            if self.hub.is_real {
                self.read_all();
            }
            // Only messages make time pass, because clients and their timers wait.
            let next_ns = self.engine.next_message_ns();
            let is_going_on = next_ns < u64::MAX;
            if is_going_on && (!self.hub.is_real || next_ns <= began.elapsed().as_nanos() as u64) {
                self.step(next_ns, &mut gate);
            }
            if began.elapsed() > STARTS_WITHIN || !(is_going_on || self.hub.is_real) {
                self.hub.give_up_on(id);
            }
            if self.hub.is_real {
                wait(self.processes(), if is_going_on { SHORT } else { WAIT_MAX });
            }
        }
        if gate.held.is_some() {
            self.step(self.engine.now_ns(), &mut gate);
        }
    }

    /// Executes the events at one moment, and opens or closes the gate before them.
    fn step(&mut self, at_ns: u64, gate: &mut Gate) {
        let (is_ready, is_open) = (self.hub.unready().is_none(), gate.held.is_none());
        gate.at_ns = (is_ready != is_open).then(|| self.engine.now_ns());
        if let Err(error) = self.engine.run(at_ns + 1, gate, &mut self.start.observer) {
            self.hub.give_up(error.to_string());
        }
    }
}

impl Driver for Programs {
    fn now_ns(&self) -> u64 {
        self.engine.now_ns()
    }

    fn advance(&mut self, until_ns: u64) -> Result<(), Doubt> {
        let controller = &mut self.start.nemesis.clone();
        let controller = &mut NotBefore { ns: self.engine.now_ns(), controller };
        if self.hub.is_real {
            return self.follow(until_ns, controller);
        }
        let outcome = self.engine.run(until_ns, controller, &mut self.start.observer);
        self.programs().for_each(Program::refuse_alarm);
        self.can_go_on()?;
        Ok(outcome?)
    }

    fn apply(&mut self, fault: &mut dyn FnMut(&mut dyn World)) {
        self.engine.apply(fault);
    }

    fn has_finished(&self) -> bool {
        let is_busy = |member: &_| matches!(member, Member::Client(client) if !client.is_done());
        has_finished(&self.engine, self.start.config.servers, is_busy)
    }

    fn simulator(&mut self) -> Option<&mut dyn Simulator> {
        Some(&mut self.engine)
    }

    fn stop(self: Box<Self>) -> Stopped {
        let (hub, end_ns) = (&self.hub, self.engine.now_ns());
        let mut recording = self.engine.finish();
        let mut events = Vec::from_iter(hub.remarks.take().into_values());
        events.order_by(|event| event.ns);
        recording.peer_messages = Some(hub.peer_messages.get());
        // The trace has only the numbers of messages, and their contents must be equal, too.
        recording.trace_hash = Digest::mix([recording.trace_hash, hub.digest.get(), 0]);
        // Like Maelstrom, Wrack wants each type of request to succeed once.
        let unserved = hub.unserved().into_iter().filter(|_| hub.dialect.like_maelstrom);
        let doubts = unserved.map(|kind| Doubt::Untested(format!("no `{kind}` request succeeded")));
        let (doubts, late_ns) = (doubts.collect(), self.late_ns_max);
        Stopped {
            events,
            logs: hub.logs.take(),
            doubts,
            late_ns,
            ..Stopped::new(recording, end_ns)
        }
    }
}

/// Postpones the faults that were due while the programs started, which can take time.
struct NotBefore<'a> {
    ns: u64,
    controller: &'a mut dyn Controller,
}

impl Controller for NotBefore<'_> {
    fn next_ns(&self) -> Option<u64> {
        self.controller.next_ns().map(|ns| ns.max(self.ns))
    }

    fn act(&mut self, world: &mut dyn World) {
        self.controller.act(world);
    }

    fn watched(&self) -> Watched {
        self.controller.watched()
    }

    fn on_fact(&mut self, record: &FactRecord, world: &mut dyn World) {
        self.controller.on_fact(record, world);
    }
}

/// Holds clients back until all programs are ready.
struct Gate {
    clients: Range<u16>,
    /// When it opens or closes.
    at_ns: Option<u64>,
    held: Option<FaultHandle>,
}

impl Controller for Gate {
    fn next_ns(&self) -> Option<u64> {
        self.at_ns
    }

    fn act(&mut self, world: &mut dyn World) {
        self.at_ns = None;
        let clients = self.clients.clone().map(NodeId);
        match self.held.take() {
            Some(held) => clients.for_each(|client| world.release(held, client)),
            None => {
                let fault = world.open_fault();
                clients.for_each(|client| world.pause(fault, client, false));
                self.held = Some(fault);
            }
        }
    }
}
