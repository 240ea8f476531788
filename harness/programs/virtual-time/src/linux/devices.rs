//! Tells the file systems of this machine from those of a run, by their devices.

use std::collections::BTreeSet;
use std::io;

use rustix::fs::stat;
use wrack_isolated_hosts::MountInfo;
use wrack_tracee::Tid;

/// The file systems that existed before the run. They are never saved, and never changed.
pub(crate) fn devices_of_machine() -> io::Result<BTreeSet<u64>> {
    let own = stat(crate::FOLDER)?.st_dev;
    Ok(MountInfo::all_of("self")?.iter().map(|it| it.device).filter(|it| *it != own).collect())
}

/// The file systems that were made for the first program of a host, and end with it.
pub(crate) fn devices_of_host(Tid(first): Tid) -> io::Result<BTreeSet<u64>> {
    let common = BTreeSet::from_iter(MountInfo::all_of("self")?.iter().map(|it| it.device));
    let own = MountInfo::all_of(first)?.into_iter().filter(|it| it.kind != "overlay");
    Ok(own.map(|it| it.device).filter(|device| !common.contains(device)).collect())
}
