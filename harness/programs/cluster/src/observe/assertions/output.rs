//! The file of one program, in which its processes may overwrite each other's entries.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use memchr::{memchr, memmem, memrchr};

use super::entry::Entry;

/// What precedes an entry. It need not begin a line, because the line may have been another process's.
const KEY: &[u8] = b"{\"antithesis_assert\":";
/// Of a longer file that has grown, only the new part is read. It is full of events, which programs can send at any rate.
const WHOLE_BYTES_MAX: usize = 256 << 10;
const BYTES_MAX: usize = 256 << 20;
/// The number of bytes that are compared at once.
const CHUNK: usize = 256;

#[derive(Default)]
pub(super) struct Output {
    /// The file as it was last read.
    bytes: Vec<u8>,
    /// The offsets at which an entry was ever understood.
    understood: BTreeSet<usize>,
    /// Why it could not be read.
    failure: Option<String>,
}

impl Output {
    /// The entries in the part of the file that has changed since the last call.
    pub fn news(&mut self, path: &Path) -> Vec<Entry> {
        let same = self.refresh(path).inspect_err(|error| self.failure = Some(error.to_string()));
        let Ok(same) = same else { return Vec::new() };
        let from = memrchr(b'\n', &self.bytes[..same]).map_or(0, |end| end + 1);
        let parsed = |(offset, line): (usize, &[u8])| {
            Some((offset, Entry::parse(&String::from_utf8_lossy(line))?))
        };
        let (offsets, entries): (Vec<_>, _) = self.lines(from).filter_map(parsed).unzip();
        self.understood.extend(offsets);
        entries
    }

    /// What was never understood, if anything. A line without its end may have been cut short by a crash.
    pub fn unread(&self) -> Option<String> {
        let is_unread = |(offset, line): &(usize, &[u8])| {
            line.ends_with(b"\n") && !self.understood.contains(offset)
        };
        let first = self.lines(0).find(is_unread).map(|(_, line)| &line[..line.len().min(CHUNK)]);
        self.failure.clone().or(first.map(|line| String::from_utf8_lossy(line).trim().into()))
    }

    /// The offset of each entry from this one on, and the rest of its line behind the key.
    fn lines(&self, from: usize) -> impl Iterator<Item = (usize, &[u8])> {
        memmem::find_iter(&self.bytes[from..], KEY).map(move |offset| {
            let rest = &self.bytes[from + offset + KEY.len()..];
            (from + offset, memchr(b'\n', rest).map_or(rest, |end| &rest[..=end]))
        })
    }

    /// Reads the file again. Returns a number of bytes at its beginning that have not changed.
    fn refresh(&mut self, path: &Path) -> io::Result<usize> {
        let (mut file, before) = (File::open(path)?, self.bytes.len());
        let length = file.metadata()?.len() as usize;
        if length > BYTES_MAX {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        if before > WHOLE_BYTES_MAX && length > before {
            file.seek(SeekFrom::Start(before as u64))?;
            return file.read_to_end(&mut self.bytes).map(|_| before);
        }
        let old = std::mem::take(&mut self.bytes);
        file.read_to_end(&mut self.bytes)?;
        let pairs = old.as_chunks::<CHUNK>().0.iter().zip(self.bytes.as_chunks::<CHUNK>().0);
        Ok(CHUNK * pairs.take_while(|(old, new)| old == new).count())
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::io::Write;

    use super::Output;

    fn line(message: &str) -> String {
        let flags = r#""assert_type":"always","must_hit":true,"hit":true,"condition":true"#;
        format!("{{\"antithesis_assert\":{{\"message\":\"{message}\",{flags}}}}}\n")
    }

    #[test]
    fn entries_are_found_although_processes_overwrite_each_other() {
        let folder = tempfile::tempdir().unwrap();
        let (path, mut output) = (folder.path().join("file"), Output::default());
        let mut check = |file: &mut File, text: &str, expected: Option<&str>| {
            file.write_all(text.as_bytes()).unwrap();
            let news = output.news(&path);
            assert!(expected.is_none_or(|one| news.iter().any(|new| new.message == one)), "{text}");
            output.unread()
        };
        let (mut one, long) = (File::create(&path).unwrap(), "x".repeat(700));
        check(&mut one, &line(&long), Some(&long));
        let mut other = File::create(&path).unwrap();
        check(&mut one, &line("behind a hole"), Some("behind a hole"));
        check(&mut other, &line(&long[10..]), Some(&long[10..]));
        check(&mut other, &line("over another"), Some("over another"));
        let pieces = line("in pieces");
        assert_eq!(check(&mut one, &pieces[..30], None), None);
        assert_eq!(check(&mut one, &pieces[30..], Some("in pieces")), None);
        let unread = check(&mut one, &line("odd").replace("always", "never"), None);
        assert!(unread.unwrap().contains("odd"));
    }
}
