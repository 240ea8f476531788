//! What tests of running systems need of the machine. `ci/install.sh` gets the packages.

use std::path::Path;
use std::sync::LazyLock;

use wrack_skip::{packaged, postgresql};

use super::{program, run};
use crate::program::Ran;

static REFUSAL: LazyLock<Option<String>> = LazyLock::new(refusal_of_namespaces);

/// What a test needs of the machine.
#[derive(PartialEq)]
pub enum Need {
    Namespaces,
    /// Linked statically, and gosu.
    #[cfg_attr(not(all(target_arch = "x86_64", feature = "images")), expect(dead_code))]
    Busybox,
    #[cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "it runs in virtual time"))]
    Cpp,
    /// With all that the example of a shop imports.
    #[cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "it runs in virtual time"))]
    Django,
    Etcd,
    #[cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "it runs in virtual time"))]
    Gdb,
    #[cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "it runs in virtual time"))]
    Java,
    MariaDb,
    #[cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "it runs in virtual time"))]
    Node,
    OpenSsl,
    PostgreSql,
    #[cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "it runs in virtual time"))]
    Pytest,
    Redis,
    #[cfg_attr(not(all(target_arch = "x86_64", feature = "images")), expect(dead_code))]
    Registry,
    Sentinel,
    #[cfg_attr(not(all(target_arch = "x86_64", feature = "images")), expect(dead_code))]
    Skopeo,
}

impl Need {
    /// Whether this build of Wrack can talk to the program.
    fn has_client(&self) -> bool {
        let clients = [
            (Self::MariaDb, cfg!(feature = "mysql")),
            (Self::OpenSsl, cfg!(feature = "tls")),
            (Self::PostgreSql, cfg!(feature = "postgresql")),
            (Self::Redis, cfg!(feature = "redis")),
        ];
        clients.iter().all(|(need, is_built)| need != self || *is_built)
    }

    /// Why this machine does not meet the need, if it does not.
    fn missing(&self) -> Option<String> {
        if !self.has_client() {
            return Some("build with --features clients".into());
        }
        let is_there = |path: &str| packaged(path).is_some();
        let (is_there, package) = match self {
            Self::Namespaces => return REFUSAL.clone(),
            Self::Django if !Path::new("/usr/share/zoneinfo").exists() => (false, "tzdata"),
            Self::Django => return missing_for_django(),
            Self::Busybox if !is_there("sbin/gosu") => (false, "gosu"),
            Self::Busybox => (is_there("share/doc/busybox-static"), "busybox-static"),
            Self::Registry => (is_there("bin/docker-registry"), "docker-registry"),
            Self::Skopeo => (is_there("bin/skopeo"), "skopeo"),
            Self::Cpp => (is_there("bin/c++"), "g++"),
            Self::Etcd => (is_there("bin/etcd"), "etcd-server"),
            Self::Gdb => (is_there("bin/gdb"), "gdb"),
            Self::Java => (is_there("bin/javac"), "default-jdk-headless"),
            Self::Node => (is_there("bin/node"), "nodejs"),
            Self::MariaDb => (is_there("sbin/mariadbd"), "mariadb-server-core"),
            Self::OpenSsl => (is_there("bin/openssl"), "openssl"),
            Self::Pytest => (is_there("lib/python3/dist-packages/pytest"), "python3-pytest"),
            Self::Redis => (is_there("bin/redis-server"), "redis-server"),
            Self::Sentinel => (is_there("bin/redis-sentinel"), "redis-sentinel"),
            Self::PostgreSql => (postgresql().is_some(), "postgresql"),
        };
        (!is_there).then(|| format!("install the package {package}"))
    }
}

fn missing_for_django() -> Option<String> {
    let is_missing =
        |module: &&str| packaged(&format!("lib/python3/dist-packages/{module}")).is_none();
    let module = ["django", "psycopg2", "redis", "requests"].into_iter().find(is_missing);
    let server = packaged("bin/gunicorn").is_none().then(|| "gunicorn".into());
    let package = module.map(|module| format!("python3-{module}")).or(server)?;
    Some(format!("install the package {package}"))
}

/// Wrack's error if this machine forbids namespaces to this user or to an ordinary one.
fn refusal_of_namespaces() -> Option<String> {
    let errors = [false, true].map(|is_ordinary| refused_run(is_ordinary).err);
    errors.into_iter().find(|error| error.contains("this system refuses namespaces"))
}

/// A run that enters its namespaces, and then ends at once.
pub fn refused_run(is_ordinary: bool) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    run(program(folder.path(), is_ordinary), &["run", "raft/rolling-crashes", "--system", "etcd"])
}

/// Whether this machine lacks something that the test needs. If so, reports that the test is skipped.
pub fn lacks(needs: &[Need]) -> bool {
    let missing: Vec<String> = needs.iter().filter_map(Need::missing).collect();
    if !missing.is_empty() {
        wrack_skip::skip(&missing.join("; "));
    }
    !missing.is_empty()
}
