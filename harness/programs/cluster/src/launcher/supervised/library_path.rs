//! Removes what Cargo adds to `LD_LIBRARY_PATH` when it starts Wrack, as in `cargo wrack-systems run`.
//!
//! The dynamic loader searches each folder, and those system calls shift the timing of a run. With Cargo's folders, a
//! seed from a clone would not repeat with an installed Wrack.

use std::env;
use std::ffi::OsString;
use std::path::Path;

pub(super) const VARIABLE: &str = "LD_LIBRARY_PATH";

/// The part of the variable that the user has set, if any.
pub(super) fn set_by_user(value: OsString) -> Option<OsString> {
    // If Cargo runs another package, that package's programs may be members, and may need its libraries.
    if env::var_os("CARGO_PKG_NAME").is_none_or(|package| package != "wrack") {
        return Some(value);
    }
    without_cargo_folders(value)
}

/// Cargo puts its build folders first, and then `TOOLCHAIN/lib/rustlib/TARGET/lib`. Rustup follows with `TOOLCHAIN/lib`.
fn without_cargo_folders(value: OsString) -> Option<OsString> {
    let folders = Vec::from_iter(env::split_paths(&value));
    let Some(last) = folders.iter().position(|folder| toolchain_libraries(folder).is_some()) else {
        return Some(value);
    };
    let toolchain = toolchain_libraries(&folders[last]);
    let rest = folders[last + 1..].iter().skip_while(|folder| Some(folder.as_path()) == toolchain);
    env::join_paths(rest).ok().filter(|joined| !joined.is_empty())
}

/// `TOOLCHAIN/lib`, if the folder is `TOOLCHAIN/lib/rustlib/TARGET/lib`.
fn toolchain_libraries(folder: &Path) -> Option<&Path> {
    folder.ancestors().nth(2).filter(|ancestor| ancestor.ends_with("rustlib"))?.parent()
}

#[cfg(all(test, unix))]
mod tests {
    use super::without_cargo_folders;

    #[test]
    fn only_the_folders_of_the_user_remain() {
        let cargo = "/w/target/debug:/w/target/debug/deps:/rust/lib/rustlib/x86_64/lib";
        let rustup = format!("{cargo}:/rust/lib");
        for added in [cargo, &rustup] {
            assert_eq!(without_cargo_folders(added.into()), None);
            for own in ["/opt/lib", "/opt/lib:/w/target/debug", "lib::/opt/lib"] {
                assert_eq!(without_cargo_folders(own.into()).unwrap(), own);
                assert_eq!(without_cargo_folders(format!("{added}:{own}").into()).unwrap(), own);
            }
        }
    }
}
