//! Finds the file into which the symbols of a program were moved.
//!
//! Source: the manual of GDB, "Debugging Information in Separate Files"; dwz(1).

use std::path::{Path, PathBuf};

use object::Object;

use crate::elf::Elf;

const FOLDER: &str = "/usr/lib/debug";

/// The file that has `path` for a process whose root is the folder `root`.
pub fn below(root: &Path, path: &Path) -> PathBuf {
    root.join(path.strip_prefix("/").unwrap_or(path))
}

/// The debug file of the program at `path`, and its own path. One of another build is passed over.
pub fn of(program: &Elf, root: &Path, path: &Path) -> Option<(Elf, PathBuf)> {
    let link = program.file.gnu_debuglink().ok().flatten();
    let mut candidates = Vec::from_iter(program.build_id().and_then(path_of_id));
    if let (Some((name, _)), Some(folder)) = (link, path.parent()) {
        let folders = [folder.into(), folder.join(".debug"), below(FOLDER.as_ref(), folder)];
        candidates.extend(folders.map(|folder| folder.join(&*String::from_utf8_lossy(name))));
    }
    let belongs = |file: &Elf| match program.build_id() {
        Some(id) => file.build_id() == Some(id),
        None => link.is_some_and(|(_, sum)| checksum(file) == sum),
    };
    candidates.into_iter().filter(|candidate| candidate != path).find_map(|candidate| {
        Some((Elf::open(&below(root, &candidate)).ok().filter(belongs)?, candidate))
    })
}

/// The file with what the debug information at `path` shares with that of other programs.
pub(crate) fn supplement_of(debug: &Elf, root: &Path, path: &Path) -> Option<Elf> {
    let (name, id) = debug.file.gnu_debugaltlink().ok()??;
    let named = path.parent()?.join(&*String::from_utf8_lossy(name));
    let open = |path: PathBuf| Elf::open(&below(root, &path)).ok();
    let files = [named].into_iter().chain(path_of_id(id)).filter_map(open);
    files.into_iter().find(|file| file.build_id() == Some(id))
}

fn path_of_id(id: &[u8]) -> Option<PathBuf> {
    let (first, rest) = id.split_first()?;
    let rest: String = rest.iter().map(|byte| format!("{byte:02x}")).collect();
    Some(format!("{FOLDER}/.build-id/{first:02x}/{rest}.debug").into())
}

fn checksum(file: &Elf) -> u32 {
    let mut sum = flate2::Crc::new();
    sum.update(file.file.data());
    sum.sum()
}
