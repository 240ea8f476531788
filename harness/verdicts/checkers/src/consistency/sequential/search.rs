//! A search over the progress of all processes.
//!
//! A configuration consists of the position of each process and the state of each key. Two rules
//! reduce the search. A legal read is taken at once, because it changes nothing and only lets its
//! process continue. If values are unique, no write replaces a value that a process has yet to
//! read. The search remembers configurations that led to no order.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::{AnyModel, Effect, Model, ModelError, Specification};
use wrack_history::{Operation, Outcome};

use crate::Evidence;
use crate::support::unique::{Source, Unique};

pub(super) enum Answer {
    Order,
    Stuck(Stuck),
    Unknown(String),
}

/// The longest valid beginning of an order.
pub(super) struct Stuck {
    pub done: usize,
    pub all: usize,
    /// The operations that could not follow, by position in the history.
    pub next: Vec<u32>,
}

/// The memory limit for known configurations, in bytes.
const BYTES_MAX: u64 = 512 << 20;

/// Searches for an order of the whole history. In the sessions `clients`, each process follows the
/// ok operations of the earlier ones.
///
/// Errors: an unknown model, or an operation that the model does not accept.
pub(super) fn search(
    evidence: &Evidence<'_>,
    unique: Option<&Unique<'_>>,
    clients: &FxHashSet<u32>,
) -> Result<Answer, String> {
    let mut search = Search::new(evidence, clients).map_err(|error| error.to_string())?;
    if let Some(unique) = unique {
        search.want(unique, &evidence.history.operations);
    }
    Ok(search.run(evidence.states_max))
}

/// An operation of a process.
struct Item {
    /// Position in the history.
    operation: u32,
    key: u32,
    step: u32,
    is_read: bool,
    required: bool,
    /// The value that it writes, by its write, if values are unique; otherwise `INITIAL`.
    leaves: u32,
}

/// Stands for the initial value, which has no write.
const INITIAL: u32 = u32::MAX;

/// By key and value (identified by its write): the processes that read the value, each with the
/// position of its last such read.
type Readers = FxHashMap<(u32, u32), Vec<(u32, u32)>>;

struct Search {
    models: Vec<AnyModel>,
    processes: Vec<Vec<Item>>,
    /// The readers of each value, if values are unique.
    readers: Option<Readers>,
    /// The number of items that each process must execute.
    required: Vec<u32>,
    /// For each process, the one with the last ok operation of its client before it.
    follows: Vec<Option<usize>>,
    now: Configuration,
    /// The current value of each key, identified by its write.
    held: Vec<u32>,
    undo: Vec<Undo>,
    deepest: Option<(usize, Vec<u32>)>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct Configuration {
    places: Box<[u32]>,
    states: Box<[u32]>,
}

enum Undo {
    Place(u32),
    State { key: u32, state: u32, held: u32 },
}

/// A possible next step: the next operation of a process takes effect, or never does.
#[derive(Clone, Copy)]
struct Choice {
    process: u32,
    takes_effect: bool,
}

struct Frame {
    choices: Vec<Choice>,
    tried: usize,
    /// The length of the undo list when the frame was created.
    undo: usize,
}

impl Search {
    fn new(evidence: &Evidence<'_>, clients: &FxHashSet<u32>) -> Result<Self, ModelError> {
        // An unknown model is an error, even if no operation took effect.
        let initial = evidence.specification().settled(&evidence.history.operations);
        let specification = Specification { initial: &initial, ..evidence.specification() };
        specification.any()?;
        let mut models = Vec::new();
        let mut numbers = FxHashMap::default();
        let mut number_of = FxHashMap::<u32, usize>::default();
        let mut processes = Vec::<Vec<Item>>::new();
        let (mut follows, mut last_ok) = (Vec::new(), FxHashMap::<u32, usize>::default());
        for (place, operation) in (0u32..).zip(&evidence.history.operations) {
            if operation.outcome == Outcome::Fail {
                continue;
            }
            let key = match numbers.get(&operation.key) {
                Some(key) => *key,
                None => {
                    models.push(specification.any()?);
                    numbers.insert(&operation.key, models.len() - 1);
                    models.len() - 1
                }
            };
            let step = models[key].compile(operation)?;
            let is_read = matches!(models[key].effect(&step), Effect::None);
            let process = *number_of.entry(operation.process).or_insert_with(|| {
                processes.push(Vec::new());
                follows.push(last_ok.get(&operation.session).copied());
                processes.len() - 1
            });
            if operation.is_ok() && clients.contains(&operation.session) {
                last_ok.insert(operation.session, process);
            }
            let (required, leaves) = (operation.is_ok(), INITIAL);
            let key = key as u32;
            processes[process].push(Item {
                operation: place,
                key,
                step,
                is_read,
                required,
                leaves,
            });
        }
        let last_required = |items: &Vec<Item>| {
            items.iter().rposition(|item| item.required).map_or(0, |last| last as u32 + 1)
        };
        let now = Configuration {
            places: vec![0; processes.len()].into(),
            states: models.iter().map(Model::initial).collect(),
        };
        Ok(Self {
            required: processes.iter().map(last_required).collect(),
            follows,
            held: vec![INITIAL; models.len()],
            models,
            processes,
            readers: None,
            now,
            undo: Vec::new(),
            deepest: None,
        })
    }

    /// Records the readers of each value, for registers with unique values.
    fn want(&mut self, unique: &Unique<'_>, operations: &[Operation]) {
        let mut place_of = FxHashMap::<u64, (u32, u32)>::default();
        for (process, items) in (0u32..).zip(&self.processes) {
            for (place, item) in (0u32..).zip(items) {
                place_of.insert(operations[item.operation as usize].id, (process, place));
            }
        }
        let mut readers = Readers::default();
        for (number, access) in (0u32..).zip(&unique.accesses) {
            let Some(&(process, place)) = place_of.get(&access.operation.id) else {
                continue;
            };
            let key = self.processes[process as usize][place as usize].key;
            match (access.is_read, access.source) {
                (false, _) => self.processes[process as usize][place as usize].leaves = number,
                (true, Source::Nowhere) => (),
                (true, source) => {
                    let value = if let Source::Write(write) = source { write } else { INITIAL };
                    let readers = readers.entry((key, value)).or_default();
                    match readers.iter_mut().find(|(reader, _)| *reader == process) {
                        Some((_, last)) => *last = place.max(*last),
                        None => readers.push((process, place)),
                    }
                }
            }
        }
        self.readers = Some(readers);
    }

    /// Whether a process must still read the value that the next item of this one replaces.
    fn is_wanted(&self, process: u32, item: &Item) -> bool {
        let Some(readers) = &self.readers else {
            return false;
        };
        let own = self.now.places[process as usize];
        let held = (item.key, self.held[item.key as usize]);
        readers.get(&held).into_iter().flatten().any(|(reader, last)| match *reader == process {
            true => *last > own,
            false => *last >= self.now.places[*reader as usize],
        })
    }

    fn next(&self, process: u32) -> Option<&Item> {
        let is_over = |before: usize| self.now.places[before] >= self.required[before];
        let next = self.processes[process as usize].get(self.now.places[process as usize] as usize);
        next.filter(|_| self.follows[process as usize].is_none_or(is_over))
    }

    fn run(&mut self, states_max: u64) -> Answer {
        let states = self.now.states.len() * size_of::<u32>();
        let bytes = (states + self.now.places.len() * 4 + 64) as u64;
        let states_max = states_max.min(BYTES_MAX / bytes);
        let mut known = FxHashSet::default();
        let mut frames = Vec::<Frame>::new();
        loop {
            self.read_on();
            if self.is_over() {
                return Answer::Order;
            }
            if known.len() as u64 >= states_max {
                return Answer::Unknown(format!("the search gave up after {states_max} states"));
            }
            if known.insert(self.now.clone()) {
                self.note_depth();
                let (choices, undo) = (self.choices(), self.undo.len());
                frames.push(Frame { choices, tried: 0, undo });
            }
            loop {
                let Some(frame) = frames.last_mut() else {
                    return Answer::Stuck(self.stuck());
                };
                let (choice, undo) = (frame.choices.get(frame.tried).copied(), frame.undo);
                frame.tried += 1;
                self.undo_to(undo);
                match choice {
                    Some(choice) => {
                        self.take(choice);
                        break;
                    }
                    None => _ = frames.pop(),
                }
            }
        }
    }

    /// Executes all legal reads, and skips those with unknown outcome.
    fn read_on(&mut self) {
        for process in 0..self.processes.len() as u32 {
            while let Some(item) = self.next(process) {
                let key = item.key as usize;
                let legal = || self.models[key].step(&self.now.states[key], &item.step).is_some();
                if !item.is_read || (item.required && !legal()) {
                    break;
                }
                self.step_on(process);
            }
        }
    }

    fn step_on(&mut self, process: u32) {
        self.now.places[process as usize] += 1;
        self.undo.push(Undo::Place(process));
    }

    fn is_over(&self) -> bool {
        self.now.places.iter().zip(&self.required).all(|(place, required)| place >= required)
    }

    /// The possible next steps in the order of invocation. Steps that skip an operation come last.
    fn choices(&self) -> Vec<Choice> {
        let mut choices = Vec::new();
        for process in 0..self.processes.len() as u32 {
            let Some(item) = self.next(process).filter(|item| !item.is_read) else {
                continue;
            };
            let key = item.key as usize;
            let legal = self.models[key].step(&self.now.states[key], &item.step).is_some();
            if legal && !self.is_wanted(process, item) {
                choices.push((false, item.operation, Choice { process, takes_effect: true }));
            }
            // A later operation of this process may be needed, even if its own outcome is unknown.
            let last = self.processes[process as usize].len() as u32 - 1;
            if !item.required && self.now.places[process as usize] < last {
                choices.push((true, item.operation, Choice { process, takes_effect: false }));
            }
        }
        choices.sort_unstable_by_key(|(left_out, operation, _)| (*left_out, *operation));
        choices.into_iter().map(|(.., choice)| choice).collect()
    }

    fn take(&mut self, Choice { process, takes_effect }: Choice) {
        let place = self.now.places[process as usize] as usize;
        self.step_on(process);
        if !takes_effect {
            return;
        }
        let item = &self.processes[process as usize][place];
        let key = item.key as usize;
        let next = self.models[key].step(&self.now.states[key], &item.step);
        let state = std::mem::replace(&mut self.now.states[key], next.expect("it is legal"));
        let held = std::mem::replace(&mut self.held[key], item.leaves);
        self.undo.push(Undo::State { key: item.key, state, held });
    }

    fn undo_to(&mut self, length: usize) {
        for undo in self.undo.drain(length..).rev() {
            match undo {
                Undo::Place(process) => self.now.places[process as usize] -= 1,
                Undo::State { key, state, held } => {
                    self.now.states[key as usize] = state;
                    self.held[key as usize] = held;
                }
            }
        }
    }

    fn note_depth(&mut self) {
        let done = self.now.places.iter().sum::<u32>() as usize;
        if self.deepest.as_ref().is_none_or(|(deepest, _)| *deepest < done) {
            let next = (0..self.processes.len() as u32).filter_map(|process| self.next(process));
            self.deepest = Some((done, next.map(|item| item.operation).collect()));
        }
    }

    fn stuck(&mut self) -> Stuck {
        let (done, mut next) = self.deepest.take().unwrap_or_default();
        next.sort_unstable();
        Stuck { done, all: self.processes.iter().map(Vec::len).sum(), next }
    }
}
