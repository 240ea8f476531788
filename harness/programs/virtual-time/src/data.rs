//! The data of a segment of TCP, as a trace keeps it.

use serde::{Deserialize, Serialize};

/// What is needed to join segments to the messages of programs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Data {
    /// The ports of sender and receiver.
    pub ports: [u16; 2],
    /// The sequence number of its first byte.
    pub number: u32,
    /// Its first bytes.
    pub bytes: Vec<u8>,
}
