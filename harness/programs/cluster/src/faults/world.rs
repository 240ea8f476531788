//! Injects the nemesis's faults into a running system.

use wrack_history::action::ACTION_ID;
use wrack_history::duration::MILLISECOND;
use wrack_history::event::EventKind;
use wrack_history::fault::failpoints::{KNOWN_PLACE, PLACE};
use wrack_history::history::NemesisEvent;
use wrack_history::{Fact, FaultKind, SmolStr};
use wrack_isolated_hosts::Disk;
use wrack_scenario::system::{
    BACKGROUND, CONNECTION_RESET, DNS_FAILURE, GRACEFUL_STOP, JOIN, LEAVE, OPERATION, ROLLBACK,
    UPGRADE, WITHHOLD,
};
use wrack_sim::chance::{Digest, Purpose, Stream};
use wrack_sim::disk::Damage;
use wrack_sim::driver::Doubt;
use wrack_sim::network::{FaultHandle, LinkRule, RuleId};
use wrack_sim::world::{ClockUse, DiskFault, DiskTrouble, Impact, TailChance, Trap, World};
use wrack_sim::{Control, NodeId};
use wrack_virtual_time::Request;

use crate::clients::client::Input;
use crate::cluster::roster::Status;
use crate::faults::background::Job;
use crate::faults::commands::FaultCommands;
use crate::testbed::{ROLES, Testbed};

/// Wrack does not know the records of a program, and chooses the places of bit rot itself. This only limits their number.
const RECORDS: usize = 1_000;

impl Testbed {
    /// Passes a control on to a client, or applies the fault that it stands for to a member. Returns whether that counts as
    /// an effect; clients, relays and name servers count their own.
    fn tell(&mut self, fault: FaultHandle, node: NodeId, control: Control) -> bool {
        let (member, context, is_injected) = (node.index(), &self.context, !control.is_over);
        if !self.is_member(node) {
            // Sending fails if the client has finished. Then the control is not needed.
            if let Some(client) = self.controls.get(member - self.claims.len()) {
                let _ = client.send(Input::Control(fault, control));
            }
            return false;
        }
        match control.name {
            name if control.settings.flag(BACKGROUND) == Some(true) => {
                self.background.add(Job { fault, member, name, is_heal: control.is_over });
                self.attend_background();
                return false;
            }
            name if context.system.faults.contains_key(name) && self.is_outside(node) => {
                return false;
            }
            name if context.system.faults.contains_key(name) => {
                let commands = FaultCommands::new(context, member, name).on(&self.net);
                let result = if is_injected { commands.inject() } else { commands.heal() };
                if let Err(why) = result {
                    // There is nothing left for the schedule to heal.
                    self.given.remove(&(fault, node));
                    let is_outcome = is_injected && self.fail_action(fault, member, &why);
                    if !is_outcome {
                        self.mishap(&why);
                    }
                    return false;
                }
            }
            UPGRADE if context.system.kind_of(member).upgrade.is_none() => return false,
            UPGRADE if control.is_over && control.settings.flag(ROLLBACK) == Some(false) => {
                self.upgrades.cancel(member)
            }
            UPGRADE => self.upgrades.add(member, is_injected),
            JOIN | LEAVE => {
                self.ask_for_change(fault, member, control.name);
                return false;
            }
            WITHHOLD => context.roster().withhold(
                (fault, member),
                control.settings.choice(OPERATION).filter(|_| is_injected),
            ),
            GRACEFUL_STOP if control.is_over => self.heal_stop(fault, member),
            GRACEFUL_STOP => {
                self.begin_stop(fault, member, control.settings.duration("grace").unwrap_or(0));
            }
            CONNECTION_RESET => {
                self.links.entry(fault).or_default();
                self.count();
                let share = control.settings.per_million("share").filter(|_| is_injected);
                self.inject(node, &Request::ResetConnections(fault, node, share));
                return false;
            }
            DNS_FAILURE => {
                if let Err(error) = self.hide_names(fault, member, is_injected) {
                    self.failed(member, "taken from the names", &error);
                }
                return false;
            }
            _ => {
                self.disturb_requests(fault, member, control);
                return false;
            }
        }
        true
    }

    /// Injects or heals a fault of HTTP.
    fn disturb_requests(&mut self, fault: FaultHandle, member: usize, control: Control) {
        let Some(relay) = self.members.relays.get(&member) else {
            return self.cannot(control.name);
        };
        if control.is_over {
            return relay.inner.faults.heal(fault);
        }
        // The handle would change when a shrinker removes other faults.
        let key = Digest::of(&control.settings);
        let chance = Stream::new(self.seed, Purpose::Fault, key, member as u64);
        relay.inner.faults.inject(fault, control.settings, chance, self.shared.clone());
    }

    /// Injects a fault that needs control over the system calls of a member.
    fn inject(&mut self, node: NodeId, request: &Request) {
        if !self.is_member(node) {
            self.cannot("this fault of a client");
        } else if !self.net.intervene(request) {
            self.cannot("one that needs virtual time");
        }
    }

    fn is_member(&self, node: NodeId) -> bool {
        node.index() < self.claims.len()
    }
}

impl World for Testbed {
    fn now_ns(&self) -> u64 {
        self.shared.now_ns()
    }

    fn names(&self) -> &[SmolStr] {
        // The final readers are not clients of the workload.
        let tests = usize::from(self.context.system.has_tests_as_only_peer());
        &self.names[..self.claims.len() + self.controls.len() + tests]
    }

    fn servers(&self) -> usize {
        self.claims.len()
    }

    fn is_up(&self, node: NodeId) -> bool {
        !self.is_member(node) || self.down[node.index()].is_empty()
    }

    fn is_outside(&self, node: NodeId) -> bool {
        self.is_member(node) && self.context.status(node.index()) == Status::Outside
    }

    fn role(&self, node: NodeId) -> Option<(SmolStr, u64)> {
        let (leads, epoch) = (*self.claims.get(node.index())?)?;
        Some((ROLES[usize::from(leads)].into(), epoch))
    }

    fn cannot(&mut self, fault: &str) {
        let why = format!("a running system does not support this fault: {fault}");
        self.doubts.insert(Doubt::Unsupported(why));
    }

    fn open_fault(&mut self) -> FaultHandle {
        self.shared.lock().open_fault()
    }

    fn touch(&mut self, fault: FaultHandle, count: u64) {
        self.shared.record(|recorder, now| recorder.touch(fault, count, now));
    }

    fn record(&mut self, event: NemesisEvent) {
        if !event.injected {
            self.restarts.hurry();
        }
        if !event.injected
            && matches!(
                FaultKind::from_name(&event.name),
                Some(FaultKind::Partition | FaultKind::Pause | FaultKind::IdlePeriod)
            )
        {
            self.shared.recovery().begin(self.now_ns());
        }
        self.shared.record(|recorder, now| recorder.nemesis(event, now));
    }

    fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> RuleId {
        self.add_port_rule(fault, rule, None)
    }

    fn add_port_rule(&mut self, fault: FaultHandle, rule: LinkRule, port: Option<u16>) -> RuleId {
        self.links.entry(fault).or_default();
        let rule = self.net.add_rule(fault, rule, port);
        self.attend_links();
        rule
    }

    fn refuse(&mut self, rule: RuleId) {
        self.net.refuse(rule);
    }

    fn remove_rule(&mut self, rule: RuleId) {
        self.count();
        self.severed_ns.fill(self.shared.now_ns());
        self.net.remove_rule(rule);
        self.attend_links();
    }

    fn crash(&mut self, fault: FaultHandle, node: NodeId, _: TailChance) {
        let member = node.index();
        if self.restarts.has_finished(member) {
            let note = format!(
                "the crash of {} ended no process: it had exited before",
                self.names[member]
            );
            self.shared.observe(member, EventKind::Note(note.into()));
        }
        let may_run = self.restarts.is_supervised(member) || self.members.runs(member);
        if self.is_up(node) && may_run && !self.restarts.has_exited(member) && !self.kill(member) {
            return;
        }
        if self.context.is_given() {
            self.count_action(fault, self.now_ns());
        }
        self.interrupt_background(member);
        self.down[member].insert(fault);
    }

    fn cut_power(&mut self, fault: FaultHandle, node: NodeId, tail: TailChance) {
        self.links.entry(fault).or_default();
        self.inject(node, &Request::CutPower(fault, node, tail));
    }

    fn pause(&mut self, fault: FaultHandle, node: NodeId, clock_stops: bool) {
        if !self.is_member(node) {
            return self.cannot("pausing a client");
        }
        let member = node.index();
        if self.paused[member].is_empty() && self.is_up(node) {
            match self.members.pause(member, true) {
                Ok(()) => self.note(member, Fact::Paused),
                Err(error) => return self.failed(member, "paused", &error),
            }
        }
        if clock_stops && self.is_up(node) {
            self.net.intervene(&Request::Pause(node, true));
        }
        self.paused[member].insert(fault);
        self.pauses.insert(fault, self.now_ns());
    }

    fn release(&mut self, fault: FaultHandle, node: NodeId) {
        if !self.is_member(node) {
            return;
        }
        let member = node.index();
        self.count();
        self.pauses.remove(&fault);
        if self.paused[member].remove(&fault) && self.paused[member].is_empty() && self.is_up(node)
        {
            match self.members.pause(member, false) {
                Ok(()) => self.note(member, Fact::Resumed),
                Err(error) => self.failed(member, "resumed", &error),
            }
        }
        if self.down[member].remove(&fault) && self.down[member].is_empty() {
            self.start(member);
        }
    }

    fn step_clock(&mut self, node: NodeId, offset_ns: i64) {
        if !self.is_member(node) {
            return self.cannot("a clock step of a client");
        }
        if self.net.intervene(&Request::StepClock(node, offset_ns)) {
            return;
        }
        let member = node.index();
        self.offsets_ns[member] += offset_ns;
        if let Err(error) = self.members.shift_clock(member, self.offsets_ns[member]) {
            self.failed(member, "given another time", &error);
        }
    }

    fn timers_ns(&self) -> Vec<u64> {
        self.net.timers_ns()
    }

    fn skip_time(&mut self, fault: FaultHandle, ns: u64) {
        if ns > 0 && self.net.intervene(&Request::SkipTime(ns)) {
            self.shared.record(|recorder, now| recorder.touch(fault, ns / MILLISECOND, now));
        }
    }

    fn watch_clock(&mut self, fault: FaultHandle, node: NodeId, _: ClockUse) {
        self.wrong.insert((fault, node.index()), self.now_ns());
    }

    fn forget_clock(&mut self, fault: FaultHandle, node: NodeId) {
        self.count();
        self.wrong.remove(&(fault, node.index()));
    }

    fn set_drift(&mut self, fault: FaultHandle, node: NodeId, ppm: i32) {
        self.inject(node, &Request::Drift(fault, node, ppm));
    }

    fn set_trap_with(&mut self, fault: FaultHandle, trap: Trap, impact: &Impact) {
        self.failpoints.set.insert(fault);
        if !self.net.intervene(&Request::SetTrap(fault, trap, impact.clone())) {
            self.cannot("a failpoint");
        }
    }

    fn resolve_failpoint(&mut self, failpoint: &str) -> Option<SmolStr> {
        let turn = failpoint.strip_prefix(KNOWN_PLACE)?.parse().ok()?;
        Some(format!("{PLACE}{:08x}", self.net.known_place(turn)?).into())
    }

    fn remove_traps(&mut self, fault: FaultHandle) {
        self.clear_failpoints(fault);
    }

    fn add_disk_fault(&mut self, fault: FaultHandle, node: NodeId, what: DiskFault) {
        if !matches!(what.trouble, DiskTrouble::Full { .. }) {
            self.links.entry(fault).or_default();
            self.damages.add_trouble(fault, node, &what.trouble);
            return self.inject(node, &Request::Trouble(fault, node, Some(what)));
        }
        let member = node.index();
        let (DiskTrouble::Full { spare_bytes }, Some(disk)) =
            (what.trouble.clone(), self.members.disk(member))
        else {
            return self.cannot("a disk fault");
        };
        // The supervisor first allocates what programs have reserved.
        self.net.intervene(&Request::Trouble(fault, node, Some(what)));
        if let Err(error) = disk.fill(spare_bytes as u64) {
            return self.failed(member, "given a full disk", &error);
        }
        self.links.entry(fault).or_default();
        self.full.insert((fault, member), self.now_ns());
    }

    fn remove_disk_fault(&mut self, fault: FaultHandle, node: NodeId) {
        self.count();
        let member = node.index();
        let is_told =
            self.is_member(node) && self.net.intervene(&Request::Trouble(fault, node, None));
        if self.full.remove(&(fault, member)).is_none() && is_told {
            return;
        }
        if self.full.keys().any(|(_, other)| *other == member) {
            return;
        }
        if let Some(Err(error)) = self.members.disk(member).map(Disk::restore) {
            self.failed(member, "given its free space back", &error);
        }
    }

    fn records(&self, _: NodeId) -> usize {
        RECORDS
    }

    fn damage_record(&mut self, fault: FaultHandle, node: NodeId, _: usize, damage: Damage) {
        self.damages.add_rot(fault, node, damage);
    }

    fn replace_disk(&mut self, fault: FaultHandle, node: NodeId) {
        self.lose_disk(fault, node.index());
    }

    fn control(&mut self, fault: FaultHandle, node: NodeId, control: Control) {
        if let Some(id) = control.settings.integer(ACTION_ID) {
            self.actions.insert(fault, id as u32);
        }
        self.given.insert((fault, node), control.clone());
        let is_effect = self.tell(fault, node, control);
        // A stop, an upgrade or a command changes the member, even if no operation is in flight.
        self.shared.record(|recorder, now| recorder.touch(fault, is_effect.into(), now));
    }

    fn end_control(&mut self, fault: FaultHandle, node: NodeId) {
        if let Some(control) = self.given.remove(&(fault, node)) {
            self.tell(fault, node, Control { is_over: true, ..control });
        }
    }
}
