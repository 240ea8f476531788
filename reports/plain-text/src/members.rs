//! What happened to the members of a running system beside faults: their exits, and the damage to their disks.

use std::collections::BTreeMap;

use wrack_checkers::{Exit, MemberEvent, refusing};
use wrack_history::{Fact, NodeIndex, Run, SmolStr};

use crate::text;

/// The number of damaged places, of times of an exit, and of exits with all their lines that a member gets.
const LISTED_MAX: usize = 5;

/// Something that happened to a member, once or several times.
pub struct Event {
    /// A sentence without its full stop.
    pub words: String,
    /// The last lines that the member logged before it.
    pub lines: Vec<SmolStr>,
}

/// What happened to a member.
#[derive(Default)]
struct Life {
    damage: Vec<String>,
    /// Exits that are alike: their times, and the last one. The latest exit is at the end.
    exits: Vec<(Vec<u64>, Exit)>,
    /// Why it is down for good.
    end: Option<MemberEvent>,
    /// Whether it was started after its last exit.
    is_restarted: bool,
}

/// The events of all members, member by member.
pub fn events(run: &Run) -> Vec<Event> {
    let (mut events, refusing) = (Vec::new(), refusing(&run.facts));
    for (member, life) in lives(run) {
        let name = text::node(run, member);
        let end = match (life.end, life.is_restarted) {
            (Some(_), _) if refusing.contains_key(&member) => "stays down, as it may after damage",
            (Some(MemberEvent::NotRestarted), _) => "stays down, because of `restart = \"no\"`",
            (Some(_), _) => "was given up",
            (None, true) => "was restarted",
            (None, false) => "was still down at the end",
        };
        let more = life.damage.len().saturating_sub(LISTED_MAX) as u64;
        let more =
            (more > 0).then(|| format!("has damage in {}", text::counted(more, "other places")));
        let damage = life.damage.into_iter().take(LISTED_MAX).chain(more);
        events
            .extend(damage.map(|words| Event { words: format!("{name} {words}"), lines: vec![] }));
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
            events.push(Event { words, lines });
        }
    }
    events
}

fn lives(run: &Run) -> BTreeMap<NodeIndex, Life> {
    let mut lives = BTreeMap::<NodeIndex, Life>::new();
    for record in &run.facts {
        if let (Fact::Booted { .. }, Some(life)) = (&record.fact, lives.get_mut(&record.node)) {
            life.is_restarted = true;
        }
        let Some(event) = MemberEvent::from_fact(&record.fact) else { continue };
        let life = lives.entry(record.node).or_default();
        match event {
            MemberEvent::Damaged(words) => {
                life.damage.push(format!("{words} ({})", text::moment(record.ns)))
            }
            MemberEvent::Exited(exit) => {
                let alike = life.exits.extract_if(.., |(_, other)| other.is_like(&exit)).next();
                let mut times_ns = alike.map(|(times_ns, _)| times_ns).unwrap_or_default();
                times_ns.push(record.ns);
                life.exits.push((times_ns, exit));
                life.is_restarted = false;
            }
            end => life.end = Some(end),
        }
    }
    lives
}

/// An event without its member: `exits with code 1`.
pub(crate) fn predicate(event: MemberEvent) -> String {
    match event {
        MemberEvent::Exited(Exit { status, reason, .. }) if reason.is_empty() => {
            format!("exits with {status}")
        }
        MemberEvent::Exited(Exit { status, reason, .. }) => {
            format!("exits with {status}: {reason}")
        }
        MemberEvent::Damaged(words) => words.into(),
        MemberEvent::GivenUp => "is given up".into(),
        MemberEvent::NotRestarted => "stays down".into(),
    }
}
