//! Breakpoints at the entries of functions: for coverage, and for the failpoints `function:NAME`.
//!
//! A breakpoint is the instruction `int3` in the memory of a process; its file stays as it is. One for
//! coverage goes at its first hit, within [`Machine::run_to_stop`], so neither clocks nor the record
//! notice it. A further one is in the function that the dynamic loader calls for debuggers, and tells
//! of new libraries.
//!
//! Each run measures all functions, so a summary depends neither on the order of runs nor on
//! shards.

mod failpoints;
mod file;
mod patch;
mod role;

use std::io;
use std::ops::Range;

use rustc_hash::FxHashMap;
use wrack_isolated_hosts::Mapping;
use wrack_sim::chance::Digest;
use wrack_tracee::{Registers, Tid};

use super::calls::{Container, Origin, bit};
use super::machine::Machine;
use super::memory::Pointer;
use super::races::Races;
use crate::{Measured, Setup};
use file::{File, Site};
use patch::replace;
pub use role::Role;

pub(crate) const INT3: u8 = 0xcc;

#[derive(Default)]
pub struct Coverage {
    /// The programs and libraries that members have run.
    files: Vec<File>,
    /// By the ids of processes.
    spaces: FxHashMap<Tid, Space>,
    /// The threads that a trap has stopped at a breakpoint, which they hit again when they continue.
    trapped: Vec<Tid>,
}

/// The code of a process.
#[derive(Clone)]
struct Space {
    /// The path of its program.
    program: String,
    /// That of its program, unless a library has made it an interpreter.
    role: Role,
    container: Option<Container>,
    regions: Vec<Region>,
}

#[derive(Clone)]
struct Region {
    addresses: Range<u64>,
    /// What is added to the addresses of the file.
    bias: u64,
    /// Its position among the files.
    file: usize,
    /// How many of the [spent](File::spent) breakpoints of the file it has lost, or never had.
    cleared: usize,
}

impl Coverage {
    /// A new process has the memory of its parent, with its breakpoints.
    pub fn inherit(&mut self, child: Tid, parent: Tid) {
        match self.spaces.get(&parent).cloned() {
            Some(space) => self.spaces.insert(child, space),
            None => self.spaces.remove(&child),
        };
    }

    /// A shell only counts if it is all that members ran.
    pub fn measured(&self) -> Vec<Measured> {
        let (shells, others): (Vec<_>, Vec<_>) =
            self.files.iter().partition(|it| it.role == Role::Shell);
        let of = |files: Vec<&File>| Vec::from_iter(files.into_iter().filter_map(File::measured));
        Some(of(others)).filter(|all| !all.is_empty()).unwrap_or_else(|| of(shells))
    }

    /// The file and the site, if a process has a breakpoint of the supervisor at an address.
    fn site_at(&self, [pid, tid]: [Tid; 2], address: u64) -> Option<(usize, Site)> {
        let region =
            self.spaces.get(&pid)?.regions.iter().find(|it| it.addresses.contains(&address))?;
        let site = self.files[region.file].site_at(address.wrapping_sub(region.bias))?;
        (Pointer::new(tid, address).bytes(1).ok()? == [INT3]).then_some((region.file, site))
    }

    /// Whether a process has a breakpoint at an address that goes at its first hit.
    pub(crate) fn only_measures(&self, ids: [Tid; 2], address: u64) -> bool {
        self.site_at(ids, address).is_some_and(|(_, site)| !site.is_failpoint && !site.is_of_loader)
    }

    /// Sets the breakpoints in a new mapping of code, if it is to have any.
    fn add_region(&mut self, tid: Tid, space: &mut Space, mapping: &Mapping, setup: &Setup) {
        let role = match mapping.path == space.program {
            true => Role::of_program(&space.program),
            false => space.role.of_library(tid, &mapping.path, &space.program),
        };
        if !role.is_watched(space.role, setup) {
            return;
        }
        let index = self.files.iter().position(|it| it.is(mapping, role)).unwrap_or_else(|| {
            let mut file = File::open(tid, mapping, role, setup);
            file.origin = space.container.as_ref().map(|it| match it.origin(file.path.as_ref()) {
                Origin::Image(path) | Origin::Bound(path) => path.display().to_string(),
            });
            self.files.push(file);
            self.files.len() - 1
        });
        let (file, addresses) = (&mut self.files[index], mapping.addresses.clone());
        if file.role == Role::Interpreter {
            space.role = Role::Interpreter;
        }
        let Some(bias) = file.bias_in(mapping) else { return };
        let region = Region { addresses, bias, file: index, cleared: file.spent.len() };
        let changes = region.locate(file.armed()).map(|(at, original)| (at, original, INT3));
        if replace(tid, changes).is_err() {
            file.is_incomplete = true;
        }
        space.regions.push(region);
    }

    /// Removes the breakpoints of all functions that any process has entered. That costs much less
    /// than to stop at them.
    fn clear(&mut self, [pid, tid]: [Tid; 2], races: &Races) -> io::Result<()> {
        for region in self.spaces.get_mut(&pid).into_iter().flat_map(|it| &mut it.regions) {
            let spent = &self.files[region.file].spent;
            let sites = region.locate(spent[region.cleared..].iter().copied());
            let sites = sites.filter(|(at, _)| !races.has_breakpoint(pid, *at));
            replace(tid, sites.map(|(at, original)| (at, INT3, original)))?;
            region.cleared = spent.len();
        }
        Ok(())
    }
}

impl Region {
    /// For those of the sites that it has: the address in the process, and the original byte.
    fn locate(&self, sites: impl Iterator<Item = Site>) -> impl Iterator<Item = (u64, u8)> {
        let all = sites.map(|site| (site.address.wrapping_add(self.bias), site.original));
        all.filter(|(address, _)| self.addresses.contains(address))
    }
}

impl Machine {
    /// A process stands before the first instruction of a program.
    pub(crate) fn watch_functions(&mut self, pid: Tid) {
        let (coverage, thread) = (&mut self.coverage, &self.threads[pid]);
        coverage.spaces.remove(&pid);
        let is_wanted = self.setup.measures_functions || !self.setup.failpoints.is_empty();
        if !is_wanted || thread.is_wrack || !self.net.is_member(thread.host) {
            return;
        }
        let program = std::fs::read_link(format!("/proc/{}/exe", pid.0)).unwrap_or_default();
        let program = program.to_string_lossy().into_owned();
        let (role, regions) = (Role::of_program(&program), Vec::new());
        let container = thread.container.clone();
        coverage.spaces.insert(pid, Space { program: program.clone(), role, container, regions });
        self.watch_new_code(pid);
        for file in self.coverage.files.iter_mut().filter(|file| file.path == program) {
            file.names.insert(self.record.program_of(&self.threads[pid]).into());
        }
    }

    /// Sets the breakpoints in what the process of a thread has mapped since the last look.
    fn watch_new_code(&mut self, tid: Tid) {
        let (coverage, pid) = (&mut self.coverage, self.threads[tid].pid);
        let Some(mut space) = coverage.spaces.remove(&pid) else { return };
        let mut code = Mapping::all_of(tid.0).unwrap_or_default();
        code.retain(|mapping| mapping.is_code && !mapping.is_shared);
        // Code that a program has copied to huge pages has lost its file, and kept its breakpoints.
        space
            .regions
            .retain(|it| code.iter().any(|now| now.addresses.contains(&it.addresses.start)));
        for mapping in code.iter().filter(|mapping| mapping.inode != 0) {
            if !space.regions.iter().any(|it| it.addresses.contains(&mapping.addresses.start)) {
                coverage.add_region(tid, &mut space, mapping, &self.setup);
            }
        }
        coverage.spaces.insert(pid, space);
    }

    /// A thread has got `SIGTRAP`. Returns whether it can continue as if it had not.
    pub(crate) fn pass_breakpoint(&mut self, tid: Tid) -> io::Result<bool> {
        let registers = tid.registers()?;
        let Some(site) = self.enter(tid, registers.rip.wrapping_sub(1))? else { return Ok(false) };
        if site.is_failpoint {
            return Ok(false);
        }
        block_trap_again(tid)?;
        if site.is_of_loader {
            // That function is empty, so the thread just returns.
            let rip = Pointer::new(tid, registers.rsp).word()?;
            tid.set_registers(&Registers { rip, rsp: registers.rsp + 8, ..registers })?;
            self.watch_new_code(tid);
            return Ok(true);
        }
        tid.set_registers(&Registers { rip: registers.rip - 1, ..registers }).and(Ok(true))
    }

    /// A thread that is followed in single steps has got to an address.
    pub(crate) fn note_step(&mut self, tid: Tid, address: u64) {
        // If that fails, the breakpoint ends the steps.
        if !self.races.has_breakpoint(self.threads[tid].pid, address) {
            let _ = self.enter(tid, address);
        }
    }

    /// A process has hit a breakpoint of [`Races`]. Counts the function that begins there, if one does.
    pub(crate) fn note_entry(&mut self, ids: [Tid; 2], address: u64) {
        let Some((file, site)) = self.coverage.site_at(ids, address) else { return };
        let file = &mut self.coverage.files[file];
        let (id, spent) = (Digest::of(&(&file.path, site.address)), file.spent.len());
        file.note_entry(site);
        if file.spent.len() > spent {
            self.note_first(id as u32);
        }
    }

    /// Counts the function that has a breakpoint at an address, and removes that unless it stays.
    fn enter(&mut self, tid: Tid, address: u64) -> io::Result<Option<Site>> {
        let (coverage, pid) = (&mut self.coverage, self.threads[tid].pid);
        let Some((file, site)) = coverage.site_at([pid, tid], address) else { return Ok(None) };
        coverage.files[file].note_entry(site);
        if !site.is_failpoint && !site.is_of_loader {
            replace(tid, [(address, INT3, site.original)])?;
            coverage.clear([pid, tid], &self.races)?;
            // Otherwise each child of a server that forks would do that again.
            if let Some(process) = self.threads.processes.get(&pid) {
                let _ = coverage.clear([process.parent; 2], &self.races);
            }
            let id = Digest::of(&(&coverage.files[file].path, site.address));
            self.note_first(id as u32);
        }
        Ok(Some(site))
    }
}

/// For a trap, the kernel unblocks `SIGTRAP` and does not tell whether it was blocked. A thread that
/// blocks the other signals of faulty instructions has blocked this one, too.
pub(crate) fn block_trap_again(tid: Tid) -> io::Result<()> {
    let (blocked, others) = (tid.blocked_signals()?, bit(libc::SIGILL) | bit(libc::SIGFPE));
    if blocked & others == others {
        tid.block_signals(blocked | bit(libc::SIGTRAP))
    } else {
        Ok(())
    }
}
