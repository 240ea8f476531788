//! Files and folders as a program sees them. Each change is also recorded, until a sync makes it durable.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::io::{self, ErrorKind};
use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use wrack_history::event::{DiskChange, FileAccess, LaterRead, LossReason, LostChange};

/// A file beyond this size is taken for a full disk, so that a seek far ahead cannot exhaust the memory.
const FILE_BYTES_MAX: usize = 1 << 30;

/// A file or a folder, whatever its names are. It lives as long as a name, an open file or a change refers to it.
#[derive(Clone)]
pub(super) struct Node(Arc<Mutex<Inode>>);

#[derive(Default)]
pub(super) struct Inode {
    pub is_file: bool,
    pub modified_ns: u64,
    pub bytes: Vec<u8>,
    pub durable_bytes: Vec<u8>,
    pub edits: Vec<Change<Edit>>,
    pub names: BTreeMap<OsString, Node>,
    pub durable_names: BTreeMap<OsString, Node>,
}

/// A change that is not durable yet.
pub(super) struct Change<T> {
    /// Its position among all changes of the disk.
    pub number: u64,
    pub ns: u64,
    pub reason: LossReason,
    pub what: T,
}

pub(super) enum Edit {
    Write { offset: usize, bytes: Vec<u8> },
    Resize(usize),
}

/// A change of names that happens as a whole.
pub(super) struct Naming {
    pub kind: DiskChange,
    pub entries: Vec<Entry>,
}

/// What a name in a folder refers to from now on.
pub(super) struct Entry {
    pub folder: Node,
    pub path: PathBuf,
    pub node: Option<Node>,
}

/// What a power failure has taken back, and the file if its content has changed.
pub(super) struct Loss {
    pub change: LostChange,
    pub file: Option<Node>,
}

#[derive(Default)]
pub(super) struct Tree {
    pub root: Node,
    pub now_ns: u64,
    pub wall_ns: u64,
    pub next_number: u64,
    pub namings: Vec<Change<Naming>>,
    /// The files that have edits.
    pub dirty: Vec<Node>,
    pub losses: Vec<Loss>,
    pub spare_bytes: Option<usize>,
    pub refusals: u64,
}

impl Default for Node {
    /// An empty folder.
    fn default() -> Self {
        Self::new(Inode::default())
    }
}

impl PartialEq for Node {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Node {
    pub fn new(inode: Inode) -> Self {
        Self(Arc::new(Mutex::new(inode)))
    }

    pub fn lock(&self) -> MutexGuard<'_, Inode> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn is_file(&self) -> bool {
        self.lock().is_file
    }

    pub fn len(&self) -> usize {
        self.lock().bytes.len()
    }
}

impl Edit {
    pub fn apply(&self, file: &mut Vec<u8>) {
        match self {
            Self::Write { offset, bytes } => {
                let end = offset + bytes.len();
                file.resize(file.len().max(end), 0);
                file[*offset..end].copy_from_slice(bytes);
            }
            Self::Resize(length) => file.resize(*length, 0),
        }
    }
}

impl Entry {
    pub fn name(&self) -> &OsStr {
        self.path.file_name().expect("the root has no entry")
    }

    pub fn apply(&self, names: &mut BTreeMap<OsString, Node>) {
        match &self.node {
            Some(node) => names.insert(self.name().into(), node.clone()),
            None => names.remove(self.name()),
        };
    }
}

/// The path from the root, which is also the working folder of a host.
pub(super) fn absolute(path: &Path) -> PathBuf {
    let mut absolute = PathBuf::from("/");
    for component in path.components() {
        match component {
            Component::Normal(name) => absolute.push(name),
            Component::ParentDir => _ = absolute.pop(),
            _ => {}
        }
    }
    absolute
}

impl Tree {
    pub fn find(&self, path: &Path) -> io::Result<Node> {
        let mut node = self.root.clone();
        for name in absolute(path).iter().skip(1) {
            if node.is_file() {
                return Err(ErrorKind::NotADirectory.into());
            }
            let next = node.lock().names.get(name).cloned();
            node = next.ok_or(ErrorKind::NotFound)?;
        }
        Ok(node)
    }

    /// Like [`Self::find`], for a program that learns from the result.
    pub fn look_up(&mut self, path: &Path) -> io::Result<Node> {
        let found = self.find(path);
        let access = if found.is_ok() { FileAccess::Found } else { FileAccess::Missed };
        let path = absolute(path);
        self.note_access(access, |loss| {
            loss.change.files.iter().any(|file| path.starts_with(file.as_str()))
        });
        found
    }

    pub fn list(&mut self, path: &Path) -> io::Result<Vec<(OsString, Node)>> {
        let folder = self.look_up(path)?;
        if folder.is_file() {
            return Err(ErrorKind::NotADirectory.into());
        }
        let path = absolute(path);
        let is_inside = |loss: &Loss| {
            loss.change.files.iter().any(|file| Path::new(file).parent() == Some(&path))
        };
        self.note_access(FileAccess::Listed, is_inside);
        Ok(folder.lock().names.clone().into_iter().collect())
    }

    pub fn read(&mut self, file: &Node, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        if !file.is_file() {
            return Err(ErrorKind::IsADirectory.into());
        }
        self.note_access(FileAccess::Read, |loss| loss.file.as_ref() == Some(file));
        let inode = file.lock();
        let rest =
            inode.bytes.get(usize::try_from(offset).unwrap_or(usize::MAX)..).unwrap_or_default();
        let length = rest.len().min(buffer.len());
        buffer[..length].copy_from_slice(&rest[..length]);
        Ok(length)
    }

    fn note_access(&mut self, access: FileAccess, is_affected: impl Fn(&Loss) -> bool) {
        for loss in &mut self.losses {
            if loss.change.read.is_none_or(|earlier| earlier.access < access) && is_affected(loss) {
                loss.change.read = Some(LaterRead { ns: self.now_ns, access });
            }
        }
    }

    pub fn edit(&mut self, file: &Node, edit: Edit) -> io::Result<()> {
        let end = match &edit {
            Edit::Write { offset, bytes } => offset.saturating_add(bytes.len()),
            Edit::Resize(length) => *length,
        };
        let growth = end.saturating_sub(file.len());
        if end > FILE_BYTES_MAX || self.spare_bytes.is_some_and(|spare| growth > spare) {
            self.refusals += 1;
            return Err(ErrorKind::StorageFull.into());
        }
        self.spare_bytes = self.spare_bytes.map(|spare| spare - growth);
        let mut inode = file.lock();
        edit.apply(&mut inode.bytes);
        inode.modified_ns = self.wall_ns;
        if inode.edits.is_empty() {
            self.dirty.push(file.clone());
        }
        inode.edits.push(self.number(edit));
        Ok(())
    }

    pub fn create(&mut self, path: &Path, is_file: bool) -> io::Result<Node> {
        let node = Node::new(Inode { is_file, modified_ns: self.wall_ns, ..Inode::default() });
        self.add_name(DiskChange::Creation, path, &node).map(|()| node)
    }

    pub fn link(&mut self, original: &Path, link: &Path) -> io::Result<()> {
        let file = self.find(original)?;
        if !file.is_file() {
            return Err(ErrorKind::PermissionDenied.into());
        }
        self.add_name(DiskChange::Link, link, &file)
    }

    fn add_name(&mut self, kind: DiskChange, path: &Path, node: &Node) -> io::Result<()> {
        if self.find(path).is_ok() {
            return Err(ErrorKind::AlreadyExists.into());
        }
        let entry = self.entry(path, Some(node.clone()))?;
        self.change_names(kind, vec![entry]);
        Ok(())
    }

    pub fn remove(&mut self, path: &Path, is_file: bool) -> io::Result<()> {
        check_removal(&self.find(path)?, is_file)?;
        let entry = self.entry(path, None)?;
        self.change_names(DiskChange::Removal, vec![entry]);
        Ok(())
    }

    pub fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let old = self.entry(from, None)?;
        let mut new = self.entry(to, None)?;
        let node = self.find(from)?;
        let replaced = self.find(to).ok();
        if replaced.as_ref() == Some(&node) {
            return Ok(());
        }
        if new.path.starts_with(&old.path) {
            return Err(ErrorKind::InvalidInput.into());
        }
        if old.path.starts_with(&new.path) {
            return Err(ErrorKind::DirectoryNotEmpty.into());
        }
        if let Some(replaced) = replaced {
            check_removal(&replaced, node.is_file())?;
            // For explanations: a file that is rewritten as a whole has been unsynced since its first unsynced version.
            let since_ns = replaced.lock().edits.first().map(|edit| edit.ns);
            if let Some((edit, since_ns)) = node.lock().edits.first_mut().zip(since_ns) {
                edit.ns = edit.ns.min(since_ns);
            }
        }
        new.node = Some(node);
        self.change_names(DiskChange::Rename, vec![old, new]);
        Ok(())
    }

    fn entry(&self, path: &Path, node: Option<Node>) -> io::Result<Entry> {
        let path = absolute(path);
        let folder = self.find(path.parent().ok_or(ErrorKind::ResourceBusy)?)?;
        if folder.is_file() {
            return Err(ErrorKind::NotADirectory.into());
        }
        Ok(Entry { folder, path, node })
    }

    fn change_names(&mut self, kind: DiskChange, entries: Vec<Entry>) {
        for entry in &entries {
            entry.apply(&mut entry.folder.lock().names);
        }
        let change = self.number(Naming { kind, entries });
        self.namings.push(change);
    }

    fn number<T>(&mut self, what: T) -> Change<T> {
        self.next_number += 1;
        Change { number: self.next_number - 1, ns: self.now_ns, reason: LossReason::NoSync, what }
    }
}

/// Checks that a call for files, or one for folders, may remove this node.
fn check_removal(node: &Node, is_file: bool) -> io::Result<()> {
    let inode = node.lock();
    match (is_file, inode.is_file) {
        (true, false) => Err(ErrorKind::IsADirectory.into()),
        (false, true) => Err(ErrorKind::NotADirectory.into()),
        _ if !inode.names.is_empty() => Err(ErrorKind::DirectoryNotEmpty.into()),
        _ => Ok(()),
    }
}
