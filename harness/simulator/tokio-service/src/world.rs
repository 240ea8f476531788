//! The world that the nemesis acts on, between two ticks.

use wrack_history::history::NemesisEvent;
use wrack_history::trace::EventContent;
use wrack_history::{Fact, SmolStr, TraceKind};
use wrack_sim::driver::Doubt;
use wrack_sim::network::{FaultHandle, LinkRule, Messages, RuleId};
use wrack_sim::world::{ClockUse, DiskFault, TailChance};
use wrack_sim::{Control, NodeId, World};

use crate::Runtime;
use crate::clients::Client;
use crate::run::Hosts;

impl Hosts {
    fn client(&mut self, node: NodeId) -> Option<&mut Client> {
        self.clients.get_mut(node.index().checked_sub(self.state.servers)?)
    }

    /// Changes what pauses a member, and records whether that pauses or resumes it.
    fn change_pauses(&mut self, node: NodeId, change: impl FnOnce(&mut crate::state::Member)) {
        let now_ns = self.state.now_ns;
        let is_server = node.index() < self.state.servers;
        let member = self.state.member(node);
        let was_paused = member.is_paused();
        change(member);
        if member.pauses.values().any(|clock_stops| *clock_stops) {
            member.clock.stop(now_ns);
        } else {
            member.clock.go_on(now_ns);
        }
        let is_paused = member.is_paused();
        if is_server && member.is_up() && is_paused != was_paused {
            self.state.note(node, if is_paused { Fact::Paused } else { Fact::Resumed });
        }
    }

    /// Counts damage to a disk.
    fn count_damage(&mut self, fault: FaultHandle, count: usize) {
        self.state.recorder.touch_span(fault, count as u64, (self.state.now_ns, self.state.now_ns));
    }
}

impl World for Hosts {
    fn now_ns(&self) -> u64 {
        self.state.now_ns
    }

    fn names(&self) -> &[SmolStr] {
        &self.state.names
    }

    fn servers(&self) -> usize {
        self.state.servers
    }

    fn is_up(&self, node: NodeId) -> bool {
        self.state.members[node.index()].is_up()
    }

    fn role(&self, node: NodeId) -> Option<(SmolStr, u64)> {
        self.state.members[node.index()].role.clone()
    }

    fn under_way(&mut self) -> Vec<String> {
        let open = self.state.recorder.open_operations();
        Vec::from_iter((open > 0).then(|| format!("{open} open operations")))
    }

    fn cannot(&mut self, fault: &str) {
        let engine = match self.context.runtime {
            Runtime::Turmoil => "turmoil",
            Runtime::Madsim => "madsim",
        };
        self.state
            .doubts
            .insert(Doubt::Unsupported(format!("a service on {engine} does not support {fault}")));
    }

    fn open_fault(&mut self) -> FaultHandle {
        self.state.recorder.open_fault()
    }

    fn touch(&mut self, fault: FaultHandle, count: u64) {
        self.state.touch([fault], count);
    }

    fn record(&mut self, event: NemesisEvent) {
        self.supervisor.has_seen_fault = true;
        self.state.recorder.nemesis(event, self.state.now_ns);
    }

    fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> RuleId {
        if matches!(rule.messages, Messages::Kind(_)) {
            self.cannot("a fault on one kind of message");
        }
        self.engine.add_rule(fault, rule).unwrap_or_else(|what| {
            self.cannot(what);
            RuleId::new(u32::MAX)
        })
    }

    fn refuse(&mut self, _: RuleId) {
        self.cannot("a partition that resets and refuses connections");
    }

    fn refuse_connections(&mut self, fault: FaultHandle, node: NodeId) {
        self.state.member(node).process_faults.insert(fault);
    }

    fn remove_rule(&mut self, rule: RuleId) {
        self.engine.remove_rule(rule, &mut self.state);
    }

    /// If only the process dies, its unsynced data stays in the page cache of its host.
    fn crash(&mut self, fault: FaultHandle, node: NodeId, tail: TailChance) {
        let member = self.state.member(node);
        let was_up = member.is_up();
        let was_silent = member.is_silent();
        member.down.insert(fault);
        let loses_power = member.is_silent() && !was_silent;
        let mut effects = 0;
        if loses_power {
            self.engine.set_power(node, false);
        }
        if was_up {
            self.change_pauses(node, |member| member.pauses.clear());
            self.state.note(node, Fact::Crashed);
            self.state.trace(TraceKind::Crash, (node, node), 0, EventContent::Plain);
            self.kill(node);
            effects += self.clients.iter().map(|client| client.calls_to(node)).sum::<usize>();
        }
        if loses_power {
            effects += self.drives[node.index()].lose_power(tail, &mut self.state);
        }
        self.state.touch([fault], effects as u64);
    }

    fn pause(&mut self, fault: FaultHandle, node: NodeId, clock_stops: bool) {
        if node.index() < self.servers() && !self.engine.can_pause(clock_stops) {
            return self.cannot(if clock_stops {
                "a pause that stops the clock"
            } else {
                "a pause on this platform"
            });
        }
        if self.is_up(node) {
            self.change_pauses(node, |member| _ = member.pauses.insert(fault, clock_stops));
        }
    }

    fn release(&mut self, fault: FaultHandle, node: NodeId) {
        self.change_pauses(node, |member| _ = member.pauses.remove(&fault));
        let member = self.state.member(node);
        member.process_faults.remove(&fault);
        if member.down.remove(&fault) && member.is_up() {
            self.booting.push(node);
        }
        if !self.state.member(node).is_silent() {
            self.engine.set_power(node, true);
        }
    }

    fn step_clock(&mut self, node: NodeId, offset_ns: i64) {
        if !self.machine.has_wall_clock() {
            self.cannot("a clock step on this platform");
        }
        self.state.member(node).clock.step(offset_ns);
    }

    fn watch_clock(&mut self, fault: FaultHandle, node: NodeId, what: ClockUse) {
        self.machine.clock(node.index()).take_wall_reads();
        self.state.member(node).clock_faults.insert(fault, what);
    }

    fn forget_clock(&mut self, fault: FaultHandle, node: NodeId) {
        self.state.member(node).clock_faults.remove(&fault);
    }

    fn set_drift(&mut self, fault: FaultHandle, node: NodeId, ppm: i32) {
        if !self.engine.can_drift() {
            return self.cannot("clock drift on this platform");
        }
        let now_ns = self.state.now_ns;
        let member = self.state.member(node);
        member.drifts.insert(fault, ppm);
        member
            .clock
            .set_drift(member.drifts.values().copied().fold(0, i32::saturating_add), now_ns);
    }

    fn add_disk_fault(&mut self, fault: FaultHandle, node: NodeId, what: DiskFault) {
        self.drives[node.index()].set_fault(fault, Some(what));
    }

    fn remove_disk_fault(&mut self, fault: FaultHandle, node: NodeId) {
        self.drives[node.index()].set_fault(fault, None);
    }

    fn replace_disk(&mut self, fault: FaultHandle, node: NodeId) {
        let files = self.drives[node.index()].disk.replace(false);
        self.count_damage(fault, files);
    }

    fn back_up(&mut self, fault: FaultHandle, node: NodeId) {
        self.drives[node.index()].disk.back_up();
        self.count_damage(fault, 1);
    }

    fn restore(&mut self, fault: FaultHandle, node: NodeId) {
        let files = self.drives[node.index()].disk.replace(true);
        self.count_damage(fault, files);
    }

    fn control(&mut self, fault: FaultHandle, node: NodeId, control: Control) {
        match self.client(node) {
            Some(client) => client.begin_control(fault, control),
            None => self.cannot("a control"),
        }
    }

    fn end_control(&mut self, fault: FaultHandle, node: NodeId) {
        if let Some(client) = self.client(node) {
            client.end_control(fault);
        }
    }
}
