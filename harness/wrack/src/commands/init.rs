//! `wrack init`: creates a project that tests your own design and is ready to build and run.

mod git;

use std::path::{Path, PathBuf};

use wrack_history::shell;

use crate::cli::{CiSystem, Init};
use crate::exit::{Exit, Failure};
use crate::output::{self, Kind, print};
use git::{CachedCheckout, Repository};

/// Path and content of a file, for a package with the name `my-check`.
type File = (&'static str, &'static str);

const FILES: &[File] = &[
    ("Cargo.toml", include_str!("init/Cargo.toml.in")),
    ("README.md", include_str!("init/README.md.in")),
    (".gitignore", include_str!("init/gitignore.in")),
    (".cargo/config.toml", include_str!("init/config.toml.in")),
    ("src/lib.rs", include_str!("init/lib.rs.in")),
    ("src/main.rs", include_str!("init/main.rs.in")),
    ("tests/holds.rs", include_str!("init/holds.rs.in")),
    ("scenarios/orders-crash.toml", include_str!("init/orders-crash.toml.in")),
];
const GITHUB: File = (".github/workflows/wrack.yml", include_str!("init/github.yml.in"));
const GITLAB: File = (".gitlab-ci.yml", include_str!("init/gitlab.yml.in"));

/// The folder of this crate when the program was built.
const CHECKOUT: &str = env!("CARGO_MANIFEST_DIR");
/// The Cargo.lock of that checkout.
const LOCK: &str = include!(concat!(env!("OUT_DIR"), "/lock.rs"));
/// Whether that folder was made by `cargo package`.
const IS_PACKAGE: bool = include!(concat!(env!("OUT_DIR"), "/is-package.rs"));

/// Writes the project.
///
/// Errors: the folder is not empty, its name is not a valid package name, or `--wrack` does not lead to Wrack.
pub fn init(options: &Init) -> Result<Exit, Failure> {
    let package = package(&options.dir)?;
    let wrack = match &options.wrack {
        Some(text) => Wrack::read(text)?,
        None => Wrack::checkout()?,
    };
    require_empty(&options.dir)?;
    let ci = match options.ci {
        Some(CiSystem::Github) => Some(GITHUB),
        Some(CiSystem::Gitlab) => Some(GITLAB),
        None => None,
    };
    for (path, text) in FILES.iter().copied().chain(ci) {
        let text = text.replace("my-check", &package);
        let text = text.replace("my_check", &package.replace('-', "_"));
        let text = text.replace("wrack = WRACK", &format!("wrack = {}", wrack.dependency()));
        write(&options.dir.join(path), text.as_bytes())?;
    }
    if let Some(lock) = wrack.lock() {
        write(&options.dir.join("Cargo.lock"), &lock)?;
    }
    let dir = options.dir.display();
    print(format!(
        "wrote {dir}: a design with a planted bug, a scenario and a test\n\
         {}\n\
         search it for bugs: cd {} && cargo wrack sweep {package}\n\
         run its test: cargo test\n",
        wrack.words(),
        shell::word(&dir)
    ))?;
    Ok(Exit::AsExpected)
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    output::write(path, Kind::New, bytes)
}

/// The name of the package, which is that of the folder.
fn package(dir: &Path) -> Result<String, Failure> {
    let name = dir.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let letters =
        name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter));
    let taken = ["wrack", "test", "core", "std"].contains(&name);
    if letters && name.starts_with(|first: char| first.is_ascii_alphabetic()) && !taken {
        return Ok(name.into());
    }
    let message = "the package gets the name of the folder: use letters, digits and hyphens, such as my-check";
    Err(Failure::usage(format!("\"{name}\" is not a valid package name: {message}")))
}

fn require_empty(dir: &Path) -> Result<(), Failure> {
    let Ok(mut entries) = std::fs::read_dir(dir) else {
        return match dir.exists() {
            true => Err(Failure::file(dir.display(), "this is a file: choose another name")),
            false => Ok(()),
        };
    };
    match entries.next() {
        Some(_) => Err(Failure::file(dir.display(), "the folder is not empty: choose another one")),
        None => Ok(()),
    }
}

/// The source of the dependency on Wrack.
#[derive(Debug, PartialEq, Eq)]
enum Wrack {
    Path(PathBuf),
    Git(Repository),
    Version(String),
}

impl Wrack {
    /// What this binary was built from. Only this machine has cargo's cache, so a checkout there stands for its repository.
    fn checkout() -> Result<Self, Failure> {
        if IS_PACKAGE {
            return Ok(Self::Version(env!("CARGO_PKG_VERSION").into()));
        }
        if let Some(cached) = CachedCheckout::of(Path::new(CHECKOUT)) {
            let program =
                std::env::current_exe().and_then(std::fs::canonicalize).unwrap_or_default();
            let message = "this program was built from git, but cargo's record of its installation is missing: \
                           name the repository with --wrack URL";
            return cached
                .repository(&program)
                .map(Self::Git)
                .ok_or_else(|| Failure::usage(message));
        }
        Self::at(Path::new(CHECKOUT)).ok_or_else(|| {
            Failure::usage(format!(
                "this program was built in {CHECKOUT}, which no longer exists: name the source of Wrack with --wrack \
                 PATH or --wrack URL"
            ))
        })
    }

    /// Parses the value of `--wrack`: a folder, the address of a repository, or a version.
    fn read(text: &str) -> Result<Self, Failure> {
        let is_version = text.split('.').all(|part| part.parse::<u64>().is_ok());
        if is_version {
            return Ok(Self::Version(text.into()));
        }
        if text.contains("://") || text.starts_with("git@") {
            return Ok(Self::Git(Repository::new(text, None)));
        }
        Self::at(Path::new(text)).ok_or_else(|| {
            let allowed = "use the path of a checkout, or the address of a repository (https://…)";
            Failure::usage(format!("--wrack {text}: this folder does not contain Wrack: {allowed}"))
        })
    }

    /// The crate in this folder, which can be that of the crate or the root of a checkout.
    fn at(folder: &Path) -> Option<Self> {
        let places = [folder.join("harness/wrack"), folder.to_owned()];
        let manifest = |place: &PathBuf| std::fs::read_to_string(place.join("Cargo.toml"));
        let is_wrack = |place: &&PathBuf| {
            manifest(place).is_ok_and(|text| text.lines().any(|line| line == "name = \"wrack\""))
        };
        let found = places.iter().find(is_wrack)?;
        found.canonicalize().ok().map(Self::Path)
    }

    /// The value of the dependency in Cargo.toml.
    fn dependency(&self) -> String {
        let quoted = |text: &str| serde_json::Value::from(text).to_string();
        let (key, place) = match self {
            Self::Path(path) => ("path", quoted(&path.display().to_string())),
            Self::Git(Repository { url, revision: None, .. }) => ("git", quoted(url)),
            Self::Git(Repository { url, revision: Some(revision), .. }) => {
                ("git", format!("{}, rev = {}", quoted(url), quoted(revision)))
            }
            Self::Version(version) => ("version", quoted(version)),
        };
        format!("{{ {key} = {place}, default-features = false }}")
    }

    /// The Cargo.lock of the checkout, so that the project starts with the tested versions of all dependencies.
    fn lock(&self) -> Option<Vec<u8>> {
        match self {
            Self::Path(path) => std::fs::read(path.join("../../Cargo.lock")).ok(),
            Self::Git(_) => Some(Vec::from(LOCK)).filter(|lock| !lock.is_empty()),
            Self::Version(version) if IS_PACKAGE && version == env!("CARGO_PKG_VERSION") => {
                Some(Vec::from(LOCK)).filter(|lock| !lock.is_empty())
            }
            Self::Version(_) => None,
        }
    }

    /// What the project depends on, and what another machine needs to build it.
    fn words(&self) -> String {
        match self {
            Self::Path(path) => format!(
                "it depends on Wrack in {}, on this machine: for colleagues and CI, replace `path` in Cargo.toml \
                 by `git = \"URL\"`",
                path.display()
            ),
            Self::Git(repository) => format!("it depends on Wrack from {repository}"),
            Self::Version(version) => {
                format!(
                    "it depends on version {version} of the crate `wrack`, which your registry must provide"
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{CHECKOUT, Wrack, package};

    #[test]
    fn the_source_of_wrack_is_a_folder_an_address_or_a_version() {
        let dependency = |text: &str| Wrack::read(text).unwrap().dependency();
        assert_eq!(dependency("0.1"), "{ version = \"0.1\", default-features = false }");
        assert_eq!(
            dependency("https://example.org/w.git"),
            "{ git = \"https://example.org/w.git\", default-features = false }"
        );
        let root = Path::new(CHECKOUT).join("../..");
        let of_root = Wrack::read(root.to_str().unwrap()).unwrap();
        assert_eq!(of_root, Wrack::read(CHECKOUT).unwrap());
        assert!(of_root.lock().is_some());
        let refused = Wrack::read("no-such-folder").unwrap_err();
        assert!(refused.message.contains("does not contain Wrack"), "{}", refused.message);
    }

    #[test]
    fn a_revision_is_pinned_with_the_tested_versions_of_dependencies() {
        let wrack = Wrack::Git(super::Repository::new("https://example.org/w", Some("ab12")));
        let expected =
            r#"{ git = "https://example.org/w", rev = "ab12", default-features = false }"#;
        assert_eq!(wrack.dependency(), expected);
        assert!(String::from_utf8(wrack.lock().unwrap()).unwrap().contains("name = \"serde\""));
    }

    #[test]
    fn the_folder_names_the_package() {
        assert_eq!(package(Path::new("work/my-check")).unwrap(), "my-check");
        for bad in ["1st", "a b", "wrack", "..", "/"] {
            assert!(package(Path::new(bad)).is_err(), "{bad}");
        }
    }
}
