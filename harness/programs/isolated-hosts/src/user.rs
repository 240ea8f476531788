//! Maps users: which user the program is inside the namespaces, and which user owns its files outside.

use std::process::{Stdio, id};
use std::{env, fs, io};

use nix::sched::{CloneFlags, unshare};
use nix::unistd::{Gid, Uid, getegid, geteuid, setgroups, setresgid, setresuid};

use crate::contain::{again, is_inside};

/// Moves this process and the processes that it starts into new namespaces, in which it is root.
///
/// Root needs no user namespace for that. If root was obtained through sudo, a user namespace is still created, so that
/// files that are written inside belong to the user who called sudo.
pub(crate) fn separate() -> io::Result<()> {
    let spaces = CloneFlags::CLONE_NEWNET
        | CloneFlags::CLONE_NEWNS
        | CloneFlags::CLONE_NEWPID
        | CloneFlags::CLONE_NEWUTS
        | CloneFlags::CLONE_NEWIPC;
    let with_user = spaces | CloneFlags::CLONE_NEWUSER;
    if geteuid().is_root() {
        if let Some((user, group)) = behind_sudo() {
            return become_user(with_user, user, group);
        }
        // In a container, root may be allowed to create these namespaces only together with a user namespace.
        if unshare(spaces).is_ok() {
            return Ok(());
        }
    }
    let (user, group) = (geteuid(), getegid());
    unshare(with_user)?;
    map_own_ids((0, user.as_raw()), (0, group.as_raw()))
}

/// The user and the group that called sudo to run this program as root. They own the files that it writes inside.
pub fn behind_sudo() -> Option<(u32, u32)> {
    let number = |name| env::var(name).ok()?.parse().ok().filter(|number| *number != 0);
    let (user, group): (u32, u32) = (number("SUDO_UID")?, number("SUDO_GID")?);
    // Inside, everybody is root.
    let map = fs::read_to_string("/proc/self/uid_map").unwrap_or_default();
    let is_mapped = map.split_whitespace().nth(1) == Some(&user.to_string());
    (if is_inside() { is_mapped } else { geteuid().is_root() }).then_some((user, group))
}

/// Enters namespaces in which root is mapped to that user. Only a process outside can write this mapping. That process,
/// the clerk, waits until the namespaces exist.
fn become_user(spaces: CloneFlags, user: u32, group: u32) -> io::Result<()> {
    let mut clerk = again(&format!("clerk {} {user} {group}", id()));
    let mut clerk = clerk.stdin(Stdio::piped()).spawn()?;
    unshare(spaces)?;
    drop(clerk.stdin.take());
    if !clerk.wait()?.success() {
        return Err(io::Error::other(format!("cannot continue as user {user}")));
    }
    let (user, group) = (Uid::from_raw(0), Gid::from_raw(0));
    setgroups(&[])?;
    setresgid(group, group, group)?;
    setresuid(user, user, user)?;
    Ok(())
}

/// Runs the clerk, and returns its exit code.
pub(crate) fn register(door: &str, user: &str, group: &str) -> u8 {
    let done = io::copy(&mut io::stdin(), &mut io::sink()).and_then(|_| {
        let number = |text: &str| text.parse().map_err(io::Error::other);
        map_ids(door, (0, number(user)?), (0, number(group)?))
    });
    u8::from(done.is_err())
}

/// Maps the user and the group of this process in the user namespace that it has just created. The first number is the
/// id inside, the second the id outside.
pub(crate) fn map_own_ids(user: (u32, u32), group: (u32, u32)) -> io::Result<()> {
    // The kernel requires this unless the process is root outside.
    fs::write("/proc/self/setgroups", "deny")?;
    map_ids("self", user, group)
}

fn map_ids(process: &str, user: (u32, u32), group: (u32, u32)) -> io::Result<()> {
    fs::write(format!("/proc/{process}/uid_map"), format!("{} {} 1", user.0, user.1))?;
    fs::write(format!("/proc/{process}/gid_map"), format!("{} {} 1", group.0, group.1))
}
