//! Finds the sites in machine code that a process executes.
//!
//! Most code never runs, so that takes two steps: a breakpoint at the entry of each function, and then one at each site
//! of a function that was entered. Each goes at its first hit. Both steps advance as the [budget](super::budget) permits,
//! so a run sees a sample of a large program.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use rustc_hash::FxHashSet;
use wrack_sim::chance::Stream;
use wrack_symbols::Body;
use wrack_tracee::Tid;

use super::breakpoints::Purpose;
use super::budget::{INSTRUCTION_US, STACK_US, TRAP_US, Task};
use super::sites::{Location, ORIGINAL_BYTES};
use super::{Visit, instructions};
use crate::linux::stacks::Loaded;

/// So many neighbours get their breakpoints together, because they share pages.
const BATCH_FUNCTIONS: usize = 64;
/// What a round does at most. Most of its cost arises later, at the hits.
const ROUND_BATCHES: usize = 4;
const ROUND_SITES: usize = 128;
/// Own code of up to this size counts as entered, with loops that goroutines and coroutines have begun earlier.
const SMALL_BYTES: u64 = 16 << 10;
/// The chance that the program's own code is next, while there is some left.
const OWN_PER_MILLION: u32 = 800_000;
/// The chance that a round looks at the stack of its thread.
const STACK_PER_MILLION: u32 = 500_000;

#[derive(Clone, Default)]
pub struct Survey {
    files: Vec<(Loaded, Rc<[Body]>)>,
    /// Functions whose entries have no breakpoints yet, each with the position of their file: of libraries, and own ones.
    batches: [Vec<(usize, Range<usize>)>; 2],
    /// The entries of those that have run.
    entered: FxHashSet<u64>,
    /// Those whose sites have no breakpoints yet, by the thread that entered them first: of libraries, and own ones.
    /// Threads take turns, which favours background work over the path that all requests take.
    waiting: [BTreeMap<Tid, Vec<Function>>; 2],
    /// Those that threads were in at system calls. They come first, because they coordinate the others.
    on_stacks: Vec<Function>,
    /// The entries of those whose sites have got breakpoints.
    probed: FxHashSet<u64>,
}

#[derive(Clone, Copy)]
struct Function {
    file: Loaded,
    body: Body,
}

impl Function {
    fn entry(self) -> u64 {
        self.body.entry.wrapping_add(self.file.bias)
    }

    fn location(self, address: u64) -> Location {
        let Body { code, is_own, is_go, .. } = self.body;
        let rest = &code[(address - self.entry()) as usize..];
        Location { address, original: &rest[..rest.len().min(ORIGINAL_BYTES)], is_own, is_go }
    }
}

impl Survey {
    pub(crate) fn add_file(&mut self, file: Loaded, bodies: Rc<[Body]>, chance: &mut Stream) {
        let own = || bodies.iter().filter(|body| body.is_own);
        if own().map(|body| body.code.len() as u64).sum::<u64>() <= SMALL_BYTES {
            own().for_each(|&body| self.enter(Function { file, body }, Tid::default()));
        }
        for (first, batch) in (0..).step_by(BATCH_FUNCTIONS).zip(bodies.chunks(BATCH_FUNCTIONS)) {
            let is_own = batch.iter().any(|body| body.is_own);
            self.batches[usize::from(is_own)].push((self.files.len(), first..first + batch.len()));
        }
        self.batches.iter_mut().for_each(|batches| chance.shuffle(batches));
        self.files.push((file, bodies));
    }

    pub fn has_files(&self) -> bool {
        !self.files.is_empty()
    }

    /// Whether an address is in a function of this file.
    pub fn is_in(&self, file: Loaded, address: u64) -> bool {
        self.function_at(address).is_some_and(|function| function.file == file)
    }

    fn function_at(&self, address: u64) -> Option<Function> {
        self.files.iter().find_map(|(file, bodies)| {
            let address = address.wrapping_sub(file.bias);
            let body = *bodies[..bodies.partition_point(|it| it.entry <= address)].last()?;
            (address - body.entry < body.code.len() as u64)
                .then_some(Function { file: *file, body })
        })
    }

    fn enter(&mut self, function: Function, tid: Tid) {
        if self.entered.insert(function.entry()) {
            self.waiting[usize::from(function.body.is_own)].entry(tid).or_default().push(function);
        }
    }

    /// A thread executes the function with this address, if there is one.
    pub(crate) fn enter_at(&mut self, address: u64, tid: Tid) {
        self.function_at(address).into_iter().for_each(|function| self.enter(function, tid));
    }

    fn take_batch(&mut self, chance: &mut Stream) -> Option<Vec<Location>> {
        let side = side(self.batches.each_ref().map(Vec::is_empty), chance)?;
        let (position, batch) = self.batches[side].pop()?;
        let (file, bodies) = &self.files[position];
        let functions = bodies[batch].iter().map(|&body| Function { file: *file, body });
        let entries = functions.map(|function| function.location(function.entry()));
        Some(entries.filter(|entry| !self.entered.contains(&entry.address)).collect())
    }

    fn take_function(&mut self, chance: &mut Stream) -> Option<Function> {
        if let Some(function) = self.on_stacks.pop() {
            return Some(function);
        }
        let side = side(self.waiting.each_ref().map(BTreeMap::is_empty), chance)?;
        let waiting = &mut self.waiting[side];
        let position = chance.below(waiting.len() as u64) as usize;
        let functions = waiting.values_mut().nth(position)?;
        let function = functions.swap_remove(chance.below(functions.len() as u64) as usize);
        waiting.retain(|_, functions| !functions.is_empty());
        Some(function)
    }
}

/// Chooses between libraries and own code.
fn side(are_done: [bool; 2], chance: &mut Stream) -> Option<usize> {
    match are_done {
        [false, false] => Some(chance.chance(OWN_PER_MILLION).into()),
        _ => are_done.iter().position(|is_done| !is_done),
    }
}

impl Visit<'_> {
    pub(super) fn survey_code(&mut self) {
        let (now, work) = (self.machine.now, &self.machine.races.work);
        let batches = if work.allows(Task::Functions) { ROUND_BATCHES } else { 0 };
        for _ in 0..batches {
            let (process, chance) = self.with_chance();
            let Some(entries) = process.survey.take_batch(chance) else { break };
            self.set_breakpoints(&entries, Purpose::Entry, now);
        }
        if self.process.survey.waiting.iter().any(|threads| !threads.is_empty())
            && self.chance().chance(STACK_PER_MILLION)
        {
            self.enter_stack(self.tid);
        }
        let mut sites = 0;
        while sites < ROUND_SITES && self.machine.races.work.allows(Task::Instructions) {
            let (process, chance) = self.with_chance();
            let Some(function) = process.survey.take_function(chance) else { break };
            sites += self.probe(function, now);
        }
    }

    /// A thread enters a rare function, whose sites are rare, too. It may not do so again.
    pub(super) fn probe_at_once(&mut self, entry: u64, since_ns: u64) {
        if let Some(function) = self.process.survey.function_at(entry)
            && self.machine.races.work.allows(Task::RareCode)
            && self.process.survey.entered.insert(entry)
        {
            let sites = self.probe(function, since_ns);
            self.machine.races.work.spend(Task::RareCode, sites * TRAP_US / 2);
        }
    }

    /// Returns the number of its sites.
    fn probe(&mut self, function: Function, since_ns: u64) -> usize {
        if !self.process.survey.probed.insert(function.entry()) {
            return 0;
        }
        let all =
            instructions::of_function(function.body.code, function.entry()).unwrap_or_default();
        self.machine.races.work.spend(Task::Instructions, all.len() * INSTRUCTION_US);
        let sites = instructions::sites(&all).map(|(address, _)| function.location(address));
        let sites = Vec::from_iter(sites);
        self.set_breakpoints(&sites, Purpose::Probe, since_ns);
        sites.len()
    }

    /// Adds the functions that a thread has entered earlier, such as its main loop.
    pub(super) fn enter_stack(&mut self, tid: Tid) {
        let survey = &mut self.process.survey;
        if !survey.has_files() {
            return;
        }
        self.machine.races.work.spend(Task::Instructions, STACK_US);
        for (module, address) in self.machine.code_on_stack(tid) {
            if let Some((file, _)) = survey.files.iter().find(|(file, _)| file.module == module)
                && let Some(function) = survey.function_at(address.wrapping_add(file.bias))
                && !survey.probed.contains(&function.entry())
            {
                survey.entered.insert(function.entry());
                survey.on_stacks.push(function);
            }
        }
    }
}
