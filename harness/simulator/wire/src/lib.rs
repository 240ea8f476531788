//! Decodes the bytes that real programs send to each other.
//!
//! One decoder has two views: the [`Labeller`] names each segment for timelines, and [`messages`]
//! joins segments for the search of a value.

mod decoder;
mod header_stream;
mod labels;
mod messages;
mod protocol;

pub use decoder::Segment;
pub use labels::{Labelled, Labeller};
pub use messages::{Message, messages};

#[cfg(test)]
mod tests;
