//! The file system that a program on a host sees.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

use nix::mount::{MsFlags, mount};

use crate::guest::{Room, USER, USER_ID};

/// Folders that every program has for itself, with their mount options. Outside, they contain sockets of other
/// services.
const OWN: [(&str, &str); 3] =
    [("/tmp", "mode=1777"), ("/run", "mode=755"), ("/dev/shm", "mode=1777")];
/// The folder for files that replace others, such as `/etc/hosts`.
const FILES: &str = "/run/wrack";

/// Mounts the file system that the room describes in this process's mount namespace.
pub(crate) fn furnish(room: &Room) -> io::Result<()> {
    let home = (room.home.to_str().unwrap_or_default(), "mode=755");
    let own = || OWN.into_iter().chain([home]).filter(|(own, _)| !own.is_empty());
    let hidden = |path: &&PathBuf| own().any(|(own, _)| is_below(path, own));
    // The visible paths are opened before an empty folder covers them, and are then mounted again at the same place.
    let kept: Vec<_> = room.visible.iter().filter(hidden).collect();
    let open = kept.iter().map(|path| File::open(path).map_err(|error| at(path, error)));
    let open = open.collect::<io::Result<Vec<_>>>()?;
    for (own, mode) in own().filter(|(own, _)| Path::new(own).is_dir()) {
        let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
        mount(Some("tmpfs"), own, Some("tmpfs"), flags, Some(mode))?;
    }
    for (path, file) in kept.iter().zip(open) {
        make_place(path, file.metadata()?.is_dir())?;
        bind(Path::new(&format!("/proc/self/fd/{}", file.as_raw_fd())), path)?;
    }
    fs::create_dir(FILES)?;
    // No name server listens at this address, so lookups of names that are not in `/etc/hosts` fail at once.
    replace("/etc/resolv.conf", "nameserver 127.0.0.1\noptions timeout:1 attempts:1\n")?;
    replace("/etc/hosts", &room.hosts)?;
    let home = room.folder.display();
    own_line("/etc/passwd", &format!("{USER}:x:{USER_ID}:{USER_ID}::{home}:/bin/sh"))?;
    own_line("/etc/group", &format!("{USER}:x:{USER_ID}:"))
}

fn is_below(path: &Path, folder: &str) -> bool {
    path.starts_with(folder) && path != Path::new(folder)
}

fn at(path: &Path, error: io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

/// Creates an empty folder or file as a mount point.
fn make_place(path: &Path, is_folder: bool) -> io::Result<()> {
    if is_folder {
        return fs::create_dir_all(path);
    }
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    File::options().create(true).append(true).open(path).map(drop)
}

fn bind(from: &Path, to: &Path) -> io::Result<()> {
    let flags = MsFlags::MS_BIND | MsFlags::MS_REC;
    mount(Some(from), to, None::<&str>, flags, None::<&str>).map_err(|error| at(to, error.into()))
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
