//! The names of the own functions of a program. A sweep stores them, so that another machine can merge it.

use serde::{Deserialize, Serialize};

/// The own functions of a program, in the order of their entries.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Listing {
    /// Words for what counts as its own code.
    pub(super) rule: String,
    pub(super) functions: Vec<Listed>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Listed {
    pub name: String,
    pub bytes: u64,
    /// Its file and its first line.
    pub source: Option<(String, u32)>,
}

impl Listing {
    /// Lists the program at a path, if it is still the one with this id.
    #[cfg(feature = "symbols")]
    pub fn read(path: &str, id: u32) -> Option<Self> {
        // The files with its symbols can be in the same image.
        let (root, path) =
            path.find("/./").map_or(("/", path), |at| (&path[..at], &path[at + 2..]));
        let image = wrack_symbols::Image::open(root.as_ref(), path.as_ref()).ok()?;
        let own = image.own_code().filter(|own| own.id() == id)?;
        let listed = |function: &wrack_symbols::Function| {
            let source = image.source_of(function).map(|source| (source.file, source.line));
            Listed { name: function.plain_name(), bytes: function.size, source }
        };
        Some(Self { functions: own.functions.iter().map(listed).collect(), rule: own.rule })
    }

    /// This build reads no programs.
    #[cfg(not(feature = "symbols"))]
    pub fn read(_: &str, _: u32) -> Option<Self> {
        None
    }
}
