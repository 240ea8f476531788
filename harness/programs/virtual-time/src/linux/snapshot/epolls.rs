//! The entries of an `epoll`, and the order in which it will report those that are ready.

use std::collections::BTreeSet;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, RawFd};

use rustix::buffer::spare_capacity;
use rustix::event::Timespec;
use rustix::event::epoll::{self, EventFlags};
use syscalls::Sysno;
use wrack_history::sort::OrderBy;
use wrack_tracee::{EpollEntry, epoll_add_as};

use super::descriptions::{Found, Id, Opened, Survey, info_of};
use super::remote_syscalls::RemoteSyscalls;
use super::{refuse, text};

/// The flags of an entry that are no events.
const MODES: EventFlags = EventFlags::ET
    .union(EventFlags::ONESHOT)
    .union(EventFlags::EXCLUSIVE)
    .union(EventFlags::WAKEUP);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Interest {
    number: RawFd,
    events: u32,
    data: u64,
}

pub struct Epoll {
    idle: Vec<(Interest, Id)>,
    ready: Vec<(Interest, Id)>,
    /// Those for a `signalfd`, which wait for the signals of the process that has added them.
    signals: Vec<(Interest, Id)>,
}

/// The entries of an `epoll`, each with the inode of its file.
fn interests(epoll: BorrowedFd<'_>) -> io::Result<Vec<(Interest, u64)>> {
    let parse = |line: &str| {
        let number = text::number(line.split(' ').next().unwrap_or_default(), 10)? as RawFd;
        let (events, data) = (text::within(line, "events:")? as u32, text::within(line, "data:")?);
        Ok((Interest { number, events, data }, text::within(line, "ino:")?))
    };
    info_of(epoll)?.all("tfd:").map(parse).collect()
}

/// Takes the events that an `epoll` has, and returns their data.
fn take_events(epoll: BorrowedFd<'_>, entries: usize) -> io::Result<Vec<u64>> {
    let mut events = Vec::with_capacity(entries + 1);
    epoll::wait(epoll, spare_capacity(&mut events), Some(&Timespec::default()))?;
    Ok(events.iter().map(|event| event.data.u64()).collect())
}

impl Epoll {
    /// Those that contain no other one come first.
    pub(crate) fn save_all(survey: &Survey) -> io::Result<Vec<(Id, Self)>> {
        let mut all = Vec::new();
        for (id, found) in survey.all().filter(|(_, found)| found.is("anon_inode:[eventpoll]")) {
            let program = found.holder.as_ref().map_or("", |holder| &holder.program);
            let saved = Self::save(found.file.as_fd(), survey);
            all.push((id, saved.or_else(|why| refuse(format!("an epoll of {program} {why}")))?));
        }
        let mut exclusive = BTreeSet::new();
        let is_exclusive = |it: &Interest| it.events & EventFlags::EXCLUSIVE.bits() != 0;
        let entries = || all.iter().flat_map(|(_, epoll)| epoll.entries());
        if entries().any(|(interest, file)| is_exclusive(interest) && !exclusive.insert(*file)) {
            return refuse(
                "several processes wait on one socket with EPOLLEXCLUSIVE, in an order that a snapshot cannot save; run a single worker",
            );
        }
        let ids = BTreeSet::from_iter(all.iter().map(|(id, _)| *id));
        all.order_by(|(_, epoll)| epoll.entries().any(|(_, file)| ids.contains(file)));
        Ok(all)
    }

    fn save(epoll: BorrowedFd<'_>, survey: &Survey) -> io::Result<Self> {
        let (mut idle, mut signals) = (Vec::<(Interest, Id)>::new(), Vec::new());
        for (interest, inode) in interests(epoll)? {
            let nth =
                idle.iter().filter(|(other, _)| other.number == interest.number).count() as i32;
            let is_it = |found: &Found| {
                found.stat.st_ino == inode
                    && wrack_tracee::kcmp_epoll_tfd(found.file.as_fd(), epoll, interest.number, nth)
            };
            match survey.all().find(|(_, found)| is_it(found)) {
                Some((file, found)) if found.is("anon_inode:[signalfd]") => {
                    signals.push((interest, file))
                }
                Some((file, _)) => idle.push((interest, file)),
                None => return refuse("has a file that no process has open"),
            }
        }
        let mut ready = Vec::new();
        for data in take_events(epoll, idle.len())? {
            match Vec::from_iter(idle.extract_if(.., |(interest, _)| interest.data == data))[..] {
                [entry] => ready.push(entry),
                _ => return refuse("has an event for one of several files"),
            }
        }
        Ok(Self { idle, ready, signals })
    }

    fn entries(&self) -> impl Iterator<Item = &(Interest, Id)> {
        self.idle.iter().chain(&self.ready).chain(&self.signals)
    }

    pub fn last_number(&self) -> RawFd {
        self.entries().map(|(interest, _)| interest.number).max().unwrap_or(0)
    }

    /// A new entry has an event if its file is ready. Idle ones had reported that before, so they lose it again.
    pub fn fill(&self, epoll: BorrowedFd<'_>, opened: &Opened) -> io::Result<()> {
        let entry = |&(Interest { number, events, data }, file): &(Interest, Id)| {
            let mut events = EventFlags::from_bits_retain(events);
            // An entry that has had its one shot must have it again.
            if MODES.contains(events) {
                events |= EventFlags::IN | EventFlags::OUT;
            }
            EpollEntry { file: opened.get(file), number, events: events.bits(), data }
        };
        epoll_add_as(epoll, &Vec::from_iter(self.idle.iter().map(entry)))?;
        take_events(epoll, self.idle.len())?;
        epoll_add_as(epoll, &Vec::from_iter(self.ready.iter().map(entry)))
    }

    /// Lets a process add the entries for those of its signals that it `has` open. It has the `epoll` with this number.
    pub(crate) fn add_signals(
        &self,
        process: &RemoteSyscalls<'_>,
        epoll: RawFd,
        has: impl Fn(RawFd, Id) -> bool,
    ) -> io::Result<()> {
        for (Interest { number, events, data }, _) in
            self.signals.iter().filter(|(it, file)| has(it.number, *file))
        {
            let event = process.lend(&[&events.to_ne_bytes()[..], &data.to_ne_bytes()].concat());
            process.call(
                Sysno::epoll_ctl,
                &[epoll as u64, libc::EPOLL_CTL_ADD as u64, *number as u64, event],
            )?;
        }
        Ok(())
    }

    /// Errors: the new `epoll` has other entries.
    pub fn verify(&self, epoll: BorrowedFd<'_>) -> io::Result<()> {
        let present =
            BTreeSet::from_iter(interests(epoll)?.into_iter().map(|(interest, _)| interest));
        match self.entries().all(|(interest, _)| present.contains(interest)) {
            true => Ok(()),
            false => refuse("an epoll has an entry that cannot be made again"),
        }
    }
}
