//! The tester. It runs each case inside the namespaces, and checks from outside what is left of it.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::{MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitCode, Output, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, geteuid};
use tempfile::TempDir;

use crate::cases::{CASES, REFUSED};

/// The user `nobody`, as an example of an ordinary one.
const ORDINARY: u32 = 65_534;

/// Long enough for a busy machine.
const PATIENCE: Duration = Duration::from_secs(20);

type Check = fn(&Tester) -> Result<(), String>;

const OUTSIDE: [(&str, Check); 5] = [
    ("nothing_is_left_when_the_outer_program_is_killed", killed),
    ("nothing_is_left_when_the_outer_program_is_terminated", ended),
    ("files_belong_to_the_user_outside", owned),
    ("input_output_and_exit_code_pass_through", passed_through),
    ("runs_at_the_same_time_do_not_meet", together),
];

/// A user who runs the cases, with a copy of this program in a separate folder.
struct Tester {
    name: &'static str,
    folder: TempDir,
    /// The home of the user, which is not below `/tmp`.
    home: TempDir,
    /// The user who must own the files. `user` is the one who starts the program; they differ under sudo.
    owner: u32,
    user: u32,
}

/// Runs the cases whose names contain `filter` as the current user. If that is root, they also run as an ordinary user
/// and as root through sudo.
pub fn test(filter: Option<&str>) -> ExitCode {
    let own = geteuid().as_raw();
    let testers = if own == 0 {
        let users = [("root", 0, 0), ("ordinary user", ORDINARY, ORDINARY), ("sudo", ORDINARY, 0)];
        users.map(Tester::new).into()
    } else {
        vec![Tester::new(("user", own, own))]
    };
    let (mut passed, mut failed, mut ignored) = (0, 0, 0);
    for tester in testers {
        let inside = CASES.iter().map(|(name, _)| *name);
        let all = inside.chain(OUTSIDE.iter().map(|(name, _)| *name));
        let wanted = all.filter(|name| filter.is_none_or(|filter| name.contains(filter)));
        let (namespaces, clocks) = (tester.refusal("nothing"), tester.refusal("clocks"));
        for name in wanted {
            let (count, word) = match if name.contains("clock") { &clocks } else { &namespaces } {
                Some(refusal) => (&mut ignored, format!("ignored, {refusal}")),
                None => match tester.check(name) {
                    Ok(()) => (&mut passed, "ok".to_owned()),
                    Err(why) => (&mut failed, format!("FAILED\n{why}")),
                },
            };
            *count += 1;
            println!("test {name} as {} ... {word}", tester.name);
        }
    }
    let result = if failed == 0 { "ok" } else { "FAILED" };
    println!("\ntest result: {result}. {passed} passed; {failed} failed; {ignored} ignored");
    ExitCode::from(u8::from(failed > 0))
}

impl Tester {
    fn new((name, owner, user): (&'static str, u32, u32)) -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::copy(env::current_exe().unwrap(), folder.path().join("hosts")).unwrap();
        let home = tempfile::tempdir_in("/var/tmp").unwrap();
        fs::write(home.path().join("key"), "").unwrap();
        for path in [folder.path(), home.path()] {
            chown(path, Some(owner), Some(owner)).unwrap();
        }
        Self { name, folder, home, owner, user }
    }

    fn case(&self, name: &str) -> Command {
        let mut command = Command::new(self.folder.path().join("hosts"));
        command.args(["case", name]).current_dir(&self.folder).env("SECRET", "of the user");
        command.env("HOME", self.home.path());
        command.uid(self.user).gid(self.user);
        for name in ["SUDO_UID", "SUDO_GID"] {
            match self.owner == self.user {
                true => command.env_remove(name),
                false => command.env(name, self.owner.to_string()),
            };
        }
        command
    }

    /// The reason why this machine refuses what a probe tries, `nothing` or `clocks`, if it does.
    fn refusal(&self, probe: &str) -> Option<String> {
        let Output { status, stderr, .. } = self.case(probe).output().unwrap();
        let is_refused = status.code() == Some(REFUSED.into());
        is_refused.then(|| String::from_utf8_lossy(&stderr).trim().replace('\n', " "))
    }

    fn check(&self, name: &str) -> Result<(), String> {
        if let Some((_, check)) = OUTSIDE.iter().find(|(other, _)| *other == name) {
            return check(self);
        }
        let Output { status, stdout, stderr } = self.case(name).output().unwrap();
        let text = [stdout, stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        if status.success() { Ok(()) } else { Err(format!("{status}\n{}", text.concat())) }
    }

    /// Starts the case `waits`, and returns when its program runs on a host.
    fn waiting(&self) -> Result<Child, String> {
        let mut outer = self.case("waits").stdout(Stdio::piped()).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(outer.stdout.take().unwrap()).read_line(&mut line).unwrap();
        // The processes are outer, door, first and inner, and two on a host.
        let all = self.until(|processes| processes >= 6);
        let _ = all.as_ref().inspect_err(|_| outer.kill().unwrap());
        all.map(|()| outer)
    }

    /// The number of processes of this tester's cases, on hosts and elsewhere.
    fn processes(&self) -> usize {
        let mark = self.folder.path().as_os_str().as_encoded_bytes();
        let processes = fs::read_dir("/proc").unwrap().filter_map(Result::ok);
        let commands =
            processes.filter_map(|process| fs::read(process.path().join("cmdline")).ok());
        commands.filter(|words| words.windows(mark.len()).any(|part| part == mark)).count()
    }

    fn nothing_is_left(&self) -> Result<(), String> {
        self.until(|processes| processes == 0)
    }

    /// Waits until the number of processes is the wanted one.
    fn until(&self, is_wanted: impl Fn(usize) -> bool) -> Result<(), String> {
        let began = Instant::now();
        while !is_wanted(self.processes()) {
            if began.elapsed() > PATIENCE {
                return Err(format!("there are {} processes", self.processes()));
            }
            thread::sleep(Duration::from_millis(5));
        }
        Ok(())
    }
}

fn killed(tester: &Tester) -> Result<(), String> {
    let mut outer = tester.waiting()?;
    outer.kill().unwrap();
    outer.wait().unwrap();
    tester.nothing_is_left()
}

fn ended(tester: &Tester) -> Result<(), String> {
    let mut outer = tester.waiting()?;
    kill(Pid::from_raw(outer.id().cast_signed()), Signal::SIGTERM).unwrap();
    outer.wait().unwrap();
    tester.nothing_is_left()
}

fn owned(tester: &Tester) -> Result<(), String> {
    tester.check("a_program_has_a_place_of_its_own")?;
    let owner = fs::metadata(tester.folder.path().join("shell")).unwrap().uid();
    if owner == tester.owner { Ok(()) } else { Err(format!("they belong to user {owner}")) }
}

fn passed_through(tester: &Tester) -> Result<(), String> {
    let mut outer =
        tester.case("copies").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    outer.stdin.take().unwrap().write_all(b"hello").unwrap();
    let Output { status, stdout, .. } = outer.wait_with_output().unwrap();
    if (status.code(), &stdout[..]) == (Some(7), b"hello") {
        Ok(())
    } else {
        Err(format!("{status}"))
    }
}

fn together(tester: &Tester) -> Result<(), String> {
    thread::scope(|scope| {
        let run = || tester.check("hosts_reach_each_other");
        let runs = [(); 4].map(|()| scope.spawn(run));
        runs.into_iter().try_for_each(|run| run.join().unwrap())
    })
}
