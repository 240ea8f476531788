//! The state of a running system under faults, and what Wrack watches while it runs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::time::Duration;

use wrack_history::duration::MILLISECOND;
use wrack_history::event::EventKind;
use wrack_history::{Fact, FactRecord, SmolStr};
use wrack_sim::driver::Doubt;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::World;
use wrack_sim::{Control, NodeId};
use wrack_virtual_time::Request;

use crate::clients::client::Input;
use crate::cluster::members::Members;
use crate::cluster::net::Net;
use crate::cluster::restarts::Restarts;
use crate::context::SystemContext;
use crate::faults::background::Background;
use crate::faults::damage::Damages;
use crate::faults::dns::Outages;
use crate::faults::failpoints::ArmedFailpoints;
use crate::faults::ledger;
use crate::faults::membership::Changes;
use crate::faults::stops::Stops;
use crate::faults::upgrade::Upgrades;
use crate::observe::leaders::Claim;
use crate::setup::Setup;
use crate::shared::Shared;

/// The roles of a member that is not the leader, and of one that is.
pub(crate) const ROLES: [&str; 2] = ["follower", "leader"];
/// A program that a member executes reads the real clock, until Wrack looks for such programs.
const CLOCKS_EVERY_NS: u64 = 20 * MILLISECOND;

/// The members, links and clients of a run, with the faults that are active. It is the [`World`] of the nemesis.
pub(crate) struct Testbed {
    pub net: Net,
    pub context: SystemContext,
    pub members: Members,
    pub shared: Arc<Shared>,
    pub names: Vec<SmolStr>,
    pub seed: u64,
    /// A channel to each client.
    pub controls: Vec<Sender<Input>>,
    pub claims: Vec<Claim>,
    pub has_had_leader: bool,
    /// For each member, the active faults that keep it crashed (`down`) or paused (`paused`).
    pub down: Vec<BTreeSet<FaultHandle>>,
    pub paused: Vec<BTreeSet<FaultHandle>>,
    /// Faults whose effects the network or the supervisor counts, and for each the number that was already taken from there.
    pub links: BTreeMap<FaultHandle, u64>,
    /// How many operations had ended at the last [`Self::count`].
    pub ended_operations: u64,
    /// Active pauses, and for each the time up to which its milliseconds were counted.
    pub pauses: BTreeMap<FaultHandle, u64>,
    /// Disks that faults fill up, and for each the time up to which its milliseconds were counted.
    pub full: BTreeMap<(FaultHandle, usize), u64>,
    /// Wrong clocks, and for each the time up to which its milliseconds were counted.
    pub wrong: BTreeMap<(FaultHandle, usize), u64>,
    /// For each member, how far its wall clock is ahead.
    pub offsets_ns: Vec<i64>,
    /// When the clocks of new processes were last set.
    pub clocks_ns: u64,
    pub upgrades: Upgrades,
    pub changes: Changes,
    pub background: Background,
    pub stops: Stops,
    pub outages: Outages,
    pub failpoints: ArmedFailpoints,
    pub restarts: Restarts,
    pub damages: Damages,
    /// Controls that nodes have received and that are still active.
    pub given: BTreeMap<(FaultHandle, NodeId), Control>,
    /// The faults that carry out an action, each with the id of that action.
    pub actions: BTreeMap<FaultHandle, u32>,
    pub boots: Vec<u32>,
    /// For each member, the last time at which its connections may have broken without a sign to the other end.
    pub severed_ns: Vec<u64>,
    /// Facts that the nemesis has not received yet.
    pub fresh: Vec<FactRecord>,
    pub doubts: BTreeSet<Doubt>,
}

impl Testbed {
    pub fn new(
        Setup { config, patience, .. }: &Setup,
        members: Members,
        shared: Arc<Shared>,
        controls: Vec<Sender<Input>>,
    ) -> Self {
        let count = members.count();
        let policies = (0..count).map(|member| members.context.system.kind_of(member).exits);
        let restarts = Restarts::new(*patience, policies);
        Self {
            net: members.net.clone(),
            context: members.context.clone(),
            members,
            shared,
            names: config.names.clone(),
            seed: config.seed,
            controls,
            claims: vec![None; count],
            has_had_leader: false,
            down: vec![BTreeSet::new(); count],
            paused: vec![BTreeSet::new(); count],
            links: BTreeMap::new(),
            ended_operations: 0,
            pauses: BTreeMap::new(),
            full: BTreeMap::new(),
            wrong: BTreeMap::new(),
            offsets_ns: vec![0; count],
            clocks_ns: 0,
            upgrades: Upgrades::default(),
            changes: Changes::default(),
            background: Background::default(),
            stops: Stops::new(),
            outages: Outages::default(),
            failpoints: ArmedFailpoints::default(),
            restarts,
            damages: Damages::default(),
            given: BTreeMap::new(),
            actions: BTreeMap::new(),
            boots: vec![0; count],
            severed_ns: vec![0; count],
            fresh: Vec::new(),
            doubts: BTreeSet::new(),
        }
    }

    pub fn note(&mut self, member: usize, fact: Fact) {
        self.note_at(self.now_ns(), member, fact);
    }

    /// Records a fact that can lie in the past.
    pub fn note_at(&mut self, ns: u64, member: usize, fact: Fact) {
        if matches!(fact, Fact::Booted { .. }) || fact.is_named("role.leader") {
            self.shared.recovery().begin(ns);
        }
        // Members name their first leader when the run begins.
        let is_new_leader =
            fact.is_named("role.leader") && std::mem::replace(&mut self.has_had_leader, true);
        if is_new_leader || matches!(fact, Fact::Booted { .. } | Fact::Crashed) {
            self.shared.hangs().disturb(ns);
            self.shared.activity.note_disturbance();
        }
        let record = FactRecord { ns, node: member as u16, fact };
        self.shared.lock().fact(record.clone());
        self.fresh.push(record);
    }

    /// Stores the role that a member reports, and records it as a fact.
    pub fn claim(&mut self, member: usize, claim: Claim) {
        self.claims[member] = claim;
        if let Some((leads, epoch)) = claim {
            self.note(member, Fact::Role { role: ROLES[usize::from(leads)].into(), epoch });
        }
    }

    /// Counts the effects of faults since the last call: affected frames, or milliseconds in which a member was paused, its
    /// disk was full or its clock was wrong. The last two may do nothing, so they count once they have overlapped an operation.
    pub fn count(&mut self) {
        let was_busy = self.take_was_busy();
        self.count_full_disks(was_busy);
        let pauses = self.pauses.iter_mut().map(|(fault, until_ns)| (*fault, until_ns, true));
        let wrong =
            self.wrong.iter_mut().map(|((fault, _), until_ns)| (*fault, until_ns, was_busy));
        for (fault, until_ns, has_acted) in pauses.chain(wrong) {
            self.shared.record(|recorder, now| {
                let passed_ms = (now - *until_ns) / MILLISECOND;
                if has_acted || recorder.effect(fault).count > 0 {
                    recorder.touch(fault, passed_ms, now);
                    *until_ns += passed_ms * MILLISECOND;
                }
            });
        }
        for (fault, before) in &mut self.links {
            let touched = self.net.touched(*fault);
            let fresh = touched - std::mem::replace(before, touched);
            self.shared.record(|recorder, now| recorder.touch(*fault, fresh, now));
        }
    }

    /// Whether an operation was in flight at any time since the last call. A quick one starts and ends between two calls.
    fn take_was_busy(&mut self) -> bool {
        let recorder = self.shared.lock();
        let started = recorder.history().operations.len() as u64;
        let ended_before =
            std::mem::replace(&mut self.ended_operations, started - recorder.open_operations());
        // A test suite's requests are not recorded as operations.
        started > ended_before || self.context.system.tests.is_some()
    }

    /// Records exits of members, and the commands of faults that failed. Continues restarts, upgrades and clock steps.
    pub fn look_after(&mut self) {
        self.handle_failpoint_hits();
        self.attend_stops();
        self.attend_exits();
        self.shared.hangs().attend(&self.shared);
        self.roll();
        self.attend_changes();
        self.attend_background();
        if self.now_ns() >= self.clocks_ns + CLOCKS_EVERY_NS {
            for (member, offset_ns) in
                self.offsets_ns.iter().enumerate().filter(|(_, ns)| **ns != 0)
            {
                // This fails if a process ends just now, and is then repeated.
                let _ = self.members.shift_clock(member, *offset_ns);
            }
            self.clocks_ns = self.now_ns();
        }
        self.attend_links();
    }

    /// The longest time between two calls of [`Self::look_after`].
    pub(crate) fn look_every(&self) -> Duration {
        let usual = self.net.intervals().facts;
        let is_changing = !self.stops.is_empty() || self.has_open_actions();
        let pause = if is_changing { usual } else { self.shared.activity.pause(usual) };
        let left_ns = self.failpoints.next_ns().map(|ns| ns.saturating_sub(self.now_ns()));
        left_ns.map_or(pause, |ns| pause.min(Duration::from_nanos(ns)))
    }

    /// Whether an upgrade, a join, a leave or the command of a fault is under way.
    pub(crate) fn has_open_actions(&self) -> bool {
        !(self.upgrades.is_done() && self.changes.is_done() && self.background.is_done())
    }

    pub(crate) fn attend_links(&mut self) {
        self.net.attend(&self.context).iter().for_each(|why| self.mishap(why));
    }

    /// Kills the processes of a member. Returns false if the command for that failed.
    pub fn kill(&mut self, member: usize) -> bool {
        self.net.intervene(&Request::Crash(NodeId(member as u16)));
        self.upgrades.kill(member);
        if let Err(error) = self.members.kill(member) {
            self.failed(member, "killed", &error);
            return false;
        }
        self.claims[member] = None;
        self.severed_ns[member] = self.now_ns();
        self.note(member, Fact::Crashed);
        true
    }

    /// Starts a member again, unless it stays down.
    pub fn start(&mut self, member: usize) {
        if self.restarts.may_start(member, self.now_ns()) {
            self.boot(member);
        }
    }

    /// Starts a member that has no process.
    pub fn boot(&mut self, member: usize) {
        self.boots[member] += 1;
        self.count_failed_syncs_at_start(member);
        match self.members.restart(member) {
            Ok(()) => self.note(member, Fact::Booted { boot: self.boots[member] }),
            Err(error) => self.failed(member, "started again", &error),
        }
    }

    pub fn failed(&mut self, member: usize, what: &str, error: &std::io::Error) {
        self.mishap(&format!("{} could not be {what}: {error}", self.names[member]));
    }

    /// Records a failed command as the outcome of its action. Returns `false` if the fault does not carry out an action.
    pub(crate) fn fail_action(&mut self, fault: FaultHandle, member: usize, error: &str) -> bool {
        let Some(&action) = self.actions.get(&fault) else { return false };
        self.shared.observe(member, EventKind::ActionFailed { action, error: error.into() });
        self.doubts.extend(ledger::stuck(&self.context).map(Doubt::Unfinished));
        true
    }

    /// Records that something went wrong that no fault explains.
    pub(crate) fn mishap(&mut self, what: &str) {
        self.doubts.insert(Doubt::Mishap(what.into()));
        // After a failed heal, the system is not to blame for staying down.
        self.doubts.extend(ledger::stuck(&self.context).map(Doubt::Unfinished));
    }
}
