//! What a file of code is to the system under test.

use std::path::Path;

use wrack_tracee::Tid;

use crate::Setup;

/// Programs and libraries. Others are known by their symbols, which takes longer.
const INTERPRETERS: &str = "beam bun deno dotnet erlexec java lua luajit node nodejs perl php pypy \
    python ruby tclsh libcoreclr libjli libjvm libnode libperl libphp libpython libruby";
/// With the programs that only start others in the entry scripts of images.
const SHELLS: &str = "ash bash busybox dash ksh sh zsh dumb-init gosu setpriv su-exec tini";
const LOADERS: [&str; 3] = ["ld-linux", "ld-musl", "ld-2."];
/// A folder that has one of these has the libraries of many programs.
const COMMON: [&str; 4] = ["libc.so.6", "libgcc_s.so.1", "libz.so.1", "ld-linux-x86-64.so.2"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Program,
    Interpreter,
    Shell,
    /// It comes with the program.
    OwnLibrary,
    OtherLibrary,
    /// The dynamic loader.
    Loader,
}

impl Role {
    pub fn of_program(path: &str) -> Self {
        match () {
            () if LOADERS.iter().any(|it| file_name(path).starts_with(it)) => Self::Loader,
            () if is_among(SHELLS, path) => Self::Shell,
            () if is_among(INTERPRETERS, path) => Self::Interpreter,
            () => Self::Program,
        }
    }

    /// That of a library in a thread whose program has this role.
    pub(crate) fn of_library(self, tid: Tid, path: &str, program: &str) -> Self {
        match (self, Self::of_program(path)) {
            (_, Self::Loader) => Self::Loader,
            (Self::Interpreter | Self::Shell, _) => Self::OtherLibrary,
            (_, Self::Interpreter) => Self::Interpreter,
            _ if comes_with(tid, path, file_name(program)) => Self::OwnLibrary,
            _ => Self::OtherLibrary,
        }
    }

    pub fn is_own(self) -> bool {
        matches!(self, Self::Program | Self::OwnLibrary)
    }

    /// Whether such a file matters in a process whose program has the other role.
    pub fn is_watched(self, of_program: Self, setup: &Setup) -> bool {
        match (self, of_program) {
            (Self::Loader, Self::Shell) => false,
            (Self::OtherLibrary, _) | (Self::Loader, Self::Interpreter) => {
                !setup.failpoints.is_empty()
            }
            _ => true,
        }
    }
}

/// Whether the name of a file is one of these words, apart from a version and an ending.
fn is_among(words: &str, path: &str) -> bool {
    let stem = file_name(path).split('.').next().unwrap_or_default();
    let stem = stem.trim_end_matches(|it: char| it.is_ascii_digit() || it == '-');
    words.split(' ').any(|word| word == stem)
}

pub fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Whether a library is named after a program, as `libceph-common.so` after `ceph-osd`, or is in a
/// folder that is not one for all programs.
fn comes_with(tid: Tid, library: &str, program: &str) -> bool {
    let stem = program.split(['-', '_', '.']).next().filter(|stem| stem.len() > 3);
    if stem.is_some_and(|stem| file_name(library).starts_with(&format!("lib{stem}"))) {
        return true;
    }
    let folder = Path::new(library).parent().and_then(Path::to_str).unwrap_or_default();
    let has = |name: &&str| Path::new(&format!("/proc/{}/root{folder}/{name}", tid.0)).exists();
    let is_of_all = ["/lib", "/lib64", "/usr/lib", "/usr/lib64"].contains(&folder)
        || ["/x86_64-linux-gnu", "/site-packages"].iter().any(|it| folder.contains(it));
    !is_of_all && !COMMON.iter().any(has)
}
