//! Compares the disk with a naive oracle, which copies the whole file system after each step.

mod calibration;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use proptest::collection::vec;
use proptest::prelude::*;
use rustix::fs::{FallocateFlags, fallocate, fstat};
use tempfile::TempDir;
use wrack_history::duration::SECOND;
use wrack_history::setting::Delay;
use wrack_sim::chance::{Purpose, Stream};
use wrack_sim::world::{DiskFault, DiskTrouble, TailChance};

use super::{Disk, Edit, Entry, Inode, JIFFY_NS, NameChange, Scope, Sync, Verb, WHOLE, tree};
use crate::DiskModel::{self, Linux, Posix};

const NAMES: [&str; 7] = ["a", "b", "c", "d", "e", "d/a", "d/e"];
const NOTHING: TailChance = TailChance { lucky_per_million: 0, torn_per_million: 0 };
const ANYTHING: TailChance = TailChance { lucky_per_million: 900_000, torn_per_million: 500_000 };

#[derive(Clone, Debug)]
enum Step {
    Create(&'static str),
    MakeFolder(&'static str),
    Link(&'static str, &'static str),
    Rename(&'static str, &'static str),
    Remove(&'static str),
    /// Without an offset, it appends.
    Write(&'static str, Option<u64>, u64),
    Store(&'static str, u64),
    Resize(&'static str, u64),
    Allocate(&'static str, u64),
    Punch(&'static str, u64, u64),
    Sync(&'static str),
    SyncData(&'static str, Range<u64>),
}

#[derive(Clone, Default)]
struct Copy {
    names: BTreeMap<PathBuf, Inode>,
    files: BTreeMap<Inode, Vec<u8>>,
}

impl Copy {
    fn of(root: &Path) -> Self {
        let (mut copy, mut folders) = (Self::default(), vec![PathBuf::new()]);
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(root.join(&folder)).unwrap().map(Result::unwrap) {
                let (name, file) = (folder.join(entry.file_name()), entry.metadata().unwrap());
                folders.extend(file.is_dir().then(|| name.clone()));
                copy.files.extend(fs::read(entry.path()).ok().map(|bytes| (file.ino(), bytes)));
                copy.names.insert(name, file.ino());
            }
        }
        copy
    }

    fn bytes(&self, name: impl AsRef<Path>) -> Option<&Vec<u8>> {
        self.files.get(self.names.get(name.as_ref())?)
    }
}

struct Bench {
    root: TempDir,
    disk: Disk,
    /// The time between two steps.
    step_ns: u64,
    /// The oracle: a copy after each step, and positions among these.
    copies: Vec<Copy>,
    synced: BTreeMap<Inode, usize>,
    touched: BTreeMap<Inode, usize>,
    committed: usize,
    /// The ends of punched holes, which can become lengths.
    hole_ends: BTreeSet<(Inode, usize)>,
}

impl Bench {
    /// The files `a` and `b` and the folder `d` are durable.
    fn new(model: DiskModel, seed: u64) -> Self {
        let root = tempfile::tempdir_in("/dev/shm").unwrap();
        fs::write(root.path().join("a"), [200; 9_000]).unwrap();
        fs::write(root.path().join("b"), [201; 10]).unwrap();
        fs::create_dir(root.path().join("d")).unwrap();
        let mut disk = Disk::new(Stream::new(seed, Purpose::Disk, 0, 0));
        disk.mount(root.path().into(), model).unwrap();
        disk.begin(0);
        let (copies, (synced, touched, committed)) = (vec![Copy::of(root.path())], <_>::default());
        Self {
            root,
            disk,
            step_ns: JIFFY_NS,
            copies,
            synced,
            touched,
            committed,
            hole_ends: BTreeSet::new(),
        }
    }

    fn now(&self) -> u64 {
        self.copies.len() as u64 * self.step_ns
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    fn inode(&self, name: &str) -> Option<Inode> {
        fs::metadata(self.path(name)).ok().map(|file| file.ino())
    }

    fn run(&mut self, steps: &[Step]) -> &mut Self {
        for step in steps {
            // A step that cannot be done does nothing.
            let _ = self.try_step(step);
            self.copies.push(Copy::of(self.root.path()));
        }
        self
    }

    fn try_step(&mut self, step: &Step) -> Option<()> {
        let (root, byte) = (self.root.path().to_owned(), self.copies.len() as u8);
        let at = |name: &str| root.join(name);
        match *step {
            Step::Create(name) => {
                self.change(Verb::Creation, &[name], || File::create_new(at(name)).is_ok())
            }
            Step::MakeFolder(name) => {
                self.change(Verb::Creation, &[name], || fs::create_dir(at(name)).is_ok())
            }
            Step::Link(old, new) => {
                self.change(Verb::Link, &[new], || fs::hard_link(at(old), at(new)).is_ok())
            }
            Step::Rename(old, new) => {
                self.change(Verb::Rename, &[old, new], || fs::rename(at(old), at(new)).is_ok())
            }
            Step::Remove(name) => self.change(Verb::Removal, &[name], || {
                fs::remove_file(at(name)).or_else(|_| fs::remove_dir(at(name))).is_ok()
            }),
            Step::Write(name, offset, length) => {
                let start = offset.unwrap_or(fs::metadata(at(name)).ok()?.len());
                let write = |file: &File| file.write_all_at(&vec![byte; length as usize], start);
                self.edit(name, Edit::Write(start..start + length), |file| write(file).unwrap())
            }
            Step::Resize(name, length) => {
                self.edit(name, Edit::Resize(length), |file| file.set_len(length).unwrap())
            }
            Step::Allocate(name, end) => {
                let grows = end > fs::metadata(at(name)).ok()?.len();
                let edit = if grows { Edit::Resize(end) } else { Edit::Reserve(end) };
                self.edit(name, edit, |file| {
                    fallocate(file, FallocateFlags::empty(), 0, end).unwrap()
                })
            }
            Step::Punch(name, start, length) => {
                self.hole_ends.insert((self.inode(name)?, (start + length) as usize));
                let mode = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
                let punch = |file: &File| fallocate(file, mode, start, length).unwrap();
                self.edit(name, Edit::Punch(start..start + length), punch)
            }
            Step::SyncData(name, ref bytes) => {
                let scope = Scope::File {
                    inode: self.inode(name)?,
                    bytes: bytes.clone(),
                    is_data_only: true,
                };
                let sync =
                    self.disk.begin_sync(vec![scope], &Delay::constant(0), &mut <_>::default());
                self.disk.finish_sync(&sync, None).ok()
            }
            Step::Store(name, offset) => {
                let file = tree::open(&at(name)).ok()?;
                self.disk.map(&file, &fstat(&file).unwrap());
                file.write_all_at(&[byte], offset.checked_rem(file.metadata().ok()?.len())?).ok()
            }
            Step::Sync(name) => {
                let (inode, sync) = (self.inode(name)?, self.begin_sync(name, WHOLE)?);
                self.synced.insert(inode, self.copies.len());
                self.committed = self.committed.max(self.touched.get(&inode).copied().unwrap_or(0));
                self.disk.finish_sync(&sync, None).ok()
            }
        }
    }

    fn begin_sync(&mut self, name: &str, bytes: Range<u64>) -> Option<Sync> {
        let scope = Scope::File { inode: self.inode(name)?, bytes, is_data_only: false };
        Some(self.disk.begin_sync(vec![scope], &Delay::constant(0), &mut <_>::default()))
    }

    fn edit(&mut self, name: &str, edit: Edit, execute: impl FnOnce(&File)) -> Option<()> {
        let file = tree::open(&self.path(name)).ok()?;
        let stat = fstat(&file).unwrap();
        let prepared = self.disk.prepare(&file, &stat, edit).unwrap();
        execute(&file);
        self.disk.record(prepared, self.now());
        self.touched.insert(stat.st_ino, self.copies.len());
        Some(())
    }

    fn change(&mut self, verb: Verb, names: &[&str], execute: impl FnOnce() -> bool) -> Option<()> {
        let entry = |name: &&str| {
            let (folder, own) = name.split_once('/').unwrap_or(("", name));
            let (folder, before) = (self.inode(folder)?, self.inode(name));
            Some(Entry { folder, name: own.into(), before, after: None })
        };
        let mut entries: Vec<_> = names.iter().map(entry).collect::<Option<_>>()?;
        let (last, is_folder) = (names[names.len() - 1], self.path(names[0]).is_dir());
        let remains = File::open(self.path(last)).ok().and_then(|file| {
            let stat = fstat(&file).unwrap();
            let is_last = stat.st_nlink == 1 || self.path(last).is_dir();
            is_last.then(|| self.disk.prepare_removal(file, &stat).unwrap())
        });
        (execute() && self.inode(last) != entries[names.len() - 1].before).then_some(())?;
        for (entry, name) in entries.iter_mut().zip(names) {
            entry.after = self.inode(name);
            let inodes = [Some(entry.folder), entry.before, entry.after].into_iter().flatten();
            self.touched.extend(inodes.map(|inode| (inode, self.copies.len())));
        }
        remains.into_iter().for_each(|remains| self.disk.note_removal(remains));
        let moves_folder = is_folder && entries[0].folder != entries[names.len() - 1].folder;
        self.disk.change_names(NameChange { verb, entries, moves_folder }, self.now());
        Some(())
    }

    fn cut_power(&mut self, tail: TailChance) -> Copy {
        self.disk.cut_power(tail, 100 * SECOND).unwrap();
        Copy::of(self.root.path())
    }

    /// Whether a file can have these bytes: its length and each sector are those of some moment
    /// since its last sync.
    fn permits(&self, inode: Inode, bytes: Option<&Vec<u8>>) -> bool {
        let since = self.synced.get(&inode).copied().unwrap_or(0);
        let versions =
            Vec::from_iter(self.copies[since..].iter().flat_map(|it| it.files.get(&inode)));
        let Some(bytes) = bytes else { return versions.is_empty() };
        let is_whole = self.disk.model() == Linux
            && bytes.len() % 4_096 != 0
            && !self.hole_ends.contains(&(inode, bytes.len()));
        let had_sector = |(place, sector): (usize, &[u8])| {
            let byte =
                |old: &[u8], offset: usize| old.get(512 * place + offset).map_or(0, |it| *it);
            versions.iter().any(|old| (0..sector.len()).all(|at| sector[at] == byte(old, at)))
        };
        versions.iter().any(|old| old.len() <= bytes.len())
            && versions.iter().any(|old| old.len() >= bytes.len())
            && (!is_whole || versions.iter().any(|old| old.len() == bytes.len()))
            && (self.disk.model() == Linux && self.was_cut(inode, since)
                || bytes.chunks(512).enumerate().all(had_sector))
            && (0..bytes.len())
                .step_by(37)
                .all(|at| versions.iter().any(|old| old.get(at).map_or(0, |it| *it) == bytes[at]))
    }

    /// A cut can persist without the earlier writes to the rest of its last sector.
    fn was_cut(&self, inode: Inode, since: usize) -> bool {
        !self.copies[since..].iter().flat_map(|it| it.files.get(&inode)).map(Vec::len).is_sorted()
    }
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let name = || prop::sample::select(&NAMES[..]);
    let file = || prop_oneof![3 => prop::sample::select(&NAMES[..2]), 1 => name()];
    let step = prop_oneof![
        2 => name().prop_map(Step::Create),
        1 => name().prop_map(Step::MakeFolder),
        1 => (file(), name()).prop_map(|(old, new)| Step::Link(old, new)),
        3 => (name(), name()).prop_map(|(old, new)| Step::Rename(old, new)),
        1 => name().prop_map(Step::Remove),
        5 => (file(), prop::option::of(0..12_000_u64), 1..6_000_u64)
            .prop_map(|(name, offset, length)| Step::Write(name, offset, length)),
        1 => (file(), 0..12_000_u64).prop_map(|(name, offset)| Step::Store(name, offset)),
        1 => (file(), 0..12_000_u64).prop_map(|(name, length)| Step::Resize(name, length)),
        1 => (file(), 0..12_000_u64, 1..9_000_u64)
            .prop_map(|(name, offset, length)| Step::Punch(name, offset, length)),
        2 => prop_oneof![file(), Just("")].prop_map(Step::Sync),
    ];
    vec(step, 1..16)
}

proptest! {
    #[test]
    fn linux_leaves_the_names_of_one_moment_and_all_that_was_synced(steps in steps(), seed: u64) {
        let mut bench = Bench::new(Linux, seed);
        let left = bench.run(&steps).cut_power(ANYTHING);
        let is_source = |copy: &Copy| {
            copy.names.keys().eq(left.names.keys())
                && copy.names.iter().all(|(name, inode)| bench.permits(*inode, left.bytes(name)))
        };
        prop_assert!(bench.copies[bench.committed..].iter().any(is_source));
    }

    #[test]
    fn at_worst_linux_keeps_only_the_names_that_a_sync_committed(steps in steps(), seed: u64) {
        let steps = Vec::from_iter(steps.into_iter().filter(|it| !matches!(it, Step::Store(..))));
        let mut bench = Bench::new(Linux, seed);
        let left = bench.run(&steps).cut_power(NOTHING);
        prop_assert!(bench.copies[bench.committed].names.keys().eq(left.names.keys()));
    }

    #[test]
    fn posix_leaves_each_name_as_it_was_since_the_sync_of_its_folder(steps in steps(), seed: u64) {
        let mut bench = Bench::new(Posix, seed);
        let left = bench.run(&steps).cut_power(ANYTHING);
        let since = bench.synced.get(&bench.inode("").unwrap()).copied().unwrap_or(0);
        for name in NAMES[..5].iter().map(Path::new) {
            let is_source = |copy: &Copy| match copy.names.get(name) {
                Some(inode) => left.names.contains_key(name) && bench.permits(*inode, left.bytes(name)),
                None => !left.names.contains_key(name),
            };
            prop_assert!(bench.copies[since..].iter().any(is_source), "{name:?}");
        }
    }
}

/// All that 200 seeds leave of a file, each as its runs of equal bytes: `200x4096 1x10`.
fn outcomes(model: DiskModel, name: &str, act: impl Fn(&mut Bench)) -> Vec<String> {
    let outcome = |seed| {
        let mut bench = Bench::new(model, seed);
        act(&mut bench);
        let left = bench.cut_power(TailChance { torn_per_million: 0, ..ANYTHING });
        let Some(bytes) = left.bytes(name) else { return "missing".into() };
        let runs = bytes.chunk_by(|one, other| one == other);
        Vec::from_iter(runs.map(|run| format!("{}x{}", run[0], run.len()))).join(" ")
    };
    (0..200).map(outcome).collect::<BTreeSet<_>>().into_iter().collect()
}

#[track_caller]
fn check(model: DiskModel, steps: &[Step], name: &str, expected: &[&str]) {
    assert_eq!(outcomes(model, name, |bench| _ = bench.run(steps)), expected);
}

#[test]
fn without_tears_linux_keeps_a_length_without_its_data_only_after_a_commit() {
    let steps = [Step::Write("b", None, 5)];
    check(Linux, &steps, "b", &["201x10", "201x10 1x5"]);
    check(Posix, &steps, "b", &["201x10", "201x10 0x5", "201x10 1x5"]);
    let steps = [Step::Write("b", None, 5), Step::Write("a", None, 5), Step::Sync("a")];
    check(Linux, &steps, "b", &["201x10", "201x10 0x5", "201x10 1x5"]);
}

#[test]
fn fdatasync_commits_names_for_a_filled_hole_but_not_for_an_overwrite() {
    let steps = |offset| {
        [
            Step::Resize("a", 20_000),
            Step::Sync("a"),
            Step::Remove("b"),
            Step::Write("a", Some(offset), 5),
            Step::SyncData("a", WHOLE),
        ]
    };
    check(Linux, &steps(15_000), "b", &["missing"]);
    check(Linux, &steps(10_000), "b", &["201x10", "missing"]);
}

#[test]
fn overwritten_pages_persist_in_any_order() {
    let steps = [Step::Write("a", Some(4_095), 2)];
    let all =
        ["200x4095 1x1 200x4904", "200x4095 1x2 200x4903", "200x4096 1x1 200x4903", "200x9000"];
    check(Linux, &steps, "a", &all);
}

#[test]
fn a_rename_does_not_sync_data() {
    let mut steps = vec![Step::Create("c"), Step::Write("c", None, 5), Step::Rename("c", "b")];
    check(Linux, &steps, "b", &["", "201x10", "2x5"]);
    steps.insert(2, Step::Sync("c"));
    check(Linux, &steps, "b", &["201x10", "2x5"]);
    steps.push(Step::Sync(""));
    check(Posix, &steps, "b", &["2x5"]);
}

#[test]
fn only_linux_keeps_the_name_of_a_new_file_that_was_synced() {
    let steps = [Step::Create("c"), Step::Write("c", None, 5), Step::Sync("c")];
    check(Linux, &steps, "c", &["2x5"]);
    check(Posix, &steps, "c", &["2x5", "missing"]);
}

#[test]
fn linux_does_not_mix_what_a_truncation_separates() {
    check(Linux, &[Step::Resize("b", 0), Step::Write("b", None, 5)], "b", &["", "201x10", "2x5"]);
}

#[test]
fn a_sync_covers_its_bytes_as_they_were_when_it_began() {
    let act = |bench: &mut Bench| {
        bench.run(&[Step::Write("a", Some(8_999), 1), Step::Write("a", Some(0), 1)]);
        let sync = bench.begin_sync("a", 0..1).unwrap();
        bench.run(&[Step::Write("a", Some(0), 1)]).disk.finish_sync(&sync, None).unwrap();
    };
    let all = ["2x1 200x8998 1x1", "2x1 200x8999", "3x1 200x8998 1x1", "3x1 200x8999"];
    assert_eq!(outcomes(Linux, "a", act), all);
}

#[test]
fn after_a_failed_sync_only_another_write_makes_a_page_durable() {
    let fail = |bench: &mut Bench| {
        let error = DiskFault { id: 0, per_million: 1_000_000, trouble: DiskTrouble::Error };
        bench.disk.set_trouble(0, Some(error));
        bench.run(&[Step::Write("b", Some(0), 5), Step::Sync("b")]).disk.set_trouble(0, None);
        assert_eq!(fs::read(bench.path("b")).unwrap()[0], 1);
    };
    let then = |steps: &[Step]| {
        outcomes(Linux, "b", |bench| {
            fail(bench);
            bench.disk.pass_time(10 * SECOND);
            bench.run(steps);
        })
    };
    assert_eq!(then(&[Step::Sync("b")]), ["201x10"]);
    // The page may have been evicted before the write.
    assert_eq!(
        then(&[Step::Write("b", Some(9), 1), Step::Sync("b")]),
        ["1x5 201x4 3x1", "201x9 3x1"]
    );
}

#[test]
fn linux_writes_back_by_itself() {
    let after = |seconds: u64| {
        outcomes(Linux, "b", |bench| {
            bench.run(&[Step::Store("b", 0)]);
            (1..=seconds).for_each(|second| bench.disk.pass_time(second * SECOND));
        })
    };
    assert_eq!(after(29), ["1x1 201x9", "201x10"]);
    assert_eq!(after(36), ["1x1 201x9"]);
}
