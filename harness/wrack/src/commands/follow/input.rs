//! The text of a history as it arrives. A thread reads it, so that a pause can be noticed.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use crate::commands::now;
use crate::exit::Failure;
use crate::source::STANDARD_INPUT;

const CHUNK_BYTES: usize = 1 << 16;
/// The limit for the text of any recorded history.
const TEXT_BYTES_MAX: u64 = 4 << 30;
/// A writer that is silent for this time has written all that it has.
const PAUSE: Duration = Duration::from_millis(200);
/// How long a writer that never pauses can delay a verdict.
const PATIENCE: Duration = Duration::from_secs(1);

/// A file or a pipe.
pub struct Input {
    name: String,
    chunks: Receiver<io::Result<Vec<u8>>>,
    text: Vec<u8>,
    /// The length of `text` after the last [`gather`](Self::gather).
    gathered: usize,
    /// Whether all text is there already, so that reading never waits for a writer.
    is_file: bool,
    has_ended: bool,
    /// If set, a pipe seems to end at a pause, and at this time at the latest.
    deadline: Option<Instant>,
}

impl Input {
    pub fn open(path: &Path) -> Result<Self, Failure> {
        let name = path.display().to_string();
        let from: Box<dyn Read + Send> = match name.as_str() {
            STANDARD_INPUT => Box::new(io::stdin()),
            _ => Box::new(File::open(path).map_err(|error| Failure::file(&name, error))?),
        };
        let mut from = from.take(TEXT_BYTES_MAX + 1);
        // The channel has no bound, so that a long check does not block the writer.
        let (sender, chunks) = channel();
        #[expect(clippy::disallowed_methods, reason = "the thread only waits for input")]
        std::thread::spawn(move || {
            let mut buffer = vec![0; CHUNK_BYTES];
            loop {
                let chunk = match from.read(&mut buffer) {
                    Ok(0) => break,
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                    read => read.map(|count| buffer[..count].to_vec()),
                };
                if sender.send(chunk).is_err() {
                    break;
                }
            }
        });
        let is_file = name != STANDARD_INPUT && path.is_file();
        Ok(Self {
            name,
            chunks,
            text: Vec::new(),
            gathered: 0,
            is_file,
            has_ended: false,
            deadline: None,
        })
    }

    /// All text so far.
    pub fn text(&self) -> &[u8] {
        &self.text
    }

    /// The text up to its last line break.
    pub fn lines(&self) -> &[u8] {
        let end = self.text.iter().rposition(|byte| *byte == b'\n');
        &self.text[..end.map_or(0, |end| end + 1)]
    }

    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Waits for the first line that is not blank, and returns all text so far.
    pub fn first_line(&mut self) -> Result<&[u8], Failure> {
        while self.lines().trim_ascii().is_empty() && self.text.len() < CHUNK_BYTES {
            if !self.receive()? {
                break;
            }
        }
        Ok(&self.text)
    }

    /// Waits for new text, and takes more until a pause.
    ///
    /// The last check took the time `cost`. The next one waits, so that checks take a fifth of the time.
    pub fn gather(&mut self, cost: Duration) -> Result<(), Failure> {
        self.deadline = None;
        if self.gathered == self.text.len() {
            self.receive()?;
        }
        let earliest = now() + 4 * cost;
        self.deadline = Some(earliest + PATIENCE);
        while self.receive()? || !self.has_ended && now() < earliest {}
        self.gathered = self.text.len();
        Ok(())
    }

    /// Appends the next chunk; `false` at the end, and if a deadline is set also at a pause.
    fn receive(&mut self) -> Result<bool, Failure> {
        let chunk = match self.deadline.filter(|_| !self.is_file) {
            None => self.chunks.recv().map_err(RecvTimeoutError::from),
            Some(deadline) if now() >= deadline => Err(RecvTimeoutError::Timeout),
            Some(_) => self.chunks.recv_timeout(PAUSE),
        };
        self.has_ended |= matches!(chunk, Err(RecvTimeoutError::Disconnected));
        let Ok(chunk) = chunk else { return Ok(false) };
        self.text.extend_from_slice(&chunk.map_err(|error| Failure::file(&self.name, error))?);
        if self.text.len() as u64 > TEXT_BYTES_MAX {
            let (name, limit) = (&self.name, TEXT_BYTES_MAX >> 30);
            return Err(Failure::input(format!("{name}: the text is longer than {limit} GiB")));
        }
        Ok(true)
    }
}
