//! Lets Wrack, and the programs that it runs beside the hosts, look up the names of hosts.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

/// Where a container finds its name server.
pub const DOCKER_NAME_SERVER: SocketAddr =
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 0, 0, 11)), 53);

/// The file in which resolvers look first.
pub(crate) const TABLE: &str = "/etc/hosts";

/// A file in the place of `/etc/hosts`, inside [`contain`](crate::contain). The old one returns when this is dropped.
pub struct OwnNames(());

impl OwnNames {
    /// Errors: this program is not inside `contain`, or the machine has no such file.
    pub fn replace_by(file: &Path) -> io::Result<Self> {
        #[cfg(target_os = "linux")]
        if crate::contain::network().is_some() {
            return crate::mounts::bind(file, TABLE.as_ref()).map(Self);
        }
        Err(io::Error::other(format!("{} can replace {TABLE} only for hosts", file.display())))
    }
}

#[cfg(target_os = "linux")]
impl Drop for OwnNames {
    fn drop(&mut self) {
        let _ = nix::mount::umount2(TABLE, nix::mount::MntFlags::MNT_DETACH);
    }
}
