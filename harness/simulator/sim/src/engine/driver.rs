//! The event loop, and the functions that execute single events.

use std::hint::cold_path;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use wrack_history::trace::{EventContent, SyncError};
use wrack_history::{Fact, TraceKind};

use super::hold::Hold;
use super::nodes::{Nodes, Surroundings};
use super::outside::Outside;
use super::state::{Flight, Held, State, Timed, timer_due};
use super::{LimitError, NodeId, panic_message};
use crate::callbacks::{last_panic, watch_panics};
use crate::cause::Cause;
use crate::disk::{CrashTail, DiskError};
use crate::network::Stop;
use crate::node::{AnyEffects, Place};
use crate::queue::Due;
use crate::record::traced;
use crate::timers::{Popped, TimerRef};
use crate::world::{Controller, Observer, Watched};

/// The observer gets facts in batches of this size, so that its code stays in the cache.
const UNSEEN_FACTS_MAX: usize = 64;

pub(super) struct Driver<T: ?Sized> {
    pub state: State,
    pub nodes: T,
}

/// A driver that does not know the type of its nodes, so that its methods are compiled once.
pub(super) type AnyDriver<'n> = Driver<dyn Nodes + 'n>;

impl AnyDriver<'_> {
    /// Boots all members, in order of their index.
    pub(crate) fn boot_all(&mut self, observer: &mut dyn Observer) {
        self.guarded(&mut |driver| {
            for next in 0..driver.state.members.len() {
                // After a panic in a node, this closure runs again.
                if driver.state.members[next].boots == 0 {
                    driver.boot_node(NodeId(next as u16));
                }
            }
            Ok(())
        })
        .expect("booting reaches no limit");
        self.hand_over(observer);
    }

    /// Asks the controller which facts it wants to receive.
    pub(crate) fn watch_for(&mut self, controller: &dyn Controller) {
        self.state.watched = controller.watched();
        if self.state.watched == Watched::Nothing {
            self.state.fresh_facts.clear();
        }
    }

    /// Executes all events that are due before `until_ns`, and sets the time to `until_ns`.
    pub fn run(
        &mut self,
        until_ns: u64,
        controller: &mut dyn Controller,
        observer: &mut dyn Observer,
    ) -> Result<(), LimitError> {
        self.watch_for(controller);
        let outcome = self.guarded(&mut |driver| {
            driver.tell(controller);
            while driver.step(until_ns, controller)? {
                if driver.state.unseen_facts >= UNSEEN_FACTS_MAX {
                    driver.hand_over(observer);
                }
            }
            Ok(())
        });
        if outcome.is_err() {
            self.note_storm();
        }
        self.hand_over(observer);
        outcome?;
        self.state.now = self.state.now.max(until_ns);
        Ok(())
    }

    /// Runs `work`. A panic inside a callback is an anomaly of the design and crashes the node.
    pub fn guarded(
        &mut self,
        work: &mut dyn FnMut(&mut Self) -> Result<(), LimitError>,
    ) -> Result<(), LimitError> {
        watch_panics();
        loop {
            let outcome = catch_unwind(AssertUnwindSafe(|| work(self)));
            let Err(panic) = outcome else {
                return outcome.expect("it did not panic");
            };
            let Some(node) = self.state.callback.take() else {
                resume_unwind(panic);
            };
            let message = panic_message(panic.as_ref());
            self.design_panicked(node, &format!("{message} ({})", last_panic()));
        }
    }

    fn design_panicked(&mut self, node: NodeId, message: &str) {
        self.nodes.effects().clear();
        let fact = Fact::assertion_failed("panic", message);
        self.note(node, fact);
        self.crash_node(node, CrashTail::default());
    }

    /// Executes the next event; returns `false` if none is due before `until`.
    #[inline]
    fn step(&mut self, until: u64, controller: &mut dyn Controller) -> Result<bool, LimitError> {
        let state = &mut self.state;
        let message = state.messages.next_due();
        let timed = state.timed.next_due();
        let next = message.ns.min(timed.ns);
        if state.acts_at_ns <= next && state.acts_at_ns < until {
            cold_path();
            state.advance(state.acts_at_ns)?;
            self.control(controller);
            return Ok(true);
        }
        if next >= until {
            cold_path();
            return Ok(false);
        }
        state.advance(next)?;
        if message < timed {
            let (_, place) = state.messages.pop().expect("an event is due");
            self.arrive(place);
        } else {
            let (due, item) = state.timed.pop().expect("an event is due");
            self.come_due(due, item);
        }
        if !self.state.fresh_facts.is_empty() {
            cold_path();
            self.tell(controller);
        }
        Ok(true)
    }

    /// Handles the arrival of a message at its receiver.
    #[inline(always)]
    pub fn arrive(&mut self, place: Place) {
        let state = &mut self.state;
        let flight @ Flight { from, to, .. } = state.flights[place as usize];
        if state.backlog.is_lost(flight.number) {
            cold_path();
            return state.drop_message(place, self.nodes.effects());
        }
        let class = || self.nodes.effects().messages.class(place);
        if let Some(Stop { rule, fault, is_held }) = state.network.stopped((from, to), class) {
            cold_path();
            if is_held {
                state.held_messages.push((rule, place));
            }
            if is_held || !self.arrive_at_cut(place) {
                return self.state.record.touch_message(fault, flight.number, self.state.now);
            }
        }
        if !self.state.closed_ports.is_empty() && self.refuse_at_closed_port(place) {
            return;
        }
        let state = &mut self.state;
        let member = &mut state.members[to.index()];
        if !member.is_up {
            cold_path();
            if let Some(fault) = member.down.first().and_then(Hold::counts_for) {
                state.record.touch_message(fault, flight.number, state.now);
            }
            state.drop_message(place, self.nodes.effects());
            return;
        }
        if let Some(pause) = &mut member.pause {
            cold_path();
            pause.held.push_back(Held::Message(place));
            return;
        }
        self.accept(flight, place);
    }

    /// Passes a message to a running node, through its queue if it has a capacity.
    #[inline(always)]
    pub fn accept(&mut self, flight: Flight, place: Place) {
        if self.state.members[flight.to.index()].workers.is_some() {
            cold_path();
            return self.admit(flight.to, place);
        }
        self.deliver(flight, place);
    }

    #[inline(always)]
    pub fn deliver(&mut self, Flight { from, to, number, cause }: Flight, place: Place) {
        let state = &mut self.state;
        let event = |now| traced(TraceKind::Deliver, now, (to, from), number);
        if state.record.digest(&event(state.now)) {
            let messages = &mut self.nodes.effects().messages;
            state.record.keep_message(event(state.now), || messages.content(place));
        }
        let cause = state.cause_at(to, cause);
        self.call((to, cause), |nodes, seen| nodes.on_message(seen, from, place));
    }

    #[inline(always)]
    pub(crate) fn come_due(&mut self, due: Due, item: Timed) {
        match item {
            Timed::Timer(node, entry) => self.timer(node, entry, due),
            Timed::Synced(node, boots) => {
                let member = &self.state.members[node.index()];
                if member.boots == boots && member.is_up {
                    self.synced(node);
                }
            }
            Timed::JobDone(node, job) => self.finish_job(node, job),
            Timed::Return(node, life) => {
                cold_path();
                if self.state.members[node.index()].life == life {
                    self.come_back(node);
                }
            }
        }
    }

    #[inline(always)]
    pub fn timer(&mut self, node: NodeId, entry: TimerRef, due: Due) {
        let state = &mut self.state;
        let member = &mut state.members[node.index()];
        // For a timer that was held back during a pause, `due` is its original due time.
        let due_of = |wanted| timer_due(&state.noise, (node, &member.clock), due.ns, wanted);
        match (member.timers.pop(entry, due, due_of), &mut member.pause) {
            (Popped::Due, None) => {
                let (timer, cause) = member.timers.fire(entry);
                let event = |now| traced(TraceKind::Timer, now, (node, node), timer);
                if state.record.digest(&event(state.now)) {
                    let nodes = &self.nodes;
                    let name = || EventContent::Timer(nodes.timer_text(node, timer).into());
                    state.record.keep(event(state.now), name);
                }
                let cause = state.cause_at(node, cause);
                self.call((node, cause), |nodes, seen| nodes.on_timer(seen, timer));
            }
            (Popped::Due, Some(pause)) => {
                cold_path();
                pause.held.push_back(Held::Timer(entry, due));
            }
            (Popped::Again(due), _) => state.timed.push(due, Timed::Timer(node, entry)),
            (Popped::Stale, _) => {}
        }
    }

    /// Completes the oldest sync of a node. The device continues to work while the node is paused.
    #[inline(always)]
    fn synced(&mut self, node: NodeId) {
        let member = self.state.member(node);
        let sync = member.syncs.pop_front().expect("each sync completes once");
        match sync.result {
            Ok(()) if !sync.lying => member.disk.make_durable(sync.point),
            Ok(()) => {}
            Err(_) => {
                cold_path();
                member.disk.crash(CrashTail::default());
                member.syncs.iter_mut().for_each(|later| later.result = sync.result);
            }
        }
        match &mut member.pause {
            Some(pause) => {
                cold_path();
                pause.held.push_back(Held::Synced(sync.tag, sync.result, sync.cause));
            }
            None => self.tell_synced((node, sync.cause), sync.tag, sync.result),
        }
    }

    #[inline(always)]
    pub(crate) fn tell_synced(
        &mut self,
        (node, cause): (NodeId, Cause),
        tag: u64,
        result: Result<(), DiskError>,
    ) {
        let state = &mut self.state;
        let event = |now| traced(TraceKind::Synced, now, (node, node), tag);
        if state.record.digest(&event(state.now)) {
            let error =
                |error| if error == DiskError::Full { SyncError::Full } else { SyncError::Io };
            state.record.keep(event(state.now), || EventContent::Sync(result.map_err(error)));
        }
        self.call((node, cause), |nodes, seen| nodes.on_synced(seen, tag, result));
    }

    /// Calls `on_timer` of a node, although it armed no timer.
    pub fn interrupt(&mut self, id: NodeId, timer: u64) {
        let call = &mut |driver: &mut Self| {
            driver.call((id, Cause::ROUTINE), |nodes, seen| nodes.on_timer(seen, timer));
            Ok(())
        };
        self.guarded(call).expect("a callback reaches no limit");
    }

    /// Calls a node if it is up, and executes its effects, which are attributed to the same cause.
    #[inline(always)]
    pub fn call(
        &mut self,
        (id, cause): (NodeId, Cause),
        call: impl for<'a> FnOnce(&'a mut (dyn Nodes + '_), Surroundings<'_>) -> &'a mut AnyEffects,
    ) {
        let Self { state, nodes } = self;
        let member = &mut state.members[id.index()];
        if !member.is_up {
            return;
        }
        let (clocks, stream, disk) =
            (member.clock.read(state.now), &mut member.stream, &member.disk);
        state.callback.enter(id);
        state.cause = cause;
        let effects = call(nodes, Surroundings { id, clocks, stream, disk });
        if let Some(cut) = state.leave(id, effects) {
            cold_path();
            self.cut(id, *cut);
        }
    }

    /// Lets the controller act, then passes it the resulting facts.
    pub fn control(&mut self, controller: &mut dyn Controller) {
        controller.act(&mut Outside { driver: self });
        self.tell(controller);
    }

    /// Passes new facts to the controller, including those that it causes.
    #[inline(never)]
    pub fn tell(&mut self, controller: &mut dyn Controller) {
        let mut rounds = 0;
        while !self.state.fresh_facts.is_empty() {
            let mut facts = std::mem::take(&mut self.state.fresh_facts);
            for record in &facts {
                controller.on_fact(record, &mut Outside { driver: self });
            }
            if self.state.fresh_facts.is_empty() {
                // Reusing the buffer saves an allocation per event.
                facts.clear();
                self.state.fresh_facts = facts;
            }
            rounds += 1;
            assert!(rounds < 1_000, "a controller causes new facts without end");
        }
        self.state.acts_at_ns = controller.next_ns().unwrap_or(u64::MAX);
    }

    /// Records a fact of the engine. All facts of callbacks must have been recorded before.
    pub fn note(&mut self, node: NodeId, fact: Fact) {
        let effects = self.nodes.effects();
        debug_assert!(effects.facts.are_noted(), "a fact of a callback would be recorded instead");
        effects.facts.push(node, fact);
        self.state.note_next(effects);
    }

    /// Passes new facts to the observer and the recorder.
    #[cold]
    #[inline(never)]
    pub fn hand_over(&mut self, observer: &mut dyn Observer) {
        let facts = &mut self.nodes.effects().facts;
        observer.facts(facts.noted());
        for record in facts.drain_noted() {
            self.state.record.fact(record);
        }
        self.state.unseen_facts = 0;
    }
}
