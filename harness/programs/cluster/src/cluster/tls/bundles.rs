//! Finds the files with the authorities that a program trusts. All paths are those that the program sees.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{env, fs};

use wrack_isolated_hosts::{Container, Shown, inherited, resolve};

use crate::cluster::process::Launch;

/// Those of Debian, Red Hat, SUSE and Alpine.
const OF_SYSTEMS: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];
/// Those of Python's packages that are used whatever the variables say.
const OF_PACKAGES: [&str; 2] = ["certifi/cacert.pem", "stripe/data/ca-certificates.crt"];
/// Those of the JVM, from `JAVA_HOME`.
const KEY_STORES: [&str; 4] = [
    "lib/security/cacerts",
    "jre/lib/security/cacerts",
    "/etc/ssl/certs/java/cacerts",
    "/etc/pki/java/cacerts",
];

/// The files and variables of a program that is about to start.
#[derive(Clone, Copy)]
pub(super) struct View<'a>(pub &'a Launch);

impl<'a> View<'a> {
    pub(crate) fn system_bundles(self) -> impl Iterator<Item = PathBuf> {
        OF_SYSTEMS.into_iter().map(PathBuf::from).filter(move |path| self.has(path))
    }

    pub(crate) fn python_bundles(self) -> BTreeSet<PathBuf> {
        let versions = self.prefixes().into_iter().flat_map(|it| self.pythons_in(it.join("lib")));
        let installed =
            versions.flat_map(|it| ["site-packages", "dist-packages"].map(|name| it.join(name)));
        let folders = installed.chain(self.paths("PYTHONPATH")).chain([self.working().into()]);
        folders
            .flat_map(|it| OF_PACKAGES.map(|file| it.join(file)))
            .filter(|it| self.has(it))
            .collect()
    }

    pub(crate) fn key_store(self) -> Option<Vec<u8>> {
        let home = PathBuf::from(self.variable("JAVA_HOME").unwrap_or("/usr".into()));
        KEY_STORES.iter().find_map(|path| self.read(&home.join(path)))
    }

    pub fn variable(self, name: &str) -> Option<String> {
        let of_image = self.container().into_iter().flat_map(|it| &it.environment);
        let set = of_image.chain(&self.0.environment).rfind(|(known, _)| known == name);
        let of_user =
            || inherited().find(|(known, _)| *known == name && self.container().is_none());
        set.map(|(_, value)| value.clone()).or_else(|| of_user()?.1.into_string().ok())
    }

    pub fn read(self, path: &Path) -> Option<Vec<u8>> {
        fs::read(self.real(path).filter(|real| real.is_file())?).ok()
    }

    /// Where a path is in the container's own copy of its image; `None` if it is elsewhere.
    pub(crate) fn in_image(self, path: &Path) -> Option<PathBuf> {
        resolve(&self.container().filter(|_| self.mount_of(path).is_none())?.root, path).ok()
    }

    /// The folders in which a Python or a virtual environment can be installed.
    fn prefixes(self) -> BTreeSet<PathBuf> {
        let words = self.container().map_or(&self.0.argv, |it| &it.argv).iter();
        let named = words.flat_map(|word| word.split_whitespace());
        let named =
            named.filter_map(|word| Some(self.working().join(word.rsplit_once("/bin/")?.0)));
        let searched = self.paths("PATH").into_iter().filter_map(|it| Some(it.parent()?.into()));
        let usual = [self.working(), &self.0.here].into_iter().flat_map(|folder| {
            [".venv", "venv", "/usr", "/usr/local"].map(|name| folder.join(name))
        });
        let of_user = self.paths("HOME").into_iter().map(|home| home.join(".local"));
        named.chain(searched).chain(usual).chain(of_user).collect()
    }

    fn pythons_in(self, folder: PathBuf) -> impl Iterator<Item = PathBuf> {
        let entries = self.real(&folder).into_iter().flat_map(fs::read_dir).flatten().flatten();
        let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
        names.filter(|name| name.starts_with("python")).map(move |name| folder.join(name))
    }

    fn paths(self, variable: &str) -> Vec<PathBuf> {
        let list = self.variable(variable);
        list.iter().flat_map(env::split_paths).map(|path| self.working().join(path)).collect()
    }

    fn has(self, path: &Path) -> bool {
        self.real(path).is_some_and(|real| real.is_file())
    }

    /// The path at which Wrack reaches a file.
    fn real(self, path: &Path) -> Option<PathBuf> {
        let path = Path::new("/").join(self.working()).join(path);
        match (self.container(), self.mount_of(&path)) {
            (None, _) => Some(path),
            (_, Some(mount)) if mount.at == path => Some(mount.real.clone()),
            (_, Some(mount)) => resolve(&mount.real, path.strip_prefix(&mount.at).ok()?).ok(),
            (_, None) => self.in_image(&path),
        }
    }

    fn mount_of(self, path: &Path) -> Option<&'a Shown> {
        let above = self.container()?.mounts.iter().filter(|mount| path.starts_with(&mount.at));
        above.max_by_key(|mount| &mount.at)
    }

    fn working(self) -> &'a Path {
        let own = self.container().map(|it| &it.working).or(self.0.working.as_ref());
        own.unwrap_or(&self.0.folder)
    }

    fn container(self) -> Option<&'a Container> {
        self.0.contained.as_ref().map(|contained| &contained.container)
    }
}
