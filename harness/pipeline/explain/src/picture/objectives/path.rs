//! Finds out where the bad requests or changes of an SLO went.
//!
//! One rerun traces the time around a few of them, and around some good ones for contrast. Each gets its critical path as a
//! [`Waterfall`], and those with the same longest wait or error form a group. Only messages, facts and syncs are read, so this
//! works for every design.

mod calls;
mod steps;
mod tracer;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use wrack_history::call_graph::{CallError, CallSample, PartType, TaskSpan};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::mechanism::{PathSummary, TimeSpent};
use wrack_history::sort::OrderBy;
use wrack_history::waterfall::{Span, Subject, Wait, WaitKind, Waterfall};
use wrack_history::{Fact, NodeIndex, Run, answer};
use wrack_metrics::{Contributor, ContributorKind};
use wrack_runner::{Case, excerpt};

use super::harm::{Harm, Period};
use crate::narrator::Timeline;
use crate::rerun::Traced;
use crate::slice::flow::operations_of;
use tracer::Tracer;

const BAD_SAMPLES: usize = 11;
const GOOD_SAMPLES: usize = 3;
/// At the run's average rate, the traced windows hold at most this many messages.
const MESSAGES_MAX: u64 = 200_000;
/// The trace begins and ends up to this long before and after a request.
const MARGIN_NS_MAX: u64 = 2 * SECOND;
/// A request that failed sooner than this was refused, whatever it waited for before.
const LONG_WAIT_NS: u64 = 100 * MILLISECOND;

/// A few bad requests or changes, some good ones for contrast, and the trace around them.
pub(super) struct Sample<'a> {
    bad: Vec<&'a Contributor>,
    good: Vec<&'a Contributor>,
    pub traced: Traced,
}

/// The paths that bad requests or changes took.
pub(super) struct Paths<'a> {
    pub tracer: Tracer<'a>,
    /// The most common path, and a second one if at least a quarter took it.
    pub summaries: Vec<PathSummary>,
    /// The one of median length among those on the most common path.
    pub typical: Waterfall,
}

/// Collects the spans of one waterfall.
struct Walk<'a> {
    tracer: &'a Tracer<'a>,
    operation: Option<u64>,
    /// The nodes of a store, if a write is followed to its replica. What other parts send to it has no bearing on that.
    store: Option<Range<NodeIndex>>,
    spans: Vec<Span>,
}

/// The depth of spans, and the time to which they are clipped.
#[derive(Clone, Copy)]
struct Frame {
    depth: u8,
    period: Period,
}

impl<'a> Sample<'a> {
    /// `None` if no bad request or change could be traced.
    pub fn trace(case: Case<'_>, run: &Run, harm: &'a Harm<'_>) -> Option<Self> {
        let mut bad = spread(&Vec::from_iter(&harm.bad), BAD_SAMPLES);
        let mut good = contrast(run, harm, &bad);
        let affordable_ns = (run.phases.end_ns / run.messages.max(1)).saturating_mul(MESSAGES_MAX);
        let mut windows = Vec::new();
        let mut fits = |one: &&Contributor| {
            let is_change = matches!(one.kind, ContributorKind::Change(_));
            let after_ns = if is_change { 0 } else { margin_ns(Period::of(one)) };
            // Earlier calls show why a breaker was open, or why no replica was in rotation.
            let needs_earlier_calls = run.call_graph.is_some() && !one.has_succeeded;
            let before_ns = if needs_earlier_calls { MARGIN_NS_MAX } else { after_ns };
            let window = (one.from_ns.saturating_sub(before_ns), one.to_ns + after_ns);
            let wider = excerpt::joined(windows.iter().copied().chain([window]).collect());
            let fits =
                wider.iter().map(|(from_ns, to_ns)| to_ns - from_ns).sum::<u64>() <= affordable_ns;
            if fits {
                windows = wider;
            }
            fits
        };
        bad.retain(&mut fits);
        bad.first()?;
        good.retain(&mut fits);
        Some(Self { bad, good, traced: Traced::record(case, run, windows)? })
    }
}

impl<'a> Paths<'a> {
    /// The timeline is that of the sample's trace. `None` if no bad request or change could be followed.
    pub fn follow(
        sample: &'a Sample<'_>,
        timeline: &'a Timeline<'a>,
        harm: &Harm<'_>,
    ) -> Option<Self> {
        let run = timeline.run;
        let tracer = Tracer::new(&sample.traced, timeline);
        let follow = |all: &[&Contributor]| {
            Vec::from_iter(all.iter().filter_map(|one| Walk::follow(&tracer, harm, one)))
        };
        let good = follow(&sample.good);
        let bad = follow(&sample.bad);
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for waterfall in &bad {
            let summary = summarise(run, waterfall, &good);
            let main = summary.waits.first().map(|spent| &spent.wait).or(summary.refusal.as_ref());
            groups
                .entry(main.map(|wait| likeness(run, wait)))
                .or_default()
                .push((summary, waterfall));
        }
        let mut groups = Vec::from_iter(groups.into_values());
        groups.order_by(|group| Reverse(group.len()));
        groups.retain(|group| 4 * group.len() >= bad.len());
        let mut typical = Vec::new();
        for mut group in groups.into_iter().take(2) {
            group.order_by(|(summary, _)| summary.length_ns);
            let is_majority = 2 * group.len() > bad.len();
            let (summary, waterfall) = group.swap_remove(group.len() / 2);
            let refuser = |summary: &PathSummary| summary.refusal.as_ref().map(|wait| wait.node);
            let has_other_refusers =
                group.iter().any(|(other, _)| refuser(other) != refuser(&summary));
            typical.push((PathSummary { is_majority, has_other_refusers, ..summary }, waterfall));
        }
        let summaries = typical.iter().map(|(summary, _)| summary.clone()).collect();
        let typical = typical.first()?.1.clone();
        Some(Self { tracer, summaries, typical })
    }

    /// The longest wait on the most common path, and the error that ended it.
    pub fn suspects(&self) -> impl Iterator<Item = &Wait> {
        let main = &self.summaries[0];
        main.waits.first().map(|spent| &spent.wait).into_iter().chain(&main.refusal)
    }

    /// The last call of a node to the part of its peer that was sent and failed, even if the trace does not have it.
    pub(crate) fn last_failed_call(&self, wait: &Wait) -> Option<&CallSample> {
        let graph = self.tracer.run.call_graph.as_ref()?;
        let logs = graph.calls.iter().filter(|log| graph.parts[log.to].nodes.contains(&wait.peer));
        logs.flat_map(|log| &log.samples).rfind(|call| {
            call.link.is_some_and(|[caller, _]| caller == wait.node)
                && call.attempts > 0
                && call.error.is_some_and(|error| error != CallError::BreakerOpen)
                && call.end_ns <= self.typical.to_ns
        })
    }

    /// Where the latest call of a node to the part of its peer failed, or else, if any call will do, where the longest recent one spent its time.
    pub(crate) fn earlier_call(
        &self,
        wait: &Wait,
        must_have_failed: bool,
    ) -> Option<(&TaskSpan, Wait)> {
        let tracer = &self.tracer;
        let parts = &tracer.run.call_graph.as_ref()?.parts;
        let callee = parts.iter().find(|part| part.nodes.contains(&wait.peer))?;
        let mut calls = Vec::from_iter(tracer.tasks.iter().filter(|task| {
            matches!(task.wait.kind, WaitKind::Call(_))
                && task.wait.node == wait.node
                && callee.nodes.contains(&task.wait.peer)
                && task.to_ns <= self.typical.to_ns
                && tracer.flow.covers(task.from_ns, task.to_ns)
        }));
        calls.order_by(|task| {
            // Quick calls pass through a pool that slow ones fill.
            let fills_pool = !must_have_failed && task.to_ns + SECOND >= self.typical.from_ns;
            Reverse((fills_pool.then_some(task.to_ns - task.from_ns), task.to_ns))
        });
        calls.into_iter().take(BAD_SAMPLES).find_map(|task| {
            let period = Period { from_ns: task.from_ns, to_ns: task.to_ns };
            let mut walk = Walk { tracer, operation: None, store: None, spans: Vec::new() };
            let is_answered = walk.task(task, Frame { depth: 0, period }).is_some();
            let is_served =
                is_answered && !walk.spans.iter().any(|span| span.wait.kind.is_failure());
            if is_served && must_have_failed {
                return None;
            }
            let summary =
                summarise(tracer.run, &walk.finish(Subject::Call { is_served }, period)?, &[]);
            let longest = summary.waits.into_iter().next().map(|spent| spent.wait);
            // An error counts against a callee however long the call took. A pool only cares about the time.
            let fate = if must_have_failed {
                summary.refusal.or(longest)
            } else {
                longest.or(summary.refusal)
            };
            Some((task, fate?))
        })
    }
}

impl<'a> Walk<'a> {
    fn follow(tracer: &'a Tracer<'a>, harm: &Harm<'_>, one: &Contributor) -> Option<Waterfall> {
        let period = Period::of(one);
        let frame = Frame { depth: 0, period };
        let is_served = one.has_succeeded;
        let mut walk = Self { tracer, operation: None, store: None, spans: Vec::new() };
        let subject = match one.kind {
            ContributorKind::Request(_) => {
                let run = tracer.run;
                let operation = harm.operation(one)?;
                let client = harm.client(one)?;
                let patience =
                    run.demand.as_ref()?.clients.get(operation.client(run.clients) as usize)?;
                walk.operation = Some(operation.id);
                walk.attempts(client, patience.timeout_ns, frame);
                if operation
                    .details
                    .as_ref()
                    .is_some_and(|all| all.error.as_deref() == Some(answer::SHED))
                {
                    walk.fail(WaitKind::Failed(CallError::Shed).at(client), frame, period.to_ns);
                }
                Subject::Request { function: operation.function.clone(), is_served }
            }
            ContributorKind::Call => {
                let mut last = tracer.tasks.iter().filter(|task| task.to_ns == period.to_ns);
                let last = last.find(|last| {
                    tracer.tasks_of(last.served).iter().any(|first| {
                        first.from_ns == period.from_ns && first.wait.node == last.wait.node
                    })
                })?;
                walk.tasks(last.served, last.wait.node, frame);
                Subject::Call { is_served }
            }
            ContributorKind::Change(replica) => {
                walk.change(replica, one.has_succeeded, frame)?;
                Subject::Change
            }
        };
        walk.finish(subject, period)
    }

    /// The facts at the start and the end of a change tell its operation and its nodes.
    fn change(
        &mut self,
        replica: Option<NodeIndex>,
        has_arrived: bool,
        frame: Frame,
    ) -> Option<()> {
        let tracer = self.tracer;
        let flow = &tracer.flow;
        let first_facts = || flow.facts_at(frame.period.from_ns);
        let origin = flow[first_facts().next()?.0].node;
        self.operation = first_facts().flat_map(|(_, fact)| operations_of(fact)).next();
        if has_arrived {
            let mut arrivals = flow.facts_at(frame.period.to_ns).map(|(step, _)| step);
            let arrival =
                arrivals.find(|step| replica.is_none_or(|node| node == flow[*step].node))?;
            let mut parts = tracer.run.call_graph.iter().flat_map(|graph| &graph.parts);
            let store = parts.find(|part| {
                part.kind == PartType::Store
                    && [origin, flow[arrival].node].iter().all(|node| part.nodes.contains(node))
            });
            self.store =
                store.filter(|_| origin != flow[arrival].node).map(|part| part.nodes.clone());
            // Before its last delivery, an event was not at the consumer, whatever that worked on.
            let delivery = self.last_delivery(arrival);
            let delivered_ns = delivery.map_or(0, |message| flow.sent_ns(message));
            self.back_from((arrival, None), frame.clip(delivered_ns, u64::MAX));
            if let Some(message) = delivery {
                self.back_from((flow[message].sent, delivery), frame.clip(0, delivered_ns));
            }
            self.blame_stopped_receiver(flow[arrival].node);
            return Some(());
        }
        let stopped = replica.filter(|node| tracer.stopped(*node, frame.period).is_some());
        // In an architecture, an event that has left its store is in the queue that last reported it.
        let noted =
            self.operation.filter(|_| tracer.run.call_graph.is_some()).and_then(|operation| {
                let queued =
                    flow.noting(operation).filter(|(_, fact)| matches!(fact, Fact::Queued { .. }));
                queued.map(|(step, _)| step).rfind(|step| flow[*step].node != origin)
            });
        if let Some(step) = noted.filter(|step| frame.period.contains(flow[*step].ns)) {
            self.back_from((step, None), frame.clip(0, flow[step].ns));
            let rest = frame.clip(flow[step].ns, u64::MAX);
            self.push(WaitKind::Held.at(flow[step].node), rest, rest.period);
            return Some(());
        }
        self.idle(WaitKind::Held.at(stopped.unwrap_or(origin)), None, frame, frame.period);
        // Nothing shows that the change is still at its origin.
        if self.spans.iter().all(|span| span.wait.kind == WaitKind::Held) {
            return None;
        }
        Some(())
    }

    /// While the receiver of a change is stopped, the nodes before it only retry, so their timers do not decide the wait.
    fn blame_stopped_receiver(&mut self, receiver: NodeIndex) {
        for span in self.spans.iter_mut().filter(|span| span.wait.kind == WaitKind::Timer) {
            let period = Period { from_ns: span.from_ns, to_ns: span.to_ns };
            if let Some(absence) = self.tracer.stopped(receiver, period) {
                span.wait = WaitKind::Stopped(absence).at(receiver);
            }
        }
    }

    fn push(&mut self, wait: Wait, frame: Frame, period: Period) {
        let Period { from_ns, to_ns } = frame.period.clip(period.from_ns, period.to_ns);
        if from_ns < to_ns {
            self.spans.push(Span::new(wait, frame.depth, from_ns, to_ns));
        }
    }

    fn fail(&mut self, failure: Wait, frame: Frame, ns: u64) {
        self.spans.push(Span::new(failure, frame.depth, ns, ns));
    }

    fn finish(mut self, subject: Subject, Period { from_ns, to_ns }: Period) -> Option<Waterfall> {
        self.spans.order_by(|span| (span.from_ns, !span.wait.kind.is_failure(), span.depth));
        (!self.spans.is_empty()).then_some(Waterfall { subject, from_ns, to_ns, spans: self.spans })
    }
}

impl Frame {
    fn clip(self, from_ns: u64, to_ns: u64) -> Self {
        Self { period: self.period.clip(from_ns, to_ns), ..self }
    }

    fn inside(self) -> Self {
        Self { depth: self.depth.saturating_add(1), ..self }
    }
}

fn margin_ns(period: Period) -> u64 {
    period.length_ns().min(MARGIN_NS_MAX)
}

/// Up to this many, evenly spread. The middle ones come first, in case not all can be traced.
fn spread<'a>(all: &[&'a Contributor], count: usize) -> Vec<&'a Contributor> {
    let count = count.min(all.len());
    let mut positions =
        Vec::from_iter((0..count).map(|number| (2 * number + 1) * all.len() / (2 * count)));
    positions.order_by(|position| position.abs_diff(all.len() / 2));
    positions.into_iter().map(|position| all[position]).collect()
}

/// Good contributors with the functions of the bad ones, from before the first fault if there are enough.
fn contrast<'a>(run: &Run, harm: &'a Harm<'_>, bad: &[&Contributor]) -> Vec<&'a Contributor> {
    let function = |one: &Contributor| harm.operation(one).map(|operation| &operation.function);
    let calm_ns = run.first_fault_ns().unwrap_or(u64::MAX);
    let mut chosen = Vec::new();
    for wanted in BTreeSet::from_iter(bad.iter().map(|one| function(one))) {
        let mut good = Vec::from_iter(
            harm.good.iter().filter(|one| one.has_succeeded && function(one) == wanted),
        );
        if good.iter().filter(|one| one.to_ns < calm_ns).count() >= GOOD_SAMPLES {
            good.retain(|one| one.to_ns < calm_ns);
        }
        chosen.extend(spread(&good, GOOD_SAMPLES));
    }
    chosen
}

/// The longest waits of a waterfall, and the error at its root.
fn summarise(run: &Run, waterfall: &Waterfall, good: &[Waterfall]) -> PathSummary {
    let length_ns = waterfall.length_ns();
    let function = |subject: &Subject| match subject {
        Subject::Request { function, .. } => Some(function.clone()),
        _ => None,
    };
    let usual_ns = |wait: &Wait| {
        let alike =
            good.iter().filter(|other| function(&other.subject) == function(&waterfall.subject));
        let mut times = Vec::from_iter(alike.map(|other| {
            let same =
                other.spans.iter().filter(|span| likeness(run, &span.wait) == likeness(run, wait));
            same.map(|span| span.spent_ns).sum::<u64>()
        }));
        times.sort_unstable();
        times.get(times.len() / 2).copied()
    };
    let mut totals = BTreeMap::new();
    for Span { wait, spent_ns, count, .. } in &waterfall.spans {
        let link = (wait.node.min(wait.peer), wait.node.max(wait.peer));
        if !matches!(wait.kind, WaitKind::Call(_)) && *spent_ns > 0 {
            let total = totals.entry((&wait.kind, link)).or_insert_with(|| TimeSpent {
                wait: wait.clone(),
                ns: 0,
                usual_ns: usual_ns(wait),
                count: 0,
            });
            total.ns += spent_ns;
            total.count += count;
        }
    }
    let mut waits = Vec::from_iter(totals.into_values());
    // What got longer matters more than what is always long.
    let has_grown =
        |spent: &TimeSpent| 4 * spent.ns.saturating_sub(spent.usual_ns.unwrap_or(0)) >= length_ns;
    waits.order_by(|spent| Reverse((has_grown(spent), spent.ns)));
    let is_served = !matches!(
        waterfall.subject,
        Subject::Request { is_served: false, .. } | Subject::Call { is_served: false }
    );
    let has_backed_off = waits.first().is_some_and(|spent| spent.wait.kind == WaitKind::Backoff);
    let failures =
        || waterfall.spans.iter().map(|span| &span.wait).filter(|wait| wait.kind.is_failure());
    // Redirects are the root of a failure only if no node that they led to gave a reason.
    let failure = failures()
        .rfind(|wait| wait.kind != WaitKind::Redirected)
        .or_else(|| failures().next_back());
    // A long wait explains a timeout. Without one, the timeout itself is too short.
    let is_long = |spent: &TimeSpent| {
        3 * spent.ns >= length_ns
            && spent.usual_ns.is_none_or(|ns| spent.ns / u64::from(spent.count.max(1)) > 2 * ns)
    };
    let has_long_wait = run.call_graph.is_none() || waits.first().is_some_and(is_long);
    let refusal = failure.filter(|failure| {
        !(has_long_wait && failure.kind == WaitKind::Failed(CallError::Timeout))
            && (!is_served || has_backed_off)
    });
    if refusal.is_some() {
        waits.retain(|spent| {
            spent.wait.kind != WaitKind::Backoff && spent.ns >= LONG_WAIT_NS && has_grown(spent)
        });
    }
    let count = if waits.get(1).is_some_and(has_grown) { 2 } else { 1 };
    waits.truncate(count);
    let subject = waterfall.subject.clone();
    PathSummary {
        subject,
        length_ns,
        waits,
        refusal: refusal.cloned(),
        is_majority: false,
        has_other_refusers: false,
    }
}

/// What two waits have in common if they differ only in the replicas at which they were. A link between regions is
/// unlike a link within one.
fn likeness<'a>(run: &'a Run, wait: &Wait) -> (WaitKind, BTreeSet<&'a str>, bool) {
    let stem = |node: NodeIndex| {
        run.nodes[usize::from(node)].trim_end_matches(|letter: char| letter.is_ascii_digit())
    };
    let regions = run.regions.by_member();
    let region = |node: NodeIndex| regions.get(run.nodes[usize::from(node)].as_str());
    let crosses_regions = wait.kind == WaitKind::Network && region(wait.node) != region(wait.peer);
    (wait.kind.clone(), [wait.node, wait.peer].map(stem).into(), crosses_regions)
}
