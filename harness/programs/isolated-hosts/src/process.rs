//! Runs a program on a host. All its processes are killed, paused and resumed together.

use std::fs;
use std::io::{self, BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};
use std::time::Duration;
use std::{path, thread};

use nix::sched::{CloneFlags, unshare};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use wrack_sim::NodeId;

use crate::attend::PASSED_ON;
use crate::clock::ClockFunctions;
use crate::contain::{GUEST, STAGE, TENANT};
use crate::guest::{self, MountPlan};
use crate::hosts::{Hosts, in_thread};
use crate::tenant::{LEASE, Lease};
use crate::{Checked, Container, Program, Surroundings, check};

/// How often the clocks of new processes are replaced before a step.
const TRIES: u32 = 100;
/// How long a pause waits for threads to stop. One that is blocked in the kernel can hold up the others.
const STOPPING_MS_MAX: u32 = 250;

/// A program that was started on a host. It is killed when this is dropped.
pub struct Process {
    first: Child,
    answers: BufReader<ChildStdout>,
    is_paused: bool,
    ended: Option<ExitStatus>,
}

impl Process {
    /// Starts a program on a host, with this output. All its processes are killed when its first process exits, so the
    /// program must stay in the foreground.
    ///
    /// Errors: the program does not exist, or its folder cannot be created.
    pub fn start(
        hosts: &Hosts,
        host: NodeId,
        program: &Program,
        output: impl Into<Stdio>,
    ) -> io::Result<Self> {
        let (surroundings, view) = (Surroundings::get()?, hosts.view()?);
        let mut argv = program.argv.clone();
        let folder = path::absolute(&program.folder)?;
        fs::create_dir_all(&folder)?;
        let shared = program.shares.iter().chain([&folder]).map(|path| surroundings.real(path));
        let shared: Vec<_> = shared.collect();
        let mut visible = Vec::from_iter(surroundings.visible.iter().cloned());
        let working = path::absolute(&program.working).ok();
        visible.extend(working.iter().map(|folder| surroundings.real(folder)));
        if argv[0].as_encoded_bytes().contains(&b'/') {
            let path = path::absolute(program.working.join(&argv[0]))?;
            visible.extend(path.parent().map(|folder| surroundings.real(folder)));
            argv[0] = path.into();
        }
        // If the program needs files directly in the user's home, that stays visible.
        let home = surroundings.home.clone().filter(|home| !visible.contains(home));
        // A file behind an alias has two paths.
        let replaced = program.replaced.iter().flat_map(|[path, by]| {
            [path.clone(), surroundings.real(path)].map(|path| [path, by.clone()])
        });
        let plan = MountPlan {
            name: hosts.names()[host.index()].to_string(),
            hosts: hosts.table(),
            names: program.names.clone(),
            working: working.unwrap_or_else(|| folder.clone()),
            folder,
            home: home.unwrap_or_default(),
            visible,
            shared,
            aliases: surroundings.aliases.clone(),
            replaced: replaced.collect(),
        };
        let mut command = Command::new("/proc/self/exe");
        command.arg0("wrack-host").args(plan.to_arguments()).args(argv).env_clear();
        command.envs(surroundings.variables.iter().cloned());
        command.envs([("HOME", plan.folder.as_os_str()), ("TMPDIR", "/tmp".as_ref())]);
        command.envs([("USER", guest::USER), ("LOGNAME", guest::USER)]);
        command.envs(program.environment.iter().map(|(name, value)| (name, value)));
        Self::spawn(command.env(STAGE, GUEST).stderr(output), || {
            hosts.enter(host).and_then(|()| view.approach())
        })
    }

    /// Starts a program with a root of its own on a host.
    ///
    /// Errors: the program does not exist there, or something cannot be mounted.
    pub fn start_in(
        hosts: &Hosts,
        host: NodeId,
        container: Container,
        output: impl Into<Stdio>,
    ) -> io::Result<Self> {
        let name = hosts.names()[host.index()].to_string();
        let lease = Lease { name, is_supervised: hosts.is_supervised(), container };
        let mut command = Command::new("/proc/self/exe");
        command.arg0("wrack-host").env_clear().env(LEASE, serde_json::to_string(&lease)?);
        Self::spawn(command.env(STAGE, TENANT).stderr(output), || hosts.enter(host))
    }

    /// Starts the first process from a thread that has called `enter`, and waits until it has started the program.
    fn spawn(
        command: &mut Command,
        enter: impl FnOnce() -> io::Result<()> + Send,
    ) -> io::Result<Self> {
        command.stdin(Stdio::null()).stdout(Stdio::piped());
        // `unshare` affects only processes that this thread starts afterwards, so the thread ends after the start.
        let mut first = in_thread(|| {
            enter()?;
            unshare(CloneFlags::CLONE_NEWPID).map_err(crate::refusal::explain)?;
            command.spawn()
        })?;
        let answers = BufReader::new(first.stdout.take().expect("it is piped"));
        let mut process = Self { first, answers, is_paused: false, ended: None };
        process.expect(guest::READY)?;
        Ok(process)
    }

    /// Waits for the answer of the first process.
    fn expect(&mut self, wanted: &str) -> io::Result<()> {
        let mut answer = String::new();
        self.answers.read_line(&mut answer)?;
        match answer.trim_end() {
            answer if answer == wanted => Ok(()),
            "" => Err(io::Error::other("the program has ended")),
            error => Err(io::Error::other(error.to_owned())),
        }
    }

    /// Takes the result of the health check of a [`Container`]. Without one, starts the check unless it runs.
    ///
    /// Errors: the program has ended.
    pub fn check(&mut self) -> io::Result<Option<Checked>> {
        self.send(check::POLL)?;
        let mut answer = String::new();
        self.answers.read_line(&mut answer)?;
        Ok(serde_json::from_str(&answer)?)
    }

    /// Kills the health check.
    pub fn cancel_check(&mut self) -> io::Result<()> {
        self.tell(check::CANCEL, check::CANCELLED)
    }

    /// Kills all processes of the program at once, as `kill -9` does, and waits until they have ended.
    pub fn kill(&mut self) -> io::Result<()> {
        if self.exit_status()?.is_none() {
            self.first.kill()?;
            self.ended = Some(self.first.wait()?);
        }
        Ok(())
    }

    /// Suspends all processes of the program, and waits until their threads have stopped.
    pub fn pause(&mut self) -> io::Result<()> {
        self.is_paused = true;
        self.tell(guest::PAUSE, guest::PAUSED)?;
        // One thread of each process gets the signal, and stops the others only when it has a processor.
        for _ in 0..STOPPING_MS_MAX {
            if self.processes().unwrap_or_default().iter().all(|process| has_stopped(process)) {
                break;
            }
            thread::sleep(Duration::from_millis(1));
        }
        Ok(())
    }

    /// Resumes all processes of the program.
    pub fn resume(&mut self) -> io::Result<()> {
        self.is_paused = false;
        self.tell(guest::RESUME, guest::RESUMED)
    }

    /// Sets how far the wall clocks of all processes of the program are ahead of the real time, in nanoseconds.
    ///
    /// Errors: those of [`check_clocks`](crate::check_clocks), or a process is a 32-bit program.
    pub fn shift_clock(&mut self, offset_ns: i64) -> io::Result<()> {
        let clock = ClockFunctions::of_this_machine()?;
        for _ in 0..TRIES {
            let processes = self.processes()?;
            // A process that has ended in the meantime has no clock.
            if processes.iter().all(|process| clock.shift(process, offset_ns).unwrap_or(true)) {
                return Ok(());
            }
            // The memory of a new process still has the original functions.
            let was_paused = self.is_paused;
            self.pause()?;
            let replaced = self.processes()?.iter().try_for_each(|process| clock.replace(process));
            if !was_paused {
                self.resume()?;
            }
            replaced?;
        }
        Err(io::Error::other("the program starts new processes all the time"))
    }

    /// The ids of all processes of the program.
    fn processes(&self) -> io::Result<Vec<String>> {
        let first = self.first.id().to_string();
        let namespace = |process: &str| fs::read_link(format!("/proc/{process}/ns/pid"));
        let own = namespace(&first)?;
        let all =
            fs::read_dir("/proc")?.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        Ok(all.filter(|id| *id != first && namespace(id).is_ok_and(|other| other == own)).collect())
    }

    fn tell(&mut self, signal: Signal, answer: &str) -> io::Result<()> {
        self.send(signal)?;
        self.expect(answer)
    }

    /// Sends a signal to the first process of the program, for example to shut it down or to make it reload its files.
    /// `signal` is the number of `SIGHUP`, `SIGINT`, `SIGQUIT`, `SIGTERM`, `SIGUSR1` or `SIGUSR2`.
    pub fn signal(&mut self, signal: i32) -> io::Result<()> {
        let signal = PASSED_ON.into_iter().find(|known| *known as i32 == signal);
        self.send(signal.ok_or(io::ErrorKind::InvalidInput)?)
    }

    fn send(&mut self, signal: Signal) -> io::Result<()> {
        if !self.is_running() {
            return Err(io::Error::other("the program has ended"));
        }
        Ok(kill(Pid::from_raw(self.first.id().cast_signed()), signal)?)
    }

    /// Whether the program is running or paused.
    pub fn is_running(&mut self) -> bool {
        matches!(self.exit_status(), Ok(None))
    }

    /// The exit status, if the program has ended. If a signal ended the program, the exit code is 128 plus the number
    /// of the signal. After [`Process::kill`], the status contains the signal itself.
    pub fn exit_status(&mut self) -> io::Result<Option<ExitStatus>> {
        if self.ended.is_none() {
            self.ended = self.first.try_wait()?;
        }
        Ok(self.ended)
    }

    /// Waits until the program exits.
    pub fn wait(&mut self) -> io::Result<ExitStatus> {
        let status = self.first.wait()?;
        Ok(*self.ended.insert(status))
    }
}

/// Whether no thread of a process runs, or sleeps so that it can be woken.
fn has_stopped(process: &str) -> bool {
    let mut threads = fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten();
    threads.all(|thread| {
        let status = fs::read_to_string(thread.path().join("status")).unwrap_or_default();
        !status.contains("\nState:\tR") && !status.contains("\nState:\tS")
    })
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.kill();
    }
}
