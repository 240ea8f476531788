//! The functions of `tokio::fs` that take a path, on the disk of the current host.

use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::Disk;
use super::file::File;
use super::tree::{Node, absolute};

/// The length, kind and age of a file or folder.
#[derive(Clone, Debug)]
pub struct Metadata {
    length: u64,
    kind: FileType,
    modified_ns: u64,
}

/// Whether something is a file or a folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileType {
    is_file: bool,
}

/// The entries of a folder, in the order of their names.
#[derive(Debug)]
pub struct ReadDir(std::vec::IntoIter<DirEntry>);

/// An entry of a folder.
#[derive(Debug)]
pub struct DirEntry {
    path: PathBuf,
    metadata: Metadata,
}

#[expect(clippy::len_without_is_empty, reason = "as in the standard library")]
impl Metadata {
    pub(super) fn of(node: &Node) -> Self {
        let inode = node.lock();
        Self {
            length: inode.bytes.len() as u64,
            kind: FileType { is_file: inode.is_file },
            modified_ns: inode.modified_ns,
        }
    }

    /// The length in bytes.
    pub fn len(&self) -> u64 {
        self.length
    }

    /// Its kind.
    pub fn file_type(&self) -> FileType {
        self.kind
    }

    /// Whether it is a file.
    pub fn is_file(&self) -> bool {
        self.kind.is_file()
    }

    /// Whether it is a folder.
    pub fn is_dir(&self) -> bool {
        self.kind.is_dir()
    }

    /// Always false, because the simulated disk has no symbolic links.
    pub fn is_symlink(&self) -> bool {
        false
    }

    /// When it was created or last written, on the clock of its host.
    pub fn modified(&self) -> io::Result<SystemTime> {
        Ok(UNIX_EPOCH + Duration::from_nanos(self.modified_ns))
    }
}

impl FileType {
    /// Whether it is a file.
    pub fn is_file(&self) -> bool {
        self.is_file
    }

    /// Whether it is a folder.
    pub fn is_dir(&self) -> bool {
        !self.is_file
    }
}

impl ReadDir {
    /// The next entry.
    pub async fn next_entry(&mut self) -> io::Result<Option<DirEntry>> {
        Ok(self.0.next())
    }
}

impl DirEntry {
    /// The path of the folder, followed by the entry's name.
    pub fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// The entry's name.
    pub fn file_name(&self) -> OsString {
        self.path.file_name().unwrap_or_default().into()
    }

    /// Its length and kind, when the folder was listed.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        Ok(self.metadata.clone())
    }

    /// Its kind.
    pub async fn file_type(&self) -> io::Result<FileType> {
        Ok(self.metadata.kind)
    }
}

/// The length and kind of a file or folder.
pub async fn metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    Disk::current().lock().tree.look_up(path.as_ref()).map(|node| Metadata::of(&node))
}

/// Whether a file or folder exists.
pub async fn try_exists(path: impl AsRef<Path>) -> io::Result<bool> {
    match metadata(path).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        found => found.map(|_| true),
    }
}

/// The content of a file.
pub async fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let disk = Disk::current();
    let tree = &mut disk.lock().tree;
    let file = tree.look_up(path.as_ref())?;
    let mut bytes = vec![0; file.len()];
    tree.read(&file, 0, &mut bytes).map(|_| bytes)
}

/// The content of a file, which must be UTF-8.
pub async fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(read(path).await?)
        .map_err(|error| io::Error::new(ErrorKind::InvalidData, error))
}

/// The entries of a folder.
pub async fn read_dir(path: impl AsRef<Path>) -> io::Result<ReadDir> {
    let path = path.as_ref();
    let entries = Disk::current().lock().tree.list(path)?;
    let entry = |(name, node): (OsString, Node)| DirEntry {
        path: path.join(name),
        metadata: Metadata::of(&node),
    };
    Ok(ReadDir(Vec::from_iter(entries.into_iter().map(entry)).into_iter()))
}

/// Creates or empties a file, and then writes to it. A crash can fall between the two steps.
pub async fn write(path: impl AsRef<Path>, content: impl AsRef<[u8]>) -> io::Result<()> {
    File::create(path).await?.write_at(content.as_ref(), 0).await.map(drop)
}

/// Copies the content of a file, and returns its length.
pub async fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<u64> {
    let content = read(from).await?;
    write(to, &content).await.map(|()| content.len() as u64)
}

/// Creates a folder.
pub async fn create_dir(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    Disk::current().complete(|tree| tree.create(path, false).map(drop)).await
}

/// Creates a folder and its missing parents.
pub async fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let path = absolute(path.as_ref());
    for folder in Vec::from_iter(path.ancestors()).into_iter().rev() {
        let found = Disk::current().lock().tree.find(folder).map(|node| node.is_file());
        match found {
            Ok(is_file) if !is_file || folder != path => {}
            _ => create_dir(folder).await?,
        }
    }
    Ok(())
}

/// Gives a file a further name.
pub async fn hard_link(original: impl AsRef<Path>, link: impl AsRef<Path>) -> io::Result<()> {
    let original = original.as_ref();
    let link = link.as_ref();
    Disk::current().complete(|tree| tree.link(original, link)).await
}

/// Renames a file or folder, and replaces what had the new name.
pub async fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    let from = from.as_ref();
    let to = to.as_ref();
    Disk::current().complete(|tree| tree.rename(from, to)).await
}

/// Removes the name of a file.
pub async fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    Disk::current().complete(|tree| tree.remove(path, true)).await
}

/// Removes an empty folder.
pub async fn remove_dir(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    Disk::current().complete(|tree| tree.remove(path, false)).await
}

/// Removes a folder and everything in it, one entry at a time.
pub async fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let mut folders = vec![path.as_ref().to_owned()];
    while let Some(folder) = folders.last().cloned() {
        match read_dir(&folder).await?.next_entry().await? {
            Some(entry) if entry.metadata.is_dir() => folders.push(entry.path),
            Some(entry) => remove_file(entry.path).await?,
            None => {
                remove_dir(folder).await?;
                folders.pop();
            }
        }
    }
    Ok(())
}

/// Makes the names of created, renamed and removed files in a folder durable.
pub async fn sync_dir(path: impl AsRef<Path>) -> io::Result<()> {
    File::open(path).await?.sync_all().await
}
