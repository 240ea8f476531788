//! Labels the segments of known protocols by their request or answer: `PUT /v3/kv/put`, `SET k0 7`,
//! `200 OK`. Other segments are labelled by their port.

use wrack_plain_text::text::clip;
use wrack_redaction::{HIDDEN, Redactor};

use crate::decoder::{Decoded, Decoder, Segment};
use crate::protocol::{Reading, readable, text};

/// A label has at least two words, and more as long as they fit.
const LABEL_CHARS: usize = 40;
const TEXT_CHARS_MAX: usize = 160;
/// The number of characters that are shown of an unknown protocol.
const UNKNOWN_CHARS_MAX: usize = 120;

/// A segment in words, without secrets.
pub struct Labelled {
    /// Its request or answer, or its port.
    pub label: String,
    /// The label, and what else is worth showing.
    pub text: String,
}

/// Labels the segments of one run.
pub struct Labeller<'a> {
    decoder: Decoder,
    redactor: &'a Redactor,
}

impl<'a> Labeller<'a> {
    /// Learns from all segments which protocols their ports speak.
    pub fn new<'s>(segments: impl Iterator<Item = Segment<'s>>, redactor: &'a Redactor) -> Self {
        Self { decoder: Decoder::new(segments), redactor }
    }

    /// Takes the segments in the order in which they were sent.
    pub fn label(&mut self, segment: &Segment<'_>) -> Labelled {
        let Decoded { reading, is_confidential } = self.decoder.decode(segment);
        let (_, port) = segment.server();
        match reading {
            Some(reading) if is_confidential => self.by_reading(&without_values(&reading)),
            Some(reading) => self.by_reading(&reading),
            None if is_confidential => self.by_port(port, HIDDEN),
            None => self.by_port(port, &text(segment.bytes)),
        }
    }

    /// Labels a text without a known protocol, such as a datagram.
    pub fn by_port(&self, port: u16, text: &str) -> Labelled {
        let masked = self.redactor.mask_message(text);
        let printable = masked.chars().map(|c| if c.is_ascii_graphic() { c } else { ' ' });
        let beginning = String::from_iter(printable.take(UNKNOWN_CHARS_MAX));
        let label = format!("port {port}");
        Labelled { text: readable(&format!("{label} {beginning}")), label }
    }

    fn by_reading(&self, reading: &Reading) -> Labelled {
        let shown = |text: &str| clip(&readable(&self.redactor.mask_message(text)), TEXT_CHARS_MAX);
        Labelled { label: first_words(&shown(&reading.label)), text: shown(&reading.text()) }
    }
}

/// Only the status of an answer. Values begin with a quote or a bracket.
fn without_values(reading: &Reading) -> Reading {
    let status = reading.label.split(['"', '[']).next().filter(|status| !status.is_empty());
    Reading::new(status.unwrap_or(HIDDEN))
}

fn first_words(text: &str) -> String {
    let ends = text.match_indices(' ').map(|(end, _)| end).chain([text.len()]);
    let fitting = ends.enumerate().take_while(|(index, end)| *index < 2 || *end <= LABEL_CHARS);
    fitting.last().map_or(text, |(_, end)| &text[..end]).into()
}
