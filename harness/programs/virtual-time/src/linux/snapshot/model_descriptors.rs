//! The descriptors that the models of the supervisor own.
//!
//! A fork shares their open files with its parent, and so with all other runs. It therefore puts
//! new files under their numbers, by which its `epoll`s know them. Only an owner may do that, so each
//! model lends its descriptors mutably.

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::{fs, io};

use rustix::io::{DupFlags, dup3};
use wrack_history::sort::OrderBy;

use super::descriptions::{Id, Opened, Survey};
use super::{numbers_in, refuse};
use crate::linux::machine::Machine;

/// The saved file of each descriptor.
pub struct ModelDescriptors(BTreeMap<RawFd, Id>);

impl ModelDescriptors {
    /// Errors: a model has a descriptor that it does not lend, so that runs would share its file.
    pub(crate) fn verify_complete(machine: &mut Machine) -> io::Result<()> {
        let mut known = machine.earlier_descriptors.clone();
        known.extend(descriptors_mut(machine).map(|file| file.as_raw_fd()));
        // A restore opens these anew.
        known.extend(machine.threads.processes.values().map(|it| it.handle.as_raw_fd()));
        let Some(number) = open_descriptors()?.difference(&known).next().copied() else {
            return Ok(());
        };
        let path = fs::read_link(format!("/proc/self/fd/{number}"))?;
        refuse(format!("Wrack has {} open, and cannot restore it", path.display()))
    }

    pub fn save(machine: &mut Machine, survey: &mut Survey) -> io::Result<Self> {
        let holder = survey.supervisor.clone();
        let mut files = Vec::from_iter(descriptors_mut(machine));
        files.order_by(|file| file.as_raw_fd());
        let mut saved = BTreeMap::new();
        for file in files {
            saved.insert(file.as_raw_fd(), survey.add(file.try_clone()?, &holder)?);
        }
        Ok(Self(saved))
    }

    /// Gives each descriptor its new file. The machine must be as it was saved.
    pub fn restore(&self, machine: &mut Machine, opened: &Opened) -> io::Result<()> {
        for file in descriptors_mut(machine) {
            let id = self.0[&file.as_raw_fd()];
            dup3(opened.get(id), file, DupFlags::CLOEXEC)?;
        }
        Ok(())
    }
}

fn descriptors_mut(machine: &mut Machine) -> impl Iterator<Item = &mut OwnedFd> {
    let of_disks = machine.hosts.disks().flat_map(|disk| disk.descriptors_mut());
    of_disks
        .chain(machine.threads.descriptors_mut())
        .chain(machine.net.descriptors_mut())
        .chain(machine.timers.descriptors_mut())
}

/// The numbers of all descriptors of this process.
pub fn open_descriptors() -> io::Result<BTreeSet<RawFd>> {
    let mut numbers = numbers_in("/proc/self/fd")?;
    // The descriptor of the listing is closed by now.
    numbers.retain(|number| fs::read_link(format!("/proc/self/fd/{number}")).is_ok());
    Ok(numbers)
}
