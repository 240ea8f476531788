//! Follows the header blocks in one direction of an HTTP/2 connection. Source: RFC 7541.
//!
//! A block refers to the fields of earlier ones by their distance from the newest. So the table can
//! be followed from any frame on, if blank entries stand for the fields before it.

use std::collections::BTreeMap;

use loona_hpack::Decoder;

use crate::protocol::Frame;
use crate::protocol::http2::{self, END_HEADERS, HEADER_BYTES, PREFACE};

/// Adds a field without name and value to the table.
const BLANK_ENTRY: [u8; 3] = [0x40, 0, 0];
/// So many of these fill a table of the default size.
const BLANK_ENTRIES: usize = 128;
/// A segment that is further behind belongs to a new connection between the same ports.
const BEHIND_BYTES_MAX: usize = 1 << 24;

#[derive(Default)]
pub(crate) struct HeaderStream {
    /// `None` until a segment begins with a frame.
    reader: Option<FrameReader>,
    /// The labels by sequence number, for the segments that TCP sends again.
    labels: BTreeMap<u32, String>,
}

struct FrameReader {
    table: Decoder<'static>,
    /// The sequence number at which the next frame begins.
    frame_start: u32,
    /// The bytes from there on.
    buffer: Vec<u8>,
    /// The fragments of a block that goes on in further frames.
    block: Vec<u8>,
}

impl HeaderStream {
    /// The request or status in the blocks that this segment completes.
    pub fn label(&mut self, number: u32, bytes: &[u8]) -> Option<String> {
        if let Some(label) = self.labels.get(&number) {
            return Some(label.clone());
        }
        // The bytes of a gap may have changed the table.
        self.reader.take_if(|reader| reader.overlap(number) > BEHIND_BYTES_MAX);
        if self.reader.is_none() && http2::read(bytes).is_some() {
            let preface = if bytes.starts_with(PREFACE) { PREFACE.len() } else { 0 };
            self.reader = Some(FrameReader::new(number.wrapping_add(preface as u32)));
        }
        let mut reader = self.reader.take()?;
        let fields = reader.read(number, bytes)?;
        self.reader = Some(reader);
        let label = http2::label(&fields)?;
        self.labels.insert(number, label.clone());
        Some(label)
    }
}

impl FrameReader {
    fn new(frame_start: u32) -> Self {
        let mut table = Decoder::new();
        table.decode(&BLANK_ENTRY.repeat(BLANK_ENTRIES)).expect("these are valid fields");
        Self { table, frame_start, buffer: Vec::new(), block: Vec::new() }
    }

    /// How many bytes from this sequence number on were read or skipped. After a gap, it wraps around.
    fn overlap(&self, number: u32) -> usize {
        self.frame_start.wrapping_add(self.buffer.len() as u32).wrapping_sub(number) as usize
    }

    /// The fields of the blocks that these bytes complete; `None` if they are malformed.
    fn read(&mut self, number: u32, bytes: &[u8]) -> Option<Vec<http2::Field>> {
        self.buffer.extend(bytes.get(self.overlap(number)..).unwrap_or_default());
        let mut fields = Vec::new();
        while let Some(header) = self.buffer.get(..HEADER_BYTES) {
            let size = HEADER_BYTES + http2::body_size(header)?;
            if http2::has_fields(header) {
                let Some(body) = self.buffer.get(HEADER_BYTES..size) else { break };
                self.block.extend(http2::fragment(&Frame { header, body })?);
                if header[4] & END_HEADERS != 0 {
                    fields.extend(self.table.decode(&std::mem::take(&mut self.block)).ok()?);
                }
            }
            self.buffer.drain(..size.min(self.buffer.len()));
            self.frame_start = self.frame_start.wrapping_add(size as u32);
        }
        Some(fields)
    }
}
