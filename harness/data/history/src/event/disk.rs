//! What the disk of a member loses: by damage, and by a power failure. Files are relative to its data folder.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// Why the disk of a member no longer has what it wrote.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Damage {
    /// One bit of a file was flipped.
    FlippedBit {
        /// The file.
        file: SmolStr,
        /// The position of the byte.
        offset: u64,
        /// The number of the bit in it.
        bit: u64,
    },
    /// A file has lost its end.
    Truncated {
        /// The file.
        file: SmolStr,
        /// Its new length.
        offset: u64,
        /// Its former length.
        length: u64,
    },
    /// A sector of a file was replaced.
    Overwritten {
        /// The file.
        file: SmolStr,
        /// The position of the sector.
        offset: u64,
        /// The number of its bytes.
        length: u64,
        /// The file and the offset of the bytes that replaced it; `None` for zeros.
        source: Option<(SmolStr, u64)>,
    },
    /// All files are gone.
    LostDisk,
    /// Syncs have failed. The event has the time of an exit if the process that exited saw the error.
    FailedSyncs,
    /// Syncs have succeeded, and made nothing durable.
    FalseSyncs,
    /// Damage in a result of an earlier release, which has only its words.
    Stored(SmolStr),
}

/// A change that a power failure has taken back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostChange {
    /// When it began, in nanoseconds since the run began.
    pub ns: u64,
    /// What the program had done.
    pub change: DiskChange,
    /// Its file; for a rename or a link, all names that it has changed.
    pub files: Vec<SmolStr>,
    /// Why it was not durable.
    pub reason: LossReason,
    /// How the member came upon the loss afterwards. `None` if it never did, or replaced the file first.
    #[serde(default)]
    pub read: Option<LaterRead>,
}

/// The most direct access of a member to a file that a power failure has changed, and the first one of its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LaterRead {
    /// Nanoseconds since the run began.
    pub ns: u64,
    /// What the member did.
    pub access: FileAccess,
}

/// How a program learns about a file. A later variant is stronger evidence that it depends on the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileAccess {
    /// It lists the folder in which a name has changed.
    Listed,
    /// It finds the file by its name, or opens it for reading, and reads nothing.
    Found,
    /// It maps the file into its memory. Whether it then loads or only stores is unknown.
    Mapped,
    /// It looks for the file in vain.
    Missed,
    /// It reads the file, which may be empty.
    Read,
}

/// What a program does to its files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskChange {
    /// It creates a file or a folder.
    Creation,
    /// It gives a file a further name.
    Link,
    /// It removes a name.
    Removal,
    /// It replaces a name by another one.
    Rename,
    /// It writes to a file.
    Write {
        /// The number of bytes that were lost.
        bytes: u64,
        /// The length of the file.
        length: FileLength,
    },
    /// It truncates or extends a file.
    Resize(FileLength),
    /// It stores into a file through `mmap`.
    Store,
}

/// The length of a file around a power failure, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileLength {
    /// As the program last saw it.
    pub before: u64,
    /// As the power failure has left it.
    pub after: u64,
}

/// Why a change was not durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LossReason {
    /// No sync of its file began afterwards; for a change of names, none of its folder.
    NoSync,
    /// Such a sync began, and has not made it durable.
    Sync(SyncOutcome),
    /// A sync failed at this time, and marked the pages clean.
    DroppedPages {
        /// Nanoseconds since the run began.
        ns: u64,
    },
}

/// What the faults of a disk make of a sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SyncOutcome {
    /// It makes data durable when it finishes.
    Honest,
    /// It succeeds, and makes nothing durable.
    Lying,
    /// It returns an error.
    Failing,
}

impl DiskChange {
    /// Whether it changes a folder, and not the content of a file.
    pub fn is_of_names(self) -> bool {
        matches!(self, Self::Creation | Self::Link | Self::Removal | Self::Rename)
    }
}
