//! Watches: what etcd promises about their events.
//!
//! A watch *covers* the revisions from its first one to that of its last response. It must receive
//! exactly the changes of its keys in these revisions, and none twice. Revisions ascend, none is
//! split between responses, and no event follows a progress notification that included it.
//! Source: etcd's documentation, "API guarantees", and `tests/robustness/validate/watch.go`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use wrack_history::sort::OrderBy;
use wrack_history::{Operation, Outcome, SmolStr, duration};

use super::state::Change;
use super::{Ask, Etcd, Small, State, Step};
use crate::sequential::{Effect, Model};

/// A write or a deletion of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Event {
    pub revision: i64,
    pub key: u32,
    pub value: Option<u32>,
}

impl Event {
    fn of(change: &Change) -> Self {
        Self { revision: change.revision, key: change.key, value: change.value }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Response {
    Events(Vec<Event>),
    /// All events up to this revision were sent.
    Progress(i64),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Watch {
    pub key: SmolStr,
    pub is_prefix: bool,
    /// The requested first revision; 0 if the first response shows it.
    pub since: i64,
    pub responses: Vec<Response>,
}

impl Watch {
    pub fn events(&self) -> impl Iterator<Item = Event> {
        self.responses.iter().flat_map(|response| match response {
            Response::Events(events) => events.iter().copied(),
            Response::Progress(_) => [].iter().copied(),
        })
    }

    fn covered(&self) -> RangeInclusive<i64> {
        let ends = || {
            self.responses.iter().filter_map(|response| match response {
                Response::Events(events) => {
                    Some((events.first()?.revision, events.last()?.revision))
                }
                Response::Progress(revision) => Some((revision.saturating_add(1), *revision)),
            })
        };
        let first =
            ends().next().filter(|_| self.since == 0).map_or(self.since, |(first, _)| first);
        first..=ends().next_back().map_or(-1, |(_, last)| last)
    }

    fn selects(&self, name: &str) -> bool {
        if self.is_prefix { name.starts_with(self.key.as_str()) } else { name == self.key }
    }
}

impl Etcd {
    /// Whether a store in this state can have sent the responses of a watch.
    pub(super) fn has_sent(&self, state: &State, watch: &Watch) -> bool {
        let covered = watch.covered();
        if state.revision < *covered.end() || self.disorder(watch).is_some() {
            return false;
        }
        let changes = state.changes().take_while(|change| change.revision >= *covered.start());
        let changes = changes.map(Event::of);
        let due: BTreeSet<Event> =
            changes.filter(|one| self.is_due(watch, &covered, one)).collect();
        due == watch.events().collect()
    }

    fn is_due(&self, watch: &Watch, covered: &RangeInclusive<i64>, event: &Event) -> bool {
        covered.contains(&event.revision) && watch.selects(&self.names[event.key as usize])
    }

    /// The first promise that the responses of a watch break by themselves, as a predicate.
    fn disorder(&self, watch: &Watch) -> Option<String> {
        let mut received = BTreeSet::new();
        let (mut last, mut progress) = (0, 0);
        for response in &watch.responses {
            let events = match response {
                Response::Events(events) => events,
                Response::Progress(revision) if *revision < last.max(progress) => {
                    let last = last.max(progress);
                    return Some(format!(
                        "is not bookmarkable: it was notified of revision {revision} after revision {last}"
                    ));
                }
                Response::Progress(revision) => {
                    progress = *revision;
                    continue;
                }
            };
            for (position, event) in events.iter().enumerate() {
                let revision = event.revision;
                let (promise, how) = match () {
                    () if !watch.selects(&self.names[event.key as usize])
                        || revision < watch.since =>
                    {
                        ("is not filtered", ", which it did not ask for".to_owned())
                    }
                    () if !received.insert((revision, event.key)) => {
                        ("is not unique", " twice".into())
                    }
                    () if revision < last => ("is not ordered", format!(" after revision {last}")),
                    () if revision <= progress => (
                        "is not bookmarkable",
                        format!(" after the notification of revision {progress}"),
                    ),
                    () if revision == last && position == 0 => (
                        "is not atomic",
                        " in another response than the rest of the revision".into(),
                    ),
                    () => {
                        last = revision;
                        continue;
                    }
                };
                return Some(format!("{promise}: it received {}{how}", self.words(event)));
            }
        }
        None
    }

    fn words(&self, Event { revision, key, value }: &Event) -> String {
        let key = &self.names[*key as usize];
        match value {
            Some(value) => {
                format!("the put of {} to {key} at revision {revision}", self.values.value(*value))
            }
            None => format!("the deletion of {key} at revision {revision}"),
        }
    }
}

/// A watch that breaks a promise in every order of the operations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokenWatch {
    /// The watch, the promise and the event, as a sentence that stops before the contradicting operation.
    pub words: String,
    /// The positions of the watch and of the operation that contradicts it, if there is one.
    pub operations: Vec<usize>,
}

/// The first watch that contradicts itself or the changes that results report. This needs no search,
/// but finds no contradiction that depends on operations with unknown outcome.
pub fn broken_watch(operations: &[&Operation]) -> Option<BrokenWatch> {
    operations.iter().find(|operation| operation.function == "watch")?;
    let known = Known::of(operations)?;
    known.steps.iter().find_map(|(position, step)| {
        let Ask::Watch(watch) = &step.ask else { return None };
        let disorder = known.model.disorder(watch).map(|words| (words, None));
        let (words, other) =
            disorder.or_else(|| known.invented(watch)).or_else(|| known.missed(watch))?;
        let what = if watch.is_prefix { "the prefix " } else { "" };
        let words = format!(
            "the watch of {what}\"{}\" from revision {}, last answered at {}, {words}",
            watch.key,
            watch.covered().start(),
            duration::seconds(operations[*position].complete.ns),
        );
        Some(BrokenWatch { words, operations: [*position].into_iter().chain(other).collect() })
    })
}

/// What a watch breaks, as a predicate. If it names an operation, it ends before the name.
type Breach = (String, Option<usize>);

/// What the results of a history show about its revisions.
struct Known {
    model: Etcd,
    /// The steps with the positions of their operations.
    steps: Vec<(usize, Step)>,
    /// Each change with an operation that reports it.
    changes: BTreeMap<Event, usize>,
    /// For each revision that an ok transaction created, its place in `steps`.
    makers: BTreeMap<i64, usize>,
    /// The keys and values of all puts.
    puts: BTreeSet<(u32, Option<u32>)>,
}

impl Known {
    /// `None` if the model refuses an operation, or if two transactions created the same revision,
    /// which is not the fault of a watch.
    fn of(operations: &[&Operation]) -> Option<Self> {
        let mut model = Etcd::default();
        let happened =
            operations.iter().enumerate().filter(|(_, one)| one.outcome != Outcome::Fail);
        let steps = happened.map(|(position, one)| Some((position, model.compile(one).ok()?)));
        let steps: Vec<(usize, Step)> = steps.collect::<Option<_>>()?;
        let (mut changes, mut makers, mut puts) =
            (BTreeMap::new(), BTreeMap::new(), BTreeSet::new());
        for (place, (position, step)) in steps.iter().enumerate() {
            let made = step.made();
            if made.first().is_some_and(|first| makers.insert(first.revision, place).is_some()) {
                return None;
            }
            changes.extend(made.into_iter().map(|change| (change, *position)));
            step.seen()
                .into_iter()
                .for_each(|change| _ = changes.entry(change).or_insert(*position));
            if let Ask::Transaction { on_success, on_failure, .. } = &step.ask {
                puts.extend(on_success.iter().chain(on_failure).filter_map(put));
            }
        }
        let mut known = Self { model, steps, changes, makers, puts };
        known.replay();
        Some(known)
    }

    /// Adds the changes of leases, which no result reports. If every outcome is known, executing the
    /// requests in order of their revisions shows them.
    fn replay(&mut self) {
        let changes = self.steps.iter().filter(|(_, step)| self.model.effect(step) != Effect::None);
        let ordered =
            changes.map(|(position, step)| Some((step.answer.as_ref()?.revision, *position, step)));
        let Some(mut ordered) = ordered.collect::<Option<Vec<_>>>() else { return };
        ordered.order_by(|(revision, position, _)| (*revision, *position));
        // Without the changes that results report, so that a wrong event does not stop the replay.
        let model = Etcd { told: Default::default(), ..self.model.clone() };
        let mut state = State::empty();
        for same in ordered.chunk_by(|one, next| one.0 == next.0) {
            // One request creates the revision, and all others that return it come after that one.
            let steps = same
                .iter()
                .filter_map(|(_, position, step)| Some((*position, model.step(&state, step)?)));
            let mut creating = steps.filter(|(_, next)| next.revision > state.revision);
            match (creating.next(), creating.next()) {
                (Some((position, next)), None) => {
                    let made = next.changes().take_while(|change| change.revision == next.revision);
                    let made = made.map(Event::of);
                    self.changes.extend(made.map(|change| (change, position)));
                    state = next;
                }
                (None, _) if same[0].0 == state.revision => (),
                _ => return,
            }
            for (.., step) in same {
                let is_granted = |lease| same.iter().any(|(.., one)| one.ask == Ask::Grant(lease));
                match step.ask {
                    Ask::Grant(lease) => state.grant(lease),
                    // Revisions do not show which of the two came first.
                    Ask::Revoke(lease) if is_granted(lease) => return,
                    Ask::Revoke(lease) => state.revoke(lease),
                    _ => (),
                }
            }
        }
    }

    fn invented(&self, watch: &Watch) -> Option<Breach> {
        watch.events().find_map(|event| {
            let received = || format!("is not reliable: it received {}", self.model.words(&event));
            if event.value.is_some() && !self.puts.contains(&(event.key, event.value)) {
                return Some((format!("{}, which no client requested", received()), None));
            }
            let (position, step) = &self.steps[*self.makers.get(&event.revision)?];
            let is_put = |(small, _)| put(small) == Some((event.key, event.value));
            let is_made = step.made().contains(&event) || step.executed().any(is_put);
            (!is_made)
                .then(|| (format!("{}, which is not a change of ", received()), Some(*position)))
        })
    }

    fn missed(&self, watch: &Watch) -> Option<Breach> {
        let covered = watch.covered();
        let received: BTreeSet<Event> = watch.events().collect();
        let changes =
            self.changes.range(Event { revision: *covered.start(), key: 0, value: None }..);
        let mut changes = changes.take_while(|(change, _)| change.revision <= *covered.end());
        let (change, position) = changes.find(|(change, _)| {
            self.model.is_due(watch, &covered, change) && !received.contains(change)
        })?;
        let (last, change) = (covered.end(), self.model.words(change));
        let words =
            format!("is not reliable: it reached revision {last} without {change}, known from ");
        Some((words, Some(*position)))
    }
}

fn put(small: &Small) -> Option<(u32, Option<u32>)> {
    match small {
        Small::Put { key, value, .. } => Some((*key, Some(*value))),
        Small::Delete(_) | Small::Range(_) => None,
    }
}
