//! The names of the own functions of a program. A sweep stores them, so that another machine can merge it.

use serde::{Deserialize, Serialize};

/// The own functions of a program, in the order of their entries.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Listing {
    /// Words for what counts as its own code.
    pub rule: String,
    pub functions: Vec<Listed>,
}

/// A function of a [`Listing`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Listed {
    /// Its demangled name.
    pub name: String,
    /// The size of its machine code.
    pub bytes: u64,
    /// Its file and its first line.
    pub source: Option<(String, u32)>,
}
