//! Runs a Rust service of the user, on turmoil or madsim.

use std::sync::{Mutex, PoisonError};

use wrack_driver::Refusal;
use wrack_history::FaultKind;
use wrack_history::catalogue::EngineInfo;
use wrack_scenario::Scenario;
use wrack_tokio_service::{Runtime, Service, Software};

use crate::case::Case;
use crate::clients::ClientSet;
use crate::drive::drive;
use crate::record::Record;
use crate::request::RunRequest;

/// The engine of a service for madsim in a program that was built without it.
pub(crate) const WITHOUT_MADSIM: EngineInfo =
    EngineInfo::missing(wrack_engines::engines::HOW_TO_GET_MADSIM);

/// The variants of services whose host is caught in an endless loop. Its thread cannot be stopped, so no further one is risked.
static LOOPING: Mutex<Vec<(String, Refusal)>> = Mutex::new(Vec::new());

pub(crate) fn on_turmoil<S: Service>(request: &RunRequest<'_>) -> Record {
    execute(
        request,
        Software::of::<S>(),
        Runtime::Turmoil,
        ClientSet::new(request, &S::entries(&request.cluster())),
    )
}

pub(crate) fn on_madsim<S: Service>(request: &RunRequest<'_>) -> Record {
    let clients = ClientSet::new(request, &S::entries(&request.cluster()));
    let mut record = execute(request, Software::of::<S>(), Runtime::Madsim, clients);
    let hides_effects =
        [FaultKind::Crash, FaultKind::Offline, FaultKind::Partition, FaultKind::PowerFailure];
    for fault in record
        .faults
        .iter_mut()
        .filter(|fault| hides_effects.iter().any(|kind| fault.kind == *kind))
    {
        fault.unit = "requests and writes exposed to it".into();
    }
    record
}

fn execute(
    request: &RunRequest<'_>,
    software: Software,
    runtime: Runtime,
    clients: ClientSet,
) -> Record {
    let subject = format!("{} {}", request.design.info.name, request.variant.variant);
    let looping = || LOOPING.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, refusal)) = looping().iter().find(|(other, _)| *other == subject) {
        return Record::refused(&request.scenario.nodes, refusal.clone());
    }
    let names = clients.names.clone();
    let stall = match run_watched(request, software, runtime, clients) {
        Ok(record) => return record,
        Err(stall) => stall,
    };
    let why = stall.describe(names.get(stall.host).map_or("the observer of roles", |name| name));
    if !stall.is_blocked {
        let earlier = format!("this seed was not run, because in seed {}, {why}", request.seed);
        looping().push((subject, Refusal::NotStarted(earlier)));
    }
    // A time of 0 would say that the run never began.
    Record::refused(&request.scenario.nodes, Refusal::GivenUp { at_ns: stall.at_ns.max(1), why })
}

/// The thread of the run gets copies of everything, because it is left behind if a host stalls.
fn run_watched(
    request: &RunRequest<'_>,
    software: Software,
    runtime: Runtime,
    clients: ClientSet,
) -> Result<Record, wrack_tokio_service::Stall> {
    let RunRequest { seed, trace, .. } = *request;
    let scenario = Scenario::clone(request.scenario);
    let design = request.design.clone();
    let variant = request.variant.clone();
    let sampling = request.sampling.cloned();
    let RunRequest {
        observed,
        states,
        functions,
        figures,
        is_one_of_many,
        is_trial,
        early,
        has_overtime,
        ..
    } = *request;
    wrack_tokio_service::watch(move |pulse| {
        let case = Case { scenario: &scenario, design: &design, variant: &variant };
        let sampling = sampling.as_ref();
        let request = RunRequest {
            trace,
            sampling,
            observed,
            states,
            functions,
            figures,
            is_one_of_many,
            is_trial,
            early,
            has_overtime,
            ..RunRequest::new(case, seed)
        };
        drive(&request, clients, |request, start| {
            let needs_disk = scenario.sets_sync_latency();
            wrack_tokio_service::start(
                software,
                runtime,
                start,
                request.cluster(),
                needs_disk,
                pulse,
            )
        })
    })
}
