//! Gives new processes their saved state. Each begins as a copy of its parent, which has the privileges of the supervisor and all open
//! files. So a process gets its own state only after its descendants.

use std::io;

use syscalls::Sysno;
use wrack_isolated_hosts::Identity;

use super::lineage::Blank;
use super::{Descriptor, Process};
use crate::linux::snapshot::descriptions::{Id, Opened};
use crate::linux::snapshot::epolls::Epoll;
use crate::linux::snapshot::refuse;
use crate::linux::snapshot::remote_syscalls::RemoteSyscalls;

const THREAD: i32 = libc::CLONE_VM
    | libc::CLONE_FS
    | libc::CLONE_FILES
    | libc::CLONE_SIGHAND
    | libc::CLONE_THREAD
    | libc::CLONE_SYSVSEM;

pub struct Builder<'a> {
    pub opened: &'a Opened,
    pub epolls: &'a [(Id, Epoll)],
    pub director: &'a Process,
    /// The file of the clock.
    pub clock: Id,
}

impl Builder<'_> {
    /// Turns a new process into the saved one.
    pub fn complete(&self, blank: Blank<'_>) -> io::Result<()> {
        let Blank { saved, process, id_source, .. } = blank;
        let (opened, first) = (self.opened, &saved.threads[0]);
        self.enter(blank)?;
        let process = match saved.program {
            Some(file) => process.execute(opened.number(file), opened.number(self.clock))?,
            None => process,
        };
        saved.memory.restore(&process, opened)?;
        saved.settings.restore(&process)?;
        let mut threads = vec![process];
        for thread in &saved.threads[1..] {
            threads.push(id_source.clone_as(&process, thread.ids("NSpid:")?, THREAD)?);
        }
        saved
            .threads
            .iter()
            .zip(&threads)
            .try_for_each(|(saved, new)| saved.restore(new, first, opened))?;
        self.hand_over(&saved.descriptors, &process)?;
        saved.owners.iter().try_for_each(|owner| owner.restore(&process))?;
        saved.settings.restrict(&process, &self.director.settings)?;
        saved.threads.iter().zip(threads).try_for_each(|(saved, new)| saved.release(new))
    }

    /// Takes it to its namespaces and folders, and ends its privileges.
    fn enter(&self, Blank { saved, ref process, id_source, .. }: Blank<'_>) -> io::Result<()> {
        let with = |call, file: Id| process.call(call, &[self.opened.number(file)]).map(drop);
        let mut namespaces = saved.namespaces.into_iter().chain([saved.threads[0].network]);
        namespaces.try_for_each(|namespace| with(Sysno::setns, namespace))?;
        with(Sysno::fchdir, saved.holder.root)?;
        process.call(Sysno::chroot, &[process.lend(b".\0")])?;
        with(Sysno::fchdir, saved.holder.working)?;
        if let Some((proc, last_id)) = &saved.host {
            proc.mount(process).and_then(|()| id_source.set_last_id(*last_id))?;
        }
        if saved.has_identity {
            let filter = wrack_tracee::compiled(&Identity::rules());
            let start = process.lend(&[]) + 16;
            let program =
                process.lend_words(&[&[filter.len() as u64, start][..], &filter].concat());
            process.call(
                Sysno::prctl,
                &[libc::PR_SET_SECCOMP as u64, libc::SECCOMP_MODE_FILTER.into(), program],
            )?;
        }
        saved.users.map_or(Ok(()), |users| with(Sysno::setns, users))
    }

    /// Gives it its own descriptors in the place of all others.
    fn hand_over(
        &self,
        descriptors: &[Descriptor],
        process: &RemoteSyscalls<'_>,
    ) -> io::Result<()> {
        let first = self.opened.first as u64;
        process.call(Sysno::close_range, &[0, first - 1])?;
        for Descriptor { number, file, ends_at_exec, .. } in descriptors {
            let flags = if *ends_at_exec { libc::O_CLOEXEC } else { 0 };
            process
                .call(Sysno::dup3, &[self.opened.number(*file), *number as u64, flags as u64])?;
        }
        // To close a file would end the locks of the process on it.
        process.call(Sysno::close_range, &[first, u32::MAX.into()])?;
        let has =
            |number, file| descriptors.iter().any(|it| (it.number, it.file) == (number, file));
        for Descriptor { number, file, locks, .. } in descriptors {
            let mut epoll = self.epolls.iter().filter(|(id, _)| id == file);
            epoll.try_for_each(|(_, epoll)| epoll.add_signals(process, *number, has))?;
            locks.iter().try_for_each(|line| lock(process, *number as u64, line))?;
        }
        Ok(())
    }
}

fn lock(process: &RemoteSyscalls<'_>, file: u64, line: &str) -> io::Result<()> {
    let [_, kind, _, access, _, _, start, last] = line.split_whitespace().collect::<Vec<_>>()[..]
    else {
        return refuse(format!("it has the lock `{line}`"));
    };
    let (whole, part) = if access == "WRITE" {
        (libc::LOCK_EX, libc::F_WRLCK)
    } else {
        (libc::LOCK_SH, libc::F_RDLCK)
    };
    let start = start.parse().unwrap_or(0);
    let range = process.lend_words(&[
        part as u64,
        start,
        last.parse().map_or(0, |last: u64| last + 1 - start),
        0,
    ]);
    match kind {
        "FLOCK" => process.call(Sysno::flock, &[file, (whole | libc::LOCK_NB) as u64]),
        "POSIX" => process.call(Sysno::fcntl, &[file, libc::F_SETLK as u64, range]),
        "OFDLCK" => process.call(Sysno::fcntl, &[file, libc::F_OFD_SETLK as u64, range]),
        _ => refuse(format!("it has the lock `{line}`")),
    }
    .map(drop)
}
