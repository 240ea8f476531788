//! The first process of a [`Container`]: it mounts its files, and starts its program.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

use nix::mount::{MsFlags, mount};
use nix::sys::signal::Signal;
use nix::sys::statvfs::{FsFlags, statvfs};
use serde::{Deserialize, Serialize};

use crate::check::Check;
use crate::contain::mount_proc;
use crate::guest::{self, Started};
use crate::mounts::{Held, bind, cover, protect};
use crate::tracer::Tracer;
use crate::view::enter;
use crate::{Container, Shown, file_system, resolve, veth};

/// The variable with the [`Lease`] as JSON. The variables of the program must not affect Wrack, and can be secret.
pub(crate) const LEASE: &str = "WRACK_HOSTS_LEASE";

#[derive(Serialize, Deserialize)]
pub(crate) struct Lease {
    /// The name of the host.
    pub name: String,
    pub is_supervised: bool,
    pub container: Container,
}

pub(crate) fn begin() -> io::Result<Started> {
    let lease: Lease = serde_json::from_str(&env::var(LEASE).unwrap_or_default())?;
    let Lease { name, container, .. } = &lease;
    guest::separate(name)?;
    veth::open_low_ports()?;
    mount_all(&container.root, container.mounts.clone())?;
    let working = Path::new("/").join(&container.working);
    let entered = fs::create_dir_all(&working).and_then(|()| env::set_current_dir(&working));
    entered.map_err(|why| io::Error::other(format!("cannot work in {working:?}: {why}")))?;
    guest::become_user(container.user.id, container.user.group)?;
    let stop = signal(&container.stop_signal)?;
    let (input, writer) = container.has_open_input.then(io::pipe).transpose()?.unzip();
    // It stays open as long as this process runs.
    std::mem::forget(writer);
    let started = lease.start(&container.argv, |command| _ = input.map(|it| command.stdin(it)))?;
    Ok(Started { stop, check: Some(Check::new(lease)), ..started })
}

impl Lease {
    /// Starts a program with the user and the variables of the container.
    pub fn start(
        &self,
        argv: &[String],
        redirect: impl FnOnce(&mut Command),
    ) -> io::Result<Started> {
        let (program, arguments) = argv
            .split_first()
            .ok_or_else(|| io::Error::other("the image has no command: give one"))?;
        let mut command = Command::new(program);
        redirect(command.args(arguments).env_clear().envs(self.container.environment.clone()));
        guest::start(command, |command| match self.container.user.id {
            0 => Tracer::spawn(command, self.is_supervised),
            _ => guest::spawn(command),
        })
    }
}

/// Reads `SIGINT`, `INT` or `2`.
fn signal(text: &str) -> io::Result<Signal> {
    let signal = match text.parse::<i32>() {
        Ok(number) => number.try_into(),
        Err(_) => format!("SIG{}", text.to_uppercase().trim_start_matches("SIG")).parse(),
    };
    signal.map_err(|_| io::Error::other(format!("unknown `stop_signal` {text:?}")))
}

/// Makes a folder the root of this process. All paths in it are resolved first, because its links could lead anywhere.
fn mount_all(root: &Path, mut mounts: Vec<Shown>) -> io::Result<()> {
    // Only a mount of its own can be moved.
    bind(root, root)?;
    let folder = |path: &str| -> io::Result<PathBuf> {
        let folder = resolve(root, path.as_ref())?;
        fs::create_dir_all(&folder).and(Ok(folder))
    };
    let (devices, kernel) = (folder("/dev")?, folder("/sys")?);
    cover(&devices, "mode=755")?;
    file_system::complete_devices(&devices)?;
    for device in file_system::DEVICES.map(Path::new) {
        let name = device.file_name().expect("it has one");
        Held::open(device).map_or(Ok(()), |held| held.show_at(&devices.join(name)))?;
    }
    // Where the kernel refuses this, programs do without.
    let _ = mount(Some("sysfs"), &kernel, Some("sysfs"), MsFlags::MS_RDONLY, None::<&str>);
    mounts.sort_by(|one, other| one.at.cmp(&other.at));
    mounts.iter().try_for_each(|shown| show(root, shown))?;
    folder("/proc")?;
    enter(root)?;
    mount_proc()?;
    file_system::protect_kernel()
}

fn show(root: &Path, Shown { real, at, is_read_only }: &Shown) -> io::Result<()> {
    let show = || {
        let place = resolve(root, at)?;
        Held::open(real)?.show_at(&place)?;
        // A user namespace cannot remove these flags.
        let locked = statvfs(&place)?.flags() & FsFlags::ST_NOEXEC;
        let flags =
            MsFlags::from_bits_truncate(locked.bits()) | MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
        if *is_read_only { protect(&place, flags) } else { Ok(()) }
    };
    show()
        .map_err(|why| io::Error::other(format!("cannot mount {at:?}: {}", io::Error::kind(&why))))
}
