//! What happened to the members of a running system beside faults: their exits, and the damage to their disks.

use std::collections::BTreeMap;

use wrack_guarantees::EXIT;
use wrack_history::event::{
    Damage, Event, EventKind, Exit, ExitPolicy, MemberEvent, is_damaged, is_due_to_damage, refusing,
};
use wrack_history::{Fact, NodeIndex, Run, SmolStr};

use crate::{disk, errors, fault, text};

/// The number of damaged places, of times of an exit, and of exits with all their lines that a member gets.
const LISTED_MAX: usize = 5;

/// What a user can do about such [a finding](reported_exits).
pub const EXIT_ADVICE: &str = "this exit does not affect the verdict; in a system file, set the member's `exits` to \"forbidden\" to fail the run, or to \"accepted\" if it is intended";

/// Whether [`EXIT_ADVICE`] is useless for a run, because a Rust service has no system file.
pub fn is_rust_service(run: &Run) -> bool {
    matches!(run.engine.as_str(), "turmoil" | "madsim")
}

/// Something that happened to a member, once or several times.
pub struct Summary {
    /// A sentence without its full stop.
    pub words: String,
    /// The last lines that the member logged before it.
    pub lines: Vec<SmolStr>,
}

/// What happened to a member.
#[derive(Default)]
struct Life {
    damage: Vec<String>,
    /// Failed syncs are recorded with each exit, but listed once.
    has_failed_syncs: bool,
    /// Exits that are alike: their times, and the last one. The latest exit is at the end.
    exits: Vec<(Vec<u64>, Exit)>,
    /// Why it is down for good.
    end: Option<MemberEvent>,
    last_exit_ns: u64,
}

/// The events of all members, member by member.
pub fn events(run: &Run) -> Vec<Summary> {
    let (mut events, refusing) = (Vec::new(), refusing(&run.events));
    for (member, life) in lives(run) {
        let name = text::node(run, member);
        let end = match (life.end, has_booted_since(run, member, life.last_exit_ns)) {
            (Some(_), _) if refusing.contains_key(&member) => "stays down, as it may after damage",
            (Some(MemberEvent::NotRestarted), _) => "stays down, because of `restart = \"no\"`",
            (Some(_), _) => "kept failing, so Wrack stopped restarting it",
            (None, true) => "was restarted",
            (None, false) => "was still down at the end",
        };
        let more = life.damage.len().saturating_sub(LISTED_MAX) as u64;
        let more =
            (more > 0).then(|| format!("has damage in {}", text::counted(more, "other places")));
        let damage = life.damage.into_iter().take(LISTED_MAX).chain(more);
        events.extend(
            damage.map(|words| Summary { words: format!("{name} {words}"), lines: vec![] }),
        );
        let series = life.exits.len();
        for (number, (times_ns, Exit { status, mut lines, .. })) in (1..).zip(life.exits) {
            if (LISTED_MAX..series).contains(&number) {
                lines.drain(..lines.len().saturating_sub(1));
            }
            let times = text::first_few(times_ns.into_iter().map(text::moment), LISTED_MAX);
            let (times, end) =
                (text::list(&times), if number < series { "was restarted" } else { end });
            let silent = if lines.is_empty() { "; it logged nothing" } else { "" };
            let words = format!("{name} exited with {status} at {times}, and {end}{silent}");
            events.push(Summary { words, lines });
        }
    }
    events
}

/// The exits that are findings, although they break no guarantee: a member has failed after a fault, and a restart has
/// covered that up. Of those that are alike, only the first.
pub fn reported_exits(run: &Run) -> Vec<(&Event, &Exit)> {
    let mut reported: Vec<(&Event, &Exit)> = Vec::new();
    for (event, exit) in run.events.iter().filter_map(|event| Some((event, event.exit()?))) {
        let is_anomaly =
            run.anomalies().any(|one| one.code == EXIT && one.nodes.contains(&event.node));
        let is_allowed = exit.status.code == Some(0)
            // The verdict covers exits that are forbidden.
            || ExitPolicy::of(event.node, &run.events) != ExitPolicy::Reported
            || is_due_to_damage(event.node, event.ns, exit, &run.events);
        let is_known =
            reported.iter().any(|(first, other)| first.node == event.node && other.is_like(exit));
        if !(is_anomaly || is_allowed || is_known) {
            reported.push((event, exit));
        }
    }
    reported
}

/// `n1 exited with code 1 at 2.200 s after the crash of n1 (…)`.
pub fn exit_finding(run: &Run, event: &Event, exit: &Exit) -> String {
    let (name, at) = (text::node(run, event.node), text::moment(event.ns));
    let faults = errors::circumstances(run, event.ns, fault::in_time);
    let is_damaged = is_damaged(event.node, event.ns, &run.events);
    let remark = if is_damaged { "; a sync had failed before it last started" } else { "" };
    format!("{name} exited with {} at {at} {faults}{remark}", exit.status)
}

fn lives(run: &Run) -> BTreeMap<NodeIndex, Life> {
    let mut lives = BTreeMap::<NodeIndex, Life>::new();
    for record in &run.events {
        let Some(event) = record.member_event() else { continue };
        let life = lives.entry(record.node).or_default();
        match event {
            MemberEvent::Damaged(Damage::FailedSyncs) if life.has_failed_syncs => {}
            MemberEvent::Damaged(damage) => {
                life.has_failed_syncs |= *damage == Damage::FailedSyncs;
                life.damage.push(format!("{} ({})", disk::damage(damage), text::moment(record.ns)));
            }
            MemberEvent::Exited(exit) => {
                let alike = life.exits.extract_if(.., |(_, other)| other.is_like(exit)).next();
                let mut times_ns = alike.map(|(times_ns, _)| times_ns).unwrap_or_default();
                times_ns.push(record.ns);
                life.exits.push((times_ns, exit.clone()));
                life.last_exit_ns = record.ns;
            }
            end => life.end = Some(end.clone()),
        }
    }
    lives
}

fn has_booted_since(run: &Run, member: NodeIndex, ns: u64) -> bool {
    let mut later = run.facts.iter().filter(|record| record.node == member && record.ns > ns);
    later.any(|record| matches!(record.fact, Fact::Booted { .. }))
}

/// An event without its member: `exits with code 1`. `None` unless it is a step in the life of that member.
pub fn predicate(event: &Event) -> Option<String> {
    if let EventKind::Remark(remark) = &event.kind {
        return Some(remark.to_string());
    }
    Some(match event.member_event()? {
        MemberEvent::Exited(Exit { status, reason, .. }) if reason.is_empty() => {
            format!("exits with {status}")
        }
        MemberEvent::Exited(Exit { status, reason, .. }) => {
            format!("exits with {status}: {reason}")
        }
        MemberEvent::Damaged(damage) => disk::damage(damage),
        MemberEvent::GivenUp => "keeps failing and is no longer restarted".into(),
        MemberEvent::NotRestarted => "stays down".into(),
    })
}
