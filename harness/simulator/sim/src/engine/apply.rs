//! Executes the effects of a callback, in order.

use std::hint::cold_path;

use wrack_history::TraceKind;
use wrack_history::catalogue::SENT_UNSYNCED;
use wrack_history::monitoring::SyncTime;
use wrack_history::trace::Aside;

use super::NodeId;
use super::state::{Flight, State, Sync, Timed, timer_due};
use crate::chance::{NoisePurpose, delay_of, finish, scale};
use crate::client::{DRAIN, SHED};
use crate::disk::DiskError;
use crate::network::{FaultHandle, Routed};
use crate::node::{AnyEffects, Bytes, Effect, LOG_LINE, Place, ROUTED_BY, Rest};
use crate::queue::Due;
use crate::record::traced;
use crate::timers::Wanted;
use crate::world::{ClockUse, DiskTrouble, FailpointAction};

/// The trap that a failpoint triggered, and the effects that follow the failpoint.
pub(super) struct Cut {
    pub fault: FaultHandle,
    pub action: FailpointAction,
    pub rest: Rest,
}

/// Cuts the list of effects off after the first `done` ones.
#[cold]
fn cut(
    (fault, action): (FaultHandle, FailpointAction),
    done: usize,
    mut list: Vec<Effect>,
    effects: &mut AnyEffects,
) -> Box<Cut> {
    Box::new(Cut { fault, action, rest: effects.split_off(list.split_off(done)) })
}

struct SyncPlan {
    done_ns: u64,
    result: Result<(), DiskError>,
    lying: bool,
}

struct ClockReads {
    now_reads: u32,
    wall_reads: u32,
}

impl State {
    /// Ends a callback and executes its effects.
    #[inline(always)]
    pub fn leave(&mut self, id: NodeId, effects: &mut AnyEffects) -> Option<Box<Cut>> {
        self.callback.leave();
        let (now_reads, wall_reads) = effects.take_clock_reads();
        if !self.members[id.index()].clock_faults.is_empty() {
            cold_path();
            self.count_clock_use(id, ClockReads { now_reads, wall_reads }, effects);
        }
        if effects.list.is_empty() { None } else { self.apply(id, effects) }
    }

    /// Counts the clock reads and timers of a callback for the faults that changed the clock.
    #[cold]
    fn count_clock_use(
        &mut self,
        id: NodeId,
        ClockReads { now_reads, wall_reads }: ClockReads,
        effects: &AnyEffects,
    ) {
        let is_armed = |effect: &&Effect| matches!(effect, Effect::Arm { .. });
        let timers = effects.list.iter().filter(is_armed).count() as u64;
        let (now_reads, wall_reads) = (u64::from(now_reads), u64::from(wall_reads));
        for (fault, what) in &self.members[id.index()].clock_faults {
            let count = match what {
                ClockUse::Wall => wall_reads,
                ClockUse::Any => wall_reads + now_reads + timers,
            };
            self.record.touch_step(*fault, count, self.now);
        }
    }

    /// Executes all effects up to a failpoint whose trap triggers.
    ///
    /// Each effect is a function call. Lists are short, so inlined code that the compiler moves in
    /// front of the loop would cost more than the calls.
    pub fn apply(&mut self, id: NodeId, effects: &mut AnyEffects) -> Option<Box<Cut>> {
        // Only the list is moved out, because moving the whole struct costs more.
        let list = std::mem::take(&mut effects.list);
        let mut rest = list.iter();
        while let Some(effect) = rest.next() {
            match effect {
                Effect::Send { to, message } => {
                    self.send((id, *to), *message, effects);
                    if self.traps.is_empty() || self.members[id.index()].disk.unsynced() == 0 {
                        continue;
                    }
                    if let Some(trapped) = self.trigger_trap(id, SENT_UNSYNCED.name) {
                        return Some(cut(trapped, list.len() - rest.len(), list, effects));
                    }
                }
                Effect::Arm { timer, after_ns } => self.arm(id, *timer, *after_ns),
                Effect::Note => self.note_next(effects),
                Effect::Failpoint(name) => {
                    if let Some(trapped) = self.trigger_trap(id, name) {
                        return Some(cut(trapped, list.len() - rest.len(), list, effects));
                    }
                }
                effect => self.carry_out(id, effect, effects),
            }
        }
        effects.carried_out(list);
        None
    }

    /// Executes one of the less frequent effects.
    #[inline(never)]
    fn carry_out(&mut self, id: NodeId, effect: &Effect, effects: &mut AnyEffects) {
        let member = &mut self.members[id.index()];
        let bytes = |range: &Bytes| &effects.bytes[range.start as usize..range.end as usize];
        match effect {
            Effect::Send { .. } | Effect::Arm { .. } | Effect::Note | Effect::Failpoint(_) => {
                unreachable!("`apply` executes these itself")
            }
            Effect::Disarm { timer } => member.timers.disarm(timer),
            Effect::Append(range) => {
                self.record.write();
                self.record.aside(Aside::Wrote, self.now);
                member.disk.append(bytes(range));
            }
            Effect::Put(cell, range) => {
                self.record.write();
                self.record.aside(Aside::Wrote, self.now);
                member.disk.put(cell, bytes(range));
            }
            Effect::Truncate(records) => member.disk.truncate(*records),
            Effect::Discard(records) => member.disk.discard(*records),
            Effect::Sync { tag } => self.sync(id, *tag),
            Effect::Invoke(place) => {
                self.record.invoke_traced(id, effects.operations.take(*place), self.now);
            }
            Effect::Touch(LOG_LINE, number) => {
                let lines = effects.facts.log_lines.as_mut().expect("the run is monitored");
                let line = std::mem::take(&mut lines[*number as usize]);
                self.record.monitor(|monitor| monitor.log(id, line, self.now));
            }
            Effect::Touch(ROUTED_BY, position) => {
                let mut routing = member
                    .controls
                    .iter()
                    .filter(|(_, control)| [SHED, DRAIN].contains(&control.name));
                if let Some((fault, _)) = routing.nth(*position as usize) {
                    self.record.touch_step(*fault, 1, self.now);
                }
            }
            Effect::Touch(name, count) => {
                let asked = member.controls.iter().filter(|(_, control)| control.name == *name);
                for (fault, _) in asked {
                    self.record.touch_step(*fault, *count, self.now);
                }
            }
            Effect::Complete(place) => {
                self.record.complete_traced(id, effects.completions.take(*place), self.now);
            }
        }
    }

    #[inline(never)]
    pub fn send(&mut self, (from, to): (NodeId, NodeId), place: Place, effects: &mut AnyEffects) {
        let number = self.record.send();
        let event = |now| traced(TraceKind::Send, now, (from, to), number);
        if self.record.digest(&event(self.now)) {
            if self.record.keep_message(event(self.now), || effects.messages.content(place)) {
                self.record.describe(number, effects.messages.describe(place));
            } else {
                self.record.skip_message(self.now, || effects.messages.describe(place));
            }
        }
        self.dispatch(place, Flight { number, from, to, cause: self.cause });
        if self.network.calm(from, to) {
            let (at, tie) = self.network.route(self.now, from, to);
            let at = self.in_session_order(at, place, effects);
            self.queue_message(at, tie, place);
        } else {
            self.send_by_rules((from, to), place, effects);
        }
    }

    #[inline(never)]
    fn send_by_rules(
        &mut self,
        (from, to): (NodeId, NodeId),
        place: Place,
        effects: &mut AnyEffects,
    ) {
        let class = effects.messages.class(place);
        let Routed { deliveries, held_by, backlog_ns, touched } =
            self.network.route_with_rules(self.now, from, to, class);
        let number = self.flights[place as usize].number;
        for fault in touched {
            self.record.touch_message(fault, number, self.now);
        }
        if backlog_ns > 0 {
            self.backlog.add(number, from, self.now, self.now + backlog_ns);
        }
        if let Some(rule) = held_by {
            self.held_messages.push((rule, place));
            return;
        }
        let Some(((at, tie), copies)) = deliveries.split_first() else {
            self.drop_message(place, effects);
            return;
        };
        for (at, tie) in copies {
            let copy = effects.messages.copy(place);
            self.dispatch(copy, self.flights[place as usize]);
            self.queue_message(*at, *tie, copy);
        }
        let at = self.in_session_order(*at, place, effects);
        self.queue_message(at, *tie, place);
    }

    #[inline(always)]
    fn arm(&mut self, id: NodeId, timer: u64, after_ns: u64) {
        self.record.aside(Aside::Armed(timer), self.now);
        let sequence = self.next_sequence();
        let member = &mut self.members[id.index()];
        let deadline_ns = member.clock.monotonic(self.now).saturating_add(after_ns);
        let wanted = Wanted { deadline_ns, sequence, cause: self.cause.of_timer() };
        if !member.timers.postpone(&timer, wanted) {
            self.queue_timer(id, timer, wanted);
        }
    }

    /// Arms a timer for which no entry is queued yet.
    #[inline(never)]
    fn queue_timer(&mut self, id: NodeId, timer: u64, wanted: Wanted) {
        let member = &mut self.members[id.index()];
        let due = timer_due(&self.noise, (id, &member.clock), self.now, wanted);
        let entry = member.timers.arm(timer, wanted);
        self.timed.push(due, Timed::Timer(id, entry));
    }

    fn sync(&mut self, id: NodeId, tag: u64) {
        self.record.aside(Aside::BeganSync(tag), self.now);
        let point = self.members[id.index()].disk.sync_point();
        let plan = self.plan_sync(id, point.overflowed);
        self.record.monitor(|monitor| {
            let took_ns = plan.done_ns - self.now;
            let has_failed = plan.result.is_err();
            monitor.see_sync(SyncTime { ns: plan.done_ns, node: id.0, took_ns, has_failed });
        });
        let cause = self.cause;
        let member = &mut self.members[id.index()];
        let SyncPlan { result, lying, .. } = plan;
        member.syncs.push_back(Sync { tag, point, result, lying, cause });
        let boots = member.boots;
        let due = Due::new(plan.done_ns, 0, self.next_sequence());
        self.timed.push(due, Timed::Synced(id, boots));
    }

    /// Draws the duration and result of a sync, including the effects of disk faults.
    fn plan_sync(&mut self, id: NodeId, overflowed: bool) -> SyncPlan {
        let bucket = self.now / 1_000_000;
        let member = &mut self.members[id.index()];
        let index = if member.sync_index.0 == bucket { member.sync_index.1 + 1 } else { 0 };
        member.sync_index = (bucket, index);
        let word = self.network.noise.word(id.0, id.0, NoisePurpose::Latency, bucket, index);
        let mut took = delay_of(&self.sync_latency, word);
        let mut result = if overflowed { Err(DiskError::Full) } else { Ok(()) };
        let mut lying = false;
        for (fault, what) in &member.disk_faults {
            let draw = finish(word ^ finish(what.id + 1));
            let hit = scale(finish(draw), 1_000_000) < u64::from(what.per_million);
            let touches = match &what.trouble {
                DiskTrouble::Full { .. } => overflowed,
                _ if !hit => false,
                DiskTrouble::Slow(delay) => {
                    let delay_ns = delay_of(delay, draw);
                    took += delay_ns;
                    delay_ns > 0
                }
                DiskTrouble::Lying => {
                    lying = true;
                    true
                }
                DiskTrouble::Error => {
                    result = Err(DiskError::Io);
                    true
                }
            };
            self.record.touch_step(*fault, u64::from(touches), self.now);
        }
        member.sync_done_ns = (self.now + took).max(member.sync_done_ns);
        SyncPlan { done_ns: member.sync_done_ns, result, lying }
    }

    /// Triggers the first trap that matches this failpoint and node.
    fn trigger_trap(&mut self, id: NodeId, name: &str) -> Option<(FaultHandle, FailpointAction)> {
        for set in &mut self.traps {
            let trap = &set.trap;
            let wanted = trap.failpoint == name && trap.node.is_none_or(|node| node == id);
            if !wanted || set.triggered >= trap.times {
                continue;
            }
            set.hits += 1;
            if set.hits < trap.nth {
                continue;
            }
            let word = finish(finish(self.seed ^ finish(trap.id)) ^ u64::from(set.hits));
            if scale(word, 1_000_000) < u64::from(trap.per_million) {
                set.triggered += 1;
                set.caught.push(id);
                self.record.trapped(self.now, id, name);
                return Some((set.fault, trap.action.clone()));
            }
        }
        None
    }
}
