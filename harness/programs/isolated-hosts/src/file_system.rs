//! The file system that a program on a host sees.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::mount::{MsFlags, mount};

use crate::Alias;
use crate::contain::mount_proc;
use crate::guest::{MountPlan, USER, USER_ID};
use crate::mounts::{Held, bind, cover, protect};
use crate::names::TABLE;
use crate::view::View;

/// Folders that every program has for itself, with their mount options. Outside, they contain sockets of other
/// services, and the disks of the machine.
const OWN: [(&str, &str); 3] = [("/tmp", "mode=1777"), ("/run", "mode=755"), ("/dev", "mode=755")];
/// The devices of the machine that programs see.
pub(crate) const DEVICES: [&str; 6] =
    ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty"];
/// The symbolic links in `/dev`, with their targets.
const LINKS: [(&str, &str); 5] = [
    ("fd", "/proc/self/fd"),
    ("stdin", "/proc/self/fd/0"),
    ("stdout", "/proc/self/fd/1"),
    ("stderr", "/proc/self/fd/2"),
    ("ptmx", "pts/ptmx"),
];
/// The folder for files that replace others, such as `/etc/hosts`.
const FILES: &str = "/run/wrack";

/// Mounts the file system that the plan describes. This process has a copy of the namespace of a [`View`].
pub(crate) fn mount_all(plan: &MountPlan) -> io::Result<()> {
    let hold = |path: &PathBuf| Ok((path.clone(), Held::open(path)?));
    let shared = plan.shared.iter().map(hold).collect::<io::Result<Vec<_>>>()?;
    let names = Held::open(&plan.names).ok().filter(|_| Path::new(TABLE).exists());
    View::enter()?;
    let own = OWN.into_iter().map(|(own, options)| (Path::new(own), options));
    let own = own.chain([(plan.home.as_path(), "mode=755")]);
    let is_hidden = |path: &PathBuf| own.clone().any(|(own, _)| is_below(path, own));
    let visible = plan.visible.iter().cloned().chain(DEVICES.map(PathBuf::from));
    let visible: Vec<_> = visible.filter(is_hidden).flat_map(|path| hold(&path)).collect();
    for (own, options) in own.clone().filter(|(own, _)| own.is_dir()) {
        cover(own, options)?;
    }
    complete_devices("/dev".as_ref())?;
    visible.iter().chain(&shared).try_for_each(|(path, held)| held.show_at(path))?;
    plan.aliases.iter().try_for_each(Alias::mount)?;
    plan.replaced
        .iter()
        .filter(|[path, _]| path.exists())
        .try_for_each(|[path, by]| bind(by, path))?;
    mount_proc()?;
    protect_kernel()?;
    replace_files(plan)?;
    names.map_or(Ok(()), |names| names.show_at(TABLE.as_ref()))
}

/// Whether programs do not see a folder of the machine, but an empty one.
pub(crate) fn is_own(folder: &Path) -> bool {
    OWN.iter().any(|(own, _)| folder == Path::new(own))
}

fn is_below(path: &Path, folder: &Path) -> bool {
    folder.is_absolute() && path.starts_with(folder) && path != folder
}

/// Adds all but the [`DEVICES`] to an empty `/dev`.
pub(crate) fn complete_devices(devices: &Path) -> io::Result<()> {
    let [memory, terminals] = ["shm", "pts"].map(|name| devices.join(name));
    fs::create_dir(&memory).and_then(|()| cover(&memory, "mode=1777"))?;
    fs::create_dir(&terminals)?;
    let (kind, flags) = (Some("devpts"), MsFlags::MS_NOSUID | MsFlags::MS_NOEXEC);
    mount(kind, &terminals, kind, flags, Some("newinstance,ptmxmode=666"))?;
    LINKS.into_iter().try_for_each(|(link, target)| symlink(target, devices.join(link)))
}

/// If Wrack runs as root, a program could change the settings of the kernel. Those of the network belong to its host.
pub(crate) fn protect_kernel() -> io::Result<()> {
    let [all, network] = ["/proc/sys", "/proc/sys/net"].map(Path::new);
    bind(network, network).and_then(|()| bind(all, all))?;
    protect(all, MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC)
}

fn replace_files(plan: &MountPlan) -> io::Result<()> {
    fs::create_dir(FILES)?;
    // No name server listens at this address, so lookups of names that are not in `/etc/hosts` fail at once.
    replace("/etc/resolv.conf", "nameserver 127.0.0.1\noptions timeout:1 attempts:1\n")?;
    replace(TABLE, &plan.hosts)?;
    let home = plan.folder.display();
    own_line("/etc/passwd", &format!("{USER}:x:{USER_ID}:{USER_ID}::{home}:/bin/sh"))?;
    own_line("/etc/group", &format!("{USER}:x:{USER_ID}:"))
}

/// Replaces the contents of a file for this mount namespace. If the system does not have that file, nothing changes.
fn replace(path: &str, text: &str) -> io::Result<()> {
    if !Path::new(path).exists() {
        return Ok(());
    }
    let file = Path::new(FILES).join(Path::new(path).file_name().expect("it names a file"));
    fs::write(&file, text)?;
    bind(&file, Path::new(path))
}

/// Replaces a list of users or groups by one in which this line is the only entry with its name and its id.
fn own_line(path: &str, line: &str) -> io::Result<()> {
    let list = fs::read_to_string(path).unwrap_or_default();
    let number = |line: &str| line.split(':').nth(2).map(str::to_owned);
    let name = |line: &str| line.split(':').next().map(str::to_owned);
    let others =
        list.lines().filter(|other| name(other) != name(line) && number(other) != number(line));
    let lines: Vec<_> = others.chain([line]).collect();
    replace(path, &(lines.join("\n") + "\n"))
}
