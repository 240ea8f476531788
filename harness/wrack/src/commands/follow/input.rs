//! The text of a history as it arrives. A thread reads it, so that a pause can be noticed.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::{Duration, Instant};

use crate::commands::now;
use crate::exit::Failure;
use crate::source::STANDARD_INPUT;

const CHUNK_BYTES: usize = 1 << 16;
/// The longest text that is kept while it is read event by event.
const KEPT_BYTES_MAX: usize = 4 << 20;
/// A writer that is silent for this time has written all that it has.
const PAUSE: Duration = Duration::from_millis(200);
/// How long a writer that never pauses can delay a verdict.
const PATIENCE: Duration = Duration::from_secs(1);

/// A file or a pipe.
pub struct Input {
    name: String,
    chunks: Receiver<io::Result<Vec<u8>>>,
    text: Vec<u8>,
    /// The number of bytes of `text` that [`Read`] has returned.
    read: usize,
    /// The length of `text` after the last [`gather`](Self::gather).
    gathered: usize,
    /// Whether all text is there already, so that reading never waits for a writer.
    is_file: bool,
    is_kept: bool,
    has_ended: bool,
    /// If set, a pipe seems to end at a pause, and at this time at the latest.
    deadline: Option<Instant>,
}

impl Input {
    pub fn open(path: &Path) -> Result<Self, Failure> {
        let name = path.display().to_string();
        let mut from: Box<dyn Read + Send> = match name.as_str() {
            STANDARD_INPUT => Box::new(io::stdin()),
            _ => Box::new(File::open(path).map_err(|error| Failure::file(&name, error))?),
        };
        let (sender, chunks) = sync_channel(16);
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
        let (text, read, gathered, has_ended, deadline) = Default::default();
        Ok(Self { name, chunks, text, read, gathered, is_file, is_kept: true, has_ended, deadline })
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// All text so far, if it [is kept](Self::is_kept).
    pub fn text(&self) -> &[u8] {
        &self.text
    }

    /// The text up to its last line break.
    pub fn lines(&self) -> &[u8] {
        let end = self.text.iter().rposition(|byte| *byte == b'\n');
        &self.text[..end.map_or(0, |end| end + 1)]
    }

    pub fn is_kept(&self) -> bool {
        self.is_kept
    }

    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Waits for the first line that is not blank, and returns all text so far.
    pub fn first_line(&mut self) -> Result<&[u8], Failure> {
        while self.lines().trim_ascii().is_empty() && self.text.len() < CHUNK_BYTES {
            if !self.receive().map_err(|error| Failure::file(&self.name, error))? {
                break;
            }
        }
        Ok(&self.text)
    }

    /// From now on, a pipe seems to end at its next pause, or soon.
    pub fn hurry(&mut self) {
        self.deadline = Some(now() + PATIENCE);
    }

    /// Waits for new text, and takes more until a pause; `false` if there is more than `bytes_max`.
    /// The last check took the time `cost`. The next one waits, so that checks take a fifth of the time.
    pub fn gather(&mut self, cost: Duration, bytes_max: usize) -> Result<bool, Failure> {
        let mut gather = || {
            self.deadline = None;
            if self.gathered == self.text.len() {
                self.receive()?;
            }
            let earliest = now() + 4 * cost;
            self.deadline = Some(earliest + PATIENCE);
            while self.text.len() <= bytes_max
                && (self.receive()? || !self.has_ended && now() < earliest)
            {}
            self.gathered = self.text.len();
            io::Result::Ok(self.gathered <= bytes_max)
        };
        gather().map_err(|error| Failure::file(&self.name, error))
    }

    /// Appends the next chunk; `false` at the end, and if a deadline is set also at a pause.
    fn receive(&mut self) -> io::Result<bool> {
        let chunk = match self.deadline.filter(|_| !self.is_file) {
            None => self.chunks.recv().map_err(RecvTimeoutError::from),
            Some(deadline) if now() >= deadline => Err(RecvTimeoutError::Timeout),
            Some(_) => self.chunks.recv_timeout(PAUSE),
        };
        self.has_ended |= matches!(chunk, Err(RecvTimeoutError::Disconnected));
        let Ok(chunk) = chunk else { return Ok(false) };
        self.text.extend_from_slice(&chunk?);
        Ok(true)
    }
}

impl Read for Input {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        if self.read == self.text.len() {
            self.is_kept &= self.text.len() <= KEPT_BYTES_MAX;
            if !self.is_kept {
                self.text.clear();
                self.read = 0;
            }
            self.receive()?;
        }
        let count = (&self.text[self.read..]).read(to)?;
        self.read += count;
        Ok(count)
    }
}
