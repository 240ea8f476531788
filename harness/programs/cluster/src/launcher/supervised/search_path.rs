//! A `PATH` that finds the programs of the user's, and does not depend on folders that a run has no use for.
//!
//! It has three parts: [`LINKS`], those folders of the user from which the run executes programs, and the usual folders.
//! [`LINKS`] has a link to each program that the other two would miss. A program cannot run through such a link, because
//! many find their files by their own path. So the supervisor ends the run there, and it begins anew with one more folder.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{self, Path, PathBuf};
use std::sync::LazyLock;

use serde::{Deserialize, Serialize};
use wrack_isolated_hosts::Alias;
use wrack_virtual_time::{FOLDER, LINKS};

const USUAL: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

static FOLDERS: LazyLock<Folders> =
    LazyLock::new(|| Folders::list(&env::var_os("PATH").unwrap_or_default(), &USUAL.into()));

#[derive(Default, Serialize, Deserialize)]
pub(super) struct SearchPath {
    pub value: OsString,
    /// The fixed paths of installations that can be in any folder.
    pub tools: Vec<Alias>,
    /// The targets of the links, by their names.
    links: BTreeMap<String, PathBuf>,
}

impl SearchPath {
    /// `wanted` has the names of the programs that the run executes.
    pub fn new(wanted: &BTreeSet<String>, here: Option<&Alias>) -> Self {
        FOLDERS.search_path(wanted, here)
    }

    pub(crate) fn create_links(&self) -> io::Result<()> {
        fs::create_dir(LINKS)?;
        #[cfg(unix)]
        for (name, target) in &self.links {
            std::os::unix::fs::symlink(target, Path::new(LINKS).join(name))?;
        }
        Ok(())
    }
}

/// The file that the user's `PATH` finds under a name.
pub(super) fn find(name: &str) -> Option<PathBuf> {
    first_with(name, &FOLDERS.of_user).map(|folder| folder.path.join(name))
}

struct Folders {
    of_user: Vec<Folder>,
    usual: Vec<Folder>,
}

#[derive(Clone)]
struct Folder {
    path: PathBuf,
    /// Its path without symbolic links.
    real: PathBuf,
    names: BTreeSet<String>,
}

impl Folders {
    fn list(of_user: &OsString, usual: &OsString) -> Self {
        let mut known: Vec<Folder> = Vec::new();
        let mut list = |value: &OsString| {
            let mut folders: Vec<Folder> = Vec::new();
            for path in env::split_paths(value).flat_map(path::absolute) {
                let Ok(real) = path.canonicalize() else { continue };
                if real.to_str().is_some() && folders.iter().all(|other| other.real != real) {
                    let same = known.iter().find(|other| other.real == real).cloned();
                    folders.push(same.unwrap_or_else(|| Folder::list(path, real)));
                }
            }
            known.extend(folders.clone());
            folders
        };
        Self { usual: list(usual), of_user: list(of_user) }
    }

    fn search_path(&self, wanted: &BTreeSet<String>, here: Option<&Alias>) -> SearchPath {
        let mut used: Vec<&Folder> = Vec::new();
        let mut search = SearchPath { value: LINKS.into(), ..SearchPath::default() };
        // A folder that is added can hide a program of a usual one, which must then be added, too.
        let is_lacking = |used: &[&Folder], folder: &Folder| {
            let is_from =
                |name: &String| self.missed(name, used).is_some_and(|one| one.real == folder.real);
            wanted.iter().any(is_from)
        };
        while let Some(next) = self.of_user.iter().find(|folder| is_lacking(&used, folder)) {
            let is_used =
                |one: &&Folder| used.iter().chain([&next]).any(|other| other.real == one.real);
            used = self.of_user.iter().filter(is_used).collect();
        }
        for folder in &used {
            let shown = folder.shown(wanted, here, &mut search.tools);
            search.value.extend([":".as_ref(), shown.as_os_str()]);
        }
        search.value.push(format!(":{USUAL}"));
        let names = self.of_user.iter().flat_map(|folder| &folder.names);
        let link = |name: &String| Some((name.clone(), self.missed(name, &used)?.path.join(name)));
        SearchPath { links: names.filter_map(link).collect(), ..search }
    }

    /// The folder in which the user finds a program, unless the `used` and the usual folders find the same one.
    fn missed(&self, name: &str, used: &[&Folder]) -> Option<&Folder> {
        let others = || used.iter().copied().chain(&self.usual);
        let has_name = |folder: &&Folder| folder.names.contains(name);
        // Most names are in one folder, and need no look at their files.
        let with_name = self.of_user.iter().filter(has_name).map(|folder| &folder.real);
        if with_name.eq(others().filter(has_name).map(|folder| &folder.real)) {
            return None;
        }
        let own = first_with(name, &self.of_user)?;
        let is_same = |other: &Folder| other.real == own.real || own.only_links_to(other, name);
        (!first_with(name, others()).is_some_and(is_same)).then_some(own)
    }
}

fn first_with<'a>(name: &str, folders: impl IntoIterator<Item = &'a Folder>) -> Option<&'a Folder> {
    folders.into_iter().find(|one| one.names.contains(name) && is_executable(&one.path.join(name)))
}

impl Folder {
    fn list(path: PathBuf, real: PathBuf) -> Self {
        let entries = fs::read_dir(&path).into_iter().flatten().flatten();
        Self { path, real, names: entries.flat_map(|one| one.file_name().into_string()).collect() }
    }

    /// Whether its program is that of another folder. With `lib` beside it, a link can have libraries of its own.
    fn only_links_to(&self, other: &Self, name: &str) -> bool {
        let [own, other] = [self, other].map(|folder| folder.path.join(name).canonicalize().ok());
        own == other && !(self.real.ends_with("bin") && self.real.with_file_name("lib").exists())
    }

    /// Its entry in `PATH`. Scripts keep their paths, because some remove their own folder from `PATH`.
    fn shown(
        &self,
        wanted: &BTreeSet<String>,
        here: Option<&Alias>,
        tools: &mut Vec<Alias>,
    ) -> PathBuf {
        let through = |alias: &Alias| {
            let rest = self.real.strip_prefix(&alias.real).ok()?;
            Some(alias.shown.iter().chain(rest).collect())
        };
        if let Some(shown) = here.and_then(through) {
            return shown;
        }
        let has_libraries = self.real.ends_with("bin") || self.real.ends_with("sbin");
        let is_movable = |file: PathBuf| is_binary(&file) && (has_libraries || !file.is_symlink());
        let mut programs = wanted.intersection(&self.names).map(|name| self.path.join(name));
        if self.real.starts_with("/usr") || !programs.all(is_movable) {
            return self.path.clone();
        }
        let installation = self.real.parent().filter(|_| has_libraries).unwrap_or(&self.real);
        let root = format!("{FOLDER}/tool-{}", char::from(b'a' + tools.len() as u8));
        tools.push(Alias::new(installation, root.as_ref(), 0));
        tools.last().and_then(through).unwrap_or_else(|| self.path.clone())
    }
}

fn is_executable(file: &Path) -> bool {
    #[cfg(unix)]
    let may_run = |status: &fs::Metadata| std::os::unix::fs::MetadataExt::mode(status) & 0o111 != 0;
    #[cfg(not(unix))]
    let may_run = |_: &fs::Metadata| true;
    file.metadata().is_ok_and(|status| status.is_file() && may_run(&status))
}

fn is_binary(file: &Path) -> bool {
    let mut start = [0; 4];
    File::open(file).and_then(|mut file| file.read_exact(&mut start)).is_ok()
        && start == *b"\x7fELF"
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::{PermissionsExt, symlink};
    use std::{env, fs};

    use super::{Folders, LINKS, USUAL};

    #[test]
    fn only_folders_whose_programs_run_are_entries() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path().canonicalize().unwrap();
        let programs = ["usual/a", "usual/b", "late/b", "late/c", "tool/bin/d", "other/e"];
        for program in programs.map(|program| root.join(program)) {
            fs::create_dir_all(program.parent().unwrap()).unwrap();
            fs::write(&program, if program.ends_with("d") { "\x7fELF" } else { "#!" }).unwrap();
            fs::set_permissions(program, PermissionsExt::from_mode(0o755)).unwrap();
        }
        symlink(root.join("usual/a"), root.join("other/a")).unwrap();
        let value = |all: &str| env::join_paths(all.split(' ').map(|one| root.join(one))).unwrap();
        let folders = Folders::list(&value("none other tool/bin usual late"), &value("usual"));
        let check = |wanted: &str, entries: &str, links: &str| {
            let search = folders.search_path(&wanted.split(' ').map(Into::into).collect(), None);
            let value = search.value.to_str().unwrap().replace(root.to_str().unwrap(), "");
            assert_eq!(value, format!("{LINKS}{entries}:{USUAL}"));
            assert_eq!(search.links.into_keys().collect::<String>(), links);
        };
        check("a b", "", "cde");
        check("c", ":/late", "bde");
        check("b c", ":/usual:/late", "de");
        check("d e", ":/other:/dev/shm/wrack/tool-a/bin", "c");
    }
}
