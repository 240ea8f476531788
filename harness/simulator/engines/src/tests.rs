//! Tests for all carriers: crashes, pauses, message order, disk faults, panics and endless loops.

use std::cell::RefCell;
use std::rc::Rc;

use wrack_history::catalogue::EngineInfo;
use wrack_history::load::Environment;
use wrack_history::setting::Delay;
use wrack_history::{Fact, FactRecord};
use wrack_sim::driver::{Doubt, Start};
use wrack_sim::network::{LinkAction, LinkRule, Messages};
use wrack_sim::world::{DiskFault, DiskTrouble, TailChance};
use wrack_sim::{Controller, Cx, EngineConfig, Node, NodeId, Recording, TraceLevel, World};

use crate::engines::{self, Members};
use crate::thread;

const MS: u64 = 1_000_000;
const END_NS: u64 = 400 * MS;

/// Sends a message to both other nodes at every beat, and records the messages that it receives.
struct Chatter {
    id: NodeId,
    beats: u64,
    mode: Mode,
}

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    Chats,
    /// `n2` panics at its tenth beat.
    Panics,
    /// `n2` arms a timer that is due immediately, forever.
    Spins,
}

impl Node for Chatter {
    type Message = u64;
    type Timer = u64;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        let kept = cx.disk().len() as i64;
        cx.note(Fact::Custom { name: "kept".into(), value: kept.into() });
        cx.arm(0, 10 * MS);
    }

    fn on_message(&mut self, from: NodeId, message: u64, cx: &mut Cx<'_, Self>) {
        cx.append(&message);
        cx.sync(message);
        let told = i64::from(from.0) << 32 | message as i64;
        cx.note(Fact::Custom { name: "heard".into(), value: told.into() });
    }

    fn on_timer(&mut self, _: u64, cx: &mut Cx<'_, Self>) {
        self.beats += 1;
        let is_odd = self.id == NodeId(1) && self.mode != Mode::Chats;
        assert!(!is_odd || self.mode == Mode::Spins || self.beats < 10, "the tenth beat");
        if is_odd && self.mode == Mode::Spins {
            cx.arm(0, 0);
            return;
        }
        for other in (0..3).map(NodeId).filter(|other| *other != self.id) {
            cx.send(other, self.beats);
        }
        cx.arm(0, 10 * MS);
    }
}

/// A time in milliseconds since the run began, and a function that acts on the world then.
type Action = (u64, fn(&mut dyn World));

/// Calls functions on the world at given times.
struct Script(Vec<Action>);

impl Controller for Script {
    fn next_ns(&self) -> Option<u64> {
        self.0.first().map(|(ms, _)| ms * MS)
    }

    fn act(&mut self, world: &mut dyn World) {
        (self.0.remove(0).1)(world);
    }
}

/// Runs the script on every carrier, and passes each recording to `check`.
fn on_each(mode: Mode, script: &[Action], check: impl Fn(&'static str, &Recording)) {
    for engine in carriers() {
        let run = || run(engine, start(script), mode);
        check(engine.name, &thread::alone(run).expect("it reaches no limit"));
    }
}

fn carriers() -> impl Iterator<Item = &'static EngineInfo> {
    engines::ALL.into_iter().skip(1).filter(|engine| engine.missing.is_none())
}

fn run(engine: &EngineInfo, start: Start, mode: Mode) -> Result<Recording, Doubt> {
    let boot = Box::new(move |id, _| Chatter { id, beats: 0, mode });
    let mut driver = engines::start(engine, start, Members { boot, is_busy: |_| false });
    let advanced = driver.advance(END_NS / 2).and_then(|()| driver.advance(END_NS));
    let recording = driver.stop().recording;
    advanced.map(|()| recording)
}

fn start(script: &[Action]) -> Start {
    let latency = Delay::uniform(3 * MS, 5 * MS);
    let config = EngineConfig {
        seed: 1,
        names: (1..=3).map(|number| format!("n{number}").into()).collect(),
        servers: 3,
        environment: Environment {
            peer_latency: latency.clone(),
            client_latency: latency,
            sync_latency: Delay::constant(MS),
        },
        trace: TraceLevel::Hash,
        keep_all_facts: true,
    };
    Start { nemesis: Rc::new(RefCell::new(Script(script.to_vec()))), ..Start::of(config) }
}

/// Times at which a node recorded facts of this kind, in milliseconds.
fn times(recording: &Recording, node: u16, kind: &str) -> Vec<u64> {
    let facts = recording.facts.iter();
    let wanted = facts.filter(|fact| fact.node == node && fact.fact.is_named(kind));
    wanted.map(|fact| fact.ns / MS).collect()
}

/// Number of messages that a node received in this period. The tests require only low numbers,
/// because real sockets are slow on a busy machine.
fn heard_between(recording: &Recording, node: u16, from: u64, to: u64) -> usize {
    times(recording, node, "heard").into_iter().filter(|ms| (from..to).contains(ms)).count()
}

fn crash(world: &mut dyn World) {
    let fault = world.open_fault();
    world.crash(fault, NodeId(1), TailChance::default());
}

fn pause(world: &mut dyn World) {
    let fault = world.open_fault();
    world.pause(fault, NodeId(1), false);
}

fn release(world: &mut dyn World) {
    world.release(0, NodeId(1));
}

#[test]
fn a_member_that_crashed_is_silent_and_boots_with_its_disk() {
    on_each(Mode::Chats, &[(100, crash), (200, release)], |engine, recording| {
        let crashed = recording.facts.iter().filter(|fact| fact.fact == Fact::Crashed);
        assert_eq!(crashed.count(), 1, "{engine}");
        assert_eq!(heard_between(recording, 1, 110, 195), 0, "{engine}");
        let kept = recording.facts.iter().filter_map(|fact| match &fact.fact {
            Fact::Custom { name, value } if name == "kept" && fact.node == 1 => value.as_integer(),
            _ => None,
        });
        let kept: Vec<_> = kept.collect();
        assert!(kept.len() == 2 && kept[0] == 0 && kept[1] >= 3, "{engine}: {kept:?}");
        assert!(heard_between(recording, 1, 210, 400) > 5, "{engine}");
        assert!(heard_between(recording, 0, 300, 400) > 3, "{engine}: its messages arrive again");
    });
}

#[test]
fn a_paused_member_receives_all_messages_when_it_resumes() {
    on_each(Mode::Chats, &[(100, pause), (200, release)], |engine, recording| {
        assert_eq!(heard_between(recording, 1, 110, 195), 0, "{engine}");
        assert!(heard_between(recording, 1, 195, 250) > 5, "{engine}");
    });
}

#[test]
fn messages_of_a_pair_stay_in_order_unless_they_are_reordered() {
    fn reorder(world: &mut dyn World) {
        let fault = world.open_fault();
        let everyone: wrack_sim::network::NodeSet = (0..3).map(NodeId).collect();
        let action = LinkAction::Reorder { per_million: 500_000, window_ns: 40 * MS };
        let (from, to, messages) = (everyone.clone(), everyone, Messages::All);
        world.add_rule(fault, LinkRule { id: 0, from, to, messages, action });
    }
    let from_first = |recording: &Recording| {
        let facts = recording.facts.iter();
        let told = facts.filter_map(|fact| match &fact.fact {
            Fact::Custom { name, value } if name == "heard" && fact.node == 1 => value.as_integer(),
            _ => None,
        });
        told.filter(|told| told >> 32 == 0).map(|told| told as u32).collect::<Vec<_>>()
    };
    on_each(Mode::Chats, &[], |engine, recording| {
        let told = from_first(recording);
        assert!(told.len() > 8 && told.is_sorted(), "{engine}: {told:?}");
    });
    on_each(Mode::Chats, &[(0, reorder)], |engine, recording| {
        let told = from_first(recording);
        assert!(told.len() > 8 && !told.is_sorted(), "{engine}: {told:?}");
    });
}

#[test]
fn falsely_confirmed_syncs_are_lost_on_every_carrier() {
    fn lie(world: &mut dyn World) {
        let fault = world.open_fault();
        let what = DiskFault { id: 0, per_million: 1_000_000, trouble: DiskTrouble::Lying };
        world.add_disk_fault(fault, NodeId(1), what);
    }
    fn release_crashed(world: &mut dyn World) {
        world.release(1, NodeId(1));
    }
    let script: [Action; 3] = [(0, lie), (100, crash), (150, release_crashed)];
    on_each(Mode::Chats, &script, |engine, recording| {
        let kept = recording.facts.iter().filter(|fact| {
            fact.node == 1 && fact.fact == Fact::Custom { name: "kept".into(), value: 0.into() }
        });
        assert_eq!(kept.count(), 2, "{engine}");
    });
}

#[test]
fn a_panic_of_a_design_is_a_fact_and_the_others_continue() {
    on_each(Mode::Panics, &[], |engine, recording| {
        let failed = |fact: &&FactRecord| matches!(fact.fact, Fact::AssertionFailed { .. });
        let failed: Vec<_> = recording.facts.iter().filter(failed).collect();
        assert!(failed.len() == 1 && failed[0].node == 1, "{engine}: {failed:?}");
        assert!(heard_between(recording, 0, 300, 400) > 2, "{engine}");
    });
}

#[test]
fn a_node_that_spins_without_letting_time_pass_is_named() {
    for engine in carriers() {
        let doubt = thread::alone(|| run(engine, start(&[]), Mode::Spins)).unwrap_err();
        assert!(doubt.to_string().ends_with("were caused by n2"), "{}: {doubt}", engine.name);
    }
}

#[test]
fn a_run_that_needs_more_events_than_it_may_is_ended() {
    let run = || run(&engines::TURMOIL, Start { events_max: 100, ..start(&[]) }, Mode::Chats);
    assert!(matches!(thread::alone(run), Err(Doubt::TooLong(_))));
}
