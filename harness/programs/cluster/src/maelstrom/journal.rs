//! A file with all messages: those to programs when they arrive, all others when a program writes them.
//!
//! ```text
//! {"ns":1203000,"message":{"src":"n2","dest":"n1","body":{"type":"gossip"}}}
//! ```

use std::cell::{Cell, RefCell};
use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::path::Path;

use wrack_redaction::Redactor;

/// The file in the folder of the programs.
const NAME: &str = "messages.jsonl";
/// The file takes no further messages beyond this size.
const BYTES_MAX: usize = 100_000_000;

/// Writes the file; a default one writes nothing.
#[derive(Default)]
pub(crate) struct Journal {
    file: RefCell<Option<BufWriter<File>>>,
    size: Cell<usize>,
    redactor: Redactor,
}

impl Journal {
    pub fn create(folder: &Path, redactor: Redactor) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        let file = BufWriter::new(File::create(folder.join(NAME))?);
        Ok(Self { file: RefCell::new(Some(file)), size: Cell::default(), redactor })
    }

    /// Adds a message, which is one line of JSON.
    pub fn add(&self, at_ns: u64, message: &str) {
        let mut file = self.file.borrow_mut();
        let Some(open) = file.as_mut() else { return };
        let message = self.redactor.mask_json(message);
        self.size.update(|size| size + message.len());
        let is_full = self.size.get() > BYTES_MAX;
        let written = match is_full {
            true => writeln!(open, r#"{{"ns":{at_ns},"left_out":"all further messages"}}"#),
            false => writeln!(open, r#"{{"ns":{at_ns},"message":{message}}}"#),
        };
        if is_full || written.is_err() {
            *file = None;
        }
    }
}
