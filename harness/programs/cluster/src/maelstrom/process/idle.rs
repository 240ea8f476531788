//! Finds out whether a program has processed everything and waits for its next message.
//!
//! `/proc/PID/task/TID/syscall` shows the system call in which a thread waits. A program with a single thread that
//! waits in `read` on its standard input, and has read everything, is idle. With several threads or processes, one may
//! wake another one during the look. So all of them must sleep, and none may use the processor until the look ends.

use std::fs::{self, File};
use std::ops::RangeInclusive;
use std::os::linux::fs::MetadataExt;
use std::os::unix::fs::FileExt;
use std::process::ChildStdin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use nix::time::ClockId;
use nix::unistd::Pid;

use super::alarm::alarm;
use super::sleep::{Sleep, Timeout, sleep};

/// What a program does.
pub(crate) enum Rest {
    /// It works, or has not read its last message.
    Busy,
    /// It waits for a message.
    Idle,
    /// It waits for a moment, so it has a timer: in which thread and system call, and how long.
    Timer(String),
}

/// A process whose threads are watched.
pub(super) struct Watched {
    process: Pid,
    folder: String,
    /// The folder with a folder for each thread; absent if the process has ended.
    tasks: Option<File>,
    threads: Vec<Thread>,
    /// Counts how long the processor has worked for it.
    clock: Option<ClockId>,
    /// What the clock showed before the threads were last looked at.
    worked: Duration,
    /// Whether it is a program in Go, whose runtime has a thread that always sleeps for short times.
    is_go: Option<bool>,
}

struct Thread {
    id: u32,
    call: File,
    state: File,
    children: Option<File>,
}

#[derive(PartialEq)]
enum State {
    Asleep,
    Awake,
    Gone,
}

/// The largest number of threads of a program so far.
pub(super) static THREADS_MAX: AtomicUsize = AtomicUsize::new(0);

/// The beginning of the data that the linker of Go writes into each program.
const GO: &[u8] = b"\xff Go buildinf:";
/// The names that versions of tokio give their threads, as far as Linux keeps them. Those for blocking calls end after
/// 10 seconds without a call. Timers of the program wait in `epoll_wait` instead.
const TOKIO: [&str; 2] = ["tokio-rt-worker\n", "tokio-runtime-w\n"];
const TOKIO_SECONDS: RangeInclusive<f64> = 9.99..=10.0;
/// Threads with timers in the runtime of Java, named in the same way.
const JAVA: [&str; 8] = [
    "C1 CompilerThre\n",
    "C2 CompilerThre\n",
    "Common-Cleaner\n",
    "G1 Service\n",
    "Monitor Deflati\n",
    "Sweeper thread\n",
    "VM Periodic Tas\n",
    "VM Thread\n",
];

impl Watched {
    pub fn new(process: rustix::process::Pid) -> Self {
        Self::at(Pid::from_raw(process.as_raw_pid()))
    }

    fn at(process: Pid) -> Self {
        let folder = format!("/proc/{process}");
        let tasks = File::open(format!("{folder}/task")).ok();
        let clock = ClockId::pid_cpu_clock_id(process).ok();
        let (threads, worked, is_go) = (Vec::new(), Duration::ZERO, None);
        Self { process, folder, tasks, threads, clock, worked, is_go }
    }

    /// Looks at all threads and children of the process.
    pub fn look(&mut self, input: &ChildStdin) -> Rest {
        if rustix::io::ioctl_fionread(input).is_ok_and(|unread| unread > 0) {
            return Rest::Busy;
        }
        if self.has_as_many_threads()
            && let [thread] = &self.threads[..]
        {
            let call = read(&thread.call);
            if call.starts_with("running") {
                return Rest::Busy;
            }
            if sleep(&call, self.process) == Some(Sleep::Input) && thread.children().is_empty() {
                return Rest::Idle;
            }
        }
        if self.has_worked()
            || !self.find_threads()
            || self.threads.first().is_none_or(|thread| thread.state() == State::Awake)
        {
            return Rest::Busy;
        }
        let mut children = self.children();
        let mut timer = None;
        for process in std::iter::once(&mut *self).chain(&mut children) {
            match process.rest() {
                Rest::Busy => return Rest::Busy,
                Rest::Idle => {}
                Rest::Timer(what) => timer = timer.or(Some(what)),
            }
        }
        match self.has_worked() || children.iter_mut().any(Self::has_worked) {
            true => Rest::Busy,
            false => timer.map_or(Rest::Idle, Rest::Timer),
        }
    }

    /// Describes a timer that the kernel keeps for the process or one of its children.
    pub fn alarm(&self) -> Option<&'static str> {
        std::iter::once(self).chain(&self.children()).find_map(|one| alarm(one.folder.as_ref()))
    }

    /// Whether the processor has worked for the process since the last call. A process that has ended does not work.
    fn has_worked(&mut self) -> bool {
        let now = self.clock.and_then(|clock| clock.now().ok()).map_or(self.worked, Duration::from);
        std::mem::replace(&mut self.worked, now) != now
    }

    fn has_as_many_threads(&self) -> bool {
        let data = self.tasks.as_ref().and_then(|tasks| tasks.metadata().ok());
        // Each folder adds a link to the one that contains it.
        data.is_some_and(|data| data.st_nlink() == self.threads.len() as u64 + 2)
    }

    /// Opens the files of new threads. Returns `false` if the process has ended.
    fn find_threads(&mut self) -> bool {
        if self.has_as_many_threads() {
            return true;
        }
        let tasks = format!("{}/task", self.folder);
        let Ok(entries) = fs::read_dir(&tasks) else { return false };
        let ids = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
        self.threads = ids.filter_map(|id| Thread::open(&tasks, id)).collect();
        THREADS_MAX.fetch_max(self.threads.len(), Ordering::Relaxed);
        !self.threads.is_empty()
    }

    /// The processes that the process has started, and those that they have.
    fn children(&self) -> Vec<Self> {
        let ids: String = self.threads.iter().map(Thread::children).collect();
        let mut all = Vec::new();
        for id in ids.split_ascii_whitespace().filter_map(|id| id.parse().ok()) {
            let mut child = Self::at(Pid::from_raw(id));
            child.has_worked();
            child.find_threads();
            let later = child.children();
            all.push(child);
            all.extend(later);
        }
        all
    }

    /// What the threads of the process do.
    fn rest(&mut self) -> Rest {
        let mut timer = None;
        for place in 0..self.threads.len() {
            let thread = &self.threads[place];
            match thread.state() {
                State::Asleep => {}
                State::Awake => {
                    // The next look begins with it.
                    self.threads.swap(0, place);
                    return Rest::Busy;
                }
                State::Gone => {
                    // The number of threads is the same, so there is a new one. The next look finds it.
                    self.threads.clear();
                    return Rest::Busy;
                }
            }
            if let Some(Sleep::Until(timeout)) = sleep(&read(&thread.call), self.process) {
                timer = timer.or_else(|| self.timer(place, &timeout));
            }
        }
        timer.map_or(Rest::Idle, Rest::Timer)
    }

    /// Describes the timer of a thread; `None` if it belongs to the runtime of a language.
    fn timer(&mut self, place: usize, timeout: &Timeout) -> Option<String> {
        let id = self.threads[place].id;
        let name = fs::read_to_string(format!("{}/task/{id}/comm", self.folder));
        let name = name.unwrap_or_default();
        let is_of_runtime = match timeout.call {
            "nanosleep" => self.is_go(),
            "futex" if TOKIO.contains(&name.as_str()) => {
                timeout.seconds.is_some_and(|seconds| TOKIO_SECONDS.contains(&seconds))
            }
            "futex" => JAVA.contains(&name.as_str()),
            _ => false,
        };
        (!is_of_runtime).then(|| format!("thread {id} ({}) waits in {timeout}", name.trim()))
    }

    fn is_go(&mut self) -> bool {
        *self.is_go.get_or_insert_with(|| {
            let program = fs::read(format!("{}/exe", self.folder)).unwrap_or_default();
            program.windows(GO.len()).any(|window| window == GO)
        })
    }
}

impl Thread {
    fn open(tasks: &str, id: u32) -> Option<Self> {
        let open = |name: &str| File::open(format!("{tasks}/{id}/{name}")).ok();
        Some(Self { id, call: open("syscall")?, state: open("stat")?, children: open("children") })
    }

    /// A thread that is being woken does not sleep any more, although its system call is still shown.
    fn state(&self) -> State {
        match read(&self.state).rsplit_once(") ") {
            Some((_, state)) if state.starts_with(['S', 'T', 'X', 'Z']) => State::Asleep,
            Some(_) => State::Awake,
            None => State::Gone,
        }
    }

    /// The ids of the processes that the thread has started, separated by spaces.
    fn children(&self) -> String {
        self.children.as_ref().map(read).unwrap_or_default()
    }
}

/// The content of a short file of `/proc`; empty if the thread has ended.
fn read(file: &File) -> String {
    let mut buffer = [0; 512];
    let count = file.read_at(&mut buffer, 0).unwrap_or(0);
    String::from_utf8_lossy(&buffer[..count]).into_owned()
}
