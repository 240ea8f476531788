//! Boots, crashes, pauses and controls of nodes.

use std::collections::VecDeque;

use wrack_history::trace::{ControlContent, EventContent};
use wrack_history::{Fact, TraceKind};

use super::NodeId;
use super::apply::Cut;
use super::driver::AnyDriver;
use super::hold::Hold;
use super::state::{Held, Pause};
use crate::cause::Cause;
use crate::chance::Purpose;
use crate::disk::CrashTail;
use crate::node::{Control, LazyStream, Rest};
use crate::record::traced;
use crate::world::{FailpointAction, TailChance};

impl AnyDriver<'_> {
    pub(crate) fn boot_node(&mut self, id: NodeId) {
        let state = &mut self.state;
        let member = &mut state.members[id.index()];
        assert!(!member.is_up, "only a node that is down boots");
        let boots = member.boots;
        self.nodes.boot(id, boots);
        member.is_up = true;
        member.boots += 1;
        state.turnover += 1;
        member.life += 1;
        member.down.clear();
        let key = (u64::from(id.0), u64::from(boots));
        member.stream = LazyStream::new(state.seed, Purpose::Node, key.0, key.1);
        let event = traced(TraceKind::Boot, state.now, (id, id), u64::from(boots));
        state.record.trace_content(event, || EventContent::Plain);
        self.nodes.effects().messages.reachability().start(id);
        self.note(id, Fact::Booted { boot: boots });
        // After a restart, a node continues the operations that it finds on its disk.
        let cause = if boots == 0 { Cause::ROUTINE } else { Cause::OPERATION };
        self.call((id, cause), |nodes, seen| nodes.start(seen));
        for place in 0..self.state.member(id).controls.len() {
            let control = self.state.member(id).controls[place].1.clone();
            self.tell_control(id, control);
        }
    }

    /// Sends a control to a node. A paused node gets it when it resumes. A node that is down gets
    /// it at boot, if the control is still active.
    pub(crate) fn tell_control(&mut self, id: NodeId, control: Control) {
        let state = &mut self.state;
        let member = &mut state.members[id.index()];
        if let Some(pause) = &mut member.pause {
            pause.held.push_back(Held::Control(control));
            return;
        }
        if !member.is_up {
            return;
        }
        let event = traced(TraceKind::Control, state.now, (id, id), u64::from(control.is_over));
        state.record.trace_content(event, || {
            let Control { name, settings, is_over } = control.clone();
            EventContent::Control(Box::new(ControlContent { name: name.into(), settings, is_over }))
        });
        self.call((id, Cause::ROUTINE), |nodes, seen| nodes.on_control(seen, &control));
    }

    /// Crashes a node, and returns how many unsynced records and waiting messages it lost.
    pub(crate) fn crash_node(&mut self, id: NodeId, tail: CrashTail) -> usize {
        let state = &mut self.state;
        let member = &mut state.members[id.index()];
        if !std::mem::take(&mut member.is_up) {
            return 0;
        }
        self.nodes.remove(id);
        state.turnover += 1;
        member.life += 1;
        member.timers.clear();
        member.syncs = Default::default();
        member.sync_done_ns = state.now;
        member.role = None;
        let lost = member.disk.crash(tail);
        let mut dropped = state.backlog.lose(id, state.now);
        let pause = member.pause.take();
        member.clock.go_on(state.now);
        if let Some(pause) = pause {
            state.count_pauses(&pause.holds);
            let effects = self.nodes.effects();
            if let Some(deferred) = pause.deferred {
                effects.restore(deferred);
                effects.clear();
            }
            for held in pause.held {
                if let Held::Message(place) = held {
                    state.drop_message(place, effects);
                    dropped += 1;
                }
            }
        }
        let event = traced(TraceKind::Crash, state.now, (id, id), lost as u64);
        state.record.trace_content(event, || EventContent::Plain);
        dropped += self.discard_jobs(id);
        self.note(id, Fact::Crashed);
        self.nodes.effects().messages.reachability().stop(id);
        self.reset_after_crash(id);
        lost + dropped
    }

    pub(crate) fn pause_node(&mut self, id: NodeId, hold: Hold, deferred: Option<Rest>) {
        let state = &mut self.state;
        let member = &mut state.members[id.index()];
        member.life += 1;
        if hold.clock_stops {
            member.clock.stop(state.now);
        }
        let held = VecDeque::new();
        member.pause = Some(Box::new(Pause { holds: vec![hold], deferred, held }));
        let event = traced(TraceKind::Pause, state.now, (id, id), 0);
        state.record.trace_content(event, || EventContent::Plain);
        self.nodes.effects().messages.reachability().stop(id);
        self.note(id, Fact::Paused);
    }

    /// Resumes a paused node. It first executes the effects that a failpoint deferred, then the
    /// events that became due during the pause, in order.
    pub(crate) fn resume_node(&mut self, id: NodeId) {
        let state = &mut self.state;
        let member = &mut state.members[id.index()];
        let Some(mut pause) = member.pause.take() else {
            return;
        };
        member.life += 1;
        let event = traced(TraceKind::Resume, state.now, (id, id), 0);
        state.record.trace_content(event, || EventContent::Plain);
        self.nodes.effects().messages.reachability().start(id);
        self.note(id, Fact::Resumed);
        if let Some(deferred) = pause.deferred.take() {
            let effects = self.nodes.effects();
            effects.restore(deferred);
            self.state.cause = Cause::OPERATION;
            if let Some(cut) = self.state.apply(id, effects) {
                self.cut(id, *cut);
            }
        }
        while let Some(held) = pause.held.pop_front() {
            let member = self.state.member(id);
            if let Some(again) = &mut member.pause {
                again.held.push_back(held);
                continue;
            }
            match held {
                Held::Message(place) if !member.is_up => {
                    self.state.drop_message(place, self.nodes.effects());
                }
                Held::JobDone(job) => self.finish_job(id, job),
                Held::Message(place) => self.accept(self.state.flights[place as usize], place),
                Held::Timer(entry, due) => self.timer(id, entry, due),
                Held::Synced(tag, result, cause) => self.tell_synced((id, cause), tag, result),
                Held::Control(control) => self.tell_control(id, control),
            }
        }
    }

    /// Executes a triggered trap: a crash discards the remaining effects, a pause defers them.
    #[cold]
    pub fn cut(&mut self, id: NodeId, Cut { fault, action, rest }: Cut) {
        let now = self.state.now;
        self.state.record.touch(fault, 1, now);
        match action {
            FailpointAction::Crash { down_ns } => {
                let effects = self.nodes.effects();
                effects.restore(rest);
                effects.clear();
                let tail = self.state.draw_tail(id, TailChance::default());
                self.crash_node(id, tail);
                let until_ns = now + down_ns;
                self.state.join(id, self.state.hold(fault, Some(until_ns), false));
                self.state.plan_return(id, until_ns);
            }
            FailpointAction::Pause { pause_ns, clock_stops } => {
                let until_ns = now + pause_ns;
                let hold = self.state.hold(fault, Some(until_ns), clock_stops);
                self.pause_node(id, hold, Some(rest));
                self.state.plan_return(id, until_ns);
            }
        }
    }

    /// Boots or resumes the node, unless another fault still holds it.
    pub(crate) fn come_back(&mut self, id: NodeId) {
        let now = self.state.now;
        self.state.drop_holds(id, |hold| hold.until_ns.is_some_and(|until| until <= now));
        let member = self.state.member(id);
        match &member.pause {
            Some(pause) if pause.holds.is_empty() => self.resume_node(id),
            None if !member.is_up && member.down.is_empty() => self.boot_node(id),
            _ => {}
        }
    }
}
