//! The standard error of a program: a file that the program writes, and that Wrack reads meanwhile.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Take};
use std::path::PathBuf;

use wrack_scenario::Secrets;

/// What a program logs after so many bytes is only in the file.
const FOLLOWED_MAX: u64 = 32 << 20;
/// The number of lines that a message quotes.
const QUOTED: usize = 5;

/// The file loses its secrets when this is dropped.
pub(super) struct Log {
    path: PathBuf,
    secrets: Secrets,
    unread: BufReader<Take<File>>,
    /// The beginning of a line.
    line: Vec<u8>,
}

impl Log {
    /// Continues a log, and returns the file into which the program writes.
    pub fn open(path: PathBuf, secrets: Secrets) -> io::Result<(Self, File)> {
        let errors = File::options().create(true).append(true).open(&path)?;
        let mut file = File::open(&path)?;
        file.seek(SeekFrom::End(0))?;
        let unread = BufReader::new(file.take(FOLLOWED_MAX));
        Ok((Self { path, secrets, unread, line: Vec::new() }, errors))
    }

    /// The next line, if there is a whole one.
    pub fn line(&mut self) -> Option<String> {
        self.unread.read_until(b'\n', &mut self.line).ok()?;
        self.line.pop_if(|last| *last == b'\n')?;
        let line = std::mem::take(&mut self.line);
        Some(String::from_utf8_lossy(line.trim_ascii_end()).into())
    }

    /// Says what the last lines are.
    pub fn ending(&self) -> String {
        let log = self.masked(&fs::read(&self.path).unwrap_or_default());
        let lines: Vec<&str> = log.lines().filter(|line| !line.trim().is_empty()).collect();
        match &lines[lines.len().saturating_sub(QUOTED)..] {
            [] => "its standard error is empty".into(),
            last => format!("its standard error ends with: {}", last.join(" | ")),
        }
    }

    fn masked(&self, text: &[u8]) -> String {
        self.secrets.mask(&String::from_utf8_lossy(text))
    }
}

impl Drop for Log {
    fn drop(&mut self) {
        let log = fs::read(&self.path).unwrap_or_default();
        let masked = self.masked(&log);
        if masked != String::from_utf8_lossy(&log) {
            let _ = fs::write(&self.path, masked);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn a_line_is_read_once_it_is_whole_and_not_again_after_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Log::open(folder.path().join("n1.log"), Secrets::default()).unwrap();
        let (mut log, mut errors) = open();
        errors.write_all(b"one\r\ntw").unwrap();
        assert_eq!([log.line(), log.line()], [Some("one".into()), None]);
        errors.write_all(b"o\n").unwrap();
        assert_eq!([log.line(), log.line()], [Some("two".into()), None]);

        let (mut log, mut errors) = open();
        errors.write_all(b"three\n").unwrap();
        assert_eq!(log.line().unwrap(), "three");
        assert_eq!(log.ending(), "its standard error ends with: one | two | three");
    }
}
