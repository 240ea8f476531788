//! Adapts a scenario to a running system: parts that apply only to a design are left out.

mod guarantees;

use std::collections::BTreeSet;
use std::sync::Arc;

use wrack_history::catalogue::defaults;
use wrack_history::{Fault, ScheduledFault, Setting, SmolStr, Target, When};
use wrack_nemesis::DESCRIBED;
use wrack_scenario::system::{ACKNOWLEDGE, Programs, Proxy, Requests, UPGRADE, VIRTUAL_FAULTS};
use wrack_scenario::{Expectation, Follow, Scenario, Subject, System};
use wrack_sim::chance::{Purpose, Stream};

use super::engine;
use crate::undirected::without_failpoint;
use crate::{Catalogue, Own};
use wrack_workloads::generations::WRITES_PER_KEY;

/// Why a scenario cannot be run on a system, one line each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unfit(pub Vec<String>);

/// Facts that Wrack records for every process.
const NOTED: [&str; 4] = ["booted", "crashed", "paused", "resumed"];

/// Replaces the design of a scenario by this system.
///
/// Errors: the scenario depends on something that a running system does not support.
pub fn fit(
    scenario: &Scenario,
    mut subject: Subject,
    designs: &Catalogue,
) -> Result<Scenario, Unfit> {
    let (system, own) = (&subject.system, designs.own());
    if system.programs.is_some() && scenario.subject.is_some() {
        return Ok(of_itself(scenario, subject));
    }
    // Faults reach the links of programs on a simulated network, as they reach those of isolated hosts.
    let is_isolated =
        subject.is_isolated && system.addresses.is_empty() || system.programs.is_some();
    let design = designs.get(&scenario.design).filter(|_| scenario.subject.is_none());
    let of_design = design.map_or(&[][..], |design| design.info.guarantees);
    let (left_out, missed, refused) = Default::default();
    let mut fitting = Fitting { system, is_isolated, of_design, left_out, missed, refused };
    let mut fitted = scenario.clone();
    fitted.design = system.name.clone();
    fitted.parameters = Default::default();
    fitted.nodes = system.nodes.clone();
    if scenario.subject.is_none() {
        fitting.leave_out(format!(
            "the design {}, with its parameters, variants and disks",
            scenario.design
        ));
    }
    fitted.stays_down.retain(|name| system.nodes.contains(name));
    fitted.client.timeout_ns = system.client.timeout_ns.unwrap_or(fitted.client.timeout_ns);
    fitting.workload(&mut fitted, own);
    fitting.mix(&mut fitted);
    fitting.failpoints(&mut fitted);
    fitted.faults.iter_mut().for_each(|fault| fitting.fault(fault, scenario.phases.faults_ns));
    fitting.swarm(&mut fitted);
    fitting.links();
    fitting.routes(&mut fitted);
    let promises = fitting.guarantees(&mut fitted, own);
    fitted.variants = vec![variant(system, &promises, &fitted)];
    match &system.programs {
        Some(programs) => fitting.programs(programs, &mut fitted),
        None => fitting.clients(&mut fitted, own),
    }
    let Fitting { left_out, missed, mut refused, .. } = fitting;
    if !refused.is_empty() {
        // Several faults can have the same reason.
        let mut seen = BTreeSet::new();
        refused.retain(|reason| seen.insert(reason.clone()));
        return Err(Unfit(refused));
    }
    subject.system.promises = Some(promises);
    fitted.subject = Some(Arc::new(Subject { left_out, missed, ..subject }));
    Ok(fitted)
}

/// A scenario that describes its own programs was read for them. Only the expected anomaly is missing.
fn of_itself(scenario: &Scenario, subject: Subject) -> Scenario {
    let mut fitted = scenario.clone();
    if let (Some(code), [variant]) = (&subject.system.expect, &mut fitted.variants[..]) {
        variant.anomaly = Some(code.clone());
    }
    Scenario { subject: Some(Arc::new(subject)), ..fitted }
}

/// The only variant: the unchanged system. If it is known to break a promise, its other guarantees may fail, too.
fn variant(system: &System, promises: &[SmolStr], fitted: &Scenario) -> Expectation {
    let follow = |code: &SmolStr| Follow {
        code: code.clone(),
        because: "the system is known to break a promise".to_owned(),
    };
    let judged = promises.iter().chain(fitted.guarantees.iter().map(|promise| &promise.code));
    Expectation {
        variant: SmolStr::new_static("reference"),
        anomaly: system.expect.clone(),
        share_per_million: 1_000_000,
        follows: judged.filter(|_| system.expect.is_some()).map(follow).collect(),
        parameters: Default::default(),
    }
}

struct Fitting<'a> {
    system: &'a System,
    is_isolated: bool,
    /// The guarantees of the design that the system replaces.
    of_design: &'static [&'static str],
    left_out: Vec<String>,
    missed: Vec<String>,
    refused: Vec<String>,
}

impl Fitting<'_> {
    /// Adapts operations and promises to the requests of programs.
    fn programs(&mut self, programs: &Programs, fitted: &mut Scenario) {
        let requests = Requests::of_workload(&fitted.workload.name);
        let wanted = programs.requests.or(requests);
        if wanted.is_none_or(|wanted| wanted.workload() != fitted.workload.name) {
            let name = &fitted.workload.name;
            self.refused
                .push(format!("{} has no requests for the workload {name}", self.system.name));
        }
        fitted.client.attempts_max = 1;
        programs.adapt(&mut fitted.workload, &mut fitted.guarantees);
    }

    fn leave_out(&mut self, what: String) {
        if !self.left_out.contains(&what) {
            self.left_out.push(what);
        }
    }

    /// Names what the requests of the system cannot do for the clients.
    fn clients(&mut self, fitted: &mut Scenario, own: &Own) {
        let (client, workload) = (&self.system.client, &mut fitted.workload);
        let used = || {
            workload
                .mix
                .iter()
                .filter(|(_, weight)| *weight > 0)
                .map(|(function, _)| function.as_str())
        };
        let is_once = |function: &&str| {
            !wrack_sequential::only_observes(function)
                && *function != "receive"
                && !client.idempotent.iter().any(|one| one == function)
        };
        let once = used().filter(is_once).collect::<Vec<_>>().join(", ");
        let is_set = !fitted.defaults.iter().any(|(key, _)| key == "client.attempts");
        let repeats = [
            ("`attempts`", is_set && fitted.client.attempts_max > 1),
            ("`late_duplicates`", fitted.client.late_duplicate_per_million > 0),
        ];
        for (key, _) in repeats.iter().filter(|(_, is_asked)| *is_asked && !once.is_empty()) {
            self.leave_out(format!(
                "{key} for {once}: the description does not say `idempotent = true`"
            ));
        }
        let model = own.workload(&workload.name).expect("the reader knows the workload").info.model;
        let keyless = used().find(|function| !client.has_keys(function)).map(SmolStr::new);
        let keyless = keyless.filter(|_| !wrack_checkers::is_transactional(model));
        if let Some(function) = &keyless
            && workload.settings.0.remove(WRITES_PER_KEY.name).is_some()
        {
            self.leave_out(format!(
                "`writes_per_key`: the requests of {function} have no `{{key}}`"
            ));
        }
        if let Some(function) = keyless.filter(|_| workload.keys > 1) {
            let why = format!("the requests of {function} have no `{{key}}`");
            match fitted.operations {
                Some(_) => {
                    self.refused.push(format!("the operations have several keys, but {why}"))
                }
                None => self.leave_out(format!("all keys but one: {why}")),
            }
            workload.keys = 1;
        }
        if workload.settings.per_million("abandoned").is_some() && !self.system.has(ACKNOWLEDGE) {
            self.leave_out(format!("abandoned messages: the description has no `{ACKNOWLEDGE}`"));
            workload.settings.0.insert("abandoned".into(), Setting::PerMillion(0));
        }
        if let Some(idle) =
            client.to.get(workload.clients as usize..).filter(|idle| !idle.is_empty())
        {
            let names: Vec<&str> =
                idle.iter().map(|member| self.system.nodes[*member].as_str()).collect();
            self.missed.push(format!(
                "no client belongs to {}: the workload needs more `clients`",
                names.join(", ")
            ));
        }
    }

    /// Lets a swarm draw only faults that can be injected in each of their forms, and nothing that belongs to a design.
    fn swarm(&mut self, fitted: &mut Scenario) {
        let Some(swarm) = fitted.swarm.as_mut().filter(|_| self.system.programs.is_none()) else {
            return;
        };
        let can = |kind: &SmolStr| {
            let fault = Fault { kind: kind.clone(), settings: Default::default() };
            self.system.injected().contains(&kind.as_str()) && self.out_of_reach(&fault).is_none()
        };
        let (kept, others): (Vec<_>, Vec<_>) =
            std::mem::take(&mut swarm.faults).into_iter().partition(can);
        swarm.faults = kept;
        if !others.is_empty() {
            self.leave_out(format!(
                "faults of the swarm that cannot be injected: {}",
                others.join(", ")
            ));
        }
        if !fitted.loads.is_empty() || fitted.vary_per_million > 0 || !swarm.mix.is_empty() {
            self.leave_out("the other loads and settings that the swarm draws".into());
        }
        (swarm.parameters, swarm.mix, swarm.reach, fitted.loads, fitted.vary_per_million) =
            Default::default();
    }

    /// Replaces a workload if the system's clients support none of its changes, but all functions of another one.
    fn workload(&mut self, fitted: &mut Scenario, own: &Own) {
        let known = self.system.functions();
        let workload = &mut fitted.workload;
        let changes = || workload.mix.iter().filter(|(name, weight)| *weight > 0 && name != "read");
        let is_supported =
            changes().next().is_none() || changes().any(|(name, _)| known.contains(name));
        let is_known = |name: &&str| known.iter().any(|known| known == name);
        let mut all = own.workloads().into_iter().map(|entry| entry.info);
        let Some(other) = all.find(|info| info.functions.iter().all(is_known)) else { return };
        if is_supported || fitted.operations.is_some() {
            return;
        }
        self.leave_out(format!(
            "the workload {}: the system's clients support {}",
            workload.name, other.name
        ));
        // A read may return a whole set, so most operations are changes.
        let weight =
            |name: &'static str| (SmolStr::new_static(name), if name == "read" { 1 } else { 4 });
        workload.mix = other.functions.iter().copied().map(weight).collect();
        workload.settings = defaults(other.parameters);
        workload.name = other.name.into();
    }

    /// Leaves out the routes, unless the links are simulated.
    fn routes(&mut self, fitted: &mut Scenario) {
        if self.system.programs.is_none() && !std::mem::take(&mut fitted.routes).is_empty() {
            self.leave_out("the routes: inject `latency` instead".into());
        }
    }

    /// Names the links between members that have no proxy, although others have one.
    fn links(&mut self) {
        let Some(proxies) = &self.system.proxies else { return };
        let nodes = &self.system.nodes;
        let all = (0..nodes.len()).flat_map(|from| (0..nodes.len()).map(move |to| (from, to)));
        let is_open = |(from, to): &(usize, usize)| {
            let carries =
                |proxy: &Proxy| proxy.to == *to && proxy.from.is_none_or(|caller| caller == *from);
            from != to && !proxies.iter().any(carries)
        };
        let open: Vec<String> = all
            .filter(is_open)
            .map(|(from, to)| format!("{} to {}", nodes[from], nodes[to]))
            .collect();
        if !open.is_empty() {
            let open = open.join(", ");
            self.leave_out(format!("faults on links between members without a proxy: {open}"));
        }
    }

    /// Removes the operations that the system's clients do not support.
    fn mix(&mut self, fitted: &mut Scenario) {
        let known = self.system.functions();
        let asked = fitted.workload.mix.clone();
        let (kept, missing): (Vec<_>, Vec<_>) = asked
            .into_iter()
            .partition(|(function, weight)| known.contains(function) || *weight == 0);
        let names: Vec<&str> = missing.iter().map(|(function, _)| function.as_str()).collect();
        let changes = kept.iter().any(|(function, weight)| *weight > 0 && function != "read");
        if !names.is_empty() {
            let names = names.join(", ");
            match changes {
                true => self.leave_out(format!("operations that `[system.client]` lacks: {names}")),
                false => self.refused.push(format!(
                    "the workload {} needs {names} in `[system.client]` of {}",
                    fitted.workload.name, self.system.name
                )),
            }
        }
        for (function, weight) in &mut fitted.workload.mix {
            *weight *= u32::from(known.contains(function));
        }
        if let Some(operations) = &mut fitted.operations {
            operations.retain(|operation| known.contains(&operation.function));
        }
    }

    /// Replaces the failpoints of a design.
    fn failpoints(&mut self, fitted: &mut Scenario) {
        let within_ns = fitted.phases.faults_ns;
        let replaced = |entry: ScheduledFault| {
            let point = entry.fault.settings.choice("point").unwrap_or_default();
            if entry.fault.kind != "failpoint"
                || self.system.programs.is_none() && self.system.failpoints().contains(&point)
            {
                return vec![entry];
            }
            self.leave_out(format!(
                "the failpoint {point}: the fault occurs at random times instead"
            ));
            self.missed.push(format!(
                "a running system has no failpoint {point}, so its fault may have missed the moment"
            ));
            self.missed.dedup();
            let mut stream = Stream::new(0, Purpose::Swarm, u64::from(entry.id), u64::MAX);
            without_failpoint(&entry, &mut stream, within_ns)
        };
        fitted.faults = std::mem::take(&mut fitted.faults).into_iter().flat_map(replaced).collect();
    }

    fn fault(&mut self, entry: &mut ScheduledFault, faults_ns: u64) {
        let kind = entry.fault.kind.clone();
        if engine().faults_refused.contains(&kind.as_str())
            && !self.system.injected().contains(&kind.as_str())
        {
            let is_virtual =
                VIRTUAL_FAULTS.contains(&kind.as_str()) && self.system.programs.is_none();
            let unless = if is_virtual { ", unless you add `--time virtual`" } else { "" };
            self.refused
                .push(format!("a running system does not support the fault {kind}{unless}"));
            return;
        }
        if self.system.own_faults().contains(&kind) {
            let lasts = kind == UPGRADE || self.system.faults[&kind].heal.is_some();
            entry.lasts_ns = entry.lasts_ns.or(lasts.then_some(faults_ns));
            entry.fault.settings.0.insert(DESCRIBED.into(), Setting::Choice(kind.clone()));
        } else if let Some(why) = self.out_of_reach(&entry.fault) {
            self.refused.push(why);
            return;
        }
        if kind == "crash" && self.system.programs.is_none() {
            self.leave_out(
                "the loss of data that was not synced: a crash only kills processes, unlike a power-failure".into(),
            );
            if entry.fault.settings.per_million("torn").is_some_and(|share| share > 0) {
                self.missed
                    .push("a crash of a running system cannot tear records: remove `torn`".into());
                self.missed.dedup();
            }
        }
        for setting in entry.fault.settings.0.values_mut() {
            match setting {
                Setting::Target(target) => self.target(target),
                Setting::Groups(groups) => {
                    groups.iter_mut().flatten().for_each(|target| self.target(target));
                }
                _ => {}
            }
        }
        if let When::OnFact { fact, by, delay_ns, .. } = &mut entry.when {
            let role = fact.strip_prefix("role.").map(SmolStr::from);
            match role {
                Some(role) if self.system.tells_leader() => {
                    *fact = format!("role.{}", role_of(&role)).into()
                }
                Some(_) => entry.when = When::At(*delay_ns),
                None if NOTED.contains(&fact.as_str()) => {
                    if let Some(by) = by {
                        self.target(by);
                    }
                }
                None => self.refused.push(format!(
                    "the fault {kind} waits for \"{fact}\", which only a design records"
                )),
            }
        }
    }

    /// Why a fault cannot be injected without isolated hosts; `None` if it can.
    fn out_of_reach(&self, Fault { kind, settings }: &Fault) -> Option<String> {
        let kind = kind.as_str();
        if self.is_isolated || kind == "load-surge" {
            return None;
        }
        let is_started = self.system.addresses.is_empty();
        let is_carried = matches!(kind, "latency" | "partition");
        if self.system.is_proxied() && (is_carried || kind == "pause") {
            return None;
        }
        if is_started && matches!(kind, "crash" | "pause") {
            return None;
        }
        if is_started && is_carried {
            return Some(format!(
                "{kind} needs isolated hosts: leave out `--no-isolation`, or set `ports` in `[system]`"
            ));
        }
        if is_started || (self.system.is_proxied() && kind != "crash") {
            return Some(format!(
                "{kind} needs isolated hosts: a proxy cannot lose or reorder packets"
            ));
        }
        if !self.system.faults.contains_key(kind) {
            return Some(format!("{kind} needs its commands in `[system.faults.{kind}]`"));
        }
        let is = |name: &str, usual: &str| settings.choice(name).is_none_or(|given| given == usual);
        let is_plain = settings.target("target").is_some()
            && is("shape", "isolate")
            && is("direction", "both")
            && is("mode", "drop");
        (kind == "partition" && !is_plain)
            .then(|| "commands can only separate single members from all others".to_owned())
    }

    fn target(&mut self, target: &mut Target) {
        match target {
            Target::Role(role) | Target::Random(role) => match self.system.tells_leader() {
                true => *role = role_of(role),
                false => {
                    let name = &self.system.name;
                    let role = role.clone();
                    self.leave_out(format!(
                        "the {role}: `[system]` of {name} has no `leader`, so a random member is chosen"
                    ));
                    *target = Target::Count(1);
                }
            },
            Target::Node(name) => self.node(&name.clone()),
            Target::Nodes(names) => names.clone().iter().for_each(|name| self.node(name)),
            _ => {}
        }
    }

    fn node(&mut self, name: &SmolStr) {
        if !name.starts_with("client-") && !self.system.nodes.contains(name) {
            let count = self.system.nodes.len();
            self.refused.push(format!(
                "a fault targets {name}, but the system has {count} members: set `nodes` in `[system]`"
            ));
        }
    }
}

/// Maps a role of a design to `leader` or `follower`.
fn role_of(role: &str) -> SmolStr {
    let is_follower = ["follower", "replica", "backup", "standby", "secondary"].contains(&role);
    SmolStr::new_static(if is_follower { "follower" } else { "leader" })
}
