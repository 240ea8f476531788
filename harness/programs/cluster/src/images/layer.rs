//! Applies a layer to a folder. Source: the OCI Image Format Specification, `layer.md`.
//!
//! Symbolic links are followed as if the folder were the root, so none leads out of it. All files belong to the user, and
//! lose their devices, extended attributes and set-id bits.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, BufRead, BufReader, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, SystemTime};

use flate2::bufread::MultiGzDecoder;
use tar::{Archive, Entry, EntryType};
use wrack_importers::ZstdFrames;
use wrack_isolated_hosts::resolve;

use crate::images::digest::{Digest, Hashing};
use crate::images::{about, refused, too_large};

/// A file whose name begins with this removes the one with the rest of its name.
const WHITEOUT: &[u8] = b".wh.";
/// This rest stands for all that earlier layers have in the folder.
const OPAQUE: &[u8] = b".wh..opq";
/// What a file or folder takes on a disk besides its contents.
const ENTRY_BYTES: u64 = 4_096;

/// How much more the layers of an image may write.
pub struct SizeBudget {
    limit: u64,
    left: u64,
}

impl SizeBudget {
    pub fn new(limit: u64) -> Self {
        Self { limit, left: limit }
    }

    fn take(&mut self, bytes: u64) -> io::Result<()> {
        self.left = self.left.checked_sub(bytes).ok_or_else(|| too_large(self.limit))?;
        Ok(())
    }
}

/// Unpacks a tar archive, which can be compressed with gzip or zstd. Returns its digest without the compression.
pub fn apply(archive: impl Read, root: &Path, budget: &mut SizeBudget) -> io::Result<Digest> {
    let mut archive = BufReader::new(archive);
    let plain: Box<dyn Read> = match archive.fill_buf()? {
        [0x1f, 0x8b, ..] => Box::new(MultiGzDecoder::new(archive)),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => Box::new(ZstdFrames::new(archive)),
        _ => Box::new(archive),
    };
    // Headers and padding take no room, and must not go on for ever either.
    let mut plain = Hashing::new(plain.take(budget.limit.saturating_mul(2)));
    let mut layer = Layer { root, budget, written: BTreeSet::new() };
    let broken = |why: io::Error| refused(format!("not a tar archive: {why}"));
    for entry in Archive::new(&mut plain).entries().map_err(broken)? {
        let mut entry = entry.map_err(broken)?;
        let path = entry.path()?.into_owned();
        layer.add(&path, &mut entry).map_err(about(format!("{path:?}")))?;
    }
    plain.finish()
}

struct Layer<'a> {
    root: &'a Path,
    budget: &'a mut SizeBudget,
    /// What this layer has written, with the folders above. Its own whiteouts spare that.
    written: BTreeSet<PathBuf>,
}

impl Layer<'_> {
    fn add(&mut self, path: &Path, entry: &mut Entry<'_, impl Read>) -> io::Result<()> {
        let Some(place) = self.place(path)? else { return Ok(()) };
        let (folder, name) = place.parent().zip(place.file_name()).expect("it is below the root");
        match name.as_bytes().strip_prefix(WHITEOUT) {
            Some(OPAQUE) => self.create_folders(folder).and_then(|()| self.hide_in(folder)),
            Some(b"" | b"." | b"..") => Err(refused("the whiteout names no file")),
            Some(hidden) => self.hide(&folder.join(OsStr::from_bytes(hidden))),
            None => {
                self.budget.take(entry.size().saturating_add(ENTRY_BYTES))?;
                self.create_folders(folder)?;
                self.write(&place, entry)?;
                self.written.extend(place.ancestors().map(Path::to_owned));
                Ok(())
            }
        }
    }

    /// Where a path of the archive is, without symbolic links before its last name. `None` for the root.
    fn place(&self, path: &Path) -> io::Result<Option<PathBuf>> {
        if path.components().any(|part| part == Component::ParentDir) {
            return Err(refused("the path leaves the folder of the image"));
        }
        let Some((folder, name)) = path.parent().zip(path.file_name()) else { return Ok(None) };
        Ok(Some(resolve(self.root, folder)?.join(name)))
    }

    /// An archive need not list its folders. Their modes must not depend on the user's umask.
    fn create_folders(&mut self, folder: &Path) -> io::Result<()> {
        let missing = Vec::from_iter(folder.ancestors().take_while(|above| !above.is_dir()));
        missing.into_iter().rev().try_for_each(|folder| {
            self.budget.take(ENTRY_BYTES)?;
            fs::create_dir(folder)?;
            fs::set_permissions(folder, Permissions::from_mode(0o755))
        })
    }

    fn write(&self, place: &Path, entry: &mut Entry<'_, impl Read>) -> io::Result<()> {
        let (kind, mode) = (entry.header().entry_type(), entry.header().mode()?);
        if !(kind.is_dir() && is_folder(place)) {
            remove(place)?;
        }
        let target = entry.link_name()?.unwrap_or_default().into_owned();
        match kind {
            EntryType::Directory => {
                fs::create_dir_all(place)?;
                fs::set_permissions(place, Permissions::from_mode(mode & 0o1777 | 0o700))
            }
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                let mut file = File::create_new(place)?;
                io::copy(entry, &mut file)?;
                let since = Duration::from_secs(entry.header().mtime()?.min(u32::MAX.into()));
                file.set_modified(SystemTime::UNIX_EPOCH + since)?;
                file.set_permissions(Permissions::from_mode(mode & 0o777 | 0o400))
            }
            EntryType::Symlink => symlink(target, place),
            EntryType::Link => {
                let other = self.place(&target).map_err(about(format!("its target {target:?}")))?;
                let other = other.filter(|other| other.symlink_metadata().is_ok());
                fs::hard_link(other.ok_or_else(|| refused("the image lacks its target"))?, place)
            }
            _ => Ok(()),
        }
    }

    /// Removes what earlier layers have at a path.
    fn hide(&self, path: &Path) -> io::Result<()> {
        match self.written.contains(path) {
            true if is_folder(path) => self.hide_in(path),
            true => Ok(()),
            false => remove(path),
        }
    }

    fn hide_in(&self, folder: &Path) -> io::Result<()> {
        fs::read_dir(folder)?.try_for_each(|entry| self.hide(&entry?.path()))
    }
}

/// A link to a folder is none.
fn is_folder(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|status| status.is_dir())
}

fn remove(path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Ok(status) if status.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::{self, Read};
    use std::path::Path;

    use tar::{Builder, EntryType, Header};

    use super::{SizeBudget, apply};

    /// Its entries are `folder/`, `file=text`, `link->target` or `link=>file`.
    fn archive(entries: &str) -> Vec<u8> {
        let mut builder = Builder::new(Vec::new());
        for entry in entries.split(' ') {
            let forms =
                [("->", EntryType::Symlink), ("=>", EntryType::Link), ("=", EntryType::Regular)];
            let split = |(sign, kind)| Some((entry.split_once::<&str>(sign)?, kind));
            let ((path, rest), kind) =
                forms.into_iter().find_map(split).unwrap_or(((entry, ""), EntryType::Directory));
            let (text, target) = if kind.is_file() { (rest, "") } else { ("", rest) };
            let mut header = Header::new_old();
            // The builder itself would refuse paths with `..`.
            header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
            header.set_link_name_literal(target).unwrap();
            header.set_entry_type(kind);
            header.set_mode(0o555);
            header.set_size(text.len() as u64);
            header.set_cksum();
            builder.append(&header, text.as_bytes()).unwrap();
        }
        builder.into_inner().unwrap()
    }

    fn listed(folder: &Path, above: &str) -> Vec<String> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
            let (path, name) = (entry.path(), format!("{above}{}", entry.file_name().display()));
            match (fs::read_link(&path), fs::read_to_string(&path)) {
                (Ok(_), _) => entries.push(format!("{name}->")),
                (_, Ok(text)) => entries.push(format!("{name}={text}")),
                _ => entries.extend(listed(&path, &format!("{name}/"))),
            }
        }
        entries.sort();
        entries
    }

    /// The files after these layers. `OUT` is the folder above the root, in which nothing may change.
    fn unpacked(layers: &[&str]) -> io::Result<String> {
        let outside = tempfile::tempdir_in("/tmp").unwrap();
        let (root, out) = (outside.path().join("root"), outside.path().to_str().unwrap());
        fs::create_dir(&root).and_then(|()| fs::write(outside.path().join("own"), "1")).unwrap();
        let mut budget = SizeBudget::new(1_000_000);
        let mut layers = layers.iter().map(|layer| archive(&layer.replace("OUT", out)));
        let result = layers.try_for_each(|layer| apply(&layer[..], &root, &mut budget).map(drop));
        let files = listed(&root, "").join(" ").replace(&out[1..], "OUT");
        fs::remove_dir_all(root).unwrap();
        assert_eq!(listed(outside.path(), ""), ["own=1"]);
        result.and(Ok(files))
    }

    #[test]
    fn a_layer_replaces_and_hides_the_files_of_earlier_ones() {
        let check = |upper: &str, expected: &str| {
            assert_eq!(unpacked(&["./ a/ a/b/c=1 a/d=2 e=>a/d f->/a", upper]).unwrap(), expected);
        };
        check("a/d=3", "a/b/c=1 a/d=3 e=2 f->");
        check("a/.wh.b= .wh.f= .wh.none=", "a/d=2 e=2");
        check("a/b/new=4 a/.wh..wh..opq= a/late=5", "a/b/new=4 a/late=5 e=2 f->");
        check("e=6 .wh.e= .wh.a=", "e=6 f->");
        check("f/d=7 f/.wh.b=", "a/d=7 e=2 f->");
        check("a=8 e/ e/x=9 f/ f/y=0", "a=8 e/x=9 f/y=0");
    }

    #[test]
    fn no_layer_reaches_a_file_outside_its_folder() {
        for layer in ["../own=2", "a/../../own=2", "a=>../own", "../.wh.own=", ".wh...="] {
            let refusal = unpacked(&[layer]).unwrap_err();
            assert_eq!(refusal.kind(), io::ErrorKind::InvalidData, "{layer}: {refusal}");
        }
        assert!(unpacked(&["a=>OUT/own"]).is_err() && unpacked(&["a->.. b=>a/own"]).is_err());
        assert!(unpacked(&["a->b b->a a/c=1"]).is_err());
        let check = |layer, expected: &str| assert_eq!(unpacked(&[layer]).unwrap(), expected);
        check("OUT/own=2", "OUT/own=2");
        check("a->OUT a/own=2", "a-> OUT/own=2");
        check("a->.. a/own=2", "a-> own=2");
        check("a->OUT/own a=2", "a=2");
        check("a->OUT a/.wh.own= a/.wh..wh..opq=", "a->");
        check("a->OUT a/ a/own=2", "a/own=2");
    }

    #[test]
    fn a_small_archive_cannot_fill_the_disk() {
        let mut header = Header::new_gnu();
        header.set_size(3_000_000);
        header.set_mode(0o644);
        let zipped = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        let mut builder = Builder::new(zipped);
        builder.append_data(&mut header, "zeros", io::repeat(0).take(3_000_000)).unwrap();
        let bomb = builder.into_inner().unwrap().finish().unwrap();
        let many = archive(&Vec::from_iter((0..300).map(|it| format!("{it}/a="))).join(" "));
        for layer in [bomb, many] {
            let root = tempfile::tempdir().unwrap();
            let refusal =
                apply(&layer[..], root.path(), &mut SizeBudget::new(2_000_000)).unwrap_err();
            assert!(refusal.to_string().contains("more than 2 MB"), "{refusal}");
        }
    }
}
