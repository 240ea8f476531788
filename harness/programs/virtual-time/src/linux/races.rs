//! Stalls of threads between system calls, which open races in memory.
//!
//! In *rounds*, a process of a member [surveys](survey) a further part of the code that it executes, which adds
//! [sites](sites), and arms one of these. The next thread there stalls, and that disarms the site (Erickson and others,
//! "Effective Data-Race Detection for the Kernel", 2010).
//!
//! A stalled thread only gets no turn, as if the kernel had preempted it. Its runtime decides what the others can do
//! meanwhile, so each interleaving is one that the runtime permits.
//!
//! Nothing here may depend on coverage breakpoints, the moment of an interruption, or the order in
//! which killed processes end, because these differ between runs of one seed.

mod breakpoints;
mod budget;
mod files;
mod instructions;
mod java;
mod python;
mod sites;
mod stall;
mod survey;
mod watches;

use std::io;
use std::rc::Rc;

use rustc_hash::FxHashMap;
use wrack_history::duration::MILLISECOND;
use wrack_history::event::Note;
use wrack_sim::chance::Stream;
use wrack_symbols::Body;
use wrack_tracee::{Resume, Tid};

use super::machine::Machine;
use super::thread::Thread;
use breakpoints::Breakpoint;
use budget::{Allowance, Work};
use files::Mappings;
use java::JavaSurvey;
use python::{PythonSurvey, Tracing};
use sites::{Site, Sites};
use stall::Stalled;
use survey::Survey;
use watches::{Loaded, Watches};

/// The least time between two rounds of a process.
const ROUND_NS: u64 = 2 * MILLISECOND;
/// Code is *rare* if a process first executes it so long after it got its breakpoint, such as after a failure.
const RARE_AFTER_NS: u64 = 200 * MILLISECOND;

#[derive(Default)]
pub struct Races {
    processes: FxHashMap<Tid, Box<Process>>,
    /// By the positions of their modules.
    bodies: FxHashMap<usize, Rc<[Body]>>,
    /// By hosts: of the ended processes with machine code, the one with the latest round.
    ended: FxHashMap<usize, (Tid, Box<Process>)>,
    work: Work,
    /// By hosts.
    allowances: FxHashMap<usize, Allowance>,
    /// How often threads have stopped for debug registers.
    pub watch_hits: u64,
}

#[derive(Clone, Default)]
struct Process {
    next_round_ns: u64,
    /// About the number of its system calls.
    calls: u64,
    mappings: Mappings,
    survey: Survey,
    python: Option<PythonSurvey>,
    java: Option<JavaSurvey>,
    sites: Sites,
    breakpoints: FxHashMap<u64, Breakpoint>,
    watches: Watches,
}

/// What a thread has of this module.
#[derive(Default)]
pub struct ThreadState {
    loaded: Loaded,
    tracing: Option<Tracing>,
    stalled: Option<Stalled>,
    /// Its last system call when it was last resumed.
    last_call: u16,
}

/// A stopped thread, and its process, which is meanwhile not among those of [`Races`].
struct Visit<'a> {
    machine: &'a mut Machine,
    process: &'a mut Process,
    tid: Tid,
}

/// What becomes of a thread at a breakpoint or a watch.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Reached {
    Passes,
    Stalls,
}

impl Races {
    /// A new process has the memory of its parent, with its breakpoints.
    pub fn inherit(&mut self, child: Tid, parent: Tid) {
        if child != parent {
            let copy = self.processes.get(&parent).cloned();
            self.processes.extend(copy.map(|copy| (child, copy)));
        }
    }

    /// A process has ended, or replaced its program.
    pub fn forget(&mut self, pid: Tid, host: usize) {
        let process = self.processes.remove(&pid).filter(|process| process.survey.has_files());
        process.into_iter().for_each(|process| self.note_ended(host, (pid, process)));
    }

    /// Processes that are killed together end in any order, so that order must not count.
    fn note_ended(&mut self, host: usize, ended: (Tid, Box<Process>)) {
        let rank = |(pid, process): &(Tid, Box<Process>)| (process.next_round_ns, *pid);
        if self.ended.get(&host).is_none_or(|other| rank(other) <= rank(&ended)) {
            self.ended.insert(host, ended);
        }
    }

    pub(crate) fn has_breakpoint(&self, pid: Tid, address: u64) -> bool {
        self.processes.get(&pid).is_some_and(|process| process.breakpoints.contains_key(&address))
    }
}

impl Machine {
    fn has_memory_stalls(&self) -> bool {
        let config = &self.resume_config;
        let end_ns = config.memory_stalls.until_ns.min(config.stalls_until_ns.unwrap_or(u64::MAX));
        config.memory_stalls.per_million > 0 && self.has_begun() && self.run_ns() < end_ns
    }

    /// A thread is about to execute its program.
    pub(crate) fn prepare_races(&mut self, tid: Tid) -> io::Result<()> {
        let Thread { is_wrack, host, pid, lender, .. } = self.threads[tid];
        if is_wrack || self.resume_config.memory_stalls.per_million == 0 || lender.is_some() {
            return Ok(());
        }
        if self.has_memory_stalls() && self.net.is_member(host) {
            self.races.work.earn();
            self.races.processes.entry(pid).or_default();
        }
        self.visit(tid, |visit| visit.prepare()).unwrap_or(Ok(()))
    }

    /// A thread has got `SIGTRAP`. `None` if that has another reason, too.
    pub(crate) fn reach_site(&mut self, tid: Tid, how: Resume) -> io::Result<Option<Reached>> {
        let reached = self.visit(tid, |visit| match how {
            Resume::OneInstruction => Ok(visit.reach_watch()?.filter(|it| *it == Reached::Stalls)),
            _ => match visit.reach_breakpoint()? {
                None => visit.reach_watch(),
                reached => Ok(reached),
            },
        });
        reached.unwrap_or(Ok(None))
    }

    fn visit<T>(&mut self, tid: Tid, act: impl FnOnce(&mut Visit<'_>) -> T) -> Option<T> {
        let pid = self.threads[tid].pid;
        let mut process = self.races.processes.remove(&pid)?;
        let result = act(&mut Visit { machine: self, process: &mut process, tid });
        self.races.processes.insert(pid, process);
        Some(result)
    }
}

impl Visit<'_> {
    fn prepare(&mut self) -> io::Result<()> {
        self.process.calls += 1;
        self.end_stall()?;
        if self.machine.has_memory_stalls() {
            if self.machine.now >= self.process.next_round_ns {
                self.process.next_round_ns = self.machine.now + ROUND_NS;
                self.round();
            }
            self.survey_python();
        }
        self.load_watches();
        Ok(())
    }

    fn round(&mut self) {
        self.follow_mappings();
        self.survey_code();
        self.survey_java();
        let now = self.machine.now;
        if self.allowance().is_left(now) {
            let (process, chance) = self.with_chance();
            process.sites.pick(chance).into_iter().for_each(|site| self.arm(site));
        }
    }

    fn arm(&mut self, site: Site) {
        match site {
            Site::Instruction(instruction) => self.arm_instruction(instruction),
            Site::Bytecode(watch) => self.process.watches.add(watch),
            Site::Method(method) => self.arm_method(method),
        }
    }

    fn thread(&mut self) -> &mut Thread {
        &mut self.machine.threads[self.tid]
    }

    fn with_chance(&mut self) -> (&mut Process, &mut Stream) {
        let host = self.thread().host;
        (self.process, &mut self.machine.hosts[host].chance)
    }

    fn chance(&mut self) -> &mut Stream {
        self.with_chance().1
    }

    fn allowance(&mut self) -> &mut Allowance {
        let host = self.thread().host;
        self.machine.races.allowances.entry(host).or_default()
    }

    /// Tells the user of code in which no thread stalls.
    fn note_unsupported(&mut self, code: &str) {
        self.machine.record.note_caveat(Note::RacesNotSearched { code: code.into() });
    }
}

#[cfg(test)]
mod tests {
    use super::{Process, Races, Tid};

    #[test]
    fn a_restart_adopts_the_sites_of_the_same_process_whichever_has_ended_last() {
        let mut all = [(Tid(2), 9), (Tid(3), 9), (Tid(4), 5)];
        for _ in 0..all.len() {
            let mut races = Races::default();
            for (pid, next_round_ns) in all {
                races.note_ended(
                    1,
                    (pid, Box::new(Process { next_round_ns, ..Process::default() })),
                );
            }
            assert_eq!(races.ended[&1].0, Tid(3));
            all.rotate_left(1);
        }
    }
}
