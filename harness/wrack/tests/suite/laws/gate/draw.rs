//! Generates a short scenario of any design or architecture, and the same scenario with one setting made worse.

use wrack_history::duration::{MILLISECOND, SECOND, format};
use wrack_history::setting::Delay;
use wrack_history::{Catalogue as Names, Setting};
use wrack_runner::Catalogue;
use wrack_scenario::{Minimum, Remarks, Scenario};
use wrack_sim::chance::{Purpose, Stream};

use crate::generate::search_for_case;
use crate::laws::generated_architecture::Generated;
use crate::laws::operated::Choices;

/// Every second case has one of these designs, which have leaders, queues, replicas or caches.
const CENTRAL: [&str; 7] =
    ["outbox", "crdt", "single-writer", "replicas", "raft", "projection", "cache"];
/// Only some builds have these designs.
const OPTIONAL: [&str; 3] = ["crdts", "raft-tikv", "yrs"];

const SLO: &str = "[[slo]]\nmetric = 'availability'\nat_least = '10%'\n";

#[derive(Clone)]
pub struct Case {
    scenario: Scenario,
    names: Names,
    /// The kind of the fault, and the index of its node.
    fault: Option<(&'static str, usize)>,
    outage_ns: u64,
    has_slo: bool,
}

impl Case {
    /// The first pair of valid scenarios for this number.
    pub fn before_and_after(number: u64) -> [Self; 2] {
        let catalogue = Catalogue::builtin();
        let mut names = catalogue.names();
        names.designs.retain(|design| !OPTIONAL.contains(&design.name));
        let mut search = search_for_case(number, &CENTRAL, &names);
        search.swarm.as_mut().unwrap().parameters.clear();
        let mut pairs = (0..100).map(|attempt| {
            let stream = &mut Stream::new(number, Purpose::Swarm, attempt, 0);
            let seed = stream.below(1 << 32);
            let drawn = wrack_runner::swarm::draw(&search, catalogue.of(&search), seed);
            let before = Self::around(drawn.into_owned(), &names, stream);
            let after = before.clone().made_worse(stream);
            [before, after]
        });
        let is_valid =
            |case: &Self| wrack_scenario::read("case.toml", &case.text(), &names).is_ok();
        pairs.find(|pair| pair.iter().all(is_valid)).expect("some draw fits")
    }

    /// Keeps the design and the workload of a draw of the general search.
    fn around(mut scenario: Scenario, names: &Names, stream: &mut Stream) -> Self {
        scenario.seed = None;
        scenario.swarm = None;
        scenario.sessions = None;
        scenario.patience.clients = 0;
        scenario.variants.truncate(1);
        scenario.faults.clear();
        scenario.stays_down.clear();
        scenario.minimum =
            Minimum { ok_operations: 0, reads: 0, overlapping_pairs: 0, open_in_fault: 0 };
        scenario.phases.faults_ns = 5 * SECOND;
        scenario.phases.quiet_ns = 3 * SECOND;
        scenario.workload.rate_per_kilosecond = stream.between(20, 40) * 1_000;
        scenario.environment.peer_latency = Delay::uniform(MILLISECOND, 3 * MILLISECOND);
        scenario.environment.client_latency = Delay::uniform(MILLISECOND, 3 * MILLISECOND);
        let kind = *stream.pick(&["crash", "pause", "partition"]).unwrap();
        let node = stream.below(scenario.nodes.len() as u64) as usize;
        let fault = (stream.below(3) > 0).then_some((kind, node));
        let has_slo = stream.below(2) == 0;
        Self { scenario, names: names.clone(), fault, outage_ns: 800 * MILLISECOND, has_slo }
    }

    /// Lengthens the outage, the links between the nodes, or one of the design's timers.
    fn made_worse(mut self, stream: &mut Stream) -> Self {
        let factor = *stream.pick(&[3, 4, 10]).unwrap();
        let timers =
            self.scenario.parameters.0.iter().filter_map(|(name, setting)| match setting {
                Setting::Duration(ns @ 1..) => Some((name.clone(), Setting::Duration(factor * ns))),
                _ => None,
            });
        let timer = stream.pick(&Vec::from_iter(timers)).cloned();
        match stream.below(4) {
            0 if self.fault.is_some() => self.outage_ns *= 3,
            1 | 2 if timer.is_some() => self.scenario.parameters.0.extend(timer),
            _ => {
                self.scenario.environment.peer_latency =
                    Delay::uniform(factor * MILLISECOND, 3 * factor * MILLISECOND);
            }
        }
        self
    }

    pub fn text(&self) -> String {
        let mut text = wrack_scenario::write(&self.scenario, &self.names, &Remarks::default());
        if let Some((kind, node)) = self.fault {
            text += &outage(kind, &self.scenario.nodes[node], self.outage_ns);
        }
        if self.has_slo {
            text += SLO;
        }
        text
    }
}

fn outage(kind: &str, node: &str, length_ns: u64) -> String {
    let length = format(length_ns);
    format!(
        "[[fault]]\nkind = '{kind}'\ntarget = ['{node}']\nat = '2s'\nfor = '{length}'\nmin_effect = 0\n"
    )
}

/// An architecture, and the same with a longer outage, slower links, or a slower part.
pub fn architecture_before_and_after(number: u64) -> [String; 2] {
    let choices = &mut Choices::new(number);
    let (mut before, nodes) = Generated::new(number).text_and_nodes();
    before += "[phases]\nfaults = '5s'\nquiet = '3s'\n[network]\npeer_latency = '100us..300us'\n";
    before += choices.one_of(&["", SLO]);
    let kind = choices.one_of(&["crash", "pause", "partition"]);
    // Without a fault in the file, a sweep would inject random faults, and so measure other runs than the gate.
    before += &outage(kind, &choices.one_of(&nodes), 800 * MILLISECOND);
    let factor = choices.one_of(&[3, 4, 10]);
    let mut changes = vec![
        ("for = '800ms'", "for = '2400ms'".to_owned()),
        ("'100us..300us'", format!("'{factor}ms..{}ms'", 3 * factor)),
        ("time = '1ms..3ms'", format!("time = '{factor}ms..{}ms'", 3 * factor)),
        ("time = '2ms'", format!("time = '{}ms'", 2 * factor)),
        ("lag = '50ms'", format!("lag = '{}ms'", 50 * factor)),
        ("[store.search]", format!("[store.search]\ntime = '{}ms'", 10 * factor)),
    ];
    changes.retain(|(old, _)| before.contains(old));
    let (old, new) = choices.one_of(&changes);
    let after = before.replace(old, &new);
    [before, after]
}
