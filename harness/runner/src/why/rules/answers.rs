//! Rules for answers from a node that was not up to date.

use wrack_history::fact::is_exclusive;
use wrack_history::{NodeIndex, Operation};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};

use super::{Told, told};
use crate::why::record::Answer;
use crate::why::scene::{Scene, only_reads};

/// A node acted in an exclusive role that another one had taken in a later epoch.
pub fn replaced_leader(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    let answers = scene.named.iter().rev().flat_map(|one| {
        let passed_on = |by: Answer| {
            (
                by,
                format!(
                    "{} answered {} at {}",
                    scene.name(by.node),
                    request(one),
                    moment(by.sent_ns)
                ),
            )
        };
        scene.answered(one).into_iter().chain(record.answer(one).map(passed_on))
    });
    answers.into_iter().find_map(|(Answer { node, sent_ns: ns, .. }, act)| {
        let (role, epoch, since_ns) =
            record.role(node, ns).filter(|(role, ..)| is_exclusive(role))?;
        let mut others = record
            .takeovers(0..=ns)
            .filter(|(other, theirs, _)| other.node != node && *theirs == role);
        let (successor, ..) =
            others.find(|(other, _, later)| *later > epoch && other.ns >= since_ns)?;
        let cut = scene.needed().map(|(_, fault)| fault).filter(|fault| {
            fault.kind == "partition" && fault.nodes.contains(&record.run.nodes[usize::from(node)])
        });
        let cut = cut.filter(|fault| fault.healed_ns.is_none_or(|ns| ns >= successor.ns));
        let cut = cut.filter_map(|fault| fault.injected_ns).filter(|ns| *ns <= successor.ns).max();
        let why = cut
            .map(|ns| format!("was cut off at {}", moment(ns)))
            .or_else(|| Some(scene.stop(node, since_ns, successor.ns)?.1));
        let why = why.map(|why| format!("{why} and ")).unwrap_or_default();
        let (role, name) = (text::label(role), scene.name(node));
        let believes = format!("{name} {why}still considered itself {role} at {}", moment(ns));
        let replaced = format!(
            "{} had been {role} since {}",
            scene.name(successor.node),
            moment(successor.ns)
        );
        told([Some(believes), Some(replaced), Some(act)])
    })
}

/// A read did not show a change that had been acknowledged before it began.
pub fn outdated_answer(scene: &Scene<'_>) -> Option<Told> {
    let (record, read) = (scene.record, scene.read?);
    let one = scene.acknowledged().find(|one| one.precedes(read))?;
    let ((writer, written), (reader, answered)) = (scene.answered(one)?, scene.answered(read)?);
    // The node whose data the read returned.
    let source = match Vec::from_iter(record.consulted(&reader))[..] {
        [other] if other != writer.node => other,
        _ => reader.node,
    };
    let knows = knowledge(scene, one, writer, source, reader.sent_ns);
    let sources = [reader.node].into_iter().chain(record.consulted(&reader)).chain([writer.node]);
    let restart = sources
        .into_iter()
        .find_map(|node| scene.last_restart(node, writer.sent_ns, reader.sent_ns));
    let takeover = record
        .takeovers(writer.sent_ns..=reader.sent_ns)
        .find(|(one, ..)| one.node == reader.node && one.node != writer.node);
    let takeover = takeover.map(|(one, role, _)| {
        format!("{} became {} at {}", scene.name(one.node), text::label(role), moment(one.ns))
    });
    told([Some(written), knows, restart, takeover, Some(answered)])
}

/// What a node had of a change when it served a read.
fn knowledge(
    scene: &Scene<'_>,
    change: &Operation,
    writer: Answer,
    node: NodeIndex,
    read_ns: u64,
) -> Option<String> {
    let (record, name) = (scene.record, scene.name(node));
    let arrivals = |one| {
        record.path(one).filter(|hop| hop.to == node).flat_map(|hop| &hop.arrived_ns).copied()
    };
    let Some(ns) = record.reached(change, node) else {
        let last = record
            .heard(node, 0..=read_ns)
            .rfind(|one| one.peer == writer.node)
            .filter(|last| last.ns < writer.asked_ns)?;
        return Some(format!(
            "{name} had last heard from {} at {}",
            scene.name(writer.node),
            moment(last.ns)
        ));
    };
    if ns > read_ns {
        return Some(format!("The change reached {name} only at {}", moment(ns)));
    }
    let is_older = |other: &&Operation| {
        other.key == change.key && other.precedes(change) && !only_reads(other)
    };
    let is_late = |at_ns: &u64| {
        (ns..=read_ns).contains(at_ns) && arrivals(change).all(|own_ns| own_ns < *at_ns)
    };
    let mut older = record.run.history.operations.iter().filter(is_older);
    match older.find_map(|other| Some((other, arrivals(other).filter(is_late).max()?))) {
        Some((other, ns)) => {
            Some(format!("The older {} reached {name} after it, at {}", request(other), moment(ns)))
        }
        // A node that only passed the request on has not learned its outcome by that.
        None => (ns > writer.asked_ns)
            .then(|| format!("The change had reached {name} at {}", moment(ns))),
    }
}
