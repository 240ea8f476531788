//! The likely cause of the first reported anomaly, in one sentence.
//!
//! A story lists all steps that led to an anomaly; this module picks the decisive one. It looks for known
//! causes in this order: clients wait while no node leads, or leaders change all the time; a replaced
//! leader responds; a paused node resumes after another took over; a message is sent twice; a cache
//! returns a wrong value; a fault affects the responding node. If none of them matches, there is no
//! sentence, because a guess would mislead.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::fact::is_exclusive;
use wrack_history::picture::{Meaning, Step};
use wrack_history::{Anomaly, Fact, Run};

use crate::{summary, text};

/// The sentence; `None` if no known cause matches.
pub fn cause(run: &Run) -> Option<String> {
    let first = summary::first_anomaly(run)?;
    let place = run.anomalies().position(|one| std::ptr::eq(one, first))?;
    let story = run.picture.stories.iter().find(|story| story.anomaly as usize == place);
    let steps = story.map_or(&[][..], |story| &story.steps);
    let said = unstable_leadership(run, first)
        .or_else(|| replaced_leader(steps))
        .or_else(|| paused_owner(run, first))
        .or_else(|| sent_twice(first, steps))
        .or_else(|| wrong_cache(first, steps))
        .or_else(|| affected_by_fault(run, steps))?;
    Some(text::full_sentence(&said))
}

/// Clients waited while no node had the exclusive role that one had before, or while it moved again and again.
fn unstable_leadership(run: &Run, anomaly: &Anomaly) -> Option<String> {
    const TAKEOVERS_MIN: usize = 3;
    if anomaly.code != "LIVE" {
        return None;
    }
    let named = run.history.operations.iter().filter(|one| anomaly.operations.contains(&one.id));
    let from_ns = named.map(|one| one.invoke.ns).min()?;
    let until_ns = anomaly.at_ns?;
    let mut holders = BTreeSet::new();
    // The last node that took the role, and the last one that lost it.
    let (mut last, mut lost) = (None, None);
    let mut takeovers = 0;
    for record in run.facts.iter().take_while(|record| record.ns <= until_ns) {
        match &record.fact {
            Fact::Role { role, .. } if is_exclusive(role) => {
                holders.insert(record.node);
                last = Some((record.node, role));
                takeovers += usize::from(record.ns >= from_ns);
            }
            Fact::Role { .. } | Fact::Crashed if holders.remove(&record.node) => {
                lost = Some(record);
            }
            _ => {}
        }
    }
    let (node, role) = last?;
    let role = text::label(role);
    if takeovers >= TAKEOVERS_MIN {
        let (from, until) = (text::moment(from_ns), text::moment(until_ns));
        let node = text::node(run, node);
        return Some(format!(
            "a node became {role} {takeovers} times between {from} and {until}, the last one was {node}"
        ));
    }
    let lost = lost.filter(|lost| holders.is_empty() && lost.ns <= from_ns)?;
    let (node, at) = (text::node(run, lost.node), text::moment(lost.ns));
    Some(format!("no node was {role} after {node} had lost this role at {at}"))
}

/// A node responded although another one already had a later epoch.
fn replaced_leader(steps: &[Step]) -> Option<String> {
    let is_outdated =
        |step: &&Step| matches!(step.meaning, Some(Meaning::Response { outdated: true, .. }));
    Some(steps.iter().rfind(is_outdated)?.text.clone())
}

/// A node of the anomaly was paused while another one of them took over.
fn paused_owner(run: &Run, anomaly: &Anomaly) -> Option<String> {
    let until_ns = anomaly.at_ns.unwrap_or(u64::MAX);
    let name = |node| text::node(run, node);
    let mut since = BTreeMap::new();
    let mut found = None;
    for record in run.facts.iter().filter(|record| record.ns <= until_ns) {
        if !anomaly.nodes.contains(&record.node) {
            continue;
        }
        match &record.fact {
            Fact::Paused => drop(since.insert(record.node, (record.ns, None))),
            Fact::Role { role, epoch } if is_exclusive(role) => {
                let others = since.iter_mut().filter(|(node, _)| **node != record.node);
                others.for_each(|(_, (_, by))| *by = Some((record, role, *epoch)));
            }
            Fact::Resumed => {
                if let Some((from_ns, Some(by))) = since.remove(&record.node) {
                    found = Some((record.node, from_ns, record.ns, by));
                }
            }
            _ => {}
        }
    }
    let (node, from_ns, to_ns, (record, role, epoch)) = found?;
    Some(format!(
        "{} was paused from {} to {}; at {}, {} became {} in epoch {epoch}, and {} resumed \
         without noticing",
        name(node),
        text::moment(from_ns),
        text::moment(to_ns),
        text::moment(record.ns),
        name(record.node),
        text::label(role),
        name(node),
    ))
}

/// For a duplicate effect: the node that sent a message twice, or the two nodes that sent it.
fn sent_twice(anomaly: &Anomaly, steps: &[Step]) -> Option<String> {
    if anomaly.code != "DUP" {
        return None;
    }
    let mut senders = BTreeMap::new();
    for step in steps {
        let Some(Meaning::Message { from, message, operation }) = &step.meaning else { continue };
        if let Some(first) = senders.insert((message, operation), from) {
            return Some(match first == from {
                true => format!("{from} sent {message} twice for {operation}"),
                false => format!("{first} and {from} both sent {message} for {operation}"),
            });
        }
    }
    None
}

/// A cache returned a value that contradicts the guarantee.
fn wrong_cache(anomaly: &Anomaly, steps: &[Step]) -> Option<String> {
    let value = match anomaly.code.as_str() {
        "PHANTOM" => "was never committed",
        "LOST" | "SETFULL" => "lacks acknowledged changes",
        _ => "was outdated",
    };
    let hit = |step: &Step| match &step.meaning {
        Some(Meaning::CacheHit { node, operation }) => {
            Some(format!("{node} answered {operation} with a cached value that {value}"))
        }
        _ => None,
    };
    steps.iter().rev().find_map(hit)
}

/// A node responded while a fault affected it.
fn affected_by_fault(run: &Run, steps: &[Step]) -> Option<String> {
    let affected = |step: &Step| match step.meaning {
        Some(Meaning::Response { fault: Some(number), .. }) => Some((step.text.clone(), number)),
        _ => None,
    };
    let (words, number) = steps.iter().rev().find_map(affected)?;
    let fault = run.faults.get(number.checked_sub(1)? as usize)?;
    Some(format!("{words} ({})", text::clip(&fault.detail, 120)))
}

#[cfg(test)]
mod tests {
    use wrack_history::picture::{Picture, StepKind, Story};
    use wrack_history::{FactRecord, Judgement, Moment, Operation, Outcome, SmolStr, Value};

    use super::*;

    fn check(
        anomaly: Anomaly,
        meanings: &[Meaning],
        facts: Vec<FactRecord>,
        expected: Option<&str>,
    ) {
        let mut judgement = Judgement::new(&anomaly.code.clone());
        judgement.contradict(anomaly);
        let step = |meaning: &Meaning| Step {
            meaning: Some(meaning.clone()),
            ..Step::new(0, StepKind::Effect, "n1 acts".into())
        };
        let story = Story { anomaly: 0, steps: meanings.iter().map(step).collect(), left_out: 0 };
        let run = Run {
            judgements: vec![judgement],
            facts,
            nodes: ["n1", "n2"].map(SmolStr::from).into(),
            picture: Picture { stories: vec![story], ..Picture::default() },
            ..Run::default()
        };
        assert_eq!(cause(&run).as_deref(), expected);
    }

    fn anomaly(code: &str, nodes: Vec<u16>) -> Anomaly {
        Anomaly { code: code.into(), nodes, ..Anomaly::default() }
    }

    #[test]
    fn clients_that_wait_without_a_stable_leader_are_explained() {
        let role = |ns, node, role: &str, epoch| FactRecord {
            ns,
            node,
            fact: Fact::Role { role: role.into(), epoch },
        };
        let check = |facts: Vec<FactRecord>, expected: Option<&str>| {
            let mut judgement = Judgement::new("LIVE");
            let at_ns = Some(9_000_000_000);
            judgement.contradict(Anomaly { operations: vec![7], at_ns, ..anomaly("LIVE", vec![]) });
            let mut run = Run {
                judgements: vec![judgement],
                facts,
                nodes: ["n1", "n2"].map(SmolStr::from).into(),
                ..Run::default()
            };
            run.history.operations.push(Operation {
                id: 7,
                process: 0,
                session: 0,
                key: "k".into(),
                function: "read".into(),
                argument: Value::Nil,
                result: Value::Nil,
                outcome: Outcome::Info,
                invoke: Moment { index: 0, ns: 4_000_000_000 },
                complete: Moment::NEVER,
                details: None,
            });
            assert_eq!(cause(&run).as_deref(), expected);
        };
        let second = 1_000_000_000;
        let crash = FactRecord { ns: 3 * second, node: 0, fact: Fact::Crashed };
        let first = role(second, 0, "leader", 1);
        let nobody = "No node was leader after n1 had lost this role at 3.000 s.";
        check(vec![first.clone(), crash.clone()], Some(nobody));
        // A leader that was replaced, and does not know it.
        let other = role(2 * second, 1, "leader", 2);
        check(vec![first.clone(), other, crash.clone()], None);
        check(vec![first.clone(), crash, role(8 * second, 1, "leader", 2)], None);
        let moves = [5, 6, 7].map(|at| role(at * second, (at % 2) as u16, "leader", at));
        let often =
            "A node became leader 3 times between 4.000 s and 9.000 s, the last one was n2.";
        check([vec![first], moves.into()].concat(), Some(often));
    }

    #[test]
    fn two_senders_of_the_same_message_are_named() {
        let sent = |from: &str, message: &str| Meaning::Message {
            from: from.into(),
            message: message.into(),
            operation: "add 1".into(),
        };
        let steps =
            [sent("r1", "Publish to bus"), sent("r1", "Ack to r2"), sent("r2", "Publish to bus")];
        let both = "r1 and r2 both sent Publish to bus for add 1.";
        check(anomaly("DUP", vec![]), &steps, vec![], Some(both));
        check(anomaly("LOST", vec![]), &steps, vec![], None);
    }

    #[test]
    fn a_node_that_resumes_after_another_took_over_is_named() {
        let fact = |ns: u64, node, fact| FactRecord { ns: ns * 1_000_000_000, node, fact };
        let role = || Fact::Role { role: "owner".into(), epoch: 2 };
        let facts = vec![fact(1, 0, Fact::Paused), fact(2, 1, role()), fact(3, 0, Fact::Resumed)];
        let words = "n1 was paused from 1.000 s to 3.000 s; at 2.000 s, n2 became owner in epoch 2, and n1 resumed \
                     without noticing.";
        check(anomaly("SPLIT", vec![0, 1]), &[], facts.clone(), Some(words));
        check(anomaly("SPLIT", vec![1]), &[], facts, None);
    }

    #[test]
    fn a_cache_that_returns_a_wrong_value_is_named() {
        let answered = |code: &str, value: &str| {
            let words = format!("n1 answered c: read with a cached value that {value}.");
            let hit = Meaning::CacheHit { node: "n1".into(), operation: "c: read".into() };
            check(anomaly(code, vec![]), &[hit], vec![], Some(&words));
        };
        answered("STALE", "was outdated");
        answered("PHANTOM", "was never committed");
        answered("LOST", "lacks acknowledged changes");
    }

    #[test]
    fn a_server_that_was_replaced_or_affected_by_a_fault_is_named() {
        let response = |outdated, fault| Meaning::Response { outdated, fault };
        let of = |meaning| check(anomaly("LIN", vec![]), &[meaning], vec![], Some("n1 acts."));
        of(response(true, None));
        check(anomaly("LIN", vec![]), &[response(false, Some(1))], vec![], None);
    }
}
