//! Images in files: an OCI layout, an archive of one, or what `docker save` writes. They are named as for skopeo.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use wrack_isolated_hosts::resolve;

use crate::images::cache::Found;
use crate::images::layer::{self, SizeBudget};
use crate::images::manifest::{Descriptor, Manifest, Store, document, parse};
use crate::images::{Images, about, refused};

const FORMS: [&str; 3] = ["oci:", "oci-archive:", "docker-archive:"];
/// The annotations that name an image in a layout.
const NAMES: [&str; 2] = ["org.opencontainers.image.ref.name", "io.containerd.image.name"];

/// A folder or an archive, and one of its images.
#[derive(Debug)]
pub struct Place<'a> {
    pub path: PathBuf,
    /// It can be empty if there is only one.
    pub tag: &'a str,
}

impl<'a> Place<'a> {
    /// `None` if the name is not that of a file.
    pub fn of(name: &'a str, here: &Path) -> Option<Self> {
        let rest = FORMS.iter().find_map(|form| name.strip_prefix(form))?;
        let (path, tag) = rest.split_once(':').unwrap_or((rest, ""));
        Some(Self { path: here.join(path.strip_prefix("{here}/").unwrap_or(path)), tag })
    }
}

/// An entry of the `manifest.json` of Docker.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Saved {
    config: PathBuf,
    repo_tags: Option<Vec<String>>,
    layers: Vec<PathBuf>,
}

struct Layout<'a>(&'a Path);

impl Store for Layout<'_> {
    fn manifest(&self, manifest: &Descriptor) -> io::Result<Vec<u8>> {
        document(&self.blob(manifest)?)
    }

    fn blob(&self, blob: &Descriptor) -> io::Result<PathBuf> {
        resolve(self.0, &Path::new("blobs/sha256").join(blob.digest.hex()))
    }
}

impl Images<'_> {
    pub(crate) fn of_files(&self, place: &Place<'_>) -> io::Result<Found> {
        let status = place.path.metadata().map_err(about(place.path.display()))?;
        if status.is_dir() {
            return self.of_folder(&place.path, place.tag);
        }
        let version = (status.dev(), status.ino(), status.ctime(), status.ctime_nsec());
        self.once(&format!("{place:?} {version:?}"), || self.of_archive(place))
    }

    pub(crate) fn of_archive(&self, Place { path, tag }: &Place<'_>) -> io::Result<Found> {
        let scratch = self.cache.scratch()?;
        layer::apply(File::open(path)?, scratch.path(), &mut SizeBudget::new(self.limit))?;
        self.of_folder(scratch.path(), tag)
    }

    fn of_folder(&self, folder: &Path, tag: &str) -> io::Result<Found> {
        let file = |path: &Path| resolve(folder, path);
        // Newer versions of Docker write both lists. Only this one leaves out the platforms that the archive lacks.
        if let Ok(list) = document(&file("manifest.json".as_ref())?) {
            let names = |saved: &Saved| saved.repo_tags.clone().unwrap_or_default();
            let saved = chosen(parse(&list, "manifest.json")?, tag, names)?;
            let Some(Saved { config, layers, .. }) = saved.first() else {
                return Err(refused("manifest.json lists no image"));
            };
            let layers = layers.iter().map(|layer| file(layer));
            return self.of_layers(&document(&file(config)?)?, layers);
        }
        let index = document(&file("index.json".as_ref())?);
        let index = index.map_err(|_| refused("it has neither index.json nor manifest.json"))?;
        let mut index: Manifest = parse(&index, "index.json")?;
        let names = |one: &Descriptor| {
            NAMES.iter().filter_map(|key| one.annotations.get(*key).cloned()).collect()
        };
        index.manifests = chosen(index.manifests, tag, names)?;
        self.of_manifest(&Layout(folder), index)
    }
}

/// The entries with this name. Without one, all entries, unless they have different names.
fn chosen<T>(mut all: Vec<T>, tag: &str, names: impl Fn(&T) -> Vec<String>) -> io::Result<Vec<T>> {
    let known = Vec::from_iter(all.iter().flat_map(&names));
    let is_it = |name: &String| name == tag || name.ends_with(&format!("/{tag}"));
    match tag {
        "" if all.iter().all(|one| names(one) == names(&all[0])) => return Ok(all),
        _ => all.retain(|one| names(one).iter().any(is_it)),
    }
    match all.is_empty() {
        true => Err(refused(format!("name one of its images behind a colon: {known:?}"))),
        false => Ok(all),
    }
}
