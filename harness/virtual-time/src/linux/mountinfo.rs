//! The mounts that a process sees. Source: proc_pid_mountinfo(5).

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{fs, io};

use rustix::fs::{makedev, stat};
use wrack_isolated_hosts::unescaped;
use wrack_tracee::Tid;

/// A line of `mountinfo`, without its ids.
#[derive(Clone, PartialEq, Eq)]
pub struct Mount {
    pub device: u64,
    /// The folder of the file system that it shows, and where.
    pub root: PathBuf,
    pub place: PathBuf,
    pub is_read_only: bool,
    pub kind: String,
    options: String,
}

impl Mount {
    pub fn parse(line: &str) -> Option<Self> {
        let (own, system) = line.split_once(" - ")?;
        let (mut own, mut system) = (own.split(' ').skip(2), system.split(' '));
        let device = own.next()?.split_once(':')?;
        let device = makedev(device.0.parse().ok()?, device.1.parse().ok()?);
        let mut path = || unescaped(own.next()?.as_bytes());
        let (root, place) = (path()?, path()?);
        let is_read_only = own.next()?.starts_with("ro");
        let (kind, options) = (system.next()?.into(), system.nth(1)?.into());
        Some(Self { device, root, place, is_read_only, kind, options })
    }

    pub fn all_of(process: &str) -> io::Result<Vec<Self>> {
        Ok(String::from_utf8_lossy(&fs::read(format!("/proc/{process}/mountinfo"))?)
            .lines()
            .filter_map(Self::parse)
            .collect())
    }

    /// What follows the name of an option, such as `upperdir=`.
    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.split(',').find_map(|one| one.strip_prefix(name))
    }
}

/// The file systems that existed before the run. They are never saved, and never changed.
pub fn devices_of_machine() -> io::Result<BTreeSet<u64>> {
    let own = stat(crate::FOLDER)?.st_dev;
    Ok(Mount::all_of("self")?.iter().map(|it| it.device).filter(|it| *it != own).collect())
}

/// The file systems that were made for the first program of a host, and end with it.
pub fn devices_of_host(Tid(first): Tid) -> io::Result<BTreeSet<u64>> {
    let common = BTreeSet::from_iter(Mount::all_of("self")?.iter().map(|it| it.device));
    let own = Mount::all_of(&first.to_string())?.into_iter().filter(|it| it.kind != "overlay");
    Ok(own.map(|it| it.device).filter(|device| !common.contains(device)).collect())
}
