//! Where a supervisor runs on this machine.

use std::fs;
use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use rustix::mount::{MountFlags, mount};
use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};
use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};

use crate::SHARED;

const FILES_MAX: u64 = 16_384;

/// Makes this process end with the thread that started it, and not by Ctrl-C, which that thread
/// handles.
pub fn detach() {
    let _ = rustix::process::setpgid(None, None);
    let _ = rustix::process::set_parent_process_death_signal(Some(Signal::KILL));
}

/// Binds this process and its descendants to a core that no other supervisor has, as long as the
/// result lives. If there is none, it stays on its core.
///
/// Only one of the threads runs at a time, and switches within a core take a fraction of the time.
pub fn share_cores() -> Option<impl Sized> {
    let (permitted, own) = (sched_getaffinity(None).ok()?, sched_getcpu());
    let claim = |core: usize| {
        let name = SocketAddr::from_abstract_name(format!("wrack-core-{core}")).ok()?;
        Some((core, UnixDatagram::bind_addr(&name).ok()?))
    };
    let cores = (own..CpuSet::MAX_CPU).chain(0..own).filter(|core| permitted.is_set(*core));
    let (core, claim) = cores.into_iter().find_map(claim).unzip();
    let mut only = CpuSet::new();
    only.set(core.unwrap_or(own));
    sched_setaffinity(None, &only).ok()?;
    claim
}

/// Creates the folders of a run, in the mount namespace of this process.
pub fn create_folders() -> io::Result<()> {
    mount("tmpfs", "/dev/shm", "tmpfs", MountFlags::NOSUID | MountFlags::NODEV, c"mode=1777")?;
    fs::create_dir_all(SHARED)
}

/// The supervisor has a descriptor for each connection, and programs inherit a limit that does not
/// depend on the shell.
pub fn limit_descriptors() -> io::Result<()> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    let current = Some(maximum.map_or(FILES_MAX, |maximum| maximum.min(FILES_MAX)));
    Ok(setrlimit(Resource::Nofile, Rlimit { current, maximum: current })?)
}
