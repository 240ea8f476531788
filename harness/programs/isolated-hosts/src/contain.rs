//! Runs the program inside new namespaces: it starts itself again, with the same arguments.
//!
//! Three processes of the same program surround the inner program. The *outer* process is the one that the user
//! started. The *door* creates the namespaces, so that a refusal does not change the outer process. The *first* process
//! of the new pid namespace reaps orphans. When one of the three ends, the kernel kills everything inside.

use std::ffi::OsString;
use std::fs::{self, File, Permissions};
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, ExitStatus};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{env, process};

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::mount::{MsFlags, mount};
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, close, getpid, getppid};
use signal_hook::consts::{SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::attend::attend;
use crate::{guest, refusal, tenant, user, veth};

/// The environment variable that tells a process of the program its stage.
pub(crate) const STAGE: &str = "WRACK_HOSTS_STAGE";

/// The stage of the first process of a member.
pub(crate) const GUEST: &str = "guest";

/// That of the first process of a container.
pub(crate) const TENANT: &str = "tenant";

const INSIDE: &str = "inside";
const DEPUTY: &str = "deputy";

static HAS_BEGUN: AtomicBool = AtomicBool::new(false);

static NETWORK: OnceLock<File> = OnceLock::new();

/// Must be called first in `main`, before arguments are read and threads are started.
///
/// A program that uses this crate starts itself, for [`contain`] and for the first process of each host. In those
/// processes this call does not return. In all others it does nothing.
pub fn begin() {
    HAS_BEGUN.store(true, Ordering::Relaxed);
    let stage = env::var(STAGE).unwrap_or_default();
    let words: Vec<&str> = stage.split(' ').collect();
    match words[..] {
        ["door", parent, complaints] => leave(complaints, || door(parent, complaints)),
        ["first", parent, complaints] => leave(complaints, || {
            // Otherwise the inner program would inherit this descriptor and keep it open.
            close(complaints.parse::<i32>().map_err(io::Error::other)?)?;
            attend(first(parent)?)
        }),
        ["clerk", door, who, group] => process::exit(user::register(door, who, group).into()),
        [GUEST] if getpid().as_raw() == 1 => process::exit(guest::receive(guest::begin).into()),
        [TENANT] if getpid().as_raw() == 1 => process::exit(guest::receive(tenant::begin).into()),
        _ => {}
    }
}

/// Whether this is the inner program of [`contain`], which repeats what the outer one did before that call.
pub fn is_inside() -> bool {
    // A program that the inner program starts has another parent. It counts as outside again.
    matches!((env::var(STAGE).as_deref(), getppid().as_raw()), (Ok(INSIDE), 1) | (Ok(DEPUTY), 2))
}

/// The command with which the inner program starts this program once more, so that it counts as inside, too. It
/// inherits no environment variables.
pub fn deputy() -> Command {
    let mut command = again(DEPUTY);
    command.env_clear().env(STAGE, DEPUTY);
    command
}

/// Starts the program again, with the same arguments, inside namespaces from which no packet can leave the machine.
/// Call it from the first thread.
///
/// The outer program receives the exit code of the inner program, and should exit with it. The inner program also calls
/// this function, receives `None`, and continues. Both have the same terminal, working folder and files. Files that the
/// inner program writes belong to the user outside or, if that is root through sudo, to the user who called sudo.
/// The outer program passes SIGHUP, SIGINT, SIGQUIT and SIGTERM on to the inner one. If another signal ends it, all inner processes are
/// killed.
///
/// Process ids are small inside, and the same in every run. Do not name a file after a process id if several runs share
/// its folder.
///
/// Errors: the system refuses namespaces, and the message explains how to allow them; or [`begin`] was not called.
pub fn contain() -> io::Result<Option<u8>> {
    if !HAS_BEGUN.load(Ordering::Relaxed) {
        return Err(io::Error::other("`wrack_isolated_hosts::begin` must come first in `main`"));
    }
    if network().is_some() {
        return Ok(None);
    }
    if !is_inside() {
        return outer().map(Some);
    }
    let _ = NETWORK.set(File::open("/proc/thread-self/ns/net")?);
    Ok(None)
}

/// The network namespace of the inner program. It contains `lo` and the ports of switches, and no route to the outside.
/// `None` outside.
pub(crate) fn network() -> Option<&'static File> {
    NETWORK.get()
}

fn outer() -> io::Result<u8> {
    let (mut complaints, theirs) = io::pipe()?;
    let theirs = File::from(OwnedFd::from(theirs));
    // The inner processes may belong to another user.
    theirs.set_permissions(Permissions::from_mode(0o666))?;
    fcntl(&theirs, FcntlArg::F_SETFD(FdFlag::empty()))?;
    let mut signals = Signals::new([SIGINT, SIGTERM, SIGCHLD])?;
    let mut door = again(&format!("door {} {}", process::id(), theirs.as_raw_fd())).spawn()?;
    drop(theirs);
    // Only after the spawn, so that the inner program still ignores what `nohup` has turned off.
    signals.add_signal(SIGHUP)?;
    signals.add_signal(SIGQUIT)?;
    // This process has other threads, so `attend` would not receive its signals.
    let code = loop {
        if let Some(status) = door.try_wait()? {
            break code(status);
        }
        for signal in signals.wait().filter(|signal| *signal != SIGCHLD) {
            kill(Pid::from_raw(door.id().cast_signed()), Signal::try_from(signal)?)?;
        }
    };
    let mut complaint = String::new();
    complaints.read_to_string(&mut complaint)?;
    if complaint.is_empty() { Ok(code) } else { Err(io::Error::other(complaint)) }
}

/// Runs a stage, and exits. Errors are sent to the outer program.
fn leave(complaints: &str, stage: impl FnOnce() -> io::Result<u8>) -> ! {
    // `complaints` is the number of one of this process's own descriptors. Opening it through `/proc` needs no
    // `unsafe`.
    let complaints = File::options().write(true).open(format!("/proc/self/fd/{complaints}"));
    let code = complaints.and_then(|mut complaints| {
        stage().or_else(|error| write!(complaints, "{error}").map(|()| 1))
    });
    process::exit(code.unwrap_or(1).into())
}

/// The command that starts this program with the same arguments for another stage.
pub(crate) fn again(stage: &str) -> Command {
    let mut arguments = env::args_os();
    let mut command = Command::new("/proc/self/exe");
    command.arg0(arguments.next().unwrap_or_else(|| OsString::from("wrack")));
    command.args(arguments).env(STAGE, stage);
    command
}

fn door(parent: &str, complaints: &str) -> io::Result<u8> {
    user::separate().map_err(refusal::explain)?;
    end_with_parent(parent)?;
    attend(again(&format!("first {} {complaints}", process::id())).spawn()?.id())
}

/// The exit code of a process. If a signal ended it, the code is 128 plus the number of the signal.
fn code(status: ExitStatus) -> u8 {
    status.code().or(status.signal().map(|signal| 128 + signal)).unwrap_or(1) as u8
}

/// Makes the kernel kill this process when its parent ends. If the parent has already ended, the process exits here.
fn end_with_parent(parent: &str) -> io::Result<()> {
    set_pdeathsig(Signal::SIGKILL)?;
    // The first process of a namespace cannot see its parent's id, but `/proc` still belongs to the outer namespace.
    let status = fs::read_to_string("/proc/self/status")?;
    let is_there = status
        .lines()
        .filter_map(|line| line.strip_prefix("PPid:"))
        .any(|pid| pid.trim() == parent);
    if is_there { Ok(()) } else { process::exit(1) }
}

/// Prepares the namespaces, starts the inner program, and returns its process id.
fn first(parent: &str) -> io::Result<u32> {
    end_with_parent(parent)?;
    prepare_namespaces().map_err(refusal::explain)?;
    Ok(again(INSIDE).spawn()?.id())
}

/// Hides later mounts from the outside, mounts `/proc`, and activates `lo`.
fn prepare_namespaces() -> io::Result<()> {
    mount(None::<&str>, "/", None::<&str>, MsFlags::MS_REC | MsFlags::MS_PRIVATE, None::<&str>)?;
    mount_proc()?;
    veth::quiet()?;
    veth::raise_loopback()
}

/// Mounts a `/proc` that shows only this pid namespace.
pub(crate) fn mount_proc() -> nix::Result<()> {
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("proc"), "/proc", Some("proc"), flags, None::<&str>)
}
