//! An open file on a simulated disk, with the methods of `tokio::fs::File`.

use std::fmt;
use std::io::{self, ErrorKind, SeekFrom};
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, ReadBuf};

use super::Disk;
use super::paths::Metadata;
use super::tree::{Edit, Node, Tree};

/// An open file or folder.
pub struct File {
    disk: Disk,
    node: Node,
    options: OpenOptions,
    position: Arc<AtomicU64>,
    /// The tick in which its last write is complete. As in tokio, a write returns at once, and the next call waits for it.
    busy_until: u64,
}

/// How to open a file.
#[derive(Clone, Debug, Default)]
pub struct OpenOptions {
    read: bool,
    write: bool,
    append: bool,
    truncate: bool,
    create: bool,
    create_new: bool,
}

macro_rules! setters {
    ($($(#[$doc:meta])* $name:ident,)*) => {$(
        $(#[$doc])*
        pub fn $name(&mut self, $name: bool) -> &mut Self {
            self.$name = $name;
            self
        }
    )*};
}

impl OpenOptions {
    /// Options that are all off.
    pub fn new() -> Self {
        Self::default()
    }

    setters! {
        /// Allows reading.
        read,
        /// Allows writing.
        write,
        /// Makes each write go to the end of the file.
        append,
        /// Empties the file.
        truncate,
        /// Creates the file if it is missing.
        create,
        /// Creates the file, and fails if it exists.
        create_new,
    }

    /// Has no effect, because data is durable only after a sync, with or without the page cache.
    pub fn direct_io(&mut self, _: bool) -> &mut Self {
        self
    }

    /// Has no effect, because simulated files have no permissions.
    pub fn mode(&mut self, _: u32) -> &mut Self {
        self
    }

    /// Opens a file on the disk of the current host.
    pub async fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let path = path.as_ref();
        let disk = Disk::current();
        let node = disk.complete(|tree| self.find_or_create(tree, path)).await?;
        Ok(File { disk, node, options: self.clone(), position: Arc::default(), busy_until: 0 })
    }

    fn is_writing(&self) -> bool {
        self.write || self.append
    }

    fn find_or_create(&self, tree: &mut Tree, path: &Path) -> io::Result<Node> {
        let changes = self.truncate || self.create || self.create_new;
        let is_contradictory = self.append && self.truncate && !self.create_new;
        if is_contradictory || !self.is_writing() && (changes || !self.read) {
            return Err(ErrorKind::InvalidInput.into());
        }
        if self.create_new {
            return tree.create(path, true);
        }
        let found = if self.truncate { tree.find(path) } else { tree.look_up(path) };
        let node = match found {
            Err(error) if error.kind() == ErrorKind::NotFound && self.create => {
                return tree.create(path, true);
            }
            found => found?,
        };
        if self.is_writing() && !node.is_file() {
            return Err(ErrorKind::IsADirectory.into());
        }
        if self.truncate && node.len() > 0 {
            tree.edit(&node, Edit::Resize(0))?;
        }
        Ok(node)
    }
}

#[cfg(unix)]
impl std::os::unix::fs::OpenOptionsExt for OpenOptions {
    fn mode(&mut self, _: u32) -> &mut Self {
        self
    }

    fn custom_flags(&mut self, _: i32) -> &mut Self {
        self
    }
}

impl File {
    /// Opens a file for reading, or a folder for a sync.
    pub async fn open(path: impl AsRef<Path>) -> io::Result<Self> {
        Self::options().read(true).open(path).await
    }

    /// Creates or empties a file, and opens it for writing.
    pub async fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        Self::options().write(true).create(true).truncate(true).open(path).await
    }

    /// Creates a file that must not exist, and opens it for reading and writing.
    pub async fn create_new(path: impl AsRef<Path>) -> io::Result<Self> {
        Self::options().read(true).write(true).create_new(true).open(path).await
    }

    /// Options that are all off.
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    /// Makes the content of the file durable. This takes the scenario's `disk.sync_latency`.
    pub async fn sync_all(&self) -> io::Result<()> {
        self.disk.sync(&self.node).await
    }

    /// The same as [`Self::sync_all`].
    pub async fn sync_data(&self) -> io::Result<()> {
        self.sync_all().await
    }

    /// Truncates the file, or extends it with zeros.
    pub async fn set_len(&self, length: u64) -> io::Result<()> {
        let edit = Edit::Resize(length.try_into().unwrap_or(usize::MAX));
        self.disk.complete(|tree| self.edit(tree, edit)).await
    }

    /// Its length and kind.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        Ok(Metadata::of(&self.node))
    }

    /// Another handle with the same position.
    pub async fn try_clone(&self) -> io::Result<Self> {
        Ok(Self {
            disk: self.disk.clone(),
            node: self.node.clone(),
            options: self.options.clone(),
            position: Arc::clone(&self.position),
            busy_until: self.busy_until,
        })
    }

    /// Reads at an offset, without moving the position. tokio has no such method.
    pub async fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.read_now(buffer, offset)
    }

    /// Writes at an offset, without moving the position. tokio has no such method.
    pub async fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        self.disk.complete(|tree| self.write_now(tree, bytes, offset)).await
    }

    fn read_now(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        if !self.options.read {
            return Err(io::Error::new(
                ErrorKind::PermissionDenied,
                "the file is not open for reading",
            ));
        }
        self.disk.lock().tree.read(&self.node, offset, buffer)
    }

    fn write_now(&self, tree: &mut Tree, bytes: &[u8], offset: u64) -> io::Result<usize> {
        if !bytes.is_empty() {
            let offset = offset.try_into().unwrap_or(usize::MAX);
            self.edit(tree, Edit::Write { offset, bytes: bytes.into() })?;
        }
        Ok(bytes.len())
    }

    fn edit(&self, tree: &mut Tree, edit: Edit) -> io::Result<()> {
        if !self.options.is_writing() {
            return Err(io::Error::new(
                ErrorKind::PermissionDenied,
                "the file is not open for writing",
            ));
        }
        tree.edit(&self.node, edit)
    }
}

impl fmt::Debug for File {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_struct("File").field("position", &self.position).finish_non_exhaustive()
    }
}

impl AsyncRead for File {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        ready!(self.disk.poll_tick(self.busy_until, cx));
        let length = self.read_now(buffer.initialize_unfilled(), self.position.load(Relaxed))?;
        buffer.advance(length);
        self.position.fetch_add(length as u64, Relaxed);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for File {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.disk.poll_tick(self.busy_until, cx));
        let offset =
            if self.options.append { self.node.len() as u64 } else { self.position.load(Relaxed) };
        let (length, tick) = self.disk.change(|tree| self.write_now(tree, bytes, offset))?;
        self.busy_until = tick;
        self.position.store(offset + length as u64, Relaxed);
        Poll::Ready(Ok(length))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.disk.poll_tick(self.busy_until, cx).map(Ok)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_flush(cx)
    }
}

impl AsyncSeek for File {
    fn start_seek(self: Pin<&mut Self>, to: SeekFrom) -> io::Result<()> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => (self.node.len() as u64).checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.load(Relaxed).checked_add_signed(offset),
        };
        self.position.store(position.ok_or(ErrorKind::InvalidInput)?, Relaxed);
        Ok(())
    }

    fn poll_complete(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<u64>> {
        Poll::Ready(Ok(self.position.load(Relaxed)))
    }
}
