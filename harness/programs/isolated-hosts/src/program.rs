//! Describes a program that runs on a host.

use std::env;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

/// The names of the environment variables that a program inherits.
const INHERITED: [&str; 7] =
    ["PATH", "LANG", "LC_ALL", "LC_CTYPE", "TZ", "JAVA_HOME", "LD_LIBRARY_PATH"];

/// The environment variables of this process that a program on a host inherits. The others may contain secrets of the
/// user.
pub fn inherited() -> impl Iterator<Item = (&'static str, OsString)> {
    INHERITED.into_iter().filter_map(|name| Some((name, env::var_os(name)?)))
}

/// A program with its arguments, environment variables and folder.
///
/// The program has its own `/tmp`, `/run`, `/dev` and home of the user, which are empty at each start. In those four
/// folders it sees only the usual devices, Wrack's working folder, the folder that contains the program, and folders of
/// `PATH`. It changes files of the machine only in its working folder, which is also its home, and in the folders of
/// [`Program::shares`]. What it writes elsewhere lasts as long as its [`Hosts`](crate::Hosts), which all see it.
///
/// It sees itself as user 1000, named `wrack`; its files belong to the user who runs Wrack.
#[derive(Clone, Debug)]
#[cfg_attr(not(target_os = "linux"), expect(dead_code, reason = "nothing runs it there"))]
pub struct Program {
    pub(crate) argv: Vec<OsString>,
    pub(crate) environment: Vec<(OsString, OsString)>,
    pub(crate) folder: PathBuf,
    pub(crate) shares: Vec<PathBuf>,
    /// Paths, each with the file that the program sees there.
    pub(crate) replaced: Vec<[PathBuf; 2]>,
    /// These two are empty unless they are set.
    pub(crate) working: PathBuf,
    pub(crate) names: PathBuf,
}

impl Program {
    /// Creates the description of a program, given by its path or by its name in `PATH`. `folder` is its working
    /// folder, which is created if it is missing and is never deleted.
    pub fn new(program: impl AsRef<OsStr>, folder: &Path) -> Self {
        let argv = vec![program.as_ref().to_owned()];
        let (environment, shares, replaced, working, names) = Default::default();
        Self { argv, environment, folder: folder.into(), shares, replaced, working, names }
    }

    pub fn args(mut self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        self.argv.extend(arguments.into_iter().map(|argument| argument.as_ref().to_owned()));
        self
    }

    /// Sets an environment variable. Of Wrack's own variables, the program inherits only those for program paths,
    /// language and time zone.
    pub fn env(mut self, name: impl AsRef<OsStr>, value: impl AsRef<OsStr>) -> Self {
        self.environment.push((name.as_ref().to_owned(), value.as_ref().to_owned()));
        self
    }

    /// Starts the program in another folder than its home. It sees that folder, but gets no right to change it.
    pub fn works_in(self, folder: &Path) -> Self {
        Self { working: folder.into(), ..self }
    }

    /// Shows a file as `/etc/hosts`. The program sees later changes of its contents.
    pub fn looks_up_in(self, file: &Path) -> Self {
        Self { names: file.into(), ..self }
    }

    /// Shows a file of a shared folder in the place of another one, if the program sees that.
    pub fn replaces(mut self, path: &Path, by: &Path) -> Self {
        self.replaced.push([path.into(), by.into()]);
        self
    }

    /// Lets the program see a folder of the machine, and change it.
    pub fn shares(mut self, path: &Path) -> Self {
        self.shares.push(path.into());
        self
    }
}
