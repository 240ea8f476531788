//! Kills all programs if this process dies before it can do that itself, for example by `kill -9`.
//!
//! A shell waits for the end of its standard input. The system closes it when this process ends, however that happens.
//! Until then, the shell notes which groups of processes exist.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Mutex, OnceLock, PoisonError};

use rustix::process::{Pid, Signal, kill_process_group};

const SCRIPT: &str = r#"
trap '' INT TERM HUP
groups=' '
while read -r what group; do
    case $what in
    add) groups="$groups$group " ;;
    remove) groups="${groups%% "$group" *} ${groups#* "$group" }" ;;
    esac
done
for group in $groups; do kill -9 "-$group"; done 2>/dev/null
"#;

/// The processes of a program. The guard knows their group before the program starts, so no moment is unguarded.
pub(super) struct Group {
    /// It ends at once. Its group exists until it is waited for.
    founder: Child,
    /// That group, and the one that the program may create for itself.
    ids: Vec<Pid>,
    guard: &'static Guard,
}

impl Group {
    /// Starts a program in a new group.
    pub fn spawn(program: &mut Command) -> io::Result<(Self, Child)> {
        let guard = Guard::get()?;
        let founder = Command::new("/bin/sh").args(["-c", ""]).process_group(0).spawn()?;
        let id = Pid::from_child(&founder);
        let mut group = Self { founder, ids: Vec::new(), guard };
        group.add(id);
        let child = program.process_group(id.as_raw_pid()).spawn()?;
        group.add(Pid::from_child(&child));
        Ok((group, child))
    }

    fn add(&mut self, id: Pid) {
        self.guard.tell("add", id);
        self.ids.push(id);
    }

    pub fn signal(&self, signal: Signal) {
        self.ids.iter().for_each(|id| _ = kill_process_group(*id, signal));
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.ids.iter().for_each(|id| self.guard.tell("remove", *id));
        let _ = self.founder.wait();
    }
}

struct Guard(Mutex<ChildStdin>);

impl Guard {
    /// The guard of this process, which is started on the first call.
    fn get() -> io::Result<&'static Self> {
        static GUARD: OnceLock<Guard> = OnceLock::new();
        if let Some(guard) = GUARD.get() {
            return Ok(guard);
        }
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", SCRIPT]).process_group(0).current_dir("/");
        let mut shell =
            shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        let input = shell.stdin.take().expect("it is piped");
        // Of two threads that start a guard at the same time, the second one closes its own.
        Ok(GUARD.get_or_init(|| Self(Mutex::new(input))))
    }

    fn tell(&self, what: &str, group: Pid) {
        let mut input = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let _ = input.write_all(format!("{what} {}\n", group.as_raw_nonzero()).as_bytes());
    }
}
