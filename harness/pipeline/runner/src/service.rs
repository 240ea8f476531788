//! Runs a Rust service of the user, on turmoil or madsim.

use std::sync::{Mutex, PoisonError};

use wrack_history::FaultKind;
use wrack_history::catalogue::EngineInfo;
use wrack_sim::driver::Refusal;
use wrack_tokio_service::{Runtime, Service, Setup, Software};

use crate::clients::ClientSet;
use crate::drive::drive;
use crate::record::Record;
use crate::request::{RunRequest, phases};

/// The engine of a service for madsim in a program that was built without it.
pub(crate) const WITHOUT_MADSIM: EngineInfo =
    EngineInfo::missing(wrack_engines::engines::HOW_TO_GET_MADSIM);

/// The variants of services whose host is caught in an endless loop. Its thread cannot be stopped, so no further one is risked.
static LOOPING: Mutex<Vec<(String, Refusal)>> = Mutex::new(Vec::new());

pub(crate) fn on_turmoil<S: Service>(request: &RunRequest<'_>) -> Record {
    execute::<S>(request, Runtime::Turmoil)
}

pub(crate) fn on_madsim<S: Service>(request: &RunRequest<'_>) -> Record {
    let mut record = execute::<S>(request, Runtime::Madsim);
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

fn execute<S: Service>(request: &RunRequest<'_>, runtime: Runtime) -> Record {
    let clients = ClientSet::new(request, &S::entries(&request.cluster()));
    execute_software(request, Software::of::<S>(), runtime, clients)
}

fn execute_software(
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
    // Neither pattern has `..`, so a new field cannot get its default unnoticed.
    let RunRequest {
        scenario,
        design,
        variant,
        seed,
        trace,
        observed,
        sampling,
        keeps_chart_data,
        states,
        functions,
        figures,
        is_one_of_many,
        is_trial,
        early,
        has_overtime,
        until_ns,
        skips_guarantees,
        tests_guesses,
        omitted_tcp,
    } = *request;
    let scenario = scenario.clone();
    let design = design.clone();
    let variant = variant.clone();
    let sampling = sampling.cloned();
    wrack_tokio_service::watch(move |pulse| {
        let request = RunRequest {
            scenario: &scenario,
            design: &design,
            variant: &variant,
            seed,
            trace,
            observed,
            sampling: sampling.as_ref(),
            keeps_chart_data,
            states,
            functions,
            figures,
            is_one_of_many,
            is_trial,
            early,
            has_overtime,
            until_ns,
            skips_guarantees,
            tests_guesses,
            omitted_tcp,
        };
        drive(&request, clients, |request, start| {
            let setup = Setup {
                software,
                runtime,
                cluster: request.cluster(),
                needs_disk: scenario.sets_sync_latency(),
                heal_ns: phases(&scenario).heal_ns,
                omitted_tcp,
            };
            wrack_tokio_service::start(setup, start, pulse)
        })
    })
}
