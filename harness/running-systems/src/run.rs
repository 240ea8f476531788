//! One run: members, clients and the nemesis, through all phases.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

use wrack_history::load::Environment;
use wrack_history::{Fact, History, Moment, Operation, Settings, SmolStr, Value};
use wrack_isolated_hosts::Health;
use wrack_scenario::Subject;
use wrack_sim::client::ClientPlan;
use wrack_sim::{Controller, NodeId, Recorder, Recording, TraceLevel, Watched};
use wrack_virtual_time::Request;

use crate::client::Running;
use crate::invariants::Sampler;
use crate::last::Last;
use crate::leaders::{Claim, watch};
use crate::members::Members;
use crate::places::Places;
use crate::rehearsal::{Rehearsal, Rehearsed};
use crate::shared::Shared;
use crate::testbed::Testbed;
use crate::{last, net, protocol, ready};

/// The longest time for the command that looks into a run.
const COMMAND_WITHIN: Duration = Duration::from_secs(30);
/// After the quiet period, the run waits at least this long for late answers.
const LATE_NS: u64 = 1_000_000_000;

/// The input of a run.
#[derive(Debug)]
pub struct Order {
    /// The system, and how it may be run.
    pub subject: Subject,
    /// The seed of workload and faults.
    pub seed: u64,
    /// Names of the members, then of the clients, then of the final readers.
    pub names: Vec<SmolStr>,
    /// How links behave without faults.
    pub environment: Environment,
    /// What the operations mean.
    pub workload: Workload,
    /// The operations of the clients.
    pub clients: Vec<ClientPlan>,
    /// The final reads, if there are any.
    pub last: Option<Last>,
    /// When clients stop, in nanoseconds since the run began.
    pub quiet_end_ns: u64,
    /// Whether each member gets its own disk, which faults can fill up, and which can lose power.
    pub has_disks: bool,
    /// Whether faults step the clocks of members.
    pub steps_clocks: bool,
    /// A time of the run, and a command for a shell. The run ends there, after the command.
    pub visit: Option<(u64, String)>,
    /// Where members keep their data and logs.
    pub folder: PathBuf,
}

/// What clients must know about a workload beside its operations.
#[derive(Clone, Debug, Default)]
pub struct Workload {
    /// The name of its model.
    pub model: SmolStr,
    /// Its settings.
    pub settings: Settings,
    /// All its keys; at least one.
    pub keys: Vec<SmolStr>,
    /// The value with which each key begins.
    pub initial: Value,
    /// The function and the argument that show the data of a key, if the system has one.
    pub read: Option<(SmolStr, Value)>,
    /// The other functions for the rehearsal, with values that no client writes.
    pub changes: Vec<(SmolStr, Value)>,
    /// Whether a guarantee depends on what reads return.
    pub judges_values: bool,
    /// Whether it writes other values than whole numbers.
    pub has_texts: bool,
    /// The timeout of an operation, in nanoseconds.
    pub timeout_ns: u64,
    /// The time for which its guarantees let reads be stale, in nanoseconds.
    pub staleness_ns: u64,
}

impl Workload {
    pub(crate) fn timeout(&self) -> Duration {
        Duration::from_nanos(self.timeout_ns)
    }
}

/// The result of a run.
#[derive(Debug)]
pub struct Delivered {
    /// History and facts.
    pub recording: Recording,
    /// When the run ended, in nanoseconds since it began.
    pub end_ns: u64,
    /// Reasons why a valid verdict would not be justified.
    pub doubts: Vec<String>,
    /// Why the final state cannot be judged, for example because members still disagree.
    pub unsettled: Option<String>,
    /// What the command of a visit wrote, and whether it succeeded.
    pub visited: Option<(String, bool)>,
    /// Frames, losses and delays of the switch between the hosts.
    pub health: Health,
}

/// Why a run did not begin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stop {
    /// The system did not start. If a member exited, the text contains its last log lines.
    NotStarted(String),
    /// The description does not fit the system. The text shows the exchange, and what to change.
    Unfit(String),
}

impl From<String> for Stop {
    fn from(why: String) -> Self {
        Self::NotStarted(why)
    }
}

/// Runs a system. For isolated hosts, this program must be inside [`wrack_isolated_hosts::contain`].
///
/// Errors: why the run did not begin.
pub fn run(order: &Order, nemesis: &mut dyn Controller) -> Result<Delivered, Stop> {
    with_system(order, |members, _, rehearsed| {
        let places = &members.places.clone();
        let mut delivered = perform(order, nemesis, members)?;
        prepend(&mut delivered.recording.history, rehearsed);
        mask(&mut delivered, places);
        Ok(delivered)
    })
}

/// Starts a system, and returns the exchanges of its rehearsal.
///
/// Errors: as for [`run`].
pub fn rehearse(order: &Order) -> Result<String, Stop> {
    with_system(order, |members, told, _| Ok(members.places.mask(&told)))
}

/// Starts a system, and rehearses. `then` gets the system, the exchanges, and the operations for the history.
fn with_system<T>(
    order: &Order,
    then: impl FnOnce(Members, String, Vec<Rehearsed>) -> Result<T, Stop>,
) -> Result<T, Stop> {
    let system = &order.subject.system;
    if let Some(missing) = protocol::missing(system, &protocol::OPTIONAL) {
        return Err(missing.to_owned().into());
    }
    let net = net::create(order)?;
    let places = &Places::new(&order.subject, &order.workload, &*net, &order.folder);
    let begin = || {
        let mut members = Members::start(&net, places, order.has_disks)?;
        let until = Instant::now() + Duration::from_nanos(system.starts_within_ns);
        let client = NodeId(system.nodes.len() as u16);
        ready::wait(&mut members, client, until)?;
        let Rehearsal { told, recorded, .. } = Rehearsal::run(client, places, &mut members, until)?;
        then(members, told, recorded)
    };
    begin().map_err(|stop| match stop {
        Stop::NotStarted(why) => Stop::NotStarted(places.mask(&why)),
        Stop::Unfit(why) => Stop::Unfit(places.mask(&why)),
    })
}

/// Runs clients and faults on a system that is ready. The result can contain secrets.
fn perform(
    order: &Order,
    nemesis: &mut dyn Controller,
    members: Members,
) -> Result<Delivered, String> {
    let (net, places) = (&members.net.clone(), &members.places.clone());
    let first_client = places.names.len() as u16;
    let clients = first_client..first_client + order.clients.len() as u16;
    let lines = ready::connect(net, clients.clone(), places)?;
    // No fault cuts the host of a final reader off.
    let observer = NodeId(if order.last.is_some() { clients.end } else { 0 });
    let shared = &Arc::new(Shared::new(Recorder::new(TraceLevel::Hash, true)));
    let _ = places.began.set(shared.began);
    net.intervene(&Request::Begin);
    let enter = |host| net.enter(host).expect("the hosts exist until the run ends");
    let mut visited = None;
    let (doubts, unsettled) = thread::scope(|scope| {
        let (mut controls, mut running) = (Vec::new(), Vec::new());
        for ((id, plan), line) in clients.map(NodeId).zip(&order.clients).zip(lines) {
            let (control, inbox) = channel();
            controls.push(control);
            running.push(scope.spawn(move || {
                enter(id);
                Running::run(plan.clone(), (id, order.seed), line, shared, &inbox);
            }));
        }
        let (changes, claims) = channel();
        for member in 0..places.names.len() {
            let changes = changes.clone();
            scope.spawn(move || watch(net, member, (places, shared), &changes));
        }
        let sample = |invariant| {
            scope.spawn(move || {
                enter(observer);
                Sampler::new(places, invariant).watch(shared)
            })
        };
        let samplers: Vec<_> = places.system.invariants.iter().map(sample).collect();
        let mut testbed = Testbed::new(order, members, Arc::clone(shared), controls);
        if let Some((at_ns, command)) = &order.visit {
            act(&mut testbed, nemesis, &claims, (*at_ns, &|| true));
            visited = net.on(observer, || visit(places, command)).ok();
            shared.quieten();
            shared.end();
            return Default::default();
        }
        act(
            &mut testbed,
            nemesis,
            &claims,
            (order.quiet_end_ns + LATE_NS, &|| running.iter().all(|client| client.is_finished())),
        );
        let doubts = shared.tally().doubts(&places.names);
        shared.quieten();
        let unsettled = order.last.and_then(|last| last::read(net, (places, shared), last).err());
        let unsampled =
            samplers.into_iter().filter_map(|one| one.join().expect("it does not panic").err());
        let doubts: Vec<String> = doubts.into_iter().chain(unsampled).collect();
        testbed.look_after();
        shared.end();
        (testbed.doubts.into_iter().chain(doubts).collect::<Vec<_>>(), unsettled)
    });
    let end_ns = shared.now_ns();
    let mut recording = std::mem::take(&mut *shared.lock()).finish(end_ns);
    recording.facts.extend(shared.tally().facts(end_ns));
    Ok(Delivered { recording, end_ns, doubts, unsettled, visited, health: net.health() })
}

/// Runs a command in a shell, with the addresses of members in the place of `{n1}`.
fn visit(places: &Places, command: &str) -> (String, bool) {
    let members = places.names.iter().zip(&places.addresses);
    let command = members.fold(command.to_owned(), |text, (name, address)| {
        text.replace(&format!("{{{name}}}"), address)
    });
    let words = ["sh".into(), "-c".into(), places.fill(0, &command)];
    match protocol::command::run(&words, Instant::now() + COMMAND_WITHIN) {
        Ok(ended) => {
            (places.mask(format!("{}\n{}", ended.out, ended.err).trim()), ended.status.success())
        }
        Err(error) => (error.to_string(), false),
    }
}

/// Drives the nemesis until `end_ns`, and further until `is_over` returns true and no upgrade is under way.
fn act(
    testbed: &mut Testbed,
    nemesis: &mut dyn Controller,
    claims: &Receiver<(usize, Claim)>,
    (end_ns, is_over): (u64, &dyn Fn() -> bool),
) {
    while !(testbed.shared.now_ns() >= end_ns && is_over() && testbed.upgrades.is_done()) {
        let now_ns = testbed.shared.now_ns();
        let next_ns =
            nemesis.next_ns().into_iter().chain(Some(end_ns).filter(|ns| *ns > now_ns)).min();
        let wait = testbed.look_every();
        let wait =
            next_ns.map_or(wait, |ns| wait.min(Duration::from_nanos(ns.saturating_sub(now_ns))));
        match claims.recv_timeout(wait) {
            Ok((member, claim)) => testbed.claim(member, claim),
            Err(RecvTimeoutError::Disconnected) => thread::sleep(wait),
            Err(RecvTimeoutError::Timeout) => {}
        }
        testbed.look_after();
        testbed.count();
        while !testbed.fresh.is_empty() {
            for fact in std::mem::take(&mut testbed.fresh) {
                if nemesis.watched() != Watched::Nothing {
                    nemesis.on_fact(&fact, testbed);
                }
            }
        }
        if nemesis.next_ns().is_some_and(|due_ns| due_ns <= testbed.shared.now_ns()) {
            nemesis.act(testbed);
        }
    }
}

/// Puts the operations of the rehearsal at the time 0, into the session of the first client, each with a new process.
fn prepend(history: &mut History, rehearsed: Vec<Rehearsed>) {
    let ends = history.operations.iter_mut().flat_map(|one| [&mut one.invoke, &mut one.complete]);
    let moments = ends.chain(history.nemesis.iter_mut().map(|event| &mut event.at));
    moments
        .filter(|at| **at != Moment::NEVER)
        .for_each(|at| at.index += 2 * rehearsed.len() as u64);
    let id = history.operations.iter().map(|one| one.id + 1).max().unwrap_or(0);
    let process = history.operations.iter().map(|one| one.process + 1).max().unwrap_or(1);
    let first = (0..).zip(rehearsed).map(|(nth, one): (u32, Rehearsed)| {
        let [invoke, complete] =
            [0, 1].map(|end| Moment { index: u64::from(2 * nth + end), ns: 0 });
        let Rehearsed { key, function, argument, outcome, result } = one;
        let blank = last::operation(id + u64::from(nth), 0, (function, argument));
        Operation { process: process + nth, key, outcome, result, invoke, complete, ..blank }
    });
    history.operations.splice(..0, first);
}

/// Removes the secrets from all that the system has said.
fn mask(Delivered { recording, doubts, unsettled, .. }: &mut Delivered, places: &Places) {
    fn masked(value: &Value, places: &Places) -> Value {
        match value {
            Value::Text(text) => places.mask(text).as_str().into(),
            Value::List(values) => Value::list(values.iter().map(|value| masked(value, places))),
            value => value.clone(),
        }
    }
    doubts.iter_mut().chain(unsettled).for_each(|text| *text = places.mask(text));
    for Operation { result, details, .. } in &mut recording.history.operations {
        *result = masked(result, places);
        let error = details.as_mut().and_then(|details| details.error.as_mut());
        error.into_iter().for_each(|error| *error = places.mask(error).into());
    }
    for record in &mut recording.facts {
        if let Fact::Custom { value, .. } = &mut record.fact {
            *value = masked(value, places);
        }
    }
}
