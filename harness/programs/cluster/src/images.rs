//! Brings container images onto this machine, as folders that can be the root of a host.
//!
//! ```text
//!   registry, OCI layout, archive, Docker or Podman ──▶ manifest ──▶ layers, verified ──▶ cache
//! ```
//! An image is known by the digest of its configuration. That lists the digests of all layers, which are verified while they
//! are unpacked.

mod archive;
mod cache;
mod digest;
mod engine;
mod layer;
mod manifest;
mod registry;
mod settings;

use std::path::Path;
use std::time::Duration;
use std::{env, io};

use cache::{Cache, Found};
use engine::Engine;
use wrack_scenario::system::{Build, Image, ImageSource, PullPolicy};

/// The variable with the most megabytes that an image may take.
const LIMIT: &str = "WRACK_IMAGE_MEGABYTES";
const MEGABYTES_USUAL: u64 = 20_000;
/// If this variable is set, registries are asked again for the names in the cache.
const PULL: &str = "WRACK_PULL";

/// Finds images, and keeps them in the user's cache.
pub struct Images<'a> {
    cache: Cache,
    /// The most bytes of an image.
    limit: u64,
    tell: &'a dyn Fn(&str),
}

impl<'a> Images<'a> {
    /// `tell` gets a line for each step that takes time.
    ///
    /// Errors: the user has no folder for the cache, or a variable has a wrong value.
    pub fn new(tell: &'a dyn Fn(&str)) -> io::Result<Self> {
        let megabytes = env::var(LIMIT).ok().map_or(Ok(MEGABYTES_USUAL), |text| text.parse());
        let megabytes = megabytes.map_err(|_| refused(format!("{LIMIT} must be a number")))?;
        Ok(Self { cache: Cache::of_user()?, limit: megabytes.saturating_mul(1_000_000), tell })
    }

    /// The image, unpacked. Relative paths begin at `here`.
    ///
    /// Errors: `InvalidData` if the image is refused; other kinds if it cannot be reached or stored.
    pub fn fetch(&self, source: &ImageSource, here: &Path) -> io::Result<Image> {
        self.cache.create()?;
        let key = key(source, here)?;
        let found = match source {
            ImageSource::Built(build) => self.built(build, here)?,
            ImageSource::Named(name) => self.of_name(name, PullPolicy::Missing, here)?,
            ImageSource::Pulled { name, policy, fallback } => {
                let found = self.of_name(name, *policy, here);
                match fallback {
                    Some(build) => self.or_built(found, build, here)?,
                    None => found?,
                }
            }
        };
        self.cache.remember(&key, &found)?;
        self.cache.image(found)
    }

    /// What [`Self::fetch`] has returned last. This asks nobody, and writes nothing.
    pub fn again(&self, source: &ImageSource, here: &Path) -> io::Result<Image> {
        let found = self.cache.recall(&key(source, here)?);
        self.cache.image(found.ok_or_else(|| io::Error::other("it has left the cache"))?)
    }

    fn built(&self, build: &Build, here: &Path) -> io::Result<Found> {
        self.of_engine(&Engine::build(build, here, self.tell)?)
    }

    /// An image that was found can be older than the code beside it, so the user is told.
    fn or_built(&self, found: io::Result<Found>, build: &Build, here: &Path) -> io::Result<Found> {
        let advice = "it exists, so it is not built; `pull_policy: build` tests the present code";
        found.inspect(|_| (self.tell)(advice)).or_else(|why| {
            (self.tell)(&format!("{why}; building it instead"));
            self.built(build, here)
        })
    }

    fn of_name(&self, name: &str, policy: PullPolicy, here: &Path) -> io::Result<Found> {
        if let Some(place) = archive::Place::of(name, here) {
            return self.of_files(&place);
        }
        let reference = registry::reference(name)?;
        let last_pull = format!("pull of {name}");
        let known = match policy {
            PullPolicy::Never => {
                let why = "this machine lacks it, and `pull_policy` is `never`";
                return self.local(name)?.ok_or_else(|| refused(why));
            }
            _ if env::var_os(PULL).is_some() => None,
            PullPolicy::Missing => self.local(name)?,
            PullPolicy::After(ns) => self.cache.recall_within(&last_pull, Duration::from_nanos(ns)),
        };
        if let Some(known) = known {
            return Ok(known);
        }
        let found = self.pull(&reference)?;
        self.cache.remember(name, &found)?;
        self.cache.remember(&last_pull, &found).and(Ok(found))
    }

    /// The image that an engine or the cache has under this name.
    fn local(&self, name: &str) -> io::Result<Option<Found>> {
        match Engine::find(name) {
            Some(engine) => self.of_engine(&engine).map(Some),
            None => Ok(self.cache.recall(name)),
        }
    }

    /// What `find` has returned for this key before, or else now.
    fn once(&self, key: &str, find: impl FnOnce() -> io::Result<Found>) -> io::Result<Found> {
        if let Some(known) = self.cache.recall(key) {
            return Ok(known);
        }
        let found = find()?;
        self.cache.remember(key, &found).and(Ok(found))
    }
}

/// A text that only this source has.
fn key(source: &ImageSource, here: &Path) -> io::Result<String> {
    Ok(match source {
        ImageSource::Named(name) if archive::Place::of(name, here).is_none() => name.clone(),
        _ => format!("{source:?} in {}", here.canonicalize()?.display()),
    })
}

fn refused(why: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why.into())
}

/// Puts words before an error.
fn about(what: impl std::fmt::Display) -> impl FnOnce(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{what}: {error}"))
}

fn too_large(limit: u64) -> io::Error {
    let megabytes = limit / 1_000_000;
    refused(format!("the image takes more than {megabytes} MB: if it should, raise {LIMIT}"))
}
