//! Mechanisms of too much work: full queues, backlogs and retries.

use std::collections::BTreeMap;

use wrack_history::NodeIndex;
use wrack_history::capacity::Overload;
use wrack_history::duration::SECOND;
use wrack_history::mechanism::Mechanism;
use wrack_history::served::due;
use wrack_metrics::MetricSources;

use super::harm::{Span, attempts};
use super::{Miss, Subject};

/// A smaller backlog can be a random burst.
const BACKLOG_MIN: u64 = 20;
/// From this utilisation on, in millionths, requests spend longer in the queue than with a worker.
const BUSY_MIN: u32 = 700_000;

impl Miss<'_> {
    pub(super) fn overload(&self) -> Option<Mechanism> {
        let mut overloaded = self.run.usage.busiest();
        overloaded.retain(|usage| {
            let spans = Vec::from_iter(usage.overloads.iter().map(span_of));
            self.harm.is_majority(self.harm.count_in_any(&spans))
        });
        let Some(busiest) = overloaded.first() else { return self.steady_load() };
        let overloads = busiest.overloads.iter();
        Some(Mechanism::Overloaded {
            node: busiest.node,
            overload: *overloads.max_by_key(|overload| self.harm.count_in(span_of(overload)))?,
            others: overloaded.len() as u32 - 1,
        })
    }

    /// A node that is busy enough for queues to form all the time, although it keeps catching up.
    fn steady_load(&self) -> Option<Mechanism> {
        let busiest = *self.run.usage.busiest().first()?;
        let is_busy = busiest.total.utilisation_per_million() >= BUSY_MIN || busiest.total.shed > 0;
        let overload = Overload { from_ns: 0, total: busiest.total };
        (is_busy && self.fault.is_none()).then_some(Mechanism::Overloaded {
            node: busiest.node,
            overload,
            others: 0,
        })
    }

    pub(super) fn client_retries(&self) -> Option<Mechanism> {
        let span = self.harm.span()?;
        let requests = due(self.run).filter(|request| span.contains(request.at_ns));
        retries(&Vec::from_iter(requests.map(|request| attempts(&request))), None)
    }

    /// Other nodes sent the same message about one request to the overloaded node again and again.
    pub(super) fn internal_retries(
        &self,
        node: NodeIndex,
        overload: &Overload,
    ) -> Option<Mechanism> {
        let mut copies = BTreeMap::<_, u64>::new();
        for (event, message) in self.messages_sent(span_of(overload))? {
            let is_from_server = self.reach.servers().contains(&event.node);
            if let [operation] = message.operations[..]
                && event.peer == node
                && is_from_server
            {
                *copies.entry((event.node, message.kind, operation)).or_default() += 1;
            }
        }
        retries(&Vec::from_iter(copies.into_values()), Some(node))
    }

    pub(super) fn backlog(&self) -> Option<Mechanism> {
        if Subject::of(self.metric) != Subject::Queues {
            return None;
        }
        let sources = MetricSources::new(self.run, self.facts);
        let metric = if self.metric == "drain-time" { "backlog" } else { self.metric };
        let levels = sources.waiting(metric).values;
        let &(to_ns, peak) = levels.iter().max_by_key(|(_, level)| *level)?;
        let &(from_ns, _) =
            levels.iter().rfind(|(ns, level)| *ns < to_ns && *level <= peak / 20)?;
        let growth = Span { from_ns, to_ns };
        if peak < BACKLOG_MIN || growth.length_ns() < SECOND {
            return None;
        }
        // A queue that is emptied at intervals reaches about the same peak many times.
        let is_drained = |(ns, level): &&(u64, u64)| *ns > to_ns && *level <= peak / 20;
        let drained_ns = levels.iter().find(is_drained).map_or(u64::MAX, |(ns, _)| *ns);
        if !self.harm.is_mostly_in(Span { from_ns, to_ns: drained_ns }) {
            return None;
        }
        let delays = sources.delays(metric);
        let arrived = delays.iter().filter(|delay| growth.contains(delay.from_ns));
        let processed =
            delays.iter().filter(|delay| delay.to_ns.is_some_and(|ns| growth.contains(ns)));
        Some(Mechanism::Backlog {
            arrived: arrived.count() as u64,
            processed: processed.count() as u64,
            length_ns: growth.length_ns(),
            peak,
        })
    }
}

fn span_of(overload: &Overload) -> Span {
    Span { from_ns: overload.from_ns, to_ns: overload.to_ns() }
}

/// The retries, if they added at least half to the load. `counts` has the attempts of each request.
fn retries(counts: &[u64], receiver: Option<NodeIndex>) -> Option<Mechanism> {
    let requests = counts.len() as u64;
    let attempts: u64 = counts.iter().sum();
    (requests > 0 && 2 * attempts >= 3 * requests).then_some(Mechanism::Retries {
        requests,
        attempts,
        receiver,
    })
}
