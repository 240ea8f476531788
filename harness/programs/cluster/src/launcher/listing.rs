//! Lists the functions of a program, for the coverage report of a sweep.

use wrack_runner::coverage::{Listed, Listing};
use wrack_symbols::{Function, Image};

/// Lists the program at a path, if it is still the program with this id.
pub fn read_listing(path: &str, id: u32) -> Option<Listing> {
    // The files with its symbols can be in the same container image.
    let (root, path) = path.find("/./").map_or(("/", path), |at| (&path[..at], &path[at + 2..]));
    let image = Image::open(root.as_ref(), path.as_ref()).ok()?;
    let own = image.own_code().filter(|own| own.id() == id)?;
    let listed = |function: &Function| {
        let source = image.source_of(function).map(|source| (source.file, source.line));
        Listed { name: function.plain_name(), bytes: function.size, source }
    };
    Some(Listing { functions: own.functions.iter().map(listed).collect(), rule: own.rule })
}
