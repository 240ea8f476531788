//! Executes a tokio service of the user: its hosts and clients run on turmoil, through all phases.

use wrack_history::run::Phases;
use wrack_nemesis::Nemesis;
use wrack_sim::Observer;
use wrack_tokio_service::{Delivered, Service, simulate};

use crate::clients::{client_plans, final_readers, names_of};
use crate::ending::{final_reads_after_ns, final_reads_within_ns};
use crate::execute::{Execution, Order, Samples, Watch, cluster_of};

/// Executes on turmoil. The current thread must not have been used for another run.
pub fn on_turmoil<S: Service>(order: &Order<'_>) -> Execution {
    let scenario = order.scenario;
    let cluster = cluster_of(order);
    let entries = S::entries(&cluster);
    let readers = final_readers(order, S::INFO, &entries);
    let clients = client_plans(order, &entries, &readers);
    let count = clients.len() as u32;
    let names = names_of(&cluster, clients.len() - readers.len(), readers.len());
    let (heal_ns, quiet_ns) = (scenario.phases.faults_ns, scenario.phases.quiet_ns);
    let ends_from_ns = heal_ns + quiet_ns + final_reads_after_ns(scenario);
    let run = wrack_tokio_service::Order {
        seed: order.seed,
        names: names.clone(),
        cluster,
        environment: scenario.environment.clone(),
        clients,
        trace: order.trace,
        ends_ns: (ends_from_ns, ends_from_ns + final_reads_within_ns(scenario)),
    };
    let stays_down = &scenario.stays_down;
    let mut nemesis = Nemesis::new(&scenario.faults, order.seed, heal_ns, stays_down);
    let delivered = simulate::<S>(&run, &mut nemesis);
    let Delivered { recording, end_ns, doubts } = delivered;
    let mut watch = Watch::over(order.codes, order.own);
    watch.facts(&recording.facts);
    Execution {
        faults: nemesis.finish(&recording.effects),
        recording,
        phases: Phases { heal_ns, quiet_end_ns: heal_ns + quiet_ns, end_ns },
        names,
        clients: count,
        invariants: watch.invariants,
        samples: Samples::default(),
        limit: None,
        doubts,
        is_settled: true,
        unsettled: Vec::new(),
        ended_early: false,
        stalled: None,
    }
}
