//! Adapts a scenario to a running system: parts that apply only to a design are left out.

mod faults;
mod guarantees;
mod operators;
mod outbox;
mod own;
mod regions;
mod test_suite;
mod workload;

use std::sync::Arc;

use wrack_history::{ScenarioKind, SmolStr};
use wrack_runner::{Catalogue, Own};
use wrack_scenario::system::Untested;
use wrack_scenario::{Expectation, Follow, Scenario, Subject, System};

/// Why a scenario cannot be run on a system, one line each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unfit(pub Vec<String>);

/// A scenario while it is adapted, and what the user must know about that.
struct Fitting<'a> {
    scenario: Scenario,
    system: &'a System,
    own: &'a Own,
    /// Whether faults reach each link and each process.
    is_in_reach: bool,
    /// The guarantees of the design that the system replaces.
    of_design: &'static [&'static str],
    /// Whether the scenario was written for a system. A search, a regression and a design's scenario state more than anyone
    /// has asked of this system.
    is_handwritten: bool,
    left_out: Lines,
    missed: Lines,
    refused: Lines,
}

/// Lines without repetitions: several faults can have the same reason.
#[derive(Default)]
struct Lines(Vec<String>);

impl Lines {
    fn add(&mut self, line: impl Into<String>) {
        let line = line.into();
        if !self.0.contains(&line) {
            self.0.push(line);
        }
    }
}

/// Replaces the design of a scenario by this system.
///
/// Errors: the scenario depends on something that a running system does not support.
pub fn fit(
    scenario: &Scenario,
    mut subject: Subject,
    designs: &Catalogue,
) -> Result<Scenario, Unfit> {
    if scenario.workload.name == wrack_scenario::system::own::OWN.name {
        subject.system.client.make_delete_own();
    }
    let system = &subject.system;
    if system.is_written_whole() && scenario.subject.is_some() {
        return Ok(of_itself(scenario, subject));
    }
    let mut fitting = Fitting::new(scenario, &subject, designs);
    if fitting.scenario.hedge_after_ns.take().is_some() {
        fitting.left_out.add("`client.hedge`: the clients of real programs cannot hedge");
    }
    if system.has_only_tests() {
        fitting.leave_out_clients();
    } else {
        fitting.choose_workload();
        fitting.keep_supported_operations();
        fitting.add_own_operations();
        fitting.add_deletes();
    }
    fitting.replace_failpoints();
    fitting.translate_outbox_faults();
    fitting.fit_faults();
    fitting.check_regions();
    fitting.fit_routes();
    let promises = fitting.choose_guarantees();
    fitting.expect(&promises);
    match &system.programs {
        Some(programs) => fitting.fit_to_messages(programs),
        None if system.has_only_tests() => fitting.fit_to_hosts(),
        None => {
            fitting.fit_to_hosts();
            fitting.fit_to_requests();
        }
    }
    let Fitting { scenario, is_handwritten, left_out, missed, refused, .. } = fitting;
    if !refused.0.is_empty() {
        return Err(Unfit(refused.0));
    }
    // A shrunk scenario pins its seed, and states the stalls that this seed had.
    subject.demands_races = is_handwritten
        && scenario.seed.is_none()
        && scenario.stalls_per_million > Some(0)
        && !subject.system.accepted_untested.contains(&Untested::Races);
    subject.system.promises = Some(promises);
    let subject = Subject { left_out: left_out.0, missed: missed.0, ..subject };
    Ok(Scenario { subject: Some(Arc::new(subject)), ..scenario })
}

/// A scenario that describes its own programs was read for them. Only the expected anomaly is missing.
fn of_itself(scenario: &Scenario, subject: Subject) -> Scenario {
    let mut fitted = scenario.clone();
    if let (Some(code), [variant]) = (&subject.system.expect, &mut fitted.variants[..]) {
        variant.anomaly = Some(code.clone());
        variant.misses.clear();
    }
    Scenario { subject: Some(Arc::new(subject)), ..fitted }
}

impl<'a> Fitting<'a> {
    /// Begins with the name, the members and the timeout of the system.
    fn new(given: &Scenario, subject: &'a Subject, designs: &'a Catalogue) -> Self {
        let (system, mut left_out) = (&subject.system, Lines::default());
        system.left_out.iter().for_each(|line| left_out.add(line));
        let design = given.subject.is_none().then_some(&given.design);
        if let Some(name) = design {
            left_out.add(format!("the design {name}, with its parameters, variants and disks"));
        }
        if !given.capacities.is_empty() {
            left_out.add("`[[capacity]]`, which applies only to simulated designs");
        }
        let mut scenario = Scenario {
            design: system.name.clone(),
            parameters: Default::default(),
            capacities: Vec::new(),
            nodes: system.nodes.clone(),
            ..given.clone()
        };
        scenario.stays_down.retain(|name| system.nodes.contains(name));
        scenario.client.timeout_ns = system.client.timeout_ns.unwrap_or(given.client.timeout_ns);
        let design = design.and_then(|name| designs.get(name));
        Self {
            scenario,
            system,
            own: designs.own(),
            is_in_reach: subject.has_isolated_hosts() || system.abilities().has_simulated_links,
            of_design: design.map_or(&[], |design| design.info.guarantees),
            is_handwritten: given.subject.is_some() && given.kind == ScenarioKind::File,
            left_out,
            missed: Lines::default(),
            refused: Lines::default(),
        }
    }

    /// Leaves out a part of the scenario. If its author has asked for that part, no run can be valid.
    fn leave_out(&mut self, line: String, is_stated: bool) {
        if is_stated && self.is_handwritten {
            self.missed.add(format!("not tested: {line}"));
        }
        self.left_out.add(line);
    }

    /// Sets the only variant: the unchanged system. If it is known to break a promise, its other guarantees may fail, too.
    fn expect(&mut self, promises: &[SmolStr]) {
        let follow = |code: &SmolStr| Follow {
            code: code.clone(),
            because: "the system is known to break a promise".to_owned(),
        };
        let named = self.scenario.guarantees.iter().map(|promise| &promise.code);
        let judged = promises.iter().chain(named);
        // What a scenario expects of a design does not hold for the system in its place.
        let is_own = self.scenario.subject.is_some() && self.system.expect.is_none();
        let own = self.scenario.variants.first().filter(|one| is_own && one.anomaly.is_none());
        let share_per_million = match (self.scenario.kind, &self.system.expect) {
            (ScenarioKind::File | ScenarioKind::Regression, _) => {
                own.map_or(1_000_000, |own| own.share_per_million)
            }
            // With what a seed draws, a guarantee may have nothing to judge.
            (ScenarioKind::Search, None) => 900_000,
            // Most seeds draw other faults than the known bug needs.
            (ScenarioKind::Search, Some(_)) => 10_000,
        };
        self.scenario.variants = vec![Expectation {
            variant: SmolStr::new_static("reference"),
            anomaly: self.system.expect.clone(),
            misses: own.map(|own| own.misses.clone()).unwrap_or_default(),
            share_per_million,
            follows: judged.filter(|_| self.system.expect.is_some()).map(follow).collect(),
            parameters: Default::default(),
        }];
    }

    /// The name of the workload's model.
    fn model(&self) -> &'static str {
        let workload = self.own.workload(&self.scenario.workload.name);
        workload.expect("the reader knows the workload").info.model
    }

    /// The functions of the workload that clients call.
    fn called(&self) -> Vec<SmolStr> {
        let mix = self.scenario.workload.mix.iter().filter(|(_, weight)| *weight > 0);
        let mix = mix.filter(|(function, _)| !self.system.client.is_own(function));
        mix.map(|(function, _)| function.clone()).collect()
    }
}
