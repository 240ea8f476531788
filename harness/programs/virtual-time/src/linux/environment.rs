//! Where a supervisor runs on this machine, and what its programs inherit from it.

use std::fs;
use std::io;
use std::os::fd::RawFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::Mode;
use rustix::mount::{MountFlags, mount};
use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};
use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};

use wrack_history::event::Note;

use super::processor;
use crate::SHARED;

/// The soft and the hard limit of each resource, with its option of `ulimit`. `None` is no limit. The supervisor has a
/// descriptor for each connection.
const LIMITS: [(Resource, Option<u64>, Option<u64>, char); 8] = [
    (Resource::Nofile, Some(16_384), Some(16_384), 'n'),
    (Resource::Stack, Some(8 << 20), None, 's'),
    (Resource::Core, Some(0), Some(0), 'c'),
    (Resource::Memlock, Some(64 << 10), Some(64 << 10), 'l'),
    (Resource::As, None, None, 'v'),
    (Resource::Data, None, None, 'd'),
    (Resource::Fsize, None, None, 'f'),
    (Resource::Cpu, None, None, 't'),
];

/// Makes this process end with the thread that started it, and not by Ctrl-C, which that thread
/// handles. It passes on no descriptor that Wrack has inherited: a snapshot would empty a pipe, such as that of `make -j`.
pub fn detach() {
    wrack_tracee::withhold_descriptors(RawFd::MAX);
    let _ = rustix::process::setpgid(None, None);
    let _ = rustix::process::set_parent_process_death_signal(Some(Signal::KILL));
    // If the parent has ended before that call, nobody reads the output any more.
    let stdout = io::stdout();
    let mut output = [PollFd::new(&stdout, PollFlags::ERR)];
    if poll(&mut output, Some(&Timespec::default())) == Ok(1) {
        std::process::exit(1);
    }
}

/// Chooses a core that no other run has, as long as the second result lives. If there is none, it is the present one.
pub fn claim_core() -> (Option<usize>, impl Sized) {
    let (permitted, own) = (sched_getaffinity(None).ok(), sched_getcpu());
    let claim = |core: usize| {
        let name = SocketAddr::from_abstract_name(format!("wrack-core-{core}")).ok()?;
        Some((core, UnixDatagram::bind_addr(&name).ok()?))
    };
    let is_permitted = |core: &usize| permitted.is_some_and(|all| all.is_set(*core));
    let (core, claim) =
        (own..CpuSet::MAX_CPU).chain(0..own).filter(is_permitted).find_map(claim).unzip();
    (core.or(Some(own)), claim)
}

/// Binds this process and its later descendants to a core. Only one of their threads runs at a time, and switches within a
/// core take a fraction of the time.
pub(super) fn stay_on(core: Option<usize>) {
    let mut only = CpuSet::new();
    core.inspect(|core| only.set(*core));
    let _ = sched_setaffinity(None, &only);
}

/// Creates the folders of a run in the namespaces of this process, and replaces what programs would inherit from the user's
/// session. Returns the reasons why a seed can give another run elsewhere.
pub fn prepare() -> io::Result<Vec<Note>> {
    rustix::process::umask(Mode::from_raw_mode(0o022));
    // The new session has no terminal.
    rustix::process::setsid()?;
    rustix::system::sethostname(b"wrack")?;
    // Allocators ask for huge pages, and use little of each. Snapshots and forks would clear and copy them whole.
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    mount("tmpfs", "/dev/shm", "tmpfs", MountFlags::NOSUID | MountFlags::NODEV, c"mode=1777")?;
    fs::create_dir_all(SHARED)?;
    let mut caveats = Vec::from_iter(processor::caveat());
    for (resource, current, maximum, option) in LIMITS {
        if setrlimit(resource, Rlimit { current, maximum }).is_err() {
            let maximum = getrlimit(resource).maximum;
            let reached = current.into_iter().chain(maximum).min();
            setrlimit(resource, Rlimit { current: reached, maximum })?;
            caveats.extend((reached != current).then(|| {
                format!(
                    "`ulimit -H -{option}` is low here, so the seed can give another run elsewhere"
                )
                .into()
            }));
        }
    }
    Ok(caveats)
}
