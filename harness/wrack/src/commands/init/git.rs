//! A git repository as a dependency, and the one from which `cargo install --git` has built this program.

use std::fmt;
use std::path::Path;

#[derive(Debug, PartialEq, Eq)]
pub struct Repository {
    /// Without credentials, because a project is shared.
    pub url: String,
    pub revision: Option<String>,
    had_credentials: bool,
}

impl Repository {
    pub fn new(address: &str, revision: Option<&str>) -> Self {
        // Cargo does not accept the form `git@host:path`.
        let of_ssh = address.replacen(':', "/", 1);
        let (scheme, rest) = address.split_once("://").unwrap_or(("ssh", of_ssh.as_str()));
        let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let (login, host) = authority.rsplit_once('@').unwrap_or(("", authority));
        // Over HTTP, the name of the user can be a token. Over SSH, it is part of the address.
        let user = login.split(':').next().filter(|_| scheme == "ssh").unwrap_or_default();
        let at = if user.is_empty() { "" } else { "@" };
        Self {
            url: format!("{scheme}://{user}{at}{host}{path}"),
            revision: revision.map(Into::into),
            had_credentials: user != login,
        }
    }
}

impl fmt::Display for Repository {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.url)?;
        if let Some(revision) = &self.revision {
            write!(f, ", revision {revision:.12}")?;
        }
        if self.had_credentials {
            f.write_str("; the credentials of the URL are left out, so give them to git's credential helper")?;
        }
        if self.url.starts_with("file:") {
            f.write_str("; another machine needs the repository at the same path")?;
        }
        Ok(())
    }
}

/// `CARGO_HOME/git/checkouts/NAME/REVISION`, which need not exist any more.
pub struct CachedCheckout<'a> {
    cargo_home: &'a Path,
    short_revision: &'a str,
}

impl<'a> CachedCheckout<'a> {
    /// The checkout that contains this folder, if that is in cargo's cache.
    pub fn of(folder: &'a Path) -> Option<Self> {
        folder.ancestors().find_map(|checkout| {
            let all = checkout.ancestors().nth(2).filter(|all| all.ends_with("git/checkouts"))?;
            let short_revision = checkout.file_name()?.to_str()?;
            let is_revision = short_revision.bytes().all(|byte| byte.is_ascii_hexdigit());
            is_revision.then_some(Self { cargo_home: all.ancestors().nth(2)?, short_revision })
        })
    }

    /// Cargo records the source of `ROOT/bin/wrack` in `ROOT/.crates.toml`, which is no part of its cache.
    pub fn repository(&self, program: &Path) -> Option<Repository> {
        program.ancestors().nth(2).into_iter().chain([self.cargo_home]).find_map(|root| {
            let text = std::fs::read_to_string(root.join(".crates.toml")).ok()?;
            let record = text.parse::<toml::Table>().ok()?;
            record.get("v1")?.as_table()?.keys().find_map(|package| self.source(package))
        })
    }

    /// Reads `wrack 0.3.0 (git+URL?branch=main#REVISION)`, if it has the revision of this checkout.
    fn source(&self, package: &str) -> Option<Repository> {
        let (_, source) = package.strip_suffix(')')?.split_once(" (git+")?;
        let (address, revision) = source.rsplit_once('#')?;
        let url = address.split('?').next()?;
        revision.starts_with(self.short_revision).then(|| Repository::new(url, Some(revision)))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{CachedCheckout, Repository};

    #[test]
    fn an_address_loses_its_credentials() {
        for (address, url) in [
            ("https://ann:secret@example.org/w.git", "https://example.org/w.git"),
            ("https://token@example.org:8443/a@b", "https://example.org:8443/a@b"),
            ("ssh://git:secret@example.org/w", "ssh://git@example.org/w"),
            ("git@example.org:team/w.git", "ssh://git@example.org/team/w.git"),
            ("file:///srv/w", "file:///srv/w"),
        ] {
            assert_eq!(Repository::new(address, None).url, url);
        }
    }

    #[test]
    fn an_installation_has_its_repository_without_the_cache() {
        let root = tempfile::tempdir().unwrap();
        let record =
            "[v1]\n'wrack 0.3.0 (git+https://example.org/w.git?tag=v1#d58809a785)' = ['wrack']";
        std::fs::write(root.path().join(".crates.toml"), record).unwrap();
        let found = |revision: &str| {
            let folder =
                root.path().join(format!("gone/git/checkouts/w-2d57/{revision}/harness/wrack"));
            CachedCheckout::of(&folder).unwrap().repository(&root.path().join("bin/wrack"))
        };
        let expected = Repository::new("https://example.org/w.git", Some("d58809a785"));
        assert_eq!([found("d58809a"), found("0123abc")], [Some(expected), None]);
        assert!(
            CachedCheckout::of(Path::new("/home/ann/git/checkouts/wrack/harness/wrack")).is_none()
        );
    }
}
