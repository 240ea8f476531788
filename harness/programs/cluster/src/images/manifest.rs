//! The way from a manifest, or an index of manifests, to the files of an image. Source: the OCI Image Format Specification.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::images::cache::Found;
use crate::images::digest::{Digest, Hashing};
use crate::images::layer::{self, SizeBudget};
use crate::images::settings::Configuration;
use crate::images::{Images, about, refused, too_large};

/// The most bytes of a document in JSON.
pub(crate) const DOCUMENT_MAX: u64 = 16 << 20;
/// The most indexes above a manifest.
const DEPTH_MAX: usize = 4;

/// A manifest has the first two fields, and an index the last one.
#[derive(Deserialize)]
pub struct Manifest {
    config: Option<Descriptor>,
    #[serde(default)]
    layers: Vec<Descriptor>,
    #[serde(default)]
    pub manifests: Vec<Descriptor>,
}

#[derive(Clone, Deserialize)]
pub struct Descriptor {
    pub digest: Digest,
    pub size: u64,
    platform: Option<Platform>,
    #[serde(default)]
    pub annotations: BTreeMap<String, String>,
}

#[derive(Clone, PartialEq, Eq, Deserialize)]
pub struct Platform {
    os: String,
    architecture: String,
}

impl Platform {
    fn own() -> Self {
        let architecture = match std::env::consts::ARCH {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            other => other,
        };
        Self { os: "linux".into(), architecture: architecture.into() }
    }

    /// The error for an image that exists only for these platforms.
    fn missing_among<'a>(others: impl IntoIterator<Item = &'a Self>) -> io::Error {
        let name = |it: &Self| format!("{}/{}", it.os, it.architecture);
        let (own, others) = (name(&Self::own()), Vec::from_iter(others.into_iter().map(name)));
        refused(format!("this machine needs an image for {own}, not for {}", others.join(", ")))
    }
}

/// Where the parts of an image are. Nothing that it returns has been verified.
pub trait Store {
    fn manifest(&self, manifest: &Descriptor) -> io::Result<Vec<u8>>;

    /// The file with a configuration or a layer.
    fn blob(&self, blob: &Descriptor) -> io::Result<PathBuf>;
}

pub fn parse<T: DeserializeOwned>(bytes: &[u8], what: &str) -> io::Result<T> {
    serde_json::from_slice(bytes).map_err(|why| refused(format!("{what} is not valid: {why}")))
}

pub fn document(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(DOCUMENT_MAX).read_to_end(&mut bytes));
    read.map(|_| bytes).map_err(about(path.display()))
}

impl Images<'_> {
    /// The image for this machine that a manifest or an index leads to.
    pub(crate) fn of_manifest(&self, store: &dyn Store, mut it: Manifest) -> io::Result<Found> {
        for _ in 0..=DEPTH_MAX {
            if let Some(config) = &it.config {
                return self.of_descriptors(store, config, &it.layers);
            }
            let fits = |one: &&Descriptor| one.platform.iter().all(|it| *it == Platform::own());
            let chosen =
                it.manifests.iter().find(fits).ok_or_else(|| match it.manifests.len() {
                    0 => refused("its manifest lists no image of a container"),
                    _ => Platform::missing_among(it.manifests.iter().flat_map(|one| &one.platform)),
                })?;
            let bytes = store.manifest(chosen)?;
            chosen.digest.verify(&Digest::of(&bytes))?;
            it = parse(&bytes, "its manifest")?;
        }
        Err(refused("its indexes lead to no manifest"))
    }

    fn of_descriptors(
        &self,
        store: &dyn Store,
        config: &Descriptor,
        layers: &[Descriptor],
    ) -> io::Result<Found> {
        let sizes = layers.iter().chain([config]).map(|blob| blob.size);
        if sizes.fold(0, u64::saturating_add) > self.limit {
            return Err(too_large(self.limit));
        }
        let verified = |blob: &Descriptor| {
            let path = store.blob(blob)?;
            let file = File::open(&path).map_err(about(path.display()))?;
            blob.digest.verify(&Hashing::new(file.take(self.limit)).finish()?).and(Ok(path))
        };
        self.of_layers(&document(&verified(config)?)?, layers.iter().map(verified))
    }

    /// The image with this configuration. The files of its layers are only asked for if the cache lacks it.
    pub(crate) fn of_layers(
        &self,
        configuration: &[u8],
        layers: impl ExactSizeIterator<Item = io::Result<PathBuf>>,
    ) -> io::Result<Found> {
        let Configuration { platform, rootfs, .. } = Configuration::read(configuration)?;
        if platform != Platform::own() {
            return Err(Platform::missing_among([&platform]));
        }
        let count = rootfs.diff_ids.len();
        if layers.len() != count {
            return Err(refused("its manifest and its configuration list different layers"));
        }
        self.cache.add(configuration, |root| {
            let mut budget = SizeBudget::new(self.limit);
            (1..).zip(layers.zip(&rootfs.diff_ids)).try_for_each(|(number, (file, digest))| {
                let name = format!("layer {number} of {count}");
                let unpacked = file.and_then(|file| {
                    (self.tell)(&format!("unpacking {name}"));
                    digest.verify(&layer::apply(File::open(file)?, root, &mut budget)?)
                });
                unpacked.map_err(about(name))
            })
        })
    }
}
