//! The files of a sweep about the functions of its programs: their names, and `coverage.lcov`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

#[cfg(feature = "systems")]
use wrack_cluster::launcher::read_listing;
use wrack_plain_text::human::document;
use wrack_runner::coverage::{CoverageTally, Listing, Summary};

use crate::exit::Failure;
use crate::output::{self, Kind};

const LCOV: &str = "coverage.lcov";

/// Writes the files, and returns the summary with its text.
pub fn finish(
    folder: &Path,
    tally: &CoverageTally,
    is_verbose: bool,
) -> Result<(Summary, String), Failure> {
    let listings = keep_listings(&[], folder, tally)?;
    let summary = Summary::new(tally, &listings);
    let mut lines = summary.lines(is_verbose);
    let lcov = wrack_runner::coverage::lcov(tally, &listings);
    let path = folder.join(LCOV);
    if !lcov.is_empty() {
        output::write(&path, Kind::Coverage, lcov)?;
        lines.push(format!("all functions (an inlined call enters none): {}", path.display()));
    } else if !is_verbose {
        // Programs without debug information are mostly other people's servers.
        lines.clear();
    } else if !listings.is_empty() {
        lines.push(format!("an inlined call enters no function; {LCOV} needs debug information"));
    }
    Ok((summary, document(lines)))
}

/// Stores the listing of each program in a folder, unless it is there. It comes from one of the
/// shards, or else from the program.
pub fn keep_listings(
    shards: &[PathBuf],
    folder: &Path,
    tally: &CoverageTally,
) -> Result<BTreeMap<u32, Listing>, Failure> {
    let mut listings = BTreeMap::new();
    for (id, program) in &tally.programs {
        let file = format!("functions/{id:08x}.json");
        let stored =
            |folder: &Path| serde_json::from_slice(&fs::read(folder.join(&file)).ok()?).ok();
        if let Some(listing) = stored(folder) {
            listings.insert(*id, listing);
            continue;
        }
        let read = || program.paths.iter().find_map(|path| read_listing(path, *id));
        if let Some(listing) = shards.iter().find_map(|shard| stored(shard)).or_else(read) {
            output::write_with(&folder.join(&file), Kind::Functions, |to| {
                Ok(serde_json::to_writer(to, &listing)?)
            })?;
            listings.insert(*id, listing);
        }
    }
    Ok(listings)
}

/// A build without support for real programs can only merge the listings that shards have stored.
#[cfg(not(feature = "systems"))]
fn read_listing(_path: &str, _id: u32) -> Option<Listing> {
    None
}
