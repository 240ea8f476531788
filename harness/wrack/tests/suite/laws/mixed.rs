//! Generates scenarios for all designs that mix a fault, capacity, regions, an action, and low or high load.

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::setting::Delay;
use wrack_history::{Catalogue as Names, SmolStr};
use wrack_runner::Catalogue;
use wrack_scenario::{Minimum, Remarks, Scenario};
use wrack_sim::chance::{Purpose, Stream};

use crate::generate::{one_of, search_for_case};

/// Every second case has one of these designs.
const CENTRAL: [&str; 4] = ["crdt", "raft", "outbox", "single-writer"];
/// The length of the load, with the quiet period.
pub const LOAD_SECONDS: u64 = 8;

/// What a law wants of its cases.
#[derive(Clone, Copy)]
pub struct Wanted {
    /// Requests per second.
    pub rates: &'static [u64],
    /// Faults, as their kind and their own keys.
    pub faults: &'static [(&'static str, &'static str)],
    pub fault_lengths: &'static [&'static str],
}

#[derive(Clone)]
pub struct Mixed {
    /// The design, its workload and its links.
    scenario: Scenario,
    names: Names,
    /// The number of regions, or 1.
    pub regions: u32,
    /// The time for which a request occupies the only worker of a node, if nodes have a capacity.
    pub service_ns: Option<u64>,
    pub fault_kind: &'static str,
    pub fault: String,
    pub action: String,
}

impl Mixed {
    /// The first case for this number that its design accepts.
    pub fn generate(number: u64, wanted: Wanted) -> Self {
        let catalogue = Catalogue::builtin();
        let names = catalogue.names();
        let mut search = search_for_case(number, &CENTRAL, &names);
        search.swarm.as_mut().unwrap().parameters.clear();
        let mut attempts = (0..1_000).map(|attempt| {
            let stream = &mut Stream::new(number, Purpose::Swarm, attempt, 1);
            let seed = stream.below(1 << 32);
            let base = wrack_runner::swarm::draw(&search, catalogue.of(&search), seed);
            Self::around(base.into_owned(), &names, wanted, stream)
        });
        attempts
            .find(|case| wrack_scenario::read("case.toml", &case.text(6), &names).is_ok())
            .expect("the design accepts some case")
    }

    fn around(mut scenario: Scenario, names: &Names, wanted: Wanted, stream: &mut Stream) -> Self {
        let rate = one_of(stream, wanted.rates);
        scenario.seed = None;
        scenario.variants.truncate(1);
        scenario.guarantees.clear();
        scenario.faults.clear();
        scenario.stays_down.clear();
        scenario.sessions = None;
        scenario.patience.clients = 0;
        scenario.minimum =
            Minimum { ok_operations: 0, reads: 0, overlapping_pairs: 0, open_in_fault: 0 };
        scenario.phases.faults_ns = (LOAD_SECONDS - 2) * SECOND;
        scenario.phases.quiet_ns = 2 * SECOND;
        scenario.workload.rate_per_kilosecond = rate * 1_000;
        scenario.client.timeout_ns = one_of(stream, &[500 * MILLISECOND, SECOND]);
        scenario.client.attempts_max = one_of(stream, &[1, 3]);
        let long_tail = Delay::Exponential { min_ns: MILLISECOND, mean_ns: 25 * MILLISECOND };
        scenario.environment.client_latency =
            one_of(stream, &[Delay::uniform(MILLISECOND, 3 * MILLISECOND), long_tail]);

        let node = one_of(stream, &scenario.nodes);
        let (fault_kind, keys) = one_of(stream, wanted.faults);
        let length = one_of(stream, wanted.fault_lengths);
        let fault = format!(
            "[[fault]]\nkind = '{fault_kind}'\ntarget = '{node}'\nat = '2017ms'\nfor = '{length}'\n{keys}\n"
        );
        let other = one_of(stream, &scenario.nodes);
        let action = match stream.below(5) {
            0 => "[[action]]\nkind = 'shed-load'\nshare = '20%'\nat = '3s'\nfor = '1s'\n".into(),
            1 => format!(
                "[[action]]\nkind = 'shift-load'\nfrom = '{other}'\nat = '3s'\nfor = '2s'\n"
            ),
            _ => String::new(),
        };
        // One node that got all requests would be 60% or 150% busy.
        let busy_percent = one_of(stream, &[None, Some(60), Some(150)]);
        let service_ns = busy_percent.map(|percent| percent * SECOND / 100 / rate);
        let service_ns = service_ns.filter(|ns| *ns < 50 * MILLISECOND);
        let regions = one_of(stream, &[1, 1, 2]).min(scenario.nodes.len() as u32);
        Self { scenario, names: names.clone(), regions, service_ns, fault_kind, fault, action }
    }

    pub fn without_fault(&self) -> Self {
        Self { fault: String::new(), ..self.clone() }
    }

    /// `None` if its workload has no function `read`, or its design refuses such a load.
    pub fn with_only_reads(mut self) -> Option<Self> {
        self.scenario.workload.mix = vec![("read".into(), 1)];
        self.service_ns = None;
        self.action.clear();
        self.fault.clear();
        wrack_scenario::read("case.toml", &self.text(6), &self.names).is_ok().then_some(self)
    }

    pub fn design(&self) -> &str {
        &self.scenario.design
    }

    /// Requests per second.
    pub fn rate(&self) -> u64 {
        self.scenario.workload.rate_per_kilosecond / 1_000
    }

    /// The scenario file. Its SLOs only ask for measurements.
    pub fn text(&self, clients: u32) -> String {
        let mut scenario = self.scenario.clone();
        scenario.workload.clients = clients;
        let mut text = wrack_scenario::write(&scenario, &self.names, &Remarks::default());
        if self.regions == 2 {
            let (east, west) = scenario.nodes.split_at(scenario.nodes.len().div_ceil(2));
            text += &(region("east", east) + &region("west", west));
            text += "[[route]]\nbetween = 'east'\nand = 'west'\nlatency = '5ms'\n";
        }
        if let Some(ns) = self.service_ns {
            text += &format!("[[capacity]]\nservice_time = '{ns}ns'\npeer_service_time = '1us'\n");
        }
        text += &self.fault;
        text += &self.action;
        text += "[[slo]]\nmetric = 'availability'\nat_least = '0.01%'\n";
        text += "[[slo]]\nmetric = 'retry-amplification'\nat_most = 10000\n";
        for quantile in ["p50", "p90"] {
            text += &format!(
                "[[slo]]\nmetric = 'service-time'\nquantile = '{quantile}'\nat_most = '1h'\n"
            );
        }
        text
    }
}

fn region(name: &str, nodes: &[SmolStr]) -> String {
    format!("[regions.{name}]\nnodes = {nodes:?}\n")
}
