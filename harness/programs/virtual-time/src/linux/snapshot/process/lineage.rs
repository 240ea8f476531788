//! Creates the processes of a restore with their old ids, parents, sessions and process groups.
//!
//! A process can only inherit its session, and can only join a group that exists. A daemon has outlived the process that gave it
//! both. So a short-lived *stand-in* takes the place of that process, and the daemon is orphaned once more.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use rustix::process::{Pid, Signal, kill_process};
use syscalls::Sysno;
use wrack_tracee::Tid;

use super::Process;
use crate::linux::snapshot::refuse;
use crate::linux::snapshot::remote_syscalls::{IdSource, RemoteSyscalls};
use crate::linux::snapshot::text::Text;
use crate::linux::snapshot::thread::Ids;

/// A new process that does not have its saved state yet.
#[derive(Clone, Copy)]
pub struct Blank<'a> {
    pub saved: &'a Process,
    pub process: RemoteSyscalls<'a>,
    pub id_source: IdSource<'a>,
    /// Ids that no thread of the snapshot has.
    spare_ids: Ids,
}

pub struct Lineage<'a> {
    /// The descriptor of the file that sets the last id, in each new process.
    last_id_file: u64,
    /// One member of each session that exists by now.
    sessions: BTreeMap<Tid, RemoteSyscalls<'a>>,
    groups: BTreeSet<Tid>,
    /// Each process comes after its descendants.
    created: Vec<Blank<'a>>,
}

impl<'a> Lineage<'a> {
    /// Creates all descendants of the director. Returns every process after its descendants.
    pub fn create(
        saved: &'a Process,
        director: RemoteSyscalls<'a>,
        last_id_file: u64,
        spare_id: Tid,
    ) -> io::Result<Vec<Blank<'a>>> {
        let mut lineage = Self {
            last_id_file,
            sessions: BTreeMap::new(),
            groups: BTreeSet::from([saved.group.outer]),
            created: Vec::new(),
        };
        let spare_ids = Ids { outer: spare_id, own: spare_id.0 as u64 };
        let id_source = IdSource::default();
        lineage.add(Blank { saved, process: director, id_source, spare_ids })?;
        Ok(lineage.created)
    }

    fn add(&mut self, mut blank: Blank<'a>) -> io::Result<()> {
        let Blank { saved, process, .. } = blank;
        if let Some((_, last_id)) = &saved.host {
            blank.id_source = IdSource::of_host(process, self.last_id_file);
            blank.spare_ids.own = last_id + 1;
        }
        self.prepare(blank).map_err(|why| saved.error(why))?;
        for child in &saved.children {
            let process = self.create_child(blank, child).map_err(|why| child.error(why))?;
            self.add(Blank { saved: child, process, ..blank })?;
        }
        self.created.push(blank);
        Ok(())
    }

    /// Gives a process what its children inherit.
    fn prepare(&mut self, blank: Blank<'a>) -> io::Result<()> {
        let Blank { saved, process, .. } = blank;
        if saved.leads_session() {
            process.call(Sysno::setsid, &[])?;
        } else if process.call(Sysno::getpgrp, &[])? != saved.group.own {
            self.join_group(blank)?;
        }
        self.sessions.entry(saved.session.outer).or_insert(process);
        self.groups.insert(saved.group.outer);
        saved.segments.iter().try_for_each(|segments| segments.create(&process))
    }

    fn join_group(&self, Blank { saved, process, id_source, .. }: Blank<'a>) -> io::Result<()> {
        let join = |process: &RemoteSyscalls<'_>| {
            process.call(Sysno::setpgid, &[0, saved.group.own]).map(drop)
        };
        if saved.group.outer == process.tid || self.groups.contains(&saved.group.outer) {
            return join(&process);
        }
        if std::fs::exists(format!("/proc/{}", saved.group.outer.0))? {
            return refuse("the leader of its process group has moved to another group");
        }
        let leader = id_source.clone_as(&process, saved.group, libc::SIGCHLD)?;
        join(&leader)?;
        join(&process)?;
        end_stand_in(&process, leader, saved.group)
    }

    fn create_child(&self, parent: Blank<'a>, child: &Process) -> io::Result<RemoteSyscalls<'a>> {
        let Blank { saved, process, id_source, spare_ids } = parent;
        let ids = child.threads[0].ids("NSpid:")?;
        if child.host.is_some() {
            return id_source.clone_as(&process, ids, libc::CLONE_NEWPID | libc::SIGCHLD);
        }
        if child.leads_session() || child.session.outer == saved.session.outer {
            return id_source.clone_as(&process, ids, libc::SIGCHLD);
        }
        let member = self.sessions.get(&child.session.outer);
        let (creator, stand_in_ids) =
            member.map_or((&process, child.session), |it| (it, spare_ids));
        process.call(Sysno::prctl, &[libc::PR_SET_CHILD_SUBREAPER as u64, 1])?;
        let stand_in = id_source.clone_as(creator, stand_in_ids, libc::SIGCHLD)?;
        if member.is_none() {
            stand_in.call(Sysno::setsid, &[])?;
        }
        let orphan = id_source.clone_as(&stand_in, ids, libc::SIGCHLD)?;
        end_stand_in(creator, stand_in, stand_in_ids)?;
        process.call(Sysno::prctl, &[libc::PR_SET_CHILD_SUBREAPER as u64, 0])?;
        let status = Text::read(format!("/proc/{}/status", orphan.tid.0))?;
        if status.number("PPid:", 10)? != process.tid.0 as u64 {
            return refuse(
                "its parent called setsid after starting it; call setsid first, or run the parent in the foreground",
            );
        }
        Ok(orphan)
    }
}

fn end_stand_in(
    parent: &RemoteSyscalls<'_>,
    stand_in: RemoteSyscalls<'_>,
    ids: Ids,
) -> io::Result<()> {
    kill_process(Pid::from_raw(stand_in.tid.0).expect("it is positive"), Signal::KILL)?;
    stand_in.tid.wait()?;
    parent.call(Sysno::wait4, &[ids.own]).map(drop)
}
