//! Reads stored files, and says what is wrong with them.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use wrack_history::text;

/// Why stored data cannot be used.
#[derive(Debug)]
pub enum Error {
    /// A text file cannot be read. If it is not text, the error is `InvalidData` with line and column.
    Text(PathBuf, io::Error),
    /// Another file or folder cannot be read or written, for this reason.
    File(PathBuf, String),
    /// The content is invalid, of an unknown version, or out of date. The message names the file.
    Invalid(String),
    /// Two shards have different results for the same seed.
    Nondeterministic(String),
}

impl Error {
    pub(crate) fn file(path: &Path, reason: impl ToString) -> Self {
        Self::File(path.into(), reason.to_string())
    }

    /// `what` is the content that the file should have.
    pub(crate) fn json(path: &Path, what: &str, error: &serde_json::Error) -> Self {
        let place = format!("{}:{}:{}", path.display(), error.line(), error.column());
        Self::Invalid(format!("{place}: this version of Wrack cannot read the {what}: {error}"))
    }
}

/// Reads UTF-8 or UTF-16, with any line endings.
pub(crate) fn read_text(path: &Path) -> Result<String, Error> {
    let decode = |bytes: Vec<u8>| {
        text::decode(&bytes).map_err(|error| io::Error::new(ErrorKind::InvalidData, error))
    };
    std::fs::read(path).and_then(decode).map_err(|error| Error::Text(path.into(), error))
}

pub(crate) fn verify_format(path: &Path, found: u32, known: u32) -> Result<(), Error> {
    if found == known {
        return Ok(());
    }
    let message = format!("format {found} is unknown: this version reads format {known}");
    Err(Error::Invalid(format!("{}: {message}", path.display())))
}
