//! Draws a design with its parameters, links, clients, an outage and phases, over the ranges that people use.

use wrack_history::catalogue::defaults;
use wrack_history::duration::{MILLISECOND, SECOND, format};
use wrack_history::setting::Delay;
use wrack_history::{Catalogue as Names, Setting};
use wrack_runner::Catalogue;
use wrack_scenario::{Minimum, Remarks, Scenario};
use wrack_sim::chance::{Purpose, Stream};

use crate::generate::{one_of, search_for_case};

/// Every second case has one of these designs.
const CENTRAL: [&str; 4] = ["raft", "single-writer", "outbox", "crdt"];
const CLIENTS_MAX: u32 = 500;
const TIMER_NS_MAX: u64 = 60 * SECOND;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Harm {
    /// This kind of fault on all nodes.
    All(&'static str),
    /// On the node with this index.
    One(&'static str, usize),
    /// The faults that the general search draws. They also hit clients, so only the verdict is checked.
    OfTheSearch,
    Nothing,
}

#[derive(Clone)]
pub struct Case {
    /// Without the outage and the objectives.
    scenario: Scenario,
    names: Names,
    pub harm: Harm,
    at_ns: u64,
    pub outage_ns: u64,
}

impl Case {
    /// The first draw for this number that the design claims to tolerate.
    pub fn draw(number: u64, catalogue: &Catalogue) -> Self {
        let names = catalogue.names();
        let search = search_for_case(number, &CENTRAL, &names);
        let mut draws = (0..1_000).map(|attempt| {
            let stream = &mut Stream::new(number, Purpose::Swarm, attempt, 0);
            // The search prefers extremes, and people leave most parameters alone.
            let mut search = search.clone();
            search.swarm.as_mut().unwrap().parameters.retain(|_| stream.below(3) == 0);
            let drawn =
                wrack_runner::swarm::draw(&search, catalogue.of(&search), stream.below(1 << 32));
            Self::around(Scenario { seed: Some(number), ..drawn.into_owned() }, &names, stream)
        });
        let is_accepted =
            |case: &Self| wrack_scenario::read("case.toml", &case.text(), &names).is_ok();
        draws
            .find(|case| is_accepted(case) && is_accepted(&case.with_longer_outage()))
            .expect("some draw fits")
    }

    /// Keeps design and workload of a draw of the search.
    fn around(mut scenario: Scenario, names: &Names, stream: &mut Stream) -> Self {
        draw_timer(&mut scenario, stream);
        draw_links_and_clients(&mut scenario, stream);
        // Unless the file states them, they follow the links.
        let usual = defaults(names.design(&scenario.design).unwrap().parameters);
        scenario.parameters.0.retain(|name, setting| usual.0.get(name) != Some(setting));
        scenario.variants.truncate(1);
        scenario.guarantees.clear();
        scenario.minimum =
            Minimum { ok_operations: 0, reads: 0, overlapping_pairs: 0, open_in_fault: 0 };
        let harm = match stream.below(5) {
            0 => Harm::OfTheSearch,
            1 | 2 => Harm::All(one_of(stream, &["crash", "crash", "pause"])),
            _ => Harm::One(
                one_of(stream, &["crash", "pause", "partition"]),
                stream.below(scenario.nodes.len() as u64) as usize,
            ),
        };
        let [at_ns, outage_ns, quiet_ns] =
            [(5, 15), (2, 20), (8, 25)].map(|(min, max)| stream.between(min, max) * SECOND);
        if harm != Harm::OfTheSearch {
            scenario.faults.clear();
            scenario.stays_down.clear();
            scenario.phases.faults_ns = at_ns + 2 * outage_ns;
            scenario.phases.quiet_ns = quiet_ns;
        }
        Self { scenario, names: names.clone(), harm, at_ns, outage_ns }
    }

    pub fn design(&self) -> &str {
        &self.scenario.design
    }

    pub fn is_total(&self) -> bool {
        matches!(self.harm, Harm::All(_))
    }

    pub fn text(&self) -> String {
        // A majority that is down stops these designs, and does not break them.
        let beyond_model =
            self.is_total() && ["raft", "raft-tikv", "paxos"].contains(&self.design());
        let scenario = Scenario { beyond_model, ..self.scenario.clone() };
        let mut text = wrack_scenario::write(&scenario, &self.names, &Remarks::default());
        let fault = |kind, nodes: &[_]| {
            let (at, length) = (format(self.at_ns), format(self.outage_ns));
            format!(
                "[[fault]]\nkind = '{kind}'\ntarget = {nodes:?}\nat = '{at}'\nfor = '{length}'\nmin_effect = 0\n"
            )
        };
        match self.harm {
            Harm::All(kind) => text += &fault(kind, &scenario.nodes),
            Harm::One(kind, node) => text += &fault(kind, &scenario.nodes[node..=node]),
            Harm::OfTheSearch | Harm::Nothing => {}
        }
        text += "[[slo]]\nmetric = 'availability'\nat_least = '99%'\n";
        let of_design = match self.design() {
            "outbox" => "event-lag",
            "crdt" => "convergence",
            _ => "failover-time",
        };
        for metric in ["latency", of_design] {
            text += &format!("[[slo]]\nmetric = '{metric}'\nat_most = '1h'\n");
        }
        text
    }

    pub fn with_more_clients(&self) -> Self {
        let mut case = self.clone();
        case.scenario.workload.clients = (10 * self.scenario.workload.clients).min(CLIENTS_MAX);
        case
    }

    pub fn with_longer_quiet(&self) -> Self {
        let mut case = self.clone();
        case.scenario.phases.quiet_ns *= 3;
        case
    }

    pub fn without_outage(&self) -> Self {
        Self { harm: Harm::Nothing, ..self.clone() }
    }

    /// Whether it matters which clients use the node that is down: they have no attempt left for another one.
    pub fn depends_on_placement(&self) -> bool {
        !self.is_total() && self.scenario.client.attempts_max == 1
    }

    pub fn with_longer_outage(&self) -> Self {
        Self { outage_ns: 2 * self.outage_ns, ..self.clone() }
    }

    /// The mean time between two operations.
    pub fn interval_ns(&self) -> u64 {
        1_000 * SECOND / self.scenario.workload.rate_per_kilosecond
    }

    /// At least the time of all attempts, with the pauses between them.
    pub fn deadline_ns(&self) -> u64 {
        let client = &self.scenario.client;
        u64::from(client.attempts_max) * client.timeout_ns
            + (client.backoff_ns << client.attempts_max)
    }

    /// By how much the load of a period can differ from its length: each client's operations come at random times.
    pub fn arrival_spread_ns(&self) -> u64 {
        3 * u64::from(self.scenario.workload.clients.isqrt() + 1) * self.interval_ns()
    }

    /// By how much the cost of an outage can differ between runs by chance: arrivals, and the design's random timers.
    pub fn spread_ns(&self) -> u64 {
        let random = self.scenario.parameters.0.values().map(|setting| match setting {
            Setting::Delay(Delay::Uniform { max_ns, .. }) => *max_ns,
            _ => 0,
        });
        let election_ns = random.max().unwrap_or(4 * self.scenario.round_trip_ns());
        SECOND + self.arrival_spread_ns() + 2 * election_ns
    }
}

/// Lengthens one of the design's timers in every second case.
fn draw_timer(scenario: &mut Scenario, stream: &mut Stream) {
    let factor = one_of(stream, &[1, 1, 3, 10]);
    let longer = |ns: u64| (ns * factor).min(TIMER_NS_MAX).max(ns);
    let timers = scenario.parameters.0.iter().filter_map(|(name, setting)| match *setting {
        Setting::Duration(ns) => Some((name.clone(), Setting::Duration(longer(ns)))),
        Setting::Delay(Delay::Uniform { min_ns, max_ns }) => {
            Some((name.clone(), Setting::Delay(Delay::uniform(longer(min_ns), longer(max_ns)))))
        }
        _ => None,
    });
    let timer = stream.pick(&Vec::from_iter(timers)).cloned();
    scenario.parameters.0.extend(timer);
}

fn draw_links_and_clients(scenario: &mut Scenario, stream: &mut Stream) {
    let [peer_ns, client_ns] = [(); 2].map(|()| one_of(stream, &[1, 5, 20, 70, 150]) * MILLISECOND);
    scenario.environment.peer_latency = Delay::uniform(peer_ns * 4 / 5, peer_ns);
    scenario.environment.client_latency = Delay::uniform(client_ns * 4 / 5, client_ns);
    // Nobody chooses a timeout that a healthy system misses.
    let least_ns = 6 * client_ns + 12 * peer_ns;
    scenario.client.timeout_ns =
        least_ns.max(one_of(stream, &[300, 500, 1_000, 3_000, 10_000, 30_000]) * MILLISECOND);
    scenario.client.attempts_max = one_of(stream, &[1, 2, 3, 5]);
    scenario.patience.clients = 0;
    scenario.sessions = None;
    scenario.workload.clients = one_of(stream, &[1, 2, 5, 20, 50, 200]);
    scenario.workload.rate_per_kilosecond = one_of(stream, &[10, 20, 50]) * 1_000;
}
