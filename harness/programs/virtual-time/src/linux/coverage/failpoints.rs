//! The failpoints `function:NAME`. Their breakpoints stay, so a thread passes each in a single step.
//!
//! In Go, the breakpoint comes after the stack size check, which runs again when the stack has
//! grown.

use std::collections::BTreeSet;
use std::io;

use wrack_history::SmolStr;
use wrack_history::fault::failpoints::FUNCTION;
use wrack_tracee::{Registers, Resume, Status, Tid};

use super::role::Role;
use super::{Coverage, INT3, block_trap_again, replace};
use crate::linux::machine::Machine;
use crate::linux::watchdog::Watchdog;

/// The most names that a message lists.
const NAMES_MAX: usize = 5;

impl Machine {
    /// A thread has got `SIGTRAP`. Returns the signal that it gets in its place, or 0.
    pub(crate) fn try_trap_at_function(&mut self, tid: Tid) -> io::Result<i32> {
        let (registers, pid) = (tid.registers()?, self.threads[tid].pid);
        let rip = registers.rip.wrapping_sub(1);
        let site = self.coverage.site_at([pid, tid], rip).filter(|(_, site)| site.is_failpoint);
        let Some((file, site)) = site else { return self.screen_signal(tid, libc::SIGTRAP) };
        tid.set_registers(&Registers { rip, ..registers })?;
        let was_trapped = self.coverage.trapped.extract_if(.., |it| *it == tid).count() > 0;
        let failpoints = self.coverage.files[file].failpoints[&site.address].clone();
        if !was_trapped && failpoints.iter().any(|failpoint| self.reach(tid, failpoint)) {
            self.coverage.trapped.push(tid);
            // That ends its turn.
            let thread = &mut self.threads[tid];
            thread.stall_end_ns = thread.stall_end_ns.max(self.now + 1);
            return block_trap_again(tid).and(Ok(0));
        }
        replace(tid, [(rip, INT3, site.original)])?;
        let stop = self.run_to_stop(tid, Resume::OneInstruction, &mut Watchdog::default())?;
        replace(tid, [(rip, site.original, INT3)])?;
        block_trap_again(tid)?;
        // The watchdog does not see a loop that stops here in each round.
        self.note_emulated(tid);
        match stop {
            Status::Signal(signal) if signal != libc::SIGTRAP => self.screen_signal(tid, signal),
            _ => Ok(0),
        }
    }
}

impl Coverage {
    /// Those of the failpoints that mean no function of the run, or several, each with the words for that.
    pub fn unresolved(&self, failpoints: &[SmolStr]) -> Vec<(SmolStr, String)> {
        let unresolved = |(index, failpoint): (usize, &SmolStr)| {
            let meanings: BTreeSet<_> =
                self.files.iter().flat_map(|it| &it.meanings[index]).collect();
            let why = match meanings.len() {
                0 => self.why_missing(failpoint.strip_prefix(FUNCTION).unwrap_or(failpoint)),
                1 => return None,
                count => format!(
                    "can mean {count} functions\n  write more of the name, such as:{}",
                    lines(meanings)
                ),
            };
            Some((failpoint.clone(), why))
        };
        failpoints.iter().enumerate().filter_map(unresolved).collect()
    }

    fn why_missing(&self, wanted: &str) -> String {
        let own = self.files.iter().filter(|file| file.role.is_own());
        let own = Vec::from_iter(own.filter_map(|file| Some((file.name(), file.image.as_ref()?))));
        if let Some((name, _)) = own.iter().find(|(_, image)| image.seems_inlined(wanted)) {
            return format!(
                "has no code of its own in {name}\n  the compiler has probably inlined it: name its caller, or a function that it calls"
            );
        }
        let mut why = "names no function of the programs that members ran".to_owned();
        let near: BTreeSet<_> =
            own.iter().flat_map(|(_, image)| image.names_near(wanted)).collect();
        if !near.is_empty() {
            why +=
                &format!("\n  the nearest names are:{}", lines(near.iter().map(|(_, name)| name)));
        }
        if let Some(file) = self.files.iter().find(|file| file.role == Role::Interpreter) {
            why += &format!("\n  a function that {} interprets cannot be a failpoint", file.name());
        }
        let stripped = own.iter().filter(|(_, image)| image.is_stripped()).map(|(name, _)| *name);
        let stripped = Vec::from_iter(BTreeSet::from_iter(stripped)).join(", ");
        match () {
            () if !stripped.is_empty() => {
                why + "\n  only exported functions have names in these stripped files: " + &stripped
            }
            () if own.is_empty() => why,
            () => why + "\n  a function that the compiler has inlined everywhere has no entry",
        }
    }
}

fn lines<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    names.into_iter().take(NAMES_MAX).map(|name| format!("\n    {name}")).collect()
}
