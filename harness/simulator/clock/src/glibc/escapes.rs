//! The replacements that keep a host from the real machine: its files, network and processes.
//!
//! A host may read real files, such as its configuration or `/proc`. It may not look there for a file that it has written to
//! its simulated disk. Each function has the contract of the one with its name.

use std::ffi::{CStr, OsStr};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::ptr::null_mut;

use libc::{c_char, c_int, c_uint, c_void};

use super::fail;
use crate::Target;
use crate::machine::{outside, with_host};

type Text = *const c_char;
type Pointer = *mut c_void;

/// Writing to these loses no data in a crash.
const HARMLESS: [&str; 4] = ["/dev/null", "/dev/stderr", "/dev/stdout", "/dev/tty"];

/// Notes the escape and returns true, if a host runs.
fn is_refused(call: &'static str, target: Target) -> bool {
    with_host(|machine, host| machine.note_escape(host, call, target)).is_some()
}

/// Notes the escape and returns true, if a host must not touch this real file.
///
/// # Safety
/// `path` is null, or a string that ends with a zero.
unsafe fn is_file_refused(call: &'static str, path: Text, is_change: bool) -> bool {
    if path.is_null() {
        return false;
    }
    let refused = with_host(|machine, host| {
        // SAFETY: the caller's promise.
        let path = Path::new(OsStr::from_bytes(unsafe { CStr::from_ptr(path) }.to_bytes()));
        let is_refused = if is_change {
            !HARMLESS.iter().any(|harmless| path == Path::new(harmless))
        } else {
            machine.owner.has_file(host, path)
        };
        if is_refused {
            machine.note_escape(host, call, Target::File(path.display().to_string()));
        }
        is_refused
    });
    refused == Some(true)
}

fn opens_for_writing(flags: c_int) -> bool {
    flags & (libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT | libc::O_TRUNC) != 0
}

/// # Safety
/// `mode` is a string that ends with a zero.
unsafe fn is_writing_mode(mode: Text) -> bool {
    // SAFETY: the caller's promise.
    unsafe { CStr::from_ptr(mode) }.to_bytes().iter().any(|letter| b"wa+".contains(letter))
}

fn denied() -> c_int {
    fail(libc::EPERM)
}

fn no_pointer() -> Pointer {
    denied();
    null_mut()
}

/// A host's exit ends the whole program, which must not look like a test that has passed.
pub(super) unsafe extern "C" fn exit(status: c_int) -> ! {
    let status =
        with_host(|machine, host| machine.owner.exit_called(host, status)).unwrap_or(status);
    outside(|| real!(exit(status: c_int) -> !))
}

/// Defines replacements that return `$failure` if `$is_refused`, and otherwise call the C library.
macro_rules! guarded {
    ($($name:ident($($argument:ident: $type:ty),*) -> $result:ty: $is_refused:expr => $failure:expr;)*) => {$(
        pub(super) unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            #[allow(unused_unsafe, reason = "only the conditions on paths need it")]
            // SAFETY: the conditions read only strings that the contract of the function makes valid.
            if unsafe { $is_refused } {
                return $failure;
            }
            real!($name($($argument: $type),*) -> $result)
        }
    )*};
}

guarded! {
    open(path: Text, flags: c_int, mode: c_uint) -> c_int:
        is_file_refused("open", path, opens_for_writing(flags)) => denied();
    open64(path: Text, flags: c_int, mode: c_uint) -> c_int:
        is_file_refused("open", path, opens_for_writing(flags)) => denied();
    openat(folder: c_int, path: Text, flags: c_int, mode: c_uint) -> c_int:
        is_file_refused("openat", path, opens_for_writing(flags)) => denied();
    openat64(folder: c_int, path: Text, flags: c_int, mode: c_uint) -> c_int:
        is_file_refused("openat", path, opens_for_writing(flags)) => denied();
    fopen(path: Text, mode: Text) -> Pointer:
        is_file_refused("fopen", path, is_writing_mode(mode)) => no_pointer();
    fopen64(path: Text, mode: Text) -> Pointer:
        is_file_refused("fopen", path, is_writing_mode(mode)) => no_pointer();
    opendir(path: Text) -> Pointer:
        is_file_refused("opendir", path, false) => no_pointer();
    statx(folder: c_int, path: Text, flags: c_int, mask: c_uint, result: Pointer) -> c_int:
        is_file_refused("statx", path, false) => fail(libc::ENOENT);
    mkdir(path: Text, mode: c_uint) -> c_int:
        is_file_refused("mkdir", path, true) => denied();
    rename(from: Text, to: Text) -> c_int:
        is_file_refused("rename", from, true) => denied();
    rmdir(path: Text) -> c_int:
        is_file_refused("rmdir", path, true) => denied();
    unlink(path: Text) -> c_int:
        is_file_refused("unlink", path, true) => denied();
    socket(domain: c_int, kind: c_int, protocol: c_int) -> c_int:
        is_refused("socket", Target::Network) => denied();
    epoll_create1(flags: c_int) -> c_int:
        is_refused("epoll_create1", Target::Network) => denied();
    getaddrinfo(name: Text, service: Text, hints: Pointer, result: Pointer) -> c_int:
        is_refused("getaddrinfo", Target::Network) => libc::EAI_FAIL;
    fork() -> libc::pid_t:
        is_refused("fork", Target::Process) => denied();
    posix_spawnp(id: Pointer, file: Text, actions: Pointer, attributes: Pointer, words: Pointer, variables: Pointer) -> c_int:
        is_refused("posix_spawnp", Target::Process) => libc::EPERM;
}
