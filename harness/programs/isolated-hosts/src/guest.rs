//! The first process on a host. It prepares the program's file system, starts the program, and pauses and resumes all
//! its processes.

use std::cell::RefCell;
use std::env;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use nix::sched::{CloneFlags, unshare};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, dup2_stdout, getegid, geteuid, sethostname, setsid};

use crate::attend::{Attendant, ended};
use crate::check::{self, Check};
use crate::contain::STAGE;
use crate::tracer::Tracer;
use crate::user::map_own_ids;
use crate::{Alias, file_system, refusal};

/// The user name that the program sees. It is not root, because some programs refuse to run as root.
pub(crate) const USER: &str = "wrack";
/// The id of this user and of its group.
pub(crate) const USER_ID: u32 = 1_000;

pub(crate) const READY: &str = "ready";
pub(crate) const PAUSE: Signal = Signal::SIGTSTP;
pub(crate) const PAUSED: &str = "paused";
pub(crate) const RESUME: Signal = Signal::SIGCONT;
pub(crate) const RESUMED: &str = "resumed";

/// What is mounted for a program on a host, and where the program starts.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MountPlan {
    /// The name of the host.
    pub name: String,
    /// The text of `/etc/hosts`.
    pub hosts: String,
    /// The file that takes the place of this text; empty if there is none.
    pub names: PathBuf,
    /// Its home.
    pub folder: PathBuf,
    pub working: PathBuf,
    /// The home of the user, which is hidden; empty if it stays visible.
    pub home: PathBuf,
    /// Paths that stay visible although they lie in folders that each program has for itself.
    pub visible: Vec<PathBuf>,
    /// Folders in which the program changes the files of the machine.
    pub shared: Vec<PathBuf>,
    pub aliases: Vec<Alias>,
    /// Paths, each with the file that is shown there.
    pub replaced: Vec<[PathBuf; 2]>,
}

impl MountPlan {
    /// Converts the plan into command-line arguments, which precede those of the program.
    pub(crate) fn to_arguments(&self) -> Vec<OsString> {
        let mut words: Vec<OsString> = vec![
            (&self.name).into(),
            (&self.hosts).into(),
            (&self.folder).into(),
            (&self.home).into(),
            (&self.names).into(),
            (&self.working).into(),
        ];
        let aliases = self.aliases.iter().flat_map(|alias| [&alias.real, &alias.shown]);
        for list in
            [&self.visible, &self.shared, &aliases.cloned().collect(), &self.replaced.concat()]
        {
            words.push(list.len().to_string().into());
            words.extend(list.iter().map(OsString::from));
        }
        words
    }

    /// Reads the plan from the first command-line arguments.
    fn from_arguments(words: &mut impl Iterator<Item = OsString>) -> Option<Self> {
        let name = words.next()?.into_string().ok()?;
        let hosts = words.next()?.into_string().ok()?;
        let (folder, home) = (words.next()?.into(), words.next()?.into());
        let (names, working) = (words.next()?.into(), words.next()?.into());
        let mut list = || {
            let count = words.next()?.to_str()?.parse().ok()?;
            Some(words.take(count).map(PathBuf::from).collect::<Vec<_>>())
        };
        let (visible, shared) = (list()?, list()?);
        let alias =
            |[real, shown]: &[PathBuf; 2]| Alias { real: real.clone(), shown: shown.clone() };
        let aliases = list()?.as_chunks().0.iter().map(alias).collect();
        let replaced = list()?.as_chunks().0.to_vec();
        Some(Self { name, hosts, names, folder, working, home, visible, shared, aliases, replaced })
    }
}

/// A program that the first process has started.
pub(crate) struct Started {
    pub program: Pid,
    pub tracer: Option<Tracer>,
    /// What it gets in the place of `SIGTERM`.
    pub stop: Signal,
    /// Only a container has one.
    pub check: Option<Check>,
}

impl Started {
    /// The exit code of the program, if it has ended.
    fn exit_code(&mut self) -> io::Result<Option<u8>> {
        let other =
            |process, code| self.check.iter_mut().for_each(|it| it.note_exit(process, code));
        match &mut self.tracer {
            Some(tracer) => Ok(tracer.serve(self.program, other)),
            None => ended(self.program, other),
        }
    }

    /// Returns the answer, if the signal has one.
    fn handle(&mut self, signal: Signal) -> Option<String> {
        match signal {
            check::POLL => {
                serde_json::to_string(&self.check.as_mut()?.poll(self.tracer.as_mut())).ok()
            }
            check::CANCEL => {
                self.check.as_mut().map(Check::cancel).and(Some(check::CANCELLED.into()))
            }
            Signal::SIGTERM => pass_on(self.program, self.stop).map(String::from),
            other => pass_on(self.program, other).map(String::from),
        }
    }
}

/// Runs as the first process on a host until the program exits. Returns the program's exit code.
pub(crate) fn receive(begin: fn() -> io::Result<Started>) -> u8 {
    // Scripts of images write to the log through `/proc/1/fd/1`.
    let Ok(answers) = io::stdout().as_fd().try_clone_to_owned().map(File::from) else { return 1 };
    let say = |answer: &str| _ = (&answers).write_all(format!("{answer}\n").as_bytes());
    let attend = || {
        dup2_stdout(io::stderr())?;
        let started = RefCell::new(begin()?);
        let attendant = Attendant::new(&[PAUSE, RESUME, check::POLL, check::CANCEL])?;
        say(READY);
        let ended = || started.borrow_mut().exit_code();
        let heard = |signal| started.borrow_mut().handle(signal).as_deref().map_or((), say);
        // When this process exits, the kernel kills the program's remaining processes.
        io::Result::Ok(attendant.wait(ended, heard).unwrap_or(1))
    };
    attend().inspect_err(|error| say(&error.to_string().replace('\n', " "))).unwrap_or(1)
}

/// Returns the answer, if the signal has one.
fn pass_on(program: Pid, signal: Signal) -> Option<&'static str> {
    // The signal goes to all processes except this one in a single step, so a process that forks cannot escape it.
    let all_processes = Pid::from_raw(-1);
    let (target, signal, answer) = match signal {
        PAUSE => (all_processes, Signal::SIGSTOP, Some(PAUSED)),
        RESUME => (all_processes, Signal::SIGCONT, Some(RESUMED)),
        other => (program, other, None),
    };
    let _ = kill(target, signal);
    answer
}

/// Starts a program that sees the files of this machine.
pub(crate) fn begin() -> io::Result<Started> {
    let mut words = env::args_os().skip(1);
    let incomplete = || io::Error::other("the command line of a host is incomplete");
    let plan = MountPlan::from_arguments(&mut words).ok_or_else(incomplete)?;
    let mut command = Command::new(words.next().ok_or_else(incomplete)?);
    separate(&plan.name)?;
    file_system::mount_all(&plan)?;
    env::set_current_dir(&plan.working)?;
    become_user(USER_ID, USER_ID)?;
    command.args(words).env_remove(STAGE);
    start(command, spawn)
}

/// Gives this process its own mounts, and the name of its host.
pub(crate) fn separate(name: &str) -> io::Result<()> {
    // A new session does not receive Ctrl-C. Wrack receives it, and kills the processes that it started.
    setsid()?;
    unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWUTS | CloneFlags::CLONE_NEWIPC)
        .map_err(refusal::explain)?;
    Ok(sethostname(name)?)
}

/// From now on, this process has these ids, and cannot change its mounts.
pub(crate) fn become_user(user: u32, group: u32) -> io::Result<()> {
    let (own_user, own_group) = (geteuid().as_raw(), getegid().as_raw());
    unshare(CloneFlags::CLONE_NEWUSER).map_err(refusal::explain)?;
    map_own_ids((user, own_user), (group, own_group)).map_err(refusal::explain)
}

pub(crate) fn start(
    mut command: Command,
    spawn: impl FnOnce(&mut Command) -> io::Result<(Pid, Option<Tracer>)>,
) -> io::Result<Started> {
    let (program, tracer) = spawn(command.process_group(0)).map_err(|error| {
        let program = command.get_program().display();
        io::Error::new(error.kind(), format!("cannot run {program}: {error}"))
    })?;
    Ok(Started { program, tracer, stop: Signal::SIGTERM, check: None })
}

/// Starts a program without a tracer.
pub(crate) fn spawn(command: &mut Command) -> io::Result<(Pid, Option<Tracer>)> {
    Ok((Pid::from_raw(command.spawn()?.id().cast_signed()), None))
}

#[cfg(test)]
mod tests {
    use super::{Alias, MountPlan};

    #[test]
    fn a_plan_comes_back_from_a_command_line() {
        let visible = vec!["/tmp/a b".into(), "/tmp/c".into()];
        let plan = MountPlan {
            name: "n1".into(),
            hosts: "10.77.0.1 n1\n".into(),
            names: "".into(),
            folder: "/x".into(),
            working: "/z".into(),
            home: "/home/a".into(),
            visible,
            shared: vec!["/x".into()],
            replaced: vec![["/a".into(), "/x/a".into()]],
            aliases: vec![Alias { real: "/x".into(), shown: "/y/_".into() }],
        };
        let mut words = plan.to_arguments().into_iter().chain(["etcd".into()]);
        assert_eq!(MountPlan::from_arguments(&mut words), Some(plan));
        assert_eq!(words.next(), Some("etcd".into()));
    }
}
