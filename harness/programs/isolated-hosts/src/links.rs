//! Follows symbolic links within a folder that is the root for somebody else.

use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

/// As many as Linux follows.
const LINKS_MAX: usize = 40;

/// The place below `root` that a path means if that folder is the root. The result has no symbolic link below it, and need not
/// exist.
///
/// Errors: the links lead in a circle.
pub fn resolve(root: &Path, path: &Path) -> io::Result<PathBuf> {
    let (mut place, mut depth, mut links) = (root.to_owned(), 0, 0);
    let mut left = names_backwards(path);
    while let Some(name) = left.pop() {
        if name == ".." {
            depth -= usize::from(depth > 0 && place.pop());
            continue;
        }
        place.push(name);
        let Ok(target) = fs::read_link(&place) else {
            depth += 1;
            continue;
        };
        links += 1;
        if links > LINKS_MAX {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "its links lead in a circle"));
        }
        place.pop();
        if target.has_root() {
            (place, depth) = (root.to_owned(), 0);
        }
        left.extend(names_backwards(&target));
    }
    Ok(place)
}

fn names_backwards(path: &Path) -> Vec<OsString> {
    let is_name = |part: &Component| matches!(part, Component::Normal(_) | Component::ParentDir);
    path.components().rev().filter(is_name).map(|part| part.as_os_str().into()).collect()
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::symlink;

    use super::resolve;

    #[test]
    fn links_end_at_the_root() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path();
        std::fs::create_dir(root.join("var")).unwrap();
        for (link, target) in [("var/run", "/run"), ("up", "../../var/./run"), ("o", "/o")] {
            symlink(target, root.join(link)).unwrap();
        }
        let check = |path: &str, expected: &str| {
            assert_eq!(resolve(root, path.as_ref()).unwrap(), root.join(expected));
        };
        check("/var/run/a", "run/a");
        check("up/../etc", "etc");
        check("../none/../../up", "run");
        assert!(resolve(root, "o/a".as_ref()).is_err());
    }
}
