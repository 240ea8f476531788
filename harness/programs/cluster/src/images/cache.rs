//! The folder in which images stay between commands. Several commands can fill it at once: each entry appears whole, by a
//! rename.
//!
//! ```text
//! layers/HEX            as a registry has sent it
//! images/HEX/files      the root of the image whose configuration has this digest
//! images/HEX/config     that configuration
//! names/HEX             what the name with this digest stood for last
//! ```

use std::os::unix::fs::{DirBuilderExt, PermissionsExt, lchown};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fs, io};

use nix::unistd::User;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use wrack_isolated_hosts::behind_sudo;
use wrack_scenario::system::Image;

use crate::images::about;
use crate::images::digest::Digest;
use crate::images::settings::Configuration;

/// The variable that names another folder.
const FOLDER: &str = "WRACK_IMAGES";
/// The names of scratch folders begin with this. A command that was killed leaves its own, until they have this age.
const SCRATCH: &str = "incomplete-";
const ABANDONED: Duration = Duration::from_hours(24);
const PARTS: [&str; 3] = ["images", "layers", "names"];

pub struct Cache {
    folder: PathBuf,
    /// The user and the group that called sudo. Runs continue as they, and can only change files of their own.
    owner: Option<(u32, u32)>,
}

/// An image in the cache.
#[derive(Serialize, Deserialize)]
pub struct Found {
    pub digest: Digest,
    /// The name with a digest under which a registry has it; empty for other images.
    pub pinned: String,
}

impl Cache {
    pub fn of_user() -> io::Result<Self> {
        let owner = behind_sudo();
        let home = match owner {
            Some((user, _)) => User::from_uid(user.into())?.map(|user| user.dir),
            None => env::home_dir(),
        };
        let named = |name| env::var_os(name).filter(|path| !path.is_empty()).map(PathBuf::from);
        let caches = named("XDG_CACHE_HOME").or(home.map(|home| home.join(".cache")));
        let folder = named(FOLDER).or(caches.map(|caches| caches.join("wrack/images")));
        let folder = folder.ok_or_else(|| io::Error::other(format!("set {FOLDER} to a folder")))?;
        Ok(Self { folder: std::path::absolute(folder)?, owner })
    }

    pub fn create(&self) -> io::Result<()> {
        let missing = self.folder.ancestors().take_while(|above| !above.exists()).last();
        let missing = missing.map(Path::to_owned);
        // Images can be private.
        let create = |part| fs::DirBuilder::new().recursive(true).mode(0o700).create(part);
        let created = PARTS.map(|part| self.folder.join(part)).into_iter().try_for_each(create);
        let created = created.and_then(|()| missing.map_or(Ok(()), |new| self.hand_over(&new)));
        created.map_err(about(format!("{} (or set {FOLDER})", self.folder.display())))?;
        for entry in fs::read_dir(&self.folder)?.flatten() {
            let age = entry.metadata().and_then(|it| it.modified()).map(|time| time.elapsed());
            let is_old = matches!(age, Ok(Ok(age)) if age > ABANDONED);
            if is_old && entry.file_name().to_string_lossy().starts_with(SCRATCH) {
                let _ = fs::remove_dir_all(entry.path());
            }
        }
        Ok(())
    }

    /// A folder on the same disk, which is deleted when it is dropped.
    pub fn scratch(&self) -> io::Result<TempDir> {
        tempfile::Builder::new().prefix(SCRATCH).tempdir_in(&self.folder)
    }

    pub fn layer(&self, digest: &Digest) -> PathBuf {
        self.folder.join("layers").join(digest.hex())
    }

    fn folder_of(&self, image: &Digest) -> PathBuf {
        self.folder.join("images").join(image.hex())
    }

    fn record(&self, key: &str) -> PathBuf {
        self.folder.join("names").join(Digest::of(key.as_bytes()).hex())
    }

    /// Adds the image with this configuration unless it is there. `unpack` fills its root.
    pub fn add(
        &self,
        configuration: &[u8],
        unpack: impl FnOnce(&Path) -> io::Result<()>,
    ) -> io::Result<Found> {
        let digest = Digest::of(configuration);
        let place = self.folder_of(&digest);
        if !place.exists() {
            let scratch = self.scratch()?;
            let (new, root) = (scratch.path().join("new"), scratch.path().join("new/files"));
            fs::create_dir_all(&root)?;
            fs::set_permissions(&root, fs::Permissions::from_mode(0o755))?;
            fs::write(new.join("config"), configuration)?;
            unpack(&root)?;
            // Another command can have been faster.
            self.put(&new, &place).or_else(|why| place.exists().then_some(()).ok_or(why))?;
        }
        Ok(Found { digest, pinned: String::new() })
    }

    /// Moves a file or folder out of a [scratch](Self::scratch) folder.
    pub fn put(&self, new: &Path, place: &Path) -> io::Result<()> {
        self.hand_over(new).and_then(|()| fs::rename(new, place))
    }

    fn hand_over(&self, path: &Path) -> io::Result<()> {
        let Some((user, group)) = self.owner else { return Ok(()) };
        if path.symlink_metadata()?.is_dir() {
            fs::read_dir(path)?.try_for_each(|entry| self.hand_over(&entry?.path()))?;
        }
        lchown(path, Some(user), Some(group))
    }

    pub fn remember(&self, key: &str, found: &Found) -> io::Result<()> {
        let scratch = self.scratch()?;
        let new = scratch.path().join("new");
        fs::write(&new, serde_json::to_vec(found)?)?;
        self.put(&new, &self.record(key))
    }

    pub fn recall(&self, key: &str) -> Option<Found> {
        let found: Found = serde_json::from_slice(&fs::read(self.record(key)).ok()?).ok()?;
        self.folder_of(&found.digest).exists().then_some(found)
    }

    /// The same, unless it was remembered too long ago.
    pub(crate) fn recall_within(&self, key: &str, age_max: Duration) -> Option<Found> {
        let age = self.record(key).metadata().ok()?.modified().ok()?.elapsed().ok()?;
        self.recall(key).filter(|_| age < age_max)
    }

    pub fn image(&self, Found { digest, pinned }: Found) -> io::Result<Image> {
        let folder = self.folder_of(&digest);
        let settings = Configuration::read(&fs::read(folder.join("config"))?)?.settings();
        Ok(Image { digest: digest.to_string(), pinned, root: folder.join("files"), ..settings })
    }
}
