//! Reads programs of real compilers: one in C, compared with binutils, and etcd for Go.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;
use wrack_symbols::{Frame, Function, Image};

const STORE: &str = "#include <unistd.h>
static inline __attribute__((always_inline)) int flush(int file) {
    return fsync(file) + 1;
}
__attribute__((noinline)) int save(int file) {
    return 3 * flush(file);
}
int main(int count, char **words) { return save(count) > 7; }
";

/// A folder with the program `store`, after a script that builds it.
fn built(script: &str) -> TempDir {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("store.c"), STORE).unwrap();
    let status = Command::new("sh").args(["-ec", script]).current_dir(&folder).status().unwrap();
    assert!(status.success(), "{script}");
    folder
}

fn open(path: &Path) -> Image {
    Image::open("/".as_ref(), path).unwrap()
}

fn function(image: &Image, suffix: &str) -> Function {
    image.functions().into_iter().find(|it| it.name().ends_with(suffix)).expect(suffix)
}

/// `flush store.c:3`
fn words(frame: &Frame) -> String {
    let source = frame.source.as_ref();
    let place = source.map(|it| format!(" {}:{}", it.file.rsplit('/').next().unwrap(), it.line));
    format!("{}{}", frame.function, place.unwrap_or_default())
}

/// The frames at each byte of a function.
fn stacks(image: &Image, suffix: &str) -> Vec<Vec<String>> {
    let Function { entry, size, .. } = function(image, suffix);
    (entry..entry + size).map(|at| image.frames(at).iter().map(words).collect()).collect()
}

fn etcd() -> Option<PathBuf> {
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&folders).map(|it| it.join("etcd")).find(|it| it.exists());
    if found.is_none() {
        wrack_skip::skip("etcd is not installed (package etcd-server)");
    }
    found
}

#[test]
fn frames_are_those_of_binutils() {
    let folder = built("cc -g -O2 -o store store.c");
    let path = folder.path().join("store");
    let image = open(&path);
    let Function { entry, size, .. } = function(&image, "save");
    for (address, stack) in (entry..entry + size).zip(stacks(&image, "save")) {
        let mut command = Command::new("addr2line");
        let output = command.arg("-fise").arg(&path).arg(format!("{address:#x}")).output().unwrap();
        let lines: Vec<_> = str::from_utf8(&output.stdout).unwrap().lines().collect();
        assert_eq!(stack, Vec::from_iter(lines.chunks(2).map(|frame| frame.join(" "))));
    }
}

#[test]
fn a_debug_file_gives_lines_unless_it_is_of_another_build() {
    for id in ["sha1", "none"] {
        let split = format!(
            "cc -g -O2 -Wl,--build-id={id} -o store store.c
             objcopy --only-keep-debug --compress-debug-sections store store.debug
             objcopy --strip-all --add-gnu-debuglink=store.debug store"
        );
        let found = stacks(&open(&built(&split).path().join("store")), "save");
        assert!(found.iter().any(|it| it == &["flush store.c:3", "save store.c:6"]), "{found:?}");
        let stale = built(&format!("{split}\ncc -g -O0 -o store.debug store.c"));
        assert_eq!(open(&stale.path().join("store")).functions(), []);
    }
}

#[test]
fn a_stripped_program_has_the_names_that_it_exports() {
    let image = open(&built("cc -O2 -rdynamic -s -o store store.c").path().join("store"));
    assert!(stacks(&image, "save").iter().all(|stack| stack == &["save"]));
}

#[test]
fn a_stripped_program_in_go_has_lines_inlined_calls_and_sizes_of_frames() {
    let Some(image) = etcd().map(|path| open(&path)) else { return };
    let save = function(&image, "wal.(*WAL).Save");
    assert!(image.source_of(&save).unwrap().file.ends_with("wal/wal.go"));
    let mut stacks = stacks(&image, "wal.(*WAL).Save");
    // The bytes that align the next function have no line.
    stacks.truncate(stacks.len() - 32);
    assert!(stacks.iter().all(|it| it.last().unwrap().contains("wal.(*WAL).Save wal.go:")));
    assert!(
        stacks.iter().any(|it| it.iter().any(|it| it.starts_with("sync.(*Mutex).Lock mutex.go")))
    );
    let size = |address| image.go_frame(address).unwrap().size;
    assert!(size(save.entry) == 0 && (save.entry..save.entry + 40).any(|it| size(it) > 0));
}

/// Overwrites bytes of a copy at random positions of a range, ever more, and asks for everything.
/// Returns how often there was an answer.
fn answers_with_damage(path: &Path, start: u64, length: u64, rounds: usize) -> usize {
    let copy = tempfile::NamedTempFile::new().unwrap();
    fs::copy(path, &copy).unwrap();
    let mut state = start + 1;
    let mut answers = 0;
    for _ in 0..rounds {
        for _ in 0..=length / 4_000 {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            let bytes =
                [[0xff; 4], [0; 4], (state as u32).to_le_bytes()][(state >> 62) as usize % 3];
            copy.as_file().write_all_at(&bytes, start + (state >> 20) % length).unwrap();
        }
        let Ok(image) = Image::open("/".as_ref(), copy.path()) else { continue };
        for function in image.functions().iter().take(2_000) {
            let middle = function.entry + function.size / 2;
            answers += image.frames(middle).len() + image.go_frame(middle).iter().len();
        }
    }
    answers
}

#[test]
fn a_damaged_file_causes_no_panic() {
    let folder = built("cc -g -O2 -o store store.c");
    let store = folder.path().join("store");
    let length = store.metadata().unwrap().len();
    for start in (0..length).step_by(512) {
        answers_with_damage(&store, start, 512, 10);
    }
    assert!(answers_with_damage(&store, 0x3000, length - 0x3000, 10) > 0);
    assert!(Image::open("/".as_ref(), &folder.path().join("store.c")).is_err());

    let Some(etcd) = etcd() else { return };
    let image = open(&etcd);
    let table = [".gopclntab", ".data.rel.ro.gopclntab"].iter().find_map(|it| image.section(it));
    let table = table.unwrap();
    let mut offsets = (0..etcd.metadata().unwrap().len()).step_by(8);
    let start = offsets.find(|it| image.address_of(*it) == Some(table.address)).unwrap();
    answers_with_damage(&etcd, start + 8, 64, 10);
    assert!(answers_with_damage(&etcd, start + 2_000, table.bytes.len() as u64 - 2_000, 5) > 0);
}
