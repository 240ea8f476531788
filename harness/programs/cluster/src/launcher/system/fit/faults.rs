//! Adapts the faults of a scenario to what can be injected into a system.

use std::mem::take;

use wrack_history::action::{ACTION_ID, ActionKind, IS_STOP, as_fault, is_action_id};
use wrack_history::stack::Hit;
use wrack_history::{Fault, FaultKind, ScheduledFault, Setting, SmolStr, Target, When};
use wrack_nemesis::DESCRIBED;
use wrack_nemesis::profile::FaultProfile;
use wrack_plain_text::text::counted;
use wrack_runner::undirected::without_failpoint;
use wrack_scenario::FaultLayer;
use wrack_scenario::system::{GRACEFUL_STOP, Proxy};
use wrack_sim::chance::{Purpose, Stream};

use super::Fitting;

/// Facts that Wrack records for every process.
const NOTED: [&str; 4] = ["booted", "crashed", "paused", "resumed"];

impl Fitting<'_> {
    /// Replaces the failpoints of a design by faults at random times.
    pub(super) fn replace_failpoints(&mut self) {
        for entry in take(&mut self.scenario.faults) {
            let point = entry.fault.settings.choice("point").unwrap_or_default();
            if entry.fault.kind != FaultKind::Failpoint || self.system.has_failpoint(&point) {
                self.scenario.faults.push(entry);
                continue;
            }
            let instead = "the fault occurs at random times instead";
            self.left_out.add(format!("the failpoint {point}: {instead}"));
            self.missed.add(format!(
                "a running system has no failpoint {point}, so its fault may have missed the moment"
            ));
            let mut stream = Stream::new(0, Purpose::Swarm, u64::from(entry.id), u64::MAX);
            let within_ns = self.scenario.phases.faults_ns;
            self.scenario.faults.extend(without_failpoint(&entry, &mut stream, within_ns));
        }
    }

    pub(super) fn fit_faults(&mut self) {
        for entry in take(&mut self.scenario.faults) {
            let Some(mut entry) = self.fit_action(entry) else { continue };
            let kind = &entry.fault.kind;
            if self.system.own_faults().contains(kind) {
                let lasts = self.system.own_fault_lasts(kind);
                entry.lasts_ns = entry.lasts_ns.or(lasts.then_some(self.scenario.phases.faults_ns));
                entry.fault.settings.0.insert(DESCRIBED.into(), Setting::Choice(kind.clone()));
                if is_action_id(entry.id) {
                    entry
                        .fault
                        .settings
                        .0
                        .insert(ACTION_ID.into(), Setting::Integer(entry.id.into()));
                }
            } else if let Some(why) = self.obstacle(&entry.fault) {
                self.refused.add(why);
                continue;
            }
            for setting in entry.fault.settings.0.values_mut() {
                match setting {
                    Setting::Target(target) => self.fit_target(target),
                    Setting::Groups(groups) => {
                        groups.iter_mut().flatten().for_each(|target| self.fit_target(target));
                    }
                    _ => {}
                }
            }
            self.fit_trigger(&mut entry);
            self.scenario.faults.push(entry);
        }
    }

    /// Turns an action that stops or isolates members into the fault that does so. `None` if the action is refused.
    fn fit_action(&mut self, entry: ScheduledFault) -> Option<ScheduledFault> {
        match ActionKind::of(&entry.fault.kind) {
            None | Some(ActionKind::Repair) => Some(entry),
            Some(action @ (ActionKind::Isolate | ActionKind::Restart | ActionKind::Stop)) => {
                let mut entry = as_fault(&entry, |kind| Some(wrack_nemesis::entry(kind).info))?;
                if action == ActionKind::Stop {
                    entry.fault.settings.0.insert(IS_STOP.into(), Setting::Flag(true));
                }
                Some(entry)
            }
            Some(other) => {
                let name = other.name();
                self.refused.add(format!(
                    "a running system does not support the action {name}: define its command in `[system.faults.{name}]`"
                ));
                None
            }
        }
    }

    /// Leaves out what only the simulator has: its disks, and parts of a swarm.
    pub(super) fn fit_to_hosts(&mut self) {
        let loses_power = self.scenario.faults.iter().any(|entry| is_power_failure(&entry.fault));
        for entry in
            self.scenario.faults.iter().filter(|entry| entry.fault.kind == FaultKind::Crash)
        {
            if !loses_power {
                self.left_out.add(
                    "the loss of data that was not synced: \
                 a crash only kills processes, unlike a power-failure",
                );
            }
            if entry.fault.settings.choice("kills").as_deref() == Some("host") {
                self.refused.add(
                    "a crash of a running system kills only its processes: \
                     remove `kills`, and add a `partition` to make the host silent",
                );
            }
            if entry.fault.settings.per_million("torn").is_some_and(|share| share > 0) {
                self.missed.add("a crash of a running system cannot tear records: remove `torn`");
            }
        }
        self.fit_swarm();
        self.name_undrawn_actions();
        self.name_links_without_proxy();
    }

    /// Lets a swarm draw only faults that can be injected in each of their forms, and nothing that belongs to a design.
    fn fit_swarm(&mut self) {
        let Some(mut swarm) = self.scenario.swarm.take() else { return };
        let is_stated = !self.scenario.is_default("swarm.faults");
        let own = self.system.own_faults();
        let is_out_of_reach = |kind: &mut SmolStr| {
            !own.contains(kind)
                && self
                    .obstacle(&Fault { kind: kind.clone(), settings: Default::default() })
                    .is_some()
        };
        let others = swarm.faults.extract_if(.., is_out_of_reach).collect::<Vec<_>>().join(", ");
        if !others.is_empty() {
            self.leave_out(
                format!("faults of the swarm that cannot be injected: {others}"),
                is_stated,
            );
        }
        let is_unasked =
            |kind: &mut SmolStr| FaultLayer::File.includes(kind) && !self.system.tolerates(kind);
        let unasked = swarm.faults.extract_if(.., is_unasked).collect::<Vec<_>>().join(", ");
        if !unasked.is_empty() {
            self.leave_out(
                format!("faults of the swarm that `tolerates` does not list: {unasked}"),
                is_stated,
            );
        }
        let idle = swarm.faults.extract_if(.., |kind| !self.system.can_draw(kind));
        let idle = idle.collect::<Vec<_>>().join(", ");
        if !idle.is_empty() {
            self.leave_out(
                format!("faults of the swarm for which the system file shows no target: {idle}"),
                is_stated,
            );
        }
        if !self.scenario.loads.is_empty() || !swarm.mix.is_empty() {
            self.leave_out("the other loads and settings that the swarm draws".into(), true);
            self.scenario.vary_per_million = 0;
        }
        let scenario = &mut self.scenario;
        if scenario.vary_per_million > 0 && !scenario.regions.is_empty() {
            self.left_out.add("varying the number of clients: the regions fix it");
        }
        (swarm.parameters, swarm.mix, swarm.reach) = Default::default();
        (scenario.swarm, scenario.loads) = (Some(swarm), Vec::new());
    }

    /// Names the links between members that have no proxy, although others have one.
    fn name_links_without_proxy(&mut self) {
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
            let what = if self.scenario.routes.is_empty() { "faults" } else { "routes and faults" };
            self.left_out.add(format!("{what} on links between members without a proxy: {open}"));
        }
    }

    /// Why a fault cannot be injected; `None` if it can.
    fn obstacle(&self, Fault { kind, settings }: &Fault) -> Option<String> {
        let kind = kind.as_str();
        let built_in = FaultKind::from_name(kind);
        if ActionKind::of(kind) == Some(ActionKind::Repair) {
            return None;
        }
        if !self.system.abilities().injects(kind) {
            let needs_time = self.system.needs_virtual_time(kind);
            let unless = if needs_time { ", unless you add `--time virtual`" } else { "" };
            return Some(format!("a running system does not support the fault {kind}{unless}"));
        }
        let is_started = self.system.addresses.is_empty();
        if FaultLayer::File.includes(kind) || kind == GRACEFUL_STOP {
            let why =
                format!("{kind} needs members that Wrack starts: replace `members` by `command`");
            return (!is_started).then_some(why);
        }
        if self.is_in_reach || built_in == Some(FaultKind::LoadSurge) {
            return None;
        }
        if FaultLayer::Application.includes(kind) {
            return Some(format!("{kind} needs members that Wrack starts on isolated hosts"));
        }
        if settings.integer("port").is_some() {
            return Some(format!(
                "`port` of {kind} needs members that Wrack starts on isolated hosts"
            ));
        }
        let is_carried = matches!(built_in, Some(FaultKind::Latency | FaultKind::Partition));
        if self.system.is_proxied() && (is_carried || built_in == Some(FaultKind::Pause)) {
            return None;
        }
        if is_started && matches!(built_in, Some(FaultKind::Crash | FaultKind::Pause)) {
            return None;
        }
        if is_started && is_carried {
            return Some(format!(
                "{kind} needs isolated hosts: leave out `--no-isolation`, or set `ports` in `[system]`"
            ));
        }
        if is_started || (self.system.is_proxied() && built_in != Some(FaultKind::Crash)) {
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
        (built_in == Some(FaultKind::Partition) && !is_plain)
            .then(|| "commands can only separate single members from all others".to_owned())
    }

    fn fit_trigger(&mut self, entry: &mut ScheduledFault) {
        let When::OnFact { fact, by, nth, delay_ns, .. } = &mut entry.when else { return };
        match fact.strip_prefix("role.") {
            Some(role) if self.system.tells_leader() => {
                *fact = format!("role.{}", role_of(role)).into();
            }
            Some(role) => {
                let why = format!("`[system]` of {} has no `leader`", self.system.name);
                self.leave_out(format!("waiting for a {role}: {why}"), self.system.nodes.len() > 1);
                entry.when = When::At(*delay_ns);
            }
            None if NOTED.contains(&fact.as_str()) => {
                by.iter_mut().for_each(|target| self.fit_target(target));
            }
            None if fact == "queued" && by.is_none() && *nth == 1 => {
                self.left_out.add("waiting for the first queued event: the time counts from the start of the load");
                entry.when = When::At(*delay_ns);
            }
            None => self.refused.add(format!(
                "the fault {} waits for \"{fact}\", which only a design records",
                entry.fault.kind
            )),
        }
    }

    fn fit_target(&mut self, target: &mut Target) {
        match target {
            Target::Role(role) | Target::Random(role) if self.system.tells_leader() => {
                *role = role_of(role);
            }
            Target::Role(role) | Target::Random(role) => {
                let why = format!("`[system]` of {} has no `leader`", self.system.name);
                let has_choice = self.system.nodes.len() > 1;
                self.leave_out(
                    format!("the {role}: {why}, so a random member is chosen"),
                    has_choice,
                );
                *target = Target::Count(1);
            }
            Target::Node(name) => self.require_member(name),
            Target::Nodes(names) => names.iter().for_each(|name| self.require_member(name)),
            _ => {}
        }
    }

    fn require_member(&mut self, name: &SmolStr) {
        if !name.starts_with("client-") && !self.system.nodes.contains(name) {
            let count = self.system.nodes.len();
            let advice = if name.ends_with(|c: char| c.is_ascii_digit()) {
                "set `nodes` in `[system]`".into()
            } else {
                format!("name one of its services `{name}`, or change the target with --set")
            };
            let members = counted(count as u64, "members");
            self.refused
                .add(format!("a fault targets {name}, but the system has {members}: {advice}"));
        }
    }
}

fn is_power_failure(fault: &Fault) -> bool {
    FaultProfile::of(&fault.kind, &fault.settings).hit() == Some(Hit::PowerFailure)
}

/// Maps a role of a design to `leader` or `follower`.
fn role_of(role: &str) -> SmolStr {
    let is_follower =
        ["follower", "replica", FaultKind::Backup.name(), "standby", "secondary"].contains(&role);
    SmolStr::new_static(if is_follower { "follower" } else { "leader" })
}
