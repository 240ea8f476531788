//! The engine's implementation of [`World`], which the nemesis uses.

use wrack_history::history::NemesisEvent;
use wrack_history::{History, SmolStr};

use super::driver::AnyDriver;
use super::state::{Flight, SetTrap};
use super::{NodeId, WorkerReading};
use crate::disk::Damage;
use crate::network::{FaultHandle, LinkRule, RuleId};
use crate::node::Control;
use crate::world::{ClockUse, DiskFault, DiskTrouble, TailChance, Trap, World};

/// Lends the engine to a controller.
pub(super) struct Outside<'a, 'n> {
    pub driver: &'a mut AnyDriver<'n>,
}

impl Outside<'_, '_> {
    /// Begins or ends a control.
    fn change_control(&mut self, node: NodeId, control: Control) {
        let now = self.driver.state.now;
        self.driver.state.record.monitor(|monitor| monitor.see_control(node, &control, now));
        self.driver.tell_control(node, control);
    }
}

impl World for Outside<'_, '_> {
    fn now_ns(&self) -> u64 {
        self.driver.state.now
    }

    fn names(&self) -> &[SmolStr] {
        &self.driver.state.names
    }

    fn servers(&self) -> usize {
        self.driver.state.servers
    }

    fn is_up(&self, node: NodeId) -> bool {
        self.driver.state.members[node.index()].is_up
    }

    fn role(&self, node: NodeId) -> Option<(SmolStr, u64)> {
        self.driver.state.members[node.index()].role.clone()
    }

    fn under_way(&mut self) -> Vec<String> {
        self.driver.under_way()
    }

    fn open_fault(&mut self) -> FaultHandle {
        self.driver.state.record.open_fault()
    }

    fn touch(&mut self, fault: FaultHandle, count: u64) {
        self.driver.state.record.touch(fault, count, self.driver.state.now);
    }

    fn record(&mut self, event: NemesisEvent) {
        self.driver.state.record.nemesis(event, self.driver.state.now);
    }

    fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> RuleId {
        let id = self.driver.state.network.add_rule(fault, rule.clone());
        self.driver.nodes.effects().messages.reachability().add_rule(id, rule);
        id
    }

    fn refuse(&mut self, rule: RuleId) {
        self.driver.refuse_at_cut(rule);
    }

    fn refuse_connections(&mut self, fault: FaultHandle, node: NodeId) {
        self.driver.close_port(fault, node);
    }

    fn remove_rule(&mut self, rule: RuleId) {
        self.driver.nodes.effects().messages.reachability().remove_rule(rule);
        let state = &mut self.driver.state;
        state.network.remove_rule(rule);
        let held = std::mem::take(&mut state.held_messages);
        let (mut released, kept) = held.into_iter().partition::<Vec<_>, _>(|(by, _)| *by == rule);
        state.held_messages = kept;
        // Messages in flight when the rule was added were held later than messages sent after them.
        // This restores the order of sending.
        released.sort_by_key(|(_, slot)| state.flights[*slot as usize].number);
        for (_, slot) in released {
            let Flight { from, to, .. } = state.flights[slot as usize];
            let (at, tie) = state.network.route(state.now, from, to);
            let at = state.in_session_order(at, slot, self.driver.nodes.effects());
            state.queue_message(at, tie, slot);
        }
    }

    fn crash(&mut self, fault: FaultHandle, node: NodeId, tail: TailChance) {
        if self.is_up(node) {
            let tail = self.driver.state.draw_tail(node, tail);
            let lost = self.driver.crash_node(node, tail);
            self.touch(fault, lost as u64);
        }
        let hold = self.driver.state.hold(fault, None, false);
        self.driver.state.join(node, hold);
    }

    fn pause(&mut self, fault: FaultHandle, node: NodeId, clock_stops: bool) {
        let member = &self.driver.state.members[node.index()];
        let (is_up, is_paused) = (member.is_up, member.pause.is_some());
        let hold = self.driver.state.hold(fault, None, clock_stops);
        match (is_up, is_paused) {
            (true, true) => self.driver.state.join(node, hold),
            (true, false) => self.driver.pause_node(node, hold, None),
            (false, _) => {}
        }
    }

    fn release(&mut self, fault: FaultHandle, node: NodeId) {
        self.driver.open_port(fault, node);
        self.driver.state.let_go(node, fault);
    }

    fn step_clock(&mut self, node: NodeId, offset_ns: i64) {
        self.driver.state.members[node.index()].clock.step(offset_ns);
    }

    fn watch_clock(&mut self, fault: FaultHandle, node: NodeId, what: ClockUse) {
        self.driver.state.members[node.index()].clock_faults.push((fault, what));
    }

    fn forget_clock(&mut self, fault: FaultHandle, node: NodeId) {
        self.driver.state.members[node.index()].clock_faults.retain(|(other, _)| *other != fault);
    }

    fn set_drift(&mut self, fault: FaultHandle, node: NodeId, ppm: i32) {
        let member = &mut self.driver.state.members[node.index()];
        member.drifts.retain(|(other, _)| *other != fault);
        member.drifts.push((fault, ppm));
        let sum = member.drifts.iter().map(|(_, ppm)| *ppm);
        let sum = sum.fold(0, i32::saturating_add);
        member.clock.set_drift(sum, self.driver.state.now);
        self.driver.state.remap_timers(node);
    }

    fn add_disk_fault(&mut self, fault: FaultHandle, node: NodeId, what: DiskFault) {
        let member = &mut self.driver.state.members[node.index()];
        if let DiskTrouble::Full { spare_bytes } = what.trouble {
            member.disk.limit(Some(spare_bytes));
        }
        member.disk_faults.push((fault, what));
    }

    fn remove_disk_fault(&mut self, fault: FaultHandle, node: NodeId) {
        let member = &mut self.driver.state.members[node.index()];
        let faults = std::mem::take(&mut member.disk_faults);
        let (gone, kept) = faults.into_iter().partition::<Vec<_>, _>(|(other, _)| *other == fault);
        member.disk_faults = kept;
        let spare = |(_, what): &(_, DiskFault)| match what.trouble {
            DiskTrouble::Full { spare_bytes } => Some(spare_bytes),
            _ => None,
        };
        if gone.iter().any(|fault| spare(fault).is_some()) {
            member.disk.limit(member.disk_faults.iter().filter_map(spare).min());
        }
    }

    fn records(&self, node: NodeId) -> usize {
        self.driver.state.members[node.index()].disk.len()
    }

    fn damage_record(&mut self, fault: FaultHandle, node: NodeId, record: usize, damage: Damage) {
        let is_another = self.driver.state.members[node.index()].disk.damage(record, damage);
        self.touch(fault, u64::from(is_another));
    }

    fn replace_disk(&mut self, fault: FaultHandle, node: NodeId) {
        assert!(!self.is_up(node), "only the disk of a node that is down can be replaced");
        let held = self.driver.state.members[node.index()].disk.replace();
        self.touch(fault, held as u64);
    }

    fn back_up(&mut self, fault: FaultHandle, node: NodeId) {
        let member = self.driver.state.member(node);
        member.backup = Some(Box::new(member.disk.backup()));
        self.touch(fault, 1);
    }

    fn restore(&mut self, fault: FaultHandle, node: NodeId) {
        assert!(!self.is_up(node), "only the disk of a node that is down can be restored");
        let member = self.driver.state.member(node);
        let lost = member.disk.restore(member.backup.get_or_insert_default());
        self.touch(fault, lost as u64);
    }

    fn control(&mut self, fault: FaultHandle, node: NodeId, control: Control) {
        let controls = &mut self.driver.state.members[node.index()].controls;
        controls.retain(|(other, _)| *other != fault);
        controls.push((fault, control.clone()));
        self.change_control(node, control);
    }

    fn add_workers(&mut self, node: NodeId, workers: u32) -> bool {
        self.driver.add_workers(node, workers)
    }

    fn read_workers(&mut self, node: NodeId) -> Option<WorkerReading> {
        self.driver.read_workers(node)
    }

    fn history(&self) -> Option<&History> {
        Some(self.driver.state.record.history())
    }

    fn end_control(&mut self, fault: FaultHandle, node: NodeId) {
        let member = &mut self.driver.state.members[node.index()];
        let Some(place) = member.controls.iter().position(|(other, _)| *other == fault) else {
            return;
        };
        let (_, control) = member.controls.remove(place);
        self.change_control(node, Control { is_over: true, ..control });
    }

    fn set_trap(&mut self, fault: FaultHandle, trap: Trap) {
        let caught = Vec::new();
        self.driver.state.traps.push(SetTrap { fault, trap, hits: 0, triggered: 0, caught });
        self.driver.nodes.effects().failpoints_wanted = true;
    }

    fn remove_traps(&mut self, fault: FaultHandle) {
        let traps = std::mem::take(&mut self.driver.state.traps);
        let (removed, kept) = traps.into_iter().partition(|set| set.fault == fault);
        self.driver.state.traps = kept;
        self.driver.nodes.effects().failpoints_wanted = !self.driver.state.traps.is_empty();
        for node in Vec::<SetTrap>::into_iter(removed).flat_map(|set| set.caught) {
            self.driver.state.let_go(node, fault);
        }
    }
}
