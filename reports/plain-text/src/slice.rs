//! A causal slice in words: one sentence for its finding, and one for each event.

mod events;
mod outcomes;

use wrack_history::action::own_role;
use wrack_history::slice::{Finding, ReadPurpose, Repeat, Slice};
use wrack_history::value::short;
use wrack_history::{FactRecord, NodeIndex, Run, SmolStr};

use crate::fact::{self, Tense};
use crate::operation;
use crate::text::{self, moment, short_duration};

/// Words for the slices of one run.
#[derive(Clone, Copy)]
pub struct Words<'a>(pub &'a Run);

/// A finding as a sentence without its full stop, and as a label for the step that went wrong.
struct Worded {
    sentence: String,
    label: String,
}

impl Words<'_> {
    /// What a slice amounts to, without a full stop.
    pub fn summary(self, slice: &Slice) -> Option<String> {
        Some(self.finding(slice.finding.as_ref()?).sentence)
    }

    /// Where to look for the bug of a cause that blames no step.
    pub fn where_to_look(self, slice: &Slice) -> Option<String> {
        let names = Vec::from_iter(slice.suspects.iter().map(|node| self.node(*node)));
        if names.is_empty() {
            return None;
        }
        Some(format!(
            "Look for the bug in {}: in one of these steps, or in an earlier one.",
            names.join(" or ")
        ))
    }

    fn node(self, node: NodeIndex) -> String {
        text::node(self.0, node)
    }

    fn request(self, id: u64) -> String {
        self.0.history.operation(id).map_or_else(|| format!("operation {id}"), operation::request)
    }

    fn only_reads(self, id: u64) -> bool {
        self.0.history.operation(id).is_some_and(|it| self.0.functions.only_reads(it))
    }

    fn fact(self, node: NodeIndex, fact: &wrack_history::Fact, tense: Tense) -> String {
        fact::brief(&FactRecord { ns: 0, node, fact: fact.clone() }, self.0, tense)
    }

    #[expect(clippy::too_many_lines, reason = "one arm for each finding")]
    fn finding(self, finding: &Finding) -> Worded {
        let worded = |sentence: String, label: &str| Worded { sentence, label: label.into() };
        let name = |node: &NodeIndex| self.node(*node);
        let what = |id: &u64| self.request(*id);
        let title = |role: &SmolStr| text::label(own_role(role));
        let restarted = |has: &bool| if *has { ", which had restarted in between," } else { "" };
        match finding {
            Finding::Deposed { node, role, successor, operation, is_alone, has_wrong_clock } => {
                let deed = if !is_alone {
                    format!("went on with {}", what(operation))
                } else if self.only_reads(*operation) {
                    "answered from its own copy".into()
                } else {
                    format!("acknowledged {} on its own", what(operation))
                };
                let clock = if *has_wrong_clock { ". Its clock was wrong" } else { "" };
                let (node, successor, role) = (name(node), name(successor), title(role));
                worded(
                    format!(
                        "{node} {deed}, although {successor} had already replaced it as {role}{clock}"
                    ),
                    &format!("still acts as the {role}"),
                )
            }
            Finding::NotFenced { node, former, successor, .. } if node == former => worded(
                format!(
                    "{} kept accepting writes after {} had taken over",
                    name(node),
                    name(successor)
                ),
                "still accepts writes",
            ),
            Finding::NotFenced { node, former, successor, has_restarted } => {
                let reason = if former == successor {
                    "that came from an earlier epoch".into()
                } else {
                    format!("after {} had taken over", name(successor))
                };
                worded(
                    format!(
                        "{}{} accepted a request from {} {reason}",
                        name(node),
                        restarted(has_restarted),
                        name(former)
                    ),
                    &format!("does not fence off {}", name(former)),
                )
            }
            Finding::SharedEpoch { node, role, rival } => worded(
                format!(
                    "{} became {} in the same epoch as {}, so both acted in that role",
                    name(node),
                    title(role),
                    name(rival)
                ),
                &format!("makes a second {} in one epoch", title(role)),
            ),
            Finding::Behind { node, change, is_cached, was_lost, had_received, arrived_ns } => {
                let copy = if *is_cached { "its cache" } else { "its own copy" };
                let fate = match arrived_ns {
                    _ if *had_received => {
                        format!("to which it had not applied {} after receiving it", what(change))
                    }
                    Some(ns) => format!("which {} reached only at {}", what(change), moment(*ns)),
                    None => format!("which {} had not reached", what(change)),
                };
                let loss =
                    if *was_lost { ". A message with that change had been lost" } else { "" };
                worded(
                    format!("{} answered from {copy}, {fate}{loss}", name(node)),
                    &format!("answers without {}", what(change)),
                )
            }
            Finding::Misrouted { node, copy, read, change, is_updated } => {
                let reason = if *is_updated {
                    format!("that copy did not reflect {} yet", what(change))
                } else {
                    format!("no message had told that copy about {}", what(change))
                };
                worded(
                    format!(
                        "{} relied on {} for {}, although {reason}",
                        name(node),
                        name(copy),
                        what(read)
                    ),
                    &format!("asks {}, which is behind", name(copy)),
                )
            }
            Finding::Refilled { node, cache, copy, change } => worded(
                format!(
                    "{} filled {} from {}, which {} had not reached yet, so the old value was cached again",
                    name(node),
                    name(cache),
                    name(copy),
                    what(change)
                ),
                "caches the old value",
            ),
            Finding::NotInvalidated { node, cache, change } => worded(
                format!(
                    "{} told {} to drop its entry after {}, but the fault lost or delayed that invalidation, so the old value stayed in the cache",
                    name(node),
                    name(cache),
                    what(change)
                ),
                "its invalidation has no effect",
            ),
            Finding::HeldUp { node, change, copy, is_paused } => {
                let state = if *is_paused { "paused" } else { "down" };
                worded(
                    format!(
                        "{} had not reached {} yet, because {}, which passes such changes on, was {state}",
                        what(change),
                        name(copy),
                        name(node)
                    ),
                    "",
                )
            }
            Finding::FellBack { node, asked, operation } => worded(
                format!(
                    "{} got no answer from {}, and then answered {} by itself",
                    name(node),
                    name(asked),
                    what(operation)
                ),
                &format!("goes on without {}", name(asked)),
            ),
            Finding::Reloading { node, change, has_restarted } => worded(
                format!(
                    "{} had {}, and answered before it had received {} again",
                    name(node),
                    if *has_restarted {
                        "lost its copy in a restart"
                    } else {
                        "begun to rebuild its copy"
                    },
                    what(change)
                ),
                &format!("answers without {}", what(change)),
            ),
            Finding::ElectedByTooFew { node, role, votes, members } => worded(
                format!(
                    "{} became {}, although only {votes} of {members} nodes had recorded a vote for it",
                    name(node),
                    title(role)
                ),
                "takes over without a majority",
            ),
            Finding::LogsDiffer { node, leader, index } => worded(
                format!(
                    "{} appended entry {index} from {}, although their logs differ up to that entry",
                    name(node),
                    name(leader)
                ),
                "appends to a log that differs",
            ),
            Finding::NoQuorum { node, operation, supporters, members } => worded(
                format!(
                    "{} decided on {} with the support of only {supporters} of {members} nodes, itself included",
                    name(node),
                    what(operation)
                ),
                "decides without a majority",
            ),
            Finding::Unrecognised { node, source, operation } => worded(
                format!(
                    "{} loaded {} from {} after a restart, but did not recognise the retry afterwards",
                    name(node),
                    what(operation),
                    name(source)
                ),
                "reloads the change, but not its idempotency key",
            ),
            Finding::Overtook { node, change, earlier, relays: [fast, slow] } if fast == slow => {
                worded(
                    format!(
                        "{} overtook the earlier {} in {}, and {} applied them as they came",
                        what(change),
                        what(earlier),
                        name(fast),
                        name(node)
                    ),
                    &format!("does not wait for {}", what(earlier)),
                )
            }
            Finding::Overtook { node, change, earlier, relays: [fast, slow] } => worded(
                format!(
                    "{} went through {} and overtook the earlier {}, which went through {}, and {} applied them as they came",
                    what(change),
                    name(fast),
                    what(earlier),
                    name(slow),
                    name(node)
                ),
                &format!("does not wait for {}", what(earlier)),
            ),
            Finding::FailedTooSoon { node, operation, applier } => worded(
                format!(
                    "{} told the client that {} had failed, but {} applied it afterwards",
                    name(node),
                    what(operation),
                    name(applier)
                ),
                "reports a failure",
            ),
            Finding::LoadedWithout { node, store, change } => worded(
                format!(
                    "{} took over and loaded a copy from {} that lacked {}, although {1} had confirmed that change",
                    name(node),
                    name(store),
                    what(change)
                ),
                &format!("loads a copy without {}", what(change)),
            ),
            Finding::Backlogged { node, wait_ns } => worded(
                format!(
                    "{} kept queueing new requests while it worked on requests that had waited for {}, and whose clients had given up",
                    name(node),
                    short_duration(*wait_ns)
                ),
                "queues a request that it cannot serve in time",
            ),
            Finding::Ignored { node, change } => worded(
                format!(
                    "{} had received {}, but its answer did not reflect that change",
                    name(node),
                    what(change)
                ),
                &format!("answers without {}", what(change)),
            ),
            Finding::WrongClock { node, change, skewed } => worded(
                format!(
                    "The clock of {} was wrong, so the order of timestamps differed from the real order around {} at {}",
                    name(skewed),
                    what(change),
                    name(node)
                ),
                "relies on the clock for the order",
            ),
            Finding::Overwritten { node, sender, older, change } => {
                let older = older.as_ref().map_or("an older value".into(), |older| {
                    format!("the older value of {}", what(older))
                });
                worded(
                    format!(
                        "{} already knew of {}, but then accepted {older} from {}",
                        name(node),
                        what(change),
                        name(sender)
                    ),
                    "goes back to an older value",
                )
            }
            Finding::BlindWrite {
                node,
                source,
                store,
                operation: Some(read),
                change: Some(change),
            } if source == store && self.0.service_map.is_some() && self.only_reads(*read) => {
                let node = name(node);
                let cache = name(store);
                let read = what(read);
                let change = what(change);
                worded(
                    format!(
                        "A slow fill: {node} missed in {cache} for {read}, and stored the old value there after {change} had reached {cache}"
                    ),
                    "caches the old value",
                )
            }
            Finding::BlindWrite { node, source, store, operation, change } => {
                let purpose =
                    operation.as_ref().map(|id| format!(" for {}", what(id))).unwrap_or_default();
                let target =
                    if source == store { "back".into() } else { format!("to {}", name(store)) };
                let change = match (change, operation) {
                    (Some(change), Some(own)) if what(change) == what(own) => {
                        format!("another {}", what(change))
                    }
                    (Some(change), _) => what(change),
                    (None, _) => "another change".into(),
                };
                let [node, source] = [node, source].map(name);
                worded(
                    format!(
                        "A race: {node} read from {source}{purpose}, and wrote {target} without noticing that {change} had come in between"
                    ),
                    "writes on an outdated read",
                )
            }
            Finding::HalfDone { node, operation, done, failed, was_first: false } => worded(
                format!(
                    "The call from {} to {} for {} failed, but another call of that request changed {}, and nothing undid that change",
                    name(node),
                    name(failed),
                    what(operation),
                    name(done)
                ),
                "leaves the request half done",
            ),
            Finding::HalfDone { node, operation, done, failed, was_first: true } => worded(
                format!(
                    "{} had already changed {} for {} when its call to {} did not succeed, and nothing undid that change",
                    name(node),
                    name(done),
                    what(operation),
                    name(failed)
                ),
                "leaves the request half done",
            ),
            Finding::Collided {
                node,
                operation,
                read,
                rival,
                written,
                others,
                reason,
                purpose,
            } => {
                let basis = self.outdated_read(*read, *rival, *written, *others, *reason);
                let node = name(node);
                let source = name(&read.0);
                let operation = what(operation);
                let (verb, result) = match purpose {
                    ReadPurpose::Check => ("checked", "relied on that outdated check"),
                    ReadPurpose::Copy => ("read from", "copied that outdated value"),
                    ReadPurpose::Update => {
                        ("read from", "relied on that outdated read, and replaced the other write")
                    }
                };
                worded(
                    format!(
                        "{node} {verb} {source} for {operation} {basis}. The request's write {result}"
                    ),
                    "writes on an outdated read",
                )
            }
            Finding::ClockAhead { node, operation, writer, rival, ahead } => {
                let clock = if ahead == writer {
                    format!("The clock of {} had gone back", name(ahead))
                } else {
                    format!(
                        "The clock of {} was ahead of the clock of {}",
                        name(ahead),
                        name(writer)
                    )
                };
                let rival = what(rival);
                let node = name(node);
                let operation = what(operation);
                worded(
                    format!(
                        "{clock}, so the earlier {rival} had the later time stamp, and {node} dropped {operation}"
                    ),
                    "",
                )
            }
            Finding::Interrupted { node, operation, done, halt, undo } => worded(
                self.interruption(*node, *operation, *done, *halt) + &self.undoing(*done, *undo),
                "leaves the request half done",
            ),
            Finding::Poisoned { node, consumer, event, deliveries, blocked, is_dead_letter } => {
                let fate = match (is_dead_letter, blocked) {
                    (true, _) => "then moved it to the dead-letter queue".into(),
                    (false, 0) => "never gave up on it".into(),
                    (false, _) => format!(
                        "never gave up on it, and {} stayed stuck behind it",
                        text::counted(*blocked, "later events")
                    ),
                };
                let consumer = name(consumer);
                let event = what(event);
                let node = name(node);
                let deliveries = text::counted(*deliveries, "attempts");
                worded(
                    format!(
                        "{consumer} failed every time it processed the event of {event} ({deliveries}). {node} {fate}"
                    ),
                    "fails at this event every time",
                )
            }
            Finding::KeyExpired { node, operation, age_ns } => worded(
                format!(
                    "{} came again after {} with the same idempotency key, but that key had expired at {}",
                    what(operation),
                    short_duration(*age_ns),
                    name(node)
                ),
                "has forgotten the idempotency key",
            ),
            Finding::NotDurable { node, change, was_written: true } => worded(
                format!(
                    "{} confirmed {} before it was safely on disk, and then crashed",
                    name(node),
                    what(change)
                ),
                "confirms before syncing",
            ),
            Finding::NotDurable { node, change, was_written: false } => worded(
                format!(
                    "{} confirmed {} without writing it to disk, and then crashed",
                    name(node),
                    what(change)
                ),
                "confirms without writing to disk",
            ),
            Finding::IgnoredDiskError { node, change, has_confirmed } => worded(
                format!(
                    "The disk of {} failed to store {}, but {} {}",
                    name(node),
                    what(change),
                    name(node),
                    if *has_confirmed {
                        "confirmed that change"
                    } else {
                        "went on without that change"
                    }
                ),
                "ignores the disk error",
            ),
            Finding::NotResumed { node, change, kind } => worded(
                format!(
                    "{} had stored {} when it crashed, but did not resume that work after its restart: it never sent {}",
                    name(node),
                    what(change),
                    text::label(kind)
                ),
                &format!("does not resume {}", what(change)),
            ),
            Finding::NotRepaired { node, change, wait_ns } => worded(
                format!(
                    "A message to {} with {} was lost, and nothing repaired that copy in the {} until it answered",
                    name(node),
                    what(change),
                    short_duration(*wait_ns)
                ),
                "",
            ),
            Finding::AcknowledgedInVain { node, change } => worded(
                format!(
                    "{} acknowledged {}, but no node ever applied it",
                    name(node),
                    what(change)
                ),
                "acknowledges a change that was not applied",
            ),
            Finding::FailureIgnored { node, change, failed } => worded(
                format!(
                    "{} reported success for {}, although its call to {} had failed",
                    name(node),
                    what(change),
                    name(failed)
                ),
                "ignores the failed call",
            ),
            Finding::NotRecovered { node, change } => worded(
                format!(
                    "{} had synced its disk after {}, but restarted without that change",
                    name(node),
                    what(change)
                ),
                &format!("restarts without {}", what(change)),
            ),
            Finding::NotReplayed { node, change } => worded(
                format!(
                    "{} had restarted, and answered before it had applied {} again",
                    name(node),
                    what(change)
                ),
                &format!("answers without {}", what(change)),
            ),
            Finding::AcknowledgedEarly { node, change, copy, role } => {
                let copy = name(copy);
                let takeover = role
                    .as_ref()
                    .map(|role| format!(", and {copy} then took over as {}", title(role)));
                worded(
                    format!(
                        "{} acknowledged {} before {copy} had it{}",
                        name(node),
                        what(change),
                        takeover.unwrap_or_default()
                    ),
                    &format!("does not wait for {copy}"),
                )
            }
            Finding::ElectedBehind { node, role } => worded(
                format!(
                    "{} became {} although it lacked a change that a majority had",
                    name(node),
                    title(role)
                ),
                "votes for a node that is behind",
            ),
            Finding::SkippedGap { node, sender, change, has_restarted } => {
                let when = if *has_restarted { "restarted, and " } else { "" };
                worded(
                    format!(
                        "{} {when}went on with later changes from {}, although it had never received {}",
                        name(node),
                        name(sender),
                        what(change)
                    ),
                    &format!("skips {}", what(change)),
                )
            }
            Finding::Unresumed { node, source, change } => worded(
                format!(
                    "{} crashed before it had passed {} on, and did not fetch it from {} again after its restart",
                    name(node),
                    what(change),
                    name(source)
                ),
                &format!("restarts after {}", what(change)),
            ),
            Finding::PassedOver { node, receiver, change } => worded(
                format!(
                    "{} had received {}, but went on to send only other changes to {}",
                    name(node),
                    what(change),
                    name(receiver)
                ),
                &format!("leaves out {}", what(change)),
            ),
            Finding::NotRetried { node, receiver, change, has_arrived } => {
                let (node, receiver, change) = (name(node), name(receiver), what(change));
                let loss = if *has_arrived {
                    format!(
                        "{node} sent {change} to {receiver}, which neither confirmed nor applied it"
                    )
                } else {
                    format!("The message from {node} to {receiver} about {change} was lost")
                };
                worded(format!("{loss}, and no node sent it again"), "never sends it again")
            }
            Finding::StoppedMidway { node, change, kind } => worded(
                format!(
                    "{} crashed before it had sent {} for {}, and no node completed that step afterwards",
                    name(node),
                    text::label(kind),
                    what(change)
                ),
                &format!("has yet to send {}", text::label(kind)),
            ),
            Finding::NotPassedOn { node, change, kind } => worded(
                format!(
                    "{} had {}, but never sent {} for it, as it did for other changes",
                    name(node),
                    what(change),
                    text::label(kind)
                ),
                &format!("sends no {}", text::label(kind)),
            ),
            Finding::Discarded { node, fact } => worded(
                format!(
                    "{} {}, and that change never took full effect",
                    name(node),
                    self.fact(*node, fact, Tense::Past)
                ),
                "gives up on the change",
            ),
            Finding::ReleasedEarly { node, source, change } => worded(
                format!(
                    "{} confirmed {} to {} before it had passed that change on, so the change was never delivered again",
                    name(node),
                    what(change),
                    name(source)
                ),
                "confirms before it is done",
            ),
            Finding::NeverApplied { node, change } => worded(
                format!("{} received {}, but never applied it", name(node), what(change)),
                &format!("ignores {}", what(change)),
            ),
            Finding::Premature { node, copy, change } => worded(
                format!(
                    "{} told {} about {} before that change was committed",
                    name(node),
                    name(copy),
                    what(change)
                ),
                "does not wait for the commit",
            ),
            Finding::Duplicated { node, first, operation, repeat, has_restarted, .. } => {
                let request = operation.as_ref().map_or("the request".into(), what);
                let lapse = if node == first {
                    format!(
                        "{}{} did not recognise the duplicate",
                        name(node),
                        restarted(has_restarted)
                    )
                } else {
                    format!("{} acted on it although {} already had", name(node), name(first))
                };
                let sentence = match repeat {
                    Some(Repeat::Network(to)) => format!(
                        "The network delivered {request} to {} twice, and {lapse}",
                        name(to)
                    ),
                    Some(Repeat::Resent(by)) => {
                        format!("{} sent {request} again, and {lapse}", name(by))
                    }
                    Some(Repeat::TwoSenders(one, other)) => format!(
                        "Both {} and {} sent {request}, and {lapse}",
                        name(one),
                        name(other)
                    ),
                    None => format!("{request} was processed a second time: {lapse}"),
                };
                worded(sentence, "does not recognise the duplicate")
            }
            Finding::NewToken { node, first, receiver, has_restarted } => {
                let whose = if node == first {
                    "its request".into()
                } else {
                    format!("the request of {}", name(first))
                };
                // The calls of an architecture have no key unless the file sets one.
                let lapse = if self.0.call_graph.is_some() {
                    "without an idempotency key that marks it as a repeat"
                } else {
                    "with a different idempotency key"
                };
                worded(
                    format!(
                        "{}{} repeated {whose} {lapse}, so {} took it for a new one",
                        name(node),
                        restarted(has_restarted),
                        name(receiver)
                    ),
                    "uses a new idempotency key",
                )
            }
            Finding::Reordered { node, change, earlier } => worded(
                format!(
                    "{} applied {} without waiting for the earlier {}",
                    name(node),
                    what(change),
                    what(earlier)
                ),
                &format!("does not wait for {}", what(earlier)),
            ),
            Finding::CommittedAlone { node, index, holders, members } => worded(
                format!(
                    "{} committed entry {index} when only {holders} of {members} nodes had it",
                    name(node)
                ),
                "commits without a majority",
            ),
            Finding::CommittedOldTerm { node, index } => worded(
                format!(
                    "{} committed entry {index} from an earlier term, although another leader can overwrite such an entry until one from the current term is committed",
                    name(node)
                ),
                "commits an entry of an earlier term",
            ),
            Finding::DisjointMajorities { node, rival } => worded(
                format!(
                    "{} and {} used different cluster memberships, so their majorities did not overlap",
                    name(node),
                    name(rival)
                ),
                "changes the membership too early",
            ),
            Finding::Revived { node, element, remove } => {
                let item = text::label(&short(element));
                worded(
                    format!(
                        "A removed item survived: {} still had item {item} after it had merged {}",
                        name(node),
                        what(remove)
                    ),
                    &format!("keeps the removed item {item}"),
                )
            }
            Finding::Miscounted { node, repeated: Some(repeated), .. } => worded(
                format!(
                    "{} received {} twice, and counted it both times",
                    name(node),
                    what(repeated)
                ),
                &format!("counts {} again", what(repeated)),
            ),
            Finding::Miscounted { node, found, expected, .. } => worded(
                format!(
                    "A merge miscounted: the counter of {} became {found}, although its increments add up to {expected}",
                    name(node)
                ),
                &format!("merges to {found}, not {expected}"),
            ),
            Finding::OrderDependent { node, rival, updates: [one, other] } => worded(
                format!(
                    "{} and {} applied {} and {} in opposite orders, and the result depends on the order",
                    name(rival),
                    name(node),
                    what(one),
                    what(other)
                ),
                "merges to another value",
            ),
            Finding::Contradicted { node, fact, earlier, has_restarted, stale } => {
                let basis = stale.as_ref().map(|message| {
                    let age = short_duration(
                        message.arrived_ns.unwrap_or(message.sent_ns) - message.sent_ns,
                    );
                    format!(
                        " acted on a message ({}) that was {age} old and had been overtaken, and",
                        self.message(message)
                    )
                });
                let deed = self.fact(*node, fact, Tense::Past);
                // Two entries of a log can differ in nothing that their words show.
                let looks_equal = earlier.as_ref().is_some_and(|earlier| {
                    earlier.fact != *fact && fact::brief(earlier, self.0, Tense::Past) == deed
                });
                let deed = format!(
                    "{}{}{} {deed}",
                    name(node),
                    restarted(has_restarted),
                    basis.unwrap_or_default()
                );
                let earlier = earlier.as_ref().map(|earlier| {
                    let who = if earlier.node == *node { "it".into() } else { name(&earlier.node) };
                    format!(
                        ", although {who} {}{} at {}",
                        fact::brief(earlier, self.0, Tense::Past),
                        if looks_equal { " with a different result" } else { "" },
                        moment(earlier.ns)
                    )
                });
                let label = if stale.is_some() {
                    "acts on an outdated message".into()
                } else {
                    self.fact(*node, fact, Tense::Present)
                };
                Worded { sentence: deed + &earlier.unwrap_or_default(), label }
            }
            Finding::Overloaded { node, queue_max, attempts_tenths } => {
                let queued = text::counted(*queue_max, "messages");
                let mut sentence = format!(
                    "{} was overloaded while clients waited, with up to {queued} in its queue",
                    name(node)
                );
                if *attempts_tenths >= 12 {
                    let attempts = *attempts_tenths as f64 / 10.0;
                    sentence += &format!(
                        ". Retries added to the load: clients sent each request {attempts:.1} times on average"
                    );
                }
                worded(sentence, "is overloaded")
            }
            Finding::NoLeader { role, takeovers: 0 } => worded(
                format!(
                    "No node took over as {}, so there was none to serve the requests",
                    title(role)
                ),
                "",
            ),
            Finding::NoLeader { role, takeovers } => worded(
                format!("A new {} took over {takeovers} times while clients waited", title(role)),
                "",
            ),
            Finding::Retried { node, receiver, operation, attempts } => worded(
                format!(
                    "{} was behind with its work, and retries added to it: {} sent {} {attempts} times",
                    name(receiver),
                    name(node),
                    what(operation)
                ),
                "retries while the callee is behind",
            ),
            Finding::Refused { node, operation } => worded(
                format!(
                    "{} turned requests such as {} away at once, without trying to serve them",
                    name(node),
                    what(operation)
                ),
                "refuses without trying",
            ),
            Finding::CalledTwice { node, kind, has_replied, changed } => {
                let difference = changed.as_ref().map_or(String::new(), |field| {
                    format!(", but with a different `{}`", text::label(field))
                });
                let loss = if *has_replied { "" } else { ". No reply to the first call got back" };
                let sentence = format!(
                    "{} received {} twice with the same key and numbers{difference}{loss}",
                    name(node),
                    text::label(kind)
                );
                worded(sentence, "")
            }
            Finding::Lacked { node, change } => worded(
                format!(
                    "{} had received {}, but lacked that change later",
                    name(node),
                    what(change)
                ),
                "",
            ),
            Finding::Stopped { node, change, next } => worded(
                format!(
                    "{} got as far as {}, but Wrack saw no message take that change on to {}",
                    what(change),
                    name(node),
                    name(next)
                ),
                "",
            ),
            Finding::Reached { nodes, change } => {
                let names = text::list(&Vec::from_iter(nodes.iter().map(name)));
                worded(format!("{} reached {names} before it went missing", what(change)), "")
            }
            Finding::Unanswered { node, callee, operation } => worded(
                format!(
                    "{} passed requests such as {} on to {} and got a reply, but the clients got no result in time",
                    name(node),
                    what(operation),
                    name(callee)
                ),
                "",
            ),
            Finding::Stuck { node, operation } => worded(
                format!(
                    "Requests such as {} got as far as {}, but no result came back in time",
                    what(operation),
                    name(node)
                ),
                "",
            ),
        }
    }
}
