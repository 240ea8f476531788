//! What programs on hosts take from the user's session: folders and environment variables.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::{env, io};

use serde::{Deserialize, Serialize};

use crate::{Alias, inherited};

static OF_THIS_PROCESS: OnceLock<Surroundings> = OnceLock::new();

/// The folders and variables with which programs on hosts start.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Surroundings {
    /// The variables that they inherit.
    pub variables: Vec<(String, OsString)>,
    /// Further paths at which they see folders.
    pub aliases: Vec<Alias>,
    /// The home of the user, which is hidden.
    pub(crate) home: Option<PathBuf>,
    /// The working folder and the folders of `PATH`, which are not.
    pub(crate) visible: BTreeSet<PathBuf>,
    /// The folders that get an overlay, sorted.
    pub(crate) writable: Vec<PathBuf>,
}

impl Surroundings {
    /// Looks at this process, which is inside [`contain`](crate::contain).
    pub fn survey() -> io::Result<Self> {
        let home = env::home_dir().filter(|home| home.parent().is_some());
        let working = env::current_dir().ok();
        let mut visible = tools(home.as_deref());
        visible.extend(working.clone());
        let named = home.iter().chain(&working).filter_map(|path| path.canonicalize().ok());
        #[cfg(target_os = "linux")]
        let named = crate::writable::find(named.chain(["/usr/local".into()]))?.into_iter();
        // Other paths could not be passed to a deputy.
        let writable = named.filter(|path| path.to_str().is_some()).collect();
        let variables = inherited().map(|(name, value)| (name.into(), value)).collect();
        Ok(Self { variables, aliases: Vec::new(), home, visible, writable })
    }

    /// Makes these the surroundings of all programs that this process starts, in the place of its own.
    ///
    /// # Panics
    /// If it has started a program already.
    pub fn adopt(self) {
        OF_THIS_PROCESS.set(self).expect("no program has been started");
    }

    #[cfg(target_os = "linux")]
    pub(crate) fn get() -> io::Result<&'static Self> {
        match OF_THIS_PROCESS.get() {
            Some(known) => Ok(known),
            None => Self::survey().map(|found| OF_THIS_PROCESS.get_or_init(|| found)),
        }
    }

    /// The path of this machine for which a path stands.
    #[cfg(target_os = "linux")]
    pub(crate) fn real(&self, path: &Path) -> PathBuf {
        let mut levels = self.aliases.iter().flat_map(Alias::levels);
        let real =
            levels.find_map(|level| Some(level.real.join(path.strip_prefix(level.shown).ok()?)));
        real.unwrap_or_else(|| path.to_owned())
    }
}

/// The folders of `PATH`, with what their programs need: in a user's home all of `~/.cargo`, and elsewhere the folder that
/// has `lib` beside `bin`.
fn tools(home: Option<&Path>) -> BTreeSet<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let folders = |programs: PathBuf| {
        let in_home =
            |home: &Path| Some(home.join(programs.strip_prefix(home).ok()?.iter().next()?));
        let beside = || programs.parent().filter(|_| programs.ends_with("bin")).map(Path::to_owned);
        home.and_then(in_home).or_else(beside).into_iter().chain([programs])
    };
    env::split_paths(&path)
        .filter(|folder| folder.is_absolute())
        .flat_map(folders)
        .filter(|folder| folder.exists())
        .collect()
}
