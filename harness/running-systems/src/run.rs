//! One run: members, clients and the nemesis in real time, through all phases.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

use wrack_history::SmolStr;
use wrack_history::load::Environment;
use wrack_isolated_hosts::{Health, Hosts};
use wrack_scenario::System;
use wrack_sim::client::ClientPlan;
use wrack_sim::{Controller, NodeId, Recorder, Recording, TraceLevel, Watched};

use crate::client::Running;
pub use crate::last::Last;
use crate::leaders::{Claim, watch};
use crate::members::{Members, Places};
use crate::net::{Net, Open};
use crate::proxies::Proxies;
use crate::shared::Shared;
use crate::world::Field;
use crate::{last, ready, requests};

/// How often the nemesis checks for new facts and due faults.
const LOOK_EVERY: Duration = Duration::from_millis(5);
/// After the quiet period, the run waits at least this long for late answers.
const LATE_NS: u64 = 1_000_000_000;

/// The input of a run.
#[derive(Debug)]
pub struct Order {
    /// The system.
    pub system: System,
    /// The seed of workload and faults.
    pub seed: u64,
    /// Names of the members, then of the clients, then of a final reader for each member.
    pub names: Vec<SmolStr>,
    /// How links behave without faults.
    pub environment: Environment,
    /// The operations of the clients.
    pub clients: Vec<ClientPlan>,
    /// The final reads, if there are any.
    pub last: Option<Last>,
    /// When clients stop, in nanoseconds since the run began.
    pub quiet_end_ns: u64,
    /// Whether each member and each client gets an isolated host. A system that already runs is never isolated.
    pub is_isolated: bool,
    /// Whether each member gets its own disk, which faults can fill up.
    pub has_disks: bool,
    /// Whether faults step the clocks of members.
    pub steps_clocks: bool,
    /// Where members keep their data and logs.
    pub folder: PathBuf,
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
    /// Frames, losses and delays of the switch between the hosts.
    pub health: Health,
}

/// Runs a system. For isolated hosts, this program must be inside [`wrack_isolated_hosts::contain`].
///
/// Errors: the reason why the system did not start. If a member exited, the message contains its last log lines.
pub fn run(order: &Order, nemesis: &mut dyn Controller) -> Result<Delivered, String> {
    let secrets = &order.system.secrets;
    let mut delivered = run_all(order, nemesis).map_err(|why| secrets.mask(&why))?;
    let Delivered { recording, doubts, unsettled, .. } = &mut delivered;
    doubts.iter_mut().chain(unsettled).for_each(|text| *text = secrets.mask(text));
    let details = recording.history.operations.iter_mut().filter_map(|one| one.details.as_mut());
    let errors = details.filter_map(|details| details.error.as_mut());
    errors.for_each(|error| *error = secrets.mask(error).into());
    Ok(delivered)
}

/// Runs a system. The result can contain secrets of its description.
fn run_all(order: &Order, nemesis: &mut dyn Controller) -> Result<Delivered, String> {
    if let Some(missing) = requests::missing(&order.system, &requests::OPTIONAL) {
        return Err(missing.to_owned());
    }
    if order.steps_clocks {
        wrack_isolated_hosts::check_clocks().map_err(|error| error.to_string())?;
    }
    let members = order.system.nodes.len();
    let is_isolated = order.is_isolated && order.system.addresses.is_empty();
    let net = &match is_isolated {
        true => Hosts::new(order.seed, &order.names, members, &order.environment)
            .map(Net::Isolated)
            .map_err(|error| format!("cannot create the isolated hosts: {error}"))?,
        false if order.system.is_proxied() => {
            Net::Proxied(Proxies::open(&order.system, order.names.len(), order.seed)?)
        }
        false => Net::Open(Open::default()),
    };
    let places = Places::new(&order.system, net, order.folder.clone());
    let mut processes = Members::start(net, &places, order.has_disks)?;
    ready::wait(net, NodeId(members as u16), &places, &mut processes)?;
    let first_client = members as u16;
    let clients = first_client..first_client + order.clients.len() as u16;
    let carriers = ready::connect(net, clients, &places)?;
    let shared = Shared::new(Recorder::new(TraceLevel::Hash, true));
    let _ = places.began.set(shared.began);
    let (doubts, unsettled) = thread::scope(|scope| {
        let mut controls = Vec::new();
        let mut clients = Vec::new();
        for ((place, plan), carrier) in order.clients.iter().enumerate().zip(carriers) {
            let (control, inbox) = channel();
            controls.push(control);
            let id = NodeId((members + place) as u16);
            let shared = &shared;
            clients.push(scope.spawn(move || {
                net.enter(id).expect("the hosts exist until the run ends");
                Running::new(plan.clone(), (id, order.seed), carrier, shared).run(&inbox);
            }));
        }
        let (changes, claims) = channel();
        for member in 0..members {
            let (shared, places, changes) = (&shared, &places, changes.clone());
            scope.spawn(move || watch(net, member, (places, shared), &changes));
        }
        let mut field =
            Field::new((net, &places, processes), (&order.names, order.seed), &shared, controls);
        let clients_done = || clients.iter().all(thread::ScopedJoinHandle::is_finished);
        act(&mut field, nemesis, &claims, &|| {
            let now_ns = shared.now_ns();
            now_ns >= order.quiet_end_ns + LATE_NS && clients_done()
        });
        let reader = NodeId((members + order.clients.len()) as u16);
        let unsettled = order
            .last
            .as_ref()
            .and_then(|last| last::read(net, reader, (&places, &shared), last).err());
        shared.end();
        field.members.end();
        (field.doubts.into_iter().collect(), unsettled)
    });
    let end_ns = shared.now_ns();
    let recorder = std::mem::take(&mut *shared.lock());
    Ok(Delivered {
        recording: recorder.finish(end_ns),
        end_ns,
        doubts,
        unsettled,
        health: net.health(),
    })
}

/// Drives the nemesis until `is_over` returns true.
fn act(
    field: &mut Field<'_>,
    nemesis: &mut dyn Controller,
    claims: &Receiver<(usize, Claim)>,
    is_over: &dyn Fn() -> bool,
) {
    while !is_over() {
        match claims.recv_timeout(LOOK_EVERY) {
            Ok((member, claim)) => field.claim(member, claim),
            Err(RecvTimeoutError::Disconnected) => thread::sleep(LOOK_EVERY),
            Err(RecvTimeoutError::Timeout) => {}
        }
        field.look_after();
        field.count();
        while !field.fresh.is_empty() {
            for fact in std::mem::take(&mut field.fresh) {
                if nemesis.watched() != Watched::Nothing {
                    nemesis.on_fact(&fact, field);
                }
            }
        }
        if nemesis.next_ns().is_some_and(|due_ns| due_ns <= field.shared.now_ns()) {
            nemesis.act(field);
        }
    }
}
