//! Runs the program `wrack` in tests, and writes short scenarios for it.
//!
//! The program is the one that cargo builds with the tests, unless the environment variable `WRACK` names another.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use wrack_sim::workloads::generated::{Shape, generate};

/// The root of the workspace.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}

/// A command that runs the program at the root of the workspace.
pub fn wrack() -> Command {
    let program = std::env::var_os("WRACK").unwrap_or(env!("CARGO_BIN_EXE_wrack").into());
    let mut command = Command::new(program);
    command.current_dir(root()).env("NO_COLOR", "1").env("WRACK_PROGRAM", "wrack");
    command
}

/// The command `kill` of the shell, because a small system has no such program.
pub fn kill() -> Command {
    let mut command = Command::new("bash");
    command.args(["-c", r#"kill "$@""#, "kill"]);
    command
}

/// The exit code and the output of the program.
pub struct Ran {
    /// The arguments, for the message of a failed assertion.
    words: String,
    pub code: i32,
    pub out: String,
    pub err: String,
}

impl Ran {
    /// Runs a command to its end.
    pub fn of(command: &mut Command) -> Self {
        let words = format!("{:?}", Vec::from_iter(command.get_args()));
        Self { words, ..ran(command.output().unwrap()) }
    }

    /// Asserts the exit code.
    #[track_caller]
    pub fn exits(&self, code: i32) -> &Self {
        assert!(self.code == code, "the exit code is not {code}: {self}");
        self
    }

    /// Asserts that standard output contains this text.
    #[track_caller]
    pub fn prints(&self, text: &str) -> &Self {
        assert!(self.out.contains(text), "standard output lacks {text:?}: {self}");
        self
    }

    /// Asserts that standard error contains this text.
    #[track_caller]
    pub fn eprints(&self, text: &str) -> &Self {
        assert!(self.err.contains(text), "standard error lacks {text:?}: {self}");
        self
    }

    /// Asserts that one of the two contains this text.
    #[track_caller]
    pub fn says(&self, text: &str) -> &Self {
        assert!(self.out.contains(text) || self.err.contains(text), "no {text:?}: {self}");
        self
    }

    /// Standard output as a JSON document.
    #[track_caller]
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.out).unwrap_or_else(|error| panic!("{error}: {self}"))
    }
}

impl fmt::Display for Ran {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} exits with {}\n{}{}", self.words, self.code, self.out, self.err)
    }
}

/// A scenario of two simulated seconds, in which two services increment the same counters. The variant `blind_rmw`
/// loses an update within the first second.
pub const TWO_SERVICES: &str = include_str!("../two-services.toml");

/// The variant of [`TWO_SERVICES`] that loses updates.
pub const BLIND: &str = r#"
[variants.blind_rmw]
expect = "LUPD"
share = "100%"
follows = [
    { code = "LIN", because = "a counter that forgot an update answers a wrong sum" },
    { code = "LOST", because = "the update that was overwritten had been acknowledged" },
]
"#;

/// Runs the program with these arguments.
pub fn run(words: &[&str]) -> Ran {
    Ran::of(wrack().args(words))
}

/// Runs the program in another folder.
pub fn run_in(folder: impl AsRef<Path>, words: &[&str]) -> Ran {
    Ran::of(wrack().args(words).current_dir(folder))
}

/// Runs `wrack check` on a file of this name and text.
pub fn check_text(name: &str, text: &str, words: &[&str]) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    run(&[&["check", &write(&folder, name, text)], words].concat())
}

/// Runs `wrack check` on a history of the importers' tests.
pub fn check_data(file: &str, words: &[&str]) -> Ran {
    run(&[&["check", &format!("{DATA}/{file}")], words].concat())
}

/// The histories of the importers' tests.
pub const DATA: &str = "harness/data/importers/tests/data";

/// The path of a file in a folder, as an argument.
pub fn inside(folder: impl AsRef<Path>, name: &str) -> String {
    folder.as_ref().join(name).to_str().unwrap().to_owned()
}

/// Writes a file, with the folders that lead to it, and returns its path as an argument.
pub fn write(folder: impl AsRef<Path>, name: &str, text: impl AsRef<[u8]>) -> String {
    let path = inside(folder, name);
    std::fs::create_dir_all(Path::new(&path).parent().unwrap()).unwrap();
    std::fs::write(&path, text).unwrap();
    path
}

/// A history of this shape, as `wrack-dev generate-history` prints it.
pub fn generated_history(shape: Shape) -> String {
    let made = generate(&shape).unwrap();
    let mut text = Vec::new();
    wrack_history::codec::write_with_truth(&made.history, made.truth, &mut text).unwrap();
    String::from_utf8(text).unwrap()
}

/// The keys that a scenario of a design must have.
pub const HEADER: &str = "title = 't'\nstory = 's'\nhypothesis = 'h'\n";

/// Writes a scenario of these sections, and returns its path as an argument.
pub fn write_scenario(folder: impl AsRef<Path>, name: &str, sections: &str) -> String {
    write(folder, name, format!("{HEADER}{sections}"))
}

/// The content of each file below a folder, sorted by path.
pub fn files_below(folder: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let mut files = Vec::new();
    for path in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            files.extend(files_below(&path));
        } else {
            files.push((path.clone(), std::fs::read(path).unwrap()));
        }
    }
    files.sort();
    files
}

/// Reads a JSON file.
#[track_caller]
pub fn read_json(path: impl AsRef<Path>) -> serde_json::Value {
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}

pub fn ran(output: Output) -> Ran {
    Ran {
        words: String::new(),
        code: output.status.code().unwrap_or(-1),
        out: String::from_utf8(output.stdout).unwrap(),
        err: String::from_utf8(output.stderr).unwrap(),
    }
}

/// Writes a scenario of four simulated seconds with these replacements, and returns its path.
pub fn short_scenario(folder: &Path, name: &str, replace: &[(&str, &str)]) -> PathBuf {
    let mut text = SHORT.to_owned();
    for (from, to) in replace {
        assert!(text.contains(from), "{from} is in the scenario");
        text = text.replace(from, to);
    }
    let path = folder.join(format!("{name}.toml"));
    std::fs::write(&path, text).unwrap();
    path
}

/// Runs a [`short_scenario`] with these flags, and returns the folder with the result of each seed.
pub fn short_results(
    folder: &Path,
    name: &str,
    replace: &[(&str, &str)],
    flags: &[&str],
) -> PathBuf {
    let (path, out) = (short_scenario(folder, name, replace), folder.join("out"));
    run(&[&["run", path.to_str().unwrap(), "--out", out.to_str().unwrap()], flags].concat())
        .exits(0);
    out.join(folder.file_name().unwrap()).join(name).join("reference")
}

/// Raft for four simulated seconds, during one of which messages are late.
pub const SHORT: &str = r#"title = "A short one"
story = "Messages are late for a while."
hypothesis = "Nothing is wrong."

[design]
name = "raft"
nodes = 3

[variants.reference]
expect = "valid"

[workload]
name = "register"
rate = "100/s"
mix = { read = 1, write = 1 }

[[fault]]
kind = "latency"
target = { some = "all" }
at = "1s"
for = "1s"

[phases]
faults = "3s"
quiet = "1s"

[minimum]
open_in_fault = 5
"#;
