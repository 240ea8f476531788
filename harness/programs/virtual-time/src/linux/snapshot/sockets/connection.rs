//! Connects two Unix sockets as if one had been accepted at an address, without touching the files of a host.

use std::os::fd::{AsFd, OwnedFd};
use std::{fs, io};

use rustix::mount::{FsMountFlags, FsOpenFlags, MountAttrFlags, fsconfig_create, fsmount, fsopen};
use rustix::net::{self, AddressFamily, SocketAddrUnix, SocketFlags, SocketType};

use super::path_of;
use crate::linux::snapshot::namespaces::within;

/// Returns the accepted socket, which has the address, and its peer. An abstract address must still be free.
pub(crate) fn connect_at(address: &SocketAddrUnix, kind: SocketType) -> io::Result<[OwnedFd; 2]> {
    let create = || net::socket_with(AddressFamily::UNIX, kind, SocketFlags::CLOEXEC, None);
    let scratch = empty_file_system()?;
    within([scratch.as_fd(); 2], || {
        if let Some(folder) = path_of(address).as_ref().and_then(|path| path.parent()) {
            fs::create_dir_all(folder)?;
        }
        let listener = create()?;
        net::bind(&listener, address)?;
        net::listen(&listener, 1)?;
        let client = create()?;
        net::connect(&client, address)?;
        Ok([net::accept_with(&listener, SocketFlags::CLOEXEC)?, client])
    })
}

/// The root of a file system that is mounted nowhere.
fn empty_file_system() -> io::Result<OwnedFd> {
    let context = fsopen("tmpfs", FsOpenFlags::FSOPEN_CLOEXEC)?;
    fsconfig_create(&context)?;
    Ok(fsmount(&context, FsMountFlags::FSMOUNT_CLOEXEC, MountAttrFlags::empty())?)
}
