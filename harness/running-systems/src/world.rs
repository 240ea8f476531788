//! Injects the nemesis's faults into a running system.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::mpsc::Sender;

use wrack_history::duration::MILLISECOND;
use wrack_history::history::NemesisEvent;
use wrack_history::{Fact, FactRecord, SmolStr};
use wrack_isolated_hosts::Disk;
use wrack_scenario::system::UPGRADE;
use wrack_sim::network::{FaultHandle, LinkRule, RuleId};
use wrack_sim::record::FaultEffect;
use wrack_sim::world::{ClockUse, DiskFault, DiskTrouble, TailChance, Trap, World};
use wrack_sim::{Control, NodeId};
use wrack_virtual_time::{Request, ask};

use crate::leaders::Claim;
use crate::members::{Members, command};
use crate::net::Net;
use crate::places::Places;
use crate::shared::Shared;
use crate::traps::Traps;
use crate::upgrade::Upgrades;

/// The roles of a member that is not the leader, and of one that is.
const ROLES: [&str; 2] = ["follower", "leader"];
/// A program that a member executes reads the real clock, until Wrack looks for such programs.
const CLOCKS_EVERY_NS: u64 = 20 * MILLISECOND;

/// The running system, through the interface that the nemesis uses.
pub(crate) struct Field<'a> {
    pub net: &'a Net,
    pub places: &'a Places,
    pub members: Members<'a>,
    pub shared: &'a Shared,
    pub names: &'a [SmolStr],
    pub seed: u64,
    /// A channel to each client.
    pub controls: Vec<Sender<(FaultHandle, Control)>>,
    pub claims: Vec<Claim>,
    /// For each member, the active faults that keep it crashed (`down`) or paused (`paused`).
    pub down: Vec<BTreeSet<FaultHandle>>,
    pub paused: Vec<BTreeSet<FaultHandle>>,
    /// Faults whose effects the network or the supervisor counts, and for each the number that was already taken from there.
    pub links: BTreeMap<FaultHandle, u64>,
    /// Active pauses, and for each the time up to which its milliseconds were counted.
    pub pauses: BTreeMap<FaultHandle, u64>,
    /// Disks that faults fill up, and for each the time up to which its milliseconds were counted.
    pub full: BTreeMap<(FaultHandle, usize), u64>,
    /// The same for wrong clocks.
    pub wrong: BTreeMap<(FaultHandle, usize), u64>,
    /// For each member, how far its wall clock is ahead.
    pub offsets_ns: Vec<i64>,
    /// When the clocks of new processes were last set.
    pub clocks_ns: u64,
    pub upgrades: Upgrades,
    pub traps: Traps,
    /// Controls that nodes have received and that are still active.
    pub given: BTreeMap<(FaultHandle, NodeId), Control>,
    pub boots: Vec<u32>,
    /// Facts that the nemesis has not received yet.
    pub fresh: Vec<FactRecord>,
    pub doubts: BTreeSet<String>,
}

impl<'a> Field<'a> {
    pub fn new(
        (net, places, members): (&'a Net, &'a Places, Members<'a>),
        (names, seed): (&'a [SmolStr], u64),
        shared: &'a Shared,
        controls: Vec<Sender<(FaultHandle, Control)>>,
    ) -> Self {
        let count = members.count();
        Self {
            net,
            places,
            members,
            shared,
            names,
            seed,
            controls,
            claims: vec![None; count],
            down: vec![BTreeSet::new(); count],
            paused: vec![BTreeSet::new(); count],
            links: BTreeMap::new(),
            pauses: BTreeMap::new(),
            full: BTreeMap::new(),
            wrong: BTreeMap::new(),
            offsets_ns: vec![0; count],
            clocks_ns: 0,
            upgrades: Upgrades::default(),
            traps: Traps::default(),
            given: BTreeMap::new(),
            boots: vec![0; count],
            fresh: Vec::new(),
            doubts: BTreeSet::new(),
        }
    }

    pub fn note(&mut self, node: usize, fact: Fact) {
        let fact = self.shared.record(|recorder, ns| {
            let record = FactRecord { ns, node: node as u16, fact };
            recorder.fact(record.clone());
            record
        });
        self.fresh.push(fact);
    }

    /// Stores the role that a member reports, and records it as a fact.
    pub fn claim(&mut self, member: usize, claim: Claim) {
        self.claims[member] = claim;
        if let Some((leads, epoch)) = claim {
            self.note(member, Fact::Role { role: ROLES[usize::from(leads)].into(), epoch });
        }
    }

    /// Counts the effects of faults since the last call: affected frames, or milliseconds in which a member was paused, its
    /// disk was full or its clock was wrong.
    pub fn count(&mut self) {
        let pauses = self.pauses.iter_mut().map(|(fault, until_ns)| (*fault, until_ns, true));
        let members = &self.members;
        let full = self.full.iter_mut().map(|((fault, member), until_ns)| {
            (*fault, until_ns, members.disk(*member).is_some_and(Disk::is_full))
        });
        let wrong = self.wrong.iter_mut().map(|((fault, _), until_ns)| (*fault, until_ns, true));
        for (fault, until_ns, is_affected) in pauses.chain(full).chain(wrong) {
            self.shared.record(|recorder, now| {
                let passed_ms = (now - *until_ns) / MILLISECOND;
                recorder.touch(fault, if is_affected { passed_ms } else { 0 }, now);
                *until_ns += passed_ms * MILLISECOND;
            });
        }
        for (fault, before) in &mut self.links {
            let touched = self.net.touched(*fault);
            let fresh = touched - std::mem::replace(before, touched);
            self.shared.record(|recorder, now| recorder.touch(*fault, fresh, now));
        }
    }

    /// Records the crash of a member that exited without a fault, and the commands of faults that failed. Continues
    /// upgrades and clock steps.
    pub fn look_after(&mut self) {
        self.roll();
        self.attend_traps();
        if self.now_ns() >= self.clocks_ns + CLOCKS_EVERY_NS {
            for (member, offset_ns) in
                self.offsets_ns.iter().enumerate().filter(|(_, ns)| **ns != 0)
            {
                // This fails if a process ends just now, and is then repeated.
                let _ = self.members.shift_clock(member, *offset_ns);
            }
            self.clocks_ns = self.now_ns();
        }
        if let Some((member, how)) = self.members.fallen() {
            // The process has exited already, so there is nothing left to kill.
            let _ = self.members.kill(member);
            self.note(member, Fact::Crashed);
            // A doubt is one line. The other lines are in the log.
            let mut lines = how.lines().map(str::trim);
            let told: Vec<&str> = lines.next().into_iter().chain(lines.next_back()).collect();
            self.doubts.insert(told.join("; its log ends with: "));
        }
        if let Net::Open(open) = self.net {
            self.doubts.extend(open.failures());
        }
        if let Net::Proxied(proxies) = self.net {
            self.doubts.extend(proxies.strangers());
        }
    }

    /// Starts a member again.
    pub fn start(&mut self, member: usize) {
        self.boots[member] += 1;
        match self.members.restart(member) {
            Ok(()) => self.note(member, Fact::Booted { boot: self.boots[member] }),
            Err(error) => self.failed(member, "started again", &error),
        }
    }

    fn failed(&mut self, member: usize, what: &str, error: &std::io::Error) {
        self.doubts.insert(format!("{} could not be {what}: {error}", self.names[member]));
    }

    fn set_clock(&mut self, member: usize) {
        if let Err(error) = self.members.shift_clock(member, self.offsets_ns[member]) {
            self.failed(member, "given another time", &error);
        }
    }

    /// Passes a control on to a client, or applies a fault of the description to a member.
    fn tell(&mut self, fault: FaultHandle, node: NodeId, control: Control) {
        let (member, places, is_injected) = (node.index(), self.places, !control.is_over);
        if !self.is_member(node) {
            // Sending fails if the client has finished. Then the control is not needed.
            let _ = self.controls[member - self.claims.len()].send((fault, control));
        } else if control.name != UPGRADE {
            let done = self.net.on(node, || command(places, member, control.name, is_injected));
            self.doubts.extend(done.flatten().err());
        } else if places.system.kind_of(member).upgrade.is_some() {
            self.upgrades.add(member, is_injected);
        }
    }

    /// Has the supervisor inject a fault into a member. The reader of scenarios has made sure that there is one.
    fn supervise(&mut self, node: NodeId, request: &Request) {
        match self.is_member(node) {
            true => ask(request),
            false => self.cannot("this fault of a client"),
        }
    }

    fn is_member(&self, node: NodeId) -> bool {
        node.index() < self.claims.len()
    }
}

impl World for Field<'_> {
    fn now_ns(&self) -> u64 {
        self.shared.now_ns()
    }

    fn seed(&self) -> u64 {
        self.seed
    }

    fn names(&self) -> &[SmolStr] {
        // The final readers are not clients of the workload.
        &self.names[..self.claims.len() + self.controls.len()]
    }

    fn servers(&self) -> usize {
        self.claims.len()
    }

    fn is_up(&self, node: NodeId) -> bool {
        !self.is_member(node) || self.down[node.index()].is_empty()
    }

    fn role(&self, node: NodeId) -> Option<(SmolStr, u64)> {
        let (leads, epoch) = (*self.claims.get(node.index())?)?;
        Some((ROLES[usize::from(leads)].into(), epoch))
    }

    fn open_ns(&self) -> u64 {
        self.shared.record(|recorder, now| recorder.open_ns(now))
    }

    fn cannot(&mut self, fault: &str) {
        self.doubts.insert(format!("a running system does not support this fault: {fault}"));
    }

    fn open_fault(&mut self) -> FaultHandle {
        self.shared.lock().open_fault()
    }

    fn touch(&mut self, fault: FaultHandle, count: u64) {
        self.shared.record(|recorder, now| recorder.touch(fault, count, now));
    }

    fn effect(&self, fault: FaultHandle) -> FaultEffect {
        self.shared.lock().effect(fault)
    }

    fn record(&mut self, event: NemesisEvent) {
        self.shared.record(|recorder, now| recorder.nemesis(event, now));
    }

    fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> RuleId {
        self.links.entry(fault).or_default();
        self.net.add_rule(self.places, fault, rule)
    }

    fn refuse(&mut self, rule: RuleId) {
        self.net.refuse(rule);
    }

    fn remove_rule(&mut self, rule: RuleId) {
        self.count();
        self.net.remove_rule(self.places, rule);
    }

    fn crash(&mut self, fault: FaultHandle, node: NodeId, _: TailChance) {
        let member = node.index();
        if self.is_up(node) {
            if let Err(error) = self.members.kill(member) {
                self.failed(member, "killed", &error);
            }
            self.claims[member] = None;
            self.note(member, Fact::Crashed);
        }
        self.down[member].insert(fault);
    }

    fn cut_power(&mut self, fault: FaultHandle, node: NodeId, tail: TailChance) {
        self.links.entry(fault).or_default();
        self.supervise(node, &Request::CutPower(fault, node, tail));
    }

    fn pause(&mut self, fault: FaultHandle, node: NodeId, clock_stops: bool) {
        if !self.is_member(node) {
            return self.cannot("pausing a client");
        }
        let member = node.index();
        if self.paused[member].is_empty() && self.is_up(node) {
            match self.members.pause(member, true) {
                Ok(()) => self.note(member, Fact::Paused),
                Err(error) => self.failed(member, "paused", &error),
            }
        }
        if clock_stops && self.net.is_virtual() && self.is_up(node) {
            self.supervise(node, &Request::Pause(node, true));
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
        if self.net.is_virtual() {
            return self.supervise(node, &Request::StepClock(node, offset_ns));
        }
        self.offsets_ns[node.index()] += offset_ns;
        self.set_clock(node.index());
    }

    fn watch_clock(&mut self, fault: FaultHandle, node: NodeId, _: ClockUse) {
        self.wrong.insert((fault, node.index()), self.now_ns());
    }

    fn forget_clock(&mut self, fault: FaultHandle, node: NodeId) {
        self.count();
        self.wrong.remove(&(fault, node.index()));
    }

    fn set_drift(&mut self, fault: FaultHandle, node: NodeId, ppm: i32) {
        self.supervise(node, &Request::Drift(fault, node, ppm));
    }

    fn set_trap(&mut self, fault: FaultHandle, trap: Trap) {
        self.traps.set.insert(fault);
        ask(&Request::SetTrap(fault, trap))
    }

    fn remove_traps(&mut self, fault: FaultHandle) {
        self.clear_traps(fault);
    }

    fn add_disk_fault(&mut self, fault: FaultHandle, node: NodeId, what: DiskFault) {
        if !matches!(what.trouble, DiskTrouble::Full { .. }) {
            self.links.entry(fault).or_default();
            return self.supervise(node, &Request::Trouble(fault, node, Some(what)));
        }
        let member = node.index();
        let (DiskTrouble::Full { spare_bytes }, Some(disk)) =
            (what.trouble, self.members.disk(member))
        else {
            return self.cannot("a disk fault");
        };
        if let Err(error) = disk.fill(spare_bytes as u64) {
            return self.failed(member, "given a full disk", &error);
        }
        self.full.insert((fault, member), self.now_ns());
    }

    fn remove_disk_fault(&mut self, fault: FaultHandle, node: NodeId) {
        self.count();
        let member = node.index();
        if self.full.remove(&(fault, member)).is_none() && self.net.is_virtual() {
            return self.supervise(node, &Request::Trouble(fault, node, None));
        }
        if self.full.keys().any(|(_, other)| *other == member) {
            return;
        }
        if let Some(Err(error)) = self.members.disk(member).map(Disk::restore) {
            self.failed(member, "given its free space back", &error);
        }
    }

    fn control(&mut self, fault: FaultHandle, node: NodeId, control: Control) {
        self.tell(fault, node, control.clone());
        self.given.insert((fault, node), control);
        // Clients count the effects themselves.
        self.touch(fault, self.is_member(node).into());
    }

    fn end_control(&mut self, fault: FaultHandle, node: NodeId) {
        if let Some(control) = self.given.remove(&(fault, node)) {
            self.tell(fault, node, Control { is_over: true, ..control });
        }
    }
}
