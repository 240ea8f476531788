//! Runs an unmodified Rust binary in virtual time, from `cargo test`.
//!
//! ```no_run
//! # macro_rules! env { ($name:literal) => { "store" } }
//! #[test]
//! fn the_store_survives_faults() {
//!     wrack_test::binary(env!("CARGO_BIN_EXE_store"), "tests/store.toml").seeds(0..10).assert_ok();
//! }
//! ```
//!
//! `tests/store.toml` is a system file whose `command` calls the binary by its name. This needs x86-64 Linux, but neither root
//! nor an installed `wrack`.

#![warn(missing_docs)]

mod executed;
mod program;

use std::ffi::OsString;
use std::ops::Range;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// A test of a binary, created by [`binary`].
#[derive(Clone, Debug)]
#[must_use = "a test runs nothing until `assert_ok` or `outcome` is called"]
#[non_exhaustive]
pub struct Test {
    binary: PathBuf,
    system: PathBuf,
    scenario: Option<PathBuf>,
    seeds: Range<u64>,
    settings: Vec<String>,
}

/// Tests the binary at this path, as its system file describes it.
///
/// The folder of the binary comes first in the `PATH` of the system's commands. By default, Wrack searches ten seeds, each with
/// its own faults and load.
pub fn binary(path: impl Into<PathBuf>, system: impl Into<PathBuf>) -> Test {
    Test {
        binary: path.into(),
        system: system.into(),
        scenario: None,
        seeds: 0..10,
        settings: Vec::new(),
    }
}

impl Test {
    /// Runs this scenario instead of a search. It can also be a kept regression, or a folder of them.
    pub fn scenario(self, path: impl Into<PathBuf>) -> Self {
        Self { scenario: Some(path.into()), ..self }
    }

    /// Selects the seeds, which run in parallel.
    pub fn seeds(self, seeds: Range<u64>) -> Self {
        Self { seeds, ..self }
    }

    /// Replaces a setting of the scenario or the system file, like `--set`: `.set("system.nodes", 5)`.
    pub fn set(mut self, key: &str, value: impl std::fmt::Display) -> Self {
        self.settings.push(format!("--set={key}={value}"));
        self
    }

    /// Runs the seeds, and panics unless all are as expected.
    ///
    /// # Panics
    /// At an anomaly, with its cause, its report and the command that replays it. An unknown verdict, a mistake in a file, and a
    /// machine without virtual time fail the test, too.
    #[track_caller]
    pub fn assert_ok(self) {
        if let Err(message) = self.outcome() {
            panic!("{message}");
        }
    }

    /// Runs the seeds like [`Test::assert_ok`], but returns the message instead of panicking.
    pub fn outcome(&self) -> Result<(), String> {
        if !self.binary.is_file() {
            return Err(format!(
                "there is no binary {}: pass `env!(\"CARGO_BIN_EXE_<name>\")`",
                self.binary.display()
            ));
        }
        let words = self.words();
        let test = std::thread::current().name().unwrap_or("test").replace("::", "-");
        // One test can call this several times, and two tests can run at once.
        let digest = blake3::hash(format!("{words:?}").as_bytes()).to_hex();
        let folder =
            self.binary.with_file_name("wrack-test").join(format!("{test}-{}", &digest[..6]));
        let failed = |error| format!("Wrack could not start in {}: {error}", folder.display());
        let script = program::install(&folder, &self.binary).map_err(failed)?;
        let mut command = Command::new("sh");
        command.arg(script).args(words).arg("--out").arg(folder.join("out")).stdin(Stdio::null());
        let output = command.output().map_err(failed)?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into());
        }
        if executed::never_ran(&self.binary, &folder.join("out")) {
            return Err(format!(
                "no run executed {}: in {}, name it without a folder, so that `PATH` finds it",
                self.binary.display(),
                self.system.display()
            ));
        }
        Ok(())
    }

    /// The arguments of `wrack`.
    fn words(&self) -> Vec<OsString> {
        let mut words = match &self.scenario {
            Some(scenario) => vec!["run".into(), scenario.into()],
            None => vec!["sweep".into(), "--until-found".into()],
        };
        words.extend(["--system".into(), self.system.clone().into(), "--time=virtual".into()]);
        words.push(format!("--seeds={}..{}", self.seeds.start, self.seeds.end).into());
        words.extend(self.settings.iter().map(OsString::from));
        words
    }
}
