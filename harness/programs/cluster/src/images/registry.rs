//! Pulls images from a registry, with the logins that Docker or Podman have stored.

mod client;
mod retry;

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use oci_spec::distribution::Reference;
use tokio::runtime::{Builder, Runtime};

use self::client::{Client, document};
use self::retry::{Failure, with_retries};
use crate::images::cache::Found;
use crate::images::digest::{Digest, Hashing};
use crate::images::manifest::{Descriptor, Store, parse};
use crate::images::{Images, refused};

const MANIFESTS: &str = "application/vnd.oci.image.index.v1+json, \
                         application/vnd.docker.distribution.manifest.list.v2+json, \
                         application/vnd.oci.image.manifest.v1+json, \
                         application/vnd.docker.distribution.manifest.v2+json";
const PROGRESS_EVERY: Duration = Duration::from_secs(3);

pub fn reference(name: &str) -> io::Result<Reference> {
    name.parse().map_err(|why| refused(format!("not the name of an image: {why}")))
}

struct Repository<'a> {
    images: &'a Images<'a>,
    client: Client,
    runtime: Runtime,
}

impl Images<'_> {
    pub(crate) fn pull(&self, reference: &Reference) -> io::Result<Found> {
        let host = reference.registry();
        (self.tell)(&format!("pulling from {host}"));
        let repository = Repository {
            images: self,
            client: Client::new(reference, self.tell)?,
            runtime: Builder::new_current_thread().enable_all().build()?,
        };
        let top = match reference.digest() {
            Some(digest) => repository.pinned(&digest.to_owned().try_into().map_err(refused)?)?,
            None => repository.manifest_of(reference.tag().unwrap_or("latest"))?,
        };
        let found = self.of_manifest(&repository, parse(&top, "its manifest")?)?;
        let pinned = format!("{host}/{}@{}", reference.repository(), Digest::of(&top));
        Ok(Found { pinned, ..found })
    }
}

impl Repository<'_> {
    fn retried<T>(&self, attempt: impl AsyncFn() -> Result<T, Failure>) -> io::Result<T> {
        with_retries(|| self.runtime.block_on(attempt()), self.images.tell)
    }

    fn manifest_of(&self, name: &str) -> io::Result<Vec<u8>> {
        let path = format!("manifests/{name}");
        self.retried(async || document(self.client.get(&path, MANIFESTS).await?).await)
    }

    fn pinned(&self, digest: &Digest) -> io::Result<Vec<u8>> {
        let manifest = self.manifest_of(&digest.to_string())?;
        digest.verify(&Digest::of(&manifest)).and(Ok(manifest))
    }

    /// Writes no more than the size that the manifest states.
    async fn download(&self, blob: &Descriptor, to: &Path) -> Result<(), Failure> {
        let mut response = self.client.get(&format!("blobs/{}", blob.digest), "*/*").await?;
        let (mut to, mut done, mut told) = (File::create(to)?, 0, Instant::now());
        while done < blob.size {
            let bytes = response
                .chunk()
                .await?
                .ok_or_else(|| Failure::transient("the registry sends only a part of a layer"))?;
            let wanted = &bytes[..bytes.len().min((blob.size - done) as usize)];
            to.write_all(wanted)?;
            done += wanted.len() as u64;
            if told.elapsed() > PROGRESS_EVERY || (done == blob.size && done > 100_000) {
                let [done, all] = [done, blob.size].map(|bytes| bytes as f64 / 1e6);
                (self.images.tell)(&format!(
                    "{}: {done:.1} of {all:.1} MB",
                    &blob.digest.hex()[..12]
                ));
                told = Instant::now();
            }
        }
        Ok(())
    }
}

impl Store for Repository<'_> {
    fn manifest(&self, manifest: &Descriptor) -> io::Result<Vec<u8>> {
        self.pinned(&manifest.digest)
    }

    fn blob(&self, blob: &Descriptor) -> io::Result<PathBuf> {
        let cache = &self.images.cache;
        let verify =
            |path: &PathBuf| blob.digest.verify(&Hashing::new(File::open(path)?).finish()?);
        let place = cache.layer(&blob.digest);
        if verify(&place).is_err() {
            let scratch = cache.scratch()?;
            let new = scratch.path().join("new");
            self.retried(async || self.download(blob, &new).await)?;
            verify(&new).and_then(|()| cache.put(&new, &place))?;
        }
        Ok(place)
    }
}
