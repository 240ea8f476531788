//! Decompresses, decodes and buffers a file, and tracks the line and column.

use std::io::{self, BufRead, Read};

use wrack_history::text::Plain;

use super::Stop;
use super::forms::FORM_BYTES_MAX;
use super::zstd::Frames;

/// Number of bytes that suffice to recognize a format, and the minimum size of the buffer.
const HEAD_BYTES: usize = 1 << 13;
pub const BUFFER_BYTES: usize = 1 << 15;
/// Largest size of a text. A small compressed file can expand to much more.
const TEXT_BYTES_MAX: u64 = 4 << 30;
/// How far the rest of a compressed file is searched for damage after a mistake.
const REST_BYTES_MAX: u64 = 64 << 20;
const GZIP: [u8; 2] = [0x1f, 0x8b];
const ZSTD: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
/// Number of bytes that suffice to recognize compressed files and archives.
const MAGIC_BYTES: u64 = 8;

/// Unsupported compressed files and archives: their first bytes, their type, and how to extract the
/// text.
const PACKED: &[(&[u8], &str, &str)] = &[
    (
        b"\xfd7zXZ\0",
        "the file is compressed with xz",
        "pipe the output of `xz -dc` to `wrack check -`",
    ),
    (
        b"BZh",
        "the file is compressed with bzip2",
        "pipe the output of `bzip2 -dc` to `wrack check -`",
    ),
    (
        b"\x04\x22\x4d\x18",
        "the file is compressed with lz4",
        "pipe the output of `lz4 -dc` to `wrack check -`",
    ),
    (
        b"PK\x03\x04",
        "the file is a zip archive, or a spreadsheet in such a format",
        "unpack it with `unzip`, or save the table as CSV",
    ),
    (b"7z\xbc\xaf\x27\x1c", "the file is a 7z archive", "unpack it with `7z x`"),
    (
        b"JEPSEN",
        "this is the binary file of a Jepsen run",
        "use the history.edn in the same folder, or the folder itself",
    ),
];

/// Errors: a text starts like an unsupported compressed file or archive.
fn packed(head: &[u8]) -> Result<(), Stop> {
    match PACKED.iter().find(|(start, ..)| head.starts_with(start)) {
        Some((_, what, remedy)) => Err(Stop::at(Place::START, *what).suggest(*remedy)),
        None => Ok(()),
    }
}

/// A position in a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The index of the file among the parts of a history, from 0.
    pub file: u32,
    /// From 1.
    pub line: u64,
    /// From 1, in bytes. The type is small because memory holds one position per operation.
    pub column: u32,
}

impl Place {
    pub const START: Self = Self { file: 0, line: 1, column: 1 };

    /// The position after this text.
    pub fn after(self, text: &[u8]) -> Self {
        match memchr::memrchr(b'\n', text) {
            Some(0) => Self { line: self.line + 1, column: small(text.len()), ..self },
            None => Self { column: self.column.saturating_add(small(text.len())), ..self },
            Some(last) => Self {
                file: self.file,
                line: self.line + memchr::memchr_iter(b'\n', text).count() as u64,
                column: small(text.len() - last),
            },
        }
    }
}

/// A number of bytes, limited to the largest `u32`.
pub fn small(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}

/// A text that is read once from start to end.
pub struct Source<'a> {
    from: Box<dyn Read + 'a>,
    compression: Option<&'static str>,
    buffer: Vec<u8>,
    at: usize,
    end: usize,
    /// Number of bytes that were read into the buffer.
    total: u64,
    /// The position of `buffer[at]`.
    place: Place,
}

/// The whole text of a file that can be compressed with gzip or zstd.
///
/// Errors: the reason why it cannot be read, or that it has more than this many mebibytes.
pub fn unpacked_text(from: &mut dyn BufRead, mebibytes_max: u64) -> Result<String, String> {
    let reason = |stop| match stop {
        Stop::Malformed { reason, .. } => reason,
        Stop::Io(error) => error.to_string(),
    };
    let mut source = Source::open(from).map_err(reason)?;
    let mut bytes = Vec::new();
    let read = Read::take(&mut source, (mebibytes_max << 20) + 1).read_to_end(&mut bytes);
    if read.map_err(|error| reason(source.damage(error)))? as u64 > mebibytes_max << 20 {
        return Err(format!("the text is longer than {mebibytes_max} MiB"));
    }
    Ok(String::from_utf8_lossy_owned(bytes))
}

impl<'a> Source<'a> {
    /// Recognizes compression by the first bytes.
    ///
    /// Errors: the file is an archive or has an unsupported compression.
    pub fn open(from: &'a mut dyn BufRead) -> Result<Self, Stop> {
        let mut magic = Vec::new();
        from.take(MAGIC_BYTES).read_to_end(&mut magic).map_err(Stop::Io)?;
        packed(&magic)?;
        let compression = match &magic {
            magic if magic.starts_with(&GZIP) => Some("gzip"),
            magic if magic.starts_with(&ZSTD) => Some("zstd"),
            _ => None,
        };
        let whole = io::Cursor::new(magic).chain(from);
        let from: Box<dyn Read + 'a> = match compression {
            Some("gzip") => Box::new(Plain::new(flate2::bufread::MultiGzDecoder::new(whole))),
            Some(_) => Box::new(Plain::new(Frames::new(whole))),
            None => Box::new(Plain::new(whole)),
        };
        let buffer = vec![0; BUFFER_BYTES];
        Ok(Self { from, compression, buffer, at: 0, end: 0, total: 0, place: Place::START })
    }

    /// Sets the index of the file among the parts of a history. Call it before reading.
    pub fn number(&mut self, file: u32) {
        self.place.file = file;
    }

    /// The position of the next byte.
    pub fn place(&self) -> Place {
        self.place
    }

    /// The first bytes of the text. Call it before reading.
    pub fn head(&mut self) -> Result<&[u8], Stop> {
        while self.end < HEAD_BYTES && self.fill_more().map_err(Stop::Io)? {}
        Ok(&self.buffer[..self.end])
    }

    /// The next buffered bytes; empty at the end.
    pub fn chunk(&mut self) -> Result<&[u8], Stop> {
        self.fill_buf().map_err(Stop::Io)
    }

    /// Reads the next line with its line end, and returns its position; `None` at the end.
    pub fn line(&mut self, line: &mut Vec<u8>) -> Result<Option<Place>, Stop> {
        let place = self.place;
        line.clear();
        let chunk = self.chunk()?;
        // Nearly all lines, without a second search for the line end.
        if let Some(end) = memchr::memchr(b'\n', chunk) {
            line.extend_from_slice(&chunk[..=end]);
            self.at += end + 1;
            self.place = Place { line: place.line + 1, column: 1, ..place };
            return Ok(Some(place));
        }
        let mut limited = Read::take(&mut *self, FORM_BYTES_MAX as u64);
        if limited.read_until(b'\n', line).map_err(Stop::Io)? == 0 {
            return Ok(None);
        }
        match line.len() {
            FORM_BYTES_MAX => Err(Stop::at(place, "this line is longer than 16 MiB")),
            _ => Ok(Some(place)),
        }
    }

    /// Converts an error of reading. Errors in compressed data mean that the file is damaged.
    pub fn damage(&self, error: io::Error) -> Stop {
        use io::ErrorKind::{InvalidData, InvalidInput, Other, UnexpectedEof};
        match self.compression {
            _ if self.total > TEXT_BYTES_MAX => {
                Stop::at(self.place, "the text is longer than 4 GiB")
            }
            Some(name)
                if matches!(error.kind(), InvalidData | InvalidInput | Other | UnexpectedEof) =>
            {
                Stop::at(
                    self.place,
                    format!("the {name} data after this position is damaged: {error}"),
                )
            }
            // The decoder of the text reports this error.
            None if error.kind() == InvalidData => Stop::at(self.place, error.to_string()),
            _ => Stop::Io(error),
        }
    }

    /// Reads compressed data to its end, where the checksum is. Damaged data can look like a mistake
    /// in the text before.
    pub(crate) fn check_rest(&mut self) -> Result<(), Stop> {
        match self.compression.map(|_| io::copy(&mut self.take(REST_BYTES_MAX), &mut io::sink())) {
            Some(Err(error)) => Err(self.damage(error)),
            _ => Ok(()),
        }
    }

    /// Errors: the decompressed text is itself a compressed file or an archive.
    pub(crate) fn check_packed(&mut self) -> Result<(), Stop> {
        let head = self.head()?;
        if head.starts_with(&GZIP) || head.starts_with(&ZSTD) {
            let remedy = "decompress it once with `gzip -dc` or `zstd -dc`";
            return Err(Stop::at(Place::START, "the file is compressed twice").suggest(remedy));
        }
        if head.get(257..262) == Some(b"ustar") {
            let reason = "the file is a tar archive";
            return Err(Stop::at(Place::START, reason).suggest("unpack it with `tar -xf`"));
        }
        packed(head)
    }

    /// Reads more bytes into the buffer; `false` at the end.
    fn fill_more(&mut self) -> io::Result<bool> {
        loop {
            match self.from.read(&mut self.buffer[self.end..]) {
                Ok(_) if self.total > TEXT_BYTES_MAX => {
                    return Err(io::ErrorKind::FileTooLarge.into());
                }
                Ok(count) => {
                    self.end += count;
                    self.total += count as u64;
                    return Ok(count > 0);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
    }
}

impl BufRead for Source<'_> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.at == self.end {
            (self.at, self.end) = (0, 0);
            self.fill_more()?;
        }
        Ok(&self.buffer[self.at..self.end])
    }

    fn consume(&mut self, count: usize) {
        self.place = self.place.after(&self.buffer[self.at..self.at + count]);
        self.at += count;
    }
}

impl Read for Source<'_> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let chunk = self.fill_buf()?;
        let count = chunk.len().min(to.len());
        to[..count].copy_from_slice(&chunk[..count]);
        self.consume(count);
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use super::*;

    fn read(bytes: &[u8]) -> Result<String, Stop> {
        let mut from = bytes;
        let mut source = Source::open(&mut from)?;
        let mut text = String::new();
        match source.read_to_string(&mut text) {
            Ok(_) => Ok(text),
            Err(error) => Err(source.damage(error)),
        }
    }

    #[test]
    fn compressed_text_is_read_as_if_it_were_plain() {
        let text = "one\ntwo\n".repeat(20_000);
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(text.as_bytes()).unwrap();
        let gzip = gzip.finish().unwrap();
        let zstd = compress_to_vec(text.as_bytes(), CompressionLevel::Fastest);
        for bytes in [text.as_bytes(), &gzip, &zstd] {
            assert!(read(bytes).unwrap() == text);
        }
        assert_eq!(read(b"").unwrap(), "");
    }

    #[test]
    fn truncated_compressed_data_is_refused_with_its_position() {
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(b"one\ntwo").unwrap();
        let gzip = gzip.finish().unwrap();
        let zstd = compress_to_vec(&b"one\ntwo"[..], CompressionLevel::Fastest);
        for bytes in [gzip, zstd] {
            let cut = &bytes[..bytes.len() - 3];
            assert!(matches!(read(cut), Err(Stop::Malformed { .. })), "{:?}", read(cut));
        }
    }

    #[test]
    fn places_are_counted_in_lines_and_bytes() {
        let place = |line, column| Place { file: 0, line, column };
        assert_eq!(Place::START.after(b"ab"), place(1, 3));
        assert_eq!(Place::START.after(b"ab\n\nc"), place(3, 2));
    }
}
