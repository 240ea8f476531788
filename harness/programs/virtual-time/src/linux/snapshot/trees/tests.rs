//! The oracle of a rollback: a plain description of the folder must be the same as before.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, symlink};
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};

use proptest::collection::vec;
use proptest::prelude::*;

use super::Tree;
use crate::linux::snapshot::descriptions::handle;

const NAMES: [&str; 6] = ["a", "b", "c", "a/d", "a/e", "b/d"];

/// A kind of change, two names and a number.
type Change = (u8, usize, usize, u8);

fn changes() -> impl Strategy<Value = Vec<Change>> {
    vec((0..10_u8, 0..NAMES.len(), 0..NAMES.len(), any::<u8>()), 0..25)
}

fn apply(root: &Path, changes: &[Change]) {
    for &(kind, one, other, number) in changes {
        let [one, other] = [one, other].map(|name| root.join(NAMES[name]));
        let open = || File::options().write(true).create(true).truncate(false).open(&one);
        let _ = match kind {
            0..=2 => {
                open().and_then(|file| file.write_all_at(&[number; 9], 100 * u64::from(number)))
            }
            3 => open().and_then(|file| file.set_len(50 * u64::from(number))),
            4 => fs::create_dir(&one),
            5 => fs::rename(&one, &other),
            6 => fs::remove_file(&one).or_else(|_| fs::remove_dir_all(&one)),
            7 => fs::hard_link(&one, &other),
            8 => symlink(format!("/nowhere/{number}"), &one),
            _ => {
                fs::set_permissions(&one, Permissions::from_mode(0o700 | u32::from(number & 0o77)))
            }
        };
    }
}

/// All but inodes, and the names of the files in the order of those.
fn describe(root: &Path) -> (Vec<String>, Vec<PathBuf>) {
    let (mut lines, mut files, mut paths) = (Vec::new(), Vec::new(), vec![root.to_owned()]);
    while let Some(path) = paths.pop() {
        let it = path.symlink_metadata().unwrap();
        let facts = (it.mode(), it.nlink(), it.blocks(), it.modified().unwrap());
        lines.push(format!(
            "{path:?} {facts:?} {:?} {:?}",
            fs::read_link(&path).ok(),
            fs::read(&path).ok()
        ));
        paths.extend(fs::read_dir(&path).into_iter().flatten().map(|entry| entry.unwrap().path()));
        files.extend(it.is_file().then_some((it.ino(), path)));
    }
    lines.sort();
    files.sort();
    (lines, files.into_iter().map(|(_, path)| path).collect())
}

fn check(folder: &Path, runs: &[Vec<Change>]) {
    let tree = Tree::save(handle(folder).unwrap(), <_>::default(), true).unwrap();
    let wanted = describe(folder);
    for run in runs {
        apply(folder, run);
        tree.roll_back().unwrap();
        assert_eq!(describe(folder), wanted);
    }
}

#[test]
fn two_names_of_a_file_of_any_kind_are_one_file_again() {
    let kinds: [fn(&Path); 3] = [
        |path| fs::write(path, "text").unwrap(),
        |path| symlink("/nowhere", path).unwrap(),
        |path| drop(UnixListener::bind(path).unwrap()),
    ];
    let (remove_first, remove_second, rename_first) = ((6, 0, 0, 0), (6, 1, 0, 0), (5, 0, 2, 0));
    for create in kinds {
        for change in [remove_first, remove_second, rename_first] {
            let folder = tempfile::tempdir_in("/dev/shm").unwrap();
            let [first, second] = [0, 1].map(|name| folder.path().join(NAMES[name]));
            create(&first);
            fs::hard_link(first, second).unwrap();
            check(folder.path(), &[vec![change], vec![change]]);
        }
    }
}

#[test]
fn files_keep_their_order_after_a_late_one_has_replaced_an_early_one() {
    let folder = tempfile::tempdir_in("/dev/shm").unwrap();
    let (write, rename) = (|name| (0, name, 0, 0), (5, 2, 0, 0));
    apply(folder.path(), &[0, 1, 2].map(write));
    check(folder.path(), &[vec![rename, write(2)]]);
}

proptest! {
    #[test]
    fn each_rollback_brings_back_the_same_folder(before in changes(), runs in vec(changes(), 2)) {
        let folder = tempfile::tempdir_in("/dev/shm").unwrap();
        apply(folder.path(), &before);
        check(folder.path(), &runs);
    }
}
