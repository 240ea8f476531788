//! Decompresses zstd files.

use std::io::{self, BufRead, Read};

use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

/// Reads all frames of a file in order. The format allows several frames (RFC 8878, section 3).
pub struct Frames<R> {
    from: R,
    /// The decoder of the current frame. A new decoder behaves like one whose frame is finished.
    frame: FrameDecoder,
}

impl<R: BufRead> Frames<R> {
    /// Nothing is read yet.
    pub fn new(from: R) -> Self {
        Self { from, frame: FrameDecoder::new() }
    }

    fn begin_next(&mut self) -> io::Result<()> {
        use FrameDecoderError::ReadFrameHeaderError as Header;
        match self.frame.init(&mut self.from) {
            Err(Header(ReadFrameHeaderError::SkipFrame { length, .. })) => {
                io::copy(&mut self.from.by_ref().take(length.into()), &mut io::sink()).map(drop)
            }
            begun => begun.map_err(io::Error::other),
        }
    }

    fn check_sum(&self) -> io::Result<()> {
        let (found, expected) =
            (self.frame.get_calculated_checksum(), self.frame.get_checksum_from_data());
        match expected.is_none() || expected == found {
            true => Ok(()),
            false => Err(io::Error::other("the checksum does not match")),
        }
    }
}

impl<R: BufRead> Read for Frames<R> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        while self.frame.can_collect() == 0 {
            if !self.frame.is_finished() {
                let one = BlockDecodingStrategy::UptoBlocks(1);
                self.frame.decode_blocks(&mut self.from, one).map_err(io::Error::other)?;
                continue;
            }
            self.check_sum()?;
            if self.from.fill_buf()?.is_empty() {
                return Ok(0);
            }
            self.begin_next()?;
        }
        self.frame.read(to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A frame from the program `zstd`, with a checksum.
    const SAMPLE: &[u8] = include_bytes!("../tests/data/queue-c4-n1000-ok.jsonl.zst");

    fn read(bytes: &[u8]) -> io::Result<String> {
        let mut text = String::new();
        Frames::new(bytes).read_to_string(&mut text)?;
        Ok(text)
    }

    #[test]
    fn frames_follow_each_other_and_some_are_skipped() {
        let once = read(SAMPLE).unwrap();
        let skipped = [&[0x50, 0x2a, 0x4d, 0x18, 3, 0, 0, 0], &b"abc"[..]].concat();
        let twice = read(&[SAMPLE, &skipped, SAMPLE, &skipped].concat()).unwrap();
        assert!(once.lines().count() == 1_000 && twice == once.repeat(2));
    }

    #[test]
    fn what_is_damaged_is_an_error() {
        for place in [SAMPLE.len() / 2, SAMPLE.len() - 1] {
            let mut damaged = SAMPLE.to_vec();
            damaged[place] ^= 1;
            assert!(read(&damaged).is_err(), "at {place}");
        }
        assert!(read(&SAMPLE[..SAMPLE.len() - 1]).is_err());
        assert!(read(&[SAMPLE, b"more"].concat()).is_err());
    }
}
