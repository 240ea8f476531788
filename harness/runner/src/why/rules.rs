//! The ways in which an operation goes wrong. The first rule that applies tells the cause.
//!
//! A rule states only what the record shows. [`as_it_ran`] applies to any anomaly.

use std::collections::BTreeSet;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::fact::{Reported, is_exclusive};
use wrack_history::value::short;
use wrack_history::{Anomaly, Fact, NodeIndex, Operation, SmolStr, TraceKind};
use wrack_plain_text::operation::{request, result};
use wrack_plain_text::text::{self, moment};

use super::record::{Answer, Hop, Record};

/// Sentences without their full stops, and the nodes that they are about.
#[derive(Default)]
pub(super) struct Told {
    pub sentences: Vec<String>,
    pub nodes: Vec<NodeIndex>,
}

fn told(
    nodes: impl IntoIterator<Item = NodeIndex>,
    sentences: impl IntoIterator<Item = Option<String>>,
) -> Option<Told> {
    Some(Told {
        sentences: sentences.into_iter().flatten().collect(),
        nodes: nodes.into_iter().collect(),
    })
}

/// An anomaly in its record.
struct Scene<'a> {
    record: &'a Record<'a>,
    anomaly: &'a Anomaly,
    at_ns: u64,
    /// Whether it needs a fault. If not, crashes and lost messages that happened anyway are not told.
    needs_faults: bool,
    named: Vec<&'a Operation>,
    /// Those of them that changed something, and the last of the others that has a result.
    changes: Vec<&'a Operation>,
    read: Option<&'a Operation>,
}

type Rule = fn(&Scene<'_>) -> Option<Told>;

const RULES: [Rule; 14] = [
    orphan,
    no_leader,
    overload,
    executed_twice,
    replaced_leader,
    acknowledged_before_sync,
    stopped_midway,
    lost_message,
    not_passed_on,
    outdated_answer,
    overtaken,
    race,
    of_nodes,
    as_it_ran,
];

/// The number of the rule that applies, and what it tells.
pub(super) fn tell(record: &Record<'_>, anomaly: &Anomaly, needed: &[SmolStr]) -> (usize, Told) {
    let named = record.named(anomaly);
    let (reads, changes): (Vec<&Operation>, Vec<_>) =
        named.iter().copied().partition(|one| only_reads(one));
    let read = reads.into_iter().filter(|one| one.is_ok()).max_by_key(|one| one.complete.ns);
    let (at_ns, needs_faults) = (record.time_of(anomaly), !needed.is_empty());
    let scene = Scene { record, anomaly, at_ns, needs_faults, named, changes, read };
    RULES
        .iter()
        .enumerate()
        .find_map(|(number, rule)| Some((number, rule(&scene)?)))
        .unwrap_or_default()
}

fn only_reads(operation: &Operation) -> bool {
    let is_read =
        |step: &wrack_history::Value| step.as_list().and_then(<[_]>::first) == Some(&"r".into());
    match operation.function.as_str() {
        "txn" => operation.argument.as_list().unwrap_or_default().iter().all(is_read),
        function => function.starts_with("read") || matches!(function, "contains" | "poll"),
    }
}

impl Scene<'_> {
    fn name(&self, node: NodeIndex) -> String {
        self.record.name(node)
    }

    fn names(&self, nodes: impl IntoIterator<Item = NodeIndex>) -> String {
        let nodes: BTreeSet<_> = nodes.into_iter().collect();
        text::list(&nodes.into_iter().map(|node| self.name(node)).collect::<Vec<_>>())
    }

    /// The changes that were acknowledged, the latest first: the one that others should have seen.
    fn acknowledged(&self) -> impl Iterator<Item = &Operation> {
        self.changes.iter().rev().copied().filter(|one| one.is_ok())
    }

    /// `n1 crashed at 1.000 s`, for the first crash or pause of a node in this time.
    fn stop(&self, node: NodeIndex, from_ns: u64, to_ns: u64) -> Option<(u64, String)> {
        let first = |kind, verb| {
            let ns =
                self.record.first(kind, node, from_ns..=to_ns).filter(|_| self.needs_faults)?;
            Some((ns, self.record.stopped(verb, node, ns)))
        };
        first(TraceKind::Crash, "crashed").or_else(|| first(TraceKind::Pause, "was paused"))
    }

    /// The last crash of a node up to a time, as a sentence.
    fn last_restart(&self, node: NodeIndex, from_ns: u64, to_ns: u64) -> Option<String> {
        let mut events = self.record.events(from_ns..=to_ns).iter().filter(|_| self.needs_faults);
        let crash = events.rfind(|event| (event.kind, event.node) == (TraceKind::Crash, node))?;
        Some(format!("{} had {}", self.name(node), self.record.stopped("crashed", node, crash.ns)))
    }

    /// Who answered an operation, when, and on what basis.
    fn answered(&self, operation: &Operation) -> Option<(Answer, String)> {
        let answer = self.record.origin(operation)?;
        let cached = self
            .record
            .noted(operation)
            .find(|one| matches!(one.fact, Fact::CacheRead { hit: true, .. }));
        let consulted = self.record.consulted(&answer);
        let how = match (cached, consulted.len()) {
            (Some(hit), _) if hit.node == answer.node => " from its cache".into(),
            (Some(hit), _) => format!(" from the cache of {}", self.name(hit.node)),
            (None, 0) => " without asking another node".into(),
            (None, 1..=3) => format!(" after hearing from {}", self.names(consulted)),
            (None, _) => String::new(),
        };
        let (name, what, at) = (self.name(answer.node), request(operation), moment(answer.sent_ns));
        Some((
            answer,
            match (only_reads(operation), operation.is_ok()) {
                (false, true) => format!("{name} acknowledged {what} at {at}{how}"),
                (true, true) => {
                    format!("{name} answered {what} with {} at {at}{how}", short(&operation.result))
                }
                (_, false) => format!("{name} answered {what} at {at}{how}: {}", result(operation)),
            },
        ))
    }

    /// A node that had an operation, and stopped within a second.
    fn interrupted(&self, operation: &Operation) -> Option<String> {
        let mut hops = self.record.path(operation).filter(|hop| self.record.is_server(hop.to));
        hops.find_map(|hop| {
            let ns = *hop.arrived_ns.first()?;
            let (_, stop) = self.stop(hop.to, ns, (ns + SECOND).min(self.at_ns))?;
            Some(format!(
                "{} had {} since {}, and {stop}",
                self.name(hop.to),
                request(operation),
                moment(ns)
            ))
        })
    }

    /// What a node did with an operation, and when: `committed add 7 at 1.000 s`.
    fn took(&self, operation: &Operation, node: NodeIndex) -> Option<(u64, String)> {
        let verb = |fact: &Fact| match fact {
            Fact::Effect { .. }
            | Fact::Queued { .. }
            | Fact::Posted { .. }
            | Fact::Acknowledged { .. } => Some("committed"),
            Fact::Prepared { .. } => Some("prepared"),
            _ => None,
        };
        let mut own = self.record.noted(operation).filter(|one| one.node == node);
        let done = own.find_map(|one| Some((one.ns, verb(&one.fact)?)));
        let (ns, verb) =
            done.or_else(|| Some((self.record.reached(operation, node)?, "received")))?;
        Some((ns, format!("{} {verb} {} at {}", self.name(node), request(operation), moment(ns))))
    }
}

/// A resource was created, and never destroyed.
fn orphan(scene: &Scene<'_>) -> Option<Told> {
    let (record, owner) = (scene.record, scene.anomaly.key.as_ref()?);
    let reports = record.facts.iter().filter_map(|one| Some((one.ns, Reported::of(&one.fact)?)));
    let (mut created, mut released_ns, mut sentences) = (Vec::new(), None, Vec::new());
    for (ns, report) in reports {
        match report {
            Reported::Created { resource, owner: of, by } if of == *owner => {
                created.push((ns, by, resource))
            }
            Reported::Released(of) if of == *owner => released_ns = released_ns.or(Some(ns)),
            _ => {}
        }
    }
    let (first_ns, first, resource) = created.first()?;
    let until_ns = created
        .get(1)
        .map(|(ns, ..)| *ns)
        .or(released_ns)
        .unwrap_or(scene.at_ns)
        .max(*first_ns + 50 * MILLISECOND);
    let stop = scene
        .stop(*first, *first_ns, until_ns)
        .map(|(_, words)| format!(", and {words}"))
        .unwrap_or_default();
    sentences.push(format!(
        "{} had {resource} created for {owner} at {}{stop}",
        scene.name(*first),
        moment(*first_ns)
    ));
    sentences.push(match (created.get(1), released_ns) {
        (Some((ns, second, other)), _) => format!(
            "{} had {other} created for it as well, at {}",
            scene.name(*second),
            moment(*ns)
        ),
        (None, Some(ns)) => format!(
            "The object was gone at {}, and no node destroyed {resource} in time",
            moment(ns)
        ),
        (None, None) => return None,
    });
    Some(Told { sentences, nodes: created.iter().map(|(_, by, _)| *by).collect() })
}

/// Whether clients waited in vain.
fn is_outage(scene: &Scene<'_>) -> bool {
    wrack_checkers::profile(&scene.anomaly.code).is_liveness
}

/// Clients waited while no node had the exclusive role that one had before, or while it moved again and again.
fn no_leader(scene: &Scene<'_>) -> Option<Told> {
    let (record, from_ns) =
        (scene.record, scene.named.first().filter(|_| is_outage(scene))?.invoke.ns);
    let (last, role, _) = record.takeovers(0..=scene.at_ns).next_back()?;
    let (count, role) = (record.takeovers(from_ns..=scene.at_ns).count(), text::label(role));
    if count >= 3 {
        let (from, until) = (moment(from_ns), moment(scene.at_ns));
        return told(
            [last.node],
            [Some(format!(
                "A node became {role} {count} times between {from} and {until}, so none could finish its work"
            ))],
        );
    }
    let leads = |node| record.role(node, scene.at_ns).is_some_and(|(role, ..)| is_exclusive(role));
    (count == 0 && !record.takeovers(0..=scene.at_ns).any(|(one, ..)| leads(one.node)))
        .then_some(())?;
    told(
        [last.node],
        [Some(format!(
            "No node was {role} while clients waited. The last one had been {}, from {} on",
            scene.name(last.node),
            moment(last.ns)
        ))],
    )
}

/// Clients waited or were refused: it follows one such operation as far as it got.
fn overload(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    is_outage(scene).then_some(())?;
    let failed = |one: &&Operation| {
        !one.is_ok() && one.invoke.ns <= scene.at_ns && record.path(one).next().is_some()
    };
    let all = &record.run.history.operations;
    let one = scene.named.iter().copied().find(failed).or_else(|| all.iter().rfind(failed))?;
    let last = record
        .path(one)
        .filter(|hop| record.is_server(hop.to))
        .max_by_key(|hop| (record.is_server(hop.from), std::cmp::Reverse(hop.sent_ns)))?;
    let alike = record
        .path(one)
        .filter(|hop| (hop.from, hop.to, hop.kind) == (last.from, last.to, last.kind));
    let times = match alike.clone().count() {
        1 => String::new(),
        count => format!(" {count} times"),
    };
    let (from, to) = (scene.name(last.from), scene.name(last.to));
    let sent =
        format!("{from} sent {} to {to}{times} from {} on", request(one), moment(last.sent_ns));
    let fate = match (alike.flat_map(|hop| hop.arrived_ns.first()).min(), record.origin(one)) {
        (None, _) => "It never arrived".into(),
        (Some(_), Some(answer)) if answer.node == last.to && answer.sent_ns == answer.asked_ns => {
            format!("{to} answered at once: {}", result(one))
        }
        (Some(ns), _) => match record.noted(one).find(|fact| fact.node == last.to) {
            Some(done) => format!(
                "{to} executed it {} later, but its client had no answer in time",
                text::short_duration(done.ns.saturating_sub(*ns))
            ),
            None => format!("It arrived, and ended as {}", result(one)),
        },
    };
    let load = |to_ns: u64| record.heard(last.to, to_ns.saturating_sub(SECOND)..=to_ns).count();
    let (now, before) = (
        load(last.sent_ns),
        record.run.faults.iter().filter_map(|fault| fault.injected_ns).min().map(load),
    );
    let load = before.filter(|before| *before > 0 && now >= 2 * before).map(|before| {
        format!("{to} then received {now} messages a second, and {before} before the first fault")
    });
    let stopped =
        record.trace.failpoints.iter().rfind(|(ns, ..)| scene.needs_faults && *ns <= scene.at_ns);
    let stopped = stopped.and_then(|(ns, node, _)| {
        Some(format!("Earlier, {} {}", scene.name(*node), scene.stop(*node, *ns, *ns)?.1))
    });
    told([last.to], [Some(sent), Some(fate), load, stopped])
}

/// An operation took effect twice: it looks for where its path forks.
fn executed_twice(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    let (one, first, second) =
        scene.changes.iter().filter(|_| scene.named.len() == 1).find_map(|one| {
            let effects = record.noted(one).filter_map(|noted| match &noted.fact {
                Fact::Effect { key, position, .. } => Some((noted, key, *position)),
                _ => None,
            });
            let (first, key, position) = effects.clone().next()?;
            let mut others = effects.filter(|(_, of, at)| *of == key && *at != position);
            let second = others
                .clone()
                .find(|(other, ..)| other.node == first.node)
                .or_else(|| others.next())?
                .0;
            Some((*one, first, second))
        })?;
    let (what, name) = (request(one), scene.name(second.node));
    let again =
        if first.node == second.node { "again".into() } else { format!("{name} did so again") };
    let twice = format!(
        "{} executed {what} at {}, and {again} at {}",
        scene.name(first.node),
        moment(first.ns),
        moment(second.ns)
    );
    let path: Vec<&Hop<'_>> = record
        .path(one)
        .filter(|hop| record.is_server(hop.to) && hop.sent_ns <= second.ns)
        .collect();
    let fork = |(place, hop): (usize, &&Hop<'_>)| {
        let (from, to) = (scene.name(hop.from), scene.name(hop.to));
        if hop.arrived_ns.iter().filter(|ns| **ns <= second.ns).count() > 1 {
            return Some((
                hop.to,
                format!("The network delivered the message from {from} to {to} twice"),
            ));
        }
        let is_alike = |other: &&&Hop<'_>| {
            let steps =
                [other, hop].map(|hop| (record.group(hop.from), record.group(hop.to), hop.kind));
            steps[0] == steps[1]
                && !other.arrived_ns.is_empty()
                && (other.to == hop.to || other.sent_ns < hop.sent_ns)
        };
        let earlier = path[..place].iter().find(is_alike).filter(|_| !hop.arrived_ns.is_empty())?;
        let stop = |node| {
            Some((
                node,
                format!(
                    ", after {} {}",
                    scene.name(node),
                    scene.stop(node, earlier.sent_ns, hop.sent_ns)?.1
                ),
            ))
        };
        let (node, after) =
            stop(earlier.from).or_else(|| stop(earlier.to)).unwrap_or((hop.from, String::new()));
        let how = if earlier.from == hop.from {
            "again".into()
        } else {
            format!("as {} had", scene.name(earlier.from))
        };
        Some((node, format!("{from} sent it to {to} {how} at {}{after}", moment(hop.sent_ns))))
    };
    let later = path.iter().enumerate().filter(|(_, hop)| hop.sent_ns > first.ns).find_map(fork);
    let (node, fork) = later.or_else(|| path.iter().enumerate().find_map(fork)).unzip();
    let forgot =
        scene.last_restart(second.node, first.ns, second.ns).filter(|_| node != Some(second.node));
    told(node.into_iter().chain([second.node]), [Some(twice), fork, forgot])
}

/// A node acted in an exclusive role that another one had taken in a later epoch.
fn replaced_leader(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    let answers = scene.named.iter().rev().flat_map(|one| {
        let (origin, words) = scene.answered(one).unzip();
        let outer = record.answer(one).map(|outer| {
            (
                outer,
                format!(
                    "{} answered {} at {}",
                    scene.name(outer.node),
                    request(one),
                    moment(outer.sent_ns)
                ),
            )
        });
        let sent = record.inner_path(one).filter(|hop| hop.sent_ns <= one.complete.ns).map(|hop| {
            (
                hop.from,
                hop.sent_ns,
                Some(format!(
                    "{} sent {} to {} at {}",
                    scene.name(hop.from),
                    request(one),
                    scene.name(hop.to),
                    moment(hop.sent_ns)
                )),
            )
        });
        origin
            .zip(words)
            .into_iter()
            .chain(outer)
            .map(|(answer, words)| (answer.node, answer.sent_ns, Some(words)))
            .chain(sent)
    });
    let acts = answers.chain(scene.anomaly.nodes.iter().map(|node| (*node, scene.at_ns, None)));
    acts.into_iter().find_map(|(node, ns, act)| {
        let (role, epoch, since_ns) =
            record.role(node, ns).filter(|(role, ..)| is_exclusive(role))?;
        let mut others = record
            .takeovers(0..=ns)
            .filter(|(other, theirs, _)| other.node != node && *theirs == role);
        let (successor, ..) =
            others.find(|(other, _, later)| *later > epoch && other.ns >= since_ns)?;
        let cut = record.run.faults.iter().filter(|fault| {
            fault.kind == "partition" && fault.nodes.contains(&record.run.nodes[usize::from(node)])
        });
        let cut = cut.filter(|fault| {
            scene.needs_faults && fault.healed_ns.is_none_or(|ns| ns >= successor.ns)
        });
        let cut = cut.filter_map(|fault| fault.injected_ns).rfind(|ns| *ns <= successor.ns);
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
        told([node], [Some(believes), Some(replaced), act])
    })
}

/// A change was acknowledged while no disk had it, and its node crashed.
fn acknowledged_before_sync(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    scene.acknowledged().find_map(|one| {
        let answer = record.origin(one)?;
        let crash_ns = record
            .first(TraceKind::Crash, answer.node, answer.sent_ns..=scene.at_ns)
            .filter(|_| scene.needs_faults)?;
        let is_synced =
            record.first(TraceKind::Synced, answer.node, answer.asked_ns..=crash_ns).is_some();
        (!is_synced && record.consulted(&answer).is_empty()).then_some(())?;
        let (name, crashed) =
            (scene.name(answer.node), record.stopped("crashed", answer.node, crash_ns));
        told(
            [answer.node],
            [Some(format!(
                "{name} acknowledged {} at {} without a sync of its disk, and {crashed}",
                request(one),
                moment(answer.sent_ns)
            ))],
        )
    })
}

/// A node had an operation, and stopped before it took the usual next step.
fn stopped_midway(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    scene.changes.iter().rev().find_map(|one| {
        let next = record.missing_hop(one)?;
        let holders =
            record.path(one).filter(|hop| record.group(hop.to) == record.group(next.from));
        let (node, took, (stop_ns, stop)) = holders.into_iter().find_map(|hop| {
            let (ns, took) = scene.took(one, hop.to)?;
            Some((hop.to, took, scene.stop(hop.to, ns, (ns + SECOND).min(scene.at_ns))?))
        })?;
        record.inner_path(one).all(|hop| hop.from != node || hop.kind != next.kind).then_some(())?;
        let (kind, to) = (next.kind, record.kin(next.to));
        let retried =
            record.answer(one).filter(|answer| answer.node == node && answer.sent_ns > stop_ns);
        let after = retried
            .map(|_| format!("Afterwards it answered the retry, and never sent {kind} for it"));
        told(
            [node],
            [
                Some(format!("{took}, and {stop}, before it sent {kind} to {to}")),
                after.or_else(|| Some("No node did so later".into())),
            ],
        )
    })
}

/// A message with a change was lost, and no later one took its place.
fn lost_message(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    let reader = scene.read.and_then(|read| scene.answered(read));
    scene.acknowledged().filter(|_| scene.needs_faults).find_map(|one| {
        let matters = |hop: &&Hop<'_>| match &reader {
            Some((answer, _)) => {
                hop.to == answer.node
                    && record.reached(one, hop.to).is_none_or(|ns| ns > answer.sent_ns)
            }
            None => record.reached(one, hop.to).is_none(),
        };
        let lost = record
            .inner_path(one)
            .filter(|hop| hop.arrived_ns.is_empty() && hop.sent_ns <= scene.at_ns)
            .find(matters)?;
        let (from, to) = (scene.name(lost.from), scene.name(lost.to));
        let later = record
            .reached(one, lost.to)
            .map_or("never reached it".into(), |ns| format!("reached it only at {}", moment(ns)));
        let words = format!(
            "{from} sent {} to {to} at {} ({}). The message was lost, and the change {later}",
            request(one),
            moment(lost.sent_ns),
            lost.kind
        );
        let acknowledged = scene.answered(one).map(|(_, words)| words);
        told(
            [lost.from, lost.to],
            [Some(words), acknowledged, reader.clone().map(|(_, words)| words)],
        )
    })
}

/// A change did not take a step that others take.
fn not_passed_on(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    scene.acknowledged().find_map(|one| {
        let (next, origin) = (record.missing_hop(one)?, record.origin(one)?);
        let reader = scene.read.and_then(|read| record.origin(read));
        let is_asked = |by: Answer| {
            record
                .consulted(&by)
                .into_iter()
                .chain([by.node])
                .any(|node| record.group(node) == record.group(next.to))
        };
        reader.is_none_or(is_asked).then_some(())?;
        let holder = record
            .path(one)
            .map(|hop| hop.to)
            .find(|node| record.group(*node) == record.group(next.from));
        let (ns, took) = scene.took(one, holder.unwrap_or(origin.node))?;
        let from = holder.map_or_else(|| record.kin(next.from), |node| scene.name(node));
        let words = format!(
            "Unlike other changes, it never went from {from} to {} ({})",
            record.kin(next.to),
            next.kind
        );
        let stop = |node| {
            Some(format!(
                "{} {}",
                scene.name(node),
                scene.stop(node, ns.saturating_sub(3 * SECOND), scene.at_ns)?.1
            ))
        };
        let stop = scene.interrupted(one).or_else(|| stop(next.to));
        told(
            [next.from, next.to],
            [
                Some(took),
                Some(words),
                stop,
                scene.read.and_then(|read| Some(scene.answered(read)?.1)),
            ],
        )
    })
}

/// A read did not show a change that had been acknowledged before it began.
fn outdated_answer(scene: &Scene<'_>) -> Option<Told> {
    let (record, read) = (scene.record, scene.read?);
    let one = scene.acknowledged().find(|one| one.precedes(read))?;
    let ((writer, written), (reader, answered)) = (scene.answered(one)?, scene.answered(read)?);
    let name = scene.name(reader.node);
    let earlier = |other: &&Operation| {
        other.key == one.key && other.precedes(one) && other.is_ok() && !only_reads(other)
    };
    let knows = match record.reached(one, reader.node) {
        Some(ns) if ns > reader.sent_ns => {
            Some(format!("The change reached {name} only at {}", moment(ns)))
        }
        Some(ns) => {
            let late = record.run.history.operations.iter().filter(earlier).find_map(|other| {
                let arrivals = record
                    .path(other)
                    .filter(|hop| hop.to == reader.node)
                    .flat_map(|hop| &hop.arrived_ns);
                Some((
                    other,
                    *arrivals.filter(|again| (ns + 1..=reader.sent_ns).contains(again)).max()?,
                ))
            });
            let late = late.map(|(other, ns)| {
                format!("The older {} reached {name} after it, at {}", request(other), moment(ns))
            });
            late.or_else(|| {
                (writer.node != reader.node)
                    .then(|| format!("The change had reached {name} at {}", moment(ns)))
            })
        }
        None => {
            let last =
                record.heard(reader.node, 0..=reader.sent_ns).rfind(|one| one.peer == writer.node);
            let last = last.filter(|last| last.ns < writer.asked_ns);
            last.map(|last| {
                format!(
                    "{name} had last heard from {} at {}",
                    scene.name(writer.node),
                    moment(last.ns)
                )
            })
        }
    };
    let sources = [reader.node].into_iter().chain(record.consulted(&reader)).chain([writer.node]);
    let restart = sources
        .into_iter()
        .find_map(|node| scene.last_restart(node, writer.sent_ns, reader.sent_ns));
    let takeover = record
        .takeovers(writer.sent_ns..=reader.sent_ns)
        .find(|(one, ..)| one.node == reader.node && one.node != writer.node);
    let takeover = takeover
        .map(|(one, role, _)| format!("{name} became {} at {}", text::label(role), moment(one.ns)));
    told([reader.node, writer.node], [Some(written), knows, restart, takeover, Some(answered)])
}

/// Two changes reached the node of the anomaly in the wrong order.
fn overtaken(scene: &Scene<'_>) -> Option<Told> {
    let (&[node], [one, other]) = (&scene.anomaly.nodes[..], &scene.changes[..]) else {
        return None;
    };
    let way = |one: &Operation| {
        let ns = scene.record.reached(one, node)?;
        let mut way: Vec<String> = Vec::new();
        for hop in scene
            .record
            .inner_path(one)
            .filter(|hop| hop.arrived_ns.first().is_some_and(|at| *at <= ns))
        {
            way.extend(Some(scene.name(hop.from)).filter(|name| !way.contains(name)));
        }
        Some((
            ns,
            format!(
                "{} received {} at {}, by way of {}",
                scene.name(node),
                request(one),
                moment(ns),
                text::list(&way)
            ),
        ))
    };
    let mut ways = [way(one)?, way(other)?];
    ways.sort();
    told([node], ways.map(|(_, words)| Some(words)))
}

/// Two changes overlapped, or two nodes made them without knowing of each other.
fn race(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    let answered: Vec<_> =
        scene.acknowledged().take(8).filter_map(|one| Some((one, record.origin(one)?))).collect();
    let mut pairs = answered
        .iter()
        .enumerate()
        .flat_map(|(place, late)| answered[place + 1..].iter().map(move |early| (early, late)));
    pairs.find_map(|((one, first), (other, second))| {
        let both = format!("{} and {}", request(one), request(other));
        let is_known =
            |one, by: &Answer| record.reached(one, by.node).is_some_and(|ns| ns <= by.sent_ns);
        let words =
            if first.node != second.node && !is_known(one, second) && !is_known(other, first) {
                let (names, times) = (
                    [first, second].map(|by| scene.name(by.node)),
                    [first, second].map(|by| moment(by.sent_ns)),
                );
                format!(
                    "{} accepted {both}, at {}, each without the operation of the other",
                    names.join(" and "),
                    times.join(" and ")
                )
            } else {
                (!one.precedes(other)).then_some(())?;
                let entries = [one, other]
                    .map(|one| record.answer(one).map_or(first.node, |answer| answer.node));
                format!(
                    "{} ran {both} at the same time, from {} on",
                    scene.names(entries),
                    moment(other.invoke.ns)
                )
            };
        told(
            [first.node, second.node],
            [Some(words), scene.interrupted(one).or_else(|| scene.interrupted(other))],
        )
    })
}

/// The anomaly is in the state of nodes: it tells what happened to them last.
fn of_nodes(scene: &Scene<'_>) -> Option<Told> {
    let (record, at_ns) = (scene.record, scene.at_ns);
    let witnesses = record
        .facts
        .iter()
        .filter(|one| one.ns == at_ns && record.is_server(one.node))
        .map(|one| one.node);
    let mut nodes: Vec<_> = scene.anomaly.nodes.iter().copied().take(2).collect();
    nodes.first()?;
    nodes.extend(witnesses.filter(|node| !scene.anomaly.nodes.contains(node)).take(1));
    let mut last = BTreeSet::new();
    for &node in &nodes {
        let name = scene.name(node);
        let faults = record
            .events(0..=at_ns.saturating_sub(1))
            .iter()
            .filter(|one| scene.needs_faults && one.node == node);
        if let Some(stop) =
            faults.rev().find(|one| matches!(one.kind, TraceKind::Crash | TraceKind::Pause))
        {
            let then = match record.first(TraceKind::Resume, node, stop.ns..=at_ns) {
                Some(ns) => format!(", and went on where it was at {}", moment(ns)),
                None => record
                    .first(TraceKind::Boot, node, stop.ns..=at_ns)
                    .map(|_| ", and restarted with only what its disk had".into())
                    .unwrap_or_default(),
            };
            last.extend(
                scene
                    .stop(node, stop.ns, stop.ns)
                    .map(|(ns, stop)| (ns, format!("{name} {stop}{then}"))),
            );
        }
        let took = record.takeovers(0..=at_ns).rfind(|(one, ..)| one.node == node);
        last.extend(took.map(|(one, role, _)| {
            (one.ns, format!("{name} became {} at {}", text::label(role), moment(one.ns)))
        }));
    }
    let just_before = at_ns.saturating_sub(20 * MILLISECOND)..=at_ns;
    let deliveries = nodes.iter().flat_map(|node| record.heard(*node, just_before.clone()));
    let arrivals = deliveries.filter_map(|one| {
        let (kind, sent_ns) = (&record.trace.message(one)?.kind, record.sent_ns(one));
        let mut earlier = record
            .heard(one.node, sent_ns..=one.ns.saturating_sub(1))
            .filter(|other| other.peer == one.peer);
        let (rank, how) = match () {
            () if earlier.clone().any(|other| other.detail == one.detail) => {
                (2, format!(", a second copy of the one sent at {}", moment(sent_ns)))
            }
            () if earlier.any(|other| record.sent_ns(other) > sent_ns) => {
                (1, format!(", which was sent at {} and overtaken by later ones", moment(sent_ns)))
            }
            () => (0, String::new()),
        };
        Some((
            rank,
            one.ns,
            format!(
                "It happened when {} received {kind} from {}{how}",
                scene.name(one.node),
                scene.name(one.peer)
            ),
        ))
    });
    let sentences =
        last.into_iter().map(|(_, words)| words).chain(arrivals.max().map(|(.., words)| words));
    let interrupted = scene.changes.first().and_then(|one| scene.interrupted(one));
    Some(Told { sentences: interrupted.into_iter().chain(sentences).collect(), nodes })
        .filter(|told| !told.sentences.is_empty())
}

/// What became of the last operations.
fn as_it_ran(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    let mut told = Told::default();
    for one in &scene.named[scene.named.len().saturating_sub(2)..] {
        let (answer, words) = scene.answered(one).unzip();
        let effect = record.noted(one).find(|noted| matches!(noted.fact, Fact::Effect { .. }));
        let elsewhere =
            effect.filter(|effect| answer.is_none_or(|answer| answer.node != effect.node));
        told.sentences.extend(elsewhere.and_then(|effect| Some(scene.took(one, effect.node)?.1)));
        told.sentences.extend(words);
        told.sentences.extend(match only_reads(one) {
            true => answer.and_then(|by| scene.last_restart(by.node, 0, by.sent_ns)),
            false => scene.interrupted(one),
        });
        told.nodes.extend(answer.map(|answer| answer.node));
    }
    Some(told)
}
