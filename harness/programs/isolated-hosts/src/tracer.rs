//! Gives each thread of a container its [`Identity`] in real time. In virtual time, the supervisor does that.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::process::Command;

use nix::unistd::Pid;
use wrack_tracee::{Registers, Resume, SKIPPED, Status, Tid, Watched};

use crate::{Identity, Treatment, guest};

#[derive(Default)]
pub(crate) struct Tracer {
    identities: BTreeMap<Tid, Identity>,
    /// New threads that stopped before their creator was seen to create them.
    early: BTreeSet<Tid>,
    /// The calls that the kernel is executing, with the registers that their threads had before.
    executing: BTreeMap<Tid, Registers>,
}

impl Tracer {
    /// Starts a program as root. Returns no tracer if it has a supervisor.
    pub fn spawn(command: &mut Command, is_supervised: bool) -> io::Result<(Pid, Option<Self>)> {
        wrack_tracee::stop_at(command, &Identity::rules());
        if is_supervised {
            return guest::spawn(command);
        }
        let first = wrack_tracee::spawn_watched(command)?;
        let identities = [(first, Identity::default())].into();
        Ok((Pid::from_raw(first.0), Some(Self { identities, ..Self::default() })))
    }

    /// Also serves a program that has just been started.
    pub fn adopt(&mut self, other: Self) {
        self.identities.extend(other.identities);
    }

    /// Serves all threads that have stopped. Returns the exit code of the program, if it has ended; `other` gets all others.
    pub fn serve(&mut self, program: Pid, mut other: impl FnMut(Pid, u8)) -> Option<u8> {
        while let Some((tid, event)) = wrack_tracee::poll() {
            match event {
                Watched::Has(Status::Ended(code)) if tid.0 == program.as_raw() => {
                    return Some(code as u8);
                }
                Watched::Has(Status::Ended(code)) => other(Pid::from_raw(tid.0), code as u8),
                _ => {}
            }
            // This fails only for a thread that is being killed.
            let _ = self.follow(tid, event);
        }
        None
    }

    fn follow(&mut self, tid: Tid, event: Watched) -> io::Result<()> {
        match event {
            Watched::Waits if !self.identities.contains_key(&tid) => {
                self.early.insert(tid);
                return Ok(());
            }
            Watched::Waits => {}
            Watched::Has(Status::Signal(signal)) => return tid.resume(Resume::With(signal)),
            Watched::Has(Status::Call) => return self.begin_call(tid),
            Watched::Has(Status::EdgeOfCall) => self.end_call(tid)?,
            Watched::Has(Status::Cloned { .. }) => {
                let (child, identity) = (tid.event()?, self.identities.get(&tid).cloned());
                self.identities.insert(child, identity.unwrap_or_default());
                if self.early.remove(&child) {
                    let _ = child.resume(Resume::With(0));
                }
            }
            Watched::Has(Status::Executed) => {
                let identity = self.identities.remove(&tid.event()?).unwrap_or_default();
                self.identities.entry(tid).insert_entry(identity).into_mut().begin_program();
            }
            Watched::Has(Status::Ended(_)) => {
                self.identities.remove(&tid);
                self.early.remove(&tid);
                self.executing.remove(&tid);
                return Ok(());
            }
        }
        tid.resume(Resume::With(0))
    }

    fn begin_call(&mut self, tid: Tid) -> io::Result<()> {
        let own = tid.registers()?;
        match self.identities.entry(tid).or_default().treat(tid, &own) {
            Treatment::Kernel => {}
            Treatment::Return(result) => {
                tid.set_registers(&Registers { orig_rax: SKIPPED, rax: result as u64, ..own })?;
            }
            Treatment::Execute([rdi, rsi, rdx, r10, r8, r9]) => {
                self.executing.insert(tid, own);
                tid.set_registers(&Registers { rdi, rsi, rdx, r10, r8, r9, ..own })?;
                return tid.resume(Resume::ToEdgeOfCall);
            }
        }
        tid.resume(Resume::With(0))
    }

    fn end_call(&mut self, tid: Tid) -> io::Result<()> {
        let (Some(own), rax) = (self.executing.remove(&tid), tid.registers()?.rax) else {
            return Ok(());
        };
        if let Some(identity) = self.identities.get(&tid).filter(|_| rax == 0) {
            identity.complete(tid, &own, |id| self.identities.get(&Tid(id)).map(Identity::owner));
        }
        // Programs rely on the registers of the arguments.
        tid.set_registers(&Registers { rax, ..own })
    }
}
